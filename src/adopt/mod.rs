//! Processes that run on hosts and were started by hand or by a package → the rest of a `cluster.kdl`. Pure: the hosts
//! were observed before, and their text is not trusted.
//!
//! No service is named here: the nodes `adopt` and `import` of its module have everything about it.

mod absent;
mod attachments;
mod certificates;
mod effective;
mod groups;
mod installation;
mod java;
mod notes;
mod others;
mod ports;
mod processors;
mod read;
mod software;
mod starter;
mod todos;
mod versions;
mod write;
mod zones;

use crate::diag::SourceId;
use crate::import::{Validator, reviewed};
use crate::inventory::{FoundProcess, InstallationFiles, printable};
use crate::layout;
use crate::model::{Cluster, HostName, Module};
use attachments::{Attachments, WithAttachments};
use installation::Installation;
use notes::AdoptionNotes;
use read::{AdoptedInstance, HostReader};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The processes on each host, or why the host could not be observed.
pub type ProcessesByHost = BTreeMap<HostName, Result<Vec<FoundProcess>, String>>;

/// The result.
#[derive(Debug, Clone)]
pub struct Adopted {
    /// The text of the given file with secrets and the sections `versions` and `roles` after it.
    pub text: String,
    /// The files that the text names, by path relative to it: certificates, and never a key.
    pub files: BTreeMap<String, String>,
    /// How many things could not be carried over; each is a comment that begins with `TODO`.
    pub todo_count: usize,
    /// How many instances it declares.
    pub instances: usize,
}

/// The files that [`adopt`] needs of a process; `None` if no role can take it over.
pub fn wanted_files(found: &FoundProcess, modules: &[Arc<Module>]) -> Option<InstallationFiles> {
    let installation = Installation::of(found, modules)?;
    let (known, home, config_folder) = (installation.known, installation.home(), installation.config_folder());
    let options = known.java.iter().flat_map(|java| &java.files).map(|file| (config_folder.to_owned(), file.clone()));
    let plugins = known.plugins.iter().map(|place| (home.to_owned(), place.file.clone()));
    Some(InstallationFiles {
        data: installation.data_folders().into_iter().next().unwrap_or_default(),
        id: known.id.as_ref().map_or_default(|(file, _)| file.clone()),
        config_folder: config_folder.to_owned(),
        paths: [certificates::paths(&installation), software::version_files(&installation)].concat(),
        patterns: options.chain(plugins).filter(|(folder, _)| !folder.is_empty()).collect(),
    })
}

/// Writes the file. `given` is the text that declares the cluster and its hosts.
pub fn adopt(
    given: &str,
    cluster: &Cluster,
    looked: &ProcessesByHost,
    modules: &[Arc<Module>],
    validator: &Validator<'_>,
) -> Adopted {
    let (mut notes, mut attachments) = (AdoptionNotes::default(), Attachments::default());
    let mut instances: Vec<AdoptedInstance<'_>> = Vec::new();
    for (name, found) in looked {
        let Some(host) = cluster.hosts.get(name) else { continue };
        match found {
            Err(why) => notes.add(format!("{name} could not be observed: {}", printable(why, 200))),
            Ok(found) => {
                let mut own = others::of_host(host, cluster, found);
                others::keep_best_recognition(&mut own, modules);
                others::note(name, &own, modules, &mut notes);
                let mut reader =
                    HostReader { host, cluster, modules, notes: &mut notes, attachments: &mut attachments };
                instances.extend(own.into_iter().filter_map(|found| reader.instance(found)));
            }
        }
    }
    let absent = absent::members(&instances, cluster, &mut notes);
    instances.extend(absent);
    if !cluster.boot && instances.iter().any(|instance| instance.unit.is_some()) {
        notes.add("the old units start at boot, and their successors would not: write supervisor \"systemd\" into `cluster`, or add boot=#true".to_owned());
    }
    let one_of_each_host = looked.iter().filter_map(|(name, found)| {
        Some((name, found.as_ref().ok()?.iter().find(|process| !process.processor.is_empty())?))
    });
    let with_processors = processors::declare(given, cluster, one_of_each_host, &mut notes);
    let given = zones::declare(with_processors, given, cluster, &mut instances, &mut notes);
    let versions = versions::PlatformVersions::of(cluster, modules, &instances, &mut notes);
    let groups = groups::groups(instances, &versions, &mut notes);
    let instances = groups.iter().map(|group| group.members.len()).sum();
    let written = write::write(cluster, &groups, &versions, &attachments, notes);
    let laid = layout::canonical("cluster.kdl", &written, SourceId(0)).unwrap_or(written);
    let files = attachments.files_named_in(&laid);
    let originals: Vec<_> = groups.iter().flat_map(groups::RoleGroup::originals).collect();
    let validator = Validator { files: &WithAttachments { validator, files: &files }, ..*validator };
    let text = reviewed(format!("{}\n\n{laid}", given.trim_end()), &originals, &validator);
    let todo_count = text.matches("// TODO").count() - given.matches("// TODO").count();
    Adopted { text, files, todo_count, instances }
}
