//! Stores the metrics of this process, and renders them in the text format of Prometheus.
//!
//! A histogram shows its sum and its count. For buckets, use `metrics-exporter-prometheus` instead.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, PoisonError};

use anyhow::{Result, anyhow};
use metrics::atomics::AtomicU64;
use metrics::{Counter, Gauge, GaugeFn, Histogram, HistogramFn, Key, KeyName, Metadata, SharedString, Unit};

/// The values, keyed by the name and labels that begin their line.
#[derive(Clone, Debug, Default)]
pub(super) struct Recorder(Arc<Mutex<BTreeMap<String, Series>>>);

#[derive(Debug)]
struct Series {
    value: Arc<AtomicU64>,
    is_float: bool,
}

struct Summary {
    sum: Arc<AtomicU64>,
    count: Arc<AtomicU64>,
}

impl Recorder {
    pub(super) fn install() -> Result<Self> {
        let recorder = Self::default();
        metrics::set_global_recorder(recorder.clone()).map_err(|error| anyhow!("{error}"))?;
        Ok(recorder)
    }

    pub(super) fn render(&self) -> String {
        let line = |(name, series): (&String, &Series)| {
            let bits = series.value.load(Ordering::Relaxed);
            if series.is_float {
                format!("{name} {}\n", f64::from_bits(bits))
            } else {
                format!("{name} {bits}\n")
            }
        };
        self.0.lock().unwrap_or_else(PoisonError::into_inner).iter().map(line).collect()
    }

    fn series(&self, key: &Key, suffix: &str, is_float: bool) -> Arc<AtomicU64> {
        let escape = |text: &str| text.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n");
        let labels = key.labels().map(|label| format!("{}=\"{}\"", label.key(), escape(label.value())));
        let name = format!("{}{suffix}{{{}}}", key.name(), labels.collect::<Vec<_>>().join(","));
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(&all.entry(name).or_insert_with(|| Series { value: Arc::default(), is_float }).value)
    }
}

impl metrics::Recorder for Recorder {
    fn describe_counter(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn describe_gauge(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn describe_histogram(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn register_counter(&self, key: &Key, _: &Metadata<'_>) -> Counter {
        Counter::from_arc(self.series(key, "", false))
    }

    fn register_gauge(&self, key: &Key, _: &Metadata<'_>) -> Gauge {
        Gauge::from_arc(self.series(key, "", true))
    }

    fn register_histogram(&self, key: &Key, _: &Metadata<'_>) -> Histogram {
        let (sum, count) = (self.series(key, "_sum", true), self.series(key, "_count", false));
        Histogram::from_arc(Arc::new(Summary { sum, count }))
    }
}

impl HistogramFn for Summary {
    fn record(&self, value: f64) {
        GaugeFn::increment(&*self.sum, value);
        self.count.fetch_add(1, Ordering::Relaxed);
    }
}
