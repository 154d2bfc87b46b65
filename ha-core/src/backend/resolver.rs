//! Looks up the names of servers, so that a slow or failing name server is no outage of the store.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;

use crate::log;
use crate::sync::lock;

/// How long a new connection waits for a look-up if an earlier one has succeeded.
const PATIENCE: Duration = Duration::from_millis(100);
/// The log reports a look-up that takes longer.
const SLOW: Duration = Duration::from_secs(1);
/// Callers stop waiting for a look-up of this age, and begin another one.
const HUNG: Duration = Duration::from_secs(30);
/// The most look-ups of one name at a time. Each takes a thread.
const RUNNING_MAX: usize = 16;
/// The most names that are kept. Servers can report ever new ones, such as those of pods.
const NAMES_MAX: usize = 256;

/// Finds the addresses of hosts. Keep one for each backend; its clones share what it knows.
///
/// While the first name server is down, each look-up of the system takes five seconds. That is longer
/// than an attempt to connect may take. So a look-up continues when its caller gives up, and the next
/// attempt gets the answer.
///
/// ```
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> std::io::Result<()> {
/// # use std::time::Duration;
/// let resolver = ha_core::backend::Resolver::default();
/// let addresses = resolver.resolve("localhost", 6379, Duration::from_secs(10)).await?;
/// assert!(addresses[0].ip().is_loopback());
/// # Ok(())
/// # }
/// ```
///
/// Like a socket, it needs a Tokio runtime, and takes its time from that.
#[derive(Clone, Debug)]
pub struct Resolver {
    state: Arc<Mutex<State>>,
    ask_system: fn(&str) -> io::Result<Vec<SocketAddr>>,
}

/// A point in the order of a resolver's look-ups. See [`Resolver::resolve_since`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct LookUpMark(u64);

#[derive(Debug, Default)]
struct State {
    latest: LookUpMark,
    names: BTreeMap<String, Known>,
}

#[derive(Debug, Default)]
struct Known {
    /// The youngest look-up that has succeeded.
    settled: Option<(LookUpMark, Vec<SocketAddr>)>,
    /// The youngest look-up, while it runs.
    pending: Option<LookUp>,
    running: usize,
    /// Whether the latest look-up was slow or has failed. The log reports only the first in a row.
    is_troubled: bool,
}

#[derive(Clone, Debug)]
struct LookUp {
    mark: LookUpMark,
    began: Instant,
    answer: Arc<OnceLock<Answer>>,
    ended: CancellationToken,
}

/// The addresses, or the reason of the failure.
type Answer = Result<Vec<SocketAddr>, String>;

impl Default for Resolver {
    fn default() -> Self {
        Self { state: Arc::default(), ask_system: |host| Ok((host, 0).to_socket_addrs()?.collect()) }
    }
}

impl Resolver {
    /// Returns the addresses of `host` for a new connection, in the order that the system prefers.
    ///
    /// If the look-up fails or takes more than 100 ms, these are the addresses that the name had last. That
    /// includes "no such name", which the C library can also report while no name server answers.
    ///
    /// # Errors
    /// Only if no addresses are known: `TimedOut` after `limit`, or the failure of the look-up. The text
    /// names the host and the step.
    ///
    /// # Cancel safety
    /// The look-up continues, and later calls get its result.
    pub async fn resolve(&self, host: &str, port: u16, limit: Duration) -> io::Result<Vec<SocketAddr>> {
        if let Some(address) = literal(host, port) {
            return Ok(vec![address]);
        }
        let give_up = Instant::now() + limit;
        let look_up = self.join_or_begin(host, LookUpMark::default());
        if let Ok(look_up) = &look_up {
            look_up.wait_until(give_up.min(look_up.began + PATIENCE)).await;
        }
        match self.settled(host, LookUpMark::default(), port) {
            Some(addresses) => Ok(addresses),
            None => look_up?.addresses(host, port, give_up).await,
        }
    }

    /// Returns a mark that is before all look-ups that begin from now on.
    #[must_use]
    pub fn mark(&self) -> LookUpMark {
        lock(&self.state).next_mark()
    }

    /// Like [`resolve`](Self::resolve), but only a look-up that has begun after `mark` counts. Use it to
    /// prove where a name leads.
    ///
    /// # Errors
    /// `TimedOut` after `limit`, or the failure of the look-up.
    ///
    /// # Cancel safety
    /// The look-up continues, and later calls get its result.
    pub async fn resolve_since(
        &self,
        mark: LookUpMark,
        host: &str,
        port: u16,
        limit: Duration,
    ) -> io::Result<Vec<SocketAddr>> {
        if let Some(address) = literal(host, port) {
            return Ok(vec![address]);
        }
        match self.settled(host, mark, port) {
            Some(addresses) => Ok(addresses),
            None => self.join_or_begin(host, mark)?.addresses(host, port, Instant::now() + limit).await,
        }
    }

    /// The known addresses of `host`, if it has some by a look-up that has begun after `mark`.
    fn settled(&self, host: &str, mark: LookUpMark, port: u16) -> Option<Vec<SocketAddr>> {
        let state = lock(&self.state);
        let (began, addresses) = state.names.get(host)?.settled.as_ref()?;
        (*began > mark && !addresses.is_empty()).then(|| with_port(addresses.clone(), port))
    }

    /// Returns a look-up that has begun after `after`.
    fn join_or_begin(&self, host: &str, after: LookUpMark) -> io::Result<LookUp> {
        let mut state = lock(&self.state);
        let mark = state.next_mark();
        let known = state.known(host);
        if let Some(pending) =
            known.pending.as_ref().filter(|it| it.mark > after && it.began.elapsed() < HUNG)
        {
            return Ok(pending.clone());
        }
        if known.running >= RUNNING_MAX {
            return Err(failure(host, io::ErrorKind::TimedOut, "many earlier look-ups still have no answer"));
        }
        let look_up =
            LookUp { mark, began: Instant::now(), answer: Arc::default(), ended: CancellationToken::new() };
        let run = {
            let resolver = self.clone();
            let look_up = look_up.clone();
            let host = host.to_owned();
            move || {
                look_up.answer.get_or_init(|| resolver.run(&host, &look_up));
                look_up.ended.cancel();
            }
        };
        // Not Tokio's pool: a runtime that ends would wait for a look-up that hangs.
        let thread = std::thread::Builder::new().name("ha-look-up".to_owned()).spawn(run);
        thread.map_err(|error| failure(host, error.kind(), &format!("no thread can be started: {error}")))?;
        known.running += 1;
        known.pending = Some(look_up.clone());
        Ok(look_up)
    }

    /// Asks the system, which blocks, and stores the answer.
    fn run(&self, host: &str, look_up: &LookUp) -> Answer {
        let answer = (self.ask_system)(host).map_err(|error| error.to_string());
        let took = look_up.began.elapsed();
        let is_troubled = answer.is_err() || took > SLOW;
        let mut state = lock(&self.state);
        let known = state.known(host);
        known.finish(look_up.mark, &answer);
        let was_troubled = std::mem::replace(&mut known.is_troubled, is_troubled);
        let has_addresses = known.settled.as_ref().is_some_and(|(_, addresses)| !addresses.is_empty());
        drop(state);
        // Without addresses, the caller reports the failure.
        if is_troubled && !was_troubled && has_addresses {
            let error = answer.as_ref().err();
            log::warn!(
                host,
                ?took,
                error,
                "look-ups are slow or fail; connections use the last known addresses"
            );
        }
        answer
    }
}

impl State {
    fn next_mark(&mut self) -> LookUpMark {
        self.latest.0 += 1;
        self.latest
    }

    fn known(&mut self, host: &str) -> &mut Known {
        if self.names.len() >= NAMES_MAX && !self.names.contains_key(host) {
            let idle = self.names.iter().filter(|(_, known)| known.running == 0);
            let oldest = idle.min_by_key(|(_, known)| known.settled.as_ref().map(|(mark, _)| *mark));
            if let Some(name) = oldest.map(|(name, _)| name.clone()) {
                self.names.remove(&name);
            }
        }
        self.names.entry(host.to_owned()).or_default()
    }
}

impl Known {
    fn finish(&mut self, mark: LookUpMark, answer: &Answer) {
        self.running -= 1;
        self.pending.take_if(|pending| pending.mark == mark);
        let Ok(addresses) = answer else { return };
        if self.settled.as_ref().is_none_or(|(settled, _)| *settled < mark) {
            self.settled = Some((mark, addresses.clone()));
        }
    }
}

impl LookUp {
    #[expect(
        clippy::disallowed_methods,
        reason = "only real connections wait here, and no grant depends on the time"
    )]
    async fn wait_until(&self, deadline: Instant) {
        // The caller reads what there is.
        timeout_at(deadline, self.ended.cancelled()).await.ok();
    }

    async fn addresses(&self, host: &str, port: u16, deadline: Instant) -> io::Result<Vec<SocketAddr>> {
        self.wait_until(deadline).await;
        match self.answer.get() {
            Some(Ok(addresses)) => Ok(with_port(addresses.clone(), port)),
            Some(Err(reason)) => Err(failure(host, io::ErrorKind::Other, reason)),
            None => {
                let reason = format!("no name server has answered in {:.1?}", self.began.elapsed());
                Err(failure(host, io::ErrorKind::TimedOut, &reason))
            }
        }
    }
}

/// The address that `host` is, if it is no name. IPv6 may have brackets.
fn literal(host: &str, port: u16) -> Option<SocketAddr> {
    let address: IpAddr = host.trim_matches(['[', ']']).parse().ok()?;
    Some(SocketAddr::new(address, port))
}

fn with_port(mut addresses: Vec<SocketAddr>, port: u16) -> Vec<SocketAddr> {
    addresses.iter_mut().for_each(|address| address.set_port(port));
    addresses
}

fn failure(host: &str, kind: io::ErrorKind, reason: &str) -> io::Error {
    let reason = reason.trim_start_matches("failed to lookup address information: ");
    io::Error::new(kind, format!("cannot look up the name {host}: {reason}"))
}
