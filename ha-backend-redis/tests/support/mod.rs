//! What the shared harness needs to know of Redis.

pub(crate) mod deployment;
pub(crate) mod forget;
#[expect(dead_code, reason = "only the tests of faults hold a command back")]
pub(crate) mod gateway;
#[expect(dead_code, reason = "each program uses one topology")]
pub(crate) mod servers;
