# {{ instance.name }}: written by es_cluster, edits by hand are drift.
name: "{{ host.name }}"
heartbeat.monitors:
{%- for node in search_nodes %}
- type: http
  name: "{{ node.name }}"
  urls: ["{{ node.exports.url }}"]
{%- if node.exports.tls and ca_file(node) %}
  ssl.certificate_authorities: ["${path.config}/{{ ca_file(node) }}"]
{%- endif %}
{%- if search_user and gets_login(node) %}
  username: {{ search_user }}
{%- if search_password %}
  password: {{ search_password }}
{%- endif %}
{%- endif %}
  schedule: "@every {{ period | millis }}ms"
  timeout: {{ timeout | millis }}ms
{%- endfor %}
{%- for node in watched("kibana") + watched("opensearch-dashboards") %}
- type: http
  name: "{{ node.name }}"
  urls: ["{{ node.exports.url }}/api/status"]
{%- if node.exports.tls and interface_ca %}
  ssl.certificate_authorities: ["${path.config}/interface-ca.pem"]
{%- endif %}
  schedule: "@every {{ period | millis }}ms"
  timeout: {{ timeout | millis }}ms
{%- endfor %}
{%- for watched_module in ["kafka", "zookeeper", "redis", "nginx"] %}
{%- for node in watched(watched_module) %}
- type: tcp
  name: "{{ node.name }}"
  hosts: ["{{ tcp_address(watched_module, node) | url_host }}:{{ tcp_port(watched_module, node) }}"]
  schedule: "@every {{ period | millis }}ms"
  timeout: {{ timeout | millis }}ms
{%- endfor %}
{%- endfor %}
{%- for url in urls %}
- type: http
  name: {{ url }}
  urls: {{ [url] }}
  schedule: "@every {{ period | millis }}ms"
  timeout: {{ timeout | millis }}ms
{%- endfor %}
{%- for host in hosts %}
- type: tcp
  name: {{ host }}
  hosts: {{ [host] }}
  schedule: "@every {{ period | millis }}ms"
  timeout: {{ timeout | millis }}ms
{%- endfor %}
{% include "output.yml" %}
{% include "common.yml" %}
