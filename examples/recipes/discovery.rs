//! Service discovery: workers publish the models that they serve, and a router follows them.
#![expect(clippy::print_stdout, reason = "an example prints what happens")]

use std::time::Duration;

use ha::registry::Watch;

#[tokio::main]
async fn main() -> Result<(), ha::Error> {
    // With a store on the network, these would be three processes. An observer only reads.
    let first = ha::builder().node("box-1").connect("memory:").await?;
    let second = ha::builder().node("box-2").connect("memory:").await?;
    let router = ha::builder().observer().connect("memory:").await?;

    println!("box-1 serves two models");
    let models = [("models/small", "10.0.0.1:8000"), ("models/large", "10.0.0.1:8001")];
    first.registry("services")?.publish_all(models).await?;
    let mut routes = router.registry("services")?.watch("models/");
    show_change(&mut routes).await?;

    println!("box-2 serves one of them too");
    second.registry("services")?.publish("models/small", "10.0.0.2:8000").await?;
    show_change(&mut routes).await?;

    // The entries of a node that crashes vanish too, once its session has expired.
    println!("box-1 stops");
    first.shutdown(Duration::from_secs(5)).await?;
    show_change(&mut routes).await?;

    for node in [second, router] {
        node.shutdown(Duration::from_secs(5)).await?;
    }
    Ok(())
}

/// Waits for the next change, and prints what a router would do.
async fn show_change(routes: &mut Watch) -> Result<(), ha::Error> {
    let Some(change) = routes.next().await else { return Ok(()) };
    for entry in &change.published {
        println!("  add {} at {}", entry.key(), entry.text()?);
    }
    for entry in &change.withdrawn {
        println!("  remove {} at {}", entry.key(), entry.text()?);
    }
    Ok(())
}
