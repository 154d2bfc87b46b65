//! A stream of bytes on which the pieces of a request travel together.
//!
//! The HTTP/2 library flushes the head of a request, its body and its end one by one, as soon as it has each of them: three packets, and for each of
//! them the server wakes up and reads. Here a flush first lets those tasks run that are ready, among them the one that brings the next piece or takes an answer, and
//! then writes what has come together. Where no task is ready it writes at once, but for answers to [pings](super::pings), which wait.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf as _, BytesMut};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::pings::DelayedAck;

/// How many bytes are kept at most.
const KEPT_MAX: usize = 64 * 1024;
/// How often a flush lets others run first: the pieces of a request come from two tasks.
const TURNS: u8 = 2;

/// A stream of bytes that keeps what is written until it is flushed for the second time.
pub(super) struct BufferedStream<T> {
    inner: T,
    kept: BytesMut,
    /// How often others had their turn since the flush began.
    turns: u8,
    ack: DelayedAck,
}

impl<T: AsyncWrite + Unpin> BufferedStream<T> {
    pub(super) fn new(inner: T) -> Self {
        Self { inner, kept: BytesMut::new(), turns: 0, ack: DelayedAck::default() }
    }

    fn poll_pass_on(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.kept.is_empty() {
            let written = ready!(Pin::new(&mut self.inner).poll_write(cx, &self.kept))?;
            if written == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.kept.advance(written);
        }
        Poll::Ready(Ok(()))
    }
}

impl<T: AsyncRead + AsyncWrite + Unpin> AsyncRead for BufferedStream<T> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        // Whoever has the connection reads whenever it is woken.
        if self.ack.is_due(cx)
            && self.poll_pass_on(cx).is_ready()
            && Pin::new(&mut self.inner).poll_flush(cx).is_ready()
        {
            // If it failed the next flush says so: what the server sent before is still to be read.
            self.ack.is_sent();
        }
        Pin::new(&mut self.inner).poll_read(cx, into)
    }
}

impl<T: AsyncWrite + Unpin> AsyncWrite for BufferedStream<T> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        if self.kept.len() >= KEPT_MAX {
            ready!(self.poll_pass_on(cx))?;
        }
        let taken = bytes.len().min(KEPT_MAX - self.kept.len());
        self.kept.extend_from_slice(&bytes[..taken]);
        Poll::Ready(Ok(taken))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Self { kept, ack, .. } = &mut *self;
        if ack.waits(kept, cx) {
            return Poll::Ready(Ok(()));
        }
        if !self.kept.is_empty() && self.turns < TURNS {
            self.turns += 1;
            // Behind all tasks that are ready now.
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        ready!(self.poll_pass_on(cx))?;
        self.turns = 0;
        Pin::new(&mut self.inner).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_pass_on(cx))?;
        Pin::new(&mut self.inner).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::{BufferedStream, KEPT_MAX};
    use std::io;
    use std::pin::Pin;
    use std::task::{Context, Poll, Waker};
    use std::time::Duration;
    use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, ReadBuf};

    /// Each write that reached it. It takes no more than `most` bytes at once.
    struct Writes {
        writes: Vec<Vec<u8>>,
        most: usize,
    }

    impl AsyncWrite for Writes {
        fn poll_write(
            mut self: Pin<&mut Self>,
            _: &mut Context<'_>,
            bytes: &[u8],
        ) -> Poll<io::Result<usize>> {
            let taken = bytes.len().min(self.most);
            self.writes.push(bytes[..taken].to_vec());
            Poll::Ready(Ok(taken))
        }

        fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Ready(Ok(()))
        }

        fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Ready(Ok(()))
        }
    }

    impl AsyncRead for Writes {
        fn poll_read(self: Pin<&mut Self>, _: &mut Context<'_>, _: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
            Poll::Pending
        }
    }

    fn stream(most: usize) -> BufferedStream<Writes> {
        BufferedStream::new(Writes { writes: Vec::new(), most })
    }

    #[tokio::test]
    async fn what_is_written_while_a_flush_lets_others_run_goes_with_it() {
        let mut stream = stream(usize::MAX);
        stream.write_all(b"head").await.unwrap();
        let mut once = Context::from_waker(Waker::noop());
        assert!(Pin::new(&mut stream).poll_flush(&mut once).is_pending());
        stream.write_all(b"body").await.unwrap();
        stream.flush().await.unwrap();
        assert_eq!(stream.inner.writes, [b"headbody"]);
    }

    #[tokio::test]
    async fn a_flush_ends_though_nobody_else_wakes_it_and_the_next_one_too() {
        let mut stream = stream(usize::MAX);
        for piece in [b"one", b"two"] {
            stream.write_all(piece).await.unwrap();
            stream.flush().await.unwrap();
        }
        assert_eq!(stream.inner.writes, [b"one", b"two"]);
    }

    #[tokio::test]
    async fn more_than_is_kept_and_more_than_is_taken_at_once_arrives_whole() {
        let mut stream = stream(1_000);
        let bytes: Vec<u8> = (0..3 * KEPT_MAX + 7).map(|at| (at % 251) as u8).collect();
        stream.write_all(&bytes).await.unwrap();
        assert!(stream.kept.len() <= KEPT_MAX);
        stream.shutdown().await.unwrap();
        assert_eq!(stream.inner.writes.concat(), bytes);
    }

    const ACK: &[u8] = b"\0\0\x08\x06\x01\0\0\0\0measured";

    #[tokio::test]
    async fn an_answer_to_a_ping_goes_with_the_next_request() {
        let mut stream = stream(usize::MAX);
        stream.write_all(ACK).await.unwrap();
        stream.flush().await.unwrap();
        assert_eq!(stream.inner.writes, [b""; 0]);
        stream.write_all(b"request").await.unwrap();
        stream.flush().await.unwrap();
        assert_eq!(stream.inner.writes, [[ACK, b"request"].concat()]);
    }

    #[tokio::test]
    async fn an_answer_to_a_ping_goes_alone_if_nothing_else_does() {
        // The second time it is broken in two.
        for most in [usize::MAX, 10] {
            let mut stream = stream(most);
            for _ in 0..2 {
                stream.write_all(ACK).await.unwrap();
                stream.flush().await.unwrap();
                let reading = tokio::time::timeout(Duration::from_secs(1), stream.read_u8());
                assert!(reading.await.is_err(), "nothing comes");
                assert_eq!(stream.inner.writes.concat(), ACK);
                stream.inner.writes.clear();
            }
        }
    }

    #[tokio::test]
    async fn a_ping_is_no_answer_and_goes_at_once() {
        let mut stream = stream(usize::MAX);
        let ping = b"\0\0\x08\x06\0\0\0\0\0are you?";
        stream.write_all(ping).await.unwrap();
        stream.flush().await.unwrap();
        assert_eq!(stream.inner.writes, [ping]);
    }
}
