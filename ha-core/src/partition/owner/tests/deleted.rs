//! How the owner handles entries that an operator deletes.

use super::{ACK, Bench, RECORD};
use crate::engine::Input;
use crate::partition::owner::{Delivery, Request};
use crate::partition::record::{Assigned, Granted};
use crate::spi::{Conflict, Key, Lineage, Operation, Outcome};

impl Bench {
    /// A member that leaves while it still runs a partition.
    fn leaving() -> Self {
        let mut bench = Self::member();
        bench.see(20, &[(20, &[0])], &[]);
        bench.feed(Input::Request(Request::Leave { caller: 7 }));
        bench.feed(Input::Request(Request::Gone(bench.entered())));
        assert_eq!(bench.delivered(), ["start 0 by 20", "revoke 0"]);
        bench
    }

    /// Answers the only commit under way with a conflict on `keys`.
    fn conflict(&mut self, keys: Vec<Key>) {
        let [(tag, _)] = <[_; 1]>::try_from(std::mem::take(&mut self.commits)).unwrap();
        let conflict = Outcome::Conflict(Conflict::new(keys, Lineage::default()));
        self.feed(Input::Committed { tag, outcome: Ok(conflict) });
    }
}

#[test]
fn what_a_deleted_record_granted_ends_and_is_asked_for_anew() {
    let mut bench = Bench::member();
    bench.see(20, &[(20, &[0, 1])], &[]);
    bench.delivered();
    bench.see_nothing(RECORD, 40);
    assert_eq!(bench.delivered(), ["end 0: Transferred", "end 1: Transferred"]);
    bench.stop(0, 20);
    bench.stop(1, 20);
    let says = bench.commit().unwrap();
    assert!(says.refuses(0, 20) && says.refuses(1, 20), "{says:?}");
    bench.see(20, &[(20, &[0, 1])], &[]);
    assert!(bench.delivered().is_empty(), "a late copy of the record starts nothing");
    bench.see(50, &[(50, &[1])], &[]);
    assert_eq!(bench.delivered(), ["start 1 by 50"]);
}

#[test]
fn a_deleted_acknowledgement_is_written_again() {
    let mut bench = Bench::member();
    bench.see_nothing(ACK, 10);
    assert!(bench.lists.is_empty(), "that snapshot is older than the acknowledgement");
    bench.see_nothing(ACK, 11);
    bench.answer_lists(&[]);
    assert!(matches!(bench.commits[0].1.operations(), [Operation::Create { .. }]), "{:?}", bench.commits);
}

#[test]
fn an_acknowledgement_that_is_deleted_before_its_creation_is_answered_is_written_again() {
    let mut bench = Bench::member();
    bench.see(20, &[(20, &[0])], &[]);
    bench.see(30, &[], &[(30, &[0])]);
    bench.see_nothing(ACK, 90);
    bench.answer_lists(&[]);
    bench.commit();
    assert!(!bench.lists.is_empty(), "the watch has shown a later state than the one that was written");
}

#[test]
fn a_scan_that_is_older_than_the_new_acknowledgement_does_not_create_it_twice() {
    let mut bench = Bench::member();
    bench.see(20, &[(20, &[0])], &[]);
    bench.see(30, &[], &[(30, &[0])]);
    bench.conflict(vec![bench.own_ack(&Default::default()).key().clone()]);
    bench.wait();
    let before_creation = bench.revision;
    bench.commit();
    bench.answer(&[], &[], before_creation);
    assert!(bench.commits.is_empty(), "its conflict would end the grants of a member that leaves");
}

#[test]
fn a_leaving_member_that_still_runs_a_partition_writes_a_deleted_acknowledgement_again() {
    let mut bench = Bench::leaving();
    bench.see_nothing(ACK, 12);
    let record = bench.entry(&Assigned {
        seq: 20,
        granted: vec![Granted { token: 20, set: vec![0] }],
        ..Assigned::default()
    });
    bench.answer(&[], &[record], 20);
    assert!(matches!(bench.commits[0].1.operations(), [Operation::Create { .. }]), "{:?}", bench.commits);
    bench.commit();
    assert!(bench.delivered().is_empty(), "the partition goes on winding down");
    bench.stop(0, 20);
    bench.commit();
    let ceased = format!("{:?}", Delivery::Ceased(bench.entered()));
    assert_eq!(bench.delivered(), [ceased, "Left { caller: 7 }".to_owned()]);
}

#[test]
fn a_leaving_member_ends_at_once_when_both_of_its_entries_were_deleted() {
    let mut bench = Bench::leaving();
    bench.see_nothing(ACK, 90);
    bench.answer_lists(&[]);
    bench.conflict(vec![bench.entered().key().clone()]);
    assert_eq!(bench.delivered(), ["end 0: Removed"]);
    bench.wait();
    bench.answer_lists(&[]);
    assert!(bench.commits.is_empty(), "without a grant no acknowledgement is needed");
    bench.stop(0, 20);
    let ceased = format!("{:?}", Delivery::Ceased(bench.entered()));
    assert_eq!(bench.delivered(), [ceased, "Left { caller: 7 }".to_owned()]);
}

#[test]
fn a_member_that_was_never_adopted_has_ceased_as_soon_as_it_is_gone() {
    let mut bench = Bench::member();
    let other = super::stamp(bench.keys.members.key(crate::names::Name::internal("s1-2")), 6);
    bench.feed(Input::Request(Request::Gone(other.clone())));
    assert_eq!(bench.delivered(), [format!("{:?}", Delivery::Ceased(other))]);
}

#[test]
fn a_member_that_leaves_ends_at_once_when_the_store_has_lost_its_acknowledgement() {
    let mut bench = Bench::leaving();
    let hold_until = Some(crate::runtime::Instant::from_nanos(1_000_000_000));
    bench.feed(Input::Rollback { hold_until });
    let granted = vec![Granted { token: 20, set: vec![0] }];
    let record = bench.entry(&Assigned { seq: 20, granted, ..Assigned::default() });
    bench.answer(&[], &[record], 90);
    assert_eq!(bench.delivered(), ["end 0: Forgotten"]);
}
