//! The rig's side of the trackers: processes that share a list of files to hash. The rig kills one
//! of them half-way.
//!
//! The list is a work-set that is filled before any tracker starts. All trackers begin at the same
//! instant, so without a work-set they would all pick the same files. Here each file is hashed
//! once, and the other trackers take over the files of the killed one.

mod crew;
mod files;
mod ledger;
mod tracker;
mod wire;

use std::time::Duration;

use ha_core::work_set::{Item, Status, WorkSet};
use ha_core::{Error, ErrorKind};

use crate::chaos_rig::failure::Failure;
use crate::chaos_rig::records::{EXECUTIONS, FILES, Hashed, OutputFile, RESULTS, ResultRecord};
use crate::chaos_rig::site::{INTAKE, Site};
use crate::chaos_rig::timeline::Event;
use crew::Crew;
use ledger::Ledger;
use wire::Heard;

pub(crate) use files::hash_all;
pub use tracker::track;

/// The name of the work-set.
const WORK: &str = "hashes";
/// How many files there are.
const COUNT: u32 = 150;
/// How much longer than a ttl any step may take. The verification is stricter.
const PATIENCE: Duration = Duration::from_secs(10);
/// How long the rig waits before it retries a call that failed while the store lost a server.
const AGAIN: Duration = Duration::from_millis(50);

/// Creates the files, lets the trackers hash them, kills one tracker, and saves the results.
pub(super) async fn play(site: Site) -> Result<(), Failure> {
    let names = files::make(&site.folder.join(FILES), COUNT)?;
    let mut book = Book::create(&site)?;
    let intake = site.connect(INTAKE, |builder| builder).await?;
    let work = intake.work_set::<String>(WORK)?;
    fill(&site, &work, &names).await?;

    let mut crew = Crew::start(&site)?;
    book.keep_until(&site, &mut crew, Crew::is_complete).await;
    site.timeline.record(Event::TrackersStart { trackers: crew.len(), files: names.len() });
    crew.begin();
    let drained = work.wait_drained();
    book.keep_during(&site, &mut crew, drained).await;
    crew.end();
    book.keep_until(&site, &mut crew, Crew::is_over).await;

    book.tell(&site);
    keep_results(&site, &work, &names).await?;
    book.executions.check()?;
    Ok(intake.shutdown(PATIENCE).await?)
}

/// Adds an item for each file. Adding a known item changes nothing, so a retry is safe.
async fn fill(site: &Site, work: &WorkSet<String>, names: &[String]) -> Result<(), Failure> {
    trying(site, || work.add_all(names.iter().map(|name| Item::new(name, name.clone())))).await?;
    Ok(())
}

/// Saves the final state of each file in the work-set.
async fn keep_results(site: &Site, work: &WorkSet<String>, names: &[String]) -> Result<(), Failure> {
    let mut results = OutputFile::create(&site.folder, RESULTS)?;
    for item in names {
        let Some(seen) = trying(site, || work.get(item)).await? else { continue };
        let hashed: Option<Hashed> = match seen.status() {
            Status::Done(result) => Some(result.decode()?),
            _ => None,
        };
        let (item, attempts, abandonments) = (item.clone(), seen.attempts(), seen.abandonments());
        results.append(&ResultRecord { item, attempts, abandonments, hashed });
    }
    results.check()
}

/// Runs `step`, and retries it for a bounded time while the store is unreachable.
async fn trying<T, F>(site: &Site, mut step: impl FnMut() -> F) -> Result<T, Error>
where
    F: Future<Output = Result<T, Error>>,
{
    let give_up = site.clock.now() + patience(site);
    loop {
        match step().await {
            Err(error) if is_passing(&error) && site.clock.now() < give_up => site.clock.sleep(AGAIN).await,
            result => return result,
        }
    }
}

/// Returns whether a retry may succeed.
fn is_passing(error: &Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::Unavailable | ErrorKind::Recovering | ErrorKind::Timeout | ErrorKind::SessionLost
    )
}

fn patience(site: &Site) -> Duration {
    site.ttl + site.patience + PATIENCE
}

/// Logs the steps of the executions.
struct Book {
    executions: OutputFile,
    ledger: Ledger,
}

impl Book {
    fn create(site: &Site) -> Result<Self, Failure> {
        let executions = OutputFile::create(&site.folder, EXECUTIONS)?;
        Ok(Self { executions, ledger: Ledger::new(COUNT / 2) })
    }

    /// Logs steps until `is_so` holds. After a timeout, the verification reports the missing steps.
    async fn keep_until(&mut self, site: &Site, crew: &mut Crew, is_so: impl Fn(&Crew) -> bool) {
        let give_up = tokio::time::Instant::now() + patience(site);
        while !is_so(crew) {
            let Ok(Some((tracker, heard))) = tokio::time::timeout_at(give_up, crew.hear()).await else {
                let message = "a tracker did not start or stop in time".into();
                return site.timeline.record(Event::Trouble { node: None, message });
            };
            self.note(site, crew, tracker, heard);
        }
    }

    /// Logs steps until `work` completes.
    async fn keep_during<T>(
        &mut self,
        site: &Site,
        crew: &mut Crew,
        work: impl Future<Output = Result<T, Error>>,
    ) {
        let work = tokio::time::timeout(patience(site), work);
        let mut work = std::pin::pin!(work);
        loop {
            tokio::select! {
                biased;
                Some((tracker, heard)) = crew.hear() => self.note(site, crew, tracker, heard),
                result = &mut work => {
                    let message = match result {
                        Ok(Ok(_)) => return,
                        Ok(Err(error)) => error.to_string(),
                        Err(_) => "the trackers did not finish in time".into(),
                    };
                    return site.timeline.record(Event::Trouble { node: None, message });
                }
            }
        }
    }

    /// Logs a tracker's step and lets it continue, so that no execution starts unlogged. Half-way
    /// through the files, it kills the tracker that is about to start one.
    fn note(&mut self, site: &Site, crew: &mut Crew, tracker: usize, heard: Heard) {
        match heard {
            Heard::Ready => crew.is_ready(tracker),
            Heard::Ended => crew.has_ended(tracker),
            Heard::Step { number, record } => {
                self.executions.append(&record);
                if self.ledger.is_to_be_killed(&record) {
                    let at = crew.kill(site, tracker);
                    self.ledger.killed(&record.tracker, at);
                } else {
                    crew.written(tracker, number);
                }
                self.ledger.note(&record);
            }
        }
    }

    /// Records the outcome in the timeline.
    fn tell(&self, site: &Site) {
        if let Some(event) = self.ledger.rescued() {
            site.timeline.record(event);
        }
        site.timeline.record(self.ledger.drained());
    }
}
