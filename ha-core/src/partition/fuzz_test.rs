//! Fuzz targets for sets of partitions, and for the records that hold them.

use super::health::{Fitness, Health};
use super::record::{Ack, Assigned, Granted, PlanRecord, Revoked, Scheme, Stage, decode_plan, encode_plan};
use super::table::Table;
use super::tokens::TokenPage;
use crate::codec::{Reader, Writer};
use crate::fuzz::{self, Random, entry};
use crate::spi::{Name, Revision};

/// A number above each partition that [`set`] returns.
const LIMIT: u32 = 20_000;

/// Draws a run, a dense set or a sparse set, so that each of the three encodings occurs.
fn set(random: &mut Random) -> Vec<u32> {
    let (mut last, gap) = (random.below(1_000), random.pick(&[1, 3, 300]));
    random.list(40, |random| {
        last += 1 + random.below(gap);
        last as u32 - 1
    })
}

#[test]
fn a_set_is_read_back_and_a_mutated_one_is_ordered_and_within_its_budget() {
    fuzz::run(|random| {
        let (set, mut writer) = (set(random), Writer::default());
        writer.set(&set);
        let bytes = writer.finish();
        assert_eq!(Reader::new(&bytes).set(LIMIT, &mut set.len()), Some(set));
        let budget = random.below(80);
        let mut left = budget;
        if let Some(read) = Reader::new(&random.mutate(&bytes)).set(LIMIT, &mut left) {
            assert!(read.is_sorted_by(|a, b| a < b) && read.iter().all(|at| *at < LIMIT), "{read:?}");
            assert_eq!(read.len() + left, budget);
        }
    });
}

#[test]
fn an_assignment_is_read_back_also_after_a_mutation() {
    fuzz::run(|random| {
        let record = Assigned {
            seq: random.number(),
            profile: random.bytes(),
            keep_ms: random.number(),
            wind_down_ms: random.number(),
            evicted: random.flag(),
            granted: random.list(3, |random| Granted { token: random.number(), set: set(random) }),
            revoked: random.list(3, |random| Revoked {
                step: random.number(),
                set: set(random),
                at_ms: random.number(),
            }),
            removed: set(random),
            standby: set(random),
            names: (0..)
                .step_by(7)
                .zip(random.list(3, |it| it.text()).iter().flat_map(|it| Name::parse(it)))
                .collect(),
        };
        let mutated = Assigned::decode(&entry(random.mutate(&record.encode())));
        for record in [record].into_iter().chain(mutated) {
            assert_eq!(Assigned::decode(&entry(record.encode())).unwrap(), record);
        }
    });
}

#[test]
fn an_acknowledgement_is_read_back_also_after_a_mutation() {
    fuzz::run(|random| {
        let ack = Ack {
            seq: random.number(),
            except: set(random),
            void: set(random),
            restart_ms: random.number(),
            count: random.number() as u32,
            replaces: random.text(),
            grown: random.number() as u32,
            shrinks: random.flag(),
            has_rejoined: random.flag(),
            stage: if random.flag() { Stage::Leaving } else { Stage::Settled },
            remembers_tokens: random.flag(),
            min_members: random.number() as u32,
            health: Health {
                fitness: random.pick(&[Fitness::Fit, Fitness::Doubtful, Fitness::HeldBack, Fitness::OnTrial]),
                probe: random.number() as u32,
                failing: set(random),
                blocked: set(random),
                failed: set(random),
                reason: random.text(),
            },
            scheme: if random.flag() { Scheme::Named } else { Scheme::Numbered },
        };
        let mutated = Ack::decode(&entry(random.mutate(&ack.encode())));
        for ack in [ack].into_iter().chain(mutated) {
            assert_eq!(Ack::decode(&entry(ack.encode())), Some(ack));
        }
    });
}

#[test]
fn a_plan_is_read_back_and_a_mutated_one_is_refused_or_has_a_larger_next_token() {
    fuzz::run(|random| {
        let plan = PlanRecord {
            seq: random.number() >> 1,
            count: random.below(10) as u32,
            grown: random.flag().then_some(0),
            moves: random.number(),
            scheme: if random.flag() { Scheme::Named } else { Scheme::Numbered },
        };
        let bytes = encode_plan(&plan);
        assert_eq!(decode_plan(&entry(bytes.clone())).unwrap(), plan);
        if let Ok(table) = Table::load(Some(&entry(random.mutate(&bytes))), &[], Revision::new(1)) {
            assert!(table.next_seq() > table.plan.seq);
            assert_eq!(table.placements().len(), table.plan.count as usize);
        }
    });
}

#[test]
fn a_page_of_tokens_is_read_back_also_after_a_mutation() {
    fuzz::run(|random| {
        let page = TokenPage(random.list(64, |random| (random.number() as u32, random.number())));
        let mutated = TokenPage::decode(&entry(random.mutate(&page.encode())));
        for page in [page, mutated] {
            assert_eq!(TokenPage::decode(&entry(page.encode())), page);
        }
    });
}
