//! Rounds of faults, for the real program and for its broken variants.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use ha_postgres::plan::Plan;
use rustix::process::Signal;
use tokio::time::Instant;

use crate::clients::{Clients, Kind, Verdict};
use crate::hosts::{Site, TTL, index_of, until};

/// A fault. It affects the primary's host, unless its name says otherwise.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Fault {
    /// One replica has received nothing for a while when the host dies.
    KillWhileAReplicaLags,
    Switch,
    Cut,
    Freeze,
    Kill,
    /// The server keeps running.
    KillKeeper,
    /// The server keeps running, and the proxy resumes with its clients still connected.
    FreezeKeeperAndProxy,
    FreezeServer,
    KillServer,
    KillReplica,
    Drain,
}

const FAULTS: [Fault; 11] = [
    Fault::KillWhileAReplicaLags,
    Fault::Switch,
    Fault::Cut,
    Fault::Freeze,
    Fault::Kill,
    Fault::KillKeeper,
    Fault::FreezeKeeperAndProxy,
    Fault::FreezeServer,
    Fault::KillServer,
    Fault::KillReplica,
    Fault::Drain,
];

/// The number of rounds in the short test selection.
const FEW: usize = 4;

pub(crate) async fn no_acknowledged_row_is_lost_and_one_server_acknowledges(logs: &Path) {
    let usual = if std::env::var_os("HA_TEST_ALL").is_some() { FAULTS.len() } else { FEW };
    let rounds = std::env::var(crate::ROUNDS).map_or(usual, |rounds| rounds.parse().unwrap());
    let (mut site, clients) = start(logs, None).await;
    let mut gaps = BTreeMap::<Fault, Vec<Duration>>::new();
    for (number, fault) in FAULTS.into_iter().cycle().take(rounds).enumerate() {
        let gap = round(&mut site, &clients, fault, number / FAULTS.len()).await;
        eprintln!("round {}: {fault:?}, {gap:.1?} without a write", number + 1);
        gaps.entry(fault).or_default().push(gap);
    }
    assert_eq!(clients.judge(&site).await, Verdict::default());
    let count = |text| site.hosts.iter().map(|host| host.log("keeper").matches(text).count()).sum::<usize>();
    let (rewinds, copies) = (count("is rewound"), count("the old data is in"));
    assert!(rewinds > copies, "an old primary comes back by a rewind, not by a copy");
    eprintln!("{rewinds} rewinds, {copies} copies; without a write, at a ttl of {TTL}:");
    for (fault, mut gaps) in gaps {
        gaps.sort();
        eprintln!("  {fault:?}: median {:.1?}, most {:.1?}", gaps[gaps.len() / 2], gaps[gaps.len() - 1]);
    }
}

pub(crate) async fn the_judge_catches_a_proxy_that_does_not_cut(logs: &Path) {
    let (mut site, clients) = start(logs, Some("proxy")).await;
    let plan = site.whole().await;
    clients.are_served(&site).await;
    let host = &mut site.hosts[index_of(&plan.primary)];
    host.cable("down");
    is_replaced(&clients, &plan).await;
    host.cable("up");
    let verdict = clients.judge(&site).await;
    assert!(verdict.stale_reads > 0);
    assert_eq!((verdict.lost_rows, verdict.second_primary), (0, 0), "the standbys alone protect the writes");
}

pub(crate) async fn the_judge_catches_a_sentinel_that_promotes_a_replica_which_lags(logs: &Path) {
    let (mut site, clients) = start(logs, Some("sentinel")).await;
    round(&mut site, &clients, Fault::KillWhileAReplicaLags, 0).await;
    assert!(clients.judge(&site).await.lost_rows > 0);
}

async fn start(logs: &Path, broken: Option<&'static str>) -> (Site, Arc<Clients>) {
    let site = Site::start(logs, broken).await;
    site.says("init db-1", "db-1 becomes the primary").await;
    let clients = Clients::start(&site).await;
    clients.are_served(&site).await;
    (site, clients)
}

/// Injects the fault, waits until clients are served without the affected host, and repairs it.
/// Returns the longest time without a write.
async fn round(site: &mut Site, clients: &Clients, fault: Fault, turn: usize) -> Duration {
    let (plan, since) = (site.whole().await, Instant::now());
    let replica = index_of(plan.standbys.iter().nth(turn % 2).unwrap());
    let (primary, replica_name) = (index_of(&plan.primary), site.hosts[replica].name);
    let lag = format!("to {} ipproto tcp sport 5432 blackhole", site.hosts[replica].ip);
    let host = &mut site.hosts[if fault == Fault::KillReplica { replica } else { primary }];
    match fault {
        Fault::KillWhileAReplicaLags => {
            host.ip(&format!("rule add {lag}"));
            clients.get("writes that one replica lacks", 5, |answer| answer.kind == Kind::Write).await;
            host.die();
        }
        Fault::Kill | Fault::KillReplica => host.die(),
        Fault::Cut => host.cable("down"),
        Fault::Freeze => host.signal(Signal::STOP, ""),
        Fault::KillKeeper => drop(host.parts.remove("keeper")),
        Fault::FreezeKeeperAndProxy => {
            ["keeper", "proxy"].iter().for_each(|it| host.parts.get_mut(it).unwrap().stop())
        }
        Fault::FreezeServer => host.signal(Signal::STOP, "postgres"),
        Fault::KillServer => host.signal(Signal::KILL, "postgres"),
        Fault::Switch => {
            site.says(&format!("switch {replica_name}"), &format!("{replica_name} is the")).await
        }
        Fault::Drain => {
            until("the drain", async || site.console.steer().drain(&plan.primary).await.ok().map(drop)).await
        }
    }
    if fault == Fault::KillReplica {
        site.plan("the replica is dropped", |plan| !plan.candidates.contains(replica_name)).await;
    } else if fault != Fault::KillServer {
        is_replaced(clients, &plan).await;
    }
    let host = &mut site.hosts[if fault == Fault::KillReplica { replica } else { primary }];
    match fault {
        Fault::KillWhileAReplicaLags => {
            host.ip(&format!("rule delete {lag}"));
            host.boot();
        }
        Fault::Kill | Fault::KillReplica => host.boot(),
        Fault::Cut => host.cable("up"),
        Fault::KillKeeper => host.start("keeper"),
        Fault::Freeze | Fault::FreezeKeeperAndProxy | Fault::FreezeServer => host.signal(Signal::CONT, ""),
        Fault::Drain => {
            until("the undrain", async || site.console.steer().undrain(&plan.primary).await.ok().map(drop))
                .await
        }
        Fault::Switch | Fault::KillServer => {}
    }
    site.whole().await;
    clients.are_served(site).await;
    clients.longest_gap(since)
}

/// Waits until a new primary has served long enough to reveal an old one that still answers.
async fn is_replaced(clients: &Clients, old: &Plan) {
    let is_later = |timeline| Some(timeline) > old.timeline;
    clients.get("a new primary", 20, |answer| answer.kind == Kind::Write && is_later(answer.server.0)).await;
}
