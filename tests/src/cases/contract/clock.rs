//! The clock of the store.

use std::time::Duration;

use ha_core::ErrorKind;

use crate::cases::common::CLOCK;
use crate::fixtures::{Context, Stopwatch};
use crate::verbs::refused;

crate::case::cases! {
    "clock";
    all_sessions_read_one_clock_that_advances_and_never_runs_ahead { guarantee: "G330", needs: [CLOCK] }
    an_observer_and_a_closed_session_read_no_clock { guarantee: "G330", needs: [CLOCK] }
}

async fn all_sessions_read_one_clock_that_advances_and_never_runs_ahead(cx: Context) {
    let (one, other) = (cx.session().await, cx.session().await);
    let since = Stopwatch::start();
    let first = one.clock().await.unwrap();
    let latest = first.time() + first.resolution();
    cx.until("the clock advances", 20, async || {
        let (next, passed) = (other.clock().await.unwrap(), since.elapsed());
        assert_eq!(next.clock(), first.clock());
        assert!(next.time() <= latest + passed + passed / 500, "{first:?}, and {next:?} after {passed:?}");
        next.time() > latest + Duration::from_millis(200)
    })
    .await;
}

async fn an_observer_and_a_closed_session_read_no_clock(cx: Context) {
    refused(cx.observer().await.clock().await, ErrorKind::Unsupported);
    let session = cx.session().await;
    session.close().await.unwrap();
    let error = session.clock().await.unwrap_err();
    assert!(matches!(error.kind(), ErrorKind::Closed | ErrorKind::SessionLost), "{error}");
}
