use std::cell::RefCell;

use super::*;
use crate::{CheckInput, CheckReport, CheckVerdict, check_and_probe, known_agent};

/// A machine whose agents answer as a function says. Each address answers, without SSH or TLS, and only text files exist.
struct ScriptedHost {
    answer: fn(&str) -> (i32, &'static str),
    inputs: RefCell<Vec<String>>,
}

impl ProbeHost for ScriptedHost {
    fn name(&self) -> String {
        "n1".to_owned()
    }

    fn announce(&self, _: &str) {
        assert!(self.inputs.borrow().is_empty());
    }

    fn run_agent(&self, request: &AgentRequest) -> Result<AgentAnswer, String> {
        self.inputs.borrow_mut().push(request.input.clone());
        let (code, text) = (self.answer)(&request.input);
        let (output, errors) = if code == 1 { ("", text) } else { (text, "") };
        Ok(AgentAnswer { code: Some(code), output: output.to_owned(), errors: errors.to_owned() })
    }

    fn file_mode(&self, path: &str) -> Option<u32> {
        path.ends_with(".txt").then_some(0o644)
    }

    fn stored_secret(&self, _: &str, _: &str) -> Option<String> {
        Some("Stored-Pw-3".to_owned())
    }

    fn contact(&self, _: &str, _: u16, transport: Transport) -> Result<(), ContactError> {
        if [Transport::Ssh, Transport::Tls].contains(&transport) { Err(ContactError::Silent) } else { Ok(()) }
    }
}

const PDU: &str = "fence_apc ip=192.0.2.9 username=u password=Secret-Pw-7 pcmk_host_map=n1:1;n2:2;n3:3";
const BMC: &str = "fence_ipmilan ip=192.0.2.9 username=u password=Secret-Pw-7 lanplus=1 pcmk_host_list=n3";

/// Probes three online nodes with one device, and returns the report and the input of each call.
fn probe(device: &str, answer: fn(&str) -> (i32, &'static str)) -> (CheckReport, Vec<String>) {
    let (agent, options) = device.split_once(' ').unwrap();
    let pairs = options.split(' ').filter_map(|word| word.split_once('='));
    let pairs = String::from_iter(
        pairs.map(|(name, value)| format!("<nvpair id='{name}' name='{name}' value='{value}'/>")),
    );
    let each_node = |text: &str| String::from_iter(["1", "2", "3"].map(|number| text.replace('#', number)));
    let cib = format!(
        "<cib crm_feature_set='3.16.2'><configuration><nodes>{}</nodes><resources><primitive id='fence' class='stonith' \
         type='{agent}'><instance_attributes id='o'>{pairs}</instance_attributes></primitive></resources></configuration>\
         <status>{}</status></cib>",
        each_node("<node id='#' uname='n#'/>"),
        each_node("<node_state id='#' uname='n#' in_ccm='true' crmd='online' expected='member'/>"),
    );

    let host = ScriptedHost { answer, inputs: RefCell::default() };
    let input = CheckInput::read(cib.as_bytes()).unwrap();
    let report = check_and_probe(input, &known_agent, None, Some(&host), &jiff::Zoned::now()).unwrap();
    (report, host.inputs.into_inner())
}

/// Returns what a finding says, without its remedy.
fn reason(report: &CheckReport, kind: FindingKind) -> &str {
    let finding =
        report.findings.iter().find(|finding| finding.kind == kind).unwrap_or_else(|| panic!("{report}"));
    finding.reason.trim_end_matches(finding.remedy.as_deref().unwrap_or(" ")).trim_end()
}

#[test]
fn a_pass_says_that_it_rests_on_the_real_devices() {
    let (report, _) = probe(PDU, |_| (0, "Status: ON"));

    assert_eq!(report.verdict, CheckVerdict::Passed, "{report}");
    assert!(report.answer().why.contains("the real devices, asked from n1"), "{report}");
}

#[test]
fn an_online_node_whose_plug_is_off_is_an_error() {
    let (report, _) = probe(PDU, |input| match () {
        () if input.ends_with("action=list\n") => (0, "1,n1\n2,n2\n3,spare\n4,n3"),
        () if input.contains("=3\n") => (2, "Status: OFF"),
        () => (0, "Status: ON"),
    });

    assert_eq!(
        reason(&report, FindingKind::PlugOff),
        "n3 is online, but fence says that the plug 3 is off. The cluster would count n3 as fenced while it runs. \
         The device has 1 (n1), 2 (n2), 3 (spare) and 4 (n3)."
    );
    let fenceable = Vec::from_iter(report.nodes.iter().map(|node| node.fenceable));
    assert_eq!(fenceable, [NodeFenceability::Yes, NodeFenceability::Yes, NodeFenceability::No]);
}

#[test]
fn no_option_can_choose_the_action() {
    let device = format!(
        "{PDU} action=off Option=off pcmk_status_action=off pcmk_monitor_action=reboot pcmk_list_action=off"
    );
    let (_, inputs) = probe(&device, |_| (0, ""));

    assert_eq!(inputs.len(), 3);
    assert!(
        inputs.iter().all(|input| input.ends_with("action=status\n") && !input.contains("=off")),
        "{inputs:?}"
    );
}

#[test]
fn a_value_with_a_second_line_is_not_passed_on() {
    let (report, inputs) = probe(&format!("{PDU} cmd_prompt=x&#10;action=off"), |_| (0, ""));

    assert_eq!(inputs, [""; 0]);
    assert_ne!(report.verdict, CheckVerdict::Passed);
}

#[test]
fn an_unexplained_failure_costs_two_logins_for_all_plugs() {
    let (report, inputs) = probe(PDU, |_| (1, "The moon is wrong"));

    assert_eq!(inputs.len(), 2);
    assert_eq!(
        reason(&report, FindingKind::ProbeFailed),
        "The status of fence fails, and its agent said \"The moon is wrong\". The device does answer at its address. No further option was tried: its account may have refused 2 logins, and could be locked by another."
    );
}

#[test]
fn no_experiment_weakens_the_cipher() {
    let (_, inputs) = probe(&format!("{BMC} cipher=17"), |_| (1, "Unknown cipher type 'x'"));

    assert!(inputs.len() > 2);
    assert!(
        inputs.iter().all(|input| input.contains("cipher=17\n") && input.contains("lanplus=1\n")),
        "{inputs:?}"
    );
}

#[test]
fn a_stored_secret_reaches_the_agent_and_not_the_report() {
    let (report, inputs) = probe(&BMC.replace("Secret-Pw-7", "lrm://"), |_| (1, "It dislikes Stored-Pw-3"));

    assert!(inputs[0].contains("password=Stored-Pw-3\n"));
    assert!(!report.to_string().contains("Stored-Pw-3"), "{report}");
}

#[test]
fn a_missing_script_is_named() {
    let (report, _) = probe(&format!("{BMC} password_script=/opt/login.sh"), |_| (1, ""));

    assert_eq!(
        reason(&report, FindingKind::ProbeFailed),
        "fence fails, and its password_script, /opt/login.sh, is missing on n1."
    );
}

#[test]
fn a_script_that_cannot_run_is_not_called_a_wrong_login() {
    let (report, _) =
        probe(&format!("{BMC} password_script=/opt/login.txt"), |_| (1, "> RAKP 2 HMAC is invalid"));

    assert!(reason(&report, FindingKind::ProbeFailed).ends_with("is not executable on n1."), "{report}");
}

#[test]
fn no_spelling_of_a_debug_file_gets_the_verbose_dialogue() {
    let (_, inputs) = probe(&format!("{PDU} debug-file=/tmp/a debug_file=/tmp/b debug=/tmp/c"), |_| (1, ""));

    assert!(inputs[1].contains("verbose=1") && !inputs[1].contains("/tmp/"), "{inputs:?}");
}

#[test]
fn the_last_status_of_http_decides_between_the_causes_of_a_vague_message() {
    let device = "fence_vmware_rest ip=192.0.2.9 username=u password=p ssl_insecure=1 pcmk_host_list=n3";
    let (report, _) = probe(device, |_| {
        (1, "< HTTP/1.1 401 Unauthorized\nERROR: Unable to connect/login to fencing device")
    });

    assert_eq!(report.probe.unwrap().plugs[0].cause, Some("login-refused"));
}

#[test]
fn the_last_screen_of_a_console_shows_whether_the_login_has_worked() {
    let (refused, _) =
        probe(PDU, |_| (1, "DEBUG: Sent: x\nbefore (last 100 chars): ' *****\\r\\n\\rUser Name : '"));
    let (accepted, _) = probe(PDU, |_| (1, "DEBUG: Sent: x\nbefore (last 100 chars): 'Welcome\\r\\napc>'"));

    assert_eq!(refused.probe.unwrap().plugs[0].cause, Some("login-refused"));
    assert!(reason(&accepted, FindingKind::ProbeFailed).ends_with("at the prompt \"apc>\"."), "{accepted}");
}

#[test]
fn a_list_may_have_blanks_between_its_columns_and_a_sentence_is_no_plug() {
    assert_eq!(dialogue::listed_plug("n1    6f1c-22 on", ",").unwrap(), ["n1", "6f1c-22"]);
    assert_eq!(dialogue::listed_plug("3,db node", ",").unwrap(), ["3", "db node"]);
    assert_eq!(dialogue::listed_plug("This device cannot list its plugs yet.", ","), None);
}
