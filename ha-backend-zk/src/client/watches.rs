//! The listeners of watches.
//!
//! A watch lasts as long as its connection. A server could restore it on the next connection, but
//! would not report what happened in between. So the backend watches and reads everything again
//! after each reconnect, and the client restores nothing.

use std::collections::BTreeMap;

use tokio::sync::{mpsc, oneshot};

use super::session::Command;

/// What happened to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EventKind {
    Created,
    Deleted,
    Written,
}

/// What the watch of one node reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NodeEvent {
    /// The incarnation that this transaction created was deleted.
    Deleted(u64),
    /// The incarnation that this transaction created was written.
    Written(u64),
    Other,
}

/// What a watch covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Scope {
    /// One change of one node.
    Node,
    /// All changes of a node and of the nodes below it.
    Tree,
}

/// A watch of a node and the nodes below it. It lasts as long as the connection.
#[derive(Debug)]
pub(crate) struct TreeWatcher {
    paths: mpsc::UnboundedReceiver<(EventKind, String)>,
    _guard: UnwatchGuard,
}

impl TreeWatcher {
    pub(super) fn new(
        paths: mpsc::UnboundedReceiver<(EventKind, String)>,
        commands: mpsc::WeakUnboundedSender<Command>,
        path: &str,
    ) -> Self {
        Self { paths, _guard: UnwatchGuard { commands, scope: Scope::Tree, path: Some(path.to_owned()) } }
    }

    /// The path of the next node that was created, written or deleted; `None` once the connection
    /// has broken.
    ///
    /// # Cancel safety
    /// Nothing is lost.
    pub(crate) async fn next(&mut self) -> Option<String> {
        self.paths.recv().await.map(|(_, path)| path)
    }

    /// The next event among those that have arrived.
    pub(crate) fn arrived(&mut self) -> Option<(EventKind, String)> {
        self.paths.try_recv().ok()
    }

    /// Whether the connection has broken, so that events are missing.
    pub(crate) fn is_broken(&self) -> bool {
        self.paths.is_closed()
    }
}

/// A watch that reports one change of one node.
#[derive(Debug)]
pub(crate) struct NodeWatcher {
    event: oneshot::Receiver<EventKind>,
    guard: UnwatchGuard,
    /// The transaction that created the node, if it exists.
    created: Option<u64>,
}

impl NodeWatcher {
    pub(super) fn new(
        event: oneshot::Receiver<EventKind>,
        commands: mpsc::WeakUnboundedSender<Command>,
        path: &str,
        created: Option<u64>,
    ) -> Self {
        let guard = UnwatchGuard { commands, scope: Scope::Node, path: Some(path.to_owned()) };
        Self { event, guard, created }
    }

    /// Waits until the node changes. If the connection breaks first, it waits for ever.
    pub(crate) async fn changed(mut self) -> NodeEvent {
        let Ok(kind) = (&mut self.event).await else { return std::future::pending().await };
        self.guard.path = None;
        match (kind, self.created) {
            (EventKind::Deleted, Some(created)) => NodeEvent::Deleted(created),
            (EventKind::Written, Some(created)) => NodeEvent::Written(created),
            _ => NodeEvent::Other,
        }
    }
}

/// Tells the session's task when a watcher is dropped.
#[derive(Debug)]
struct UnwatchGuard {
    /// Weak, so that a watch does not keep the session open.
    commands: mpsc::WeakUnboundedSender<Command>,
    scope: Scope,
    /// `None` once the server has removed the watch by itself.
    path: Option<String>,
}

impl Drop for UnwatchGuard {
    fn drop(&mut self) {
        if let Some(path) = self.path.take()
            && let Some(commands) = self.commands.upgrade()
        {
            // A session that is over has no watches.
            commands.send(Command::Unwatch(self.scope, path)).ok();
        }
    }
}

/// The sending end of a watcher.
#[derive(Debug)]
pub(super) enum Listener {
    Node(oneshot::Sender<EventKind>),
    Tree(mpsc::UnboundedSender<(EventKind, String)>),
}

impl Listener {
    pub(super) fn is_gone(&self) -> bool {
        match self {
            Self::Node(listener) => listener.is_closed(),
            Self::Tree(listener) => listener.is_closed(),
        }
    }
}

/// The listeners of one connection, by what they watch.
#[derive(Debug, Default)]
pub(super) struct Watches(BTreeMap<Scope, BTreeMap<String, Watched>>);

#[derive(Debug, Default)]
struct Watched {
    listeners: Vec<Listener>,
    /// How many requests to watch the node have no reply yet.
    asked: usize,
}

impl Watches {
    /// Notes a request to watch the node.
    pub(super) fn ask(&mut self, scope: Scope, path: &str) {
        self.0.entry(scope).or_default().entry(path.to_owned()).or_default().asked += 1;
    }

    /// Notes the reply to that request. `listener` is `None` if the server set no watch.
    pub(super) fn answered(&mut self, scope: Scope, path: &str, listener: Option<Listener>) {
        let Some(watched) = self.0.get_mut(&scope).and_then(|all| all.get_mut(path)) else { return };
        watched.asked = watched.asked.saturating_sub(1);
        watched.listeners.extend(listener);
        self.forget_if_idle(scope, path);
    }

    /// Drops the listeners that have gone. Returns whether the server's watch has none left.
    pub(super) fn is_idle(&mut self, scope: Scope, path: &str) -> bool {
        let Some(watched) = self.0.get_mut(&scope).and_then(|all| all.get_mut(path)) else { return false };
        watched.listeners.retain(|listener| !listener.is_gone());
        self.forget_if_idle(scope, path)
    }

    /// Passes an event on to the listeners of the node and of its ancestors.
    pub(super) fn dispatch(&mut self, kind: EventKind, path: &str) {
        let watched = self.0.get_mut(&Scope::Node).and_then(|nodes| nodes.get_mut(path));
        for listener in watched.map(|watched| std::mem::take(&mut watched.listeners)).unwrap_or_default() {
            if let Listener::Node(listener) = listener {
                // The watcher may have been dropped.
                listener.send(kind).ok();
            }
        }
        self.forget_if_idle(Scope::Node, path);
        let Some(trees) = self.0.get(&Scope::Tree) else { return };
        let ends = path.match_indices('/').map(|(at, _)| at).filter(|at| *at > 0).chain([path.len()]);
        for listener in ends.filter_map(|end| trees.get(&path[..end])).flat_map(|watched| &watched.listeners)
        {
            if let Listener::Tree(listener) = listener {
                listener.send((kind, path.to_owned())).ok();
            }
        }
    }

    /// Forgets a node without listeners or pending requests. Returns whether it did.
    fn forget_if_idle(&mut self, scope: Scope, path: &str) -> bool {
        let Some(all) = self.0.get_mut(&scope) else { return false };
        let is_idle = all.get(path).is_some_and(|watched| watched.asked == 0 && watched.listeners.is_empty());
        is_idle && all.remove(path).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::{EventKind, Listener, Scope, Watches};
    use tokio::sync::{mpsc, oneshot};

    fn watch_tree(watches: &mut Watches, path: &str) -> mpsc::UnboundedReceiver<(EventKind, String)> {
        let (listener, changes) = mpsc::unbounded_channel();
        watches.ask(Scope::Tree, path);
        watches.answered(Scope::Tree, path, Some(Listener::Tree(listener)));
        changes
    }

    fn watch_node(watches: &mut Watches, path: &str) -> oneshot::Receiver<EventKind> {
        let (listener, change) = oneshot::channel();
        watches.ask(Scope::Node, path);
        watches.answered(Scope::Node, path, Some(Listener::Node(listener)));
        change
    }

    #[test]
    fn an_event_reaches_the_listeners_of_the_node_and_of_its_ancestors() {
        let mut watches = Watches::default();
        let (mut above, mut beside) = (watch_tree(&mut watches, "/a"), watch_tree(&mut watches, "/a/bc"));
        let mut node = watch_node(&mut watches, "/a/b");
        watches.dispatch(EventKind::Created, "/a/b/c");
        assert!(node.try_recv().is_err(), "that was another node");
        watches.dispatch(EventKind::Written, "/a/b");
        watches.dispatch(EventKind::Deleted, "/a/b");
        assert_eq!(node.try_recv(), Ok(EventKind::Written), "the first change");
        let told: Vec<String> = std::iter::from_fn(|| above.try_recv().ok()).map(|(_, path)| path).collect();
        assert_eq!(told, ["/a/b/c", "/a/b", "/a/b"]);
        assert!(beside.try_recv().is_err());
    }

    #[test]
    fn a_watch_is_idle_once_all_have_left_and_none_is_asked_for() {
        let mut watches = Watches::default();
        let (first, second) = (watch_tree(&mut watches, "/a"), watch_tree(&mut watches, "/a"));
        drop(first);
        assert!(!watches.is_idle(Scope::Tree, "/a"), "the second one watches");
        drop(second);
        watches.ask(Scope::Tree, "/a");
        assert!(!watches.is_idle(Scope::Tree, "/a"), "another one is on its way");
        watches.answered(Scope::Tree, "/a", None);
        assert!(!watches.is_idle(Scope::Tree, "/a"), "it is forgotten already");
        drop(watch_node(&mut watches, "/a"));
        assert!(watches.is_idle(Scope::Node, "/a"));
        assert!(!watches.is_idle(Scope::Node, "/a"), "only once");
    }
}
