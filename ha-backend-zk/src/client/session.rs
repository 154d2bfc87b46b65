//! One session of the servers: the task that owns its connection.
//!
//! ```text
//! Connection ──orders──▶ ┌────────────────────────┐ ──requests──▶
//!                        │ waiting, oldest first  │               server
//! callers ◀──answers──── └────────────────────────┘ ◀──answers───
//! ```
//!
//! Requests are sent one behind the other without waiting for answers, and are answered in the same
//! order. What was sent and not answered when the connection breaks is in doubt. What was not sent
//! fails at once, so that nothing overtakes the proof of life on the next connection.
//!
//! The task goes on until a server has said that the session is over. When all handles are gone, it
//! asks for that itself.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf, BytesMut};
use tokio::io::{AsyncWrite, AsyncWriteExt};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, sleep, sleep_until};

use super::jute::{Answer, Malformed, Request};
use super::servers::{Line, Refusal, Servers, Settings, Ticket, next_answer, read};
use super::watches::{Listener, Scope, Watches};
use super::{Failure, FailureKind};

/// How many requests may be under way, and how many bytes of them. Renewals wait behind no more
/// than that.
const UNDER_WAY_MAX: usize = 512;
const UNDER_WAY_BYTES_MAX: usize = 1024 * 1024;

const PING: i32 = 11;
pub(super) const CLOSE: i32 = -11;
const REMOVE_WATCHES: i32 = 18;
/// The numbers of messages that belong to no request.
const EVENT_NUMBER: i32 = -1;
const PING_NUMBER: i32 = -2;
/// Which watches of a node are removed: those of its data, or all.
const OF_DATA: i32 = 2;
const OF_ANY_KIND: i32 = 3;
/// Errors that concern the whole session.
const NO_NODE: i32 = -101;
const EXPIRED: i32 = -112;

/// What became of the connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Status {
    Connected,
    Disconnected,
    /// A server has said that the session is over.
    Ended,
}

/// The connection of a session as it is now.
#[derive(Clone, Debug)]
pub(crate) struct State {
    pub(crate) status: Status,
    /// Grows with every change.
    pub(crate) epoch: u64,
    /// The ttl that the servers grant now: each new connection negotiates it again.
    pub(crate) granted: Duration,
    /// Why the latest attempt to connect failed.
    pub(crate) last_failure: Option<Failure>,
}

/// What the handles of a session tell its task.
#[derive(Debug)]
pub(super) enum Order {
    Ask(Question),
    /// A listener to a watch has gone.
    Unwatch(Scope, String),
}

/// A watch that comes with a request.
#[derive(Debug)]
pub(super) struct Wanted {
    pub(super) path: String,
    pub(super) listener: Listener,
    /// Whether the server also watches a node that does not exist.
    pub(super) is_for_absent: bool,
}

/// A request, and who waits for its answer.
#[derive(Debug)]
pub(super) struct Question {
    pub(super) request: Request,
    pub(super) watch: Option<Wanted>,
    pub(super) answer: oneshot::Sender<Result<Answer, Failure>>,
}

impl Order {
    fn refuse(self, failure: &Failure) {
        if let Self::Ask(question) = self {
            // One who has gone does not want to know.
            question.answer.send(Err(failure.clone())).ok();
        }
    }
}

/// The orders to a session, in two lanes.
#[derive(Debug)]
pub(super) struct Orders {
    /// Renewals, which wait for nothing.
    pub(super) urgent: mpsc::UnboundedReceiver<Order>,
    pub(super) usual: mpsc::UnboundedReceiver<Order>,
    /// All handles are gone, and with them all who could ask for anything.
    pub(super) is_over: bool,
}

impl Orders {
    /// The result of `future`. What is ordered meanwhile fails.
    async fn refuse_while<T>(&mut self, failure: &Failure, future: impl Future<Output = T>) -> T {
        let mut future = pin!(future);
        loop {
            tokio::select! {
                biased;
                done = &mut future => return done,
                Some(order) = self.urgent.recv() => order.refuse(failure),
                order = self.usual.recv(), if !self.is_over => match order {
                    Some(order) => order.refuse(failure),
                    None => self.is_over = true,
                },
            }
        }
    }
}

/// The session, as its task has it.
pub(super) struct Session {
    pub(super) settings: Arc<Settings>,
    pub(super) servers: Servers,
    pub(super) ticket: Ticket,
    pub(super) orders: Orders,
    pub(super) state: watch::Sender<State>,
}

/// Why a connection is of no use any more.
enum Cut {
    /// The server has closed the session, as it was asked to.
    Closed,
    Broken(io::Error),
}

impl From<io::Error> for Cut {
    fn from(error: io::Error) -> Self {
        Self::Broken(error)
    }
}

impl From<Malformed> for Cut {
    fn from(Malformed: Malformed) -> Self {
        Self::Broken(io::Error::other("the answer is not one of ZooKeeper"))
    }
}

impl Session {
    /// Keeps the session, beginning on this connection, until a server says that it is over.
    pub(super) async fn keep(mut self, mut line: Line) {
        loop {
            let address = line.address();
            let (cut, waiting) = self.serve(line).await;
            let Cut::Broken(error) = cut else { break };
            tracing::debug!(server = %address, %error, "the connection broke");
            self.note(Status::Disconnected, None);
            // After the change was noted, so that all who are told can see it.
            let failure = Failure::new(FailureKind::Unknown, format_args!("the connection broke: {error}"));
            waiting.into_iter().for_each(|waiting| waiting.refuse(&failure));
            let Some(next) = self.reconnect(address).await else { break };
            self.note(Status::Connected, Some(next.granted));
            line = next;
        }
        self.note(Status::Ended, None);
        let over = Failure::new(FailureKind::Ended, "the session is over");
        self.orders.urgent.close();
        self.orders.usual.close();
        while let Ok(order) = self.orders.urgent.try_recv() {
            order.refuse(&over);
        }
        while let Ok(order) = self.orders.usual.try_recv() {
            order.refuse(&over);
        }
    }

    fn note(&self, status: Status, granted: Option<Duration>) {
        self.state.send_modify(|state| {
            state.status = status;
            state.epoch += 1;
            state.granted = granted.unwrap_or(state.granted);
            state.last_failure = None;
        });
    }

    /// Looks for a server that goes on with the session; `None` if one says that it is over.
    async fn reconnect(&mut self, lost: SocketAddr) -> Option<Line> {
        const SHORTEST: Duration = Duration::from_millis(20);
        const LONGEST: Duration = Duration::from_secs(1);
        self.servers.avoid(lost);
        let mut pause = SHORTEST;
        let mut failure = Failure::new(FailureKind::NotSent, "the connection broke");
        loop {
            if self.orders.is_over {
                // Nothing is read any more, so no server is too far behind.
                self.ticket.seen = 0;
            }
            let connecting = self.servers.connect(&mut self.ticket, None);
            match self.orders.refuse_while(&failure, connecting).await {
                Ok(line) => return Some(line),
                Err(Refusal::Over) => return None,
                Err(Refusal::Failed(trouble)) => failure = trouble,
            }
            tracing::debug!(%failure, "no server takes the session yet");
            self.state.send_if_modified(|state| {
                state.last_failure = Some(failure.clone());
                false
            });
            // Each attempt that gets as far as the login keeps the session alive. One that cannot
            // log in can only leave it alone until it runs out.
            let is_hopeless = self.orders.is_over && failure.kind == FailureKind::Denied;
            let wait = if is_hopeless { self.state.borrow().granted * 2 } else { pause };
            self.orders.refuse_while(&failure, sleep(wait)).await;
            pause = (pause * 2).min(LONGEST);
        }
    }

    /// Serves the orders on one connection until that breaks. Returns what was not answered.
    async fn serve(&mut self, line: Line) -> (Cut, VecDeque<Waiting>) {
        let silence = self.settings.silence_of(line.granted);
        let mut talk = Talk::new(line.number, silence);
        let cut = self.talk(line, &mut talk).await;
        match cut {
            Ok(never) => match never {},
            Err(cut) => (cut, talk.waiting),
        }
    }

    async fn talk(&mut self, line: Line, talk: &mut Talk) -> Result<std::convert::Infallible, Cut> {
        let Line { stream, mut inbox, .. } = line;
        let (mut reader, mut writer) = tokio::io::split(stream);
        let mut due = pin!(sleep_until(talk.due()));
        loop {
            self.fill(talk);
            tokio::select! {
                biased;
                sent = send(&mut writer, &mut talk.outbox), if talk.is_unsent => {
                    sent?;
                    talk.is_unsent = false;
                }
                received = read(&mut reader, &mut inbox) => {
                    if received? == 0 {
                        return Err(io::Error::other("the server hung up").into());
                    }
                    while let Some(answer) = next_answer(&mut inbox)? {
                        talk.take(answer, &mut self.ticket)?;
                    }
                }
                Some(order) = self.orders.urgent.recv() => talk.obey(order),
                order = self.orders.usual.recv(), if talk.has_room() && !self.orders.is_over => match order {
                    Some(order) => talk.obey(order),
                    None => self.orders.is_over = true,
                },
                () = &mut due => {
                    talk.look_at_the_clock()?;
                    due.as_mut().reset(talk.due());
                }
            }
        }
    }

    /// Takes all orders that may be sent now, so that they go out together.
    fn fill(&mut self, talk: &mut Talk) {
        while let Ok(order) = self.orders.urgent.try_recv() {
            talk.obey(order);
        }
        while talk.has_room() && !self.orders.is_over {
            match self.orders.usual.try_recv() {
                Ok(order) => talk.obey(order),
                Err(mpsc::error::TryRecvError::Empty) => return,
                Err(mpsc::error::TryRecvError::Disconnected) => self.orders.is_over = true,
            }
        }
        if self.orders.is_over && !talk.is_closing {
            talk.is_closing = true;
            talk.send(Request::new(CLOSE), Then::Close);
        }
    }
}

/// Sends all of `outbox`.
///
/// # Cancel safety
/// What was sent is taken out of it, and another call goes on with the rest.
async fn send(writer: &mut (impl AsyncWrite + Unpin), outbox: &mut BytesMut) -> io::Result<()> {
    while outbox.has_remaining() {
        writer.write_buf(outbox).await?;
    }
    writer.flush().await
}

/// A request that was sent and not answered yet.
struct Waiting {
    number: i32,
    bytes: usize,
    then: Then,
}

/// What to do with an answer.
enum Then {
    Tell { watch: Option<Wanted>, answer: oneshot::Sender<Result<Answer, Failure>> },
    Forget,
    Close,
}

impl Waiting {
    fn refuse(self, failure: &Failure) {
        if let Then::Tell { answer, .. } = self.then {
            answer.send(Err(failure.clone())).ok();
        }
    }
}

/// What is said on one connection.
struct Talk {
    number: i32,
    silence: Duration,
    outbox: BytesMut,
    is_unsent: bool,
    is_closing: bool,
    waiting: VecDeque<Waiting>,
    /// Of the requests that are waiting.
    bytes: usize,
    watches: Watches,
    last_said: Instant,
    is_pinged: bool,
    /// Since when the server has said nothing, although it owes an answer.
    silent_since: Option<Instant>,
}

impl Talk {
    fn new(number: i32, silence: Duration) -> Self {
        Self {
            number,
            silence,
            outbox: BytesMut::new(),
            is_unsent: false,
            is_closing: false,
            waiting: VecDeque::new(),
            bytes: 0,
            watches: Watches::default(),
            last_said: Instant::now(),
            is_pinged: false,
            silent_since: None,
        }
    }

    fn has_room(&self) -> bool {
        self.waiting.len() < UNDER_WAY_MAX && self.bytes < UNDER_WAY_BYTES_MAX
    }

    fn obey(&mut self, order: Order) {
        match order {
            // Its future was dropped before it was sent.
            Order::Ask(question) if question.answer.is_closed() => {}
            Order::Ask(Question { request, watch, answer }) => {
                if let Some(wanted) = &watch {
                    self.watches.ask(wanted.listener.scope(), &wanted.path);
                }
                self.send(request, Then::Tell { watch, answer });
            }
            Order::Unwatch(scope, path) => self.unwatch(scope, &path),
        }
    }

    fn unwatch(&mut self, scope: Scope, path: &str) {
        if self.watches.is_idle(scope, path) {
            let kind = if scope == Scope::Node { OF_DATA } else { OF_ANY_KIND };
            self.send(Request::new(REMOVE_WATCHES).text(path).int(kind), Then::Forget);
        }
    }

    fn send(&mut self, request: Request, then: Then) {
        // The numbers below zero have another meaning.
        self.number = self.number.checked_add(1).unwrap_or(1);
        let (number, bytes) = (self.number, request.len());
        self.outbox.extend_from_slice(&request.numbered(number));
        self.waiting.push_back(Waiting { number, bytes, then });
        self.bytes += bytes;
        self.note_said();
    }

    fn note_said(&mut self) {
        self.is_unsent = true;
        self.last_said = Instant::now();
        self.silent_since.get_or_insert(self.last_said);
    }

    /// When to look at the clock next.
    fn due(&self) -> Instant {
        let ping = self.last_said + self.silence * 3 / 8;
        self.silent_since.map_or(ping, |since| ping.min(since + self.silence))
    }

    /// Gives a silent connection up, and breaks a silence of our own.
    fn look_at_the_clock(&mut self) -> Result<(), Cut> {
        let now = Instant::now();
        if self.silent_since.is_some_and(|since| since + self.silence <= now) {
            return Err(io::Error::other(format!("the server said nothing for {:?}", self.silence)).into());
        }
        if self.last_said + self.silence * 3 / 8 <= now {
            self.outbox.extend_from_slice(&Request::new(PING).numbered(PING_NUMBER));
            self.is_pinged = true;
            self.note_said();
        }
        Ok(())
    }

    /// Takes an answer, or news.
    fn take(&mut self, mut answer: Answer, ticket: &mut Ticket) -> Result<(), Cut> {
        let (number, transaction, code) = (answer.int()?, answer.long()?, answer.int()?);
        ticket.seen = ticket.seen.max(transaction);
        match number {
            EVENT_NUMBER => {
                let (kind, _state, path) = (answer.int()?, answer.int()?, answer.text()?);
                self.watches.tell(kind, &path);
            }
            PING_NUMBER => self.is_pinged = false,
            _ => {
                // Otherwise it stays, and is in doubt.
                if self.waiting.front().is_none_or(|waiting| waiting.number != number) {
                    return Err(Malformed.into());
                }
                let Some(waiting) = self.waiting.pop_front() else { return Ok(()) };
                self.bytes -= waiting.bytes;
                self.answer(waiting.then, code, answer)?;
            }
        }
        let owes = self.is_pinged || !self.waiting.is_empty();
        self.silent_since = owes.then(Instant::now);
        Ok(())
    }

    fn answer(&mut self, then: Then, code: i32, answer: Answer) -> Result<(), Cut> {
        match then {
            Then::Close if code == 0 => return Err(Cut::Closed),
            Then::Close | Then::Forget => {}
            Then::Tell { watch, answer: caller } => {
                let watched = watch.map(|Wanted { path, listener, is_for_absent }| {
                    let scope = listener.scope();
                    let is_on = code == 0 || code == NO_NODE && is_for_absent;
                    self.watches.answered(scope, &path, is_on.then_some(listener));
                    (scope, path)
                });
                let result = if code == 0 { Ok(answer) } else { Err(Failure::refused(code)) };
                if let (Err(_), Some((scope, path))) = (caller.send(result), watched) {
                    // Its future was dropped meanwhile.
                    self.unwatch(scope, &path);
                }
            }
        }
        if code == EXPIRED {
            // The next server says so for good.
            return Err(io::Error::other("the server refuses the session").into());
        }
        Ok(())
    }
}
