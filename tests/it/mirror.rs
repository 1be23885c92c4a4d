//! A stand-in for a mirror of the vendors' sites, on loopback, and a controller that locks from it.

use es_cluster::artifact::{Cache, Clients, Downloads, LockRequest, Mirror, ensure_bundle, lock};
use es_cluster::cli::files::DiskFiles;
use es_cluster::config::{Loaded, load};
use es_cluster::diag::Sources;
use es_cluster::lock::{Lock, LockKey};
use sha2::Digest;
use std::collections::{HashMap, VecDeque};
use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex, mpsc};
use std::time::Duration;
use tempfile::TempDir;

/// A mirror without files. With it, no test contacts a vendor.
pub const EMPTY: &str = "file:///nonexistent";

/// What the server does with a request.
#[derive(Clone)]
pub enum Answer {
    /// The file, or its rest if the request has a range.
    File(Vec<u8>),
    /// The whole file, whatever the range is.
    Whole(Vec<u8>),
    /// As `File`, but the connection ends after so many bytes.
    Cut(Vec<u8>, usize),
    /// As `File`, but the rest after so many bytes waits for a message.
    Held(Vec<u8>, usize, Arc<Mutex<mpsc::Receiver<()>>>),
    Status(u16),
    /// To this path.
    Redirect(String),
    /// Nothing, until the client gives up.
    Silence,
}

#[derive(Default)]
struct Site {
    /// By path without the query. The last answer is repeated.
    answers: HashMap<String, VecDeque<Answer>>,
    requests: Vec<Request>,
    is_closed: bool,
}

#[derive(Debug, Clone)]
pub struct Request {
    /// With the query, without the first slash.
    pub target: String,
    pub offset: usize,
    pub headers: String,
}

pub struct StandInMirror {
    /// `HOST:PORT`.
    pub authority: String,
    site: Arc<Mutex<Site>>,
}

impl StandInMirror {
    pub fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let mirror = Self { authority: listener.local_addr().expect("an address").to_string(), site: Arc::default() };
        let site = Arc::clone(&mirror.site);
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten().take_while(|_| !site.lock().unwrap().is_closed) {
                let site = Arc::clone(&site);
                // A client that has enough closes early.
                std::thread::spawn(move || serve(stream, &site).ok());
            }
        });
        mirror
    }

    pub fn address(&self) -> String {
        format!("http://{}", self.authority)
    }

    /// Sets the answers for `HOST/PATH`, in order.
    pub fn answer(&self, path: &str, answers: impl IntoIterator<Item = Answer>) {
        self.site.lock().unwrap().answers.insert(path.to_owned(), answers.into_iter().collect());
    }

    pub fn file(&self, path: &str, content: impl Into<Vec<u8>>) {
        self.answer(path, [Answer::File(content.into())]);
    }

    /// A file with its `.sha512`.
    pub fn release(&self, path: &str, content: &[u8]) {
        self.file(path, content);
        self.file(&format!("{path}.sha512"), format!("{}  name\n", digits::<sha2::Sha512>(content)));
    }

    pub fn requests(&self) -> Vec<Request> {
        self.site.lock().unwrap().requests.clone()
    }

    /// Where each request for this path began.
    pub fn offsets(&self, path: &str) -> Vec<usize> {
        self.requests().iter().filter(|request| request.target == path).map(|request| request.offset).collect()
    }
}

impl Drop for StandInMirror {
    fn drop(&mut self) {
        self.site.lock().unwrap().is_closed = true;
        // Wakes the listener, which then ends.
        let _ = TcpStream::connect(&self.authority);
    }
}

fn serve(mut stream: TcpStream, site: &Mutex<Site>) -> std::io::Result<()> {
    let lines = BufReader::new(&stream).lines().map_while(Result::ok);
    let headers = lines.take_while(|line| !line.is_empty()).collect::<Vec<_>>().join("\n");
    let target = headers.split(' ').nth(1).unwrap_or_default().trim_start_matches('/').to_owned();
    let offset =
        headers.split_once("Range: bytes=").map_or(0, |(_, rest)| rest.split('-').next().unwrap().parse().unwrap());
    let answer = {
        let mut site = site.lock().unwrap();
        site.requests.push(Request { target: target.clone(), offset, headers });
        match site.answers.get_mut(target.split('?').next().unwrap()) {
            Some(answers) if answers.len() > 1 => answers.pop_front().unwrap(),
            Some(answers) => answers[0].clone(),
            None => Answer::Status(404),
        }
    };
    let empty = |status: u16, header: &str| {
        format!("HTTP/1.1 {status} X\r\n{header}Content-Length: 0\r\nConnection: close\r\n\r\n")
    };
    match answer {
        Answer::File(content) if offset >= content.len() => stream.write_all(empty(416, "").as_bytes()),
        Answer::File(content) => send(&stream, &content, offset, content.len()),
        Answer::Whole(content) => send(&stream, &content, 0, content.len()),
        Answer::Cut(content, count) => send(&stream, &content, offset, offset + count),
        Answer::Held(content, count, go_on) => {
            send(&stream, &content, offset, offset + count)?;
            let _ = go_on.lock().unwrap().recv();
            stream.write_all(&content[offset + count..])
        }
        Answer::Status(status) => stream.write_all(empty(status, "").as_bytes()),
        Answer::Redirect(path) => stream.write_all(empty(302, &format!("Location: {path}\r\n")).as_bytes()),
        Answer::Silence => stream.read(&mut [0]).map(drop),
    }
}

/// Announces all from `offset` on, and sends it up to `end`.
fn send(mut stream: &TcpStream, content: &[u8], offset: usize, end: usize) -> std::io::Result<()> {
    let size = content.len();
    let status = match offset {
        0 => "200 OK".to_owned(),
        _ => format!("206 Partial Content\r\nContent-Range: bytes {offset}-{}/{size}", size - 1),
    };
    let head = format!("HTTP/1.1 {status}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n", size - offset);
    stream.write_all(&[head.as_bytes(), &content[offset..end]].concat())
}

pub fn digits<H: Digest>(content: &[u8]) -> String {
    H::digest(content).iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat()
}

/// A tar archive whose only file `NAME` is below `root` and has this text.
pub fn archive(root: &str, text: &str) -> Vec<u8> {
    let mut builder = tar::Builder::new(Vec::new());
    let mut header = tar::Header::new_gnu();
    header.set_size(text.len() as u64);
    header.set_mode(0o644);
    builder.append_data(&mut header, std::path::Path::new(root).join("NAME"), text.as_bytes()).unwrap();
    builder.into_inner().unwrap()
}

/// A machine with curl, but without the clients of registries.
pub struct DownloadingController {
    pub folder: TempDir,
    pub cache: Cache,
    pub clients: Clients,
}

impl DownloadingController {
    /// Its module `tool` has these sources.
    pub fn new(sources: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let tool = format!(
            "module \"tool\" {{\ndoc \"A tool.\"\nartifact {{\n{sources}\n}}\n\
             plugins into=\"plugins\" {{ file \"none\"; }}\nprocess {{ command \"/bin/true\"; }}\n}}\n"
        );
        fs::create_dir(folder.path().join("modules")).unwrap();
        fs::create_dir(folder.path().join("install")).unwrap();
        fs::write(folder.path().join("modules/tool.kdl"), tool).unwrap();
        fs::write(folder.path().join("modules/watcher.kdl"), "module \"watcher\" { doc \"A supervisor.\"; }\n")
            .unwrap();
        let absent = || folder.path().join("absent");
        let clients = Clients {
            mvn: absent(),
            python: absent(),
            apt_get: absent(),
            conda: Vec::new(),
            pause: Duration::ZERO,
            ..Clients::default()
        };
        let controller = Self { cache: Cache::open(folder.path().join("cache")).unwrap(), folder, clients };
        controller.declare("tool \"1.0\"", "x86_64");
        controller
    }

    pub fn declare(&self, version: &str, processor: &str) {
        let cluster = format!(
            "cluster \"demo\" {{ supervisor \"watcher\"; }}\nversions {{\n{version}\n}}\n\
             hosts {{ node1 address=\"127.0.78.1\" transport=\"local\" processor=\"{processor}\"; }}\n\
             roles {{ tool on=\"node1\"; }}\n"
        );
        fs::write(self.folder.path().join("cluster.kdl"), cluster).unwrap();
    }

    pub fn load(&self) -> Loaded {
        let mut sources = Sources::new();
        let path = |name: &str| self.folder.path().join(name).display().to_string();
        let (loaded, diagnostics) = load(&DiskFiles, &path("cluster.kdl"), &path("modules"), &mut sources);
        loaded.unwrap_or_else(|| panic!("{:?}", diagnostics.into_reports(&sources)))
    }

    /// One run of `esplan lock`, without an existing lock.
    pub async fn lock(&self, mirror: &str) -> Result<Lock, String> {
        self.lock_with(&self.load(), &downloads_from(mirror), None).await
    }

    pub async fn lock_with(
        &self,
        loaded: &Loaded,
        downloads: &Downloads,
        existing: Option<&Lock>,
    ) -> Result<Lock, String> {
        let vendor = &[self.folder.path().join("install")];
        let (cluster, modules, clients) = (&loaded.cluster, &loaded.modules, &self.clients);
        let request = LockRequest { cluster, modules, existing, vendor, clients, downloads, fails_early: false };
        lock(&self.cache, &request, &|_| ()).await.map_err(|error| error.to_string())
    }

    /// The text of the file `NAME` at the top of a bundle.
    pub fn name_in(&self, lock: &Lock, key: &LockKey) -> String {
        let path = ensure_bundle(&self.cache, key, lock.artifacts.get(key)).unwrap();
        let mut archive = tar::Archive::new(fs::File::open(path).unwrap());
        let mut entries = archive.entries().unwrap().map(Result::unwrap);
        let mut file = entries.find(|entry| entry.path_bytes().as_ref() == b"NAME").expect("NAME at the top");
        std::io::read_to_string(&mut file).unwrap()
    }
}

pub fn downloads_from(mirror: &str) -> Downloads {
    Downloads::new(Some(Mirror::parse(mirror).expect("a mirror")))
}
