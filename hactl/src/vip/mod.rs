//! A virtual address that is never on two hosts.
//!
//! The address has a lifetime that ends before the grant does, so the kernel removes it even if
//! `hactl` is frozen or killed. `record` covers a grant that is freed before its time.

mod announce;
mod kernel;
mod link;
mod record;

use std::cell::Cell;
use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;
use std::time::Duration;

use futures_util::future::join_all;
use ha::Coordinator;
use rustix::io::Errno;
use tokio::sync::{Notify, watch};

use crate::clock::{self, Instant};
use crate::daemon::{first, until};
use crate::failure::{Cause, Failure, Result};
use crate::run::Supervision;
use crate::systemd;
use announce::Announcer;
use kernel::Kernel;
use link::{Changes, Link};
use record::Recorder;

/// The kernel checks lifetimes at most once a second. See [`lifetime`] for long ones.
const KERNEL_LATENESS: Duration = Duration::from_millis(1_100);

/// Below this, a lifetime of whole seconds would run out between two renewals.
const SHORTEST_VALIDITY: Duration = Duration::from_secs(5);

/// The pauses between announcements. The last one repeats.
const ANNOUNCEMENTS: [u64; 3] = [1, 4, 60];

/// An address on an interface, as specified by the user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Vip {
    ip: IpAddr,
    prefix: u8,
    interface: String,
}

impl Vip {
    /// Whether its prefix length leaves room for other addresses.
    fn has_network(&self) -> bool {
        self.prefix < if self.ip.is_ipv4() { 32 } else { 128 }
    }

    /// Fails unless this process can set and announce it.
    pub(crate) fn check(&self) -> Result<()> {
        let refuse =
            |cause, reason: &str| Err(Failure::new(cause, format_args!("cannot hold {self}: {reason}")));
        if kernel::index(&self.interface).is_err() {
            return refuse(Cause::Usage, "there is no such interface; `ip link` lists them");
        }
        if !kernel::may_set_addresses() {
            return refuse(
                Cause::Denied,
                "that needs CAP_NET_ADMIN and CAP_NET_RAW; run as root, or give the unit both as AmbientCapabilities",
            );
        }
        if Kernel::open()
            .and_then(|kernel| kernel.is_configured(self.ip))
            .map_err(Failure::own("list addresses"))?
        {
            return refuse(
                Cause::Denied,
                "this host has it permanently or by DHCP; take it out of the network configuration, and see `ip address del`",
            );
        }
        Ok(())
    }
}

impl FromStr for Vip {
    type Err = &'static str;

    fn from_str(text: &str) -> std::result::Result<Self, Self::Err> {
        const FORM: &str =
            "write it as 10.0.0.100@eth0 or fd00::100@eth0, with /LENGTH before the @ if needed";
        let (address, interface) = ha::setting::trimmed(text).split_once('@').ok_or(FORM)?;
        let (ip, prefix) = address.split_once('/').map_or((address, None), |(ip, prefix)| (ip, Some(prefix)));
        let ip: IpAddr = ip.trim().trim_matches(['[', ']']).parse().or(Err(FORM))?;
        let longest = if ip.is_ipv4() { 32 } else { 128 };
        let prefix = prefix.map_or(Ok(longest), |prefix| prefix.trim().parse()).or(Err(FORM))?;
        if prefix == 0 || prefix > longest || ip.is_unspecified() || ip.is_multicast() || ip.is_loopback() {
            return Err("no host can have such an address");
        }
        Ok(Self { ip, prefix, interface: interface.trim().to_owned() })
    }
}

impl fmt::Display for Vip {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}@{}", self.ip, self.prefix, self.interface)
    }
}

/// The state of one virtual address, across all terms of a process.
#[derive(Debug)]
pub(crate) struct Address {
    vip: Vip,
    /// One for each store.
    records: Vec<Recorder>,
    kernel: Kernel,
    announcer: Announcer,
    changes: Changes,
    /// Whether the interface exists, is up, and has a carrier.
    has_link: watch::Sender<bool>,
    /// Whether the link has come back since the last check. A flap can be shorter than a tick.
    link_is_back: Cell<bool>,
    /// Whether the host's addresses may have changed since the last check.
    has_changes: Cell<bool>,
    /// When the lifetime in the kernel ends.
    expires: Cell<Instant>,
    /// Whether this term has added the address in the kernel.
    is_set: watch::Sender<bool>,
    /// Notified when a record allows the address for longer.
    recorded: Notify,
}

impl Address {
    pub(crate) fn new(vip: &Vip, stores: &[&Coordinator]) -> Result<Self> {
        for node in stores {
            check_ttl(node.granted_ttl().unwrap_or_default(), node.capabilities().validity_per_mille)?;
        }
        Ok(Self {
            vip: vip.clone(),
            records: stores.iter().map(|node| Recorder::new(vip, node)).collect::<Result<_>>()?,
            kernel: Kernel::open().map_err(Failure::own("open a netlink socket"))?,
            announcer: Announcer::open().map_err(Failure::own("open a packet socket"))?,
            changes: Changes::open().map_err(Failure::own("follow the state of links"))?,
            has_link: watch::Sender::new(has_link(vip)),
            link_is_back: Cell::new(false),
            has_changes: Cell::new(false),
            expires: Cell::new(clock::now()),
            is_set: watch::Sender::new(false),
            recorded: Notify::new(),
        })
    }

    /// Watches the record and the interface, including between terms.
    pub(crate) async fn observe(&self) {
        tokio::join!(join_all(self.records.iter().map(Recorder::observe)), self.observe_interface());
    }

    /// Keeps `is_usable` true while the link is up, or has been down for less than `patience`.
    pub(crate) async fn follow_link(&self, patience: Duration, is_usable: impl Fn(bool)) {
        let interface = &self.vip.interface;
        let mut has_link = *self.has_link.borrow();
        let returns = || until(&self.has_link, |has_link| *has_link);
        loop {
            if !has_link {
                tracing::warn!("{interface:?} has no link, so this node does not serve");
                systemd::status(format_args!("{interface:?} has no link"));
                is_usable(false);
                returns().await;
                tracing::info!("{interface:?} has a link");
            }
            is_usable(true);
            until(&self.has_link, |has_link| !has_link).await;
            tracing::warn!(
                "{interface:?} has no link; this node hands over unless the link returns within {patience:?}"
            );
            has_link = tokio::time::timeout(patience, returns()).await.is_ok();
        }
    }

    pub(crate) fn has_link(&self) -> bool {
        *self.has_link.borrow()
    }

    async fn observe_interface(&self) {
        loop {
            self.changes.next().await;
            self.has_changes.set(true);
            let had_link = self.has_link.send_replace(has_link(&self.vip));
            if !had_link && self.has_link() {
                self.link_is_back.set(true);
            }
            // Debounce: a host that starts many containers produces many changes.
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    pub(crate) async fn is_up(&self) {
        until(&self.is_set, |is_set| *is_set).await;
    }

    /// Takes the address and keeps it. Returns only on failure.
    pub(crate) async fn hold(&self, supervision: &Supervision) -> Failure {
        tokio::select! {
            biased;
            failure = first(self.records.iter().map(|it| it.keep_recorded(supervision, &self.recorded))) => failure,
            failure = self.keep_set(supervision) => failure,
        }
    }

    /// Removes the address, then notifies the successor. If either fails, the successor waits.
    pub(crate) async fn give_up(&self, supervision: &Supervision) {
        self.records.iter().for_each(Recorder::forget);
        if let Err(error) = self.remove() {
            return tracing::error!("{} stays until its lifetime expires: {error}", self.vip);
        }
        join_all(self.records.iter().map(|record| record.delete(supervision))).await;
    }

    fn remove(&self) -> std::io::Result<()> {
        if *self.is_set.borrow() {
            self.kernel.remove(&self.vip)?;
            self.is_set.send_replace(false);
        }
        Ok(())
    }

    /// Until when the records allow the address on this host. Each store has to have had one in this term,
    /// which shows that a predecessor's lifetime is over. After that either will do, because a successor
    /// reads both.
    fn recorded_until(&self) -> Option<Instant> {
        let each: Option<Vec<Instant>> = self.records.iter().map(Recorder::until).collect();
        each?.into_iter().max()
    }

    /// Extends the lifetime, restores the address when it is missing, and announces it.
    async fn keep_set(&self, supervision: &Supervision) -> Failure {
        let mut set_until = None;
        let mut announced = 0;
        let mut next_announcement = clock::never();
        loop {
            let until = supervision.reserved_until().min(self.recorded_until());
            let link_is_back = self.link_is_back.take();
            match self.set(until, until != set_until || link_is_back) {
                Ok(true) => {
                    announced = 0;
                    next_announcement = clock::now();
                }
                Ok(false) if link_is_back && *self.is_set.borrow() => {
                    tracing::info!("{} is announced again", self.vip);
                    announced = 0;
                    next_announcement = clock::now();
                }
                Ok(false) => {}
                // A missing interface counts as a dead link. It may be recreated.
                Err(error) if Errno::from_io_error(&error) == Some(Errno::NODEV) => {}
                Err(error) => return Failure::own(format_args!("set {}", self.vip))(error),
            }
            set_until = until;
            if self.has_link()
                && clock::now() >= next_announcement
                && until.is_some_and(|it| lifetime(it) > 0)
            {
                if let Err(error) = self.announcer.announce(&self.vip) {
                    tracing::warn!("cannot announce {}: {error}", self.vip);
                }
                next_announcement = clock::now() + Duration::from_secs(ANNOUNCEMENTS[announced]);
                announced = (announced + 1).min(ANNOUNCEMENTS.len() - 1);
            }
            drop(tokio::time::timeout(supervision.timing.tick(), self.recorded.notified()).await);
        }
    }

    /// Keeps the address on this host until `until` at the latest. Returns true if it was absent.
    fn set(&self, until: Option<Instant>, has_moved: bool) -> std::io::Result<bool> {
        let seconds = until.map_or(0, lifetime);
        let usable_until = if seconds > 0 { until } else { None };
        let Some(until) = usable_until else {
            // The kernel's lifetime excludes the time that the machine was suspended.
            if has_moved || until.is_none_or(|until| clock::now() + KERNEL_LATENESS >= until) {
                if until.is_some() && *self.is_set.borrow() {
                    tracing::warn!(
                        "{} is down, because the store has not confirmed a longer lifetime",
                        self.vip
                    );
                }
                self.remove()?;
            }
            return Ok(false);
        };
        // Without an interface, the address must not count as up.
        kernel::index(&self.vip.interface)?;
        let was_set = self.is_set.send_replace(true);
        self.protect_host(was_set)?;
        // A long lifetime ends well before `until`. During an outage, shorter ones cover the rest.
        let runs_out = self.expires.get() < clock::now() + Duration::from_secs(1);
        let is_new = self.kernel.add(&self.vip, seconds)?;
        if !is_new && (has_moved || runs_out) {
            self.kernel.extend(&self.vip, seconds)?;
        }
        if is_new || has_moved || runs_out {
            self.expires.set(clock::now() + Duration::from_secs(seconds.into()));
        }
        // This process may have been frozen since it read the clock.
        if lifetime(until + Duration::from_millis(50)) < seconds {
            return self.set(Some(until), true).map(|was_missing| was_missing || is_new);
        }
        if is_new || !was_set {
            self.records.iter().for_each(Recorder::warn_again);
            tracing::info!("{} is {}", self.vip, if was_set { "put back" } else { "up" });
        }
        Ok(is_new || !was_set)
    }

    /// Keeps the host's IPv4 address alive and primary. The caller then adds the virtual one.
    fn protect_host(&self, was_set: bool) -> std::io::Result<()> {
        if self.vip.ip.is_ipv4() && self.vip.has_network() && (self.has_changes.take() || !was_set) {
            // Setting it triggers a change notification, so setting it every time would loop.
            if !link::setting(&self.vip.interface, "ipv4", "promote_secondaries").unwrap_or(was_set) {
                self.kernel.promote_secondaries(&self.vip)?;
            }
            if self.kernel.displaces_host(&self.vip)? {
                self.kernel.remove(&self.vip)?;
            }
        }
        Ok(())
    }
}

/// Only a kernel reply counts. A failed query, as when descriptors run out, moves no address.
pub(crate) fn has_link(vip: &Vip) -> bool {
    Link::find(&vip.interface)
        .map_or_else(|error| Errno::from_io_error(&error) != Some(Errno::NODEV), |link| link.is_running())
}

pub(crate) fn check_ttl(ttl: Duration, per_mille: u32) -> Result<()> {
    let shortest = SHORTEST_VALIDITY * 1_000 / per_mille.max(1);
    if ttl < shortest {
        let advice = format!("use a --ttl of {}s or more", shortest.as_secs_f64().ceil());
        return Err(Failure::usage(format_args!("an address would expire between two renewals; {advice}")));
    }
    Ok(())
}

/// The lifetime in whole seconds to give the kernel, so that the address is gone by `until`.
///
/// Kernel timers get coarser as their delay grows. At any tick rate, a timer fires up to an eighth
/// of its delay late (see the tables in `kernel/time/timer.c`). So a ninth of the time is reserved.
fn lifetime(until: Instant) -> u32 {
    let seconds = ((until - KERNEL_LATENESS).saturating_since(clock::now()) / 9 * 8).as_secs();
    // The largest number would mean "forever".
    u32::try_from(seconds).unwrap_or(u32::MAX).min(u32::MAX - 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_alone_in_its_network_unless_it_says_otherwise() {
        let shown = |text: &str| text.parse::<Vip>().map(|vip| vip.to_string());
        assert_eq!(shown(" 10.0.0.100@eth0\n").unwrap(), "10.0.0.100/32@eth0");
        assert_eq!(shown("10.0.0.100/24@eth0").unwrap(), "10.0.0.100/24@eth0");
        assert_eq!(shown("[FD00::1]@eth0").unwrap(), "fd00::1/128@eth0");
        for text in ["10.0.0.100", "10.0.0.100/33@eth0", "0.0.0.0@eth0", "host@eth0"] {
            assert!(shown(text).is_err(), "{text}");
        }
    }

    #[test]
    fn the_lifetime_ends_before_the_grant_also_when_the_kernel_is_late() {
        assert!(lifetime(clock::now() + Duration::from_millis(9_050)) <= 7);
        assert_eq!(lifetime(clock::now() + Duration::from_millis(2_000)), 0);
        assert!(lifetime(clock::now() + Duration::from_secs(3_600)) > 3_000);
    }

    /// The latest removal after `lifetime`, in seconds, by a kernel with `hertz` ticks a second.
    fn latest_removal(lifetime: f64, hertz: f64) -> f64 {
        // The kernel rounds up by a quarter of a second, and checks at least every two minutes.
        let delay = (lifetime + 0.25).min(121.0);
        let mut steps = (0..).map(|level| 8_f64.powi(level) / hertz);
        let step = steps.find(|step| delay < 63.0 * step).unwrap();
        lifetime + (0.25 + step).max(1.08)
    }

    #[test]
    fn the_address_is_gone_in_time_at_every_ttl_and_tick_rate() {
        for validity in (2_500..400_000).step_by(100).map(Duration::from_millis) {
            let lifetime = lifetime(clock::now() + validity);
            for hertz in [100.0, 250.0, 300.0, 1_000.0] {
                let gone = latest_removal(lifetime.into(), hertz);
                assert!(gone <= validity.as_secs_f64(), "{gone} s of {validity:?} at {hertz} Hz");
            }
        }
    }
}
