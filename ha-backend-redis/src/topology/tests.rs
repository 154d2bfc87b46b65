use std::future::{pending, ready};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_core::runtime::TokioRuntime;
use ha_core::spi::Name;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::{FRESH, Topology};
use crate::config::RedisConfig;
use crate::connection::Dialer;
use crate::error::{Failure, FailureKind};
use crate::keys::Keyspace;

/// A sentinel whose answers a test chooses.
struct Sentinel {
    port: u16,
    says: Arc<Mutex<Option<Says>>>,
    asked: Arc<AtomicUsize>,
}

/// What it answers.
#[derive(Clone)]
struct Says {
    /// To `SENTINEL MASTER`.
    master: String,
    /// To `SENTINEL GET-MASTER-ADDR-BY-NAME`.
    named: String,
}

async fn answers(mut stream: TcpStream, says: Arc<Mutex<Option<Says>>>, asked: Arc<AtomicUsize>) {
    let mut commands = Vec::new();
    while stream.read_buf(&mut commands).await.is_ok_and(|length| length > 0) {
        // Each ends with the name of the primary.
        while let Some(end) = commands.windows(6).position(|end| end == b"main\r\n") {
            let command = String::from_utf8(commands.drain(..end + 6).collect()).unwrap();
            let is_named = command.contains("GET-MASTER-ADDR-BY-NAME");
            asked.fetch_add(usize::from(!is_named), Ordering::SeqCst);
            let says = says.lock().unwrap().clone();
            if let Some(Says { master, named }) = says {
                let answer = if is_named { named } else { master };
                stream.write_all(answer.as_bytes()).await.unwrap();
            }
        }
    }
}

fn list(texts: &[&str]) -> String {
    let texts = texts.iter().map(|text| format!("${}\r\n{text}\r\n", text.len()));
    format!("*{}\r\n{}", texts.len(), texts.collect::<String>())
}

impl Sentinel {
    async fn start() -> Self {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let (says, asked) = (Arc::new(Mutex::new(None::<Says>)), Arc::new(AtomicUsize::new(0)));
        let (answer, count) = (Arc::clone(&says), Arc::clone(&asked));
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(answers(stream, Arc::clone(&answer), Arc::clone(&count)));
            }
        });
        Self { port, says, asked }
    }

    /// The primary is at this port since that failover.
    fn says(&self, port: u16, epoch: u64, flags: &str) {
        self.says_with(port, epoch, flags, "2", "2");
    }

    /// The same, with so many replicas, and other sentinels.
    fn says_with(&self, port: u16, epoch: u64, flags: &str, replicas: &str, others: &str) {
        let (port, epoch) = (port.to_string(), epoch.to_string());
        let fields: [[&str; 2]; 6] = [
            ["ip", "10.0.0.1"],
            ["port", &port],
            ["flags", flags],
            ["config-epoch", &epoch],
            ["num-slaves", replicas],
            ["num-other-sentinels", others],
        ];
        let named = list(&["10.0.0.1", &port]);
        *self.says.lock().unwrap() = Some(Says { master: list(fields.as_flattened()), named });
    }

    /// It has promoted the server at `port` in that failover, and waits until the other replicas
    /// follow it. `tells_name` is false for a user without the right to the second question.
    fn leads(&self, port: u16, epoch: u64, tells_name: bool) {
        self.says(1, epoch, "master,failover_in_progress");
        let named = if tells_name {
            list(&["10.0.0.1", &port.to_string()])
        } else {
            "-NOPERM this user has no permissions to run the 'sentinel|get-master-addr-by-name' command\r\n"
                .to_owned()
        };
        self.says.lock().unwrap().as_mut().unwrap().named = named;
    }

    fn is_silent(&self) {
        *self.says.lock().unwrap() = None;
    }
}

/// Three sentinels that agree, and a process that asks them.
async fn site() -> ([Sentinel; 3], Dialer, Arc<Topology>) {
    let sentinels = [Sentinel::start().await, Sentinel::start().await, Sentinel::start().await];
    sentinels.iter().for_each(|one| one.says(1, 5, "master"));
    let hosts = sentinels.iter().map(|one| ("127.0.0.1", one.port));
    let (dialer, topology) = asking(RedisConfig::sentinel(hosts, "main").unwrap());
    (sentinels, dialer, topology)
}

/// A process that asks the sentinels or nodes of `config`.
fn asking(config: RedisConfig) -> (Dialer, Arc<Topology>) {
    let config = Arc::new(config.timeout(Duration::from_millis(400)).unwrap());
    let keyspace = Keyspace::new("ha", &Name::parse("n").unwrap());
    let topology = Arc::new(Topology::new(&config, keyspace.state()));
    let runtime = Arc::new(TokioRuntime::current().unwrap());
    (Dialer { config, runtime, resolver: ha_core::backend::Resolver::default() }, topology)
}

/// Asks as a process does that is connected, once every three seconds.
async fn check(topology: &Topology, dialer: &Dialer) {
    // It was not asked just before.
    super::lock(&topology.known).asked = None;
    topology.check(dialer).await;
}

async fn port(topology: &Topology, dialer: &Dialer) -> Result<String, Failure> {
    // What was told just before counts as well.
    tokio::time::sleep(FRESH * 2).await;
    Ok(topology.find(dialer).await?.address.to_string())
}

#[tokio::test]
async fn the_latest_failover_counts_and_the_old_primary_is_left_by_all_sessions() {
    let (sentinels, dialer, topology) = site().await;
    let before = topology.find(&dialer).await.unwrap();
    let connection = before.connection();
    sentinels[0].is_silent();
    assert_eq!(port(&topology, &dialer).await.unwrap(), "10.0.0.1:1");
    assert!(!connection.is_cancelled());
    sentinels[1].says(2, 6, "master");
    assert_eq!(port(&topology, &dialer).await.unwrap(), "10.0.0.1:2");
    assert!(connection.is_cancelled());
}

#[tokio::test]
async fn a_process_is_not_talked_back_by_a_sentinel_that_has_missed_a_failover() {
    let (sentinels, dialer, topology) = site().await;
    sentinels.iter().for_each(|one| one.says(2, 6, "master"));
    assert_eq!(port(&topology, &dialer).await.unwrap(), "10.0.0.1:2");
    sentinels[0].says(1, 5, "master");
    sentinels[1].is_silent();
    sentinels[2].is_silent();
    assert_eq!(port(&topology, &dialer).await.unwrap_err().kind, FailureKind::NotSent);
    // All of them were told anew, and count from the beginning.
    sentinels.iter().for_each(|one| one.says(1, 0, "master"));
    let mut found = port(&topology, &dialer).await;
    for _ in 0..20 {
        if found.is_ok() {
            break;
        }
        found = port(&topology, &dialer).await;
    }
    assert_eq!(found.unwrap(), "10.0.0.1:1");
}

#[tokio::test]
async fn a_new_process_does_not_believe_a_lone_sentinel_that_was_reset() {
    for (replicas, others, is_believed) in [("0", "2", false), ("1", "0", false), ("2", "2", true)] {
        let (sentinels, dialer, topology) = site().await;
        sentinels[0].says_with(1, 5, "master", replicas, others);
        sentinels[1..].iter().for_each(Sentinel::is_silent);
        assert_eq!(topology.find(&dialer).await.is_ok(), is_believed, "{replicas} replicas, {others} others");
    }
}

#[tokio::test]
async fn the_sentinel_that_leads_a_failover_sends_no_process_to_the_old_primary() {
    for tells_name in [true, false] {
        let (sentinels, dialer, topology) = site().await;
        sentinels[0].leads(2, 6, tells_name);
        sentinels[1..].iter().for_each(|one| one.says(2, 6, "master"));
        for _ in 0..20 {
            assert_eq!(port(&topology, &dialer).await.unwrap(), "10.0.0.1:2", "{tells_name}");
        }
    }
}

#[tokio::test]
async fn a_process_leaves_the_old_primary_also_if_the_leader_of_the_failover_told_it_first() {
    for tells_name in [true, false] {
        let (sentinels, dialer, topology) = site().await;
        let before = topology.find(&dialer).await.unwrap().connection();
        sentinels[0].leads(2, 6, tells_name);
        sentinels[1..].iter().for_each(Sentinel::is_silent);
        // One of three is asked, by chance.
        for _ in 0..if tells_name { 50 } else { 5 } {
            if !before.is_cancelled() {
                check(&topology, &dialer).await;
            }
        }
        assert_eq!(before.is_cancelled(), tells_name, "only its name tells so");
        sentinels.iter().for_each(|one| one.says(2, 6, "master"));
        check(&topology, &dialer).await;
        assert!(before.is_cancelled(), "{tells_name}");
        assert_eq!(port(&topology, &dialer).await.unwrap(), "10.0.0.1:2");
    }
}

#[tokio::test]
async fn a_primary_that_all_sentinels_were_told_anew_is_gone_to_without_a_failover() {
    let (sentinels, dialer, topology) = site().await;
    let before = topology.find(&dialer).await.unwrap().connection();
    sentinels[..2].iter().for_each(|one| one.says(2, 5, "master"));
    for _ in 0..5 {
        check(&topology, &dialer).await;
    }
    assert!(!before.is_cancelled(), "one of them was not told yet");
    sentinels[2].says(2, 5, "master");
    check(&topology, &dialer).await;
    assert!(before.is_cancelled());
}

#[tokio::test]
async fn most_sentinels_have_to_vouch_for_a_primary_and_none_may_know_better() {
    let (sentinels, dialer, topology) = site().await;
    let primary = topology.find(&dialer).await.unwrap();
    assert!(topology.vouch(&dialer, &primary).await);
    sentinels[0].is_silent();
    assert!(topology.vouch(&dialer, &primary).await);
    sentinels[0].says(2, 6, "master");
    assert!(!topology.vouch(&dialer, &primary).await, "it was replaced");
    sentinels[0].is_silent();
    sentinels[1].says(1, 5, "s_down,master");
    assert!(!topology.vouch(&dialer, &primary).await, "one of three");
    sentinels[1].is_silent();
    sentinels[2].says_with(1, 5, "master", "2", "0");
    assert!(!topology.vouch(&dialer, &primary).await, "it has begun anew, and knows no other one");
}

#[tokio::test]
async fn a_sentinel_that_stays_silent_delays_only_the_first_vote() {
    let (sentinels, mut dialer, topology) = site().await;
    let primary = topology.find(&dialer).await.unwrap();
    sentinels[0].is_silent();
    assert!(topology.vouch(&dialer, &primary).await);
    dialer.config = Arc::new(RedisConfig::clone(&dialer.config).timeout(Duration::from_secs(60)).unwrap());
    let vote = tokio::time::timeout(Duration::from_secs(20), topology.vouch(&dialer, &primary));
    assert!(vote.await.expect("the vote has waited for the silent sentinel"));
}

#[tokio::test]
async fn a_replica_is_missed_until_every_sentinel_has_forgotten_it() {
    let (sentinels, dialer, topology) = site().await;
    let primary = topology.find(&dialer).await.unwrap();
    // One more than sentinels know of.
    primary.saw_replicas(3, dialer.runtime.now());
    for (sentinel, left) in sentinels.iter().zip([3, 3, 2]) {
        sentinel.says_with(1, 5, "master", "1", "2");
        assert!(topology.vouch(&dialer, &primary).await);
        assert_eq!(primary.replicas(), left);
    }
    sentinels.iter().for_each(|one| one.says_with(1, 5, "master", "0", "2"));
    assert!(topology.vouch(&dialer, &primary).await);
    assert_eq!(primary.replicas(), 2, "they have just begun anew");
}

#[tokio::test]
async fn a_program_that_followed_for_a_while_is_not_missed_for_ever() {
    let (_sentinels, dialer, topology) = site().await;
    let primary = topology.find(&dialer).await.unwrap();
    let now = dialer.runtime.now();
    primary.saw_replicas(3, now);
    assert!(topology.vouch(&dialer, &primary).await);
    assert_eq!(primary.replicas(), 3, "sentinels may not have heard of a new replica yet");
    primary.saw_replicas(3, now - Duration::from_secs(60));
    assert!(topology.vouch(&dialer, &primary).await);
    assert_eq!(primary.replicas(), 2);
}

/// The only primary of a cluster, which has a replica and says that it is well.
async fn only_primary() -> u16 {
    let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let nodes = format!(
        "aa 127.0.0.1:{port}@1 myself,master - 0 0 1 connected 0-16383\nbb 127.0.0.1:1@1 slave aa 0 0 1 connected\n"
    );
    let slots = format!("*1\r\n*3\r\n:0\r\n:16383\r\n*3\r\n$-1\r\n:{port}\r\n$2\r\naa\r\n");
    let answer = format!("{slots}${}\r\n{nodes}\r\n", nodes.len());
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut asked = Vec::new();
            while !asked.ends_with(b"NODES\r\n") {
                stream.read_buf(&mut asked).await.unwrap();
            }
            stream.write_all(answer.as_bytes()).await.unwrap();
            // Until it was read there.
            stream.read_buf(&mut asked).await.ok();
        }
    });
    port
}

#[tokio::test]
async fn the_only_primary_of_a_cluster_does_not_vouch_for_itself() {
    let config = RedisConfig::cluster([("127.0.0.1", only_primary().await)]).unwrap();
    let (dialer, topology) = asking(config);
    let primary = topology.find(&dialer).await.unwrap();
    assert_eq!(primary.replicas(), 1);
    assert!(!topology.vouch(&dialer, &primary).await, "an operator may have let the replica take over");
}

#[tokio::test]
async fn sessions_that_connect_at_once_share_one_question() {
    let (sentinels, dialer, topology) = site().await;
    let dialer = Arc::new(dialer);
    let finding = (0..20).map(|_| {
        let (topology, dialer) = (Arc::clone(&topology), Arc::clone(&dialer));
        tokio::spawn(async move { topology.find(&dialer).await.unwrap().address.to_string() })
    });
    for found in finding.collect::<Vec<_>>() {
        assert_eq!(found.await.unwrap(), "10.0.0.1:1");
    }
    assert!(sentinels.iter().all(|one| one.asked.load(Ordering::SeqCst) <= 1));
}

#[tokio::test]
async fn the_next_address_has_its_turn_until_an_attempt_to_connect_succeeds() {
    let (dialer, topology) = asking(RedisConfig::new("redis.invalid", 6379));
    let primary = topology.find(&dialer).await.unwrap();
    let (fails, succeeds) = (|turn| ready(Err::<u64, u64>(turn)), |turn| ready(Ok::<u64, u64>(turn)));
    assert_eq!(primary.in_turn(40, fails).await, Err(40));
    assert_eq!(primary.in_turn(7, fails).await, Err(41));
    let hangs = primary.in_turn(7, |_| pending::<Result<(), ()>>());
    assert!(tokio::time::timeout(Duration::ZERO, hangs).await.is_err());
    assert_eq!(primary.in_turn(7, succeeds).await, Ok(43));
    assert_eq!(primary.in_turn(7, succeeds).await, Ok(7));
}
