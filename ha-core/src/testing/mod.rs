//! Support for tests, which the product never calls.
//!
//! `fuzz` runs a parser on seeded random input, and the backends' tests use it too. `model_test`
//! drives the state machines of recipes against a model of a store, and has runtimes with virtual
//! time.

pub mod fuzz;
#[cfg(test)]
pub(crate) mod model_test;
