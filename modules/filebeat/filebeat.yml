# {{ instance.name }}: written by es_cluster, edits by hand are drift.
name: "{{ host.name }}"
filebeat.config.inputs:
  enabled: true
  path: ${path.config}/inputs.yml
  reload.enabled: true
  reload.period: 10s
filebeat.shutdown_timeout: {{ shutdown_timeout | millis }}ms
{%- if modules %}
filebeat.modules:
{%- for module in modules %}
{%- set parts = module | split("/") | list %}
- module: {{ parts[0] }}
{%- for fileset in parts[1:] %}
  {{ fileset }}.enabled: true
{%- endfor %}
{%- endfor %}
{%- endif %}
{% include "output.yml" %}
{% include "common.yml" %}
