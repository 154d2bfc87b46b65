//! Sends requests to Tiny, and checks each response for a lost session or a rollback of the store.

use std::io;

use ha_core::backend::{EndReason, OpSlots, Retry, RollbackState, SessionContext, lock};
use ha_core::runtime::within;
use ha_core::spi::{Lineage, Name, SessionId, SessionRequest};
use ha_core::{Error, ErrorKind};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;

use crate::TinyBackend;
use crate::wire::{Answer, Command, Reply, Request, WATCH_FOR};

#[derive(Debug)]
pub(crate) struct TinySession {
    pub(crate) backend: TinyBackend,
    pub(crate) context: SessionContext,
    pub(crate) namespace: Name,
    pub(crate) slots: OpSlots,
    /// The generation in which the session was opened. A later generation ends the session.
    generation: u64,
}

impl TinySession {
    /// Makes one attempt. If the reply is lost, the session owns nothing and expires with its ttl.
    pub(crate) async fn open(backend: TinyBackend, request: SessionRequest) -> Result<Self, Error> {
        let SessionRequest { namespace, node, ttl, runtime, .. } = request;
        let id = format!("{:016x}{:016x}", runtime.random(), runtime.random());
        let context =
            SessionContext::new(SessionId::parse(&id)?, ttl, runtime).with_attempt_timeout(backend.timeout);
        let generation = lock(&backend.rollback).generation();
        let session = Self { backend, context, namespace, slots: OpSlots::new(0..=63), generation };
        if let Some(ttl) = ttl {
            lock(&session.backend.rollback).expect_ttl(ttl);
            let command = Command::Open { id, node: node.as_str().to_owned(), ttl };
            session.exchange("open a session", Request { session: None, command }).await?;
        }
        Ok(session)
    }

    pub(crate) fn history(&self) -> Lineage {
        lock(&self.backend.rollback).lineage(self.context.now())
    }

    /// Sends `command` once. After `Unavailable` the store may have run it, or may still do so.
    pub(crate) async fn call(&self, operation: &'static str, command: Command) -> Result<Answer, Error> {
        let session = self.context.ttl().map(|_| self.context.id().to_string());
        let answer = self.exchange(operation, Request { session, command }).await?;
        if matches!(answer.reply, Reply::NoSession) {
            self.context.end().set(EndReason::Lost);
            return Err(EndReason::Lost.error(operation));
        }
        Ok(answer)
    }

    /// Sends an idempotent `command`, and retries until it is answered.
    pub(crate) async fn ask(&self, operation: &'static str, command: Command) -> Result<Answer, Error> {
        let mut retry = Retry::new(&self.context, operation);
        loop {
            match self.call(operation, command.clone()).await {
                Ok(answer) => return Ok(answer),
                Err(error) => retry.if_unavailable(error).await?,
            }
        }
    }

    async fn exchange(&self, operation: &'static str, request: Request) -> Result<Answer, Error> {
        let before = *lock(&self.backend.rollback);
        let is_watch = matches!(request.command, Command::Watch { .. });
        let limit = if is_watch { self.backend.timeout + WATCH_FOR } else { self.backend.timeout };
        let answer = within(&**self.context.runtime(), limit, self.transmit(&request)).await;
        let answer = answer.unwrap_or_else(|| Err(io::ErrorKind::TimedOut.into())).map_err(|error| {
            Error::new(ErrorKind::Unavailable, operation)
                .on(self.backend.socket.display())
                .because("the store did not answer; see whether it runs")
                .with_source(error)
        })?;
        if self.continues_history(before, answer.revision) {
            return Ok(answer);
        }
        self.context.end().set(EndReason::RolledBack);
        Err(EndReason::RolledBack.error(operation))
    }

    /// A response must not be older than the state known `before` its request was sent.
    fn continues_history(&self, before: RollbackState, revision: u64) -> bool {
        let mut rollback = lock(&self.backend.rollback);
        if rollback.generation() != self.generation {
            return false;
        }
        if revision < before.revision() {
            rollback.roll_back(revision, self.context.now());
            return false;
        }
        rollback.saw(revision);
        true
    }

    async fn transmit(&self, request: &Request) -> io::Result<Answer> {
        let (mut stream, mut answer) = (UnixStream::connect(&self.backend.socket).await?, Vec::new());
        stream.write_all((serde_json::to_string(request)? + "\n").as_bytes()).await?;
        stream.read_to_end(&mut answer).await?;
        Ok(serde_json::from_slice(&answer)?)
    }
}

/// The error for a reply that does not match its command.
pub(crate) fn unexpected(operation: &'static str) -> Error {
    Error::new(ErrorKind::Incompatible, operation).because("the server is no Tiny; check the url")
}
