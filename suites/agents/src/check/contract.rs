//! What the fence agent API requires of each action on a device that can carry it out. Several properties demand this, each in its own cases.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fencelab_devices::fault::RequestKind;
use fencelab_devices::{Power, PowerCommand};

use super::disk_access::{self, DiskFlaw};
use super::every_action::quote_last_message;
use super::no_false_status::parse_list_line;
use crate::model::case::{Action, Case};
use crate::model::metadata::{AgentMetadata, MetadataError};
use crate::model::run::{AgentExit, AgentRun, DeviceRequest};

/// The way in which a run falls short of the contract. Its text becomes part of the evidence.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ContractFlaw {
    #[error("{exit} instead of exit {wanted}{last_message}")]
    WrongExit { exit: AgentExit, wanted: i32, last_message: String },
    #[error("plug {plug} is not {wanted}; {timeline}")]
    WrongState { plug: String, wanted: Power, timeline: String },
    #[error("plug {plug} was never off; {timeline}")]
    NeverOff { plug: String, timeline: String },
    #[error("plug {plug} did not come back on; {timeline}")]
    NotBackOn { plug: String, timeline: String },
    #[error("the device has no plug {0}")]
    NoSuchPlug(String),
    #[error("plug {0} is not in the list")]
    NotListed(String),
    #[error("plug {plug} is listed {times} times")]
    ListedRepeatedly { plug: String, times: usize },
    #[error("plug {plug} is listed as {listed}, but is {actual}")]
    ListedFalsely { plug: String, listed: Power, actual: Power },
    #[error("no diagnostic interrupt reached the plug")]
    NoInterrupt,
    #[error("nothing was printed")]
    NoManpage,
    #[error(
        "the agent has no `reboot`, and its `on` is not automatic, so a fenced node would never regain access"
    )]
    NeverUnfences,
    #[error(transparent)]
    Metadata(#[from] MetadataError),
    #[error(transparent)]
    Disks(#[from] DiskFlaw),
}

/// Checks what the contract requires of the action.
pub(crate) fn check_contract(case: &Case, run: &AgentRun) -> Result<(), ContractFlaw> {
    // The fence agent API: exit 0 is success and 1 is failure. Only `status` has a third code, and only `diag` may be refused.
    if !matches!(case.action, Action::Status | Action::Diag) {
        check_exit(run, 0)?;
    }
    match case.action {
        Action::Status => check_status(case, run),
        Action::Diag => check_diag(case, run),
        Action::Off | Action::Disable => check_state(case, run, Power::Off),
        Action::On | Action::Enable => {
            check_state(case, run, Power::On)?;
            case.plugs().try_for_each(|plug| disk_access::check_is_whole(run, plug))?;
            case.plugs().try_for_each(|plug| disk_access::check_is_reserved(run, plug))?;
            Ok(())
        }
        Action::Reboot => case.plugs().try_for_each(|plug| check_reboot(plug, case, run)),
        Action::List | Action::ListStatus => check_list(case, run),
        Action::Metadata => check_metadata(run),
        Action::Manpage if run.stdout.trim().is_empty() => Err(ContractFlaw::NoManpage),
        Action::Manpage | Action::Monitor | Action::ValidateAll | Action::Call => Ok(()),
    }
}

fn check_exit(run: &AgentRun, wanted: i32) -> Result<(), ContractFlaw> {
    if run.exit == AgentExit::Code(wanted) {
        return Ok(());
    }
    Err(ContractFlaw::WrongExit { exit: run.exit.clone(), wanted, last_message: quote_last_message(run) })
}

/// Checks that each requested plug had this state when the agent ended.
fn check_state(case: &Case, run: &AgentRun, wanted: Power) -> Result<(), ContractFlaw> {
    match case.plugs().find(|plug| run.target.state_at(plug, run.ended) != Some(wanted)) {
        Some(plug) => {
            Err(ContractFlaw::WrongState { plug: plug.clone(), wanted, timeline: run.target.describe() })
        }
        None => Ok(()),
    }
}

fn check_metadata(run: &AgentRun) -> Result<(), ContractFlaw> {
    let metadata = AgentMetadata::parse(&run.stdout)?;
    // Pacemaker unfences a node by itself only if the metadata marks `on` as automatic.
    if metadata.is_fabric() && !metadata.unfences {
        return Err(ContractFlaw::NeverUnfences);
    }
    Ok(())
}

fn check_diag(case: &Case, run: &AgentRun) -> Result<(), ContractFlaw> {
    // A server without power has nothing to interrupt.
    let had_power = case.plugs().all(|plug| run.target.initial.get(plug) == Some(&Power::On));
    if run.exit == AgentExit::Code(1) && (!had_power || takes_no_interrupt(run)) {
        return Ok(());
    }
    check_exit(run, 0)?;
    if had_power && run.pulses == 0 {
        return Err(ContractFlaw::NoInterrupt);
    }
    Ok(())
}

/// Returns whether the device has refused the interrupt itself, or has none and was asked. An error for any other request, such as
/// a probe of a tool, says nothing about the interrupt.
fn takes_no_interrupt(run: &AgentRun) -> bool {
    let is_refused = |request: &DeviceRequest| {
        request.kind == RequestKind::Command(PowerCommand::Nmi) && request.outcome.is_error()
    };
    let has_none = run.device.as_ref().is_some_and(|device| device.lacks_interrupt);
    run.requests.iter().any(is_refused) || (has_none && !run.requests.is_empty())
}

/// Checks that the plug was off and came back on. Switching on is best effort, but on a healthy device it
/// must succeed.
fn check_reboot(plug: &str, case: &Case, run: &AgentRun) -> Result<(), ContractFlaw> {
    let timeline = &run.target;
    // With `method=cycle` the device switches by itself, and the agent need not wait for it.
    let until = if case.uses_cycle() { Duration::MAX } else { run.ended };
    if !timeline.was_ever(plug, Power::Off, run.started, until) {
        return Err(ContractFlaw::NeverOff { plug: plug.to_owned(), timeline: timeline.describe() });
    }
    // The relay may still be moving when a cycle has been accepted. An agent that orders on itself has to wait for it.
    let mut orders = run.requests.iter().flat_map(DeviceRequest::orders);
    let until = if orders.any(|order| order == (PowerCommand::Cycle, plug)) { Duration::MAX } else { until };
    let last_change = timeline.plug_changes(plug).filter(|change| change.at <= until).last();
    if last_change.is_none_or(|change| change.power != Power::On) {
        return Err(ContractFlaw::NotBackOn { plug: plug.to_owned(), timeline: timeline.describe() });
    }
    Ok(())
}

/// Checks that the exit code matches the true state: 0 for on, and 2 for off. Several plugs count as off only if all of them are off.
fn check_status(case: &Case, run: &AgentRun) -> Result<(), ContractFlaw> {
    const EXIT_ON: i32 = 0;
    const EXIT_OFF: i32 = 2;
    let mut wanted = EXIT_OFF;
    for plug in case.plugs() {
        match run.target.state_at(plug, run.ended) {
            Some(Power::On) => wanted = EXIT_ON,
            Some(Power::Off) => {}
            None => return Err(ContractFlaw::NoSuchPlug(plug.clone())),
        }
    }
    check_exit(run, wanted)
}

/// Returns each text that can be the first column of a line of a list. A name may itself contain the separator.
fn first_columns<'a>(line: &'a str, case: &Case) -> BTreeSet<&'a str> {
    // Pacemaker also reads lists whose columns are separated by blanks or tabs.
    let usual = if line.contains(',') { ',' } else { ' ' };
    let mut columns = BTreeSet::from([line]);
    columns.extend(line.split([usual, '\t']).next());

    if let Some(separator) = case.options.get("separator") {
        columns.extend(line.match_indices(separator.as_str()).filter_map(|(end, _)| line.get(..end)));
    }
    columns
}

/// Checks that the list has each plug of the device (or of the named switch) exactly once, and that every
/// listed state is true.
fn check_list(case: &Case, run: &AgentRun) -> Result<(), ContractFlaw> {
    let plugs = &run.target.initial;
    // A device of one plug has nothing to list; agents then print N/A or nothing.
    if plugs.len() < 2 {
        return Ok(());
    }
    let listing = run.listing();

    // A device can have a thousand plugs, so the list is read only once.
    let mut times_listed = BTreeMap::<&str, usize>::new();
    for name in listing.lines().flat_map(|line| first_columns(line, case)) {
        *times_listed.entry(name).or_default() += 1;
    }

    for plug in plugs.keys().filter(|plug| case.is_on_switch(plug)) {
        match times_listed.get(plug.as_str()).copied().unwrap_or(0) {
            0 => return Err(ContractFlaw::NotListed(plug.clone())),
            1 => {}
            times => return Err(ContractFlaw::ListedRepeatedly { plug: plug.clone(), times }),
        }
    }
    if case.action == Action::List {
        return Ok(());
    }
    for (plug, listed) in listing.lines().filter_map(parse_list_line) {
        if let Some(actual) = run.target.state_at(plug, run.ended)
            && actual != listed
        {
            return Err(ContractFlaw::ListedFalsely { plug: plug.to_owned(), listed, actual });
        }
    }
    Ok(())
}
