//! The services of an automation platform, and a program that runs and breaks them.
//!
//! | module | what it is |
//! |---|---|
//! | [`service`] | the skeleton of a daemon; copy it for a service of your own |
//! | [`daemons`] | nine daemons on that skeleton |
//! | [`platform`] | starts three boxes of them, breaks them, and judges their records |
//! | all others | parts of the short programs that show one recipe each |

pub mod daemons;
#[cfg(test)]
mod doomed;
pub mod fencing;
pub mod garbage;
pub mod platform;
pub mod policy;
pub mod rules;
pub mod service;
pub mod stand_in;
