//! What the servers say of themselves, outside of any session: their release and their tick.
//!
//! Two things are unsafe and cannot be seen in the protocol. Releases before 3.9.4 can lose data,
//! which is worth a warning. And the leader learns of heartbeats every half tick: with a ttl below
//! two ticks it can end a session while its holder still believes in it. A server answers the
//! question for its release by default, and the one for its tick if `4lw.commands.whitelist` allows
//! `conf`. One that answers neither is taken as it is.

use std::io;
use std::time::Duration;

use ha_core::{Error, ErrorKind};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::OnceCell;
use tokio::time::timeout;

use crate::client::Settings;

/// How long the servers have to answer. Nothing else waits but the first session of a process.
const PATIENCE: Duration = Duration::from_millis(500);
/// An answer is this long at most.
const ANSWER_BYTES_MAX: u64 = 64 * 1024;

/// The first release without known losses of data.
const SOUND: [u32; 3] = [3, 9, 4];

/// What one process has learned of its servers. They are asked once.
#[derive(Debug, Default)]
pub(crate) struct ServerInfo(OnceCell<Option<Duration>>);

impl ServerInfo {
    /// Asks the servers, unless that was done, and warns of what is known of their release.
    pub(crate) async fn take(&self, settings: &Settings) {
        self.0.get_or_init(|| async { timeout(PATIENCE, survey(settings)).await.ok().flatten() }).await;
    }

    /// Refuses a ttl that the servers cannot keep.
    pub(crate) fn check(&self, granted: Duration, operation: &'static str) -> Result<(), Error> {
        match self.0.get().copied().flatten() {
            Some(tick) if granted < tick * 2 => {
                Err(Error::new(ErrorKind::Unsupported, operation).because(format_args!(
                    "the servers grant a ttl of {granted:?}, and can end such a session too early because their tick \
                     is {tick:?}; take minSessionTimeout out of their settings, or ask for {:?} or more",
                    tick * 2
                )))
            }
            _ => Ok(()),
        }
    }
}

/// The tick of the ensemble, if a member tells it.
async fn survey(settings: &Settings) -> Option<Duration> {
    if settings.tls.is_some() {
        // These questions are not encrypted.
        return None;
    }
    for server in &settings.servers {
        let Ok(told) = ask(server, "srvr").await else { continue };
        if let Some(release) = release(&told).filter(|release| *release < SOUND) {
            let [major, minor, patch] = release;
            tracing::warn!(
                server,
                version = format_args!("{major}.{minor}.{patch}"),
                "ZooKeeper {major}.{minor}.{patch} can lose data when its leader changes, and then two processes can hold the \
                 same lock; run 3.9.4 or later"
            );
        }
        return ask(server, "conf").await.ok().and_then(|told| tick(&told));
    }
    None
}

async fn ask(server: &str, word: &str) -> io::Result<String> {
    let mut stream = TcpStream::connect(server).await?;
    stream.write_all(word.as_bytes()).await?;
    let mut answer = Vec::new();
    stream.take(ANSWER_BYTES_MAX).read_to_end(&mut answer).await?;
    Ok(String::from_utf8_lossy(&answer).into_owned())
}

/// The numbers in a line such as `Zookeeper version: 3.9.4-b9ea2ed, built on …`.
fn release(told: &str) -> Option<[u32; 3]> {
    let version = told.lines().find_map(|line| line.strip_prefix("Zookeeper version: "))?;
    let mut numbers = version.split(['.', '-', ',', ' ']).map(str::parse);
    Some([numbers.next()?.ok()?, numbers.next()?.ok()?, numbers.next()?.ok()?])
}

/// The tick of a member of an ensemble. A server that is alone hears every heartbeat at once.
fn tick(told: &str) -> Option<Duration> {
    let value = |name: &str| {
        told.lines().find_map(|line| line.trim().strip_prefix(name)?.strip_prefix('='))?.parse().ok()
    };
    value("syncLimit")?;
    value("tickTime").map(Duration::from_millis)
}

#[cfg(test)]
mod tests {
    use super::{SOUND, release, tick};
    use std::time::Duration;

    #[test]
    fn a_release_is_read_and_compared() {
        let told =
            |version: &str| release(&format!("Zookeeper version: {version}, built on 2025\nMode: leader"));
        assert_eq!(told("3.8.0-9900d7e"), Some([3, 8, 0]));
        assert!(told("3.9.3-c26634f").unwrap() < SOUND && told("3.10.0-SNAPSHOT").unwrap() > SOUND);
        for told in ["", "srvr is not executed because it is not in the whitelist.", "Zookeeper version: x.y"]
        {
            assert_eq!(release(told), None, "{told}");
        }
    }

    #[test]
    fn only_members_of_an_ensemble_have_a_tick_that_matters() {
        let alone = "clientPort=2181\ntickTime=2000\nserverId=0\n";
        assert_eq!(tick(alone), None);
        assert_eq!(tick(&format!("{alone}syncLimit=5\n")), Some(Duration::from_secs(2)));
        assert_eq!(tick("conf is not executed because it is not in the whitelist."), None);
    }
}
