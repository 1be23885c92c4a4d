actions:
  1:
    action: forcemerge
    description: merge what is older than {{ merge_after }} days
    options:
      max_num_segments: {{ segments }}
      timeout_override: 21600
      ignore_empty_list: True
{% include "by-age.yml" %}
        unit_count: {{ merge_after }}
      - filtertype: forcemerged
        max_num_segments: {{ segments }}
