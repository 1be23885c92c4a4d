# {{ instance.name }}: written by es_cluster, edits by hand are drift.
{#- Large heartbeats have a receiver of their own, and are given up: under a smaller limit of messages the others still arrive. #}
receivers:
{%- for source in heartbeat_sources %}
  {{ 'file_log/' ~ source.id }}:
{%- if follow %}
{%- for name, value in from_handover(source.id) | items %}
    {{ name }}: {{ value }}
{%- endfor %}
{%- else %}
    include: {{ source.include }}
    storage: file_storage
    include_file_path: true
{%- endif %}
    start_at: beginning
    poll_interval: {{ '1s' if follow and not loop.first else '500ms' }}
    max_concurrent_files: 2
    max_log_size: 1MiB
    include_file_name: false
    include_file_record_offset: true
    attributes:
      source: heartbeat
    operators:
    - type: regex_parser
      regex: '[{]"series":"(?P<series>[^"]+)","number":(?P<number>\d+),"written":(?P<written>\d+)[}]'
      parse_to: attributes.fields
      on_error: drop_quiet
    retry_on_failure: {{ {'enabled': true, 'initial_interval': '1s', 'max_interval': '5s', 'max_elapsed_time': '0s' if loop.first else '5m'} }}
{%- endfor %}
