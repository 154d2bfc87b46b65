use ha_core::spi::{Change, Collection, Name};

use super::{BUFFERED_MAX, Target, Update};
use crate::client::{Event, Kv};
use crate::keys::Keyspace;

fn keyspace() -> Keyspace {
    Keyspace::new("/ha", &Name::parse("ns").unwrap())
}

fn collection() -> Collection {
    Collection::parse(&["c"]).unwrap()
}

fn target() -> Target {
    let range = keyspace().entries(&collection(), None);
    Target::new(collection(), range.clone(), range)
}

fn kv(name: &str, created: u64, modified: u64) -> Kv {
    let key = keyspace().entry(&collection().key(Name::parse(name).unwrap()));
    Kv { key, value: "v".into(), created, modified, lease: 0 }
}

fn put(name: &str, created: u64, modified: u64) -> Event {
    Event::Put(kv(name, created, modified))
}

fn deleted(name: &str, modified: u64) -> Event {
    Event::Deleted { key: kv(name, 1, 1).key, modified }
}

/// The updates as text: names and revisions.
fn told(updates: &[Update]) -> Vec<String> {
    let one = |update: &Update| match update {
        Update::Snapshot(entries, revision) => {
            let entries: Vec<String> =
                entries.values().map(|entry| format!("{}", entry.key().name())).collect();
            format!("snapshot {} at {revision}", entries.join(","))
        }
        Update::Changed(changes, revision) => {
            let changes = changes.iter().map(|(name, change)| match change {
                Change::Put(entry) => format!("+{name}@{}", entry.created()),
                Change::Removed(stamp) => format!("-{name}@{}", stamp.created()),
                other => panic!("{other:?}"),
            });
            format!("{} to {revision}", changes.collect::<Vec<_>>().join(","))
        }
    };
    updates.iter().map(one).collect()
}

/// A target whose view is complete, with the entries `a` and `b` of revision 5.
fn live() -> Target {
    let mut target = target();
    target.ordered();
    assert!(target.acknowledged(5, &keyspace()).updates.is_empty());
    let next = target.read(5, vec![kv("a", 5, 5), kv("b", 5, 5)], &keyspace());
    assert_eq!(told(&next.updates), ["snapshot a,b at 5"]);
    assert!(target.is_live());
    target
}

#[test]
fn a_view_is_complete_once_it_is_acknowledged_and_read_in_either_order() {
    live();
    let mut target = target();
    target.ordered();
    assert!(target.read(6, vec![], &keyspace()).updates.is_empty());
    assert_eq!(told(&target.acknowledged(6, &keyspace()).updates), ["snapshot  at 6"]);
}

#[test]
fn what_was_read_before_the_watch_began_is_read_again() {
    let mut target = target();
    target.ordered();
    target.acknowledged(6, &keyspace());
    let next = target.read(5, vec![], &keyspace());
    assert!(next.read && next.updates.is_empty(), "between revision 5 and 6 something may have happened");
    assert_eq!(told(&target.read(7, vec![kv("a", 6, 6)], &keyspace()).updates), ["snapshot a at 7"]);
}

#[test]
fn events_that_arrive_while_the_range_is_read_follow_the_snapshot_and_old_ones_do_not() {
    let mut target = target();
    target.ordered();
    target.acknowledged(5, &keyspace());
    assert!(
        target
            .events(vec![put("old", 6, 6), deleted("a", 8), put("new", 9, 9)], &keyspace())
            .updates
            .is_empty()
    );
    let next = target.read(7, vec![kv("a", 5, 5), kv("old", 6, 6)], &keyspace());
    assert_eq!(told(&next.updates), ["snapshot a,old at 7", "-a@5,+new@9 to 9"]);
}

#[test]
fn a_removal_names_the_incarnation_that_vanished() {
    let mut target = live();
    let next = target.events(vec![deleted("a", 6), put("a", 7, 7)], &keyspace());
    assert_eq!(told(&next.updates), ["+a@7 to 7"]);
    let next = target.events(vec![deleted("a", 8)], &keyspace());
    assert_eq!(told(&next.updates), ["-a@7 to 8"]);
}

#[test]
fn events_that_the_server_sends_again_change_nothing() {
    let mut target = live();
    target.events(vec![deleted("a", 8)], &keyspace());
    for again in [put("a", 5, 5), deleted("a", 8), put("b", 5, 7)] {
        assert!(target.events(vec![again.clone()], &keyspace()).updates.is_empty(), "{again:?}");
    }
}

#[test]
fn nothing_is_told_of_a_void_watch() {
    let mut target = live();
    assert!(target.interrupted());
    assert!(!target.interrupted(), "it was told once");
    assert!(target.events(vec![deleted("a", 6)], &keyspace()).updates.is_empty());
    target.ordered();
    target.acknowledged(9, &keyspace());
    assert_eq!(told(&target.read(9, vec![], &keyspace()).updates), ["snapshot  at 9"]);
}

#[test]
fn a_refresh_shows_what_the_server_lost() {
    let mut target = live();
    assert!(target.refresh());
    assert!(!target.refresh(), "one is under way");
    target.events(vec![put("c", 7, 7)], &keyspace());
    let next = target.read(6, vec![kv("b", 5, 5)], &keyspace());
    assert_eq!(told(&next.updates), ["snapshot b at 6", "+c@7 to 7"]);
}

#[test]
fn too_many_events_while_the_range_is_read_cost_another_reading_and_no_memory() {
    let mut target = target();
    target.ordered();
    target.acknowledged(5, &keyspace());
    let count = u64::try_from(BUFFERED_MAX).unwrap() + 1;
    target.events((0..count).map(|at| put("a", 6, 6 + at)).collect(), &keyspace());
    let next = target.read(10, vec![], &keyspace());
    assert!(next.read && next.updates.is_empty());
    let next = target.read(6 + count, vec![kv("a", 6, 5 + count)], &keyspace());
    assert_eq!(told(&next.updates), [format!("snapshot a at {}", 6 + count)]);
}

#[test]
fn a_new_watch_says_from_which_revision_on_it_sees() {
    let mut target = target();
    target.ordered();
    target.acknowledged(5, &keyspace());
    assert_eq!(target.read(6, vec![], &keyspace()).since, Some(5));
    // A refresh uses a watch that exists already.
    assert!(target.refresh());
    assert_eq!(target.read(7, vec![], &keyspace()).since, None);
    target.adopted(0);
    assert_eq!(target.read(7, vec![], &keyspace()).since, None);
}

#[test]
fn what_a_reading_shows_before_the_watch_does_is_news_once() {
    let mut target = live();
    assert!(target.read(5, vec![], &keyspace()).updates.is_empty(), "that was read before");
    assert_eq!(told(&target.read(6, vec![kv("a", 5, 5)], &keyspace()).updates), ["-b@5 to 6"]);
    assert!(target.read(7, vec![kv("a", 5, 5)], &keyspace()).updates.is_empty(), "nothing happened");
    assert_eq!(told(&target.read(9, vec![kv("a", 5, 8)], &keyspace()).updates), ["+a@5 to 9"]);
    assert!(target.events(vec![put("a", 5, 8)], &keyspace()).updates.is_empty(), "the late event");
    assert_eq!(told(&target.read(11, vec![], &keyspace()).updates), ["-a@5 to 11"]);
    assert!(target.events(vec![deleted("a", 10)], &keyspace()).updates.is_empty());
    assert!(target.read(10, vec![kv("a", 5, 8)], &keyspace()).updates.is_empty(), "an older state");
    assert_eq!(told(&target.events(vec![put("a", 12, 12)], &keyspace()).updates), ["+a@12 to 12"]);
}

#[test]
fn of_an_entry_that_is_watched_with_others_only_itself_is_told() {
    let key = |name: &str| collection().key(Name::parse(name).unwrap());
    let range = crate::client::KeyRange::one(keyspace().entry(&key("a")));
    let mut target = Target::new(collection(), range, keyspace().entries(&collection(), None));
    target.ordered();
    target.acknowledged(5, &keyspace());
    target.events(vec![put("b", 6, 6)], &keyspace());
    assert_eq!(told(&target.read(5, vec![kv("a", 5, 5)], &keyspace()).updates), ["snapshot a at 5"]);
    let next = target.events(vec![put("b", 6, 7), deleted("a", 7)], &keyspace());
    assert_eq!(told(&next.updates), ["-a@5 to 7"]);
    target.events(vec![put("b", 6, 8)], &keyspace());
    assert_eq!(target.heard(), 8, "a later consumer of b does not get that event again");
}

#[test]
fn what_a_watch_told_before_it_was_needed_is_read() {
    let mut target = target();
    target.adopted(7);
    assert!(target.read(6, vec![kv("a", 6, 6)], &keyspace()).read, "something was told since");
    assert_eq!(told(&target.read(7, vec![], &keyspace()).updates), ["snapshot  at 7"]);
}

#[test]
fn a_watch_that_goes_on_has_seen_everything_before_the_range_is_read() {
    let mut target = target();
    target.adopted(0);
    assert!(target.events(vec![put("old", 5, 5), deleted("a", 8)], &keyspace()).updates.is_empty());
    let next = target.read(6, vec![kv("a", 6, 6)], &keyspace());
    assert_eq!(told(&next.updates), ["snapshot a at 6", "-a@6 to 8"]);
}

#[test]
fn what_events_show_to_be_gone_is_named_with_its_revision() {
    let gone = |gone: &[(ha_core::spi::Stamp, u64)]| -> Vec<String> {
        let one = |(stamp, at): &(ha_core::spi::Stamp, u64)| {
            format!("{}@{} at {at}", stamp.key().name(), stamp.created())
        };
        gone.iter().map(one).collect()
    };
    let mut target = live();
    let next = target.events(vec![deleted("a", 6), put("a", 7, 7), put("c", 7, 7)], &keyspace());
    assert_eq!(gone(&next.gone), ["a@5 at 6"], "although there is another one");
    assert!(target.refresh());
    assert!(target.events(vec![deleted("c", 10)], &keyspace()).gone.is_empty());
    let next = target.read(9, vec![kv("a", 9, 9), kv("c", 7, 8)], &keyspace());
    assert_eq!(gone(&next.gone), ["c@7 at 10"], "the session was alive when the rest was read");
}
