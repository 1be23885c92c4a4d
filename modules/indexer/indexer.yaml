# {{ instance.name }}: written by es_cluster, edits by hand are drift.
receivers:
  kafka:
    brokers: {{ brokers.addresses }}
{%- for name, value in kafka_connection | items %}
    {{ name }}: {{ value }}
{%- endfor %}
    logs:
      topics: {{ [topic] }}
    group_id: {{ consumer_group }}
    initial_offset: earliest
    # Every rebalance makes it read the committed offsets, which `set-aside` changes. By default it would keep its positions.
    group_rebalance_strategies: [roundrobin]
    # An offset is committed when the index has all lines before it. Only a message that is no OTLP is left out.
    message_marking:
      after: true
      on_error: false
      on_permanent_error: true
    error_backoff:
      enabled: true
      initial_interval: 500ms
      max_interval: 2s
      multiplier: 1.5
      randomization_factor: 0.5
      max_elapsed_time: 0s
    # A shipper's message has at most 100 lines. Many are under way at a time, so that they share a request.
    partition_processing:
      independent: true
      max_in_flight:
        records: 100
        # For each partition. Decoded they take about ten times as much memory.
        bytes: 1048576
        window: cross_fetch
    # Compressed bytes, about a tenth of what they take in memory.
    max_partition_fetch_size: 262144
    # By default each message costs the broker a fetch of its own. Few lines now wait up to 250 ms.
    min_fetch_size: 131072
    # It finds new partitions only when it asks.
    metadata:
      refresh_interval: 1m
exporters:
{%- for attempt in attempts %}
  opensearch/{{ loop.index }}:
    sending_queue:
      num_consumers: {{ [parallel_requests // attempt.divisor, 1] | max }}
      batch:
        {#- A usual line takes 600 bytes with its fields and its id. #}
        min_size: {{ ([batch * 600, 2500000] | min) // attempt.divisor }}
        flush_timeout: 100ms
{%- endfor %}
service:
  extensions: {{ index_extensions }}
  pipelines:
    logs:
      receivers: [kafka]
      processors: [transform/document]
      exporters: [failover/index]
