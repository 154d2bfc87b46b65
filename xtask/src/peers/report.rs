//! `cargo xtask bench peers report` writes the results of the last runs into the docs.
//!
//! A generated block lies between the lines `<!-- bench NAME -->` and `<!-- end -->`.

use std::fs;
use std::path::Path;

use super::chart;
use super::results::{PLAIN, Results, Row, STORES, Series, quartiles, rounded};
use crate::failure::Failure;
use crate::workspace::Workspace;

const PAGE: &str = "docs/performance.md";
const CHART: &str = "docs/performance.svg";
const README: &str = "README.md";
const METHOD: &str = "ha-toolkit/benches/README.md";

/// The parts of a table of comparisons, each with the heading of its rows.
type Works = &'static [(&'static str, &'static str)];

const LOCKS: Works = &[
    ("lock", "one lock in a loop"),
    ("unpinned", "one lock, cores not pinned"),
    ("many", "64 locks at once"),
    ("contended", "hand-overs among 16 clients"),
];
const ITEMS: Works =
    &[("items", "100 handlers"), ("stream", "100 tasks on a `stream`"), ("keys", "1,000 keys")];
const PYTHON: Works = &[
    ("tooz", "one lock through tooz"),
    ("hatk_threads", "items, 8 threads"),
    ("hatk_asyncio", "items, 10 tasks"),
    ("threads", "items, 24 threads"),
    ("tasks", "items, 24 tasks"),
];
/// The parts whose figures are times, not rates.
const TIMES: [&str; 3] = ["lock", "unpinned", "tooz"];

pub(crate) fn write(workspace: &Workspace) -> Result<(), Failure> {
    let results = Results::parse(&read(&super::folder(workspace).join("results.jsonl"))?)?;
    let files = [
        (PAGE, "machine", machine(&results)?),
        (PAGE, "locks", comparisons(&results, LOCKS)?),
        (PAGE, "items", comparisons(&results, ITEMS)?),
        (PAGE, "python", comparisons(&results, PYTHON)?),
        (PAGE, "failover", failover(&results)?),
        (PAGE, "capacity", capacity(&results)?),
        (METHOD, "lock counts", counts(&results.rows("lock_counts")?)),
        (METHOD, "many counts", counts(&results.rows("many_counts")?)),
        (METHOD, "item counts", counts(&results.rows("item_counts")?)),
        (README, "headlines", headlines(&results)?),
        (README, "failover", failover_on_etcd(&results)?),
    ];
    let write = |file: &str, text: String| {
        fs::write(workspace.root().join(file), text).map_err(Failure::because(format!("write {file}")))
    };
    for (file, name, block) in files {
        write(file, with_block(&read(&workspace.root().join(file))?, name, &block)?)?;
    }
    write(CHART, chart::draw(&results)?)?;
    println!("wrote {PAGE}, {CHART}, {METHOD} and {README}");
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

fn machine(results: &Results) -> Result<String, Failure> {
    let compared = [LOCKS, ITEMS, PYTHON].concat().into_iter().map(|(part, _)| results.rows(part));
    let rows = compared.collect::<Result<Vec<_>, _>>()?;
    let runs = rows.iter().flatten().map(|row| row.ours.runs.len()).min().unwrap_or_default();
    let cores = read(Path::new("/proc/cpuinfo"))?;
    let models =
        Vec::from_iter(cores.lines().filter_map(|line| line.strip_prefix("model name")?.split_once(": ")));
    let model = models.first().map_or("an unknown processor", |(_, model)| model);
    Ok(format!("The machine has {} cores of {model}. Runs of each comparison: {runs}.\n", models.len()))
}

/// How many times as fast as the `peer` we were in the slowest, the middle and the fastest run.
fn lead(part: &str, ours: &Series, peer: &Series) -> [f64; 3] {
    quartiles(if TIMES.contains(&part) { peer.ratios_to(ours) } else { ours.ratios_to(peer) })
}

fn comparisons(results: &Results, works: Works) -> Result<String, Failure> {
    let mut lines = Vec::new();
    for (part, heading) in works {
        let mut heading = Some(*heading);
        for row in results.rows(part)? {
            let mut store = Some(row.store);
            for peer in &row.peers {
                let [low, middle, high] = lead(part, &row.ours, peer);
                let mark = if middle < 1.0 { "**" } else { "" };
                let [work, store] = [heading.take(), store.take()].map(Option::unwrap_or_default);
                let [low, middle, high] = [low, middle, high].map(rounded);
                lines.push(format!(
                    "{work} | {store} | {} | {mark}{middle}{mark} | {low}–{high}",
                    peer.library
                ));
            }
        }
    }
    Ok(table("work | store | compared with | times as fast | range", &lines))
}

fn failover(results: &Results) -> Result<String, Failure> {
    let (mut lines, crashes) = (Vec::new(), results.rows("crash")?);
    for stop in results.rows("stop")? {
        let Some(crash) = crashes.iter().find(|it| it.store == stop.store) else { continue };
        let best =
            |row| best_peer(row).map_or("–".to_owned(), |it| format!("{}: {}", it.library, time(it)));
        let lost = crash.peers.iter().find(|it| it.library == PLAIN).map(time).unwrap_or_default();
        let cells = [time(&stop.ours), best(&stop), time(&crash.ours), lost, best(crash)];
        lines.push(format!("{} | {}", stop.store, cells.join(" | ")));
    }
    Ok(table(
        "store | planned stop | … of the fastest peer | crash, with detection | lost host | … of the fastest peer",
        &lines,
    ))
}

/// The other library with the shortest time.
fn best_peer(row: &Row) -> Option<&Series> {
    row.peers.iter().filter(|it| it.library != PLAIN).min_by(|a, b| a.median().total_cmp(&b.median()))
}

/// The median of a series of milliseconds.
fn time(series: &Series) -> String {
    match series.median() {
        millis @ ..10.0 => format!("{millis:.1} ms"),
        millis @ ..1_000.0 => format!("{millis:.0} ms"),
        millis => format!("{:.1} s", millis / 1e3),
    }
}

fn capacity(results: &Results) -> Result<String, Failure> {
    let parts = [results.rows("lock")?, results.rows("many")?, results.rows("items")?];
    let line = |store: &str| {
        let figure = |rows: &Vec<Row>| Some(rounded(rows.iter().find(|it| it.store == store)?.ours.median()));
        Some(format!("{store} | {}", parts.iter().map(figure).collect::<Option<Vec<_>>>()?.join(" | ")))
    };
    let lines = Vec::from_iter(STORES.iter().filter_map(|(_, store)| line(store)));
    Ok(table("store | one lock and release, µs | locks a second, 64 at once | items a second", &lines))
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
    for (part, store, work) in [
        ("contended", "etcd", "hand-overs of a lock among 16 clients"),
        ("many", "ZooKeeper", "64 locks at once"),
        ("items", "Redis", "items of a queue, by one worker"),
        ("many", "Redis", "64 locks at once"),
    ] {
        let row = row_on(results, part, store)?;
        let Some(peer) = row.peers.first() else { continue };
        let [_, lead, _] = lead(part, &row.ours, peer);
        lines.push(format!("{work}, on {store} | {} | {}", peer.library, rounded(lead)));
    }
    Ok(table("work | compared with | times as fast; below 1 is slower", &lines))
}

fn failover_on_etcd(results: &Results) -> Result<String, Failure> {
    let row = row_on(results, "crash", "etcd")?;
    let best = best_peer(&row).map(time).unwrap_or_default();
    let lost = row.peers.iter().find(|it| it.library == PLAIN).map(time).unwrap_or_default();
    let lines = [
        format!(
            "a process crashes, with [`HA_CRASH_DETECTION=true`](docs/operating/crashes.md) and a neighbour on \
             its host | {} | {best}",
            time(&row.ours)
        ),
        format!("a host is lost, or a process crashes without that setting | {lost} | {best}"),
    ];
    let heading =
        "time until another node has the lock, on etcd, with a ttl of 10 s | this toolkit | the fastest peer";
    Ok(table(heading, &lines))
}

fn row_on(results: &Results, part: &str, store: &str) -> Result<Row, Failure> {
    let row = results.rows(part)?.into_iter().find(|it| it.store == store);
    row.ok_or_else(|| Failure::new(format!("no run has measured `{part}` on {store}")))
}

fn table(heading: &str, lines: &[String]) -> String {
    let rule = "---|".repeat(heading.split('|').count());
    lines.iter().fold(format!("| {heading} |\n|{rule}\n"), |table, line| format!("{table}| {line} |\n"))
}

#[cfg(test)]
mod tests {
    use super::super::results::tests::line;
    use super::*;

    #[test]
    fn a_longer_time_and_a_lower_rate_are_both_marked_as_a_loss() {
        let runs = |part| [4.0, 5.0, 8.0].map(|ours| line(part, &[ours], &[2.0])).concat();
        let results =
            Results::parse(&(runs("lock") + &runs("many") + &line("items", &[1.0], &[2.0]))).unwrap();
        let table =
            comparisons(&results, &[("lock", "time"), ("many", "rate"), ("items", "low rate")]).unwrap();
        let cells = Vec::from_iter(table.lines().skip(2).filter_map(|line| line.split("client | ").nth(1)));
        assert_eq!(cells, ["**0.40** | 0.25–0.50 |", "2.50 | 2.00–4.00 |", "**0.50** | 0.50–0.50 |"]);
    }

    #[test]
    fn a_block_replaces_only_what_stands_between_its_marks() {
        let page = "a\n<!-- bench one -->\nold\n<!-- end -->\nb\n<!-- bench two -->\nkept\n<!-- end -->\n";
        assert_eq!(with_block(page, "one", "new\n").unwrap(), page.replace("old\n", "\nnew\n\n"));
        assert!(with_block(page, "three", "new\n").is_err());
    }
}
