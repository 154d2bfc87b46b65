//! Records the library's metrics, and renders them in the Prometheus text format.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use ha::metrics::Kind;
use metrics::{Counter, Gauge, Histogram, HistogramFn, Key, KeyName, Metadata, SharedString, Unit};

/// The upper bounds of the buckets, in seconds. They cover both requests and terms.
const BOUNDS: [f64; 14] =
    [0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 10.0, 60.0, 3_600.0, f64::INFINITY];

#[derive(Clone, Debug, Default)]
pub(super) struct Recorder(Arc<Mutex<Families>>);

/// The series, keyed by metric name and then by labels.
type Families = BTreeMap<String, BTreeMap<String, Series>>;

/// Counters and gauges use only the value. A gauge stores the bits of a float in it.
#[derive(Clone, Debug, Default)]
struct Series {
    value: Arc<AtomicU64>,
    samples: Arc<Samples>,
}

#[derive(Debug, Default)]
struct Samples(Mutex<Buckets>);

#[derive(Debug, Default)]
struct Buckets {
    at_most: [u64; BOUNDS.len()],
    sum: f64,
}

impl Recorder {
    /// A process has one server, so no other recorder is installed.
    pub(super) fn install() -> Self {
        let recorder = Self::default();
        metrics::set_global_recorder(recorder.clone()).ok();
        recorder
    }

    pub(super) fn render(&self) -> String {
        let (families, mut text) = (lock(&self.0), String::new());
        for metric in ha::metrics::ALL {
            let Some(family) = families.get(metric.name) else { continue };
            text += &head(metric.name, metric.kind, metric.description);
            text.extend(family.iter().map(|(labels, series)| series.lines(metric.name, metric.kind, labels)));
        }
        text
    }

    fn series(&self, key: &Key) -> Series {
        let labels = labels(key.labels().map(|label| (label.key(), label.value())));
        lock(&self.0).entry(key.name().to_owned()).or_default().entry(labels).or_default().clone()
    }
}

impl metrics::Recorder for Recorder {
    fn describe_counter(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn describe_gauge(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn describe_histogram(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn register_counter(&self, key: &Key, _: &Metadata<'_>) -> Counter {
        Counter::from_arc(self.series(key).value)
    }

    fn register_gauge(&self, key: &Key, _: &Metadata<'_>) -> Gauge {
        Gauge::from_arc(self.series(key).value)
    }

    fn register_histogram(&self, key: &Key, _: &Metadata<'_>) -> Histogram {
        Histogram::from_arc(self.series(key).samples)
    }
}

impl Series {
    fn lines(&self, name: &str, kind: Kind, labels: &str) -> String {
        let value = self.value.load(Ordering::Relaxed);
        match kind {
            Kind::Counter => format!("{name}{{{labels}}} {value}\n"),
            Kind::Histogram => lock(&self.samples.0).lines(name, labels),
            _ => format!("{name}{{{labels}}} {}\n", f64::from_bits(value)),
        }
    }
}

impl HistogramFn for Samples {
    fn record(&self, value: f64) {
        let mut buckets = lock(&self.0);
        buckets.sum += value;
        for (count, bound) in buckets.at_most.iter_mut().zip(BOUNDS) {
            *count += u64::from(value <= bound);
        }
    }
}

impl Buckets {
    fn lines(&self, name: &str, labels: &str) -> String {
        let bucket = |(count, bound): (&u64, f64)| {
            let bound = if bound.is_finite() { bound.to_string() } else { "+Inf".to_owned() };
            format!("{name}_bucket{{{labels},le=\"{bound}\"}} {count}\n")
        };
        let buckets: String = self.at_most.iter().zip(BOUNDS).map(bucket).collect();
        let ([.., count], sum) = (self.at_most, self.sum);
        format!("{buckets}{name}_sum{{{labels}}} {sum}\n{name}_count{{{labels}}} {count}\n")
    }
}

/// The header lines of a metric.
pub(super) fn head(name: &str, kind: Kind, description: &str) -> String {
    format!("# HELP {name} {description}\n# TYPE {name} {}\n", format!("{kind:?}").to_lowercase())
}

pub(super) fn labels<'a>(pairs: impl IntoIterator<Item = (&'a str, &'a str)>) -> String {
    let escape = |text: &str| text.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n");
    let pairs = pairs.into_iter().map(|(name, value)| format!("{name}=\"{}\"", escape(value)));
    pairs.collect::<Vec<_>>().join(",")
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bucket_counts_all_samples_up_to_its_bound_and_a_label_is_escaped() {
        let recorder = Recorder::default();
        metrics::with_local_recorder(&recorder, || {
            for seconds in [0.5, 2.0] {
                metrics::histogram!("ha_wait_seconds", "node" => "a\"\n").record(seconds);
            }
        });
        let text = recorder.render();
        for line in [r#"le="0.25"} 0"#, r#"le="0.5"} 1"#, r#"le="+Inf"} 2"#, r#"_sum{node="a\"\n"} 2.5"#] {
            assert!(text.contains(line), "{line} is not in {text}");
        }
    }
}
