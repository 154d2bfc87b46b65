//! One call of a procedure: its arguments, and what each answer says about the store.

use std::fmt::Write as _;
use std::time::Duration;

use bytes::BytesMut;
use ha_core::backend::RollbackState;
use ha_core::spi::{Lineage, Revision};
use tokio_postgres::types::IsNull;

use crate::wire::{Argument, Decode, Encode, Fields, Mismatch, composite};

/// A call of a procedure, without its first argument: the [`Caller`].
#[derive(Debug)]
pub(crate) struct Call {
    pub(crate) operation: &'static str,
    procedure: &'static str,
    names: Vec<&'static str>,
    pub(crate) arguments: Vec<Argument>,
    /// The history that the call is sent in.
    pub(crate) known: RollbackState,
    /// Whether the answer has to be durable also where reads may be stale. The server knows that
    /// of a commit by itself.
    pub(crate) writes: bool,
    /// The work-sets whose outbox the server admits first.
    pub(crate) work_sets: Vec<Vec<u8>>,
    pub(crate) timeout: Duration,
}

impl Call {
    pub(crate) fn new(
        operation: &'static str,
        procedure: &'static str,
        known: RollbackState,
        timeout: Duration,
    ) -> Self {
        Self {
            operation,
            procedure,
            names: Vec::new(),
            arguments: Vec::new(),
            known,
            writes: false,
            work_sets: Vec::new(),
            timeout,
        }
    }

    /// Adds the argument `name`.
    pub(crate) fn with(mut self, name: &'static str, value: impl Encode) -> Self {
        self.names.push(name);
        self.arguments.push(Argument::new(value));
        self
    }

    /// Marks the call as one that [writes](Self::writes).
    pub(crate) fn durable(mut self) -> Self {
        self.writes = true;
        self
    }

    /// The statement. Its comment tells an operator who looks at the server what the call is for.
    pub(crate) fn text(&self, schema: &str) -> String {
        let Self { operation, procedure, .. } = self;
        let mut text = format!("/* {operation} */ call \"{schema}\".{procedure}(caller => $1");
        (2..).zip(&self.names).for_each(|(number, name)| _ = write!(text, ", {name} => ${number}"));
        text + ", answer => null)"
    }
}

/// What an answer waits for.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Barrier {
    Nothing = 0,
    Disk = 1,
    Standby = 2,
    /// The standbys that the server's record of its replication asks for, if any.
    Recorded = 4,
    DiskAndRecorded = 5,
}

impl Encode for Barrier {
    fn encode(&self, out: &mut BytesMut) -> IsNull {
        (*self as i32).encode(out)
    }
}

composite! {
    pub(crate) struct Caller<'a>, sent as ha.caller {
        pub(crate) space: Vec<u8>,
        pub(crate) session: Option<i64>,
        pub(crate) generation: i64,
        pub(crate) revision: i64,
        /// In microseconds.
        pub(crate) hold: i64,
        pub(crate) barrier: Barrier,
        pub(crate) lane: i64,
        pub(crate) work_sets: &'a [Vec<u8>],
    }
}

composite! {
    #[derive(Debug)]
    pub(crate) struct Status, received as ha.status {
        pub(crate) is_lost: bool,
        pub(crate) epoch: u64,
        pub(crate) generation: u64,
        pub(crate) revision: Revision,
        /// How long new grants are held back.
        pub(crate) hold_micros: u64,
        /// How soon a session of the namespace can expire.
        pub(crate) due_micros: u64,
        pub(crate) is_expiry_blocked: bool,
    }
}

/// The fields of an answer behind its status.
pub(crate) trait Body: Sized {
    fn read(fields: &mut Fields<'_>) -> Result<Self, Mismatch>;
}

impl Body for () {
    fn read(_: &mut Fields<'_>) -> Result<Self, Mismatch> {
        Ok(())
    }
}

impl<T: Decode> Body for Option<T> {
    fn read(fields: &mut Fields<'_>) -> Result<Self, Mismatch> {
        fields.read("result")
    }
}

impl<T: Decode> Body for Vec<T> {
    fn read(fields: &mut Fields<'_>) -> Result<Self, Mismatch> {
        fields.read("results")
    }
}

/// The answer of a procedure.
#[derive(Debug)]
pub(crate) struct Answer<B> {
    pub(crate) status: Status,
    pub(crate) lineage: Lineage,
    pub(crate) body: B,
}
