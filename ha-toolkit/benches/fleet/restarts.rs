//! The part `restarts`: whether a member wears out when the work of its names keeps restarting.
//!
//! One process is the member and the assignor. It restarts one name after the other, so that each grant
//! has a token of its own.

use std::collections::VecDeque;
use std::time::Duration;

use ha::spi::{Collection, Name, Page, SessionRequest};
use ha_conformance::figures::Failure;

use crate::stores::Store;
use crate::usage;

const NAMES: usize = 2_000;
const EARLY: usize = 1_000;
const LATE: usize = 100_000;
/// The CPU time is that of so many restarts before each of these marks.
const TIMED: usize = 500;

pub(crate) async fn measure(backend: &str) -> Result<(), Failure> {
    let store = Store::start(backend, false)?;
    let node = ha::builder().node("member").ttl(Duration::from_secs(30)).connect(&store.url()).await?;
    let set = node.named_partitions("sensors")?;
    set.names().set(1, (0..NAMES).map(|number| format!("pack.sensor-{number:05}"))).await?;
    let mut ownership = set.join().await?;
    let mut owned = VecDeque::new();
    while owned.len() < NAMES {
        owned.extend(ownership.next().await);
    }
    let seconds = || usage::seconds(&[std::process::id()]);
    let mut began = 0.0;
    let mut marks = Vec::new();
    for restart in 1..=LATE {
        owned.pop_front().ok_or("no name runs")?.restart();
        owned.extend(ownership.next().await);
        if [EARLY, LATE].contains(&(restart + TIMED)) {
            began = seconds()?;
        } else if [EARLY, LATE].contains(&restart) {
            let millis = (seconds()? - began) * 1e3 / TIMED as f64;
            let bytes = record_bytes(&store, node.namespace()).await?;
            println!(
                "{backend}: after {restart} restarts, the record has {bytes} bytes, and one takes {millis:.2} ms"
            );
            marks.push([bytes as f64, millis]);
        }
    }
    for (at, (what, target)) in [("bytes", 1), ("cpu", 2)].into_iter().enumerate() {
        let ratio = marks[1][at] / marks[0][at];
        println!(
            "figure {backend}_{what}_after_{LATE}_to_{EARLY}_restarts {ratio:.2} ratio target <= {target}"
        );
    }
    Ok(())
}

async fn record_bytes(store: &Store, namespace: &str) -> Result<usize, Failure> {
    let runtime = std::sync::Arc::new(ha::runtime::TokioRuntime::current()?);
    let request = SessionRequest::observer(Name::parse(namespace)?, Name::parse("reader")?, runtime);
    let session = ha::config::open(&store.url().parse()?)?.open_session(request).await?;
    let records =
        session.list(&Collection::parse(&["partition", "sensors", "assigned"])?, Page::by_name(1)).await?;
    Ok(records.entries().first().ok_or("there is no record")?.value().len())
}
