//! Where the answers to probes come from.

use super::answer::{Answer, ProbeError};
use super::dial::Dial;
use super::exchange::Exchange;
use super::given::GivenAnswers;
use super::rejected_secrets::RejectedSecrets;
use super::request::ProbeRequest;
use super::shared_answers::SharedAnswers;
use super::target::ProbedInstance;
use super::traffic::TrafficWatch;
use crate::desired::Platform;
use crate::inventory::Verdict;
use crate::model::{InstanceId, Probe};
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

/// The running services, or a test case of a module.
#[derive(Clone)]
pub(super) enum ProbeSource {
    Network {
        dial: Arc<dyn Dial>,
        /// Shared by all looks.
        rejected: Arc<RejectedSecrets>,
        /// Answers that several questions of one look need.
        shared: Option<Arc<SharedAnswers>>,
    },
    Case(Arc<GivenAnswers>),
}

impl ProbeSource {
    /// The same source for one look, in which questions share answers.
    pub(super) fn for_one_look(&self) -> Self {
        match self {
            Self::Network { dial, rejected, .. } => {
                Self::Network { dial: Arc::clone(dial), rejected: Arc::clone(rejected), shared: Some(Arc::default()) }
            }
            Self::Case(given) => Self::Case(Arc::clone(given)),
        }
    }

    /// The same source, with a look of its own unless it has one.
    pub(super) fn within_a_look(&self) -> Self {
        if self.look().is_some() { self.clone() } else { self.for_one_look() }
    }

    fn look(&self) -> Option<&SharedAnswers> {
        match self {
            Self::Network { shared, .. } => shared.as_deref(),
            Self::Case(_) => None,
        }
    }

    /// Notes that another instance has answered in place of this one. The further questions of a look do not wait for it.
    pub(super) fn note_late(&self, instance: &InstanceId) {
        if let Some(look) = self.look() {
            look.note_late(instance);
        }
    }

    pub(super) fn is_late(&self, instance: &InstanceId) -> bool {
        self.look().is_some_and(|look| look.is_late(instance))
    }

    pub(super) async fn answer(
        &self,
        platform: &Platform,
        target: ProbedInstance<'_>,
        probe: &Probe,
        request: &ProbeRequest,
        watch: &TrafficWatch,
    ) -> Result<Answer, ProbeError> {
        match self {
            Self::Network { dial, rejected, shared } => {
                let exchange =
                    Exchange { platform, dial: &**dial, rejected, target, parse: probe.parse, within: probe.timeout };
                let Some(look) = shared.as_ref().filter(|_| ProbeRequest::only_reads(probe)) else {
                    return exchange.answer(request, watch.get_or_init(Arc::default)).await;
                };
                let request = look.request(&exchange, request);
                watch.get_or_init(|| Arc::clone(&request.traffic));
                look.answer(&exchange, &request).await
            }
            Self::Case(given) => given.answer(target.instance, request, probe.parse),
        }
    }

    /// Tells a case how an answer was judged.
    pub(super) fn judged(&self, probe: &Probe, verdict: Verdict) -> Verdict {
        if let Self::Case(given) = self {
            given.judged(probe, &verdict);
        }
        verdict
    }

    /// Tells a case that its module can't render a request.
    pub(super) fn note_unrendered(&self, error: &ProbeError) {
        if let Self::Case(given) = self {
            given.note_unrendered(error);
        }
    }

    /// The controller's clock in milliseconds since 1970, for expressions over times that services report.
    pub(super) fn now(&self) -> u64 {
        if matches!(self, Self::Case(_)) {
            return GivenAnswers::NOW;
        }
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
    }
}
