//! Groups and their members.
//!
//! A member is an entry that its session owns, and a view is what one node knows of all members.
//! Most cases change a member on one node, and wait until the view of another node shows it.
//!
//! | file | names begin with | subject |
//! |---|---|---|
//! | [`membership`] | `membership::` | joining, profiles and leaving |
//! | [`views`] | `views::` | changes, waits and the status that operators set |
//! | [`faults`] | `members_in_trouble::` | dead and cut-off members, dropped calls, rollbacks |
//! | [`barrier`] | `barrier::` | waiting until the members have a version |

pub(super) mod barrier;
pub(super) mod faults;
pub(super) mod membership;
pub(super) mod views;

use ha_core::Coordinator;
use ha_core::group::{Group, Membership, Profile, View};
use ha_core::spi::{Collection, Entry, Session};

use crate::fixtures::Context;
use crate::verbs::Verbs;

/// The name of the group in these cases.
const GROUP: &str = "api";

/// The handle of the group on `node`.
fn group(node: &Coordinator) -> Group {
    node.group(GROUP).unwrap()
}

/// Joins the group with an empty profile.
async fn join(node: &Coordinator) -> Membership {
    group(node).join(Profile::new()).await.unwrap()
}

/// The entries of the members, oldest first.
async fn entries(session: &dyn Session) -> Vec<Entry> {
    let collection = Collection::parse(&["group", GROUP, "members"]).unwrap();
    let mut entries = session.all(&collection).await;
    entries.sort_by_key(Entry::created);
    entries
}

/// Waits for a view with exactly these members.
async fn until_members(cx: &Context, group: &Group, nodes: &[&str]) -> View {
    let wanted = |view: &View| view.members().map(|member| member.node.as_str()).eq(nodes.iter().copied());
    cx.within(&format!("the members are {nodes:?}"), 20, group.wait_until(wanted)).await.unwrap()
}
