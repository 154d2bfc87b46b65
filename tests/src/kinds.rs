//! The kinds of commits, for tests that inject a fault around each kind.

use ha_core::spi::{Collection, Committed, Key, Name, Naming, Outcome, Session, Stamp, Txn};

use crate::verbs::{Verbs, only_stamp};

/// The names of the kinds.
///
/// Each commit has a guard on the state that it finds. Where possible, a test can undo the commit
/// so that the guard holds again. A commit of one unique, session-owned entry is a kind of its own,
/// because that entry is evidence of the commit. Two kinds have two operations, which must be
/// applied together.
pub const KINDS: [&str; 8] = [
    "create owned",
    "create unique",
    "create persistent",
    "update",
    "delete",
    "delete unique",
    "create two",
    "update and delete",
];

/// The collection that these commits write to.
///
/// # Panics
/// Never: the name is valid.
#[must_use]
pub fn collection() -> Collection {
    Collection::parse(&["c"]).unwrap_or_else(|error| panic!("{error}"))
}

/// The key `name` in that collection.
///
/// # Panics
/// If `name` is not a valid name.
#[must_use]
pub fn key(name: &str) -> Key {
    collection().key(Name::parse(name).unwrap_or_else(|error| panic!("{error}")))
}

/// The names of the entries that the commit `name` writes, in the order of its operations. Most
/// kinds use only the first.
#[must_use]
pub fn names(name: &str) -> [String; 2] {
    [name.to_owned(), format!("{name}-too")]
}

/// Creates the entries that a commit of this kind expects, and returns its transaction.
///
/// # Panics
/// If an entry cannot be created.
pub async fn prepare(session: &dyn Session, kind: &str, name: &str) -> Txn {
    let [key, other] = names(name).map(|name| key(&name));
    match kind {
        "create owned" => Txn::new().create_owned(key, "new", Naming::Reusable),
        "create unique" => Txn::new().create_owned(key, "new", Naming::Unique),
        "create persistent" => Txn::new().create_persistent(key, "new", Naming::Reusable),
        "create two" => {
            let txn = Txn::new().create_owned(key, "new", Naming::Reusable);
            txn.create_persistent(other, "new", Naming::Reusable)
        }
        "update" => Txn::new().update(session.put(&key, "old").await, "new"),
        "update and delete" => {
            let txn = Txn::new().update(session.put(&key, "old").await, "new");
            txn.delete(session.put(&other, "old").await)
        }
        "delete unique" => {
            let created = session.apply(Txn::new().create_owned(key, "old", Naming::Unique)).await;
            Txn::new().delete(only_stamp(created))
        }
        _ => Txn::new().delete(session.put(&key, "old").await),
    }
}

/// Commits `txn`.
///
/// # Panics
/// If the commit fails or meets a conflict.
pub async fn commit(session: &dyn Session, kind: &str, txn: Txn) -> Committed {
    match session.commit(txn).await {
        Ok(Outcome::Committed(committed)) => committed,
        other => panic!("{kind}: expected a commit, got {other:?}"),
    }
}

/// Tests that each kind of commit survives a lost reply, three times.
///
/// `lose` makes the next commit lose its reply. `is_lost` reports whether a reply was lost.
///
/// # Panics
/// If a commit fails, if the store differs from its answer, or if the session does not count the
/// lost reply.
pub async fn survive_lost_replies(session: &dyn Session, lose: impl Fn(), is_lost: impl Fn() -> bool) {
    for (number, kind) in KINDS.into_iter().cycle().take(3 * KINDS.len()).enumerate() {
        let name = format!("lost-{number}");
        let txn = prepare(session, kind, &name).await;
        let doubts = session.doubts();
        lose();
        let committed = commit(session, kind, txn).await;
        assert!(is_lost(), "{kind}: no reply was lost");
        assert!(session.doubts() > doubts, "{kind}: `doubts` does not count the lost reply");
        for (name, stamp) in names(&name).iter().zip(committed.stamps) {
            let entry = session.read(&key(name)).await;
            assert_eq!(entry.map(|entry| entry.stamp().clone()), stamp, "{kind}: {name}");
        }
    }
}

/// Tests that a late copy of a request is never applied, twice for each kind of commit.
///
/// `hold` holds back a copy of the next request. The test undoes each commit, so that its guard
/// holds again. Then `arrive` releases the copies, and `judge`, another session, reads the store.
///
/// # Panics
/// If a commit fails, or a copy is applied.
pub async fn survive_late_copies(
    session: &dyn Session,
    judge: &dyn Session,
    hold: impl Fn(),
    arrive: impl Future<Output = ()>,
) {
    let mut expected = Vec::new();
    for (number, kind) in KINDS.into_iter().cycle().take(2 * KINDS.len()).enumerate() {
        let name = format!("late-{number}");
        let txn = prepare(session, kind, &name).await;
        hold();
        for (name, stamp) in names(&name).into_iter().zip(commit(session, kind, txn).await.stamps) {
            // Deletes a created entry and restores a deleted one. An updated entry is updated
            // again.
            let left = match (kind, stamp) {
                ("update", Some(stamp)) => {
                    Some(only_stamp(session.apply(Txn::new().update(stamp, "later")).await))
                }
                (_, Some(stamp)) => {
                    session.apply(Txn::new().delete(stamp)).await;
                    None
                }
                (_, None) => Some(session.put(&key(&name), "old").await),
            };
            expected.push(Expected { kind, name, stamp: left });
        }
    }
    arrive.await;
    for Expected { kind, name, stamp } in expected {
        let found = judge.read(&key(&name)).await.map(|entry| entry.stamp().clone());
        assert_eq!(found, stamp, "unsafe: {kind}: a late copy was applied to {name}");
    }
}

/// The state in which the late copies must leave one entry.
struct Expected {
    kind: &'static str,
    name: String,
    stamp: Option<Stamp>,
}
