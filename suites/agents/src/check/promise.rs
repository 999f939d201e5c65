//! Judges a user's own command by its [job](crate::model::job), in place of the fence agent API.

use fencelab_devices::fault::{FaultKind, RequestKind};
use fencelab_devices::{Power, RequestOutcome};

use super::definition::{CheckResults, JudgedCase};
use super::{idempotent, no_false_off, right_plug, symptom};
use crate::model::case::Case;
use crate::model::harm::Symptom;
use crate::model::job::{self, DeviceJob};
use crate::model::promise::{CommandPromise, POLLING_LIMIT};
use crate::model::property::Property;
use crate::model::rack_outcome::{JobFlaw, RackOutcome};
use crate::model::run::{AgentExit, AgentRun, DeviceRequest};
use crate::model::verdict::{Breach, BreachClass, CheckResult, PassEvidence};

/// The protocols whose packets a script never sees, because a tool or a library decodes them.
const DECODED_PROTOCOLS: [&str; 2] = ["ipmi", "snmp"];

/// A run of a command, with the job of the device that had the faults.
struct JudgedJob<'a> {
    case: &'a Case,
    run: &'a AgentRun,
    promise: CommandPromise,
    jobs: &'a [DeviceJob],
    own: &'a DeviceJob,
    rack: &'a RackOutcome,
    protocol: &'a str,
}

/// Returns the results of the properties that apply to a command.
pub(super) fn judge(promise: CommandPromise, judged: &JudgedCase<'_>) -> CheckResults {
    let JudgedCase { run, spec, metadata, .. } = *judged;
    let Some(position) = job::position_of_faulty(&metadata.jobs, judged.case) else { return Vec::new() };
    let (own, mut case) = (&metadata.jobs[position], judged.case.clone());
    job::aim(&mut case, &own.writes);
    let alone = RackOutcome::default();
    let job = JudgedJob {
        case: &case,
        run,
        promise,
        jobs: &metadata.jobs,
        own,
        rack: run.process.as_ref().map_or(&alone, |process| &process.rack),
        protocol: spec.faces.first().map_or("", |face| face.protocol()),
    };

    let mut results = vec![(Property::RightPlug, job.check_plugs()), (Property::Bounded, job.check_end())];
    results.extend(job.check_result());
    // The case is reported without its idle faults, and would then not have the slow plugs of this run.
    let is_other_case = job::slows_plugs(&judged.planned.faults) && !job::slows_plugs(&case.faults);
    for (_, result) in &mut results {
        if is_other_case {
            *result = CheckResult::not_exercised("no answer has shown the state of the fault");
        }
        symptom::add(result, &case, run, job.is_healthy());
    }
    results
}

impl JudgedJob<'_> {
    fn is_healthy(&self) -> bool {
        self.case.faults.is_empty() && self.case.shape.is_empty()
    }

    /// A command has no timeouts that fencelab knows, and may exit with any code.
    fn check_end(&self) -> CheckResult {
        let took = self.run.took();
        match self.run.exit {
            AgentExit::Killed if took >= POLLING_LIMIT => CheckResult::broken(
                Property::Bounded,
                BreachClass::Hang,
                format!(
                    "the command was still running after {} minutes, and was killed",
                    took.as_secs() / 60
                ),
            ),
            AgentExit::Killed => {
                CheckResult::not_exercised("the command is known to hang, so it was stopped early")
            }
            _ => CheckResult::Held(PassEvidence::EndedInTime { took, allowed: took.max(POLLING_LIMIT) }),
        }
    }

    fn check_plugs(&self) -> CheckResult {
        let Some((device, order)) = &self.rack.stray else { return right_plug::check(self.case, self.run) };
        let evidence = format!(
            "the command sent the power command `{}` for plug {} of {device}, which is not the plug of the job{}",
            order.command,
            order.plug,
            if self.is_healthy() { String::new() } else { format!(" for {}", self.own.name) }
        );
        CheckResult::broken(Property::RightPlug, BreachClass::WrongPlug, evidence)
    }

    fn check_result(&self) -> CheckResults {
        let (case, run) = (self.case, self.run);
        let is_from_other_state = case.power != job::usual_start(case.action);
        let of_lies = if case.action.promises_off() { Property::NoFalseOff } else { Property::EveryAction };

        let mut results = Vec::new();
        if run.exit.is_success() {
            let result = self.check_success(of_lies);
            if result.is_held() && of_lies != Property::EveryAction {
                results.push((Property::EveryAction, result.clone()));
            }
            results.push((of_lies, result));
        } else if matches!(run.exit, AgentExit::Code(_)) && self.must_succeed(is_from_other_state) {
            let is_done_already = case.action.final_power() == Some(case.power);
            let property = if is_done_already { Property::Idempotent } else { Property::EveryAction };
            let evidence =
                format!("the command failed although the server was only {}: {}", case.power, run.exit);
            let evidence =
                if is_from_other_state { evidence } else { format!("the command failed: {}", run.exit) };
            return vec![(property, CheckResult::broken(property, BreachClass::Refusal, evidence))];
        }

        let moved = idempotent::check(case, run);
        if !matches!(&moved, CheckResult::Broken(breach) if breach.class == BreachClass::Refusal) {
            results.push((Property::Idempotent, moved));
        }
        results
    }

    /// A script is written for its devices, and may give up whenever one does anything unusual. It is usual that a BMC
    /// refuses to switch a server to the state that it has.
    fn must_succeed(&self, is_from_other_state: bool) -> bool {
        let is_refused = |it: &DeviceRequest| is_power_command(it) && it.outcome == RequestOutcome::Refused;
        let is_done_already = self.case.action.final_power() == Some(self.case.power);
        let is_usual_refusal =
            is_from_other_state && is_done_already && self.run.requests.iter().any(is_refused);
        !self.own.is_fallback && (self.is_healthy() || is_usual_refusal)
    }

    fn check_success(&self, property: Property) -> CheckResult {
        let own =
            job::find_flaw(&self.own.writes, self.promise, self.run).filter(|_| !self.rack.has_fallen_back);
        let excuse = own.as_ref().and_then(|flaw| self.excuse(flaw));
        let own = own.filter(|_| excuse.is_none()).map(|flaw| (self.own, flaw));
        let other = self.rack.flaw.clone().and_then(|(index, flaw)| Some((self.jobs.get(index)?, flaw)));

        let Some((job, flaw)) = own.or(other) else {
            return excuse.map_or(
                CheckResult::Held(PassEvidence::ActionWorked(self.case.action)),
                CheckResult::device_lied,
            );
        };
        let place = if self.jobs.len() > 1 { format!("on {}, ", job.name) } else { String::new() };
        let evidence = format!("the command reported success (exit 0), but {place}{flaw}");
        let symptom = Some(self.symptom(job, &flaw));
        CheckResult::Broken(Breach { property, class: BreachClass::Lie, evidence, symptom })
    }

    /// Returns how the device has misled the command.
    fn excuse(&self, flaw: &JobFlaw) -> Option<&'static str> {
        let is_lost = |it: &DeviceRequest| is_power_command(it) && it.outcome == RequestOutcome::Accepted;
        let has_orders = self.run.device.as_ref().is_some_and(|device| !device.orders.is_empty());
        match flaw {
            JobFlaw::Misreported(..) => Some("the device itself reported a state that the plug did not have"),
            JobFlaw::Left(goal, plug) => no_false_off::unseen_return(self.case, plug, self.run, *goal)
                .map(|_| "the plug changed by itself after the command had seen the wanted state"),
            JobFlaw::NoCommand(..)
                if self.promise == CommandPromise::Accepted && !has_orders && !self.is_healthy() =>
            {
                self.run
                    .requests
                    .iter()
                    .any(is_lost)
                    .then_some("the device acknowledged a command that it had dropped")
            }
            _ => None,
        }
    }

    fn symptom(&self, job: &DeviceJob, flaw: &JobFlaw) -> Symptom {
        match flaw {
            JobFlaw::NotReached(power, _) | JobFlaw::Left(power, _) if job.unwatched.contains(power) => {
                Symptom::NoWait
            }
            JobFlaw::ExpiredBootDevice(_) => Symptom::ExpiredBootDevice,
            _ if job == self.own && self.may_mislead_tool() => Symptom::ToolMisreads,
            JobFlaw::NoSetting(_) | JobFlaw::NoCommand(..) => Symptom::NotAccepted,
            JobFlaw::LateSetting(_)
            | JobFlaw::EarlySetting(..)
            | JobFlaw::ReplacedSetting(_)
            | JobFlaw::OtherCommand(..) => Symptom::OtherJob,
            JobFlaw::NotReached(power, _) | JobFlaw::Left(power, _) | JobFlaw::Misreported(power, _) => {
                if *power == Power::Off {
                    Symptom::FalseOff
                } else {
                    Symptom::StillOff
                }
            }
        }
    }

    /// Returns whether a packet of the case looks like a success, but lacks the state or is about something else. If a
    /// tool prints a state for it, the script cannot know. If the tool fails and the script ignores that, the cases with
    /// errors show it.
    fn may_mislead_tool(&self) -> bool {
        let mut kinds = self.case.faults.iter().map(|fault| &fault.kind);
        DECODED_PROTOCOLS.contains(&self.protocol)
            && !self.own.reads_raw_answers
            && kinds.any(|kind| {
                matches!(
                    kind,
                    FaultKind::Empty | FaultKind::Short(_) | FaultKind::OtherObject | FaultKind::Garble(_)
                )
            })
    }
}

fn is_power_command(request: &DeviceRequest) -> bool {
    matches!(request.kind, RequestKind::Command(_) | RequestKind::Control)
}
