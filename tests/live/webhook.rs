//! A receiver of Alertmanager's messages, which keeps every alert that it gets.

use crate::lab::until;
use crate::running::Beside;
use crate::secured_search::PATIENCE;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// One alert of one message. A message has all alerts of its group, also those that an earlier message had.
#[derive(Clone, Debug, Deserialize)]
pub struct DeliveredAlert {
    /// `firing` or `resolved`.
    pub status: String,
    pub labels: BTreeMap<String, String>,
    pub annotations: BTreeMap<String, String>,
}

impl DeliveredAlert {
    pub fn is_firing(&self) -> bool {
        self.status == "firing"
    }

    /// `SUMMARY; NEXT`
    pub fn words(&self) -> String {
        format!("{}; {}", self.annotations["summary"], self.annotations["next"])
    }
}

#[derive(Deserialize)]
struct WebhookMessage {
    alerts: Vec<DeliveredAlert>,
}

pub struct Webhook {
    pub url: String,
    messages: Arc<Mutex<Vec<Vec<DeliveredAlert>>>>,
    listening: Beside<()>,
}

impl Webhook {
    pub fn start(address: &str) -> Self {
        let listener = TcpListener::bind((address, 0)).expect("a port");
        listener.set_nonblocking(true).expect("a socket");
        let url = format!("http://{}/", listener.local_addr().expect("an address"));
        let messages = Arc::new(Mutex::new(Vec::new()));
        let of_thread = Arc::clone(&messages);
        let listening = Beside::start(Duration::from_millis(100), (), move |()| {
            while let Ok((stream, _)) = listener.accept() {
                let alerts = received(&stream).alerts;
                of_thread.lock().expect("a lock").push(alerts);
            }
        });
        Self { url, messages, listening }
    }

    /// The alerts of each message, in the order of arrival.
    pub fn messages(&self) -> Vec<Vec<DeliveredAlert>> {
        self.messages.lock().expect("a lock").clone()
    }

    /// The firing alerts of all messages, in the order of arrival. An alert that was sent twice is there twice.
    pub fn firing(&self) -> Vec<DeliveredAlert> {
        self.messages().into_iter().flatten().filter(DeliveredAlert::is_firing).collect()
    }

    /// How many messages had a firing alert of this name.
    pub fn deliveries(&self, name: &str) -> usize {
        let fires = |alert: &DeliveredAlert| alert.is_firing() && alert.labels["alertname"] == name;
        self.messages().iter().filter(|alerts| alerts.iter().any(fires)).count()
    }

    /// Each alert that was firing in a message, as `SUMMARY; NEXT`.
    pub fn heard(&self) -> BTreeSet<String> {
        self.firing().iter().map(DeliveredAlert::words).collect()
    }

    #[track_caller]
    pub fn until_it_hears(&self, beginning: &str) {
        until(beginning, PATIENCE, || self.heard().iter().any(|alert| alert.starts_with(beginning)));
        println!("heard: {beginning}");
    }

    pub fn end(self) {
        self.listening.end();
    }
}

/// Reads one request, and answers it.
fn received(mut stream: &TcpStream) -> WebhookMessage {
    let mut reader = BufReader::new(stream);
    let head = reader.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty());
    let length = head.filter_map(|line| line.strip_prefix("Content-Length: ")?.parse().ok()).last();
    let mut body = vec![0; length.expect("a length")];
    reader.read_exact(&mut body).expect("a body");
    stream.write_all(b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\n\r\n").expect("an answer");
    serde_json::from_slice(&body).expect("JSON")
}
