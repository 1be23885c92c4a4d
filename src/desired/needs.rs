//! What clients need of the services that they use: `service.needs` for the servers, and the logins for the clients. The
//! previous values of secrets reach templates in the same way as logins.

use super::draft::InstanceDraft;
use super::exports::{Account, Provisions};
use super::render::Renderer;
use super::used_services::{Providers, UsedNames, account_value};
use crate::diag::{Code, Diag, Diagnostics};
use crate::expr::{Context, SharedValue};
use crate::model::{ClientLogin, EXTERNAL, Name, Secret, SecretRef, ServiceName, UNMET, UsedService, Value};
use indexmap::IndexMap;
use serde_json::{Map, Value as Json, json};
use std::collections::BTreeMap;

/// Digits of a secret's mark in the name of a derived account.
const DIGITS: usize = 8;

/// The lists of one role for one service, by key.
type NeededLists = BTreeMap<String, Vec<Json>>;

/// The needs of all roles.
#[derive(Default)]
pub(super) struct PlatformNeeds {
    /// `service.needs`.
    of_services: BTreeMap<ServiceName, Vec<Json>>,
    /// The names that clients get, by the number of a [`super::draft::RoleCommon`].
    of_roles: BTreeMap<usize, UsedNames>,
}

/// Evaluates the needs of one role after the other.
pub(super) struct NeedsCollector<'a> {
    pub(super) cluster: &'a str,
    pub(super) providers: &'a Providers,
    /// Derived passwords are added, so that they are rendered, compared and masked as all other secrets.
    pub(super) secrets: &'a mut IndexMap<String, Secret>,
    pub(super) needs: PlatformNeeds,
}

impl PlatformNeeds {
    /// `service.needs`.
    pub(super) fn of_service(&self, service: &ServiceName) -> SharedValue {
        SharedValue::list(self.of_services.get(service).into_iter().flatten().map(SharedValue::new))
    }

    /// The names of a role's `uses`, with its logins and with what the services can't provide.
    pub(super) fn added_to(&self, mut names: UsedNames, client: &InstanceDraft<'_>) -> UsedNames {
        if let Some(own) = self.of_roles.get(&client.common.number) {
            names.context = names.context.and(&own.context);
            names.accounts.extend(own.accounts.clone());
        }
        names
    }
}

impl NeedsCollector<'_> {
    /// Adds the role of an instance. `context` has the names of its `uses`.
    pub(super) fn add(&mut self, client: &InstanceDraft<'_>, context: &Context, mistakes: &mut Diagnostics) {
        let (mut names, mut accounts) = (Map::new(), IndexMap::new());
        let providers = self.providers;
        for used in &client.module.uses {
            let login = client.module.logins.iter().find(|login| login.service == used.name);
            let mut logins: Vec<Account> = login.and_then(|login| named_login(client, login)).into_iter().collect();
            if let (Some((service, provisions)), Ok(Json::Object(mut exported))) =
                (providers.provisions_for(used), context.eval(&used.name))
            {
                let lists = needed_lists(client, used, context, mistakes);
                let asks_for_password = exported.get("login").is_some_and(|kind| kind == "password");
                if login.is_some() && logins.is_empty() && asks_for_password && !lists.is_empty() {
                    logins = self.derived_logins(client, service, provisions);
                }
                self.add_row(client, service, provisions, &lists, &logins);
                exported.insert(UNMET.to_owned(), json!(unmet(lists, provisions)));
                exported.insert(EXTERNAL.to_owned(), provisions.is_none().into());
                names.insert(used.name.clone(), exported.into());
            }
            if let Some(login) = login {
                let value = logins.into_iter().next().map_or(Value::Null, account_value);
                names.insert(login.name.clone(), json!(value));
                accounts.extend(Name::new(&login.name.replace('_', "-")).ok().map(|name| (name, value)));
            }
        }
        for previous in &client.module.previous_secrets {
            let value = self.previous_value(client, &previous.param).map_or(Value::Null, Value::Secret);
            names.insert(previous.name.clone(), json!(value));
            accounts.extend(Name::new(&previous.name.replace('_', "-")).ok().map(|name| (name, value)));
        }
        self.needs.of_roles.insert(client.common.number, UsedNames { context: Context::new(&names.into()), accounts });
    }

    /// Makes the previous value of a parameter's secret a secret of its own, so that files can have it.
    fn previous_value(&mut self, instance: &InstanceDraft<'_>, param: &Name) -> Option<SecretRef> {
        let Value::Secret(current) = instance.common.params.get(param)? else { return None };
        let name = Secret::name_of_previous(&current.0);
        if !self.secrets.contains_key(&name) {
            let previous = self.secrets.get(&current.0)?.as_previous(self.cluster, &current.0)?;
            self.secrets.insert(name.clone(), previous);
        }
        Some(SecretRef(name))
    }

    fn add_row(
        &mut self,
        client: &InstanceDraft<'_>,
        service: &ServiceName,
        provisions: Option<&Provisions>,
        lists: &NeededLists,
        logins: &[Account],
    ) {
        let Some(provisions) = provisions.filter(|_| !lists.is_empty()) else { return };
        let mut row = Map::new();
        for (key, is_provided) in &provisions.keys {
            row.insert(key.clone(), lists.get(key).filter(|_| *is_provided).cloned().unwrap_or_default().into());
        }
        let logins = logins.iter().filter(|_| provisions.logins_from.is_some()).cloned().map(account_value);
        row.insert("logins".to_owned(), json!(logins.collect::<Vec<_>>()));
        row.insert("role".to_owned(), client.id.role.as_str().into());
        row.insert("module".to_owned(), client.module.name.as_str().into());
        let (rows, row) = (self.needs.of_services.entry(service.clone()).or_default(), Json::Object(row));
        if !rows.contains(&row) {
            rows.push(row);
        }
    }

    /// The login that follows from the service's secret. Another value gives another user, so both accounts can exist while
    /// the clients change. A service that would delete the old account at once also gets the login of the previous value.
    fn derived_logins(
        &mut self,
        client: &InstanceDraft<'_>,
        service: &ServiceName,
        provisions: Option<&Provisions>,
    ) -> Vec<Account> {
        let source = provisions.and_then(|provisions| provisions.logins_from.as_ref());
        let Some((source, current)) = source.and_then(|source| Some((source, self.secrets.get(&source.0)?.clone())))
        else {
            return Vec::new();
        };
        self.secrets.entry(source.0.clone()).and_modify(Secret::use_as_source);
        let deletes_at_once = provisions.is_some_and(|provisions| !provisions.waits_for_clients);
        let previous = deletes_at_once.then(|| current.as_previous(self.cluster, &source.0)).flatten();
        let role = &client.id.role;
        let mut derive = |secret: Secret, name: String| {
            let digits: String = secret.mark().to_string().chars().take(DIGITS).collect();
            let user = format!("{role}-{digits}");
            self.secrets
                .entry(name.clone())
                .or_insert_with(|| secret.derived(&source.0, &format!("{user} at {service}")));
            Account { user: Some(user), secret: SecretRef(name) }
        };
        let mut logins = vec![derive(current, format!("{role} at {service}"))];
        logins.extend(previous.map(|previous| derive(previous, format!("{role} at {service}, previous"))));
        logins
    }
}

/// The login in the role's own parameters, if it has both.
fn named_login(client: &InstanceDraft<'_>, login: &ClientLogin) -> Option<Account> {
    let value_of = |param: Option<&Name>| client.common.params.get(param?);
    match (value_of(login.user.as_ref())?, value_of(login.password.as_ref())?) {
        (Value::Text(user), Value::Secret(secret)) => {
            Some(Account { user: Some(user.clone()), secret: secret.clone() })
        }
        _ => None,
    }
}

/// The lists of all `needs` of a role for one service, joined by key.
fn needed_lists(
    client: &InstanceDraft<'_>,
    used: &UsedService,
    context: &Context,
    mistakes: &mut Diagnostics,
) -> NeededLists {
    let mut renderer = Renderer::new(context, None, client.id.role.to_string(), mistakes);
    let mut lists = NeededLists::new();
    for need in client.module.needs.iter().filter(|need| need.service == used.name) {
        if renderer.holds(need.when.as_ref()) != Some(true) {
            continue;
        }
        for (key, list) in &need.lists {
            match renderer.value(list) {
                Some(Json::Array(rows)) => lists.entry(key.clone()).or_default().extend(rows),
                Some(_) => {
                    let diag = Diag::at(Code::RenderFailed, list.0.span, "this expression does not give a list");
                    renderer.report(diag.help("write a single value between `[` and `]`"));
                }
                None => {}
            }
        }
    }
    lists.retain(|_, rows| !rows.is_empty());
    lists
}

/// The lists that the service does not provide.
fn unmet(mut lists: NeededLists, provisions: Option<&Provisions>) -> NeededLists {
    lists.retain(|key, _| provisions.and_then(|provisions| provisions.keys.get(key)) != Some(&true));
    lists
}
