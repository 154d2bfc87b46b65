//! The engine behind the handles of an election, on one store or on two.

use std::sync::Arc;

use super::driver::ElectionCallers;
use super::leadership::Leadership;
use super::pair;
use super::state::{Candidacy, Request, State, TRANSFER};
use crate::engine::Engine;
use crate::error::Error;
use crate::names::Name;
use crate::session::{Shared, admit};

/// Both machines take the same requests, and answer the same callers.
#[derive(Clone)]
pub(super) enum Office {
    OneStore(Arc<Engine<State>>),
    TwoStores(Arc<Engine<pair::State>>),
}

impl Office {
    /// The coordinator that has made the handle.
    pub(super) fn shared(&self) -> &Arc<Shared> {
        match self {
            Self::OneStore(engine) => engine.shared(),
            Self::TwoStores(engine) => engine.shared(),
        }
    }

    /// The coordinator of the second store.
    pub(super) fn second(&self) -> Option<&Arc<Shared>> {
        match self {
            Self::OneStore(_) => None,
            Self::TwoStores(engine) => Some(engine.callers.second()),
        }
    }

    pub(super) fn name(&self) -> &Name {
        match self {
            Self::OneStore(engine) => engine.name(),
            Self::TwoStores(engine) => engine.name(),
        }
    }

    pub(super) fn callers(&self) -> &ElectionCallers {
        match self {
            Self::OneStore(engine) => &engine.callers,
            Self::TwoStores(engine) => &engine.callers.election,
        }
    }

    pub(super) fn request(&self, request: Request) {
        match self {
            Self::OneStore(engine) => engine.request(request),
            Self::TwoStores(engine) => engine.request(request.into()),
        }
    }

    /// Sends requests without keeping the engine alive. It returns false once the engine is gone.
    pub(super) fn weak_requests(&self) -> Box<dyn Fn(Request) -> bool + Send> {
        match self {
            Self::OneStore(engine) => {
                let weak = Arc::downgrade(engine);
                Box::new(move |request| weak.upgrade().map(|engine| engine.request(request)).is_some())
            }
            Self::TwoStores(engine) => {
                let weak = Arc::downgrade(engine);
                Box::new(move |request| weak.upgrade().map(|engine| engine.request(request.into())).is_some())
            }
        }
    }

    /// Waits until this node is elected. Dropping the future withdraws the candidate.
    pub(super) async fn campaign(&self, candidacy: Candidacy) -> Result<Leadership, Error> {
        let campaigns = &self.callers().campaigns;
        let campaign = |caller| Request::Campaign { caller, candidacy };
        match self {
            Self::OneStore(engine) => {
                engine
                    .call_or_cancel("campaign", campaigns, campaign, |caller| Request::Cancel { caller })
                    .await
            }
            Self::TwoStores(engine) => {
                admit(engine.callers.second(), "campaign", self.name().as_str()).await?;
                let cancel = |caller| Request::Cancel { caller }.into();
                engine.call_or_cancel("campaign", campaigns, |caller| campaign(caller).into(), cancel).await
            }
        }
    }

    pub(super) async fn transfer(&self, target: Name) -> Result<(), Error> {
        let changes = &self.callers().changes;
        let transfer = |caller| Request::Transfer { target, caller };
        match self {
            Self::OneStore(engine) => engine.call(TRANSFER, changes, transfer).await,
            Self::TwoStores(engine) => engine.call(TRANSFER, changes, |caller| transfer(caller).into()).await,
        }
    }
}
