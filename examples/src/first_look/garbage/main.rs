//! Active-passive work: the active garbage collector dies, and its standby takes over. An object
//! that has not expired survives.
#![expect(clippy::print_stdout, reason = "a program that talks to its reader")]

use std::sync::Arc;
use std::time::Duration;

use ha::runtime::{IoThread, Runtime};
use ha::{Coordinator, Error, ErrorKind};
use ha_examples::garbage::{self, GARBAGE, OBJECTS, Object, Report};

const TTL: Duration = Duration::from_secs(1);
const INTERVAL: Duration = Duration::from_millis(50);
/// The timeout of each wait. Every event here occurs within little more than a ttl.
const TIMEOUT: Duration = Duration::from_secs(10);

#[tokio::main]
async fn main() -> Result<(), Error> {
    // With a store on the network, these nodes would be processes. Only the URL would differ.
    let user = ha::builder().namespace("garbage").node("user").ttl(TTL).connect("memory:garbage").await?;
    let active = start("box-1").await?;
    put(&user, &["a", "b", "c"], 0).await?;
    // The wall clock only timestamps the objects. It never decides ownership.
    let now = u64::try_from(active.runtime().wall_clock().as_millis()).unwrap_or(u64::MAX / 2);
    put(&user, &["kept"], now + 3_600_000).await?;
    collected(&user, 3).await?;
    let standby = start("box-2").await?;

    println!("-- box-1 dies");
    active.stop();
    put(&user, &["d", "e"], 0).await?;
    collected(&user, 5).await?;

    let objects = user.store().documents::<Object>(OBJECTS)?;
    if objects.get("kept").await?.is_none() {
        return Err(Error::new(ErrorKind::Corrupt, "keep an object").on("kept").because("it was collected"));
    }
    println!("what is kept is still there");
    drop(standby);
    user.shutdown(TTL).await
}

/// Starts a collector. Stopping the returned thread simulates its crash.
async fn start(name: &str) -> Result<IoThread, Error> {
    let thread = IoThread::start()?;
    let runtime = Arc::new(thread.runtime());
    let node = ha::builder().namespace("garbage").node(name).ttl(TTL).runtime(runtime.clone());
    tokio::spawn(garbage::serve(node.connect("memory:garbage").await?, INTERVAL, runtime));
    Ok(thread)
}

async fn put(user: &Coordinator, names: &[&str], kept_until_ms: u64) -> Result<(), Error> {
    let objects = user.store().documents::<Object>(OBJECTS)?;
    for name in names {
        let written = objects.create(name, &Object::kept_until(kept_until_ms)).await?;
        if written.done().is_none() {
            println!("{name} exists already");
        }
    }
    println!("{names:?} are stored");
    Ok(())
}

/// Waits until all collectors together have collected `count` objects.
async fn collected(user: &Coordinator, count: u64) -> Result<(), Error> {
    let reports = user.store().documents::<Report>(GARBAGE)?;
    let waiting = async {
        loop {
            if let Some(report) =
                reports.get("report").await?.filter(|report| report.value().collected >= count)
            {
                println!(
                    "{} objects were collected, the last by {}",
                    report.value().collected,
                    report.value().by
                );
                return Ok(());
            }
            tokio::time::sleep(INTERVAL).await;
        }
    };
    let late = || Error::new(ErrorKind::Timeout, "wait for the collectors").because("they collected too few");
    tokio::time::timeout(TIMEOUT, waiting).await.unwrap_or_else(|_| Err(late()))
}
