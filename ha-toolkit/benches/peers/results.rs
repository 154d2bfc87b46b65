//! Prints what a part has measured, and saves it for `cargo xtask bench peers report`.

use std::fs::File;
use std::io::Write;

use ha_conformance::figures::Failure;
use ha_conformance::figures::peers::ratio;
use serde_json::json;

use crate::folder;
use crate::library::Library;
use crate::store::Store;

/// The figures of one part on one store.
pub(crate) struct Row {
    pub(crate) part: &'static str,
    pub(crate) store: Store,
    /// Peers, each with the target of our ratio to it.
    pub(crate) targets: Vec<(Library, &'static str)>,
    /// Ours come first.
    pub(crate) figures: Vec<(Library, Vec<f64>)>,
}

impl Row {
    /// Prints the median and the rounds of each library, and our ratio to each peer.
    pub(crate) fn print(&self, unit: &str) {
        let (part, store) = (self.part, self.store.name());
        println!("\n{part} on {store}, {unit}:");
        for (library, figures) in &self.figures {
            let digits = usize::from(median(figures) < 100.0);
            println!(
                "  {:<8} {:>8.digits$}, the median of {figures:.digits$?}",
                library.name(),
                median(figures)
            );
        }
        let Some(((_, ours), peers)) = self.figures.split_first() else { return };
        for (peer, figures) in peers {
            let (name, ratio) = (format!("{store}_{part}_to_{}", peer.name()), ratio(ours, figures));
            match self.target(*peer) {
                Some(target) => println!("figure {name} {ratio:.4} ratio target {target}"),
                None => println!("{name}: {ratio:.2} ratio"),
            }
        }
    }

    fn target(&self, peer: Library) -> Option<&'static str> {
        self.targets.iter().find(|(library, _)| *library == peer).map(|(_, target)| *target)
    }

    /// Adds one line to `results.jsonl`.
    pub(crate) fn save(&self) -> Result<(), Failure> {
        let series = |(library, figures): &(Library, Vec<f64>)| {
            let target = self.target(*library);
            json!({ "library": library.name(), "target": target, "figures": figures })
        };
        let series: Vec<_> = self.figures.iter().map(series).collect();
        let line = json!({ "part": self.part, "store": self.store.name(), "series": series });
        let mut file = File::options().create(true).append(true).open(folder()?.join("results.jsonl"))?;
        Ok(file.write_all(format!("{line}\n").as_bytes())?)
    }
}

pub(crate) fn median(figures: &[f64]) -> f64 {
    let mut sorted = figures.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted.get(sorted.len() / 2).copied().unwrap_or(f64::NAN)
}
