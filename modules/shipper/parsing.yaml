# {{ instance.name }}: written by es_cluster, edits by hand are drift.
{#- After an error a receiver sends the same records again, as the processors have left them. #}
{%- set is_new = 'log.attributes["uid"] == nil and IsString(log.body)' %}
{%- set lacks_time = 'log.time_unix_nano == 0 and ' ~ is_new %}
{#- The value of a field, or the time of the journal or of a container's runtime. #}
{%- set time_text = 'log.attributes["time.text"]' %}
{%- set time_or_line = 'Coalesce([' ~ time_text ~ ', log.body])' %}
{%- if parsed_sources %}
processors:
{%- endif %}
{%- for source in parsed_sources %}
{%- set zone = ', ' ~ source.zone | ottl_string if source.zone else '' %}
{%- set local_time = 'Time(' ~ joined(['date', 'clock'], ' ') ~ ', "%F %T"' ~ zone ~ ')' %}
{%- set time_with_offset = 'Time(' ~ joined(['date', 'clock', 'offset'], ' ') ~ ', "%F %T %z")' %}
{%- set patterns = [format_patterns[source.format] | default(none), source.pattern] | select | list %}
  {{ 'transform/time/' ~ source.id }}:
    error_mode: silent
    log_statements:
{%- if patterns or source.format == 'logfmt' %}
    # Fields.
    - conditions: {{ [is_new ~ ' and log.attributes["hostname"] == nil'] }}
      statements:
      - set(log.cache, log.attributes["fields"]) where log.attributes["fields"] != nil
{%- if source.format == 'logfmt' %}
      - set(log.cache[""], log.body)
      - {{ 'replace_pattern(log.cache[""], ' ~ logfmt_word | ottl_string ~ ', ' ~ '$1="$2$3$4" ' | ottl_string ~ ')' }}
      - set(log.cache, ParseKeyValue(log.cache[""]))
      - delete_key(log.cache, "")
{%- endif %}
{%- for pattern in patterns %}
      - {{ 'merge_maps(log.cache, ExtractGrokPatterns(log.body, ' ~ pattern | ottl_string ~ ', true), "upsert")' }}
{%- endfor %}
      {#- A line and its fields must fit into one message. #}
      - delete_matching_keys(log.cache, "(?s)^.{257}") where Len(log.body) > {{ longest_with_fields }}
      - limit(log.cache, 64, []) where Len(log.body) > {{ longest_with_fields }}
      - truncate_all(log.cache, 1024) where Len(log.body) > {{ longest_with_fields }}
{%- if source.format == 'access' %}
      - set(log.time, Time(log.cache["time"], "%d/%b/%Y:%T %z")) where log.cache["time"] != nil
      - delete_key(log.cache, "time")
{%- endif %}
      - set(log.attributes["fields"], log.cache) where Len(log.cache) > 0
{%- endif %}
    # JSON that is not sent with its fields still has a time and a level.
{%- set may_hide_json = source.pattern and source.format not in ['json', 'container'] %}
{%- if may_hide_json %}
    - conditions: {{ ['log.attributes["fields"] != nil and ' ~ is_new ~ ' and HasPrefix(log.body, "{")'] }}
      statements:
      - set(log.attributes["fields.sent"], log.attributes["fields"])
      - merge_maps(log.attributes["fields"], ParseJSON(log.body), "insert")
      - set(log.attributes["fields.unsent"], true)
{%- endif %}
    - conditions: {{ ['log.attributes["fields"] == nil and ' ~ is_new ~ ' and HasPrefix(log.body, "{")'] }}
      statements:
      - set(log.attributes["fields"], ParseJSON(log.body))
      - set(log.attributes["fields.unsent"], true)
    # The field with the time.
    - conditions: {{ ['log.attributes["fields"] != nil and ' ~ time_text ~ ' == nil and ' ~ lacks_time] }}
      statements:
{%- if not source.time_key %}
      - >-
        set(log.attributes["time.text"], String(Int(log.attributes["fields"]["instant"]["epochSecond"]) * 1000000000
        + Int(log.attributes["fields"]["instant"]["nanoOfSecond"]))) where log.attributes["fields"]["instant"] != nil
{%- endif %}
      {#- A time of day with something before it, or a number. #}
{%- set like_time = layout_pattern(source.time_layout) if source.time_layout else '\\D\\d\\d?:\\d\\d:\\d\\d|^\\d{10}' %}
{%- set is_logfmt_guessed = source.format == 'logfmt' and not source.time_key and not source.time_layout %}
{%- for way in (ways_to(source.time_key) if source.time_key else usual_time_keys) | reverse %}
      {#- A number yields to a date. `time=` and `t=` are often durations, and also yield to a time without a year. #}
{%- set year = '' if way in [['time'], ['t']] else '\\b20\\d\\d\\b[^={]*' %}
{%- set has_better_time = matches(time_text, ':') ~ ' or ' ~ matches('log.body', '^[^={]*' ~ year ~ '\\d:\\d\\d:\\d\\d') %}
{%- set yields = '(' ~ matches(field_at(way), '^\\d{10}') ~ ' and (' ~ has_better_time ~ '))' %}
      {#- A logger writes its own time first, so a date further right is part of the message. #}
{%- set follows_field = matches(time_text, ':') ~ ' and ' ~ matches('log.body', dated_field ~ whole_fields ~ '\\s' ~ way[0] ~ '="?[^="]*\\d:\\d\\d:\\d\\d') %}
{%- set yields = yields if way == ['@timestamp'] else yields ~ ' or (' ~ follows_field ~ ') or ' ~ matches('log.body', dated_prefix) %}
      - {{ 'set(' ~ time_text ~ ', String(' ~ field_at(way) ~ ')) where ' ~ has_field(way) ~ ' and ' ~ matches(field_at(way), like_time)
           ~ (' and not (' ~ yields ~ ')' if is_logfmt_guessed else '') }}
{%- endfor %}
{%- if source.format != 'access' or source.pattern %}
    # The field with the level.
    - conditions: {{ ['log.attributes["fields"] != nil and ' ~ is_new] }}
      statements:
{%- set level_keys = ways_to(source.level_key) if source.level_key else usual_level_keys %}
{%- for way in level_keys %}
      - {{ 'set(log.severity_text, ' ~ field_at(way) ~ ') where log.severity_text == "" and ' ~ has_field(way) ~ ' and IsString(' ~ field_at(way) ~ ')' }}
{%- endfor %}
{%- set number = field_at(level_keys[-1] if source.level_key else ['level']) %}
      - {{ 'set(log.severity_text, String(' ~ number ~ ')) where log.severity_text == "" and ' ~ matches(number, '^[1-6]0$') }}
      - {{ 'set(log.severity_text, ' ~ field_at(['s']) ~ ') where log.severity_text == "" and ' ~ has_field(['s']) ~ ' and ' ~ field_at(['t', '$date']) ~ ' != nil' }}
{%- endif %}
{%- if not source.time_layout %}
    # The commonest time and level.
    - conditions: {{ [lacks_time] }}
      statements:
      - {{ extract(time_or_line, commonest_beginning) }}
      - {{ 'set(log.time, ' ~ local_time ~ ') where log.cache["offset"] == ""' }}
      - {{ 'set(log.time, ' ~ time_with_offset ~ ') where log.cache["offset"] > ""' }}
      - set(log.severity_text, log.cache["level"]) where log.severity_text == "" and log.cache["level"] != nil
{%- endif %}
    # Other times, first in parts.
    - conditions: {{ [lacks_time] }}
      statements:
      - {{ 'set(log.attributes["time.parts"], ExtractPatterns(' ~ time_or_line ~ ', ' ~ ('^ *' ~ source.time[1:] ~ after_clock) | ottl_string ~ '))' }}
      - delete_key(log.attributes, "time.parts") where Len(log.attributes["time.parts"]) == 0
    - conditions: ['log.attributes["time.parts"] != nil']
      statements:
      - set(log.cache, log.attributes["time.parts"])
      - delete_key(log.attributes, "time.parts")
{%- if source.time_layout %}
{%- for name, layout in [('date', '%F'), ('clock', '%T.%f')] + ([('offset', '%z')] if '%z' in source.time_layout else []) %}
      - {{ 'set(' ~ cached(name) ~ ', FormatTime(Time(log.cache["declared"], ' ~ source.time_layout | ottl_string ~ ', "UTC"), "' ~ layout ~ '"))' }}
{%- endfor %}
{%- else %}
{%- for name, layout in date_layouts | items %}
      - {{ 'replace_pattern(' ~ cached(name) ~ ', "[-/.]", " ") where ' ~ cached(name) ~ ' > ""' }}
      - {{ 'set(log.cache["date"], FormatTime(Time(' ~ cached(name) ~ ', "' ~ layout ~ '", "UTC"), "%F")) where ' ~ cached(name) ~ ' > ""' }}
{%- endfor %}
{%- for name in ['offset', 'half'] %}
      - {{ 'set(' ~ cached(name) ~ ', "") where log.cache["half"] > "" and ' ~ matches(time_or_line, host_like_half) }}
{%- endfor %}
      - set(log.cache["year"], log.cache["last_year"]) where log.cache["weekday"] > "" and log.cache["year"] == ""
      - >-
        set(log.cache["date"], FormatTime(Time(Concat([log.cache["month_first"], log.cache["year"]], " "), "%b %d %Y", "UTC"), "%F"))
        where log.cache["month_first"] > "" and log.cache["year"] > ""
      {#- The Collector adds this year or the last. That is wrong for a line from a zone that has begun the next one. #}
{%- for name, layout in [('month_first', '%b %d'), ('of_klog', '%m%d')] %}
{%- set day = 'Time(' ~ cached(name) ~ ', "' ~ layout ~ '", "UTC")' %}
      - {{ 'set(log.cache["date"], FormatTime(' ~ day ~ ', "%F")) where ' ~ cached(name) ~ ' > "" and log.cache["year"] == "" and Now() - ' ~ day ~ ' < Duration("8700h")' }}
{%- endfor %}
{%- endif %}
      - delete_key(log.cache, "date") where log.cache["doubtful"] > ""
      - >-
        set(log.cache["clock"], FormatTime(Time(Concat([log.cache["clock"], " ", ToUpperCase(log.cache["half"]), "M"], ""),
        "%I:%M:%S %p", "UTC"), "%T.%f")) where log.cache["half"] > ""
      - {{ 'set(log.cache["word"], "") where log.cache["word"] > "" and ('
           ~ ('log.cache["word"] == ' ~ source.zone | ottl_string ~ ' or ' if '/' in zone else '') ~ 'not ' ~ matches(cached('word'), zone_names) ~ ')' }}
      - {{ 'set(log.time, ' ~ local_time ~ ') where log.cache["offset"] == "" and (log.cache["word"] == "" or log.cache["word"] == FormatTime(' ~ local_time ~ ', "%Z"))' }}
{%- for offset, names in known_offsets | items %}
      - {{ 'set(log.cache["offset"], "' ~ offset ~ '") where log.cache["word"] > "" and log.time_unix_nano == 0 and ' ~ matches(cached('word'), '^(?:' ~ names ~ ')$') }}
{%- endfor %}
      - {{ 'set(log.time, ' ~ time_with_offset ~ ') where log.cache["offset"] > ""' }}
    # Seconds since 1970.
    - conditions: {{ [lacks_time] }}
      statements:
      - {{ extract(time_text, epoch_time.in_field) ~ ' where ' ~ time_text ~ ' != nil' }}
      - {{ extract('log.body', epoch_time.in_text) ~ ' where ' ~ time_text ~ ' == nil' }}
      - >-
        set(log.time, Unix(Int(log.cache["seconds"]), Int(Substring(Concat([log.cache["fraction"], log.cache["digits"], "000000000"],
        ""), 0, 9)))) where log.cache["seconds"] != nil
{%- if source.format != 'access' %}
    # A level in the text.
    - conditions: {{ ['log.severity_text == "" and ' ~ is_new] }}
      statements:
      - set(log.cache["head"], log.body)
      - truncate_all(log.cache, 200)
      - {{ extract(cached('head'), level_pattern) }}
      - {{ 'set(log.severity_text, ' ~ joined(level_parts, '') ~ ') where Len(log.cache) > 0' }}
{%- endif %}
    # What was needed only here.
    - conditions: {{ [time_text ~ ' != nil or log.attributes["fields.unsent"] != nil'] }}
      statements:
      - delete_key(log.attributes, "fields") where log.attributes["fields.unsent"] != nil
      - delete_key(log.attributes, "fields.unsent")
{%- if may_hide_json %}
      - set(log.attributes["fields"], log.attributes["fields.sent"]) where log.attributes["fields.sent"] != nil
      - delete_key(log.attributes, "fields.sent")
{%- endif %}
      - delete_key(log.attributes, "time.text")
{%- if source.wrapping %}
    # The fields of the journal or of a container's runtime.
    - conditions: ['log.attributes["fields.outer"] != nil']
      statements:
      - set(log.cache, log.attributes["fields.outer"])
      - delete_key(log.attributes, "fields.outer")
      {#- The journal gives the priority `info` to all that a service prints. #}
      - >-
        set(log.severity_text, log.cache["priority"])
        where log.cache["priority"] != nil and (log.severity_text == "" or log.cache["priority"] != "info")
      - merge_maps(log.cache, log.attributes["fields"], "insert") where log.attributes["fields"] != nil
      - set(log.attributes["fields"], log.cache)
{%- endif %}
    # One spelling for each level.
    - conditions: ['log.severity_text != "INFO" and log.severity_text != ""']
      statements:
      - set(log.severity_text, ToUpperCase(log.severity_text))
    - conditions: {{ ['log.severity_text != "' ~ ['INFO', '', 'DEBUG', 'WARN', 'ERROR'] | join('" and log.severity_text != "') ~ '"'] }}
      statements:
{%- for level, spellings in level_spellings | items %}
      - {{ 'set(log.severity_text, "' ~ level ~ '") where ' ~ matches('log.severity_text', '^(?:' ~ spellings ~ ')$') }}
{%- endfor %}
{%- endfor %}
