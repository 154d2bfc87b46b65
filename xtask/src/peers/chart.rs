//! Draws the rates of all libraries as bars, in SVG.
//!
//! The picture has its own background, in the reader's colour scheme. So it stays readable on a
//! page with the other scheme.

use super::results::{Results, Row, rounded};
use crate::failure::Failure;

const WORKS: [(&str, &str); 4] = [
    ("lock", "One lock in a loop: locks and releases a second"),
    ("many", "64 locks at once: locks and releases a second"),
    ("contended", "One lock for 16 clients: hand-overs a second"),
    ("items", "One worker with 100 handlers: items a second"),
];

const NOTE: &str = "Longer is better. A bar is the median, a line the middle half of the rounds. \
                    Each group has its own scale.";

const WIDTH: u32 = 760;
const MARGIN: u32 = 20;
const LINE: u32 = 19;
/// Where the bars begin, and the length of a row's longest bar including its spread.
const BARS_AT: f64 = 240.0;
const LONGEST: f64 = 440.0;

const STYLE: &str = "\
svg { --back: #ffffff; --text: #1f2328; --faint: #59636e; --ours: #0969da; --peer: #afb8c1 }
@media (prefers-color-scheme: dark) {
  svg { --back: #0d1117; --text: #f0f6fc; --faint: #9198a1; --ours: #4493f8; --peer: #57606a }
}
text { font: 13px system-ui, sans-serif; fill: var(--text) }
.work { font-size: 14px; font-weight: 600 }
.note { font-size: 12px; fill: var(--faint) }
.back { fill: var(--back) }
.ours rect { fill: var(--ours) }
.ours text { font-weight: 600 }
.peer rect { fill: var(--peer) }
path { stroke: var(--text) }
";

pub(super) fn draw(results: &Results) -> Result<String, Failure> {
    let mut chart = Chart { elements: Vec::new(), y: 0 };
    for (part, title) in WORKS {
        chart.y += 12;
        chart.add_line("work", title);
        for row in results.rows(part)?.into_iter().filter(|row| !row.peers.is_empty()) {
            chart.add_row(&row, part == "lock");
        }
    }
    chart.y += 12;
    chart.add_line("note", NOTE);
    let (height, elements) = (chart.y + MARGIN, chart.elements.join("\n"));
    Ok(format!(
        "<svg xmlns='http://www.w3.org/2000/svg' width='{WIDTH}' height='{height}' \
         viewBox='0 0 {WIDTH} {height}'>\n\
         <title>The toolkit beside other libraries</title>\n<style>\n{STYLE}</style>\n\
         <rect class='back' width='100%' height='100%' rx='6'/>\n{elements}\n</svg>\n"
    ))
}

struct Chart {
    elements: Vec<String>,
    /// The baseline of the last line.
    y: u32,
}

impl Chart {
    fn add_line(&mut self, class: &str, text: &str) {
        self.y += LINE;
        self.elements.push(format!("<text class='{class}' x='{MARGIN}' y='{}'>{text}</text>", self.y));
    }

    fn add_row(&mut self, row: &Row, is_in_micros: bool) {
        let as_rates = |[low, median, high]: [f64; 3]| {
            if is_in_micros { [high, median, low].map(|micros| 1e6 / micros) } else { [low, median, high] }
        };
        let rates: Vec<[f64; 3]> = row.all().map(|series| as_rates(series.quartiles())).collect();
        let most = rates.iter().map(|[_, _, high]| *high).fold(0.0, f64::max);
        self.y += 7;
        self.elements.push(format!("<text x='{MARGIN}' y='{}'>{}</text>", self.y + LINE, row.store));
        for (index, (series, rates)) in row.all().zip(rates).enumerate() {
            self.y += LINE;
            let [low, median, high] = rates.map(|rate| rate / most * LONGEST);
            let (y, class) = (self.y, if index == 0 { "ours" } else { "peer" });
            let parts = [
                format!("<text x='{}' y='{y}' text-anchor='end'>{}</text>", BARS_AT - 8.0, series.library),
                format!("<rect x='{BARS_AT}' y='{}' width='{median:.1}' height='15' rx='2'/>", y - 12),
                format!("<path d='M{:.1} {}.5h{:.1}'/>", BARS_AT + low, y - 5, high - low),
                format!("<text x='{:.1}' y='{y}'>{}</text>", BARS_AT + high + 6.0, rounded(rates[1])),
            ];
            self.elements.push(format!("<g class='{class}'>{}</g>", parts.concat()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::results::tests::line;
    use super::*;

    #[test]
    fn the_faster_library_has_the_longer_bar_also_where_times_were_measured() {
        let lines = WORKS.map(|(part, _)| line(part, &[100.0], &[200.0])).concat();
        let chart = draw(&Results::parse(&lines).unwrap()).unwrap();
        let bars = chart.lines().filter(|line| line.starts_with("<g "));
        let widths: Vec<_> = bars.filter_map(|bar| bar.split("width='").nth(1)?.split('\'').next()).collect();
        assert_eq!(widths[..4], ["440.0", "220.0", "220.0", "440.0"]);
    }
}
