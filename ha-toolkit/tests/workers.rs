//! The runner with the libraries that services put around it: OpenTelemetry, and tower.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

use std::collections::HashMap;
use std::future::{pending, ready};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, Once};
use std::time::Duration;

use ha::Coordinator;
use ha::steer::Answer;
use ha::work_set::{Attempt, Failure, Item, Retry, Status, WorkSet};
use opentelemetry::propagation::TextMapPropagator;
use opentelemetry::trace::TracerProvider;
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::{SdkTracerProvider, SpanData, SpanExporter};
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};
use tower::limit::ConcurrencyLimit;
use tower::{ServiceBuilder, service_fn};
use tracing::{Instrument, Span};
use tracing_opentelemetry::OpenTelemetrySpanExt;
use tracing_subscriber::layer::SubscriberExt;

/// How long anything may take. The tests check order and outcome, not speed.
const PATIENCE: Duration = Duration::from_secs(60);
/// How long a test looks for something that must not happen.
const A_WHILE: Duration = Duration::from_millis(200);

/// The spans of all tests, in the order in which they have ended.
static SPANS: Mutex<Vec<SpanData>> = Mutex::new(Vec::new());

/// The SDK's own exporter into memory needs its metrics and its logs compiled too.
#[derive(Debug)]
struct IntoMemory;

impl SpanExporter for IntoMemory {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        SPANS.lock().unwrap().extend(batch);
        Ok(())
    }
}

/// Two nodes, each with a handle of the same work-set.
struct Platform {
    producer: WorkSet<u32>,
    worker: WorkSet<u32>,
    nodes: [Coordinator; 2],
}

impl Platform {
    async fn start(name: &str, retry: Retry) -> Self {
        // `tracing` caches for all threads whether a span is wanted. So each test waits for this.
        static SUBSCRIBER: Once = Once::new();
        SUBSCRIBER.call_once(|| {
            let tracer = SdkTracerProvider::builder().with_simple_exporter(IntoMemory).build().tracer("test");
            let layer = tracing_opentelemetry::layer().with_tracer(tracer);
            tracing::subscriber::set_global_default(tracing_subscriber::registry().with(layer)).unwrap();
        });
        let url = format!("memory:{name}");
        let connect = async |node: &str| ha::builder().node(node).ttl(PATIENCE).connect(&url).await.unwrap();
        let nodes = [connect("producer").await, connect("worker").await];
        let [producer, worker] = nodes.each_ref().map(|node| node.work_set(name).unwrap().retry(retry));
        Self { producer, worker, nodes }
    }

    async fn add(&self, ids: impl IntoIterator<Item = impl Into<String>>) {
        self.producer.add_all(ids.into_iter().map(|id| Item::new(id, 21))).await.unwrap();
    }

    /// Polls `runner` beside `script`, and then until it has ended in a shutdown.
    async fn run(&self, runner: impl Future<Output = Result<(), ha::Error>>, script: impl Future) {
        let stop = async {
            script.await;
            self.nodes[1].shutdown(PATIENCE).await
        };
        timeout(PATIENCE, async { tokio::try_join!(Box::pin(runner), Box::pin(stop)) })
            .await
            .unwrap()
            .unwrap();
    }

    /// The status of an item, its attempts and its failures.
    async fn fate(&self, id: &str) -> (String, u32, u32) {
        let seen = self.producer.get(id).await.unwrap().unwrap();
        let status = match seen.status() {
            Status::Done(result) => format!("done: {}", result.decode::<u32>().unwrap()),
            Status::Dead(reason) => format!("dead: {reason}"),
            other => format!("{other:?}"),
        };
        (status, seen.attempts(), seen.failures())
    }
}

fn field(span: &SpanData, name: &str) -> String {
    let found = span.attributes.iter().find(|field| field.key.as_str() == name);
    found.map(|field| field.value.to_string()).unwrap_or_default()
}

#[tokio::test]
async fn a_trace_goes_from_the_producer_to_each_attempt_on_another_node() {
    let platform = Platform::start("traced", Retry::default().backoff(Duration::from_millis(1))).await;
    let propagator = TraceContextPropagator::new();
    let produce = async {
        let mut headers = HashMap::new();
        propagator.inject_context(&Span::current().context(), &mut headers);
        platform.producer.add_all([Item::new("a", 21).headers(headers)]).await.unwrap();
    };
    produce.instrument(tracing::info_span!("request")).await;
    let runner = platform.worker.run_with(1, (), |(), attempt| {
        let headers: HashMap<_, _> = attempt.headers().into_iter().collect();
        attempt.span().set_parent(propagator.extract(&headers)).unwrap();
        async move {
            tracing::info_span!("step").in_scope(|| ());
            if attempt.number() == 1 { Err("the peer is busy".into()) } else { Ok(2 * attempt.item()) }
        }
    });
    platform.run(runner, platform.producer.wait_for("a")).await;

    let spans = SPANS.lock().unwrap().clone();
    let request = spans.iter().find(|span| span.name == "request").unwrap();
    let children = |parent: &SpanData, name: &str| -> Vec<&SpanData> {
        let parent = &parent.span_context;
        let in_trace = spans.iter().filter(|span| span.span_context.trace_id() == parent.trace_id());
        in_trace.filter(|span| span.parent_span_id == parent.span_id() && span.name == name).collect()
    };
    let attempts = children(request, "attempt");
    let told = |span: &&SpanData| ["work_set", "id", "attempt", "outcome"].map(|name| field(span, name));
    assert_eq!(
        attempts.iter().map(told).collect::<Vec<_>>(),
        [["traced", "a", "1", "failed"], ["traced", "a", "2", "completed"]]
    );
    for attempt in attempts {
        assert!(attempt.parent_span_is_remote, "the parent has not come from the headers");
        assert_eq!(children(attempt, "step").len(), 1, "the handler has run outside of its span");
    }
}

#[tokio::test]
async fn a_layer_that_times_out_fails_the_attempt() {
    let retry = Retry::default().max_failures(2).backoff(Duration::from_millis(1));
    let platform = Platform::start("timeout", retry).await;
    platform.add(["a"]).await;
    let hang = |_: Attempt<u32>| pending::<Result<u32, Failure>>();
    let service = ServiceBuilder::new().timeout(Duration::from_millis(10)).service_fn(hang);
    platform.run(platform.worker.run_service(1, service), platform.producer.wait_drained()).await;
    assert_eq!(platform.fate("a").await, ("dead: request timed out".into(), 2, 2));
}

#[tokio::test]
async fn a_failure_keeps_its_meaning_through_a_layer_that_boxes_it() {
    let platform = Platform::start("boxed", Retry::default().backoff(Duration::from_millis(1))).await;
    platform.add(["never", "later", "fails"]).await;
    let handle = |attempt: Attempt<u32>| {
        ready(match (attempt.id(), attempt.number()) {
            ("never", 1) => Err(Failure::permanent("no such user")),
            ("later", 1) => Err(Failure::retry_after(Duration::from_millis(1), "not yet")),
            ("fails", 1) => Err("the peer is busy".into()),
            _ => Ok(2 * attempt.item()),
        })
    };
    let service = ServiceBuilder::new().timeout(PATIENCE).service_fn(handle);
    platform.run(platform.worker.run_service(3, service), platform.producer.wait_drained()).await;
    assert_eq!(platform.fate("never").await.0, "dead: no such user");
    assert_eq!(platform.fate("later").await, ("done: 42".into(), 2, 0));
    assert_eq!(platform.fate("fails").await, ("done: 42".into(), 2, 1));
}

#[tokio::test]
async fn a_layer_limits_the_handlers_below_the_concurrency_of_the_runner() {
    let platform = Platform::start("limited", Retry::default()).await;
    platform.add((0..20).map(|number| number.to_string())).await;
    let (running, most) = (&AtomicUsize::new(0), &AtomicUsize::new(0));
    let handle = |attempt: Attempt<u32>| async move {
        most.fetch_max(running.fetch_add(1, Ordering::Relaxed) + 1, Ordering::Relaxed);
        // The first handler waits for a second one.
        while most.load(Ordering::Relaxed) < 2 {
            sleep(Duration::from_millis(1)).await;
        }
        sleep(Duration::from_millis(5)).await;
        running.fetch_sub(1, Ordering::Relaxed);
        Ok::<_, Failure>(*attempt.item())
    };
    let service = ServiceBuilder::new().concurrency_limit(2).service_fn(handle);
    platform.run(platform.worker.run_service(10, service), platform.producer.wait_drained()).await;
    assert_eq!((most.load(Ordering::Relaxed), platform.producer.stats().await.unwrap().done), (2, 20));
}

#[tokio::test]
async fn a_pause_gives_back_the_claims_that_wait_for_the_service() {
    let platform = Platform::start("paused", Retry::default()).await;
    platform.add(["a", "b", "c"]).await;
    let (begun, may_end) = (&Semaphore::new(0), &Semaphore::new(0));
    let handle = |attempt| async move {
        begun.add_permits(1);
        drop(may_end.acquire().await);
        double(attempt).await
    };
    let service = ServiceBuilder::new().concurrency_limit(1).service_fn(handle);
    let script = async {
        begun.acquire().await.unwrap().forget();
        assert_eq!(platform.nodes[0].steer().pause("paused").await.unwrap(), Answer::Done);
        may_end.add_permits(1);
        while platform.producer.stats().await.unwrap().claimed > 0 {
            sleep(Duration::from_millis(1)).await;
        }
    };
    platform.run(platform.worker.run_service(3, service), script).await;
    let stats = platform.producer.stats().await.unwrap();
    assert_eq!((stats.done, stats.ready), (1, 2));
}

#[tokio::test]
async fn a_service_that_is_not_ready_claims_nothing() {
    let platform = Platform::start("unready", Retry::default()).await;
    platform.add(["a"]).await;
    let permits = Arc::new(Semaphore::new(0));
    let service = ConcurrencyLimit::with_semaphore(service_fn(double), Arc::clone(&permits));
    let script = async {
        sleep(A_WHILE).await;
        assert_eq!(platform.fate("a").await, ("Ready".into(), 0, 0));
        permits.add_permits(1);
        platform.producer.wait_drained().await
    };
    platform.run(platform.worker.run_service(10, service), script).await;
    assert_eq!(platform.fate("a").await, ("done: 42".into(), 1, 0));
}

#[tokio::test]
async fn a_shutdown_ends_a_runner_whose_service_is_not_ready() {
    let platform = Platform::start("never-ready", Retry::default()).await;
    let service = ConcurrencyLimit::with_semaphore(service_fn(double), Arc::new(Semaphore::new(0)));
    let work = platform.worker.clone();
    // In a task of its own, the runner is polled only when it is woken.
    let runner = tokio::spawn(async move { work.run_service(10, service).await });
    platform.run(async { runner.await.unwrap() }, sleep(A_WHILE)).await;
}

async fn double(attempt: Attempt<u32>) -> Result<u32, Failure> {
    Ok(2 * attempt.item())
}
