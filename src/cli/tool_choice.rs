//! Which tool `esapply tool` means, and beside which instance it runs.

use super::error::CliError;
use super::exit::Exit;
use super::terminal::Terminal;
use crate::desired::Instance;
use crate::diag::nearest;
use crate::host::{Connections, ProcessState, Question};
use crate::inventory::printable;
use crate::model::{Name, Tool};
use indexmap::IndexMap;
use std::collections::BTreeSet;
use std::fmt::Write as _;

/// Longest message of a host or service, in characters.
const MESSAGE: usize = 300;

/// The tools of the instances that an operator has named.
pub(super) struct ServiceTools<'a> {
    target: &'a str,
    instances: Vec<&'a Instance>,
    tools: IndexMap<&'a Name, &'a Tool>,
}

impl<'a> ServiceTools<'a> {
    /// Refuses instances of several services, and those without a tool.
    pub(super) fn of(target: &'a str, instances: Vec<&'a Instance>) -> Result<Self, CliError> {
        let services: BTreeSet<&str> = instances.iter().map(|instance| instance.service.as_str()).collect();
        if services.len() > 1 {
            let help = format!("name one of {}", Vec::from_iter(services).join(", "));
            return Err(CliError::with_help(format!("`{target}` has several services"), help));
        }
        let tools: IndexMap<_, _> = instances.iter().copied().flat_map(Instance::tools).collect();
        if tools.is_empty() {
            let help = if instances.iter().all(|instance| instance.module.tools.is_empty()) {
                "its module declares none. If that is pinned from an earlier release: esplan lock --update-modules"
            } else {
                "name another role of the service"
            };
            return Err(CliError::with_help(format!("`{target}` has no tools"), help));
        }
        Ok(Self { target, instances, tools })
    }

    /// A line for each tool.
    pub(super) fn list(&self) -> String {
        let width = self.tools.keys().map(|name| name.as_str().len()).max().unwrap_or_default();
        let mut text = String::new();
        for (name, tool) in &self.tools {
            _ = writeln!(text, "{:width$}  {}", name.as_str(), printable(&tool.doc, MESSAGE));
        }
        text
    }

    pub(super) fn named(&self, wanted: &str) -> Result<(&'a Name, &'a Tool), CliError> {
        let found = self.tools.iter().find(|(name, _)| name.as_str() == wanted);
        found.map(|(name, tool)| (*name, *tool)).ok_or_else(|| {
            let names: Vec<&str> = self.tools.keys().map(|name| name.as_str()).collect();
            let help = match nearest(wanted, names.iter().copied()) {
                Some(nearest) => format!("did you mean `{nearest}`?"),
                None => format!("name one of {}", names.join(", ")),
            };
            CliError::with_help(format!("{} has no tool `{wanted}`", self.target), help)
        })
    }

    /// The first instance that serves. If none does, the first one that runs: the tool may show what is wrong with it.
    pub(super) async fn instance_for(
        &self,
        name: &Name,
        tool: &Tool,
        connections: &impl Connections,
        terminal: &Terminal,
    ) -> Result<&'a Instance, CliError> {
        let has_tool = |instance: &&Instance| instance.tools().any(|(own, _)| own == name);
        let candidates: Vec<&Instance> = self.instances.iter().copied().filter(has_tool).collect();
        let (mut running, mut is_any_reached) = (None, false);
        for instance in candidates.iter().copied().take(if tool.one_instance { 1 } else { usize::MAX }) {
            let Some(host) = connections.host(&instance.id.host) else { continue };
            let state = host.process_state(instance).await;
            is_any_reached |= state.is_ok();
            let why = match state {
                Err(error) => error.message,
                Ok(ProcessState::Down { .. }) => "it does not run".to_owned(),
                Ok(ProcessState::Running { .. }) => {
                    let verdict = connections.services().ask(&Question::Ready(instance.id.clone())).await;
                    if verdict.holds() {
                        return Ok(instance);
                    }
                    running = running.or(Some(instance));
                    verdict.says
                }
            };
            terminal.complain(&format!("note: {} does not serve: {}\n", instance.id, printable(&why, MESSAGE)));
        }
        running.ok_or_else(|| {
            let help = match candidates.get(1).filter(|_| tool.one_instance) {
                Some(other) => {
                    format!("each instance has its own data; name another one: esapply tool {} {name}", other.id)
                }
                None => format!("look for the cause: esplan logs {} --errors", self.target),
            };
            let error = CliError::with_help(format!("no running instance was found, so `{name}` was not run"), help);
            error.exiting(if is_any_reached { Exit::Unhealthy } else { Exit::Unobserved })
        })
    }
}
