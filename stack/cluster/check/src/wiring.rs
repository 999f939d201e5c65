//! Says which outlet powers which node, as far as a configuration shows it, for a caller that builds the cluster.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use fencelab_cib::Element;
use fencelab_cib::hardware::HardwareKind;
use fencelab_fenced::cib::{DevicePlacement, FenceResource};
use jiff::Zoned;

use crate::agents::DescribedAgent;
use crate::check::{CheckError, check_configuration};
use crate::rules::RuleContext;
use crate::sbd::SbdSetup;
use crate::setup::{DeviceCandidate, DeviceReach, HardwareUnit, TargetEvidence};
use crate::{CheckInput, CheckReport};

/// The nodes and devices of a cluster. It holds secrets, so it cannot be printed.
#[derive(Default)]
pub struct ClusterWiring {
    /// The CIB. If it was made from a text, it lacks most ids.
    pub cib: Element,
    /// The text of corosync.conf.
    pub corosync: Option<String>,
    /// The nodes that run corosync.
    pub members: Vec<String>,
    /// The devices that may fence one of them.
    pub devices: Vec<WiredDevice>,
    /// Whether SBD can reset a node.
    pub uses_sbd: bool,
    /// Sentences about what the input lacks.
    pub gaps: Vec<String>,
}

/// A fence device with its outlets.
#[derive(Clone)]
pub struct WiredDevice {
    /// The id of the resource.
    pub id: String,
    /// The name of its agent.
    pub agent: String,
    /// The kind of its hardware.
    pub hardware: HardwareKind,
    /// The metadata of its agent.
    pub metadata: String,
    /// All its options, or `None` if they depend on rules.
    pub options: Option<BTreeMap<String, String>>,
    /// What it switches for any node.
    pub outlets: Vec<WiredOutlet>,
}

/// Something that a device switches.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct WiredOutlet {
    /// The number of the piece of hardware. Several devices can have the same.
    pub unit: usize,
    /// Its host, which may have a port.
    pub address: Option<String>,
    /// The plug, unless the hardware controls only one machine.
    pub plug: Option<String>,
    /// The node that it powers. If the configuration uses it for several, this is the most likely one.
    pub node: Option<String>,
}

/// The use of an outlet for a node.
struct OutletClaim<'a> {
    node: &'a str,
    candidate: &'a DeviceCandidate<'a>,
    unit: usize,
    plug: Option<&'a str>,
}

impl<'a> OutletClaim<'a> {
    fn outlet(&self) -> (usize, Option<&'a str>) {
        // Agents read 01 as 1.
        let is_number = |plug: &&str| plug.parse::<u32>().is_ok();
        (self.unit, self.plug.filter(is_number).map(|plug| plug.trim_start_matches('0')).or(self.plug))
    }

    /// Returns the signs that the outlet is the node's own, from the strongest.
    fn strength(&self) -> [bool; 4] {
        let candidate = self.candidate;
        [
            candidate.named_node == Some(self.node),
            candidate.evidence != TargetEvidence::Assumed,
            candidate.id().ends_with(self.node),
            !candidate.runs_on_target,
        ]
    }

    fn is_bmc(&self) -> bool {
        self.candidate.hardware == HardwareKind::Bmc && self.candidate.reach == DeviceReach::Fixed
    }
}

/// Checks a configuration without a rehearsal, and returns its wiring with the result.
///
/// # Errors
/// As for [`check()`](crate::check()).
pub fn read_wiring(
    input: CheckInput,
    find_agent: &dyn Fn(&str) -> Option<DescribedAgent>,
    now: &Zoned,
) -> Result<(ClusterWiring, CheckReport), CheckError> {
    let mut wiring = ClusterWiring {
        corosync: input.corosync.clone(),
        gaps: input.gaps.findings().into_iter().map(|finding| finding.reason).collect(),
        ..ClusterWiring::default()
    };
    if input.gaps.skips_placement {
        wiring.gaps.push(
            "A negative colocation, or a command that moves or regroups services, was skipped.".to_owned(),
        );
    }
    let report = check_configuration(input, find_agent, None, None, now, &mut |context, sbd| {
        wiring.add(context, sbd)
    })?;
    Ok((wiring, report))
}

impl ClusterWiring {
    fn add(&mut self, context: &RuleContext<'_>, sbd: &SbdSetup) {
        let setup = context.setup;
        self.cib = context.root.clone();
        self.members = setup.members().map(str::to_owned).collect();
        self.uses_sbd = sbd.watchdog_wait(&setup.cib).is_some()
            || sbd.disks().is_some_and(|disks| !disks.is_empty())
            || setup.cib.options.flag("have-watchdog", false).unwrap_or(true);

        let claims = list_claims(context);
        let owners = choose_owners(&claims);
        for resource in &setup.cib.devices {
            let own = Vec::from_iter(claims.iter().filter(|claim| claim.candidate.id() == resource.id));
            let mut outlets = Vec::new();
            for claim in &own {
                let outlet = WiredOutlet {
                    unit: claim.unit,
                    address: claim.candidate.address.map(str::to_owned),
                    plug: claim.plug.map(str::to_owned),
                    node: owners.get(&claim.outlet()).map(|owner| owner.node.to_owned()),
                };
                if !outlets.contains(&outlet) {
                    outlets.push(outlet);
                }
            }

            let options = plain_options(resource);
            if outlets.is_empty() && options.is_some() {
                continue;
            }
            let agent = resource.agent.clone().unwrap_or_default();
            self.devices.push(WiredDevice {
                id: resource.id.clone(),
                hardware: HardwareKind::from_agent(&agent),
                metadata: setup.metadata_text(&agent).to_owned(),
                agent,
                options,
                outlets,
            });
        }
    }
}

/// Returns the options of a device if they can be read, and are the same on all nodes.
fn plain_options(resource: &FenceResource) -> Option<BTreeMap<String, String>> {
    let device = resource.device.as_ref().ok()?;
    let differs = |placement: &DevicePlacement| match placement {
        DevicePlacement::Allowed(placed) => placed.parameters != device.parameters,
        _ => false,
    };
    resource.options.all().ok().filter(|_| !resource.placements.values().any(differs))
}

fn list_claims<'a>(context: &RuleContext<'a>) -> Vec<OutletClaim<'a>> {
    let mut units: Vec<HardwareUnit<'_>> = Vec::new();
    let mut claims = Vec::new();
    for plan in context.plans.iter().filter(|plan| context.setup.members().any(|member| member == plan.name))
    {
        for candidate in &plan.candidates {
            let unit = units.iter().position(|unit| *unit == candidate.unit()).unwrap_or_else(|| {
                units.push(candidate.unit());
                units.len() - 1
            });
            let mut plugs = Vec::from_iter(candidate.plugs().into_iter().map(Some));
            if plugs.is_empty() {
                plugs.push(None);
            }
            claims.extend(plugs.into_iter().map(|plug| OutletClaim {
                node: plan.name,
                candidate,
                unit,
                plug,
            }));
        }
    }
    claims
}

/// Gives each outlet to one node. A server has only one BMC.
fn choose_owners<'a, 'c>(
    claims: &'c [OutletClaim<'a>],
) -> BTreeMap<(usize, Option<&'a str>), &'c OutletClaim<'a>> {
    let mut ranked = Vec::from_iter(claims);
    ranked.sort_by_key(|claim| Reverse(claim.strength()));

    let mut owners = BTreeMap::<_, &OutletClaim<'_>>::new();
    for claim in ranked {
        let has_other_bmc = owners.values().any(|other| {
            other.node == claim.node && other.is_bmc() && other.candidate.address != claim.candidate.address
        });
        if !(claim.is_bmc() && has_other_bmc) {
            owners.entry(claim.outlet()).or_insert(claim);
        }
    }
    owners
}
