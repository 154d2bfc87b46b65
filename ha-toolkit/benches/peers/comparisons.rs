//! The runner beside queues that were made for PostgreSQL, and with keys beside itself on Redis.

use std::sync::atomic::{AtomicU32, Ordering};

use ha_conformance::figures::Failure;
use ha_conformance::figures::peers::{Contender, take_turns};

use crate::TTL;
use crate::library::{Library, Process};
use crate::results::{Row, median};
use crate::store::{Server, Store};

/// How many items a round of `wake` adds.
const WAKES: u32 = 21;

/// The number of keys in the part `keys`.
const KEYS: u32 = 1_000;

pub(crate) fn on_postgres(parts: &[&str]) -> Result<(), Failure> {
    let server = Server::start(Store::Postgres)?;
    if parts.contains(&"items") {
        let all = [Library::Ours, Library::Graphile, Library::Apalis, Library::OursPlain];
        let targets = [(Library::Graphile, ">= 1.5"), (Library::Apalis, ">= 1.5")];
        let alone = compare(&server, "items_24", &all, 1, &targets, |workers| items(workers, 24))?;
        compare(&server, "items_100", &all, 1, &targets, |workers| items(workers, 100))?;
        let four = compare(&server, "items_4x24", &all, 4, &targets, |workers| items(workers, 24))?;
        println!("figure postgres_items_4x24_to_one_process {:.2} ratio target >= 1", four / alone);
    }
    if parts.contains(&"keys") {
        let (all, targets) = ([Library::Ours, Library::Graphile], [(Library::Graphile, ">= 5")]);
        compare(&server, "keys_24", &all, 1, &targets, |workers| items_with_keys(workers, 24))?;
    }
    if parts.contains(&"hatk") {
        let all = [Library::Hatk, Library::Graphile, Library::HatkThreads];
        let targets = [(Library::Graphile, ">= 0.7")];
        compare(&server, "hatk_24", &all, 1, &targets, |workers| items(workers, 24))?;
    }
    if parts.contains(&"wake") {
        compare(
            &server,
            "wake",
            &[Library::Ours, Library::Graphile],
            1,
            &[(Library::Graphile, "<= 1")],
            wake,
        )?;
    }
    Ok(())
}

pub(crate) fn on_redis(parts: &[&str]) -> Result<(), Failure> {
    if parts.contains(&"keys") {
        let (all, targets) = ([Library::Ours, Library::OursPlain], [(Library::OursPlain, ">= 0.33")]);
        let server = Server::start(Store::Redis)?;
        compare(&server, "keys_100", &all, 1, &targets, |workers| items_with_keys(workers, 100))?;
    }
    Ok(())
}

/// Lets the `libraries` take turns at a `round`, each with this many `processes`. Returns our median.
fn compare(
    server: &Server,
    part: &'static str,
    libraries: &[Library],
    processes: usize,
    targets: &[(Library, &'static str)],
    round: fn(&mut [Process]) -> Result<f64, Failure>,
) -> Result<f64, Failure> {
    let mut contenders = Vec::new();
    for library in libraries {
        let start = |_| Process::start(*library, server.endpoint(), TTL);
        let mut workers = (0..processes).map(start).collect::<Result<Vec<_>, _>>()?;
        contenders.push(Contender::new(library.name(), move |_| round(&mut workers)));
    }
    let figures = take_turns(part, &mut contenders)?;
    let ours = figures.first().map_or(f64::NAN, |figures| median(figures));
    let figures = libraries.iter().copied().zip(figures).collect();
    let row = Row { part, store: server.endpoint().store, targets: targets.to_vec(), figures };
    row.print(if part == "wake" { "ms" } else { "a second" });
    row.save().map(|()| ours)
}

fn new_queue() -> String {
    static QUEUES: AtomicU32 = AtomicU32::new(0);
    format!("items-{}", QUEUES.fetch_add(1, Ordering::Relaxed))
}

fn items(workers: &mut [Process], concurrency: u32) -> Result<f64, Failure> {
    // So that its rounds take about as long as those of the others.
    let items = if workers[0].library == Library::Apalis { 4_000 } else { 20_000 };
    rate(workers, concurrency, items, "")
}

fn items_with_keys(workers: &mut [Process], concurrency: u32) -> Result<f64, Failure> {
    match workers[0].library {
        Library::OursPlain => items(workers, concurrency),
        Library::Graphile => rate(workers, concurrency, 3_000, &format!(" {KEYS}")),
        _ => rate(workers, concurrency, 20_000, &format!(" {KEYS}")),
    }
}

/// The items in a second, from the first handler of any worker to the last. `keys` ends the command
/// that adds them.
fn rate(workers: &mut [Process], concurrency: u32, items: u32, keys: &str) -> Result<f64, Failure> {
    let (queue, library) = (new_queue(), workers[0].library);
    workers[0].order(&format!("fill {queue} {items}{keys}"))?;
    workers.iter_mut().try_for_each(|worker| worker.send(&format!("work {queue} {concurrency}")))?;
    let (mut calls, mut first, mut last) = (0.0, f64::INFINITY, 0.0_f64);
    for worker in &mut *workers {
        if let [own, from, until] = worker.numbers()?[..]
            && own > 0.0
        {
            (calls, first, last) = (calls + own, first.min(from), last.max(until));
        }
    }
    let [left] = workers[0].ask(&format!("left {queue}"))?;
    if calls != f64::from(items) || left != 0.0 {
        return Err(
            format!("{} has handled {calls} of {items} items, and left {left}", library.name()).into()
        );
    }
    Ok(calls / (last - first))
}

/// The milliseconds from the call that adds an item to the start of its handler.
fn wake(workers: &mut [Process]) -> Result<f64, Failure> {
    workers[0].send(&format!("wake {} {WAKES}", new_queue()))?;
    Ok(median(&workers[0].numbers()?) * 1e3)
}
