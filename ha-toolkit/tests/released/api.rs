// Every item that was public in a release, used as it could be. Lines are only ever added.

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
fn _1(a0: ha::Builder, a1: impl Into<String>) -> ha::Builder { <ha::Builder>::namespace(a0, a1) }
fn _2(a0: ha::Builder, a1: impl Into<String>) -> ha::Builder { <ha::Builder>::node(a0, a1) }
fn _3(a0: ha::Builder, a1: Duration) -> ha::Builder { <ha::Builder>::ttl(a0, a1) }
fn _4(a0: ha::Builder, a1: impl Into<String>) -> ha::Builder { <ha::Builder>::capability(a0, a1) }
fn _5(a0: ha::Builder) -> ha::Builder { <ha::Builder>::observer(a0) }
fn _6(a0: ha::Builder, a1: ha_core::spi::Scope) -> ha::Builder { <ha::Builder>::require(a0, a1) }
fn _7(a0: ha::Builder, a1: Duration) -> ha::Builder { <ha::Builder>::connect_timeout(a0, a1) }
fn _8(a0: ha::Builder, a1: ha_core::Heartbeat) -> ha::Builder { <ha::Builder>::heartbeat(a0, a1) }
fn _9(a0: ha::Builder, a1: ha_core::OverrunPolicy) -> ha::Builder { <ha::Builder>::overrun(a0, a1) }
fn _10(a0: ha::Builder, a1: impl ha_core::Observer) -> ha::Builder { <ha::Builder>::report_to(a0, a1) }
fn _11(a0: ha::Builder) -> ha::Builder { <ha::Builder>::unique_machine_ids(a0) }
fn _12(a0: ha::Builder) -> ha::Builder { <ha::Builder>::exclusive_identity(a0) }
fn _13(a0: ha::Builder, a1: Arc<dyn ha_core::runtime::Runtime>) -> ha::Builder { <ha::Builder>::runtime(a0, a1) }
fn _14(a0: ha::Builder, a1: &str) -> impl Future<Output = Result<ha_core::Coordinator, ha_core::Error>> + Send { <ha::Builder>::connect(a0, a1) }
fn _15(a0: ha::Builder, a1: &ha_core::StoreUrl) -> impl Future<Output = Result<ha_core::Coordinator, ha_core::Error>> + Send { <ha::Builder>::connect_to(a0, a1) }
fn _16() { fn is<X: Debug + Send + ?Sized>() {} is::<ha::Builder>(); }
fn _17(a0: ha::Builder, a1: impl Into<String>) -> ha::Builder { <ha::Builder>::namespace_as_written(a0, a1) }
fn _18(a0: ha::Builder, a1: u32) -> ha::Builder { <ha::Builder>::on_behalf_of(a0, a1) }
fn _19(a0: ha::Builder, a1: Arc<dyn ha_core::runtime::Processes>) -> ha::Builder { <ha::Builder>::processes(a0, a1) }
fn _20(a0: ha::Builder) -> ha::Builder { <ha::Builder>::own_signals(a0) }

// ha::Config
fn _21(a: &ha::Config) { let _: &Option<ha_core::StoreUrl> = &a.url; }
fn _22(a: &ha::Config) { let _: &Option<String> = &a.namespace; }
fn _23(a: &ha::Config) { let _: &Option<String> = &a.node; }
fn _24(a: &ha::Config) { let _: &Option<Duration> = &a.ttl; }
fn _25(a: &ha::Config) { let _: &Option<ha_core::Secret> = &a.password; }
fn _26(a: &ha::Config) { let _: &Option<Duration> = &a.connect_timeout; }
fn _27(a: &ha::Config) { let _: &Vec<String> = &a.capabilities; }
fn _28(a: &ha::Config) { let _: &Option<ha_core::spi::Scope> = &a.require; }
fn _29() { let _: &[&str] = &<ha::Config>::VARIABLES; }
fn _30() -> Result<ha::Config, ha_core::Error> { <ha::Config>::from_env() }
fn _31(a0: ha::Config) -> Result<ha::Config, ha_core::Error> { <ha::Config>::with_env(a0) }
fn _32(a0: ha::Config, a1: impl FnMut(&'static str) -> Result<Option<String>, ha_core::Error>) -> Result<ha::Config, ha_core::Error> { <ha::Config>::with_variables(a0, a1) }
fn _33(a0: ha::Config) -> Result<(ha::Builder, ha_core::StoreUrl), ha_core::Error> { <ha::Config>::into_builder(a0) }
fn _34(a0: ha::Config) -> impl Future<Output = Result<ha_core::Coordinator, ha_core::Error>> + Send { <ha::Config>::connect(a0) }
fn _35() { fn is<X: Clone + Debug + Default + Send + Sync + ?Sized>() {} is::<ha::Config>(); }
fn _36<'de>() where ha::Config: Default { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha::Config>(); }
fn _37(a: &ha::Config) { let _: &Option<PathBuf> = &a.password_file; }
fn _38(a0: ha::Config, a1: impl IntoIterator<Item = String>) -> Result<(ha::Config, Vec<String>), ha_core::Error> { <ha::Config>::with_flags(a0, a1) }
fn _39() -> impl Iterator<Item = &'static str> { <ha::Config>::variables() }
fn _40<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha::Config>(); }
fn _41(a: &ha::Config) { let _: &bool = &a.exclusive_identity; }
use ha::Coordinator as _42;
use ha::CoordinatorBuilder as _43;
use ha::Death as _44;
use ha::Effect as _45;
use ha::Entered as _46;
use ha::Error as _47;
use ha::ErrorKind as _48;
use ha::Event as _49;
use ha::Events as _50;
use ha::Failure as _51;
use ha::Fence as _52;
use ha::FencingGate as _53;
use ha::Grant as _54;
use ha::Health as _55;
use ha::Heartbeat as _56;
use ha::Host as _57;
use ha::LossReason as _58;
use ha::Observer as _59;
use ha::OverrunPolicy as _60;
use ha::Scheme as _61;
use ha::Secret as _62;
use ha::StaleToken as _63;
use ha::Standing as _64;
use ha::StoreUrl as _65;
use ha::Timestamp as _66;
use ha::Token as _67;
use ha::Ttl as _68;
use ha::backend as _69;

// ha::builder
fn _70() -> ha::Builder { ha::builder() }
use ha::config::Config as _71;
use ha::cas as _72;
use ha::config::CoordinatorBuilder as _73;
use ha::config::Host as _74;
use ha::config::OverrunPolicy as _75;
use ha::config::Scheme as _76;
use ha::config::Scope as _77;
use ha::config::Secret as _78;
use ha::config::StoreUrl as _79;
use ha::config::Ttl as _80;

// ha::config::open
fn _81(a0: &ha_core::StoreUrl) -> Result<Arc<dyn ha_core::spi::Backend>, ha_core::Error> { ha::config::open(a0) }
use ha::election as _82;
use ha::events::Death as _83;
use ha::events::EventObserver as _84;
use ha::events::Events as _85;
use ha::events::Standing as _86;
use ha::fencing::Entered as _87;
use ha::fencing::StaleToken as _88;
use ha::group as _89;
use ha::guide as _90;
use ha::inspect as _91;
use ha::job as _92;
use ha::lock as _93;
use ha::memory as _94;
use ha::metrics as _95;

// ha::open
fn _96(a0: &ha_core::StoreUrl) -> Result<Arc<dyn ha_core::spi::Backend>, ha_core::Error> { ha::open(a0) }
use ha::partition as _97;
use ha::probe as _98;
use ha::rate as _99;
use ha::runtime as _100;
use ha::setting as _101;
use ha::spi as _102;
use ha::steer as _103;
use ha::store as _104;

// ha::systemd::notify
fn _105(a0: &str) -> Result<(), ha_core::Error> { ha::systemd::notify(a0) }
use ha::work_set as _106;

// ha::Builder
fn _2935(a0: ha::Builder) -> ha::Builder { <ha::Builder>::crash_detection(a0) }
fn _2936(a0: ha::Builder, a1: ha_core::PasswordSource) -> ha::Builder { <ha::Builder>::password_source(a0, a1) }
fn _2937(a0: ha::Builder, a1: impl ha_core::EventObserver) -> ha::Builder { <ha::Builder>::report_to(a0, a1) }

// ha::Config
fn _2938(a: &ha::Config) { let _: &bool = &a.crash_detection; }
use ha::slots as _2939;
use ha::with_causes as _2940;
use ha::config::PasswordSource as _2941;

// ha::testing::Cluster
fn _2942() { fn is<X: Debug + Default + Send + Sync + ?Sized>() {} is::<ha::testing::Cluster>(); }
const _2943: Duration = <ha::testing::Cluster>::START;
fn _2944() -> ha::testing::Cluster { <ha::testing::Cluster>::new() }
fn _2945(a0: Duration) -> ha::testing::Cluster { <ha::testing::Cluster>::starting_at(a0) }
fn _2946(a0: &ha::testing::Cluster, a1: &str) -> ha_core::CoordinatorBuilder { <ha::testing::Cluster>::builder(a0, a1) }
fn _2947(a0: &ha::testing::Cluster, a1: &str) -> impl Future<Output = Result<ha_core::Coordinator, ha_core::Error>> + Send { <ha::testing::Cluster>::connect(a0, a1) }
fn _2948(a0: &ha::testing::Cluster, a1: &str) { <ha::testing::Cluster>::crash(a0, a1) }
fn _2949(a0: &ha::testing::Cluster) -> ha_core::Timestamp { <ha::testing::Cluster>::now(a0) }

// ha::Stall
use ha::Stall as _3099;

// ha::moving
use ha::moving as _3100;

// ha::testing::Cluster
fn _3101(a0: &ha::testing::Cluster, a1: &str) { <ha::testing::Cluster>::cut(a0, a1) }
fn _3102(a0: &ha::testing::Cluster, a1: &str) { <ha::testing::Cluster>::expire(a0, a1) }
fn _3103(a0: &ha::testing::Cluster, a1: &str) { <ha::testing::Cluster>::heal(a0, a1) }
fn _3104(a0: &ha::testing::Cluster) -> ha_core::memory::Faults { <ha::testing::Cluster>::faults(a0) }
}

mod ha_core_items {
use super::*;

// ha_core::Coordinator
fn _107(a0: Arc<dyn ha_core::spi::Backend>) -> ha_core::CoordinatorBuilder { <ha_core::Coordinator>::builder(a0) }
fn _108(a0: &ha_core::Coordinator, a1: &str) -> Result<ha_core::election::Election, ha_core::Error> { <ha_core::Coordinator>::election(a0, a1) }
fn _109(a0: &ha_core::Coordinator, a1: &str) -> Result<ha_core::group::Group, ha_core::Error> { <ha_core::Coordinator>::group(a0, a1) }
fn _110(a0: &ha_core::Coordinator, a1: &str) -> Result<ha_core::lock::Mutex, ha_core::Error> { <ha_core::Coordinator>::mutex(a0, a1) }
fn _111<'a>(a0: &ha_core::Coordinator, a1: impl IntoIterator<Item = &'a str>) -> Result<ha_core::lock::LockAll, ha_core::Error> { <ha_core::Coordinator>::lock_all(a0, a1) }
fn _112(a0: &ha_core::Coordinator, a1: &str, a2: u32) -> Result<ha_core::partition::Partitions, ha_core::Error> { <ha_core::Coordinator>::partitions(a0, a1, a2) }
fn _113(a0: &ha_core::Coordinator, a1: &str) -> Result<ha_core::lock::RwLock, ha_core::Error> { <ha_core::Coordinator>::rw_lock(a0, a1) }
fn _114(a0: &ha_core::Coordinator, a1: &str, a2: u32) -> Result<ha_core::lock::Semaphore, ha_core::Error> { <ha_core::Coordinator>::semaphore(a0, a1, a2) }
fn _115<T>(a0: &ha_core::Coordinator, a1: &str) -> Result<ha_core::work_set::WorkSet<T>, ha_core::Error> { <ha_core::Coordinator>::work_set(a0, a1) }
fn _116(a0: &ha_core::Coordinator, a1: &str, a2: u32) -> Result<ha_core::work_set::Slots, ha_core::Error> { <ha_core::Coordinator>::slots(a0, a1, a2) }
fn _117(a0: &ha_core::Coordinator) -> ha_core::store::Store { <ha_core::Coordinator>::store(a0) }
fn _118(a0: &ha_core::Coordinator) -> &str { <ha_core::Coordinator>::node(a0) }
fn _119(a0: &ha_core::Coordinator) -> &str { <ha_core::Coordinator>::namespace(a0) }
fn _120(a0: &ha_core::Coordinator) -> &ha_core::spi::Capabilities { <ha_core::Coordinator>::capabilities(a0) }
fn _121(a0: &ha_core::Coordinator) -> Option<Duration> { <ha_core::Coordinator>::granted_ttl(a0) }
fn _122(a0: &ha_core::Coordinator) -> ha_core::Events { <ha_core::Coordinator>::events(a0) }
fn _123(a0: &ha_core::Coordinator) -> ha_core::Health { <ha_core::Coordinator>::health(a0) }
fn _124(a0: &ha_core::Coordinator, a1: Duration) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::Coordinator>::shutdown(a0, a1) }
fn _125(a0: &ha_core::Coordinator) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::Coordinator>::terminated(a0) }
fn _126(a0: &ha_core::Coordinator, a1: u64) -> impl Future<Output = Result<u64, ha_core::Error>> + Send { <ha_core::Coordinator>::raise_token_base(a0, a1) }
fn _127() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::Coordinator>(); }
fn _128(a0: &ha_core::Coordinator, a1: &str, a2: ha_core::job::Schedule) -> Result<ha_core::job::Job, ha_core::Error> { <ha_core::Coordinator>::job(a0, a1, a2) }
fn _129(a0: &ha_core::Coordinator) -> ha_core::inspect::Inspector { <ha_core::Coordinator>::inspect(a0) }
fn _130(a0: &ha_core::Coordinator) -> ha_core::steer::Steering { <ha_core::Coordinator>::steer(a0) }
fn _131(a0: &ha_core::Coordinator) -> Arc<dyn ha_core::runtime::Runtime> { <ha_core::Coordinator>::runtime(a0) }
fn _132(a0: &ha_core::Coordinator) -> Vec<String> { <ha_core::Coordinator>::unreleased(a0) }
fn _133(a0: &ha_core::Coordinator, a1: &str, a2: ha_core::rate::Rate) -> Result<ha_core::rate::RateLimit, ha_core::Error> { <ha_core::Coordinator>::rate_limit(a0, a1, a2) }
fn _134(a0: &ha_core::Coordinator) -> Option<ha_core::CoordinatorBuilder> { <ha_core::Coordinator>::writer(a0) }
async fn _135(a0: &ha_core::Coordinator, a1: impl Stream<Item = Vec<ha_core::inspect::TaskInfo>>) -> Result<(), ha_core::Error> { <ha_core::Coordinator>::report_tasks(a0, a1).await }

// ha_core::CoordinatorBuilder
fn _136(a0: ha_core::CoordinatorBuilder, a1: impl Into<String>) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::namespace(a0, a1) }
fn _137(a0: ha_core::CoordinatorBuilder, a1: impl Into<String>) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::node(a0, a1) }
fn _138(a0: ha_core::CoordinatorBuilder, a1: Duration) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::ttl(a0, a1) }
fn _139(a0: ha_core::CoordinatorBuilder, a1: impl Into<String>) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::capability(a0, a1) }
fn _140(a0: ha_core::CoordinatorBuilder) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::observer(a0) }
fn _141(a0: ha_core::CoordinatorBuilder, a1: ha_core::spi::Scope) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::require(a0, a1) }
fn _142(a0: ha_core::CoordinatorBuilder, a1: Duration) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::connect_timeout(a0, a1) }
fn _143(a0: ha_core::CoordinatorBuilder, a1: ha_core::Heartbeat) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::heartbeat(a0, a1) }
fn _144(a0: ha_core::CoordinatorBuilder, a1: ha_core::OverrunPolicy) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::overrun(a0, a1) }
fn _145(a0: ha_core::CoordinatorBuilder) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::unique_machine_ids(a0) }
fn _146(a0: ha_core::CoordinatorBuilder) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::exclusive_identity(a0) }
fn _147(a0: ha_core::CoordinatorBuilder, a1: Arc<dyn ha_core::runtime::Processes>) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::processes(a0, a1) }
fn _148(a0: ha_core::CoordinatorBuilder, a1: Arc<dyn ha_core::runtime::Runtime>) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::runtime(a0, a1) }
fn _149(a0: ha_core::CoordinatorBuilder, a1: impl ha_core::Observer) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::report_to(a0, a1) }
fn _150(a0: ha_core::CoordinatorBuilder) -> impl Future<Output = Result<ha_core::Coordinator, ha_core::Error>> + Send { <ha_core::CoordinatorBuilder>::connect(a0) }
fn _151() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::CoordinatorBuilder>(); }
fn _152(a0: ha_core::CoordinatorBuilder, a1: impl Into<String>) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::namespace_as_written(a0, a1) }
fn _153(a0: ha_core::CoordinatorBuilder, a1: u32) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::on_behalf_of(a0, a1) }

// ha_core::Death
fn _154(a: &ha_core::Death) -> bool { matches!(a, ha_core::Death::ProcessGone { .. }) }
fn _155(a: &ha_core::Death) -> bool { matches!(a, ha_core::Death::MachineRestarted { .. }) }
fn _156(a: &ha_core::Death) -> bool { matches!(a, ha_core::Death::Asserted { .. }) }
fn _157(a: &ha_core::Death) -> bool { matches!(a, ha_core::Death::Own { .. }) }
fn _158() { fn is<X: Clone + Copy + Debug + Display + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::Death>(); }

// ha_core::Effect
fn _159(a: &ha_core::Effect) -> bool { matches!(a, ha_core::Effect::NotApplied { .. }) }
fn _160(a: &ha_core::Effect) -> bool { matches!(a, ha_core::Effect::Unknown { .. }) }
fn _161() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::Effect>(); }

// ha_core::Entered
fn _162(a0: &ha_core::Entered<'_>) -> ha_core::Token { <ha_core::Entered<'_>>::token(a0) }
fn _163(a0: &ha_core::Entered<'_>) -> bool { <ha_core::Entered<'_>>::is_new(a0) }
fn _164() { fn is<X: Debug + ?Sized>() {} is::<ha_core::Entered<'_>>(); }
fn _165<'a>() { fn is<X: Sync + ?Sized>() {} is::<ha_core::Entered<'a>>(); }

// ha_core::Error
fn _166(a0: ha_core::ErrorKind, a1: impl Into<Cow<'static, str>>) -> ha_core::Error { <ha_core::Error>::new(a0, a1) }
fn _167(a0: ha_core::Error, a1: impl Display) -> ha_core::Error { <ha_core::Error>::on(a0, a1) }
fn _168(a0: ha_core::Error, a1: impl Display) -> ha_core::Error { <ha_core::Error>::because(a0, a1) }
fn _169(a0: ha_core::Error, a1: ha_core::Effect) -> ha_core::Error { <ha_core::Error>::with_effect(a0, a1) }
fn _170(a0: ha_core::Error, a1: ha_core::runtime::Instant) -> ha_core::Error { <ha_core::Error>::with_until(a0, a1) }
fn _171(a0: ha_core::Error, a1: ha_core::spi::Lineage) -> ha_core::Error { <ha_core::Error>::with_lineage(a0, a1) }
fn _172(a0: ha_core::Error, a1: impl Into<Box<dyn StdError + Send + Sync>>) -> ha_core::Error { <ha_core::Error>::with_source(a0, a1) }
fn _173(a0: &ha_core::Error) -> ha_core::ErrorKind { <ha_core::Error>::kind(a0) }
fn _174(a0: &ha_core::Error) -> ha_core::Effect { <ha_core::Error>::effect(a0) }
fn _175(a0: &ha_core::Error) -> &str { <ha_core::Error>::operation(a0) }
fn _176(a0: &ha_core::Error) -> &str { <ha_core::Error>::subject(a0) }
fn _177(a0: &ha_core::Error) -> Option<ha_core::runtime::Instant> { <ha_core::Error>::until(a0) }
fn _178(a0: &ha_core::Error) -> Option<ha_core::spi::Lineage> { <ha_core::Error>::lineage(a0) }
fn _179(a0: &ha_core::Error) -> bool { <ha_core::Error>::is_transient(a0) }
fn _180() { fn is<X: Debug + Display + Send + StdError + Sync + ?Sized>() {} is::<ha_core::Error>(); }
fn _181(a0: &ha_core::Error) -> &str { <ha_core::Error>::reason(a0) }

// ha_core::ErrorKind
fn _182(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::InvalidInput { .. }) }
fn _183(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::Unsupported { .. }) }
fn _184(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::TypeMismatch { .. }) }
fn _185(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::DuplicateNode { .. }) }
fn _186(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::Timeout { .. }) }
fn _187(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::Unavailable { .. }) }
fn _188(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::Recovering { .. }) }
fn _189(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::SessionLost { .. }) }
fn _190(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::Denied { .. }) }
fn _191(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::TooLarge { .. }) }
fn _192(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::Closed { .. }) }
fn _193(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::Incompatible { .. }) }
fn _194(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::Corrupt { .. }) }
fn _195() { fn is<X: Clone + Copy + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_core::ErrorKind>(); }
fn _196(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::InUse { .. }) }

// ha_core::Event
fn _197(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::SessionOpened { session: _, ttl: _, .. }) }
fn _198(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Suspect { remaining: _, cause: _, .. }) }
fn _199(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Recovered { .. }) }
fn _200(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::SessionLost { 0: _, .. }) }
fn _201(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::OpenFailed { cause: _, .. }) }
fn _202(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Discontinuity { generation: _, hold: _, .. }) }
fn _203(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Granted { kind: _, name: _, token: _, .. }) }
fn _204(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Ended { kind: _, name: _, token: _, reason: _, .. }) }
fn _205(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Predecessor { session: _, death: _, .. }) }
fn _206(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Joined { group: _, incarnation: _, .. }) }
fn _207(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Left { group: _, incarnation: _, reason: _, .. }) }
fn _208(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Overrun { what: _, .. }) }
fn _209(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Missed { 0: _, .. }) }
fn _210(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Closed { .. }) }
fn _211() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::Event>(); }
fn _212(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Drained { .. }) }
fn _213(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::Undrained { .. }) }
fn _214(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::PartitionWorkEnded { name: _, partition: _, token: _, panicked: _, .. }) }
fn _215(a: &ha_core::Event) -> bool { matches!(a, ha_core::Event::PlannerFailed { name: _, cause: _, .. }) }

// ha_core::Events
fn _216(a0: &mut ha_core::Events) -> impl Future<Output = Option<ha_core::Event>> + Send { <ha_core::Events>::next(a0) }
fn _217() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::Events>(); }
fn _218() { fn is<X: Debug + Send + Stream + Sync + ?Sized>() {} is::<ha_core::Events>(); }

// ha_core::Failure
fn _219(a0: impl Display) -> ha_core::Failure { <ha_core::Failure>::permanent(a0) }
fn _220(a0: Duration, a1: impl Display) -> ha_core::Failure { <ha_core::Failure>::retry_after(a0, a1) }
fn _221(a0: SystemTime, a1: impl Display) -> ha_core::Failure { <ha_core::Failure>::retry_at(a0, a1) }
fn _222(a0: &ha_core::Failure) -> &str { <ha_core::Failure>::reason(a0) }
fn _223() { fn is<X: From<ha_core::Failure> + ?Sized>() {} is::<Box<dyn StdError + Send + Sync>>(); }
fn _224() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::Failure>(); }
fn _225<E: Display>() { fn is<E, X: From<E> + ?Sized>() {} is::<E, ha_core::Failure>(); }

// ha_core::Fence
fn _226(a0: &ha_core::Fence, a1: ha_core::spi::Txn) -> ha_core::spi::Txn { <ha_core::Fence>::guard(a0, a1) }
fn _227(a0: ha_core::Fence, a1: ha_core::Fence) -> ha_core::Fence { <ha_core::Fence>::and(a0, a1) }
fn _228() { fn is<X: Clone + Debug + Display + Eq + FromStr + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::Fence>(); }

// ha_core::FencingGate
fn _229() -> ha_core::FencingGate { <ha_core::FencingGate>::new() }
fn _230(a0: Option<ha_core::Token>) -> ha_core::FencingGate { <ha_core::FencingGate>::resume(a0) }
fn _231(a0: &ha_core::FencingGate, a1: ha_core::Token) -> Result<ha_core::Entered<'_>, ha_core::StaleToken> { <ha_core::FencingGate>::enter(a0, a1) }
fn _232(a0: &ha_core::FencingGate) -> Option<ha_core::Token> { <ha_core::FencingGate>::highest(a0) }
fn _233() { fn is<X: Debug + Default + Send + Sync + ?Sized>() {} is::<ha_core::FencingGate>(); }

// ha_core::Grant
fn _234(a0: &ha_core::Grant) -> ha_core::Token { <ha_core::Grant>::token(a0) }
fn _235(a0: &ha_core::Grant) -> &str { <ha_core::Grant>::name(a0) }
fn _236(a0: &ha_core::Grant) -> bool { <ha_core::Grant>::is_valid(a0) }
fn _237(a0: &ha_core::Grant) -> Duration { <ha_core::Grant>::remaining(a0) }
fn _238(a0: &ha_core::Grant) -> ha_core::Standing { <ha_core::Grant>::standing(a0) }
fn _239(a0: &ha_core::Grant) -> impl Future<Output = Duration> + Send { <ha_core::Grant>::suspect(a0) }
fn _240(a0: &ha_core::Grant) -> impl Future<Output = ha_core::LossReason> + Send { <ha_core::Grant>::lost(a0) }
fn _241(a0: &ha_core::Grant) -> tokio_util::sync::CancellationToken { <ha_core::Grant>::cancellation(a0) }
fn _242(a0: &ha_core::Grant, a1: ha_core::spi::Txn) -> ha_core::spi::Txn { <ha_core::Grant>::fence(a0, a1) }
fn _243() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::Grant>(); }
fn _244(a0: &ha_core::Grant) -> Option<ha_core::runtime::Instant> { <ha_core::Grant>::valid_until(a0) }
fn _245(a0: &ha_core::Grant) -> Option<ha_core::runtime::Instant> { <ha_core::Grant>::reserved_until(a0) }
fn _246(a0: &ha_core::Grant) -> ha_core::Fence { <ha_core::Grant>::to_fence(a0) }

// ha_core::Health
fn _247(a: &ha_core::Health) { let _: &Option<ha_core::Standing> = &a.session; }
fn _248(a: &ha_core::Health) { let _: &bool = &a.recovering; }
fn _249(a: &ha_core::Health) { let _: &bool = &a.closing; }
fn _250() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::Health>(); }
fn _251(a: &ha_core::Health) { let _: &bool = &a.drained; }

// ha_core::Heartbeat
fn _252(a0: Duration) -> Result<ha_core::Heartbeat, ha_core::Error> { <ha_core::Heartbeat>::new(a0) }
fn _253(a0: Duration, a1: impl FnMut() -> bool + Send + 'static) -> Result<ha_core::Heartbeat, ha_core::Error> { <ha_core::Heartbeat>::checked(a0, a1) }
fn _254(a0: &ha_core::Heartbeat) { <ha_core::Heartbeat>::feed(a0) }
fn _255() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::Heartbeat>(); }

// ha_core::Host
fn _256(a0: &ha_core::Host) -> &str { <ha_core::Host>::name(a0) }
fn _257(a0: &ha_core::Host) -> Option<u16> { <ha_core::Host>::port(a0) }
fn _258() { fn is<X: Clone + Debug + Display + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::Host>(); }

// ha_core::LossReason
fn _259(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Expired { .. }) }
fn _260(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::SessionLost { .. }) }
fn _261(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Removed { .. }) }
fn _262(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Forgotten { .. }) }
fn _263(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Released { .. }) }
fn _264(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Transferred { .. }) }
fn _265(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Unhealthy { .. }) }
fn _266(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Shutdown { .. }) }
fn _267(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Downgraded { .. }) }
fn _268(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Overdue { .. }) }
fn _269() { fn is<X: Clone + Copy + Debug + Display + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::LossReason>(); }
fn _270(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Forked { .. }) }
fn _271(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Requested { .. }) }
fn _272(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Drained { .. }) }
fn _273(a: &ha_core::LossReason) -> bool { matches!(a, ha_core::LossReason::Cancelled { .. }) }

// ha_core::Observer
#[derive(Debug)]
struct Own1;
impl ha_core::Observer for Own1 {
    fn on_event(self: &Self, _: &ha_core::Event) { unimplemented!() }
}
fn _275(a0: &Own1, a1: &ha_core::Event) { <Own1 as ha_core::Observer>::on_event(a0, a1) }

// ha_core::OverrunPolicy
fn _276(a: &ha_core::OverrunPolicy) -> bool { matches!(a, ha_core::OverrunPolicy::Report { .. }) }
fn _277(a: &ha_core::OverrunPolicy) -> bool { matches!(a, ha_core::OverrunPolicy::Abort { .. }) }
fn _278() { fn is<X: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::OverrunPolicy>(); }

// ha_core::Scheme
fn _279(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Memory { .. }) }
fn _280(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Local { .. }) }
fn _281(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Etcd { .. }) }
fn _282(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Etcds { .. }) }
fn _283(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Zk { .. }) }
fn _284(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Zks { .. }) }
fn _285(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Redis { .. }) }
fn _286(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Rediss { .. }) }
fn _287(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::RedisSentinel { .. }) }
fn _288(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::RedissSentinel { .. }) }
fn _289(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::RedisCluster { .. }) }
fn _290(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::RedissCluster { .. }) }
fn _291(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::RedisUnix { .. }) }
fn _292(a0: ha_core::Scheme) -> &'static str { <ha_core::Scheme>::as_str(a0) }
fn _293(a0: ha_core::Scheme) -> Option<u16> { <ha_core::Scheme>::default_port(a0) }
fn _294(a0: ha_core::Scheme) -> bool { <ha_core::Scheme>::is_tls(a0) }
fn _295() { fn is<X: Clone + Copy + Debug + Display + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::Scheme>(); }
fn _296(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Postgres { .. }) }
fn _297(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Custom { .. }) }
fn _298(a: &ha_core::Scheme) -> bool { matches!(a, ha_core::Scheme::Kubernetes { .. }) }

// ha_core::Secret
fn _299(a0: impl Into<String>) -> ha_core::Secret { <ha_core::Secret>::new(a0) }
fn _300(a0: &ha_core::Secret) -> &str { <ha_core::Secret>::expose(a0) }
fn _301() { fn is<X: Clone + Debug + Display + Send + Sync + ?Sized>() {} is::<ha_core::Secret>(); }

// ha_core::StaleToken
fn _302(a0: &ha_core::StaleToken) -> ha_core::Token { <ha_core::StaleToken>::token(a0) }
fn _303(a0: &ha_core::StaleToken) -> ha_core::Token { <ha_core::StaleToken>::highest(a0) }
fn _304() { fn is<X: Clone + Copy + Debug + Display + Eq + PartialEq + Send + StdError + Sync + ?Sized>() {} is::<ha_core::StaleToken>(); }

// ha_core::Standing
fn _305(a: &ha_core::Standing) -> bool { matches!(a, ha_core::Standing::Healthy { .. }) }
fn _306(a: &ha_core::Standing) -> bool { matches!(a, ha_core::Standing::Suspect { remaining: _, .. }) }
fn _307(a: &ha_core::Standing) -> bool { matches!(a, ha_core::Standing::Lost { 0: _, .. }) }
fn _308() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::Standing>(); }

// ha_core::StoreUrl
fn _309() { let _: usize = <ha_core::StoreUrl>::MAX_BYTES; }
fn _310(a0: &str) -> Result<ha_core::StoreUrl, ha_core::Error> { <ha_core::StoreUrl>::parse(a0) }
fn _311(a0: &ha_core::StoreUrl) -> ha_core::Scheme { <ha_core::StoreUrl>::scheme(a0) }
fn _312(a0: &ha_core::StoreUrl) -> Option<&str> { <ha_core::StoreUrl>::user(a0) }
fn _313(a0: &ha_core::StoreUrl) -> Option<&ha_core::Secret> { <ha_core::StoreUrl>::password(a0) }
fn _314(a0: ha_core::StoreUrl, a1: ha_core::Secret) -> Result<ha_core::StoreUrl, ha_core::Error> { <ha_core::StoreUrl>::with_password(a0, a1) }
fn _315(a0: &ha_core::StoreUrl) -> &[ha_core::Host] { <ha_core::StoreUrl>::hosts(a0) }
fn _316(a0: &ha_core::StoreUrl) -> &str { <ha_core::StoreUrl>::path(a0) }
fn _317<'s>(a0: &'s ha_core::StoreUrl, a1: &str) -> Option<&'s str> { <ha_core::StoreUrl>::option(a0, a1) }
fn _318(a0: &ha_core::StoreUrl) -> impl Iterator<Item = (&str, &str)> { <ha_core::StoreUrl>::options(a0) }
fn _319(a0: &ha_core::StoreUrl, a1: &[&str]) -> Result<(), ha_core::Error> { <ha_core::StoreUrl>::reject_unknown(a0, a1) }
fn _320() { fn is<X: Clone + Debug + Display + FromStr + Send + Sync + ?Sized>() {} is::<ha_core::StoreUrl>(); }
fn _321(a0: &ha_core::StoreUrl, a1: &str) -> Result<Option<Duration>, ha_core::Error> { <ha_core::StoreUrl>::duration(a0, a1) }
fn _322(a0: &ha_core::StoreUrl) -> &'static str { <ha_core::StoreUrl>::scheme_name(a0) }
fn _323(a0: &ha_core::StoreUrl) -> bool { <ha_core::StoreUrl>::is_tls(a0) }
fn _324(a0: &ha_core::StoreUrl) -> impl Iterator<Item = (&str, u16)> { <ha_core::StoreUrl>::addresses(a0) }

// ha_core::Timestamp
fn _325(a0: u64) -> ha_core::Timestamp { <ha_core::Timestamp>::from_millis(a0) }
fn _326(a0: ha_core::Timestamp) -> u64 { <ha_core::Timestamp>::as_millis(a0) }
fn _327(a0: ha_core::Timestamp, a1: ha_core::Timestamp) -> Duration { <ha_core::Timestamp>::saturating_since(a0, a1) }
fn _328() { fn is<X: From<ha_core::Timestamp> + ?Sized>() {} is::<SystemTime>(); }
fn _329() { fn is<X: Clone + Copy + Debug + Default + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::Timestamp>(); }
fn _330<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::Timestamp>(); }
fn _331() { fn is<X: Clone + Copy + Debug + Default + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::Timestamp>(); }

// ha_core::Token
fn _332(a0: ha_core::Token) -> u64 { <ha_core::Token>::as_u64(a0) }
fn _333() { fn is<X: Clone + Copy + Debug + Display + Eq + From<u64> + FromStr + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::Token>(); }
fn _334<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::Token>(); }

// ha_core::Ttl
fn _335() { let _: Duration = <ha_core::Ttl>::MIN; }
fn _336() { let _: Duration = <ha_core::Ttl>::MAX; }
fn _337() { let _: ha_core::Ttl = <ha_core::Ttl>::DEFAULT; }
fn _338(a0: Duration) -> Result<ha_core::Ttl, ha_core::Error> { <ha_core::Ttl>::parse(a0) }
fn _339(a0: ha_core::Ttl) -> Duration { <ha_core::Ttl>::as_duration(a0) }
fn _340() { fn is<X: Clone + Copy + Debug + Eq + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_core::Ttl>(); }

// ha_core::backend::Attempt
fn _341(a: &ha_core::backend::Attempt) -> bool { matches!(a, ha_core::backend::Attempt::Decided { 0: _, .. }) }
fn _342(a: &ha_core::backend::Attempt) -> bool { matches!(a, ha_core::backend::Attempt::Applied { 0: _, .. }) }
fn _343(a: &ha_core::backend::Attempt) -> bool { matches!(a, ha_core::backend::Attempt::Again { .. }) }
fn _344(a: &ha_core::backend::Attempt) -> bool { matches!(a, ha_core::backend::Attempt::NotApplied { 0: _, .. }) }
fn _345(a: &ha_core::backend::Attempt) -> bool { matches!(a, ha_core::backend::Attempt::Unknown { 0: _, .. }) }
fn _346() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::backend::Attempt>(); }

// ha_core::backend::Batcher
fn _347<Q: Send + 'static, A: Send + 'static>(a0: &ha_core::backend::Batcher<Q, A>) -> Option<impl Send + '_> { <ha_core::backend::Batcher<Q, A>>::alone(a0) }
async fn _348<Q: Send + 'static, A: Send + 'static, F: Future<Output = Vec<A>> + Send + 'static>(a0: &ha_core::backend::Batcher<Q, A>, a1: &ha_core::backend::SessionContext, a2: Q, a3: Vec<ha_core::spi::Collection>, a4: impl Fn(Vec<Q>) -> F + Send + 'static) -> Option<A> { <ha_core::backend::Batcher<Q, A>>::send(a0, a1, a2, a3, a4).await }
fn _349<Q, A>() { fn is<X: Debug + Default + ?Sized>() {} is::<ha_core::backend::Batcher<Q, A>>(); }
fn _350<Q, A>() where Q: Send, A: Send { fn is<X: Send + Sync + ?Sized>() {} is::<ha_core::backend::Batcher<Q, A>>(); }
fn _351<Q, A>(a0: usize) -> ha_core::backend::Batcher<Q, A> { <ha_core::backend::Batcher<Q, A>>::serial(a0) }

// ha_core::backend::CheckedSession
fn _352<P: ha_core::backend::SessionProtocol>(a0: Arc<P>) -> ha_core::backend::CheckedSession<P> { <ha_core::backend::CheckedSession<P>>::new(a0) }
fn _353<P: Debug + ha_core::backend::SessionProtocol>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::backend::CheckedSession<P>>(); }
fn _354<P: ha_core::backend::SessionProtocol>() { fn is<X: Send + Sync + ha_core::spi::Session + ?Sized>() {} is::<ha_core::backend::CheckedSession<P>>(); }

// ha_core::backend::CommitProtocol
#[derive(Debug)]
struct Own15;
impl ha_core::backend::SessionProtocol for Own15 {
    fn context(self: &Self) -> &ha_core::backend::SessionContext { unimplemented!() }
    fn capabilities(self: &Self) -> &ha_core::spi::Capabilities { unimplemented!() }
    fn renew(self: &Arc<Self>) -> impl Future<Output = Result<ha_core::spi::Renewal, ha_core::Error>> + Send { async { unimplemented!() } }
    fn commit(self: &Arc<Self>, _: ha_core::spi::Txn) -> impl Future<Output = Result<ha_core::spi::Outcome, ha_core::Error>> + Send { async { unimplemented!() } }
    fn list(self: &Arc<Self>, _: &ha_core::spi::Collection, _: ha_core::spi::Page) -> impl Future<Output = Result<ha_core::spi::Listing, ha_core::Error>> + Send { async { unimplemented!() } }
    fn watch(self: &Arc<Self>, _: ha_core::spi::WatchTarget) -> ha_core::spi::WatchStream { unimplemented!() }
    fn end_other(self: &Arc<Self>, _: &ha_core::spi::SessionId) -> impl Future<Output = Result<(), ha_core::Error>> + Send { async { unimplemented!() } }
    fn close(self: &Arc<Self>) -> impl Future<Output = Result<(), ha_core::Error>> + Send { async { unimplemented!() } }
}
impl ha_core::backend::CommitProtocol for Own15 {
    type Plan = Box<ha_core::spi::Txn>;
    fn lineage(self: &Self) -> ha_core::spi::Lineage { unimplemented!() }
    fn plan(self: &Arc<Self>, _: ha_core::spi::Txn) -> impl Future<Output = Result<Self::Plan, ha_core::Error>> + Send { async { unimplemented!() } }
    fn send(self: &Arc<Self>, _: &mut Self::Plan, _: u64) -> impl Future<Output = Result<ha_core::backend::Attempt, ha_core::Error>> + Send { async { unimplemented!() } }
    fn fence(self: &Arc<Self>, _: u64) -> impl Future<Output = Result<u64, ha_core::Error>> + Send { async { unimplemented!() } }
    fn find(self: &Arc<Self>, _: &Self::Plan, _: u64) -> impl Future<Output = Result<Option<ha_core::spi::Revision>, ha_core::Error>> + Send { async { unimplemented!() } }
    fn read_back(self: &Arc<Self>, _: &Self::Plan, _: ha_core::spi::Revision) -> impl Future<Output = Result<ha_core::spi::Committed, ha_core::Error>> + Send { async { unimplemented!() } }
    fn undo(self: &Arc<Self>, _: &ha_core::spi::Stamp) -> impl Future<Output = Result<(), ha_core::Error>> + Send { async { unimplemented!() } }
}
fn _356(a0: &Own15) -> ha_core::spi::Lineage { <Own15 as ha_core::backend::CommitProtocol>::lineage(a0) }
fn _357(a0: &Arc<Own15>, a1: ha_core::spi::Txn) -> impl Future<Output = Result<<Own15 as ha_core::backend::CommitProtocol>::Plan, ha_core::Error>> + Send { <Own15 as ha_core::backend::CommitProtocol>::plan(a0, a1) }
fn _358(a0: &Arc<Own15>, a1: &mut <Own15 as ha_core::backend::CommitProtocol>::Plan, a2: u64) -> impl Future<Output = Result<ha_core::backend::Attempt, ha_core::Error>> + Send { <Own15 as ha_core::backend::CommitProtocol>::send(a0, a1, a2) }
fn _359(a0: &Arc<Own15>, a1: u64) -> impl Future<Output = Result<u64, ha_core::Error>> + Send { <Own15 as ha_core::backend::CommitProtocol>::fence(a0, a1) }
fn _360(a0: &Arc<Own15>, a1: &<Own15 as ha_core::backend::CommitProtocol>::Plan, a2: u64) -> impl Future<Output = Result<Option<ha_core::spi::Revision>, ha_core::Error>> + Send { <Own15 as ha_core::backend::CommitProtocol>::find(a0, a1, a2) }
fn _361(a0: &Arc<Own15>, a1: &<Own15 as ha_core::backend::CommitProtocol>::Plan, a2: ha_core::spi::Revision) -> impl Future<Output = Result<ha_core::spi::Committed, ha_core::Error>> + Send { <Own15 as ha_core::backend::CommitProtocol>::read_back(a0, a1, a2) }
fn _362(a0: &Arc<Own15>, a1: &ha_core::spi::Stamp) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <Own15 as ha_core::backend::CommitProtocol>::undo(a0, a1) }
fn _363(a0: &Own15, a1: &mut <Own15 as ha_core::backend::CommitProtocol>::Plan) { <Own15 as ha_core::backend::CommitProtocol>::applied(a0, a1) }

// ha_core::backend::CustomScheme
fn _364(a0: &'static str, a1: u16, a2: &'static str) -> ha_core::backend::CustomScheme { <ha_core::backend::CustomScheme>::hosts(a0, a1, a2) }
fn _365(a0: &'static str, a1: &'static str) -> ha_core::backend::CustomScheme { <ha_core::backend::CustomScheme>::file(a0, a1) }
fn _366(a0: ha_core::backend::CustomScheme) -> ha_core::backend::CustomScheme { <ha_core::backend::CustomScheme>::tls(a0) }
fn _367() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::backend::CustomScheme>(); }

// ha_core::backend::EndReason
fn _368(a: &ha_core::backend::EndReason) -> bool { matches!(a, ha_core::backend::EndReason::Closed { .. }) }
fn _369(a: &ha_core::backend::EndReason) -> bool { matches!(a, ha_core::backend::EndReason::Lost { .. }) }
fn _370(a: &ha_core::backend::EndReason) -> bool { matches!(a, ha_core::backend::EndReason::RolledBack { .. }) }
fn _371(a: &ha_core::backend::EndReason) -> bool { matches!(a, ha_core::backend::EndReason::Other { 0: _, .. }) }
fn _372(a0: ha_core::backend::EndReason, a1: &'static str) -> ha_core::Error { <ha_core::backend::EndReason>::error(a0, a1) }
fn _373() { fn is<X: Clone + Copy + Debug + Display + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::backend::EndReason>(); }

// ha_core::backend::OpSlot
fn _374(a0: &ha_core::backend::OpSlot) -> u32 { <ha_core::backend::OpSlot>::number(a0) }
fn _375() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::backend::OpSlot>(); }

// ha_core::backend::OpSlots
fn _376(a0: RangeInclusive<u32>) -> ha_core::backend::OpSlots { <ha_core::backend::OpSlots>::new(a0) }
fn _377(a0: &ha_core::backend::OpSlots) -> Option<ha_core::backend::OpSlot> { <ha_core::backend::OpSlots>::try_take(a0) }
fn _378(a0: &ha_core::backend::OpSlots) -> impl Future<Output = ha_core::backend::OpSlot> + Send { <ha_core::backend::OpSlots>::take(a0) }
fn _379() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::backend::OpSlots>(); }

// ha_core::backend::Polled
fn _380(a: &ha_core::backend::Polled) -> bool { matches!(a, ha_core::backend::Polled::Event { 0: _, .. }) }
fn _381(a: &ha_core::backend::Polled) -> bool { matches!(a, ha_core::backend::Polled::Ended { .. }) }
fn _382(a: &ha_core::backend::Polled) -> bool { matches!(a, ha_core::backend::Polled::Pending { .. }) }
fn _383(a: &ha_core::backend::Polled) -> bool { matches!(a, ha_core::backend::Polled::SnapshotNeeded { .. }) }
fn _384() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::backend::Polled>(); }

// ha_core::backend::Retry
fn _385<'a>(a0: &'a ha_core::backend::SessionContext, a1: &'static str) -> ha_core::backend::Retry<'a> { <ha_core::backend::Retry<'a>>::new(a0, a1) }
fn _386<'a>(a0: &ha_core::backend::Retry<'a>) -> ha_core::runtime::Instant { <ha_core::backend::Retry<'a>>::deadline(a0) }
async fn _387<'a>(a0: &mut ha_core::backend::Retry<'a>, a1: ha_core::Error) -> Result<(), ha_core::Error> { <ha_core::backend::Retry<'a>>::after(a0, a1).await }
async fn _388<'a>(a0: &mut ha_core::backend::Retry<'a>, a1: ha_core::Error) -> Result<(), ha_core::Error> { <ha_core::backend::Retry<'a>>::if_unavailable(a0, a1).await }
fn _389<'a>() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::backend::Retry<'a>>(); }

// ha_core::backend::RollbackState
fn _390(a0: &mut ha_core::backend::RollbackState, a1: Duration) { <ha_core::backend::RollbackState>::expect_ttl(a0, a1) }
fn _391(a0: &ha_core::backend::RollbackState) -> Duration { <ha_core::backend::RollbackState>::longest_ttl(a0) }
fn _392(a0: &ha_core::backend::RollbackState) -> u64 { <ha_core::backend::RollbackState>::generation(a0) }
fn _393(a0: &ha_core::backend::RollbackState) -> u64 { <ha_core::backend::RollbackState>::revision(a0) }
fn _394(a0: &mut ha_core::backend::RollbackState, a1: u64) { <ha_core::backend::RollbackState>::saw(a0, a1) }
fn _395(a0: &mut ha_core::backend::RollbackState, a1: u64, a2: ha_core::runtime::Instant) { <ha_core::backend::RollbackState>::roll_back(a0, a1, a2) }
fn _396(a0: &mut ha_core::backend::RollbackState, a1: u64, a2: u64, a3: Duration, a4: ha_core::runtime::Instant) -> Option<ha_core::spi::Lineage> { <ha_core::backend::RollbackState>::follow(a0, a1, a2, a3, a4) }
fn _397(a0: &ha_core::backend::RollbackState, a1: ha_core::runtime::Instant) -> ha_core::spi::Lineage { <ha_core::backend::RollbackState>::lineage(a0, a1) }
fn _398(a0: &ha_core::backend::RollbackState, a1: &ha_core::spi::Txn, a2: ha_core::runtime::Instant) -> Result<(), ha_core::Error> { <ha_core::backend::RollbackState>::admit_grants(a0, a1, a2) }
fn _399() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_core::backend::RollbackState>(); }

// ha_core::backend::SessionContext
fn _400(a0: ha_core::spi::SessionId, a1: Option<Duration>, a2: Arc<dyn ha_core::runtime::Runtime>) -> ha_core::backend::SessionContext { <ha_core::backend::SessionContext>::new(a0, a1, a2) }
fn _401(a0: ha_core::backend::SessionContext, a1: Duration) -> ha_core::backend::SessionContext { <ha_core::backend::SessionContext>::with_attempt_timeout(a0, a1) }
fn _402(a0: &ha_core::backend::SessionContext) -> &ha_core::spi::SessionId { <ha_core::backend::SessionContext>::id(a0) }
fn _403(a0: &ha_core::backend::SessionContext) -> Option<Duration> { <ha_core::backend::SessionContext>::ttl(a0) }
fn _404(a0: &ha_core::backend::SessionContext, a1: &'static str) -> Result<Duration, ha_core::Error> { <ha_core::backend::SessionContext>::require_ttl(a0, a1) }
fn _405(a0: &ha_core::backend::SessionContext) -> &Arc<dyn ha_core::runtime::Runtime> { <ha_core::backend::SessionContext>::runtime(a0) }
fn _406(a0: &ha_core::backend::SessionContext) -> ha_core::runtime::Instant { <ha_core::backend::SessionContext>::now(a0) }
fn _407(a0: &ha_core::backend::SessionContext, a1: &'static str, a2: impl Future<Output = ()> + Send + 'static) { <ha_core::backend::SessionContext>::spawn(a0, a1, a2) }
fn _408(a0: &ha_core::backend::SessionContext) -> ha_core::runtime::Instant { <ha_core::backend::SessionContext>::give_up_at(a0) }
fn _409(a0: &ha_core::backend::SessionContext) -> &ha_core::backend::SessionEnd { <ha_core::backend::SessionContext>::end(a0) }
fn _410(a0: &ha_core::backend::SessionContext) -> u64 { <ha_core::backend::SessionContext>::next_operation(a0) }
fn _411(a0: &ha_core::backend::SessionContext) -> u64 { <ha_core::backend::SessionContext>::epoch(a0) }
fn _412(a0: &ha_core::backend::SessionContext, a1: u64) { <ha_core::backend::SessionContext>::set_epoch(a0, a1) }
fn _413(a0: &ha_core::backend::SessionContext, a1: u64, a2: u64) { <ha_core::backend::SessionContext>::learn_epoch(a0, a1, a2) }
fn _414(a0: &ha_core::backend::SessionContext) { <ha_core::backend::SessionContext>::note_doubt(a0) }
async fn _415<T, E: Display, F: Future<Output = Result<T, E>>>(a0: &ha_core::backend::SessionContext, a1: &'static str, a2: impl FnMut() -> F) -> Result<T, ha_core::backend::EndReason> { <ha_core::backend::SessionContext>::persist::<T, E, F>(a0, a1, a2).await }
async fn _416(a0: &ha_core::backend::SessionContext, a1: impl Future<Output = bool> + Send + 'static) -> Result<(), ha_core::Error> { <ha_core::backend::SessionContext>::close_with(a0, a1).await }
fn _417() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::backend::SessionContext>(); }

// ha_core::backend::SessionEnd
fn _418(a0: &ha_core::backend::SessionEnd, a1: ha_core::backend::EndReason) -> bool { <ha_core::backend::SessionEnd>::set(a0, a1) }
fn _419(a0: &ha_core::backend::SessionEnd, a1: ha_core::backend::EndReason) -> bool { <ha_core::backend::SessionEnd>::begin(a0, a1) }
fn _420(a0: &ha_core::backend::SessionEnd) { <ha_core::backend::SessionEnd>::complete(a0) }
fn _421(a0: &ha_core::backend::SessionEnd) -> Option<ha_core::backend::EndReason> { <ha_core::backend::SessionEnd>::reason(a0) }
fn _422(a0: &ha_core::backend::SessionEnd, a1: &'static str) -> Result<(), ha_core::Error> { <ha_core::backend::SessionEnd>::check(a0, a1) }
fn _423(a0: &ha_core::backend::SessionEnd) -> impl Future<Output = ()> + Send { <ha_core::backend::SessionEnd>::begun(a0) }
fn _424(a0: &ha_core::backend::SessionEnd) -> impl Future<Output = ()> + Send { <ha_core::backend::SessionEnd>::completed(a0) }
fn _425() { fn is<X: Debug + Default + Send + Sync + ?Sized>() {} is::<ha_core::backend::SessionEnd>(); }

// ha_core::backend::SessionProtocol
#[derive(Debug)]
struct Own16;
impl ha_core::backend::SessionProtocol for Own16 {
    fn context(self: &Self) -> &ha_core::backend::SessionContext { unimplemented!() }
    fn capabilities(self: &Self) -> &ha_core::spi::Capabilities { unimplemented!() }
    fn renew(self: &Arc<Self>) -> impl Future<Output = Result<ha_core::spi::Renewal, ha_core::Error>> + Send { async { unimplemented!() } }
    fn commit(self: &Arc<Self>, _: ha_core::spi::Txn) -> impl Future<Output = Result<ha_core::spi::Outcome, ha_core::Error>> + Send { async { unimplemented!() } }
    fn list(self: &Arc<Self>, _: &ha_core::spi::Collection, _: ha_core::spi::Page) -> impl Future<Output = Result<ha_core::spi::Listing, ha_core::Error>> + Send { async { unimplemented!() } }
    fn watch(self: &Arc<Self>, _: ha_core::spi::WatchTarget) -> ha_core::spi::WatchStream { unimplemented!() }
    fn end_other(self: &Arc<Self>, _: &ha_core::spi::SessionId) -> impl Future<Output = Result<(), ha_core::Error>> + Send { async { unimplemented!() } }
    fn close(self: &Arc<Self>) -> impl Future<Output = Result<(), ha_core::Error>> + Send { async { unimplemented!() } }
}
fn _427(a0: &Own16) -> &ha_core::backend::SessionContext { <Own16 as ha_core::backend::SessionProtocol>::context(a0) }
fn _428(a0: &Own16) -> &ha_core::spi::Capabilities { <Own16 as ha_core::backend::SessionProtocol>::capabilities(a0) }
fn _429(a0: &Arc<Own16>, a1: &'static str) -> Result<(), ha_core::Error> { <Own16 as ha_core::backend::SessionProtocol>::check(a0, a1) }
fn _430(a0: &Arc<Own16>) -> impl Future<Output = Result<ha_core::spi::Renewal, ha_core::Error>> + Send { <Own16 as ha_core::backend::SessionProtocol>::renew(a0) }
fn _431(a0: &Arc<Own16>, a1: ha_core::spi::Txn) -> impl Future<Output = Result<ha_core::spi::Outcome, ha_core::Error>> + Send { <Own16 as ha_core::backend::SessionProtocol>::commit(a0, a1) }
fn _432(a0: &Arc<Own16>, a1: &ha_core::spi::Collection, a2: ha_core::spi::Page) -> impl Future<Output = Result<ha_core::spi::Listing, ha_core::Error>> + Send { <Own16 as ha_core::backend::SessionProtocol>::list(a0, a1, a2) }
fn _433(a0: &Arc<Own16>, a1: ha_core::spi::CollectionPage) -> impl Future<Output = Result<ha_core::spi::CollectionNames, ha_core::Error>> + Send { <Own16 as ha_core::backend::SessionProtocol>::collections(a0, a1) }
fn _434(a0: &Arc<Own16>, a1: ha_core::spi::WatchTarget) -> ha_core::spi::WatchStream { <Own16 as ha_core::backend::SessionProtocol>::watch(a0, a1) }
fn _435(a0: &Arc<Own16>, a1: &ha_core::spi::SessionId) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <Own16 as ha_core::backend::SessionProtocol>::end_other(a0, a1) }
fn _436(a0: &Arc<Own16>) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <Own16 as ha_core::backend::SessionProtocol>::close(a0) }
fn _437(a0: &Arc<Own16>) { <Own16 as ha_core::backend::SessionProtocol>::dropped(a0) }
fn _438(a0: &Arc<Own16>) -> impl Future<Output = Result<ha_core::spi::ClockReading, ha_core::Error>> + Send { <Own16 as ha_core::backend::SessionProtocol>::clock(a0) }

// ha_core::backend::UrlOptions
fn _439<'a>(a0: &'a ha_core::StoreUrl, a1: &[&str]) -> Result<ha_core::backend::UrlOptions<'a>, ha_core::Error> { <ha_core::backend::UrlOptions<'a>>::new(a0, a1) }
fn _440<'a>(a0: ha_core::backend::UrlOptions<'a>, a1: &str) -> Option<&'a str> { <ha_core::backend::UrlOptions<'a>>::text(a0, a1) }
fn _441<'a>(a0: ha_core::backend::UrlOptions<'a>, a1: &str) -> Option<PathBuf> { <ha_core::backend::UrlOptions<'a>>::path(a0, a1) }
fn _442<'a>(a0: ha_core::backend::UrlOptions<'a>, a1: &str) -> Result<Option<Duration>, ha_core::Error> { <ha_core::backend::UrlOptions<'a>>::duration(a0, a1) }
fn _443<'a, T: FromStr>(a0: ha_core::backend::UrlOptions<'a>, a1: &str, a2: &str) -> Result<Option<T>, ha_core::Error> { <ha_core::backend::UrlOptions<'a>>::parse(a0, a1, a2) }
fn _444<'a, T: Copy>(a0: ha_core::backend::UrlOptions<'a>, a1: &str, a2: &[(&str, T)]) -> Result<Option<T>, ha_core::Error> { <ha_core::backend::UrlOptions<'a>>::choice(a0, a1, a2) }
fn _445<'a>(a0: ha_core::backend::UrlOptions<'a>, a1: &[&str], a2: &str) -> Result<(), ha_core::Error> { <ha_core::backend::UrlOptions<'a>>::require_tls_for(a0, a1, a2) }
fn _446<'a>(a0: ha_core::backend::UrlOptions<'a>, a1: &str, a2: impl Display) -> ha_core::Error { <ha_core::backend::UrlOptions<'a>>::refuse(a0, a1, a2) }
fn _447<'a>() { fn is<X: Clone + Copy + Debug + Send + Sync + ?Sized>() {} is::<ha_core::backend::UrlOptions<'a>>(); }

// ha_core::backend::WatchBuffer
fn _448() { let _: usize = <ha_core::backend::WatchBuffer>::CHANGES_MAX; }
fn _449(a0: &mut ha_core::backend::WatchBuffer, a1: impl IntoIterator<Item = ha_core::spi::Entry>, a2: ha_core::spi::Revision, a3: ha_core::spi::Lineage) { <ha_core::backend::WatchBuffer>::snapshot(a0, a1, a2, a3) }
fn _450(a0: &mut ha_core::backend::WatchBuffer, a1: impl IntoIterator<Item = ha_core::spi::Change>, a2: ha_core::spi::Revision, a3: ha_core::spi::Lineage) { <ha_core::backend::WatchBuffer>::changed(a0, a1, a2, a3) }
fn _451(a0: &mut ha_core::backend::WatchBuffer) { <ha_core::backend::WatchBuffer>::interrupt(a0) }
fn _452(a0: &mut ha_core::backend::WatchBuffer, a1: ha_core::spi::Lineage) { <ha_core::backend::WatchBuffer>::discontinuity(a0, a1) }
fn _453(a0: &mut ha_core::backend::WatchBuffer) { <ha_core::backend::WatchBuffer>::want_snapshot(a0) }
fn _454(a0: &mut ha_core::backend::WatchBuffer) { <ha_core::backend::WatchBuffer>::forget(a0) }
fn _455(a0: &mut ha_core::backend::WatchBuffer) { <ha_core::backend::WatchBuffer>::end(a0) }
fn _456(a0: &ha_core::backend::WatchBuffer) -> bool { <ha_core::backend::WatchBuffer>::wants_snapshot(a0) }
fn _457(a0: &ha_core::backend::WatchBuffer) -> bool { <ha_core::backend::WatchBuffer>::is_forgotten(a0) }
fn _458(a0: &mut ha_core::backend::WatchBuffer) -> Option<Waker> { <ha_core::backend::WatchBuffer>::take_waker(a0) }
fn _459(a0: &mut ha_core::backend::WatchBuffer, a1: &Waker) -> ha_core::backend::Polled { <ha_core::backend::WatchBuffer>::poll(a0, a1) }
fn _460() { fn is<X: Debug + Default + Send + Sync + ?Sized>() {} is::<ha_core::backend::WatchBuffer>(); }

// ha_core::backend::WatchNotice
fn _461(a: &ha_core::backend::WatchNotice) -> bool { matches!(a, ha_core::backend::WatchNotice::SnapshotNeeded { .. }) }
fn _462(a: &ha_core::backend::WatchNotice) -> bool { matches!(a, ha_core::backend::WatchNotice::Dropped { .. }) }
fn _463() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::backend::WatchNotice>(); }

// ha_core::backend::WatchSender
fn _464<T>(a0: &ha_core::backend::WatchSender, a1: impl FnOnce(&mut ha_core::backend::WatchBuffer) -> T) -> T { <ha_core::backend::WatchSender>::update(a0, a1) }
fn _465() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::backend::WatchSender>(); }

// ha_core::backend::check_ttl
fn _466(a0: &ha_core::spi::Capabilities, a1: Option<Duration>) -> Result<(), ha_core::Error> { ha_core::backend::check_ttl(a0, a1) }

// ha_core::backend::commit
fn _467<P: ha_core::backend::CommitProtocol>(a0: &Arc<P>, a1: ha_core::spi::Txn) -> impl Future<Output = Result<ha_core::spi::Outcome, ha_core::Error>> + Send + use<P> { ha_core::backend::commit(a0, a1) }

// ha_core::backend::fence_off
async fn _468<P: ha_core::backend::CommitProtocol>(a0: &Arc<P>, a1: u64) -> Result<u64, ha_core::backend::EndReason> { ha_core::backend::fence_off(a0, a1).await }

// ha_core::backend::find_commit
async fn _469<P: ha_core::backend::CommitProtocol>(a0: &Arc<P>, a1: &P::Plan, a2: u64) -> Result<Option<ha_core::spi::Revision>, ha_core::Error> { ha_core::backend::find_commit(a0, a1, a2).await }

// ha_core::backend::lock
fn _470<T>(a0: &Mutex<T>) -> MutexGuard<'_, T> { ha_core::backend::lock(a0) }

// ha_core::backend::open_registered
fn _471(a0: &ha_core::StoreUrl) -> Result<Arc<dyn ha_core::spi::Backend>, ha_core::Error> { ha_core::backend::open_registered(a0) }

// ha_core::backend::register
fn _472(a0: ha_core::backend::CustomScheme, a1: impl Fn(&ha_core::StoreUrl) -> Result<Arc<dyn ha_core::spi::Backend>, ha_core::Error> + Send + Sync + 'static) -> Result<(), ha_core::Error> { ha_core::backend::register(a0, a1) }

// ha_core::backend::session_record
fn _473(a0: &ha_core::spi::Name, a1: Duration) -> Vec<u8> { ha_core::backend::session_record(a0, a1) }

// ha_core::backend::watch_channel
fn _474(a0: impl FnMut(ha_core::backend::WatchNotice) + Send + Unpin + 'static) -> (ha_core::backend::WatchSender, ha_core::spi::WatchStream) { ha_core::backend::watch_channel(a0) }

// ha_core::cas::CasBackend
fn _475(a0: Arc<dyn ha_core::cas::CasStore>, a1: ha_core::cas::CasSettings) -> ha_core::cas::CasBackend { <ha_core::cas::CasBackend>::new(a0, a1) }
fn _476() { fn is<X: Debug + Send + Sync + ha_core::spi::Backend + ?Sized>() {} is::<ha_core::cas::CasBackend>(); }

// ha_core::cas::CasSettings
fn _477(a: &ha_core::cas::CasSettings) { let _: &&'static str = &a.backend; }
fn _478(a: &ha_core::cas::CasSettings) { let _: &usize = &a.bytes_max; }
fn _479(a: &ha_core::cas::CasSettings) { let _: &u64 = &a.write_rate; }
fn _480(a: &ha_core::cas::CasSettings) { let _: &u64 = &a.write_burst; }
fn _481(a: &ha_core::cas::CasSettings) { let _: &Duration = &a.ttl_min; }
fn _482(a: &ha_core::cas::CasSettings) { let _: &Duration = &a.timeout; }
fn _483(a: &ha_core::cas::CasSettings) { let _: &Duration = &a.hold; }
fn _484(a: &ha_core::cas::CasSettings) { let _: &bool = &a.trusts_first_use; }
fn _485(a0: &'static str, a1: usize) -> ha_core::cas::CasSettings { <ha_core::cas::CasSettings>::new(a0, a1) }
fn _486() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::cas::CasSettings>(); }

// ha_core::cas::CasStore
#[derive(Debug)]
struct Own20;
impl ha_core::cas::CasStore for Own20 {
    fn connect<'life0, 'life1, 'async_trait>(self: &'life0 Self, _: &'life1 ha_core::spi::SessionRequest) -> Pin<Box<dyn Future<Output = Result<Arc<dyn ha_core::cas::Objects>, ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { unimplemented!() }
}
fn _488<'life0, 'life1, 'async_trait>(a0: &'life0 Own20, a1: &'life1 ha_core::spi::SessionRequest) -> Pin<Box<dyn Future<Output = Result<Arc<dyn ha_core::cas::Objects>, ha_core::Error>> + Send + 'async_trait>> where Own20: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { <Own20 as ha_core::cas::CasStore>::connect(a0, a1) }

// ha_core::cas::Object
fn _489(a: &ha_core::cas::Object) { let _: &ha_core::cas::ObjectId = &a.id; }
fn _490(a: &ha_core::cas::Object) { let _: &ha_core::cas::Version = &a.version; }
fn _491(a: &ha_core::cas::Object) { let _: &Bytes = &a.content; }
fn _492(a0: ha_core::cas::ObjectId, a1: ha_core::cas::Version, a2: impl Into<Bytes>) -> ha_core::cas::Object { <ha_core::cas::Object>::new(a0, a1, a2) }
fn _493() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::cas::Object>(); }

// ha_core::cas::ObjectId
fn _494(a: &ha_core::cas::ObjectId) -> bool { matches!(a, ha_core::cas::ObjectId::State { .. }) }
fn _495(a: &ha_core::cas::ObjectId) -> bool { matches!(a, ha_core::cas::ObjectId::Lease { 0: _, .. }) }
fn _496() { fn is<X: Clone + Debug + Eq + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_core::cas::ObjectId>(); }

// ha_core::cas::Objects
#[derive(Debug)]
struct Own21;
impl ha_core::cas::Objects for Own21 {
    fn read<'life0, 'life1, 'async_trait>(self: &'life0 Self, _: &'life1 ha_core::cas::ObjectId) -> Pin<Box<dyn Future<Output = Result<Option<ha_core::cas::Object>, ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { unimplemented!() }
    fn swap<'life0, 'life1, 'life2, 'async_trait>(self: &'life0 Self, _: &'life1 ha_core::cas::ObjectId, _: Option<&'life2 ha_core::cas::Version>, _: Bytes) -> Pin<Box<dyn Future<Output = Result<Option<ha_core::cas::Version>, ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait, 'life2: 'async_trait { unimplemented!() }
    fn delete_lease<'life0, 'life1, 'async_trait>(self: &'life0 Self, _: &'life1 ha_core::spi::SessionId) -> Pin<Box<dyn Future<Output = Result<(), ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { unimplemented!() }
    fn leases<'life0, 'async_trait>(self: &'life0 Self) -> Pin<Box<dyn Future<Output = Result<Vec<ha_core::cas::Object>, ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { unimplemented!() }
    fn watch<'life0, 'async_trait>(self: &'life0 Self, _: ha_core::cas::Watched) -> Pin<Box<dyn Future<Output = Result<ha_core::cas::Updates, ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { unimplemented!() }
}
fn _498<'life0, 'life1, 'async_trait>(a0: &'life0 Own21, a1: &'life1 ha_core::cas::ObjectId) -> Pin<Box<dyn Future<Output = Result<Option<ha_core::cas::Object>, ha_core::Error>> + Send + 'async_trait>> where Own21: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { <Own21 as ha_core::cas::Objects>::read(a0, a1) }
fn _499<'life0, 'life1, 'async_trait>(a0: &'life0 Own21, a1: &'life1 ha_core::cas::ObjectId) -> Pin<Box<dyn Future<Output = Result<Option<ha_core::cas::Version>, ha_core::Error>> + Send + 'async_trait>> where Own21: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { <Own21 as ha_core::cas::Objects>::version(a0, a1) }
fn _500<'life0, 'life1, 'life2, 'async_trait>(a0: &'life0 Own21, a1: &'life1 ha_core::cas::ObjectId, a2: Option<&'life2 ha_core::cas::Version>, a3: Bytes) -> Pin<Box<dyn Future<Output = Result<Option<ha_core::cas::Version>, ha_core::Error>> + Send + 'async_trait>> where Own21: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait, 'life2: 'async_trait { <Own21 as ha_core::cas::Objects>::swap(a0, a1, a2, a3) }
fn _501<'life0, 'life1, 'async_trait>(a0: &'life0 Own21, a1: &'life1 ha_core::spi::SessionId) -> Pin<Box<dyn Future<Output = Result<(), ha_core::Error>> + Send + 'async_trait>> where Own21: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { <Own21 as ha_core::cas::Objects>::delete_lease(a0, a1) }
fn _502<'life0, 'async_trait>(a0: &'life0 Own21) -> Pin<Box<dyn Future<Output = Result<Vec<ha_core::cas::Object>, ha_core::Error>> + Send + 'async_trait>> where Own21: 'async_trait, 'life0: 'async_trait { <Own21 as ha_core::cas::Objects>::leases(a0) }
fn _503<'life0, 'async_trait>(a0: &'life0 Own21, a1: ha_core::cas::Watched) -> Pin<Box<dyn Future<Output = Result<ha_core::cas::Updates, ha_core::Error>> + Send + 'async_trait>> where Own21: 'async_trait, 'life0: 'async_trait { <Own21 as ha_core::cas::Objects>::watch(a0, a1) }

// ha_core::cas::Update
fn _504(a: &ha_core::cas::Update) -> bool { matches!(a, ha_core::cas::Update::Written { 0: _, .. }) }
fn _505(a: &ha_core::cas::Update) -> bool { matches!(a, ha_core::cas::Update::Deleted { 0: _, .. }) }
fn _506() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::cas::Update>(); }
use ha_core::cas::Updates as _507;

// ha_core::cas::Version
fn _508(a: &ha_core::cas::Version) { let _: &String = &a.incarnation; }
fn _509(a: &ha_core::cas::Version) { let _: &String = &a.change; }
fn _510(a0: impl Display, a1: impl Display) -> ha_core::cas::Version { <ha_core::cas::Version>::new(a0, a1) }
fn _511() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::cas::Version>(); }

// ha_core::cas::Watched
fn _512(a: &ha_core::cas::Watched) -> bool { matches!(a, ha_core::cas::Watched::State { .. }) }
fn _513(a: &ha_core::cas::Watched) -> bool { matches!(a, ha_core::cas::Watched::Leases { .. }) }
fn _514() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::cas::Watched>(); }

// ha_core::election::Election
fn _515() { let _: usize = <ha_core::election::Election>::ADDRESS_BYTES; }
fn _516(a0: ha_core::election::Election, a1: i32) -> ha_core::election::Election { <ha_core::election::Election>::priority(a0, a1) }
fn _517(a0: ha_core::election::Election, a1: bool) -> ha_core::election::Election { <ha_core::election::Election>::preempt(a0, a1) }
fn _518(a0: ha_core::election::Election, a1: impl Into<String>) -> ha_core::election::Election { <ha_core::election::Election>::address(a0, a1) }
fn _519(a0: ha_core::election::Election, a1: &str) -> Result<ha_core::election::Election, ha_core::Error> { <ha_core::election::Election>::requires(a0, a1) }
fn _520(a0: ha_core::election::Election, a1: &ha_core::Heartbeat) -> ha_core::election::Election { <ha_core::election::Election>::heartbeat(a0, a1) }
fn _521(a0: &ha_core::election::Election) -> &str { <ha_core::election::Election>::name(a0) }
fn _522(a0: &ha_core::election::Election) -> impl Future<Output = Result<ha_core::election::Leadership, ha_core::Error>> + Send { <ha_core::election::Election>::campaign(a0) }
async fn _523<F, Fut>(a0: &ha_core::election::Election, a1: F) -> Result<Fut::Output, ha_core::Error> where F: FnMut(ha_core::Grant) -> Fut + Send, Fut: Future + Send { <ha_core::election::Election>::run(a0, a1).await }
fn _524(a0: &ha_core::election::Election, a1: &str) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::election::Election>::transfer_to(a0, a1) }
fn _525(a0: &ha_core::election::Election) -> ha_core::election::Observer { <ha_core::election::Election>::observe(a0) }
fn _526() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::election::Election>(); }
fn _527(a0: ha_core::election::Election, a1: &str) -> Result<ha_core::election::Election, ha_core::Error> { <ha_core::election::Election>::note(a0, a1) }
fn _528(a0: &ha_core::election::Election) -> ha_core::election::Leading { <ha_core::election::Election>::leading(a0) }

// ha_core::election::Leader
fn _529(a: &ha_core::election::Leader) { let _: &String = &a.node; }
fn _530(a: &ha_core::election::Leader) { let _: &Option<String> = &a.address; }
fn _531(a: &ha_core::election::Leader) { let _: &ha_core::Token = &a.term; }
fn _532() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::election::Leader>(); }
fn _533<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::election::Leader>(); }
use ha_core::election::LeaderObserver as _534;

// ha_core::election::Leadership
fn _535(a0: &ha_core::election::Leadership) -> ha_core::Grant { <ha_core::election::Leadership>::grant(a0) }
fn _536(a0: &ha_core::election::Leadership) -> &ha_core::election::Predecessor { <ha_core::election::Leadership>::predecessor(a0) }
fn _537(a0: ha_core::election::Leadership) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::election::Leadership>::resign(a0) }
fn _538(a0: ha_core::election::Leadership, a1: &str) -> impl Future<Output = Result<(), Box<ha_core::election::TransferError>>> + Send { <ha_core::election::Leadership>::transfer_to(a0, a1) }
fn _539() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_core::election::Leadership>(); }
fn _540(a0: ha_core::election::Leadership, a1: &str) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::election::Leadership>::resign_because(a0, a1) }
fn _541(a0: ha_core::election::Leadership, a1: &str) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::election::Leadership>::fail(a0, a1) }

// ha_core::election::Leading
fn _542(a0: &ha_core::election::Leading) -> bool { <ha_core::election::Leading>::is_leader(a0) }
fn _543(a0: &ha_core::election::Leading) -> Option<ha_core::Token> { <ha_core::election::Leading>::token(a0) }
fn _544(a0: &ha_core::election::Leading) -> Option<ha_core::Grant> { <ha_core::election::Leading>::grant(a0) }
fn _545() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::election::Leading>(); }

// ha_core::election::Observation
fn _546(a: &ha_core::election::Observation) -> bool { matches!(a, ha_core::election::Observation::Unknown { .. }) }
fn _547(a: &ha_core::election::Observation) -> bool { matches!(a, ha_core::election::Observation::Vacant { .. }) }
fn _548(a: &ha_core::election::Observation) -> bool { matches!(a, ha_core::election::Observation::Leader { 0: _, .. }) }
fn _549() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::election::Observation>(); }

// ha_core::election::Observer
fn _550(a0: &ha_core::election::Observer) -> ha_core::election::Observation { <ha_core::election::Observer>::current(a0) }
fn _551(a0: &mut ha_core::election::Observer) -> impl Future<Output = Option<ha_core::election::Observation>> + Send { <ha_core::election::Observer>::next(a0) }
fn _552() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::election::Observer>(); }
fn _553() { fn is<X: Debug + Send + Stream + Sync + ?Sized>() {} is::<ha_core::election::Observer>(); }

// ha_core::election::Predecessor
fn _554(a: &ha_core::election::Predecessor) -> bool { matches!(a, ha_core::election::Predecessor::First { .. }) }
fn _555(a: &ha_core::election::Predecessor) -> bool { matches!(a, ha_core::election::Predecessor::Released { node: _, .. }) }
fn _556(a: &ha_core::election::Predecessor) -> bool { matches!(a, ha_core::election::Predecessor::Vanished { node: _, .. }) }
fn _557() { fn is<X: Clone + Debug + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::election::Predecessor>(); }
fn _558() { fn is<X: Clone + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::election::Predecessor>(); }
fn _559<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::election::Predecessor>(); }

// ha_core::election::TermEnd
fn _560(a: &ha_core::election::TermEnd) -> bool { matches!(a, ha_core::election::TermEnd::Ongoing { .. }) }
fn _561(a: &ha_core::election::TermEnd) -> bool { matches!(a, ha_core::election::TermEnd::Resigned { .. }) }
fn _562(a: &ha_core::election::TermEnd) -> bool { matches!(a, ha_core::election::TermEnd::HandedOver { .. }) }
fn _563(a: &ha_core::election::TermEnd) -> bool { matches!(a, ha_core::election::TermEnd::Drained { .. }) }
fn _564(a: &ha_core::election::TermEnd) -> bool { matches!(a, ha_core::election::TermEnd::Failed { .. }) }
fn _565(a: &ha_core::election::TermEnd) -> bool { matches!(a, ha_core::election::TermEnd::Vanished { .. }) }
fn _566(a: &ha_core::election::TermEnd) -> bool { matches!(a, ha_core::election::TermEnd::Unknown { .. }) }
fn _567() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::election::TermEnd>(); }
fn _568<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::election::TermEnd>(); }

// ha_core::election::TransferError
fn _569(a: &ha_core::election::TransferError) { let _: &ha_core::Error = &a.error; }
fn _570(a: &ha_core::election::TransferError) { let _: &Option<ha_core::election::Leadership> = &a.leadership; }
fn _571() { fn is<X: Debug + Display + Send + StdError + Sync + ?Sized>() {} is::<ha_core::election::TransferError>(); }

// ha_core::group::Barrier
fn _572(a0: ha_core::group::Barrier, a1: usize) -> ha_core::group::Barrier { <ha_core::group::Barrier>::min_members(a0, a1) }
fn _573(a0: ha_core::group::Barrier, a1: usize) -> ha_core::group::Barrier { <ha_core::group::Barrier>::quorum(a0, a1) }
fn _574(a0: ha_core::group::Barrier) -> ha_core::group::Barrier { <ha_core::group::Barrier>::with_drained(a0) }
fn _575(a0: ha_core::group::Barrier) -> ha_core::group::Barrier { <ha_core::group::Barrier>::without_latecomers(a0) }
fn _576(a0: &ha_core::group::Barrier, a1: u64) -> impl Future<Output = Result<ha_core::group::View, ha_core::Error>> + Send { <ha_core::group::Barrier>::wait(a0, a1) }
fn _577(a0: &ha_core::group::Barrier, a1: u64, a2: Duration) -> impl Future<Output = Result<ha_core::group::View, ha_core::Error>> + Send { <ha_core::group::Barrier>::wait_timeout(a0, a1, a2) }
fn _578() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::group::Barrier>(); }

// ha_core::group::Change
fn _579(a: &ha_core::group::Change) -> bool { matches!(a, ha_core::group::Change::Joined { 0: _, .. }) }
fn _580(a: &ha_core::group::Change) -> bool { matches!(a, ha_core::group::Change::Left { 0: _, .. }) }
fn _581(a: &ha_core::group::Change) -> bool { matches!(a, ha_core::group::Change::Updated { 0: _, .. }) }
fn _582(a: &ha_core::group::Change) -> bool { matches!(a, ha_core::group::Change::Restarted { member: _, before: _, .. }) }
fn _583(a: &ha_core::group::Change) -> bool { matches!(a, ha_core::group::Change::Resynced { 0: _, .. }) }
fn _584() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::group::Change>(); }

// ha_core::group::Changes
fn _585(a0: &mut ha_core::group::Changes) -> impl Future<Output = Option<ha_core::group::Change>> + Send { <ha_core::group::Changes>::next(a0) }
fn _586() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::group::Changes>(); }
fn _587() { fn is<X: Debug + Send + Stream + Sync + ?Sized>() {} is::<ha_core::group::Changes>(); }

// ha_core::group::Group
fn _588(a0: &ha_core::group::Group) -> &str { <ha_core::group::Group>::name(a0) }
fn _589(a0: &ha_core::group::Group, a1: ha_core::group::Profile) -> impl Future<Output = Result<ha_core::group::Membership, ha_core::Error>> + Send { <ha_core::group::Group>::join(a0, a1) }
fn _590(a0: &ha_core::group::Group) -> impl Future<Output = Result<ha_core::group::View, ha_core::Error>> + Send { <ha_core::group::Group>::view(a0) }
fn _591(a0: &ha_core::group::Group) -> ha_core::group::Changes { <ha_core::group::Group>::changes(a0) }
fn _592(a0: &ha_core::group::Group, a1: usize) -> impl Future<Output = Result<ha_core::group::View, ha_core::Error>> + Send { <ha_core::group::Group>::wait_for(a0, a1) }
async fn _593(a0: &ha_core::group::Group, a1: impl FnMut(&ha_core::group::View) -> bool) -> Result<ha_core::group::View, ha_core::Error> { <ha_core::group::Group>::wait_until(a0, a1).await }
fn _594(a0: &ha_core::group::Group, a1: &str, a2: ha_core::group::Status) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::group::Group>::set_status(a0, a1, a2) }
fn _595() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::group::Group>(); }
fn _596(a0: &ha_core::group::Group) -> impl Future<Output = Result<ha_core::group::View, ha_core::Error>> + Send { <ha_core::group::Group>::read(a0) }
fn _597(a0: &ha_core::group::Group, a1: &str) -> Result<ha_core::group::Barrier, ha_core::Error> { <ha_core::group::Group>::barrier(a0, a1) }

// ha_core::group::Member
fn _598(a: &ha_core::group::Member) { let _: &String = &a.node; }
fn _599(a: &ha_core::group::Member) { let _: &ha_core::Token = &a.incarnation; }
fn _600(a: &ha_core::group::Member) { let _: &Option<String> = &a.address; }
fn _601(a: &ha_core::group::Member) { let _: &Option<String> = &a.zone; }
fn _602(a: &ha_core::group::Member) { let _: &BTreeSet<String> = &a.roles; }
fn _603(a: &ha_core::group::Member) { let _: &BTreeMap<String, String> = &a.labels; }
fn _604(a: &ha_core::group::Member) { let _: &u32 = &a.weight; }
fn _605(a: &ha_core::group::Member) { let _: &bool = &a.ready; }
fn _606(a: &ha_core::group::Member) { let _: &String = &a.state; }
fn _607(a: &ha_core::group::Member) { let _: &ha_core::group::Status = &a.status; }
fn _608(a0: &ha_core::group::Member) -> bool { <ha_core::group::Member>::is_available(a0) }
fn _609() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::group::Member>(); }
fn _610() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::group::Member>(); }

// ha_core::group::Membership
fn _611(a0: &ha_core::group::Membership) -> &str { <ha_core::group::Membership>::node(a0) }
fn _612(a0: &ha_core::group::Membership) -> Option<ha_core::Token> { <ha_core::group::Membership>::incarnation(a0) }
fn _613(a0: &ha_core::group::Membership) -> ha_core::group::Profile { <ha_core::group::Membership>::profile(a0) }
async fn _614(a0: &ha_core::group::Membership, a1: impl FnOnce(ha_core::group::Profile) -> ha_core::group::Profile) -> Result<(), ha_core::Error> { <ha_core::group::Membership>::update(a0, a1).await }
fn _615(a0: &ha_core::group::Membership, a1: bool) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::group::Membership>::set_ready(a0, a1) }
fn _616(a0: &ha_core::group::Membership, a1: &str) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::group::Membership>::set_state(a0, a1) }
fn _617(a0: &ha_core::group::Membership, a1: &ha_core::Heartbeat) { <ha_core::group::Membership>::ready_while(a0, a1) }
fn _618(a0: ha_core::group::Membership) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::group::Membership>::leave(a0) }
fn _619() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::group::Membership>(); }
fn _620(a0: &ha_core::group::Membership, a1: &str, a2: u64) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::group::Membership>::reached(a0, a1, a2) }

// ha_core::group::Profile
fn _621() { let _: usize = <ha_core::group::Profile>::ADDRESS_BYTES; }
fn _622() { let _: usize = <ha_core::group::Profile>::TEXT_BYTES; }
fn _623() { let _: usize = <ha_core::group::Profile>::ROLES; }
fn _624() { let _: usize = <ha_core::group::Profile>::LABELS; }
fn _625() { let _: usize = <ha_core::group::Profile>::STORED_BYTES; }
fn _626() -> ha_core::group::Profile { <ha_core::group::Profile>::new() }
fn _627(a0: ha_core::group::Profile, a1: impl Into<String>) -> ha_core::group::Profile { <ha_core::group::Profile>::address(a0, a1) }
fn _628(a0: ha_core::group::Profile, a1: impl Into<String>) -> ha_core::group::Profile { <ha_core::group::Profile>::zone(a0, a1) }
fn _629(a0: ha_core::group::Profile, a1: impl Into<String>) -> ha_core::group::Profile { <ha_core::group::Profile>::role(a0, a1) }
fn _630(a0: ha_core::group::Profile, a1: impl Into<String>, a2: impl Into<String>) -> ha_core::group::Profile { <ha_core::group::Profile>::label(a0, a1, a2) }
fn _631(a0: ha_core::group::Profile, a1: &str) -> ha_core::group::Profile { <ha_core::group::Profile>::without_label(a0, a1) }
fn _632(a0: ha_core::group::Profile, a1: u32) -> ha_core::group::Profile { <ha_core::group::Profile>::weight(a0, a1) }
fn _633(a0: ha_core::group::Profile, a1: bool) -> ha_core::group::Profile { <ha_core::group::Profile>::ready(a0, a1) }
fn _634(a0: ha_core::group::Profile, a1: impl Into<String>) -> ha_core::group::Profile { <ha_core::group::Profile>::state(a0, a1) }
fn _635() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::group::Profile>(); }

// ha_core::group::Status
fn _636(a: &ha_core::group::Status) -> bool { matches!(a, ha_core::group::Status::Active { .. }) }
fn _637(a: &ha_core::group::Status) -> bool { matches!(a, ha_core::group::Status::Drained { .. }) }
fn _638() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::group::Status>(); }
fn _639() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::group::Status>(); }

// ha_core::group::View
fn _640(a0: &ha_core::group::View) -> u64 { <ha_core::group::View>::number(a0) }
fn _641(a0: &ha_core::group::View) -> bool { <ha_core::group::View>::is_current(a0) }
fn _642(a0: &ha_core::group::View) -> impl Iterator<Item = &ha_core::group::Member> { <ha_core::group::View>::members(a0) }
fn _643(a0: &ha_core::group::View) -> impl Iterator<Item = &ha_core::group::Member> { <ha_core::group::View>::available(a0) }
fn _644<'s>(a0: &'s ha_core::group::View, a1: &str) -> Option<&'s ha_core::group::Member> { <ha_core::group::View>::get(a0, a1) }
fn _645(a0: &ha_core::group::View) -> usize { <ha_core::group::View>::len(a0) }
fn _646(a0: &ha_core::group::View) -> bool { <ha_core::group::View>::is_empty(a0) }
fn _647() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::group::View>(); }

// ha_core::inspect::AsOf
fn _648(a: &ha_core::inspect::AsOf) { let _: &ha_core::Timestamp = &a.time; }
fn _649(a: &ha_core::inspect::AsOf) { let _: &u64 = &a.revision; }
fn _650(a: &ha_core::inspect::AsOf) { let _: &u64 = &a.generation; }
fn _651() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::AsOf>(); }

// ha_core::inspect::Assignment
fn _652(a: &ha_core::inspect::Assignment) { let _: &String = &a.node; }
fn _653(a: &ha_core::inspect::Assignment) { let _: &Vec<(u32, ha_core::Token)> = &a.assigned; }
fn _654(a: &ha_core::inspect::Assignment) { let _: &Vec<u32> = &a.revoking; }
fn _655(a: &ha_core::inspect::Assignment) { let _: &Vec<u32> = &a.standby; }
fn _656() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Assignment>(); }

// ha_core::inspect::Backlog
fn _657(a: &ha_core::inspect::Backlog) { let _: &u64 = &a.ready; }
fn _658(a: &ha_core::inspect::Backlog) { let _: &u64 = &a.delayed; }
fn _659(a: &ha_core::inspect::Backlog) { let _: &u64 = &a.uncounted; }
fn _660(a: &ha_core::inspect::Backlog) { let _: &u64 = &a.claimed; }
fn _661(a: &ha_core::inspect::Backlog) { let _: &u64 = &a.dead; }
fn _662(a: &ha_core::inspect::Backlog) { let _: &Option<ha_core::Timestamp> = &a.since; }
fn _663(a: &ha_core::inspect::Backlog) { let _: &u64 = &a.workers; }
fn _664(a: &ha_core::inspect::Backlog) { let _: &bool = &a.paused; }
fn _665() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Backlog>(); }

// ha_core::inspect::Candidate
fn _666(a: &ha_core::inspect::Candidate) { let _: &String = &a.node; }
fn _667(a: &ha_core::inspect::Candidate) { let _: &i32 = &a.priority; }
fn _668(a: &ha_core::inspect::Candidate) { let _: &Option<ha_core::Timestamp> = &a.since; }
fn _669() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Candidate>(); }
fn _670(a: &ha_core::inspect::Candidate) { let _: &Option<bool> = &a.gives_way; }

// ha_core::inspect::Cause
fn _671(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::NoLeader { .. }) }
fn _672(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Electing { .. }) }
fn _673(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Unstable { .. }) }
fn _674(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Vacant { .. }) }
fn _675(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::LongWait { .. }) }
fn _676(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::NoMember { .. }) }
fn _677(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Incomplete { .. }) }
fn _678(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::NotReady { .. }) }
fn _679(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::PartlyReady { .. }) }
fn _680(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::NoWorker { .. }) }
fn _681(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Behind { .. }) }
fn _682(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Retrying { .. }) }
fn _683(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::DeadLetters { .. }) }
fn _684(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Paused { .. }) }
fn _685(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Overdue { .. }) }
fn _686(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Overrunning { .. }) }
fn _687(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Failed { .. }) }
fn _688(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::CutShort { .. }) }
fn _689(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Failing { .. }) }
fn _690(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Restarted { .. }) }
fn _691(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Unfit { .. }) }
fn _692(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::HeldBack { .. }) }
fn _693(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Stalled { .. }) }
fn _694(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::NotReporting { .. }) }
fn _695(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Unreadable { .. }) }
fn _696(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Recovering { .. }) }
fn _697() { let _: &'static [ha_core::inspect::Cause] = <ha_core::inspect::Cause>::ALL; }
fn _698(a0: ha_core::inspect::Cause) -> ha_core::inspect::Severity { <ha_core::inspect::Cause>::severity(a0) }
fn _699() { fn is<X: Clone + Copy + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Cause>(); }

// ha_core::inspect::DeadLetters
fn _700(a: &ha_core::inspect::DeadLetters) { let _: &u64 = &a.matching; }
fn _701(a: &ha_core::inspect::DeadLetters) { let _: &Vec<ha_core::inspect::ItemInfo> = &a.items; }
fn _702(a: &ha_core::inspect::DeadLetters) { let _: &Option<String> = &a.next; }
fn _703() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::DeadLetters>(); }

// ha_core::inspect::ElectionInfo
fn _704(a: &ha_core::inspect::ElectionInfo) { let _: &Option<ha_core::inspect::Holder> = &a.leader; }
fn _705(a: &ha_core::inspect::ElectionInfo) { let _: &Option<String> = &a.address; }
fn _706(a: &ha_core::inspect::ElectionInfo) { let _: &Vec<ha_core::inspect::Candidate> = &a.candidates; }
fn _707(a: &ha_core::inspect::ElectionInfo) { let _: &Option<ha_core::election::Predecessor> = &a.last_term; }
fn _708() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::ElectionInfo>(); }
fn _709<'s>(a0: &'s ha_core::inspect::ElectionInfo, a1: &ha_core::inspect::Candidate) -> Option<(&'s str, i32)> { <ha_core::inspect::ElectionInfo>::outranking(a0, a1) }
fn _710(a: &ha_core::inspect::ElectionInfo) { let _: &Vec<ha_core::inspect::TermInfo> = &a.terms; }

// ha_core::inspect::EntryInfo
fn _711(a: &ha_core::inspect::EntryInfo) { let _: &String = &a.name; }
fn _712(a: &ha_core::inspect::EntryInfo) { let _: &u64 = &a.revision; }
fn _713(a: &ha_core::inspect::EntryInfo) { let _: &usize = &a.bytes; }
fn _714(a: &ha_core::inspect::EntryInfo) { let _: &Option<String> = &a.text; }
fn _715() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::EntryInfo>(); }

// ha_core::inspect::Gauges
fn _716(a: &ha_core::inspect::Gauges) { let _: &String = &a.namespace; }
fn _717(a: &ha_core::inspect::Gauges) { let _: &ha_core::Timestamp = &a.time; }
fn _718(a: &ha_core::inspect::Gauges) { let _: &BTreeMap<String, ha_core::inspect::Backlog> = &a.work_sets; }
fn _719(a: &ha_core::inspect::Gauges) { let _: &BTreeMap<String, ha_core::inspect::JobInfo> = &a.jobs; }
fn _720(a: &ha_core::inspect::Gauges) { let _: &Vec<String> = &a.unreadable_jobs; }
fn _721() { fn is<X: Clone + Debug + Display + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Gauges>(); }

// ha_core::inspect::GroupInfo
fn _722(a: &ha_core::inspect::GroupInfo) { let _: &Vec<ha_core::group::Member> = &a.members; }
fn _723(a: &ha_core::inspect::GroupInfo) { let _: &Vec<String> = &a.drained; }
fn _724() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::GroupInfo>(); }

// ha_core::inspect::Holder
fn _725(a: &ha_core::inspect::Holder) { let _: &String = &a.node; }
fn _726(a: &ha_core::inspect::Holder) { let _: &String = &a.session; }
fn _727(a: &ha_core::inspect::Holder) { let _: &ha_core::Token = &a.token; }
fn _728(a: &ha_core::inspect::Holder) { let _: &Option<ha_core::Timestamp> = &a.since; }
fn _729(a: &ha_core::inspect::Holder) { let _: &Option<String> = &a.note; }
fn _730() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Holder>(); }

// ha_core::inspect::Holding
fn _731(a: &ha_core::inspect::Holding) { let _: &String = &a.node; }
fn _732(a: &ha_core::inspect::Holding) { let _: &ha_core::inspect::Kind = &a.kind; }
fn _733(a: &ha_core::inspect::Holding) { let _: &String = &a.name; }
fn _734(a: &ha_core::inspect::Holding) { let _: &ha_core::inspect::Role = &a.role; }
fn _735() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Holding>(); }

// ha_core::inspect::Inspector
fn _736(a0: &ha_core::inspect::Inspector, a1: ha_core::inspect::Kind) -> ha_core::inspect::Names { <ha_core::inspect::Inspector>::names(a0, a1) }
fn _737(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::ElectionInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::election(a0, a1) }
fn _738(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::LockInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::lock(a0, a1) }
fn _739(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::GroupInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::group(a0, a1) }
fn _740(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::PartitionsInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::partitions(a0, a1) }
fn _741(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::SlotsInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::slots(a0, a1) }
fn _742(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::JobInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::job(a0, a1) }
fn _743(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::NodeInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::node(a0, a1) }
fn _744(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::WorkSetInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::work_set(a0, a1) }
fn _745(a0: &ha_core::inspect::Inspector, a1: &str, a2: Option<ha_core::inspect::ItemState>, a3: Option<&str>, a4: usize) -> impl Future<Output = Result<ha_core::inspect::Report<ha_core::inspect::Paged<ha_core::inspect::ItemInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::items(a0, a1, a2, a3, a4) }
fn _746(a0: &ha_core::inspect::Inspector, a1: &str, a2: Option<&str>, a3: usize) -> impl Future<Output = Result<ha_core::inspect::Report<ha_core::inspect::Paged<ha_core::inspect::EntryInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::collection(a0, a1, a2, a3) }
fn _747(a0: &ha_core::inspect::Inspector) -> impl Future<Output = Result<ha_core::inspect::Report<Vec<ha_core::steer::Wish>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::wishes(a0) }
fn _748() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::inspect::Inspector>(); }
fn _749(a0: &ha_core::inspect::Inspector, a1: &str) -> Result<ha_core::store::Watch, ha_core::Error> { <ha_core::inspect::Inspector>::watch_lock(a0, a1) }
fn _750(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::ProcessInfo>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::process(a0, a1) }
fn _751(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::Backlog>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::backlog(a0, a1) }
fn _752(a0: &ha_core::inspect::Inspector) -> impl Future<Output = Result<ha_core::inspect::Report<ha_core::inspect::Gauges>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::gauges(a0) }
fn _753(a0: &ha_core::inspect::Inspector, a1: Duration) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::inspect::Inspector>::record_gauges(a0, a1) }
fn _754(a0: &ha_core::inspect::Inspector) -> impl Future<Output = Result<ha_core::inspect::Report<Vec<ha_core::steer::Command>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::commands(a0) }
fn _755(a0: &ha_core::inspect::Inspector, a1: &str) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::Backlog>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::backlog_with_problems(a0, a1) }
fn _756(a0: &ha_core::inspect::Inspector, a1: &str, a2: &ha_core::work_set::DeadLetterFilter, a3: Option<&str>, a4: usize) -> impl Future<Output = Result<ha_core::inspect::Report<ha_core::inspect::DeadLetters>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::dead_letters(a0, a1, a2, a3, a4) }
fn _757(a0: &ha_core::inspect::Inspector) -> impl Future<Output = Result<ha_core::inspect::Report<ha_core::inspect::Problems>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::problems(a0) }
fn _758(a0: &ha_core::inspect::Inspector, a1: Duration) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::inspect::Inspector>::record_problems(a0, a1) }

// ha_core::inspect::ItemInfo
fn _759(a: &ha_core::inspect::ItemInfo) { let _: &String = &a.id; }
fn _760(a: &ha_core::inspect::ItemInfo) { let _: &ha_core::inspect::ItemState = &a.state; }
fn _761(a: &ha_core::inspect::ItemInfo) { let _: &Option<ha_core::inspect::Worker> = &a.worker; }
fn _762(a: &ha_core::inspect::ItemInfo) { let _: &Option<ha_core::Token> = &a.token; }
fn _763(a: &ha_core::inspect::ItemInfo) { let _: &u32 = &a.attempts; }
fn _764(a: &ha_core::inspect::ItemInfo) { let _: &i8 = &a.priority; }
fn _765(a: &ha_core::inspect::ItemInfo) { let _: &Option<ha_core::Timestamp> = &a.due; }
fn _766(a: &ha_core::inspect::ItemInfo) { let _: &Option<ha_core::Timestamp> = &a.ended; }
fn _767(a: &ha_core::inspect::ItemInfo) { let _: &Option<String> = &a.reason; }
fn _768() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::ItemInfo>(); }
fn _769(a: &ha_core::inspect::ItemInfo) { let _: &Vec<ha_core::work_set::PastAttempt> = &a.history; }

// ha_core::inspect::ItemState
fn _770(a: &ha_core::inspect::ItemState) -> bool { matches!(a, ha_core::inspect::ItemState::Ready { .. }) }
fn _771(a: &ha_core::inspect::ItemState) -> bool { matches!(a, ha_core::inspect::ItemState::Delayed { .. }) }
fn _772(a: &ha_core::inspect::ItemState) -> bool { matches!(a, ha_core::inspect::ItemState::Claimed { .. }) }
fn _773(a: &ha_core::inspect::ItemState) -> bool { matches!(a, ha_core::inspect::ItemState::Done { .. }) }
fn _774(a: &ha_core::inspect::ItemState) -> bool { matches!(a, ha_core::inspect::ItemState::Dead { .. }) }
fn _775() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::ItemState>(); }
fn _776(a: &ha_core::inspect::ItemState) -> bool { matches!(a, ha_core::inspect::ItemState::Cancelled { .. }) }

// ha_core::inspect::JobInfo
fn _777(a: &ha_core::inspect::JobInfo) { let _: &Option<ha_core::job::LastRun> = &a.last_run; }
fn _778(a: &ha_core::inspect::JobInfo) { let _: &Option<ha_core::inspect::Holder> = &a.holder; }
fn _779(a: &ha_core::inspect::JobInfo) { let _: &Vec<ha_core::inspect::Candidate> = &a.candidates; }
fn _780() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::JobInfo>(); }
fn _781(a: &ha_core::inspect::JobInfo) { let _: &bool = &a.running; }
fn _782(a: &ha_core::inspect::JobInfo) { let _: &Vec<ha_core::job::LastRun> = &a.history; }
fn _783(a: &ha_core::inspect::JobInfo) { let _: &Option<ha_core::Timestamp> = &a.last_success; }
fn _784(a: &ha_core::inspect::JobInfo) { let _: &Option<ha_core::job::LastRun> = &a.last_scheduled_run; }
fn _785(a: &ha_core::inspect::JobInfo) { let _: &Option<String> = &a.schedule; }
fn _786(a: &ha_core::inspect::JobInfo) { let _: &Option<ha_core::Timestamp> = &a.next_due; }
fn _787(a: &ha_core::inspect::JobInfo) { let _: &bool = &a.paused; }
fn _788(a: &ha_core::inspect::JobInfo) { let _: &Option<ha_core::job::JobCommand> = &a.pause; }
fn _789(a: &ha_core::inspect::JobInfo) { let _: &Option<ha_core::job::JobCommand> = &a.request; }

// ha_core::inspect::Kind
fn _790(a: &ha_core::inspect::Kind) -> bool { matches!(a, ha_core::inspect::Kind::Election { .. }) }
fn _791(a: &ha_core::inspect::Kind) -> bool { matches!(a, ha_core::inspect::Kind::Lock { .. }) }
fn _792(a: &ha_core::inspect::Kind) -> bool { matches!(a, ha_core::inspect::Kind::Group { .. }) }
fn _793(a: &ha_core::inspect::Kind) -> bool { matches!(a, ha_core::inspect::Kind::Partitions { .. }) }
fn _794(a: &ha_core::inspect::Kind) -> bool { matches!(a, ha_core::inspect::Kind::WorkSet { .. }) }
fn _795(a: &ha_core::inspect::Kind) -> bool { matches!(a, ha_core::inspect::Kind::Slots { .. }) }
fn _796(a: &ha_core::inspect::Kind) -> bool { matches!(a, ha_core::inspect::Kind::Job { .. }) }
fn _797(a: &ha_core::inspect::Kind) -> bool { matches!(a, ha_core::inspect::Kind::Collection { .. }) }
fn _798(a: &ha_core::inspect::Kind) -> bool { matches!(a, ha_core::inspect::Kind::Node { .. }) }
fn _799() { let _: &'static [ha_core::inspect::Kind] = <ha_core::inspect::Kind>::ALL; }
fn _800() { fn is<X: Clone + Copy + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Kind>(); }
fn _801<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::inspect::Kind>(); }

// ha_core::inspect::LockInfo
fn _802(a: &ha_core::inspect::LockInfo) { let _: &ha_core::inspect::LockKind = &a.kind; }
fn _803(a: &ha_core::inspect::LockInfo) { let _: &Vec<ha_core::inspect::Place> = &a.holders; }
fn _804(a: &ha_core::inspect::LockInfo) { let _: &Vec<ha_core::inspect::Place> = &a.waiters; }
fn _805() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::LockInfo>(); }

// ha_core::inspect::LockKind
fn _806(a: &ha_core::inspect::LockKind) -> bool { matches!(a, ha_core::inspect::LockKind::Mutex { .. }) }
fn _807(a: &ha_core::inspect::LockKind) -> bool { matches!(a, ha_core::inspect::LockKind::RwLock { .. }) }
fn _808(a: &ha_core::inspect::LockKind) -> bool { matches!(a, ha_core::inspect::LockKind::Semaphore { 0: _, .. }) }
fn _809() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::LockKind>(); }

// ha_core::inspect::Names
fn _810(a0: &mut ha_core::inspect::Names) -> impl Future<Output = Result<Option<ha_core::inspect::Report<Vec<String>>>, ha_core::Error>> + Send { <ha_core::inspect::Names>::next(a0) }
fn _811() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::inspect::Names>(); }
fn _812(a0: ha_core::inspect::Names) -> impl Stream<Item = Result<ha_core::inspect::Report<Vec<String>>, ha_core::Error>> + Send + Sync + Unpin { <ha_core::inspect::Names>::into_stream(a0) }

// ha_core::inspect::NodeInfo
fn _813(a: &ha_core::inspect::NodeInfo) { let _: &Vec<ha_core::inspect::ProcessInfo> = &a.processes; }
fn _814(a: &ha_core::inspect::NodeInfo) { let _: &bool = &a.drained; }
fn _815(a: &ha_core::inspect::NodeInfo) { let _: &Vec<ha_core::inspect::Holding> = &a.holdings; }
fn _816() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::NodeInfo>(); }

// ha_core::inspect::Paged
fn _817<T>(a: &ha_core::inspect::Paged<T>) { let _: &Vec<T> = &a.items; }
fn _818<T>(a: &ha_core::inspect::Paged<T>) { let _: &Option<String> = &a.next; }
fn _819<T: Clone>() { fn is<X: Clone + ?Sized>() {} is::<ha_core::inspect::Paged<T>>(); }
fn _820<T: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::inspect::Paged<T>>(); }
fn _821<T: Eq>() { fn is<X: Eq + ?Sized>() {} is::<ha_core::inspect::Paged<T>>(); }
fn _822<T: PartialEq>() { fn is<X: PartialEq + ?Sized>() {} is::<ha_core::inspect::Paged<T>>(); }
fn _823<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::inspect::Paged<T>>(); }
fn _824<T>() where T: Serialize { fn is<X: Serialize + ?Sized>() {} is::<ha_core::inspect::Paged<T>>(); }
fn _825<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::inspect::Paged<T>>(); }

// ha_core::inspect::PartitionsInfo
fn _826(a: &ha_core::inspect::PartitionsInfo) { let _: &u32 = &a.count; }
fn _827(a: &ha_core::inspect::PartitionsInfo) { let _: &Option<ha_core::inspect::Holder> = &a.assignor; }
fn _828(a: &ha_core::inspect::PartitionsInfo) { let _: &Vec<ha_core::group::Member> = &a.members; }
fn _829(a: &ha_core::inspect::PartitionsInfo) { let _: &Vec<ha_core::inspect::Assignment> = &a.owners; }
fn _830(a: &ha_core::inspect::PartitionsInfo) { let _: &Vec<u32> = &a.unassigned; }
fn _831() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::PartitionsInfo>(); }

// ha_core::inspect::Place
fn _832(a: &ha_core::inspect::Place) { let _: &ha_core::inspect::Holder = &a.holder; }
fn _833(a: &ha_core::inspect::Place) { let _: &ha_core::inspect::Share = &a.share; }
fn _834() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Place>(); }

// ha_core::inspect::Problem
fn _835(a: &ha_core::inspect::Problem) { let _: &ha_core::inspect::Severity = &a.severity; }
fn _836(a: &ha_core::inspect::Problem) { let _: &ha_core::inspect::Cause = &a.cause; }
fn _837(a: &ha_core::inspect::Problem) { let _: &Option<ha_core::inspect::Kind> = &a.kind; }
fn _838(a: &ha_core::inspect::Problem) { let _: &String = &a.name; }
fn _839(a: &ha_core::inspect::Problem) { let _: &String = &a.message; }
fn _840(a: &ha_core::inspect::Problem) { let _: &Option<ha_core::Timestamp> = &a.since; }
fn _841(a0: ha_core::inspect::Kind, a1: &str, a2: &ha_core::Error) -> Option<ha_core::inspect::Problem> { <ha_core::inspect::Problem>::of_error(a0, a1, a2) }
fn _842() { fn is<X: Clone + Debug + Display + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Problem>(); }

// ha_core::inspect::Problems
fn _843(a: &ha_core::inspect::Problems) { let _: &String = &a.namespace; }
fn _844(a: &ha_core::inspect::Problems) { let _: &ha_core::Timestamp = &a.time; }
fn _845(a: &ha_core::inspect::Problems) { let _: &Vec<ha_core::inspect::Problem> = &a.problems; }
fn _846(a0: &ha_core::inspect::Problems) -> bool { <ha_core::inspect::Problems>::is_well(a0) }
fn _847() { fn is<X: Clone + Debug + Display + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Problems>(); }

// ha_core::inspect::ProcessInfo
fn _848(a: &ha_core::inspect::ProcessInfo) { let _: &String = &a.node; }
fn _849(a: &ha_core::inspect::ProcessInfo) { let _: &String = &a.session; }
fn _850(a: &ha_core::inspect::ProcessInfo) { let _: &Option<ha_core::Timestamp> = &a.since; }
fn _851(a: &ha_core::inspect::ProcessInfo) { let _: &u64 = &a.ttl_ms; }
fn _852(a: &ha_core::inspect::ProcessInfo) { let _: &Option<u32> = &a.pid; }
fn _853() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::ProcessInfo>(); }
fn _854(a: &ha_core::inspect::ProcessInfo) { let _: &bool = &a.reports; }
fn _855(a: &ha_core::inspect::ProcessInfo) { let _: &Vec<ha_core::inspect::TaskInfo> = &a.tasks; }
use ha_core::inspect::QueueEntry as _856;

// ha_core::inspect::Report
fn _857<T>(a: &ha_core::inspect::Report<T>) { let _: &u32 = &a.format; }
fn _858<T>(a: &ha_core::inspect::Report<T>) { let _: &ha_core::inspect::AsOf = &a.as_of; }
fn _859<T>(a: &ha_core::inspect::Report<T>) { let _: &T = &a.found; }
fn _860<T>(a: &ha_core::inspect::Report<T>) { let _: &Vec<ha_core::steer::Wish> = &a.wishes; }
fn _861<T: Clone>() { fn is<X: Clone + ?Sized>() {} is::<ha_core::inspect::Report<T>>(); }
fn _862<T: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::inspect::Report<T>>(); }
fn _863<T: Eq>() { fn is<X: Eq + ?Sized>() {} is::<ha_core::inspect::Report<T>>(); }
fn _864<T: PartialEq>() { fn is<X: PartialEq + ?Sized>() {} is::<ha_core::inspect::Report<T>>(); }
fn _865<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::inspect::Report<T>>(); }
fn _866<T>() where T: Serialize { fn is<X: Serialize + ?Sized>() {} is::<ha_core::inspect::Report<T>>(); }
fn _867<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::inspect::Report<T>>(); }
fn _868<T>(a: &ha_core::inspect::Report<T>) { let _: &Vec<ha_core::inspect::Problem> = &a.problems; }

// ha_core::inspect::Role
fn _869(a: &ha_core::inspect::Role) -> bool { matches!(a, ha_core::inspect::Role::Holds { 0: _, .. }) }
fn _870(a: &ha_core::inspect::Role) -> bool { matches!(a, ha_core::inspect::Role::Waits { .. }) }
fn _871(a: &ha_core::inspect::Role) -> bool { matches!(a, ha_core::inspect::Role::Slot { 0: _, 1: _, .. }) }
fn _872(a: &ha_core::inspect::Role) -> bool { matches!(a, ha_core::inspect::Role::Member { available: _, .. }) }
fn _873(a: &ha_core::inspect::Role) -> bool { matches!(a, ha_core::inspect::Role::Assigns { .. }) }
fn _874(a: &ha_core::inspect::Role) -> bool { matches!(a, ha_core::inspect::Role::Owns { 0: _, .. }) }
fn _875(a: &ha_core::inspect::Role) -> bool { matches!(a, ha_core::inspect::Role::Claims { 0: _, .. }) }
fn _876() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Role>(); }

// ha_core::inspect::Severity
fn _877(a: &ha_core::inspect::Severity) -> bool { matches!(a, ha_core::inspect::Severity::Notice { .. }) }
fn _878(a: &ha_core::inspect::Severity) -> bool { matches!(a, ha_core::inspect::Severity::Warning { .. }) }
fn _879(a: &ha_core::inspect::Severity) -> bool { matches!(a, ha_core::inspect::Severity::Critical { .. }) }
fn _880() { fn is<X: Clone + Copy + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Severity>(); }

// ha_core::inspect::Share
fn _881(a: &ha_core::inspect::Share) -> bool { matches!(a, ha_core::inspect::Share::Whole { .. }) }
fn _882(a: &ha_core::inspect::Share) -> bool { matches!(a, ha_core::inspect::Share::Read { .. }) }
fn _883(a: &ha_core::inspect::Share) -> bool { matches!(a, ha_core::inspect::Share::Permits { 0: _, .. }) }
fn _884() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Share>(); }

// ha_core::inspect::SlotsInfo
fn _885(a: &ha_core::inspect::SlotsInfo) { let _: &BTreeMap<u32, ha_core::inspect::Holder> = &a.holders; }
fn _886() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::SlotsInfo>(); }
use ha_core::inspect::Timestamp as _887;

// ha_core::inspect::TaskInfo
fn _888(a: &ha_core::inspect::TaskInfo) { let _: &String = &a.name; }
fn _889(a: &ha_core::inspect::TaskInfo) { let _: &ha_core::inspect::TaskState = &a.state; }
fn _890(a: &ha_core::inspect::TaskInfo) { let _: &Option<String> = &a.reason; }
fn _891(a: &ha_core::inspect::TaskInfo) { let _: &Option<ha_core::Timestamp> = &a.since; }
fn _892(a0: &str, a1: ha_core::inspect::TaskState) -> ha_core::inspect::TaskInfo { <ha_core::inspect::TaskInfo>::new(a0, a1) }
fn _893(a0: ha_core::inspect::TaskInfo, a1: &str) -> ha_core::inspect::TaskInfo { <ha_core::inspect::TaskInfo>::because(a0, a1) }
fn _894() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::TaskInfo>(); }
fn _895<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::inspect::TaskInfo>(); }

// ha_core::inspect::TaskState
fn _896(a: &ha_core::inspect::TaskState) -> bool { matches!(a, ha_core::inspect::TaskState::Standby { .. }) }
fn _897(a: &ha_core::inspect::TaskState) -> bool { matches!(a, ha_core::inspect::TaskState::Starting { .. }) }
fn _898(a: &ha_core::inspect::TaskState) -> bool { matches!(a, ha_core::inspect::TaskState::Running { .. }) }
fn _899(a: &ha_core::inspect::TaskState) -> bool { matches!(a, ha_core::inspect::TaskState::Restarted { .. }) }
fn _900(a: &ha_core::inspect::TaskState) -> bool { matches!(a, ha_core::inspect::TaskState::Unfit { .. }) }
fn _901(a: &ha_core::inspect::TaskState) -> bool { matches!(a, ha_core::inspect::TaskState::HeldBack { .. }) }
fn _902(a: &ha_core::inspect::TaskState) -> bool { matches!(a, ha_core::inspect::TaskState::Stalled { .. }) }
fn _903(a: &ha_core::inspect::TaskState) -> bool { matches!(a, ha_core::inspect::TaskState::Failing { .. }) }
fn _904() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::TaskState>(); }
fn _905<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::inspect::TaskState>(); }

// ha_core::inspect::TermInfo
fn _906(a: &ha_core::inspect::TermInfo) { let _: &String = &a.node; }
fn _907(a: &ha_core::inspect::TermInfo) { let _: &Option<ha_core::Token> = &a.token; }
fn _908(a: &ha_core::inspect::TermInfo) { let _: &Option<ha_core::Timestamp> = &a.since; }
fn _909(a: &ha_core::inspect::TermInfo) { let _: &Option<ha_core::Timestamp> = &a.ended; }
fn _910(a: &ha_core::inspect::TermInfo) { let _: &ha_core::election::TermEnd = &a.end; }
fn _911(a: &ha_core::inspect::TermInfo) { let _: &Option<String> = &a.reason; }
fn _912() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::TermInfo>(); }
fn _913<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::inspect::TermInfo>(); }

// ha_core::inspect::WorkSetInfo
fn _914(a: &ha_core::inspect::WorkSetInfo) { let _: &ha_core::work_set::Stats = &a.counts; }
fn _915(a: &ha_core::inspect::WorkSetInfo) { let _: &bool = &a.paused; }
fn _916(a: &ha_core::inspect::WorkSetInfo) { let _: &Vec<ha_core::inspect::Worker> = &a.workers; }
fn _917() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::WorkSetInfo>(); }
fn _918(a: &ha_core::inspect::WorkSetInfo) { let _: &Option<ha_core::work_set::Settings> = &a.settings; }

// ha_core::inspect::Worker
fn _919(a: &ha_core::inspect::Worker) { let _: &Option<String> = &a.node; }
fn _920(a: &ha_core::inspect::Worker) { let _: &String = &a.session; }
fn _921() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::inspect::Worker>(); }

// ha_core::job::Job
fn _922(a0: ha_core::job::Job, a1: Duration) -> ha_core::job::Job { <ha_core::job::Job>::skip_if_late(a0, a1) }
fn _923(a0: &ha_core::job::Job) -> &str { <ha_core::job::Job>::name(a0) }
async fn _924<F, Fut>(a0: &ha_core::job::Job, a1: F) -> Result<(), ha_core::Error> where F: FnMut(&ha_core::job::Run) -> Fut + Send, Fut: Future<Output = ()> + Send { <ha_core::job::Job>::run::<F, Fut>(a0, a1).await }
fn _925(a0: &ha_core::job::Job) -> impl Future<Output = Result<ha_core::job::Run, ha_core::Error>> + Send { <ha_core::job::Job>::next(a0) }
fn _926(a0: &ha_core::job::Job) -> impl Future<Output = Result<Option<ha_core::job::Run>, ha_core::Error>> + Send { <ha_core::job::Job>::begin_if_due(a0) }
fn _927(a0: &ha_core::job::Job) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::job::Job>::forget_last_run(a0) }
fn _928() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::job::Job>(); }
fn _929(a0: ha_core::job::Job, a1: Duration) -> Result<ha_core::job::Job, ha_core::Error> { <ha_core::job::Job>::deadline(a0, a1) }
async fn _930<F, Fut, E>(a0: &ha_core::job::Job, a1: F) -> Result<(), ha_core::Error> where F: FnMut(&ha_core::job::Run) -> Fut + Send, Fut: Future<Output = Result<(), E>> + Send, E: Display { <ha_core::job::Job>::try_run::<F, Fut, E>(a0, a1).await }
fn _931(a0: ha_core::job::Job, a1: Duration) -> ha_core::job::Job { <ha_core::job::Job>::with_deadline(a0, a1) }
async fn _932<S, F, Fut>(a0: &ha_core::job::Job, a1: S, a2: F) -> Result<(), ha_core::Error> where S: Clone + Send, F: FnMut(S, ha_core::job::Occurrence) -> Fut + Send, Fut: Future<Output = Result<(), ha_core::Failure>> + Send { <ha_core::job::Job>::run_with::<S, F, Fut>(a0, a1, a2).await }

// ha_core::job::JobCommand
fn _933(a: &ha_core::job::JobCommand) { let _: &String = &a.by; }
fn _934(a: &ha_core::job::JobCommand) { let _: &ha_core::Timestamp = &a.since; }
fn _935() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::job::JobCommand>(); }
fn _936<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::job::JobCommand>(); }

// ha_core::job::LastRun
fn _937(a: &ha_core::job::LastRun) { let _: &ha_core::Timestamp = &a.due; }
fn _938(a: &ha_core::job::LastRun) { let _: &String = &a.node; }
fn _939(a: &ha_core::job::LastRun) { let _: &ha_core::Token = &a.token; }
fn _940(a: &ha_core::job::LastRun) { let _: &ha_core::Timestamp = &a.began; }
fn _941(a: &ha_core::job::LastRun) { let _: &Option<ha_core::Timestamp> = &a.finished; }
fn _942() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::job::LastRun>(); }
fn _943<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::job::LastRun>(); }
fn _944(a: &ha_core::job::LastRun) { let _: &Option<String> = &a.failure; }
fn _945(a: &ha_core::job::LastRun) { let _: &bool = &a.timed_out; }
fn _946(a: &ha_core::job::LastRun) { let _: &Option<String> = &a.requested_by; }

// ha_core::job::Occurrence
fn _947(a0: &ha_core::job::Occurrence) -> ha_core::Timestamp { <ha_core::job::Occurrence>::due(a0) }
fn _948(a0: &ha_core::job::Occurrence) -> Option<&str> { <ha_core::job::Occurrence>::requested_by(a0) }
fn _949(a0: &ha_core::job::Occurrence) -> Option<&ha_core::job::LastRun> { <ha_core::job::Occurrence>::previous(a0) }
fn _950(a0: &ha_core::job::Occurrence) -> ha_core::Grant { <ha_core::job::Occurrence>::grant(a0) }
fn _951() { fn is<X: Clone + Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_core::job::Occurrence>(); }

// ha_core::job::Run
fn _952(a0: &ha_core::job::Run) -> ha_core::Timestamp { <ha_core::job::Run>::due(a0) }
fn _953(a0: &ha_core::job::Run) -> Option<&ha_core::job::LastRun> { <ha_core::job::Run>::previous(a0) }
fn _954(a0: &ha_core::job::Run) -> ha_core::Grant { <ha_core::job::Run>::grant(a0) }
fn _955(a0: ha_core::job::Run) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::job::Run>::finish(a0) }
fn _956() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_core::job::Run>(); }
fn _957(a0: &ha_core::job::Run) -> Option<&str> { <ha_core::job::Run>::requested_by(a0) }
async fn _958(a0: ha_core::job::Run, a1: impl Display) -> Result<(), ha_core::Error> { <ha_core::job::Run>::fail(a0, a1).await }
fn _959(a0: ha_core::job::Run, a1: Duration) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::job::Run>::time_out(a0, a1) }

// ha_core::job::Schedule
fn _960(a0: Duration) -> Result<ha_core::job::Schedule, ha_core::Error> { <ha_core::job::Schedule>::every(a0) }
fn _961(a0: &str, a1: &str) -> Result<ha_core::job::Schedule, ha_core::Error> { <ha_core::job::Schedule>::cron(a0, a1) }
fn _962(a0: &ha_core::job::Schedule, a1: ha_core::Timestamp) -> Option<ha_core::Timestamp> { <ha_core::job::Schedule>::next_after(a0, a1) }
fn _963() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::job::Schedule>(); }
fn _964() { fn is<X: Clone + Debug + Display + Send + Sync + ?Sized>() {} is::<ha_core::job::Schedule>(); }

// ha_core::lock::LockAll
fn _965() { let _: usize = <ha_core::lock::LockAll>::MAX_NAMES; }
fn _966(a0: &ha_core::lock::LockAll) -> impl Iterator<Item = &str> { <ha_core::lock::LockAll>::names(a0) }
fn _967(a0: &ha_core::lock::LockAll) -> impl Future<Output = Result<ha_core::lock::LockAllGuard, ha_core::Error>> + Send { <ha_core::lock::LockAll>::acquire(a0) }
fn _968(a0: &ha_core::lock::LockAll, a1: Duration) -> impl Future<Output = Result<ha_core::lock::LockAllGuard, ha_core::Error>> + Send { <ha_core::lock::LockAll>::acquire_timeout(a0, a1) }
fn _969(a0: &ha_core::lock::LockAll) -> impl Future<Output = Result<Option<ha_core::lock::LockAllGuard>, ha_core::Error>> + Send { <ha_core::lock::LockAll>::try_acquire(a0) }
fn _970() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::lock::LockAll>(); }
fn _971(a0: ha_core::lock::LockAll, a1: &str) -> Result<ha_core::lock::LockAll, ha_core::Error> { <ha_core::lock::LockAll>::note(a0, a1) }

// ha_core::lock::LockAllGuard
fn _972(a0: &ha_core::lock::LockAllGuard) -> impl Iterator<Item = &ha_core::Grant> { <ha_core::lock::LockAllGuard>::grants(a0) }
fn _973<'s>(a0: &'s ha_core::lock::LockAllGuard, a1: &str) -> Option<&'s ha_core::Grant> { <ha_core::lock::LockAllGuard>::grant(a0, a1) }
fn _974(a0: &ha_core::lock::LockAllGuard) -> bool { <ha_core::lock::LockAllGuard>::is_valid(a0) }
fn _975(a0: &ha_core::lock::LockAllGuard) -> impl Future<Output = ha_core::LossReason> + Send { <ha_core::lock::LockAllGuard>::lost(a0) }
fn _976(a0: &ha_core::lock::LockAllGuard, a1: ha_core::spi::Txn) -> ha_core::spi::Txn { <ha_core::lock::LockAllGuard>::fence(a0, a1) }
fn _977(a0: ha_core::lock::LockAllGuard) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::lock::LockAllGuard>::release(a0) }
fn _978() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::lock::LockAllGuard>(); }

// ha_core::lock::Mutex
fn _979(a0: &ha_core::lock::Mutex) -> &str { <ha_core::lock::Mutex>::name(a0) }
fn _980(a0: &ha_core::lock::Mutex) -> impl Future<Output = Result<ha_core::lock::MutexGuard, ha_core::Error>> + Send { <ha_core::lock::Mutex>::acquire(a0) }
fn _981(a0: &ha_core::lock::Mutex, a1: Duration) -> impl Future<Output = Result<ha_core::lock::MutexGuard, ha_core::Error>> + Send { <ha_core::lock::Mutex>::acquire_timeout(a0, a1) }
fn _982(a0: &ha_core::lock::Mutex) -> impl Future<Output = Result<Option<ha_core::lock::MutexGuard>, ha_core::Error>> + Send { <ha_core::lock::Mutex>::try_acquire(a0) }
fn _983() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::lock::Mutex>(); }
fn _984(a0: ha_core::lock::Mutex, a1: &str) -> Result<ha_core::lock::Mutex, ha_core::Error> { <ha_core::lock::Mutex>::note(a0, a1) }

// ha_core::lock::MutexGuard
fn _985(a0: &ha_core::lock::MutexGuard) -> ha_core::Grant { <ha_core::lock::MutexGuard>::grant(a0) }
fn _986(a0: ha_core::lock::MutexGuard) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::lock::MutexGuard>::release(a0) }
fn _987() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_core::lock::MutexGuard>(); }

// ha_core::lock::ReadGuard
fn _988(a0: &ha_core::lock::ReadGuard) -> ha_core::Grant { <ha_core::lock::ReadGuard>::grant(a0) }
fn _989(a0: ha_core::lock::ReadGuard) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::lock::ReadGuard>::release(a0) }
fn _990() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_core::lock::ReadGuard>(); }

// ha_core::lock::RwLock
fn _991(a0: &ha_core::lock::RwLock) -> &str { <ha_core::lock::RwLock>::name(a0) }
fn _992(a0: &ha_core::lock::RwLock) -> impl Future<Output = Result<ha_core::lock::ReadGuard, ha_core::Error>> + Send { <ha_core::lock::RwLock>::read(a0) }
fn _993(a0: &ha_core::lock::RwLock, a1: Duration) -> impl Future<Output = Result<ha_core::lock::ReadGuard, ha_core::Error>> + Send { <ha_core::lock::RwLock>::read_timeout(a0, a1) }
fn _994(a0: &ha_core::lock::RwLock) -> impl Future<Output = Result<Option<ha_core::lock::ReadGuard>, ha_core::Error>> + Send { <ha_core::lock::RwLock>::try_read(a0) }
fn _995(a0: &ha_core::lock::RwLock) -> impl Future<Output = Result<ha_core::lock::WriteGuard, ha_core::Error>> + Send { <ha_core::lock::RwLock>::write(a0) }
fn _996(a0: &ha_core::lock::RwLock, a1: Duration) -> impl Future<Output = Result<ha_core::lock::WriteGuard, ha_core::Error>> + Send { <ha_core::lock::RwLock>::write_timeout(a0, a1) }
fn _997(a0: &ha_core::lock::RwLock) -> impl Future<Output = Result<Option<ha_core::lock::WriteGuard>, ha_core::Error>> + Send { <ha_core::lock::RwLock>::try_write(a0) }
fn _998() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::lock::RwLock>(); }
fn _999(a0: ha_core::lock::RwLock, a1: &str) -> Result<ha_core::lock::RwLock, ha_core::Error> { <ha_core::lock::RwLock>::note(a0, a1) }

// ha_core::lock::Semaphore
fn _1000() { let _: u32 = <ha_core::lock::Semaphore>::MAX_PERMITS; }
fn _1001(a0: &ha_core::lock::Semaphore) -> &str { <ha_core::lock::Semaphore>::name(a0) }
fn _1002(a0: &ha_core::lock::Semaphore) -> u32 { <ha_core::lock::Semaphore>::permits(a0) }
fn _1003(a0: &ha_core::lock::Semaphore) -> impl Future<Output = Result<ha_core::lock::SemaphoreGuard, ha_core::Error>> + Send { <ha_core::lock::Semaphore>::acquire(a0) }
fn _1004(a0: &ha_core::lock::Semaphore, a1: u32) -> impl Future<Output = Result<ha_core::lock::SemaphoreGuard, ha_core::Error>> + Send { <ha_core::lock::Semaphore>::acquire_many(a0, a1) }
fn _1005(a0: &ha_core::lock::Semaphore, a1: Duration) -> impl Future<Output = Result<ha_core::lock::SemaphoreGuard, ha_core::Error>> + Send { <ha_core::lock::Semaphore>::acquire_timeout(a0, a1) }
fn _1006(a0: &ha_core::lock::Semaphore, a1: u32, a2: Duration) -> impl Future<Output = Result<ha_core::lock::SemaphoreGuard, ha_core::Error>> + Send { <ha_core::lock::Semaphore>::acquire_many_timeout(a0, a1, a2) }
fn _1007(a0: &ha_core::lock::Semaphore) -> impl Future<Output = Result<Option<ha_core::lock::SemaphoreGuard>, ha_core::Error>> + Send { <ha_core::lock::Semaphore>::try_acquire(a0) }
fn _1008(a0: &ha_core::lock::Semaphore, a1: u32) -> impl Future<Output = Result<Option<ha_core::lock::SemaphoreGuard>, ha_core::Error>> + Send { <ha_core::lock::Semaphore>::try_acquire_many(a0, a1) }
fn _1009() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::lock::Semaphore>(); }
fn _1010(a0: ha_core::lock::Semaphore, a1: &str) -> Result<ha_core::lock::Semaphore, ha_core::Error> { <ha_core::lock::Semaphore>::note(a0, a1) }

// ha_core::lock::SemaphoreGuard
fn _1011(a0: &ha_core::lock::SemaphoreGuard) -> u32 { <ha_core::lock::SemaphoreGuard>::weight(a0) }
fn _1012(a0: &ha_core::lock::SemaphoreGuard) -> ha_core::Grant { <ha_core::lock::SemaphoreGuard>::grant(a0) }
fn _1013(a0: ha_core::lock::SemaphoreGuard) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::lock::SemaphoreGuard>::release(a0) }
fn _1014() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_core::lock::SemaphoreGuard>(); }

// ha_core::lock::WriteGuard
fn _1015(a0: &ha_core::lock::WriteGuard) -> ha_core::Grant { <ha_core::lock::WriteGuard>::grant(a0) }
fn _1016(a0: ha_core::lock::WriteGuard) -> impl Future<Output = Result<ha_core::lock::ReadGuard, ha_core::Error>> + Send { <ha_core::lock::WriteGuard>::downgrade(a0) }
fn _1017(a0: ha_core::lock::WriteGuard) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::lock::WriteGuard>::release(a0) }
fn _1018() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_core::lock::WriteGuard>(); }

// ha_core::memory::Copy
fn _1019(a0: &ha_core::memory::Copy, a1: &ha_core::spi::Collection, a2: &ha_core::spi::Page) -> ha_core::spi::Listing { <ha_core::memory::Copy>::list(a0, a1, a2) }
fn _1020(a0: &ha_core::memory::Copy) -> ha_core::spi::Revision { <ha_core::memory::Copy>::revision(a0) }
fn _1021(a0: &ha_core::memory::Copy) -> ha_core::spi::Lineage { <ha_core::memory::Copy>::lineage(a0) }
fn _1022() { fn is<X: Debug + Default + Send + Sync + ?Sized>() {} is::<ha_core::memory::Copy>(); }

// ha_core::memory::Faults
fn _1023(a0: &ha_core::memory::Faults, a1: &str, a2: impl IntoIterator<Item = ha_core::memory::RequestFault>) { <ha_core::memory::Faults>::script(a0, a1, a2) }
fn _1024(a0: &ha_core::memory::Faults, a1: &str, a2: u32, a3: u32) { <ha_core::memory::Faults>::yield_always(a0, a1, a2, a3) }
fn _1025(a0: &ha_core::memory::Faults, a1: &str) { <ha_core::memory::Faults>::cut(a0, a1) }
fn _1026(a0: &ha_core::memory::Faults, a1: &str) { <ha_core::memory::Faults>::cut_replies(a0, a1) }
fn _1027(a0: &ha_core::memory::Faults, a1: &str) { <ha_core::memory::Faults>::heal(a0, a1) }
fn _1028(a0: &ha_core::memory::Faults, a1: &str, a2: Duration, a3: Duration) { <ha_core::memory::Faults>::slow(a0, a1, a2, a3) }
fn _1029(a0: &ha_core::memory::Faults, a1: &str, a2: bool) { <ha_core::memory::Faults>::fail_renewals(a0, a1, a2) }
fn _1030(a0: &ha_core::memory::Faults, a1: &str) { <ha_core::memory::Faults>::expire(a0, a1) }
fn _1031(a0: &ha_core::memory::Faults, a1: &str, a2: &str) -> Vec<ha_core::spi::SessionId> { <ha_core::memory::Faults>::sessions(a0, a1, a2) }
fn _1032(a0: &ha_core::memory::Faults, a1: &ha_core::spi::SessionId) { <ha_core::memory::Faults>::expire_session(a0, a1) }
fn _1033(a0: &ha_core::memory::Faults, a1: &str, a2: &ha_core::spi::Key) -> bool { <ha_core::memory::Faults>::delete(a0, a1, a2) }
fn _1034(a0: &ha_core::memory::Faults, a1: &str) { <ha_core::memory::Faults>::interrupt_watches(a0, a1) }
fn _1035(a0: &ha_core::memory::Faults) { <ha_core::memory::Faults>::record(a0) }
fn _1036(a0: &ha_core::memory::Faults, a1: &str) -> Vec<(ha_core::spi::Revision, ha_core::spi::Change)> { <ha_core::memory::Faults>::changes(a0, a1) }
fn _1037(a0: &ha_core::memory::Faults, a1: &str) -> ha_core::spi::Revision { <ha_core::memory::Faults>::revision(a0, a1) }
fn _1038(a0: &ha_core::memory::Faults, a1: &str, a2: &ha_core::spi::Collection, a3: &ha_core::spi::Page, a4: ha_core::spi::Revision) -> Option<ha_core::spi::Listing> { <ha_core::memory::Faults>::page_at(a0, a1, a2, a3, a4) }
fn _1039(a0: &ha_core::memory::Faults, a1: &str, a2: usize, a3: Duration) -> usize { <ha_core::memory::Faults>::forget(a0, a1, a2, a3) }
fn _1040(a0: &ha_core::memory::Faults, a1: Duration) { <ha_core::memory::Faults>::rewind(a0, a1) }
fn _1041() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::memory::Faults>(); }
fn _1042(a0: &ha_core::memory::Faults, a1: &str, a2: Duration) { <ha_core::memory::Faults>::shorten_ttl(a0, a1, a2) }
fn _1043(a0: &ha_core::memory::Faults, a1: &str) -> u64 { <ha_core::memory::Faults>::generation(a0, a1) }
fn _1044(a0: &ha_core::memory::Faults, a1: &str, a2: Duration, a3: impl Fn(&ha_core::spi::Entry) -> bool) -> usize { <ha_core::memory::Faults>::lose(a0, a1, a2, a3) }
fn _1045(a0: &ha_core::memory::Faults, a1: &str) -> ha_core::memory::Copy { <ha_core::memory::Faults>::copy(a0, a1) }

// ha_core::memory::MemoryBackend
fn _1046(a0: &ha_core::memory::MemoryBackend) -> ha_core::memory::Faults { <ha_core::memory::MemoryBackend>::faults(a0) }
fn _1047(a0: &ha_core::memory::MemoryBackend) -> ha_core::memory::Stats { <ha_core::memory::MemoryBackend>::stats(a0) }
fn _1048(a0: &ha_core::memory::MemoryBackend, a1: &str, a2: &ha_core::spi::Collection) -> Vec<ha_core::spi::Entry> { <ha_core::memory::MemoryBackend>::entries(a0, a1, a2) }
fn _1049() -> ha_core::memory::MemoryBackend { <ha_core::memory::MemoryBackend>::new() }
fn _1050(a0: &str) -> Result<ha_core::memory::MemoryBackend, ha_core::Error> { <ha_core::memory::MemoryBackend>::named(a0) }
fn _1051() { fn is<X: Clone + Debug + Default + Send + Sync + ha_core::spi::Backend + ?Sized>() {} is::<ha_core::memory::MemoryBackend>(); }

// ha_core::memory::RequestFault
fn _1052(a: &ha_core::memory::RequestFault) -> bool { matches!(a, ha_core::memory::RequestFault::None { .. }) }
fn _1053(a: &ha_core::memory::RequestFault) -> bool { matches!(a, ha_core::memory::RequestFault::LoseRequest { .. }) }
fn _1054(a: &ha_core::memory::RequestFault) -> bool { matches!(a, ha_core::memory::RequestFault::LoseReply { answer_after: _, .. }) }
fn _1055(a: &ha_core::memory::RequestFault) -> bool { matches!(a, ha_core::memory::RequestFault::DelayRequest { 0: _, .. }) }
fn _1056(a: &ha_core::memory::RequestFault) -> bool { matches!(a, ha_core::memory::RequestFault::DelayReply { 0: _, .. }) }
fn _1057(a: &ha_core::memory::RequestFault) -> bool { matches!(a, ha_core::memory::RequestFault::Yield { before: _, after: _, .. }) }
fn _1058() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::memory::RequestFault>(); }
use ha_core::memory::Snapshot as _1059;

// ha_core::memory::Stats
fn _1060(a: &ha_core::memory::Stats) { let _: &u64 = &a.sessions_opened; }
fn _1061(a: &ha_core::memory::Stats) { let _: &u64 = &a.sessions_ended; }
fn _1062(a: &ha_core::memory::Stats) { let _: &u64 = &a.renewals; }
fn _1063(a: &ha_core::memory::Stats) { let _: &u64 = &a.commits; }
fn _1064(a: &ha_core::memory::Stats) { let _: &u64 = &a.conflicts; }
fn _1065(a: &ha_core::memory::Stats) { let _: &u64 = &a.lists; }
fn _1066(a: &ha_core::memory::Stats) { let _: &u64 = &a.watches_opened; }
fn _1067(a: &ha_core::memory::Stats) { let _: &u64 = &a.watch_items; }
fn _1068(a0: ha_core::memory::Stats, a1: ha_core::memory::Stats) -> ha_core::memory::Stats { <ha_core::memory::Stats>::since(a0, a1) }
fn _1069(a0: ha_core::memory::Stats) -> u64 { <ha_core::memory::Stats>::requests(a0) }
fn _1070() { fn is<X: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::memory::Stats>(); }

// ha_core::metrics::ALL
fn _1071() { let _: &[ha_core::metrics::Metric] = ha_core::metrics::ALL; }

// ha_core::metrics::Kind
fn _1072(a: &ha_core::metrics::Kind) -> bool { matches!(a, ha_core::metrics::Kind::Counter { .. }) }
fn _1073(a: &ha_core::metrics::Kind) -> bool { matches!(a, ha_core::metrics::Kind::Gauge { .. }) }
fn _1074(a: &ha_core::metrics::Kind) -> bool { matches!(a, ha_core::metrics::Kind::Histogram { .. }) }
fn _1075() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::metrics::Kind>(); }

// ha_core::metrics::Metric
fn _1076(a: &ha_core::metrics::Metric) { let _: &&'static str = &a.name; }
fn _1077(a: &ha_core::metrics::Metric) { let _: &ha_core::metrics::Kind = &a.kind; }
fn _1078(a: &ha_core::metrics::Metric) { let _: &&'static [&'static str] = &a.labels; }
fn _1079(a: &ha_core::metrics::Metric) { let _: &&'static str = &a.description; }
fn _1080() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::metrics::Metric>(); }

// ha_core::metrics::describe
fn _1081() { ha_core::metrics::describe() }

// ha_core::partition::DrainPolicy
fn _1082(a: &ha_core::partition::DrainPolicy) -> bool { matches!(a, ha_core::partition::DrainPolicy::Wait { .. }) }
fn _1083(a: &ha_core::partition::DrainPolicy) -> bool { matches!(a, ha_core::partition::DrainPolicy::Evict { .. }) }
fn _1084(a: &ha_core::partition::DrainPolicy) -> bool { matches!(a, ha_core::partition::DrainPolicy::Force { .. }) }
fn _1085() { fn is<X: Clone + Copy + Debug + Default + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::partition::DrainPolicy>(); }

// ha_core::partition::Layout
fn _1086(a0: &ha_core::partition::Layout) -> u64 { <ha_core::partition::Layout>::number(a0) }
fn _1087(a0: &ha_core::partition::Layout) -> u32 { <ha_core::partition::Layout>::partitions(a0) }
fn _1088(a0: &ha_core::partition::Layout) -> u64 { <ha_core::partition::Layout>::moves(a0) }
fn _1089(a0: &ha_core::partition::Layout, a1: u32) -> Option<ha_core::partition::Owner> { <ha_core::partition::Layout>::owner_of(a0, a1) }
fn _1090(a0: &ha_core::partition::Layout) -> BTreeMap<&str, usize> { <ha_core::partition::Layout>::counts(a0) }
fn _1091(a0: &ha_core::partition::Layout) -> Vec<u32> { <ha_core::partition::Layout>::unowned(a0) }
fn _1092() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::partition::Layout>(); }

// ha_core::partition::Layouts
fn _1093(a0: &mut ha_core::partition::Layouts) -> impl Future<Output = Option<ha_core::partition::Layout>> + Send { <ha_core::partition::Layouts>::next(a0) }
fn _1094() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::partition::Layouts>(); }
fn _1095() { fn is<X: Debug + Send + Stream + Sync + ?Sized>() {} is::<ha_core::partition::Layouts>(); }

// ha_core::partition::OwnedPartition
fn _1096(a0: &ha_core::partition::OwnedPartition) -> u32 { <ha_core::partition::OwnedPartition>::id(a0) }
fn _1097(a0: &ha_core::partition::OwnedPartition) -> ha_core::partition::Partition { <ha_core::partition::OwnedPartition>::partition(a0) }
fn _1098(a0: &ha_core::partition::OwnedPartition) -> ha_core::Grant { <ha_core::partition::OwnedPartition>::grant(a0) }
fn _1099(a0: &ha_core::partition::OwnedPartition) -> impl Future<Output = ()> + Send { <ha_core::partition::OwnedPartition>::revoked(a0) }
fn _1100() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_core::partition::OwnedPartition>(); }
fn _1101(a0: ha_core::partition::OwnedPartition) { <ha_core::partition::OwnedPartition>::restart(a0) }

// ha_core::partition::Owner
fn _1102(a: &ha_core::partition::Owner) { let _: &String = &a.node; }
fn _1103(a: &ha_core::partition::Owner) { let _: &Option<ha_core::Token> = &a.token; }
fn _1104(a: &ha_core::partition::Owner) { let _: &Option<String> = &a.address; }
fn _1105() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::partition::Owner>(); }

// ha_core::partition::Ownership
fn _1106(a0: &mut ha_core::partition::Ownership) -> impl Future<Output = Option<ha_core::partition::OwnedPartition>> + Send { <ha_core::partition::Ownership>::next(a0) }
fn _1107(a0: &ha_core::partition::Ownership) -> Vec<u32> { <ha_core::partition::Ownership>::standbys(a0) }
fn _1108(a0: &ha_core::partition::Ownership) -> Option<&ha_core::group::Membership> { <ha_core::partition::Ownership>::membership(a0) }
fn _1109(a0: &ha_core::partition::Ownership, a1: Duration) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::partition::Ownership>::announce_restart(a0, a1) }
fn _1110(a0: &ha_core::partition::Ownership, a1: u32) -> Result<(), ha_core::Error> { <ha_core::partition::Ownership>::grow(a0, a1) }
fn _1111(a0: ha_core::partition::Ownership) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::partition::Ownership>::leave(a0) }
fn _1112() { fn is<X: Debug + Send + Stream + Sync + ?Sized>() {} is::<ha_core::partition::Ownership>(); }

// ha_core::partition::Partition
fn _1113(a0: &ha_core::partition::Partition) -> u32 { <ha_core::partition::Partition>::id(a0) }
fn _1114(a0: &ha_core::partition::Partition) -> impl Future<Output = ()> + Send { <ha_core::partition::Partition>::revoked(a0) }
fn _1115(a0: &ha_core::partition::Partition) -> bool { <ha_core::partition::Partition>::is_revoked(a0) }
fn _1116() { fn is<X: Clone + Debug + Display + Send + Sync + ?Sized>() {} is::<ha_core::partition::Partition>(); }

// ha_core::partition::Partitions
fn _1117(a0: &ha_core::partition::Partitions) -> impl Future<Output = Result<ha_core::partition::Ownership, ha_core::Error>> + Send { <ha_core::partition::Partitions>::join(a0) }
fn _1118(a0: &ha_core::partition::Partitions, a1: Duration) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::partition::Partitions>::announce_restart(a0, a1) }
async fn _1119<F, Fut>(a0: &ha_core::partition::Partitions, a1: F) -> Result<(), ha_core::Error> where F: FnMut(ha_core::partition::Partition, ha_core::Grant) -> Fut + Send, Fut: Future<Output = ()> + Send { <ha_core::partition::Partitions>::run(a0, a1).await }
async fn _1120<A, R, Fut>(a0: &ha_core::partition::Partitions, a1: A, a2: R) -> Result<(), ha_core::Error> where A: FnMut(ha_core::partition::Partition, ha_core::Grant) + Send, R: Fn(ha_core::partition::Partition) -> Fut + Send + Sync, Fut: Future<Output = ()> + Send { <ha_core::partition::Partitions>::each(a0, a1, a2).await }
fn _1121() { let _: u32 = <ha_core::partition::Partitions>::MAX_COUNT; }
fn _1122() { let _: Duration = <ha_core::partition::Partitions>::DRAIN; }
fn _1123(a0: ha_core::partition::Partitions, a1: impl ha_core::partition::planner::Planner) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::planner(a0, a1) }
fn _1124(a0: ha_core::partition::Partitions, a1: ha_core::group::Profile) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::profile(a0, a1) }
fn _1125(a0: ha_core::partition::Partitions, a1: Duration, a2: ha_core::partition::DrainPolicy) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::drain(a0, a1, a2) }
fn _1126(a0: ha_core::partition::Partitions) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::fenced(a0) }
fn _1127(a0: ha_core::partition::Partitions, a1: Duration) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::keep_for(a0, a1) }
fn _1128(a0: ha_core::partition::Partitions, a1: usize) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::min_members(a0, a1) }
fn _1129(a0: ha_core::partition::Partitions, a1: Duration) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::replan_every(a0, a1) }
fn _1130(a0: ha_core::partition::Partitions, a1: &str) -> Result<ha_core::partition::Partitions, ha_core::Error> { <ha_core::partition::Partitions>::replaces(a0, a1) }
fn _1131(a0: &ha_core::partition::Partitions) -> &str { <ha_core::partition::Partitions>::name(a0) }
fn _1132(a0: &ha_core::partition::Partitions) -> u32 { <ha_core::partition::Partitions>::count(a0) }
fn _1133(a0: &ha_core::partition::Partitions) -> &ha_core::group::Group { <ha_core::partition::Partitions>::group(a0) }
fn _1134(a0: &ha_core::partition::Partitions, a1: u32) -> impl Future<Output = Result<Option<ha_core::partition::Owner>, ha_core::Error>> + Send { <ha_core::partition::Partitions>::owner_of(a0, a1) }
fn _1135(a0: &ha_core::partition::Partitions) -> impl Future<Output = Result<ha_core::partition::Layout, ha_core::Error>> + Send { <ha_core::partition::Partitions>::layout(a0) }
fn _1136(a0: &ha_core::partition::Partitions) -> ha_core::partition::Layouts { <ha_core::partition::Partitions>::layouts(a0) }
fn _1137(a0: &ha_core::partition::Partitions, a1: &[u8]) -> impl Future<Output = Result<Option<ha_core::group::Member>, ha_core::Error>> + Send { <ha_core::partition::Partitions>::route(a0, a1) }
fn _1138() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::partition::Partitions>(); }
async fn _1139<F, Fut>(a0: &ha_core::partition::Partitions, a1: F) -> Result<(), ha_core::Error> where F: FnMut(ha_core::partition::Partition, ha_core::Grant) -> Fut + Send, Fut: Future<Output = ()> + Send { <ha_core::partition::Partitions>::run::<F, Fut>(a0, a1).await }
async fn _1140<A, R, Fut>(a0: &ha_core::partition::Partitions, a1: A, a2: R) -> Result<(), ha_core::Error> where A: FnMut(ha_core::partition::Partition, ha_core::Grant) + Send, R: Fn(ha_core::partition::Partition) -> Fut + Send + Sync, Fut: Future<Output = ()> + Send { <ha_core::partition::Partitions>::each::<A, R, Fut>(a0, a1, a2).await }
fn _1141(a0: ha_core::partition::Partitions, a1: Duration) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::restart_work(a0, a1) }
fn _1142(a0: ha_core::partition::Partitions) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::shrinking(a0) }

// ha_core::partition::planner::ByLoad
fn _1143(a0: &ha_core::partition::planner::Loads) -> ha_core::partition::planner::ByLoad { <ha_core::partition::planner::ByLoad>::new(a0) }
fn _1144(a0: ha_core::partition::planner::ByLoad, a1: f64) -> Result<ha_core::partition::planner::ByLoad, ha_core::Error> { <ha_core::partition::planner::ByLoad>::band(a0, a1) }
fn _1145() { fn is<X: Clone + Debug + Send + Sync + ha_core::partition::planner::Planner + ?Sized>() {} is::<ha_core::partition::planner::ByLoad>(); }

// ha_core::partition::planner::HashRanges
fn _1146(a0: impl IntoIterator<Item = impl Into<String>>) -> ha_core::partition::planner::HashRanges { <ha_core::partition::planner::HashRanges>::new(a0) }
fn _1147() { fn is<X: Clone + Debug + Send + Sync + ha_core::partition::planner::Planner + ?Sized>() {} is::<ha_core::partition::planner::HashRanges>(); }

// ha_core::partition::planner::Loads
fn _1148() -> ha_core::partition::planner::Loads { <ha_core::partition::planner::Loads>::new() }
fn _1149(a0: &ha_core::partition::planner::Loads, a1: u32, a2: f64) -> Result<(), ha_core::Error> { <ha_core::partition::planner::Loads>::set(a0, a1, a2) }
fn _1150() { fn is<X: Clone + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_core::partition::planner::Loads>(); }

// ha_core::partition::planner::Plan
fn _1151(a0: Vec<Option<u32>>) -> ha_core::partition::planner::Plan { <ha_core::partition::planner::Plan>::new(a0) }
fn _1152(a0: &ha_core::partition::planner::Plan) -> &[Option<u32>] { <ha_core::partition::planner::Plan>::owners(a0) }
fn _1153(a0: &ha_core::partition::planner::Plan, a1: usize) -> &[u32] { <ha_core::partition::planner::Plan>::standbys_of(a0, a1) }
fn _1154(a0: &ha_core::partition::planner::Plan) -> &[ha_core::partition::planner::Unplaced] { <ha_core::partition::planner::Plan>::unplaced(a0) }
fn _1155(a0: &ha_core::partition::planner::Plan, a1: usize) -> Vec<u32> { <ha_core::partition::planner::Plan>::counts(a0, a1) }
fn _1156(a0: &ha_core::partition::planner::Plan, a1: &ha_core::partition::planner::Problem) -> usize { <ha_core::partition::planner::Plan>::moves(a0, a1) }
fn _1157() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::partition::planner::Plan>(); }

// ha_core::partition::planner::Planner
#[derive(Debug)]
struct Own2;
impl ha_core::partition::planner::Planner for Own2 {
    fn plan(self: &Self, _: &ha_core::partition::planner::Problem) -> ha_core::partition::planner::Plan { unimplemented!() }
}
fn _1159(a0: &Own2, a1: &ha_core::partition::planner::Problem) -> ha_core::partition::planner::Plan { <Own2 as ha_core::partition::planner::Planner>::plan(a0, a1) }

// ha_core::partition::planner::Problem
fn _1160(a0: Vec<ha_core::partition::planner::Seat>, a1: Vec<Option<u32>>) -> ha_core::partition::planner::Problem { <ha_core::partition::planner::Problem>::new(a0, a1) }
fn _1161(a0: ha_core::partition::planner::Problem, a1: Vec<Vec<u32>>) -> ha_core::partition::planner::Problem { <ha_core::partition::planner::Problem>::with_standbys(a0, a1) }
fn _1162(a0: &ha_core::partition::planner::Problem) -> &[ha_core::partition::planner::Seat] { <ha_core::partition::planner::Problem>::seats(a0) }
fn _1163(a0: &ha_core::partition::planner::Problem) -> usize { <ha_core::partition::planner::Problem>::partitions(a0) }
fn _1164(a0: &ha_core::partition::planner::Problem) -> &[Option<u32>] { <ha_core::partition::planner::Problem>::owners(a0) }
fn _1165(a0: &ha_core::partition::planner::Problem, a1: usize) -> &[u32] { <ha_core::partition::planner::Problem>::standbys_of(a0, a1) }
fn _1166() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::partition::planner::Problem>(); }

// ha_core::partition::planner::Rendezvous
fn _1167() -> ha_core::partition::planner::Rendezvous { <ha_core::partition::planner::Rendezvous>::new() }
fn _1168() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ha_core::partition::planner::Planner + ?Sized>() {} is::<ha_core::partition::planner::Rendezvous>(); }

// ha_core::partition::planner::Requirement
fn _1169(a: &ha_core::partition::planner::Requirement) -> bool { matches!(a, ha_core::partition::planner::Requirement::Label { 0: _, 1: _, .. }) }
fn _1170(a: &ha_core::partition::planner::Requirement) -> bool { matches!(a, ha_core::partition::planner::Requirement::Role { 0: _, .. }) }
fn _1171(a: &ha_core::partition::planner::Requirement) -> bool { matches!(a, ha_core::partition::planner::Requirement::Zone { 0: _, .. }) }
fn _1172(a: &ha_core::partition::planner::Requirement) -> bool { matches!(a, ha_core::partition::planner::Requirement::Node { 0: _, .. }) }
fn _1173(a0: impl Into<String>, a1: impl Into<String>) -> ha_core::partition::planner::Requirement { <ha_core::partition::planner::Requirement>::label(a0, a1) }
fn _1174(a0: &ha_core::partition::planner::Requirement, a1: &ha_core::partition::planner::Seat) -> bool { <ha_core::partition::planner::Requirement>::is_met_by(a0, a1) }
fn _1175() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::partition::planner::Requirement>(); }

// ha_core::partition::planner::Seat
fn _1176(a0: impl Into<String>) -> ha_core::partition::planner::Seat { <ha_core::partition::planner::Seat>::new(a0) }
fn _1177(a0: ha_core::partition::planner::Seat, a1: u32) -> ha_core::partition::planner::Seat { <ha_core::partition::planner::Seat>::weight(a0, a1) }
fn _1178(a0: ha_core::partition::planner::Seat, a1: impl Into<String>) -> ha_core::partition::planner::Seat { <ha_core::partition::planner::Seat>::zone(a0, a1) }
fn _1179(a0: ha_core::partition::planner::Seat, a1: impl Into<String>) -> ha_core::partition::planner::Seat { <ha_core::partition::planner::Seat>::role(a0, a1) }
fn _1180(a0: ha_core::partition::planner::Seat, a1: impl Into<String>, a2: impl Into<String>) -> ha_core::partition::planner::Seat { <ha_core::partition::planner::Seat>::label(a0, a1, a2) }
fn _1181(a0: &ha_core::partition::planner::Seat) -> &str { <ha_core::partition::planner::Seat>::node(a0) }
fn _1182(a0: &ha_core::partition::planner::Seat) -> Option<&str> { <ha_core::partition::planner::Seat>::zone_name(a0) }
fn _1183() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::partition::planner::Seat>(); }
fn _1184(a0: ha_core::partition::planner::Seat, a1: u32) -> ha_core::partition::planner::Seat { <ha_core::partition::planner::Seat>::partitions(a0, a1) }
fn _1185(a0: &ha_core::partition::planner::Seat, a1: u32) -> bool { <ha_core::partition::planner::Seat>::knows(a0, a1) }

// ha_core::partition::planner::StaticMap
fn _1186() -> ha_core::partition::planner::StaticMap { <ha_core::partition::planner::StaticMap>::new() }
fn _1187(a0: ha_core::partition::planner::StaticMap, a1: u32, a2: impl Into<String>) -> ha_core::partition::planner::StaticMap { <ha_core::partition::planner::StaticMap>::put(a0, a1, a2) }
fn _1188() { fn is<X: Clone + Debug + Default + Send + Sync + ha_core::partition::planner::Planner + ?Sized>() {} is::<ha_core::partition::planner::StaticMap>(); }

// ha_core::partition::planner::Sticky
fn _1189() -> ha_core::partition::planner::Sticky { <ha_core::partition::planner::Sticky>::new() }
fn _1190(a0: ha_core::partition::planner::Sticky, a1: Range<u32>, a2: ha_core::partition::planner::Requirement) -> ha_core::partition::planner::Sticky { <ha_core::partition::planner::Sticky>::require(a0, a1, a2) }
fn _1191(a0: ha_core::partition::planner::Sticky, a1: usize) -> ha_core::partition::planner::Sticky { <ha_core::partition::planner::Sticky>::standbys(a0, a1) }
fn _1192() { fn is<X: Clone + Debug + Default + Send + Sync + ha_core::partition::planner::Planner + ?Sized>() {} is::<ha_core::partition::planner::Sticky>(); }

// ha_core::partition::planner::Unplaced
fn _1193(a: &ha_core::partition::planner::Unplaced) { let _: &u32 = &a.partition; }
fn _1194(a: &ha_core::partition::planner::Unplaced) { let _: &&'static str = &a.reason; }
fn _1195() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::partition::planner::Unplaced>(); }

// ha_core::probe::Answer
fn _1196<B>(a0: &ha_core::probe::Answer<B>) -> u16 { <ha_core::probe::Answer<B>>::status(a0) }
fn _1197<B>(a0: &ha_core::probe::Answer<B>) -> &B { <ha_core::probe::Answer<B>>::body(a0) }
fn _1198<B: Serialize>(a0: &ha_core::probe::Answer<B>) -> String { <ha_core::probe::Answer<B>>::to_json(a0) }
fn _1199<B: Clone>() { fn is<X: Clone + ?Sized>() {} is::<ha_core::probe::Answer<B>>(); }
fn _1200<B: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::probe::Answer<B>>(); }
fn _1201<B: Eq>() { fn is<X: Eq + ?Sized>() {} is::<ha_core::probe::Answer<B>>(); }
fn _1202<B: PartialEq>() { fn is<X: PartialEq + ?Sized>() {} is::<ha_core::probe::Answer<B>>(); }
fn _1203<B>() where B: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::probe::Answer<B>>(); }
fn _1204<B>() where B: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::probe::Answer<B>>(); }

// ha_core::probe::HealthReport
fn _1205(a: &ha_core::probe::HealthReport) { let _: &String = &a.node; }
fn _1206(a: &ha_core::probe::HealthReport) { let _: &String = &a.namespace; }
fn _1207(a: &ha_core::probe::HealthReport) { let _: &&'static str = &a.backend; }
fn _1208(a: &ha_core::probe::HealthReport) { let _: &&'static str = &a.state; }
fn _1209(a: &ha_core::probe::HealthReport) { let _: &Option<u64> = &a.remaining_ms; }
fn _1210() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::probe::HealthReport>(); }

// ha_core::probe::LeaderReport
fn _1211(a: &ha_core::probe::LeaderReport) { let _: &String = &a.node; }
fn _1212(a: &ha_core::probe::LeaderReport) { let _: &&'static str = &a.state; }
fn _1213(a: &ha_core::probe::LeaderReport) { let _: &Option<ha_core::election::Leader> = &a.leader; }
fn _1214() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::probe::LeaderReport>(); }

// ha_core::probe::health
fn _1215(a0: &ha_core::Coordinator) -> ha_core::probe::Answer<ha_core::probe::HealthReport> { ha_core::probe::health(a0) }

// ha_core::probe::leader
fn _1216(a0: &ha_core::Coordinator, a1: &ha_core::election::Observer) -> ha_core::probe::Answer<ha_core::probe::LeaderReport> { ha_core::probe::leader(a0, a1) }

// ha_core::rate::Rate
fn _1217() { let _: Duration = <ha_core::rate::Rate>::MAX_SPAN; }
fn _1218(a0: u32, a1: Duration) -> Result<ha_core::rate::Rate, ha_core::Error> { <ha_core::rate::Rate>::new(a0, a1) }
fn _1219(a0: ha_core::rate::Rate) -> u32 { <ha_core::rate::Rate>::count(a0) }
fn _1220(a0: ha_core::rate::Rate) -> Duration { <ha_core::rate::Rate>::span(a0) }
fn _1221() { fn is<X: From<ha_core::rate::Rate> + ?Sized>() {} is::<String>(); }
fn _1222() { fn is<X: Clone + Copy + Debug + Display + Eq + FromStr + PartialEq + Send + Serialize + Sync + TryFrom<String> + ?Sized>() {} is::<ha_core::rate::Rate>(); }
fn _1223<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::rate::Rate>(); }

// ha_core::rate::RateLimit
fn _1224(a0: &ha_core::rate::RateLimit) -> &str { <ha_core::rate::RateLimit>::name(a0) }
fn _1225(a0: &ha_core::rate::RateLimit) -> ha_core::rate::Rate { <ha_core::rate::RateLimit>::rate(a0) }
fn _1226(a0: &ha_core::rate::RateLimit) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::rate::RateLimit>::acquire(a0) }
fn _1227(a0: &ha_core::rate::RateLimit, a1: u32) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::rate::RateLimit>::acquire_many(a0, a1) }
fn _1228(a0: &ha_core::rate::RateLimit) -> impl Future<Output = Result<bool, ha_core::Error>> + Send { <ha_core::rate::RateLimit>::try_acquire(a0) }
fn _1229(a0: &ha_core::rate::RateLimit) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::rate::RateLimit>::reset(a0) }
fn _1230() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::rate::RateLimit>(); }
fn _1231(a0: &ha_core::rate::RateLimit) -> Option<ha_core::rate::Shortage> { <ha_core::rate::RateLimit>::shortage(a0) }

// ha_core::rate::Shortage
fn _1232(a0: ha_core::rate::Shortage) -> Duration { <ha_core::rate::Shortage>::remaining(a0) }
fn _1233(a0: ha_core::rate::Shortage) -> bool { <ha_core::rate::Shortage>::is_cautious(a0) }
fn _1234() { fn is<X: Clone + Copy + Debug + Display + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::rate::Shortage>(); }

// ha_core::runtime::Backoff
fn _1235(a0: Duration, a1: Duration) -> ha_core::runtime::Backoff { <ha_core::runtime::Backoff>::new(a0, a1) }
fn _1236() -> ha_core::runtime::Backoff { <ha_core::runtime::Backoff>::urgent() }
fn _1237() -> ha_core::runtime::Backoff { <ha_core::runtime::Backoff>::patient() }
fn _1238(a0: &mut ha_core::runtime::Backoff, a1: u64) -> Duration { <ha_core::runtime::Backoff>::pause(a0, a1) }
fn _1239(a0: &mut ha_core::runtime::Backoff, a1: &dyn ha_core::runtime::Runtime) -> impl Future<Output = ()> + Send { <ha_core::runtime::Backoff>::wait(a0, a1) }
fn _1240() { fn is<X: Clone + Copy + Debug + Send + Sync + ?Sized>() {} is::<ha_core::runtime::Backoff>(); }
use ha_core::runtime::BoxFuture as _1241;

// ha_core::runtime::ForkGuard
fn _1242() -> ha_core::runtime::ForkGuard { <ha_core::runtime::ForkGuard>::new() }
fn _1243(a0: &ha_core::runtime::ForkGuard) -> bool { <ha_core::runtime::ForkGuard>::is_forked(a0) }
fn _1244() { fn is<X: Clone + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_core::runtime::ForkGuard>(); }

// ha_core::runtime::Instant
fn _1245(a0: Duration) -> ha_core::runtime::Instant { <ha_core::runtime::Instant>::from_start(a0) }
fn _1246(a0: ha_core::runtime::Instant) -> Duration { <ha_core::runtime::Instant>::since_start(a0) }
fn _1247(a0: ha_core::runtime::Instant, a1: ha_core::runtime::Instant) -> Duration { <ha_core::runtime::Instant>::saturating_since(a0, a1) }
fn _1248() { fn is<X: Add<Duration> + Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sub<Duration> + Sync + ?Sized>() {} is::<ha_core::runtime::Instant>(); }

// ha_core::runtime::IoThread
fn _1249() -> Result<ha_core::runtime::IoThread, ha_core::Error> { <ha_core::runtime::IoThread>::start() }
fn _1250(a0: &ha_core::runtime::IoThread) { <ha_core::runtime::IoThread>::stop(a0) }
fn _1251(a0: &ha_core::runtime::IoThread) -> ha_core::runtime::TokioRuntime { <ha_core::runtime::IoThread>::runtime(a0) }
fn _1252() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::runtime::IoThread>(); }

// ha_core::runtime::LocalProcesses
fn _1253() -> ha_core::runtime::LocalProcesses { <ha_core::runtime::LocalProcesses>::new() }
fn _1254() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ha_core::runtime::Processes + ?Sized>() {} is::<ha_core::runtime::LocalProcesses>(); }

// ha_core::runtime::Process
fn _1255(a: &ha_core::runtime::Process) { let _: &Option<String> = &a.machine; }
fn _1256(a: &ha_core::runtime::Process) { let _: &Option<String> = &a.boot; }
fn _1257(a: &ha_core::runtime::Process) { let _: &Option<String> = &a.pid_namespace; }
fn _1258(a: &ha_core::runtime::Process) { let _: &Option<String> = &a.time_namespace; }
fn _1259(a: &ha_core::runtime::Process) { let _: &Option<u32> = &a.pid; }
fn _1260(a: &ha_core::runtime::Process) { let _: &Option<u64> = &a.started; }
fn _1261() -> ha_core::runtime::Process { <ha_core::runtime::Process>::unknown() }
fn _1262(a0: ha_core::runtime::Process, a1: impl Into<String>) -> ha_core::runtime::Process { <ha_core::runtime::Process>::on_machine(a0, a1) }
fn _1263(a0: ha_core::runtime::Process, a1: impl Into<String>, a2: impl Into<String>) -> ha_core::runtime::Process { <ha_core::runtime::Process>::in_boot(a0, a1, a2) }
fn _1264(a0: ha_core::runtime::Process, a1: u32, a2: u64) -> ha_core::runtime::Process { <ha_core::runtime::Process>::with_pid(a0, a1, a2) }
fn _1265(a0: &ha_core::runtime::Process, a1: &ha_core::runtime::Process) -> bool { <ha_core::runtime::Process>::shares_pids_with(a0, a1) }
fn _1266() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::runtime::Process>(); }
fn _1267<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::runtime::Process>(); }

// ha_core::runtime::Processes
#[derive(Debug)]
struct Own3;
impl ha_core::runtime::Processes for Own3 {
    fn process(self: &Self) -> ha_core::runtime::Process { unimplemented!() }
    fn is_gone(self: &Self, _: &ha_core::runtime::Process) -> bool { unimplemented!() }
}
fn _1269(a0: &Own3) -> ha_core::runtime::Process { <Own3 as ha_core::runtime::Processes>::process(a0) }
fn _1270(a0: &Own3, a1: &ha_core::runtime::Process) -> bool { <Own3 as ha_core::runtime::Processes>::is_gone(a0, a1) }
fn _1271(a0: &Own3, a1: u32) -> Option<ha_core::runtime::Process> { <Own3 as ha_core::runtime::Processes>::find(a0, a1) }

// ha_core::runtime::Runtime
#[derive(Debug)]
struct Own4;
impl ha_core::runtime::Runtime for Own4 {
    fn now(self: &Self) -> ha_core::runtime::Instant { unimplemented!() }
    fn wall_clock(self: &Self) -> Duration { unimplemented!() }
    fn sleep_until(self: &Self, _: ha_core::runtime::Instant) -> ha_core::runtime::BoxFuture<'static, ()> { unimplemented!() }
    fn spawn(self: &Self, _: &'static str, _: ha_core::runtime::BoxFuture<'static, ()>) { unimplemented!() }
    fn random(self: &Self) -> u64 { unimplemented!() }
}
fn _1273(a0: &Own4) -> ha_core::runtime::Instant { <Own4 as ha_core::runtime::Runtime>::now(a0) }
fn _1274(a0: &Own4) -> Duration { <Own4 as ha_core::runtime::Runtime>::wall_clock(a0) }
fn _1275(a0: &Own4, a1: ha_core::runtime::Instant) -> ha_core::runtime::BoxFuture<'static, ()> { <Own4 as ha_core::runtime::Runtime>::sleep_until(a0, a1) }
fn _1276(a0: &Own4, a1: &'static str, a2: ha_core::runtime::BoxFuture<'static, ()>) { <Own4 as ha_core::runtime::Runtime>::spawn(a0, a1, a2) }
fn _1277(a0: &Own4) -> u64 { <Own4 as ha_core::runtime::Runtime>::random(a0) }
fn _1278(a0: &Own4) -> Option<&Handle> { <Own4 as ha_core::runtime::Runtime>::tokio(a0) }
fn _1279(a0: &Own4, a1: &'static str, a2: Box<dyn FnOnce() + Send>) { <Own4 as ha_core::runtime::Runtime>::spawn_blocking(a0, a1, a2) }
fn _1280(a0: &Own4) -> Option<&Arc<dyn ha_core::runtime::Runtime>> { <Own4 as ha_core::runtime::Runtime>::watchdog(a0) }

// ha_core::runtime::TokioRuntime
fn _1281() -> Result<ha_core::runtime::TokioRuntime, ha_core::Error> { <ha_core::runtime::TokioRuntime>::current() }
fn _1282() { fn is<X: Clone + Debug + Send + Sync + ha_core::runtime::Runtime + ?Sized>() {} is::<ha_core::runtime::TokioRuntime>(); }

// ha_core::runtime::within
async fn _1283<T>(a0: &dyn ha_core::runtime::Runtime, a1: Duration, a2: impl Future<Output = T>) -> Option<T> { ha_core::runtime::within(a0, a1, a2).await }

// ha_core::setting::duration
fn _1284(a0: &str) -> Result<Duration, ha_core::Error> { ha_core::setting::duration(a0) }

// ha_core::setting::password
fn _1285(a0: &str) -> &str { ha_core::setting::password(a0) }

// ha_core::setting::trimmed
fn _1286(a0: &str) -> &str { ha_core::setting::trimmed(a0) }

// ha_core::spi::Backend
#[derive(Debug)]
struct Own5;
impl ha_core::spi::Backend for Own5 {
    fn capabilities(self: &Self) -> &ha_core::spi::Capabilities { unimplemented!() }
    fn open_session<'life0, 'async_trait>(self: &'life0 Self, _: ha_core::spi::SessionRequest) -> Pin<Box<dyn Future<Output = Result<Arc<dyn ha_core::spi::Session>, ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { unimplemented!() }
}
fn _1288(a0: &Own5) -> &ha_core::spi::Capabilities { <Own5 as ha_core::spi::Backend>::capabilities(a0) }
fn _1289<'life0, 'async_trait>(a0: &'life0 Own5, a1: ha_core::spi::SessionRequest) -> Pin<Box<dyn Future<Output = Result<Arc<dyn ha_core::spi::Session>, ha_core::Error>> + Send + 'async_trait>> where Own5: 'async_trait, 'life0: 'async_trait { <Own5 as ha_core::spi::Backend>::open_session(a0, a1) }

// ha_core::spi::Capabilities
fn _1290(a: &ha_core::spi::Capabilities) { let _: &&'static str = &a.backend; }
fn _1291(a: &ha_core::spi::Capabilities) { let _: &ha_core::spi::Scope = &a.scope; }
fn _1292(a: &ha_core::spi::Capabilities) { let _: &Duration = &a.ttl_min; }
fn _1293(a: &ha_core::spi::Capabilities) { let _: &Duration = &a.ttl_max; }
fn _1294(a: &ha_core::spi::Capabilities) { let _: &Duration = &a.ttl_step; }
fn _1295(a: &ha_core::spi::Capabilities) { let _: &u32 = &a.validity_per_mille; }
fn _1296(a: &ha_core::spi::Capabilities) { let _: &Duration = &a.expiry_slack; }
fn _1297(a: &ha_core::spi::Capabilities) { let _: &usize = &a.operations_max; }
fn _1298(a: &ha_core::spi::Capabilities) { let _: &usize = &a.value_bytes_max; }
fn _1299(a: &ha_core::spi::Capabilities) { let _: &bool = &a.linearizable_reads; }
fn _1300(a: &ha_core::spi::Capabilities) { let _: &bool = &a.survives_failover; }
fn _1301(a: &ha_core::spi::Capabilities) { let _: &bool = &a.exclusive_in_failover; }
fn _1302(a: &ha_core::spi::Capabilities) { let _: &bool = &a.sessions_outlive_discontinuity; }
fn _1303(a: &ha_core::spi::Capabilities) { let _: &bool = &a.remembers_names; }
fn _1304(a: &ha_core::spi::Capabilities) { let _: &bool = &a.ends_sessions; }
fn _1305(a: &ha_core::spi::Capabilities) { let _: &bool = &a.commits_inline; }
fn _1306(a: &ha_core::spi::Capabilities) { let _: &bool = &a.watches_tell_values; }
fn _1307(a: &ha_core::spi::Capabilities) { let _: &bool = &a.watches_tell_touches; }
fn _1308(a: &ha_core::spi::Capabilities) { let _: &bool = &a.takes; }
fn _1309() { let _: usize = <ha_core::spi::Capabilities>::VALUE_BYTES; }
fn _1310(a0: &'static str, a1: ha_core::spi::Scope) -> ha_core::spi::Capabilities { <ha_core::spi::Capabilities>::new(a0, a1) }
fn _1311() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Capabilities>(); }
fn _1312(a: &ha_core::spi::Capabilities) { let _: &bool = &a.lists_collections; }
fn _1313(a: &ha_core::spi::Capabilities) { let _: &&'static str = &a.hold_advice; }
fn _1314(a: &ha_core::spi::Capabilities) { let _: &bool = &a.expiry_needs_session; }
fn _1315(a: &ha_core::spi::Capabilities) { let _: &bool = &a.has_clock; }
fn _1316(a: &ha_core::spi::Capabilities) { let _: &bool = &a.settles_with_takes; }

// ha_core::spi::Change
fn _1317(a: &ha_core::spi::Change) -> bool { matches!(a, ha_core::spi::Change::Put { 0: _, .. }) }
fn _1318(a: &ha_core::spi::Change) -> bool { matches!(a, ha_core::spi::Change::Removed { 0: _, .. }) }
fn _1319(a: &ha_core::spi::Change) -> bool { matches!(a, ha_core::spi::Change::Touched { 0: _, .. }) }
fn _1320() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Change>(); }

// ha_core::spi::ClockReading
fn _1321(a0: impl Into<Bytes>, a1: Duration, a2: Duration) -> ha_core::spi::ClockReading { <ha_core::spi::ClockReading>::new(a0, a1, a2) }
fn _1322(a0: &ha_core::spi::ClockReading) -> &Bytes { <ha_core::spi::ClockReading>::clock(a0) }
fn _1323(a0: &ha_core::spi::ClockReading) -> Duration { <ha_core::spi::ClockReading>::time(a0) }
fn _1324(a0: &ha_core::spi::ClockReading) -> Duration { <ha_core::spi::ClockReading>::resolution(a0) }
fn _1325() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::ClockReading>(); }

// ha_core::spi::Collection
fn _1326() { let _: usize = <ha_core::spi::Collection>::MAX_SEGMENTS; }
fn _1327(a0: &[&str]) -> Result<ha_core::spi::Collection, ha_core::Error> { <ha_core::spi::Collection>::parse(a0) }
fn _1328(a0: &ha_core::spi::Collection) -> &[ha_core::spi::Name] { <ha_core::spi::Collection>::segments(a0) }
fn _1329(a0: &ha_core::spi::Collection, a1: ha_core::spi::Name) -> ha_core::spi::Key { <ha_core::spi::Collection>::key(a0, a1) }
fn _1330() { fn is<X: Clone + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_core::spi::Collection>(); }

// ha_core::spi::CollectionNames
fn _1331(a0: Vec<ha_core::spi::Name>, a1: Option<ha_core::spi::Cursor>, a2: ha_core::spi::Revision, a3: ha_core::spi::Lineage) -> ha_core::spi::CollectionNames { <ha_core::spi::CollectionNames>::new(a0, a1, a2, a3) }
fn _1332(a0: &ha_core::spi::CollectionPage, a1: impl IntoIterator<Item = ha_core::spi::Name>, a2: ha_core::spi::Revision, a3: ha_core::spi::Lineage) -> ha_core::spi::CollectionNames { <ha_core::spi::CollectionNames>::choose(a0, a1, a2, a3) }
fn _1333(a0: &ha_core::spi::CollectionNames) -> &[ha_core::spi::Name] { <ha_core::spi::CollectionNames>::names(a0) }
fn _1334(a0: ha_core::spi::CollectionNames) -> Vec<ha_core::spi::Name> { <ha_core::spi::CollectionNames>::into_names(a0) }
fn _1335(a0: &ha_core::spi::CollectionNames) -> Option<&ha_core::spi::Cursor> { <ha_core::spi::CollectionNames>::next(a0) }
fn _1336(a0: &ha_core::spi::CollectionNames) -> ha_core::spi::Revision { <ha_core::spi::CollectionNames>::revision(a0) }
fn _1337(a0: &ha_core::spi::CollectionNames) -> ha_core::spi::Lineage { <ha_core::spi::CollectionNames>::lineage(a0) }
fn _1338() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::CollectionNames>(); }

// ha_core::spi::CollectionPage
fn _1339() { let _: usize = <ha_core::spi::CollectionPage>::MAX_LIMIT; }
fn _1340(a0: &[&str], a1: usize) -> Result<ha_core::spi::CollectionPage, ha_core::Error> { <ha_core::spi::CollectionPage>::below(a0, a1) }
fn _1341(a0: ha_core::spi::CollectionPage, a1: ha_core::spi::Cursor) -> ha_core::spi::CollectionPage { <ha_core::spi::CollectionPage>::from(a0, a1) }
fn _1342(a0: &ha_core::spi::CollectionPage) -> &[ha_core::spi::Name] { <ha_core::spi::CollectionPage>::prefix(a0) }
fn _1343(a0: &ha_core::spi::CollectionPage) -> Option<&ha_core::spi::Cursor> { <ha_core::spi::CollectionPage>::cursor(a0) }
fn _1344(a0: &ha_core::spi::CollectionPage) -> usize { <ha_core::spi::CollectionPage>::limit(a0) }
fn _1345<'a>(a0: &ha_core::spi::CollectionPage, a1: &'a [ha_core::spi::Name]) -> Option<&'a ha_core::spi::Name> { <ha_core::spi::CollectionPage>::following(a0, a1) }
fn _1346() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::CollectionPage>(); }

// ha_core::spi::Committed
fn _1347(a: &ha_core::spi::Committed) { let _: &ha_core::spi::Revision = &a.revision; }
fn _1348(a: &ha_core::spi::Committed) { let _: &Vec<Option<ha_core::spi::Stamp>> = &a.stamps; }
fn _1349(a: &ha_core::spi::Committed) { let _: &Vec<ha_core::spi::Listing> = &a.reads; }
fn _1350(a: &ha_core::spi::Committed) { let _: &Vec<ha_core::spi::Operation> = &a.taken; }
fn _1351(a: &ha_core::spi::Committed) { let _: &ha_core::spi::Lineage = &a.lineage; }
fn _1352(a0: ha_core::spi::Revision, a1: Vec<Option<ha_core::spi::Stamp>>, a2: Vec<ha_core::spi::Listing>, a3: ha_core::spi::Lineage) -> ha_core::spi::Committed { <ha_core::spi::Committed>::new(a0, a1, a2, a3) }
fn _1353(a0: ha_core::spi::Committed, a1: Vec<ha_core::spi::Operation>) -> ha_core::spi::Committed { <ha_core::spi::Committed>::with_taken(a0, a1) }
fn _1354() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Committed>(); }

// ha_core::spi::Conflict
fn _1355(a: &ha_core::spi::Conflict) { let _: &Vec<ha_core::spi::Key> = &a.keys; }
fn _1356(a: &ha_core::spi::Conflict) { let _: &ha_core::spi::Lineage = &a.lineage; }
fn _1357(a0: Vec<ha_core::spi::Key>, a1: ha_core::spi::Lineage) -> ha_core::spi::Conflict { <ha_core::spi::Conflict>::new(a0, a1) }
fn _1358() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Conflict>(); }

// ha_core::spi::Cursor
fn _1359() { let _: usize = <ha_core::spi::Cursor>::MAX_BYTES; }
fn _1360(a0: impl Into<Bytes>) -> Result<ha_core::spi::Cursor, ha_core::Error> { <ha_core::spi::Cursor>::new(a0) }
fn _1361(a0: &ha_core::spi::Cursor) -> &[u8] { <ha_core::spi::Cursor>::as_bytes(a0) }
fn _1362() { fn is<X: Clone + Debug + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Cursor>(); }

// ha_core::spi::Entry
fn _1363(a0: ha_core::spi::Stamp, a1: Bytes, a2: Option<ha_core::spi::SessionId>) -> ha_core::spi::Entry { <ha_core::spi::Entry>::new(a0, a1, a2) }
fn _1364(a0: &ha_core::spi::Entry) -> &ha_core::spi::Stamp { <ha_core::spi::Entry>::stamp(a0) }
fn _1365(a0: &ha_core::spi::Entry) -> &ha_core::spi::Key { <ha_core::spi::Entry>::key(a0) }
fn _1366(a0: &ha_core::spi::Entry) -> ha_core::spi::Revision { <ha_core::spi::Entry>::created(a0) }
fn _1367(a0: &ha_core::spi::Entry) -> &Bytes { <ha_core::spi::Entry>::value(a0) }
fn _1368(a0: &ha_core::spi::Entry) -> Option<&ha_core::spi::SessionId> { <ha_core::spi::Entry>::owner(a0) }
fn _1369() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Entry>(); }

// ha_core::spi::Guard
fn _1370(a: &ha_core::spi::Guard) -> bool { matches!(a, ha_core::spi::Guard::Absent { 0: _, .. }) }
fn _1371(a: &ha_core::spi::Guard) -> bool { matches!(a, ha_core::spi::Guard::Present { 0: _, .. }) }
fn _1372(a: &ha_core::spi::Guard) -> bool { matches!(a, ha_core::spi::Guard::Unchanged { 0: _, .. }) }
fn _1373(a: &ha_core::spi::Guard) -> bool { matches!(a, ha_core::spi::Guard::Held { 0: _, .. }) }
fn _1374(a0: &ha_core::spi::Guard) -> &ha_core::spi::Key { <ha_core::spi::Guard>::key(a0) }
fn _1375() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Guard>(); }

// ha_core::spi::Key
fn _1376(a0: &ha_core::spi::Key) -> &ha_core::spi::Collection { <ha_core::spi::Key>::collection(a0) }
fn _1377(a0: &ha_core::spi::Key) -> &ha_core::spi::Name { <ha_core::spi::Key>::name(a0) }
fn _1378() { fn is<X: Clone + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_core::spi::Key>(); }

// ha_core::spi::Lineage
fn _1379(a0: u64) -> ha_core::spi::Lineage { <ha_core::spi::Lineage>::new(a0) }
fn _1380(a0: ha_core::spi::Lineage, a1: ha_core::runtime::Instant) -> ha_core::spi::Lineage { <ha_core::spi::Lineage>::held_until(a0, a1) }
fn _1381(a0: &ha_core::spi::Lineage) -> u64 { <ha_core::spi::Lineage>::generation(a0) }
fn _1382(a0: &ha_core::spi::Lineage, a1: &ha_core::spi::Txn) -> Result<(), ha_core::Error> { <ha_core::spi::Lineage>::admit(a0, a1) }
fn _1383(a0: &ha_core::spi::Lineage) -> Option<ha_core::runtime::Instant> { <ha_core::spi::Lineage>::hold_until(a0) }
fn _1384() { fn is<X: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Lineage>(); }

// ha_core::spi::Listing
fn _1385(a0: Vec<ha_core::spi::Entry>, a1: bool, a2: ha_core::spi::Revision, a3: ha_core::spi::Lineage) -> ha_core::spi::Listing { <ha_core::spi::Listing>::new(a0, a1, a2, a3) }
fn _1386(a0: &ha_core::spi::Listing) -> &[ha_core::spi::Entry] { <ha_core::spi::Listing>::entries(a0) }
fn _1387(a0: ha_core::spi::Listing) -> Vec<ha_core::spi::Entry> { <ha_core::spi::Listing>::into_entries(a0) }
fn _1388(a0: &ha_core::spi::Listing) -> bool { <ha_core::spi::Listing>::has_more(a0) }
fn _1389(a0: &ha_core::spi::Listing) -> ha_core::spi::Revision { <ha_core::spi::Listing>::revision(a0) }
fn _1390(a0: &ha_core::spi::Listing) -> ha_core::spi::Lineage { <ha_core::spi::Listing>::lineage(a0) }
fn _1391() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Listing>(); }

// ha_core::spi::Name
fn _1392() { let _: usize = <ha_core::spi::Name>::MAX_BYTES; }
fn _1393() { let _: &'static str = <ha_core::spi::Name>::RESERVED_PREFIX; }
fn _1394(a0: &str) -> Result<ha_core::spi::Name, ha_core::Error> { <ha_core::spi::Name>::parse(a0) }
fn _1395(a0: &'static str, a1: &str) -> Result<ha_core::spi::Name, ha_core::Error> { <ha_core::spi::Name>::parse_user(a0, a1) }
fn _1396(a0: &ha_core::spi::Name) -> &str { <ha_core::spi::Name>::as_str(a0) }
fn _1397() { fn is<X: Clone + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_core::spi::Name>(); }

// ha_core::spi::Naming
fn _1398(a: &ha_core::spi::Naming) -> bool { matches!(a, ha_core::spi::Naming::Unique { .. }) }
fn _1399(a: &ha_core::spi::Naming) -> bool { matches!(a, ha_core::spi::Naming::Reusable { .. }) }
fn _1400() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Naming>(); }

// ha_core::spi::Operation
fn _1401(a: &ha_core::spi::Operation) -> bool { matches!(a, ha_core::spi::Operation::Create { key: _, value: _, owned: _, naming: _, .. }) }
fn _1402(a: &ha_core::spi::Operation) -> bool { matches!(a, ha_core::spi::Operation::Update { stamp: _, value: _, .. }) }
fn _1403(a: &ha_core::spi::Operation) -> bool { matches!(a, ha_core::spi::Operation::Delete { stamp: _, .. }) }
fn _1404(a0: &ha_core::spi::Operation) -> &ha_core::spi::Key { <ha_core::spi::Operation>::key(a0) }
fn _1405() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Operation>(); }

// ha_core::spi::Order
fn _1406(a: &ha_core::spi::Order) -> bool { matches!(a, ha_core::spi::Order::Name { after: _, .. }) }
fn _1407(a: &ha_core::spi::Order) -> bool { matches!(a, ha_core::spi::Order::Only { name: _, .. }) }
fn _1408(a: &ha_core::spi::Order) -> bool { matches!(a, ha_core::spi::Order::Oldest { .. }) }
fn _1409(a: &ha_core::spi::Order) -> bool { matches!(a, ha_core::spi::Order::Newest { up_to: _, .. }) }
fn _1410() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Order>(); }

// ha_core::spi::Outcome
fn _1411(a: &ha_core::spi::Outcome) -> bool { matches!(a, ha_core::spi::Outcome::Committed { 0: _, .. }) }
fn _1412(a: &ha_core::spi::Outcome) -> bool { matches!(a, ha_core::spi::Outcome::Conflict { 0: _, .. }) }
fn _1413(a0: &ha_core::spi::Outcome) -> ha_core::spi::Lineage { <ha_core::spi::Outcome>::lineage(a0) }
fn _1414(a0: &ha_core::spi::Outcome) -> bool { <ha_core::spi::Outcome>::is_committed(a0) }
fn _1415(a0: ha_core::spi::Outcome) -> Option<ha_core::spi::Committed> { <ha_core::spi::Outcome>::committed(a0) }
fn _1416() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Outcome>(); }

// ha_core::spi::Page
fn _1417() { let _: usize = <ha_core::spi::Page>::MAX_LIMIT; }
fn _1418(a0: ha_core::spi::Order, a1: usize) -> ha_core::spi::Page { <ha_core::spi::Page>::new(a0, a1) }
fn _1419(a0: usize) -> ha_core::spi::Page { <ha_core::spi::Page>::by_name(a0) }
fn _1420(a0: ha_core::spi::Name, a1: usize) -> ha_core::spi::Page { <ha_core::spi::Page>::after(a0, a1) }
fn _1421(a0: ha_core::spi::Name) -> ha_core::spi::Page { <ha_core::spi::Page>::only(a0) }
fn _1422(a0: usize) -> ha_core::spi::Page { <ha_core::spi::Page>::oldest(a0) }
fn _1423(a0: usize) -> ha_core::spi::Page { <ha_core::spi::Page>::newest(a0) }
fn _1424(a0: ha_core::spi::Revision, a1: usize) -> ha_core::spi::Page { <ha_core::spi::Page>::newest_up_to(a0, a1) }
fn _1425(a0: ha_core::spi::Page) -> ha_core::spi::Page { <ha_core::spi::Page>::relaxed(a0) }
fn _1426(a0: &ha_core::spi::Page) -> bool { <ha_core::spi::Page>::is_relaxed(a0) }
fn _1427(a0: &ha_core::spi::Page) -> &ha_core::spi::Order { <ha_core::spi::Page>::order(a0) }
fn _1428(a0: &ha_core::spi::Page) -> usize { <ha_core::spi::Page>::limit(a0) }
fn _1429() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Page>(); }

// ha_core::spi::ReadBack
fn _1430(a: &ha_core::spi::ReadBack) { let _: &ha_core::spi::Collection = &a.collection; }
fn _1431(a: &ha_core::spi::ReadBack) { let _: &ha_core::spi::Page = &a.page; }
fn _1432() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::ReadBack>(); }

// ha_core::spi::Reads
#[derive(Debug)]
struct Own6;
impl ha_core::spi::Reads for Own6 {
    fn entry(self: &Self, _: &ha_core::spi::Collection, _: &ha_core::spi::Name) -> Option<&ha_core::spi::Entry> { unimplemented!() }
    fn page(self: &Self, _: &ha_core::spi::Collection, _: &ha_core::spi::Page) -> ha_core::spi::Listing { unimplemented!() }
}
fn _1434<'s>(a0: &'s Own6, a1: &ha_core::spi::Collection, a2: &ha_core::spi::Name) -> Option<&'s ha_core::spi::Entry> { <Own6 as ha_core::spi::Reads>::entry(a0, a1, a2) }
fn _1435(a0: &Own6, a1: &ha_core::spi::Collection, a2: &ha_core::spi::Page) -> ha_core::spi::Listing { <Own6 as ha_core::spi::Reads>::page(a0, a1, a2) }

// ha_core::spi::Renewal
fn _1436(a: &ha_core::spi::Renewal) { let _: &ha_core::spi::Lineage = &a.lineage; }
fn _1437(a0: ha_core::spi::Lineage) -> ha_core::spi::Renewal { <ha_core::spi::Renewal>::new(a0) }
fn _1438() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Renewal>(); }

// ha_core::spi::Revision
fn _1439(a0: u64) -> ha_core::spi::Revision { <ha_core::spi::Revision>::new(a0) }
fn _1440(a0: ha_core::spi::Revision) -> u64 { <ha_core::spi::Revision>::as_u64(a0) }
fn _1441() { fn is<X: Clone + Copy + Debug + Default + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_core::spi::Revision>(); }

// ha_core::spi::Scope
fn _1442(a: &ha_core::spi::Scope) -> bool { matches!(a, ha_core::spi::Scope::Threads { .. }) }
fn _1443(a: &ha_core::spi::Scope) -> bool { matches!(a, ha_core::spi::Scope::Processes { .. }) }
fn _1444(a: &ha_core::spi::Scope) -> bool { matches!(a, ha_core::spi::Scope::Hosts { .. }) }
fn _1445() { fn is<X: Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_core::spi::Scope>(); }

// ha_core::spi::Session
#[derive(Debug)]
struct Own7;
impl ha_core::spi::Session for Own7 {
    fn id(self: &Self) -> &ha_core::spi::SessionId { unimplemented!() }
    fn ttl(self: &Self) -> Option<Duration> { unimplemented!() }
    fn renew<'life0, 'async_trait>(self: &'life0 Self) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::Renewal, ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { unimplemented!() }
    fn commit<'life0, 'async_trait>(self: &'life0 Self, _: ha_core::spi::Txn) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::Outcome, ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { unimplemented!() }
    fn list<'life0, 'life1, 'async_trait>(self: &'life0 Self, _: &'life1 ha_core::spi::Collection, _: ha_core::spi::Page) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::Listing, ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { unimplemented!() }
    fn watch(self: &Self, _: ha_core::spi::WatchTarget) -> ha_core::spi::WatchStream { unimplemented!() }
    fn end<'life0, 'life1, 'async_trait>(self: &'life0 Self, _: &'life1 ha_core::spi::SessionId) -> Pin<Box<dyn Future<Output = Result<(), ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { unimplemented!() }
    fn close<'life0, 'async_trait>(self: &'life0 Self) -> Pin<Box<dyn Future<Output = Result<(), ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { unimplemented!() }
}
fn _1447(a0: &Own7) -> &ha_core::spi::SessionId { <Own7 as ha_core::spi::Session>::id(a0) }
fn _1448(a0: &Own7) -> Option<Duration> { <Own7 as ha_core::spi::Session>::ttl(a0) }
fn _1449<'life0, 'async_trait>(a0: &'life0 Own7) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::Renewal, ha_core::Error>> + Send + 'async_trait>> where Own7: 'async_trait, 'life0: 'async_trait { <Own7 as ha_core::spi::Session>::renew(a0) }
fn _1450<'life0, 'async_trait>(a0: &'life0 Own7, a1: ha_core::spi::Txn) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::Outcome, ha_core::Error>> + Send + 'async_trait>> where Own7: 'async_trait, 'life0: 'async_trait { <Own7 as ha_core::spi::Session>::commit(a0, a1) }
fn _1451(a0: &Own7) -> u64 { <Own7 as ha_core::spi::Session>::doubts(a0) }
fn _1452<'life0, 'life1, 'async_trait>(a0: &'life0 Own7, a1: &'life1 ha_core::spi::Collection, a2: ha_core::spi::Page) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::Listing, ha_core::Error>> + Send + 'async_trait>> where Own7: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { <Own7 as ha_core::spi::Session>::list(a0, a1, a2) }
fn _1453(a0: &Own7, a1: ha_core::spi::WatchTarget) -> ha_core::spi::WatchStream { <Own7 as ha_core::spi::Session>::watch(a0, a1) }
fn _1454<'life0, 'life1, 'async_trait>(a0: &'life0 Own7, a1: &'life1 ha_core::spi::SessionId) -> Pin<Box<dyn Future<Output = Result<(), ha_core::Error>> + Send + 'async_trait>> where Own7: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { <Own7 as ha_core::spi::Session>::end(a0, a1) }
fn _1455<'life0, 'async_trait>(a0: &'life0 Own7) -> Pin<Box<dyn Future<Output = Result<(), ha_core::Error>> + Send + 'async_trait>> where Own7: 'async_trait, 'life0: 'async_trait { <Own7 as ha_core::spi::Session>::close(a0) }
fn _1456<'life0, 'async_trait>(a0: &'life0 Own7, a1: ha_core::spi::CollectionPage) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::CollectionNames, ha_core::Error>> + Send + 'async_trait>> where Own7: 'async_trait, 'life0: 'async_trait { <Own7 as ha_core::spi::Session>::collections(a0, a1) }
fn _1457<'life0, 'async_trait>(a0: &'life0 Own7) -> Pin<Box<dyn Future<Output = Result<ha_core::spi::ClockReading, ha_core::Error>> + Send + 'async_trait>> where Own7: 'async_trait, 'life0: 'async_trait { <Own7 as ha_core::spi::Session>::clock(a0) }

// ha_core::spi::SessionId
fn _1458() { let _: usize = <ha_core::spi::SessionId>::MAX_BYTES; }
fn _1459(a0: &str) -> Result<ha_core::spi::SessionId, ha_core::Error> { <ha_core::spi::SessionId>::parse(a0) }
fn _1460(a0: &ha_core::spi::SessionId) -> &str { <ha_core::spi::SessionId>::as_str(a0) }
fn _1461() { fn is<X: Clone + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_core::spi::SessionId>(); }

// ha_core::spi::SessionRequest
fn _1462(a: &ha_core::spi::SessionRequest) { let _: &ha_core::spi::Name = &a.namespace; }
fn _1463(a: &ha_core::spi::SessionRequest) { let _: &ha_core::spi::Name = &a.node; }
fn _1464(a: &ha_core::spi::SessionRequest) { let _: &Option<Duration> = &a.ttl; }
fn _1465(a: &ha_core::spi::SessionRequest) { let _: &Arc<dyn ha_core::runtime::Runtime> = &a.runtime; }
fn _1466(a0: ha_core::spi::Name, a1: ha_core::spi::Name, a2: Arc<dyn ha_core::runtime::Runtime>) -> ha_core::spi::SessionRequest { <ha_core::spi::SessionRequest>::observer(a0, a1, a2) }
fn _1467(a0: ha_core::spi::SessionRequest, a1: Duration) -> ha_core::spi::SessionRequest { <ha_core::spi::SessionRequest>::with_ttl(a0, a1) }
fn _1468() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::spi::SessionRequest>(); }
fn _1469(a: &ha_core::spi::SessionRequest) { let _: &Option<ha_core::runtime::Process> = &a.on_behalf_of; }
fn _1470(a0: &ha_core::spi::SessionRequest, a1: ha_core::Error) { <ha_core::spi::SessionRequest>::attempt_failed(a0, a1) }

// ha_core::spi::Stamp
fn _1471(a0: ha_core::spi::Key, a1: ha_core::spi::Revision, a2: ha_core::spi::Revision, a3: Bytes) -> ha_core::spi::Stamp { <ha_core::spi::Stamp>::new(a0, a1, a2, a3) }
fn _1472(a0: &ha_core::spi::Stamp) -> &ha_core::spi::Key { <ha_core::spi::Stamp>::key(a0) }
fn _1473(a0: &ha_core::spi::Stamp) -> ha_core::spi::Revision { <ha_core::spi::Stamp>::created(a0) }
fn _1474(a0: &ha_core::spi::Stamp) -> ha_core::spi::Revision { <ha_core::spi::Stamp>::modified(a0) }
fn _1475(a0: &ha_core::spi::Stamp) -> &Bytes { <ha_core::spi::Stamp>::detail(a0) }
fn _1476(a0: &ha_core::spi::Stamp, a1: &ha_core::spi::Stamp) -> bool { <ha_core::spi::Stamp>::is_same_incarnation(a0, a1) }
fn _1477() { fn is<X: Clone + Debug + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Stamp>(); }

// ha_core::spi::Take
fn _1478(a0: &ha_core::spi::Take, a1: &dyn ha_core::spi::Reads) -> Vec<ha_core::spi::Operation> { <ha_core::spi::Take>::plan(a0, a1) }
fn _1479(a0: &ha_core::spi::Take) -> &ha_core::spi::Key { <ha_core::spi::Take>::record(a0) }
fn _1480(a0: &ha_core::spi::Take) -> &[ha_core::spi::Collection] { <ha_core::spi::Take>::reads_from(a0) }
fn _1481(a0: &ha_core::spi::Take) -> ha_core::spi::Wanted { <ha_core::spi::Take>::wanted(a0) }
fn _1482(a0: &ha_core::spi::Take, a1: &[u8]) -> Vec<ha_core::spi::Key> { <ha_core::spi::Take>::named(a0, a1) }
fn _1483() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Take>(); }

// ha_core::spi::Txn
fn _1484(a0: &ha_core::spi::Txn, a1: &ha_core::spi::Capabilities) -> Result<(), ha_core::Error> { <ha_core::spi::Txn>::check(a0, a1) }
fn _1485() -> ha_core::spi::Txn { <ha_core::spi::Txn>::new() }
fn _1486(a0: ha_core::spi::Txn, a1: ha_core::spi::Guard) -> ha_core::spi::Txn { <ha_core::spi::Txn>::guard(a0, a1) }
fn _1487(a0: ha_core::spi::Txn, a1: ha_core::spi::Key) -> ha_core::spi::Txn { <ha_core::spi::Txn>::absent(a0, a1) }
fn _1488(a0: ha_core::spi::Txn, a1: ha_core::spi::Key) -> ha_core::spi::Txn { <ha_core::spi::Txn>::present(a0, a1) }
fn _1489(a0: ha_core::spi::Txn, a1: ha_core::spi::Stamp) -> ha_core::spi::Txn { <ha_core::spi::Txn>::unchanged(a0, a1) }
fn _1490(a0: ha_core::spi::Txn, a1: ha_core::spi::Stamp) -> ha_core::spi::Txn { <ha_core::spi::Txn>::held(a0, a1) }
fn _1491(a0: ha_core::spi::Txn, a1: ha_core::spi::Operation) -> ha_core::spi::Txn { <ha_core::spi::Txn>::operation(a0, a1) }
fn _1492(a0: ha_core::spi::Txn, a1: ha_core::spi::Key, a2: impl Into<Bytes>, a3: ha_core::spi::Naming) -> ha_core::spi::Txn { <ha_core::spi::Txn>::create_owned(a0, a1, a2, a3) }
fn _1493(a0: ha_core::spi::Txn, a1: ha_core::spi::Key, a2: impl Into<Bytes>, a3: ha_core::spi::Naming) -> ha_core::spi::Txn { <ha_core::spi::Txn>::create_persistent(a0, a1, a2, a3) }
fn _1494(a0: ha_core::spi::Txn, a1: ha_core::spi::Key, a2: impl Into<Bytes>) -> ha_core::spi::Txn { <ha_core::spi::Txn>::create(a0, a1, a2) }
fn _1495(a0: ha_core::spi::Txn, a1: ha_core::spi::Stamp, a2: impl Into<Bytes>) -> ha_core::spi::Txn { <ha_core::spi::Txn>::update(a0, a1, a2) }
fn _1496(a0: ha_core::spi::Txn, a1: ha_core::spi::Stamp) -> ha_core::spi::Txn { <ha_core::spi::Txn>::delete(a0, a1) }
fn _1497(a0: ha_core::spi::Txn, a1: ha_core::spi::Collection, a2: ha_core::spi::Page) -> ha_core::spi::Txn { <ha_core::spi::Txn>::read_back(a0, a1, a2) }
fn _1498(a0: ha_core::spi::Txn) -> ha_core::spi::Txn { <ha_core::spi::Txn>::granting(a0) }
fn _1499(a0: ha_core::spi::Txn, a1: ha_core::spi::Lineage) -> ha_core::spi::Txn { <ha_core::spi::Txn>::asked_in(a0, a1) }
fn _1500(a0: &ha_core::spi::Txn) -> Option<u64> { <ha_core::spi::Txn>::history(a0) }
fn _1501(a0: ha_core::spi::Txn, a1: ha_core::spi::Take) -> ha_core::spi::Txn { <ha_core::spi::Txn>::take(a0, a1) }
fn _1502(a0: &ha_core::spi::Txn) -> &[ha_core::spi::Guard] { <ha_core::spi::Txn>::guards(a0) }
fn _1503(a0: &ha_core::spi::Txn) -> &[ha_core::spi::Operation] { <ha_core::spi::Txn>::operations(a0) }
fn _1504(a0: &ha_core::spi::Txn) -> &[ha_core::spi::ReadBack] { <ha_core::spi::Txn>::reads(a0) }
fn _1505(a0: &ha_core::spi::Txn) -> Option<&ha_core::spi::Take> { <ha_core::spi::Txn>::choice(a0) }
fn _1506(a0: &ha_core::spi::Txn) -> bool { <ha_core::spi::Txn>::is_granting(a0) }
fn _1507(a0: &ha_core::spi::Txn) -> bool { <ha_core::spi::Txn>::writes_persistent(a0) }
fn _1508() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::Txn>(); }

// ha_core::spi::Visible
fn _1509<T>(a: &ha_core::spi::Visible<T>) { let _: &T = &a.0; }
fn _1510<T: Clone>() { fn is<X: Clone + ?Sized>() {} is::<ha_core::spi::Visible<T>>(); }
fn _1511<T: Copy>() { fn is<X: Copy + ?Sized>() {} is::<ha_core::spi::Visible<T>>(); }
fn _1512<T: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::spi::Visible<T>>(); }
fn _1513<T: Display>() { fn is<X: Display + ?Sized>() {} is::<ha_core::spi::Visible<T>>(); }
fn _1514<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::spi::Visible<T>>(); }
fn _1515<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::spi::Visible<T>>(); }

// ha_core::spi::Wanted
fn _1516(a: &ha_core::spi::Wanted) { let _: &ha_core::spi::Collection = &a.ready; }
fn _1517(a: &ha_core::spi::Wanted) { let _: &ha_core::spi::Collection = &a.later; }
fn _1518(a: &ha_core::spi::Wanted) { let _: &ha_core::spi::Collection = &a.items; }
fn _1519(a: &ha_core::spi::Wanted) { let _: &usize = &a.items_max; }
fn _1520(a: &ha_core::spi::Wanted) { let _: &usize = &a.operations_max; }
fn _1521(a: &ha_core::spi::Wanted) { let _: &usize = &a.bytes_max; }
fn _1522(a: &ha_core::spi::Wanted) { let _: &u64 = &a.now; }
fn _1523(a: &ha_core::spi::Wanted) { let _: &ha_core::spi::Stamp = &a.entry; }
fn _1524(a: &ha_core::spi::Wanted) { let _: &Option<Bytes> = &a.announcement; }
fn _1525(a: &ha_core::spi::Wanted) { let _: &ha_core::spi::Key = &a.tally; }
fn _1526(a: &ha_core::spi::Wanted) { let _: &Option<ha_core::spi::Stamp> = &a.tally_stamp; }
fn _1527(a: &ha_core::spi::Wanted) { let _: &[i64; 4] = &a.counts; }
fn _1528() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::spi::Wanted>(); }
fn _1529(a: &ha_core::spi::Wanted) { let _: &bool = &a.takes_suspect; }
fn _1530(a: &ha_core::spi::Wanted) { let _: &bool = &a.is_sorted; }
fn _1531() { let _: usize = <ha_core::spi::Wanted>::LATER_LISTS; }
fn _1532(a: &ha_core::spi::Wanted) { let _: &bool = &a.is_tally_changed; }

// ha_core::spi::WatchEvent
fn _1533(a: &ha_core::spi::WatchEvent) -> bool { matches!(a, ha_core::spi::WatchEvent::Snapshot { entries: _, revision: _, lineage: _, .. }) }
fn _1534(a: &ha_core::spi::WatchEvent) -> bool { matches!(a, ha_core::spi::WatchEvent::Changed { changes: _, revision: _, lineage: _, .. }) }
fn _1535(a: &ha_core::spi::WatchEvent) -> bool { matches!(a, ha_core::spi::WatchEvent::Interrupted { .. }) }
fn _1536(a: &ha_core::spi::WatchEvent) -> bool { matches!(a, ha_core::spi::WatchEvent::Discontinuity { 0: _, .. }) }
fn _1537() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::WatchEvent>(); }

// ha_core::spi::WatchStream
fn _1538(a0: impl Stream<Item = ha_core::spi::WatchEvent> + Send + 'static) -> ha_core::spi::WatchStream { <ha_core::spi::WatchStream>::new(a0) }
fn _1539(a0: &mut ha_core::spi::WatchStream) -> impl Future<Output = Option<ha_core::spi::WatchEvent>> + Send { <ha_core::spi::WatchStream>::next(a0) }
fn _1540() { fn is<X: Debug + Send + Stream + ?Sized>() {} is::<ha_core::spi::WatchStream>(); }

// ha_core::spi::WatchTarget
fn _1541(a: &ha_core::spi::WatchTarget) -> bool { matches!(a, ha_core::spi::WatchTarget::Entry { 0: _, .. }) }
fn _1542(a: &ha_core::spi::WatchTarget) -> bool { matches!(a, ha_core::spi::WatchTarget::Touches { 0: _, .. }) }
fn _1543(a: &ha_core::spi::WatchTarget) -> bool { matches!(a, ha_core::spi::WatchTarget::Collection { 0: _, .. }) }
fn _1544() { fn is<X: Clone + Debug + Eq + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_core::spi::WatchTarget>(); }

// ha_core::steer::Action
fn _1545(a: &ha_core::steer::Action) -> bool { matches!(a, ha_core::steer::Action::HandOver { 0: _, .. }) }
fn _1546(a: &ha_core::steer::Action) -> bool { matches!(a, ha_core::steer::Action::LetGo { .. }) }
fn _1547(a: &ha_core::steer::Action) -> bool { matches!(a, ha_core::steer::Action::Drain { .. }) }
fn _1548(a: &ha_core::steer::Action) -> bool { matches!(a, ha_core::steer::Action::Pause { .. }) }
fn _1549(a: &ha_core::steer::Action) -> bool { matches!(a, ha_core::steer::Action::Confirm { .. }) }
fn _1550() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::steer::Action>(); }
fn _1551<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::steer::Action>(); }

// ha_core::steer::Answer
fn _1552(a: &ha_core::steer::Answer) -> bool { matches!(a, ha_core::steer::Answer::Done { .. }) }
fn _1553(a: &ha_core::steer::Answer) -> bool { matches!(a, ha_core::steer::Answer::Refused { 0: _, .. }) }
fn _1554(a: &ha_core::steer::Answer) -> bool { matches!(a, ha_core::steer::Answer::Unknown { 0: _, .. }) }
fn _1555() { fn is<X: Clone + Debug + Display + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::steer::Answer>(); }
use ha_core::steer::Command as _1556;

// ha_core::steer::Steering
fn _1557(a0: ha_core::steer::Steering, a1: Duration) -> ha_core::steer::Steering { <ha_core::steer::Steering>::timeout(a0, a1) }
fn _1558(a0: ha_core::steer::Steering) -> ha_core::steer::Steering { <ha_core::steer::Steering>::even_if_absent(a0) }
fn _1559(a0: &ha_core::steer::Steering, a1: &str, a2: Option<&str>) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::hand_over(a0, a1, a2) }
fn _1560(a0: &ha_core::steer::Steering, a1: ha_core::inspect::Kind, a2: &str, a3: ha_core::Token) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::let_go(a0, a1, a2, a3) }
fn _1561(a0: &ha_core::steer::Steering, a1: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::drain(a0, a1) }
fn _1562(a0: &ha_core::steer::Steering, a1: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::undrain(a0, a1) }
fn _1563(a0: &ha_core::steer::Steering, a1: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::pause(a0, a1) }
fn _1564(a0: &ha_core::steer::Steering, a1: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::resume(a0, a1) }
fn _1565(a0: &ha_core::steer::Steering, a1: &str, a2: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::end_dead_node(a0, a1, a2) }
fn _1566() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::steer::Steering>(); }
fn _1567(a0: &ha_core::steer::Steering, a1: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::run_job(a0, a1) }
fn _1568(a0: &ha_core::steer::Steering, a1: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::pause_job(a0, a1) }
fn _1569(a0: &ha_core::steer::Steering, a1: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::resume_job(a0, a1) }
fn _1570(a0: &ha_core::steer::Steering, a1: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::delete_job(a0, a1) }
fn _1571(a0: &ha_core::steer::Steering, a1: &str) -> impl Future<Output = Result<ha_core::steer::Answer, ha_core::Error>> + Send { <ha_core::steer::Steering>::delete_partitions(a0, a1) }

// ha_core::steer::Wish
fn _1572(a: &ha_core::steer::Wish) { let _: &ha_core::steer::Action = &a.action; }
fn _1573(a: &ha_core::steer::Wish) { let _: &ha_core::inspect::Kind = &a.kind; }
fn _1574(a: &ha_core::steer::Wish) { let _: &String = &a.name; }
fn _1575(a: &ha_core::steer::Wish) { let _: &Option<String> = &a.of; }
fn _1576(a: &ha_core::steer::Wish) { let _: &String = &a.by; }
fn _1577(a: &ha_core::steer::Wish) { let _: &ha_core::Timestamp = &a.since; }
fn _1578() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::steer::Wish>(); }
fn _1579<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::steer::Wish>(); }

// ha_core::store::Document
fn _1580<T>(a0: &ha_core::store::Document<T>) -> &T { <ha_core::store::Document<T>>::value(a0) }
fn _1581<T>(a0: ha_core::store::Document<T>) -> T { <ha_core::store::Document<T>>::into_value(a0) }
fn _1582<T>(a0: &ha_core::store::Document<T>) -> &ha_core::spi::Stamp { <ha_core::store::Document<T>>::stamp(a0) }
fn _1583<T: Clone>() { fn is<X: Clone + ?Sized>() {} is::<ha_core::store::Document<T>>(); }
fn _1584<T: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::store::Document<T>>(); }
fn _1585<T: Eq>() { fn is<X: Eq + ?Sized>() {} is::<ha_core::store::Document<T>>(); }
fn _1586<T: PartialEq>() { fn is<X: PartialEq + ?Sized>() {} is::<ha_core::store::Document<T>>(); }
fn _1587<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::store::Document<T>>(); }
fn _1588<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::store::Document<T>>(); }

// ha_core::store::Documents
fn _1589<T>(a0: &ha_core::store::Documents<T>) -> &ha_core::store::Entries { <ha_core::store::Documents<T>>::entries(a0) }
async fn _1590<T: DeserializeOwned>(a0: &ha_core::store::Documents<T>, a1: &str) -> Result<Option<ha_core::store::Document<T>>, ha_core::Error> { <ha_core::store::Documents<T>>::get(a0, a1).await }
fn _1591<T: DeserializeOwned>(a0: &ha_core::store::Documents<T>, a1: &ha_core::spi::Entry) -> Result<ha_core::store::Document<T>, ha_core::Error> { <ha_core::store::Documents<T>>::decode(a0, a1) }
fn _1592<T: Serialize>(a0: &ha_core::store::Documents<T>, a1: &T) -> Result<Bytes, ha_core::Error> { <ha_core::store::Documents<T>>::encode(a0, a1) }
async fn _1593<T: Serialize>(a0: &ha_core::store::Documents<T>, a1: &str, a2: &T) -> Result<ha_core::store::Written, ha_core::Error> { <ha_core::store::Documents<T>>::create(a0, a1, a2).await }
async fn _1594<T: Serialize>(a0: &ha_core::store::Documents<T>, a1: &ha_core::spi::Stamp, a2: &T) -> Result<ha_core::store::Written, ha_core::Error> { <ha_core::store::Documents<T>>::update(a0, a1, a2).await }
async fn _1595<T: Serialize + DeserializeOwned>(a0: &ha_core::store::Documents<T>, a1: &str, a2: impl FnMut(Option<T>) -> T) -> Result<ha_core::store::Document<T>, ha_core::Error> { <ha_core::store::Documents<T>>::modify(a0, a1, a2).await }
fn _1596<T>() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::store::Documents<T>>(); }
fn _1597<T: DeserializeOwned>(a0: &ha_core::store::Documents<T>, a1: &str) -> Result<ha_core::store::Follow<T>, ha_core::Error> { <ha_core::store::Documents<T>>::follow(a0, a1) }

// ha_core::store::Entries
fn _1598(a0: &ha_core::store::Entries) -> &ha_core::spi::Collection { <ha_core::store::Entries>::collection(a0) }
fn _1599(a0: &ha_core::store::Entries) -> &ha_core::store::Store { <ha_core::store::Entries>::store(a0) }
fn _1600(a0: &ha_core::store::Entries, a1: &str) -> Result<ha_core::spi::Key, ha_core::Error> { <ha_core::store::Entries>::key(a0, a1) }
fn _1601(a0: &ha_core::store::Entries, a1: &str) -> impl Future<Output = Result<Option<ha_core::spi::Entry>, ha_core::Error>> + Send { <ha_core::store::Entries>::get(a0, a1) }
fn _1602(a0: &ha_core::store::Entries, a1: ha_core::spi::Page) -> impl Future<Output = Result<ha_core::spi::Listing, ha_core::Error>> + Send { <ha_core::store::Entries>::list(a0, a1) }
async fn _1603(a0: &ha_core::store::Entries, a1: &str, a2: impl Into<Bytes>) -> Result<ha_core::store::Written, ha_core::Error> { <ha_core::store::Entries>::create(a0, a1, a2).await }
async fn _1604(a0: &ha_core::store::Entries, a1: &ha_core::spi::Stamp, a2: impl Into<Bytes>) -> Result<ha_core::store::Written, ha_core::Error> { <ha_core::store::Entries>::update(a0, a1, a2).await }
fn _1605(a0: &ha_core::store::Entries, a1: &ha_core::spi::Stamp) -> impl Future<Output = Result<ha_core::store::Written<()>, ha_core::Error>> + Send { <ha_core::store::Entries>::delete(a0, a1) }
fn _1606(a0: &ha_core::store::Entries) -> ha_core::store::Watch { <ha_core::store::Entries>::watch(a0) }
fn _1607(a0: &ha_core::store::Entries, a1: &str) -> Result<ha_core::store::Watch, ha_core::Error> { <ha_core::store::Entries>::watch_entry(a0, a1) }
fn _1608() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::store::Entries>(); }
use ha_core::store::Entry as _1609;

// ha_core::store::Follow
async fn _1610<T: DeserializeOwned>(a0: &mut ha_core::store::Follow<T>) -> Option<Result<Option<T>, ha_core::Error>> { <ha_core::store::Follow<T>>::next(a0).await }
fn _1611<T>() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::store::Follow<T>>(); }
fn _1612<T: DeserializeOwned>() { fn is<X: Stream + ?Sized>() {} is::<ha_core::store::Follow<T>>(); }
use ha_core::store::Outcome as _1613;
use ha_core::store::Page as _1614;
use ha_core::store::Stamp as _1615;

// ha_core::store::Store
fn _1616(a0: &ha_core::store::Store, a1: &str) -> Result<ha_core::store::Entries, ha_core::Error> { <ha_core::store::Store>::collection(a0, a1) }
fn _1617<T>(a0: &ha_core::store::Store, a1: &str) -> Result<ha_core::store::Documents<T>, ha_core::Error> { <ha_core::store::Store>::documents(a0, a1) }
fn _1618(a0: &ha_core::store::Store, a1: ha_core::spi::Txn) -> impl Future<Output = Result<ha_core::spi::Outcome, ha_core::Error>> + Send { <ha_core::store::Store>::commit(a0, a1) }
fn _1619() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::store::Store>(); }
use ha_core::store::Txn as _1620;

// ha_core::store::Watch
fn _1621(a0: &mut ha_core::store::Watch) -> impl Future<Output = Option<ha_core::spi::WatchEvent>> + Send { <ha_core::store::Watch>::next(a0) }
fn _1622() { fn is<X: Debug + Send + Stream + Sync + ?Sized>() {} is::<ha_core::store::Watch>(); }

// ha_core::store::Written
fn _1623<T>(a: &ha_core::store::Written<T>) -> bool { matches!(a, ha_core::store::Written::Done { 0: _, .. }) }
fn _1624<T>(a: &ha_core::store::Written<T>) -> bool { matches!(a, ha_core::store::Written::Conflict { .. }) }
fn _1625<T>(a0: ha_core::store::Written<T>) -> Option<T> { <ha_core::store::Written<T>>::done(a0) }
fn _1626<T>(a0: &ha_core::store::Written<T>) -> bool { <ha_core::store::Written<T>>::is_done(a0) }
fn _1627<T: Clone>() { fn is<X: Clone + ?Sized>() {} is::<ha_core::store::Written<T>>(); }
fn _1628<T: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::store::Written<T>>(); }
fn _1629<T: Eq>() { fn is<X: Eq + ?Sized>() {} is::<ha_core::store::Written<T>>(); }
fn _1630<T: PartialEq>() { fn is<X: PartialEq + ?Sized>() {} is::<ha_core::store::Written<T>>(); }
fn _1631<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::store::Written<T>>(); }
fn _1632<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::store::Written<T>>(); }

// ha_core::tls::IS_AVAILABLE
fn _1633() { let _: bool = ha_core::tls::IS_AVAILABLE; }

// ha_core::tls::TlsClient
fn _1634(a0: ha_core::tls::TlsClient, a1: Option<String>) -> ha_core::tls::TlsClient { <ha_core::tls::TlsClient>::domain(a0, a1) }
fn _1635(a0: ha_core::tls::TlsClient, a1: &[u8]) -> ha_core::tls::TlsClient { <ha_core::tls::TlsClient>::protocol(a0, a1) }
fn _1636(a0: &ha_core::tls::TlsClient, a1: &str, a2: TcpStream) -> impl Future<Output = io::Result<ha_core::tls::TlsStream>> + Send { <ha_core::tls::TlsClient>::connect(a0, a1, a2) }
fn _1637() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::tls::TlsClient>(); }

// ha_core::tls::TlsFiles
fn _1638(a: &ha_core::tls::TlsFiles) { let _: &Option<PathBuf> = &a.ca; }
fn _1639(a: &ha_core::tls::TlsFiles) { let _: &Option<PathBuf> = &a.certificate; }
fn _1640(a: &ha_core::tls::TlsFiles) { let _: &Option<PathBuf> = &a.key; }
fn _1641(a0: Option<PathBuf>, a1: Option<PathBuf>, a2: Option<PathBuf>) -> ha_core::tls::TlsFiles { <ha_core::tls::TlsFiles>::new(a0, a1, a2) }
fn _1642(a0: &ha_core::tls::TlsFiles, a1: &'static str) -> Result<ha_core::tls::TlsClient, ha_core::Error> { <ha_core::tls::TlsFiles>::load(a0, a1) }
fn _1643() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::tls::TlsFiles>(); }
fn _1644(a0: &ha_core::tls::TlsFiles, a1: &'static str, a2: ha_core::tls::Verification) -> Result<ha_core::tls::TlsClient, ha_core::Error> { <ha_core::tls::TlsFiles>::load_with(a0, a1, a2) }

// ha_core::tls::TlsStream
fn _1645() { fn is<X: AsyncRead + AsyncWrite + Debug + Send + Sync + ?Sized>() {} is::<ha_core::tls::TlsStream>(); }
fn _1646(a0: &ha_core::tls::TlsStream) -> Option<&[u8]> { <ha_core::tls::TlsStream>::server_certificate(a0) }

// ha_core::tls::Verification
fn _1647(a: &ha_core::tls::Verification) -> bool { matches!(a, ha_core::tls::Verification::Full { .. }) }
fn _1648(a: &ha_core::tls::Verification) -> bool { matches!(a, ha_core::tls::Verification::Authority { .. }) }
fn _1649(a: &ha_core::tls::Verification) -> bool { matches!(a, ha_core::tls::Verification::Nothing { .. }) }
fn _1650() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::tls::Verification>(); }

// ha_core::work_set::Added
fn _1651(a: &ha_core::work_set::Added) -> bool { matches!(a, ha_core::work_set::Added::New { .. }) }
fn _1652(a: &ha_core::work_set::Added) -> bool { matches!(a, ha_core::work_set::Added::Known { 0: _, .. }) }
fn _1653(a0: &ha_core::work_set::Added) -> bool { <ha_core::work_set::Added>::is_new(a0) }
fn _1654() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Added>(); }

// ha_core::work_set::Attempt
fn _1655<T>(a0: &ha_core::work_set::Attempt<T>) -> &str { <ha_core::work_set::Attempt<T>>::id(a0) }
fn _1656<T>(a0: &ha_core::work_set::Attempt<T>) -> &T { <ha_core::work_set::Attempt<T>>::item(a0) }
fn _1657<T>(a0: ha_core::work_set::Attempt<T>) -> T { <ha_core::work_set::Attempt<T>>::into_item(a0) }
fn _1658<T>(a0: &ha_core::work_set::Attempt<T>) -> ha_core::work_set::Headers { <ha_core::work_set::Attempt<T>>::headers(a0) }
fn _1659<T>(a0: &ha_core::work_set::Attempt<T>) -> u32 { <ha_core::work_set::Attempt<T>>::number(a0) }
fn _1660<T>(a0: &ha_core::work_set::Attempt<T>) -> u32 { <ha_core::work_set::Attempt<T>>::failures(a0) }
fn _1661<T>(a0: &ha_core::work_set::Attempt<T>) -> u32 { <ha_core::work_set::Attempt<T>>::abandonments(a0) }
fn _1662<T>(a0: &ha_core::work_set::Attempt<T>) -> &Span { <ha_core::work_set::Attempt<T>>::span(a0) }
fn _1663<T>(a0: &ha_core::work_set::Attempt<T>) -> ha_core::Grant { <ha_core::work_set::Attempt<T>>::grant(a0) }
fn _1664<T>(a0: &ha_core::work_set::Attempt<T>, a1: Duration) -> impl Future<Output = Result<ha_core::work_set::Settled, ha_core::Error>> + Send { <ha_core::work_set::Attempt<T>>::extend(a0, a1) }
fn _1665<T: Clone>() { fn is<X: Clone + ?Sized>() {} is::<ha_core::work_set::Attempt<T>>(); }
fn _1666<T>() { fn is<X: Debug + Deref + ?Sized>() {} is::<ha_core::work_set::Attempt<T>>(); }
fn _1667<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::work_set::Attempt<T>>(); }
fn _1668<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::work_set::Attempt<T>>(); }
fn _1669<T>(a0: &ha_core::work_set::Attempt<T>, a1: impl IntoIterator<Item = ha_core::work_set::Item<T>>) -> Result<(), ha_core::Error> where T: Serialize { <ha_core::work_set::Attempt<T>>::add_on_completion(a0, a1) }

// ha_core::work_set::AttemptEnd
fn _1670(a: &ha_core::work_set::AttemptEnd) -> bool { matches!(a, ha_core::work_set::AttemptEnd::Failed { .. }) }
fn _1671(a: &ha_core::work_set::AttemptEnd) -> bool { matches!(a, ha_core::work_set::AttemptEnd::Postponed { .. }) }
fn _1672(a: &ha_core::work_set::AttemptEnd) -> bool { matches!(a, ha_core::work_set::AttemptEnd::Abandoned { .. }) }
fn _1673(a: &ha_core::work_set::AttemptEnd) -> bool { matches!(a, ha_core::work_set::AttemptEnd::Unknown { .. }) }
fn _1674() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::work_set::AttemptEnd>(); }
fn _1675<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::work_set::AttemptEnd>(); }

// ha_core::work_set::Cancelled
fn _1676(a: &ha_core::work_set::Cancelled) -> bool { matches!(a, ha_core::work_set::Cancelled::WhileWaiting { .. }) }
fn _1677(a: &ha_core::work_set::Cancelled) -> bool { matches!(a, ha_core::work_set::Cancelled::WhileRunning { .. }) }
fn _1678(a: &ha_core::work_set::Cancelled) -> bool { matches!(a, ha_core::work_set::Cancelled::TooLate { 0: _, .. }) }
fn _1679(a: &ha_core::work_set::Cancelled) -> bool { matches!(a, ha_core::work_set::Cancelled::NoSuchItem { .. }) }
fn _1680(a0: &ha_core::work_set::Cancelled) -> bool { <ha_core::work_set::Cancelled>::is_applied(a0) }
fn _1681() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Cancelled>(); }

// ha_core::work_set::Claim
fn _1682<T>(a0: &ha_core::work_set::Claim<T>) -> &str { <ha_core::work_set::Claim<T>>::id(a0) }
fn _1683<T>(a0: &ha_core::work_set::Claim<T>) -> &T { <ha_core::work_set::Claim<T>>::item(a0) }
fn _1684<T>(a0: &ha_core::work_set::Claim<T>) -> u32 { <ha_core::work_set::Claim<T>>::attempt(a0) }
fn _1685<T>(a0: &ha_core::work_set::Claim<T>) -> u32 { <ha_core::work_set::Claim<T>>::failures(a0) }
fn _1686<T>(a0: &ha_core::work_set::Claim<T>) -> u32 { <ha_core::work_set::Claim<T>>::abandonments(a0) }
fn _1687<T>(a0: &ha_core::work_set::Claim<T>) -> ha_core::Grant { <ha_core::work_set::Claim<T>>::grant(a0) }
async fn _1688<T, R: Serialize + ?Sized>(a0: &ha_core::work_set::Claim<T>, a1: &R) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::Claim<T>>::complete(a0, a1).await }
async fn _1689<T>(a0: ha_core::work_set::Claim<T>, a1: impl Display) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::Claim<T>>::fail(a0, a1).await }
async fn _1690<T>(a0: ha_core::work_set::Claim<T>, a1: impl Display) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::Claim<T>>::bury(a0, a1).await }
async fn _1691<T>(a0: ha_core::work_set::Claim<T>) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::Claim<T>>::release(a0).await }
async fn _1692<T>(a0: &ha_core::work_set::Claim<T>, a1: Duration) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::Claim<T>>::extend(a0, a1).await }
fn _1693<T>() { fn is<X: Debug + Deref + ?Sized>() {} is::<ha_core::work_set::Claim<T>>(); }
fn _1694<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::work_set::Claim<T>>(); }
fn _1695<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::work_set::Claim<T>>(); }
fn _1696<T>(a0: &ha_core::work_set::Claim<T>) -> ha_core::work_set::Headers { <ha_core::work_set::Claim<T>>::headers(a0) }
async fn _1697<T>(a0: ha_core::work_set::Claim<T>, a1: Duration, a2: impl Display) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::Claim<T>>::retry_after(a0, a1, a2).await }
async fn _1698<T, R: Serialize + ?Sized>(a0: &ha_core::work_set::Claim<T>, a1: &R, a2: impl IntoIterator<Item = ha_core::work_set::Item<T>>) -> Result<ha_core::work_set::Settled, ha_core::Error> where T: Serialize { <ha_core::work_set::Claim<T>>::complete_and_add(a0, a1, a2).await }

// ha_core::work_set::Claims
async fn _1699<T: DeserializeOwned>(a0: &mut ha_core::work_set::Claims<T>) -> Result<ha_core::work_set::InFlight<T>, ha_core::Error> { <ha_core::work_set::Claims<T>>::next(a0).await }
fn _1700<T>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::work_set::Claims<T>>(); }
fn _1701<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::work_set::Claims<T>>(); }
fn _1702<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::work_set::Claims<T>>(); }
fn _1703<T: DeserializeOwned>(a0: ha_core::work_set::Claims<T>) -> impl Stream<Item = Result<ha_core::work_set::InFlight<T>, ha_core::Error>> { <ha_core::work_set::Claims<T>>::into_stream(a0) }
fn _1704<T: DeserializeOwned>() { fn is<X: Stream + ?Sized>() {} is::<ha_core::work_set::Claims<T>>(); }

// ha_core::work_set::DeadLetterFilter
fn _1705() -> ha_core::work_set::DeadLetterFilter { <ha_core::work_set::DeadLetterFilter>::new() }
fn _1706(a0: ha_core::work_set::DeadLetterFilter, a1: &str) -> ha_core::work_set::DeadLetterFilter { <ha_core::work_set::DeadLetterFilter>::reason(a0, a1) }
fn _1707(a0: ha_core::work_set::DeadLetterFilter, a1: &str) -> ha_core::work_set::DeadLetterFilter { <ha_core::work_set::DeadLetterFilter>::reason_contains(a0, a1) }
fn _1708(a0: ha_core::work_set::DeadLetterFilter, a1: Duration) -> ha_core::work_set::DeadLetterFilter { <ha_core::work_set::DeadLetterFilter>::older_than(a0, a1) }
fn _1709(a0: ha_core::work_set::DeadLetterFilter, a1: Duration) -> ha_core::work_set::DeadLetterFilter { <ha_core::work_set::DeadLetterFilter>::newer_than(a0, a1) }
fn _1710(a0: ha_core::work_set::DeadLetterFilter, a1: impl IntoIterator<Item = impl Into<String>>) -> ha_core::work_set::DeadLetterFilter { <ha_core::work_set::DeadLetterFilter>::ids(a0, a1) }
fn _1711() { fn is<X: Clone + Debug + Default + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::DeadLetterFilter>(); }
use ha_core::work_set::Failure as _1712;

// ha_core::work_set::Failure
fn _1713(a0: impl Display) -> ha_core::work_set::Failure { <ha_core::work_set::Failure>::permanent(a0) }
fn _1714(a0: Duration, a1: impl Display) -> ha_core::work_set::Failure { <ha_core::work_set::Failure>::retry_after(a0, a1) }
fn _1715(a0: SystemTime, a1: impl Display) -> ha_core::work_set::Failure { <ha_core::work_set::Failure>::retry_at(a0, a1) }
fn _1716(a0: &ha_core::work_set::Failure) -> &str { <ha_core::work_set::Failure>::reason(a0) }
fn _1717() { fn is<X: From<ha_core::work_set::Failure> + ?Sized>() {} is::<Box<dyn StdError + Send + Sync>>(); }
fn _1718() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Failure>(); }
fn _1719<E: Display>() { fn is<E, X: From<E> + ?Sized>() {} is::<E, ha_core::work_set::Failure>(); }
use ha_core::work_set::Headers as _1720;

// ha_core::work_set::InFlight
fn _1721<T>(a0: ha_core::work_set::InFlight<T>) -> ha_core::work_set::Claim<T> { <ha_core::work_set::InFlight<T>>::into_claim(a0) }
fn _1722<T: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::work_set::InFlight<T>>(); }
fn _1723<T>() { fn is<X: Deref + ?Sized>() {} is::<ha_core::work_set::InFlight<T>>(); }
fn _1724<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::work_set::InFlight<T>>(); }
fn _1725<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::work_set::InFlight<T>>(); }
async fn _1726<T>(a0: ha_core::work_set::InFlight<T>, a1: impl Display) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::InFlight<T>>::fail(a0, a1).await }
async fn _1727<T>(a0: ha_core::work_set::InFlight<T>, a1: impl Display) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::InFlight<T>>::bury(a0, a1).await }
async fn _1728<T>(a0: ha_core::work_set::InFlight<T>, a1: Duration, a2: impl Display) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::InFlight<T>>::retry_after(a0, a1, a2).await }
async fn _1729<T>(a0: ha_core::work_set::InFlight<T>) -> Result<ha_core::work_set::Settled, ha_core::Error> { <ha_core::work_set::InFlight<T>>::release(a0).await }

// ha_core::work_set::Item
fn _1730<T>(a0: impl Into<String>, a1: T) -> ha_core::work_set::Item<T> { <ha_core::work_set::Item<T>>::new(a0, a1) }
fn _1731<T>(a0: ha_core::work_set::Item<T>, a1: i8) -> ha_core::work_set::Item<T> { <ha_core::work_set::Item<T>>::priority(a0, a1) }
fn _1732<T>(a0: ha_core::work_set::Item<T>, a1: Duration) -> ha_core::work_set::Item<T> { <ha_core::work_set::Item<T>>::after(a0, a1) }
fn _1733<T>(a0: ha_core::work_set::Item<T>, a1: SystemTime) -> ha_core::work_set::Item<T> { <ha_core::work_set::Item<T>>::not_before(a0, a1) }
fn _1734<T: Clone>() { fn is<X: Clone + ?Sized>() {} is::<ha_core::work_set::Item<T>>(); }
fn _1735<T: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_core::work_set::Item<T>>(); }
fn _1736<T>() where T: Send { fn is<X: Send + ?Sized>() {} is::<ha_core::work_set::Item<T>>(); }
fn _1737<T>() where T: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_core::work_set::Item<T>>(); }
fn _1738<T>(a0: ha_core::work_set::Item<T>, a1: impl Into<String>, a2: impl Into<String>) -> ha_core::work_set::Item<T> { <ha_core::work_set::Item<T>>::header(a0, a1, a2) }
fn _1739<T>(a0: ha_core::work_set::Item<T>, a1: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>) -> ha_core::work_set::Item<T> { <ha_core::work_set::Item<T>>::headers(a0, a1) }

// ha_core::work_set::PastAttempt
fn _1740(a: &ha_core::work_set::PastAttempt) { let _: &u32 = &a.number; }
fn _1741(a: &ha_core::work_set::PastAttempt) { let _: &ha_core::Timestamp = &a.time; }
fn _1742(a: &ha_core::work_set::PastAttempt) { let _: &Option<String> = &a.node; }
fn _1743(a: &ha_core::work_set::PastAttempt) { let _: &String = &a.session; }
fn _1744(a: &ha_core::work_set::PastAttempt) { let _: &ha_core::work_set::AttemptEnd = &a.end; }
fn _1745(a: &ha_core::work_set::PastAttempt) { let _: &String = &a.reason; }
fn _1746() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::work_set::PastAttempt>(); }
fn _1747<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::work_set::PastAttempt>(); }

// ha_core::work_set::Postponed
fn _1748(a: &ha_core::work_set::Postponed) -> bool { matches!(a, ha_core::work_set::Postponed::Applied { .. }) }
fn _1749(a: &ha_core::work_set::Postponed) -> bool { matches!(a, ha_core::work_set::Postponed::TooLate { 0: _, .. }) }
fn _1750(a: &ha_core::work_set::Postponed) -> bool { matches!(a, ha_core::work_set::Postponed::NoSuchItem { .. }) }
fn _1751(a0: &ha_core::work_set::Postponed) -> bool { <ha_core::work_set::Postponed>::is_applied(a0) }
fn _1752() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Postponed>(); }

// ha_core::work_set::Recorded
fn _1753<R: DeserializeOwned>(a0: &ha_core::work_set::Recorded) -> Result<R, ha_core::Error> { <ha_core::work_set::Recorded>::decode(a0) }
fn _1754(a0: &ha_core::work_set::Recorded) -> &Bytes { <ha_core::work_set::Recorded>::json(a0) }
fn _1755() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Recorded>(); }

// ha_core::work_set::Replaced
fn _1756(a: &ha_core::work_set::Replaced) -> bool { matches!(a, ha_core::work_set::Replaced::Added { .. }) }
fn _1757(a: &ha_core::work_set::Replaced) -> bool { matches!(a, ha_core::work_set::Replaced::Waiting { .. }) }
fn _1758(a: &ha_core::work_set::Replaced) -> bool { matches!(a, ha_core::work_set::Replaced::Ended { 0: _, .. }) }
fn _1759(a: &ha_core::work_set::Replaced) -> bool { matches!(a, ha_core::work_set::Replaced::Running { .. }) }
fn _1760(a0: &ha_core::work_set::Replaced) -> bool { <ha_core::work_set::Replaced>::is_applied(a0) }
fn _1761() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Replaced>(); }

// ha_core::work_set::Retention
fn _1762(a: &ha_core::work_set::Retention) { let _: &Duration = &a.time; }
fn _1763(a: &ha_core::work_set::Retention) { let _: &u64 = &a.count; }
fn _1764(a0: ha_core::work_set::Retention, a1: Duration) -> ha_core::work_set::Retention { <ha_core::work_set::Retention>::time(a0, a1) }
fn _1765(a0: ha_core::work_set::Retention, a1: u64) -> ha_core::work_set::Retention { <ha_core::work_set::Retention>::count(a0, a1) }
fn _1766() { fn is<X: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Retention>(); }

// ha_core::work_set::Retry
fn _1767(a: &ha_core::work_set::Retry) { let _: &u32 = &a.max_failures; }
fn _1768(a: &ha_core::work_set::Retry) { let _: &u32 = &a.max_abandons; }
fn _1769(a: &ha_core::work_set::Retry) { let _: &Duration = &a.backoff; }
fn _1770(a: &ha_core::work_set::Retry) { let _: &Duration = &a.backoff_max; }
fn _1771(a0: ha_core::work_set::Retry, a1: u32) -> ha_core::work_set::Retry { <ha_core::work_set::Retry>::max_failures(a0, a1) }
fn _1772(a0: ha_core::work_set::Retry, a1: u32) -> ha_core::work_set::Retry { <ha_core::work_set::Retry>::max_abandons(a0, a1) }
fn _1773(a0: ha_core::work_set::Retry, a1: Duration) -> ha_core::work_set::Retry { <ha_core::work_set::Retry>::backoff(a0, a1) }
fn _1774(a0: ha_core::work_set::Retry, a1: Duration) -> ha_core::work_set::Retry { <ha_core::work_set::Retry>::backoff_max(a0, a1) }
fn _1775() { fn is<X: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Retry>(); }

// ha_core::work_set::Seen
fn _1776<T>(a0: &ha_core::work_set::Seen<T>) -> &str { <ha_core::work_set::Seen<T>>::id(a0) }
fn _1777<T>(a0: &ha_core::work_set::Seen<T>) -> ha_core::work_set::Status { <ha_core::work_set::Seen<T>>::status(a0) }
fn _1778<T>(a0: &ha_core::work_set::Seen<T>) -> i8 { <ha_core::work_set::Seen<T>>::priority(a0) }
fn _1779<T>(a0: &ha_core::work_set::Seen<T>) -> u32 { <ha_core::work_set::Seen<T>>::attempts(a0) }
fn _1780<T>(a0: &ha_core::work_set::Seen<T>) -> u32 { <ha_core::work_set::Seen<T>>::failures(a0) }
fn _1781<T>(a0: &ha_core::work_set::Seen<T>) -> u32 { <ha_core::work_set::Seen<T>>::abandonments(a0) }
fn _1782<T>(a0: &ha_core::work_set::Seen<T>) -> &str { <ha_core::work_set::Seen<T>>::reason(a0) }
fn _1783<T: DeserializeOwned>(a0: &ha_core::work_set::Seen<T>) -> Result<Option<T>, ha_core::Error> { <ha_core::work_set::Seen<T>>::payload(a0) }
fn _1784<T>() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Seen<T>>(); }
fn _1785<T>(a0: &ha_core::work_set::Seen<T>) -> Option<ha_core::Timestamp> { <ha_core::work_set::Seen<T>>::due(a0) }
fn _1786<T>(a0: &ha_core::work_set::Seen<T>) -> ha_core::work_set::Headers { <ha_core::work_set::Seen<T>>::headers(a0) }
fn _1787<T>(a0: &ha_core::work_set::Seen<T>) -> Vec<ha_core::work_set::PastAttempt> { <ha_core::work_set::Seen<T>>::history(a0) }

// ha_core::work_set::Settings
fn _1788(a: &ha_core::work_set::Settings) { let _: &Option<u32> = &a.max_running; }
fn _1789(a: &ha_core::work_set::Settings) { let _: &Option<ha_core::rate::Rate> = &a.rate_limit; }
fn _1790(a: &ha_core::work_set::Settings) { let _: &Option<Duration> = &a.dead_retention; }
fn _1791() { fn is<X: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::work_set::Settings>(); }
fn _1792<'de>() where ha_core::work_set::Settings: Default { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_core::work_set::Settings>(); }

// ha_core::work_set::Settled
fn _1793(a: &ha_core::work_set::Settled) -> bool { matches!(a, ha_core::work_set::Settled::Applied { .. }) }
fn _1794(a: &ha_core::work_set::Settled) -> bool { matches!(a, ha_core::work_set::Settled::Stale { .. }) }
fn _1795(a: &ha_core::work_set::Settled) -> bool { matches!(a, ha_core::work_set::Settled::AlreadyDone { 0: _, .. }) }
fn _1796(a0: &ha_core::work_set::Settled) -> bool { <ha_core::work_set::Settled>::is_applied(a0) }
fn _1797() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Settled>(); }

// ha_core::work_set::Slot
fn _1798(a0: &ha_core::work_set::Slot) -> u32 { <ha_core::work_set::Slot>::ordinal(a0) }
fn _1799(a0: &ha_core::work_set::Slot) -> ha_core::Grant { <ha_core::work_set::Slot>::grant(a0) }
fn _1800(a0: ha_core::work_set::Slot) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::work_set::Slot>::release(a0) }
fn _1801() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Slot>(); }

// ha_core::work_set::Slots
fn _1802() { let _: u32 = <ha_core::work_set::Slots>::MAX_COUNT; }
fn _1803(a0: &ha_core::work_set::Slots) -> &str { <ha_core::work_set::Slots>::name(a0) }
fn _1804(a0: &ha_core::work_set::Slots) -> u32 { <ha_core::work_set::Slots>::count(a0) }
fn _1805(a0: &ha_core::work_set::Slots) -> impl Future<Output = Result<ha_core::work_set::Slot, ha_core::Error>> + Send { <ha_core::work_set::Slots>::acquire(a0) }
fn _1806(a0: &ha_core::work_set::Slots) -> impl Future<Output = Result<Option<ha_core::work_set::Slot>, ha_core::Error>> + Send { <ha_core::work_set::Slots>::try_acquire(a0) }
fn _1807() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Slots>(); }
fn _1808(a0: ha_core::work_set::Slots, a1: &str) -> Result<ha_core::work_set::Slots, ha_core::Error> { <ha_core::work_set::Slots>::note(a0, a1) }
fn _1809(a0: &ha_core::work_set::Slots, a1: u32) -> impl Future<Output = Result<Option<ha_core::inspect::Holder>, ha_core::Error>> + Send { <ha_core::work_set::Slots>::holder(a0, a1) }

// ha_core::work_set::Stats
fn _1810(a: &ha_core::work_set::Stats) { let _: &u64 = &a.ready; }
fn _1811(a: &ha_core::work_set::Stats) { let _: &u64 = &a.claimed; }
fn _1812(a: &ha_core::work_set::Stats) { let _: &u64 = &a.done; }
fn _1813(a: &ha_core::work_set::Stats) { let _: &u64 = &a.dead; }
fn _1814(a0: &ha_core::work_set::Stats) -> bool { <ha_core::work_set::Stats>::is_drained(a0) }
fn _1815() { fn is<X: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Stats>(); }
fn _1816() { fn is<X: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_core::work_set::Stats>(); }

// ha_core::work_set::Status
fn _1817(a: &ha_core::work_set::Status) -> bool { matches!(a, ha_core::work_set::Status::Ready { .. }) }
fn _1818(a: &ha_core::work_set::Status) -> bool { matches!(a, ha_core::work_set::Status::Claimed { .. }) }
fn _1819(a: &ha_core::work_set::Status) -> bool { matches!(a, ha_core::work_set::Status::Done { 0: _, .. }) }
fn _1820(a: &ha_core::work_set::Status) -> bool { matches!(a, ha_core::work_set::Status::Dead { 0: _, .. }) }
fn _1821() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::work_set::Status>(); }
fn _1822(a: &ha_core::work_set::Status) -> bool { matches!(a, ha_core::work_set::Status::Cancelled { .. }) }

// ha_core::work_set::WorkSet
async fn _1823<'a, T, R: Serialize + 'a>(a0: &ha_core::work_set::WorkSet<T>, a1: impl IntoIterator<Item = (&'a ha_core::work_set::Claim<T>, R)>) -> Vec<Result<ha_core::work_set::Settled, ha_core::Error>> where T: 'a { <ha_core::work_set::WorkSet<T>>::complete_all(a0, a1).await }
async fn _1824<'a, T>(a0: &ha_core::work_set::WorkSet<T>, a1: impl IntoIterator<Item = &'a ha_core::work_set::Claim<T>>, a2: Duration) -> Result<Vec<ha_core::work_set::Settled>, ha_core::Error> where T: 'a { <ha_core::work_set::WorkSet<T>>::extend_all(a0, a1, a2).await }
async fn _1825<T>(a0: &ha_core::work_set::WorkSet<T>, a1: &str) -> Result<Option<ha_core::work_set::Seen<T>>, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::get(a0, a1).await }
async fn _1826<T>(a0: &ha_core::work_set::WorkSet<T>) -> Result<ha_core::work_set::Stats, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::stats(a0).await }
async fn _1827<T>(a0: &ha_core::work_set::WorkSet<T>) -> Result<ha_core::work_set::Stats, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::wait_drained(a0).await }
async fn _1828<T>(a0: &ha_core::work_set::WorkSet<T>, a1: Option<&str>, a2: usize) -> Result<Vec<ha_core::work_set::Seen<T>>, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::dead_letters(a0, a1, a2).await }
fn _1829() { let _: usize = <ha_core::work_set::WorkSet<()>>::PAYLOAD_BYTES; }
fn _1830<T>(a0: ha_core::work_set::WorkSet<T>, a1: ha_core::work_set::Retry) -> ha_core::work_set::WorkSet<T> { <ha_core::work_set::WorkSet<T>>::retry(a0, a1) }
fn _1831<T>(a0: ha_core::work_set::WorkSet<T>, a1: ha_core::work_set::Retention) -> ha_core::work_set::WorkSet<T> { <ha_core::work_set::WorkSet<T>>::retention(a0, a1) }
fn _1832<T>(a0: ha_core::work_set::WorkSet<T>, a1: Duration) -> ha_core::work_set::WorkSet<T> { <ha_core::work_set::WorkSet<T>>::deadline(a0, a1) }
fn _1833<T>(a0: &ha_core::work_set::WorkSet<T>) -> &str { <ha_core::work_set::WorkSet<T>>::name(a0) }
async fn _1834<'a, T>(a0: &ha_core::work_set::WorkSet<T>, a1: impl IntoIterator<Item = &'a str>) -> Result<Vec<bool>, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::redrive(a0, a1).await }
async fn _1835<'a, T>(a0: &ha_core::work_set::WorkSet<T>, a1: impl IntoIterator<Item = &'a str>) -> Result<Vec<bool>, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::remove(a0, a1).await }
async fn _1836<T: Serialize>(a0: &ha_core::work_set::WorkSet<T>, a1: &str, a2: &T) -> Result<ha_core::work_set::Added, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::add(a0, a1, a2).await }
async fn _1837<T: Serialize>(a0: &ha_core::work_set::WorkSet<T>, a1: impl IntoIterator<Item = ha_core::work_set::Item<T>>) -> Result<Vec<ha_core::work_set::Added>, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::add_all(a0, a1).await }
async fn _1838<T: DeserializeOwned>(a0: &ha_core::work_set::WorkSet<T>, a1: usize) -> Result<Vec<ha_core::work_set::Claim<T>>, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::claim(a0, a1).await }
async fn _1839<T: DeserializeOwned>(a0: &ha_core::work_set::WorkSet<T>, a1: usize) -> Result<Vec<ha_core::work_set::Claim<T>>, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::next(a0, a1).await }
fn _1840<T: DeserializeOwned>(a0: &ha_core::work_set::WorkSet<T>, a1: usize) -> ha_core::work_set::Claims<T> { <ha_core::work_set::WorkSet<T>>::stream(a0, a1) }
fn _1841<T>() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::work_set::WorkSet<T>>(); }
async fn _1842<T: Serialize>(a0: &ha_core::work_set::WorkSet<T>, a1: ha_core::work_set::Item<T>) -> Result<ha_core::work_set::Replaced, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::replace(a0, a1).await }
async fn _1843<T>(a0: &ha_core::work_set::WorkSet<T>, a1: &str, a2: Duration) -> Result<ha_core::work_set::Postponed, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::postpone(a0, a1, a2).await }
async fn _1844<T>(a0: &ha_core::work_set::WorkSet<T>, a1: &str) -> Result<ha_core::work_set::Cancelled, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::cancel(a0, a1).await }
async fn _1845<T>(a0: &ha_core::work_set::WorkSet<T>) -> Result<bool, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::delete(a0).await }
async fn _1846<T>(a0: &ha_core::work_set::WorkSet<T>) -> Result<bool, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::delete_with_items(a0).await }
async fn _1847<T: DeserializeOwned, F, Fut, R>(a0: &ha_core::work_set::WorkSet<T>, a1: usize, a2: F) -> Result<(), ha_core::Error> where F: FnMut(ha_core::work_set::Attempt<T>) -> Fut, Fut: Future<Output = Result<R, ha_core::work_set::Failure>> + Send, R: Serialize { <ha_core::work_set::WorkSet<T>>::run::<F, Fut, R>(a0, a1, a2).await }
async fn _1848<T: DeserializeOwned, S>(a0: &ha_core::work_set::WorkSet<T>, a1: usize, a2: S) -> Result<(), ha_core::Error> where S: Service<ha_core::work_set::Attempt<T>, Response: Serialize, Error: Into<Box<dyn StdError + Send + Sync>>, Future: Send> { <ha_core::work_set::WorkSet<T>>::run_service(a0, a1, a2).await }
async fn _1849<T>(a0: &ha_core::work_set::WorkSet<T>, a1: Option<u32>) -> Result<(), ha_core::Error> { <ha_core::work_set::WorkSet<T>>::set_max_running(a0, a1).await }
async fn _1850<T>(a0: &ha_core::work_set::WorkSet<T>, a1: Option<ha_core::rate::Rate>) -> Result<(), ha_core::Error> { <ha_core::work_set::WorkSet<T>>::set_rate_limit(a0, a1).await }
async fn _1851<T>(a0: &ha_core::work_set::WorkSet<T>, a1: Option<Duration>) -> Result<(), ha_core::Error> { <ha_core::work_set::WorkSet<T>>::set_dead_retention(a0, a1).await }
async fn _1852<T>(a0: &ha_core::work_set::WorkSet<T>) -> Result<ha_core::work_set::Settings, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::settings(a0).await }
fn _1853() { let _: usize = <ha_core::work_set::WorkSet<()>>::HEADER_BYTES; }
async fn _1854<T>(a0: &ha_core::work_set::WorkSet<T>, a1: &str) -> Result<Option<ha_core::work_set::Status>, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::wait_for(a0, a1).await }
async fn _1855<T>(a0: &ha_core::work_set::WorkSet<T>, a1: &ha_core::work_set::DeadLetterFilter) -> Result<u64, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::redrive_dead_letters(a0, a1).await }
async fn _1856<T>(a0: &ha_core::work_set::WorkSet<T>, a1: &ha_core::work_set::DeadLetterFilter) -> Result<u64, ha_core::Error> { <ha_core::work_set::WorkSet<T>>::remove_dead_letters(a0, a1).await }
async fn _1857<T: DeserializeOwned, F, Fut, R>(a0: &ha_core::work_set::WorkSet<T>, a1: usize, a2: F) -> Result<(), ha_core::Error> where F: FnMut(ha_core::work_set::Attempt<T>) -> Fut, Fut: Future<Output = Result<R, ha_core::Failure>> + Send, R: Serialize { <ha_core::work_set::WorkSet<T>>::run::<F, Fut, R>(a0, a1, a2).await }
async fn _1858<T: DeserializeOwned, S, F, Fut, R>(a0: &ha_core::work_set::WorkSet<T>, a1: usize, a2: S, a3: F) -> Result<(), ha_core::Error> where S: Clone, F: FnMut(S, ha_core::work_set::Attempt<T>) -> Fut, Fut: Future<Output = Result<R, ha_core::Failure>> + Send, R: Serialize { <ha_core::work_set::WorkSet<T>>::run_with::<S, F, Fut, R>(a0, a1, a2, a3).await }
fn _1859() { let _: usize = <ha_core::work_set::WorkSet<()>>::NEXT_ITEMS; }
fn _1860() { let _: usize = <ha_core::work_set::WorkSet<()>>::NEXT_BYTES; }
fn _1861<T>(a0: ha_core::work_set::WorkSet<T>, a1: usize) -> ha_core::work_set::WorkSet<T> { <ha_core::work_set::WorkSet<T>>::prefetch(a0, a1) }

// ha_core::Coordinator
fn _2950(a0: &ha_core::Coordinator) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::Coordinator>::catch_up(a0) }
async fn _2951(a0: &ha_core::Coordinator, a1: impl FnMut(&ha_core::inspect::Neighbour) -> bool) -> Result<Vec<ha_core::inspect::Crash>, ha_core::Error> { <ha_core::Coordinator>::report_crashes(a0, a1).await }
fn _2952(a0: &ha_core::Coordinator, a1: fn(&ha_core::inspect::Neighbour) -> bool) -> impl Future<Output = Result<Vec<ha_core::inspect::Crash>, ha_core::Error>> + Send { <ha_core::Coordinator>::report_crashes(a0, a1) }
async fn _2953<E: Into<Box<dyn StdError + Send + Sync>>>(a0: &ha_core::Coordinator, a1: impl IntoFuture<Output = Result<(), E>>) -> Result<(), ha_core::Error> { <ha_core::Coordinator>::serve(a0, a1).await }
fn _2954(a0: &ha_core::Coordinator, a1: ha_core::runtime::BoxFuture<'static, io::Result<()>>) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::Coordinator>::serve(a0, a1) }
fn _2955(a0: &ha_core::Coordinator, a1: Duration) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::Coordinator>::shutdown_on_signal(a0, a1) }
fn _2956(a0: &ha_core::Coordinator) -> impl Future<Output = ()> + Send + use<> { <ha_core::Coordinator>::shutting_down(a0) }

// ha_core::CoordinatorBuilder
fn _2957(a0: ha_core::CoordinatorBuilder) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::crash_detection(a0) }
fn _2958(a0: ha_core::CoordinatorBuilder, a1: impl ha_core::EventObserver) -> ha_core::CoordinatorBuilder { <ha_core::CoordinatorBuilder>::report_to(a0, a1) }

// ha_core::ErrorKind
fn _2959(a: &ha_core::ErrorKind) -> bool { matches!(a, ha_core::ErrorKind::ServerFailed { .. }) }

// ha_core::Event
fn _2960(a: &ha_core::Event) { if let ha_core::Event::CrashReported { node, session, .. } = a { let _: [&String; 2] = [node, session]; } }

// ha_core::Failure
fn _2961(a0: &ha_core::Failure) -> bool { <ha_core::Failure>::is_permanent(a0) }
fn _2962(a0: &ha_core::Failure) -> bool { <ha_core::Failure>::is_postponed(a0) }

// ha_core::PasswordSource
fn _2963() { fn is<X: Clone + Debug + From<ha_core::Secret> + std::panic::RefUnwindSafe + std::panic::UnwindSafe + Send + Sync + ?Sized>() {} is::<ha_core::PasswordSource>(); }
fn _2964(a0: &ha_core::PasswordSource) { <ha_core::PasswordSource>::accepted(a0) }
fn _2965(a0: &ha_core::PasswordSource, a1: &Arc<dyn ha_core::runtime::Runtime>) -> impl Future<Output = Result<ha_core::Secret, ha_core::Error>> + Send { <ha_core::PasswordSource>::current(a0, a1) }
fn _2966(a0: impl AsRef<Path>) -> Result<ha_core::PasswordSource, ha_core::Error> { <ha_core::PasswordSource>::file(a0) }
fn _2967<F: Future<Output = Result<String, Box<dyn StdError + Send + Sync>>>>(a0: impl Fn() -> F + Send + Sync + 'static) -> ha_core::PasswordSource { <ha_core::PasswordSource>::from_async_fn(a0) }
fn _2968(a0: impl Fn() -> Result<String, Box<dyn StdError + Send + Sync>> + Send + Sync + 'static) -> ha_core::PasswordSource { <ha_core::PasswordSource>::from_fn(a0) }
fn _2969(a0: &ha_core::PasswordSource) -> Option<ha_core::Secret> { <ha_core::PasswordSource>::latest(a0) }
fn _2970(a0: &ha_core::PasswordSource) -> bool { <ha_core::PasswordSource>::may_be_rotating(a0) }
fn _2971(a0: &ha_core::PasswordSource) -> &str { <ha_core::PasswordSource>::origin(a0) }

// ha_core::StoreUrl
fn _2972(a0: &ha_core::StoreUrl) -> Option<ha_core::PasswordSource> { <ha_core::StoreUrl>::password_source(a0) }
fn _2973(a0: ha_core::StoreUrl, a1: ha_core::PasswordSource) -> Result<ha_core::StoreUrl, ha_core::Error> { <ha_core::StoreUrl>::with_password_source(a0, a1) }

// ha_core::backend::CustomScheme
fn _2974(a0: ha_core::backend::CustomScheme) -> ha_core::backend::CustomScheme { <ha_core::backend::CustomScheme>::password_source(a0) }

// ha_core::backend::SessionProtocol
fn _2975<P: ha_core::backend::SessionProtocol>(a0: &Arc<P>) -> impl Future<Output = Result<(), ha_core::Error>> + Send { P::catch_up(a0) }
fn _2976<P: ha_core::backend::SessionProtocol>(a0: &Arc<P>) -> impl Future<Output = Result<Option<ha_core::inspect::StoreCondition>, ha_core::Error>> + Send { P::condition(a0) }

// ha_core::cas::CasSettings
fn _2977(a: &ha_core::cas::CasSettings) { let _: &bool = &a.timeout_follows_ttl; }

// ha_core::cas::Objects
fn _2978<'a>(a0: &'a dyn ha_core::cas::Objects, a1: &'a ha_core::cas::Version, a2: Bytes, a3: &'a BTreeMap<String, String>) -> ha_core::runtime::BoxFuture<'a, Result<Option<ha_core::cas::Version>, ha_core::Error>> { ha_core::cas::Objects::swap_state(a0, a1, a2, a3) }

// ha_core::election::Election
fn _2979<S: Clone + Send, F: FnMut(S, ha_core::Grant) -> Fut + Send, Fut: Future<Output = Result<(), ha_core::Failure>> + Send>(a0: &ha_core::election::Election, a1: S, a2: F) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::election::Election>::run_with(a0, a1, a2) }

// ha_core::inspect::Backlog
fn _2980(a: &ha_core::inspect::Backlog) { let _: &u64 = &a.queued; }

// ha_core::inspect::BlockedKey
fn _2981() { fn is<X: Clone + Debug + Eq + PartialEq + Serialize + Send + Sync + ?Sized>() {} is::<ha_core::inspect::BlockedKey>(); }
fn _2982(a: &ha_core::inspect::BlockedKey) { let _: &String = &a.id; }
fn _2983(a: &ha_core::inspect::BlockedKey) { let _: &String = &a.key; }

// ha_core::inspect::Cause
fn _2984(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::BlockedKeys { .. }) }
fn _2985(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Filling { .. }) }
fn _2986(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Full { .. }) }
fn _2987(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Missing { .. }) }
fn _2988(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Silent { .. }) }
fn _2989(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Throttled { .. }) }

// ha_core::inspect::Crash
fn _2990() { fn is<X: Clone + Debug + Eq + PartialEq + Serialize + DeserializeOwned + Send + Sync + ?Sized>() {} is::<ha_core::inspect::Crash>(); }
fn _2991(a: &ha_core::inspect::Crash) { let _: &String = &a.node; }
fn _2992(a: &ha_core::inspect::Crash) { let _: &String = &a.reported_by; }
fn _2993(a: &ha_core::inspect::Crash) { let _: &String = &a.session; }
fn _2994(a: &ha_core::inspect::Crash) { let _: &ha_core::Timestamp = &a.time; }

// ha_core::inspect::Gauges
fn _2995(a: &ha_core::inspect::Gauges) { let _: &Option<ha_core::inspect::StoreCondition> = &a.store; }

// ha_core::inspect::Inspector
fn _2996(a0: &ha_core::inspect::Inspector) -> impl Future<Output = Result<ha_core::inspect::Report<Vec<ha_core::inspect::Crash>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::crashes(a0) }
fn _2997(a0: &ha_core::inspect::Inspector) -> impl Future<Output = Result<ha_core::inspect::Report<Option<ha_core::inspect::StoreCondition>>, ha_core::Error>> + Send { <ha_core::inspect::Inspector>::store_condition(a0) }

// ha_core::inspect::ItemInfo
fn _2998(a: &ha_core::inspect::ItemInfo) { let _: &Option<String> = &a.key; }

// ha_core::inspect::ItemState
fn _2999(a: &ha_core::inspect::ItemState) -> bool { matches!(a, ha_core::inspect::ItemState::Queued { .. }) }

// ha_core::inspect::Neighbour
fn _3000() { fn is<X: Clone + Debug + Eq + PartialEq + Serialize + DeserializeOwned + Send + Sync + ?Sized>() {} is::<ha_core::inspect::Neighbour>(); }
fn _3001(a: &ha_core::inspect::Neighbour) { let _: &Option<String> = &a.cgroup; }
fn _3002(a: &ha_core::inspect::Neighbour) { let _: &String = &a.node; }
fn _3003(a: &ha_core::inspect::Neighbour) { let _: &Option<ha_core::runtime::Process> = &a.on_behalf_of; }
fn _3004(a: &ha_core::inspect::Neighbour) { let _: &ha_core::runtime::Process = &a.process; }
fn _3005(a: &ha_core::inspect::Neighbour) { let _: &ha_core::Timestamp = &a.since; }

// ha_core::inspect::StoreCondition
fn _3006() { fn is<X: Clone + Debug + Eq + PartialEq + Serialize + Send + Sync + ?Sized>() {} is::<ha_core::inspect::StoreCondition>(); }
fn _3007(a: &ha_core::inspect::StoreCondition) { let _: &u64 = &a.bytes; }
fn _3008(a: &ha_core::inspect::StoreCondition) { let _: &u64 = &a.bytes_max; }
fn _3009(a: &ha_core::inspect::StoreCondition) { let _: &bool = &a.is_missing; }
fn _3010(a: &ha_core::inspect::StoreCondition) { let _: &bool = &a.is_throttled; }
fn _3011(a: &ha_core::inspect::StoreCondition) { let _: &Vec<String> = &a.silent_nodes; }
fn _3012(a0: u64, a1: u64) -> ha_core::spi::StoreCondition { <ha_core::inspect::StoreCondition>::new(a0, a1) }

// ha_core::inspect::TermInfo
fn _3013(a: &ha_core::inspect::TermInfo) { let _: &Option<ha_core::inspect::Crash> = &a.crash; }

// ha_core::inspect::WorkSetInfo
fn _3014(a: &ha_core::inspect::WorkSetInfo) { let _: &Vec<ha_core::inspect::BlockedKey> = &a.blocked_keys; }

// ha_core::job::Occurrence
fn _3015(a0: &ha_core::job::Job, a1: ha_core::Timestamp) -> Result<ha_core::job::Occurrence, ha_core::Error> { <ha_core::job::Occurrence>::for_test(a0, a1) }
fn _3016(a0: ha_core::job::Occurrence, a1: ha_core::Timestamp, a2: impl FnOnce(&mut ha_core::job::LastRun)) -> ha_core::job::Occurrence { <ha_core::job::Occurrence>::with_previous(a0, a1, a2) }
fn _3017(a0: ha_core::job::Occurrence, a1: impl Into<String>) -> ha_core::job::Occurrence { <ha_core::job::Occurrence>::with_requested_by(a0, a1) }

// ha_core::log::shorten_crate
const _3018: [u8; 1] = ha_core::log::shorten_crate("a");
use ha_core::__log_target as _3019;

// ha_core::partition::Partitions
fn _3020<S: Clone + Send, F: FnMut(S, ha_core::partition::Partition, ha_core::Grant) -> Fut + Send, Fut: Future<Output = Result<(), ha_core::Failure>> + Send>(a0: &ha_core::partition::Partitions, a1: S, a2: F) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::partition::Partitions>::run_with(a0, a1, a2) }

// ha_core::runtime::Processes
fn _3021(a0: &dyn ha_core::runtime::Processes) -> Option<String> { ha_core::runtime::Processes::cgroup(a0) }
fn _3022(a0: &dyn ha_core::runtime::Processes, a1: &ha_core::runtime::Process) -> Result<ha_core::runtime::BoxFuture<'static, ()>, ha_core::Error> { ha_core::runtime::Processes::watch(a0, a1) }

// ha_core::slots::Slots
fn _3023<S: Clone + Send, F: FnMut(S, u32, ha_core::Grant) -> Fut + Send, Fut: Future<Output = Result<(), ha_core::Failure>> + Send>(a0: &ha_core::slots::Slots, a1: S, a2: F) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::slots::Slots>::run_with(a0, a1, a2) }
fn _3024(a0: &ha_core::slots::Slots) -> impl Future<Output = Result<ha_core::slots::Slot, ha_core::Error>> + Send { <ha_core::slots::Slots>::acquire(a0) }

// ha_core::spi::Capabilities
fn _3025(a: &ha_core::spi::Capabilities) { let _: &Duration = &a.renewal_timeout; }

// ha_core::spi::Session
fn _3026(a0: &dyn ha_core::spi::Session) -> ha_core::runtime::BoxFuture<'_, Result<(), ha_core::Error>> { ha_core::spi::Session::catch_up(a0) }
fn _3027(a0: &dyn ha_core::spi::Session) -> ha_core::runtime::BoxFuture<'_, Result<Option<ha_core::inspect::StoreCondition>, ha_core::Error>> { ha_core::spi::Session::condition(a0) }

// ha_core::spi::Visible
fn _3028(a0: ha_core::spi::Visible<&str>) -> String { <ha_core::spi::Visible<&str>>::without_colours(a0) }

// ha_core::tls::TlsFiles
fn _3029(a: &ha_core::tls::TlsFiles) { let _: &Vec<PathBuf> = &a.revocation_lists; }
fn _3030(a0: &ha_core::tls::TlsFiles, a1: &'static str, a2: ha_core::tls::TlsOptions) -> Result<ha_core::tls::TlsClient, ha_core::Error> { <ha_core::tls::TlsFiles>::load_with_options(a0, a1, a2) }

// ha_core::tls::TlsOptions
fn _3031() { fn is<X: Clone + Debug + Eq + PartialEq + Copy + Send + Sync + ?Sized>() {} is::<ha_core::tls::TlsOptions>(); }
fn _3032(a: &ha_core::tls::TlsOptions) { let _: &bool = &a.sends_name; }
fn _3033(a: &ha_core::tls::TlsOptions) { let _: &ha_core::tls::Verification = &a.verification; }
fn _3034(a: &ha_core::tls::TlsOptions) { let _: &Option<ha_core::tls::TlsVersion> = &a.version; }
fn _3035(a0: ha_core::tls::Verification) -> ha_core::tls::TlsOptions { <ha_core::tls::TlsOptions>::new(a0) }

// ha_core::tls::TlsVersion
fn _3036() { fn is<X: Clone + Debug + Eq + PartialEq + Copy + Send + Sync + ?Sized>() {} is::<ha_core::tls::TlsVersion>(); }
fn _3037(a: &ha_core::tls::TlsVersion) -> bool { matches!(a, ha_core::tls::TlsVersion::V1_2 { .. }) }
fn _3038(a: &ha_core::tls::TlsVersion) -> bool { matches!(a, ha_core::tls::TlsVersion::V1_3 { .. }) }

// ha_core::with_causes
fn _3039<'a>(a0: impl Into<Box<dyn StdError + Send + Sync + 'a>>) -> String { ha_core::with_causes(a0) }

// ha_core::work_set::Attempt
fn _3040<T>(a0: &ha_core::work_set::Attempt<T>) -> Option<&str> { <ha_core::work_set::Attempt<T>>::key(a0) }
fn _3041<T>(a0: &ha_core::work_set::Attempt<T>) -> ha_core::work_set::KeyGuard { <ha_core::work_set::Attempt<T>>::key_guard(a0) }
fn _3042<T: DeserializeOwned>(a0: &ha_core::work_set::Attempt<T>) -> Vec<(String, T)> { <ha_core::work_set::Attempt<T>>::added_on_completion(a0) }
fn _3043<T: Serialize>(a0: &ha_core::work_set::WorkSet<T>, a1: ha_core::work_set::Item<T>) -> Result<ha_core::work_set::Attempt<T>, ha_core::Error> { <ha_core::work_set::Attempt<T>>::for_test(a0, a1) }
fn _3044<T>(a0: ha_core::work_set::Attempt<T>, a1: u32) -> ha_core::work_set::Attempt<T> { <ha_core::work_set::Attempt<T>>::with_abandonments(a0, a1) }
fn _3045<T>(a0: ha_core::work_set::Attempt<T>, a1: u32) -> ha_core::work_set::Attempt<T> { <ha_core::work_set::Attempt<T>>::with_failures(a0, a1) }

// ha_core::work_set::Claim
fn _3046<T>(a0: &ha_core::work_set::Claim<T>) -> Option<&str> { <ha_core::work_set::Claim<T>>::key(a0) }

// ha_core::work_set::Item
fn _3047<T>(a0: ha_core::work_set::Item<T>, a1: impl Into<String>) -> ha_core::work_set::Item<T> { <ha_core::work_set::Item<T>>::key(a0, a1) }

// ha_core::work_set::KeyGuard
fn _3048() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::work_set::KeyGuard>(); }

// ha_core::work_set::OnDeadLetter
fn _3049() { fn is<X: Clone + Debug + Eq + PartialEq + Copy + Default + Serialize + DeserializeOwned + Send + Sync + ?Sized>() {} is::<ha_core::work_set::OnDeadLetter>(); }
fn _3050(a: &ha_core::work_set::OnDeadLetter) -> bool { matches!(a, ha_core::work_set::OnDeadLetter::Block { .. }) }
fn _3051(a: &ha_core::work_set::OnDeadLetter) -> bool { matches!(a, ha_core::work_set::OnDeadLetter::Skip { .. }) }

// ha_core::work_set::Seen
fn _3052<T>(a0: &ha_core::work_set::Seen<T>) -> Option<&str> { <ha_core::work_set::Seen<T>>::key(a0) }
fn _3053<T>(a0: &ha_core::work_set::Seen<T>) -> bool { <ha_core::work_set::Seen<T>>::is_queued(a0) }

// ha_core::work_set::Settings
fn _3054(a: &ha_core::work_set::Settings) { let _: &Option<ha_core::work_set::OnDeadLetter> = &a.keys; }

// ha_core::work_set::WorkSet
const _3055: usize = <ha_core::work_set::WorkSet<u8>>::UNSTORED_RESULTS;
fn _3056<T>(a0: &ha_core::work_set::WorkSet<T>, a1: Duration) -> impl Future<Output = Result<u64, ha_core::Error>> + Send { <ha_core::work_set::WorkSet<T>>::remove_done(a0, a1) }
fn _3057<T>(a0: &ha_core::work_set::WorkSet<T>, a1: ha_core::work_set::OnDeadLetter) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::work_set::WorkSet<T>>::enable_keys(a0, a1) }

// ha_core::Coordinator
fn _3105(a0: &ha_core::Coordinator, a1: &str) -> Result<ha_core::partition::Partitions, ha_core::Error> { <ha_core::Coordinator>::named_partitions(a0, a1) }
fn _3106(a0: &ha_core::Coordinator) -> impl Future<Output = ()> + Send { <ha_core::Coordinator>::crash_for_test(a0) }

// ha_core::Error
fn _3107(a0: &ha_core::Error) -> bool { <ha_core::Error>::is_store_full(a0) }
fn _3108(a0: ha_core::Error, a1: bool) -> ha_core::Error { <ha_core::Error>::with_store_full(a0, a1) }

// ha_core::Event
fn _3109(a: &ha_core::Event) { if let ha_core::Event::Resumed { name, recipe, .. } = a { let _: &String = name; let _: &&'static str = recipe; } }
fn _3110(a: &ha_core::Event) { if let ha_core::Event::Stalled(stall) = a { let _: &ha_core::Stall = stall; } }

// ha_core::Health
fn _3111(a: &ha_core::Health) { let _: &Vec<ha_core::Stall> = &a.stalls; }

// ha_core::Stall
fn _3112(a: &ha_core::Stall) { let _: &&'static str = &a.cause; }
fn _3113(a: &ha_core::Stall) { let _: &String = &a.message; }
fn _3114(a: &ha_core::Stall) { let _: &String = &a.name; }
fn _3115(a: &ha_core::Stall) { let _: &&'static str = &a.recipe; }
fn _3116(a: &ha_core::Stall) { let _: &ha_core::Timestamp = &a.since; }
fn _3117() { fn is<X: Clone + Debug + Eq + PartialEq + Display + Serialize + Send + Sync + ?Sized>() {} is::<ha_core::Stall>(); }

// ha_core::backend::SessionProtocol
fn _3118<P: ha_core::backend::SessionProtocol>(a0: &Arc<P>) -> impl Future<Output = Result<(), ha_core::Error>> + Send { P::close_last(a0) }
fn _3119<P: ha_core::backend::SessionProtocol>(a0: &Arc<P>) -> Option<Arc<dyn ha_core::spi::MoveHooks>> { P::move_hooks(a0) }

// ha_core::backend::fragile_quorum
fn _3120(a0: usize, a1: usize, a2: &[String]) -> Option<String> { ha_core::backend::fragile_quorum(a0, a1, a2) }

// ha_core::backend::node_of_session_record
fn _3121(a0: &[u8]) -> String { ha_core::backend::node_of_session_record(a0) }

// ha_core::election::Election
fn _3122(a0: ha_core::election::Election) -> ha_core::election::Election { <ha_core::election::Election>::drain_at_shutdown(a0) }

// ha_core::group::Profile
fn _3123(a0: ha_core::group::Profile, a1: u32) -> ha_core::group::Profile { <ha_core::group::Profile>::at_most(a0, a1) }
fn _3124(a0: ha_core::group::Profile, a1: impl IntoIterator<Item = impl Into<String>>) -> ha_core::group::Profile { <ha_core::group::Profile>::can_run(a0, a1) }

// ha_core::inspect::Assignment
fn _3125(a: &ha_core::inspect::Assignment) { let _: &bool = &a.live; }

// ha_core::inspect::Cause
fn _3126(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Crowded { .. }) }
fn _3127(a: &ha_core::inspect::Cause) -> bool { matches!(a, ha_core::inspect::Cause::Unclaimed { .. }) }

// ha_core::inspect::InterruptedKey
fn _3128(a: &ha_core::inspect::InterruptedKey) { let _: &String = &a.id; }
fn _3129(a: &ha_core::inspect::InterruptedKey) { let _: &String = &a.key; }
fn _3130(a: &ha_core::inspect::InterruptedKey) { let _: &Option<ha_core::Timestamp> = &a.since; }
fn _3131(a: &ha_core::inspect::InterruptedKey) { let _: &ha_core::inspect::Worker = &a.worker; }
fn _3132() { fn is<X: Clone + Debug + Eq + PartialEq + Serialize + Send + Sync + ?Sized>() {} is::<ha_core::inspect::InterruptedKey>(); }

// ha_core::inspect::ItemInfo
fn _3133(a: &ha_core::inspect::ItemInfo) { let _: &bool = &a.kept; }

// ha_core::inspect::NamesInfo
fn _3134(a: &ha_core::inspect::NamesInfo) { let _: &BTreeMap<u32, String> = &a.names; }
fn _3135(a: &ha_core::inspect::NamesInfo) { let _: &Vec<String> = &a.unassigned; }
fn _3136(a: &ha_core::inspect::NamesInfo) { let _: &Option<u64> = &a.version; }
fn _3137() { fn is<X: Clone + Debug + Eq + PartialEq + Serialize + Send + Sync + ?Sized>() {} is::<ha_core::inspect::NamesInfo>(); }

// ha_core::inspect::Neighbour
fn _3138(a: &ha_core::inspect::Neighbour) { let _: &Option<String> = &a.invocation; }

// ha_core::inspect::PartitionsInfo
fn _3139(a: &ha_core::inspect::PartitionsInfo) { let _: &Option<ha_core::inspect::NamesInfo> = &a.named; }

// ha_core::inspect::StoreCondition
fn _3140(a: &ha_core::inspect::StoreCondition) { let _: &&'static str = &a.advice; }
fn _3141(a: &ha_core::inspect::StoreCondition) { let _: &u64 = &a.entry_overhead; }
fn _3142(a0: ha_core::inspect::StoreCondition, a1: &'static str) -> ha_core::inspect::StoreCondition { <ha_core::inspect::StoreCondition>::with_advice(a0, a1) }
fn _3143(a0: ha_core::inspect::StoreCondition, a1: u64) -> ha_core::inspect::StoreCondition { <ha_core::inspect::StoreCondition>::with_entry_overhead(a0, a1) }

// ha_core::inspect::WorkSetInfo
fn _3144(a: &ha_core::inspect::WorkSetInfo) { let _: &Vec<ha_core::inspect::InterruptedKey> = &a.interrupted_keys; }

// ha_core::inspect::Worker
fn _3145(a: &ha_core::inspect::Worker) { let _: &Option<u32> = &a.keep_limit; }
fn _3146(a: &ha_core::inspect::Worker) { let _: &Option<u32> = &a.kept; }

// ha_core::memory::Faults
fn _3147(a0: &ha_core::memory::Faults, a1: &str, a2: &str, a3: bool) { <ha_core::memory::Faults>::set_cut_in(a0, a1, a2, a3) }

// ha_core::moving::Endpoint
fn _3148(a0: Arc<dyn ha_core::spi::Backend>) -> ha_core::moving::Endpoint { <ha_core::moving::Endpoint>::new(a0) }
fn _3149(a0: ha_core::moving::Endpoint, a1: impl Into<String>) -> ha_core::moving::Endpoint { <ha_core::moving::Endpoint>::named(a0, a1) }
fn _3150() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::moving::Endpoint>(); }

// ha_core::moving::Mover
fn _3151(a0: &str) -> Result<ha_core::moving::Mover, ha_core::Error> { <ha_core::moving::Mover>::new(a0) }
fn _3152(a0: ha_core::moving::Mover, a1: Duration) -> ha_core::moving::Mover { <ha_core::moving::Mover>::connect_timeout(a0, a1) }
fn _3153(a0: ha_core::moving::Mover, a1: Duration) -> ha_core::moving::Mover { <ha_core::moving::Mover>::ttl(a0, a1) }
fn _3154(a0: ha_core::moving::Mover, a1: Arc<dyn ha_core::runtime::Runtime>) -> ha_core::moving::Mover { <ha_core::moving::Mover>::runtime(a0, a1) }
fn _3155(a0: ha_core::moving::Mover, a1: impl Fn(&ha_core::moving::Progress) + Send + Sync + 'static) -> ha_core::moving::Mover { <ha_core::moving::Mover>::on_progress(a0, a1) }
fn _3156(a0: &ha_core::moving::Mover, a1: &ha_core::moving::Endpoint, a2: &ha_core::moving::Endpoint) -> impl Future<Output = Result<ha_core::moving::Summary, ha_core::Error>> + Send { <ha_core::moving::Mover>::move_namespace(a0, a1, a2) }
fn _3157(a0: &ha_core::moving::Mover, a1: &ha_core::moving::Endpoint, a2: &ha_core::moving::Endpoint) -> impl Future<Output = Result<ha_core::moving::Summary, ha_core::Error>> + Send { <ha_core::moving::Mover>::dry_run(a0, a1, a2) }
fn _3158(a0: &ha_core::moving::Mover, a1: &ha_core::moving::Endpoint, a2: &ha_core::moving::Endpoint) -> impl Future<Output = Result<bool, ha_core::Error>> + Send { <ha_core::moving::Mover>::call_off(a0, a1, a2) }
fn _3159(a0: &ha_core::moving::Mover, a1: &ha_core::moving::Endpoint) -> impl Future<Output = Result<bool, ha_core::Error>> + Send { <ha_core::moving::Mover>::reopen(a0, a1) }
fn _3160(a0: &ha_core::moving::Mover, a1: &ha_core::moving::Endpoint, a2: impl io::Write + Send) -> impl Future<Output = Result<ha_core::moving::Summary, ha_core::Error>> + Send { <ha_core::moving::Mover>::export(a0, a1, a2) }
fn _3161(a0: &ha_core::moving::Mover, a1: &ha_core::moving::Endpoint, a2: impl io::Write + Send) -> impl Future<Output = Result<ha_core::moving::Summary, ha_core::Error>> + Send { <ha_core::moving::Mover>::retire_and_export(a0, a1, a2) }
fn _3162(a0: &ha_core::moving::Mover, a1: impl io::BufRead + io::Seek + Send, a2: &ha_core::moving::Endpoint, a3: Option<u64>) -> impl Future<Output = Result<ha_core::moving::Summary, ha_core::Error>> + Send { <ha_core::moving::Mover>::import(a0, a1, a2, a3) }
fn _3163() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::moving::Mover>(); }

// ha_core::moving::Progress
fn _3164(a: &ha_core::moving::Progress) { if let ha_core::moving::Progress::Checking { entries, .. } = a { let _: &u64 = entries; } }
fn _3165(a: &ha_core::moving::Progress) -> bool { matches!(a, ha_core::moving::Progress::Clearing { .. }) }
fn _3166(a: &ha_core::moving::Progress) { if let ha_core::moving::Progress::Copying { entries, total, .. } = a { let _: &u64 = entries; let _: &u64 = total; } }
fn _3167(a: &ha_core::moving::Progress) -> bool { matches!(a, ha_core::moving::Progress::Retired { .. }) }
fn _3168(a: &ha_core::moving::Progress) -> bool { matches!(a, ha_core::moving::Progress::RetiredForExport { .. }) }
fn _3169(a: &ha_core::moving::Progress) { if let ha_core::moving::Progress::Retrying { cause, .. } = a { let _: &String = cause; } }
fn _3170(a: &ha_core::moving::Progress) -> bool { matches!(a, ha_core::moving::Progress::Verifying { .. }) }
fn _3171(a: &ha_core::moving::Progress) { if let ha_core::moving::Progress::WaitingForHold { remaining, .. } = a { let _: &Duration = remaining; } }
fn _3172(a: &ha_core::moving::Progress) { if let ha_core::moving::Progress::WaitingForNodes { nodes, .. } = a { let _: &Vec<String> = nodes; } }
fn _3173() { fn is<X: Clone + Debug + Eq + PartialEq + Display + Send + Sync + ?Sized>() {} is::<ha_core::moving::Progress>(); }

// ha_core::moving::Summary
fn _3174(a: &ha_core::moving::Summary) { let _: &u64 = &a.bytes; }
fn _3175(a: &ha_core::moving::Summary) { let _: &u64 = &a.entries; }
fn _3176(a: &ha_core::moving::Summary) { let _: &u64 = &a.items; }
fn _3177(a: &ha_core::moving::Summary) { let _: &Option<ha_core::Token> = &a.last_token; }
fn _3178(a: &ha_core::moving::Summary) { let _: &Vec<String> = &a.nodes; }
fn _3179(a: &ha_core::moving::Summary) { let _: &bool = &a.was_done; }
fn _3180() { fn is<X: Clone + Debug + Eq + PartialEq + Default + Serialize + Send + Sync + ?Sized>() {} is::<ha_core::moving::Summary>(); }

// ha_core::moving::is_known
fn _3181(a0: &ha_core::spi::Key) -> bool { ha_core::moving::is_known(a0) }

// ha_core::partition::Layout
fn _3182(a0: &ha_core::partition::Layout) -> bool { <ha_core::partition::Layout>::is_current(a0) }
fn _3183(a0: &ha_core::partition::Layout, a1: u32) -> Option<&str> { <ha_core::partition::Layout>::name_of(a0, a1) }
fn _3184(a0: &ha_core::partition::Layout) -> impl Iterator<Item = &str> { <ha_core::partition::Layout>::names(a0) }
fn _3185(a0: &ha_core::partition::Layout, a1: &str) -> Option<ha_core::partition::Owner> { <ha_core::partition::Layout>::owner_of_name(a0, a1) }

// ha_core::partition::Names
const _3186: usize = <ha_core::partition::Names>::MAX;
fn _3187(a0: &ha_core::partition::Names) -> impl Future<Output = Result<Vec<String>, ha_core::Error>> + Send { <ha_core::partition::Names>::list(a0) }
async fn _3188(a0: &ha_core::partition::Names, a1: impl IntoIterator<Item = impl AsRef<str>>) -> Result<usize, ha_core::Error> { <ha_core::partition::Names>::add(a0, a1).await }
fn _3189(a0: &ha_core::partition::Names, a1: Vec<String>) -> impl Future<Output = Result<usize, ha_core::Error>> + Send { <ha_core::partition::Names>::add(a0, a1) }
async fn _3190(a0: &ha_core::partition::Names, a1: impl IntoIterator<Item = impl AsRef<str>>) -> Result<usize, ha_core::Error> { <ha_core::partition::Names>::remove(a0, a1).await }
fn _3191(a0: &ha_core::partition::Names, a1: Vec<String>) -> impl Future<Output = Result<usize, ha_core::Error>> + Send { <ha_core::partition::Names>::remove(a0, a1) }
async fn _3192(a0: &ha_core::partition::Names, a1: u64, a2: impl IntoIterator<Item = impl AsRef<str>>) -> Result<ha_core::partition::SetOutcome, ha_core::Error> { <ha_core::partition::Names>::set(a0, a1, a2).await }
fn _3193(a0: &ha_core::partition::Names, a1: u64, a2: Vec<String>) -> impl Future<Output = Result<ha_core::partition::SetOutcome, ha_core::Error>> + Send { <ha_core::partition::Names>::set(a0, a1, a2) }
fn _3194() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_core::partition::Names>(); }

// ha_core::partition::Partition
fn _3195(a0: &ha_core::partition::Partition) -> &str { <ha_core::partition::Partition>::name(a0) }
fn _3196() { fn is<X: Display + ?Sized>() {} is::<ha_core::partition::Partition>(); }

// ha_core::partition::Partitions
fn _3197(a0: ha_core::partition::Partitions) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::drain_at_shutdown(a0) }
fn _3198(a0: &ha_core::partition::Partitions) -> ha_core::partition::Names { <ha_core::partition::Partitions>::names(a0) }
fn _3199(a0: &ha_core::partition::Partitions, a1: &str) -> impl Future<Output = Result<Option<ha_core::partition::Owner>, ha_core::Error>> + Send { <ha_core::partition::Partitions>::owner_of_name(a0, a1) }
fn _3200(a0: ha_core::partition::Partitions, a1: Duration) -> ha_core::partition::Partitions { <ha_core::partition::Partitions>::rebalance_after(a0, a1) }

// ha_core::partition::SetOutcome
fn _3201(a: ha_core::partition::SetOutcome) { match a { ha_core::partition::SetOutcome::Applied { added, removed } => { let _: [usize; 2] = [added, removed]; } ha_core::partition::SetOutcome::Outdated { latest } => { let _: u64 = latest; } } }
fn _3202() { fn is<X: Clone + Debug + Eq + PartialEq + Copy + Send + Sync + ?Sized>() {} is::<ha_core::partition::SetOutcome>(); }

// ha_core::partition::planner::Loads
fn _3203(a0: &ha_core::partition::planner::Loads, a1: &str, a2: f64) -> Result<(), ha_core::Error> { <ha_core::partition::planner::Loads>::set_name(a0, a1, a2) }

// ha_core::partition::planner::Problem
fn _3204(a0: &ha_core::partition::planner::Problem, a1: usize) -> Option<&str> { <ha_core::partition::planner::Problem>::name_of(a0, a1) }
fn _3205(a0: ha_core::partition::planner::Problem, a1: impl IntoIterator<Item = impl AsRef<str>>) -> Result<ha_core::partition::planner::Problem, ha_core::Error> { <ha_core::partition::planner::Problem>::with_names(a0, a1) }

// ha_core::partition::planner::Seat
fn _3206(a0: ha_core::partition::planner::Seat, a1: u32) -> ha_core::partition::planner::Seat { <ha_core::partition::planner::Seat>::at_most(a0, a1) }
fn _3207(a0: ha_core::partition::planner::Seat, a1: impl IntoIterator<Item = impl Into<String>>) -> ha_core::partition::planner::Seat { <ha_core::partition::planner::Seat>::can_run(a0, a1) }
fn _3208(a0: &ha_core::partition::planner::Seat, a1: usize) -> bool { <ha_core::partition::planner::Seat>::has_room(a0, a1) }

// ha_core::partition::planner::StaticMap
fn _3209(a0: ha_core::partition::planner::StaticMap, a1: impl Into<String>, a2: impl Into<String>) -> ha_core::partition::planner::StaticMap { <ha_core::partition::planner::StaticMap>::put_name(a0, a1, a2) }

// ha_core::probe::HealthReport
fn _3210(a: &ha_core::probe::HealthReport) { let _: &Vec<ha_core::Stall> = &a.stalls; }

// ha_core::runtime::Processes
fn _3211(a0: &dyn ha_core::runtime::Processes) -> Option<String> { ha_core::runtime::Processes::invocation(a0) }

// ha_core::runtime::virtual_time::Clock
fn _3212(a0: Duration) -> Arc<ha_core::runtime::virtual_time::Clock> { <ha_core::runtime::virtual_time::Clock>::start(a0) }
fn _3213(a0: &Arc<ha_core::runtime::virtual_time::Clock>) -> Arc<ha_core::runtime::virtual_time::NodeRuntime> { <ha_core::runtime::virtual_time::Clock>::node(a0) }
fn _3214(a0: &ha_core::runtime::virtual_time::Clock) -> Duration { <ha_core::runtime::virtual_time::Clock>::wall(a0) }

// ha_core::runtime::virtual_time::NodeRuntime
fn _3215(a0: &ha_core::runtime::virtual_time::NodeRuntime) { <ha_core::runtime::virtual_time::NodeRuntime>::crash(a0) }
fn _3216() { fn is<X: ha_core::runtime::Runtime + ?Sized>() {} is::<ha_core::runtime::virtual_time::NodeRuntime>(); }

// ha_core::spi::Capabilities
fn _3217(a: &ha_core::spi::Capabilities) { let _: &Option<u64> = &a.entries_advised; }

// ha_core::spi::MoveHooks
#[derive(Debug)]
struct OwnHooks;
impl ha_core::spi::MoveHooks for OwnHooks {
    fn sessions<'life0, 'async_trait>(self: &'life0 Self) -> Pin<Box<dyn Future<Output = Result<Vec<ha_core::spi::OpenSession>, ha_core::Error>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { unimplemented!() }
}
fn _3218(a0: &dyn ha_core::spi::MoveHooks) -> ha_core::runtime::BoxFuture<'_, Result<Vec<ha_core::spi::OpenSession>, ha_core::Error>> { ha_core::spi::MoveHooks::sessions(a0) }
fn _3219(a0: &dyn ha_core::spi::MoveHooks) -> ha_core::runtime::BoxFuture<'_, Result<(), ha_core::Error>> { ha_core::spi::MoveHooks::check_rights(a0) }
fn _3220(a0: &dyn ha_core::spi::MoveHooks) -> ha_core::runtime::BoxFuture<'_, Result<(), ha_core::Error>> { ha_core::spi::MoveHooks::flush(a0) }
fn _3221<'a>(a0: &'a dyn ha_core::spi::MoveHooks, a1: &'a ha_core::spi::Stamp) -> ha_core::runtime::BoxFuture<'a, Result<(), ha_core::Error>> { ha_core::spi::MoveHooks::admit_producers(a0, a1) }
fn _3222<'a>(a0: &'a dyn ha_core::spi::MoveHooks, a1: &'a ha_core::spi::Stamp) -> ha_core::runtime::BoxFuture<'a, Result<(), ha_core::Error>> { ha_core::spi::MoveHooks::refuse_producers(a0, a1) }

// ha_core::spi::OpenSession
fn _3223(a: &ha_core::spi::OpenSession) { let _: &ha_core::spi::SessionId = &a.id; }
fn _3224(a: &ha_core::spi::OpenSession) { let _: &String = &a.node; }
fn _3225(a0: ha_core::spi::SessionId, a1: impl Into<String>) -> ha_core::spi::OpenSession { <ha_core::spi::OpenSession>::new(a0, a1) }
fn _3226() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_core::spi::OpenSession>(); }

// ha_core::spi::Page
fn _3227(a0: &ha_core::spi::Page) -> Option<&ha_core::spi::Name> { <ha_core::spi::Page>::end(a0) }
fn _3228(a0: ha_core::spi::Page, a1: ha_core::spi::Name) -> ha_core::spi::Page { <ha_core::spi::Page>::needed_before(a0, a1) }

// ha_core::spi::Session
fn _3229(a0: &dyn ha_core::spi::Session) -> ha_core::runtime::BoxFuture<'_, Result<(), ha_core::Error>> { ha_core::spi::Session::close_last(a0) }
fn _3230(a0: &dyn ha_core::spi::Session) -> Option<Arc<dyn ha_core::spi::MoveHooks>> { ha_core::spi::Session::move_hooks(a0) }

// ha_core::work_set::Retry
fn _3231(a: &ha_core::work_set::Retry) { let _: &bool = &a.consecutive_failures; }
fn _3232(a0: ha_core::work_set::Retry, a1: bool) -> ha_core::work_set::Retry { <ha_core::work_set::Retry>::consecutive_failures(a0, a1) }

// ha_core::work_set::Seen
fn _3233<T>(a0: &ha_core::work_set::Seen<T>) -> bool { <ha_core::work_set::Seen<T>>::is_kept(a0) }

// ha_core::work_set::WorkSet
fn _3234<T>(a0: ha_core::work_set::WorkSet<T>, a1: usize) -> ha_core::work_set::WorkSet<T> { <ha_core::work_set::WorkSet<T>>::keep(a0, a1) }
fn _3235<T>(a0: &ha_core::work_set::WorkSet<T>, a1: ha_core::work_set::OnDeadLetter) -> impl Future<Output = Result<(), ha_core::Error>> + Send { <ha_core::work_set::WorkSet<T>>::ensure_keys(a0, a1) }
}

#[cfg(feature = "local")]
mod ha_backend_local_items {
use super::*;

// ha_backend_local::Durability
fn _1862(a: &ha_backend_local::Durability) -> bool { matches!(a, ha_backend_local::Durability::Normal { .. }) }
fn _1863(a: &ha_backend_local::Durability) -> bool { matches!(a, ha_backend_local::Durability::Full { .. }) }
fn _1864() { fn is<X: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_backend_local::Durability>(); }

// ha_backend_local::LocalBackend
fn _1865(a0: ha_backend_local::LocalConfig) -> ha_backend_local::LocalBackend { <ha_backend_local::LocalBackend>::new(a0) }
fn _1866(a0: &ha_backend_local::LocalBackend) -> Result<Option<u32>, ha_core::Error> { <ha_backend_local::LocalBackend>::writer(a0) }
fn _1867() { fn is<X: Clone + Debug + Send + Sync + ha_core::spi::Backend + ?Sized>() {} is::<ha_backend_local::LocalBackend>(); }

// ha_backend_local::LocalConfig
fn _1868(a0: impl Into<PathBuf>) -> ha_backend_local::LocalConfig { <ha_backend_local::LocalConfig>::new(a0) }
fn _1869(a0: &ha_core::StoreUrl) -> Result<ha_backend_local::LocalConfig, ha_core::Error> { <ha_backend_local::LocalConfig>::from_url(a0) }
fn _1870(a0: ha_backend_local::LocalConfig, a1: Duration) -> Result<ha_backend_local::LocalConfig, ha_core::Error> { <ha_backend_local::LocalConfig>::timeout(a0, a1) }
fn _1871(a0: ha_backend_local::LocalConfig, a1: ha_backend_local::Durability) -> ha_backend_local::LocalConfig { <ha_backend_local::LocalConfig>::durability(a0, a1) }
fn _1872() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_backend_local::LocalConfig>(); }
}

#[cfg(feature = "redis")]
mod ha_backend_redis_items {
use super::*;

// ha_backend_redis::Acks
fn _1873(a: &ha_backend_redis::Acks) -> bool { matches!(a, ha_backend_redis::Acks::None { .. }) }
fn _1874(a: &ha_backend_redis::Acks) -> bool { matches!(a, ha_backend_redis::Acks::AtLeast { 0: _, .. }) }
fn _1875(a: &ha_backend_redis::Acks) -> bool { matches!(a, ha_backend_redis::Acks::All { .. }) }
fn _1876() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_backend_redis::Acks>(); }

// ha_backend_redis::RedisBackend
fn _1877(a0: ha_backend_redis::RedisConfig) -> ha_backend_redis::RedisBackend { <ha_backend_redis::RedisBackend>::new(a0) }
fn _1878() { fn is<X: Clone + Debug + Send + Sync + ha_core::spi::Backend + ?Sized>() {} is::<ha_backend_redis::RedisBackend>(); }

// ha_backend_redis::RedisConfig
fn _1879(a0: impl Into<String>, a1: u16) -> ha_backend_redis::RedisConfig { <ha_backend_redis::RedisConfig>::new(a0, a1) }
fn _1880(a0: impl Into<PathBuf>) -> ha_backend_redis::RedisConfig { <ha_backend_redis::RedisConfig>::socket(a0) }
fn _1881<H: Into<String>>(a0: impl IntoIterator<Item = (H, u16)>, a1: impl Into<String>) -> Result<ha_backend_redis::RedisConfig, ha_core::Error> { <ha_backend_redis::RedisConfig>::sentinel(a0, a1) }
fn _1882<H: Into<String>>(a0: impl IntoIterator<Item = (H, u16)>) -> Result<ha_backend_redis::RedisConfig, ha_core::Error> { <ha_backend_redis::RedisConfig>::cluster(a0) }
fn _1883(a0: ha_backend_redis::RedisConfig, a1: Option<&str>, a2: ha_core::Secret) -> ha_backend_redis::RedisConfig { <ha_backend_redis::RedisConfig>::credentials(a0, a1, a2) }
fn _1884(a0: ha_backend_redis::RedisConfig, a1: Option<&str>, a2: ha_core::Secret) -> Result<ha_backend_redis::RedisConfig, ha_core::Error> { <ha_backend_redis::RedisConfig>::sentinel_credentials(a0, a1, a2) }
fn _1885(a0: ha_backend_redis::RedisConfig, a1: u16) -> Result<ha_backend_redis::RedisConfig, ha_core::Error> { <ha_backend_redis::RedisConfig>::database(a0, a1) }
fn _1886(a0: ha_backend_redis::RedisConfig, a1: ha_backend_redis::Acks) -> Result<ha_backend_redis::RedisConfig, ha_core::Error> { <ha_backend_redis::RedisConfig>::acks(a0, a1) }
fn _1887(a0: ha_backend_redis::RedisConfig, a1: impl Into<String>) -> Result<ha_backend_redis::RedisConfig, ha_core::Error> { <ha_backend_redis::RedisConfig>::prefix(a0, a1) }
fn _1888(a0: ha_backend_redis::RedisConfig, a1: Duration) -> Result<ha_backend_redis::RedisConfig, ha_core::Error> { <ha_backend_redis::RedisConfig>::timeout(a0, a1) }
fn _1889(a0: ha_backend_redis::RedisConfig, a1: Duration) -> ha_backend_redis::RedisConfig { <ha_backend_redis::RedisConfig>::recovery_hold(a0, a1) }
fn _1890(a0: ha_backend_redis::RedisConfig) -> ha_backend_redis::RedisConfig { <ha_backend_redis::RedisConfig>::trust_first_use(a0) }
fn _1891(a0: ha_backend_redis::RedisConfig) -> ha_backend_redis::RedisConfig { <ha_backend_redis::RedisConfig>::accept_eviction(a0) }
fn _1892(a0: ha_backend_redis::RedisConfig, a1: ha_backend_redis::RedisTls) -> Result<ha_backend_redis::RedisConfig, ha_core::Error> { <ha_backend_redis::RedisConfig>::tls(a0, a1) }
fn _1893(a0: &ha_core::StoreUrl) -> Result<ha_backend_redis::RedisConfig, ha_core::Error> { <ha_backend_redis::RedisConfig>::from_url(a0) }
fn _1894() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_backend_redis::RedisConfig>(); }

// ha_backend_redis::RedisTls
fn _1895(a: &ha_backend_redis::RedisTls) { let _: &Option<PathBuf> = &a.ca; }
fn _1896(a: &ha_backend_redis::RedisTls) { let _: &Option<PathBuf> = &a.certificate; }
fn _1897(a: &ha_backend_redis::RedisTls) { let _: &Option<PathBuf> = &a.key; }
fn _1898(a: &ha_backend_redis::RedisTls) { let _: &Option<String> = &a.domain; }
fn _1899() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_backend_redis::RedisTls>(); }

// ha_backend_redis::RedisConfig
fn _3058(a0: ha_backend_redis::RedisConfig, a1: Option<&str>, a2: ha_core::PasswordSource) -> ha_backend_redis::RedisConfig { <ha_backend_redis::RedisConfig>::credentials_from(a0, a1, a2) }
fn _3059(a0: ha_backend_redis::RedisConfig, a1: Option<&str>, a2: ha_core::PasswordSource) -> Result<ha_backend_redis::RedisConfig, ha_core::Error> { <ha_backend_redis::RedisConfig>::sentinel_credentials_from(a0, a1, a2) }
fn _3060(a: ha_backend_redis_lite::RedisConfig) -> ha_backend_redis::RedisConfig { a }

// ha_backend_redis::RedisBackend
fn _3236(a0: &ha_backend_redis::RedisBackend, a1: &ha_core::spi::Name, a2: Arc<dyn ha_core::runtime::Runtime>) -> impl Future<Output = Result<Option<String>, ha_core::Error>> + Send { <ha_backend_redis::RedisBackend>::single_point_of_failure(a0, a1, a2) }
}

#[cfg(feature = "zk")]
mod ha_backend_zk_items {
use super::*;

// ha_backend_zk::ZkBackend
fn _1900(a0: ha_backend_zk::ZkConfig) -> ha_backend_zk::ZkBackend { <ha_backend_zk::ZkBackend>::new(a0) }
fn _1901() { fn is<X: Clone + Debug + Send + Sync + ha_core::spi::Backend + ?Sized>() {} is::<ha_backend_zk::ZkBackend>(); }
fn _1902(a0: &ha_backend_zk::ZkBackend) -> impl Future<Output = Option<bool>> + Send { <ha_backend_zk::ZkBackend>::can_lose_data(a0) }

// ha_backend_zk::ZkConfig
fn _1903<S: Into<String>>(a0: impl IntoIterator<Item = S>) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::new(a0) }
fn _1904(a0: &ha_core::StoreUrl) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::from_url(a0) }
fn _1905(a0: ha_backend_zk::ZkConfig, a1: impl Into<String>) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::chroot(a0, a1) }
fn _1906(a0: ha_backend_zk::ZkConfig, a1: Duration) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::timeout(a0, a1) }
fn _1907(a0: ha_backend_zk::ZkConfig, a1: Duration) -> ha_backend_zk::ZkConfig { <ha_backend_zk::ZkConfig>::recovery_hold(a0, a1) }
fn _1908(a0: ha_backend_zk::ZkConfig, a1: impl Into<String>, a2: ha_core::Secret) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::digest(a0, a1, a2) }
fn _1909(a0: ha_backend_zk::ZkConfig, a1: impl Into<String>, a2: ha_core::Secret) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::sasl(a0, a1, a2) }
fn _1910(a0: ha_backend_zk::ZkConfig) -> ha_backend_zk::ZkConfig { <ha_backend_zk::ZkConfig>::open_to_everybody(a0) }
fn _1911(a0: ha_backend_zk::ZkConfig, a1: ha_backend_zk::ZkTls) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::tls(a0, a1) }
fn _1912() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_backend_zk::ZkConfig>(); }
fn _1913(a0: ha_backend_zk::ZkConfig, a1: &str) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::kerberos(a0, a1) }
fn _1914(a0: ha_backend_zk::ZkConfig) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::zookeeper_client(a0) }

// ha_backend_zk::ZkTls
fn _1915(a: &ha_backend_zk::ZkTls) { let _: &Option<PathBuf> = &a.ca; }
fn _1916(a: &ha_backend_zk::ZkTls) { let _: &Option<PathBuf> = &a.certificate; }
fn _1917(a: &ha_backend_zk::ZkTls) { let _: &Option<PathBuf> = &a.key; }
fn _1918(a0: impl Into<PathBuf>) -> ha_backend_zk::ZkTls { <ha_backend_zk::ZkTls>::new(a0) }
fn _1919(a0: ha_backend_zk::ZkTls, a1: impl Into<PathBuf>, a2: impl Into<PathBuf>) -> ha_backend_zk::ZkTls { <ha_backend_zk::ZkTls>::identity(a0, a1, a2) }
fn _1920() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_backend_zk::ZkTls>(); }

// ha_backend_zk::ZkConfig
fn _3061(a0: ha_backend_zk::ZkConfig, a1: impl Into<String>, a2: ha_core::PasswordSource) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::digest_from(a0, a1, a2) }
fn _3062(a0: ha_backend_zk::ZkConfig, a1: impl Into<String>, a2: ha_core::PasswordSource) -> Result<ha_backend_zk::ZkConfig, ha_core::Error> { <ha_backend_zk::ZkConfig>::sasl_from(a0, a1, a2) }
fn _3063(a: ha_backend_zk_lite::ZkConfig) -> ha_backend_zk::ZkConfig { a }

// ha_backend_zk::ZkBackend
fn _3237(a0: &ha_backend_zk::ZkBackend, a1: Arc<dyn ha_core::runtime::Runtime>) -> impl Future<Output = Result<Option<String>, ha_core::Error>> + Send { <ha_backend_zk::ZkBackend>::single_point_of_failure(a0, a1) }
fn _3238(a0: &ha_backend_zk::ZkBackend) -> impl Future<Output = Vec<String>> + Send { <ha_backend_zk::ZkBackend>::storage_warnings(a0) }

// ha_backend_zk::ZkConfig
fn _3239(a0: ha_backend_zk::ZkConfig, a1: Duration) -> ha_backend_zk::ZkConfig { <ha_backend_zk::ZkConfig>::forget_after(a0, a1) }
}

#[cfg(feature = "etcd")]
mod ha_backend_etcd_items {
use super::*;

// ha_backend_etcd::EtcdBackend
fn _1921(a0: ha_backend_etcd::EtcdConfig) -> ha_backend_etcd::EtcdBackend { <ha_backend_etcd::EtcdBackend>::new(a0) }
fn _1922() { fn is<X: Clone + Debug + Send + Sync + ha_core::spi::Backend + ?Sized>() {} is::<ha_backend_etcd::EtcdBackend>(); }

// ha_backend_etcd::EtcdConfig
fn _1923<E: Into<String>>(a0: impl IntoIterator<Item = E>) -> Result<ha_backend_etcd::EtcdConfig, ha_core::Error> { <ha_backend_etcd::EtcdConfig>::new(a0) }
fn _1924(a0: &ha_core::StoreUrl) -> Result<ha_backend_etcd::EtcdConfig, ha_core::Error> { <ha_backend_etcd::EtcdConfig>::from_url(a0) }
fn _1925(a0: ha_backend_etcd::EtcdConfig, a1: impl Into<String>) -> Result<ha_backend_etcd::EtcdConfig, ha_core::Error> { <ha_backend_etcd::EtcdConfig>::prefix(a0, a1) }
fn _1926(a0: ha_backend_etcd::EtcdConfig, a1: Duration) -> Result<ha_backend_etcd::EtcdConfig, ha_core::Error> { <ha_backend_etcd::EtcdConfig>::timeout(a0, a1) }
fn _1927(a0: ha_backend_etcd::EtcdConfig, a1: Duration) -> ha_backend_etcd::EtcdConfig { <ha_backend_etcd::EtcdConfig>::recovery_hold(a0, a1) }
fn _1928(a0: ha_backend_etcd::EtcdConfig, a1: impl Into<String>, a2: ha_core::Secret) -> ha_backend_etcd::EtcdConfig { <ha_backend_etcd::EtcdConfig>::credentials(a0, a1, a2) }
fn _1929(a0: ha_backend_etcd::EtcdConfig, a1: ha_backend_etcd::EtcdTls) -> Result<ha_backend_etcd::EtcdConfig, ha_core::Error> { <ha_backend_etcd::EtcdConfig>::tls(a0, a1) }
fn _1930() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_backend_etcd::EtcdConfig>(); }
fn _1931(a0: ha_backend_etcd::EtcdConfig, a1: ha_backend_etcd::EtcdTransport) -> Result<ha_backend_etcd::EtcdConfig, ha_core::Error> { <ha_backend_etcd::EtcdConfig>::transport(a0, a1) }

// ha_backend_etcd::EtcdTls
fn _1932(a: &ha_backend_etcd::EtcdTls) { let _: &Option<PathBuf> = &a.ca; }
fn _1933(a: &ha_backend_etcd::EtcdTls) { let _: &Option<PathBuf> = &a.certificate; }
fn _1934(a: &ha_backend_etcd::EtcdTls) { let _: &Option<PathBuf> = &a.key; }
fn _1935(a: &ha_backend_etcd::EtcdTls) { let _: &Option<String> = &a.domain; }
fn _1936() { fn is<X: Clone + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_backend_etcd::EtcdTls>(); }

// ha_backend_etcd::EtcdTransport
fn _1937(a: &ha_backend_etcd::EtcdTransport) -> bool { matches!(a, ha_backend_etcd::EtcdTransport::Own { .. }) }
fn _1938(a: &ha_backend_etcd::EtcdTransport) -> bool { matches!(a, ha_backend_etcd::EtcdTransport::EtcdClient { .. }) }
fn _1939() { fn is<X: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_backend_etcd::EtcdTransport>(); }

// ha_backend_etcd::EtcdConfig
fn _3064(a0: ha_backend_etcd::EtcdConfig, a1: impl Into<String>, a2: ha_core::PasswordSource) -> ha_backend_etcd::EtcdConfig { <ha_backend_etcd::EtcdConfig>::credentials_from(a0, a1, a2) }
fn _3065(a: ha_backend_etcd_lite::EtcdConfig) -> ha_backend_etcd::EtcdConfig { a }

// ha_backend_etcd::EtcdBackend
fn _3240(a0: &ha_backend_etcd::EtcdBackend, a1: Arc<dyn ha_core::runtime::Runtime>) -> impl Future<Output = Option<bool>> + Send { <ha_backend_etcd::EtcdBackend>::can_end_sessions_early(a0, a1) }
fn _3241(a0: &ha_backend_etcd::EtcdBackend, a1: Arc<dyn ha_core::runtime::Runtime>) -> impl Future<Output = Result<Option<String>, ha_core::Error>> + Send { <ha_backend_etcd::EtcdBackend>::single_point_of_failure(a0, a1) }
fn _3242(a0: &ha_backend_etcd::EtcdBackend, a1: Arc<dyn ha_core::runtime::Runtime>) -> impl Future<Output = Vec<String>> + Send { <ha_backend_etcd::EtcdBackend>::storage_warnings(a0, a1) }
}

mod ha_conformance_items {
use super::*;

// ha_conformance::Case
fn _1940(a: &ha_conformance::Case) { let _: &&'static str = &a.name; }
fn _1941(a: &ha_conformance::Case) { let _: &&'static str = &a.guarantee; }
fn _1942(a: &ha_conformance::Case) { let _: &&'static [ha_conformance::Need] = &a.needs; }
fn _1943(a: &ha_conformance::Case) { let _: &fn(ha_conformance::Context) -> ha_conformance::CaseFuture = &a.run; }
fn _1944(a0: &ha_conformance::Case, a1: &ha_core::spi::Capabilities, a2: Option<&dyn ha_conformance::Faults>) -> Option<String> { <ha_conformance::Case>::unmet(a0, a1, a2) }
fn _1945() { fn is<X: Clone + Copy + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::Case>(); }
use ha_conformance::CaseFuture as _1946;

// ha_conformance::CommitFault
fn _1947(a: &ha_conformance::CommitFault) -> bool { matches!(a, ha_conformance::CommitFault::Pass { .. }) }
fn _1948(a: &ha_conformance::CommitFault) -> bool { matches!(a, ha_conformance::CommitFault::LoseRequest { .. }) }
fn _1949(a: &ha_conformance::CommitFault) -> bool { matches!(a, ha_conformance::CommitFault::LoseReply { .. }) }
fn _1950(a: &ha_conformance::CommitFault) -> bool { matches!(a, ha_conformance::CommitFault::Delay { 0: _, .. }) }
fn _1951() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::CommitFault>(); }

// ha_conformance::Context
fn _1952(a0: &ha_conformance::Context) -> Duration { <ha_conformance::Context>::ttl(a0) }
fn _1953(a0: &ha_conformance::Context) -> Duration { <ha_conformance::Context>::margin(a0) }
fn _1954(a0: &ha_conformance::Context) -> &ha_core::spi::Name { <ha_conformance::Context>::namespace(a0) }
fn _1955(a0: &ha_conformance::Context) -> (ha_core::spi::Name, Arc<dyn ha_core::spi::Backend>) { <ha_conformance::Context>::connect(a0) }
fn _1956(a0: &ha_conformance::Context, a1: &str) -> Arc<dyn ha_core::spi::Backend> { <ha_conformance::Context>::connect_as(a0, a1) }
fn _1957(a0: &ha_conformance::Context, a1: &str) -> ha_core::spi::SessionRequest { <ha_conformance::Context>::request(a0, a1) }
fn _1958(a0: &ha_conformance::Context) -> impl Future<Output = Arc<dyn ha_core::spi::Session>> + Send { <ha_conformance::Context>::session(a0) }
fn _1959(a0: &ha_conformance::Context, a1: &str) -> impl Future<Output = Arc<dyn ha_core::spi::Session>> + Send { <ha_conformance::Context>::session_of(a0, a1) }
fn _1960(a0: &ha_conformance::Context, a1: &dyn ha_core::spi::Backend) -> Duration { <ha_conformance::Context>::calm_ttl(a0, a1) }
fn _1961(a0: &ha_conformance::Context) -> impl Future<Output = Arc<dyn ha_core::spi::Session>> + Send { <ha_conformance::Context>::mortal_session(a0) }
fn _1962(a0: &ha_conformance::Context) -> impl Future<Output = Arc<dyn ha_core::spi::Session>> + Send { <ha_conformance::Context>::observer(a0) }
fn _1963(a0: &ha_conformance::Context, a1: &dyn ha_core::spi::Backend, a2: ha_core::spi::SessionRequest) -> impl Future<Output = Arc<dyn ha_core::spi::Session>> + Send { <ha_conformance::Context>::open(a0, a1, a2) }
fn _1964(a0: &ha_conformance::Context, a1: &str) -> ha_core::spi::Collection { <ha_conformance::Context>::collection(a0, a1) }
fn _1965(a0: &ha_conformance::Context, a1: &str, a2: &str) -> ha_core::spi::Key { <ha_conformance::Context>::key(a0, a1, a2) }
fn _1966(a0: &ha_conformance::Context) -> Arc<dyn ha_conformance::Faults> { <ha_conformance::Context>::faults(a0) }
fn _1967(a0: &ha_conformance::Context, a1: ha_conformance::Fault) -> impl Future<Output = ()> + Send { <ha_conformance::Context>::inject(a0, a1) }
async fn _1968(a0: &ha_conformance::Context, a1: &str, a2: u32, a3: impl AsyncFnMut() -> bool) { <ha_conformance::Context>::until(a0, a1, a2, a3).await }
async fn _1969<T: PartialEq>(a0: &ha_conformance::Context, a1: &str, a2: impl FnMut() -> T) -> T { <ha_conformance::Context>::settled(a0, a1, a2).await }
async fn _1970<T>(a0: &ha_conformance::Context, a1: &str, a2: u32, a3: impl Future<Output = T>) -> T { <ha_conformance::Context>::within(a0, a1, a2, a3).await }
async fn _1971<T: Debug>(a0: &ha_conformance::Context, a1: &str, a2: Duration, a3: impl Future<Output = T>) { <ha_conformance::Context>::not_within(a0, a1, a2, a3).await }
fn _1972(a0: &ha_conformance::Context, a1: &str) -> impl Future<Output = ha_core::Coordinator> + Send { <ha_conformance::Context>::node(a0, a1) }
fn _1973(a0: &ha_conformance::Context, a1: &str) -> impl Future<Output = ha_core::Coordinator> + Send { <ha_conformance::Context>::mortal_node(a0, a1) }
fn _1974(a0: &ha_conformance::Context, a1: &str) -> impl Future<Output = (ha_core::Coordinator, ha_core::runtime::IoThread)> + Send { <ha_conformance::Context>::doomed_node(a0, a1) }
fn _1975(a0: &ha_conformance::Context, a1: &str) -> ha_core::CoordinatorBuilder { <ha_conformance::Context>::builder(a0, a1) }
fn _1976(a0: &ha_conformance::Context, a1: Arc<dyn ha_core::spi::Backend>, a2: &str) -> ha_core::CoordinatorBuilder { <ha_conformance::Context>::builder_on(a0, a1, a2) }
fn _1977() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::Context>(); }

// ha_conformance::Fault
fn _1978(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::Commits { 0: _, 1: _, .. }) }
fn _1979(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::Cut { 0: _, .. }) }
fn _1980(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::CutReplies { 0: _, .. }) }
fn _1981(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::Heal { 0: _, .. }) }
fn _1982(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::Slow { 0: _, 1: _, .. }) }
fn _1983(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::FailRenewals { 0: _, .. }) }
fn _1984(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::YieldAlways { 0: _, .. }) }
fn _1985(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::InterruptWatches { 0: _, .. }) }
fn _1986(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::Expire { 0: _, .. }) }
fn _1987(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::Delete { 0: _, 1: _, .. }) }
fn _1988(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::Record { .. }) }
fn _1989(a: &ha_conformance::Fault) -> bool { matches!(a, ha_conformance::Fault::Forget { 0: _, .. }) }
fn _1990(a0: &ha_conformance::Fault) -> Option<ha_conformance::FaultKind> { <ha_conformance::Fault>::kind(a0) }
fn _1991() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::Fault>(); }
use ha_conformance::FaultInjector as _1992;

// ha_conformance::FaultKind
fn _1993(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::Commits { .. }) }
fn _1994(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::Cut { .. }) }
fn _1995(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::CutReplies { .. }) }
fn _1996(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::Slow { .. }) }
fn _1997(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::FailRenewals { .. }) }
fn _1998(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::YieldAlways { .. }) }
fn _1999(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::InterruptWatches { .. }) }
fn _2000(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::Expire { .. }) }
fn _2001(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::Delete { .. }) }
fn _2002(a: &ha_conformance::FaultKind) -> bool { matches!(a, ha_conformance::FaultKind::Forget { .. }) }
fn _2003(a0: ha_conformance::FaultKind) -> bool { <ha_conformance::FaultKind>::is_on_the_way(a0) }
fn _2004() { fn is<X: Clone + Copy + Debug + Display + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::FaultKind>(); }

// ha_conformance::Faults
#[derive(Debug)]
struct Own8;
impl ha_conformance::Faults for Own8 {
    fn offers(self: &Self, _: ha_conformance::FaultKind) -> bool { unimplemented!() }
    fn inject<'life0, 'async_trait>(self: &'life0 Self, _: ha_conformance::Fault) -> Pin<Box<dyn Future<Output = ()> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { unimplemented!() }
}
fn _2006(a0: &Own8, a1: ha_conformance::FaultKind) -> bool { <Own8 as ha_conformance::Faults>::offers(a0, a1) }
fn _2007<'life0, 'async_trait>(a0: &'life0 Own8, a1: ha_conformance::Fault) -> Pin<Box<dyn Future<Output = ()> + Send + 'async_trait>> where Own8: 'async_trait, 'life0: 'async_trait { <Own8 as ha_conformance::Faults>::inject(a0, a1) }

// ha_conformance::Harness
#[derive(Debug)]
struct Own9;
impl ha_conformance::Harness for Own9 {
    fn name(self: &Self) -> &str { unimplemented!() }
    fn store(self: &Self) -> Result<Arc<dyn ha_conformance::Store>, ha_conformance::Missing> { unimplemented!() }
    fn ttl(self: &Self) -> Duration { unimplemented!() }
}
fn _2009(a0: &Own9) -> &str { <Own9 as ha_conformance::Harness>::name(a0) }
fn _2010(a0: &Own9) -> Result<Arc<dyn ha_conformance::Store>, ha_conformance::Missing> { <Own9 as ha_conformance::Harness>::store(a0) }
fn _2011(a0: &Own9) -> Duration { <Own9 as ha_conformance::Harness>::ttl(a0) }
fn _2012(a0: &Own9) -> Duration { <Own9 as ha_conformance::Harness>::margin(a0) }
fn _2013(a0: &Own9) -> Duration { <Own9 as ha_conformance::Harness>::bound(a0) }
fn _2014(a0: &Own9, a1: &ha_conformance::Case) -> Option<String> { <Own9 as ha_conformance::Harness>::exceeded_limit(a0, a1) }

// ha_conformance::MemoryHarness
fn _2015() -> ha_conformance::MemoryHarness { <ha_conformance::MemoryHarness>::new() }
fn _2016() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ha_conformance::Harness + ?Sized>() {} is::<ha_conformance::MemoryHarness>(); }

// ha_conformance::Missing
fn _2017(a0: impl Display) -> ha_conformance::Missing { <ha_conformance::Missing>::new(a0) }
fn _2018() { fn is<X: Clone + Debug + Display + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::Missing>(); }

// ha_conformance::Need
fn _2019(a: &ha_conformance::Need) -> bool { matches!(a, ha_conformance::Need::EndsSessions { .. }) }
fn _2020(a: &ha_conformance::Need) -> bool { matches!(a, ha_conformance::Need::LinearizableReads { .. }) }
fn _2021(a: &ha_conformance::Need) -> bool { matches!(a, ha_conformance::Need::Touches { .. }) }
fn _2022(a: &ha_conformance::Need) -> bool { matches!(a, ha_conformance::Need::Fault { 0: _, .. }) }
fn _2023(a: &ha_conformance::Need) -> bool { matches!(a, ha_conformance::Need::Reconciliation { .. }) }
fn _2024(a0: ha_conformance::Need, a1: &ha_core::spi::Capabilities, a2: Option<&dyn ha_conformance::Faults>) -> Option<String> { <ha_conformance::Need>::unmet(a0, a1, a2) }
fn _2025() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::Need>(); }
fn _2026(a: &ha_conformance::Need) -> bool { matches!(a, ha_conformance::Need::Collections { .. }) }
fn _2027(a: &ha_conformance::Need) -> bool { matches!(a, ha_conformance::Need::Clock { .. }) }

// ha_conformance::Store
#[derive(Debug)]
struct Own10;
impl ha_conformance::Store for Own10 {
    fn connect(self: &Self, _: &ha_core::spi::Name) -> Arc<dyn ha_core::spi::Backend> { unimplemented!() }
    fn faults(self: &Self) -> Option<Arc<dyn ha_conformance::Faults>> { unimplemented!() }
}
fn _2029(a0: &Own10, a1: &ha_core::spi::Name) -> Arc<dyn ha_core::spi::Backend> { <Own10 as ha_conformance::Store>::connect(a0, a1) }
fn _2030(a0: &Own10, a1: &ha_core::spi::Name) -> Arc<dyn ha_core::spi::Backend> { <Own10 as ha_conformance::Store>::connect_straight(a0, a1) }
fn _2031(a0: &Own10) -> Option<Arc<dyn ha_conformance::Faults>> { <Own10 as ha_conformance::Store>::faults(a0) }

// ha_conformance::Verdict
fn _2032(a: &ha_conformance::Verdict) -> bool { matches!(a, ha_conformance::Verdict::Passed { .. }) }
fn _2033(a: &ha_conformance::Verdict) -> bool { matches!(a, ha_conformance::Verdict::Ignored { 0: _, .. }) }
fn _2034(a: &ha_conformance::Verdict) -> bool { matches!(a, ha_conformance::Verdict::Failed { 0: _, .. }) }
fn _2035() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::Verdict>(); }

// ha_conformance::Ways
fn _2036(a0: Duration) -> ha_conformance::Ways { <ha_conformance::Ways>::new(a0) }
fn _2037(a0: &ha_conformance::Ways, a1: &ha_core::spi::Name, a2: Arc<dyn ha_core::spi::Backend>) -> Arc<dyn ha_core::spi::Backend> { <ha_conformance::Ways>::lead(a0, a1, a2) }
fn _2038() { fn is<X: Clone + Debug + Send + Sync + ha_conformance::Faults + ?Sized>() {} is::<ha_conformance::Ways>(); }

// ha_conformance::batches::commit_once
fn _2039(a0: &dyn ha_core::spi::Session) -> impl Future<Output = ()> + Send { ha_conformance::batches::commit_once(a0) }

// ha_conformance::batches::create_once
fn _2040(a0: &dyn ha_core::spi::Session) -> impl Future<Output = ()> + Send { ha_conformance::batches::create_once(a0) }

// ha_conformance::batches::is_batch
fn _2041(a0: &[u8]) -> bool { ha_conformance::batches::is_batch(a0) }

// ha_conformance::batches::prepare
fn _2042(a0: &dyn ha_core::spi::Session) -> impl Future<Output = ()> + Send { ha_conformance::batches::prepare(a0) }

// ha_conformance::batches::survive_a_conflict
fn _2043(a0: &dyn ha_core::spi::Session) -> impl Future<Output = ()> + Send { ha_conformance::batches::survive_a_conflict(a0) }

// ha_conformance::batches::survive_a_late_copy
async fn _2044(a0: &dyn ha_core::spi::Session, a1: &dyn ha_core::spi::Session, a2: impl Future<Output = ()>) { ha_conformance::batches::survive_a_late_copy(a0, a1, a2).await }

// ha_conformance::batches::survive_dropped_commits
fn _2045(a0: &dyn ha_core::spi::Session) -> impl Future<Output = ()> + Send { ha_conformance::batches::survive_dropped_commits(a0) }

// ha_conformance::batches::survive_slow_callers
fn _2046(a0: &dyn ha_core::spi::Session) -> impl Future<Output = ()> + Send { ha_conformance::batches::survive_slow_callers(a0) }

// ha_conformance::cas::CasSetup
#[derive(Debug)]
struct Own22;
impl ha_conformance::cas::CasSetup for Own22 {
    fn store(self: &Self) -> Arc<dyn ha_core::cas::CasStore> { unimplemented!() }
    fn settings(self: &Self) -> ha_core::cas::CasSettings { unimplemented!() }
    fn delete_state<'life0, 'life1, 'async_trait>(self: &'life0 Self, _: &'life1 ha_core::spi::Name) -> Pin<Box<dyn Future<Output = ()> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { unimplemented!() }
}
fn _2048(a0: &Own22) -> Arc<dyn ha_core::cas::CasStore> { <Own22 as ha_conformance::cas::CasSetup>::store(a0) }
fn _2049(a0: &Own22) -> ha_core::cas::CasSettings { <Own22 as ha_conformance::cas::CasSetup>::settings(a0) }
fn _2050<'life0, 'life1, 'async_trait>(a0: &'life0 Own22, a1: &'life1 ha_core::spi::Name) -> Pin<Box<dyn Future<Output = ()> + Send + 'async_trait>> where Own22: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { <Own22 as ha_conformance::cas::CasSetup>::delete_state(a0, a1) }
fn _2051(a0: &Own22) -> Duration { <Own22 as ha_conformance::cas::CasSetup>::ttl(a0) }

// ha_conformance::cas::MemorySetup
fn _2052() { fn is<X: Clone + Debug + Default + Send + Sync + ha_conformance::cas::CasSetup + ha_core::cas::CasStore + ?Sized>() {} is::<ha_conformance::cas::MemorySetup>(); }

// ha_conformance::cas::run
fn _2053(a0: Result<impl ha_conformance::cas::CasSetup, ha_conformance::Missing>) -> ExitCode { ha_conformance::cas::run(a0) }

// ha_conformance::cas::scenarios
fn _2054(a0: &Result<Arc<dyn ha_conformance::cas::CasSetup>, ha_conformance::Missing>) -> Vec<Trial> { ha_conformance::cas::scenarios(a0) }

// ha_conformance::cases::all
fn _2055() -> impl Iterator<Item = &'static ha_conformance::Case> { ha_conformance::cases::all() }

// ha_conformance::cases::find
fn _2056(a0: &str) -> Option<&'static ha_conformance::Case> { ha_conformance::cases::find(a0) }
use ha_conformance::figures::Failure as _2057;

// ha_conformance::figures::Raw
#[derive(Debug)]
struct Own11;
impl ha_conformance::figures::Raw for Own11 {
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
fn _2059(a0: &str) -> impl Future<Output = Result<Own11, ha_conformance::figures::Failure>> + Send { <Own11 as ha_conformance::figures::Raw>::connect(a0) }
fn _2060(a0: &Own11, a1: &str) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own11 as ha_conformance::figures::Raw>::prepare(a0, a1) }
fn _2061(a0: &Own11, a1: &str) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own11 as ha_conformance::figures::Raw>::pair(a0, a1) }
fn _2062(a0: &Own11, a1: &str) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own11 as ha_conformance::figures::Raw>::contended_pair(a0, a1) }
fn _2063(a0: &Own11) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own11 as ha_conformance::figures::Raw>::round_trip(a0) }
fn _2064(a0: &Own11) -> impl Future<Output = Result<<Own11 as ha_conformance::figures::Raw>::Turn, ha_conformance::figures::Failure>> + Send { <Own11 as ha_conformance::figures::Raw>::await_turn(a0) }
fn _2065(a0: &Own11, a1: &Own11, a2: <Own11 as ha_conformance::figures::Raw>::Turn) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own11 as ha_conformance::figures::Raw>::hand_over(a0, a1, a2) }
fn _2066(a0: &Own11, a1: &[String], a2: &[u8]) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own11 as ha_conformance::figures::Raw>::add(a0, a1, a2) }
fn _2067(a0: &Own11, a1: &[String], a2: &[u8]) -> impl Future<Output = Result<(), ha_conformance::figures::Failure>> + Send { <Own11 as ha_conformance::figures::Raw>::claim_and_complete(a0, a1, a2) }

// ha_conformance::figures::Subject
#[derive(Debug)]
struct Own12;
impl ha_conformance::figures::Subject for Own12 {
    const NAME: &'static str = unimplemented!();
    const TARGETS: ha_conformance::figures::Targets = unimplemented!();
    type Raw = Own11;
    fn backend(_: &str) -> Result<Arc<dyn ha_core::spi::Backend>, ha_core::Error> { unimplemented!() }
}
fn _2069(a0: &str) -> Result<Arc<dyn ha_core::spi::Backend>, ha_core::Error> { <Own12 as ha_conformance::figures::Subject>::backend(a0) }
#[derive(Debug)]
struct Own17;
impl ha_conformance::figures::Subject for Own17 {
    const NAME: &'static str = unimplemented!();
    const TARGETS: ha_conformance::figures::Targets = unimplemented!();
    type Raw = Own11;
    fn backend(_: &str) -> Result<Arc<dyn ha_core::spi::Backend>, ha_core::Error> { unimplemented!() }
}
fn _2071(a0: &str) -> Result<Arc<dyn ha_core::spi::Backend>, ha_core::Error> { <Own17 as ha_conformance::figures::Subject>::backend(a0) }

// ha_conformance::figures::Targets
fn _2072(a: &ha_conformance::figures::Targets) { let _: &Option<&'static str> = &a.uncontended; }
fn _2073(a: &ha_conformance::figures::Targets) { let _: &Option<&'static str> = &a.many; }
fn _2074(a: &ha_conformance::figures::Targets) { let _: &Option<&'static str> = &a.hand_over; }
fn _2075(a: &ha_conformance::figures::Targets) { let _: &Option<&'static str> = &a.contended; }
fn _2076(a: &ha_conformance::figures::Targets) { let _: &Option<&'static str> = &a.passed_on; }
fn _2077(a: &ha_conformance::figures::Targets) { let _: &Option<&'static str> = &a.work_set; }
fn _2078(a: &ha_conformance::figures::Targets) { let _: &Option<&'static str> = &a.failover; }
fn _2079(a: &ha_conformance::figures::Targets) { let _: &Option<&'static str> = &a.expiry; }
fn _2080(a: &ha_conformance::figures::Targets) { let _: &Option<&'static str> = &a.rescue; }
fn _2081() { let _: ha_conformance::figures::Targets = <ha_conformance::figures::Targets>::NONE; }
fn _2082() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_conformance::figures::Targets>(); }

// ha_conformance::figures::failed
fn _2083(a0: &'static str) -> ha_conformance::figures::Failure { ha_conformance::figures::failed(a0) }

// ha_conformance::figures::items_per_second
async fn _2084(a0: &ha_core::Coordinator, a1: &str, a2: impl AsyncFn(String) -> Result<ha_core::Coordinator, ha_core::Error>) -> Result<f64, ha_conformance::figures::Failure> { ha_conformance::figures::items_per_second(a0, a1, a2).await }

// ha_conformance::figures::main
fn _2085<S: ha_conformance::figures::Subject, T>(a0: impl FnOnce() -> Result<(T, String), ha_conformance::Missing>) -> ExitCode { ha_conformance::figures::main::<S, T>(a0) }

// ha_conformance::figures::peers::Contender
fn _2086<'a>(a0: &'static str, a1: impl FnMut(usize) -> Result<f64, ha_conformance::figures::Failure> + 'a) -> ha_conformance::figures::peers::Contender<'a> { <ha_conformance::figures::peers::Contender<'a>>::new(a0, a1) }
fn _2087<'a>(a0: ha_conformance::figures::peers::Contender<'a>, a1: &'static str) -> ha_conformance::figures::peers::Contender<'a> { <ha_conformance::figures::peers::Contender<'a>>::target(a0, a1) }
fn _2088() { fn is<X: Debug + ?Sized>() {} is::<ha_conformance::figures::peers::Contender<'_>>(); }

// ha_conformance::figures::peers::ROUNDS
fn _2089() { let _: usize = ha_conformance::figures::peers::ROUNDS; }

// ha_conformance::figures::peers::Script
fn _2090(a0: &mut Command) -> Result<ha_conformance::figures::peers::Script, ha_conformance::figures::Failure> { <ha_conformance::figures::peers::Script>::start(a0) }
fn _2091(a0: &mut ha_conformance::figures::peers::Script, a1: usize) -> Result<f64, ha_conformance::figures::Failure> { <ha_conformance::figures::peers::Script>::round(a0, a1) }
fn _2092(a0: &mut ha_conformance::figures::peers::Script, a1: &str) -> Result<(), ha_conformance::figures::Failure> { <ha_conformance::figures::peers::Script>::send(a0, a1) }
fn _2093(a0: &mut ha_conformance::figures::peers::Script) -> Result<String, ha_conformance::figures::Failure> { <ha_conformance::figures::peers::Script>::receive(a0) }
fn _2094(a0: &ha_conformance::figures::peers::Script) -> u32 { <ha_conformance::figures::peers::Script>::process_id(a0) }
fn _2095() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::figures::peers::Script>(); }

// ha_conformance::figures::peers::compare
fn _2096<'a>(a0: &str, a1: &str, a2: ha_conformance::figures::peers::Contender<'a>, a3: impl IntoIterator<Item = ha_conformance::figures::peers::Contender<'a>>) -> Result<(), ha_conformance::figures::Failure> { ha_conformance::figures::peers::compare(a0, a1, a2, a3) }

// ha_conformance::figures::peers::take_turns
fn _2097(a0: &str, a1: &mut [ha_conformance::figures::peers::Contender<'_>]) -> Result<Vec<Vec<f64>>, ha_conformance::figures::Failure> { ha_conformance::figures::peers::take_turns(a0, a1) }

// ha_conformance::history::Action
fn _2098(a: &ha_conformance::history::Action) -> bool { matches!(a, ha_conformance::history::Action::Get { .. }) }
fn _2099(a: &ha_conformance::history::Action) -> bool { matches!(a, ha_conformance::history::Action::Create { value: _, .. }) }
fn _2100(a: &ha_conformance::history::Action) -> bool { matches!(a, ha_conformance::history::Action::Update { created: _, modified: _, value: _, .. }) }
fn _2101(a: &ha_conformance::history::Action) -> bool { matches!(a, ha_conformance::history::Action::Delete { created: _, .. }) }
fn _2102() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Action>(); }
fn _2103<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Action>(); }

// ha_conformance::history::Addition
fn _2104(a: &ha_conformance::history::Addition) -> bool { matches!(a, ha_conformance::history::Addition::New { .. }) }
fn _2105(a: &ha_conformance::history::Addition) -> bool { matches!(a, ha_conformance::history::Addition::Known { .. }) }
fn _2106() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Addition>(); }
fn _2107<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Addition>(); }

// ha_conformance::history::Answer
fn _2108(a: &ha_conformance::history::Answer) -> bool { matches!(a, ha_conformance::history::Answer::Accepted { .. }) }
fn _2109(a: &ha_conformance::history::Answer) -> bool { matches!(a, ha_conformance::history::Answer::Refused { .. }) }
fn _2110(a: &ha_conformance::history::Answer) -> bool { matches!(a, ha_conformance::history::Answer::Unknown { .. }) }
fn _2111() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Answer>(); }
fn _2112<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Answer>(); }

// ha_conformance::history::Change
fn _2113(a: &ha_conformance::history::Change) -> bool { matches!(a, ha_conformance::history::Change::Put { key: _, created: _, modified: _, owner: _, .. }) }
fn _2114(a: &ha_conformance::history::Change) -> bool { matches!(a, ha_conformance::history::Change::Removed { key: _, created: _, .. }) }
fn _2115(a0: &ha_conformance::history::Change) -> &ha_conformance::history::Key { <ha_conformance::history::Change>::key(a0) }
fn _2116(a0: &ha_conformance::history::Change) -> u64 { <ha_conformance::history::Change>::created(a0) }
fn _2117() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Change>(); }
fn _2118<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Change>(); }

// ha_conformance::history::EndReason
fn _2119(a: &ha_conformance::history::EndReason) -> bool { matches!(a, ha_conformance::history::EndReason::Released { .. }) }
fn _2120(a: &ha_conformance::history::EndReason) -> bool { matches!(a, ha_conformance::history::EndReason::Lost { .. }) }
fn _2121(a: &ha_conformance::history::EndReason) -> bool { matches!(a, ha_conformance::history::EndReason::Expired { .. }) }
fn _2122(a: &ha_conformance::history::EndReason) -> bool { matches!(a, ha_conformance::history::EndReason::Yielded { .. }) }
fn _2123() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::EndReason>(); }
fn _2124<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::EndReason>(); }

// ha_conformance::history::Event
fn _2125(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Started { .. }) }
fn _2126(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Stopped { .. }) }
fn _2127(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Crashed { .. }) }
fn _2128(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Frozen { .. }) }
fn _2129(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Thawed { .. }) }
fn _2130(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Asked { recipe: _, name: _, call: _, .. }) }
fn _2131(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Granted { recipe: _, name: _, call: _, grant: _, token: _, .. }) }
fn _2132(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Shares { grant: _, weight: _, permits: _, .. }) }
fn _2133(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::GaveUp { call: _, reason: _, .. }) }
fn _2134(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Withdrawn { call: _, .. }) }
fn _2135(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::ValidUntil { grant: _, until: _, .. }) }
fn _2136(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Ended { grant: _, reason: _, .. }) }
fn _2137(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::LossNoticed { grant: _, .. }) }
fn _2138(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Released { grant: _, .. }) }
fn _2139(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Observed { observer: _, name: _, sight: _, .. }) }
fn _2140(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::ObserverEnded { observer: _, .. }) }
fn _2141(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Joining { group: _, .. }) }
fn _2142(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Joined { group: _, incarnation: _, .. }) }
fn _2143(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Updated { group: _, version: _, .. }) }
fn _2144(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Leaving { group: _, .. }) }
fn _2145(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Left { group: _, .. }) }
fn _2146(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Viewed { watcher: _, group: _, number: _, whole: _, members: _, .. }) }
fn _2147(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Stepped { name: _, session: _, leader: _, number: _, .. }) }
fn _2148(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Added { item: _, answer: _, .. }) }
fn _2149(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Removing { item: _, .. }) }
fn _2150(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Attempt { grant: _, attempt: _, .. }) }
fn _2151(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Settling { grant: _, settlement: _, verdict: _, .. }) }
fn _2152(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Settled { settlement: _, answer: _, .. }) }
fn _2153(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Filed { item: _, session: _, stage: _, revision: _, .. }) }
fn _2154(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Wrote { resource: _, token: _, answer: _, .. }) }
fn _2155(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Incremented { resource: _, token: _, value: _, answer: _, .. }) }
fn _2156(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::SessionOpened { session: _, ttl: _, .. }) }
fn _2157(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Renewed { session: _, sent: _, acknowledged: _, .. }) }
fn _2158(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::SessionEnded { session: _, reason: _, .. }) }
fn _2159(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Invoked { op: _, key: _, action: _, bytes: _, .. }) }
fn _2160(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Answered { op: _, outcome: _, .. }) }
fn _2161(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Committed { revision: _, session: _, op: _, changes: _, .. }) }
fn _2162(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Discontinuity { generation: _, .. }) }
fn _2163(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::WatchOpened { watch: _, collection: _, name: _, seen: _, .. }) }
fn _2164(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::WatchDelivered { watch: _, item: _, .. }) }
fn _2165(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::WatchEnded { watch: _, .. }) }
fn _2166(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Leftover { key: _, owner: _, owner_alive: _, .. }) }
fn _2167(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Fault { fault: _, kind: _, target: _, .. }) }
fn _2168(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Healed { fault: _, .. }) }
fn _2169(a: &ha_conformance::history::Event) -> bool { matches!(a, ha_conformance::history::Event::Phase { phase: _, .. }) }
fn _2170() { let _: &'static str = <ha_conformance::history::Event>::OUTAGE; }
fn _2171() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Event>(); }
fn _2172<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Event>(); }

// ha_conformance::history::History
fn _2173(a0: &ha_conformance::history::History, a1: impl io::Write) -> io::Result<()> { <ha_conformance::history::History>::write_json_lines(a0, a1) }
fn _2174(a0: impl io::BufRead) -> Result<ha_conformance::history::History, ha_conformance::history::Malformed> { <ha_conformance::history::History>::read_json_lines(a0) }
fn _2175() -> ha_conformance::history::History { <ha_conformance::history::History>::new() }
fn _2176(a0: &mut ha_conformance::history::History, a1: ha_conformance::history::Record) { <ha_conformance::history::History>::push(a0, a1) }
fn _2177(a0: &ha_conformance::history::History) -> &[ha_conformance::history::Record] { <ha_conformance::history::History>::records(a0) }
fn _2178(a0: impl IntoIterator<Item = ha_conformance::history::History>) -> ha_conformance::history::History { <ha_conformance::history::History>::merge(a0) }
fn _2179() { fn is<X: Clone + Debug + Default + Eq + FromIterator<ha_conformance::history::Record> + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::history::History>(); }

// ha_conformance::history::Item
fn _2180(a: &ha_conformance::history::Item) -> bool { matches!(a, ha_conformance::history::Item::Snapshot { revision: _, entries: _, .. }) }
fn _2181(a: &ha_conformance::history::Item) -> bool { matches!(a, ha_conformance::history::Item::Changed { revision: _, changes: _, .. }) }
fn _2182(a: &ha_conformance::history::Item) -> bool { matches!(a, ha_conformance::history::Item::Interrupted { .. }) }
fn _2183() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Item>(); }
fn _2184<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Item>(); }

// ha_conformance::history::Key
fn _2185(a: &ha_conformance::history::Key) { let _: &String = &a.collection; }
fn _2186(a: &ha_conformance::history::Key) { let _: &String = &a.name; }
fn _2187(a0: impl Into<String>, a1: impl Into<String>) -> ha_conformance::history::Key { <ha_conformance::history::Key>::new(a0, a1) }
fn _2188() { fn is<X: Clone + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Key>(); }
fn _2189<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Key>(); }

// ha_conformance::history::Malformed
fn _2190(a: &ha_conformance::history::Malformed) { let _: &usize = &a.line; }
fn _2191(a: &ha_conformance::history::Malformed) { let _: &ha_conformance::history::MalformedKind = &a.kind; }
fn _2192() { fn is<X: Debug + Display + Send + StdError + Sync + ?Sized>() {} is::<ha_conformance::history::Malformed>(); }

// ha_conformance::history::MalformedKind
fn _2193(a: &ha_conformance::history::MalformedKind) -> bool { matches!(a, ha_conformance::history::MalformedKind::Unreadable { 0: _, .. }) }
fn _2194(a: &ha_conformance::history::MalformedKind) -> bool { matches!(a, ha_conformance::history::MalformedKind::NoRecord { 0: _, .. }) }
fn _2195() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::history::MalformedKind>(); }

// ha_conformance::history::Outcome
fn _2196(a: &ha_conformance::history::Outcome) -> bool { matches!(a, ha_conformance::history::Outcome::Seen { 0: _, .. }) }
fn _2197(a: &ha_conformance::history::Outcome) -> bool { matches!(a, ha_conformance::history::Outcome::Applied { revision: _, .. }) }
fn _2198(a: &ha_conformance::history::Outcome) -> bool { matches!(a, ha_conformance::history::Outcome::Conflict { .. }) }
fn _2199(a: &ha_conformance::history::Outcome) -> bool { matches!(a, ha_conformance::history::Outcome::Refused { .. }) }
fn _2200(a: &ha_conformance::history::Outcome) -> bool { matches!(a, ha_conformance::history::Outcome::Failed { .. }) }
fn _2201(a: &ha_conformance::history::Outcome) -> bool { matches!(a, ha_conformance::history::Outcome::Unknown { .. }) }
fn _2202() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Outcome>(); }
fn _2203<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Outcome>(); }

// ha_conformance::history::Phase
fn _2204(a: &ha_conformance::history::Phase) -> bool { matches!(a, ha_conformance::history::Phase::Safety { .. }) }
fn _2205(a: &ha_conformance::history::Phase) -> bool { matches!(a, ha_conformance::history::Phase::Liveness { .. }) }
fn _2206() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Phase>(); }
fn _2207<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Phase>(); }

// ha_conformance::history::Recipe
fn _2208(a: &ha_conformance::history::Recipe) -> bool { matches!(a, ha_conformance::history::Recipe::Mutex { .. }) }
fn _2209(a: &ha_conformance::history::Recipe) -> bool { matches!(a, ha_conformance::history::Recipe::Election { .. }) }
fn _2210(a: &ha_conformance::history::Recipe) -> bool { matches!(a, ha_conformance::history::Recipe::Shared { .. }) }
fn _2211(a: &ha_conformance::history::Recipe) -> bool { matches!(a, ha_conformance::history::Recipe::Partition { .. }) }
fn _2212(a: &ha_conformance::history::Recipe) -> bool { matches!(a, ha_conformance::history::Recipe::Claim { .. }) }
fn _2213(a: &ha_conformance::history::Recipe) -> bool { matches!(a, ha_conformance::history::Recipe::Slot { .. }) }
fn _2214() { fn is<X: Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Recipe>(); }
fn _2215<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Recipe>(); }

// ha_conformance::history::Record
fn _2216(a: &ha_conformance::history::Record) { let _: &u64 = &a.at; }
fn _2217(a: &ha_conformance::history::Record) { let _: &String = &a.node; }
fn _2218(a: &ha_conformance::history::Record) { let _: &u64 = &a.incarnation; }
fn _2219(a: &ha_conformance::history::Record) { let _: &ha_conformance::history::Event = &a.event; }
fn _2220(a0: u64, a1: impl Into<String>, a2: u64, a3: ha_conformance::history::Event) -> ha_conformance::history::Record { <ha_conformance::history::Record>::new(a0, a1, a2, a3) }
fn _2221() { fn is<X: FromIterator<ha_conformance::history::Record> + ?Sized>() {} is::<ha_conformance::history::History>(); }
fn _2222() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Record>(); }
fn _2223<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Record>(); }

// ha_conformance::history::SessionEnd
fn _2224(a: &ha_conformance::history::SessionEnd) -> bool { matches!(a, ha_conformance::history::SessionEnd::Closed { .. }) }
fn _2225(a: &ha_conformance::history::SessionEnd) -> bool { matches!(a, ha_conformance::history::SessionEnd::Expired { .. }) }
fn _2226(a: &ha_conformance::history::SessionEnd) -> bool { matches!(a, ha_conformance::history::SessionEnd::Ended { .. }) }
fn _2227() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::SessionEnd>(); }
fn _2228<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::SessionEnd>(); }

// ha_conformance::history::Settlement
fn _2229(a: &ha_conformance::history::Settlement) -> bool { matches!(a, ha_conformance::history::Settlement::Applied { .. }) }
fn _2230(a: &ha_conformance::history::Settlement) -> bool { matches!(a, ha_conformance::history::Settlement::Stale { .. }) }
fn _2231(a: &ha_conformance::history::Settlement) -> bool { matches!(a, ha_conformance::history::Settlement::Done { token: _, .. }) }
fn _2232(a: &ha_conformance::history::Settlement) -> bool { matches!(a, ha_conformance::history::Settlement::Failed { .. }) }
fn _2233(a: &ha_conformance::history::Settlement) -> bool { matches!(a, ha_conformance::history::Settlement::Unknown { .. }) }
fn _2234() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Settlement>(); }
fn _2235<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Settlement>(); }

// ha_conformance::history::Shown
fn _2236(a: &ha_conformance::history::Shown) { let _: &String = &a.node; }
fn _2237(a: &ha_conformance::history::Shown) { let _: &u64 = &a.process; }
fn _2238(a: &ha_conformance::history::Shown) { let _: &u64 = &a.incarnation; }
fn _2239(a: &ha_conformance::history::Shown) { let _: &u64 = &a.version; }
fn _2240(a0: impl Into<String>, a1: u64, a2: u64, a3: u64) -> ha_conformance::history::Shown { <ha_conformance::history::Shown>::new(a0, a1, a2, a3) }
fn _2241() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Shown>(); }
fn _2242<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Shown>(); }

// ha_conformance::history::Sight
fn _2243(a: &ha_conformance::history::Sight) -> bool { matches!(a, ha_conformance::history::Sight::Unknown { .. }) }
fn _2244(a: &ha_conformance::history::Sight) -> bool { matches!(a, ha_conformance::history::Sight::Vacant { .. }) }
fn _2245(a: &ha_conformance::history::Sight) -> bool { matches!(a, ha_conformance::history::Sight::Leader { term: _, node: _, .. }) }
fn _2246() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Sight>(); }
fn _2247<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Sight>(); }

// ha_conformance::history::Stage
fn _2248(a: &ha_conformance::history::Stage) -> bool { matches!(a, ha_conformance::history::Stage::Ready { from: _, .. }) }
fn _2249(a: &ha_conformance::history::Stage) -> bool { matches!(a, ha_conformance::history::Stage::Claimed { .. }) }
fn _2250(a: &ha_conformance::history::Stage) -> bool { matches!(a, ha_conformance::history::Stage::Done { .. }) }
fn _2251(a: &ha_conformance::history::Stage) -> bool { matches!(a, ha_conformance::history::Stage::Dead { .. }) }
fn _2252(a: &ha_conformance::history::Stage) -> bool { matches!(a, ha_conformance::history::Stage::Gone { .. }) }
fn _2253() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Stage>(); }
fn _2254<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Stage>(); }

// ha_conformance::history::Target
fn _2255(a: &ha_conformance::history::Target) -> bool { matches!(a, ha_conformance::history::Target::Store { .. }) }
fn _2256(a: &ha_conformance::history::Target) -> bool { matches!(a, ha_conformance::history::Target::Node { 0: _, .. }) }
fn _2257() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Target>(); }
fn _2258<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Target>(); }

// ha_conformance::history::Verdict
fn _2259(a: &ha_conformance::history::Verdict) -> bool { matches!(a, ha_conformance::history::Verdict::Complete { .. }) }
fn _2260(a: &ha_conformance::history::Verdict) -> bool { matches!(a, ha_conformance::history::Verdict::Fail { .. }) }
fn _2261(a: &ha_conformance::history::Verdict) -> bool { matches!(a, ha_conformance::history::Verdict::Bury { .. }) }
fn _2262(a: &ha_conformance::history::Verdict) -> bool { matches!(a, ha_conformance::history::Verdict::Release { .. }) }
fn _2263(a: &ha_conformance::history::Verdict) -> bool { matches!(a, ha_conformance::history::Verdict::Extend { .. }) }
fn _2264() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Verdict>(); }
fn _2265<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Verdict>(); }

// ha_conformance::history::Version
fn _2266(a: &ha_conformance::history::Version) { let _: &u64 = &a.created; }
fn _2267(a: &ha_conformance::history::Version) { let _: &u64 = &a.modified; }
fn _2268(a: &ha_conformance::history::Version) { let _: &u64 = &a.value; }
fn _2269(a0: u64, a1: u64, a2: u64) -> ha_conformance::history::Version { <ha_conformance::history::Version>::new(a0, a1, a2) }
fn _2270() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::history::Version>(); }
fn _2271<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::history::Version>(); }

// ha_conformance::invariants::ALL
fn _2272() { let _: &[ha_conformance::invariants::Invariant] = ha_conformance::invariants::ALL; }

// ha_conformance::invariants::Bounds
fn _2273(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.ttl; }
fn _2274(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.expiry_slack; }
fn _2275(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.loss_notice; }
fn _2276(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.recovery; }
fn _2277(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.visible; }
fn _2278(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.commit_time; }
fn _2279(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.call_order; }
fn _2280(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.token_base; }
fn _2281(a: &ha_conformance::invariants::Bounds) { let _: &bool = &a.exclusive_in_time; }
fn _2282(a: &ha_conformance::invariants::Bounds) { let _: &bool = &a.linearizable_reads; }
fn _2283(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.value_bytes; }
fn _2284(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.retention; }
fn _2285(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.wall_clocks; }
fn _2286(a: &ha_conformance::invariants::Bounds) { let _: &u64 = &a.search_steps; }
fn _2287(a0: Duration) -> ha_conformance::invariants::Bounds { <ha_conformance::invariants::Bounds>::new(a0) }
fn _2288() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::invariants::Bounds>(); }

// ha_conformance::invariants::Invariant
fn _2289(a: &ha_conformance::invariants::Invariant) { let _: &&'static str = &a.id; }
fn _2290(a: &ha_conformance::invariants::Invariant) { let _: &&'static str = &a.sentence; }
fn _2291(a: &ha_conformance::invariants::Invariant) { let _: &&'static str = &a.guarantees; }
fn _2292(a0: &ha_conformance::invariants::Invariant, a1: &ha_conformance::history::History, a2: &ha_conformance::invariants::Bounds) -> Result<(), ha_conformance::invariants::Violation> { <ha_conformance::invariants::Invariant>::check(a0, a1, a2) }
fn _2293() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::invariants::Invariant>(); }

// ha_conformance::invariants::Violation
fn _2294(a: &ha_conformance::invariants::Violation) { let _: &&'static str = &a.id; }
fn _2295(a: &ha_conformance::invariants::Violation) { let _: &String = &a.message; }
fn _2296(a: &ha_conformance::invariants::Violation) { let _: &bool = &a.undecided; }
fn _2297(a: &ha_conformance::invariants::Violation) { let _: &Vec<(usize, ha_conformance::history::Record)> = &a.records; }
fn _2298() { fn is<X: Clone + Debug + Display + Eq + PartialEq + Send + StdError + Sync + ?Sized>() {} is::<ha_conformance::invariants::Violation>(); }

// ha_conformance::invariants::check_all
fn _2299(a0: &ha_conformance::history::History, a1: &ha_conformance::invariants::Bounds) -> Result<(), Vec<ha_conformance::invariants::Violation>> { ha_conformance::invariants::check_all(a0, a1) }

// ha_conformance::invariants::linearizability::EntryModel
fn _2300() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ha_conformance::invariants::linearizability::Model + ?Sized>() {} is::<ha_conformance::invariants::linearizability::EntryModel>(); }

// ha_conformance::invariants::linearizability::EntryOperation
fn _2301(a: &ha_conformance::invariants::linearizability::EntryOperation) { let _: &ha_conformance::history::Action = &a.action; }
fn _2302(a: &ha_conformance::invariants::linearizability::EntryOperation) { let _: &ha_conformance::history::Outcome = &a.outcome; }
fn _2303(a0: ha_conformance::history::Action, a1: ha_conformance::history::Outcome) -> ha_conformance::invariants::linearizability::EntryOperation { <ha_conformance::invariants::linearizability::EntryOperation>::new(a0, a1) }
fn _2304() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::invariants::linearizability::EntryOperation>(); }

// ha_conformance::invariants::linearizability::EntryState
fn _2305() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::invariants::linearizability::EntryState>(); }

// ha_conformance::invariants::linearizability::FencedMutexModel
fn _2306() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ha_conformance::invariants::linearizability::Model + ?Sized>() {} is::<ha_conformance::invariants::linearizability::FencedMutexModel>(); }

// ha_conformance::invariants::linearizability::Model
#[derive(Debug)]
struct Own13;
impl ha_conformance::invariants::linearizability::Model for Own13 {
    type Operation = ();
    type State = ();
    fn initial(self: &Self) -> Self::State { unimplemented!() }
    fn apply(self: &Self, _: &Self::State, _: &Self::Operation) -> Option<Self::State> { unimplemented!() }
}
fn _2308(a0: &Own13) -> <Own13 as ha_conformance::invariants::linearizability::Model>::State { <Own13 as ha_conformance::invariants::linearizability::Model>::initial(a0) }
fn _2309(a0: &Own13, a1: &<Own13 as ha_conformance::invariants::linearizability::Model>::State, a2: &<Own13 as ha_conformance::invariants::linearizability::Model>::Operation) -> Option<<Own13 as ha_conformance::invariants::linearizability::Model>::State> { <Own13 as ha_conformance::invariants::linearizability::Model>::apply(a0, a1, a2) }

// ha_conformance::invariants::linearizability::MutexModel
fn _2310() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ha_conformance::invariants::linearizability::Model + ?Sized>() {} is::<ha_conformance::invariants::linearizability::MutexModel>(); }

// ha_conformance::invariants::linearizability::MutexOperation
fn _2311(a: &ha_conformance::invariants::linearizability::MutexOperation) -> bool { matches!(a, ha_conformance::invariants::linearizability::MutexOperation::Acquire { token: _, .. }) }
fn _2312(a: &ha_conformance::invariants::linearizability::MutexOperation) -> bool { matches!(a, ha_conformance::invariants::linearizability::MutexOperation::Release { token: _, .. }) }
fn _2313() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::invariants::linearizability::MutexOperation>(); }

// ha_conformance::invariants::linearizability::Timed
fn _2314<O>(a: &ha_conformance::invariants::linearizability::Timed<O>) { let _: &u64 = &a.invoked; }
fn _2315<O>(a: &ha_conformance::invariants::linearizability::Timed<O>) { let _: &Option<u64> = &a.returned; }
fn _2316<O>(a: &ha_conformance::invariants::linearizability::Timed<O>) { let _: &O = &a.operation; }
fn _2317<O>(a0: u64, a1: u64, a2: O) -> ha_conformance::invariants::linearizability::Timed<O> { <ha_conformance::invariants::linearizability::Timed<O>>::new(a0, a1, a2) }
fn _2318<O>(a0: u64, a1: O) -> ha_conformance::invariants::linearizability::Timed<O> { <ha_conformance::invariants::linearizability::Timed<O>>::unknown(a0, a1) }
fn _2319<O: Clone>() { fn is<X: Clone + ?Sized>() {} is::<ha_conformance::invariants::linearizability::Timed<O>>(); }
fn _2320<O: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_conformance::invariants::linearizability::Timed<O>>(); }
fn _2321<O>() where O: Send { fn is<X: Send + ?Sized>() {} is::<ha_conformance::invariants::linearizability::Timed<O>>(); }
fn _2322<O>() where O: Sync { fn is<X: Sync + ?Sized>() {} is::<ha_conformance::invariants::linearizability::Timed<O>>(); }

// ha_conformance::invariants::linearizability::Verdict
fn _2323(a: &ha_conformance::invariants::linearizability::Verdict) -> bool { matches!(a, ha_conformance::invariants::linearizability::Verdict::Linearizable { .. }) }
fn _2324(a: &ha_conformance::invariants::linearizability::Verdict) -> bool { matches!(a, ha_conformance::invariants::linearizability::Verdict::Impossible { stuck_at: _, .. }) }
fn _2325(a: &ha_conformance::invariants::linearizability::Verdict) -> bool { matches!(a, ha_conformance::invariants::linearizability::Verdict::Undecided { .. }) }
fn _2326() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::invariants::linearizability::Verdict>(); }

// ha_conformance::invariants::linearizability::check
fn _2327<M: ha_conformance::invariants::linearizability::Model>(a0: &M, a1: &[ha_conformance::invariants::linearizability::Timed<M::Operation>], a2: u64) -> ha_conformance::invariants::linearizability::Verdict { ha_conformance::invariants::linearizability::check(a0, a1, a2) }

// ha_conformance::is_short_run
fn _2328() -> bool { ha_conformance::is_short_run() }

// ha_conformance::judge
fn _2329(a0: &'static ha_conformance::Case, a1: &Arc<dyn ha_conformance::Harness>) -> ha_conformance::Verdict { ha_conformance::judge(a0, a1) }

// ha_conformance::kinds::KINDS
fn _2330() { let _: &[&str] = &ha_conformance::kinds::KINDS; }

// ha_conformance::kinds::collection
fn _2331() -> ha_core::spi::Collection { ha_conformance::kinds::collection() }

// ha_conformance::kinds::commit
fn _2332(a0: &dyn ha_core::spi::Session, a1: &str, a2: ha_core::spi::Txn) -> impl Future<Output = ha_core::spi::Committed> + Send { ha_conformance::kinds::commit(a0, a1, a2) }

// ha_conformance::kinds::key
fn _2333(a0: &str) -> ha_core::spi::Key { ha_conformance::kinds::key(a0) }

// ha_conformance::kinds::names
fn _2334(a0: &str) -> [String; 2] { ha_conformance::kinds::names(a0) }

// ha_conformance::kinds::prepare
fn _2335(a0: &dyn ha_core::spi::Session, a1: &str, a2: &str) -> impl Future<Output = ha_core::spi::Txn> + Send { ha_conformance::kinds::prepare(a0, a1, a2) }

// ha_conformance::kinds::survive_late_copies
async fn _2336(a0: &dyn ha_core::spi::Session, a1: &dyn ha_core::spi::Session, a2: impl Fn(), a3: impl Future<Output = ()>) { ha_conformance::kinds::survive_late_copies(a0, a1, a2, a3).await }

// ha_conformance::kinds::survive_lost_replies
async fn _2337(a0: &dyn ha_core::spi::Session, a1: impl Fn(), a2: impl Fn() -> bool) { ha_conformance::kinds::survive_lost_replies(a0, a1, a2).await }

// ha_conformance::mirror::Mirror
fn _2338(a0: &dyn ha_core::spi::Session, a1: ha_core::spi::WatchTarget) -> impl Future<Output = ha_conformance::mirror::Mirror> + Send { <ha_conformance::mirror::Mirror>::open(a0, a1) }
fn _2339(a0: &dyn ha_core::spi::Session, a1: ha_core::spi::WatchTarget) -> ha_conformance::mirror::Mirror { <ha_conformance::mirror::Mirror>::unread(a0, a1) }
fn _2340(a0: ha_core::spi::WatchStream) -> ha_conformance::mirror::Mirror { <ha_conformance::mirror::Mirror>::follow(a0) }
fn _2341(a0: &mut ha_conformance::mirror::Mirror) -> impl Future<Output = bool> + Send { <ha_conformance::mirror::Mirror>::step(a0) }
async fn _2342(a0: &mut ha_conformance::mirror::Mirror, a1: impl FnMut(&ha_conformance::mirror::Mirror) -> bool) { <ha_conformance::mirror::Mirror>::until(a0, a1).await }
fn _2343<'s>(a0: &'s ha_conformance::mirror::Mirror, a1: &ha_core::spi::Key) -> Option<&'s ha_core::spi::Entry> { <ha_conformance::mirror::Mirror>::entry(a0, a1) }
fn _2344(a0: &ha_conformance::mirror::Mirror) -> Vec<ha_core::spi::Entry> { <ha_conformance::mirror::Mirror>::entries(a0) }
fn _2345<'s>(a0: &'s ha_conformance::mirror::Mirror, a1: &ha_core::spi::Key) -> &'s [ha_core::spi::Revision] { <ha_conformance::mirror::Mirror>::incarnations(a0, a1) }
fn _2346(a0: &ha_conformance::mirror::Mirror, a1: &ha_core::spi::Key) -> Option<ha_core::spi::Revision> { <ha_conformance::mirror::Mirror>::removed(a0, a1) }
fn _2347(a0: &ha_conformance::mirror::Mirror) -> ha_core::spi::Lineage { <ha_conformance::mirror::Mirror>::lineage(a0) }
fn _2348(a0: &ha_conformance::mirror::Mirror) -> usize { <ha_conformance::mirror::Mirror>::items(a0) }
fn _2349(a0: &ha_conformance::mirror::Mirror) -> bool { <ha_conformance::mirror::Mirror>::is_current(a0) }
fn _2350() { fn is<X: Debug + Send + ?Sized>() {} is::<ha_conformance::mirror::Mirror>(); }

// ha_conformance::mutants::Mutant
fn _2351(a: &ha_conformance::mutants::Mutant) { let _: &&'static str = &a.name; }
fn _2352(a: &ha_conformance::mutants::Mutant) { let _: &&'static str = &a.caught_by; }
fn _2353(a0: &ha_conformance::mutants::Mutant, a1: impl ha_conformance::Harness) -> impl ha_conformance::Harness { <ha_conformance::mutants::Mutant>::of(a0, a1) }
fn _2354() { fn is<X: Clone + Copy + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::mutants::Mutant>(); }

// ha_conformance::mutants::all
fn _2355() -> impl Iterator<Item = &'static ha_conformance::mutants::Mutant> { ha_conformance::mutants::all() }

// ha_conformance::released::BOOT
fn _2356() { let _: &str = ha_conformance::released::BOOT; }

// ha_conformance::released::Dump
fn _2357(a: &ha_conformance::released::Dump) { let _: &&'static str = &a.store; }
fn _2358(a: &ha_conformance::released::Dump) { let _: &&'static str = &a.entries; }
fn _2359(a0: &'static str, a1: &'static str) -> ha_conformance::released::Dump { <ha_conformance::released::Dump>::new(a0, a1) }
fn _2360() { fn is<X: Clone + Copy + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::released::Dump>(); }

// ha_conformance::released::NAMESPACE
fn _2361() { let _: &str = ha_conformance::released::NAMESPACE; }

// ha_conformance::released::Scene
async fn _2362(a0: impl Fn() -> Arc<dyn ha_core::spi::Backend>) -> ha_conformance::released::Scene { <ha_conformance::released::Scene>::play(a0).await }
async fn _2363(a0: &ha_conformance::released::Scene) -> String { <ha_conformance::released::Scene>::entries(a0).await }
async fn _2364(a0: &ha_conformance::released::Scene) { <ha_conformance::released::Scene>::leave_alone(a0).await }
fn _2365() { fn is<X: Debug + Send + ?Sized>() {} is::<ha_conformance::released::Scene>(); }

// ha_conformance::released::Stored
fn _2366(a: &ha_conformance::released::Stored) { let _: &String = &a.collection; }
fn _2367(a: &ha_conformance::released::Stored) { let _: &String = &a.name; }
fn _2368(a: &ha_conformance::released::Stored) { let _: &Option<String> = &a.owner; }
fn _2369(a: &ha_conformance::released::Stored) { let _: &u64 = &a.created; }
fn _2370(a: &ha_conformance::released::Stored) { let _: &Vec<u8> = &a.value; }
fn _2371() { fn is<X: Clone + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::released::Stored>(); }

// ha_conformance::released::TTL
fn _2372() { let _: Duration = ha_conformance::released::TTL; }

// ha_conformance::released::anonymous
fn _2373(a0: &str) -> String { ha_conformance::released::anonymous(a0) }

// ha_conformance::released::judge
async fn _2374(a0: impl Fn() -> Arc<dyn ha_core::spi::Backend>, a1: &str) { ha_conformance::released::judge(a0, a1).await }

// ha_conformance::released::judge_without_sessions
async fn _2375(a0: impl Fn() -> Arc<dyn ha_core::spi::Backend>, a1: &str) { ha_conformance::released::judge_without_sessions(a0, a1).await }

// ha_conformance::released::text::line
fn _2376<W: AsRef<[u8]>>(a0: impl IntoIterator<Item = W>) -> String { ha_conformance::released::text::line(a0) }

// ha_conformance::released::text::lines
fn _2377(a0: &str) -> impl Iterator<Item = Vec<Vec<u8>>> { ha_conformance::released::text::lines(a0) }

// ha_conformance::released::write
fn _2378(a0: &str, a1: &str) { ha_conformance::released::write(a0, a1) }

// ha_conformance::run
fn _2379(a0: impl ha_conformance::Harness, a1: usize) -> ExitCode { ha_conformance::run(a0, a1) }

// ha_conformance::run_short
fn _2380(a0: impl ha_conformance::Harness, a1: usize) -> ExitCode { ha_conformance::run_short(a0, a1) }

// ha_conformance::servers::Address
fn _2381(a0: &[u16]) -> ha_conformance::servers::Address { <ha_conformance::servers::Address>::free(a0) }
fn _2382(a0: &impl Display, a1: &[u16]) -> ha_conformance::servers::Address { <ha_conformance::servers::Address>::as_long_as(a0, a1) }
fn _2383(a0: ha_conformance::servers::Address) -> Ipv4Addr { <ha_conformance::servers::Address>::ip(a0) }
fn _2384(a0: ha_conformance::servers::Address, a1: u16) -> SocketAddr { <ha_conformance::servers::Address>::port(a0, a1) }
fn _2385() { fn is<X: Clone + Copy + Debug + Display + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Address>(); }

// ha_conformance::servers::Authority
fn _2386() -> Result<ha_conformance::servers::Authority, ha_conformance::Missing> { <ha_conformance::servers::Authority>::new() }
fn _2387(a0: &ha_conformance::servers::Authority) -> PathBuf { <ha_conformance::servers::Authority>::certificate(a0) }
fn _2388(a0: &ha_conformance::servers::Authority, a1: &str, a2: &str) -> ha_conformance::servers::Certificate { <ha_conformance::servers::Authority>::certify(a0, a1, a2) }
fn _2389(a0: &ha_conformance::servers::Authority, a1: &str, a2: &str) -> PathBuf { <ha_conformance::servers::Authority>::write(a0, a1, a2) }
fn _2390() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Authority>(); }

// ha_conformance::servers::Call
fn _2391<'a>(a: &ha_conformance::servers::Call<'a>) { let _: &&'a str = &a.path; }
fn _2392<'a>(a: &ha_conformance::servers::Call<'a>) { let _: &&'a [u8] = &a.message; }
fn _2393<'a>() { fn is<X: Clone + Copy + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Call<'a>>(); }

// ha_conformance::servers::Certificate
fn _2394(a: &ha_conformance::servers::Certificate) { let _: &PathBuf = &a.certificate; }
fn _2395(a: &ha_conformance::servers::Certificate) { let _: &PathBuf = &a.key; }
fn _2396(a0: &ha_conformance::servers::Certificate) -> PathBuf { <ha_conformance::servers::Certificate>::in_one_file(a0) }
fn _2397() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Certificate>(); }

// ha_conformance::servers::Direction
fn _2398(a: &ha_conformance::servers::Direction) -> bool { matches!(a, ha_conformance::servers::Direction::ToServer { .. }) }
fn _2399(a: &ha_conformance::servers::Direction) -> bool { matches!(a, ha_conformance::servers::Direction::ToClient { .. }) }
fn _2400() { fn is<X: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Direction>(); }

// ha_conformance::servers::Fate
fn _2401(a: &ha_conformance::servers::Fate) -> bool { matches!(a, ha_conformance::servers::Fate::Pass { .. }) }
fn _2402(a: &ha_conformance::servers::Fate) -> bool { matches!(a, ha_conformance::servers::Fate::LoseRequest { .. }) }
fn _2403(a: &ha_conformance::servers::Fate) -> bool { matches!(a, ha_conformance::servers::Fate::LoseReply { .. }) }
fn _2404(a: &ha_conformance::servers::Fate) -> bool { matches!(a, ha_conformance::servers::Fate::Delay { 0: _, .. }) }
fn _2405(a: &ha_conformance::servers::Fate) -> bool { matches!(a, ha_conformance::servers::Fate::DelayReply { 0: _, .. }) }
fn _2406(a: &ha_conformance::servers::Fate) -> bool { matches!(a, ha_conformance::servers::Fate::Hold { 0: _, .. }) }
fn _2407(a: &ha_conformance::servers::Fate) -> bool { matches!(a, ha_conformance::servers::Fate::Refuse { 0: _, 1: _, .. }) }
fn _2408(a: &ha_conformance::servers::Fate) -> bool { matches!(a, ha_conformance::servers::Fate::Answer { 0: _, .. }) }
fn _2409(a: &ha_conformance::servers::Fate) -> bool { matches!(a, ha_conformance::servers::Fate::Twice { .. }) }
fn _2410() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Fate>(); }

// ha_conformance::servers::Folder
fn _2411(a0: &str) -> ha_conformance::servers::Folder { <ha_conformance::servers::Folder>::new(a0) }
fn _2412(a0: &ha_conformance::servers::Folder) -> &Path { <ha_conformance::servers::Folder>::path(a0) }
fn _2413(a0: &ha_conformance::servers::Folder) { <ha_conformance::servers::Folder>::keep(a0) }
fn _2414() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Folder>(); }

// ha_conformance::servers::Gate
fn _2415() -> ha_conformance::servers::Gate { <ha_conformance::servers::Gate>::new() }
fn _2416(a0: &ha_conformance::servers::Gate) { <ha_conformance::servers::Gate>::open(a0) }
fn _2417(a0: &ha_conformance::servers::Gate) -> usize { <ha_conformance::servers::Gate>::waiting(a0) }
fn _2418() { fn is<X: Clone + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Gate>(); }

// ha_conformance::servers::Gateway
fn _2419(a0: SocketAddr, a1: impl Fn(&ha_conformance::servers::Call<'_>) -> ha_conformance::servers::Fate + Send + Sync + 'static) -> ha_conformance::servers::Gateway { <ha_conformance::servers::Gateway>::start(a0, a1) }
fn _2420(a0: &ha_conformance::servers::Gateway) -> SocketAddr { <ha_conformance::servers::Gateway>::address(a0) }
fn _2421(a0: &ha_conformance::servers::Gateway, a1: SocketAddr) { <ha_conformance::servers::Gateway>::lead_to(a0, a1) }
fn _2422() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Gateway>(); }

// ha_conformance::servers::Host
fn _2423(a0: &ha_conformance::servers::Host) -> &str { <ha_conformance::servers::Host>::name(a0) }
fn _2424(a0: &ha_conformance::servers::Host) -> &Path { <ha_conformance::servers::Host>::data(a0) }
fn _2425(a0: &ha_conformance::servers::Host) -> Option<u32> { <ha_conformance::servers::Host>::process_id(a0) }
fn _2426(a0: &ha_conformance::servers::Host) { <ha_conformance::servers::Host>::launch(a0) }
fn _2427(a0: &ha_conformance::servers::Host) { <ha_conformance::servers::Host>::kill(a0) }
fn _2428(a0: &ha_conformance::servers::Host) { <ha_conformance::servers::Host>::end(a0) }
fn _2429(a0: &ha_conformance::servers::Host) { <ha_conformance::servers::Host>::stop(a0) }
fn _2430(a0: &ha_conformance::servers::Host) { <ha_conformance::servers::Host>::resume(a0) }
fn _2431(a0: &ha_conformance::servers::Host) -> bool { <ha_conformance::servers::Host>::is_running(a0) }
fn _2432(a0: &ha_conformance::servers::Host) -> bool { <ha_conformance::servers::Host>::is_frozen(a0) }
fn _2433(a0: &ha_conformance::servers::Host) -> String { <ha_conformance::servers::Host>::log_tail(a0) }
fn _2434() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Host>(); }

// ha_conformance::servers::Process
fn _2435<A: AsRef<OsStr>>(a0: impl Into<String>, a1: &Path, a2: impl IntoIterator<Item = A>, a3: impl Into<PathBuf>) -> ha_conformance::servers::Process { <ha_conformance::servers::Process>::start(a0, a1, a2, a3) }
fn _2436(a0: &ha_conformance::servers::Process) -> u32 { <ha_conformance::servers::Process>::id(a0) }
fn _2437(a0: &mut ha_conformance::servers::Process) -> bool { <ha_conformance::servers::Process>::is_running(a0) }
fn _2438(a0: &mut ha_conformance::servers::Process) -> Option<ExitStatus> { <ha_conformance::servers::Process>::kill(a0) }
fn _2439(a0: &mut ha_conformance::servers::Process, a1: Duration) -> Option<ExitStatus> { <ha_conformance::servers::Process>::terminate(a0, a1) }
fn _2440(a0: &mut ha_conformance::servers::Process) { <ha_conformance::servers::Process>::stop(a0) }
fn _2441(a0: &mut ha_conformance::servers::Process) { <ha_conformance::servers::Process>::resume(a0) }
fn _2442(a0: &ha_conformance::servers::Process) -> bool { <ha_conformance::servers::Process>::is_frozen(a0) }
fn _2443(a0: &ha_conformance::servers::Process) -> String { <ha_conformance::servers::Process>::log_tail(a0) }
fn _2444() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Process>(); }

// ha_conformance::servers::Program
fn _2445(a0: &str) -> Result<ha_conformance::servers::Program, ha_conformance::Missing> { <ha_conformance::servers::Program>::find(a0) }
fn _2446(a0: &ha_conformance::servers::Program) -> &Path { <ha_conformance::servers::Program>::path(a0) }
fn _2447() { fn is<X: Clone + Debug + Display + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Program>(); }

// ha_conformance::servers::Proxy
fn _2448(a0: SocketAddr) -> ha_conformance::servers::Proxy { <ha_conformance::servers::Proxy>::start(a0) }
fn _2449(a0: SocketAddr, a1: SocketAddr) -> ha_conformance::servers::Proxy { <ha_conformance::servers::Proxy>::start_at(a0, a1) }
fn _2450(a0: &ha_conformance::servers::Proxy) -> SocketAddr { <ha_conformance::servers::Proxy>::address(a0) }
fn _2451(a0: &ha_conformance::servers::Proxy) { <ha_conformance::servers::Proxy>::cut(a0) }
fn _2452(a0: &ha_conformance::servers::Proxy) { <ha_conformance::servers::Proxy>::refuse(a0) }
fn _2453(a0: &ha_conformance::servers::Proxy, a1: IpAddr) { <ha_conformance::servers::Proxy>::refuse_from(a0, a1) }
fn _2454(a0: &ha_conformance::servers::Proxy) { <ha_conformance::servers::Proxy>::reset(a0) }
fn _2455(a0: &ha_conformance::servers::Proxy, a1: ha_conformance::servers::Direction) { <ha_conformance::servers::Proxy>::hold(a0, a1) }
fn _2456(a0: &ha_conformance::servers::Proxy) { <ha_conformance::servers::Proxy>::swallow_replies(a0) }
fn _2457(a0: &ha_conformance::servers::Proxy, a1: Duration, a2: Duration) { <ha_conformance::servers::Proxy>::delay(a0, a1, a2) }
fn _2458(a0: &ha_conformance::servers::Proxy, a1: ha_conformance::servers::Direction, a2: u64) { <ha_conformance::servers::Proxy>::reset_after(a0, a1, a2) }
fn _2459(a0: &ha_conformance::servers::Proxy, a1: impl Into<Bytes>) { <ha_conformance::servers::Proxy>::answer(a0, a1) }
fn _2460(a0: &ha_conformance::servers::Proxy, a1: SocketAddr) { <ha_conformance::servers::Proxy>::lead_to(a0, a1) }
fn _2461(a0: &ha_conformance::servers::Proxy) { <ha_conformance::servers::Proxy>::heal(a0) }
fn _2462(a0: &ha_conformance::servers::Proxy) -> u64 { <ha_conformance::servers::Proxy>::connections(a0) }
fn _2463(a0: &ha_conformance::servers::Proxy, a1: ha_conformance::servers::Direction) -> u64 { <ha_conformance::servers::Proxy>::passed(a0, a1) }
fn _2464() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Proxy>(); }

// ha_conformance::servers::Recorder
fn _2465(a0: impl Into<PathBuf>, a1: impl Into<String>, a2: u64) -> io::Result<ha_conformance::servers::Recorder> { <ha_conformance::servers::Recorder>::new(a0, a1, a2) }
fn _2466() -> u64 { <ha_conformance::servers::Recorder>::now() }
fn _2467(a0: &ha_conformance::servers::Recorder, a1: ha_conformance::history::Event) { <ha_conformance::servers::Recorder>::record(a0, a1) }
fn _2468(a0: &ha_conformance::servers::Recorder, a1: u64, a2: ha_conformance::history::Event) { <ha_conformance::servers::Recorder>::record_at(a0, a1, a2) }
fn _2469(a0: &ha_conformance::servers::Recorder, a1: &str, a2: u64, a3: u64, a4: ha_conformance::history::Event) { <ha_conformance::servers::Recorder>::record_of(a0, a1, a2, a3, a4) }
fn _2470() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Recorder>(); }

// ha_conformance::servers::Scene
fn _2471(a0: ha_conformance::servers::holder::Site) -> ha_conformance::servers::Scene { <ha_conformance::servers::Scene>::new(a0) }
fn _2472(a0: &ha_conformance::servers::Scene) -> &str { <ha_conformance::servers::Scene>::url(a0) }
fn _2473(a0: &ha_conformance::servers::Scene, a1: &str, a2: u64, a3: ha_conformance::servers::holder::Work) -> ha_conformance::servers::holder::Holder { <ha_conformance::servers::Scene>::start(a0, a1, a2, a3) }
fn _2474(a0: &ha_conformance::servers::Scene, a1: &str, a2: &str, a3: ha_conformance::servers::holder::Work) -> ha_conformance::servers::holder::Holder { <ha_conformance::servers::Scene>::start_at(a0, a1, a2, a3) }
fn _2475(a0: &ha_conformance::servers::Scene, a1: &str, a2: Option<&str>) -> u64 { <ha_conformance::servers::Scene>::fault(a0, a1, a2) }
fn _2476(a0: &ha_conformance::servers::Scene, a1: u64) { <ha_conformance::servers::Scene>::healed(a0, a1) }
fn _2477(a0: &ha_conformance::servers::Scene) { <ha_conformance::servers::Scene>::calm(a0) }
fn _2478(a0: &ha_conformance::servers::Scene, a1: &dyn ha_core::spi::Backend, a2: Duration) { <ha_conformance::servers::Scene>::find_ghosts(a0, a1, a2) }
fn _2479(a0: &ha_conformance::servers::Scene) -> ha_conformance::history::History { <ha_conformance::servers::Scene>::history(a0) }
fn _2480(a0: &ha_conformance::servers::Scene, a1: &ha_conformance::invariants::Bounds) -> ha_conformance::history::History { <ha_conformance::servers::Scene>::judge(a0, a1) }
fn _2481() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::Scene>(); }
use ha_conformance::servers::Test as _2482;

// ha_conformance::servers::administrator::delete
fn _2483(a0: &dyn ha_core::spi::Backend, a1: &ha_core::spi::Name, a2: &ha_core::spi::Key) -> impl Future<Output = ()> + Send { ha_conformance::servers::administrator::delete(a0, a1, a2) }

// ha_conformance::servers::administrator::end
fn _2484(a0: &dyn ha_core::spi::Backend, a1: &ha_core::spi::SessionId) -> impl Future<Output = ()> + Send { ha_conformance::servers::administrator::end(a0, a1) }

// ha_conformance::servers::administrator::session
fn _2485(a0: &dyn ha_core::spi::Backend, a1: &ha_core::spi::Name) -> impl Future<Output = Arc<dyn ha_core::spi::Session>> + Send { ha_conformance::servers::administrator::session(a0, a1) }

// ha_conformance::servers::broken::BLIND
fn _2486() { let _: &str = ha_conformance::servers::broken::BLIND; }

// ha_conformance::servers::broken::Defect
fn _2487(a: &ha_conformance::servers::broken::Defect) -> bool { matches!(a, ha_conformance::servers::broken::Defect::Repeats { .. }) }
fn _2488(a: &ha_conformance::servers::broken::Defect) -> bool { matches!(a, ha_conformance::servers::broken::Defect::PassesOverGaps { .. }) }
fn _2489(a: &ha_conformance::servers::broken::Defect) -> bool { matches!(a, ha_conformance::servers::broken::Defect::RenewsBlindly { .. }) }
fn _2490() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::broken::Defect>(); }

// ha_conformance::servers::broken::failure_of
fn _2491(a0: impl FnOnce()) -> String { ha_conformance::servers::broken::failure_of(a0) }

// ha_conformance::servers::broken::with
fn _2492(a0: ha_conformance::servers::broken::Defect, a1: Arc<dyn ha_core::spi::Backend>) -> Arc<dyn ha_core::spi::Backend> { ha_conformance::servers::broken::with(a0, a1) }

// ha_conformance::servers::consul::Consul
fn _2493() -> Result<ha_conformance::servers::consul::Consul, ha_conformance::Missing> { <ha_conformance::servers::consul::Consul>::start() }
fn _2494(a0: &ha_conformance::servers::consul::Consul) -> SocketAddr { <ha_conformance::servers::consul::Consul>::address(a0) }
fn _2495() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::consul::Consul>(); }

// ha_conformance::servers::dropping::acquires
async fn _2496(a0: impl Fn() -> Arc<dyn ha_core::spi::Backend>, a1: usize) { ha_conformance::servers::dropping::acquires(a0, a1).await }

// ha_conformance::servers::dropping::campaigns
async fn _2497(a0: impl Fn() -> Arc<dyn ha_core::spi::Backend>, a1: usize) { ha_conformance::servers::dropping::campaigns(a0, a1).await }

// ha_conformance::servers::etcd::Etcd
fn _2498() -> ha_conformance::servers::etcd::EtcdBuilder { <ha_conformance::servers::etcd::Etcd>::builder() }
fn _2499(a0: &ha_conformance::servers::etcd::Etcd) -> Vec<String> { <ha_conformance::servers::etcd::Etcd>::urls(a0) }
fn _2500(a0: &ha_conformance::servers::etcd::Etcd, a1: usize) -> &ha_conformance::servers::etcd::Member { <ha_conformance::servers::etcd::Etcd>::member(a0, a1) }
fn _2501(a0: &ha_conformance::servers::etcd::Etcd) -> &[ha_conformance::servers::etcd::Member] { <ha_conformance::servers::etcd::Etcd>::members(a0) }
fn _2502(a0: &ha_conformance::servers::etcd::Etcd) -> usize { <ha_conformance::servers::etcd::Etcd>::leader(a0) }
fn _2503(a0: &ha_conformance::servers::etcd::Etcd) { <ha_conformance::servers::etcd::Etcd>::wait_until_ready(a0) }
fn _2504(a0: &ha_conformance::servers::etcd::Etcd) -> String { <ha_conformance::servers::etcd::Etcd>::logs(a0) }
fn _2505(a0: &ha_conformance::servers::etcd::Etcd) -> &ha_conformance::servers::Folder { <ha_conformance::servers::etcd::Etcd>::folder(a0) }
fn _2506() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::etcd::Etcd>(); }
fn _2507() { fn is<X: Debug + Send + Sync + ha_conformance::servers::testbed::Quorum + ?Sized>() {} is::<ha_conformance::servers::etcd::Etcd>(); }

// ha_conformance::servers::etcd::EtcdBuilder
fn _2508(a0: ha_conformance::servers::etcd::EtcdBuilder, a1: impl Into<String>) -> ha_conformance::servers::etcd::EtcdBuilder { <ha_conformance::servers::etcd::EtcdBuilder>::program(a0, a1) }
fn _2509(a0: ha_conformance::servers::etcd::EtcdBuilder, a1: usize) -> ha_conformance::servers::etcd::EtcdBuilder { <ha_conformance::servers::etcd::EtcdBuilder>::members(a0, a1) }
fn _2510(a0: ha_conformance::servers::etcd::EtcdBuilder, a1: Duration, a2: Duration) -> ha_conformance::servers::etcd::EtcdBuilder { <ha_conformance::servers::etcd::EtcdBuilder>::timing(a0, a1, a2) }
fn _2511(a0: ha_conformance::servers::etcd::EtcdBuilder) -> ha_conformance::servers::etcd::EtcdBuilder { <ha_conformance::servers::etcd::EtcdBuilder>::tls(a0) }
fn _2512(a0: ha_conformance::servers::etcd::EtcdBuilder, a1: impl Into<String>) -> ha_conformance::servers::etcd::EtcdBuilder { <ha_conformance::servers::etcd::EtcdBuilder>::argument(a0, a1) }
fn _2513(a0: ha_conformance::servers::etcd::EtcdBuilder) -> Result<ha_conformance::servers::etcd::Etcd, ha_conformance::Missing> { <ha_conformance::servers::etcd::EtcdBuilder>::start(a0) }
fn _2514(a0: ha_conformance::servers::etcd::EtcdBuilder) -> Result<ha_conformance::servers::etcd::Etcd, ha_conformance::Missing> { <ha_conformance::servers::etcd::EtcdBuilder>::prepare(a0) }
fn _2515() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::etcd::EtcdBuilder>(); }

// ha_conformance::servers::etcd::Member
fn _2516(a0: &ha_conformance::servers::etcd::Member) -> String { <ha_conformance::servers::etcd::Member>::url(a0) }
fn _2517(a0: &ha_conformance::servers::etcd::Member) -> SocketAddr { <ha_conformance::servers::etcd::Member>::client_address(a0) }
fn _2518(a0: &ha_conformance::servers::etcd::Member) -> &str { <ha_conformance::servers::etcd::Member>::initial_cluster(a0) }
fn _2519(a0: &ha_conformance::servers::etcd::Member) { <ha_conformance::servers::etcd::Member>::start(a0) }
fn _2520(a0: &ha_conformance::servers::etcd::Member) -> bool { <ha_conformance::servers::etcd::Member>::leads(a0) }
fn _2521(a0: &ha_conformance::servers::etcd::Member) -> bool { <ha_conformance::servers::etcd::Member>::is_healthy(a0) }
fn _2522(a0: &ha_conformance::servers::etcd::Member) -> Option<String> { <ha_conformance::servers::etcd::Member>::metrics(a0) }
fn _2523() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::etcd::Member>(); }

// ha_conformance::servers::holder::Holder
fn _2524(a0: &ha_conformance::servers::Folder, a1: &ha_conformance::servers::holder::Site, a2: &str, a3: u64, a4: ha_conformance::servers::holder::Work) -> ha_conformance::servers::holder::Holder { <ha_conformance::servers::holder::Holder>::start(a0, a1, a2, a3, a4) }
fn _2525(a0: &ha_conformance::servers::holder::Holder) -> &str { <ha_conformance::servers::holder::Holder>::node(a0) }
fn _2526(a0: &ha_conformance::servers::holder::Holder) -> u32 { <ha_conformance::servers::holder::Holder>::id(a0) }
fn _2527(a0: &mut ha_conformance::servers::holder::Holder) { <ha_conformance::servers::holder::Holder>::kill(a0) }
fn _2528(a0: &mut ha_conformance::servers::holder::Holder) { <ha_conformance::servers::holder::Holder>::freeze(a0) }
fn _2529(a0: &mut ha_conformance::servers::holder::Holder) { <ha_conformance::servers::holder::Holder>::thaw(a0) }
fn _2530(a0: &mut ha_conformance::servers::holder::Holder) { <ha_conformance::servers::holder::Holder>::end(a0) }
fn _2531(a0: &ha_conformance::servers::holder::Holder) -> ha_conformance::history::History { <ha_conformance::servers::holder::Holder>::history(a0) }
fn _2532(a0: &ha_conformance::servers::holder::Holder, a1: impl Fn(&ha_conformance::history::Event) -> bool) -> usize { <ha_conformance::servers::holder::Holder>::count(a0, a1) }
fn _2533(a0: &mut ha_conformance::servers::holder::Holder, a1: &str, a2: usize, a3: Duration, a4: impl Fn(&ha_conformance::history::Event) -> bool) { <ha_conformance::servers::holder::Holder>::wait_for(a0, a1, a2, a3, a4) }
fn _2534(a0: &mut ha_conformance::servers::holder::Holder, a1: usize, a2: Duration) { <ha_conformance::servers::holder::Holder>::wait_for_grant(a0, a1, a2) }
fn _2535(a0: &ha_conformance::servers::holder::Holder) -> u64 { <ha_conformance::servers::holder::Holder>::incarnation(a0) }
fn _2536() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::holder::Holder>(); }

// ha_conformance::servers::holder::Site
fn _2537(a: &ha_conformance::servers::holder::Site) { let _: &String = &a.url; }
fn _2538(a: &ha_conformance::servers::holder::Site) { let _: &String = &a.namespace; }
fn _2539(a: &ha_conformance::servers::holder::Site) { let _: &Duration = &a.ttl; }
fn _2540(a0: impl Into<String>, a1: impl Into<String>, a2: Duration) -> ha_conformance::servers::holder::Site { <ha_conformance::servers::holder::Site>::new(a0, a1, a2) }
fn _2541() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::holder::Site>(); }

// ha_conformance::servers::holder::Work
fn _2542(a: &ha_conformance::servers::holder::Work) { let _: &ha_conformance::history::Recipe = &a.recipe; }
fn _2543(a: &ha_conformance::servers::holder::Work) { let _: &String = &a.name; }
fn _2544(a: &ha_conformance::servers::holder::Work) { let _: &usize = &a.callers; }
fn _2545(a: &ha_conformance::servers::holder::Work) { let _: &Option<Duration> = &a.hold; }
fn _2546(a: &ha_conformance::servers::holder::Work) { let _: &Duration = &a.pause; }
fn _2547(a0: ha_conformance::history::Recipe, a1: impl Into<String>) -> ha_conformance::servers::holder::Work { <ha_conformance::servers::holder::Work>::hold(a0, a1) }
fn _2548(a0: ha_conformance::history::Recipe, a1: impl Into<String>, a2: usize, a3: Duration, a4: Duration) -> ha_conformance::servers::holder::Work { <ha_conformance::servers::holder::Work>::take_turns(a0, a1, a2, a3, a4) }
fn _2549() { fn is<X: Clone + Debug + Send + Serialize + Sync + ?Sized>() {} is::<ha_conformance::servers::holder::Work>(); }
fn _2550<'de>() { fn is<'de, X: Deserialize<'de> + ?Sized>() {} is::<ha_conformance::servers::holder::Work>(); }

// ha_conformance::servers::holder::main
fn _2551(a0: impl Fn(&str) -> Arc<dyn ha_core::spi::Backend>) -> Option<ExitCode> { ha_conformance::servers::holder::main(a0) }

// ha_conformance::servers::kubernetes::Kubernetes
fn _2552() -> Result<ha_conformance::servers::kubernetes::Kubernetes, ha_conformance::Missing> { <ha_conformance::servers::kubernetes::Kubernetes>::start() }
fn _2553(a0: &ha_conformance::servers::kubernetes::Kubernetes) -> SocketAddr { <ha_conformance::servers::kubernetes::Kubernetes>::address(a0) }
fn _2554(a0: &ha_conformance::servers::kubernetes::Kubernetes) -> &ha_conformance::servers::Host { <ha_conformance::servers::kubernetes::Kubernetes>::server(a0) }
fn _2555(a0: &ha_conformance::servers::kubernetes::Kubernetes) -> &ha_conformance::servers::etcd::Etcd { <ha_conformance::servers::kubernetes::Kubernetes>::etcd(a0) }
fn _2556(a0: &ha_conformance::servers::kubernetes::Kubernetes) -> PathBuf { <ha_conformance::servers::kubernetes::Kubernetes>::authority(a0) }
fn _2557(a0: &ha_conformance::servers::kubernetes::Kubernetes) -> &Path { <ha_conformance::servers::kubernetes::Kubernetes>::administrator(a0) }
fn _2558(a0: &ha_conformance::servers::kubernetes::Kubernetes, a1: &str, a2: &str, a3: &str) -> PathBuf { <ha_conformance::servers::kubernetes::Kubernetes>::kubeconfig(a0, a1, a2, a3) }
fn _2559(a0: &ha_conformance::servers::kubernetes::Kubernetes, a1: &str) -> String { <ha_conformance::servers::kubernetes::Kubernetes>::kubectl(a0, a1) }
fn _2560(a0: &ha_conformance::servers::kubernetes::Kubernetes, a1: &str, a2: &str) { <ha_conformance::servers::kubernetes::Kubernetes>::install(a0, a1, a2) }
fn _2561(a0: &ha_conformance::servers::kubernetes::Kubernetes, a1: &str, a2: &str) { <ha_conformance::servers::kubernetes::Kubernetes>::apply(a0, a1, a2) }
fn _2562() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::kubernetes::Kubernetes>(); }

// ha_conformance::servers::need
fn _2563<T>(a0: Result<T, ha_conformance::Missing>) -> T { ha_conformance::servers::need(a0) }

// ha_conformance::servers::or_skip
fn _2564<T>(a0: Result<T, ha_conformance::Missing>) -> Option<T> { ha_conformance::servers::or_skip(a0) }

// ha_conformance::servers::postgres::PgBouncer
fn _2565(a0: &ha_conformance::servers::postgres::Postgres, a1: usize) -> Result<ha_conformance::servers::postgres::PgBouncer, ha_conformance::Missing> { <ha_conformance::servers::postgres::PgBouncer>::start(a0, a1) }
fn _2566(a0: &ha_conformance::servers::postgres::PgBouncer) -> SocketAddr { <ha_conformance::servers::postgres::PgBouncer>::address(a0) }
fn _2567() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::postgres::PgBouncer>(); }

// ha_conformance::servers::postgres::Postgres
fn _2568() { let _: u32 = <ha_conformance::servers::postgres::Postgres>::OLDEST; }
fn _2569() { let _: u32 = <ha_conformance::servers::postgres::Postgres>::NEWEST; }
fn _2570(a0: u32, a1: &[&str]) -> Result<ha_conformance::servers::postgres::Postgres, ha_conformance::Missing> { <ha_conformance::servers::postgres::Postgres>::start(a0, a1) }
fn _2571(a0: &ha_conformance::servers::postgres::Postgres) -> ha_conformance::servers::postgres::Postgres { <ha_conformance::servers::postgres::Postgres>::copy(a0) }
fn _2572(a0: &ha_conformance::servers::postgres::Postgres) -> ha_conformance::servers::postgres::Postgres { <ha_conformance::servers::postgres::Postgres>::standby(a0) }
fn _2573(a0: &ha_conformance::servers::postgres::Postgres, a1: &ha_conformance::servers::postgres::Postgres) { <ha_conformance::servers::postgres::Postgres>::follow(a0, a1) }
fn _2574(a0: &ha_conformance::servers::postgres::Postgres) -> SocketAddr { <ha_conformance::servers::postgres::Postgres>::address(a0) }
fn _2575(a0: &ha_conformance::servers::postgres::Postgres) -> String { <ha_conformance::servers::postgres::Postgres>::url(a0) }
fn _2576(a0: &ha_conformance::servers::postgres::Postgres) -> &ha_conformance::servers::Folder { <ha_conformance::servers::postgres::Postgres>::folder(a0) }
fn _2577(a0: &ha_conformance::servers::postgres::Postgres, a1: &[&str]) { <ha_conformance::servers::postgres::Postgres>::configure(a0, a1) }
fn _2578(a0: &ha_conformance::servers::postgres::Postgres, a1: &str, a2: &[u8]) { <ha_conformance::servers::postgres::Postgres>::write(a0, a1, a2) }
fn _2579(a0: &ha_conformance::servers::postgres::Postgres) { <ha_conformance::servers::postgres::Postgres>::launch(a0) }
fn _2580(a0: &ha_conformance::servers::postgres::Postgres) { <ha_conformance::servers::postgres::Postgres>::stop(a0) }
fn _2581(a0: &ha_conformance::servers::postgres::Postgres) { <ha_conformance::servers::postgres::Postgres>::crash(a0) }
fn _2582() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::postgres::Postgres>(); }
fn _2583(a0: u32) -> Result<ha_conformance::servers::postgres::Postgres, ha_conformance::Missing> { <ha_conformance::servers::postgres::Postgres>::start_on_disk(a0) }

// ha_conformance::servers::recorded
fn _2584(a0: &Path) -> ha_conformance::history::History { ha_conformance::servers::recorded(a0) }

// ha_conformance::servers::redis::Member
fn _2585(a0: &ha_conformance::servers::redis::Member) -> SocketAddr { <ha_conformance::servers::redis::Member>::address(a0) }
fn _2586(a0: &ha_conformance::servers::redis::Member) -> SocketAddr { <ha_conformance::servers::redis::Member>::back_address(a0) }
fn _2587(a0: &ha_conformance::servers::redis::Member) { <ha_conformance::servers::redis::Member>::cut_off(a0) }
fn _2588(a0: &ha_conformance::servers::redis::Member) { <ha_conformance::servers::redis::Member>::rejoin(a0) }
fn _2589(a0: &ha_conformance::servers::redis::Member, a1: i64) { <ha_conformance::servers::redis::Member>::set_clock_ahead(a0, a1) }
fn _2590(a0: &ha_conformance::servers::redis::Member) { <ha_conformance::servers::redis::Member>::start(a0) }
fn _2591(a0: &ha_conformance::servers::redis::Member) -> bool { <ha_conformance::servers::redis::Member>::is_healthy(a0) }
fn _2592(a0: &ha_conformance::servers::redis::Member) -> bool { <ha_conformance::servers::redis::Member>::is_reachable(a0) }
fn _2593(a0: &ha_conformance::servers::redis::Member) -> bool { <ha_conformance::servers::redis::Member>::is_primary(a0) }
fn _2594(a0: &ha_conformance::servers::redis::Member, a1: &[&str]) -> Option<Vec<String>> { <ha_conformance::servers::redis::Member>::ask(a0, a1) }
fn _2595(a0: &ha_conformance::servers::redis::Member, a1: &[&str]) -> Vec<String> { <ha_conformance::servers::redis::Member>::tell(a0, a1) }
fn _2596() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::redis::Member>(); }

// ha_conformance::servers::redis::Redis
fn _2597() { let _: &str = <ha_conformance::servers::redis::Redis>::MASTER; }
fn _2598() -> ha_conformance::servers::redis::RedisBuilder { <ha_conformance::servers::redis::Redis>::builder() }
fn _2599(a0: &ha_conformance::servers::redis::Redis, a1: usize) -> &ha_conformance::servers::redis::Member { <ha_conformance::servers::redis::Redis>::server(a0, a1) }
fn _2600(a0: &ha_conformance::servers::redis::Redis) -> &[ha_conformance::servers::redis::Member] { <ha_conformance::servers::redis::Redis>::servers(a0) }
fn _2601(a0: &ha_conformance::servers::redis::Redis) -> &[ha_conformance::servers::redis::Member] { <ha_conformance::servers::redis::Redis>::sentinels(a0) }
fn _2602(a0: &ha_conformance::servers::redis::Redis) -> Vec<String> { <ha_conformance::servers::redis::Redis>::sentinel_addresses(a0) }
fn _2603(a0: &ha_conformance::servers::redis::Redis) -> usize { <ha_conformance::servers::redis::Redis>::primary(a0) }
fn _2604(a0: &ha_conformance::servers::redis::Redis) { <ha_conformance::servers::redis::Redis>::wait_until_ready(a0) }
fn _2605(a0: &ha_conformance::servers::redis::Redis) -> String { <ha_conformance::servers::redis::Redis>::logs(a0) }
fn _2606(a0: &ha_conformance::servers::redis::Redis) -> &ha_conformance::servers::Folder { <ha_conformance::servers::redis::Redis>::folder(a0) }
fn _2607() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::redis::Redis>(); }

// ha_conformance::servers::redis::RedisBuilder
fn _2608(a0: ha_conformance::servers::redis::RedisBuilder, a1: impl Into<String>) -> ha_conformance::servers::redis::RedisBuilder { <ha_conformance::servers::redis::RedisBuilder>::program(a0, a1) }
fn _2609(a0: ha_conformance::servers::redis::RedisBuilder, a1: usize) -> ha_conformance::servers::redis::RedisBuilder { <ha_conformance::servers::redis::RedisBuilder>::replicas(a0, a1) }
fn _2610(a0: ha_conformance::servers::redis::RedisBuilder, a1: usize) -> ha_conformance::servers::redis::RedisBuilder { <ha_conformance::servers::redis::RedisBuilder>::sentinels(a0, a1) }
fn _2611(a0: ha_conformance::servers::redis::RedisBuilder, a1: Duration) -> ha_conformance::servers::redis::RedisBuilder { <ha_conformance::servers::redis::RedisBuilder>::down_after(a0, a1) }
fn _2612(a0: ha_conformance::servers::redis::RedisBuilder) -> ha_conformance::servers::redis::RedisBuilder { <ha_conformance::servers::redis::RedisBuilder>::without_persistence(a0) }
fn _2613(a0: ha_conformance::servers::redis::RedisBuilder) -> ha_conformance::servers::redis::RedisBuilder { <ha_conformance::servers::redis::RedisBuilder>::own_clocks(a0) }
fn _2614(a0: ha_conformance::servers::redis::RedisBuilder, a1: impl Into<String>) -> ha_conformance::servers::redis::RedisBuilder { <ha_conformance::servers::redis::RedisBuilder>::setting(a0, a1) }
fn _2615(a0: ha_conformance::servers::redis::RedisBuilder) -> Result<ha_conformance::servers::redis::Redis, ha_conformance::Missing> { <ha_conformance::servers::redis::RedisBuilder>::start(a0) }
fn _2616(a0: ha_conformance::servers::redis::RedisBuilder, a1: usize) -> Result<ha_conformance::servers::redis::RedisCluster, ha_conformance::Missing> { <ha_conformance::servers::redis::RedisBuilder>::start_cluster(a0, a1) }
fn _2617() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::redis::RedisBuilder>(); }

// ha_conformance::servers::redis::RedisCluster
fn _2618(a0: &ha_conformance::servers::redis::RedisCluster, a1: usize) -> &ha_conformance::servers::redis::Member { <ha_conformance::servers::redis::RedisCluster>::server(a0, a1) }
fn _2619(a0: &ha_conformance::servers::redis::RedisCluster) -> &[ha_conformance::servers::redis::Member] { <ha_conformance::servers::redis::RedisCluster>::servers(a0) }
fn _2620(a0: &ha_conformance::servers::redis::RedisCluster) -> Vec<String> { <ha_conformance::servers::redis::RedisCluster>::addresses(a0) }
fn _2621(a0: &ha_conformance::servers::redis::RedisCluster, a1: &str) -> usize { <ha_conformance::servers::redis::RedisCluster>::primary_of(a0, a1) }
fn _2622(a0: &ha_conformance::servers::redis::RedisCluster, a1: usize) -> Vec<usize> { <ha_conformance::servers::redis::RedisCluster>::replicas_of(a0, a1) }
fn _2623(a0: &ha_conformance::servers::redis::RedisCluster, a1: &str, a2: usize) { <ha_conformance::servers::redis::RedisCluster>::move_slot_of(a0, a1, a2) }
fn _2624(a0: &ha_conformance::servers::redis::RedisCluster, a1: usize) { <ha_conformance::servers::redis::RedisCluster>::cut_off(a0, a1) }
fn _2625(a0: &ha_conformance::servers::redis::RedisCluster, a1: usize) { <ha_conformance::servers::redis::RedisCluster>::rejoin(a0, a1) }
fn _2626(a0: &ha_conformance::servers::redis::RedisCluster) { <ha_conformance::servers::redis::RedisCluster>::wait_until_ready(a0) }
fn _2627(a0: &ha_conformance::servers::redis::RedisCluster) -> String { <ha_conformance::servers::redis::RedisCluster>::logs(a0) }
fn _2628(a0: &ha_conformance::servers::redis::RedisCluster) -> &ha_conformance::servers::Folder { <ha_conformance::servers::redis::RedisCluster>::folder(a0) }
fn _2629() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::redis::RedisCluster>(); }

// ha_conformance::servers::run_trials
fn _2630(a0: usize, a1: Vec<Trial>) -> ExitCode { ha_conformance::servers::run_trials(a0, a1) }

// ha_conformance::servers::setup::Deployment
#[derive(Debug)]
struct Own18;
impl ha_conformance::servers::setup::Deployment for Own18 {
    fn folder(self: &Self) -> &ha_conformance::servers::Folder { unimplemented!() }
    fn url(self: &Self) -> String { unimplemented!() }
    fn connect(self: &Self, _: &str) -> Arc<dyn ha_core::spi::Backend> { unimplemented!() }
    fn route(self: &Self, _: &ha_conformance::servers::setup::RequestFaults) -> ha_conformance::servers::setup::Route { unimplemented!() }
}
fn _2632(a0: &Own18) -> &ha_conformance::servers::Folder { <Own18 as ha_conformance::servers::setup::Deployment>::folder(a0) }
fn _2633(a0: &Own18) -> String { <Own18 as ha_conformance::servers::setup::Deployment>::url(a0) }
fn _2634(a0: &Own18, a1: &str) -> Arc<dyn ha_core::spi::Backend> { <Own18 as ha_conformance::servers::setup::Deployment>::connect(a0, a1) }
fn _2635(a0: &Own18, a1: &ha_conformance::servers::setup::RequestFaults) -> ha_conformance::servers::setup::Route { <Own18 as ha_conformance::servers::setup::Deployment>::route(a0, a1) }
fn _2636(a0: &Own18) -> bool { <Own18 as ha_conformance::servers::setup::Deployment>::sees_renewals(a0) }
fn _2637(a0: &Own18, a1: ha_conformance::FaultKind) -> bool { <Own18 as ha_conformance::servers::setup::Deployment>::offers(a0, a1) }
fn _2638<'life0, 'life1, 'life2, 'async_trait>(a0: &'life0 Own18, a1: &'life1 ha_core::spi::SessionId, a2: &'life2 [ha_core::spi::Name]) -> Pin<Box<dyn Future<Output = ()> + Send + 'async_trait>> where Own18: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait, 'life2: 'async_trait { <Own18 as ha_conformance::servers::setup::Deployment>::expire(a0, a1, a2) }
fn _2639<'life0, 'life1, 'async_trait>(a0: &'life0 Own18, a1: &'life1 ha_conformance::servers::setup::Route) -> Pin<Box<dyn Future<Output = ()> + Send + 'async_trait>> where Own18: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { <Own18 as ha_conformance::servers::setup::Deployment>::interrupt_watches(a0, a1) }
fn _2640(a0: &Own18, a1: &ha_core::spi::Name) { <Own18 as ha_conformance::servers::setup::Deployment>::record(a0, a1) }
fn _2641(a0: &Own18, a1: &ha_core::spi::Name, a2: Duration) { <Own18 as ha_conformance::servers::setup::Deployment>::forget(a0, a1, a2) }

// ha_conformance::servers::setup::RequestFaults
fn _2642(a0: &ha_conformance::servers::setup::RequestFaults) -> ha_conformance::CommitFault { <ha_conformance::servers::setup::RequestFaults>::next_commit(a0) }
fn _2643(a0: &ha_conformance::servers::setup::RequestFaults) -> bool { <ha_conformance::servers::setup::RequestFaults>::renewals_fail(a0) }
fn _2644() { fn is<X: Clone + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::setup::RequestFaults>(); }

// ha_conformance::servers::setup::Route
fn _2645(a0: String, a1: Vec<ha_conformance::servers::Proxy>, a2: impl Any + Send + Sync) -> ha_conformance::servers::setup::Route { <ha_conformance::servers::setup::Route>::new(a0, a1, a2) }
fn _2646(a0: &ha_conformance::servers::setup::Route) -> &str { <ha_conformance::servers::setup::Route>::url(a0) }
fn _2647(a0: &ha_conformance::servers::setup::Route) -> &[ha_conformance::servers::Proxy] { <ha_conformance::servers::setup::Route>::proxies(a0) }
fn _2648() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::setup::Route>(); }

// ha_conformance::servers::setup::Setup
fn _2649(a0: &'static str, a1: Duration, a2: usize) -> ha_conformance::servers::setup::Setup { <ha_conformance::servers::setup::Setup>::new(a0, a1, a2) }
fn _2650<D: ha_conformance::servers::setup::Deployment>(a0: ha_conformance::servers::setup::Setup, a1: impl FnOnce() -> Result<D, ha_conformance::Missing>) -> ExitCode { <ha_conformance::servers::setup::Setup>::run(a0, a1) }
fn _2651() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::setup::Setup>(); }

// ha_conformance::servers::testbed::LONG
fn _2652() { let _: Duration = ha_conformance::servers::testbed::LONG; }

// ha_conformance::servers::testbed::NAMESPACE
fn _2653() { let _: &str = ha_conformance::servers::testbed::NAMESPACE; }

// ha_conformance::servers::testbed::Quorum
#[derive(Debug)]
struct Own19;
impl ha_conformance::servers::testbed::Quorum for Own19 {
    fn host(self: &Self, _: usize) -> &ha_conformance::servers::Host { unimplemented!() }
    fn leader(self: &Self) -> usize { unimplemented!() }
    fn restart(self: &Self, _: usize) { unimplemented!() }
    fn wait_until_ready(self: &Self) { unimplemented!() }
}
fn _2655(a0: &Own19, a1: usize) -> &ha_conformance::servers::Host { <Own19 as ha_conformance::servers::testbed::Quorum>::host(a0, a1) }
fn _2656(a0: &Own19) -> usize { <Own19 as ha_conformance::servers::testbed::Quorum>::leader(a0) }
fn _2657(a0: &Own19, a1: usize) { <Own19 as ha_conformance::servers::testbed::Quorum>::restart(a0, a1) }
fn _2658(a0: &Own19) { <Own19 as ha_conformance::servers::testbed::Quorum>::wait_until_ready(a0) }

// ha_conformance::servers::testbed::Testbed
fn _2659<S: ha_conformance::servers::testbed::Quorum>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S) { <ha_conformance::servers::testbed::Testbed<S>>::kill_each_member(a0, a1) }
fn _2660<S: ha_conformance::servers::testbed::Quorum>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S) { <ha_conformance::servers::testbed::Testbed<S>>::restart_each_member(a0, a1) }
fn _2661<S: ha_conformance::servers::testbed::Quorum>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S, a2: Duration) { <ha_conformance::servers::testbed::Testbed<S>>::freeze_the_leader(a0, a1, a2) }
fn _2662<S: ha_conformance::servers::testbed::Quorum>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S, a2: Duration) { <ha_conformance::servers::testbed::Testbed<S>>::freeze_each_member(a0, a1, a2) }
fn _2663<S: ha_conformance::servers::testbed::Quorum>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S) { <ha_conformance::servers::testbed::Testbed<S>>::freeze_leaders_briefly(a0, a1) }
fn _2664<S: ha_conformance::servers::testbed::Quorum>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S) { <ha_conformance::servers::testbed::Testbed<S>>::freeze_the_majority(a0, a1) }
fn _2665<S>(a0: fn(&S) -> String, a1: fn(&str) -> Arc<dyn ha_core::spi::Backend>, a2: Duration) -> ha_conformance::servers::testbed::Testbed<S> { <ha_conformance::servers::testbed::Testbed<S>>::new(a0, a1, a2) }
fn _2666<S>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &str) -> Arc<dyn ha_core::spi::Backend> { <ha_conformance::servers::testbed::Testbed<S>>::connect_holder(a0, a1) }
fn _2667<S>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S) -> ha_conformance::servers::Scene { <ha_conformance::servers::testbed::Testbed<S>>::scene(a0, a1) }
fn _2668<S>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: impl Into<String>) -> ha_conformance::servers::Scene { <ha_conformance::servers::testbed::Testbed<S>>::scene_at(a0, a1) }
fn _2669<S>(a0: &ha_conformance::servers::testbed::Testbed<S>) -> ha_conformance::invariants::Bounds { <ha_conformance::servers::testbed::Testbed<S>>::bounds(a0) }
fn _2670<S>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &ha_conformance::servers::Scene, a2: &mut [ha_conformance::servers::holder::Holder]) { <ha_conformance::servers::testbed::Testbed<S>>::finish(a0, a1, a2) }
fn _2671<S>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &ha_conformance::servers::Scene, a2: &mut [ha_conformance::servers::holder::Holder]) { <ha_conformance::servers::testbed::Testbed<S>>::end(a0, a1, a2) }
fn _2672<S>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S) { <ha_conformance::servers::testbed::Testbed<S>>::drop_acquires(a0, a1) }
fn _2673<S>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S) { <ha_conformance::servers::testbed::Testbed<S>>::drop_campaigns(a0, a1) }
fn _2674<S>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S) { <ha_conformance::servers::testbed::Testbed<S>>::kill_and_freeze_holders(a0, a1) }
fn _2675<S>(a0: &ha_conformance::servers::testbed::Testbed<S>, a1: &S) { <ha_conformance::servers::testbed::Testbed<S>>::catch_blind_renewals(a0, a1) }
fn _2676<S: Debug>() { fn is<X: Debug + ?Sized>() {} is::<ha_conformance::servers::testbed::Testbed<S>>(); }
fn _2677<S>() { fn is<X: Send + Sync + ?Sized>() {} is::<ha_conformance::servers::testbed::Testbed<S>>(); }
use ha_conformance::servers::testbed::Wrap as _2678;

// ha_conformance::servers::testbed::grants
fn _2679(a0: &ha_conformance::servers::holder::Holder) -> usize { ha_conformance::servers::testbed::grants(a0) }

// ha_conformance::servers::testbed::run
fn _2680<T>(a0: impl Future<Output = T>) -> T { ha_conformance::servers::testbed::run(a0) }

// ha_conformance::servers::testbed::run_on_one_thread
fn _2681<T>(a0: impl Future<Output = T>) -> T { ha_conformance::servers::testbed::run_on_one_thread(a0) }

// ha_conformance::servers::testbed::runtime
fn _2682() -> Runtime { ha_conformance::servers::testbed::runtime() }

// ha_conformance::servers::testbed::session
fn _2683(a0: &dyn ha_core::spi::Backend, a1: &str) -> impl Future<Output = Arc<dyn ha_core::spi::Session>> + Send { ha_conformance::servers::testbed::session(a0, a1) }

// ha_conformance::servers::testbed::turns
fn _2684(a0: ha_conformance::history::Recipe) -> ha_conformance::servers::holder::Work { ha_conformance::servers::testbed::turns(a0) }

// ha_conformance::servers::testbed::wait_for_more_grants
fn _2685(a0: &mut [ha_conformance::servers::holder::Holder], a1: usize) { ha_conformance::servers::testbed::wait_for_more_grants(a0, a1) }

// ha_conformance::servers::trial
fn _2686(a0: impl Into<String>, a1: &'static [&'static str], a2: impl FnOnce() + Send + 'static) -> Trial { ha_conformance::servers::trial(a0, a1, a2) }

// ha_conformance::servers::trials
fn _2687(a0: &'static [&'static str], a1: &[&[ha_conformance::servers::Test]]) -> Vec<Trial> { ha_conformance::servers::trials(a0, a1) }

// ha_conformance::servers::zookeeper::Fate
fn _2688(a: &ha_conformance::servers::zookeeper::Fate) -> bool { matches!(a, ha_conformance::servers::zookeeper::Fate::Pass { .. }) }
fn _2689(a: &ha_conformance::servers::zookeeper::Fate) -> bool { matches!(a, ha_conformance::servers::zookeeper::Fate::LoseRequest { .. }) }
fn _2690(a: &ha_conformance::servers::zookeeper::Fate) -> bool { matches!(a, ha_conformance::servers::zookeeper::Fate::LoseReply { .. }) }
fn _2691(a: &ha_conformance::servers::zookeeper::Fate) -> bool { matches!(a, ha_conformance::servers::zookeeper::Fate::Delay { 0: _, .. }) }
fn _2692(a: &ha_conformance::servers::zookeeper::Fate) -> bool { matches!(a, ha_conformance::servers::zookeeper::Fate::Hold { 0: _, .. }) }
fn _2693(a: &ha_conformance::servers::zookeeper::Fate) -> bool { matches!(a, ha_conformance::servers::zookeeper::Fate::Silence { .. }) }
fn _2694() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::zookeeper::Fate>(); }

// ha_conformance::servers::zookeeper::Gate
fn _2695(a0: &ha_conformance::servers::zookeeper::Gate) { <ha_conformance::servers::zookeeper::Gate>::open(a0) }
fn _2696(a0: &ha_conformance::servers::zookeeper::Gate) -> usize { <ha_conformance::servers::zookeeper::Gate>::waiting(a0) }
fn _2697() { fn is<X: Clone + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::zookeeper::Gate>(); }

// ha_conformance::servers::zookeeper::Gateway
fn _2698(a0: SocketAddr, a1: impl Fn(&[u8]) -> ha_conformance::servers::zookeeper::Fate + Send + Sync + 'static) -> ha_conformance::servers::zookeeper::Gateway { <ha_conformance::servers::zookeeper::Gateway>::start(a0, a1) }
fn _2699(a0: &ha_conformance::servers::zookeeper::Gateway) -> SocketAddr { <ha_conformance::servers::zookeeper::Gateway>::address(a0) }
fn _2700() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::zookeeper::Gateway>(); }

// ha_conformance::servers::zookeeper::Member
fn _2701(a0: &ha_conformance::servers::zookeeper::Member) -> SocketAddr { <ha_conformance::servers::zookeeper::Member>::client_address(a0) }
fn _2702(a0: &ha_conformance::servers::zookeeper::Member) -> SocketAddr { <ha_conformance::servers::zookeeper::Member>::secure_address(a0) }
fn _2703(a0: &ha_conformance::servers::zookeeper::Member) { <ha_conformance::servers::zookeeper::Member>::start(a0) }
fn _2704(a0: &ha_conformance::servers::zookeeper::Member) -> bool { <ha_conformance::servers::zookeeper::Member>::leads(a0) }
fn _2705(a0: &ha_conformance::servers::zookeeper::Member) -> bool { <ha_conformance::servers::zookeeper::Member>::is_healthy(a0) }
fn _2706(a0: &ha_conformance::servers::zookeeper::Member, a1: &str) -> Option<String> { <ha_conformance::servers::zookeeper::Member>::ask(a0, a1) }
fn _2707() { fn is<X: Debug + Deref + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::zookeeper::Member>(); }

// ha_conformance::servers::zookeeper::ZooKeeper
fn _2708() -> ha_conformance::servers::zookeeper::ZooKeeperBuilder { <ha_conformance::servers::zookeeper::ZooKeeper>::builder() }
fn _2709(a0: &ha_conformance::servers::zookeeper::ZooKeeper) -> Vec<String> { <ha_conformance::servers::zookeeper::ZooKeeper>::addresses(a0) }
fn _2710(a0: &ha_conformance::servers::zookeeper::ZooKeeper, a1: usize) -> &ha_conformance::servers::zookeeper::Member { <ha_conformance::servers::zookeeper::ZooKeeper>::member(a0, a1) }
fn _2711(a0: &ha_conformance::servers::zookeeper::ZooKeeper) -> &[ha_conformance::servers::zookeeper::Member] { <ha_conformance::servers::zookeeper::ZooKeeper>::members(a0) }
fn _2712(a0: &ha_conformance::servers::zookeeper::ZooKeeper) -> usize { <ha_conformance::servers::zookeeper::ZooKeeper>::leader(a0) }
fn _2713(a0: &ha_conformance::servers::zookeeper::ZooKeeper) { <ha_conformance::servers::zookeeper::ZooKeeper>::wait_until_ready(a0) }
fn _2714(a0: &ha_conformance::servers::zookeeper::ZooKeeper, a1: usize) { <ha_conformance::servers::zookeeper::ZooKeeper>::cut_off(a0, a1) }
fn _2715(a0: &ha_conformance::servers::zookeeper::ZooKeeper) { <ha_conformance::servers::zookeeper::ZooKeeper>::rejoin(a0) }
fn _2716(a0: &ha_conformance::servers::zookeeper::ZooKeeper) -> String { <ha_conformance::servers::zookeeper::ZooKeeper>::logs(a0) }
fn _2717(a0: &ha_conformance::servers::zookeeper::ZooKeeper) -> &ha_conformance::servers::Folder { <ha_conformance::servers::zookeeper::ZooKeeper>::folder(a0) }
fn _2718() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::zookeeper::ZooKeeper>(); }
fn _2719() { fn is<X: Debug + Send + Sync + ha_conformance::servers::testbed::Quorum + ?Sized>() {} is::<ha_conformance::servers::zookeeper::ZooKeeper>(); }

// ha_conformance::servers::zookeeper::ZooKeeperBuilder
fn _2720(a0: ha_conformance::servers::zookeeper::ZooKeeperBuilder, a1: usize) -> ha_conformance::servers::zookeeper::ZooKeeperBuilder { <ha_conformance::servers::zookeeper::ZooKeeperBuilder>::members(a0, a1) }
fn _2721(a0: ha_conformance::servers::zookeeper::ZooKeeperBuilder, a1: Duration) -> ha_conformance::servers::zookeeper::ZooKeeperBuilder { <ha_conformance::servers::zookeeper::ZooKeeperBuilder>::tick(a0, a1) }
fn _2722(a0: ha_conformance::servers::zookeeper::ZooKeeperBuilder, a1: impl Into<String>, a2: impl Into<String>) -> ha_conformance::servers::zookeeper::ZooKeeperBuilder { <ha_conformance::servers::zookeeper::ZooKeeperBuilder>::setting(a0, a1, a2) }
fn _2723(a0: ha_conformance::servers::zookeeper::ZooKeeperBuilder, a1: impl Into<String>) -> ha_conformance::servers::zookeeper::ZooKeeperBuilder { <ha_conformance::servers::zookeeper::ZooKeeperBuilder>::java(a0, a1) }
fn _2724(a0: ha_conformance::servers::zookeeper::ZooKeeperBuilder, a1: &Path, a2: &Path) -> ha_conformance::servers::zookeeper::ZooKeeperBuilder { <ha_conformance::servers::zookeeper::ZooKeeperBuilder>::tls(a0, a1, a2) }
fn _2725(a0: ha_conformance::servers::zookeeper::ZooKeeperBuilder) -> ha_conformance::servers::zookeeper::ZooKeeperBuilder { <ha_conformance::servers::zookeeper::ZooKeeperBuilder>::separable(a0) }
fn _2726(a0: ha_conformance::servers::zookeeper::ZooKeeperBuilder) -> Result<ha_conformance::servers::zookeeper::ZooKeeper, ha_conformance::Missing> { <ha_conformance::servers::zookeeper::ZooKeeperBuilder>::start(a0) }
fn _2727(a0: ha_conformance::servers::zookeeper::ZooKeeperBuilder) -> Result<ha_conformance::servers::zookeeper::ZooKeeper, ha_conformance::Missing> { <ha_conformance::servers::zookeeper::ZooKeeperBuilder>::prepare(a0) }
fn _2728() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::zookeeper::ZooKeeperBuilder>(); }

// ha_conformance::sim::Clock
fn _2729(a: &ha_conformance::sim::Clock) { let _: &Duration = &a.offset; }
fn _2730(a: &ha_conformance::sim::Clock) { let _: &i64 = &a.rate_ppm; }
fn _2731() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::Clock>(); }

// ha_conformance::sim::Counter
fn _2732(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::LostRequest { .. }) }
fn _2733(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::LostReply { .. }) }
fn _2734(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Duplicate { .. }) }
fn _2735(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::LateCopyKilled { .. }) }
fn _2736(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::ResolvedApplied { .. }) }
fn _2737(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::ResolvedAbsent { .. }) }
fn _2738(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::SlowMessage { .. }) }
fn _2739(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::CutBoth { .. }) }
fn _2740(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::CutRequests { .. }) }
fn _2741(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::CutReplies { .. }) }
fn _2742(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::CutData { .. }) }
fn _2743(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Frozen { .. }) }
fn _2744(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::FrozenLong { .. }) }
fn _2745(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Suspended { .. }) }
fn _2746(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::ShutDown { .. }) }
fn _2747(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Deleted { .. }) }
fn _2748(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Crashed { .. }) }
fn _2749(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Restarted { .. }) }
fn _2750(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Replaced { .. }) }
fn _2751(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Joined { .. }) }
fn _2752(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Rejoined { .. }) }
fn _2753(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Resynced { .. }) }
fn _2754(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Expired { .. }) }
fn _2755(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::WatchGap { .. }) }
fn _2756(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Older { .. }) }
fn _2757(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Forgotten { .. }) }
fn _2758(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Lost { .. }) }
fn _2759(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Shortened { .. }) }
fn _2760(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Misled { .. }) }
fn _2761(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Dropped { .. }) }
fn _2762(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::DroppedAtPoll { .. }) }
fn _2763(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Granted { .. }) }
fn _2764(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::LostWhileHeld { .. }) }
fn _2765(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::MovedNode { .. }) }
fn _2766(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::StaleWrite { .. }) }
fn _2767(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Reopened { .. }) }
fn _2768(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Transferred { .. }) }
fn _2769(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Downgraded { .. }) }
fn _2770(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Vanished { .. }) }
fn _2771(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Revoked { .. }) }
fn _2772(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::MemberLeft { .. }) }
fn _2773(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::LastActFirst { .. }) }
fn _2774(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::LastAct { .. }) }
fn _2775(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Announced { .. }) }
fn _2776(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Completed { .. }) }
fn _2777(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::DeadLetter { .. }) }
fn _2778(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::SleeperWoken { .. }) }
fn _2779(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::ForgottenItem { .. }) }
fn _2780(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::GivenBack { .. }) }
fn _2781(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::StaleClaim { .. }) }
fn _2782(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::ChosenByStore { .. }) }
fn _2783(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::ChosenByWorker { .. }) }
fn _2784(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::SlotTaken { .. }) }
fn _2785(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Failed { .. }) }
fn _2786(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::LetGo { .. }) }
fn _2787(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Drained { .. }) }
fn _2788(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Paused { .. }) }
fn _2789(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::WishRefused { .. }) }
fn _2790(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::WishUnknown { .. }) }
fn _2791(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::JobRun { .. }) }
fn _2792() { let _: &'static [ha_conformance::sim::Counter] = <ha_conformance::sim::Counter>::ALL; }
fn _2793(a0: ha_conformance::sim::Counter) -> &'static str { <ha_conformance::sim::Counter>::text(a0) }
fn _2794() { fn is<X: Clone + Copy + Debug + Eq + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::Counter>(); }
fn _2795(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::PartitionRestarted { .. }) }
fn _2796(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::PartitionsDeleted { .. }) }
fn _2797(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::BacklogCompared { .. }) }
fn _2798(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::CancelledWhileRunning { .. }) }
fn _2799(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::FinishedInShutdown { .. }) }
fn _2800(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::LimitReached { .. }) }
fn _2801(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::RateReached { .. }) }
fn _2802(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::DeadLetterExpired { .. }) }
fn _2803(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::SetDeleted { .. }) }
fn _2804(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::JobRequested { .. }) }
fn _2805(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::JobPaused { .. }) }
fn _2806(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::JobDeleted { .. }) }
fn _2807(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::IoBlocked { .. }) }
fn _2808(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::ServicePanicked { .. }) }
fn _2809(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::Succeeded { .. }) }

// ha_conformance::sim::Counters
fn _2810(a0: &ha_conformance::sim::Counters, a1: ha_conformance::sim::Counter) { <ha_conformance::sim::Counters>::add(a0, a1) }
fn _2811(a0: &ha_conformance::sim::Counters, a1: ha_conformance::sim::Counter) -> u64 { <ha_conformance::sim::Counters>::get(a0, a1) }
fn _2812(a0: &ha_conformance::sim::Counters, a1: &ha_conformance::sim::Counters) { <ha_conformance::sim::Counters>::merge(a0, a1) }
fn _2813(a0: &ha_conformance::sim::Counters, a1: impl IntoIterator<Item = ha_conformance::sim::Counter>) -> Vec<ha_conformance::sim::Counter> { <ha_conformance::sim::Counters>::missing(a0, a1) }
fn _2814() { fn is<X: Debug + Default + Display + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::Counters>(); }

// ha_conformance::sim::Defect
fn _2815(a: &ha_conformance::sim::Defect) -> bool { matches!(a, ha_conformance::sim::Defect::Core { 0: _, .. }) }
fn _2816(a: &ha_conformance::sim::Defect) -> bool { matches!(a, ha_conformance::sim::Defect::Store { 0: _, .. }) }
fn _2817(a: &ha_conformance::sim::Defect) -> bool { matches!(a, ha_conformance::sim::Defect::ClockStopsInSuspend { .. }) }
fn _2818() -> impl Iterator<Item = ha_conformance::sim::Defect> { <ha_conformance::sim::Defect>::all() }
fn _2819(a0: &str) -> Option<ha_conformance::sim::Defect> { <ha_conformance::sim::Defect>::named(a0) }
fn _2820() { fn is<X: Clone + Copy + Debug + Display + Eq + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::Defect>(); }
use ha_conformance::sim::NodeId as _2821;

// ha_conformance::sim::Random
fn _2822(a0: u64) -> ha_conformance::sim::Random { <ha_conformance::sim::Random>::new(a0) }
fn _2823(a0: &mut ha_conformance::sim::Random) -> u64 { <ha_conformance::sim::Random>::draw(a0) }
fn _2824(a0: &mut ha_conformance::sim::Random, a1: u64) -> u64 { <ha_conformance::sim::Random>::below(a0, a1) }
fn _2825(a0: &mut ha_conformance::sim::Random, a1: u64, a2: u64) -> u64 { <ha_conformance::sim::Random>::between(a0, a1, a2) }
fn _2826(a0: &mut ha_conformance::sim::Random, a1: u64) -> bool { <ha_conformance::sim::Random>::chance(a0, a1) }
fn _2827(a0: &mut ha_conformance::sim::Random) -> ha_conformance::sim::Random { <ha_conformance::sim::Random>::fork(a0) }
fn _2828() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::Random>(); }

// ha_conformance::sim::Report
fn _2829(a: &ha_conformance::sim::Report) { let _: &u64 = &a.seed; }
fn _2830(a: &ha_conformance::sim::Report) { let _: &u64 = &a.trace; }
fn _2831(a: &ha_conformance::sim::Report) { let _: &Arc<ha_conformance::sim::Counters> = &a.counters; }
fn _2832(a: &ha_conformance::sim::Report) { let _: &ha_conformance::history::History = &a.history; }
fn _2833(a: &ha_conformance::sim::Report) { let _: &Vec<String> = &a.violations; }
fn _2834(a: &ha_conformance::sim::Report) { let _: &u64 = &a.polls; }
fn _2835() { fn is<X: Debug + Display + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::Report>(); }

// ha_conformance::sim::Settings
fn _2836(a: &ha_conformance::sim::Settings) { let _: &usize = &a.nodes; }
fn _2837(a: &ha_conformance::sim::Settings) { let _: &Duration = &a.span; }
fn _2838(a: &ha_conformance::sim::Settings) { let _: &Option<ha_conformance::sim::Defect> = &a.defect; }
fn _2839() { fn is<X: Clone + Copy + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::Settings>(); }

// ha_conformance::sim::SimRuntime
fn _2840() { fn is<X: Debug + Send + Sync + ha_core::runtime::Runtime + ?Sized>() {} is::<ha_conformance::sim::SimRuntime>(); }

// ha_conformance::sim::Sleep
fn _2841() { fn is<X: Debug + Future + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::Sleep>(); }

// ha_conformance::sim::StoreBug
fn _2842(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::NoKill { .. }) }
fn _2843(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::ReadConcludes { .. }) }
fn _2844(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::RepeatWithoutLook { .. }) }
fn _2845(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::LostReplyIsAnError { .. }) }
fn _2846(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::RenewalFromCache { .. }) }
fn _2847(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::OldPrimaryRenews { .. }) }
fn _2848(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::LineageHidden { .. }) }
fn _2849(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::LossUnnoticed { .. }) }
fn _2850(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::CreateReplaces { .. }) }
fn _2851(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::ReadBackBefore { .. }) }
fn _2852(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::WatchLosesRemovals { .. }) }
fn _2853(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::NoSnapshotAfterGap { .. }) }
fn _2854(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::DroppedCommitLeavesGhost { .. }) }
fn _2855(a: &ha_conformance::sim::StoreBug) -> bool { matches!(a, ha_conformance::sim::StoreBug::RelaxedPageForgets { .. }) }
fn _2856() { let _: &'static [ha_conformance::sim::StoreBug] = <ha_conformance::sim::StoreBug>::ALL; }
fn _2857() { fn is<X: Clone + Copy + Debug + Eq + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::StoreBug>(); }

// ha_conformance::sim::Subject
fn _2858(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Mutex { .. }) }
fn _2859(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Election { .. }) }
fn _2860(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Shared { .. }) }
fn _2861(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Group { .. }) }
fn _2862(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Partitions { .. }) }
fn _2863(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Work { .. }) }
fn _2864(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Store { .. }) }
fn _2865(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Steering { .. }) }
fn _2866() { let _: &'static [ha_conformance::sim::Subject] = <ha_conformance::sim::Subject>::ALL; }
fn _2867(a0: ha_conformance::sim::Subject) -> &'static str { <ha_conformance::sim::Subject>::name(a0) }
fn _2868() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::Subject>(); }
fn _2869(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Workers { .. }) }
fn _2870(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Service { .. }) }

// ha_conformance::sim::World
fn _2871(a0: u64) -> Arc<ha_conformance::sim::World> { <ha_conformance::sim::World>::new(a0) }
fn _2872(a0: &ha_conformance::sim::World) -> u64 { <ha_conformance::sim::World>::now(a0) }
fn _2873(a0: &ha_conformance::sim::World) -> u64 { <ha_conformance::sim::World>::polls(a0) }
fn _2874(a0: &ha_conformance::sim::World) -> u64 { <ha_conformance::sim::World>::trace(a0) }
fn _2875(a0: &ha_conformance::sim::World, a1: u64) { <ha_conformance::sim::World>::note(a0, a1) }
fn _2876<T>(a0: &ha_conformance::sim::World, a1: impl FnOnce(&mut ha_conformance::sim::Random) -> T) -> T { <ha_conformance::sim::World>::draw(a0, a1) }
fn _2877(a0: &ha_conformance::sim::World, a1: ha_conformance::sim::Clock) -> ha_conformance::sim::NodeId { <ha_conformance::sim::World>::add_node(a0, a1) }
fn _2878(a0: &Arc<ha_conformance::sim::World>, a1: ha_conformance::sim::NodeId) -> Arc<ha_conformance::sim::SimRuntime> { <ha_conformance::sim::World>::runtime(a0, a1) }
fn _2879(a0: &ha_conformance::sim::World, a1: ha_conformance::sim::NodeId) -> bool { <ha_conformance::sim::World>::is_crashed(a0, a1) }
fn _2880(a0: &ha_conformance::sim::World, a1: ha_conformance::sim::NodeId) { <ha_conformance::sim::World>::freeze(a0, a1) }
fn _2881(a0: &ha_conformance::sim::World, a1: ha_conformance::sim::NodeId, a2: bool) { <ha_conformance::sim::World>::suspend(a0, a1, a2) }
fn _2882(a0: &ha_conformance::sim::World, a1: ha_conformance::sim::NodeId) { <ha_conformance::sim::World>::thaw(a0, a1) }
fn _2883(a0: &ha_conformance::sim::World, a1: ha_conformance::sim::NodeId) { <ha_conformance::sim::World>::crash(a0, a1) }
fn _2884(a0: &ha_conformance::sim::World, a1: ha_conformance::sim::NodeId, a2: ha_core::runtime::BoxFuture<'static, ()>) { <ha_conformance::sim::World>::spawn(a0, a1, a2) }
fn _2885(a0: &Arc<ha_conformance::sim::World>, a1: u64) { <ha_conformance::sim::World>::run_until(a0, a1) }
fn _2886(a0: &Arc<ha_conformance::sim::World>, a1: Duration) -> ha_conformance::sim::Sleep { <ha_conformance::sim::World>::sleep(a0, a1) }
fn _2887(a0: &Arc<ha_conformance::sim::World>, a1: u64) -> ha_conformance::sim::Sleep { <ha_conformance::sim::World>::sleep_until(a0, a1) }
fn _2888(a0: &ha_conformance::sim::World) { <ha_conformance::sim::World>::end(a0) }
fn _2889() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::World>(); }

// ha_conformance::sim::batch::Batch
fn _2890(a: &ha_conformance::sim::batch::Batch) { let _: &u64 = &a.from; }
fn _2891(a: &ha_conformance::sim::batch::Batch) { let _: &u64 = &a.count; }
fn _2892(a: &ha_conformance::sim::batch::Batch) { let _: &Option<Duration> = &a.limit; }
fn _2893(a: &ha_conformance::sim::batch::Batch) { let _: &u64 = &a.threads; }
fn _2894(a: &ha_conformance::sim::batch::Batch) { let _: &Vec<ha_conformance::sim::Subject> = &a.subjects; }
fn _2895() { fn is<X: Clone + Debug + Default + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::batch::Batch>(); }

// ha_conformance::sim::batch::Catch
fn _2896(a: &ha_conformance::sim::batch::Catch) { let _: &u64 = &a.seed; }
fn _2897(a: &ha_conformance::sim::batch::Catch) { let _: &&'static str = &a.subject; }
fn _2898(a: &ha_conformance::sim::batch::Catch) { let _: &Vec<String> = &a.invariants; }
fn _2899() { fn is<X: Clone + Debug + Eq + Ord + PartialEq + PartialOrd + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::batch::Catch>(); }

// ha_conformance::sim::batch::Outcome
fn _2900(a: &ha_conformance::sim::batch::Outcome) { let _: &u64 = &a.seeds; }
fn _2901(a: &ha_conformance::sim::batch::Outcome) { let _: &Duration = &a.took; }
fn _2902(a: &ha_conformance::sim::batch::Outcome) { let _: &ha_conformance::sim::Counters = &a.counters; }
fn _2903(a: &ha_conformance::sim::batch::Outcome) { let _: &Vec<ha_conformance::sim::Report> = &a.failed; }
fn _2904(a: &ha_conformance::sim::batch::Outcome) { let _: &Vec<ha_conformance::sim::Counter> = &a.missing; }
fn _2905(a: &ha_conformance::sim::batch::Outcome) { let _: &u64 = &a.digest; }
fn _2906() { fn is<X: Debug + Default + Send + Sync + ?Sized>() {} is::<ha_conformance::sim::batch::Outcome>(); }

// ha_conformance::sim::batch::catch
fn _2907(a0: &ha_conformance::sim::batch::Batch, a1: ha_conformance::sim::Defect) -> Option<ha_conformance::sim::batch::Catch> { ha_conformance::sim::batch::catch(a0, a1) }

// ha_conformance::sim::batch::run_all
fn _2908(a0: &ha_conformance::sim::batch::Batch, a1: ha_conformance::sim::Subject, a2: ha_conformance::sim::Settings) -> ha_conformance::sim::batch::Outcome { ha_conformance::sim::batch::run_all(a0, a1, a2) }

// ha_conformance::sim::batch::run_plain
fn _2909(a0: &ha_conformance::sim::batch::Batch, a1: ha_conformance::sim::Subject) -> ha_conformance::sim::batch::Outcome { ha_conformance::sim::batch::run_plain(a0, a1) }

// ha_conformance::sim::run
fn _2910(a0: ha_conformance::sim::Subject, a1: u64, a2: ha_conformance::sim::Settings) -> ha_conformance::sim::Report { ha_conformance::sim::run(a0, a1, a2) }
use ha_conformance::tests as _2911;

// ha_conformance::verbs::Verbs
#[derive(Debug)]
struct Own14;
impl ha_conformance::verbs::Verbs for Own14 {
    fn apply(self: &Self, _: ha_core::spi::Txn) -> ha_core::runtime::BoxFuture<'_, ha_core::spi::Committed> { unimplemented!() }
    fn refuse(self: &Self, _: ha_core::spi::Txn) -> ha_core::runtime::BoxFuture<'_, ha_core::spi::Conflict> { unimplemented!() }
    fn fail(self: &Self, _: ha_core::spi::Txn) -> ha_core::runtime::BoxFuture<'_, ha_core::Error> { unimplemented!() }
    fn put(self: &Self, _: &ha_core::spi::Key, _: &'static str) -> ha_core::runtime::BoxFuture<'_, ha_core::spi::Stamp> { unimplemented!() }
    fn own(self: &Self, _: &ha_core::spi::Key, _: &'static str) -> ha_core::runtime::BoxFuture<'_, ha_core::spi::Stamp> { unimplemented!() }
    fn read(self: &Self, _: &ha_core::spi::Key) -> ha_core::runtime::BoxFuture<'_, Option<ha_core::spi::Entry>> { unimplemented!() }
    fn all(self: &Self, _: &ha_core::spi::Collection) -> ha_core::runtime::BoxFuture<'_, Vec<ha_core::spi::Entry>> { unimplemented!() }
}
fn _2913(a0: &Own14, a1: ha_core::spi::Txn) -> ha_core::runtime::BoxFuture<'_, ha_core::spi::Committed> { <Own14 as ha_conformance::verbs::Verbs>::apply(a0, a1) }
fn _2914(a0: &Own14, a1: ha_core::spi::Txn) -> ha_core::runtime::BoxFuture<'_, ha_core::spi::Conflict> { <Own14 as ha_conformance::verbs::Verbs>::refuse(a0, a1) }
fn _2915(a0: &Own14, a1: ha_core::spi::Txn) -> ha_core::runtime::BoxFuture<'_, ha_core::Error> { <Own14 as ha_conformance::verbs::Verbs>::fail(a0, a1) }
fn _2916<'s>(a0: &'s Own14, a1: &ha_core::spi::Key, a2: &'static str) -> ha_core::runtime::BoxFuture<'s, ha_core::spi::Stamp> { <Own14 as ha_conformance::verbs::Verbs>::put(a0, a1, a2) }
fn _2917<'s>(a0: &'s Own14, a1: &ha_core::spi::Key, a2: &'static str) -> ha_core::runtime::BoxFuture<'s, ha_core::spi::Stamp> { <Own14 as ha_conformance::verbs::Verbs>::own(a0, a1, a2) }
fn _2918<'s>(a0: &'s Own14, a1: &ha_core::spi::Key) -> ha_core::runtime::BoxFuture<'s, Option<ha_core::spi::Entry>> { <Own14 as ha_conformance::verbs::Verbs>::read(a0, a1) }
fn _2919<'s>(a0: &'s Own14, a1: &ha_core::spi::Collection) -> ha_core::runtime::BoxFuture<'s, Vec<ha_core::spi::Entry>> { <Own14 as ha_conformance::verbs::Verbs>::all(a0, a1) }

// ha_conformance::verbs::names
fn _2920(a0: &[ha_core::spi::Entry]) -> Vec<&str> { ha_conformance::verbs::names(a0) }

// ha_conformance::verbs::only_stamp
fn _2921(a0: ha_core::spi::Committed) -> ha_core::spi::Stamp { ha_conformance::verbs::only_stamp(a0) }

// ha_conformance::verbs::refused
fn _2922<T: Debug>(a0: Result<T, ha_core::Error>, a1: ha_core::ErrorKind) -> ha_core::Error { ha_conformance::verbs::refused(a0, a1) }

// ha_conformance::released::Scene
async fn _3066(a0: impl Fn() -> Arc<dyn ha_core::spi::Backend>) -> ha_conformance::released::Scene { <ha_conformance::released::Scene>::play_newest(a0).await }

// ha_conformance::servers::Authority
fn _3067(a0: &ha_conformance::servers::Authority) -> ha_conformance::servers::Authority { <ha_conformance::servers::Authority>::intermediate(a0) }
fn _3068(a0: &ha_conformance::servers::Authority, a1: &Path) { <ha_conformance::servers::Authority>::rehash(a0, a1) }
fn _3069(a0: &ha_conformance::servers::Authority, a1: &Path) { <ha_conformance::servers::Authority>::revoke(a0, a1) }
fn _3070(a0: &ha_conformance::servers::Authority, a1: ha_conformance::servers::ListKind) -> PathBuf { <ha_conformance::servers::Authority>::revocation_list(a0, a1) }

// ha_conformance::servers::ListKind
fn _3071() { fn is<X: Clone + Copy + Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::ListKind>(); }
fn _3072(a: &ha_conformance::servers::ListKind) -> bool { matches!(a, ha_conformance::servers::ListKind::Current { .. }) }
fn _3073(a: &ha_conformance::servers::ListKind) -> bool { matches!(a, ha_conformance::servers::ListKind::Earlier { .. }) }
fn _3074(a: &ha_conformance::servers::ListKind) -> bool { matches!(a, ha_conformance::servers::ListKind::Expired { .. }) }
fn _3075(a: &ha_conformance::servers::ListKind) -> bool { matches!(a, ha_conformance::servers::ListKind::Version1 { .. }) }

// ha_conformance::servers::postgres::Postgres
fn _3076(a0: u32) -> Result<PathBuf, ha_conformance::Missing> { <ha_conformance::servers::postgres::Postgres>::psql(a0) }

// ha_conformance::servers::rotation::Account
fn _3077() { fn is<X: Debug + Send + Sync + ?Sized>() {} is::<ha_conformance::servers::rotation::Account>(); }
fn _3078(a0: &str, a1: &'static str, a2: fn(&ha_core::StoreUrl) -> Arc<dyn ha_core::spi::Backend>) -> ha_conformance::servers::rotation::Account { <ha_conformance::servers::rotation::Account>::new(a0, a1, a2) }
fn _3079(a0: &ha_conformance::servers::rotation::Account, a1: &str, a2: ha_core::PasswordSource) -> ha_core::CoordinatorBuilder { <ha_conformance::servers::rotation::Account>::node(a0, a1, a2) }
async fn _3080(a0: &ha_conformance::servers::rotation::Account, a1: Duration, a2: impl FnOnce(&str)) { <ha_conformance::servers::rotation::Account>::follow_a_file(a0, a1, a2).await }
async fn _3081(a0: &ha_conformance::servers::rotation::Account, a1: impl Fn()) { <ha_conformance::servers::rotation::Account>::outlast_a_broken_function(a0, a1).await }
async fn _3082(a0: &ha_conformance::servers::rotation::Account) { <ha_conformance::servers::rotation::Account>::name_a_broken_function(a0).await }

// ha_conformance::sim::Counter
fn _3083(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::TurnPassed { .. }) }
fn _3084(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::PageRead { .. }) }
fn _3085(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::ResultsWaited { .. }) }
fn _3086(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::WatchStale { .. }) }
fn _3087(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::LeaseDeleted { .. }) }
fn _3088(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::StateDeleted { .. }) }
fn _3089(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::StateImported { .. }) }
fn _3090(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::StateOverwritten { .. }) }
fn _3091(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::StateFilled { .. }) }
fn _3092(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::CrashReported { .. }) }
fn _3093(a: &ha_conformance::sim::Counter) -> bool { matches!(a, ha_conformance::sim::Counter::CrashReportedLate { .. }) }

// ha_conformance::sim::Subject
fn _3094(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Keys { .. }) }
fn _3095(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Crashes { .. }) }
fn _3096(a: &ha_conformance::sim::Subject) -> bool { matches!(a, ha_conformance::sim::Subject::Cas { .. }) }

// ha_conformance::Harness
fn _3245(a0: &dyn ha_conformance::Harness) -> bool { ha_conformance::Harness::has_virtual_time(a0) }

// ha_conformance::InTime
fn _3246(a0: Result<u8, tokio::time::error::Elapsed>) -> u8 { ha_conformance::InTime::in_time(a0) }

// ha_conformance::MemoryHarness
fn _3247() -> ha_conformance::MemoryHarness { <ha_conformance::MemoryHarness>::on_virtual_time() }

// ha_conformance::Need
fn _3248(a: &ha_conformance::Need) -> bool { matches!(a, ha_conformance::Need::RealThreads { .. }) }
const _3249: &[ha_conformance::Need] = <ha_conformance::Need>::FAULTS;

// ha_conformance::Suite
fn _3250(a0: impl ha_conformance::Harness) -> ha_conformance::Suite { <ha_conformance::Suite>::new(a0) }
fn _3251(a0: ha_conformance::Suite, a1: &[ha_conformance::Need]) -> ha_conformance::Suite { <ha_conformance::Suite>::without(a0, a1) }
fn _3252(a0: ha_conformance::Suite, a1: usize) -> ha_conformance::Suite { <ha_conformance::Suite>::bytes_max(a0, a1) }
fn _3253(a0: ha_conformance::Suite, a1: usize) -> ha_conformance::Suite { <ha_conformance::Suite>::nodes_max(a0, a1) }
fn _3254(a0: ha_conformance::Suite) -> ExitCode { <ha_conformance::Suite>::run(a0) }
fn _3255(a0: ha_conformance::Suite) -> ExitCode { <ha_conformance::Suite>::run_short(a0) }
fn _3256() { fn is<X: Debug + ?Sized>() {} is::<ha_conformance::Suite>(); }

// ha_conformance::timed_out
fn _3257(a0: impl Display) -> ! { ha_conformance::timed_out(a0) }

// ha_conformance::cas::CasSetup
fn _3258(a0: &dyn ha_conformance::cas::CasSetup) -> Option<SocketAddr> { ha_conformance::cas::CasSetup::server_address(a0) }
fn _3259(a0: &dyn ha_conformance::cas::CasSetup, a1: SocketAddr) -> Arc<dyn ha_core::cas::CasStore> { ha_conformance::cas::CasSetup::store_via(a0, a1) }

// ha_conformance::released::judge_journey
async fn _3260(a0: &[ha_conformance::released::Connect<'_>]) { ha_conformance::released::judge_journey(a0).await }

// ha_conformance::released::judge_moved
async fn _3261(a0: ha_conformance::released::Connect<'_>, a1: &str) { ha_conformance::released::judge_moved(a0, a1).await }

// ha_conformance::servers::Proxy
fn _3262(a0: &ha_conformance::servers::Proxy, a1: Duration) { <ha_conformance::servers::Proxy>::delay_connections(a0, a1) }

// ha_conformance::servers::broken::fails_with
fn _3263(a0: &str, a1: impl FnOnce()) { ha_conformance::servers::broken::fails_with(a0, a1) }

// ha_conformance::servers::holder::Holder
fn _3264(a0: &mut ha_conformance::servers::holder::Holder, a1: Duration) { <ha_conformance::servers::holder::Holder>::wait_for_loss(a0, a1) }

// ha_conformance::servers::kubernetes::Kubernetes
fn _3265(a0: &ha_conformance::servers::kubernetes::Kubernetes, a1: SocketAddr) -> PathBuf { <ha_conformance::servers::kubernetes::Kubernetes>::administrator_via(a0, a1) }

// ha_conformance::servers::run_within
fn _3266(a0: Duration, a1: impl FnOnce() + Send + 'static) -> Result<(), libtest_mimic::Failed> { ha_conformance::servers::run_within(a0, a1) }

// ha_conformance::servers::setup::Setup
fn _3267(a0: &'static str, a1: Duration) -> ha_conformance::servers::setup::Setup { <ha_conformance::servers::setup::Setup>::named(a0, a1) }
fn _3268(a0: ha_conformance::servers::setup::Setup, a1: &[ha_conformance::Need]) -> ha_conformance::servers::setup::Setup { <ha_conformance::servers::setup::Setup>::without(a0, a1) }
fn _3269(a0: ha_conformance::servers::setup::Setup, a1: &'static str) -> ha_conformance::servers::setup::Setup { <ha_conformance::servers::setup::Setup>::without_moves(a0, a1) }
}

#[cfg(feature = "postgres")]
mod ha_backend_postgres_items {
use super::*;

// ha_backend_postgres::Examination
fn _2923(a: &ha_backend_postgres::Examination) { let _: &bool = &a.is_verified; }
fn _2924(a: &ha_backend_postgres::Examination) { let _: &bool = &a.is_replicated; }
fn _2925(a: &ha_backend_postgres::Examination) { let _: &bool = &a.needs_upgrade; }
fn _2926() { fn is<X: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + ?Sized>() {} is::<ha_backend_postgres::Examination>(); }

// ha_backend_postgres::PostgresBackend
fn _2927(a0: ha_backend_postgres::PostgresConfig) -> ha_backend_postgres::PostgresBackend { <ha_backend_postgres::PostgresBackend>::new(a0) }
fn _2928() { fn is<X: Clone + Debug + Send + Sync + ha_core::spi::Backend + ?Sized>() {} is::<ha_backend_postgres::PostgresBackend>(); }
fn _2929(a0: &ha_backend_postgres::PostgresBackend, a1: Arc<dyn ha_core::runtime::Runtime>) -> impl Future<Output = Result<ha_backend_postgres::Examination, ha_core::Error>> + Send { <ha_backend_postgres::PostgresBackend>::examine(a0, a1) }

// ha_backend_postgres::PostgresConfig
fn _2930(a0: &ha_core::StoreUrl) -> Result<ha_backend_postgres::PostgresConfig, ha_core::Error> { <ha_backend_postgres::PostgresConfig>::from_url(a0) }
fn _2931(a0: &ha_backend_postgres::PostgresConfig) -> String { <ha_backend_postgres::PostgresConfig>::schema_sql(a0) }
fn _2932(a0: &ha_backend_postgres::PostgresConfig, a1: &str) -> String { <ha_backend_postgres::PostgresConfig>::grants_sql(a0, a1) }
fn _2933() { fn is<X: Clone + Debug + Send + Sync + ?Sized>() {} is::<ha_backend_postgres::PostgresConfig>(); }
fn _2934(a0: &ha_backend_postgres::PostgresConfig) -> String { <ha_backend_postgres::PostgresConfig>::upgrade_sql(a0) }

// ha_backend_postgres::Examination
fn _3097(a: &ha_backend_postgres::Examination) { let _: &bool = &a.checks_revocation; }

// ha_backend_postgres::PostgresConfig
fn _3098(a: ha_backend_postgres_lite::PostgresConfig) -> ha_backend_postgres::PostgresConfig { a }

// ha_backend_postgres::Examination
fn _3243(a: &ha_backend_postgres::Examination) { let _: &bool = &a.allows_spare_standby; }
fn _3244(a: &ha_backend_postgres::Examination) { let _: &bool = &a.needs_each_standby; }
}
