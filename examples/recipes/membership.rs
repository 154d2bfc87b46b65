//! Group membership: a router follows which API nodes can take requests.
#![expect(clippy::print_stdout, reason = "an example prints what happens")]

use std::time::Duration;

use ha::group::{Group, Profile};

#[tokio::main]
async fn main() -> Result<(), ha::Error> {
    // With a store on the network, these would be three processes. An observer only reads.
    let first = ha::builder().node("box-1").connect("memory:").await?;
    let second = ha::builder().node("box-2").connect("memory:").await?;
    let router = ha::builder().observer().connect("memory:").await?;
    let api = router.group("api")?;

    println!("box-1 joins, and box-2 joins but still warms up");
    let serving = first.group("api")?.join(Profile::new().address("10.0.0.1:8080")).await?;
    let warming = second.group("api")?.join(Profile::new().address("10.0.0.2:8080").ready(false)).await?;
    show_routes(&api, 1).await?;

    println!("box-2 is ready");
    warming.set_ready(true).await?;
    show_routes(&api, 2).await?;

    // A node that crashes leaves too, once its session has expired.
    println!("box-1 leaves");
    serving.leave().await?;
    show_routes(&api, 1).await?;

    warming.leave().await?;
    for node in [first, second, router] {
        node.shutdown(Duration::from_secs(5)).await?;
    }
    Ok(())
}

/// Waits until `count` members are available, and prints their addresses.
async fn show_routes(api: &Group, count: usize) -> Result<(), ha::Error> {
    let view = api.wait_until(|view| view.available().count() == count).await?;
    let addresses: Vec<&str> = view.available().filter_map(|member| member.address.as_deref()).collect();
    println!("  requests go to {addresses:?}");
    Ok(())
}
