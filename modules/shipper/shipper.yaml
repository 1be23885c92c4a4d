# {{ instance.name }}: written by es_cluster, edits by hand are drift.
{%- set all = sources %}
{%- set transports = ['tcp', 'udp'] if syslog_port else [] %}
{%- set retry = {'enabled': true, 'initial_interval': '1s', 'max_interval': '5s', 'max_elapsed_time': '0s'} %}
{%- set processors = ['transform/id'] + (['transform/document'] if writes_index else []) %}
{%- set exporters = ['failover/index' if writes_index else 'failover/kafka'] %}
extensions:
  file_storage:
    directory: {{ dirs.data }}
    create_directory: true
    fsync: true
{%- if all or transports or sends_reports %}
receivers:
{%- endif %}
{%- if sends_reports %}
  file_log/heartbeat.reports:
{%- for name, value in from_handover('heartbeat.reports') | items %}
    {{ name }}: {{ value }}
{%- endfor %}
    start_at: beginning
    poll_interval: 1s
    include_file_name: false
    include_file_record_offset: true
    attributes:
      source: heartbeat
    retry_on_failure: {{ retry }}
{%- endif %}
{%- for source in all %}
  {{ 'file_log/' ~ source.id }}:
{%- if source.is_followed %}
{%- for name, value in from_handover(source.id) | items %}
    {{ name }}: {{ value }}
{%- endfor %}
{%- else %}
    include: {{ source.include }}
    {#- A file that several sources name belongs to the first one. #}
    exclude: {{ [compressed] + source.exclude + all[:loop.index0] | rejectattr('exclude') | map(attribute='include') | flatten }}
{%- if source.ignore_older %}
    exclude_older_than: {{ source.ignore_older }}ms
{%- endif %}
    storage: file_storage
    {#- After a power failure a file can be shorter than its position. By default nothing is read until it is as long again. #}
    on_truncate: read_new
    include_file_path: true
{%- if source.encoding %}
    encoding: {{ source.encoding }}
{%- endif %}
{%- if source.entry %}
    multiline:
      line_start_pattern: {{ source.entry }}
    force_flush_period: 2s
{%- else %}
    {#- A program that buffers its output writes parts of lines. #}
    force_flush_period: 1m
{%- endif %}
{%- endif %}
    start_at: beginning
    poll_interval: {{ '1s' if source.is_followed else '500ms' }}
    max_concurrent_files: 64
    {#- In JSON a byte can take six. #}
    max_log_size: {{ source.longest * (8 if is_rewritten(source) else 1) }}
    max_log_size_behavior: split
    preserve_leading_whitespaces: true
    include_file_name: false
    include_file_record_offset: true
    attributes:
      source: {{ source.name }}
    operators:
{%- if is_rewritten(source) %}
    - {type: json_parser, id: rewritten, parse_ints: true, on_error: send_quiet}
    - {type: move, from: attributes.text, to: body, on_error: send_quiet}
{%- elif source.is_followed and source.entry %}
    - type: regex_replace
      field: body
      regex: '\x1e'
      replace_with: "\n"
{%- endif %}
    - {type: regex_replace, id: byte_order_mark, field: body, regex: '^\x{feff}', on_error: send_quiet}
    - {type: regex_replace, id: colours, field: body, regex: '\x1b\[[0-9;:]*[mK]', on_error: send_quiet}
{%- if source.mask %}
    - type: regex_replace
      id: mask
      field: body
      regex: {{ '(?m)' ~ source.mask }}
      replace_with: $$keep***
      on_error: drop_quiet
{%- endif %}
{%- if source.format in ['json', 'container'] %}
    - type: json_parser
      if: {{ has_fields }}
      parse_to: attributes.fields
      parse_ints: true
      on_error: send_quiet
{%- endif %}
    retry_on_failure: {{ retry }}
{%- endfor %}
{%- for transport in transports %}
  syslog/{{ transport }}:
    {{ transport }}:
      listen_address: "{{ host.address | url_host }}:{{ syslog_port }}"
      add_attributes: true
{%- if transport == 'tcp' %}
      {#- With its structured data and invalid UTF-8 a message is up to six times as large in Kafka. #}
      max_log_size: 128KiB
{%- else %}
      resolve_names: false
      one_log_per_packet: true
      async: {processors: 16, max_queue_length: 1000}
{%- endif %}
    protocol: {{ syslog_format }}
    location: Local
    on_error: send_quiet
    attributes:
      source: syslog
    operators:
    {#- `none` reads only the priority. #}
{%- for protocol in ['rfc3164', 'rfc5424', 'none'] | reject('equalto', syslog_format) %}
    - type: syslog_parser
      id: {{ 'as_' ~ protocol }}
      if: attributes.priority == nil
      protocol: {{ protocol }}
      location: Local
      on_error: send_quiet
{%- endfor %}
    - {type: remove, field: attributes.message, on_error: send_quiet}
    - {type: move, from: 'attributes["net.peer.ip"]', to: attributes.sender, on_error: send_quiet}
{%- for name in ['transport', 'host.ip', 'host.port', 'peer.port'] + (['host.name', 'peer.name'] if transport == 'tcp' else []) %}
    - {type: remove, field: {{ 'attributes["net.' ~ name ~ '"]' }}, on_error: send_quiet}
{%- endfor %}
    retry_on_failure: {{ retry }}
{%- endfor %}
processors:
  # A line that is sent again has the same id, also if its file was rotated meanwhile.
  transform/id:
    error_mode: silent
    log_statements:
    - context: resource
      statements:
      - {{ 'set(resource.attributes["host.name"], ' ~ host.name | ottl_string ~ ') where resource.attributes["host.name"] == nil' }}
    - context: log
      statements:
      - set(log.attributes["uid"], UUID()) where log.attributes["log.file.record_offset"] == nil and log.attributes["uid"] == nil
    {#- The lines of a batch share the cache, so their file is named once. #}
    - context: log
      shared_cache: true
      conditions: {{ ['log.attributes["uid"] == nil'] }}
      statements:
      - set(log.cache["file"], log.attributes["log.file.path"]) where log.cache["path"] != log.attributes["log.file.path"]
      - replace_pattern(log.cache["file"], "[-._]\\d[-._T\\d]*$", "") where log.cache["path"] != log.attributes["log.file.path"]
      - replace_pattern(log.cache["file"], "[-._]20\\d\\d[-._T\\d]*(\\.\\w+)$", "$$1") where log.cache["path"] != log.attributes["log.file.path"]
      - >-
        set(log.cache["file"], XXH3(Concat([resource.attributes["host.name"], log.cache["file"]], " ")))
        where log.cache["path"] != log.attributes["log.file.path"]
      - set(log.cache["path"], log.attributes["log.file.path"]) where log.cache["path"] != log.attributes["log.file.path"]
      - >-
        set(log.attributes["log.file.record_offset"], log.attributes["log.file.record_offset"] + log.attributes["file.shift"])
        where log.attributes["file.shift"] != nil
      {#- The index looks up and merges ids that are in order faster than random ones. #}
      - set(log.attributes["uid"], Concat([log.cache["file"], log.attributes["log.file.record_offset"], XXH3(log.body.string)], "-"))
      {#- An earlier file of this name may have had the same line at this offset. #}
      - >-
        set(log.attributes["uid"], Concat([log.attributes["uid"], log.attributes["file.salt"]], ""))
        where log.time_unix_nano == 0 and log.attributes["file.salt"] != nil
{%- if 'journal' in all | map(attribute='wrapping') %}
      - set(log.attributes["uid"], log.attributes["entry.id"]) where log.attributes["entry.id"] != nil
      - delete_key(log.attributes, "entry.id")
{%- endif %}
      - delete_key(log.attributes, "file.shift")
      - delete_key(log.attributes, "file.salt")
service:
  extensions: {{ ['file_storage'] + index_extensions }}
  pipelines:
{%- for source in all %}
    {{ 'logs/file/' ~ source.id }}:
      receivers: {{ ['file_log/' ~ source.id] }}
      processors: {{ ['transform/time/' ~ source.id] + processors }}
      exporters: {{ exporters }}
{%- endfor %}
{%- if sends_reports %}
    logs/heartbeat.reports:
      receivers: [file_log/heartbeat.reports]
      processors: {{ processors }}
      exporters: {{ exporters }}
{%- endif %}
{%- if heartbeat_receivers %}
    logs/heartbeat:
      receivers: {{ heartbeat_receivers }}
      processors: {{ processors }}
      exporters: {{ exporters }}
{%- endif %}
{%- if transports %}
    logs/syslog:
      receivers: [syslog/tcp, syslog/udp]
      processors: {{ ['transform/time/syslog'] + processors }}
      exporters: {{ exporters }}
{%- endif %}
