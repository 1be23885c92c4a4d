//! Services that require a login, and services behind TLS with a private CA.

use super::support::{expr, gate, get, id, kafka, line, module, name, platform_of, response, serve, template};
use crate::desired::Platform;
use crate::host::{Question, Services as _};
use crate::inventory::Verdict;
use crate::model::{Auth, Connection, Digest, LoginStep, Module, Parse, Probe, ProbeOn, Secret, SecretRef, Tls, Value};
use crate::pki::crypto_provider;
use crate::probe::{Prober, Tunnels};
use crate::remote::Local;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, date_time_ymd};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::{RootCertStore, ServerConfig};

const VALUE: &str = "open \"sesame\" & more";

type Ca = CertifiedIssuer<'static, KeyPair>;

fn ca(called: &str) -> Ca {
    let mut params = CertificateParams::new(Vec::new()).unwrap();
    params.distinguished_name.push(DnType::CommonName, called);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap()
}

/// A certificate for a name, and its key, both as PEM.
fn certificate(ca: &Ca, called: &str, until: i32) -> (String, String) {
    let mut params = CertificateParams::new(vec![called.to_owned()]).unwrap();
    params.not_after = date_time_ymd(until, 1, 1);
    let key = KeyPair::generate().unwrap();
    (params.signed_by(&key, ca).unwrap().pem(), key.serialize_pem())
}

/// What the server does with a stream.
async fn answers(mut stream: impl AsyncRead + AsyncWrite + Unpin, authorization: &str) -> std::io::Result<()> {
    let mut buffer = vec![0; 4096];
    let length = stream.read(&mut buffer).await?;
    let text = String::from_utf8_lossy(&buffer[..length]).into_owned();
    let known = authorization.is_empty() || text.contains(&format!("authorization: {authorization}\r\n"));
    let status = if known { "200 OK" } else { "401 Unauthorized" };
    stream.write_all(response(status, "{\"version\": \"1.2.3\"}").as_bytes()).await?;
    stream.shutdown().await
}

/// An HTTPS server; with a CA it wants a certificate of its clients.
async fn https((chain, key): (String, String), clients: Option<&Ca>) -> u16 {
    let chain = CertificateDer::pem_slice_iter(chain.as_bytes()).collect::<Result<Vec<_>, _>>().unwrap();
    let key = PrivateKeyDer::from_pem_slice(key.as_bytes()).unwrap();
    let provider = crypto_provider();
    let builder =
        ServerConfig::builder_with_provider(Arc::clone(&provider)).with_safe_default_protocol_versions().unwrap();
    let builder = match clients {
        None => builder.with_no_client_auth(),
        Some(ca) => {
            let mut roots = RootCertStore::empty();
            roots.add(ca.der().clone()).unwrap();
            let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider).build().unwrap();
            builder.with_client_cert_verifier(verifier)
        }
    };
    let acceptor = TlsAcceptor::from(Arc::new(builder.with_single_cert(chain, key).unwrap()));
    serve(move |stream| {
        let acceptor = acceptor.clone();
        async move { answers(acceptor.accept(stream).await?, "").await }
    })
    .await
}

fn secured(connection: Connection, ready: Probe) -> Module {
    let ready = Probe { timeout: Duration::from_secs(5), ..ready };
    Module { connection: Some(connection), ready: Some(gate([ready])), ..module() }
}

fn tls(called: &str) -> Connection {
    let client = Some((name("certificate"), name("key")));
    Connection {
        address: None,
        auth: None,
        logins: Vec::new(),
        tls: Some(Tls { when: None, ca: Some(name("ca")), name: Some(template(called)), mutual: None, client }),
    }
}

/// The answer of the first instance, with these parameters and secrets.
async fn ready(module: Module, port: u16, params: &[(&str, Value)], secrets: &[(&str, Secret)]) -> Verdict {
    prober(module, port, params, secrets).ask(&Question::Ready(id(1))).await
}

fn prober(module: Module, port: u16, params: &[(&str, Value)], secrets: &[(&str, Secret)]) -> Prober {
    let mut platform: Platform = platform_of(module, &[port]);
    for (called, secret) in secrets {
        platform.secrets.insert((*called).to_owned(), secret.clone());
    }
    let instance = platform.declared.get_mut(&id(1)).unwrap();
    let mut seen = serde_json::Map::new();
    for (called, value) in params {
        Arc::make_mut(&mut instance.params).insert(name(called), value.clone());
        seen.insert((*called).to_owned(), serde_json::to_value(value).unwrap());
    }
    instance.context = instance.context.with(&seen.into());
    let local: Arc<dyn crate::remote::Transport> = Arc::new(Local);
    let transports = platform.hosts.keys().map(|host| (host.clone(), Arc::clone(&local))).collect();
    Prober::new(Arc::new(platform), Arc::new(Tunnels::new(transports)))
}

async fn over_tls(port: u16, called: &str, trusted: &str) -> Verdict {
    let module = secured(tls(called), get("status == 200 and body.version == version"));
    ready(module, port, &[("ca", Value::Text(trusted.to_owned()))], &[]).await
}

#[track_caller]
fn unknown(verdict: &Verdict, what: &str) {
    assert!(verdict.is_unknown(), "{verdict:?}");
    assert!(verdict.says.contains(what), "{what:?} is not in {:?}", verdict.says);
    assert!(!verdict.says.contains("sesame"), "{:?}", verdict.says);
}

#[tokio::test]
async fn only_a_valid_certificate_of_the_ca_for_the_name_is_accepted() {
    let (mine, other) = (ca("mine"), ca("other"));
    let port = https(certificate(&mine, "127.0.0.1", 4000), None).await;
    assert!(over_tls(port, "127.0.0.1", &mine.pem()).await.holds());
    // While one CA takes the place of another.
    assert!(over_tls(port, "127.0.0.1", &format!("{}{}", other.pem(), mine.pem())).await.holds());
    unknown(&over_tls(port, "127.0.0.1", &other.pem()).await, "is signed by a CA that `ca` does not contain");
    unknown(&over_tls(port, "store.example", &mine.pem()).await, "is not for store.example but for");
    let port = https(certificate(&mine, "127.0.0.1", 2001), None).await;
    unknown(&over_tls(port, "127.0.0.1", &mine.pem()).await, "has expired: renew it");
    let plain = super::support::http("200 OK", "{}").await;
    unknown(&over_tls(plain, "127.0.0.1", &mine.pem()).await, "does not speak TLS on this port");
    let verdict = over_tls(port, "127.0.0.1", "no certificate").await;
    assert!(verdict.says.contains("`ca` holds no certificate in PEM"), "{verdict:?}");
    let closed = super::support::closed().await;
    let verdict = over_tls(closed, "127.0.0.1", &mine.pem()).await;
    assert!(!verdict.is_unknown() && verdict.says.contains("nothing listens there"), "{verdict:?}");
}

#[tokio::test]
async fn a_self_signed_certificate_is_accepted_only_if_it_is_trusted_itself_and_has_the_name() {
    // As `openssl req -x509` makes it: a CA, without alternative names.
    let (own, namesake) = (ca("store.example"), ca("store.example"));
    let port = https((own.pem(), own.key().serialize_pem()), None).await;
    assert!(over_tls(port, "store.example", &own.pem()).await.holds());
    unknown(&over_tls(port, "other.example", &own.pem()).await, "is that of a CA");
    unknown(&over_tls(port, "store.example", &namesake.pem()).await, "is that of a CA");
}

#[tokio::test]
async fn a_probe_goes_to_the_address_of_the_connection() {
    let port = super::support::http("200 OK", "{}").await;
    let ready_at = async |address: &str| {
        let connection = Connection { address: Some(template(address)), auth: None, logins: Vec::new(), tls: None };
        ready(secured(connection, get("status == 200")), port, &[], &[]).await
    };
    assert!(ready_at("127.0.0.{{ 1 if to_port else 2 }}").await.holds());
    let elsewhere = ready_at("127.0.0.2").await;
    assert!(elsewhere.says.contains("nothing listens there"), "{elsewhere:?}");
}

#[tokio::test]
async fn a_client_certificate_is_sent_to_servers_that_require_one() {
    let (mine, other) = (ca("mine"), ca("other"));
    let port = https(certificate(&mine, "127.0.0.1", 4000), Some(&mine)).await;
    let ask = async |own: Option<&Ca>| {
        let mut params = vec![("ca", Value::Text(mine.pem()))];
        let mut secrets = Vec::new();
        if let Some(ca) = own {
            let (chain, key) = certificate(ca, "client", 4000);
            params.extend([("certificate", Value::Text(chain)), ("key", Value::Secret(SecretRef("k".to_owned())))]);
            secrets.push(("k", Secret::new("lab", "k", &key)));
        }
        ready(secured(tls("127.0.0.1"), get("status == 200")), port, &params, &secrets).await
    };
    let good = ask(Some(&mine)).await;
    assert!(good.holds(), "{good:?}");
    unknown(&ask(None).await, "rejects our client certificate, or requires one");
    unknown(&ask(Some(&other)).await, "rejects our client certificate, or requires one");
}

type Given = (Vec<(&'static str, Value)>, Vec<(&'static str, Secret)>);

fn word(value: Secret) -> Given {
    (
        vec![("password", Value::Secret(SecretRef("word".to_owned()))), ("user", Value::Text("me".to_owned()))],
        vec![("word", value)],
    )
}

#[tokio::test]
async fn http_probes_log_in_and_report_a_rejected_or_missing_password() {
    let auth = Auth {
        when: None,
        user: Some(template("{{ user }}")),
        secret: name("password"),
        fallback: None,
        scheme: "Bearer".to_owned(),
        mechanism: None,
    };
    let connection = Connection { address: None, auth: Some(auth), logins: Vec::new(), tls: None };
    let module = || secured(connection.clone(), get("status == 200"));
    let basic = "Basic bWU6b3BlbiAic2VzYW1lIiAmIG1vcmU=";
    let port = serve(move |stream| answers(stream, basic)).await;
    let ask = async |secret: Secret| {
        let (params, secrets) = word(secret);
        ready(module(), port, &params, &secrets).await
    };
    assert!(ask(Secret::new("lab", "word", VALUE)).await.holds());
    unknown(&ask(Secret::new("lab", "word", "another")).await, "rejects the value of secret `word` (it answered 401)");
    // An instance that still runs with the previous value is probed with it.
    assert!(ask(Secret::new("lab", "word", "the next one").with_previous(VALUE)).await.holds());
    unknown(&ask(Secret::new("lab", "word", "a").with_previous("b")).await, "rejects the value");
    unknown(&ask(Secret::unknown(Digest::of(b"x"))).await, "the value of secret `word` is not known here");
    // The fallback counts only where the role has no secret of its own.
    for (secret, fallback) in [("missing", "password"), ("password", "missing")] {
        let auth = Auth { secret: name(secret), fallback: Some(name(fallback)), ..connection.auth.clone().unwrap() };
        let module = secured(Connection { auth: Some(auth), ..connection.clone() }, get("status == 200"));
        let (params, secrets) = word(Secret::new("lab", "word", VALUE));
        assert!(ready(module, port, &params, &secrets).await.holds(), "{secret}, or else {fallback}");
    }
    // Without the secret no request has a login.
    let verdict = ready(module(), port, &[], &[]).await;
    assert!(verdict.fails() && verdict.says.contains("401"), "{verdict:?}");
}

fn secured_by_token() -> Module {
    let scheme = "Bearer".to_owned();
    let auth = Auth { when: None, user: None, secret: name("password"), fallback: None, scheme, mechanism: None };
    secured(Connection { address: None, auth: Some(auth), logins: Vec::new(), tls: None }, get("status == 200"))
}

#[tokio::test]
async fn a_rejected_value_is_sent_again_only_when_the_other_one_is_rejected() {
    static HAS_CHANGED: AtomicBool = AtomicBool::new(false);
    static REQUESTS: AtomicUsize = AtomicUsize::new(0);
    let port = serve(|stream| {
        REQUESTS.fetch_add(1, Ordering::SeqCst);
        answers(stream, if HAS_CHANGED.load(Ordering::SeqCst) { "Bearer new" } else { "Bearer old" })
    })
    .await;
    let (params, secrets) = word(Secret::new("lab", "word", "new").with_previous("old"));
    let prober = prober(secured_by_token(), port, &params, &secrets);
    for has_changed in [false, true, false] {
        HAS_CHANGED.store(has_changed, Ordering::SeqCst);
        for _ in 0..3 {
            assert!(prober.ask(&Question::Ready(id(1))).await.holds());
        }
        assert_eq!(REQUESTS.swap(0, Ordering::SeqCst), 4, "one rejected request and three accepted ones");
    }
}

#[tokio::test]
async fn a_token_may_have_any_letters_but_only_one_line() {
    let port = serve(|stream| answers(stream, "Bearer sésame")).await;
    let ask = async |token: &str| {
        let (params, secrets) = word(Secret::new("lab", "word", token));
        ready(secured_by_token(), port, &params, &secrets).await
    };
    assert!(ask("sésame").await.holds());
    let verdict = ask("sésame\r\nhost: other").await;
    assert!(verdict.says.contains("the token must be one line of text"), "{verdict:?}");
}

#[tokio::test]
async fn a_login_line_must_succeed_before_the_probe() {
    let port = serve(async |mut stream| {
        let mut lines = String::new();
        let mut buffer = vec![0; 4096];
        while !lines.contains("ASK\n") {
            match stream.read(&mut buffer).await? {
                0 => return Ok(()),
                length => lines.push_str(&String::from_utf8_lossy(&buffer[..length])),
            }
            let answer: &[u8] = match lines.strip_suffix("\n") {
                Some("LOGIN open \"sesame\" & more") => b"+OK\r\n",
                Some("LOGIN open \"sesame\" & more\nASK") => b"state: good\r\n",
                Some("ASK") => b"-WHO\r\n",
                _ => b"-WRONG\r\n",
            };
            stream.write_all(answer).await?;
        }
        Ok(())
    })
    .await;
    let login = LoginStep {
        when: Some(expr("password")),
        send: template("LOGIN {{ password }}"),
        until: expr("'+OK' in text"),
    };
    let connection = Connection { address: None, auth: None, logins: vec![login], tls: None };
    let ask = async |secret: Option<Secret>| {
        let module = secured(connection.clone(), line("ASK", "kv.state == 'good'"));
        let (params, secrets) = secret.map_or_else(|| (vec![("password", Value::Null)], Vec::new()), word);
        ready(module, port, &params, &secrets).await
    };
    let good = ask(Some(Secret::new("lab", "word", VALUE))).await;
    assert!(good.holds(), "{good:?}");
    assert!(ask(Some(Secret::new("lab", "word", "next").with_previous(VALUE))).await.holds());
    unknown(&ask(Some(Secret::new("lab", "word", "sesame, wrong"))).await, "(it answered -WRONG");
    let injected = ask(Some(Secret::new("lab", "word", "a\nASK"))).await;
    assert!(injected.says.contains("has a line end in it") && !injected.holds(), "{injected:?}");
    let nobody = ask(None).await;
    assert!(nobody.fails() && nobody.says.contains("-WHO"), "{nobody:?}");
}

/// The client's side of SASL PLAIN, and the question behind it.
#[tokio::test]
async fn probes_log_in_to_a_broker_with_sasl_plain() {
    let port = serve(async |mut stream| {
        let mut known = false;
        loop {
            let mut length = [0; 4];
            stream.read_exact(&mut length).await?;
            let mut request = vec![0; usize::try_from(i32::from_be_bytes(length)).unwrap()];
            stream.read_exact(&mut request).await?;
            let key = i16::from_be_bytes([request[0], request[1]]);
            let mut answer = request[4..8].to_vec();
            match key {
                17 => answer.extend([0, 0, 0, 0, 0, 0]),
                36 => {
                    known = request.ends_with(format!("\0me\0{VALUE}").as_bytes());
                    answer.extend(if known { [0, 0] } else { [0, 58] });
                    answer.extend([0xff, 0xff, 0, 0, 0, 0]);
                }
                _ if known => answer.extend([0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0]),
                _ => return Ok(()),
            }
            stream.write_all(&i32::try_from(answer.len()).unwrap().to_be_bytes()).await?;
            stream.write_all(&answer).await?;
        }
    })
    .await;
    let auth = Auth {
        when: None,
        user: Some(template("{{ user }}")),
        secret: name("password"),
        fallback: None,
        scheme: String::new(),
        mechanism: None,
    };
    let connection = Connection { address: None, auth: Some(auth), logins: Vec::new(), tls: None };
    let ask = async |secret: Secret| {
        let probe = Probe { parse: Parse::Auto, on: ProbeOn::SelfInstance, ..get("body.controller == 1") };
        let module = secured(connection.clone(), Probe { kind: kafka(), ..probe });
        let (params, secrets) = word(secret);
        ready(module, port, &params, &secrets).await
    };
    let good = ask(Secret::new("lab", "word", VALUE)).await;
    assert!(good.holds(), "{good:?}");
    unknown(&ask(Secret::new("lab", "word", "wrong")).await, "(it answered error 58)");
    assert!(ask(Secret::new("lab", "word", "next").with_previous(VALUE)).await.holds());
}
