# {{ instance.name }}: written by es_cluster, edits by hand are drift.
service:
  telemetry:
    logs:
      {#- With `info` it writes a line for each handover. #}
      level: {{ log_level or ('warn' if 'follow' in companions else 'info') }}
      disable_stacktrace: true
      disable_zap_resource: true
    metrics:
{%- if metrics %}
      readers:
      - pull:
          exporter:
            prometheus:
              host: {{ host.address }}
              port: {{ metrics_port }}
{%- else %}
      level: none
{%- endif %}
