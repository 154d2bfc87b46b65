//! `hactl work-set cancel` and `postpone`.

use std::cell::Cell;
use std::time::Duration;

use ha::work_set::{Cancelled, Postponed, Status};
use serde_json::json;

use super::{Set, state_of, warn_if_absent};
use crate::failure::{Cause, Failure, Result};
use crate::operate::{Operator, halfway};

#[derive(Debug, clap::Args)]
pub(crate) struct Items {
    #[command(flatten)]
    set: Set,
    #[arg(required = true)]
    ids: Vec<String>,
}

/// The state in which a change found the item.
enum Found {
    Changed,
    TooLate(Status),
    NoSuchItem,
}

impl Items {
    pub(super) async fn cancel(&self, operator: &Operator) -> Result<()> {
        let work = self.set.open(operator)?;
        self.change(operator, "cancelled", async |id| {
            Ok(match operator.settings.write(work.cancel(id)).await? {
                found if found.is_applied() => Found::Changed,
                Cancelled::TooLate(status) => Found::TooLate(status),
                _ => Found::NoSuchItem,
            })
        })
        .await
    }

    pub(super) async fn postpone(&self, operator: &Operator, delay: Duration) -> Result<()> {
        let work = self.set.open(operator)?;
        self.change(operator, "postponed", async |id| {
            Ok(match operator.settings.write(work.postpone(id, delay)).await? {
                Postponed::Applied => Found::Changed,
                Postponed::TooLate(status) => Found::TooLate(status),
                _ => Found::NoSuchItem,
            })
        })
        .await
    }

    /// Changes every item that can be changed, and then fails if any could not.
    async fn change(
        &self,
        operator: &Operator,
        word: &str,
        change: impl AsyncFn(&str) -> Result<Found>,
    ) -> Result<()> {
        warn_if_absent(&operator.settings, &operator.node, &self.set.set).await;
        let count = Cell::new(0);
        let mut unchanged = Vec::new();
        let mut complaints = Vec::new();
        let steps = async {
            for id in &self.ids {
                let (state, complaint) = match change(id).await? {
                    Found::Changed => {
                        count.set(count.get() + 1);
                        continue;
                    }
                    Found::TooLate(status) => {
                        (Some(state_of(&status)), format!("is already {}", state_of(&status)))
                    }
                    Found::NoSuchItem => (None, format!("is not in {:?}", self.set.set)),
                };
                unchanged.push(json!({ "id": id, "state": state }));
                complaints.push(format!("{id:?} {complaint}"));
            }
            Ok(())
        };
        halfway::report(steps, || format!("{} {word} items", count.get())).await?;
        let count = count.get();
        operator.show(json!({ word: count, "unchanged": unchanged }), format_args!("{count} {word}"))?;
        if complaints.is_empty() {
            return Ok(());
        }
        Err(Failure::new(Cause::No, format_args!("not {word}: {}", complaints.join(", "))))
    }
}
