//! The bodies of planted defects. Only the simulator runs them.

use super::settle::Settlement;
use crate::names::Name;
use crate::spi::Stamp;
use crate::work_set::record::Record;
use crate::work_set::state::shared::held::{Activity, Held, Holdings};

/// Revives a claim that has ended, so that its completion overwrites the item as it is now.
pub(crate) fn complete_without_token(
    settlement: Settlement,
    (stamp, record): &(Stamp, Record),
    holdings: &mut Holdings,
) -> Settlement {
    let held = Held {
        heir: None,
        id: settlement.id.clone(),
        stamp: stamp.clone(),
        record: record.clone(),
        stored_claims: record.claims,
        list: Name::internal("unknown"),
        token: u64::MAX,
        deadline: None,
        policy: settlement.policy,
        is_in_use: false,
        activity: Activity::Running,
        is_recalled: false,
    };
    holdings.insert(settlement.claim, held);
    settlement
}
