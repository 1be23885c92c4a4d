//! What clients see of a service: the result of its `exports`.

use serde::Serialize;

/// How a client proves its identity.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Login {
    /// Not at all.
    None,
    /// With a user and a password.
    Password,
    /// With a secret alone.
    Token,
    /// With its certificate alone.
    Certificate,
}

impl Login {
    /// All kinds by their words in modules.
    pub const WORDS: [(&str, Self); 4] = [
        ("none", Self::None),
        ("password", Self::Password),
        ("token", Self::Token),
        ("certificate", Self::Certificate),
    ];
}

/// Declares a struct that templates see, and `NAMES`: its fields, against which modules are checked when they are read.
macro_rules! seen_by_templates {
    ($(#[$about:meta])* $visible:vis struct $name:ident { $($(#[$doc:meta])* $field:ident: $kind:ty,)* }) => {
        $(#[$about])*
        #[derive(Debug, Clone, Serialize)]
        $visible struct $name { $($(#[$doc])* pub $field: $kind,)* }

        impl $name {
            /// Its attributes in templates.
            pub const NAMES: &[&str] = &[$(stringify!($field)),*];
        }
    };
}

seen_by_templates! {
    /// One port of one instance, as clients see it.
    pub struct ExportedEndpoint {
        /// The instance's name.
        instance: String,
        /// The name of its host.
        host: String,
        /// The instance's id.
        ordinal: Option<i64>,
        /// The endpoint's name among those of the instance.
        listener: String,
        /// The address to connect to.
        address: String,
        /// The port.
        port: u16,
        /// The name in its certificate.
        server_name: String,
        /// `HOST:PORT`. With TLS the host is the server name, since most clients verify the name that they connect to.
        host_port: String,
        /// The scheme with `host_port`.
        url: String,
        /// The scheme of the URL.
        scheme: String,
        /// Whether it has TLS.
        tls: bool,
        /// The certificates of the CAs, in PEM.
        ca: Option<String>,
        /// How clients log in.
        login: Login,
        /// The SASL mechanism of the login.
        mechanism: Option<String>,
        /// Whether clients need a certificate.
        client_certificate: bool,
        /// The name of the software.
        product: String,
        /// Its version, which an external service may not have.
        version: Option<String>,
        /// The URL of its metrics.
        metrics: Option<String>,
        /// Whether clients should send their requests to this instance.
        preferred: bool,
    }
}

seen_by_templates! {
    /// A service as its clients see it. What is a single value here is that of its first endpoint.
    pub struct ExportedService {
        /// The service's name.
        service: String,
        /// See [`ExportedEndpoint`].
        product: String,
        /// See [`ExportedEndpoint`].
        version: Option<String>,
        /// See [`ExportedEndpoint`].
        listener: String,
        /// See [`ExportedEndpoint`].
        scheme: String,
        /// See [`ExportedEndpoint`].
        tls: bool,
        /// The first CA that an endpoint has.
        ca: Option<String>,
        /// The name in the certificates, if all endpoints have the same one.
        server_name: Option<String>,
        /// See [`ExportedEndpoint`].
        login: Login,
        /// See [`ExportedEndpoint`].
        mechanism: Option<String>,
        /// See [`ExportedEndpoint`].
        client_certificate: bool,
        /// `host_port` of all endpoints.
        addresses: Vec<String>,
        /// `url` of all endpoints.
        urls: Vec<String>,
        /// `metrics` of the endpoints that have it.
        metrics: Vec<String>,
        /// One for each instance.
        endpoints: Vec<ExportedEndpoint>,
        /// The preferred endpoints, or all if none is.
        preferred: Vec<ExportedEndpoint>,
    }
}

impl ExportedService {
    /// The attributes that are lists of endpoints.
    pub const LISTS_OF_ENDPOINTS: &[&str] = &["endpoints", "preferred"];

    /// `None` without endpoints. If some have TLS, the others are left out: a client would send them its password in
    /// clear.
    pub fn new(service: String, mut endpoints: Vec<ExportedEndpoint>) -> Option<Self> {
        let tls = endpoints.iter().any(|endpoint| endpoint.tls);
        endpoints.retain(|endpoint| endpoint.tls == tls);
        let first = endpoints.first()?.clone();
        let has_one_name = endpoints.iter().all(|endpoint| endpoint.server_name == first.server_name);
        let any_preferred = endpoints.iter().any(|endpoint| endpoint.preferred);
        Some(Self {
            service,
            product: first.product,
            version: first.version,
            listener: first.listener,
            scheme: first.scheme,
            tls,
            ca: endpoints.iter().find_map(|endpoint| endpoint.ca.clone()),
            server_name: has_one_name.then_some(first.server_name),
            login: first.login,
            mechanism: first.mechanism,
            client_certificate: first.client_certificate,
            addresses: endpoints.iter().map(|endpoint| endpoint.host_port.clone()).collect(),
            urls: endpoints.iter().map(|endpoint| endpoint.url.clone()).collect(),
            metrics: endpoints.iter().filter_map(|endpoint| endpoint.metrics.clone()).collect(),
            preferred: endpoints.iter().filter(|endpoint| endpoint.preferred || !any_preferred).cloned().collect(),
            endpoints,
        })
    }
}
