{%- if recovery_rate is not none %}
indices.recovery.max_bytes_per_sec: {{ recovery_rate | kib }}kb
{%- endif %}
{%- if disk_low %}
cluster.routing.allocation.disk.watermark.low: "{{ disk_low }}"
{%- endif %}
{%- if disk_high %}
cluster.routing.allocation.disk.watermark.high: "{{ disk_high }}"
{%- endif %}
{%- if disk_flood %}
cluster.routing.allocation.disk.watermark.flood_stage: "{{ disk_flood }}"
{%- endif %}
