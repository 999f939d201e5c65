//! Plays the cases of a plan on a node.

use std::time::Duration;

use fencelab_base::sync::lock;
use fencelab_devices::Power;
use fencelab_suites::hardware::{HardwareTarget, SkipReason, describe_case};
use fencelab_suites::model::connection::ConnectionFacts;
use fencelab_suites::model::run::{AgentExit, AgentRun};
use fencelab_suites::model::timeline::{ChangeCause, NodeObservation, PlugChange, PlugTimeline};
use fencelab_suites::{AgentUnderTest, Case, Plan, Report, RunProgress, StopHandle};

use super::timeline::{CallFacts, NodeChange};
use super::{NodeSession, OutletStates};
use crate::access::GuardedCall;
use crate::guard::{DropReason, SwitchPermit, mask_secrets};
use crate::journal::OrderPurpose;
use crate::witness::WitnessState;
use crate::witness::evidence::HOLD_UP_SECONDS;
use crate::{Error, TestPlan, clock};

/// The minimum length of a password that is checked for leaks. A shorter one, such as `apc` or `admin`, may
/// appear in any output by chance.
const CHECKED_PASSWORD_MIN: usize = 8;

impl NodeSession<'_> {
    /// Runs a plan. Call [`restore`](Self::restore) afterwards.
    ///
    /// # Errors
    /// An identity does not match, or the witnesses do not confirm the state of the node. Nothing was switched then.
    pub fn run(
        &self,
        test: &TestPlan,
        plan: &Plan,
        progress: &mut dyn FnMut(&RunProgress),
    ) -> Result<Report, Error> {
        let node = &self.node;
        let stop = &plan.stop;

        // Before anything is switched, the devices must be the right ones and the witnesses must agree with them.
        let found = self.read_all(stop)?;
        for (outlet, _) in node.outlets.iter().zip(&found).filter(|(_, power)| power.is_some()) {
            self.access.verify(node, outlet, stop)?;
        }
        node.separate_meters().try_for_each(|meter| self.access.verify(node, meter, stop))?;
        self.confirm(node.power(&found), clock::now(), stop)?;
        if !node.allow.is_empty() && node.power(&found) == Power::On {
            self.check_witnesses(node.outlets[test.outlets[0]].is_feed(), stop)?;
        }
        let has_bmc = node.feeds().count() < node.outlets.len();

        // Note what is to be restored. With `afterwards`, a BMC gets that state, so its feeds have to stay on.
        lock(&self.interlock).found = match node.afterwards {
            None => found,
            Some(power) => node
                .outlets
                .iter()
                .map(|outlet| Some(if outlet.is_feed() && has_bmc { Power::On } else { power }))
                .collect(),
        };
        let report = test.schedule.run(
            plan,
            &NodeCaseRunner { session: self, test, stop },
            test.subject(),
            &mut |state| {
                lock(&self.status).doing = Some(format!(
                    "{} suite of {}, {:.0} % done: {}",
                    state.suite,
                    test.agent,
                    state.done * 100.0,
                    state.doing
                ));
                progress(state);
            },
        );
        Ok(report)
    }

    /// Checks, while the node still runs, that the witness for "off" works. Heartbeats prove only that a node
    /// is on.
    fn check_witnesses(&self, is_tested_by_feeds: bool, stop: &StopHandle) -> Result<(), Error> {
        let node = &self.node;
        let load =
            |seen: &WitnessState| if seen.has_unread_meter() { None } else { seen.evidence.last_load() };
        // If all meters were read, the load must not be low. Otherwise it is enough that the BMC reports
        // "on", unless the feeds are tested and the node has the witness `load`.
        let works = |seen: &WitnessState| match load(seen) {
            Some(power) => power != Some(Power::Off),
            None => {
                (!is_tested_by_feeds || node.load.is_none()) && seen.evidence.last_bmc() == Some(Power::On)
            }
        };
        // A meter may lag behind a node that has just started.
        if self.watch.wait(node.limits.off_within, stop, works) {
            return Ok(());
        }
        let seen = lock(&self.watch.seen);
        let why = match seen.errors.iter().next() {
            _ if stop.is_requested() => return Err(Error::System("interrupted".to_owned())),
            _ if load(&seen).is_some() => "its load is below `off-below` while it runs".to_owned(),
            Some((witness, why)) => format!("the witness {witness} fails: {why}"),
            None => "no witness besides the beats reports that it is on".to_owned(),
        };
        Err(Error::Refused(format!(
            "{0} is not switched, because nothing could prove it off: {why}; see `fencelab lab check {0}`",
            node.name
        )))
    }
}

/// The adapter through which the suites run their cases on a real node.
struct NodeCaseRunner<'a> {
    session: &'a NodeSession<'a>,
    test: &'a TestPlan,
    stop: &'a StopHandle,
}

impl From<Error> for SkipReason {
    fn from(error: Error) -> Self {
        Self::Rest(error.to_string())
    }
}

impl NodeCaseRunner<'_> {
    /// Returns the states in which the agent's outlets alone decide whether the node runs.
    fn wanted_states(&self, power: Power) -> OutletStates {
        let node = &self.session.node;
        let is_tested_by_feeds = node.outlets[self.test.outlets[0]].is_feed();
        let wanted = |index: usize| {
            if node.allow.is_empty() {
                None
            } else if self.test.outlets.contains(&index) {
                Some(power)
            } else if node.outlets[index].is_feed() {
                Some(if is_tested_by_feeds { Power::Off } else { Power::On })
            } else if power == Power::On {
                Some(Power::On)
            } else {
                None
            }
        };
        (0..node.outlets.len()).map(wanted).collect()
    }

    /// Prepares the node for a case, and returns a time after which it was in the state of the case.
    fn prepare(&self, case: &Case) -> Result<f64, Error> {
        let session = self.session;
        let stop = self.stop;
        let wanted = self.wanted_states(case.power);
        session.switch_all(&wanted, OrderPurpose::Testing, stop)?;
        for outlet in &self.test.outlets {
            session.wait_for_unseen_orders(*outlet, stop)?;
        }

        let (power, since) = session.confirm_outlets(&wanted, stop)?;
        if power != case.power {
            return Err(Error::Refused(format!(
                "{} is {power}, which is not the state for {}",
                session.node.name,
                describe_case(case)
            )));
        }
        for outlet in &self.test.outlets {
            if case.action.promises_off()
                || case.action.final_power().is_some_and(|final_power| final_power != power)
            {
                session.wait_for_limits(*outlet, power.opposite(), stop)?;
            }
        }
        for outlet in &self.test.outlets {
            session.access.verify(&session.node, &session.node.outlets[*outlet], stop)?;
        }
        Ok(since)
    }

    /// Corrects the timeline for several feeds. Witnesses see only the node, which runs on any one feed. As
    /// long as one feed explains that it runs, the device's reports about the others are believed.
    fn separate_feeds(
        &self,
        timeline: &mut PlugTimeline,
        case: &Case,
        call: &GuardedCall,
        states: &OutletStates,
    ) {
        let outlets = &self.session.node.outlets;
        let is_off = |plug: &String| {
            self.test.outlets.iter().any(|at| outlets[*at].id() == plug && states[*at] == Some(Power::Off))
        };
        let claims = outlets[self.test.outlets[0]].device.spec.claims(&call.traffic.dialogue);
        let has_stayed_on = |plug: &String| {
            !is_off(plug) && claims.iter().all(|claim| claim.plug != *plug || claim.power != Some(Power::Off))
        };
        // If the node has run throughout and one feed has stayed on, follow what the device has reported.
        if case.power == Power::On && timeline.changes.is_empty() && case.plugs().any(has_stayed_on) {
            for claim in &claims {
                if let Some(power) = claim.power
                    && timeline.state_at(&claim.plug, claim.at) == Some(power.opposite())
                {
                    timeline.changes.push(PlugChange {
                        at: claim.at,
                        plug: claim.plug.clone(),
                        power,
                        by: ChangeCause::Command,
                    });
                }
            }
        }
        // A node that came back does not show that each of its feeds did, so a feed that reads off stays off.
        timeline.changes.retain(|change| change.power == Power::Off || !is_off(&change.plug));
    }

    /// Waits until the node has settled, and returns the timeline of its true state.
    fn observe_timeline(
        &self,
        case: &Case,
        call: &GuardedCall,
        since: f64,
    ) -> Result<PlugTimeline, SkipReason> {
        let session = self.session;
        let ended = call.origin + call.ended.as_secs_f64();
        let states = if call.traffic.orders.is_empty() { None } else { Some(session.read_all(self.stop)?) };
        let power = states.as_ref().map_or(case.power, |states| session.node.power(states));
        session.confirm(power, clock::now().max(ended + HOLD_UP_SECONDS), self.stop)?;

        // Turn the evidence into changes of the case's plugs. Their times count from the guard's start.
        let evidence = lock(&session.watch.seen).evidence.clone();
        let orders = call
            .traffic
            .orders
            .iter()
            .map(|(at, command)| (call.origin + at.as_secs_f64(), *command))
            .collect();
        let changes = CallFacts { before: case.power, since, ended, orders }
            .changes(&evidence)
            .map_err(|why| SkipReason::Case(why.to_string()))?;
        let mut timeline = PlugTimeline::new(case.plugs().map(|plug| (plug.clone(), case.power)));
        for NodeChange { at, power, by } in changes {
            // Rounding must not move a change past the agent's end.
            let at = if at <= ended {
                clock::to_duration(at - call.origin).min(call.ended)
            } else {
                clock::to_duration(at - call.origin)
            };
            timeline.changes.extend(case.plugs().map(|plug| PlugChange {
                at,
                plug: plug.clone(),
                power,
                by,
            }));
        }
        if let Some(states) = states
            && power == Power::On
        {
            self.separate_feeds(&mut timeline, case, call, &states);
        }
        let dropped = call.traffic.dropped.iter().filter_map(|why| {
            if let DropReason::NotReserved(order) = why { Some(order.clone()) } else { None }
        });
        timeline.witnessed = Some(NodeObservation {
            witnesses: evidence.witness_logs(call.origin, clock::now(), session.watch.valid),
            dropped: dropped.collect(),
        });
        Ok(timeline)
    }
}

impl HardwareTarget for NodeCaseRunner<'_> {
    fn play(
        &self,
        subject: &AgentUnderTest,
        case: &Case,
        watches_tools: bool,
    ) -> Result<AgentRun, SkipReason> {
        let session = self.session;
        let device = &session.node.outlets[self.test.outlets[0]].device;
        // `None` stands for an action that needs no device. The node is not prepared for it, and no order
        // passes.
        let since = if case.action.is_offline() { None } else { Some(self.prepare(case)?) };
        let permit = if since.is_some() {
            session.permit(&self.test.outlets, OrderPurpose::Testing)
        } else {
            SwitchPermit::read_only()
        };
        let call = session.access.call(device, subject, case, permit, watches_tools, self.stop)?;
        session.note_call(&self.test.outlets, &call);
        let target = match since {
            Some(since) => self.observe_timeline(case, &call, since)?,
            None => PlugTimeline::default(),
        };
        let GuardedCall { mut end, traffic, ended, .. } = call;
        // An agent that fails because of the guard has done nothing wrong.
        let has_failed = !matches!(end.exit, AgentExit::Code(0 | 2));
        let is_caused_by_guard = |why: &&DropReason| {
            matches!(why, DropReason::Forbidden(_))
                || (has_failed && matches!(why, DropReason::Unexplained(_)))
        };
        if let Some(why) = traffic.dropped.iter().find(is_caused_by_guard) {
            return Err(SkipReason::Case(why.to_string()));
        }
        // Reports hide the password after the check for leaks, so only the other secrets are hidden here.
        let secret = if end.secret.len() < CHECKED_PASSWORD_MIN { String::new() } else { end.secret };
        for text in [&mut end.stdout, &mut end.stderr] {
            *text = if secret.is_empty() {
                mask_secrets(text, device)
            } else {
                text.split(&secret).map(|part| mask_secrets(part, device)).collect::<Vec<_>>().join(&secret)
            };
        }
        Ok(AgentRun {
            call: end.call,
            exit: end.exit,
            stdout: end.stdout,
            stderr: end.stderr,
            started: Duration::ZERO,
            ended,
            target,
            neighbour: PlugTimeline::default(),
            pulses: 0,
            made_contact: traffic.was_contacted,
            connection: ConnectionFacts::default(),
            idle_faults: traffic.idle_faults,
            requests: traffic.requests,
            strayed: Vec::new(),
            claims: device.spec.claims(&traffic.dialogue),
            recorded: true,
            dialogue: traffic.dialogue,
            children: end.children,
            process: end.process,
            device: None,
            secret,
        }
        .without_secrets(&end.other_secrets))
    }
}
