//! `cargo xtask bench peers report` writes the results of the last runs into the docs.
//!
//! A generated block lies between the lines `<!-- bench NAME -->` and `<!-- end -->`.

use std::fs;
use std::path::Path;

use super::chart;
use super::results::{Results, Row, Series, rounded};
use crate::failure::Failure;
use crate::workspace::Workspace;

const PAGE: &str = "docs/performance.md";
const CHART: &str = "docs/performance.svg";
const README: &str = "README.md";

/// The parts of the table of speeds, each with the heading of its rows.
const WORKS: [(&str, &str); 4] = [
    ("lock", "one lock and release, µs"),
    ("many", "64 locks at once, pairs a second"),
    ("contended", "hand-overs among 16, a second"),
    ("items", "items, 100 at once, a second"),
];

pub(crate) fn write(workspace: &Workspace) -> Result<(), Failure> {
    let results = Results::parse(&read(&super::folder(workspace).join("results.jsonl"))?)?;
    let mut page = read(&workspace.root().join(PAGE))?;
    for (name, block) in [
        ("speed", speed(&results)?),
        ("take-over", takeover(&results)?),
        ("lock counts", counts(&results.rows("lock_counts")?)),
        ("item counts", counts(&results.rows("item_counts")?)),
    ] {
        page = with_block(&page, name, &block)?;
    }
    let readme = with_block(&read(&workspace.root().join(README))?, "headlines", &headlines(&results)?)?;
    for (file, text) in [(PAGE, page), (CHART, chart::draw(&results)?), (README, readme)] {
        fs::write(workspace.root().join(file), text).map_err(Failure::because(format!("write {file}")))?;
        println!("wrote {file}");
    }
    Ok(())
}

fn read(path: &Path) -> Result<String, Failure> {
    fs::read_to_string(path).map_err(Failure::because(format!("read {}", path.display())))
}

fn with_block(page: &str, name: &str, block: &str) -> Result<String, Failure> {
    let (begin, end) = (format!("<!-- bench {name} -->\n"), "<!-- end -->");
    let around = page.split_once(&begin).and_then(|(before, rest)| Some((before, rest.split_once(end)?.1)));
    let (before, after) = around
        .ok_or_else(|| Failure::new(format!("the docs lack the lines `{}` and `{end}`", begin.trim())))?;
    Ok(format!("{before}{begin}\n{block}\n{end}{after}"))
}

fn speed(results: &Results) -> Result<String, Failure> {
    let mut lines = Vec::new();
    for (part, heading) in WORKS {
        let mut heading = Some(heading);
        for row in results.rows(part)? {
            let mut own = Some([row.store.to_owned(), with_spread(&row.ours, 1.0)]);
            for peer in &row.peers {
                let ratios = row.ours.ratios_to(peer);
                let ratios = ratios.into_iter().map(rounded).collect::<Vec<_>>().join(", ");
                let (work, [store, ours]) =
                    (heading.take().unwrap_or_default(), own.take().unwrap_or_default());
                let (name, theirs) = (&peer.library, with_spread(peer, 1.0));
                lines.push(format!("{work} | {store} | {ours} | {name} | {theirs} | {ratios}"));
            }
        }
    }
    Ok(table("work | store | this toolkit | peer | its figure | our ratio in each run", &lines))
}

fn takeover(results: &Results) -> Result<String, Failure> {
    let (mut lines, killed) = (Vec::new(), results.rows("kill")?);
    for row in results.rows("stop")? {
        let (mut store, killed) = (Some(row.store), killed.iter().find(|it| it.store == row.store));
        for series in row.all() {
            let killed = killed.and_then(|row| row.all().find(|it| it.library == series.library));
            let (stop, kill) = (with_spread(series, 1.0), killed.map(|it| with_spread(it, 1e-3)));
            let (store, kill) = (store.take().unwrap_or_default(), kill.unwrap_or_default());
            lines.push(format!("{store} | {} | {stop} | {kill}", series.library));
        }
    }
    Ok(table("store | library | after a planned stop, ms | after `kill -9`, s", &lines))
}

fn counts(rows: &[Row]) -> String {
    let mut lines = Vec::new();
    for row in rows {
        let mut store = Some(row.store);
        for series in row.all() {
            let counts = [0, 1, 2, 3, 4].map(|index| rounded(series.count(index))).join(" | ");
            lines.push(format!("{} | {} | {counts}", store.take().unwrap_or_default(), series.library));
        }
    }
    table("store | library | system calls | wake-ups | packets | client, µs | server, µs", &lines)
}

fn headlines(results: &Results) -> Result<String, Failure> {
    let mut lines = Vec::new();
    for (part, work, unit) in [
        ("lock", "one lock and release", "µs"),
        ("contended", "hand-overs of a lock among 16 clients", "a second"),
        ("items", "items of a queue, claimed and completed by one worker", "a second"),
    ] {
        let Some(row) = results.rows(part)?.into_iter().next() else { continue };
        let figure = |series: &Series| format!("{} {unit}", rounded(series.median()));
        let peers: Vec<_> =
            row.peers.iter().map(|peer| format!("{}: {}", peer.library, figure(peer))).collect();
        lines.push(format!("{work}, on {} | **{}** | {}", row.store, figure(&row.ours), peers.join("; ")));
    }
    Ok(table("work | this toolkit | other libraries, on the same server", &lines))
}

fn with_spread(series: &Series, scale: f64) -> String {
    let [low, median, high] = series.quartiles().map(|figure| rounded(figure * scale));
    format!("{median} ({low}–{high})")
}

fn table(heading: &str, lines: &[String]) -> String {
    let rule = "---|".repeat(heading.split('|').count());
    lines.iter().fold(format!("| {heading} |\n|{rule}\n"), |table, line| format!("{table}| {line} |\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_block_replaces_only_what_stands_between_its_marks() {
        let page = "a\n<!-- bench one -->\nold\n<!-- end -->\nb\n<!-- bench two -->\nkept\n<!-- end -->\n";
        assert_eq!(with_block(page, "one", "new\n").unwrap(), page.replace("old\n", "\nnew\n\n"));
        assert!(with_block(page, "three", "new\n").is_err());
    }
}
