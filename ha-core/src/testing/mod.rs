//! What only tests need.

pub mod fuzz;
#[cfg(test)]
pub(crate) mod model_test;
