//! Opening a session, or an observer.

use std::sync::Arc;
use std::time::Duration;

use ha_core::Error;
use ha_core::runtime::Backoff;
use ha_core::spi::{SessionId, SessionRequest};

use crate::alarm;
use crate::answer::{Answer, Status};
use crate::clock::micros;
use crate::config::Acks;
use crate::config::RedisConfig;
use crate::failure::{Failure, FailureKind};
use crate::follow;
use crate::history::History;
use crate::keys::Layout;
use crate::link::Link;
use crate::scripts::{Call, Script};
use crate::server::{Live, Server};
use crate::topology::{CHECK, Topology};

const OPERATION: &str = "open a session";
const CHECK_SPREAD_MICROS: u64 = 1_000_000;

/// Opens what `request` asks for.
pub(crate) async fn open(
    config: &Arc<RedisConfig>,
    history: Arc<History>,
    topology: Arc<Topology>,
    request: SessionRequest,
) -> Result<Arc<Link>, Error> {
    let give_up = request.runtime.now() + Duration::from_secs(5).max(config.timeout * 3);
    let mut backoff = Backoff::urgent();
    loop {
        let layout = Layout::new(&config.prefix, &request.namespace);
        let runtime = Arc::clone(&request.runtime);
        let server = Server::new(Arc::clone(config), layout, runtime, Arc::clone(&topology))?;
        // Each attempt has an id of its own: what became of an earlier one can never be mistaken for this one. It owns nothing, and ends by its ttl.
        let link = Link::new(server, Arc::clone(&history), id(&request)?, request.ttl);
        let failure = match attempt(&link, &request).await {
            Ok(()) => {
                let link = Arc::new(link);
                link.context.spawn("redis-follow", follow::follow(Arc::clone(&link)));
                link.context.spawn("redis-alarm", alarm::watch(Arc::clone(&link)));
                if config.site.has_failover() {
                    link.context.spawn("redis-place", check_place(Arc::clone(&link)));
                }
                return Ok(link);
            }
            Err(failure) => failure,
        };
        if !failure.is_transient() || request.runtime.now() >= give_up {
            return Err(failure.into_error(OPERATION));
        }
        let awaits_upgrade = failure.awaits_upgrade();
        request.attempt_failed(failure.into_error(OPERATION));
        if awaits_upgrade {
            // The next attempt tells what is still in the way.
            end_dead_sessions(&link).await.ok();
        }
        backoff.wait(&*request.runtime).await;
    }
}

async fn attempt(link: &Link, request: &SessionRequest) -> Result<(), Failure> {
    let live = link.requests.live(&link.server).await?;
    refuse_eviction(link, &live)?;
    check_rights(link, &live).await?;
    let ttl = request.ttl.map_or(0, micros);
    let call = Call::new(Script::Open, link.session());
    let call = call.with(ttl.to_string()).with(request.node.as_str());
    if request.ttl.is_none() {
        // An observer has no life to prove.
        return link.call_on(&live, &call, link.config().timeout).await.map(drop);
    }
    let answer = link.prove(&live, &call, link.config().timeout).await?;
    if answer.status == Status::Taken {
        return Err(Failure::new(FailureKind::Refused, "a session has the same id by chance"));
    }
    tell_of_hold(link, &answer, request);
    Ok(())
}

/// Ends the sessions of an earlier format whose time is up, also while a replica is missing. No
/// process of that format may be left to do it.
async fn end_dead_sessions(link: &Link) -> Result<(), Failure> {
    let server = &link.server;
    let live = link.requests.live(server).await?;
    if server.dialer.config.acks == Acks::All && server.vouch(live.place()).await {
        let look = Call::new(Script::Look, None).excusing_replicas();
        link.call_on(&live, &look, server.dialer.config.timeout).await?;
    }
    Ok(())
}

/// Says why the first grants take their time, as soon as that is known.
fn tell_of_hold(link: &Link, answer: &Answer, request: &SessionRequest) {
    if answer.hold.is_zero() {
        return;
    }
    let (namespace, hold, at) = (&request.namespace, answer.hold, &link.config().site);
    if answer.is_first_use() {
        tracing::warn!(
            ?namespace, ?hold, %at,
            "this namespace is new, or its server was emptied, which looks the same: the first grants wait this long; say \
             first_use=grant if no server is ever emptied while services run"
        );
    } else {
        tracing::warn!(
            ?namespace, ?hold, %at,
            "the server was restarted, replaced or emptied and may have forgotten grants, or the namespace is new: new grants \
             wait this long"
        );
    }
}

/// Finds out in time that the primary is another one, also where nothing fails and nothing is asked for.
async fn check_place(link: Arc<Link>) {
    loop {
        let runtime = Arc::clone(link.runtime());
        // Not all processes at once.
        let spread = Duration::from_micros(runtime.random() % CHECK_SPREAD_MICROS);
        tokio::select! {
            biased;
            () = link.context.end().begun() => return,
            () = runtime.sleep_until(runtime.now() + CHECK + spread) => {}
        }
        link.server.check_place().await;
    }
}

/// Finds out now whether this user has the rights that are needed later: a watch could not say so, and a script that is refused
/// in the middle has done the half of its work.
async fn check_rights(link: &Link, live: &Live) -> Result<(), Failure> {
    let layout = &link.server.layout;
    let stream = layout.stream("-");
    let [state, deadlines, index, stream] =
        [layout.state(), layout.deadlines(), layout.index(), &stream].map(str::as_bytes);
    // They change nothing.
    let commands = [
        vec![&b"HGET"[..], state, b"-"],
        vec![b"HDEL", state, b"-"],
        vec![b"ZREM", index, b"-"],
        vec![b"ZSCORE", index, b"-"],
        vec![b"ZRANGE", deadlines, b"0", b"0"],
        vec![b"ZRANGEBYSCORE", deadlines, b"1", b"0"],
        vec![b"ZRANGEBYLEX", index, b"(-", b"(-"],
        vec![b"ZREVRANGEBYLEX", index, b"(-", b"(-"],
        vec![b"XREAD", b"COUNT", b"1", b"STREAMS", stream, b"$"],
        vec![b"XADD", stream, b"NOMKSTREAM", b"*", b"x", b""],
        vec![b"XTRIM", stream, b"MINID", b"0"],
        vec![b"DEL", stream],
    ];
    for failure in link.server.send_all(live, &commands).await?.into_iter().filter_map(Result::err) {
        // These say nothing about rights. The script meets them too if they matter, and says more.
        if !matches!(failure.kind, FailureKind::Incompatible | FailureKind::Refused | FailureKind::Elsewhere)
        {
            return Err(failure);
        }
    }
    Ok(())
}

/// A server that evicts any key when its memory is full forgets sessions and grants at any time.
fn refuse_eviction(link: &Link, live: &Live) -> Result<(), Failure> {
    let Some(policy) = live.eviction().filter(|_| !link.config().accepts_eviction) else {
        return Ok(());
    };
    let address = &live.place().address;
    let failure = Failure::new(
        FailureKind::Unsupported,
        format_args!(
            "the maxmemory-policy of {address} is {policy}, by which it forgets grants when its memory is full"
        ),
    );
    Err(failure.advising("set it to noeviction, or say eviction=accept"))
}

/// An id that was hardly ever used before. The server refuses one that a session has now.
fn id(request: &SessionRequest) -> Result<SessionId, Error> {
    let (one, other) = (request.runtime.random(), request.runtime.random() >> 32);
    SessionId::parse(&format!("{one:016x}{other:08x}"))
}
