//! Requests that change a service: those of settings, resources and hooks.

use super::readers::AnswerReaders;
use super::request::ProbeRequest;
use super::scope::ProbeScope;
use super::target::{ProbedInstance, hosts_to_reach};
use crate::host::WriteError;
use crate::model::Probe;

impl ProbeScope<'_> {
    /// Sends the request, unless it has the placeholder of a secret.
    pub(super) async fn write(mut self, probe: &Probe) -> Result<(), WriteError> {
        self.add_marks_of_secrets();
        let verdict = self.verdict(probe).await;
        if verdict.holds() {
            return Ok(());
        }
        Err(match self.of_used_service(probe).as_ref().unwrap_or(&self).rendering_error(probe) {
            Some(why) => WriteError { why, is_permanent: true },
            None => verdict.says.into(),
        })
    }

    /// The first error with its instance, if rendering fails for every member.
    fn rendering_error(&self, probe: &Probe) -> Option<String> {
        let readers = AnswerReaders::of(probe, Some(""));
        let mut first_error = None;
        for &instance in self.members.iter().filter(|member| member.listens_for(probe)) {
            let host = hosts_to_reach(self.platform, instance, self.client.as_ref()).into_iter().next()?;
            let target = ProbedInstance { instance, host: &host };
            let Err(error) = ProbeRequest::render(probe, target, &self.context(instance, readers), readers) else {
                return None;
            };
            first_error.get_or_insert_with(|| format!("{}: {error}", instance.id));
        }
        first_error
    }
}
