//! The language of cases.

use super::super::grammar::{Field, Spec};
use super::super::values::{FromKdl, Literal};
use crate::model::Name;

const IDS: &str = "ids separated by blanks";
const TARGET: &str = "a host or an instance";

/// The top of a file of cases.
pub(in super::super) static CASE_FILE: Spec =
    Spec::word("", "Cases for `esplan modules test`. `{module}` stands for the name of the module.")
        .block(&[&PLATFORM, &CASE]);

const fn section(name: &'static str) -> Spec {
    Spec::word(name, "As in `cluster.kdl`.").many()
}

static SECTIONS: [&Spec; 7] = [
    &Spec::word("cluster", "As in `cluster.kdl`. Without it the cluster is named `test`."),
    &Spec::word("hosts", "As in `cluster.kdl`. Without it there are `node[1-9]` at `192.0.2.[1-9]`.").many(),
    &section("versions"),
    &section("rollout"),
    &section("secrets"),
    &section("secret"),
    &section("roles"),
];

static PLATFORM: Spec = Spec::word("platform", "A declaration that the cases in all files of the module can name.")
    .args(&[Field::need("NAME", String::WHAT, "Its name.")])
    .block(&SECTIONS)
    .many();

static ON: [Field; 1] = [Field::or("on", TARGET, "the module's first instance", "The instance that it is about.")];
static GIVEN_BY: [Field; 1] = [Field::or("on", TARGET, "all others", "The instances that give it.")];
static HOLDS: [Field; 1] = [Field::need("holds", bool::WHAT, "Whether it holds.")];
static SAYS: [Field; 1] = [Field::or("says", String::WHAT, "it holds", "A part of the message with which it fails.")];
static JOB: [Field; 1] = [Field::or("job", Name::WHAT, "the instance's own", "The job that has it.")];
static SETTING: [Field; 1] = [Field::need("SETTING", Name::WHAT, "A `setting` of the module.")];
static VALUE: [Field; 2] = [
    Field::or("value", Literal::WHAT, "`json` is given", "The value."),
    Field::or("json", String::WHAT, "`value` is given", "The value as JSON, for lists and maps."),
];

static TEXT: [&Spec; 4] = [
    &Spec::word("has", "Parts of the text.").args(&[Field::several("TEXT", String::WHAT, "A part.")]).many(),
    &Spec::word("lacks", "What the text does not have.")
        .args(&[Field::several("TEXT", String::WHAT, "A part.")])
        .many(),
    &Spec::word("setting", "A setting of a file, as the service reads it.")
        .args(&[
            Field::need("NAME", String::WHAT, "Its whole name, with dots."),
            Field::several("VALUE", Literal::WHAT, "Its value, or the items of its list."),
        ])
        .many(),
    &Spec::word("unset", "Settings that a file does not have.")
        .args(&[Field::several("NAME", String::WHAT, "A name.")])
        .many(),
];

static ANSWER: Spec = Spec::word("answer", "The answer to an `http`, `tcp` or `exec` probe.")
    .args(&[
        Field::need(
            "REQUEST",
            String::WHAT,
            "A part of the request. The answer with the longest part that fits is given.",
        ),
        Field::or("TEXT", "a template", "empty", "The answer, over the names of the instance that gives it."),
    ])
    .props(&[
        &[
            Field::or("file", String::WHAT, "none", "A file beside the case, in place of the text."),
            Field::or("status", i64::WHAT, "200, or 0", "The HTTP status, or the exit code."),
        ],
        &GIVEN_BY,
    ])
    .block(&[&Spec::word("headers", "HTTP headers.").props(&[&[Field::several("NAME", String::WHAT, "Its value.")]])])
    .many();

static METADATA: Spec =
    Spec::word("metadata", "The state of a cluster of brokers: the answer to all probes of their protocol.")
        .props(&[
            &[
                Field::or("brokers", IDS, "none", "The registered brokers."),
                Field::or("controller", i64::WHAT, "the first broker", "The controller; -1: none."),
            ],
            &GIVEN_BY,
        ])
        .block(&[
            &Spec::word("partition", "A partition.")
                .args(&[
                    Field::need("TOPIC", String::WHAT, "Its topic."),
                    Field::need("NUMBER", i64::WHAT, "Its number."),
                ])
                .props(&[&[
                    Field::need("replicas", IDS, "The brokers with a replica."),
                    Field::or("isr", IDS, "all replicas", "Those that are in sync."),
                    Field::or("leader", i64::WHAT, "the first one in sync", "Its leader; -1: none."),
                    Field::or("min-insync", i64::WHAT, "1", "`min.insync.replicas` of the topic."),
                ]])
                .many(),
            &Spec::word("quorum", "The quorum of controllers.").props(&[&[
                Field::need("voters", IDS, "The members with a vote."),
                Field::or("leader", i64::WHAT, "the first voter", "Its leader; -1: none."),
                Field::or("observers", IDS, "none", "The members without a vote."),
                Field::or("silent", IDS, "none", "Members that the leader last heard a minute ago."),
                Field::or("unseen", IDS, "none", "Members that the leader has never heard."),
            ]]),
            &Spec::word("apis", "The requests that the broker understands.").props(&[&[Field::several(
                "KEY",
                i64::WHAT,
                "The newest version of the request with this number.",
            )]]),
            &Spec::word("configs", "The configuration of the broker.").props(&[&[Field::several(
                "NAME",
                Literal::WHAT,
                "Its value.",
            )]]),
            &Spec::word("differences", "What differs from the declared topics or permissions.")
                .args(&[Field::several("TEXT", String::WHAT, "One difference.")]),
        ])
        .many();

static CASE: Spec =
    Spec::word("case", "A declaration, answers, and what is expected. Its own sections replace those of its platform.")
        .args(&[Field::need("NAME", String::WHAT, "What it shows.")])
        .props(&[&[Field::or("platform", String::WHAT, "none", "The platform that it begins with.")]])
        .block(&[
            SECTIONS[0],
            SECTIONS[1],
            SECTIONS[2],
            SECTIONS[3],
            SECTIONS[4],
            SECTIONS[5],
            SECTIONS[6],
            &Spec::word("before", "What the hosts run. Instances that only this declares are removed.")
                .props(&[&[Field::or(
                    "platform",
                    String::WHAT,
                    "the case's declaration",
                    "The platform that it begins with.",
                )]])
                .block(&SECTIONS),
            &Spec::word("down", "Instances that refuse connections.")
                .args(&[Field::several("TARGET", TARGET, "One of them.")])
                .many(),
            &Spec::word("found", "Files that the data has.")
                .args(&[Field::several("NAME", Name::WHAT, "A `find` of `upgrade`.")])
                .many(),
            &ANSWER,
            &METADATA,
            &Spec::word("refused", "The declaration is refused. Without the node it must be accepted.")
                .args(&[Field::several("TEXT", String::WHAT, "A part of a message, or of its help.")])
                .many(),
            &Spec::word("file", "A rendered file. A secret in it is `<secret NAME>`.")
                .args(&[Field::need("PATH", String::WHAT, "Its path, or the end of an absolute one.")])
                .props(&[&JOB, &[Field::or("exists", bool::WHAT, "#true", "Whether the instance has it.")], &ON])
                .block(&TEXT)
                .many(),
            &Spec::word("command", "The environment and the commands, one on each line.")
                .props(&[&JOB, &ON])
                .block(&TEXT)
                .many(),
            &Spec::word("exports", "The instance's first endpoint.")
                .props(&[&ON, &[Field::several("ATTRIBUTE", Literal::WHAT, "Its value.")]])
                .many(),
            &Spec::word("plan", "The plan from `before` to the declaration.").block(&TEXT).many(),
            &Spec::word("status", "The service's lines in `esplan status`.").props(&[&ON]).block(&TEXT).many(),
            &Spec::word("gate", "The verdict of a gate.")
                .args(&[Field::need("GATE", "`ready`, `healthy` or `converged`", "The gate.")])
                .props(&[&HOLDS, &SAYS, &ON])
                .many(),
            &Spec::word(
                "rule",
                "The verdict of a rule of `safe-to-stop`, `drain` or a phase, or of a step of `upgrade`.",
            )
            .args(&[Field::need("NAME", Name::WHAT, "Its name.")])
            .props(&[&HOLDS, &SAYS, &ON])
            .many(),
            &Spec::word("last", "Whether the instance changes last.").props(&[&HOLDS, &ON]).many(),
            &Spec::word("reads", "The value that a setting is read as.").args(&SETTING).props(&[&VALUE, &ON]).many(),
            &Spec::word("writes", "Writes a setting. The block describes the request.")
                .args(&SETTING)
                .props(&[&VALUE, &HOLDS, &SAYS, &ON])
                .block(&TEXT)
                .many(),
            &Spec::word("settled", "Whether a setting is as `settled` wants it.")
                .args(&SETTING)
                .props(&[&HOLDS, &ON])
                .many(),
            &Spec::word("drain", "Starts the drain of the instance. The block describes the requests.")
                .props(&[
                    &[
                        Field::need("left", u64::WHAT, "How many items are left on it."),
                        Field::or("says", String::WHAT, "`stuck` is not asked", "A part of the reason why they stay."),
                    ],
                    &ON,
                ])
                .block(&TEXT)
                .many(),
            &Spec::word("adopt", "Whether a process that was started by hand can be adopted.")
                .args(&[Field::need("TEXT", String::WHAT, "Its configuration file.")])
                .props(&[&HOLDS, &SAYS, &ON])
                .many(),
        ])
        .many();
