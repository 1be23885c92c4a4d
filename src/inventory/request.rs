//! Makes the request that observes a host: one POSIX shell script, which depends on the declared instances.

use super::extract::{ExtractRules, files_of_rules};
use super::folders::{below, folders, scheduler, temporary_names};
use super::{facts, strangers};
use crate::desired::{DesiredHost, FilePlace, Instance, UNIT_FOLDER};
use crate::model::{OnChange, Value, script_with_functions, sh_quote};
use std::sync::Arc;

/// Shell functions that observe a host; a request adds the calls. Manifests of software are made with the same
/// functions.
pub const OBSERVE_FUNCTIONS: &str =
    concat!(include_str!("accounts.sh"), include_str!("folders.sh"), include_str!("observe.sh"));

/// Shell functions that act as the user of a service.
pub const ACCOUNT_FUNCTIONS: &str = include_str!("accounts.sh");

/// The boot script, relative to the prefix.
pub(super) const BOOT_SCRIPT: &str = "bin/boot";

/// A path with characters that an answer can't contain.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "the path {path:?} has a character that is not printable ASCII, or a backslash: give it another name in the module"
)]
pub struct BadPath {
    /// The path.
    pub path: String,
}

/// The script that observes a host. With `verify` it compares software by content instead of size and times.
///
/// # Errors
/// When the path of a declared file has characters that an answer can't contain.
pub fn request(host: &DesiredHost, instances: &[Arc<Instance>], verify: bool) -> Result<String, BadPath> {
    let mut script = String::new();
    let mut call = |words: &[&str]| -> Result<(), BadPath> {
        for (index, word) in words.iter().enumerate() {
            if index > 0 && word.bytes().any(|byte| !matches!(byte, b' '..=b'~') || byte == b'\\') {
                return Err(BadPath { path: (*word).to_owned() });
            }
            let text = if index == 0 { (*word).to_owned() } else { format!(" {}", sh_quote(word)) };
            script.push_str(&text);
        }
        script.push('\n');
        Ok(())
    };
    let folders = folders(host, instances);
    let (folder_names, places) = (folders.keys().map(String::as_str), WantedFiles::of(host, instances));
    call(&["held= seen= found="])?;
    call(if verify { &["software", "contents", ".sha256"] } else { &["software", "listing", ".manifest"] })?;
    call(&["say", "[instances]"])?;
    for (instance, placed) in instances.iter().zip(&places.in_data) {
        let (role, data) = (instance.id.role.as_str(), below(host, &instance.data_dir));
        let words = ["instance", role, &data].into_iter().chain(placed.iter().map(String::as_str));
        call(&words.collect::<Vec<_>>())?;
        for folder in instance.disks.data.iter().skip(1) {
            call(&["more_data", role, folder])?;
        }
    }
    let supervisor = below(host, &host.supervisord().config);
    let own = supervisor.split('/').nth(1).unwrap_or_default();
    call(&["orphans", own])?;
    let outside = folders.keys().map(String::as_str).filter(|path| path.starts_with('/'));
    call(&["traces", own].into_iter().chain(outside).collect::<Vec<_>>())?;
    let current: Vec<String> = instances.iter().map(|instance| format!("conf/{}/current/", instance.id.role)).collect();
    let starts = current.iter().map(String::as_str).chain(places.placed.iter().map(String::as_str));
    let units = instances.iter().map(|instance| instance.unit.clone()).chain([host.boot_unit()]);
    let units: Vec<String> = units.map(|unit| format!("{UNIT_FOLDER}/{unit}")).collect();
    let exemption = host.needrestart_file();
    let starts = starts.chain(units.iter().chain([&exemption]).map(String::as_str));
    let starts = ["--", &supervisor, BOOT_SCRIPT].into_iter().chain(starts);
    call(&["files"].into_iter().chain(folder_names).chain(starts).collect::<Vec<_>>())?;
    for ShownFile { path, sha256, role, account } in &places.shown {
        call(&["differs", sha256, path, role, account])?;
    }
    for instance in instances {
        call(&["applied", instance.id.role.as_str(), &instance.content_generation.to_string()])?;
        for words in calls_for_rules(instance) {
            call(&words.iter().map(String::as_str).collect::<Vec<_>>())?;
        }
    }
    for instance in instances.iter().filter(|instance| !instance.module.live.is_empty() || has_certificate(instance)) {
        call(&["earlier", instance.id.role.as_str()])?;
    }
    for (instance, files) in instances.iter().zip(&places.reloaded).filter(|(_, files)| !files.is_empty()) {
        let words = ["reload", instance.id.role.as_str()].into_iter().chain(files.iter().map(String::as_str));
        call(&words.collect::<Vec<_>>())?;
    }
    call(&["certificates"])?;
    call(&["boot", UNIT_FOLDER, &host.boot_unit()])?;
    call(&["records"])?;
    let scheduler = scheduler(instances).map(|one| (one.id.role.as_str(), host.account(one.run_as.as_ref())));
    let (scheduler, account) = scheduler.unwrap_or_default();
    let roles = instances.iter().map(|instance| instance.id.role.as_str());
    call(&["unprotected", scheduler, &account].into_iter().chain(roles).collect::<Vec<_>>())?;
    if let Some(group) = &host.log_group {
        let logs: Vec<String> = instances.iter().map(|instance| below(host, &instance.log_dir)).collect();
        call(&["unshared", group].into_iter().chain(logs.iter().map(String::as_str)).collect::<Vec<_>>())?;
    }
    call(&["debris"].into_iter().chain(places.aside.iter().map(String::as_str)).collect::<Vec<_>>())?;
    Ok(complete(host, instances, &script, &[facts::calls(host, instances), strangers::calls(host, instances)].concat()))
}

/// Whether a parameter has a certificate. That of the previous generation may have expired.
fn has_certificate(instance: &Instance) -> bool {
    instance
        .params
        .values()
        .any(|value| matches!(value, Value::Text(text) if text.contains("-----BEGIN CERTIFICATE-----")))
}

/// The calls for the files that rules of an instance's module read. The current generation may have one that is not
/// declared, and may have a secret in one that is declared without.
fn calls_for_rules(instance: &Instance) -> Vec<Vec<String>> {
    let (role, generation) = (instance.id.role.to_string(), instance.content_generation.to_string());
    let mut calls = Vec::new();
    for spec in files_of_rules(&instance.module) {
        let path = &spec.path.0.value;
        if !instance.files.iter().any(|file| file.path() == path) {
            calls.push(vec!["differs".to_owned(), "undeclared".to_owned(), format!("conf/{role}/current/{path}")]);
        }
        if let Some(rules) = ExtractRules::of(instance, spec) {
            let first = ["extract".to_owned(), role.clone(), generation.clone(), path.clone()];
            calls.push(first.into_iter().chain(rules.arguments()).collect());
        }
    }
    calls
}

/// The paths of declared files, relative to the prefix.
#[derive(Default)]
struct WantedFiles {
    /// Placed files of each instance that are in its data folder, relative to it.
    in_data: Vec<Vec<String>>,
    /// Files of each instance that a reload reads, relative to the generation.
    reloaded: Vec<Vec<String>>,
    /// Files outside generations.
    placed: Vec<String>,
    shown: Vec<ShownFile>,
    /// The temporary names of placed files.
    aside: Vec<String>,
}

/// A file without secrets: if it differs, its text is shown.
struct ShownFile {
    path: String,
    /// The declared digest.
    sha256: String,
    role: String,
    /// The declared account of the role.
    account: String,
}

impl WantedFiles {
    fn of(host: &DesiredHost, instances: &[Arc<Instance>]) -> Self {
        let mut places = Self::default();
        for instance in instances {
            let data = format!("{}/", below(host, &instance.data_dir));
            let (mut in_data, mut reloaded) = (Vec::new(), Vec::new());
            for file in instance.files.iter() {
                let path = match &file.place {
                    FilePlace::Generation(path) => format!("conf/{}/current/{path}", instance.id.role),
                    FilePlace::Absolute(path) => below(host, path),
                };
                match &file.place {
                    FilePlace::Generation(inside) if file.on_change == OnChange::Reload => {
                        reloaded.push(inside.clone());
                    }
                    FilePlace::Generation(_) => {}
                    FilePlace::Absolute(_) => {
                        places.placed.push(path.clone());
                        in_data.extend(path.strip_prefix(&data).map(str::to_owned));
                    }
                }
                if !file.secret {
                    let (role, account) = (instance.id.role.to_string(), host.account(instance.run_as.as_ref()));
                    places.shown.push(ShownFile { path, sha256: file.sha256.to_string(), role, account });
                }
            }
            places.aside.extend(temporary_names(host, instance));
            places.in_data.push(in_data);
            places.reloaded.push(reloaded);
        }
        places
    }
}

/// The whole script: `calls` run in the prefix, if it exists; `machine_calls` run in any case.
fn complete(host: &DesiredHost, instances: &[Arc<Instance>], calls: &str, machine_calls: &str) -> String {
    let (prefix, user) = (sh_quote(&host.prefix), sh_quote(host.user.as_deref().unwrap_or_default()));
    let of_roles = instances.iter().filter_map(|instance| instance.run_as.as_ref());
    let accounts: Vec<String> = of_roles.map(|run_as| format!("account {}\n", sh_quote(&run_as.to_string()))).collect();
    let (accounts, supervisor) = (accounts.concat(), host.supervisord());
    let (pidfile, config) = (sh_quote(&supervisor.pidfile), sh_quote(&supervisor.config));
    let calls = format!(
        "say '[observation 1]'\nmachine {user}\n{accounts}place {prefix}\n\
         if cd {prefix} 2>/dev/null; then\n{calls}supervisor {pidfile} {config}\n\
         elif [ -e {prefix} ]; then say '[blocked]'\nfi\n{machine_calls}say '[end]'\nflush\n"
    );
    script_with_functions(&[OBSERVE_FUNCTIONS, facts::NEED_FUNCTIONS].concat(), &calls)
}
