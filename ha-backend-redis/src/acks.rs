//! Proof of life that a failover does not forget.
//!
//! A renewal that only the primary knows is worth nothing once another server takes its place: that one ends the session by what it knows, and gives what it held to others. So a renewal
//! counts when the replicas have it as well. A replica that is promoted stops following the old primary at that instant, so that whatever it acknowledged was sent before.

use std::time::Duration;

use redis::Value;

use crate::answer::{Answer, Status};
use crate::config::Acks;
use crate::failure::{Failure, FailureKind};
use crate::link::Link;
use crate::scripts::Call;
use crate::server::Live;

impl Link {
    /// Calls a script that renews or opens the session. Its answer counts once the replicas have it that it takes.
    pub(crate) async fn prove(&self, live: &Live, call: &Call, limit: Duration) -> Result<Answer, Failure> {
        // All of it is repeated: a `WAIT` covers only what was written before it.
        live.again_with_script(|| self.prove_if_loaded(live, call, limit)).await
    }

    async fn prove_if_loaded(&self, live: &Live, call: &Call, limit: Duration) -> Result<Answer, Failure> {
        let wanted = self.server.wanted_replicas(live);
        if wanted == 0 {
            // Both begin after the renewal was asked for: where the URL led to this server by then, no other one had begun.
            let (answer, limited, named) = tokio::join!(
                self.call_if_loaded(live, call, limit),
                self.server.check_replicas(live, limit),
                self.server.check_name(live, limit),
            );
            let answer = answer?;
            if answer.status == Status::Done {
                live.place().saw_replicas(answer.replicas(), self.now());
                limited.and(named)?;
            }
            return Ok(answer);
        }
        // Both go out together. The time that replicas get ends before our patience, so that their number is heard.
        let (count, wait) = (wanted.to_string(), (limit / 2).as_millis().max(1).to_string());
        let waiting: [&[u8]; 3] = [b"WAIT", count.as_bytes(), wait.as_bytes()];
        let (limited, answer, acknowledged, replication) = tokio::join!(
            self.server.check_replicas(live, limit),
            self.call_if_loaded(live, call, limit),
            self.server.send(live, &waiting, limit),
            self.server.send(live, &[b"INFO", b"replication"], limit),
        );
        let answer = answer?;
        if answer.status != Status::Done {
            return Ok(answer);
        }
        limited?;
        let (Value::Int(acknowledged), Value::BulkString(replication)) = (acknowledged?, replication?) else {
            return Err(crate::answer::strange("replicas are not counted"));
        };
        let acknowledged = usize::try_from(acknowledged).unwrap_or(0);
        live.place().saw_replicas(online(&String::from_utf8_lossy(&replication)), self.now());
        let wanted = self.server.wanted_replicas(live);
        if acknowledged >= wanted {
            return Ok(answer);
        }
        if self.config().acks == Acks::All && self.server.vouch(live.place()).await {
            tracing::debug!(session = %self.id(), acknowledged, wanted, "a replica is missing, and the primary is well");
            return Ok(answer);
        }
        // It may have been replaced. The next connection goes to whoever is the primary then.
        live.leave();
        Err(Failure::new(
            FailureKind::Refused,
            format_args!(
                "{} has it, and {acknowledged} of the {wanted} replicas that have to: a failover could forget it",
                live.place().address
            ),
        ))
    }
}

/// How many replicas follow, as `INFO replication` tells. One that is still copying everything does not count.
fn online(replication: &str) -> usize {
    replication.lines().filter(|line| line.starts_with("slave") && line.contains("state=online")).count()
}

#[cfg(test)]
mod tests {
    use super::online;

    #[test]
    fn a_replica_follows_once_it_has_copied_everything() {
        let replication = "role:master\r\nconnected_slaves:2\r\nslave0:ip=::1,port=1,state=online,offset=7,lag=0\r\n\
            slave1:ip=::1,port=2,state=wait_bgsave,offset=0,lag=0\r\nmaster_repl_offset:7\r\n";
        assert_eq!(online(replication), 1);
    }
}
