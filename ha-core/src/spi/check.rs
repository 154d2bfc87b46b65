//! Checks of a transaction that all backends share.

#![expect(clippy::disallowed_types, reason = "the keys are only counted, in no order")]

use std::collections::HashSet;
use std::fmt;

use crate::error::{Error, ErrorKind};
use crate::lineage::Lineage;
use crate::names::Key;
use crate::spi::{Capabilities, Guard, Operation, Txn};

impl Txn {
    /// Rejects a transaction that is invalid on every backend, or that exceeds `capabilities`. This
    /// is the first step of every [`commit`](super::Session::commit).
    ///
    /// # Errors
    /// * `TooLarge` for too many guards or operations, or for a value that is too long.
    /// * `InvalidInput` for two operations on one key, or for two session-owned creations in one
    ///   collection.
    /// * `Unsupported` for a take if the capabilities do not include takes.
    pub fn check(&self, capabilities: &Capabilities) -> Result<(), Error> {
        let (guards, operations) =
            (self.guards().iter().map(Guard::key), self.operations().iter().map(Operation::key));
        if guards.len() + operations.len() > capabilities.operations_max {
            let count = guards.chain(operations).collect::<HashSet<&Key>>().len();
            if count > capabilities.operations_max {
                return Err(Error::new(ErrorKind::TooLarge, "commit").because(format_args!(
                    "the guards and operations of one transaction name {count} entries, at most {} fit; \
                     split it",
                    capabilities.operations_max
                )));
            }
        }
        if self.choice().is_some() && !capabilities.takes {
            return Err(Error::new(ErrorKind::Unsupported, "commit").because(format_args!(
                "a {} store does not choose what is taken; read the ready items, then claim them",
                capabilities.backend
            )));
        }
        for operation in self.operations() {
            let (Operation::Create { value, .. } | Operation::Update { value, .. }) = operation else {
                continue;
            };
            if value.len() > capabilities.value_bytes_max {
                return Err(Error::new(ErrorKind::TooLarge, "commit").on(operation.key()).because(
                    format_args!(
                        "a value of {} bytes, at most {} fit",
                        value.len(),
                        capabilities.value_bytes_max
                    ),
                ));
            }
        }
        if self.operations().len() > 1 {
            refuse_ambiguity(self.operations())?;
        }
        Ok(())
    }
}

fn refuse_ambiguity(operations: &[Operation]) -> Result<(), Error> {
    let refuse = |subject: &dyn fmt::Display, reason: &str| {
        Err(Error::new(ErrorKind::InvalidInput, "commit").on(subject).because(reason))
    };
    let mut keys: HashSet<&Key> = HashSet::with_capacity(operations.len());
    if let Some(twice) = operations.iter().map(Operation::key).find(|key| !keys.insert(key)) {
        return refuse(twice, "two operations of one transaction change it; use two transactions");
    }
    let is_owned = |operation: &&Operation| matches!(operation, Operation::Create { owned: true, .. });
    let mut collections: Vec<_> =
        operations.iter().filter(is_owned).map(|operation| operation.key().collection()).collect();
    collections.sort_unstable();
    if let Some(pair) = collections.windows(2).find(|pair| pair[0] == pair[1]) {
        return refuse(
            pair[0],
            "one transaction creates two session-owned entries in it, which would be of the same age; \
             use two transactions",
        );
    }
    Ok(())
}

impl Lineage {
    /// Rejects a transaction that was [asked in](Txn::asked_in) an earlier generation than this
    /// one.
    ///
    /// Guards cannot catch this, because a rollback may have restored the entries that they
    /// compare. A frozen process or a delayed request would then go on as if nothing had been lost.
    /// It would use numbers that are below the lost ones.
    ///
    /// # Errors
    /// `Recovering`, which carries [this lineage](Error::lineage). Nothing was applied.
    pub fn admit(&self, txn: &Txn) -> Result<(), Error> {
        match txn.history() {
            Some(history) if history < self.generation() => Err(Error::new(ErrorKind::Recovering, "commit")
                .because(
                    "the store has gone back to an older state since this was asked for; \
                     read again, then retry",
                )
                .with_lineage(*self)),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Lineage;
    use crate::error::{Effect, ErrorKind};
    use crate::spi::Txn;

    #[test]
    fn a_history_takes_what_was_asked_for_in_it_and_in_none() {
        let lineage = Lineage::new(7);
        lineage.admit(&Txn::new()).unwrap();
        lineage.admit(&Txn::new().asked_in(lineage)).unwrap();
        lineage.admit(&Txn::new().asked_in(Lineage::new(8))).unwrap();
        let error = lineage.admit(&Txn::new().asked_in(Lineage::new(6))).unwrap_err();
        assert_eq!((error.kind(), error.effect()), (ErrorKind::Recovering, Effect::NotApplied));
        assert_eq!(error.lineage(), Some(lineage));
    }
}
