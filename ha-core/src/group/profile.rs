//! The profile that a member publishes, and its limits.

use std::collections::{BTreeMap, BTreeSet};

use super::record::{MemberRecord, encode};
use crate::error::{Error, ErrorKind};
use crate::names::Name;

/// Describes a member to the others: its address, its abilities, and whether it is ready.
///
/// [`Group::join`](super::Group::join) and [`Membership::update`](super::Membership::update) check
/// the limits. The methods here do not.
///
/// # Limits
/// | part | limit |
/// |---|---|
/// | a role, the name of a label or a partition, the zone | 1 to 200 bytes |
/// | the number of roles, of labels | [`ROLES`](Self::ROLES), [`LABELS`](Self::LABELS) |
/// | the value of a label, the state | [`TEXT_BYTES`](Self::TEXT_BYTES) |
/// | the address | [`ADDRESS_BYTES`](Self::ADDRESS_BYTES) |
/// | the whole profile, as stored | [`STORED_BYTES`](Self::STORED_BYTES) |
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use = "a profile does nothing until a group is joined with it"]
pub struct Profile {
    pub(super) address: Option<String>,
    pub(super) zone: Option<String>,
    pub(super) roles: BTreeSet<String>,
    pub(super) labels: BTreeMap<String, String>,
    pub(super) weight: u32,
    pub(super) ready: bool,
    pub(super) state: String,
    pub(super) can_run: Option<BTreeSet<String>>,
    pub(super) at_most: Option<u32>,
}

impl Profile {
    /// The longest address, in bytes.
    pub const ADDRESS_BYTES: usize = 1_024;
    /// The longest value of a label, and the longest state, in bytes.
    pub const TEXT_BYTES: usize = 1_024;
    /// The maximum number of roles.
    pub const ROLES: usize = 64;
    /// The maximum number of labels.
    pub const LABELS: usize = 64;
    /// The longest stored form, in bytes. Every observer holds every profile in memory.
    pub const STORED_BYTES: usize = 16 * 1_024;

    /// A profile that is ready and has the weight 1. It has no address, zone, roles or labels.
    pub fn new() -> Self {
        Self {
            address: None,
            zone: None,
            roles: BTreeSet::new(),
            labels: BTreeMap::new(),
            weight: 1,
            ready: true,
            state: String::new(),
            can_run: None,
            at_most: None,
        }
    }

    /// Sets the address at which others reach the member, such as `10.0.0.1:8080`. The toolkit does
    /// not interpret it.
    pub fn address(mut self, address: impl Into<String>) -> Self {
        self.address = Some(address.into());
        self
    }

    /// Sets the failure domain, such as a rack, a room or an availability zone.
    pub fn zone(mut self, zone: impl Into<String>) -> Self {
        self.zone = Some(zone.into());
        self
    }

    /// Adds a role, such as `rest-api`.
    pub fn role(mut self, role: impl Into<String>) -> Self {
        self.roles.insert(role.into());
        self
    }

    /// Adds a label, such as `version` with the value `1.4`. It replaces a label of the same name.
    pub fn label(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.labels.insert(name.into(), value.into());
        self
    }

    /// Removes a label.
    pub fn without_label(mut self, name: &str) -> Self {
        self.labels.remove(name);
        self
    }

    /// Sets the share of the work that the member should get, relative to the others. Default: 1.
    ///
    /// A member of weight 0 owns no [partition](crate::partition). Its partitions move to others,
    /// and no key is routed to it. The weight is a whole number, so it cannot be negative, infinite
    /// or NaN.
    pub fn weight(mut self, weight: u32) -> Self {
        self.weight = weight;
        self
    }

    /// Sets whether the member can serve. Default: true. A failing health check overrides it: see
    /// [`Membership::ready_while`](super::Membership::ready_while).
    pub fn ready(mut self, ready: bool) -> Self {
        self.ready = ready;
        self
    }

    /// Sets a text that describes what the member is doing, such as `warming up`. The toolkit does
    /// not interpret it.
    pub fn state(mut self, state: impl Into<String>) -> Self {
        self.state = state.into();
        self
    }

    /// Sets which [named partitions](crate::partition::Names) the member is able to run. A text
    /// that ends with `*` stands for all names that begin with the rest. Default: all.
    pub fn can_run(mut self, names: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.can_run = Some(names.into_iter().map(Into::into).collect());
        self
    }

    /// Sets how many partitions the member runs at most. Default: no limit.
    pub fn at_most(mut self, partitions: u32) -> Self {
        self.at_most = Some(partitions);
        self
    }

    /// Fails if the profile exceeds a limit.
    pub(super) fn check(&self, operation: &'static str, node: &Name) -> Result<(), Error> {
        let too_large = |what: &str, size: usize, limit: usize| {
            Err(Error::new(ErrorKind::TooLarge, operation)
                .on(what)
                .because(format_args!("it has {size}, and the limit is {limit}")))
        };
        for (what, count, limit) in
            [("roles", self.roles.len(), Self::ROLES), ("labels", self.labels.len(), Self::LABELS)]
        {
            if count > limit {
                return too_large(what, count, limit);
            }
        }
        for role in &self.roles {
            Name::parse_user("role", role)?;
        }
        for name in self.can_run.iter().flatten() {
            Name::parse_line("partition", name)?;
        }
        if let Some(zone) = &self.zone {
            Name::parse_user("zone", zone)?;
        }
        for name in self.labels.keys() {
            Name::parse_user("label", name)?;
        }
        if let Some(address) = self.address.as_ref().filter(|address| address.len() > Self::ADDRESS_BYTES) {
            return too_large("the address (bytes)", address.len(), Self::ADDRESS_BYTES);
        }
        let mut texts = self.labels.values().chain([&self.state]);
        if let Some(text) = texts.find(|text| text.len() > Self::TEXT_BYTES) {
            return too_large("a label or the state (bytes)", text.len(), Self::TEXT_BYTES);
        }
        let stored = encode(&MemberRecord::new(node, self, false)).len();
        if stored > Self::STORED_BYTES {
            return too_large("the profile as a whole (stored bytes)", stored, Self::STORED_BYTES);
        }
        Ok(())
    }
}

impl Default for Profile {
    fn default() -> Self {
        Self::new()
    }
}
