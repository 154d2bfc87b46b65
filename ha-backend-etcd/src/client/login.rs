//! The login of a process: one token, which all of its connections use.
//!
//! A login takes a server 50 ms or more, even if the client has stopped waiting. If each connection
//! logged in, and again after each late answer, a busy server would answer none in time. Sessions
//! would end although every member is well. So a login outlives the request that needed it. Another
//! member is asked only when the first takes unusually long, and no member is asked twice at a
//! time.

use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_core::PasswordSource;
use ha_core::backend::lock;
use ha_core::runtime::Runtime;
use tokio::sync::{oneshot, watch};
use tokio::time::Instant;
use tonic::metadata::AsciiMetadataValue;

use super::transport::Transport;
use crate::error::{Failure, FailureKind};
use crate::rollback::Header;

/// After this time another member is asked as well. A refusal counts for all members for as long.
const HEDGE_AFTER: Duration = Duration::from_secs(1);
/// How long a login may take at first. Each timeout doubles it.
const PATIENCE_FIRST: Duration = Duration::from_secs(4);
const PATIENCE_MOST: Duration = Duration::from_secs(32);

/// A token is replaced when its requests have had no answer for this long. A token names an index
/// of the log, and a member waits for that index. The log of a restored cluster begins anew.
const SILENCE: Duration = Duration::from_secs(3);

/// The user of this process, and its token.
pub(crate) struct Login {
    user: String,
    password: PasswordSource,
    state: Mutex<State>,
    /// Changes each time that a login ends, with or without a token.
    ended: watch::Sender<()>,
}

struct State {
    /// How many logins have succeeded.
    count: u64,
    /// The latest token; `None` if the cluster has authentication turned off.
    token: Option<AsciiMetadataValue>,
    /// When the oldest unanswered request with the token was sent.
    unanswered: Option<Instant>,
    /// The members that are being asked.
    asked: Vec<String>,
    /// When another member may be asked as well.
    next: Instant,
    patience: Duration,
    /// When and why the user was refused. The caller that asked may have given up by then.
    refused: Option<(Instant, Failure)>,
}

/// What a caller does to get a token.
#[derive(Debug)]
enum LoginStep {
    /// It uses the token with this number.
    Token(u64),
    Refused(Failure),
    /// It asks its member, with this timeout, for the successor of the token with this number.
    Ask(Duration, u64),
    /// It waits for the login of another caller, until this instant.
    Wait(Instant),
}

impl State {
    fn new(now: Instant) -> Self {
        let token = None;
        let asked = Vec::new();
        let refused = None;
        Self { count: 0, token, unanswered: None, asked, next: now, patience: PATIENCE_FIRST, refused }
    }

    /// Whether a login has succeeded, and its token is not under suspicion.
    fn is_good(&self, now: Instant) -> bool {
        self.count > 0 && self.unanswered.is_none_or(|since| now < since + SILENCE)
    }

    /// The next step of a caller that needs a later token than number `stale`, and can ask
    /// `member`.
    fn next_step(&mut self, stale: u64, member: &str, now: Instant) -> LoginStep {
        if self.count > stale && self.is_good(now) {
            return LoginStep::Token(self.count);
        }
        if let Some((at, failure)) = &self.refused
            && now < *at + HEDGE_AFTER
        {
            return LoginStep::Refused(failure.duplicate());
        }
        if self.asked.iter().any(|asked| asked == member) {
            return LoginStep::Wait(now + HEDGE_AFTER);
        }
        if !self.asked.is_empty() && now < self.next {
            return LoginStep::Wait(self.next);
        }
        self.asked.push(member.to_owned());
        self.next = now + HEDGE_AFTER;
        LoginStep::Ask(self.patience, self.count)
    }

    /// Stores the token of a login that began when `count` logins had succeeded.
    fn take(&mut self, token: Option<AsciiMetadataValue>, count: u64) {
        self.patience = PATIENCE_FIRST;
        // Otherwise another member was quicker.
        if self.count == count {
            self.count += 1;
            self.token = token;
            self.unanswered = None;
        }
    }

    /// Notes a failed login.
    fn fail(&mut self, failure: &Failure, now: Instant) {
        if !failure.is_transient() {
            self.refused = Some((now, failure.duplicate()));
        }
    }
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Login").field("user", &self.user).finish_non_exhaustive()
    }
}

impl Login {
    pub(crate) fn new(user: String, password: PasswordSource) -> Self {
        Self {
            user,
            password,
            state: Mutex::new(State::new(Instant::now())),
            ended: watch::Sender::default(),
        }
    }
}

/// The shared login, as one session takes part in it.
#[derive(Clone)]
pub(crate) struct SessionLogin {
    pub(crate) login: Arc<Login>,
    pub(crate) runtime: Arc<dyn Runtime>,
}

/// The shared login, as one connection takes part in it.
pub(super) struct LoginAt {
    pub(super) login: Arc<Login>,
    pub(super) runtime: Arc<dyn Runtime>,
    /// The member that this connection asks.
    pub(super) address: String,
    pub(super) member: Arc<dyn Transport>,
}

impl LoginAt {
    /// The token to send, if there is one.
    pub(super) fn token(&self) -> Option<AsciiMetadataValue> {
        lock(&self.login.state).token.clone()
    }

    /// Whether a request can go without a login first.
    pub(super) fn is_done(&self) -> bool {
        lock(&self.login.state).is_good(Instant::now())
    }

    /// Notes that a request with the token is sent now.
    pub(super) fn asking(&self) {
        lock(&self.login.state).unanswered.get_or_insert_with(Instant::now);
    }

    /// Notes that a member answered a request with the token.
    pub(super) fn answered(&self) {
        lock(&self.login.state).unanswered = None;
    }

    /// Waits for a later token than number `stale`, and returns its number.
    ///
    /// # Errors
    /// If the member of this connection gave no token, or any member refused the user.
    pub(super) async fn after(&self, stale: u64) -> Result<u64, Failure> {
        // The state keeps the refusal as it is, so that retries do not make the members hash the
        // same wrong password again and again.
        let waited = self.wait_for_token(stale).await;
        waited.map_err(|failure| failure.in_rotation(self.login.password.may_be_rotating()))
    }

    async fn wait_for_token(&self, stale: u64) -> Result<u64, Failure> {
        let mut ended = self.login.ended.subscribe();
        loop {
            ended.mark_unchanged();
            let next_step = lock(&self.login.state).next_step(stale, &self.address, Instant::now());
            match next_step {
                LoginStep::Token(count) => return Ok(count),
                LoginStep::Refused(failure) => return Err(failure),
                LoginStep::Wait(until) => drop(tokio::time::timeout_at(until, ended.changed()).await),
                LoginStep::Ask(patience, count) => {
                    let (report, failed) = oneshot::channel();
                    let asking = LoginTask {
                        login: Arc::clone(&self.login),
                        runtime: Arc::clone(&self.runtime),
                        address: self.address.clone(),
                    };
                    tokio::spawn(asking.log_in(Arc::clone(&self.member), patience, count, report));
                    tokio::select! {
                        biased;
                        Ok(failure) = failed => return Err(failure),
                        _ = ended.changed() => {}
                    }
                }
            }
        }
    }
}

/// A login at one member. Dropping it lets that member be asked again.
struct LoginTask {
    login: Arc<Login>,
    runtime: Arc<dyn Runtime>,
    address: String,
}

impl LoginTask {
    /// Logs in. A failure goes to `report`, where the caller may still wait.
    async fn log_in(
        self,
        member: Arc<dyn Transport>,
        patience: Duration,
        count: u64,
        report: oneshot::Sender<Failure>,
    ) {
        let state = &self.login.state;
        let token = match tokio::time::timeout(patience, ask(&self.login, &self.runtime, &*member)).await {
            Ok(Ok((_, token))) => to_header(&token).map(Some),
            // Authentication is off. Once it is on, members refuse requests without a token, which
            // leads to a new login.
            Ok(Err(failure)) if failure.kind == FailureKind::Unprotected => Ok(None),
            Ok(Err(failure)) => Err(failure),
            Err(_) => {
                let mut state = lock(state);
                state.patience = (state.patience * 2).min(PATIENCE_MOST);
                Err(Failure::new(FailureKind::NotSent, format_args!("no login in {patience:?}")))
            }
        };
        match token {
            Ok(token) => lock(state).take(token, count),
            Err(failure) => {
                lock(state).fail(&failure, Instant::now());
                report.send(failure.before_sending()).ok();
            }
        }
    }
}

impl Drop for LoginTask {
    fn drop(&mut self) {
        lock(&self.login.state).asked.retain(|asked| *asked != self.address);
        self.login.ended.send_replace(());
    }
}

async fn ask(
    Login { user, password, .. }: &Login,
    runtime: &Arc<dyn Runtime>,
    member: &dyn Transport,
) -> Result<(Header, String), Failure> {
    let current = password.current(runtime).await;
    let current = current.map_err(|error| Failure::new(FailureKind::NotSent, error.reason()))?;
    let answer = member.authenticate(user, current.expose()).await;
    answer.inspect(|_| password.accepted()).map_err(|status| Failure::of_login(user, status))
}

/// The token as a header that logs do not show.
fn to_header(token: &str) -> Result<AsciiMetadataValue, Failure> {
    let mut token = AsciiMetadataValue::try_from(token).map_err(|error| {
        Failure::new(FailureKind::Incompatible, format_args!("the token is not a valid header: {error}"))
    })?;
    token.set_sensitive(true);
    Ok(token)
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;
    use tonic::metadata::AsciiMetadataValue;

    use super::{Failure, FailureKind, HEDGE_AFTER, LoginStep, PATIENCE_FIRST, SILENCE, State};

    fn token(text: &'static str) -> Option<AsciiMetadataValue> {
        Some(AsciiMetadataValue::from_static(text))
    }

    #[test]
    fn each_member_is_asked_once_at_a_time_and_another_one_only_when_it_takes_long() {
        let begun = Instant::now();
        let mut state = State::new(begun);
        assert!(matches!(state.next_step(0, "a", begun), LoginStep::Ask(PATIENCE_FIRST, 0)));
        assert!(
            matches!(state.next_step(0, "b", begun), LoginStep::Wait(until) if until == begun + HEDGE_AFTER)
        );
        assert!(matches!(state.next_step(0, "a", begun + HEDGE_AFTER), LoginStep::Wait(_)));
        assert!(matches!(state.next_step(0, "b", begun + HEDGE_AFTER), LoginStep::Ask(..)));
        assert!(matches!(state.next_step(0, "c", begun + HEDGE_AFTER), LoginStep::Wait(_)));
    }

    #[test]
    fn a_token_is_for_all_until_a_caller_finds_it_too_old() {
        let begun = Instant::now();
        let mut state = State::new(begun);
        state.take(token("token"), 0);
        assert!(matches!(state.next_step(0, "b", begun), LoginStep::Token(1)));
        assert!(matches!(state.next_step(1, "b", begun), LoginStep::Ask(..)));
    }

    #[test]
    fn a_token_with_which_nothing_is_answered_any_more_is_replaced() {
        let begun = Instant::now();
        let mut state = State::new(begun);
        state.take(token("token"), 0);
        state.unanswered = Some(begun);
        assert!(matches!(state.next_step(0, "a", begun + SILENCE / 2), LoginStep::Token(1)));
        assert!(matches!(state.next_step(0, "a", begun + SILENCE), LoginStep::Ask(..)));
        state.take(token("next"), state.count);
        assert!(matches!(state.next_step(0, "b", begun + SILENCE), LoginStep::Token(2)));
    }

    #[test]
    fn a_token_that_comes_after_another_one_is_not_used() {
        let mut state = State::new(Instant::now());
        state.take(token("token"), 0);
        state.take(token("late"), 0);
        assert_eq!((state.count, state.token), (1, token("token")));
    }

    #[test]
    fn a_refusal_is_told_to_all_for_a_while() {
        let begun = Instant::now();
        let mut state = State::new(begun);
        state.fail(&Failure::new(FailureKind::Denied, "wrong password"), begun);
        for member in ["a", "b"] {
            assert!(
                matches!(state.next_step(0, member, begun), LoginStep::Refused(failure) if failure.kind == FailureKind::Denied)
            );
        }
        assert!(matches!(state.next_step(0, "a", begun + HEDGE_AFTER), LoginStep::Ask(..)));
    }
}
