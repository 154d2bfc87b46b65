//! A result tracker: two nodes load the same executions, and poll each until it has ended.
#![expect(clippy::print_stdout, reason = "an example prints what happens")]

use std::time::Duration;

use ha::work_set::Attempt;
use ha::{Error, Failure};

/// Executions in another system, and the poll at which each has ended.
const EXECUTIONS: [(&str, u32); 3] = [("backup", 3), ("deploy", 2), ("ping", 1)];

#[tokio::main]
async fn main() -> Result<(), Error> {
    // With a store on the network, these would be two processes.
    tokio::try_join!(track("box-1"), track("box-2"))?;
    println!("all executions have ended");
    Ok(())
}

async fn track(name: &str) -> Result<(), Error> {
    let node = ha::builder().node(name).connect("memory:").await?;
    // A node keeps its executions between their polls, so a poll costs the store nothing.
    let executions = node.work_set::<u32>("executions")?.keep(10_000);
    for (id, polls) in EXECUTIONS {
        // Adding a known id changes nothing, so each node can load all of them at its start.
        if executions.add(id, &polls).await?.is_new() {
            println!("{name} adds {id}");
        }
    }
    let stop = async {
        executions.wait_drained().await?;
        node.shutdown(Duration::from_secs(5)).await
    };
    tokio::try_join!(executions.run_with(1, name, poll), stop)?;
    Ok(())
}

/// Polls one execution. If this node crashes, another one continues with it.
async fn poll(name: &str, execution: Attempt<u32>) -> Result<(), Failure> {
    tokio::time::sleep(Duration::from_millis(100)).await; // A real tracker would send a request.
    if execution.number() < *execution.item() {
        println!("{name}: {} is still running", execution.id());
        // This postpones the item, and does not count as a failure.
        return Err(Failure::retry_after(Duration::from_millis(300), "still running"));
    }
    println!("{name}: {} has ended", execution.id());
    Ok(())
}
