//! How full the memory of the server is.

use ha_core::spi::StoreCondition;
use redis::Value;

use crate::error::Failure;
use crate::session::SessionInner;

/// Asks the primary once. Returns `None` if it has no limit, or hides it.
pub(crate) async fn read(session: &SessionInner) -> Result<Option<StoreCondition>, Failure> {
    let channel = session.requests.channel(&session.client).await?;
    let commands: [Vec<&[u8]>; 2] = [vec![b"INFO", b"memory"], vec![b"INFO", b"stats"]];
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
    let evicts = value("maxmemory_policy:") != Some("noeviction") && number("evicted_keys:") > Some(0);
    // An entry is a field of a hash, with its revisions, and two members of a sorted set.
    let condition = StoreCondition::new(used, limit).with_entry_overhead(400);
    (!evicts)
        .then(|| condition.with_advice("or raise `maxmemory`, which a full server needs before any deletion"))
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_a_limit_that_eviction_does_not_relieve_counts() {
        let used = |limit: u32, policy: &str, evicted: u32| {
            let info = format!(
                "used_memory:95\r\nmem_not_counted_for_evict:5\r\nmaxmemory:{limit}\r\n\
                 maxmemory_policy:{policy}\r\nevicted_keys:{evicted}\r\n"
            );
            super::parse(&info).map(|condition| condition.bytes)
        };
        assert_eq!([used(100, "noeviction", 7), used(100, "volatile-lru", 0)], [Some(90); 2]);
        assert_eq!([used(0, "noeviction", 0), used(100, "volatile-lru", 7)], [None; 2]);
    }
}
