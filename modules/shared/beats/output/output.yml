output.{{ output }}:
  hosts:
{%- for address in output_addresses %}
  - {{ address }}
{%- endfor %}
{%- for name, value in output_settings | items if value is not none %}
  {{ name }}: {{ value }}
{%- endfor %}
