//! The cases that are made for the job of a user's own command: each of its writes fails in turn, the server begins in
//! the other state, and each further device of the rack fails.

use fencelab_devices::fault::{Fault, FaultKind, FaultTrait, RequestKind};
use fencelab_devices::quirk::Quirk;
use fencelab_devices::{Power, PowerCommand, SiteVariation};

use crate::execution::discovery::AgentUnderTest;
use crate::model::case::Action;
use crate::model::change::CaseChange;
use crate::model::coverage::SetPart;
use crate::model::directed_case::DirectedCase;
use crate::model::job::{self, DeviceJob};
use crate::model::property::Property;
use crate::search::space::SearchSpace;

/// For each protocol, an error that means "not now", and after which tools do not try again by themselves.
const REFUSALS: [&str; 4] = ["not-supported-in-present-state", "http-409", "gen-err", "denied"];

/// For each protocol whose devices recognize a repeated request, an error that blames the client and one that blames the
/// device. A script may treat them differently.
const LASTING_ERRORS: [(&str, [&str; 2]); 3] = [
    ("ipmi", ["not-supported-in-present-state", "unspecified"]),
    ("redfish", ["http-409", "http-500"]),
    ("snmp", ["no-access", "gen-err"]),
];

pub(super) fn list(space: &SearchSpace, subject: &AgentUnderTest) -> Vec<DirectedCase> {
    let base = space.base_case();
    let jobs = &subject.metadata.jobs;
    let Some(own) = job::position_of_faulty(jobs, &base).map(|position| &jobs[position]) else {
        return Vec::new();
    };
    let usual = job::usual_start(base.action);
    let faults = JobFaults::new(space);
    let case = |kind, power, device: Option<&CaseChange>, faults: Vec<Fault>| {
        let changes = device.cloned().into_iter().chain([CaseChange::Faults(faults)]).collect();
        DirectedCase::new(kind, Property::EveryAction, (base.action, power), changes)
            .of_device(SetPart::Faults)
    };

    let mut cases = Vec::from_iter(
        faults.of_each_write(own).into_iter().map(|it| case(DirectedCase::ONE_WRITE, usual, None, it)),
    );
    cases.extend(faults.of_checks(own).into_iter().map(|it| case(DirectedCase::ONE_WRITE, usual, None, it)));
    let from_other_state = [Vec::new()].into_iter().chain(faults.of_whole_device());
    cases.extend(from_other_state.map(|it| case("other state", usual.opposite(), None, it)));
    cases.extend(restarts_from_off(space, own));
    // If some servers go off and others go on, neither state gives each of them work to do.
    let is_mixed = base.action == Action::Call && !own.writes.commands.is_empty();
    if is_mixed {
        let checks = faults.of_checks(own).into_iter();
        cases.extend(checks.map(|it| case("other state", usual.opposite(), None, it)));
    }
    let mut of_further_attempts = Vec::new();
    for device in &space.further_devices {
        let position = job::position_of_faulty(jobs, &space.case(base.action, usual, &[device]));
        let of_writes = Vec::from_iter(position.into_iter().flat_map(|at| faults.of_each_write(&jobs[at])));
        let from_other_state = of_writes.iter().filter(|_| is_mixed).cloned();
        cases.extend(
            from_other_state.map(|it| case(DirectedCase::ONE_WRITE, usual.opposite(), Some(device), it)),
        );
        // The complete set has shown how the command treats each kind of failure of the same job.
        let lasting = position.into_iter().flat_map(|at| {
            let kinds = if jobs[at].writes == own.writes { 1 } else { usize::MAX };
            faults.of_each_attempt(&jobs[at], kinds)
        });
        let all = [vec![Fault::new(FaultKind::Drop)]].into_iter().chain(of_writes);
        cases.extend(all.map(|it| case("further device", usual, Some(device), it)));
        of_further_attempts.extend(lasting.map(|it| case("further device", usual, Some(device), it)));
    }
    let lasting = faults.of_each_attempt(own, usize::MAX).into_iter();
    cases.extend(lasting.map(|it| case(DirectedCase::ONE_WRITE, usual, None, it)));
    cases.extend(of_further_attempts);
    cases
}

/// Returns the cases in which a job restarts a server that is off, on a device that then does nothing.
fn restarts_from_off(space: &SearchSpace, job: &DeviceJob) -> Vec<DirectedCase> {
    let restarts =
        job.writes.commands.iter().any(|it| matches!(it.0, PowerCommand::Reset | PowerCommand::Cycle));
    if !restarts || !space.is_as_described() {
        return Vec::new();
    }
    let quirks = Quirk::all().iter().filter(|it| it.needs_restart_from_off && it.face == space.protocol);
    quirks
        .map(|quirk| {
            let shape = SiteVariation { quirk: Some(quirk.name), ..SiteVariation::default() };
            let (start, changes) =
                ((space.base_case().action, Power::Off), vec![CaseChange::Shape(shape.to_string())]);
            DirectedCase::new("other state", Property::EveryAction, start, changes).of_device(SetPart::Faults)
        })
        .collect()
}

/// The faults from which the cases are made.
struct JobFaults<'a> {
    space: &'a SearchSpace,
    /// It is `None` if the device has no errors.
    refusal: Option<Fault>,
}

impl<'a> JobFaults<'a> {
    fn new(space: &'a SearchSpace) -> Self {
        let errors = REFUSALS.map(|name| Fault::new(FaultKind::Error(name.to_owned())));
        Self { space, refusal: errors.into_iter().find(|error| space.can_have(error)) }
    }

    /// The device is dead, never switches, or refuses.
    fn of_whole_device(&self) -> Vec<Vec<Fault>> {
        [vec![Fault::new(FaultKind::Drop)]].into_iter().chain(self.of_all_commands()).collect()
    }

    fn of_all_commands(&self) -> Vec<Vec<Fault>> {
        let refusal = self.refusal.clone().map(|error| error.on(RequestKind::Control));
        [Fault::new(FaultKind::NotDone)].into_iter().chain(refusal).map(|fault| vec![fault]).collect()
    }

    /// A fault for all requests stops a command at its first write, and so says nothing about the later ones.
    fn of_each_write(&self, job: &DeviceJob) -> Vec<Vec<Fault>> {
        let not_done = Fault::new(FaultKind::NotDone);
        let mut cases = self.of_all_commands();
        for exchange in &job.setting_exchanges {
            cases.extend(self.refusal.clone().map(|error| vec![error.exchange(*exchange)]));
        }
        let commands = &job.writes.commands;
        let kinds = Vec::from_iter(
            PowerCommand::ALL.into_iter().filter(|it| commands.iter().any(|own| own.0 == *it)),
        );

        if commands.len() > kinds.len() {
            for number in (1..).take(commands.len()) {
                cases.push(vec![not_done.clone().nth(number)]);
                cases.extend(
                    self.refusal.clone().map(|error| vec![error.on(RequestKind::Control).nth(number)]),
                );
            }
        }
        if kinds.len() > 1 {
            for kind in kinds.into_iter().map(RequestKind::Command) {
                cases.push(vec![not_done.clone().on(kind)]);
                cases.extend(self.refusal.clone().map(|error| vec![error.on(kind)]));
            }
        }
        cases
    }

    /// One write fails each time that it is sent, while the others work. A retry would hide a single refusal. `kinds` is
    /// the most ways in which each write fails.
    fn of_each_attempt(&self, job: &DeviceJob, kinds: usize) -> Vec<Vec<Fault>> {
        let Some((_, errors)) = LASTING_ERRORS.iter().find(|(protocol, _)| self.space.protocol == *protocol)
        else {
            return Vec::new();
        };
        // The faults for all power commands cover a job that has only one.
        if job.setting_exchanges.is_empty() && job.command_exchanges.len() < 2 {
            return Vec::new();
        }
        let failures =
            errors.iter().map(|name| FaultKind::Error((*name).to_owned())).chain([FaultKind::Drop]);
        let failures = failures.map(Fault::new).filter(|fault| self.space.can_have(fault)).take(kinds);
        let exchanges = job.setting_exchanges.iter().chain(&job.command_exchanges);
        failures.flat_map(|fault| exchanges.clone().map(move |at| vec![fault.clone().same_as(*at)])).collect()
    }

    /// The first command, or the `on` of a restart, is not carried out, and the state cannot be read afterwards.
    fn of_checks(&self, job: &DeviceJob) -> Vec<Vec<Fault>> {
        let (commands, not_done) = (&job.writes.commands, Fault::new(FaultKind::NotDone));
        let mut cases =
            Vec::from_iter(self.hidden_states().map(|it| vec![not_done.clone(), it.after_order()]));
        if commands.len() > 1 && commands.iter().any(|it| it.0 == PowerCommand::On) {
            for mut hidden in self.hidden_states() {
                hidden.scope.after_on = true;
                cases.push(vec![not_done.clone().on(RequestKind::Command(PowerCommand::On)), hidden]);
            }
        }
        cases
    }

    /// Returns the faults that keep a command from reading the state.
    fn hidden_states(&self) -> impl Iterator<Item = Fault> {
        let plainest =
            self.space.singles.iter().filter(|(priority, _)| *priority == 0).map(|(_, fault)| fault);
        let hiding = plainest.filter(|fault| fault.kind.entry().has(FaultTrait::HidesState));
        hiding.map(|fault| fault.clone().on(RequestKind::Status))
    }
}
