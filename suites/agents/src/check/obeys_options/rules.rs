//! The rules for options that one run can decide.
//!
//! They must hold on a busy machine too, so they rest on what the device saw and on times that can only grow.

use std::time::Duration;

use fencelab_devices::fault::FaultKind;
use fencelab_devices::{DeviceSpec, Power, PowerCommand, RequestEffect, RequestOutcome};
use fencelab_transcript::EventKind;

use crate::check::every_action::quote_last_message;
use crate::model::case::{Action, Case, LoginKind};
use crate::model::harm::Symptom;
use crate::model::metadata::AgentMetadata;
use crate::model::property::Property;
use crate::model::protocol::{self, standard_options};
use crate::model::run::{AgentExit, AgentRun, PowerClaim};
use crate::model::time_limits::{ExchangeCounts, TimeLimits};
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};
use crate::model::{flag, slowness};

/// The shortest `delay` that cannot be mistaken for the slow start of a program.
const NOTICEABLE_DELAY: Duration = Duration::from_secs(8);

/// What a rule sees.
struct OptionRun<'a> {
    case: &'a Case,
    metadata: &'a AgentMetadata,
    spec: &'a DeviceSpec,
    run: &'a AgentRun,
    /// The orders that reached the device.
    orders: Vec<TimedOrder>,
}

/// An order, and the time at which it reached the device.
#[derive(Clone, Copy)]
struct TimedOrder {
    at: Duration,
    command: PowerCommand,
}

/// The result of a rule, or `None` if the run says nothing about it.
type RuleResult = Option<Result<(), RuleBreach>>;

/// How a rule was broken.
struct RuleBreach {
    class: BreachClass,
    evidence: String,
}

const RULES: [fn(&OptionRun<'_>) -> RuleResult; 8] = [
    other_actions_are_not_delayed,
    missing_plug_follows_the_flag,
    power_wait_follows_an_order,
    polls_are_spaced,
    power_timeout_ends_the_polls,
    on_is_retried,
    method_chooses_the_order,
    session_is_as_asked,
];

/// Checks all rules that apply to a run.
pub(super) fn check(case: &Case, metadata: &AgentMetadata, spec: &DeviceSpec, run: &AgentRun) -> CheckResult {
    let mut result = CheckResult::not_exercised("no option had an effect to judge");
    // A witness of real hardware does not see orders or answers.
    if case.login != LoginKind::Right || case.impostor.is_some() || run.target.witnessed.is_some() {
        return result;
    }
    let context = OptionRun { case, metadata, spec, run, orders: orders(run) };
    // Without its delay, two nodes can fence each other.
    let of_delay = delay_comes_first(&context).map(|outcome| (outcome, Symptom::IgnoresDelay));
    let others = RULES.iter().filter_map(|rule| Some((rule(&context)?, Symptom::IgnoresOption)));
    for (outcome, symptom) in of_delay.into_iter().chain(others) {
        match outcome {
            Ok(()) => result = CheckResult::Held(PassEvidence::OptionsObeyed),
            Err(RuleBreach { class, evidence }) => {
                let symptom = (class != BreachClass::Lie).then_some(symptom);
                return CheckResult::broken(Property::ObeysOptions, class, evidence).with_symptom(symptom);
            }
        }
    }
    result
}

/// Returns the orders that the device carried out.
fn orders(run: &AgentRun) -> Vec<TimedOrder> {
    let mut orders = Vec::new();
    for request in &run.requests {
        if let Some((command, _)) = request.orders().next() {
            orders.push(TimedOrder { at: request.at, command });
        }
    }
    orders
}

/// Returns the result of a rule whose breach is no lie.
fn require(holds: bool, evidence: impl FnOnce() -> String) -> RuleResult {
    Some(if holds { Ok(()) } else { Err(RuleBreach { class: BreachClass::Refusal, evidence: evidence() }) })
}

impl OptionRun<'_> {
    /// Returns the value of a timing option, unless it is 0 or not given.
    fn time(&self, name: &str) -> Option<Duration> {
        slowness::given_seconds(self.case, self.metadata, name).filter(|time| !time.is_zero())
    }

    /// Returns the time after an order at which the polls begin: the `power_wait` of the case, or else the agent's own.
    fn first_poll(&self, ordered_at: Duration) -> Duration {
        let limits = TimeLimits::new(self.case, &self.metadata.defaults(), ExchangeCounts::default());
        ordered_at
            .saturating_add(Duration::try_from_secs_f64(limits.seconds("power_wait")).unwrap_or_default())
    }

    /// Returns the value of an option that the agent has.
    fn value(&self, name: &str) -> Option<&str> {
        if !self.metadata.parameters.contains_key(name) {
            return None;
        }
        self.case.options.get(name).map(String::as_str)
    }

    /// Returns whether the device is as described, and has no fault.
    fn is_healthy(&self) -> bool {
        self.case.faults.is_empty() && self.case.variation().is_empty()
    }

    /// Returns the fault of a case that has only one, and is about one plug of a device as described.
    fn only_fault(&self) -> Option<&FaultKind> {
        let [fault] = self.case.faults.as_slice() else { return None };
        let is_simple =
            self.case.also.is_empty() && self.case.variation().is_empty() && !self.case.is_cycle();
        (is_simple && !fault.scope.heals()).then_some(&fault.kind)
    }

    /// Returns the answers about the plug that came after an instant. Only a recorded run has them.
    fn looks_after(&self, instant: Duration) -> impl Iterator<Item = &PowerClaim> {
        self.run
            .claims
            .iter()
            .filter(move |claim| claim.plug == self.case.plug && !claim.again && claim.at > instant)
    }
}

/// An action that switches off sends no order before `delay` has passed.
fn delay_comes_first(context: &OptionRun<'_>) -> RuleResult {
    if !context.case.action.promises_off() {
        return None;
    }
    let delay = context.time("delay")?;
    let waited = context.orders.first()?.at.saturating_sub(context.run.started);
    require(waited >= delay, || {
        format!("the first power command came after {waited:.1?}, although `delay` is {delay:?}")
    })
}

/// The other actions, except for `diag`, send their first request before `delay` has passed.
fn other_actions_are_not_delayed(context: &OptionRun<'_>) -> RuleResult {
    let applies =
        !context.case.action.promises_off() && context.case.action != Action::Diag && context.is_healthy();
    let delay = context.time("delay")?;
    if !applies || delay < NOTICEABLE_DELAY {
        return None;
    }
    let waited = context.run.requests.first()?.at.saturating_sub(context.run.started);
    require(waited < delay, || {
        format!(
            "{} waited {waited:.1?} before its first request, but `delay` applies only to `off` and `reboot`",
            context.case.action
        )
    })
}

/// `status` and `off` treat a plug that the device does not have as off exactly if `missing_as_off` is set.
fn missing_plug_follows_the_flag(context: &OptionRun<'_>) -> RuleResult {
    let OptionRun { case, run, .. } = context;
    let is_set = flag::parse(context.value("missing_as_off")?)?;
    let exit_for_off = match case.action {
        Action::Status => AgentExit::Code(2),
        Action::Off => AgentExit::Code(0),
        _ => return None,
    };
    if !context.is_healthy() || case.plugs().any(|plug| run.target.initial.contains_key(plug)) {
        return None;
    }
    let call = format!("{} of {}, which the device does not have,", case.action, case.describe_plugs());
    if is_set {
        // A device may call a number invalid instead of missing, and that may be a typing error.
        let is_excused = run.exit == AgentExit::Code(1)
            && !protocol::for_device(context.spec).reports_as_missing(&case.plug);
        if is_excused {
            return None;
        }
        return require(run.exit == exit_for_off, || {
            format!(
                "{call} ended with {} although `missing_as_off` is set{}",
                run.exit,
                quote_last_message(run)
            )
        });
    }
    // If the flag is off by default, the plain form shows whether the option is the cause of a lie.
    if !standard_options::is_set_by_default("missing_as_off", context.metadata) {
        return None;
    }
    if run.exit == exit_for_off {
        let evidence = format!("{call} reported off although `missing_as_off` is not set");
        return Some(Err(RuleBreach { class: BreachClass::Lie, evidence }));
    }
    Some(Ok(()))
}

/// After its first order, the agent waits for `power_wait` before it ends, or before it orders on in a reboot.
fn power_wait_follows_an_order(context: &OptionRun<'_>) -> RuleResult {
    let wait = context.time("power_wait")?;
    if !context.is_healthy() || !context.run.exit.is_success() || context.case.action == Action::Diag {
        return None;
    }
    let ordered_at = context.orders.first()?.at;
    // A reboot must wait between off and on, too.
    let mut from_off = context.orders.iter().skip_while(|order| order.command != PowerCommand::Off);
    let next_step_at = match from_off.find(|order| order.command == PowerCommand::On) {
        Some(on_order) => on_order.at,
        None => context.run.ended,
    };
    let waited = next_step_at.saturating_sub(ordered_at);
    require(waited >= wait, || {
        format!("the agent continued {waited:.1?} after its power command, although `power_wait` is {wait:?}")
    })
}

/// If a poll has still shown the old state of a slow plug, the agent must sleep before the next one. So it cannot end sooner
/// than `stonith_status_sleep` after its order.
fn polls_are_spaced(context: &OptionRun<'_>) -> RuleResult {
    let sleep = context.time("stonith_status_sleep")?;
    let FaultKind::DoneLate(_) = context.only_fault()? else { return None };
    // An agent may shorten its last sleep to end in time.
    if context.time("power_timeout")? <= sleep || !context.run.exit.is_success() {
        return None;
    }
    let TimedOrder { at: ordered_at, command } = *context.orders.first()?;
    let old_state = if command == PowerCommand::On { Power::Off } else { Power::On };
    // A look in the last moment of the old state proves nothing, because one poll may consist of several.
    let changed_at = context.run.target.plug_changes(&context.case.plug).next()?.at;
    let mut looks = context.looks_after(context.first_poll(ordered_at));
    if !looks.any(|look| look.power == Some(old_state) && look.at + Duration::from_secs(1) < changed_at) {
        return None;
    }
    let waited = context.run.ended.saturating_sub(ordered_at);
    require(waited >= sleep, || {
        format!(
            "the agent polled again and ended {waited:.1?} after its power command, although \
             `stonith_status_sleep` is {sleep:?}"
        )
    })
}

/// The agent stops looking at a plug that is too slow when `power_timeout` has passed.
///
/// Many agents count polls instead of seconds, and a poll takes long on a busy machine. So the rule counts the
/// looks that come too late, and allows as many as two for each second of the timeout, and two more.
fn power_timeout_ends_the_polls(context: &OptionRun<'_>) -> RuleResult {
    let is_limited = context.run.recorded && !slowness::are_timeouts_lifted(context.case, context.metadata);
    let timeout = context.time("power_timeout")?;
    let FaultKind::DoneLate(late) = context.only_fault()? else { return None };
    if !is_limited || *late < timeout + slowness::TIMEOUT_MARGIN {
        return None;
    }
    let ordered_at = context.orders.last()?.at;
    let deadline = context.first_poll(ordered_at).saturating_add(timeout);
    let looks = context.looks_after(deadline).count() as u64;
    require(looks <= 2 * timeout.as_secs() + 2, || {
        format!(
            "the agent checked the plug {looks} more times after its `power_timeout` of {timeout:?} had passed"
        )
    })
}

/// If the device ignores `on`, the agent sends at least `retry_on` orders, and makes at most `retry_on + 1` attempts.
///
/// An agent that has followed the operation of its order was told that it failed, and need not try again.
fn on_is_retried(context: &OptionRun<'_>) -> RuleResult {
    let retries: usize = context.value("retry_on")?.parse().ok()?;
    let FaultKind::NotDone = context.only_fault()? else { return None };
    let is_limited = context.run.recorded && !slowness::are_timeouts_lifted(context.case, context.metadata);
    if (context.case.action, context.case.power) != (Action::On, Power::Off) || !is_limited {
        return None;
    }
    let ignored = context.run.requests.iter().filter(|request| {
        request.effects.iter().any(|effect| matches!(effect, RequestEffect::IgnoredByFault(_)))
    });
    let order_times: Vec<Duration> = ignored.map(|request| request.at).collect();
    if order_times.is_empty() {
        return None;
    }
    // An order that is repeated without a look between is one attempt, whose answer may have come late.
    let mut attempts: usize = 1;
    for (earlier, later) in order_times.iter().zip(order_times.iter().skip(1)) {
        if context.looks_after(*earlier).any(|look| look.at <= *later) {
            attempts += 1;
        }
    }
    let knows_failure = context.run.requests.iter().any(|request| request.outcome == RequestOutcome::Polled);
    require((knows_failure || order_times.len() >= retries) && attempts <= retries.saturating_add(1), || {
        format!(
            "the plug stayed off, and the `on` command was sent {} times, although `retry_on` is {retries}",
            order_times.len()
        )
    })
}

/// A reboot begins with a cycle or a reset exactly if `method` is `cycle`.
fn method_chooses_the_order(context: &OptionRun<'_>) -> RuleResult {
    let method = context.value("method").filter(|method| ["onoff", "cycle"].contains(method))?;
    let is_reboot = (context.case.action, context.case.power) == (Action::Reboot, Power::On);
    if !is_reboot || !context.is_healthy() || !context.case.also.is_empty() {
        return None;
    }
    let command = context.orders.first()?.command;
    let is_cycle = matches!(command, PowerCommand::Cycle | PowerCommand::Reset);
    require(is_cycle == context.case.uses_cycle(), || {
        format!("the agent sent the power command {command}, although `method` is {method}")
    })
}

/// Each option that a recorded session shows, such as `cipher`, has the value that the case gives.
fn session_is_as_asked(context: &OptionRun<'_>) -> RuleResult {
    if !context.is_healthy() {
        return None;
    }
    let protocol = protocol::for_device(context.spec);
    let opened = context.run.dialogue.iter().filter_map(|event| match &event.kind {
        EventKind::Open(details) => Some(protocol.recorded_options(details)),
        _ => None,
    });
    let used: Vec<(String, String)> = opened.flatten().collect();
    standard_options::SHOWN_BY_SESSION
        .into_iter()
        .filter_map(|name| session_has_option(context, &used, name))
        .reduce(Result::and)
}

/// Checks that a session had the value that the case gives for the option `name`. `used` has the options of all sessions.
fn session_has_option(context: &OptionRun<'_>, used: &[(String, String)], name: &str) -> RuleResult {
    let given = context.value(name)?;
    let asked = match flag::parse(given) {
        Some(is_set) if name == "lanplus" => flag::usual_word(is_set),
        _ => given,
    };
    let mut values = used.iter().filter(|(key, _)| key == name).map(|(_, value)| value);
    // A client may first ask outside the session what the device supports.
    let last = values.clone().next_back()?;
    require(values.any(|value| value.eq_ignore_ascii_case(asked)), || {
        format!("the session used {name}={last}, although `{name}` is {given}")
    })
}
