//! Ends a move without finishing it. [`protocol`](super::protocol) explains why that is safe.

use super::Endpoint;
use super::checks::Obstacles;
use super::import::TOKEN_BASE_MAX;
use super::link::Access;
use super::protocol::other_target;
use super::run::Run;
use super::source::Source;
use super::target::{Status, Target};
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::session::format::{Closure, Retirement, Stage};

pub(super) async fn call_off(run: &Run<'_>, from: &Endpoint, to: &Endpoint) -> Result<bool, Error> {
    let from = run.connect_source(from).await?;
    let mut source = Source::read_even_if_empty(run, &from).await?;
    let retirement = source.namespace.retirement().cloned();
    if let Some(retirement) = retirement.as_ref().filter(|it| it.stage == Some(Stage::Revocable))
        && !planted(Bug::CallOffNeedsTarget)
    {
        return revoke(&mut source, retirement, to).await.map(|()| true);
    }
    let to = run.connect(to, Access::Write).await?;
    let mut target = Target::read(run, &to).await?;
    match retirement {
        Some(retirement) => ask_target(&mut source, &retirement, &mut target).await.map(|()| true),
        None => free_target(&mut source, &mut target).await,
    }
}

/// Calls off a move that has not handed over. The source decides that alone, so the target may be
/// full or away.
async fn revoke(source: &mut Source<'_>, retirement: &Retirement, to: &Endpoint) -> Result<(), Error> {
    let run = source.run;
    let asked = check_target(source, retirement, to).await;
    let is_named = retirement.to.as_ref() == Some(&to.name);
    let failure = match asked {
        Err(error) if is_named && !matches!(error.kind(), ErrorKind::InUse | ErrorKind::InvalidInput) => {
            Some(error)
        }
        asked => asked.map(|()| None)?,
    };
    run.begin_changes();
    source.reopen().await?;
    let failure = match failure {
        None => finish_on_target(source, &retirement.id, to).await.err(),
        failure => failure,
    };
    if let Some(error) = failure {
        run.caution(format_args!(
            "the source is open, but the target still waits for the move: {error}; restart the processes that \
             have its url with the old one, and call the move off again once it works"
        ));
    }
    Ok(())
}

/// Fails if the target is another store, or may be in use. It connects as an observer, which a full
/// store allows.
async fn check_target(source: &Source<'_>, retirement: &Retirement, to: &Endpoint) -> Result<(), Error> {
    let mut link = source.run.connect(to, Access::Read).await?;
    if has_lost_race(source, retirement, &Target::read(source.run, &link).await?) {
        link = source.run.connect(to, Access::Write).await?;
        free_loser(&mut Target::read(source.run, &link).await?).await?;
    }
    let target = Target::read(source.run, &link).await?;
    match target.status(&retirement.id).await? {
        Status::Pending | Status::CalledOff => Ok(()),
        // The source was restored from before its hand-over.
        Status::Done(_) => Err(target.is_complete()),
        Status::Unknown if retirement.to.as_ref() == Some(&to.name) => {
            let mut obstacles = Obstacles::default();
            target.check_unused(&[], &mut obstacles).await?;
            obstacles.into_result().or(Err(other_target(source.link, retirement, &link)))
        }
        Status::Unknown => Err(other_target(source.link, retirement, &link)),
    }
}

/// Whether a move has claimed `target`, but another one has then retired its source.
fn has_lost_race(source: &Source<'_>, retirement: &Retirement, target: &Target<'_>) -> bool {
    target.arriving_from(&source.origin()).is_some_and(|id| id != retirement.id)
}

async fn free_loser(target: &mut Target<'_>) -> Result<(), Error> {
    target.call_off().await?;
    target.clear_if_called_off().await
}

async fn finish_on_target(source: &Source<'_>, id: &str, to: &Endpoint) -> Result<(), Error> {
    let link = source.run.connect(to, Access::Write).await?;
    let mut target = Target::read(source.run, &link).await?;
    match target.status(id).await? {
        Status::Pending => target.call_off().await?,
        // It has lost its data, and processes may still get its URL.
        Status::Unknown if target.namespace.closed.is_none() => {
            return target.close_for_good(source.link.name.clone(), source.origin()).await;
        }
        _ => {}
    }
    target.clear_if_called_off().await
}

/// Calls off a move that only its target can decide: an import, or a move of an earlier release.
async fn ask_target(
    source: &mut Source<'_>,
    retirement: &Retirement,
    target: &mut Target<'_>,
) -> Result<(), Error> {
    if has_lost_race(source, retirement, target) {
        free_loser(target).await?;
    }
    let is_handed_over = matches!(retirement.stage, Some(Stage::HandedOver { .. }));
    let status = target.status(&retirement.id).await?;
    source.run.begin_changes();
    if planted(Bug::SourceReopenedFirst) && status != Status::Unknown {
        source.reopen().await?;
    }
    match status {
        Status::Pending if !is_handed_over => target.call_off().await?,
        Status::CalledOff => {}
        Status::Done(_) if planted(Bug::CallOffIgnoresDecision) => {}
        // A target that was restored may have granted, although it has no decision.
        Status::Pending | Status::Done(_) => return Err(target.is_complete()),
        Status::Unknown => return Err(other_target(source.link, retirement, target.link)),
    }
    target.link.confirm().await?;
    source.reopen().await?;
    target.clear_if_called_off().await
}

/// Calls off the move that has closed the target, while the source is open. Returns false if there is none.
async fn free_target(source: &mut Source<'_>, target: &mut Target<'_>) -> Result<bool, Error> {
    match &target.namespace.closed {
        Some(Closure::Arriving { origin, .. } | Closure::CalledOff { origin, .. })
            if *origin == source.origin() => {}
        // The source has lost its data or its address, or it is a backup, or the operator has named another.
        Some(Closure::Arriving { from, .. }) if !planted(Bug::CallOffNeedsOrigin) => {
            let from = from.clone();
            source.run.begin_changes();
            target.call_off().await?;
            source.run.caution(format_args!(
                "the move came from {from}; if that is another store and is retired, call the move off there too"
            ));
            if target.copying.copied > 0 {
                source.run.caution(format_args!(
                    "the target keeps the {} of about {} entries that were copied, because the source may have lost \
                     them; `hactl export` on the target saves them, and the next move deletes them",
                    target.copying.copied, target.copying.total
                ));
            }
            return Ok(true);
        }
        _ => return source.check_exists().await.map(|()| false),
    }
    source.run.begin_changes();
    target.call_off().await?;
    target.link.confirm().await?;
    // An open source is written too, which defeats a retirement that is still on its way.
    source.reopen().await?;
    target.clear_if_called_off().await.map(|()| true)
}

pub(super) async fn reopen(run: &Run<'_>, store: &Endpoint, token_base: Option<u64>) -> Result<bool, Error> {
    let link = run.connect(store, Access::Write).await?;
    let mut store = Target::read(run, &link).await?;
    if store.namespace.closed.is_none() {
        return Ok(false);
    }
    check_token_base(&store, token_base).await?;
    if let Some(base) = token_base {
        store.namespace.continue_above(base, store.namespace.revision());
    }
    run.begin_changes();
    if store.namespace.retirement().is_some() {
        return Source { run, link: &link, namespace: store.namespace }.reopen().await.map(|()| true);
    }
    if let Some(id) = store.arriving()
        && store.status(id).await? == Status::Pending
    {
        store.call_off().await?;
    }
    if matches!(store.namespace.closed, Some(Closure::CalledOff { .. })) {
        run.caution("the move or import has not finished, so the namespace opens empty");
    }
    store.clear_if_called_off().await?;
    store.namespace.open(&link).await.map(|()| true)
}

/// Fails if reopening `store` with this base could lower the tokens, and warns if that cannot be known.
async fn check_token_base(store: &Target<'_>, token_base: Option<u64>) -> Result<(), Error> {
    let retirement = store.namespace.retirement();
    let first_token = match retirement.and_then(|it| it.stage) {
        Some(Stage::HandedOver { first_token, .. }) if !planted(Bug::ReopenLowersTokens) => Some(first_token),
        _ => None,
    };
    let reason = match (token_base, first_token) {
        (None, Some(first)) => format!(
            "its target may have granted, with tokens from {first} on; give a token base above all of them (in \
             hactl: --token-base BASE). The work that was done there will run again"
        ),
        (Some(base), first) if !(first.unwrap_or(0)..=TOKEN_BASE_MAX).contains(&base) => format!(
            "the token base must be above all tokens of the other store, so between {} and {TOKEN_BASE_MAX}",
            first.unwrap_or(0)
        ),
        (None, None) if retirement.is_some_and(|it| it.is_sealed && it.stage.is_none()) => {
            store.run.caution(format_args!(
                "tokens continue from {}; if another store has got this namespace and has granted, its work runs \
                 again, and you must run `hactl raise-tokens` before you start any node",
                store.last_token().await?
            ));
            return Ok(());
        }
        _ => return Ok(()),
    };
    Err(store.link.refusal(ErrorKind::InvalidInput, "reopen").because(reason))
}
