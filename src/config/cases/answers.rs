//! `answer` and `metadata` in a case or a platform.

use super::scope::{CaseScope, literals, target, values_of};
use crate::config::read::report::duplicate;
use crate::config::read::values::FromKdl;
use crate::config::read::{
    Child, EntrySlot, Kind, Node, Part, all, arg, child, flag, later, node, of, parts, prop, text,
};
use crate::diag::{Code, Diag, Spanned};
use serde_json::{Map, Value as Json};

/// Stands for no broker.
const NO_ID: i64 = -1;

node! {
    /// What instances answer.
    #[derive(Debug, Clone)]
    pub struct CaseAnswer(content: Part<AnswerContent, CaseScope>) in CaseScope {
        /// The answer.
        content: AnswerContent = content,
        /// The instances that give it.
        on: Option<Spanned<String>> = prop("on", target()).optional("all others"),
        /// 0 in the case, 1 in its platform, and so on. Of the answers that fit, only the nearest count.
        distance: usize = later(),
    }
}

/// The answers in a block.
pub(super) fn answers() -> Part<Vec<CaseAnswer>, CaseScope> {
    let metadata = child("metadata", CaseAnswer::parts(metadata().map(Box::new).map(AnswerContent::Metadata)))
        .about("The state of a cluster of brokers: the answer to all probes of their protocol.");
    all(vec![answer().many(), metadata.many()]).flatten()
}

/// The answers of a platform, and those of a node that begins with it.
pub(super) fn over_answers(inherited: &[CaseAnswer], mut own: Vec<CaseAnswer>) -> Vec<CaseAnswer> {
    let metadata_of = |target: Option<&str>| {
        inherited.iter().rev().find_map(|answer| match &answer.content {
            AnswerContent::Metadata(metadata) if answer.on.as_ref().map(|on| on.as_str()) == target => Some(metadata),
            _ => None,
        })
    };
    for CaseAnswer { content, on, .. } in &mut own {
        let base = metadata_of(on.as_ref().map(|on| on.as_str())).or_else(|| metadata_of(None));
        if let (AnswerContent::Metadata(metadata), Some(base)) = (content, base) {
            metadata.fill_from(base);
        }
    }
    let further_away = inherited.iter().map(|answer| CaseAnswer { distance: answer.distance + 1, ..answer.clone() });
    further_away.chain(own).collect()
}

/// An answer of one protocol.
#[derive(Debug, Clone)]
pub enum AnswerContent {
    /// To an HTTP request, a line over TCP, or a program.
    Text {
        /// A part of the request. Of several answers that fit, the one with the longest part is given.
        to: String,
        /// The HTTP status or the exit code; `None`: a success.
        status: Option<i64>,
        /// HTTP headers.
        headers: Map<String, Json>,
        /// The text, a template over the names of the instance that answers.
        text: String,
    },
    /// To every request of the brokers' protocol.
    Metadata(Box<GivenMetadata>),
}

fn answer() -> Child<CaseAnswer, CaseScope> {
    let file = text()
        .and_then(|name, _, scope: &CaseScope| Some(Spanned::new(scope.files.get(&name.value)?.clone(), name.span)));
    let written = parts! {
        /// A part of the request. The answer with the longest part that fits is given.
        to = arg("REQUEST", text()).called("a part of the request").needed(),
        /// The answer, over the names of the instance that gives it.
        own = arg("TEXT", answer_text().spanned()).called("the answer").optional("empty"),
        /// A file beside the case, in place of the text.
        file = prop(FILE, file).optional("none"),
        /// The HTTP status, or the exit code.
        status = prop("status", of()).optional("200, or 0"),
        /// HTTP headers.
        headers = child("headers", literals("NAME").about("Its value.")).or_empty(),
        => {
            let twice = own.as_ref().zip(file.as_ref()).map(|(own, file)| (own.span, file.span));
            let text = own.or(file).map_or_default(|text| text.value);
            (AnswerContent::Text { to, status, headers, text }, twice)
        }
    };
    let content = written.and_then(|(content, twice), node, _| match twice {
        Some((own, file)) => node.cx.fail(duplicate("the answer", file, own, "keep the text or the file")),
        None => Some(content),
    });
    child("answer", CaseAnswer::parts(content)).about("The answer to an `http`, `tcp` or `exec` probe.")
}

/// Unlike other texts it can have control characters, such as the `\r\n` of many protocols.
fn answer_text() -> Kind<String, CaseScope> {
    Kind::new("a template", |raw| {
        raw.value.as_string().map_or_else(|| String::from_kdl(raw), |text| Ok(text.to_owned()))
    })
}

/// The property of an answer with the name of a file.
const FILE: &str = "file";

/// The names of the files that the answers of a case have their texts in.
pub(super) fn answer_files(case: &Node<'_>) -> Vec<Spanned<String>> {
    let name = |node: &Node<'_>| {
        let entry = node.prop(FILE)?;
        Some(Spanned::new(entry.raw.value.as_string()?.to_owned(), entry.span))
    };
    answer().nodes(case).iter().filter_map(name).collect()
}

/// The state of a cluster of brokers.
#[derive(Debug, Clone, Default)]
pub struct GivenMetadata {
    /// The ids of the registered brokers.
    pub brokers: Vec<i64>,
    /// The id of the controller; -1: there is none.
    pub controller: i64,
    /// All partitions.
    pub partitions: Vec<GivenPartition>,
    /// The quorum of controllers.
    pub quorum: Option<GivenQuorum>,
    /// The newest version of each request, by its number.
    pub apis: Map<String, Json>,
    /// The configuration of the broker.
    pub configs: Map<String, Json>,
    /// The settings that were made for the broker while it ran.
    pub dynamic: Map<String, Json>,
    /// Those that were made for all brokers.
    pub dynamic_default: Map<String, Json>,
    /// The settings that topics have for themselves.
    pub topics: Vec<(String, Map<String, Json>)>,
    /// What differs from the declared topics or permissions, or is left over.
    pub differences: Vec<String>,
    /// Controllers that have left, and that the version can't unregister.
    pub lasting: Vec<i64>,
    /// The log folders of the broker.
    pub folders: Vec<GivenFolder>,
    /// The accounts of SCRAM.
    pub accounts: Vec<GivenAccount>,
    /// The consumer groups.
    pub groups: Vec<GivenGroup>,
}

impl GivenMetadata {
    /// Takes the brokers if it names none, and each kind of node that its block lacks, from another one.
    fn fill_from(&mut self, other: &Self) {
        fn fill<T: Clone>(own: &mut T, other: &T)
        where
            for<'a> &'a T: IntoIterator,
        {
            if (&*own).into_iter().next().is_none() {
                own.clone_from(other);
            }
        }
        if self.brokers.is_empty() && self.controller == NO_ID {
            self.controller = other.controller;
        }
        fill::<Vec<_>>(&mut self.brokers, &other.brokers);
        fill::<Vec<_>>(&mut self.lasting, &other.lasting);
        fill::<Vec<_>>(&mut self.partitions, &other.partitions);
        fill::<Option<_>>(&mut self.quorum, &other.quorum);
        fill::<Map<_, _>>(&mut self.apis, &other.apis);
        fill::<Map<_, _>>(&mut self.configs, &other.configs);
        fill::<Map<_, _>>(&mut self.dynamic, &other.dynamic);
        fill::<Map<_, _>>(&mut self.dynamic_default, &other.dynamic_default);
        fill::<Vec<_>>(&mut self.topics, &other.topics);
        fill::<Vec<_>>(&mut self.differences, &other.differences);
        fill::<Vec<_>>(&mut self.folders, &other.folders);
        fill::<Vec<_>>(&mut self.accounts, &other.accounts);
        fill::<Vec<_>>(&mut self.groups, &other.groups);
    }
}

node! {
    /// A consumer group.
    #[derive(Debug, Clone)]
    pub struct GivenGroup in CaseScope {
        /// Its name.
        name: String = arg("NAME", text()).called("a name").needed(),
        /// The number of its members.
        members: i64 = prop("members", of()).or("0"),
        /// The offset that it has committed for a partition.
        committed: Vec<(String, i64, i64)> = child("committed", parts! {
            /// The partition's topic.
            topic = arg("TOPIC", text()).called("a topic").needed(),
            /// Its number.
            number = arg("NUMBER", of()).called("the partition's number").needed(),
            /// The offset.
            offset = arg("OFFSET", of()).called("an offset").needed(),
            => (topic, number, offset)
        }).many(),
    }
}

node! {
    /// An account with a credential for SCRAM-SHA-512.
    #[derive(Debug, Clone)]
    pub struct GivenAccount in CaseScope {
        /// Its name.
        name: String = arg("NAME", text()).called("a name").needed(),
        /// es_cluster has not made it.
        foreign: bool = flag("foreign"),
        /// It refuses the declared password.
        other_password: bool = flag("other-password"),
    }
}

node! {
    /// A log folder of a broker.
    #[derive(Debug, Clone)]
    pub struct GivenFolder in CaseScope {
        /// Its path.
        path: String = arg("PATH", text()).called("a path").needed(),
        /// The broker has given it up after an error.
        offline: bool = flag("offline"),
        /// The bytes of its disk; -1: not known.
        size: i64 = prop("size", of()).or("-1"),
        /// Those that are free.
        free: i64 = prop("free", of()).or("-1"),
    }
}

fn metadata() -> Part<GivenMetadata, CaseScope> {
    parts! {
        /// The registered brokers.
        brokers = ids("brokers").or_empty("none"),
        /// The controller; -1: none.
        controller = prop("controller", of()).optional("the first broker"),
        /// Controllers that have left, and that the version can't unregister.
        lasting = ids("lasting").or_empty("none"),
        /// A partition.
        partitions = child("partition", partition()).many(),
        /// A log folder of the broker.
        folders = child("folder", GivenFolder::parts()).many(),
        /// An account of SCRAM.
        accounts = child("account", GivenAccount::parts()).many(),
        /// A consumer group.
        groups = child("group", GivenGroup::parts()).many(),
        /// The quorum of controllers.
        quorum = child("quorum", quorum()).optional(),
        /// The requests that the broker understands.
        apis = child("apis", literals("KEY").about("The newest version of the request with this number.")).or_empty(),
        /// The configuration of the broker.
        configs = child("configs", literals("NAME").about("Its value.")).or_empty(),
        /// Settings that were made for the broker while it ran. They win over the others.
        dynamic = child("dynamic", literals("NAME").about("Its value; `#null` if it is hidden.")).or_empty(),
        /// Those that were made for all brokers. They win over `configs`.
        dynamic_default = child("dynamic-default", literals("NAME").about("Its value.")).or_empty(),
        /// The settings that a topic has for itself.
        topics = child("topic", topic()).many(),
        /// What differs from the declared topics or permissions, or is left over.
        differences = values_of("differences", arg("TEXT", text()).about("One difference.")),
        => {
            let controller = or_first(controller, &brokers);
            GivenMetadata { brokers, controller, partitions, quorum, apis, configs, dynamic, dynamic_default, topics, differences, lasting, folders, accounts, groups }
        }
    }
}

fn topic() -> Part<(String, Map<String, Json>), CaseScope> {
    parts! {
        /// Its name.
        name = arg("TOPIC", text()).called("a topic").needed(),
        /// The value of a setting.
        settings = literals("NAME"),
        => (name, settings)
    }
}

/// A partition with its replicas.
#[derive(Debug, Clone)]
pub struct GivenPartition {
    /// Its topic.
    pub topic: String,
    /// Its number.
    pub number: i64,
    /// The id of its leader; -1: there is none.
    pub leader: i64,
    /// The brokers with a replica.
    pub replicas: Vec<i64>,
    /// Those that are in sync.
    pub in_sync: Vec<i64>,
    /// While it moves: its replicas afterwards.
    pub moves_to: Option<Vec<i64>>,
    /// `min.insync.replicas` of its topic.
    pub min_in_sync: i64,
    /// The messages that a stricter limit would delete.
    pub messages: i64,
    /// The same in bytes.
    pub bytes: i64,
    /// The messages that each copy lacks that is not in sync.
    pub behind: i64,
    /// The offset of its first message.
    pub start: i64,
    /// The offset after its last message.
    pub end: i64,
}

fn partition() -> Part<GivenPartition, CaseScope> {
    parts! {
        /// Its topic.
        topic = arg("TOPIC", text()).called("a topic").needed(),
        /// Its number.
        number = arg("NUMBER", of()).called("the partition's number").needed(),
        /// The brokers with a replica.
        replicas = ids("replicas").needed(),
        /// Those that are in sync.
        in_sync = ids("isr").optional("all replicas"),
        /// While it moves: its replicas afterwards.
        moves_to = ids("moves-to").optional("it does not move"),
        /// Its leader; -1: none.
        leader = prop("leader", of()).optional("the first one in sync"),
        /// `min.insync.replicas` of the topic.
        min_in_sync = prop("min-insync", of()).or("1"),
        /// The messages that a stricter limit would delete.
        messages = prop("messages", of()).or("0"),
        /// The same in bytes.
        bytes = prop("bytes", of()).or("0"),
        /// The messages that each copy lacks that is not in sync.
        behind = prop("behind", of()).or("0"),
        /// The offset of its first message.
        start = prop("start", of()).or("0"),
        /// The offset after its last message.
        end = prop("end", of()).or("0"),
        => {
            let in_sync = in_sync.unwrap_or_else(|| replicas.clone());
            GivenPartition { topic, number, leader: or_first(leader, &in_sync), replicas, in_sync, moves_to, min_in_sync, messages, bytes, behind, start, end }
        }
    }
}

/// A quorum of controllers.
#[derive(Debug, Clone)]
pub struct GivenQuorum {
    /// The id of its leader; -1: there is none.
    pub leader: i64,
    /// The ids of its voters.
    pub voters: Vec<i64>,
    /// The ids of members without a vote.
    pub observers: Vec<i64>,
    /// Members that the leader last heard a minute ago.
    pub silent: Vec<i64>,
    /// Members that the leader has never heard.
    pub unseen: Vec<i64>,
    /// Members that answer, and last had all metadata a minute ago.
    pub behind: Vec<i64>,
}

fn quorum() -> Part<GivenQuorum, CaseScope> {
    parts! {
        /// The members with a vote.
        voters = ids("voters").needed(),
        /// Its leader; -1: none.
        leader = prop("leader", of()).optional("the first voter"),
        /// The members without a vote.
        observers = ids("observers").or_empty("none"),
        /// Members that the leader last heard a minute ago.
        silent = ids("silent").or_empty("none"),
        /// Members that the leader has never heard.
        unseen = ids("unseen").or_empty("none"),
        /// Members that answer, and last had all metadata a minute ago.
        behind = ids("behind").or_empty("none"),
        => GivenQuorum { leader: or_first(leader, &voters), voters, observers, silent, unseen, behind }
    }
}

fn or_first(id: Option<i64>, ids: &[i64]) -> i64 {
    id.or(ids.first().copied()).unwrap_or(NO_ID)
}

/// A property such as `replicas="1 2 3"`.
fn ids(name: &'static str) -> EntrySlot<Vec<i64>, CaseScope> {
    let kind = text().is("ids separated by blanks").and_then(move |text, cx, _| {
        let ids = text.split([' ', ',']).filter(|id| !id.is_empty()).map(|id| id.parse().ok());
        ids.collect::<Option<_>>().or_else(|| {
            let diag = Diag::at(Code::WrongType, text.span, format!("`{name}` takes ids"));
            cx.fail(diag.label("expected whole numbers").help(format!("write {name}=\"1 2 3\"")))
        })
    });
    prop(name, kind)
}
