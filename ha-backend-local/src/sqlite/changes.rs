//! The table of changes, from which watchers learn what to read.
//!
//! A commit that changes many entries of one collection lists a single *bulk* change. It has the
//! empty name, which no entry has. Watchers of that collection then read a new snapshot.

use std::collections::{BTreeMap, BTreeSet};

use ha_core::spi::{Collection, Name, Operation, Txn};
use rusqlite::{Connection, params};

use crate::error::Failure;
use crate::keys::{self, Place};
use crate::notify::{Recipients, Topic};

/// The most changes of one commit in one collection that are listed one by one.
///
/// Gain: eight workers claim and complete batches of 100 items 1.11 times as fast as with every
/// change listed (test profile).
const LISTED_MAX: usize = 16;

/// The name of a bulk change.
const BULK: &[u8] = b"";

/// What has changed since some revision.
#[derive(Debug, Default)]
pub(crate) struct Changes {
    /// Each changed entry, with the creation revision of the incarnation that changed last.
    pub(crate) entries: BTreeMap<(Place, Name), i64>,
    /// The places with a bulk change.
    pub(crate) bulk: BTreeSet<Place>,
}

impl Changes {
    /// Reads the changes of watched places after the revision `since`; `None` if there are more
    /// than `most`.
    pub(crate) fn after(
        since: i64,
        most: usize,
        is_watched: impl Fn(&Place) -> bool,
        connection: &Connection,
    ) -> Result<Option<Self>, Failure> {
        let sql = "SELECT place, name, created FROM changes WHERE revision > ?1 ORDER BY revision";
        let mut statement = connection.prepare_cached(sql)?;
        let mut rows = statement.query([since])?;
        let mut changes = Self::default();
        let mut count = 0;
        while let Some(row) = rows.next()? {
            let place = Place::from_bytes(row.get(0)?);
            if !is_watched(&place) {
                continue;
            }
            count += 1;
            if count > most {
                return Ok(None);
            }
            let name: Vec<u8> = row.get(1)?;
            if name == BULK {
                changes.bulk.insert(place);
            } else {
                changes.entries.insert((place, keys::name_of(&name)?), row.get(2)?);
            }
        }
        Ok(Some(changes))
    }
}

/// Lists what `txn` changed at `revision`.
pub(crate) fn note_all(
    connection: &Connection,
    revision: i64,
    namespace: &Name,
    txn: &Txn,
    recipients: &mut Recipients,
) -> Result<(), Failure> {
    let mut places: BTreeMap<&Collection, Vec<&Operation>> = BTreeMap::new();
    for operation in txn.operations() {
        places.entry(operation.key().collection()).or_default().push(operation);
    }
    for (collection, operations) in places {
        let place = Place::of(namespace, collection);
        if operations.len() > LISTED_MAX {
            insert(connection, revision, &place, BULK, revision)?;
            recipients.topics.extend([Topic::of_collection(&place), Topic::of_bulk(&place)]);
            continue;
        }
        for operation in operations {
            let created = match operation {
                Operation::Update { stamp, .. } | Operation::Delete { stamp } => {
                    keys::signed(stamp.created())
                }
                _ => revision,
            };
            note(connection, revision, &place, operation.key().name(), created, recipients)?;
        }
    }
    Ok(())
}

/// Lists that the entry `name`, which dates from the revision `created`, changed at `revision`.
pub(crate) fn note(
    connection: &Connection,
    revision: i64,
    place: &Place,
    name: &Name,
    created: i64,
    recipients: &mut Recipients,
) -> Result<(), Failure> {
    let name = name.as_str().as_bytes();
    recipients.topics.extend([Topic::of_collection(place), Topic::of_entry(place, name)]);
    insert(connection, revision, place, name, created)
}

fn insert(
    connection: &Connection,
    revision: i64,
    place: &Place,
    name: &[u8],
    created: i64,
) -> Result<(), Failure> {
    let sql = "INSERT INTO changes VALUES (?1, ?2, ?3, ?4)";
    connection.prepare_cached(sql)?.execute(params![revision, place.as_bytes(), name, created])?;
    Ok(())
}
