//! Tests the deliveries of a view rule by rule, and in random histories with gaps.

mod histories;

use std::collections::BTreeMap;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use bytes::Bytes;

use super::{Delivery, Grace, MEMBERS, STATUS, Step, ViewState};
use crate::engine::{Context, Input, Machine, Output};
use crate::group::profile::Profile;
use crate::group::record::{Keys, MemberRecord, StatusRecord, encode};
use crate::group::view::{Member, Status};
use crate::names::{Key, Name};
use crate::runtime::Instant;
use crate::spi::{Change, Entry, Lineage, Revision, SessionId, Stamp, WatchEvent};

fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

fn keys() -> Keys {
    Keys::of("group", &name("g"), &name("me"))
}

/// The machine, a store that feeds its two watches, and a reader.
struct Client {
    machine: ViewState,
    revision: u64,
    tables: [BTreeMap<Key, Entry>; 2],
    shown: [BTreeMap<Key, Entry>; 2],
    /// The view of a reader that applies every change.
    folded: BTreeMap<String, Member>,
    current: bool,
    deliveries: Vec<Delivery>,
}

impl Client {
    fn new() -> Self {
        let mut client = Self {
            machine: ViewState::new(keys(), Grace::default()),
            revision: 0,
            tables: [BTreeMap::new(), BTreeMap::new()],
            shown: [BTreeMap::new(), BTreeMap::new()],
            folded: BTreeMap::new(),
            current: false,
            deliveries: Vec::new(),
        };
        client.open();
        client
    }

    fn open(&mut self) {
        let session = SessionId::parse("s").unwrap();
        self.feed(Input::SessionUp { session, hold_until: None });
    }

    fn feed(&mut self, input: Input<()>) {
        let mut out = Vec::new();
        let now = Instant::from_start(Duration::ZERO);
        self.machine.step(
            input,
            &Context { now, wall: now.since_start(), numbers: &AtomicU64::new(1), ttl: None },
            &mut out,
        );
        for output in out {
            if let Output::Deliver(delivery) = output {
                self.fold(delivery);
            }
        }
    }

    fn fold(&mut self, delivery: Delivery) {
        match &delivery {
            Delivery::Current(current) => self.current = *current,
            Delivery::Resynced(members) => {
                self.folded.clone_from(members);
                self.current = true;
            }
            Delivery::Provisional(_) => panic!("this machine has no grace period"),
            Delivery::Changed(steps) => steps.iter().for_each(|step| self.step(step)),
        }
        self.deliveries.push(delivery);
    }

    fn step(&mut self, step: &Step) {
        assert!(self.machine.is_current, "only a current view has changes");
        let (member, before) = match step {
            Step::Left(member) => {
                let gone = self.folded.remove(&member.node);
                assert_eq!(gone.as_ref(), Some(member), "a member that leaves was in the view");
                return;
            }
            Step::Joined(member) => (member, None),
            Step::Updated(member) => (member, Some(member.incarnation)),
            Step::Restarted { member, before } => {
                assert!(*before < member.incarnation);
                (member, self.folded.get(&member.node).map(|_| *before))
            }
        };
        let replaced = self.folded.insert(member.node.clone(), member.clone());
        assert_eq!(replaced.map(|member| member.incarnation), before, "{step:?} fits the previous view");
    }

    // The store -----------------------------------------------------------------------------------

    fn put(&mut self, watch_id: u8, key: Key, created: Option<u64>, value: Bytes) {
        self.revision += 1;
        let (created, modified) = (created.unwrap_or(self.revision), Revision::new(self.revision));
        let stamp = Stamp::new(key.clone(), Revision::new(created), modified, Bytes::new());
        self.tables[usize::from(watch_id)].insert(key, Entry::new(stamp, value, None));
    }

    fn remove(&mut self, watch_id: u8, key: &Key) {
        self.revision += 1;
        self.tables[usize::from(watch_id)].remove(key);
    }

    /// Creates or updates the member entry `entry` of `node`.
    fn member(&mut self, entry: &str, node: &str, weight: u32) {
        let key = keys().members.key(name(entry));
        let created = self.tables[0].get(&key).map(|entry| entry.created().as_u64());
        let value = encode(&MemberRecord::new(&name(node), &Profile::new().weight(weight), true));
        self.put(MEMBERS, key, created, value);
    }

    fn leave(&mut self, entry: &str) {
        self.remove(MEMBERS, &keys().members.key(name(entry)));
    }

    fn drain(&mut self, node: &str, drained: bool) {
        let key = keys().status.key(name(node));
        if drained {
            self.put(STATUS, key, None, encode(&StatusRecord { drained, by: "op".into() }));
        } else {
            self.remove(STATUS, &key);
        }
    }

    // The watches ---------------------------------------------------------------------------------

    fn snapshot(&mut self, watch_id: u8) {
        let at = usize::from(watch_id);
        self.shown[at] = self.tables[at].clone();
        let entries = self.shown[at].values().cloned().collect();
        let revision = Revision::new(self.revision);
        let event = WatchEvent::Snapshot { entries, revision, lineage: Lineage::default() };
        self.feed(Input::Watched { watch_id, event });
    }

    fn snapshots(&mut self) {
        self.snapshot(MEMBERS);
        self.snapshot(STATUS);
    }

    /// Sends all changes since the last event of the watch, as one event.
    fn send_changes(&mut self, watch_id: u8) {
        let at = usize::from(watch_id);
        let (shown, table) = (self.shown[at].clone(), self.tables[at].clone());
        let gone = shown.iter().filter(|(key, _)| !table.contains_key(*key));
        let gone = gone.map(|(_, entry)| Change::Removed(entry.stamp().clone()));
        let new = table.iter().filter(|(key, entry)| shown.get(*key) != Some(*entry));
        let new = new.map(|(_, entry)| Change::Put(entry.clone()));
        let changes: Vec<Change> = gone.chain(new).collect();
        self.shown[at] = table;
        let revision = Revision::new(self.revision);
        let event = WatchEvent::Changed { changes, revision, lineage: Lineage::default() };
        self.feed(Input::Watched { watch_id, event });
    }

    fn interrupt(&mut self, watch_id: u8) {
        self.feed(Input::Watched { watch_id, event: WatchEvent::Interrupted });
    }

    /// The view that follows from the events so far.
    fn truth(&self) -> BTreeMap<String, Member> {
        let mut members: BTreeMap<String, Member> = BTreeMap::new();
        for entry in self.shown[0].values() {
            let mut member = Member::of(entry, None).unwrap();
            if self.shown[1].contains_key(&keys().status.key(name(&member.node))) {
                member.status = Status::Drained;
            }
            let newest = members.entry(member.node.clone()).or_insert_with(|| member.clone());
            if newest.incarnation < member.incarnation {
                *newest = member;
            }
        }
        members
    }

    fn last(&self) -> String {
        match self.deliveries.last().unwrap() {
            Delivery::Changed(steps) => steps.iter().map(text).collect::<Vec<_>>().join(" "),
            Delivery::Resynced(members) | Delivery::Provisional(members) => {
                format!("resynced {:?}", members.keys().collect::<Vec<_>>())
            }
            Delivery::Current(current) => format!("current {current}"),
        }
    }
}

fn text(step: &Step) -> String {
    match step {
        Step::Joined(member) => format!("+{}", member.node),
        Step::Left(member) => format!("-{}", member.node),
        Step::Updated(member) => format!("~{}", member.node),
        Step::Restarted { member, .. } => format!("^{}", member.node),
    }
}

fn known() -> Client {
    let mut client = Client::new();
    client.member("1", "a", 1);
    client.snapshots();
    client
}

#[test]
fn nothing_is_told_before_both_watches_have_spoken() {
    let mut client = Client::new();
    client.member("1", "a", 1);
    client.snapshot(MEMBERS);
    assert_eq!(client.deliveries, []);
    client.snapshot(STATUS);
    assert_eq!(client.last(), "resynced [\"a\"]");
}

#[test]
fn joining_leaving_updating_and_draining_are_told() {
    let mut client = known();
    client.member("2", "b", 1);
    client.send_changes(MEMBERS);
    assert_eq!(client.last(), "+b");
    client.member("2", "b", 7);
    client.send_changes(MEMBERS);
    assert_eq!(client.last(), "~b");
    client.drain("b", true);
    client.send_changes(STATUS);
    assert_eq!((client.last().as_str(), client.folded["b"].status), ("~b", Status::Drained));
    client.drain("b", false);
    client.send_changes(STATUS);
    assert_eq!((client.last().as_str(), client.folded["b"].status), ("~b", Status::Active));
    client.leave("1");
    client.send_changes(MEMBERS);
    assert_eq!(client.last(), "-a");
}

#[test]
fn the_status_of_a_node_that_is_not_there_is_told_with_the_node() {
    let mut client = known();
    let before = client.deliveries.len();
    client.drain("b", true);
    client.send_changes(STATUS);
    assert_eq!(client.deliveries.len(), before);
    client.member("2", "b", 1);
    client.send_changes(MEMBERS);
    assert_eq!((client.last().as_str(), client.folded["b"].status), ("+b", Status::Drained));
}

#[test]
fn a_node_that_comes_back_in_one_step_or_in_two_is_told_as_restarted() {
    let mut client = known();
    client.leave("1");
    client.member("2", "a", 1);
    client.send_changes(MEMBERS);
    assert_eq!(client.last(), "^a");
    client.leave("2");
    client.send_changes(MEMBERS);
    assert_eq!(client.last(), "-a");
    client.member("3", "a", 1);
    client.send_changes(MEMBERS);
    assert_eq!(client.last(), "^a");
}

#[test]
fn the_late_end_of_an_earlier_life_removes_nobody() {
    let mut client = known();
    client.member("2", "a", 1);
    client.send_changes(MEMBERS);
    assert_eq!(client.last(), "^a");
    let before = client.deliveries.len();
    client.leave("1");
    client.send_changes(MEMBERS);
    assert_eq!((client.deliveries.len(), client.folded.len()), (before, 1));
}

#[test]
fn an_earlier_life_that_outlives_a_later_one_does_not_come_back() {
    let mut client = known();
    client.member("2", "a", 1);
    client.send_changes(MEMBERS);
    client.leave("2");
    client.send_changes(MEMBERS);
    assert_eq!((client.last().as_str(), client.folded.len()), ("-a", 0));
    client.interrupt(MEMBERS);
    client.snapshot(MEMBERS);
    assert_eq!(client.last(), "resynced []");
}

#[test]
fn after_a_gap_comes_the_whole_view_and_no_invented_join_or_leave() {
    let mut client = known();
    client.interrupt(MEMBERS);
    assert_eq!(client.last(), "current false");
    client.leave("1");
    client.member("2", "b", 1);
    client.snapshot(MEMBERS);
    assert_eq!(client.last(), "resynced [\"b\"]");
    client.member("3", "c", 1);
    client.send_changes(MEMBERS);
    assert_eq!(client.last(), "+c");
}

#[test]
fn a_lost_session_makes_the_view_stale_and_the_next_one_resyncs_it() {
    let mut client = known();
    client.feed(Input::SessionDown);
    assert_eq!((client.last().as_str(), client.folded.len()), ("current false", 1));
    client.open();
    client.snapshots();
    assert_eq!(client.last(), "resynced [\"a\"]");
}

#[test]
fn a_snapshot_older_than_what_was_seen_is_not_told() {
    let mut client = known();
    let old = (client.tables.clone(), client.revision);
    client.leave("1");
    client.send_changes(MEMBERS);
    assert_eq!(client.last(), "-a");
    let new = (client.tables.clone(), client.revision);
    client.feed(Input::SessionDown);
    client.open();
    (client.tables, client.revision) = old;
    client.snapshots();
    assert!(client.folded.is_empty() && !client.current, "a dead member does not come back");
    (client.tables, client.revision) = new;
    client.send_changes(MEMBERS);
    assert_eq!(client.last(), "resynced []");
}

#[test]
fn after_a_discontinuity_an_older_view_is_the_right_one() {
    let mut client = known();
    let old = client.tables.clone();
    client.leave("1");
    client.send_changes(MEMBERS);
    client.tables = old;
    client.revision = 1;
    client.feed(Input::Rollback { hold_until: None });
    assert_eq!(client.last(), "current false");
    client.snapshots();
    assert_eq!(client.last(), "resynced [\"a\"]");
}

#[test]
fn a_member_shows_after_a_rollback_that_the_observer_has_missed() {
    let mut client = known();
    client.revision = 90;
    client.member("2", "b", 1);
    client.send_changes(MEMBERS);
    client.feed(Input::SessionDown);
    client.leave("2");
    client.revision = 10;
    client.member("3", "b", 1);
    client.revision = 100;
    client.open();
    client.snapshots();
    assert_eq!(client.last(), "resynced [\"a\", \"b\"]");
}

#[test]
fn an_entry_that_no_member_wrote_is_nobody() {
    let mut client = known();
    let before = client.deliveries.len();
    client.put(MEMBERS, keys().members.key(name("junk")), None, Bytes::from_static(b"junk"));
    client.send_changes(MEMBERS);
    assert_eq!(client.deliveries.len(), before);
}

#[test]
fn a_status_that_cannot_be_read_gives_the_node_no_work() {
    let mut client = known();
    client.put(STATUS, keys().status.key(name("a")), None, Bytes::from_static(b"?"));
    client.send_changes(STATUS);
    assert!(!client.folded["a"].is_available());
}
