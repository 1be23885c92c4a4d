//! The nodes of a case that say what must be true.

use super::scope::{CaseScope, literals, target, values_of};
use crate::config::module::{BackupStage, WaitKind};
use crate::config::read::{
    Node, Part, arg, child, either, kinds_of, later, name, node, of, one_of, parts, prop, span, text,
};
use crate::diag::{Code, Diag, Span, Spanned};
use crate::primitives::Name;
use serde_json::{Map, Value as Json};

node! {
    /// One thing that must be true.
    #[derive(Debug, Clone)]
    pub struct Expectation(expected: Part<Expected, CaseScope>, on: Part<Option<Spanned<String>>, CaseScope>)
    in CaseScope {
        /// What must be true.
        expected: Expected = expected,
        /// The instance that it is about.
        on: Option<Spanned<String>> = on,
        /// Place in the case's file.
        span: Span = span(),
    }
}

/// The kinds of expectations.
#[derive(Debug, Clone)]
pub enum Expected {
    /// A rendered file of the instance, or of one of its jobs. `text` is `None` if the file must not exist.
    File {
        /// Its path, or the end of an absolute one.
        path: String,
        /// The job.
        job: Option<Name>,
        /// What it has.
        text: Option<ExpectedText>,
    },
    /// The commands and the environment of the instance, or of one of its jobs.
    Command {
        /// The job.
        job: Option<Name>,
        /// What they have.
        text: ExpectedText,
    },
    /// The environment, the command and the files of a tool; `None` if the instance must not have it.
    Tool(Name, Option<ExpectedText>),
    /// Attributes of the instance's first endpoint.
    Exports(Map<String, Json>),
    /// What `esplan client` writes with the module's `client`, or why it refuses.
    Client {
        /// Its `--account`.
        account: Option<String>,
        /// Its `--listener`.
        listener: Option<String>,
        /// What the files and the example have.
        text: ExpectedText,
    },
    /// The notes of a plan about ports that lack TLS or a login.
    OpenPorts(ExpectedText),
    /// The plan from `before` to the declaration, as `esplan` prints it.
    Plan(ExpectedText),
    /// That plan after the settings of the service were read, and the requests that write settings.
    Drift(ExpectedText),
    /// The lines of `esplan status`.
    Status(ExpectedText),
    /// What the section `heartbeats` reads, and its requests.
    Heartbeats(ExpectedText),
    /// `ready`, `healthy` or `converged`.
    Gate(CaseGate, ExpectedVerdict),
    /// A rule of `safe-to-stop`, `drain`, a phase or `upgrade`, or a named `refuse` or `warn`.
    Rule(Name, ExpectedVerdict),
    /// A rule of `safe-to-stop`, for the instance together with these others.
    RuleTogether(Name, Vec<Spanned<String>>, ExpectedVerdict),
    /// A probe of `backup`, and what its request has.
    Backup(BackupStage, ExpectedVerdict, ExpectedText),
    /// The message of a fault; `None` if nothing must have it.
    Fault(Name, Option<ExpectedText>),
    /// Whether the instance changes last.
    Leads(bool),
    /// The value that a setting is read as.
    Reads(Name, Json),
    /// The request that writes a value of a setting, and whether the write succeeds.
    Writes {
        /// The setting.
        setting: Name,
        /// The value.
        value: Json,
        /// What the requests have.
        request: ExpectedText,
        /// Whether it succeeds.
        verdict: ExpectedVerdict,
    },
    /// Whether a setting is as `settled` wants it.
    Settled(Name, bool),
    /// What a drain sends and finds.
    Drain {
        /// How many items are left on the instance.
        left: u64,
        /// A part of the reason why they stay.
        says: Option<String>,
        /// What the requests that start the drain have.
        request: ExpectedText,
    },
    /// What the requests have by which the instance joins its service.
    Joins(ExpectedText),
    /// The same for those by which it leaves.
    Leaves(ExpectedText),
    /// The work that is left during a wait.
    Progress(WaitKind, ExpectedText),
    /// Whether a process with this configuration file can be adopted.
    Adopt(String, ExpectedVerdict),
}

/// The property with the instance that an expectation is about.
const ON: &str = "on";

/// All expectations of a case.
pub(super) fn expectations() -> Part<Vec<Expectation>, CaseScope> {
    let job = || prop("job", name()).optional("the instance's own").about("The job that has it.");
    let setting = || arg("SETTING", name()).needed().about("A `setting` of the module.");
    let file = parts! {
        /// Its path, or the end of an absolute one.
        path = arg("PATH", text()).called("a path").needed(),
        job = job(),
        /// Whether the instance has it.
        exists = prop("exists", of::<bool, _>()).or("#true").check(|exists, node, _| {
            if !exists {
                node.takes_no_block();
            }
        }),
        text = ExpectedText::parts(),
        => Expected::File { path, job, text: exists.then_some(text) }
    };
    let command = parts! { job = job(), text = needed_text(), => Expected::Command { job, text } };
    let client = parts! {
        /// The option `--account`.
        account = prop("account", text()).optional("the only one"),
        /// The option `--listener`.
        listener = prop("listener", text()).optional("the first one that takes the account"),
        text = needed_text(),
        => Expected::Client { account, listener, text }
    };
    let gate = parts! {
        /// The gate.
        gate = arg("GATE", one_of(&CaseGate::WORDS)).needed(),
        verdict = verdict(),
        => Expected::Gate(gate, verdict)
    };
    let rule = parts! {
        /// Its name.
        rule = arg("NAME", name()).needed(),
        verdict = verdict(),
        /// Instances that stop at the same time, for a rule of `safe-to-stop`.
        others = values_of("stops-with", arg("TARGET", target()).about("One of them.")),
        => if others.is_empty() { Expected::Rule(rule, verdict) } else { Expected::RuleTogether(rule, others, verdict) }
    };
    let reads = parts! { setting = setting(), value = setting_json(), => Expected::Reads(setting, value) };
    let writes = parts! {
        setting = setting(),
        value = setting_json(),
        verdict = verdict(),
        request = ExpectedText::parts(),
        => Expected::Writes { setting, value, request, verdict }
    };
    let settled = parts! { setting = setting(), holds = holds(), => Expected::Settled(setting, holds) };
    let drain = parts! {
        /// How many items are left on it.
        left = prop("left", of()).needed(),
        /// A part of the reason why they stay.
        says = prop("says", text()).optional("`stuck` is not asked"),
        request = ExpectedText::parts(),
        => Expected::Drain { left, says, request }
    };
    let adopt = parts! {
        /// Its configuration file.
        file = arg("TEXT", text()).called("the text of a configuration file").needed(),
        verdict = verdict(),
        => Expected::Adopt(file, verdict)
    };
    let of_instance = |word, expected| {
        child(word, Expectation::parts(expected, prop(ON, target()).optional("the module's first instance")))
    };
    let kinds = vec![
        of_instance("file", file).about("A rendered file. A secret in it is `<secret NAME>`."),
        of_instance("command", command).about("The environment and the commands, one on each line."),
        of_instance("tool", tool()).about("The environment, the command and the texts of the files of a tool."),
        of_instance("exports", attributes().map(Expected::Exports)).about("The instance's first endpoint."),
        of_instance("client", client).about("The files and the example of `esplan client` in `/client`, or its error."),
        child("open-ports", Expectation::parts(needed_text().map(Expected::OpenPorts), later()))
            .about("The notes of a plan about ports that lack TLS or a login."),
        child("plan", Expectation::parts(needed_text().map(Expected::Plan), later()))
            .about("The plan from `before` to the declaration."),
        child("drift", Expectation::parts(needed_text().map(Expected::Drift), later())).about(
            "The plan after the settings were read from the answers, followed by the requests that write settings.",
        ),
        of_instance("status", needed_text().map(Expected::Status)).about("The service's lines in `esplan status`, and `NAME = JSON` of each value."),
        of_instance("heartbeats", needed_text().map(Expected::Heartbeats))
            .about("The parts of the flow, what the probes of `heartbeats` read, and their requests."),
        of_instance("gate", gate).about("The verdict of a gate."),
        of_instance("rule", rule)
            .about("The verdict of a rule of `safe-to-stop`, `drain` or a phase, of a step of `upgrade`, or of a named `refuse` or `warn`."),
        of_instance("fault", fault()).about("What has a fault, and why."),
        of_instance("backup", backup()).about("A probe of `backup`, with `value` 1767225600. The block describes the request."),
        of_instance("last", holds().map(Expected::Leads)).about("Whether the instance changes last."),
        of_instance("reads", reads).about("The value that a setting is read as."),
        of_instance("writes", writes).about("Writes a setting. The block describes the request."),
        of_instance("settled", settled).about("Whether a setting is as `settled` wants it."),
        of_instance("drain", drain).about("Starts the drain of the instance. The block describes the requests."),
        of_instance("joins", needed_text().map(Expected::Joins)).about("The requests that write `join` of `members`."),
        of_instance("leaves", needed_text().map(Expected::Leaves)).about("The requests that write `leave` of `members`."),
        of_instance("progress", progress()).about("The work that is left: a line `UNIT: NAME = AMOUNT` for each piece."),
        of_instance("adopt", adopt).about("Whether a process that was started by hand can be adopted."),
    ];
    kinds_of("expectation", kinds).many()
}

fn fault() -> Part<Expected, CaseScope> {
    parts! {
        /// Its name.
        fault = arg("NAME", name()).needed(),
        /// Whether something has it. The block describes the message.
        found = prop("found", of::<bool, _>()).or("#true").check(|found, node, _| {
            if !found {
                node.takes_no_block();
            }
        }),
        text = ExpectedText::parts(),
        => Expected::Fault(fault, found.then_some(text))
    }
}

fn backup() -> Part<Expected, CaseScope> {
    parts! {
        /// The probe.
        stage = arg("PROBE", one_of(&BackupStage::WORDS)).needed(),
        verdict = verdict(),
        request = ExpectedText::parts(),
        => Expected::Backup(stage, verdict, request)
    }
}

fn tool() -> Part<Expected, CaseScope> {
    parts! {
        /// Its name.
        tool = arg("NAME", name()).needed(),
        /// Whether it can run beside the instance.
        exists = prop("exists", of::<bool, _>()).or("#true").check(|exists, node, _| {
            if !exists {
                node.takes_no_block();
            }
        }),
        text = ExpectedText::parts(),
        => Expected::Tool(tool, exists.then_some(text))
    }
}

fn progress() -> Part<Expected, CaseScope> {
    parts! {
        /// The wait.
        wait = arg("WAIT", one_of(&WaitKind::WORDS)).needed(),
        text = needed_text(),
        => Expected::Progress(wait, text)
    }
}

/// A gate, by its name in modules.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are those of the gates")]
pub enum CaseGate {
    Ready,
    Healthy,
    Converged,
}

impl CaseGate {
    /// All gates by their names.
    pub const WORDS: [(&str, Self); 3] =
        [("ready", Self::Ready), ("healthy", Self::Healthy), ("converged", Self::Converged)];
}

/// The verdict of a gate or rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ExpectedVerdict {
    /// It holds.
    Holds,
    /// It fails, and its message has this text. Without the text, a condition that can't be evaluated would pass.
    Fails(String),
}

fn holds() -> Part<bool, CaseScope> {
    prop("holds", of()).needed().about("Whether it holds.")
}

fn verdict() -> Part<ExpectedVerdict, CaseScope> {
    let written = parts! {
        holds = holds(),
        /// A part of the message with which it fails.
        says = prop("says", text()).optional("it holds"),
        => (holds, says)
    };
    written.and_then(|written, node, _| {
        let (message, help) = match written {
            (true, None) => return Some(ExpectedVerdict::Holds),
            (false, Some(says)) if !says.trim().is_empty() => return Some(ExpectedVerdict::Fails(says)),
            (true, Some(_)) => ("what holds has no message", "remove `says`, or write holds=#false"),
            (false, _) => {
                ("what fails needs its message", "add says=\"…\": without it, a condition with a mistake would pass")
            }
        };
        node.cx.fail(Diag::at(Code::Missing, node.span(), message).label("expected here").help(help))
    })
}

/// `value="text"`, or `json="[1, 2]"` for lists and maps.
fn setting_json() -> Part<Json, CaseScope> {
    let json = text().and_then(|json, cx, _| {
        let unreadable = |error: serde_json::Error| {
            let diag = Diag::at(Code::WrongType, json.span, "this is not JSON").label(error.to_string());
            cx.fail(diag.help("write it in a raw string: json=#\"{\"name\": 1}\"#"))
        };
        serde_json::from_str(&json).map_or_else(unreadable, Some)
    });
    either(prop("value", of()).about("The value."), prop("json", json).about("The value as JSON, for lists and maps."))
}

fn attributes() -> Part<Map<String, Json>, CaseScope> {
    literals("ATTRIBUTE").about("Its value.").and_then(|mut attributes, node, _| {
        attributes.remove(ON);
        if attributes.is_empty() {
            return node.cx.fail(expects_nothing(node, "add an attribute of the endpoint, such as url=\"…\""));
        }
        Some(attributes)
    })
}

node! {
    /// What a text has and lacks.
    #[derive(Debug, Clone, Default)]
    pub struct ExpectedText in CaseScope {
        /// Parts of the text.
        has: Vec<String> = values_of("has", arg("TEXT", text()).about("A part.")),
        /// What the text does not have.
        lacks: Vec<String> = values_of("lacks", arg("TEXT", text()).about("A part.")),
        /// Settings as the service reads them, each with its value or the items of its list; `None`: it is not set.
        settings: Vec<(String, Option<Vec<String>>)> = parts! {
            /// A setting of a file, as the service reads it.
            set = child("setting", expected_setting()).many(),
            /// Settings that a file does not have.
            unset = values_of("unset", arg("NAME", text().map(|name| (name, None))).about("A name.")),
            => [set, unset].concat()
        },
    }
}

fn expected_setting() -> Part<(String, Option<Vec<String>>), CaseScope> {
    let as_text = |value: Json| if let Json::String(text) = value { text } else { value.to_string() };
    parts! {
        /// Its whole name, with dots.
        name = arg("NAME", text()).called("the name of a setting").needed(),
        /// Its value, or the items of its list.
        values = arg("VALUE", of().map(as_text)).called("a value").several(),
        => (name, Some(values))
    }
}

fn needed_text() -> Part<ExpectedText, CaseScope> {
    ExpectedText::parts().check(|_, node, _| {
        if node.children().is_empty() {
            node.cx.report(expects_nothing(node, "add a block: { has \"…\"; }"));
        }
    })
}

fn expects_nothing(node: &Node<'_>, help: &str) -> Diag {
    Diag::at(Code::Missing, node.span(), format!("`{}` expects nothing", node.name())).label("it can't fail").help(help)
}
