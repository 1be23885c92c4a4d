# {{ instance.name }}: written by es_cluster, edits by hand are drift.
name: "{{ host.name }}"
metricbeat.config.modules:
  enabled: true
  path: ${path.config}/modules.yml
  reload.enabled: true
  reload.period: 10s
{% include "output.yml" %}
{% include "common.yml" %}
