//! Reads pages of entries, names of collections, and the clock. Each function makes one attempt.

use std::time::Duration;

use ha_core::Error;
use ha_core::spi::{
    ClockReading, Collection, CollectionNames, CollectionPage, Listing, Name, OpenSession, Order, Page,
    Revision,
};

use crate::keys::{self, digits};
use crate::scripts::{Call, Script};
use crate::session::SessionInner;

/// The most names that one request finds. Each costs the server a search or two, and the server
/// answers no other request meanwhile.
const NAMES_MAX: usize = 250;

/// Reads a page. For a read-back, `revision` is that of the commit.
pub(crate) async fn page(
    session: &SessionInner,
    operation: &'static str,
    collection: &Collection,
    page: &Page,
    revision: Option<u64>,
) -> Result<Listing, Error> {
    let mut call = Call::new(Script::Read, session.caller());
    page_arguments(&mut call, collection, page, revision);
    let answer = session.request(operation, &call).await?;
    let found = answer.page(collection).map_err(|failure| failure.into_error(operation))?;
    Ok(Listing::new(found.entries, found.has_more, Revision::new(answer.revision), session.lineage()))
}

/// Finds names of collections.
pub(crate) async fn collections(
    session: &SessionInner,
    operation: &'static str,
    page: &CollectionPage,
) -> Result<CollectionNames, Error> {
    let call = Call::new(Script::Names, session.caller())
        .with(keys::beginning(b"", page.prefix()))
        .with((page.prefix().len() + 1).to_string())
        .with(page.cursor().map_or(&b""[..], |cursor| cursor.as_bytes()))
        .with(page.limit().min(NAMES_MAX).to_string());
    let answer = session.request(operation, &call).await?;
    let (names, next) = answer.names().map_err(|failure| failure.into_error(operation))?;
    Ok(CollectionNames::new(names, next, Revision::new(answer.revision), session.lineage()))
}

/// Lists the sessions of the namespace.
pub(crate) async fn sessions(
    session: &SessionInner,
    operation: &'static str,
) -> Result<Vec<OpenSession>, Error> {
    let answer = session.request(operation, &Call::new(Script::Sessions, session.caller())).await?;
    answer.sessions().map_err(|failure| failure.into_error(operation))
}

/// Reads the server's wall clock, which every answer carries. The generation identifies the clock,
/// because each failover begins one.
pub(crate) async fn clock(session: &SessionInner, operation: &'static str) -> Result<ClockReading, Error> {
    let mut call = Call::new(Script::Read, session.caller());
    page_arguments(&mut call, &Collection::parse(&["clock"])?, &Page::only(Name::parse("none")?), None);
    let answer = session.request(operation, &call).await?;
    let clock = answer.generation.to_be_bytes().to_vec();
    let time = Duration::from_micros(answer.now);
    Ok(ClockReading::new(clock, time, Duration::from_micros(1)))
}

/// Adds the arguments by which a script reads a page. A read-back without a bound shows nothing
/// newer than its commit.
pub(crate) fn page_arguments(call: &mut Call, collection: &Collection, page: &Page, revision: Option<u64>) {
    let place = keys::place(collection);
    let (order, bound) = match page.order() {
        Order::Name { after } => {
            ("name", after.as_ref().map(|name| name.as_str().as_bytes().to_vec()).unwrap_or_default())
        }
        Order::Only { name } => ("key", name.as_str().as_bytes().to_vec()),
        Order::Oldest => ("oldest", Vec::new()),
        Order::Newest { up_to } => {
            let up_to = up_to.map(Revision::as_u64).or(revision);
            ("newest", up_to.map(|up_to| digits(up_to).into_bytes()).unwrap_or_default())
        }
        // An order that this release does not know is refused before anything is sent.
        _ => ("name", Vec::new()),
    };
    call.add(order);
    call.add(place);
    call.add(bound);
    // One extra entry shows whether another page follows.
    call.add(page.limit().saturating_add(1).to_string());
}
