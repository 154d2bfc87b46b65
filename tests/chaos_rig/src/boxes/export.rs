//! Copies the daemons' records into the output files, row by row, without checking them.

use anyhow::{Context as _, Result};
use serde::Serialize;
use serde_json::Value;

use super::role::ORPHANS;
use super::{Shared, plain};
use crate::records::{
    COUNTER, Done, MAINTENANCE, OutputFile, POLLS, Poll, PollRecord, REFUSED, RefusedRecord, SECTIONS,
    Section, SectionRecord, Seen, TICKS, TickRecord, WORK, WorkRecord, Write,
};
use crate::scenario::box_of;
use crate::schedule::{Tick, number_at};
use ha_daemons::service::database::Row;
use ha_daemons::sql;

pub(super) async fn write(shared: &Shared, seen: Seen) -> Result<()> {
    let (mut ticks, mut polls, mut sections) = (Vec::new(), Vec::new(), Vec::new());
    for row in rows(shared, "SELECT kind, payload, node, token, at FROM triggers ORDER BY seq").await? {
        let (node, token, at) = (box_of(row.text(2)).to_owned(), row.number(3), shared.moment(row.number(4)));
        match what(shared, row.text(0), row.json(1))? {
            Some(Write::Ticks(all)) => {
                ticks.extend(all.into_iter().map(|tick| TickRecord { tick, at, node: node.clone(), token }));
            }
            Some(Write::Poll(poll)) => polls.push(PollRecord { poll, node, token }),
            Some(Write::Section(section)) => sections.push(SectionRecord { section, end: at, node, token }),
            None => {}
        }
    }
    let orphans = std::fs::read_to_string(shared.folder().join(ORPHANS)).unwrap_or_default();
    polls.extend(orphans.lines().filter_map(|line| serde_json::from_str::<PollRecord>(line).ok()));
    save(shared, TICKS, &ticks)?;
    save(shared, POLLS, &polls)?;
    save(shared, SECTIONS, &sections)?;
    save(shared, REFUSED, &refused(shared).await?)?;
    let counter =
        shared.database.first(sql!("SELECT value FROM datastore WHERE name = $1", MAINTENANCE)).await?;
    save(shared, COUNTER, &[counter.map_or(0.into(), |row| row.json(0))])?;
    save(shared, WORK, &[work(shared, seen).await?])?;
    shared.place.copy_into(shared.folder())
}

pub(super) fn poll(payload: Value) -> Result<Poll> {
    Ok(serde_json::from_value(payload)?)
}

/// Converts a trigger into the write that it represents.
fn what(shared: &Shared, kind: &str, payload: Value) -> Result<Option<Write>> {
    let number = |field: &str| payload[field].as_u64().with_context(|| format!("{kind} has no {field}"));
    Ok(Some(match kind.split_once('.') {
        Some(("timer", name)) => {
            let timer = shared.site.inputs.timers.iter().find(|timer| plain(&timer.name) == name);
            let (timer, due) = (timer.context("a tick has no timer")?, shared.moment(number("due")?));
            Write::Ticks(vec![Tick {
                timer: timer.name.clone(),
                number: number_at(timer.interval(), due),
                due,
            }])
        }
        Some(("sensor", _)) => Write::Poll(poll(payload)?),
        Some(("key", _)) => {
            Write::Section(Section { start: shared.moment(number("locked")?), value: number("value")? })
        }
        _ => return Ok(None),
    }))
}

async fn refused(shared: &Shared) -> Result<Vec<RefusedRecord>> {
    let mut refused = Vec::new();
    for row in rows(shared, "SELECT what, node, token, highest, at FROM refusals ORDER BY at").await? {
        for trigger in row.json(0).as_array().into_iter().flatten() {
            let write =
                what(shared, trigger["kind"].as_str().unwrap_or_default(), trigger["payload"].clone())?;
            // Round up, because the records hold whole milliseconds.
            refused.extend(write.map(|write| RefusedRecord {
                at: shared.moment(row.number(4) + 2),
                node: box_of(row.text(1)).into(),
                token: row.number(2),
                highest: row.number(3),
                write,
            }));
        }
    }
    Ok(refused)
}

async fn work(shared: &Shared, seen: Seen) -> Result<WorkRecord> {
    let done = async |query| {
        let done = |row: &Row| Done {
            id: row.text(0).into(),
            state: row.text(1).into(),
            node: box_of(row.text(2)).into(),
        };
        anyhow::Ok(rows(shared, query).await?.iter().map(done).collect())
    };
    let triggers = "SELECT id, CASE evaluated_by WHEN '' THEN 'pending' ELSE 'evaluated' END, evaluated_by
                    FROM triggers WHERE evaluated_token > 0 OR evaluated_by = ''";
    let ends = rows(shared, "SELECT body FROM events WHERE kind = 'execution'").await?;
    let numbers =
        async |query| anyhow::Ok(rows(shared, query).await?.iter().map(|row| row.number(0)).collect());
    Ok(WorkRecord {
        triggers: done(triggers).await?,
        executions: done("SELECT id, state, node FROM executions").await?,
        notifications: done("SELECT id, state, node FROM notifications").await?,
        ends: ends.iter().filter_map(|row| row.json(0)["id"].as_str().map(String::from)).collect(),
        events: numbers("SELECT seq FROM events ORDER BY seq").await?,
        collections: numbers("SELECT due FROM runs WHERE job = 'collector' ORDER BY at, due").await?,
        seen,
    })
}

async fn rows(shared: &Shared, query: &'static str) -> Result<Vec<Row>> {
    shared.database.read(sql!(query)).await
}

fn save(shared: &Shared, name: &str, records: &[impl Serialize]) -> Result<()> {
    let mut file = OutputFile::create(shared.folder(), name)?;
    records.iter().for_each(|record| file.append(record));
    Ok(file.check()?)
}
