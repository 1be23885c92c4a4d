# Secret settings of {{ instance.name }}, before each start. No command line has a value: printf is part of the shell.
set -eu
tool={{ software }}/bin/{{ module }}-keystore
[ -e {{ conf }}/{{ module }}.keystore ] || "$tool" create
{%- for one in secret_settings %}
printf '%s\n' {{ one.value }} | "$tool" add --stdin --force {{ one.name }}
{%- endfor %}
