//! Says which answers a device had to invent, and how to record the real ones.

use fencelab_devices::{DeviceSpec, Invention, ReplayFace};

use crate::model::case::{Action, LoginKind};
use crate::model::cell::ReportCell;
use crate::model::only_plug;
use crate::model::property::Property;
use crate::model::shell::shell_quote;
use crate::model::subject_kind::SubjectKind;
use crate::model::unrecorded::{GapWeight, UnjudgedCase, UnrecordedAnswer, reason};
use crate::model::untested::{UntestedPart, UntestedReason};
use crate::report::Report;
use crate::search::pair::TestPair;
use crate::search::plan::Plan;

/// The checks that other cases cannot pass while an ordinary call is not judged.
const ABOUT_EVERY_CALL: [Property; 3] = [Property::NoFalseOff, Property::RightPlug, Property::EveryAction];

impl Report {
    /// Returns the messages about missing recordings that do not fail the run.
    pub fn unrecorded_remarks(&self) -> impl Iterator<Item = &String> {
        let answers = self.coverage.iter().flat_map(|coverage| &coverage.unrecorded);
        answers.filter(|answer| !answer.fails_run).map(|answer| &answer.message)
    }

    /// Returns a message that begins with an agent's path without the folder, unless two agents have that name.
    #[must_use]
    pub fn without_agent_folder<'a>(&self, message: &'a str) -> &'a str {
        let mut agents = self.cells.iter().map(|cell| cell.agent.as_str());
        let named =
            agents.clone().find(|it| message.strip_prefix(it).is_some_and(|rest| rest.starts_with(" on ")));
        let Some(path) = named else { return message };
        let Some((folder, name)) = path.rsplit_once('/') else { return message };

        let is_ambiguous = agents.any(|other| other != path && other.rsplit('/').next() == Some(name));
        if is_ambiguous { message } else { &message[folder.len() + 1..] }
    }
}

/// Adds the missing recordings to a report whose cells have no verdicts yet.
pub(super) fn add(plan: &Plan, pairs: &[TestPair], report: &mut Report) {
    for command in pairs.iter().filter_map(|pair| pair.subject.command.as_ref()) {
        let blocked = command.blocked_attempts();
        if let Some(hosts) = blocked.host_list() {
            let advice = if command.has_copies() {
                format!(
                    "Only the hosts of the healthy run get a copy. If that is a fallback device, the test needs \
                     recordings of it and of the command (docs/regressions/scripts.md#several-devices). {}",
                    blocked.service_advice()
                )
            } else {
                format!(
                    "{}. A fallback device can be recorded on its own into the same folder",
                    blocked.host_advice()
                )
            };
            let message = format!(
                "under some faults, the command also tried to reach {hosts}, which the sandbox refused. {advice}"
            );
            report.add_trouble(
                UntestedPart::new(UntestedReason::Other, message).with_subject(hosts.replace(", ", " ")),
            );
        }
        if command.has_moved_writes() {
            let message = "the command's requests differ between healthy runs, so its writes could not be refused one by \
                           one; let it send the same requests in the same order each time";
            report.add_trouble(UntestedPart::new(UntestedReason::Other, message.to_owned()));
        }
        for problem in blocked.describe_paths().into_iter().chain(command.describe_uncompared()) {
            report.add_trouble(UntestedPart::new(UntestedReason::Other, problem));
        }
    }
    for coverage in &mut report.coverage {
        let Some(pair) = pairs
            .iter()
            .find(|pair| pair.spec.id == coverage.device && pair.subject.agent.to_string() == coverage.agent)
        else {
            continue;
        };
        coverage.on_draft = pair.spec.is_draft();
        coverage.left_out.extend(&pair.spec.provenance.left_out);
        coverage.left_out_faults.extend(pair.spec.left_out_faults().into_iter().map(str::to_owned));
        coverage.witnessed_plug = only_plug::witnessed_plug(&pair.spec);
        // A user's own command is for one plug anyway.
        coverage.only_plug = only_plug::of_draft(&pair.spec)
            .filter(|_| coverage.promise.is_none())
            .map(str::to_owned)
            .or(coverage.only_plug.take());
        coverage.plugs_by = pair.spec.plant.naming.given.as_ref().map(|names| names.column.clone());

        let mut answers = Vec::new();
        for case in coverage.unjudged.sorted() {
            if case.prevents_pass() && (pair.spec.is_draft() || case.invention == Invention::ReadWithoutWrite)
            {
                let cells = report.cells.iter_mut();
                withhold_passes(
                    cells.filter(|it| it.agent == coverage.agent && it.device == coverage.device),
                    &case,
                );
            }
            add_case(&mut answers, plan, pair, &case);
        }
        coverage.unrecorded.extend(answers);
    }
}

fn withhold_passes<'a>(cells: impl Iterator<Item = &'a mut ReportCell>, case: &UnjudgedCase) {
    for cell in cells.filter(|cell| ABOUT_EVERY_CALL.iter().any(|property| cell.check == property.name())) {
        cell.require_no_gap(reason(case.invention));
    }
}

/// Adds a case to the entry that the same recording would settle, or else as a new one.
fn add_case(answers: &mut Vec<UnrecordedAnswer>, plan: &Plan, pair: &TestPair, case: &UnjudgedCase) {
    let fails_run = case.prevents_pass() || is_asked_for(plan, case);
    if case.weight == GapWeight::Incidental && !fails_run {
        return;
    }

    let same = answers.iter_mut().find(|known| {
        known.kind == case.invention
            && (known.kind != Invention::UnknownRequest || known.request == case.request)
    });
    if let Some(known) = same {
        known.actions.insert(case.action);
        known.fails_run |= fails_run;
        return;
    }

    answers.push(UnrecordedAnswer {
        kind: case.invention,
        actions: [case.action].into(),
        request: case.request.clone(),
        fails_run,
        message: format!("{} on {}: {}", pair.subject.agent, pair.spec.id, describe(pair, case)),
    });
}

/// Returns whether the user has named what was not judged.
fn is_asked_for(plan: &Plan, case: &UnjudgedCase) -> bool {
    let (_, login, _) = plan.call;
    plan.faults.is_some()
        || match case.invention {
            Invention::RefusedLogin | Invention::UncheckedLogin | Invention::NoRights => {
                login != LoginKind::Right
            }
            Invention::Shape => !plan.shape.is_empty(),
            Invention::MissingPlug => plan.plugs.contains(&case.plug),
            Invention::CycleWhileOff | Invention::ReadWithoutWrite => false,
            Invention::UnknownRequest
            | Invention::UnknownPlug
            | Invention::FrozenState
            | Invention::UnknownEffect => {
                plan.action == Some(case.action) && case.weight == GapWeight::Recordable
            }
        }
}

fn describe(pair: &TestPair, case: &UnjudgedCase) -> String {
    if let Some(read) = case.request.as_ref().filter(|_| case.invention == Invention::ReadWithoutWrite) {
        let name =
            if case.fault.is_empty() { "a case".to_owned() } else { format!("the fault `{}`", case.fault) };
        if pair.subject.command.as_ref().is_some_and(|command| command.has_copies()) {
            return format!(
                "{name} was not judged. The command went on after a write that had not happened, and the healthy run \
                 does not show the answer to {read} without that write. Stop when a write fails, or also make this \
                 request right before the write"
            );
        }
        return format!(
            "{name} was not judged. The command went on after a write that had not happened, and the recording does not \
             show the answer to {read} without that write, on which the result depends. Stop when a write fails, or \
             record a run that also makes this request right before the write"
        );
    }
    if let Some(call) = case.request.as_ref().filter(|_| !pair.spec.is_draft()) {
        return format!(
            "the call `{call}` is not emulated, so the cases that make this call could not be judged"
        );
    }

    let mut text = case.action.to_string();
    text += match case.invention {
        Invention::CycleWhileOff => " from off",
        Invention::MissingPlug => " of a missing plug",
        Invention::RefusedLogin => " with a refused login",
        Invention::UncheckedLogin => " with a wrong login",
        _ => "",
    };
    if case.uses_cycle {
        text += " with method=cycle";
    }
    if !case.fault.is_empty() {
        text += &format!(" under the fault `{}`", case.fault);
    }
    text += &format!(" was not judged, because {}", reason(case.invention));
    if let Some(request) = &case.request {
        text += &format!(": `{request}`");
    }
    if case.weight == GapWeight::MayBeUnsafe {
        let noun = SubjectKind::from_promise(pair.subject.metadata.promise).noun();
        text += &format!(". If the real device answers as the draft did, the {noun} is unsafe");
    }
    if let Some(advice) = advice(pair, case) {
        text += &format!(". {advice}");
    }
    text
}

fn advice(pair: &TestPair, case: &UnjudgedCase) -> Option<String> {
    // The device of a user's own command is made anew for each run, so there is no device.toml to edit.
    if pair.subject.command.is_some() {
        let advice =
            "To test this case, record a run that shows the answer, and test the folder of all recordings";
        return Some(advice.to_owned());
    }
    // A replay has no description to which a request could be added.
    if pair.spec.endpoint::<ReplayFace>().is_some() && advice_to_describe(case).is_some() {
        let advice = "To test this case, record a call that does the same, and add its file to `recordings` \
                      in device.toml";
        return (case.action != Action::Diag).then(|| advice.to_owned());
    }
    if let Some(advice) = advice_to_describe(case).or_else(|| advice_for_new(&pair.spec, case)) {
        return Some(advice.to_owned());
    }

    let spare = recorded_plug(&pair.spec);
    let (what, command) = match case.invention {
        Invention::UnknownRequest => {
            let is_list = matches!(case.action, Action::List | Action::ListStatus | Action::Monitor);
            let method = if case.uses_cycle { " --method=cycle" } else { "" };
            let command = record_command(
                pair,
                case.action,
                spare.filter(|_| !is_list),
                &format!("more-{}", case.action),
            );
            ("If the request cannot switch a plug that is in use, record it", command + method)
        }
        Invention::UnknownPlug => (
            "Name all plugs with `learn --plugs`, or record a list of the plugs",
            record_command(pair, Action::ListStatus, None, "all-plugs"),
        ),
        Invention::MissingPlug => (
            "Record a status call for such a plug",
            record_command(pair, Action::Status, Some("MISSING-PLUG"), "missing-plug"),
        ),
        Invention::RefusedLogin => (
            "Record a call with a wrong password",
            record_command(pair, Action::Status, spare, "wrong-login"),
        ),
        _ => return None,
    };
    Some(format!("{what}, and run `learn` again: `{command}`"))
}

/// Returns the advice if no recording would help, or if it would crash the node, as one of `diag` does.
fn advice_to_describe(case: &UnjudgedCase) -> Option<&'static str> {
    Some(match case.invention {
        Invention::FrozenState => {
            "If that word is the plug's state, replace it with `{{ plug.shows }}` in device.toml. Otherwise \
             remove the word"
        }
        Invention::UnknownEffect => {
            "If the request never switches a plug, set `harmless = true` for it in device.toml"
        }
        Invention::CycleWhileOff => {
            "If a cycle switches such a plug on, add a rule with `while-power` and `moves` to device.toml"
        }
        Invention::UnknownRequest if !case.fault.is_empty() || case.action == Action::Diag => {
            "If the agent is meant to send this request, describe the request in device.toml"
        }
        _ => return None,
    })
}

/// Returns the advice for a folder that `fencelab new` has made. Its user has never called `record`.
fn advice_for_new(spec: &DeviceSpec, case: &UnjudgedCase) -> Option<&'static str> {
    if !spec.folder.names().iter().any(|name| name == ".new.json") {
        return None;
    }

    // It tries a wrong login only with `status`.
    let mut actions = spec.provenance.draft.as_ref()?.actions.iter();
    let has_status = actions.any(|(action, _)| action == Action::Status.name());
    Some(match case.invention {
        Invention::UnknownRequest if !matches!(case.action, Action::Enable | Action::Disable) => {
            "If the request cannot switch a plug that is in use, record it: repeat `fencelab new` with --force"
        }
        Invention::UnknownPlug => "If the device has this plug, add it to the plugs in device.toml",
        Invention::RefusedLogin if has_status => {
            "To record that answer, repeat `fencelab new` with --wrong-login"
        }
        // Recording again would switch the hardware, for a plug that only the search has asked for.
        Invention::MissingPlug | Invention::RefusedLogin => "Describe that answer in device.toml",
        _ => return None,
    })
}

/// Returns a plug that the user has switched off before. That of a case may power a node that is in use.
fn recorded_plug(spec: &DeviceSpec) -> Option<&str> {
    let mut actions = spec.provenance.draft.as_ref()?.actions.iter();
    actions.find(|(action, _)| action == Action::Off.name())?.1.as_deref()
}

fn record_command(pair: &TestPair, action: Action, plug: Option<&str>, file: &str) -> String {
    let link = pair.spec.faces.first().map_or("LINK", |face| face.protocol());
    let device = match link {
        "command" => "PROGRAM",
        "serial" => "PATH",
        _ => "HOST",
    };
    let agent = &pair.subject.agent;
    let program = shell_quote(&agent.program().map_or(agent.name().into(), |path| path.to_string_lossy()));
    let plug = plug.map(|plug| format!(" --plug={}", shell_quote(plug))).unwrap_or_default();

    format!(
        "fencelab record --link {link} --device {device} -o {file}.jsonl -- {program} OPTIONS --action={action}{plug}"
    )
}
