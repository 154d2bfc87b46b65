//! Watches: what the server tells without being asked, and who hears it.
//!
//! A watch lasts as long as the connection that it was made on. The server would take it over to
//! the next connection, but it never tells what happened in between. So the backend watches and
//! reads everything anew after each change of the connection, and the client has nothing to
//! restore.

use std::collections::BTreeMap;

use tokio::sync::{mpsc, oneshot};

use super::session::Order;

/// What happened to a node, as the server numbers it.
const CREATED: i32 = 1;
const DELETED: i32 = 2;
const WRITTEN: i32 = 3;

/// What a watch of one node has told.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NodeEvent {
    /// The node that was created then was deleted.
    Deleted(u64),
    /// The node that was created then was written.
    Written(u64),
    /// Something else.
    Other,
}

/// What is watched.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Scope {
    /// One node, for one change.
    Node,
    /// A node and all below it.
    Tree,
}

/// Who hears of a change.
#[derive(Debug)]
pub(super) enum Listener {
    /// Takes the kind of the change.
    Node(oneshot::Sender<i32>),
    /// Takes the paths of what has changed.
    Tree(mpsc::UnboundedSender<String>),
}

impl Listener {
    pub(super) fn scope(&self) -> Scope {
        match self {
            Self::Node(_) => Scope::Node,
            Self::Tree(_) => Scope::Tree,
        }
    }

    fn is_gone(&self) -> bool {
        match self {
            Self::Node(listener) => listener.is_closed(),
            Self::Tree(listener) => listener.is_closed(),
        }
    }
}

/// What is watched on one connection.
#[derive(Debug, Default)]
pub(super) struct Watches(BTreeMap<Scope, BTreeMap<String, Watched>>);

#[derive(Debug, Default)]
struct Watched {
    listeners: Vec<Listener>,
    /// How many requests to watch it are not answered yet.
    asked: usize,
}

impl Watches {
    /// The server is asked to watch the node.
    pub(super) fn ask(&mut self, scope: Scope, path: &str) {
        self.0.entry(scope).or_default().entry(path.to_owned()).or_default().asked += 1;
    }

    /// The server has answered: it watches the node for the hearer, or refuses to.
    pub(super) fn answered(&mut self, scope: Scope, path: &str, listener: Option<Listener>) {
        let Some(watched) = self.0.get_mut(&scope).and_then(|all| all.get_mut(path)) else { return };
        watched.asked = watched.asked.saturating_sub(1);
        watched.listeners.extend(listener);
        self.tidy(scope, path);
    }

    /// A hearer has gone. Returns whether the server watches the node for no other one.
    pub(super) fn is_idle(&mut self, scope: Scope, path: &str) -> bool {
        let Some(watched) = self.0.get_mut(&scope).and_then(|all| all.get_mut(path)) else { return false };
        watched.listeners.retain(|listener| !listener.is_gone());
        self.tidy(scope, path)
    }

    /// Forgets a node that is of no interest any more. Returns whether it was.
    fn tidy(&mut self, scope: Scope, path: &str) -> bool {
        let Some(all) = self.0.get_mut(&scope) else { return false };
        let is_idle = all.get(path).is_some_and(|watched| watched.asked == 0 && watched.listeners.is_empty());
        is_idle && all.remove(path).is_some()
    }

    /// Passes a change on.
    pub(super) fn tell(&mut self, kind: i32, path: &str) {
        if !matches!(kind, CREATED | DELETED | WRITTEN) {
            return;
        }
        let watched = self.0.get_mut(&Scope::Node).and_then(|nodes| nodes.get_mut(path));
        for listener in watched.map(|watched| std::mem::take(&mut watched.listeners)).unwrap_or_default() {
            if let Listener::Node(listener) = listener {
                // One that has gone does not want to know.
                listener.send(kind).ok();
            }
        }
        self.tidy(Scope::Node, path);
        let Some(trees) = self.0.get(&Scope::Tree) else { return };
        let ends = path.match_indices('/').map(|(at, _)| at).filter(|at| *at > 0).chain([path.len()]);
        for listener in ends.filter_map(|end| trees.get(&path[..end])).flat_map(|watched| &watched.listeners)
        {
            if let Listener::Tree(listener) = listener {
                listener.send(path.to_owned()).ok();
            }
        }
    }
}

/// Tells the session that a hearer has gone.
#[derive(Debug)]
struct Leaving {
    /// Weak, so that a watch does not keep the session open.
    orders: mpsc::WeakUnboundedSender<Order>,
    scope: Scope,
    /// Taken once there is nothing to leave.
    path: Option<String>,
}

impl Drop for Leaving {
    fn drop(&mut self) {
        if let (Some(path), Some(orders)) = (self.path.take(), self.orders.upgrade()) {
            // Without a session there is no watch.
            orders.send(Order::Unwatch(self.scope, path)).ok();
        }
    }
}

/// A watch of a node and all below it, as long as the connection lasts.
#[derive(Debug)]
pub(crate) struct TreeWatcher {
    changes: mpsc::UnboundedReceiver<String>,
    _leaving: Leaving,
}

impl TreeWatcher {
    pub(super) fn new(
        changes: mpsc::UnboundedReceiver<String>,
        orders: mpsc::WeakUnboundedSender<Order>,
        path: &str,
    ) -> Self {
        Self { changes, _leaving: Leaving { orders, scope: Scope::Tree, path: Some(path.to_owned()) } }
    }

    /// The path of the next node that was created, changed or deleted; `None` once the connection
    /// has gone.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub(crate) async fn next(&mut self) -> Option<String> {
        self.changes.recv().await
    }
}

/// A watch of one node that tells one change.
#[derive(Debug)]
pub(crate) struct NodeWatcher {
    change: oneshot::Receiver<i32>,
    leaving: Leaving,
    /// When the node was created that is watched, if there is one.
    created: Option<u64>,
}

impl NodeWatcher {
    pub(super) fn new(
        change: oneshot::Receiver<i32>,
        orders: mpsc::WeakUnboundedSender<Order>,
        path: &str,
        created: Option<u64>,
    ) -> Self {
        let leaving = Leaving { orders, scope: Scope::Node, path: Some(path.to_owned()) };
        Self { change, leaving, created }
    }

    /// Waits until the node changes; for ever if the connection goes before.
    pub(crate) async fn changed(mut self) -> NodeEvent {
        let Ok(kind) = (&mut self.change).await else { return std::future::pending().await };
        self.leaving.path = None;
        match (kind, self.created) {
            (DELETED, Some(created)) => NodeEvent::Deleted(created),
            (WRITTEN, Some(created)) => NodeEvent::Written(created),
            _ => NodeEvent::Other,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{CREATED, DELETED, Listener, Scope, WRITTEN, Watches};
    use tokio::sync::{mpsc, oneshot};

    fn watch_tree(watches: &mut Watches, path: &str) -> mpsc::UnboundedReceiver<String> {
        let (listener, changes) = mpsc::unbounded_channel();
        watches.ask(Scope::Tree, path);
        watches.answered(Scope::Tree, path, Some(Listener::Tree(listener)));
        changes
    }

    fn watch_node(watches: &mut Watches, path: &str) -> oneshot::Receiver<i32> {
        let (listener, change) = oneshot::channel();
        watches.ask(Scope::Node, path);
        watches.answered(Scope::Node, path, Some(Listener::Node(listener)));
        change
    }

    #[test]
    fn a_change_is_told_to_those_who_watch_the_node_or_what_it_stands_in() {
        let mut watches = Watches::default();
        let (mut above, mut beside) = (watch_tree(&mut watches, "/a"), watch_tree(&mut watches, "/a/bc"));
        let mut node = watch_node(&mut watches, "/a/b");
        watches.tell(99, "/a/b");
        watches.tell(CREATED, "/a/b/c");
        assert!(node.try_recv().is_err(), "that was another node");
        watches.tell(WRITTEN, "/a/b");
        watches.tell(DELETED, "/a/b");
        assert_eq!(node.try_recv(), Ok(WRITTEN), "the first change");
        let told: Vec<String> = std::iter::from_fn(|| above.try_recv().ok()).collect();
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
