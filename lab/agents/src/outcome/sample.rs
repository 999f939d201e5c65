//! Sample findings and reports for the tests of the modules that show them.

use std::time::Duration;

use fencelab_devices::Power;
use fencelab_suites::model::condition;
use fencelab_suites::model::finding::AgentOutput;
use fencelab_suites::model::timeline::PlugTimeline;
use fencelab_suites::report::DeviceNote;
use fencelab_suites::{
    Action, AgentCall, BreachClass, Condition, Finding, LoginKind, OptionMode, ReachGap, Report, ReportCell,
    ReportedState, SourceCoverage, SourcePlace, StatementCoverage, Suite, Symptom, UnreachedLine, Verdict,
};
use fencelab_transcript::{
    ActionMark, DeviceIdentity, LinkInfo, Side, Transcript, TranscriptEvent, TranscriptHeader,
};
use serde_json::json;

use super::RunOutcome;

/// Returns a false "off": the device and the agent reported plug 3 as off while it was on. Plug 1 is off, and
/// all others are on.
pub(crate) fn finding(plugs: usize) -> Finding {
    let initial = (1..=plugs).map(|plug| (plug.to_string(), if plug == 1 { Power::Off } else { Power::On }));
    let truth = PlugTimeline::new(initial);
    let at = Duration::from_millis;
    let plug = Some(String::from("3"));
    let object = "1.3.6.1.4.1.318.1.1.4.4.2.1.3.3";
    let ask = json!({"pdu": "get", "id": 7, "vars": [[object]]});
    let answer = json!({"pdu": "response", "id": 7, "vars": [[object, "integer", 2]]});
    let events = vec![
        TranscriptEvent::mark(at(0), 0, ActionMark::begin("off", plug.clone())),
        TranscriptEvent::say_object(at(1), 1, Side::Agent, "snmp", ask),
        TranscriptEvent::say_object(at(2), 1, Side::Device, "snmp", answer),
        TranscriptEvent::mark(at(9), 0, ActionMark::end("off", plug, Some(0))),
    ];
    let header =
        TranscriptHeader::new(DeviceIdentity::new("ACME", "PDU"), LinkInfo::new("snmp", "udp", Some(161)));
    Finding {
        confirmed: None,
        spoilt_confirmation: None,
        only_in_virtual_time: None,
        workaround: None,
        workaround_option: None,
        workaround_fails_to_fence: false,
        asleep: false,
        on_serial_line: false,
        promise: None,
        symptom: Some(Symptom::FalseOff),
        conditions: vec![Condition::Misled],
        triggers: vec![Condition::Misled],
        condition_sources: Vec::new(),
        cause_key: None,
        function: None,
        excuse: None,
        known: None,
        basis: None,
        place: None,
        repetition: None,
        id: String::from("0badcafe"),
        cause: String::from("C1"),
        suite: Suite::Properties,
        cases: Vec::new(),
        fault_unverified: false,
        by_name: false,
        call_details: fencelab_suites::CallDetails::default(),
        agent: String::from("/opt/fence_mine"),
        device: String::from("acme/pdu"),
        check: String::from("no-false-off"),
        action: Action::Off,
        plugs: vec![String::from("3")],
        power: String::from("on"),
        class: BreachClass::Lie,
        fault: String::from("stale(9s)"),
        fault_class: String::from("stale"),
        options: Vec::new(),
        shape: String::new(),
        impostor: None,
        mode: OptionMode::Stdin,
        service: false,
        login: LoginKind::Right,
        condition: String::from("where the device tells what is not so"),
        told: vec![ReportedState { at: at(2), plug: String::from("3"), power: Some(Power::Off) }],
        seed: 1,
        rate: (3, 3),
        evidence: String::from("off exit 0, but plug 3 was never off"),
        replay: String::from("fencelab test acme/pdu --agent /opt/fence_mine --fault 'stale(9s)'").into(),
        timeline: truth.describe(),
        truth: PlugTimeline { started: at(1), ended: at(10), ..truth },
        neighbour: None,
        call: AgentCall {
            command: vec![String::from("/opt/fence_mine")],
            stdin: ["action=off", "plug=3", "password=<password>"].map(String::from).to_vec(),
        },
        said: AgentOutput { exit: String::from("exit 0"), ..AgentOutput::default() },
        dialogue: Vec::new(),
        transcript: Some(Transcript { header, events }),
        expected: None,
    }
}

/// Returns that finding with other conditions.
pub(crate) fn finding_under(conditions: &[Condition]) -> Finding {
    Finding {
        condition: condition::describe(conditions),
        conditions: conditions.to_vec(),
        triggers: conditions.to_vec(),
        ..finding(8)
    }
}

/// Returns a cell that was run, with these findings.
pub(crate) fn cell(suite: Suite, check: &str, findings: Vec<Finding>) -> ReportCell {
    let mut cell = ReportCell::new("/opt/fence_mine", "acme/pdu", suite, check);
    cell.verdict = if findings.is_empty() { Verdict::Pass } else { Verdict::Fail };
    (cell.cases, cell.judged, cell.took, cell.findings) = (40, 40, Duration::from_secs(1), findings);
    cell
}

/// Returns a report that lists the sample's device.
pub(crate) fn report() -> Report {
    let note =
        DeviceNote { id: String::from("acme/pdu"), provenance: String::from("described"), hardware: None };
    Report {
        seed: 1,
        case_limit: Some(200),
        ended_by: Some(fencelab_suites::SearchEnd::Cases),
        devices: vec![note],
        ..Report::default()
    }
}

/// Returns the outcome of a run with one cell, whose findings are grouped by cause.
pub(crate) fn outcome(check: &str, findings: Vec<Finding>) -> RunOutcome {
    let mut report = Report { cells: vec![cell(Suite::Properties, check, findings)], ..report() };
    report.group_findings();
    RunOutcome {
        grave_troubles: Vec::new(),
        verb: "hunt",
        by: String::new(),
        shard: (1, 1),
        report,
        missing: Vec::new(),
        started: String::from("2026-12-19T00:00:00Z"),
        command: String::from("fencelab hunt"),
        allows_untested: false,
        is_beyond_baseline: false,
    }
}

/// The source of the sample's agent.
const SOURCE: [&str; 5] =
    ["def read_state(word):", "\tif word == \"<b>\":", "\t\treturn \"on\"", "\treturn \"off\"", "# The end."];

/// Returns the file of the sample's agent. The condition in line 2 was never true, and line 3, which was changed, never ran.
pub(crate) fn source() -> SourceCoverage {
    let statement = |line| StatementCoverage {
        line,
        function: (line > 1).then(|| String::from("read_state")),
        ran: line != 3,
        branches: if line == 2 { vec![false, true] } else { Vec::new() },
        changed: line == 3,
    };
    SourceCoverage {
        path: String::from("/opt/fence_mine"),
        library: false,
        agents: vec![String::from("/opt/fence_mine")],
        text: SOURCE.join("\n"),
        statements: (1..=4).map(statement).collect(),
    }
}

/// Returns line 4 of that file as the place of a finding.
pub(crate) fn place() -> SourcePlace {
    SourcePlace {
        path: String::from("/opt/fence_mine"),
        line: 4,
        function: Some(String::from("read_state")),
        library: false,
        checksum: String::from("5eed"),
        context: (1..).zip(SOURCE.map(String::from)).skip(2).collect(),
        statement: String::new(),
        evidence: None,
    }
}

/// Returns a line of that file as one that was not reached.
pub(crate) fn unreached(line: u32, gap: ReachGap) -> UnreachedLine {
    let text = (1..).zip(SOURCE).find(|(number, _)| *number == line).map_or("", |(_, text)| text.trim());
    UnreachedLine { path: String::from("/opt/fence_mine"), line, gap, text: text.to_owned() }
}
