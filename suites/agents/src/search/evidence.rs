//! Builds a finding from a case that broke a property: its evidence, timeline and dialogue, and the command
//! that reproduces it.
//!
//! Findings are stored in reports and quoted in bug reports, and an agent may have printed its password. So the password is masked
//! in the evidence, the output and the dialogue.

use std::collections::BTreeMap;
use std::time::Duration;

use fencelab_devices::DeviceSpec;
use fencelab_devices::fault::Fault;
use fencelab_devices::spec::DeviceProvenance;
use fencelab_transcript::redact::Redactor;
use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::{
    ActionMark, DeviceIdentity, LinkInfo, Transcript, TranscriptEvent, TranscriptHeader,
};

use crate::check;
use crate::check::definition::FindingKey;
use crate::execution::discovery::AgentUnderTest;
use crate::model::agent::Agent;
use crate::model::basis;
use crate::model::case::{Case, OptionMode};
use crate::model::case_runs::PlayedCase;
use crate::model::cause_key::CauseKey;
use crate::model::condition;
use crate::model::coverage::CaseKey;
use crate::model::excuse::Excuse;
use crate::model::fault_run::FaultRun;
use crate::model::finding::{AgentOutput, Finding, ReportedState};
use crate::model::job;
use crate::model::property::Property;
use crate::model::protocol;
use crate::model::rack_outcome::JobFlaw;
use crate::model::repeat_command::RepeatCommand;
use crate::model::run::AgentRun;
use crate::model::shell::quoted_forms;
use crate::model::sleep;
use crate::model::suite::Suite;
use crate::model::timeline::PlugTimeline;
use crate::model::verdict::{Breach, CheckResult};
use fencelab_base::fnv;

/// The number of bytes that a report keeps of each output of the agent.
const OUTPUT_TAIL: usize = 4096;

/// Returns the classes of the faults in a case, for expected findings: `drop+flap`, or `none`.
pub(crate) fn fault_class(faults: &[Fault]) -> String {
    let mut names: Vec<&str> = faults.iter().map(|fault| fault.kind.name()).collect();
    names.sort_unstable();
    names.dedup();
    if names.is_empty() { "none".to_owned() } else { names.join("+") }
}

/// Hashes these words to eight hexadecimal digits, which are the same in every build and run.
fn id(words: &[&str]) -> String {
    let hash = fnv::hash_words(words.iter().copied());
    format!("{:08x}", hash & u64::from(u32::MAX))
}

/// How often a case broke a property.
#[derive(Clone, Copy)]
pub(crate) struct BreachRate {
    /// The number of runs that broke it.
    pub(crate) broken: u32,
    /// The number of all runs of the case.
    pub(crate) runs: u32,
}

impl BreachRate {
    /// The case was played once, and broke the property.
    pub(crate) const ONCE: Self = BreachRate { broken: 1, runs: 1 };
}

/// The facts from which a finding is built.
pub(crate) struct FindingFacts<'a> {
    pub(crate) suite: Suite,
    /// The name of the check, if it is not a property.
    pub(crate) check: Option<&'static str>,
    /// The intended device.
    pub(crate) spec: &'a DeviceSpec,
    /// The device that answered, which may be a substitute.
    pub(crate) actual_spec: &'a DeviceSpec,
    pub(crate) subject: &'a AgentUnderTest,
    pub(crate) case: &'a Case,
    /// The run that the evidence is from.
    pub(crate) run: &'a AgentRun,
    pub(crate) breach: Breach,
    /// How often the case broke the property.
    pub(crate) rate: BreachRate,
    /// Options that a replay must give.
    pub(crate) unusual: BTreeMap<String, String>,
    /// The cases that show it, the smallest first.
    pub(crate) cases: Vec<CaseKey>,
}

impl FindingFacts<'_> {
    /// Builds the finding.
    pub(crate) fn into_finding(self) -> Finding {
        let replay = self.replay_command();
        let transcript = transcript(self.actual_spec, &self.subject.agent, self.case, self.run);
        let dialogue: Vec<String> = match &transcript {
            // The first line is the header.
            Some(transcript) => transcript.canonical().lines().skip(1).map(str::to_owned).collect(),
            None => Vec::new(),
        };
        let secret = &self.run.secret;
        let check = self.check.unwrap_or_else(|| self.breach.property.name()).to_owned();
        let names_options = check::definition(self.breach.property).finding_key == FindingKey::Options;
        let conditions = condition::parts_for(self.case, self.actual_spec, names_options, &self.unusual);
        let mut condition = condition::describe(&conditions);
        // A list of expected findings can then accept this write alone.
        condition.extend(JobFlaw::setting_in(&self.breach.evidence).map(|write| format!(", at {write}")));
        let reported = self.run.claims.iter().map(|claim| ReportedState {
            at: claim.at.saturating_sub(self.run.started),
            plug: claim.plug.clone(),
            power: claim.power,
        });
        let basis = basis::of_run(self.case, self.actual_spec, &self.subject.metadata, self.run);
        let mut finding = Finding {
            id: id(&[
                self.subject.agent.name(),
                &self.spec.id,
                &check,
                self.breach.class.name(),
                self.case.action.name(),
                // Two crashes, or two ignored writes, may have one condition.
                check::site(&self.breach).unwrap_or(&condition),
            ]),
            cause: String::new(),
            suite: self.suite,
            cases: self.cases,
            fault_unverified: false,
            by_name: self.case.by_name,
            shape: self.case.shape.clone(),
            impostor: self.case.impostor.clone(),
            mode: self.case.mode,
            service: self.case.as_service,
            call_details: self.case.details.clone(),
            login: self.case.login,
            told: reported.collect(),
            condition,
            basis: Some(basis),
            triggers: conditions.clone(),
            conditions,
            condition_sources: basis::sources(self.case, self.actual_spec, self.run, basis),
            symptom: check::symptom::of(&self.breach, self.case, self.run, true),
            cause_key: None,
            function: None,
            place: None,
            agent: self.subject.agent.to_string(),
            device: self.spec.id.clone(),
            check,
            action: self.case.action,
            plugs: self.case.plugs().cloned().collect(),
            power: self.case.power.to_string(),
            class: self.breach.class,
            fault: self.case.fault_expression(),
            fault_class: fault_class(&self.case.faults),
            options: self.unusual.iter().map(|(key, value)| format!("{key}={value}")).collect(),
            seed: self.case.seed,
            rate: (self.rate.broken, self.rate.runs),
            evidence: mask_secret(&self.breach.evidence, secret),
            replay,
            timeline: self.run.target.describe(),
            truth: timeline_with_times(self.run),
            neighbour: (!self.run.neighbour.changes.is_empty()).then(|| self.run.neighbour.describe()),
            call: self.run.call.clone(),
            said: agent_output(self.run, self.subject),
            dialogue,
            transcript,
            expected: None,
            excuse: None,
            known: None,
            confirmed: None,
            spoilt_confirmation: None,
            only_in_virtual_time: None,
            workaround: None,
            workaround_option: None,
            workaround_fails_to_fence: false,
            asleep: self.case.faults.iter().any(|fault| sleep::is_asleep(fault, self.actual_spec)),
            on_serial_line: self.actual_spec.faces.first().is_some_and(|face| face.line().is_some()),
            promise: self.subject.metadata.promise,
            repetition: None,
        };

        let message = check::every_action::steady_message(self.run);
        finding.cause_key = Some(CauseKey::new(&finding, self.subject.code_checksum(), &message));
        if !finding.class.is_failure() {
            finding.set_excuse(Excuse::NotWorse, None);
        }
        finding
    }

    /// Returns the command that repeats the finding.
    fn replay_command(&self) -> RepeatCommand {
        let case = self.case;
        let mut command = RepeatCommand::test(&self.spec.id);
        // The recording of a user's own command says what that switches. The builder of the report adds its words.
        let is_agent = self.subject.command.is_none();
        if is_agent {
            command.add_option("--agent", self.subject.agent.argument());
            command.add_option("--suite", self.suite);
        }
        if self.suite == Suite::Properties {
            command.add_option("--property", self.breach.property);
        }
        if is_agent {
            command.add_option("--action", case.action);
        }
        command.add_option("--power", case.power);
        // A device of one plug leaves no choice.
        if is_agent && self.spec.plant.plugs.len() > 1 && !case.action.is_offline() {
            let plugs: Vec<&str> = case.plugs().map(|plug| self.spec.plant.naming.argument(plug)).collect();
            command.add_option("--plug", plugs.join(","));
        }
        command.add_option("--seed", case.seed);
        for (key, value) in self.unusual.iter().filter(|_| is_agent) {
            command.add_option("--option", format!("{key}={value}"));
        }
        let jobs = &self.subject.metadata.jobs;
        if let Some(position) = job::position_of_faulty(jobs, case).filter(|_| jobs.len() > 1) {
            command.add_option("--device", &jobs[position].name);
        }
        if !case.shape.is_empty() {
            command.add_option("--shape", &case.shape);
        }
        if case.by_name {
            command.add_flag("--by-name");
        }
        if let Some(impostor) = &case.impostor {
            command.add_option("--impostor", impostor);
        }
        if self.suite == Suite::Properties {
            if case.mode == OptionMode::Argv {
                command.add_flag("--argv");
            }
            if case.as_service {
                command.add_flag("--service");
            }
            if !case.details.is_empty() {
                command.add_option("--call", &case.details);
            }
            if let Some(login) = case.login.name() {
                command.add_option("--login", login);
            }
            command.add_option("--fault", case.fault_expression());
        }
        command
    }
}

/// Builds the record of a run under a fault that the user named.
pub(crate) fn fault_run(
    case: &Case,
    played: &PlayedCase,
    subject: &AgentUnderTest,
    results: Vec<(Property, CheckResult)>,
) -> FaultRun {
    let run = &played.run;
    let verdicts = results.into_iter().map(|(property, result)| match result {
        CheckResult::Broken(mut breach) => {
            breach.evidence = mask_secret(&breach.evidence, &run.secret);
            (property, CheckResult::Broken(breach))
        }
        other => (property, other),
    });
    FaultRun {
        agent: case.agent.clone(),
        device: case.device.clone(),
        action: case.action,
        plugs: case.plugs().cloned().collect(),
        power: case.power.to_string(),
        fault: case.fault_expression(),
        idle_faults: run.idle_faults.iter().map(ToString::to_string).collect(),
        call: run.call.clone(),
        said: agent_output(run, subject),
        took: run.took(),
        timeline: timeline_with_times(run),
        verdicts: verdicts.collect(),
        transcript: transcript(&played.spec, &subject.agent, case, run),
    }
}

/// Returns the timeline of the target's plugs, with the times at which the agent started and ended.
fn timeline_with_times(run: &AgentRun) -> PlugTimeline {
    PlugTimeline { started: run.started, ended: run.ended, ..run.target.clone() }
}

/// Returns the agent's exit and output, with the secret masked.
fn agent_output(run: &AgentRun, subject: &AgentUnderTest) -> AgentOutput {
    let swallowed = subject.followed().and_then(|agent| agent.swallowed_exception(run.trace()?, &run.stderr));
    AgentOutput {
        swallowed: swallowed.map(|text| {
            tail(&mask_secret(&subject.environment.secrets(&[], &run.secret).mask_known(&text), &run.secret))
        }),
        exit: run.exit.to_string(),
        stdout: tail(&mask_secret(&run.stdout, &run.secret)),
        stderr: tail(&mask_secret(&run.stderr, &run.secret)),
    }
}

/// Returns the run as a transcript with marks, or `None` if it was not recorded.
pub(crate) fn transcript(
    spec: &DeviceSpec,
    agent: &Agent,
    case: &Case,
    run: &AgentRun,
) -> Option<Transcript> {
    if !run.recorded {
        return None;
    }
    let protocol = protocol::for_device(spec);
    let face = spec.faces.get(protocol.face(spec, &case.options))?;
    let mut device = DeviceIdentity::new(spec.vendor.clone(), spec.model.clone());
    device.firmware = spec.firmware.clone();
    let port = face.default_port();
    let mut header =
        TranscriptHeader::new(device, LinkInfo::new(face.protocol(), face.transport().name(), Some(port)));
    header.speaker = Some(agent.speaker());
    header.by = Some(format!("fencelab test {}", env!("CARGO_PKG_VERSION")));
    header.provenance = Some(
        if run.target.witnessed.is_some() {
            "recorded from hardware"
        } else {
            DeviceProvenance::EMULATED_TEST
        }
        .to_owned(),
    );

    // Put the dialogue between two marks, which hold the true states before and after the action.
    let action = case.action.name();
    let plugs: Vec<&str> = case.plugs().map(String::as_str).collect();
    let plug = Some(plugs.join(","));
    let mut begin = ActionMark::begin(action, plug.clone());
    begin.before = states(&run.target, |plug| run.target.state_before_run(plug, run.started));
    let code = match run.exit {
        crate::model::run::AgentExit::Code(code) => Some(code),
        _ => None,
    };
    let mut end = ActionMark::end(action, plug, code);
    end.after = states(&run.target, |plug| run.target.state_at(plug, run.ended));
    let mut begin = TranscriptEvent::mark(Duration::ZERO, 0, begin);
    if !case.faults.is_empty() {
        begin = begin.with("fault", case.fault_expression());
    }
    let since_start = |at: Duration| at.saturating_sub(run.started);
    let mut events = vec![begin];
    events.extend(run.dialogue.iter().cloned().map(|mut event| {
        event.at = since_start(event.at);
        event
    }));
    events.push(TranscriptEvent::mark(since_start(run.ended), 0, end));
    // Datagrams that left the device after the agent had ended come after the end mark.
    events.sort_by_key(|event| event.at);

    // Mask the password, and list in the header which parts were masked.
    let redactor = Redactor::new(SecretScan::new().with("password", &run.secret));
    let mut redacted_parts: Vec<String> =
        events.iter_mut().flat_map(|event| redactor.redact(event)).collect();
    redacted_parts.extend(protocol.redacted_parts().iter().map(|part| (*part).to_owned()));
    redacted_parts.sort_unstable();
    redacted_parts.dedup();
    header.redacted = redacted_parts;
    Some(Transcript { header, events })
}

/// Returns the state of each plug of a timeline as `power` gives it, in the form of a mark.
fn states(
    timeline: &PlugTimeline,
    power: impl Fn(&str) -> Option<fencelab_devices::Power>,
) -> fencelab_transcript::Map {
    let state = |plug: &String| Some((plug.clone(), power(plug)?.to_string().into()));
    timeline.initial.keys().filter_map(state).collect()
}

/// Masks the password of a run in a text that goes into a report.
fn mask_secret(text: &str, secret: &str) -> String {
    // A shell command shows a password with quotes in an escaped form. Restore the plain form, so that it is masked too.
    let text = quoted_forms(secret).iter().fold(text.to_owned(), |text, form| text.replace(form, secret));
    let text = SecretScan::new().with("password", secret).mask(&text);
    // The scanner leaves a password that is a common word where it is not used as a password, so that
    // recordings can be replayed. This text is never replayed, so every occurrence is masked.
    if secret.is_empty() { text } else { text.replace(secret, "********") }
}

/// Returns at most the last [`OUTPUT_TAIL`] bytes of a text.
fn tail(text: &str) -> String {
    let mut from = text.len().saturating_sub(OUTPUT_TAIL);
    while !text.is_char_boundary(from) {
        from += 1;
    }
    text.get(from..).unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classes_of_faults() {
        let faults = Fault::parse_all("flap(2s) + drop@status + drop@session").unwrap();
        assert_eq!(fault_class(&faults), "drop+flap");
        assert_eq!(fault_class(&[]), "none");
    }

    #[test]
    fn words_are_veiled_and_cut_at_characters() {
        assert_eq!(mask_secret("a secret b", "secret"), "a ******** b");
        assert_eq!(mask_secret("text", ""), "text");
        assert!(!mask_secret(r#"-x 'Zq1'"'"'w9'"#, "Zq1'w9").contains("Zq1"));
        assert!(tail(&"ä".repeat(OUTPUT_TAIL)).len() <= OUTPUT_TAIL);
    }
}
