//! Gates of several stores, and processes that pass them at the same time.

use std::fs::{File, OpenOptions};
use std::io::{BufRead, BufReader, Write};
use std::path::PathBuf;
use std::process::{Command, ExitCode, Stdio};
use std::thread;
use std::time::Duration;

use ha_core::spi::Session;
use rusqlite::Connection;
use rustix::fs::{FlockOperation, fcntl_lock};

use super::Test;
use super::site::{self, FOR_EVER, Place};

pub(crate) const TESTS: &[Test] =
    &[("gates::processes_that_wait_for_each_other_at_two_stores_lose_no_session", crossed)];

/// The first argument of a process that is inside one gate and asks for another one.
const CROSS: &str = "--cross";

/// Long enough for a thread of this process to wait for a lock; shorter than a writer waits for the
/// database inside its gate.
const MOMENT: Duration = Duration::from_millis(10);

fn lock(gate: &str) -> File {
    let file = OpenOptions::new().read(true).write(true).open(gate).unwrap();
    while fcntl_lock(&file, FlockOperation::LockExclusive).is_err() {
        thread::sleep(Duration::from_millis(1));
    }
    file
}

/// Does to two gates what the writers of a process with two stores do.
pub(crate) fn cross() -> Option<ExitCode> {
    let orders: Vec<String> = std::env::args().skip(1).collect();
    let [order, first, second] = &orders[..] else { return None };
    if order != CROSS {
        return None;
    }
    let _inside = lock(first);
    println!("inside");
    std::io::stdin().lock().read_line(&mut String::new()).unwrap();
    drop(lock(second));
    Some(ExitCode::SUCCESS)
}

fn gate(place: &Place) -> PathBuf {
    place.folder().join("ha.db-live/gate")
}

/// Lets our writer of the first store be inside its gate, while another process is inside that of
/// the second one and asks for the first. Then we ask for the second.
async fn meet(places: [&Place; 2], sessions: [&dyn Session; 2], name: &str) {
    let mut other = Command::new(std::env::current_exe().unwrap())
        .arg(CROSS)
        .args([gate(places[1]), gate(places[0])])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    BufReader::new(other.stdout.take().unwrap()).read_line(&mut String::new()).unwrap();
    let program = Connection::open(places[0].path()).unwrap();
    program.execute_batch("BEGIN IMMEDIATE").unwrap();
    let first = site::store(sessions[0], name, "");
    let second = async {
        tokio::time::sleep(MOMENT).await;
        other.stdin.take().unwrap().write_all(b"go\n").unwrap();
        tokio::time::sleep(MOMENT).await;
        let second = site::store(sessions[1], name, "");
        let release = async {
            tokio::time::sleep(MOMENT * 10).await;
            program.execute_batch("ROLLBACK").unwrap();
        };
        tokio::join!(second, release);
    };
    tokio::join!(first, second);
    assert!(other.wait().unwrap().success());
}

fn crossed() {
    let places = [Place::new(), Place::new()];
    site::run(async {
        let backends = [&places[0], &places[1]].map(|place| site::connect(&place.crowded_url()));
        let first = site::session(&*backends[0], FOR_EVER).await;
        let second = site::session(&*backends[1], FOR_EVER).await;
        for round in 0..5 {
            meet([&places[0], &places[1]], [&*first, &*second], &format!("round-{round}")).await;
        }
        for session in [first, second] {
            session.renew().await.unwrap();
        }
    });
}
