//! Lines of crontabs → schedules of jobs. The commands may contain passwords, so only a number that can't be one is copied.

use super::role::ImportedRole;
use super::written::quoted;
use crate::model::{HostName, ImportCron, Module, ParamType};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Whether a file is a crontab, by its path.
pub fn is_crontab(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    let ends = name.rsplit('.').next().unwrap_or(name);
    matches!(ends, "cron" | "crontab") || path.split('/').any(|part| part == "cron.d")
}

/// A line that starts a command.
struct CronLine<'t> {
    /// `conf/crontab:3`.
    place: String,
    /// The properties of a schedule; `None` if a schedule can't have these times.
    times: Option<String>,
    command: &'t str,
}

/// The roles for the jobs that the lines start. Their hosts are those of the services that the jobs need.
pub(super) fn roles<'m>(
    crontabs: &BTreeMap<String, String>,
    modules: &'m [Arc<Module>],
    drafts: &[ImportedRole<'m>],
    hosts: &BTreeSet<HostName>,
    notes: &mut Vec<String>,
) -> Vec<ImportedRole<'m>> {
    let mut roles: BTreeMap<&str, ImportedRole<'m>> = BTreeMap::new();
    for (path, text) in crontabs {
        for line in lines(path, text) {
            let Some((module, cron)) = job(&line, modules) else {
                let help = "no module has a job for this line: write a module with it, or keep the line";
                notes.push(format!("{}: {help}", line.place));
                continue;
            };
            let what = format!("{}: the job `{}` of {} does this", line.place, cron.job, module.name.value);
            let param = cron.param.as_ref().map(|param| (param, value(&line, module, cron)));
            match (line.times, param) {
                (None, _) => notes.push(format!("{what}, but no schedule has these times: choose `at` or `every`")),
                (Some(times), Some((param, None))) => {
                    notes.push(format!("{what}: set `{param}` in its role, and add schedule \"{}\" {times}", cron.job));
                }
                (Some(times), param) => {
                    let role = roles.entry(module.name.as_str()).or_insert_with(|| role(module, cron, drafts, hosts));
                    if let Some((param, Some(value))) = param {
                        role.common.lines.insert(param.to_string(), format!("{param} {value}"));
                    }
                    role.common
                        .lines
                        .insert(format!("schedule {}", cron.job), format!("schedule \"{}\" {times}", cron.job));
                }
            }
        }
    }
    roles.into_values().collect()
}

fn role<'m>(
    module: &'m Module,
    cron: &ImportCron,
    drafts: &[ImportedRole<'m>],
    hosts: &BTreeSet<HostName>,
) -> ImportedRole<'m> {
    let needs = module.jobs.get(&cron.job).map_or_default(|job| &job.needs[..]);
    let is_needed = |draft: &&ImportedRole<'_>| needs.iter().any(|need| need.value == draft.module.name.value);
    let near: BTreeSet<HostName> = drafts.iter().filter(is_needed).flat_map(|draft| draft.hosts.clone()).collect();
    ImportedRole::new(
        module,
        None,
        if near.is_empty() { hosts.iter().cloned().collect() } else { near.into_iter().collect() },
    )
}

/// The value of the rule's parameter, as written in `cluster.kdl`.
fn value(line: &CronLine<'_>, module: &Module, cron: &ImportCron) -> Option<String> {
    let takes_number =
        module.params.get(cron.param.as_ref()?).is_some_and(|param| matches!(param.kind, ParamType::Int { .. }));
    cron.value.as_deref().map(quoted).or_else(|| only_number(line.command).filter(|_| takes_number))
}

/// The one whole number of a command. The value of an option, and one of several numbers, may be a password.
fn only_number(command: &str) -> Option<String> {
    let words: Vec<&str> = command.split_whitespace().collect();
    let is_number = |word: &str| word.parse::<u32>().is_ok();
    let mut numbers = words.iter().enumerate().filter(|(_, word)| is_number(word));
    let ((place, number), None) = (numbers.next()?, numbers.next()) else { return None };
    let is_value = place.checked_sub(1).is_some_and(|before| words[before].starts_with('-'));
    (!is_value).then(|| (*number).to_owned())
}

/// The first job whose words are all in the command.
fn job<'m>(line: &CronLine<'_>, modules: &'m [Arc<Module>]) -> Option<(&'m Module, &'m ImportCron)> {
    let command = line.command.to_ascii_lowercase();
    let rules = modules.iter().flat_map(|module| {
        let crons = module.import.iter().flat_map(|import| &import.crons);
        crons.map(move |cron| (module.as_ref(), cron))
    });
    let mut matching = rules.filter(|(_, cron)| cron.words.iter().all(|word| command.contains(word.as_str())));
    matching.next()
}

fn lines<'t>(path: &str, text: &'t str) -> Vec<CronLine<'t>> {
    let mut timezone = String::new();
    let mut lines = Vec::new();
    for (number, line) in text.lines().enumerate() {
        let line = line.trim();
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let fields: Vec<&str> = line.split_whitespace().collect();
        if let Some((name, value)) = line.split_once('=').filter(|(name, _)| !name.trim().contains(char::is_whitespace))
        {
            if name.trim() == "CRON_TZ" {
                timezone = format!(" timezone=\"{}\"", value.trim().trim_matches(['"', '\'']));
            }
            continue;
        }
        let count = if line.starts_with('@') { 1 } else { 5 };
        let times = times(fields.get(..count).unwrap_or_default());
        let times = times.map(|times| if times.starts_with("at=") { times + &timezone } else { times });
        let command =
            (0..count).fold(line, |rest, _| rest.trim_start().split_once(char::is_whitespace).unwrap_or_default().1);
        lines.push(CronLine { place: format!("{path}:{}", number + 1), times, command });
    }
    lines
}

/// The times of a line as properties of a schedule.
fn times(fields: &[&str]) -> Option<String> {
    let number = |text: &str, most: u32| text.parse::<u32>().ok().filter(|number| *number <= most);
    let step = |text: &str, whole: u32| {
        let step = if text == "*" { Some(1) } else { text.strip_prefix("*/").and_then(|step| number(step, whole)) };
        step.filter(|step| *step > 0 && whole.is_multiple_of(*step))
    };
    match fields {
        ["@daily" | "@midnight"] => Some("at=\"00:00\"".to_owned()),
        ["@hourly"] => Some("every=\"1h\"".to_owned()),
        [minute, hour, "*", "*", "*"] => match (number(minute, 59), number(hour, 23)) {
            (Some(minute), Some(hour)) => Some(format!("at=\"{hour:02}:{minute:02}\"")),
            (Some(_), None) => step(hour, 24).map(|hours| format!("every=\"{hours}h\"")),
            (None, _) => step(minute, 60).filter(|_| *hour == "*").map(|minutes| format!("every=\"{minutes}m\"")),
        },
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::{only_number, times};

    #[test]
    fn a_number_that_may_be_a_password_is_not_copied() {
        assert_eq!(only_number("/opt/delete.sh 30 --password=12345").as_deref(), Some("30"));
        for command in ["/opt/delete.sh --password 12345", "/opt/delete.sh 12345 30", "/opt/delete.sh"] {
            assert_eq!(only_number(command), None, "{command}");
        }
    }

    #[test]
    fn the_times_of_a_crontab_become_a_schedule_or_nothing() {
        let read = |line: &str| times(&line.split(' ').collect::<Vec<_>>());
        assert_eq!(read("7 2 * * *").as_deref(), Some("at=\"02:07\""));
        assert_eq!(read("*/15 * * * *").as_deref(), Some("every=\"15m\""));
        assert_eq!(read("0 */6 * * *").as_deref(), Some("every=\"6h\""));
        assert_eq!(read("@hourly").as_deref(), Some("every=\"1h\""));
        for line in ["0 4 * * 0", "*/7 * * * *", "0 2,14 * * *", "0 */5 * * *", "@reboot"] {
            assert_eq!(read(line), None, "{line}");
        }
    }
}
