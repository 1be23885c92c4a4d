# {{ instance.name }}: written by es_cluster, edits by hand are drift.
{% include "server.yml" %}
{%- if version_at_least(version, "6.6.0") %}
elasticsearch.hosts:
{%- for url in search_urls %}
  - {{ url }}
{%- endfor %}
{%- elif search_urls %}
elasticsearch.url: {{ search_urls | first }}
{%- endif %}
{%- if search_trusts %}
elasticsearch.ssl.certificateAuthorities: [{{ conf ~ "/search-ca.pem" }}]
{%- endif %}
{%- if service_token %}
elasticsearch.serviceAccountToken: {{ service_token }}
{%- elif search_user %}
elasticsearch.username: {{ search_user }}
{%- if search_password %}
elasticsearch.password: {{ search_password }}
{%- endif %}
{%- endif %}
{%- if encryption_key %}
{%- for part in ["encryptedSavedObjects", "reporting", "security"] %}
xpack.{{ part }}.encryptionKey: {{ encryption_key }}
{%- endfor %}
{%- endif %}
path.data: "{{ dirs.data }}"
{%- if plugins and version_below(version, "7.10.0") %}
optimize.bundleDir: "{{ dirs.data }}/optimize"
{%- endif %}
{%- if version_below(version, "8.0.0") %}
kibana.index: "{{ index }}"
{%- endif %}
