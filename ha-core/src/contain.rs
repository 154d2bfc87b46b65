//! Keeps a panic in code of the service from unwinding through the toolkit.

use std::any::Any;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::task::{Context, Poll};

/// A panic that was caught. It displays as its message.
#[derive(Debug)]
pub(crate) struct Panic(Box<dyn Any + Send>);

impl Panic {
    /// Resumes the panic in this thread.
    pub(crate) fn resume(self) -> ! {
        std::panic::resume_unwind(self.0)
    }
}

impl fmt::Display for Panic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = self.0.downcast_ref::<String>().map(String::as_str);
        f.write_str(text.or(self.0.downcast_ref::<&str>().copied()).unwrap_or("no message"))
    }
}

/// Calls `code`, and catches its panic. The panic hook has reported it by then.
pub(crate) fn contain<T>(code: impl FnOnce() -> T) -> Result<T, Panic> {
    catch_unwind(AssertUnwindSafe(code)).map_err(Panic)
}

/// A future of the service whose panic is its result.
///
/// That includes a panic of its destructor after it has ended. If the future is dropped earlier, the
/// work has failed for another reason, and such a panic is ignored.
pub(crate) struct Contained<F>(Option<Pin<Box<F>>>);

impl<F> Contained<F> {
    pub(crate) fn new(future: F) -> Self {
        Self(Some(Box::pin(future)))
    }

    fn drop_future(&mut self) -> Result<(), Panic> {
        let future = self.0.take();
        contain(|| drop(future))
    }
}

impl<F: Future> Future for Contained<F> {
    type Output = Result<F::Output, Panic>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let Some(future) = &mut self.0 else { return Poll::Pending };
        let ended = match contain(|| future.as_mut().poll(cx)) {
            Ok(Poll::Pending) => return Poll::Pending,
            Ok(Poll::Ready(output)) => Ok(output),
            Err(panic) => Err(panic),
        };
        let dropped = self.drop_future();
        Poll::Ready(ended.and_then(|output| dropped.map(|()| output)))
    }
}

impl<F> Drop for Contained<F> {
    fn drop(&mut self) {
        drop(self.drop_future());
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;
    use std::task::Poll;

    use futures_util::FutureExt;

    use super::{Contained, contain};

    struct PanicsOnDrop;

    impl Drop for PanicsOnDrop {
        fn drop(&mut self) {
            panic!("in drop");
        }
    }

    /// A future that answers `poll`, and panics when it is dropped.
    fn with_bad_drop(poll: Poll<u32>) -> Contained<impl Future<Output = u32>> {
        let value = PanicsOnDrop;
        Contained::new(poll_fn(move |_| {
            let _owned = &value;
            poll
        }))
    }

    #[test]
    fn a_panic_displays_as_its_message() {
        let number = 7;
        assert_eq!(contain(|| panic!("fixed")).unwrap_err().to_string(), "fixed");
        assert_eq!(contain(|| panic!("number {number}")).unwrap_err().to_string(), "number 7");
        assert_eq!(contain(|| std::panic::panic_any(7)).unwrap_err().to_string(), "no message");
    }

    #[test]
    fn a_destructor_that_panics_fails_a_future_that_has_ended() {
        let ended = with_bad_drop(Poll::Ready(1)).now_or_never().unwrap();
        assert_eq!(ended.unwrap_err().to_string(), "in drop");
    }

    #[test]
    fn a_destructor_that_panics_does_not_unwind_when_the_future_is_cut_short() {
        assert!(with_bad_drop(Poll::Pending).now_or_never().is_none());
    }
}
