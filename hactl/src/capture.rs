//! Reads the output of a command, to pass it on and to say why the command has failed.

use std::os::fd::OwnedFd;

use tokio::io::AsyncReadExt;
use tokio::net::unix::pipe;
use tokio::sync::watch;

use crate::daemon::until;
use crate::failure::{Failure, Result};
use crate::guard::Ended;
use crate::log;

/// How much of the end of standard error is searched for the reason of a failure.
pub(crate) const REASON_BYTES: usize = 4 * 1024;

/// Our end, and that of the command.
pub(crate) fn open_pipe() -> Result<(pipe::Receiver, OwnedFd)> {
    let open = || pipe::pipe().and_then(|(sender, receiver)| Ok((receiver, sender.into_blocking_fd()?)));
    open().map_err(Failure::own("open a pipe"))
}

/// Copies `text` to the log. A slow reader holds up the command, but not the verdict on it.
pub(crate) async fn pass_on(text: &[u8], has_ended: &watch::Sender<bool>) {
    log::pass_on(text.to_vec());
    tokio::select! {
        () = until(has_ended, |has_ended| *has_ended) => {}
        () = log::caught_up() => {}
    }
}

/// Reads to the end, shows each piece to `visit`, and keeps the last `most` bytes.
pub(crate) async fn tail(mut pipe: pipe::Receiver, most: usize, visit: impl AsyncFn(&[u8])) -> Vec<u8> {
    let (mut kept, mut buffer) = (Vec::new(), vec![0; 4 * 1024]);
    while let Ok(length @ 1..) = pipe.read(&mut buffer).await {
        visit(&buffer[..length]).await;
        kept.extend(&buffer[..length]);
        kept.drain(..kept.len().saturating_sub(most));
    }
    kept
}

/// The last line of `errors`, and how the command has ended.
pub(crate) fn reason(errors: &[u8], ended: Ended) -> String {
    let errors = escape_invalid(errors);
    let said = errors.lines().map(str::trim).rfind(|line| !line.is_empty());
    said.map_or_else(|| ended.to_string(), |line| format!("{line:.200} ({ended})"))
}

/// Shows the bytes that are no UTF-8 as `\xe9` and the like.
fn escape_invalid(bytes: &[u8]) -> String {
    bytes.utf8_chunks().map(|chunk| format!("{}{}", chunk.valid(), chunk.invalid().escape_ascii())).collect()
}
