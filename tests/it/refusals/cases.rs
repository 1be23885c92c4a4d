//! The cases, and the platform that they change.

use super::table::MODULES;
use crate::effects::{CLUSTER, hosts_of};
use es_cluster::desired::Platform;
use es_cluster::inventory::{HostObservation, InstanceObservation, Inventory, Observation, ProcessObservation};
use es_cluster::model::{Digest, Module, Version};
use es_cluster::plan::{PlanOptions, Target};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// How a case differs from a platform on which everything is as declared.
type Change = Box<dyn Fn(&mut Platform, &mut Inventory)>;

/// The effect of a rule that is broken.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Says {
    /// The plan is refused.
    No,
    /// A warning about a condition that passes by itself: the plan waits for it.
    Waits,
    /// A warning about something optional.
    Wish,
    /// Before a later phase of a change a step asks the service, which alone can tell.
    Asked,
}

/// A way to break a rule.
pub(super) struct Case {
    /// The rule, as the table of rules calls it.
    pub(super) rule: String,
    /// The name of the refusal.
    pub(super) name: String,
    /// Selects one of the messages with that name.
    pub(super) of: Box<dyn Fn(&str) -> bool>,
    /// The effect.
    pub(super) says: Says,
    /// For a requirement: the role that has it, and what it requires.
    pub(super) by: Option<(String, String)>,
    /// The nearest case that is not refused: in words, and as a cluster file.
    pub(super) beside: Option<(String, String)>,
    /// The cluster file; `None` for the usual one.
    pub(super) declared: Option<String>,
    /// The cluster file with which the platform was converged, if that was another one.
    pub(super) had: Option<String>,
    /// How the hosts differ from the converged platform.
    pub(super) change: Change,
    /// The options of the plan.
    pub(super) options: Box<dyn Fn(&Platform) -> PlanOptions>,
}

impl Case {
    pub(super) fn new(rule: impl Into<String>, name: impl Into<String>) -> Self {
        Self {
            rule: rule.into(),
            name: name.into(),
            of: Box::new(|_| true),
            says: Says::No,
            by: None,
            beside: None,
            declared: None,
            had: None,
            change: Box::new(|_, _| {}),
            options: Box::new(|_| PlanOptions::default()),
        }
    }

    pub(super) fn declaring(self, platform: &ClusterText) -> Self {
        Self { declared: Some(platform.text()), ..self }
    }

    /// Declares this platform, unless the case has one of its own.
    pub(super) fn or_declaring(self, platform: &ClusterText) -> Self {
        if self.declared.is_some() { self } else { self.declaring(platform) }
    }

    pub(super) fn having(self, platform: &ClusterText) -> Self {
        Self { had: Some(platform.text()), ..self }
    }

    pub(super) fn when(self, change: impl Fn(&mut Platform, &mut Inventory) + 'static) -> Self {
        Self { change: Box::new(change), ..self }
    }

    pub(super) fn asking(self, options: impl Fn(&Platform) -> PlanOptions + 'static) -> Self {
        Self { options: Box::new(options), ..self }
    }

    pub(super) fn about(self, of: impl Fn(&str) -> bool + 'static) -> Self {
        Self { of: Box::new(of), ..self }
    }

    pub(super) fn beside(self, what: String, platform: &ClusterText) -> Self {
        Self { beside: Some((what, platform.text())), ..self }
    }
}

/// The parts of the platform's file: the text before its versions, the versions by module, in quotes, and the text after
/// them.
fn parts() -> (&'static str, BTreeMap<&'static str, &'static str>, &'static str) {
    let (head, rest) = CLUSTER.split_once("versions {").expect("versions");
    let (versions, rest) = rest.split_once('}').expect("the end of versions");
    let words = versions.split([';', '\n']).map(str::trim).filter(|line| !line.is_empty());
    (head, words.filter_map(|line| line.split_once(' ')).collect(), rest)
}

/// The platform's version of a module.
pub(super) fn usual(module: &str) -> String {
    let (_, versions, _) = parts();
    versions.get(module).unwrap_or_else(|| panic!("no version of {module}")).trim_matches('"').to_owned()
}

/// A cluster file. The modules that it names are on three hosts. The services that they use are on one, and so is a
/// bystander.
#[derive(Default, Clone)]
pub(super) struct ClusterText {
    /// Versions by module, with the text behind them.
    pub(super) versions: BTreeMap<String, String>,
    /// Parameters by module.
    pub(super) roles: BTreeMap<String, String>,
    /// Hosts by module.
    pub(super) hosts: BTreeMap<String, String>,
    /// Replacements in the finished text.
    pub(super) instead: Vec<(String, String)>,
}

impl ClusterText {
    /// The modules with their usual versions and parameters.
    pub(super) fn of(modules: &[&str]) -> Self {
        modules.iter().fold(Self::default(), |text, module| text.role(module, ""))
    }

    pub(super) fn version(mut self, module: &str, version: &str) -> Self {
        self.versions.insert(module.to_owned(), format!("\"{version}\""));
        self
    }

    pub(super) fn role(mut self, module: &str, params: &str) -> Self {
        self.roles.insert(module.to_owned(), params.to_owned());
        self
    }

    pub(super) fn on(mut self, module: &str, hosts: &str) -> Self {
        self.hosts.insert(module.to_owned(), hosts.to_owned());
        self
    }

    pub(super) fn in_a_zone(mut self) -> Self {
        self.instead.push((crate::effects::HOSTS.to_owned(), crate::effects::ZONED_HOSTS.to_owned()));
        self
    }

    fn modules(&self) -> BTreeSet<&str> {
        let named = self.versions.keys().chain(self.roles.keys()).chain(self.hosts.keys());
        let mut waiting: Vec<&str> = named.map(String::as_str).chain(["redis"]).collect();
        let mut modules = BTreeSet::new();
        while let Some(name) = waiting.pop() {
            if modules.insert(name) {
                waiting.extend(used_by(name));
            }
        }
        modules
    }

    pub(super) fn text(&self) -> String {
        let (head, mut said, rest): (_, BTreeMap<&str, &str>, _) = parts();
        let mut text = format!("{head}versions {{");
        // The flow needs a Kafka whose topics es_cluster can make.
        if self.modules().iter().any(|name| matches!(*name, "shipper" | "indexer")) {
            said.insert("kafka", "\"2.3.1\"");
        }
        said.extend(self.versions.iter().map(|(module, version)| (module.as_str(), version.as_str())));
        for (module, version) in said {
            _ = writeln!(text, "    {module} {version}");
        }
        _ = writeln!(text, "}}{rest}");
        // An exporter needs its service on each of its hosts.
        let has_exporter = self.modules().iter().any(|name| name.ends_with("-exporter"));
        for name in self.modules() {
            let module = module_named(name);
            if module.process.is_none() && module.jobs.is_empty() {
                continue;
            }
            let (own_lines, hosts) = beside_others(name);
            let given = self.roles.get(name).map_or("", String::as_str);
            let own_lines = own_lines.iter().filter(|line| !given.contains(line.split(' ').next().unwrap_or_default()));
            let mut params = own_lines.copied().collect::<Vec<_>>().join("; ");
            if !params.is_empty() {
                params.push_str("; ");
            }
            params.push_str(given);
            let params = if params.is_empty() { params } else { format!(" {{ {params} }}") };
            if name == "supervisord" && params.is_empty() {
                continue;
            }
            let is_named = self.versions.contains_key(name) || self.roles.contains_key(name);
            let hosts = match self.hosts.get(name) {
                Some(given) => given,
                None if is_named || has_exporter => hosts,
                None => "node1",
            };
            _ = writeln!(text, "    {name} on=\"{hosts}\"{params}");
        }
        text.push_str("}\n");
        self.instead.iter().fold(text, |text, (old, new)| text.replace(old, new))
    }
}

fn module_named(name: &str) -> &'static Module {
    MODULES.iter().find(|module| module.name.as_str() == name).unwrap_or_else(|| panic!("no module {name}"))
}

/// The modules of the services that a module is a client of.
fn used_by(module: &str) -> Vec<&'static str> {
    match module {
        // It finds its upstream in `services`.
        "nginx" => vec!["kibana"],
        "nginx-exporter" => vec!["nginx"],
        _ => module_named(module).uses.iter().filter_map(|used| Some(used.modules.first()?.as_str())).collect(),
    }
}

/// The lines that a module needs, such as ports whose usual ones another module has, and its hosts.
fn beside_others(module: &str) -> (&'static [&'static str], &'static str) {
    match module {
        "opensearch" => (&["http-port 9220", "transport-port 9320"], "node[1-3]"),
        "opensearch-dashboards" => (&["port 5602"], "node[1-3]"),
        "alertmanager" => (&[r#"webhook "ops" url="http://10.0.0.9/""#], "node[1-3]"),
        "search-exporter" => (&[r#"for-role "opensearch""#], "node[1-3]"),
        "redis-exporter" => (&[r#"for-role "redis""#], "node[1-3]"),
        "nginx-exporter" => (&[r#"for-role "nginx""#], "node[1-3]"),
        _ => (&[], hosts_of(module)),
    }
}

/// Two files in which one module takes the place of another, alone on the platform: before, and now.
pub(super) fn taking_over(module: &str, from: &Version, to: &str) -> (String, String) {
    let (earlier, number) = from.as_str().split_once(' ').expect("a version of earlier software");
    let (head, _, rest) = parts();
    let text = |used: &str, version: &str| {
        let versions = format!("versions {{ supervisord \"4.3.0\"; jdk \"11.0.13\"; {used} {version}; }}");
        format!("{head}{versions}{rest}    {used} on=\"node[1-3]\"\n}}\n")
    };
    let now = format!("\"{to}\" continues=\"{earlier}\"");
    (text(earlier, &format!("\"{number}\"")), text(module, &now))
}

/// The observation of a host, to be changed.
pub(super) fn at<'a>(inventory: &'a mut Inventory, host: &str) -> &'a mut HostObservation {
    match inventory.hosts.iter_mut().find(|(name, _)| name.as_str() == host) {
        Some((_, Observation::Seen(seen))) => seen,
        _ => panic!("{host} is observed"),
    }
}

/// The observation of an instance, to be changed.
pub(super) fn of<'a>(inventory: &'a mut Inventory, role: &str, host: &str) -> &'a mut InstanceObservation {
    at(inventory, host).instances.get_mut(role).unwrap_or_else(|| panic!("{role}@{host}"))
}

/// Makes an instance run an older generation than the one on disk, so that it restarts.
pub(super) fn restart_pending(inventory: &mut Inventory, role: &str, host: &str) {
    if let ProcessObservation::Running(running) = &mut of(inventory, role, host).process {
        running.restart_generation = Digest::of(b"older");
    }
}

/// Makes these instances removed ones: they run, and are not declared.
pub(super) fn leave(platform: &mut Platform, inventory: &mut Inventory, ids: &[&str]) {
    for id in ids {
        let id = platform.declared.keys().find(|known| known.to_string() == *id).expect("declared").clone();
        let one = platform.declared.remove(&id).expect("declared");
        platform.services.get_mut(&one.service).expect("its service").instances.retain(|other| *other != id);
        of(inventory, id.role.as_str(), id.host.as_str()).about = Some(one.about());
    }
    let find = |name: &_| MODULES.iter().find(|module| module.name.value == *name).cloned();
    *platform = platform.clone().with_observed(inventory, &find, None);
}

/// Options that plan without these hosts.
pub(super) fn without(hosts: &[&str]) -> PlanOptions {
    let names = hosts.iter().map(|host| es_cluster::model::HostName::new(host).expect("a host"));
    PlanOptions { without: names.collect(), ..PlanOptions::default() }
}

/// Options that select this target alone.
pub(super) fn only(target: &str, platform: &Platform) -> PlanOptions {
    PlanOptions { only: vec![Target::parse(target, platform).expect("a target")], ..PlanOptions::default() }
}
