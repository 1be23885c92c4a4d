//! Declared permissions of users (ACLs): which are missing, which are not declared, and the changes that make them so.
//!
//! Only users that are declared count. Permissions of others, and what is denied, stay as they are.

use super::super::answer::ProbeError;
use super::encoder::Encoder;
use super::{AnswerBytes, send_request};
use crate::remote::Stream;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fmt;

/// The numbers of the requests. Their version 1 is there since 2.0.
const DESCRIBE_ACLS: i16 = 29;
const CREATE_ACLS: i16 = 30;
const DELETE_ACLS: i16 = 31;

/// The types of resources.
const TOPIC: i8 = 2;
const GROUP: i8 = 3;
const CLUSTER: i8 = 4;
const TRANSACTIONAL_ID: i8 = 5;

/// Whether the name of a resource is a whole name or a beginning.
const LITERAL: i8 = 3;
const PREFIXED: i8 = 4;

/// Operations. Reading and writing each include describing.
const ALL: i8 = 2;
const READ: i8 = 3;
const WRITE: i8 = 4;
const DESCRIBE: i8 = 8;
const DESCRIBE_CONFIGS: i8 = 10;

/// What an administrator may do. To alter the cluster would include its accounts and permissions.
const OF_ADMIN: [(i8, &str, i8); 5] = [
    (TOPIC, "*", ALL),
    (GROUP, "*", ALL),
    (TRANSACTIONAL_ID, "*", ALL),
    (CLUSTER, "kafka-cluster", DESCRIBE),
    (CLUSTER, "kafka-cluster", DESCRIBE_CONFIGS),
];

/// In filters, this stands for everything.
const ANY: i8 = 1;

/// The error of a broker that checks no permissions.
const DISABLED: i16 = 54;

const ALLOW: i8 = 3;

/// Users with their permissions as a module declares them, in JSON.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
pub(in super::super) struct DeclaredAcls {
    users: Vec<DeclaredUser>,
    /// Whether to look for permissions that are not declared, in place of those that are missing.
    undeclared: bool,
    /// The differences are not read as sentences, but as `permissions` takes them. So a revocation can be taken back.
    #[serde(default)]
    undo: bool,
    /// Further permissions that are declared.
    #[serde(default)]
    permissions: Vec<Permission>,
}

/// Names of topics, groups and transactional ids; with `*` at the end all that begin so.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
struct DeclaredUser {
    name: String,
    /// What Kafka calls the user, if that is not the name: the subject of a certificate.
    principal: Option<String>,
    #[serde(default)]
    reads: Vec<String>,
    #[serde(default)]
    writes: Vec<String>,
    #[serde(default)]
    groups: Vec<String>,
    #[serde(default)]
    transactions: Vec<String>,
    /// Topics that it may describe, and then also all groups and the cluster: it sees offsets, and no message.
    #[serde(default)]
    describes: Vec<String>,
    #[serde(default)]
    admin: bool,
}

/// One permission of a user, from any host.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Permission {
    user: String,
    resource: i8,
    name: String,
    pattern: i8,
    operation: i8,
}

/// Reads the differences, as sentences. With `change` they are removed first.
pub(super) async fn exchange(
    stream: &mut dyn Stream,
    declared: &DeclaredAcls,
    change: bool,
) -> Result<Value, ProbeError> {
    let mut differences = declared.differences(stream).await?;
    if declared.undo {
        return Ok(json!(differences));
    }
    if change && !differences.is_empty() {
        let key = if declared.undeclared { DELETE_ACLS } else { CREATE_ACLS };
        accepted(&send_request(stream, &change_request(key, &differences)?).await?)?;
        differences = declared.differences(stream).await?;
    }
    let sentence = |permission: &Permission| {
        let (user, may) = (&permission.user, permission.to_string());
        let may_not = if declared.undeclared { "may" } else { "may not" };
        Value::String(format!("{user} {may_not} {may}"))
    };
    Ok(differences.iter().map(sentence).collect())
}

/// Revokes everything that a user is allowed.
pub(super) async fn revoke_all(stream: &mut dyn Stream, name: &str) -> Result<(), ProbeError> {
    let users = vec![DeclaredUser { name: name.to_owned(), ..DeclaredUser::default() }];
    exchange(stream, &DeclaredAcls { users, undeclared: true, ..DeclaredAcls::default() }, true).await.map(drop)
}

impl DeclaredAcls {
    async fn differences(&self, stream: &mut dyn Stream) -> Result<Vec<Permission>, ProbeError> {
        let of_users = self.users.iter().flat_map(DeclaredUser::permissions);
        let declared: BTreeSet<Permission> = of_users.chain(self.permissions.iter().cloned()).collect();
        let further = self.permissions.iter().map(|permission| permission.user.clone());
        let principals: BTreeSet<String> = self.users.iter().map(DeclaredUser::principal).chain(further).collect();
        let mut granted = BTreeSet::new();
        for principal in &principals {
            granted.extend(read_permissions(&send_request(stream, &describe_request(principal)?).await?)?);
        }
        Ok(if self.undeclared { beyond(&declared, granted) } else { declared.difference(&granted).cloned().collect() })
    }
}

/// The granted permissions that allow more than the declared ones. Kafka's own tool grants `DESCRIBE` beside each of them.
fn beyond(declared: &BTreeSet<Permission>, granted: BTreeSet<Permission>) -> Vec<Permission> {
    let included: BTreeSet<Permission> =
        declared.iter().map(|permission| Permission { operation: DESCRIBE, ..permission.clone() }).collect();
    granted.into_iter().filter(|permission| !declared.contains(permission) && !included.contains(permission)).collect()
}

impl DeclaredUser {
    fn principal(&self) -> String {
        format!("User:{}", self.principal.as_ref().unwrap_or(&self.name))
    }

    fn permissions(&self) -> Vec<Permission> {
        let of = |names: &[String], resource, operation| {
            let permission = |name: &String| {
                let (name, pattern) = match name.strip_suffix('*') {
                    Some(begin) if !begin.is_empty() => (begin, PREFIXED),
                    _ => (name.as_str(), LITERAL),
                };
                Permission { user: self.principal(), resource, name: name.to_owned(), pattern, operation }
            };
            names.iter().map(permission).collect::<Vec<_>>()
        };
        let of_admin = OF_ADMIN.iter().filter(|_| self.admin);
        let of_monitor = [(GROUP, "*"), (CLUSTER, "kafka-cluster")].into_iter().filter(|_| !self.describes.is_empty());
        [
            of_admin.flat_map(|(resource, name, operation)| of(&[(*name).to_owned()], *resource, *operation)).collect(),
            of_monitor.flat_map(|(resource, name)| of(&[name.to_owned()], resource, DESCRIBE)).collect(),
            of(&self.describes, TOPIC, DESCRIBE),
            of(&self.reads, TOPIC, READ),
            of(&self.writes, TOPIC, WRITE),
            of(&self.groups, GROUP, READ),
            of(&self.transactions, TRANSACTIONAL_ID, WRITE),
        ]
        .concat()
    }
}

impl fmt::Display for Permission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = match (self.resource, self.operation) {
            (TOPIC, READ) => "read".to_owned(),
            (TOPIC, WRITE) => "write".to_owned(),
            (GROUP, READ) => "read as the group".to_owned(),
            (TRANSACTIONAL_ID, WRITE) => "write with the transactional id".to_owned(),
            (TOPIC, ALL) => "manage the topics".to_owned(),
            (GROUP, ALL) => "manage the groups".to_owned(),
            (TRANSACTIONAL_ID, ALL) => "use the transactional ids".to_owned(),
            (TOPIC, DESCRIBE) => "describe the topics".to_owned(),
            (GROUP, DESCRIBE) => "describe the groups".to_owned(),
            (CLUSTER, DESCRIBE) => "describe".to_owned(),
            (CLUSTER, DESCRIBE_CONFIGS) => "read the settings of".to_owned(),
            (resource, operation) => format!("do operation {operation} on resources of type {resource},"),
        };
        write!(f, "{what} {}{}", self.name, if self.pattern == PREFIXED { "*" } else { "" })
    }
}

/// `DescribeAcls`: everything that a user is allowed.
fn describe_request(principal: &str) -> Result<Vec<u8>, ProbeError> {
    Encoder::request(DESCRIBE_ACLS, 1)
        .int8("resource_type_filter", ANY)
        .optional_text("resource_name_filter", None)
        .int8("pattern_type_filter", ANY)
        .text("principal_filter", principal)
        .optional_text("host_filter", None)
        .int8("operation", ANY)
        .int8("permission_type", ALLOW)
        .framed()
}

/// `CreateAcls` or `DeleteAcls`, which have the same fields for each permission.
fn change_request(key: i16, permissions: &[Permission]) -> Result<Vec<u8>, ProbeError> {
    let entry = |entry: Encoder, permission: &Permission| {
        entry
            .int8("resource_type", permission.resource)
            .text("resource_name", &permission.name)
            .int8("resource_pattern_type", permission.pattern)
            .text("principal", &permission.user)
            .text("host", "*")
            .int8("operation", permission.operation)
            .int8("permission_type", ALLOW)
    };
    Encoder::request(key, 1).structures("creations", permissions, entry).framed()
}

/// An answer after its head: the id, and the time of a throttle.
fn after_head(bytes: &[u8]) -> Result<AnswerBytes<'_>, ProbeError> {
    let mut bytes = AnswerBytes::of_answer(bytes)?;
    let _throttle_time = bytes.int32()?;
    Ok(bytes)
}

fn no_error(code: i16, why: &str) -> Result<(), ProbeError> {
    if code == 0 { Ok(()) } else { Err(ProbeError::Refused(format!("permissions: error {code}: {why}"))) }
}

/// Reads the answer to `DescribeAcls`. Permissions for some hosts only are left out: they are not made here.
fn read_permissions(bytes: &[u8]) -> Result<Vec<Permission>, ProbeError> {
    let mut bytes = after_head(bytes)?;
    let (code, why) = (bytes.int16()?, bytes.text()?);
    if code == DISABLED {
        return Ok(Vec::new());
    }
    no_error(code, &why)?;
    let mut permissions = Vec::new();
    bytes.array(|bytes| {
        let (resource, name, pattern) = (bytes.int8()?, bytes.text()?, bytes.int8()?);
        bytes.array(|bytes| {
            let (user, host, operation, _allow) = (bytes.text()?, bytes.text()?, bytes.int8()?, bytes.int8()?);
            let permission = Permission { user, resource, name: name.clone(), pattern, operation };
            permissions.extend((host == "*").then_some(permission));
            Ok(())
        })
    })?;
    Ok(permissions)
}

/// Reads the first error of the answer to `CreateAcls` or `DeleteAcls`.
fn accepted(bytes: &[u8]) -> Result<(), ProbeError> {
    let mut bytes = after_head(bytes)?;
    if bytes.int32()? == 0 {
        return Ok(());
    }
    let (code, why) = (bytes.int16()?, bytes.text()?);
    no_error(code, &why)
}

#[cfg(test)]
mod tests {
    use super::{DESCRIBE, DeclaredAcls, Permission, beyond, change_request, read_permissions};
    use crate::probe::kafka::CORRELATION;
    use crate::probe::kafka::encoder::add_text;
    use serde_json::json;

    fn declared() -> DeclaredAcls {
        let users = json!([
            { "name": "app", "principal": null, "reads": ["logs-*", "one"], "writes": ["*"] },
            { "name": "partner", "principal": "CN=p,O=x", "groups": ["p"] },
        ]);
        serde_json::from_value(json!({ "users": users, "undeclared": false })).unwrap()
    }

    #[test]
    fn names_with_a_star_are_beginnings() {
        let sentences: Vec<String> = declared()
            .users
            .iter()
            .flat_map(super::DeclaredUser::permissions)
            .map(|permission| format!("{}: {permission}", permission.user))
            .collect();
        let expected =
            ["User:app: read logs-*", "User:app: read one", "User:app: write *", "User:CN=p,O=x: read as the group p"];
        assert_eq!(sentences, expected);
    }

    #[test]
    fn a_user_that_describes_topics_also_sees_the_groups() {
        let user = json!({ "name": "exporter", "describes": ["*"] });
        let permissions = serde_json::from_value::<super::DeclaredUser>(user).unwrap().permissions();
        let sentences: Vec<String> = permissions.iter().map(Permission::to_string).collect();
        assert_eq!(sentences, ["describe the groups *", "describe kafka-cluster", "describe the topics *"]);
    }

    #[test]
    fn what_kafkas_tool_grants_for_a_declared_transactional_id_is_not_undeclared() {
        let user = json!({ "name": "app", "transactions": ["pay-*"] });
        let write = serde_json::from_value::<super::DeclaredUser>(user).unwrap().permissions().remove(0);
        assert_eq!((write.resource, write.to_string().as_str()), (5, "write with the transactional id pay-*"));
        let describe = Permission { operation: DESCRIBE, ..write.clone() };
        let other = Permission { name: "other".to_owned(), ..describe.clone() };
        assert_eq!(beyond(&[write.clone()].into(), [write, describe, other.clone()].into()), [other]);
    }

    #[test]
    fn a_permission_is_read_as_it_is_written() {
        let permission = declared().users[0].permissions().remove(0);
        let mut answer = [CORRELATION, 0].map(i32::to_be_bytes).concat();
        answer.extend([0, 0, 0xff, 0xff, 0, 0, 0, 1, 2]);
        add_text(&mut answer, Some("logs-"));
        answer.push(4);
        answer.extend(1i32.to_be_bytes());
        add_text(&mut answer, Some("User:app"));
        add_text(&mut answer, Some("*"));
        answer.extend([3, 3]);
        assert_eq!(read_permissions(&answer).unwrap(), std::slice::from_ref(&permission));
        for cut in 0..answer.len() {
            assert!(read_permissions(&answer[..cut]).is_err(), "cut at {cut}");
        }
        let written = change_request(30, &[permission]).unwrap();
        assert!(written.ends_with(b"\0\0\0\x01\x02\0\x05logs-\x04\0\x08User:app\0\x01*\x03\x03"), "{written:?}");
    }
}
