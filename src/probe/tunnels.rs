//! [`Dial`] over the transports of `remote`: streams through tunnels, programs as scripts of one line.

use super::dial::{Dial, DialError, ExecAnswer, ExecLimits, ProgramUser};
use crate::inventory::ACCOUNT_FUNCTIONS;
use crate::model::{HostName, script_with_functions, sh_quote};
use crate::remote::{Endpoint, Script, ScriptLimits, Stream, Transport, TransportError};
use async_trait::async_trait;
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

/// The transports to all hosts.
#[derive(Clone)]
pub struct Tunnels {
    transports: BTreeMap<HostName, Arc<dyn Transport>>,
}

impl Tunnels {
    /// Uses these transports.
    pub fn new(transports: BTreeMap<HostName, Arc<dyn Transport>>) -> Self {
        Self { transports }
    }

    fn transport(&self, host: &HostName) -> Result<&dyn Transport, DialError> {
        let transport = self.transports.get(host).map(|transport| &**transport);
        transport.ok_or_else(|| DialError::Unreachable(format!("no connection is set up to host {host}")))
    }
}

#[async_trait]
impl Dial for Tunnels {
    async fn tcp(&self, host: &HostName, address: &str, port: u16) -> Result<Box<dyn Stream>, DialError> {
        let end = Endpoint::Tcp(address.to_owned(), port);
        self.transport(host)?.tunnel(&end).await.map_err(failed)
    }

    async fn exec(
        &self,
        host: &HostName,
        user: ProgramUser<'_>,
        words: &[String],
        input: Option<&str>,
        limits: ExecLimits,
    ) -> Result<ExecAnswer, DialError> {
        let script = match input {
            Some(input) => Script::with_stdin(program_script(user, OR_NOBODY, words), input.as_bytes().to_vec()),
            None => Script::new(program_script(user, "", words)),
        };
        let limits = ScriptLimits { time: limits.within, stdout: limits.output };
        let output = self.transport(host)?.exec(&script, limits).await.map_err(failed)?;
        Ok(ExecAnswer { code: output.status, stdout: output.stdout, stderr: output.stderr })
    }
}

/// A program with an input also runs before the first apply has made its user. A new user has as few rights as this one.
const OR_NOBODY: &str = "[ -z \"$runs_as\" ] || id -u -- \"${runs_as%%:*}\" >/dev/null 2>&1 || runs_as=65534:65534\n";

/// A script that replaces the shell with the program. The lines of `fallback` may choose another user.
fn program_script(user: ProgramUser<'_>, fallback: &str, words: &[String]) -> String {
    let words: Vec<String> = words.iter().map(|word| sh_quote(word)).collect();
    let (generation, declared, words) = (sh_quote(user.generation), sh_quote(user.declared), words.join(" "));
    script_with_functions(
        ACCOUNT_FUNCTIONS,
        &format!("user_of {generation} {declared}\n{fallback}become \"$runs_as\" {words}"),
    )
}

fn failed(error: TransportError) -> DialError {
    match error {
        TransportError::Io { source, .. } if source.kind() == io::ErrorKind::ConnectionRefused => DialError::Refused,
        TransportError::Io { what, source } => DialError::Failed(format!("{what}: {source}")),
        TransportError::Unreachable { why } | TransportError::Lost { why } => DialError::Unreachable(why),
        TransportError::TimedOut { limit } => DialError::TooLong(limit),
        TransportError::TooMuch { limit } => DialError::TooMuch(limit),
        other @ (TransportError::WrongBytes { .. } | TransportError::Refused { .. }) => {
            DialError::Failed(other.to_string())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Dial as _, DialError, ExecAnswer, ExecLimits, ProgramUser, Tunnels};
    use crate::model::HostName;
    use crate::remote::{Local, Transport};
    use std::sync::Arc;
    use std::time::Duration;

    const LIMITS: ExecLimits = ExecLimits { within: Duration::from_secs(5), output: 1000 };

    async fn exec(words: &[&str], limits: ExecLimits) -> Result<ExecAnswer, DialError> {
        let here = HostName::new("here").unwrap();
        let local: Arc<dyn Transport> = Arc::new(Local);
        let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
        Tunnels::new([(here.clone(), local)].into()).exec(&here, ProgramUser::LOGIN, &words, None, limits).await
    }

    #[tokio::test]
    async fn a_program_gets_its_arguments_unchanged_and_returns_code_and_output() {
        let words = ["sh", "-c", "printf '%s|' \"$@\"; echo err >&2; exit 3", "sh", "a b", "$HOME", "'", ""];
        let answer = exec(&words, LIMITS).await.unwrap();
        assert_eq!(answer.code, Some(3));
        assert_eq!((&answer.stdout[..], &answer.stderr[..]), (&b"a b|$HOME|'||"[..], &b"err\n"[..]));
    }

    #[tokio::test]
    async fn a_program_with_an_input_runs_before_its_user_exists_and_not_as_root() {
        let here = HostName::new("here").unwrap();
        let local: Arc<dyn Transport> = Arc::new(Local);
        let user = ProgramUser { declared: "not-made-yet", ..ProgramUser::LOGIN };
        let tunnels = Tunnels::new([(here.clone(), local)].into());
        let answer = tunnels.exec(&here, user, &["sh".into()], Some("id -u"), LIMITS).await.unwrap();
        assert!(String::from_utf8(answer.stdout).unwrap().trim().parse::<u32>().unwrap() > 0);
    }

    /// On Debian the group of `nobody` is `nogroup`.
    #[tokio::test]
    async fn a_program_runs_in_the_group_of_its_user_whatever_its_name() {
        let here = HostName::new("here").unwrap();
        let local: Arc<dyn Transport> = Arc::new(Local);
        let tunnels = Tunnels::new([(here.clone(), local)].into());
        let is_root = rustix::process::geteuid().is_root();
        let login = exec(&["id", "-gn"], LIMITS).await.unwrap().stdout;
        for (account, group) in [("nobody", "nogroup\n"), ("nobody:daemon", "daemon\n")] {
            let answer = tunnels
                .exec(
                    &here,
                    ProgramUser { declared: account, ..ProgramUser::LOGIN },
                    &["id".into(), "-gn".into()],
                    None,
                    LIMITS,
                )
                .await
                .unwrap();
            // Only root can become another user.
            assert_eq!(answer.stdout, if is_root { group.as_bytes() } else { &login }, "{answer:?}");
        }
    }

    #[tokio::test]
    async fn output_without_end_and_programs_without_end_are_errors() {
        assert_eq!(exec(&["yes"], LIMITS).await, Err(DialError::TooMuch(1000)));
        let limits = ExecLimits { within: Duration::from_millis(200), output: 1000 };
        assert_eq!(exec(&["sleep", "60"], limits).await, Err(DialError::TooLong(limits.within)));
    }

    #[tokio::test]
    async fn unconnected_hosts_and_closed_ports_have_errors_of_their_own() {
        let [here, away] = ["here", "away"].map(|name| HostName::new(name).unwrap());
        let local: Arc<dyn Transport> = Arc::new(Local);
        let tunnels = Tunnels::new([(here.clone(), local)].into());
        let error = tunnels.tcp(&away, "127.0.0.1", 9).await.err().unwrap();
        assert_eq!(error.to_string(), "the host can't be reached: no connection is set up to host away");
        assert_eq!(tunnels.tcp(&here, "127.0.0.1", 9).await.err().unwrap(), DialError::Refused);
    }
}
