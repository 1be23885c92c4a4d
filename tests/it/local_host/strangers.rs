//! Hand-started processes on this machine: which ones are recognised, which are stopped, and which never are.

use super::lab::Lab;
use super::placed;
use crate::bad::Texts;
use es_cluster::config;
use es_cluster::desired::{HandStartedProcess, Instance};
use es_cluster::diag::Sources;
use es_cluster::host::Op;
use es_cluster::inventory::{Adoption, InstanceObservation, ProcessObservation, Running, files_request, seek_request};
use es_cluster::model::Name;
use std::collections::BTreeMap;
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Listens to a port until it is told to end.
const SERVICE: &str = "import socket,sys,time\ns=socket.socket()\ns.setsockopt(socket.SOL_SOCKET,socket.SO_REUSEADDR,1)\n\
s.bind((sys.argv[1],int(sys.argv[2])))\ns.listen()\nopen(sys.argv[3],'w')\ntime.sleep(600)\n";

/// A process that ends with the test.
struct ByHand(Child);

impl ByHand {
    /// Starts a process with a word in its command line. It listens when this returns.
    fn start(folder: &Path, address: &str, port: u16, word: &str) -> Self {
        let flag = folder.join(format!("up-{address}-{port}"));
        let child = Command::new("python3")
            .args(["-c", SERVICE, address, &port.to_string()])
            .arg(&flag)
            .arg(word)
            .current_dir(folder)
            .stdin(Stdio::null())
            .spawn()
            .expect("python3");
        let by_hand = Self(child);
        let until = Instant::now() + Duration::from_mins(5);
        while !flag.exists() {
            assert!(Instant::now() < until, "it does not listen");
            std::thread::sleep(Duration::from_millis(10));
        }
        by_hand
    }

    fn runs(&mut self) -> bool {
        self.0.try_wait().expect("a child").is_none()
    }
}

impl Drop for ByHand {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

/// A port that is free now.
fn free_port() -> u16 {
    TcpListener::bind("127.0.0.1:0").and_then(|socket| socket.local_addr()).expect("a port").port()
}

fn adopting(lab: &Lab, port: u16, word: &str, data: &Path) -> Arc<Instance> {
    let id = placed(lab, "data/thing/id", "number=7\n", true);
    let mut one = Arc::unwrap_or_clone(lab.instance("thing", "exec sleep 600", vec![id]));
    one.ports = Arc::new(BTreeMap::from([(Name::new("port").expect("name"), port)]));
    one.adopts = Some(HandStartedProcess {
        unit: None,
        words: vec![word.to_owned()],
        data: Some(data.display().to_string()),
        link: one.data_dir.clone(),
    });
    Arc::new(one)
}

async fn look(lab: &Lab, one: &Arc<Instance>) -> InstanceObservation {
    lab.observe(&[one]).await.instances["thing"].clone()
}

/// A hand-started process is stopped only when its role says `adopt`, and only while its process id, start time and
/// command line are those that were seen.
#[tokio::test(flavor = "multi_thread")]
async fn only_a_recognised_process_is_stopped_and_its_data_stays() {
    taken_over("").await;
}

/// Checks what `esplan adopt` finds out about the hand-started process.
async fn sought(lab: &Lab, pid: u32, port: u16, data: &Path) {
    let text = "module \"thing\" {\n adopt \"the-thing\" {\n config at=\"thing.conf\"\n data setting=\"dir\"\n id file=\"id\"\n }\n \
                process { command \"/bin/true\"; stop signal=\"TERM\" within=\"5s\"; }\n}\n";
    let texts = Texts([("modules/thing.kdl".to_owned(), text.as_bytes().to_vec())].into());
    let (module, mistakes) = config::load_module(&texts, "thing", "modules", &mut Sources::new());
    assert!(mistakes.is_empty(), "{:?}", mistakes.iter().map(|one| &one.message).collect::<Vec<_>>());
    let module = module.expect("a module");
    let modules = [module];
    let all = lab.seek(&seek_request(&modules)).await;
    let mut found = all.into_iter().find(|found| found.pid == pid).expect("the process");
    let wanted = es_cluster::adopt::wanted_files(&found, &modules).expect("it can be taken over");
    let request = files_request([(&found, wanted)]);
    found.add_files(&lab.seek(&request).await);
    assert_eq!(found.listens, [("127.0.0.1".parse().expect("an address"), port)]);
    assert_eq!(found.data, Some((data.display().to_string(), true)));
    assert_eq!(found.id.as_deref(), Some("# written by itself\nnumber=7"));
    let (path, text) = found.config.as_ref().expect("its file");
    assert!(path.ends_with("/thing.conf"), "{path}");
    assert_eq!(text.as_deref(), Some("dir = ./kept\n".as_bytes()));
    assert!(found.words.iter().any(|word| word == "the-thing"), "{found:?}");
    assert!(found.exe.contains("python3"), "{found:?}");
}

/// A hand-started process is observed, found by `adopt`, taken over and stopped, on a host with this shell.
pub(super) async fn taken_over(shell: &str) {
    let lab = Lab::in_shell("strangers", shell);
    let (port, other) = (free_port(), free_port());
    let data = Path::new(&lab.prefix).parent().expect("a folder").join("kept");
    std::fs::create_dir(&data).expect("a folder");
    std::fs::write(data.with_file_name("thing.conf"), "dir = ./kept\n").expect("a file");
    std::fs::write(data.join("id"), "# written by itself\nnumber=7").expect("a file");
    let mut ours = ByHand::start(Path::new(&lab.prefix).parent().expect("a folder"), "127.0.0.1", port, "the-thing");
    let mut same_word =
        ByHand::start(Path::new(&lab.prefix).parent().expect("a folder"), "127.0.0.1", other, "the-thing");
    let mut same_port =
        ByHand::start(Path::new(&lab.prefix).parent().expect("a folder"), "127.0.0.2", port, "the-thing");
    let one = adopting(&lab, port, "the-thing", &data);
    sought(&lab, ours.0.id(), port, &data).await;

    // es_cluster has nothing there yet, and observes the process with its data.
    let seen = look(&lab, &one).await;
    let ProcessObservation::Running(Running { pid, start_time, stranger: true, supervised: None, .. }) = seen.process
    else {
        panic!("{seen:?}");
    };
    assert_eq!(pid, ours.0.id());
    assert_eq!(seen.adoption, Some(Adoption { keeps: Some(true), ..Adoption::default() }));
    assert!(seen.has_data && seen.current.is_none(), "{seen:?}");
    let id = seen.files.values().find(|file| file.content.is_some()).expect("what identifies the data");
    let wanted = one.files.iter().find(|file| file.identity).expect("declared");
    assert!(wanted.is_same_on_host(id.sha256, id.content.as_deref()), "{id:?}");

    // Another process on that port is reported, and not taken over.
    let unknown = look(&lab, &adopting(&lab, port, "another-thing", &data)).await;
    assert_eq!(unknown.process, ProcessObservation::Absent);
    assert_eq!(unknown.adoption.expect("asked").taken, [port].into());

    lab.prepare(&[&one], &[]).await.expect("prepared");
    let link = lab.path("data/thing");
    assert_eq!(std::fs::read_link(&link).expect("a link"), data);
    lab.prepare(&[&one], &[]).await.expect("again");
    assert_eq!(look(&lab, &one).await.adoption.expect("asked").linked, Some(data.display().to_string()));

    // This is not the recognised process: it started at another time, or has another command line.
    let stop = |one: &Arc<Instance>, stranger| {
        let (host, instance) = (Arc::clone(&lab.host), Arc::clone(one));
        lab.run(Op::StopUnsupervised { host, instance, within: Duration::from_mins(5), stranger: Some(stranger) })
    };
    stop(&one, (pid, start_time + 1)).await.expect("nothing to stop");
    stop(&adopting(&lab, port, "another-thing", &data), (pid, start_time)).await.expect("nothing to stop");
    let undeclared = Arc::new(Instance { adopts: None, ..(*one).clone() });
    stop(&undeclared, (pid, start_time)).await.expect_err("it is not declared");
    assert!(ours.runs(), "another process was stopped");

    stop(&one, (pid, start_time)).await.expect("stopped");
    assert!(!ours.runs());
    assert!(same_word.runs() && same_port.runs(), "no other process was stopped");
    assert!(!lab.path("run/thing.proc").exists());
    assert_eq!(look(&lab, &one).await.process, ProcessObservation::Absent);

    // A link never replaces an existing file or folder.
    std::fs::remove_file(&link).expect("the link");
    std::fs::create_dir(&link).expect("a folder");
    let refused = lab.prepare(&[&one], &[]).await.expect_err("a folder is there");
    assert!(refused.message.contains("exists and is not a link"), "{refused}");
}
