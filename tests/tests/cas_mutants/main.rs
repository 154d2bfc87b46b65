//! Tests `cas::run`: its default selection catches each bug of an adapter, and names the method.
//!
//! The program starts itself again as the test target that the adapter's author would write.
#![expect(clippy::unwrap_used, reason = "a trial fails by panicking")]

mod adapter;
mod server;

use std::process::{Command, ExitCode};

use ha_conformance::cas::{self, MemorySetup};
use ha_conformance::servers::{run_trials, trial};

/// The name of a bug, `correct`, or `memory` for an adapter without an address.
const ADAPTER: &str = "HA_TEST_ADAPTER";

macro_rules! bugs {
    ($($bug:ident: $case:literal, $words:literal;)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        enum Bug { $($bug),* }

        /// Each bug, the case that catches it, and words of the failure.
        const BUGS: &[(Bug, &str, &str)] = &[$((Bug::$bug, $case, $words)),*];
    };
}

bugs! {
    OneRequestAtATime: "a_slow_request_delays_no_renewal", "breaks the rule";
    WatchHidesDeletions: "a_watch_reports_creations_changes_and_deletions", "`watch` of the state breaks";
    SwapStateIgnoresVersion: "only_the_expected_version_is_replaced", "`swap_state` breaks";
    LostReplyIsRefusal: "a_lost_reply_is_unavailable", "failed with `Denied`";
    FailedReadIsAbsent: "a_lost_reply_is_unavailable", "`read` of the state breaks";
    NamespacesIgnoreCase: "namespaces::any_text_is_a_namespace_of_its_own", "`connect` breaks";
    NamespacesAreCut: "all_200_bytes_of_a_namespace_count", "`connect` breaks";
    LeaseSwapIsNotAtomic: "one_of_racing_swaps_wins", "`swap` of a lease breaks";
    OnlyTenLeases: "all_of_many_leases_are_reported", "`leases` breaks";
    NoSwapIsAtomic: "one_of_racing_swaps_wins", "`swap` of the state breaks";
    ReadsAreCached: "a_read_shows_every_completed_write", "`read` of the state breaks";
    VersionRepeatsAfterDeletion: "an_incarnation_is_never_used_again", "`swap` that creates the state breaks";
    ContentIsCut: "a_state_of_bytes_max_is_stored_whole", "with 65536 bytes";
    CreationIsNotAtomic: "one_of_racing_creations_wins", "`swap` that creates the state breaks";
    SwapReadsItsVersionBack: "a_swap_returns_the_version_of_its_own_write", "`swap` of the state breaks";
    TimeoutIsConflict: "a_timeout_is_unavailable", "`swap_state` breaks";
    SwapIsRetried: "a_request_is_sent_once", "only the backend may retry";
    FailedDeletionSucceeds: "a_lost_request_is_unavailable", "`delete_lease` breaks";
    FailedPollIsEmpty: "a_cut_watch_reports_nothing_untrue", "`watch` reported Deleted";
    UnreachableIsRefusal: "until_the_store_is_back", "failed with `Denied`";
    ServerErrorIsRefusal: "a_server_error_is_unavailable", "after 500";
    // The cases of the backend must reach this method too.
    SwapStateFails: "names::values_come_back_byte_by_byte", "call `swap_state`";
}

fn main() -> ExitCode {
    match std::env::var(ADAPTER).as_deref() {
        Ok("memory") => return cas::run(Ok(MemorySetup::default())),
        Ok(name) => {
            let bug = BUGS.iter().map(|(bug, ..)| *bug).find(|bug| format!("{bug:?}") == name);
            return cas::run(Ok(adapter::Setup { address: server::start(), bug }));
        }
        Err(_) => {}
    }
    let mut trials = vec![
        trial("the_correct_adapter_passes", &[], the_correct_adapter_passes),
        trial("a_missing_address_shows_with_advice", &[], a_missing_address_shows_with_advice),
    ];
    for (bug, case, words) in BUGS {
        trials.push(trial(format!("catches::{bug:?}"), &[], move || assert_caught(*bug, case, words)));
    }
    run_trials(6, trials)
}

/// Returns whether the suite has passed, and its output.
fn suite(adapter: &str, argument: &str) -> (bool, String) {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.env(ADAPTER, adapter).env_remove("HA_TEST_ALL").env_remove("HA_TEST_SAMPLE");
    let output = command.arg(argument).output().unwrap();
    (output.status.success(), String::from_utf8_lossy(&output.stdout).into_owned())
}

fn the_correct_adapter_passes() {
    for filter in ["adapter::", "names::values_come_back_byte_by_byte"] {
        let (has_passed, output) = suite("correct", filter);
        assert!(has_passed && output.contains("; 0 ignored"), "{}", quoted(&output));
    }
}

fn a_missing_address_shows_with_advice() {
    let (has_passed, output) = suite("memory", "adapter::connection::");
    assert!(
        has_passed && output.contains(" 0 passed") && output.contains("store_via"),
        "{}",
        quoted(&output)
    );
}

fn assert_caught(bug: Bug, case: &str, words: &str) {
    let bug = format!("{bug:?}");
    assert!(suite(&bug, "--list").1.contains(case), "the default run lacks {case}");
    let (has_passed, output) = suite(&bug, case);
    assert!(!has_passed && output.contains(words), "no failure with {words:?}:{}", quoted(&output));
}

/// Keeps the results of the child apart from those of this program.
fn quoted(output: &str) -> String {
    output.replace('\n', "\n> ")
}
