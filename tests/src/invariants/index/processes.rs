//! The processes of a run, and the spans in which faults affected them.

use super::{Mark, Numbers};
use crate::history::{Event, Phase, Record, Target};

/// One process of a node, from its start to its end.
#[derive(Debug)]
pub(crate) struct Process<'a> {
    pub(crate) node: usize,
    pub(crate) node_name: &'a str,
    pub(crate) incarnation: u64,
    /// The record of its stop or crash.
    pub(crate) over: Option<Mark>,
    /// The spans in which the process was frozen. The last one may still be open.
    freezes: Vec<(u64, u64)>,
}

impl Process<'_> {
    /// The first instant after `at` by which the process has run for `span` without a freeze.
    pub(crate) fn has_run(&self, at: u64, span: u64) -> u64 {
        let mut due = at.saturating_add(span);
        for (from, to) in self.freezes.iter().filter(|(_, to)| *to > at) {
            if *from > due {
                break;
            }
            // The span starts again, because a thawed process first has to be scheduled.
            due = to.saturating_add(span);
        }
        due
    }
}

/// All processes, all faults, and the phases.
#[derive(Debug, Default)]
pub(crate) struct Cluster<'a> {
    pub(crate) processes: Vec<Process<'a>>,
    process_numbers: Numbers<(&'a str, u64)>,
    last: Option<(&'a str, u64, usize)>,
    nodes: Numbers<&'a str>,
    /// For each node, the spans in which it had a fault or was down. An open span ends at
    /// `u64::MAX`.
    troubles: Vec<Vec<(u64, u64)>>,
    store_troubles: Vec<(u64, u64)>,
    /// For each node that ended and has not restarted, the position of that span in `troubles`.
    down: Vec<Option<usize>>,
    faults: Numbers<u64>,
    /// All faults, oldest first.
    pub(crate) fault_list: Vec<Fault<'a>>,
    liveness: Option<u64>,
    disturbed: u64,
    /// The instants of all faults, heals, phase changes, freezes, thaws, stops and crashes, in
    /// order.
    disturbances: Vec<u64>,
}

/// An injected fault.
#[derive(Debug)]
pub(crate) struct Fault<'a> {
    pub(crate) kind: &'a str,
    pub(crate) from: Mark,
    pub(crate) healed: Option<Mark>,
    /// The affected node, or `None` for the store.
    node: Option<usize>,
    trouble: usize,
}

impl<'a> Cluster<'a> {
    /// The number of the process that `record` is about.
    pub(crate) fn process(&mut self, record: &'a Record) -> usize {
        // Consecutive records often belong to the same process.
        if let Some((node, incarnation, process)) = self.last
            && incarnation == record.incarnation
            && node == record.node
        {
            return process;
        }
        let (process, new) = self.process_numbers.number((&record.node, record.incarnation));
        if new {
            let node = self.node(&record.node);
            self.processes.push(Process {
                node,
                node_name: &record.node,
                incarnation: record.incarnation,
                over: None,
                freezes: Vec::new(),
            });
        }
        self.last = Some((&record.node, record.incarnation, process));
        process
    }

    /// The process of this node and incarnation, if the history knows it.
    pub(crate) fn find(&self, node: &'a str, incarnation: u64) -> Option<usize> {
        self.process_numbers.find(&(node, incarnation))
    }

    fn node(&mut self, name: &'a str) -> usize {
        let (node, new) = self.nodes.number(name);
        if new {
            self.troubles.push(Vec::new());
            self.down.push(None);
        }
        node
    }

    pub(super) fn life(&mut self, mark: Mark, record: &'a Record) -> Result<(), &'static str> {
        self.disturbed = mark.at;
        if !matches!(record.event, Event::Started) {
            self.disturbances.push(mark.at);
        }
        let number = self.process(record);
        let node = self.processes[number].node;
        let has_successor = self.processes[number + 1..].iter().any(|other| {
            other.node == node && other.incarnation > record.incarnation && other.over.is_none()
        });
        let process = &mut self.processes[number];
        let troubles = &mut self.troubles[process.node];
        match record.event {
            Event::Started => {
                if let Some(down) = self.down[process.node].take() {
                    troubles[down].1 = mark.at;
                }
                if process.over.is_some() {
                    return Err("an incarnation that ended starts again");
                }
            }
            Event::Crashed | Event::Stopped => {
                if process.over.is_some() {
                    return Err("a process ends twice");
                }
                process.over = Some(mark);
                close(&mut process.freezes, mark.at);
                if !has_successor {
                    self.down[process.node] = Some(troubles.len());
                    troubles.push((mark.at, u64::MAX));
                }
            }
            Event::Frozen if process.over.is_none() => {
                if !is_open(&process.freezes) {
                    process.freezes.push((mark.at, u64::MAX));
                }
            }
            // Thawing a process that is not frozen, or has ended, is harmless.
            _ => close(&mut process.freezes, mark.at),
        }
        Ok(())
    }

    pub(super) fn disturbance(&mut self, mark: Mark, event: &'a Event) -> Result<(), &'static str> {
        self.disturbances.push(mark.at);
        match event {
            Event::Fault { fault, kind, target } => {
                self.disturbed = mark.at;
                let node = match target {
                    Target::Store => None,
                    Target::Node(name) => Some(self.node(name)),
                };
                let (_, new) = self.faults.number(*fault);
                if !new {
                    return Err("the number of a fault is used twice");
                }
                let troubles = node.map_or(&mut self.store_troubles, |node| &mut self.troubles[node]);
                let trouble = troubles.len();
                troubles.push((mark.at, u64::MAX));
                self.fault_list.push(Fault { kind, from: mark, healed: None, node, trouble });
            }
            Event::Healed { fault } => {
                self.disturbed = mark.at;
                let Some(number) = self.faults.find(fault) else {
                    return Err("an unknown fault is healed");
                };
                let fault = &mut self.fault_list[number];
                fault.healed.get_or_insert(mark);
                let troubles = fault.node.map_or(&mut self.store_troubles, |node| &mut self.troubles[node]);
                troubles[fault.trouble].1 = mark.at;
            }
            Event::Phase { phase } => self.liveness = (*phase == Phase::Liveness).then_some(mark.at),
            _ => {}
        }
        Ok(())
    }

    /// The instant from which the run is calm: the liveness phase has begun and no disturbance
    /// follows.
    ///
    /// Returns `None` if the run has no liveness phase, or if the store stays broken. Nodes may
    /// stay broken in a calm run; see [`is_healthy`](Self::is_healthy).
    pub(crate) fn calm(&self) -> Option<u64> {
        let liveness = self.liveness?;
        (!is_open(&self.store_troubles)).then_some(liveness.max(self.disturbed))
    }

    /// Whether a process is healthy once the run is calm.
    pub(crate) fn is_healthy(&self, process: usize) -> bool {
        let process = &self.processes[process];
        !is_open(&self.troubles[process.node]) && !is_open(&process.freezes)
    }

    /// Whether no disturbance happened from `from` to `to`. The start of a process is no
    /// disturbance, but the end of its predecessor is.
    pub(crate) fn is_quiet(&self, from: u64, to: u64) -> bool {
        let next = self.disturbances.partition_point(|at| *at < from);
        self.disturbances.get(next).is_none_or(|at| *at > to)
    }

    /// The last instant up to `at` at which a fault affected the process or the store, or 0 if none
    /// did.
    pub(crate) fn last_trouble(&self, process: usize, at: u64) -> u64 {
        let process = &self.processes[process];
        let node = latest(&self.troubles[process.node], at).max(latest(&process.freezes, at));
        node.max(self.last_store_trouble(at))
    }

    /// The last instant up to `at` at which a fault affected the store, or 0 if none did.
    pub(crate) fn last_store_trouble(&self, at: u64) -> u64 {
        latest(&self.store_troubles, at)
    }
}

fn latest(spans: &[(u64, u64)], at: u64) -> u64 {
    spans.iter().filter(|(from, _)| *from <= at).map(|(_, to)| (*to).min(at)).max().unwrap_or(0)
}

fn is_open(spans: &[(u64, u64)]) -> bool {
    spans.iter().any(|(_, to)| *to == u64::MAX)
}

fn close(spans: &mut [(u64, u64)], at: u64) {
    if let Some(last) = spans.last_mut()
        && last.1 == u64::MAX
    {
        last.1 = at;
    }
}
