//! The planners of partitions that Python can choose.

use ha::partition::Partitions;
use ha::partition::planner::{Rendezvous, Requirement, StaticMap, Sticky};
use ha::{Error, ErrorKind};
use pyo3::prelude::*;

use crate::value::Result;

#[derive(FromPyObject)]
#[pyo3(from_item_all)]
pub(crate) struct Planner {
    /// The node of each partition. With it, the other fields do not count.
    nodes: Option<Vec<(Which, String)>>,
    is_rendezvous: bool,
    standbys: usize,
    requires: Vec<Rule>,
}

#[derive(FromPyObject)]
enum Which {
    Number(u32),
    Name(String),
}

/// A condition for the owners of the partitions from `start` to before `stop`.
#[derive(FromPyObject)]
#[pyo3(from_item_all)]
struct Rule {
    start: u32,
    stop: u32,
    /// `role`, `zone`, `node`, or `label.` and the name of a label.
    key: String,
    value: String,
}

impl Planner {
    pub(crate) fn set_on(self, partitions: Partitions) -> Result<Partitions> {
        if let Some(nodes) = self.nodes {
            let map = nodes.into_iter().fold(StaticMap::new(), |map, (which, node)| match which {
                Which::Number(id) => map.put(id, node),
                Which::Name(name) => map.put_name(name, node),
            });
            return Ok(partitions.planner(map));
        }
        if self.is_rendezvous {
            return Ok(partitions.planner(Rendezvous::new()));
        }
        let sticky = Sticky::new().standbys(self.standbys);
        Ok(partitions
            .planner(self.requires.into_iter().try_fold(sticky, |sticky, rule| rule.add_to(sticky))?))
    }
}

impl Rule {
    fn add_to(self, sticky: Sticky) -> Result<Sticky, Error> {
        let requirement = match (self.key.as_str(), self.key.strip_prefix("label.")) {
            (_, Some(label)) => Requirement::label(label, self.value),
            ("role", _) => Requirement::Role(self.value),
            ("zone", _) => Requirement::Zone(self.value),
            ("node", _) => Requirement::Node(self.value),
            (other, _) => {
                return Err(Error::new(ErrorKind::InvalidInput, "require")
                    .on(format_args!("{other:?}"))
                    .because("it is one of role, zone, node and label.NAME"));
            }
        };
        Ok(sticky.require(self.start..self.stop, requirement))
    }
}
