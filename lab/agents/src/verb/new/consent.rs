//! Shows what will be done to the real device, and asks for the user's consent.

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::terminal::harmless;
use fencelab_new::agent::RealAgent;
use fencelab_new::folder::DraftFolder;
use fencelab_new::plan::{RecordingPlan, Round, can_log_in_wrongly, disables_as_off};
use fencelab_new::plug::{ONLY_PLUG, describe_plug, parse_plug, parse_state};
use fencelab_suites::{Action, plug_trial};

use super::args::NewArgs;
use super::failure::verb_error;
use crate::protocol::LinkName;
use crate::questions::Questions;

/// Shows the plan, and fails unless the user agrees. Even a `status` must wait for this, because an agent
/// that misreads its options reboots.
pub(super) fn agree(
    plan: &mut RecordingPlan,
    args: &NewArgs,
    agent: &RealAgent,
    folder: &DraftFolder,
    questions: &mut Questions,
) -> Result<(), VerbError> {
    if !args.yes && questions.has_terminal() && folder.notes.rounds.is_empty() {
        offer_more(plan, args, agent, questions)?;
    }
    plan.plugs.iter().try_for_each(|plug| agent.check_serves(plug)).map_err(verb_error)?;
    if plan.state.is_none() && !agent.has(Action::Status) {
        let question = format!("{} cannot read the power state. Are the plugs on or off now?", agent.name());
        let state = parse_state(&questions.ask(&question, "--state")?);
        plan.state = Some(state.ok_or_else(|| VerbError::new(ExitKind::Usage, "answer `on` or `off`"))?);
    }

    print(plan, args, agent, folder);
    if args.yes || questions.confirm("Is that safe?", "--yes")? {
        return Ok(());
    }
    Err(VerbError::new(ExitKind::Refused, "nothing was switched"))
}

fn offer_more(
    plan: &mut RecordingPlan,
    args: &NewArgs,
    agent: &RealAgent,
    questions: &mut Questions,
) -> Result<(), VerbError> {
    if args.plug.len() == 1 {
        let plug = questions.ask(
            "With a second spare plug, the emulated device is more accurate. Type its name, or press Enter:",
            "--plug",
        )?;
        if !["", "n", "no", "none"].contains(&plug.as_str()) {
            plan.add_plug(&parse_plug(&plug).map_err(|why| VerbError::new(ExitKind::Usage, why))?);
        }
    }

    let question = "Try one wrong password? Some devices then lock the account.";
    if !args.wrong_login && can_log_in_wrongly(agent) && questions.confirm(question, "--wrong-login")? {
        plan.rounds.push(Round::WrongLogin);
    }
    Ok(())
}

fn print(plan: &RecordingPlan, args: &NewArgs, agent: &RealAgent, folder: &DraftFolder) {
    eprintln!("On the real device {}, {} will:", args.device, agent.name());
    if let Some(power) = plan.state {
        let name = describe_plug(plan.first_plug());
        eprintln!(
            "  SWITCH {} {power} if no state can be read (you said that it is {power} already)",
            harmless(&name)
        );
    }
    for (plug, power) in &folder.notes.unrestored {
        eprintln!(
            "  SWITCH {} back {power}, as it was before an earlier run",
            harmless(&describe_plug(plug))
        );
    }
    for round in &plan.rounds {
        eprintln!("  {}", harmless(&describe(round, plan.first_plug())));
    }

    if let [plug] = plan.plugs.as_slice()
        && plug != ONLY_PLUG
        && agent.has(Action::Status)
        && plug_trial::is_harmless()
        && plan.rounds.contains(&Round::Switch(plug.clone()))
    {
        eprintln!(
            "  ask for the status of a second plug, which is never switched, and of any other that a command may reach"
        );
    }

    print_left_out(agent);
    if args.link == Some(LinkName::Command) {
        eprintln!(
            "The agent keeps access to this machine's network, because the programs that it runs must reach the device."
        );
    }
    if agent.metadata.is_none() {
        eprintln!("The agent prints no metadata, so the usual actions are tried.");
    }
    if agent.plug_option().is_none()
        && let Some(option) = agent.call.options.iter().find(|it| it.value == "{plug}" && !it.name.is_empty())
    {
        eprintln!("The agent gets the plug in its option `{}`.", option.name);
    }
    eprintln!("Each plug is restored to its original state, even after a failure or Ctrl-C.");
}

fn print_left_out(agent: &RealAgent) {
    if agent.has(Action::Diag) {
        eprintln!("`diag` is left out, because it crashes the node, and that cannot be undone.");
    }
    for action in [Action::Disable, Action::Enable] {
        if agent.has(action) && !disables_as_off(agent) {
            eprintln!("`{action}` is left out, because it may change more than `off` and `on` can restore.");
        }
    }
}

fn describe(round: &Round, first_plug: &str) -> String {
    match round {
        Round::Read(action) => format!("call `{action}`"),
        Round::Switch(plug) => format!("SWITCH {} off and on", describe_plug(plug)),
        Round::Disable => format!("SWITCH {} with `disable` and `enable`", describe_plug(first_plug)),
        Round::Reboot(None) => format!("REBOOT {}", describe_plug(first_plug)),
        Round::Reboot(Some(method)) => {
            format!("REBOOT {} with method={method}", describe_plug(first_plug))
        }
        Round::MissingPlug => "ask for the status of a plug that does not exist".to_owned(),
        Round::WrongLogin => "log in once with a wrong password".to_owned(),
    }
}
