use bytes::Bytes;
use ha_core::ErrorKind;
use ha_core::spi::{Collection, Key, Name, Naming, Page, Revision, Stamp, Txn};

use super::{Decided, Evidence, Plan};
use crate::client::{Found, Is, Kv, Lease, Step, TxnAnswer};
use crate::keys::{Detail, Keyspace, seal};
use crate::rollback::Header;

const LEASE: i64 = 7;
const RECORD: &[u8] = b"/ha/ns/s/7";

fn keyspace() -> Keyspace {
    Keyspace::new("/ha", &Name::parse("ns").unwrap())
}

fn key(name: &str) -> Key {
    Collection::parse(&["c"]).unwrap().key(Name::parse(name).unwrap())
}

fn stamp(name: &str, naming: Naming, lease: i64) -> Stamp {
    Stamp::new(key(name), Revision::new(3), Revision::new(4), Detail { naming, lease }.encode())
}

fn plan(txn: Txn) -> Plan {
    Plan::new(txn, "op".into(), LEASE, &keyspace()).unwrap()
}

fn kv(key: &[u8], created: u64, modified: u64, value: Vec<u8>) -> Kv {
    Kv { key: key.to_vec(), value: value.into(), created, modified, lease: LEASE }
}

fn found(kvs: Vec<Kv>) -> Found {
    Found { kvs, more: false }
}

fn refusal(plan: &Plan, kvs: Vec<Kv>) -> Decided {
    let answer =
        TxnAnswer { header: Header::default(), succeeded: false, found: vec![found(kvs)], parts: Vec::new() };
    plan.decided(RECORD, 10, answer)
}

#[test]
fn only_own_entries_with_unique_names_need_no_slot() {
    let own = |name: &str| Txn::new().create_owned(key(name), "", Naming::Unique);
    for (txn, evidence) in [
        (Txn::new().present(key("a")), Evidence::None),
        (own("a"), Evidence::Entries),
        (own("a").delete(stamp("b", Naming::Unique, LEASE)), Evidence::Entries),
        (Txn::new().delete(stamp("b", Naming::Unique, LEASE)), Evidence::Entries),
        (Txn::new().delete(stamp("b", Naming::Unique, LEASE + 1)), Evidence::OpSlot),
        (Txn::new().delete(stamp("b", Naming::Reusable, LEASE)), Evidence::OpSlot),
        (Txn::new().create_owned(key("a"), "", Naming::Reusable), Evidence::OpSlot),
        (Txn::new().create_persistent(key("a"), "", Naming::Unique), Evidence::OpSlot),
        (own("a").update(stamp("b", Naming::Unique, LEASE), ""), Evidence::Entries),
        (own("a").update(stamp("b", Naming::Unique, LEASE + 1), ""), Evidence::OpSlot),
        (own("a").update(stamp("b", Naming::Reusable, LEASE), ""), Evidence::OpSlot),
        // The entry can be gone before the check reads it.
        (Txn::new().update(stamp("b", Naming::Unique, LEASE), ""), Evidence::OpSlot),
    ] {
        assert_eq!(plan(txn.clone()).evidence, evidence, "{txn:?}");
    }
}

#[test]
fn every_request_is_guarded_by_the_record_and_by_one_condition_for_each_entry() {
    let stamp = stamp("a", Naming::Reusable, 0);
    let txn = Txn::new().held(stamp.clone()).unchanged(stamp.clone()).update(stamp, "new").absent(key("b"));
    let request = plan(txn).request(&keyspace(), RECORD, 10, Some(2));
    let conditions: Vec<Is> = request.when.iter().map(|compare| compare.is).collect();
    assert_eq!(request.when[0].key, RECORD);
    assert_eq!(conditions[0], Is::ModifiedAt(10));
    // An unmodified entry is still the same incarnation.
    assert_eq!(conditions[1..], [Is::ModifiedAt(4), Is::CreatedAt(0)]);
    assert_eq!(request.otherwise.len(), 4, "the record, the slot and two keys are looked at");
}

#[test]
fn an_entry_that_has_to_be_in_two_states_is_in_neither() {
    let (one, other) = (stamp("a", Naming::Reusable, 0), stamp("a", Naming::Unique, 0));
    let txn = Txn::new().held(one.clone()).unchanged(other).delete(one);
    let request = plan(txn).request(&keyspace(), RECORD, 10, Some(2));
    assert_eq!(request.when.len(), 3, "both conditions are asked for, beside the record");
}

#[test]
fn an_update_keeps_the_lease_of_the_entry_and_a_slot_has_our_own() {
    let request = plan(Txn::new().update(stamp("a", Naming::Reusable, 99), "new")).request(
        &keyspace(),
        RECORD,
        10,
        Some(2),
    );
    let [
        Step::Put { lease: Lease::Keep, value, .. },
        Step::Put { key, value: marked, lease: Lease::Of(LEASE) },
    ] = &request.then[..]
    else {
        panic!("{:?}", request.then)
    };
    assert_eq!(value, &seal(Naming::Reusable, "op", b"new"));
    assert_eq!((key.as_slice(), marked.as_slice()), (&b"/ha/ns/o/0000000000000007/2"[..], &b"op"[..]));
}

#[test]
fn a_lease_that_is_known_is_not_looked_for() {
    for (of, is_named) in [(0, Lease::None), (LEASE, Lease::Of(LEASE))] {
        let plan = plan(Txn::new().update(stamp("a", Naming::Reusable, of), "new"));
        let request = plan.request(&keyspace(), RECORD, 10, Some(2));
        let Step::Put { lease, .. } = &request.then[0] else { panic!("{:?}", request.then) };
        assert_eq!(*lease, is_named);
    }
}

#[test]
fn a_refusal_names_the_keys_whose_conditions_failed() {
    let plan = plan(Txn::new().absent(key("a")).present(key("b")).held(stamp("c", Naming::Unique, 1)));
    let at = |name: &str| keyspace().entry(&key(name));
    let record = kv(RECORD, 1, 10, Vec::new());
    let Decided::Refused(keys) =
        refusal(&plan, vec![record, kv(&at("a"), 5, 5, Vec::new()), kv(&at("c"), 3, 9, Vec::new())])
    else {
        panic!("refused")
    };
    assert_eq!(keys, [key("a"), key("b")]);
}

#[test]
fn what_is_in_the_way_of_many_conditions_is_asked_for_separately() {
    let plan = plan((0..20).fold(Txn::new(), |txn, at| txn.absent(key(&at.to_string()))));
    assert_eq!(plan.request(&keyspace(), RECORD, 10, None).otherwise.len(), 1, "the record is looked at");
    assert!(matches!(refusal(&plan, vec![kv(RECORD, 1, 10, Vec::new())]), Decided::Unexplained));
    assert!(matches!(refusal(&plan, vec![kv(RECORD, 1, 12, Vec::new())]), Decided::Fenced(12)));
    assert_eq!(plan.guard_reads().len(), 20);
    let seven = kv(&keyspace().entry(&key("7")), 5, 5, Vec::new());
    assert_eq!(plan.contradicted(&[Found::default(), found(vec![seven])]), [key("7")]);
}

#[test]
fn only_small_affairs_of_the_session_share_a_request() {
    let own = |value: Vec<u8>| Txn::new().create_owned(key("a"), value, Naming::Unique);
    let read = |txn: Txn| txn.read_back(Collection::parse(&["d"]).unwrap(), Page::oldest(1));
    for (txn, is_batchable) in [
        (own(vec![0; 100]), true),
        (read(own(vec![])).delete(stamp("b", Naming::Unique, LEASE)), true),
        (own(vec![0; 20_000]), false),
        ((0..30).fold(own(vec![]), |txn, _| read(txn)), false),
        (Txn::new().create_owned(key("leader"), "", Naming::Reusable), false),
        (own(vec![]).update(stamp("b", Naming::Unique, LEASE), ""), true),
        (own(vec![]).update(stamp("b", Naming::Unique, LEASE + 1), ""), false),
        (Txn::new().present(key("a")), false),
    ] {
        assert_eq!(plan(txn.clone()).is_batchable(), is_batchable, "{txn:?}");
    }
    let touched = plan(read(read(own(vec![])))).touched();
    assert_eq!(touched, [Collection::parse(&["c"]).unwrap(), Collection::parse(&["d"]).unwrap()]);
}

#[test]
fn another_fence_and_a_lost_record_are_no_conflicts() {
    let plan = plan(Txn::new().absent(key("a")));
    assert!(matches!(refusal(&plan, vec![kv(RECORD, 1, 12, Vec::new())]), Decided::Fenced(12)));
    assert!(matches!(refusal(&plan, vec![]), Decided::SessionOver));
}

#[test]
fn a_slot_shows_whether_it_was_done_and_when() {
    let plan = plan(Txn::new().update(stamp("a", Naming::Reusable, 0), ""));
    let op_slot = |value: &str| vec![found(vec![kv(b"slot", 2, 9, value.as_bytes().to_vec())])];
    assert_eq!(plan.applied_at(&op_slot("op"), 20), Some(9));
    assert_eq!(plan.applied_at(&op_slot("an earlier one"), 20), None);
    assert_eq!(plan.applied_at(&[Found::default()], 20), None);
}

#[test]
fn a_refusal_of_a_second_copy_is_the_success_of_the_first_one() {
    let update = plan(Txn::new().update(stamp("a", Naming::Reusable, 0), ""));
    let changed = kv(&keyspace().entry(&key("a")), 3, 9, seal(Naming::Reusable, "op", b""));
    for (op_slot, done) in [("op", true), ("an earlier one", false)] {
        let op_slot = kv(b"slot", 2, 9, op_slot.as_bytes().to_vec());
        let decided = refusal(&update, vec![kv(RECORD, 1, 10, Vec::new()), op_slot, changed.clone()]);
        assert_eq!(matches!(decided, Decided::AppliedBefore(9)), done, "{decided:?}");
        assert_eq!(matches!(decided, Decided::Refused(_)), !done, "{decided:?}");
    }
}

#[test]
fn a_creation_shows_in_its_value_also_beside_a_deletion() {
    let txn =
        Txn::new().delete(stamp("old", Naming::Unique, LEASE)).create_owned(key("new"), "", Naming::Unique);
    let plan = plan(txn);
    let mark_keys = plan.mark_keys(&keyspace(), None);
    assert_eq!(mark_keys, [keyspace().entry(&key("new"))]);
    let there =
        |operation: &str| vec![found(vec![kv(&mark_keys[0], 9, 9, seal(Naming::Unique, operation, b""))])];
    assert_eq!(plan.applied_at(&there("op"), 20), Some(9));
    assert_eq!(plan.applied_at(&there("another operation"), 20), None);
    assert_eq!(plan.applied_at(&[Found::default()], 20), None);
}

#[test]
fn a_deletion_of_an_own_entry_shows_in_its_absence() {
    let plan = plan(Txn::new().delete(stamp("a", Naming::Unique, LEASE)));
    let a = keyspace().entry(&key("a"));
    assert_eq!(plan.applied_at(&[Found::default()], 20), Some(20));
    assert_eq!(
        plan.applied_at(&[found(vec![kv(&a, 3, 4, Vec::new())])], 20),
        None,
        "the very incarnation is there"
    );
    assert_eq!(plan.applied_at(&[found(vec![kv(&a, 8, 8, Vec::new())])], 20), Some(20));
}

#[test]
fn what_a_server_with_the_default_limits_refuses_is_refused_before() {
    let large = Bytes::from(vec![0; 60 * 1024]);
    let txn = (0..30).fold(Txn::new(), |txn, at| {
        txn.create_persistent(key(&at.to_string()), large.clone(), Naming::Unique)
    });
    let reads =
        (0..200).fold(Txn::new(), |txn, _| txn.read_back(key("a").collection().clone(), Page::oldest(1)));
    for txn in [txn, reads] {
        let error = Plan::new(txn, "op".into(), LEASE, &keyspace()).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::TooLarge, "{error}");
    }
}
