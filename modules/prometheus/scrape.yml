# Written by `esplan metrics`. Add these entries to your prometheus.yml, with the paths that the two files have there.
rule_files: [rules.yml]
scrape_configs:
  - job_name: {{ 'es_cluster-' ~ cluster.name }}
    scrape_interval: "{{ interval | seconds }}s"
    file_sd_configs:
      - files: [targets.json]
{%- if monitored.ca %}
    tls_config:
      # Prometheus 2.45 or later. For an earlier one put the text into a file, and name it in ca_file.
      ca: {{ monitored.ca }}
{%- endif %}
