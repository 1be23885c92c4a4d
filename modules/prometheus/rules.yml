# The alerts of the platform's modules, written by es_cluster.
groups:
{%- for owner in monitored.alerts | where(is_on) | map(attribute='module') | unique %}
  - name: {{ cluster.name ~ '/' ~ owner }}
    interval: "{{ rule_seconds }}s"
    rules:
{%- for rule in monitored.alerts | selectattr('module', 'equalto', owner) | list | where(is_on) %}
      - alert: {{ rule.name }}
        expr: {{ query_of(rule) }}
        for: "{{ holds_for(rule) | seconds }}s"
        labels:
          severity: {{ change_of(rule).severity | default(rule.severity, true) }}
{#- Several modules have alerts of one name, which promtool takes for duplicates unless a label differs. #}
          module: {{ owner }}
{%- if rule.in_restarts %}
          in_restarts: expected
{%- endif %}
        annotations:
          summary: {{ annotation(rule.says) }}
          next: {{ annotation(rule.next) }}
{%- endfor %}
{%- endfor %}
