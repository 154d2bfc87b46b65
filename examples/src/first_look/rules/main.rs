//! An election with fenced writes: the leader of three nodes emits timer ticks and dies. No tick is
//! missed or emitted twice.
#![expect(clippy::print_stdout, reason = "a program that talks to its reader")]

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ha::runtime::IoThread;
use ha::spi::Page;
use ha::store::Documents;
use ha::{Coordinator, Error, ErrorKind};
use ha_examples::rules::{self, Rule, TIMERS, Tick};

const TTL: Duration = Duration::from_secs(1);
const A_WHILE: Duration = Duration::from_millis(1_500);
/// A page size above the number of ticks in one run.
const ALL: usize = 1_000;

#[tokio::main]
async fn main() -> Result<(), Error> {
    // With a store on the network, these nodes would be processes. Only the URL would differ.
    let reader = ha::builder().namespace("rules").node("reader").ttl(TTL).connect("memory:rules").await?;
    let mut threads = BTreeMap::new();
    for name in ["box-1", "box-2", "box-3"] {
        threads.insert(name.to_owned(), start(name).await?);
    }
    let leader = leader(&reader, None).await?;
    tokio::time::sleep(A_WHILE).await;
    println!("-- {leader} dies");
    if let Some(thread) = threads.remove(&leader) {
        thread.stop();
    }
    let successor = self::leader(&reader, Some(&leader)).await?;
    tokio::time::sleep(A_WHILE).await;
    let ticks = ticks(&reader.store().documents(TIMERS)?).await?;
    check(&ticks)?;
    println!("{} ticks, by {leader} and {successor}: none is missing, none was emitted twice", ticks.len());
    reader.shutdown(TTL).await
}

/// Starts a node. Stopping the returned thread simulates its crash.
async fn start(name: &str) -> Result<IoThread, Error> {
    let thread = IoThread::start()?;
    let runtime = Arc::new(thread.runtime());
    let node = ha::builder().namespace("rules").node(name).ttl(TTL).runtime(runtime.clone());
    let node = node.connect("memory:rules").await?;
    let rules =
        vec![Rule::new("cpu", Duration::from_millis(100)), Rule::new("disk", Duration::from_millis(250))];
    tokio::spawn(rules::serve(node, rules, runtime));
    Ok(thread)
}

/// Waits for a leader that is not `other`, and returns its name.
async fn leader(node: &Coordinator, other: Option<&str>) -> Result<String, Error> {
    let mut leaders = node.election(TIMERS)?.observe();
    while let Some(seen) = leaders.next().await {
        if let ha::election::Observation::Leader(leader) = seen
            && Some(leader.node.as_str()) != other
        {
            println!("{} emits the ticks, in term {}", leader.node, leader.term);
            return Ok(leader.node);
        }
    }
    Err(Error::new(ErrorKind::Closed, "wait for a leader"))
}

/// Lists all ticks, ordered by number and rule.
async fn ticks(all: &Documents<Tick>) -> Result<Vec<Tick>, Error> {
    let listing = all.entries().list(Page::by_name(ALL)).await?;
    listing.entries().iter().map(|entry| Ok(all.decode(entry)?.into_value())).collect()
}

/// Checks that each rule has the ticks 1, 2, 3, … without a gap or a duplicate.
fn check(ticks: &[Tick]) -> Result<(), Error> {
    let mut last: BTreeMap<&str, u64> = BTreeMap::new();
    for tick in ticks {
        let last = last.entry(&tick.rule).or_default();
        *last += 1;
        if tick.number != *last {
            let error = Error::new(ErrorKind::Corrupt, "count the ticks").on(&tick.rule);
            return Err(
                error.because(format_args!("tick {last} is missing, or {} is there twice", tick.number))
            );
        }
    }
    Ok(())
}
