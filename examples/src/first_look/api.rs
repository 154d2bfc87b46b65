//! Group membership: API nodes join with their address and readiness, and a router sends each
//! request to a member that can serve it.
//!
//! One node crashes. The router's view drops it after its ttl, and requests go to the other nodes.
//! The router also avoids a node that an operator drains, and a node that reports not ready.
#![expect(clippy::print_stdout, reason = "a program that talks to its reader")]

use std::sync::Arc;
use std::time::Duration;

use ha::group::{Change, Group, Membership, Profile, Status, View};
use ha::runtime::IoThread;
use ha::{Coordinator, Error};

const TTL: Duration = Duration::from_secs(1);
/// The timeout of each wait. Every event here occurs within little more than a ttl.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The state of one API node, which would be a process in a real deployment.
struct Api {
    membership: Membership,
    /// The thread that renews the node's session. Stopping it simulates a crash.
    thread: IoThread,
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    // With a store on the network, these nodes would be processes. Only the URL would differ.
    let node = connect("router").await?;
    let router = node.group("api")?;
    tokio::spawn(print_changes(router.clone()));
    let mut nodes = Vec::new();
    for number in 1..=3 {
        nodes.push(start(number).await?);
    }
    expect(&router, "all are starting", |view| view.len() == 3 && view.available().count() == 0).await?;
    for api in &nodes {
        api.membership.set_ready(true).await?;
    }
    route(&router, &["box-1", "box-2", "box-3"]).await?;

    println!("-- box-1 dies");
    let dead = nodes.remove(0);
    dead.thread.stop();
    route(&router, &["box-2", "box-3"]).await?;

    println!("-- an operator drains box-2");
    router.set_status("box-2", Status::Drained).await?;
    route(&router, &["box-3"]).await?;
    router.set_status("box-2", Status::Active).await?;

    println!("-- box-3 is busy with something else");
    nodes[1].membership.update(|profile| profile.ready(false).state("reloading")).await?;
    route(&router, &["box-2"]).await?;

    println!("-- box-3 leaves");
    nodes.remove(1).membership.leave().await?;
    expect(&router, "box-2 is left alone", |view| view.members().map(|m| m.node.as_str()).eq(["box-2"]))
        .await?;
    println!("done");
    node.shutdown(TTL).await
}

async fn connect(node: &str) -> Result<Coordinator, Error> {
    ha::builder().namespace("example").node(node).ttl(TTL).connect("memory:api").await
}

/// Starts an API node, which is not ready at first.
async fn start(number: u16) -> Result<Api, Error> {
    let thread = IoThread::start()?;
    let node = ha::builder().namespace("example").node(format!("box-{number}")).ttl(TTL);
    let node = node.runtime(Arc::new(thread.runtime())).connect("memory:api").await?;
    let address = format!("10.0.0.{number}:8080");
    let profile = Profile::new().address(address).role("rest").label("version", "1.4").ready(false);
    let membership = node.group("api")?.join(profile.state("starting")).await?;
    // Keep the coordinator alive, because the membership alone does not.
    tokio::spawn(async move {
        std::future::pending::<()>().await;
        drop(node);
    });
    Ok(Api { membership, thread })
}

/// Prints each change of the router's view.
async fn print_changes(router: Group) {
    let mut changes = router.changes();
    while let Some(change) = changes.next().await {
        match change {
            Change::Joined(member) => {
                println!("{} joined at {}", member.node, member.address.as_deref().unwrap_or("?"))
            }
            Change::Left(member) => println!("{} left", member.node),
            Change::Updated(member) => println!("{} can serve: {}", member.node, member.is_available()),
            Change::Restarted { member, .. } => println!("{} restarted", member.node),
            Change::Resynced(view) => println!("the group has {} members", view.len()),
            _ => {}
        }
    }
}

/// Waits until exactly `nodes` can serve, then sends requests to them in turn.
async fn route(router: &Group, nodes: &[&str]) -> Result<(), Error> {
    let can_serve =
        |view: &View| view.available().map(|member| member.node.as_str()).eq(nodes.iter().copied());
    let view = expect(router, &format!("{nodes:?} can serve"), can_serve).await?;
    let targets: Vec<_> = view.available().filter_map(|member| member.address.as_deref()).collect();
    for (request, target) in (1..=4).zip(targets.iter().cycle()) {
        println!("request {request} goes to {target}");
    }
    Ok(())
}

async fn expect(router: &Group, what: &str, wanted: impl FnMut(&View) -> bool) -> Result<View, Error> {
    let waiting = tokio::time::timeout(TIMEOUT, router.wait_until(wanted));
    waiting.await.unwrap_or_else(|_| {
        Err(Error::new(ha::ErrorKind::Timeout, "wait for the view")
            .on(what)
            .because("it did not reach that state"))
    })
}
