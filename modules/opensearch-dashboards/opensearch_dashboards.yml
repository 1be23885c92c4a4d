# {{ instance.name }}: written by es_cluster, edits by hand are drift.
{% include "server.yml" %}
opensearch.hosts:
{%- for url in search_urls %}
  - {{ url }}
{%- endfor %}
{%- if search_trusts %}
opensearch.ssl.certificateAuthorities: [{{ conf ~ "/search-ca.pem" }}]
{%- endif %}
{%- if search_user %}
opensearch.username: {{ search_user }}
{%- if search_password %}
opensearch.password: {{ search_password }}
{%- endif %}
{%- endif %}
path.data: "{{ dirs.data }}"
opensearchDashboards.index: "{{ index }}"
