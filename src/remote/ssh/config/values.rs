//! Values of a client configuration, checked as OpenSSH does it.

use std::time::Duration;

/// The error says why the value can't be used; it follows the keyword.
pub(in crate::remote::ssh) type ReadValue<T> = Result<T, String>;

/// Whether a host key that is not known yet is accepted (`StrictHostKeyChecking`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::remote::ssh) enum Strict {
    /// No.
    Yes,
    /// No: es_cluster does not prompt for host keys.
    Ask,
    /// Yes, and the key is recorded.
    AcceptNew,
    /// Yes. OpenSSH accepts even changed keys; we don't.
    No,
}

/// A time; `None` is without limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::remote::ssh) struct Limit(pub(in crate::remote::ssh) Option<Duration>);

/// The kinds of addresses to connect to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::remote::ssh) enum Family {
    /// All.
    Any,
    /// IPv4.
    Inet,
    /// IPv6.
    Inet6,
}

/// Whether a short name gets its domain before the configuration is read again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::remote::ssh) enum Canonicalize {
    /// No.
    No,
    /// When the host is reached directly.
    Yes,
    /// Always.
    Always,
}

/// A jump host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::remote::ssh) struct Hop {
    pub(in crate::remote::ssh) user: Option<String>,
    pub(in crate::remote::ssh) host: String,
    pub(in crate::remote::ssh) port: Option<u16>,
}

/// The value of one of several words, in any case.
fn one_of<T: Copy>(word: &str, values: &[(&str, T)]) -> ReadValue<T> {
    let found = values.iter().find(|(name, _)| word.eq_ignore_ascii_case(name)).map(|(_, value)| *value);
    let names = || values.iter().map(|(name, _)| *name).filter(|name| !matches!(*name, "true" | "false"));
    found.ok_or_else(|| format!("takes one of: {}", names().collect::<Vec<_>>().join(", ")))
}

pub(super) fn flag(word: &str) -> ReadValue<bool> {
    one_of(word, &[("yes", true), ("no", false), ("true", true), ("false", false)])
}

pub(super) fn strict(word: &str) -> ReadValue<Strict> {
    let values = [
        ("yes", Strict::Yes),
        ("no", Strict::No),
        ("ask", Strict::Ask),
        ("accept-new", Strict::AcceptNew),
        ("off", Strict::No),
        ("true", Strict::Yes),
        ("false", Strict::No),
    ];
    one_of(word, &values)
}

pub(super) fn family(word: &str) -> ReadValue<Family> {
    one_of(word, &[("any", Family::Any), ("inet", Family::Inet), ("inet6", Family::Inet6)])
}

pub(super) fn canonicalize(word: &str) -> ReadValue<Canonicalize> {
    let values = [
        ("yes", Canonicalize::Yes),
        ("no", Canonicalize::No),
        ("always", Canonicalize::Always),
        ("true", Canonicalize::Yes),
        ("false", Canonicalize::No),
    ];
    one_of(word, &values)
}

/// A count of OpenSSH: at most 31 bits.
pub(super) fn count(word: &str) -> ReadValue<u32> {
    let number = word.parse::<u32>().ok().filter(|number| *number <= i32::MAX.unsigned_abs());
    number.ok_or_else(|| "takes a number".to_owned())
}

/// `90`, `1m30s`, `2h` or `none`.
pub(super) fn time(word: &str) -> ReadValue<Limit> {
    if word == "none" {
        return Ok(Limit(None));
    }
    let bad = || "takes a time such as 30, 30s or 1m30s".to_owned();
    let (mut total, mut rest) = (0_u64, word);
    while !rest.is_empty() {
        let digits = rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len());
        let (number, after) = rest.split_at(digits);
        let mut units = after.chars();
        let unit = match units.next().map(|unit| unit.to_ascii_lowercase()) {
            None | Some('s') => 1,
            Some('m') => 60,
            Some('h') => 60 * 60,
            Some('d') => 24 * 60 * 60,
            Some('w') => 7 * 24 * 60 * 60,
            Some(_) => return Err(bad()),
        };
        let part = number.parse::<u64>().ok().and_then(|number| number.checked_mul(unit)).ok_or_else(bad)?;
        total = total.checked_add(part).ok_or_else(bad)?;
        rest = units.as_str();
    }
    let fits = !word.is_empty() && total <= u64::from(i32::MAX.unsigned_abs());
    if fits { Ok(Limit(Some(Duration::from_secs(total)))) } else { Err(bad()) }
}

/// A number from 1, or the name of a service.
pub(super) fn port(word: &str) -> ReadValue<u16> {
    let numeric = word.bytes().all(|byte| byte.is_ascii_digit());
    let port = if numeric { word.parse().ok() } else { service_port(word) };
    port.filter(|port| *port != 0).ok_or_else(|| "takes a port, a number from 1 to 65535".to_owned())
}

/// The TCP port of a service in `services(5)`.
fn service_port(name: &str) -> Option<u16> {
    let services = std::fs::read_to_string("/etc/services").unwrap_or_default();
    services.lines().find_map(|line| {
        let mut words = line.split('#').next()?.split_whitespace();
        let (own, port) = (words.next()?, words.next()?.strip_suffix("/tcp")?);
        (own == name || words.any(|alias| alias == name)).then(|| port.parse().ok())?
    })
}

/// The hosts of a `ProxyJump`; the first one is reached directly. Empty for `none`.
pub(in crate::remote::ssh) fn hops(text: &str) -> ReadValue<Vec<Hop>> {
    let text = text.split('#').next().unwrap_or_default().trim_end();
    if text.eq_ignore_ascii_case("none") {
        return Ok(Vec::new());
    }
    text.split(',').map(hop).collect()
}

/// `[user@]host[:port]` or `ssh://[user@]host[:port]`; an IPv6 address has brackets.
fn hop(text: &str) -> ReadValue<Hop> {
    let bad = || format!("takes hosts such as user@host:22, separated by commas, not {text:?}");
    let place = text.strip_prefix("ssh://").map_or(text, |uri| uri.strip_suffix('/').unwrap_or(uri));
    let (user, place) = place.rsplit_once('@').map_or((None, place), |(user, place)| (Some(user), place));
    let (host, port) = match place.strip_prefix('[') {
        // OpenSSH needs brackets; `proxy-jump` of cluster.kdl does not.
        None if place.parse::<std::net::Ipv6Addr>().is_ok() => (place, None),
        Some(rest) => {
            let (host, after) = rest.split_once(']').ok_or_else(bad)?;
            (host, if after.is_empty() { None } else { Some(after.strip_prefix(':').ok_or_else(bad)?) })
        }
        None => place.split_once(':').map_or((place, None), |(host, port)| (host, Some(port))),
    };
    if host.is_empty() || host.contains(char::is_whitespace) || user == Some("") {
        return Err(bad());
    }
    let port = port.map(self::port).transpose().map_err(|_| bad())?;
    Ok(Hop { user: user.map(str::to_owned), host: host.to_owned(), port })
}

#[cfg(test)]
mod tests {
    use super::{Limit, hops, port, time};
    use std::time::Duration;

    #[test]
    fn times_have_units() {
        for (word, seconds) in [("0", 0), ("90", 90), ("1m", 60), ("1M30", 90), ("1h2m3s", 3723), ("1w1d", 691_200)] {
            assert_eq!(time(word), Ok(Limit(Some(Duration::from_secs(seconds)))), "{word}");
        }
        assert_eq!(time("none"), Ok(Limit(None)));
        for word in ["", "m", "1x", "-1", "1 m", "99999999999", "18446744073709551615w"] {
            assert!(time(word).is_err(), "{word:?}");
        }
    }

    #[test]
    fn jump_hosts_are_read_in_every_form_of_openssh() {
        let shown = |text: &str| {
            let hops = hops(text).unwrap();
            hops.into_iter().map(|hop| (hop.user.unwrap_or_default(), hop.host, hop.port)).collect::<Vec<_>>()
        };
        let hop = |user: &str, host: &str, port| (user.to_owned(), host.to_owned(), port);
        assert_eq!(shown("a,b@c:23 # d"), [hop("", "a", None), hop("b", "c", Some(23))]);
        assert_eq!(shown("ssh://a@[::1]:24/"), [hop("a", "::1", Some(24))]);
        assert_eq!(shown("::1"), [hop("", "::1", None)]);
        assert_eq!(shown("None"), []);
        for bad in ["", "a,", "a:0", "a:b c", "[::1", "@a"] {
            assert!(hops(bad).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn a_port_is_a_number_or_a_service() {
        assert_eq!(port("2222"), Ok(2222));
        for bad in ["0", "65536", "", "0x16", "no-such-service"] {
            assert!(port(bad).is_err(), "{bad:?}");
        }
    }
}
