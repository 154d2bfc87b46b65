//! Compares a work-set with a model of a plain queue, in seeded random steps.
//!
//! The steps build up a backlog and use handles with different options. The case owns the wall
//! clock, so the model knows the age of each item. With keys, the model is a queue for each key, of
//! which only the first item is in the plain queue.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use ha_core::work_set::{Claim, Item, OnDeadLetter, Retention, Retry, WorkSet};

use crate::fixtures::{Context, DAY, HOUR, WallClock};
use crate::random::Random;

crate::case::cases! {
    "work_set_model";
    a_work_set_does_what_a_plain_queue_does { guarantee: "G207" }
    a_work_set_with_keys_does_what_a_queue_for_each_key_does { guarantee: "G344" }
}

/// The variable that sets how many seeds run, counted from 0. The default is 2.
const SEEDS: &str = "HA_MODEL_SEEDS";
const STEPS: usize = 120;

/// The retention and the `max_failures` of the two handles of the worker.
const OPTIONS: [(Duration, u32); 2] = [(HOUR, 2), (DAY.saturating_mul(30), 4)];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// The item waits for its key. `due` is its start time, or 0.
    Queued {
        due: u64,
    },
    Waiting {
        since: u64,
    },
    Claimed,
    Done {
        until: u64,
    },
    Dead,
}

impl State {
    fn is_waiting(self) -> bool {
        matches!(self, Self::Queued { .. } | Self::Waiting { .. })
    }
}

#[derive(Clone, Copy, Debug)]
struct Modelled {
    state: State,
    priority: i8,
    failures: u32,
}

struct Scene {
    random: Random,
    clock: Arc<WallClock>,
    /// The handle of a process that only adds and edits. It has no options.
    producer: WorkSet<u32>,
    handles: [WorkSet<u32>; 2],
    /// The open claims, each with the index of the handle that made it.
    held: Vec<(Claim<u32>, usize)>,
    model: BTreeMap<String, Modelled>,
    /// The ids that are open or dead, for each key.
    queues: Vec<VecDeque<String>>,
}

async fn a_work_set_does_what_a_plain_queue_does(cx: Context) {
    compare(&cx, 0).await;
}

async fn a_work_set_with_keys_does_what_a_queue_for_each_key_does(cx: Context) {
    compare(&cx, 5).await;
}

async fn compare(cx: &Context, keys: usize) {
    let clock = WallClock::new(cx).await;
    let (producer, worker) = (clock.node(cx, "producer").await, clock.node(cx, "worker").await);
    for seed in 0..std::env::var(SEEDS).map_or(2, |seeds| seeds.parse().unwrap()) {
        let name = format!("seed-{seed}");
        let handles = OPTIONS.map(|(time, failures)| {
            let work = worker.work_set(&name).unwrap().retry(Retry::default().max_failures(failures));
            work.retention(Retention::default().time(time))
        });
        let (random, clock, producer) =
            (Random::new(seed), Arc::clone(&clock), producer.work_set(&name).unwrap());
        if keys > 0 {
            producer.enable_keys(OnDeadLetter::Block).await.unwrap();
        }
        let (held, model, queues) = (Vec::new(), BTreeMap::new(), vec![VecDeque::new(); keys]);
        let mut scene = Scene { random, clock, producer, handles, held, model, queues };
        for _ in 0..STEPS {
            scene.step().await;
            scene.pass_turns(cx).await;
        }
        scene.compare_counts().await;
    }
}

impl Scene {
    async fn step(&mut self) {
        self.clock.advance(Duration::from_millis(self.random.between(1, 300)));
        match self.random.below(40) {
            0 => self.clock.advance(DAY * 2),
            1 | 2 => self.add(50, 1_000).await,
            3..=9 => self.add(3, 400).await,
            10 | 11 => self.add_again().await,
            12 => self.edit().await,
            13 => self.compare_counts().await,
            14..=25 => self.claim().await,
            _ => {
                for _ in 0..self.held.len().min(3) {
                    self.settle().await;
                }
            }
        }
    }

    /// Lets the next item of a key wait for a worker once the first one has gone. It has its age from
    /// then on, so the clock must not move before the work-set has done the same.
    async fn pass_turns(&mut self, cx: &Context) {
        for queue in &mut self.queues {
            queue.retain(|id| self.model.get(id).is_some_and(|it| !matches!(it.state, State::Done { .. })));
            let Some((id, item)) = queue.front().and_then(|id| Some((id, self.model.get_mut(id)?))) else {
                continue;
            };
            if let State::Queued { due } = item.state {
                item.state = State::Waiting { since: due.max(self.clock.millis()) };
                let is_first = async || !self.producer.get(id).await.unwrap().unwrap().is_queued();
                cx.until("the next item of a key has its turn", 20, is_first).await;
            }
        }
    }

    async fn add(&mut self, count: usize, delayed_per_mille: u64) {
        let mut items = Vec::new();
        for _ in 0..count {
            let (id, priority) =
                (format!("i-{}", self.random.draw()), [-1, 0, 0, 7][self.random.below(4) as usize]);
            let delay = if self.random.chance(delayed_per_mille) { self.random.between(1, 900) } else { 0 };
            let (mut item, due) = (Item::new(&id, 0).priority(priority), self.clock.millis() + delay);
            let mut state = State::Waiting { since: due };
            if !self.queues.is_empty() && self.random.chance(950) {
                let key = self.random.below(self.queues.len() as u64) as usize;
                (item, state) = (item.key(key.to_string()), State::Queued { due });
                self.queues[key].push_back(id.clone());
            }
            items.push(if delay > 0 { item.after(Duration::from_millis(delay)) } else { item });
            self.model.insert(id, Modelled { state, priority, failures: 0 });
        }
        assert!(self.producer.add_all(items).await.unwrap().iter().all(|added| added.is_new()));
    }

    /// Adds an id that is done. The id is new only after the retention of the handle that claimed
    /// it.
    async fn add_again(&mut self) {
        let Some((id, item)) = self.pick(|state| matches!(state, State::Done { .. })) else { return };
        let since = self.clock.millis();
        let is_new = matches!(item.state, State::Done { until } if until < since);
        assert_eq!(self.producer.add(&id, &0).await.unwrap().is_new(), is_new, "{self:?}: {item:?}");
        if is_new {
            self.model.insert(id, Modelled { state: State::Waiting { since }, priority: 0, failures: 0 });
        }
    }

    async fn edit(&mut self) {
        if let Some((id, item)) = self.pick(|state| state == State::Dead) {
            assert_eq!(self.producer.redrive([id.as_str()]).await.unwrap(), [true], "{self:?}");
            let state = State::Waiting { since: self.clock.millis() };
            self.model.insert(id, Modelled { state, failures: 0, ..item });
        }
        if let Some((id, _)) = self.pick(State::is_waiting) {
            assert_eq!(self.producer.remove([id.as_str()]).await.unwrap(), [true], "{self:?}");
            self.model.remove(&id);
        }
    }

    /// Claims some items, which must be the first of all items that are due.
    async fn claim(&mut self) {
        let (handle, limit) = (self.random.below(2) as usize, [1, 1, 2, 6][self.random.below(4) as usize]);
        let now = self.clock.millis();
        let rank = |item: &Modelled| match item.state {
            State::Waiting { since } if since <= now => Some((Reverse(item.priority), since)),
            _ => None,
        };
        let mut queue: Vec<_> = self.model.values().filter_map(rank).collect();
        queue.sort_unstable();
        let claims = self.handles[handle].claim(limit).await.unwrap();
        assert!(claims.len() <= limit && claims.is_empty() == queue.is_empty(), "{self:?}: {claims:?}");
        for (claim, first) in claims.into_iter().zip(queue) {
            let item = self.model[claim.id()];
            assert_eq!((rank(&item), claim.failures()), (Some(first), item.failures), "{self:?}");
            self.model.insert(claim.id().to_owned(), Modelled { state: State::Claimed, ..item });
            self.held.push((claim, handle));
        }
    }

    async fn settle(&mut self) {
        let (claim, handle) = self.held.swap_remove(self.random.below(self.held.len() as u64) as usize);
        let (id, now, (retention, max_failures)) =
            (claim.id().to_owned(), self.clock.millis(), OPTIONS[handle]);
        let mut item = self.model[&id];
        let (settled, state) = match self.random.below(10) {
            0 => (claim.bury("never").await, State::Dead),
            1 => (claim.release().await, State::Waiting { since: now }),
            2..=5 => {
                item.failures += 1;
                let settled = claim.fail("not now").await;
                // The back-off varies by item, so the model reads the due time from the work-set.
                let due = self.producer.get(&id).await.unwrap().unwrap().due().map(|due| due.as_millis());
                assert_eq!(due.is_some_and(|due| due > now), item.failures < max_failures, "{self:?}");
                (settled, due.map_or(State::Dead, |since| State::Waiting { since }))
            }
            _ => (claim.complete(&()).await, State::Done { until: now + retention.as_secs() * 1_000 }),
        };
        assert!(settled.unwrap().is_applied(), "{self:?}");
        self.model.insert(id, Modelled { state, ..item });
    }

    async fn compare_counts(&self) {
        let stats = self.producer.stats().await.unwrap();
        let count = |is: &dyn Fn(State) -> bool| self.model.values().filter(|it| is(it.state)).count() as u64;
        let waiting = count(&State::is_waiting);
        let modelled = (waiting, self.held.len() as u64, count(&|state| state == State::Dead));
        assert_eq!((stats.ready, stats.claimed, stats.dead), modelled, "{self:?}");
        let now = self.clock.millis();
        assert!(
            stats.done >= count(&|state| matches!(state, State::Done { until } if until >= now)),
            "{self:?}"
        );
    }

    fn pick(&mut self, is_wanted: fn(State) -> bool) -> Option<(String, Modelled)> {
        let wanted: Vec<_> = self.model.iter().filter(|(_, item)| is_wanted(item.state)).collect();
        let (id, item) = wanted.get(self.random.below(wanted.len() as u64) as usize)?;
        Some(((*id).clone(), **item))
    }
}

impl std::fmt::Debug for Scene {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} at {}", self.producer.name(), self.clock.millis())
    }
}
