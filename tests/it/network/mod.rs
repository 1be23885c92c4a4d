//! Hosts as people have them: closed paths, names that mean something else, clocks, and what they lack.

mod firewall;
mod hosts;
mod paths;

use crate::bad::Texts;
use crate::scenarios::platform_of;
use es_cluster::desired::Platform;
use es_cluster::model::HostName;
use std::path::Path;

const STORE: &str = r#"module "store" {
    doc "A service whose members talk on one port, and whose clients use another."
    params {
        port type="port" default=7000 doc="clients"
        peer-port type="port" default=7001 doc="members"
        note type="text" default="first" doc="restarts it"
    }
    inbound "peer-port" from="members"
    inbound from="clients"
    process { command "/bin/store" "{{ port }}" "{{ peer_port }}" "{{ note }}"; }
    exports { scheme "store"; }
    ready within="1m" { tcp; }
}"#;

const AGENT: &str = r#"module "agent" {
    doc "A client of the store."
    uses "store" "store"
    params { python type="path" default="/usr/bin/python3" doc="its interpreter"; }
    process { command "{{ python }}" "{{ store.addresses | words }}"; }
    host { python "python"; }
}"#;

/// Three servers, and forty hosts of applications.
const HOSTS: &str = r#""node[1-3]" address="10.0.0.[1-3]"; "app[1-40]" address="10.0.1.[1-40]""#;
const ROLES: &str = r#"store on="node[1-3]"; agent on="app[1-40]""#;

/// A platform of the two modules above, on hosts over SSH.
fn declared(cluster: &str, hosts: &str, roles: &str) -> Platform {
    let shipped = Texts::below(&Path::new(env!("CARGO_MANIFEST_DIR")).join("modules"));
    let own = [("store.kdl", STORE), ("agent.kdl", AGENT)].map(|(name, text)| (name.to_owned(), text.into()));
    let texts =
        Texts(shipped.0.into_iter().chain(own).map(|(path, bytes)| (format!("modules/{path}"), bytes)).collect());
    let text = format!(
        r#"cluster "logs" {{ {cluster} }}
        versions {{ supervisord "4.3.0"; }}
        rollout {{ canary 1 soak="0s"; }}
        hosts {{ {hosts}; }}
        roles {{ {roles}; }}"#
    );
    platform_of(&texts, &text)
}

fn host(name: &str) -> HostName {
    HostName::new(name).expect(name)
}
