// Written by `xtask/api/program.py`; every item that was public, used as it could be.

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
use std::ops::{Add, Deref, Range, Sub};
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::process::{ExitCode, ExitStatus};
use std::str::FromStr;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use futures_core::Stream;
use libtest_mimic::Trial;
use serde::de::{Deserialize, DeserializeOwned};
use serde::ser::Serialize;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::runtime::Handle;

mod ha_items {
use super::*;

// ha::Builder
fn _1(a0: ha::Builder, a1: impl Into<String>) -> ha::Builder { <ha::Builder>::namespace(a0, a1) }
fn _2(a0: ha::Builder, a1: impl Into<String>) -> ha::Builder { <ha::Builder>::namespace_as_written(a0, a1) }
fn _3(a0: ha::Builder, a1: impl Into<String>) -> ha::Builder { <ha::Builder>::node(a0, a1) }
fn _4(a0: ha::Builder, a1: Duration) -> ha::Builder { <ha::Builder>::ttl(a0, a1) }
fn _5(a0: ha::Builder, a1: impl Into<String>) -> ha::Builder { <ha::Builder>::capability(a0, a1) }
fn _6(a0: ha::Builder) -> ha::Builder { <ha::Builder>::observer(a0) }
fn _7(a0: ha::Builder, a1: ha_core::spi::Scope) -> ha::Builder { <ha::Builder>::require(a0, a1) }
fn _8(a0: ha::Builder, a1: Duration) -> ha::Builder { <ha::Builder>::connect_timeout(a0, a1) }
fn _9(a0: ha::Builder, a1: ha_core::Heartbeat) -> ha::Builder { <ha::Builder>::heartbeat(a0, a1) }
fn _10(a0: ha::Builder, a1: ha_core::OverrunPolicy) -> ha::Builder { <ha::Builder>::overrun(a0, a1) }
fn _11(a0: ha::Builder, a1: impl ha_core::Observer) -> ha::Builder { <ha::Builder>::report_to(a0, a1) }
fn _12(a0: ha::Builder) -> ha::Builder { <ha::Builder>::unique_machine_ids(a0) }
fn _13(a0: ha::Builder) -> ha::Builder { <ha::Builder>::exclusive_identity(a0) }
fn _14(a0: ha::Builder, a1: u32) -> ha::Builder { <ha::Builder>::on_behalf_of(a0, a1) }
fn _15(a0: ha::Builder, a1: Arc<dyn ha_core::runtime::Processes>) -> ha::Builder { <ha::Builder>::processes(a0, a1) }
fn _16(a0: ha::Builder, a1: Arc<dyn ha_core::runtime::Runtime>) -> ha::Builder { <ha::Builder>::runtime(a0, a1) }
fn _17(a0: ha::Builder, a1: &str) -> impl Future<Output = Result<ha_core::Coordinator, ha_core::Error>> + Send { <ha::Builder>::connect(a0, a1) }
fn _18(a0: ha::Builder, a1: &ha_core::StoreUrl) -> impl Future<Output = Result<ha_core::Coordinator, ha_core::Error>> + Send { <ha::Builder>::connect_to(a0, a1) }
fn _19() { fn is<X: Debug + Send + ?Sized>() {} is::<ha::Builder>(); }

// ha::Config
fn _20(a: &ha::Config) { let _: &Option<ha_core::StoreUrl> = &a.url; }
fn _21(a: &ha::Config) { let _: &Option<String> = &a.namespace; }
fn _22(a: &ha::Config) { let _: &Option<String> = &a.node; }
fn _23(a: &ha::Config) { let _: &Option<Duration> = &a.ttl; }
fn _24(a: &ha::Config) { let _: &Option<ha_core::Secret> = &a.password; }
fn _25(a: &ha::Config) { let _: &Option<PathBuf> = &a.password_file; }
fn _26(a: &ha::Config) { let _: &Option<Duration> = &a.connect_timeout; }
fn _27(a: &ha::Config) { let _: &Vec<String> = &a.capabilities; }
fn _28(a: &ha::Config) { let _: &Option<ha_core::spi::Scope> = &a.require; }
fn _29(a0: ha::Config, a1: impl IntoIterator<Item = String>) -> Result<(ha::Config, Vec<String>), ha_core::Error> { <ha::Config>::with_flags(a0, a1) }
fn _30() { let _: &[&str] = &<ha::Config>::VARIABLES; }
fn _31() -> impl Iterator<Item = &'static str> { <ha::Config>::variables() }
fn _32() -> Result<ha::Config, ha_core::Error> { <ha::Config>::from_env() }
fn _33(a0: ha::Config) -> Result<ha::Config, ha_core::Error> { <ha::Config>::with_env(a0) }
fn _34(a0: ha::Config, a1: impl FnMut(&'static str) -> Result<Option<String>, ha_core::Error>) -> Result<ha::Config, ha_core::Error> { <ha::Config>::with_variables(a0, a1) }
fn _35(a0: ha::Config) -> Result<(ha::Builder, ha_core::StoreUrl), ha_core::Error> { <ha::Config>::into_builder(a0) }
fn _36(a0: ha::Config) -> impl Future<Output = Result<ha_core::Coordinator, ha_core::Error>> + Send { <ha::Config>::connect(a0) }
fn _37() { fn is<X: Clone + Debug + Default + Send + Sync + ?Sized>() {} is::<ha::Config>(); }
fn _38<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha::Config>(); }

// ha::Coordinator
use ha::Coordinator as _39;

// ha::CoordinatorBuilder
use ha::CoordinatorBuilder as _40;

// ha::Death
use ha::Death as _41;

// ha::Effect
use ha::Effect as _42;

// ha::Entered
use ha::Entered as _43;

// ha::Error
use ha::Error as _44;

// ha::ErrorKind
use ha::ErrorKind as _45;

// ha::Event
use ha::Event as _46;

// ha::Events
use ha::Events as _47;

// ha::Fence
use ha::Fence as _48;

// ha::FencingGate
use ha::FencingGate as _49;

// ha::Grant
use ha::Grant as _50;

// ha::Health
use ha::Health as _51;

// ha::Heartbeat
use ha::Heartbeat as _52;

// ha::Host
use ha::Host as _53;

// ha::LossReason
use ha::LossReason as _54;

// ha::Observer
use ha::Observer as _55;

// ha::OverrunPolicy
use ha::OverrunPolicy as _56;

// ha::Scheme
use ha::Scheme as _57;

// ha::Secret
use ha::Secret as _58;

// ha::StaleToken
use ha::StaleToken as _59;

// ha::Standing
use ha::Standing as _60;

// ha::StoreUrl
use ha::StoreUrl as _61;

// ha::Timestamp
use ha::Timestamp as _62;

// ha::Token
use ha::Token as _63;

// ha::Ttl
use ha::Ttl as _64;

// ha::builder
fn _65() -> ha::Builder { ha::builder() }

// ha::election
use ha::election as _66;

// ha::group
use ha::group as _67;

// ha::inspect
use ha::inspect as _68;

// ha::job
use ha::job as _69;

// ha::lock
use ha::lock as _70;

// ha::memory
use ha::memory as _71;

// ha::metrics
use ha::metrics as _72;

// ha::open
fn _73(a0: &ha_core::StoreUrl) -> Result<Arc<dyn ha_core::spi::Backend>, ha_core::Error> { ha::open(a0) }

// ha::partition
use ha::partition as _74;

// ha::probe
use ha::probe as _75;

// ha::runtime
use ha::runtime as _76;

// ha::setting
use ha::setting as _77;

// ha::spi
use ha::spi as _78;

// ha::steer
use ha::steer as _79;

// ha::store
use ha::store as _80;

// ha::systemd::notify
fn _81(a0: &str) -> Result<(), ha_core::Error> { ha::systemd::notify(a0) }

// ha::work_set
use ha::work_set as _82;
}

mod ha_core_items {
use super::*;

// ha_core::Coordinator
fn _1(a0: Arc<dyn ha_core::spi::Backend>) -> ha_core::CoordinatorBuilder { <ha_core::Coordinator>::builder(a0) }
fn _2(a0: &ha_core::Coordinator, a1: &str) -> Result<ha_core::election::Election, ha_core::Error> { <ha_core::Coordinator>::election(a0, a1) }
fn _3(a0: &ha_core::Coordinator, a1: &str) -> Result<ha_core::group::Group, ha_core::Error> { <ha_core::Coordinator>::group(a0, a1) }
fn _4(a0: &ha_core::Coordinator, a1: &str) -> Result<ha_core::lock::Mutex, ha_core::Error> { <ha_core::Coordinator>::mutex(a0, a1) }
fn _5<'a>(a0: &ha_core::Coordinator, a1: impl IntoIterator<Item = &'a str>) -> Result<ha_core::lock::LockAll, ha_core::Error> { <ha_core::Coordinator>::lock_all(a0, a1) }
fn _6(a0: &ha_core::Coordinator, a1: &str, a2: u32) -> Result<ha_core::partition::Partitions, ha_core::Error> { <ha_core::Coordinator>::partitions(a0, a1, a2) }
fn _7(a0: &ha_core::Coordinator, a1: &str) -> Result<ha_core::lock::RwLock, ha_core::Error> { <ha_core::Coordinator>::rw_lock(a0, a1) }
fn _8(a0: &ha_core::Coordinator, a1: &str, a2: u32) -> Result<ha_core::lock::Semaphore, ha_core::Error> { <ha_core::Coordinator>::semaphore(a0, a1, a2) }
fn _9<T>(a0: &ha_core::Coordinator, a1: &str) -> Result<ha_core::work_set::WorkSet<T>, ha_core::Error> { <ha_core::Coordinator>::work_set(a0, a1) }
fn _10(a0: &ha_core::Coordinator, a1: &str, a2: u32) -> Result<ha_core::work_set::Slots, ha_core::Error> { <ha_core::Coordinator>::slots(a0, a1, a2) }
fn _11(a0: &ha_core::Coordinator, a1: &str, a2: ha_core::job::Schedule) -> Result<ha_core::job::Job, ha_core::Error> { <ha_core::Coordinator>::job(a0, a1, a2) }
fn _12(a0: &ha_core::Coordinator) -> ha_core::inspect::Inspector { <ha_core::Coordinator>::inspect(a0) }
fn _13(a0: &ha_core::Coordinator) -> ha_core::steer::Steering { <ha_core::Coordinator>::steer(a0) }
fn _14(a0: &ha_core::Coordinator) -> ha_core::store::Store { <ha_core::Coordinator>::store(a0) }
fn _15(a0: &ha_core::Coordinator) -> &str { <ha_core::Coordinator>::node(a0) }
fn _16(a0: &ha_core::Coordinator) -> &str { <ha_core::Coordinator>::namespace(a0) }
fn _17(a0: &ha_core::Coordinator) -> &ha_core::spi::Capabilities { <ha_core::Coordinator>::capabilities(a0) }
fn _18(a0: &ha_core::Coordinator) -> Arc<dyn ha_core::runtime::Runtime> { <ha_core::Coordinator>::runtime(a0) }
fn _19(a0: &ha_core::Coordinator) -> Option<Duration> { <ha_core::Coordinator>::granted_ttl(a0) }
fn _20(a0: &ha_core::Coordinator) -> ha_core::Events { <ha_core::Coordinator>::events(a0) }
fn _21(a0: &ha_core::Coordinator) -> ha_core::Health { <ha_core::Coordinator>::health(a0) }
fn _22(a0: &ha_core::Coordinator, a1: Duration) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::Coordinator>::shutdown(a0, a1) }
fn _23(a0: &ha_core::Coordinator) -> Vec<String> { <ha_core::Coordinator>::unreleased(a0) }
fn _24(a0: &ha_core::Coordinator) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::Coordinator>::terminated(a0) }
fn _25(a0: &ha_core::Coordinator, a1: u64) -> impl Future<Output = Result<u64, ha_core::Error>> + Send { <ha_core::Coordinator>::raise_token_base(a0, a1) }
fn _26() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::Coordinator>(); }

// ha_core::CoordinatorBuilder
fn _27(a0: ha_core::CoordinatorBuilder, a1: impl Into<String>) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::namespace(a0, a1) }
fn _28(a0: ha_core::CoordinatorBuilder, a1: impl Into<String>) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::namespace_as_written(a0, a1) }
fn _29(a0: ha_core::CoordinatorBuilder, a1: impl Into<String>) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::node(a0, a1) }
fn _30(a0: ha_core::CoordinatorBuilder, a1: Duration) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::ttl(a0, a1) }
fn _31(a0: ha_core::CoordinatorBuilder, a1: impl Into<String>) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::capability(a0, a1) }
fn _32(a0: ha_core::CoordinatorBuilder) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::observer(a0) }
fn _33(a0: ha_core::CoordinatorBuilder, a1: ha_core::spi::Scope) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::require(a0, a1) }
fn _34(a0: ha_core::CoordinatorBuilder, a1: Duration) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::connect_timeout(a0, a1) }
fn _35(a0: ha_core::CoordinatorBuilder, a1: ha_core::Heartbeat) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::heartbeat(a0, a1) }
fn _36(a0: ha_core::CoordinatorBuilder, a1: ha_core::OverrunPolicy) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::overrun(a0, a1) }
fn _37(a0: ha_core::CoordinatorBuilder) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::unique_machine_ids(a0) }
fn _38(a0: ha_core::CoordinatorBuilder) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::exclusive_identity(a0) }
fn _39(a0: ha_core::CoordinatorBuilder, a1: u32) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::on_behalf_of(a0, a1) }
fn _40(a0: ha_core::CoordinatorBuilder, a1: Arc<dyn ha_core::runtime::Processes>) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::processes(a0, a1) }
fn _41(a0: ha_core::CoordinatorBuilder, a1: Arc<dyn ha_core::runtime::Runtime>) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::runtime(a0, a1) }
fn _42(a0: ha_core::CoordinatorBuilder, a1: impl ha_core::Observer) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::report_to(a0, a1) }
fn _43(a0: ha_core::CoordinatorBuilder) -> impl Future<Output = Result<ha_core::Coordinator, ha_core::Error>> + Send { <ha_core::CoordinatorBuilder>::connect(a0) }
fn _44() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::CoordinatorBuilder>(); }

// ha_core::Death
fn _45(a: &ha_core::Death) -> bool { matches!(a, ha_core::Death::ProcessGone { .. }) }
fn _46(a: &ha_core::Death) -> bool { matches!(a, ha_core::Death::MachineRestarted { .. }) }
fn _47(a: &ha_core::Death) -> bool { matches!(a, ha_core::Death::Asserted { .. }) }
fn _48(a: &ha_core::Death) -> bool { matches!(a, ha_core::Death::Own { .. }) }
fn _49() { fn is<X: Clone + Copy + Debug + Display + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::Death>(); }

// ha_core::Effect
fn _50(a: &ha_core::Effect) -> bool { matches!(a, ha_core::Effect::NotApplied { .. }) }
fn _51(a: &ha_core::Effect) -> bool { matches!(a, ha_core::Effect::Unknown { .. }) }
fn _52() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::Effect>(); }

// ha_core::Entered
fn _53(a0: &ha_core::Entered<'_>) -> ha_core::Token { <ha_core::Entered<'_>>::token(a0) }
fn _54(a0: &ha_core::Entered<'_>) -> bool { <ha_core::Entered<'_>>::is_new(a0) }
fn _55() { fn is<X: Debug + ?Sized>() {} is::<ha_core::Entered<'_>>(); }
fn _56<'a>() { fn is<X: Sync + ?Sized>() {} is::<ha_core::Entered<'a>>(); }

// ha_core::Error
fn _57(a0: ha_core::ErrorKind, a1: impl Into<Cow<'static, str>>) -> ha_core::Error { <ha_core::Error>::new(a0, a1) }
fn _58(a0: ha_core::Error, a1: impl Display) -> ha_core::Error { <ha_core::Error>::on(a0, a1) }
fn _59(a0: ha_core::Error, a1: impl Display) -> ha_core::Error { <ha_core::Error>::because(a0, a1) }
fn _60(a0: ha_core::Error, a1: ha_core::Effect) -> ha_core::Error { <ha_core::Error>::with_effect(a0, a1) }
fn _61(a0: ha_core::Error, a1: ha_core::runtime::Instant) -> ha_core::Error { <ha_core::Error>::with_until(a0, a1) }
fn _62(a0: ha_core::Error, a1: ha_core::spi::Lineage) -> ha_core::Error { <ha_core::Error>::with_lineage(a0, a1) }
fn _63(a0: ha_core::Error, a1: impl Into<Box<dyn StdError + Send + Sync>>) -> ha_core::Error { <ha_core::Error>::with_source(a0, a1) }
fn _64(a0: &ha_core::Error) -> ha_core::ErrorKind { <ha_core::Error>::kind(a0) }
fn _65(a0: &ha_core::Error) -> ha_core::Effect { <ha_core::Error>::effect(a0) }
fn _66(a0: &ha_core::Error) -> &str { <ha_core::Error>::operation(a0) }
fn _67(a0: &ha_core::Error) -> &str { <ha_core::Error>::subject(a0) }
fn _68(a0: &ha_core::Error) -> &str { <ha_core::Error>::reason(a0) }
fn _69(a0: &ha_core::Error) -> Option<ha_core::runtime::Instant> { <ha_core::Error>::until(a0) }
fn _70(a0: &ha_core::Error) -> Option<ha_core::spi::Lineage> { <ha_core::Error>::lineage(a0) }
fn _71(a0: &ha_core::Error) -> bool { <ha_core::Error>::is_transient(a0) }
fn _72() { fn is<X: Debug + Display + Send + StdError + Sync + ?Sized>() {} is::<ha_core::Error>(); }

// ha_core::ErrorKind
fn _73(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::InvalidInput { .. }) }
fn _74(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::Unsupported { .. }) }
fn _75(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::TypeMismatch { .. }) }
fn _76(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::DuplicateNode { .. }) }
fn _77(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::Timeout { .. }) }
fn _78(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::Unavailable { .. }) }
fn _79(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::Recovering { .. }) }
fn _80(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::SessionLost { .. }) }
fn _81(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::Denied { .. }) }
fn _82(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::TooLarge { .. }) }
fn _83(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::Closed { .. }) }
fn _84(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::Incompatible { .. }) }
fn _85(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::Corrupt { .. }) }
fn _86() { fn is<X: Clone + Copy + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_core::ErrorKind>(); }

// ha_core::Event
fn _87(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::SessionOpened { session: _, ttl: _, .. }) }
fn _88(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Suspect { remaining: _, cause: _, .. }) }
fn _89(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Recovered { .. }) }
fn _90(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::SessionLost { 0: _, .. }) }
fn _91(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::OpenFailed { cause: _, .. }) }
fn _92(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Discontinuity { generation: _, hold: _, .. }) }
fn _93(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Granted { kind: _, name: _, token: _, .. }) }
fn _94(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Ended { kind: _, name: _, token: _, reason: _, .. }) }
fn _95(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Predecessor { session: _, death: _, .. }) }
fn _96(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Joined { group: _, incarnation: _, .. }) }
fn _97(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Left { group: _, incarnation: _, reason: _, .. }) }
fn _98(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Overrun { what: _, .. }) }
fn _99(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Missed { 0: _, .. }) }
fn _100(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Closed { .. }) }
fn _101(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Drained { .. }) }
fn _102(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Undrained { .. }) }
fn _103() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::Event>(); }

// ha_core::Events
fn _104(a0: &mut ha_core::Events) -> impl Future<Output = Option<ha_core::Event>> + Send { <ha_core::Events>::next(a0) }
fn _105() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::Events>(); }

// ha_core::Fence
fn _106(a0: &ha_core::Fence, a1: ha_core::spi::Txn) -> ha_core::spi::Txn { <ha_core::Fence>::guard(a0, a1) }
fn _107(a0: ha_core::Fence, a1: ha_core::Fence) -> ha_core::Fence { <ha_core::Fence>::and(a0, a1) }
fn _108() { fn is<X: Clone + Debug + Display + Eq + FromStr + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::Fence>(); }

// ha_core::FencingGate
fn _109() -> ha_core::FencingGate { <ha_core::FencingGate>::new() }
fn _110(a0: Option<ha_core::Token>) -> ha_core::FencingGate { <ha_core::FencingGate>::resume(a0) }
fn _111(a0: &ha_core::FencingGate, a1: ha_core::Token) -> Result<ha_core::Entered<'_>, ha_core::StaleToken> { <ha_core::FencingGate>::enter(a0, a1) }
fn _112(a0: &ha_core::FencingGate) -> Option<ha_core::Token> { <ha_core::FencingGate>::highest(a0) }
fn _113() { fn is<X: Debug + Default + Send + Sync + ?Sized>() {} is::<ha_core::FencingGate>(); }

// ha_core::Grant
fn _114(a0: &ha_core::Grant) -> ha_core::Token { <ha_core::Grant>::token(a0) }
fn _115(a0: &ha_core::Grant) -> &str { <ha_core::Grant>::name(a0) }
fn _116(a0: &ha_core::Grant) -> bool { <ha_core::Grant>::is_valid(a0) }
fn _117(a0: &ha_core::Grant) -> Duration { <ha_core::Grant>::remaining(a0) }
fn _118(a0: &ha_core::Grant) -> Option<ha_core::runtime::Instant> { <ha_core::Grant>::valid_until(a0) }
fn _119(a0: &ha_core::Grant) -> Option<ha_core::runtime::Instant> { <ha_core::Grant>::reserved_until(a0) }
fn _120(a0: &ha_core::Grant) -> ha_core::Standing { <ha_core::Grant>::standing(a0) }
fn _121(a0: &ha_core::Grant) -> impl Future<Output = Duration> + Send { <ha_core::Grant>::suspect(a0) }
fn _122(a0: &ha_core::Grant) -> impl Future<Output = ha_core::LossReason> + Send { <ha_core::Grant>::lost(a0) }
fn _123(a0: &ha_core::Grant) -> tokio_util::sync::CancellationToken { <ha_core::Grant>::cancellation(a0) }
fn _124(a0: &ha_core::Grant, a1: ha_core::spi::Txn) -> ha_core::spi::Txn { <ha_core::Grant>::fence(a0, a1) }
fn _125(a0: &ha_core::Grant) -> ha_core::Fence { <ha_core::Grant>::to_fence(a0) }
fn _126() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::Grant>(); }

// ha_core::Health
fn _127(a: &ha_core::Health) { let _: &Option<ha_core::Standing> = &a.session; }
fn _128(a: &ha_core::Health) { let _: &bool = &a.recovering; }
fn _129(a: &ha_core::Health) { let _: &bool = &a.closing; }
fn _130(a: &ha_core::Health) { let _: &bool = &a.drained; }
fn _131() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::Health>(); }

// ha_core::Heartbeat
fn _132(a0: Duration) -> Result<ha_core::Heartbeat, ha_core::Error> { <ha_core::Heartbeat>::new(a0) }
fn _133(a0: Duration, a1: impl FnMut() -> bool + Send + 'static) -> Result<ha_core::Heartbeat, ha_core::Error> { <ha_core::Heartbeat>::checked(a0, a1) }
fn _134(a0: &ha_core::Heartbeat) { <ha_core::Heartbeat>::feed(a0) }
fn _135() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::Heartbeat>(); }

// ha_core::Host
fn _136(a0: &ha_core::Host) -> &str { <ha_core::Host>::name(a0) }
fn _137(a0: &ha_core::Host) -> Option<u16> { <ha_core::Host>::port(a0) }
fn _138() { fn is<X: Clone + Debug + Display + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::Host>(); }

// ha_core::LossReason
fn _139(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Expired { .. }) }
fn _140(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::SessionLost { .. }) }
fn _141(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Removed { .. }) }
fn _142(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Forgotten { .. }) }
fn _143(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Released { .. }) }
fn _144(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Transferred { .. }) }
fn _145(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Unhealthy { .. }) }
fn _146(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Shutdown { .. }) }
fn _147(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Downgraded { .. }) }
fn _148(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Overdue { .. }) }
fn _149(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Forked { .. }) }
fn _150(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Requested { .. }) }
fn _151(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Drained { .. }) }
fn _152() { fn is<X: Clone + Copy + Debug + Display + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::LossReason>(); }

// ha_core::Observer
#[derive(Debug)]
struct Own153;
impl ha_core::Observer for Own153 {
    fn on_event(self: &Self, _: &ha_core::Event) { unimplemented!() }
}
fn _154(a0: &Own153, a1: &ha_core::Event) { <Own153 as ha_core::Observer>::on_event(a0, a1) }

// ha_core::OverrunPolicy
fn _155(a: &ha_core::OverrunPolicy) -> bool { matches!(a, ha_core::OverrunPolicy::Report { .. }) }
fn _156(a: &ha_core::OverrunPolicy) -> bool { matches!(a, ha_core::OverrunPolicy::Abort { .. }) }
fn _157() { fn is<X: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::OverrunPolicy>(); }

// ha_core::Scheme
fn _158(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Memory { .. }) }
fn _159(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Local { .. }) }
fn _160(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Etcd { .. }) }
fn _161(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Etcds { .. }) }
fn _162(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Zk { .. }) }
fn _163(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Zks { .. }) }
fn _164(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Redis { .. }) }
fn _165(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Rediss { .. }) }
fn _166(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::RedisSentinel { .. }) }
fn _167(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::RedissSentinel { .. }) }
fn _168(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::RedisCluster { .. }) }
fn _169(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::RedissCluster { .. }) }
fn _170(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::RedisUnix { .. }) }
fn _171(a0: ha_core::Scheme) -> &'static str { <ha_core::Scheme>::as_str(a0) }
fn _172(a0: ha_core::Scheme) -> Option<u16> { <ha_core::Scheme>::default_port(a0) }
fn _173(a0: ha_core::Scheme) -> bool { <ha_core::Scheme>::is_tls(a0) }
fn _174() { fn is<X: Clone + Copy + Debug + Display + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::Scheme>(); }

// ha_core::Secret
fn _175(a0: impl Into<String>) -> ha_core::Secret { <ha_core::Secret>::new(a0) }
fn _176(a0: &ha_core::Secret) -> &str { <ha_core::Secret>::expose(a0) }
fn _177() { fn is<X: Clone + Debug + Display + Send + Sync + ?Sized>() {} is::<ha_core::Secret>(); }

// ha_core::StaleToken
fn _178(a0: &ha_core::StaleToken) -> ha_core::Token { <ha_core::StaleToken>::token(a0) }
fn _179(a0: &ha_core::StaleToken) -> ha_core::Token { <ha_core::StaleToken>::highest(a0) }
fn _180() { fn is<X: Clone + Copy + Debug + Display + Eq + PartialEq + Send + StdError + Sync + ?Sized>() {} is::<ha_core::StaleToken>(); }

// ha_core::Standing
fn _181(a: &ha_core::Standing) -> bool { matches!(a, ha_core::Standing::Healthy { .. }) }
fn _182(a: &ha_core::Standing) -> bool { matches!(a, ha_core::Standing::Suspect { remaining: _, .. }) }
fn _183(a: &ha_core::Standing) -> bool { matches!(a, ha_core::Standing::Lost { 0: _, .. }) }
fn _184() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::Standing>(); }

// ha_core::StoreUrl
fn _185() { let _: usize = <ha_core::StoreUrl>::MAX_BYTES; }
fn _186(a0: &str) -> Result<ha_core::StoreUrl, ha_core::Error> { <ha_core::StoreUrl>::parse(a0) }
fn _187(a0: &ha_core::StoreUrl) -> ha_core::Scheme { <ha_core::StoreUrl>::scheme(a0) }
fn _188(a0: &ha_core::StoreUrl) -> Option<&str> { <ha_core::StoreUrl>::user(a0) }
fn _189(a0: &ha_core::StoreUrl) -> Option<&ha_core::Secret> { <ha_core::StoreUrl>::password(a0) }
fn _190(a0: ha_core::StoreUrl, a1: ha_core::Secret) -> Result<ha_core::StoreUrl, ha_core::Error> { <ha_core::StoreUrl>::with_password(a0, a1) }
fn _191(a0: &ha_core::StoreUrl) -> &[ha_core::Host] { <ha_core::StoreUrl>::hosts(a0) }
fn _192(a0: &ha_core::StoreUrl) -> &str { <ha_core::StoreUrl>::path(a0) }
fn _193<'s>(a0: &'s ha_core::StoreUrl, a1: &str) -> Option<&'s str> { <ha_core::StoreUrl>::option(a0, a1) }
fn _194(a0: &ha_core::StoreUrl, a1: &str) -> Result<Option<Duration>, ha_core::Error> { <ha_core::StoreUrl>::duration(a0, a1) }
fn _195(a0: &ha_core::StoreUrl) -> impl Iterator<Item = (&str, &str)> { <ha_core::StoreUrl>::options(a0) }
fn _196(a0: &ha_core::StoreUrl, a1: &[&str]) -> Result<(), ha_core::Error> { <ha_core::StoreUrl>::reject_unknown(a0, a1) }
fn _197() { fn is<X: Clone + Debug + Display + FromStr + Send + Sync + ?Sized>() {} is::<ha_core::StoreUrl>(); }

// ha_core::Timestamp
fn _198(a0: u64) -> ha_core::Timestamp { <ha_core::Timestamp>::from_millis(a0) }
fn _199(a0: ha_core::Timestamp) -> u64 { <ha_core::Timestamp>::as_millis(a0) }
fn _200(a0: ha_core::Timestamp, a1: ha_core::Timestamp) -> Duration { <ha_core::Timestamp>::saturating_since(a0, a1) }
fn _201() { fn is<X: From<ha_core::Timestamp> + ?Sized>() {} is::<SystemTime>(); }
fn _202() { fn is<X: Clone + Copy + Debug + Default + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::Timestamp>(); }
fn _203<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::Timestamp>(); }

// ha_core::Token
fn _204(a0: ha_core::Token) -> u64 { <ha_core::Token>::as_u64(a0) }
fn _205() { fn is<X: Clone + Copy + Debug + Display + Eq + From<u64> + FromStr + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::Token>(); }
fn _206<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::Token>(); }

// ha_core::Ttl
fn _207() { let _: Duration = <ha_core::Ttl>::MIN; }
fn _208() { let _: Duration = <ha_core::Ttl>::MAX; }
fn _209() { let _: ha_core::Ttl = <ha_core::Ttl>::DEFAULT; }
fn _210(a0: Duration) -> Result<ha_core::Ttl, ha_core::Error> { <ha_core::Ttl>::parse(a0) }
fn _211(a0: ha_core::Ttl) -> Duration { <ha_core::Ttl>::as_duration(a0) }
fn _212() { fn is<X: Clone + Copy + Debug + Eq + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_core::Ttl>(); }

// ha_core::election::Election
fn _213() { let _: usize = <ha_core::election::Election>::ADDRESS_BYTES; }
fn _214(a0: ha_core::election::Election, a1: i32) -> ha_core::election::Election { <ha_core::election::Election>::priority(a0, a1) }
fn _215(a0: ha_core::election::Election, a1: bool) -> ha_core::election::Election { <ha_core::election::Election>::preempt(a0, a1) }
fn _216(a0: ha_core::election::Election, a1: impl Into<String>) -> ha_core::election::Election { <ha_core::election::Election>::address(a0, a1) }
fn _217(a0: ha_core::election::Election, a1: &str) -> Result<ha_core::election::Election, ha_core::Error> { <ha_core::election::Election>::note(a0, a1) }
fn _218(a0: ha_core::election::Election, a1: &str) -> Result<ha_core::election::Election, ha_core::Error> { <ha_core::election::Election>::requires(a0, a1) }
fn _219(a0: ha_core::election::Election, a1: &ha_core::Heartbeat) -> ha_core::election::Election { <ha_core::election::Election>::heartbeat(a0, a1) }
fn _220(a0: &ha_core::election::Election) -> &str { <ha_core::election::Election>::name(a0) }
fn _221(a0: &ha_core::election::Election) -> impl Future<Output = Result<ha_core::election::Leadership, ha_core::Error>> + Send { <ha_core::election::Election>::campaign(a0) }
async fn _222<F, Fut>(a0: &ha_core::election::Election, a1: F) -> Result<Fut::Output, ha_core::Error> where F: FnMut(ha_core::Grant) -> Fut + Send, Fut: Future + Send { <ha_core::election::Election>::run(a0, a1).await }
fn _223(a0: &ha_core::election::Election, a1: &str) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::election::Election>::transfer_to(a0, a1) }
fn _224(a0: &ha_core::election::Election) -> ha_core::election::Observer { <ha_core::election::Election>::observe(a0) }
fn _225() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::election::Election>(); }

// ha_core::election::Leader
fn _226(a: &ha_core::election::Leader) { let _: &String = &a.node; }
fn _227(a: &ha_core::election::Leader) { let _: &Option<String> = &a.address; }
fn _228(a: &ha_core::election::Leader) { let _: &ha_core::Token = &a.term; }
fn _229() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::election::Leader>(); }
fn _230<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::election::Leader>(); }

// ha_core::election::Leadership
fn _231(a0: &ha_core::election::Leadership) -> ha_core::Grant { <ha_core::election::Leadership>::grant(a0) }
fn _232(a0: &ha_core::election::Leadership) -> &ha_core::election::Predecessor { <ha_core::election::Leadership>::predecessor(a0) }
fn _233(a0: ha_core::election::Leadership) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::election::Leadership>::resign(a0) }
fn _234(a0: ha_core::election::Leadership, a1: &str) -> impl Future<Output = Result<(), Box<ha_core::election::TransferError>>> + Send { <ha_core::election::Leadership>::transfer_to(a0, a1) }
fn _235() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_core::election::Leadership>(); }

// ha_core::election::Observation
fn _236(a: &ha_core::election::Observation) -> bool { matches!(a, ha_core::election::Observation::Unknown { .. }) }
fn _237(a: &ha_core::election::Observation) -> bool { matches!(a, ha_core::election::Observation::Vacant { .. }) }
fn _238(a: &ha_core::election::Observation) -> bool { matches!(a, ha_core::election::Observation::Leader { 0: _, .. }) }
fn _239() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::election::Observation>(); }

// ha_core::election::Observer
fn _240(a0: &ha_core::election::Observer) -> ha_core::election::Observation { <ha_core::election::Observer>::current(a0) }
fn _241(a0: &mut ha_core::election::Observer) -> impl Future<Output = Option<ha_core::election::Observation>> + Send { <ha_core::election::Observer>::next(a0) }
fn _242() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::election::Observer>(); }

// ha_core::election::Predecessor
fn _243(a: &ha_core::election::Predecessor) -> bool { matches!(a, ha_core::election::Predecessor::First { .. }) }
fn _244(a: &ha_core::election::Predecessor) -> bool { matches!(a, ha_core::election::Predecessor::Released { node: _, .. }) }
fn _245(a: &ha_core::election::Predecessor) -> bool { matches!(a, ha_core::election::Predecessor::Vanished { node: _, .. }) }
fn _246() { fn is<X: Clone + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::election::Predecessor>(); }
fn _247<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::election::Predecessor>(); }

// ha_core::election::TransferError
fn _248(a: &ha_core::election::TransferError) { let _: &ha_core::Error = &a.error; }
fn _249(a: &ha_core::election::TransferError) { let _: &Option<ha_core::election::Leadership> = &a.leadership; }
fn _250() { fn is<X: Debug + Display + Send + StdError + Sync + ?Sized>() {} is::<ha_core::election::TransferError>(); }

// ha_core::group::Barrier
fn _251(a0: ha_core::group::Barrier, a1: usize) -> ha_core::group::Barrier { <ha_core::group::Barrier>::min_members(a0, a1) }
fn _252(a0: ha_core::group::Barrier, a1: usize) -> ha_core::group::Barrier { <ha_core::group::Barrier>::quorum(a0, a1) }
fn _253(a0: ha_core::group::Barrier) -> ha_core::group::Barrier { <ha_core::group::Barrier>::with_drained(a0) }
fn _254(a0: ha_core::group::Barrier) -> ha_core::group::Barrier { <ha_core::group::Barrier>::without_latecomers(a0) }
fn _255(a0: &ha_core::group::Barrier, a1: u64) -> impl Future<Output = Result<ha_core::group::View, ha_core::Error>> + Send { <ha_core::group::Barrier>::wait(a0, a1) }
fn _256(a0: &ha_core::group::Barrier, a1: u64, a2: Duration) -> impl Future<Output = Result<ha_core::group::View, ha_core::Error>> + Send { <ha_core::group::Barrier>::wait_timeout(a0, a1, a2) }
fn _257() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::group::Barrier>(); }

// ha_core::group::Change
fn _258(a: &ha_core::group::Change) -> bool { matches!(a, ha_core::group::Change::Joined { 0: _, .. }) }
fn _259(a: &ha_core::group::Change) -> bool { matches!(a, ha_core::group::Change::Left { 0: _, .. }) }
fn _260(a: &ha_core::group::Change) -> bool { matches!(a, ha_core::group::Change::Updated { 0: _, .. }) }
fn _261(a: &ha_core::group::Change) -> bool { matches!(a, ha_core::group::Change::Restarted { member: _, before: _, .. }) }
fn _262(a: &ha_core::group::Change) -> bool { matches!(a, ha_core::group::Change::Resynced { 0: _, .. }) }
fn _263() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::group::Change>(); }

// ha_core::group::Changes
fn _264(a0: &mut ha_core::group::Changes) -> impl Future<Output = Option<ha_core::group::Change>> + Send { <ha_core::group::Changes>::next(a0) }
fn _265() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::group::Changes>(); }

// ha_core::group::Group
fn _266(a0: &ha_core::group::Group) -> &str { <ha_core::group::Group>::name(a0) }
fn _267(a0: &ha_core::group::Group, a1: ha_core::group::Profile) -> impl Future<Output = Result<ha_core::group::Membership, ha_core::Error>> + Send { <ha_core::group::Group>::join(a0, a1) }
fn _268(a0: &ha_core::group::Group) -> impl Future<Output = Result<ha_core::group::View, ha_core::Error>> + Send { <ha_core::group::Group>::view(a0) }
fn _269(a0: &ha_core::group::Group) -> impl Future<Output = Result<ha_core::group::View, ha_core::Error>> + Send { <ha_core::group::Group>::read(a0) }
fn _270(a0: &ha_core::group::Group, a1: &str) -> Result<ha_core::group::Barrier, ha_core::Error> { <ha_core::group::Group>::barrier(a0, a1) }
fn _271(a0: &ha_core::group::Group) -> ha_core::group::Changes { <ha_core::group::Group>::changes(a0) }
fn _272(a0: &ha_core::group::Group, a1: usize) -> impl Future<Output = Result<ha_core::group::View, ha_core::Error>> + Send { <ha_core::group::Group>::wait_for(a0, a1) }
async fn _273(a0: &ha_core::group::Group, a1: impl FnMut(&ha_core::group::View) -> bool) -> Result<ha_core::group::View, ha_core::Error> { <ha_core::group::Group>::wait_until(a0, a1).await }
fn _274(a0: &ha_core::group::Group, a1: &str, a2: ha_core::group::Status) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::group::Group>::set_status(a0, a1, a2) }
fn _275() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::group::Group>(); }

// ha_core::group::Member
fn _276(a: &ha_core::group::Member) { let _: &String = &a.node; }
fn _277(a: &ha_core::group::Member) { let _: &ha_core::Token = &a.incarnation; }
fn _278(a: &ha_core::group::Member) { let _: &Option<String> = &a.address; }
fn _279(a: &ha_core::group::Member) { let _: &Option<String> = &a.zone; }
fn _280(a: &ha_core::group::Member) { let _: &BTreeSet<String> = &a.roles; }
fn _281(a: &ha_core::group::Member) { let _: &BTreeMap<String, String> = &a.labels; }
fn _282(a: &ha_core::group::Member) { let _: &u32 = &a.weight; }
fn _283(a: &ha_core::group::Member) { let _: &bool = &a.ready; }
fn _284(a: &ha_core::group::Member) { let _: &String = &a.state; }
fn _285(a: &ha_core::group::Member) { let _: &ha_core::group::Status = &a.status; }
fn _286(a0: &ha_core::group::Member) -> bool { <ha_core::group::Member>::is_available(a0) }
fn _287() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::group::Member>(); }

// ha_core::group::Membership
fn _288(a0: &ha_core::group::Membership) -> &str { <ha_core::group::Membership>::node(a0) }
fn _289(a0: &ha_core::group::Membership) -> Option<ha_core::Token> { <ha_core::group::Membership>::incarnation(a0) }
fn _290(a0: &ha_core::group::Membership) -> ha_core::group::Profile { <ha_core::group::Membership>::profile(a0) }
async fn _291(a0: &ha_core::group::Membership, a1: impl FnOnce(ha_core::group::Profile) -> ha_core::group::Profile) -> Result<(), ha_core::Error> { <ha_core::group::Membership>::update(a0, a1).await }
fn _292(a0: &ha_core::group::Membership, a1: bool) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::group::Membership>::set_ready(a0, a1) }
fn _293(a0: &ha_core::group::Membership, a1: &str) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::group::Membership>::set_state(a0, a1) }
fn _294(a0: &ha_core::group::Membership, a1: &str, a2: u64) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::group::Membership>::reached(a0, a1, a2) }
fn _295(a0: &ha_core::group::Membership, a1: &ha_core::Heartbeat) { <ha_core::group::Membership>::ready_while(a0, a1) }
fn _296(a0: ha_core::group::Membership) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::group::Membership>::leave(a0) }
fn _297() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::group::Membership>(); }

// ha_core::group::Profile
fn _298() { let _: usize = <ha_core::group::Profile>::ADDRESS_BYTES; }
fn _299() { let _: usize = <ha_core::group::Profile>::TEXT_BYTES; }
fn _300() { let _: usize = <ha_core::group::Profile>::ROLES; }
fn _301() { let _: usize = <ha_core::group::Profile>::LABELS; }
fn _302() { let _: usize = <ha_core::group::Profile>::STORED_BYTES; }
fn _303() -> ha_core::group::Profile { <ha_core::group::Profile>::new() }
fn _304(a0: ha_core::group::Profile, a1: impl Into<String>) -> ha_core::group::Profile { <ha_core::group::Profile>::address(a0, a1) }
fn _305(a0: ha_core::group::Profile, a1: impl Into<String>) -> ha_core::group::Profile { <ha_core::group::Profile>::zone(a0, a1) }
fn _306(a0: ha_core::group::Profile, a1: impl Into<String>) -> ha_core::group::Profile { <ha_core::group::Profile>::role(a0, a1) }
fn _307(a0: ha_core::group::Profile, a1: impl Into<String>, a2: impl Into<String>) -> ha_core::group::Profile { <ha_core::group::Profile>::label(a0, a1, a2) }
fn _308(a0: ha_core::group::Profile, a1: &str) -> ha_core::group::Profile { <ha_core::group::Profile>::without_label(a0, a1) }
fn _309(a0: ha_core::group::Profile, a1: u32) -> ha_core::group::Profile { <ha_core::group::Profile>::weight(a0, a1) }
fn _310(a0: ha_core::group::Profile, a1: bool) -> ha_core::group::Profile { <ha_core::group::Profile>::ready(a0, a1) }
fn _311(a0: ha_core::group::Profile, a1: impl Into<String>) -> ha_core::group::Profile { <ha_core::group::Profile>::state(a0, a1) }
fn _312() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::group::Profile>(); }

// ha_core::group::Status
fn _313(a: &ha_core::group::Status) -> bool { matches!(a, ha_core::group::Status::Active { .. }) }
fn _314(a: &ha_core::group::Status) -> bool { matches!(a, ha_core::group::Status::Drained { .. }) }
fn _315() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::group::Status>(); }

// ha_core::group::View
fn _316(a0: &ha_core::group::View) -> u64 { <ha_core::group::View>::number(a0) }
fn _317(a0: &ha_core::group::View) -> bool { <ha_core::group::View>::is_current(a0) }
fn _318(a0: &ha_core::group::View) -> impl Iterator<Item = &ha_core::group::Member> { <ha_core::group::View>::members(a0) }
fn _319(a0: &ha_core::group::View) -> impl Iterator<Item = &ha_core::group::Member> { <ha_core::group::View>::available(a0) }
fn _320<'s>(a0: &'s ha_core::group::View, a1: &str) -> Option<&'s ha_core::group::Member> { <ha_core::group::View>::get(a0, a1) }
fn _321(a0: &ha_core::group::View) -> usize { <ha_core::group::View>::len(a0) }
fn _322(a0: &ha_core::group::View) -> bool { <ha_core::group::View>::is_empty(a0) }
fn _323() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::group::View>(); }

// ha_core::inspect::AsOf
fn _324(a: &ha_core::inspect::AsOf) { let _: &ha_core::Timestamp = &a.time; }
fn _325(a: &ha_core::inspect::AsOf) { let _: &u64 = &a.revision; }
fn _326(a: &ha_core::inspect::AsOf) { let _: &u64 = &a.generation; }
fn _327() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::AsOf>(); }

// ha_core::inspect::Assignment
fn _328(a: &ha_core::inspect::Assignment) { let _: &String = &a.node; }
fn _329(a: &ha_core::inspect::Assignment) { let _: &Vec<(u32, ha_core::Token)> = &a.assigned; }
fn _330(a: &ha_core::inspect::Assignment) { let _: &Vec<u32> = &a.revoking; }
fn _331(a: &ha_core::inspect::Assignment) { let _: &Vec<u32> = &a.standby; }
fn _332() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Assignment>(); }

// ha_core::inspect::Candidate
fn _333(a: &ha_core::inspect::Candidate) { let _: &String = &a.node; }
fn _334(a: &ha_core::inspect::Candidate) { let _: &i32 = &a.priority; }
fn _335(a: &ha_core::inspect::Candidate) { let _: &Option<ha_core::Timestamp> = &a.since; }
fn _336() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Candidate>(); }

// ha_core::inspect::ElectionInfo
fn _337(a: &ha_core::inspect::ElectionInfo) { let _: &Option<ha_core::inspect::Holder> = &a.leader; }
fn _338(a: &ha_core::inspect::ElectionInfo) { let _: &Option<String> = &a.address; }
fn _339(a: &ha_core::inspect::ElectionInfo) { let _: &Vec<ha_core::inspect::Candidate> = &a.candidates; }
fn _340(a: &ha_core::inspect::ElectionInfo) { let _: &Option<ha_core::election::Predecessor> = &a.last_term; }
fn _341() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::ElectionInfo>(); }

// ha_core::inspect::EntryInfo
fn _342(a: &ha_core::inspect::EntryInfo) { let _: &String = &a.name; }
fn _343(a: &ha_core::inspect::EntryInfo) { let _: &u64 = &a.revision; }
fn _344(a: &ha_core::inspect::EntryInfo) { let _: &usize = &a.bytes; }
fn _345(a: &ha_core::inspect::EntryInfo) { let _: &Option<String> = &a.text; }
fn _346() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::EntryInfo>(); }

// ha_core::inspect::GroupInfo
fn _347(a: &ha_core::inspect::GroupInfo) { let _: &Vec<ha_core::group::Member> = &a.members; }
fn _348(a: &ha_core::inspect::GroupInfo) { let _: &Vec<String> = &a.drained; }
fn _349() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::GroupInfo>(); }

// ha_core::inspect::Holder
fn _350(a: &ha_core::inspect::Holder) { let _: &String = &a.node; }
fn _351(a: &ha_core::inspect::Holder) { let _: &String = &a.session; }
fn _352(a: &ha_core::inspect::Holder) { let _: &ha_core::Token = &a.token; }
fn _353(a: &ha_core::inspect::Holder) { let _: &Option<ha_core::Timestamp> = &a.since; }
fn _354(a: &ha_core::inspect::Holder) { let _: &Option<String> = &a.note; }
fn _355() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Holder>(); }

// ha_core::inspect::Holding
fn _356(a: &ha_core::inspect::Holding) { let _: &String = &a.node; }
fn _357(a: &ha_core::inspect::Holding) { let _: &ha_core::inspect::Kind = &a.kind; }
fn _358(a: &ha_core::inspect::Holding) { let _: &String = &a.name; }
fn _359(a: &ha_core::inspect::Holding) { let _: &ha_core::inspect::Role = &a.role; }
fn _360() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Holding>(); }

// ha_core::inspect::Inspector
fn _361(a0: &ha_core::inspect::Inspector, a1: ha_core::inspect::Kind) -> ha_core::inspect::Names { <ha_core::inspect::Inspector>::names(a0, a1) }
fn _362(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::ElectionInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::election(a0, a1) }
fn _363(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::LockInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::lock(a0, a1) }
fn _364(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::GroupInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::group(a0, a1) }
fn _365(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::PartitionsInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::partitions(a0, a1) }
fn _366(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::SlotsInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::slots(a0, a1) }
fn _367(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::JobInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::job(a0, a1) }
fn _368(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::NodeInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::node(a0, a1) }
fn _369(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::WorkSetInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::work_set(a0, a1) }
fn _370(a0: &ha_core::inspect::Inspector, a1: &str, a2: Option<ha_core::inspect::ItemState>, a3: Option<&str>, a4: usize) -> impl Future<Output = Result<ha_core::inspect::Report<ha_core::inspect::Paged<ha_core::inspect::ItemInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::items(a0, a1, a2, a3, a4) }
fn _371(a0: &ha_core::inspect::Inspector, a1: &str, a2: Option<&str>, a3: usize) -> impl Future<Output = Result<ha_core::inspect::Report<ha_core::inspect::Paged<ha_core::inspect::EntryInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::collection(a0, a1, a2, a3) }
fn _372(a0: &ha_core::inspect::Inspector) -> impl Future<Output = Result<ha_core::inspect::Report<Vec<ha_core::steer::Wish>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::wishes(a0) }
fn _373() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::inspect::Inspector>(); }

// ha_core::inspect::ItemInfo
fn _374(a: &ha_core::inspect::ItemInfo) { let _: &String = &a.id; }
fn _375(a: &ha_core::inspect::ItemInfo) { let _: &ha_core::inspect::ItemState = &a.state; }
fn _376(a: &ha_core::inspect::ItemInfo) { let _: &Option<ha_core::inspect::Worker> = &a.worker; }
fn _377(a: &ha_core::inspect::ItemInfo) { let _: &Option<ha_core::Token> = &a.token; }
fn _378(a: &ha_core::inspect::ItemInfo) { let _: &u32 = &a.attempts; }
fn _379(a: &ha_core::inspect::ItemInfo) { let _: &i8 = &a.priority; }
fn _380(a: &ha_core::inspect::ItemInfo) { let _: &Option<ha_core::Timestamp> = &a.due; }
fn _381(a: &ha_core::inspect::ItemInfo) { let _: &Option<ha_core::Timestamp> = &a.ended; }
fn _382(a: &ha_core::inspect::ItemInfo) { let _: &Option<String> = &a.reason; }
fn _383() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::ItemInfo>(); }

// ha_core::inspect::ItemState
fn _384(a: &ha_core::inspect::ItemState) -> bool { matches!(a, ha_core::inspect::ItemState::Ready { .. }) }
fn _385(a: &ha_core::inspect::ItemState) -> bool { matches!(a, ha_core::inspect::ItemState::Delayed { .. }) }
fn _386(a: &ha_core::inspect::ItemState) -> bool { matches!(a, ha_core::inspect::ItemState::Claimed { .. }) }
fn _387(a: &ha_core::inspect::ItemState) -> bool { matches!(a, ha_core::inspect::ItemState::Done { .. }) }
fn _388(a: &ha_core::inspect::ItemState) -> bool { matches!(a, ha_core::inspect::ItemState::Dead { .. }) }
fn _389() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::ItemState>(); }

// ha_core::inspect::JobInfo
fn _390(a: &ha_core::inspect::JobInfo) { let _: &Option<ha_core::job::LastRun> = &a.last_run; }
fn _391(a: &ha_core::inspect::JobInfo) { let _: &Option<ha_core::inspect::Holder> = &a.holder; }
fn _392(a: &ha_core::inspect::JobInfo) { let _: &Vec<ha_core::inspect::Candidate> = &a.candidates; }
fn _393() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::JobInfo>(); }

// ha_core::inspect::Kind
fn _394(a: &ha_core::inspect::Kind) -> bool { matches!(a, ha_core::inspect::Kind::Election { .. }) }
fn _395(a: &ha_core::inspect::Kind) -> bool { matches!(a, ha_core::inspect::Kind::Lock { .. }) }
fn _396(a: &ha_core::inspect::Kind) -> bool { matches!(a, ha_core::inspect::Kind::Group { .. }) }
fn _397(a: &ha_core::inspect::Kind) -> bool { matches!(a, ha_core::inspect::Kind::Partitions { .. }) }
fn _398(a: &ha_core::inspect::Kind) -> bool { matches!(a, ha_core::inspect::Kind::WorkSet { .. }) }
fn _399(a: &ha_core::inspect::Kind) -> bool { matches!(a, ha_core::inspect::Kind::Slots { .. }) }
fn _400(a: &ha_core::inspect::Kind) -> bool { matches!(a, ha_core::inspect::Kind::Job { .. }) }
fn _401(a: &ha_core::inspect::Kind) -> bool { matches!(a, ha_core::inspect::Kind::Collection { .. }) }
fn _402(a: &ha_core::inspect::Kind) -> bool { matches!(a, ha_core::inspect::Kind::Node { .. }) }
fn _403() { let _: &'static [ha_core::inspect::Kind] = <ha_core::inspect::Kind>::ALL; }
fn _404() { fn is<X: Clone + Copy + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Kind>(); }
fn _405<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::inspect::Kind>(); }

// ha_core::inspect::LockInfo
fn _406(a: &ha_core::inspect::LockInfo) { let _: &ha_core::inspect::LockKind = &a.kind; }
fn _407(a: &ha_core::inspect::LockInfo) { let _: &Vec<ha_core::inspect::Place> = &a.holders; }
fn _408(a: &ha_core::inspect::LockInfo) { let _: &Vec<ha_core::inspect::Place> = &a.waiters; }
fn _409() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::LockInfo>(); }

// ha_core::inspect::LockKind
fn _410(a: &ha_core::inspect::LockKind) -> bool { matches!(a, ha_core::inspect::LockKind::Mutex { .. }) }
fn _411(a: &ha_core::inspect::LockKind) -> bool { matches!(a, ha_core::inspect::LockKind::RwLock { .. }) }
fn _412(a: &ha_core::inspect::LockKind) -> bool { matches!(a, ha_core::inspect::LockKind::Semaphore { 0: _, .. }) }
fn _413() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::LockKind>(); }

// ha_core::inspect::Names
fn _414(a0: &mut ha_core::inspect::Names) -> impl Future<Output = Result<Option<ha_core::inspect::Report<Vec<String>>>, ha_core::Error>> + Send { <ha_core::inspect::Names>::next(a0) }
fn _415() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::inspect::Names>(); }

// ha_core::inspect::NodeInfo
fn _416(a: &ha_core::inspect::NodeInfo) { let _: &Vec<ha_core::inspect::ProcessInfo> = &a.processes; }
fn _417(a: &ha_core::inspect::NodeInfo) { let _: &bool = &a.drained; }
fn _418(a: &ha_core::inspect::NodeInfo) { let _: &Vec<ha_core::inspect::Holding> = &a.holdings; }
fn _419() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::NodeInfo>(); }

// ha_core::inspect::Paged
fn _420<T>(a: &ha_core::inspect::Paged<T>) { let _: &Vec<T> = &a.items; }
fn _421<T>(a: &ha_core::inspect::Paged<T>) { let _: &Option<String> = &a.next; }
fn _422<T: Clone>() { fn is<X: Clone + ?Sized>() {} is::<ha_core::inspect::Paged<T>>(); }
fn _423<T: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::inspect::Paged<T>>(); }
fn _424<T: Eq>() { fn is<X: Eq + ?Sized>() {} is::<ha_core::inspect::Paged<T>>(); }
fn _425<T: PartialEq>() { fn is<X: PartialEq + ?Sized>() {} is::<ha_core::inspect::Paged<T>>(); }
fn _426<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::inspect::Paged<T>>(); }
fn _427<T>() where T: Serialize { fn is<X: Serialize + ?Sized>() {} is::<ha_core::inspect::Paged<T>>(); }
fn _428<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::inspect::Paged<T>>(); }

// ha_core::inspect::PartitionsInfo
fn _429(a: &ha_core::inspect::PartitionsInfo) { let _: &u32 = &a.count; }
fn _430(a: &ha_core::inspect::PartitionsInfo) { let _: &Option<ha_core::inspect::Holder> = &a.assignor; }
fn _431(a: &ha_core::inspect::PartitionsInfo) { let _: &Vec<ha_core::group::Member> = &a.members; }
fn _432(a: &ha_core::inspect::PartitionsInfo) { let _: &Vec<ha_core::inspect::Assignment> = &a.owners; }
fn _433(a: &ha_core::inspect::PartitionsInfo) { let _: &Vec<u32> = &a.unassigned; }
fn _434() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::PartitionsInfo>(); }

// ha_core::inspect::Place
fn _435(a: &ha_core::inspect::Place) { let _: &ha_core::inspect::Holder = &a.holder; }
fn _436(a: &ha_core::inspect::Place) { let _: &ha_core::inspect::Share = &a.share; }
fn _437() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Place>(); }

// ha_core::inspect::ProcessInfo
fn _438(a: &ha_core::inspect::ProcessInfo) { let _: &String = &a.node; }
fn _439(a: &ha_core::inspect::ProcessInfo) { let _: &String = &a.session; }
fn _440(a: &ha_core::inspect::ProcessInfo) { let _: &Option<ha_core::Timestamp> = &a.since; }
fn _441(a: &ha_core::inspect::ProcessInfo) { let _: &u64 = &a.ttl_ms; }
fn _442(a: &ha_core::inspect::ProcessInfo) { let _: &Option<u32> = &a.pid; }
fn _443() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::ProcessInfo>(); }

// ha_core::inspect::Report
fn _444<T>(a: &ha_core::inspect::Report<T>) { let _: &u32 = &a.format; }
fn _445<T>(a: &ha_core::inspect::Report<T>) { let _: &ha_core::inspect::AsOf = &a.as_of; }
fn _446<T>(a: &ha_core::inspect::Report<T>) { let _: &T = &a.found; }
fn _447<T>(a: &ha_core::inspect::Report<T>) { let _: &Vec<ha_core::steer::Wish> = &a.wishes; }
fn _448<T: Clone>() { fn is<X: Clone + ?Sized>() {} is::<ha_core::inspect::Report<T>>(); }
fn _449<T: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::inspect::Report<T>>(); }
fn _450<T: Eq>() { fn is<X: Eq + ?Sized>() {} is::<ha_core::inspect::Report<T>>(); }
fn _451<T: PartialEq>() { fn is<X: PartialEq + ?Sized>() {} is::<ha_core::inspect::Report<T>>(); }
fn _452<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::inspect::Report<T>>(); }
fn _453<T>() where T: Serialize { fn is<X: Serialize + ?Sized>() {} is::<ha_core::inspect::Report<T>>(); }
fn _454<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::inspect::Report<T>>(); }

// ha_core::inspect::Role
fn _455(a: &ha_core::inspect::Role) -> bool { matches!(a, ha_core::inspect::Role::Holds { 0: _, .. }) }
fn _456(a: &ha_core::inspect::Role) -> bool { matches!(a, ha_core::inspect::Role::Waits { .. }) }
fn _457(a: &ha_core::inspect::Role) -> bool { matches!(a, ha_core::inspect::Role::Slot { 0: _, 1: _, .. }) }
fn _458(a: &ha_core::inspect::Role) -> bool { matches!(a, ha_core::inspect::Role::Member { available: _, .. }) }
fn _459(a: &ha_core::inspect::Role) -> bool { matches!(a, ha_core::inspect::Role::Assigns { .. }) }
fn _460(a: &ha_core::inspect::Role) -> bool { matches!(a, ha_core::inspect::Role::Owns { 0: _, .. }) }
fn _461(a: &ha_core::inspect::Role) -> bool { matches!(a, ha_core::inspect::Role::Claims { 0: _, .. }) }
fn _462() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Role>(); }

// ha_core::inspect::Share
fn _463(a: &ha_core::inspect::Share) -> bool { matches!(a, ha_core::inspect::Share::Whole { .. }) }
fn _464(a: &ha_core::inspect::Share) -> bool { matches!(a, ha_core::inspect::Share::Read { .. }) }
fn _465(a: &ha_core::inspect::Share) -> bool { matches!(a, ha_core::inspect::Share::Permits { 0: _, .. }) }
fn _466() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Share>(); }

// ha_core::inspect::SlotsInfo
fn _467(a: &ha_core::inspect::SlotsInfo) { let _: &BTreeMap<u32, ha_core::inspect::Holder> = &a.holders; }
fn _468() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::SlotsInfo>(); }

// ha_core::inspect::WorkSetInfo
fn _469(a: &ha_core::inspect::WorkSetInfo) { let _: &ha_core::work_set::Stats = &a.counts; }
fn _470(a: &ha_core::inspect::WorkSetInfo) { let _: &bool = &a.paused; }
fn _471(a: &ha_core::inspect::WorkSetInfo) { let _: &Vec<ha_core::inspect::Worker> = &a.workers; }
fn _472() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::WorkSetInfo>(); }

// ha_core::inspect::Worker
fn _473(a: &ha_core::inspect::Worker) { let _: &Option<String> = &a.node; }
fn _474(a: &ha_core::inspect::Worker) { let _: &String = &a.session; }
fn _475() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Worker>(); }

// ha_core::job::Job
fn _476(a0: ha_core::job::Job, a1: Duration) -> ha_core::job::Job { <ha_core::job::Job>::skip_if_late(a0, a1) }
fn _477(a0: &ha_core::job::Job) -> &str { <ha_core::job::Job>::name(a0) }
async fn _478<F, Fut>(a0: &ha_core::job::Job, a1: F) -> Result<(), ha_core::Error> where F: FnMut(&ha_core::job::Run) -> Fut + Send, Fut: Future<Output = ()> + Send { <ha_core::job::Job>::run::<F, Fut>(a0, a1).await }
fn _479(a0: &ha_core::job::Job) -> impl Future<Output = Result<ha_core::job::Run, ha_core::Error>> + Send { <ha_core::job::Job>::next(a0) }
fn _480(a0: &ha_core::job::Job) -> impl Future<Output = Result<Option<ha_core::job::Run>, ha_core::Error>> + Send { <ha_core::job::Job>::begin_if_due(a0) }
fn _481(a0: &ha_core::job::Job) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::job::Job>::forget_last_run(a0) }
fn _482() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::job::Job>(); }

// ha_core::job::LastRun
fn _483(a: &ha_core::job::LastRun) { let _: &ha_core::Timestamp = &a.due; }
fn _484(a: &ha_core::job::LastRun) { let _: &String = &a.node; }
fn _485(a: &ha_core::job::LastRun) { let _: &ha_core::Token = &a.token; }
fn _486(a: &ha_core::job::LastRun) { let _: &ha_core::Timestamp = &a.began; }
fn _487(a: &ha_core::job::LastRun) { let _: &Option<ha_core::Timestamp> = &a.finished; }
fn _488() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::job::LastRun>(); }
fn _489<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::job::LastRun>(); }

// ha_core::job::Run
fn _490(a0: &ha_core::job::Run) -> ha_core::Timestamp { <ha_core::job::Run>::due(a0) }
fn _491(a0: &ha_core::job::Run) -> Option<&ha_core::job::LastRun> { <ha_core::job::Run>::previous(a0) }
fn _492(a0: &ha_core::job::Run) -> ha_core::Grant { <ha_core::job::Run>::grant(a0) }
fn _493(a0: ha_core::job::Run) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::job::Run>::finish(a0) }
fn _494() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_core::job::Run>(); }

// ha_core::job::Schedule
fn _495(a0: Duration) -> Result<ha_core::job::Schedule, ha_core::Error> { <ha_core::job::Schedule>::every(a0) }
fn _496(a0: &str, a1: &str) -> Result<ha_core::job::Schedule, ha_core::Error> { <ha_core::job::Schedule>::cron(a0, a1) }
fn _497(a0: &ha_core::job::Schedule, a1: ha_core::Timestamp) -> Option<ha_core::Timestamp> { <ha_core::job::Schedule>::next_after(a0, a1) }
fn _498() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::job::Schedule>(); }

// ha_core::lock::LockAll
fn _499() { let _: usize = <ha_core::lock::LockAll>::MAX_NAMES; }
fn _500(a0: ha_core::lock::LockAll, a1: &str) -> Result<ha_core::lock::LockAll, ha_core::Error> { <ha_core::lock::LockAll>::note(a0, a1) }
fn _501(a0: &ha_core::lock::LockAll) -> impl Iterator<Item = &str> { <ha_core::lock::LockAll>::names(a0) }
fn _502(a0: &ha_core::lock::LockAll) -> impl Future<Output = Result<ha_core::lock::LockAllGuard, ha_core::Error>> + Send { <ha_core::lock::LockAll>::acquire(a0) }
fn _503(a0: &ha_core::lock::LockAll, a1: Duration) -> impl Future<Output = Result<ha_core::lock::LockAllGuard, ha_core::Error>> + Send { <ha_core::lock::LockAll>::acquire_timeout(a0, a1) }
fn _504(a0: &ha_core::lock::LockAll) -> impl Future<Output = Result<Option<ha_core::lock::LockAllGuard>, ha_core::Error>> + Send { <ha_core::lock::LockAll>::try_acquire(a0) }
fn _505() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::lock::LockAll>(); }

// ha_core::lock::LockAllGuard
fn _506(a0: &ha_core::lock::LockAllGuard) -> impl Iterator<Item = &ha_core::Grant> { <ha_core::lock::LockAllGuard>::grants(a0) }
fn _507<'s>(a0: &'s ha_core::lock::LockAllGuard, a1: &str) -> Option<&'s ha_core::Grant> { <ha_core::lock::LockAllGuard>::grant(a0, a1) }
fn _508(a0: &ha_core::lock::LockAllGuard) -> bool { <ha_core::lock::LockAllGuard>::is_valid(a0) }
fn _509(a0: &ha_core::lock::LockAllGuard) -> impl Future<Output = ha_core::LossReason> + Send { <ha_core::lock::LockAllGuard>::lost(a0) }
fn _510(a0: &ha_core::lock::LockAllGuard, a1: ha_core::spi::Txn) -> ha_core::spi::Txn { <ha_core::lock::LockAllGuard>::fence(a0, a1) }
fn _511(a0: ha_core::lock::LockAllGuard) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::lock::LockAllGuard>::release(a0) }
fn _512() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::lock::LockAllGuard>(); }

// ha_core::lock::Mutex
fn _513(a0: ha_core::lock::Mutex, a1: &str) -> Result<ha_core::lock::Mutex, ha_core::Error> { <ha_core::lock::Mutex>::note(a0, a1) }
fn _514(a0: &ha_core::lock::Mutex) -> &str { <ha_core::lock::Mutex>::name(a0) }
fn _515(a0: &ha_core::lock::Mutex) -> impl Future<Output = Result<ha_core::lock::MutexGuard, ha_core::Error>> + Send { <ha_core::lock::Mutex>::acquire(a0) }
fn _516(a0: &ha_core::lock::Mutex, a1: Duration) -> impl Future<Output = Result<ha_core::lock::MutexGuard, ha_core::Error>> + Send { <ha_core::lock::Mutex>::acquire_timeout(a0, a1) }
fn _517(a0: &ha_core::lock::Mutex) -> impl Future<Output = Result<Option<ha_core::lock::MutexGuard>, ha_core::Error>> + Send { <ha_core::lock::Mutex>::try_acquire(a0) }
fn _518() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::lock::Mutex>(); }

// ha_core::lock::MutexGuard
fn _519(a0: &ha_core::lock::MutexGuard) -> ha_core::Grant { <ha_core::lock::MutexGuard>::grant(a0) }
fn _520(a0: ha_core::lock::MutexGuard) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::lock::MutexGuard>::release(a0) }
fn _521() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_core::lock::MutexGuard>(); }

// ha_core::lock::ReadGuard
fn _522(a0: &ha_core::lock::ReadGuard) -> ha_core::Grant { <ha_core::lock::ReadGuard>::grant(a0) }
fn _523(a0: ha_core::lock::ReadGuard) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::lock::ReadGuard>::release(a0) }
fn _524() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_core::lock::ReadGuard>(); }

// ha_core::lock::RwLock
fn _525(a0: ha_core::lock::RwLock, a1: &str) -> Result<ha_core::lock::RwLock, ha_core::Error> { <ha_core::lock::RwLock>::note(a0, a1) }
fn _526(a0: &ha_core::lock::RwLock) -> &str { <ha_core::lock::RwLock>::name(a0) }
fn _527(a0: &ha_core::lock::RwLock) -> impl Future<Output = Result<ha_core::lock::ReadGuard, ha_core::Error>> + Send { <ha_core::lock::RwLock>::read(a0) }
fn _528(a0: &ha_core::lock::RwLock, a1: Duration) -> impl Future<Output = Result<ha_core::lock::ReadGuard, ha_core::Error>> + Send { <ha_core::lock::RwLock>::read_timeout(a0, a1) }
fn _529(a0: &ha_core::lock::RwLock) -> impl Future<Output = Result<Option<ha_core::lock::ReadGuard>, ha_core::Error>> + Send { <ha_core::lock::RwLock>::try_read(a0) }
fn _530(a0: &ha_core::lock::RwLock) -> impl Future<Output = Result<ha_core::lock::WriteGuard, ha_core::Error>> + Send { <ha_core::lock::RwLock>::write(a0) }
fn _531(a0: &ha_core::lock::RwLock, a1: Duration) -> impl Future<Output = Result<ha_core::lock::WriteGuard, ha_core::Error>> + Send { <ha_core::lock::RwLock>::write_timeout(a0, a1) }
fn _532(a0: &ha_core::lock::RwLock) -> impl Future<Output = Result<Option<ha_core::lock::WriteGuard>, ha_core::Error>> + Send { <ha_core::lock::RwLock>::try_write(a0) }
fn _533() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::lock::RwLock>(); }

// ha_core::lock::Semaphore
fn _534() { let _: u32 = <ha_core::lock::Semaphore>::MAX_PERMITS; }
fn _535(a0: ha_core::lock::Semaphore, a1: &str) -> Result<ha_core::lock::Semaphore, ha_core::Error> { <ha_core::lock::Semaphore>::note(a0, a1) }
fn _536(a0: &ha_core::lock::Semaphore) -> &str { <ha_core::lock::Semaphore>::name(a0) }
fn _537(a0: &ha_core::lock::Semaphore) -> u32 { <ha_core::lock::Semaphore>::permits(a0) }
fn _538(a0: &ha_core::lock::Semaphore) -> impl Future<Output = Result<ha_core::lock::SemaphoreGuard, ha_core::Error>> + Send { <ha_core::lock::Semaphore>::acquire(a0) }
fn _539(a0: &ha_core::lock::Semaphore, a1: u32) -> impl Future<Output = Result<ha_core::lock::SemaphoreGuard, ha_core::Error>> + Send { <ha_core::lock::Semaphore>::acquire_many(a0, a1) }
fn _540(a0: &ha_core::lock::Semaphore, a1: Duration) -> impl Future<Output = Result<ha_core::lock::SemaphoreGuard, ha_core::Error>> + Send { <ha_core::lock::Semaphore>::acquire_timeout(a0, a1) }
fn _541(a0: &ha_core::lock::Semaphore, a1: u32, a2: Duration) -> impl Future<Output = Result<ha_core::lock::SemaphoreGuard, ha_core::Error>> + Send { <ha_core::lock::Semaphore>::acquire_many_timeout(a0, a1, a2) }
fn _542(a0: &ha_core::lock::Semaphore) -> impl Future<Output = Result<Option<ha_core::lock::SemaphoreGuard>, ha_core::Error>> + Send { <ha_core::lock::Semaphore>::try_acquire(a0) }
fn _543(a0: &ha_core::lock::Semaphore, a1: u32) -> impl Future<Output = Result<Option<ha_core::lock::SemaphoreGuard>, ha_core::Error>> + Send { <ha_core::lock::Semaphore>::try_acquire_many(a0, a1) }
fn _544() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::lock::Semaphore>(); }

// ha_core::lock::SemaphoreGuard
fn _545(a0: &ha_core::lock::SemaphoreGuard) -> u32 { <ha_core::lock::SemaphoreGuard>::weight(a0) }
fn _546(a0: &ha_core::lock::SemaphoreGuard) -> ha_core::Grant { <ha_core::lock::SemaphoreGuard>::grant(a0) }
fn _547(a0: ha_core::lock::SemaphoreGuard) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::lock::SemaphoreGuard>::release(a0) }
fn _548() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_core::lock::SemaphoreGuard>(); }

// ha_core::lock::WriteGuard
fn _549(a0: &ha_core::lock::WriteGuard) -> ha_core::Grant { <ha_core::lock::WriteGuard>::grant(a0) }
fn _550(a0: ha_core::lock::WriteGuard) -> impl Future<Output = Result<ha_core::lock::ReadGuard, ha_core::Error>> + Send { <ha_core::lock::WriteGuard>::downgrade(a0) }
fn _551(a0: ha_core::lock::WriteGuard) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::lock::WriteGuard>::release(a0) }
fn _552() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_core::lock::WriteGuard>(); }

// ha_core::memory::Copy
fn _553(a0: &ha_core::memory::Copy, a1: &ha_core::spi::Collection, a2: &ha_core::spi::Page) -> ha_core::spi::Listing { <ha_core::memory::Copy>::list(a0, a1, a2) }
fn _554(a0: &ha_core::memory::Copy) -> ha_core::spi::Revision { <ha_core::memory::Copy>::revision(a0) }
fn _555(a0: &ha_core::memory::Copy) -> ha_core::spi::Lineage { <ha_core::memory::Copy>::lineage(a0) }
fn _556() { fn is<X: Debug + Default + Send + Sync + ?Sized>() {} is::<ha_core::memory::Copy>(); }

// ha_core::memory::Faults
fn _557(a0: &ha_core::memory::Faults, a1: &str, a2: impl IntoIterator<Item = ha_core::memory::RequestFault>) { <ha_core::memory::Faults>::script(a0, a1, a2) }
fn _558(a0: &ha_core::memory::Faults, a1: &str, a2: u32, a3: u32) { <ha_core::memory::Faults>::yield_always(a0, a1, a2, a3) }
fn _559(a0: &ha_core::memory::Faults, a1: &str) { <ha_core::memory::Faults>::cut(a0, a1) }
fn _560(a0: &ha_core::memory::Faults, a1: &str) { <ha_core::memory::Faults>::cut_replies(a0, a1) }
fn _561(a0: &ha_core::memory::Faults, a1: &str) { <ha_core::memory::Faults>::heal(a0, a1) }
fn _562(a0: &ha_core::memory::Faults, a1: &str, a2: Duration, a3: Duration) { <ha_core::memory::Faults>::slow(a0, a1, a2, a3) }
fn _563(a0: &ha_core::memory::Faults, a1: &str, a2: bool) { <ha_core::memory::Faults>::fail_renewals(a0, a1, a2) }
fn _564(a0: &ha_core::memory::Faults, a1: &str) { <ha_core::memory::Faults>::expire(a0, a1) }
fn _565(a0: &ha_core::memory::Faults, a1: &str, a2: Duration) { <ha_core::memory::Faults>::shorten_ttl(a0, a1, a2) }
fn _566(a0: &ha_core::memory::Faults, a1: &str, a2: &str) -> Vec<ha_core::spi::SessionId> { <ha_core::memory::Faults>::sessions(a0, a1, a2) }
fn _567(a0: &ha_core::memory::Faults, a1: &ha_core::spi::SessionId) { <ha_core::memory::Faults>::expire_session(a0, a1) }
fn _568(a0: &ha_core::memory::Faults, a1: &str, a2: &ha_core::spi::Key) -> bool { <ha_core::memory::Faults>::delete(a0, a1, a2) }
fn _569(a0: &ha_core::memory::Faults, a1: &str) { <ha_core::memory::Faults>::interrupt_watches(a0, a1) }
fn _570(a0: &ha_core::memory::Faults) { <ha_core::memory::Faults>::record(a0) }
fn _571(a0: &ha_core::memory::Faults, a1: &str) -> Vec<(ha_core::spi::Revision, ha_core::spi::Change)> { <ha_core::memory::Faults>::changes(a0, a1) }
fn _572(a0: &ha_core::memory::Faults, a1: &str) -> ha_core::spi::Revision { <ha_core::memory::Faults>::revision(a0, a1) }
fn _573(a0: &ha_core::memory::Faults, a1: &str) -> u64 { <ha_core::memory::Faults>::generation(a0, a1) }
fn _574(a0: &ha_core::memory::Faults, a1: &str, a2: &ha_core::spi::Collection, a3: &ha_core::spi::Page, a4: ha_core::spi::Revision) -> Option<ha_core::spi::Listing> { <ha_core::memory::Faults>::page_at(a0, a1, a2, a3, a4) }
fn _575(a0: &ha_core::memory::Faults, a1: &str, a2: usize, a3: Duration) -> usize { <ha_core::memory::Faults>::forget(a0, a1, a2, a3) }
fn _576(a0: &ha_core::memory::Faults, a1: &str, a2: Duration, a3: impl Fn(&ha_core::spi::Entry) -> bool) -> usize { <ha_core::memory::Faults>::lose(a0, a1, a2, a3) }
fn _577(a0: &ha_core::memory::Faults, a1: &str) -> ha_core::memory::Copy { <ha_core::memory::Faults>::copy(a0, a1) }
fn _578(a0: &ha_core::memory::Faults, a1: Duration) { <ha_core::memory::Faults>::rewind(a0, a1) }
fn _579() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::memory::Faults>(); }

// ha_core::memory::MemoryBackend
fn _580(a0: &ha_core::memory::MemoryBackend) -> ha_core::memory::Faults { <ha_core::memory::MemoryBackend>::faults(a0) }
fn _581(a0: &ha_core::memory::MemoryBackend) -> ha_core::memory::Stats { <ha_core::memory::MemoryBackend>::stats(a0) }
fn _582(a0: &ha_core::memory::MemoryBackend, a1: &str, a2: &ha_core::spi::Collection) -> Vec<ha_core::spi::Entry> { <ha_core::memory::MemoryBackend>::entries(a0, a1, a2) }
fn _583() -> ha_core::memory::MemoryBackend { <ha_core::memory::MemoryBackend>::new() }
fn _584(a0: &str) -> Result<ha_core::memory::MemoryBackend, ha_core::Error> { <ha_core::memory::MemoryBackend>::named(a0) }
fn _585() { fn is<X: Clone + Debug + Default + Send + Sync + ha_core::spi::Backend + ?Sized>() {} is::<ha_core::memory::MemoryBackend>(); }

// ha_core::memory::RequestFault
fn _586(a: &ha_core::memory::RequestFault) -> bool { matches!(a, ha_core::memory::RequestFault::None { .. }) }
fn _587(a: &ha_core::memory::RequestFault) -> bool { matches!(a, ha_core::memory::RequestFault::LoseRequest { .. }) }
fn _588(a: &ha_core::memory::RequestFault) -> bool { matches!(a, ha_core::memory::RequestFault::LoseReply { answer_after: _, .. }) }
fn _589(a: &ha_core::memory::RequestFault) -> bool { matches!(a, ha_core::memory::RequestFault::DelayRequest { 0: _, .. }) }
fn _590(a: &ha_core::memory::RequestFault) -> bool { matches!(a, ha_core::memory::RequestFault::DelayReply { 0: _, .. }) }
fn _591(a: &ha_core::memory::RequestFault) -> bool { matches!(a, ha_core::memory::RequestFault::Yield { before: _, after: _, .. }) }
fn _592() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::memory::RequestFault>(); }

// ha_core::memory::Stats
fn _593(a: &ha_core::memory::Stats) { let _: &u64 = &a.sessions_opened; }
fn _594(a: &ha_core::memory::Stats) { let _: &u64 = &a.sessions_ended; }
fn _595(a: &ha_core::memory::Stats) { let _: &u64 = &a.renewals; }
fn _596(a: &ha_core::memory::Stats) { let _: &u64 = &a.commits; }
fn _597(a: &ha_core::memory::Stats) { let _: &u64 = &a.conflicts; }
fn _598(a: &ha_core::memory::Stats) { let _: &u64 = &a.lists; }
fn _599(a: &ha_core::memory::Stats) { let _: &u64 = &a.watches_opened; }
fn _600(a: &ha_core::memory::Stats) { let _: &u64 = &a.watch_items; }
fn _601(a0: ha_core::memory::Stats, a1: ha_core::memory::Stats) -> ha_core::memory::Stats { <ha_core::memory::Stats>::since(a0, a1) }
fn _602(a0: ha_core::memory::Stats) -> u64 { <ha_core::memory::Stats>::requests(a0) }
fn _603() { fn is<X: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::memory::Stats>(); }

// ha_core::metrics::ALL
fn _604() { let _: &[ha_core::metrics::Metric] = ha_core::metrics::ALL; }

// ha_core::metrics::Kind
fn _605(a: &ha_core::metrics::Kind) -> bool { matches!(a, ha_core::metrics::Kind::Counter { .. }) }
fn _606(a: &ha_core::metrics::Kind) -> bool { matches!(a, ha_core::metrics::Kind::Gauge { .. }) }
fn _607(a: &ha_core::metrics::Kind) -> bool { matches!(a, ha_core::metrics::Kind::Histogram { .. }) }
fn _608() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::metrics::Kind>(); }

// ha_core::metrics::Metric
fn _609(a: &ha_core::metrics::Metric) { let _: &&'static str = &a.name; }
fn _610(a: &ha_core::metrics::Metric) { let _: &ha_core::metrics::Kind = &a.kind; }
fn _611(a: &ha_core::metrics::Metric) { let _: &&'static [&'static str] = &a.labels; }
fn _612(a: &ha_core::metrics::Metric) { let _: &&'static str = &a.description; }
fn _613() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::metrics::Metric>(); }

// ha_core::metrics::describe
fn _614() { ha_core::metrics::describe() }

// ha_core::partition::DrainPolicy
fn _615(a: &ha_core::partition::DrainPolicy) -> bool { matches!(a, ha_core::partition::DrainPolicy::Wait { .. }) }
fn _616(a: &ha_core::partition::DrainPolicy) -> bool { matches!(a, ha_core::partition::DrainPolicy::Evict { .. }) }
fn _617(a: &ha_core::partition::DrainPolicy) -> bool { matches!(a, ha_core::partition::DrainPolicy::Force { .. }) }
fn _618() { fn is<X: Clone + Copy + Debug + Default + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::partition::DrainPolicy>(); }

// ha_core::partition::Layout
fn _619(a0: &ha_core::partition::Layout) -> u64 { <ha_core::partition::Layout>::number(a0) }
fn _620(a0: &ha_core::partition::Layout) -> u32 { <ha_core::partition::Layout>::partitions(a0) }
fn _621(a0: &ha_core::partition::Layout) -> u64 { <ha_core::partition::Layout>::moves(a0) }
fn _622(a0: &ha_core::partition::Layout, a1: u32) -> Option<ha_core::partition::Owner> { <ha_core::partition::Layout>::owner_of(a0, a1) }
fn _623(a0: &ha_core::partition::Layout) -> BTreeMap<&str, usize> { <ha_core::partition::Layout>::counts(a0) }
fn _624(a0: &ha_core::partition::Layout) -> Vec<u32> { <ha_core::partition::Layout>::unowned(a0) }
fn _625() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::partition::Layout>(); }

// ha_core::partition::Layouts
fn _626(a0: &mut ha_core::partition::Layouts) -> impl Future<Output = Option<ha_core::partition::Layout>> + Send { <ha_core::partition::Layouts>::next(a0) }
fn _627() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::partition::Layouts>(); }

// ha_core::partition::OwnedPartition
fn _628(a0: &ha_core::partition::OwnedPartition) -> u32 { <ha_core::partition::OwnedPartition>::id(a0) }
fn _629(a0: &ha_core::partition::OwnedPartition) -> ha_core::partition::Partition { <ha_core::partition::OwnedPartition>::partition(a0) }
fn _630(a0: &ha_core::partition::OwnedPartition) -> ha_core::Grant { <ha_core::partition::OwnedPartition>::grant(a0) }
fn _631(a0: &ha_core::partition::OwnedPartition) -> impl Future<Output = ()> + Send { <ha_core::partition::OwnedPartition>::revoked(a0) }
fn _632() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_core::partition::OwnedPartition>(); }

// ha_core::partition::Owner
fn _633(a: &ha_core::partition::Owner) { let _: &String = &a.node; }
fn _634(a: &ha_core::partition::Owner) { let _: &Option<ha_core::Token> = &a.token; }
fn _635(a: &ha_core::partition::Owner) { let _: &Option<String> = &a.address; }
fn _636() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::partition::Owner>(); }

// ha_core::partition::Ownership
fn _637(a0: &mut ha_core::partition::Ownership) -> impl Future<Output = Option<ha_core::partition::OwnedPartition>> + Send { <ha_core::partition::Ownership>::next(a0) }
fn _638(a0: &ha_core::partition::Ownership) -> Vec<u32> { <ha_core::partition::Ownership>::standbys(a0) }
fn _639(a0: &ha_core::partition::Ownership) -> Option<&ha_core::group::Membership> { <ha_core::partition::Ownership>::membership(a0) }
fn _640(a0: &ha_core::partition::Ownership, a1: Duration) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::partition::Ownership>::announce_restart(a0, a1) }
fn _641(a0: &ha_core::partition::Ownership, a1: u32) -> Result<(), ha_core::Error> { <ha_core::partition::Ownership>::grow(a0, a1) }
fn _642(a0: ha_core::partition::Ownership) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::partition::Ownership>::leave(a0) }
fn _643() { fn is<X: Debug + Send + Stream + Sync + ?Sized>() {} is::<ha_core::partition::Ownership>(); }

// ha_core::partition::Partition
fn _644(a0: &ha_core::partition::Partition) -> u32 { <ha_core::partition::Partition>::id(a0) }
fn _645(a0: &ha_core::partition::Partition) -> impl Future<Output = ()> + Send { <ha_core::partition::Partition>::revoked(a0) }
fn _646(a0: &ha_core::partition::Partition) -> bool { <ha_core::partition::Partition>::is_revoked(a0) }
fn _647() { fn is<X: Clone + Debug + Display + Send + Sync + ?Sized>() {} is::<ha_core::partition::Partition>(); }

// ha_core::partition::Partitions
fn _648(a0: &ha_core::partition::Partitions) -> impl Future<Output = Result<ha_core::partition::Ownership, ha_core::Error>> + Send { <ha_core::partition::Partitions>::join(a0) }
fn _649(a0: &ha_core::partition::Partitions, a1: Duration) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::partition::Partitions>::announce_restart(a0, a1) }
async fn _650<F, Fut>(a0: &ha_core::partition::Partitions, a1: F) -> Result<(), ha_core::Error> where F: FnMut(ha_core::partition::Partition, ha_core::Grant) -> Fut + Send, Fut: Future<Output = ()> + Send { <ha_core::partition::Partitions>::run::<F, Fut>(a0, a1).await }
async fn _651<A, R, Fut>(a0: &ha_core::partition::Partitions, a1: A, a2: R) -> Result<(), ha_core::Error> where A: FnMut(ha_core::partition::Partition, ha_core::Grant) + Send, R: Fn(ha_core::partition::Partition) -> Fut + Send + Sync, Fut: Future<Output = ()> + Send { <ha_core::partition::Partitions>::each::<A, R, Fut>(a0, a1, a2).await }
fn _652() { let _: u32 = <ha_core::partition::Partitions>::MAX_COUNT; }
fn _653() { let _: Duration = <ha_core::partition::Partitions>::DRAIN; }
fn _654(a0: ha_core::partition::Partitions, a1: impl ha_core::partition::planner::Planner) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::planner(a0, a1) }
fn _655(a0: ha_core::partition::Partitions, a1: ha_core::group::Profile) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::profile(a0, a1) }
fn _656(a0: ha_core::partition::Partitions, a1: Duration, a2: ha_core::partition::DrainPolicy) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::drain(a0, a1, a2) }
fn _657(a0: ha_core::partition::Partitions) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::fenced(a0) }
fn _658(a0: ha_core::partition::Partitions, a1: Duration) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::keep_for(a0, a1) }
fn _659(a0: ha_core::partition::Partitions, a1: usize) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::min_members(a0, a1) }
fn _660(a0: ha_core::partition::Partitions, a1: Duration) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::replan_every(a0, a1) }
fn _661(a0: ha_core::partition::Partitions, a1: &str) -> Result<ha_core::partition::Partitions, ha_core::Error> { <ha_core::partition::Partitions>::replaces(a0, a1) }
fn _662(a0: &ha_core::partition::Partitions) -> &str { <ha_core::partition::Partitions>::name(a0) }
fn _663(a0: &ha_core::partition::Partitions) -> u32 { <ha_core::partition::Partitions>::count(a0) }
fn _664(a0: &ha_core::partition::Partitions) -> &ha_core::group::Group { <ha_core::partition::Partitions>::group(a0) }
fn _665(a0: &ha_core::partition::Partitions, a1: u32) -> impl Future<Output = Result<Option<ha_core::partition::Owner>, ha_core::Error>> + Send { <ha_core::partition::Partitions>::owner_of(a0, a1) }
fn _666(a0: &ha_core::partition::Partitions) -> impl Future<Output = Result<ha_core::partition::Layout, ha_core::Error>> + Send { <ha_core::partition::Partitions>::layout(a0) }
fn _667(a0: &ha_core::partition::Partitions) -> ha_core::partition::Layouts { <ha_core::partition::Partitions>::layouts(a0) }
fn _668(a0: &ha_core::partition::Partitions, a1: &[u8]) -> impl Future<Output = Result<Option<ha_core::group::Member>, ha_core::Error>> + Send { <ha_core::partition::Partitions>::route(a0, a1) }
fn _669() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::partition::Partitions>(); }

// ha_core::partition::planner::ByLoad
fn _670(a0: &ha_core::partition::planner::Loads) -> ha_core::partition::planner::ByLoad { <ha_core::partition::planner::ByLoad>::new(a0) }
fn _671(a0: ha_core::partition::planner::ByLoad, a1: f64) -> Result<ha_core::partition::planner::ByLoad, ha_core::Error> { <ha_core::partition::planner::ByLoad>::band(a0, a1) }
fn _672() { fn is<X: Clone + Debug + Send + Sync + ha_core::partition::planner::Planner + ?Sized>() {} is::<ha_core::partition::planner::ByLoad>(); }

// ha_core::partition::planner::HashRanges
fn _673(a0: impl IntoIterator<Item = impl Into<String>>) -> ha_core::partition::planner::HashRanges { <ha_core::partition::planner::HashRanges>::new(a0) }
fn _674() { fn is<X: Clone + Debug + Send + Sync + ha_core::partition::planner::Planner + ?Sized>() {} is::<ha_core::partition::planner::HashRanges>(); }

// ha_core::partition::planner::Loads
fn _675() -> ha_core::partition::planner::Loads { <ha_core::partition::planner::Loads>::new() }
fn _676(a0: &ha_core::partition::planner::Loads, a1: u32, a2: f64) -> Result<(), ha_core::Error> { <ha_core::partition::planner::Loads>::set(a0, a1, a2) }
fn _677() { fn is<X: Clone + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_core::partition::planner::Loads>(); }

// ha_core::partition::planner::Plan
fn _678(a0: Vec<Option<u32>>) -> ha_core::partition::planner::Plan { <ha_core::partition::planner::Plan>::new(a0) }
fn _679(a0: &ha_core::partition::planner::Plan) -> &[Option<u32>] { <ha_core::partition::planner::Plan>::owners(a0) }
fn _680(a0: &ha_core::partition::planner::Plan, a1: usize) -> &[u32] { <ha_core::partition::planner::Plan>::standbys_of(a0, a1) }
fn _681(a0: &ha_core::partition::planner::Plan) -> &[ha_core::partition::planner::Unplaced] { <ha_core::partition::planner::Plan>::unplaced(a0) }
fn _682(a0: &ha_core::partition::planner::Plan, a1: usize) -> Vec<u32> { <ha_core::partition::planner::Plan>::counts(a0, a1) }
fn _683(a0: &ha_core::partition::planner::Plan, a1: &ha_core::partition::planner::Problem) -> usize { <ha_core::partition::planner::Plan>::moves(a0, a1) }
fn _684() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::partition::planner::Plan>(); }

// ha_core::partition::planner::Planner
#[derive(Debug)]
struct Own685;
impl ha_core::partition::planner::Planner for Own685 {
    fn plan(self: &Self, _: &ha_core::partition::planner::Problem) -> ha_core::partition::planner::Plan { unimplemented!() }
}
fn _686(a0: &Own685, a1: &ha_core::partition::planner::Problem) -> ha_core::partition::planner::Plan { <Own685 as ha_core::partition::planner::Planner>::plan(a0, a1) }

// ha_core::partition::planner::Problem
fn _687(a0: Vec<ha_core::partition::planner::Seat>, a1: Vec<Option<u32>>) -> ha_core::partition::planner::Problem { <ha_core::partition::planner::Problem>::new(a0, a1) }
fn _688(a0: ha_core::partition::planner::Problem, a1: Vec<Vec<u32>>) -> ha_core::partition::planner::Problem { <ha_core::partition::planner::Problem>::with_standbys(a0, a1) }
fn _689(a0: &ha_core::partition::planner::Problem) -> &[ha_core::partition::planner::Seat] { <ha_core::partition::planner::Problem>::seats(a0) }
fn _690(a0: &ha_core::partition::planner::Problem) -> usize { <ha_core::partition::planner::Problem>::partitions(a0) }
fn _691(a0: &ha_core::partition::planner::Problem) -> &[Option<u32>] { <ha_core::partition::planner::Problem>::owners(a0) }
fn _692(a0: &ha_core::partition::planner::Problem, a1: usize) -> &[u32] { <ha_core::partition::planner::Problem>::standbys_of(a0, a1) }
fn _693() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::partition::planner::Problem>(); }

// ha_core::partition::planner::Rendezvous
fn _694() -> ha_core::partition::planner::Rendezvous { <ha_core::partition::planner::Rendezvous>::new() }
fn _695() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ha_core::partition::planner::Planner + ?Sized>() {} is::<ha_core::partition::planner::Rendezvous>(); }

// ha_core::partition::planner::Requirement
fn _696(a: &ha_core::partition::planner::Requirement) -> bool { matches!(a, ha_core::partition::planner::Requirement::Label { 0: _, 1: _, .. }) }
fn _697(a: &ha_core::partition::planner::Requirement) -> bool { matches!(a, ha_core::partition::planner::Requirement::Role { 0: _, .. }) }
fn _698(a: &ha_core::partition::planner::Requirement) -> bool { matches!(a, ha_core::partition::planner::Requirement::Zone { 0: _, .. }) }
fn _699(a: &ha_core::partition::planner::Requirement) -> bool { matches!(a, ha_core::partition::planner::Requirement::Node { 0: _, .. }) }
fn _700(a0: impl Into<String>, a1: impl Into<String>) -> ha_core::partition::planner::Requirement { <ha_core::partition::planner::Requirement>::label(a0, a1) }
fn _701(a0: &ha_core::partition::planner::Requirement, a1: &ha_core::partition::planner::Seat) -> bool { <ha_core::partition::planner::Requirement>::is_met_by(a0, a1) }
fn _702() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::partition::planner::Requirement>(); }

// ha_core::partition::planner::Seat
fn _703(a0: impl Into<String>) -> ha_core::partition::planner::Seat { <ha_core::partition::planner::Seat>::new(a0) }
fn _704(a0: ha_core::partition::planner::Seat, a1: u32) -> ha_core::partition::planner::Seat { <ha_core::partition::planner::Seat>::weight(a0, a1) }
fn _705(a0: ha_core::partition::planner::Seat, a1: impl Into<String>) -> ha_core::partition::planner::Seat { <ha_core::partition::planner::Seat>::zone(a0, a1) }
fn _706(a0: ha_core::partition::planner::Seat, a1: impl Into<String>) -> ha_core::partition::planner::Seat { <ha_core::partition::planner::Seat>::role(a0, a1) }
fn _707(a0: ha_core::partition::planner::Seat, a1: impl Into<String>, a2: impl Into<String>) -> ha_core::partition::planner::Seat { <ha_core::partition::planner::Seat>::label(a0, a1, a2) }
fn _708(a0: &ha_core::partition::planner::Seat) -> &str { <ha_core::partition::planner::Seat>::node(a0) }
fn _709(a0: &ha_core::partition::planner::Seat) -> Option<&str> { <ha_core::partition::planner::Seat>::zone_name(a0) }
fn _710() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::partition::planner::Seat>(); }

// ha_core::partition::planner::StaticMap
fn _711() -> ha_core::partition::planner::StaticMap { <ha_core::partition::planner::StaticMap>::new() }
fn _712(a0: ha_core::partition::planner::StaticMap, a1: u32, a2: impl Into<String>) -> ha_core::partition::planner::StaticMap { <ha_core::partition::planner::StaticMap>::put(a0, a1, a2) }
fn _713() { fn is<X: Clone + Debug + Default + Send + Sync + ha_core::partition::planner::Planner + ?Sized>() {} is::<ha_core::partition::planner::StaticMap>(); }

// ha_core::partition::planner::Sticky
fn _714() -> ha_core::partition::planner::Sticky { <ha_core::partition::planner::Sticky>::new() }
fn _715(a0: ha_core::partition::planner::Sticky, a1: Range<u32>, a2: ha_core::partition::planner::Requirement) -> ha_core::partition::planner::Sticky { <ha_core::partition::planner::Sticky>::require(a0, a1, a2) }
fn _716(a0: ha_core::partition::planner::Sticky, a1: usize) -> ha_core::partition::planner::Sticky { <ha_core::partition::planner::Sticky>::standbys(a0, a1) }
fn _717() { fn is<X: Clone + Debug + Default + Send + Sync + ha_core::partition::planner::Planner + ?Sized>() {} is::<ha_core::partition::planner::Sticky>(); }

// ha_core::partition::planner::Unplaced
fn _718(a: &ha_core::partition::planner::Unplaced) { let _: &u32 = &a.partition; }
fn _719(a: &ha_core::partition::planner::Unplaced) { let _: &&'static str = &a.reason; }
fn _720() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::partition::planner::Unplaced>(); }

// ha_core::probe::Answer
fn _721<B>(a0: &ha_core::probe::Answer<B>) -> u16 { <ha_core::probe::Answer<B>>::status(a0) }
fn _722<B>(a0: &ha_core::probe::Answer<B>) -> &B { <ha_core::probe::Answer<B>>::body(a0) }
fn _723<B: Serialize>(a0: &ha_core::probe::Answer<B>) -> String { <ha_core::probe::Answer<B>>::to_json(a0) }
fn _724<B: Clone>() { fn is<X: Clone + ?Sized>() {} is::<ha_core::probe::Answer<B>>(); }
fn _725<B: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::probe::Answer<B>>(); }
fn _726<B: Eq>() { fn is<X: Eq + ?Sized>() {} is::<ha_core::probe::Answer<B>>(); }
fn _727<B: PartialEq>() { fn is<X: PartialEq + ?Sized>() {} is::<ha_core::probe::Answer<B>>(); }
fn _728<B>() where B: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::probe::Answer<B>>(); }
fn _729<B>() where B: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::probe::Answer<B>>(); }

// ha_core::probe::HealthReport
fn _730(a: &ha_core::probe::HealthReport) { let _: &String = &a.node; }
fn _731(a: &ha_core::probe::HealthReport) { let _: &String = &a.namespace; }
fn _732(a: &ha_core::probe::HealthReport) { let _: &&'static str = &a.backend; }
fn _733(a: &ha_core::probe::HealthReport) { let _: &&'static str = &a.state; }
fn _734(a: &ha_core::probe::HealthReport) { let _: &Option<u64> = &a.remaining_ms; }
fn _735() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::probe::HealthReport>(); }

// ha_core::probe::LeaderReport
fn _736(a: &ha_core::probe::LeaderReport) { let _: &String = &a.node; }
fn _737(a: &ha_core::probe::LeaderReport) { let _: &&'static str = &a.state; }
fn _738(a: &ha_core::probe::LeaderReport) { let _: &Option<ha_core::election::Leader> = &a.leader; }
fn _739() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::probe::LeaderReport>(); }

// ha_core::probe::health
fn _740(a0: &ha_core::Coordinator) -> ha_core::probe::Answer<ha_core::probe::HealthReport> { ha_core::probe::health(a0) }

// ha_core::probe::leader
fn _741(a0: &ha_core::Coordinator, a1: &ha_core::election::Observer) -> ha_core::probe::Answer<ha_core::probe::LeaderReport> { ha_core::probe::leader(a0, a1) }

// ha_core::runtime::Backoff
fn _742(a0: Duration, a1: Duration) -> ha_core::runtime::Backoff { <ha_core::runtime::Backoff>::new(a0, a1) }
fn _743() -> ha_core::runtime::Backoff { <ha_core::runtime::Backoff>::urgent() }
fn _744() -> ha_core::runtime::Backoff { <ha_core::runtime::Backoff>::patient() }
fn _745(a0: &mut ha_core::runtime::Backoff, a1: u64) -> Duration { <ha_core::runtime::Backoff>::pause(a0, a1) }
fn _746(a0: &mut ha_core::runtime::Backoff, a1: &dyn ha_core::runtime::Runtime) -> impl Future<Output = ()> + Send { <ha_core::runtime::Backoff>::wait(a0, a1) }
fn _747() { fn is<X: Clone + Copy + Debug + Send + Sync + ?Sized>() {} is::<ha_core::runtime::Backoff>(); }

// ha_core::runtime::BoxFuture
use ha_core::runtime::BoxFuture as _748;

// ha_core::runtime::ForkGuard
fn _749() -> ha_core::runtime::ForkGuard { <ha_core::runtime::ForkGuard>::new() }
fn _750(a0: &ha_core::runtime::ForkGuard) -> bool { <ha_core::runtime::ForkGuard>::is_forked(a0) }
fn _751() { fn is<X: Clone + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_core::runtime::ForkGuard>(); }

// ha_core::runtime::Instant
fn _752(a0: Duration) -> ha_core::runtime::Instant { <ha_core::runtime::Instant>::from_start(a0) }
fn _753(a0: ha_core::runtime::Instant) -> Duration { <ha_core::runtime::Instant>::since_start(a0) }
fn _754(a0: ha_core::runtime::Instant, a1: ha_core::runtime::Instant) -> Duration { <ha_core::runtime::Instant>::saturating_since(a0, a1) }
fn _755() { fn is<X: Add<Duration> + Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sub<Duration> + Sync + ?Sized>() {} is::<ha_core::runtime::Instant>(); }

// ha_core::runtime::IoThread
fn _756() -> Result<ha_core::runtime::IoThread, ha_core::Error> { <ha_core::runtime::IoThread>::start() }
fn _757(a0: &ha_core::runtime::IoThread) { <ha_core::runtime::IoThread>::stop(a0) }
fn _758(a0: &ha_core::runtime::IoThread) -> ha_core::runtime::TokioRuntime { <ha_core::runtime::IoThread>::runtime(a0) }
fn _759() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::runtime::IoThread>(); }

// ha_core::runtime::LocalProcesses
fn _760() -> ha_core::runtime::LocalProcesses { <ha_core::runtime::LocalProcesses>::new() }
fn _761() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ha_core::runtime::Processes + ?Sized>() {} is::<ha_core::runtime::LocalProcesses>(); }

// ha_core::runtime::Process
fn _762(a: &ha_core::runtime::Process) { let _: &Option<String> = &a.machine; }
fn _763(a: &ha_core::runtime::Process) { let _: &Option<String> = &a.boot; }
fn _764(a: &ha_core::runtime::Process) { let _: &Option<String> = &a.pid_namespace; }
fn _765(a: &ha_core::runtime::Process) { let _: &Option<String> = &a.time_namespace; }
fn _766(a: &ha_core::runtime::Process) { let _: &Option<u32> = &a.pid; }
fn _767(a: &ha_core::runtime::Process) { let _: &Option<u64> = &a.started; }
fn _768() -> ha_core::runtime::Process { <ha_core::runtime::Process>::unknown() }
fn _769(a0: ha_core::runtime::Process, a1: impl Into<String>) -> ha_core::runtime::Process { <ha_core::runtime::Process>::on_machine(a0, a1) }
fn _770(a0: ha_core::runtime::Process, a1: impl Into<String>, a2: impl Into<String>) -> ha_core::runtime::Process { <ha_core::runtime::Process>::in_boot(a0, a1, a2) }
fn _771(a0: ha_core::runtime::Process, a1: u32, a2: u64) -> ha_core::runtime::Process { <ha_core::runtime::Process>::with_pid(a0, a1, a2) }
fn _772(a0: &ha_core::runtime::Process, a1: &ha_core::runtime::Process) -> bool { <ha_core::runtime::Process>::shares_pids_with(a0, a1) }
fn _773() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::runtime::Process>(); }
fn _774<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::runtime::Process>(); }

// ha_core::runtime::Processes
#[derive(Debug)]
struct Own775;
impl ha_core::runtime::Processes for Own775 {
    fn process(self: &Self) -> ha_core::runtime::Process { unimplemented!() }
    fn is_gone(self: &Self, _: &ha_core::runtime::Process) -> bool { unimplemented!() }
}
fn _776(a0: &Own775) -> ha_core::runtime::Process { <Own775 as ha_core::runtime::Processes>::process(a0) }
fn _777(a0: &Own775, a1: &ha_core::runtime::Process) -> bool { <Own775 as ha_core::runtime::Processes>::is_gone(a0, a1) }
fn _778(a0: &Own775, a1: u32) -> Option<ha_core::runtime::Process> { <Own775 as ha_core::runtime::Processes>::find(a0, a1) }

// ha_core::runtime::Runtime
#[derive(Debug)]
struct Own779;
impl ha_core::runtime::Runtime for Own779 {
    fn now(self: &Self) -> ha_core::runtime::Instant { unimplemented!() }
    fn wall_clock(self: &Self) -> Duration { unimplemented!() }
    fn sleep_until(self: &Self, _: ha_core::runtime::Instant) -> ha_core::runtime::BoxFuture<'static, ()> { unimplemented!() }
    fn spawn(self: &Self, _: &'static str, _: ha_core::runtime::BoxFuture<'static, ()>) { unimplemented!() }
    fn random(self: &Self) -> u64 { unimplemented!() }
}
fn _780(a0: &Own779) -> ha_core::runtime::Instant { <Own779 as ha_core::runtime::Runtime>::now(a0) }
fn _781(a0: &Own779) -> Duration { <Own779 as ha_core::runtime::Runtime>::wall_clock(a0) }
fn _782(a0: &Own779, a1: ha_core::runtime::Instant) -> ha_core::runtime::BoxFuture<'static, ()> { <Own779 as ha_core::runtime::Runtime>::sleep_until(a0, a1) }
fn _783(a0: &Own779, a1: &'static str, a2: ha_core::runtime::BoxFuture<'static, ()>) { <Own779 as ha_core::runtime::Runtime>::spawn(a0, a1, a2) }
fn _784(a0: &Own779) -> u64 { <Own779 as ha_core::runtime::Runtime>::random(a0) }
fn _785(a0: &Own779) -> Option<&Handle> { <Own779 as ha_core::runtime::Runtime>::tokio(a0) }

// ha_core::runtime::TokioRuntime
fn _786() -> Result<ha_core::runtime::TokioRuntime, ha_core::Error> { <ha_core::runtime::TokioRuntime>::current() }
fn _787() { fn is<X: Clone + Debug + Send + Sync + ha_core::runtime::Runtime + ?Sized>() {} is::<ha_core::runtime::TokioRuntime>(); }

// ha_core::runtime::within
async fn _788<T>(a0: &dyn ha_core::runtime::Runtime, a1: Duration, a2: impl Future<Output = T>) -> Option<T> { ha_core::runtime::within(a0, a1, a2).await }

// ha_core::setting::duration
fn _789(a0: &str) -> Result<Duration, ha_core::Error> { ha_core::setting::duration(a0) }

// ha_core::setting::password
fn _790(a0: &str) -> &str { ha_core::setting::password(a0) }

// ha_core::setting::trimmed
fn _791(a0: &str) -> &str { ha_core::setting::trimmed(a0) }

// ha_core::spi::Backend
#[derive(Debug)]
struct Own792;
impl ha_core::spi::Backend for Own792 {
    fn capabilities(self: &Self) -> &ha_core::spi::Capabilities { unimplemented!() }
    fn open_session<'life0, 'async_trait>(self: &'life0 Self, _: ha_core::spi::SessionRequest) -> Pin<Box<dyn Future<Output = Result<Arc<dyn ha_core::spi::Session>, ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { unimplemented!() }
}
fn _793(a0: &Own792) -> &ha_core::spi::Capabilities { <Own792 as ha_core::spi::Backend>::capabilities(a0) }
fn _794<'life0, 'async_trait>(a0: &'life0 Own792, a1: ha_core::spi::SessionRequest) -> Pin<Box<dyn Future<Output = Result<Arc<dyn ha_core::spi::Session>, ha_core::Error>> + Send + 'async_trait>> where Own792: 'async_trait, 'life0: 'async_trait { <Own792 as ha_core::spi::Backend>::open_session(a0, a1) }

// ha_core::spi::Capabilities
fn _795(a: &ha_core::spi::Capabilities) { let _: &&'static str = &a.backend; }
fn _796(a: &ha_core::spi::Capabilities) { let _: &ha_core::spi::Scope = &a.scope; }
fn _797(a: &ha_core::spi::Capabilities) { let _: &Duration = &a.ttl_min; }
fn _798(a: &ha_core::spi::Capabilities) { let _: &Duration = &a.ttl_max; }
fn _799(a: &ha_core::spi::Capabilities) { let _: &Duration = &a.ttl_step; }
fn _800(a: &ha_core::spi::Capabilities) { let _: &u32 = &a.validity_per_mille; }
fn _801(a: &ha_core::spi::Capabilities) { let _: &Duration = &a.expiry_slack; }
fn _802(a: &ha_core::spi::Capabilities) { let _: &usize = &a.operations_max; }
fn _803(a: &ha_core::spi::Capabilities) { let _: &usize = &a.value_bytes_max; }
fn _804(a: &ha_core::spi::Capabilities) { let _: &bool = &a.linearizable_reads; }
fn _805(a: &ha_core::spi::Capabilities) { let _: &bool = &a.survives_failover; }
fn _806(a: &ha_core::spi::Capabilities) { let _: &bool = &a.exclusive_in_failover; }
fn _807(a: &ha_core::spi::Capabilities) { let _: &bool = &a.sessions_outlive_discontinuity; }
fn _808(a: &ha_core::spi::Capabilities) { let _: &bool = &a.remembers_names; }
fn _809(a: &ha_core::spi::Capabilities) { let _: &bool = &a.ends_sessions; }
fn _810(a: &ha_core::spi::Capabilities) { let _: &bool = &a.lists_collections; }
fn _811(a: &ha_core::spi::Capabilities) { let _: &bool = &a.commits_inline; }
fn _812(a: &ha_core::spi::Capabilities) { let _: &bool = &a.watches_tell_values; }
fn _813(a: &ha_core::spi::Capabilities) { let _: &bool = &a.watches_tell_touches; }
fn _814(a: &ha_core::spi::Capabilities) { let _: &bool = &a.takes; }
fn _815(a: &ha_core::spi::Capabilities) { let _: &&'static str = &a.hold_advice; }
fn _816() { let _: usize = <ha_core::spi::Capabilities>::VALUE_BYTES; }
fn _817(a0: &'static str, a1: ha_core::spi::Scope) -> ha_core::spi::Capabilities { <ha_core::spi::Capabilities>::new(a0, a1) }
fn _818() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Capabilities>(); }

// ha_core::spi::Change
fn _819(a: &ha_core::spi::Change) -> bool { matches!(a, ha_core::spi::Change::Put { 0: _, .. }) }
fn _820(a: &ha_core::spi::Change) -> bool { matches!(a, ha_core::spi::Change::Removed { 0: _, .. }) }
fn _821(a: &ha_core::spi::Change) -> bool { matches!(a, ha_core::spi::Change::Touched { 0: _, .. }) }
fn _822() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Change>(); }

// ha_core::spi::Collection
fn _823() { let _: usize = <ha_core::spi::Collection>::MAX_SEGMENTS; }
fn _824(a0: &[&str]) -> Result<ha_core::spi::Collection, ha_core::Error> { <ha_core::spi::Collection>::parse(a0) }
fn _825(a0: &ha_core::spi::Collection) -> &[ha_core::spi::Name] { <ha_core::spi::Collection>::segments(a0) }
fn _826(a0: &ha_core::spi::Collection, a1: ha_core::spi::Name) -> ha_core::spi::Key { <ha_core::spi::Collection>::key(a0, a1) }
fn _827() { fn is<X: Clone + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_core::spi::Collection>(); }

// ha_core::spi::CollectionNames
fn _828(a0: Vec<ha_core::spi::Name>, a1: Option<ha_core::spi::Cursor>, a2: ha_core::spi::Revision, a3: ha_core::spi::Lineage) -> ha_core::spi::CollectionNames { <ha_core::spi::CollectionNames>::new(a0, a1, a2, a3) }
fn _829(a0: &ha_core::spi::CollectionPage, a1: impl IntoIterator<Item = ha_core::spi::Name>, a2: ha_core::spi::Revision, a3: ha_core::spi::Lineage) -> ha_core::spi::CollectionNames { <ha_core::spi::CollectionNames>::choose(a0, a1, a2, a3) }
fn _830(a0: &ha_core::spi::CollectionNames) -> &[ha_core::spi::Name] { <ha_core::spi::CollectionNames>::names(a0) }
fn _831(a0: ha_core::spi::CollectionNames) -> Vec<ha_core::spi::Name> { <ha_core::spi::CollectionNames>::into_names(a0) }
fn _832(a0: &ha_core::spi::CollectionNames) -> Option<&ha_core::spi::Cursor> { <ha_core::spi::CollectionNames>::next(a0) }
fn _833(a0: &ha_core::spi::CollectionNames) -> ha_core::spi::Revision { <ha_core::spi::CollectionNames>::revision(a0) }
fn _834(a0: &ha_core::spi::CollectionNames) -> ha_core::spi::Lineage { <ha_core::spi::CollectionNames>::lineage(a0) }
fn _835() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::CollectionNames>(); }

// ha_core::spi::CollectionPage
fn _836() { let _: usize = <ha_core::spi::CollectionPage>::MAX_LIMIT; }
fn _837(a0: &[&str], a1: usize) -> Result<ha_core::spi::CollectionPage, ha_core::Error> { <ha_core::spi::CollectionPage>::below(a0, a1) }
fn _838(a0: ha_core::spi::CollectionPage, a1: ha_core::spi::Cursor) -> ha_core::spi::CollectionPage { <ha_core::spi::CollectionPage>::from(a0, a1) }
fn _839(a0: &ha_core::spi::CollectionPage) -> &[ha_core::spi::Name] { <ha_core::spi::CollectionPage>::prefix(a0) }
fn _840(a0: &ha_core::spi::CollectionPage) -> Option<&ha_core::spi::Cursor> { <ha_core::spi::CollectionPage>::cursor(a0) }
fn _841(a0: &ha_core::spi::CollectionPage) -> usize { <ha_core::spi::CollectionPage>::limit(a0) }
fn _842<'a>(a0: &ha_core::spi::CollectionPage, a1: &'a [ha_core::spi::Name]) -> Option<&'a ha_core::spi::Name> { <ha_core::spi::CollectionPage>::following(a0, a1) }
fn _843() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::CollectionPage>(); }

// ha_core::spi::Committed
fn _844(a: &ha_core::spi::Committed) { let _: &ha_core::spi::Revision = &a.revision; }
fn _845(a: &ha_core::spi::Committed) { let _: &Vec<Option<ha_core::spi::Stamp>> = &a.stamps; }
fn _846(a: &ha_core::spi::Committed) { let _: &Vec<ha_core::spi::Listing> = &a.reads; }
fn _847(a: &ha_core::spi::Committed) { let _: &Vec<ha_core::spi::Operation> = &a.taken; }
fn _848(a: &ha_core::spi::Committed) { let _: &ha_core::spi::Lineage = &a.lineage; }
fn _849(a0: ha_core::spi::Revision, a1: Vec<Option<ha_core::spi::Stamp>>, a2: Vec<ha_core::spi::Listing>, a3: ha_core::spi::Lineage) -> ha_core::spi::Committed { <ha_core::spi::Committed>::new(a0, a1, a2, a3) }
fn _850(a0: ha_core::spi::Committed, a1: Vec<ha_core::spi::Operation>) -> ha_core::spi::Committed { <ha_core::spi::Committed>::with_taken(a0, a1) }
fn _851() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Committed>(); }

// ha_core::spi::Conflict
fn _852(a: &ha_core::spi::Conflict) { let _: &Vec<ha_core::spi::Key> = &a.keys; }
fn _853(a: &ha_core::spi::Conflict) { let _: &ha_core::spi::Lineage = &a.lineage; }
fn _854(a0: Vec<ha_core::spi::Key>, a1: ha_core::spi::Lineage) -> ha_core::spi::Conflict { <ha_core::spi::Conflict>::new(a0, a1) }
fn _855() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Conflict>(); }

// ha_core::spi::Cursor
fn _856() { let _: usize = <ha_core::spi::Cursor>::MAX_BYTES; }
fn _857(a0: impl Into<Bytes>) -> Result<ha_core::spi::Cursor, ha_core::Error> { <ha_core::spi::Cursor>::new(a0) }
fn _858(a0: &ha_core::spi::Cursor) -> &[u8] { <ha_core::spi::Cursor>::as_bytes(a0) }
fn _859() { fn is<X: Clone + Debug + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Cursor>(); }

// ha_core::spi::Entry
fn _860(a0: ha_core::spi::Stamp, a1: Bytes, a2: Option<ha_core::spi::SessionId>) -> ha_core::spi::Entry { <ha_core::spi::Entry>::new(a0, a1, a2) }
fn _861(a0: &ha_core::spi::Entry) -> &ha_core::spi::Stamp { <ha_core::spi::Entry>::stamp(a0) }
fn _862(a0: &ha_core::spi::Entry) -> &ha_core::spi::Key { <ha_core::spi::Entry>::key(a0) }
fn _863(a0: &ha_core::spi::Entry) -> ha_core::spi::Revision { <ha_core::spi::Entry>::created(a0) }
fn _864(a0: &ha_core::spi::Entry) -> &Bytes { <ha_core::spi::Entry>::value(a0) }
fn _865(a0: &ha_core::spi::Entry) -> Option<&ha_core::spi::SessionId> { <ha_core::spi::Entry>::owner(a0) }
fn _866() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Entry>(); }

// ha_core::spi::Guard
fn _867(a: &ha_core::spi::Guard) -> bool { matches!(a, ha_core::spi::Guard::Absent { 0: _, .. }) }
fn _868(a: &ha_core::spi::Guard) -> bool { matches!(a, ha_core::spi::Guard::Present { 0: _, .. }) }
fn _869(a: &ha_core::spi::Guard) -> bool { matches!(a, ha_core::spi::Guard::Unchanged { 0: _, .. }) }
fn _870(a: &ha_core::spi::Guard) -> bool { matches!(a, ha_core::spi::Guard::Held { 0: _, .. }) }
fn _871(a0: &ha_core::spi::Guard) -> &ha_core::spi::Key { <ha_core::spi::Guard>::key(a0) }
fn _872() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Guard>(); }

// ha_core::spi::Key
fn _873(a0: &ha_core::spi::Key) -> &ha_core::spi::Collection { <ha_core::spi::Key>::collection(a0) }
fn _874(a0: &ha_core::spi::Key) -> &ha_core::spi::Name { <ha_core::spi::Key>::name(a0) }
fn _875() { fn is<X: Clone + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_core::spi::Key>(); }

// ha_core::spi::Lineage
fn _876(a0: u64) -> ha_core::spi::Lineage { <ha_core::spi::Lineage>::new(a0) }
fn _877(a0: ha_core::spi::Lineage, a1: ha_core::runtime::Instant) -> ha_core::spi::Lineage { <ha_core::spi::Lineage>::held_until(a0, a1) }
fn _878(a0: &ha_core::spi::Lineage) -> u64 { <ha_core::spi::Lineage>::generation(a0) }
fn _879(a0: &ha_core::spi::Lineage, a1: &ha_core::spi::Txn) -> Result<(), ha_core::Error> { <ha_core::spi::Lineage>::admit(a0, a1) }
fn _880(a0: &ha_core::spi::Lineage) -> Option<ha_core::runtime::Instant> { <ha_core::spi::Lineage>::hold_until(a0) }
fn _881() { fn is<X: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Lineage>(); }

// ha_core::spi::Listing
fn _882(a0: Vec<ha_core::spi::Entry>, a1: bool, a2: ha_core::spi::Revision, a3: ha_core::spi::Lineage) -> ha_core::spi::Listing { <ha_core::spi::Listing>::new(a0, a1, a2, a3) }
fn _883(a0: &ha_core::spi::Listing) -> &[ha_core::spi::Entry] { <ha_core::spi::Listing>::entries(a0) }
fn _884(a0: ha_core::spi::Listing) -> Vec<ha_core::spi::Entry> { <ha_core::spi::Listing>::into_entries(a0) }
fn _885(a0: &ha_core::spi::Listing) -> bool { <ha_core::spi::Listing>::has_more(a0) }
fn _886(a0: &ha_core::spi::Listing) -> ha_core::spi::Revision { <ha_core::spi::Listing>::revision(a0) }
fn _887(a0: &ha_core::spi::Listing) -> ha_core::spi::Lineage { <ha_core::spi::Listing>::lineage(a0) }
fn _888() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Listing>(); }

// ha_core::spi::Name
fn _889() { let _: usize = <ha_core::spi::Name>::MAX_BYTES; }
fn _890() { let _: &'static str = <ha_core::spi::Name>::RESERVED_PREFIX; }
fn _891(a0: &str) -> Result<ha_core::spi::Name, ha_core::Error> { <ha_core::spi::Name>::parse(a0) }
fn _892(a0: &'static str, a1: &str) -> Result<ha_core::spi::Name, ha_core::Error> { <ha_core::spi::Name>::parse_user(a0, a1) }
fn _893(a0: &ha_core::spi::Name) -> &str { <ha_core::spi::Name>::as_str(a0) }
fn _894() { fn is<X: Clone + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_core::spi::Name>(); }

// ha_core::spi::Naming
fn _895(a: &ha_core::spi::Naming) -> bool { matches!(a, ha_core::spi::Naming::Unique { .. }) }
fn _896(a: &ha_core::spi::Naming) -> bool { matches!(a, ha_core::spi::Naming::Reusable { .. }) }
fn _897() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Naming>(); }

// ha_core::spi::Operation
fn _898(a: &ha_core::spi::Operation) -> bool { matches!(a, ha_core::spi::Operation::Create { key: _, value: _, owned: _, naming: _, .. }) }
fn _899(a: &ha_core::spi::Operation) -> bool { matches!(a, ha_core::spi::Operation::Update { stamp: _, value: _, .. }) }
fn _900(a: &ha_core::spi::Operation) -> bool { matches!(a, ha_core::spi::Operation::Delete { stamp: _, .. }) }
fn _901(a0: &ha_core::spi::Operation) -> &ha_core::spi::Key { <ha_core::spi::Operation>::key(a0) }
fn _902() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Operation>(); }

// ha_core::spi::Order
fn _903(a: &ha_core::spi::Order) -> bool { matches!(a, ha_core::spi::Order::Name { after: _, .. }) }
fn _904(a: &ha_core::spi::Order) -> bool { matches!(a, ha_core::spi::Order::Only { name: _, .. }) }
fn _905(a: &ha_core::spi::Order) -> bool { matches!(a, ha_core::spi::Order::Oldest { .. }) }
fn _906(a: &ha_core::spi::Order) -> bool { matches!(a, ha_core::spi::Order::Newest { up_to: _, .. }) }
fn _907() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Order>(); }

// ha_core::spi::Outcome
fn _908(a: &ha_core::spi::Outcome) -> bool { matches!(a, ha_core::spi::Outcome::Committed { 0: _, .. }) }
fn _909(a: &ha_core::spi::Outcome) -> bool { matches!(a, ha_core::spi::Outcome::Conflict { 0: _, .. }) }
fn _910(a0: &ha_core::spi::Outcome) -> ha_core::spi::Lineage { <ha_core::spi::Outcome>::lineage(a0) }
fn _911(a0: &ha_core::spi::Outcome) -> bool { <ha_core::spi::Outcome>::is_committed(a0) }
fn _912(a0: ha_core::spi::Outcome) -> Option<ha_core::spi::Committed> { <ha_core::spi::Outcome>::committed(a0) }
fn _913() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Outcome>(); }

// ha_core::spi::Page
fn _914() { let _: usize = <ha_core::spi::Page>::MAX_LIMIT; }
fn _915(a0: ha_core::spi::Order, a1: usize) -> ha_core::spi::Page { <ha_core::spi::Page>::new(a0, a1) }
fn _916(a0: usize) -> ha_core::spi::Page { <ha_core::spi::Page>::by_name(a0) }
fn _917(a0: ha_core::spi::Name, a1: usize) -> ha_core::spi::Page { <ha_core::spi::Page>::after(a0, a1) }
fn _918(a0: ha_core::spi::Name) -> ha_core::spi::Page { <ha_core::spi::Page>::only(a0) }
fn _919(a0: usize) -> ha_core::spi::Page { <ha_core::spi::Page>::oldest(a0) }
fn _920(a0: usize) -> ha_core::spi::Page { <ha_core::spi::Page>::newest(a0) }
fn _921(a0: ha_core::spi::Revision, a1: usize) -> ha_core::spi::Page { <ha_core::spi::Page>::newest_up_to(a0, a1) }
fn _922(a0: ha_core::spi::Page) -> ha_core::spi::Page { <ha_core::spi::Page>::relaxed(a0) }
fn _923(a0: &ha_core::spi::Page) -> bool { <ha_core::spi::Page>::is_relaxed(a0) }
fn _924(a0: &ha_core::spi::Page) -> &ha_core::spi::Order { <ha_core::spi::Page>::order(a0) }
fn _925(a0: &ha_core::spi::Page) -> usize { <ha_core::spi::Page>::limit(a0) }
fn _926() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Page>(); }

// ha_core::spi::ReadBack
fn _927(a: &ha_core::spi::ReadBack) { let _: &ha_core::spi::Collection = &a.collection; }
fn _928(a: &ha_core::spi::ReadBack) { let _: &ha_core::spi::Page = &a.page; }
fn _929() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::ReadBack>(); }

// ha_core::spi::Reads
#[derive(Debug)]
struct Own930;
impl ha_core::spi::Reads for Own930 {
    fn entry(self: &Self, _: &ha_core::spi::Collection, _: &ha_core::spi::Name) -> Option<&ha_core::spi::Entry> { unimplemented!() }
    fn page(self: &Self, _: &ha_core::spi::Collection, _: &ha_core::spi::Page) -> ha_core::spi::Listing { unimplemented!() }
}
fn _931<'s>(a0: &'s Own930, a1: &ha_core::spi::Collection, a2: &ha_core::spi::Name) -> Option<&'s ha_core::spi::Entry> { <Own930 as ha_core::spi::Reads>::entry(a0, a1, a2) }
fn _932(a0: &Own930, a1: &ha_core::spi::Collection, a2: &ha_core::spi::Page) -> ha_core::spi::Listing { <Own930 as ha_core::spi::Reads>::page(a0, a1, a2) }

// ha_core::spi::Renewal
fn _933(a: &ha_core::spi::Renewal) { let _: &ha_core::spi::Lineage = &a.lineage; }
fn _934(a0: ha_core::spi::Lineage) -> ha_core::spi::Renewal { <ha_core::spi::Renewal>::new(a0) }
fn _935() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Renewal>(); }

// ha_core::spi::Revision
fn _936(a0: u64) -> ha_core::spi::Revision { <ha_core::spi::Revision>::new(a0) }
fn _937(a0: ha_core::spi::Revision) -> u64 { <ha_core::spi::Revision>::as_u64(a0) }
fn _938() { fn is<X: Clone + Copy + Debug + Default + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_core::spi::Revision>(); }

// ha_core::spi::Scope
fn _939(a: &ha_core::spi::Scope) -> bool { matches!(a, ha_core::spi::Scope::Threads { .. }) }
fn _940(a: &ha_core::spi::Scope) -> bool { matches!(a, ha_core::spi::Scope::Processes { .. }) }
fn _941(a: &ha_core::spi::Scope) -> bool { matches!(a, ha_core::spi::Scope::Hosts { .. }) }
fn _942() { fn is<X: Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_core::spi::Scope>(); }

// ha_core::spi::Session
#[derive(Debug)]
struct Own943;
impl ha_core::spi::Session for Own943 {
    fn id(self: &Self) -> &ha_core::spi::SessionId { unimplemented!() }
    fn ttl(self: &Self) -> Option<Duration> { unimplemented!() }
    fn renew<'life0, 'async_trait>(self: &'life0 Self) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::Renewal, ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { unimplemented!() }
    fn commit<'life0, 'async_trait>(self: &'life0 Self, _: ha_core::spi::Txn) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::Outcome, ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { unimplemented!() }
    fn list<'life0, 'life1, 'async_trait>(self: &'life0 Self, _: &'life1 ha_core::spi::Collection, _: ha_core::spi::Page) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::Listing, ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { unimplemented!() }
    fn watch(self: &Self, _: ha_core::spi::WatchTarget) -> ha_core::spi::WatchStream { unimplemented!() }
    fn end<'life0, 'life1, 'async_trait>(self: &'life0 Self, _: &'life1 ha_core::spi::SessionId) -> Pin<Box<dyn Future<Output = Result<(), ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { unimplemented!() }
    fn close<'life0, 'async_trait>(self: &'life0 Self) -> Pin<Box<dyn Future<Output = Result<(), ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { unimplemented!() }
}
fn _944(a0: &Own943) -> &ha_core::spi::SessionId { <Own943 as ha_core::spi::Session>::id(a0) }
fn _945(a0: &Own943) -> Option<Duration> { <Own943 as ha_core::spi::Session>::ttl(a0) }
fn _946<'life0, 'async_trait>(a0: &'life0 Own943) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::Renewal, ha_core::Error>> + Send + 'async_trait>> where Own943: 'async_trait, 'life0: 'async_trait { <Own943 as ha_core::spi::Session>::renew(a0) }
fn _947<'life0, 'async_trait>(a0: &'life0 Own943, a1: ha_core::spi::Txn) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::Outcome, ha_core::Error>> + Send + 'async_trait>> where Own943: 'async_trait, 'life0: 'async_trait { <Own943 as ha_core::spi::Session>::commit(a0, a1) }
fn _948(a0: &Own943) -> u64 { <Own943 as ha_core::spi::Session>::doubts(a0) }
fn _949<'life0, 'life1, 'async_trait>(a0: &'life0 Own943, a1: &'life1 ha_core::spi::Collection, a2: ha_core::spi::Page) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::Listing, ha_core::Error>> + Send + 'async_trait>> where Own943: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { <Own943 as ha_core::spi::Session>::list(a0, a1, a2) }
fn _950<'life0, 'async_trait>(a0: &'life0 Own943, a1: ha_core::spi::CollectionPage) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::CollectionNames, ha_core::Error>> + Send + 'async_trait>> where Own943: 'async_trait, 'life0: 'async_trait { <Own943 as ha_core::spi::Session>::collections(a0, a1) }
fn _951(a0: &Own943, a1: ha_core::spi::WatchTarget) -> ha_core::spi::WatchStream { <Own943 as ha_core::spi::Session>::watch(a0, a1) }
fn _952<'life0, 'life1, 'async_trait>(a0: &'life0 Own943, a1: &'life1 ha_core::spi::SessionId) -> Pin<Box<dyn Future<Output = Result<(), ha_core::Error>> + Send + 'async_trait>> where Own943: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { <Own943 as ha_core::spi::Session>::end(a0, a1) }
fn _953<'life0, 'async_trait>(a0: &'life0 Own943) -> Pin<Box<dyn Future<Output = Result<(), ha_core::Error>> + Send + 'async_trait>> where Own943: 'async_trait, 'life0: 'async_trait { <Own943 as ha_core::spi::Session>::close(a0) }

// ha_core::spi::SessionId
fn _954() { let _: usize = <ha_core::spi::SessionId>::MAX_BYTES; }
fn _955(a0: &str) -> Result<ha_core::spi::SessionId, ha_core::Error> { <ha_core::spi::SessionId>::parse(a0) }
fn _956(a0: &ha_core::spi::SessionId) -> &str { <ha_core::spi::SessionId>::as_str(a0) }
fn _957() { fn is<X: Clone + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_core::spi::SessionId>(); }

// ha_core::spi::SessionRequest
fn _958(a: &ha_core::spi::SessionRequest) { let _: &ha_core::spi::Name = &a.namespace; }
fn _959(a: &ha_core::spi::SessionRequest) { let _: &ha_core::spi::Name = &a.node; }
fn _960(a: &ha_core::spi::SessionRequest) { let _: &Option<Duration> = &a.ttl; }
fn _961(a: &ha_core::spi::SessionRequest) { let _: &Arc<dyn ha_core::runtime::Runtime> = &a.runtime; }
fn _962(a: &ha_core::spi::SessionRequest) { let _: &Option<ha_core::runtime::Process> = &a.on_behalf_of; }
fn _963(a0: ha_core::spi::Name, a1: ha_core::spi::Name, a2: Arc<dyn ha_core::runtime::Runtime>) -> ha_core::spi::SessionRequest { <ha_core::spi::SessionRequest>::observer(a0, a1, a2) }
fn _964(a0: ha_core::spi::SessionRequest, a1: Duration) -> ha_core::spi::SessionRequest { <ha_core::spi::SessionRequest>::with_ttl(a0, a1) }
fn _965(a0: &ha_core::spi::SessionRequest, a1: ha_core::Error) { <ha_core::spi::SessionRequest>::attempt_failed(a0, a1) }
fn _966() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::spi::SessionRequest>(); }

// ha_core::spi::Stamp
fn _967(a0: ha_core::spi::Key, a1: ha_core::spi::Revision, a2: ha_core::spi::Revision, a3: Bytes) -> ha_core::spi::Stamp { <ha_core::spi::Stamp>::new(a0, a1, a2, a3) }
fn _968(a0: &ha_core::spi::Stamp) -> &ha_core::spi::Key { <ha_core::spi::Stamp>::key(a0) }
fn _969(a0: &ha_core::spi::Stamp) -> ha_core::spi::Revision { <ha_core::spi::Stamp>::created(a0) }
fn _970(a0: &ha_core::spi::Stamp) -> ha_core::spi::Revision { <ha_core::spi::Stamp>::modified(a0) }
fn _971(a0: &ha_core::spi::Stamp) -> &Bytes { <ha_core::spi::Stamp>::detail(a0) }
fn _972(a0: &ha_core::spi::Stamp, a1: &ha_core::spi::Stamp) -> bool { <ha_core::spi::Stamp>::is_same_incarnation(a0, a1) }
fn _973() { fn is<X: Clone + Debug + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Stamp>(); }

// ha_core::spi::Take
fn _974(a0: &ha_core::spi::Take, a1: &dyn ha_core::spi::Reads) -> Vec<ha_core::spi::Operation> { <ha_core::spi::Take>::plan(a0, a1) }
fn _975(a0: &ha_core::spi::Take) -> &ha_core::spi::Key { <ha_core::spi::Take>::record(a0) }
fn _976(a0: &ha_core::spi::Take) -> &[ha_core::spi::Collection] { <ha_core::spi::Take>::reads_from(a0) }
fn _977(a0: &ha_core::spi::Take) -> ha_core::spi::Wanted { <ha_core::spi::Take>::wanted(a0) }
fn _978(a0: &ha_core::spi::Take, a1: &[u8]) -> Vec<ha_core::spi::Key> { <ha_core::spi::Take>::named(a0, a1) }
fn _979() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Take>(); }

// ha_core::spi::Txn
fn _980(a0: &ha_core::spi::Txn, a1: &ha_core::spi::Capabilities) -> Result<(), ha_core::Error> { <ha_core::spi::Txn>::check(a0, a1) }
fn _981() -> ha_core::spi::Txn { <ha_core::spi::Txn>::new() }
fn _982(a0: ha_core::spi::Txn, a1: ha_core::spi::Guard) -> ha_core::spi::Txn { <ha_core::spi::Txn>::guard(a0, a1) }
fn _983(a0: ha_core::spi::Txn, a1: ha_core::spi::Key) -> ha_core::spi::Txn { <ha_core::spi::Txn>::absent(a0, a1) }
fn _984(a0: ha_core::spi::Txn, a1: ha_core::spi::Key) -> ha_core::spi::Txn { <ha_core::spi::Txn>::present(a0, a1) }
fn _985(a0: ha_core::spi::Txn, a1: ha_core::spi::Stamp) -> ha_core::spi::Txn { <ha_core::spi::Txn>::unchanged(a0, a1) }
fn _986(a0: ha_core::spi::Txn, a1: ha_core::spi::Stamp) -> ha_core::spi::Txn { <ha_core::spi::Txn>::held(a0, a1) }
fn _987(a0: ha_core::spi::Txn, a1: ha_core::spi::Operation) -> ha_core::spi::Txn { <ha_core::spi::Txn>::operation(a0, a1) }
fn _988(a0: ha_core::spi::Txn, a1: ha_core::spi::Key, a2: impl Into<Bytes>, a3: ha_core::spi::Naming) -> ha_core::spi::Txn { <ha_core::spi::Txn>::create_owned(a0, a1, a2, a3) }
fn _989(a0: ha_core::spi::Txn, a1: ha_core::spi::Key, a2: impl Into<Bytes>, a3: ha_core::spi::Naming) -> ha_core::spi::Txn { <ha_core::spi::Txn>::create_persistent(a0, a1, a2, a3) }
fn _990(a0: ha_core::spi::Txn, a1: ha_core::spi::Key, a2: impl Into<Bytes>) -> ha_core::spi::Txn { <ha_core::spi::Txn>::create(a0, a1, a2) }
fn _991(a0: ha_core::spi::Txn, a1: ha_core::spi::Stamp, a2: impl Into<Bytes>) -> ha_core::spi::Txn { <ha_core::spi::Txn>::update(a0, a1, a2) }
fn _992(a0: ha_core::spi::Txn, a1: ha_core::spi::Stamp) -> ha_core::spi::Txn { <ha_core::spi::Txn>::delete(a0, a1) }
fn _993(a0: ha_core::spi::Txn, a1: ha_core::spi::Collection, a2: ha_core::spi::Page) -> ha_core::spi::Txn { <ha_core::spi::Txn>::read_back(a0, a1, a2) }
fn _994(a0: ha_core::spi::Txn) -> ha_core::spi::Txn { <ha_core::spi::Txn>::granting(a0) }
fn _995(a0: ha_core::spi::Txn, a1: ha_core::spi::Lineage) -> ha_core::spi::Txn { <ha_core::spi::Txn>::asked_in(a0, a1) }
fn _996(a0: &ha_core::spi::Txn) -> Option<u64> { <ha_core::spi::Txn>::history(a0) }
fn _997(a0: ha_core::spi::Txn, a1: ha_core::spi::Take) -> ha_core::spi::Txn { <ha_core::spi::Txn>::take(a0, a1) }
fn _998(a0: &ha_core::spi::Txn) -> &[ha_core::spi::Guard] { <ha_core::spi::Txn>::guards(a0) }
fn _999(a0: &ha_core::spi::Txn) -> &[ha_core::spi::Operation] { <ha_core::spi::Txn>::operations(a0) }
fn _1000(a0: &ha_core::spi::Txn) -> &[ha_core::spi::ReadBack] { <ha_core::spi::Txn>::reads(a0) }
fn _1001(a0: &ha_core::spi::Txn) -> Option<&ha_core::spi::Take> { <ha_core::spi::Txn>::choice(a0) }
fn _1002(a0: &ha_core::spi::Txn) -> bool { <ha_core::spi::Txn>::is_granting(a0) }
fn _1003(a0: &ha_core::spi::Txn) -> bool { <ha_core::spi::Txn>::writes_persistent(a0) }
fn _1004() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Txn>(); }

// ha_core::spi::Visible
fn _1005<T>(a: &ha_core::spi::Visible<T>) { let _: &T = &a.0; }
fn _1006<T: Clone>() { fn is<X: Clone + ?Sized>() {} is::<ha_core::spi::Visible<T>>(); }
fn _1007<T: Copy>() { fn is<X: Copy + ?Sized>() {} is::<ha_core::spi::Visible<T>>(); }
fn _1008<T: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::spi::Visible<T>>(); }
fn _1009<T: Display>() { fn is<X: Display + ?Sized>() {} is::<ha_core::spi::Visible<T>>(); }
fn _1010<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::spi::Visible<T>>(); }
fn _1011<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::spi::Visible<T>>(); }

// ha_core::spi::Wanted
fn _1012(a: &ha_core::spi::Wanted) { let _: &ha_core::spi::Collection = &a.ready; }
fn _1013(a: &ha_core::spi::Wanted) { let _: &ha_core::spi::Collection = &a.later; }
fn _1014(a: &ha_core::spi::Wanted) { let _: &ha_core::spi::Collection = &a.items; }
fn _1015(a: &ha_core::spi::Wanted) { let _: &usize = &a.items_max; }
fn _1016(a: &ha_core::spi::Wanted) { let _: &usize = &a.operations_max; }
fn _1017(a: &ha_core::spi::Wanted) { let _: &usize = &a.bytes_max; }
fn _1018(a: &ha_core::spi::Wanted) { let _: &u64 = &a.now; }
fn _1019(a: &ha_core::spi::Wanted) { let _: &ha_core::spi::Stamp = &a.entry; }
fn _1020(a: &ha_core::spi::Wanted) { let _: &Option<Bytes> = &a.announcement; }
fn _1021(a: &ha_core::spi::Wanted) { let _: &ha_core::spi::Key = &a.tally; }
fn _1022(a: &ha_core::spi::Wanted) { let _: &Option<ha_core::spi::Stamp> = &a.tally_stamp; }
fn _1023(a: &ha_core::spi::Wanted) { let _: &[i64; 4] = &a.counts; }
fn _1024() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::spi::Wanted>(); }

// ha_core::spi::WatchEvent
fn _1025(a: &ha_core::spi::WatchEvent) -> bool { matches!(a, ha_core::spi::WatchEvent::Snapshot { entries: _, revision: _, lineage: _, .. }) }
fn _1026(a: &ha_core::spi::WatchEvent) -> bool { matches!(a, ha_core::spi::WatchEvent::Changed { changes: _, revision: _, lineage: _, .. }) }
fn _1027(a: &ha_core::spi::WatchEvent) -> bool { matches!(a, ha_core::spi::WatchEvent::Interrupted { .. }) }
fn _1028(a: &ha_core::spi::WatchEvent) -> bool { matches!(a, ha_core::spi::WatchEvent::Discontinuity { 0: _, .. }) }
fn _1029() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::WatchEvent>(); }

// ha_core::spi::WatchStream
fn _1030(a0: impl Stream<Item = ha_core::spi::WatchEvent> + Send + 'static) -> ha_core::spi::WatchStream { <ha_core::spi::WatchStream>::new(a0) }
fn _1031(a0: &mut ha_core::spi::WatchStream) -> impl Future<Output = Option<ha_core::spi::WatchEvent>> + Send { <ha_core::spi::WatchStream>::next(a0) }
fn _1032() { fn is<X: Debug + Send + Stream + ?Sized>() {} is::<ha_core::spi::WatchStream>(); }

// ha_core::spi::WatchTarget
fn _1033(a: &ha_core::spi::WatchTarget) -> bool { matches!(a, ha_core::spi::WatchTarget::Entry { 0: _, .. }) }
fn _1034(a: &ha_core::spi::WatchTarget) -> bool { matches!(a, ha_core::spi::WatchTarget::Touches { 0: _, .. }) }
fn _1035(a: &ha_core::spi::WatchTarget) -> bool { matches!(a, ha_core::spi::WatchTarget::Collection { 0: _, .. }) }
fn _1036() { fn is<X: Clone + Debug + Eq + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_core::spi::WatchTarget>(); }

// ha_core::steer::Action
fn _1037(a: &ha_core::steer::Action) -> bool { matches!(a, ha_core::steer::Action::HandOver { 0: _, .. }) }
fn _1038(a: &ha_core::steer::Action) -> bool { matches!(a, ha_core::steer::Action::LetGo { .. }) }
fn _1039(a: &ha_core::steer::Action) -> bool { matches!(a, ha_core::steer::Action::Drain { .. }) }
fn _1040(a: &ha_core::steer::Action) -> bool { matches!(a, ha_core::steer::Action::Pause { .. }) }
fn _1041(a: &ha_core::steer::Action) -> bool { matches!(a, ha_core::steer::Action::Confirm { .. }) }
fn _1042() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::steer::Action>(); }
fn _1043<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::steer::Action>(); }

// ha_core::steer::Answer
fn _1044(a: &ha_core::steer::Answer) -> bool { matches!(a, ha_core::steer::Answer::Done { .. }) }
fn _1045(a: &ha_core::steer::Answer) -> bool { matches!(a, ha_core::steer::Answer::Refused { 0: _, .. }) }
fn _1046(a: &ha_core::steer::Answer) -> bool { matches!(a, ha_core::steer::Answer::Unknown { 0: _, .. }) }
fn _1047() { fn is<X: Clone + Debug + Display + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::steer::Answer>(); }

// ha_core::steer::Steering
fn _1048(a0: ha_core::steer::Steering, a1: Duration) -> ha_core::steer::Steering { <ha_core::steer::Steering>::timeout(a0, a1) }
fn _1049(a0: ha_core::steer::Steering) -> ha_core::steer::Steering { <ha_core::steer::Steering>::even_if_absent(a0) }
fn _1050(a0: &ha_core::steer::Steering, a1: &str, a2: Option<&str>) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::hand_over(a0, a1, a2) }
fn _1051(a0: &ha_core::steer::Steering, a1: ha_core::inspect::Kind, a2: &str, a3: ha_core::Token) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::let_go(a0, a1, a2, a3) }
fn _1052(a0: &ha_core::steer::Steering, a1: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::drain(a0, a1) }
fn _1053(a0: &ha_core::steer::Steering, a1: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::undrain(a0, a1) }
fn _1054(a0: &ha_core::steer::Steering, a1: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::pause(a0, a1) }
fn _1055(a0: &ha_core::steer::Steering, a1: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::resume(a0, a1) }
fn _1056(a0: &ha_core::steer::Steering, a1: &str, a2: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::end_dead_node(a0, a1, a2) }
fn _1057() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::steer::Steering>(); }

// ha_core::steer::Wish
fn _1058(a: &ha_core::steer::Wish) { let _: &ha_core::steer::Action = &a.action; }
fn _1059(a: &ha_core::steer::Wish) { let _: &ha_core::inspect::Kind = &a.kind; }
fn _1060(a: &ha_core::steer::Wish) { let _: &String = &a.name; }
fn _1061(a: &ha_core::steer::Wish) { let _: &Option<String> = &a.of; }
fn _1062(a: &ha_core::steer::Wish) { let _: &String = &a.by; }
fn _1063(a: &ha_core::steer::Wish) { let _: &ha_core::Timestamp = &a.since; }
fn _1064() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::steer::Wish>(); }
fn _1065<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::steer::Wish>(); }

// ha_core::store::Document
fn _1066<T>(a0: &ha_core::store::Document<T>) -> &T { <ha_core::store::Document<T>>::value(a0) }
fn _1067<T>(a0: ha_core::store::Document<T>) -> T { <ha_core::store::Document<T>>::into_value(a0) }
fn _1068<T>(a0: &ha_core::store::Document<T>) -> &ha_core::spi::Stamp { <ha_core::store::Document<T>>::stamp(a0) }
fn _1069<T: Clone>() { fn is<X: Clone + ?Sized>() {} is::<ha_core::store::Document<T>>(); }
fn _1070<T: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::store::Document<T>>(); }
fn _1071<T: Eq>() { fn is<X: Eq + ?Sized>() {} is::<ha_core::store::Document<T>>(); }
fn _1072<T: PartialEq>() { fn is<X: PartialEq + ?Sized>() {} is::<ha_core::store::Document<T>>(); }
fn _1073<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::store::Document<T>>(); }
fn _1074<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::store::Document<T>>(); }

// ha_core::store::Documents
fn _1075<T>(a0: &ha_core::store::Documents<T>) -> &ha_core::store::Entries { <ha_core::store::Documents<T>>::entries(a0) }
async fn _1076<T: DeserializeOwned>(a0: &ha_core::store::Documents<T>, a1: &str) -> Result<Option<ha_core::store::Document<T>>, ha_core::Error> { <ha_core::store::Documents<T>>::get(a0, a1).await }
fn _1077<T: DeserializeOwned>(a0: &ha_core::store::Documents<T>, a1: &str) -> Result<ha_core::store::Follow<T>, ha_core::Error> { <ha_core::store::Documents<T>>::follow(a0, a1) }
fn _1078<T: DeserializeOwned>(a0: &ha_core::store::Documents<T>, a1: &ha_core::spi::Entry) -> Result<ha_core::store::Document<T>, ha_core::Error> { <ha_core::store::Documents<T>>::decode(a0, a1) }
fn _1079<T: Serialize>(a0: &ha_core::store::Documents<T>, a1: &T) -> Result<Bytes, ha_core::Error> { <ha_core::store::Documents<T>>::encode(a0, a1) }
async fn _1080<T: Serialize>(a0: &ha_core::store::Documents<T>, a1: &str, a2: &T) -> Result<ha_core::store::Written, ha_core::Error> { <ha_core::store::Documents<T>>::create(a0, a1, a2).await }
async fn _1081<T: Serialize>(a0: &ha_core::store::Documents<T>, a1: &ha_core::spi::Stamp, a2: &T) -> Result<ha_core::store::Written, ha_core::Error> { <ha_core::store::Documents<T>>::update(a0, a1, a2).await }
async fn _1082<T: Serialize + DeserializeOwned>(a0: &ha_core::store::Documents<T>, a1: &str, a2: impl FnMut(Option<T>) -> T) -> Result<ha_core::store::Document<T>, ha_core::Error> { <ha_core::store::Documents<T>>::modify(a0, a1, a2).await }
fn _1083<T>() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::store::Documents<T>>(); }

// ha_core::store::Entries
fn _1084(a0: &ha_core::store::Entries) -> &ha_core::spi::Collection { <ha_core::store::Entries>::collection(a0) }
fn _1085(a0: &ha_core::store::Entries) -> &ha_core::store::Store { <ha_core::store::Entries>::store(a0) }
fn _1086(a0: &ha_core::store::Entries, a1: &str) -> Result<ha_core::spi::Key, ha_core::Error> { <ha_core::store::Entries>::key(a0, a1) }
fn _1087(a0: &ha_core::store::Entries, a1: &str) -> impl Future<Output = Result<Option<ha_core::spi::Entry>, ha_core::Error>> + Send { <ha_core::store::Entries>::get(a0, a1) }
fn _1088(a0: &ha_core::store::Entries, a1: ha_core::spi::Page) -> impl Future<Output = Result<ha_core::spi::Listing, ha_core::Error>> + Send { <ha_core::store::Entries>::list(a0, a1) }
async fn _1089(a0: &ha_core::store::Entries, a1: &str, a2: impl Into<Bytes>) -> Result<ha_core::store::Written, ha_core::Error> { <ha_core::store::Entries>::create(a0, a1, a2).await }
async fn _1090(a0: &ha_core::store::Entries, a1: &ha_core::spi::Stamp, a2: impl Into<Bytes>) -> Result<ha_core::store::Written, ha_core::Error> { <ha_core::store::Entries>::update(a0, a1, a2).await }
fn _1091(a0: &ha_core::store::Entries, a1: &ha_core::spi::Stamp) -> impl Future<Output = Result<ha_core::store::Written<()>, ha_core::Error>> + Send { <ha_core::store::Entries>::delete(a0, a1) }
fn _1092(a0: &ha_core::store::Entries) -> ha_core::store::Watch { <ha_core::store::Entries>::watch(a0) }
fn _1093(a0: &ha_core::store::Entries, a1: &str) -> Result<ha_core::store::Watch, ha_core::Error> { <ha_core::store::Entries>::watch_entry(a0, a1) }
fn _1094() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::store::Entries>(); }

// ha_core::store::Follow
async fn _1095<T: DeserializeOwned>(a0: &mut ha_core::store::Follow<T>) -> Option<Result<Option<T>, ha_core::Error>> { <ha_core::store::Follow<T>>::next(a0).await }
fn _1096<T>() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::store::Follow<T>>(); }

// ha_core::store::Store
fn _1097(a0: &ha_core::store::Store, a1: &str) -> Result<ha_core::store::Entries, ha_core::Error> { <ha_core::store::Store>::collection(a0, a1) }
fn _1098<T>(a0: &ha_core::store::Store, a1: &str) -> Result<ha_core::store::Documents<T>, ha_core::Error> { <ha_core::store::Store>::documents(a0, a1) }
fn _1099(a0: &ha_core::store::Store, a1: ha_core::spi::Txn) -> impl Future<Output = Result<ha_core::spi::Outcome, ha_core::Error>> + Send { <ha_core::store::Store>::commit(a0, a1) }
fn _1100() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::store::Store>(); }

// ha_core::store::Watch
fn _1101(a0: &mut ha_core::store::Watch) -> impl Future<Output = Option<ha_core::spi::WatchEvent>> + Send { <ha_core::store::Watch>::next(a0) }
fn _1102() { fn is<X: Debug + Send + Stream + Sync + ?Sized>() {} is::<ha_core::store::Watch>(); }

// ha_core::store::Written
fn _1103<T>(a: &ha_core::store::Written<T>) -> bool { matches!(a, ha_core::store::Written::Done { 0: _, .. }) }
fn _1104<T>(a: &ha_core::store::Written<T>) -> bool { matches!(a, ha_core::store::Written::Conflict { .. }) }
fn _1105<T>(a0: ha_core::store::Written<T>) -> Option<T> { <ha_core::store::Written<T>>::done(a0) }
fn _1106<T>(a0: &ha_core::store::Written<T>) -> bool { <ha_core::store::Written<T>>::is_done(a0) }
fn _1107<T: Clone>() { fn is<X: Clone + ?Sized>() {} is::<ha_core::store::Written<T>>(); }
fn _1108<T: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::store::Written<T>>(); }
fn _1109<T: Eq>() { fn is<X: Eq + ?Sized>() {} is::<ha_core::store::Written<T>>(); }
fn _1110<T: PartialEq>() { fn is<X: PartialEq + ?Sized>() {} is::<ha_core::store::Written<T>>(); }
fn _1111<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::store::Written<T>>(); }
fn _1112<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::store::Written<T>>(); }

// ha_core::tls::TlsClient
fn _1113(a0: ha_core::tls::TlsClient, a1: Option<String>) -> ha_core::tls::TlsClient { <ha_core::tls::TlsClient>::domain(a0, a1) }
fn _1114(a0: ha_core::tls::TlsClient, a1: &[u8]) -> ha_core::tls::TlsClient { <ha_core::tls::TlsClient>::protocol(a0, a1) }
fn _1115(a0: &ha_core::tls::TlsClient, a1: &str, a2: TcpStream) -> impl Future<Output = io::Result<ha_core::tls::TlsStream>> + Send { <ha_core::tls::TlsClient>::connect(a0, a1, a2) }
fn _1116() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::tls::TlsClient>(); }

// ha_core::tls::TlsFiles
fn _1117(a: &ha_core::tls::TlsFiles) { let _: &Option<PathBuf> = &a.ca; }
fn _1118(a: &ha_core::tls::TlsFiles) { let _: &Option<PathBuf> = &a.certificate; }
fn _1119(a: &ha_core::tls::TlsFiles) { let _: &Option<PathBuf> = &a.key; }
fn _1120(a0: Option<PathBuf>, a1: Option<PathBuf>, a2: Option<PathBuf>) -> ha_core::tls::TlsFiles { <ha_core::tls::TlsFiles>::new(a0, a1, a2) }
fn _1121(a0: &ha_core::tls::TlsFiles, a1: &'static str) -> Result<ha_core::tls::TlsClient, ha_core::Error> { <ha_core::tls::TlsFiles>::load(a0, a1) }
fn _1122() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::tls::TlsFiles>(); }

// ha_core::tls::TlsStream
fn _1123() { fn is<X: AsyncRead + AsyncWrite + Debug + Send + Sync + ?Sized>() {} is::<ha_core::tls::TlsStream>(); }

// ha_core::work_set::Added
fn _1124(a: &ha_core::work_set::Added) -> bool { matches!(a, ha_core::work_set::Added::New { .. }) }
fn _1125(a: &ha_core::work_set::Added) -> bool { matches!(a, ha_core::work_set::Added::Known { 0: _, .. }) }
fn _1126(a0: &ha_core::work_set::Added) -> bool { <ha_core::work_set::Added>::is_new(a0) }
fn _1127() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Added>(); }

// ha_core::work_set::Claim
fn _1128<T>(a0: &ha_core::work_set::Claim<T>) -> &str { <ha_core::work_set::Claim<T>>::id(a0) }
fn _1129<T>(a0: &ha_core::work_set::Claim<T>) -> &T { <ha_core::work_set::Claim<T>>::item(a0) }
fn _1130<T>(a0: &ha_core::work_set::Claim<T>) -> u32 { <ha_core::work_set::Claim<T>>::attempt(a0) }
fn _1131<T>(a0: &ha_core::work_set::Claim<T>) -> u32 { <ha_core::work_set::Claim<T>>::failures(a0) }
fn _1132<T>(a0: &ha_core::work_set::Claim<T>) -> u32 { <ha_core::work_set::Claim<T>>::abandonments(a0) }
fn _1133<T>(a0: &ha_core::work_set::Claim<T>) -> ha_core::Grant { <ha_core::work_set::Claim<T>>::grant(a0) }
async fn _1134<T, R: Serialize + ?Sized>(a0: &ha_core::work_set::Claim<T>, a1: &R) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::Claim<T>>::complete(a0, a1).await }
async fn _1135<T>(a0: ha_core::work_set::Claim<T>, a1: impl Display) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::Claim<T>>::fail(a0, a1).await }
async fn _1136<T>(a0: ha_core::work_set::Claim<T>, a1: impl Display) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::Claim<T>>::bury(a0, a1).await }
async fn _1137<T>(a0: ha_core::work_set::Claim<T>) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::Claim<T>>::release(a0).await }
async fn _1138<T>(a0: &ha_core::work_set::Claim<T>, a1: Duration) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::Claim<T>>::extend(a0, a1).await }
fn _1139<T>() { fn is<X: Debug + Deref + ?Sized>() {} is::<ha_core::work_set::Claim<T>>(); }
fn _1140<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::work_set::Claim<T>>(); }
fn _1141<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::work_set::Claim<T>>(); }

// ha_core::work_set::Claims
async fn _1142<T: DeserializeOwned>(a0: &mut ha_core::work_set::Claims<T>) -> Result<ha_core::work_set::InFlight<T>, ha_core::Error> { <ha_core::work_set::Claims<T>>::next(a0).await }
fn _1143<T>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::work_set::Claims<T>>(); }
fn _1144<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::work_set::Claims<T>>(); }
fn _1145<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::work_set::Claims<T>>(); }

// ha_core::work_set::InFlight
fn _1146<T>(a0: ha_core::work_set::InFlight<T>) -> ha_core::work_set::Claim<T> { <ha_core::work_set::InFlight<T>>::into_claim(a0) }
fn _1147<T: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::work_set::InFlight<T>>(); }
fn _1148<T>() { fn is<X: Deref + ?Sized>() {} is::<ha_core::work_set::InFlight<T>>(); }
fn _1149<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::work_set::InFlight<T>>(); }
fn _1150<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::work_set::InFlight<T>>(); }

// ha_core::work_set::Item
fn _1151<T>(a0: impl Into<String>, a1: T) -> ha_core::work_set::Item<T> { <ha_core::work_set::Item<T>>::new(a0, a1) }
fn _1152<T>(a0: ha_core::work_set::Item<T>, a1: i8) -> ha_core::work_set::Item<T> { <ha_core::work_set::Item<T>>::priority(a0, a1) }
fn _1153<T>(a0: ha_core::work_set::Item<T>, a1: Duration) -> ha_core::work_set::Item<T> { <ha_core::work_set::Item<T>>::after(a0, a1) }
fn _1154<T>(a0: ha_core::work_set::Item<T>, a1: SystemTime) -> ha_core::work_set::Item<T> { <ha_core::work_set::Item<T>>::not_before(a0, a1) }
fn _1155<T: Clone>() { fn is<X: Clone + ?Sized>() {} is::<ha_core::work_set::Item<T>>(); }
fn _1156<T: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::work_set::Item<T>>(); }
fn _1157<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::work_set::Item<T>>(); }
fn _1158<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::work_set::Item<T>>(); }

// ha_core::work_set::Recorded
fn _1159<R: DeserializeOwned>(a0: &ha_core::work_set::Recorded) -> Result<R, ha_core::Error> { <ha_core::work_set::Recorded>::decode(a0) }
fn _1160(a0: &ha_core::work_set::Recorded) -> &Bytes { <ha_core::work_set::Recorded>::json(a0) }
fn _1161() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Recorded>(); }

// ha_core::work_set::Retention
fn _1162(a: &ha_core::work_set::Retention) { let _: &Duration = &a.time; }
fn _1163(a: &ha_core::work_set::Retention) { let _: &u64 = &a.count; }
fn _1164(a0: ha_core::work_set::Retention, a1: Duration) -> ha_core::work_set::Retention { <ha_core::work_set::Retention>::time(a0, a1) }
fn _1165(a0: ha_core::work_set::Retention, a1: u64) -> ha_core::work_set::Retention { <ha_core::work_set::Retention>::count(a0, a1) }
fn _1166() { fn is<X: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Retention>(); }

// ha_core::work_set::Retry
fn _1167(a: &ha_core::work_set::Retry) { let _: &u32 = &a.max_failures; }
fn _1168(a: &ha_core::work_set::Retry) { let _: &u32 = &a.max_abandons; }
fn _1169(a: &ha_core::work_set::Retry) { let _: &Duration = &a.backoff; }
fn _1170(a: &ha_core::work_set::Retry) { let _: &Duration = &a.backoff_max; }
fn _1171(a0: ha_core::work_set::Retry, a1: u32) -> ha_core::work_set::Retry { <ha_core::work_set::Retry>::max_failures(a0, a1) }
fn _1172(a0: ha_core::work_set::Retry, a1: u32) -> ha_core::work_set::Retry { <ha_core::work_set::Retry>::max_abandons(a0, a1) }
fn _1173(a0: ha_core::work_set::Retry, a1: Duration) -> ha_core::work_set::Retry { <ha_core::work_set::Retry>::backoff(a0, a1) }
fn _1174(a0: ha_core::work_set::Retry, a1: Duration) -> ha_core::work_set::Retry { <ha_core::work_set::Retry>::backoff_max(a0, a1) }
fn _1175() { fn is<X: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Retry>(); }

// ha_core::work_set::Seen
fn _1176<T>(a0: &ha_core::work_set::Seen<T>) -> &str { <ha_core::work_set::Seen<T>>::id(a0) }
fn _1177<T>(a0: &ha_core::work_set::Seen<T>) -> ha_core::work_set::Status { <ha_core::work_set::Seen<T>>::status(a0) }
fn _1178<T>(a0: &ha_core::work_set::Seen<T>) -> i8 { <ha_core::work_set::Seen<T>>::priority(a0) }
fn _1179<T>(a0: &ha_core::work_set::Seen<T>) -> u32 { <ha_core::work_set::Seen<T>>::attempts(a0) }
fn _1180<T>(a0: &ha_core::work_set::Seen<T>) -> u32 { <ha_core::work_set::Seen<T>>::failures(a0) }
fn _1181<T>(a0: &ha_core::work_set::Seen<T>) -> u32 { <ha_core::work_set::Seen<T>>::abandonments(a0) }
fn _1182<T>(a0: &ha_core::work_set::Seen<T>) -> &str { <ha_core::work_set::Seen<T>>::reason(a0) }
fn _1183<T: DeserializeOwned>(a0: &ha_core::work_set::Seen<T>) -> Result<Option<T>, ha_core::Error> { <ha_core::work_set::Seen<T>>::payload(a0) }
fn _1184<T>() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Seen<T>>(); }

// ha_core::work_set::Settled
fn _1185(a: &ha_core::work_set::Settled) -> bool { matches!(a, ha_core::work_set::Settled::Applied { .. }) }
fn _1186(a: &ha_core::work_set::Settled) -> bool { matches!(a, ha_core::work_set::Settled::Stale { .. }) }
fn _1187(a: &ha_core::work_set::Settled) -> bool { matches!(a, ha_core::work_set::Settled::AlreadyDone { 0: _, .. }) }
fn _1188(a0: &ha_core::work_set::Settled) -> bool { <ha_core::work_set::Settled>::is_applied(a0) }
fn _1189() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Settled>(); }

// ha_core::work_set::Slot
fn _1190(a0: &ha_core::work_set::Slot) -> u32 { <ha_core::work_set::Slot>::ordinal(a0) }
fn _1191(a0: &ha_core::work_set::Slot) -> ha_core::Grant { <ha_core::work_set::Slot>::grant(a0) }
fn _1192(a0: ha_core::work_set::Slot) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::work_set::Slot>::release(a0) }
fn _1193() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Slot>(); }

// ha_core::work_set::Slots
fn _1194() { let _: u32 = <ha_core::work_set::Slots>::MAX_COUNT; }
fn _1195(a0: ha_core::work_set::Slots, a1: &str) -> Result<ha_core::work_set::Slots, ha_core::Error> { <ha_core::work_set::Slots>::note(a0, a1) }
fn _1196(a0: &ha_core::work_set::Slots) -> &str { <ha_core::work_set::Slots>::name(a0) }
fn _1197(a0: &ha_core::work_set::Slots) -> u32 { <ha_core::work_set::Slots>::count(a0) }
fn _1198(a0: &ha_core::work_set::Slots) -> impl Future<Output = Result<ha_core::work_set::Slot, ha_core::Error>> + Send { <ha_core::work_set::Slots>::acquire(a0) }
fn _1199(a0: &ha_core::work_set::Slots) -> impl Future<Output = Result<Option<ha_core::work_set::Slot>, ha_core::Error>> + Send { <ha_core::work_set::Slots>::try_acquire(a0) }
fn _1200(a0: &ha_core::work_set::Slots, a1: u32) -> impl Future<Output = Result<Option<ha_core::inspect::Holder>, ha_core::Error>> + Send { <ha_core::work_set::Slots>::holder(a0, a1) }
fn _1201() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Slots>(); }

// ha_core::work_set::Stats
fn _1202(a: &ha_core::work_set::Stats) { let _: &u64 = &a.ready; }
fn _1203(a: &ha_core::work_set::Stats) { let _: &u64 = &a.claimed; }
fn _1204(a: &ha_core::work_set::Stats) { let _: &u64 = &a.done; }
fn _1205(a: &ha_core::work_set::Stats) { let _: &u64 = &a.dead; }
fn _1206(a0: &ha_core::work_set::Stats) -> bool { <ha_core::work_set::Stats>::is_drained(a0) }
fn _1207() { fn is<X: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::work_set::Stats>(); }

// ha_core::work_set::Status
fn _1208(a: &ha_core::work_set::Status) -> bool { matches!(a, ha_core::work_set::Status::Ready { .. }) }
fn _1209(a: &ha_core::work_set::Status) -> bool { matches!(a, ha_core::work_set::Status::Claimed { .. }) }
fn _1210(a: &ha_core::work_set::Status) -> bool { matches!(a, ha_core::work_set::Status::Done { 0: _, .. }) }
fn _1211(a: &ha_core::work_set::Status) -> bool { matches!(a, ha_core::work_set::Status::Dead { 0: _, .. }) }
fn _1212() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Status>(); }

// ha_core::work_set::WorkSet
async fn _1213<'a, T, R: Serialize + 'a>(a0: &ha_core::work_set::WorkSet<T>, a1: impl IntoIterator<Item = (&'a ha_core::work_set::Claim<T>, R)>) -> Vec<Result<ha_core::work_set::Settled, ha_core::Error>> where T: 'a { <ha_core::work_set::WorkSet<T>>::complete_all(a0, a1).await }
async fn _1214<'a, T>(a0: &ha_core::work_set::WorkSet<T>, a1: impl IntoIterator<Item = &'a ha_core::work_set::Claim<T>>, a2: Duration) -> Result<Vec<ha_core::work_set::Settled>, ha_core::Error> where T: 'a { <ha_core::work_set::WorkSet<T>>::extend_all(a0, a1, a2).await }
async fn _1215<T>(a0: &ha_core::work_set::WorkSet<T>, a1: &str) -> Result<Option<ha_core::work_set::Seen<T>>, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::get(a0, a1).await }
async fn _1216<T>(a0: &ha_core::work_set::WorkSet<T>) -> Result<ha_core::work_set::Stats, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::stats(a0).await }
async fn _1217<T>(a0: &ha_core::work_set::WorkSet<T>) -> Result<ha_core::work_set::Stats, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::wait_drained(a0).await }
async fn _1218<T>(a0: &ha_core::work_set::WorkSet<T>, a1: Option<&str>, a2: usize) -> Result<Vec<ha_core::work_set::Seen<T>>, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::dead_letters(a0, a1, a2).await }
fn _1219() { let _: usize = <ha_core::work_set::WorkSet<()>>::PAYLOAD_BYTES; }
fn _1220<T>(a0: ha_core::work_set::WorkSet<T>, a1: ha_core::work_set::Retry) -> ha_core::work_set::WorkSet<T> { <ha_core::work_set::WorkSet<T>>::retry(a0, a1) }
fn _1221<T>(a0: ha_core::work_set::WorkSet<T>, a1: ha_core::work_set::Retention) -> ha_core::work_set::WorkSet<T> { <ha_core::work_set::WorkSet<T>>::retention(a0, a1) }
fn _1222<T>(a0: ha_core::work_set::WorkSet<T>, a1: Duration) -> ha_core::work_set::WorkSet<T> { <ha_core::work_set::WorkSet<T>>::deadline(a0, a1) }
fn _1223<T>(a0: &ha_core::work_set::WorkSet<T>) -> &str { <ha_core::work_set::WorkSet<T>>::name(a0) }
async fn _1224<'a, T>(a0: &ha_core::work_set::WorkSet<T>, a1: impl IntoIterator<Item = &'a str>) -> Result<Vec<bool>, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::redrive(a0, a1).await }
async fn _1225<'a, T>(a0: &ha_core::work_set::WorkSet<T>, a1: impl IntoIterator<Item = &'a str>) -> Result<Vec<bool>, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::remove(a0, a1).await }
async fn _1226<T: Serialize>(a0: &ha_core::work_set::WorkSet<T>, a1: &str, a2: &T) -> Result<ha_core::work_set::Added, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::add(a0, a1, a2).await }
async fn _1227<T: Serialize>(a0: &ha_core::work_set::WorkSet<T>, a1: impl IntoIterator<Item = ha_core::work_set::Item<T>>) -> Result<Vec<ha_core::work_set::Added>, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::add_all(a0, a1).await }
async fn _1228<T: DeserializeOwned>(a0: &ha_core::work_set::WorkSet<T>, a1: usize) -> Result<Vec<ha_core::work_set::Claim<T>>, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::claim(a0, a1).await }
async fn _1229<T: DeserializeOwned>(a0: &ha_core::work_set::WorkSet<T>, a1: usize) -> Result<Vec<ha_core::work_set::Claim<T>>, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::next(a0, a1).await }
fn _1230<T: DeserializeOwned>(a0: &ha_core::work_set::WorkSet<T>, a1: usize) -> ha_core::work_set::Claims<T> { <ha_core::work_set::WorkSet<T>>::stream(a0, a1) }
fn _1231<T>() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::work_set::WorkSet<T>>(); }
}

#[cfg(feature = "etcd")]
mod ha_backend_etcd_items {
use super::*;

// ha_backend_etcd::EtcdBackend
fn _1(a0: ha_backend_etcd::EtcdConfig) -> ha_backend_etcd::EtcdBackend { <ha_backend_etcd::EtcdBackend>::new(a0) }
fn _2() { fn is<X: Clone + Debug + Send + Sync + ha_core::spi::Backend + ?Sized>() {} is::<ha_backend_etcd::EtcdBackend>(); }

// ha_backend_etcd::EtcdConfig
fn _3<E: Into<String>>(a0: impl IntoIterator<Item = E>) -> Result<ha_backend_etcd::EtcdConfig, ha_core::Error> { <ha_backend_etcd::EtcdConfig>::new(a0) }
fn _4(a0: &ha_core::StoreUrl) -> Result<ha_backend_etcd::EtcdConfig, ha_core::Error> { <ha_backend_etcd::EtcdConfig>::from_url(a0) }
fn _5(a0: ha_backend_etcd::EtcdConfig, a1: impl Into<String>) -> Result<ha_backend_etcd::EtcdConfig, ha_core::Error> { <ha_backend_etcd::EtcdConfig>::prefix(a0, a1) }
fn _6(a0: ha_backend_etcd::EtcdConfig, a1: Duration) -> Result<ha_backend_etcd::EtcdConfig, ha_core::Error> { <ha_backend_etcd::EtcdConfig>::timeout(a0, a1) }
fn _7(a0: ha_backend_etcd::EtcdConfig, a1: Duration) -> ha_backend_etcd::EtcdConfig { <ha_backend_etcd::EtcdConfig>::recovery_hold(a0, a1) }
fn _8(a0: ha_backend_etcd::EtcdConfig, a1: impl Into<String>, a2: ha_core::Secret) -> ha_backend_etcd::EtcdConfig { <ha_backend_etcd::EtcdConfig>::credentials(a0, a1, a2) }
fn _9(a0: ha_backend_etcd::EtcdConfig, a1: ha_backend_etcd::EtcdTls) -> Result<ha_backend_etcd::EtcdConfig, ha_core::Error> { <ha_backend_etcd::EtcdConfig>::tls(a0, a1) }
fn _10() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_backend_etcd::EtcdConfig>(); }

// ha_backend_etcd::EtcdTls
fn _11(a: &ha_backend_etcd::EtcdTls) { let _: &Option<PathBuf> = &a.ca; }
fn _12(a: &ha_backend_etcd::EtcdTls) { let _: &Option<PathBuf> = &a.certificate; }
fn _13(a: &ha_backend_etcd::EtcdTls) { let _: &Option<PathBuf> = &a.key; }
fn _14(a: &ha_backend_etcd::EtcdTls) { let _: &Option<String> = &a.domain; }
fn _15() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_backend_etcd::EtcdTls>(); }
}

#[cfg(feature = "local")]
mod ha_backend_local_items {
use super::*;

// ha_backend_local::Durability
fn _1(a: &ha_backend_local::Durability) -> bool { matches!(a, ha_backend_local::Durability::Normal { .. }) }
fn _2(a: &ha_backend_local::Durability) -> bool { matches!(a, ha_backend_local::Durability::Full { .. }) }
fn _3() { fn is<X: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_backend_local::Durability>(); }

// ha_backend_local::LocalBackend
fn _4(a0: ha_backend_local::LocalConfig) -> ha_backend_local::LocalBackend { <ha_backend_local::LocalBackend>::new(a0) }
fn _5(a0: &ha_backend_local::LocalBackend) -> Result<Option<u32>, ha_core::Error> { <ha_backend_local::LocalBackend>::writer(a0) }
fn _6() { fn is<X: Clone + Debug + Send + Sync + ha_core::spi::Backend + ?Sized>() {} is::<ha_backend_local::LocalBackend>(); }

// ha_backend_local::LocalConfig
fn _7(a0: impl Into<PathBuf>) -> ha_backend_local::LocalConfig { <ha_backend_local::LocalConfig>::new(a0) }
fn _8(a0: &ha_core::StoreUrl) -> Result<ha_backend_local::LocalConfig, ha_core::Error> { <ha_backend_local::LocalConfig>::from_url(a0) }
fn _9(a0: ha_backend_local::LocalConfig, a1: Duration) -> Result<ha_backend_local::LocalConfig, ha_core::Error> { <ha_backend_local::LocalConfig>::timeout(a0, a1) }
fn _10(a0: ha_backend_local::LocalConfig, a1: ha_backend_local::Durability) -> ha_backend_local::LocalConfig { <ha_backend_local::LocalConfig>::durability(a0, a1) }
fn _11() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_backend_local::LocalConfig>(); }
}

#[cfg(feature = "redis")]
mod ha_backend_redis_items {
use super::*;

// ha_backend_redis::Acks
fn _1(a: &ha_backend_redis::Acks) -> bool { matches!(a, ha_backend_redis::Acks::None { .. }) }
fn _2(a: &ha_backend_redis::Acks) -> bool { matches!(a, ha_backend_redis::Acks::AtLeast { 0: _, .. }) }
fn _3(a: &ha_backend_redis::Acks) -> bool { matches!(a, ha_backend_redis::Acks::All { .. }) }
fn _4() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_backend_redis::Acks>(); }

// ha_backend_redis::RedisBackend
fn _5(a0: ha_backend_redis::RedisConfig) -> ha_backend_redis::RedisBackend { <ha_backend_redis::RedisBackend>::new(a0) }
fn _6() { fn is<X: Clone + Debug + Send + Sync + ha_core::spi::Backend + ?Sized>() {} is::<ha_backend_redis::RedisBackend>(); }

// ha_backend_redis::RedisConfig
fn _7(a0: impl Into<String>, a1: u16) -> ha_backend_redis::RedisConfig { <ha_backend_redis::RedisConfig>::new(a0, a1) }
fn _8(a0: impl Into<PathBuf>) -> ha_backend_redis::RedisConfig { <ha_backend_redis::RedisConfig>::socket(a0) }
fn _9<H: Into<String>>(a0: impl IntoIterator<Item = (H, u16)>, a1: impl Into<String>) -> Result<ha_backend_redis::RedisConfig, ha_core::Error> { <ha_backend_redis::RedisConfig>::sentinel(a0, a1) }
fn _10<H: Into<String>>(a0: impl IntoIterator<Item = (H, u16)>) -> Result<ha_backend_redis::RedisConfig, ha_core::Error> { <ha_backend_redis::RedisConfig>::cluster(a0) }
fn _11(a0: ha_backend_redis::RedisConfig, a1: Option<&str>, a2: ha_core::Secret) -> ha_backend_redis::RedisConfig { <ha_backend_redis::RedisConfig>::credentials(a0, a1, a2) }
fn _12(a0: ha_backend_redis::RedisConfig, a1: Option<&str>, a2: ha_core::Secret) -> Result<ha_backend_redis::RedisConfig, ha_core::Error> { <ha_backend_redis::RedisConfig>::sentinel_credentials(a0, a1, a2) }
fn _13(a0: ha_backend_redis::RedisConfig, a1: u16) -> Result<ha_backend_redis::RedisConfig, ha_core::Error> { <ha_backend_redis::RedisConfig>::database(a0, a1) }
fn _14(a0: ha_backend_redis::RedisConfig, a1: ha_backend_redis::Acks) -> Result<ha_backend_redis::RedisConfig, ha_core::Error> { <ha_backend_redis::RedisConfig>::acks(a0, a1) }
fn _15(a0: ha_backend_redis::RedisConfig, a1: impl Into<String>) -> Result<ha_backend_redis::RedisConfig, ha_core::Error> { <ha_backend_redis::RedisConfig>::prefix(a0, a1) }
fn _16(a0: ha_backend_redis::RedisConfig, a1: Duration) -> Result<ha_backend_redis::RedisConfig, ha_core::Error> { <ha_backend_redis::RedisConfig>::timeout(a0, a1) }
fn _17(a0: ha_backend_redis::RedisConfig, a1: Duration) -> ha_backend_redis::RedisConfig { <ha_backend_redis::RedisConfig>::recovery_hold(a0, a1) }
fn _18(a0: ha_backend_redis::RedisConfig) -> ha_backend_redis::RedisConfig { <ha_backend_redis::RedisConfig>::trust_first_use(a0) }
fn _19(a0: ha_backend_redis::RedisConfig) -> ha_backend_redis::RedisConfig { <ha_backend_redis::RedisConfig>::accept_eviction(a0) }
fn _20(a0: ha_backend_redis::RedisConfig, a1: ha_backend_redis::RedisTls) -> Result<ha_backend_redis::RedisConfig, ha_core::Error> { <ha_backend_redis::RedisConfig>::tls(a0, a1) }
fn _21(a0: &ha_core::StoreUrl) -> Result<ha_backend_redis::RedisConfig, ha_core::Error> { <ha_backend_redis::RedisConfig>::from_url(a0) }
fn _22() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_backend_redis::RedisConfig>(); }

// ha_backend_redis::RedisTls
fn _23(a: &ha_backend_redis::RedisTls) { let _: &Option<PathBuf> = &a.ca; }
fn _24(a: &ha_backend_redis::RedisTls) { let _: &Option<PathBuf> = &a.certificate; }
fn _25(a: &ha_backend_redis::RedisTls) { let _: &Option<PathBuf> = &a.key; }
fn _26(a: &ha_backend_redis::RedisTls) { let _: &Option<String> = &a.domain; }
fn _27() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_backend_redis::RedisTls>(); }
}

#[cfg(feature = "zk")]
mod ha_backend_zk_items {
use super::*;

// ha_backend_zk::ZkBackend
fn _1(a0: ha_backend_zk::ZkConfig) -> ha_backend_zk::ZkBackend { <ha_backend_zk::ZkBackend>::new(a0) }
fn _2() { fn is<X: Clone + Debug + Send + Sync + ha_core::spi::Backend + ?Sized>() {} is::<ha_backend_zk::ZkBackend>(); }

// ha_backend_zk::ZkConfig
fn _3<S: Into<String>>(a0: impl IntoIterator<Item = S>) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::new(a0) }
fn _4(a0: &ha_core::StoreUrl) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::from_url(a0) }
fn _5(a0: ha_backend_zk::ZkConfig, a1: impl Into<String>) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::chroot(a0, a1) }
fn _6(a0: ha_backend_zk::ZkConfig, a1: Duration) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::timeout(a0, a1) }
fn _7(a0: ha_backend_zk::ZkConfig, a1: Duration) -> ha_backend_zk::ZkConfig { <ha_backend_zk::ZkConfig>::recovery_hold(a0, a1) }
fn _8(a0: ha_backend_zk::ZkConfig, a1: impl Into<String>, a2: ha_core::Secret) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::digest(a0, a1, a2) }
fn _9(a0: ha_backend_zk::ZkConfig, a1: impl Into<String>, a2: ha_core::Secret) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::sasl(a0, a1, a2) }
fn _10(a0: ha_backend_zk::ZkConfig) -> ha_backend_zk::ZkConfig { <ha_backend_zk::ZkConfig>::open_to_everybody(a0) }
fn _11(a0: ha_backend_zk::ZkConfig, a1: ha_backend_zk::ZkTls) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::tls(a0, a1) }
fn _12() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_backend_zk::ZkConfig>(); }

// ha_backend_zk::ZkTls
fn _13(a: &ha_backend_zk::ZkTls) { let _: &Option<PathBuf> = &a.ca; }
fn _14(a: &ha_backend_zk::ZkTls) { let _: &Option<PathBuf> = &a.certificate; }
fn _15(a: &ha_backend_zk::ZkTls) { let _: &Option<PathBuf> = &a.key; }
fn _16(a0: impl Into<PathBuf>) -> ha_backend_zk::ZkTls { <ha_backend_zk::ZkTls>::new(a0) }
fn _17(a0: ha_backend_zk::ZkTls, a1: impl Into<PathBuf>, a2: impl Into<PathBuf>) -> ha_backend_zk::ZkTls { <ha_backend_zk::ZkTls>::identity(a0, a1, a2) }
fn _18() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_backend_zk::ZkTls>(); }
}

mod ha_conformance_items {
use super::*;

// ha_conformance::Case
fn _1(a: &ha_conformance::Case) { let _: &&'static str = &a.name; }
fn _2(a: &ha_conformance::Case) { let _: &&'static str = &a.guarantee; }
fn _3(a: &ha_conformance::Case) { let _: &&'static [ha_conformance::Need] = &a.needs; }
fn _4(a: &ha_conformance::Case) { let _: &fn(ha_conformance::Context) -> ha_conformance::CaseFuture = &a.run; }
fn _5(a0: &ha_conformance::Case, a1: &ha_core::spi::Capabilities, a2: Option<&dyn ha_conformance::Faults>) -> Option<String> { <ha_conformance::Case>::unmet(a0, a1, a2) }
fn _6() { fn is<X: Clone + Copy + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::Case>(); }

// ha_conformance::CaseFuture
use ha_conformance::CaseFuture as _7;

// ha_conformance::CommitFault
fn _8(a: &ha_conformance::CommitFault) -> bool { matches!(a, ha_conformance::CommitFault::Pass { .. }) }
fn _9(a: &ha_conformance::CommitFault) -> bool { matches!(a, ha_conformance::CommitFault::LoseRequest { .. }) }
fn _10(a: &ha_conformance::CommitFault) -> bool { matches!(a, ha_conformance::CommitFault::LoseReply { .. }) }
fn _11(a: &ha_conformance::CommitFault) -> bool { matches!(a, ha_conformance::CommitFault::Delay { 0: _, .. }) }
fn _12() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::CommitFault>(); }

// ha_conformance::Context
fn _13(a0: &ha_conformance::Context) -> Duration { <ha_conformance::Context>::ttl(a0) }
fn _14(a0: &ha_conformance::Context) -> Duration { <ha_conformance::Context>::margin(a0) }
fn _15(a0: &ha_conformance::Context) -> &ha_core::spi::Name { <ha_conformance::Context>::namespace(a0) }
fn _16(a0: &ha_conformance::Context) -> (ha_core::spi::Name, Arc<dyn ha_core::spi::Backend>) { <ha_conformance::Context>::connect(a0) }
fn _17(a0: &ha_conformance::Context, a1: &str) -> Arc<dyn ha_core::spi::Backend> { <ha_conformance::Context>::connect_as(a0, a1) }
fn _18(a0: &ha_conformance::Context, a1: &str) -> ha_core::spi::SessionRequest { <ha_conformance::Context>::request(a0, a1) }
fn _19(a0: &ha_conformance::Context) -> impl Future<Output = Arc<dyn ha_core::spi::Session>> + Send { <ha_conformance::Context>::session(a0) }
fn _20(a0: &ha_conformance::Context, a1: &str) -> impl Future<Output = Arc<dyn ha_core::spi::Session>> + Send { <ha_conformance::Context>::session_of(a0, a1) }
fn _21(a0: &ha_conformance::Context, a1: &dyn ha_core::spi::Backend) -> Duration { <ha_conformance::Context>::calm_ttl(a0, a1) }
fn _22(a0: &ha_conformance::Context) -> impl Future<Output = Arc<dyn ha_core::spi::Session>> + Send { <ha_conformance::Context>::mortal_session(a0) }
fn _23(a0: &ha_conformance::Context) -> impl Future<Output = Arc<dyn ha_core::spi::Session>> + Send { <ha_conformance::Context>::observer(a0) }
fn _24(a0: &ha_conformance::Context, a1: &dyn ha_core::spi::Backend, a2: ha_core::spi::SessionRequest) -> impl Future<Output = Arc<dyn ha_core::spi::Session>> + Send { <ha_conformance::Context>::open(a0, a1, a2) }
fn _25(a0: &ha_conformance::Context, a1: &str) -> ha_core::spi::Collection { <ha_conformance::Context>::collection(a0, a1) }
fn _26(a0: &ha_conformance::Context, a1: &str, a2: &str) -> ha_core::spi::Key { <ha_conformance::Context>::key(a0, a1, a2) }
fn _27(a0: &ha_conformance::Context) -> Arc<dyn ha_conformance::Faults> { <ha_conformance::Context>::faults(a0) }
fn _28(a0: &ha_conformance::Context, a1: ha_conformance::Fault) -> impl Future<Output = ()> + Send { <ha_conformance::Context>::inject(a0, a1) }
async fn _29(a0: &ha_conformance::Context, a1: &str, a2: u32, a3: impl AsyncFnMut() -> bool) { <ha_conformance::Context>::until(a0, a1, a2, a3).await }
async fn _30<T: PartialEq>(a0: &ha_conformance::Context, a1: &str, a2: impl FnMut() -> T) -> T { <ha_conformance::Context>::settled(a0, a1, a2).await }
async fn _31<T>(a0: &ha_conformance::Context, a1: &str, a2: u32, a3: impl Future<Output = T>) -> T { <ha_conformance::Context>::within(a0, a1, a2, a3).await }
async fn _32<T: Debug>(a0: &ha_conformance::Context, a1: &str, a2: Duration, a3: impl Future<Output = T>) { <ha_conformance::Context>::not_within(a0, a1, a2, a3).await }
fn _33(a0: &ha_conformance::Context, a1: &str) -> impl Future<Output = ha_core::Coordinator> + Send { <ha_conformance::Context>::node(a0, a1) }
fn _34(a0: &ha_conformance::Context, a1: &str) -> impl Future<Output = ha_core::Coordinator> + Send { <ha_conformance::Context>::mortal_node(a0, a1) }
fn _35(a0: &ha_conformance::Context, a1: &str) -> impl Future<Output = (ha_core::Coordinator, ha_core::runtime::IoThread)> + Send { <ha_conformance::Context>::doomed_node(a0, a1) }
fn _36(a0: &ha_conformance::Context, a1: &str) -> ha_core::CoordinatorBuilder { <ha_conformance::Context>::builder(a0, a1) }
fn _37(a0: &ha_conformance::Context, a1: Arc<dyn ha_core::spi::Backend>, a2: &str) -> ha_core::CoordinatorBuilder { <ha_conformance::Context>::builder_on(a0, a1, a2) }
fn _38() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::Context>(); }

// ha_conformance::Fault
fn _39(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::Commits { 0: _, 1: _, .. }) }
fn _40(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::Cut { 0: _, .. }) }
fn _41(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::CutReplies { 0: _, .. }) }
fn _42(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::Heal { 0: _, .. }) }
fn _43(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::Slow { 0: _, 1: _, .. }) }
fn _44(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::FailRenewals { 0: _, .. }) }
fn _45(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::YieldAlways { 0: _, .. }) }
fn _46(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::InterruptWatches { 0: _, .. }) }
fn _47(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::Expire { 0: _, .. }) }
fn _48(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::Delete { 0: _, 1: _, .. }) }
fn _49(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::Record { .. }) }
fn _50(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::Forget { 0: _, .. }) }
fn _51(a0: &ha_conformance::Fault) -> Option<ha_conformance::FaultKind> { <ha_conformance::Fault>::kind(a0) }
fn _52() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::Fault>(); }

// ha_conformance::FaultKind
fn _53(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::Commits { .. }) }
fn _54(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::Cut { .. }) }
fn _55(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::CutReplies { .. }) }
fn _56(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::Slow { .. }) }
fn _57(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::FailRenewals { .. }) }
fn _58(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::YieldAlways { .. }) }
fn _59(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::InterruptWatches { .. }) }
fn _60(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::Expire { .. }) }
fn _61(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::Delete { .. }) }
fn _62(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::Forget { .. }) }
fn _63(a0: ha_conformance::FaultKind) -> bool { <ha_conformance::FaultKind>::is_on_the_way(a0) }
fn _64() { fn is<X: Clone + Copy + Debug + Display + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::FaultKind>(); }

// ha_conformance::Faults
#[derive(Debug)]
struct Own65;
impl ha_conformance::Faults for Own65 {
    fn offers(self: &Self, _: ha_conformance::FaultKind) -> bool { unimplemented!() }
    fn inject<'life0, 'async_trait>(self: &'life0 Self, _: ha_conformance::Fault) -> Pin<Box<dyn Future<Output = ()> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { unimplemented!() }
}
fn _66(a0: &Own65, a1: ha_conformance::FaultKind) -> bool { <Own65 as ha_conformance::Faults>::offers(a0, a1) }
fn _67<'life0, 'async_trait>(a0: &'life0 Own65, a1: ha_conformance::Fault) -> Pin<Box<dyn Future<Output = ()> + Send + 'async_trait>> where Own65: 'async_trait, 'life0: 'async_trait { <Own65 as ha_conformance::Faults>::inject(a0, a1) }

// ha_conformance::Harness
#[derive(Debug)]
struct Own68;
impl ha_conformance::Harness for Own68 {
    fn name(self: &Self) -> &str { unimplemented!() }
    fn store(self: &Self) -> Result<Arc<dyn ha_conformance::Store>, ha_conformance::Missing> { unimplemented!() }
    fn ttl(self: &Self) -> Duration { unimplemented!() }
}
fn _69(a0: &Own68) -> &str { <Own68 as ha_conformance::Harness>::name(a0) }
fn _70(a0: &Own68) -> Result<Arc<dyn ha_conformance::Store>, ha_conformance::Missing> { <Own68 as ha_conformance::Harness>::store(a0) }
fn _71(a0: &Own68) -> Duration { <Own68 as ha_conformance::Harness>::ttl(a0) }
fn _72(a0: &Own68) -> Duration { <Own68 as ha_conformance::Harness>::margin(a0) }
fn _73(a0: &Own68) -> Duration { <Own68 as ha_conformance::Harness>::bound(a0) }

// ha_conformance::MemoryHarness
fn _74() -> ha_conformance::MemoryHarness { <ha_conformance::MemoryHarness>::new() }
fn _75() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ha_conformance::Harness + ?Sized>() {} is::<ha_conformance::MemoryHarness>(); }

// ha_conformance::Missing
fn _76(a0: impl Display) -> ha_conformance::Missing { <ha_conformance::Missing>::new(a0) }
fn _77() { fn is<X: Clone + Debug + Display + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::Missing>(); }

// ha_conformance::Need
fn _78(a: &ha_conformance::Need) -> bool { matches!(a, ha_conformance::Need::EndsSessions { .. }) }
fn _79(a: &ha_conformance::Need) -> bool { matches!(a, ha_conformance::Need::LinearizableReads { .. }) }
fn _80(a: &ha_conformance::Need) -> bool { matches!(a, ha_conformance::Need::Collections { .. }) }
fn _81(a: &ha_conformance::Need) -> bool { matches!(a, ha_conformance::Need::Touches { .. }) }
fn _82(a: &ha_conformance::Need) -> bool { matches!(a, ha_conformance::Need::Fault { 0: _, .. }) }
fn _83(a: &ha_conformance::Need) -> bool { matches!(a, ha_conformance::Need::Reconciliation { .. }) }
fn _84(a0: ha_conformance::Need, a1: &ha_core::spi::Capabilities, a2: Option<&dyn ha_conformance::Faults>) -> Option<String> { <ha_conformance::Need>::unmet(a0, a1, a2) }
fn _85() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::Need>(); }

// ha_conformance::Store
#[derive(Debug)]
struct Own86;
impl ha_conformance::Store for Own86 {
    fn connect(self: &Self, _: &ha_core::spi::Name) -> Arc<dyn ha_core::spi::Backend> { unimplemented!() }
    fn faults(self: &Self) -> Option<Arc<dyn ha_conformance::Faults>> { unimplemented!() }
}
fn _87(a0: &Own86, a1: &ha_core::spi::Name) -> Arc<dyn ha_core::spi::Backend> { <Own86 as ha_conformance::Store>::connect(a0, a1) }
fn _88(a0: &Own86, a1: &ha_core::spi::Name) -> Arc<dyn ha_core::spi::Backend> { <Own86 as ha_conformance::Store>::connect_straight(a0, a1) }
fn _89(a0: &Own86) -> Option<Arc<dyn ha_conformance::Faults>> { <Own86 as ha_conformance::Store>::faults(a0) }

// ha_conformance::Verdict
fn _90(a: &ha_conformance::Verdict) -> bool { matches!(a, ha_conformance::Verdict::Passed { .. }) }
fn _91(a: &ha_conformance::Verdict) -> bool { matches!(a, ha_conformance::Verdict::Ignored { 0: _, .. }) }
fn _92(a: &ha_conformance::Verdict) -> bool { matches!(a, ha_conformance::Verdict::Failed { 0: _, .. }) }
fn _93() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::Verdict>(); }

// ha_conformance::Ways
fn _94(a0: Duration) -> ha_conformance::Ways { <ha_conformance::Ways>::new(a0) }
fn _95(a0: &ha_conformance::Ways, a1: &ha_core::spi::Name, a2: Arc<dyn ha_core::spi::Backend>) -> Arc<dyn ha_core::spi::Backend> { <ha_conformance::Ways>::lead(a0, a1, a2) }
fn _96() { fn is<X: Clone + Debug + Send + Sync + ha_conformance::Faults + ?Sized>() {} is::<ha_conformance::Ways>(); }

// ha_conformance::cases::all
fn _97() -> impl Iterator<Item = &'static ha_conformance::Case> { ha_conformance::cases::all() }

// ha_conformance::cases::find
fn _98(a0: &str) -> Option<&'static ha_conformance::Case> { ha_conformance::cases::find(a0) }

// ha_conformance::figures::Failure
use ha_conformance::figures::Failure as _99;

// ha_conformance::figures::Raw
#[derive(Debug)]
struct Own100;
impl ha_conformance::figures::Raw for Own100 {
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
fn _101(a0: &str) -> impl Future<Output = Result<Own100, ha_conformance::figures::Failure>> + Send { <Own100 as ha_conformance::figures::Raw>::connect(a0) }
fn _102(a0: &Own100, a1: &str) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own100 as ha_conformance::figures::Raw>::prepare(a0, a1) }
fn _103(a0: &Own100, a1: &str) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own100 as ha_conformance::figures::Raw>::pair(a0, a1) }
fn _104(a0: &Own100, a1: &str) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own100 as ha_conformance::figures::Raw>::contended_pair(a0, a1) }
fn _105(a0: &Own100) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own100 as ha_conformance::figures::Raw>::round_trip(a0) }
fn _106(a0: &Own100) -> impl Future<Output = Result<<Own100 as ha_conformance::figures::Raw>::Turn, ha_conformance::figures::Failure>> + Send { <Own100 as ha_conformance::figures::Raw>::await_turn(a0) }
fn _107(a0: &Own100, a1: &Own100, a2: <Own100 as ha_conformance::figures::Raw>::Turn) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own100 as ha_conformance::figures::Raw>::hand_over(a0, a1, a2) }
fn _108(a0: &Own100, a1: &[String], a2: &[u8]) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own100 as ha_conformance::figures::Raw>::add(a0, a1, a2) }
fn _109(a0: &Own100, a1: &[String], a2: &[u8]) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own100 as ha_conformance::figures::Raw>::claim_and_complete(a0, a1, a2) }

// ha_conformance::figures::Subject
#[derive(Debug)]
struct Own110;
impl ha_conformance::figures::Subject for Own110 {
    const NAME: &'static str = unimplemented!();
    const TARGETS: ha_conformance::figures::Targets = unimplemented!();
    type Raw = Own100;
    fn backend(_: &str) -> Result<Arc<dyn ha_core::spi::Backend>, ha_core::Error> { unimplemented!() }
}
fn _111(a0: &str) -> Result<Arc<dyn ha_core::spi::Backend>, ha_core::Error> { <Own110 as ha_conformance::figures::Subject>::backend(a0) }

// ha_conformance::figures::Targets
fn _112(a: &ha_conformance::figures::Targets) { let _: &Option<&'static str> = &a.uncontended; }
fn _113(a: &ha_conformance::figures::Targets) { let _: &Option<&'static str> = &a.many; }
fn _114(a: &ha_conformance::figures::Targets) { let _: &Option<&'static str> = &a.hand_over; }
fn _115(a: &ha_conformance::figures::Targets) { let _: &Option<&'static str> = &a.contended; }
fn _116(a: &ha_conformance::figures::Targets) { let _: &Option<&'static str> = &a.passed_on; }
fn _117(a: &ha_conformance::figures::Targets) { let _: &Option<&'static str> = &a.work_set; }
fn _118(a: &ha_conformance::figures::Targets) { let _: &Option<&'static str> = &a.failover; }
fn _119(a: &ha_conformance::figures::Targets) { let _: &Option<&'static str> = &a.expiry; }
fn _120(a: &ha_conformance::figures::Targets) { let _: &Option<&'static str> = &a.rescue; }
fn _121() { let _: ha_conformance::figures::Targets = <ha_conformance::figures::Targets>::NONE; }
fn _122() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_conformance::figures::Targets>(); }

// ha_conformance::figures::failed
fn _123(a0: &'static str) -> ha_conformance::figures::Failure { ha_conformance::figures::failed(a0) }

// ha_conformance::figures::items_per_second
async fn _124(a0: &ha_core::Coordinator, a1: &str, a2: impl AsyncFn(String) -> Result<ha_core::Coordinator, ha_core::Error>) -> Result<f64, ha_conformance::figures::Failure> { ha_conformance::figures::items_per_second(a0, a1, a2).await }

// ha_conformance::figures::main
fn _125<S: ha_conformance::figures::Subject, T>(a0: impl FnOnce() -> Result<(T, String), ha_conformance::Missing>) -> ExitCode { ha_conformance::figures::main::<S, T>(a0) }

// ha_conformance::history::Action
fn _126(a: &ha_conformance::history::Action) -> bool { matches!(a, ha_conformance::history::Action::Get { .. }) }
fn _127(a: &ha_conformance::history::Action) -> bool { matches!(a, ha_conformance::history::Action::Create { value: _, .. }) }
fn _128(a: &ha_conformance::history::Action) -> bool { matches!(a, ha_conformance::history::Action::Update { created: _, modified: _, value: _, .. }) }
fn _129(a: &ha_conformance::history::Action) -> bool { matches!(a, ha_conformance::history::Action::Delete { created: _, .. }) }
fn _130() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Action>(); }
fn _131<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Action>(); }

// ha_conformance::history::Addition
fn _132(a: &ha_conformance::history::Addition) -> bool { matches!(a, ha_conformance::history::Addition::New { .. }) }
fn _133(a: &ha_conformance::history::Addition) -> bool { matches!(a, ha_conformance::history::Addition::Known { .. }) }
fn _134() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Addition>(); }
fn _135<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Addition>(); }

// ha_conformance::history::Answer
fn _136(a: &ha_conformance::history::Answer) -> bool { matches!(a, ha_conformance::history::Answer::Accepted { .. }) }
fn _137(a: &ha_conformance::history::Answer) -> bool { matches!(a, ha_conformance::history::Answer::Refused { .. }) }
fn _138(a: &ha_conformance::history::Answer) -> bool { matches!(a, ha_conformance::history::Answer::Unknown { .. }) }
fn _139() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Answer>(); }
fn _140<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Answer>(); }

// ha_conformance::history::Change
fn _141(a: &ha_conformance::history::Change) -> bool { matches!(a, ha_conformance::history::Change::Put { key: _, created: _, modified: _, owner: _, .. }) }
fn _142(a: &ha_conformance::history::Change) -> bool { matches!(a, ha_conformance::history::Change::Removed { key: _, created: _, .. }) }
fn _143(a0: &ha_conformance::history::Change) -> &ha_conformance::history::Key { <ha_conformance::history::Change>::key(a0) }
fn _144(a0: &ha_conformance::history::Change) -> u64 { <ha_conformance::history::Change>::created(a0) }
fn _145() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Change>(); }
fn _146<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Change>(); }

// ha_conformance::history::EndReason
fn _147(a: &ha_conformance::history::EndReason) -> bool { matches!(a, ha_conformance::history::EndReason::Released { .. }) }
fn _148(a: &ha_conformance::history::EndReason) -> bool { matches!(a, ha_conformance::history::EndReason::Lost { .. }) }
fn _149(a: &ha_conformance::history::EndReason) -> bool { matches!(a, ha_conformance::history::EndReason::Expired { .. }) }
fn _150(a: &ha_conformance::history::EndReason) -> bool { matches!(a, ha_conformance::history::EndReason::Yielded { .. }) }
fn _151() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::EndReason>(); }
fn _152<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::EndReason>(); }

// ha_conformance::history::Event
fn _153(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Started { .. }) }
fn _154(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Stopped { .. }) }
fn _155(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Crashed { .. }) }
fn _156(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Frozen { .. }) }
fn _157(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Thawed { .. }) }
fn _158(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Asked { recipe: _, name: _, call: _, .. }) }
fn _159(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Granted { recipe: _, name: _, call: _, grant: _, token: _, .. }) }
fn _160(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Shares { grant: _, weight: _, permits: _, .. }) }
fn _161(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::GaveUp { call: _, reason: _, .. }) }
fn _162(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Withdrawn { call: _, .. }) }
fn _163(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::ValidUntil { grant: _, until: _, .. }) }
fn _164(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Ended { grant: _, reason: _, .. }) }
fn _165(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::LossNoticed { grant: _, .. }) }
fn _166(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Released { grant: _, .. }) }
fn _167(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Observed { observer: _, name: _, sight: _, .. }) }
fn _168(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::ObserverEnded { observer: _, .. }) }
fn _169(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Joining { group: _, .. }) }
fn _170(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Joined { group: _, incarnation: _, .. }) }
fn _171(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Updated { group: _, version: _, .. }) }
fn _172(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Leaving { group: _, .. }) }
fn _173(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Left { group: _, .. }) }
fn _174(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Viewed { watcher: _, group: _, number: _, whole: _, members: _, .. }) }
fn _175(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Stepped { name: _, session: _, leader: _, number: _, .. }) }
fn _176(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Added { item: _, answer: _, .. }) }
fn _177(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Removing { item: _, .. }) }
fn _178(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Attempt { grant: _, attempt: _, .. }) }
fn _179(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Settling { grant: _, settlement: _, verdict: _, .. }) }
fn _180(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Settled { settlement: _, answer: _, .. }) }
fn _181(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Filed { item: _, session: _, stage: _, revision: _, .. }) }
fn _182(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Wrote { resource: _, token: _, answer: _, .. }) }
fn _183(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Incremented { resource: _, token: _, value: _, answer: _, .. }) }
fn _184(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::SessionOpened { session: _, ttl: _, .. }) }
fn _185(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Renewed { session: _, sent: _, acknowledged: _, .. }) }
fn _186(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::SessionEnded { session: _, reason: _, .. }) }
fn _187(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Invoked { op: _, key: _, action: _, bytes: _, .. }) }
fn _188(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Answered { op: _, outcome: _, .. }) }
fn _189(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Committed { revision: _, session: _, op: _, changes: _, .. }) }
fn _190(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Discontinuity { generation: _, .. }) }
fn _191(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::WatchOpened { watch: _, collection: _, name: _, seen: _, .. }) }
fn _192(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::WatchDelivered { watch: _, item: _, .. }) }
fn _193(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::WatchEnded { watch: _, .. }) }
fn _194(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Leftover { key: _, owner: _, owner_alive: _, .. }) }
fn _195(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Fault { fault: _, kind: _, target: _, .. }) }
fn _196(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Healed { fault: _, .. }) }
fn _197(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Phase { phase: _, .. }) }
fn _198() { let _: &'static str = <ha_conformance::history::Event>::OUTAGE; }
fn _199() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Event>(); }
fn _200<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Event>(); }

// ha_conformance::history::History
fn _201(a0: &ha_conformance::history::History, a1: impl io::Write) -> io::Result<()> { <ha_conformance::history::History>::write_json_lines(a0, a1) }
fn _202(a0: impl io::BufRead) -> Result<ha_conformance::history::History, ha_conformance::history::Malformed> { <ha_conformance::history::History>::read_json_lines(a0) }
fn _203() -> ha_conformance::history::History { <ha_conformance::history::History>::new() }
fn _204(a0: &mut ha_conformance::history::History, a1: ha_conformance::history::Record) { <ha_conformance::history::History>::push(a0, a1) }
fn _205(a0: &ha_conformance::history::History) -> &[ha_conformance::history::Record] { <ha_conformance::history::History>::records(a0) }
fn _206(a0: impl IntoIterator<Item = ha_conformance::history::History>) -> ha_conformance::history::History { <ha_conformance::history::History>::merge(a0) }
fn _207() { fn is<X: Clone + Debug + Default + Eq + FromIterator<ha_conformance::history::Record> + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::history::History>(); }

// ha_conformance::history::Item
fn _208(a: &ha_conformance::history::Item) -> bool { matches!(a, ha_conformance::history::Item::Snapshot { revision: _, entries: _, .. }) }
fn _209(a: &ha_conformance::history::Item) -> bool { matches!(a, ha_conformance::history::Item::Changed { revision: _, changes: _, .. }) }
fn _210(a: &ha_conformance::history::Item) -> bool { matches!(a, ha_conformance::history::Item::Interrupted { .. }) }
fn _211() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Item>(); }
fn _212<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Item>(); }

// ha_conformance::history::Key
fn _213(a: &ha_conformance::history::Key) { let _: &String = &a.collection; }
fn _214(a: &ha_conformance::history::Key) { let _: &String = &a.name; }
fn _215(a0: impl Into<String>, a1: impl Into<String>) -> ha_conformance::history::Key { <ha_conformance::history::Key>::new(a0, a1) }
fn _216() { fn is<X: Clone + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Key>(); }
fn _217<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Key>(); }

// ha_conformance::history::Malformed
fn _218(a: &ha_conformance::history::Malformed) { let _: &usize = &a.line; }
fn _219(a: &ha_conformance::history::Malformed) { let _: &ha_conformance::history::MalformedKind = &a.kind; }
fn _220() { fn is<X: Debug + Display + Send + StdError + Sync + ?Sized>() {} is::<ha_conformance::history::Malformed>(); }

// ha_conformance::history::MalformedKind
fn _221(a: &ha_conformance::history::MalformedKind) -> bool { matches!(a, ha_conformance::history::MalformedKind::Unreadable { 0: _, .. }) }
fn _222(a: &ha_conformance::history::MalformedKind) -> bool { matches!(a, ha_conformance::history::MalformedKind::NoRecord { 0: _, .. }) }
fn _223() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::history::MalformedKind>(); }

// ha_conformance::history::Outcome
fn _224(a: &ha_conformance::history::Outcome) -> bool { matches!(a, ha_conformance::history::Outcome::Seen { 0: _, .. }) }
fn _225(a: &ha_conformance::history::Outcome) -> bool { matches!(a, ha_conformance::history::Outcome::Applied { revision: _, .. }) }
fn _226(a: &ha_conformance::history::Outcome) -> bool { matches!(a, ha_conformance::history::Outcome::Conflict { .. }) }
fn _227(a: &ha_conformance::history::Outcome) -> bool { matches!(a, ha_conformance::history::Outcome::Refused { .. }) }
fn _228(a: &ha_conformance::history::Outcome) -> bool { matches!(a, ha_conformance::history::Outcome::Failed { .. }) }
fn _229(a: &ha_conformance::history::Outcome) -> bool { matches!(a, ha_conformance::history::Outcome::Unknown { .. }) }
fn _230() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Outcome>(); }
fn _231<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Outcome>(); }

// ha_conformance::history::Phase
fn _232(a: &ha_conformance::history::Phase) -> bool { matches!(a, ha_conformance::history::Phase::Safety { .. }) }
fn _233(a: &ha_conformance::history::Phase) -> bool { matches!(a, ha_conformance::history::Phase::Liveness { .. }) }
fn _234() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Phase>(); }
fn _235<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Phase>(); }

// ha_conformance::history::Recipe
fn _236(a: &ha_conformance::history::Recipe) -> bool { matches!(a, ha_conformance::history::Recipe::Mutex { .. }) }
fn _237(a: &ha_conformance::history::Recipe) -> bool { matches!(a, ha_conformance::history::Recipe::Election { .. }) }
fn _238(a: &ha_conformance::history::Recipe) -> bool { matches!(a, ha_conformance::history::Recipe::Shared { .. }) }
fn _239(a: &ha_conformance::history::Recipe) -> bool { matches!(a, ha_conformance::history::Recipe::Partition { .. }) }
fn _240(a: &ha_conformance::history::Recipe) -> bool { matches!(a, ha_conformance::history::Recipe::Claim { .. }) }
fn _241(a: &ha_conformance::history::Recipe) -> bool { matches!(a, ha_conformance::history::Recipe::Slot { .. }) }
fn _242() { fn is<X: Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Recipe>(); }
fn _243<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Recipe>(); }

// ha_conformance::history::Record
fn _244(a: &ha_conformance::history::Record) { let _: &u64 = &a.at; }
fn _245(a: &ha_conformance::history::Record) { let _: &String = &a.node; }
fn _246(a: &ha_conformance::history::Record) { let _: &u64 = &a.incarnation; }
fn _247(a: &ha_conformance::history::Record) { let _: &ha_conformance::history::Event = &a.event; }
fn _248(a0: u64, a1: impl Into<String>, a2: u64, a3: ha_conformance::history::Event) -> ha_conformance::history::Record { <ha_conformance::history::Record>::new(a0, a1, a2, a3) }
fn _249() { fn is<X: FromIterator<ha_conformance::history::Record> + ?Sized>() {} is::<ha_conformance::history::History>(); }
fn _250() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Record>(); }
fn _251<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Record>(); }

// ha_conformance::history::SessionEnd
fn _252(a: &ha_conformance::history::SessionEnd) -> bool { matches!(a, ha_conformance::history::SessionEnd::Closed { .. }) }
fn _253(a: &ha_conformance::history::SessionEnd) -> bool { matches!(a, ha_conformance::history::SessionEnd::Expired { .. }) }
fn _254(a: &ha_conformance::history::SessionEnd) -> bool { matches!(a, ha_conformance::history::SessionEnd::Ended { .. }) }
fn _255() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::SessionEnd>(); }
fn _256<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::SessionEnd>(); }

// ha_conformance::history::Settlement
fn _257(a: &ha_conformance::history::Settlement) -> bool { matches!(a, ha_conformance::history::Settlement::Applied { .. }) }
fn _258(a: &ha_conformance::history::Settlement) -> bool { matches!(a, ha_conformance::history::Settlement::Stale { .. }) }
fn _259(a: &ha_conformance::history::Settlement) -> bool { matches!(a, ha_conformance::history::Settlement::Done { token: _, .. }) }
fn _260(a: &ha_conformance::history::Settlement) -> bool { matches!(a, ha_conformance::history::Settlement::Failed { .. }) }
fn _261(a: &ha_conformance::history::Settlement) -> bool { matches!(a, ha_conformance::history::Settlement::Unknown { .. }) }
fn _262() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Settlement>(); }
fn _263<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Settlement>(); }

// ha_conformance::history::Shown
fn _264(a: &ha_conformance::history::Shown) { let _: &String = &a.node; }
fn _265(a: &ha_conformance::history::Shown) { let _: &u64 = &a.process; }
fn _266(a: &ha_conformance::history::Shown) { let _: &u64 = &a.incarnation; }
fn _267(a: &ha_conformance::history::Shown) { let _: &u64 = &a.version; }
fn _268(a0: impl Into<String>, a1: u64, a2: u64, a3: u64) -> ha_conformance::history::Shown { <ha_conformance::history::Shown>::new(a0, a1, a2, a3) }
fn _269() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Shown>(); }
fn _270<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Shown>(); }

// ha_conformance::history::Sight
fn _271(a: &ha_conformance::history::Sight) -> bool { matches!(a, ha_conformance::history::Sight::Unknown { .. }) }
fn _272(a: &ha_conformance::history::Sight) -> bool { matches!(a, ha_conformance::history::Sight::Vacant { .. }) }
fn _273(a: &ha_conformance::history::Sight) -> bool { matches!(a, ha_conformance::history::Sight::Leader { term: _, node: _, .. }) }
fn _274() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Sight>(); }
fn _275<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Sight>(); }

// ha_conformance::history::Stage
fn _276(a: &ha_conformance::history::Stage) -> bool { matches!(a, ha_conformance::history::Stage::Ready { from: _, .. }) }
fn _277(a: &ha_conformance::history::Stage) -> bool { matches!(a, ha_conformance::history::Stage::Claimed { .. }) }
fn _278(a: &ha_conformance::history::Stage) -> bool { matches!(a, ha_conformance::history::Stage::Done { .. }) }
fn _279(a: &ha_conformance::history::Stage) -> bool { matches!(a, ha_conformance::history::Stage::Dead { .. }) }
fn _280(a: &ha_conformance::history::Stage) -> bool { matches!(a, ha_conformance::history::Stage::Gone { .. }) }
fn _281() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Stage>(); }
fn _282<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Stage>(); }

// ha_conformance::history::Target
fn _283(a: &ha_conformance::history::Target) -> bool { matches!(a, ha_conformance::history::Target::Store { .. }) }
fn _284(a: &ha_conformance::history::Target) -> bool { matches!(a, ha_conformance::history::Target::Node { 0: _, .. }) }
fn _285() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Target>(); }
fn _286<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Target>(); }

// ha_conformance::history::Verdict
fn _287(a: &ha_conformance::history::Verdict) -> bool { matches!(a, ha_conformance::history::Verdict::Complete { .. }) }
fn _288(a: &ha_conformance::history::Verdict) -> bool { matches!(a, ha_conformance::history::Verdict::Fail { .. }) }
fn _289(a: &ha_conformance::history::Verdict) -> bool { matches!(a, ha_conformance::history::Verdict::Bury { .. }) }
fn _290(a: &ha_conformance::history::Verdict) -> bool { matches!(a, ha_conformance::history::Verdict::Release { .. }) }
fn _291(a: &ha_conformance::history::Verdict) -> bool { matches!(a, ha_conformance::history::Verdict::Extend { .. }) }
fn _292() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Verdict>(); }
fn _293<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Verdict>(); }

// ha_conformance::history::Version
fn _294(a: &ha_conformance::history::Version) { let _: &u64 = &a.created; }
fn _295(a: &ha_conformance::history::Version) { let _: &u64 = &a.modified; }
fn _296(a: &ha_conformance::history::Version) { let _: &u64 = &a.value; }
fn _297(a0: u64, a1: u64, a2: u64) -> ha_conformance::history::Version { <ha_conformance::history::Version>::new(a0, a1, a2) }
fn _298() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Version>(); }
fn _299<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Version>(); }

// ha_conformance::invariants::ALL
fn _300() { let _: &[ha_conformance::invariants::Invariant] = ha_conformance::invariants::ALL; }

// ha_conformance::invariants::Bounds
fn _301(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.ttl; }
fn _302(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.expiry_slack; }
fn _303(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.loss_notice; }
fn _304(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.recovery; }
fn _305(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.visible; }
fn _306(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.commit_time; }
fn _307(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.call_order; }
fn _308(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.token_base; }
fn _309(a: &ha_conformance::invariants::Bounds) { let _: &bool = &a.exclusive_in_time; }
fn _310(a: &ha_conformance::invariants::Bounds) { let _: &bool = &a.linearizable_reads; }
fn _311(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.value_bytes; }
fn _312(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.retention; }
fn _313(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.wall_clocks; }
fn _314(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.search_steps; }
fn _315(a0: Duration) -> ha_conformance::invariants::Bounds { <ha_conformance::invariants::Bounds>::new(a0) }
fn _316() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::invariants::Bounds>(); }

// ha_conformance::invariants::Invariant
fn _317(a: &ha_conformance::invariants::Invariant) { let _: &&'static str = &a.id; }
fn _318(a: &ha_conformance::invariants::Invariant) { let _: &&'static str = &a.sentence; }
fn _319(a: &ha_conformance::invariants::Invariant) { let _: &&'static str = &a.guarantees; }
fn _320(a0: &ha_conformance::invariants::Invariant, a1: &ha_conformance::history::History, a2: &ha_conformance::invariants::Bounds) -> Result<(), ha_conformance::invariants::Violation> { <ha_conformance::invariants::Invariant>::check(a0, a1, a2) }
fn _321() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::invariants::Invariant>(); }

// ha_conformance::invariants::Violation
fn _322(a: &ha_conformance::invariants::Violation) { let _: &&'static str = &a.id; }
fn _323(a: &ha_conformance::invariants::Violation) { let _: &String = &a.message; }
fn _324(a: &ha_conformance::invariants::Violation) { let _: &bool = &a.undecided; }
fn _325(a: &ha_conformance::invariants::Violation) { let _: &Vec<(usize, ha_conformance::history::Record)> = &a.records; }
fn _326() { fn is<X: Clone + Debug + Display + Eq + PartialEq + Send + StdError + Sync + ?Sized>() {} is::<ha_conformance::invariants::Violation>(); }

// ha_conformance::invariants::check_all
fn _327(a0: &ha_conformance::history::History, a1: &ha_conformance::invariants::Bounds) -> Result<(), Vec<ha_conformance::invariants::Violation>> { ha_conformance::invariants::check_all(a0, a1) }

// ha_conformance::invariants::linearizability::EntryModel
fn _328() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ha_conformance::invariants::linearizability::Model + ?Sized>() {} is::<ha_conformance::invariants::linearizability::EntryModel>(); }

// ha_conformance::invariants::linearizability::EntryOperation
fn _329(a: &ha_conformance::invariants::linearizability::EntryOperation) { let _: &ha_conformance::history::Action = &a.action; }
fn _330(a: &ha_conformance::invariants::linearizability::EntryOperation) { let _: &ha_conformance::history::Outcome = &a.outcome; }
fn _331(a0: ha_conformance::history::Action, a1: ha_conformance::history::Outcome) -> ha_conformance::invariants::linearizability::EntryOperation { <ha_conformance::invariants::linearizability::EntryOperation>::new(a0, a1) }
fn _332() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::invariants::linearizability::EntryOperation>(); }

// ha_conformance::invariants::linearizability::EntryState
fn _333() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::invariants::linearizability::EntryState>(); }

// ha_conformance::invariants::linearizability::FencedMutexModel
fn _334() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ha_conformance::invariants::linearizability::Model + ?Sized>() {} is::<ha_conformance::invariants::linearizability::FencedMutexModel>(); }

// ha_conformance::invariants::linearizability::Model
#[derive(Debug)]
struct Own335;
impl ha_conformance::invariants::linearizability::Model for Own335 {
    type Operation = ();
    type State = ();
    fn initial(self: &Self) -> Self::State { unimplemented!() }
    fn apply(self: &Self, _: &Self::State, _: &Self::Operation) -> Option<Self::State> { unimplemented!() }
}
fn _336(a0: &Own335) -> <Own335 as ha_conformance::invariants::linearizability::Model>::State { <Own335 as ha_conformance::invariants::linearizability::Model>::initial(a0) }
fn _337(a0: &Own335, a1: &<Own335 as ha_conformance::invariants::linearizability::Model>::State, a2: &<Own335 as ha_conformance::invariants::linearizability::Model>::Operation) -> Option<<Own335 as ha_conformance::invariants::linearizability::Model>::State> { <Own335 as ha_conformance::invariants::linearizability::Model>::apply(a0, a1, a2) }

// ha_conformance::invariants::linearizability::MutexModel
fn _338() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ha_conformance::invariants::linearizability::Model + ?Sized>() {} is::<ha_conformance::invariants::linearizability::MutexModel>(); }

// ha_conformance::invariants::linearizability::MutexOperation
fn _339(a: &ha_conformance::invariants::linearizability::MutexOperation) -> bool { matches!(a, ha_conformance::invariants::linearizability::MutexOperation::Acquire { token: _, .. }) }
fn _340(a: &ha_conformance::invariants::linearizability::MutexOperation) -> bool { matches!(a, ha_conformance::invariants::linearizability::MutexOperation::Release { token: _, .. }) }
fn _341() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::invariants::linearizability::MutexOperation>(); }

// ha_conformance::invariants::linearizability::Timed
fn _342<O>(a: &ha_conformance::invariants::linearizability::Timed<O>) { let _: &u64 = &a.invoked; }
fn _343<O>(a: &ha_conformance::invariants::linearizability::Timed<O>) { let _: &Option<u64> = &a.returned; }
fn _344<O>(a: &ha_conformance::invariants::linearizability::Timed<O>) { let _: &O = &a.operation; }
fn _345<O>(a0: u64, a1: u64, a2: O) -> ha_conformance::invariants::linearizability::Timed<O> { <ha_conformance::invariants::linearizability::Timed<O>>::new(a0, a1, a2) }
fn _346<O>(a0: u64, a1: O) -> ha_conformance::invariants::linearizability::Timed<O> { <ha_conformance::invariants::linearizability::Timed<O>>::unknown(a0, a1) }
fn _347<O: Clone>() { fn is<X: Clone + ?Sized>() {} is::<ha_conformance::invariants::linearizability::Timed<O>>(); }
fn _348<O: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_conformance::invariants::linearizability::Timed<O>>(); }
fn _349<O>() where O: Send { fn is<X: Send + ?Sized>() {} is::<ha_conformance::invariants::linearizability::Timed<O>>(); }
fn _350<O>() where O: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_conformance::invariants::linearizability::Timed<O>>(); }

// ha_conformance::invariants::linearizability::Verdict
fn _351(a: &ha_conformance::invariants::linearizability::Verdict) -> bool { matches!(a, ha_conformance::invariants::linearizability::Verdict::Linearizable { .. }) }
fn _352(a: &ha_conformance::invariants::linearizability::Verdict) -> bool { matches!(a, ha_conformance::invariants::linearizability::Verdict::Impossible { stuck_at: _, .. }) }
fn _353(a: &ha_conformance::invariants::linearizability::Verdict) -> bool { matches!(a, ha_conformance::invariants::linearizability::Verdict::Undecided { .. }) }
fn _354() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::invariants::linearizability::Verdict>(); }

// ha_conformance::invariants::linearizability::check
fn _355<M: ha_conformance::invariants::linearizability::Model>(a0: &M, a1: &[ha_conformance::invariants::linearizability::Timed<M::Operation>], a2: u64) -> ha_conformance::invariants::linearizability::Verdict { ha_conformance::invariants::linearizability::check(a0, a1, a2) }

// ha_conformance::judge
fn _356(a0: &'static ha_conformance::Case, a1: &Arc<dyn ha_conformance::Harness>) -> ha_conformance::Verdict { ha_conformance::judge(a0, a1) }

// ha_conformance::kinds::KINDS
fn _357() { let _: &[&str] = &ha_conformance::kinds::KINDS; }

// ha_conformance::kinds::collection
fn _358() -> ha_core::spi::Collection { ha_conformance::kinds::collection() }

// ha_conformance::kinds::commit
fn _359(a0: &dyn ha_core::spi::Session, a1: &str, a2: ha_core::spi::Txn) -> impl Future<Output = ha_core::spi::Committed> + Send { ha_conformance::kinds::commit(a0, a1, a2) }

// ha_conformance::kinds::key
fn _360(a0: &str) -> ha_core::spi::Key { ha_conformance::kinds::key(a0) }

// ha_conformance::kinds::names
fn _361(a0: &str) -> [String; 2] { ha_conformance::kinds::names(a0) }

// ha_conformance::kinds::prepare
fn _362(a0: &dyn ha_core::spi::Session, a1: &str, a2: &str) -> impl Future<Output = ha_core::spi::Txn> + Send { ha_conformance::kinds::prepare(a0, a1, a2) }

// ha_conformance::kinds::survive_late_copies
async fn _363(a0: &dyn ha_core::spi::Session, a1: &dyn ha_core::spi::Session, a2: impl Fn(), a3: impl Future<Output = ()>) { ha_conformance::kinds::survive_late_copies(a0, a1, a2, a3).await }

// ha_conformance::kinds::survive_lost_replies
async fn _364(a0: &dyn ha_core::spi::Session, a1: impl Fn(), a2: impl Fn() -> bool) { ha_conformance::kinds::survive_lost_replies(a0, a1, a2).await }

// ha_conformance::mirror::Mirror
fn _365(a0: &dyn ha_core::spi::Session, a1: ha_core::spi::WatchTarget) -> impl Future<Output = ha_conformance::mirror::Mirror> + Send { <ha_conformance::mirror::Mirror>::open(a0, a1) }
fn _366(a0: &dyn ha_core::spi::Session, a1: ha_core::spi::WatchTarget) -> ha_conformance::mirror::Mirror { <ha_conformance::mirror::Mirror>::unread(a0, a1) }
fn _367(a0: ha_core::spi::WatchStream) -> ha_conformance::mirror::Mirror { <ha_conformance::mirror::Mirror>::follow(a0) }
fn _368(a0: &mut ha_conformance::mirror::Mirror) -> impl Future<Output = bool> + Send { <ha_conformance::mirror::Mirror>::step(a0) }
async fn _369(a0: &mut ha_conformance::mirror::Mirror, a1: impl FnMut(&ha_conformance::mirror::Mirror) -> bool) { <ha_conformance::mirror::Mirror>::until(a0, a1).await }
fn _370<'s>(a0: &'s ha_conformance::mirror::Mirror, a1: &ha_core::spi::Key) -> Option<&'s ha_core::spi::Entry> { <ha_conformance::mirror::Mirror>::entry(a0, a1) }
fn _371(a0: &ha_conformance::mirror::Mirror) -> Vec<ha_core::spi::Entry> { <ha_conformance::mirror::Mirror>::entries(a0) }
fn _372<'s>(a0: &'s ha_conformance::mirror::Mirror, a1: &ha_core::spi::Key) -> &'s [ha_core::spi::Revision] { <ha_conformance::mirror::Mirror>::incarnations(a0, a1) }
fn _373(a0: &ha_conformance::mirror::Mirror, a1: &ha_core::spi::Key) -> Option<ha_core::spi::Revision> { <ha_conformance::mirror::Mirror>::removed(a0, a1) }
fn _374(a0: &ha_conformance::mirror::Mirror) -> ha_core::spi::Lineage { <ha_conformance::mirror::Mirror>::lineage(a0) }
fn _375(a0: &ha_conformance::mirror::Mirror) -> usize { <ha_conformance::mirror::Mirror>::items(a0) }
fn _376(a0: &ha_conformance::mirror::Mirror) -> bool { <ha_conformance::mirror::Mirror>::is_current(a0) }
fn _377() { fn is<X: Debug + Send + ?Sized>() {} is::<ha_conformance::mirror::Mirror>(); }

// ha_conformance::mutants::Mutant
fn _378(a: &ha_conformance::mutants::Mutant) { let _: &&'static str = &a.name; }
fn _379(a: &ha_conformance::mutants::Mutant) { let _: &&'static str = &a.caught_by; }
fn _380(a0: &ha_conformance::mutants::Mutant, a1: impl ha_conformance::Harness) -> impl ha_conformance::Harness { <ha_conformance::mutants::Mutant>::of(a0, a1) }
fn _381() { fn is<X: Clone + Copy + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::mutants::Mutant>(); }

// ha_conformance::mutants::all
fn _382() -> impl Iterator<Item = &'static ha_conformance::mutants::Mutant> { ha_conformance::mutants::all() }

// ha_conformance::released::BOOT
fn _383() { let _: &str = ha_conformance::released::BOOT; }

// ha_conformance::released::NAMESPACE
fn _384() { let _: &str = ha_conformance::released::NAMESPACE; }

// ha_conformance::released::Scene
async fn _385(a0: impl Fn() -> Arc<dyn ha_core::spi::Backend>) -> ha_conformance::released::Scene { <ha_conformance::released::Scene>::play(a0).await }
async fn _386(a0: &ha_conformance::released::Scene) -> String { <ha_conformance::released::Scene>::entries(a0).await }
async fn _387(a0: &ha_conformance::released::Scene) { <ha_conformance::released::Scene>::leave_alone(a0).await }
fn _388() { fn is<X: Debug + Send + ?Sized>() {} is::<ha_conformance::released::Scene>(); }

// ha_conformance::released::Stored
fn _389(a: &ha_conformance::released::Stored) { let _: &String = &a.collection; }
fn _390(a: &ha_conformance::released::Stored) { let _: &String = &a.name; }
fn _391(a: &ha_conformance::released::Stored) { let _: &Option<String> = &a.owner; }
fn _392(a: &ha_conformance::released::Stored) { let _: &u64 = &a.created; }
fn _393(a: &ha_conformance::released::Stored) { let _: &Vec<u8> = &a.value; }
fn _394() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::released::Stored>(); }

// ha_conformance::released::TTL
fn _395() { let _: Duration = ha_conformance::released::TTL; }

// ha_conformance::released::anonymous
fn _396(a0: &str) -> String { ha_conformance::released::anonymous(a0) }

// ha_conformance::released::judge
async fn _397(a0: impl Fn() -> Arc<dyn ha_core::spi::Backend>, a1: &str) { ha_conformance::released::judge(a0, a1).await }

// ha_conformance::released::judge_without_sessions
async fn _398(a0: impl Fn() -> Arc<dyn ha_core::spi::Backend>, a1: &str) { ha_conformance::released::judge_without_sessions(a0, a1).await }

// ha_conformance::released::text::line
fn _399<W: AsRef<[u8]>>(a0: impl IntoIterator<Item = W>) -> String { ha_conformance::released::text::line(a0) }

// ha_conformance::released::text::lines
fn _400(a0: &str) -> impl Iterator<Item = Vec<Vec<u8>>> { ha_conformance::released::text::lines(a0) }

// ha_conformance::released::write
fn _401(a0: &str, a1: &str) { ha_conformance::released::write(a0, a1) }

// ha_conformance::run
fn _402(a0: impl ha_conformance::Harness, a1: usize) -> ExitCode { ha_conformance::run(a0, a1) }

// ha_conformance::servers::Address
fn _403(a0: &[u16]) -> ha_conformance::servers::Address { <ha_conformance::servers::Address>::free(a0) }
fn _404(a0: &impl Display, a1: &[u16]) -> ha_conformance::servers::Address { <ha_conformance::servers::Address>::as_long_as(a0, a1) }
fn _405(a0: ha_conformance::servers::Address) -> Ipv4Addr { <ha_conformance::servers::Address>::ip(a0) }
fn _406(a0: ha_conformance::servers::Address, a1: u16) -> SocketAddr { <ha_conformance::servers::Address>::port(a0, a1) }
fn _407() { fn is<X: Clone + Copy + Debug + Display + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Address>(); }

// ha_conformance::servers::Authority
fn _408() -> Result<ha_conformance::servers::Authority, ha_conformance::Missing> { <ha_conformance::servers::Authority>::new() }
fn _409(a0: &ha_conformance::servers::Authority) -> PathBuf { <ha_conformance::servers::Authority>::certificate(a0) }
fn _410(a0: &ha_conformance::servers::Authority, a1: &str, a2: &str) -> ha_conformance::servers::Certificate { <ha_conformance::servers::Authority>::certify(a0, a1, a2) }
fn _411(a0: &ha_conformance::servers::Authority, a1: &str, a2: &str) -> PathBuf { <ha_conformance::servers::Authority>::write(a0, a1, a2) }
fn _412() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Authority>(); }

// ha_conformance::servers::Call
fn _413<'a>(a: &ha_conformance::servers::Call<'a>) { let _: &&'a str = &a.path; }
fn _414<'a>(a: &ha_conformance::servers::Call<'a>) { let _: &&'a [u8] = &a.message; }
fn _415<'a>() { fn is<X: Clone + Copy + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Call<'a>>(); }

// ha_conformance::servers::Certificate
fn _416(a: &ha_conformance::servers::Certificate) { let _: &PathBuf = &a.certificate; }
fn _417(a: &ha_conformance::servers::Certificate) { let _: &PathBuf = &a.key; }
fn _418(a0: &ha_conformance::servers::Certificate) -> PathBuf { <ha_conformance::servers::Certificate>::in_one_file(a0) }
fn _419() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Certificate>(); }

// ha_conformance::servers::Direction
fn _420(a: &ha_conformance::servers::Direction) -> bool { matches!(a, ha_conformance::servers::Direction::ToServer { .. }) }
fn _421(a: &ha_conformance::servers::Direction) -> bool { matches!(a, ha_conformance::servers::Direction::ToClient { .. }) }
fn _422() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Direction>(); }

// ha_conformance::servers::Fate
fn _423(a: &ha_conformance::servers::Fate) -> bool { matches!(a, ha_conformance::servers::Fate::Pass { .. }) }
fn _424(a: &ha_conformance::servers::Fate) -> bool { matches!(a, ha_conformance::servers::Fate::LoseRequest { .. }) }
fn _425(a: &ha_conformance::servers::Fate) -> bool { matches!(a, ha_conformance::servers::Fate::LoseReply { .. }) }
fn _426(a: &ha_conformance::servers::Fate) -> bool { matches!(a, ha_conformance::servers::Fate::Delay { 0: _, .. }) }
fn _427(a: &ha_conformance::servers::Fate) -> bool { matches!(a, ha_conformance::servers::Fate::DelayReply { 0: _, .. }) }
fn _428(a: &ha_conformance::servers::Fate) -> bool { matches!(a, ha_conformance::servers::Fate::Hold { 0: _, .. }) }
fn _429(a: &ha_conformance::servers::Fate) -> bool { matches!(a, ha_conformance::servers::Fate::Refuse { 0: _, 1: _, .. }) }
fn _430(a: &ha_conformance::servers::Fate) -> bool { matches!(a, ha_conformance::servers::Fate::Answer { 0: _, .. }) }
fn _431(a: &ha_conformance::servers::Fate) -> bool { matches!(a, ha_conformance::servers::Fate::Twice { .. }) }
fn _432() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Fate>(); }

// ha_conformance::servers::Folder
fn _433(a0: &str) -> ha_conformance::servers::Folder { <ha_conformance::servers::Folder>::new(a0) }
fn _434(a0: &ha_conformance::servers::Folder) -> &Path { <ha_conformance::servers::Folder>::path(a0) }
fn _435(a0: &ha_conformance::servers::Folder) { <ha_conformance::servers::Folder>::keep(a0) }
fn _436() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Folder>(); }

// ha_conformance::servers::Gate
fn _437() -> ha_conformance::servers::Gate { <ha_conformance::servers::Gate>::new() }
fn _438(a0: &ha_conformance::servers::Gate) { <ha_conformance::servers::Gate>::open(a0) }
fn _439(a0: &ha_conformance::servers::Gate) -> usize { <ha_conformance::servers::Gate>::waiting(a0) }
fn _440() { fn is<X: Clone + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Gate>(); }

// ha_conformance::servers::Gateway
fn _441(a0: SocketAddr, a1: impl Fn(&ha_conformance::servers::Call<'_>) -> ha_conformance::servers::Fate + Send + Sync + 'static) -> ha_conformance::servers::Gateway { <ha_conformance::servers::Gateway>::start(a0, a1) }
fn _442(a0: &ha_conformance::servers::Gateway) -> SocketAddr { <ha_conformance::servers::Gateway>::address(a0) }
fn _443(a0: &ha_conformance::servers::Gateway, a1: SocketAddr) { <ha_conformance::servers::Gateway>::lead_to(a0, a1) }
fn _444() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Gateway>(); }

// ha_conformance::servers::Host
fn _445(a0: &ha_conformance::servers::Host) -> &str { <ha_conformance::servers::Host>::name(a0) }
fn _446(a0: &ha_conformance::servers::Host) -> &Path { <ha_conformance::servers::Host>::data(a0) }
fn _447(a0: &ha_conformance::servers::Host) -> Option<u32> { <ha_conformance::servers::Host>::process_id(a0) }
fn _448(a0: &ha_conformance::servers::Host) { <ha_conformance::servers::Host>::launch(a0) }
fn _449(a0: &ha_conformance::servers::Host) { <ha_conformance::servers::Host>::kill(a0) }
fn _450(a0: &ha_conformance::servers::Host) { <ha_conformance::servers::Host>::end(a0) }
fn _451(a0: &ha_conformance::servers::Host) { <ha_conformance::servers::Host>::stop(a0) }
fn _452(a0: &ha_conformance::servers::Host) { <ha_conformance::servers::Host>::resume(a0) }
fn _453(a0: &ha_conformance::servers::Host) -> bool { <ha_conformance::servers::Host>::is_running(a0) }
fn _454(a0: &ha_conformance::servers::Host) -> bool { <ha_conformance::servers::Host>::is_frozen(a0) }
fn _455(a0: &ha_conformance::servers::Host) -> String { <ha_conformance::servers::Host>::log_tail(a0) }
fn _456() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Host>(); }

// ha_conformance::servers::Process
fn _457<A: AsRef<OsStr>>(a0: impl Into<String>, a1: &Path, a2: impl IntoIterator<Item = A>, a3: impl Into<PathBuf>) -> ha_conformance::servers::Process { <ha_conformance::servers::Process>::start(a0, a1, a2, a3) }
fn _458(a0: &ha_conformance::servers::Process) -> u32 { <ha_conformance::servers::Process>::id(a0) }
fn _459(a0: &mut ha_conformance::servers::Process) -> bool { <ha_conformance::servers::Process>::is_running(a0) }
fn _460(a0: &mut ha_conformance::servers::Process) -> Option<ExitStatus> { <ha_conformance::servers::Process>::kill(a0) }
fn _461(a0: &mut ha_conformance::servers::Process, a1: Duration) -> Option<ExitStatus> { <ha_conformance::servers::Process>::terminate(a0, a1) }
fn _462(a0: &mut ha_conformance::servers::Process) { <ha_conformance::servers::Process>::stop(a0) }
fn _463(a0: &mut ha_conformance::servers::Process) { <ha_conformance::servers::Process>::resume(a0) }
fn _464(a0: &ha_conformance::servers::Process) -> bool { <ha_conformance::servers::Process>::is_frozen(a0) }
fn _465(a0: &ha_conformance::servers::Process) -> String { <ha_conformance::servers::Process>::log_tail(a0) }
fn _466() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Process>(); }

// ha_conformance::servers::Program
fn _467(a0: &str) -> Result<ha_conformance::servers::Program, ha_conformance::Missing> { <ha_conformance::servers::Program>::find(a0) }
fn _468(a0: &ha_conformance::servers::Program) -> &Path { <ha_conformance::servers::Program>::path(a0) }
fn _469() { fn is<X: Clone + Debug + Display + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Program>(); }

// ha_conformance::servers::Proxy
fn _470(a0: SocketAddr) -> ha_conformance::servers::Proxy { <ha_conformance::servers::Proxy>::start(a0) }
fn _471(a0: SocketAddr, a1: SocketAddr) -> ha_conformance::servers::Proxy { <ha_conformance::servers::Proxy>::start_at(a0, a1) }
fn _472(a0: &ha_conformance::servers::Proxy) -> SocketAddr { <ha_conformance::servers::Proxy>::address(a0) }
fn _473(a0: &ha_conformance::servers::Proxy) { <ha_conformance::servers::Proxy>::cut(a0) }
fn _474(a0: &ha_conformance::servers::Proxy) { <ha_conformance::servers::Proxy>::refuse(a0) }
fn _475(a0: &ha_conformance::servers::Proxy, a1: IpAddr) { <ha_conformance::servers::Proxy>::refuse_from(a0, a1) }
fn _476(a0: &ha_conformance::servers::Proxy) { <ha_conformance::servers::Proxy>::reset(a0) }
fn _477(a0: &ha_conformance::servers::Proxy, a1: ha_conformance::servers::Direction) { <ha_conformance::servers::Proxy>::hold(a0, a1) }
fn _478(a0: &ha_conformance::servers::Proxy) { <ha_conformance::servers::Proxy>::swallow_replies(a0) }
fn _479(a0: &ha_conformance::servers::Proxy, a1: Duration, a2: Duration) { <ha_conformance::servers::Proxy>::delay(a0, a1, a2) }
fn _480(a0: &ha_conformance::servers::Proxy, a1: ha_conformance::servers::Direction, a2: u64) { <ha_conformance::servers::Proxy>::reset_after(a0, a1, a2) }
fn _481(a0: &ha_conformance::servers::Proxy, a1: impl Into<Bytes>) { <ha_conformance::servers::Proxy>::answer(a0, a1) }
fn _482(a0: &ha_conformance::servers::Proxy, a1: SocketAddr) { <ha_conformance::servers::Proxy>::lead_to(a0, a1) }
fn _483(a0: &ha_conformance::servers::Proxy) { <ha_conformance::servers::Proxy>::heal(a0) }
fn _484(a0: &ha_conformance::servers::Proxy) -> u64 { <ha_conformance::servers::Proxy>::connections(a0) }
fn _485(a0: &ha_conformance::servers::Proxy, a1: ha_conformance::servers::Direction) -> u64 { <ha_conformance::servers::Proxy>::passed(a0, a1) }
fn _486() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Proxy>(); }

// ha_conformance::servers::Recorder
fn _487(a0: impl Into<PathBuf>, a1: impl Into<String>, a2: u64) -> io::Result<ha_conformance::servers::Recorder> { <ha_conformance::servers::Recorder>::new(a0, a1, a2) }
fn _488() -> u64 { <ha_conformance::servers::Recorder>::now() }
fn _489(a0: &ha_conformance::servers::Recorder, a1: ha_conformance::history::Event) { <ha_conformance::servers::Recorder>::record(a0, a1) }
fn _490(a0: &ha_conformance::servers::Recorder, a1: u64, a2: ha_conformance::history::Event) { <ha_conformance::servers::Recorder>::record_at(a0, a1, a2) }
fn _491(a0: &ha_conformance::servers::Recorder, a1: &str, a2: u64, a3: u64, a4: ha_conformance::history::Event) { <ha_conformance::servers::Recorder>::record_of(a0, a1, a2, a3, a4) }
fn _492() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Recorder>(); }

// ha_conformance::servers::Scene
fn _493(a0: ha_conformance::servers::holder::Site) -> ha_conformance::servers::Scene { <ha_conformance::servers::Scene>::new(a0) }
fn _494(a0: &ha_conformance::servers::Scene) -> &str { <ha_conformance::servers::Scene>::url(a0) }
fn _495(a0: &ha_conformance::servers::Scene, a1: &str, a2: u64, a3: ha_conformance::servers::holder::Work) -> ha_conformance::servers::holder::Holder { <ha_conformance::servers::Scene>::start(a0, a1, a2, a3) }
fn _496(a0: &ha_conformance::servers::Scene, a1: &str, a2: &str, a3: ha_conformance::servers::holder::Work) -> ha_conformance::servers::holder::Holder { <ha_conformance::servers::Scene>::start_at(a0, a1, a2, a3) }
fn _497(a0: &ha_conformance::servers::Scene, a1: &str, a2: Option<&str>) -> u64 { <ha_conformance::servers::Scene>::fault(a0, a1, a2) }
fn _498(a0: &ha_conformance::servers::Scene, a1: u64) { <ha_conformance::servers::Scene>::healed(a0, a1) }
fn _499(a0: &ha_conformance::servers::Scene) { <ha_conformance::servers::Scene>::calm(a0) }
fn _500(a0: &ha_conformance::servers::Scene, a1: &dyn ha_core::spi::Backend, a2: Duration) { <ha_conformance::servers::Scene>::find_ghosts(a0, a1, a2) }
fn _501(a0: &ha_conformance::servers::Scene) -> ha_conformance::history::History { <ha_conformance::servers::Scene>::history(a0) }
fn _502(a0: &ha_conformance::servers::Scene, a1: &ha_conformance::invariants::Bounds) -> ha_conformance::history::History { <ha_conformance::servers::Scene>::judge(a0, a1) }
fn _503() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Scene>(); }

// ha_conformance::servers::broken::BLIND
fn _504() { let _: &str = ha_conformance::servers::broken::BLIND; }

// ha_conformance::servers::broken::Defect
fn _505(a: &ha_conformance::servers::broken::Defect) -> bool { matches!(a, ha_conformance::servers::broken::Defect::Repeats { .. }) }
fn _506(a: &ha_conformance::servers::broken::Defect) -> bool { matches!(a, ha_conformance::servers::broken::Defect::PassesOverGaps { .. }) }
fn _507(a: &ha_conformance::servers::broken::Defect) -> bool { matches!(a, ha_conformance::servers::broken::Defect::RenewsBlindly { .. }) }
fn _508() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::broken::Defect>(); }

// ha_conformance::servers::broken::failure_of
fn _509(a0: impl FnOnce()) -> String { ha_conformance::servers::broken::failure_of(a0) }

// ha_conformance::servers::broken::with
fn _510(a0: ha_conformance::servers::broken::Defect, a1: Arc<dyn ha_core::spi::Backend>) -> Arc<dyn ha_core::spi::Backend> { ha_conformance::servers::broken::with(a0, a1) }

// ha_conformance::servers::dropping::acquires
async fn _511(a0: impl Fn() -> Arc<dyn ha_core::spi::Backend>, a1: usize) { ha_conformance::servers::dropping::acquires(a0, a1).await }

// ha_conformance::servers::dropping::campaigns
async fn _512(a0: impl Fn() -> Arc<dyn ha_core::spi::Backend>, a1: usize) { ha_conformance::servers::dropping::campaigns(a0, a1).await }

// ha_conformance::servers::etcd::Etcd
fn _513() -> ha_conformance::servers::etcd::EtcdBuilder { <ha_conformance::servers::etcd::Etcd>::builder() }
fn _514(a0: &ha_conformance::servers::etcd::Etcd) -> Vec<String> { <ha_conformance::servers::etcd::Etcd>::urls(a0) }
fn _515(a0: &ha_conformance::servers::etcd::Etcd, a1: usize) -> &ha_conformance::servers::etcd::Member { <ha_conformance::servers::etcd::Etcd>::member(a0, a1) }
fn _516(a0: &ha_conformance::servers::etcd::Etcd) -> &[ha_conformance::servers::etcd::Member] { <ha_conformance::servers::etcd::Etcd>::members(a0) }
fn _517(a0: &ha_conformance::servers::etcd::Etcd) -> usize { <ha_conformance::servers::etcd::Etcd>::leader(a0) }
fn _518(a0: &ha_conformance::servers::etcd::Etcd) { <ha_conformance::servers::etcd::Etcd>::wait_until_ready(a0) }
fn _519(a0: &ha_conformance::servers::etcd::Etcd) -> String { <ha_conformance::servers::etcd::Etcd>::logs(a0) }
fn _520(a0: &ha_conformance::servers::etcd::Etcd) -> &ha_conformance::servers::Folder { <ha_conformance::servers::etcd::Etcd>::folder(a0) }
fn _521() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::etcd::Etcd>(); }

// ha_conformance::servers::etcd::EtcdBuilder
fn _522(a0: ha_conformance::servers::etcd::EtcdBuilder, a1: impl Into<String>) -> ha_conformance::servers::etcd::EtcdBuilder { <ha_conformance::servers::etcd::EtcdBuilder>::program(a0, a1) }
fn _523(a0: ha_conformance::servers::etcd::EtcdBuilder, a1: usize) -> ha_conformance::servers::etcd::EtcdBuilder { <ha_conformance::servers::etcd::EtcdBuilder>::members(a0, a1) }
fn _524(a0: ha_conformance::servers::etcd::EtcdBuilder, a1: Duration, a2: Duration) -> ha_conformance::servers::etcd::EtcdBuilder { <ha_conformance::servers::etcd::EtcdBuilder>::timing(a0, a1, a2) }
fn _525(a0: ha_conformance::servers::etcd::EtcdBuilder) -> ha_conformance::servers::etcd::EtcdBuilder { <ha_conformance::servers::etcd::EtcdBuilder>::tls(a0) }
fn _526(a0: ha_conformance::servers::etcd::EtcdBuilder, a1: impl Into<String>) -> ha_conformance::servers::etcd::EtcdBuilder { <ha_conformance::servers::etcd::EtcdBuilder>::argument(a0, a1) }
fn _527(a0: ha_conformance::servers::etcd::EtcdBuilder) -> Result<ha_conformance::servers::etcd::Etcd, ha_conformance::Missing> { <ha_conformance::servers::etcd::EtcdBuilder>::start(a0) }
fn _528(a0: ha_conformance::servers::etcd::EtcdBuilder) -> Result<ha_conformance::servers::etcd::Etcd, ha_conformance::Missing> { <ha_conformance::servers::etcd::EtcdBuilder>::prepare(a0) }
fn _529() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::etcd::EtcdBuilder>(); }

// ha_conformance::servers::etcd::Member
fn _530(a0: &ha_conformance::servers::etcd::Member) -> String { <ha_conformance::servers::etcd::Member>::url(a0) }
fn _531(a0: &ha_conformance::servers::etcd::Member) -> SocketAddr { <ha_conformance::servers::etcd::Member>::client_address(a0) }
fn _532(a0: &ha_conformance::servers::etcd::Member) -> &str { <ha_conformance::servers::etcd::Member>::initial_cluster(a0) }
fn _533(a0: &ha_conformance::servers::etcd::Member) { <ha_conformance::servers::etcd::Member>::start(a0) }
fn _534(a0: &ha_conformance::servers::etcd::Member) -> bool { <ha_conformance::servers::etcd::Member>::leads(a0) }
fn _535(a0: &ha_conformance::servers::etcd::Member) -> bool { <ha_conformance::servers::etcd::Member>::is_healthy(a0) }
fn _536(a0: &ha_conformance::servers::etcd::Member) -> Option<String> { <ha_conformance::servers::etcd::Member>::metrics(a0) }
fn _537() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::etcd::Member>(); }

// ha_conformance::servers::holder::Holder
fn _538(a0: &ha_conformance::servers::Folder, a1: &ha_conformance::servers::holder::Site, a2: &str, a3: u64, a4: ha_conformance::servers::holder::Work) -> ha_conformance::servers::holder::Holder { <ha_conformance::servers::holder::Holder>::start(a0, a1, a2, a3, a4) }
fn _539(a0: &ha_conformance::servers::holder::Holder) -> &str { <ha_conformance::servers::holder::Holder>::node(a0) }
fn _540(a0: &ha_conformance::servers::holder::Holder) -> u32 { <ha_conformance::servers::holder::Holder>::id(a0) }
fn _541(a0: &mut ha_conformance::servers::holder::Holder) { <ha_conformance::servers::holder::Holder>::kill(a0) }
fn _542(a0: &mut ha_conformance::servers::holder::Holder) { <ha_conformance::servers::holder::Holder>::freeze(a0) }
fn _543(a0: &mut ha_conformance::servers::holder::Holder) { <ha_conformance::servers::holder::Holder>::thaw(a0) }
fn _544(a0: &mut ha_conformance::servers::holder::Holder) { <ha_conformance::servers::holder::Holder>::end(a0) }
fn _545(a0: &ha_conformance::servers::holder::Holder) -> ha_conformance::history::History { <ha_conformance::servers::holder::Holder>::history(a0) }
fn _546(a0: &ha_conformance::servers::holder::Holder, a1: impl Fn(&ha_conformance::history::Event) -> bool) -> usize { <ha_conformance::servers::holder::Holder>::count(a0, a1) }
fn _547(a0: &mut ha_conformance::servers::holder::Holder, a1: &str, a2: usize, a3: Duration, a4: impl Fn(&ha_conformance::history::Event) -> bool) { <ha_conformance::servers::holder::Holder>::wait_for(a0, a1, a2, a3, a4) }
fn _548(a0: &mut ha_conformance::servers::holder::Holder, a1: usize, a2: Duration) { <ha_conformance::servers::holder::Holder>::wait_for_grant(a0, a1, a2) }
fn _549(a0: &ha_conformance::servers::holder::Holder) -> u64 { <ha_conformance::servers::holder::Holder>::incarnation(a0) }
fn _550() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::holder::Holder>(); }

// ha_conformance::servers::holder::Site
fn _551(a: &ha_conformance::servers::holder::Site) { let _: &String = &a.url; }
fn _552(a: &ha_conformance::servers::holder::Site) { let _: &String = &a.namespace; }
fn _553(a: &ha_conformance::servers::holder::Site) { let _: &Duration = &a.ttl; }
fn _554(a0: impl Into<String>, a1: impl Into<String>, a2: Duration) -> ha_conformance::servers::holder::Site { <ha_conformance::servers::holder::Site>::new(a0, a1, a2) }
fn _555() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::holder::Site>(); }

// ha_conformance::servers::holder::Work
fn _556(a: &ha_conformance::servers::holder::Work) { let _: &ha_conformance::history::Recipe = &a.recipe; }
fn _557(a: &ha_conformance::servers::holder::Work) { let _: &String = &a.name; }
fn _558(a: &ha_conformance::servers::holder::Work) { let _: &usize = &a.callers; }
fn _559(a: &ha_conformance::servers::holder::Work) { let _: &Option<Duration> = &a.hold; }
fn _560(a: &ha_conformance::servers::holder::Work) { let _: &Duration = &a.pause; }
fn _561(a0: ha_conformance::history::Recipe, a1: impl Into<String>) -> ha_conformance::servers::holder::Work { <ha_conformance::servers::holder::Work>::hold(a0, a1) }
fn _562(a0: ha_conformance::history::Recipe, a1: impl Into<String>, a2: usize, a3: Duration, a4: Duration) -> ha_conformance::servers::holder::Work { <ha_conformance::servers::holder::Work>::take_turns(a0, a1, a2, a3, a4) }
fn _563() { fn is<X: Clone + Debug + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::servers::holder::Work>(); }
fn _564<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::servers::holder::Work>(); }

// ha_conformance::servers::holder::main
fn _565(a0: impl Fn(&str) -> Arc<dyn ha_core::spi::Backend>) -> Option<ExitCode> { ha_conformance::servers::holder::main(a0) }

// ha_conformance::servers::or_skip
fn _566<T>(a0: Result<T, ha_conformance::Missing>) -> Option<T> { ha_conformance::servers::or_skip(a0) }

// ha_conformance::servers::recorded
fn _567(a0: &Path) -> ha_conformance::history::History { ha_conformance::servers::recorded(a0) }

// ha_conformance::servers::redis::Member
fn _568(a0: &ha_conformance::servers::redis::Member) -> SocketAddr { <ha_conformance::servers::redis::Member>::address(a0) }
fn _569(a0: &ha_conformance::servers::redis::Member) -> SocketAddr { <ha_conformance::servers::redis::Member>::back_address(a0) }
fn _570(a0: &ha_conformance::servers::redis::Member) { <ha_conformance::servers::redis::Member>::cut_off(a0) }
fn _571(a0: &ha_conformance::servers::redis::Member) { <ha_conformance::servers::redis::Member>::rejoin(a0) }
fn _572(a0: &ha_conformance::servers::redis::Member, a1: i64) { <ha_conformance::servers::redis::Member>::set_clock_ahead(a0, a1) }
fn _573(a0: &ha_conformance::servers::redis::Member) { <ha_conformance::servers::redis::Member>::start(a0) }
fn _574(a0: &ha_conformance::servers::redis::Member) -> bool { <ha_conformance::servers::redis::Member>::is_healthy(a0) }
fn _575(a0: &ha_conformance::servers::redis::Member) -> bool { <ha_conformance::servers::redis::Member>::is_reachable(a0) }
fn _576(a0: &ha_conformance::servers::redis::Member) -> bool { <ha_conformance::servers::redis::Member>::is_primary(a0) }
fn _577(a0: &ha_conformance::servers::redis::Member, a1: &[&str]) -> Option<Vec<String>> { <ha_conformance::servers::redis::Member>::ask(a0, a1) }
fn _578(a0: &ha_conformance::servers::redis::Member, a1: &[&str]) -> Vec<String> { <ha_conformance::servers::redis::Member>::tell(a0, a1) }
fn _579() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::redis::Member>(); }

// ha_conformance::servers::redis::Redis
fn _580() { let _: &str = <ha_conformance::servers::redis::Redis>::MASTER; }
fn _581() -> ha_conformance::servers::redis::RedisBuilder { <ha_conformance::servers::redis::Redis>::builder() }
fn _582(a0: &ha_conformance::servers::redis::Redis, a1: usize) -> &ha_conformance::servers::redis::Member { <ha_conformance::servers::redis::Redis>::server(a0, a1) }
fn _583(a0: &ha_conformance::servers::redis::Redis) -> &[ha_conformance::servers::redis::Member] { <ha_conformance::servers::redis::Redis>::servers(a0) }
fn _584(a0: &ha_conformance::servers::redis::Redis) -> &[ha_conformance::servers::redis::Member] { <ha_conformance::servers::redis::Redis>::sentinels(a0) }
fn _585(a0: &ha_conformance::servers::redis::Redis) -> Vec<String> { <ha_conformance::servers::redis::Redis>::sentinel_addresses(a0) }
fn _586(a0: &ha_conformance::servers::redis::Redis) -> usize { <ha_conformance::servers::redis::Redis>::primary(a0) }
fn _587(a0: &ha_conformance::servers::redis::Redis) { <ha_conformance::servers::redis::Redis>::wait_until_ready(a0) }
fn _588(a0: &ha_conformance::servers::redis::Redis) -> String { <ha_conformance::servers::redis::Redis>::logs(a0) }
fn _589(a0: &ha_conformance::servers::redis::Redis) -> &ha_conformance::servers::Folder { <ha_conformance::servers::redis::Redis>::folder(a0) }
fn _590() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::redis::Redis>(); }

// ha_conformance::servers::redis::RedisBuilder
fn _591(a0: ha_conformance::servers::redis::RedisBuilder, a1: impl Into<String>) -> ha_conformance::servers::redis::RedisBuilder { <ha_conformance::servers::redis::RedisBuilder>::program(a0, a1) }
fn _592(a0: ha_conformance::servers::redis::RedisBuilder, a1: usize) -> ha_conformance::servers::redis::RedisBuilder { <ha_conformance::servers::redis::RedisBuilder>::replicas(a0, a1) }
fn _593(a0: ha_conformance::servers::redis::RedisBuilder, a1: usize) -> ha_conformance::servers::redis::RedisBuilder { <ha_conformance::servers::redis::RedisBuilder>::sentinels(a0, a1) }
fn _594(a0: ha_conformance::servers::redis::RedisBuilder, a1: Duration) -> ha_conformance::servers::redis::RedisBuilder { <ha_conformance::servers::redis::RedisBuilder>::down_after(a0, a1) }
fn _595(a0: ha_conformance::servers::redis::RedisBuilder) -> ha_conformance::servers::redis::RedisBuilder { <ha_conformance::servers::redis::RedisBuilder>::without_persistence(a0) }
fn _596(a0: ha_conformance::servers::redis::RedisBuilder) -> ha_conformance::servers::redis::RedisBuilder { <ha_conformance::servers::redis::RedisBuilder>::own_clocks(a0) }
fn _597(a0: ha_conformance::servers::redis::RedisBuilder, a1: impl Into<String>) -> ha_conformance::servers::redis::RedisBuilder { <ha_conformance::servers::redis::RedisBuilder>::setting(a0, a1) }
fn _598(a0: ha_conformance::servers::redis::RedisBuilder) -> Result<ha_conformance::servers::redis::Redis, ha_conformance::Missing> { <ha_conformance::servers::redis::RedisBuilder>::start(a0) }
fn _599(a0: ha_conformance::servers::redis::RedisBuilder, a1: usize) -> Result<ha_conformance::servers::redis::RedisCluster, ha_conformance::Missing> { <ha_conformance::servers::redis::RedisBuilder>::start_cluster(a0, a1) }
fn _600() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::redis::RedisBuilder>(); }

// ha_conformance::servers::redis::RedisCluster
fn _601(a0: &ha_conformance::servers::redis::RedisCluster, a1: usize) -> &ha_conformance::servers::redis::Member { <ha_conformance::servers::redis::RedisCluster>::server(a0, a1) }
fn _602(a0: &ha_conformance::servers::redis::RedisCluster) -> &[ha_conformance::servers::redis::Member] { <ha_conformance::servers::redis::RedisCluster>::servers(a0) }
fn _603(a0: &ha_conformance::servers::redis::RedisCluster) -> Vec<String> { <ha_conformance::servers::redis::RedisCluster>::addresses(a0) }
fn _604(a0: &ha_conformance::servers::redis::RedisCluster, a1: &str) -> usize { <ha_conformance::servers::redis::RedisCluster>::primary_of(a0, a1) }
fn _605(a0: &ha_conformance::servers::redis::RedisCluster, a1: usize) -> Vec<usize> { <ha_conformance::servers::redis::RedisCluster>::replicas_of(a0, a1) }
fn _606(a0: &ha_conformance::servers::redis::RedisCluster, a1: &str, a2: usize) { <ha_conformance::servers::redis::RedisCluster>::move_slot_of(a0, a1, a2) }
fn _607(a0: &ha_conformance::servers::redis::RedisCluster, a1: usize) { <ha_conformance::servers::redis::RedisCluster>::cut_off(a0, a1) }
fn _608(a0: &ha_conformance::servers::redis::RedisCluster, a1: usize) { <ha_conformance::servers::redis::RedisCluster>::rejoin(a0, a1) }
fn _609(a0: &ha_conformance::servers::redis::RedisCluster) { <ha_conformance::servers::redis::RedisCluster>::wait_until_ready(a0) }
fn _610(a0: &ha_conformance::servers::redis::RedisCluster) -> String { <ha_conformance::servers::redis::RedisCluster>::logs(a0) }
fn _611(a0: &ha_conformance::servers::redis::RedisCluster) -> &ha_conformance::servers::Folder { <ha_conformance::servers::redis::RedisCluster>::folder(a0) }
fn _612() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::redis::RedisCluster>(); }

// ha_conformance::servers::trial
fn _613(a0: impl Into<String>, a1: &'static [&'static str], a2: impl FnOnce() + Send + 'static) -> Trial { ha_conformance::servers::trial(a0, a1, a2) }

// ha_conformance::servers::zookeeper::Fate
fn _614(a: &ha_conformance::servers::zookeeper::Fate) -> bool { matches!(a, ha_conformance::servers::zookeeper::Fate::Pass { .. }) }
fn _615(a: &ha_conformance::servers::zookeeper::Fate) -> bool { matches!(a, ha_conformance::servers::zookeeper::Fate::LoseRequest { .. }) }
fn _616(a: &ha_conformance::servers::zookeeper::Fate) -> bool { matches!(a, ha_conformance::servers::zookeeper::Fate::LoseReply { .. }) }
fn _617(a: &ha_conformance::servers::zookeeper::Fate) -> bool { matches!(a, ha_conformance::servers::zookeeper::Fate::Delay { 0: _, .. }) }
fn _618(a: &ha_conformance::servers::zookeeper::Fate) -> bool { matches!(a, ha_conformance::servers::zookeeper::Fate::Hold { 0: _, .. }) }
fn _619(a: &ha_conformance::servers::zookeeper::Fate) -> bool { matches!(a, ha_conformance::servers::zookeeper::Fate::Silence { .. }) }
fn _620() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::zookeeper::Fate>(); }

// ha_conformance::servers::zookeeper::Gate
fn _621(a0: &ha_conformance::servers::zookeeper::Gate) { <ha_conformance::servers::zookeeper::Gate>::open(a0) }
fn _622(a0: &ha_conformance::servers::zookeeper::Gate) -> usize { <ha_conformance::servers::zookeeper::Gate>::waiting(a0) }
fn _623() { fn is<X: Clone + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::zookeeper::Gate>(); }

// ha_conformance::servers::zookeeper::Gateway
fn _624(a0: SocketAddr, a1: impl Fn(&[u8]) -> ha_conformance::servers::zookeeper::Fate + Send + Sync + 'static) -> ha_conformance::servers::zookeeper::Gateway { <ha_conformance::servers::zookeeper::Gateway>::start(a0, a1) }
fn _625(a0: &ha_conformance::servers::zookeeper::Gateway) -> SocketAddr { <ha_conformance::servers::zookeeper::Gateway>::address(a0) }
fn _626() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::zookeeper::Gateway>(); }

// ha_conformance::servers::zookeeper::Member
fn _627(a0: &ha_conformance::servers::zookeeper::Member) -> SocketAddr { <ha_conformance::servers::zookeeper::Member>::client_address(a0) }
fn _628(a0: &ha_conformance::servers::zookeeper::Member) -> SocketAddr { <ha_conformance::servers::zookeeper::Member>::secure_address(a0) }
fn _629(a0: &ha_conformance::servers::zookeeper::Member) { <ha_conformance::servers::zookeeper::Member>::start(a0) }
fn _630(a0: &ha_conformance::servers::zookeeper::Member) -> bool { <ha_conformance::servers::zookeeper::Member>::leads(a0) }
fn _631(a0: &ha_conformance::servers::zookeeper::Member) -> bool { <ha_conformance::servers::zookeeper::Member>::is_healthy(a0) }
fn _632(a0: &ha_conformance::servers::zookeeper::Member, a1: &str) -> Option<String> { <ha_conformance::servers::zookeeper::Member>::ask(a0, a1) }
fn _633() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::zookeeper::Member>(); }

// ha_conformance::servers::zookeeper::ZooKeeper
fn _634() -> ha_conformance::servers::zookeeper::ZooKeeperBuilder { <ha_conformance::servers::zookeeper::ZooKeeper>::builder() }
fn _635(a0: &ha_conformance::servers::zookeeper::ZooKeeper) -> Vec<String> { <ha_conformance::servers::zookeeper::ZooKeeper>::addresses(a0) }
fn _636(a0: &ha_conformance::servers::zookeeper::ZooKeeper, a1: usize) -> &ha_conformance::servers::zookeeper::Member { <ha_conformance::servers::zookeeper::ZooKeeper>::member(a0, a1) }
fn _637(a0: &ha_conformance::servers::zookeeper::ZooKeeper) -> &[ha_conformance::servers::zookeeper::Member] { <ha_conformance::servers::zookeeper::ZooKeeper>::members(a0) }
fn _638(a0: &ha_conformance::servers::zookeeper::ZooKeeper) -> usize { <ha_conformance::servers::zookeeper::ZooKeeper>::leader(a0) }
fn _639(a0: &ha_conformance::servers::zookeeper::ZooKeeper) { <ha_conformance::servers::zookeeper::ZooKeeper>::wait_until_ready(a0) }
fn _640(a0: &ha_conformance::servers::zookeeper::ZooKeeper, a1: usize) { <ha_conformance::servers::zookeeper::ZooKeeper>::cut_off(a0, a1) }
fn _641(a0: &ha_conformance::servers::zookeeper::ZooKeeper) { <ha_conformance::servers::zookeeper::ZooKeeper>::rejoin(a0) }
fn _642(a0: &ha_conformance::servers::zookeeper::ZooKeeper) -> String { <ha_conformance::servers::zookeeper::ZooKeeper>::logs(a0) }
fn _643(a0: &ha_conformance::servers::zookeeper::ZooKeeper) -> &ha_conformance::servers::Folder { <ha_conformance::servers::zookeeper::ZooKeeper>::folder(a0) }
fn _644() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::zookeeper::ZooKeeper>(); }

// ha_conformance::servers::zookeeper::ZooKeeperBuilder
fn _645(a0: ha_conformance::servers::zookeeper::ZooKeeperBuilder, a1: usize) -> ha_conformance::servers::zookeeper::ZooKeeperBuilder { <ha_conformance::servers::zookeeper::ZooKeeperBuilder>::members(a0, a1) }
fn _646(a0: ha_conformance::servers::zookeeper::ZooKeeperBuilder, a1: Duration) -> ha_conformance::servers::zookeeper::ZooKeeperBuilder { <ha_conformance::servers::zookeeper::ZooKeeperBuilder>::tick(a0, a1) }
fn _647(a0: ha_conformance::servers::zookeeper::ZooKeeperBuilder, a1: impl Into<String>, a2: impl Into<String>) -> ha_conformance::servers::zookeeper::ZooKeeperBuilder { <ha_conformance::servers::zookeeper::ZooKeeperBuilder>::setting(a0, a1, a2) }
fn _648(a0: ha_conformance::servers::zookeeper::ZooKeeperBuilder, a1: impl Into<String>) -> ha_conformance::servers::zookeeper::ZooKeeperBuilder { <ha_conformance::servers::zookeeper::ZooKeeperBuilder>::java(a0, a1) }
fn _649(a0: ha_conformance::servers::zookeeper::ZooKeeperBuilder, a1: &Path, a2: &Path) -> ha_conformance::servers::zookeeper::ZooKeeperBuilder { <ha_conformance::servers::zookeeper::ZooKeeperBuilder>::tls(a0, a1, a2) }
fn _650(a0: ha_conformance::servers::zookeeper::ZooKeeperBuilder) -> ha_conformance::servers::zookeeper::ZooKeeperBuilder { <ha_conformance::servers::zookeeper::ZooKeeperBuilder>::separable(a0) }
fn _651(a0: ha_conformance::servers::zookeeper::ZooKeeperBuilder) -> Result<ha_conformance::servers::zookeeper::ZooKeeper, ha_conformance::Missing> { <ha_conformance::servers::zookeeper::ZooKeeperBuilder>::start(a0) }
fn _652(a0: ha_conformance::servers::zookeeper::ZooKeeperBuilder) -> Result<ha_conformance::servers::zookeeper::ZooKeeper, ha_conformance::Missing> { <ha_conformance::servers::zookeeper::ZooKeeperBuilder>::prepare(a0) }
fn _653() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::zookeeper::ZooKeeperBuilder>(); }

// ha_conformance::sim::Clock
fn _654(a: &ha_conformance::sim::Clock) { let _: &Duration = &a.offset; }
fn _655(a: &ha_conformance::sim::Clock) { let _: &i64 = &a.rate_ppm; }
fn _656() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::Clock>(); }

// ha_conformance::sim::Counter
fn _657(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::LostRequest { .. }) }
fn _658(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::LostReply { .. }) }
fn _659(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Duplicate { .. }) }
fn _660(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::LateCopyKilled { .. }) }
fn _661(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::ResolvedApplied { .. }) }
fn _662(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::ResolvedAbsent { .. }) }
fn _663(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::SlowMessage { .. }) }
fn _664(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::CutBoth { .. }) }
fn _665(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::CutRequests { .. }) }
fn _666(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::CutReplies { .. }) }
fn _667(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::CutData { .. }) }
fn _668(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Frozen { .. }) }
fn _669(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::FrozenLong { .. }) }
fn _670(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Suspended { .. }) }
fn _671(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::ShutDown { .. }) }
fn _672(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Deleted { .. }) }
fn _673(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Crashed { .. }) }
fn _674(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Restarted { .. }) }
fn _675(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Replaced { .. }) }
fn _676(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Joined { .. }) }
fn _677(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Rejoined { .. }) }
fn _678(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Resynced { .. }) }
fn _679(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Expired { .. }) }
fn _680(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::WatchGap { .. }) }
fn _681(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Older { .. }) }
fn _682(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Forgotten { .. }) }
fn _683(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Lost { .. }) }
fn _684(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Shortened { .. }) }
fn _685(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Misled { .. }) }
fn _686(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Dropped { .. }) }
fn _687(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::DroppedAtPoll { .. }) }
fn _688(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Granted { .. }) }
fn _689(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::LostWhileHeld { .. }) }
fn _690(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::MovedNode { .. }) }
fn _691(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::StaleWrite { .. }) }
fn _692(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Reopened { .. }) }
fn _693(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Transferred { .. }) }
fn _694(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Downgraded { .. }) }
fn _695(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Vanished { .. }) }
fn _696(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Revoked { .. }) }
fn _697(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::MemberLeft { .. }) }
fn _698(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::LastActFirst { .. }) }
fn _699(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::LastAct { .. }) }
fn _700(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Announced { .. }) }
fn _701(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Completed { .. }) }
fn _702(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::DeadLetter { .. }) }
fn _703(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::SleeperWoken { .. }) }
fn _704(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::ForgottenItem { .. }) }
fn _705(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::GivenBack { .. }) }
fn _706(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::StaleClaim { .. }) }
fn _707(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::ChosenByStore { .. }) }
fn _708(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::ChosenByWorker { .. }) }
fn _709(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::SlotTaken { .. }) }
fn _710(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Failed { .. }) }
fn _711(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::LetGo { .. }) }
fn _712(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Drained { .. }) }
fn _713(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Paused { .. }) }
fn _714(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::WishRefused { .. }) }
fn _715(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::WishUnknown { .. }) }
fn _716(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::JobRun { .. }) }
fn _717() { let _: &'static [ha_conformance::sim::Counter] = <ha_conformance::sim::Counter>::ALL; }
fn _718(a0: ha_conformance::sim::Counter) -> &'static str { <ha_conformance::sim::Counter>::text(a0) }
fn _719() { fn is<X: Clone + Copy + Debug + Eq + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::Counter>(); }

// ha_conformance::sim::Counters
fn _720(a0: &ha_conformance::sim::Counters, a1: ha_conformance::sim::Counter) { <ha_conformance::sim::Counters>::add(a0, a1) }
fn _721(a0: &ha_conformance::sim::Counters, a1: ha_conformance::sim::Counter) -> u64 { <ha_conformance::sim::Counters>::get(a0, a1) }
fn _722(a0: &ha_conformance::sim::Counters, a1: &ha_conformance::sim::Counters) { <ha_conformance::sim::Counters>::merge(a0, a1) }
fn _723(a0: &ha_conformance::sim::Counters, a1: impl IntoIterator<Item = ha_conformance::sim::Counter>) -> Vec<ha_conformance::sim::Counter> { <ha_conformance::sim::Counters>::missing(a0, a1) }
fn _724() { fn is<X: Debug + Default + Display + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::Counters>(); }

// ha_conformance::sim::Defect
fn _725(a: &ha_conformance::sim::Defect) -> bool { matches!(a, ha_conformance::sim::Defect::Core { 0: _, .. }) }
fn _726(a: &ha_conformance::sim::Defect) -> bool { matches!(a, ha_conformance::sim::Defect::Store { 0: _, .. }) }
fn _727(a: &ha_conformance::sim::Defect) -> bool { matches!(a, ha_conformance::sim::Defect::ClockStopsInSuspend { .. }) }
fn _728() -> impl Iterator<Item = ha_conformance::sim::Defect> { <ha_conformance::sim::Defect>::all() }
fn _729(a0: &str) -> Option<ha_conformance::sim::Defect> { <ha_conformance::sim::Defect>::named(a0) }
fn _730() { fn is<X: Clone + Copy + Debug + Display + Eq + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::Defect>(); }

// ha_conformance::sim::NodeId
use ha_conformance::sim::NodeId as _731;

// ha_conformance::sim::Random
fn _732(a0: u64) -> ha_conformance::sim::Random { <ha_conformance::sim::Random>::new(a0) }
fn _733(a0: &mut ha_conformance::sim::Random) -> u64 { <ha_conformance::sim::Random>::draw(a0) }
fn _734(a0: &mut ha_conformance::sim::Random, a1: u64) -> u64 { <ha_conformance::sim::Random>::below(a0, a1) }
fn _735(a0: &mut ha_conformance::sim::Random, a1: u64, a2: u64) -> u64 { <ha_conformance::sim::Random>::between(a0, a1, a2) }
fn _736(a0: &mut ha_conformance::sim::Random, a1: u64) -> bool { <ha_conformance::sim::Random>::chance(a0, a1) }
fn _737(a0: &mut ha_conformance::sim::Random) -> ha_conformance::sim::Random { <ha_conformance::sim::Random>::fork(a0) }
fn _738() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::Random>(); }

// ha_conformance::sim::Report
fn _739(a: &ha_conformance::sim::Report) { let _: &u64 = &a.seed; }
fn _740(a: &ha_conformance::sim::Report) { let _: &u64 = &a.trace; }
fn _741(a: &ha_conformance::sim::Report) { let _: &Arc<ha_conformance::sim::Counters> = &a.counters; }
fn _742(a: &ha_conformance::sim::Report) { let _: &ha_conformance::history::History = &a.history; }
fn _743(a: &ha_conformance::sim::Report) { let _: &Vec<String> = &a.violations; }
fn _744(a: &ha_conformance::sim::Report) { let _: &u64 = &a.polls; }
fn _745() { fn is<X: Debug + Display + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::Report>(); }

// ha_conformance::sim::Settings
fn _746(a: &ha_conformance::sim::Settings) { let _: &usize = &a.nodes; }
fn _747(a: &ha_conformance::sim::Settings) { let _: &Duration = &a.span; }
fn _748(a: &ha_conformance::sim::Settings) { let _: &Option<ha_conformance::sim::Defect> = &a.defect; }
fn _749() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::Settings>(); }

// ha_conformance::sim::SimRuntime
fn _750() { fn is<X: Debug + Send + Sync + ha_core::runtime::Runtime + ?Sized>() {} is::<ha_conformance::sim::SimRuntime>(); }

// ha_conformance::sim::Sleep
fn _751() { fn is<X: Debug + Future + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::Sleep>(); }

// ha_conformance::sim::StoreBug
fn _752(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::NoKill { .. }) }
fn _753(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::ReadConcludes { .. }) }
fn _754(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::RepeatWithoutLook { .. }) }
fn _755(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::LostReplyIsAnError { .. }) }
fn _756(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::RenewalFromCache { .. }) }
fn _757(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::OldPrimaryRenews { .. }) }
fn _758(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::LineageHidden { .. }) }
fn _759(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::LossUnnoticed { .. }) }
fn _760(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::CreateReplaces { .. }) }
fn _761(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::ReadBackBefore { .. }) }
fn _762(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::WatchLosesRemovals { .. }) }
fn _763(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::NoSnapshotAfterGap { .. }) }
fn _764(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::DroppedCommitLeavesGhost { .. }) }
fn _765(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::RelaxedPageForgets { .. }) }
fn _766() { let _: &'static [ha_conformance::sim::StoreBug] = <ha_conformance::sim::StoreBug>::ALL; }
fn _767() { fn is<X: Clone + Copy + Debug + Eq + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::StoreBug>(); }

// ha_conformance::sim::Subject
fn _768(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Mutex { .. }) }
fn _769(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Election { .. }) }
fn _770(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Shared { .. }) }
fn _771(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Group { .. }) }
fn _772(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Partitions { .. }) }
fn _773(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Work { .. }) }
fn _774(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Store { .. }) }
fn _775(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Steering { .. }) }
fn _776() { let _: &'static [ha_conformance::sim::Subject] = <ha_conformance::sim::Subject>::ALL; }
fn _777(a0: ha_conformance::sim::Subject) -> &'static str { <ha_conformance::sim::Subject>::name(a0) }
fn _778() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::Subject>(); }

// ha_conformance::sim::World
fn _779(a0: u64) -> Arc<ha_conformance::sim::World> { <ha_conformance::sim::World>::new(a0) }
fn _780(a0: &ha_conformance::sim::World) -> u64 { <ha_conformance::sim::World>::now(a0) }
fn _781(a0: &ha_conformance::sim::World) -> u64 { <ha_conformance::sim::World>::polls(a0) }
fn _782(a0: &ha_conformance::sim::World) -> u64 { <ha_conformance::sim::World>::trace(a0) }
fn _783(a0: &ha_conformance::sim::World, a1: u64) { <ha_conformance::sim::World>::note(a0, a1) }
fn _784<T>(a0: &ha_conformance::sim::World, a1: impl FnOnce(&mut ha_conformance::sim::Random) -> T) -> T { <ha_conformance::sim::World>::draw(a0, a1) }
fn _785(a0: &ha_conformance::sim::World, a1: ha_conformance::sim::Clock) -> ha_conformance::sim::NodeId { <ha_conformance::sim::World>::add_node(a0, a1) }
fn _786(a0: &Arc<ha_conformance::sim::World>, a1: ha_conformance::sim::NodeId) -> Arc<ha_conformance::sim::SimRuntime> { <ha_conformance::sim::World>::runtime(a0, a1) }
fn _787(a0: &ha_conformance::sim::World, a1: ha_conformance::sim::NodeId) -> bool { <ha_conformance::sim::World>::is_crashed(a0, a1) }
fn _788(a0: &ha_conformance::sim::World, a1: ha_conformance::sim::NodeId) { <ha_conformance::sim::World>::freeze(a0, a1) }
fn _789(a0: &ha_conformance::sim::World, a1: ha_conformance::sim::NodeId, a2: bool) { <ha_conformance::sim::World>::suspend(a0, a1, a2) }
fn _790(a0: &ha_conformance::sim::World, a1: ha_conformance::sim::NodeId) { <ha_conformance::sim::World>::thaw(a0, a1) }
fn _791(a0: &ha_conformance::sim::World, a1: ha_conformance::sim::NodeId) { <ha_conformance::sim::World>::crash(a0, a1) }
fn _792(a0: &ha_conformance::sim::World, a1: ha_conformance::sim::NodeId, a2: ha_core::runtime::BoxFuture<'static, ()>) { <ha_conformance::sim::World>::spawn(a0, a1, a2) }
fn _793(a0: &Arc<ha_conformance::sim::World>, a1: u64) { <ha_conformance::sim::World>::run_until(a0, a1) }
fn _794(a0: &Arc<ha_conformance::sim::World>, a1: Duration) -> ha_conformance::sim::Sleep { <ha_conformance::sim::World>::sleep(a0, a1) }
fn _795(a0: &Arc<ha_conformance::sim::World>, a1: u64) -> ha_conformance::sim::Sleep { <ha_conformance::sim::World>::sleep_until(a0, a1) }
fn _796(a0: &ha_conformance::sim::World) { <ha_conformance::sim::World>::end(a0) }
fn _797() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::World>(); }

// ha_conformance::sim::batch::Batch
fn _798(a: &ha_conformance::sim::batch::Batch) { let _: &u64 = &a.from; }
fn _799(a: &ha_conformance::sim::batch::Batch) { let _: &u64 = &a.count; }
fn _800(a: &ha_conformance::sim::batch::Batch) { let _: &Option<Duration> = &a.limit; }
fn _801(a: &ha_conformance::sim::batch::Batch) { let _: &u64 = &a.threads; }
fn _802(a: &ha_conformance::sim::batch::Batch) { let _: &Vec<ha_conformance::sim::Subject> = &a.subjects; }
fn _803() { fn is<X: Clone + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::batch::Batch>(); }

// ha_conformance::sim::batch::Catch
fn _804(a: &ha_conformance::sim::batch::Catch) { let _: &u64 = &a.seed; }
fn _805(a: &ha_conformance::sim::batch::Catch) { let _: &&'static str = &a.subject; }
fn _806(a: &ha_conformance::sim::batch::Catch) { let _: &Vec<String> = &a.invariants; }
fn _807() { fn is<X: Clone + Debug + Eq + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::batch::Catch>(); }

// ha_conformance::sim::batch::Outcome
fn _808(a: &ha_conformance::sim::batch::Outcome) { let _: &u64 = &a.seeds; }
fn _809(a: &ha_conformance::sim::batch::Outcome) { let _: &Duration = &a.took; }
fn _810(a: &ha_conformance::sim::batch::Outcome) { let _: &ha_conformance::sim::Counters = &a.counters; }
fn _811(a: &ha_conformance::sim::batch::Outcome) { let _: &Vec<ha_conformance::sim::Report> = &a.failed; }
fn _812(a: &ha_conformance::sim::batch::Outcome) { let _: &Vec<ha_conformance::sim::Counter> = &a.missing; }
fn _813(a: &ha_conformance::sim::batch::Outcome) { let _: &u64 = &a.digest; }
fn _814() { fn is<X: Debug + Default + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::batch::Outcome>(); }

// ha_conformance::sim::batch::catch
fn _815(a0: &ha_conformance::sim::batch::Batch, a1: ha_conformance::sim::Defect) -> Option<ha_conformance::sim::batch::Catch> { ha_conformance::sim::batch::catch(a0, a1) }

// ha_conformance::sim::batch::run_all
fn _816(a0: &ha_conformance::sim::batch::Batch, a1: ha_conformance::sim::Subject, a2: ha_conformance::sim::Settings) -> ha_conformance::sim::batch::Outcome { ha_conformance::sim::batch::run_all(a0, a1, a2) }

// ha_conformance::sim::batch::run_plain
fn _817(a0: &ha_conformance::sim::batch::Batch, a1: ha_conformance::sim::Subject) -> ha_conformance::sim::batch::Outcome { ha_conformance::sim::batch::run_plain(a0, a1) }

// ha_conformance::sim::run
fn _818(a0: ha_conformance::sim::Subject, a1: u64, a2: ha_conformance::sim::Settings) -> ha_conformance::sim::Report { ha_conformance::sim::run(a0, a1, a2) }

// ha_conformance::verbs::Verbs
#[derive(Debug)]
struct Own819;
impl ha_conformance::verbs::Verbs for Own819 {
    fn apply(self: &Self, _: ha_core::spi::Txn) -> ha_core::runtime::BoxFuture<'_, ha_core::spi::Committed> { unimplemented!() }
    fn refuse(self: &Self, _: ha_core::spi::Txn) -> ha_core::runtime::BoxFuture<'_, ha_core::spi::Conflict> { unimplemented!() }
    fn fail(self: &Self, _: ha_core::spi::Txn) -> ha_core::runtime::BoxFuture<'_, ha_core::Error> { unimplemented!() }
    fn put(self: &Self, _: &ha_core::spi::Key, _: &'static str) -> ha_core::runtime::BoxFuture<'_, ha_core::spi::Stamp> { unimplemented!() }
    fn own(self: &Self, _: &ha_core::spi::Key, _: &'static str) -> ha_core::runtime::BoxFuture<'_, ha_core::spi::Stamp> { unimplemented!() }
    fn read(self: &Self, _: &ha_core::spi::Key) -> ha_core::runtime::BoxFuture<'_, Option<ha_core::spi::Entry>> { unimplemented!() }
    fn all(self: &Self, _: &ha_core::spi::Collection) -> ha_core::runtime::BoxFuture<'_, Vec<ha_core::spi::Entry>> { unimplemented!() }
}
fn _820(a0: &Own819, a1: ha_core::spi::Txn) -> ha_core::runtime::BoxFuture<'_, ha_core::spi::Committed> { <Own819 as ha_conformance::verbs::Verbs>::apply(a0, a1) }
fn _821(a0: &Own819, a1: ha_core::spi::Txn) -> ha_core::runtime::BoxFuture<'_, ha_core::spi::Conflict> { <Own819 as ha_conformance::verbs::Verbs>::refuse(a0, a1) }
fn _822(a0: &Own819, a1: ha_core::spi::Txn) -> ha_core::runtime::BoxFuture<'_, ha_core::Error> { <Own819 as ha_conformance::verbs::Verbs>::fail(a0, a1) }
fn _823<'s>(a0: &'s Own819, a1: &ha_core::spi::Key, a2: &'static str) -> ha_core::runtime::BoxFuture<'s, ha_core::spi::Stamp> { <Own819 as ha_conformance::verbs::Verbs>::put(a0, a1, a2) }
fn _824<'s>(a0: &'s Own819, a1: &ha_core::spi::Key, a2: &'static str) -> ha_core::runtime::BoxFuture<'s, ha_core::spi::Stamp> { <Own819 as ha_conformance::verbs::Verbs>::own(a0, a1, a2) }
fn _825<'s>(a0: &'s Own819, a1: &ha_core::spi::Key) -> ha_core::runtime::BoxFuture<'s, Option<ha_core::spi::Entry>> { <Own819 as ha_conformance::verbs::Verbs>::read(a0, a1) }
fn _826<'s>(a0: &'s Own819, a1: &ha_core::spi::Collection) -> ha_core::runtime::BoxFuture<'s, Vec<ha_core::spi::Entry>> { <Own819 as ha_conformance::verbs::Verbs>::all(a0, a1) }

// ha_conformance::verbs::names
fn _827(a0: &[ha_core::spi::Entry]) -> Vec<&str> { ha_conformance::verbs::names(a0) }

// ha_conformance::verbs::only_stamp
fn _828(a0: ha_core::spi::Committed) -> ha_core::spi::Stamp { ha_conformance::verbs::only_stamp(a0) }

// ha_conformance::verbs::refused
fn _829<T: Debug>(a0: Result<T, ha_core::Error>, a1: ha_core::ErrorKind) -> ha_core::Error { ha_conformance::verbs::refused(a0, a1) }
}

