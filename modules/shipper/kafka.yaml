# {{ instance.name }}: written by es_cluster, edits by hand are drift.
connectors:
  # The exporter calls a missing permission or a message that is too large permanent, and a receiver would drop those lines.
  # Behind this connector a receiver tries again after every error.
  failover/kafka:
    # An error just after a recovery does not start its timer. Without a second level it would never try again.
    priority_levels: [[logs/kafka], [logs/kafka]]
    retry_interval: 1s
    sending_queue:
      enabled: false
exporters:
  kafka:
{%- for name, value in kafka_connection | items %}
    {{ name }}: {{ value }}
{%- endfor %}
    logs:
      topic: {{ topic }}
    # So the heartbeats of a host try every partition.
    record_partitioner:
      round_robin: {}
    producer:
      required_acks: -1
      compression: zstd
      compression_params:
        # The fastest one: the processor belongs to an application.
        level: 1
      linger: 0s
      allow_auto_topic_creation: false
    retry_on_failure:
      enabled: false
    # The queue holds nothing back: it only splits the lines into messages that Kafka takes.
    sending_queue:
      wait_for_result: true
      batch:
        sizer: bytes
        min_size: 1
        max_size: 900000
        # Nothing waits for this timer, but it wakes an idle Collector.
        flush_timeout: 1s
  # The split takes lines out of what a receiver would send again. With a second exporter the first one gets a copy.
  nop: {}
service:
  pipelines:
    logs/kafka:
      receivers: [failover/kafka]
      exporters: [kafka, nop]
