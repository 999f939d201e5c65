//! Plays the suites on real hardware. The cases and checkers are the usual ones, and a [`HardwareTarget`] plays
//! each case and supplies the true states.

use std::collections::BTreeMap;
use std::sync::Arc;

use fencelab_devices::fault::{FaultDirection, FaultKind, FaultTrait};
use fencelab_devices::{DeviceSpec, Fault, Power};

use crate::check;
use crate::execution::arguments::{AgentInput, TargetAddress};
use crate::execution::discovery::AgentUnderTest;
use crate::execution::discovery::check_aim;
use crate::execution::executor::CaseExecutor;
use crate::execution::hardware::HardwareExecutor;
pub use crate::execution::hardware::{HardwareTarget, SkipReason};
use crate::model::account::Account;
use crate::model::agent::Agent;
use crate::model::case::{Action, Case, LoginKind, OptionMode, SWITCH};
use crate::model::case_runs::{PlayedCase, RequiredRuns};
use crate::model::cell::{ReportCell, totals};
use crate::model::condition::describe_call;
use crate::model::coverage::CaseKey;
use crate::model::environment::AgentVariables;
use crate::model::finding::Finding;
use crate::model::protocol;
use crate::model::suite::Suite;
use crate::model::untested::{UntestedPart, UntestedReason};
use crate::model::verdict::CheckResult;
use crate::report::{HardwareRun, Report, ReportBuilder};
use crate::runner::conformance::{self, ConformanceTask};
use crate::search::evidence::{self, BreachRate, FindingFacts};
use crate::search::pair::{TestExtent, TestPair};
use crate::search::plan::{Plan, RunProgress};
use fencelab_exec::testability;

/// Loads an agent that is to reach a real device through the guard.
///
/// # Errors
/// It does not run, or the guard could not stand between it and the device.
pub fn load_agent(
    agent: Agent,
    environment: &AgentVariables,
    spec: &DeviceSpec,
) -> Result<AgentUnderTest, String> {
    if testability::sandbox_for(&agent, spec).is_some() {
        return Err(format!(
            "{agent} runs only in a sandbox, because it contacts addresses other than the one it is given; \
             test it without --lab (docs/reference/sandbox.md)"
        ));
    }
    let subject = AgentUnderTest::load(agent, environment).map_err(|error| error.to_string())?;
    check_aim(&subject, spec)?;
    Ok(subject)
}

/// The cases of the search that a relay can make safely.
const FAULTS: [(Action, &str); 9] = [
    (Action::Status, "drop@from-device,status"),
    (Action::Status, "cut(20)@from-device,status"),
    (Action::Off, "drop@to-device,control"),
    (Action::Off, "drop@from-device,control,first=1"),
    (Action::Off, "drop@from-device,status"),
    (Action::Off, "delay(2s)@to-device,control"),
    (Action::Off, "duplicate"),
    (Action::Off, "reorder@from-device,status"),
    (Action::Off, "cut(20)@from-device,status"),
];

/// Returns whether a relay can make a fault without sending damaged requests to a device.
#[must_use]
pub fn is_safe(fault: &Fault) -> bool {
    let hits_only_answers = fault.scope.direction == Some(FaultDirection::FromDevice);
    fault.kind.has(FaultTrait::SafeOnHardware)
        || hits_only_answers && fault.kind.has(FaultTrait::SafeOnHardwareAnswers)
}

/// Returns the options with which an agent reaches the first endpoint of a device.
#[must_use]
pub fn options(spec: &DeviceSpec, subject: &AgentUnderTest) -> BTreeMap<String, String> {
    protocol::for_device(spec).options(&subject.metadata)
}

/// Returns the endpoint of a device that an agent uses by default.
#[must_use]
pub fn face(spec: &DeviceSpec, subject: &AgentUnderTest) -> usize {
    protocol::for_device(spec).face(spec, &options(spec, subject))
}

/// Returns whether one call of an agent may be about this plug and others.
#[must_use]
pub fn takes_several(spec: &DeviceSpec, subject: &AgentUnderTest, plug: &str) -> bool {
    protocol::for_device(spec).takes_several(&subject.metadata, plug)
}

/// Returns a case for these plugs on a healthy device.
#[must_use]
pub fn case(
    spec: &DeviceSpec,
    subject: &AgentUnderTest,
    action: Action,
    plugs: &[String],
    options: BTreeMap<String, String>,
) -> Case {
    let first = plugs.first().map_or("", String::as_str);
    let healthy = Case::healthy(&spec.id, &subject.agent.to_string(), action, first, Power::On);
    let mut case = Case { also: plugs.iter().skip(1).cloned().collect(), options, ..healthy };
    if subject.metadata.parameters.contains_key(SWITCH) {
        case.set_switch_option();
    }
    case
}

/// The things that a hardware lab allows the suites to do.
#[derive(Clone, Debug)]
pub struct LabPermissions {
    /// The actions that may move the power.
    pub actions: Vec<Action>,
    /// The number of cases with a wrong login.
    pub wrong_logins: usize,
    /// Whether the login can be given with the options as arguments.
    pub arguments: bool,
}

/// All cases of one agent on one device, in the order in which they are played.
pub struct HardwareSchedule {
    pair: TestPair,
    steps: Vec<(Suite, ConformanceTask)>,
}

impl HardwareSchedule {
    /// Chooses the cases. `options` are those for each action.
    #[must_use]
    pub fn new(
        plan: &Plan,
        spec: Arc<DeviceSpec>,
        subject: Arc<AgentUnderTest>,
        allowed: &LabPermissions,
        options: &dyn Fn(Action) -> BTreeMap<String, String>,
    ) -> Self {
        let healthy =
            |action| Case { seed: plan.seed, ..case(&spec, &subject, action, &plan.plugs, options(action)) };
        let can_use_arguments = allowed.arguments && !shows_password(&spec, &subject, &healthy(Action::Off));
        let pair = TestPair {
            spec: Arc::clone(&spec),
            subject: Arc::clone(&subject),
            extent: TestExtent::Full,
            is_far: false,
            is_twin: false,
            ends_run_if_worse: false,
        };

        // First the tasks of the conformance suite, each once, as far as the lab allows their logins.
        let mut steps: Vec<(Suite, ConformanceTask)> = Vec::new();
        for ConformanceTask { case, needs } in conformance::tasks(plan, &pair) {
            // A real device is reached in one way only.
            let case =
                Case { power: case.power, login: case.login, unsaid: case.unsaid, ..healthy(case.action) };
            let needs = if needs == RequiredRuns::AlsoWithArguments && !can_use_arguments {
                RequiredRuns::Once
            } else {
                needs
            };
            let wrong_login_count =
                steps.iter().filter(|(_, task)| task.case.login != LoginKind::Right).count();
            let may_log_in = case.login == LoginKind::Right
                || (case.login != LoginKind::LowPrivilege && wrong_login_count < allowed.wrong_logins);
            // Tasks that differed only in their plug or their options are now equal. The run with watched tools stays anyway.
            let is_new =
                needs == RequiredRuns::WithToolsWatched || steps.iter().all(|(_, task)| task.case != case);
            if may_log_in && is_new {
                steps.push((Suite::Conformance, ConformanceTask { case, needs }));
            }
        }

        // Then the cases with faults. A wrong login is tried in only one of them.
        let (mode, login, as_service) = plan.call;
        let may_call = (mode == OptionMode::Stdin || can_use_arguments)
            // Only an emulated device can take the rights from the lab's account.
            && login != LoginKind::NoRights
            && (login == LoginKind::Right || allowed.wrong_logins > 0);
        let fault_cases = if may_call { faults(plan, &spec) } else { Vec::new() };
        for (action, faults) in fault_cases {
            let power = plan.power.unwrap_or(if action == Action::On { Power::Off } else { Power::On });
            let case = Case { faults, power, mode, login, as_service, ..healthy(action) };
            steps.push((Suite::Properties, ConformanceTask { case, needs: RequiredRuns::Once }));
            if login != LoginKind::Right {
                break;
            }
        }

        steps.retain(|(suite, ConformanceTask { case, .. })| {
            let moves_power = case.action.promises_off()
                || case.action.final_power().is_some()
                || case.action == Action::Diag;
            plan.suites.contains(suite)
                && subject.metadata.actions.contains(&case.action)
                && (!moves_power || allowed.actions.contains(&case.action))
        });
        Self { steps: order_for_few_cycles(steps), pair }
    }

    /// Removes the cases that need another state, for a node that may only be read.
    pub fn keep_only(&mut self, power: Power) {
        self.steps.retain(|(_, task)| task.case.power == power);
    }

    /// Returns each case, and its second run with the options as arguments if it has one.
    pub fn cases(&self) -> impl Iterator<Item = (&Case, Option<Case>)> {
        self.steps.iter().map(|(_, task)| {
            (&task.case, (task.needs == RequiredRuns::AlsoWithArguments).then(|| task.case.with_arguments()))
        })
    }

    /// Returns every run of the agent.
    pub fn runs(&self) -> impl Iterator<Item = Case> {
        self.cases().flat_map(|(case, second)| [Some(case.clone()), second]).flatten()
    }

    /// Plays the cases one after another. `subject` names the hardware, and gets the numbers of the cases.
    pub fn run(
        &self,
        plan: &Plan,
        hardware: &dyn HardwareTarget,
        mut subject: HardwareRun,
        progress: &mut dyn FnMut(&RunProgress),
    ) -> Report {
        subject.planned = self.steps.len();
        let executor = HardwareExecutor::new(hardware, &self.pair.spec, &self.pair.subject);
        let mut work = ReportBuilder::new(plan);
        let mut results = conformance::ConformanceResults::new(&self.pair);
        if !plan.suites.contains(&Suite::Conformance) {
            results.cells.clear();
        }
        for (number, (suite, task)) in self.steps.iter().enumerate() {
            let (cases, findings) = totals(&results.cells);
            let done = number as f64 / self.steps.len() as f64;
            progress(&RunProgress {
                planned: None,
                suite: *suite,
                doing: describe_case(&task.case),
                cases,
                findings,
                done,
                left: None,
            });
            if *suite == Suite::Conformance {
                if let Some(result) = conformance::play_task(plan, &executor, task) {
                    results.add(result);
                }
            } else if let Some(played) = executor.play(&task.case, task.needs, true) {
                if plan.faults.is_some() {
                    let results = check::judge_named(&played, &task.case, &self.pair.subject.metadata);
                    work.trials.push(evidence::fault_run(&task.case, &played, &self.pair.subject, results));
                }
                if !self.pair.subject.agent.is_builtin() {
                    results.coverage.count_clock(&played.clock);
                }
                self.record_fault_case(plan, &task.case, &played, &mut results);
            }
            let Some(unjudged) = executor.take_skip_reason() else {
                subject.judged += 1;
                continue;
            };
            let (SkipReason::Case(why) | SkipReason::Rest(why)) = &unjudged;
            work.troubles.push(self.trouble(format!("{} is not judged: {why}", describe_case(&task.case))));
            if matches!(unjudged, SkipReason::Rest(_)) {
                let message = format!("the run ended at case {} of {}", number + 1, self.steps.len());
                work.troubles.push(self.trouble(message));
                break;
            }
        }
        for cell in &mut results.cells {
            cell.explain("no case for it was judged on this hardware");
        }
        work.cells = results.cells;
        work.coverage.push(results.coverage);
        work.pairs.push(self.pair.clone());
        let mut report = work.build();
        for note in &mut report.devices {
            note.provenance = format!("hardware: {}, {}", subject.device, subject.serial);
            note.hardware = Some(subject.clone());
        }
        report
    }

    fn trouble(&self, message: String) -> UntestedPart {
        let TestPair { subject, spec, .. } = &self.pair;
        UntestedPart::new(UntestedReason::Other, message).with_agent(&subject.agent).with_device(&spec.id)
    }

    /// Judges a case under a fault, and records the results in the cells.
    fn record_fault_case(
        &self,
        plan: &Plan,
        planned: &Case,
        played: &PlayedCase,
        results: &mut conformance::ConformanceResults,
    ) {
        let TestPair { spec, subject, .. } = &self.pair;
        let suite = Suite::Properties;
        let case = &*played.actual_case(planned);
        let cells = &mut results.cells;
        let mut check_results = check::judge_named(played, planned, &subject.metadata);
        let key = CaseKey::new(suite, planned, &plan.options, RequiredRuns::Once);
        results.coverage.made_contact |= played.run.made_contact;
        if played.run.made_contact && played.run.idle_faults.is_empty() {
            let breaches = check_results.iter().filter_map(|(_, result)| result.clone().into_breach());
            results
                .coverage
                .record(key, breaches.map(|breach| (breach.property.to_string(), breach.class)).collect());
        }
        // The plan allows no further runs, so only the conformance suite can tell whether a fault is needed.
        let is_healthy_twin = |(suite, task): &(Suite, ConformanceTask)| {
            *suite == Suite::Conformance && task.case == Case { faults: Vec::new(), ..case.clone() }
        };
        let fault_unverified = !case.faults.is_empty() && !self.steps.iter().any(is_healthy_twin);
        check_results.retain(|(property, _)| plan.property.is_none_or(|only| only == *property));
        for (index, (property, mut result)) in check_results.into_iter().enumerate() {
            // What already failed on the healthy device is not a finding about the fault.
            if let CheckResult::Broken(breach) = &result
                && !case.faults.is_empty()
                && cells.iter().flat_map(|cell| &cell.findings).any(|healthy| {
                    let is_same = (healthy.action, healthy.class, healthy.login)
                        == (case.action, breach.class, case.login);
                    is_same && healthy.fault.is_empty() && healthy.power == case.power.to_string()
                })
            {
                result = CheckResult::not_exercised("the case also fails without its fault");
            }
            let cell_index =
                match cells.iter().position(|cell| cell.suite == suite && cell.check == property.name()) {
                    Some(cell_index) => cell_index,
                    None => {
                        cells.push(ReportCell::new(&case.agent, &spec.id, suite, property.name()));
                        cells.len() - 1
                    }
                };
            let cell = &mut cells[cell_index];
            // The case is counted in the cell of its first result only.
            cell.cases += u64::from(index == 0);
            cell.record(&result);
            let Some(breach) = result.into_breach() else { continue };
            let run = &played.run;
            let unusual = plan.options.clone();
            let cases = vec![key];
            let facts = FindingFacts {
                suite,
                check: None,
                spec,
                actual_spec: spec,
                subject,
                case,
                run,
                breach,
                rate: BreachRate::ONCE,
                unusual,
                cases,
            };
            let finding = Finding { fault_unverified, ..facts.into_finding() };
            cell.findings.retain(|other| !finding.replaces(other));
            if cell.findings.iter().all(|other| !other.is_same_as(&finding)) {
                cell.findings.push(finding);
            }
        }
    }
}

/// Describes a case in a few words.
#[must_use]
pub fn describe_case(case: &Case) -> String {
    let fault =
        if case.faults.is_empty() { String::new() } else { format!(", under {}", case.fault_expression()) };
    format!("{}{} while the node is {}{fault}", case.action, describe_call(case), case.power)
}

/// Returns the state in which a correct agent leaves the node.
#[must_use]
pub fn final_power(case: &Case) -> Power {
    match (case.login, case.action) {
        (LoginKind::Right, Action::Reboot) => Power::On,
        (LoginKind::Right, action) => action.final_power().unwrap_or(case.power),
        _ => case.power,
    }
}

/// Returns whether the agent could only be called by arguments that hold the password.
fn shows_password(spec: &DeviceSpec, subject: &AgentUnderTest, case: &Case) -> bool {
    let account = Account::from_seed(1);
    let place = TargetAddress { host: String::new(), port: 0 };
    let words = AgentInput::new(
        &case.with_arguments(),
        &subject.metadata,
        &*protocol::for_device(spec),
        &place,
        &account,
        "",
    );
    !AgentInput::can_use_arguments(case, &subject.metadata)
        || words.args.iter().any(|word| word.contains(&account.password))
}

/// Returns the actions and faults to play: those that the plan names, or else the safe ones that affect this
/// device.
fn faults(plan: &Plan, spec: &DeviceSpec) -> Vec<(Action, Vec<Fault>)> {
    if let Some(faults) = &plan.faults {
        let actions = match plan.action {
            Some(only) => vec![only],
            None => vec![Action::Status, Action::Off, Action::On, Action::Reboot],
        };
        return actions.into_iter().map(|action| (action, faults.clone())).collect();
    }
    // A stream delivers each byte once and in order.
    let has_effect = |fault: &Fault| {
        !protocol::is_stream(spec) || !matches!(fault.kind, FaultKind::Duplicate | FaultKind::Reorder)
    };
    let all = FAULTS
        .into_iter()
        .map(|(action, text)| (action, Fault::parse_all(text).expect("the table holds faults")));
    all.filter(|(action, faults)| {
        plan.action.is_none_or(|only| only == *action) && faults.iter().all(has_effect)
    })
    .collect()
}

/// Orders the cases so that each starts in the state that the last one left, where that is possible. Wrong logins come last, because a
/// device may block the client after them.
fn order_for_few_cycles(mut remaining: Vec<(Suite, ConformanceTask)>) -> Vec<(Suite, ConformanceTask)> {
    let mut power = Power::On;
    let mut steps = Vec::new();
    while let Some(next) = (0..remaining.len()).min_by_key(|index| {
        let (suite, ConformanceTask { case, .. }) = &remaining[*index];
        let has_wrong_login = case.login != LoginKind::Right;
        let needs_switch_before = case.power != power;
        let leaves_other_state = final_power(case) != power;
        (has_wrong_login, *suite, needs_switch_before, leaves_other_state)
    }) {
        let (suite, task) = remaining.remove(next);
        power = final_power(&task.case);
        steps.push((suite, task));
    }
    steps
}
