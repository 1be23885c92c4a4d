//! How far a request has come. It tells an instance that is busy with a large answer from one that is silent.

use crate::remote::Stream;
use std::io;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// So many bytes show that a large answer is on its way.
const LARGE: usize = 256 << 10;

/// The most time that arriving bytes add to the limit of a probe, in seconds. Each MiB adds one.
const MOST_EARNED: usize = 64;

#[derive(Debug, Default)]
pub(super) struct Traffic {
    is_connected: AtomicBool,
    received: AtomicUsize,
}

/// The traffic of a request, from the moment that it is sent. Several questions may share that request.
pub(super) type TrafficWatch = Arc<OnceLock<Arc<Traffic>>>;

impl Traffic {
    pub(super) fn connected(&self) {
        self.is_connected.store(true, Ordering::Relaxed);
    }

    pub(super) fn received(&self, bytes: usize) {
        self.received.fetch_add(bytes, Ordering::Relaxed);
    }

    pub(super) fn is_connected(&self) -> bool {
        self.is_connected.load(Ordering::Relaxed)
    }

    pub(super) fn is_large(&self) -> bool {
        self.received.load(Ordering::Relaxed) >= LARGE
    }

    /// The time that the answer gets beyond the limit of its probe.
    pub(super) fn earned_time(&self) -> Duration {
        Duration::from_secs((self.received.load(Ordering::Relaxed) >> 20).min(MOST_EARNED) as u64)
    }
}

/// A stream that counts the bytes that it reads.
pub(super) struct CountedStream {
    pub(super) stream: Box<dyn Stream>,
    pub(super) traffic: Arc<Traffic>,
}

impl AsyncRead for CountedStream {
    fn poll_read(mut self: Pin<&mut Self>, task: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let result = Pin::new(&mut self.stream).poll_read(task, buffer);
        self.traffic.received(buffer.filled().len() - before);
        result
    }
}

impl AsyncWrite for CountedStream {
    fn poll_write(mut self: Pin<&mut Self>, task: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(task, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(task)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(task)
    }
}
