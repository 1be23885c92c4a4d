//! What a module offers and what it does, in words: the text of `esplan explain MODULE`.

mod long_expressions;
mod page;
mod places;
mod sentences;

use super::words::{and, duration};
use crate::diag::Sources;
use crate::model::{FileContent, Gate, Module, OnChange, Param, Per, Strategy};
use page::ExplainPage;
use sentences::{
    about, default, heartbeats, hook, inline, kind, membership, phase_of, requirement, settled, source, syntax,
};

/// What the operator of a service needs to know of its module, as plain text. `verbose` adds long expressions,
/// and those of conditions that the module also has in words. `sources` has the texts of the module.
pub fn explain(module: &Module, sources: &Sources, verbose: bool) -> String {
    let mut page = ExplainPage::new(verbose);
    page.line(0, &format!("{}: {}", module.name.value, module.doc));
    params(&mut page, module);
    requires(&mut page, module);
    software(&mut page, module);
    files(&mut page, module);
    process(&mut page, module);
    connection(&mut page, module);
    gates(&mut page, module);
    if module.process.is_some() {
        change(&mut page, module);
    }
    jobs(&mut page, module);
    if !module.alerts.is_empty() {
        page.head("Alerts, where metrics are collected");
        module.alerts.iter().for_each(|rule| page.line(2, &sentences::alert(rule)));
    }
    let places = places::rows(module, sources);
    if !places.is_empty() {
        page.head("Where its gates and rules are written");
        page.rows(&places);
    }
    page.finish()
}

/// The file and line of the gate or rule with this name, and what its probes ask; `None` if the module has none.
pub fn explain_rule(module: &Module, sources: &Sources, name: &str, verbose: bool) -> Option<String> {
    let mut places = places::rows(module, sources);
    places.retain(|row| row.first().is_some_and(|first| first == name));
    let mut page = ExplainPage::new(verbose);
    page.rows(&places);
    for (_, gate) in places::gates(module).filter(|(gate, _)| *gate == name) {
        lines(&mut page, gate);
    }
    for (_, rule) in places::safety_rules(module).filter(|(_, rule)| rule.name.as_str() == name) {
        page.condition(2, "", &rule.probe);
    }
    (!places.is_empty()).then(|| page.finish())
}

fn params(page: &mut ExplainPage, module: &Module) {
    if module.params.is_empty() {
        return;
    }
    page.head("Parameters");
    let row = |(name, param): (&crate::model::Name, &Param)| {
        vec![name.to_string(), kind(&param.kind), default(param), about(param)]
    };
    let rows: Vec<Vec<String>> = module.params.iter().map(row).collect();
    page.rows(&rows);
}

fn connection(page: &mut ExplainPage, module: &Module) {
    let Some(connection) = &module.connection else { return };
    page.head("Connection");
    if let Some(tls) = &connection.tls {
        let name = tls.name.as_ref().map_or("its address", |name| name.0.value.as_str());
        let when = page.when_some(tls.when.as_ref());
        let ca = tls.ca.as_ref().map_or("tls", |param| param.as_str());
        page.line(2, &format!("over TLS{when}: a certificate of a CA in `{ca}`, for {name}"));
    }
    if let Some(auth) = &connection.auth {
        let login = if auth.user.is_some() { "a user with the secret of" } else { "the token in" };
        let fallback = auth.fallback.as_ref().map_or_default(|param| format!(" or else `{param}`"));
        page.line(2, &format!("as {login} `{}`{fallback}{}", auth.secret, page.when_some(auth.when.as_ref())));
    }
    for login in &connection.logins {
        page.line(2, &format!("after `{}`{}", login.send.0.value, page.when_some(login.when.as_ref())));
    }
}

fn requires(page: &mut ExplainPage, module: &Module) {
    let keys = module.free_config.as_ref().is_some_and(|free| !free.refused.is_empty());
    if !module.requires.is_empty() || !module.compat.is_empty() || !module.upgrade.steps.is_empty() || keys {
        page.head("Works with");
    }
    for need in &module.requires {
        if need.rows.is_empty() {
            page.line(2, &format!("{}, any version", need.module.value));
        }
        for row in &need.rows {
            page.line(2, &format!("{} {}{}", need.module.value, requirement(row), page.when_some(row.when.as_ref())));
        }
    }
    for step in &module.upgrade.steps {
        let through =
            step.through.as_ref().map_or_else(String::new, |through| format!("; {through} comes between them"));
        let says = step.says.0.value.replace("{{ from }}", "FROM").replace("{{ to }}", "TO");
        page.line(2, &format!("refuses some upgrades from FROM to TO: {says}{through} ({})", step.name));
        page.expression(&step.when);
    }
    for rule in module.free_config.iter().flat_map(|free| &free.refused) {
        page.line(2, &format!("not with {} in `config`{} ({})", and(&rule.keys), page.when(&rule.when), rule.name));
    }
    for rule in &module.compat {
        let says = rule.says.0.value.replace("{{ version }}", "VERSION").replace("{{ other }}", "OTHER");
        page.line(2, &format!("{}, unless {says} ({})", rule.with.value, rule.name));
        page.expression(&rule.must);
    }
}

fn software(page: &mut ExplainPage, module: &Module) {
    if let Some(artifact) = &module.artifact {
        page.head("Software, from the first of these that has it");
        let mut sources: Vec<String> = artifact.sources.iter().map(source).collect();
        sources.dedup(); // some differ only in the folder inside the archive
        for source in &sources {
            page.line(2, source);
        }
    }
    if let Some(plugins) = &module.plugins {
        page.head(&format!("Plugins, into {}", plugins.into.0.value));
        plugins.sources.iter().for_each(|one| page.line(2, &source(one)));
        if let Some(accepts) = &plugins.accepts {
            page.line(2, &format!("taken only when {}", inline(accepts)));
        }
    }
}

fn files(page: &mut ExplainPage, module: &Module) {
    if !module.files.is_empty() {
        page.head("Files, and what a change of each causes");
    }
    let mut rows = Vec::new();
    for file in &module.files {
        let change = match file.on_change {
            OnChange::Restart => "restart",
            OnChange::Reload => "reload",
            OnChange::Nothing => "nothing",
        };
        let mut notes = Vec::new();
        if let FileContent::TemplateFile(name) = &file.content
            && *name != file.path.0.value
        {
            notes.push(format!("from {name}"));
        }
        if let FileContent::Given(param) = &file.content {
            notes.push(format!("a folder with the files of {param}"));
        }
        if matches!(file.content, FileContent::ScheduledJobs) {
            notes.push("a folder with the scheduled jobs of the host".to_owned());
        }
        if file.identity {
            notes.push("identifies the data beside it: written once, never replaced".to_owned());
        }
        if let Some(when) = &file.when {
            notes.push(format!("only when {}", inline(when)));
        }
        if module.free_config.as_ref().is_some_and(|free| free.file == file.path.0.value) {
            notes.push(format!("free `config {{ … }}` of a role goes here{}", syntax(module)));
        }
        rows.push(vec![file.path.0.value.clone(), change.to_owned(), notes.join("; ")]);
    }
    for name in &module.service_owned {
        rows.push(vec![name.clone(), "nothing".to_owned(), "written by the service itself, carried along".to_owned()]);
    }
    page.rows(&rows);
}

fn process(page: &mut ExplainPage, module: &Module) {
    if let Some(process) = &module.process {
        page.head("Process");
        let words: Vec<&str> = process.command.iter().map(|word| word.0.as_str()).collect();
        page.line(2, &format!("runs {}", words.join(" ")));
        if !process.first_start.is_empty() {
            let words: Vec<&str> = process.first_start.iter().map(|word| word.0.as_str()).collect();
            page.line(2, &format!("with {} when the service starts for the first time", words.join(" ")));
        }
        if !process.check.is_empty() {
            let words: Vec<&str> = process.check.iter().map(|word| word.0.as_str()).collect();
            page.line(2, &format!("tests its files with {} before anything is switched", words.join(" ")));
        }
        page.line(
            2,
            &format!("stops on {} within {}; never forced", process.stop_signal, duration(process.stop_within)),
        );
        if let Some(signal) = &process.reload_signal {
            page.line(2, &format!("reads its files again on {signal}"));
        }
        if !process.reload_command.is_empty() {
            let words: Vec<&str> = process.reload_command.iter().map(|word| word.0.as_str()).collect();
            page.line(2, &format!("reads its files again after {}", words.join(" ")));
        }
    }
    for need in &module.host.needs {
        let when = page.when_some(need.when.as_ref());
        let verb = if need.wish { "wishes" } else { "needs" };
        page.line(2, &format!("{verb} {} {} on the host{when}", need.kind.name(), need.kind.wants()));
    }
    for python in &module.host.pythons {
        let (path, when) = (inline(&python.path), page.when_some(python.when.as_ref()));
        page.line(2, &format!("needs Python {} or later at {path} on the host{when}", python.oldest()));
    }
    if let Some(memory) = &module.host.memory {
        page.line(2, &format!("takes {} bytes of memory", inline(memory)));
    }
    if let Some(quorum) = &module.quorum {
        page.line(2, &format!("instances vote when {}; more than half of the voters stay up", inline(quorum)));
    }
}

fn gates(page: &mut ExplainPage, module: &Module) {
    let gates = [
        ("Ready: this instance serves", &module.ready),
        ("Healthy: the service is well enough to go on", &module.healthy),
        ("Converged: the service's final state", &module.converged),
    ];
    for (title, gate) in gates {
        if let Some(gate) = gate {
            page.head(&format!("{title} (waits at most {} without progress)", duration(gate.within)));
            lines(page, gate);
        }
    }
    if !module.safe_to_stop.is_empty() {
        page.head("Safe to stop: each of these must hold before an instance is stopped");
    }
    for rule in &module.safe_to_stop {
        page.condition(2, &format!("{}: ", rule.name), &rule.probe);
    }
}

fn lines(page: &mut ExplainPage, gate: &Gate) {
    gate.probes.iter().for_each(|one| page.condition(2, "", one));
    gate.heartbeats.iter().for_each(|carried| page.line(2, heartbeats(carried.from)));
}

fn change(page: &mut ExplainPage, module: &Module) {
    page.head("A change");
    page.line(2, &match module.strategy {
        Strategy::Rolling => "goes from instance to instance".to_owned(),
        Strategy::Recreate { on_version_only: true } => {
            "of the version stops all instances before the first one starts; any other goes from instance to instance".to_owned()
        }
        Strategy::Recreate { on_version_only: false } => "stops all instances before the first one starts".to_owned(),
    });
    let rolling = &module.rolling;
    let unit = match rolling.per {
        Per::Instance => "instances",
        Per::Host => "hosts, with all their instances of the service,",
    };
    page.line(2, &format!("at most {} of the {unit} down at once", rolling.max_unavailable));
    let order = &module.order;
    let orders = [("a start", &order.start), ("an upgrade", &order.upgrade), ("another change", &order.change)];
    for (what, tiers) in orders {
        if !tiers.is_empty() {
            page.line(2, &format!("tiers at {what}: {}", tiers.join(", then ")));
        }
    }
    for used in &module.uses {
        let names: Vec<&str> = used.modules.iter().map(|name| name.as_str()).collect();
        let condition = if used.optional { ", if it is declared" } else { "" };
        page.line(2, &format!("is a client of {}{condition}", names.join(" or ")));
    }
    let (unneeded, needed): (Vec<_>, Vec<_>) =
        module.after.iter().partition(|name| module.changes_after.contains(name));
    for (verb, others) in [("starts", needed), ("changes", unneeded)].iter().filter(|(_, others)| !others.is_empty()) {
        let names: Vec<String> = others.iter().map(|name| name.value.to_string()).collect();
        page.line(2, &format!("{verb} after {}", and(&names)));
    }
    for last in &rolling.last {
        page.condition(2, "the last one is the instance for which this holds: ", last);
    }
    rolling.before_stop.iter().for_each(|one| page.line(2, &format!("before a stop: {}", hook(one))));
    rolling.after_ready.iter().for_each(|one| page.line(2, &format!("once ready: {}", hook(one))));
    rolling.after_healthy.iter().for_each(|one| page.line(2, &format!("once healthy: {}", hook(one))));
    if let Some(no_return) = &rolling.no_return {
        page.line(2, &format!("no way back for an instance that has started, when {}", inline(no_return)));
    }
    for (phases, phase) in module.phases.iter().flat_map(|all| all.list.iter().map(move |one| (all, one))) {
        page.line(2, &phase_of(phases, phase));
        for rule in &phase.before {
            let when = page.when_some(rule.when.as_ref());
            page.condition(4, &format!("{}{when}: ", rule.name), &rule.probe);
        }
    }
    if let Some(drain) = &module.drain {
        let when = page.when_some(drain.when.as_ref());
        let ask: Vec<String> = drain.rules.iter().map(|rule| rule.name.to_string()).collect();
        let asked = if ask.is_empty() { String::new() } else { format!(", once {} holds", and(&ask)) };
        let within = duration(drain.within);
        page.line(
            2,
            &format!("an instance is drained before its removal, at most {within} without progress{when}{asked}"),
        );
    }
    for sentence in membership(module) {
        page.line(2, sentence);
    }
    module.settled.iter().for_each(|rule| page.line(2, &settled(module, rule)));
}

fn jobs(page: &mut ExplainPage, module: &Module) {
    if !module.jobs.is_empty() {
        page.head("Jobs, for `esapply run`");
    }
    for (name, job) in &module.jobs {
        let when = page.when_some(job.when.as_ref());
        page.line(2, &format!("{name}: {} At most {}{when}", job.doc, duration(job.within)));
        let needs: Vec<String> = job.needs.iter().map(|need| need.value.to_string()).collect();
        if !needs.is_empty() {
            page.line(4, &format!("works on {}, which must be healthy", and(&needs)));
        }
    }
}
