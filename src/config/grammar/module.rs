//! The language of modules.

use super::super::scalars::{Capability, Mode, Signal, Versions};
use super::super::values::FromKdl;
use super::artifact::{ARTIFACT, PLUGINS};
use super::connection::CONNECTION;
use super::drain::DRAIN;
use super::import::{ADOPT, IMPORT};
use super::job::JOB;
use super::live::LIVE;
use super::phases::PHASES;
use super::probe::{EXPR, LITERAL, PROBES, READS, RULE, TEMPLATE};
use super::release::{FIXED, STARTER, TESTED};
use super::{Field, Spec};
use crate::model::{ModuleName, Name, Share, SizeUnit};
use std::time::Duration;

/// The top of a module's file.
pub(in super::super) static MODULE_FILE: Spec =
    Spec::word("", "Everything that es_cluster knows about one piece of software.").block(&[&MODULE]);

static MODULE: Spec = Spec::word("module", "The module. The whole file is this one node.")
    .args(&[Field::need("NAME", ModuleName::WHAT, "The file's name.")])
    .block(&[
        &DOC,
        &INCLUDE,
        &LET,
        &REQUIRES,
        &PARAMS,
        &ARTIFACT,
        &PLUGINS,
        &FILES,
        &super::own_file::CONFIG,
        &super::own_file::DEFAULTS,
        &SERVICE_OWNED,
        &super::needs::FOLDERS,
        &IMPORT,
        &ADOPT,
        &CONNECTION,
        &super::exports::EXPORTS,
        &super::exports::USES,
        &PROCESS,
        &ORDINAL,
        &VOTES,
        &TIER,
        &ORDER,
        &super::needs::AFTER,
        &super::needs::CONTINUES,
        &COMPAT,
        &REFUSE,
        &super::needs::HOST,
        &super::needs::UPGRADE,
        &SETTING,
        &READY,
        &HEALTHY,
        &CONVERGED,
        &SAFE_TO_STOP,
        &STRATEGY,
        &ROLLING,
        &PHASES,
        &DRAIN,
        &SETTLED,
        &LIVE,
        &STATUS,
        &SINGLETON,
        &JOB,
        &TESTED,
        &FIXED,
        &STARTER,
    ])
    .needed();

static DOC: Spec =
    Spec::word("doc", "Describes the software.").args(&[Field::need("TEXT", String::WHAT, "One sentence.")]);

static INCLUDE: Spec = Spec::word("include", "Adds the nodes of a fragment, a file that several modules share.")
    .args(&[Field::need("PATH", String::WHAT, "Its path below the modules' folder.")])
    .many();

static LET: Spec = Spec::word("let", "Names an expression. It is evaluated wherever the module names it.")
    .args(&[
        Field::need(
            "NAME",
            Name::WHAT,
            "Its name, or `\"name(a, b)\"` with parameters; `my-rows` is `my_rows` in expressions.",
        ),
        Field::need("EXPR", EXPR, "The expression. It may name others."),
    ])
    .many();

static ROW_PROPS: [Field; 3] = [
    Field::or("when", EXPR, "always", "Over the module's own `version`. The first row that holds is used."),
    Field::or("supported", Versions::WHAT, "none", "Versions that the vendor supports."),
    Field::or(
        "proven",
        Versions::WHAT,
        "none",
        "Versions that the tests of es_cluster prove: used with a warning. Others are refused.",
    ),
];

static REQUIRES: Spec = Spec::word("requires", "A module whose software is installed on the same host.")
    .args(&[Field::need("MODULE", ModuleName::WHAT, "Its name.")])
    .props(&[&ROW_PROPS])
    .block(&[&Spec::word("row", "A row of the table of versions.").props(&[&ROW_PROPS]).many()])
    .many();

static PARAM_PROPS: [Field; 11] = [
    Field::need(
        "type",
        "`bool`, `duration`, `enum`, `file`, `files`, `int`, `list`, `map`, `named`, `path`, `port`, `secret`, `size`, `text` or `version`",
        "The type of its value.",
    ),
    Field::or("default", "a value of the type", "it must be set, or is optional", "Its value if the role has none."),
    Field::or("optional", bool::WHAT, "#false", "It may be absent, and is `none` in templates then."),
    Field::or("of", "words separated by blanks", "any", "The words of an enum or a list."),
    Field::or("min", i64::WHAT, "none", "The smallest value of an int."),
    Field::or("max", i64::WHAT, "none", "The largest value of an int."),
    Field::or("unit", SizeUnit::WHAT, "bytes", "The unit of a size. The value is a whole number of KiB or MiB then."),
    Field::or(
        "when",
        EXPR,
        "always",
        "Whether an instance listens on a port, over the parameters and `version`. Otherwise no probe is sent there.",
    ),
    Field::or(
        "node",
        "a parameter of type `named`, and a name",
        "none",
        "The node with this port, if the role has none. Each node has `of`, the parameter with its port.",
    ),
    Field::or("doc", String::WHAT, "none", "What it does, for `esplan explain`."),
    Field::or(
        "settings",
        bool::WHAT,
        "#false",
        "Nodes of type `named` also take settings of the service as properties; each has a dot in its name.",
    ),
];

static PARAMS: Spec = Spec::word("params", "The parameters of a role.").block(&[&Spec::any(
    "PARAMETER",
    "A parameter. Without a default and not optional, every role must set it.",
)
.props(&[&PARAM_PROPS])
.block(&[&Spec::any("PROPERTY", "A property of the nodes of type `named`. It takes what a parameter takes.")
    .props(&[&PARAM_PROPS])])]);

static FILES: Spec = Spec::word("files", "The files of an instance.").block(&[&Spec::any(
    "PATH",
    "A file: a relative path in the generation's folder, an absolute one below the instance's folders.",
)
.props(&[&[
    Field::or("template", "a file in the module's folder", "`content` is given", "Its template."),
    Field::or("content", TEMPLATE, "`template` is given", "Its text."),
    Field::or(
        "from",
        "a parameter of type `files`",
        "one of the two",
        "The path is a folder for these files, which are copied unchanged.",
    ),
    Field::or(
        "scheduled-jobs",
        bool::WHAT,
        "#false",
        "The path is a folder for the scheduled jobs of the host: `esplan manual modules`.",
    ),
    Field::need("on-change", "`restart`, `reload` or `nothing`", "What a change of the file causes."),
    Field::or(
        "format",
        "`yaml`, `properties`, `ini`, `key-value`, `lines` or `text`",
        "from the end of its name",
        "Its format. A change of comments or order alone restarts nothing, except in a `text`.",
    ),
    Field::or("mode", Mode::WHAT, "0640", "Its permission bits."),
    Field::or(
        "identity",
        bool::WHAT,
        "#false",
        "The file identifies the data (such as `myid`). If the host has a different one, the plan is refused.",
    ),
    Field::or("when", EXPR, "always", "Whether the instance has it."),
]])]);

static SERVICE_OWNED: Spec = Spec::word(
    "service-owned",
    "Files that the service writes into its configuration folder. They are kept, and are no drift.",
)
.args(&[Field::several("NAME", String::WHAT, "A file's name.")])
.many();

static SIGNAL: [Field; 1] = [Field::or("signal", Signal::WHAT, "TERM", "The signal.")];

static PROCESS: Spec = Spec::word("process", "The process. Without the node the software is only installed.").block(&[
    &Spec::word("command", "The program and its arguments; no shell reads them.")
        .args(&[Field::several("WORD", TEMPLATE, "A word.")])
        .needed(),
    &Spec::word("control", "For a supervisor: the words before `start PROGRAM`.")
        .args(&[Field::several("WORD", TEMPLATE, "A word.")]),
    &Spec::word("prepare", "A command that runs before each start; the process starts only after its success.")
        .args(&[Field::several("WORD", TEMPLATE, "A word. If the first one is empty, there is no command.")]),
    &Spec::word("first-start", "Words that are added at the first start of the whole service.")
        .args(&[Field::several("WORD", TEMPLATE, "A word.")])
        .props(&[&[Field::or(
            "upgrade",
            EXPR,
            "never",
            "After which changes of versions they are added again, over `from` and `to`.",
        )]]),
    &Spec::word("check", "A command that tests new files before the instance is switched to them.")
        .args(&[Field::several("WORD", TEMPLATE, "A word.")]),
    &Spec::word("env", "Variables of its environment; an empty one is left out.")
        .props(&[&[Field::several("VARIABLE", TEMPLATE, "Its value.")]])
        .many(),
    &Spec::word("stop", "How to stop it. It is never killed.")
        .props(&[&SIGNAL, &[Field::or("within", Duration::WHAT, "2m", "How long it may take.")]]),
    &Spec::word("reload", "How it reads changed files with on-change=\"reload\" again.")
        .args(&[Field::several("WORD", TEMPLATE, "A command in place of a signal.")])
        .props(&[&[Field::or("signal", Signal::WHAT, "a command is given", "The signal.")]]),
    &Spec::word("limits", "Its limits.").props(&[&[
        Field::or("nofile", u64::WHAT, "the host's", "Open files."),
        Field::or("nproc", u64::WHAT, "the host's", "Processes."),
        Field::or("memlock", EXPR, "the host's", "Whether it may lock all memory."),
    ]]),
    &Spec::word(
        "capabilities",
        "Linux capabilities of the process. Only root can grant them; otherwise the plan is refused.",
    )
    .args(&[Field::several("NAME", Capability::WHAT, "In the kernel's words, without `CAP_`.")]),
    &Spec::word("log", "Log files, in addition to its output.")
        .args(&[Field::several("PATH", TEMPLATE, "A file's path.")])
        .many(),
]);

static ORDINAL: Spec = Spec::word("ordinal", "The instance's id.").args(&[Field::need(
    "EXPR",
    EXPR,
    "A whole number. Without the node: `host.number`.",
)]);

static VOTES: Spec = Spec::word("votes", "Which instances form the quorum; more than half of them stay up.")
    .args(&[Field::need("EXPR", EXPR, "Whether the instance votes. Without the node there is no quorum.")])
    .props(&[&[Field::or(
        "by-file",
        bool::WHAT,
        "#false",
        "Members only know each other from their files: one joins or leaves at a time, and a leader hands over first.",
    )]]);

static TIER: Spec =
    Spec::word("tier", "The tier of an instance.").args(&[Field::need("NAME", TEMPLATE, "The tier's name.")]);

static ORDER: Spec = Spec::word("order", "The order of tiers.").props(&[&[
    Field::or("start", "tiers separated by commas", "none", "When the service starts."),
    Field::or("upgrade", "tiers separated by commas", "as `start`", "When its version changes."),
    Field::or("change", "tiers separated by commas", "as `start`", "When anything else changes."),
]]);

static COMPAT: Spec = Spec::word("compat", "A rule about the versions of two modules.")
    .args(&[Field::need("NAME", Name::WHAT, "The rule's name.")])
    .props(&[&[
        Field::need("with", ModuleName::WHAT, "The other module."),
        Field::need("if", EXPR, "Which versions do not go together, over `version` and `other`."),
        Field::older("must"),
        Field::need("says", TEMPLATE, "The message."),
    ]])
    .many();

static REFUSE: Spec = Spec::word("refuse", "Declarations that can't work. They are mistakes in `cluster.kdl`.")
    .props(&[&[
        Field::need("if", EXPR, "The condition, over an instance's context."),
        Field::need("says", TEMPLATE, "What is wrong."),
        Field::need("help", String::WHAT, "The way out."),
    ]])
    .many();

static SETTING: Spec = Spec::word("setting", "A cluster-level setting behind the service's API.")
    .args(&[Field::need("NAME", Name::WHAT, "Its name here.")])
    .block(&[
        &Spec::word("read", "How to read it.").block(&READS).needed(),
        &Spec::word("write", "How to write it, over `value`.").block(&PROBES).needed(),
    ])
    .many();

static WITHIN: [Field; 1] = [Field::or("within", Duration::WHAT, "1m", "How long to wait.")];

static READY: Spec = Spec::word("ready", "A gate: the instance serves.").props(&[&WITHIN]).block(&PROBES);
static HEALTHY: Spec =
    Spec::word("healthy", "A gate: the service is healthy enough for the next step.").props(&[&WITHIN]).block(&PROBES);
static CONVERGED: Spec = Spec::word("converged", "A gate: the service's final state.").props(&[&WITHIN]).block(&PROBES);

static SAFE_TO_STOP: Spec =
    Spec::word("safe-to-stop", "Conditions before an instance is stopped.").block(&[&Spec::word(
        "rule",
        "A rule; it can be waived as `MODULE.NAME`.",
    )
    .args(&[Field::need("NAME", Name::WHAT, "Its name.")])
    .props(&[&[
        Field::or("passes", bool::WHAT, "#false", "The condition will hold without an action: the stop waits for it."),
        Field::or("when", EXPR, "always", "Whether to check it, over the context of the instance."),
        Field::or(
            "help",
            String::WHAT,
            "add another copy of its data, or move it away",
            "What to do when it does not hold.",
        ),
    ]])
    .block(&RULE)
    .many()]);

static STRATEGY: Spec = Spec::word("strategy", "How a service is changed.")
    .args(&[Field::need(
        "WHAT",
        "`rolling` or `recreate`",
        "`rolling` (without the node), or `recreate`: stop all, start one, then the rest.",
    )])
    .props(&[&[Field::or("on-version-only", bool::WHAT, "#false", "Only recreate when the version changes.")]]);

static WHEN: [Field; 1] = [Field::or("when", EXPR, "always", "Whether it applies to the instance.")];

static HOOKS: [&Spec; 3] = [
    &Spec::word("set", "Writes a setting. `restore` brings back the old value.")
        .args(&[Field::need("SETTING", Name::WHAT, "A `setting` of the module.")])
        .props(&[&[Field::need("to", LITERAL, "Its value.")], &WHEN])
        .many(),
    &Spec::word("restore", "Restores a setting.")
        .args(&[Field::need("SETTING", Name::WHAT, "A `setting` of the module.")])
        .many(),
    &Spec::word("call", "Sends a request to the service.")
        .props(&[
            &[
                Field::or("best-effort", bool::WHAT, "#false", "A failure does not stop the rollout."),
                Field::or("tries", u32::WHAT, "1", "How often to try."),
            ],
            &WHEN,
        ])
        .block(&PROBES)
        .many(),
];

static ROLLING: Spec = Spec::word("rolling", "The rules of a rolling change.").block(&[
    &Spec::word("max-unavailable", "How many may be down at the same time.")
        .args(&[Field::need("SHARE", Share::WHAT, "Without the node: 1.")])
        .props(&[&[Field::or("per", "`instance` or `host`", "`instance`", "What is counted.")]]),
    &Spec::word("last", "The instance for which one of these holds changes last.").block(&PROBES),
    &Spec::word("before-stop", "Actions before an instance is stopped.").block(&HOOKS),
    &Spec::word("after-ready", "Actions when it serves again.").block(&HOOKS),
    &Spec::word("no-return", "Changes of versions with a point of no return.")
        .args(&[Field::need("EXPR", EXPR, "Over the versions `from` and `to`.")])
        .props(&[&[Field::or(
            "files",
            EXPR,
            "never",
            "The same for a change that keeps the version, over `was`, the files of the current generation.",
        )]]),
]);

static SETTLED: Spec =
    Spec::word("settled", "Settings after a finished rollout. Other values are drift.").block(&[&Spec::word(
        "setting",
        "One of them.",
    )
    .args(&[Field::need("SETTING", Name::WHAT, "A `setting` of the module.")])
    .props(&[&[
        Field::need("until", EXPR, "The condition, over `value` and an instance's context."),
        Field::older("expect"),
        Field::or("repair", LITERAL, "`value` is given", "The value that repairs it."),
        Field::or("value", EXPR, "`repair` is given", "The same, as an expression."),
        Field::or(
            "majority",
            bool::WHAT,
            "#false",
            "The value is the majority of the voters. It rises before voters join, and falls as they leave.",
        ),
        Field::or(
            "at-start",
            bool::WHAT,
            "#false",
            "A service that starts does not have the value yet: `value` is none, and it is set as soon as it runs.",
        ),
        Field::or("waiver", Name::WHAT, "none", "The plan refuses the repair by this name, until it is waived."),
        Field::or("says", TEMPLATE, "without `waiver`", "What can't be taken back, over `value`."),
    ]])
    .many()]);

static STATUS: Spec =
    Spec::word("status", "Lines for the service in `esplan status`.").block(&[&Spec::word("line", "A line.")
        .props(&[&[Field::need("show", TEMPLATE, "Its text, over the answer.")]])
        .block(&PROBES)
        .many()]);

static SINGLETON: Spec = Spec::word("singleton", "The service never has more than one running instance.")
    .props(&[&[Field::need("says", String::WHAT, "What would happen with two.")]]);
