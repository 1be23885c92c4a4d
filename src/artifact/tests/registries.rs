//! Stand-ins for the clients of registries: what they are asked for, and that an export replaces all of them.

use super::clients::maven;
use super::{Machine, archive, file, key, need, pypi, recipe};
use crate::artifact::export::exported_path;
use crate::artifact::recipe::{CondaPackage, Recipe, RecipeKind};
use crate::artifact::{ArtifactError, LockError, ensure_bundle, export};
use crate::model::Processor;
use std::fs;

/// Delivers as micromamba does: below the channel's address, with the unpacked package beside the file.
const MICROMAMBA: &str = r#"echo "$CONDA_SUBDIR $*" >> ../../calls
cd "$CONDA_PKGS_DIRS"; mkdir -p https/channel/tool-1.0-b_1/info; cd https/channel
: > tool-1.0-b_1/info/index.json; echo inner > tool-1.0-b_1/tool-0.1-a.conda
echo other > tool-extra-1.0-b_1.conda; echo package > tool-1.0-b_1.conda"#;

fn conda() -> Recipe {
    recipe(RecipeKind::Conda { packages: vec![CondaPackage { name: "tool".to_owned(), version: "1.0".to_owned() }] })
}

fn deb() -> Recipe {
    recipe(RecipeKind::Deb { packages: vec!["tool=1.0".to_owned()] })
}

/// The processor that this machine does not have, with Debian's name for it.
fn other_processor() -> (Processor, &'static str) {
    if cfg!(target_arch = "aarch64") { (Processor::X86_64, "amd64") } else { (Processor::Aarch64, "arm64") }
}

fn calls(machine: &Machine) -> Vec<String> {
    fs::read_to_string(machine.folder.path().join("calls")).expect("calls").lines().map(str::to_owned).collect()
}

#[tokio::test]
async fn conda_is_asked_for_one_channel_the_processor_and_the_locked_build() {
    let mut machine = Machine::new();
    machine.clients.conda.push(machine.program("mamba", MICROMAMBA));
    let source = Recipe { processor: Processor::Aarch64, ..conda() };
    let files = machine.fetcher().fetch(&source, &[]).await.expect("fetched by the second client");
    assert_eq!((files.len(), files[0].name.as_str()), (1, "tool-1.0-b_1.conda"));
    machine.fetcher().fetch(&source, &files).await.expect("fetched again");
    let calls = calls(&machine);
    assert!(calls[0].starts_with("linux-aarch64 install ") && calls[0].ends_with(" tool==1.0"), "{calls:?}");
    assert!(calls[0].contains("--download-only --no-deps --override-channels --channel conda-forge"), "{calls:?}");
    assert!(calls[1].ends_with(" tool=1.0=b_1"), "{calls:?}");
}

#[tokio::test]
async fn without_a_client_of_conda_all_three_are_named() {
    let error = Machine::new().fetcher().fetch(&conda(), &[]).await.expect_err("no client");
    assert!(error.to_string().ends_with("help: install micromamba, mamba or conda"), "{error}");
}

#[tokio::test]
async fn pip_and_apt_fetch_for_another_processor() {
    let (processor, architecture) = other_processor();
    let mut machine = Machine::new();
    machine.clients.python = machine.program("python3", "echo \"$*\" >> ../../calls; : > tool.whl");
    machine.clients.apt_get =
        machine.program("apt-get", "echo \"$4 $(grep '^APT::Architecture ' \"$3\")\" >> ../../calls; : > tool.deb");
    for source in [pypi("tool==1.0"), deb()] {
        machine.fetcher().fetch(&Recipe { processor, ..source }, &[]).await.expect("fetched");
    }
    let calls = calls(&machine);
    assert!(calls[0].contains(&format!("--platform=manylinux2014_{processor} ")), "{calls:?}");
    let setting = format!("APT::Architecture \"{architecture}\";");
    assert_eq!(calls[1..], [format!("update {setting}"), format!("download {setting}")]);
}

#[tokio::test]
async fn a_registry_is_asked_once_although_an_earlier_source_fails_each_time() {
    let mut machine = Machine::new();
    machine.clients.python = machine.program("python3", "echo call >> ../../calls; echo wheel > tool.whl");
    let needs = || vec![need("tool", "1.0", vec![conda(), pypi("tool==1.0")])];
    let first = machine.lock(needs(), None).await.expect("locked");
    assert_eq!(machine.lock(needs(), None).await.expect("locked"), first);
    assert_eq!(calls(&machine), ["call"]);
}

#[tokio::test]
async fn an_export_replaces_every_client_and_is_compared_with_the_lock() {
    let mut connected = Machine::new();
    connected.vendor_file("tool.tar", &archive("x", b"vendor"));
    connected.clients.conda = vec![connected.program("micromamba", MICROMAMBA)];
    connected.clients.python = connected.program("python3", "echo wheel > tool.whl");
    connected.clients.apt_get = connected.program("apt-get", "echo package > tool_1%3a1.0_all.deb");
    connected.clients.mvn = connected.program("mvn", "mkdir p0/out; echo jar > p0/out/tool-1.0.jar");
    let sources = [file("tool.tar"), conda(), pypi("tool==1.0"), deb(), maven("tool", false)];
    let needs = || {
        sources
            .iter()
            .zip(["a", "b", "c", "d", "e"])
            .map(|(source, name)| need(name, "1.0", vec![source.clone()]))
            .collect()
    };
    let lock = connected.lock(needs(), None).await.expect("locked");

    let closed = Machine::new();
    assert_eq!(export(&connected.cache, &lock, &closed.vendor[0]).expect("exported").files, 5);
    let jar = exported_path(&closed.vendor[0], &lock.artifacts[&key("e", "1.0")].files[0]);
    fs::write(&jar, "JAR\n").expect("damaged");
    let Err(LockError::Unobtainable { missing, .. }) = closed.lock(needs(), Some(&lock)).await else {
        panic!("a damaged file was taken");
    };
    assert!(matches!(missing[..], [ref only] if matches!(only.tries[..], [(_, ArtifactError::DamagedExport { .. })])));

    export(&connected.cache, &lock, &closed.vendor[0]).expect("exported again");
    assert_eq!(closed.lock(needs(), Some(&lock)).await.expect("locked without clients"), lock);
    for (key, locked) in &lock.artifacts {
        ensure_bundle(&closed.cache, key, Some(locked)).expect("a bundle");
    }
}

#[tokio::test]
async fn a_star_in_the_name_of_a_vendor_file_takes_the_highest_build() {
    let machine = Machine::new();
    for name in ["tool_1.0_9.tar", "tool_1.0_11.tar", "tool_1.0.1_12.tar"] {
        machine.vendor_file(name, &archive("x", name.as_bytes()));
    }
    let files = machine.fetcher().fetch(&file("tool_1.0_*.tar"), &[]).await.expect("found");
    assert_eq!(files[0].name, "tool_1.0_11.tar");
}
