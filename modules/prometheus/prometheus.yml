# {{ instance.name }}: written by es_cluster, edits by hand are drift.
global:
  scrape_interval: "{{ interval | seconds }}s"
  evaluation_interval: "{{ interval | seconds }}s"
rule_files: [rules.yml, "own-rules/*"]
{%- if notifier %}
alerting:
  alertmanagers:
    - static_configs:
        - targets: {{ notifier.addresses }}
{%- endif %}
scrape_configs:
  - job_name: es_cluster
    file_sd_configs:
      - files: [targets.json, "own-targets/*.json", "own-targets/*.yml"]
        # A new generation is a new folder, which a watch of the old one does not see.
        refresh_interval: "{{ interval | seconds }}s"
{%- if monitored.ca %}
    tls_config:
      ca_file: ca.pem
{%- endif %}
