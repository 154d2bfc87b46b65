//! The stored format of a registry.
//!
//! | key below `registry/<name>` | lifetime | value |
//! |---|---|---|
//! | `<session>-<n>.<index>` | one publication of a node | a [`Header`] as a line of JSON, then the values |
//!
//! Each stored entry is a *page* with some of the node's entries. `<session>-<n>` names the
//! *publication*, which is the set of pages that together have all of them. Nothing is persistent.

use std::sync::Arc;

use bytes::{BufMut, Bytes};
use serde::{Deserialize, Serialize};

use super::view::Entry;
use crate::names::{Collection, Name};
use crate::spi::{self, Revision, SessionId};
use crate::stored::Kind;

pub(super) fn collection(registry: &Name) -> Collection {
    Collection::of(Kind::Registry.segment(), &[registry])
}

pub(super) fn page_name(publication: &Name, index: usize) -> Name {
    Name::internal(format!("{publication}.{index}"))
}

/// The publication and the index in the name of a page.
pub(super) fn split(page: &Name) -> Option<(&str, usize)> {
    let (publication, index) = page.as_str().rsplit_once('.')?;
    Some((publication, index.parse().ok()?))
}

/// The bytes that an entry adds to its page, at most.
pub(super) fn size_in_page(key: &str, value: &[u8]) -> usize {
    let escapes = key.matches(['"', '\\']).count();
    key.len() + escapes + value.len() + r#"["",16384],"#.len()
}

#[derive(Serialize, Deserialize)]
struct Header {
    node: String,
    #[serde(default)]
    process: Option<String>,
    initial: usize,
    /// The key of each entry, and the length of its value.
    entries: Vec<(String, usize)>,
}

/// The value of a page. `process` and `initial` are as in [`Page`].
pub(super) fn encode(node: &str, process: &SessionId, initial: usize, entries: &[(&str, &Bytes)]) -> Bytes {
    let lengths = entries.iter().map(|(key, value)| ((*key).to_owned(), value.len())).collect();
    let header =
        Header { node: node.to_owned(), process: Some(process.to_string()), initial, entries: lengths };
    let mut page = serde_json::to_vec(&header).unwrap_or_default();
    page.push(b'\n');
    for (_, value) in entries {
        page.put_slice(value);
    }
    page.into()
}

/// A page, as a reader has decoded it.
#[derive(Debug)]
pub(super) struct Page {
    pub(super) node: Arc<str>,
    /// The first session in which its process has published. Pages of `22cda738` do not name it.
    pub(super) process: Option<String>,
    pub(super) created: Revision,
    /// How many pages its publication began with.
    pub(super) initial: usize,
    pub(super) entries: Vec<Entry>,
}

impl Page {
    /// Returns `None` if `stored` is not a page.
    pub(super) fn decode(stored: &spi::Entry) -> Option<Self> {
        let bytes = stored.value();
        let newline = bytes.iter().position(|byte| *byte == b'\n')?;
        let header: Header = serde_json::from_slice(&bytes[..newline]).ok()?;
        let node: Arc<str> = header.node.into();
        let mut values = &bytes[newline + 1..];
        let mut entries = Vec::new();
        for (key, length) in header.entries {
            // A slice would keep this version of the page in memory for as long as the value lasts.
            let value = Bytes::copy_from_slice(values.split_off(..length)?);
            entries.push(Entry::of(key.into(), Arc::clone(&node), value));
        }
        Some(Self {
            node,
            process: header.process,
            created: stored.created(),
            initial: header.initial,
            entries,
        })
    }
}
