//! A table of rows behind a loopback socket. Each connection carries one request, as JSON in HTTP.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

use ha_conformance::servers::Address;
use serde::{Deserialize, Serialize};

/// The rows of each namespace, by key.
#[derive(Default)]
struct Table {
    namespaces: BTreeMap<String, BTreeMap<String, Row>>,
    writes: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Row {
    pub(crate) key: String,
    pub(crate) incarnation: u64,
    pub(crate) change: u64,
    pub(crate) content: Vec<u8>,
}

/// Each command returns the rows that it has read, written or deleted.
#[derive(Serialize, Deserialize)]
pub(crate) enum Command {
    Select { prefix: String },
    Write { key: String, condition: Condition, content: Vec<u8> },
    Delete { key: String },
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Condition {
    Always,
    Absent,
    Version { incarnation: Option<u64>, change: u64 },
}

/// Starts a server that runs until the process ends.
pub(crate) fn start() -> SocketAddr {
    let listener = TcpListener::bind(Address::free(&[]).port(0)).unwrap();
    let (address, table) = (listener.local_addr().unwrap(), Arc::<Mutex<Table>>::default());
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let table = Arc::clone(&table);
            thread::spawn(move || serve(&stream, &table));
        }
    });
    address
}

fn serve(mut stream: &TcpStream, table: &Mutex<Table>) -> io::Result<()> {
    let body = BufReader::new(stream).lines().nth(2).transpose()?.unwrap_or_default();
    let (namespace, command) = serde_json::from_str(&body)?;
    let rows = table.lock().unwrap().execute(namespace, command);
    stream.write_all(format!("HTTP/1.0 200 OK\r\n\r\n{}", serde_json::to_string(&rows)?).as_bytes())
}

impl Table {
    fn execute(&mut self, namespace: String, command: Command) -> Vec<Row> {
        let rows = self.namespaces.entry(namespace).or_default();
        match command {
            Command::Select { prefix } => {
                rows.values().filter(|it| it.key.starts_with(&prefix)).cloned().collect()
            }
            Command::Delete { key } => Vec::from_iter(rows.remove(&key)),
            Command::Write { key, condition, content } if condition.holds(rows.get(&key)) => {
                self.writes += 1;
                let (incarnation, change) =
                    rows.get(&key).map_or((self.writes, 0), |it| (it.incarnation, it.change + 1));
                let row = Row { key: key.clone(), incarnation, change, content };
                rows.insert(key, row.clone());
                vec![row]
            }
            Command::Write { .. } => Vec::new(),
        }
    }
}

impl Condition {
    fn holds(&self, row: Option<&Row>) -> bool {
        match *self {
            Self::Always => true,
            Self::Absent => row.is_none(),
            Self::Version { incarnation, change } => row.is_some_and(|row| {
                row.change == change && incarnation.is_none_or(|it| it == row.incarnation)
            }),
        }
    }
}
