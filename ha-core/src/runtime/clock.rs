//! The clocks of the operating system, and sleeping on the one that counts suspend.
//!
//! On Linux each runtime has one timerfd, armed for the earliest deadline. Tokio's own timers stop
//! while the machine is suspended. With them, a holder would notice an expired grant late by the
//! length of the suspend.

use std::collections::BTreeMap;
use std::future::Future;
use std::mem;
use std::pin::Pin;
use std::sync::{Arc, Mutex, Weak};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use tokio::sync::Notify;

use super::Instant;
use crate::sync::lock;

/// The time since boot, suspend included.
#[cfg(all(target_os = "linux", not(ha_portable)))]
pub(super) fn now() -> Instant {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::Boottime);
    let seconds = u64::try_from(time.tv_sec).unwrap_or(0);
    let nanos = u32::try_from(time.tv_nsec).unwrap_or(0);
    Instant::from_start(Duration::new(seconds, nanos))
}

/// The monotonic clock of the standard library. It may stop during a suspend, so it is only good
/// for development.
#[cfg(any(not(target_os = "linux"), ha_portable))]
#[expect(clippy::disallowed_methods, reason = "this is where time is read")]
pub(super) fn now() -> Instant {
    use std::sync::OnceLock;
    static START: OnceLock<std::time::Instant> = OnceLock::new();
    Instant::from_start(START.get_or_init(std::time::Instant::now).elapsed())
}

/// The wall clock, since 1970.
#[expect(clippy::disallowed_methods, reason = "this is where time is read")]
pub(super) fn wall_clock() -> Duration {
    std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default()
}

/// A random number from the seed that the standard library draws for each `RandomState`.
pub(super) fn random() -> u64 {
    use std::hash::{BuildHasher, Hasher};
    std::collections::hash_map::RandomState::new().build_hasher().finish()
}

/// The pending sleeps of one runtime. [`Timer::task`] wakes them.
#[derive(Debug)]
pub(super) struct Timer {
    sleeps: Mutex<Sleeps>,
    /// Wakes the timer's task when there is an earlier deadline, or when the timer is dropped.
    earlier: Arc<Notify>,
}

impl Drop for Timer {
    /// Lets the task end.
    fn drop(&mut self) {
        self.earlier.notify_one();
    }
}

#[derive(Debug, Default)]
struct Sleeps {
    /// The timer's task has ended, so no sleep will be woken any more.
    is_closed: bool,
    next_id: u64,
    waiting: BTreeMap<(Instant, u64), Waker>,
    /// When the alarm fires. It may be early, because its sleep may have been dropped. Most sleeps
    /// are timeouts that never expire, and rearming for each would cost more than a needless
    /// wake-up.
    armed: Option<Instant>,
}

impl Timer {
    pub(super) fn new() -> Arc<Self> {
        Arc::new(Self { sleeps: Mutex::default(), earlier: Arc::default() })
    }

    /// A future that ends at `deadline`.
    pub(super) fn sleep_until(self: &Arc<Self>, deadline: Instant) -> Sleep {
        Sleep { timer: Arc::clone(self), deadline, id: None }
    }

    /// Records and returns the time for the next alarm: the earliest deadline.
    fn arm(&self) -> Option<Instant> {
        let mut sleeps = lock(&self.sleeps);
        sleeps.armed = sleeps.waiting.keys().next().map(|(deadline, _)| *deadline);
        sleeps.armed
    }

    /// Wakes the sleeps that are due, and returns the next deadline.
    fn wake_due(&self) -> Option<Instant> {
        let now = now();
        let mut due = Vec::new();
        {
            let mut sleeps = lock(&self.sleeps);
            while let Some(entry) = sleeps.waiting.first_entry() {
                if entry.key().0 > now {
                    break;
                }
                due.push(entry.remove());
            }
        }
        due.into_iter().for_each(Waker::wake);
        self.arm()
    }

    /// The task that wakes sleeps until the timer is dropped. It runs on the runtime that owns the
    /// timer.
    #[cfg(all(target_os = "linux", not(ha_portable)))]
    pub(super) fn task(self: &Arc<Self>) -> impl Future<Output = std::io::Result<()>> + Send + use<> {
        let timer = Arc::downgrade(self);
        let earlier = Arc::clone(&self.earlier);
        let closing = CloseOnDrop(Weak::clone(&timer));
        async move {
            let _closing = closing;
            let alarm = alarm::Alarm::new()?;
            while let Some(next) = timer.upgrade().map(|timer| timer.wake_due()) {
                alarm.set(next)?;
                tokio::select! {
                    biased;
                    () = earlier.notified() => {}
                    fired = alarm.fired() => fired?,
                }
            }
            Ok(())
        }
    }

    /// The task that wakes sleeps until the timer is dropped. It uses tokio's clock, because only
    /// Linux has timerfd.
    #[cfg(any(not(target_os = "linux"), ha_portable))]
    #[expect(clippy::disallowed_methods, reason = "this is where time is waited for")]
    pub(super) fn task(self: &Arc<Self>) -> impl Future<Output = std::io::Result<()>> + Send + use<> {
        let timer = Arc::downgrade(self);
        let earlier = Arc::clone(&self.earlier);
        let closing = CloseOnDrop(Weak::clone(&timer));
        async move {
            let _closing = closing;
            while let Some(next) = timer.upgrade().map(|timer| timer.wake_due()) {
                let wait = match next {
                    Some(earliest) => earliest.saturating_since(now()),
                    None => Duration::from_secs(3600),
                };
                tokio::select! {
                    biased;
                    () = earlier.notified() => {}
                    () = tokio::time::sleep(wait) => {}
                }
            }
            Ok(())
        }
    }
}

/// Drops all wakers when the timer's task ends or is dropped with its runtime. A waker may own a
/// task that owns the timer, and that cycle would leak.
struct CloseOnDrop(Weak<Timer>);

impl Drop for CloseOnDrop {
    fn drop(&mut self) {
        let Some(timer) = self.0.upgrade() else { return };
        let mut sleeps = lock(&timer.sleeps);
        sleeps.is_closed = true;
        let waiting = mem::take(&mut sleeps.waiting);
        drop(sleeps);
        drop(waiting);
    }
}

/// A sleep; see [`Timer::sleep_until`].
#[derive(Debug)]
pub(super) struct Sleep {
    timer: Arc<Timer>,
    deadline: Instant,
    id: Option<u64>,
}

impl Future for Sleep {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        if now() >= self.deadline {
            return Poll::Ready(());
        }
        let timer = Arc::clone(&self.timer);
        let mut sleeps = lock(&timer.sleeps);
        if sleeps.is_closed {
            return Poll::Pending;
        }
        let id = *self.id.get_or_insert_with(|| {
            sleeps.next_id += 1;
            sleeps.next_id
        });
        let before = sleeps.waiting.insert((self.deadline, id), cx.waker().clone());
        let is_too_late = sleeps.armed.is_none_or(|armed| self.deadline < armed);
        drop(sleeps);
        // Drop the old waker after unlocking: it may own another sleep.
        drop(before);
        if is_too_late {
            timer.earlier.notify_one();
        }
        Poll::Pending
    }
}

impl Drop for Sleep {
    fn drop(&mut self) {
        if let Some(id) = self.id {
            let waker = lock(&self.timer.sleeps).waiting.remove(&(self.deadline, id));
            drop(waker);
        }
    }
}

#[cfg(all(target_os = "linux", not(ha_portable)))]
mod alarm {
    use std::io;
    use std::os::fd::OwnedFd;
    use std::time::Duration;

    use rustix::time::{
        Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create,
        timerfd_settime,
    };
    use tokio::io::unix::AsyncFd;

    use super::Instant;

    /// A timerfd on the clock that counts suspend.
    pub(super) struct Alarm(AsyncFd<OwnedFd>);

    impl Alarm {
        #[expect(
            deprecated,
            reason = "its replacement is unsafe; a descriptor that we own and do not close is I/O safe"
        )]
        pub(super) fn new() -> io::Result<Self> {
            let flags = TimerfdFlags::NONBLOCK | TimerfdFlags::CLOEXEC;
            Ok(Self(AsyncFd::new(timerfd_create(TimerfdClockId::Boottime, flags)?)?))
        }

        /// Arms the alarm for `deadline`, or disarms it.
        pub(super) fn set(&self, deadline: Option<Instant>) -> io::Result<()> {
            // A timerfd set to zero is disarmed, so the earliest possible deadline is one
            // nanosecond after boot.
            let since_boot = deadline.map(|deadline| deadline.since_start().max(Duration::from_nanos(1)));
            let value = since_boot.unwrap_or_default();
            let time = Itimerspec {
                it_interval: Timespec { tv_sec: 0, tv_nsec: 0 },
                it_value: Timespec {
                    tv_sec: i64::try_from(value.as_secs()).unwrap_or(i64::MAX),
                    tv_nsec: value.subsec_nanos().into(),
                },
            };
            timerfd_settime(self.0.get_ref(), TimerfdTimerFlags::ABSTIME, &time)?;
            Ok(())
        }

        /// Waits until the alarm goes off.
        pub(super) async fn fired(&self) -> io::Result<()> {
            let mut ready = self.0.readable().await?;
            let mut count = [0_u8; 8];
            let read = rustix::io::read(self.0.get_ref(), &mut count);
            // Clear even after a successful read. The alarm fires once, so there is nothing more to
            // read until it is rearmed.
            ready.clear_ready();
            match read {
                Ok(_) | Err(rustix::io::Errno::AGAIN) => Ok(()),
                Err(error) => Err(error.into()),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::Future;
    use std::pin::pin;
    use std::task::{Context, Waker};
    use std::time::Duration;

    use super::Timer;

    #[test]
    fn time_does_not_go_back_and_random_numbers_differ() {
        let first = super::now();
        assert!(super::now() >= first);
        assert_ne!(super::random(), super::random());
    }

    #[test]
    fn the_alarm_is_armed_anew_for_earlier_deadlines_only() {
        let (timer, now) = (Timer::new(), super::now());
        let at = |seconds| now + Duration::from_secs(seconds);
        let sleeping = |seconds| {
            let mut sleep = Box::pin(timer.sleep_until(at(seconds)));
            assert!(sleep.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
            sleep
        };
        let is_asked_for = || {
            let asked =
                pin!(timer.earlier.notified()).poll(&mut Context::from_waker(Waker::noop())).is_ready();
            asked.then(|| timer.arm()).is_some()
        };
        let _first = sleeping(100);
        assert!(is_asked_for(), "nothing was armed");
        let _later = sleeping(200);
        assert!(!is_asked_for());
        let earlier = sleeping(50);
        assert!(is_asked_for());
        drop(earlier);
        let _next = sleeping(70);
        assert!(!is_asked_for(), "it goes off before, which is enough");
        assert_eq!(timer.arm(), Some(at(70)), "and is armed anew then");
    }
}
