//! Tests of the actions against a scripted implementation of `Fence`, in virtual time.

use std::collections::{BTreeMap, VecDeque};

use fencelab_link::memory::MemoryWorld;

use super::*;
use crate::{
    catalogue::find_agent,
    log::AgentLog,
    options::{OptionValues, parse_argv},
    timing::RunTimeouts,
};

/// A scripted implementation of `Fence` without any protocol. Its plugs switch late or never, and a test can
/// set its next results.
#[derive(Default)]
struct ScriptedFence {
    on: BTreeMap<String, bool>,
    /// The pending changes of plugs, with their times.
    coming: Vec<(Duration, String, bool)>,
    relay: Duration,
    deaf_to: Option<WantedState>,
    /// The next results of `power`. After them, it reports the true state.
    answers: VecDeque<Result<PowerState, AgentFailure>>,
    /// The next failures of `set` and `cycle`. A failed order does not change the plug.
    orders: VecDeque<AgentFailure>,
    off_phase: Duration,
    /// The time that an unanswered order takes.
    patience: Duration,
    calls: Vec<String>,
}

impl ScriptedFence {
    fn with(plugs: &[(&str, bool)]) -> Self {
        Self {
            on: plugs.iter().map(|(plug, on)| ((*plug).to_owned(), *on)).collect(),
            off_phase: Duration::from_secs(2),
            ..Self::default()
        }
    }

    fn settle(&mut self, now: Duration) {
        let (due, later) = self.coming.drain(..).partition(|(at, ..)| *at <= now);
        self.coming = later;
        let due: Vec<(Duration, String, bool)> = due;
        for (_, plug, on) in due {
            self.on.insert(plug, on);
        }
    }
}

impl Fence for ScriptedFence {
    fn power(&mut self, context: &mut RunContext<'_>, plug: &str) -> Result<PowerState, AgentFailure> {
        self.settle(context.now());
        self.calls.push(format!("power {plug}"));
        if let Some(answer) = self.answers.pop_front() {
            return answer;
        }
        match self.on.get(plug) {
            Some(true) => Ok(PowerState::On),
            Some(false) => Ok(PowerState::Off),
            None => Err(AgentFailure {
                kind: FailureKind::Absent,
                ..AgentFailure::permanent(FailedStep::Command, format!("there is no plug {plug}"))
            }),
        }
    }

    fn set(
        &mut self,
        context: &mut RunContext<'_>,
        plug: &str,
        wanted: WantedState,
    ) -> Result<(), AgentFailure> {
        self.calls.push(format!("{} {plug}", wanted.word()));
        if let Some(failure) = self.orders.pop_front() {
            context.sleep_until(context.until(self.patience));
            return Err(failure);
        }
        if self.deaf_to != Some(wanted) {
            self.coming.push((context.now() + self.relay, plug.to_owned(), wanted == WantedState::On));
        }
        Ok(())
    }

    fn cycle(&mut self, context: &mut RunContext<'_>, plug: &str) -> Result<(), AgentFailure> {
        self.calls.push(format!("cycle {plug}"));
        if let Some(failure) = self.orders.pop_front() {
            return Err(failure);
        }
        if self.deaf_to.is_none() {
            self.coming.push((context.now() + self.relay, plug.to_owned(), false));
            self.coming.push((context.now() + self.relay + self.off_phase, plug.to_owned(), true));
        }
        Ok(())
    }

    fn diag(&mut self, _: &mut RunContext<'_>, plug: &str) -> Result<(), AgentFailure> {
        self.calls.push(format!("diag {plug}"));
        self.orders.pop_front().map_or(Ok(()), Err)
    }

    fn list(&mut self, _: &mut RunContext<'_>, _: bool) -> Result<Option<Vec<ListedOutlet>>, AgentFailure> {
        let outlet = |(plug, on): (&String, &bool)| {
            let state = if *on { PowerState::On } else { PowerState::Off };
            ListedOutlet { plug: plug.clone(), alias: format!("node-{plug}"), state }
        };
        Ok(Some(self.on.iter().map(outlet).collect()))
    }

    fn close(&mut self, _: &mut RunContext<'_>) {}
}

/// The result of one action in a test.
struct ActionRun {
    done: Result<ActionOutput, AgentFailure>,
    seconds: f64,
    stderr: String,
}

/// Runs `action` on the fake's plugs with further command line options.
fn play(fake: &mut ScriptedFence, action: FenceAction, args: &[&str]) -> ActionRun {
    let agent = find_agent("fence_ipmilan").unwrap();
    let args: Vec<String> = args.iter().map(|&arg| arg.to_owned()).collect();
    let (mut values, _): (OptionValues, _) = parse_argv(&agent.options, &args).unwrap();
    values.fill_defaults(&agent.options);
    let job = FenceJob {
        action,
        plugs: values.text("plug").map_or_else(
            || fake.on.keys().cloned().collect(),
            |plugs| plugs.split(',').map(str::to_owned).collect(),
        ),
        cycle: values.text("method") == Some("cycle"),
        missing_as_off: values.text("target") == Some("missing_as_off"),
        many_plugs: true,
        separator: ",".to_owned(),
    };
    let mut world = MemoryWorld::new(0);
    world.set_patience(Duration::from_secs(600));
    let mut stream = |_: &str| ();
    let mut context =
        RunContext::new(&mut world, AgentLog::new(&mut stream), RunTimeouts::new(&values, &BTreeMap::new()));
    let done = drive(&job, fake, &mut context);
    let seconds = context.now().as_secs_f64();
    ActionRun { done, seconds, stderr: context.into_log().into_stderr() }
}

fn success(text: &str) -> Result<ActionOutput, AgentFailure> {
    Ok(ActionOutput::success(text))
}

fn silence() -> AgentFailure {
    AgentFailure::transient(FailedStep::Command, "no answer")
}

#[test]
fn status_is_reported_in_words_and_exit() {
    assert_eq!(
        play(&mut ScriptedFence::with(&[("1", true)]), FenceAction::Status, &[]).done,
        success("Status: ON")
    );
    let off = ActionOutput { exit: 2, ..ActionOutput::success("Status: OFF") };
    assert_eq!(play(&mut ScriptedFence::with(&[("1", false)]), FenceAction::Status, &[]).done, Ok(off));
    let mut fake = ScriptedFence::with(&[("1", false)]);
    fake.answers.push_back(Ok(PowerState::Unknown("garbled".to_owned())));
    assert_eq!(
        play(&mut fake, FenceAction::Status, &[]).done,
        Err(AgentFailure::permanent(FailedStep::Parse, "garbled"))
    );
}

#[test]
fn several_plugs_are_off_only_if_each_is() {
    let ran =
        play(&mut ScriptedFence::with(&[("1", false), ("2", true), ("3", false)]), FenceAction::Status, &[]);
    assert_eq!(ran.done, success("Status: ON"));
    let mut fake = ScriptedFence::with(&[("1", false), ("2", false)]);
    assert_eq!(play(&mut fake, FenceAction::Status, &[]).done.unwrap().exit, 2);
    fake.answers.extend([Ok(PowerState::Off), Ok(PowerState::Unknown("?".to_owned()))]);
    assert!(play(&mut fake, FenceAction::Status, &[]).done.is_err());
}

#[test]
fn what_is_there_already_is_not_moved() {
    let mut fake = ScriptedFence::with(&[("1", false)]);
    assert_eq!(play(&mut fake, FenceAction::Off, &[]).done, success("Success: Already OFF"));
    assert_eq!(fake.calls, ["power 1"]);
    let mut fake = ScriptedFence::with(&[("1", true)]);
    assert_eq!(play(&mut fake, FenceAction::On, &[]).done, success("Success: Already ON"));
    assert_eq!(fake.calls, ["power 1"]);
}

#[test]
fn only_the_plug_that_is_not_there_is_ordered() {
    let mut fake = ScriptedFence::with(&[("1", false), ("2", true)]);
    assert_eq!(play(&mut fake, FenceAction::Off, &[]).done, success("Success: Powered OFF"));
    assert_eq!(fake.calls, ["power 1", "power 2", "OFF 2", "power 1", "power 2"]);
}

/// Returns the states that two plugs report in each round, where `true` is on.
fn rounds(rounds: &[(bool, bool)]) -> VecDeque<Result<PowerState, AgentFailure>> {
    let state = |on: bool| Ok(if on { PowerState::On } else { PowerState::Off });
    rounds.iter().flat_map(|(one, two)| [state(*one), state(*two)]).collect()
}

#[test]
fn several_plugs_succeed_only_together() {
    // Plug 1 goes off at the first look after the order, plug 2 never.
    let mut fake = ScriptedFence::with(&[("1", true)]);
    fake.answers = rounds(&[&[(true, true)][..], &[(false, true); 100]].concat());
    let failure = play(&mut fake, FenceAction::Off, &["-n", "1,2"]).done.unwrap_err();
    assert!(failure.message.contains("plug 2 is ON") && !failure.message.contains("plug 1"), "{failure}");
}

#[test]
fn several_plugs_are_there_only_if_one_round_says_so_of_all() {
    // The order for plug 2 switches plug 1 on for a while. Each was off, but never both at once.
    let mut fake = ScriptedFence::with(&[]);
    fake.answers = rounds(&[(true, true), (false, true), (true, false), (false, false)]);
    assert_eq!(play(&mut fake, FenceAction::Off, &["-n", "1,2"]).done, success("Success: Powered OFF"));
    assert!(fake.answers.is_empty(), "it was content too early");
}

#[test]
fn power_timeout_is_seconds_on_the_clock() {
    // It succeeds at the limit, and fails just after it.
    for (relay_ms, reached) in [(22_000, true), (22_001, false)] {
        let mut fake =
            ScriptedFence { relay: Duration::from_millis(relay_ms), ..ScriptedFence::with(&[("1", true)]) };
        let ran = play(
            &mut fake,
            FenceAction::Off,
            &["--power-wait=2", "--power-timeout=20", "--stonith-status-sleep=7"],
        );
        assert_eq!(ran.done.is_ok(), reached, "{relay_ms}");
        assert!((ran.seconds - 22.0).abs() < 0.01, "{}", ran.seconds);
    }
}

#[test]
fn off_that_is_acknowledged_but_not_done_fails() {
    let mut fake = ScriptedFence { deaf_to: Some(WantedState::Off), ..ScriptedFence::with(&[("1", true)]) };
    let failure = play(&mut fake, FenceAction::Off, &[]).done.unwrap_err();
    assert_eq!(failure.step, FailedStep::Verify);
    assert!(failure.message.contains("plug 1 is ON"), "{failure}");
    let failure = play(&mut fake, FenceAction::Reboot, &[]).done.unwrap_err();
    assert_eq!(failure.step, FailedStep::Verify);
    assert!(
        !fake.calls.iter().any(|call| call.starts_with("ON")),
        "nothing is switched on before off is verified"
    );
}

#[test]
fn unknown_is_never_off() {
    let mut fake = ScriptedFence::with(&[("1", true)]);
    fake.answers.extend(std::iter::repeat_n(Ok(PowerState::Unknown("?".to_owned())), 100));
    assert!(play(&mut fake, FenceAction::Off, &[]).done.is_err());
    assert!(fake.calls.contains(&"OFF 1".to_owned()), "but it is ordered off all the same");
}

#[test]
fn hiccups_on_the_way_do_not_matter() {
    let mut fake = ScriptedFence::with(&[("1", true)]);
    fake.orders.push_back(silence());
    fake.answers.extend([Ok(PowerState::On), Err(silence()), Ok(PowerState::Unknown("?".to_owned()))]);
    assert_eq!(play(&mut fake, FenceAction::Off, &[]).done, success("Success: Powered OFF"));
    assert_eq!(
        fake.calls.iter().filter(|call| *call == "OFF 1").count(),
        2,
        "an unanswered order is given again"
    );
}

#[test]
fn an_order_given_again_ends_in_time_too() {
    let mut fake = ScriptedFence::with(&[("1", true)]);
    fake.orders.extend(std::iter::repeat_n(silence(), 100));
    fake.patience = Duration::from_secs(8);
    let ran = play(&mut fake, FenceAction::Off, &["--power-wait=0"]);
    assert!(ran.done.is_err());
    // The first order may take as long as its exchange. After that, the power timeout applies.
    assert!(ran.seconds <= 8.0 + 20.0 + 1.0, "{}", ran.seconds);
}

#[test]
fn a_refusal_ends_the_wait() {
    let mut fake = ScriptedFence::with(&[("1", true)]);
    fake.orders.push_back(AgentFailure::permanent(FailedStep::Command, "insufficient privilege"));
    let ran = play(&mut fake, FenceAction::Off, &["--power-wait=0"]);
    let failure = ran.done.unwrap_err();
    assert_eq!(
        (failure.step, failure.message.as_str()),
        (FailedStep::Command, "insufficient privilege; plug 1 is ON")
    );
    assert!(ran.seconds < 1.0);
}

#[test]
fn on_is_tried_again_as_often_as_asked() {
    for (args, orders) in [(&[][..], 2), (&["--retry-on=0"], 1), (&["--retry-on=3"], 4)] {
        let mut fake =
            ScriptedFence { deaf_to: Some(WantedState::On), ..ScriptedFence::with(&[("1", false)]) };
        assert!(play(&mut fake, FenceAction::On, args).done.is_err());
        assert_eq!(fake.calls.iter().filter(|call| *call == "ON 1").count(), orders, "{args:?}");
    }
}

#[test]
fn reboot_verifies_off_and_then_does_its_best_to_switch_on() {
    let mut fake = ScriptedFence::with(&[("1", true)]);
    assert_eq!(play(&mut fake, FenceAction::Reboot, &[]).done, success("Success: Rebooted"));
    assert_eq!(fake.calls, ["power 1", "OFF 1", "power 1", "ON 1", "power 1"]);

    let mut fake = ScriptedFence::with(&[("1", false)]);
    assert_eq!(play(&mut fake, FenceAction::Reboot, &[]).done, success("Success: Rebooted"));
    assert_eq!(fake.calls, ["power 1", "power 1", "ON 1", "power 1"], "what is found off is looked at twice");

    let mut fake = ScriptedFence { deaf_to: Some(WantedState::On), ..ScriptedFence::with(&[("1", true)]) };
    let ran = play(&mut fake, FenceAction::Reboot, &[]);
    assert_eq!(ran.done, success("Success: Rebooted"));
    assert!(ran.stderr.contains("did not come on again"), "{}", ran.stderr);
}

#[test]
fn a_reboot_ends_even_where_timeouts_are_lifted_if_only_on_fails() {
    let mut fake = ScriptedFence { deaf_to: Some(WantedState::On), ..ScriptedFence::with(&[("1", true)]) };
    let ran = play(&mut fake, FenceAction::Reboot, &["--disable-timeout=1", "--power-wait=0"]);
    assert_eq!(ran.done, success("Success: Rebooted"));
    assert!(ran.seconds < 21.0, "{}", ran.seconds);
}

#[test]
fn a_lifted_timeout_waits_until_the_caller_loses_patience() {
    let mut fake = ScriptedFence { deaf_to: Some(WantedState::Off), ..ScriptedFence::with(&[("1", true)]) };
    let ran = play(&mut fake, FenceAction::Off, &["--power-timeout=0"]);
    assert!(ran.done.is_err());
    assert!((600.0..602.0).contains(&ran.seconds), "{}", ran.seconds);
}

#[test]
fn cycle_must_be_seen() {
    let mut fake = ScriptedFence::with(&[("1", true)]);
    assert_eq!(play(&mut fake, FenceAction::Reboot, &["-m", "cycle"]).done, success("Success: Rebooted"));

    let mut fake = ScriptedFence {
        off_phase: CYCLE_SLEEP,
        relay: Duration::from_secs(1),
        ..ScriptedFence::with(&[("1", true)])
    };
    assert!(
        play(&mut fake, FenceAction::Reboot, &["-m", "cycle"]).done.is_ok(),
        "an off phase as long as the time between two looks is seen"
    );

    let mut fake = ScriptedFence { deaf_to: Some(WantedState::Off), ..ScriptedFence::with(&[("1", true)]) };
    let failure = play(&mut fake, FenceAction::Reboot, &["-m", "cycle"]).done.unwrap_err();
    assert_eq!(failure.step, FailedStep::Verify);
    assert!(failure.message.contains("never seen off"), "{failure}");
}

#[test]
fn cycle_of_what_is_off_says_so() {
    let mut fake = ScriptedFence::with(&[("1", false)]);
    fake.orders.push_back(AgentFailure::permanent(FailedStep::Command, "not in present state"));
    let failure = play(&mut fake, FenceAction::Reboot, &["-m", "cycle"]).done.unwrap_err();
    assert!(
        failure.message.contains("plug 1 is off") && failure.message.contains("method=onoff"),
        "{failure}"
    );
}

#[test]
fn missing_as_off_is_only_for_those_who_ask() {
    let mut fake = ScriptedFence::with(&[("1", true)]);
    assert!(play(&mut fake, FenceAction::Off, &["-n", "9"]).done.is_err());
    let ran = play(&mut fake, FenceAction::Off, &["-n", "9", "--target=missing_as_off"]);
    assert_eq!(ran.done, success("Success: Already OFF"));
    assert!(ran.stderr.contains("WARNING"), "{}", ran.stderr);
}

#[test]
fn lists() {
    let mut fake = ScriptedFence::with(&[("1", true), ("2", false)]);
    assert_eq!(play(&mut fake, FenceAction::List, &[]).done.unwrap().stdout, "1,node-1\n2,node-2\n");
    assert_eq!(
        play(&mut fake, FenceAction::ListStatus, &[]).done.unwrap().stdout,
        "1,node-1,ON\n2,node-2,OFF\n"
    );
    assert_eq!(play(&mut fake, FenceAction::Monitor, &[]).done, Ok(ActionOutput::default()));
}

#[test]
fn diag_is_sent_to_each_plug() {
    let mut fake = ScriptedFence::with(&[("1", true), ("2", true)]);
    assert_eq!(play(&mut fake, FenceAction::Diag, &[]).done, success("Success: Diagnostic interrupt sent"));
    assert_eq!(fake.calls, ["diag 1", "diag 2"]);
}
