//! What a sentinel says about a primary.

use std::time::Duration;

use redis::Value;

use super::primary::{Report, Sentinel};
use crate::config::{Address, is_host};

/// Parses the answers to `SENTINEL MASTER`, a list of names and values, and to
/// `SENTINEL GET-MASTER-ADDR-BY-NAME`, which is `Nil` if the user has no right to it.
///
/// The sentinel that leads a failover counts it as soon as the replica is promoted. Until the other
/// replicas follow the new primary, which may take minutes, its first answer still has the address
/// of the old one. Its second answer has the new one.
pub(crate) fn report(told: &Value, named: &Value) -> Result<Report, &'static str> {
    let Value::Array(fields) = told else { return Err("it is not a sentinel") };
    let value = |name: &str| field(fields, name);
    let number = |name: &str| value(name)?.parse::<u64>().ok();
    let count = |name: &str| number(name).and_then(|number| usize::try_from(number).ok());
    let epoch = number("config-epoch").ok_or("it does not count its failovers")?;
    let flags = value("flags").unwrap_or_default();
    let (host, port, epoch) = match named {
        Value::Array(named) => match &named[..] {
            [Value::BulkString(host), Value::BulkString(port)] => {
                (std::str::from_utf8(host).ok(), std::str::from_utf8(port).ok(), epoch)
            }
            _ => return Err("it names the primary by no address"),
        },
        // The address may be that of the primary before this failover.
        _ if flags.contains("failover_in_progress") => (value("ip"), value("port"), epoch.saturating_sub(1)),
        _ => (value("ip"), value("port"), epoch),
    };
    let host = host.filter(|host| is_host(host)).ok_or("it names no address of the primary")?;
    let port = port.and_then(|port| port.parse().ok()).filter(|port| *port > 0);
    let port = port.ok_or("it names no port of the primary")?;
    let address = Address::Tcp { host: host.to_owned(), port };
    Ok(Report {
        name: address.to_string(),
        address,
        epoch,
        // Any further flag means that it is down, or being replaced.
        is_well: flags == "master",
        silence: Duration::from_millis(number("last-ok-ping-reply").unwrap_or(0)),
        replicas: count("num-slaves").ok_or("it does not count the replicas")?,
        is_voter: true,
        voters: count("num-other-sentinels").ok_or("it does not count the sentinels")?.saturating_add(1),
        quorum: count("quorum").unwrap_or(0),
        nodes: Vec::new(),
        reporter: None,
    })
}

/// Parses the answers to `SENTINEL MYID` and `SENTINEL SENTINELS`. Each is `Nil` if it was refused.
pub(super) fn reporter(id: &Value, others: &Value) -> Option<Sentinel> {
    let Value::BulkString(id) = id else { return None };
    let address = |other: &Value| {
        let fields = other.as_sequence()?;
        let host = field(fields, "ip").filter(|host| is_host(host))?.to_owned();
        Some(Address::Tcp { host, port: field(fields, "port")?.parse().ok()? })
    };
    let others = others.as_sequence().unwrap_or_default().iter().filter_map(address);
    Some(Sentinel { id: id.clone(), others: others.collect() })
}

fn field<'a>(fields: &'a [Value], name: &str) -> Option<&'a str> {
    fields.chunks_exact(2).find_map(|pair| match pair {
        [Value::BulkString(key), Value::BulkString(value)] if key == name.as_bytes() => {
            str::from_utf8(value).ok()
        }
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::report;
    use redis::Value;

    fn list<'a>(texts: impl IntoIterator<Item = &'a str>) -> Value {
        Value::Array(texts.into_iter().map(|text| Value::BulkString(text.to_owned().into())).collect())
    }

    fn told(fields: &[(&str, &str)]) -> Value {
        list(fields.iter().flat_map(|(name, value)| [*name, *value]))
    }

    const WELL: [(&str, &str); 8] = [
        ("name", "main"),
        ("ip", "::1"),
        ("port", "6379"),
        ("runid", "ab"),
        ("flags", "master"),
        ("config-epoch", "7"),
        ("num-slaves", "2"),
        ("num-other-sentinels", "4"),
    ];

    #[test]
    fn a_sentinel_says_where_the_primary_is_and_how_it_stands() {
        let found = report(&told(&WELL), &list(["::1", "6379"])).unwrap();
        assert_eq!(found.address.to_string(), "[::1]:6379");
        assert_eq!((found.epoch, found.replicas, found.voters, found.is_well), (7, 2, 5, true));
        let mut down = WELL;
        down[4].1 = "s_down,master";
        assert!(!report(&told(&down), &Value::Nil).unwrap().is_well);
    }

    #[test]
    fn the_sentinel_that_leads_a_failover_names_the_next_primary_or_an_earlier_failover() {
        let mut leading = WELL;
        leading[4].1 = "master,failover_in_progress";
        let found = report(&told(&leading), &list(["::2", "6380"])).unwrap();
        assert_eq!((found.address.to_string().as_str(), found.epoch), ("[::2]:6380", 7));
        let found = report(&told(&leading), &Value::Nil).unwrap();
        assert_eq!((found.address.to_string().as_str(), found.epoch), ("[::1]:6379", 6));
    }

    #[test]
    fn what_no_sentinel_says_is_refused() {
        report(&Value::Nil, &Value::Nil).unwrap_err();
        report(&told(&WELL), &list(["::1"])).unwrap_err();
        for (at, value) in [(1, ""), (1, "a\u{1b}[2J"), (2, "0"), (2, "99999"), (5, "x"), (6, "-1")] {
            let mut odd = WELL;
            odd[at].1 = value;
            report(&told(&odd), &Value::Nil).expect_err(&format!("{odd:?}"));
        }
    }
}
