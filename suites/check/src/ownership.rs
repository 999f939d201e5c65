//! Decides which devices certainly belong to a node, so that no error or fix rests on an assumption.
//!
//! The routes of a node include devices that might know it. Only a [`KnownDevice`] has outlets for a rule to
//! compare, and only an [`OwnDevice`] can be put into a level. Neither can be made from an assumption.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use crate::agents::HardwareKind;
use crate::plan::NodePlan;
use crate::setup::{DeviceCandidate, DeviceReach, HardwareUnit, TargetEvidence};

/// The hardware and plug of something that can be switched.
pub(crate) type Outlet<'a> = (HardwareUnit<'a>, Option<&'a str>);

/// A device on which the configuration relies for a node. If it switches the wrong thing, that is an error
/// whatever the device answers when it is asked for its nodes.
#[derive(Clone, Copy)]
pub(crate) struct KnownDevice<'a>(&'a DeviceCandidate<'a>);

impl<'a> Deref for KnownDevice<'a> {
    type Target = DeviceCandidate<'a>;

    fn deref(&self) -> &Self::Target {
        self.0
    }
}

impl<'a> KnownDevice<'a> {
    /// Returns the outlets that are switched. The list is empty if the options do not determine them.
    pub(crate) fn outlets(self) -> Vec<Outlet<'a>> {
        if self.plug.is_none() && self.address.is_some() && self.reach == DeviceReach::Fixed {
            return vec![(self.unit(), None)];
        }
        // Agents read 01 as 1.
        let number =
            |plug: &'a str| if plug.parse::<u32>().is_ok() { plug.trim_start_matches('0') } else { plug };
        self.plugs().into_iter().map(|plug| (self.unit(), Some(number(plug)))).collect()
    }
}

impl<'a> NodePlan<'a> {
    pub(crate) fn has_in_levels(&self, id: &str) -> bool {
        self.levels.iter().any(|level| level.devices.iter().any(|listed| listed == id))
    }

    /// Returns a candidate, unless it is only assumed to be for the node. An assumed one counts all the same
    /// if the node's levels name it, or if no other device can fence the node.
    pub(crate) fn known(&'a self, id: &str) -> Option<KnownDevice<'a>> {
        let candidate = self.candidate(id)?;
        let can_fence =
            |candidate: &&DeviceCandidate<'_>| candidate.hardware.switches() && !candidate.runners.is_empty();
        let is_only_way = || self.used().filter(can_fence).map(DeviceCandidate::id).eq([id]);
        (candidate.evidence != TargetEvidence::Assumed || self.has_in_levels(id) || is_only_way())
            .then_some(KnownDevice(candidate))
    }

    /// Returns all candidates that are [`known`](Self::known), also those that are in no route.
    pub(crate) fn known_devices(&'a self) -> impl Iterator<Item = KnownDevice<'a>> {
        self.candidates.iter().filter_map(|candidate| self.known(candidate.id()))
    }

    pub(crate) fn is_used(&self, id: &str) -> bool {
        self.routes.iter().flatten().any(|listed| listed == id)
    }

    /// Returns the node's BMCs if they have several addresses. A server has only one.
    pub(crate) fn rival_bmcs(&'a self) -> Vec<KnownDevice<'a>> {
        let is_bmc = |device: &KnownDevice<'_>| {
            device.hardware == HardwareKind::Bmc && device.reach == DeviceReach::Fixed
        };
        let bmcs: Vec<_> = self.known_devices().filter(is_bmc).collect();
        if bmcs.iter().any(|bmc| bmc.address != bmcs[0].address) { bmcs } else { Vec::new() }
    }
}

/// The id of a device that a fix may put into a level of one node.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct OwnDevice(String);

impl OwnDevice {
    /// Returns a device that the same fix creates for the node, or gives a plug for it.
    pub(crate) fn set_up_by_fix(id: &str) -> Self {
        Self(id.to_owned())
    }

    pub(crate) fn id(&self) -> &str {
        &self.0
    }
}

/// A device that switches an outlet for a node.
struct OutletUser<'a> {
    node: &'a str,
    device: &'a str,
    /// Whether the device is in a route of the node.
    is_used: bool,
}

/// The pairs of a node and a device for which something suggests that the device switches another node.
pub(crate) struct Ownership<'a> {
    doubtful: BTreeSet<(&'a str, &'a str)>,
}

impl<'a> Ownership<'a> {
    /// Collects the doubts. They arise from the settings of one device, from several BMCs of one node, and
    /// from an outlet that is switched for two nodes.
    pub(crate) fn new(plans: &'a [NodePlan<'a>]) -> Self {
        let mut doubtful = BTreeSet::new();
        let mut users = BTreeMap::<_, Vec<OutletUser<'a>>>::new();
        let in_levels: BTreeSet<_> =
            plans.iter().flat_map(|plan| &plan.levels).flat_map(|level| &level.devices).collect();
        for plan in plans {
            for device in plan.known_devices() {
                let is_used = plan.is_used(device.id());
                for outlet in device.outlets() {
                    users.entry(outlet).or_default().push(OutletUser {
                        node: plan.name,
                        device: device.id(),
                        is_used,
                    });
                }
                // A device of one machine that only the levels of other nodes name is probably theirs.
                let serves_another = device.reach == DeviceReach::Fixed
                    && !plan.has_in_levels(device.id())
                    && in_levels.contains(&device.resource.id);
                // The second entry of a node in a map may be a mistyped one for a node that the map lacks.
                let is_repeated = device.mapped_plugs(plan.name).len() > 1
                    && plans.iter().any(|peer| peer.candidate(device.id()).is_none());
                if serves_another || is_repeated || device.named_node.is_some_and(|node| node != plan.name) {
                    doubtful.insert((plan.name, device.id()));
                }
            }
            let rivals = plan.rival_bmcs().into_iter().filter(|bmc| !plan.has_in_levels(bmc.id()));
            doubtful.extend(rivals.map(|bmc| (plan.name, bmc.id())));
        }
        for users in users.values() {
            // A device that is in no route casts no doubt on one that is.
            for user in users {
                if users.iter().any(|rival| rival.node != user.node && (rival.is_used || !user.is_used)) {
                    doubtful.insert((user.node, user.device));
                }
            }
        }
        Self { doubtful }
    }

    /// Returns whether a device may switch the wrong machine for any of its nodes.
    pub(crate) fn is_doubtful(&self, id: &str) -> bool {
        self.doubtful.iter().any(|(_, device)| *device == id)
    }

    /// Returns a device if the node's levels have it already, or if it is for this node beyond doubt.
    pub(crate) fn own(&self, plan: &NodePlan<'_>, id: &str) -> Option<OwnDevice> {
        let is_certain =
            plan.candidate(id).is_some_and(|candidate| candidate.evidence != TargetEvidence::Assumed)
                && !self.doubtful.contains(&(plan.name, id));
        (is_certain || plan.has_in_levels(id)).then(|| OwnDevice(id.to_owned()))
    }

    /// Returns the devices if all of them are the node's [`own`](Self::own).
    pub(crate) fn own_route(&self, plan: &NodePlan<'_>, ids: &[impl AsRef<str>]) -> Option<Vec<OwnDevice>> {
        ids.iter().map(|id| self.own(plan, id.as_ref())).collect()
    }

    /// Returns the routes that a fix may keep: those whose devices all exist, and are the node's own.
    pub(crate) fn own_routes(&self, plan: &NodePlan<'_>) -> Vec<Vec<OwnDevice>> {
        plan.whole_routes().filter_map(|ids| self.own_route(plan, ids)).collect()
    }
}
