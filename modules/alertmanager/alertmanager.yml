# {{ instance.name }}: written by es_cluster, edits by hand are drift.
{%- if webhook %}
route:
  # An alert that no webhook wants.
  receiver: dropped
  group_by: [cluster, service, alertname]
  group_wait: "{{ group_wait | seconds }}s"
  group_interval: "{{ group_interval | seconds }}s"
  repeat_interval: "{{ repeat | seconds }}s"
  routes:
{%- for hook in webhook %}
    - receiver: {{ 'webhook ' ~ hook.name }}
      continue: true
{%- if hook.severity %}
      matchers: [{{ 'severity=' ~ hook.severity }}]
{%- endif %}
{%- endfor %}
receivers:
  - name: dropped
{%- for hook in webhook %}
  - name: {{ 'webhook ' ~ hook.name }}
    webhook_configs:
      - url: {{ hook.url }}
{%- if hook.token %}
        http_config:
          authorization:
            credentials: {{ hook.token }}
{%- endif %}
{%- endfor %}
{%- endif %}
