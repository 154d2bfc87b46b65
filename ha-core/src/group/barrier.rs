//! Waits until the members of a group have reached a version.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{Group, Member, Status, View};
use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::runtime::{Backoff, within};
use crate::visible::first_few;

/// How long the store has for its first answer, however short the timeout is.
const FIRST_ANSWER: Duration = Duration::from_secs(1);

/// Waits until all live members of a group have a version of something, or a later one.
///
/// Get one from [`Group::barrier`]. Observers can wait too.
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let backend = Arc::new(MemoryBackend::new());
/// # let node = Coordinator::builder(backend).node("node-1").connect().await?;
/// let api = node.group("api")?;
///
/// // Each member, once it has loaded version 7:
/// let membership = api.join(ha::group::Profile::new()).await?;
/// membership.reached("config", 7).await?;
///
/// // The process that has published it:
/// api.barrier("config")?.wait(7).await?;
/// # Ok(())
/// # }
/// ```
///
/// | a member that | is |
/// |---|---|
/// | joins during the wait | waited for, unless [`without_latecomers`](Self::without_latecomers) |
/// | is drained | not waited for, unless [`with_drained`](Self::with_drained) |
/// | is not ready | waited for |
/// | cannot be reached, or has died | waited for until its session has ended; by then it knows that it is not a member |
///
/// # Guarantees
/// A [read](Group::read) during the call showed that every relevant member has the version. By
/// default an empty group does not open the barrier.
///
/// # Not promised
/// A node can join right afterwards with an older version. Let members load the latest one before
/// they become ready.
#[derive(Clone, Debug)]
#[must_use = "a barrier does nothing until `wait`"]
pub struct Barrier {
    group: Group,
    label: Name,
    min_members: usize,
    needs_all: bool,
    counts_drained: bool,
    counts_latecomers: bool,
}

/// The state of one wait.
#[derive(Default)]
struct Progress {
    /// The nodes that were members when the wait began.
    first: BTreeSet<String>,
    /// Why the last view did not open the barrier.
    missing: Option<String>,
}

impl Barrier {
    pub(super) fn new(group: Group, subject: &str) -> Result<Self, Error> {
        Ok(Self {
            group,
            label: label(subject)?,
            min_members: 1,
            needs_all: true,
            counts_drained: false,
            counts_latecomers: true,
        })
    }

    /// Also requires at least `count` members with the version. Default: 1.
    pub fn min_members(self, count: usize) -> Self {
        Self { min_members: count, ..self }
    }

    /// Opens once `count` members have the version, even if others do not.
    pub fn quorum(self, count: usize) -> Self {
        Self { min_members: count, needs_all: false, ..self }
    }

    /// Waits for drained members too.
    pub fn with_drained(self) -> Self {
        Self { counts_drained: true, ..self }
    }

    /// Does not wait for nodes that join after the wait has begun.
    pub fn without_latecomers(self) -> Self {
        Self { counts_latecomers: false, ..self }
    }

    /// Waits without a timeout, even through outages. Returns the view that opened the barrier.
    ///
    /// # Errors
    /// `Closed` after a shutdown; `Denied` from the backend.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn wait(&self, version: u64) -> Result<View, Error> {
        self.pass(version, &mut Progress::default()).await
    }

    /// Waits at most for `timeout`. The store always gets one second for its first response, so
    /// `Duration::ZERO` checks whether the barrier is open.
    ///
    /// # Errors
    /// `Timeout`, which names the members that are behind. Otherwise as [`wait`](Self::wait).
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn wait_timeout(&self, version: u64, timeout: Duration) -> Result<View, Error> {
        let runtime = self.group.engine.shared().runtime();
        let mut progress = Progress::default();
        let mut passed = within(&**runtime, timeout, self.pass(version, &mut progress)).await;
        if passed.is_none() && progress.missing.is_none() && timeout < FIRST_ANSWER {
            let read = within(&**runtime, FIRST_ANSWER - timeout, self.begin(&mut progress)).await;
            passed = read.transpose()?.filter(|view| self.is_open(view, version, &mut progress)).map(Ok);
        }
        passed.unwrap_or_else(|| {
            Err(Error::new(ErrorKind::Timeout, "wait for group")
                .on(format_args!("{:?} to have {} {version}", self.group.name(), self.label))
                .because(progress.missing.as_deref().unwrap_or("the store did not answer")))
        })
    }

    async fn begin(&self, progress: &mut Progress) -> Result<View, Error> {
        let view = self.read().await?;
        progress.first = view.members().map(|member| member.node.clone()).collect();
        Ok(view)
    }

    async fn pass(&self, version: u64, progress: &mut Progress) -> Result<View, Error> {
        let mut view = self.begin(progress).await?;
        let mut backoff = Backoff::urgent();
        while !self.is_open(&view, version, progress) {
            // The watch can lag behind the read. Without a back-off, this loop would then spin.
            self.group.engine.shared().pause(&mut backoff).await;
            self.group.wait_until(|view| self.is_open(view, version, progress)).await?;
            view = self.read().await?;
        }
        Ok(view)
    }

    async fn read(&self) -> Result<View, Error> {
        let mut backoff = Backoff::urgent();
        loop {
            match self.group.read().await {
                Err(error) if error.is_transient() => self.group.engine.shared().pause(&mut backoff).await,
                read => return read,
            }
        }
    }

    fn is_open(&self, view: &View, version: u64, progress: &mut Progress) -> bool {
        let version_of = |member: &Member| member.labels.get(self.label.as_str())?.trim().parse::<u64>().ok();
        let mut arrived = 0;
        let mut behind = Vec::new();
        for member in view.members().filter(|member| self.counts_drained || member.status == Status::Active) {
            if version_of(member) >= Some(version) {
                arrived += 1;
            } else if self.counts_latecomers || progress.first.contains(&member.node) {
                behind.push(member.node.clone());
            }
        }
        progress.missing = if self.needs_all && !behind.is_empty() {
            Some(format!("these members are behind: {}", first_few(&behind)))
        } else {
            (arrived < self.min_members).then(|| format!("{arrived} of {} members have it", self.min_members))
        };
        progress.missing.is_none()
    }
}

/// The name of the label that holds a member's version of `subject`.
pub(super) fn label(subject: &str) -> Result<Name, Error> {
    Name::parse_user("barrier", &format!("version.{}", Name::parse_user("barrier", subject)?))
}
