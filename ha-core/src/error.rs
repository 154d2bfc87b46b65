//! The error type that the core and all backends share.

use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

use crate::lineage::Lineage;
use crate::time::Instant;
use crate::visible::Visible;

/// An error from an operation of the toolkit or of a backend.
///
/// An error says what was attempted ([`operation`](Self::operation)), on what
/// ([`subject`](Self::subject)), and why it failed. It also says whether anything changed
/// ([`effect`](Self::effect)). Code should match on [`kind`](Self::kind), because the message is
/// meant for people. No message contains a password.
///
/// | format | shows |
/// |---|---|
/// | `{}` | one sentence |
/// | `{:#}` | the same with its causes; a handler's [`Failure`](crate::Failure) stores this |
/// | `{:?}` | the same with its causes and its effect; `main` and `unwrap` print this |
/// | `{:#?}` | the fields, one per line |
///
/// Names and server messages in the text are [shortened and escaped](crate::spi::Visible), so that
/// they are safe to log.
#[derive(Clone)]
pub struct Error(Box<Inner>);

#[derive(Clone)]
struct Inner {
    kind: ErrorKind,
    effect: Effect,
    operation: Cow<'static, str>,
    subject: String,
    reason: String,
    until: Option<Instant>,
    lineage: Option<Lineage>,
    is_store_full: bool,
    source: Option<Arc<dyn std::error::Error + Send + Sync>>,
}

/// The class of an [`Error`], for decisions in code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[non_exhaustive]
pub enum ErrorKind {
    /// A name, duration, size or URL is invalid. Nothing was sent.
    InvalidInput,
    /// The backend or the deployment does not support the operation. Nothing was sent.
    Unsupported,
    /// The collection belongs to another kind of recipe.
    TypeMismatch,
    /// A live process uses the same node name, or the session of a dead one is slow to expire.
    DuplicateNode,
    /// The caller's timeout has elapsed.
    Timeout,
    /// The backend is unreachable. The operation was not applied and will not be, unless the effect
    /// is [`Effect::Unknown`].
    Unavailable,
    /// The store may have lost grants, and holds back new ones until [`Error::until`]. Nothing was
    /// done, unless the effect is [`Effect::Unknown`].
    Recovering,
    /// The session has ended. Everything that it owned is deleted or about to be.
    SessionLost,
    /// The backend refused the credentials or the permission.
    Denied,
    /// A value, a name or a transaction is larger than the backend accepts. Nothing was sent.
    TooLarge,
    /// The coordinator was shut down, or the handle's owner is gone.
    Closed,
    /// This release does not support the stored format or the peer's version.
    Incompatible,
    /// Stored data cannot be decoded.
    Corrupt,
    /// The target cannot be deleted, because processes use it or it contains work.
    InUse,
    /// The service's own server, which [`serve`](crate::Coordinator::serve) runs, has failed.
    ServerFailed,
}

/// Whether a failed operation changed the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Effect {
    /// The operation was not applied, and will not be applied later.
    NotApplied,
    /// The operation may have been applied, in whole or in part. The session was lost or the store
    /// rolled back between a write and its answer, or a sequence of requests failed midway.
    Unknown,
}

impl Error {
    /// An error of `kind` in `operation` (a verb and its object, such as `"acquire mutex"`), with
    /// effect [`Effect::NotApplied`].
    pub fn new(kind: ErrorKind, operation: impl Into<Cow<'static, str>>) -> Self {
        Self(Box::new(Inner {
            kind,
            effect: Effect::NotApplied,
            operation: operation.into(),
            subject: String::new(),
            reason: String::new(),
            until: None,
            lineage: None,
            is_store_full: false,
            source: None,
        }))
    }

    /// Sets the subject of the operation: a lock, a key, an address without its password.
    #[must_use]
    pub fn on(mut self, subject: impl fmt::Display) -> Self {
        self.0.subject = Visible(subject).to_string();
        self
    }

    /// Sets the reason: why the operation failed and what to do about it.
    #[must_use]
    pub fn because(mut self, reason: impl fmt::Display) -> Self {
        self.0.reason = Visible(reason).to_string();
        self
    }

    /// Sets whether the operation may have been applied.
    #[must_use]
    pub fn with_effect(mut self, effect: Effect) -> Self {
        self.0.effect = effect;
        self
    }

    /// Sets the instant until which the backend holds back new grants.
    #[doc(hidden)]
    #[must_use]
    pub fn with_until(mut self, until: Instant) -> Self {
        self.0.until = Some(until);
        self
    }

    /// Attaches the current generation of the store, which the caller may not know yet. It also
    /// sets [`until`](Self::until) to the end of the hold.
    #[doc(hidden)]
    #[must_use]
    pub fn with_lineage(mut self, lineage: Lineage) -> Self {
        self.0.lineage = Some(lineage);
        self.0.until = lineage.hold_until();
        self
    }

    /// Sets whether the store has refused the request for lack of space. A recipe then reports a
    /// stall without waiting for a ttl, and a work-set deletes its expired items.
    #[doc(hidden)]
    #[must_use]
    pub fn with_store_full(mut self, is_full: bool) -> Self {
        self.0.is_store_full = is_full;
        self
    }

    /// Attaches the native error as the source.
    #[must_use]
    pub fn with_source(mut self, source: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> Self {
        self.0.source = Some(Arc::from(source.into()));
        self
    }

    /// The class of the error.
    #[must_use]
    pub fn kind(&self) -> ErrorKind {
        self.0.kind
    }

    /// Whether the operation may have changed the store.
    #[must_use]
    pub fn effect(&self) -> Effect {
        self.0.effect
    }

    /// The operation that was attempted.
    #[must_use]
    pub fn operation(&self) -> &str {
        &self.0.operation
    }

    /// The subject of the operation. It is empty if there is only one possible subject.
    #[must_use]
    pub fn subject(&self) -> &str {
        &self.0.subject
    }

    /// Why the operation failed and what to do about it. It is empty if the kind explains enough.
    #[must_use]
    pub fn reason(&self) -> &str {
        &self.0.reason
    }

    /// Whether TLS has rejected the certificate of a server.
    pub(crate) fn is_of_rejected_certificate(&self) -> bool {
        self.reason().contains("invalid peer certificate")
    }

    /// For [`ErrorKind::Recovering`], the local instant from which a retry can succeed.
    #[must_use]
    pub fn until(&self) -> Option<Instant> {
        self.0.until
    }

    /// The generation of the store and its hold, if the error carries them.
    #[doc(hidden)]
    #[must_use]
    pub fn lineage(&self) -> Option<Lineage> {
        self.0.lineage
    }

    /// Whether the store has refused the request for lack of space. The kind of such an error
    /// depends on the backend.
    #[must_use]
    pub fn is_store_full(&self) -> bool {
        self.0.is_store_full
    }

    /// Whether the same call can succeed later, because the backend was unreachable or recovering.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(self.kind(), ErrorKind::Unavailable | ErrorKind::Recovering)
    }

    /// Copies the error for a second caller that waits for the same result. The copy has the text
    /// of the source, but not the source itself.
    pub(crate) fn duplicate(&self) -> Self {
        let inner = &self.0;
        let reason = match &inner.source {
            Some(source) if inner.reason.is_empty() => Visible(source).to_string(),
            Some(source) => format!("{}: {}", inner.reason, Visible(source)),
            None => inner.reason.clone(),
        };
        let reason = append_causes(reason, ": ", causes_of(self).skip(1).map(Visible));
        Self(Box::new(Inner {
            kind: inner.kind,
            effect: inner.effect,
            operation: inner.operation.clone(),
            subject: inner.subject.clone(),
            reason,
            until: inner.until,
            lineage: inner.lineage,
            is_store_full: inner.is_store_full,
            source: None,
        }))
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Inner { operation, subject, kind, reason, .. } = &*self.0;
        let before_subject = if subject.is_empty() { "" } else { " " };
        let before_reason = if reason.is_empty() { "" } else { ", " };
        let mut text = format!("cannot {operation}{before_subject}{subject}: {kind}{before_reason}{reason}");
        if f.alternate() {
            text = append_causes(text, ": ", causes_of(self).map(Visible));
        }
        f.write_str(&text)
    }
}

impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if f.alternate() {
            let inner = &self.0;
            let source = inner.source.as_ref().map(|source| Visible(format!("{source:?}")).to_string());
            return f
                .debug_struct("Error")
                .field("kind", &inner.kind)
                .field("effect", &inner.effect)
                .field("operation", &inner.operation)
                .field("subject", &format_args!("{}", inner.subject))
                .field("reason", &format_args!("{}", inner.reason))
                .field("source", &format_args!("{}", source.as_deref().unwrap_or("None")))
                .finish_non_exhaustive();
        }
        let mut told = self.to_string();
        if self.effect() == Effect::Unknown {
            told.push_str("; it may still have been applied");
        }
        f.write_str(&append_causes(told, "; caused by: ", causes_of(self).map(Visible)))
    }
}

impl std::error::Error for Error {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        self.0.source.as_deref().map(|source| source as _)
    }
}

impl fmt::Display for ErrorKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::InvalidInput => "invalid input",
            Self::Unsupported => "not supported",
            Self::TypeMismatch => "used as another kind",
            Self::DuplicateNode => "node name already in use",
            Self::Timeout => "timed out",
            Self::Unavailable => "backend unavailable",
            Self::Recovering => "backend recovering",
            Self::SessionLost => "session lost",
            Self::Denied => "denied",
            Self::TooLarge => "too large",
            Self::Closed => "closed",
            Self::Incompatible => "incompatible version",
            Self::Corrupt => "corrupt data",
            Self::InUse => "in use",
            Self::ServerFailed => "server failed",
        })
    }
}

/// How many causes of an error are read. They can form a cycle.
pub(crate) const CAUSES_MAX: usize = 32;

/// The causes of `error`, the nearest first.
pub(crate) fn causes_of(error: &dyn std::error::Error) -> impl Iterator<Item = &dyn std::error::Error> {
    std::iter::successors(error.source(), |error| error.source()).take(CAUSES_MAX).map(|cause| cause as _)
}

/// Appends each of `causes` that `text` does not contain yet. Many errors repeat their cause.
pub(crate) fn append_causes(
    text: String,
    separator: &str,
    causes: impl Iterator<Item: fmt::Display>,
) -> String {
    causes.map(|cause| cause.to_string()).fold(text, |text, cause| {
        if text.contains(&cause) { text } else { format!("{text}{separator}{cause}") }
    })
}

#[cfg(test)]
mod tests {
    use super::{Effect, Error, ErrorKind};

    #[test]
    fn message_names_operation_subject_kind_and_remedy() {
        let error =
            Error::new(ErrorKind::Timeout, "acquire mutex").on("\"deploy\"").because("waited 5s; raise it");
        assert_eq!(error.to_string(), "cannot acquire mutex \"deploy\": timed out, waited 5s; raise it");
        assert_eq!(error.effect(), Effect::NotApplied);
    }

    #[test]
    fn what_main_prints_is_the_sentence_with_each_cause_once() {
        let refused = std::io::Error::other("connection refused");
        let native = Error::new(ErrorKind::Unavailable, "reach 10.0.0.1").with_source(refused);
        let error = Error::new(ErrorKind::Unavailable, "open a session")
            .because("connection refused")
            .with_source(native)
            .with_effect(Effect::Unknown);
        assert_eq!(
            format!("{error:?}"),
            "cannot open a session: backend unavailable, connection refused; \
             it may still have been applied; caused by: cannot reach 10.0.0.1: backend unavailable"
        );
        assert!(format!("{error:#?}").contains("kind: Unavailable"), "the alternate format shows the fields");
    }

    #[test]
    fn names_and_texts_of_servers_forge_no_line_of_a_log_and_clear_no_screen() {
        let error = Error::new(ErrorKind::Denied, "acquire mutex")
            .on("a\nERROR all is lost")
            .because("no\r\u{1b}[2J")
            .with_source("\u{9b}2J");
        for shown in [error.to_string(), format!("{error:?}"), format!("{error:#?}").replace('\n', "")] {
            assert!(!shown.contains(char::is_control), "{shown:?}");
            assert!(shown.contains("a\\nERROR all is lost"), "{shown}");
        }
    }

    #[test]
    fn duplicate_keeps_the_kind_and_the_text_of_the_source() {
        let error =
            Error::new(ErrorKind::Denied, "renew").with_source("token expired").with_effect(Effect::Unknown);
        let again = error.duplicate();
        assert_eq!((again.kind(), again.effect()), (ErrorKind::Denied, Effect::Unknown));
        assert!(again.to_string().contains("token expired"));
        let deep = Error::new(ErrorKind::Unavailable, "open a session").with_source(error);
        assert!(deep.duplicate().to_string().contains("token expired"));
    }
}
