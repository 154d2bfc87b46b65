//! Replaces `console.rs` in a build without the feature `console`.

use std::future::Ready;

use super::failure::Failure;
use super::site::Site;

pub(super) enum Served {}

impl Served {
    pub(super) fn wait_for_browser(_announce: impl FnOnce(&str)) -> Result<Self, Failure> {
        Err(Failure::new("--console: this build has no console; build it with --features console"))
    }

    pub(super) fn show(&mut self, _site: &Site) -> Ready<Result<(), Failure>> {
        match *self {}
    }
}
