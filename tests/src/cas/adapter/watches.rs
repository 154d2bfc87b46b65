//! The rules of `watch`.
//!
//! Any one watch may skip a version, fall silent or end. So these rules open new watches, as the
//! backend does. They fail if an update is untrue, or if no watch ever reports what is due.

use bytes::Bytes;
use futures_util::StreamExt;
use ha_core::cas::{Object, ObjectId, Update, Updates, Watched};
use tokio::time::sleep;

use super::call::lease;
use super::probe::{Client, PAUSE, show};
use super::swaps::largest_state;
use super::{Call, Probe};

super::rules! {
    "watches";
    a_watch_reports_the_objects_that_exist: Call::WATCHES,
    a_watch_reports_creations_changes_and_deletions: Call::WATCHES,
    a_watch_reports_an_empty_and_a_full_state: &[Call::Watch(Watched::State)],
    open_watches_delay_no_request: Call::WATCHES,
}

/// A watch, and the updates that would be true.
pub(super) struct Watcher<'a> {
    probe: &'a Probe,
    updates: Updates,
    history: Vec<Update>,
    has_ended: bool,
}

impl<'a> Watcher<'a> {
    /// Opens watches until they have reported all of `present`. A late one may report the `past`.
    pub(super) async fn open(
        probe: &'a Probe,
        client: &Client<'_>,
        present: &[Object],
        past: &[Update],
    ) -> Self {
        let mut due: Vec<_> = present.iter().cloned().map(Update::Written).collect();
        let history = [past, due.as_slice()].concat();
        let open = async {
            loop {
                let updates = probe.answer("`watch`", || client.objects.watch(probe.call.kind())).await;
                let mut watcher = Self { probe, updates, history: history.clone(), has_ended: false };
                if watcher.reports(&mut due).await {
                    return watcher;
                }
                sleep(PAUSE).await;
            }
        };
        probe.within(|| "a `watch` reports all objects that exist".into(), open).await
    }

    /// The next update, which must be true. It is `None` once the watch has failed or ended.
    pub(super) async fn next(&mut self) -> Option<Update> {
        // A watch that repeats a version without pause must not block the timers.
        tokio::task::yield_now().await;
        let (probe, next) = (self.probe, self.updates.next().await);
        self.has_ended = next.is_none();
        let update = probe.if_available("`watch`", next?)?;
        match &update {
            _ if self.history.contains(&update) => Some(update),
            Update::Written(object) => {
                panic!("{probe}: `watch` reported {}, which no watched object had", show(Some(object)))
            }
            _ => panic!("{probe}: `watch` reported {update:?}, which happened to no watched object"),
        }
    }

    /// Removes from `due` what the watch reports. Returns whether that was everything.
    async fn reports(&mut self, due: &mut Vec<Update>) -> bool {
        let silence = self.probe.setup.ttl() * 3;
        let follow = async {
            while !due.is_empty()
                && let Some(update) = self.next().await
            {
                due.retain(|it| *it != update);
            }
        };
        tokio::time::timeout(silence, follow).await.is_ok() && due.is_empty()
    }

    /// Whether the watch reports `update`, or ends so that the backend would open another.
    async fn follows(&mut self, update: Update) -> bool {
        self.history.push(update.clone());
        if self.has_ended {
            return true;
        }
        self.reports(&mut vec![update]).await || self.has_ended
    }
}

/// Writes what the watch must not report: the other kind of object, and a similar namespace.
async fn write_unwatched(probe: &Probe, client: &Client<'_>) {
    let other_kind = if probe.id == ObjectId::State { lease(0) } else { ObjectId::State };
    let neighbour =
        probe.connect(&*probe.setup.store(), probe.request(&format!("{}0", probe.namespace))).await;
    for (client, id) in [(client, &other_kind), (&neighbour, &probe.id)] {
        let version = client.read(id).await.map(|it| it.version);
        client.write(id, version.as_ref(), probe.content(id)).await;
    }
}

async fn a_watch_reports_the_objects_that_exist(probe: &Probe) {
    let (writer, reader) = (probe.client().await, probe.client().await);
    write_unwatched(probe, &writer).await;
    let first = writer.create(&probe.id).await;
    let (present, past) = ([writer.replace(&first).await], [Update::Written(first)]);
    // A client's second watch starts from the beginning too.
    for client in [&reader, &reader, &writer] {
        Watcher::open(probe, client, &present, &past).await;
    }
}

async fn a_watch_reports_creations_changes_and_deletions(probe: &Probe) {
    let (writer, reader) = (probe.client().await, probe.client().await);
    let bystander = if probe.id == ObjectId::State { None } else { Some(writer.create(&lease(1)).await) };
    let steps = ["a creation", "a change", "a second change", "a deletion", "a creation after a deletion"];
    let due = std::cell::RefCell::new(steps.to_vec());
    let follow = async {
        // A watch may report an object that does not exist yet as deleted.
        let (mut present, mut past) = (None::<Object>, vec![Update::Deleted(probe.id.clone())]);
        while !due.borrow().is_empty() {
            if present.take().is_some() {
                writer.delete(&probe.id).await;
            }
            let mut watcher = Watcher::open(probe, &reader, bystander.as_slice(), &past).await;
            write_unwatched(probe, &writer).await;
            for step in steps {
                present = advance(probe, &writer, present, step == "a deletion").await;
                let update =
                    present.clone().map_or_else(|| Update::Deleted(probe.id.clone()), Update::Written);
                if !watcher.follows(update).await {
                    break;
                }
                due.borrow_mut().retain(|it| *it != step);
            }
            past = watcher.history;
        }
    };
    probe.within(|| format!("a `watch` reports {}", due.borrow()[0]), follow).await;
}

/// Creates, replaces or deletes the object, and returns it.
async fn advance(probe: &Probe, writer: &Client<'_>, old: Option<Object>, deletes: bool) -> Option<Object> {
    if deletes {
        writer.delete(&probe.id).await;
        return None;
    }
    Some(writer.write(&probe.id, old.as_ref().map(|it| &it.version), probe.content(&probe.id)).await)
}

async fn a_watch_reports_an_empty_and_a_full_state(probe: &Probe) {
    let client = probe.client().await;
    let empty = [client.write(&probe.id, None, Bytes::new()).await];
    Watcher::open(probe, &client, &empty, &[]).await;
    let full = client.write(&probe.id, Some(&empty[0].version), largest_state(probe, 1)).await;
    Watcher::open(probe, &client, &[full], &empty.map(Update::Written)).await;
}

async fn open_watches_delay_no_request(probe: &Probe) {
    let client = probe.client().await;
    let mut present = client.create(&probe.id).await;
    let follow = async |watched| {
        let mut updates = probe.answer("`watch`", || client.objects.watch(watched)).await;
        while let Some(Ok(_)) = updates.next().await {
            tokio::task::yield_now().await;
        }
        std::future::pending::<()>().await;
    };
    let requests = async {
        for _ in 0..3 {
            sleep(PAUSE).await;
            present = client.replace(&present).await;
            client.assert_reads(&probe.id, Some(&present)).await;
        }
    };
    tokio::select! {
        () = follow(Watched::State) => {}
        () = follow(Watched::Leases) => {}
        () = requests => {}
    }
}
