//! The socket of a connection: it resolves a name, speaks TLS, and joins small writes.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{Buf as _, BytesMut};
use ha_core::runtime::BoxFuture;
use ha_core::tls::TlsClient;
use http::Uri;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::dns::{GaiResolver, Name};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::Sleep;
use tower::{BoxError, Service};

/// A stream of bytes, with or without TLS.
pub(super) trait ByteStream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> ByteStream for T {}

/// Makes one connection to a member.
#[derive(Clone)]
pub(super) struct Connector {
    tcp: HttpConnector<RotatingResolver>,
    tls: Option<TlsClient>,
    timeout: Duration,
}

impl Connector {
    /// Connecting may take `timeout`. TCP probes a silent connection every `keepalive`. `turn`
    /// chooses the first address of a name to try.
    pub(super) fn new(timeout: Duration, keepalive: Duration, tls: Option<TlsClient>, turn: u64) -> Self {
        let mut tcp =
            HttpConnector::new_with_resolver(RotatingResolver { resolver: GaiResolver::new(), turn });
        // The connector must accept `https` too; TLS is added below.
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_keepalive(Some(keepalive));
        tcp.set_connect_timeout(Some(timeout));
        Self { tcp, tls, timeout }
    }
}

impl Service<Uri> for Connector {
    type Response = TokioIo<BufferedStream<Box<dyn ByteStream>>>;
    type Error = BoxError;
    type Future = BoxFuture<'static, Result<Self::Response, BoxError>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        self.tcp.poll_ready(cx).map_err(Into::into)
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        let host = uri.host().unwrap_or_default().to_owned();
        let connecting = self.tcp.call(uri);
        let (tls, timeout) = (self.tls.clone(), self.timeout);
        Box::pin(async move {
            let tcp = connecting.await?.into_inner();
            let bytes: Box<dyn ByteStream> = match tls {
                None => Box::new(tcp),
                Some(tls) => Box::new(tokio::time::timeout(timeout, tls.connect(&host, tcp)).await??),
            };
            Ok(TokioIo::new(BufferedStream::new(bytes)))
        })
    }
}

/// Resolves names, and lets each connection begin with another address.
///
/// One name may stand for several members. A frozen member still accepts connections, so a fixed
/// order would lead to it each time.
#[derive(Clone)]
struct RotatingResolver {
    resolver: GaiResolver,
    turn: u64,
}

impl Service<Name> for RotatingResolver {
    type Response = std::vec::IntoIter<SocketAddr>;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<Self::Response>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.resolver.poll_ready(cx)
    }

    fn call(&mut self, name: Name) -> Self::Future {
        let (resolving, turn) = (self.resolver.call(name), self.turn);
        Box::pin(async move { Ok(beginning_at(turn, resolving.await?.collect()).into_iter()) })
    }
}

/// Rotates the addresses so that the one whose turn it is comes first.
fn beginning_at(turn: u64, mut addresses: Vec<SocketAddr>) -> Vec<SocketAddr> {
    let count = u64::try_from(addresses.len().max(1)).unwrap_or(1);
    addresses.rotate_left(usize::try_from(turn % count).unwrap_or(0));
    addresses
}

// Delayed flushes: the pieces of a request share one packet.
//
// The HTTP/2 library flushes the head, the body and the end of a request one by one. The server
// wakes up and reads for each of them. So a flush first yields to the tasks that are ready, one of
// which brings the next piece. If no task is ready, it writes at once.

/// The most bytes that are buffered.
const KEPT_MAX: usize = 64 * 1024;
/// How often a flush yields. The pieces of a request come from two tasks.
const TURNS: u8 = 2;

/// A stream that buffers writes until a flush has yielded.
pub(super) struct BufferedStream<T> {
    inner: T,
    kept: BytesMut,
    /// How often the current flush has yielded.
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
        // The connection's task reads each time that it wakes, so the timer is served here.
        if self.ack.is_due(cx)
            && self.poll_pass_on(cx).is_ready()
            && Pin::new(&mut self.inner).poll_flush(cx).is_ready()
        {
            // The next flush reports a failed write. The server's earlier answers must still be
            // read.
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
            // This yields to all tasks that are ready now.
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

// Delayed acknowledgements of pings.
//
// A Go server measures each connection: it sends a ping after each request. An immediate answer
// costs both sides a write, a wake-up and a read, while the server works on the request. So the
// acknowledgement goes with the next request, or after a while.

/// The head of an acknowledgement (RFC 9113, section 6.7): length 8, type PING, flag ACK, stream 0.
const HEAD: [u8; 9] = [0, 0, 8, 6, 1, 0, 0, 0, 0];
const BYTES: usize = 17;
/// The longest delay. A server that tests a connection by a ping waits for seconds.
const WAIT: Duration = Duration::from_millis(100);

/// The timer for a delayed acknowledgement. It keeps running when that goes with a request, because
/// setting a timer costs as much as the delay saves.
#[derive(Debug, Default)]
pub(super) struct DelayedAck(Option<Pin<Box<Sleep>>>);

impl DelayedAck {
    /// Whether `bytes` are an acknowledgement that may wait longer.
    pub(super) fn waits(&mut self, bytes: &[u8], cx: &mut Context<'_>) -> bool {
        if bytes.len() != BYTES || !bytes.starts_with(&HEAD) {
            return false;
        }
        let alarm = self.0.get_or_insert_with(|| Box::pin(tokio::time::sleep(WAIT)));
        alarm.as_mut().poll(cx).is_pending()
    }

    /// Whether the delayed acknowledgement has to go now.
    pub(super) fn is_due(&mut self, cx: &mut Context<'_>) -> bool {
        self.0.as_mut().is_some_and(|alarm| alarm.as_mut().poll(cx).is_ready())
    }

    /// Stops the timer.
    pub(super) fn is_sent(&mut self) {
        self.0 = None;
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::net::SocketAddr;
    use std::pin::Pin;
    use std::task::{Context, Poll, Waker};
    use std::time::Duration;

    use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, ReadBuf};

    use super::{BufferedStream, KEPT_MAX, beginning_at};

    #[test]
    fn each_connection_begins_with_another_address_of_a_name() {
        let address = |last| SocketAddr::from(([10, 0, 0, last], 2379));
        let addresses: Vec<_> = (0..3).map(address).collect();
        let first: Vec<_> = (5..9).map(|turn| beginning_at(turn, addresses.clone())[0]).collect();
        assert_eq!(first, [2, 0, 1, 2].map(address));
        assert_eq!(beginning_at(7, Vec::new()), []);
    }

    /// Records each write. It takes at most `most` bytes at once.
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
    async fn a_flush_ends_though_no_other_task_wakes_it_and_the_next_one_too() {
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
        // The second stream takes the acknowledgement in two writes.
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
