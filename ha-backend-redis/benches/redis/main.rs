//! How fast the recipes are on Redis, beside scripts of the client library alone on the same server in the same run: see [`ha_conformance::figures`].

mod idle;
mod raw;

use std::process::ExitCode;
use std::sync::Arc;

use ha_backend_redis::{RedisBackend, RedisConfig};
use ha_conformance::figures::{self, Failure, Subject, Targets};
use ha_conformance::servers::redis::Redis;
use ha_core::spi::Backend;
use ha_core::{Error, ErrorKind};

struct OnRedis;

impl Subject for OnRedis {
    const NAME: &'static str = "redis";
    const TARGETS: Targets = targets();
    type Raw = raw::Raw;

    fn backend(address: &str) -> Result<Arc<dyn Backend>, Error> {
        let address: std::net::SocketAddr = address
            .parse()
            .map_err(|error| Error::new(ErrorKind::InvalidInput, "read address").with_source(error))?;
        Ok(Arc::new(RedisBackend::new(RedisConfig::new(address.ip().to_string(), address.port()))))
    }
}

const fn targets() -> Targets {
    let mut targets = Targets::NONE;
    targets.uncontended = Some("<= 1.3");
    targets.many = Some(">= 0.6");
    targets.hand_over = Some("<= 3");
    targets.work_set = Some(">= 100000");
    targets.failover = Some("<= 1");
    targets.expiry = Some("<= 0.05");
    targets.rescue = Some("<= 1");
    targets
}

fn main() -> Result<ExitCode, Failure> {
    let runtime = || tokio::runtime::Builder::new_current_thread().enable_all().build();
    if let Ok(url) = std::env::var(idle::URL) {
        runtime()?.block_on(idle::stay(&url))?;
        return Ok(ExitCode::SUCCESS);
    }
    // It stays false in the processes that other parts start.
    let mut has_server = false;
    let ended = figures::main::<OnRedis, _>(|| {
        let redis = Redis::builder().without_persistence().start()?;
        let address = redis.server(0).address().to_string();
        has_server = true;
        Ok((redis, address))
    });
    let named: Vec<String> = std::env::args().skip(1).filter(|argument| !argument.starts_with('-')).collect();
    if has_server && (named.is_empty() || named.iter().any(|name| name == "idle")) {
        runtime()?.block_on(idle::measure())?;
    }
    Ok(ended)
}
