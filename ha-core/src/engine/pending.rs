//! The requests that a machine has sent and that the store has not answered.

use super::Output;
use crate::defects::{Bug, planted};
use crate::names::Collection;
use crate::spi::{Page, Txn};

/// Sends requests under growing tags, and keeps the purpose `T` of each until its answer arrives.
#[derive(Clone, Debug)]
pub(crate) struct Pending<T> {
    /// A machine has few requests under way, so a search is cheaper than a map.
    requests: Vec<(u64, T)>,
    last_tag: u64,
}

impl<T> Default for Pending<T> {
    fn default() -> Self {
        Self { requests: Vec::new(), last_tag: 0 }
    }
}

impl<T> Pending<T> {
    pub(crate) fn commit<D>(&mut self, purpose: T, txn: Txn, out: &mut Vec<Output<D>>) {
        out.push(Output::Commit { tag: self.add(purpose), txn });
    }

    pub(crate) fn list<D>(
        &mut self,
        purpose: T,
        collection: &Collection,
        page: Page,
        out: &mut Vec<Output<D>>,
    ) {
        out.push(Output::List { tag: self.add(purpose), collection: collection.clone(), page });
    }

    fn add(&mut self, purpose: T) -> u64 {
        self.last_tag += 1;
        self.requests.push((self.last_tag, purpose));
        self.last_tag
    }

    /// The tag that the next request gets. All requests under way have smaller ones.
    pub(crate) fn next_tag(&self) -> u64 {
        self.last_tag + 1
    }

    /// The tag of the oldest request under way.
    pub(crate) fn oldest_tag(&self) -> Option<u64> {
        self.requests.iter().map(|(tag, _)| *tag).min()
    }

    /// Takes the purpose of the request that an answer belongs to.
    pub(crate) fn take(&mut self, tag: u64) -> Option<T> {
        let at = self.requests.iter().position(|(other, _)| *other == tag)?;
        Some(self.requests.swap_remove(at).1)
    }

    /// Takes the purpose of any request. After the end of a session, a machine takes all of them
    /// to answer their callers.
    pub(crate) fn pop(&mut self) -> Option<T> {
        self.requests.pop().map(|(_, purpose)| purpose)
    }

    /// How many requests were ever sent.
    #[cfg(test)]
    pub(crate) fn sent(&self) -> u64 {
        self.last_tag
    }

    /// The purposes of the requests under way, in no particular order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &T> {
        self.requests.iter().map(|(_, purpose)| purpose)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.requests.is_empty()
    }

    /// Forgets the requests that `keep` rejects. The machine then ignores their answers.
    pub(crate) fn retain(&mut self, mut keep: impl FnMut(&T) -> bool) {
        self.requests.retain(|(_, purpose)| keep(purpose));
    }

    /// Forgets all requests. The end of a session calls for this, because no answer will come.
    pub(crate) fn clear(&mut self) {
        if planted(Bug::PendingOutlivesSession) {
            return;
        }
        self.requests.clear();
    }
}
