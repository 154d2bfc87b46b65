//! A work-set with delays, retries and dead letters: notifiers report finished executions.
//!
//! The leader schedules a notification for each execution. It dies half-way, and a backup takes
//! over. All nodes send. A failed delivery is retried later. A notification that keeps failing
//! becomes a dead letter, until an operator fixes the cause and redrives it.
#![expect(clippy::print_stdout, reason = "a program that talks to its reader")]

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ha::runtime::{Runtime, TokioRuntime};
use ha::work_set::{Added, Item, Retry, WorkSet};
use ha::{Coordinator, Error, ErrorKind};
use ha_examples::stand_in::StandIn;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;

const TTL: Duration = Duration::from_secs(2);
/// The timeout of each wait. Every event here occurs within little more than a ttl.
const TIMEOUT: Duration = Duration::from_secs(20);
const NOTIFIERS: [&str; 3] = ["box-1", "box-2", "box-3"];
/// The recipients. The mail server of `ops` works, that of `busy` fails at first, and that of `new`
/// is not set up yet.
const ADDRESSES: [&str; 3] = ["ops", "busy", "new"];
const EXECUTIONS: usize = 12;
/// The first scheduler dies after it has scheduled this many notifications.
const MIDDLE: usize = 5;
/// The delay before a notification is sent. Scheduling it twice in that time yields one message.
const DELAY: Duration = Duration::from_millis(200);
/// How often the leader scans for finished executions.
const SCAN_INTERVAL: Duration = Duration::from_secs(1);
/// How long the scan takes for each execution.
const SCAN_TIME: Duration = Duration::from_millis(5);

/// A message to send. The id of its item is the deduplication key: execution and recipient.
#[derive(Debug, Serialize, Deserialize)]
struct Notification {
    to: String,
    text: String,
}

// With a store on the network, these nodes would be processes. Only the URL would differ. Here each
// node runs on a `StandIn`, which can be killed.
#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Error> {
    let console = connect("console", Arc::new(TokioRuntime::current()?)).await?;
    let work = notifications(&console)?;
    let (mail, mut events) = Mail::new();
    let mut notifiers = BTreeMap::new();
    for name in NOTIFIERS {
        let process = StandIn::start(Arc::new(TokioRuntime::current()?));
        let task = Notifier::live(name, process.clone(), mail.clone());
        process.spawn("notifier", Box::pin(async move { report_end(name, task.await) }));
        notifiers.insert(name, process);
    }
    let mut first = "";
    for _ in 0..MIDDLE {
        let Event::Scheduled(by) = next_event(&mut events).await? else { return Err(unexpected()) };
        first = by;
    }
    notifiers[first].kill();
    println!("-- {first} dies in the middle of {EXECUTIONS} executions");
    let backup = loop {
        if let Event::Scanned { by, new } = next_event(&mut events).await? {
            println!("{by} schedules: {new} notifications were missing");
            break by;
        }
    };
    with_timeout(work.wait_drained()).await?;

    let dead_letters = work.dead_letters(None, EXECUTIONS).await?;
    for letter in &dead_letters {
        println!("{} is put aside after {} failures: {}", letter.id(), letter.failures(), letter.reason());
    }
    println!("-- the mail server of `new` is set up");
    mail.set_up();
    let again = work.redrive(dead_letters.iter().map(|letter| letter.id())).await?;
    println!("{} notifications are tried again", again.iter().filter(|was_dead| **was_dead).count());
    with_timeout(work.wait_drained()).await?;
    mail.check()?;
    println!("{backup} schedules what comes next");
    console.shutdown(TTL).await
}

async fn connect(name: &str, runtime: Arc<dyn Runtime>) -> Result<Coordinator, Error> {
    ha::builder().namespace("notifier").node(name).ttl(TTL).runtime(runtime).connect("memory:notifier").await
}

/// Opens the work-set of notifications, with its retry policy.
fn notifications(node: &Coordinator) -> Result<WorkSet<Notification>, Error> {
    let retry = Retry::default().max_failures(3).backoff(Duration::from_millis(50));
    Ok(node.work_set("notifications")?.retry(retry))
}

/// The notifier service.
#[derive(Clone)]
struct Notifier {
    name: &'static str,
    process: StandIn,
    work: WorkSet<Notification>,
    mail: Mail,
}

impl Notifier {
    /// Runs one node: it always sends, and schedules while it leads.
    async fn live(name: &'static str, process: StandIn, mail: Mail) -> Result<(), Error> {
        let node = connect(name, Arc::new(process.clone())).await?;
        let notifier = Self { name, process, work: notifications(&node)?, mail };
        let sending = notifier.clone().send();
        notifier.process.spawn("send", Box::pin(async move { report_end(name, sending.await) }));
        node.election("scheduler")?.run(|_term| notifier.clone().schedule()).await
    }

    /// Scans for finished executions periodically, for as long as this node leads.
    async fn schedule(self) {
        loop {
            match self.scan().await {
                Ok(new) => self.mail.publish(Event::Scanned { by: self.name, new }),
                Err(error) => println!("{} cannot scan the executions: {error}", self.name),
            }
            self.process.sleep_until(self.process.now() + SCAN_INTERVAL).await;
        }
    }

    /// Schedules a notification for each execution, and returns how many were new. An earlier
    /// leader may have scheduled some already. That is harmless, because the work-set adds each id
    /// once.
    async fn scan(&self) -> Result<usize, Error> {
        let mut new = 0;
        for (execution, address) in (1..=EXECUTIONS).zip(ADDRESSES.into_iter().cycle()) {
            self.process.sleep_until(self.process.now() + SCAN_TIME).await;
            let text = format!("execution {execution} has ended");
            let notification = Notification { to: address.into(), text };
            let item = Item::new(format!("{execution}/{address}"), notification).after(DELAY);
            if self.work.add_all([item]).await?.iter().all(Added::is_new) {
                new += 1;
                self.mail.publish(Event::Scheduled(self.name));
            }
        }
        Ok(new)
    }

    /// Sends the notifications that are due, regardless of which node scheduled them.
    async fn send(self) -> Result<(), Error> {
        let mail = &self.mail;
        let sending = self.work.run_with(4, (), |(), attempt| async move {
            mail.deliver(attempt.id(), attempt.item(), attempt.failures())?;
            Ok("sent")
        });
        sending.await
    }
}

/// The mail servers of all recipients. They drop a message whose key they have seen, because a
/// notifier can die after it sends and before it completes the claim.
#[derive(Clone)]
struct Mail {
    mailboxes: Arc<Mutex<Mailboxes>>,
    events: mpsc::UnboundedSender<Event>,
}

#[derive(Default)]
struct Mailboxes {
    /// How often each key was sent.
    sent: BTreeMap<String, u32>,
    is_new_set_up: bool,
}

/// The events that `main` waits for.
enum Event {
    /// This node scheduled a notification.
    Scheduled(&'static str),
    /// A node finished a scan, in which `new` notifications were new.
    Scanned { by: &'static str, new: usize },
}

impl Mail {
    fn new() -> (Self, mpsc::UnboundedReceiver<Event>) {
        let (events, receiver) = mpsc::unbounded_channel();
        (Self { mailboxes: Arc::default(), events }, receiver)
    }

    fn deliver(&self, key: &str, notification: &Notification, failures: u32) -> Result<(), &'static str> {
        let mut mailboxes = self.lock();
        match notification.to.as_str() {
            "busy" if failures < 2 => return Err("the mail server is busy"),
            "new" if !mailboxes.is_new_set_up => return Err("there is no mail server"),
            _ => {}
        }
        let sent = mailboxes.sent.entry(key.into()).or_default();
        *sent += 1;
        match (*sent, failures) {
            (1, 0) => println!("sent: {}", notification.text),
            (1, _) => println!("sent after {failures} failures: {}", notification.text),
            _ => println!("dropped, since it was sent before: {}", notification.text),
        }
        Ok(())
    }

    fn set_up(&self) {
        self.lock().is_new_set_up = true;
    }

    fn publish(&self, event: Event) {
        // `main` may have stopped listening.
        self.events.send(event).ok();
    }

    /// Checks that each notification arrived.
    fn check(&self) -> Result<(), Error> {
        let mailboxes = self.lock();
        let twice = mailboxes.sent.values().filter(|times| **times > 1).count();
        if mailboxes.sent.len() != EXECUTIONS {
            return Err(
                unexpected().because(format_args!("{} of {EXECUTIONS} were sent", mailboxes.sent.len()))
            );
        }
        println!("{EXECUTIONS} notifications were sent, {twice} of them more than once");
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, Mailboxes> {
        self.mailboxes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn next_event(events: &mut mpsc::UnboundedReceiver<Event>) -> Result<Event, Error> {
    with_timeout(async { events.recv().await.ok_or_else(unexpected) }).await
}

async fn with_timeout<T>(waiting: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
    let late =
        |_| Err(Error::new(ErrorKind::Timeout, "wait for the notifiers").because("they made no progress"));
    tokio::time::timeout(TIMEOUT, waiting).await.unwrap_or_else(late)
}

fn unexpected() -> Error {
    Error::new(ErrorKind::Corrupt, "notify")
}

fn report_end(name: &str, ended: Result<(), Error>) {
    if let Err(error) = ended {
        println!("{name} ends: {error}");
    }
}
