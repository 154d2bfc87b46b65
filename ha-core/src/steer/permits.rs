//! The commands for a semaphore: its number of permits, and its pause.

use super::Answer::{self, Done, Refused};
use super::call::{Call, pauses};
use crate::error::Error;
use crate::lock::permits::{self, Adjustment, Setting};
use crate::visible::first_few;

/// The first protocol whose callers wait during a pause. Earlier ones fail.
const PAUSING_PROTOCOL: u32 = 3;

impl Call<'_> {
    pub(super) async fn adjust_permits(&self, adjustment: Adjustment) -> Result<Answer, Error> {
        if adjustment == Adjustment::Pause {
            let nodes = self.nodes_that_cannot_pause().await?;
            if !nodes.is_empty() {
                return Ok(Refused(format!(
                    "an earlier release, which cannot pause a semaphore, runs on {}; upgrade or stop those \
                     processes first",
                    first_few(&nodes)
                )));
            }
        }
        let mut backoff = pauses();
        let why = loop {
            match permits::adjust(&self.client, &self.name, adjustment).await? {
                Setting::Done => return Ok(Done),
                Setting::NoSemaphore => break "is in use as another kind of lock",
                Setting::Overtaken if self.has_time_after(&mut backoff).await => {}
                Setting::Overtaken => break "keeps getting other numbers from other processes",
            }
        };
        Ok(Refused(format!("{:?} {why}", self.name)))
    }

    /// Any process may use the semaphore next, so this does not look at its queue.
    async fn nodes_that_cannot_pause(&self) -> Result<Vec<String>, Error> {
        if !self.client.shared().capabilities().lists_collections {
            return Ok(Vec::new());
        }
        let reading = self.reading();
        let earlier = reading.processes().await?.iter().filter(|it| it.protocol < PAUSING_PROTOCOL);
        Ok(earlier.map(|process| process.node.clone()).collect())
    }
}
