//! The steps of a move. An [export](super::export) has the first half of them, and an
//! [import](super::import) the second.
//!
//! | step | on | write | afterwards |
//! |---|---|---|---|
//! | claim | target | the closure `Arriving` | new nodes wait there |
//! | retire | source | the closure `Retired` | new nodes are refused there |
//! | seal | source | the same, sealed | its sessions, its hold and its producers have ended |
//! | copy | target | the entries, and with each commit the progress | |
//! | hand over | source | the stage `HandedOver` | the source alone cannot call the move off |
//! | decide | target | the decision `Done`, and the token base | no call-off can succeed |
//! | open | target | no closure | the waiting nodes start |
//!
//! # Why the two stores never both grant
//!
//! * The target opens only after the hand-over and after `Done`. A [call-off](super::call_off) reopens the
//!   source only if it has excluded one of them: it writes the source's record before the hand-over does, or
//!   it creates the decision `CalledOff` in the place of `Done`.
//! * The hand-over follows the seal. The seal follows the end of each [session](super::sessions) that could
//!   hold a grant, and of the hold in which a holder that the store has forgotten can still work.
//! * The target is claimed before the source is retired, and the hand-over names one move. So only the
//!   store that knows that move can open.
//! * Each attempt reads the records before the decision, and each write requires its entry to be
//!   unchanged. So a command that was paused cannot act against what another one has since decided.
//!
//! A target that loses its data loses its closure too. The running command closes it again, and ends the
//! sessions that have come meanwhile. On a store that holds back grants after such a loss, they had none.
//!
//! # Why tokens grow
//!
//! A token is at most a revision plus the token base. The seal is a commit, so its revision is above
//! those of all grants. The decision sets the target's base so that its next revision gives more. After
//! the hand-over, the source reopens only with a base.

use super::census::Census;
use super::checks::{self, Obstacles};
use super::ledger::{Purpose, ancestors};
use super::link::{Access, Link};
use super::pages::BATCH_BYTES;
use super::read::Reader;
use super::run::Run;
use super::scan::Scan;
use super::source::Source;
use super::target::{Incoming, MOVE_TO, Status, Target};
use super::write::Writer;
use super::{Endpoint, Progress, Summary, sessions};
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::session::format::{Retirement, Stage};

pub(super) async fn move_namespace(run: &Run<'_>, from: &Endpoint, to: &Endpoint) -> Result<Summary, Error> {
    let from = run.connect_source(from).await?;
    let to = run.connect(to, Access::Write).await?;
    let mut source = Source::read(run, &from).await?;
    let mut target = Target::read(run, &to).await?;
    let incoming = |id: &str, source: &Source<'_>| Incoming {
        id: id.to_owned(),
        from: from.name.clone(),
        origin: source.origin(),
        last_token: 0,
    };
    let id = if let Some(id) = lost_move(&source, &mut target).await? {
        target.claim(incoming(&id, &source), Purpose::Refill, 0).await?;
        id
    } else {
        let (id, status) = find_move(run, &source, &target).await?;
        let total = match status {
            Status::Done(arrival) => return target.open(&id, &arrival).await,
            Status::Pending => target.copying.total,
            Status::Unknown | Status::CalledOff => prepare(&source, &target).await?,
        };
        target.claim(incoming(&id, &source), Purpose::Fill, total).await?;
        id
    };
    source.retire(&id, Some(&to.name)).await?;
    source.seal(Some(&target)).await?;
    let copied = copy(&source, &mut target).await?;

    run.report(&Progress::Verifying);
    for link in [&from, &to] {
        link.page_size.expect_values_up_to(copied.largest_value());
    }
    let mut original = source.reader(Scan::new(&from)).await?;
    let mut copy = Reader::of_copy(&to);
    let (expected, found) = tokio::try_join!(biased; original.count(), copy.count())?;
    if expected.digest != found.digest || source.has_stragglers().await? {
        source.unseal().await?;
        return Err(target.discard_copy().await);
    }
    let ancestors = ancestors(&from).await?;
    let last_token = source.last_token(&original);
    source.hand_over(target.first_token(last_token)).await?;
    target.namespace.birth = source.namespace.identity();
    target.decide(&id, &expected.summary, last_token, ancestors).await
}

pub(super) async fn dry_run(run: &Run<'_>, from: &Endpoint, to: &Endpoint) -> Result<Summary, Error> {
    // Only a session with a ttl shows whether both URLs lead to one store, and whether it may write.
    let from = run.connect_source(from).await?;
    let to = run.connect(to, Access::Write).await?;
    let source = Source::read(run, &from).await?;
    let target = Target::read(run, &to).await?;
    let summary = match find_move(run, &source, &target).await?.1 {
        Status::Done(arrival) => return Ok(Summary { was_done: true, ..Summary::of(&arrival) }),
        Status::Pending => {
            let mut obstacles = Obstacles::default();
            let survey = checks::of_source(&source, &mut obstacles).await?;
            obstacles.into_result()?;
            survey.census.summary
        }
        Status::Unknown | Status::CalledOff => {
            let survey = checks::of_move(&source, &target).await?;
            state_limits(run, &from, &to);
            let pause = survey.pause(&target).await?;
            Summary { pause_ms: u64::try_from(pause.as_millis()).ok(), ..survey.census.summary }
        }
    };
    Ok(Summary { nodes: sessions::nodes(&from).await?, ..summary })
}

/// Does all that can refuse or delay a new move while the service still runs. Returns the number of entries.
async fn prepare(source: &Source<'_>, target: &Target<'_>) -> Result<u64, Error> {
    let survey = checks::of_move(source, target).await?;
    source.link.prepare().await?;
    target.link.prepare().await?;
    state_limits(source.run, source.link, target.link);
    Ok(survey.census.summary.entries)
}

/// Says what no move can prevent on a store that may lose what it has acknowledged.
fn state_limits(run: &Run<'_>, from: &Link, to: &Link) {
    if !to.capabilities.survives_failover {
        run.caution(format_args!(
            "if {} loses its data, only a running move closes it again; if the move ends with an error, start no \
             process with that url before you have run it again",
            to.name
        ));
    }
    if !from.capabilities.survives_failover {
        run.caution(format_args!(
            "if {} loses its data or is restored, it admits processes again; after the move, remove its url \
             from all settings",
            from.name
        ));
    }
}

/// Returns the move of this command if the target has lost it since the last attempt, and can continue.
async fn lost_move(source: &Source<'_>, target: &mut Target<'_>) -> Result<Option<String>, Error> {
    let run = target.run;
    let to = target.link;
    if let Some(claim) = run.claim()
        && source.has_called_off(&claim.id).await?
    {
        let refusal = to.refusal(ErrorKind::InUse, "continue the move to");
        return Err(refusal.because("another command has called the move off"));
    }
    let Some(claim) = target.lost_claim().await? else { return Ok(None) };
    // Before the retirement, no process has the new URL.
    let Some(retirement) = source.namespace.retirement().filter(|it| it.id == claim.id) else {
        return Ok(None);
    };
    if retirement.stage == Some(Stage::Revocable) {
        run.caution(format_args!("{} has lost its data; the move closes it again, and continues", to.name));
        return Ok(Some(claim.id));
    }
    target.close_for_good(source.link.name.clone(), source.origin()).await?;
    Err(other_target(source.link, retirement, to))
}

/// Returns the move between these stores that is under way or done, or else a new one.
async fn find_move(
    run: &Run<'_>,
    source: &Source<'_>,
    target: &Target<'_>,
) -> Result<(String, Status), Error> {
    // A call-off may have been interrupted before it opened the source, which then passes to the new move.
    if let Some(retirement) = source.namespace.retirement()
        && !source.has_called_off(&retirement.id).await?
    {
        // The target has lost the move, and cannot have opened.
        let may_restart =
            retirement.stage == Some(Stage::Revocable) && retirement.to.as_ref() == Some(&target.link.name);
        match target.status(&retirement.id).await? {
            Status::Unknown if !may_restart && !planted(Bug::AnyTargetContinues) => {
                return Err(other_target(source.link, retirement, target.link));
            }
            Status::Unknown | Status::CalledOff => {}
            status => return Ok((retirement.id.clone(), status)),
        }
    }
    let Some(id) = target.arriving_from(&source.origin()) else {
        return Ok((run.id.clone(), Status::Unknown));
    };
    let refusal = target.link.refusal(ErrorKind::InUse, MOVE_TO);
    match target.status(id).await? {
        Status::Pending if source.has_called_off(id).await? => {
            Err(refusal
                .because("the call-off of an earlier move has not reached it; call the move off again"))
        }
        Status::Pending => Ok((id.to_owned(), Status::Pending)),
        // Another command has retired the source, and has finished, since the source was read.
        _ if source.namespace.check_unchanged(source.link).await.is_err() => Err(source.link.changed()),
        Status::Done(_) => Err(refusal.because(
            "the copy is complete, but the source has lost its retirement; stop the nodes of the source, \
             and run `hactl move --reopen` on the target",
        )),
        _ => Err(target.link.changed()),
    }
}

async fn copy(source: &Source<'_>, target: &mut Target<'_>) -> Result<Census, Error> {
    let mut writer = Writer::begin(target, source.seal_revision().to_string()).await?;
    let mut reader = source.reader(Scan::by_age(source.link)).await?;
    let mut census = Census::default();
    let mut next = reader.next().await?;
    while let Some(batch) = next {
        census.add(&batch);
        if batch.bytes() > 2 * BATCH_BYTES {
            // The next one may be as large, and only one of them fits into memory.
            writer.write(batch).await?;
            next = reader.next().await?;
            continue;
        }
        // Each store works while the other one does.
        let (written, read) = tokio::join!(biased; writer.write(batch), reader.next());
        next = written.and(read)?;
    }
    writer.commit().await.map(|()| census)
}

/// The error for a `target` that does not know the move or the export that has retired `source`.
pub(super) fn other_target(source: &Link, retirement: &Retirement, target: &Link) -> Error {
    let source = &source.name;
    let base = if retirement.stage == Some(Stage::Revocable) { "" } else { " with `--token-base`" };
    target.refusal(ErrorKind::InvalidInput, "find the move on").because(match &retirement.to {
        Some(other) => format!(
            "{source} is retired for a move to {other}, of which this store has no record; check the url, or \
             if that store has lost its data, stop all processes that have its url, and run \
             `hactl move --reopen` on the source{base}"
        ),
        None => format!(
            "an export has retired {source}, and this store has not begun to import it; import the file, or \
             if no store has done so or will, run `hactl move --reopen` on the source"
        ),
    })
}
