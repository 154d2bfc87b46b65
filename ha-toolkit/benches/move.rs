//! Measures a move of many items from a file to PostgreSQL and to Redis.
//!
//! `cargo xtask bench move [redis] [postgres]`. Each move runs in a process of its own, so that its
//! peak memory can be read. It is compared with `add_all` of the same items to a new store of that kind.
#![expect(clippy::unwrap_used, clippy::print_stdout, reason = "a benchmark prints, and fails by panicking")]

use std::any::Any;
use std::process::Command;
use std::time::Duration;

use ha::moving::{Endpoint, Mover};
use ha::work_set::Item;
use ha::{Coordinator, StoreUrl};
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::{Folder, need};
use tokio::time::Instant;

const SIZES: [u32; 2] = [100_000, 1_000_000];
const BATCH: u32 = 10_000;
const NAMESPACE: &str = "bench";

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let words = Vec::from_iter(std::env::args().skip(1).filter(|word| !word.starts_with('-')));
    if let [role, from, to] = &words[..]
        && role == "mover"
    {
        return Box::pin(run_mover(from, to)).await;
    }
    let folder = Folder::new("move");
    let files = SIZES.map(|count| format!("local://{}/{count}.db", folder.path().display()));
    for (file, count) in files.iter().zip(SIZES) {
        Box::pin(add(file, count)).await;
    }
    // No node runs on a target, whose tokens count microseconds since 1970 or continue above the base.
    let mut token_base = 1 << 53;
    for store in
        ["postgres", "redis"].into_iter().filter(|it| words.is_empty() || words.iter().any(|word| word == it))
    {
        let [(few, _), (many, megabytes)] = [0, 1].map(|size| measure_move(&files[size], store));
        let (url, _server) = start(store);
        let adding = Box::pin(add(&url, SIZES[1])).await.as_secs_f64();
        println!(
            "{store}: moving takes {few:.1} s and {many:.1} s; adding the larger number takes {adding:.1} s"
        );
        println!("figure {store}_ten_times_the_items {:.1} times target <= 12", many / few);
        println!("figure {store}_move_memory {megabytes} MB target < 200");
        println!("figure {store}_move_against_add {:.2} times target <= 3", many / adding);
        for file in &files {
            assert!(Mover::new(NAMESPACE).unwrap().reopen_above(&endpoint(file), token_base).await.unwrap());
        }
        token_base *= 2;
    }
}

fn start(store: &str) -> (String, Box<dyn Any>) {
    if store == "redis" {
        let redis = need(Redis::builder().start());
        return (format!("redis://{}?first_use=grant", redis.server(0).address()), Box::new(redis));
    }
    let postgres = need(Postgres::start(Postgres::OLDEST, &[]));
    (postgres.url(), Box::new(postgres))
}

fn endpoint(url: &str) -> Endpoint {
    Endpoint::new(ha::config::open(&StoreUrl::parse(url).unwrap()).unwrap())
}

/// Adds `count` items with a payload of 100 bytes.
async fn add(url: &str, count: u32) -> Duration {
    let backend = ha::config::open(&StoreUrl::parse(url).unwrap()).unwrap();
    let node = Coordinator::builder(backend).namespace(NAMESPACE).connect().await.unwrap();
    let (items, began) = (node.work_set::<String>("orders").unwrap(), Instant::now());
    for first in (0..count).step_by(BATCH as usize) {
        let batch = (first..first + BATCH).map(|at| Item::new(format!("order-{at:07}"), format!("{at:098}")));
        items.add_all(batch).await.unwrap();
    }
    let took = began.elapsed();
    node.shutdown(Duration::from_secs(60)).await.unwrap();
    took
}

/// Returns the seconds and the megabytes of a move to a new server.
fn measure_move(file: &str, store: &str) -> (f64, f64) {
    let (url, _server) = start(store);
    let output = Command::new(std::env::current_exe().unwrap()).args(["mover", file, &url]).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let said = String::from_utf8(output.stdout).unwrap();
    let (seconds, megabytes) = said.trim().split_once(' ').unwrap();
    (seconds.parse().unwrap(), megabytes.parse().unwrap())
}

async fn run_mover(from: &str, to: &str) {
    let began = Instant::now();
    Mover::new(NAMESPACE).unwrap().move_namespace(&endpoint(from), &endpoint(to)).await.unwrap();
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.strip_suffix("kB")).unwrap();
    println!("{} {}", began.elapsed().as_secs_f64(), peak.trim().parse::<u64>().unwrap() * 1_024 / 1_000_000);
}
