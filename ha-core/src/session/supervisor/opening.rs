//! Opening a session: the session itself, the record of the namespace, and the name of the node.

use std::sync::Arc;
use std::time::Duration;

use super::{Ended, Supervisor};
use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::runtime::{Instant, Runtime};
use crate::session::format::{self, Format};
use crate::session::identity;
use crate::session::keepalive::Keepalive;
use crate::session::lifetime::{Lifetime, LossReason};
use crate::session::registration::{self, Claim, Found};
use crate::session::renewal::{Schedule, Validity};
use crate::session::shared::Control;
use crate::spi::{Backend, Session, SessionRequest};

/// How many of its own earlier sessions a coordinator knows again. Older ones have long expired.
const KNOWN_SESSIONS: usize = 32;

impl Supervisor {
    /// Opens a session, takes the name of the node for it, and keeps it. Returns whether everything was released, if it was kept.
    pub(super) async fn open_and_keep(&mut self) -> Result<Option<bool>, Error> {
        let Some((keepalive, found)) = self.open().await? else { return Ok(None) };
        if !self.healthy {
            // The service stopped being healthy meanwhile: nothing is to be granted to it.
            self.close(&keepalive.life, true).await;
            return Ok(None);
        }
        match found {
            Some(found) => {
                let held = self.held_at_first(&found);
                self.claim(&keepalive.life, Some(found));
                if let Some(hold) = held {
                    let advice = self.shared.capabilities().hold_advice;
                    tracing::warn!(
                        ?hold,
                        advice,
                        "connected; the store grants nothing yet, because it is used for the first time or may have forgotten grants"
                    );
                    self.announce(&keepalive.life);
                }
            }
            None => self.announce(&keepalive.life),
        }
        self.keep(keepalive).await.map(Some)
    }

    /// For how long the store grants nothing, also no name of a node, if `connect` need not wait for that:
    /// where no process is known to have the name. Reading and waiting for a grant work meanwhile.
    fn held_at_first(&self, (owner, lineage): &Found) -> Option<Duration> {
        let hold = lineage.hold_until()?.saturating_since(self.now());
        (self.connected.is_some() && owner.is_none() && !hold.is_zero()).then_some(hold)
    }

    /// Takes the name of the node in the background; the session is renewed meanwhile.
    pub(super) fn claim(&mut self, life: &Arc<Lifetime>, found: Option<Found>) {
        let Some(identified) = self.settings.identified.clone() else { return };
        let generation = self.shared.lineage().generation();
        self.claimed = generation;
        let (shared, life, epoch) = (Arc::clone(&self.shared), Arc::clone(life), self.epoch);
        let session = Arc::clone(life.session());
        let earlier = self.sessions.iter().filter(|own| *own != session.id()).cloned().collect();
        let claim = Claim::new(Arc::clone(&shared), session, identified, earlier);
        let task = async move {
            let result = tokio::select! {
                biased;
                () = life.over().cancelled() => return,
                result = claim.take(found) => result,
            };
            shared.control(Control::Claimed { epoch, generation, result });
        };
        self.shared.runtime().spawn("claim", Box::pin(task));
    }

    /// From now on the session can be used.
    fn announce(&mut self, life: &Arc<Lifetime>) {
        self.announced = true;
        self.shared.session_up(Arc::clone(life));
        if !self.shared.identity().observer {
            crate::session::commands::obey(&self.shared, life);
        }
        if let Some(connected) = self.connected.take() {
            // A caller that no longer waits has dropped the coordinator: a shutdown follows.
            drop(connected.send(Ok(())));
        }
    }

    /// The name of the node was taken, in the history `generation`, or could not be.
    pub(super) fn take_claim(
        &mut self,
        generation: u64,
        result: Result<(), Error>,
        life: &Arc<Lifetime>,
    ) -> Option<Ended> {
        match result {
            Ok(()) if generation < self.shared.lineage().generation() => self.claim(life, None),
            Ok(()) if !self.announced => self.announce(life),
            Ok(()) => {}
            Err(error) if error.kind() == ErrorKind::SessionLost => {
                return Some(Ended::Lost(LossReason::SessionLost));
            }
            Err(error) => return Some(Ended::Refused(error)),
        }
        None
    }

    /// Opens a session, reads the record of the namespace and who has the name of the node. `None`: shut down meanwhile.
    async fn open(&mut self) -> Result<Option<(Keepalive, Option<Found>)>, Error> {
        let (backend, request, shared) =
            (Arc::clone(&self.backend), self.request.clone(), Arc::clone(&self.shared));
        let validity_per_mille = self.shared.capabilities().validity_per_mille;
        let written = self.settings.written.clone();
        let opening = async move {
            let runtime = Arc::clone(&request.runtime);
            if let Some(written) = written {
                refuse_if_used(&*backend, &request.namespace, written).await?;
            }
            let sent = runtime.now();
            let name = request.ttl.map(|_| identity::key(&request.node));
            let session = shared.meters().wrap(backend.open_session(request).await?, &runtime);
            let found = async {
                match &name {
                    Some(name) => registration::read(&*session, name).await.map(Some),
                    None => Ok(None),
                }
            };
            let prove = |sent| prove_if_late(&*session, &*runtime, sent, validity_per_mille);
            // Beside what is read: on a slow way there may be no time for one after the other.
            let (sent, format, found) = tokio::join!(biased; prove(sent), format::check(&*session), found);
            let opened = async {
                let (sent, format, found) = (sent?, format?, found?);
                Ok((prove(sent).await?, format, found))
            };
            match opened.await {
                Ok((sent, format, found)) => Ok((sent, session, format, found)),
                Err(error) => {
                    // Of no use, and the next attempt opens another: not left to its ttl.
                    runtime.spawn("close", Box::pin(async move { drop(session.close().await) }));
                    Err(error)
                }
            }
        };
        tokio::pin!(opening);
        let deadline = self.opening_deadline();
        let (sent, session, format, found) = loop {
            let control = tokio::select! {
                biased;
                opened = &mut opening => break opened?,
                control = self.wait(Some(deadline)) => control,
            };
            if self.closing.is_some() {
                return Ok(None);
            }
            if control.is_none() && self.now() >= deadline {
                return Err(self.too_late());
            }
        };
        self.settings.written = None;
        if self.epoch == 0 {
            self.shared.adopt(format.lineage);
        } else {
            self.shared.observe(format.lineage);
        }
        self.epoch += 1;
        self.sessions.push(session.id().clone());
        let forgotten = self.sessions.len().saturating_sub(KNOWN_SESSIONS);
        self.sessions.drain(..forgotten);
        Ok(Some((self.keepalive(sent, session, format), found)))
    }

    /// When the present attempt has to have a session.
    fn opening_deadline(&self) -> Instant {
        let deadline = self.now() + self.settings.connect_timeout;
        if self.connected.is_some() { deadline.min(self.give_up) } else { deadline }
    }

    /// There is no session in time. The backend may have said why the attempts failed that it repeats.
    fn too_late(&self) -> Error {
        let timeout = self.settings.connect_timeout;
        let failure = self.request.take_failure().or_else(|| {
            let written = self.settings.written.as_ref()?;
            Some(of_written(written.take_failure()?, &self.request.namespace, &written.namespace))
        });
        match failure {
            Some(failure) => {
                let reason = format!("{}; given up after {timeout:?}", failure.reason());
                failure.because(reason)
            }
            None => Error::new(ErrorKind::Unavailable, "open a session")
                .because(format_args!("no answer in {timeout:?}; can the server be reached?")),
        }
    }

    fn keepalive(&self, sent: Instant, session: Arc<dyn Session>, format: Format) -> Keepalive {
        let granted = session.ttl();
        let validity = granted.map(|ttl| Validity::new(ttl, self.shared.capabilities().validity_per_mille));
        let schedule = validity.map(|validity| Schedule::new(validity, sent));
        // An observer holds nothing that could be lost.
        let until = schedule.as_ref().map_or(Instant::from_nanos(u64::MAX), Schedule::deadline);
        let runtime = Arc::clone(self.shared.runtime());
        let life = Lifetime::new(session, runtime, self.epoch, format, until);
        Keepalive::new(life, schedule, validity)
    }
}

/// Refuses to connect while there is anything in the namespace `written`, which the setting of our
/// namespace spells with something around the name.
///
/// A release that took such a setting as it is may still run there. Its processes and this one would
/// not see each other, and each side would elect a leader.
async fn refuse_if_used(
    backend: &dyn Backend,
    namespace: &Name,
    observer: SessionRequest,
) -> Result<(), Error> {
    let SessionRequest { namespace: written, runtime, .. } = &observer;
    let used = async {
        let session = backend.open_session(observer.clone()).await?;
        // What failed on the way here is not the cause of a later timeout.
        drop(observer.take_failure());
        let used = format::is_used(&*session).await;
        runtime.spawn("close", Box::pin(async move { drop(session.close().await) }));
        used
    };
    match used.await {
        Ok(false) => Ok(()),
        // With these credentials nothing was ever written there. If they are wrong altogether, opening
        // the session itself tells so.
        Err(error) if error.kind() == ErrorKind::Denied => Ok(()),
        Err(error) if !matches!(error.kind(), ErrorKind::Incompatible | ErrorKind::Corrupt) => {
            Err(of_written(error, namespace, written))
        }
        Ok(true) | Err(_) => Err(Error::new(ErrorKind::InvalidInput, "connect to the namespace")
            .on(format_args!("{:?}", namespace.as_str()))
            .because(format_args!(
                "its setting says {0:?}, and the store has a namespace of exactly that name, which older \
                 processes may still use; to go on in {1:?}, stop them and correct the setting; to keep \
                 the old one, name it in code, by `namespace({0:?})`",
                written.as_str(),
                namespace.as_str()
            ))),
    }
}

/// Adds both names to a failure to look into `written`. A store that older processes use may let no newer one in.
fn of_written(error: Error, namespace: &Name, written: &Name) -> Error {
    let reason = format!(
        "the setting of the namespace {:?} says {:?}, which has to be unused and cannot be read: {}",
        namespace.as_str(),
        written.as_str(),
        error.reason()
    );
    error.because(reason)
}

/// A session that took long to open has used up much of its validity, which counts from when it was asked for: it proves its life once more before it is used. Returns
/// from when on it is valid.
async fn prove_if_late(
    session: &dyn Session,
    runtime: &dyn Runtime,
    sent: Instant,
    validity_per_mille: u32,
) -> Result<Instant, Error> {
    let now = runtime.now();
    let half = |ttl| Validity::new(ttl, validity_per_mille).patience();
    let is_late = session.ttl().is_some_and(|ttl| now >= sent + half(ttl));
    if !is_late {
        return Ok(sent);
    }
    session.renew().await?;
    Ok(now)
}
