//! The smaller commands of `esplan`.

use super::current_runs;
use super::edits;
use super::error::CliError;
use super::exit::Exit;
use super::files::DiskFiles;
use super::flags::{CommonFlags, ObservedFlag, Selection};
use super::format::PlainFormat;
use super::jobs;
use super::load;
use super::observe::ObservedPlatform;
use super::past_durations;
use super::planning;
use super::readings;
use super::selection;
use super::terminal::Terminal;
use crate::artifact;
use crate::config;
use crate::diag::Sources;
use crate::host::{Connections as _, Masker};
use crate::inventory::{Snapshot, UnchangedFiles, zone_losses};
use crate::model::HostName;
use crate::plan::rehearsal;
use crate::probe;
use crate::render::{self, Detail, GraphFormat, count};
use std::collections::BTreeSet;
use std::path::Path;

/// `esplan status`: the state of every instance and service.
pub(crate) async fn status(
    common: &CommonFlags,
    selection: &Selection,
    snapshot: &ObservedFlag,
    format: PlainFormat,
    terminal: &Terminal,
) -> Result<Exit, CliError> {
    let snapshot = snapshot.observed.as_deref();
    let (declared, _) = load::declared(common, snapshot).await?;
    let options = selection::of_targets(selection, &[], &declared)?;
    let ObservedPlatform { platform, inventory, connections } =
        planning::observe_platform(common, snapshot, false, declared, &BTreeSet::new(), &BTreeSet::new()).await?;
    current_runs::tell(&inventory, terminal);
    if let Some(unfinished) = inventory.unfinished_maintenance() {
        terminal.complain(&format!("note: {}; {}\n", unfinished.state(), unfinished.ways_out()));
    }
    for (id, service) in &platform.unconfirmed {
        terminal.complain(&format!(
            "warning: {id} is left out, because only its host says that it belongs to {service}; run `esplan`\n"
        ));
    }
    let mut status = render::status(&platform, &inventory);
    let mut losses = zone_losses(&platform, &inventory);
    if let Some(connections) = &connections {
        let (reports, values, disks) = tokio::join!(
            jobs::read(&platform, connections),
            readings::values(&inventory, connections),
            readings::disks(&platform, &inventory, connections),
        );
        status = status.with_jobs(render::jobs(&platform, &reports)).with_values(values).with_disks(disks);
        let services = connections.services();
        probe::judge_zone_losses(&platform, &mut losses, &*services).await;
        if let Some((flow, heartbeats)) = platform.flow().zip(services.heartbeats()) {
            status = status.with_heartbeats(&flow, probe::heartbeat_states(&flow, &inventory, heartbeats).await);
        }
    }
    let status = status.with_zones(&platform, &losses);
    let status = status.of_selection(&platform, &inventory, &options, &selection.all_targets().join(", "));
    terminal.print(&match format {
        PlainFormat::Text if terminal.detail() == Detail::Brief => status.brief(terminal.colour()),
        PlainFormat::Text => status.text(terminal.colour()),
        PlainFormat::Json => status.json(),
    });
    Ok(if status.unobserved > 0 && !inventory.hosts.values().all(|host| host.seen().is_some()) {
        Exit::Unobserved
    } else if status.healthy {
        Exit::Done
    } else {
        Exit::Unhealthy
    })
}

/// `esplan explain MODULE`, and `esplan explain MODULE.RULE`.
pub(crate) fn explain(common: &CommonFlags, name: &str, terminal: &Terminal) -> Result<Exit, CliError> {
    let mut sources = Sources::new();
    // The name of a module's file gets the hint for a misspelt module.
    let with_rule = name.split_once('.').filter(|(module, rule)| !module.is_empty() && *rule != "kdl");
    let (name, rule) = with_rule.map_or((name, None), |(module, rule)| (module, Some(rule)));
    let (module, mistakes) = config::load_module(&DiskFiles, name, load::module_folders(common)?, &mut sources);
    let module = module.ok_or_else(|| CliError::from_diagnostics(mistakes, &sources))?;
    let text = match rule {
        None => render::explain(&module, &sources, common.verbose > 0),
        Some(rule) => render::explain_rule(&module, &sources, rule, common.verbose > 0).ok_or_else(|| {
            CliError::with_help(
                format!("{name} has no gate or rule `{rule}`"),
                format!("`esplan explain {name}` ends with their list"),
            )
        })?,
    };
    terminal.print(&text);
    Ok(Exit::Done)
}

/// `esplan graph`: the order of a change that restarts everything.
pub(crate) async fn graph(common: &CommonFlags, format: GraphFormat, terminal: &Terminal) -> Result<Exit, CliError> {
    let (platform, _) = load::declared(common, None).await?;
    let graph = render::graph(&platform, &rehearsal(&platform), format);
    terminal.print(&graph.map_err(|cycle| {
        CliError::with_help(cycle.to_string(), "remove one `after` from the modules of these services")
            .exiting(Exit::Refused)
    })?);
    Ok(Exit::Done)
}

/// `esplan observe --out FILE`: writes a snapshot.
pub(crate) async fn observe(
    common: &CommonFlags,
    out: &Path,
    verify: bool,
    terminal: &Terminal,
) -> Result<Exit, CliError> {
    let load::DeclaredPlatform { platform: declared, opened, .. } = load::declared_with_facts(common, None).await?;
    let ObservedPlatform { platform, mut inventory, connections } =
        planning::observe_platform(common, None, verify, declared, &BTreeSet::new(), &BTreeSet::new()).await?;
    if let Some(connections) = &connections {
        inventory.durations = past_durations::read(&platform, &inventory, connections).await;
        inventory.applied_files = edits::read_applied(&platform, &inventory, connections).await;
        let running = probe::running_with_stop_rules(&platform, &inventory);
        probe::check_stop_rules(&platform, &mut inventory, &running, &*connections.services()).await;
    }
    let marks = platform.secrets.iter().map(|(name, secret)| (name.clone(), secret.mark())).collect();
    let masker = Masker::of(&platform.secrets);
    let unchanged = UnchangedFiles::of(&platform, &inventory, &|text| masker.mask(text));
    let mut snapshot = Snapshot::new(platform.cluster.clone(), marks, inventory).with_opened(opened);
    snapshot.unchanged = unchanged;
    artifact::write_whole(out, snapshot.to_json().as_bytes()).map_err(|error| CliError::new(error.to_string()))?;
    let hosts = &snapshot.inventory.hosts;
    terminal.print(&format!("{}: {}\n", out.display(), count(hosts.len(), "host")));
    let unobserved: Vec<&HostName> =
        hosts.iter().filter(|(_, host)| host.seen().is_none()).map(|(name, _)| name).collect();
    if unobserved.is_empty() {
        return Ok(Exit::Done);
    }
    Err(CliError::new(format!("not observed: {}", render::hosts(unobserved))).exiting(Exit::Unobserved))
}
