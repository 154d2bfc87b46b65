//! Grants and views that a test makes by hand.

use std::ops::Deref;

use ha_core::acquire::{Guard, async_trait};
use ha_core::group::{Member, View};
use ha_core::{Coordinator, Error, Grant, LossReason};

use super::Cluster;

/// A [`Grant`] that is valid until the test [ends](Self::end) it. It derefs to that grant, and is a
/// [`Guard`], so a mock of [`Acquire`](crate::acquire::Acquire) can return it.
///
/// ```
/// use ha::LossReason;
/// use ha::testing::MockGrant;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// let mock = MockGrant::new("deploy", 7).await?;
/// let grant: ha::Grant = mock.grant();
/// mock.end(LossReason::Expired);
/// assert_eq!(grant.lost().await, LossReason::Expired);
/// # Ok(())
/// # }
/// ```
///
/// Clones share the grant, which is lost once the last of them is dropped. No store knows it, so its
/// [fence](Grant::fence) always holds. Test fenced writes on a [`Cluster`].
#[derive(Clone, Debug)]
pub struct MockGrant {
    grant: Grant,
    /// Its private session keeps the grant valid.
    _node: Coordinator,
}

impl MockGrant {
    /// Makes a valid grant with this name and token.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name.
    ///
    /// # Panics
    /// Outside of a Tokio runtime.
    pub async fn new(name: &str, token: u64) -> Result<Self, Error> {
        let node = Cluster::new().connect("mock").await?;
        Ok(Self { grant: node.grant_for_test(name, token)?, _node: node })
    }

    /// A clone of the grant, for the code under test.
    #[must_use]
    pub fn grant(&self) -> Grant {
        self.grant.clone()
    }

    /// Ends the grant with this reason, unless it has ended before.
    pub fn end(&self, reason: LossReason) {
        self.grant.end_for_test(reason);
    }
}

impl Deref for MockGrant {
    type Target = Grant;

    fn deref(&self) -> &Grant {
        &self.grant
    }
}

#[async_trait]
impl Guard for MockGrant {
    fn grant(&self) -> &Grant {
        &self.grant
    }

    async fn release(self: Box<Self>) -> Result<(), Error> {
        self.end(LossReason::Released);
        Ok(())
    }
}

/// Makes a member that is ready and has the weight 1. A test can then change its fields.
#[must_use]
pub fn member(node: &str) -> Member {
    Member::for_test(node)
}

/// Makes a current view with these members.
///
/// ```
/// use ha::testing::{member, view};
///
/// let mut starting = member("b");
/// starting.ready = false;
/// let view = view([member("a"), starting]);
/// assert_eq!(view.members().filter(|member| member.is_available()).count(), 1);
/// ```
#[must_use]
pub fn view(members: impl IntoIterator<Item = Member>) -> View {
    View::for_test(members)
}
