//! The endpoints of an instance: its module's `exports`, and for the rest what its `connection` says.

use super::render::Renderer;
use super::{DesiredHost, Instance};
use crate::diag::{Code, Diag, Diagnostics};
use crate::expr::{Context, url_host};
use crate::model::{
    Auth, ExportedEndpoint, Exports, Expr, Login, Module, Name, ProbeKind, Schemes, SecretRef, Template, Tls, Value,
    Version,
};
use indexmap::IndexMap;
use serde_json::{Value as Json, json};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The name of an endpoint whose module gives it none.
const DEFAULT_LISTENER: &str = "default";

/// An instance, ours or external, that listens on its module's port for clients.
pub(super) struct Exporter {
    pub(super) module: Arc<Module>,
    pub(super) params: Arc<IndexMap<Name, Value>>,
    /// Its own names in templates. Those of other instances are not known yet.
    pub(super) context: Context,
    pub(super) name: String,
    pub(super) host: String,
    pub(super) address: String,
    pub(super) ordinal: Option<i64>,
    pub(super) version: Option<Version>,
}

/// An endpoint, with the account that es_cluster has for it.
#[derive(Debug, Clone)]
pub(super) struct EndpointWithAccount {
    pub(super) endpoint: ExportedEndpoint,
    pub(super) account: Option<Account>,
    /// The port on its host. That of the endpoint may be forwarded to it.
    pub(super) listens_on: u16,
}

/// A login of es_cluster.
#[derive(Debug, Clone)]
pub(super) struct Account {
    /// `None`: the secret is a token.
    pub(super) user: Option<String>,
    pub(super) secret: SecretRef,
}

/// What a service makes for its clients.
#[derive(Default)]
pub(super) struct Provisions {
    /// The keys of its module's `provides`, and whether this service provides them.
    pub(super) keys: BTreeMap<String, bool>,
    /// The secret that passwords are derived from, if it makes accounts.
    pub(super) logins_from: Option<SecretRef>,
    /// Whether it keeps the earlier accounts of clients until these have changed.
    pub(super) waits_for_clients: bool,
}

impl Exporter {
    /// For a rendered instance.
    pub(super) fn of(instance: &Instance, host: &DesiredHost) -> Self {
        Self {
            module: Arc::clone(&instance.module),
            params: Arc::clone(&instance.params),
            context: instance.context.clone(),
            name: instance.id.to_string(),
            host: host.name.to_string(),
            address: host.address.clone(),
            ordinal: Some(instance.ordinal),
            version: Some(instance.version.clone()),
        }
    }

    /// What `connection` alone says of a port; `None` if it can't be evaluated.
    pub(super) fn connection_to(&self, port: u16) -> Option<ExportedEndpoint> {
        Some(self.endpoint_at(port, &Exports::default(), &self.context, &mut Diagnostics::new())?.endpoint)
    }

    /// Its endpoints, the best one first.
    pub(super) fn endpoints(&self, mistakes: &mut Diagnostics) -> Vec<EndpointWithAccount> {
        match &self.module.exports {
            Some(exports) => self.described_by(exports, mistakes),
            // Its `connection` may need names that exports don't have. That is no mistake until a client uses it.
            None => self.described_by(&Exports::default(), &mut Diagnostics::new()),
        }
    }

    /// What its service makes for clients.
    pub(super) fn provisions(&self, mistakes: &mut Diagnostics) -> Provisions {
        let mut renderer = Renderer::new(&self.context, None, self.name.clone(), mistakes);
        let waits_for_clients = self.module.settled.iter().any(|rule| rule.after_clients);
        let mut provisions = Provisions { waits_for_clients, ..Provisions::default() };
        for provision in &self.module.provides {
            let applies = renderer.holds(provision.when.as_ref()) == Some(true);
            for key in &provision.keys {
                *provisions.keys.entry(key.clone()).or_default() |= applies;
            }
            let source = provision.logins_from.as_ref().filter(|_| applies);
            if let Some(Value::Secret(secret)) = source.and_then(|param| self.params.get(param)) {
                provisions.logins_from = Some(secret.clone());
            }
        }
        provisions
    }

    fn described_by(&self, exports: &Exports, mistakes: &mut Diagnostics) -> Vec<EndpointWithAccount> {
        let Some(each) = &exports.each else {
            return self.endpoint(exports, &self.context, mistakes).into_iter().collect();
        };
        let mut renderer = Renderer::new(&self.context, None, self.name.clone(), mistakes);
        let rows = match renderer.value(each) {
            Some(Json::Array(rows)) => rows,
            Some(_) => {
                let diag = Diag::at(Code::RenderFailed, each.0.span, "this expression does not give a list");
                renderer.report(diag.help("`each` has one row for each endpoint"));
                Vec::new()
            }
            None => Vec::new(),
        };
        let endpoint = |row| self.endpoint(exports, &self.context.with(&json!({ "row": row })), mistakes);
        rows.into_iter().filter_map(endpoint).collect()
    }

    fn endpoint(
        &self,
        exports: &Exports,
        context: &Context,
        mistakes: &mut Diagnostics,
    ) -> Option<EndpointWithAccount> {
        let port = self.port(exports, &mut Renderer::new(context, None, self.name.clone(), mistakes))?;
        self.endpoint_at(port, exports, context, mistakes)
    }

    fn endpoint_at(
        &self,
        listens_on: u16,
        exports: &Exports,
        context: &Context,
        mistakes: &mut Diagnostics,
    ) -> Option<EndpointWithAccount> {
        let context = context.with(&json!({ "to_port": listens_on }));
        let renderer = &mut Renderer::new(&context, None, self.name.clone(), mistakes);
        let connection = self.module.connection.as_ref();
        let own_tls = connection.and_then(|connection| connection.tls.as_ref());
        let tls = match (&exports.tls, own_tls) {
            (Some(tls), _) => renderer.holds(Some(tls))?,
            (None, Some(own)) => renderer.holds(own.when.as_ref())?,
            (None, None) => false,
        };
        let address = text_or(exports.address.as_ref(), &self.address, renderer)?;
        let name_in_certificate = exports.server_name.as_ref().or(own_tls.and_then(|own| own.name.as_ref()));
        let server_name = text_or(name_in_certificate.filter(|_| tls), &address, renderer)?;
        let port = exports.advertised_port.as_ref().map_or(Some(listens_on), |expr| port_of(expr, renderer))?;
        let host_port = format!("{}:{port}", url_host(&server_name));
        let schemes = exports.schemes.clone().unwrap_or_else(|| self.schemes_of_probes());
        let scheme = if tls { schemes.tls } else { schemes.plain };
        let url = format!("{scheme}://{host_port}");
        let metrics = text_or(exports.metrics.as_ref(), "", renderer)?;
        let client_certificate = holds_or(exports.client_certificate.as_ref(), false, renderer)?;
        let auth = self.auth(renderer)?;
        let endpoint = ExportedEndpoint {
            instance: self.name.clone(),
            host: self.host.clone(),
            ordinal: self.ordinal,
            listener: text_or(exports.listener.as_ref(), DEFAULT_LISTENER, renderer)?,
            ca: non_empty(if tls { text_or(exports.ca.as_ref(), &self.ca(own_tls), renderer)? } else { String::new() }),
            login: match &exports.login {
                Some(kind) => declared_login(kind, renderer)?,
                None => self.login(auth.as_ref(), client_certificate, renderer)?,
            },
            mechanism: non_empty(text_or(exports.mechanism.as_ref(), "", renderer)?)
                .or_else(|| auth.as_ref()?.mechanism.clone()),
            product: text_or(exports.product.as_ref(), self.module.name.as_str(), renderer)?,
            version: self.version.as_ref().map(|version| version.as_str().to_owned()),
            metrics: non_empty(if metrics.starts_with('/') { format!("{url}{metrics}") } else { metrics }),
            preferred: holds_or(exports.preferred.as_ref(), true, renderer)?,
            address,
            port,
            server_name,
            host_port,
            url,
            scheme,
            tls,
            client_certificate,
        };
        let account = auth.and_then(|auth| Some(Account { user: auth.user, secret: auth.secret? }));
        Some(EndpointWithAccount { endpoint, account, listens_on })
    }

    fn port(&self, exports: &Exports, renderer: &mut Renderer<'_>) -> Option<u16> {
        let Some(expr) = &exports.port else {
            let Some(Value::Int(port)) = self.params.get(self.module.client_port()?) else { return None };
            return u16::try_from(*port).ok();
        };
        port_of(expr, renderer)
    }

    /// A service that is asked over HTTP whether it is ready also serves its clients over HTTP.
    fn schemes_of_probes(&self) -> Schemes {
        let mut probes = self.module.ready.iter().flat_map(|gate| &gate.probes);
        let has_http = probes.any(|probe| probe.of.is_none() && matches!(probe.kind, ProbeKind::Http { .. }));
        Schemes::new(if has_http { "http" } else { "tcp" }, None)
    }

    /// The CAs of the role's `tls`, or else those in the parameter that `connection` names.
    fn ca(&self, tls: Option<&Tls>) -> String {
        let declared = self.module.tls.as_ref().and_then(|_| self.context.eval("tls.ca if tls else none").ok());
        match (declared, tls.and_then(|tls| self.params.get(tls.ca.as_ref()?))) {
            (Some(Json::String(ca)), _) => ca,
            (_, Some(Value::Text(ca))) => ca.clone(),
            _ => String::new(),
        }
    }

    /// The credentials of `connection`, if this endpoint needs them. The outer `None` is a mistake.
    #[expect(clippy::option_option, reason = "the renderer reports a mistake, and returns `None` for it")]
    fn auth(&self, renderer: &mut Renderer<'_>) -> Option<Option<RenderedAuth>> {
        let auth = self.module.connection.as_ref().and_then(|connection| connection.auth.as_ref());
        let Some(Auth { when, user, secret, mechanism, .. }) = auth else { return Some(None) };
        let secret = self.params.get(secret).and_then(|value| value.secrets().first().copied().cloned());
        if !holds_or(when.as_ref(), secret.is_some(), renderer)? {
            return Some(None);
        }
        let user = non_empty(text_or(user.as_ref(), "", renderer)?);
        let mechanism = non_empty(text_or(mechanism.as_ref(), "", renderer)?);
        Some(Some(RenderedAuth { user, secret, mechanism }))
    }

    fn login(
        &self,
        auth: Option<&RenderedAuth>,
        client_certificate: bool,
        renderer: &mut Renderer<'_>,
    ) -> Option<Login> {
        if let Some(auth) = auth {
            return Some(if auth.user.is_some() { Login::Password } else { Login::Token });
        }
        for line in self.module.connection.iter().flat_map(|connection| &connection.logins) {
            if renderer.holds(line.when.as_ref())? {
                return Some(Login::Password);
            }
        }
        Some(if client_certificate { Login::Certificate } else { Login::None })
    }
}

/// `auth` of `connection` for one endpoint.
struct RenderedAuth {
    user: Option<String>,
    secret: Option<SecretRef>,
    mechanism: Option<String>,
}

fn port_of(expr: &Expr, renderer: &mut Renderer<'_>) -> Option<u16> {
    let number = renderer.number(expr)?;
    let port = u16::try_from(number).ok().filter(|port| *port > 0);
    if port.is_none() {
        let diag = Diag::at(Code::RenderFailed, expr.0.span, format!("{number} is not a port"));
        renderer.report(diag.help("export a number from 1 to 65535, such as a parameter of type port"));
    }
    port
}

fn declared_login(kind: &Template, renderer: &mut Renderer<'_>) -> Option<Login> {
    let word = renderer.text(kind)?;
    let login = Login::WORDS.iter().find(|(known, _)| *known == word).map(|(_, login)| *login);
    if login.is_none() {
        let diag = Diag::at(Code::RenderFailed, kind.0.span, format!("`{word}` is not a kind of login"));
        renderer.report(diag.help("export none, password, token or certificate"));
    }
    login
}

fn text_or(template: Option<&Template>, default: &str, renderer: &mut Renderer<'_>) -> Option<String> {
    template.map_or_else(|| Some(default.to_owned()), |template| renderer.text(template))
}

fn holds_or(condition: Option<&Expr>, default: bool, renderer: &mut Renderer<'_>) -> Option<bool> {
    condition.map_or(Some(default), |condition| renderer.holds(Some(condition)))
}

fn non_empty(text: String) -> Option<String> {
    Some(text).filter(|text| !text.is_empty())
}
