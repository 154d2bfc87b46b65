//! The nemesis, which injects faults into the nodes, their connections and the store.

use std::sync::atomic::Ordering;
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use ha_core::spi::Entry;

use super::cluster::{Cluster, NAMESPACE, Process, nanos};
use super::network::Conditions;
use crate::history::Event;
use crate::sim::counters::Counter;
use crate::sim::defects::StoreBug;
use crate::sim::plan::FaultKind;

impl Cluster {
    /// Injects faults until the end of the safety phase, and then heals them.
    pub(crate) fn start_nemesis(self: &Arc<Self>) {
        let cluster = Arc::clone(self);
        let end = self.world.now() + nanos(self.plan.safety);
        let nemesis = async move {
            while cluster.world.now() < end {
                let pause = cluster.world.draw(|random| random.between(1, 2 * nanos(cluster.plan.pause)));
                cluster.world.sleep_until((cluster.world.now() + pause).min(end)).await;
                if cluster.world.now() < end {
                    cluster.inject_random_fault();
                }
            }
            cluster.heal();
        };
        self.direct(nemesis);
    }

    fn inject_random_fault(self: &Arc<Self>) {
        let total: u64 = self.plan.faults.iter().map(|(_, weight)| weight).sum();
        if total == 0 {
            return;
        }
        let (mut at, index, span) = self.world.draw(|random| {
            let longest = 3 * nanos(self.plan.ttl);
            (random.below(total), random.below(self.plan.nodes as u64), random.between(1_000_000, longest))
        });
        let index = usize::try_from(index).unwrap_or(0);
        for (kind, weight) in &self.plan.faults {
            if at < *weight {
                self.inject(*kind, index, Duration::from_nanos(span));
                return;
            }
            at -= weight;
        }
    }

    fn inject(self: &Arc<Self>, kind: FaultKind, index: usize, span: Duration) {
        let process = self.processes()[index].clone();
        self.world.note(0xF000 + index as u64);
        match kind {
            FaultKind::Cut => self.cut(&process, span),
            FaultKind::Freeze => self.freeze(&process, span),
            FaultKind::Crash => self.crash(&process, Some(span)),
            FaultKind::Suspend => self.suspend(&process, span),
            FaultKind::Restart => process.stop.cancel(),
            FaultKind::Replace => self.replace(&process, span),
            FaultKind::Delete => self.delete(),
            FaultKind::Expire => {
                self.counters.add(Counter::Expired);
                let fault = self.recorder.fault("expire", Some(&process.name));
                self.recorder.healed(fault);
                self.end_sessions(&process.name);
                self.recorder.excuse(&process);
            }
            FaultKind::Lose => self.lose(),
            FaultKind::Outage => {
                self.counters.add(Counter::Outage);
                let processes = self.processes().clone();
                processes.iter().for_each(|process| self.cut_off(process, span));
            }
            FaultKind::Shorten => {
                self.counters.add(Counter::Shortened);
                let fault = self.recorder.fault("shorter ttl", Some(&process.name));
                self.recorder.healed(fault);
                let per_cent = self.world.draw(|random| random.between(30, 90));
                let ttl = self.plan.ttl * u32::try_from(per_cent).unwrap_or(100) / 100;
                self.server.memory().faults().shorten_ttl(&process.name, ttl);
            }
            FaultKind::Forget => {
                let commits = self.world.draw(|random| random.between(1, 6));
                self.counters.add(Counter::Forgotten);
                let commits = usize::try_from(commits).unwrap_or(1);
                let fault = self.recorder.fault("forget", None);
                let faults = self.server.memory().faults();
                let revision = faults.revision(NAMESPACE);
                if self.plan.uses_old_primary {
                    self.route_to_old_primary(&process, span);
                }
                if self.plan.cuts_leader_data {
                    self.cut_data_of_leader(span);
                }
                faults.forget(NAMESPACE, commits, self.plan.ttl);
                self.recorder.rolled_back(faults.generation(NAMESPACE), revision);
                self.exceptions.rolled_back(revision);
                self.record_items_again();
                self.server.show_rollback();
                let hold = self.plan.ttl;
                self.later(hold, move |cluster| cluster.recorder.healed(fault));
            }
        }
    }

    /// The store loses a whole collection, or one entry, and notices it.
    fn lose(self: &Arc<Self>) {
        let memory = self.server.memory();
        let entries: Vec<_> =
            self.collections.iter().flat_map(|collection| memory.entries(NAMESPACE, collection)).collect();
        let (at, whole) = self.world.draw(|random| (random.below(entries.len() as u64), random.chance(500)));
        let Some(key) = usize::try_from(at).ok().and_then(|at| entries.get(at)).map(|entry| entry.key())
        else {
            return;
        };
        self.counters.add(Counter::Lost);
        let fault = self.recorder.fault(&format!("lose {key}"), None);
        let faults = memory.faults();
        let revision = faults.revision(NAMESPACE);
        let is_lost = |entry: &Entry| {
            if whole { entry.key().collection() == key.collection() } else { entry.key() == key }
        };
        if self.server.bug == Some(StoreBug::LossUnnoticed) {
            for entry in entries.iter().filter(|entry| is_lost(entry)) {
                faults.delete(NAMESPACE, entry.key());
            }
            return;
        }
        faults.lose(NAMESPACE, self.plan.ttl, is_lost);
        self.recorder.rolled_back(faults.generation(NAMESPACE), revision);
        self.record_items_again();
        self.later(self.plan.ttl, move |cluster| cluster.recorder.healed(fault));
    }

    /// Cuts all traffic of the leader except its renewals, so that it cannot check what a rollback
    /// lost.
    fn cut_data_of_leader(self: &Arc<Self>, span: Duration) {
        let memory = self.server.memory();
        let Some(owner) = self.leader_entry().and_then(|entry| entry.owner().cloned()) else {
            return;
        };
        let processes = self.processes().clone();
        if let Some(process) = processes
            .iter()
            .find(|process| memory.faults().sessions(NAMESPACE, &process.name).contains(&owner))
        {
            self.counters.add(Counter::CutData);
            process.link.cut_data();
            self.heal_cut_after(process, span);
        }
    }

    /// The entry of the leader, if there is one.
    pub(crate) fn leader_entry(&self) -> Option<Entry> {
        let entries = |collection| self.server.memory().entries(NAMESPACE, collection);
        self.collections.iter().flat_map(entries).find(|entry| entry.key().name().as_str() == "leader")
    }

    /// Lets a node keep talking to the primary that a failover is about to replace.
    fn route_to_old_primary(self: &Arc<Self>, process: &Process, span: Duration) {
        self.counters.add(Counter::Misled);
        process.link.route_to_old_primary(self.server.memory().faults().copy(NAMESPACE));
        let fault = self.recorder.fault("misled", Some(&process.name));
        let process = process.clone();
        self.later(span, move |cluster| {
            if !cluster.is_broken(process.index) {
                process.link.heal();
                cluster.recorder.healed(fault);
            }
        });
    }

    pub(crate) fn is_broken(&self, index: usize) -> bool {
        *self.broken.lock().unwrap_or_else(PoisonError::into_inner) == Some(index)
    }

    fn later(self: &Arc<Self>, span: Duration, act: impl FnOnce(&Arc<Self>) + Send + 'static) {
        let cluster = Arc::clone(self);
        let task = async move {
            cluster.world.sleep(span).await;
            act(&cluster);
        };
        self.direct(task);
    }

    fn cut(self: &Arc<Self>, process: &Process, span: Duration) {
        let (counter, requests, replies) = match self.world.draw(|random| random.below(4)) {
            0 => (Counter::CutBoth, true, true),
            1 => (Counter::CutRequests, true, false),
            2 => (Counter::CutReplies, false, true),
            _ => (Counter::CutData, false, false),
        };
        self.counters.add(counter);
        process.link.cut(requests, replies);
        if counter == Counter::CutData {
            process.link.cut_data();
        }
        self.heal_cut_after(process, span);
    }

    /// Cuts all traffic of `process` for a while.
    pub(crate) fn cut_off(self: &Arc<Self>, process: &Process, span: Duration) {
        process.link.cut(true, true);
        self.heal_cut_after(process, span);
    }

    fn heal_cut_after(self: &Arc<Self>, process: &Process, span: Duration) {
        let fault = self.recorder.fault("cut", Some(&process.name));
        let process = process.clone();
        self.later(span, move |cluster| {
            if !cluster.is_broken(process.index) {
                process.link.heal();
                cluster.recorder.healed(fault);
            }
        });
    }

    /// Freezes `process` from a random instant within `window` until there is a leader, but for at
    /// most a second.
    pub(crate) fn freeze_until_elected(self: &Arc<Self>, process: Process, window: Duration) {
        let cluster = Arc::clone(self);
        let task = async move {
            let delay = cluster.world.draw(|random| random.below(nanos(window)));
            cluster.world.sleep(Duration::from_nanos(delay)).await;
            cluster.world.freeze(process.node);
            cluster.recorder.frozen(&process, true);
            let end = cluster.world.now() + nanos(Duration::from_secs(1));
            while cluster.leader_entry().is_none() && cluster.world.now() < end {
                cluster.world.sleep(Duration::from_millis(1)).await;
            }
            cluster.world.thaw(process.node);
            cluster.recorder.frozen(&process, false);
        };
        self.direct(task);
    }

    fn freeze(self: &Arc<Self>, process: &Process, span: Duration) {
        self.counters.add(Counter::Frozen);
        if span > self.plan.ttl {
            self.counters.add(Counter::FrozenLong);
        }
        self.world.freeze(process.node);
        self.recorder.frozen(process, true);
        let process = process.clone();
        self.later(span, move |cluster| {
            if !cluster.is_broken(process.index) {
                cluster.world.thaw(process.node);
                cluster.recorder.frozen(&process, false);
            }
        });
    }

    fn suspend(self: &Arc<Self>, process: &Process, span: Duration) {
        self.counters.add(Counter::Suspended);
        self.world.suspend(process.node, self.clock_stops);
        process.link.cut(true, true);
        self.recorder.frozen(process, true);
        let fault = self.recorder.fault("suspend", Some(&process.name));
        let process = process.clone();
        self.later(span, move |cluster| {
            if !cluster.is_broken(process.index) {
                cluster.world.thaw(process.node);
                process.link.heal();
                cluster.recorder.frozen(&process, false);
                cluster.recorder.healed(fault);
            }
        });
    }

    /// An administrator deletes a random entry of the workload.
    fn delete(self: &Arc<Self>) {
        let entries: Vec<_> = self
            .collections
            .iter()
            .flat_map(|collection| self.server.memory().entries(NAMESPACE, collection))
            .collect();
        let at = self.world.draw(|random| random.below(entries.len() as u64));
        let Some(entry) = usize::try_from(at).ok().and_then(|at| entries.get(at)) else { return };
        self.delete_entry(entry);
    }

    /// An administrator deletes this entry.
    pub(crate) fn delete_entry(self: &Arc<Self>, entry: &Entry) {
        self.counters.add(Counter::Deleted);
        let fault = self.recorder.fault(&format!("delete {}", entry.key()), None);
        self.recorder.healed(fault);
        self.except_deletion(entry);
        let key = entry.key().to_string();
        if key.starts_with("work/") {
            return self.delete_of_work(entry);
        }
        if key.starts_with("partition/") {
            // The token of a partition is the number of a step, not the revision of an entry.
            let upto = self.step_reached();
            self.server.memory().faults().delete(NAMESPACE, entry.key());
            return self.excuse_owner_of(entry, upto);
        }
        self.recorder.excuse_token(entry.created().as_u64());
        let tells = self.plan.watches_tell_values() || self.plan.watches_tell_touches();
        if key.starts_with("lock/deploy/") && tells {
            self.recorder.excuse_waiter(entry.created().as_u64());
        }
        let is_queue_entry = key.starts_with("lock/");
        let owner = entry.owner().filter(|_| is_queue_entry);
        let trouble = owner.and_then(|owner| self.recorder.displace_waiter(owner.as_str()));
        if let Some(trouble) = trouble {
            // If a waiter has not noticed long after the faults ended, it never will.
            let late = self.plan.safety + self.plan.ttl * 4;
            self.later(late, move |cluster| cluster.recorder.recovered(trouble));
        }
        self.server.memory().faults().delete(NAMESPACE, entry.key());
    }

    /// Starts a second process under the name of a live one. The first one may be frozen for a
    /// while. It then continues, and is finally killed.
    fn replace(self: &Arc<Self>, process: &Process, span: Duration) {
        if self.world.is_crashed(process.node) {
            return;
        }
        self.counters.add(Counter::Replaced);
        let fault = self.recorder.fault("replaced", Some(&process.name));
        let frozen = self.world.draw(|random| random.chance(500));
        if frozen {
            self.world.freeze(process.node);
            self.recorder.frozen(process, true);
        }
        self.come_back(process.index, process.incarnation + 1);
        let process = process.clone();
        let span = span.min(self.plan.ttl * 3 / 2);
        self.later(span, move |cluster| {
            if frozen && !cluster.world.is_crashed(process.node) {
                cluster.world.thaw(process.node);
                cluster.recorder.frozen(&process, false);
            }
            cluster.later(span, move |cluster| {
                cluster.crash(&process, None);
                // The session of the killed process may outlive it, and keep the name registered.
                cluster.later(cluster.plan.ttl * 2, move |cluster| cluster.recorder.healed(fault));
            });
        });
    }

    /// Restarts the node of `process`, which has shut down cleanly.
    pub(crate) fn restart(self: &Arc<Self>, process: &Process) {
        process.link.cut(true, true);
        self.recorder.exited(process, Event::Stopped);
        self.world.crash(process.node);
        self.ended.add(process);
        let (index, incarnation) = (process.index, process.incarnation + 1);
        let pause = self.world.draw(|random| random.between(1_000_000, nanos(self.plan.ttl)));
        self.later(Duration::from_nanos(pause), move |cluster| cluster.come_back(index, incarnation));
    }

    fn come_back(self: &Arc<Self>, index: usize, incarnation: u64) {
        if self.is_broken(index) || self.processes()[index].incarnation >= incarnation {
            return;
        }
        self.counters.add(Counter::Restarted);
        let process = self.new_process(index, incarnation);
        self.processes()[index] = process.clone();
        self.boot(process);
    }

    pub(crate) fn crash(self: &Arc<Self>, process: &Process, restart_after: Option<Duration>) {
        if self.world.is_crashed(process.node) {
            return;
        }
        self.counters.add(Counter::Crashed);
        self.crashed_at.store(self.world.now(), Ordering::Relaxed);
        // Requests that its destructors send must not leave the machine.
        process.link.cut(true, true);
        self.recorder.exited(process, Event::Crashed);
        self.world.crash(process.node);
        self.ended.add(process);
        let Some(span) = restart_after else { return };
        let (index, incarnation) = (process.index, process.incarnation + 1);
        self.later(span, move |cluster| cluster.come_back(index, incarnation));
    }

    /// Ends all faults, but may leave one node broken for ever.
    fn heal(self: &Arc<Self>) {
        self.network.set_conditions(Conditions::ideal());
        let processes = self.processes().clone();
        let broken = if self.plan.leave_one_broken { Some(processes.len() - 1) } else { None };
        *self.broken.lock().unwrap_or_else(PoisonError::into_inner) = broken;
        for process in &processes {
            if Some(process.index) == broken {
                self.recorder.fault("broken for ever", Some(&process.name));
                match self.world.draw(|random| random.below(3)) {
                    0 => self.crash(process, None),
                    1 => {
                        self.world.freeze(process.node);
                        self.recorder.frozen(process, true);
                    }
                    _ => process.link.cut(true, true),
                }
            } else {
                process.link.heal();
                self.world.thaw(process.node);
                self.recorder.frozen(process, false);
            }
        }
        // Slow messages are still in flight, and the store may still hold back grants.
        let broken = broken.map(|index| processes[index].name.clone());
        let late = self.plan.conditions.slow_max.max(self.plan.ttl * 2);
        self.later(late, move |cluster| cluster.recorder.liveness(broken.as_deref()));
    }
}
