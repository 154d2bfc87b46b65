//! How full the cluster is, and whether its settings keep it from filling.

use std::time::Duration;

use ha_core::log;
use ha_core::runtime::within;
use ha_core::spi::StoreCondition;

use crate::client::{Client, Endpoint, Lane, pages, retry_read};
use crate::error::Failure;
use crate::inner::SessionInner;

/// etcd holds up to two such periods of history.
const RETENTION_MAX: Duration = Duration::from_secs(15 * 60);
/// A revision can have a hundred items.
const REVISIONS_MAX: u64 = 10_000;
/// The default quota.
const QUOTA_MIN: u64 = 2 << 30;
/// The default limit of a request.
const REQUEST_MAX: u64 = 3 << 19;
const COMPACT: &str = "set --auto-compaction-mode=periodic --auto-compaction-retention=5m";
const HIDDEN: &str = "etcd shows no /metrics on its client port, as with --listen-client-http-urls, so its \
    compaction is not checked, nor is its quota before release 3.6; monitor both on the servers";

const IF_FILLING: &str = "old revisions count too, so compact more often, or raise `--quota-backend-bytes`";
const IF_FULL: &str = "etcd has raised its NOSPACE alarm, so first compact, defragment and disarm the alarm";
const IF_FILE_IS_FULL: &str = "etcd counts the free pages of its file too, so compact and defragment";
const IF_CORRUPT: &str =
    "etcd has raised its CORRUPT alarm; replace the damaged member, then disarm the alarm";

impl SessionInner {
    /// Asks one member. Returns `None` if it shows neither an alarm nor its quota.
    pub(crate) async fn read_condition(&self) -> Result<Option<StoreCondition>, Failure> {
        let client = &self.client;
        let asked = retry_read(&self.context, || async {
            let member = client.endpoints.pick(client.now());
            let asking = client.attempt(&member, Lane::Requests, client.timeout(), |connection| async move {
                connection.status().await
            });
            Ok((asking.await?, member))
        });
        let (status, member) = match asked.await {
            Ok((status, member)) => (Some(status), member),
            // With authentication on, some releases tell their status only to root. Their pages are open.
            Err(failure) if !failure.is_transient() => (None, client.endpoints.pick(client.now())),
            Err(failure) => return Err(failure),
        };
        let metrics = read_page(client, member.endpoint(), "/metrics").await;
        let metric = |name| pages::metric(&metrics, name).map(|bytes| bytes as u64);
        let Some(status) = status else {
            let sizes = Sizes {
                used: metric("etcd_mvcc_db_total_size_in_use_in_bytes"),
                file: metric("etcd_mvcc_db_total_size_in_bytes"),
                quota: quota(&metrics),
            };
            return Ok(condition_of(sizes, &read_page(client, member.endpoint(), "/health").await));
        };
        let quota = quota(&metrics).or((status.quota > 0).then_some(status.quota));
        let sizes = Sizes { used: Some(status.bytes), file: Some(status.file_bytes), quota };
        Ok(condition_of(sizes, &status.errors.join(" ")))
    }
}

/// What a member has shown of its database, in bytes.
#[derive(Clone, Copy, Default)]
struct Sizes {
    used: Option<u64>,
    /// It includes the free pages, and shrinks only in a defragmentation.
    file: Option<u64>,
    quota: Option<u64>,
}

/// `alarms` is a text that names the alarms of the cluster.
fn condition_of(sizes: Sizes, alarms: &str) -> Option<StoreCondition> {
    let used = sizes.used.unwrap_or(0);
    let file = sizes.file.unwrap_or(used);
    let by_size = if alarms.contains("NOSPACE") {
        // The alarm refuses all writes, even after a compaction has made room.
        let quota = sizes.quota.unwrap_or(file);
        Some(condition(file.max(quota), quota, IF_FULL))
    } else if let Some(quota) = sizes.quota.filter(|quota| file + REQUEST_MAX.min(quota / 10) >= *quota) {
        // A write would reuse free pages, but etcd refuses it by the size of the file.
        Some(condition(file, quota, IF_FILE_IS_FULL))
    } else {
        sizes.used.zip(sizes.quota).map(|(used, quota)| condition(used, quota, IF_FILLING))
    };
    if alarms.contains("CORRUPT") {
        return Some(
            by_size.unwrap_or_else(|| condition(used, QUOTA_MIN.max(used * 4), "")).with_refusal(IF_CORRUPT),
        );
    }
    by_size
}

/// Asks one member for the settings that let the store fill up.
pub(crate) async fn storage_warnings(client: &Client) -> Vec<String> {
    for member in client.endpoints.members() {
        let metrics = read_page(client, member.endpoint(), "/metrics").await;
        if !metrics.is_empty() {
            return judge(&metrics, &read_page(client, member.endpoint(), "/debug/vars").await);
        }
    }
    vec![HIDDEN.to_owned()]
}

/// Returns an empty page if the member does not answer in time.
async fn read_page(client: &Client, endpoint: &Endpoint, path: &str) -> String {
    let reading = Box::pin(pages::read(endpoint, path, client.timeout()));
    let page = within(&*client.runtime, client.timeout() * 2, reading).await.unwrap_or(Ok(String::new()));
    page.inspect_err(|error| log::debug!(%error, path, "cannot read a page of etcd")).unwrap_or_default()
}

fn quota(metrics: &str) -> Option<u64> {
    pages::metric(metrics, "etcd_server_quota_backend_bytes")
        .filter(|bytes| *bytes >= 1.0)
        .map(|it| it as u64)
}

/// A setting from the environment or from a file shows only by its effect.
fn judge(metrics: &str, variables: &str) -> Vec<String> {
    let retention = pages::flag(variables, "auto-compaction-retention").filter(|it| *it != "0");
    let is_periodic = pages::flag(variables, "auto-compaction-mode") != Some("revision");
    // A bare number means hours, or revisions. In that mode, etcd takes a time for its nanoseconds.
    let is_short = |text: &str| {
        if is_periodic {
            ha_core::setting::duration(text).is_ok_and(|time| time <= RETENTION_MAX)
        } else {
            text.parse().is_ok_and(|revisions: u64| revisions <= REVISIONS_MAX)
        }
    };
    let compacted = pages::metric(metrics, "etcd_debugging_mvcc_compact_revision");
    let history = match retention {
        Some(text) if !is_short(text) => {
            Some(format!("etcd has a long retention of {text:?}, so a busy work-set can fill it; {COMPACT}"))
        }
        None if compacted.is_some_and(|revision| revision < 1.0) => Some(format!(
            "etcd has never compacted its history, which will fill it; if it is not set to, {COMPACT}"
        )),
        _ => None,
    };
    let small = quota(metrics).filter(|quota| *quota < QUOTA_MIN);
    let room =
        small.map(|it| format!("etcd has a quota of only {} MiB; raise --quota-backend-bytes", it >> 20));
    history.into_iter().chain(room).collect()
}

fn condition(bytes: u64, bytes_max: u64, advice: &'static str) -> StoreCondition {
    // The overhead is the prefix of the key, the first line of the value, and the revisions.
    StoreCondition::new(bytes, bytes_max).with_advice(advice).with_entry_overhead(160).with_page_bytes(4_096)
}

#[cfg(test)]
mod tests {
    use super::{Sizes, condition_of, judge};

    #[test]
    fn a_file_at_the_quota_is_full_however_little_of_it_is_used() {
        let sizes = |file: u64| Sizes { used: Some(28 << 10), file: Some(file << 20), quota: Some(16 << 20) };
        for alarms in ["NOSPACE", ""] {
            let full = condition_of(sizes(16), alarms).unwrap();
            assert_eq!((full.bytes, full.bytes_max), (16 << 20, 16 << 20));
            assert!(full.advice.contains("defragment"));
        }
        assert_eq!(condition_of(sizes(12), "").unwrap().bytes, 28 << 10);
    }

    #[test]
    fn each_alarm_shows_even_if_the_quota_does_not() {
        assert!(condition_of(Sizes { used: Some(7), ..Sizes::default() }, "").is_none());
        let full = condition_of(Sizes::default(), r#"{"health":"false","reason":"ALARM NOSPACE"}"#).unwrap();
        assert!(full.bytes >= full.bytes_max && full.refusal.is_none());
        let corrupt =
            condition_of(Sizes { used: Some(7), ..Sizes::default() }, "memberID:1 alarm:CORRUPT").unwrap();
        assert!(corrupt.bytes < corrupt.bytes_max / 2 && corrupt.refusal.is_some());
    }

    #[test]
    fn a_long_retention_a_missing_one_and_a_small_quota_get_warnings() {
        let of = |metrics: &str, flags: &str| {
            judge(metrics, &format!("\"cmdline\": [\"etcd\",\"{flags}\"],")).join("\n")
        };
        let new = "etcd_debugging_mvcc_compact_revision -1\netcd_server_quota_backend_bytes 2.147483648e+09";
        assert_eq!(of(new, "--auto-compaction-retention=5m"), "");
        assert_eq!(of(new, r#"--auto-compaction-mode","revision","-auto-compaction-retention","1000"#), "");
        assert_eq!(of("etcd_debugging_mvcc_compact_revision 7", "--name=a"), "");
        assert!(
            of(new, r#"--auto-compaction-mode=revision","--auto-compaction-retention=5m"#).contains("long")
        );
        assert!(of(new, "--name=a").contains("never compacted"));
        assert!(of(new, "--auto-compaction-retention=1h").contains("retention of \"1h\""));
        assert!(of(new, r#"--auto-compaction-retention","8"#).contains("retention of \"8\""));
        assert!(of("etcd_server_quota_backend_bytes 1.6777216e+07", "").contains("16 MiB"));
    }
}
