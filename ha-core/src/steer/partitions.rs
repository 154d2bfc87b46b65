//! Deletes partitions. `partition::deletion` has the protocol, and says why it is safe.

use std::collections::BTreeSet;

use super::Answer::{self, Done, Refused, Unknown};
use super::Steering;
use super::call::{Call, Task, pauses};
use crate::error::Error;
use crate::names::Name;
use crate::partition::deletion::Survey;
use crate::session::Kind;
use crate::spi::Txn;
use crate::visible::first_few;

impl Steering {
    /// Deletes partitions that have no member. Done once the store has no entries for them.
    ///
    /// This also deletes their count or names, the statuses of their nodes, and what is
    /// [kept](crate::partition::Partitions::keep_for) for a node that restarts. The name can then
    /// be used with any count, and tokens keep growing.
    ///
    /// Refused with the names of the members, if there are any. A dead node is a member until its
    /// session ends. The command waits for a member that is just joining or leaving.
    ///
    /// # Guarantees
    /// No member loses a partition to a deletion. If one joins meanwhile, either the command is
    /// refused, or the deletion comes first and the member begins with new partitions.
    ///
    /// The entries of very many departed nodes take several transactions. If the command stops
    /// between two, the answer is [`Unknown`]. The count is deleted last.
    ///
    /// # Errors
    /// As [all commands](Self#errors).
    ///
    /// # Cancel safety
    /// The transaction under way may still be applied, unless an assignor is elected first.
    pub async fn delete_partitions(&self, name: &str) -> Result<Answer, Error> {
        self.ask(Name::parse_user("partitions", name)?, Task::DeletePartitions).await
    }
}

impl Call<'_> {
    pub(super) async fn delete_partitions(&self) -> Result<Answer, Error> {
        let mut has_deleted = false;
        let answer = self.delete_when_unused(&mut has_deleted).await;
        // A refusal and an error both promise that nothing has changed.
        let partly = |why| Ok(Unknown(format!("some entries of departed nodes are deleted, but {why}")));
        match answer {
            Ok(Refused(why)) if has_deleted => partly(why),
            Err(error) if has_deleted => partly(error.to_string()),
            answer => answer,
        }
    }

    async fn delete_when_unused(&self, has_deleted: &mut bool) -> Result<Answer, Error> {
        let name = &self.name;
        let mut backoff = pauses();
        let mut may_be_absent = self.steering.allows_absent;
        loop {
            let why = match Survey::read(&self.reading(), name).await? {
                Survey::Absent if may_be_absent => return Ok(Done),
                Survey::Absent => return Ok(self.not_there(Kind::Partitions)),
                Survey::InUse(nodes) => return Ok(Refused(in_use(name, &nodes))),
                Survey::Changing(nodes) => in_use(name, &nodes),
                Survey::TokensAhead => {
                    return Ok(Refused(format!(
                        "the tokens of partitions {name:?} are ahead of this store, as after a copy from \
                         another one, and would go back; keep them, and use another name"
                    )));
                }
                Survey::Unused(txns) => {
                    if self.commit_in_order(txns, has_deleted).await? {
                        return Ok(Done);
                    }
                    format!("partitions {name:?} keep changing; stop their members, and try again")
                }
            };
            // They were there. If they are gone at the next look, another operator was faster.
            may_be_absent = true;
            if !self.has_time_after(&mut backoff).await {
                return Ok(Refused(why));
            }
        }
    }

    /// Returns false after a conflict.
    async fn commit_in_order(&self, txns: Vec<Txn>, has_deleted: &mut bool) -> Result<bool, Error> {
        for txn in txns {
            if !self.client.commit(txn).await?.is_committed() {
                return Ok(false);
            }
            *has_deleted = true;
        }
        Ok(true)
    }
}

fn in_use(name: &Name, nodes: &BTreeSet<String>) -> String {
    let nodes: Vec<String> = nodes.iter().map(|node| format!("{node:?}")).collect();
    format!("partitions {name:?} are in use by {}; stop these members first", first_few(&nodes))
}
