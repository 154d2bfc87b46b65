//! Elections.

use std::sync::Arc;
use std::time::Duration;

use futures_util::stream;
use ha::election::{Leadership, Observation};
use ha::{Heartbeat, LossReason};
use pyo3::prelude::*;
use serde_json::json;

use crate::guard::{Guard, Held};
use crate::home::Home;
use crate::node::Node;
use crate::operation::Operation;
use crate::supervisor::Supervisor;
use crate::value::{Data, Result};

#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Election(Home<ha::election::Election>, Option<Heartbeat>);

#[derive(FromPyObject)]
#[pyo3(from_item_all)]
struct Candidacy {
    priority: i32,
    preempt: bool,
    address: Option<String>,
    requires: Vec<String>,
    note: String,
    drain_at_shutdown: bool,
    heartbeat: Option<Duration>,
}

#[pymethods]
impl Election {
    #[new]
    fn new(node: &Node, second: Option<&Node>, name: &str, candidacy: Candidacy) -> Result<Self> {
        let Candidacy { priority, preempt, address, requires, note, drain_at_shutdown, heartbeat } =
            candidacy;
        let election = match second {
            Some(second) => node.get()?.election_on_two_stores(name, second.get()?)?,
            None => node.get()?.election(name)?,
        };
        let mut election = election.priority(priority).preempt(preempt).note(&note)?;
        if drain_at_shutdown {
            election = election.drain_at_shutdown();
        }
        if let Some(address) = address {
            election = election.address(address);
        }
        for capability in requires {
            election = election.requires(&capability)?;
        }
        let heartbeat = heartbeat.map(Heartbeat::new).transpose()?;
        if let Some(heartbeat) = &heartbeat {
            election = election.term_heartbeat(heartbeat);
        }
        Ok(Self(Home::new(election), heartbeat))
    }

    fn feed(&self) -> Result<()> {
        // This refuses a fork, which must take no lock of its parent.
        self.0.get()?;
        self.1.iter().for_each(Heartbeat::feed);
        Ok(())
    }

    /// A guard for each term. The node stands from a poll until it is elected.
    fn terms(&self) -> Result<Operation> {
        Ok(Operation::of_stream(stream::unfold(self.0.get()?.clone(), |election| async {
            Some((election.campaign().await.map(guard), election))
        })))
    }

    /// The next term. Other nodes go first while `supervisor` holds this one back.
    fn term_under(&self, supervisor: &Supervisor) -> Result<Operation> {
        let election = self.0.get()?.clone();
        let supervisor = Arc::clone(supervisor.0.get()?);
        Ok(Operation::of(async move { election.campaign_under(&supervisor).await.map(guard) }))
    }

    /// The term of this node, if it leads. That guard does not resign.
    fn leading(&self) -> Result<Option<Guard>> {
        Ok(self.0.get()?.leading().grant().map(|grant| Guard::new(grant, Held::Borrowed)))
    }

    /// Ends once the term has, without waiting for the resignation. The caller may be its holder.
    fn transfer_to(&self, node: String) -> Result<Operation> {
        let election = self.0.get()?.clone();
        let term = election.leading().grant();
        let transferred = async move {
            let Some(term) = term else { return false };
            term.lost().await == LossReason::Transferred
        };
        Ok(Operation::of(async move {
            tokio::select! {
                biased;
                result = election.transfer_to(&node) => result,
                true = transferred => Ok(()),
            }
        }))
    }

    /// The leader or `None`, each time that this is known to have changed.
    fn leaders(&self) -> Result<Operation> {
        Ok(Operation::of_stream(stream::unfold(self.0.get()?.observe(), |mut observer| async {
            let leader = loop {
                match observer.next().await? {
                    Observation::Leader(leader) => break Some(leader),
                    Observation::Vacant => break None,
                    _ => {}
                }
            };
            Some((Ok(Data::of(leader)), observer))
        })))
    }
}

fn guard(leadership: Leadership) -> Guard {
    let predecessor = json!(leadership.predecessor());
    Guard::new(leadership.grant(), Held::Leadership(leadership)).with(predecessor)
}
