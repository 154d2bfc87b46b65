// Written by `xtask/api/program.py`; every item that was public, used as it could be.
// The programs of earlier releases have the rest.

use std::any::Any;
use std::borrow::{Borrow, Cow};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::error::Error as StdError;
use std::ffi::OsStr;
use std::fmt::{self, Debug, Display};
use std::future::Future;
use std::hash::Hash;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::ops::{Add, Deref, Range, RangeInclusive, Sub};
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::process::{Command, ExitCode, ExitStatus};
use std::str::FromStr;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use futures_core::Stream;
use libtest_mimic::Trial;
use serde::de::{Deserialize, DeserializeOwned};
use serde::ser::Serialize;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::runtime::{Handle, Runtime};
use tower::Service;
use tracing::Span;

mod ha_items {
use super::*;

// ha::Builder
fn _17(a0: ha::Builder) -> ha::Builder { <ha::Builder>::own_signals(a0) }

// ha::Config
fn _30(a: &ha::Config) { let _: &bool = &a.exclusive_identity; }

// ha::backend
use ha::backend as _53;

// ha::builder
use ha::config::Config as _55;

// ha::config::CoordinatorBuilder
use ha::config::CoordinatorBuilder as _56;

// ha::config::Host
use ha::config::Host as _57;

// ha::config::OverrunPolicy
use ha::config::OverrunPolicy as _58;

// ha::config::Scheme
use ha::config::Scheme as _59;

// ha::config::Scope
use ha::config::Scope as _60;

// ha::config::Secret
use ha::config::Secret as _61;

// ha::config::StoreUrl
use ha::config::StoreUrl as _62;

// ha::config::Ttl
use ha::config::Ttl as _63;

// ha::config::open
fn _64(a0: &ha_core::StoreUrl) -> Result<Arc<dyn ha_core::spi::Backend>, ha_core::Error> { ha::config::open(a0) }

// ha::events::Death
use ha::events::Death as _66;

// ha::events::EventObserver
use ha::events::EventObserver as _67;

// ha::events::Events
use ha::events::Events as _68;

// ha::events::Standing
use ha::events::Standing as _69;

// ha::fencing::Entered
use ha::fencing::Entered as _70;

// ha::fencing::StaleToken
use ha::fencing::StaleToken as _71;

// ha::rate
use ha::rate as _80;
}

mod ha_core_items {
use super::*;

// ha_core::Coordinator
fn _10(a0: &ha_core::Coordinator, a1: &str, a2: ha_core::rate::Rate) -> Result<ha_core::rate::RateLimit, ha_core::Error> { <ha_core::Coordinator>::rate_limit(a0, a1, a2) }
fn _15(a0: &ha_core::Coordinator) -> Option<ha_core::CoordinatorBuilder> { <ha_core::Coordinator>::writer(a0) }

// ha_core::ErrorKind
fn _88(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::InUse { .. }) }

// ha_core::Event
fn _106(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::PartitionWorkEnded { name: _, partition: _, token: _, panicked: _, .. }) }

// ha_core::Events
fn _109() { fn is<X: Debug + Send + Stream + Sync + ?Sized>() {} is::<ha_core::Events>(); }

// ha_core::LossReason
fn _156(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Cancelled { .. }) }

// ha_core::Observer
#[derive(Debug)]
struct Own158;
impl ha_core::Observer for Own158 {
    fn on_event(self: &Self, _: &ha_core::Event) { unimplemented!() }
}
fn _159(a0: &Own158, a1: &ha_core::Event) { <Own158 as ha_core::Observer>::on_event(a0, a1) }

// ha_core::Scheme
fn _176(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Postgres { .. }) }
fn _177(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Custom { .. }) }

// ha_core::StoreUrl
fn _195(a0: &ha_core::StoreUrl) -> &'static str { <ha_core::StoreUrl>::scheme_name(a0) }
fn _196(a0: &ha_core::StoreUrl) -> bool { <ha_core::StoreUrl>::is_tls(a0) }
fn _197(a0: &ha_core::StoreUrl) -> impl Iterator<Item = (&str, u16)> { <ha_core::StoreUrl>::addresses(a0) }

// ha_core::Timestamp
fn _212() { fn is<X: Clone + Copy + Debug + Default + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::Timestamp>(); }

// ha_core::backend::Attempt
fn _223(a: &ha_core::backend::Attempt) -> bool { matches!(a, ha_core::backend::Attempt::Decided { 0: _, .. }) }
fn _224(a: &ha_core::backend::Attempt) -> bool { matches!(a, ha_core::backend::Attempt::Applied { 0: _, .. }) }
fn _225(a: &ha_core::backend::Attempt) -> bool { matches!(a, ha_core::backend::Attempt::Again { .. }) }
fn _226(a: &ha_core::backend::Attempt) -> bool { matches!(a, ha_core::backend::Attempt::NotApplied { 0: _, .. }) }
fn _227(a: &ha_core::backend::Attempt) -> bool { matches!(a, ha_core::backend::Attempt::Unknown { 0: _, .. }) }
fn _228() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::backend::Attempt>(); }

// ha_core::backend::Batcher
fn _229<Q: Send + 'static, A: Send + 'static>(a0: &ha_core::backend::Batcher<Q, A>) -> Option<impl Send + '_> { <ha_core::backend::Batcher<Q, A>>::alone(a0) }
async fn _230<Q: Send + 'static, A: Send + 'static, F: Future<Output = Vec<A>> + Send + 'static>(a0: &ha_core::backend::Batcher<Q, A>, a1: &ha_core::backend::SessionContext, a2: Q, a3: Vec<ha_core::spi::Collection>, a4: impl Fn(Vec<Q>) -> F + Send + 'static) -> Option<A> { <ha_core::backend::Batcher<Q, A>>::send(a0, a1, a2, a3, a4).await }
fn _231<Q, A>() { fn is<X: Debug + Default + ?Sized>() {} is::<ha_core::backend::Batcher<Q, A>>(); }
fn _232<Q, A>() where Q: Send, A: Send { fn is<X: Send + Sync + ?Sized>() {} is::<ha_core::backend::Batcher<Q, A>>(); }

// ha_core::backend::CheckedSession
fn _233<P: ha_core::backend::SessionProtocol>(a0: Arc<P>) -> ha_core::backend::CheckedSession<P> { <ha_core::backend::CheckedSession<P>>::new(a0) }
fn _234<P: Debug + ha_core::backend::SessionProtocol>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::backend::CheckedSession<P>>(); }
fn _235<P: ha_core::backend::SessionProtocol>() { fn is<X: Send + Sync + ha_core::spi::Session + ?Sized>() {} is::<ha_core::backend::CheckedSession<P>>(); }

// ha_core::backend::CommitProtocol
#[derive(Debug)]
struct Own236;
impl ha_core::backend::SessionProtocol for Own236 {
    fn context(self: &Self) -> &ha_core::backend::SessionContext { unimplemented!() }
    fn capabilities(self: &Self) -> &ha_core::spi::Capabilities { unimplemented!() }
    fn renew(self: &Arc<Self>) -> impl Future<Output = Result<ha_core::spi::Renewal, ha_core::Error>> + Send { async { unimplemented!() } }
    fn commit(self: &Arc<Self>, _: ha_core::spi::Txn) -> impl Future<Output = Result<ha_core::spi::Outcome, ha_core::Error>> + Send { async { unimplemented!() } }
    fn list(self: &Arc<Self>, _: &ha_core::spi::Collection, _: ha_core::spi::Page) -> impl Future<Output = Result<ha_core::spi::Listing, ha_core::Error>> + Send { async { unimplemented!() } }
    fn watch(self: &Arc<Self>, _: ha_core::spi::WatchTarget) -> ha_core::spi::WatchStream { unimplemented!() }
    fn end_other(self: &Arc<Self>, _: &ha_core::spi::SessionId) -> impl Future<Output = Result<(), ha_core::Error>> + Send { async { unimplemented!() } }
    fn close(self: &Arc<Self>) -> impl Future<Output = Result<(), ha_core::Error>> + Send { async { unimplemented!() } }
}
impl ha_core::backend::CommitProtocol for Own236 {
    type Plan = Box<ha_core::spi::Txn>;
    fn lineage(self: &Self) -> ha_core::spi::Lineage { unimplemented!() }
    fn plan(self: &Arc<Self>, _: ha_core::spi::Txn) -> impl Future<Output = Result<Self::Plan, ha_core::Error>> + Send { async { unimplemented!() } }
    fn send(self: &Arc<Self>, _: &mut Self::Plan, _: u64) -> impl Future<Output = Result<ha_core::backend::Attempt, ha_core::Error>> + Send { async { unimplemented!() } }
    fn fence(self: &Arc<Self>, _: u64) -> impl Future<Output = Result<u64, ha_core::Error>> + Send { async { unimplemented!() } }
    fn find(self: &Arc<Self>, _: &Self::Plan, _: u64) -> impl Future<Output = Result<Option<ha_core::spi::Revision>, ha_core::Error>> + Send { async { unimplemented!() } }
    fn read_back(self: &Arc<Self>, _: &Self::Plan, _: ha_core::spi::Revision) -> impl Future<Output = Result<ha_core::spi::Committed, ha_core::Error>> + Send { async { unimplemented!() } }
    fn undo(self: &Arc<Self>, _: &ha_core::spi::Stamp) -> impl Future<Output = Result<(), ha_core::Error>> + Send { async { unimplemented!() } }
}
fn _237(a0: &Own236) -> ha_core::spi::Lineage { <Own236 as ha_core::backend::CommitProtocol>::lineage(a0) }
fn _238(a0: &Arc<Own236>, a1: ha_core::spi::Txn) -> impl Future<Output = Result<<Own236 as ha_core::backend::CommitProtocol>::Plan, ha_core::Error>> + Send { <Own236 as ha_core::backend::CommitProtocol>::plan(a0, a1) }
fn _239(a0: &Arc<Own236>, a1: &mut <Own236 as ha_core::backend::CommitProtocol>::Plan, a2: u64) -> impl Future<Output = Result<ha_core::backend::Attempt, ha_core::Error>> + Send { <Own236 as ha_core::backend::CommitProtocol>::send(a0, a1, a2) }
fn _240(a0: &Arc<Own236>, a1: u64) -> impl Future<Output = Result<u64, ha_core::Error>> + Send { <Own236 as ha_core::backend::CommitProtocol>::fence(a0, a1) }
fn _241(a0: &Arc<Own236>, a1: &<Own236 as ha_core::backend::CommitProtocol>::Plan, a2: u64) -> impl Future<Output = Result<Option<ha_core::spi::Revision>, ha_core::Error>> + Send { <Own236 as ha_core::backend::CommitProtocol>::find(a0, a1, a2) }
fn _242(a0: &Arc<Own236>, a1: &<Own236 as ha_core::backend::CommitProtocol>::Plan, a2: ha_core::spi::Revision) -> impl Future<Output = Result<ha_core::spi::Committed, ha_core::Error>> + Send { <Own236 as ha_core::backend::CommitProtocol>::read_back(a0, a1, a2) }
fn _243(a0: &Arc<Own236>, a1: &ha_core::spi::Stamp) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <Own236 as ha_core::backend::CommitProtocol>::undo(a0, a1) }
fn _244(a0: &Own236, a1: &mut <Own236 as ha_core::backend::CommitProtocol>::Plan) { <Own236 as ha_core::backend::CommitProtocol>::applied(a0, a1) }

// ha_core::backend::CustomScheme
fn _245(a0: &'static str, a1: u16, a2: &'static str) -> ha_core::backend::CustomScheme { <ha_core::backend::CustomScheme>::hosts(a0, a1, a2) }
fn _246(a0: &'static str, a1: &'static str) -> ha_core::backend::CustomScheme { <ha_core::backend::CustomScheme>::file(a0, a1) }
fn _247(a0: ha_core::backend::CustomScheme) -> ha_core::backend::CustomScheme { <ha_core::backend::CustomScheme>::tls(a0) }
fn _248() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::backend::CustomScheme>(); }

// ha_core::backend::EndReason
fn _249(a: &ha_core::backend::EndReason) -> bool { matches!(a, ha_core::backend::EndReason::Closed { .. }) }
fn _250(a: &ha_core::backend::EndReason) -> bool { matches!(a, ha_core::backend::EndReason::Lost { .. }) }
fn _251(a: &ha_core::backend::EndReason) -> bool { matches!(a, ha_core::backend::EndReason::RolledBack { .. }) }
fn _252(a: &ha_core::backend::EndReason) -> bool { matches!(a, ha_core::backend::EndReason::Other { 0: _, .. }) }
fn _253(a0: ha_core::backend::EndReason, a1: &'static str) -> ha_core::Error { <ha_core::backend::EndReason>::error(a0, a1) }
fn _254() { fn is<X: Clone + Copy + Debug + Display + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::backend::EndReason>(); }

// ha_core::backend::OpSlot
fn _255(a0: &ha_core::backend::OpSlot) -> u32 { <ha_core::backend::OpSlot>::number(a0) }
fn _256() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::backend::OpSlot>(); }

// ha_core::backend::OpSlots
fn _257(a0: RangeInclusive<u32>) -> ha_core::backend::OpSlots { <ha_core::backend::OpSlots>::new(a0) }
fn _258(a0: &ha_core::backend::OpSlots) -> Option<ha_core::backend::OpSlot> { <ha_core::backend::OpSlots>::try_take(a0) }
fn _259(a0: &ha_core::backend::OpSlots) -> impl Future<Output = ha_core::backend::OpSlot> + Send { <ha_core::backend::OpSlots>::take(a0) }
fn _260() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::backend::OpSlots>(); }

// ha_core::backend::Polled
fn _261(a: &ha_core::backend::Polled) -> bool { matches!(a, ha_core::backend::Polled::Event { 0: _, .. }) }
fn _262(a: &ha_core::backend::Polled) -> bool { matches!(a, ha_core::backend::Polled::Ended { .. }) }
fn _263(a: &ha_core::backend::Polled) -> bool { matches!(a, ha_core::backend::Polled::Pending { .. }) }
fn _264(a: &ha_core::backend::Polled) -> bool { matches!(a, ha_core::backend::Polled::SnapshotNeeded { .. }) }
fn _265() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::backend::Polled>(); }

// ha_core::backend::Retry
fn _266<'a>(a0: &'a ha_core::backend::SessionContext, a1: &'static str) -> ha_core::backend::Retry<'a> { <ha_core::backend::Retry<'a>>::new(a0, a1) }
fn _267<'a>(a0: &ha_core::backend::Retry<'a>) -> ha_core::runtime::Instant { <ha_core::backend::Retry<'a>>::deadline(a0) }
async fn _268<'a>(a0: &mut ha_core::backend::Retry<'a>, a1: ha_core::Error) -> Result<(), ha_core::Error> { <ha_core::backend::Retry<'a>>::after(a0, a1).await }
async fn _269<'a>(a0: &mut ha_core::backend::Retry<'a>, a1: ha_core::Error) -> Result<(), ha_core::Error> { <ha_core::backend::Retry<'a>>::if_unavailable(a0, a1).await }
fn _270<'a>() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::backend::Retry<'a>>(); }

// ha_core::backend::RollbackState
fn _271(a0: &mut ha_core::backend::RollbackState, a1: Duration) { <ha_core::backend::RollbackState>::expect_ttl(a0, a1) }
fn _272(a0: &ha_core::backend::RollbackState) -> Duration { <ha_core::backend::RollbackState>::longest_ttl(a0) }
fn _273(a0: &ha_core::backend::RollbackState) -> u64 { <ha_core::backend::RollbackState>::generation(a0) }
fn _274(a0: &ha_core::backend::RollbackState) -> u64 { <ha_core::backend::RollbackState>::revision(a0) }
fn _275(a0: &mut ha_core::backend::RollbackState, a1: u64) { <ha_core::backend::RollbackState>::saw(a0, a1) }
fn _276(a0: &mut ha_core::backend::RollbackState, a1: u64, a2: ha_core::runtime::Instant) { <ha_core::backend::RollbackState>::roll_back(a0, a1, a2) }
fn _277(a0: &mut ha_core::backend::RollbackState, a1: u64, a2: u64, a3: Duration, a4: ha_core::runtime::Instant) -> Option<ha_core::spi::Lineage> { <ha_core::backend::RollbackState>::follow(a0, a1, a2, a3, a4) }
fn _278(a0: &ha_core::backend::RollbackState, a1: ha_core::runtime::Instant) -> ha_core::spi::Lineage { <ha_core::backend::RollbackState>::lineage(a0, a1) }
fn _279(a0: &ha_core::backend::RollbackState, a1: &ha_core::spi::Txn, a2: ha_core::runtime::Instant) -> Result<(), ha_core::Error> { <ha_core::backend::RollbackState>::admit_grants(a0, a1, a2) }
fn _280() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_core::backend::RollbackState>(); }

// ha_core::backend::SessionContext
fn _281(a0: ha_core::spi::SessionId, a1: Option<Duration>, a2: Arc<dyn ha_core::runtime::Runtime>) -> ha_core::backend::SessionContext { <ha_core::backend::SessionContext>::new(a0, a1, a2) }
fn _282(a0: ha_core::backend::SessionContext, a1: Duration) -> ha_core::backend::SessionContext { <ha_core::backend::SessionContext>::with_attempt_timeout(a0, a1) }
fn _283(a0: &ha_core::backend::SessionContext) -> &ha_core::spi::SessionId { <ha_core::backend::SessionContext>::id(a0) }
fn _284(a0: &ha_core::backend::SessionContext) -> Option<Duration> { <ha_core::backend::SessionContext>::ttl(a0) }
fn _285(a0: &ha_core::backend::SessionContext, a1: &'static str) -> Result<Duration, ha_core::Error> { <ha_core::backend::SessionContext>::require_ttl(a0, a1) }
fn _286(a0: &ha_core::backend::SessionContext) -> &Arc<dyn ha_core::runtime::Runtime> { <ha_core::backend::SessionContext>::runtime(a0) }
fn _287(a0: &ha_core::backend::SessionContext) -> ha_core::runtime::Instant { <ha_core::backend::SessionContext>::now(a0) }
fn _288(a0: &ha_core::backend::SessionContext, a1: &'static str, a2: impl Future<Output = ()> + Send + 'static) { <ha_core::backend::SessionContext>::spawn(a0, a1, a2) }
fn _289(a0: &ha_core::backend::SessionContext) -> ha_core::runtime::Instant { <ha_core::backend::SessionContext>::give_up_at(a0) }
fn _290(a0: &ha_core::backend::SessionContext) -> &ha_core::backend::SessionEnd { <ha_core::backend::SessionContext>::end(a0) }
fn _291(a0: &ha_core::backend::SessionContext) -> u64 { <ha_core::backend::SessionContext>::next_operation(a0) }
fn _292(a0: &ha_core::backend::SessionContext) -> u64 { <ha_core::backend::SessionContext>::epoch(a0) }
fn _293(a0: &ha_core::backend::SessionContext, a1: u64) { <ha_core::backend::SessionContext>::set_epoch(a0, a1) }
fn _294(a0: &ha_core::backend::SessionContext, a1: u64, a2: u64) { <ha_core::backend::SessionContext>::learn_epoch(a0, a1, a2) }
fn _295(a0: &ha_core::backend::SessionContext) { <ha_core::backend::SessionContext>::note_doubt(a0) }
async fn _296<T, E: Display, F: Future<Output = Result<T, E>>>(a0: &ha_core::backend::SessionContext, a1: &'static str, a2: impl FnMut() -> F) -> Result<T, ha_core::backend::EndReason> { <ha_core::backend::SessionContext>::persist::<T, E, F>(a0, a1, a2).await }
async fn _297(a0: &ha_core::backend::SessionContext, a1: impl Future<Output = bool> + Send + 'static) -> Result<(), ha_core::Error> { <ha_core::backend::SessionContext>::close_with(a0, a1).await }
fn _298() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::backend::SessionContext>(); }

// ha_core::backend::SessionEnd
fn _299(a0: &ha_core::backend::SessionEnd, a1: ha_core::backend::EndReason) -> bool { <ha_core::backend::SessionEnd>::set(a0, a1) }
fn _300(a0: &ha_core::backend::SessionEnd, a1: ha_core::backend::EndReason) -> bool { <ha_core::backend::SessionEnd>::begin(a0, a1) }
fn _301(a0: &ha_core::backend::SessionEnd) { <ha_core::backend::SessionEnd>::complete(a0) }
fn _302(a0: &ha_core::backend::SessionEnd) -> Option<ha_core::backend::EndReason> { <ha_core::backend::SessionEnd>::reason(a0) }
fn _303(a0: &ha_core::backend::SessionEnd, a1: &'static str) -> Result<(), ha_core::Error> { <ha_core::backend::SessionEnd>::check(a0, a1) }
fn _304(a0: &ha_core::backend::SessionEnd) -> impl Future<Output = ()> + Send { <ha_core::backend::SessionEnd>::begun(a0) }
fn _305(a0: &ha_core::backend::SessionEnd) -> impl Future<Output = ()> + Send { <ha_core::backend::SessionEnd>::completed(a0) }
fn _306() { fn is<X: Debug + Default + Send + Sync + ?Sized>() {} is::<ha_core::backend::SessionEnd>(); }

// ha_core::backend::SessionProtocol
#[derive(Debug)]
struct Own307;
impl ha_core::backend::SessionProtocol for Own307 {
    fn context(self: &Self) -> &ha_core::backend::SessionContext { unimplemented!() }
    fn capabilities(self: &Self) -> &ha_core::spi::Capabilities { unimplemented!() }
    fn renew(self: &Arc<Self>) -> impl Future<Output = Result<ha_core::spi::Renewal, ha_core::Error>> + Send { async { unimplemented!() } }
    fn commit(self: &Arc<Self>, _: ha_core::spi::Txn) -> impl Future<Output = Result<ha_core::spi::Outcome, ha_core::Error>> + Send { async { unimplemented!() } }
    fn list(self: &Arc<Self>, _: &ha_core::spi::Collection, _: ha_core::spi::Page) -> impl Future<Output = Result<ha_core::spi::Listing, ha_core::Error>> + Send { async { unimplemented!() } }
    fn watch(self: &Arc<Self>, _: ha_core::spi::WatchTarget) -> ha_core::spi::WatchStream { unimplemented!() }
    fn end_other(self: &Arc<Self>, _: &ha_core::spi::SessionId) -> impl Future<Output = Result<(), ha_core::Error>> + Send { async { unimplemented!() } }
    fn close(self: &Arc<Self>) -> impl Future<Output = Result<(), ha_core::Error>> + Send { async { unimplemented!() } }
}
fn _308(a0: &Own307) -> &ha_core::backend::SessionContext { <Own307 as ha_core::backend::SessionProtocol>::context(a0) }
fn _309(a0: &Own307) -> &ha_core::spi::Capabilities { <Own307 as ha_core::backend::SessionProtocol>::capabilities(a0) }
fn _310(a0: &Arc<Own307>, a1: &'static str) -> Result<(), ha_core::Error> { <Own307 as ha_core::backend::SessionProtocol>::check(a0, a1) }
fn _311(a0: &Arc<Own307>) -> impl Future<Output = Result<ha_core::spi::Renewal, ha_core::Error>> + Send { <Own307 as ha_core::backend::SessionProtocol>::renew(a0) }
fn _312(a0: &Arc<Own307>, a1: ha_core::spi::Txn) -> impl Future<Output = Result<ha_core::spi::Outcome, ha_core::Error>> + Send { <Own307 as ha_core::backend::SessionProtocol>::commit(a0, a1) }
fn _313(a0: &Arc<Own307>, a1: &ha_core::spi::Collection, a2: ha_core::spi::Page) -> impl Future<Output = Result<ha_core::spi::Listing, ha_core::Error>> + Send { <Own307 as ha_core::backend::SessionProtocol>::list(a0, a1, a2) }
fn _314(a0: &Arc<Own307>, a1: ha_core::spi::CollectionPage) -> impl Future<Output = Result<ha_core::spi::CollectionNames, ha_core::Error>> + Send { <Own307 as ha_core::backend::SessionProtocol>::collections(a0, a1) }
fn _315(a0: &Arc<Own307>, a1: ha_core::spi::WatchTarget) -> ha_core::spi::WatchStream { <Own307 as ha_core::backend::SessionProtocol>::watch(a0, a1) }
fn _316(a0: &Arc<Own307>, a1: &ha_core::spi::SessionId) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <Own307 as ha_core::backend::SessionProtocol>::end_other(a0, a1) }
fn _317(a0: &Arc<Own307>) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <Own307 as ha_core::backend::SessionProtocol>::close(a0) }
fn _318(a0: &Arc<Own307>) { <Own307 as ha_core::backend::SessionProtocol>::dropped(a0) }

// ha_core::backend::UrlOptions
fn _319<'a>(a0: &'a ha_core::StoreUrl, a1: &[&str]) -> Result<ha_core::backend::UrlOptions<'a>, ha_core::Error> { <ha_core::backend::UrlOptions<'a>>::new(a0, a1) }
fn _320<'a>(a0: ha_core::backend::UrlOptions<'a>, a1: &str) -> Option<&'a str> { <ha_core::backend::UrlOptions<'a>>::text(a0, a1) }
fn _321<'a>(a0: ha_core::backend::UrlOptions<'a>, a1: &str) -> Option<PathBuf> { <ha_core::backend::UrlOptions<'a>>::path(a0, a1) }
fn _322<'a>(a0: ha_core::backend::UrlOptions<'a>, a1: &str) -> Result<Option<Duration>, ha_core::Error> { <ha_core::backend::UrlOptions<'a>>::duration(a0, a1) }
fn _323<'a, T: FromStr>(a0: ha_core::backend::UrlOptions<'a>, a1: &str, a2: &str) -> Result<Option<T>, ha_core::Error> { <ha_core::backend::UrlOptions<'a>>::parse(a0, a1, a2) }
fn _324<'a, T: Copy>(a0: ha_core::backend::UrlOptions<'a>, a1: &str, a2: &[(&str, T)]) -> Result<Option<T>, ha_core::Error> { <ha_core::backend::UrlOptions<'a>>::choice(a0, a1, a2) }
fn _325<'a>(a0: ha_core::backend::UrlOptions<'a>, a1: &[&str], a2: &str) -> Result<(), ha_core::Error> { <ha_core::backend::UrlOptions<'a>>::require_tls_for(a0, a1, a2) }
fn _326<'a>(a0: ha_core::backend::UrlOptions<'a>, a1: &str, a2: impl Display) -> ha_core::Error { <ha_core::backend::UrlOptions<'a>>::refuse(a0, a1, a2) }
fn _327<'a>() { fn is<X: Clone + Copy + Debug + Send + Sync + ?Sized>() {} is::<ha_core::backend::UrlOptions<'a>>(); }

// ha_core::backend::WatchBuffer
fn _328() { let _: usize = <ha_core::backend::WatchBuffer>::CHANGES_MAX; }
fn _329(a0: &mut ha_core::backend::WatchBuffer, a1: impl IntoIterator<Item = ha_core::spi::Entry>, a2: ha_core::spi::Revision, a3: ha_core::spi::Lineage) { <ha_core::backend::WatchBuffer>::snapshot(a0, a1, a2, a3) }
fn _330(a0: &mut ha_core::backend::WatchBuffer, a1: impl IntoIterator<Item = ha_core::spi::Change>, a2: ha_core::spi::Revision, a3: ha_core::spi::Lineage) { <ha_core::backend::WatchBuffer>::changed(a0, a1, a2, a3) }
fn _331(a0: &mut ha_core::backend::WatchBuffer) { <ha_core::backend::WatchBuffer>::interrupt(a0) }
fn _332(a0: &mut ha_core::backend::WatchBuffer, a1: ha_core::spi::Lineage) { <ha_core::backend::WatchBuffer>::discontinuity(a0, a1) }
fn _333(a0: &mut ha_core::backend::WatchBuffer) { <ha_core::backend::WatchBuffer>::want_snapshot(a0) }
fn _334(a0: &mut ha_core::backend::WatchBuffer) { <ha_core::backend::WatchBuffer>::forget(a0) }
fn _335(a0: &mut ha_core::backend::WatchBuffer) { <ha_core::backend::WatchBuffer>::end(a0) }
fn _336(a0: &ha_core::backend::WatchBuffer) -> bool { <ha_core::backend::WatchBuffer>::wants_snapshot(a0) }
fn _337(a0: &ha_core::backend::WatchBuffer) -> bool { <ha_core::backend::WatchBuffer>::is_forgotten(a0) }
fn _338(a0: &mut ha_core::backend::WatchBuffer) -> Option<Waker> { <ha_core::backend::WatchBuffer>::take_waker(a0) }
fn _339(a0: &mut ha_core::backend::WatchBuffer, a1: &Waker) -> ha_core::backend::Polled { <ha_core::backend::WatchBuffer>::poll(a0, a1) }
fn _340() { fn is<X: Debug + Default + Send + Sync + ?Sized>() {} is::<ha_core::backend::WatchBuffer>(); }

// ha_core::backend::WatchNotice
fn _341(a: &ha_core::backend::WatchNotice) -> bool { matches!(a, ha_core::backend::WatchNotice::SnapshotNeeded { .. }) }
fn _342(a: &ha_core::backend::WatchNotice) -> bool { matches!(a, ha_core::backend::WatchNotice::Dropped { .. }) }
fn _343() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::backend::WatchNotice>(); }

// ha_core::backend::WatchSender
fn _344<T>(a0: &ha_core::backend::WatchSender, a1: impl FnOnce(&mut ha_core::backend::WatchBuffer) -> T) -> T { <ha_core::backend::WatchSender>::update(a0, a1) }
fn _345() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::backend::WatchSender>(); }

// ha_core::backend::check_ttl
fn _346(a0: &ha_core::spi::Capabilities, a1: Option<Duration>) -> Result<(), ha_core::Error> { ha_core::backend::check_ttl(a0, a1) }

// ha_core::backend::commit
fn _347<P: ha_core::backend::CommitProtocol>(a0: &Arc<P>, a1: ha_core::spi::Txn) -> impl Future<Output = Result<ha_core::spi::Outcome, ha_core::Error>> + Send + use<P> { ha_core::backend::commit(a0, a1) }

// ha_core::backend::fence_off
async fn _348<P: ha_core::backend::CommitProtocol>(a0: &Arc<P>, a1: u64) -> Result<u64, ha_core::backend::EndReason> { ha_core::backend::fence_off(a0, a1).await }

// ha_core::backend::find_commit
async fn _349<P: ha_core::backend::CommitProtocol>(a0: &Arc<P>, a1: &P::Plan, a2: u64) -> Result<Option<ha_core::spi::Revision>, ha_core::Error> { ha_core::backend::find_commit(a0, a1, a2).await }

// ha_core::backend::lock
fn _350<T>(a0: &Mutex<T>) -> MutexGuard<'_, T> { ha_core::backend::lock(a0) }

// ha_core::backend::open_registered
fn _351(a0: &ha_core::StoreUrl) -> Result<Arc<dyn ha_core::spi::Backend>, ha_core::Error> { ha_core::backend::open_registered(a0) }

// ha_core::backend::register
fn _352(a0: ha_core::backend::CustomScheme, a1: impl Fn(&ha_core::StoreUrl) -> Result<Arc<dyn ha_core::spi::Backend>, ha_core::Error> + Send + Sync + 'static) -> Result<(), ha_core::Error> { ha_core::backend::register(a0, a1) }

// ha_core::backend::session_record
fn _353(a0: &ha_core::spi::Name, a1: Duration) -> Vec<u8> { ha_core::backend::session_record(a0, a1) }

// ha_core::backend::watch_channel
fn _354(a0: impl FnMut(ha_core::backend::WatchNotice) + Send + Unpin + 'static) -> (ha_core::backend::WatchSender, ha_core::spi::WatchStream) { ha_core::backend::watch_channel(a0) }

// ha_core::election::Election
fn _367(a0: &ha_core::election::Election) -> ha_core::election::Leading { <ha_core::election::Election>::leading(a0) }

// ha_core::election::LeaderObserver
use ha_core::election::LeaderObserver as _374;

// ha_core::election::Leading
fn _380(a0: &ha_core::election::Leading) -> bool { <ha_core::election::Leading>::is_leader(a0) }
fn _381(a0: &ha_core::election::Leading) -> Option<ha_core::Token> { <ha_core::election::Leading>::token(a0) }
fn _382(a0: &ha_core::election::Leading) -> Option<ha_core::Grant> { <ha_core::election::Leading>::grant(a0) }
fn _383() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::election::Leading>(); }

// ha_core::election::Observer
fn _390() { fn is<X: Debug + Send + Stream + Sync + ?Sized>() {} is::<ha_core::election::Observer>(); }

// ha_core::group::Changes
fn _413() { fn is<X: Debug + Send + Stream + Sync + ?Sized>() {} is::<ha_core::group::Changes>(); }

// ha_core::inspect::Backlog
fn _481(a: &ha_core::inspect::Backlog) { let _: &u64 = &a.ready; }
fn _482(a: &ha_core::inspect::Backlog) { let _: &u64 = &a.delayed; }
fn _483(a: &ha_core::inspect::Backlog) { let _: &u64 = &a.uncounted; }
fn _484(a: &ha_core::inspect::Backlog) { let _: &u64 = &a.claimed; }
fn _485(a: &ha_core::inspect::Backlog) { let _: &u64 = &a.dead; }
fn _486(a: &ha_core::inspect::Backlog) { let _: &Option<ha_core::Timestamp> = &a.since; }
fn _487(a: &ha_core::inspect::Backlog) { let _: &u64 = &a.workers; }
fn _488(a: &ha_core::inspect::Backlog) { let _: &bool = &a.paused; }
fn _489() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Backlog>(); }

// ha_core::inspect::Candidate
fn _493(a: &ha_core::inspect::Candidate) { let _: &Option<bool> = &a.gives_way; }

// ha_core::inspect::ElectionInfo
fn _499<'s>(a0: &'s ha_core::inspect::ElectionInfo, a1: &ha_core::inspect::Candidate) -> Option<(&'s str, i32)> { <ha_core::inspect::ElectionInfo>::outranking(a0, a1) }

// ha_core::inspect::Gauges
fn _506(a: &ha_core::inspect::Gauges) { let _: &String = &a.namespace; }
fn _507(a: &ha_core::inspect::Gauges) { let _: &ha_core::Timestamp = &a.time; }
fn _508(a: &ha_core::inspect::Gauges) { let _: &BTreeMap<String, ha_core::inspect::Backlog> = &a.work_sets; }
fn _509(a: &ha_core::inspect::Gauges) { let _: &BTreeMap<String, ha_core::inspect::JobInfo> = &a.jobs; }
fn _510(a: &ha_core::inspect::Gauges) { let _: &Vec<String> = &a.unreadable_jobs; }
fn _511() { fn is<X: Clone + Debug + Display + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Gauges>(); }

// ha_core::inspect::Inspector
fn _529(a0: &ha_core::inspect::Inspector, a1: &str) -> Result<ha_core::store::Watch, ha_core::Error> { <ha_core::inspect::Inspector>::watch_lock(a0, a1) }
fn _535(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::ProcessInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::process(a0, a1) }
fn _537(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::Backlog>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::backlog(a0, a1) }
fn _540(a0: &ha_core::inspect::Inspector) -> impl Future<Output = Result<ha_core::inspect::Report<ha_core::inspect::Gauges>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::gauges(a0) }
fn _541(a0: &ha_core::inspect::Inspector, a1: Duration) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::inspect::Inspector>::record_gauges(a0, a1) }
fn _542(a0: &ha_core::inspect::Inspector) -> impl Future<Output = Result<ha_core::inspect::Report<Vec<ha_core::steer::Command>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::commands(a0) }

// ha_core::inspect::ItemState
fn _560(a: &ha_core::inspect::ItemState) -> bool { matches!(a, ha_core::inspect::ItemState::Cancelled { .. }) }

// ha_core::inspect::JobInfo
fn _565(a: &ha_core::inspect::JobInfo) { let _: &bool = &a.running; }
fn _566(a: &ha_core::inspect::JobInfo) { let _: &Vec<ha_core::job::LastRun> = &a.history; }
fn _567(a: &ha_core::inspect::JobInfo) { let _: &Option<ha_core::Timestamp> = &a.last_success; }
fn _568(a: &ha_core::inspect::JobInfo) { let _: &Option<ha_core::job::LastRun> = &a.last_scheduled_run; }
fn _569(a: &ha_core::inspect::JobInfo) { let _: &Option<String> = &a.schedule; }
fn _570(a: &ha_core::inspect::JobInfo) { let _: &Option<ha_core::Timestamp> = &a.next_due; }
fn _571(a: &ha_core::inspect::JobInfo) { let _: &bool = &a.paused; }
fn _572(a: &ha_core::inspect::JobInfo) { let _: &Option<ha_core::job::JobCommand> = &a.pause; }
fn _573(a: &ha_core::inspect::JobInfo) { let _: &Option<ha_core::job::JobCommand> = &a.request; }

// ha_core::inspect::Names
fn _596(a0: ha_core::inspect::Names) -> impl Stream<Item = Result<ha_core::inspect::Report<Vec<String>>, ha_core::Error>> + Send + Sync + Unpin { <ha_core::inspect::Names>::into_stream(a0) }

// ha_core::inspect::QueueEntry
use ha_core::inspect::QueueEntry as _626;

// ha_core::inspect::SlotsInfo
use ha_core::inspect::Timestamp as _652;

// ha_core::inspect::WorkSetInfo
fn _655(a: &ha_core::inspect::WorkSetInfo) { let _: &Option<ha_core::work_set::Settings> = &a.settings; }

// ha_core::job::Job
fn _662(a0: ha_core::job::Job, a1: Duration) -> Result<ha_core::job::Job, ha_core::Error> { <ha_core::job::Job>::deadline(a0, a1) }
async fn _665<F, Fut, E>(a0: &ha_core::job::Job, a1: F) -> Result<(), ha_core::Error> where F: FnMut(&ha_core::job::Run) -> Fut + Send, Fut: Future<Output = Result<(), E>> + Send, E: Display { <ha_core::job::Job>::try_run::<F, Fut, E>(a0, a1).await }

// ha_core::job::JobCommand
fn _670(a: &ha_core::job::JobCommand) { let _: &String = &a.by; }
fn _671(a: &ha_core::job::JobCommand) { let _: &ha_core::Timestamp = &a.since; }
fn _672() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::job::JobCommand>(); }
fn _673<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::job::JobCommand>(); }

// ha_core::job::LastRun
fn _679(a: &ha_core::job::LastRun) { let _: &Option<String> = &a.failure; }
fn _680(a: &ha_core::job::LastRun) { let _: &bool = &a.timed_out; }
fn _681(a: &ha_core::job::LastRun) { let _: &Option<String> = &a.requested_by; }

// ha_core::job::Run
fn _685(a0: &ha_core::job::Run) -> Option<&str> { <ha_core::job::Run>::requested_by(a0) }
async fn _689(a0: ha_core::job::Run, a1: impl Display) -> Result<(), ha_core::Error> { <ha_core::job::Run>::fail(a0, a1).await }
fn _690(a0: ha_core::job::Run, a1: Duration) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::job::Run>::time_out(a0, a1) }

// ha_core::job::Schedule
fn _695() { fn is<X: Clone + Debug + Display + Send + Sync + ?Sized>() {} is::<ha_core::job::Schedule>(); }

// ha_core::memory::Snapshot
use ha_core::memory::Snapshot as _790;

// ha_core::partition::Layouts
fn _825() { fn is<X: Debug + Send + Stream + Sync + ?Sized>() {} is::<ha_core::partition::Layouts>(); }

// ha_core::partition::OwnedPartition
fn _830(a0: ha_core::partition::OwnedPartition) { <ha_core::partition::OwnedPartition>::restart(a0) }

// ha_core::partition::Partitions
fn _854(a0: ha_core::partition::Partitions, a1: Duration) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::restart_work(a0, a1) }
fn _856(a0: ha_core::partition::Partitions) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::shrinking(a0) }

// ha_core::partition::planner::Planner
#[derive(Debug)]
struct Own886;
impl ha_core::partition::planner::Planner for Own886 {
    fn plan(self: &Self, _: &ha_core::partition::planner::Problem) -> ha_core::partition::planner::Plan { unimplemented!() }
}
fn _887(a0: &Own886, a1: &ha_core::partition::planner::Problem) -> ha_core::partition::planner::Plan { <Own886 as ha_core::partition::planner::Planner>::plan(a0, a1) }

// ha_core::partition::planner::Seat
fn _909(a0: ha_core::partition::planner::Seat, a1: u32) -> ha_core::partition::planner::Seat { <ha_core::partition::planner::Seat>::partitions(a0, a1) }
fn _910(a0: &ha_core::partition::planner::Seat, a1: u32) -> bool { <ha_core::partition::planner::Seat>::knows(a0, a1) }

// ha_core::rate::Rate
fn _945() { let _: Duration = <ha_core::rate::Rate>::MAX_SPAN; }
fn _946(a0: u32, a1: Duration) -> Result<ha_core::rate::Rate, ha_core::Error> { <ha_core::rate::Rate>::new(a0, a1) }
fn _947(a0: ha_core::rate::Rate) -> u32 { <ha_core::rate::Rate>::count(a0) }
fn _948(a0: ha_core::rate::Rate) -> Duration { <ha_core::rate::Rate>::span(a0) }
fn _949() { fn is<X: From<ha_core::rate::Rate> + ?Sized>() {} is::<String>(); }
fn _950() { fn is<X: Clone + Copy + Debug + Display + Eq + FromStr + PartialEq + Send + Serialize + Sync + TryFrom<String> + ?Sized>() {} is::<ha_core::rate::Rate>(); }
fn _951<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::rate::Rate>(); }

// ha_core::rate::RateLimit
fn _952(a0: &ha_core::rate::RateLimit) -> &str { <ha_core::rate::RateLimit>::name(a0) }
fn _953(a0: &ha_core::rate::RateLimit) -> ha_core::rate::Rate { <ha_core::rate::RateLimit>::rate(a0) }
fn _954(a0: &ha_core::rate::RateLimit) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::rate::RateLimit>::acquire(a0) }
fn _955(a0: &ha_core::rate::RateLimit, a1: u32) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::rate::RateLimit>::acquire_many(a0, a1) }
fn _956(a0: &ha_core::rate::RateLimit) -> impl Future<Output = Result<bool, ha_core::Error>> + Send { <ha_core::rate::RateLimit>::try_acquire(a0) }
fn _957(a0: &ha_core::rate::RateLimit) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::rate::RateLimit>::reset(a0) }
fn _958() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::rate::RateLimit>(); }

// ha_core::runtime::Processes
#[derive(Debug)]
struct Own992;
impl ha_core::runtime::Processes for Own992 {
    fn process(self: &Self) -> ha_core::runtime::Process { unimplemented!() }
    fn is_gone(self: &Self, _: &ha_core::runtime::Process) -> bool { unimplemented!() }
}
fn _993(a0: &Own992) -> ha_core::runtime::Process { <Own992 as ha_core::runtime::Processes>::process(a0) }
fn _994(a0: &Own992, a1: &ha_core::runtime::Process) -> bool { <Own992 as ha_core::runtime::Processes>::is_gone(a0, a1) }
fn _995(a0: &Own992, a1: u32) -> Option<ha_core::runtime::Process> { <Own992 as ha_core::runtime::Processes>::find(a0, a1) }

// ha_core::runtime::Runtime
#[derive(Debug)]
struct Own996;
impl ha_core::runtime::Runtime for Own996 {
    fn now(self: &Self) -> ha_core::runtime::Instant { unimplemented!() }
    fn wall_clock(self: &Self) -> Duration { unimplemented!() }
    fn sleep_until(self: &Self, _: ha_core::runtime::Instant) -> ha_core::runtime::BoxFuture<'static, ()> { unimplemented!() }
    fn spawn(self: &Self, _: &'static str, _: ha_core::runtime::BoxFuture<'static, ()>) { unimplemented!() }
    fn random(self: &Self) -> u64 { unimplemented!() }
}
fn _997(a0: &Own996) -> ha_core::runtime::Instant { <Own996 as ha_core::runtime::Runtime>::now(a0) }
fn _998(a0: &Own996) -> Duration { <Own996 as ha_core::runtime::Runtime>::wall_clock(a0) }
fn _999(a0: &Own996, a1: ha_core::runtime::Instant) -> ha_core::runtime::BoxFuture<'static, ()> { <Own996 as ha_core::runtime::Runtime>::sleep_until(a0, a1) }
fn _1000(a0: &Own996, a1: &'static str, a2: ha_core::runtime::BoxFuture<'static, ()>) { <Own996 as ha_core::runtime::Runtime>::spawn(a0, a1, a2) }
fn _1001(a0: &Own996) -> u64 { <Own996 as ha_core::runtime::Runtime>::random(a0) }
fn _1002(a0: &Own996) -> Option<&Handle> { <Own996 as ha_core::runtime::Runtime>::tokio(a0) }

// ha_core::spi::Backend
#[derive(Debug)]
struct Own1009;
impl ha_core::spi::Backend for Own1009 {
    fn capabilities(self: &Self) -> &ha_core::spi::Capabilities { unimplemented!() }
    fn open_session<'life0, 'async_trait>(self: &'life0 Self, _: ha_core::spi::SessionRequest) -> Pin<Box<dyn Future<Output = Result<Arc<dyn ha_core::spi::Session>, ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { unimplemented!() }
}
fn _1010(a0: &Own1009) -> &ha_core::spi::Capabilities { <Own1009 as ha_core::spi::Backend>::capabilities(a0) }
fn _1011<'life0, 'async_trait>(a0: &'life0 Own1009, a1: ha_core::spi::SessionRequest) -> Pin<Box<dyn Future<Output = Result<Arc<dyn ha_core::spi::Session>, ha_core::Error>> + Send + 'async_trait>> where Own1009: 'async_trait, 'life0: 'async_trait { <Own1009 as ha_core::spi::Backend>::open_session(a0, a1) }

// ha_core::spi::Reads
#[derive(Debug)]
struct Own1147;
impl ha_core::spi::Reads for Own1147 {
    fn entry(self: &Self, _: &ha_core::spi::Collection, _: &ha_core::spi::Name) -> Option<&ha_core::spi::Entry> { unimplemented!() }
    fn page(self: &Self, _: &ha_core::spi::Collection, _: &ha_core::spi::Page) -> ha_core::spi::Listing { unimplemented!() }
}
fn _1148<'s>(a0: &'s Own1147, a1: &ha_core::spi::Collection, a2: &ha_core::spi::Name) -> Option<&'s ha_core::spi::Entry> { <Own1147 as ha_core::spi::Reads>::entry(a0, a1, a2) }
fn _1149(a0: &Own1147, a1: &ha_core::spi::Collection, a2: &ha_core::spi::Page) -> ha_core::spi::Listing { <Own1147 as ha_core::spi::Reads>::page(a0, a1, a2) }

// ha_core::spi::Session
#[derive(Debug)]
struct Own1160;
impl ha_core::spi::Session for Own1160 {
    fn id(self: &Self) -> &ha_core::spi::SessionId { unimplemented!() }
    fn ttl(self: &Self) -> Option<Duration> { unimplemented!() }
    fn renew<'life0, 'async_trait>(self: &'life0 Self) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::Renewal, ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { unimplemented!() }
    fn commit<'life0, 'async_trait>(self: &'life0 Self, _: ha_core::spi::Txn) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::Outcome, ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { unimplemented!() }
    fn list<'life0, 'life1, 'async_trait>(self: &'life0 Self, _: &'life1 ha_core::spi::Collection, _: ha_core::spi::Page) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::Listing, ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { unimplemented!() }
    fn watch(self: &Self, _: ha_core::spi::WatchTarget) -> ha_core::spi::WatchStream { unimplemented!() }
    fn end<'life0, 'life1, 'async_trait>(self: &'life0 Self, _: &'life1 ha_core::spi::SessionId) -> Pin<Box<dyn Future<Output = Result<(), ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { unimplemented!() }
    fn close<'life0, 'async_trait>(self: &'life0 Self) -> Pin<Box<dyn Future<Output = Result<(), ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { unimplemented!() }
}
fn _1161(a0: &Own1160) -> &ha_core::spi::SessionId { <Own1160 as ha_core::spi::Session>::id(a0) }
fn _1162(a0: &Own1160) -> Option<Duration> { <Own1160 as ha_core::spi::Session>::ttl(a0) }
fn _1163<'life0, 'async_trait>(a0: &'life0 Own1160) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::Renewal, ha_core::Error>> + Send + 'async_trait>> where Own1160: 'async_trait, 'life0: 'async_trait { <Own1160 as ha_core::spi::Session>::renew(a0) }
fn _1164<'life0, 'async_trait>(a0: &'life0 Own1160, a1: ha_core::spi::Txn) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::Outcome, ha_core::Error>> + Send + 'async_trait>> where Own1160: 'async_trait, 'life0: 'async_trait { <Own1160 as ha_core::spi::Session>::commit(a0, a1) }
fn _1165(a0: &Own1160) -> u64 { <Own1160 as ha_core::spi::Session>::doubts(a0) }
fn _1166<'life0, 'life1, 'async_trait>(a0: &'life0 Own1160, a1: &'life1 ha_core::spi::Collection, a2: ha_core::spi::Page) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::Listing, ha_core::Error>> + Send + 'async_trait>> where Own1160: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { <Own1160 as ha_core::spi::Session>::list(a0, a1, a2) }
fn _1167<'life0, 'async_trait>(a0: &'life0 Own1160, a1: ha_core::spi::CollectionPage) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::CollectionNames, ha_core::Error>> + Send + 'async_trait>> where Own1160: 'async_trait, 'life0: 'async_trait { <Own1160 as ha_core::spi::Session>::collections(a0, a1) }
fn _1168(a0: &Own1160, a1: ha_core::spi::WatchTarget) -> ha_core::spi::WatchStream { <Own1160 as ha_core::spi::Session>::watch(a0, a1) }
fn _1169<'life0, 'life1, 'async_trait>(a0: &'life0 Own1160, a1: &'life1 ha_core::spi::SessionId) -> Pin<Box<dyn Future<Output = Result<(), ha_core::Error>> + Send + 'async_trait>> where Own1160: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { <Own1160 as ha_core::spi::Session>::end(a0, a1) }
fn _1170<'life0, 'async_trait>(a0: &'life0 Own1160) -> Pin<Box<dyn Future<Output = Result<(), ha_core::Error>> + Send + 'async_trait>> where Own1160: 'async_trait, 'life0: 'async_trait { <Own1160 as ha_core::spi::Session>::close(a0) }

// ha_core::spi::Wanted
fn _1233(a: &ha_core::spi::Wanted) { let _: &bool = &a.takes_suspect; }
fn _1234(a: &ha_core::spi::Wanted) { let _: &bool = &a.is_sorted; }
fn _1243() { let _: usize = <ha_core::spi::Wanted>::LATER_LISTS; }

// ha_core::steer::Command
use ha_core::steer::Command as _1268;

// ha_core::steer::Steering
fn _1269(a0: &ha_core::steer::Steering, a1: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::run_job(a0, a1) }
fn _1270(a0: &ha_core::steer::Steering, a1: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::pause_job(a0, a1) }
fn _1271(a0: &ha_core::steer::Steering, a1: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::resume_job(a0, a1) }
fn _1272(a0: &ha_core::steer::Steering, a1: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::delete_job(a0, a1) }
fn _1273(a0: &ha_core::steer::Steering, a1: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::delete_partitions(a0, a1) }

// ha_core::store::Entries
use ha_core::store::Entry as _1321;

// ha_core::store::Follow
fn _1323<T: DeserializeOwned>() { fn is<X: Stream + ?Sized>() {} is::<ha_core::store::Follow<T>>(); }
use ha_core::store::Outcome as _1325;
use ha_core::store::Page as _1326;
use ha_core::store::Stamp as _1327;

// ha_core::store::Store
use ha_core::store::Txn as _1332;

// ha_core::tls::TlsFiles
fn _1354(a0: &ha_core::tls::TlsFiles, a1: &'static str, a2: ha_core::tls::Verification) -> Result<ha_core::tls::TlsClient, ha_core::Error> { <ha_core::tls::TlsFiles>::load_with(a0, a1, a2) }

// ha_core::tls::TlsStream
fn _1356(a0: &ha_core::tls::TlsStream) -> Option<&[u8]> { <ha_core::tls::TlsStream>::server_certificate(a0) }

// ha_core::tls::Verification
fn _1358(a: &ha_core::tls::Verification) -> bool { matches!(a, ha_core::tls::Verification::Full { .. }) }
fn _1359(a: &ha_core::tls::Verification) -> bool { matches!(a, ha_core::tls::Verification::Authority { .. }) }
fn _1360(a: &ha_core::tls::Verification) -> bool { matches!(a, ha_core::tls::Verification::Nothing { .. }) }
fn _1361() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::tls::Verification>(); }

// ha_core::work_set::Attempt
fn _1366<T>(a0: &ha_core::work_set::Attempt<T>) -> &str { <ha_core::work_set::Attempt<T>>::id(a0) }
fn _1367<T>(a0: &ha_core::work_set::Attempt<T>) -> &T { <ha_core::work_set::Attempt<T>>::item(a0) }
fn _1368<T>(a0: ha_core::work_set::Attempt<T>) -> T { <ha_core::work_set::Attempt<T>>::into_item(a0) }
fn _1369<T>(a0: &ha_core::work_set::Attempt<T>) -> ha_core::work_set::Headers { <ha_core::work_set::Attempt<T>>::headers(a0) }
fn _1370<T>(a0: &ha_core::work_set::Attempt<T>) -> u32 { <ha_core::work_set::Attempt<T>>::number(a0) }
fn _1371<T>(a0: &ha_core::work_set::Attempt<T>) -> u32 { <ha_core::work_set::Attempt<T>>::failures(a0) }
fn _1372<T>(a0: &ha_core::work_set::Attempt<T>) -> u32 { <ha_core::work_set::Attempt<T>>::abandonments(a0) }
fn _1373<T>(a0: &ha_core::work_set::Attempt<T>) -> &Span { <ha_core::work_set::Attempt<T>>::span(a0) }
fn _1374<T>(a0: &ha_core::work_set::Attempt<T>) -> ha_core::Grant { <ha_core::work_set::Attempt<T>>::grant(a0) }
fn _1375<T>(a0: &ha_core::work_set::Attempt<T>, a1: Duration) -> impl Future<Output = Result<ha_core::work_set::Settled, ha_core::Error>> + Send { <ha_core::work_set::Attempt<T>>::extend(a0, a1) }
fn _1376<T: Clone>() { fn is<X: Clone + ?Sized>() {} is::<ha_core::work_set::Attempt<T>>(); }
fn _1377<T>() { fn is<X: Debug + Deref + ?Sized>() {} is::<ha_core::work_set::Attempt<T>>(); }
fn _1378<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::work_set::Attempt<T>>(); }
fn _1379<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::work_set::Attempt<T>>(); }

// ha_core::work_set::Cancelled
fn _1380(a: &ha_core::work_set::Cancelled) -> bool { matches!(a, ha_core::work_set::Cancelled::WhileWaiting { .. }) }
fn _1381(a: &ha_core::work_set::Cancelled) -> bool { matches!(a, ha_core::work_set::Cancelled::WhileRunning { .. }) }
fn _1382(a: &ha_core::work_set::Cancelled) -> bool { matches!(a, ha_core::work_set::Cancelled::TooLate { 0: _, .. }) }
fn _1383(a: &ha_core::work_set::Cancelled) -> bool { matches!(a, ha_core::work_set::Cancelled::NoSuchItem { .. }) }
fn _1384(a0: &ha_core::work_set::Cancelled) -> bool { <ha_core::work_set::Cancelled>::is_applied(a0) }
fn _1385() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Cancelled>(); }

// ha_core::work_set::Claim
fn _1388<T>(a0: &ha_core::work_set::Claim<T>) -> ha_core::work_set::Headers { <ha_core::work_set::Claim<T>>::headers(a0) }
async fn _1396<T>(a0: ha_core::work_set::Claim<T>, a1: Duration, a2: impl Display) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::Claim<T>>::retry_after(a0, a1, a2).await }

// ha_core::work_set::Claims
fn _1403<T: DeserializeOwned>(a0: ha_core::work_set::Claims<T>) -> impl Stream<Item = Result<ha_core::work_set::InFlight<T>, ha_core::Error>> { <ha_core::work_set::Claims<T>>::into_stream(a0) }
fn _1404<T: DeserializeOwned>() { fn is<X: Stream + ?Sized>() {} is::<ha_core::work_set::Claims<T>>(); }

// ha_core::work_set::Failure
fn _1408(a0: impl Display) -> ha_core::work_set::Failure { <ha_core::work_set::Failure>::permanent(a0) }
fn _1409(a0: Duration, a1: impl Display) -> ha_core::work_set::Failure { <ha_core::work_set::Failure>::retry_after(a0, a1) }
fn _1410(a0: SystemTime, a1: impl Display) -> ha_core::work_set::Failure { <ha_core::work_set::Failure>::retry_at(a0, a1) }
fn _1411(a0: &ha_core::work_set::Failure) -> &str { <ha_core::work_set::Failure>::reason(a0) }
fn _1412() { fn is<X: From<ha_core::work_set::Failure> + ?Sized>() {} is::<Box<dyn StdError + Send + Sync>>(); }
fn _1413() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Failure>(); }
fn _1414<E: Display>() { fn is<E, X: From<E> + ?Sized>() {} is::<E, ha_core::work_set::Failure>(); }

// ha_core::work_set::Headers
use ha_core::work_set::Headers as _1415;

// ha_core::work_set::InFlight
async fn _1417<T>(a0: ha_core::work_set::InFlight<T>, a1: impl Display) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::InFlight<T>>::fail(a0, a1).await }
async fn _1418<T>(a0: ha_core::work_set::InFlight<T>, a1: impl Display) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::InFlight<T>>::bury(a0, a1).await }
async fn _1419<T>(a0: ha_core::work_set::InFlight<T>, a1: Duration, a2: impl Display) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::InFlight<T>>::retry_after(a0, a1, a2).await }
async fn _1420<T>(a0: ha_core::work_set::InFlight<T>) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::InFlight<T>>::release(a0).await }

// ha_core::work_set::Item
fn _1429<T>(a0: ha_core::work_set::Item<T>, a1: impl Into<String>, a2: impl Into<String>) -> ha_core::work_set::Item<T> { <ha_core::work_set::Item<T>>::header(a0, a1, a2) }
fn _1430<T>(a0: ha_core::work_set::Item<T>, a1: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>) -> ha_core::work_set::Item<T> { <ha_core::work_set::Item<T>>::headers(a0, a1) }

// ha_core::work_set::Postponed
fn _1435(a: &ha_core::work_set::Postponed) -> bool { matches!(a, ha_core::work_set::Postponed::Applied { .. }) }
fn _1436(a: &ha_core::work_set::Postponed) -> bool { matches!(a, ha_core::work_set::Postponed::TooLate { 0: _, .. }) }
fn _1437(a: &ha_core::work_set::Postponed) -> bool { matches!(a, ha_core::work_set::Postponed::NoSuchItem { .. }) }
fn _1438(a0: &ha_core::work_set::Postponed) -> bool { <ha_core::work_set::Postponed>::is_applied(a0) }
fn _1439() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Postponed>(); }

// ha_core::work_set::Replaced
fn _1443(a: &ha_core::work_set::Replaced) -> bool { matches!(a, ha_core::work_set::Replaced::Added { .. }) }
fn _1444(a: &ha_core::work_set::Replaced) -> bool { matches!(a, ha_core::work_set::Replaced::Waiting { .. }) }
fn _1445(a: &ha_core::work_set::Replaced) -> bool { matches!(a, ha_core::work_set::Replaced::Ended { 0: _, .. }) }
fn _1446(a: &ha_core::work_set::Replaced) -> bool { matches!(a, ha_core::work_set::Replaced::Running { .. }) }
fn _1447(a0: &ha_core::work_set::Replaced) -> bool { <ha_core::work_set::Replaced>::is_applied(a0) }
fn _1448() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Replaced>(); }

// ha_core::work_set::Seen
fn _1466<T>(a0: &ha_core::work_set::Seen<T>) -> Option<ha_core::Timestamp> { <ha_core::work_set::Seen<T>>::due(a0) }
fn _1470<T>(a0: &ha_core::work_set::Seen<T>) -> ha_core::work_set::Headers { <ha_core::work_set::Seen<T>>::headers(a0) }

// ha_core::work_set::Settings
fn _1474(a: &ha_core::work_set::Settings) { let _: &Option<u32> = &a.max_running; }
fn _1475(a: &ha_core::work_set::Settings) { let _: &Option<ha_core::rate::Rate> = &a.rate_limit; }
fn _1476(a: &ha_core::work_set::Settings) { let _: &Option<Duration> = &a.dead_retention; }
fn _1477() { fn is<X: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::work_set::Settings>(); }
fn _1478<'de>() where ha_core::work_set::Settings: Default { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::work_set::Settings>(); }

// ha_core::work_set::Status
fn _1506(a: &ha_core::work_set::Status) -> bool { matches!(a, ha_core::work_set::Status::Cancelled { .. }) }

// ha_core::work_set::WorkSet
async fn _1508<T: Serialize>(a0: &ha_core::work_set::WorkSet<T>, a1: ha_core::work_set::Item<T>) -> Result<ha_core::work_set::Replaced, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::replace(a0, a1).await }
async fn _1509<T>(a0: &ha_core::work_set::WorkSet<T>, a1: &str, a2: Duration) -> Result<ha_core::work_set::Postponed, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::postpone(a0, a1, a2).await }
async fn _1510<T>(a0: &ha_core::work_set::WorkSet<T>, a1: &str) -> Result<ha_core::work_set::Cancelled, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::cancel(a0, a1).await }
async fn _1513<T>(a0: &ha_core::work_set::WorkSet<T>) -> Result<bool, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::delete(a0).await }
async fn _1514<T>(a0: &ha_core::work_set::WorkSet<T>) -> Result<bool, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::delete_with_items(a0).await }
async fn _1515<T: DeserializeOwned, F, Fut, R>(a0: &ha_core::work_set::WorkSet<T>, a1: usize, a2: F) -> Result<(), ha_core::Error> where F: FnMut(ha_core::work_set::Attempt<T>) -> Fut, Fut: Future<Output = Result<R, ha_core::work_set::Failure>> + Send, R: Serialize { <ha_core::work_set::WorkSet<T>>::run::<F, Fut, R>(a0, a1, a2).await }
async fn _1516<T: DeserializeOwned, S>(a0: &ha_core::work_set::WorkSet<T>, a1: usize, a2: S) -> Result<(), ha_core::Error> where S: Service<ha_core::work_set::Attempt<T>, Response: Serialize, Error: Into<Box<dyn StdError + Send + Sync>>, Future: Send> { <ha_core::work_set::WorkSet<T>>::run_service(a0, a1, a2).await }
async fn _1517<T>(a0: &ha_core::work_set::WorkSet<T>, a1: Option<u32>) -> Result<(), ha_core::Error> { <ha_core::work_set::WorkSet<T>>::set_max_running(a0, a1).await }
async fn _1518<T>(a0: &ha_core::work_set::WorkSet<T>, a1: Option<ha_core::rate::Rate>) -> Result<(), ha_core::Error> { <ha_core::work_set::WorkSet<T>>::set_rate_limit(a0, a1).await }
async fn _1519<T>(a0: &ha_core::work_set::WorkSet<T>, a1: Option<Duration>) -> Result<(), ha_core::Error> { <ha_core::work_set::WorkSet<T>>::set_dead_retention(a0, a1).await }
async fn _1520<T>(a0: &ha_core::work_set::WorkSet<T>) -> Result<ha_core::work_set::Settings, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::settings(a0).await }
fn _1522() { let _: usize = <ha_core::work_set::WorkSet<()>>::HEADER_BYTES; }
async fn _1536<T>(a0: &ha_core::work_set::WorkSet<T>, a1: &str) -> Result<Option<ha_core::work_set::Status>, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::wait_for(a0, a1).await }
}

#[cfg(feature = "etcd")]
mod ha_backend_etcd_items {
use super::*;

// ha_backend_etcd::EtcdConfig
fn _8(a0: ha_backend_etcd::EtcdConfig, a1: ha_backend_etcd::EtcdTransport) -> Result<ha_backend_etcd::EtcdConfig, ha_core::Error> { <ha_backend_etcd::EtcdConfig>::transport(a0, a1) }

// ha_backend_etcd::EtcdTransport
fn _17(a: &ha_backend_etcd::EtcdTransport) -> bool { matches!(a, ha_backend_etcd::EtcdTransport::Own { .. }) }
fn _18(a: &ha_backend_etcd::EtcdTransport) -> bool { matches!(a, ha_backend_etcd::EtcdTransport::EtcdClient { .. }) }
fn _19() { fn is<X: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_backend_etcd::EtcdTransport>(); }
}

#[cfg(feature = "local")]
mod ha_backend_local_items {
use super::*;

}

#[cfg(feature = "postgres")]
mod ha_backend_postgres_items {
use super::*;

// ha_backend_postgres::PostgresBackend
fn _1(a0: ha_backend_postgres::PostgresConfig) -> ha_backend_postgres::PostgresBackend { <ha_backend_postgres::PostgresBackend>::new(a0) }
fn _2() { fn is<X: Clone + Debug + Send + Sync + ha_core::spi::Backend + ?Sized>() {} is::<ha_backend_postgres::PostgresBackend>(); }

// ha_backend_postgres::PostgresConfig
fn _3(a0: &ha_core::StoreUrl) -> Result<ha_backend_postgres::PostgresConfig, ha_core::Error> { <ha_backend_postgres::PostgresConfig>::from_url(a0) }
fn _4(a0: &ha_backend_postgres::PostgresConfig) -> String { <ha_backend_postgres::PostgresConfig>::schema_sql(a0) }
fn _5(a0: &ha_backend_postgres::PostgresConfig, a1: &str) -> String { <ha_backend_postgres::PostgresConfig>::grants_sql(a0, a1) }
fn _6() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_backend_postgres::PostgresConfig>(); }
}

#[cfg(feature = "redis")]
mod ha_backend_redis_items {
use super::*;

}

#[cfg(feature = "zk")]
mod ha_backend_zk_items {
use super::*;

// ha_backend_zk::ZkConfig
fn _10(a0: ha_backend_zk::ZkConfig, a1: &str) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::kerberos(a0, a1) }
fn _13(a0: ha_backend_zk::ZkConfig) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::zookeeper_client(a0) }
}

mod ha_conformance_items {
use super::*;

// ha_conformance::FaultInjector
use ha_conformance::FaultInjector as _53;

// ha_conformance::Faults
#[derive(Debug)]
struct Own66;
impl ha_conformance::Faults for Own66 {
    fn offers(self: &Self, _: ha_conformance::FaultKind) -> bool { unimplemented!() }
    fn inject<'life0, 'async_trait>(self: &'life0 Self, _: ha_conformance::Fault) -> Pin<Box<dyn Future<Output = ()> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { unimplemented!() }
}
fn _67(a0: &Own66, a1: ha_conformance::FaultKind) -> bool { <Own66 as ha_conformance::Faults>::offers(a0, a1) }
fn _68<'life0, 'async_trait>(a0: &'life0 Own66, a1: ha_conformance::Fault) -> Pin<Box<dyn Future<Output = ()> + Send + 'async_trait>> where Own66: 'async_trait, 'life0: 'async_trait { <Own66 as ha_conformance::Faults>::inject(a0, a1) }

// ha_conformance::Harness
#[derive(Debug)]
struct Own69;
impl ha_conformance::Harness for Own69 {
    fn name(self: &Self) -> &str { unimplemented!() }
    fn store(self: &Self) -> Result<Arc<dyn ha_conformance::Store>, ha_conformance::Missing> { unimplemented!() }
    fn ttl(self: &Self) -> Duration { unimplemented!() }
}
fn _70(a0: &Own69) -> &str { <Own69 as ha_conformance::Harness>::name(a0) }
fn _71(a0: &Own69) -> Result<Arc<dyn ha_conformance::Store>, ha_conformance::Missing> { <Own69 as ha_conformance::Harness>::store(a0) }
fn _72(a0: &Own69) -> Duration { <Own69 as ha_conformance::Harness>::ttl(a0) }
fn _73(a0: &Own69) -> Duration { <Own69 as ha_conformance::Harness>::margin(a0) }
fn _74(a0: &Own69) -> Duration { <Own69 as ha_conformance::Harness>::bound(a0) }

// ha_conformance::Store
#[derive(Debug)]
struct Own87;
impl ha_conformance::Store for Own87 {
    fn connect(self: &Self, _: &ha_core::spi::Name) -> Arc<dyn ha_core::spi::Backend> { unimplemented!() }
    fn faults(self: &Self) -> Option<Arc<dyn ha_conformance::Faults>> { unimplemented!() }
}
fn _88(a0: &Own87, a1: &ha_core::spi::Name) -> Arc<dyn ha_core::spi::Backend> { <Own87 as ha_conformance::Store>::connect(a0, a1) }
fn _89(a0: &Own87, a1: &ha_core::spi::Name) -> Arc<dyn ha_core::spi::Backend> { <Own87 as ha_conformance::Store>::connect_straight(a0, a1) }
fn _90(a0: &Own87) -> Option<Arc<dyn ha_conformance::Faults>> { <Own87 as ha_conformance::Store>::faults(a0) }

// ha_conformance::batches::commit_once
fn _98(a0: &dyn ha_core::spi::Session) -> impl Future<Output = ()> + Send { ha_conformance::batches::commit_once(a0) }

// ha_conformance::batches::create_once
fn _99(a0: &dyn ha_core::spi::Session) -> impl Future<Output = ()> + Send { ha_conformance::batches::create_once(a0) }

// ha_conformance::batches::is_batch
fn _100(a0: &[u8]) -> bool { ha_conformance::batches::is_batch(a0) }

// ha_conformance::batches::prepare
fn _101(a0: &dyn ha_core::spi::Session) -> impl Future<Output = ()> + Send { ha_conformance::batches::prepare(a0) }

// ha_conformance::batches::survive_a_conflict
fn _102(a0: &dyn ha_core::spi::Session) -> impl Future<Output = ()> + Send { ha_conformance::batches::survive_a_conflict(a0) }

// ha_conformance::batches::survive_a_late_copy
async fn _103(a0: &dyn ha_core::spi::Session, a1: &dyn ha_core::spi::Session, a2: impl Future<Output = ()>) { ha_conformance::batches::survive_a_late_copy(a0, a1, a2).await }

// ha_conformance::batches::survive_dropped_commits
fn _104(a0: &dyn ha_core::spi::Session) -> impl Future<Output = ()> + Send { ha_conformance::batches::survive_dropped_commits(a0) }

// ha_conformance::batches::survive_slow_callers
fn _105(a0: &dyn ha_core::spi::Session) -> impl Future<Output = ()> + Send { ha_conformance::batches::survive_slow_callers(a0) }

// ha_conformance::figures::Raw
#[derive(Debug)]
struct Own109;
impl ha_conformance::figures::Raw for Own109 {
    type Turn = ();
    fn connect(_: &str) -> impl Future<Output = Result<Self, ha_conformance::figures::Failure>> + Send { async { unimplemented!() } }
    fn prepare(self: &Self, _: &str) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { async { unimplemented!() } }
    fn pair(self: &Self, _: &str) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { async { unimplemented!() } }
    fn contended_pair(self: &Self, _: &str) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { async { unimplemented!() } }
    fn round_trip(self: &Self) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { async { unimplemented!() } }
    fn await_turn(self: &Self) -> impl Future<Output = Result<Self::Turn, ha_conformance::figures::Failure>> + Send { async { unimplemented!() } }
    fn hand_over(self: &Self, _: &Self, _: Self::Turn) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { async { unimplemented!() } }
    fn add(self: &Self, _: &[String], _: &[u8]) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { async { unimplemented!() } }
    fn claim_and_complete(self: &Self, _: &[String], _: &[u8]) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { async { unimplemented!() } }
}
fn _110(a0: &str) -> impl Future<Output = Result<Own109, ha_conformance::figures::Failure>> + Send { <Own109 as ha_conformance::figures::Raw>::connect(a0) }
fn _111(a0: &Own109, a1: &str) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own109 as ha_conformance::figures::Raw>::prepare(a0, a1) }
fn _112(a0: &Own109, a1: &str) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own109 as ha_conformance::figures::Raw>::pair(a0, a1) }
fn _113(a0: &Own109, a1: &str) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own109 as ha_conformance::figures::Raw>::contended_pair(a0, a1) }
fn _114(a0: &Own109) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own109 as ha_conformance::figures::Raw>::round_trip(a0) }
fn _115(a0: &Own109) -> impl Future<Output = Result<<Own109 as ha_conformance::figures::Raw>::Turn, ha_conformance::figures::Failure>> + Send { <Own109 as ha_conformance::figures::Raw>::await_turn(a0) }
fn _116(a0: &Own109, a1: &Own109, a2: <Own109 as ha_conformance::figures::Raw>::Turn) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own109 as ha_conformance::figures::Raw>::hand_over(a0, a1, a2) }
fn _117(a0: &Own109, a1: &[String], a2: &[u8]) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own109 as ha_conformance::figures::Raw>::add(a0, a1, a2) }
fn _118(a0: &Own109, a1: &[String], a2: &[u8]) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own109 as ha_conformance::figures::Raw>::claim_and_complete(a0, a1, a2) }

// ha_conformance::figures::Subject
#[derive(Debug)]
struct Own119;
impl ha_conformance::figures::Subject for Own119 {
    const NAME: &'static str = unimplemented!();
    const TARGETS: ha_conformance::figures::Targets = unimplemented!();
    type Raw = Own109;
    fn backend(_: &str) -> Result<Arc<dyn ha_core::spi::Backend>, ha_core::Error> { unimplemented!() }
}
fn _120(a0: &str) -> Result<Arc<dyn ha_core::spi::Backend>, ha_core::Error> { <Own119 as ha_conformance::figures::Subject>::backend(a0) }

// ha_conformance::figures::peers::Contender
fn _135<'a>(a0: &'static str, a1: impl FnMut(usize) -> Result<f64, ha_conformance::figures::Failure> + 'a) -> ha_conformance::figures::peers::Contender<'a> { <ha_conformance::figures::peers::Contender<'a>>::new(a0, a1) }
fn _136<'a>(a0: ha_conformance::figures::peers::Contender<'a>, a1: &'static str) -> ha_conformance::figures::peers::Contender<'a> { <ha_conformance::figures::peers::Contender<'a>>::target(a0, a1) }
fn _137() { fn is<X: Debug + ?Sized>() {} is::<ha_conformance::figures::peers::Contender<'_>>(); }

// ha_conformance::figures::peers::ROUNDS
fn _138() { let _: usize = ha_conformance::figures::peers::ROUNDS; }

// ha_conformance::figures::peers::Script
fn _139(a0: &mut Command) -> Result<ha_conformance::figures::peers::Script, ha_conformance::figures::Failure> { <ha_conformance::figures::peers::Script>::start(a0) }
fn _140(a0: &mut ha_conformance::figures::peers::Script, a1: usize) -> Result<f64, ha_conformance::figures::Failure> { <ha_conformance::figures::peers::Script>::round(a0, a1) }
fn _141(a0: &mut ha_conformance::figures::peers::Script, a1: &str) -> Result<(), ha_conformance::figures::Failure> { <ha_conformance::figures::peers::Script>::send(a0, a1) }
fn _142(a0: &mut ha_conformance::figures::peers::Script) -> Result<String, ha_conformance::figures::Failure> { <ha_conformance::figures::peers::Script>::receive(a0) }
fn _143(a0: &ha_conformance::figures::peers::Script) -> u32 { <ha_conformance::figures::peers::Script>::process_id(a0) }
fn _144() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::figures::peers::Script>(); }

// ha_conformance::figures::peers::compare
fn _145<'a>(a0: &str, a1: &str, a2: ha_conformance::figures::peers::Contender<'a>, a3: impl IntoIterator<Item = ha_conformance::figures::peers::Contender<'a>>) -> Result<(), ha_conformance::figures::Failure> { ha_conformance::figures::peers::compare(a0, a1, a2, a3) }

// ha_conformance::figures::peers::take_turns
fn _146(a0: &str, a1: &mut [ha_conformance::figures::peers::Contender<'_>]) -> Result<Vec<Vec<f64>>, ha_conformance::figures::Failure> { ha_conformance::figures::peers::take_turns(a0, a1) }

// ha_conformance::invariants::linearizability::Model
#[derive(Debug)]
struct Own356;
impl ha_conformance::invariants::linearizability::Model for Own356 {
    type Operation = ();
    type State = ();
    fn initial(self: &Self) -> Self::State { unimplemented!() }
    fn apply(self: &Self, _: &Self::State, _: &Self::Operation) -> Option<Self::State> { unimplemented!() }
}
fn _357(a0: &Own356) -> <Own356 as ha_conformance::invariants::linearizability::Model>::State { <Own356 as ha_conformance::invariants::linearizability::Model>::initial(a0) }
fn _358(a0: &Own356, a1: &<Own356 as ha_conformance::invariants::linearizability::Model>::State, a2: &<Own356 as ha_conformance::invariants::linearizability::Model>::Operation) -> Option<<Own356 as ha_conformance::invariants::linearizability::Model>::State> { <Own356 as ha_conformance::invariants::linearizability::Model>::apply(a0, a1, a2) }

// ha_conformance::is_short_run
fn _377() -> bool { ha_conformance::is_short_run() }

// ha_conformance::released::Dump
fn _406(a: &ha_conformance::released::Dump) { let _: &&'static str = &a.store; }
fn _407(a: &ha_conformance::released::Dump) { let _: &&'static str = &a.entries; }
fn _408(a0: &'static str, a1: &'static str) -> ha_conformance::released::Dump { <ha_conformance::released::Dump>::new(a0, a1) }
fn _409() { fn is<X: Clone + Copy + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::released::Dump>(); }

// ha_conformance::run_short
fn _429(a0: impl ha_conformance::Harness, a1: usize) -> ExitCode { ha_conformance::run_short(a0, a1) }

// ha_conformance::servers::Test
use ha_conformance::servers::Test as _531;

// ha_conformance::servers::administrator::delete
fn _532(a0: &dyn ha_core::spi::Backend, a1: &ha_core::spi::Name, a2: &ha_core::spi::Key) -> impl Future<Output = ()> + Send { ha_conformance::servers::administrator::delete(a0, a1, a2) }

// ha_conformance::servers::administrator::end
fn _533(a0: &dyn ha_core::spi::Backend, a1: &ha_core::spi::SessionId) -> impl Future<Output = ()> + Send { ha_conformance::servers::administrator::end(a0, a1) }

// ha_conformance::servers::administrator::session
fn _534(a0: &dyn ha_core::spi::Backend, a1: &ha_core::spi::Name) -> impl Future<Output = Arc<dyn ha_core::spi::Session>> + Send { ha_conformance::servers::administrator::session(a0, a1) }

// ha_conformance::servers::etcd::Etcd
fn _552() { fn is<X: Debug + Send + Sync + ha_conformance::servers::testbed::Quorum + ?Sized>() {} is::<ha_conformance::servers::etcd::Etcd>(); }

// ha_conformance::servers::need
fn _597<T>(a0: Result<T, ha_conformance::Missing>) -> T { ha_conformance::servers::need(a0) }

// ha_conformance::servers::postgres::PgBouncer
fn _599(a0: &ha_conformance::servers::postgres::Postgres, a1: usize) -> Result<ha_conformance::servers::postgres::PgBouncer, ha_conformance::Missing> { <ha_conformance::servers::postgres::PgBouncer>::start(a0, a1) }
fn _600(a0: &ha_conformance::servers::postgres::PgBouncer) -> SocketAddr { <ha_conformance::servers::postgres::PgBouncer>::address(a0) }
fn _601() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::postgres::PgBouncer>(); }

// ha_conformance::servers::postgres::Postgres
fn _602() { let _: u32 = <ha_conformance::servers::postgres::Postgres>::OLDEST; }
fn _603() { let _: u32 = <ha_conformance::servers::postgres::Postgres>::NEWEST; }
fn _604(a0: u32, a1: &[&str]) -> Result<ha_conformance::servers::postgres::Postgres, ha_conformance::Missing> { <ha_conformance::servers::postgres::Postgres>::start(a0, a1) }
fn _605(a0: &ha_conformance::servers::postgres::Postgres) -> ha_conformance::servers::postgres::Postgres { <ha_conformance::servers::postgres::Postgres>::copy(a0) }
fn _606(a0: &ha_conformance::servers::postgres::Postgres) -> ha_conformance::servers::postgres::Postgres { <ha_conformance::servers::postgres::Postgres>::standby(a0) }
fn _607(a0: &ha_conformance::servers::postgres::Postgres, a1: &ha_conformance::servers::postgres::Postgres) { <ha_conformance::servers::postgres::Postgres>::follow(a0, a1) }
fn _608(a0: &ha_conformance::servers::postgres::Postgres) -> SocketAddr { <ha_conformance::servers::postgres::Postgres>::address(a0) }
fn _609(a0: &ha_conformance::servers::postgres::Postgres) -> String { <ha_conformance::servers::postgres::Postgres>::url(a0) }
fn _610(a0: &ha_conformance::servers::postgres::Postgres) -> &ha_conformance::servers::Folder { <ha_conformance::servers::postgres::Postgres>::folder(a0) }
fn _611(a0: &ha_conformance::servers::postgres::Postgres, a1: &[&str]) { <ha_conformance::servers::postgres::Postgres>::configure(a0, a1) }
fn _612(a0: &ha_conformance::servers::postgres::Postgres, a1: &str, a2: &[u8]) { <ha_conformance::servers::postgres::Postgres>::write(a0, a1, a2) }
fn _613(a0: &ha_conformance::servers::postgres::Postgres) { <ha_conformance::servers::postgres::Postgres>::launch(a0) }
fn _614(a0: &ha_conformance::servers::postgres::Postgres) { <ha_conformance::servers::postgres::Postgres>::stop(a0) }
fn _615(a0: &ha_conformance::servers::postgres::Postgres) { <ha_conformance::servers::postgres::Postgres>::crash(a0) }
fn _616() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::postgres::Postgres>(); }

// ha_conformance::servers::run_trials
fn _663(a0: usize, a1: Vec<Trial>) -> ExitCode { ha_conformance::servers::run_trials(a0, a1) }

// ha_conformance::servers::setup::Deployment
#[derive(Debug)]
struct Own664;
impl ha_conformance::servers::setup::Deployment for Own664 {
    fn folder(self: &Self) -> &ha_conformance::servers::Folder { unimplemented!() }
    fn url(self: &Self) -> String { unimplemented!() }
    fn connect(self: &Self, _: &str) -> Arc<dyn ha_core::spi::Backend> { unimplemented!() }
    fn route(self: &Self, _: &ha_conformance::servers::setup::RequestFaults) -> ha_conformance::servers::setup::Route { unimplemented!() }
}
fn _665(a0: &Own664) -> &ha_conformance::servers::Folder { <Own664 as ha_conformance::servers::setup::Deployment>::folder(a0) }
fn _666(a0: &Own664) -> String { <Own664 as ha_conformance::servers::setup::Deployment>::url(a0) }
fn _667(a0: &Own664, a1: &str) -> Arc<dyn ha_core::spi::Backend> { <Own664 as ha_conformance::servers::setup::Deployment>::connect(a0, a1) }
fn _668(a0: &Own664, a1: &ha_conformance::servers::setup::RequestFaults) -> ha_conformance::servers::setup::Route { <Own664 as ha_conformance::servers::setup::Deployment>::route(a0, a1) }
fn _669(a0: &Own664) -> bool { <Own664 as ha_conformance::servers::setup::Deployment>::sees_renewals(a0) }
fn _670(a0: &Own664, a1: ha_conformance::FaultKind) -> bool { <Own664 as ha_conformance::servers::setup::Deployment>::offers(a0, a1) }
fn _671<'life0, 'life1, 'life2, 'async_trait>(a0: &'life0 Own664, a1: &'life1 ha_core::spi::SessionId, a2: &'life2 [ha_core::spi::Name]) -> Pin<Box<dyn Future<Output = ()> + Send + 'async_trait>> where Own664: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait, 'life2: 'async_trait { <Own664 as ha_conformance::servers::setup::Deployment>::expire(a0, a1, a2) }
fn _672<'life0, 'life1, 'async_trait>(a0: &'life0 Own664, a1: &'life1 ha_conformance::servers::setup::Route) -> Pin<Box<dyn Future<Output = ()> + Send + 'async_trait>> where Own664: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { <Own664 as ha_conformance::servers::setup::Deployment>::interrupt_watches(a0, a1) }
fn _673(a0: &Own664, a1: &ha_core::spi::Name) { <Own664 as ha_conformance::servers::setup::Deployment>::record(a0, a1) }
fn _674(a0: &Own664, a1: &ha_core::spi::Name, a2: Duration) { <Own664 as ha_conformance::servers::setup::Deployment>::forget(a0, a1, a2) }

// ha_conformance::servers::setup::RequestFaults
fn _675(a0: &ha_conformance::servers::setup::RequestFaults) -> ha_conformance::CommitFault { <ha_conformance::servers::setup::RequestFaults>::next_commit(a0) }
fn _676(a0: &ha_conformance::servers::setup::RequestFaults) -> bool { <ha_conformance::servers::setup::RequestFaults>::renewals_fail(a0) }
fn _677() { fn is<X: Clone + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::setup::RequestFaults>(); }

// ha_conformance::servers::setup::Route
fn _678(a0: String, a1: Vec<ha_conformance::servers::Proxy>, a2: impl Any + Send + Sync) -> ha_conformance::servers::setup::Route { <ha_conformance::servers::setup::Route>::new(a0, a1, a2) }
fn _679(a0: &ha_conformance::servers::setup::Route) -> &str { <ha_conformance::servers::setup::Route>::url(a0) }
fn _680(a0: &ha_conformance::servers::setup::Route) -> &[ha_conformance::servers::Proxy] { <ha_conformance::servers::setup::Route>::proxies(a0) }
fn _681() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::setup::Route>(); }

// ha_conformance::servers::setup::Setup
fn _682(a0: &'static str, a1: Duration, a2: usize) -> ha_conformance::servers::setup::Setup { <ha_conformance::servers::setup::Setup>::new(a0, a1, a2) }
fn _683<D: ha_conformance::servers::setup::Deployment>(a0: ha_conformance::servers::setup::Setup, a1: impl FnOnce() -> Result<D, ha_conformance::Missing>) -> ExitCode { <ha_conformance::servers::setup::Setup>::run(a0, a1) }
fn _684() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::setup::Setup>(); }

// ha_conformance::servers::testbed::LONG
fn _685() { let _: Duration = ha_conformance::servers::testbed::LONG; }

// ha_conformance::servers::testbed::NAMESPACE
fn _686() { let _: &str = ha_conformance::servers::testbed::NAMESPACE; }

// ha_conformance::servers::testbed::Quorum
#[derive(Debug)]
struct Own687;
impl ha_conformance::servers::testbed::Quorum for Own687 {
    fn host(self: &Self, _: usize) -> &ha_conformance::servers::Host { unimplemented!() }
    fn leader(self: &Self) -> usize { unimplemented!() }
    fn restart(self: &Self, _: usize) { unimplemented!() }
    fn wait_until_ready(self: &Self) { unimplemented!() }
}
fn _688(a0: &Own687, a1: usize) -> &ha_conformance::servers::Host { <Own687 as ha_conformance::servers::testbed::Quorum>::host(a0, a1) }
fn _689(a0: &Own687) -> usize { <Own687 as ha_conformance::servers::testbed::Quorum>::leader(a0) }
fn _690(a0: &Own687, a1: usize) { <Own687 as ha_conformance::servers::testbed::Quorum>::restart(a0, a1) }
fn _691(a0: &Own687) { <Own687 as ha_conformance::servers::testbed::Quorum>::wait_until_ready(a0) }

// ha_conformance::servers::testbed::Testbed
fn _692<S: ha_conformance::servers::testbed::Quorum>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S) { <ha_conformance::servers::testbed::Testbed<S>>::kill_each_member(a0, a1) }
fn _693<S: ha_conformance::servers::testbed::Quorum>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S) { <ha_conformance::servers::testbed::Testbed<S>>::restart_each_member(a0, a1) }
fn _694<S: ha_conformance::servers::testbed::Quorum>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S, a2: Duration) { <ha_conformance::servers::testbed::Testbed<S>>::freeze_the_leader(a0, a1, a2) }
fn _695<S: ha_conformance::servers::testbed::Quorum>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S, a2: Duration) { <ha_conformance::servers::testbed::Testbed<S>>::freeze_each_member(a0, a1, a2) }
fn _696<S: ha_conformance::servers::testbed::Quorum>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S) { <ha_conformance::servers::testbed::Testbed<S>>::freeze_leaders_briefly(a0, a1) }
fn _697<S: ha_conformance::servers::testbed::Quorum>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S) { <ha_conformance::servers::testbed::Testbed<S>>::freeze_the_majority(a0, a1) }
fn _698<S>(a0: fn(&S) -> String, a1: fn(&str) -> Arc<dyn ha_core::spi::Backend>, a2: Duration) -> ha_conformance::servers::testbed::Testbed<S> { <ha_conformance::servers::testbed::Testbed<S>>::new(a0, a1, a2) }
fn _699<S>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &str) -> Arc<dyn ha_core::spi::Backend> { <ha_conformance::servers::testbed::Testbed<S>>::connect_holder(a0, a1) }
fn _700<S>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S) -> ha_conformance::servers::Scene { <ha_conformance::servers::testbed::Testbed<S>>::scene(a0, a1) }
fn _701<S>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: impl Into<String>) -> ha_conformance::servers::Scene { <ha_conformance::servers::testbed::Testbed<S>>::scene_at(a0, a1) }
fn _702<S>(a0: &ha_conformance::servers::testbed::Testbed<S>) -> ha_conformance::invariants::Bounds { <ha_conformance::servers::testbed::Testbed<S>>::bounds(a0) }
fn _703<S>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &ha_conformance::servers::Scene, a2: &mut [ha_conformance::servers::holder::Holder]) { <ha_conformance::servers::testbed::Testbed<S>>::finish(a0, a1, a2) }
fn _704<S>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &ha_conformance::servers::Scene, a2: &mut [ha_conformance::servers::holder::Holder]) { <ha_conformance::servers::testbed::Testbed<S>>::end(a0, a1, a2) }
fn _705<S>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S) { <ha_conformance::servers::testbed::Testbed<S>>::drop_acquires(a0, a1) }
fn _706<S>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S) { <ha_conformance::servers::testbed::Testbed<S>>::drop_campaigns(a0, a1) }
fn _707<S>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S) { <ha_conformance::servers::testbed::Testbed<S>>::kill_and_freeze_holders(a0, a1) }
fn _708<S>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S) { <ha_conformance::servers::testbed::Testbed<S>>::catch_blind_renewals(a0, a1) }
fn _709<S: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_conformance::servers::testbed::Testbed<S>>(); }
fn _710<S>() { fn is<X: Send + Sync + ?Sized>() {} is::<ha_conformance::servers::testbed::Testbed<S>>(); }

// ha_conformance::servers::testbed::Wrap
use ha_conformance::servers::testbed::Wrap as _711;

// ha_conformance::servers::testbed::grants
fn _712(a0: &ha_conformance::servers::holder::Holder) -> usize { ha_conformance::servers::testbed::grants(a0) }

// ha_conformance::servers::testbed::run
fn _713<T>(a0: impl Future<Output = T>) -> T { ha_conformance::servers::testbed::run(a0) }

// ha_conformance::servers::testbed::run_on_one_thread
fn _714<T>(a0: impl Future<Output = T>) -> T { ha_conformance::servers::testbed::run_on_one_thread(a0) }

// ha_conformance::servers::testbed::runtime
fn _715() -> Runtime { ha_conformance::servers::testbed::runtime() }

// ha_conformance::servers::testbed::session
fn _716(a0: &dyn ha_core::spi::Backend, a1: &str) -> impl Future<Output = Arc<dyn ha_core::spi::Session>> + Send { ha_conformance::servers::testbed::session(a0, a1) }

// ha_conformance::servers::testbed::turns
fn _717(a0: ha_conformance::history::Recipe) -> ha_conformance::servers::holder::Work { ha_conformance::servers::testbed::turns(a0) }

// ha_conformance::servers::testbed::wait_for_more_grants
fn _718(a0: &mut [ha_conformance::servers::holder::Holder], a1: usize) { ha_conformance::servers::testbed::wait_for_more_grants(a0, a1) }

// ha_conformance::servers::trials
fn _720(a0: &'static [&'static str], a1: &[&[ha_conformance::servers::Test]]) -> Vec<Trial> { ha_conformance::servers::trials(a0, a1) }

// ha_conformance::servers::zookeeper::ZooKeeper
fn _751() { fn is<X: Debug + Send + Sync + ha_conformance::servers::testbed::Quorum + ?Sized>() {} is::<ha_conformance::servers::zookeeper::ZooKeeper>(); }

// ha_conformance::sim::Counter
fn _808(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::PartitionRestarted { .. }) }
fn _809(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::PartitionsDeleted { .. }) }
fn _817(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::BacklogCompared { .. }) }
fn _819(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::CancelledWhileRunning { .. }) }
fn _820(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::FinishedInShutdown { .. }) }
fn _821(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::LimitReached { .. }) }
fn _822(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::RateReached { .. }) }
fn _823(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::DeadLetterExpired { .. }) }
fn _824(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::SetDeleted { .. }) }
fn _833(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::JobRequested { .. }) }
fn _834(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::JobPaused { .. }) }
fn _835(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::JobDeleted { .. }) }

// ha_conformance::sim::Subject
fn _893(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Workers { .. }) }

// ha_conformance::tests
use ha_conformance::tests as _939;

// ha_conformance::verbs::Verbs
#[derive(Debug)]
struct Own940;
impl ha_conformance::verbs::Verbs for Own940 {
    fn apply(self: &Self, _: ha_core::spi::Txn) -> ha_core::runtime::BoxFuture<'_, ha_core::spi::Committed> { unimplemented!() }
    fn refuse(self: &Self, _: ha_core::spi::Txn) -> ha_core::runtime::BoxFuture<'_, ha_core::spi::Conflict> { unimplemented!() }
    fn fail(self: &Self, _: ha_core::spi::Txn) -> ha_core::runtime::BoxFuture<'_, ha_core::Error> { unimplemented!() }
    fn put(self: &Self, _: &ha_core::spi::Key, _: &'static str) -> ha_core::runtime::BoxFuture<'_, ha_core::spi::Stamp> { unimplemented!() }
    fn own(self: &Self, _: &ha_core::spi::Key, _: &'static str) -> ha_core::runtime::BoxFuture<'_, ha_core::spi::Stamp> { unimplemented!() }
    fn read(self: &Self, _: &ha_core::spi::Key) -> ha_core::runtime::BoxFuture<'_, Option<ha_core::spi::Entry>> { unimplemented!() }
    fn all(self: &Self, _: &ha_core::spi::Collection) -> ha_core::runtime::BoxFuture<'_, Vec<ha_core::spi::Entry>> { unimplemented!() }
}
fn _941(a0: &Own940, a1: ha_core::spi::Txn) -> ha_core::runtime::BoxFuture<'_, ha_core::spi::Committed> { <Own940 as ha_conformance::verbs::Verbs>::apply(a0, a1) }
fn _942(a0: &Own940, a1: ha_core::spi::Txn) -> ha_core::runtime::BoxFuture<'_, ha_core::spi::Conflict> { <Own940 as ha_conformance::verbs::Verbs>::refuse(a0, a1) }
fn _943(a0: &Own940, a1: ha_core::spi::Txn) -> ha_core::runtime::BoxFuture<'_, ha_core::Error> { <Own940 as ha_conformance::verbs::Verbs>::fail(a0, a1) }
fn _944<'s>(a0: &'s Own940, a1: &ha_core::spi::Key, a2: &'static str) -> ha_core::runtime::BoxFuture<'s, ha_core::spi::Stamp> { <Own940 as ha_conformance::verbs::Verbs>::put(a0, a1, a2) }
fn _945<'s>(a0: &'s Own940, a1: &ha_core::spi::Key, a2: &'static str) -> ha_core::runtime::BoxFuture<'s, ha_core::spi::Stamp> { <Own940 as ha_conformance::verbs::Verbs>::own(a0, a1, a2) }
fn _946<'s>(a0: &'s Own940, a1: &ha_core::spi::Key) -> ha_core::runtime::BoxFuture<'s, Option<ha_core::spi::Entry>> { <Own940 as ha_conformance::verbs::Verbs>::read(a0, a1) }
fn _947<'s>(a0: &'s Own940, a1: &ha_core::spi::Collection) -> ha_core::runtime::BoxFuture<'s, Vec<ha_core::spi::Entry>> { <Own940 as ha_conformance::verbs::Verbs>::all(a0, a1) }
}

