//! The gauges of work-sets, jobs and problems, and the alert rules that rely on them.

use std::sync::Arc;
use std::time::Duration;

use ha_core::job::Schedule;
use ha_core::memory::MemoryBackend;
use ha_core::spi::{Backend, Collection, Name, Page, SessionRequest, Txn};
use ha_core::steer::Answer;
use ha_core::work_set::Item;
use ha_core::{Coordinator, ErrorKind};

use crate::recorder::Recorded;

const RULES: &str = include_str!("../../../examples/deploy/prometheus/alerts.yml");
const INTERVAL: Duration = Duration::from_millis(10);
const HOUR: Duration = Duration::from_secs(3_600);

const READ_AT: &str = "ha_gauges_read_timestamp_seconds{}";
const READY: &str = "ha_work_set_items{work_set=mails,state=ready}";
const CORRUPT: &str = "ha_problems{cause=unreadable,severity=critical}";
const SUCCESS: &str = "ha_job_last_success_timestamp_seconds{job_name=backup}";

pub(crate) async fn connect(backend: &Arc<MemoryBackend>) -> Coordinator {
    Coordinator::builder(backend.clone()).namespace("platform").node("box-1").connect().await.unwrap()
}

pub(crate) async fn until(node: &Coordinator, what: &str, holds: impl Fn() -> bool) {
    let runtime = node.runtime();
    let deadline = runtime.now() + Duration::from_secs(60);
    while !holds() {
        assert!(runtime.now() < deadline, "{what} does not happen");
        runtime.sleep_until(runtime.now() + INTERVAL).await;
    }
}

/// Leaves a ready and a delayed item, and two jobs that have run once.
async fn leave_work_behind(backend: &Arc<MemoryBackend>) {
    let node = connect(backend).await;
    let items = [Item::new("now", 0), Item::new("later", 0).after(HOUR)];
    node.work_set::<u8>("mails").unwrap().add_all(items).await.unwrap();
    for name in ["backup", "old"] {
        let job = node.job(name, Schedule::every(HOUR).unwrap()).unwrap();
        job.next().await.unwrap().finish().await.unwrap();
    }
    node.shutdown(Duration::from_secs(60)).await.unwrap();
}

async fn corrupt_last_run(backend: &MemoryBackend, node: &Coordinator) {
    let name = |text| Name::parse(text).unwrap();
    let request = SessionRequest::observer(name("platform"), name("administrator"), node.runtime());
    let session = backend.open_session(request.with_ttl(HOUR)).await.unwrap();
    let runs = Collection::parse(&["job", "backup", "runs"]).unwrap();
    let last = session.list(&runs, Page::only(name("last"))).await.unwrap().into_entries().remove(0);
    assert!(session.commit(Txn::new().update(last.stamp().clone(), "rubbish")).await.unwrap().is_committed());
}

pub(crate) async fn assert_gauges_follow_the_store(recorded: &Recorded) {
    let backend = Arc::new(MemoryBackend::new());
    leave_work_behind(&backend).await;
    let builder = Coordinator::builder(backend.clone()).namespace("platform").node("box-1");
    let reader = builder.observer().connect().await.unwrap();
    let inspector = reader.inspect();
    assert_eq!(inspector.record_gauges(Duration::ZERO).await.unwrap_err().kind(), ErrorKind::InvalidInput);
    let is_one = |metric| (recorded.gauge(metric) - 1.0).abs() < f64::EPSILON;
    let is_unknown = |metric| recorded.gauge(metric).is_nan();

    let story = async {
        until(&reader, "the first reading", || is_one(READY) && recorded.gauge(SUCCESS) > 0.0).await;
        assert_eq!(reader.steer().delete_job("old").await.unwrap(), Answer::Done);
        until(&reader, "the deletion", || is_unknown("ha_job_paused{job_name=old}") && is_one(READY)).await;
        backend.faults().cut("box-1");
        until(&reader, "the expiry", || [READY, SUCCESS, CORRUPT].into_iter().all(is_unknown)).await;
        let last_reading = recorded.gauge(READ_AT);
        assert!(last_reading > 0.0);
        backend.faults().heal("box-1");
        until(&reader, "the recovery", || is_one(READY) && recorded.gauge(READ_AT) > last_reading).await;

        // A corrupt job loses its gauges, and the others keep theirs.
        corrupt_last_run(&backend, &reader).await;
        let is_named = || is_one("ha_job_unreadable{job_name=backup}") && is_one(CORRUPT);
        until(&reader, "the notice", || is_named() && is_unknown(SUCCESS) && is_one(READY)).await;
        reader.shutdown(Duration::from_secs(60)).await.unwrap();
    };
    let (gauges, problems, ()) =
        tokio::join!(inspector.record_gauges(INTERVAL), inspector.record_problems(INTERVAL), story);
    gauges.and(problems).unwrap();
    assert!(is_unknown(READY) && recorded.gauge(READ_AT) > 0.0, "{recorded:#?}");
}

/// Each metric that a rule names was recorded, and so was each value that it selects by a label.
pub(crate) fn assert_rules_name_recorded_metrics(recorded: &Recorded) {
    let all = recorded.series();
    let selectors: Vec<&str> = RULES.match_indices("ha_").map(|(at, _)| &RULES[at..]).collect();
    assert!(selectors.len() > 15, "the rules are not found");
    for selector in selectors {
        let (name, rest) =
            selector.split_at(selector.find(|c: char| !c.is_alphabetic() && c != '_').unwrap());
        let series: Vec<&String> = all.iter().filter(|it| it.starts_with(&format!("{name}{{"))).collect();
        assert!(!series.is_empty(), "{name} is not recorded: {all:#?}");
        let Some((matcher, _)) = rest.strip_prefix('{').and_then(|rest| rest.split_once('}')) else {
            continue;
        };
        let (label, values) = matcher.split_once('=').unwrap();
        for value in values.trim_matches(['~', '"']).split('|') {
            let pair = format!("{label}={value}");
            let has_pair = |series: &&String| series.split(['{', ',', '}']).any(|part| part == pair);
            assert!(series.iter().any(has_pair), "{name} is not recorded with {pair}: {series:#?}");
        }
    }
}
