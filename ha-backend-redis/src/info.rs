//! What a server reports about itself in `INFO`.

use redis::Value;

use crate::connection::{Connection, command};
use crate::error::Failure;
use crate::scripts::answer::malformed;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ServerInfo {
    pub(crate) is_primary: bool,
    /// An id that no other primary has: that of this run, or else of the replication history.
    pub(crate) id: Option<String>,
    /// The policy by which it evicts any key when its memory is full, if it has one.
    pub(crate) eviction: Option<String>,
    /// It applies its settings about replicas also to what scripts write.
    pub(crate) limits_scripts: bool,
}

impl ServerInfo {
    /// The sections with the role and the id.
    pub(crate) const IDENTITY: &[&str] = &["replication", "server"];
    pub(crate) const ALL: &[&str] = &["replication", "server", "memory"];

    /// Queues the commands now. Redis 6 takes only one section in each.
    pub(crate) fn ask(
        connection: &Connection,
        sections: &[&str],
    ) -> impl Future<Output = Result<Self, Failure>> + Send + use<> {
        let ask = |section: &&str| connection.send(command(&[b"INFO", section.as_bytes()]));
        let answers: Vec<_> = sections.iter().map(ask).collect();
        async move {
            let mut info = String::new();
            for answer in answers {
                let Value::BulkString(text) = answer.await? else { return Err(malformed("it is not text")) };
                info.push_str(&String::from_utf8_lossy(&text));
                info.push('\n');
            }
            Ok(Self::parse(&info))
        }
    }

    fn parse(info: &str) -> Self {
        let value = |key: &str| info.lines().find_map(|line| line.trim().strip_prefix(key));
        // A service that hides an id may leave it empty, or fill it with zeros.
        let id = |key| value(key).filter(|id| id.bytes().any(|byte| byte != b'0'));
        let release = value("redis_version:").unwrap_or_default();
        let mut numbers = release.split('.').map(|number| number.parse::<u32>().unwrap_or(u32::MAX));
        let release = [(); 3].map(|()| numbers.next().unwrap_or(0));
        let policy = value("maxmemory_policy:").filter(|policy| policy.starts_with("allkeys-"));
        Self {
            is_primary: value("role:") == Some("master"),
            id: id("run_id:").or_else(|| id("master_replid:")).map(str::to_owned),
            eviction: policy.map(str::to_owned),
            limits_scripts: release >= [6, 2, 7] || release == [0, 0, 0],
        }
    }
}

/// Counts the replicas in `INFO replication`. One that is still making its first copy does not count.
pub(crate) fn online(replication: &str) -> usize {
    replication.lines().filter(|line| line.starts_with("slave") && line.contains("state=online")).count()
}

/// The number of `field` in an answer of `INFO`.
pub(crate) fn counted(info: &str, field: &str) -> Option<u64> {
    info.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':')?.trim().parse().ok())
}

#[cfg(test)]
mod tests {
    use super::{ServerInfo, online};

    #[test]
    fn a_replica_follows_once_it_has_copied_everything() {
        let replication = "role:master\r\nconnected_slaves:2\r\nslave0:ip=::1,port=1,state=online,offset=7,lag=0\r\n\
            slave1:ip=::1,port=2,state=wait_bgsave,offset=0,lag=0\r\nmaster_repl_offset:7\r\n";
        assert_eq!(online(replication), 1);
    }

    #[test]
    fn a_server_says_what_it_is() {
        let info = "# Replication\r\nrole:master\r\nconnected_slaves:2\r\n# Server\r\nredis_version:6.2.6\r\nrun_id:0a\r\n\
            maxmemory_policy:allkeys-lru\r\n";
        let found = ServerInfo::parse(info);
        assert_eq!((found.is_primary, found.id.as_deref()), (true, Some("0a")));
        assert_eq!((found.eviction.as_deref(), found.limits_scripts), (Some("allkeys-lru"), false));
        for (release, limits) in [("6.2.7", true), ("7.0.0", true), ("255.255.255", true), ("6.0.16", false)]
        {
            let found =
                ServerInfo::parse(&format!("redis_version:{release}\r\nmaxmemory_policy:noeviction\r\n"));
            assert_eq!((found.limits_scripts, found.eviction), (limits, None), "{release}");
        }
    }
}
