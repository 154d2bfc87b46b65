//! The check on the side of a resource, which rejects a holder with an old token.

use std::fmt;
use std::sync::{Mutex, MutexGuard};

use crate::sync::lock;
use crate::token::Token;

/// Protects a file, a device or a service from a holder that was replaced. It remembers the largest
/// [`Token`] and refuses smaller ones.
///
/// Put it in the process that owns the *resource*. A frozen holder, or one whose request was
/// delayed, may act on a grant that has passed to another process. Nothing in its own process can
/// stop it. Use one gate for each lock or election, because tokens of different ones are not
/// comparable.
///
/// ```
/// # use ha_core as ha;
/// use ha::{FencingGate, Token};
///
/// let gate = FencingGate::new();
/// let mut file = Vec::new();
/// let writes = [(7, "by the first holder"), (9, "by the next one"), (7, "by the first, late")];
/// for (token, line) in writes {
///     match gate.enter(Token::from(token)) {
///         Ok(_inside) => file.push(line),
///         Err(stale) => assert_eq!(stale.highest(), Token::from(9)),
///     }
/// }
/// assert_eq!(file, ["by the first holder", "by the next one"]);
/// ```
///
/// # Guarantees
/// * The token never decreases from one visit to the next, even with visitors on many threads. A
///   visit lasts as long as its [`Entered`] lives, and the next visit begins after that.
/// * A refused visit changes nothing.
///
/// # Not promised
/// * **A gate does not survive a restart of the resource.** A new gate admits its first visitor,
///   however old the token is. Store the token in the same step as the data, and start with
///   [`resume`](Self::resume). A resource that can compare by itself (`UPDATE … WHERE token <= ?`)
///   needs no gate.
/// * The gate does not know the present holder. It refuses an old holder only after the first visit
///   of a newer one. So a new holder that reads before it writes must show its token for the read
///   too.
#[derive(Default)]
pub struct FencingGate {
    highest: Mutex<Option<Token>>,
}

impl FencingGate {
    /// A gate that has seen no token.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// A gate that continues after a restart. `highest` is the token that was stored with the
    /// resource.
    #[must_use]
    pub fn resume(highest: Option<Token>) -> Self {
        Self { highest: Mutex::new(highest) }
    }

    /// Admits a visitor with `token`, and refuses smaller tokens from then on. It blocks the thread
    /// while another visitor is inside.
    ///
    /// Do the write while [`Entered`] lives, and do not wait for other tasks meanwhile. A task that
    /// moves between threads cannot hold it across an `await`. If the visit ended before the write,
    /// a newer holder could enter in between, and the older one would write after it.
    ///
    /// # Errors
    /// [`StaleToken`] if the gate has seen a larger token.
    pub fn enter(&self, token: Token) -> Result<Entered<'_>, StaleToken> {
        let mut highest = lock(&self.highest);
        match *highest {
            Some(seen) if token < seen => Err(StaleToken { token, highest: seen }),
            _ => {
                let is_new = highest.replace(token) != Some(token);
                Ok(Entered { highest, token, is_new })
            }
        }
    }

    /// The largest token seen.
    #[must_use]
    pub fn highest(&self) -> Option<Token> {
        *lock(&self.highest)
    }
}

impl fmt::Debug for FencingGate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // A visit can take long, so formatting must not wait for the lock.
        let highest = self.highest.try_lock().map(|highest| *highest).ok();
        f.debug_struct("FencingGate").field("highest", &highest).finish()
    }
}

/// A visit to a resource behind a [`FencingGate`]. The gate admits no other visitor while it lasts.
#[must_use = "the visit ends when this is dropped, so do the write while it lives"]
pub struct Entered<'a> {
    highest: MutexGuard<'a, Option<Token>>,
    token: Token,
    is_new: bool,
}

impl Entered<'_> {
    /// The token that was admitted.
    #[must_use]
    pub fn token(&self) -> Token {
        self.token
    }

    /// Whether this is the first visit with this token. If so, store the token before you do
    /// anything else for its holder.
    #[must_use]
    pub fn is_new(&self) -> bool {
        self.is_new
    }
}

impl fmt::Debug for Entered<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Entered").field("token", &self.token).field("highest", &*self.highest).finish()
    }
}

/// A holder came to a [`FencingGate`] after a newer holder had entered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StaleToken {
    token: Token,
    highest: Token,
}

impl StaleToken {
    /// The token that was refused.
    #[must_use]
    pub fn token(&self) -> Token {
        self.token
    }

    /// The largest token seen before.
    #[must_use]
    pub fn highest(&self) -> Token {
        self.highest
    }
}

impl fmt::Display for StaleToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "token {} is stale: a holder with {} was already accepted", self.token, self.highest)
    }
}

impl std::error::Error for StaleToken {}

#[cfg(test)]
mod tests {
    use super::{FencingGate, StaleToken};
    use crate::token::Token;
    use std::sync::Mutex;

    #[test]
    fn a_token_is_refused_once_a_larger_one_was_seen() {
        let gate = FencingGate::new();
        assert_eq!(gate.highest(), None);
        let admitted = [7, 7, 9, 9, u64::MAX];
        let refused = [None, None, None, Some(8), Some(9)];
        for (token, late) in admitted.into_iter().zip(refused) {
            assert_eq!(gate.enter(Token::from(token)).map(|entered| entered.token()), Ok(Token::from(token)));
            let Some(late) = late.map(Token::from) else { continue };
            let stale = StaleToken { token: late, highest: Token::from(token) };
            assert_eq!(gate.enter(late).map(|entered| entered.token()), Err(stale));
            assert_eq!(gate.highest(), Some(Token::from(token)), "a refusal changes nothing");
        }
        assert!(gate.enter(Token::from(9)).is_err());
    }

    #[test]
    fn a_gate_that_resumes_remembers_and_a_new_one_does_not() {
        let before = FencingGate::new();
        drop(before.enter(Token::from(7)));
        let after = FencingGate::resume(before.highest());
        assert!(after.enter(Token::from(6)).is_err());
        assert!(after.enter(Token::from(7)).is_ok_and(|entered| !entered.is_new()));
        assert!(after.enter(Token::from(8)).is_ok_and(|entered| entered.is_new()));
        assert!(FencingGate::new().enter(Token::from(6)).is_ok(), "that is why the token has to be kept");
    }

    /// Each visitor enters, yields and then writes. Tokens would go back if the visit ended before
    /// the write.
    #[test]
    fn tokens_never_go_back_between_visits_of_many_threads() {
        let (gate, written) = (FencingGate::new(), Mutex::new(Vec::new()));
        let visit = &|thread: u64| {
            for step in 0..500 {
                let Ok(entered) = gate.enter(Token::from(step * 4 + thread)) else { continue };
                std::thread::yield_now();
                written.lock().unwrap().push(entered.token());
            }
        };
        std::thread::scope(|threads| {
            (0..4).for_each(|thread| drop(threads.spawn(move || visit(thread))));
        });
        let written = written.into_inner().unwrap();
        assert!(written.is_sorted() && written.len() >= 500, "{} visits", written.len());
    }

    #[test]
    fn a_visitor_that_panics_does_not_lock_others_out() {
        let gate = FencingGate::new();
        std::thread::scope(|threads| {
            let visit = threads.spawn(|| {
                let _entered = gate.enter(Token::from(3)).unwrap();
                panic!("on purpose");
            });
            assert!(visit.join().is_err());
        });
        assert!(gate.enter(Token::from(2)).is_err());
        assert!(gate.enter(Token::from(3)).is_ok());
    }
}
