//! One request through curl, which uses the proxies and certificates of the machine.

use super::Fetcher;
use crate::artifact::client::{ClientCall, ClientError};
use crate::artifact::downloads::DownloadMeter;
use crate::artifact::error::ArtifactError;
use std::collections::VecDeque;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;
use tokio::io::AsyncReadExt as _;
use tokio::process::ChildStdout;

/// A request for the rest of a file.
pub(super) struct CurlRequest<'a> {
    /// It may have a password.
    pub(super) address: &'a str,
    /// The body is appended to it.
    pub(super) into: &'a File,
    /// Bytes that the file has already.
    pub(super) offset: u64,
    /// Largest size of the whole file, in bytes.
    pub(super) limit: u64,
    pub(super) meter: Option<&'a DownloadMeter<'a>>,
}

/// How a request ended. The texts are reasons, for messages.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum CurlOutcome {
    Complete,
    TooLarge,
    /// The server can't continue at the offset.
    NoRange,
    /// The server does not have the file.
    Absent(String),
    /// The server or the proxy wants other credentials.
    Denied(String),
    /// No connection, for a reason that another attempt would meet again.
    Unreachable(String),
    /// No answer in time.
    Silent(String),
    /// Another attempt may succeed.
    Transient(String),
}

/// The head of the last answer, after all redirects.
#[derive(Debug, Default, PartialEq, Eq)]
struct AnswerHead {
    status: Option<u16>,
    length: Option<u64>,
}

impl Fetcher<'_> {
    /// Makes one request. Only faults of this machine are errors.
    pub(super) async fn curl(&self, request: &CurlRequest<'_>) -> Result<CurlOutcome, ArtifactError> {
        let work = self.cache.workplace()?;
        let headers = work.path().join("headers");
        // A redirect must not lead from https to http, or from a server to a file.
        let (protocols, redirects) = match request.address.split_once(':') {
            Some(("file", _)) => ("=file", "=https"),
            Some(("http", _)) => ("=http,https", "=http,https"),
            _ => ("=https", "=https"),
        };
        // Every user of the machine can read a command line, so the address goes through standard input.
        let config = format!("url = \"{}\"\n", request.address.replace('\\', "\\\\").replace('"', "\\\""));
        let patience = self.clients.patience.as_secs().max(1);
        let call = ClientCall::new(&self.clients.curl, "curl", work.path(), self.clients.limit)
            .args(["--fail", "--silent", "--show-error", "--location", "--max-redirs", "10", "--globoff"])
            .args(["--proto", protocols, "--proto-redir", redirects, "--connect-timeout", &patience.to_string()])
            .args(["--speed-limit", "100", "--speed-time", &(3 * patience).to_string()])
            .args(["--dump-header", "headers", "--suppress-connect-headers", "--no-buffer"])
            .args(["--continue-at", &request.offset.to_string(), "--output", "-", "--config", "-"])
            .input(config);
        let ended = call.run_into(async |body| Ok((receive(body, request, &headers).await?, VecDeque::new()))).await;
        match ended {
            Ok(()) => Ok(CurlOutcome::Complete),
            Err(ClientError::Broken { source, .. }) if source.kind() == io::ErrorKind::FileTooLarge => {
                Ok(CurlOutcome::TooLarge)
            }
            Err(slow @ ClientError::Slow { .. }) => Ok(CurlOutcome::Transient(slow.to_string())),
            Err(ClientError::Failed { status, last, .. }) => {
                let reason = last.iter().find_map(|line| Some(line.strip_prefix("curl: (")?.split_once(") ")?.1));
                let reason = reason.map_or_else(|| format!("curl failed ({status}) {}", last.join(" ")), str::to_owned);
                Ok(failure(status.code(), AnswerHead::read(&headers).status, reason))
            }
            Err(error) => Err(error.into()),
        }
    }
}

async fn receive(mut body: ChildStdout, request: &CurlRequest<'_>, headers: &Path) -> io::Result<()> {
    let mut buffer = vec![0u8; 64 * 1024];
    let mut file = request.into;
    let mut received = 0;
    let mut head = None;
    loop {
        let count = body.read(&mut buffer).await?;
        if count == 0 {
            return Ok(());
        }
        received += count as u64;
        if request.offset + received > request.limit {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        file.write_all(&buffer[..count])?;
        if let Some(meter) = request.meter {
            // curl has written all headers before the first byte of the body.
            meter.set(received, head.get_or_insert_with(|| AnswerHead::read(headers)).length);
        }
    }
}

/// Judges curl's exit code ("EXIT CODES" in its manual) and the server's status.
fn failure(exit_code: Option<i32>, status: Option<u16>, reason: String) -> CurlOutcome {
    let answered = |status: u16| format!("the server answers {status}");
    match (exit_code, status) {
        (Some(33 | 36), _) | (_, Some(416)) => CurlOutcome::NoRange,
        (_, Some(status @ (401 | 407))) => CurlOutcome::Denied(answered(status)),
        (_, Some(status @ (408 | 429 | 500..))) => CurlOutcome::Transient(answered(status)),
        // Object stores answer 403 for a file that they do not have.
        (_, Some(status @ 400..)) => CurlOutcome::Absent(answered(status)),
        (Some(37), _) => CurlOutcome::Absent("no such file".to_owned()),
        (Some(28), None | Some(300..)) => CurlOutcome::Silent(reason),
        // A proxy has refused the tunnel.
        (Some(56), _) if reason.contains("CONNECT") => CurlOutcome::Unreachable(reason),
        // The connection was cut or has stalled, or a signal has ended curl.
        (Some(16 | 18 | 28 | 52 | 55 | 56 | 92) | None, _) => CurlOutcome::Transient(reason),
        _ => CurlOutcome::Unreachable(reason),
    }
}

impl AnswerHead {
    /// Empty when there was no answer.
    fn read(headers: &Path) -> Self {
        Self::parse(&String::from_utf8_lossy(&fs::read(headers).unwrap_or_default()))
    }

    fn parse(headers: &str) -> Self {
        let mut head = Self::default();
        for line in headers.lines() {
            if line.starts_with("HTTP/") {
                head = Self { status: line.split(' ').nth(1).and_then(|status| status.parse().ok()), length: None };
            } else if let Some((name, value)) = line.split_once(':')
                && name.eq_ignore_ascii_case("content-length")
            {
                head.length = value.trim().parse().ok();
            }
        }
        head
    }
}

#[cfg(test)]
mod tests {
    use super::{AnswerHead, CurlOutcome, failure};

    #[test]
    fn only_the_answer_after_the_last_redirect_counts() {
        let headers = "HTTP/1.1 302 Found\r\nContent-Length: 5\r\n\r\nHTTP/2 206 \r\ncontent-length: 70\r\n\r\n";
        assert_eq!(AnswerHead::parse(headers), AnswerHead { status: Some(206), length: Some(70) });
    }

    #[test]
    fn a_failure_that_would_come_again_is_not_transient() {
        for (exit_code, reason) in [
            (6, "Could not resolve host: vendor.example"),
            (60, "SSL certificate problem: self-signed certificate"),
            (56, "CONNECT tunnel failed, response 503"),
        ] {
            assert_eq!(failure(Some(exit_code), None, reason.to_owned()), CurlOutcome::Unreachable(reason.to_owned()));
        }
        assert_eq!(failure(Some(28), None, String::new()), CurlOutcome::Silent(String::new()));
        assert_eq!(failure(Some(28), Some(200), String::new()), CurlOutcome::Transient(String::new()));
    }
}
