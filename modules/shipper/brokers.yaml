# {{ instance.name }}: written by es_cluster, edits by hand are drift.
exporters:
  kafka:
    brokers: {{ brokers.addresses }}
