//! Makes slips in correct configurations, and applies the plan that the check advises.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_check::{
    CheckFinding, CheckInput, CheckReport, FindingKind, RouteDevice, Severity, known_agent,
};
use fencelab_cib::Element;
use proptest::prelude::*;
use proptest::sample::Index;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};

use crate::common::{check, edit_example, without_labels};
use crate::guides::{GUIDES, edit_guide};
use crate::slips::{options, slips};
use crate::{pcs, sbd};

/// The number of plans after which the advice is taken to go round in a circle. A further plan is needed only where
/// a fix depends on the value of a placeholder.
const ROUNDS_MAX: usize = 3;

/// Checks a CIB with the other files of a cluster in the short form of [`sbd::input`].
fn run_check(cib: &Element, cluster: &str) -> CheckReport {
    let input = CheckInput { cib: Some(cib.clone()), is_of_this_node: true, ..sbd::input(cluster) };
    check(input, &known_agent, &jiff::ZonedDateTime::default()).unwrap()
}

/// An administrator who knows the true wiring, which is that of the configuration before the slips.
struct Administrator {
    cib: Element,
    report: CheckReport,
    owners: BTreeMap<String, String>,
    /// The last number that was used for new hardware.
    spare: u32,
}

/// Returns each node with each device that another node can run for it.
fn uses(report: &CheckReport) -> impl Iterator<Item = (&str, &RouteDevice)> {
    let devices = report.nodes.iter().flat_map(|node| {
        node.routes.iter().flat_map(|route| &route.devices).map(|device| (node.name.as_str(), device))
    });
    devices.filter(|(_, device)| !device.from.is_empty())
}

fn outlets(device: &RouteDevice) -> impl Iterator<Item = String> {
    let plugs = device.plug.as_deref().unwrap_or_default().split(',');
    plugs.map(|plug| format!("{:?} {plug}", device.address.as_ref().or(device.agent.as_ref())))
}

impl Administrator {
    fn new(cib: Element, cluster: &str) -> Self {
        let report = run_check(&cib, cluster);
        let owners =
            uses(&report).flat_map(|(node, it)| outlets(it).map(move |outlet| (outlet, node.to_owned())));
        Self { owners: owners.collect(), cib, report, spare: 200 }
    }

    /// Returns the nodes that can be switched through the plug of another node, each with that plug.
    fn crossings(&self, report: &CheckReport) -> BTreeSet<(String, String)> {
        let all =
            uses(report).flat_map(|(node, it)| outlets(it).map(move |outlet| (node.to_owned(), outlet)));
        all.filter(|(node, outlet)| self.owners.get(outlet).is_some_and(|owner| owner != node)).collect()
    }

    /// Returns the true value of an option. Without a device, it is that of any device.
    fn value(&self, device: Option<&str>, name: &str) -> Option<String> {
        let devices =
            self.cib.all("primitive").into_iter().filter(|it| device.is_none_or(|id| it.get("id") == id));
        devices.flat_map(options).find(|it| it.0 == name).map(|it| it.1.to_owned())
    }

    /// Replaces the placeholders in an option, and leaves the rest as the fix has it.
    fn fill(&mut self, device: &str, name: &str, value: &str) -> String {
        let users: Vec<_> = uses(&self.report).filter(|(_, it)| it.id == device).collect();
        let mut absent = users.iter().map(|(node, _)| *node).filter(|node| !value.contains(node));
        let value = match value.split("NODE").collect::<Vec<_>>()[..] {
            ["", ""] => Vec::from_iter(absent).join(","),
            [first, ref rest @ ..] => {
                rest.iter().fold(first.to_owned(), |all, part| all + absent.next().unwrap_or("nobody") + part)
            }
            [] => unreachable!(),
        };
        let mut filled = Vec::new();
        for entry in value.split(';') {
            self.spare += 1;
            let spare = self.spare.to_string();
            filled.push(match (entry, entry.strip_suffix("PLUG").or(entry.strip_suffix("KEY"))) {
                ("PLUG" | "ADDRESS" | "DISK", _) => self.value(Some(device), name).unwrap_or(spare),
                ("VALUE" | "SCRIPT", _) => {
                    self.value(Some(device), name).or(self.value(None, name)).unwrap_or(spare)
                }
                (_, Some(start)) => {
                    let user = users.iter().find(|(node, _)| *node == &start[..start.len() - 1]);
                    format!("{start}{}", user.and_then(|(_, it)| it.plug.clone()).unwrap_or(spare))
                }
                _ => entry.to_owned(),
            });
        }
        filled.join(";")
    }

    fn follow(&mut self, cib: &Element, commands: &[String]) -> Element {
        let mut cib = cib.clone();
        for command in commands {
            let mut words = pcs::words(&without_labels(command));
            let device = words[3].clone();
            for word in &mut words {
                if let Some((name, value)) = word.split_once('=') {
                    *word = format!("{name}={}", self.fill(&device, name, value));
                }
            }
            pcs::apply(&mut cib, &words);
        }
        cib
    }
}

/// Makes slips in one of the correct configurations, and follows the advice.
fn check_slips(base: usize, choices: &[Index]) -> Result<(), String> {
    let (mut cib, cluster, name) = match (GUIDES.get(base), base.checked_sub(GUIDES.len() + 1)) {
        (Some((name, ..)), _) => (edit_guide(name, ""), "", *name),
        (None, None) => (edit_example(""), "", "example"),
        (None, Some(at)) => (sbd::input(sbd::GUIDES[at]).cib.unwrap(), sbd::GUIDES[at], sbd::GUIDES[at]),
    };
    let administrator = Administrator::new(cib.clone(), cluster);
    let mut story = format!("{name}\n");
    for choice in choices {
        for command in choice.get(&slips(&cib)).clone() {
            pcs::apply(&mut cib, &pcs::words(&command));
            story += &format!("slip: {command}\n");
        }
    }
    check_fixes(administrator, cib, cluster, choices.len(), story)
}

/// Applies the plan, and checks again until there is none.
fn check_fixes(
    mut administrator: Administrator,
    mut cib: Element,
    cluster: &str,
    slips: usize,
    mut story: String,
) -> Result<(), String> {
    let mut report = run_check(&cib, cluster);
    for _ in 0..=ROUNDS_MAX {
        let of_notes =
            report.findings.iter().filter(|it| it.severity == Severity::Note).flat_map(|it| &it.fix.pcs);
        let commands = Vec::from_iter(report.plan.commands.pcs.iter().chain(of_notes).cloned());
        if commands.is_empty() {
            // What is wrong with sbd may have to be fixed in its own files.
            // Without corosync.conf, nothing shows that one of two nodes keeps quorum, so the user has to decide.
            let is_left_to_user = |it: &CheckFinding| {
                it.kind == FindingKind::FenceLoop
                    && report.plan.decisions.iter().any(|it| it.contains("corosync.conf"))
            };
            let is_open =
                report.findings.iter().any(|it| it.severity <= Severity::Warning && !is_left_to_user(it))
                    && !cib.to_string().contains("watchdog");
            return if is_open { Err(format!("no finding has a fix\n{story}{report}")) } else { Ok(()) };
        }

        let fixed = administrator.follow(&cib, &commands);
        let after = run_check(&fixed, cluster);
        let failure = |what| format!("{what}\n{story}{commands:#?}\nbefore:\n{report}\nafter:\n{after}");
        if !administrator.crossings(&after).is_subset(&administrator.crossings(&report)) {
            return Err(failure("the plan gives a node the plug of another"));
        }
        // After several slips, one finding can have several causes.
        let mut claimed = report.findings.iter().filter(|it| it.planned || !it.fix.pcs.is_empty());
        if slips == 1 && claimed.any(|finding| after.findings.iter().any(|it| it.reason == finding.reason)) {
            return Err(failure("a finding stays"));
        }
        story += &format!("fix: {}\n", commands.join("\nfix: "));
        (cib, report) = (fixed, after);
    }
    Err(format!("the fixes do not end\n{story}{report}"))
}

/// `PROPTEST_CASES` sets another number of cases.
#[test]
fn each_fix_removes_its_finding_and_gives_no_node_the_plug_of_another() {
    let cases = std::env::var("PROPTEST_CASES").map_or(150, |it| it.parse().unwrap());
    let config = Config { cases, failure_persistence: None, max_shrink_iters: 0, ..Config::default() };
    let mut runner = TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    let cases = (0..=GUIDES.len() + sbd::GUIDES.len(), prop::collection::vec(any::<Index>(), 1..=2));
    let result =
        runner.run(&cases, |(base, choices)| check_slips(base, &choices).map_err(TestCaseError::fail));
    result.unwrap_or_else(|error| panic!("{error}"));
}

#[test]
fn the_fixes_for_sbd_and_reservations_remove_their_findings() {
    let failures = sbd::MISTAKES.iter().filter_map(|(guide, right, mistake, _)| {
        let administrator = Administrator::new(sbd::input(guide).cib.unwrap(), guide);
        let cluster = guide.replace(right, mistake);
        check_fixes(administrator, sbd::input(&cluster).cib.unwrap(), &cluster, 1, format!("{cluster}\n"))
            .err()
    });
    let failures = Vec::from_iter(failures);
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
