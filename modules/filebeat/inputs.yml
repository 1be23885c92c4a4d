# {{ instance.name }}: written by es_cluster, edits by hand are drift. What is here is taken up within 10 s, without a restart.
{#- The input of `paths` has no name. #}
{%- for name in ([none] if paths or not (logs or modules) else []) + (logs or {}) | list %}
{%- set left_out = (logs_left_out if name is none and not paths else []) + (exclude_files or []) %}
{%- if reads_streams %}
- type: filestream
{%- if name is none %}
  id: paths
{%- else %}
  id: {{ "logs-" ~ name }}
{%- endif %}
  take_over: true
  file_identity.native: ~
{%- else %}
- type: log
{%- endif %}
{%- if name is none %}
  paths: {{ paths or [host.prefix ~ "/log/*/*.log"] }}
{%- else %}
  paths: {{ [logs[name]] }}
  fields: {{ {"log": name} }}
{%- endif %}
{%- if reads_streams %}
  prospector.scanner.fingerprint.enabled: false
{%- endif %}
{%- if left_out %}
  {% if reads_streams %}prospector.scanner.{% endif %}exclude_files: {{ left_out }}
{%- endif %}
  {% if reads_streams %}prospector.scanner.check_interval{% else %}scan_frequency{% endif %}: {{ scan_frequency | millis }}ms
{%- if include_lines %}
  include_lines: {{ include_lines }}
{%- endif %}
{%- if exclude_lines %}
  exclude_lines: {{ exclude_lines }}
{%- endif %}
{%- if multiline and reads_streams %}
  parsers: [{multiline: {type: pattern, pattern: {{ multiline }}, negate: true, match: after}}]
{%- elif multiline %}
  multiline: {pattern: {{ multiline }}, negate: true, match: after}
{%- endif %}
{%- endfor %}
