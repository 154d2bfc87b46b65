//! The note that a holder leaves for operators.

use std::sync::Arc;

use crate::error::{Error, ErrorKind};

/// The longest note, in bytes. It is small because every waiter of a lock reads the entry that
/// contains it.
const BYTES_MAX: usize = 1_024;

/// An optional text that is short enough to be stored with a grant.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Note(Option<Arc<str>>);

impl Note {
    pub(crate) fn parse(text: &str) -> Result<Self, Error> {
        if text.len() > BYTES_MAX {
            return Err(Error::new(ErrorKind::TooLarge, "set note")
                .because(format_args!("it has {} bytes, at most {BYTES_MAX} are allowed", text.len())));
        }
        Ok(Self((!text.is_empty()).then(|| text.into())))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    pub(crate) fn to_text(&self) -> Option<String> {
        self.0.as_deref().map(str::to_owned)
    }
}
