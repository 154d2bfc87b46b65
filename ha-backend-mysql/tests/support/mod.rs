//! What the test programs share.
#![allow(dead_code, reason = "each program uses a part")]

pub(crate) mod deployment;
pub(crate) mod gateway;

use std::sync::Arc;

use ha_backend_mysql::{MysqlBackend, MysqlConfig};
use ha_core::spi::Backend;

pub(crate) fn config(url: &str) -> MysqlConfig {
    MysqlConfig::from_url(&url.parse().unwrap()).unwrap()
}

pub(crate) fn connect(url: &str) -> Arc<dyn Backend> {
    Arc::new(MysqlBackend::new(config(url)))
}
