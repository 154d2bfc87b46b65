//! The default transport, which speaks ZooKeeper's protocol on a socket of its own.

#[cfg(test)]
mod fuzz_test;
mod jute;
mod remote_close;
mod sasl;

use std::collections::VecDeque;
use std::io;
use std::pin::Pin;
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::net::TcpStream;
use tokio::time::{Instant, Sleep, sleep_until};

use super::login::Login;
use super::servers::{Access, ConnectError, Handshake, Server, Settings, Transport, host_of};
use super::watches::{Listener, Scope, Watches};
use super::{Reply, Request};
use crate::error::{Failure, FailureKind, code};
use jute::{Decoder, Encoder, Malformed};
pub(crate) use remote_close::{RemoteClose, close_remote_session};

/// The longest answer: a thousand values of 64 KiB, or the names of a few million nodes. An answer
/// takes memory as it arrives, not as it is announced.
const ANSWER_BYTES_MAX: usize = 128 * 1024 * 1024;
/// The longest answer during the handshake and the login.
const GREETING_BYTES_MAX: usize = 64 * 1024;
/// How many bytes one read makes room for.
const READ_BYTES: usize = 16 * 1024;

/// The numbers of messages that stand outside the sequence of requests.
const EVENT_NUMBER: i32 = -1;
const PING_NUMBER: i32 = -2;
const LOGIN_NUMBER: i32 = -4;

/// What resumes a session.
#[derive(Clone)]
pub(super) struct Credentials {
    session: i64,
    password: Bytes,
    /// The latest transaction that the session has seen. A server that lags behind it refuses.
    seen: i64,
}

/// A connection on which a server has taken the session.
pub(super) struct OwnTransport {
    socket: Socket,
    credentials: Credentials,
    granted: Duration,
    access: Access,
    /// The requests without a reply, oldest first, with their numbers.
    pending: VecDeque<(i32, Pending)>,
    outbox: BytesMut,
    needs_flush: bool,
    watches: Watches,
    keepalive: Keepalive,
    /// The server has refused a request because the session is over.
    is_refused: bool,
}

/// A request without a reply.
enum Pending {
    Call(Request),
    Unwatch,
    Close,
}

/// A message that the transport does not handle by itself.
enum Incoming {
    Reply(Reply),
    Closed,
}

impl Transport for OwnTransport {
    type Credentials = Credentials;

    async fn connect(
        settings: &Settings,
        server: &Server,
        handshake: &Handshake<Credentials>,
    ) -> Result<Self, ConnectError> {
        let mut socket = Socket::connect(settings, server).await?;
        let new = || Credentials { session: 0, password: Bytes::from_static(&[0; 16]), seen: 0 };
        let mut credentials = handshake.resume.clone().unwrap_or_else(new);
        if handshake.is_closing {
            credentials.seen = 0;
        }
        socket.write(&jute::handshake(&credentials, handshake.ttl)).await?;
        let mut answer = socket.next_greeting().await?;
        let _version = answer.int()?;
        let granted = answer.int()?;
        let session = answer.long()?;
        let password = answer.bytes()?;
        if granted <= 0 || session == 0 {
            return Err(ConnectError::SessionOver);
        }
        let granted = Duration::from_millis(u64::from(granted.cast_unsigned()));
        socket.log_in(&settings.login).await?;
        if handshake.resume.is_none() {
            credentials = Credentials { session, password, seen: 0 };
        }
        Ok(Self {
            socket,
            credentials,
            granted,
            access: settings.access,
            pending: VecDeque::new(),
            outbox: BytesMut::new(),
            needs_flush: false,
            watches: Watches::default(),
            keepalive: Keepalive::new(settings.silence_of(granted)),
            is_refused: false,
        })
    }

    fn session(&self) -> i64 {
        self.credentials.session
    }

    fn granted(&self) -> Duration {
        self.granted
    }

    fn credentials(&self) -> Credentials {
        self.credentials.clone()
    }

    fn send(&mut self, request: Request) {
        match &request {
            Request::WatchData(path, _) | Request::WatchExistence(path, _) => {
                self.watches.ask(Scope::Node, path)
            }
            Request::WatchTree(path, _) => self.watches.ask(Scope::Tree, path),
            _ => {}
        }
        self.enqueue(jute::request(&request, self.access), Pending::Call(request));
    }

    fn unwatch(&mut self, scope: Scope, path: &str) {
        if self.watches.is_idle(scope, path) {
            self.enqueue(jute::remove_watches(scope, path), Pending::Unwatch);
        }
    }

    async fn receive(&mut self) -> io::Result<Reply> {
        loop {
            if let Incoming::Reply(reply) = self.next_incoming().await? {
                return Ok(reply);
            }
        }
    }

    async fn close(&mut self) -> io::Result<bool> {
        self.enqueue(jute::close(), Pending::Close);
        while !matches!(self.next_incoming().await?, Incoming::Closed) {}
        Ok(true)
    }
}

impl OwnTransport {
    fn enqueue(&mut self, message: Encoder, pending: Pending) {
        let number = self.socket.next_number();
        self.pending.push_back((number, pending));
        self.write_later(&message.numbered(number));
    }

    fn write_later(&mut self, bytes: &[u8]) {
        self.outbox.extend_from_slice(bytes);
        self.needs_flush = true;
        self.keepalive.sent();
    }

    /// Writes, reads and pings until the server answers a call or confirms the close.
    ///
    /// # Cancel safety
    /// Nothing is lost.
    async fn next_incoming(&mut self) -> io::Result<Incoming> {
        loop {
            if self.is_refused {
                // The next handshake settles whether the session is over.
                return Err(io::Error::other("the server refuses the session"));
            }
            if let Some(frame) = next_frame(&mut self.socket.inbox, ANSWER_BYTES_MAX)? {
                let incoming = self.handle(Decoder::new(frame))?;
                self.keepalive.received(!self.pending.is_empty());
                let Some(incoming) = incoming else { continue };
                return Ok(incoming);
            }
            let Socket { reader, writer, inbox, .. } = &mut self.socket;
            tokio::select! {
                biased;
                flushed = flush(writer, &mut self.outbox), if self.needs_flush => {
                    flushed?;
                    self.needs_flush = false;
                }
                received = read_more(reader, inbox) => received?,
                () = &mut self.keepalive.timer => {
                    if self.keepalive.is_ping_due()? {
                        self.write_later(&jute::ping().numbered(PING_NUMBER));
                    }
                    self.keepalive.reset_timer();
                }
            }
        }
    }

    /// Handles one message of the server.
    fn handle(&mut self, mut answer: Decoder) -> io::Result<Option<Incoming>> {
        let number = answer.int()?;
        let transaction = answer.long()?;
        let status = answer.int()?;
        self.credentials.seen = self.credentials.seen.max(transaction);
        if number == EVENT_NUMBER {
            if let (Some(kind), path) = answer.event()? {
                self.watches.dispatch(kind, &path);
            }
            return Ok(None);
        }
        if number == PING_NUMBER {
            self.keepalive.is_pinged = false;
            return Ok(None);
        }
        let (_, pending) = self.pending.pop_front().filter(|(sent, _)| *sent == number).ok_or(Malformed)?;
        self.is_refused = status == code::SESSION_EXPIRED;
        match pending {
            Pending::Call(request) => {
                let reply =
                    if status == 0 { answer.reply(&request) } else { Failure::refused(status).into() };
                self.register_listener(request, status);
                Ok(Some(Incoming::Reply(reply)))
            }
            Pending::Unwatch => Ok(None),
            Pending::Close if status == 0 => Ok(Some(Incoming::Closed)),
            Pending::Close => Err(io::Error::other(Failure::refused(status).to_string())),
        }
    }

    /// Keeps the listener of a `request` that was answered with `status`, if the server set a
    /// watch.
    fn register_listener(&mut self, request: Request, status: i32) {
        let is_set = status == 0 || status == code::NO_NODE && matches!(request, Request::WatchExistence(..));
        let (scope, path, listener) = match request {
            Request::WatchData(path, listener) | Request::WatchExistence(path, listener) => {
                (Scope::Node, path, Listener::Node(listener))
            }
            Request::WatchTree(path, listener) => (Scope::Tree, path, Listener::Tree(listener)),
            _ => return,
        };
        let is_gone = listener.is_gone();
        self.watches.answered(scope, &path, is_set.then_some(listener));
        if is_gone {
            // The caller dropped its future before it had a watcher.
            self.unwatch(scope, &path);
        }
    }
}

/// Pings an idle server, and notices a silent one.
struct Keepalive {
    silence: Duration,
    timer: Pin<Box<Sleep>>,
    last_sent: Instant,
    is_pinged: bool,
    /// Since when the server has sent nothing although it owes an answer.
    silent_since: Option<Instant>,
}

impl Keepalive {
    fn new(silence: Duration) -> Self {
        let now = Instant::now();
        let timer = Box::pin(sleep_until(now));
        let mut keepalive = Self { silence, timer, last_sent: now, is_pinged: false, silent_since: None };
        keepalive.reset_timer();
        keepalive
    }

    fn sent(&mut self) {
        self.last_sent = Instant::now();
        self.silent_since.get_or_insert(self.last_sent);
    }

    fn received(&mut self, has_pending: bool) {
        self.silent_since = (has_pending || self.is_pinged).then(Instant::now);
    }

    fn next_ping(&self) -> Instant {
        self.last_sent + self.silence * 3 / 8
    }

    fn reset_timer(&mut self) {
        let ping = self.next_ping();
        self.timer.as_mut().reset(self.silent_since.map_or(ping, |since| ping.min(since + self.silence)));
    }

    /// Whether the caller has to send a ping now. Fails if the server has been silent for too long.
    fn is_ping_due(&mut self) -> io::Result<bool> {
        let now = Instant::now();
        if self.silent_since.is_some_and(|since| since + self.silence <= now) {
            return Err(io::Error::other(format!("the server was silent for {:?}", self.silence)));
        }
        let is_due = self.next_ping() <= now;
        self.is_pinged |= is_due;
        Ok(is_due)
    }
}

/// A stream of bytes to a server, with or without TLS.
trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// A stream that is read frame by frame.
struct Socket {
    reader: ReadHalf<Box<dyn Stream>>,
    writer: WriteHalf<Box<dyn Stream>>,
    /// The bytes that were read and not yet taken.
    inbox: BytesMut,
    /// The number of the latest request.
    number: i32,
}

impl Socket {
    /// Connects, with TLS if the settings ask for it.
    async fn connect(settings: &Settings, server: &Server) -> io::Result<Self> {
        let stream = TcpStream::connect(server.address).await?;
        stream.set_nodelay(true)?;
        let stream: Box<dyn Stream> = match &settings.tls {
            Some(tls) => Box::new(tls.connect(host_of(&server.name), stream).await?),
            None => Box::new(stream),
        };
        let (reader, writer) = tokio::io::split(stream);
        Ok(Self { reader, writer, inbox: BytesMut::new(), number: 0 })
    }

    fn next_number(&mut self) -> i32 {
        // Negative numbers have other meanings.
        self.number = self.number.checked_add(1).unwrap_or(1);
        self.number
    }

    async fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.writer.write_all(bytes).await?;
        self.writer.flush().await
    }

    /// The next answer during the handshake or the login.
    async fn next_greeting(&mut self) -> io::Result<Decoder> {
        loop {
            if let Some(frame) = next_frame(&mut self.inbox, GREETING_BYTES_MAX)? {
                return Ok(Decoder::new(frame));
            }
            read_more(&mut self.reader, &mut self.inbox).await?;
        }
    }

    async fn log_in(&mut self, login: &Login) -> Result<(), ConnectError> {
        let denied = |text| ConnectError::Failed(Failure::new(FailureKind::Denied, text));
        match login {
            Login::Anonymous => Ok(()),
            #[cfg(feature = "kerberos")]
            Login::Kerberos { .. } => Err(denied("only client=zookeeper-client logs in by Kerberos")),
            Login::Digest(user, password) => {
                self.exchange(jute::digest_login(user, password), LOGIN_NUMBER).await.map(drop)
            }
            Login::Sasl(user, password) => {
                // An empty token asks the server for its challenge.
                let challenge = self.exchange_sasl(b"").await?;
                let response = sasl::respond(&challenge, user, password)
                    .ok_or_else(|| denied("the server offers no login by DIGEST-MD5"))?;
                if self.exchange_sasl(&response.token).await? != response.expected {
                    return Err(denied("the server did not prove that it knows the password"));
                }
                Ok(())
            }
        }
    }

    async fn exchange_sasl(&mut self, token: &[u8]) -> Result<Bytes, ConnectError> {
        let number = self.next_number();
        Ok(self.exchange(jute::sasl(token), number).await?.bytes()?)
    }

    /// Sends one message of the login, and returns the body of its answer.
    async fn exchange(&mut self, message: Encoder, number: i32) -> Result<Decoder, ConnectError> {
        self.write(&message.numbered(number)).await?;
        let mut answer = self.next_greeting().await?;
        let answered = answer.int()?;
        let _transaction = answer.long()?;
        let status = answer.int()?;
        if answered != number {
            return Err(Malformed.into());
        }
        if status == 0 { Ok(answer) } else { Err(ConnectError::Failed(Failure::refused(status))) }
    }
}

/// Sends a four-letter command.
pub(crate) async fn ask(settings: &Settings, server: &Server, word: &str) -> io::Result<String> {
    let mut socket = Socket::connect(settings, server).await?;
    socket.write(word.as_bytes()).await?;
    // The server ends its answer by hanging up, which TLS may report as an error.
    while socket.inbox.len() < GREETING_BYTES_MAX
        && read_more(&mut socket.reader, &mut socket.inbox).await.is_ok()
    {}
    Ok(String::from_utf8_lossy(&socket.inbox).into_owned())
}

/// Writes all of `outbox`.
///
/// # Cancel safety
/// The bytes that were written are taken out of `outbox`, so the next call writes the rest.
async fn flush(writer: &mut (impl AsyncWrite + Unpin), outbox: &mut BytesMut) -> io::Result<()> {
    while outbox.has_remaining() {
        writer.write_buf(outbox).await?;
    }
    writer.flush().await
}

async fn read_more(reader: &mut (impl AsyncRead + Unpin), inbox: &mut BytesMut) -> io::Result<()> {
    inbox.reserve(READ_BYTES);
    if reader.read_buf(inbox).await? == 0 {
        return Err(io::Error::other("the server closed the connection"));
    }
    Ok(())
}

/// Takes the next frame out of `inbox` once it is complete.
fn next_frame(inbox: &mut BytesMut, longest: usize) -> Result<Option<Bytes>, Malformed> {
    let Some(length) = inbox.first_chunk::<4>() else { return Ok(None) };
    let length = usize::try_from(i32::from_be_bytes(*length)).or(Err(Malformed))?;
    if length > longest {
        return Err(Malformed);
    }
    if inbox.len() < 4 + length {
        return Ok(None);
    }
    Ok(Some(inbox.split_to(4 + length).freeze().slice(4..)))
}

#[cfg(test)]
mod tests {
    use super::jute::Malformed;
    use super::{ANSWER_BYTES_MAX, next_frame};
    use bytes::BytesMut;

    #[test]
    fn an_answer_is_taken_once_it_is_whole() {
        let mut inbox = BytesMut::new();
        for byte in [0, 0, 0, 2, 7, 8, 0] {
            assert_eq!(next_frame(&mut inbox, 9), Ok(None));
            inbox.extend_from_slice(&[byte]);
            if inbox.len() == 6 {
                break;
            }
        }
        assert_eq!(next_frame(&mut inbox, 9).unwrap().unwrap(), [7, 8][..]);
        assert_eq!(next_frame(&mut inbox, 9), Ok(None));
    }

    #[test]
    fn an_answer_that_is_announced_as_too_long_is_refused_before_it_comes() {
        for length in [i32::MIN, -1, i32::MAX, i32::try_from(ANSWER_BYTES_MAX).unwrap() + 1] {
            let mut inbox = BytesMut::from(&length.to_be_bytes()[..]);
            assert_eq!(next_frame(&mut inbox, ANSWER_BYTES_MAX), Err(Malformed), "{length}");
        }
    }
}
