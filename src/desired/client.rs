//! How a client outside the platform reaches a service: its listener, its account, and the files of the module's `client`.

use super::escape::{self, RenderFailure};
use super::exports::Exporter;
use super::{DesiredService, Instance, Platform};
use crate::diag::Diagnostics;
use crate::expr::Context;
use crate::model::{
    ClientAccounts, Escape, ExportedEndpoint, ExportedService, FileContent, Hidden, Login, NamedNodes, SecretRef,
    Template, Value,
};
use indexmap::IndexMap;
use serde_json::json;
use std::collections::BTreeMap;

/// What the operator has chosen. The rest is chosen by the module's order of listeners.
#[derive(Debug, Clone, Copy, Default)]
pub struct ClientChoice<'a> {
    /// The name of an account, or of the client in its certificate.
    pub account: Option<&'a str>,
    /// The name of a listener.
    pub listener: Option<&'a str>,
}

/// Why a choice gives no way to the service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NoAccess {
    /// What is wrong.
    pub message: String,
    /// What to do.
    pub help: String,
}

/// One listener of a service, with the account of a client.
#[derive(Debug, Clone)]
pub struct ClientAccess<'a> {
    /// An instance that has the listener.
    pub instance: &'a Instance,
    /// The service at that listener.
    pub service: ExportedService,
    /// The name of the client.
    pub user: Option<String>,
    /// The secret with its password.
    pub password: Option<SecretRef>,
}

impl Platform {
    /// The first listener of a service that suits the choice.
    pub fn client_access(
        &self,
        service: &DesiredService,
        choice: ClientChoice<'_>,
    ) -> Result<ClientAccess<'_>, NoAccess> {
        let name = &service.name;
        let instances: Vec<&Instance> = service.instances.iter().filter_map(|id| self.declared.get(id)).collect();
        let mut listeners = self.listeners(&instances);
        if let Some(wanted) = choice.listener {
            let known: Vec<String> = listeners.iter().map(|one| one.service.listener.clone()).collect();
            listeners.retain(|one| one.service.listener == wanted);
            if listeners.is_empty() && !known.is_empty() {
                let help = format!("name one of: {}", known.join(", "));
                return Err(NoAccess { message: format!("{name} has no listener `{wanted}` for clients"), help });
            }
        }
        let Some(first) = listeners.first() else {
            let help = "name a service that serves clients".to_owned();
            return Err(NoAccess { message: format!("{name} has no port for clients"), help });
        };
        let Some(user) = choice.account else { return first.with_only_account(&instances) };
        let with_password = |one: &ClientAccess<'_>| one.accounts(&instances).remove(user);
        if let Some((access, password)) = listeners.iter().find_map(|one| Some((one, with_password(one)?))) {
            return Ok(access.of_user(user, password));
        }
        if let Some(access) = listeners.iter().find(|one| one.service.login == Login::Certificate) {
            return Ok(access.of_user(user, None));
        }
        let known: BTreeMap<_, _> = listeners.iter().flat_map(|one| one.accounts(&instances)).collect();
        let help = if known.is_empty() { "leave out --account".to_owned() } else { one_of(&known) };
        let at = choice.listener.map_or_default(|listener| format!(" for the listener {listener}"));
        Err(NoAccess { message: format!("{name} has no account `{user}`{at}"), help })
    }

    /// The listeners of these instances, the best one first.
    fn listeners<'a>(&self, instances: &[&'a Instance]) -> Vec<ClientAccess<'a>> {
        let mut listeners: IndexMap<String, (&Instance, Vec<ExportedEndpoint>)> = IndexMap::new();
        for instance in instances.iter().copied().filter(|one| one.module.serves_clients(&one.ports)) {
            let Some(host) = self.hosts.get(&instance.id.host) else { continue };
            // Mistakes in exports have been reported when the platform was rendered.
            for one in Exporter::of(instance, host).endpoints(&mut Diagnostics::new()) {
                let (_, endpoints) = listeners.entry(one.endpoint.listener.clone()).or_insert((instance, Vec::new()));
                endpoints.push(one.endpoint);
            }
        }
        let access = |(instance, endpoints): (&'a Instance, _)| {
            let service = ExportedService::new(instance.service.to_string(), endpoints)?;
            Some(ClientAccess { instance, service, user: None, password: None })
        };
        listeners.into_values().filter_map(access).collect()
    }
}

/// Accounts by name, each with the secret of its password if the file has that.
type DeclaredAccounts = BTreeMap<String, Option<SecretRef>>;

fn one_of(accounts: &DeclaredAccounts) -> String {
    let options: Vec<String> = accounts.keys().map(|name| format!("--account {name}")).collect();
    format!("write one of: {}", options.join(", "))
}

impl ClientAccess<'_> {
    /// The files of the module by name. `folder` is the absolute path that they will have. A message never has the password.
    pub fn files(&self, folder: &str, password: Option<&str>) -> Result<Vec<(String, Hidden)>, String> {
        let (module, context) = (&self.instance.module, self.context(folder, password));
        let mut files = Vec::new();
        for (name, file) in &module.client.files {
            let template = match &file.content {
                FileContent::Inline(template) => Some(template),
                FileContent::TemplateFile(name) => module.templates.get(name),
                FileContent::Given(_) | FileContent::ScheduledJobs => None,
            };
            let Some(template) = template else { continue };
            // A mistake of the template is found without the password, which its message could quote.
            rendered(&self.context(folder, password.map(|_| "password")), template, file.escape, name)?;
            let text = escape::render(&context, &template.0.value, file.escape).map_err(|failure| match failure {
                RenderFailure::Template(_) => format!("{name} can't be rendered with this password"),
                RenderFailure::Value { cause, .. } => format!("{name} can't hold the password: {cause}"),
            })?;
            files.push((name.clone(), Hidden::new(&text)));
        }
        Ok(files)
    }

    /// The module's first command to try.
    pub fn example(&self, folder: &str) -> Result<Option<String>, String> {
        let render = |template| rendered(&self.context(folder, None), template, Some(Escape::Shell), "the example");
        self.instance.module.client.example.as_ref().map(render).transpose()
    }

    fn context(&self, folder: &str, password: Option<&str>) -> Context {
        let mut client = json!(self.service);
        if let Some(client) = client.as_object_mut() {
            let own = [("user", self.user.as_deref()), ("password", password), ("folder", Some(folder))];
            client.extend(own.map(|(name, value)| (name.to_owned(), json!(value))));
        }
        self.instance.context.with(&json!({ "client": client }))
    }

    fn of_user(&self, user: &str, password: Option<SecretRef>) -> Self {
        Self { user: Some(user.to_owned()), password, ..self.clone() }
    }

    /// With the account that the listener takes, unless there is a choice.
    fn with_only_account(&self, instances: &[&Instance]) -> Result<Self, NoAccess> {
        let (name, accounts) = (&self.service.service, self.accounts(instances));
        match accounts.first_key_value() {
            Some((user, password)) if accounts.len() == 1 => Ok(self.of_user(user, password.clone())),
            Some(_) => {
                Err(NoAccess { message: format!("{name} has {} accounts", accounts.len()), help: one_of(&accounts) })
            }
            None if self.service.client_certificate => Err(NoAccess {
                message: format!("{name} asks for a client certificate, which needs a name"),
                help: "name the client: --account NAME".to_owned(),
            }),
            None => Ok(self.clone()),
        }
    }

    /// The accounts of these instances that the listener takes.
    fn accounts(&self, instances: &[&Instance]) -> DeclaredAccounts {
        let is_taken = |accounts: &&ClientAccounts| {
            self.service.login == Login::Password
                && accounts.when.as_ref().is_none_or(|when| self.context("", None).eval_bool(&when.0) == Ok(true))
        };
        let mut declared = DeclaredAccounts::new();
        for accounts in self.instance.module.client.accounts.iter().filter(is_taken) {
            for instance in instances {
                let Some(Value::List(nodes)) = instance.params.get(&accounts.param) else { continue };
                declared.extend(nodes.iter().filter_map(name_and_password));
            }
        }
        declared
    }
}

fn name_and_password(node: &Value) -> Option<(String, Option<SecretRef>)> {
    let Value::Map(node) = node else { return None };
    let Some(Value::Text(name)) = node.get(NamedNodes::NAME) else { return None };
    let password = node.get(ClientAccounts::PASSWORD).and_then(|value| value.secrets().first().copied().cloned());
    Some((name.clone(), password))
}

fn rendered(context: &Context, template: &Template, escape: Option<Escape>, what: &str) -> Result<String, String> {
    escape::render(context, &template.0.value, escape).map_err(|failure| match failure {
        RenderFailure::Template(error) => format!("{what} can't be rendered: {error}"),
        RenderFailure::Value { cause, .. } => format!("{what} can't hold a name or a path: {cause}"),
    })
}
