//! The platform on real Redis servers. Their primaries are killed while it runs, and a sentinel
//! promotes replicas.

mod on_servers;

use std::process::ExitCode;
use std::time::Duration;

use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::{need, run_trials, trial};

/// With a shorter time, a sentinel also declares the new primary dead while it is still connecting
/// to it.
const DOWN_AFTER: Duration = Duration::from_secs(2);

/// Sessions must outlive a failover of about four seconds. After a failover the store grants
/// nothing and ends no session for the longest ttl.
const PACE: on_servers::Pace = on_servers::Pace { ttl: 10, together: 22, patience: 20 };

fn main() -> ExitCode {
    let name = "redis::the_platform_passes_its_verification_while_primaries_of_its_store_are_replaced";
    run_trials(1, vec![trial(name, &[], failovers)])
}

fn failovers() {
    // Use one sentinel. Three sometimes fail to agree on which of them acts, and retry after six
    // seconds. That delay ends sessions, which is not the subject of this test.
    let redis = need(Redis::builder().replicas(2).sentinels(1).down_after(DOWN_AFTER).start());
    let sentinels = redis.sentinel_addresses().join(",");
    // These servers are new, so they can grant at once.
    let url = format!("redis+sentinel://{sentinels}/{}?first_use=grant", Redis::MASTER);
    on_servers::passes_its_verification(
        &url,
        PACE,
        |server| {
            redis.server(server).kill();
            // If it was the primary, it stays down until a replica is promoted.
            assert_ne!(redis.primary(), server);
        },
        |server| redis.server(server).start(),
    );
}
