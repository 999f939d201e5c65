//! A finding and a report for unit tests. It is public, because the tests of reproducers and of reports need it too.

use std::time::Duration;

use fencelab_devices::Power;
use fencelab_suites::model::finding::AgentOutput;
use fencelab_suites::model::timeline::PlugTimeline;
use fencelab_suites::report::DeviceNote;
use fencelab_suites::{
    Action, AgentCall, BreachClass, Condition, Finding, LoginKind, OptionMode, Report, ReportCell,
    ReportedState, Suite, Symptom, Verdict,
};
use fencelab_transcript::{
    ActionMark, DeviceIdentity, LinkInfo, Side, Transcript, TranscriptEvent, TranscriptHeader,
};
use serde_json::json;

/// Returns a false "off": the device and the agent reported plug 3 as off while it was on. Plug 1 is off, and
/// all others are on.
pub fn finding(plugs: usize) -> Finding {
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

/// Returns a cell that was run, with these findings.
pub fn cell(suite: Suite, check: &str, findings: Vec<Finding>) -> ReportCell {
    let mut cell = ReportCell::new("/opt/fence_mine", "acme/pdu", suite, check);
    cell.verdict = if findings.is_empty() { Verdict::Pass } else { Verdict::Fail };
    (cell.cases, cell.judged, cell.took, cell.findings) = (40, 40, Duration::from_secs(1), findings);
    cell
}

/// Returns a report that lists the sample's device.
pub fn report() -> Report {
    let note = DeviceNote {
        id: String::from("acme/pdu"),
        provenance: String::from("described"),
        hardware: None,
        copies: Vec::new(),
    };
    Report {
        seed: 1,
        case_limit: Some(200),
        ended_by: Some(fencelab_suites::SearchEnd::Cases),
        devices: vec![note],
        ..Report::default()
    }
}
