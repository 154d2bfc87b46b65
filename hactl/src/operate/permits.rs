//! `hactl permits`: shows or changes how many callers a semaphore admits.

use ha::inspect::{LockInfo, LockKind, Share};
use ha::lock::Semaphore;
use ha::steer::Answer;
use serde_json::json;

use super::{Operator, steer};
use crate::failure::{Cause, Failure, Result};
use crate::output::or_none;
use crate::settings::name;

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    #[arg(value_parser = name)]
    semaphore: String,
    /// The number that overrides those of the callers; a lower one takes no permit away. Default:
    /// prints the number in force
    #[arg(group = "change", value_parser = permits)]
    number: Option<u32>,
    /// Removes the number, so that the callers' own applies again
    #[arg(long, group = "change")]
    reset: bool,
    /// Admits no further caller; holders keep their permits, and waiters their places
    #[arg(long, group = "change")]
    pause: bool,
    /// Ends a pause
    #[arg(long, group = "change")]
    resume: bool,
}

impl Options {
    pub(super) async fn run(self, operator: &Operator) -> Result<()> {
        let semaphore = &self.semaphore;
        let steering = operator.node.steer();
        let answer = if let Some(number) = self.number {
            self.restrict(operator, "--reset", steering.set_permits(semaphore, number)).await?
        } else if self.pause {
            self.restrict(operator, "--resume", steering.pause_semaphore(semaphore)).await?
        } else if self.reset {
            steering.reset_permits(semaphore).await?
        } else if self.resume {
            if self.read(operator).await.is_ok_and(|lock| lock.is_none_or(|lock| !lock.paused)) {
                tracing::warn!("{semaphore:?} is not paused");
            }
            steering.resume_semaphore(semaphore).await?
        } else {
            return self.show(operator).await;
        };
        steer::report(operator, answer)
    }

    async fn read(&self, operator: &Operator) -> Result<Option<LockInfo>> {
        Ok(operator.settings.read(operator.node.inspect().lock(&self.semaphore)).await?.found)
    }

    /// A `command` can come before the first use, so a name without users only gives a warning.
    async fn restrict(
        &self,
        operator: &Operator,
        undo: &str,
        command: impl Future<Output = std::result::Result<Answer, ha::Error>>,
    ) -> Result<Answer> {
        let semaphore = &self.semaphore;
        let before = self.read(operator).await;
        let answer = command.await?;
        if answer == Answer::Done
            && let Ok(before) = before
        {
            if before.as_ref().is_none_or(|lock| lock.holders.is_empty() && lock.waiters.is_empty()) {
                tracing::warn!(
                    "no node holds or waits for {semaphore:?} now; if the name is wrong, undo this with {undo}"
                );
            }
            if !self.pause && before.is_some_and(|lock| lock.paused) {
                tracing::warn!("{semaphore:?} stays paused; end that with --resume");
            }
        }
        Ok(answer)
    }

    /// The text is only the number, so that a script can use it.
    async fn show(&self, operator: &Operator) -> Result<()> {
        let semaphore = &self.semaphore;
        let refuse = |why| Failure::new(Cause::No, format_args!("{semaphore:?} {why}"));
        let Some(lock) = self.read(operator).await? else {
            return Err(refuse("has no caller now, and no number was set; only its callers know their own"));
        };
        let LockKind::Semaphore(permits) = lock.kind else {
            return Err(refuse("is in use as another kind of lock"));
        };
        let permits = (permits > 0).then_some(permits);
        let weight = |share: &Share| if let Share::Permits(weight) = share { u64::from(*weight) } else { 0 };
        let held: u64 = lock.holders.iter().map(|entry| weight(&entry.share)).sum();
        if lock.paused {
            tracing::warn!("{semaphore:?} is paused; end that with --resume");
        }
        let object = json!({
            "permits": permits, "permits_are_set": lock.permits_are_set, "paused": lock.paused, "held": held,
        });
        operator.show(object, or_none(permits))
    }
}

fn permits(text: &str) -> std::result::Result<u32, String> {
    let number = text.trim().parse().ok().filter(|number| (1..=Semaphore::MAX_PERMITS).contains(number));
    number.ok_or_else(|| {
        format!("a semaphore has 1 to {} permits; to admit no caller, use --pause", Semaphore::MAX_PERMITS)
    })
}
