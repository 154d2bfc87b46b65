//! Asks several servers at once, without waiting long for one that hangs.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Mutex;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;

use crate::runtime::{BoxFuture, Runtime, within};
use crate::sync::lock;

/// How long the other servers get, once one is of use. It is well below the time for which a node tries
/// to connect by default, which the timeout of a login need not be.
const PATIENCE: Duration = Duration::from_secs(3);
/// How long a server that was silent before gets, once another one is of use.
const STRAGGLERS: Duration = Duration::from_millis(250);

/// A question to one server.
pub struct Question<'a, T> {
    server: String,
    answer: BoxFuture<'a, T>,
}

impl<'a, T> Question<'a, T> {
    /// The question that `answer` asks of the server with this address.
    pub fn new(server: String, answer: BoxFuture<'a, T>) -> Self {
        Self { server, answer }
    }
}

impl<T> fmt::Debug for Question<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Question").field(&self.server).finish()
    }
}

/// Asks all servers of a store, and remembers which were silent. A silent one costs one wait.
#[derive(Debug, Default)]
pub struct Search {
    silent: Mutex<BTreeSet<String>>,
}

impl Search {
    /// Gives each server its whole time again, because the one that was found is of no use.
    pub fn forget_silence(&self) {
        lock(&self.silent).clear();
    }

    /// Returns the answers in the order of the questions. Each question has its own `timeout`.
    ///
    /// Once an answer `is_enough`, the others get until shortly before that timeout, and at most three
    /// seconds from the start. Until then they get as long as they take.
    ///
    /// # Cancel safety
    /// Dropping the future drops the questions.
    pub async fn ask_all<T>(
        &self,
        runtime: &dyn Runtime,
        questions: Vec<Question<'_, T>>,
        timeout: Duration,
        is_enough: impl Fn(&T) -> bool,
    ) -> Vec<T> {
        let began = runtime.now();
        let patience = PATIENCE.min(timeout - timeout / 10);
        let mut waiting = Vec::from_iter(questions.iter().map(|it| Some(it.server.clone())));
        let numbered = questions.into_iter().enumerate();
        let mut asking: FuturesUnordered<_> =
            numbered.map(|(at, it)| async move { (at, it.answer.await) }).collect();
        let mut answers: Vec<(usize, T)> = Vec::new();
        loop {
            let next = if answers.iter().any(|(_, answer)| is_enough(answer)) {
                let were_silent = waiting.iter().flatten().all(|it| lock(&self.silent).contains(it));
                let until = began + if were_silent { STRAGGLERS.min(patience) } else { patience };
                within(runtime, until.saturating_since(runtime.now()), asking.next()).await.flatten()
            } else {
                asking.next().await
            };
            let Some((at, answer)) = next else { break };
            waiting[at] = None;
            answers.push((at, answer));
        }
        *lock(&self.silent) = waiting.into_iter().flatten().collect();
        answers.sort_by_key(|(at, _)| *at);
        answers.into_iter().map(|(_, answer)| answer).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;
    use crate::runtime::TokioRuntime;

    async fn ask(search: &Search, first: BoxFuture<'static, bool>) -> Vec<bool> {
        let questions =
            vec![Question::new("a".into(), first), Question::new("b".into(), Box::pin(ready(true)))];
        search.ask_all(&TokioRuntime::current().unwrap(), questions, Duration::from_secs(60), |it| *it).await
    }

    fn slow() -> BoxFuture<'static, bool> {
        Box::pin(async {
            let runtime = TokioRuntime::current().unwrap();
            runtime.sleep_until(runtime.now() + PATIENCE / 3).await;
            false
        })
    }

    #[tokio::test]
    async fn a_slow_server_is_heard_unless_it_was_silent_before() {
        let search = Search::default();
        assert_eq!(ask(&search, slow()).await, [false, true]);
        assert_eq!(ask(&search, Box::pin(pending())).await, [true]);
        assert_eq!(ask(&search, slow()).await, [true]);
    }
}
