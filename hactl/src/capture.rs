//! Reads the output of a command, to forward it and to extract a failure reason.

use std::os::fd::OwnedFd;
use std::time::Duration;

use tokio::io::AsyncReadExt;
use tokio::net::unix::pipe;
use tokio::sync::watch;

use crate::daemon::until;
use crate::failure::{Failure, Result};
use crate::guard::Ended;
use crate::log;

/// How many trailing bytes of standard error are searched for a failure reason.
const REASON_BYTES: usize = 4 * 1024;

/// How long a pipe may stay open after its command has exited. The command may have passed it to a
/// longer-lived process, as ssh does with its control master.
const LINGER: Duration = Duration::from_secs(1);

/// Returns our end of the pipe and the command's end.
pub(crate) fn open_pipe() -> Result<(pipe::Receiver, OwnedFd)> {
    let open = || pipe::pipe().and_then(|(sender, receiver)| Ok((receiver, sender.into_blocking_fd()?)));
    open().map_err(Failure::own("open a pipe"))
}

/// Copies `text` to the log. A slow reader delays the command, but not the report of its result.
async fn pass_on(text: &[u8], has_ended: &watch::Sender<bool>) {
    log::pass_on(text.to_vec());
    tokio::select! {
        () = until(has_ended, |has_ended| *has_ended) => {}
        () = log::caught_up() => {}
    }
}

/// Copies the output of a command to the log, and keeps the tail for [`reason`].
pub(crate) async fn relay(pipe: pipe::Receiver, has_ended: &watch::Sender<bool>) -> Vec<u8> {
    tail(pipe, REASON_BYTES, has_ended, async |text| pass_on(text, has_ended).await).await
}

/// Reads until EOF, passes each chunk to `visit`, and keeps the last `most` bytes.
pub(crate) async fn tail(
    mut pipe: pipe::Receiver,
    most: usize,
    has_ended: &watch::Sender<bool>,
    visit: impl AsyncFn(&[u8]),
) -> Vec<u8> {
    let mut kept = Vec::new();
    let mut buffer = vec![0; 4 * 1024];
    let read = async {
        while let Ok(length @ 1..) = pipe.read(&mut buffer).await {
            visit(&buffer[..length]).await;
            kept.extend(&buffer[..length]);
            kept.drain(..kept.len().saturating_sub(most));
        }
    };
    let linger = async {
        until(has_ended, |has_ended| *has_ended).await;
        tokio::time::sleep(LINGER).await;
    };
    tokio::select! {
        biased;
        () = read => {}
        () = linger => {}
    }
    kept
}

/// Formats the last line of `errors` together with the command's exit status.
pub(crate) fn reason(errors: &[u8], ended: Ended) -> String {
    let errors = without_colours(&escape_invalid(errors));
    // A progress bar ends its lines with a carriage return alone.
    let said = errors.split(['\n', '\r']).map(str::trim).rfind(|line| !line.is_empty());
    said.map_or_else(|| ended.to_string(), |line| format!("{line:.200} ({ended})"))
}

/// Removes the terminal escape sequences for colours and for erasing the rest of a line.
pub(crate) fn without_colours(text: &str) -> String {
    ha::spi::Visible(text).without_colours()
}

/// Escapes bytes that are not valid UTF-8, for example as `\xe9`.
fn escape_invalid(bytes: &[u8]) -> String {
    bytes.utf8_chunks().map(|chunk| format!("{}{}", chunk.valid(), chunk.invalid().escape_ascii())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::guard::{Reason, Status};

    #[test]
    fn a_reason_is_the_last_line_that_a_terminal_would_show() {
        let ended = Ended { status: Some(Status::Exited(3)), reason: Reason::Itself };
        let errors = b"10%\r\x1b[K\x1b[1;31mdisk\x1b[m is full \x1b[2J\r\n\x1b[0m\n";
        assert_eq!(reason(errors, ended), "disk is full \u{1b}[2J (exit code 3)");
    }
}
