use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use ha_core::runtime::TokioRuntime;
use redis::{Cmd, Value};
use tokio::io::{
    AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader, DuplexStream, ReadBuf,
    duplex,
};
use tokio_util::sync::CancellationToken;

use super::guard::{CLOSED, GARBLED, Guard, REPLY_BYTES_MAX, UNASKED};
use super::{Connection, command, rotate};
use crate::error::FailureKind;

/// A server that waits for a request, sends `wire` in pieces of `size`, and closes the connection.
struct Replay {
    wire: io::Cursor<Vec<u8>>,
    size: usize,
    was_asked: bool,
}

impl AsyncRead for Replay {
    fn poll_read(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if !self.was_asked {
            return Poll::Pending;
        }
        let room = into.initialize_unfilled_to(self.size.min(into.remaining()).min(1 << 20));
        let count = io::Read::read(&mut self.wire, room)?;
        into.advance(count);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Replay {
    fn poll_write(mut self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.was_asked = true;
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

/// How many commands [`replay`] sends.
const ASKED: usize = 8;

/// Sends `wire` through the guard and the parser in pieces of `size`, without a runtime. Returns
/// the replies, and whether the rest was refused.
pub(crate) fn replay(wire: &[u8], size: usize) -> (Vec<Value>, bool) {
    let server = Replay { wire: io::Cursor::new(wire.to_vec()), size, was_asked: false };
    let (connection, mut driver) = Connection::new(Box::new(server), CancellationToken::new());
    let replies = [(); ASKED].map(|()| connection.request(ping()));
    let mut cx = Context::from_waker(Waker::noop());
    assert!((0..3).any(|_| driver.as_mut().poll(&mut cx).is_ready()), "the connection does not end");
    drop(driver);
    let replies = replies.into_iter().map_while(|reply| match pin!(reply).poll(&mut cx) {
        Poll::Ready(reply) => reply.ok(),
        Poll::Pending => panic!("a caller still waits"),
    });
    (replies.collect(), connection.cause.get().is_none_or(|cause| cause.to_string() != CLOSED))
}

/// How many bytes of the reply `wire` the guard lets through, and why it fails then.
async fn admitted(wire: Vec<u8>) -> (u64, String) {
    let cause = Arc::default();
    let server = Replay { wire: io::Cursor::new(wire), size: 4_096, was_asked: false };
    let mut guard = Guard::new(server, Arc::clone(&cause));
    guard.write_all(&ping().get_packed_command()).await.unwrap();
    let (mut count, mut room) = (0, vec![0; 4_096]);
    while let Ok(read) = guard.read(&mut room).await {
        count += read as u64;
    }
    (count, cause.get().unwrap().to_string())
}

fn ping() -> Cmd {
    command(&[b"PING"])
}

fn start(stream: DuplexStream) -> Connection {
    Connection::start(Box::new(stream), &TokioRuntime::current().unwrap(), CancellationToken::new())
}

/// Answers each command of one word with the count of commands before it, and that word.
async fn echo(stream: DuplexStream) {
    let (input, mut output) = tokio::io::split(stream);
    let (mut lines, mut count) = (BufReader::new(input).lines(), 0);
    while let Ok(Some(line)) = lines.next_line().await {
        if !line.starts_with(['*', '$']) {
            output.write_all(format!("+{count} {line}\r\n").as_bytes()).await.unwrap();
            count += 1;
        }
    }
}

#[tokio::test]
async fn threads_without_a_runtime_get_their_own_replies_however_little_the_socket_takes() {
    let (ours, theirs) = duplex(50);
    let server = tokio::spawn(echo(theirs));
    let connection = Arc::new(start(ours));
    let threads = [0, 1, 2, 3].map(|thread| {
        let connection = Arc::clone(&connection);
        std::thread::spawn(move || {
            let words = (0..100).map(|at| format!("{thread}-{at}-{}", "x".repeat(at)));
            words.map(|word| (connection.send(command(&[word.as_bytes()])), word)).collect::<Vec<_>>()
        })
    });
    for thread in threads {
        for (reply, word) in thread.join().unwrap() {
            let Value::SimpleString(reply) = reply.await.unwrap() else { panic!("no text") };
            assert_eq!(reply.split_once(' ').unwrap().1, word);
        }
    }
    connection.break_off();
    server.await.unwrap();
    assert_eq!(connection.send(ping()).await.unwrap_err().kind, FailureKind::NotSent);
}

#[tokio::test]
async fn commands_keep_the_order_of_the_calls_also_beyond_the_budget_of_a_task() {
    let (ours, theirs) = duplex(1 << 16);
    tokio::spawn(echo(theirs));
    let connection = start(ours);
    connection.send_and_forget(ping());
    let replies: Vec<_> = (0..2_000).map(|_| connection.send(ping())).collect();
    for (at, reply) in replies.into_iter().enumerate().rev() {
        assert_eq!(reply.await.unwrap(), Value::SimpleString(format!("{} PING", at + 1)));
    }
}

#[tokio::test]
async fn a_cut_closes_the_socket_and_no_queued_command_goes_out() {
    let (ours, mut theirs) = duplex(1 << 16);
    let connection = start(ours);
    let written = connection.send(command(&[b"GET", b"a\r\n"]));
    let mut seen = vec![theirs.read_u8().await.unwrap()];
    let queued = connection.send(ping());
    connection.break_off();
    let late = connection.send(ping());
    let kinds = [written.await, queued.await, late.await].map(|reply| reply.unwrap_err().kind);
    assert_eq!(kinds, [FailureKind::Unknown, FailureKind::Unknown, FailureKind::NotSent]);
    theirs.read_to_end(&mut seen).await.unwrap();
    assert_eq!(seen, b"*2\r\n$3\r\nGET\r\n$3\r\na\r\n\r\n");
}

#[tokio::test]
async fn an_early_refusal_is_understood_and_a_server_that_talks_unasked_is_left() {
    let talk = async |said: &[u8]| {
        let (ours, mut theirs) = duplex(1 << 16);
        theirs.write_all(said).await.unwrap();
        let connection = start(ours);
        let left = tokio::time::timeout(Duration::from_secs(20), connection.broken.cancelled());
        left.await.expect("the connection goes on listening");
        connection.send(ping()).await.unwrap_err()
    };
    let refused = talk(b"-ERR max number of clients reached\r\n").await;
    assert!(refused.to_string().contains("max number") && refused.is_transient(), "{refused:?}");
    assert_eq!(talk(b"-DENIED protected mode\r\n").await.kind, FailureKind::Denied);
    for unasked in [&b"*100000\r\n"[..], b"+OK\r\n", &[b'x'; 8_192]] {
        assert_eq!(talk(unasked).await.kind, FailureKind::NotSent);
    }
    assert_eq!(admitted(b"+OK\r\n-ERR no\r\n".to_vec()).await, (5, UNASKED.to_owned()));
}

#[tokio::test]
async fn each_waiting_caller_learns_that_the_connection_broke() {
    let (ours, theirs) = duplex(50);
    let connection = start(ours);
    let (first, behind) = (connection.send(command(&[&[b'a'; 200]])), connection.send(ping()));
    drop(theirs);
    for reply in [first.await, behind.await] {
        assert_eq!(reply.unwrap_err().kind, FailureKind::Unknown);
    }
    assert!(connection.is_broken());
}

#[test]
fn a_connection_whose_task_never_ran_is_broken() {
    let (connection, driver) = Connection::new(Box::new(duplex(50).0), CancellationToken::new());
    drop(driver);
    assert!(connection.is_broken());
}

#[tokio::test]
async fn an_error_reply_keeps_its_text_and_the_connection() {
    let (ours, mut theirs) = duplex(1 << 16);
    let connection = start(ours);
    for text in ["ERR no such thing", "NOSCRIPT", "LAYOUT 4 (newer)", "MOVED 1 h:1"] {
        let reply = connection.send(ping());
        theirs.read_exact(&mut ping().get_packed_command()).await.unwrap();
        theirs.write_all(format!("-{text}\r\n").as_bytes()).await.unwrap();
        assert_eq!(reply.await.unwrap_err().to_string(), text);
    }
}

#[test]
fn replies_are_the_same_in_pieces_of_any_size() {
    let wire = b"*3\r\n$2\r\nO\n\r\n:-17\r\n*2\r\n$-1\r\n*0\r\n+OK\r\n$0\r\n\r\n*-1\r\n";
    let inner = Value::Array(vec![Value::Nil, Value::Array(Vec::new())]);
    let list = Value::Array(vec![Value::BulkString(b"O\n".to_vec()), Value::Int(-17), inner]);
    let expected = (vec![list, Value::Okay, Value::BulkString(Vec::new()), Value::Nil], false);
    for size in 1..=wire.len() {
        assert_eq!(replay(wire, size), expected, "in pieces of {size}");
    }
}

#[test]
fn a_malformed_reply_is_refused() {
    for wire in [&b"!x\r\n"[..], b"%1\r\n", b":x\r\n", b"$-2\r\n", b"+x\n", b"$1\r\nabc", b"-\xff\r\n"] {
        assert_eq!(replay(wire, usize::MAX), (Vec::new(), true), "{wire:?}");
    }
}

#[tokio::test]
async fn the_parser_never_sees_a_length_or_a_depth_beyond_the_budget() {
    for (allowed, refused) in [
        ("", "$268435457\r\n"),
        ("", "$18446744073709551615\r\n"),
        ("", "*2147483647\r\n"),
        ("*2000000\r\n", "*2000000\r\n"),
        ("*2000000\r\n", "$200000000\r\n"),
        (&"*1\r\n".repeat(8), "*1\r\n"),
    ] {
        let wire = [allowed, refused].concat().into_bytes();
        assert_eq!(admitted(wire).await, (allowed.len() as u64, GARBLED.to_owned()), "{allowed}{refused}");
    }
    assert_eq!(admitted(vec![b'+'; 70_000]).await, (64 * 1024, GARBLED.to_owned()));
}

#[test]
fn a_reply_without_an_end_is_given_up_before_memory_is_full() {
    if ha_core::fuzz::passed_with_limits() {
        return;
    }
    let lists = [&b"*1000000\r\n"[..], &b"*1\r\n*1\r\n*1\r\n*0\r\n".repeat(999_999)].concat();
    assert_eq!(replay(&lists, usize::MAX), (Vec::new(), true));
    assert_eq!(replay(b"$200000000\r\n", usize::MAX), (Vec::new(), false));
}

#[test]
fn the_next_reply_has_all_the_room_again() {
    let length = REPLY_BYTES_MAX / 3;
    let wire = [format!("${length}\r\n").as_bytes(), &vec![b'x'; length], b"\r\n"].concat();
    assert_eq!(replay(&wire.repeat(4), usize::MAX).0.len(), 4);
}

#[test]
fn each_server_of_a_name_has_its_turn_and_the_family_that_the_system_prefers_stays_first() {
    let addresses: [SocketAddr; 4] =
        ["[::1]:1", "[::2]:1", "10.0.0.1:1", "10.0.0.2:1"].map(|address| address.parse().unwrap());
    let first = |turn: u64| {
        // The name server rotates its answers too.
        let mut addresses = addresses;
        addresses[..2].rotate_left(usize::from(turn % 2 == 1));
        rotate(&mut addresses, turn);
        addresses[0]
    };
    assert_eq!([0, 1, 2, 3].map(first), [0, 1, 0, 1].map(|at| addresses[at]));
    rotate(&mut [], 7);
}
