# {{ instance.name }}: written by es_cluster, only to load the index template before each start.
output.elasticsearch:
  hosts:
{%- for node in search.preferred %}
  - {{ node.host_port }}
{%- endfor %}
{%- if search.tls %}
  protocol: https
{%- endif %}
{%- if search_trusts %}
  ssl.certificate_authorities: [{{ conf ~ "/search-ca.pem" }}]
{%- endif %}
{%- if search_user %}
  username: {{ search_user }}
{%- if search_password %}
  password: {{ search_password }}
{%- endif %}
{%- endif %}
  timeout: 20
setup.template.name: "{{ index }}-{{ version }}"
setup.template.pattern: "{{ index }}-{{ version }}{{ "-*" if before_8 }}"
{%- if before_8 and version_at_least(version, "7.0.0") %}
setup.ilm.enabled: false
{%- endif %}
logging.level: error
