//! `import`: what `esplan import` needs to know to read a folder of hand-made configuration.

use super::kinds::{only_expr, only_template, param_name};
use super::names;
use super::scope::Scope;
use super::texts::{Expr, Template};
use crate::config::read::{Node, Part, any_child, arg, child, flag, name, node, of, parts, prop, props, text, unread};
use crate::diag::Spanned;
use crate::primitives::Name;
use indexmap::IndexMap;

node! {
    /// How to find and read the roles of a module in such a folder.
    #[derive(Debug, Clone, Default)]
    pub struct ImportSpec in Scope {
        /// A list of hosts, `conf/NAME.list`, and the role that it becomes.
        lists: Vec<ImportList> = child("list", ImportList::parts()).many(),
        /// A setting of the file of `config`.
        settings: IndexMap<String, ImportSetting> = child("setting", parts! {
            /// Its name in the file.
            name = arg("NAME", text()).called("the name of a setting").needed(),
            setting = ImportSetting::parts(),
            => (name, setting)
        }).many().collect(),
        /// A setting whose presence decides the value of a parameter.
        signs: Vec<ImportSign> = child("sign", ImportSign::parts()).many(),
        /// A module that must have a role. Otherwise the import writes this role as a comment.
        needs: Vec<ImportNeed> = child("needs", ImportNeed::parts()).many(),
        /// Lines of the role that follow from several settings together.
        derived: Vec<DerivedLines> = child("derive", DerivedLines::parts()).many(),
        /// Parameters that a role can do without. A `refuse` of the same name leaves out their lines, and not the role.
        optional: Vec<Name> =
            child("optional", arg("PARAMETER", param_name()).several().about("A parameter.")).many().flatten(),
        /// How the software reads YAML.
        yaml: YamlDialect = child("yaml", YamlDialect::parts()).or_defaults(),
        /// Settings that the module sets itself. The import leaves them out; another value is a TODO.
        ours: Vec<OwnSettings> = child("ours", OwnSettings::parts()).many(),
        /// What the software makes of several settings, to compare a file with the one that replaces it.
        effective: Vec<EffectiveSetting> = child("effective", EffectiveSetting::parts()).many(),
        /// Settings that differ between hosts. If hosts share a file, only the host that it was written for gets them.
        per_host: Vec<HostSettings> = child("per-host", HostSettings::parts()).many(),
        /// The setting that becomes the `zone` of the host.
        zone: Option<ZoneSetting> = child("zone", ZoneSetting::parts()).optional(),
        /// Settings with the name or the id of the host that a file was written for. The first one that fits is used.
        identity: Vec<String> = child("identity", setting_patterns()).many().flatten(),
        /// Settings with secret values. `*password*`, `*token*`, logins and keys are found without it.
        secrets: Vec<String> = child("secret", setting_patterns()).many().flatten(),
        /// Settings that are no secrets in spite of their names.
        open: Vec<String> = child("open", setting_patterns()).many().flatten(),
        /// A line of another file.
        lines: Vec<(String, String, Name)> = child("line", parts! {
            /// The file.
            file = arg("FILE", text()).called("the name of a file").needed(),
            /// The beginning of the line.
            starts = prop("starts", text()).needed(),
            /// What the rest of it becomes.
            param = prop("param", param_name()).needed(),
            => (file, starts, param)
        }).many(),
        /// A line of a crontab that a job of the module replaces. The first one that fits is used.
        crons: Vec<ImportCron> = child("cron", ImportCron::parts()).many(),
    }
}

impl ImportSpec {
    /// The names and patterns of the settings that the module sets itself.
    pub fn own_patterns(&self) -> impl Iterator<Item = &str> {
        self.ours.iter().flat_map(|own| &own.names).map(String::as_str)
    }
}

node! {
    /// Settings that the module sets itself.
    #[derive(Debug, Clone)]
    pub struct OwnSettings in Scope {
        /// A setting; `path.*` stands for all settings below `path`.
        names: Vec<String> = arg("NAME", text()).several(),
        /// What to do if the module sets another value.
        help: Option<String> = prop("help", text()).optional("none"),
    }
}

node! {
    /// The value that the software makes of several settings and of their defaults.
    #[derive(Debug, Clone)]
    pub struct EffectiveSetting in Scope {
        /// A setting that is compared by this value alone. The first one names it in a TODO.
        names: Vec<String> = arg("NAME", text()).called("the name of a setting").at_least_one(),
        /// The value, over the names of `derive`: a text, a list in any order, or `none` if it has no effect.
        value: Expr = prop("value", only_expr(names::DERIVED)).needed(),
        /// What to do if it changes.
        help: Option<String> = prop("help", text()).optional("none"),
    }
}

node! {
    /// The setting that the module writes from the zone of a host.
    #[derive(Debug, Clone)]
    pub struct ZoneSetting in Scope {
        /// Its key, over the names of `derive`; `none` for an instance that ignores the zone.
        key: Expr = prop("key", only_expr(names::DERIVED)).needed(),
        /// A line with which the role keeps its other settings when its hosts have zones.
        lines: Vec<DerivedText> = child("line", DerivedText::parts()).many(),
    }
}

node! {
    /// Settings that differ between hosts.
    #[derive(Debug, Clone)]
    pub struct HostSettings in Scope {
        /// A setting; `*` stands for any part of a name.
        names: Vec<String> = arg("NAME", text()).several(),
        /// Values that suit every host, separated by blanks.
        except: String = prop("except", text()).or_empty("none"),
    }
}

fn setting_patterns() -> Part<Vec<String>, Scope> {
    arg("NAME", text()).several().about("A setting; `path.*` stands for all settings below `path`.")
}

node! {
    /// A file `NAME.list` with a host on each line.
    #[derive(Debug, Clone)]
    pub struct ImportList in Scope {
        /// The name without `.list`.
        name: String = arg("NAME", text()).called("the name of a list").needed(),
        /// The role's label.
        label: Option<String> = prop("label", text()).optional("none"),
        /// A parameter of the role, as in `cluster.kdl`.
        params: Vec<(Name, String)> = copied_params(),
    }
}

/// Parameters with their text. They are checked when the imported file is read.
fn copied_params() -> Part<Vec<(Name, String)>, Scope> {
    let written: Part<_, ()> = parts! {
        /// Its value.
        values = arg("VALUE", unread("a value of its type")).several(),
        /// Of a map.
        keys = props("KEY", unread("a value")),
        => (values, keys)
    };
    any_child("PARAMETER", written).many().listed().and_then(|(), list, scope: &Scope| {
        let copied = |node: &Node<'_>| {
            let (name, _) = scope.param(&Spanned::new(node.name().to_owned(), node.name_span()))?;
            Some((name.clone(), node.text()))
        };
        Some(list.children().iter().filter_map(copied).collect())
    })
}

node! {
    /// A setting of the service's own file.
    #[derive(Debug, Clone, Default)]
    pub struct ImportSetting in Scope {
        /// What it becomes.
        param: Option<Name> = prop("param", param_name()).optional("kept in `config`"),
        /// The vendor's default: the value of a file that does not have the setting.
        vendor: Option<String> = prop("vendor", text()).optional("none"),
        /// The setting is true or false: whether the list has this word.
        word: Option<String> = prop("word", text()).optional("none"),
        /// Take the text after the last occurrence of this one.
        after: Option<String> = prop("after", text()).optional("the start"),
        /// Take the text from the first occurrence of this one on.
        from: Option<String> = prop("from", text()).optional("the start"),
        /// The unit of its number.
        unit: String = prop("unit", text()).or_empty("none"),
        /// The number for no limit, which becomes 0.
        unlimited: Option<String> = prop("unlimited", text()).optional("none"),
        /// `k` and `m` are thousands, `kb` and `mb` powers of 1024.
        thousands: bool = flag("thousands"),
        /// Leave it out if there is a role of this module and no TLS.
        unless: Option<String> = prop("unless", text().is("a module")).optional("always"),
        /// Leave it out, with this text in a TODO.
        todo: Option<String> = prop("todo", text()).optional("it is carried over"),
    }
}

node! {
    /// A setting whose presence decides the value of a parameter.
    #[derive(Debug, Clone)]
    pub struct ImportSign in Scope {
        /// Its name; `output.*` stands for all settings below `output`.
        setting: String = arg("NAME", text()).called("the name of a setting").needed(),
        /// Which one.
        param: Name = prop("param", param_name()).needed(),
        /// Its value then.
        value: String = prop("value", text()).needed(),
    }
}

node! {
    /// Another module that must have a role.
    #[derive(Debug, Clone)]
    pub struct ImportNeed in Scope {
        /// Which one.
        module: String = arg("MODULE", text().is("a module")).needed(),
        /// A role with this parameter does not need it.
        unless: Vec<Name> = arg("PARAMETER", param_name()).called("a parameter").several(),
    }
}

node! {
    /// Lines of a role that follow from several settings together.
    #[derive(Debug, Clone)]
    pub struct DerivedLines in Scope {
        /// A setting that the lines replace; `*` stands for any part of a name.
        settings: Vec<String> = arg("NAME", text()).several(),
        /// All lines as one template, for a file that has one of the settings. `//` begins a TODO. Prefer `line`.
        template: Option<Template> = prop("lines", only_template(names::DERIVED)).optional("none"),
        /// A line of the role.
        lines: Vec<DerivedText> = child("line", DerivedText::parts()).many(),
        /// A TODO.
        todos: Vec<DerivedText> = child("todo", DerivedText::parts()).many(),
    }
}

node! {
    /// A text that follows from a file. It sees `settings` (texts by name, with `{host}` for `${HOSTNAME}`), `version`,
    /// `host.name` and `host.address` (empty if the file's host is not known), `host.machine` (`HOSTNAME` of an adopted
    /// process, or empty) and `host.shares_file` (other hosts get the same lines).
    #[derive(Debug, Clone)]
    pub struct DerivedText in Scope {
        /// The text.
        text: Template = arg("TEXT", only_template(names::DERIVED_ROW)).called("the text").needed(),
        /// A list: the text is written for each `row` of it.
        each: Option<Expr> = prop("each", only_expr(names::DERIVED)).optional("once"),
        /// Whether it is written.
        when: Option<Expr> = prop("when", only_expr(names::DERIVED_ROW)).optional("always"),
    }
}

node! {
    /// How a program reads YAML.
    #[derive(Debug, Clone, Copy)]
    pub struct YamlDialect in Scope {
        /// `yes`, `no`, `on` and `off` are truth values.
        yes_is_true: bool = flag("yes-is-true"),
        /// `a.b: 1` is `b: 1` below `a:`.
        dotted: bool = prop("dotted", of()).or("#true"),
        /// `${NAME}` is a variable of the environment. A setting with one is a TODO.
        variables: bool = flag("variables"),
    }
}

impl Default for YamlDialect {
    fn default() -> Self {
        Self::parts().defaults()
    }
}

node! {
    /// A line of a crontab that a job replaces. Its words are in lowercase.
    #[derive(Debug, Clone)]
    pub struct ImportCron in Scope {
        /// A text in its command. All of them must be there.
        words: Vec<String> = arg("WORD", text().map(|word| word.to_lowercase())).several(),
        /// The job.
        job: Name = prop("job", name()).needed(),
        /// The job needs it. An int takes the only whole number in the command.
        param: Option<Name> = prop("param", param_name()).optional("none"),
        /// Its value.
        value: Option<String> = prop("value", text()).optional("that number"),
    }
}
