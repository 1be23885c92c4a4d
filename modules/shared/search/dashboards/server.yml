server.name: "{{ instance.name }}"
server.host: "{{ host.address }}"
server.port: {{ port }}
{%- if tls %}
server.ssl.enabled: true
server.ssl.certificate: {{ tls.certificate }}
server.ssl.key: {{ tls.key }}
{%- endif %}
