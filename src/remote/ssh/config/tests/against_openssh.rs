//! Configurations of every form, read by us and by `ssh -G`.

use super::super::values::{Canonicalize, Family, Limit, Strict};
use super::super::{Config, ConfigTarget, HostOptions};
use crate::remote::ssh::operator::Operator;
use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

/// What `ssh -G` prints, by keyword.
type Printed = BTreeMap<String, Vec<String>>;

/// Configurations, and the host that is asked about. `DIR` is the folder that has them and the files of [`INCLUDED`].
const CASES: &[(&str, &str)] = &[
    // The first value counts, in blocks that apply.
    ("User a\nUser b", "web"),
    ("Host web\nUser a\nHost *\nUser b\nPort 23", "web"),
    ("Host db\nUser a\nHost *\nUser b", "web"),
    ("Host w?b !web\nUser a\nHost w*\nUser b", "web"),
    ("Host !db *\nUser a", "web"),
    ("Host !web\nUser a", "web"),
    ("Host WEB\nUser a", "web"),
    ("Host web\nUser a", "WEB"),
    ("Host \"web\" db\nUser a", "web"),
    ("Host web.lab,db\nUser a", "web.lab"),
    // Forms of a line.
    ("user=a\nPORT = 23\n  \tConnectTimeout\t7\t\r", "web"),
    ("\"User\" a\nHostName \"web.lab\" # comment\n#Port 9", "web"),
    ("User a#b\nPort 23 #24", "web"),
    ("User 'a b'\nIdentityFile \"~/a b\"c\\ d", "web"),
    ("IdentityFile /a\\\"b\nIdentityFile /c\\d", "web"),
    ("Port 23\x0c", "web"),
    // Match.
    ("Match all\nUser a", "web"),
    ("Match host web\nUser a", "web"),
    ("Match host=w*.lab\nUser a", "web.lab"),
    ("Match host=10.0.*\nUser ops", "10.0.3.4"),
    ("Match !host web\nUser a\nMatch host !db,*\nUser b", "web"),
    ("Match originalhost web host web.lab\nUser a\nMatch host web\nPort 23", "web"),
    ("HostName web.lab\nMatch host web.lab\nUser a\nMatch host web\nUser b\nMatch originalhost web\nPort 23", "web"),
    ("HostName %h.lab\nMatch host WEB.lab\nUser a", "web"),
    ("User a\nMatch user a,b\nPort 23\nMatch user c\nConnectTimeout 3", "web"),
    ("Match localuser *\nPort 23\nMatch localuser nobody-here\nUser a", "web"),
    ("Match exec \"test %h = web\"\nUser a\nMatch exec false\nPort 23", "web"),
    ("Match exec \"exit 3\"\nUser a\nMatch !exec \"test -e /nonexistent\"\nPort 23", "web"),
    ("Match host db exec \"touch DIR/was-run\"\nUser a", "web"),
    ("Match final\nUser a\nMatch all\nUser b", "web"),
    ("Match !final\nUser a\nMatch final host web.lab\nPort 23\nMatch all\nHostName web.lab", "web"),
    ("Match canonical\nUser a", "web"),
    ("Match final all\nPort 24", "web"),
    ("CanonicalizeHostname yes\nCanonicalizeMaxDots 0\nMatch canonical\nUser a", "web.lab"),
    ("Host web\nMatch host db\nUser a\nMatch all\nUser b", "web"),
    // Include.
    ("Include DIR/one.conf\nUser b", "web"),
    ("Host db\nInclude DIR/one.conf\nHost *\nUser b", "web"),
    ("Include DIR/*.conf", "web"),
    ("Include DIR/o?e.conf \"DIR/t[vw]o.conf\" DIR/absent", "web"),
    ("Include DIR/three\nUser b", "web"),
    // Names and addresses.
    ("HostName web.lab", "web"),
    ("HostName %h.lab%%x", "web"),
    ("HostName 10.0.0.7\nAddressFamily inet\nBindAddress 127.0.0.1", "web"),
    ("AddressFamily INET6\nBindInterface lo", "web"),
    ("HostKeyAlias Web-Key", "web"),
    // Times and numbers.
    ("ConnectTimeout 1m30s\nServerAliveInterval 1m\nServerAliveCountMax 5", "web"),
    ("ConnectTimeout none\nServerAliveInterval 2H", "web"),
    ("ServerAliveInterval 0\nConnectionAttempts 4", "web"),
    ("Port ssh", "web"),
    // Ways.
    ("ProxyJump edge", "web"),
    ("ProxyJump a@edge:2222,b@[::1]:23,inner # there", "web"),
    ("ProxyJump ssh://a@edge:2222", "web"),
    ("ProxyCommand nc \"%h\" %p # not a comment", "web"),
    ("ProxyCommand = nc %h %p\nProxyUseFdpass no", "web"),
    ("ProxyJump edge\nProxyCommand nc %h %p", "web"),
    ("ProxyCommand nc %h %p\nProxyJump edge", "web"),
    ("Host web\nProxyCommand none\nHost *\nProxyJump edge", "web"),
    ("Host web\nProxyJump none\nHost *\nProxyJump edge", "web"),
    ("ProxyCommand None", "web"),
    // Keys.
    ("IdentityFile ~/.ssh/a\nIdentityFile ~/.ssh/b\nIdentityFile ~/.ssh/a\nIdentitiesOnly yes", "web"),
    ("IdentityFile %d/.ssh/%r@%h\nCertificateFile ~/c-cert.pub\nCertificateFile /d", "web"),
    ("IdentityFile none", "web"),
    ("IdentityAgent none", "web"),
    ("IdentityAgent SSH_AUTH_SOCK\nIdentitiesOnly True", "web"),
    ("IdentityAgent $SSH_AUTH_SOCK", "web"),
    // Trust.
    ("StrictHostKeyChecking no\nUserKnownHostsFile /dev/null", "web"),
    ("StrictHostKeyChecking accept-new\nUserKnownHostsFile /a \"/b c\"\nGlobalKnownHostsFile /d", "web"),
    ("StrictHostKeyChecking off\nHashKnownHosts yes\nGlobalKnownHostsFile none", "web"),
    ("StrictHostKeyChecking ask\nUserKnownHostsFile none\nRevokedHostKeys /r", "web"),
    ("StrictHostKeyChecking YES\nStrictHostKeyChecking no", "web"),
    // What we don't need.
    ("IgnoreUnknown UseKeychain,Foo*\nUseKeychain yes\nFooBar 1 2 3\nUser a", "web"),
    (
        "ForwardAgent yes\nSendEnv LANG LC_*\nSetEnv A=b\nCompression yes\nLogLevel ERROR\nControlMaster auto\nUser a",
        "web",
    ),
    ("ControlPath ~/.ssh/%C\nControlPersist 10m\nCiphers aes256-ctr\nMACs hmac-sha2-256\nUser a", "web"),
    ("GSSAPIAuthentication no\nKexAlgorithms +curve25519-sha256\nUpdateHostKeys yes\nVisualHostKey yes\nUser a", "web"),
    // Neither program accepts these.
    ("HostName %n.lab", "web"),
    ("Port 0", "web"),
    ("Port 70000", "web"),
    ("Port", "web"),
    ("User a b", "web"),
    ("User \"a", "web"),
    ("FooBar 1", "web"),
    ("ServerAliveInterval 1x", "web"),
    ("ServerAliveCountMax many", "web"),
    ("StrictHostKeyChecking maybe", "web"),
    ("IdentitiesOnly 1", "web"),
    ("AddressFamily ipv4", "web"),
    ("ProxyJump a:b", "web"),
    ("UserKnownHostsFile /a none", "web"),
    ("Match", "web"),
    ("Match host", "web"),
    ("Match colour blue", "web"),
    ("Match all host web", "web"),
];

/// Files that some of them include.
const INCLUDED: &[(&str, &str)] = &[
    ("one.conf", "User one\nHost db\nPort 7\n"),
    ("two.conf", "HostName two.lab\nMatch host two.lab\nPort 8\n"),
    ("three", "Host db\nPort 9\nInclude DIR/one.conf\n"),
];

/// Everything that says how a host is reached and who is trusted.
const KEYWORDS: &[&str] = &[
    "addressfamily",
    "bindaddress",
    "bindinterface",
    "canonicalizehostname",
    "canonicalizemaxdots",
    "certificatefile",
    "connectionattempts",
    "connecttimeout",
    "globalknownhostsfile",
    "hashknownhosts",
    "hostkeyalias",
    "hostname",
    "identitiesonly",
    "identityagent",
    "identityfile",
    "port",
    "proxycommand",
    "proxyjump",
    "proxyusefdpass",
    "revokedhostkeys",
    "serveralivecountmax",
    "serveraliveinterval",
    "stricthostkeychecking",
    "user",
    "userknownhostsfile",
];

/// What OpenSSH makes of a file, or nothing when it refuses it.
fn theirs(file: &Path, host: &str) -> Option<Printed> {
    let output = Command::new("ssh").arg("-G").arg("-F").arg(file).arg(host).output();
    let output = output.expect("ssh: apt-get install openssh-client");
    let mut printed = Printed::new();
    for line in String::from_utf8(output.stdout).unwrap().lines() {
        let (keyword, value) = line.split_once(' ').unwrap_or((line, ""));
        if KEYWORDS.contains(&keyword) {
            printed.entry(keyword.to_owned()).or_default().push(value.to_owned());
        }
    }
    output.status.success().then_some(printed)
}

/// What we make of it, in the same words, over what OpenSSH takes when nothing is said.
fn ours(operator: &Operator, file: &Path, host: &str, usual: &Printed) -> Option<Printed> {
    let config = Config::new(file.to_owned(), "/nonexistent".into());
    let found = config.find(operator, ConfigTarget { name: host, address: host }, HostOptions::default()).ok()?;
    let mut printed = usual.clone();
    let mut set = |keyword: &str, values: Vec<String>| {
        if !values.is_empty() {
            printed.insert(keyword.to_owned(), values);
        }
    };
    let yes = |flag: Option<bool>| flag.map(|flag| if flag { "yes" } else { "no" }.to_owned());
    let seconds = |Limit(time): Limit| time.map_or_else(|| "none".to_owned(), |time| time.as_secs().to_string());
    let without_tilde = |path: &str| path.replace("~/", &format!("{}/", operator.home.display()));
    let line = |files: Option<Vec<String>>| files.map(|files| without_tilde(&files.join(" "))).into_iter().collect();
    let word = |text: Option<String>| text.into_iter().collect::<Vec<_>>();
    let number = |number: Option<u32>| word(number.map(|number| number.to_string()));
    set("hostname", word(found.host_name));
    set("user", word(found.user));
    set("port", number(found.port.map(u32::from)));
    let family = |family| match family {
        Family::Any => "any",
        Family::Inet => "inet",
        Family::Inet6 => "inet6",
    };
    set("addressfamily", word(found.family.map(|one| family(one).to_owned())));
    set("bindaddress", word(found.bind_address));
    set("bindinterface", word(found.bind_interface));
    set("connecttimeout", word(found.connect_timeout.map(seconds)));
    set("connectionattempts", number(found.connection_attempts));
    set("serveraliveinterval", word(found.alive_interval.map(seconds)));
    set("serveralivecountmax", number(found.alive_count_max));
    set("identityfile", found.identities);
    set("certificatefile", found.certificates);
    set("identitiesonly", word(yes(found.identities_only)));
    set("identityagent", word(found.identity_agent));
    set("hostkeyalias", word(found.host_key_alias));
    set("userknownhostsfile", line(found.user_known_hosts));
    set("globalknownhostsfile", line(found.global_known_hosts));
    set("revokedhostkeys", line(found.revoked_host_keys));
    set("hashknownhosts", word(yes(found.hash_known_hosts)));
    set("proxyusefdpass", word(yes(found.proxy_passes_socket)));
    let strict = |strict| match strict {
        Strict::Yes => "true",
        Strict::No => "false",
        Strict::Ask => "ask",
        Strict::AcceptNew => "accept-new",
    };
    set("stricthostkeychecking", word(found.strict.map(|one| strict(one).to_owned())));
    let canonicalize = |when| match when {
        Canonicalize::No => "false",
        Canonicalize::Yes => "true",
        Canonicalize::Always => "always",
    };
    set("canonicalizehostname", word(found.canonicalize.map(|when| canonicalize(when).to_owned())));
    set("canonicalizemaxdots", number(found.canonical_max_dots));
    let command = found.proxy_command.filter(|command| !command.eq_ignore_ascii_case("none"));
    set("proxycommand", word(command));
    let hop = |hop: &super::super::Hop| {
        let numeric = hop.host.parse::<std::net::IpAddr>().is_ok();
        let host = if numeric { format!("[{}]", hop.host) } else { hop.host.clone() };
        let user = hop.user.as_ref().map_or_default(|user| format!("{user}@"));
        format!("{user}{host}{}", hop.port.map_or_default(|port| format!(":{port}")))
    };
    let jumps = found.proxy_jump.unwrap_or_default();
    set("proxyjump", word((!jumps.is_empty()).then(|| jumps.iter().map(hop).collect::<Vec<_>>().join(","))));
    Some(printed)
}

#[test]
fn every_form_is_read_as_openssh_reads_it() {
    let folder = tempfile::tempdir().unwrap();
    let at = |name: &str| folder.path().join(name);
    let write = |name: &str, text: &str| {
        std::fs::write(at(name), text.replace("DIR", &folder.path().display().to_string())).unwrap();
    };
    for (name, text) in INCLUDED {
        write(name, text);
    }
    write("config", "");
    let users = Command::new("sh").args(["-c", "id -un; getent passwd \"$(id -u)\" | cut -d: -f6"]).output().unwrap();
    let users = String::from_utf8(users.stdout).unwrap();
    let (user, home) = users.trim().split_once('\n').unwrap();
    let operator = Operator { home: home.into(), user: user.to_owned(), agent: None, base: "/".into() };
    let usual = theirs(&at("config"), "web").expect("an empty configuration");
    let mut different = Vec::new();
    for (text, host) in CASES {
        write("config", text);
        let (own, real) = (ours(&operator, &at("config"), host, &usual), theirs(&at("config"), host));
        if own != real {
            let lines = |printed: &Option<Printed>| printed.as_ref().map_or_default(|all| format!("{all:#?}"));
            let (own, real) = (lines(&own), lines(&real));
            let diff = similar::TextDiff::from_lines(&real, &own);
            different.push(format!("{text}\n(for {host})\n{}", diff.unified_diff().context_radius(1)));
        }
    }
    assert!(different.is_empty(), "{} differ:\n{}", different.len(), different.join("\n----\n"));
    assert!(!at("was-run").exists(), "a command is run only when everything before it holds");
}
