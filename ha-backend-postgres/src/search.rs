//! Tries several servers in order, so that one that hangs does not hide those behind it.

use std::future::poll_fn;
use std::task::Poll;
use std::time::Duration;

use ha_core::Error;
use ha_core::runtime::{BoxFuture, Runtime, within};

/// Every attempt begins within this time. It is well below the time for which a node tries to
/// connect by default, which the `connect_timeout` of one host need not be.
const ALL_BEGIN_WITHIN: Duration = Duration::from_secs(3);

pub(crate) type Attempt<'a, T> = BoxFuture<'a, Result<T, Error>>;

/// Returns the first success, or else all failures.
///
/// An attempt begins when an earlier one fails, or has had its head start. The earlier one
/// continues, so a slow server can still win.
pub(crate) async fn first_success<T>(
    runtime: &dyn Runtime,
    attempts: Vec<Attempt<'_, T>>,
) -> Result<T, Vec<Error>> {
    let head_start = ALL_BEGIN_WITHIN / u32::try_from(attempts.len()).unwrap_or(u32::MAX).max(1);
    let (mut waiting, mut running, mut failures) = (attempts.into_iter(), Vec::new(), Vec::new());
    loop {
        running.extend(waiting.next());
        if running.is_empty() {
            return Err(failures);
        }
        let next = next_outcome(&mut running);
        let outcome =
            if waiting.len() == 0 { Some(next.await) } else { within(runtime, head_start, next).await };
        match outcome {
            Some(Ok(value)) => return Ok(value),
            Some(Err(error)) => failures.push(error),
            None => {}
        }
    }
}

/// Waits until one of the attempts ends, and removes it.
async fn next_outcome<T>(running: &mut Vec<Attempt<'_, T>>) -> Result<T, Error> {
    poll_fn(|cx| {
        for at in 0..running.len() {
            if let Poll::Ready(outcome) = running[at].as_mut().poll(cx) {
                drop(running.remove(at));
                return Poll::Ready(outcome);
            }
        }
        Poll::Pending
    })
    .await
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use ha_core::ErrorKind;
    use ha_core::runtime::TokioRuntime;
    use tokio::sync::oneshot;

    use super::*;

    fn fails<'a>() -> Attempt<'a, &'static str> {
        Box::pin(ready(Err(Error::new(ErrorKind::Unavailable, "connect"))))
    }

    fn answers(name: &'static str) -> Attempt<'static, &'static str> {
        Box::pin(ready(Ok(name)))
    }

    #[tokio::test]
    async fn the_first_server_that_answers_wins_and_each_failure_is_kept() {
        let runtime = TokioRuntime::current().unwrap();
        assert_eq!(first_success(&runtime, vec![fails(), answers("b"), answers("c")]).await.unwrap(), "b");
        assert_eq!(first_success(&runtime, vec![fails(), fails()]).await.unwrap_err().len(), 2);
    }

    #[tokio::test]
    async fn a_slow_server_still_wins_after_the_later_ones_have_begun() {
        let (runtime, (begin, has_begun)) = (TokioRuntime::current().unwrap(), oneshot::channel());
        let slow = Box::pin(async { Ok(has_begun.await.unwrap()) });
        let last = Box::pin(async {
            begin.send("slow").unwrap();
            pending().await
        });
        assert_eq!(first_success(&runtime, vec![slow, fails(), last]).await.unwrap(), "slow");
    }
}
