//! Fuzz targets for the records of work-sets.

use std::fmt::Debug;

use bytes::Bytes;

use super::headers::{self, Headers};
use super::lists::{Bundle, Cancellations, List, Part};
use super::queues::{InQueue, Notice, Parked, Place, Tail, Turn};
use super::record::{Condition, IdleWorker, Keeping, Record, Stage, Tally, Times, Worker};
use super::window::{Slot, SlotState, Window};
use crate::fuzz::{self, Random};
use crate::names::Name;

fn name(random: &mut Random) -> Name {
    Name::parse(&random.text()).unwrap()
}

fn key(random: &mut Random) -> Name {
    Name::parse(&random.text().chars().take(40).collect::<String>()).unwrap()
}

/// Checks that `value` is read back, and so is the value that a mutated copy decodes to.
fn round_trip<T: Debug + PartialEq>(
    random: &mut Random,
    value: T,
    encode: fn(&T) -> Bytes,
    decode: fn(&[u8]) -> Option<T>,
) {
    let mutated = decode(&random.mutate(&encode(&value)));
    for value in [value].into_iter().chain(mutated) {
        assert_eq!(decode(&encode(&value)), Some(value));
    }
}

#[test]
fn an_item_is_read_back_also_after_a_mutation() {
    fuzz::run(|random| {
        let (stage, list) = match random.below(3) {
            0 => (Stage::Open { due: random.number() }, Some(name(random))),
            1 => {
                let until = random.flag().then(|| random.number());
                (Stage::Done { at: random.number(), token: random.number(), until }, None)
            }
            _ => (Stage::Dead { at: random.number() }, None),
        };
        let (key, position) = (key(random), random.number());
        let (list, place) = match stage {
            Stage::Done { .. } => (list, None),
            _ if random.flag() => (list, None),
            Stage::Open { .. } if random.flag() => (None, Some(Place::Waiting(position))),
            _ => (list, Some(Place::Admitted { position, others: random.below(3) as u32 })),
        };
        let started = if matches!(stage, Stage::Done { .. }) { random.number() } else { 0 };
        let record = Record {
            stage,
            list,
            queue: place.map(|place| InQueue { key, place }),
            claims: random.number() as u32,
            failures: random.number() as u32,
            abandons: random.number() as u32,
            reason: random.text(),
            times: Times { added: random.number(), started },
            ..Record::ready(random.number() as i8, 0, random.bytes().into())
        };
        let decode = |bytes: &[u8]| Record::decode(&Bytes::copy_from_slice(bytes));
        round_trip(random, record, |record| record.encode(record.list.as_ref()), decode);
    });
}

#[test]
fn lists_are_read_back_also_after_a_mutation() {
    fuzz::run(|random| {
        let list = List { bytes: random.number(), ids: random.list(8, name) };
        assert_eq!(List::measure(&list.encode()), Some((list.bytes, list.ids.len())));
        round_trip(random, list, List::encode, List::decode);
        let mut parts = random.list(3, |random| Part { list: name(random), ids: random.list(4, name) });
        parts.retain(|part| !part.ids.is_empty());
        let bundle =
            Bundle { parts, heir: random.flag().then(|| Name::internal("s-1")), has_left: random.flag() };
        round_trip(random, bundle, Bundle::encode, Bundle::decode);
        let cancellations = Cancellations {
            count: random.number(),
            ids: random.list(3, name),
            earlier: random.list(2, |random| random.list(3, name)),
        };
        round_trip(random, cancellations, Cancellations::encode, Cancellations::decode);
    });
}

#[test]
fn queues_are_read_back_also_after_a_mutation() {
    fuzz::run(|random| {
        let tail = Tail { start: random.number(), ids: random.list(8, name), has_room: random.flag() };
        round_trip(random, tail, Tail::encode, Tail::decode);
        let turn = |random: &mut Random| Turn { key: key(random), position: random.number().max(1) };
        let notices = random.list(3, |random| match random.below(4) {
            0 => Notice::Review(key(random)),
            1 => Notice::Withdrawn { turn: turn(random), id: name(random) },
            _ => Notice::Ended(turn(random)),
        });
        round_trip(random, notices, |notices| Notice::encode_all(notices), Notice::decode_all);
        let slots = random.list(3, |random| {
            let states = [SlotState::Listed, SlotState::Started, SlotState::Withdrawn(name(random))];
            Slot { position: random.number(), state: states[random.below(3)].clone() }
        });
        let window = Window { next: random.number(), slots };
        round_trip(random, window, Window::encode, Window::decode);
        let (list, at) = random.flag().then(|| (name(random), random.number())).unzip();
        let parked = Parked { turn: turn(random), id: name(random), list, at };
        round_trip(random, parked, Parked::encode, Parked::decode);
    });
}

#[test]
fn headers_are_read_back_also_after_a_mutation() {
    fuzz::run(|random| {
        let headers = Headers::from_iter(random.list(2, |random| (random.text(), random.text())));
        let encode = |headers: &Headers| headers::append(Bytes::from_static(b"1"), headers, "i").unwrap();
        round_trip(random, headers, encode, |stored| Some(headers::of(stored)));
    });
}

#[test]
fn workers_and_tallies_are_read_back_also_after_a_mutation() {
    fuzz::run(|random| {
        let is_dispatcher = random.flag();
        let dispatches_keys = is_dispatcher && random.flag();
        let [most, items] = [random.number(), random.number()].map(|it| u32::try_from(it).unwrap_or(0));
        let keeping = Keeping { most, items, is_busy: random.flag() };
        let worker = Worker {
            claims: random.flag(),
            due: random.number(),
            is_dispatcher,
            dispatches_keys,
            keeping,
            condition: random.pick(&[Condition::Unstated, Condition::Failing, Condition::Serving]),
            crashes: random.below(3) as u32,
        };
        round_trip(random, worker, |worker| worker.encode(), Worker::decode);
        let idle = IdleWorker { wanted: random.number() as usize };
        round_trip(random, idle, |idle| idle.encode(), IdleWorker::decode);
        let [ready, claimed, done, dead] = [(); 4].map(|()| random.number().cast_signed());
        round_trip(random, Tally { ready, claimed, done, dead }, |tally| tally.encode(), Tally::decode);
    });
}
