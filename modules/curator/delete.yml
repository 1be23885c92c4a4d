actions:
  1:
    action: delete_indices
    description: delete what is older than {{ delete_after }} days
    options:
      ignore_empty_list: True
{% include "by-age.yml" %}
        unit_count: {{ delete_after }}
