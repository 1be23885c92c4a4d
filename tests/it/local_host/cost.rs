//! What it costs to observe a host, counted in programs: starting them takes most of the time.

use super::lab::{Lab, rendered};
use es_cluster::desired::Instance;
use es_cluster::host::Op;
use es_cluster::inventory::{ProcessObservation, SoftwareObservation};
use es_cluster::model::sh_quote;
use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::sync::Arc;

/// Records its own name, and runs the real program. Services are not recorded: their supervisor starts without the
/// variable.
const RECORDER: &str = r#"#!/bin/sh
echo "${0##*/}" >>"${PROGRAM_LOG:-/dev/null}"
exec "/usr/bin/${0##*/}" "$@"
"#;

/// The programs of `/usr/bin` that the scripts on a host start.
struct ProgramLog {
    folder: tempfile::TempDir,
}

impl ProgramLog {
    fn new() -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let (recorder, bin) = (folder.path().join("recorder"), folder.path().join("bin"));
        fs::write(&recorder, RECORDER).expect("written");
        fs::set_permissions(&recorder, fs::Permissions::from_mode(0o755)).expect("mode");
        fs::create_dir(&bin).expect("a folder");
        for program in fs::read_dir("/usr/bin").expect("programs").flatten() {
            symlink(&recorder, bin.join(program.file_name())).expect("a link");
        }
        Self { folder }
    }

    /// The words that start a shell whose programs are recorded.
    fn shell(&self) -> String {
        let quoted = |name: &str| sh_quote(&self.folder.path().join(name).display().to_string());
        format!("env PROGRAM_LOG={} PATH={}:\"$PATH\" /bin/sh", quoted("log"), quoted("bin"))
    }

    /// The programs that one observation starts, sorted by name.
    async fn of_observation(&self, lab: &Lab, instances: &[&Arc<Instance>]) -> Vec<String> {
        let log = self.folder.path().join("log");
        fs::write(&log, "").expect("emptied");
        lab.observe(instances).await;
        let mut programs: Vec<String> = fs::read_to_string(log).expect("a log").lines().map(str::to_owned).collect();
        programs.sort();
        programs
    }
}

/// Installs software with 120 files, and starts an instance.
async fn add_instance(lab: &mut Lab, role: &str) -> Arc<Instance> {
    let paths: Vec<String> = (0..120).map(|number| format!("lib/{number}.jar")).collect();
    let files: Vec<(&str, u32, &str)> = paths.iter().map(|path| (path.as_str(), 0o644, role)).collect();
    let software = lab.software(&format!("{role}-1.0-0123456789ab"), &files);
    let instance = lab.instance(role, "exec sleep 600", vec![rendered("app.conf", "x", 0o644)]);
    let host = || Arc::clone(&lab.host);
    lab.prepare(&[&instance], &[]).await.expect("prepared");
    lab.run(Op::Fetch { host: host(), software: Arc::clone(&software) }).await.expect("fetched");
    lab.run(Op::Assemble { host: host(), software }).await.expect("assembled");
    lab.run(Op::Supervise { host: host() }).await.expect("supervised");
    lab.switch(&instance).await;
    lab.start(&instance).await.expect("started");
    instance
}

#[tokio::test]
async fn observing_five_instances_starts_no_more_programs_than_observing_one() {
    let log = ProgramLog::new();
    let mut lab = Lab::in_shell("cost", &log.shell());
    let mut instances = vec![add_instance(&mut lab, "a").await];
    let for_one = log.of_observation(&lab, &[&instances[0]]).await;
    assert!(!for_one.is_empty(), "no program was recorded");

    for role in ["b", "c", "d", "e"] {
        instances.push(add_instance(&mut lab, role).await);
    }
    let instances: Vec<&Arc<Instance>> = instances.iter().collect();
    let seen = lab.observe(&instances).await;
    let running = seen.instances.values().filter(|one| matches!(one.process, ProcessObservation::Running(_)));
    let intact = seen.software.values().filter(|software| **software == SoftwareObservation::Intact);
    assert_eq!((running.count(), intact.count()), (5, 5), "{seen:?}");
    assert_eq!(log.of_observation(&lab, &instances).await, for_one);
}
