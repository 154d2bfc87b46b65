//! What the servers say about themselves.
//!
//! The protocol shows neither the release nor the tick. A server tells its release by default, and
//! its settings if `4lw.commands.whitelist` allows `conf`.

use std::time::Duration;

use ha_core::spi::{Risk, RiskKind};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::client::{Settings, ask, pipeline};

/// The first release without known losses of data.
const SOUND: [u32; 3] = [3, 9, 4];
/// How long an examination waits for a server. A busy one must not pass for a dead one.
const PATIENCE: Duration = Duration::from_secs(5);

/// What one host of the URL has answered to a four-letter command, at each address that did.
pub(crate) struct Answers {
    pub(crate) host: String,
    pub(crate) texts: Vec<String>,
}

/// Sends `word` to all addresses of all hosts at once.
pub(crate) async fn ask_all(settings: &Settings, word: &str) -> Vec<Answers> {
    let hosts = Vec::from_iter(settings.servers.iter().map(|host| ask_host(settings, host, word)));
    pipeline(hosts).await
}

async fn ask_host(settings: &Settings, host: &str, word: &str) -> Answers {
    let servers = settings.resolve(host, PATIENCE).await.unwrap_or_default();
    let asked = Vec::from_iter(servers.iter().map(|it| timeout(PATIENCE, ask(settings, it, word))));
    let texts = pipeline(asked).await.into_iter().flatten().flatten().filter(|text| !text.is_empty());
    Answers { host: host.to_owned(), texts: texts.collect() }
}

/// Whether the answer to `srvr` is that of an ensemble whose release can lose data. A single server has
/// no other to diverge from.
pub(crate) fn can_lose_data(description: &str) -> Option<bool> {
    release(description).map(|release| release < SOUND && !description.contains("Mode: standalone"))
}

/// The risk of an ensemble that can lose data, as the first server that names its release shows it.
pub(crate) async fn risk(settings: &Settings, patience: Duration) -> Option<Risk> {
    let resolving = Vec::from_iter(settings.servers.iter().map(|host| settings.resolve(host, patience)));
    let mut asking = JoinSet::new();
    for server in pipeline(resolving).await.into_iter().flatten().flatten() {
        let settings = settings.clone();
        asking.spawn(async move { timeout(patience, ask(&settings, &server, "srvr")).await.ok()?.ok() });
    }
    loop {
        let Ok(Some(description)) = asking.join_next().await? else { continue };
        let Some([major, minor, patch]) = release(&description) else { continue };
        let message = format!(
            "an ensemble of ZooKeeper {major}.{minor}.{patch} can lose data when its leader changes, and a grant \
             can then have two holders; run 3.9.4 or later, or accept that with release=any in the url"
        );
        return can_lose_data(&description)?.then(|| Risk::new(RiskKind::UnsafeStore, message));
    }
}

/// Counts the voting servers in the znode `/zookeeper/config`. It is empty on a single server.
pub(crate) fn voters(config: &[u8]) -> usize {
    String::from_utf8_lossy(config).matches(":participant").count().max(1)
}

/// Returns the tick of the ensemble. A server that does not tell it is accepted as it is.
pub(crate) async fn inspect_servers(settings: &Settings) -> Option<Duration> {
    if settings.tls.is_some() {
        // Each process would cost each server two more handshakes.
        return None;
    }
    // All at once, so that a server that is silent, or not serving, does not switch the checks off.
    let mut asking = JoinSet::new();
    let resolving =
        Vec::from_iter(settings.servers.iter().map(|host| settings.resolve(host, settings.silence)));
    for server in pipeline(resolving).await.into_iter().flatten().flatten() {
        let settings = settings.clone();
        asking.spawn(async move { ask(&settings, &server, "conf").await });
    }
    loop {
        let Ok(Ok(conf)) = asking.join_next().await? else { continue };
        if !conf.is_empty() && !conf.contains("not currently serving") {
            return tick(&conf);
        }
    }
}

/// The numbers in a line such as `Zookeeper version: 3.9.4-b9ea2ed, built on …`.
fn release(description: &str) -> Option<[u32; 3]> {
    let version = description.lines().find_map(|line| line.strip_prefix("Zookeeper version: "))?;
    let mut numbers = version.split(['.', '-', ',', ' ']).map(str::parse);
    Some([numbers.next()?.ok()?, numbers.next()?.ok()?, numbers.next()?.ok()?])
}

/// The tick of a member of an ensemble. A single server hears every heartbeat at once.
fn tick(settings: &str) -> Option<Duration> {
    number(settings, "syncLimit")?;
    number(settings, "tickTime").map(Duration::from_millis)
}

/// Warns of more than a busy work-set writes between two hourly purges.
pub(crate) fn unpurged(server: &str, settings: &str) -> Option<String> {
    let gigabytes = number(settings, "dataLogSize").max(number(settings, "dataDirSize"))? >> 30;
    (gigabytes >= 5)
        .then(|| format!("{server} has {gigabytes} GiB of logs or snapshots; set autopurge.purgeInterval=1"))
}

fn number(settings: &str, name: &str) -> Option<u64> {
    settings.lines().find_map(|line| line.trim().strip_prefix(name)?.strip_prefix('='))?.parse().ok()
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn a_silent_first_server_does_not_hide_the_tick() {
        let listen = async || TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (silent, talking) = (listen().await, listen().await);
        let servers = [&silent, &talking].map(|server| server.local_addr().unwrap().to_string());
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = talking.accept().await {
                stream.read_exact(&mut [0; 4]).await.unwrap();
                stream.write_all(b"tickTime=2000\nsyncLimit=5\n").await.unwrap();
            }
        });
        let settings = Settings::new(servers.into(), Duration::from_secs(5));
        let tick = timeout(Duration::from_secs(60), inspect_servers(&settings)).await;
        assert_eq!(tick, Ok(Some(Duration::from_secs(2))));
    }

    #[test]
    fn large_logs_get_a_warning() {
        assert_eq!(unpurged("a", "dataDirSize=457\ndataLogSize=67108880\n"), None);
        assert!(unpurged("a", "dataDirSize=457\ndataLogSize=42949672960\n").unwrap().contains("40 GiB"));
    }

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
