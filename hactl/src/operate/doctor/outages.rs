//! What the settings survive: an outage of the store, and on Redis one of the name servers.

use std::time::Duration;

use ha::config::Scheme;
use ha::spi::Capabilities;
use ha::{StoreUrl, Timing};

use super::{Findings, Passed};
use crate::operate::Operator;
use crate::operate::promises::choice;

pub(super) fn examine(operator: &Operator, ttl: Duration) -> Findings {
    let config = &operator.settings.config;
    let timing = timing(operator.node.capabilities(), ttl, config.renew_every);
    let mut findings = vec![("outage", Ok(Passed::Fine(timing)))];
    let failover = config.url.as_ref().and_then(failover_of_redis);
    findings.extend(failover.map(|text| ("failover", Ok(Passed::Fine(text.to_owned())))));
    findings
}

fn timing(capabilities: &Capabilities, ttl: Duration, renew_every: Option<Duration>) -> String {
    let Timing { renewal_period, outage_survived, failover_min, failover_max, .. } =
        Timing::of(capabilities, ttl, renew_every);
    let text = format!(
        "with a renewal every {renewal_period:.1?}, grants survive an outage of {outage_survived:.1?}; a \
         failover after a crash takes {failover_min:.1?} to {failover_max:.1?}"
    );
    let shorter = Duration::from_millis((ttl.as_millis() / 20).try_into().unwrap_or(u64::MAX));
    let longer = Timing::of(capabilities, ttl, Some(shorter)).outage_survived;
    if longer <= outage_survived {
        return text;
    }
    format!("{text}; --renew-every {shorter:?} survives {longer:.1?}")
}

/// Explains the choice of `failover`, if `url` names one server of Redis.
fn failover_of_redis(url: &StoreUrl) -> Option<&'static str> {
    if !matches!(url.scheme(), Scheme::Redis | Scheme::Rediss) {
        return None;
    }
    if choice(url, "failover").as_deref() == Some("none") {
        return Some(
            "renewals need no look-up and no new connection; remove failover=none if another server can \
             ever take over the name, as in a managed service",
        );
    }
    // The promise `one-holder` explains `acks=0`.
    (url.option("acks") != Some("0")).then_some(
        "each renewal checks by a look-up and a new connection that the name still leads to this server, so \
         grants end while either fails; if no other server ever takes over the name, add failover=none to the URL",
    )
}

#[cfg(test)]
mod tests {
    use ha::spi::Scope;

    use super::*;

    #[test]
    fn a_shorter_period_is_advised_only_if_it_survives_more() {
        let of = |period: Option<u64>| {
            timing(
                &Capabilities::new("etcd", Scope::Hosts),
                Duration::from_secs(10),
                period.map(Duration::from_millis),
            )
        };
        assert_eq!(
            of(None),
            "with a renewal every 3.3s, grants survive an outage of 5.5s; a failover after a crash takes 6.7s \
             to 11.0s; --renew-every 500ms survives 8.3s"
        );
        assert!(of(Some(500)).ends_with("an outage of 8.3s; a failover after a crash takes 9.5s to 11.0s"));
    }

    #[test]
    fn the_choice_of_failover_is_explained_for_one_server_of_redis() {
        let of = |url: &str| failover_of_redis(&url.parse().unwrap());
        assert!(of("redis://h").unwrap().contains("add failover=none"));
        assert!(of("rediss://h?failover=None").unwrap().contains("remove failover=none"));
        assert_eq!([of("redis+sentinel://h/main"), of("etcd://h")], [None; 2]);
    }
}
