//! The names that templates and expressions may use beside the module's parameters.

/// In all texts about an instance.
pub(super) const INSTANCE: &[&str] =
    &["cluster", "host", "instance", "service", "services", "peers", "version", "plugins", "software", "conf", "dirs"];

/// In conditions for an answer.
pub(super) const ANSWER: &[&str] =
    &["status", "headers", "text", "body", "kv", "answers", "also", "members", "now", "as_declared", "stops_with"];

/// In `connection`: the port that is connected to.
pub(super) const CONNECTION: &[&str] = &["to_port"];

/// In conditions for the answer when a setting is written.
pub(super) const VALUE: &[&str] = &["value", "status", "text", "body", "kv", "answers"];

/// In the value of a setting during a drain.
pub(super) const MOVED: &[&str] = &["value", "leaving"];

/// In the request of `stuck`, which finds out why a drain makes no progress.
pub(super) const LEFT: &[&str] = &["left"];

/// In the condition and the message for its answer.
pub(super) const STUCK: &[&str] = &["left", "status", "text", "body", "kv", "answers"];

/// Where only the version of the software is known.
pub(super) const VERSION: &[&str] = &["version"];

/// In the sources of `artifact`.
pub(super) const SOURCE: &[&str] = &["version", "processor"];

/// In the sources of `plugins`.
pub(super) const PLUGIN_SOURCE: &[&str] = &["version", "plugin", "processor"];

/// In all texts about an instance, if `artifact` has a `part`.
pub const PARTS: &[&str] = &["contains", "lacks"];

/// In all texts about an instance, if the module has a section of this name.
pub const TLS: &str = "tls";

/// In all texts about an instance, if the module has `collects-metrics`.
pub const MONITORED: &str = "monitored";

/// In `reloads` and `reload` of that section.
pub(super) const TLS_RELOAD: &[&str] = &["changes"];

/// In `plugins`.
pub(super) const PLUGIN: &[&str] = &["version", "plugin"];

/// In `compat`.
pub(super) const COMPAT: &[&str] = &["version", "other"];

/// In `phases` and `no-return`.
pub(super) const CHANGE: &[&str] = &["from", "to"];

/// In `if` and `replace` of `phases`.
pub(super) const RUNNING: &[&str] = &["from", "to", "ran_with"];

/// In `outage`.
pub(super) const OUTAGE: &[&str] = &["from", "to", "ran_with", "changed_files"];

/// In the property `files` of `no-return`.
pub(super) const FILES: &[&str] = &["was", "earlier"];

/// In `upgrade`.
pub(super) const STEP: &[&str] = &["from", "to", "found", "was", "earlier", "ran_with", "leaving", "running", "config"];

/// In `consequences`.
pub(super) const CONSEQUENCE: &[&str] = &["value", "observed", "wanted", "written", "was", "earlier", "ran_with"];

/// In messages about a refused key of free configuration.
pub(super) const KEY: &[&str] = &["version", "key"];

/// In refusals to adopt a process that was started by hand.
pub(super) const OWN_FILE: &[&str] = &["settings", "ports"];

/// In conditions and messages about an installation that `esplan adopt` has found.
pub(super) const INSTALLATION: &[&str] = &["settings", "options", "files", "paths", "params"];

/// In what `import` derives from settings.
pub(super) const DERIVED: &[&str] = &["settings", "host", "version", "address"];

/// The same, with one row of a list.
pub(super) const DERIVED_ROW: &[&str] = &["settings", "host", "version", "row"];

/// In the name of one offender of a rule.
pub(super) const ROW: &[&str] = &["row"];

/// In the conditions of a `resource`: a declared entry, and the one that exists.
pub(super) const ENTRY: &[&str] = &["row", "present"];

/// In its requests.
pub(super) const ENTRY_SENT: &[&str] = &["row", "present", "rows", "now"];

/// In the conditions for their answers.
pub(super) const ENTRY_ANSWER: &[&str] = &["row", "present", "rows", "status", "text", "body", "kv", "answers"];

/// In `prefer` of `uses`.
pub(super) const LISTENER: &[&str] = &["listener"];

/// Of a service of `uses`, in a module with `needs`: the lists that it does not provide.
pub const UNMET: &str = "unmet";

/// Of the same: whether it runs elsewhere.
pub const EXTERNAL: &str = "external";

/// In the template files of a module that runs scheduled jobs.
pub(super) const SCHEDULED: &[&str] = &["scheduled"];

/// The user that an instance's process would run as.
pub(crate) const PROCESS_USER: &str = "process_user";

/// In `refuse` and `warn` of a module.
pub(super) const DECLARATION: &[&str] = &["config", "configs", "locked_source", PROCESS_USER];

/// In `client`, where it hides a parameter of that name.
pub(super) const CLIENT: &[&str] = &["client"];

/// In `silence`, where it hides a parameter of that name.
pub(super) const SILENCE: &[&str] = &["silence"];

/// In `burst` of `heartbeats`.
pub(super) const BURST: &[&str] = &["via"];

/// In the requests of `heartbeats` to their store.
pub(super) const RANGES: &[&str] = &["ranges", "stores"];

/// In the requests of `lines` and `try`.
pub(super) const REQUEST: &[&str] = &["request"];

/// In `first-start`.
pub(super) const CONFIG: &[&str] = &["config"];

/// All of them.
pub(super) const ALL: &[&[&str]] = &[
    INSTANCE,
    ANSWER,
    CONNECTION,
    VALUE,
    MOVED,
    LEFT,
    PLUGIN,
    COMPAT,
    STEP,
    CONSEQUENCE,
    KEY,
    OWN_FILE,
    INSTALLATION,
    ROW,
    LISTENER,
    SCHEDULED,
    DECLARATION,
    BURST,
    RANGES,
    REQUEST,
    SILENCE,
    ENTRY_SENT,
];

/// Names that were free in earlier releases. A `let` may have one of them, and hides the variable then.
pub(super) const NOT_RESERVED: &[&str] = &[
    "observed",
    "wanted",
    "written",
    "earlier",
    "headers",
    "listener",
    "scheduled",
    "config",
    "configs",
    "locked_source",
    "options",
    "files",
    "paths",
    "params",
    "stops_with",
    "via",
    "ranges",
    "request",
    "stores",
    "silence",
    "present",
    "rows",
    PROCESS_USER,
];

/// A parameter's name as templates see it.
pub(crate) fn snake(name: &str) -> String {
    name.replace(['-', '.'], "_")
}
