use bytes::Bytes;

use super::{Counted, Letter, Record, Stage, Tally, Worker};
use crate::names::{Collection, Name};
use crate::spi::{Entry, Revision, Stamp};
use crate::work_set::history::{AttemptEnd, History, Occasion};

fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

fn records() -> Vec<Record> {
    let stages = [
        Stage::Open { due: 0 },
        Stage::Open { due: 1 << 40 },
        Stage::Done { at: 77, token: u64::MAX, until: None },
        Stage::Done { at: 77, token: 1, until: Some(1 << 41) },
        Stage::Dead { at: 9 },
    ];
    let record = |stage| Record {
        list: matches!(stage, Stage::Open { .. }).then(|| name("127-0-s1-4.1")),
        stage,
        claims: 3,
        failures: 2,
        abandons: u32::MAX,
        reason: "no route to host".into(),
        ..Record::ready(-128, 0, Bytes::from_static(b"{\"a\":1}"))
    };
    stages.into_iter().map(record).collect()
}

fn encoded(record: &Record) -> Bytes {
    record.encode(record.list.as_ref())
}

#[test]
fn records_are_read_as_they_were_written() {
    for record in records() {
        assert_eq!(Record::decode(&encoded(&record)), Some(record));
    }
    let worker = Worker { claims: true, due: 1 << 41, ..Worker::default() };
    assert_eq!(Worker::decode(&worker.encode()), Some(worker));
    let tally = Tally { ready: -5, claimed: i64::MIN, done: i64::MAX, dead: 0 };
    assert_eq!(Tally::decode(&tally.encode()), Some(tally));
}

#[test]
fn a_history_lasts_until_the_item_is_done_and_no_reason_can_forge_one() {
    let occasion = Occasion { node: Some("box-1"), session: "s", now: 7 };
    for record in records() {
        let noted = record.clone().noting(occasion, AttemptEnd::Failed, "a\u{1e}b");
        let is_done = matches!(record.stage, Stage::Done { .. });
        let history = if is_done { History::default() } else { noted.history.clone() };
        assert_eq!(Record::decode(&encoded(&noted)), Some(Record { history, ..noted.clone() }));
        let forged = Record { reason: format!("x\u{1e}{}", noted.history.0), ..record };
        assert_eq!(Record::decode(&encoded(&forged)), Some(forged));
    }
}

#[test]
fn a_dead_letter_of_an_earlier_release_has_a_reason_and_no_time() {
    assert_eq!(Letter::decode("\u{ff}too large".as_bytes()), Letter { at: None, reason: "\u{ff}too large" });
    assert_eq!(Letter::decode(&Letter::encode(1 << 41, "no")), Letter { at: Some(1 << 41), reason: "no" });
}

#[test]
fn a_dispatcher_adds_one_number_behind_what_earlier_releases_read() {
    let worker = Worker { claims: true, due: 5, ..Worker::default() };
    assert_eq!(&worker.encode()[..], b"\x01\x01\x05");
    assert_eq!(&Worker { is_dispatcher: true, ..worker }.encode()[..], b"\x01\x01\x05\x01");
}

/// Scripts of stores use this format, as `spi::Wanted` says. A change needs another `FORMAT`.
#[test]
fn tallies_are_laid_out_as_the_contract_says() {
    let tally = Tally { ready: -1, claimed: 1, done: 0, dead: 64 };
    assert_eq!(&tally.encode()[..], b"\x01\x01\x02\x00\x80\x01");
}

#[test]
fn stored_tallies_of_any_size_are_summed_without_wrapping() {
    let extreme = Tally { ready: i64::MAX, claimed: i64::MIN, done: i64::MAX, dead: i64::MIN };
    let mut sum = extreme;
    sum.add(extreme);
    sum.step(1, Some(Counted::Claimed), Some(Counted::Done));
    assert_eq!(sum, extreme);
}

#[test]
fn an_item_is_claimed_from_the_list_that_it_names_and_from_no_other() {
    let record = Record::ready(0, 0, Bytes::from_static(b"p"));
    let (list, other) = (name("a"), name("b"));
    let stamp = Stamp::new(
        Collection::parse(&["c"]).unwrap().key(name("i")),
        Revision::new(1),
        Revision::new(1),
        Bytes::new(),
    );
    let entry = |record: &Record| Entry::new(stamp.clone(), record.encode(Some(&list)), None);
    let open = entry(&record);
    assert_eq!(Record::of_list(&list, &open).unwrap().payload, record.payload);
    assert_eq!(Record::of_list(&other, &open), None);
    let done = Record { stage: Stage::Done { at: 1, token: 1, until: None }, ..record };
    assert_eq!(Record::of_list(&list, &entry(&done)), None);
}

#[test]
fn what_was_not_written_so_is_refused() {
    for record in records() {
        let value = encoded(&record);
        let header = value.len() - record.payload.len();
        for end in 0..header {
            assert_eq!(Record::decode(&value.slice(..end)), None, "cut after {end} bytes");
        }
        let mut other = value.to_vec();
        other[0] = 2;
        assert_eq!(Record::decode(&other.clone().into()), None, "a form of another release");
        other[..2].copy_from_slice(&[1, 3]);
        assert_eq!(Record::decode(&other.into()), None, "an unknown state");
    }
    assert_eq!((Tally::decode(b"\x01\x00"), Worker::decode(b"\x02\x00\x00")), (None, None));
}

#[test]
fn numbers_follow_items_from_state_to_state() {
    let mut tally = Tally::default();
    tally.step(5, None, Some(Counted::Ready));
    tally.step(3, Some(Counted::Ready), Some(Counted::Claimed));
    tally.step(2, Some(Counted::Claimed), Some(Counted::Done));
    tally.step(1, Some(Counted::Claimed), Some(Counted::Dead));
    tally.step(1, Some(Counted::Done), None);
    assert_eq!(tally, Tally { ready: 2, claimed: 0, done: 1, dead: 1 });
}
