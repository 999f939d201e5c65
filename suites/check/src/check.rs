//! Runs a check: reads the configuration, simulates the fencing of each node, and applies the rules.

use std::cell::RefCell;
use std::collections::BTreeMap;

use fencelab_cib::Element;
use fencelab_fenced::cib::{FencingCib, NodeKind};
use fencelab_fenced::{ConfigError, PacemakerRelease};
use fencelab_quorum::conf::ConfSection;
use fencelab_quorum::rules::QuorumRules;
use jiff::ZonedDateTime;

use crate::agents::DescribedAgent;
use crate::log;
use crate::ownership::Ownership;
use crate::probe::{Probe, ProbeHost};
use crate::rehearsal::{RehearsalReport, Rehearser};
use crate::repair::{Planner, Preview};
use crate::rules::{self, RuleContext};
use crate::sbd::SbdSetup;
use crate::scheduler::ClusterScheduler;
use crate::setup::ClusterSetup;
use crate::simulation::FencingSimulator;
use crate::taken_steps::TakenSteps;
use crate::{
    CheckInput, CheckReport, CheckVerdict, ClusterWiring, FindingKind, NodeReport, RepairPlan, detection,
    version,
};

/// The limits on the size of a cluster. The work grows with their product.
const MEMBERS_MAX: usize = 64;
const NODES_MAX: usize = 1024;
const DEVICES_MAX: usize = 1024;

/// An error that keeps a configuration from being checked.
#[derive(Debug, thiserror::Error)]
pub enum CheckError {
    /// The CIB has no configuration.
    #[error(transparent)]
    Cib(#[from] ConfigError),
    /// There is nothing to check.
    #[error("the input has neither a configuration nor a log")]
    NoInput,
    /// There are only logs, so no device is known.
    #[error("a probe needs the configuration, but the input has only logs; add the CIB")]
    NothingToProbe,
    /// corosync would refuse the syntax of its file.
    #[error("corosync.conf: {0}")]
    Corosync(String),
    /// The two files belong to different clusters.
    #[error("corosync.conf has none of the nodes of the CIB; use the file of the same cluster")]
    OtherCluster,
    /// The cluster is larger than the limits.
    #[error(
        "the cluster has more than {MEMBERS_MAX} cluster nodes, {NODES_MAX} nodes in all, or {DEVICES_MAX} fence devices"
    )]
    TooLarge,
}

/// The programs that a check may ask, besides its own rules.
#[derive(Clone, Copy, Default)]
pub struct CheckPeers<'a> {
    /// Plays the calls of the cluster's agents with emulated devices.
    pub rehearse: Option<&'a Rehearser<'a>>,
    /// Asks the real devices.
    pub probe: Option<&'a dyn ProbeHost>,
    /// Says what the loss of a node and the plan do to the services.
    pub scheduler: Option<&'a dyn ClusterScheduler>,
}

impl<'a> CheckPeers<'a> {
    fn scheduler(&self) -> Result<&'a dyn ClusterScheduler, String> {
        self.scheduler.ok_or_else(|| "Pacemaker's scheduler was not asked".to_owned())
    }
}

/// Checks a configuration, and explains the logs. `now` is the time for rules about dates.
///
/// # Errors
/// See [`CheckError`]. A part of the CIB that cannot be evaluated is a finding instead.
pub fn check(
    input: CheckInput,
    find_agent: &dyn Fn(&str) -> Option<DescribedAgent>,
    now: &ZonedDateTime,
) -> Result<CheckReport, CheckError> {
    check_with(input, find_agent, CheckPeers::default(), now)
}

/// Does the same as [`check`], and asks other programs too.
///
/// # Errors
/// As for [`check`].
pub fn check_with(
    mut input: CheckInput,
    find_agent: &dyn Fn(&str) -> Option<DescribedAgent>,
    peers: CheckPeers<'_>,
    now: &ZonedDateTime,
) -> Result<CheckReport, CheckError> {
    let logs = std::mem::take(&mut input.logs);
    let has_only_logs = input.cib.is_none() && !logs.is_empty();
    if has_only_logs && peers.probe.is_some() {
        return Err(CheckError::NothingToProbe);
    }
    let known =
        log::KnownSetup::new(input.cib.as_ref(), input.gaps.lists_all_nodes(), input.sbd_settings.as_ref());
    let explanation = log::explain(logs, input.cib.as_ref(), &known);
    let mut report = if has_only_logs {
        CheckReport { findings: input.gaps.findings(), ..CheckReport::without_configuration(input.remarks) }
    } else {
        let check = ConfigurationCheck::new(&input, find_agent, now)?;
        let (wiring, mut report) = check.examine_with_wiring(peers)?;
        check.add_plan(&mut report, &check.preview(peers, &wiring));
        let losses = peers.scheduler().and_then(|scheduler| scheduler.predict_losses(&wiring, &report));
        report.add_failover(losses, input.gaps.doubt_about_services());
        report
    };
    report.add_logs(explanation);
    Ok(report)
}

/// Checks a configuration, and returns its wiring with the result.
///
/// # Errors
/// As for [`check`].
pub fn read_wiring(
    input: CheckInput,
    find_agent: &dyn Fn(&str) -> Option<DescribedAgent>,
    peers: CheckPeers<'_>,
    now: &ZonedDateTime,
) -> Result<(ClusterWiring, CheckReport), CheckError> {
    let check = ConfigurationCheck::new(&input, find_agent, now)?;
    let (mut wiring, mut report) = check.examine_with_wiring(peers)?;

    let preview = check.preview(peers, &wiring);
    let mut race = wiring.race.clone();
    if let Some(race) = &mut race {
        let mut with_race = report.clone();
        if with_race.findings.iter().all(|finding| finding.kind != FindingKind::FenceRace) {
            with_race.findings.push(race.finding.clone());
        }
        check.add_plan(&mut with_race, &preview);
        race.plan = with_race.plan;
    }
    check.add_plan(&mut report, &preview);
    wiring.race = race;
    Ok((wiring, report))
}

/// The check of a configuration, which can be repeated on changed copies of its CIB.
pub(crate) struct ConfigurationCheck<'a> {
    input: &'a CheckInput,
    cib: &'a Element,
    find_agent: &'a dyn Fn(&str) -> Option<DescribedAgent>,
    /// The answers of `find_agent`, which runs a program.
    agents: RefCell<BTreeMap<String, Option<DescribedAgent>>>,
    now: &'a ZonedDateTime,
}

impl<'a> ConfigurationCheck<'a> {
    pub(crate) fn new(
        input: &'a CheckInput,
        find_agent: &'a dyn Fn(&str) -> Option<DescribedAgent>,
        now: &'a ZonedDateTime,
    ) -> Result<Self, CheckError> {
        let cib = input.cib.as_ref().ok_or(CheckError::NoInput)?;
        Ok(Self { input, cib, find_agent, agents: RefCell::default(), now })
    }

    fn agent(&self, name: &str) -> Option<DescribedAgent> {
        self.agents.borrow_mut().entry(name.to_owned()).or_insert_with(|| (self.find_agent)(name)).clone()
    }

    /// Returns the wiring of the cluster, and its report without a plan.
    pub(crate) fn examine_with_wiring(
        &self,
        peers: CheckPeers<'_>,
    ) -> Result<(ClusterWiring, CheckReport), CheckError> {
        let mut wiring = ClusterWiring::from_input(self.input);
        let mut inspect = |context: &RuleContext<'_>, sbd: &SbdSetup| wiring.add(context, sbd);
        let report = self.examine(self.cib.clone(), peers.rehearse, peers.probe, &mut inspect)?;
        Ok((wiring, report))
    }

    /// Returns the preview for plans. The scheduler cannot speak for services that the input leaves out.
    pub(crate) fn preview<'p>(&self, peers: CheckPeers<'p>, wiring: &'p ClusterWiring) -> Preview<'p> {
        Preview::new(self.input.gaps.doubt_about_services().map_or_else(|| peers.scheduler(), Err), wiring)
    }

    /// Merges the fixes of a report's findings into its plan.
    pub(crate) fn add_plan(&self, report: &mut CheckReport, preview: &Preview<'_>) {
        let planner = Planner {
            preview,
            cib: self.cib,
            find_agent: &|name| self.agent(name),
            recheck: &|cib| self.examine(cib, None, None, &mut |_, _| {}).ok(),
            accepted: &self.input.accepted,
        };
        planner.add_plan(report);
    }

    /// Returns the report for a CIB, without a plan. `inspect` is shown what the rules see.
    fn examine(
        &self,
        mut root: Element,
        rehearse: Option<&Rehearser<'_>>,
        probe: Option<&dyn ProbeHost>,
        inspect: &mut dyn FnMut(&RuleContext<'_>, &SbdSetup),
    ) -> Result<CheckReport, CheckError> {
        let CheckInput { corosync, gaps, sbd_settings, sbd_dump, remarks, .. } = self.input;
        let (mut remarks, now) = (remarks.clone(), self.now);
        let file = corosync.as_deref().map(ConfSection::parse).transpose();
        let file = file.map_err(|error| CheckError::Corosync(format!("{error:#}")))?;
        let (quorum, quorum_error) = match file.as_ref().map(QuorumRules::from_conf).transpose() {
            Ok(rules) => (rules, None),
            Err(error) => (None, Some(format!("{error:#}"))),
        };
        if let Some(rules) = &quorum {
            add_nodes(&mut root, rules)?;
        }

        let members = root.all("nodes").into_iter().flat_map(|nodes| nodes.named("node"));
        if members.filter(|node| node.get("type") != "remote").count() > MEMBERS_MAX {
            return Err(CheckError::TooLarge);
        }
        let mut cib = FencingCib::read(&root, now)?;
        mark_bundles(&root, &mut cib);
        if cib.nodes.len() > NODES_MAX || cib.devices.len() > DEVICES_MAX {
            return Err(CheckError::TooLarge);
        }

        // Simulate the fencing of each node, and apply the rules to the result.
        let setup = ClusterSetup::new(cib, &|name| self.agent(name));
        let sbd = SbdSetup::new(sbd_settings.clone(), sbd_dump.as_deref());
        let simulation = FencingSimulator::new(&setup, &sbd);
        let plans: Vec<_> = setup.cib.nodes.iter().map(|node| simulation.plan(node)).collect();
        let context = RuleContext {
            root: &root,
            setup: &setup,
            simulation: &simulation,
            plans: &plans,
            ownership: Ownership::new(&plans),
            corosync: file.as_ref(),
            quorum: quorum.as_ref(),
            quorum_error,
            has_own_agents: self.input.is_of_this_node,
            keeps_quorum: quorum.iter().flat_map(|it| rules::after_each_loss(it, &root, &setup)).collect(),
            names: rules::NodeNames::new(plans.iter().map(|plan| plan.name)),
        };
        inspect(&context, &sbd);
        remarks.push(version::remark(&setup.cib.options.version));
        remarks.extend(setup.remarks());
        let mut findings = rules::findings(&context);
        let is_pacemaker_3 = setup.cib.options.version.release >= PacemakerRelease(3, 0, 0);
        let mut rehearsal = match rehearse {
            Some(rehearse) => {
                RehearsalReport::new(&plans, simulation.timeout, is_pacemaker_3, &findings, rehearse)
            }
            None => RehearsalReport::default(),
        };
        findings.append(&mut rehearsal.findings);
        findings.sort_by_key(|finding| (finding.severity, finding.kind));
        let mut nodes: Vec<_> = plans.iter().map(|plan| rehearsal.node_report(plan)).collect();
        let probe = probe.map(|host| Probe::run(&context, host));
        let probe = probe.map(|probe| probe.apply(&context, &mut findings, &mut nodes));
        if setup.cib.options.no_quorum_policy() != Ok("ignore") {
            for node in &mut nodes {
                node.others_keep_quorum = context.keeps_quorum.get(node.name.as_str()).copied();
            }
        }
        gaps.apply(&setup.cib, &mut findings, &mut nodes);
        // The file that is made up from commands or a listing lacks the timeouts.
        if let Some(corosync) = file.as_ref().filter(|file| !file.sections("totem").is_empty()) {
            count_from_failure(&mut nodes, &setup, corosync);
        }
        if setup.cib.depends_on_time {
            remarks.push(format!("Rules about dates were evaluated for {}.", now.strftime("%F %R %:z")));
        }
        Ok(CheckReport {
            cluster: setup.cib.options.values.get("cluster-name").ok().flatten().map(str::to_owned),
            pacemaker: Some((&setup.cib.options.version).into()),
            verdict: CheckVerdict::from_findings(&findings),
            nodes,
            rehearsals: rehearsal.devices,
            probe,
            findings,
            plan: RepairPlan::default(),
            failover: None,
            taken: TakenSteps::default(),
            fencings: Vec::new(),
            remarks,
        })
    }
}

/// Adds the times from the failure to the members of the cluster. corosync does not watch remote nodes.
fn count_from_failure(nodes: &mut [NodeReport], setup: &ClusterSetup, corosync: &ConfSection) {
    let detection = detection::seconds(corosync, setup.members().count());
    let priority_delay = setup.cib.options.priority_fencing_delay().unwrap_or(0);
    for node in nodes.iter_mut().filter(|node| setup.members().any(|member| member == node.name)) {
        node.count_from_failure(detection, priority_delay.into());
    }
}

/// Marks the containers of bundles as guests. The CIB lists them as remote nodes.
fn mark_bundles(root: &Element, cib: &mut FencingCib) {
    let bundles = root.all("bundle");
    for node in cib.nodes.iter_mut().filter(|node| node.kind == NodeKind::Remote) {
        // The node of a replica is named `BUNDLE-NUMBER`.
        if let Some((id, number)) = node.name.rsplit_once('-')
            && number.parse::<u32>().is_ok()
            && bundles.iter().any(|bundle| bundle.get("id") == id)
        {
            node.kind = NodeKind::Guest;
        }
    }
}

/// Adds the nodes of corosync that have not joined yet, as Pacemaker will.
fn add_nodes(root: &mut Element, rules: &QuorumRules) -> Result<(), CheckError> {
    let known: Vec<_> = root.all("nodes").into_iter().flat_map(|nodes| nodes.named("node")).collect();
    let is_known = |(name, id): &(&String, &u32)| {
        known
            .iter()
            .any(|node| node.get("uname").eq_ignore_ascii_case(name) || node.get("id") == id.to_string())
    };
    let (old, new): (Vec<_>, Vec<_>) = rules.names.iter().partition(is_known);
    if old.is_empty() && !new.is_empty() && !known.is_empty() {
        return Err(CheckError::OtherCluster);
    }
    let new = new.into_iter().map(|(name, id)| Element::new("node").with("id", id).with("uname", name));
    if let Some(configuration) = root.children.iter_mut().find(|child| child.name == "configuration") {
        configuration.children.push(Element::new("nodes").with_children(new));
    }
    Ok(())
}
