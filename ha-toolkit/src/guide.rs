//! Tasks to copy, and what to know before relying on them.
//!
//! Whole programs, to begin with:
//!
//! * [`one_job`]: one of three machines does a job, with SIGTERM and health checks.
//! * [`each_webhook_once`]: every request is handled once, with retries.
//! * [`effects_once`]: rows in PostgreSQL that are written once, and only by the holder.
//! * [`spread_sensors`]: machines share a few hundred sensors.
//! * [`follow_settings`]: a setting that all processes follow.
//! * [`testing`]: tests of your service without a server.
//! * [`coming_from`]: tooz, Curator, client-go, Consul and Redisson, call by call.
//!
//! To look things up:
//!
//! * [`choosing`]: which recipe, which way of using it, which store.
//! * [`timing`] and [`defaults`]: what a ttl means and costs; every default with its reason.
//! * [`guarantees`]: what is promised, each promise with a number and a test.
//! * [`failure_modes`]: what happens when a process, a network or a store fails, and what your code has to do.
//! * [`fencing`]: how a resource refuses a holder that was replaced.
//! * [`members`], [`partitions`], [`work_sets`]: names and restarts, and sharing work.
//! * [`workers`] and [`limits`]: a handler for each item; limits for all machines together.
//! * [`operating`]: configuration, probes, events, metrics, and what to alert on.
//! * [`steering`]: seeing who holds what; handing over, draining, pausing.
//! * [`writing_a_backend`]: for a store that is not there yet.

pub use ha_core::guide::*;

pub mod one_job {
    #![doc = include_str!("guide/one_job.md")]
}

pub mod each_webhook_once {
    #![doc = include_str!("guide/each_webhook_once.md")]
}

pub mod effects_once {
    #![doc = include_str!("guide/effects_once.md")]
}

pub mod spread_sensors {
    #![doc = include_str!("guide/spread_sensors.md")]
}

pub mod follow_settings {
    #![doc = include_str!("guide/follow_settings.md")]
}

pub mod testing {
    #![doc = include_str!("guide/testing.md")]
}

pub mod coming_from {
    #![doc = include_str!("guide/coming_from.md")]
}
