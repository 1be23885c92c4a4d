{% if current_client -%}
elasticsearch:
  client:
    hosts:
{%- for url in search.urls %}
      - {{ url | tojson }}
{%- endfor %}
    request_timeout: {{ timeout | seconds }}
{%- if search_trusts %}
    ca_certs: search-ca.pem
{%- endif %}
{%- if search_user %}
  other_settings:
    username: {{ search_user | tojson }}
{%- if search_password %}
    password: {{ search_password | tojson }}
{%- endif %}
{%- endif %}
{%- else -%}
client:
  hosts:
{%- for address in search.addresses %}
    - {{ address | tojson }}
{%- endfor %}
{%- if search.tls %}
  use_ssl: True
{%- endif %}
{%- if search_trusts %}
  certificate: search-ca.pem
{%- endif %}
{%- if search_user %}
  http_auth: {{ (search_user ~ ":" ~ (search_password or "")) | tojson }}
{%- endif %}
  timeout: {{ timeout | seconds }}
  master_only: False
{%- endif %}
logging:
  loglevel: INFO
