# {{ instance.name }}: written by es_cluster, edits by hand are drift.
name: "{{ host.name }}"
packetbeat.interfaces.device: {{ device }}
packetbeat.flows:
  timeout: {{ flow_timeout | millis }}ms
  period: {{ flow_period | millis }}ms
{%- if protocols %}
packetbeat.protocols:
{%- for name, ports in protocols | items %}
- type: {{ name }}
  ports: [{% for port in ports | string | replace(",", " ") | split %}{{ port | int }}{% if not loop.last %}, {% endif %}{% endfor %}]
{%- endfor %}
{%- endif %}
{% include "output.yml" %}
{% include "common.yml" %}
