//! Tries paths of the network through `paths.py`, which describes the lines.

use super::Transport;
use super::machine::RemoteHost;
use super::python::{LOST, PythonProgram};
use crate::desired::PortAddress;
use crate::host::{ConnectAttempt, FailureKind, HostError, PathTester, TesterGreeting};
use async_trait::async_trait;
use serde::de::DeserializeOwned;
use serde_json::json;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _};

/// Longest answer, in bytes. A collector of metrics has a result for each port of the fleet.
const LONGEST_ANSWER: u64 = 16 << 20;

/// Longest wait for an answer. It covers the limits of `paths.py` for names and for some thousand silent ports.
const ANSWER_WITHIN: Duration = Duration::from_mins(1);

impl<T: Transport> RemoteHost<T> {
    pub(super) async fn start_path_tester(
        &self,
        listen: &[PortAddress],
    ) -> Result<Option<Box<dyn PathTester>>, HostError> {
        let action = "trying the network";
        let Some(program) = self.try_python(action, include_str!("paths.py"), &json!(listen)).await? else {
            return Ok(None);
        };
        let mut tester = RemoteTester { program, greeting: TesterGreeting::default() };
        let greeting = tester.receive().await;
        tester.greeting = greeting.map_err(|why| self.error(FailureKind::TryAgain, format!("{action}: {why}")))?;
        Ok(Some(Box::new(tester)))
    }
}

struct RemoteTester {
    program: PythonProgram,
    greeting: TesterGreeting,
}

impl RemoteTester {
    async fn request<A: DeserializeOwned>(&mut self, line: String) -> Result<A, String> {
        let sent = tokio::time::timeout(ANSWER_WITHIN, self.program.input.write_all((line + "\n").as_bytes())).await;
        sent.map_err(|_| LOST)?.map_err(|_| LOST)?;
        self.receive().await
    }

    async fn receive<A: DeserializeOwned>(&mut self) -> Result<A, String> {
        let (mut output, mut line) = ((&mut self.program.output).take(LONGEST_ANSWER), Vec::new());
        let read = tokio::time::timeout(ANSWER_WITHIN, output.read_until(b'\n', &mut line)).await;
        match read.map_err(|_| format!("no answer within {} s", ANSWER_WITHIN.as_secs()))? {
            Ok(0) | Err(_) => Err(LOST.to_owned()),
            Ok(_) => serde_json::from_slice(&line).map_err(|_| "the host's answer can't be read".to_owned()),
        }
    }
}

#[async_trait]
impl PathTester for RemoteTester {
    fn greeting(&self) -> &TesterGreeting {
        &self.greeting
    }

    async fn connect(&mut self, to: &[PortAddress]) -> Result<Vec<ConnectAttempt>, String> {
        let attempts: Vec<ConnectAttempt> = self.request(json!(to).to_string()).await?;
        if attempts.len() != to.len() {
            return Err(format!("the host answers for {} of {} ports", attempts.len(), to.len()));
        }
        Ok(attempts)
    }

    async fn end(&mut self) -> Result<(), String> {
        self.request::<String>(String::new()).await.map(drop)
    }
}
