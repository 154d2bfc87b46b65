//! The stream below the crate `redis`, which limits what a server can make this process do.
//!
//! By itself the crate reads a reply of any size, and discards a reply that no command asked for.
//! The guard follows the framing of RESP2 in both directions, and builds no values. The crate's
//! parser never sees the end of a line that the guard refuses, so it cannot allocate or recurse for
//! it.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::error::{Failure, FailureKind};

/// The memory that the value of one reply may take: as much as a collection of half a million
/// locks. The crate also buffers a text until it is complete.
pub(super) const REPLY_BYTES_MAX: usize = 256 * 1024 * 1024;
/// The memory that each element of a list takes, however short it is.
const ELEMENT_BYTES: usize = size_of::<redis::Value>() + 24;
/// The longest line: an error or a number. Long texts announce their length.
const LINE_BYTES_MAX: usize = 64 * 1024;
/// How deep lists may be nested. The deepest reply to our commands has five levels.
const DEPTH_MAX: usize = 8;

pub(super) const GARBLED: &str = "the answer is not in the protocol of redis, or is too long";
pub(super) const UNASKED: &str = "the server sent an answer without a request";
pub(super) const CLOSED: &str = "the server closed the connection";

/// A stream that fails for good at the first reply that is malformed, too large or unasked.
pub(super) struct Guard<S> {
    stream: S,
    sent: Framing,
    received: Framing,
    /// Why the stream has failed. The first cause counts.
    cause: Arc<OnceLock<Failure>>,
}

impl<S> Guard<S> {
    pub(super) fn new(stream: S, cause: Arc<OnceLock<Failure>>) -> Self {
        Self { stream, sent: Framing::default(), received: Framing::default(), cause }
    }

    /// Returns how many of the received `bytes` may pass. Fewer than all fail the stream.
    fn admit(&mut self, bytes: &[u8]) -> usize {
        if self.sent.begun == 0
            && let [b'-', text @ ..] = bytes
        {
            // An error before the first request says why the server serves no client here.
            let text = String::from_utf8_lossy(text);
            let refusal = Failure::of_reply(text.lines().next().unwrap_or_default());
            self.cause.get_or_init(|| refusal.before_any_request());
            return 0;
        }
        let mut rest = bytes;
        if let Err(reason) = self.received.follow(&mut rest, self.sent.begun) {
            self.fail(reason);
        }
        bytes.len() - rest.len()
    }

    fn fail(&self, reason: impl std::fmt::Display) {
        self.cause.get_or_init(|| Failure::new(FailureKind::Unknown, reason));
    }

    /// Notes an error of the stream, and returns one after which the crate's driver ends.
    fn broke(&self, error: &io::Error) -> io::Error {
        self.fail(format_args!("the connection broke: {error}"));
        io::ErrorKind::ConnectionAborted.into()
    }

    fn check(&self) -> io::Result<()> {
        if self.cause.get().is_some() { Err(io::ErrorKind::ConnectionAborted.into()) } else { Ok(()) }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Guard<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.check()?;
        let before = into.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, into)).map_err(|error| self.broke(&error))?;
        if into.filled().len() == before {
            self.fail(CLOSED);
        }
        // The replies in front of a fault still reach their callers.
        let admitted = self.admit(&into.filled()[before..]);
        into.set_filled(before + admitted);
        Poll::Ready(if admitted > 0 { Ok(()) } else { self.check() })
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Guard<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.check()?;
        let written =
            ready!(Pin::new(&mut self.stream).poll_write(cx, bytes)).map_err(|error| self.broke(&error))?;
        if self.sent.follow(&mut &bytes[..written], u64::MAX).is_err() {
            self.fail("the request is too long");
        }
        Poll::Ready(self.check().map(|()| written))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx).map_err(|error| self.broke(&error))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

/// Follows the messages of one direction, in pieces of any size.
#[derive(Default)]
struct Framing {
    /// How many messages have begun.
    begun: u64,
    /// The start of a line whose end is still to come.
    line: Vec<u8>,
    /// How many bytes of a text are still to come, with its line end.
    text: usize,
    /// How many elements each open list still lacks, the outermost first.
    lists: Vec<usize>,
    /// The memory that the present message has announced so far.
    cost: usize,
}

impl Framing {
    /// Takes `bytes` off the front, up to the first fault. At most `allowed` messages may begin.
    fn follow(&mut self, bytes: &mut &[u8], allowed: u64) -> Result<(), &'static str> {
        while !bytes.is_empty() {
            if self.text == 0 && self.line.is_empty() && self.lists.is_empty() {
                if self.begun >= allowed {
                    return Err(UNASKED);
                }
                self.begun += 1;
                self.cost = 0;
            }
            let taken = if self.text > 0 { self.skip_text(bytes) } else { self.read_line(bytes) };
            *bytes = &bytes[taken.ok_or(GARBLED)?..];
        }
        Ok(())
    }

    /// Returns how many of `bytes` belong to the present text; `None` if its line end is missing.
    fn skip_text(&mut self, bytes: &[u8]) -> Option<usize> {
        let skipped = match (self.text, bytes) {
            (3.., _) => bytes.len().min(self.text - 2),
            (2, [b'\r', ..]) | (1, [b'\n', ..]) => 1,
            _ => return None,
        };
        self.text -= skipped;
        if self.text == 0 {
            self.end_element();
        }
        Some(skipped)
    }

    /// Returns how many of `bytes` belong to the present line; `None` if that line is refused.
    fn read_line(&mut self, bytes: &[u8]) -> Option<usize> {
        let end = bytes.iter().position(|byte| *byte == b'\n');
        let piece = end.map_or(bytes, |end| &bytes[..=end]);
        // RESP3, which the backend never asks for, has further kinds.
        let is_known = b"+-:$*".contains(self.line.first().or(piece.first())?);
        if !is_known || self.line.len() + piece.len() > LINE_BYTES_MAX {
            return None;
        }
        if end.is_none() {
            self.line.extend_from_slice(piece);
        } else if self.line.is_empty() {
            self.begin_element(piece)?;
        } else {
            let line = [&std::mem::take(&mut self.line), piece].concat();
            self.begin_element(&line)?;
        }
        Some(piece.len())
    }

    /// Charges all that `line` announces, before the parser can make room for it.
    fn begin_element(&mut self, line: &[u8]) -> Option<()> {
        let [kind, rest @ .., b'\r', b'\n'] = line else { return None };
        // The parser would refuse a malformed line too, but may wait for further bytes first.
        let rest = str::from_utf8(rest).ok()?;
        let size = || rest.parse::<usize>().ok();
        match (kind, rest) {
            (b':', _) if rest.parse::<i64>().is_err() => return None,
            (b'+' | b'-' | b':', _) | (b'$' | b'*', "-1") | (b'*', "0") => {
                self.charge(rest.len())?;
                self.end_element();
            }
            (b'$', _) => self.text = self.charge(size()?)? + 2,
            (b'*', _) if self.lists.len() < DEPTH_MAX => {
                let count = size().filter(|count| *count > 0)?;
                self.charge(count.checked_mul(ELEMENT_BYTES)?)?;
                self.lists.push(count);
            }
            _ => return None,
        }
        Some(())
    }

    /// Returns `bytes` if the message has room for them.
    fn charge(&mut self, bytes: usize) -> Option<usize> {
        self.cost = self.cost.checked_add(bytes).filter(|cost| *cost <= REPLY_BYTES_MAX)?;
        Some(bytes)
    }

    fn end_element(&mut self) {
        while let Some(missing) = self.lists.last_mut() {
            *missing -= 1;
            if *missing > 0 {
                return;
            }
            self.lists.pop();
        }
    }
}
