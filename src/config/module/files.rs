//! `files`: the rendered files of an instance.

use super::escape::{Escape, escape};
use super::kinds::{expr, param_of, template, template_file};
use super::param_types::ParamType;
use super::scope::Scope;
use super::texts::{Expr, Template};
use crate::config::read::values::ExpectedValue;
use crate::config::read::{Kind, Node, Part, any_child, flag, node, node_name, one_of, prop, span};
use crate::diag::{Code, Diag, Span, Spanned};
use crate::primitives::Name;
use serde::Serialize;

node! {
    /// A rendered file.
    #[derive(Debug, Clone)]
    pub struct FileSpec in Scope {
        /// Relative to the generation's folder, or absolute below the prefix.
        path: Template = node_name().and_then(path_template),
        /// The source of its content.
        content: FileContent = ContentProperties::parts().and_then(ContentProperties::content),
        /// What a change of the file causes.
        on_change: OnChange = prop("on-change", one_of(OnChange::WORDS)).needed(),
        /// Its format. A change of comments or order alone restarts nothing, except in a `text`.
        format: Option<FileFormat> = prop("format", one_of(&FileFormat::or_text()))
            .optional("from the end of its name")
            .and_then(|format, node, _| Some(format.unwrap_or_else(|| FileFormat::of_name(node.name())))),
        /// The format that each value in its template is escaped for.
        escape: Option<Escape> = escape(),
        /// Its permission bits.
        mode: u32 = prop("mode", mode()).or("0640"),
        /// The file identifies the data (such as `myid`). If the host has a different one, the plan is refused.
        identity: bool = flag("identity"),
        /// Whether the instance has it.
        when: Option<Expr> = prop("when", expr(&[])).optional("always"),
        /// Place in the module's file.
        span: Span = span(),
    }
}

/// The block of `files`. Its paths become known to the nodes that are read later.
pub(super) fn file_specs() -> Part<Vec<FileSpec>, Scope> {
    let files = any_child("PATH", FileSpec::parts()).unique("the file", "keep one of them").many();
    let about = "A file: a relative path in the generation's folder, an absolute one below the instance's folders.";
    files.about(about).check(|files, node, scope| {
        // After a mistake, a file that is not in the list may still exist.
        if files.len() == node.children().len() {
            scope.file_paths.get_or_init(|| files.iter().map(|file| file.path.0.value.clone()).collect());
        }
    })
}

fn path_template(path: Spanned<String>, node: &Node<'_>, scope: &Scope) -> Option<Template> {
    if path.split('/').all(|part| part != ".." && part != ".") {
        return Some(scope.template(path, &[]));
    }
    let diag = Diag::at(Code::WrongType, path.span, "a file's path can't have `.` or `..` in it")
        .label("expected a path such as \"conf.d/main.conf\"");
    node.cx.fail(diag.help("write the path relative to the generation's folder"))
}

/// Permission bits as a text of octal digits.
fn mode() -> Kind<u32, Scope> {
    const WHAT: &str = "permission bits such as \"0640\"";
    Kind::new(WHAT, |raw| {
        let digits = raw.value.as_string().filter(|text| text.len() <= 4);
        let mode = digits.and_then(|text| u32::from_str_radix(text, 8).ok()).filter(|mode| *mode <= 0o777);
        mode.ok_or_else(|| ExpectedValue::new(WHAT).help("write octal digits in quotes, at most \"0777\""))
    })
}

/// The source of a file's content.
#[derive(Debug, Clone)]
pub enum FileContent {
    /// A file in `modules/NAME/`, by name.
    TemplateFile(String),
    /// A text in the module itself.
    Inline(Template),
    /// The operator's files of a parameter of type `files`, unchanged. The path is a folder.
    Given(Name),
    /// The scheduled jobs of the host, each in a folder of its own. The path is the folder of all.
    ScheduledJobs,
}

node! {
    /// The properties of a file that can give its content.
    struct ContentProperties in Scope {
        /// Its template.
        template: Option<String> = prop("template", template_file()).optional("`content` is given"),
        /// Its text.
        text: Option<Template> = prop("content", template(&[])).optional("`template` is given"),
        /// The path is a folder for these files, which are copied unchanged.
        from: Option<Name> = prop("from", param_of(ParamType::Files, "files")).optional("one of the two"),
        /// The path is a folder for the scheduled jobs of the host: `esplan manual jobs`.
        scheduled_jobs: bool = flag("scheduled-jobs"),
    }
}

impl ContentProperties {
    fn content(self, node: &Node<'_>, _: &Scope) -> Option<FileContent> {
        if let Some(second) = node.prop("content").filter(|_| node.has_prop("template")) {
            let diag = Diag::at(Code::WrongType, second.span, "a file can't have both `template` and `content`");
            return node.cx.fail(diag.label("one too many").help("keep one of them"));
        }
        if ["template", "content", "from"].iter().any(|name| node.has_prop(name)) {
            node.takes_no_prop("scheduled-jobs", "for a file with another content");
            let own = self.template.map(FileContent::TemplateFile).or(self.text.map(FileContent::Inline));
            return own.or(self.from.map(FileContent::Given));
        }
        if self.scheduled_jobs {
            return Some(FileContent::ScheduledJobs);
        }
        let diag = Diag::at(Code::Missing, node.span(), format!("the file `{}` has no content", node.name()))
            .label("neither `template` nor `content`");
        node.cx.fail(diag.help("add template=\"NAME\" (a file in the module's folder) or content=\"…\""))
    }
}

/// What a change of a file causes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, serde::Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum OnChange {
    /// Stop and start.
    Restart,
    /// Run `reload` of `process`: a signal or a command.
    Reload,
    /// Nothing: the service reads the file itself, or only people read it.
    Nothing,
}

impl OnChange {
    const WORDS: &[(&str, Self)] = &[("restart", Self::Restart), ("reload", Self::Reload), ("nothing", Self::Nothing)];
}

/// The format of a service's own file. Files of other formats are compared by their bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum FileFormat {
    /// `a.b: value`, flat YAML.
    Yaml,
    /// `a.b=value`, as Java reads it.
    Properties,
    /// `[section]` and `key = value`.
    Ini,
    /// `directive word word`.
    KeyValue,
    /// One option on each line, with comments after `#`.
    Lines,
}

impl FileFormat {
    /// The formats that settings can be added to.
    pub(super) const WITH_KEYS: &[(&str, Self)] =
        &[("yaml", Self::Yaml), ("properties", Self::Properties), ("ini", Self::Ini), ("key-value", Self::KeyValue)];

    /// All formats. In a `text` every changed byte matters.
    fn or_text() -> Vec<(&'static str, Option<Self>)> {
        let with_keys = Self::WITH_KEYS.iter().map(|(word, format)| (*word, Some(*format)));
        with_keys.chain([("lines", Some(Self::Lines)), ("text", None)]).collect()
    }

    /// The format that belongs to the end of a file's name.
    pub fn of_name(path: &str) -> Option<Self> {
        match path.rsplit_once('.')?.1 {
            "yml" | "yaml" => Some(Self::Yaml),
            "properties" => Some(Self::Properties),
            _ => None,
        }
    }
}
