//! The latest terms of an election, and how each one ended.
//!
//! The entry `record/history` has a line of JSON for each term, the newest first. Only the commit
//! that elects a leader writes it, so the history costs no request. That commit begins a line for
//! the new term, and completes the line of the previous term from the tenure. It copies the older
//! lines without parsing them.
//!
//! Earlier releases write only the tenure. The next grant or report finds their last term there.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::record::{Ending, TenureRecord, TermEnd, decode, encode};
use crate::session::crashes::{Crash, CrashRecord};
use crate::spi::Entry;
use crate::time::Timestamp;
use crate::token::Token;

/// The size of a history, which is about fifty terms. Each candidate receives it at each election.
const BYTES_MAX: usize = 8 * 1024;
/// Marks a moved term whose token is unknown. No grant has it.
const NO_TOKEN: Token = Token::new(0);

/// One term of an election. The times are those of the leader's wall clock.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct TermInfo {
    /// The node that led.
    pub node: String,
    /// The token of the term. `None` if the leader's release does not record it.
    pub token: Option<Token>,
    /// When the term began. `None` if the leader's release does not record it.
    pub since: Option<Timestamp>,
    /// When the leader resigned. A leader that has vanished leaves no time; its term ended before
    /// the next one began.
    pub ended: Option<Timestamp>,
    /// How the term ended.
    pub end: TermEnd,
    /// Why the term ended, if the leader has recorded that.
    pub reason: Option<String>,
    /// The report, if the leader has vanished because it
    /// [crashed](crate::CoordinatorBuilder::crash_detection). The store keeps the latest 64 crashes
    /// of a namespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crash: Option<Crash>,
}

/// One line of the history.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Term {
    /// Its token is a revision of this store, without the token base.
    #[serde(flatten)]
    pub(super) info: TermInfo,
    /// The whole token of a term on two stores, or on the store that the namespace was moved from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) moved_token: Option<Token>,
}

impl Term {
    /// The term as a report shows it. `with_base` adds the token base to a revision.
    pub(super) fn into_info(self, with_base: impl Fn(u64) -> Token) -> TermInfo {
        let moved = self.moved_token.filter(|token| *token != NO_TOKEN);
        let own = self.info.token.map(|revision| with_base(revision.as_u64()));
        TermInfo { token: own.or(moved), ..self.info }
    }
}

impl From<TermInfo> for Term {
    fn from(info: TermInfo) -> Self {
        Self { info, moved_token: None }
    }
}

impl TermInfo {
    /// The latest term, given that its leader entry is gone.
    fn of_tenure(tenure: TenureRecord) -> Self {
        let end = if tenure.released { TermEnd::Resigned } else { TermEnd::Vanished };
        let Ending { end, reason } = tenure.ending.unwrap_or(Ending { end, reason: None });
        let TenureRecord { node, since, ended, .. } = tenure;
        Self { node, token: None, since, ended, end, reason, crash: None }
    }
}

/// Returns the history with a term of `node` that begins at `since`. Only a term on two stores needs a
/// `token`, because its own is no revision of this one.
pub(super) fn with_new_term(
    history: Option<&Entry>,
    tenure: Option<&Entry>,
    node: &str,
    since: Timestamp,
    token: Option<Token>,
) -> Bytes {
    let new = TermInfo {
        node: node.to_owned(),
        token: None,
        since: Some(since),
        ended: None,
        end: TermEnd::Ongoing,
        reason: None,
        crash: None,
    };
    let (latest, older) = split(history, tenure);
    let mut lines = Vec::with_capacity(BYTES_MAX);
    push_line(&mut lines, &Term { info: new, moved_token: token });
    for term in &latest {
        push_line(&mut lines, term);
    }
    let room = BYTES_MAX.saturating_sub(lines.len());
    lines.extend_from_slice(whole_lines_within(older, room));
    lines.into()
}

fn push_line(lines: &mut Vec<u8>, term: &Term) {
    lines.extend_from_slice(&encode(term));
    lines.push(b'\n');
}

/// As many of the first `lines` as fit into `bytes`.
fn whole_lines_within(lines: &[u8], bytes: usize) -> &[u8] {
    let fitting = &lines[..lines.len().min(bytes)];
    match fitting.iter().rposition(|byte| *byte == b'\n') {
        Some(last) => &fitting[..=last],
        None => &[],
    }
}

/// Returns all terms, the newest first, as they are if no node leads. Tokens lack the token base.
///
/// A line that cannot be read is left out, because no safety rests on the history.
pub(super) fn terms(history: Option<&Entry>, tenure: Option<&Entry>) -> Vec<Term> {
    let (mut terms, older) = split(history, tenure);
    let lines = older.split(|byte| *byte == b'\n');
    terms.extend(lines.filter_map(|line| serde_json::from_slice(line).ok()));
    terms
}

/// Gives each vanished term the crash that ended it. Tokens lack the token base.
///
/// That crash is of a session that began before the term. It was recorded while the session
/// existed, and so before the next term.
pub(super) fn add_crashes(terms: &mut [Term], crashes: &[CrashRecord]) {
    let mut next_began = u64::MAX;
    for Term { info: term, .. } in terms {
        let Some(began) = term.token.map(Token::as_u64) else { continue };
        let has_ended_it = |record: &&CrashRecord| {
            record.crash.node == term.node
                && Some(record.since) <= term.since
                && (began..next_began).contains(&record.revision.as_u64())
        };
        if term.end == TermEnd::Vanished {
            term.crash = crashes.iter().find(has_ended_it).map(|record| record.crash.clone());
        }
        next_began = began;
    }
}

/// Returns the history in a form that needs no revision of this store, for a move.
pub(super) fn for_move(
    history: &Entry,
    tenure: Option<&Entry>,
    crashes: &[CrashRecord],
    token_base: u64,
) -> Bytes {
    let mut terms = terms(Some(history), tenure);
    let mut lines = Vec::new();
    add_crashes(&mut terms, crashes);
    for mut term in terms {
        let revision = term.info.token.take().map(Token::as_u64);
        let whole = revision.map(|revision| Token::new(revision.saturating_add(token_base)));
        // Without any token, the first line would take the revision of its copy for one.
        term.moved_token = Some(term.moved_token.or(whole).unwrap_or(NO_TOKEN));
        push_line(&mut lines, &term);
    }
    lines.into()
}

/// Returns the terms that need the tenure to be complete, and the lines of the older ones.
fn split<'a>(history: Option<&'a Entry>, tenure: Option<&Entry>) -> (Vec<Term>, &'a [u8]) {
    let value: &[u8] = history.map_or(&[], |entry| entry.value());
    let mut lines = value.splitn(2, |byte| *byte == b'\n');
    let first_line = lines.next().unwrap_or_default();
    let older = lines.next().unwrap_or_default();
    let of_tenure = tenure.and_then(|entry| decode(entry).ok()).map(TermInfo::of_tenure);
    let Ok(mut begun) = serde_json::from_slice::<Term>(first_line) else {
        return (Vec::from_iter(of_tenure.map(Term::from)), older);
    };
    // The commit that wrote the history has also created the leader entry, unless a move wrote it.
    let was_moved = begun.moved_token.is_some();
    let written = history.map(|entry| Token::new(entry.stamp().modified().as_u64()));
    begun.info.token = if was_moved { None } else { written };
    (complete(begun, of_tenure), older)
}

/// Completes the term that the first line has `begun` from the tenure. If an earlier release has led since,
/// the tenure is of a later term.
fn complete(mut begun: Term, of_tenure: Option<TermInfo>) -> Vec<Term> {
    let mut terms = Vec::new();
    if let Some(last) = of_tenure {
        if last.node == begun.info.node && last.since == begun.info.since {
            begun.info = TermInfo { token: begun.info.token, crash: begun.info.crash, ..last };
            return vec![begun];
        }
        terms.push(Term::from(last));
    }
    if begun.moved_token.is_none() || begun.info.end == TermEnd::Ongoing {
        begun.info.end = TermEnd::Unknown;
    }
    terms.push(begun);
    terms
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fuzz::entry;

    fn begin(history: Option<&Entry>, tenure: Option<&Entry>, node: &str, since: u64) -> (Entry, Entry) {
        let history = entry(with_new_term(history, tenure, node, Timestamp::from_millis(since), None));
        (history, entry(encode(&serde_json::json!({ "node": node, "released": false, "since": since }))))
    }

    #[test]
    fn the_oldest_terms_make_room_for_new_ones() {
        let (mut history, mut tenure) = begin(None, None, "box-1/timers", 0);
        for since in 1..500 {
            (history, tenure) = begin(Some(&history), Some(&tenure), "box-1/timers", since);
            assert!(history.value().len() <= BYTES_MAX);
        }
        let times: Vec<_> = terms(Some(&history), Some(&tenure)).iter().map(|term| term.info.since).collect();
        let newest_first = (0..500).rev().map(|since| Some(Timestamp::from_millis(since)));
        assert!(times.len() > 50 && times.iter().copied().eq(newest_first.take(times.len())), "{times:?}");
    }

    #[test]
    fn a_term_of_an_earlier_release_keeps_the_history() {
        let (history, _) = begin(None, None, "new", 1);
        let old = entry(Bytes::from_static(br#"{"node":"old","released":true}"#));
        let (history, tenure) = begin(Some(&history), Some(&old), "newer", 2);
        let terms = terms(Some(&history), Some(&tenure));
        let ends: Vec<_> = terms.iter().map(|term| (term.info.node.as_str(), term.info.end)).collect();
        assert_eq!(
            ends,
            [("newer", TermEnd::Vanished), ("old", TermEnd::Resigned), ("new", TermEnd::Unknown)]
        );
    }
}
