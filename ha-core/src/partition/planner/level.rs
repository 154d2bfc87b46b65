//! Computes how many partitions of a class each seat should have.
//!
//! The seats fill up like connected vessels: all rise to one level of partitions per weight.

use super::problem::Seat;

/// A seat that may get partitions of the class.
#[derive(Clone, Copy, Debug)]
pub(super) struct Share {
    pub(super) seat: usize,
    weight: f64,
    /// How many partitions of earlier classes it has.
    base: f64,
    /// How many partitions of this class it owns now. Each one that stays saves a move.
    present: usize,
    is_newcomer: bool,
}

impl Share {
    pub(super) fn new(seat: usize, of: &Seat, base: usize, present: usize) -> Option<Self> {
        (of.weight > 0).then(|| Self {
            seat,
            weight: f64::from(of.weight),
            base: real(base),
            present,
            is_newcomer: of.is_newcomer,
        })
    }
}

/// Divides `total` partitions among `shares`, and returns the quota of each.
///
/// Each seat gets the whole part of its share. The remaining partitions go to one seat each, first
/// to the seats that would otherwise have to give a partition away, and then to newcomers.
pub(super) fn quotas(shares: &[Share], total: usize) -> Vec<usize> {
    let level = level(shares, real(total));
    let wanted = |share: &Share| (level * share.weight - share.base).max(0.0);
    let mut quotas: Vec<usize> = shares.iter().map(|share| whole(wanted(share))).collect();
    let given: usize = quotas.iter().sum();
    let mut order: Vec<usize> = (0..shares.len()).collect();
    let saves = |at: usize| shares[at].present > quotas[at];
    let part = |at: usize| wanted(&shares[at]) - real(quotas[at]);
    let rank = |at: usize| (saves(at), shares[at].is_newcomer && part(at) > 0.0, part(at));
    order.sort_by(|a, b| rank(*b).partial_cmp(&rank(*a)).unwrap_or(std::cmp::Ordering::Equal));
    // With many seats, rounding can have given out one partition too many.
    let left = total.saturating_sub(given);
    order.iter().cycle().take(if order.is_empty() { 0 } else { left }).for_each(|at| quotas[*at] += 1);
    quotas
}

/// The level, in partitions per weight, to which the seats are filled. A seat that is already above
/// it gets no partition.
fn level(shares: &[Share], total: f64) -> f64 {
    let mut by_height: Vec<&Share> = shares.iter().collect();
    by_height.sort_by(|a, b| (a.base / a.weight).total_cmp(&(b.base / b.weight)));
    let mut weight = 0.0;
    let mut held = 0.0;
    let mut level = 0.0;
    for share in by_height {
        if weight > 0.0 && share.base / share.weight > level {
            break;
        }
        weight += share.weight;
        held += share.base;
        level = (total + held) / weight;
    }
    level
}

#[expect(clippy::cast_precision_loss, reason = "there are fewer than 2^32 partitions")]
fn real(count: usize) -> f64 {
    count as f64
}

/// The whole part of `share`. A value that a rounding error puts just below a whole number counts
/// as that number.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a share of fewer than 2^32 partitions"
)]
fn whole(share: f64) -> usize {
    (share + 1e-6).floor() as usize
}
