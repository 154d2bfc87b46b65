//! Leader election: one of two nodes works, and the other takes over when it shuts down.
#![expect(clippy::print_stdout, reason = "an example prints what happens")]

use std::time::Duration;

use ha::election::Observation;
use ha::{Error, Failure, Grant};
use tokio::time::sleep;

const SECOND: Duration = Duration::from_secs(1);

#[tokio::main]
async fn main() -> Result<(), Error> {
    // With a store on the network, these would be two processes.
    let first = ha::builder().node("box-1").connect("memory:").await?;
    let second = ha::builder().node("box-2").connect("memory:").await?;
    let (on_first, on_second) = (first.election("timers")?, second.election("timers")?);

    let standby = async {
        // Only for the story: box-2 campaigns after box-1 has won.
        let mut changes = on_second.observe();
        while let Some(change) = changes.next().await {
            if let Observation::Leader(leader) = change {
                println!("box-2 sees that {} leads, and stands by", leader.node);
                break;
            }
        }
        on_second.run_with("box-2", work).await
    };
    let operator = async {
        for node in [&first, &second] {
            sleep(SECOND).await;
            println!("{} shuts down", node.node());
            // A shutdown ends the work and resigns, so the successor need not wait for a timeout.
            node.shutdown(5 * SECOND).await?;
        }
        Ok(())
    };
    tokio::try_join!(on_first.run_with("box-1", work), standby, operator)?;
    Ok(())
}

/// Runs while this node leads, and is dropped when that ends.
async fn work(name: &str, grant: Grant) -> Result<(), Failure> {
    println!("{name} leads, token {}", grant.token());
    loop {
        // Each term has a larger token. Send it along, so that a database can reject an old leader.
        println!("{name} works, token {}", grant.token());
        sleep(SECOND / 3).await;
    }
}
