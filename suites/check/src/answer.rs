//! The three lines with which each output begins: what failed, why, and what to do.

use serde::{Deserialize, Serialize};

use crate::finding::{FindingRole, first_sentence, join_with_and};
use crate::log::cause_in_words;
use crate::report::usual_devices;
use crate::{
    CauseKind, CheckFinding, CheckReport, FencingOutcome, FindingKind, LoggedCause, LoggedFencing, Severity,
};

/// The causes that remain if a device shows its state without an error.
const BEYOND_THE_PROBE: [CauseKind; 3] =
    [CauseKind::NotPermitted, CauseKind::DeviceError, CauseKind::PowerUnchanged];

/// The gravest result of a check.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct CheckAnswer {
    /// What failed, or that nothing did.
    pub what: String,
    /// The reason, as far as the input shows it.
    pub why: String,
    /// What to do next.
    pub advice: String,
}

impl CheckReport {
    /// Returns the answer for the gravest finding that is not accepted.
    #[must_use]
    pub fn answer(&self) -> CheckAnswer {
        let answer = self.gravest_answer();
        let advice = self.taken.open_advice(&answer.advice);
        if advice.is_empty() {
            let advice = "Read the device's own log, and the lines around the failure. Then fence the node again, at a time when it is safe to reboot.";
            return CheckAnswer { advice: advice.to_owned(), ..answer };
        }
        CheckAnswer { advice, ..answer }
    }

    fn gravest_answer(&self) -> CheckAnswer {
        let open =
            self.findings.iter().filter(|finding| !finding.accepted && finding.severity != Severity::Note);
        // What has happened comes before what may happen, and a known cause before an unknown one. A request for a
        // mistyped name says nothing about the cluster.
        let gravest = open.min_by_key(|finding| {
            let fencing = self.fencing_of(finding);
            let is_unexplained = fencing.is_none_or(|fencing| fencing.causes.is_empty());
            let is_mistyped = fencing.is_some_and(|fencing| fencing.has(CauseKind::TargetUnknown));
            let is_undecided = finding.severity > Severity::Warning;
            let may_be_mistyped = fencing.is_some_and(is_request_without_device);
            (
                is_undecided,
                is_mistyped,
                finding.severity,
                fencing.is_none(),
                may_be_mistyped,
                is_unexplained,
                finding.is_common(),
            )
        });

        let Some(finding) = gravest else { return self.answer_without_findings() };
        match self.fencing_of(finding) {
            Some(fencing) if fencing.outcome == FencingOutcome::Failed => self.for_failure(fencing),
            Some(fencing) => from_fencing(fencing),
            None if finding.is_common() => {
                self.last_success().map_or_else(|| from_finding(finding), from_fencing)
            }
            None => from_finding(finding),
        }
    }

    /// Answers for a failure in the logs, with what the rules and the probe say about its devices.
    fn for_failure(&self, failure: &LoggedFencing) -> CheckAnswer {
        let answer = from_fencing(failure);
        let cause = last_cause(failure);
        let mistake = match cause {
            Some(cause) => leading_mistake(cause),
            None => failure.broken_device(&self.findings, &usual_devices(failure, &self.nodes)),
        };
        if let Some(mistake) = mistake {
            let logged = cause
                .filter(|cause| cause.candidates.is_empty())
                .map(|cause| format!(" The logs fit that: {}", cause.statement));
            let why = format!("{}{}", mistake.brief(), logged.unwrap_or_default());
            return CheckAnswer { why, advice: from_finding(mistake).advice, ..answer };
        }

        match cause {
            Some(cause) => self.with_working_device(cause, failure, answer),
            None => self.with_other_evidence(failure, answer),
        }
    }

    /// Narrows the cause of a failure down, if the probe has read the state from its device.
    fn with_working_device(
        &self,
        cause: &LoggedCause,
        failure: &LoggedFencing,
        answer: CheckAnswer,
    ) -> CheckAnswer {
        let is_target = |node: &String| failure.target.as_ref().is_none_or(|target| target == node);
        let plugs = self.probe.iter().flat_map(|probe| &probe.plugs);
        let mut plugs =
            plugs.filter(|plug| cause.devices.contains(&plug.device) && plug.nodes.iter().any(is_target));
        let Some(plug) = plugs.find(|plug| ["on", "off"].contains(&plug.state.as_str())) else {
            return answer;
        };

        let why = format!("{} The probe can read the state from {} now", answer.why, plug.device);
        let left = cause.candidates.iter().filter(|kind| BEYOND_THE_PROBE.contains(kind));
        let left = Vec::from_iter(left.filter_map(|kind| cause_in_words(*kind)));
        if left.is_empty() || left.len() == cause.candidates.len() {
            return CheckAnswer { why: format!("{why}."), ..answer };
        }
        let why = format!("{why}. That leaves {}, unless the fault has passed.", left.join(", or "));
        let advice = format!(
            "Check that the account or SNMP community of {} may switch the power, which the probe cannot test. {}",
            plug.device, answer.advice
        );
        CheckAnswer { why, advice: advice.trim_end().to_owned(), ..answer }
    }

    /// Answers for a failure whose own lines show no cause. Nothing ties the rest of the input to it, so that
    /// is shown beside it, and not as its cause.
    fn with_other_evidence(&self, failure: &LoggedFencing, answer: CheckAnswer) -> CheckAnswer {
        let mut lasting = self.fencings.iter().filter(|other| other.target.is_none() && !other.recovered);
        let logged = lasting.find(|other| !other.causes.is_empty()).map(from_fencing);
        let found = self.findings.iter().find(|finding| may_explain(finding, failure));
        let Some(other) = logged.or(found.map(from_finding)) else { return answer };

        let why = format!("{} This may be related: {}", answer.why, other.why);
        CheckAnswer { what: answer.what, why, advice: other.advice }
    }

    /// Returns the fencing in the logs that a finding stands for.
    pub(crate) fn fencing_of(&self, finding: &CheckFinding) -> Option<&LoggedFencing> {
        self.fencings.iter().rfind(|fencing| fencing.has_led_to(finding))
    }

    fn last_success(&self) -> Option<&LoggedFencing> {
        self.fencings
            .iter()
            .rfind(|fencing| fencing.outcome.is_success() && fencing.action.as_deref() != Some("on"))
    }

    fn answer_without_findings(&self) -> CheckAnswer {
        if let Some(fencing) = self.last_success() {
            return from_fencing(fencing);
        }

        let (what, why, advice) = if self.findings.iter().any(|finding| finding.accepted) {
            (
                "No problems were found, apart from the findings that you accepted.",
                "Accepted findings are shown, but do not affect the exit code.",
                "Read them again whenever the cluster changes.",
            )
        } else if self.nodes.is_empty() {
            (
                "No lasting failure was found.",
                "The logs show no failure that is still unresolved.",
                "To check the configuration too, pass it together with the logs.",
            )
        } else {
            return self.answer_for_pass();
        };
        CheckAnswer { what: what.to_owned(), why: why.to_owned(), advice: advice.to_owned() }
    }

    /// Says what a pass rests on.
    fn answer_for_pass(&self) -> CheckAnswer {
        let is_rehearsed = self.rehearsals.iter().any(|rehearsal| !rehearsal.nodes.is_empty());
        let probe = self.probe.as_ref().filter(|probe| !probe.plugs.is_empty());
        let mut basis = vec!["the files".to_owned()];
        basis.extend(is_rehearsed.then(|| "a rehearsal with emulated devices".to_owned()));
        basis.extend(probe.map(|probe| format!("the real devices, asked from {}", probe.from)));

        let (condition, advice) = match probe {
            Some(_) => (
                "can also switch the power",
                "Fence each node once, at a time when it is safe to reboot. The probe switches nothing, so it cannot detect a read-only account, or a wrong plug that happens to be on.",
            ),
            None => (
                "work as they are configured",
                "Ask the real devices with `fencelab check --probe`. Then fence each node once, at a time when it is safe to reboot.",
            ),
        };
        let knows_services = self.failover.as_ref().is_none_or(|failover| failover.obstacle.is_none());
        let what = if knows_services {
            "No mistake was found."
        } else {
            "No mistake was found in the fencing, but failover was not checked."
        };
        let fencing = format!(
            "Each node can be fenced, if the devices {condition}. This result is based on {}.",
            join_with_and(basis)
        );
        let why = Vec::from_iter([fencing].into_iter().chain(self.failover_statement())).join(" ");
        CheckAnswer { what: what.to_owned(), why, advice: advice.to_owned() }
    }
}

/// Returns whether a person has asked to fence a name for which no device was found.
fn is_request_without_device(fencing: &LoggedFencing) -> bool {
    fencing.trigger.as_ref().is_some_and(|trigger| trigger.kind == CauseKind::ManualRequest)
        && (fencing.has(CauseKind::NoDevice) || fencing.has(CauseKind::NotInHostList))
}

/// Returns the cause that has ended a fencing: that of its last device. A crash kernel is not expected to answer.
fn last_cause(fencing: &LoggedFencing) -> Option<&LoggedCause> {
    fencing.causes.iter().rfind(|cause| cause.kind != CauseKind::NoDump).or(fencing.causes.first())
}

/// Returns the mistake that explains a cause best. That a node cannot be fenced only repeats the log.
fn leading_mistake(cause: &LoggedCause) -> Option<&CheckFinding> {
    let mistakes =
        cause.findings.iter().filter(|finding| finding.is_mistake() && finding.can_prevent_fencing());
    mistakes.min_by_key(|finding| (finding.kind == FindingKind::UnfenceableNode, finding.severity))
}

/// Returns whether a finding can make fencing fail, and is not about another node or device.
fn may_explain(finding: &CheckFinding, failure: &LoggedFencing) -> bool {
    use FindingKind as Kind;

    let is_about_it = [(&failure.target, &finding.nodes), (&failure.device, &finding.devices)]
        .iter()
        .all(|(name, names)| names.is_empty() || name.as_ref().is_none_or(|name| names.contains(name)));
    let can_fail = match finding.kind {
        Kind::UnfenceableNode => failure.target.is_some() && finding.severity == Severity::Error,
        Kind::UnknownNode
        | Kind::UnknownTargets
        | Kind::BrokenLevel
        | Kind::VictimOnly
        | Kind::UnusableDevice
        | Kind::ShortTimeout
        | Kind::FailedDevice => failure.target.is_some() && finding.severity != Severity::Note,
        Kind::UnknownOption | Kind::OldProtocol => true,
        Kind::LogIncomplete => finding.role == FindingRole::MentionedError,
        Kind::SbdSetting | Kind::RehearsalLied => false,
        _ => finding.can_prevent_fencing(),
    };
    can_fail && is_about_it && !finding.accepted
}

fn from_fencing(fencing: &LoggedFencing) -> CheckAnswer {
    let what = fencing.headline();
    // The trigger says why a node was fenced, but not why that failed.
    let is_failure = fencing.outcome == FencingOutcome::Failed;
    let trigger = fencing.trigger.as_ref().filter(|_| !is_failure);
    // Of several devices, the last one has ended the attempt. A crash kernel is not expected to answer.
    let cause = fencing.causes.iter().rfind(|cause| cause.kind != CauseKind::NoDump);
    let Some(cause) = cause.or(trigger).or(fencing.causes.first()) else {
        let gap = fencing.gaps.last();
        let why = gap.map_or("The logs do not show why.", |gap| &gap.statement);
        let advice = gap.and_then(|gap| gap.advice.as_deref()).unwrap_or("Add the logs of all nodes.");
        return CheckAnswer { what, why: why.to_owned(), advice: advice.to_owned() };
    };

    let fixable =
        cause.findings.iter().find(|finding| finding.severity <= Severity::Warning && finding.planned);
    let advice = match fixable {
        Some(finding) => from_finding(finding).advice,
        None if cause.findings.iter().any(|finding| finding.kind == FindingKind::OldProtocol) => {
            format!("Try lanplus=1 first, which most BMCs need. {}", cause.advice)
        }
        None if !cause.advice.is_empty() => cause.advice.clone(),
        None if fencing.outcome.is_success() => "No action is needed if the fencing was intended.".to_owned(),
        // The run has already followed the advice of this cause.
        None if !fencing.causes.is_empty() => String::new(),
        None => "Add the logs of all nodes.".to_owned(),
    };

    // That a node cannot be fenced only repeats the log, so a finding that says why comes first.
    let fitting = cause.findings.iter().filter(|finding| finding.severity != Severity::Note);
    let why = match fitting.min_by_key(|finding| finding.kind == FindingKind::UnfenceableNode) {
        Some(finding) => {
            format!("{} The input also shows: {}", cause.statement, first_sentence(&finding.reason))
        }
        None => cause.statement.clone(),
    };
    CheckAnswer { what, why, advice }
}

fn from_finding(finding: &CheckFinding) -> CheckAnswer {
    let (harm, _) = harm_and_remedy(finding.kind);
    let why = finding.brief().to_owned();
    if finding.severity == Severity::Unknown && finding.kind.severity() < Severity::Unknown {
        // A gap in the input is stated after the remedy, which then no longer ends the reason.
        let general = "To confirm this or rule it out, pass the whole configuration with its real values.";
        let advice = finding.split_reason().map_or(general, |(_, remedy)| remedy);
        return CheckAnswer { what: format!("Not confirmed: {harm}."), why, advice: advice.to_owned() };
    }

    let advice = match (finding.planned, finding.kind) {
        (true, FindingKind::FencingDisabled) => {
            "Follow the plan below, which enables fencing last.".to_owned()
        }
        (true, _) => format!("{} The plan below has the commands.", remedy_of(finding)),
        (false, _) => remedy_of(finding),
    };
    CheckAnswer { what: format!("{harm}."), why, advice }
}

fn remedy_of(finding: &CheckFinding) -> String {
    finding.remedy.clone().unwrap_or_else(|| format!("{}.", harm_and_remedy(finding.kind).1))
}

/// Says what the administrator must do about a finding that no command fixes, and about a number of `others` like it.
pub(crate) fn decision_for(finding: &CheckFinding, others: usize) -> String {
    let more = match others {
        0 => String::new(),
        1 => format!(" Do the same for the other {} finding.", finding.kind.name()),
        _ => format!(" Do the same for the {others} other {} findings.", finding.kind.name()),
    };
    format!("{} {}{more}", finding.brief(), remedy_of(finding))
}

/// Returns what a kind of finding means for the cluster, and what usually cures it.
fn harm_and_remedy(kind: FindingKind) -> (&'static str, &'static str) {
    use FindingKind as Kind;

    const UNSAFE: &str = "The cluster can consider a node fenced while it is still running";
    const UNUSABLE: &str = "A fence device cannot work";
    const RISKY: &str = "A setting does not work as intended";
    const UNKNOWN: &str = "The check cannot say whether fencing works";

    match kind {
        Kind::FencingFailed | Kind::FencingTrouble => ("The cluster has had a failure", "Read its timeline"),
        Kind::FencingDisabled => (
            "Fencing is switched off",
            "Enable fencing only when each node has a working fence device, or else Pacemaker recovers no service. Set up the devices, fix the other findings, and check again",
        ),
        Kind::UnfenceableNode => {
            ("A node cannot be fenced", "Give the node a fence device that other nodes can run")
        }
        Kind::UnknownNode => (RISKY, "Use the names that `crm_node -l` shows"),
        Kind::BrokenLevel => ("A fencing level cannot work", "Correct the devices of the level"),
        Kind::SharedPlug | Kind::CrossedNames => {
            ("The wrong node can be fenced", "Give each node its own plug or address")
        }
        Kind::SplitFeeds => (UNSAFE, "Configure fencing to switch off all power feeds of the node together"),
        Kind::VictimOnly | Kind::UnusableDevice => (UNUSABLE, "Allow the other nodes to run the device"),
        Kind::MissingOption | Kind::NoLogin => (UNUSABLE, "Add the missing options"),
        Kind::InvalidValue | Kind::RehearsalFailed | Kind::ReservationSetting | Kind::OldProtocol => {
            (UNUSABLE, "Correct the options of the device")
        }
        Kind::UnusableAddress => (UNUSABLE, "Correct the address of the device"),
        Kind::LyingOption | Kind::RehearsalLied => (UNSAFE, "Correct the options of the device"),
        Kind::IdleAgent | Kind::LyingAgent | Kind::ReservationOnly => {
            (UNSAFE, "Use a device that stops the node")
        }
        Kind::UnsafeSbd => (UNSAFE, "Correct the settings of sbd"),
        Kind::BrokenSbd => ("sbd can stop healthy nodes", "Correct the settings of sbd"),
        Kind::SingleFailure | Kind::SharedPower => {
            ("One failure can prevent fencing", "Add a second way to fence the node")
        }
        Kind::FenceLoop => {
            ("Two nodes can fence each other in turn", "Make each node wait for the other when it boots")
        }
        Kind::FenceRace => ("Two nodes can fence each other", "Add a delay"),
        Kind::NoQuorum => ("The cluster loses quorum when one node fails", "Add a quorum device"),
        Kind::NoFailover => ("A service can stay down", "Remove what keeps the service down"),
        Kind::UnboundMount => (
            "A failover can fail to mount a file system",
            "Order the file system after the promotion of its DRBD resource, and colocate it with the promoted role",
        ),
        Kind::ShortTimeout => ("Fencing can time out", "Raise the timeout"),
        Kind::UnknownOption
        | Kind::InvalidOption
        | Kind::IgnoredOption
        | Kind::SbdSetting
        | Kind::RecommendedValue => (RISKY, "Correct or remove the setting"),
        Kind::UnsafeOption => ("Resources can run twice", "Correct or remove the setting"),
        Kind::NoUnfencing => ("A node never registers its reservation key", "Let each node unfence itself"),
        Kind::FailedDevice => (
            "A fence device has failed",
            "Add the log of that node, which has the agent's message. Ask the device with `fencelab check --probe`",
        ),
        Kind::PlugOff => (UNSAFE, "Correct the plug or the address"),
        Kind::PlugUnknown => {
            ("A device does not know a node", "Put one of the device's plugs into pcmk_host_map")
        }
        Kind::ProbeFailed => ("A fence device does not work", "Correct the options of the device"),
        Kind::UnknownTargets => (
            UNKNOWN,
            "Set pcmk_host_list or pcmk_host_map. Without them, only `fencelab check --probe` can ask the device",
        ),
        Kind::LogIncomplete => (UNKNOWN, "Add the cluster's logs from all nodes"),
        Kind::UnknownVersion | Kind::UnknownAgent | Kind::NotEvaluated | Kind::SbdNotChecked => {
            (UNKNOWN, "Check that part by hand")
        }
    }
}
