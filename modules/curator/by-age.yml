    filters:
      - filtertype: pattern
        kind: prefix
        value: {{ ("(reindexed-v[0-9]+-)?" ~ prefix) }}
      - filtertype: age
        source: name
        direction: older
        timestring: {{ timestring }}
        unit: days
