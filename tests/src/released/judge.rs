//! Opens a dump with the current code, checks that it is complete, and goes on using it.

use std::collections::BTreeMap;
use std::sync::Arc;

use ha_core::election::{Leader, LeaderObserver, Observation};
use ha_core::group::{Profile, Status as Wanted};
use ha_core::inspect::{Cause, Severity};
use ha_core::spi::{Backend, Session, SessionId};
use ha_core::work_set::{Added, Stats, Status};
use ha_core::{Coordinator, Grant};
use serde_json::{Value, json};

use super::scene::jobs;
use super::{
    LONG, Stored, administrator, attempts, connect, crashes, fields, history, kept, keys, limits, names,
    operations, pairs, permits, registries, rollouts, tasks, terms, times, token_pages, until,
};
use crate::InTime;

/// The scene adds this base to all tokens.
const TOKEN_BASE: u64 = 1_000;

/// Checks a store into which a dump was loaded, with all sessions of the dump still alive.
///
/// `entries` is the content of the store as the earlier release listed it.
///
/// # Panics
/// If an entry is missing or has changed, or if a recipe cannot go on from the stored state.
pub async fn judge(backend: impl Fn() -> Arc<dyn Backend>, entries: &str) {
    let stored = Stored::parse(entries);
    let administrator = administrator(&*backend()).await;
    let found = Stored::read(&*administrator).await;
    all_is_there(&stored, &found);

    let today = connect(backend(), "box-9").await;
    let opened = Opened { administrator, today, largest: largest_token(&stored) };
    let reports = |entry: &Stored| String::from_utf8_lossy(&entry.value).contains(r#""reports":true"#);
    Box::pin(opened.old_processes_are_named(!stored.iter().any(reports))).await;
    if terms::are_in(&stored) {
        terms::judge_while_held(&opened.today).await;
        tasks::judge_while_held(&opened.today).await;
    }
    if keys::are_in(&stored) {
        Box::pin(keys::judge_while_held(&opened.today)).await;
        Box::pin(crashes::judge_while_held(&opened.today, backend())).await;
    }
    if names::are_in(&stored) {
        Box::pin(names::judge_while_held(&opened.today, &*opened.administrator)).await;
        Box::pin(kept::judge_while_held(&opened.today)).await;
        Box::pin(fields::judge_while_held(&opened.today, backend())).await;
    }
    if permits::are_in(&stored) {
        Box::pin(permits::judge_while_held(&opened.today)).await;
        Box::pin(registries::judge_while_held(&opened.today)).await;
        Box::pin(token_pages::judge_while_held(&opened.today)).await;
        Box::pin(pairs::judge_while_held(&opened.today)).await;
    }
    if has_every_recipe(&stored) {
        Box::pin(opened.every_recipe_goes_on(&stored, &found)).await;
    } else {
        opened.end("box-1", &found).await;
        opened.end("box-2", &found).await;
    }
    opened.later_features_go_on(&stored, &backend).await;
    // The name is free again, so a restarted node can register it.
    let again = connect(backend(), "box-1").await;
    opened.is_newer(&again.mutex("deploy").unwrap().acquire().await.unwrap());
    for node in [again, opened.today] {
        node.shutdown(LONG).await.unwrap();
    }
    opened.administrator.close().await.unwrap();
}

/// Checks the same store after all its sessions have ended at once, as after a reboot.
///
/// # Panics
/// As [`judge`].
pub async fn judge_without_sessions(backend: impl Fn() -> Arc<dyn Backend>, entries: &str) {
    let mut stored = Stored::parse(entries);
    let largest = largest_token(&stored);
    stored.retain(|entry| entry.owner.is_none());
    let administrator = administrator(&*backend()).await;
    let found = Stored::read(&*administrator).await;
    all_is_there(&stored, &found);
    assert_eq!(found.len(), stored.len(), "an entry of an ended session is left");
    Box::pin(go_on(backend, administrator, &stored, largest)).await;
}

/// Uses each recipe that has `stored` something, in a namespace without sessions.
pub(super) async fn go_on(
    backend: impl Fn() -> Arc<dyn Backend>,
    administrator: Arc<dyn Session>,
    stored: &[Stored],
    largest: u64,
) {
    let opened = Opened { administrator, today: connect(backend(), "box-1").await, largest };
    opened.is_newer(&opened.today.mutex("deploy").unwrap().acquire().await.unwrap());
    if has_every_recipe(stored) {
        opened.documents().await;
        opened.work_goes_on().await;
    }
    opened.later_features_go_on(stored, &backend).await;
    opened.today.shutdown(LONG).await.unwrap();
}

/// Asserts that each entry has kept its value, its owner and its order within its collection.
fn all_is_there(stored: &[Stored], found: &[Stored]) {
    let (mut stored, mut found) = (stored.to_vec(), found.to_vec());
    let order = |entry: &Stored| (entry.collection.clone(), entry.created, entry.name.clone());
    stored.sort_by_key(order);
    found.sort_by_key(order);
    let is_same = |one: &Stored, other: &Stored| one.collection == other.collection && one.name == other.name;
    found.retain(|entry| stored.iter().any(|before| is_same(before, entry)));
    let mut found = found.iter();
    for before in &stored {
        let now = found.next().map(|now| Stored { created: before.created, ..now.clone() });
        let now = now.map_or("nothing".to_owned(), |now| now.line());
        assert_eq!(now, before.line(), "an entry has changed, is missing, or is out of order");
    }
}

/// Whether a dump has the whole scene, and not only what its release has added.
fn has_every_recipe(stored: &[Stored]) -> bool {
    stored.iter().any(|entry| entry.collection == "store/settings")
}

pub(super) fn largest_token(stored: &[Stored]) -> u64 {
    stored.iter().map(|entry| entry.created).max().unwrap() + TOKEN_BASE
}

struct Opened {
    administrator: Arc<dyn Session>,
    /// A node that runs the current code and does not occur in the dump.
    today: Coordinator,
    largest: u64,
}

impl Opened {
    fn is_newer(&self, grant: &Grant) {
        let (token, largest) = (grant.token().as_u64(), self.largest);
        assert!(token > largest, "token {token} of {grant:?} is not above the dump's token {largest}");
    }

    /// Checks each recipe while the sessions of the dump are alive, ends them, and goes on.
    async fn every_recipe_goes_on(&self, stored: &[Stored], found: &[Stored]) {
        self.leaders_and_members(found).await;
        self.operators_see_it(operations::are_in(stored)).await;
        self.documents().await;
        self.items().await;
        self.what_is_held_stays_held().await;
        if limits::are_in(stored) {
            limits::judge_while_held(&self.today).await;
        }
        if rollouts::are_in(stored) {
            rollouts::judge_while_held(&self.today).await;
        }
        self.queues_go_on_in_their_order(found).await;
        self.work_goes_on().await;
    }

    /// `has_details` is true for a release with operator features. Only such a release stores notes
    /// and the time of queueing.
    async fn operators_see_it(&self, has_details: bool) {
        let inspector = self.today.inspect();
        let lock = inspector.lock("deploy").await.unwrap().found.unwrap();
        let queued = lock.holders.iter().chain(&lock.waiters).map(|entry| &entry.holder);
        let queued: Vec<_> = queued.map(|holder| (&*holder.node, holder.since.is_some())).collect();
        assert_eq!(queued, ["box-1", "box-2", "box-3"].map(|node| (node, has_details)));
        assert_eq!(lock.holders[0].holder.note.as_deref(), has_details.then_some("release 17"));
        assert_eq!(inspector.slots("ports").await.unwrap().found.unwrap().holders[&1].node, "box-2");
    }

    /// A release before 7421d15f is recognised, and is a critical problem. No dump has a protocol number.
    async fn old_processes_are_named(&self, is_recognisable: bool) {
        let inspector = self.today.inspect();
        let old = inspector.node("box-1").await.unwrap();
        let problem = old.problems.iter().find(|problem| problem.cause == Cause::NotReporting);
        assert_eq!(problem.map(|problem| problem.severity), is_recognisable.then_some(Severity::Critical));
        assert_eq!(old.found.unwrap().processes[0].protocol, 0);

        let own = inspector.node(self.today.node()).await.unwrap();
        assert_eq!((own.found.unwrap().processes[0].protocol, own.problems), (3, Vec::new()));
    }

    async fn leaders_and_members(&self, found: &[Stored]) {
        let mut timers = self.today.election("timers").unwrap().observe();
        let leader = next_leader(&mut timers).await.unwrap();
        assert_eq!((&*leader.node, leader.address.as_deref()), ("box-1", Some("10.0.0.1:8080")));
        let entry =
            found.iter().find(|entry| entry.name == "leader" && entry.collection == "election/timers/record");
        assert_eq!(leader.term.as_u64(), entry.unwrap().created + TOKEN_BASE, "the term of the leader");

        let crew = self.today.group("crew").unwrap().view().await.unwrap();
        let (one, two) = (crew.get("box-1").unwrap(), crew.get("box-2").unwrap());
        assert_eq!(crew.len(), 2);
        assert_eq!((one.address.as_deref(), one.zone.as_deref()), (Some("10.0.0.1:9000"), Some("north")));
        assert!(one.roles.iter().eq(["runner", "web"]) && one.labels["disk"] == "ssd");
        assert_eq!((one.weight, one.ready, one.status), (3, true, Wanted::Active));
        assert_eq!(
            (two.weight, two.ready, &*two.state, two.status),
            (1, false, "warming up", Wanted::Drained)
        );

        let layout = self.today.partitions("sensors", 4).unwrap().layout().await.unwrap();
        assert_eq!(layout.counts(), BTreeMap::from([("box-1", 2), ("box-2", 2)]), "{layout:?}");
        assert_eq!((layout.partitions(), layout.moves()), (4, 0));
    }

    async fn documents(&self) {
        let store = self.today.store();
        let settings = store.documents::<Value>("settings").unwrap();
        let limits = settings.get("limits").await.unwrap().unwrap();
        assert_eq!(limits.value(), &json!({ "cpu": 80, "hosts": ["a", "b"] }));
        let changed = settings.get("changed").await.unwrap().unwrap();
        assert_eq!(changed.value(), &json!({ "raised": true }));
        assert!(settings.update(limits.stamp(), &json!({ "cpu": 90 })).await.unwrap().is_done());
        let cursors = store.collection("cursors").unwrap();
        let value = async |name| cursors.get(name).await.unwrap().unwrap().value().to_vec();
        assert_eq!(value("timers/ä \"1\"").await, b"\0\xff\n17");
        assert_eq!(value("empty").await, b"");
    }

    async fn items(&self) {
        let jobs = jobs(&self.today);
        for (id, status, priority, payload) in [
            ("ready", Status::Ready, 0, json!({ "file": "a.txt" })),
            ("urgent", Status::Ready, 9, json!({ "file": "ä b.txt" })),
            ("due", Status::Ready, -9, json!(null)),
            ("later", Status::Ready, 0, json!([1, 2])),
            ("failed", Status::Ready, 100, json!({ "item": "failed" })),
            ("claimed-1", Status::Claimed, 100, json!({ "item": "claimed-1" })),
            ("claimed-2", Status::Claimed, 100, json!({ "item": "claimed-2" })),
            ("dead", Status::Dead("no such file".into()), 100, json!({ "item": "dead" })),
        ] {
            let item = jobs.get(id).await.unwrap().unwrap();
            assert_eq!(
                (item.status(), item.priority(), item.payload().unwrap()),
                (status, priority, Some(payload)),
                "{id}"
            );
        }
        let failed = jobs.get("failed").await.unwrap().unwrap();
        assert_eq!((failed.failures(), failed.attempts(), failed.reason()), (1, 1, "no route to host"));
        let dead_letters = jobs.dead_letters(None, 10).await.unwrap();
        assert!(dead_letters.iter().map(ha_core::work_set::Seen::id).eq(["dead"]));
        let Added::Known(Status::Done(result)) = jobs.add("done", &json!(1)).await.unwrap() else {
            panic!("the work-set has forgotten the completed item");
        };
        assert_eq!(result.decode::<Value>().unwrap(), json!({ "files": 3 }));
    }

    async fn what_is_held_stays_held(&self) {
        let today = &self.today;
        assert!(today.mutex("deploy").unwrap().try_acquire().await.unwrap().is_none());
        assert!(today.lock_all(["volume-b", "volume-c"]).unwrap().try_acquire().await.unwrap().is_none());
        assert!(today.rw_lock("config").unwrap().try_write().await.unwrap().is_none());
        assert!(today.semaphore("runners", 3).unwrap().try_acquire().await.unwrap().is_none());
        let slot = today.slots("ports", 4).unwrap().try_acquire().await.unwrap().unwrap();
        assert!(slot.ordinal() >= 2, "slots 0 and 1 are held in the dump");
        self.is_newer(&slot);
        slot.release().await.unwrap();
    }

    /// Ends the sessions of the dump one by one. A new waiter must get the lock only after all
    /// earlier ones are gone, and a live candidate must succeed the leader.
    async fn queues_go_on_in_their_order(&self, found: &[Stored]) {
        let today = self.today.clone();
        let queue = tokio::spawn(async move { today.mutex("deploy").unwrap().acquire().await.unwrap() });
        let today = self.today.clone();
        let campaign =
            tokio::spawn(async move { today.election("timers").unwrap().campaign().await.unwrap() });
        let queue_length = async || {
            let entries = Stored::read(&*self.administrator).await;
            entries.iter().filter(|entry| entry.collection == "lock/deploy").count()
        };
        until("a new node queues behind those of the dump", async || queue_length().await == 4).await;
        assert!(!campaign.is_finished(), "a new node leads while the leader of the dump is alive");
        for node in ["box-1", "box-2", "box-3"] {
            assert!(!queue.is_finished(), "the new node overtook {node}");
            self.end(node, found).await;
        }
        let guard = tokio::time::timeout(LONG, queue).await.in_time().unwrap();
        let leadership = tokio::time::timeout(LONG, campaign).await.in_time().unwrap();
        self.is_newer(&guard);
        self.is_newer(&leadership);
        guard.release().await.unwrap();
        let today = &self.today;
        self.is_newer(&today.rw_lock("config").unwrap().write_timeout(LONG).await.in_time());
        self.is_newer(&today.semaphore("runners", 3).unwrap().acquire_many_timeout(3, LONG).await.in_time());
        let both = today.lock_all(["volume-a", "volume-b"]).unwrap().acquire_timeout(LONG).await.in_time();
        both.grants().for_each(|grant| self.is_newer(grant));
    }

    /// Ends the session of a node of the dump, and waits until its entries are gone.
    async fn end(&self, node: &str, found: &[Stored]) {
        let identity = format!("_ha/nodes/{node}");
        let identity = found.iter().find(|entry| entry.collection == identity).unwrap();
        let session = SessionId::parse(identity.owner.as_deref().unwrap()).unwrap();
        self.administrator.end(&session).await.unwrap();
        let is_gone = async || {
            let entries = Stored::read(&*self.administrator).await;
            entries.iter().all(|entry| entry.owner != identity.owner)
        };
        until(&format!("the entries of {node} are gone"), is_gone).await;
    }

    /// Checks what only the dumps of later releases have, after their sessions have ended.
    async fn later_features_go_on(&self, stored: &[Stored], backend: &impl Fn() -> Arc<dyn Backend>) {
        if operations::are_in(stored) {
            Box::pin(operations::judge(&self.today, backend())).await;
        }
        if limits::are_in(stored) {
            Box::pin(limits::judge(&self.today)).await;
        }
        if history::is_in(stored) {
            Box::pin(history::judge(&self.today)).await;
        }
        if rollouts::are_in(stored) {
            rollouts::judge(&self.today).await;
        }
        if terms::are_in(stored) {
            Box::pin(terms::judge(&self.today)).await;
            Box::pin(attempts::judge(&self.today)).await;
            Box::pin(times::judge(&self.today, backend)).await;
        }
        if keys::are_in(stored) {
            Box::pin(keys::judge(&self.today)).await;
            Box::pin(crashes::judge(&self.today)).await;
        }
        if names::are_in(stored) {
            Box::pin(names::judge(&self.today, self.largest)).await;
            Box::pin(kept::judge(&self.today)).await;
            Box::pin(fields::judge(&self.today)).await;
        }
        if permits::are_in(stored) {
            Box::pin(permits::judge(&self.today)).await;
            Box::pin(registries::judge(&self.today)).await;
            Box::pin(token_pages::judge(&self.today, self.largest)).await;
            Box::pin(pairs::judge(&self.today, backend)).await;
        }
    }

    async fn work_goes_on(&self) {
        let (jobs, mut ids) = (jobs(&self.today), Vec::new());
        while ids.len() < 6 {
            let next = tokio::time::timeout(LONG, jobs.next(6));
            for claim in next.await.unwrap().unwrap() {
                self.is_newer(&claim);
                ids.push(claim.id().to_owned());
                assert!(claim.complete(&json!("today")).await.unwrap().is_applied());
            }
        }
        ids.sort_unstable();
        assert_eq!(ids, ["abandoned", "claimed-1", "claimed-2", "due", "ready", "urgent"]);
        assert_eq!(jobs.redrive(["dead"]).await.unwrap(), [true]);
        let Stats { ready, claimed, done, dead, .. } = jobs.stats().await.unwrap();
        assert_eq!((ready, claimed, done, dead), (3, 0, 7, 0), "failed, later and dead must be ready");

        let crew = self.today.group("crew").unwrap();
        let _member = crew.join(Profile::new()).await.unwrap();
        let mut ownership = self.today.partitions("sensors", 4).unwrap().join().await.unwrap();
        let mut owned = Vec::new();
        while owned.len() < 4 {
            let partition = tokio::time::timeout(LONG, ownership.next()).await.in_time().unwrap();
            self.is_newer(&partition);
            owned.push(partition);
        }
    }
}

/// The next leader that `timers` observes, or `None` if the election is vacant.
async fn next_leader(timers: &mut LeaderObserver) -> Option<Leader> {
    let known = async {
        loop {
            match timers.next().await.unwrap() {
                Observation::Leader(leader) => return Some(leader),
                Observation::Vacant => return None,
                _ => {}
            }
        }
    };
    tokio::time::timeout(LONG, known).await.in_time()
}
