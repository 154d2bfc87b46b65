//! The wall clock of the leader. A server tells no time, but the leader puts it on each write.

use std::sync::Arc;
use std::time::Duration;

use ha_core::spi::ClockReading;

use super::{SessionInner, write_proof};
use crate::client::Queue;
use crate::error::Failure;

impl SessionInner {
    /// Writes the node that renewals write, and returns the time of that write.
    pub(crate) async fn read_clock(self: &Arc<Self>) -> Result<ClockReading, Failure> {
        let connection = self.verified().await?;
        let Some(written) = write_proof(&connection, &self.marker, &self.history.path, Queue::Urgent).await?
        else {
            return Err(self.lose_marker());
        };
        self.history.count_proof();
        // The upper half of a transaction's number is the epoch, and each leader has its own.
        let epoch = (written.modified >> 32).to_be_bytes().to_vec();
        let millis = u64::try_from(written.modified_at).map_err(|_negative| Failure::incomplete())?;
        Ok(ClockReading::new(epoch, Duration::from_millis(millis), Duration::from_millis(1)))
    }
}
