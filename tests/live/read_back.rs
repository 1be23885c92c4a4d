//! Any text as a user name, a password or an option of Java is read back the same by the vendor's parser, or is refused.
//! One Java machine judges all cases. It is started by the launcher that es_cluster renders for Kafka.

use crate::lab::{Lab, tried_cases};
use data_encoding::HEXLOWER;
use es_cluster::cases::made_up_lock;
use es_cluster::cli::files::DiskFiles;
use es_cluster::config::KnownModules;
use es_cluster::desired::{self, Instance};
use es_cluster::model::{Digest, Secret, sh_quote};
use proptest::prelude::*;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::{RngSeed, TestRunner};
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const RANDOM_TEXTS: usize = 100;

/// Pieces that mean something in one of the formats.
const SIGNS: &[&str] = &[
    "\"",
    "'",
    "\\",
    "\\\\",
    "\\n",
    "\\u0041",
    "\\101",
    "\n",
    "\r",
    "\t",
    " ",
    "  ",
    "#",
    "!",
    "=",
    ":",
    ": ",
    ";",
    ",",
    "//",
    "/*",
    "*/",
    "*",
    "$",
    "$$",
    "${",
    "}",
    "{",
    "${user.name}",
    "${HOME}",
    "${{a}}",
    "{{ a }}",
    "%",
    "%p",
    "@",
    "&",
    "|",
    "`",
    "[",
    "-",
    " -9",
    "null",
    "1",
    "£",
    "ü",
    "€",
    "日本",
    "😀",
    "\u{1}",
    "\u{c}",
    "\u{7f}",
    "\u{85}",
    "\u{a0}",
    "\u{2028}",
    "\u{feff}",
    "\u{fffd}",
    "\u{ffff}",
];

/// Every place must accept these: a mechanism that refuses everything would be of no use.
const USUAL: &[&str] = &["made£up", "pa$$w0rd", "back\\slash\"quote'", "ops@example.com", "a#b:c=d", "日本😀"];

/// A place of a declaration that takes a text.
struct TextPlace {
    name: &'static str,
    /// A role with `TEXT` for the text in KDL. The secret `text` has it too.
    role: &'static str,
    /// Parser, file, key and the expected value. `TEXT` stands for the text in the last two.
    readings: &'static [[&'static str; 4]],
}

const PLACES: &[TextPlace] = &[
    TextPlace {
        name: "Kafka's user",
        role: r#"kafka on="node1" { SASL; broker-user "TEXT"; broker-password "other"; }"#,
        readings: &[
            ["jaas-config", "client.properties", "username", "TEXT"],
            ["config-file", "jaas.conf", "username", "TEXT"],
            ["config-file", "jaas.conf", "user_TEXT", "other"],
        ],
    },
    TextPlace {
        name: "a user of Kafka's clients",
        role: r#"kafka on="node1" { SASL; broker-password "other"; user "TEXT" password="other"; }"#,
        readings: &[["config-file", "jaas.conf", "user_TEXT", "other"]],
    },
    TextPlace {
        name: "Kafka's passwords",
        role: r#"kafka on="node1" { SASL; broker-password "text"; user "app" password="text"; }"#,
        readings: &[
            ["jaas-config", "client.properties", "password", "TEXT"],
            ["config-file", "jaas.conf", "password", "TEXT"],
            ["config-file", "jaas.conf", "user_app", "TEXT"],
        ],
    },
    TextPlace {
        name: "a secret in Kafka's config",
        role: r#"kafka on="node1" { config { delegation.token.secret.key secret="text"; }; }"#,
        readings: &[["properties", "server.properties", "delegation.token.secret.key", "TEXT"]],
    },
    TextPlace {
        name: "a principal in server.properties",
        role: r#"kafka on="node1" {
            SASL; listener "controller" port=9093 protocol="sasl-plaintext"
            broker-password "other"; acls "strict"; super-users "aTEXTz"
        }"#,
        readings: &[["properties", "server.properties", "super.users", "User:broker;User:aTEXTz;"]],
    },
    TextPlace {
        name: "OpenSearch's attribute",
        role: r#"opensearch on="node1" { attr rack="TEXT"; }"#,
        readings: &[["settings", "opensearch.yml", "node.attr.rack", "TEXT"]],
    },
    TextPlace {
        name: "a secret in OpenSearch's config",
        role: r#"opensearch on="node1" { config { node.attr.word secret="text"; }; }"#,
        readings: &[["settings", "opensearch.yml", "node.attr.word", "TEXT"]],
    },
    TextPlace {
        name: "OpenSearch's user",
        role: r#"opensearch on="node1" {
            certificate "ca.pem"; certificate-key "other"; ca "ca.pem"; user "TEXT"; password "other"
            account "TEXT" hash="text" roles="all_access"
        }"#,
        readings: &[["settings", "opensearch-security/internal_users.yml", "TEXT.hash", "TEXT"]],
    },
    TextPlace {
        name: "OpenSearch's option",
        role: r#"opensearch on="node1" { jvm-options "-Dcase=TEXT"; }"#,
        readings: &[["jvm-options", "jvm.options", "", "-Dcase=TEXT"]],
    },
];

const VERSIONS: &str = r#"versions { supervisord "4.3.0"; jdk "17.0.9"; kafka "4.4.0"; opensearch "2.19.4"; }"#;

fn texts() -> Vec<String> {
    let seed = std::env::var("PROPTEST_RNG_SEED").ok().and_then(|seed| seed.parse().ok()).unwrap_or(7);
    let mut runner = TestRunner::new(ProptestConfig { rng_seed: RngSeed::Fixed(seed), ..ProptestConfig::default() });
    let piece = prop_oneof![
        4 => proptest::sample::select(SIGNS).prop_map(str::to_owned),
        2 => "[a-zA-Z0-9]{1,3}",
        1 => any::<char>().prop_map(String::from),
    ];
    let text = proptest::collection::vec(piece, 1..7).prop_map(|pieces| pieces.concat());
    let random = (0..RANDOM_TEXTS).map(|_| text.new_tree(&mut runner).expect("a text").current());
    USUAL.iter().chain(SIGNS).map(|text| (*text).to_owned()).chain(tried_cases(random)).collect()
}

fn in_kdl(text: &str) -> String {
    text.chars().fold(String::new(), |escaped, c| escaped + &c.escape_unicode().to_string())
}

/// The folder with the rendered files, and the questions about them.
struct Hearing {
    folder: PathBuf,
    modules: KnownModules,
    other: Secret,
    questions: String,
    /// For each question what it is about, and the right answer.
    expected: Vec<(String, String)>,
}

impl Hearing {
    /// The instance of a role, or the text of the refusal.
    fn render(&self, role: &str, secret: &Secret) -> Result<Instance, String> {
        let role = role.replace("SASL", r#"listener "internal" port=9092 protocol="sasl-plaintext""#);
        let (path, prefix) = (self.folder.join("case.kdl"), self.folder.join("host"));
        let cluster = format!(
            "cluster \"case\"\n{VERSIONS}\nhosts {{ node1 address=\"127.0.0.1\" prefix=\"{}\"; }}\n\
             secret \"text\" \"A\" from=\"env\"\nsecret \"other\" \"B\" from=\"env\"\nroles {{ {role}; }}\n",
            prefix.display()
        );
        fs::write(&path, cluster).expect("written");
        let messages = |mistakes: es_cluster::diag::Diagnostics| {
            mistakes.iter().map(|diag| format!("{} {}", diag.message, diag.label)).collect::<Vec<_>>().join("\n")
        };
        let (loaded, mistakes, _) = self.modules.load(&DiskFiles, &path.to_string_lossy());
        let loaded = loaded.ok_or_else(|| messages(mistakes))?;
        let secrets = [("text".to_owned(), secret.clone()), ("other".to_owned(), self.other.clone())].into();
        let (platform, mistakes) = desired::expand(&loaded, &made_up_lock(&loaded.cluster), Digest::of(b""), &secrets);
        Ok(platform.ok_or_else(|| messages(mistakes))?.declared.into_values().next().expect("an instance"))
    }

    fn ask(&mut self, parser: &str, file: &str, key: &str, about: String, answer: String) {
        writeln!(self.questions, "{parser} {file} {}", HEXLOWER.encode(key.as_bytes())).expect("written");
        self.expected.push((about, answer));
    }

    /// Renders a text at a place, and asks for its readings.
    fn try_text(&mut self, place: &TextPlace, text: &str, secret: &Secret) -> Result<(), String> {
        let instance = self.render(&place.role.replace("TEXT", &in_kdl(text)), secret)?;
        for [parser, file, key, value] in place.readings {
            let path = format!("cases/{}/{file}", self.expected.len());
            let rendered = instance.files.iter().find(|rendered| rendered.path() == *file).expect(file);
            write(&self.folder.join(&path), rendered.bytes().expect("its secrets"));
            let about = format!("{}, {file}, {text:?}", place.name);
            self.ask(parser, &path, &key.replace("TEXT", text), about, value.replace("TEXT", text));
        }
        Ok(())
    }

    fn kafka_with(&self, options: &str) -> Result<Instance, String> {
        self.render(&format!("kafka on=\"node1\" {{ heap \"256m\"; jvm-options {options}; }}"), &self.other)
    }

    /// Runs the launcher of Kafka, with the judge in place of Kafka's class and this machine's Java, which can compile it.
    fn answers(&self, kafka: &Instance, jars: &Path) -> Vec<String> {
        write(&self.folder.join("questions"), &self.questions);
        let command = &kafka.process.command;
        let [.., class_path, class, configuration] = command.as_slice() else { panic!("{command:?}") };
        let judge = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/read-back/ReadBack.java");
        let mut launcher = kafka.files.iter().find(|file| file.path() == "launch").expect("one").content.to_string();
        for (word, replacement) in [
            (&command[0], Path::new("java")),
            (class_path, jars.join("*").as_path()),
            (class, judge.as_path()),
            (configuration, self.folder.as_path()),
        ] {
            launcher = launcher.replace(&sh_quote(word), &sh_quote(&replacement.to_string_lossy()));
        }
        let current = Path::new(&kafka.conf_dir).join("current");
        let console = Path::new(&kafka.log_dir).join("console.log");
        write(&current.join("launch"), &launcher);
        write(&current.join("restart-generation"), "1\n");
        write(&current.join("format.sh"), "");
        write(&console, "");
        fs::create_dir_all(self.folder.join("host/run/kafka")).expect("a folder");
        let status = Command::new("sh").arg(current.join("launch")).status().expect("sh");
        assert!(status.success(), "{}", String::from_utf8_lossy(&fs::read(console).expect("a log")));
        let answers = fs::read_to_string(self.folder.join("answers")).expect("answers");
        let text = |hex: &str| String::from_utf8(HEXLOWER.decode(hex.as_bytes()).expect("hex")).expect("UTF-8");
        answers.lines().map(text).collect()
    }
}

fn write(path: &Path, text: &str) {
    fs::create_dir_all(path.parent().expect("a parent")).expect("a folder");
    fs::write(path, text).expect("written");
}

/// Unpacks Kafka and OpenSearch into the controller's folder.
fn with_software() -> Lab {
    let roles = r#"roles { kafka on="node1"; opensearch on="node1"; }"#;
    let hosts = r#"hosts { node1 address="{network}.1" transport="local"; }"#;
    let lab = Lab::new("read-back", &format!("cluster \"{{cluster}}\"\n{VERSIONS}\n{hosts}\n{roles}\n"));
    lab.esplan(&["lock"]).expect(0);
    for (folder, bundle) in [("kafka", "kafka-4.4.0"), ("opensearch", "opensearch-2.19.4")] {
        let folder = lab.controller.join(folder);
        fs::create_dir(&folder).expect("a folder");
        assert!(
            Command::new("tar").arg("-xf").arg(lab.bundle(bundle)).current_dir(folder).status().expect("tar").success()
        );
    }
    lab.with_usual_modules()
}

#[test]
fn any_text_is_read_back_the_same_or_is_refused() {
    let lab = with_software();
    let folder = lab.controller.clone();
    write(&folder.join("ca.pem"), "a certificate\n");
    let modules = KnownModules::read(&DiskFiles, &folder.join("modules").to_string_lossy());
    let other = Secret::new("case", "other", "other");
    let mut hearing = Hearing { folder, modules, other, questions: String::new(), expected: Vec::new() };
    let (texts, mut options) = (texts(), String::new());
    let mut refused: BTreeMap<&str, usize> = BTreeMap::new();
    for (number, text) in texts.iter().enumerate() {
        let secret = Secret::new("case", "text", text);
        let mut outcomes: Vec<_> =
            PLACES.iter().map(|place| (place.name, hearing.try_text(place, text, &secret))).collect();
        let option = format!(" \"-Dcase.{number}={}\"", in_kdl(text));
        let outcome = hearing.kafka_with(&option).map(|_| {
            options.push_str(&option);
            hearing.ask(
                "arguments",
                "-",
                &format!("case.{number}"),
                format!("Kafka's option, {text:?}"),
                format!("1 {text}"),
            );
        });
        outcomes.push(("Kafka's option", outcome));
        for (place, refusal) in outcomes.into_iter().filter_map(|(place, outcome)| Some((place, outcome.err()?))) {
            assert!(!USUAL.contains(&text.as_str()), "{place} refuses {text:?}: {refusal}");
            *refused.entry(place).or_default() += 1;
        }
    }
    let kafka = hearing.kafka_with(&options).expect("each option was accepted");
    let answers = hearing.answers(&kafka, &hearing.folder.join("kafka/libs"));
    println!("{} texts, {} readings; refused: {refused:#?}", texts.len(), answers.len());
    assert_eq!(answers.len(), hearing.expected.len());
    let wrong = hearing.expected.iter().zip(&answers).filter(|((_, expected), answer)| expected != *answer);
    let wrong: Vec<String> = wrong.map(|((about, _), answer)| format!("{about} is read as {answer:?}")).collect();
    assert!(wrong.is_empty(), "{} wrong readings:\n{}", wrong.len(), wrong.join("\n"));
    assert!(refused.values().all(|count| count * 2 < texts.len()), "most texts are accepted");
}

const KAFKA: &str = r#"
cluster "{cluster}" { supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "17.0.9"; kafka "4.4.0"; }
rollout { canary 1 soak="1s"; }
hosts { node1 address="{network}.1" transport="local"; }
secret "word" "word.txt" from="file" verbatim=#false
roles {
    kafka on="node1" {
        heap "256m"; offsets-partitions 1
        listener "internal" port=9092 protocol="sasl-plaintext"
        broker-password "word"
        jvm-options "-XX:OnOutOfMemoryError=kill -9 %p" "-XX:+UseZGC" "-XX:TieredStopAtLevel=1" "-Xlog:gc"
    }
}
"#;

#[test]
#[ignore = "starts Kafka"]
fn kafka_runs_with_a_password_outside_ascii_and_options_of_its_own() {
    let lab = Lab::new("own-texts", KAFKA);
    fs::write(lab.controller.join("word.txt"), "\u{feff}made£up\r\n").expect("a secret");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    let arguments = fs::read_to_string(format!("/proc/{}/cmdline", lab.pid("kafka", "node1"))).expect("it runs");
    assert!(arguments.contains("\0-XX:OnOutOfMemoryError=kill -9 %p\0"), "{arguments:?}");
    let console = fs::read_to_string(lab.prefix("node1").join("log/kafka/console.log")).expect("a log");
    assert!(console.contains("Using The Z Garbage Collector"), "{console}");
    // Kafka's tools log in with client.properties.
    lab.run("esapply", &["run", "finalize", "--dry-run"]).expect(0);
}
