# {{ instance.name }}: written by es_cluster, read at the first start of the service.
_meta: {type: internalusers, config_version: 2}
{%- for one in first_accounts if tls %}
{{ one.name }}:
  hash: {{ hash_from(one, one.secret) }}
  opendistro_security_roles: {{ one.roles }}
  description: {{ our_description }}
{%- endfor %}
{%- for one in account if not tls %}
{{ one.name }}:
  hash: {{ one.hash }}
  opendistro_security_roles: {{ one.roles }}
{%- endfor %}
