//! Defects that show in one run only.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

use std::{env, fs, thread};

use ha_conformance::timed_out;

/// Takes the name of the defect from the file `HA_TEST_ONCE`, so that the next run finds none.
pub(crate) fn defect() -> String {
    let Some(file) = env::var_os("HA_TEST_ONCE") else { return String::new() };
    let defect = fs::read_to_string(&file).unwrap();
    fs::write(file, "").unwrap();
    defect
}

pub(crate) fn misbehave() {
    match &*defect() {
        "stall" => timed_out("no grant"),
        "two holders" => panic!("two nodes hold the lock"),
        "quotation" => panic!("[timeout] timed out at tests/src/timeout.rs:1:1: two nodes hold the lock"),
        "thread" => {
            drop(thread::spawn(|| panic!("two nodes hold the lock")).join());
            timed_out("no grant")
        }
        _ => {}
    }
}
