//! Processes of containers: they reach the files by other mounts, and can have another name for the
//! boot of the machine.

use std::fs;

use ha_conformance::history::{Event, Recipe};
use ha_conformance::servers::holder::Work;

use super::Test;
use super::site::{self, FOR_EVER, LONG, Place, TESTBED, TTL};
use super::start::{self, CONTAINED, OTHER_BOOT};

/// All of them need the right to mount.
pub(crate) const TESTS: &[Test] = &[
    ("containers::one_with_a_boot_id_of_its_own_shares_a_lock_with_others", other_boot),
    ("containers::nor_is_a_holder_there_taken_for_one_of_an_earlier_boot", from_there),
    ("containers::a_file_that_is_mounted_without_its_folder_is_refused", alone),
    ("containers::a_folder_that_is_mounted_twice_is_one_store", folder),
];

fn is_loss(event: &Event) -> bool {
    matches!(event, Event::Ended { .. } | Event::LossNoticed { .. })
}

/// The holder is outside.
fn other_boot() {
    let place = Place::new();
    let scene = place.scene_with(FOR_EVER);
    let mut first = scene.start("first", 1, Work::hold(Recipe::Mutex, "m"));
    first.wait_for_grant(1, LONG);
    for number in 0..3 {
        let said = start::visit(&place.url(), number, OTHER_BOOT, false);
        assert!(said.contains("done"), "{said}");
    }
    let mut second = scene.start(CONTAINED, 1, Work::hold(Recipe::Mutex, "m"));
    second.wait_for("asked", 1, LONG, |event| matches!(event, Event::Asked { .. }));
    std::thread::sleep(TTL);
    assert_eq!((first.count(is_loss), site::grants(&second)), (0, 0), "the first one still holds it");
    first.end();
    second.wait_for_grant(1, LONG);
    second.end();
    scene.judge(&TESTBED.bounds());
}

/// The holder is inside, and opened the store first, so that the file has the other name of the
/// boot.
fn from_there() {
    let place = Place::new();
    let scene = place.scene();
    let mut first = scene.start(CONTAINED, 1, Work::hold(Recipe::Mutex, "m"));
    first.wait_for_grant(1, LONG);
    let mut second = scene.start("second", 1, Work::hold(Recipe::Mutex, "m"));
    second.wait_for("asked", 1, LONG, |event| matches!(event, Event::Asked { .. }));
    std::thread::sleep(TTL * 3);
    assert_eq!((first.count(is_loss), site::grants(&second)), (0, 0), "it is seen to renew");
    first.kill();
    second.wait_for_grant(1, LONG);
    second.end();
    scene.judge(&TESTBED.bounds());
}

/// A script that mounts `from` at `to` for the visitor alone.
fn mounted(from: &str, to: &str) -> String {
    format!("exec unshare -m sh -c 'mount --bind {from} {to} && exec \"$@\"' sh \"$@\"")
}

fn alone() {
    let (place, elsewhere) = (Place::new(), Place::new());
    site::run(async {
        let session = site::session(&*place.backend(), FOR_EVER).await;
        site::store(&*session, "before", "").await;
        fs::write(elsewhere.path(), "").unwrap();
        let mount = mounted(&place.path().display().to_string(), &elsewhere.path().display().to_string());
        let said = start::visit(&elsewhere.url(), 1, &mount, false);
        assert!(said.contains("open Unsupported") && said.contains("mount the folder"), "{said}");
        assert!(!elsewhere.folder().join("ha.db-wal").exists(), "nothing was made beside it");
        site::store(&*session, "after", "").await;
    });
}

fn folder() {
    let (place, elsewhere) = (Place::new(), Place::new());
    site::run(async {
        let session = site::session(&*place.backend(), FOR_EVER).await;
        let [from, to] = [&place, &elsewhere].map(|place| place.folder().display().to_string());
        let said = start::visit(&elsewhere.url(), 1, &mounted(&from, &to), false);
        assert!(said.contains("done"), "{said}");
        let left = session.list(&site::collection(), ha_core::spi::Page::by_name(9)).await.unwrap();
        assert_eq!(left.entries().len(), 1, "what the visitor stored");
    });
}
