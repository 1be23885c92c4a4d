//! Where the answers to probes come from.

use super::answer::{Answer, ProbeError};
use super::dial::Dial;
use super::exchange::Exchange;
use super::given::GivenAnswers;
use super::request::ProbeRequest;
use super::shared_answers::SharedAnswers;
use super::target::ProbedInstance;
use crate::desired::Platform;
use crate::inventory::Verdict;
use crate::model::Probe;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

/// The running services, or a test case of a module.
pub(super) enum ProbeSource {
    Network {
        dial: Arc<dyn Dial>,
        /// Answers that several questions of one look need.
        shared: Option<SharedAnswers>,
    },
    Case(Arc<GivenAnswers>),
}

impl ProbeSource {
    /// The same source for one look, in which questions share answers.
    pub(super) fn for_one_look(&self) -> Self {
        match self {
            Self::Network { dial, .. } => {
                Self::Network { dial: Arc::clone(dial), shared: Some(SharedAnswers::default()) }
            }
            Self::Case(given) => Self::Case(Arc::clone(given)),
        }
    }

    pub(super) async fn answer(
        &self,
        platform: &Platform,
        target: ProbedInstance<'_>,
        probe: &Probe,
        request: &ProbeRequest,
    ) -> Result<Answer, ProbeError> {
        match self {
            Self::Network { dial, shared } => {
                let exchange = Exchange { platform, dial: &**dial, target, parse: probe.parse, within: probe.timeout };
                match shared.as_ref().filter(|_| ProbeRequest::only_reads(probe)) {
                    Some(shared) => shared.answer(&exchange, request).await,
                    None => exchange.answer(request).await,
                }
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

    /// The controller's clock in milliseconds since 1970, for expressions over times that services report.
    pub(super) fn now(&self) -> u64 {
        if matches!(self, Self::Case(_)) {
            return GivenAnswers::NOW;
        }
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
    }
}
