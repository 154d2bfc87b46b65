//! Remembers the failures of work for the next process of this node.
//!
//! Each streak is an entry of `_ha/failures`, which earlier releases never read. Its name has a hash of the
//! recipe and of the node's name without the process id. No safety rests on it, so an error only costs the
//! memory, and no call waits long for it.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::Kind;
use super::client::{Client, Work};
use super::shared::Shared;
use crate::error::Error;
use crate::log;
use crate::names::Name;
use crate::runtime::within;
use crate::spi::{Entry, Page, Txn};
use crate::stored::{Content, Declaration, Rule, collections};
use crate::streak::Memo;
use crate::sync::lock;
use crate::time::Timestamp;

collections! {
    pub(crate) STORED:
    FAILURES = Declaration::of_namespace(Some("failures"), Rule::new(Content::Local));
}

/// A streak counts for this long after its latest failure.
const REMEMBERED: Duration = Duration::from_secs(24 * 60 * 60);
/// How long a start waits for its streaks.
const PATIENCE: Duration = Duration::from_secs(2);
/// The most streaks of one node in one recipe that are read.
const STREAKS_MAX: usize = 128;
/// A new entry deletes up to this many outdated ones, such as those of pods that are gone.
const PRUNED: usize = 8;
const REASON_CHARS: usize = 200;

#[derive(Serialize, Deserialize)]
struct Record {
    at: Timestamp,
    #[serde(flatten)]
    memo: Memo,
}

/// The writes to one entry. They take turns, and each stores the latest state, so none undoes a later one.
#[derive(Default)]
struct Writes {
    latest: Mutex<Option<Memo>>,
    turn: tokio::sync::Mutex<()>,
}

/// The stored streaks of this node in one recipe.
#[derive(Clone)]
pub struct FailureLog {
    shared: Arc<Shared>,
    prefix: String,
}

impl FailureLog {
    pub(crate) fn new(shared: &Arc<Shared>, kind: Kind, name: &str) -> Self {
        let node = without_pid(shared.identity().node.as_str(), std::process::id());
        Self { shared: Arc::clone(shared), prefix: digest(&format!("{}\n{name}\n{node}", kind.segment())) }
    }

    pub(crate) fn shared(&self) -> &Arc<Shared> {
        &self.shared
    }

    /// Reads the streaks that earlier processes have left.
    pub(crate) async fn recall(&self) -> Vec<Memo> {
        if self.shared.is_shutting_down() {
            return Vec::new();
        }
        let client = Client::of(&self.shared);
        let page = Page::after(Name::internal(self.prefix.clone()), STREAKS_MAX);
        let listing =
            within(&**self.shared.runtime(), PATIENCE, client.list(FAILURES.collection(), page)).await;
        let Some(Ok(listing)) = listing else { return Vec::new() };
        let own = listing.entries().iter().filter(|it| it.key().name().as_str().starts_with(&self.prefix));
        own.filter_map(|entry| recent(entry, self.shared.timestamp())).collect()
    }

    /// Stores the streak of `part` in the background, or with `None` deletes it. A shutdown waits for that.
    pub(crate) fn store(&self, part: &str, memo: Option<Memo>) {
        if self.shared.is_forked() {
            return;
        }
        let client = Client::of(&self.shared);
        let work = Work::begin(&client);
        let name = Name::internal(format!("{}-{}", self.prefix, digest(part)));
        let writes: Arc<Writes> = self.shared.recipe("failures", &name, Arc::default);
        *lock(&writes.latest) = memo;
        let task = async move {
            let in_turn = async {
                let _turn = writes.turn.lock().await;
                let memo = lock(&writes.latest).clone();
                write(&client, name, memo).await
            };
            let stored = within(&**client.shared().runtime(), PATIENCE, in_turn).await;
            if !matches!(stored, Some(Ok(()))) {
                log::debug!("the failures of this node are not stored, so a restart forgets them");
            }
            drop(work);
        };
        self.shared.runtime().spawn("failures", Box::pin(task));
    }
}

impl std::fmt::Debug for FailureLog {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("FailureLog").field("prefix", &self.prefix).finish_non_exhaustive()
    }
}

async fn write(client: &Arc<Client>, name: Name, memo: Option<Memo>) -> Result<(), Error> {
    let at = client.shared().timestamp();
    let stored = client.list(FAILURES.collection(), Page::only(name.clone())).await?.into_entries().pop();
    let value = memo.map(|mut memo| {
        memo.reason = memo.reason.chars().take(REASON_CHARS).collect();
        serde_json::to_vec(&Record { at, memo }).unwrap_or_default()
    });
    let txn = match (stored, value) {
        (None, None) => return Ok(()),
        (Some(stored), None) => Txn::new().delete(stored.stamp().clone()),
        (Some(stored), Some(value)) => Txn::new().update(stored.stamp().clone(), value),
        (None, Some(value)) => {
            let oldest = client.list(FAILURES.collection(), Page::oldest(STREAKS_MAX)).await?.into_entries();
            let outdated = oldest.iter().filter(|entry| recent(entry, at).is_none()).take(PRUNED);
            let txn = outdated.map(|entry| entry.stamp().clone()).fold(Txn::new(), Txn::delete);
            txn.create(FAILURES.collection().key(name), value)
        }
    };
    client.commit(txn).await.map(drop)
}

/// The streak in `entry`, if it still counts.
fn recent(entry: &Entry, now: Timestamp) -> Option<Memo> {
    let Record { at, mut memo } = serde_json::from_slice(entry.value()).ok()?;
    memo.age = now.saturating_since(at);
    (memo.age < REMEMBERED).then_some(memo)
}

fn digest(text: &str) -> String {
    hex::encode(&sha1_smol::Sha1::from(text).digest().bytes()[..8])
}

/// The part of a node's name that a restart keeps. A default name ends with the process id, which a
/// number may follow. So does the name of a worker of `hactl`.
pub(crate) fn without_pid(node: &str, pid: u32) -> &str {
    let pid = pid.to_string();
    let without_number = node.trim_end_matches(|it: char| it.is_ascii_digit()).strip_suffix('-');
    let strip = |name| str::strip_suffix(name, pid.as_str())?.strip_suffix(['-', '/']);
    strip(node).or_else(|| strip(without_number?)).unwrap_or(node)
}

/// Whether `other` is `own`, the name of this process, or differs from it only by the process id at its end.
pub(crate) fn is_same_node(own: &str, other: &str) -> bool {
    let Some(stem) = own.strip_suffix(&std::process::id().to_string()).filter(|it| it.ends_with(['-', '/']))
    else {
        return own == other;
    };
    other.strip_prefix(stem).is_some_and(|pid| pid.parse::<u32>().is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_name_with_a_process_id_stands_for_other_processes() {
        let default = format!("web-{}", std::process::id());
        assert_eq!(
            ["web-77", "web-1-77", "db-77"].map(|it| is_same_node(&default, it)),
            [true, false, false]
        );
        assert_eq!(["web-0", "web-77"].map(|it| is_same_node("web-0", it)), [true, false]);
    }

    #[test]
    fn a_name_loses_its_process_id_and_nothing_else() {
        let kept = ["web-1-4242", "web-1-4242-2", "web-1/mails/4242", "web-1", "web-14242", "4242"];
        let expected = ["web-1", "web-1", "web-1/mails", "web-1", "web-14242", "4242"];
        assert_eq!(kept.map(|name| without_pid(name, 4242)), expected);
    }
}
