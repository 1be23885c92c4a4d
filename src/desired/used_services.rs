//! The services that a role is a client of: the names that its module's `uses` give to its templates.

use super::draft::InstanceDraft;
use super::exports::{Account, EndpointWithAccount, Exporter, Provisions};
use super::render::Renderer;
use crate::diag::{Code, Diag, Diagnostics};
use crate::expr::{Context, SharedValue};
use crate::model::{ExportedService, ModuleName, Name, ServiceName, UsedService, Value};
use indexmap::IndexMap;
use serde_json::{Map, json};
use std::collections::{BTreeMap, BTreeSet};

/// The endpoints of each module's first service. Ours come before external ones, each by name.
#[derive(Default)]
pub(super) struct Providers(BTreeMap<ModuleName, Provider>);

struct Provider {
    service: ServiceName,
    /// The endpoints of each instance.
    instances: Vec<Vec<EndpointWithAccount>>,
    /// `None` for an external service.
    provisions: Option<Provisions>,
}

/// The names that `uses` gives to the templates of a role.
#[derive(Clone)]
pub(super) struct UsedNames {
    pub(super) context: Context,
    /// The accounts again, as values that can hold secrets.
    pub(super) accounts: IndexMap<Name, Value>,
}

impl Providers {
    /// Adds an instance, unless its module has an earlier service.
    pub(super) fn add(&mut self, module: &ModuleName, service: &ServiceName, endpoints: Vec<EndpointWithAccount>) {
        let new = || Provider { service: service.clone(), instances: Vec::new(), provisions: None };
        let provider = self.0.entry(module.clone()).or_insert_with(new);
        if provider.service == *service {
            provider.instances.push(endpoints);
        }
    }

    /// Records what a service of ours provides. Its first instance that serves clients decides.
    pub(super) fn add_provisions(&mut self, service: &ServiceName, exporter: &Exporter, mistakes: &mut Diagnostics) {
        let provider = self.0.get_mut(&exporter.module.name.value).filter(|provider| provider.service == *service);
        if let Some(provider) = provider.filter(|provider| provider.provisions.is_none()) {
            provider.provisions = Some(exporter.provisions(mistakes));
        }
    }

    /// The service behind a `uses`, with what it provides unless it is external.
    pub(super) fn provisions_for(&self, used: &UsedService) -> Option<(&ServiceName, Option<&Provisions>)> {
        self.of(used).map(|provider| (&provider.service, provider.provisions.as_ref()))
    }

    /// `service.clients` of each service: the roles that use it, with their parameters. A host with values of its own has a
    /// further entry.
    pub(super) fn clients<'d, 'a: 'd>(
        &self,
        drafts: impl Iterator<Item = &'d InstanceDraft<'a>>,
    ) -> BTreeMap<ServiceName, Vec<SharedValue>> {
        let mut clients: BTreeMap<ServiceName, Vec<SharedValue>> = BTreeMap::new();
        let mut listed = BTreeSet::new();
        for draft in drafts.filter(|draft| listed.insert(draft.common.number)) {
            for provider in draft.module.uses.iter().filter_map(|used| self.of(used)) {
                let own = json!({ "role": draft.id.role.as_str(), "module": draft.module.name.as_str() });
                let entry = SharedValue::merged([draft.common.params_for_others.clone(), SharedValue::new(&own)]);
                clients.entry(provider.service.clone()).or_default().push(entry);
            }
        }
        clients
    }

    fn of(&self, used: &UsedService) -> Option<&Provider> {
        used.modules.iter().find_map(|module| self.0.get(&module.value))
    }

    /// The names for a role with these parameters; `None` after a mistake.
    pub(super) fn names_for(
        &self,
        client: &InstanceDraft<'_>,
        params: &Context,
        mistakes: &mut Diagnostics,
    ) -> Option<UsedNames> {
        let (mut names, mut accounts) = (Map::new(), IndexMap::new());
        for used in &client.module.uses {
            let (service, account) = match self.of(used) {
                Some(provider) => {
                    provider.offer(client, used, params, mistakes).map(|(one, account)| (Some(one), account))?
                }
                None if used.optional => (None, None),
                None => {
                    mistakes.push(not_declared(client, used));
                    return None;
                }
            };
            names.insert(used.name.clone(), json!(service));
            if let Some(name) = &used.account {
                let account = account.map_or(Value::Null, account_value);
                names.insert(name.clone(), json!(account));
                accounts.extend(Name::new(&name.replace('_', "-")).ok().map(|name| (name, account)));
            }
        }
        Some(UsedNames { context: Context::new(&names.into()), accounts })
    }
}

impl Provider {
    /// The service at the listener that the client prefers; `None` after a mistake.
    fn offer(
        &self,
        client: &InstanceDraft<'_>,
        used: &UsedService,
        params: &Context,
        mistakes: &mut Diagnostics,
    ) -> Option<(ExportedService, Option<Account>)> {
        let Some(listeners) = self.instances.iter().find(|endpoints| !endpoints.is_empty()) else {
            let message = format!("`{}` uses {}, which exports no endpoint", client.id.role, self.service);
            let diag = Diag::at(Code::Unresolved, client.role.span, message).label("it can't reach that service");
            mistakes
                .push(diag.help("declare an instance that serves clients, or add `exports` to the service's module"));
            return None;
        };
        let mut chosen = listeners.first()?;
        for one in listeners {
            let context = params.with(&json!({ "listener": one.endpoint }));
            if Renderer::new(&context, None, client.id.role.to_string(), mistakes).holds(used.prefer.as_ref())? {
                chosen = one;
                break;
            }
        }
        let endpoints = self.instances.iter().flatten().filter(|one| one.endpoint.listener == chosen.endpoint.listener);
        let service = ExportedService::new(
            self.service.to_string(),
            endpoints.clone().map(|one| one.endpoint.clone()).collect(),
        )?;
        let account = endpoints.filter(|one| one.endpoint.tls == service.tls).find_map(|one| one.account.clone());
        Some((service, account))
    }
}

/// A login as templates see it.
pub(super) fn account_value(Account { user, secret }: Account) -> Value {
    let user = user.map_or(Value::Null, Value::Text);
    Value::Map([("user".to_owned(), user), ("password".to_owned(), Value::Secret(secret))].into())
}

fn not_declared(client: &InstanceDraft<'_>, used: &UsedService) -> Diag {
    let modules: Vec<&str> = used.modules.iter().map(|module| module.as_str()).collect();
    let first = modules.first().copied().unwrap_or_default();
    let message = format!("`{}` uses {}, and the file declares no such service", client.id.role, modules.join(" or "));
    Diag::at(Code::Unresolved, client.role.span, message).label("it needs that service").help(format!(
        "add a role: {first} on=\"HOSTS\", or {first} external=\"ADDRESSES\" for one that runs elsewhere"
    ))
}
