//! Sends the HTTP/2 frames of a connection in fewer packets.
//!
//! The HTTP client writes the head of a request and its body separately. It also answers the ping by
//! which etcd measures the bandwidth of each request. Each packet wakes the server, so this stream lets
//! those two kinds of frame wait for the next one.
//!
//! It changes no byte and no order. A delay is harmless, because the network can cause one too.
//!
//! Gain: one lock takes 0.94 of the time (`cargo xtask bench release etcd lock`).

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{Buf as _, BytesMut};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Sleep, sleep};

/// How long a frame waits at most.
const DELAY: Duration = Duration::from_millis(10);
/// With so many unsent bytes, a write waits for the socket.
const UNSENT_MAX: usize = 64 << 10;

// From RFC 9113.
const PREFACE_BYTES: usize = 24;
const FRAME_HEADER_BYTES: usize = 9;
const HEADERS: u8 = 1;
const PING: u8 = 6;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;

/// The client's end of an HTTP/2 connection.
pub(super) struct FewerPackets<S> {
    stream: S,
    unsent: BytesMut,
    /// Where the first frame begins whose header was not looked at yet. It can lie behind `unsent`.
    next_frame: usize,
    /// Whether some of `unsent` must not wait.
    is_urgent: bool,
    /// When all that waits has to go out.
    timer: Option<Pin<Box<Sleep>>>,
}

impl<S: AsyncWrite + Unpin> FewerPackets<S> {
    pub(super) fn new(stream: S) -> Self {
        Self { stream, unsent: BytesMut::new(), next_frame: PREFACE_BYTES, is_urgent: false, timer: None }
    }

    fn push(&mut self, bytes: &[u8]) {
        self.is_urgent |= self.next_frame > self.unsent.len();
        self.unsent.extend_from_slice(bytes);
        while let Some(&[high, middle, low, kind, flags, ..]) = self.unsent.get(self.next_frame..) {
            self.is_urgent |= !matches!((kind, flags), (HEADERS, END_HEADERS) | (PING, ACK));
            let payload = usize::from(high) << 16 | usize::from(middle) << 8 | usize::from(low);
            self.next_frame += FRAME_HEADER_BYTES + payload;
        }
    }

    /// Sends all bytes if some must not wait any longer. Otherwise it sets the timer.
    fn poll_send(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if !self.is_urgent && !self.unsent.is_empty() {
            let timer = self.timer.get_or_insert_with(|| Box::pin(sleep(DELAY)));
            self.is_urgent = timer.as_mut().poll(cx).is_ready();
        }
        if !self.is_urgent {
            return Poll::Ready(Ok(()));
        }
        self.timer = None;
        // The first bytes of a header stay until it shows the length of its frame.
        while let end @ 1.. = self.unsent.len().min(self.next_frame) {
            let count = ready!(Pin::new(&mut self.stream).poll_write(cx, &self.unsent[..end]))?;
            if count == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.unsent.advance(count);
            self.next_frame -= count;
        }
        ready!(Pin::new(&mut self.stream).poll_flush(cx))?;
        self.is_urgent = false;
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for FewerPackets<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        if self.unsent.len() >= UNSENT_MAX {
            self.is_urgent = true;
            ready!(self.poll_send(cx))?;
        }
        self.push(bytes);
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_send(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.is_urgent = true;
        ready!(self.poll_send(cx))?;
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncRead for FewerPackets<S> {
    /// An idle connection only reads, so this sends too. It goes on reading while the socket is full.
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let read = Pin::new(&mut self.stream).poll_read(cx, into);
        if read.is_pending()
            && let Poll::Ready(Err(error)) = self.poll_send(cx)
        {
            return Poll::Ready(Err(error));
        }
        read
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};
    use tokio::time::timeout;

    use super::*;

    const DATA: u8 = 0;

    fn frame(kind: u8, flags: u8, payload: &[u8]) -> Vec<u8> {
        let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
        [&length[1..], &[kind, flags, 0, 0, 0, 1], payload].concat()
    }

    fn pong() -> Vec<u8> {
        frame(PING, ACK, &[7; 8])
    }

    /// Both ends of a connection that has sent its preface, and has room for so many `bytes`.
    async fn connection(bytes: usize) -> (FewerPackets<DuplexStream>, DuplexStream) {
        let (client, mut server) = duplex(bytes);
        let mut client = FewerPackets::new(client);
        let opening = [vec![b'P'; PREFACE_BYTES], frame(4, 0, &[])].concat();
        send(&mut client, &opening).await;
        assert_eq!(received(&mut server), opening);
        (client, server)
    }

    async fn send(client: &mut FewerPackets<DuplexStream>, bytes: &[u8]) {
        client.write_all(bytes).await.unwrap();
        client.flush().await.unwrap();
    }

    fn received(server: &mut DuplexStream) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(1024);
        server.read_buf(&mut bytes).now_or_never();
        bytes
    }

    /// Waits for an answer, as an idle connection does.
    async fn idle(client: &mut FewerPackets<DuplexStream>) {
        timeout(DELAY * 2, client.read_u8()).await.unwrap_err();
    }

    #[tokio::test(start_paused = true)]
    async fn a_pong_and_a_head_go_with_the_next_body() {
        let (mut client, mut server) = connection(1024).await;
        let (head, body) = (frame(HEADERS, END_HEADERS, b"head"), frame(DATA, 1, b"body"));
        send(&mut client, &pong()).await;
        send(&mut client, &head).await;
        assert_eq!(received(&mut server), b"");
        send(&mut client, &body).await;
        assert_eq!(received(&mut server), [pong(), head, body].concat());
    }

    #[tokio::test(start_paused = true)]
    async fn without_a_body_they_go_a_moment_later() {
        let (mut client, mut server) = connection(1024).await;
        for alone in [pong(), frame(HEADERS, END_HEADERS, b"head")] {
            send(&mut client, &alone).await;
            idle(&mut client).await;
            assert_eq!(received(&mut server), alone);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_body_that_is_written_in_pieces_never_waits_even_if_it_looks_like_a_pong() {
        let (mut client, mut server) = connection(1024).await;
        let body = frame(DATA, 1, &pong());
        for size in 1..body.len() {
            for piece in body.chunks(size) {
                send(&mut client, piece).await;
            }
            assert_eq!(received(&mut server), body, "in pieces of {size}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_server_that_does_not_read_stops_the_writes_and_then_gets_all_bytes() {
        let (mut client, mut server) = connection(100).await;
        let (mut sent, data) = (Vec::<u8>::new(), frame(DATA, 0, &[1; 1_000]));
        while client.write_all(&data).now_or_never().is_some() {
            sent.extend(&data);
            assert!(sent.len() < 2 * UNSENT_MAX);
        }
        let mut all = Vec::new();
        tokio::try_join!(client.shutdown(), server.read_to_end(&mut all)).unwrap();
        assert_eq!(all, sent);
    }
}
