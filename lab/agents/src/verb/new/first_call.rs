//! Tries the routes in turn, to find the options of `record` with which the agent reaches its device.

use std::collections::BTreeSet;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_devices::Power;
use fencelab_new::Error;
use fencelab_new::call::{RecordedCall, Request};
use fencelab_new::options::RecordingOptions;
use fencelab_new::plan::RecordingPlan;
use fencelab_new::plug::describe_plug;
use fencelab_new::session::check_readable;
use fencelab_suites::Action;

use super::failure::verb_error;
use super::recorder::Recorder;
use super::route::{Route, spoken_link};
use crate::protocol::LinkName;

/// Returns the first route by which the agent reaches the device, and its `status` if that works.
pub(super) fn find_route(
    recorder: &Recorder<'_>,
    options: &RecordingOptions,
    routes: &[Route],
    plan: &RecordingPlan,
    must_restore: bool,
) -> Result<(Route, Option<RecordedCall>), VerbError> {
    let status = recorder.agent.has(Action::Status).then_some(Action::Status);
    let mut quotation = String::new();
    let mut has_answer = false;
    // The order for the state that the plug has already changes nothing.
    for action in status.into_iter().chain(plan.state.map(|power| recorder.agent.order_for(power))) {
        // An agent that ignores a guessed port must not send an order to its usual port on this machine.
        for route in routes.iter().filter(|route| action == Action::Status || !route.is_guess) {
            if recorder.is_interrupted() {
                return Err(verb_error(Error::Interrupted));
            }
            let (mut route, call) = first_call(recorder, route, Request::new(action, plan.first_plug()));
            if quotation.is_empty() || call.transcript.is_some() {
                quotation.clone_from(&call.quotation);
            }
            let Some(transcript) = &call.transcript else { continue };
            has_answer = true;
            if action != Action::Status && call.exit != Some(0) {
                return Err(failed_first_order(&call, plan.first_plug()));
            }
            if action == Action::Status && call.state().is_none() {
                // Each further failed login brings a lockout nearer.
                break;
            }

            // A plug of an earlier call is restored first, however bad the recording is.
            if !must_restore {
                check_readable(transcript, !recorder.login.password.is_empty()).map_err(verb_error)?;
            }

            let may_be_redfish = recorder.args.link.is_none() && route.link == LinkName::Https;
            if may_be_redfish && transcript.canonical().contains("GET /redfish/v1") {
                route.link = LinkName::Redfish;
            }
            let has_status = action == Action::Status && !may_ignore_status(recorder, plan, &call);
            return Ok((route, has_status.then_some(call)));
        }
    }

    let links = Vec::from_iter(BTreeSet::from_iter(routes.iter().map(Route::link_name))).join(", ");
    let name = describe_plug(plan.first_plug());
    let what = if has_answer {
        format!("the agent could not read the state of {name} over {links}")
    } else {
        format!("the agent exited without reaching the device (tried: {links})")
    };
    let mut words = format!(
        "{what}, so nothing was switched:{quotation}\nCheck its options, or name the protocol with --link."
    );
    if !has_answer && recorder.agent.port.is_none() {
        words += " If the device has a port of its own, such as 502 for Modbus, write --device as HOST:PORT.";
    }
    if !has_answer && routes.iter().all(|route| route.link == LinkName::Raw) {
        words += " fencelab records UDP only for IPMI and SNMP. If the agent runs a client for another UDP protocol, record \
                  that program with `--link command --device PROGRAM`.";
    }
    if !has_answer && recorder.agent.call.has_arguments() {
        words += " If the agent reads only standard input, give its options there, as lines of NAME=VALUE.";
    }
    if plan.state.is_none() {
        words +=
            " If the agent has no working `status`, give the current state with --state on or --state off.";
    }
    if recorder.agent.may_lack_action {
        words += " If the option for its action is called neither `action` nor `option`, add that option with the value `status`.";
    }
    Err(VerbError::new(ExitKind::Network, words + &options.network_advice()))
}

/// Calls the agent over a route. If bare TCP was only assumed, and the agent speaks a known protocol, it is called again over that.
fn first_call(recorder: &Recorder<'_>, route: &Route, request: Request<'_>) -> (Route, RecordedCall) {
    let call = recorder.call(route, request, false);
    let is_assumed = recorder.args.link.is_none() && route.link == LinkName::Raw;
    let Some(link) = call.transcript.as_ref().filter(|_| is_assumed).and_then(spoken_link) else {
        return (route.clone(), call);
    };

    let route = Route { link, ..route.clone() };
    let call = recorder.call(&route, request, false);
    (route, call)
}

/// Returns whether only an exit code of 0 speaks for a `status` that the agent does not advertise, and the user doubts.
///
/// An agent may end like that after any action that it does not know.
fn may_ignore_status(recorder: &Recorder<'_>, plan: &RecordingPlan, status: &RecordedCall) -> bool {
    let mut words = status.stdout.split(|letter: char| !letter.is_alphanumeric());
    recorder.agent.metadata.is_none()
        && plan.state == Some(Power::On)
        && status.exit == Some(0)
        && !words.any(|word| word.eq_ignore_ascii_case("on"))
}

/// The same order would have to restore the plug, and its exit code would be the only sign of that.
fn failed_first_order(order: &RecordedCall, plug: &str) -> VerbError {
    let answer = order.last_answer().map(|text| format!("\nThe device's last answer: {text}"));
    let words = format!(
        "`{}` of {} {}, so the plug was not switched any further.{}{}\n\
         If the device has accepted the command, fix the agent: it must exit with 0 on success, or a cluster \
         treats every fencing as failed. Otherwise check its options.",
        order.action,
        describe_plug(plug),
        order.describe_failure(),
        order.quotation,
        answer.unwrap_or_default()
    );
    VerbError::new(ExitKind::Command, words)
}
