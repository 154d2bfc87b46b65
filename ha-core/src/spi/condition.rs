//! What an operator should know about a store with limits.

use serde::Serialize;

/// How full and how busy a namespace is, on a store that limits that.
///
/// Start from [`new`](Self::new), and set the fields that differ.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct StoreCondition {
    /// The size of the namespace, or of all data that shares its limit.
    pub bytes: u64,
    /// The size beyond which the store refuses new items and values.
    pub bytes_max: u64,
    /// Whether commits wait, because the nodes write more than the store allows.
    pub is_throttled: bool,
    /// Whether the object that holds the namespace does not exist.
    pub is_missing: bool,
    /// The nodes that are still listed, but have not renewed their sessions for twice their ttl. This
    /// compares wall clocks, so it is only a hint.
    pub silent_nodes: Vec<String>,
    /// Why the store refuses all writes, apart from its size, and what to do.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refusal: Option<&'static str>,
    /// How an operator makes room, besides deleting items. It is empty if nothing else helps.
    #[serde(skip)]
    pub advice: &'static str,
    /// About how many bytes the store needs for an entry, besides its name and its value. A
    /// [move](crate::moving) uses it to tell whether a namespace fits.
    #[serde(skip)]
    pub entry_overhead: u64,
    /// The size of the pages of a B-tree that holds the entries, with at least two in each leaf. It is 0
    /// if the store wastes no space that way.
    #[serde(skip)]
    pub page_bytes: u64,
}

impl StoreCondition {
    /// A namespace of this size that has no other trouble.
    #[must_use]
    pub fn new(bytes: u64, bytes_max: u64) -> Self {
        Self {
            bytes,
            bytes_max,
            is_throttled: false,
            is_missing: false,
            silent_nodes: Vec::new(),
            refusal: None,
            advice: "",
            entry_overhead: 0,
            page_bytes: 0,
        }
    }

    /// Sets the [`refusal`](Self::refusal).
    #[must_use]
    pub fn with_refusal(self, refusal: &'static str) -> Self {
        Self { refusal: Some(refusal), ..self }
    }

    /// Sets the [`advice`](Self::advice).
    #[must_use]
    pub fn with_advice(self, advice: &'static str) -> Self {
        Self { advice, ..self }
    }

    /// Sets the [`entry_overhead`](Self::entry_overhead).
    #[must_use]
    pub fn with_entry_overhead(self, entry_overhead: u64) -> Self {
        Self { entry_overhead, ..self }
    }

    /// Sets the [`page_bytes`](Self::page_bytes).
    #[must_use]
    pub fn with_page_bytes(self, page_bytes: u64) -> Self {
        Self { page_bytes, ..self }
    }

    /// About how much the store grows for each of many entries with `bytes` of key and value.
    pub(crate) fn size_of_entry(&self, bytes: u64) -> u64 {
        let entry = bytes + self.entry_overhead;
        if self.page_bytes == 0 {
            return entry;
        }
        // A leaf is split when it is nine tenths full, and takes whole pages.
        let per_leaf = (self.page_bytes * 9 / 10 / entry.max(1)).max(2);
        (per_leaf * entry).next_multiple_of(self.page_bytes) / per_leaf
    }
}
