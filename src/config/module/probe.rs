//! Probes and gates: requests to a running service, and conditions for the answers.

use super::kinds::{expr, own_file, template, template_of, used_service_name};
use super::names;
use super::param_types::ParamType;
use super::probe_words::{HeartbeatOrigin, HttpMethod, Parse, ProbeOn};
use super::scope::Scope;
use super::texts::{Expr, Template};
use crate::config::read::values::ExpectedValue;
use crate::config::read::{
    Kind, Kinds, Node, Part, arg, child, duration, flag, kinds_of, node, one_of, parts, prop, span, text,
};
use crate::diag::{Code, Diag, Span, Spanned};
use std::time::Duration;

node! {
    /// A request, and the condition for its answer.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Probe(request: Part<ProbeKind, Scope>, how: Use) in Scope {
        /// The request.
        kind: ProbeKind = request,
        /// It is sent to this service, with the `connection` of that one. Its texts keep the names of the instance that asks.
        of: Option<String> = prop("of", used_service_name()).optional("the module's own service"),
        /// The port that it is sent to.
        port: Option<String> =
            prop("port", text().is("a parameter of type port")).optional("the first one of the module"),
        /// The instances that it is sent to.
        on: ProbeOn = prop("on", one_of(ProbeOn::WORDS)).or("self"),
        /// The format of the answer.
        parse: Parse = prop("parse", one_of(Parse::WORDS)).or_empty("text; for `http`, JSON if it is valid"),
        /// The condition that the answer must fulfil.
        until: Option<Expr> = prop("until", expr(how.judged)).optional("2xx, or an exit code of 0"),
        /// The condition in words, for `esplan explain`: it follows "until".
        doc: Option<String> = prop("doc", text()).optional("the expression"),
        /// The condition must hold for two answers in a row.
        twice: bool = flag("twice"),
        /// The message while the condition does not hold.
        says: Option<Template> = prop("says", template(how.judged)).optional("the part that does not hold"),
        /// How long one answer may take.
        timeout: Duration = prop("timeout", duration()).or("5s"),
    }
}

/// What probes are kinds of, in the tables.
pub(crate) const PROBE: &str = "probe";

const NO_PROBE: &str = "write a probe into it, such as: http \"GET\" \"/\" until=\"status == 200\"";

/// The purpose of a probe: the names that it can use in addition to the instance's context.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Use {
    /// Names in the request.
    sent: &'static [&'static str],
    /// Names in the condition and its message.
    judged: &'static [&'static str],
}

impl Use {
    pub(crate) const GATE: Self = Self { sent: &[], judged: names::ANSWER };
    pub(super) const BURST: Self = Self { sent: names::BURST, judged: names::ANSWER };
    pub(super) const CONSEQUENCE: Self = Self { sent: &["written"], judged: names::ANSWER };
    pub(super) const ENTRY: Self = Self { sent: names::ENTRY_SENT, judged: names::ENTRY_ANSWER };
    pub(super) const RANGES: Self = Self { sent: names::RANGES, judged: names::ANSWER };
    pub(super) const READ: Self = Self { sent: &["value"], judged: names::ANSWER };
    pub(super) const REASON: Self = Self { sent: &["row", "value"], judged: names::ANSWER };
    pub(super) const REQUEST: Self = Self { sent: names::REQUEST, judged: names::ANSWER };
    pub(super) const SILENCE: Self = Self { sent: names::SILENCE, judged: names::ANSWER };
    pub(super) const STUCK: Self = Self { sent: names::LEFT, judged: names::STUCK };
    pub(super) const WRITE: Self = Self { sent: &["value", "now"], judged: names::VALUE };
}

/// The kinds of probes. `extend` adds the properties that they have in one place.
fn probes<T: 'static>(how: Use, extend: fn(Part<Probe, Scope>) -> Part<T, Scope>) -> Kinds<T, Scope> {
    let http = parts! {
        /// The method.
        method = arg("METHOD", one_of(HttpMethod::WORDS)).called("the method").needed(),
        /// The path and the query; it begins with `/`.
        path = arg("PATH", template_of(http_path(), how.sent)).called("the path").needed(),
        /// Sent as JSON.
        body = prop("body", template(how.sent)).optional("none"),
        /// The path of a second `GET` after a success. Its JSON is `also`.
        also = prop("also", template(how.sent)).optional("none"),
        => ProbeKind::Http { method, path, body, also }
    };
    let tcp = parts! {
        /// The text to send. A line end is added.
        send = prop("send", template(how.sent)).optional("nothing; it only connects"),
        => ProbeKind::Tcp { send }
    };
    let exec = parts! {
        /// The program and its arguments; no shell reads them.
        command = arg("WORD", template(how.sent)).called("a word of the command").at_least_one(),
        /// One of `files`, as it is declared and without secrets: the program's standard input.
        input = prop("input", own_file()).optional("none"),
        => ProbeKind::Exec { command, input }
    };
    let kafka = MetadataProbe::parts(how).map(Box::new).map(ProbeKind::Kafka);
    let probe = |word, request| child(word, extend(Probe::parts(request, how).check(check_target)));
    let kinds = vec![
        probe("http", http).about("A request to the instance's address."),
        probe("tcp", tcp).about("A TCP connection."),
        probe("exec", exec).about("A program on the instance's host."),
        probe("kafka", kafka).about("A Metadata request of the Kafka protocol."),
    ];
    kinds_of(PROBE, kinds)
}

/// A block with exactly one probe.
pub(crate) fn one_probe(how: Use) -> Part<Probe, Scope> {
    probes(how, |probe| probe).one(NO_PROBE)
}

/// A block with probes that each have a condition.
pub(super) fn deciding_probes() -> Part<Vec<Probe>, Scope> {
    probes(Use::GATE, |probe| probe.check(|_, node, _| needs_until(node))).at_least_one(NO_PROBE)
}

/// A block with one probe that reads a value.
pub(super) fn value_probe() -> Part<ValueProbe, Scope> {
    value_probe_for(Use::GATE)
}

/// The same for another purpose than a gate's.
pub(super) fn value_probe_for(how: Use) -> Part<ValueProbe, Scope> {
    probes(how, ValueProbe::parts).one("write one probe with value=\"…\" into it")
}

/// A block with probes that each read a value.
pub(super) fn value_probes_for(how: Use) -> Part<Vec<ValueProbe>, Scope> {
    probes(how, ValueProbe::parts).at_least_one("write a probe with value=\"…\" into it")
}

/// Reports a probe without a condition.
pub(super) fn needs_until(probe: &Node<'_>) {
    if !probe.has_prop("until") {
        let diag = Diag::at(Code::Missing, probe.span(), "this probe needs `until`").label("no `until`");
        probe.cx.report(diag.help("add until=\"…\": the condition for the answer"));
    }
}

/// Checks that a probe can be sent to its service. The ports of another service are not known here.
fn check_target(probe: &Probe, node: &Node<'_>, scope: &Scope) {
    let Some(entry) = node.prop("of") else { return check_port(probe, node, scope) };
    let (message, help) = match (&probe.kind, probe.on) {
        (ProbeKind::Exec { .. }, _) => ("a program can't be sent to another service", "remove `of`"),
        (_, ProbeOn::Latest | ProbeOn::Leader) => {
            ("a probe of another service can't choose this instance", "write on=\"any\", on=\"each\" or on=\"all\"")
        }
        _ => return,
    };
    node.cx.report(Diag::at(Code::Unsupported, entry.span, message).label("it names another service").help(help));
}

/// Checks that `port=` names a port, or that the module has one if it names none.
fn check_port(probe: &Probe, node: &Node<'_>, scope: &Scope) {
    if matches!(probe.kind, ProbeKind::Exec { .. }) {
        return;
    }
    if let Some((name, entry)) = probe.port.clone().zip(node.prop("port")) {
        scope.param_of(&Spanned::new(name, entry.span), &ParamType::Port, "port");
    } else if !scope.has_port() {
        let diag = Diag::at(Code::Missing, node.span(), "this probe needs a port, and the module has none")
            .label("no parameter has the type port");
        node.cx.report(diag.help("declare one in `params`: port type=\"port\" default=…"));
    }
}

fn http_path() -> Kind<String, Scope> {
    text().only(|path| {
        let help = if path.contains("://") {
            "write only the path and the query: the host and the port are the instance's".to_owned()
        } else {
            format!("write \"/{path}\"")
        };
        let is_valid = path.starts_with('/') || path.starts_with("{{");
        ExpectedValue::new("a path that begins with `/`").help(help).unless(is_valid)
    })
}

node! {
    /// What a probe reads beside the metadata of a Kafka cluster.
    #[derive(Debug, Clone, Default, PartialEq, Eq)]
    pub struct MetadataProbe(how: Use) in Scope {
        /// Each partition has `spare`: its replicas beyond `min.insync.replicas`.
        spare: bool = flag("spare"),
        /// Also read the quorum of controllers: `body.quorum` has leader, voters and observers, or is none.
        quorum: bool = flag("quorum"),
        /// Also read the supported requests: `body.apis`.
        apis: bool = flag("apis"),
        /// The broker whose configuration is read.
        broker: Option<BrokerProbe> = BrokerProbe::parts(how).together(),
        /// Topics as JSON: `partitions`, `replicas` and the list `topics`. What differs from them is `body.topics`.
        topics: Option<Template> = prop("topics", template(how.sent)).optional("none"),
        /// Permissions as JSON: the list `users`, and `undeclared`. What differs from them is `body.acls`.
        acls: Option<Template> = prop("acls", template(how.sent)).optional("none"),
        /// Limits as JSON: the brokers' `defaults`, and the list `topics`. Those that are stricter than the present ones
        /// are `body.limits`.
        limits: Option<Template> = prop("limits", template(how.sent)).optional("none"),
        /// Accounts of SCRAM as JSON. What differs from them is `body.accounts`; `body` has nothing else.
        accounts: Option<Template> = prop("accounts", template(how.sent)).optional("none"),
        /// A goal for the copies of partitions, as JSON. What must move is `body.moves`; `body` has nothing else.
        moves: Option<Template> = prop("moves", template(how.sent)).optional("none"),
        /// The declared nodes as JSON. Throttles and registrations that are left over are `body.leftovers`; `body` has
        /// nothing else.
        leftovers: Option<Template> = prop("leftovers", template(how.sent)).optional("none"),
        /// The probed broker becomes the leader of the partitions that prefer it; `body` has only their number, `elected`.
        elect: bool = flag("elect"),
        /// The log folders of the probed broker are `body.folders`; `body` has nothing else.
        folders: bool = flag("folders"),
        /// `body` has only `lag`: the copies that are not in sync, with the messages that they lack.
        lag: bool = flag("lag"),
        /// `body` has only the consumer groups with their lag: `groups`, `more` and `problems`.
        groups: bool = flag("groups"),
        /// The same for this group alone, with the offsets of its partitions.
        group: Option<Template> = prop("group", template(how.sent)).optional("none"),
        /// With `group`: a topic whose partitions count before the group's first commit, too.
        of_topic: Option<Template> = prop("of-topic", template(how.sent)).optional("none"),
        /// A `group`, its `topic` and `millis` as JSON. `body` has only `stalled`: the `partition` and `offset` of each
        /// message that the group's members do not get past for so long.
        stalled: Option<Template> = prop("stalled", template(how.sent)).optional("none"),
        /// A `group`, its `topic`, such `messages` and another topic `to` as JSON. The messages are copied there, and the
        /// group goes on after them. `body` has only their number, `set_aside`.
        set_aside: Option<Template> = prop("set-aside", template(how.sent)).optional("none"),
        /// A `group`, its `topic` and a `time` as JSON. `body` has only `rewind`: the partitions in which the group has read
        /// messages from that time on. With `change` it reads them again.
        rewind: Option<Template> = prop("rewind", template(how.sent)).optional("none"),
        /// A topic. `body` has only `usage`: its limits, the size and age of its partitions, and the folders of their brokers.
        usage: Option<Template> = prop("usage", template(how.sent)).optional("none"),
        /// The differences of `topics`, `acls` or `accounts` are removed first; the next `moves` start; `leftovers` are removed.
        change: bool = flag("change"),
    }
}

node! {
    /// The configuration of a broker, in a probe.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct BrokerProbe(how: Use) in Scope {
        /// The id of the broker. Its configuration is `body.configs`; what was set while it ran is in
        /// `body.dynamic.broker` and `body.dynamic.default`.
        id: Template = prop("broker", template(how.sent)).needed(),
        /// Changes of that configuration, made first: a JSON object. `null` resets a setting.
        set: Option<Template> = prop("set", template(how.sent)).optional("none"),
        /// The changes are made to the defaults of all brokers, in place of the broker's own values.
        for_all: bool = flag("for-all"),
    }
}

node! {
    /// A request whose answer is a value.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct ValueProbe(probe: Part<Probe, Scope>) in Scope {
        /// The value in the answer.
        value: Expr = prop("value", expr(names::ANSWER)).needed(),
        /// The request.
        probe: Probe = probe,
    }
}

node! {
    /// Probes that must all hold, within a limit.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Gate in Scope {
        /// How long to wait.
        within: Duration = prop("within", duration()).or("1m"),
        /// What must hold.
        probes: Vec<Probe> = probes(Use::GATE, |probe| probe).many().check(|_, gate, _| needs_condition(gate)),
        /// In `healthy`: the instances carry heartbeats, which must arrive.
        heartbeats: Option<CarriedHeartbeats> = child("heartbeats", CarriedHeartbeats::parts()).optional(),
        /// Place in the module's file.
        span: Span = span(),
    }
}

node! {
    /// The heartbeats that an instance carries.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct CarriedHeartbeats in Scope {
        /// Those of its own host, or those of all hosts.
        from: HeartbeatOrigin = prop("from", one_of(HeartbeatOrigin::WORDS)).needed(),
        /// Whether it carries them.
        when: Option<Expr> = prop("when", expr(&[])).optional("always"),
        /// The name of the queue between a host and those that carry the heartbeats of all hosts, or `none`.
        via: Option<Expr> = prop("via", expr(&[])).optional("none"),
        /// The name of the place in the store that it writes them to, or `none`.
        store: Option<Expr> = prop("store", expr(&[])).optional("none"),
        /// The milliseconds until the store shows what was written there. They are added to `late` and `within`.
        shown_after: Option<Expr> = prop("shown-after", expr(&[])).optional("at once"),
    }
}

/// Reports an empty gate, and heartbeats in another gate than `healthy`.
fn needs_condition(gate: &Node<'_>) {
    let (name, children) = (gate.name(), gate.children());
    if children.is_empty() {
        let diag = Diag::at(Code::Missing, gate.span(), format!("`{name}` has no {PROBE}"));
        gate.cx.report(diag.label(format!("expected a {PROBE} in its block")).help(NO_PROBE));
    }
    for misplaced in children.iter().filter(|child| child.name() == "heartbeats" && name != "healthy") {
        let diag = Diag::at(Code::Unsupported, misplaced.span(), format!("`{name}` can't wait for heartbeats"));
        gate.cx.report(diag.label("only `healthy` can").help("move it into `healthy`"));
    }
}

impl Gate {
    /// Whether the gate must hold twice in a row.
    pub fn wants_twice(&self) -> bool {
        self.probes.iter().any(|probe| probe.twice)
    }
}

node! {
    /// A line of `esplan status` for the service as a whole.
    #[derive(Debug, Clone)]
    pub struct StatusLine in Scope {
        /// Its text, over the answer.
        show: Template = prop("show", template(names::ANSWER)).needed(),
        /// The request.
        probe: Probe = one_probe(Use::GATE),
    }
}

/// The request of a probe.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProbeKind {
    /// An HTTP request to the instance's own address.
    Http {
        /// The verb.
        method: HttpMethod,
        /// Path and query, a template.
        path: Template,
        /// A JSON body, a template.
        body: Option<Template>,
        /// Path and query of a second `GET` after a success, a template. Conditions see its JSON as `also`.
        also: Option<Template>,
    },
    /// A TCP connection: what to send, then everything until the end of the stream or 64 KiB.
    Tcp {
        /// Text to send, with a line end added; `None` only connects.
        send: Option<Template>,
    },
    /// A program on the host, as the role's user, without a shell.
    Exec {
        /// The words of the command, templates.
        command: Vec<Template>,
        /// The path of the instance's file that is its standard input.
        input: Option<String>,
    },
    /// A Metadata request of the Kafka protocol: `body` has brokers, controller, and partitions if a text names them.
    Kafka(Box<MetadataProbe>),
}

impl ProbeKind {
    /// Whether it brings its own script, so that it works on a host that does not have the instance yet.
    pub const fn needs_no_instance(&self) -> bool {
        matches!(self, Self::Exec { input: Some(_), .. })
    }

    /// The templates of a request that a module writes out itself.
    pub fn texts(&self) -> Vec<&Template> {
        match self {
            Self::Http { path, body, also, .. } => [path].into_iter().chain(body).chain(also).collect(),
            Self::Tcp { send } => send.iter().collect(),
            Self::Exec { command, .. } => command.iter().collect(),
            Self::Kafka(_) => Vec::new(),
        }
    }

    /// Whether the server of this protocol reads its key only as PKCS #8. Its pinned modules can't say so.
    pub(super) const fn server_reads_only_pkcs8(&self) -> bool {
        matches!(self, Self::Kafka(_))
    }
}
