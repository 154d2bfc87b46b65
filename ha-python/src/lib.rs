//! `hatk._native`, the part of the Python package that is written in Rust.
//!
//! No thread of the toolkit touches Python. A call returns an `Operation`, which is a future of the
//! toolkit. Python polls it, and in between waits for a `Bell`, which is a file descriptor. So Python
//! waits by its own means: `poll`, asyncio, eventlet or gevent. Signals and cancellation work as they
//! always do, and cancelling drops the future. Only an ordinary thread blocks here, in the first
//! milliseconds of its wait.
//!
//! No call runs code that is written in Python. Such code can give the interpreter's lock away, and
//! a thread that wants it back during the exit is ended in a way that aborts on frames of Rust.
//!
//! The API that users see, with its docs and types, is in `python/hatk`.

// A test program has no interpreter to link to. Clippy lints a library in that form.
#![cfg(any(clippy, not(test)))]

mod election;
mod flag;
mod group;
mod guard;
mod home;
mod job;
mod lender;
mod lock;
mod log;
mod node;
mod operation;
mod operators;
mod partition;
mod password;
mod planner;
mod rate;
mod registry;
mod runner;
mod store;
mod supervisor;
mod testing;
mod value;
mod work_set;

/// The native part of hatk. It is no public interface.
#[pyo3::pymodule]
mod _native {
    #[pymodule_export]
    use crate::{
        election::Election,
        group::{Group, Membership},
        guard::Guard,
        job::Job,
        lock::Lock,
        log::{log_records, set_log_level},
        node::{Node, connect, notify_systemd, parse_duration},
        operation::{Bell, Operation},
        operators::{Inspect, Steer},
        partition::{Ownership, Partitions},
        password::PasswordRequest,
        rate::RateLimit,
        registry::Registry,
        runner::{Outcome, Runner},
        store::{Collection, Entry, Transaction},
        supervisor::Supervisor,
        testing::{crash, expire, set_cut},
        value::set_exceptions,
        work_set::WorkSet,
    };
}
