//! The hooks of `faults` for a build without the feature `test-util`. They inject nothing, and
//! record nothing.

use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use crate::error::Error;
use crate::memory::expiry::{Lease, Sessions};
use crate::memory::session::{Request, SessionInner};
use crate::memory::store::{Store, Wakes};
use crate::memory::table::Tables;
use crate::memory::watch::Watch;
use crate::runtime::{Instant, Runtime};
use crate::spi::{
    Key, Name, Outcome, Revision, SessionId, SessionRequest, Stamp, Txn, WatchEvent, WatchStream,
};

pub(super) async fn open(store: Arc<Store>, request: SessionRequest) -> Result<SessionInner, Error> {
    SessionInner::open(store, request)
}

pub(super) async fn request<T>(
    session: &SessionInner,
    _: Request,
    effect: impl FnOnce(&SessionInner) -> Result<T, Error>,
) -> Result<T, Error> {
    effect(session)
}

pub(super) async fn commit(session: &SessionInner, txn: Txn) -> Result<Outcome, Error> {
    session.commit(txn)
}

pub(super) async fn close(session: &Arc<SessionInner>) -> Result<(), Error> {
    let effect = |session: &SessionInner| {
        session.close();
        Ok(())
    };
    request(session, Request::Close, effect).await
}

pub(super) fn watch(watch: Watch) -> WatchStream {
    WatchStream::new(watch)
}

#[derive(Default)]
pub(super) struct FaultState {}

impl FaultState {
    pub(super) fn new_journal(&self) -> Journal {
        Journal
    }
    pub(super) fn add_clock(&mut self, _: &Arc<dyn Runtime>) {}
    pub(super) fn observe_time(&mut self, _: Instant) {}
}

pub(super) struct SessionFaults;

impl SessionFaults {
    pub(super) fn new(_: Name) -> Self {
        Self
    }
    pub(super) fn on_renewal(&self, _: &Sessions, _: &SessionId) {}
    pub(super) fn limit_ttl(&self, ttl: Duration) -> Duration {
        ttl
    }
}

#[derive(Debug)]
pub(super) struct Journal;

impl Journal {
    pub(super) fn on_commit(&mut self, _: Revision) {}
    pub(super) fn before_change(&mut self, _: &Tables, _: &Key) {}
    pub(super) fn on_put(&mut self, _: Revision, _: &Tables, _: &Key) {}
    pub(super) fn on_removed(&mut self, _: Revision, _: &Stamp) {}
    pub(super) fn on_session_opened(&mut self, _: &SessionId, _: Option<Lease>) {}
    pub(super) fn on_session_ended(&mut self, _: &SessionId, _: Name, _: Option<Lease>) {}
}

#[derive(Debug, Default)]
pub(super) struct Blocked {}

impl Blocked {
    pub(super) fn wake(&mut self, _: &mut Wakes) {}
}

#[derive(Debug)]
pub(super) struct Disturbance;

impl Disturbance {
    pub(super) fn new(_: &Name) -> Self {
        Self
    }
    pub(super) fn poll(&mut self) -> Poll<Option<WatchEvent>> {
        Poll::Ready(None)
    }
}
