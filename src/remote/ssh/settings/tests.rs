use super::{Resolver, SettingsError, SshSettings};
use crate::model::SshOptions;
use crate::remote::ssh::config::Config;
use crate::remote::ssh::known_hosts::Names;
use crate::remote::ssh::operator::Operator;
use std::path::{Path, PathBuf};
use std::time::Duration;

fn resolved(config: &str, options: &SshOptions) -> Result<SshSettings, SettingsError> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("config");
    std::fs::write(&file, config).unwrap();
    let operator = Operator {
        home: "/home/me".into(),
        user: "me".to_owned(),
        agent: Some("/agent".into()),
        base: "/cluster".into(),
    };
    let config = Config::new(file, "/nonexistent".into());
    Resolver { operator, config }.host("node1", "10.0.0.1", options)
}

fn settings(config: &str, options: &SshOptions) -> SshSettings {
    resolved(config, options).unwrap()
}

#[test]
fn default_ssh_settings_are_those_of_openssh() {
    let found = settings("", &SshOptions::default());
    assert_eq!((found.host.as_str(), found.port, found.user.as_str()), ("10.0.0.1", 22, "me"));
    assert_eq!(found.trust.files.first().unwrap(), Path::new("/home/me/.ssh/known_hosts"));
    assert!(!found.trust.accepts_new && !found.keys.only && !found.keys.named && !found.sudo && found.jumps.is_empty());
    assert_eq!(found.keys.files.last().unwrap(), Path::new("/home/me/.ssh/id_ed25519"));
    assert_eq!(found.keys.agent.as_deref(), Some(Path::new("/agent")));
}

#[test]
fn the_clusters_file_wins_over_the_operators() {
    let config = "Host node1\nHostName 192.168.9.1\nUser ops\nPort 2222\nIdentityFile ~/.ssh/%h-%r\nIdentitiesOnly yes\n\
                  StrictHostKeyChecking accept-new\nConnectTimeout 3\nUserKnownHostsFile ~/a ~/b\nServerAliveInterval 0\n";
    let found = settings(config, &SshOptions::default());
    assert_eq!((found.host.as_str(), found.port, found.user.as_str()), ("192.168.9.1", 2222, "ops"));
    assert_eq!(found.keys.files, [PathBuf::from("/home/me/.ssh/192.168.9.1-ops")]);
    assert_eq!(
        found.trust.files.iter().take(2).collect::<Vec<_>>(),
        [Path::new("/home/me/a"), Path::new("/home/me/b")]
    );
    assert!(found.keys.only && found.trust.accepts_new && found.alive_every.is_none());
    assert_eq!(found.connect_within, Duration::from_secs(3));
    let options = SshOptions {
        user: Some("root".into()),
        port: Some(22),
        identity: Some("keys/lab".into()),
        known_hosts: Some("~/known".into()),
        accept_new: Some(false),
        connect_timeout: Some(Duration::from_secs(1)),
        ..SshOptions::default()
    };
    let found = settings(config, &options);
    assert_eq!((found.host.as_str(), found.port, found.user.as_str()), ("192.168.9.1", 22, "root"));
    assert_eq!(found.keys.files, [PathBuf::from("/cluster/keys/lab")]);
    assert_eq!(found.trust.files, ["/home/me/known", "/cluster/cluster.known_hosts"].map(PathBuf::from));
    assert!(found.keys.only && !found.trust.accepts_new);
    assert_eq!(found.connect_within, Duration::from_secs(1));
}

#[test]
fn a_jump_host_has_settings_of_its_own() {
    let config =
        "Host edge\nHostName edge.lab\nUser guard\nProxyJump outer:2200\nHost node*\nProxyJump edge,ops@[::1]:23\n";
    let options = SshOptions { user: Some("root".into()), identity: Some("/key".into()), ..SshOptions::default() };
    let found = settings(config, &options);
    let ways: Vec<String> =
        found.jumps.iter().map(|jump| format!("{}@{}:{}", jump.user, jump.host, jump.port)).collect();
    assert_eq!(ways, ["root@outer:2200", "guard@edge.lab:22", "ops@::1:23"]);
    assert!(found.jumps.iter().all(|jump| jump.keys.files == [PathBuf::from("/key")]));
    let direct = SshOptions { proxy_jump: Some("none".into()), ..SshOptions::default() };
    assert_eq!(settings(config, &direct).jumps, []);
}

#[test]
fn host_keys_are_looked_up_by_alias_or_by_name_and_port() {
    let names = |config: &str| settings(config, &SshOptions::default()).trust.names;
    assert_eq!(names("HostKeyAlias Web\nPort 2222\n"), Names::alias("web"));
    assert_eq!(names("HostName Node1.lab\nPort 2222\n"), Names::of("node1.lab", 2222));
}

#[test]
fn the_first_of_proxy_command_and_proxy_jump_wins() {
    let way = |config: &str| {
        let found = settings(config, &SshOptions::default());
        (found.route.command, found.jumps.len())
    };
    let command = |text: &str| Some(text.to_owned());
    assert_eq!(way("ProxyCommand nc -X 5 %h %p\nProxyJump edge\n"), (command("nc -X 5 10.0.0.1 22"), 0));
    assert_eq!(way("Host edge\nProxyCommand none\nHost *\nProxyJump edge\n"), (None, 1));
    let direct = SshOptions { proxy_jump: Some("none".into()), ..SshOptions::default() };
    let found = settings("ProxyCommand nc %h %p\n", &direct);
    assert!(found.route.command.is_none() && found.jumps.is_empty());
}

#[test]
fn unusable_ssh_options_are_errors_with_a_reason() {
    let error = |config: &str| resolved(config, &SshOptions::default()).unwrap_err();
    assert!(error("Port ssh2\n").to_string().contains("config:1: \"port\" takes a port, a number from 1 to 65535"));
    assert!(matches!(error("Host *\nProxyJump a\n"), SettingsError::TooManyJumps { .. }));
    let why = error("IdentityFile ~/.ssh/%z\n").to_string();
    assert!(why.contains("`IdentityFile ~/.ssh/%z`: %z is not a token here"), "{why}");
    assert!(error("ProxyCommand x\nProxyUseFdpass yes\n").to_string().contains("ProxyUseFdpass no"));
}
