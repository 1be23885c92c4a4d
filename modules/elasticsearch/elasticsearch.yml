# {{ instance.name }}: written by es_cluster, edits by hand are drift.
cluster.name: {{ cluster_name or cluster.name }}
node.name: "{{ own_name }}"
{%- if version_at_least(version, "7.9.0") %}
node.roles: {{ node_roles }}
{%- else %}
node.master: {{ "master" in node_roles }}
node.data: {{ "data" in node_roles }}
node.ingest: {{ "ingest" in node_roles }}
{%- endif %}
{% include "attributes.yml" %}
path.data: {{ dirs.all_data if dirs.all_data | length > 1 else dirs.data }}
path.logs: "{{ dirs.log }}"
{%- for key, value in repository_settings %}
{{ key }}: {{ value }}
{%- endfor %}
network.host: "{{ host.address }}"
http.port: {{ http_port }}
{%- if version_at_least(version, "7.0.0") %}
transport.port: {{ transport_port }}
{%- else %}
transport.tcp.port: {{ transport_port }}
{%- endif %}
bootstrap.memory_lock: {{ memory_lock }}
discovery.{{ "seed_hosts" if version_at_least(version, "7.0.0") else "zen.ping.unicast.hosts" }}:
{%- set masters = namespace(count=0) %}
{%- for node in service.instances if "master" in node.node_roles %}
{%- set masters.count = masters.count + 1 %}
  - "{{ node.address | url_host }}:{{ node.transport_port }}"
{%- endfor %}
{%- if version_below(version, "7.0.0") %}
discovery.zen.minimum_master_nodes: {{ masters.count // 2 + 1 }}
{%- endif %}
cluster.routing.allocation.same_shard.host: {{ same_shard_host }}
{%- if max_shards_per_node is not none and version_at_least(version, "6.7.0") %}
cluster.max_shards_per_node: {{ max_shards_per_node }}
{%- endif %}
{% include "disk-limits.yml" %}
{%- if tls %}
xpack.security.transport.ssl.certificate: tls/certificate.pem
xpack.security.transport.ssl.key: tls/key.pem
xpack.security.transport.ssl.certificate_authorities: tls/trusted.pem
xpack.security.http.ssl.certificate: tls/certificate.pem
xpack.security.http.ssl.key: tls/key.pem
xpack.security.http.ssl.certificate_authorities: tls/trusted.pem
{%- endif %}
