//! The fence of a grant, as text for another process.

use std::fmt;
use std::str::FromStr;

use bytes::Bytes;

use crate::codec::{Reader, Writer};
use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Name};
use crate::setting::trimmed;
use crate::spi::{Guard, Revision, Stamp, Txn};

/// The start of a fence's text. The digit is the version of the format.
const PREFIX: &str = "fence1-";
/// The kinds of conditions in that text.
const HELD: u64 = 0;
const UNCHANGED: u64 = 1;
const TERM: u64 = 2;

/// Lets another process write on condition that a grant is still held.
///
/// Its text has only letters, digits and a hyphen, so it fits into an environment variable or a
/// header. It is not secret. It is meaningful only in the same namespace of the same store.
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let backend = Arc::new(MemoryBackend::new());
/// # let node = Coordinator::builder(backend).node("node-1").connect().await?;
/// use ha::{Fence, store::Txn};
///
/// let guard = node.mutex("deploy")?.acquire().await?;
/// let text = guard.to_fence().to_string();
///
/// // In the other process:
/// let fence: Fence = text.parse()?;
/// let write = Txn::new().create(node.store().collection("releases")?.key("latest")?, "17");
/// assert!(node.store().commit(fence.guard(write)).await?.is_committed());
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fence(pub(crate) Vec<Condition>);

/// One precondition of a fence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Condition {
    Guard(Guard),
    /// An entry exists at this key, which names one term. Its leader creates it again if the store loses it.
    ///
    /// Earlier releases and PostgreSQL's `check_fence` take the text for [`Guard::Unchanged`], which is
    /// stricter.
    Term(Stamp),
}

impl Condition {
    fn to_guard(&self) -> Guard {
        match self {
            Self::Guard(guard) => guard.clone(),
            Self::Term(stamp) => Guard::Present(stamp.key().clone()),
        }
    }
}

impl Fence {
    /// Adds the guards that [`Grant::fence`](crate::Grant::fence) adds.
    pub fn guard(&self, txn: Txn) -> Txn {
        self.0.iter().map(Condition::to_guard).fold(txn, Txn::guard)
    }

    /// Combines two fences into one that holds only while both hold.
    #[must_use]
    pub fn and(mut self, other: Self) -> Self {
        self.0.extend(other.0);
        self
    }
}

impl fmt::Display for Fence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut out = Writer::default();
        // The count comes first, so that a truncated text cannot pass for a weaker fence.
        out.number(self.0.len() as u64);
        for condition in &self.0 {
            let (kind, stamp) = match condition {
                Condition::Guard(Guard::Held(stamp)) => (HELD, stamp),
                Condition::Guard(Guard::Unchanged(stamp)) => (UNCHANGED, stamp),
                Condition::Term(stamp) => (TERM, stamp),
                // Grants have no other guards.
                Condition::Guard(Guard::Absent(_) | Guard::Present(_)) => continue,
            };
            let segments = stamp.key().collection().segments();
            out.number(kind);
            out.number(segments.len() as u64);
            segments.iter().chain([stamp.key().name()]).for_each(|name| out.bytes(name.as_str().as_bytes()));
            out.number(stamp.created().as_u64());
            out.number(stamp.modified().as_u64());
            out.bytes(stamp.detail());
        }
        write!(f, "{PREFIX}{}", hex::encode(out.finish()))
    }
}

impl FromStr for Fence {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        read(&trimmed(text).to_ascii_lowercase()).ok_or_else(|| {
            Error::new(ErrorKind::InvalidInput, "read fence")
                .on(format_args!("\"{text:.40}\""))
                .because(format_args!("it is not the whole text of a fence, which begins with \"{PREFIX}\""))
        })
    }
}

fn read(text: &str) -> Option<Fence> {
    let bytes = hex::decode(text.strip_prefix(PREFIX)?).ok()?;
    let mut from = Reader::new(&bytes);
    let guards: Vec<Condition> =
        (0..from.number()?).map(|_| read_precondition(&mut from)).collect::<Option<_>>()?;
    (from.is_empty() && !guards.is_empty()).then_some(Fence(guards))
}

fn read_precondition(from: &mut Reader<'_>) -> Option<Condition> {
    let kind = from.number()?;
    let count = from.number()?;
    let mut text = || std::str::from_utf8(from.bytes()?).ok();
    let segments: Vec<&str> = (0..count).map(|_| text()).collect::<Option<_>>()?;
    let key = Collection::parse(&segments).ok()?.key(Name::parse(text()?).ok()?);
    let created = Revision::new(from.number()?);
    let modified = Revision::new(from.number()?);
    let stamp = Stamp::new(key, created, modified, Bytes::copy_from_slice(from.bytes()?));
    Some(match kind {
        HELD => Condition::Guard(Guard::Held(stamp)),
        TERM => Condition::Term(stamp),
        _ => Condition::Guard(Guard::Unchanged(stamp)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fence() -> Fence {
        let key = Collection::parse(&["lock", "a/ü\n"]).unwrap().key(Name::internal("s-1"));
        let stamp = Stamp::new(key, Revision::new(7), Revision::new(u64::MAX), Bytes::from_static(b"\0\xff"));
        let guards = [Guard::Unchanged(stamp.clone()), Guard::Held(stamp.clone())];
        Fence(guards.map(Condition::Guard).into_iter().chain([Condition::Term(stamp)]).collect())
    }

    #[test]
    fn the_text_is_read_back_as_people_pass_it_on() {
        let text = fence().to_string();
        for text in [format!(" {text}\r\n"), text.to_uppercase(), text] {
            assert_eq!(text.parse::<Fence>().unwrap(), fence());
        }
    }

    #[test]
    fn a_text_that_was_cut_or_guards_nothing_is_refused() {
        let text = fence().to_string();
        for length in 0..text.len() {
            assert!(text[..length].parse::<Fence>().is_err(), "{length}");
        }
        assert!("fence1-00".parse::<Fence>().is_err());
        assert!("fence1-0ü".parse::<Fence>().is_err());
    }
}
