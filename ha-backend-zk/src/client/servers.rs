//! Finding a server that takes the session: addresses, encryption, the handshake and the login.

use std::collections::hash_map::RandomState;
use std::hash::{BuildHasher, Hasher};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use ha_core::Secret;
use ha_core::tls::TlsClient;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::{Instant, timeout};

use super::jute::{Answer, Malformed, Request};
use super::sasl;
use super::session::CLOSE;
use super::{Failure, FailureKind};

/// The longest answer that is taken: a thousand values of 64 KiB, or the names of some million
/// nodes. It takes memory as it arrives, and not as it is announced.
const ANSWER_BYTES_MAX: usize = 128 * 1024 * 1024;
/// The same until a server has taken the session.
const GREETING_BYTES_MAX: usize = 64 * 1024;
/// How much is read at once, where there is so much.
const READ_BYTES: usize = 16 * 1024;

const SASL: i32 = 102;
const LOGIN: i32 = 100;
/// The number of a login, which is not counted.
const LOGIN_NUMBER: i32 = -4;

/// Who may touch what we create.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    Open,
    /// All who log in as we do.
    Creator,
}

/// How to log in.
#[derive(Clone, Debug)]
pub(crate) enum Login {
    Anonymous,
    Digest(String, Secret),
    Sasl(String, Secret),
}

/// How to connect.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    /// Each `host:port`.
    pub(crate) servers: Vec<String>,
    pub(crate) tls: Option<TlsClient>,
    pub(crate) login: Login,
    pub(crate) access: Access,
    /// After which silence a connection is given up.
    pub(crate) silence: Duration,
}

impl Settings {
    /// Encrypts a connection to `server`, which is `host:port`, if the settings ask for that.
    pub(crate) async fn secure(&self, server: &str, stream: TcpStream) -> io::Result<Box<dyn Wire>> {
        let Some(tls) = &self.tls else { return Ok(Box::new(stream)) };
        let host = server.rsplit_once(':').map_or(server, |(host, _)| host);
        Ok(Box::new(tls.connect(host, stream).await?))
    }

    /// After which silence a connection of a session with this ttl is given up: early enough for a
    /// second server.
    pub(super) fn silence_of(&self, ttl: Duration) -> Duration {
        self.silence.min(ttl * 2 / 5)
    }
}

/// What it takes to go on with a session on another connection.
#[derive(Clone)]
pub(super) struct Ticket {
    /// 0 for a session that is still to begin.
    pub(super) session: i64,
    password: Bytes,
    /// What is asked for. The server may grant more, or less.
    ttl: Duration,
    /// The latest transaction that the session has seen. A server that is behind it refuses.
    pub(super) seen: i64,
}

impl Ticket {
    /// For a new session.
    pub(super) fn new(ttl: Duration) -> Self {
        Self { session: 0, password: Bytes::from_static(&[0; 16]), ttl, seen: 0 }
    }
}

/// A connection on which a server has taken the session.
pub(super) struct Line {
    pub(super) stream: Box<dyn Wire>,
    /// What was read and not taken yet.
    pub(super) inbox: BytesMut,
    /// The number of the latest request.
    pub(super) number: i32,
    /// What the server grants from now on.
    pub(super) granted: Duration,
    address: SocketAddr,
}

/// A stream of bytes to a server and back, be it encrypted or not.
pub(crate) trait Wire: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Wire for T {}

/// Why there is no connection.
#[derive(Debug)]
pub(super) enum Refusal {
    /// A server said that the session is over.
    Over,
    Failed(Failure),
}

/// The servers of an ensemble, in the order in which they are tried.
pub(super) struct Servers {
    settings: Arc<Settings>,
    names: Vec<String>,
    /// Where the last connection was lost. It is tried last.
    lost: Option<SocketAddr>,
}

impl Servers {
    /// In an order of our own, so that the processes of a platform spread over the servers.
    pub(super) fn new(settings: &Arc<Settings>) -> Self {
        let mut names = settings.servers.clone();
        let random = RandomState::new();
        names.sort_by_cached_key(|name| {
            let mut hasher = random.build_hasher();
            hasher.write(name.as_bytes());
            hasher.finish()
        });
        Self { settings: Arc::clone(settings), names, lost: None }
    }

    /// The connection was lost: others are tried before.
    pub(super) fn avoid(&mut self, line_address: SocketAddr) {
        self.lost = Some(line_address);
    }

    /// Tries each address of each server once, each for as long as a silence may last, and all of
    /// them for as long as `patience`.
    pub(super) async fn connect(
        &self,
        ticket: &mut Ticket,
        patience: Option<Duration>,
    ) -> Result<Line, Refusal> {
        let give_up = patience.map(|patience| Instant::now() + patience);
        let silence = self.settings.silence_of(ticket.ttl);
        // What is left of the time for one more attempt.
        let limit = || give_up.map_or(silence, |give_up| silence.min(give_up - Instant::now()));
        let mut failures = Vec::new();
        let mut last = Vec::new();
        for name in &self.names {
            let addresses = match timeout(limit(), lookup_host(name)).await {
                Ok(Ok(addresses)) => addresses,
                Ok(Err(error)) => {
                    failures.push(not_sent(name, error));
                    continue;
                }
                Err(_) => {
                    failures.push(not_sent(name, "the name was not resolved in time"));
                    continue;
                }
            };
            let (lost, others): (Vec<_>, Vec<_>) = addresses.partition(|address| Some(*address) == self.lost);
            last.extend(lost.into_iter().map(|address| (name, address)));
            for address in others {
                match self.greet(name, address, ticket, limit()).await {
                    Err(Refusal::Failed(failure)) => failures.push(failure),
                    done => return done,
                }
            }
        }
        for (name, address) in last {
            match self.greet(name, address, ticket, limit()).await {
                Err(Refusal::Failed(failure)) => failures.push(failure),
                done => return done,
            }
        }
        Err(Refusal::Failed(sum_of(failures)))
    }

    async fn greet(
        &self,
        name: &str,
        address: SocketAddr,
        ticket: &mut Ticket,
        limit: Duration,
    ) -> Result<Line, Refusal> {
        let server =
            if name == address.to_string() { name.to_owned() } else { format!("{name} ({address})") };
        match timeout(limit, Box::pin(self.greet_now(name, address, ticket))).await {
            Ok(Ok(line)) => Ok(line),
            Ok(Err(Obstacle::Over)) => Err(Refusal::Over),
            Ok(Err(Obstacle::Refused(failure))) if failure.kind == FailureKind::Denied => {
                let place = match &self.settings.login {
                    Login::Anonymous => format!("at {server}"),
                    Login::Digest(user, _) | Login::Sasl(user, _) => format!("as {user:?} at {server}"),
                };
                Err(Refusal::Failed(failure.at(&place)))
            }
            Ok(Err(Obstacle::Refused(failure))) => Err(Refusal::Failed(not_sent(&server, failure))),
            Ok(Err(Obstacle::Broken(error))) => Err(Refusal::Failed(not_sent(&server, error))),
            Err(_) if limit.is_zero() => {
                Err(Refusal::Failed(not_sent(&server, "there was no time left for it")))
            }
            Err(_) => Err(Refusal::Failed(not_sent(&server, format_args!("no answer in {limit:?}")))),
        }
    }

    async fn greet_now(
        &self,
        name: &str,
        address: SocketAddr,
        ticket: &mut Ticket,
    ) -> Result<Line, Obstacle> {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        let stream = self.settings.secure(name, stream).await?;
        let mut line = Line { stream, inbox: BytesMut::new(), number: 0, granted: Duration::ZERO, address };
        let ttl = i32::try_from(ticket.ttl.as_millis()).unwrap_or(i32::MAX);
        let hello = Request::bare().int(0).long(ticket.seen).int(ttl).long(ticket.session);
        // A server that can only read is of no use.
        line.stream.write_all(&hello.bytes(&ticket.password).flag(false).seal()).await?;
        line.stream.flush().await?;
        let mut answer = line.receive().await?;
        let (_version, granted, session) = (answer.int()?, answer.int()?, answer.long()?);
        let password = answer.bytes()?;
        if granted <= 0 || session == 0 {
            return Err(if ticket.session == 0 {
                Obstacle::Broken(io::Error::other("the server begins no session"))
            } else {
                Obstacle::Over
            });
        }
        line.granted = Duration::from_millis(u64::from(granted.cast_unsigned()));
        line.log_in(&self.settings.login).await?;
        if ticket.session == 0 {
            // What is granted first is asked for from then on, so that it does not shrink by
            // itself.
            *ticket = Ticket { session, password, ttl: ticket.ttl.max(line.granted), seen: ticket.seen };
        }
        Ok(line)
    }
}

/// Goes on with the session of another process, logs in, and asks to close the session.
///
/// `Denied` also stands for a session that the servers do not know.
pub(crate) async fn close_after_login(
    settings: &Arc<Settings>,
    session: i64,
    password: &[u8],
) -> Result<(), Failure> {
    let password = Bytes::copy_from_slice(password);
    let mut ticket = Ticket { session, password, ..Ticket::new(Duration::from_secs(4)) };
    match Servers::new(settings).connect(&mut ticket, None).await {
        Ok(mut line) => {
            // A server may just hang up. The caller looks whether the session is gone.
            drop(line.ask_next(Request::new(CLOSE)).await);
            Ok(())
        }
        Err(Refusal::Over) => Err(Failure::new(FailureKind::Denied, "the servers do not know the session")),
        Err(Refusal::Failed(failure)) => Err(failure),
    }
}

impl Line {
    /// Where it leads.
    pub(super) fn address(&self) -> SocketAddr {
        self.address
    }

    async fn log_in(&mut self, login: &Login) -> Result<(), Obstacle> {
        match login {
            Login::Anonymous => Ok(()),
            Login::Digest(user, password) => {
                let identity = format!("{user}:{}", password.expose());
                let request = Request::new(LOGIN).int(0).text("digest").text(&identity);
                self.ask(request, LOGIN_NUMBER).await.map(drop)
            }
            Login::Sasl(user, password) => {
                // The server speaks first, once it is asked to.
                let challenge = self.ask_next(Request::new(SASL).bytes(b"")).await?.bytes()?;
                let Some(response) = sasl::respond(&challenge, user, password) else {
                    return Err(Obstacle::denied("the server offers no login by DIGEST-MD5"));
                };
                let proof = self.ask_next(Request::new(SASL).bytes(&response.token)).await?.bytes()?;
                if proof != response.expected {
                    return Err(Obstacle::denied("the server does not know the password either"));
                }
                Ok(())
            }
        }
    }

    async fn ask_next(&mut self, request: Request) -> Result<Answer, Obstacle> {
        self.number += 1;
        self.ask(request, self.number).await
    }

    async fn ask(&mut self, request: Request, number: i32) -> Result<Answer, Obstacle> {
        self.stream.write_all(&request.numbered(number)).await?;
        self.stream.flush().await?;
        let mut answer = self.receive().await?;
        let (answered, _transaction, code) = (answer.int()?, answer.long()?, answer.int()?);
        if answered != number {
            return Err(Malformed.into());
        }
        if code == 0 { Ok(answer) } else { Err(Obstacle::Refused(Failure::refused(code))) }
    }

    async fn receive(&mut self) -> Result<Answer, Obstacle> {
        loop {
            if let Some(frame) = next_frame(&mut self.inbox, GREETING_BYTES_MAX)? {
                return Ok(Answer::new(frame));
            }
            if read(&mut self.stream, &mut self.inbox).await? == 0 {
                return Err(Obstacle::Broken(io::Error::other("the server hung up")));
            }
        }
    }
}

/// Why a server did not take the session.
enum Obstacle {
    Over,
    Refused(Failure),
    Broken(io::Error),
}

impl Obstacle {
    fn denied(text: &str) -> Self {
        Self::Refused(Failure::new(FailureKind::Denied, text))
    }
}

impl From<io::Error> for Obstacle {
    fn from(error: io::Error) -> Self {
        Self::Broken(error)
    }
}

impl From<Malformed> for Obstacle {
    fn from(Malformed: Malformed) -> Self {
        Self::Broken(io::Error::other("its answer is not one of ZooKeeper"))
    }
}

/// Reads more of what the server says; 0 bytes at its end.
pub(super) async fn read(
    stream: &mut (impl AsyncRead + Unpin + ?Sized),
    inbox: &mut BytesMut,
) -> io::Result<usize> {
    inbox.reserve(READ_BYTES);
    stream.read_buf(inbox).await
}

/// The next answer, once it is there as a whole.
pub(super) fn next_answer(inbox: &mut BytesMut) -> Result<Option<Answer>, Malformed> {
    Ok(next_frame(inbox, ANSWER_BYTES_MAX)?.map(Answer::new))
}

fn next_frame(inbox: &mut BytesMut, longest: usize) -> Result<Option<Bytes>, Malformed> {
    let Some(length) = inbox.first_chunk::<4>() else { return Ok(None) };
    let length = usize::try_from(i32::from_be_bytes(*length)).or(Err(Malformed))?;
    if length > longest {
        return Err(Malformed);
    }
    if inbox.len() < 4 + length {
        return Ok(None);
    }
    let frame = inbox.split_to(4 + length).freeze();
    Ok(Some(frame.slice(4..)))
}

fn not_sent(server: &str, why: impl std::fmt::Display) -> Failure {
    Failure::new(FailureKind::NotSent, format_args!("{server}: {why}"))
}

/// What to say when no server took the session. A refused login says more than a server that is
/// away.
fn sum_of(failures: Vec<Failure>) -> Failure {
    /// How many servers are named.
    const NAMED_MAX: usize = 5;
    let told = failures.iter().find(|failure| failure.kind != FailureKind::NotSent);
    if let Some(told) = told {
        return told.clone();
    }
    let texts: Vec<String> = failures.iter().take(NAMED_MAX).map(ToString::to_string).collect();
    let text = if texts.is_empty() {
        "the names of the servers have no address".to_owned()
    } else {
        texts.join(", ")
    };
    Failure::new(FailureKind::NotSent, text)
}

#[cfg(test)]
mod tests {
    use super::{ANSWER_BYTES_MAX, next_frame};
    use crate::client::jute::Malformed;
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
