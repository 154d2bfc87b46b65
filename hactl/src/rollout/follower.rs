//! The main loop of a node: reports its version, and applies each new version in its turn.

use std::path::Path;
use std::time::Duration;

use futures_util::FutureExt;
use ha::Grant;
use ha::group::{Membership, Profile};
use ha::inspect::TaskState;
use ha::spi::Txn;
use ha::supervisor::{Rule, Streak};

use super::record::{Turn, Version, shortened};
use super::situation::{self, Situation};
use super::state::{Release, State};
use super::{Means, Rollout, Target};
use crate::clock::{self, Instant};
use crate::daemon::first;
use crate::disk::Disk;
use crate::failure::{Cause, Result};
use crate::listen::Entry;
use crate::systemd;

/// The delay before retrying after a store error or timeout.
const RETRY: Duration = Duration::from_secs(1);

/// How long a stop waits for the store.
const LAST_WORDS: Duration = Duration::from_secs(3);

#[derive(Debug)]
pub(crate) struct Follower<'a> {
    target: &'a Target<'a>,
    entry: &'a Entry,
    rollout: Rollout<'a>,
    membership: Membership,
    path: &'a Path,
    state: State,
    /// A failure that has not been written to the record yet.
    unrecorded: Option<Turn>,
    /// Set while the node cannot get a version that is known to be good.
    trouble: Option<Trouble>,
    backoff: Streak,
}

#[derive(Debug)]
struct Trouble {
    reason: String,
    retry: Instant,
}

/// What a node does next.
#[derive(Debug)]
enum Step {
    Wait,
    /// Records the outcome of its last turn, or that the version is complete.
    Record,
    TakeTurn,
    /// Applies a known-good version. The node has no working version, so it needs no turn.
    Recover(Fallback),
}

#[derive(Debug)]
enum Fallback {
    Own(Release),
    Complete(Version),
}

impl<'a> Follower<'a> {
    /// Follows the rollout until the control of `target` is stopped. `path` is the `--state` file.
    pub(crate) async fn run(target: &'a Target<'a>, entry: &'a Entry, path: &'a Path) {
        let control = target.control;
        let mut backoff: Streak = Streak::new(Rule::LASTING);
        while control.stop_signal().is_none() {
            let follow = async {
                let Some(follower) = Self::join(target, entry, path).await? else { return Ok(()) };
                follower.follow().await
            };
            if let Err(failure) = Box::pin(follow).await {
                tracing::warn!("cannot follow roll-out {:?}: {failure}", target.name);
                entry.update(|task| task.troubles.rollout = Some((TaskState::Failing, failure.to_string())));
                control.unless_stopped(tokio::time::sleep(backoff.pause(clock::now()))).await;
            }
        }
    }

    /// Returns `None` if a stop is requested first.
    async fn join(target: &'a Target<'a>, entry: &'a Entry, path: &'a Path) -> Result<Option<Self>> {
        let daemon = target.daemon;
        let name = target.name.to_owned();
        let file = path.to_owned();
        let state = Disk::new(&daemon.node, target.control).work(move || State::load(&file, &name)).await?;
        if let Some(release) = state.has() {
            target.resume(release).await;
        }
        let rollout = Rollout::new(&daemon.settings, &daemon.node, target.name)?;
        let join = rollout.group.join(situation::profile(target.name, state.has(), ""));
        let Some(membership) = target.control.unless_stopped(join).await.transpose()? else {
            return Ok(None);
        };
        let backoff = Streak::new(Rule::LASTING);
        Ok(Some(Self {
            target,
            entry,
            rollout,
            membership,
            path,
            state,
            unrecorded: None,
            trouble: None,
            backoff,
        }))
    }

    async fn follow(mut self) -> Result<()> {
        let control = self.target.control;
        let mut alarm = self.rollout.watch()?;
        let mut told = None;
        while control.stop_signal().is_none() {
            let began = clock::now();
            let retry = match self.step().await {
                Ok(true) => continue,
                Ok(false) => {
                    told = None;
                    self.trouble.as_ref().map(|it| it.retry).filter(|retry| began < *retry)
                }
                Err(failure) => {
                    if told.replace(failure.to_string()) != told {
                        tracing::warn!("roll-out {:?} waits: {failure}", self.target.name);
                    }
                    let trouble = (TaskState::Failing, failure.to_string());
                    self.entry.update(|task| task.troubles.rollout = Some(trouble));
                    self.recover_without_store().await;
                    Some(clock::now() + RETRY)
                }
            };
            let change = async {
                tokio::select! {
                    () = alarm.rings() => {}
                    () = first(retry.map(clock::sleep_until)) => {}
                }
            };
            control.unless_stopped(change).await;
        }
        tokio::time::timeout(LAST_WORDS, self.leave()).await.ok();
        Ok(())
    }

    /// Records a turn that has just ended, which would otherwise block other nodes until a restart.
    async fn leave(self) -> Result<()> {
        self.report().await?;
        loop {
            let mut snapshot = self.rollout.read().await?;
            let has_news = matches!(self.decide(&mut snapshot.situation), Step::Record);
            if !has_news || self.rollout.save(&snapshot, Txn::new()).await? {
                // The task may restart immediately, and a process can join a group only once.
                return Ok(self.membership.leave().await?);
            }
        }
    }

    /// Returns false if there is nothing to do. A stop never cancels work that has made changes.
    async fn step(&mut self) -> Result<bool> {
        let look = async {
            self.report().await?;
            // Most changes concern other nodes, so check the watch before reading all members.
            let mut situation = self.rollout.glance().await?;
            let own = || self.trouble.as_ref().map(|it| (TaskState::Failing, it.reason.clone()));
            let trouble = own().or_else(|| situation.trouble_of(self.membership.node()));
            self.entry.update(|task| task.troubles.rollout = trouble);
            match self.decide(&mut situation) {
                Step::Wait => Ok(None),
                _ => self.rollout.read().await.map(Some),
            }
        };
        let Some(mut snapshot) = self.target.control.unless_stopped(look).await.transpose()?.flatten() else {
            return Ok(false);
        };
        match self.decide(&mut snapshot.situation) {
            Step::Wait => return Ok(false),
            Step::Record => {
                if self.rollout.save(&snapshot, Txn::new()).await? {
                    self.unrecorded = None;
                }
            }
            Step::TakeTurn => self.take_turn().await?,
            Step::Recover(Fallback::Own(release)) => self.recover(release).await,
            Step::Recover(Fallback::Complete(version)) => {
                let release = self.fetch(&version).await?;
                self.recover(release).await;
            }
        }
        Ok(true)
    }

    /// For [`Step::Record`], it leaves the new record in `situation`.
    fn decide(&self, situation: &mut Situation) -> Step {
        let node = self.membership.node();
        let before = situation.record.clone();
        // Until the store has the node's report, the outcome of its turn could be misread.
        let number =
            |has: &Release| before.versions.iter().find(|it| it.mark == has.mark).map(|it| it.number);
        if situation.version_of(node) != self.state.has().and_then(number) {
            return Step::Wait;
        }
        situation.end_turn(node, self.unrecorded.as_ref());
        let Some(latest) = before.latest() else { return Step::Wait };
        if situation.record != before || self.unrecorded.is_some() {
            return Step::Record;
        }
        if self.state.has().is_some_and(|has| has.mark == latest.mark) {
            return Step::Wait;
        }
        let has_turn = situation.has_turn(node);
        let is_newcomer = self.state.passed.is_none() && !has_turn;
        if situation.may_begin(node) && !(is_newcomer && latest.is_complete) {
            return Step::TakeTurn;
        }
        if !self.may_recover(is_newcomer) {
            return Step::Wait;
        }
        let complete = || before.complete_before(u64::MAX).cloned().map(Fallback::Complete);
        self.state.passed.clone().map(Fallback::Own).or_else(complete).map_or(Step::Wait, Step::Recover)
    }

    fn may_recover(&self, is_newcomer: bool) -> bool {
        self.state.has().is_none()
            && (is_newcomer || !self.target.keeps)
            && self.trouble.as_ref().is_none_or(|trouble| trouble.retry <= clock::now())
    }

    async fn take_turn(&mut self) -> Result<()> {
        let Target { daemon, control, name, .. } = self.target;
        let node = self.membership.node();
        let mutex = daemon.node.mutex(&format!("{}@{node}", self.rollout.group.name()))?;
        let prepare = async {
            let guard = daemon.settings.read(mutex.acquire()).await?;
            // Once this is stored, the node is a member in the session that holds the mutex.
            daemon.settings.write(self.membership.update(|_| self.profile("it takes its turn"))).await?;
            self.rollout.read().await.map(|snapshot| (guard, snapshot))
        };
        let Some((guard, mut snapshot)) = control.unless_stopped(prepare).await.transpose()? else {
            return Ok(());
        };
        let Some(latest) = snapshot.situation.record.latest() else { return Ok(()) };
        if !snapshot.situation.may_begin(node) {
            return Ok(());
        }
        let release = self.fetch(latest).await?;
        snapshot.situation.begin(node);
        if !self.rollout.save(&snapshot, guard.fence(Txn::new())).await? {
            return Ok(());
        }
        let number = release.number;
        match self.change(release, Some(&guard.grant())).await {
            Ok(()) => {}
            Err(failure) if failure.cause == Cause::Lost => {
                tracing::warn!("version {number} of {name:?} was interrupted: {failure}");
            }
            Err(failure) => {
                tracing::error!("version {number} of {name:?} has failed on this node: {failure}");
                self.unrecorded = Some(Turn::failed(number, &failure.to_string()));
                self.trouble = None;
            }
        }
        Ok(())
    }

    async fn recover(&mut self, release: Release) {
        let number = release.number;
        if let Err(failure) = self.change(release, None).await {
            let reason = format!("it cannot get version {number}: {failure}");
            tracing::warn!("roll-out {:?}: {reason}", self.target.name);
            self.trouble = Some(Trouble {
                reason: shortened(&reason),
                retry: clock::now() + self.backoff.pause(clock::now()),
            });
        }
    }

    /// A failed version must not stay in place for the whole of a store outage.
    async fn recover_without_store(&mut self) {
        if self.unrecorded.is_some()
            && self.may_recover(false)
            && let Some(release) = self.state.passed.clone()
        {
            self.recover(release).await;
        }
    }

    /// Applies and checks `release`. In between, the node has no version.
    async fn change(&mut self, release: Release, turn: Option<&Grant>) -> Result<()> {
        let number = release.number;
        let change = async {
            self.note(self.state.passed.clone(), true).await?;
            self.announce(&format!("it applies version {number}"));
            self.target.apply(&release, turn).await?;
            self.announce(&format!("it checks version {number}"));
            self.target.check(&release, turn).await?;
            self.note(Some(release), false).await
        };
        let changed = change.await;
        match &changed {
            Ok(()) => {
                tracing::info!("this node has version {number} of {:?}", self.target.name);
                self.trouble = None;
                self.backoff.on_success();
            }
            Err(failure) => self.entry.update(|task| {
                task.failures += 1;
                task.failure = Some(failure.to_string());
            }),
        }
        changed
    }

    async fn note(&mut self, passed: Option<Release>, is_touched: bool) -> Result<()> {
        let mut state = self.state.clone();
        let path = self.path.to_owned();
        state.passed = passed;
        state.is_touched = is_touched;
        let disk = Disk::new(&self.target.daemon.node, self.target.control);
        self.state = disk.work(move || state.save(&path).map(|()| state)).await?;
        Ok(())
    }

    async fn fetch(&self, version: &Version) -> Result<Release> {
        let value = self.rollout.value(version.number).await?;
        Ok(Release { number: version.number, mark: version.mark.clone(), value })
    }

    /// Stores the node's version between two changes.
    async fn report(&self) -> Result<()> {
        self.show();
        let profile = self.profile(self.trouble.as_ref().map_or("", |trouble| &trouble.reason));
        if profile == self.membership.profile() {
            return Ok(());
        }
        self.target.daemon.settings.write(self.membership.update(|_| profile)).await
    }

    /// Reports without waiting for the store. The library completes the write in the background.
    fn announce(&self, activity: &str) {
        tracing::info!("roll-out {:?}: {activity}", self.target.name);
        self.show();
        self.membership.update(|_| self.profile(activity)).now_or_never();
    }

    fn profile(&self, activity: &str) -> Profile {
        situation::profile(self.target.name, self.state.has(), activity)
    }

    /// Updates `/ready` and the systemd status. A renderer does this itself.
    fn show(&self) {
        if matches!(self.target.means, Means::Command(_)) {
            let has = self.state.has().map(|has| format!("version {}", has.number));
            self.entry.update(|task| (task.is_healthy, task.terms) = (true, [(None, has.is_some())].into()));
            systemd::status(format_args!(
                "{} of {:?}",
                has.as_deref().unwrap_or("no version"),
                self.target.name
            ));
        }
    }
}
