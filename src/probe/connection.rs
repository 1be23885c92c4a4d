//! Connections to instances of secured services: TLS, credentials and login lines. They hold the values of secrets, so
//! they are made for one exchange and dropped after it.

use super::answer::{Answer, ProbeError};
use super::client_identity::{ClientIdentity, client_identity};
use super::dial::Dial;
use super::target::ProbedInstance;
use super::tls::{Pem, TlsSetup};
use crate::desired::Platform;
use crate::expr::Context;
use crate::inventory::printable;
use crate::model::{Auth, Connection, Expr, Hidden, Name, Parse, Secret, Template, Tls, Value};
use crate::remote::Stream;
use serde_json::{Map, Value as Json, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

/// Longest answer to a line of a login, in bytes.
const MAX_LINE: usize = 4 << 10;

/// How to connect to an instance.
#[derive(Default)]
pub(super) struct ConnectionWay {
    /// `None`: the address of its host.
    pub(super) address: Option<String>,
    pub(super) tls: Option<TlsSetup>,
    pub(super) auth: Option<Credentials>,
    /// The SASL mechanism; `None`: PLAIN.
    pub(super) sasl_mechanism: Option<String>,
    pub(super) values: SecretValues,
    logins: Vec<LoginLine>,
    /// The names of its secrets, for messages.
    secret_names: String,
}

/// How we authenticate.
pub(super) enum Credentials {
    /// A user with a password.
    User(String, Hidden),
    /// The scheme, such as `Bearer`, and a token.
    Token(String, Hidden),
}

/// One line of a login.
struct LoginLine {
    text: Hidden,
    until: Expr,
    context: Context,
}

/// Which values of secrets are used.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum SecretValues {
    #[default]
    Current,
    /// The previous value of each secret that has one.
    Previous,
}

/// The ways to connect to an instance. The second one has the previous values of secrets: an instance that still runs
/// with those accepts no others.
pub(super) async fn ways(
    platform: &Platform,
    dial: &dyn Dial,
    target: ProbedInstance<'_>,
    port: u16,
) -> Result<Vec<ConnectionWay>, ProbeError> {
    let Some(connection) = &target.instance.module.connection else { return Ok(vec![ConnectionWay::default()]) };
    let context = target.instance.context.with(&json!({ "to_port": port }));
    let holds = |when: &Expr| context.eval_bool(&when.0).unwrap_or(false);
    let has_tls = connection.tls.as_ref().is_some_and(|tls| tls.when.as_ref().is_none_or(holds));
    let client = if has_tls { client_identity(platform, dial, target).await? } else { None };
    let client = client.as_ref();
    let builder = |values| ConnectionBuilder { platform, target, context: context.clone(), values, client };
    let mut ways = vec![builder(SecretValues::Current).way(connection)?];
    if builder(SecretValues::Previous).secrets().any(|(_, secret)| secret.previous().is_some()) {
        ways.push(builder(SecretValues::Previous).way(connection)?);
    }
    Ok(ways)
}

struct ConnectionBuilder<'a> {
    platform: &'a Platform,
    target: ProbedInstance<'a>,
    /// The instance's context, with the port.
    context: Context,
    values: SecretValues,
    /// The client certificate from the host of an instance with `tls`.
    client: Option<&'a ClientIdentity>,
}

impl<'a> ConnectionBuilder<'a> {
    /// The instance's parameters that name a secret.
    fn secrets(&self) -> impl Iterator<Item = (&'a Name, &'a Secret)> {
        let platform = self.platform;
        self.target.instance.params.iter().filter_map(|(name, value)| match value {
            Value::Secret(secret) => Some((name, platform.secrets.get(&secret.0)?)),
            _ => None,
        })
    }

    fn value(&self, secret: &Secret) -> Option<Hidden> {
        let previous = secret.previous().filter(|_| self.values == SecretValues::Previous);
        previous.or(secret.value()).cloned()
    }

    /// The value of the secret that a parameter names; `None` if the parameter names none.
    fn secret(&self, param: &Name) -> Result<Option<Hidden>, ProbeError> {
        let Some(Value::Secret(named)) = self.target.instance.params.get(param) else { return Ok(None) };
        let secret = self.platform.secrets.get(&named.0);
        match secret.and_then(|secret| self.value(secret)) {
            Some(value) => Ok(Some(value)),
            None => Err(unknown_value(&named.0)),
        }
    }

    fn text(&self, param: &Name) -> Option<&'a str> {
        match self.target.instance.params.get(param) {
            Some(Value::Text(text)) => Some(text),
            _ => None,
        }
    }

    /// Whether a condition of the module holds for the instance.
    fn applies(&self, expr: Option<&Expr>) -> Result<bool, ProbeError> {
        let Some(expr) = expr else { return Ok(true) };
        let held = self.context.eval_bool(&expr.0);
        held.map_err(|error| ProbeError::of_module(&error))
    }

    fn render(&self, template: &Template, what: &str) -> Result<String, ProbeError> {
        self.context.render(&template.0).map_err(|error| ProbeError::Request(format!("{what}: {error}")))
    }

    fn way(&self, connection: &Connection) -> Result<ConnectionWay, ProbeError> {
        let address = connection.address.as_ref().map(|text| self.render(text, "the address")).transpose()?;
        let mut way = ConnectionWay { address, values: self.values, ..ConnectionWay::default() };
        if let Some(tls) = connection.tls.as_ref()
            && self.applies(tls.when.as_ref())?
        {
            way.tls = Some(self.tls(tls)?);
        }
        if let Some(auth) = &connection.auth
            && self.applies(auth.when.as_ref())?
        {
            way.auth = self.auth(auth)?;
            way.sasl_mechanism =
                auth.mechanism.as_ref().map(|text| self.render(text, "the SASL mechanism")).transpose()?;
        }
        for login in &connection.logins {
            if self.applies(login.when.as_ref())? {
                let send = self.context_with_secrets()?.render(&login.send.0);
                // The error is dropped, because it could contain the value of the secret.
                let send = send.map_err(|_| ProbeError::Request("a line of `login` can't be rendered".to_owned()))?;
                if send.contains(['\n', '\r']) {
                    return Err(ProbeError::Request("a line of `login` has a line end in it".to_owned()));
                }
                let context = self.context.clone();
                way.logins.push(LoginLine { text: Hidden::new(&send), until: login.until.clone(), context });
            }
        }
        let named = self.target.instance.params.values().filter_map(|value| match value {
            Value::Secret(secret) => Some(format!("`{}`", secret.0)),
            _ => None,
        });
        way.secret_names = named.collect::<Vec<_>>().join(", ");
        Ok(way)
    }

    /// The context of expressions, with the values of the secrets.
    fn context_with_secrets(&self) -> Result<Context, ProbeError> {
        let mut values = Map::new();
        for (param, value) in self.target.instance.params.iter() {
            let Value::Secret(named) = value else { continue };
            let secret = self.platform.secrets.get(&named.0).and_then(|secret| self.value(secret));
            let secret = secret.ok_or_else(|| unknown_value(&named.0))?;
            values.insert(param.as_str().replace(['-', '.'], "_"), secret.expose().into());
        }
        Ok(self.context.with(&Json::Object(values)))
    }

    fn auth(&self, auth: &Auth) -> Result<Option<Credentials>, ProbeError> {
        let is_given = matches!(self.target.instance.params.get(&auth.secret), Some(Value::Secret(_)));
        let param = auth.fallback.as_ref().filter(|_| !is_given).unwrap_or(&auth.secret);
        let Some(secret) = self.secret(param)? else { return Ok(None) };
        let Some(user) = &auth.user else { return Ok(Some(Credentials::Token(auth.scheme.clone(), secret))) };
        let user = self.render(user, "the user's name")?;
        Ok(Some(if user.is_empty() {
            Credentials::Token(auth.scheme.clone(), secret)
        } else {
            Credentials::User(user, secret)
        }))
    }

    fn tls(&self, tls: &Tls) -> Result<TlsSetup, ProbeError> {
        let name = match &tls.name {
            None => self.target.host.address.clone(),
            Some(name) => self.render(name, "the name of the certificate")?,
        };
        let id = &self.target.instance.id;
        let declared = self.platform.declared.get(id).and_then(|declared| declared.tls.as_ref());
        let observed = self.platform.observed_certificates.get(id);
        let ends = observed.into_iter().flat_map(|seen| &seen.presented).map(|leaf| (leaf.digest, leaf.not_after));
        let known = (declared.is_some() || observed.is_some()).then(|| ends.collect());
        let param = tls.ca.as_ref().filter(|_| declared.is_none());
        let ca_param = param.map_or("tls", Name::as_str);
        let ca = declared.map(|tls| tls.ca.text.as_str()).or_else(|| self.text(param?)).or(known.as_ref().map(|_| ""));
        let ca = ca.ok_or_else(|| {
            ProbeError::Request(format!("`{ca_param}` is not set, so its certificate can't be verified"))
        })?;
        let client = match &tls.client {
            None => None,
            Some((certificate, key)) => {
                let key = self.secret(key)?;
                self.text(certificate).map(str::to_owned).zip(key)
            }
        };
        let client = client.as_ref().map(|(certificate, key)| (certificate.as_str(), key));
        let client = self.client.map(|client| (client.chain.expose(), &client.key)).or(client);
        TlsSetup::new(&name, &Pem { ca, ca_param, client, known })
    }
}

fn unknown_value(secret: &str) -> ProbeError {
    ProbeError::Unknown(format!(
        "the value of secret `{secret}` is not known here, and the instance answers nothing without it"
    ))
}

impl ConnectionWay {
    /// Opens TLS over a stream, and logs in.
    pub(super) async fn open(&self, stream: Box<dyn Stream>) -> Result<Box<dyn Stream>, ProbeError> {
        let mut stream = match &self.tls {
            Some(tls) => tls.connect(stream).await?,
            None => stream,
        };
        for line in &self.logins {
            let refusal = line.send(&mut *stream).await.map_err(|error| self.explained(error))?;
            if let Some(answer) = refusal {
                return Err(self.refused(&printable(answer.trim(), 120)));
            }
        }
        Ok(stream)
    }

    /// The error for an instance that rejects our credentials.
    pub(super) fn refused(&self, answer: &str) -> ProbeError {
        ProbeError::Unknown(format!(
            "it rejects the value of secret {} (it answered {answer}); if it still runs with the previous value, \
             declare where that is with `previous` in the secret's block",
            self.secret_names
        ))
    }

    /// Replaces the error of a lost connection by that of TLS, if TLS is the cause.
    pub(super) fn explained(&self, error: ProbeError) -> ProbeError {
        match &error {
            ProbeError::Lost(cause) => {
                let tls = self.tls.as_ref().and_then(|tls| tls.refused(&**cause));
                tls.unwrap_or(error)
            }
            _ => error,
        }
    }
}

impl LoginLine {
    /// Sends the line and reads one line. Returns the answer if it is not the expected one.
    async fn send(&self, stream: &mut dyn Stream) -> Result<Option<String>, ProbeError> {
        stream.write_all(format!("{}\n", self.text.expose()).as_bytes()).await.map_err(ProbeError::lost)?;
        stream.flush().await.map_err(ProbeError::lost)?;
        let mut bytes = Vec::new();
        while bytes.len() < MAX_LINE {
            let mut byte = [0];
            if stream.read(&mut byte).await.map_err(ProbeError::lost)? == 0 || byte[0] == b'\n' {
                break;
            }
            bytes.push(byte[0]);
        }
        let answer = Answer::default().read(&bytes, Parse::Auto, false);
        let context = self.context.with(&json!({ "text": &*answer.text }));
        let held = context.eval_bool(&self.until.0);
        let held = held.map_err(|error| ProbeError::of_module(&error))?;
        Ok((!held).then(|| if answer.text.trim().is_empty() { "nothing".to_owned() } else { answer.text.to_string() }))
    }
}
