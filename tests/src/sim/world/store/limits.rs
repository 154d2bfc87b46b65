//! The limits of the simulated store: on transactions, values, pages and space.

use std::sync::{Mutex, PoisonError};

use ha_core::spi::{Listing, Operation, Outcome, Page, Txn};
use ha_core::{Error, ErrorKind};

/// With these limits, five nodes meet what fifty or a thousand meet on a real store.
pub(crate) const TINY_OPERATIONS: usize = 12;
pub(super) const TINY_VALUE: usize = 1_024;
const TINY_PAGE: usize = 3;

/// Which writes the store has space for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Space {
    #[default]
    Free,
    /// It only deletes, like etcd during its alarm.
    Full,
    /// It creates nothing until a done item is deleted, like a Redis that results have filled.
    Clogged,
}

/// How the store treats its clients, beside refusing writes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Service {
    #[default]
    Normal,
    /// Its replies take about as long as a client waits for them.
    Slow,
    /// It has no space for a session with a ttl, like etcd during its alarm.
    ObserversOnly,
    /// It opens no session.
    Gone,
}

#[derive(Debug, Default)]
pub(crate) struct Limits {
    has_tiny_entries: bool,
    space: Mutex<Space>,
    service: Mutex<Service>,
}

impl Limits {
    pub(crate) fn new(has_tiny_entries: bool) -> Self {
        Self { has_tiny_entries, ..Self::default() }
    }

    pub(crate) fn set_space(&self, space: Space) {
        *self.space.lock().unwrap_or_else(PoisonError::into_inner) = space;
    }

    pub(crate) fn set_service(&self, service: Service) {
        *self.service.lock().unwrap_or_else(PoisonError::into_inner) = service;
    }

    pub(crate) fn service(&self) -> Service {
        *self.service.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn admit_session(&self, has_ttl: bool) -> Result<(), Error> {
        let refusal = Error::new(ErrorKind::Unavailable, "open a session");
        match self.service() {
            Service::ObserversOnly if has_ttl => Err(refusal.because("it is full").with_store_full(true)),
            Service::Gone => Err(refusal.because("the connection is refused")),
            _ => Ok(()),
        }
    }

    /// Refuses a transaction for which there is no space, or that has too long a value.
    pub(super) fn admit(&self, txn: &Txn) -> Result<(), Error> {
        let any = |is_meant: fn(&Operation) -> bool| txn.operations().iter().any(is_meant);
        if self.has_tiny_entries && any(is_long) {
            return Err(Error::new(ErrorKind::TooLarge, "commit").because("a value is too long"));
        }
        let mut space = self.space.lock().unwrap_or_else(PoisonError::into_inner);
        let is_refused = match *space {
            Space::Free => false,
            Space::Clogged if any(deletes_item) => {
                *space = Space::Free;
                false
            }
            Space::Clogged => txn.choice().is_some() || any(|it| matches!(it, Operation::Create { .. })),
            Space::Full => txn.choice().is_some() || any(|it| !matches!(it, Operation::Delete { .. })),
        };
        if is_refused {
            return Err(Error::new(ErrorKind::Unavailable, "commit")
                .because("it is full")
                .with_store_full(true));
        }
        Ok(())
    }

    /// Cuts the answer to a request for the largest page.
    pub(super) fn shorten(&self, page: &Page, listing: &mut Listing) {
        if self.has_tiny_entries && page.limit() == Page::MAX_LIMIT && listing.entries().len() > TINY_PAGE {
            *listing = Listing::new(
                listing.entries()[..TINY_PAGE].to_vec(),
                true,
                listing.revision(),
                listing.lineage(),
            );
        }
    }

    /// The same for the read-backs of a commit.
    pub(super) fn shorten_reads(&self, pages: &[Page], outcome: &mut Outcome) {
        if let Outcome::Committed(committed) = outcome {
            pages.iter().zip(&mut committed.reads).for_each(|(page, listing)| self.shorten(page, listing));
        }
    }
}

/// The history of an election is exempt. It has a fixed size, which the contract allows.
fn is_long(operation: &Operation) -> bool {
    let (Operation::Create { value, .. } | Operation::Update { value, .. }) = operation else { return false };
    value.len() > TINY_VALUE && operation.key().name().as_str() != "history"
}

fn deletes_item(operation: &Operation) -> bool {
    let collection = operation.key().collection().segments();
    matches!(operation, Operation::Delete { .. })
        && collection.last().is_some_and(|last| last.as_str() == "item")
}
