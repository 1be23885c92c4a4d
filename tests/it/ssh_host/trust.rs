//! Which host keys es_cluster trusts, and which logins a host accepts.

use super::server::{HANG, LIMITS, Server, free_port, keygen, user};
use es_cluster::model::SshOptions;
use es_cluster::remote::{Script, Ssh, SshHosts, Transport as _, TransportError};
use std::process::{Command, Stdio};
use std::time::Duration;

/// A program that ends with the test, however that ends.
struct Ended(std::process::Child);

impl Drop for Ended {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

async fn answers(ssh: &Ssh) -> Result<(), String> {
    let output = ssh.exec(&Script::new("echo here"), LIMITS).await.map_err(|error| error.to_string())?;
    assert_eq!(output.stdout, b"here\n");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unknown_host_key_is_refused_unless_new_keys_are_accepted() {
    let server = Server::start();
    std::fs::remove_file(server.known_hosts()).unwrap();
    let why = answers(&server.ssh()).await.unwrap_err();
    let scan = format!("ssh-keyscan -p {} 127.0.0.1 >>{}", server.port, server.known_hosts().display());
    assert!(why.contains("its host key is not known: ssh-ed25519 SHA256:") && why.contains(&scan), "{why}");
    assert!(!server.known_hosts().exists());
    let asked = SshOptions { accept_new: Some(true), ..server.options() };
    std::fs::write(server.at("home/.ssh/config"), "HashKnownHosts no\n").unwrap();
    answers(&server.ssh_with(&asked)).await.unwrap();
    let known = std::fs::read_to_string(server.known_hosts()).unwrap();
    assert!(known.starts_with(&format!("[127.0.0.1]:{} ssh-ed25519 ", server.port)), "{known}");
    answers(&server.ssh()).await.unwrap();
}

/// es_cluster connects only to hosts whose key is known or accepted; a changed key is never accepted.
#[tokio::test(flavor = "multi_thread")]
async fn a_changed_key_is_refused_with_its_place_even_when_new_ones_are_accepted() {
    let server = Server::start();
    keygen(&server.at("other"), &["-t", "ed25519", "-N", ""]);
    let key = std::fs::read_to_string(server.at("other.pub")).unwrap();
    std::fs::write(server.known_hosts(), format!("# mine\n[127.0.0.1]:{} {key}", server.port)).unwrap();
    let asked = SshOptions { accept_new: Some(true), ..server.options() };
    for options in [server.options(), asked] {
        let why = answers(&server.ssh_with(&options)).await.unwrap_err();
        let place = format!("its host key has CHANGED: {}:2 has SHA256:", server.known_hosts().display());
        assert!(why.contains(&place) && why.contains("ssh-keygen -R"), "{why}");
    }
    // The host has no key of the kind in the list of known hosts.
    keygen(&server.at("ecdsa"), &["-t", "ecdsa", "-N", ""]);
    let key = std::fs::read_to_string(server.at("ecdsa.pub")).unwrap();
    std::fs::write(server.known_hosts(), format!("[127.0.0.1]:{} {key}", server.port)).unwrap();
    let why = answers(&server.ssh()).await.unwrap_err();
    assert!(why.contains("a key of another kind than the host") && why.contains("known_hosts:1"), "{why}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_host_with_several_keys_is_verified_by_the_one_that_is_known() {
    let mut server = Server::start();
    for kind in ["ecdsa", "rsa"] {
        keygen(&server.at(kind), &["-t", kind, "-N", ""]);
        let config = server.at("config");
        let lines = std::fs::read_to_string(&config).unwrap();
        std::fs::write(&config, format!("{lines}HostKey {}\n", server.at(kind).display())).unwrap();
        server.restart();
        let key = std::fs::read_to_string(server.at(&format!("{kind}.pub"))).unwrap();
        std::fs::write(server.known_hosts(), format!("[127.0.0.1]:{} {key}", server.port)).unwrap();
        answers(&server.ssh()).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_or_absent_identity_says_what_was_tried() {
    let server = Server::start();
    keygen(&server.at("wrong"), &["-t", "ed25519", "-N", ""]);
    let identity =
        |name: &str| SshOptions { identity: Some(server.at(name).display().to_string()), ..server.options() };
    let why = answers(&server.ssh_with(&identity("wrong"))).await.unwrap_err();
    assert!(why.contains("refuses the key") && why.contains("/wrong (ssh-ed25519 SHA256:"), "{why}");
    let why = answers(&server.ssh_with(&identity("absent"))).await.unwrap_err();
    assert!(why.contains("there is no key to offer") && why.contains("/absent"), "{why}");
    std::fs::write(server.at("unknown"), "-----BEGIN A KEY-----").unwrap();
    let why = answers(&server.ssh_with(&identity("unknown"))).await.unwrap_err();
    assert!(why.contains("ssh-add") && why.contains("/unknown"), "{why}");
    let nobody = SshOptions { user: Some("nobody-there".to_owned()), ..server.options() };
    assert!(answers(&server.ssh_with(&nobody)).await.unwrap_err().contains("nobody-there@127.0.0.1"));
}

#[tokio::test(flavor = "multi_thread")]
async fn every_kind_of_key_is_accepted() {
    for words in [
        &["-t", "rsa", "-b", "2048", "-N", ""][..],
        // Of the keys with 256 bits a few can only be used through an agent.
        &["-t", "ecdsa", "-b", "384", "-N", ""],
        &["-t", "rsa", "-m", "PEM", "-N", ""],
    ] {
        answers(&Server::with_key(words, "").ssh()).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_encrypted_key_is_used_through_the_agent_and_names_it_when_there_is_none() {
    let server = Server::start();
    let plain = server.at("id");
    let socket = server.at("agent");
    let agent = Command::new("ssh-agent").arg("-D").arg("-a").arg(&socket).stdout(Stdio::null()).spawn();
    let agent = Ended(agent.expect("ssh-agent"));
    let add =
        || Command::new("ssh-add").arg("-q").arg(&plain).env("SSH_AUTH_SOCK", &socket).stderr(Stdio::null()).status();
    let until = std::time::Instant::now() + HANG;
    while !add().expect("ssh-add").success() {
        assert!(std::time::Instant::now() < until, "the agent takes no key");
        std::thread::sleep(Duration::from_millis(20));
    }
    let locked = Command::new("ssh-keygen").args(["-q", "-p", "-N", "secret", "-f"]).arg(&plain).status().unwrap();
    assert!(locked.success());
    let of = |agent| SshHosts::of(&server.home(), &user(), agent, &server.home()).unwrap();
    let ssh = of(Some(socket)).host("node1", "127.0.0.1", &server.options()).unwrap();
    answers(&ssh).await.unwrap();
    drop(agent);
    // Without a terminal no operator can be asked; with one the test would ask the person who runs it.
    if std::fs::File::open("/dev/tty").is_err() {
        let ssh = of(None).host("node1", "127.0.0.1", &server.options()).unwrap();
        let why = answers(&ssh).await.unwrap_err();
        assert!(why.contains("is encrypted") && why.contains("ssh-add"), "{why}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn jump_hosts_come_from_the_operators_ssh_configuration() {
    let (edge, inner) = (Server::start(), Server::start());
    let identity = |server: &Server| server.at("id").display().to_string();
    let config = format!(
        "Host edge\nHostName 127.0.0.1\nPort {}\nIdentityFile {}\nIdentitiesOnly yes\n\
         Host node1\nHostName 127.0.0.1\nPort {}\nIdentityFile {}\nProxyJump edge\n\
         Host *\nUser {}\nUserKnownHostsFile {} {}\n",
        edge.port,
        identity(&edge),
        inner.port,
        identity(&inner),
        user(),
        edge.known_hosts().display(),
        inner.known_hosts().display()
    );
    std::fs::write(edge.at("home/.ssh/config"), config).unwrap();
    let ssh = edge.hosts().host("node1", "10.255.255.1", &SshOptions::default()).unwrap();
    answers(&ssh).await.unwrap();
    assert!(edge.log().contains("Accepted publickey") && inner.log().contains("Accepted publickey"));
    // The key of the jump host is verified, too.
    keygen(&edge.at("other"), &["-t", "ed25519", "-N", ""]);
    let key = std::fs::read_to_string(edge.at("other.pub")).unwrap();
    std::fs::write(edge.known_hosts(), format!("[127.0.0.1]:{} {key}", edge.port)).unwrap();
    let ssh = edge.hosts().host("node1", "10.255.255.1", &SshOptions::default()).unwrap();
    let why = answers(&ssh).await.unwrap_err();
    assert!(why.contains("the jump host 127.0.0.1") && why.contains("CHANGED"), "{why}");
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_connections_are_reported_with_their_cause() {
    let server = Server::start();
    let limit = Some(Duration::from_secs(1));
    let at = |port| SshOptions { port: Some(port), connect_timeout: limit, ..server.options() };
    let why = |error: Result<(), String>| error.unwrap_err();
    let refused = why(answers(&server.ssh_with(&at(free_port()))).await);
    assert!(refused.contains("refuses connections; help: check that sshd runs there"), "{refused}");
    // The port is open, and the server sends nothing.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = silent.local_addr().unwrap().port();
    let hung = why(answers(&server.ssh_with(&at(port))).await);
    assert!(hung.contains("accepted the connection but sent nothing within 1 s"), "{hung}");
    // The server speaks another protocol, with escapes in it.
    let other = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = other.local_addr().unwrap().port();
    std::thread::spawn(move || {
        for stream in other.incoming().take(1).flatten() {
            _ = std::io::Write::write_all(&mut &stream, b"SSH-1.5-\x1b[2J\r\n");
            // Stays open until the client closes the connection.
            _ = std::io::Read::read_to_end(&mut &stream, &mut Vec::new());
        }
    });
    let odd = why(answers(&server.ssh_with(&at(port))).await);
    assert!(!odd.contains('\x1b') && odd.contains(&format!("127.0.0.1:{port}")), "{odd}");
}

#[tokio::test(flavor = "multi_thread")]
async fn text_from_a_server_is_shown_without_its_escapes() {
    let server = Server::with("Banner none");
    let banner = server.at("banner");
    std::fs::write(&banner, "go \x1b[2J away\n").unwrap();
    let mut server = server;
    let config = server.at("config");
    let lines = std::fs::read_to_string(&config).unwrap();
    std::fs::write(&config, lines.replace("Banner none", &format!("Banner {}", banner.display()))).unwrap();
    server.restart();
    keygen(&server.at("wrong"), &["-t", "ed25519", "-N", ""]);
    let wrong = SshOptions { identity: Some(server.at("wrong").display().to_string()), ..server.options() };
    let why = answers(&server.ssh_with(&wrong)).await.unwrap_err();
    assert!(why.contains("go ") && why.contains("away") && !why.contains('\x1b'), "{why}");
    let refused = TransportError::Unreachable { why };
    assert!(refused.to_string().starts_with("the host can't be reached: "));
}

/// The library's own list of algorithms changes between its releases.
#[tokio::test(flavor = "multi_thread")]
async fn a_hardened_host_is_reached_with_the_one_algorithm_that_it_allows() {
    for only in [
        "KexAlgorithms curve25519-sha256",
        "KexAlgorithms ecdh-sha2-nistp384",
        "KexAlgorithms diffie-hellman-group14-sha256",
        "KexAlgorithms diffie-hellman-group16-sha512",
        "Ciphers chacha20-poly1305@openssh.com",
        "Ciphers aes256-gcm@openssh.com",
        "Ciphers aes256-ctr\nMACs hmac-sha2-256",
        "Ciphers aes128-ctr\nMACs hmac-sha2-512-etm@openssh.com",
    ] {
        assert_eq!(answers(&Server::with(only).ssh()).await, Ok(()), "{only}");
    }
}
