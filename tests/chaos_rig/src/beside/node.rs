//! The rig's side of a node: its process, and the thread that reads its messages.

use std::io::{BufRead as _, BufReader};
use std::process::ChildStdout;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use rustix::io::ioctl_fionread;
use tokio::sync::oneshot;

use super::resource::Resource;
use super::wire::{Answer, FromNode, NodeConfig, Question, ToNode};
use crate::failure::Failure;
use crate::options::NODE;
use crate::process::Process;
use crate::scenario::{self, PATIENCE};
use crate::site::Site;
use crate::store::Store;
use crate::timeline::{Event, Fault, Timeline};

/// A node. Its process is killed when this is dropped.
#[derive(Debug)]
pub(crate) struct Node {
    name: &'static str,
    process: Process,
    freeze: Arc<Mutex<Option<oneshot::Sender<()>>>>,
    ended: Option<oneshot::Receiver<()>>,
    patience: Duration,
}

impl Node {
    pub(super) fn start(site: &Site, resource: &Arc<Resource>, name: &'static str) -> Result<Self, Failure> {
        let (process, output) = Process::start(&site.programs, NODE)?;
        process.send(&ToNode::Live(Box::new(config(site, name))));
        let freeze = Arc::default();
        let (end, ended) = oneshot::channel();
        let listener = Listener {
            name,
            process: process.clone(),
            store: site.store.clone(),
            timeline: site.timeline.clone(),
            resource: Arc::clone(resource),
            freeze: Arc::clone(&freeze),
        };
        std::thread::spawn(move || {
            listener.listen(BufReader::new(output));
            // The listener shares the temporary folder. Drop it before the node counts as ended.
            drop(listener);
            // The receiver may be gone.
            end.send(()).ok();
        });
        Ok(Self { name, process, freeze, ended: Some(ended), patience: site.ttl + PATIENCE })
    }
}

impl scenario::Node for Node {
    fn name(&self) -> &'static str {
        self.name
    }

    fn kill(&self) {
        self.process.kill();
    }

    async fn freeze_while_it_emits(&self) -> bool {
        let (frozen, is_frozen) = oneshot::channel();
        *lock(&self.freeze) = Some(frozen);
        tokio::time::timeout(self.patience, is_frozen).await.is_ok()
    }

    fn resume(&self) {
        *lock(&self.freeze) = None;
        self.process.resume();
    }

    fn set_cut(&self, store: &Store, is_cut: bool) {
        match store {
            Store::File { .. } => self.process.forbid_files(is_cut),
            Store::Servers(_) | Store::Discovered(_) => store.set_cut(self.name, is_cut),
        }
    }

    async fn hand_over(&self, to: &str) {
        self.process.send(&ToNode::HandOver { to: to.to_owned() });
    }

    async fn shut_down(&mut self) {
        self.process.send(&ToNode::ShutDown);
        if let Some(ended) = self.ended.take() {
            // The listener thread signals once the process has exited.
            drop(ended.await);
        }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.process.kill();
    }
}

fn config(site: &Site, name: &str) -> NodeConfig {
    NodeConfig {
        node: name.to_owned(),
        url: site.store.url(name),
        namespace: site.namespace.clone(),
        ttl: site.ttl,
        start: site.clock.beginning().since_start(),
        inputs: site.inputs.clone(),
        targets: site.world.targets(),
        sabotage: site.sabotage,
    }
}

/// Reads a node's messages, and answers its requests on behalf of the resource.
struct Listener {
    name: &'static str,
    process: Process,
    store: Store,
    timeline: Timeline,
    resource: Arc<Resource>,
    freeze: Arc<Mutex<Option<oneshot::Sender<()>>>>,
}

impl Listener {
    /// Reads messages until the process exits. A line that a kill has cut short is dropped.
    fn listen(&self, mut output: BufReader<ChildStdout>) {
        let mut line = String::new();
        while output.read_line(&mut line).is_ok() && line.ends_with('\n') {
            match serde_json::from_str(&line) {
                Ok(FromNode::Event(record)) => self.timeline.note(&record),
                Ok(FromNode::TicksUnderWay) => self.freeze_if_wanted(&output),
                Ok(FromNode::Ask { number, token, question }) => {
                    let answer = self.answer(token, question);
                    self.process.send(&ToNode::Answer { number, answer });
                }
                Err(error) => {
                    let message = format!("cannot parse its message: {error}");
                    self.timeline.record(Event::Trouble { node: Some(self.name.into()), message });
                }
            }
            line.clear();
        }
        self.process.wait();
    }

    fn answer(&self, token: u64, question: Question) -> Answer {
        let answer = match question {
            Question::Emitted => self.resource.emitted(token).map(Answer::Emitted),
            Question::Counter => self.resource.counter(token).map(Answer::Counter),
            Question::Write(write) => self.resource.write(self.name, token, write).map(|()| Answer::Written),
        };
        answer.unwrap_or_else(|stale| Answer::Stale(stale.highest))
    }

    /// Freezes the process if the scenario asked for that, and its ticks are still in flight. A
    /// process frozen inside a transaction would block all other writers, which is a different
    /// fault. In that case it is resumed until its next ticks.
    fn freeze_if_wanted(&self, output: &BufReader<ChildStdout>) {
        let Some(frozen) = lock(&self.freeze).take() else { return };
        self.process.freeze();
        let has_said_more = !output.buffer().is_empty() || ioctl_fionread(output.get_ref()) != Ok(0);
        if has_said_more || self.store.is_being_written_by(self.process.id()) {
            self.process.resume();
            lock(&self.freeze).get_or_insert(frozen);
            return;
        }
        if frozen.send(()).is_ok() {
            self.timeline.record(Event::Fault { node: self.name.into(), fault: Fault::Frozen });
        } else {
            // The scenario has stopped waiting.
            self.process.resume();
        }
    }
}

fn lock<T>(state: &Mutex<T>) -> MutexGuard<'_, T> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}
