//! Finds all that can refuse a move before the service pauses, and estimates that pause.

use std::collections::BTreeSet;
use std::time::Duration;

use super::census::Census;
use super::ledger::ancestors;
use super::rules::PROBES;
use super::scan::Scan;
use super::source::Source;
use super::target::{MOVE_TO, Target};
use super::write::{COMMIT_BYTES, batch_size};
use super::{Progress, Summary, room};
use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::spi::{Stamp, Txn};

/// An error lists at most this many obstacles.
const LISTED: usize = 20;

/// The refusals so far. One error lists them all, so that no further attempt finds another.
#[derive(Default)]
pub(super) struct Obstacles(Vec<Error>);

impl Obstacles {
    /// Keeps a refusal. Any other error ends the checks.
    pub(super) fn note(&mut self, checked: Result<(), Error>) -> Result<(), Error> {
        use ErrorKind::{Denied, InUse, Incompatible, TooLarge};
        match checked {
            Err(error) if matches!(error.kind(), InUse | TooLarge | Incompatible | Denied) => {
                self.0.push(error)
            }
            other => other?,
        }
        Ok(())
    }

    pub(super) fn into_result(mut self) -> Result<(), Error> {
        if self.0.len() <= 1 {
            return self.0.pop().map_or(Ok(()), Err);
        }
        let listed = (1..).zip(&self.0).take(LISTED).map(|(number, error)| format!("({number}) {error}"));
        let listed = Vec::from_iter(listed).join("; ");
        Err(Error::new(self.0[0].kind(), "begin")
            .because(format_args!("{} obstacles: {listed}", self.0.len())))
    }
}

/// What a reading of a source has found while its nodes could still change it.
pub(super) struct Survey {
    pub(super) census: Census,
    took: Duration,
}

/// Makes the checks before a new move.
pub(super) async fn of_move(source: &Source<'_>, target: &Target<'_>) -> Result<Survey, Error> {
    if is_same_store(source, target).await? {
        let refusal = target.link.refusal(ErrorKind::InUse, MOVE_TO);
        return Err(refusal.because("it is the source; check both urls"));
    }
    let mut obstacles = Obstacles::default();
    target.check_unused(&ancestors(source.link).await?, &mut obstacles).await?;
    let survey = of_source(source, &mut obstacles).await?;
    of_room(target, &survey.census, &mut obstacles).await?;
    obstacles.into_result().map(|()| survey)
}

/// Reads the whole source.
pub(super) async fn of_source(source: &Source<'_>, obstacles: &mut Obstacles) -> Result<Survey, Error> {
    obstacles.note(source.link.check_rights().await)?;
    // This also takes the backlog of the producers out of the pause.
    obstacles.note(source.link.flush().await)?;
    note_hidden_data(source, obstacles).await?;

    let began = source.run.runtime.now();
    let mut reader = source.reader(Scan::new(source.link)).await?;
    let mut census = Census::default();
    let mut unknown_collections = BTreeSet::new();
    loop {
        match reader.next().await {
            Ok(Some(batch)) => census.add(&batch),
            Ok(None) => break,
            Err(error) => {
                let collection =
                    error.subject().rsplit_once('/').map(|(collection, _)| collection.to_owned());
                if error.kind() != ErrorKind::Incompatible || unknown_collections.insert(collection) {
                    obstacles.note(Err(error))?;
                }
            }
        }
        source.run.report(&Progress::Checking { entries: census.summary.entries });
    }
    source.link.page_size.expect_values_up_to(census.largest_value());
    Ok(Survey { census, took: source.run.runtime.now().saturating_since(began) })
}

/// Notes the data of the source that no entry shows.
pub(super) async fn note_hidden_data(source: &Source<'_>, obstacles: &mut Obstacles) -> Result<(), Error> {
    for reason in source.link.obstacles().await? {
        obstacles.0.push(source.link.refusal(ErrorKind::InUse, "copy the namespace of").because(reason));
    }
    Ok(())
}

/// Checks that the entries of `census` fit into the target.
pub(super) async fn of_room(
    target: &Target<'_>,
    census: &Census,
    obstacles: &mut Obstacles,
) -> Result<(), Error> {
    let most = target.link.capabilities.value_bytes_max;
    if let Some((bytes, key)) = census.largest.as_ref().filter(|(bytes, _)| *bytes > most) {
        let refusal = target.link.refusal(ErrorKind::TooLarge, MOVE_TO);
        obstacles.0.push(refusal.because(format_args!("{key} has {bytes} bytes, and at most {most} fit")));
    }
    if census.has_lasting {
        obstacles.note(check_takes_data(target).await)?;
    }
    obstacles.note(room::check(target, census).await)
}

/// Fails if the target would refuse such data from a process.
async fn check_takes_data(target: &Target<'_>) -> Result<(), Error> {
    let risks = target.link.risks().await?;
    match risks.into_iter().find(|risk| risk.kind.refuses_data(target.namespace.has_data)) {
        Some(risk) => Err(target.link.refusal(ErrorKind::Unsupported, MOVE_TO).because(risk.message)),
        None => Ok(()),
    }
}

async fn is_same_store(source: &Source<'_>, target: &Target<'_>) -> Result<bool, Error> {
    if target.link.has_hooks() {
        return Ok(target.link.sessions().await?.iter().any(|open| open.node == source.link.node.as_str()));
    }
    let one = (source.namespace.created(), source.namespace.revision());
    let other = (target.namespace.created(), target.namespace.revision());
    Ok(source.link.capabilities.backend == target.link.capabilities.backend && one == other)
}

impl Survey {
    /// Estimates the pause: the commits of the copy, and two readings. It times one such commit.
    pub(super) async fn pause(&self, target: &Target<'_>) -> Result<Duration, Error> {
        /// The commits of a move beside its copy.
        const STEPS: u64 = 4;
        let Summary { entries, bytes, .. } = self.census.summary;
        let average = usize::try_from(bytes / entries.max(1)).unwrap_or(COMMIT_BYTES);
        let value = bytes::Bytes::from(vec![b'x'; average.min(self.census.largest_value())]);
        let per_commit =
            (batch_size(target.link).min(COMMIT_BYTES / average.max(1)) as u64).min(entries).max(1);

        let one_commit = probe(target, per_commit, value).await?;
        let commits = u32::try_from(entries.div_ceil(per_commit) + STEPS).unwrap_or(u32::MAX);
        Ok(one_commit.saturating_mul(commits) + self.took * 2)
    }
}

/// Writes `count` entries in one commit, and deletes them again. Returns the time of that commit.
pub(super) async fn probe(target: &Target<'_>, count: u64, value: bytes::Bytes) -> Result<Duration, Error> {
    let probes = PROBES.collection();
    // A command that was killed may have left some.
    delete(target, target.link.all(&probes).await?.iter().map(|entry| entry.stamp().clone()).collect())
        .await?;
    let key = |number: u64| probes.key(Name::internal(number.to_string()));
    let txn = (0..count).fold(Txn::new(), |txn, number| txn.create(key(number), value.clone()));
    let began = target.run.runtime.now();
    let committed = target.link.commit(txn).await?;
    let took = target.run.runtime.now().saturating_since(began);
    delete(target, committed.stamps.into_iter().flatten().collect()).await.map(|()| took)
}

async fn delete(target: &Target<'_>, stamps: Vec<Stamp>) -> Result<(), Error> {
    if stamps.is_empty() {
        return Ok(());
    }
    target.link.commit(stamps.into_iter().fold(Txn::new(), Txn::delete)).await.map(drop)
}
