//! The manual agrees with the programs: its KDL is valid, its commands are understood, and its plans are real ones.

use clap::error::ErrorKind;
use es_cluster::cli::args::{Esapply, Esplan};
use es_cluster::cli::files::DiskFiles;
use es_cluster::cli::parse;
use es_cluster::config::{self, Called, ModuleFolder, ModuleOrigin, ModuleSearchPath, Spec};
use es_cluster::diag::{SourceId, Sources};
use es_cluster::layout::canonical;
use kdl::{KdlDocument, KdlNode};
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// README.md, and all pages below `docs`.
pub(crate) fn pages() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut pages = vec![root.join("README.md")];
    let mut folders = vec![root.join("docs")];
    while let Some(folder) = folders.pop() {
        for path in fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()) {
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "md") {
                pages.push(path);
            }
        }
    }
    pages.sort();
    pages
}

/// The contents of a page's code blocks in one language.
pub(crate) fn blocks_in(language: &str, text: &str) -> Vec<String> {
    let fence = format!("```{language}\n");
    text.split(&fence).skip(1).filter_map(|rest| rest.split("\n```").next()).map(str::to_owned).collect()
}

fn blocks(text: &str) -> Vec<String> {
    blocks_in("kdl", text)
}

#[test]
fn every_kdl_block_is_valid() {
    let (mut blocks_seen, mut clusters_seen) = (0, 0);
    for page in pages() {
        for block in blocks(&fs::read_to_string(&page).expect("a page")) {
            blocks_seen += 1;
            let parsed = KdlDocument::parse_v2(&block);
            assert!(parsed.is_ok(), "{}: no KDL:\n{block}", page.display());
            let laid = canonical("block", &format!("{block}\n"), SourceId(0)).expect("KDL");
            if std::env::var_os("UPDATE").is_some() && laid != format!("{block}\n") {
                let text = fs::read_to_string(&page).expect("a page");
                fs::write(&page, text.replace(&format!("```kdl\n{block}\n"), &format!("```kdl\n{laid}")))
                    .expect("written");
            }
            let there = fs::read_to_string(&page).expect("a page");
            assert!(there.contains(&format!("```kdl\n{laid}```")), "{}: UPDATE=1 lays it out:\n{laid}", page.display());
            // `module_cases` runs these.
            if block.starts_with("case ") || block.starts_with("platform ") {
                continue;
            }
            if !block.starts_with("cluster ") {
                // The other blocks are parts of `cluster.kdl` or of a module: the tables of the languages must have their
                // nodes.
                assert!(is_known(&block), "{}: neither language has this:\n{block}", page.display());
                continue;
            }
            clusters_seen += 1;
            let folder = tempfile::tempdir().expect("a folder");
            let file = folder.path().join("cluster.kdl");
            fs::write(&file, &block).expect("cluster.kdl");
            let (loaded, mistakes) = config::load(
                &DiskFiles,
                &file.to_string_lossy(),
                modules_of(&page, folder.path()),
                &mut Sources::new(),
            );
            let list: Vec<String> = mistakes.iter().map(ToString::to_string).collect();
            assert!(loaded.is_some() && list.is_empty(), "{}: {list:?}\n{block}", page.display());
        }
    }
    assert!(blocks_seen >= 3 && clusters_seen >= 2, "{blocks_seen} blocks, {clusters_seen} clusters");
}

/// The built-in modules, and those that a page shows. These are written into a folder.
fn modules_of(page: &Path, folder: &Path) -> ModuleSearchPath {
    let own = folder.join("modules");
    fs::create_dir(&own).expect("a folder");
    for block in blocks(&fs::read_to_string(page).expect("a page")) {
        let Some((name, _)) = block.strip_prefix("module \"").and_then(|rest| rest.split_once('"')) else { continue };
        fs::write(own.join(format!("{name}.kdl")), &block).expect("written");
    }
    let folders = [own, Path::new(env!("CARGO_MANIFEST_DIR")).join("modules")];
    let folder =
        |path: PathBuf| ModuleFolder { path: path.display().to_string(), origin: ModuleOrigin::Own, required: true };
    ModuleSearchPath(folders.map(folder).into())
}

/// Whether one of the two languages has all nodes and properties of a text.
fn is_known(text: &str) -> bool {
    fn nodes(list: &[KdlNode], within: &Spec) -> bool {
        list.iter().all(|node| {
            let Some(spec) = within.child(node.name().value()) else { return false };
            let property = |name: &str| {
                spec.fields().any(|field| match field.name {
                    Called::Word(word) => word == name,
                    Called::Any(_) => true,
                })
            };
            let mut names = node.entries().iter().filter_map(|entry| entry.name());
            // Free `config` may have any nodes.
            let block = node.children().filter(|_| node.name().value() != "config");
            names.all(|name| property(name.value())) && nodes(block.map_or(&[][..], KdlDocument::nodes), spec)
        })
    }
    let parsed = KdlDocument::parse_v2(text);
    let [(_, cluster), (_, module_file)] = config::languages();
    let fragment = module_file.child("module").expect("the node");
    parsed.is_ok_and(|document| [cluster, module_file, fragment].iter().any(|top| nodes(document.nodes(), top)))
}

/// Code within a line that begins like a node of `cluster.kdl` is a node of the language.
#[test]
fn every_node_within_a_line_exists() {
    let [(_, cluster), _] = config::languages();
    let words: Vec<&str> = cluster
        .block
        .iter()
        .filter_map(|spec| match spec.name {
            Called::Word(word) => Some(word),
            Called::Any(_) => None,
        })
        .collect();
    let mut seen = 0;
    for page in pages() {
        let text = fs::read_to_string(&page).expect("a page");
        let prose = text.split("```").step_by(2);
        for code in prose.flat_map(|part| part.split('`').skip(1).step_by(2)) {
            let code = code.replace('\n', " ");
            let first = code.split_whitespace().next().unwrap_or_default();
            let whole = code.contains(['"', '{']) && !code.contains('…') && !page.ends_with("reference.md");
            if whole && words.contains(&first) {
                seen += 1;
                assert!(is_known(&code), "{}: `{code}`", page.display());
            }
        }
    }
    assert!(seen >= 2, "{seen}");
}

/// The commands of es_cluster on a page: lines of shell blocks, and code within lines.
fn commands(text: &str) -> Vec<String> {
    let mut commands = Vec::new();
    for (number, part) in text.split("```").enumerate() {
        if number % 2 == 1 {
            let lines = part.strip_prefix("sh\n").unwrap_or_default().lines();
            let bare = |line: &str| line.split(" #").next().unwrap_or_default().to_owned();
            commands.extend(lines.flat_map(|line| bare(line).split("&&").map(str::to_owned).collect::<Vec<_>>()));
        } else {
            commands.extend(part.split('`').skip(1).step_by(2).map(str::to_owned));
        }
    }
    let ours = |command: &String| command.starts_with("esplan ") || command.starts_with("esapply ");
    let bare = |command: String| {
        command
            .trim()
            .replace(" | ", " > ")
            .replace(" < ", " > ")
            .split(" > ")
            .next()
            .unwrap_or_default()
            .replace('\n', " ")
    };
    commands.into_iter().map(bare).filter(ours).collect()
}

/// The programs understand every command on the pages.
#[test]
fn every_command_is_understood() {
    let mut seen = 0;
    for page in pages() {
        for command in commands(&fs::read_to_string(&page).expect("a page")) {
            seen += 1;
            // Of a choice `a|b|c` the first is tried. Brackets hold optional parts, and `…` stands for the rest.
            let first =
                |word: &str| word.split('|').next().unwrap_or_default().trim_matches(['[', ']', '"']).to_owned();
            let words: Vec<String> = command.split_whitespace().filter(|word| *word != "…").map(first).collect();
            let wrong = if command.starts_with("esplan ") {
                parse::<Esplan>(&words).err()
            } else {
                parse::<Esapply>(&words).err()
            };
            // Text may name a command or an option without its arguments.
            let named_alone = |wrong: &clap::Error| {
                wrong.kind() == ErrorKind::MissingRequiredArgument || wrong.to_string().contains("none was supplied")
            };
            if let Some(wrong) = wrong.filter(|wrong| !named_alone(wrong) && wrong.use_stderr()) {
                panic!("{}: `{command}`: {wrong}", page.display());
            }
        }
    }
    assert!(seen > 20, "{seen} commands");
}

/// The page about modules shows built-in modules as they are.
#[test]
fn the_built_in_modules_on_the_page_are_real_ones() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let page = fs::read_to_string(root.join("docs/module-files.md")).expect("the page");
    let shown: Vec<String> = blocks(&page).into_iter().filter(|block| block.starts_with("module ")).collect();
    for name in ["memcached", "libevent"] {
        let module = fs::read_to_string(root.join(format!("modules/{name}.kdl"))).expect("the module");
        assert!(module.lines().count() < 60, "{name} is short enough to be a first one");
        assert!(shown.iter().any(|block| block == module.trim_end()), "the page shows {name} as it was");
    }
}

/// Commands that need no host run as the page shows them, in a folder with a cluster. The live tests run the others.
#[test]
fn every_command_that_needs_no_host_works() {
    const OFFLINE: &[&str] = &["validate", "fmt", "graph", "explain", "completions", "man"];
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut commands: BTreeSet<String> = BTreeSet::new();
    for page in pages() {
        commands.extend(self::commands(&fs::read_to_string(&page).expect("a page")));
    }
    let mut ran = BTreeSet::new();
    for command in commands {
        let words: Vec<&str> = command.split_whitespace().skip(1).collect();
        let Some(name) = words.first().copied().filter(|name| OFFLINE.contains(name)) else { continue };
        // A choice, or a word that stands for a name, can't be typed as it is.
        let stands_for = |word: &&str| {
            word.chars().any(|c| matches!(c, '|' | '[' | '…' | '<')) || word.chars().all(|c| c.is_ascii_uppercase())
        };
        let complete = words.iter().all(|word| !stands_for(word))
            && (words.len() > 1 || !matches!(name, "explain" | "completions" | "man"));
        if !complete || words.last().is_some_and(|word| *word == "-") {
            continue;
        }
        let folder = crate::cli::folder(crate::cli::CLUSTER);
        std::os::unix::fs::symlink(root.join("modules"), folder.path().join("modules")).expect("a link");
        if !command.contains("--check") {
            let laid = crate::cli::run(folder.path(), "esplan", &["fmt"]);
            assert_eq!(laid.code, 0, "{laid:?}");
        }
        let did = crate::cli::run(folder.path(), "esplan", &words);
        let right = if command.contains("--check") { [0, 2].contains(&did.code) } else { did.code == 0 };
        assert!(right || did.stderr.contains("esplan lock"), "`{command}`: {did:?}");
        ran.insert(name.to_owned());
    }
    assert!(ran.len() >= 3, "{ran:?}");
}

/// Every link to a file of the repository, and to a heading in one, leads there.
#[test]
fn every_link_leads_somewhere() {
    let heading = |line: &str| {
        let title = line.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        title.chars().filter(|c| c.is_alphanumeric() || matches!(c, '-' | '_')).collect::<String>()
    };
    let mut seen = 0;
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    for page in pages().into_iter().chain([root.join("ARCHITECTURE.md"), root.join("tests/README.md")]) {
        let text = fs::read_to_string(&page).expect("a page");
        let links = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        for link in links.filter(|link| !link.starts_with("http")) {
            seen += 1;
            let (file, place) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { page.clone() } else { page.with_file_name("").join(file) };
            assert!(target.exists(), "{}: {link}", page.display());
            if !place.is_empty() {
                let text = fs::read_to_string(&target).expect("a page");
                let found = text.lines().filter(|line| line.starts_with('#')).any(|line| heading(line) == place);
                assert!(found, "{}: no heading for {link}", page.display());
            }
        }
    }
    assert!(seen > 20, "{seen} links");
}

/// The plan on the first page is one that the renderer prints.
#[test]
fn the_plan_of_the_first_page_is_a_real_one() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let real = fs::read_to_string(root.join("tests/live/first_page/plan.txt")).expect("a golden file");
    for page in ["README.md", "docs/sandbox.md"] {
        let shown = blocks_in("text", &fs::read_to_string(root.join(page)).expect("a page"));
        assert!(!shown.is_empty() && shown.iter().all(|part| real.contains(part)), "{page}: {shown:#?}\n{real}");
    }
}

/// The group `first_page` runs those of the README.
#[test]
fn the_sandbox_has_the_commands_of_the_first_page() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let [readme, sandbox] = ["README.md", "docs/sandbox.md"]
        .map(|page| blocks_in("sh", &fs::read_to_string(root.join(page)).expect("a page")).join("\n"));
    assert!(sandbox.contains("esplan init") && readme.contains(&sandbox), "README.md lacks:\n{sandbox}");
}

/// On these pages a `text` block is a part of a scenario's plan. A `console` block is from a run with real services; it has
/// times and process ids, so no test compares it.
#[test]
fn the_plans_on_the_pages_are_real_ones() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let scenarios = fs::read_dir(root.join("fixtures/scenarios")).expect("the scenarios").flatten();
    let plans: Vec<String> =
        scenarios.filter_map(|scenario| fs::read_to_string(scenario.path().join("brief.txt")).ok()).collect();
    for page in ["docs/problems.md", "docs/recovery.md"] {
        let shown = blocks_in("text", &fs::read_to_string(root.join(page)).expect("a page"));
        assert!(!shown.is_empty(), "{page} shows no plan");
        for part in &shown {
            assert!(plans.iter().any(|plan| plan.contains(part)), "{page}: no brief.txt of a scenario has:\n{part}");
        }
    }
}

/// The picture is the graph of the repository's own `cluster.kdl`.
#[test]
fn the_picture_of_a_rollout_is_a_real_one() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let folder = crate::cli::folder(&fs::read_to_string(root.join("cluster.kdl")).expect("cluster.kdl"));
    fs::copy(root.join("cluster.lock"), folder.path().join("cluster.lock")).expect("cluster.lock");
    let graph = crate::cli::run(folder.path(), "esplan", &["graph", "--format", "svg"]);
    assert_eq!(graph.code, 0, "{graph:?}");
    let picture = root.join("docs/pictures/rollout.svg");
    if std::env::var_os("UPDATE").is_some() {
        fs::write(&picture, &graph.stdout).expect("written");
    }
    assert_eq!(fs::read_to_string(&picture).expect("the picture"), graph.stdout, "UPDATE=1 draws it again");
}

/// Terms are changed in ARCHITECTURE.md. `esplan manual` has only the pages in `docs`, so one of them has a copy.
#[test]
fn the_glossary_has_the_terms_of_the_architecture() {
    fn terms(text: &str) -> &str {
        let start = text.find("| term | meaning |").expect("a table of terms");
        text[start..].split("\n\n").next().unwrap_or_default().trim_end()
    }
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let architecture = fs::read_to_string(root.join("ARCHITECTURE.md")).expect("ARCHITECTURE.md");
    let page = root.join("docs/glossary.md");
    let read_page = || fs::read_to_string(&page).expect("the glossary");
    if std::env::var_os("UPDATE").is_some() {
        let glossary = read_page();
        fs::write(&page, glossary.replace(terms(&glossary), terms(&architecture))).expect("written");
    }
    assert_eq!(terms(&read_page()), terms(&architecture), "UPDATE=1 copies the table to docs/glossary.md");
}
