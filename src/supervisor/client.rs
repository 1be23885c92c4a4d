//! The client of supervisord. Each call handles its special cases.

use super::xml::{self, Argument, CallResult, XmlValue};
use async_trait::async_trait;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::Request;
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use std::collections::BTreeMap;
use std::pin::pin;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::{Instant, sleep, timeout};

/// Longest answer in bytes; the answer about one program has about 1 KiB.
const ANSWER_LIMIT: usize = 1 << 20;
/// Longest call. It usually takes milliseconds; the supervisor has a single thread, which may hang.
const CALL_WITHIN: Duration = Duration::from_secs(10);
/// Interval of state requests while a process stops. A request also makes the supervisor notice the end of a process.
const LOOK_EVERY: Duration = Duration::from_millis(40);

/// Bytes in both directions.
pub trait SocketStream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> SocketStream for T {}

/// Opens a connection to the supervisor's socket.
#[async_trait]
pub trait DialSocket: Send + Sync {
    /// A new connection, or why there is none.
    async fn dial(&self) -> Result<Box<dyn SocketStream>, String>;
}

/// Why a call to the supervisor failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SupervisorError {
    /// It has not answered in time, and may still run.
    #[error("the supervisor has not answered within {} s; help: look at the load of the host", CALL_WITHIN.as_secs())]
    Late,
    /// Its socket does not answer.
    #[error("the supervisor does not answer: {why}; help: run `esplan`, which shows whether it runs")]
    Silent {
        /// The reason.
        why: String,
    },
    /// Its answer is not valid XML-RPC.
    #[error("the supervisor's answer to {method} can't be read: {why}")]
    Nonsense {
        /// The call.
        method: &'static str,
        /// What is wrong with the answer.
        why: String,
    },
    /// It has no such program.
    #[error("the supervisor has no program {program}; help: check that conf/{program}/current/supervisor.conf exists")]
    Unknown {
        /// The program.
        program: String,
    },
    /// Its configuration can't be read.
    #[error("the supervisor can't read its configuration: {why}")]
    Config {
        /// Its message.
        why: String,
    },
    /// The command of a program can't be started.
    #[error("{program} can't be started: {why}")]
    Spawn {
        /// The program.
        program: String,
        /// The supervisor's message.
        why: String,
    },
    /// The program runs with an older definition.
    #[error("{program} still runs with its old definition and must be stopped first")]
    StillRunning {
        /// The program.
        program: String,
    },
    /// It did not end in time. We never kill it.
    #[error("{program} is still stopping after {} s; es_cluster does not kill it", within.as_secs())]
    Stuck {
        /// The program.
        program: String,
        /// The limit.
        within: Duration,
    },
    /// Another fault.
    #[error("the supervisor refused {method}: {why}")]
    Refused {
        /// The call.
        method: &'static str,
        /// The number of the fault.
        code: i64,
        /// The supervisor's message.
        why: String,
    },
}

/// Fault numbers of supervisord.
mod fault {
    pub(super) const BAD_NAME: i64 = 10;
    pub(super) const NO_FILE: i64 = 20;
    pub(super) const NOT_EXECUTABLE: i64 = 21;
    pub(super) const SPAWN_ERROR: i64 = 50;
    pub(super) const ALREADY_STARTED: i64 = 60;
    pub(super) const NOT_RUNNING: i64 = 70;
    pub(super) const ALREADY_ADDED: i64 = 90;
    pub(super) const STILL_RUNNING: i64 = 91;
    pub(super) const CANT_REREAD: i64 = 92;
}

/// The state of a program.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProgramState {
    /// Not started, or stopped on request.
    Stopped,
    /// Started, for less than `startsecs`.
    Starting,
    /// Runs.
    Running,
    /// Ended too quickly; it will be started again.
    Backoff,
    /// Has got its stop signal.
    Stopping,
    /// Ended by itself.
    Exited,
    /// Ended too quickly too often: it will not be started again.
    Fatal,
    /// Any other state.
    Unknown,
}

impl ProgramState {
    fn of(number: i64) -> Self {
        match number {
            0 => Self::Stopped,
            10 => Self::Starting,
            20 => Self::Running,
            30 => Self::Backoff,
            40 => Self::Stopping,
            100 => Self::Exited,
            200 => Self::Fatal,
            _ => Self::Unknown,
        }
    }
}

/// The supervisor's information about a program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProcessInfo {
    /// Its state.
    pub state: ProgramState,
    /// Its process id, when it has one.
    pub pid: Option<u32>,
    /// Why it could not be started: the supervisor's message, which is untrusted.
    pub spawn_error: String,
    /// The exit status of its last end; -1 after a signal.
    pub exit_status: i64,
}

/// A client of one supervisor.
pub struct SupervisorClient<'a> {
    dial: &'a dyn DialSocket,
}

impl<'a> SupervisorClient<'a> {
    /// A client that connects through `dial`.
    pub fn new(dial: &'a dyn DialSocket) -> Self {
        Self { dial }
    }

    /// The version of the supervisor.
    pub async fn version(&self) -> Result<String, SupervisorError> {
        let method = "supervisor.getSupervisorVersion";
        match self.value(method, &[]).await? {
            XmlValue::Text(version) => Ok(version),
            _ => Err(odd(method)),
        }
    }

    /// The supervisor's information about a program; `None` for an unknown one.
    pub async fn info(&self, program: &str) -> Result<Option<ProcessInfo>, SupervisorError> {
        let method = "supervisor.getProcessInfo";
        let members = match self.call(method, &[Argument::Text(program)]).await? {
            CallResult::Value(XmlValue::Struct(members)) => members,
            CallResult::Fault { code: fault::BAD_NAME, .. } => return Ok(None),
            CallResult::Fault { code, text } => return Err(SupervisorError::Refused { method, code, why: text }),
            CallResult::Value(_) => return Err(odd(method)),
        };
        info(&members).map(Some).ok_or_else(|| odd(method))
    }

    /// Lets the supervisor read its configuration again. Running programs stay as they are.
    pub async fn reread(&self) -> Result<(), SupervisorError> {
        self.changed().await.map(|_| ())
    }

    /// The same; returns the programs whose entry differs from the one in use.
    async fn changed(&self) -> Result<Vec<String>, SupervisorError> {
        let method = "supervisor.reloadConfig";
        let value = self.value(method, &[]).await?;
        let lists = match value {
            XmlValue::List(outer) => match <[XmlValue; 1]>::try_from(outer) {
                Ok([XmlValue::List(lists)]) => lists,
                _ => return Err(odd(method)),
            },
            _ => return Err(odd(method)),
        };
        let [_, XmlValue::List(changed), _] = lists.as_slice() else { return Err(odd(method)) };
        let text =
            |value: &XmlValue| if let XmlValue::Text(text) = value { Ok(text.clone()) } else { Err(odd(method)) };
        changed.iter().map(text).collect()
    }

    /// Starts a program with its current entry on disk. Does nothing if it already runs with that entry.
    pub async fn start(&self, program: &str, within: Duration) -> Result<(), SupervisorError> {
        let changed = self.changed().await?.iter().any(|name| name == program);
        // While a program is stopping, the supervisor accepts a start and ignores it.
        let known = self.settled(program, within).await?;
        let add = match known {
            None => true,
            Some(_) if changed => {
                self.done("supervisor.removeProcessGroup", program, &[fault::BAD_NAME]).await?;
                true
            }
            Some(_) => false,
        };
        if add {
            self.done("supervisor.addProcessGroup", program, &[fault::ALREADY_ADDED]).await?;
        }
        let method = "supervisor.startProcess";
        let arguments = [Argument::Text(program), Argument::Bool(false)];
        self.accept(method, program, &arguments, &[fault::ALREADY_STARTED]).await
    }

    /// Stops a program, and waits for its end. It is never killed: the entry's `stopwaitsecs` is longer than any limit
    /// of ours.
    pub async fn stop(&self, program: &str, within: Duration) -> Result<(), SupervisorError> {
        let method = "supervisor.stopProcess";
        let arguments = [Argument::Text(program), Argument::Bool(false)];
        let until = Instant::now() + within;
        while let Some(info) = self.info(program).await? {
            match info.state {
                ProgramState::Stopped | ProgramState::Fatal => break,
                // After another status the supervisor is about to start it again.
                ProgramState::Exited if info.exit_status == 0 => break,
                ProgramState::Starting | ProgramState::Running | ProgramState::Backoff => {
                    self.accept(method, program, &arguments, &[fault::NOT_RUNNING, fault::BAD_NAME]).await?;
                }
                ProgramState::Exited | ProgramState::Stopping | ProgramState::Unknown => {}
            }
            if Instant::now() >= until {
                return Err(SupervisorError::Stuck { program: program.to_owned(), within });
            }
            sleep(LOOK_EVERY).await;
        }
        Ok(())
    }

    /// Removes a stopped program whose entry no longer exists.
    pub async fn forget(&self, program: &str) -> Result<(), SupervisorError> {
        self.reread().await?;
        self.done("supervisor.removeProcessGroup", program, &[fault::BAD_NAME]).await
    }

    /// Sends a signal, by its name.
    pub async fn signal(&self, program: &str, signal: &str) -> Result<(), SupervisorError> {
        let arguments = [Argument::Text(program), Argument::Text(signal)];
        self.accept("supervisor.signalProcess", program, &arguments, &[]).await
    }

    /// Waits while a program is stopping; `None` for an unknown program.
    async fn settled(&self, program: &str, within: Duration) -> Result<Option<ProcessInfo>, SupervisorError> {
        let until = Instant::now() + within;
        loop {
            let info = self.info(program).await?;
            if info.as_ref().is_none_or(|info| info.state != ProgramState::Stopping) {
                return Ok(info);
            }
            if Instant::now() >= until {
                return Err(SupervisorError::Stuck { program: program.to_owned(), within });
            }
            sleep(LOOK_EVERY).await;
        }
    }

    async fn done(&self, method: &'static str, program: &str, harmless: &[i64]) -> Result<(), SupervisorError> {
        self.accept(method, program, &[Argument::Text(program)], harmless).await
    }

    /// Makes a call and ignores its value. Faults in `harmless` mean that there is nothing to do.
    async fn accept(
        &self,
        method: &'static str,
        program: &str,
        arguments: &[Argument<'_>],
        harmless: &[i64],
    ) -> Result<(), SupervisorError> {
        match self.call(method, arguments).await? {
            CallResult::Value(_) => Ok(()),
            CallResult::Fault { code, .. } if harmless.contains(&code) => Ok(()),
            CallResult::Fault { code, text } => Err(refusal(method, program, code, text)),
        }
    }

    async fn value(&self, method: &'static str, arguments: &[Argument<'_>]) -> Result<XmlValue, SupervisorError> {
        match self.call(method, arguments).await? {
            CallResult::Value(value) => Ok(value),
            CallResult::Fault { code, text } => Err(refusal(method, "", code, text)),
        }
    }

    async fn call(&self, method: &'static str, arguments: &[Argument<'_>]) -> Result<CallResult, SupervisorError> {
        let exchanged = timeout(CALL_WITHIN, self.exchange(xml::call(method, arguments))).await;
        let text = exchanged.map_err(|_| SupervisorError::Late)?.map_err(|why| SupervisorError::Silent { why })?;
        xml::answer(&text).map_err(|error| SupervisorError::Nonsense { method, why: error.0 })
    }

    async fn exchange(&self, text: String) -> Result<String, String> {
        let stream = self.dial.dial().await?;
        let message = |error: hyper::Error| error.to_string();
        let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.map_err(message)?;
        let request = Request::post("/RPC2")
            .header("Host", "localhost")
            .header("Content-Type", "text/xml")
            .header("Connection", "close")
            .body(Full::new(Bytes::from(text)))
            .map_err(|error| error.to_string())?;
        let mut connection = pin!(connection);
        let mut answer = pin!(async {
            let response = sender.send_request(request).await.map_err(message)?;
            let status = response.status();
            let body = Limited::new(response.into_body(), ANSWER_LIMIT).collect().await;
            let body = body.map_err(|error| error.to_string())?.to_bytes();
            if !status.is_success() {
                return Err(format!("HTTP status {status}"));
            }
            String::from_utf8(body.into()).map_err(|error| error.to_string())
        });
        let mut ended = false;
        loop {
            tokio::select! {
                answer = &mut answer => return answer,
                _ = &mut connection, if !ended => ended = true,
            }
        }
    }
}

fn odd(method: &'static str) -> SupervisorError {
    SupervisorError::Nonsense { method, why: "a value has an unexpected type".to_owned() }
}

fn refusal(method: &'static str, program: &str, code: i64, why: String) -> SupervisorError {
    let program = program.to_owned();
    match code {
        fault::BAD_NAME => SupervisorError::Unknown { program },
        fault::CANT_REREAD => SupervisorError::Config { why },
        fault::STILL_RUNNING => SupervisorError::StillRunning { program },
        fault::NO_FILE | fault::NOT_EXECUTABLE | fault::SPAWN_ERROR => SupervisorError::Spawn { program, why },
        _ => SupervisorError::Refused { method, code, why },
    }
}

fn info(members: &BTreeMap<String, XmlValue>) -> Option<ProcessInfo> {
    let number = |name: &str| if let Some(XmlValue::Int(number)) = members.get(name) { Some(*number) } else { None };
    let text = |name: &str| if let Some(XmlValue::Text(text)) = members.get(name) { Some(text.clone()) } else { None };
    Some(ProcessInfo {
        state: ProgramState::of(number("state")?),
        pid: u32::try_from(number("pid")?).ok().filter(|pid| *pid != 0),
        spawn_error: text("spawnerr")?,
        exit_status: number("exitstatus")?,
    })
}

#[cfg(test)]
mod tests;
