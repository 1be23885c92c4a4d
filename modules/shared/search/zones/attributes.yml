{%- for key, value in (attr or {}) | items %}
{{ "node.attr." ~ key }}: {{ value | string }}
{%- endfor %}
{%- if host.zone and zone_attribute not in (attr or {}) %}
{{ zone_key }}: {{ host.zone }}
{%- endif %}
{%- if sets_awareness %}
# Allocation awareness is {{ awareness }}, by a persistent setting of the cluster.
{%- endif %}
