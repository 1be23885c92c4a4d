actions:
  1:
    action: allocation
    description: move what is older than {{ warm_after }} days
    options:
      key: {{ warm_attribute }}
      value: {{ warm_value }}
      allocation_type: require
      wait_for_completion: False
      ignore_empty_list: True
{% include "by-age.yml" %}
        unit_count: {{ warm_after }}
