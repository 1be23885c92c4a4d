//! Asks for a passphrase on the terminal.

use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcsetattr};
use std::fs::File;
use std::io::{Read as _, Write as _};

/// Longest passphrase, in bytes.
const LONGEST: usize = 1024;

/// Why there is no passphrase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NoPassphrase {
    /// The process has no controlling terminal.
    #[error("there is no terminal to ask for its passphrase")]
    NoTerminal,
    /// The answer was empty, or the question was interrupted.
    #[error("no passphrase was given")]
    NotGiven,
}

/// Restores the terminal's modes when it is dropped.
struct Restore<'a> {
    terminal: &'a File,
    before: Termios,
}

impl Drop for Restore<'_> {
    fn drop(&mut self) {
        // There is nothing to do about a failure.
        _ = tcsetattr(self.terminal, OptionalActions::Flush, &self.before);
    }
}

/// Asks on the controlling terminal without echo. Blocks until there is an answer.
pub fn ask(prompt: &str) -> Result<Vec<u8>, NoPassphrase> {
    let open = File::options().read(true).write(true).open("/dev/tty");
    let mut terminal = open.map_err(|_| NoPassphrase::NoTerminal)?;
    let before = tcgetattr(&terminal).map_err(|_| NoPassphrase::NoTerminal)?;
    let mut silent = before.clone();
    // Without signals: Ctrl-C would end us before the echo is restored. It arrives as a character instead.
    silent.local_modes.remove(LocalModes::ECHO | LocalModes::ISIG | LocalModes::ICANON);
    let mut typed = Vec::new();
    {
        let _restore = Restore { terminal: &terminal, before };
        tcsetattr(&terminal, OptionalActions::Flush, &silent).map_err(|_| NoPassphrase::NoTerminal)?;
        (&terminal).write_all(prompt.as_bytes()).map_err(|_| NoPassphrase::NoTerminal)?;
        let mut byte = [0];
        loop {
            match (&terminal).read(&mut byte) {
                Ok(1) => {}
                _ => return Err(NoPassphrase::NotGiven),
            }
            match byte {
                [b'\n' | b'\r'] => break,
                [3 | 4 | 28] => return Err(NoPassphrase::NotGiven),
                [8 | 127] => _ = typed.pop(),
                [21] => typed.clear(),
                [other] if typed.len() < LONGEST => typed.push(other),
                _ => {}
            }
        }
    }
    _ = terminal.write_all(b"\n");
    if typed.is_empty() { Err(NoPassphrase::NotGiven) } else { Ok(typed) }
}
