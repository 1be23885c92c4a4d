//! One HTTP/1.1 request over a stream. Redirects are answers, not instructions.
//!
//! A connection serves one request: on loopback, setting one up takes less than a tenth of a millisecond, against
//! polls every 250 ms, and a connection that is kept would answer for a process that is long gone.

use super::answer::{Answer, AnswerLimit, MAX_BYTES, MAX_VALUES, ProbeError, count_values};
use super::connection::Credentials;
use super::traffic::Traffic;
use crate::model::{Hidden, HttpMethod, Parse};
use crate::remote::Stream;
use data_encoding::BASE64;
use http_body_util::{BodyExt as _, Full};
use hyper::body::{Body as _, Bytes, Incoming};
use hyper::client::conn::http1;
use hyper::header::HeaderValue;
use hyper::{HeaderMap, Method, Request, Response};
use hyper_util::rt::TokioIo;
use serde_json::{Map, Value};
use std::error::Error as StdError;
use std::pin::pin;
use std::sync::Arc;

/// Largest status line with headers, in bytes.
const MAX_HEAD: usize = 64 << 10;

/// Most headers.
const MAX_HEADERS: usize = 100;

/// A request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct HttpRequest {
    pub(super) method: HttpMethod,
    /// `address:port`.
    pub(super) authority: String,
    /// Path and query.
    pub(super) path: String,
    /// JSON, which may have secrets.
    pub(super) body: Option<Hidden>,
}

/// Sends the request and reads the answer. The caller bounds the time.
pub(super) async fn exchange(
    stream: Box<dyn Stream>,
    request: &HttpRequest,
    auth: Option<&Credentials>,
    parse: Parse,
    traffic: &Traffic,
) -> Result<Answer, ProbeError> {
    let message = message(request, auth)?;
    let (mut sender, connection) = http1::Builder::new()
        .max_buf_size(MAX_HEAD)
        .max_headers(MAX_HEADERS)
        .handshake(TokioIo::new(stream))
        .await
        .map_err(failure)?;
    let mut connection = pin!(connection);
    let mut answer = pin!(async {
        let response = sender.send_request(message).await.map_err(failure)?;
        read(response, parse, traffic).await
    });
    // The connection moves the bytes, so it is driven until the answer is read. It may end earlier.
    let mut is_closed = false;
    loop {
        tokio::select! {
            answer = &mut answer => return answer,
            _ = &mut connection, if !is_closed => is_closed = true,
        }
    }
}

fn message(request: &HttpRequest, auth: Option<&Credentials>) -> Result<Request<Full<Bytes>>, ProbeError> {
    let method = match request.method {
        HttpMethod::Get => Method::GET,
        HttpMethod::Put => Method::PUT,
        HttpMethod::Post => Method::POST,
        HttpMethod::Patch => Method::PATCH,
        HttpMethod::Delete => Method::DELETE,
    };
    if !request.path.starts_with('/') {
        return Err(ProbeError::Request(format!("the path `{}` does not start with /", request.path)));
    }
    let mut builder = Request::builder()
        .method(method)
        .uri(&request.path)
        .header("host", &request.authority)
        .header("accept", "application/json, */*;q=0.5")
        .header("user-agent", concat!("es_cluster/", env!("CARGO_PKG_VERSION")));
    if request.body.is_some() {
        builder = builder.header("content-type", "application/json");
    }
    if let Some(auth) = auth {
        builder = builder.header("authorization", authorization(auth)?);
    }
    let body = request.body.as_ref().map_or("", Hidden::expose).to_owned();
    builder.body(Full::new(Bytes::from(body))).map_err(|error| {
        ProbeError::Request(format!("{error} in `{}`; percent-encode its special characters", request.path))
    })
}

/// The header with the credentials, marked so that it is never printed.
fn authorization(auth: &Credentials) -> Result<HeaderValue, ProbeError> {
    let text = match auth {
        Credentials::User(user, _) if user.contains(':') => {
            return Err(ProbeError::Request("a user name can't contain a colon (RFC 7617)".to_owned()));
        }
        Credentials::User(user, password) => {
            format!("Basic {}", BASE64.encode(format!("{user}:{}", password.expose()).as_bytes()))
        }
        Credentials::Token(scheme, token) => format!("{scheme} {}", token.expose()),
    };
    // A token may have characters outside ASCII, which `from_str` refuses.
    let value = HeaderValue::from_bytes(text.as_bytes());
    let mut value = value.map_err(|_| ProbeError::Request("the token must be one line of text".to_owned()))?;
    value.set_sensitive(true);
    Ok(value)
}

async fn read(response: Response<Incoming>, parse: Parse, traffic: &Traffic) -> Result<Answer, ProbeError> {
    let (head, mut body) = response.into_parts();
    if body.size_hint().lower() > MAX_BYTES as u64 {
        return Err(ProbeError::TooLarge(AnswerLimit::Bytes));
    }
    // Copied part by part: a body of millions of tiny parts must not cost more than its bytes.
    let mut bytes = Vec::new();
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|error| ProbeError::Garbage(format!("its end is missing ({error})")))?;
        let part: &[u8] = frame.data_ref().map_or(&[], |data| data);
        if bytes.len() + part.len() > MAX_BYTES {
            return Err(ProbeError::TooLarge(AnswerLimit::Bytes));
        }
        traffic.received(part.len());
        bytes.extend_from_slice(part);
    }
    // A value has at least one byte.
    if bytes.len() > MAX_VALUES && count_values(&bytes) > MAX_VALUES {
        return Err(ProbeError::TooLarge(AnswerLimit::Values));
    }
    let answer = Answer {
        status: Some(head.status.as_u16().into()),
        headers: Some(headers(&head.headers)),
        ..Answer::default()
    };
    Ok(answer.read(&bytes, parse, true))
}

fn headers(map: &HeaderMap) -> Map<String, Value> {
    let text = |bytes: &[u8]| Value::from(String::from_utf8_lossy(bytes).into_owned());
    map.iter().map(|(name, value)| (name.as_str().to_owned(), text(value.as_bytes()))).collect()
}

/// The answer is not HTTP, or the connection was lost. For the latter, the caller may know the reason.
fn failure(error: hyper::Error) -> ProbeError {
    if error.source().is_some_and(<dyn StdError>::is::<std::io::Error>) {
        return ProbeError::Lost(Arc::new(error));
    }
    let cause = error.source().map_or_default(|cause| format!(": {cause}"));
    ProbeError::Garbage(format!("{error}{cause}"))
}
