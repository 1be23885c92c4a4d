//! Connects the standard streams of this program with a tool on a host. Threads of their own read and write them: a blocked
//! one holds up neither Ctrl-C nor the end of the program.

use super::exit::Exit;
use crate::apply::Cancel;
use crate::host::{HostError, ToolInput, ToolOutput, ToolStreams};
use crate::inventory::visible;
use std::io::{self, IsTerminal, Read, Write};
use std::pin::pin;
use tokio::sync::{mpsc, oneshot};

/// Most bytes of input that are sent at once.
const PIECE: usize = 256 << 10;
/// Pieces that wait in each direction.
const WAITING: usize = 4;
/// The status that a shell gives a program whose output was closed.
const CLOSED_PIPE: u8 = 141;

/// The operator's side of a tool's streams.
pub(super) struct OperatorStreams {
    interrupt: oneshot::Sender<()>,
    /// The end of the output: all of it is written, or no more can be.
    written: oneshot::Receiver<io::Result<()>>,
}

impl OperatorStreams {
    pub(super) fn open(input: impl Read + Send + 'static) -> (Self, ToolStreams) {
        let (send_bytes, bytes) = mpsc::channel(WAITING);
        let (output, pieces) = mpsc::channel(WAITING);
        let (send_interrupt, interrupt) = oneshot::channel();
        let (send_written, written) = oneshot::channel();
        std::thread::spawn(move || read_input(input, &send_bytes));
        std::thread::spawn(move || send_written.send(write_output(pieces)));
        (Self { interrupt: send_interrupt, written }, ToolStreams { input: ToolInput { bytes, interrupt }, output })
    }

    /// Waits for a tool and its output. The first signal interrupts the tool, as a closed output does; the second one ends the
    /// wait, and the host then ends the tool.
    pub(super) async fn attend(
        self,
        tool: impl Future<Output = Result<u8, HostError>>,
        cancel: &Cancel,
    ) -> Result<u8, HostError> {
        let Self { interrupt, written } = self;
        let watch = async {
            let mut written = pin!(async { written.await.is_ok_and(|written| written.is_ok()) });
            let ended = tokio::select! {
                is_whole = &mut written => Some(is_whole),
                () = cancel.requested() => None,
            };
            drop(interrupt);
            match ended {
                Some(is_whole) => is_whole,
                None => written.await,
            }
        };
        tokio::select! {
            (ended, is_whole) = futures::future::join(tool, watch) => {
                ended.map(|status| if is_whole { status } else { CLOSED_PIPE })
            }
            () = cancel.forced() => Ok(Exit::Interrupted.code()),
        }
    }
}

fn read_input(mut input: impl Read, to: &mpsc::Sender<Vec<u8>>) {
    let mut buffer = vec![0; PIECE];
    loop {
        let piece = match input.read(&mut buffer) {
            Err(cause) if cause.kind() == io::ErrorKind::Interrupted => continue,
            read => buffer.get(..read.unwrap_or_default()).unwrap_or_default(),
        };
        if piece.is_empty() || to.blocking_send(piece.to_vec()).is_err() {
            return;
        }
    }
}

fn write_output(mut pieces: mpsc::Receiver<ToolOutput>) -> io::Result<()> {
    let (mut standard, mut errors) = (GuardedOutput::new(io::stdout()), GuardedOutput::new(io::stderr()));
    while let Some(piece) = pieces.blocking_recv() {
        match piece {
            ToolOutput::Standard(bytes) => standard.write(&bytes)?,
            ToolOutput::Errors(bytes) => errors.write(&bytes)?,
        }
    }
    Ok(())
}

/// A file or a pipe gets the bytes as they are. A terminal gets no control characters.
struct GuardedOutput<W> {
    to: W,
    is_terminal: bool,
    /// The first bytes of a character whose others are in the next piece.
    begun: Vec<u8>,
}

impl<W: Write + IsTerminal> GuardedOutput<W> {
    fn new(to: W) -> Self {
        Self { is_terminal: to.is_terminal(), to, begun: Vec::new() }
    }

    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        if self.is_terminal {
            self.to.write_all(for_terminal(&mut self.begun, bytes).as_bytes())?;
        } else {
            self.to.write_all(bytes)?;
        }
        self.to.flush()
    }
}

fn for_terminal(begun: &mut Vec<u8>, bytes: &[u8]) -> String {
    begun.extend_from_slice(bytes);
    let unfinished = begun.utf8_chunks().last().map_or(0, |chunk| chunk.invalid().len());
    let rest = begun.split_off(begun.len() - unfinished);
    let whole = std::mem::replace(begun, rest);
    visible(&String::from_utf8_lossy(&whole).replace('\r', ""))
}

#[cfg(test)]
mod tests {
    use super::for_terminal;

    #[test]
    fn a_terminal_gets_whole_characters_and_no_commands() {
        let mut begun = Vec::new();
        let shown: String = "水\u{1b}[2J\r\n\tü".bytes().map(|byte| for_terminal(&mut begun, &[byte])).collect();
        assert_eq!(shown, "水\u{fffd}[2J\n\tü");
    }
}
