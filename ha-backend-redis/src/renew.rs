//! Renewals: proof of life to the primary, and to the replicas that it takes, on a connection of their own.

use ha_core::Error;
use ha_core::backend::EndReason;
use ha_core::spi::Renewal;

use crate::answer::Status;
use crate::clock::micros;
use crate::link::Link;
use crate::scripts::{Call, Script};

const RENEW: &str = "renew the session";

/// A connection that has just broken says nothing about the server: it is tried once more on a new one.
const RENEW_ATTEMPTS: usize = 2;

impl Link {
    /// Renews once. All of it is sent after the call, so that the answer proves life from the call on.
    ///
    /// A copy that arrives late puts the end of the session off, by a ttl at most, and proves nothing to anybody.
    pub(crate) async fn renew(&self) -> Result<Renewal, Error> {
        let ttl = self.context.require_ttl(RENEW)?;
        let mut call = Call::new(Script::Renew, self.session()).with(micros(ttl).to_string());
        let upkeep = self.add_upkeep(&mut call);
        let limit = self.config().timeout.min(ttl / 4);
        let mut attempt = 1;
        loop {
            let answered = match self.renewals.live(&self.server).await {
                Ok(live) => self.prove(&live, &call, limit).await,
                Err(failure) => Err(failure),
            };
            self.context.end().check(RENEW)?;
            match answered {
                Ok(answer) if answer.status == Status::Done => {
                    upkeep.inspect(|upkeep| self.hub.kept(upkeep, answer.kept(), self.now()));
                    return Ok(Renewal::new(self.lineage()));
                }
                Ok(_) => return Err(self.end(EndReason::Lost).error(RENEW)),
                Err(failure) if failure.is_transient() && attempt < RENEW_ATTEMPTS => attempt += 1,
                Err(failure) => return Err(failure.into_error(RENEW)),
            }
        }
    }
}
