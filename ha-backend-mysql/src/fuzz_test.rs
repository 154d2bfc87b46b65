//! Fuzz targets for what a server sends, for the rows of an answer, and for a URL.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ha_core::runtime::TokioRuntime;
use ha_core::spi::Collection;
use ha_core::{Error, Secret, fuzz};
use mysql_async::Value;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;

use crate::call::Row;
use crate::connection::{Connector, Target};
use crate::{MysqlConfig, page};

const GREETING: &[u8] = b"\x0a8.4.0\0\x01\0\0\0aaaaaaaa\0\x0f\xa2\x2d\x02\0\x2f\x01\x15\0\0\0\0\0\0\0\0\0\0\
    bbbbbbbbbbbb\0caching_sha2_password\0";
const KEY: &[u8] = b"\x01-----BEGIN PUBLIC KEY-----\n\
    MIGfMA0GCSqGSIb3DQEBAQUAA4GNADCBiQKBgQC/jXco+Dsih3QcKlpbciTi5Bst\n\
    R6qsdssGd1IXGIrM/+VSEyQJZTtQTi/fNw0+8wOS9ZDbi93zVXfIWYa2/8EB+u4H\n\
    eFk/jBYvXKHMfRfqtVFUJva7dvEc+KnZgcDS5NjVtgLAaS0mVI0qKlhgXtrorjcJ\n\
    25toX813MsE631ouoQIDAQAB\n\
    -----END PUBLIC KEY-----\n";
const OK: &[u8] = b"\0\0\0\x02\0\0\0";

/// What a server can send between its greeting and its consent.
const LOGINS: [&[&[u8]]; 6] = [
    &[b"\x01\x03"],
    &[b"\x01\x04", KEY],
    &[b"\xfecaching_sha2_password\0aaaaaaaabbbbbbbbbbbb\0", b"\x01\x04", KEY],
    &[b"\xfemysql_native_password\0aaaaaaaabbbbbbbbbbbb\0"],
    &[b"\xfeclient_ed25519\0aaaaaaaabbbbbbbbccccccccdddddddd"],
    &[b"\xfeparsec\0aaaaaaaabbbbbbbbccccccccdddddddd", b"\x01P\0ssssssssssssssssss"],
];
/// The answer to a call: a result with one row, and the end.
const ANSWER: [&[u8]; 5] =
    [b"\x01", b"\x03def\0\0\0\x01a\0\x0c\x3f\0\x01\0\0\0\x08\0\0\0\0\0", b"\x017", b"\xfe\0\0\x0a\0\0\0", OK];

/// Logs in at a server that sends `packets`, of which the last are an [`ANSWER`]. Returns the number in that.
async fn converse(packets: &[Vec<u8>], limit: &str) -> Result<u64, Error> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let url = format!("mysql://app@{address}/app?ssl_mode=disabled&timeout={limit}&connect_timeout={limit}");
    let config = Arc::new(MysqlConfig::from_url(&url.parse()?)?);
    let endpoint = config.endpoints[0].clone();
    let password = Some(Secret::new("secret"));
    let client = async {
        let connector = Connector::new(config, Arc::new(TokioRuntime::current()?));
        let mut connection =
            connector.connect("open", Target { endpoint, address: Some(address), password }).await?;
        connection.query("list", "call p()").await?.row()?.number()
    };
    let server = async {
        let (mut stream, _) = listener.accept().await.unwrap();
        for (at, packet) in packets.iter().enumerate() {
            // The relay numbers the packets of a login anew.
            let number = u8::try_from(1 + (at + ANSWER.len()).saturating_sub(packets.len())).unwrap();
            drop(stream.write_all(&[&packet.len().to_le_bytes()[..3], &[number], packet].concat()).await);
        }
        stream
    };
    tokio::join!(client, server).0
}

#[test]
fn a_mutated_packet_of_a_server_causes_no_panic() {
    static HAS_PANICKED: AtomicBool = AtomicBool::new(false);
    if fuzz::passed_with_limits() {
        return;
    }
    // A runtime only logs the panic of a task.
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        HAS_PANICKED.store(true, Ordering::SeqCst);
        report(panic);
    }));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let whole = |login| {
        Vec::from_iter([&[GREETING][..], login, &[OK, OK], &ANSWER].concat().into_iter().map(Vec::from))
    };
    for login in LOGINS {
        assert_eq!(runtime.block_on(converse(&whole(login), "1m")).unwrap(), 7);
    }
    fuzz::run(|random| {
        // A conversation takes milliseconds, so most seeds are left out.
        if random.below(16) > 0 {
            return;
        }
        let mut packets = whole(random.pick(&LOGINS));
        let at = random.below(packets.len());
        packets[at] = random.mutate(&packets[at]);
        let hashes_long = |packet: &Vec<u8>| matches!(packet[..], [1, b'P', 1..=10, ..] | [b'P', 1..=10, ..]);
        if !packets.iter().any(hashes_long) {
            drop(runtime.block_on(converse(&packets, "100ms")));
        }
        assert!(!HAS_PANICKED.load(Ordering::SeqCst));
    });
}

#[test]
fn mutated_entries_are_read_or_refused_without_a_panic() {
    let collection = Collection::parse(&["c"]).unwrap();
    let entries = |text: &[u8]| {
        let column = |bytes: &[u8]| if bytes.is_empty() { Value::NULL } else { Value::Bytes(bytes.to_vec()) };
        let columns = text.split(|byte| *byte == b',').map(column);
        page::entries(&collection, &[page::StoredEntry::read(&mut Row::new("list", columns.collect()))?])
    };
    let row = b"name,9223372036854775807,18446744073709551615,3,value";
    assert_eq!(entries(row).unwrap()[0].value(), "value");
    fuzz::run(|random| drop(entries(&random.mutate(row))));
}

#[test]
fn a_mutated_url_is_read_or_refused_without_a_panic() {
    let read = |url: &str| MysqlConfig::from_url(&url.parse()?);
    let url =
        "mysql+pymysql://app:secret@db1,[::1]:3307/app?charset=utf8&timeout=5&poll=1s&ssl_mode=disabled";
    assert!(read(url).is_ok());
    fuzz::run(|random| drop(read(&random.mutate_text(url))));
}
