# {{ instance.name }}: written by es_cluster, edits by hand are drift.
{%- if search_login %}
extensions:
  basicauth/search:
    client_auth:
      username: {{ search_login.user }}
      password: {{ search_login.password }}
{%- endif %}
processors:
  transform/document:
    error_mode: ignore
    log_statements:
    # A sender can repeat a key. Statements would read the first value, and the exporter the last.
    # `IsMap` formats an error for each other value, so a cheaper condition comes first.
    - conditions:
      - not IsString(log.body) and IsMap(log.body)
      statements:
      - merge_maps(log.cache, log.body, "upsert")
      - set(log.body, log.cache)
    # `flatten` repeats a key for each value below it, so its work can grow with the square of a line's length.
    # A long line is flattened if it is short without its texts. Otherwise only declared fields are looked up.
    - error_mode: silent
      conditions:
      - Len(log.body.string) > 8192 and log.attributes["index.day"] == nil
      statements:
      - set(log.cache["all"], log.attributes["fields"]) where IsMap(log.attributes["fields"])
      # A shipper does not parse a line of this length. Numbers get quotes, because `ParseJSON` would round them.
      - set(log.cache["line"], log.body) where Len(log.body) > 65536 and HasPrefix(log.body, "{")
      - replace_pattern(log.cache["line"], "\"((?:[^\"\\\\]|\\\\.)*)\"|(-?\\d[-+.\\deE]*)", "\"$$1$$2\"")
      - set(log.cache["all"], ParseJSON(log.cache["line"])) where log.cache["line"] != nil
      - set(log.cache["keys"], String(log.cache["all"]))
      - replace_pattern(log.cache["keys"], "(\"(?:[^\"\\\\]|\\\\.)*\":)|\"(?:[^\"\\\\]|\\\\.)*\"", "0$$1")
      - flatten(log.cache["all"]) where Len(log.cache["keys"]) <= 8192
      # These bytes are still more than the 1,024 characters that are indexed.
      - truncate_all(log.cache["all"], 4100) where log.cache["line"] != nil
      - merge_maps(log.cache["all"], log.attributes["fields"], "upsert") where log.cache["line"] != nil
      - set(log.attributes["fields"], log.cache["all"]) where Len(log.cache["keys"]) <= 8192
{%- for one in field %}
{%- for way in ways_to(one.name) %}
      - {{ 'set(log.attributes["fields"]["' ~ one.name ~ '"], String(log.cache["all"]' ~ way ~ ')) where log.cache["all"]' ~ way ~ ' != nil' }}
{%- endfor %}
{%- endfor %}
    # A receiver that tries again sends the records that have been changed here.
    - conditions:
      - log.attributes["index.day"] == nil
      statements:
      - set(log.observed_time, Now()) where log.observed_time_unix_nano == 0
      - set(log.time, log.observed_time) where log.time_unix_nano == 0
      - >-
        set(log.body, {"@timestamp": log.time_unix_nano / 1000000, "id": log.attributes["uid"],
        "host": resource.attributes["host.name"], "source": log.attributes["source"],
        "file": log.attributes["log.file.path"], "message": log.body.string,
        "file_id": log.attributes["file.id"], "offset": log.attributes["log.file.record_offset"]})
      - set(log.body["level"], log.severity_text) where log.severity_text != ""
      - set(log.cache, log.attributes["fields"]) where log.attributes["fields"] != nil and IsMap(log.attributes["fields"])
      - delete_key(log.attributes, "fields")
      - delete_key(log.attributes, "uid")
      - delete_key(log.attributes, "source")
      - delete_key(log.attributes, "log.file.path")
      - delete_key(log.attributes, "file.id")
      - delete_key(log.attributes, "log.file.record_offset")
      - merge_maps(log.cache, log.attributes, "insert")
      - flatten(log.cache) where Len(log.cache) > 0 and Len(log.body["message"]) <= 8192
      - delete_matching_keys(log.cache, "(?s)^.{257}")
      - set(log.body["fields"], Split(ToKeyValueString(log.cache, "=", "\u001f"), "\u001f")) where Len(log.cache) > 0
{%- for one in typed_sources %}
      - {{ 'set(log.body["typed"], {' ~ one.names | each(typed_entry) | join(', ') ~ '}) where log.body["source"] == ' ~ one.name | ottl_string ~ ' and Len(log.cache) > 0' }}
{%- endfor %}
{%- for one in field %}
      - {{ 'set(log.body["typed"]["' ~ one.name ~ '"], String(log.cache["' ~ one.name ~ '"])) where log.cache["' ~ one.name ~ '"] != nil' }}
{%- endfor %}
      # A heartbeat may be filled up to the size of the largest message.
      - >-
        set(log.body, {"@timestamp": log.body["@timestamp"], "id": log.body["id"], "host": log.body["host"], "source": "heartbeat",
        "heartbeat": {"number": log.cache["number"], "series": log.cache["series"], "written": log.cache["written"]}})
        where log.body["source"] == "heartbeat" and log.body["file_id"] != "report"
      # A shipper's report about its files is stored, and no search for a word finds it.
      - >-
        set(log.body, {"@timestamp": log.body["@timestamp"], "id": log.body["id"], "host": log.body["host"], "source": "heartbeat",
        "file_id": "report", "offset": log.body["offset"], "report": log.body["message"]}) where log.body["file_id"] == "report"
      # The day follows from the record alone, so a repeat goes to the same index. A line's own time also survives a second
      # reading of its file. It counts from 3 days before the reading to 1 day after it: any date would make an index.
      - >-
        set(log.time, log.observed_time) where log.time_unix_nano < log.observed_time_unix_nano - 259200000000000
        or log.time_unix_nano > log.observed_time_unix_nano + 86400000000000
      - set(log.attributes["index.day"], FormatTime(log.time, "%Y.%m.%d"))
      - set(log.attributes["index.uid"], log.body["id"])
    # A sender chooses its id, and can send a record that looks changed already. With a hash of the text in the id, it can
    # replace a document only by one with the same text, source and host.
    - conditions:
      - IsMap(log.body)
      statements:
      - delete_key(log.body, "id")
      - >-
        set(log.body["id"], Concat([log.attributes["index.uid"], Substring(SHA256(Concat([log.body["source"], log.body["host"],
        log.body["message"]], "\u001f")), 0, 32)], "-")) where log.attributes["index.uid"] != nil
connectors:
  # The exporter calls a refused connection or a write block permanent. Behind this connector every error is tried again.
  failover/index:
    priority_levels:
{%- for attempt in attempts %}
    - [logs/index-{{ loop.index }}]
{%- endfor %}
    # After an error on every node it lets one message through in this time. Others must get past a refused one.
    retry_interval: 200ms
    sending_queue:
      enabled: false
exporters:
  nop: {}
{%- for attempt in attempts %}
{%- set node = attempt.node %}
  opensearch/{{ loop.index }}:
    http:
      endpoint: {{ node.scheme ~ '://' ~ node.address | url_host ~ ':' ~ node.port }}
      # Answers would otherwise be compressed, which costs both sides more than it saves.
      headers:
        Accept-Encoding: identity
{%- if node.tls %}
      tls:
        server_name_override: {{ node.server_name or node.address }}
{%- if search_trusts %}
        ca_file: {{ conf ~ '/search-ca.pem' }}
{%- endif %}
{%- endif %}
{%- if search_login %}
      auth:
        authenticator: basicauth/search
{%- endif %}
    timeout: {{ attempt.minutes }}m
    logs_index: {{ index ~ '-%{index.day}' }}
    # A repeat replaces the document with its id.
    bulk_action: index
    mapping:
      mode: bodymap
    retry_on_failure:
      enabled: false
    # The queue only merges and splits: the receiver waits until the index has its lines.
    sending_queue:
      enabled: true
      wait_for_result: true
      block_on_overflow: true
      num_consumers: {{ 8 // attempt.divisor }}
      batch:
        sizer: bytes
        min_size: 1
        # From 5 MB on the exporter sends without a deadline.
        max_size: 2500000
        # Only a batch below `min_size` waits for this timer, but it wakes an idle Collector.
        flush_timeout: 1s
{%- endfor %}
service:
  # The queue takes the lines out of a message, which the next attempt may need. Beside a second exporter the first gets a copy.
  pipelines:
{%- for attempt in attempts %}
    logs/index-{{ loop.index }}:
      receivers: [failover/index]
      exporters: [opensearch/{{ loop.index }}, nop]
{%- endfor %}
