//! The toolkit beside other libraries: `cargo xtask bench peers [STORE ..] [PART ..]`.
//!
//! Each library runs in a process of its own, also ours, and takes [commands](library) on its
//! input. `docs/performance.md` describes the method and the parts.
//!
//! The xtask builds the other libraries, and names their folder in `HA_BENCH_PEERS`. Each run adds
//! its figures to `results.jsonl` there.
#![expect(clippy::print_stdout, reason = "figures are printed")]
#![expect(clippy::disallowed_methods, reason = "a benchmark measures real time")]

mod counts;
mod library;
mod ours;
mod queues;
mod results;
mod rollout;
mod speed;
mod store;
mod takeover;

use std::path::PathBuf;
use std::time::Duration;

use ha_conformance::figures::Failure;

use library::{Library, Process};
use speed::Work;
use store::{Server, Store};

const PARTS: [&str; 13] = [
    "lock",
    "many",
    "contended",
    "items",
    "keys",
    "hatk",
    "wake",
    "polls",
    "counts",
    "stop",
    "kill",
    "crash",
    "rollout",
];
/// Our default. Every library gets it.
const TTL: Duration = Duration::from_secs(10);

fn main() -> Result<(), Failure> {
    let words: Vec<String> = std::env::args().skip(1).filter(|word| !word.starts_with('-')).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    if let [ours::ROLE, prefetch, url, ttl] = words[..] {
        return ours::serve(url, Duration::from_secs(ttl.parse()?), prefetch.parse()?);
    }
    let names = Store::ALL.map(Store::name);
    if let Some(unknown) = words.iter().find(|word| !names.contains(word) && !PARTS.contains(word)) {
        let (stores, parts) = (names.join(", "), PARTS.join(", "));
        return Err(format!("unknown word {unknown:?}; the stores are {stores}, the parts {parts}").into());
    }
    if folder().is_err() {
        println!("no figures beside peers: `cargo xtask bench peers` builds and measures them");
        return Ok(());
    }
    let (mut stores, parts) = (chosen(&Store::ALL, Store::name, &words), chosen(&PARTS, |part| part, &words));
    if parts.contains(&"crash") {
        takeover::after_crash(&stores)?;
    }
    // No peer has locks there.
    if stores.pop_if(|store| *store == Store::Postgres).is_some() {
        queues::on_postgres(&parts)?;
    }
    for store in &stores {
        measure_locks(*store, &parts)?;
    }
    if stores.contains(&Store::Redis) {
        measure_queues(&parts)?;
        if parts.contains(&"polls") {
            let server = Server::start(Store::Redis)?;
            counts::of_polls(&server, &mut start(&[Library::Ours, Library::BullMq], &server)?)?;
        }
        queues::on_redis(&parts)?;
    }
    if stores.contains(&Store::ZooKeeper) && parts.contains(&"rollout") {
        rollout::compare()?;
    }
    if parts.contains(&"kill") {
        takeover::after_kill(&stores)?;
    }
    Ok(())
}

fn folder() -> Result<PathBuf, Failure> {
    Ok(std::env::var_os("HA_BENCH_PEERS").ok_or("HA_BENCH_PEERS is not set")?.into())
}

/// Those of `all` that the `words` name, or all if they name none.
fn chosen<T: Copy>(all: &[T], name: impl Fn(T) -> &'static str, words: &[&str]) -> Vec<T> {
    let named: Vec<T> = all.iter().copied().filter(|it| words.contains(&name(*it))).collect();
    if named.is_empty() { all.to_vec() } else { named }
}

/// The processes live through all parts, as a service would.
fn measure_locks(store: Store, parts: &[&str]) -> Result<(), Failure> {
    if parts
        .iter()
        .all(|part| ["items", "keys", "hatk", "wake", "polls", "kill", "crash", "rollout"].contains(part))
    {
        return Ok(());
    }
    let server = Server::start(store)?;
    let mut processes = start(store.lock_libraries(), &server)?;
    // The peer there only elects a leader.
    if store == Store::Kubernetes {
        return if parts.contains(&"stop") { takeover::after_stop(&server, processes) } else { Ok(()) };
    }
    processes.iter_mut().try_for_each(speed::warm_up)?;
    if parts.contains(&"lock") {
        speed::compare(Work::Lock, store, &mut processes)?;
    }
    if parts.contains(&"counts") {
        counts::of(Work::Lock, &server, &mut processes)?;
    }
    // Ours and the fastest peer. Threads of Python would measure the lock of its interpreter.
    let fastest = &mut processes[..2];
    if parts.contains(&"many") {
        speed::compare(Work::Many, store, fastest)?;
    }
    // The peers on Redis have no queue: their waiters poll, and the holder mostly wins again.
    if parts.contains(&"contended") && store != Store::Redis {
        speed::compare(Work::Contended, store, fastest)?;
    }
    if parts.contains(&"stop") {
        takeover::after_stop(&server, processes)?;
    }
    Ok(())
}

fn measure_queues(parts: &[&str]) -> Result<(), Failure> {
    if !parts.contains(&"items") && !parts.contains(&"counts") {
        return Ok(());
    }
    let server = Server::start(Store::Redis)?;
    let mut processes = start(&[Library::Ours, Library::BullMq, Library::Apalis], &server)?;
    if parts.contains(&"items") {
        speed::compare(Work::Items, Store::Redis, &mut processes)?;
    } else {
        // As the round that does not count.
        processes.iter_mut().try_for_each(|process| Work::Items.round(process).map(drop))?;
    }
    if parts.contains(&"counts") {
        counts::of(Work::Items, &server, &mut processes)?;
    }
    Ok(())
}

fn start(libraries: &[Library], server: &Server) -> Result<Vec<Process>, Failure> {
    libraries.iter().map(|library| Process::start(*library, server.endpoint(), TTL)).collect()
}
