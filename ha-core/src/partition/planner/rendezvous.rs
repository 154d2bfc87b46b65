//! Rendezvous hashing: owners that any process can compute from the members.

use super::Planner;
use super::problem::{Plan, Problem};

/// Gives each partition to the member that ranks highest for it (highest random weight).
///
/// All processes that know the members compute the same owners. The trade-off is balance: with
/// 1,000 members and 100 partitions for each, the fullest member has a third more than the mean.
///
/// A member that joins takes partitions from all others, and one that leaves gives its own to all
/// others. No other partition moves. Shares follow the weights. The time to plan grows with
/// partitions × members.
#[derive(Clone, Copy, Debug, Default)]
#[must_use = "a planner does nothing until a group uses it"]
#[non_exhaustive]
pub struct Rendezvous;

impl Rendezvous {
    /// Makes the planner.
    pub fn new() -> Self {
        Self
    }
}

impl Planner for Rendezvous {
    fn plan(&self, problem: &Problem) -> Plan {
        let seats = problem.seats();
        let nodes: Vec<u64> = seats.iter().map(|seat| hash(seat.node.as_bytes())).collect();
        let mut owners = vec![None; problem.partitions()];
        let mut held = vec![0; seats.len()];
        // Partitions that run come first, so that a new one cannot take the last place of a seat.
        let mut partitions = Vec::from_iter((0_u32..).zip(problem.owners()));
        partitions.sort_by_key(|(_, owner)| owner.is_none());
        for (partition, _) in partitions {
            let key = problem
                .name_of(partition as usize)
                .map_or(mix(partition.into()), |name| hash(name.as_bytes()));
            let fits = |at: &usize| {
                seats[*at].weight > 0 && seats[*at].knows(partition) && seats[*at].has_room(held[*at])
            };
            let ranked =
                (0..seats.len()).filter(fits).map(|at| (score(nodes[at], key, seats[at].weight), at));
            if let Some((_, seat)) = ranked.max_by(|(a, x), (b, y)| a.total_cmp(b).then(y.cmp(x))) {
                held[seat] += 1;
                owners[partition as usize] = seat.try_into().ok();
            }
        }
        Plan::new(owners)
    }
}

/// The rank of `node` for `key`. The node with the highest rank gets the key. The result is the
/// same in each process and each release.
pub(crate) fn rank(node: &str, key: &[u8], weight: u32) -> f64 {
    score(hash(node.as_bytes()), hash(key), weight)
}

fn score(node: u64, key: u64, weight: u32) -> f64 {
    // This number is uniform in (0, 1). Its logarithm makes shares proportional to weights.
    #[expect(clippy::cast_precision_loss, reason = "53 bits are enough for a rank")]
    let uniform = ((mix(node ^ key.rotate_left(32)) >> 11) as f64 + 0.5) / (1_u64 << 53) as f64;
    f64::from(weight) / -uniform.ln()
}

/// FNV-1a, followed by a mixer. The hash must never change, and the hashers of the standard library
/// do not promise that.
pub(crate) fn hash(bytes: &[u8]) -> u64 {
    let fnv = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
    mix(bytes.iter().fold(0xcbf2_9ce4_8422_2325, fnv))
}

/// The finaliser of splitmix64.
pub(super) fn mix(value: u64) -> u64 {
    let value = value.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let value = (value ^ value >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let value = (value ^ value >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    value ^ value >> 31
}
