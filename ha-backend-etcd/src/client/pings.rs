//! Answers to the pings of a server, which wait for company.
//!
//! A server in Go measures each connection: behind whatever it receives it sends a ping. To answer that at once costs both sides a write, a wake-up and a read, while the server works on what it received.
//! So the answer goes with the next request, or after a while.

use std::pin::Pin;
use std::task::Context;
use std::time::Duration;

use tokio::time::Sleep;

/// How an answer begins (RFC 9113, section 6.7): eight bytes follow, it is a ping, it answers one, and it is about the connection.
const HEAD: [u8; 9] = [0, 0, 8, 6, 1, 0, 0, 0, 0];
const BYTES: usize = 17;
/// For how long an answer waits at most. Servers that ask whether somebody is there wait for seconds.
const WAIT: Duration = Duration::from_millis(100);

/// When the next answer goes at the latest. The alarm goes on when an answer has gone with a request: to set one costs as much as what is saved.
#[derive(Debug, Default)]
pub(super) struct DelayedAck(Option<Pin<Box<Sleep>>>);

impl DelayedAck {
    /// Whether `bytes`, which are to be sent, are an answer and wait on.
    pub(super) fn waits(&mut self, bytes: &[u8], cx: &mut Context<'_>) -> bool {
        if bytes.len() != BYTES || !bytes.starts_with(&HEAD) {
            return false;
        }
        let alarm = self.0.get_or_insert_with(|| Box::pin(tokio::time::sleep(WAIT)));
        alarm.as_mut().poll(cx).is_pending()
    }

    /// Whether an answer that waits has to go now.
    pub(super) fn is_due(&mut self, cx: &mut Context<'_>) -> bool {
        self.0.as_mut().is_some_and(|alarm| alarm.as_mut().poll(cx).is_ready())
    }

    /// Nothing waits any more.
    pub(super) fn is_sent(&mut self) {
        self.0 = None;
    }
}
