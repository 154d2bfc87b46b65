//! One of three endpoints fails, each time in another way. Only the log shows it.

use std::time::{Duration, Instant};

use ha_conformance::history::{Event, Recipe};
use ha_conformance::servers::holder::Work;
use ha_conformance::servers::{Direction, Proxy};
use ha_conformance::{InTime, timed_out};
use ha_core::Coordinator;

use super::Test;
use super::site;
use super::site::TESTBED;

pub(crate) const TESTS: &[Test] = &[
    ("endpoints::an_endpoint_that_refuses_costs_no_error", refuses),
    ("endpoints::an_endpoint_that_accepts_and_hangs_costs_no_error", hangs),
    ("endpoints::an_endpoint_that_answers_garbage_costs_no_error", talks_nonsense),
    ("endpoints::an_endpoint_that_cuts_in_the_middle_of_a_frame_costs_no_error", cuts),
    ("endpoints::an_endpoint_that_is_slow_costs_no_grant", is_slow),
    ("endpoints::a_node_that_is_cut_off_from_all_stops_before_the_next_one_begins_and_comes_back", cut_off),
];

fn refuses() {
    works_past(Proxy::cut);
}

fn hangs() {
    works_past(|proxy| {
        proxy.hold(Direction::ToServer);
        proxy.hold(Direction::ToClient);
    });
}

fn talks_nonsense() {
    works_past(|proxy| proxy.answer("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"));
}

fn cuts() {
    works_past(|proxy| proxy.reset_after(Direction::ToClient, 50));
}

fn is_slow() {
    works_past(|proxy| proxy.delay(Duration::from_millis(300), Duration::from_millis(100)));
}

fn cut_off() {
    let etcd = site::cluster();
    let ways: Vec<Proxy> =
        etcd.members().iter().map(|member| Proxy::start(member.client_address())).collect();
    let hosts: Vec<String> = ways.iter().map(|way| way.address().to_string()).collect();
    let scene = TESTBED.scene(&etcd);
    let mut first =
        scene.start_at(&format!("etcd://{}", hosts.join(",")), "first", Work::hold(Recipe::Mutex, "kept"));
    first.wait_for_grant(1, site::LONG);
    let mut second = scene.start("second", 1, Work::hold(Recipe::Mutex, "kept"));
    second.wait_for("waiting", 1, site::LONG, |event| matches!(event, Event::Asked { .. }));
    let fault = scene.fault("cut a node off", Some("first"));
    for way in &ways {
        way.hold(Direction::ToServer);
        way.hold(Direction::ToClient);
    }
    second.wait_for_grant(1, site::LONG);
    first.wait_for_loss(site::LONG);
    ways.iter().for_each(Proxy::heal);
    scene.healed(fault);
    second.end();
    first.wait_for_grant(2, site::LONG);
    TESTBED.end(&scene, &mut [first]);
}

/// Breaks each endpoint in turn: first before a node connects, and then while it is used.
fn works_past(break_it: impl Fn(&Proxy)) {
    let etcd = site::cluster();
    let ways: Vec<Proxy> =
        etcd.members().iter().map(|member| Proxy::start(member.client_address())).collect();
    let hosts: Vec<String> = ways.iter().map(|way| way.address().to_string()).collect();
    let url = format!("etcd://{}", hosts.join(","));
    site::runtime().block_on(async {
        for broken in &ways {
            break_it(broken);
            let fresh = node(&url, "fresh").await;
            take(&fresh).await;
            broken.heal();
            drop(fresh.shutdown(Duration::from_secs(5)).await);
        }
        let node = node(&url, "lasting").await;
        let kept = node.mutex("kept").unwrap().acquire().await.unwrap();
        for broken in &ways {
            take(&node).await;
            break_it(broken);
            for _ in 0..5 {
                take(&node).await;
            }
            tokio::time::sleep(site::TTL).await;
            assert!(kept.is_valid(), "what was held before is lost");
            broken.heal();
        }
        kept.release().await.unwrap();
        node.shutdown(Duration::from_secs(10)).await.unwrap();
    });
}

async fn node(url: &str, name: &str) -> Coordinator {
    let builder = Coordinator::builder(site::connect(url)).namespace(site::NAMESPACE).node(name);
    builder.ttl(site::TTL).connect().await.unwrap()
}

/// Takes and releases a lock, which has to work within a few attempts at members.
async fn take(node: &Coordinator) {
    let begun = start();
    let guard = node.mutex("work").unwrap().acquire_timeout(site::LONG).await.in_time();
    guard.release().await.unwrap();
    let took = start().duration_since(begun);
    if took >= Duration::from_secs(15) {
        timed_out(format!("it took {took:?}"));
    }
}

#[expect(clippy::disallowed_methods, reason = "a bound on what a user waits")]
fn start() -> Instant {
    Instant::now()
}
