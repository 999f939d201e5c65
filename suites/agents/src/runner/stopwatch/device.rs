//! Times actions on described and learnt devices.

use std::io;
use std::sync::Arc;

use fencelab_devices::DeviceSpec;
use fencelab_devices::time::Pace;

use super::{RunTiming, TimedAction, Trial, measure_run, timed_case};
use crate::check::success::find_lie;
use crate::execution::discovery::{AgentUnderTest, check_aim};
use crate::execution::loopback::ProcessEnvironment;
use crate::model::agent::Agent;
use crate::model::case::Action;
use crate::model::case_runs::RequiredRuns;
use crate::replay::ReplaySettings;
use crate::runner::plug_naming;
use crate::search::executors;
use crate::search::pair::{TestExtent, TestPair};
use crate::search::plan::Plan;

/// What the timed actions on devices share.
pub struct DeviceStopwatch<'a> {
    plan: &'a Plan,
    processes: ProcessEnvironment,
}

impl<'a> DeviceStopwatch<'a> {
    /// Takes the options, the variables, the clock and the stop handle from a plan.
    ///
    /// # Errors
    /// The machine refuses what is needed to start programs.
    pub fn new(plan: &'a Plan) -> io::Result<Self> {
        let processes = ProcessEnvironment::new(plan.warm, plan.real_time)?.without_derived_runs();
        Ok(DeviceStopwatch { plan, processes })
    }

    /// Loads an agent for an action on a device.
    ///
    /// # Errors
    /// The agent cannot do that here.
    pub fn prepare(
        &self,
        agent: &Agent,
        spec: &Arc<DeviceSpec>,
        action: Action,
    ) -> Result<Box<dyn TimedAction + '_>, String> {
        let subject = AgentUnderTest::load_with_options(
            agent.clone(),
            &self.plan.environment,
            &self.plan.options,
            spec,
        )
        .map_err(|error| error.to_string())?;
        if !subject.metadata.actions.contains(&action) {
            return Err(format!("the agent has no action `{action}`; choose another --action"));
        }
        check_aim(&subject, spec)?;
        fencelab_exec::testability::check_sandbox(agent, spec).map_err(|error| error.to_string())?;

        let mut pair = TestPair {
            spec: Arc::clone(spec),
            subject: Arc::new(subject),
            extent: TestExtent::Full,
            is_far: false,
            is_twin: false,
            ends_run_if_worse: false,
        };
        plug_naming::choose(self.plan, std::slice::from_mut(&mut pair), Some(&self.processes));
        Ok(Box::new(DeviceAction { stopwatch: self, pair, action }))
    }
}

struct DeviceAction<'a> {
    stopwatch: &'a DeviceStopwatch<'a>,
    pair: TestPair,
    action: Action,
}

impl TimedAction for DeviceAction<'_> {
    fn subject(&self) -> &AgentUnderTest {
        &self.pair.subject
    }

    fn play(&self, settings: &ReplaySettings) -> Result<Trial, String> {
        let DeviceStopwatch { plan, processes } = self.stopwatch;
        let TestPair { spec, subject, .. } = &self.pair;
        let mut case = timed_case(spec, subject, self.action, &plan.options);
        case.options.extend(settings.options.clone());
        case.as_service = settings.as_service;

        let slowed = spec.at_pace(Pace::slower(settings.slowdown));
        let needs =
            if settings.watches_programs { RequiredRuns::WithToolsWatched } else { RequiredRuns::Once };
        let played = executors::for_agent(Some(processes), slowed, Arc::clone(subject), &plan.stop)
            .and_then(|executor| executor.play(&case, needs, false))
            .ok_or("the run was interrupted, or fencelab could not open a socket or a file")?;
        Ok(Trial {
            has_right_exit: played.run.exit.is_success(),
            has_lied: find_lie(&case, &played.run).is_some(),
            missing_time: None,
            has_recorded_call: false,
            is_user_command: false,
            boot: spec.plant.timing.boot,
            clock: played.clock,
            run: played.run,
            case,
        })
    }

    fn measure_in_real_time(&self) -> Option<Result<RunTiming, String>> {
        let DeviceStopwatch { plan, processes } = self.stopwatch;
        let TestPair { spec, subject, .. } = &self.pair;
        // A serial line has no socket to serve, and its plays are in real time anyway.
        if subject.metadata.takes_serial_line() {
            return Some(self.play(&ReplaySettings::default()).and_then(|trial| trial.timing()));
        }
        Some(measure_run(&processes.caller, subject, spec, self.action, &plan.options, &plan.stop))
    }
}
