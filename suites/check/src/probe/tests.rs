mod built_in;
mod wire;

use std::cell::RefCell;
use std::io;
use std::path::Path;
use std::time::Duration;

use super::*;
use crate::{CheckInput, CheckPeers, CheckReport, CheckVerdict, check_with, known_agent};

/// The exit code and the text of an agent, for its input.
type Script = fn(&str) -> (i32, &'static str);
/// The last line of `ssh`, for its arguments.
type SshScript = fn(&str) -> &'static str;

type DeviceScript = Box<dyn Fn(&str) -> Option<DeviceAnswer>>;

/// A machine whose agents and devices answer as its fields say. Each address answers, and only text files exist.
struct ScriptedHost {
    agent: Script,
    /// The time that a monitor takes.
    monitor_seconds: u64,
    /// What the built-in agent gets from a device, for its input. `None` means that there is no built-in agent.
    device: DeviceScript,
    /// What the recorder sees in each call. If it is empty, the recorder cannot reach the device.
    traffic: Vec<HttpExchange>,
    ssh: SshScript,
    tls: Result<(), ContactError>,
    /// The checksum beside each stored secret.
    checksum: &'static str,
    /// The input of each installed agent, and of each built-in one.
    inputs: RefCell<Vec<String>>,
    built_in_inputs: RefCell<Vec<String>>,
}

impl ScriptedHost {
    fn new(agent: Script) -> Self {
        Self {
            agent,
            monitor_seconds: 1,
            device: Box::new(|_| None),
            traffic: Vec::new(),
            ssh: |_| "",
            tls: Err(ContactError::Silent),
            checksum: "f34f4a6c38212435136c4cfa7e46c83e",
            inputs: RefCell::default(),
            built_in_inputs: RefCell::default(),
        }
    }

    /// Returns a machine on which each agent fails without a reason, and the built-in one with this stage and code.
    fn failing(stage: FailedStage, code: Option<DeviceCode>) -> Self {
        Self { tls: Ok(()), ..Self::with_device(|_| (1, "The moon is wrong"), no_state(stage, code)) }
    }

    /// Returns a machine on which the built-in agent reads that the plug is on.
    fn with_working_device(agent: Script) -> Self {
        Self::with_device(agent, state(true))
    }

    fn with_device(agent: Script, answer: DeviceAnswer) -> Self {
        Self { device: Box::new(move |_| Some(answer.clone())), ..Self::new(agent) }
    }

    /// Probes three online nodes with these devices. `more` is further XML for the configuration.
    fn probe(&self, devices: &[&str], more: &str) -> CheckReport {
        self.probe_text(&Self::cib(devices, more))
    }

    fn cib(devices: &[&str], more: &str) -> String {
        let resources = String::from_iter(devices.iter().enumerate().map(primitive));
        let each_node =
            |text: &str| String::from_iter(["1", "2", "3"].map(|number| text.replace('#', number)));
        format!(
            "<cib crm_feature_set='3.16.2'><configuration><nodes>{}</nodes><resources>{resources}</resources>{more}\
             </configuration><status>{}</status></cib>",
            each_node("<node id='#' uname='n#'/>"),
            each_node("<node_state id='#' uname='n#' in_ccm='true' crmd='online' expected='member'/>"),
        )
    }

    fn probe_text(&self, text: &str) -> CheckReport {
        let input = CheckInput::read(text.as_bytes()).unwrap();
        check_with(
            input,
            &known_agent,
            CheckPeers { probe: Some(self), ..CheckPeers::default() },
            &jiff::ZonedDateTime::now(),
        )
        .unwrap()
    }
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
        let (code, text) = (self.agent)(&request.input);
        let (output, errors) = if code == 1 { ("", text) } else { (text, "") };
        let took =
            Duration::from_secs(if request.input.ends_with("=monitor\n") { self.monitor_seconds } else { 1 });
        Ok(AgentAnswer { code: Some(code), output: output.to_owned(), errors: errors.to_owned(), took })
    }

    fn watch_agent(&self, request: &AgentRequest, _: &WebServer) -> Result<Option<WatchedAnswer>, String> {
        if self.traffic.is_empty() {
            return Ok(None);
        }
        Ok(Some(WatchedAnswer {
            answer: self.run_agent(request)?,
            exchanges: self.traffic.clone(),
            was_hindered: false,
        }))
    }

    fn ask_device(&self, request: &AgentRequest, _: bool) -> Result<Option<DeviceAnswer>, String> {
        self.built_in_inputs.borrow_mut().push(request.input.clone());
        Ok((self.device)(&request.input))
    }

    fn run_program(&self, words: &[String], _: Duration) -> Result<AgentAnswer, String> {
        assert!(words.contains(&"-oPreferredAuthentications=none".to_owned()), "{words:?}");
        let errors = (self.ssh)(&words.join(" ")).to_owned();
        Ok(AgentAnswer { code: Some(255), errors, ..AgentAnswer::default() })
    }

    fn file_mode(&self, path: &str) -> Option<u32> {
        path.ends_with(".txt").then_some(0o644)
    }

    fn read_file(&self, path: &Path) -> io::Result<String> {
        Ok(if path.extension().is_some() { self.checksum } else { "Stored-Pw-3" }.to_owned())
    }

    /// Each name that begins with `twin` has one address.
    fn resolve(&self, host: &str) -> Option<IpAddr> {
        host.starts_with("twin").then_some([192, 0, 2, 77].into())
    }

    fn contact(&self, _: &str, _: u16, transport: Transport) -> Result<(), ContactError> {
        match transport {
            Transport::Ssh => Err(ContactError::Silent),
            Transport::Tls => self.tls.clone(),
            _ => Ok(()),
        }
    }
}

fn state(is_on: bool) -> DeviceAnswer {
    DeviceAnswer { is_on: Ok(is_on), system: None, systems: None, plugs: None }
}

fn no_state(stage: FailedStage, code: Option<DeviceCode>) -> DeviceAnswer {
    DeviceAnswer { is_on: Err(DeviceFailure { stage, code, words: "its words".to_owned() }), ..state(true) }
}

const PDU: &str = "fence_apc ip=192.0.2.9 username=u password=Secret-Pw-7 pcmk_host_map=n1:1;n2:2;n3:3";
const BMC: &str = "fence_ipmilan ip=192.0.2.9 username=u password=Secret-Pw-7 lanplus=1 pcmk_host_list=n3";
const HYPERVISOR: &str =
    "fence_virsh ip=192.0.2.9 ssh=1 ipport=22 username=u password=Secret-Pw-7 pcmk_host_map=n1:a;n2:b;n3:c";

/// Returns the resource for an agent and its options. The first is called `fence`.
fn primitive((number, device): (usize, &&str)) -> String {
    let (agent, options) = device.split_once(' ').unwrap();
    let id = format!("fence{}", "x".repeat(number));
    let pairs = options.split(' ').filter_map(|word| word.split_once('='));
    let pairs =
        String::from_iter(pairs.map(|(name, value)| format!("<nvpair name='{name}' value='{value}'/>")));
    format!(
        "<primitive id='{id}' class='stonith' type='{agent}'><instance_attributes>{pairs}</instance_attributes></primitive>"
    )
}

/// Probes one device without a built-in agent, and returns the report and the input of each call.
fn probe(device: &str, agent: Script) -> (CheckReport, Vec<String>) {
    let host = ScriptedHost::new(agent);
    (host.probe(&[device], ""), host.inputs.into_inner())
}

/// Probes three systems of one Redfish service, which share an account.
fn probe_service(host: &ScriptedHost) -> CheckReport {
    let devices = ["n1", "n2", "n3"].map(|node| {
        format!("fence_redfish ip=192.0.2.9 ssl_insecure=1 username=u password=p systems_uri=/s/{node} pcmk_host_list={node}")
    });
    host.probe(&devices.each_ref().map(String::as_str), "")
}

fn causes(report: &CheckReport) -> Vec<&str> {
    let plugs = &report.probe.as_ref().unwrap().plugs;
    plugs.iter().map(|plug| plug.cause.as_deref().unwrap_or(&plug.state)).collect()
}

fn fixes(report: &CheckReport) -> Vec<&str> {
    let failures = report.findings.iter().filter(|finding| finding.kind == FindingKind::ProbeFailed);
    failures.flat_map(|finding| &finding.fix.pcs).map(String::as_str).collect()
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
    assert!(report.answer().advice.contains("cannot detect a read-only account"), "{report}");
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
        "n3 is online, but fence says that the plug 3 is off. The cluster would consider n3 fenced while it is still running. \
         The device lists 1 (n1), 2 (n2), 3 (spare) and 4 (n3)."
    );
    let fenceable = Vec::from_iter(report.nodes.iter().map(|node| node.fenceable));
    assert_eq!(fenceable, [NodeFenceability::Yes, NodeFenceability::Yes, NodeFenceability::No]);
}

#[test]
fn each_node_is_shown_with_the_label_of_its_plug() {
    let (report, _) = probe(PDU, |input| {
        if input.ends_with("action=list\n") { (0, "1,rack 7\n2,n2\n3") } else { (0, "Status: ON") }
    });

    let summaries = Vec::from_iter(report.probe.unwrap().plugs.iter().map(|plug| plug.summary()));
    assert_eq!(
        summaries,
        [r#"on, plug 1, labelled "rack 7""#, r#"on, plug 2, labelled "n2""#, "on, plug 3, no label"]
    );
}

#[test]
fn no_option_can_choose_the_action() {
    let device = format!(
        "{PDU} action=off Option=off pcmk_status_action=off pcmk_monitor_action=reboot pcmk_list_action=off"
    );
    let (_, inputs) = probe(&device, |_| (0, ""));

    assert_eq!(inputs.iter().filter(|input| input.ends_with("action=status\n")).count(), 3);
    assert!(inputs.iter().all(|input| !input.contains("=off") && !input.contains("=reboot")), "{inputs:?}");
}

#[test]
fn a_value_with_a_second_line_is_not_passed_on() {
    let (report, inputs) = probe(&format!("{PDU} cmd_prompt=x&#10;action=off"), |_| (0, ""));

    assert_eq!(inputs, [""; 0]);
    assert_ne!(report.verdict, CheckVerdict::Passed);
}

#[test]
fn an_agent_that_may_log_in_twice_gets_one_failed_call_for_all_plugs() {
    let (report, inputs) = probe(PDU, |_| (1, "The moon is wrong"));

    assert_eq!(inputs.len(), 1);
    assert_eq!(
        reason(&report, FindingKind::ProbeFailed),
        "The `status` action of fence fails, and its agent said \"The moon is wrong\". The device does answer at its address. The probe tried nothing else, because the device may already have refused this account, and more failed logins could lock it."
    );
}

#[test]
fn no_experiment_weakens_the_cipher() {
    let host = ScriptedHost::with_working_device(|_| (1, ""));
    host.probe(&[&format!("{BMC} cipher=17")], "");

    let inputs = host.inputs.into_inner();
    assert!(inputs.len() > 1);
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
        "fence fails, because the file /opt/login.sh (password_script) is missing on n1."
    );
}

#[test]
fn a_script_that_cannot_run_is_not_called_a_wrong_login() {
    let (report, _) =
        probe(&format!("{BMC} password_script=/opt/login.txt"), |_| (1, "> RAKP 2 HMAC is invalid"));

    assert!(reason(&report, FindingKind::ProbeFailed).ends_with("is not executable on n1."), "{report}");
}

#[test]
fn a_sentence_in_a_list_is_no_plug() {
    assert_eq!(listing::listed_plug("3,db node", ",").unwrap(), ["3", "db node"]);
    assert_eq!(listing::listed_plug("This device cannot list its plugs yet.", ","), None);
}

#[test]
fn no_call_is_verbose_or_writes_a_debug_file() {
    let (_, inputs) = probe(&format!("{PDU} debug-file=/tmp/a debug_file=/tmp/b debug=/tmp/c"), |_| (1, ""));

    assert!(inputs.iter().all(|input| !input.contains("verbose") && !input.contains("/tmp/")), "{inputs:?}");
}

#[test]
fn only_a_possibly_refused_login_uses_up_the_account() {
    for (stage, code, expected) in [
        (
            FailedStage::Login,
            Some(DeviceCode::HttpStatus(401)),
            ["login-refused", "login-refused", "not-asked"],
        ),
        (FailedStage::Command, Some(DeviceCode::HttpStatus(403)), ["not-permitted"; 3]),
        (FailedStage::Command, Some(DeviceCode::HttpStatus(503)), ["device-error"; 3]),
        // The built-in agent has not tried the login, so the installed agent may have been refused.
        (FailedStage::Options, None, ["bad-option", "not-asked", "not-asked"]),
        (FailedStage::Reach, None, ["no-session", "not-asked", "not-asked"]),
    ] {
        assert_eq!(causes(&probe_service(&ScriptedHost::failing(stage, code))), expected);
    }
}

#[test]
fn a_failed_handshake_is_named_and_gets_no_further_login() {
    for error in [ContactError::OtherProtocol, ContactError::Handshake("too old".to_owned())] {
        let host = ScriptedHost { tls: Err(error), ..ScriptedHost::failing(FailedStage::Reach, None) };

        assert_eq!(causes(&probe_service(&host)), ["handshake-failed"; 3]);
        assert_eq!(host.inputs.into_inner().len(), 3);
    }
}

#[test]
fn the_answer_has_the_status_of_http() {
    let report =
        probe_service(&ScriptedHost::failing(FailedStage::Command, Some(DeviceCode::HttpStatus(400))));

    assert!(report.answer().why.ends_with("refuses the request (HTTP status 400)."), "{report}");
}

#[test]
fn an_unknown_prompt_is_no_refused_login() {
    let report = ScriptedHost::failing(FailedStage::Login, Some(DeviceCode::Prompt)).probe(&[PDU], "");

    assert_eq!(causes(&report), ["prompt-unknown"; 3]);
}

#[test]
fn the_account_of_an_operator_is_refused_once() {
    let host =
        ScriptedHost::with_working_device(|input| (i32::from(!input.contains("privlvl=operator")), ""));
    let report = host.probe(&[BMC], "");

    assert_eq!(fixes(&report), ["pcs stonith update fence privlvl=operator"]);
    let inputs = [host.inputs.into_inner(), host.built_in_inputs.into_inner()].concat();
    assert_eq!(inputs.iter().filter(|input| !input.contains("privlvl=operator")).count(), 1);
}

#[test]
fn no_fix_makes_a_device_work_that_would_then_do_harm() {
    let device = BMC.replace(" lanplus=1", "");
    let twin = BMC.replace("n3", "n2");
    let cycling = format!("{device} method=cycle");
    let needs_lanplus: Script = |input| (i32::from(!input.contains("lanplus=1")), "");
    let is_off: Script = |input| if input.contains("lanplus=1") { (2, "Status: OFF") } else { (1, "") };

    for (devices, agent, expected) in [
        (&[device.as_str()][..], needs_lanplus, "but works with lanplus=1."),
        (&[&device, &twin], needs_lanplus, "Fix the finding shared-plug first"),
        (&[&cycling], needs_lanplus, "Fix the finding lying-option first"),
        (&[&device], is_off, "Fix the finding plug-off first"),
    ] {
        let refusal = no_state(FailedStage::Login, Some(DeviceCode::Protocol));
        let answer = move |input: &str| {
            if input.contains("lanplus=1") { state(agent(input).0 == 0) } else { refusal.clone() }
        };
        let host =
            ScriptedHost { device: Box::new(move |input| Some(answer(input))), ..ScriptedHost::new(agent) };
        let report = host.probe(devices, "");

        assert!(report.findings.iter().any(|finding| finding.reason.contains(expected)), "{report}");
        assert_eq!(fixes(&report).is_empty(), expected.starts_with("Fix"), "{report}");
    }
}

#[test]
fn two_names_of_one_system_are_a_shared_plug() {
    let device = DeviceAnswer { system: Some("/s/n2".to_owned()), ..state(true) };
    let report = probe_service(&ScriptedHost::with_device(|_| (0, ""), device));

    assert!(
        reason(&report, FindingKind::SharedPlug).contains("would fence n1 and n2 through the same system")
    );
}

#[test]
fn a_service_whose_systems_cannot_be_read_passes_only_with_a_named_one() {
    let host = || ScriptedHost { agent: |_| (0, ""), ..ScriptedHost::failing(FailedStage::Reach, None) };
    let unnamed = "fence_redfish ip=192.0.2.9 username=u password=p pcmk_host_list=n3";

    assert_eq!(causes(&probe_service(&host())), ["on"; 3]);
    assert!(reason(&host().probe(&[unnamed], ""), FindingKind::NotEvaluated).contains("which system"));
}

#[test]
fn ssh_shows_what_fails_before_the_login() {
    const DENIED: &str = "u@192.0.2.9: Permission denied (publickey,password).";
    let answers: [(SshScript, _); 3] = [
        (|_| "Unable to negotiate with 192.0.2.9 port 22: no matching cipher found.", "handshake-failed"),
        (
            |words| if words.contains("Checking=no") { DENIED } else { "Host key verification failed." },
            "host-key-refused",
        ),
        (|_| DENIED, "login-refused"),
    ];
    for (ssh, expected) in answers {
        let host = ScriptedHost { ssh, ..ScriptedHost::failing(FailedStage::Login, Some(DeviceCode::Login)) };

        assert_eq!(causes(&host.probe(&[HYPERVISOR], "")), [expected; 3]);
    }
}

#[test]
fn an_empty_list_is_one_finding_about_the_account() {
    let missing = no_state(FailedStage::Command, Some(DeviceCode::NoSuchPlug));
    let host = ScriptedHost::with_device(|_| (1, ""), DeviceAnswer { plugs: Some(Vec::new()), ..missing });
    let report = host.probe(&[HYPERVISOR], "");

    let errors = Vec::from_iter(report.findings.iter().filter(|it| it.severity == crate::Severity::Error));
    assert_eq!(errors.len(), 1, "{report}");
    assert!(
        errors[0].reason.contains("shows no outlets") && errors[0].reason.contains("use_sudo=1"),
        "{report}"
    );
}

#[test]
fn an_empty_list_alone_does_not_show_that_the_login_works() {
    let (report, inputs) = probe(HYPERVISOR, |input| (i32::from(!input.ends_with("=list\n")), ""));

    assert!(reason(&report, FindingKind::ProbeFailed).contains("The agent lists no plugs."), "{report}");
    assert_eq!(inputs.len(), 2);
}

#[test]
fn a_plug_is_not_blamed_for_an_answer_that_the_agent_misreads() {
    let host =
        ScriptedHost { agent: |_| (2, "Status: OFF"), ..ScriptedHost::failing(FailedStage::Parse, None) };

    assert!(
        host.probe(&[HYPERVISOR], "").to_string().replace("\n ", "").contains("the plug itself may be right")
    );
}

#[test]
fn a_stored_secret_with_a_wrong_checksum_reaches_no_agent() {
    let host = ScriptedHost { checksum: "0", ..ScriptedHost::new(|_| (0, "")) };
    let report = host.probe(&[&BMC.replace("Secret-Pw-7", "lrm://")], "");

    assert!(reason(&report, FindingKind::ProbeFailed).contains("does not match password.sign"));
    assert_eq!(host.inputs.into_inner(), [""; 0]);
}

#[test]
fn a_monitor_gets_the_time_that_pacemaker_allows() {
    let create = format!("pcs stonith create fence {}", PDU.replace(';', "\\;"));
    for (more, is_in_time) in [
        ("", false),
        (" pcmk_status_timeout=60", false),
        (" pcmk_monitor_timeout=25", true),
        (" pcmk_monitor_timeout=24 op start timeout=60", false),
        (" op monitor interval=60 timeout=60", false),
        (" op monitor interval=60 op start timeout=60", false),
        (" op monitor interval=60 timeout=60 op start timeout=1min", true),
        (
            " op monitor interval=60 timeout=9 op start timeout=60\npcs stonith update fence op monitor timeout=60",
            true,
        ),
        ("\npcs resource op defaults update timeout=60", true),
        ("\ncrm configure op_defaults timeout=60", true),
        (" op monitor interval=60 timeout=10\npcs resource op defaults timeout=60", false),
        ("\npcs stonith op add fence start timeout=60", true),
    ] {
        let host = ScriptedHost { monitor_seconds: 25, ..ScriptedHost::new(|_| (0, "")) };
        let report = host.probe_text(&format!("pcs cluster setup c n1 n2 n3\n{create}{more}\n"));

        let fix = (!is_in_time).then_some("pcs stonith update fence pcmk_monitor_timeout=60s");
        assert_eq!(fixes(&report), Vec::from_iter(fix), "{more}\n{report}");
    }
}

#[test]
fn a_default_timeout_applies_to_the_operations_of_its_rule() {
    for (operation, is_in_time) in [("start", true), ("stop", false)] {
        let defaults = format!(
            "<op_defaults><meta_attributes><rule><op_expression name='{operation}'/></rule>\
             <nvpair name='timeout' value='60'/></meta_attributes></op_defaults>"
        );
        let host = ScriptedHost { monitor_seconds: 25, ..ScriptedHost::new(|_| (0, "")) };

        assert_eq!(fixes(&host.probe(&[PDU], &defaults)).is_empty(), is_in_time);
    }
}

const TWINS: [&str; 2] = [
    "fence_ipmilan ip=twin username=u password=Secret-Pw-7 lanplus=1 pcmk_host_list=n1",
    "fence_ipmilan ip=twin.example.org username=u password=Secret-Pw-7 pcmk_host_list=n2",
];

#[test]
fn one_machine_under_two_names_is_shared_and_no_command_makes_its_device_work() {
    let host =
        ScriptedHost::new(
            |input| if input.contains("lanplus=1") { (0, "") } else { (1, "The moon is wrong") },
        );
    let report = host.probe(&TWINS, "");

    let shared = report.findings.iter().find(|finding| finding.kind == FindingKind::SharedPlug).unwrap();
    assert_eq!(shared.nodes, ["n1", "n2"]);
    assert!(!report.to_string().contains("update fencex lanplus"), "{report}");
}

#[test]
fn an_account_has_one_limit_under_all_names_of_its_host() {
    let host = ScriptedHost::failing(FailedStage::Login, Some(DeviceCode::Login));
    host.probe(&TWINS, "");
    assert_eq!(host.inputs.borrow().len() + host.built_in_inputs.borrow().len(), 2);
}

#[test]
fn a_second_feed_that_the_device_lacks_is_unknown() {
    let host =
        ScriptedHost::new(|input| (0, if input.ends_with("=list\n") { "1,a\n2,b\n3,c\n" } else { "" }));
    let report = host.probe(&[&PDU.replace("n2:2", "n2:2,9")], "");

    let unknown = report.findings.iter().find(|finding| finding.kind == FindingKind::PlugUnknown).unwrap();
    assert_eq!(unknown.nodes, ["n2"]);
}
