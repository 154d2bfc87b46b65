//! Both transports against a server that follows a script, on a loopback socket.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use super::{Connection, CreateMode, FailureKind, Settings, Status, Step, TransportKind, pipeline};

const SESSION: i64 = 0x0123_4567;
const TTL: Duration = Duration::from_secs(2);
/// The bound on each wait.
const LONG: Duration = Duration::from_secs(20);

const CHILDREN: i32 = 12;
const GET: i32 = 4;
const MULTI: i32 = 14;
const CLOSE: i32 = -11;
const ADD_WATCH: i32 = 106;
const REMOVE_WATCHES: i32 = 18;

/// Makes a test of each function for each transport.
///
/// The two tests of absurd lengths are not among them. `zookeeper-client` allocates what an answer
/// announces, and waits for a frame of any length.
macro_rules! on_both_transports {
    ($($test:ident),+ $(,)?) => {
        mod own {
            $(#[tokio::test]
            async fn $test() {
                super::$test(super::TransportKind::Own).await;
            })+
        }

        #[cfg(feature = "zookeeper-client")]
        mod leash {
            $(#[tokio::test]
            async fn $test() {
                super::$test(super::TransportKind::ZookeeperClient).await;
            })+
        }
    };
}

on_both_transports![
    a_connection_that_is_cut_anywhere_leaves_the_request_in_doubt,
    a_greeting_that_is_cut_or_absurd_is_no_session,
    what_is_asked_while_there_is_no_connection_was_never_sent,
    the_ttl_is_the_one_that_the_latest_server_grants,
    a_session_is_over_when_a_server_says_so_and_not_before,
    a_session_that_is_dropped_is_closed_also_on_another_connection,
    a_server_that_falls_silent_is_left_for_another_one,
    a_name_with_a_dead_address_in_front_leads_to_the_next_one,
    a_watch_tells_what_is_below_and_is_taken_back_by_the_last_who_leaves,
    a_future_that_is_dropped_before_its_request_was_sent_takes_it_back,
    renewals_overtake_what_waits_to_be_sent,
];

/// A listener that the test answers for, and the transport of its clients.
struct Server(TcpListener, TransportKind);

/// One connection to it.
struct Client(TcpStream);

/// What a client asks for.
#[derive(Debug)]
struct Asked {
    number: i32,
    kind: i32,
    rest: Vec<u8>,
}

impl Server {
    async fn start(transport: TransportKind) -> Self {
        Self(TcpListener::bind("127.0.0.1:0").await.unwrap(), transport)
    }

    fn address(&self) -> SocketAddr {
        self.0.local_addr().unwrap()
    }

    fn settings(&self) -> Arc<Settings> {
        settings(self.1, &[self.address().to_string()])
    }

    /// The next connection that sends a handshake, and the session that it asks for.
    async fn accept(&self) -> (Client, i64) {
        loop {
            let mut client =
                Client(timeout(LONG, self.0.accept()).await.expect("no client comes").unwrap().0);
            // `zookeeper-client` begins to reconnect in the poll after which its task is dropped.
            if let Some(hello) = client.frame().await {
                return (client, i64::from_be_bytes(hello[16..24].try_into().unwrap()));
            }
        }
    }

    /// Accepts a connection, and answers its handshake.
    async fn greet(&self, session: i64, ttl: Duration) -> (Client, i64) {
        let (mut client, asked) = self.accept().await;
        client.say(&greeting(session, ttl)).await;
        if self.1 != TransportKind::Own && session != 0 {
            // `zookeeper-client` ends its handshake with a ping.
            client.frame().await.unwrap();
            client.answer(-2, 0, &[]).await;
        }
        (client, asked)
    }
}

impl Client {
    async fn frame(&mut self) -> Option<Vec<u8>> {
        let length = self.0.read_u32().await.ok()?;
        let mut bytes = vec![0; usize::try_from(length).unwrap()];
        self.0.read_exact(&mut bytes).await.ok()?;
        Some(bytes)
    }

    /// The next request. Answers the pings before it.
    async fn asked(&mut self) -> Asked {
        loop {
            let frame = timeout(LONG, self.frame()).await.expect("nothing is asked").expect("it hung up");
            let int = |at: usize| i32::from_be_bytes(frame[at..at + 4].try_into().unwrap());
            if int(0) == -2 {
                self.answer(-2, 0, &[]).await;
                continue;
            }
            return Asked { number: int(0), kind: int(4), rest: frame[8..].to_vec() };
        }
    }

    async fn say(&mut self, bytes: &[u8]) {
        let length = u32::try_from(bytes.len()).unwrap().to_be_bytes();
        self.0.write_all(&[&length[..], bytes].concat()).await.unwrap();
    }

    async fn answer(&mut self, number: i32, code: i32, body: &[u8]) {
        self.say(&answer(number, code, body)).await;
    }

    /// Expects the request to close the session, and confirms it.
    async fn close(mut self) {
        let asked = self.asked().await;
        assert_eq!(asked.kind, CLOSE, "{asked:?}");
        self.answer(asked.number, 0, &[]).await;
    }
}

fn settings(transport: TransportKind, servers: &[String]) -> Arc<Settings> {
    Arc::new(Settings { transport, ..Settings::new(servers.to_vec(), Duration::from_secs(60)) })
}

fn greeting(session: i64, ttl: Duration) -> Vec<u8> {
    let ttl = i32::try_from(ttl.as_millis()).unwrap();
    [&[0; 4][..], &ttl.to_be_bytes(), &session.to_be_bytes(), &16_i32.to_be_bytes(), &[9; 16], &[0]].concat()
}

fn answer(number: i32, code: i32, body: &[u8]) -> Vec<u8> {
    [&number.to_be_bytes()[..], &7_i64.to_be_bytes(), &code.to_be_bytes(), body].concat()
}

/// A client and its connection, once the session has begun.
async fn begin(server: &Server) -> (Connection, Client) {
    let settings = server.settings();
    let (connection, (client, asked)) =
        tokio::join!(Connection::open(&settings, TTL, LONG), server.greet(SESSION, TTL));
    assert_eq!(asked, 0, "a session of its own");
    let connection = connection.unwrap();
    assert_eq!(connection.session(), SESSION);
    (connection, client)
}

#[tokio::test]
async fn answers_with_absurd_lengths_are_refused_and_cost_nothing() {
    if ha_core::fuzz::passed_with_limits() {
        return;
    }
    let server = Server::start(TransportKind::Own).await;
    let (connection, mut client) = begin(&server).await;
    for count in [i32::MAX, 0x1000_0000, -2, i32::MIN] {
        let (children, ()) = tokio::join!(connection.children("/a"), async {
            let asked = client.asked().await;
            assert_eq!(asked.kind, CHILDREN);
            client.answer(asked.number, 0, &count.to_be_bytes()).await;
        });
        assert_eq!(children.unwrap_err().kind, FailureKind::Unknown, "{count}");
        let (node, ()) = tokio::join!(connection.get("/a"), async {
            let asked = client.asked().await;
            assert_eq!(asked.kind, GET);
            client.answer(asked.number, 0, &count.to_be_bytes()).await;
        });
        assert_eq!(node.unwrap_err().kind, FailureKind::Unknown, "{count}");
    }
    // The session stays open.
    let (gone, ()) = tokio::join!(connection.get("/a"), async {
        let asked = client.asked().await;
        client.answer(asked.number, -101, &[]).await;
    });
    assert_eq!(gone, Ok(None));
}

#[tokio::test]
async fn a_frame_that_is_announced_as_too_long_ends_the_connection_and_not_the_session() {
    let server = Server::start(TransportKind::Own).await;
    let (connection, mut client) = begin(&server).await;
    let (read, mut next) = tokio::join!(connection.get("/a"), async {
        client.asked().await;
        client.0.write_all(&i32::MAX.to_be_bytes()).await.unwrap();
        let (next, asked) = server.greet(SESSION, TTL).await;
        assert_eq!(asked, SESSION, "it goes on with its session");
        next
    });
    assert_eq!(read.unwrap_err().kind, FailureKind::Unknown);
    drop(connection);
    let asked = next.asked().await;
    assert_eq!(asked.kind, CLOSE);
}

/// Cuts the connection behind each byte of an answer.
async fn a_connection_that_is_cut_anywhere_leaves_the_request_in_doubt(transport: TransportKind) {
    let server = Server::start(transport).await;
    let (connection, mut client) = begin(&server).await;
    // A check that passed, and the end.
    let body = [&13_i32.to_be_bytes()[..], &[0; 5], &(-1_i32).to_be_bytes(), &[1], &(-1_i32).to_be_bytes()];
    let whole = answer(1, 0, &body.concat());
    let mut changes = connection.changes();
    for length in 0..whole.len() {
        let step = [Step::Check { path: "/a".to_owned(), version: None }];
        let (done, next) = tokio::join!(connection.multi(&step), async {
            let asked = client.asked().await;
            assert_eq!((asked.number, asked.kind), (1, MULTI));
            let announced = u32::try_from(whole.len()).unwrap().to_be_bytes();
            client.0.write_all(&[&announced[..], &whole[..length]].concat()).await.unwrap();
            drop(client);
            server.greet(SESSION, TTL).await.0
        });
        client = next;
        let failed = done.unwrap_err();
        assert_eq!((failed.step, failed.failure.kind), (None, FailureKind::Unknown), "behind {length} bytes");
        while changes.next().await.status != Status::Connected {}
    }
    let step = [Step::Check { path: "/a".to_owned(), version: None }];
    let (done, ()) = tokio::join!(connection.multi(&step), async {
        client.asked().await;
        client.say(&whole).await;
    });
    assert_eq!(done.unwrap(), [None]);
}

async fn a_greeting_that_is_cut_or_absurd_is_no_session(transport: TransportKind) {
    let whole = greeting(SESSION, TTL);
    let absurd = [&whole[..16], &i32::MAX.to_be_bytes()].concat();
    // An older server's greeting lacks the last byte.
    let short = (0..whole.len() - 1).map(|length| whole[..length].to_vec());
    for said in short.chain([absurd, greeting(0, TTL), greeting(SESSION, Duration::ZERO)]) {
        let server = Server::start(transport).await;
        let settings = server.settings();
        let (opened, ()) = tokio::join!(Connection::open(&settings, TTL, LONG), async {
            let (mut client, _) = server.accept().await;
            client.say(&said).await;
        });
        assert_eq!(opened.unwrap_err().kind, FailureKind::NotSent, "{said:?}");
    }
}

async fn what_is_asked_while_there_is_no_connection_was_never_sent(transport: TransportKind) {
    let server = Server::start(transport).await;
    let (connection, client) = begin(&server).await;
    let mut changes = connection.changes();
    drop(client);
    assert_eq!(changes.next().await.status, Status::Disconnected);
    let failure =
        timeout(LONG, connection.create("/a", b"", CreateMode::Persistent)).await.unwrap().unwrap_err();
    assert_eq!(failure.kind, FailureKind::NotSent);
    let (mut client, _) = server.greet(SESSION, TTL).await;
    assert_eq!(changes.next().await.status, Status::Connected);
    drop(connection);
    assert_eq!(client.asked().await.kind, CLOSE, "nothing of it comes later");
}

async fn the_ttl_is_the_one_that_the_latest_server_grants(transport: TransportKind) {
    let server = Server::start(transport).await;
    let (connection, client) = begin(&server).await;
    let mut changes = connection.changes();
    assert_eq!(connection.state().granted, TTL);
    drop(client);
    let _client = server.greet(SESSION, TTL / 4).await;
    while changes.next().await.status != Status::Connected {}
    assert_eq!(connection.state().granted, TTL / 4);
}

async fn a_session_is_over_when_a_server_says_so_and_not_before(transport: TransportKind) {
    let server = Server::start(transport).await;
    let (connection, client) = begin(&server).await;
    let mut changes = connection.changes();
    drop(client);
    for _ in 0..3 {
        // The server hangs up without a word, as it does without a leader.
        let _client = server.accept().await;
        assert_ne!(connection.state().status, Status::Ended);
    }
    server.greet(0, Duration::ZERO).await;
    timeout(LONG, changes.ended()).await.unwrap();
    assert_eq!(connection.get("/a").await.unwrap_err().kind, FailureKind::Ended);
}

async fn a_session_that_is_dropped_is_closed_also_on_another_connection(transport: TransportKind) {
    let server = Server::start(transport).await;
    let (connection, mut client) = begin(&server).await;
    let mut changes = connection.changes();
    drop(connection);
    assert_eq!(client.asked().await.kind, CLOSE);
    // The answer is lost.
    drop(client);
    let (client, asked) = server.greet(SESSION, TTL).await;
    assert_eq!(asked, SESSION);
    client.close().await;
    if transport != TransportKind::Own {
        // The crate does not show whether the server refused to close, so a handshake settles it.
        assert_eq!(server.greet(0, Duration::ZERO).await.1, SESSION);
    }
    timeout(LONG, changes.ended()).await.unwrap();
}

async fn a_server_that_falls_silent_is_left_for_another_one(transport: TransportKind) {
    let (silent, other) = (Server::start(transport).await, Server::start(transport).await);
    let settings = settings(transport, &[silent.address().to_string(), other.address().to_string()]);
    let connection = tokio::spawn(async move { Connection::open(&settings, TTL, LONG).await.unwrap() });
    // It begins with either of them.
    let (first, next) = tokio::select! {
        first = silent.greet(SESSION, TTL) => (first, &other),
        first = other.greet(SESSION, TTL) => (first, &silent),
    };
    let connection = connection.await.unwrap();
    let (read, (mut client, asked)) = tokio::join!(connection.get("/a"), next.greet(SESSION, TTL));
    assert_eq!((asked, read.unwrap_err().kind), (SESSION, FailureKind::Unknown));
    drop((first, connection));
    assert_eq!(client.asked().await.kind, CLOSE);
}

async fn a_name_with_a_dead_address_in_front_leads_to_the_next_one(transport: TransportKind) {
    let (deaf, server) = (Server::start(transport).await, Server::start(transport).await);
    // Both orders are tried in some run. The deaf one takes the connection and says nothing.
    let settings = settings(transport, &[deaf.address().to_string(), server.address().to_string()]);
    let (opened, _client) = tokio::join!(Connection::open(&settings, TTL, LONG), server.greet(SESSION, TTL));
    assert_eq!(opened.unwrap().session(), SESSION);
}

async fn a_watch_tells_what_is_below_and_is_taken_back_by_the_last_who_leaves(transport: TransportKind) {
    let server = Server::start(transport).await;
    let (connection, mut client) = begin(&server).await;
    let mut watchers = Vec::new();
    for _ in 0..2 {
        let (watcher, ()) = tokio::join!(connection.watch_tree("/a"), async {
            let asked = client.asked().await;
            assert_eq!(asked.kind, ADD_WATCH);
            client.answer(asked.number, 0, &0_i32.to_be_bytes()).await;
        });
        watchers.push(watcher.unwrap());
    }
    let event = [&3_i32.to_be_bytes()[..], &3_i32.to_be_bytes(), &4_i32.to_be_bytes(), b"/a/b"].concat();
    client.answer(-1, 0, &event).await;
    assert_eq!(watchers[0].next().await.as_deref(), Some("/a/b"));
    drop(watchers.pop());
    drop(watchers.pop());
    let asked = client.asked().await;
    assert_eq!((asked.kind, &asked.rest[4..6]), (REMOVE_WATCHES, &b"/a"[..]));
}

async fn a_future_that_is_dropped_before_its_request_was_sent_takes_it_back(transport: TransportKind) {
    let server = Server::start(transport).await;
    let (connection, mut client) = begin(&server).await;
    {
        let mut creating = std::pin::pin!(connection.create("/a", b"", CreateMode::Persistent));
        let mut context = std::task::Context::from_waker(std::task::Waker::noop());
        assert!(Future::poll(creating.as_mut(), &mut context).is_pending());
    }
    drop(connection);
    assert_eq!(client.asked().await.kind, CLOSE, "it was sent");
}

async fn renewals_overtake_what_waits_to_be_sent(transport: TransportKind) {
    let server = Server::start(transport).await;
    let (connection, mut client) = begin(&server).await;
    let connection = Arc::new(connection);
    let many: Vec<_> = (0..1_000)
        .map(|number| {
            let connection = Arc::clone(&connection);
            tokio::spawn(async move { connection.get(&format!("/{number}")).await })
        })
        .collect();
    // Nothing is answered yet, and no more are sent.
    let first = client.asked().await;
    tokio::time::sleep(Duration::from_millis(100)).await;
    let renewing = {
        let connection = Arc::clone(&connection);
        tokio::spawn(async move {
            let step = [Step::Check { path: "/marker".to_owned(), version: None }];
            connection.multi_in(super::Queue::Urgent, &step).await.is_ok()
        })
    };
    client.answer(first.number, -101, &[]).await;
    let mut before = 1;
    loop {
        let asked = client.asked().await;
        if asked.kind == MULTI {
            break;
        }
        before += 1;
        client.answer(asked.number, -101, &[]).await;
    }
    assert!(before < 600, "it waited behind {before}");
    drop((client, renewing, many));
}

/// Notes when it begins, and takes so many further polls.
async fn one(number: usize, begun: &RefCell<Vec<usize>>) -> usize {
    begun.borrow_mut().push(number);
    for _ in 0..number {
        tokio::task::yield_now().await;
    }
    number
}

#[tokio::test]
async fn a_pipeline_begins_its_futures_in_order_and_polls_none_that_is_done() {
    let begun = RefCell::new(Vec::new());
    assert_eq!(pipeline([3, 0, 1].map(|number| one(number, &begun))).await, [3, 0, 1]);
    assert_eq!(*begun.borrow(), [3, 0, 1]);
    assert!(pipeline(Vec::<std::future::Ready<()>>::new()).await.is_empty());
}
