//! Cases that lead an agent into its error paths, where it may crash, order too much, or leave something behind.

use fencelab_devices::fault::{ErrorNames, Fault, FaultArgument, FaultDirection, FaultKind, RequestKind};
use fencelab_devices::{DeviceSpec, Power};

use crate::execution::discovery::AgentUnderTest;
use crate::model::call_detail::CallDetail;
use crate::model::case::{Action, OptionMode};
use crate::model::change::CaseChange;
use crate::model::deadline::ActionDeadline;
use crate::model::directed_case::DirectedCase;
use crate::model::property::Property;
use crate::search::space::SearchSpace;

/// Lists the cases. Most begin with the most revealing start that the plan wants, and the rest of the search tries the others.
pub(super) fn list(space: &SearchSpace, spec: &DeviceSpec, subject: &AgentUnderTest) -> Vec<DirectedCase> {
    let Some(start) = space.starts.first().copied() else { return Vec::new() };
    let mut cases = error_paths(space, spec, start);
    cases.extend(false_states());
    if !subject.agent.is_builtin() {
        cases.extend(signals(start));
    }
    cases.extend(stated_limits(space, subject));
    cases.retain(|case| {
        let (action, _) = case.start;
        let is_possible = |change: &CaseChange| match change {
            CaseChange::Faults(faults) => faults.iter().all(|fault| spec.check_fault(fault).is_ok()),
            _ => true,
        };
        case.changes.iter().all(|change| change.applies_to(action) && is_possible(change))
    });
    cases
}

fn with_fault(fault: Fault) -> CaseChange {
    CaseChange::Faults(vec![fault])
}

/// Lists the usual ways to fail.
fn error_paths(space: &SearchSpace, spec: &DeviceSpec, start: (Action, Power)) -> Vec<DirectedCase> {
    let changes = || space.dimensions.iter().flatten();
    let is_missing = |plug: &String| spec.plant.plugs.iter().all(|(name, _)| name != plug);
    let wrong_login = changes().find(|change| matches!(change, CaseChange::Login(..)));
    let missing_plug =
        changes().find(|change| matches!(change, CaseChange::Asked(plugs) if plugs.iter().all(is_missing)));
    let mut cases = Vec::new();
    for (kind, change) in [("wrong-login", wrong_login), ("missing-plug", missing_plug)] {
        if let Some(change) = change {
            cases.push(DirectedCase::new(kind, Property::NoCrash, start, vec![change.clone()]));
        }
    }
    let close = with_fault(Fault::new(FaultKind::Close));
    cases.push(DirectedCase::new("closed-connection", Property::NoCrash, start, vec![close]));
    let error_kind =
        space.kinds.iter().find(|entry| entry.argument == FaultArgument::OneOf(ErrorNames::Alone));
    if let Some(entry) = error_kind
        && let Some(name) = entry.words(&space.protocol).first()
    {
        let error = with_fault(Fault::new(FaultKind::Error((*name).to_owned())).on(RequestKind::Status));
        cases.push(DirectedCase::new(
            "logout-after-error",
            Property::ClosesSessions,
            start,
            vec![error.clone()],
        ));
        cases.push(DirectedCase::new("cleanup-after-error", Property::NoLeftovers, start, vec![error]));
    }
    let cleanup =
        |start: &(Action, Power)| DirectedCase::new("cleanup", Property::NoLeftovers, *start, Vec::new());
    cases.extend(space.starts.iter().chain(&space.further_starts).map(cleanup));
    let not_done = with_fault(Fault::new(FaultKind::NotDone));
    cases.push(DirectedCase::new("order-not-done", Property::NoExtraOrder, start, vec![not_done]));
    cases
}

/// Lists the cases in which the first answer hides that the plug has its state already. An agent that toggles then leaves it.
fn false_states() -> [DirectedCase; 2] {
    [(Action::On, Power::On), (Action::Off, Power::Off)].map(|start| {
        let lie = with_fault(Fault::new(FaultKind::OthersState).first(1));
        DirectedCase::new("false-state", Property::NoExtraOrder, start, vec![lie])
    })
}

/// Lists the cases in which the caller ends an agent that waits for a silent device.
fn signals(start: (Action, Power)) -> [DirectedCase; 3] {
    // The login succeeds, so that the agent has made all that it must remove.
    let no_state = Fault::new(FaultKind::Drop).on(RequestKind::Status).towards(FaultDirection::FromDevice);
    let terminated = vec![with_fault(no_state), CaseChange::Detail(CallDetail::Terminated)];
    let killed = vec![
        CaseChange::Call(OptionMode::Stdin, true),
        with_fault(Fault::new(FaultKind::Drop)),
        CaseChange::Detail(CallDetail::KilledAtLimit),
    ];
    [
        DirectedCase::new("terminated", Property::NoLeftovers, start, terminated.clone()),
        // The same case, for a search for this property.
        DirectedCase::new("terminated", Property::MeetsDeadline, start, terminated),
        // The monitor has the shortest limit, and a cluster repeats it for as long as the device is silent.
        DirectedCase::new("killed", Property::NoLeftovers, (Action::Monitor, Power::On), killed),
    ]
}

/// Lists the slowest ways to fail, for each action whose limit the metadata states.
fn stated_limits(space: &SearchSpace, subject: &AgentUnderTest) -> Vec<DirectedCase> {
    let mut cases = Vec::new();
    for start in space.starts.iter().copied() {
        let (action, _) = start;
        let Some(deadline) = ActionDeadline::new(&subject.metadata, action) else { continue };
        if !deadline.is_stated {
            continue;
        }
        for (kind, fault) in [("limit-in-silence", FaultKind::Drop), ("limit-not-done", FaultKind::NotDone)] {
            let changes = vec![with_fault(Fault::new(fault)), CaseChange::Detail(CallDetail::KilledAtLimit)];
            cases.push(DirectedCase::new(kind, Property::MeetsDeadline, start, changes));
        }
    }
    cases
}
