//! The rotation of logs by a rendered launcher, run for real.

use crate::modules::{Golden, expanded_with, modules};
use es_cluster::cli::files::DiskFiles;
use es_cluster::config::{KnownModules, ModuleFolder, ModuleOrigin, ModuleSearchPath};
use es_cluster::desired::Platform;
use std::fs;
use std::io::Write as _;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use tempfile::TempDir;

const ROTATES_OUTPUT: &str = r#"command "/bin/sh"; rotate "console.log" above="1000""#;

/// A platform with one instance, whose module has these nodes in `process`.
fn platform(prefix: &Path, process: &str) -> Result<Platform, String> {
    let module = format!("module \"shell\" {{\ndoc \"A shell.\"\nprocess {{\n{process}\n}}\n}}\n");
    let own = tempfile::tempdir().expect("a folder");
    fs::write(own.path().join("shell.kdl"), module).expect("a module");
    let folder = |path: String, origin| ModuleFolder { path, origin, required: true };
    let folders =
        vec![folder(own.path().display().to_string(), ModuleOrigin::Pinned), folder(modules(), ModuleOrigin::BuiltIn)];
    let cluster = format!(
        "cluster \"logs\" {{ prefix \"{}\"; user \"nobody\"; supervisor \"systemd\"; }}\n\
         hosts {{ node1 address=\"192.0.2.1\"; }}\nroles {{ shell on=\"node1\"; }}\n",
        prefix.display()
    );
    expanded_with(&KnownModules::read(&DiskFiles, ModuleSearchPath(folders)), &Golden(&cluster), "golden.kdl")
}

/// A service that reads commands from its input. Root runs it as `nobody`.
struct ShellService {
    prefix: TempDir,
    child: Child,
}

impl ShellService {
    /// `prepare` gets the prefix before the start.
    fn start(process: &str, prepare: impl FnOnce(&Path)) -> Self {
        let prefix = tempfile::tempdir().expect("a folder");
        let at = prefix.path();
        for folder in ["conf/shell/current", "log/shell", "run/shell"] {
            fs::create_dir_all(at.join(folder)).expect("a folder");
        }
        for (folder, mode) in [("", 0o755), ("log/shell", 0o777), ("run/shell", 0o777)] {
            fs::set_permissions(at.join(folder), fs::Permissions::from_mode(mode)).expect("a mode");
        }
        let platform = platform(at, process).unwrap_or_else(|mistakes| panic!("{mistakes}"));
        let instance = platform.declared.values().next().expect("an instance");
        let launcher = instance.files.iter().find(|file| file.path() == "launch").expect("a launcher");
        // No test waits for the seconds between two looks at the logs.
        fs::write(at.join("launch"), launcher.content.replace("pause=10\n", "pause=0.05\n")).expect("a file");
        fs::write(at.join("conf/shell/current/restart-generation"), "any\n").expect("a file");
        prepare(at);
        let child = Command::new("/bin/sh").arg(at.join("launch")).stdin(Stdio::piped()).spawn().expect("sh");
        let mut service = Self { prefix, child };
        service.send("echo $$");
        wait_for("the start", || service.log("console.log") == format!("{}\n", service.child.id()));
        service
    }

    fn send(&mut self, command: &str) {
        writeln!(self.child.stdin.as_mut().expect("a pipe"), "{command}").expect("the shell reads");
    }

    fn path(&self, log: &str) -> PathBuf {
        self.prefix.path().join("log/shell").join(log)
    }

    fn log(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    /// Prints a line that is too long for the log, and waits for the rotation.
    fn overflow(&mut self, word: &str) {
        self.send(&format!("printf '%1001s\\n' {word}"));
        let is_copied = || self.log("console.log.1").trim_end().ends_with(word);
        wait_for("a rotation", || is_copied() && self.log("console.log").is_empty());
    }

    fn is_watched(&self) -> bool {
        let words = format!("\0es_cluster-rotate\0{}\0", self.child.id());
        let mut processes = fs::read_dir("/proc").expect("/proc").flatten();
        processes
            .any(|process| fs::read_to_string(process.path().join("cmdline")).is_ok_and(|own| own.contains(&words)))
    }

    fn end(&mut self) {
        _ = self.child.kill();
        _ = self.child.wait();
    }
}

impl Drop for ShellService {
    fn drop(&mut self) {
        self.end();
    }
}

fn wait_for(what: &str, has_happened: impl Fn() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(30);
    while !has_happened() {
        assert!(Instant::now() < deadline, "waited in vain for {what}");
        std::thread::sleep(Duration::from_millis(10));
    }
}

#[test]
fn the_output_of_a_running_process_stays_within_five_files() {
    let mut service = ShellService::start(ROTATES_OUTPUT, |_| ());
    for word in ["one", "two", "three", "four", "five"] {
        service.overflow(word);
    }
    service.send("echo six");
    wait_for("a line at the beginning of the emptied log", || service.log("console.log") == "six\n");
    let earlier = [1, 2, 3, 4].map(|number| service.log(&format!("console.log.{number}")).trim().to_owned());
    assert_eq!(earlier, ["five", "four", "three", "two"]);
    assert_eq!(fs::read_dir(service.path("")).expect("logs").count(), 5);
}

#[test]
fn another_log_is_renamed_and_a_running_process_gets_its_signal() {
    let process = r#"command "/bin/sh"
        rotate "small.log" above="5" signal="TERM"
        rotate "closed.log" above="5"
        rotate "open.log" above="5" signal="USR1""#;
    let mut service = ShellService::start(process, |prefix| {
        fs::write(prefix.join("log/shell/small.log"), "12345").expect("a log");
        fs::write(prefix.join("log/shell/open.log"), "before the start").expect("a log");
    });
    assert_eq!(service.log("open.log.1"), "before the start");
    service
        .send("trap 'echo reopened' USR1; echo 12345 >closed.log; echo 12345 >open.log; while :; do sleep 0.05; done");
    wait_for("the signal", || service.log("console.log").ends_with("reopened\n"));
    let kept = ["small.log", "closed.log", "closed.log.1", "open.log", "open.log.1"].map(|name| service.log(name));
    assert_eq!(kept, ["12345", "", "12345\n", "", "12345\n"]);
}

#[test]
fn the_service_sees_nothing_of_the_rotation_and_its_end_ends_it() {
    // Its end does not wait for the next look: until then systemd would keep a removed unit.
    let mut service = ShellService::start(ROTATES_OUTPUT, |prefix| {
        let launcher = fs::read_to_string(prefix.join("launch")).expect("the launcher");
        fs::write(prefix.join("launch"), launcher.replace("pause=0.05", "pause=60")).expect("a file");
    });
    wait_for("the start of the rotation", || service.is_watched());
    service.send(r#"read -r children </proc/$$/task/$$/children; echo "[${children-}${rotation-}${rotated-}]""#);
    wait_for("no child and no variable", || service.log("console.log").ends_with("[]\n"));
    service.end();
    wait_for("the end of the rotation", || !service.is_watched());
}

#[test]
fn as_root_logs_are_rotated_by_the_user_of_the_service_and_not_through_links() {
    let mut service = ShellService::start(ROTATES_OUTPUT, |prefix| {
        fs::write(prefix.join("other"), "of root").expect("a file");
        symlink(prefix.join("other"), prefix.join("log/shell/console.log.1")).expect("a link");
    });
    service.overflow("one");
    assert_eq!(fs::read_to_string(service.prefix.path().join("other")).expect("the file"), "of root");
    let [log, copy] =
        ["console.log", "console.log.1"].map(|name| fs::symlink_metadata(service.path(name)).expect(name));
    assert_ne!(copy.uid(), 0);
    assert_eq!((copy.uid(), copy.mode()), (log.uid(), log.mode()));
}

#[test]
fn only_a_file_in_the_folder_of_logs_can_be_rotated() {
    for name in ["../other.log", "*.log", "a b.log", ""] {
        let process = format!("command \"/bin/sh\"; rotate \"{name}\" above=\"5\"");
        let mistakes = platform(Path::new("/opt/logs"), &process).expect_err(name);
        assert!(mistakes.contains("without a folder"), "{mistakes}");
    }
}
