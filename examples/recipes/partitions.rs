//! Partitions: each of four sensors runs on one node, and they move as nodes come and go.
#![expect(clippy::print_stdout, reason = "an example prints what happens")]

use std::time::Duration;

use ha::partition::Partition;
use ha::{Error, Failure, Grant};
use tokio::time::sleep;

const SECOND: Duration = Duration::from_secs(1);

#[tokio::main]
async fn main() -> Result<(), Error> {
    // With a store on the network, these would be two processes.
    tokio::try_join!(member("box-1", Duration::ZERO), member("box-2", 2 * SECOND))?;
    Ok(())
}

/// Joins after `delay`, and runs its share of the sensors for four seconds.
async fn member(name: &str, delay: Duration) -> Result<(), Error> {
    sleep(delay).await;
    println!("{name} joins");
    let node = ha::builder().node(name).connect("memory:").await?;
    let sensors = node.partitions("sensors", 4)?.drain_at_shutdown();
    let stop = async {
        sleep(4 * SECOND).await;
        println!("{name} shuts down");
        node.shutdown(5 * SECOND).await
    };
    tokio::try_join!(sensors.run_with(name, poll), stop)?;
    Ok(())
}

/// Runs once for each partition that this node owns. A lost session drops it.
async fn poll(name: &str, sensor: Partition, grant: Grant) -> Result<(), Failure> {
    println!("  {name} starts sensor {}, token {}", sensor.id(), grant.token());
    while !sensor.is_revoked() {
        sleep(SECOND / 10).await; // A real service would read the sensor here.
    }
    // The grant is still valid, so save a checkpoint here. The next owner waits until this returns.
    println!("  {name} hands over sensor {}", sensor.id());
    Ok(())
}
