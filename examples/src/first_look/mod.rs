//! Programs that show one recipe each under faults. The shortest examples are in `recipes`.
//!
//! Each program runs several nodes in one process, on the in-memory store, and exits by itself. Run
//! one with `cargo run -p ha-examples --bin NAME`. A program is either the file `NAME.rs`, or the
//! folder `NAME/` with the program in `main.rs` and its service beside it. The library exports
//! those services and [`stand_in`], which lets a program kill or freeze one of its nodes.

pub mod fencing;
pub mod garbage;
pub mod policy;
pub mod rules;
pub mod stand_in;
