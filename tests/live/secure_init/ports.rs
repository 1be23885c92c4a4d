//! What a client without a login and without a certificate gets from a port of the lab.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::rustls::{self, ClientConfig, ClientConnection, RootCertStore, StreamOwned};

const PATIENCE: Duration = Duration::from_secs(20);

const HTTP_REQUEST: &[u8] = b"GET / HTTP/1.1\r\nHost: lab\r\nConnection: close\r\n\r\n";

/// Kafka's `SaslHandshake`, version 1, for a mechanism that does not exist.
const SASL_REQUEST: &[u8] = b"\0\0\0\x10\0\x11\0\x01\0\0\0\x07\xff\xff\0\x04NONE";

/// The answer after its length: the request's number and `UNSUPPORTED_SASL_MECHANISM`. Without SASL the error is another one.
const SASL_ANSWER: &[u8] = b"\0\0\0\x07\0\x21";

/// The first byte of an alert of TLS.
const TLS_ALERT: u8 = 21;

/// How a port has turned the client away.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Demand {
    HttpLogin,
    SaslLogin,
    ClientCertificate,
}

/// Fails the test unless the port speaks only TLS, with a certificate of the CA for its address, and demands something.
pub fn demand_of(port: SocketAddr, ca: &Path) -> Demand {
    for request in [HTTP_REQUEST, SASL_REQUEST] {
        let answer = exchange(connect(port), request).unwrap_or_default();
        assert!(answer.first().is_none_or(|first| *first == TLS_ALERT), "{port} answers in clear: {answer:?}");
    }
    let over_tls = |request| exchange(handshake(port, ca)?, request);
    if over_tls(HTTP_REQUEST).is_ok_and(|answer| answer.starts_with(b"HTTP/1.1 401 ")) {
        return Demand::HttpLogin;
    }
    if over_tls(SASL_REQUEST).is_ok_and(|answer| answer.get(4..10) == Some(SASL_ANSWER)) {
        return Demand::SaslLogin;
    }
    // A port that takes the client waits for its request.
    match over_tls(b"") {
        Err(error) if error.kind() != ErrorKind::WouldBlock => Demand::ClientCertificate,
        other => panic!("{port} takes a client without a login or a certificate: {other:?}"),
    }
}

fn connect(port: SocketAddr) -> TcpStream {
    let stream = TcpStream::connect_timeout(&port, PATIENCE).expect("it listens");
    stream.set_read_timeout(Some(PATIENCE)).expect("a limit");
    stream
}

/// The only error is an alert of the server.
fn handshake(port: SocketAddr, ca: &Path) -> io::Result<StreamOwned<ClientConnection, TcpStream>> {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(ca).expect("PEM")).expect("a CA");
    let builder = ClientConfig::builder_with_provider(es_cluster::pki::crypto_provider());
    let builder = builder.with_safe_default_protocol_versions().expect("versions of TLS");
    let config = builder.with_root_certificates(roots).with_no_client_auth();
    let mut client = ClientConnection::new(Arc::new(config), ServerName::from(port.ip())).expect("a client");
    let mut stream = connect(port);
    while client.is_handshaking() {
        if let Err(error) = client.complete_io(&mut stream) {
            let cause = error.get_ref().and_then(|cause| cause.downcast_ref());
            assert!(matches!(cause, Some(rustls::Error::AlertReceived(_))), "{port} has no valid TLS: {error}");
            return Err(error);
        }
    }
    Ok(StreamOwned::new(client, stream))
}

/// The first bytes of the answer.
fn exchange(mut stream: impl Read + Write, request: &[u8]) -> io::Result<Vec<u8>> {
    stream.write_all(request)?;
    let mut answer = Vec::new();
    match stream.take(16).read_to_end(&mut answer) {
        Err(error) if answer.is_empty() => Err(error),
        _ => Ok(answer),
    }
}
