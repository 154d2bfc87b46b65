//! The parts `stop`, `kill` and `crash`: the time from the end of a holder until a waiter has its
//! lock.
//!
//! Holder and waiter are two processes. This program tells the holder to stop, or kills it, and
//! waits for the answer of the waiter.

use std::thread;
use std::time::{Duration, Instant};

use ha_conformance::figures::Failure;
use ha_conformance::figures::peers::{Contender, ROUNDS, take_turns};

use crate::TTL;
use crate::library::{Library, Process};
use crate::results::Row;
use crate::store::{Endpoint, Server, Store};
use crate::work::warm_up;

/// The shortest ttl that a ZooKeeper with default settings grants. Each round waits for it.
const SHORT_TTL: Duration = Duration::from_secs(4);
/// Most libraries renew after a third of the ttl.
const RENEWING: Duration = SHORT_TTL.checked_div(3).unwrap();
/// The time that a waiter gets to join the queue.
const QUEUEING: Duration = Duration::from_millis(60);
/// The period at which redis-py polls.
const POLLING: Duration = Duration::from_millis(100);

/// The holder releases its lock and closes its client, as a service does on `SIGTERM`.
pub(crate) fn after_stop(store: Store) -> Result<(), Failure> {
    let (server, libraries) = (Server::start(store)?, store.lock_libraries());
    let mut contenders = Vec::new();
    let polling = if store == Store::Kubernetes { TTL / 3 } else { POLLING };
    for library in libraries {
        let mut holder = Process::start(*library, server.endpoint(), TTL)?;
        warm_up(store, &mut holder)?;
        let mut waiter = Process::start(holder.library, server.endpoint(), TTL)?;
        holder.order("acquire stopped")?;
        contenders.push(Contender::new(holder.library.name(), move |round| {
            waiter.send("acquire stopped")?;
            thread::sleep(QUEUEING + share(polling, round));
            let stopped = Instant::now();
            holder.send("stop")?;
            waiter.wait()?;
            let millis = stopped.elapsed().as_secs_f64() * 1e3;
            holder.wait()?;
            holder.order("connect")?;
            std::mem::swap(&mut holder, &mut waiter);
            Ok(millis)
        }));
    }
    let figures = libraries.iter().copied().zip(take_turns("stop", &mut contenders)?).collect();
    let row = Row { part: "stop", store, targets: vec![(Library::KubeLeaderElection, "<= 0.1")], figures };
    row.print("ms");
    row.save()
}

/// The holder gets `SIGKILL`, and the waiter waits for the ttl.
pub(crate) fn after_kill(stores: &[Store]) -> Result<(), Failure> {
    for (store, figures) in at_once(stores, |store| store.lock_libraries().to_vec(), kill_holders)? {
        let row = Row { part: "kill", store, targets: vec![(Library::KubeLeaderElection, "<= 1")], figures };
        row.print(&format!("ms at a ttl of {SHORT_TTL:?}"));
        row.save()?;
    }
    Ok(())
}

/// The holder gets `SIGKILL` at the default ttl. Ours has crash detection, and `plain` has not.
pub(crate) fn after_crash(stores: &[Store]) -> Result<(), Failure> {
    let libraries = |store: Store| {
        let peers = store.lock_libraries().iter().copied().skip(1);
        [Library::Ours, Library::OursPlain].into_iter().chain(peers).collect()
    };
    for (store, figures) in at_once(stores, libraries, crash_holders)? {
        let targets = figures.iter().skip(1).map(|(library, _)| (*library, "<= 0.01")).collect();
        let row = Row { part: "crash", store, targets, figures };
        row.print(&format!("ms at a ttl of {TTL:?}"));
        row.save()?;
    }
    Ok(())
}

type Figures = Vec<(Library, Vec<f64>)>;

/// The rounds mostly wait, so all libraries on all stores run at once.
fn at_once(
    stores: &[Store],
    libraries: impl Fn(Store) -> Vec<Library>,
    rounds: fn(Library, Endpoint<'_>) -> Result<Vec<f64>, Failure>,
) -> Result<Vec<(Store, Figures)>, Failure> {
    let servers = stores.iter().map(|store| Server::start(*store)).collect::<Result<Vec<_>, _>>()?;
    thread::scope(|scope| {
        let begin = |index: usize| -> Vec<_> {
            let endpoint = servers[index].endpoint();
            let libraries = libraries(endpoint.store).into_iter();
            libraries.map(|library| (library, scope.spawn(move || rounds(library, endpoint)))).collect()
        };
        let running: Vec<_> = (0..servers.len()).map(begin).collect();
        let mut rows = Vec::new();
        for (store, threads) in stores.iter().zip(running) {
            let mut figures = Vec::new();
            for (library, thread) in threads {
                figures
                    .push((library, thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))?));
            }
            rows.push((*store, figures));
        }
        Ok(rows)
    })
}

/// The waiter is in another PID namespace, as on another host. A third process is the neighbour.
fn crash_holders(library: Library, endpoint: Endpoint<'_>) -> Result<Vec<f64>, Failure> {
    const ELSEWHERE: [&str; 7] =
        ["unshare", "--map-root-user", "--pid", "--fork", "--kill-child", "--mount-proc", "env"];
    let settings = [
        format!("HA_CRASH_DETECTION={}", library == Library::Ours),
        format!("HA_NAMESPACE={}", library.name()),
    ];
    let settings = settings.each_ref().map(String::as_str);
    let start = |under: &[&str]| Process::start_under(&[under, &settings].concat(), library, endpoint, TTL);
    let (_neighbour, mut waiter) = (start(&["env"])?, start(&ELSEWHERE)?);
    let (acquire, mut figures) = (format!("acquire crashed-{}", library.name()), Vec::new());
    for round in 0..ROUNDS {
        let mut holder = start(&["env"])?;
        holder.order(&acquire)?;
        let late = share(TTL / 3, round * 4 % ROUNDS);
        thread::sleep(late);
        waiter.send(&acquire)?;
        thread::sleep((TTL / 3).saturating_sub(late) + share(TTL / 3, round));
        let killed = Instant::now();
        drop(holder);
        waiter.wait()?;
        figures.push(killed.elapsed().as_secs_f64() * 1e3);
        waiter.order("stop")?;
        waiter.order("connect")?;
    }
    Ok(figures)
}

fn kill_holders(library: Library, endpoint: Endpoint<'_>) -> Result<Vec<f64>, Failure> {
    let start = || Process::start(library, endpoint, SHORT_TTL);
    let (mut holder, mut figures) = (start()?, Vec::new());
    holder.order("acquire killed")?;
    for round in 0..ROUNDS {
        let mut waiter = start()?;
        // A waiter that began with the grant would poll just after each renewal, and just after the expiry.
        let late = share(RENEWING, round * 4 % ROUNDS);
        thread::sleep(late);
        waiter.send("acquire killed")?;
        thread::sleep((RENEWING * 2).saturating_sub(late) + share(RENEWING, round));
        let killed = Instant::now();
        drop(holder);
        waiter.wait()?;
        if killed.elapsed() < SHORT_TTL / 4 {
            return Err(format!("a holder of {} lost its lock while it was alive", library.name()).into());
        }
        figures.push(killed.elapsed().as_secs_f64() * 1e3);
        holder = waiter;
    }
    Ok(figures)
}

/// Spreads the rounds evenly over a `period`, so that they hit all of its phases.
fn share(period: Duration, round: usize) -> Duration {
    period.mul_f64(round as f64 / ROUNDS as f64)
}
