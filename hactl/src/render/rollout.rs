//! Renders the value of a rollout. The follower decides which version `rollout()` returns.

use futures_util::future::OptionFuture;
use ha::Grant;
use tokio::sync::{mpsc, oneshot};

use super::options::Options;
use super::pass::Service;
use crate::daemon::{Control, Daemon};
use crate::failure::{Cause, Failure, Result};
use crate::listen::Entry;
use crate::rollout::{Follower, Means, Order, Rollout, Target};
use crate::run::Timing;
use crate::systemd;

/// The requests from a follower to its renderer. By default there is no follower.
#[derive(Debug, Default)]
pub(super) struct Orders {
    incoming: Option<mpsc::UnboundedReceiver<Order>>,
    value: Option<String>,
    /// This field and `done` belong to the order that the next pass completes.
    turn: Option<Grant>,
    done: Option<oneshot::Sender<Result<()>>>,
}

/// Returns the orders for the renderer, and the follower that gives them. Without `--rollout`,
/// neither does anything.
pub(super) fn follow<'a>(
    service: Service<'a>,
    daemon: &'a Daemon,
    entry: &'a Entry,
    control: &'a Control,
) -> Result<(Orders, impl Future)> {
    let options = service.options;
    let Some(name) = &options.following.rollout else {
        return Ok((Orders::default(), OptionFuture::default()));
    };
    let (orders, incoming) = mpsc::unbounded_channel();
    let target = Target {
        daemon,
        control,
        name,
        following: &options.following,
        means: Means::Renderer(orders),
        setup: &options.setup,
        timing: Timing::of(&daemon.node, &options.stopping)?,
        timeout: options.timeout,
        keeps: options.keep,
    };
    let follow = async move {
        let options = options.clone();
        if let Ok(Some(path)) = service.disk.work(move || Ok(state_file(&options))).await {
            Follower::run(&target, entry, &path).await;
        }
    };
    Ok((Orders { incoming: Some(incoming), ..Orders::default() }, Some(Box::pin(follow)).into()))
}

/// Blocks on the disk.
fn state_file(options: &Options) -> Option<std::path::PathBuf> {
    options.following.state.clone().or_else(|| Some(options.destinations().next()?.helper("rollout")))
}

/// The value of the latest version, for a dry run.
pub(super) async fn latest(service: &Service<'_>) -> Result<Option<String>> {
    let Some(name) = &service.options.following.rollout else { return Ok(None) };
    let rollout = Rollout::new(service.settings, service.node, name)?;
    let record = rollout.read().await?.situation.record;
    rollout.value(record.latest().ok_or_else(|| rollout.unpublished())?.number).await.map(Some)
}

impl Orders {
    pub(super) fn value(&self) -> Option<&str> {
        self.value.as_deref()
    }

    pub(super) fn turn(&self) -> Option<&Grant> {
        self.turn.as_ref()
    }

    pub(super) fn is_pending(&self) -> bool {
        self.done.is_some()
    }

    /// If the files follow a rollout, waits until this node has a version to render.
    pub(super) async fn until_value(&mut self) {
        if self.incoming.is_some() && self.value.is_none() {
            systemd::status("the files wait for a version of their roll-out");
            self.next().await;
        }
    }

    /// Waits for an order. This method is cancel safe.
    pub(super) async fn next(&mut self) {
        let order = OptionFuture::from(self.incoming.as_mut().map(mpsc::UnboundedReceiver::recv)).await;
        let Some(Order { value, turn, done }) = order.flatten() else { return std::future::pending().await };
        self.value = Some(value);
        self.turn = turn;
        self.done = Some(done);
    }

    /// Reports the outcome of the pass to the follower.
    pub(super) fn answer(&mut self, failures: &[Failure]) {
        let Some(done) = self.done.take() else {
            self.turn = None;
            return;
        };
        let turn = self.turn.take();
        let failure = failures.first().map(|failure| match failure.cause {
            Cause::Unreachable | Cause::Unknown => Failure::new(Cause::Lost, failure),
            _ => failure.clone(),
        });
        // A later pass must not retry the version outside a turn.
        if failure.is_some() && turn.is_some() {
            self.value = None;
        }
        done.send(failure.map_or(Ok(()), Err)).ok();
    }
}
