//! What to know before relying on this: in the order in which questions come up.
//!
//! * [`choosing`]: which recipe, which way of using it, which store.
//! * [`guarantees`]: what is promised, each promise with a number and a test.
//! * [`timing`]: what a ttl means, what it costs, and how long things take.
//! * [`fencing`]: keeping a holder that was replaced from doing harm, in the store and outside.
//! * [`failure_modes`]: what happens when a process, a network or a store fails, and what your code
//!   has to do.
//! * [`your_code`]: where the toolkit calls your code, and what it costs if that blocks or panics.
//! * [`members`]: names and restarts, groups, draining.
//! * [`partitions`]: owning pieces of work, planners, restarts, and what happens when an owner does
//!   not let go.
//! * [`work_sets`]: items that are done once each, retries, dead letters; one configuration for
//!   each process.
//! * [`workers`]: a handler for each item; replacing, cancelling and awaiting one; traces.
//! * [`limits`]: at most *n* at once, or in a span of time, on all nodes together.
//! * [`jobs`]: work at fixed times, cron expressions, changes of the clocks, missed times.
//! * [`operating`]: configuration, probes, events, metrics, spans, and what to alert on.
//! * [`problems`]: every way in which a platform fails to do its work; the terms of an election.
//! * [`steering`]: seeing who holds what; handing over, draining, pausing.
//! * [`defaults`]: every default with its reason.
//! * [`writing_a_backend`]: for a store that is not there yet.

pub mod choosing {
    #![doc = include_str!("guide/choosing.md")]
}

pub mod guarantees {
    #![doc = include_str!("guide/guarantees.md")]
}

pub mod timing {
    #![doc = include_str!("guide/timing.md")]
}

pub mod fencing {
    #![doc = include_str!("guide/fencing.md")]
}

pub mod failure_modes {
    #![doc = include_str!("guide/failure_modes.md")]
}

pub mod your_code {
    #![doc = include_str!("guide/your_code.md")]
}

pub mod operating {
    #![doc = include_str!("guide/operating.md")]
}

pub mod steering {
    #![doc = include_str!("guide/steering.md")]
}

pub mod members {
    #![doc = include_str!("guide/members.md")]
}

pub mod partitions {
    #![doc = include_str!("guide/partitions.md")]
}

pub mod work_sets {
    #![doc = include_str!("guide/work_sets.md")]
}

pub mod workers {
    #![doc = include_str!("guide/workers.md")]
}

pub mod limits {
    #![doc = include_str!("guide/limits.md")]
}

pub mod jobs {
    #![doc = include_str!("guide/jobs.md")]
}

pub mod problems {
    #![doc = include_str!("guide/problems.md")]
}

pub mod defaults {
    #![doc = include_str!("guide/defaults.md")]
}

pub mod writing_a_backend {
    #![doc = include_str!("guide/writing_a_backend.md")]
}
