//! The data that the rules examine, and the list of all rules.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_cib::Element;
use fencelab_quorum::conf::ConfSection;
use fencelab_quorum::rules::QuorumRules;

use super::{
    NodeNames, addresses, cluster_options, coverage, crossed, drbd, exclusive, known_bugs, names, options,
    placeholders, plugs, quorum, race, recommended, redundancy, reservations, sbd, status, unknowns,
    versions, watchdog,
};
use crate::CheckFinding;
use crate::ownership::Ownership;
use crate::plan::NodePlan;
use crate::setup::ClusterSetup;
use crate::simulation::FencingSimulator;

/// Everything that a rule can examine: the configuration, the plan of each node, and the quorum rules.
pub(crate) struct RuleContext<'a> {
    pub(crate) root: &'a Element,
    pub(crate) setup: &'a ClusterSetup,
    pub(crate) simulation: &'a FencingSimulator<'a>,
    pub(crate) plans: &'a [NodePlan<'a>],
    pub(crate) ownership: Ownership<'a>,
    pub(crate) corosync: Option<&'a ConfSection>,
    pub(crate) quorum: Option<&'a QuorumRules>,
    /// The reason why the quorum rules of a corosync.conf could not be read.
    pub(crate) quorum_error: Option<String>,
    /// Whether the metadata is that of the agents on a node of the cluster.
    pub(crate) has_own_agents: bool,
    /// Whether the other members keep quorum after the loss of each member. It is empty without corosync.conf.
    pub(crate) keeps_quorum: BTreeMap<&'a str, bool>,
    pub(crate) names: NodeNames<'a>,
}

const RULES: &[fn(&RuleContext<'_>) -> Vec<CheckFinding>] = &[
    coverage::disabled_fencing,
    coverage::unfenceable_nodes,
    coverage::misplaced_devices,
    coverage::broken_levels,
    names::unknown_in_devices,
    names::unknown_in_levels,
    plugs::shared_plugs,
    crossed::crossed_names,
    addresses::unusable,
    placeholders::unfilled,
    plugs::split_feeds,
    plugs::cycled_feeds,
    plugs::repeated_nodes,
    plugs::overridden_maps,
    redundancy::single_failures,
    redundancy::shared_power,
    quorum::lost_quorum,
    drbd::unbound_mounts,
    race::two_nodes,
    race::fence_loop,
    race::ignored_delay_maps,
    options::against_metadata,
    options::weak_privileges,
    options::misplaced_systems,
    options::wrong_orders,
    options::idle_routes,
    options::short_timeouts,
    known_bugs::unsafe_agents,
    options::old_protocols,
    unknowns::unreadable_parts,
    unknowns::asked_devices,
    unknowns::cluster,
    versions::too_new,
    versions::renamed_options,
    versions::fixed_ports,
    cluster_options::split_brain,
    cluster_options::unknown_names,
    exclusive::active_twice,
    status::failed_devices,
    status::unclean_nodes,
    sbd::daemon,
    sbd::other_disks,
    sbd::headers,
    sbd::short_timeouts,
    sbd::missing_files,
    watchdog::ignored_devices,
    watchdog::timeouts,
    watchdog::with_disks,
    watchdog::two_nodes,
    watchdog::quorum_device,
    reservations::unfencing,
    reservations::multipath_options,
    reservations::running_nodes,
    recommended::for_sbd,
    recommended::for_priorities,
    recommended::for_sap,
];

/// Applies all rules, and returns their findings without duplicates, the most severe first.
pub(crate) fn findings(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut findings: Vec<_> = RULES.iter().flat_map(|rule| rule(context)).collect();
    let mut seen = BTreeSet::new();
    findings.retain(|finding| seen.insert(finding.reason.clone()));
    findings.sort_by_key(|finding| (finding.severity, finding.kind));
    findings
}

impl RuleContext<'_> {
    /// Returns an id like `wanted_id` that is valid, and that no device has.
    pub(super) fn new_id(&self, wanted_id: &str) -> String {
        let mut id = wanted_id.replace(|c: char| !c.is_ascii_alphanumeric() && !"-.".contains(c), "_");
        while self.setup.resource(&id).is_some() {
            id += "-new";
        }
        id
    }
}
