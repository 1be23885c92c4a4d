//! Runs a module's program on the controller, in a temporary folder with the files and the software of an instance.

use crate::artifact::ensure_part;
use crate::cli::error::CliError;
use crate::cli::exit::Exit;
use crate::cli::world::open_cache;
use crate::desired::{DesiredFile, FilePlace, Instance, Platform};
use crate::inventory::visible;
use crate::model::{Name, Tool};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Stdio;
use tokio::process::Command;
use tokio::signal::unix::{SignalKind, signal};

/// The standard input of the program.
pub(super) enum TriedInput<'a> {
    File(&'a Path),
    Sample(Value),
}

/// What the program prints.
pub(super) async fn run(
    platform: &Platform,
    instance: &Instance,
    tool: &Tool,
    source: &str,
    input: TriedInput<'_>,
) -> Result<Vec<u8>, CliError> {
    let name = Name::new("try").map_err(|error| CliError::new(error.to_string()))?;
    let tool = instance.tool(&name, tool, &platform.secrets).map_err(CliError::new)?;
    let [program, arguments @ ..] = &tool.command[..] else { return Err(CliError::new("`run` has no command")) };
    // The folder has lines that are not masked yet: only its owner reads it, and no signal leaves it behind.
    let kinds = [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::hangup()];
    let mut signals = kinds.into_iter().map(signal).collect::<io::Result<Vec<_>>>().map_err(unprepared)?;
    let folder = tempfile::Builder::new().prefix("esplan-try-").permissions(Permissions::from_mode(0o700)).tempdir();
    let folder = folder.map_err(unprepared)?;
    let (kind, stdin) = open(input, folder.path())?;
    write_files(instance.files.iter().chain(&tool.files), folder.path()).map_err(unprepared)?;
    unpack_software(platform, instance, &folder.path().join("software"))?;

    let mut command = Command::new(program);
    command.args(arguments).args([source, kind]).envs(&tool.env).current_dir(&folder);
    let not_run = |cause: io::Error| {
        CliError::with_help(format!("this machine can't run {program}: {cause}"), format!("install {program} here"))
    };
    let child = command.stdin(stdin).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().map_err(not_run)?;
    let pid = child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?));
    let mut end = std::pin::pin!(child.wait_with_output());
    let output = tokio::select! {
        biased;
        _ = futures::future::select_all(signals.iter_mut().map(|signal| Box::pin(signal.recv()))) => {
            _ = pid.map(|pid| kill_process(pid, Signal::TERM));
            _ = end.await;
            return Err(CliError::new("interrupted").exiting(Exit::Interrupted));
        }
        output = &mut end => output.map_err(not_run)?,
    };
    match String::from_utf8_lossy(&output.stderr).trim() {
        _ if output.status.success() => Ok(output.stdout),
        "" => Err(CliError::new(format!("{program} has ended with {}", output.status))),
        why => Err(CliError::new(visible(why))),
    }
}

/// The word that tells the program what it reads, and the stream.
fn open(input: TriedInput<'_>, folder: &Path) -> Result<(&'static str, Stdio), CliError> {
    match input {
        TriedInput::File(path) if path == "-" => Ok(("file", Stdio::inherit())),
        TriedInput::File(path) => {
            let file = if path.is_dir() { Err(io::ErrorKind::IsADirectory.into()) } else { File::open(path) };
            let help = "name a file on this machine, or none for the lines on a host";
            let unread = |cause| CliError::with_help(format!("{} can't be read: {cause}", path.display()), help);
            Ok(("file", file.map_err(unread)?.into()))
        }
        TriedInput::Sample(sample) => {
            let path = folder.join(".sample");
            let file = fs::write(&path, sample.to_string()).and_then(|()| File::open(&path));
            Ok(("sample", file.map_err(unprepared)?.into()))
        }
    }
}

fn write_files<'a>(files: impl Iterator<Item = &'a DesiredFile>, folder: &Path) -> io::Result<()> {
    for file in files.filter(|file| !file.secret) {
        let FilePlace::Generation(name) = &file.place else { continue };
        let path = folder.join(name);
        fs::create_dir_all(path.parent().unwrap_or(folder))?;
        fs::write(path, file.content.as_bytes())?;
    }
    Ok(())
}

fn unpack_software(platform: &Platform, instance: &Instance, folder: &Path) -> Result<(), CliError> {
    let (cache, host) = (open_cache()?, platform.hosts.get(&instance.id.host));
    for software in instance.software.iter().filter_map(|name| host?.software.get(name)) {
        for part in &software.parts {
            let bundle =
                ensure_part(&cache, part).map_err(|why| CliError::with_help(why.to_string(), "run `esplan lock`"))?;
            let target = folder.join(software.module.as_str()).join(&part.into);
            File::open(bundle).and_then(|file| tar::Archive::new(file).unpack(target)).map_err(unprepared)?;
        }
    }
    Ok(())
}

fn unprepared(cause: impl std::fmt::Display) -> CliError {
    CliError::with_help(format!("a temporary folder can't be prepared: {cause}"), "set TMPDIR to a folder with room")
}
