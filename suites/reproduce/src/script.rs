//! Writes the text of a reproducer: the description of the finding, the data, and then the code.

use std::collections::BTreeSet;

use anyhow::bail;
use fencelab_exec::checkout::BuildRecipe;
use fencelab_suites::{Action, BreachClass, Finding, Property, Symptom};
use fencelab_transcript::Transcript;
use serde_json::{Map, Value, json};

use super::call::PreparedCall;
use super::exchanges::Link;
use super::rules::Judgement;
use super::sandbox::{Played, Sandbox};
use super::table::Row;
use super::{certificate, code, literal};

const USAGE: &str = "\
Usage: python3 THIS_FILE [AGENT]

It needs Linux and Python 3.6 or later. It leaves the network for a namespace that has only loopback,
plays the device there, runs the agent, and judges it by what the plugs really did.
Exit code 1: the bug is there. 0: it is not. 2: this run cannot tell.";

const TABLE_NOTE: &str = "\
# The device. The first row that fits a request is used, so the agent may ask in any order.
#   when:     the row fits only while the plugs are in these states
#   after:    it fits only after this line
#   times:    it is used this often, and then the next one
#   switches: the true effect: the plug, its new state, and the seconds until then
#   is_cause: a healthy device does something else here
# A row without an answer is silence. ******** stands for the password, or for a token.
# Any text fits {any}, unless another row fits the request exactly. An answer repeats the text of {any1}.";

/// The facts from which a reproducer is written.
pub(super) struct ScriptFacts<'a> {
    pub(super) finding: &'a Finding,
    pub(super) transcript: &'a Transcript,
    pub(super) link: Link,
    pub(super) call: PreparedCall,
    pub(super) judgement: Judgement,
    pub(super) rows: Vec<Row>,
    /// Whether the agent has reached the device in the finding.
    pub(super) has_contact: bool,
    pub(super) sandbox: Option<&'a Sandbox>,
    /// The request that closes a session, if the finding is that it is missing.
    pub(super) logout: Option<String>,
    /// How the agent is built, if it comes from a source tree.
    pub(super) recipe: Option<BuildRecipe>,
}

/// Returns the whole file.
pub(super) fn render(facts: &ScriptFacts<'_>) -> anyhow::Result<String> {
    let (mut player, tools) = choose_player(facts)?;
    if let Some(port) = facts.call.fixed_port {
        player = format!("at_port({port}, {player})");
    }

    // The file runs any agent that it is given, so each file must keep its agent from the network.
    let enclosure = if facts.sandbox.is_some() { "in_sandbox" } else { "without_network" };
    let finder = if facts.recipe.is_some() { "from_tree" } else { "as_program" };
    let start =
        format!("sys.exit(main({finder}, {enclosure}({player}), [{}]))", facts.judgement.rules.join(", "));
    let code = code::needed_by(&start);
    let rows: String = facts.rows.iter().map(render_row).collect();
    let certificate = if code.definitions.contains("TEST_CERTIFICATE") {
        let pem = certificate::for_hosts(facts.sandbox.map_or(&[], |sandbox| &sandbox.hosts))?;
        format!(
            "\n# This key was made for this file, and protects nothing.\nTEST_CERTIFICATE = \"\"\"\n{pem}\"\"\"\n"
        )
    } else {
        String::new()
    };
    Ok(format!(
        "#!/usr/bin/env python3\n\"\"\"{}\n\n{USAGE}\n\"\"\"\n\n{}\n\n{}\n\
         {TABLE_NOTE}\nTABLE = [\n{rows}]\n{certificate}\n\n{}\n\n\nif __name__ == \"__main__\":\n    {start}\n",
        describe(facts),
        code.imports,
        render_settings(facts, &tools),
        code.definitions,
    ))
}

fn describe(facts: &ScriptFacts<'_>) -> String {
    let Finding { agent, action, condition, evidence, device, check, id, replay, .. } = facts.finding;
    let name = agent.rsplit('/').next().unwrap_or(agent);
    let mut paragraphs = vec![
        format!("A bug of {name}: {action}, {condition}."),
        format!("What was seen: {}.", evidence.trim_end_matches('.')),
    ];
    if facts.call.is_lowered {
        paragraphs.push(String::from(
            "It was found with SNMP 3 at a higher level of security. This file uses noAuthNoPriv, because Python has no AES.",
        ));
    }
    if facts.sandbox.is_some() {
        paragraphs.push(String::from(
            "The agent runs in new user, mount and network namespaces, where it reaches no network, no disk and not the real /run. \
             That needs Linux, and no root. Without them, the agent is not started.",
        ));
    }
    paragraphs.push(format!(
        "fencelab {} has written this file for its finding {id}, of the property {check} on the emulated device {device}. \
         With fencelab, this command shows it: {replay}",
        env!("CARGO_PKG_VERSION")
    ));
    paragraphs.iter().map(|words| literal::paragraph(words)).collect::<Vec<_>>().join("\n\n")
}

/// Returns the expression that plays the device, and the tools for which the file puts a program of its own.
fn choose_player(facts: &ScriptFacts<'_>) -> anyhow::Result<(String, Vec<String>)> {
    let link = &facts.transcript.header.link;
    let names = |names: &[&str]| names.iter().map(ToString::to_string).collect::<Vec<_>>();
    let on_tcp = |serve: &str| match link.transport.as_str() {
        "tls" => (format!("over_tls({serve})"), Vec::new()),
        _ => (format!("over_tcp({serve})"), Vec::new()),
    };
    let is_leak = facts.finding.is_of(Property::NoLeak);
    let played = facts.sandbox.map(|sandbox| sandbox.played);
    // The agent would complain about the option for a tool that it does not use.
    let is_used = |tool: &&String| {
        let mut options = facts.call.input.iter().chain(&facts.call.arguments);
        options.any(|option| option.contains(&format!("{{folder}}/{tool}")))
    };
    let used_tools =
        || facts.sandbox.iter().flat_map(|sandbox| &sandbox.tools).filter(is_used).cloned().collect();
    let (player, tools) = match facts.link {
        _ if played == Some(Played::Reservations) => (String::from("play_reservations"), used_tools()),
        _ if played == Some(Played::Sbd) => (String::from("as_tools(respond_as_sbd)"), used_tools()),
        _ if played == Some(Played::Service) => (String::from("play_service"), Vec::new()),
        Link::Lines if link.protocol == "ssh" => (String::from("in_place_of_ssh"), names(&["ssh"])),
        Link::Lines if link.protocol == "telnet" => on_tcp("serve_telnet"),
        Link::Lines => on_tcp("serve_lines"),
        Link::Http => on_tcp("serve_http"),
        Link::Smapi => on_tcp("serve_smapi"),
        Link::Virt => (String::from("play_virtd"), Vec::new()),
        Link::Ipmi => (String::from("as_tools(respond_as_ipmitool)"), names(&["ipmitool"])),
        Link::Program => {
            // A request is a command line, which may begin with variables such as `NAME=value`.
            let programs =
                facts.rows.iter().filter_map(|row| row.request.split(' ').find(|word| !word.contains('=')));
            let programs: Vec<&str> = programs.collect::<BTreeSet<_>>().into_iter().collect();
            let is_plain = |name: &&str| {
                name.chars().all(|letter| letter.is_ascii_alphanumeric() || "_-".contains(letter))
            };
            if !programs.iter().all(is_plain) {
                bail!("the name of its program has unusual characters");
            }
            (String::from("as_tools(respond_as_program)"), names(&programs))
        }
        Link::Snmp => {
            let version = if facts.call.option("snmp_version") == Some("3") { "_3" } else { "" };
            let player = format!("over_udp(answer_snmp{version})");
            if is_leak {
                (format!("with_watched_tools({player})"), names(&["snmpget", "snmpset", "snmpwalk"]))
            } else {
                (player, Vec::new())
            }
        }
    };
    // A leak in arguments is seen only by a stand-in that notes them, which the one for ssh does not.
    if is_leak
        && facts.finding.symptom == Some(Symptom::SecretInArguments)
        && (tools.is_empty() || facts.link == Link::Lines)
    {
        bail!("a reproducer cannot watch the arguments of this agent's tools");
    }
    Ok((player, tools))
}

fn render_settings(facts: &ScriptFacts<'_>, tools: &[String]) -> String {
    let ScriptFacts { finding, call, rows, .. } = facts;
    let is_list = matches!(finding.action, Action::List | Action::ListStatus);
    let has_disks = facts.sandbox.is_some_and(|sandbox| sandbox.played == Played::Reservations);
    let matters = |plug: &String| {
        let is_in =
            |row: &Row| row.when.contains_key(plug) || row.switches.iter().any(|switch| switch.plug == *plug);
        is_list || has_disks || finding.plugs.contains(plug) || rows.iter().any(is_in)
    };
    let plugs = finding.truth.initial.iter().filter(|(plug, _)| matters(plug));
    let plugs: Map<String, Value> =
        plugs.map(|(plug, power)| (plug.clone(), power.to_string().into())).collect();
    let environment: Map<String, Value> =
        call.environment.iter().map(|(name, value)| (name.clone(), value.as_str().into())).collect();
    let (limit, silence) = time_limits(facts);
    // For parity, the run with standard input may be the only one that gets there.
    let can_reach = facts.has_contact || (finding.is_of(Property::Parity) && !rows.is_empty());
    let logout = facts
        .logout
        .as_ref()
        .map(|request| ("# The request that closes the session.\nLOGOUT", json!(request)));
    let must_reach = if can_reach { facts.judgement.must_reach } else { "" };
    // Each name includes the comment that stands above it in the file.
    let settings = [
        ("# The call. The password is made up.\nAGENT", json!(finding.agent)),
        ("ARGUMENTS", json!(call.arguments)),
        ("INPUT", json!(call.input)),
        ("ENVIRONMENT", environment.into()),
        ("HOST", json!(call.host)),
        ("PASSWORD", json!(call.password)),
        ("# The tools for which this file puts a program of its own.\nTOOLS", json!(tools)),
        ("\n# What the call asks for.\nACTION", json!(finding.action.name())),
        ("ASKED", json!(finding.plugs)),
        ("SEPARATOR", json!(call.option("separator").unwrap_or(","))),
        (
            "# The limits in seconds for the whole run, and for the time without a request.\nTIME_LIMIT",
            json!(limit),
        ),
        ("SILENCE_LIMIT", json!(silence)),
        ("# A run proves nothing unless the agent gets this far.\nMUST_REACH", json!(must_reach)),
        ("\n# The true states at the start, of the plugs that matter.\nPLUGS", plugs.into()),
    ];
    let recipe = facts.recipe.as_ref().map(|BuildRecipe { source, library, values }| {
        [
            ("\n# How the agent is built. AGENT may also be a source tree, or this file in one.\nSOURCE_FILE", json!(source)),
            ("LIBRARY_FOLDER", json!(library)),
            ("PLACEHOLDERS", json!(values)),
        ]
    });
    let settings = settings
        .iter()
        .chain(&logout)
        .chain(recipe.iter().flatten())
        .chain(facts.sandbox.iter().flat_map(|sandbox| &sandbox.settings));
    settings.map(|(name, value)| format!("{name} = {}\n", literal::wrapped(value, ""))).collect()
}

/// Returns the seconds after which the agent is killed: in all, and without a request.
fn time_limits(facts: &ScriptFacts<'_>) -> (u64, u64) {
    /// The time that a busy machine may need to start an agent.
    const START: u64 = 6;
    /// How long an agent without timeouts may wait for one answer, as in the property `bounded`.
    const UNANSWERED: u64 = 120;
    /// The time that Pacemaker gives a fencing action.
    const PACEMAKER_DEFAULT: u64 = 60;
    let ScriptFacts { finding, call, .. } = facts;
    let took = finding.truth.ended.saturating_sub(finding.truth.started).as_secs();
    // The finding is not about time, so the limits only keep the file from running endlessly.
    if finding.class != BreachClass::Hang {
        let generous = took.saturating_mul(2).saturating_add(UNANSWERED);
        return (generous, generous);
    }
    if finding.is_of(Property::MeetsDeadline) {
        // A fix may also drop the stated limit, and then has Pacemaker's default.
        let limit = took.max(PACEMAKER_DEFAULT).saturating_add(START);
        return (limit, limit);
    }
    // For any other hang, a fixed agent must not stay silent for longer than its timeouts and pauses together.
    let seconds =
        |name, default| call.option(name).and_then(|text| text.parse::<u32>().ok()).unwrap_or(default);
    // These are the defaults of ClusterLabs' fencing library, in seconds.
    let timeouts = [("login_timeout", 5), ("shell_timeout", 3), ("power_timeout", 20)];
    let timeouts = timeouts.map(|(name, default)| u64::from(seconds(name, default)));
    // An agent has no timeouts if one of them is 0, if an option disables them, or if Pacemaker's fencing daemon calls
    // it.
    let is_lifted = timeouts.contains(&0)
        || call.option("disable_timeout").is_some()
        || call.environment.iter().any(|(name, _)| name == "PCMK_service");
    let pauses = u64::from(seconds("delay", 0)) + u64::from(seconds("power_wait", 0));
    let silence = if is_lifted { UNANSWERED } else { timeouts.iter().sum::<u64>() + pauses + START };
    (took.max(START), silence)
}

/// Renders a row as a call of `dict`, without the fields that have their default.
fn render_row(row: &Row) -> String {
    const MAX_LINE_LENGTH: usize = 120;
    const INDENT: &str = "        ";
    let Row { request, after, when, answer, switches, times, is_cause } = row;
    let switches: Vec<Value> = switches
        .iter()
        .map(|switch| json!([switch.plug, switch.power.to_string(), f64::from(switch.hundredths) / 100.0]))
        .collect();
    let json = |value: Value| literal::wrapped(&value, INDENT);
    let content = (!answer.bytes.is_empty()).then(|| literal::block(&answer.bytes, INDENT));
    let fields = [
        ("request", Some(literal::block(request.as_bytes(), INDENT))),
        ("after", after.as_deref().map(literal::text)),
        ("when", (!when.is_empty()).then(|| json(json!(when)))),
        ("times", times.map(|times| times.to_string())),
        ("is_cause", is_cause.then(|| json(true.into()))),
        ("switches", (!switches.is_empty()).then(|| json(switches.into()))),
        ("waits", (answer.tenths > 0).then(|| json(json!(f64::from(answer.tenths) / 10.0)))),
        ("error", answer.error.clone().map(json)),
        ("head", (!answer.head.is_empty()).then(|| json(json!(answer.head)))),
        ("answer", answer.decoded.clone().map(json).or(content)),
        ("cut_at", answer.cut_at.map(|at| at.to_string())),
        ("hangs_up", answer.hangs_up.then(|| json(true.into()))),
    ];
    let fields: Vec<String> =
        fields.into_iter().filter_map(|(name, value)| Some(format!("{name}={}", value?))).collect();
    let line = format!("    dict({}),\n", fields.join(", "));
    if line.len() <= MAX_LINE_LENGTH && line.lines().count() == 1 {
        return line;
    }
    format!("    dict(\n{INDENT}{},\n    ),\n", fields.join(&format!(",\n{INDENT}")))
}
