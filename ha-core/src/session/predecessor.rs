//! What the grant of an election says about the term before it.

use serde::{Deserialize, Serialize};

/// How the previous term of an election ended.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Predecessor {
    /// No node has led before.
    First,
    /// The leader ended its work, and then resigned or handed over.
    Released {
        /// The node that led.
        node: String,
    },
    /// The leader crashed, froze or was cut off. Its work may be half done.
    Vanished {
        /// The node that led.
        node: String,
    },
}
