//! The decisions that a rule can make about a request.

use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::watch;

/// A message from a client: a whole unary request, or one message of a stream.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Call<'a> {
    /// The method, such as `/etcdserverpb.KV/Txn`.
    pub path: &'a str,
    /// The encoded message.
    pub message: &'a [u8],
}

/// What the gateway does with a message and its reply.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Fate {
    /// Forwards both unchanged.
    Pass,
    /// The message never arrives, and the client gets no reply.
    LoseRequest,
    /// The message arrives, but the client gets no more replies on this stream.
    LoseReply,
    /// The message arrives after this delay, even if the client has cancelled by then.
    Delay(Duration),
    /// Each part of the reply is delayed by this time after the previous one: the headers, each
    /// message and the end.
    DelayReply(Duration),
    /// The message arrives once the gate is open, even if the client has cancelled by then.
    Hold(Gate),
    /// The message does not arrive. The client gets this gRPC status.
    Refuse(u16, &'static str),
    /// The message does not arrive. The client gets this reply, as if from the server.
    Answer(Bytes),
    /// The message arrives twice in sequence, and the client gets the second reply. A proxy that
    /// retries does this.
    Twice,
}

/// Holds requests back until it is opened. It then stays open.
#[derive(Clone)]
pub struct Gate(watch::Sender<bool>);

impl Gate {
    /// Creates a closed gate.
    #[must_use]
    pub fn new() -> Self {
        Self(watch::Sender::new(false))
    }

    /// Lets all waiting and future requests through.
    pub fn open(&self) {
        self.0.send_replace(true);
    }

    /// The number of requests that wait at the gate.
    #[must_use]
    pub fn waiting(&self) -> usize {
        if *self.0.borrow() { 0 } else { self.0.receiver_count() }
    }

    pub(super) async fn pass(&self) {
        let mut is_open = self.0.subscribe();
        // This cannot fail, because `self` owns a sender.
        is_open.wait_for(|is_open| *is_open).await.map(drop).ok();
    }
}

impl Default for Gate {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Debug for Gate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self.0.borrow() { "open gate" } else { "closed gate" })
    }
}
