//! Instances before their files are rendered: role, host, software and parameters.

use super::context;
use super::declaration::Declaration;
use super::free;
use super::paths::{self, Folders};
use super::render::Renderer;
use super::software::{ModuleSoftware, SoftwareUse};
use super::tls::InstanceTls;
use crate::config::{params_of, ports_of, template_params, with_nodes_of_ports};
use crate::diag::{Code, Diag, Diagnostics};
use crate::expr::{Context, Memo, SharedValue, Watched};
use crate::model::{Cluster, HostName, HostSpec, InstanceId, Module, Name, Processor, Role, TLS, Value, Version};
use indexmap::IndexMap;
use serde_json::json;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

/// One role on one host.
pub(super) struct InstanceDraft<'a> {
    pub(super) id: InstanceId,
    pub(super) role: &'a Role,
    pub(super) host: &'a HostSpec,
    pub(super) module: &'a Arc<Module>,
    pub(super) common: Rc<RoleCommon>,
    /// `host` in templates.
    pub(super) about_host: SharedValue,
    pub(super) ordinal: Option<i64>,
    pub(super) tier: String,
    pub(super) votes: bool,
    pub(super) tls: Option<TlsDraft>,
    /// Whether ordinal and tier could be evaluated. Otherwise nothing else is rendered, because it would only repeat
    /// the mistake.
    pub(super) sound: bool,
}

/// `tls` of an instance, as far as it does not depend on the templates of its service.
pub(super) struct TlsDraft {
    pub(super) declared: InstanceTls,
    /// Its value in templates.
    pub(super) value: SharedValue,
}

/// The common part of a role's instances. Hosts with their own parameters, folders or processor have their own common part.
/// Whatever depends only on it is made once.
pub(super) struct RoleCommon {
    /// Identifies it.
    pub(super) number: usize,
    pub(super) params: Arc<IndexMap<Name, Value>>,
    /// The parameters in the templates of other instances.
    pub(super) params_for_others: SharedValue,
    /// The ports that these instances listen on, by parameter.
    pub(super) ports: Arc<BTreeMap<Name, u16>>,
    pub(super) folders: Folders,
    /// Its own software, and that of required modules.
    pub(super) used: ModuleSoftware,
    /// Folder names of its software, its own first.
    pub(super) software: Arc<[String]>,
    /// Whether `tls` is `none` in templates: the module has the section, and the role lacks the line.
    lacks_tls: bool,
    memos: RefCell<Memos>,
}

/// The hosts of a role that have one [`RoleCommon`].
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct SharedBy<'a> {
    prefix: String,
    processor: Processor,
    /// A host with values of its own.
    special: Option<&'a HostName>,
}

/// Results that were evaluated for other instances.
#[derive(Default)]
struct Memos {
    context: Option<Context>,
    ordinal: Memo<i64>,
    tier: Memo<String>,
    votes: Memo<bool>,
}

/// The prefix of a host; checked by [`paths::prefix`].
pub(super) fn prefix(cluster: &Cluster, host: &HostSpec) -> String {
    host.prefix.as_ref().unwrap_or(&cluster.prefix).trim_end_matches('/').to_owned()
}

/// Every role on each of its hosts, sorted by name, except the supervisor's own role.
pub(super) fn all<'a>(
    declaration: Declaration<'a>,
    mistakes: &mut Diagnostics,
) -> BTreeMap<InstanceId, InstanceDraft<'a>> {
    let Declaration { cluster, modules, .. } = declaration;
    let mut drafts = BTreeMap::new();
    let mut about_hosts: BTreeMap<&HostName, SharedValue> = BTreeMap::new();
    let mut number = 0;
    for role in cluster.roles.iter().filter(|role| role.module.as_str() != cluster.supervisor.as_str()) {
        let Some(module) = modules.get(&role.module.value) else { continue };
        // Hosts with their own parameters, folders or free configuration share nothing.
        let mut special: BTreeSet<&HostName> = role.overrides.keys().collect();
        special.extend(role.own_folders.keys());
        special.extend(role.free.iter().filter_map(|entry| entry.host.as_ref()));
        let mut commons: BTreeMap<SharedBy<'_>, Option<Rc<RoleCommon>>> = BTreeMap::new();
        for place in &role.hosts {
            let Some(host) = cluster.hosts.get(&place.value) else { continue };
            let prefix = prefix(cluster, host);
            if let Err(why) = paths::prefix(&prefix) {
                let message = format!("`{prefix}` can't be the prefix of a host: {why}");
                mistakes.push(Diag::at(Code::WrongType, host.name.span, message));
                continue;
            }
            let about_host = about_hosts
                .entry(&host.name.value)
                .or_insert_with(|| SharedValue::new(&context::host(host, &prefix)))
                .clone();
            let special = special.get(&place.value).copied();
            let common =
                commons.entry(SharedBy { prefix, processor: host.processor, special }).or_insert_with_key(|key| {
                    number += 1;
                    RoleCommon::of(declaration, number, role, module, host, &key.prefix, mistakes).map(Rc::new)
                });
            let Some(common) = common.clone() else { continue };
            let draft = InstanceDraft {
                id: InstanceId::new(role.id.clone(), place.value.clone()),
                role,
                host,
                module,
                common,
                about_host,
                ordinal: role.id_on(host).map(i64::from),
                tier: String::new(),
                votes: false,
                tls: None,
                sound: true,
            };
            drafts.insert(draft.id.clone(), draft);
        }
    }
    for draft in drafts.values_mut() {
        draft.identify(cluster, mistakes);
    }
    ordinals_differ(&drafts, mistakes);
    drafts
}

impl RoleCommon {
    fn of(
        declaration: Declaration<'_>,
        number: usize,
        role: &Role,
        module: &Module,
        host: &HostSpec,
        prefix: &str,
        mistakes: &mut Diagnostics,
    ) -> Option<Self> {
        let used =
            SoftwareUse { declaration, role: Some(role), prefix, processor: host.processor }.of(module, mistakes)?;
        let host = &host.name.value;
        let params = params_of(role, Some(host), module);
        let ports = ports_of(module, &params, Some(&used.own.version));
        let params = with_nodes_of_ports(module, params, &ports, role.tls.is_some());
        Some(Self {
            number,
            params_for_others: context::params_for_others(&params),
            ports: Arc::new(ports.into_iter().collect()),
            params: Arc::new(params),
            folders: Folders::of(prefix, &role.id).on_disks(&role.folders_on(host)),
            software: used.all().map(|software| software.folder.clone()).collect(),
            used,
            lacks_tls: module.tls.is_some() && role.tls.is_none(),
            memos: RefCell::default(),
        })
    }

    /// The names in templates and expressions that all these instances have in common.
    pub(super) fn context(&self, cluster: &Cluster) -> Context {
        self.memos.borrow_mut().context.get_or_insert_with(|| self.new_context(cluster)).clone()
    }

    fn new_context(&self, cluster: &Cluster) -> Context {
        let mut names = self.used.names.clone();
        let folders = &self.folders;
        names.insert("cluster".into(), json!({"name": cluster.name.as_str()}));
        let plugin = |(name, version): (&String, &Version)| json!({"name": name, "version": version.as_str()});
        names.insert("plugins".into(), self.used.own.plugins.iter().map(plugin).collect());
        names.insert("conf".into(), folders.current().into());
        names.insert(
            "dirs".into(),
            json!({
                "data": folders.data, "all_data": folders.all_data, "log": folders.log, "run": folders.run,
                "tmp": folders.tmp, "conf": folders.conf,
            }),
        );
        names.extend(template_params(&self.params));
        names.extend(self.lacks_tls.then(|| (TLS.to_owned(), json!(null))));
        Context::new(&names.into())
    }
}

impl InstanceDraft<'_> {
    /// `host`, `instance` and `tls` in templates. Ordinal, tier and `tls` are as far as they are evaluated.
    pub(super) fn own_names(&self) -> Vec<(String, SharedValue)> {
        let mut instance = json!({
            "name": self.id.to_string(), "role": self.id.role.as_str(), "label": self.role.label,
            "ordinal": self.ordinal, "tier": self.tier,
        });
        let config = free::flat(self.role, &self.id.host);
        if !config.is_empty() {
            instance["config_keys"] = config.keys().cloned().collect();
        }
        let names =
            [("host".to_owned(), self.about_host.clone()), ("instance".to_owned(), SharedValue::new(&instance))];
        names.into_iter().chain(self.tls.as_ref().map(|tls| (TLS.to_owned(), tls.value.clone()))).collect()
    }

    /// Evaluates ordinal, tier and vote, in this order: each may use the ones before it.
    fn identify(&mut self, cluster: &Cluster, mistakes: &mut Diagnostics) {
        let (module, common) = (self.module, Rc::clone(&self.common));
        let context = common.context(cluster);
        let instance = self.id.to_string();
        let computed = module.ordinal.as_ref().filter(|_| self.role.place_of_id(&self.id.host).is_none());
        if let Some(expr) = computed {
            let mut memo = std::mem::take(&mut common.memos.borrow_mut().ordinal);
            self.ordinal = remembered(&mut memo, &Watched::new(self.own_names()), |watched| {
                Renderer::new(&watched.over(&context), None, instance.clone(), mistakes).number(expr)
            });
            common.memos.borrow_mut().ordinal = memo;
            self.sound &= self.ordinal.is_some();
        }
        if let Some(template) = &module.tier {
            let mut memo = std::mem::take(&mut common.memos.borrow_mut().tier);
            let tier = remembered(&mut memo, &Watched::new(self.own_names()), |watched| {
                Renderer::new(&watched.over(&context), None, instance.clone(), mistakes).text(template)
            });
            common.memos.borrow_mut().tier = memo;
            self.sound &= tier.is_some();
            tier.unwrap_or_default().trim().clone_into(&mut self.tier);
        }
        if let Some(expr) = &module.quorum {
            let mut memo = std::mem::take(&mut common.memos.borrow_mut().votes);
            let votes = remembered(&mut memo, &Watched::new(self.own_names()), |watched| {
                Renderer::new(&watched.over(&context), None, instance.clone(), mistakes).holds(Some(expr))
            });
            common.memos.borrow_mut().votes = memo;
            self.votes = votes.unwrap_or(false);
        }
    }
}

/// The result in the memo, or else a new one. `None` is not remembered, so that a mistake is reported for each
/// instance.
pub(super) fn remembered<T: Clone>(
    memo: &mut Memo<T>,
    watched: &Watched,
    make: impl FnOnce(&Watched) -> Option<T>,
) -> Option<T> {
    memo.get(watched).or_else(|| {
        let mark = watched.mark();
        let made = make(watched)?;
        memo.learn(watched, mark, made.clone());
        Some(made)
    })
}

/// Reports computed ids that two instances of a service share.
fn ordinals_differ(drafts: &BTreeMap<InstanceId, InstanceDraft<'_>>, mistakes: &mut Diagnostics) {
    let mut taken = BTreeMap::new();
    for draft in drafts.values() {
        let (Some(expr), Some(ordinal)) = (&draft.module.ordinal, draft.ordinal) else { continue };
        if let Some(first) = taken.insert((&draft.role.service, ordinal), &draft.id) {
            let message = format!("the id {ordinal} is used twice in the service `{}`", draft.role.service);
            let other = Diag::at(Code::BadId, expr.0.span, "the module computes it here").label("computed here");
            let diag = Diag::at(Code::BadId, draft.role.span, message)
                .label(format!("`{first}` and `{}` have it", draft.id))
                .help("give one of them another id; an id is never used for a second instance");
            mistakes.push(diag.also(other));
        }
    }
}
