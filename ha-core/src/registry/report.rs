//! A registry as operators see it.

use serde::Serialize;

use super::pages::Pages;
use super::record::collection;
use super::view::Entry;
use crate::error::Error;
use crate::names::Name;
use crate::report::Reading;

/// The entries of a registry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct RegistryInfo {
    /// The nodes that have entries, by name.
    pub publishers: Vec<Publisher>,
}

/// A node, and its entries in a registry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Publisher {
    /// The node.
    pub node: String,
    /// Its entries, by key.
    pub entries: Vec<RegistryEntry>,
}

/// An entry of a registry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct RegistryEntry {
    /// Its key.
    pub key: String,
    /// The length of its value.
    pub bytes: usize,
    /// Its value, if that is UTF-8.
    pub text: Option<String>,
}

impl RegistryEntry {
    fn of(entry: &Entry) -> Self {
        let text = str::from_utf8(entry.value()).ok().map(str::to_owned);
        Self { key: entry.key().to_owned(), bytes: entry.value().len(), text }
    }
}

/// Reads the registry `name`. Returns `None` if it has no entry.
pub(crate) async fn read(reading: &Reading, name: &Name) -> Result<Option<RegistryInfo>, Error> {
    let pages = Pages::of(&reading.all(&collection(name)).await?);
    let mut publishers = Vec::new();
    for node in pages.nodes() {
        let Some(publication) = pages.newest(node) else { continue };
        let mut entries: Vec<_> = publication.entries().map(RegistryEntry::of).collect();
        entries.sort_by(|a, b| a.key.cmp(&b.key));
        if !entries.is_empty() {
            publishers.push(Publisher { node: node.to_string(), entries });
        }
    }
    Ok((!publishers.is_empty()).then_some(RegistryInfo { publishers }))
}
