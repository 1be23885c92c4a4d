
es_host: {{ search.endpoints[0].server_name | tojson }}
es_port: {{ search.endpoints[0].port }}
es_hosts:
{%- for address in search.addresses %}
  - {{ address | tojson }}
{%- endfor %}
{%- if search.tls %}
use_ssl: true
{%- endif %}
{%- if search_trusts %}
ca_certs: {{ (conf ~ "/search-ca.pem") | tojson }}
{%- endif %}
{%- if search_user %}
es_username: {{ search_user | tojson }}
{%- if search_password %}
es_password: {{ search_password | tojson }}
{%- endif %}
{%- endif %}
rules_folder: {{ (conf ~ "/rules") | tojson }}
writeback_index: {{ index | tojson }}
run_every:
  seconds: {{ run_every | seconds }}
buffer_time:
  seconds: {{ buffer_time | seconds }}
alert_time_limit:
  seconds: {{ alert_time_limit | seconds }}
skip_invalid: true
