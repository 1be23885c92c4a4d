# {{ instance.name }}: written by es_cluster, edits by hand are drift.
cluster.name: {{ cluster_name or cluster.name }}
node.name: "{{ own_name }}"
node.roles: {{ node_roles | each(vendors_word) | unique | list }}
{% include "attributes.yml" %}
path.data: {{ dirs.all_data if dirs.all_data | length > 1 else dirs.data }}
path.logs: "{{ dirs.log }}"
{%- for key, value in repository_settings %}
{{ key }}: {{ value }}
{%- endfor %}
network.host: "{{ host.address }}"
http.port: {{ http_port }}
transport.port: {{ transport_port }}
bootstrap.memory_lock: {{ memory_lock }}
discovery.seed_hosts:
{%- for node in voters %}
  - "{{ node.address | url_host }}:{{ node.transport_port }}"
{%- endfor %}
cluster.routing.allocation.same_shard.host: {{ same_shard_host }}
{%- if max_shards_per_node is not none %}
cluster.max_shards_per_node: {{ max_shards_per_node }}
{%- endif %}
{% include "disk-limits.yml" %}
{%- if tls %}
{#- One file has the key and the certificate, so a node never reloads one without the other. #}
plugins.security.ssl.transport.pemcert_filepath: tls/keystore.pem
plugins.security.ssl.transport.pemkey_filepath: tls/keystore.pem
plugins.security.ssl.transport.pemtrustedcas_filepath: tls/trusted.pem
plugins.security.ssl.http.pemcert_filepath: tls/keystore.pem
plugins.security.ssl.http.pemkey_filepath: tls/keystore.pem
plugins.security.ssl.http.pemtrustedcas_filepath: tls/trusted.pem
plugins.security.nodes_dn: {{ tls.node_subjects }}
{%- if reloads_certificates %}
plugins.security.ssl.certificates_hot_reload.enabled: true
{#- Otherwise a node refuses a certificate with another issuer or other names. #}
plugins.security.ssl.transport.enforce_cert_reload_dn_verification: false
plugins.security.ssl.http.enforce_cert_reload_dn_verification: false
{%- endif %}
{%- if accepts_open_nodes %}
plugins.security_config.ssl_dual_mode_enabled: true
plugins.security.unsupported.disable_intertransport_auth_initially: true
{%- endif %}
{%- endif %}
