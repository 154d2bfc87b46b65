//! Tiny's state, and the effect of each command on it.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use tokio::time::Instant;

use ha_backend_tiny::wire::{Answer, Command, Event, Expect, Range, Reply, Request, Row, Step, Table, Write};

/// How many events are kept for watches.
const LOG_MAX: usize = 4_096;

#[derive(Debug, Default)]
pub(crate) struct State {
    pub(crate) revision: u64,
    tables: BTreeMap<Table, BTreeMap<String, Row>>,
    sessions: BTreeMap<String, Session>,
    log: VecDeque<(u64, Table, Event)>,
    /// The log lacks events up to this revision.
    trimmed: u64,
}

#[derive(Debug)]
struct Session {
    node: String,
    ttl: Duration,
    renewed: Instant,
    epoch: u64,
    /// For each slot, the latest operation and its revision.
    marks: BTreeMap<u32, (u64, u64)>,
}

impl State {
    pub(crate) fn answer(&mut self, request: Request) -> Answer {
        let reply = match request.session {
            Some(id) if !self.sessions.contains_key(&id) => Reply::NoSession,
            id => self.execute(&id.unwrap_or_default(), request.command).unwrap_or(Reply::NoSession),
        };
        Answer { revision: self.revision, reply }
    }

    /// Only a watch of a live session has to wait, until something that it watches changes.
    /// Meanwhile its position advances to the latest revision.
    pub(crate) fn has_answer(&self, request: &mut Request) -> bool {
        let Command::Watch { table, name, after: Some(after) } = &mut request.command else { return true };
        let is_over = request.session.as_ref().is_some_and(|id| !self.sessions.contains_key(id));
        if is_over || *after < self.trimmed || self.events(table, name.as_deref(), *after).next().is_some() {
            return true;
        }
        *after = self.revision;
        false
    }

    /// Ends the sessions whose ttl has passed.
    pub(crate) fn expire(&mut self) {
        let expired = self.sessions.iter().filter(|(_, session)| session.renewed.elapsed() >= session.ttl);
        for id in expired.map(|(id, _)| id.clone()).collect::<Vec<_>>() {
            self.end(&id);
        }
    }

    pub(crate) fn node_of(&self, session: &str) -> Option<&str> {
        self.sessions.get(session).map(|session| session.node.as_str())
    }

    /// Returns `None` if the command needs a session and `id` is not a live one.
    fn execute(&mut self, id: &str, command: Command) -> Option<Reply> {
        match command {
            Command::Open { id, node, ttl } => {
                let session =
                    Session { node, ttl, renewed: Instant::now(), epoch: 0, marks: BTreeMap::new() };
                self.sessions.insert(id, session);
            }
            Command::Renew => self.sessions.get_mut(id)?.renewed = Instant::now(),
            Command::End { id } => self.end(&id),
            Command::Commit { epoch, slot, operation, steps } => {
                let current = self.sessions.get(id)?.epoch;
                if current != epoch {
                    return Some(Reply::Epoch(current));
                }
                if let Err(failed) = self.apply(id, steps) {
                    return Some(Reply::Conflict(failed));
                }
                self.sessions.get_mut(id)?.marks.insert(slot, (operation, self.revision));
            }
            Command::Fence { epoch } => {
                let session = self.sessions.get_mut(id)?;
                session.epoch = session.epoch.max(epoch + 1);
                return Some(Reply::Epoch(session.epoch));
            }
            Command::Find { slot, operation } => {
                let mark = self.sessions.get(id)?.marks.get(&slot);
                return Some(Reply::Found(mark.filter(|mark| mark.0 == operation).map(|mark| mark.1)));
            }
            Command::Apply(step) => {
                return Some(self.apply(id, vec![step]).map_or_else(Reply::Conflict, |()| Reply::Done));
            }
            Command::Read { table, range, limit } => return Some(self.read(&table, range, limit)),
            Command::Watch { table, name, after } => return Some(self.changes(&table, name, after)),
        }
        Some(Reply::Done)
    }

    /// Applies all steps at one revision, or returns the numbers of those whose conditions fail.
    fn apply(&mut self, session: &str, steps: Vec<Step>) -> Result<(), Vec<usize>> {
        let failed: Vec<usize> = (0..steps.len()).filter(|number| !self.holds(&steps[*number])).collect();
        if !failed.is_empty() {
            return Err(failed);
        }
        self.revision += 1;
        for Step { table, name, write, .. } in steps {
            match write {
                Some(Write::Put { value, is_owned }) => {
                    let new = (self.revision, is_owned.then(|| session.to_owned()));
                    let (created, owner) =
                        self.row(&table, &name).map_or(new, |old| (old.created, old.owner.clone()));
                    let row = Row { name: name.clone(), value, created, modified: self.revision, owner };
                    self.tables.entry(table.clone()).or_default().insert(name, row.clone());
                    self.record(table, Event { row, is_removed: false });
                }
                Some(Write::Delete) => self.remove(table, &name),
                None => {}
            }
        }
        Ok(())
    }

    fn holds(&self, step: &Step) -> bool {
        match (step.expect, self.row(&step.table, &step.name)) {
            (Expect::Absent, None) | (Expect::Present, Some(_)) => true,
            (Expect::Created(revision), Some(row)) => row.created == revision,
            (Expect::Modified(revision), Some(row)) => row.modified == revision,
            _ => false,
        }
    }

    fn end(&mut self, id: &str) {
        if self.sessions.remove(id).is_none() {
            return;
        }
        self.revision += 1;
        let rows = self.tables.iter().flat_map(|(table, rows)| rows.values().map(move |row| (table, row)));
        let owned = rows.filter(|(_, row)| row.owner.as_deref() == Some(id));
        for (table, name) in owned.map(|(table, row)| (table.clone(), row.name.clone())).collect::<Vec<_>>() {
            self.remove(table, &name);
        }
    }

    fn remove(&mut self, table: Table, name: &str) {
        if let Some(row) = self.tables.get_mut(&table).and_then(|rows| rows.remove(name)) {
            self.record(table, Event { row, is_removed: true });
        }
    }

    fn record(&mut self, table: Table, event: Event) {
        if self.log.len() == LOG_MAX {
            self.trimmed = self.log.pop_front().map_or(0, |(revision, ..)| revision);
        }
        self.log.push_back((self.revision, table, event));
    }

    fn row(&self, table: &Table, name: &str) -> Option<&Row> {
        self.tables.get(table)?.get(name)
    }

    fn read(&self, table: &Table, range: Range, limit: usize) -> Reply {
        let all = self.tables.get(table).into_iter().flat_map(BTreeMap::values);
        let mut rows: Vec<&Row> = match &range {
            Range::ByName { after } => all.filter(|row| Some(&row.name) > after.as_ref()).collect(),
            Range::Only(name) => self.row(table, name).into_iter().collect(),
            Range::Oldest => all.collect(),
            Range::Newest { up_to } => all.filter(|row| row.created <= *up_to).collect(),
        };
        if matches!(range, Range::Oldest | Range::Newest { .. }) {
            rows.sort_by_key(|row| row.created);
        }
        if matches!(range, Range::Newest { .. }) {
            rows.reverse();
        }
        Reply::Rows { has_more: rows.len() > limit, rows: rows.into_iter().take(limit).cloned().collect() }
    }

    fn changes(&self, table: &Table, name: Option<String>, after: Option<u64>) -> Reply {
        let Some(after) = after.filter(|after| *after >= self.trimmed) else {
            return self.read(table, name.map_or(Range::ByName { after: None }, Range::Only), usize::MAX);
        };
        Reply::Events(self.events(table, name.as_deref(), after).cloned().collect())
    }

    fn events(&self, table: &Table, name: Option<&str>, after: u64) -> impl Iterator<Item = &Event> {
        let later = self.log.range(self.log.partition_point(|(revision, ..)| *revision <= after)..);
        let of_table = later.filter(move |(_, of, _)| of == table).map(|(.., event)| event);
        of_table.filter(move |event| name.is_none_or(|name| name == event.row.name))
    }
}
