# {{ instance.name }}: written by es_cluster, read at the first start of the service.
_meta: {type: config, config_version: 2}
config:
  dynamic:
    http: {anonymous_auth_enabled: false}
{%- if joins_open_nodes %}
{#- It stays in the index, and counts only for a node with disable_intertransport_auth_initially. #}
    disable_intertransport_auth: true
{%- endif %}
{%- if dashboards_accounts %}
    kibana:
      server_username: {{ dashboards_accounts[0] }}
{%- endif %}
    authc:
      basic:
        http_enabled: true
        transport_enabled: true
        order: 0
        http_authenticator: {type: basic, challenge: true}
        authentication_backend: {type: intern}
