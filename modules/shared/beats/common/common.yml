setup.template.enabled: {{ template and output != "kafka" }}
{%- if output != "kafka" %}
setup.template.name: "{{ index }}-{{ version }}"
setup.template.pattern: "{{ index }}-{{ version }}{{ "-*" if before_8 }}"
{%- endif %}
{%- if without_lifecycle %}
setup.ilm.enabled: false
{%- endif %}
{%- if fields %}
fields: {{ fields }}
{%- endif %}
{%- if tags %}
tags: {{ tags }}
{%- endif %}
http.enabled: true
http.host: "{{ host.address }}"
http.port: {{ http_port }}
logging.level: {{ log_level }}
logging.to_files: true
logging.files:
  path: "{{ dirs.log }}"
  name: {{ module }}
  keepfiles: 7
  permissions: 0640
seccomp.enabled: {{ seccomp }}
