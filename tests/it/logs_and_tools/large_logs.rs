//! What a search in large logs costs: the bytes that cross the network, and the memory of the controller.

use super::yard::{Yard, finished, stamp};
use crate::ssh_host::server::Server;
use std::fs::{self, File};
use std::io::{BufWriter, Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant, SystemTime};

const HOSTS: usize = 16;
/// Each host has so many files of so many entries of 200 bytes: 1 GB, written in five days.
const FILES: u32 = 10;
const ENTRIES: u32 = 500_000;
const BETWEEN_ENTRIES: Duration = Duration::from_micros(86_400);
/// What SSH needs for a login, in bytes.
const LOGIN: usize = 8 << 10;
/// The most memory that a search may use for its data, in KiB.
const MEMORY_LIMIT: usize = 64 << 10;

/// Runs a command, and prints the peak of its anonymous memory in KiB as the last line of its standard error.
/// The kernel's own peak would include the program's code, which is about 70 MiB in a debug build.
const MEASURE: &str = r#"
import pathlib, re, subprocess, sys, time
child, samples = subprocess.Popen(sys.argv[1:]), []
while child.poll() is None:
    status = pathlib.Path(f"/proc/{child.pid}/status").read_text()
    samples += map(int, re.findall(r"RssAnon:\s*(\d+)", status))
    time.sleep(0.01)
print(max(samples), file=sys.stderr)
sys.exit(child.returncode)
"#;

/// A port that leads to another one, and counts the bytes that come from there.
fn counting_port(to: u16, received: Arc<AtomicUsize>) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    std::thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let server = TcpStream::connect(("127.0.0.1", to)).unwrap();
            relay(client.try_clone().unwrap(), server.try_clone().unwrap(), Arc::default());
            relay(server, client, Arc::clone(&received));
        }
    });
    port
}

fn relay(mut from: TcpStream, mut to: TcpStream, count: Arc<AtomicUsize>) {
    to.set_nodelay(true).unwrap();
    std::thread::spawn(move || {
        let mut buffer = vec![0; 64 << 10];
        while let Ok(length @ 1..) = from.read(&mut buffer) {
            count.fetch_add(length, Ordering::Relaxed);
            _ = to.write_all(&buffer[..length]);
        }
        _ = to.shutdown(Shutdown::Write);
    });
}

/// Every 1,000th entry is an error with a stack trace. The hosts share the files through hard links.
fn write_logs(yard: &Yard) {
    let now = SystemTime::now();
    let (info, trace) = ("x".repeat(170), "\tat org.example.Store.write(Store.java:100)\n".repeat(20));
    for host in 1..=HOSTS {
        fs::create_dir_all(yard.log(&format!("node{host}"), "")).unwrap();
    }
    for age in 0..FILES {
        let name = if age == 0 { "app.log".to_owned() } else { format!("app.log.{age}") };
        let end = now - BETWEEN_ENTRIES * ENTRIES * age;
        let mut file = BufWriter::new(File::create(yard.log("node1", &name)).unwrap());
        for left in (0..ENTRIES).rev() {
            let time = stamp(end - BETWEEN_ENTRIES * left);
            match left % 1000 {
                0 => write!(file, "{time} ERROR no write\njava.io.IOException: full\n{trace}").unwrap(),
                _ => writeln!(file, "{time} INFO {info}").unwrap(),
            }
        }
        file.into_inner().unwrap().set_modified(end).unwrap();
        for host in 2..=HOSTS {
            fs::hard_link(yard.log("node1", &name), yard.log(&format!("node{host}"), &name)).unwrap();
        }
    }
}

#[test]
#[ignore = "writes 1 GB"]
fn sixteen_hosts_with_a_gigabyte_each_send_only_what_is_printed() {
    let yard = Yard::empty(Server::with("MaxStartups 100"));
    let received = Arc::new(AtomicUsize::new(0));
    let port = counting_port(yard.server.port, Arc::clone(&received));
    let hosts: Vec<String> =
        (1..=HOSTS).map(|host| yard.over_ssh(&format!("node{host}"), &format!("127.0.0.{host}"), port)).collect();
    yard.declare(&hosts.concat(), &format!("app on=\"node[1-{HOSTS}]\" {{ password \"word\"; zone \"UTC\"; }}"));
    write_logs(&yard);
    // The second search prints more than the controller may hold.
    for (filter, least_printed) in [(&["--errors"][..], 500 << 10), (&[], 100 << 20)] {
        let mut command = yard.command("python3");
        command.args(["-c", MEASURE, env!("CARGO_BIN_EXE_esplan"), "logs", "app", "--since", "1h"]).args(filter);
        let began = Instant::now();
        let did = finished(command.spawn().unwrap());
        assert_eq!(did.code, 0, "{}", did.stderr);
        let peak: usize = did.stderr.trim().parse().unwrap();
        let (sent, printed) = (received.swap(0, Ordering::Relaxed), did.stdout.len());
        println!("{filter:?}: {sent} bytes sent, {printed} printed, {peak} KiB of memory, {:.1?}", began.elapsed());
        assert!(printed > least_printed);
        assert!(sent < printed + HOSTS * LOGIN);
        assert!(peak < MEMORY_LIMIT);
        assert!(did.stdout.lines().map(|line| &line[..20]).is_sorted());
    }
}
