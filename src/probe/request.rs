//! Renders a probe's templates into a request and its port.

use super::answer::ProbeError;
use super::http::HttpRequest;
use super::kafka;
use super::readers::AnswerReaders;
use super::target::ProbedInstance;
use crate::expr::Context;
use crate::inventory::printable;
use crate::model::{Hidden, HttpMethod, MetadataProbe, Probe, ProbeKind, Template};
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::fmt;
use std::sync::Arc;

/// What is sent to an instance.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ProbeRequest {
    /// `also` follows after a success.
    Http {
        port: u16,
        http: HttpRequest,
        also: Option<HttpRequest>,
    },
    Tcp {
        port: u16,
        line: Option<String>,
    },
    Exec {
        words: Vec<String>,
        input: Option<Arc<str>>,
    },
    Kafka {
        port: u16,
        extras: Box<kafka::MetadataExtras>,
    },
}

impl ProbeRequest {
    /// Renders the probe's templates.
    pub(super) fn render(
        probe: &Probe,
        target: ProbedInstance<'_>,
        context: &Context,
        readers: AnswerReaders<'_>,
    ) -> Result<Self, ProbeError> {
        let visible = |template: &Template| render_visible(template, context);
        let render = |template: &Template| render(template, context);
        Ok(match &probe.kind {
            ProbeKind::Http { method, path, body, also } => {
                let port = port(probe, target)?;
                let authority = authority(&target.host.address, port);
                let body = body.as_ref().map(|body| render_body(body, context)).transpose()?;
                let also = also.as_ref().map(visible).transpose()?.map(|path| HttpRequest {
                    method: HttpMethod::Get,
                    authority: authority.clone(),
                    path,
                    body: None,
                });
                Self::Http { port, http: HttpRequest { method: *method, authority, path: visible(path)?, body }, also }
            }
            ProbeKind::Tcp { send } => {
                Self::Tcp { port: port(probe, target)?, line: send.as_ref().map(visible).transpose()? }
            }
            ProbeKind::Exec { command, input } => Self::Exec {
                words: command.iter().map(visible).collect::<Result<_, _>>()?,
                input: input.as_ref().map(|path| declared_text(target, path)).transpose()?,
            },
            ProbeKind::Kafka(wanted) => {
                let broker = match &wanted.broker {
                    None => None,
                    Some(broker) => {
                        let changes = broker.set.as_ref().map(visible).transpose()?.map(|text| config_changes(&text));
                        let changes = changes.transpose()?.unwrap_or_default();
                        Some(kafka::BrokerConfigs { id: render(&broker.id)?, changes, for_all: broker.for_all })
                    }
                };
                let topics: Option<kafka::DeclaredTopics> = declared(wanted.topics.as_ref(), render)?;
                let acls: Option<kafka::DeclaredAcls> = declared(wanted.acls.as_ref(), render)?;
                let limits: Option<kafka::DeclaredLimits> = declared(wanted.limits.as_ref(), render)?;
                let moves = declared(wanted.moves.as_ref(), render)?.map(kafka::BrokerTask::Moves);
                let leftovers = declared(wanted.leftovers.as_ref(), render)?.map(kafka::BrokerTask::Leftovers);
                let accounts = declared(wanted.accounts.as_ref(), render)?.map(kafka::BrokerTask::Accounts);
                let task = moves.or(leftovers).or(accounts).or(wanted.elect.then_some(kafka::BrokerTask::Elect));
                let task = task.or(wanted.folders.then_some(kafka::BrokerTask::Folders));
                let task = task.or(wanted.lag.then_some(kafka::BrokerTask::Lag));
                let task = task.or(groups(wanted, render)?.map(kafka::BrokerTask::Groups));
                let task = task.or(declared(wanted.stalled.as_ref(), render)?.map(kafka::BrokerTask::Stalled));
                let task = task.or(declared(wanted.set_aside.as_ref(), render)?.map(kafka::BrokerTask::SetAside));
                let task = task.or(declared(wanted.rewind.as_ref(), render)?.map(kafka::BrokerTask::Rewind));
                let task = task.or(wanted.usage.as_ref().map(render).transpose()?.map(kafka::BrokerTask::Usage));
                let (apis, spare, quorum, change) = (wanted.apis, wanted.spare, wanted.quorum, wanted.change);
                let partitions = spare || readers.may_read("partitions");
                Self::Kafka {
                    port: port(probe, target)?,
                    extras: Box::new(kafka::MetadataExtras {
                        partitions,
                        apis,
                        spare,
                        quorum,
                        broker,
                        topics,
                        acls,
                        limits,
                        task,
                        change,
                    }),
                }
            }
        })
    }

    /// The port that it goes to; a program has none.
    pub(super) const fn port(&self) -> Option<u16> {
        match self {
            Self::Http { port, .. } | Self::Tcp { port, .. } | Self::Kafka { port, .. } => Some(*port),
            Self::Exec { .. } => None,
        }
    }

    /// The request that follows after a success.
    pub(super) fn further(&self) -> Option<Self> {
        let Self::Http { port, also: Some(also), .. } = self else { return None };
        Some(Self::Http { port: *port, http: also.clone(), also: None })
    }

    /// The whole request, as test cases of modules name it: `PUT /path BODY`, a line, or the words of a command.
    pub(super) fn in_full(&self) -> String {
        match self {
            Self::Http { http, .. } => {
                format!("{} {} {}", method_word(http.method), http.path, http.body.as_ref().map_or("", Hidden::expose))
            }
            Self::Tcp { line, .. } => line.clone().unwrap_or_default(),
            Self::Exec { words, .. } => words.join(" "),
            Self::Kafka { extras, .. } => {
                let changes = extras.broker.iter().flat_map(|broker| &broker.changes);
                let changes = changes.map(|(name, value)| format!("{name}={}", value.as_deref().unwrap_or("null")));
                let for_all = extras.broker.as_ref().is_some_and(|broker| broker.for_all);
                let changes = changes.chain(for_all.then(|| "for all brokers".to_owned()));
                format!("{self} {}", changes.collect::<Vec<_>>().join(" "))
            }
        }
    }

    /// Whether sending it to a second instance, while the first one has not answered yet, changes nothing.
    pub(super) fn only_reads(probe: &Probe) -> bool {
        match &probe.kind {
            ProbeKind::Http { method, .. } => *method == HttpMethod::Get,
            ProbeKind::Tcp { .. } => true,
            ProbeKind::Kafka(wanted) => {
                let changes_broker = wanted.broker.as_ref().is_some_and(|broker| broker.set.is_some());
                !changes_broker && !wanted.change && !wanted.elect && wanted.set_aside.is_none()
            }
            ProbeKind::Exec { .. } => false,
        }
    }
}

/// The text of one of the instance's files.
fn declared_text(target: ProbedInstance<'_>, path: &str) -> Result<Arc<str>, ProbeError> {
    let file = target.instance.files.iter().find(|file| file.path() == path && !file.secret);
    let missing = || ProbeError::Request(format!("`input`: the instance has no file `{path}` without a secret"));
    file.map(|file| Arc::clone(&file.content)).ok_or_else(missing)
}

/// A few words for messages.
impl fmt::Display for ProbeRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Http { port, http, .. } => {
                write!(f, "{} :{port}{}", method_word(http.method), printable(&http.path, 120))
            }
            Self::Tcp { port, line: Some(line) } => write!(f, "`{}` on port {port}", printable(line, 60)),
            Self::Tcp { port, line: None } => write!(f, "port {port}"),
            Self::Exec { words, .. } => write!(f, "`{}`", printable(&words.join(" "), 120)),
            Self::Kafka { port, extras } if let Some(task) = &extras.task => write!(f, "{task} on port {port}"),
            Self::Kafka { port, extras } => match (&extras.broker, &extras.topics) {
                (Some(broker), _) if !broker.changes.is_empty() => {
                    write!(f, "changing its configuration on port {port}")
                }
                (Some(_), _) => write!(f, "configuration on port {port}"),
                (None, Some(_)) => write!(f, "topics on port {port}"),
                (None, None) if extras.acls.is_some() => write!(f, "permissions on port {port}"),
                (None, None) => write!(f, "metadata on port {port}"),
            },
        }
    }
}

const fn method_word(method: HttpMethod) -> &'static str {
    match method {
        HttpMethod::Get => "GET",
        HttpMethod::Put => "PUT",
        HttpMethod::Post => "POST",
        HttpMethod::Patch => "PATCH",
        HttpMethod::Delete => "DELETE",
    }
}

fn render(template: &Template, context: &Context) -> Result<String, ProbeError> {
    context.render(&template.0).map_err(|error| ProbeError::of_module(&error))
}

/// Renders a path, a line, a word of a command or a broker's settings. Messages and process lists show these, so they can have no secret.
fn render_visible(template: &Template, context: &Context) -> Result<String, ProbeError> {
    let text = render(template, &context.for_visible_text())?;
    refuse_placeholder(&text, context)?;
    Ok(text)
}

/// No message repeats a body, so only there `reveal` gives values.
fn render_body(body: &Template, context: &Context) -> Result<Hidden, ProbeError> {
    let text = render_with_secrets(body, context)?;
    if context.placeholder_in(&text).is_some() {
        // In a test case `reveal` gives the placeholder too.
        refuse_placeholder(&render_with_secrets(body, &context.with_made_up_values())?, context)?;
    }
    Ok(Hidden::new(&text))
}

/// An error may quote a value or its hash, so only that of a rendering without the real values is shown.
fn render_with_secrets(body: &Template, context: &Context) -> Result<String, ProbeError> {
    let rendered = render(body, &context.opened());
    if rendered.is_ok() || !context.has_values_of_secrets() {
        return rendered;
    }
    render(body, context)?;
    let why =
        "its body fails with the values of its secrets; check that `reveal` or `bcrypt` comes before any other filter";
    Err(ProbeError::Request(why.to_owned()))
}

/// A service would take `<secret NAME>` as the password, and anyone could guess it.
fn refuse_placeholder(text: &str, context: &Context) -> Result<(), ProbeError> {
    let Some(placeholder) = context.placeholder_in(text) else { return Ok(()) };
    Err(ProbeError::Request(format!(
        "it would send the text `{placeholder}`; a secret needs `reveal` or `bcrypt`, in the `body` of a `resource` \
         or of a setting with differences=#true"
    )))
}

/// Reads a JSON object of configuration changes; `null` resets a value.
fn config_changes(text: &str) -> Result<kafka::ConfigChanges, ProbeError> {
    let wrong =
        || ProbeError::Request(format!("`set` must be a JSON object of texts, numbers and booleans; it is {text}"));
    let Ok(Value::Object(all)) = serde_json::from_str(text) else { return Err(wrong()) };
    let change = |(name, value)| match value {
        Value::Null => Ok((name, None)),
        Value::String(text) => Ok((name, Some(text))),
        Value::Bool(_) | Value::Number(_) => Ok((name, Some(value.to_string()))),
        Value::Array(_) | Value::Object(_) => Err(wrong()),
    };
    all.into_iter().map(change).collect()
}

/// Renders and reads what a module declares for a service, in JSON. `null` declares nothing.
fn declared<T: DeserializeOwned>(
    template: Option<&Template>,
    render: impl Fn(&Template) -> Result<String, ProbeError>,
) -> Result<Option<T>, ProbeError> {
    let Some(template) = template else { return Ok(None) };
    let read = serde_json::from_str(&render(template)?);
    read.map_err(|error| ProbeError::Request(format!("its module declares it in a wrong form: {error}")))
}

/// The consumer groups that a probe reads.
fn groups(
    wanted: &MetadataProbe,
    render: impl Fn(&Template) -> Result<String, ProbeError>,
) -> Result<Option<kafka::WantedGroups>, ProbeError> {
    let Some(name) = &wanted.group else { return Ok(wanted.groups.then_some(kafka::WantedGroups::All)) };
    let topic = wanted.of_topic.as_ref().map(&render).transpose()?;
    Ok(Some(kafka::WantedGroups::One { name: render(name)?, topic }))
}

/// The instance's port for a probe.
fn port(probe: &Probe, target: ProbedInstance<'_>) -> Result<u16, ProbeError> {
    let instance = target.instance;
    let name = instance.module.port_of(probe);
    let name = name.ok_or_else(|| ProbeError::Request(format!("module {} has no port", instance.module.name.value)))?;
    let port = instance.ports.iter().find(|(port, _)| port.as_str() == name).map(|(_, port)| *port);
    port.ok_or_else(|| ProbeError::Request(format!("{} has no port `{name}`", instance.id)))
}

fn authority(address: &str, port: u16) -> String {
    if address.contains(':') { format!("[{address}]:{port}") } else { format!("{address}:{port}") }
}

#[cfg(test)]
mod tests {
    use super::render_body;
    use crate::diag::{Span, Spanned};
    use crate::expr::{COMPLETE, Context, SECRET_MARKS, SECRET_VALUES};
    use crate::model::Template;
    use serde_json::json;

    /// No module's case can show the value, because its secrets have none.
    #[test]
    fn a_body_has_the_value_of_a_secret_or_is_refused() {
        let one = |value: &str| json!({ "<secret app>": value });
        let secrets = json!({ SECRET_MARKS: one("0a1b"), SECRET_VALUES: one("hunter2") });
        let context = Context::new(&json!({ "password": "<secret app>", COMPLETE: true })).with(&secrets);
        let template = |text: &str| Template(Spanned::new(text.to_owned(), Span::default()));
        let body = |text| render_body(&template(text), &context).map_err(|error| error.to_string());
        assert_eq!(body("{{ password | reveal }}").unwrap().expose(), "hunter2");
        for text in ["{{ {'a': password} }}", "p={{ password | url_part }}", "{{ password | reveal }} {{ password }}"] {
            let error = body(text).unwrap_err();
            assert!(error.contains("would send the text `<secret app>`") && !error.contains("hunter2"), "{error}");
        }
        let error = body("{{ {password | reveal: password.nope} }}").unwrap_err();
        assert!(error.contains("is undefined") && !error.contains("hunter2"), "{error}");
    }
}
