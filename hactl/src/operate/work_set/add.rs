//! `hactl work-set add`.

use std::cell::Cell;
use std::io::{BufRead, Read};
use std::time::Duration;

use ha::setting::{decoded, read_text, trimmed};
use ha::work_set::{Headers, Item, Replaced, WorkSet};
use serde::Deserialize;
use serde_json::json;
use tokio::sync::mpsc;

use super::{PAGE, Set};
use crate::failure::{Cause, Failure, Result};
use crate::operate::json_text::{self, JsonText};
use crate::operate::{Operator, halfway, read_input};
use crate::settings::duration;

/// How long a line waits to be batched with others. An open pipe may stay idle for hours.
const LINGER: Duration = Duration::from_millis(200);

type Lines = mpsc::Receiver<Result<Line>>;

/// A longer line cannot hold a storable payload, even with every character escaped.
const LINE_BYTES: usize = 256 * 1024;

#[derive(Debug, clap::Args)]
pub(crate) struct Add {
    #[command(flatten)]
    set: Set,
    id: Option<String>,
    /// JSON, or - for standard input; default: null
    #[arg(allow_negative_numbers = true)]
    payload: Option<String>,
    /// Treats the payload as text instead of JSON
    #[arg(long, requires = "payload")]
    text: bool,
    /// Items with the same key run one at a time, in order; needs `configure --keys`
    #[arg(long)]
    key: Option<String>,
    /// Items with a higher priority are claimed first
    #[arg(long, default_value_t = 0, allow_negative_numbers = true)]
    priority: i8,
    /// The delay before the item can be claimed
    #[arg(long, value_name = "TIME", value_parser = duration)]
    after: Option<Duration>,
    /// A text header that is delivered with the payload; may be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = header)]
    header: Vec<(String, String)>,
    /// Replaces an item that is waiting or has ended; exits with 1 if it is running
    #[arg(long)]
    replace: bool,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Line {
    id: Text,
    key: Option<Text>,
    #[serde(default = "json_text::null")]
    payload: JsonText,
    #[serde(default)]
    headers: Headers,
}

/// An id or a key. An integer is converted to its decimal digits, as in Python.
#[derive(Debug, Deserialize)]
#[serde(try_from = "JsonText")]
struct Text(String);

impl TryFrom<JsonText> for Text {
    type Error = String;

    fn try_from(json: JsonText) -> std::result::Result<Self, String> {
        let text = json.get();
        if text.trim_start_matches('-').bytes().all(|byte| byte.is_ascii_digit()) {
            return Ok(Self(text.to_owned()));
        }
        let complaint = |_no_string| format!("an id or a key is a string or a whole number, not {text:.40}");
        serde_json::from_str(text).map(Self).map_err(complaint)
    }
}

impl Line {
    fn parse(text: &str) -> std::result::Result<Self, String> {
        let line: Self = serde_json::from_str(text).map_err(|error| error.to_string())?;
        json_text::check(&line.payload).map_err(|error| format!("{error} of the payload"))?;
        Ok(line)
    }
}

fn header(text: &str) -> std::result::Result<(String, String), String> {
    match text.split_once('=').map(|(name, value)| (name.trim(), value)) {
        None | Some(("", _)) => Err("write it as NAME=VALUE".into()),
        Some((name, value)) => Ok((name.to_owned(), value.to_owned())),
    }
}

impl Add {
    pub(super) async fn run(&self, operator: &Operator) -> Result<()> {
        let work = self.set.open(operator)?;
        let (sender, lines) = mpsc::channel(PAGE);
        if let Some(id) = &self.id {
            let line =
                Line { id: Text(id.clone()), key: None, payload: self.payload()?, headers: Headers::new() };
            drop(sender.try_send(Ok(line)));
            drop(sender);
        } else {
            // Reading standard input cannot be interrupted, so this thread is never joined.
            std::thread::spawn(move || input_lines().all(|line| sender.blocking_send(line).is_ok()));
        }
        if self.replace {
            self.replace_each(operator, &work, lines).await
        } else {
            self.add_all(operator, &work, lines).await
        }
    }

    async fn add_all(&self, operator: &Operator, work: &WorkSet<JsonText>, mut lines: Lines) -> Result<()> {
        let new = Cell::new(0);
        let known = Cell::new(0);
        // A page takes several commits, and an error does not say how many of them were applied.
        let in_doubt = Cell::new(0);
        let note_doubt = |failure: &Failure, count| {
            in_doubt.set(if failure.cause == Cause::Unknown { count } else { 0 });
        };
        let steps = async {
            while let Some(page) = next_page(&mut lines).await {
                let page: Vec<_> =
                    page.into_iter().map(|line| Ok(self.item(line?))).collect::<Result<_>>()?;
                let count = page.len();
                let added = operator.settings.write(work.add_all(page)).await;
                let added = added.inspect_err(|failure| note_doubt(failure, count))?;
                let fresh = added.iter().filter(|added| added.is_new()).count();
                new.set(new.get() + fresh);
                known.set(known.get() + added.len() - fresh);
            }
            Ok(())
        };
        let done = || {
            let confirmed = format!("{} new items and {} known ones", new.get(), known.get());
            match in_doubt.get() {
                0 => confirmed,
                count => format!("{confirmed}, plus an unknown part of the next {count}"),
            }
        };
        self.report(steps, done).await?;
        let new = new.get();
        let known = known.get();
        operator.show(json!({ "new": new, "known": known }), format_args!("{new} new, {known} known"))
    }

    /// Replaces items sequentially, so that the last line for an id wins.
    async fn replace_each(
        &self,
        operator: &Operator,
        work: &WorkSet<JsonText>,
        mut lines: Lines,
    ) -> Result<()> {
        let counts: [Cell<usize>; 3] = Default::default();
        let [new, replaced, running] = &counts;
        let steps = async {
            while let Some(line) = lines.recv().await {
                count(match operator.settings.write(work.replace(self.item(line?))).await? {
                    Replaced::Added => new,
                    Replaced::Running => running,
                    _ => replaced,
                });
            }
            Ok(())
        };
        self.report(steps, || format!("{} stored items", new.get() + replaced.get())).await?;
        let [new, replaced, running] = counts.map(Cell::into_inner);
        operator.show(
            json!({ "new": new, "replaced": replaced, "running": running }),
            format_args!("{new} new, {replaced} replaced, {running} running"),
        )?;
        if running > 0 {
            let reason = "an item that runs is not replaced; `cancel` it or `wait` for it, and try again";
            return Err(Failure::new(Cause::No, reason));
        }
        Ok(())
    }

    /// Runs `steps`, and says how far they have come with the lines of standard input.
    async fn report(&self, steps: impl Future<Output = Result<()>>, done: impl Fn() -> String) -> Result<()> {
        if self.id.is_some() { Box::pin(steps).await } else { halfway::report(steps, done).await }
    }

    fn item(&self, line: Line) -> Item<JsonText> {
        let item = Item::new(line.id.0, json_text::to_store(&line.payload)).priority(self.priority);
        let item = item.headers(self.header.clone()).headers(line.headers);
        let item = line.key.map(|key| key.0).or_else(|| self.key.clone()).into_iter().fold(item, Item::key);
        self.after.into_iter().fold(item, Item::after)
    }

    fn payload(&self) -> Result<JsonText> {
        let text = match self.payload.as_deref() {
            None => return Ok(json_text::null()),
            Some("-") => read_text(&read_input(LINE_BYTES)?[..], usize::MAX),
            Some(text) => read_text(text.as_bytes(), usize::MAX),
        };
        let text = text.map_err(|error| Failure::usage(format_args!("cannot read the payload: {error}")))?;
        if self.text {
            return Ok(json_text::of(&text.into()));
        }
        let json = serde_json::from_str::<JsonText>(&text);
        json.and_then(|json| json_text::check(&json).map(|()| json)).map_err(|error| {
            Failure::usage(format_args!("the payload is not JSON ({error}); add --text to send it as text"))
        })
    }
}

fn count(counter: &Cell<usize>) {
    counter.set(counter.get() + 1);
}

/// Waits for a line, and then briefly for more. Returns `None` at the end of the input.
async fn next_page(lines: &mut Lines) -> Option<Vec<Result<Line>>> {
    let mut page = vec![lines.recv().await?];
    let fill = async {
        while page.len() < PAGE
            && let Some(line) = lines.recv().await
        {
            page.push(line);
        }
    };
    _ = tokio::time::timeout(LINGER, fill).await;
    Some(page)
}

/// Parses the items on standard input, skipping empty lines.
fn input_lines() -> impl Iterator<Item = Result<Line>> {
    let mut input = decoded(std::io::stdin().lock());
    let read = move |number: u64| {
        let mut line = String::new();
        let parsed = match input.by_ref().take(LINE_BYTES as u64).read_line(&mut line) {
            Ok(0) => return None,
            Ok(LINE_BYTES) => Err(format!("it is longer than {LINE_BYTES} bytes")),
            // Files that were joined have a byte order mark in the middle.
            Ok(_) => match trimmed(&line) {
                "" => Ok(None),
                text => Line::parse(text).map(Some),
            },
            Err(error) => Err(error.to_string()),
        };
        let form = r#"write {"id":"a","payload":…} in UTF-8"#;
        Some(parsed.map_err(|reason| {
            Failure::usage(format_args!("line {number} of standard input: {reason}; {form}"))
        }))
    };
    (1..).map_while(read).filter_map(Result::transpose)
}
