//! Real servers for tests: started, broken and ended by the test that needs them.
//!
//! Nothing is installed and no service of the machine is touched. A server is a child process with a folder and an address of its own, so that
//! tests run side by side. However the test ends, also by `kill -9`, its servers die and their folders go; the folder of a test that failed
//! stays, and the message says where.
//!
//! | file | what it offers |
//! |---|---|
//! | [`Program`] | where the binary of a server comes from, or what to do about one that is missing |
//! | [`Process`] | one child process: killed, stopped, continued, ended |
//! | [`Host`] | the program of one server, which is restarted with its data |
//! | [`Folder`], [`Address`] | a place of its own on the disk and in the network |
//! | [`Authority`] | certificates |
//! | [`Proxy`] | a way to a server that can be cut, reset, held, delayed, made deaf or mute |
//! | [`Gateway`] | a way to a gRPC server on which single requests are lost, held, answered late or never |
//! | [`holder`], [`Scene`], [`Recorder`] | processes that hold things, what is done to them, and one history of it all |
//! | [`trial`](trial()), [`need`] | a test that needs some of this, and shows as ignored without it |
//! | [`setup`] | the suite on servers, with faults on the route of each node |
//! | [`testbed`] | tests that kill and freeze servers and holders, and judge the history |
//! | [`administrator`] | entries that are deleted and sessions that are ended from outside |
//! | [`dropping`] | futures that are dropped wherever they are |
//! | [`broken`] | backends with a defect, to see that tests catch it |
//! | [`etcd`], [`redis`], [`zookeeper`] | one server or several |

mod address;
pub mod administrator;
mod authority;
pub mod broken;
pub mod dropping;
pub mod etcd;
mod folder;
mod gateway;
mod ghosts;
pub mod holder;
mod host;
mod http;
mod process;
mod program;
mod proxy;
mod recorder;
pub mod redis;
mod scene;
pub mod setup;
pub mod testbed;
mod trial;
mod watchdog;
pub mod zookeeper;

pub use address::Address;
pub use authority::{Authority, Certificate};
pub use folder::Folder;
pub use gateway::{Call, Fate, Gate, Gateway};
pub use host::Host;
pub use process::Process;
pub use program::Program;
pub use proxy::{Direction, Proxy};
pub use recorder::{Recorder, recorded};
pub use scene::Scene;
pub use trial::{Test, need, run_trials, trial, trials};

use crate::harness::{Missing, missing_is_a_failure};

/// What was found, for a test that ends when it is `None`; the reason is on the standard error then.
///
/// # Panics
/// With `HA_TEST_REQUIRE=1`, if something is missing.
#[deprecated = "the test then shows as passed; use `need` in a `trial`, which shows as ignored"]
pub fn or_skip<T>(found: Result<T, Missing>) -> Option<T> {
    match found {
        Ok(found) => Some(found),
        Err(missing) => {
            assert!(!missing_is_a_failure(), "{missing}");
            eprintln!("skipped: {missing}");
            None
        }
    }
}
