//! Clients on each host that write and read continuously, and the checker of their responses.
//!
//! The checker does not trust `ha-postgres`. Each response identifies its server and timeline.

use std::collections::BTreeSet;
use std::fs::File;
use std::os::fd::AsFd as _;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering::SeqCst};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use tokio::time::{Instant, sleep, timeout};
use tokio_postgres::{Client, Config, NoTls};

use crate::hosts::{Host, PASSWORD, Site, index_of, until};

pub(crate) const PROXY: (&str, u16) = ("127.0.0.1", 6432);
const SERVER: &str = "left(pg_walfile_name(pg_current_wal_lsn()), 8), current_setting('cluster_name')";
const PAUSE: Duration = Duration::from_millis(40);

pub(crate) async fn connect((ip, port): (&str, u16)) -> Option<Client> {
    let mut config = Config::new();
    config.host(ip).port(port).user("postgres").password(PASSWORD);
    let (client, connection) = timeout(Duration::from_secs(10), config.connect(NoTls)).await.ok()?.ok()?;
    tokio::spawn(connection);
    Some(client)
}

/// Runs `work` on a thread in the network namespace of `host`.
pub(crate) fn on(host: &Host, work: impl AsyncFnOnce() + Send + 'static) -> std::thread::JoinHandle<()> {
    let network = File::open(host.network()).unwrap();
    std::thread::spawn(move || {
        move_into_link_name_space(network.as_fd(), Some(LinkNameSpaceType::Network)).unwrap();
        tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(work());
    })
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Write,
    Read,
    /// A write to the server on the client's host, bypassing the proxy.
    DirectWrite,
}

/// A request that has succeeded.
#[derive(Clone, Debug)]
pub(crate) struct Answer {
    pub(crate) kind: Kind,
    /// The host of the client.
    pub(crate) host: &'static str,
    row: i64,
    /// The timeline, and the host of the server.
    pub(crate) server: (u32, String),
    pub(crate) began: Instant,
    ended: Instant,
}

#[derive(Default)]
pub(crate) struct Clients {
    answers: Mutex<Vec<Answer>>,
    rows: AtomicI64,
    is_over: AtomicBool,
}

impl Clients {
    /// Creates the table on a healthy cluster, and starts three clients on each host.
    pub(crate) async fn start(site: &Site) -> Arc<Self> {
        let create = "CREATE TABLE IF NOT EXISTS rows (id bigint PRIMARY KEY)";
        until("the table", async || primary(site).await?.batch_execute(create).await.ok()).await;
        let clients = Arc::new(Self::default());
        for host in &site.hosts {
            let (clients, name, ip) = (Arc::clone(&clients), host.name, host.ip.clone());
            on(host, async move || {
                tokio::join!(
                    clients.keep_asking(name, Kind::Write, PROXY),
                    clients.keep_asking(name, Kind::Read, PROXY),
                    clients.keep_asking(name, Kind::DirectWrite, (&ip, 5432)),
                );
            });
        }
        clients
    }

    async fn keep_asking(&self, host: &'static str, kind: Kind, address: (&str, u16)) {
        let mut client = None;
        while !self.is_over.load(SeqCst) {
            sleep(PAUSE).await;
            let Some(open) = client.as_ref().filter(|client: &&Client| !client.is_closed()) else {
                client = connect(address).await;
                continue;
            };
            let (row, began) = (self.rows.fetch_add(1, SeqCst), Instant::now());
            let query = match kind {
                Kind::Read => format!("SELECT {SERVER}"),
                _ => format!("INSERT INTO rows VALUES ({row}) RETURNING {SERVER}"),
            };
            // The call returns only after the commit. The timeout is long, to catch late responses.
            match timeout(Duration::from_secs(30), open.query_typed(&query, &[])).await {
                Ok(Ok(rows)) => {
                    let server = (u32::from_str_radix(rows[0].get(0), 16).unwrap(), rows[0].get(1));
                    let answer = Answer { kind, host, row, server, began, ended: Instant::now() };
                    self.record(answer);
                }
                Ok(Err(_)) => sleep(PAUSE * 3).await,
                Err(_) => client = None,
            }
        }
    }

    /// Also fails on a second primary, because a test that times out never reaches its verdict.
    fn record(&self, answer: Answer) {
        let mut answers = self.answers.lock().unwrap();
        let has_moved = answers.last().is_some_and(|last| last.server != answer.server);
        answers.push(answer);
        let is_split = has_moved && Verdict::of(&answers, &BTreeSet::new()).second_primary > 0;
        drop(answers);
        assert!(!is_split, "unsafe: two servers acknowledge writes");
    }

    /// Waits for `count` responses that match `wanted`, to requests that start from now on.
    pub(crate) async fn get(&self, what: &str, count: usize, wanted: impl Fn(&Answer) -> bool) {
        let now = Instant::now();
        let so_far = || {
            let answers = self.answers.lock().unwrap();
            answers
                .iter()
                .rev()
                .take_while(|it| it.ended > now)
                .filter(|it| it.began > now && wanted(it))
                .count()
        };
        until(what, async || (so_far() >= count).then_some(())).await;
    }

    /// Waits until the writer and the reader of each host are served by its proxy.
    pub(crate) async fn are_served(&self, site: &Site) {
        for (host, kind) in site.hosts.iter().flat_map(|host| [(host, Kind::Write), (host, Kind::Read)]) {
            let what = format!("{kind:?} on {}", host.name);
            self.get(&what, 1, |answer| answer.kind == kind && answer.host == host.name).await;
        }
    }

    /// The longest time after `since` in which no proxy has acknowledged a write.
    pub(crate) fn longest_gap(&self, since: Instant) -> Duration {
        let answers = self.answers.lock().unwrap();
        let writes = answers.iter().filter(|it| it.kind == Kind::Write && it.ended > since);
        let ends: Vec<Instant> = [since].into_iter().chain(writes.map(|it| it.ended)).collect();
        ends.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or_default()
    }

    /// Stops the clients, and compares their answers with each other and with the table.
    pub(crate) async fn judge(&self, site: &Site) -> Verdict {
        self.is_over.store(true, SeqCst);
        let answers = self.answers.lock().unwrap().clone();
        let all = "SELECT id FROM rows";
        let rows = until("the rows", async || primary(site).await?.query_typed(all, &[]).await.ok()).await;
        let verdict = Verdict::of(&answers, &rows.iter().map(|row| row.get(0)).collect());
        let writes = answers.iter().filter(|answer| answer.kind != Kind::Read).count();
        eprintln!("{writes} acknowledged rows, {} reads: {verdict:?}", answers.len() - writes);
        verdict
    }
}

async fn primary(site: &Site) -> Option<Client> {
    connect((&site.hosts[index_of(&site.whole().await.primary)].ip, 5432)).await
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Verdict {
    /// Acknowledged rows that the table lacks.
    pub(crate) lost_rows: usize,
    /// Writes that a server acknowledged, although another one had taken over before they began.
    pub(crate) second_primary: usize,
    /// The same for reads through a proxy.
    pub(crate) stale_reads: usize,
}

impl Verdict {
    fn of(answers: &[Answer], table: &BTreeSet<i64>) -> Self {
        let writes = || answers.iter().filter(|answer| answer.kind != Kind::Read);
        let mut servers = BTreeSet::new();
        let takeovers: Vec<&Answer> = writes().filter(|answer| servers.insert(&answer.server)).collect();
        let is_replaced = |answer: &&Answer| {
            let is_rival =
                |first: &Answer| first.server != answer.server && first.server.0 >= answer.server.0;
            takeovers.iter().any(|first| is_rival(first) && first.ended < answer.began)
        };
        Self {
            lost_rows: writes().filter(|answer| !table.contains(&answer.row)).count(),
            second_primary: writes().filter(is_replaced).count(),
            stale_reads: answers.iter().filter(|it| it.kind == Kind::Read).filter(is_replaced).count(),
        }
    }
}

/// No broken variant makes two servers acknowledge writes, so this test uses a synthetic history.
pub(crate) fn the_judge_notices_two_servers_that_acknowledge_writes() {
    let start = Instant::now();
    let write = |timeline, server: &str, began, ended| Answer {
        kind: Kind::Write,
        host: "db-1",
        row: 0,
        server: (timeline, server.into()),
        began: start + PAUSE * began,
        ended: start + PAUSE * ended,
    };
    let count =
        |last| Verdict::of(&[write(1, "a", 0, 1), write(2, "b", 3, 4), last], &[0].into()).second_primary;
    assert_eq!(count(write(1, "a", 2, 9)), 0, "a late answer to an early request is allowed");
    assert_eq!(count(write(1, "a", 5, 6)), 1);
    assert_eq!(count(write(2, "c", 5, 6)), 1);
}
