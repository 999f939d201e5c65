//! Mistakes that the tests plant in the example configuration of the manual.

use fencelab_check::{
    CheckError, CheckInput, CheckPeers, CheckReport, ClusterScheduler, ClusterWiring, DescribedAgent,
    Disturbance, FindingKind, LossForecast, Severity, check_with, known_agent,
};
use fencelab_cib::{Element, xpath};
use proptest::prelude::Rng;
use proptest::test_runner::{RngAlgorithm, TestRng};

pub(crate) const EXAMPLE: &str = include_str!("../../../../docs/examples/cib.xml");

/// Edits for [`edit_example`], and the kinds of all findings that they cause, except for notes.
pub(crate) const MISTAKES: &[(&str, &str)] = &[
    ("stonith-enabled value=false", "fencing-disabled"),
    ("nodes + <node id='3' uname='n3'/>", "unfenceable-node"),
    ("nodes + <node id='r' uname='r' type='remote'/>", "unfenceable-node"),
    ("bmc2 type=fence_kdump | bmc2-ip - | bmc2-username - | bmc2-password - | n2-2 -", "unfenceable-node"),
    ("pdu-a-hosts value=n1:1;n2.example.org:2", "unknown-node broken-level"),
    ("pdu-a-hosts value=1:n1;2:n2", "unknown-node broken-level"),
    ("pdu-a-hosts value=n1:1;n2:2;gone:3", "unknown-node"),
    ("bmc2-hosts value=node2", "unknown-node broken-level"),
    ("bmc1-delay value=m1:15s", "unknown-node fence-race"),
    ("n2-2 target=N2.example.org", "unknown-node single-failure"),
    (
        "fencing-topology + <fencing-level id='l' target-pattern='^db' index='1' devices='bmc1'/>",
        "unknown-node",
    ),
    (
        "n1-1 devices=bcm1 | bmc1-delay - | bmc2-options + <nvpair id='d' name='delay' value='9'/>",
        "broken-level single-failure",
    ),
    ("pdu-a-hosts value=n1:1;n2:01", "shared-plug"),
    ("bmc2-ip value=192.0.2.101", "shared-plug"),
    ("pdu-a-options + <nvpair id='p' name='port' value='1'/>", "shared-plug"),
    (
        "bmc2-hosts - | bmc2-not-on-n2 - | n1-1 devices=bmc2 | bmc2-options + <nvpair id='d' name='pcmk_delay_max' value='9'/>",
        "shared-plug",
    ),
    ("n2-2 devices=pdu-a", "split-feeds"),
    (
        "n2-2 devices=pdu-a | fencing-topology + <fencing-level id='l' target='n2' index='3' devices='pdu-b'/>",
        "split-feeds",
    ),
    ("n2-1 - | n2-2 -", "split-feeds"),
    ("pdu-a-options + <nvpair id='a' name='pcmk_off_action' value='reboot'/>", "split-feeds"),
    ("pdu-a-hosts value=n1:1;n1:5;n2:2", "split-feeds"),
    ("bmc2-options + <nvpair id='a' name='pcmk_reboot_action' value='poweroff'/>", "invalid-value"),
    ("bmc2-options + <nvpair id='a' name='pcmk_reboot_action' value='Validate-All'/>", "lying-option"),
    ("pdu-b-options + <nvpair id='a' name='pcmk_off_action' value='on'/>", "lying-option"),
    ("bmc2-not-on-n2 node=n1", "victim-only"),
    ("bmc2-not-on-n2 node=n1 | n2-2 -", "unfenceable-node victim-only"),
    (
        "bmc2 + <meta_attributes id='m'><nvpair id='t' name='target-role' value='Stopped'/></meta_attributes>",
        "unusable-device",
    ),
    (
        "cib-bootstrap-options + <nvpair id='s' name='symmetric-cluster' value='false'/>",
        "unfenceable-node unusable-device",
    ),
    ("bmc2-username -", "missing-option"),
    ("bmc2 type=fence_ipmilan | bmc2-ip -", "missing-option"),
    ("bmc2 type=fence_ipmilan | bmc2-options + <nvpair id='m' name='method' value='cycle'/>", "lying-option"),
    (
        "pdu-a type=fence_bladecenter | pdu-a-options + <nvpair id='m' name='missing_as_off' value='false'/>",
        "lying-option",
    ),
    ("pdu-a type=fence_apc_snmp | pdu-a-hosts value=n1:1;n2:2,3", "lying-option"),
    ("bmc2-options + <nvpair id='a' name='pcmk_reboot_action' value='status'/>", "lying-option"),
    ("bmc2 type=fence_dummy | bmc2-ip - | bmc2-username - | bmc2-password -", "idle-agent"),
    ("bmc2 type=fence_xvm | bmc2-ip name=domain | bmc2-username - | bmc2-password -", "invalid-option"),
    ("n2-2 -", "single-failure"),
    ("n2-1 -", "single-failure"),
    ("bmc1-delay -", "fence-race"),
    ("bmc2-options + <nvpair id='d' name='delay' value='15'/>", "fence-race"),
    (
        "stonith-timeout value=20s | bmc2-options + <nvpair id='d' name='disable_timeout' value='false'/>",
        "short-timeout",
    ),
    (
        "bmc2-options + <nvpair id='t' name='power_timeout' value='90'/> | bmc2-options + <nvpair id='d' name='disable_timeout' value='0'/>",
        "short-timeout",
    ),
    ("bmc2-options + <nvpair id='t' name='delay' value='90'/>", "short-timeout"),
    (
        "pdu-b-options + <nvpair id='t' name='pcmk_off_timeout' value='5s'/> | pdu-b-options + <nvpair id='w' name='power_wait' value='9'/>",
        "short-timeout",
    ),
    ("bmc2-options + <nvpair id='o' name='colour' value='red'/>", "unknown-option"),
    ("bmc2-options + <nvpair id='o' name='pcmk_rebot_timeout' value='90'/>", "unknown-option"),
    ("pdu-a-hosts value=n1:1,n2:2", "invalid-option"),
];

/// Returns the example with edits, which `|` separates: `ID -` removes an element, `ID + XML` adds a child, and `ID NAME=VALUE` sets an
/// attribute. The name of a section stands for its id.
pub(crate) fn edit_example(edits: &str) -> Element {
    let mut cib = Element::parse(EXAMPLE).unwrap();
    for edit in edits.split(" | ").filter(|edit| !edit.is_empty()) {
        let (id, change) = edit.split_once(' ').unwrap();
        let mut place = xpath::select(&cib, &format!("//*[@id='{id}' or name()='{id}']")).unwrap().remove(0);
        if change == "-" {
            let at = place.pop().unwrap();
            cib.at_mut(&place).children.remove(at);
        } else if let Some(child) = change.strip_prefix("+ ") {
            cib.at_mut(&place).children.push(Element::parse(child).unwrap());
        } else {
            let (name, value) = change.split_once('=').unwrap();
            cib.at_mut(&place).set(name, value);
        }
    }
    cib
}

/// Returns the edits of pairs of mistakes. The same pairs come each time, and no pair edits one element twice.
pub(crate) fn seeded_pairs(count: usize) -> Vec<String> {
    let places = |edits: &'static str| edits.split(" | ").filter_map(|edit| edit.split([' ', '-']).next());
    let mut random = TestRng::deterministic_rng(RngAlgorithm::ChaCha);
    let mut pairs = Vec::new();
    while pairs.len() < count {
        let [first, second] = [(); 2].map(|()| MISTAKES[random.next_u32() as usize % MISTAKES.len()].0);
        if places(first).all(|place| places(second).all(|other| other != place)) {
            // Both may add an element with the same short id.
            pairs.push(format!(
                "{first} | {}",
                second.replace(" id='", " id='second-").replace("id='second-r'", "id='r'")
            ));
        }
    }
    pairs
}

/// Fills in the placeholders of a plan for the example, as its administrator would. Each plug and address is new.
pub(crate) fn fill_placeholders(commands: &[String]) -> Vec<String> {
    let mut number = 10;
    let mut filled = Vec::new();
    for command in commands {
        let node = if command.contains("bmc1") { "n1" } else { "n2" };
        let mut command = without_labels(command).replace("VALUE", "90").replace("NODE", node);
        while command.contains("PLUG") || command.contains("ADDRESS") {
            number += 1;
            command = command.replacen("PLUG", &number.to_string(), 1).replacen(
                "ADDRESS",
                &format!("192.0.2.{number}"),
                1,
            );
        }
        filled.push(command);
    }
    filled
}

/// Returns a command with only the first word of each placeholder, such as `PLUG` for `<PLUG1 for=n3>`.
pub(crate) fn without_labels(command: &str) -> String {
    regex::regex!(r"<([A-Z]+)\d+ for=[^>]+>").replace_all(command, "$1").into_owned()
}

/// A scheduler that never has anything to do. The tests of the program ask the real one.
struct IdleScheduler;

impl ClusterScheduler for IdleScheduler {
    fn predict_losses(&self, _: &ClusterWiring, _: &CheckReport) -> Result<LossForecast, String> {
        Ok(LossForecast::default())
    }

    fn settle(&self, wiring: &ClusterWiring, _: &CheckReport) -> Result<Element, String> {
        Ok(wiring.cib.clone())
    }

    fn pending_disturbances(&self, _: &ClusterWiring, _: &CheckReport) -> Result<Vec<Disturbance>, String> {
        Ok(Vec::new())
    }

    fn next_disturbances(&self, _: &Element) -> Result<Vec<Disturbance>, String> {
        Ok(Vec::new())
    }
}

/// Checks a cluster whose scheduler objects to nothing.
pub(crate) fn check(
    input: CheckInput,
    find_agent: &dyn Fn(&str) -> Option<DescribedAgent>,
    now: &jiff::ZonedDateTime,
) -> Result<CheckReport, CheckError> {
    check_with(
        input,
        find_agent,
        CheckPeers { scheduler: Some(&IdleScheduler), ..CheckPeers::default() },
        now,
    )
}

/// Checks a CIB as on one of its own nodes.
pub(crate) fn run_check(cib: Element, corosync: Option<&str>) -> CheckReport {
    let input = CheckInput {
        cib: Some(cib),
        corosync: corosync.map(str::to_owned),
        is_of_this_node: true,
        ..CheckInput::default()
    };
    check(input, &known_agent, &jiff::Timestamp::UNIX_EPOCH.to_zoned_datetime(jiff::tz::TimeZone::UTC))
        .unwrap()
}

/// Returns the kinds of the findings, except for notes.
pub(crate) fn kinds(report: &CheckReport) -> String {
    let is_found = |kind: &&FindingKind| {
        report.findings.iter().any(|finding| finding.kind == **kind && finding.severity != Severity::Note)
    };
    FindingKind::ALL.iter().filter(is_found).map(|kind| kind.name()).collect::<Vec<_>>().join(" ")
}
