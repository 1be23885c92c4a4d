//! Selectors that pick from the hosts: names, ranges, labels and zones.

use super::hosts::{HostSpec, Hosts};
use crate::config::read::Cx;
use crate::config::read::range::{self, MOST_HOSTS};
use crate::config::read::report::{listed, quoted, shown, suggest};
use crate::diag::{Code, Diag, Span, Spanned, nearest};
use crate::primitives::{HostName, ZoneName};
use indexmap::{IndexMap, IndexSet};

/// The hosts of a selector (names, ranges, `label:key=value`, `zone:name`), each once, in the order of the selector.
pub(super) fn select(selector: &Spanned<String>, hosts: &Hosts, cx: &Cx) -> Vec<Spanned<HostName>> {
    let mut picked: IndexMap<HostName, Spanned<HostName>> = IndexMap::new();
    if range::parts(selector).is_empty() {
        let diag = Diag::at(Code::Missing, selector.span, "no host is named")
            .label("empty")
            .help("name hosts, a range \"node[1-3]\" or a label \"label:disk=ssd\"");
        cx.report(diag);
    }
    // If the selector has no escapes, its offsets are those of the file, and a report can mark one part of it.
    let plain = selector.span.len == selector.value.len() + 2;
    let mut named = 0;
    for (at, part) in range::parts(selector) {
        let place = Span { start: selector.span.start + 1 + at, len: part.len(), ..selector.span };
        let span = if plain { place } else { selector.span };
        named += range::count(part);
        if named > 2 * MOST_HOSTS {
            let diag = Diag::at(Code::BadRange, span, "this selector names too many hosts");
            cx.report(diag.label("one too many").help("name every host once"));
            break;
        }
        let names = match (part.strip_prefix("label:"), part.strip_prefix(ZoneName::PREFIX)) {
            (Some(label), _) => by_label(label, span, hosts, cx),
            (_, Some(zone)) => by_zone(zone, span, hosts, cx),
            (None, None) => by_name(part, span, hosts, cx),
        };
        for name in names {
            picked.entry(name.clone()).or_insert_with(|| Spanned::new(name, selector.span));
        }
    }
    picked.into_values().collect()
}

fn by_label(label: &str, span: Span, hosts: &Hosts, cx: &Cx) -> Vec<HostName> {
    let Some((key, value)) = label.split_once('=') else {
        let diag = Diag::at(Code::WrongType, span, format!("`label:{}` names no value", shown(label)))
            .label("expected label:key=value")
            .help("write it as \"label:disk=ssd\"");
        cx.report(diag);
        return Vec::new();
    };
    let has = |host: &&HostSpec| host.labels.get(key).is_some_and(|own| own == value);
    let found: Vec<HostName> = hosts.all.values().filter(has).map(|host| host.name.value.clone()).collect();
    if found.is_empty() && hosts.whole && !hosts.all.is_empty() {
        let mut known: Vec<String> =
            hosts.all.values().flat_map(|host| host.labels.iter().map(|(k, v)| format!("{k}={v}"))).collect();
        known.sort_unstable();
        known.dedup();
        let known: Vec<&str> = known.iter().map(String::as_str).collect();
        let diag = Diag::at(Code::Unresolved, span, format!("no host has the label `{}`", shown(label)));
        cx.report(suggest(diag, label, &known, "no such label"));
    }
    found
}

fn by_zone(zone: &str, span: Span, hosts: &Hosts, cx: &Cx) -> Vec<HostName> {
    let is_in_zone = |host: &&HostSpec| host.zone.as_ref().is_some_and(|own| own.as_str() == zone);
    let found: Vec<HostName> = hosts.all.values().filter(is_in_zone).map(|host| host.name.value.clone()).collect();
    if found.is_empty() && hosts.whole && !hosts.all.is_empty() {
        let known: IndexSet<&str> =
            hosts.all.values().filter_map(|host| host.zone.as_ref()).map(ZoneName::as_str).collect();
        let diag = Diag::at(Code::Unresolved, span, format!("no host is in the zone `{}`", shown(zone)));
        cx.report(if known.is_empty() {
            diag.label("no host has a zone").help("write zone=\"NAME\" after the address of each host")
        } else {
            suggest(diag, zone, &Vec::from_iter(known), "no such zone")
        });
    }
    found
}

fn by_name(part: &str, span: Span, hosts: &Hosts, cx: &Cx) -> Vec<HostName> {
    let names = match range::expand(part, span) {
        Ok(names) => names,
        Err(diag) => {
            cx.report(*diag);
            return Vec::new();
        }
    };
    let (mut found, mut absent) = (Vec::new(), Vec::new());
    for name in names {
        match HostName::new(&name).ok().filter(|host| hosts.all.contains_key(host)) {
            Some(host) => found.push(host),
            None => absent.push(name),
        }
    }
    if let Some(first) = absent.first().filter(|_| hosts.whole) {
        let known: Vec<&str> = hosts.all.keys().map(HostName::as_str).collect();
        let several: Vec<&str> = absent.iter().map(String::as_str).collect();
        let message = match absent.len() {
            1 => format!("there is no host `{}`", shown(first)),
            _ => format!("there are no hosts {}", quoted(&several)),
        };
        let diag = Diag::at(Code::Unresolved, span, message);
        // A name that only differs in its number, or comes from a range, is a missing host and no typo.
        let letters = |name: &str| name.replace(|c: char| c.is_ascii_digit(), "");
        let others = known.iter().copied().filter(|name| letters(name) != letters(first));
        let same = known.iter().copied().find(|name| letters(name) == letters(first));
        let diag = match nearest(first, others).filter(|_| same.is_none() && part == first) {
            Some(near) => diag.label(format!("did you mean `{near}`?")),
            None => diag.label("not in `hosts`"),
        };
        cx.report(if known.is_empty() {
            diag.help("declare hosts in `hosts { … }`")
        } else {
            diag.help(format!("hosts of this file: {}", listed(&known)))
        });
    }
    found
}
