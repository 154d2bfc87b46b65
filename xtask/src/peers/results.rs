//! Reads the lines that the runs of the benchmark have added to `results.jsonl`.

use serde_json::Value;

use crate::failure::Failure;

/// How many runs a report uses: the latest ones of each part on each store.
const RUNS: usize = 3;
pub(super) const STORES: [(&str, &str); 6] = [
    ("etcd", "etcd"),
    ("zk", "ZooKeeper"),
    ("redis", "Redis"),
    ("postgres", "PostgreSQL"),
    ("mysql", "MariaDB"),
    ("kubernetes", "Kubernetes"),
];
const LIBRARIES: [(&str, &str); 10] = [
    ("ours", "this toolkit"),
    ("plain", PLAIN),
    ("stream", "this toolkit, by `stream`"),
    ("go", "etcd's Go client"),
    ("curator", "Curator"),
    ("bullmq", "BullMQ"),
    ("graphile", "graphile-worker"),
    ("dramatiq", "Dramatiq"),
    ("celery", "Celery"),
    ("tooz", "tooz's own driver"),
];
/// Ours without the option that a part measures. Only the row of keys shows this name.
pub(super) const PLAIN: &str = "this toolkit without keys";

#[derive(Debug)]
pub(super) struct Results(Vec<Value>);

/// One part on one store.
#[derive(Debug)]
pub(super) struct Row {
    pub(super) store: &'static str,
    pub(super) ours: Series,
    pub(super) peers: Vec<Series>,
}

/// The figures of one library.
#[derive(Debug)]
pub(super) struct Series {
    pub(super) library: String,
    /// The values of the rounds of each run.
    pub(super) runs: Vec<Vec<f64>>,
}

impl Results {
    pub(super) fn parse(text: &str) -> Result<Self, Failure> {
        let lines = text.lines().map(serde_json::from_str).collect::<Result<_, _>>();
        lines.map(Self).map_err(Failure::because("read the results of the benchmark"))
    }

    /// The rows of a `part`, one for each store that it ran on.
    pub(super) fn rows(&self, part: &str) -> Result<Vec<Row>, Failure> {
        let rows: Vec<Row> =
            STORES.iter().filter_map(|(store, title)| self.row(part, store, title)).collect();
        if rows.is_empty() {
            return Err(Failure::new(format!("no run has measured `{part}`; run `cargo xtask bench peers`")));
        }
        Ok(rows)
    }

    fn row(&self, part: &str, store: &str, title: &'static str) -> Option<Row> {
        let all: Vec<&Value> =
            self.0.iter().filter(|it| it["part"] == part && it["store"] == store).collect();
        let runs = &all[all.len().saturating_sub(RUNS)..];
        let mut series = list(&runs.last()?["series"]).iter().map(|latest| Series::of(latest, runs));
        Some(Row { store: title, ours: series.next()?, peers: series.collect() })
    }
}

impl Row {
    pub(super) fn all(&self) -> impl Iterator<Item = &Series> {
        [&self.ours].into_iter().chain(&self.peers)
    }
}

impl Series {
    fn of(latest: &Value, runs: &[&Value]) -> Self {
        let name = latest["library"].as_str().unwrap_or_default();
        let figures = |run: &&Value| {
            let series = list(&run["series"]).iter().find(|series| series["library"] == name)?;
            Some(list(&series["figures"]).iter().map(|it| it.as_f64().unwrap_or(f64::NAN)).collect())
        };
        Self {
            library: LIBRARIES.iter().find(|(it, _)| *it == name).map_or(name, |(_, title)| title).to_owned(),
            runs: runs.iter().filter_map(figures).collect(),
        }
    }

    /// The lower quartile, the median and the upper quartile of all rounds.
    pub(super) fn quartiles(&self) -> [f64; 3] {
        quartiles(self.runs.concat())
    }

    pub(super) fn median(&self) -> f64 {
        self.quartiles()[1]
    }

    /// For each run, the median of the ratios of its rounds to those of a `peer`.
    pub(super) fn ratios_to(&self, peer: &Self) -> Vec<f64> {
        let ratio = |(ours, theirs): (&Vec<f64>, &Vec<f64>)| {
            quartiles(ours.iter().zip(theirs).map(|(ours, theirs)| ours / theirs).collect())[1]
        };
        // Both lists end with the same run. A new peer lacks the earlier runs.
        let ours = &self.runs[self.runs.len().saturating_sub(peer.runs.len())..];
        ours.iter().zip(&peer.runs).map(ratio).collect()
    }

    /// For counts, where a run has one figure of each kind: the median of the kind at `index`.
    pub(super) fn count(&self, index: usize) -> f64 {
        quartiles(self.runs.iter().filter_map(|run| run.get(index).copied()).collect())[1]
    }
}

pub(super) fn quartiles(mut figures: Vec<f64>) -> [f64; 3] {
    figures.retain(|figure| figure.is_finite());
    figures.sort_by(f64::total_cmp);
    [1, 2, 3].map(|quarter| figures.get(figures.len() * quarter / 4).copied().unwrap_or(f64::NAN))
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// A figure with three significant digits, but at most two decimals.
pub(super) fn rounded(figure: f64) -> String {
    match figure {
        ..9.995 => format!("{figure:.2}"),
        ..99.95 => format!("{figure:.1}"),
        ..999.5 => format!("{figure:.0}"),
        999.5.. => {
            let step = 10_f64.powf(figure.log10().floor() - 2.0);
            let mut digits = format!("{:.0}", (figure / step).round() * step);
            for at in (1..digits.len().saturating_sub(2)).rev().step_by(3) {
                digits.insert(at, ',');
            }
            digits
        }
        _ => "–".to_owned(),
    }
}

#[cfg(test)]
pub(super) mod tests {
    use serde_json::json;

    use super::*;

    /// One line of results, as the benchmark writes it.
    pub(in crate::peers) fn line(part: &str, ours: &[f64], go: &[f64]) -> String {
        let series = json!([
            { "library": "ours", "target": null, "figures": ours },
            { "library": "go", "target": ">= 2", "figures": go },
        ]);
        format!("{}\n", json!({ "part": part, "store": "etcd", "series": series }))
    }

    #[test]
    fn a_row_is_made_of_the_last_three_runs_of_its_part() {
        let mut text: String = [1.0, 2.0, 4.0, 6.0].map(|ours| line("many", &[ours], &[2.0])).concat();
        text += &line("lock", &[9.0], &[9.0]);
        let rows = Results::parse(&text).unwrap().rows("many").unwrap();
        assert_eq!(rows[0].ours.ratios_to(&rows[0].peers[0]), [1.0, 2.0, 3.0]);
        assert_eq!(rows[0].ours.median(), 4.0);
    }

    #[test]
    fn a_round_is_compared_with_its_neighbour() {
        // The machine has slowed down between our second round and that of the peer.
        let rows =
            Results::parse(&line("many", &[8.0, 8.0, 2.0], &[4.0, 1.0, 1.0])).unwrap().rows("many").unwrap();
        assert_eq!(rows[0].ours.ratios_to(&rows[0].peers[0]), [2.0]);
    }

    #[test]
    fn a_part_that_never_ran_is_a_failure() {
        let failure = Results::parse(&line("lock", &[1.0], &[1.0])).unwrap().rows("kill").unwrap_err();
        assert!(failure.to_string().contains("`kill`"), "{failure}");
    }

    #[test]
    fn figures_have_three_digits() {
        let figures = [0.034, 9.996, 12.34, 123.4, 999.6, 12_345.0, 1_234_567.0, f64::NAN];
        assert_eq!(
            figures.map(rounded),
            ["0.03", "10.0", "12.3", "123", "1,000", "12,300", "1,230,000", "–"]
        );
    }
}
