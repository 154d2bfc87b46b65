//! What the shared harness needs to know of Redis.

pub(crate) mod deployment;
pub(crate) mod forget;
pub(crate) mod gateway;
#[expect(dead_code, reason = "each program uses one topology")]
pub(crate) mod servers;
