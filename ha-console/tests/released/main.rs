//! Checks that code written against earlier releases still compiles.
//!
//! `hactl/tests/released` pins the routes, which `hactl console` serves.
#![expect(dead_code, reason = "what was released is only compiled")]

#[path = "7421d15f/api.rs"]
mod api_of_7421d15f;
#[path = "a4be32a/api.rs"]
mod api_of_a4be32a;
