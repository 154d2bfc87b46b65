//! Fuzz targets for the guard with the parser behind it, and for the answers of scripts, sentinels
//! and nodes of a cluster.

use ha_core::fuzz::{self, Random};
use ha_core::spi::Collection;
use redis::Value;

use crate::config::Address;
use crate::connection::tests::replay;
use crate::scripts::answer::{Answer, Record};
use crate::topology::{cluster, sentinel};

/// Answers of each kind, as servers give them.
fn answers() -> [Vec<u8>; 4] {
    let number = |number: u64| format!("{number:016}");
    let times = [1_000, 9, 5, 3_000, 0].map(number).concat();
    let entry = format!("{}{}{}value", number(7), number(8), "-".repeat(24));
    let page = format!("K{times}1000000001{:04}{:06}a{entry}", 1, entry.len());
    let record = format!("{}P\0\x04\x01\x01cn\0\x03xyzS{}G", number(7), number(2_000));
    let text = |text: &str| format!("${}\r\n{text}\r\n", text.len());
    let id = text("9000000000000000-9");
    let mail = format!("*1\r\n*2\r\n{}*1\r\n*2\r\n{}*2\r\n{}{}", text("to"), id, text("x"), text(&record));
    let master = ["ip", "::1", "port", "6379", "flags", "master", "config-epoch", "7"].map(text).concat();
    let counts = ["num-slaves", "2", "num-other-sentinels", "4"].map(text).concat();
    let sentinel = format!("*12\r\n{master}{counts}");
    let nodes = text("aa 10.0.0.1:6379@16379,redis1 myself,master - 0 0 3 connected 0-16383\n");
    let cluster = format!("*1\r\n*3\r\n:0\r\n:16383\r\n*3\r\n{}:6379\r\n{}{nodes}", text("?"), text("aa"));
    [text(&page), mail, sentinel, cluster].map(String::into_bytes)
}

/// Appends a random reply to `wire`, and returns it.
fn write(random: &mut Random, depth: usize, wire: &mut Vec<u8>) -> Value {
    match random.below(if depth == 0 { 4 } else { 7 }) {
        0 => {
            wire.extend(random.pick(&[b"$-1\r\n", b"*-1\r\n"]));
            Value::Nil
        }
        1 => {
            let number = random.number().cast_signed();
            wire.extend(format!(":{number}\r\n").bytes());
            Value::Int(number)
        }
        2 => {
            let text = random.text().replace('\n', "");
            let line = format!("-{text}\r\n");
            wire.extend(line.bytes());
            redis::parse_redis_value(line.as_bytes()).unwrap()
        }
        3 => {
            let bytes = random.bytes();
            wire.extend([format!("${}\r\n", bytes.len()).as_bytes(), &bytes, b"\r\n"].concat());
            Value::BulkString(bytes)
        }
        _ => {
            let count = random.below(5);
            wire.extend(format!("*{count}\r\n").bytes());
            Value::Array((0..count).map(|_| write(random, depth - 1, wire)).collect())
        }
    }
}

#[test]
fn replies_are_read_back_and_the_pieces_in_which_they_arrive_make_no_difference() {
    fuzz::run(|random| {
        let mut wire = Vec::new();
        let replies = random.list(3, |random| write(random, 4, &mut wire));
        assert_eq!(replay(&wire, 1 + random.below(40)), (replies, false));
        let mutated = random.mutate(&wire);
        assert_eq!(replay(&mutated, 1 + random.below(40)), replay(&mutated, usize::MAX));
    });
}

/// Whether each parser understands `replies`, in the order of [`answers`].
fn understood(replies: &[Value]) -> [bool; 4] {
    let Some(first) = replies.first() else { return [false; 4] };
    let collection = Collection::parse(&["c"]).unwrap();
    let asked = Address::Tcp { host: "seed".to_owned(), port: 7000 };
    [
        Answer::parse(first.clone()).and_then(|answer| answer.page(&collection)).is_ok(),
        Record::parse_all(first.clone()).is_ok(),
        sentinel::report(first, &Value::Nil).is_ok(),
        cluster::report(&asked, 0, first, replies.get(1).unwrap_or(&Value::Nil)).is_ok(),
    ]
}

/// Changes one text or number. Most changes of the bytes on the wire do not get past RESP.
fn mutate_within(random: &mut Random, replies: &mut [Value]) {
    match &mut replies[random.below(replies.len())] {
        Value::Array(inner) => mutate_within(random, inner),
        Value::BulkString(text) => *text = random.mutate(text),
        other => *other = Value::Int(random.number().cast_signed()),
    }
}

#[test]
fn mutated_answers_are_read_or_refused_without_a_panic() {
    let answers = answers();
    fuzz::run(|random| {
        for (kind, wire) in answers.iter().enumerate() {
            let (mut replies, _) = replay(wire, usize::MAX);
            assert!(understood(&replies)[kind], "answer {kind}");
            mutate_within(random, &mut replies);
            understood(&replies);
            understood(&replay(&random.mutate(wire), usize::MAX).0);
        }
    });
}
