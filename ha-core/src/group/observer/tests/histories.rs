//! Random histories with gaps. A reader that applies every change has the view that the watches
//! show.

use super::super::{Delivery, MEMBERS, STATUS};
use super::Client;
use crate::engine::Input;
use crate::group::view::Member;
use crate::testing::model_test::Random;

#[test]
fn whoever_applies_all_changes_has_the_view_whatever_happens() {
    let mut steps = 0;
    for seed in 0..4_000 {
        let mut random = Random::new(seed);
        let mut client = Client::new();
        for _ in 0..60 {
            random_step(&mut client, &mut random);
            if client.current {
                assert_eq!(client.folded, client.truth(), "seed {seed}");
            }
        }
        steps += client.deliveries.iter().filter(|delivery| matches!(delivery, Delivery::Changed(_))).count();
        client.snapshots();
        assert!(client.current);
        assert_eq!(client.folded, client.truth(), "seed {seed}");
    }
    assert!(steps > 8_000, "{steps} changes show nothing");
}

fn random_step(client: &mut Client, random: &mut Random) {
    let node = ["a", "b", "c"][random.below(3)];
    let watch_id = [MEMBERS, STATUS][random.below(2)];
    match random.below(24) {
        0..=5 => {
            let entry = format!("{}", client.revision);
            client.member(&entry, node, 1);
        }
        6..=8 => {
            let entries: Vec<_> = client.tables[0].values().cloned().collect();
            if !entries.is_empty() {
                let entry = &entries[random.below(entries.len())];
                let (key, node) = (entry.key().name().to_string(), Member::of(entry, None).unwrap().node);
                client.member(&key, &node, u32::try_from(random.below(9)).unwrap());
            }
        }
        9..=12 => {
            // Of two incarnations of a node, the older one ends first.
            let incarnations =
                client.tables[0].values().filter(|entry| Member::of(entry, None).unwrap().node == node);
            let oldest =
                incarnations.min_by_key(|entry| entry.created()).map(|entry| entry.key().name().clone());
            if let Some(oldest) = oldest {
                client.leave(oldest.as_str());
            }
        }
        13 | 14 => client.drain(node, random.one_in(2)),
        15..=20 => {
            // A watch that is new or interrupted sends a snapshot first.
            let source = [&client.machine.members, &client.machine.status][usize::from(watch_id)];
            if source.is_running() {
                client.send_changes(watch_id);
            } else {
                client.snapshot(watch_id);
            }
        }
        21 => client.interrupt(watch_id),
        22 => client.snapshot(watch_id),
        _ => {
            client.feed(Input::SessionDown);
            client.open();
        }
    }
}
