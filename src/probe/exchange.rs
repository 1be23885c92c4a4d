//! One request to one instance, bounded.

use super::answer::{Answer, ProbeError};
use super::connection::{ConnectionWay, ways};
use super::dial::{Dial, ExecLimits, ProgramUser};
use super::rejected_secrets::RejectedSecrets;
use super::request::ProbeRequest;
use super::target::ProbedInstance;
use super::traffic::{CountedStream, Traffic};
use super::{http, kafka, tcp};
use crate::desired::Platform;
use crate::model::Parse;
use crate::remote::Stream;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Most that a program may print, in bytes.
const MAX_PRINTED: usize = 1 << 20;

/// How much longer than the limit of the protocol the whole exchange may take.
const MARGIN: Duration = Duration::from_millis(100);

/// The HTTP status for rejected credentials.
const UNAUTHORIZED: i64 = 401;

/// The way to an instance for one question.
pub(super) struct Exchange<'a> {
    pub(super) platform: &'a Platform,
    pub(super) dial: &'a dyn Dial,
    pub(super) rejected: &'a RejectedSecrets,
    pub(super) target: ProbedInstance<'a>,
    pub(super) parse: Parse,
    /// The limit of each answer, connection included. A large answer gets more while it arrives.
    pub(super) within: Duration,
}

impl Exchange<'_> {
    /// Sends a request, and the one that follows after a success. If the second one fails, its answer is returned.
    pub(super) async fn answer(&self, request: &ProbeRequest, traffic: &Arc<Traffic>) -> Result<Answer, ProbeError> {
        let answer = self.send(request, traffic).await?;
        let Some(further) = request.further().filter(|_| answer.is_plain_success()) else { return Ok(answer) };
        Ok(answer.followed_by(self.send(&further, traffic).await?))
    }

    async fn send(&self, request: &ProbeRequest, traffic: &Arc<Traffic>) -> Result<Answer, ProbeError> {
        let Self { platform, dial, rejected, target, parse, within } = *self;
        let deadline = Instant::now() + within;
        let mut work = pin!(async {
            let Some(port) = request.port() else { return exec(dial, target, request, parse, within).await };
            let mut first_error = None;
            for way in rejected.put_last(&target.instance.id, ways(platform, dial, target, port).await?) {
                let address = way.address.as_ref().unwrap_or(&target.host.address);
                let stream = dial.tcp(&target.host.name, address, port).await?;
                traffic.connected();
                let answer = self.exchange_over(&way, stream, request, deadline, traffic).await;
                match answer.map_err(|error| way.explained(error)) {
                    // It may accept the other value of the secret.
                    Err(error) if error.is_unknown() => {
                        rejected.note(&target.instance.id, &way);
                        first_error.get_or_insert(error);
                    }
                    answer => return answer,
                }
            }
            Err(first_error.unwrap_or_else(|| ProbeError::Request("its module declares no way to connect".to_owned())))
        });
        let mut earned = Duration::ZERO;
        loop {
            match tokio::time::timeout_at(deadline + earned + MARGIN, &mut work).await {
                Ok(answer) => return answer,
                Err(_) if traffic.earned_time() > earned => earned = traffic.earned_time(),
                Err(_) => return Err(ProbeError::TooLong(within + earned)),
            }
        }
    }

    async fn exchange_over(
        &self,
        way: &ConnectionWay,
        stream: Box<dyn Stream>,
        request: &ProbeRequest,
        deadline: Instant,
        traffic: &Arc<Traffic>,
    ) -> Result<Answer, ProbeError> {
        let Self { platform, dial, target, parse, .. } = *self;
        let stream = way.open(stream).await?;
        match request {
            ProbeRequest::Http { http, .. } => {
                let answer = http::exchange(stream, http, way.auth.as_ref(), parse, traffic).await?;
                if way.auth.is_some() && answer.status == Some(UNAUTHORIZED) {
                    return Err(way.refused("401"));
                }
                Ok(answer)
            }
            ProbeRequest::Tcp { line, .. } => tcp::exchange(stream, line.as_deref(), parse, deadline).await,
            ProbeRequest::Kafka { port, extras } => {
                let peers =
                    kafka::BrokerPeers { platform, dial, probed: target.instance, host: target.host, port: *port };
                let stream = Box::new(CountedStream { stream, traffic: Arc::clone(traffic) });
                kafka::exchange(stream, way, extras, &peers).await
            }
            ProbeRequest::Exec { .. } => Err(ProbeError::Request("a program has no port".to_owned())),
        }
    }
}

/// Runs a program. It gets no secrets, because every user of the host can read its arguments.
async fn exec(
    dial: &dyn Dial,
    target: ProbedInstance<'_>,
    request: &ProbeRequest,
    parse: Parse,
    within: Duration,
) -> Result<Answer, ProbeError> {
    let ProbeRequest::Exec { words, input } = request else {
        return Err(ProbeError::Request("the probe has no port".to_owned()));
    };
    let limits = ExecLimits { within, output: MAX_PRINTED };
    let generation = format!("{}/current", target.instance.conf_dir);
    let declared = target.host.account(target.instance.run_as.as_ref());
    let user = ProgramUser { generation: &generation, declared: &declared };
    let printed = dial.exec(&target.host.name, user, words, input.as_deref(), limits).await?;
    let stderr = String::from_utf8_lossy(&printed.stderr).into_owned();
    let answer = Answer { status: Some(printed.code.map_or(-1, i64::from)), stderr, ..Answer::default() };
    Ok(answer.read(&printed.stdout, parse, false))
}
