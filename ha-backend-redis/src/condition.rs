//! How full the memory of the server is.

use ha_core::spi::StoreCondition;
use redis::Value;

use crate::error::Failure;
use crate::session::SessionInner;

/// A server that has been above its limit for so many milliseconds finds nothing to evict.
const EXCEEDED_MS: u64 = 1_000;

/// Asks the primary once. Returns `None` if it has no limit, or hides it.
pub(crate) async fn read(session: &SessionInner) -> Result<Option<StoreCondition>, Failure> {
    let channel = session.requests.channel(&session.client).await?;
    let commands: [Vec<&[u8]>; 3] =
        [vec![b"INFO", b"memory"], vec![b"INFO", b"stats"], vec![b"INFO", b"keyspace"]];
    let mut info = String::new();
    for answer in session.client.send_all(&channel, &commands).await? {
        match answer {
            Ok(Value::BulkString(text)) => info.push_str(&String::from_utf8_lossy(&text)),
            Err(failure) if failure.is_transient() => return Err(failure),
            _ => {}
        }
    }
    Ok(parse(&info))
}

fn parse(info: &str) -> Option<StoreCondition> {
    let value = |key: &str| info.lines().find_map(|line| line.trim().strip_prefix(key));
    let number = |key| value(key)?.parse::<u64>().ok();
    let limit = number("maxmemory:").filter(|limit| *limit > 0)?;
    let used = number("used_memory:")?.saturating_sub(number("mem_not_counted_for_evict:").unwrap_or(0));
    // A server that is also a cache stays close to its limit, and makes room by itself.
    let policy = value("maxmemory_policy:").unwrap_or_default();
    let has_victims = policy.starts_with("allkeys") || (policy != "noeviction" && has_expiring_keys(info));
    let stays_above = number("current_eviction_exceeded_time:") > Some(EXCEEDED_MS);
    let evicts = has_victims && number("evicted_keys:") > Some(0) && !stays_above;
    // An entry is a field of a hash, with its revisions, and two members of a sorted set.
    let condition = StoreCondition::new(used, limit).with_entry_overhead(400);
    (!evicts)
        .then(|| condition.with_advice("or raise `maxmemory`, which a full server needs before any deletion"))
}

/// Reads lines such as `db0:keys=7,expires=2,avg_ttl=0`.
fn has_expiring_keys(info: &str) -> bool {
    let fields = info.lines().filter(|line| line.starts_with("db")).flat_map(|line| line.trim().split(','));
    fields.filter_map(|field| field.strip_prefix("expires=")).any(|count| count != "0")
}

#[cfg(test)]
mod tests {
    fn used(limit: u32, policy: &str, evicted: u32, rest: &str) -> Option<u64> {
        let info = format!(
            "used_memory:95\r\nmem_not_counted_for_evict:5\r\nmaxmemory:{limit}\r\n\
             maxmemory_policy:{policy}\r\nevicted_keys:{evicted}\r\n{rest}\r\n"
        );
        super::parse(&info).map(|condition| condition.bytes)
    }

    #[test]
    fn only_a_limit_that_eviction_does_not_relieve_counts() {
        let cache = "db0:keys=9,expires=0,avg_ttl=0\r\ndb1:keys=5,expires=5,avg_ttl=3";
        assert_eq!([used(100, "noeviction", 7, cache), used(100, "volatile-lru", 0, cache)], [Some(90); 2]);
        assert_eq!([used(0, "noeviction", 0, ""), used(100, "volatile-lru", 7, cache)], [None; 2]);
    }

    #[test]
    fn an_earlier_eviction_does_not_hide_a_server_with_nothing_left_to_evict() {
        assert_eq!(used(100, "volatile-lru", 7, "db0:keys=9,expires=0,avg_ttl=0"), Some(90));
        let stuck = "current_eviction_exceeded_time:5000\r\ndb0:keys=9,expires=1,avg_ttl=0";
        assert_eq!(used(100, "volatile-lru", 7, stuck), Some(90));
    }
}
