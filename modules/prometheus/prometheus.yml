# {{ instance.name }}: written by es_cluster, edits by hand are drift.
global:
  scrape_interval: "{{ interval | seconds }}s"
  evaluation_interval: "{{ interval | seconds }}s"
{%- if has_retention_in_file %}
storage:
  tsdb:
    retention:
      time: {{ kept_time }}
      size: {{ kept_size }}
{%- endif %}
rule_files: [rules.yml, "own-rules/*"]
{%- if notifier %}
alerting:
  alertmanagers:
    - static_configs:
        - targets: {{ notifier.addresses }}
{%- endif %}
scrape_configs:
  - job_name: es_cluster
{%- if version_at_least(version, '3.0.0') %}
    # As in version 2. Otherwise a target that names no format, or an unknown one, would count as down.
    fallback_scrape_protocol: PrometheusText0.0.4
{%- endif %}
    file_sd_configs:
      - files: [targets.json, "own-targets/*.json", "own-targets/*.yml"]
        # A new generation is a new folder, which a watch of the old one does not see.
        refresh_interval: "{{ interval | seconds }}s"
{%- if monitored.ca %}
    tls_config:
      ca_file: ca.pem
{%- endif %}
