//! Turns a finding into one Python file that plays the device, runs the agent and judges it.
//!
//! `call` and `rules` say how the agent is run and judged. `further_runs` plays the agent on the healthy device, because a fixed
//! agent asks for more than the finding has recorded. `exchanges` and `orders` read all those dialogues, and `table` merges them
//! into rows. `script` writes the file, with the pieces of `parts/*.py` that `code` selects.
//! `sandbox`, `changing_values` and `disks` add what the agents of clouds and of shared storage need.
//!
//! The played device is the stand-in for the device inside that file. It answers from the table.

mod call;
mod certificate;
mod changing_values;
mod checkout;
mod code;
mod disks;
mod exchanges;
mod further_runs;
mod literal;
mod made_up;
mod orders;
mod recorded_call;
mod rules;
mod sandbox;
mod script;
mod table;

use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, bail, ensure};
use fencelab_devices::{DeviceSpec, Fault, SiteVariation};
use fencelab_suites::model::timeline::{ChangeCause, PlugChange, PlugTimeline};
use fencelab_suites::{Finding, Property};
use fencelab_transcript::Transcript;

use self::checkout::CheckoutAgent;
use self::exchanges::{Dialogue, Link, MASK};
use self::further_runs::FurtherRun;
use self::recorded_call::KnownCall;
use self::sandbox::Played;

/// The text of a reproducer.
pub struct Reproducer {
    /// The Python file.
    pub text: String,
    /// Whether the agent could be run on the healthy device. Otherwise the table has only the dialogue of the finding.
    pub has_further_runs: bool,
}

/// Builds the reproducer of a finding. `spec` is the device that the agent was meant for. The table also gets the requests of
/// the agent `fixed`. An error says why there can be none.
pub fn build(finding: &Finding, spec: &Arc<DeviceSpec>, fixed: Option<&Path>) -> anyhow::Result<Reproducer> {
    check_playable(finding)?;
    let transcript = finding.transcript.as_ref().context("the finding's dialogue was not recorded")?;
    let link = Link::of(&transcript.header.link.protocol)?;
    let mut judgement = rules::choose(finding)?;
    let faults = Fault::parse_all(&finding.fault).context("the finding's fault cannot be parsed")?;
    let shape: SiteVariation =
        finding.shape.parse().ok().context("the finding's device shape cannot be parsed")?;
    let folder = match &finding.impostor {
        Some(name) => spec.folder.other(name).with_context(|| format!("there is no device {name}"))?,
        None => spec.folder.clone(),
    };
    let played_spec =
        DeviceSpec::load_shaped(&folder, &shape).context("the finding's device cannot be loaded")?;

    // Decide how the agent is called, and in which sandbox.
    let mut sandbox =
        sandbox::prepare(finding, if finding.impostor.is_some() { spec } else { &played_spec }, link)?;
    let call = call::prepare(finding, sandbox.as_ref(), KnownCall::find(finding, spec).as_ref())?;
    let played = sandbox.as_ref().map(|sandbox| sandbox.played);
    let has_disks = played == Some(Played::Reservations);
    check_moves(finding, has_disks)?;
    if has_disks && let Some(sandbox) = &mut sandbox {
        ensure!(
            !finding.is_of(Property::Parity),
            "the finding needs a second run, and a reproducer cannot reset the disks between runs"
        );
        sandbox.settings.extend(disks::settings(finding, &played_spec)?);
        rules::add_for_disks(&mut judgement, finding);
    }

    // Read the dialogue of the finding. The further runs are read in the same way.
    let call_text = [call.input.as_slice(), &call.arguments].concat().join("\n");
    // This says whether the finding is about the characters of the password. The played device must then check it.
    let is_login = call.is_login_unusual;
    let read_dialogue = |transcript: &Transcript, timeline: &PlugTimeline, faults: &[Fault]| {
        let mut dialogue = exchanges::read(link, transcript, &played_spec, faults)?;
        if played == Some(Played::Service) {
            changing_values::remove(&mut dialogue, &call_text, is_login)?;
        }
        orders::apply_timeline(&mut dialogue, timeline, played_spec.plant.timing, faults);
        if played == Some(Played::Sbd) {
            disks::note_messages(&mut dialogue);
        }
        if is_login {
            exchanges::show_password_variables(&mut dialogue);
        }
        anyhow::Ok(dialogue)
    };
    let finding_dialogue = read_dialogue(transcript, &finding.truth, &faults)?;
    let has_contact = !finding_dialogue.is_empty();
    ensure!(
        link != Link::Program
            || !is_login
            || finding_dialogue.iter().any(|exchange| exchange.request.contains(MASK)),
        "the agent passes the password to its helper program in neither an argument nor a variable, so a \
         reproducer cannot check the password"
    );

    // Run the agent, and the fixed one, on the healthy device.
    let play = |agent| if has_disks { Vec::new() } else { further_runs::play(finding, spec, &shape, agent) };
    let (runs, fixed_runs) = (play(None), fixed.map(|agent| play(Some(agent))).unwrap_or_default());
    if let Some(sandbox) = sandbox.as_mut().filter(|sandbox| sandbox.played == Played::Service) {
        sandbox.note_hosts(runs.iter().chain(&fixed_runs).map(|run| &run.transcript).chain([transcript]));
    }
    let read_all = |runs: &[FurtherRun]| -> Vec<Dialogue> {
        let same_link = runs.iter().filter(|run| run.transcript.header.link == transcript.header.link);
        same_link.filter_map(|run| read_dialogue(&run.transcript, &run.timeline, &[]).ok()).collect()
    };
    let (healthy_dialogues, fixed_dialogues) = (read_all(&runs), read_all(&fixed_runs));
    // Nothing is missing if disks are played, which need no further runs, or if there is no further case to play.
    let has_further_runs = has_disks
        || !healthy_dialogues.is_empty()
        || !fixed_dialogues.is_empty()
        || further_runs::cases(finding, &shape, true).is_empty();
    ensure!(
        has_contact || has_further_runs,
        "{} cannot run on this machine and never contacted the device, so fencelab does not know which \
         requests a fixed agent would send",
        finding.agent
    );

    // Merge all dialogues into the table of the played device.
    let mut logout = None;
    if finding.is_of(Property::ClosesSessions) {
        ensure!(link == Link::Http, "a reproducer can track sessions only for HTTP");
        // The logout is taken from a healthy run if the agent logs out there, and otherwise from the fixed agent.
        // It logs out there if the finding needs a fault.
        let usual = healthy_dialogues.first().filter(|_| !finding.fault.is_empty());
        logout = Some(rules::find_logout(&finding_dialogue, usual.or(fixed_dialogues.first()))?);
    }
    let trouble = table::Trouble { faults: &faults, has_quirk: shape.quirk.is_some(), is_login };
    let rows = if has_disks {
        disks::rows(&finding_dialogue, &faults)?
    } else {
        table::merge(
            finding_dialogue,
            &[healthy_dialogues, fixed_dialogues].concat(),
            &finding.plugs,
            &trouble,
        )
    };
    let sandbox = sandbox.as_ref();
    let mut agents = [Path::new(&finding.agent)].into_iter().chain(fixed);
    let recipe = agents.find_map(|agent| CheckoutAgent::open(finding, agent)?.recipe());
    let facts = script::ScriptFacts {
        finding,
        transcript,
        link,
        call,
        judgement,
        rows,
        has_contact,
        sandbox,
        logout,
        recipe,
    };
    Ok(Reproducer { text: script::render(&facts)?, has_further_runs })
}

/// Refuses the findings in which a plug moves for another reason than a request in the table.
fn check_moves(finding: &Finding, has_disks: bool) -> anyhow::Result<()> {
    // The lab takes a node's keys before the run, and `disks` reads that from these changes.
    let is_setup = |change: &PlugChange| {
        has_disks && change.by == ChangeCause::Control && change.at <= finding.truth.started
    };
    ensure!(
        finding.truth.changes.iter().all(|change| change.by == ChangeCause::Command || is_setup(change)),
        "a plug changes state without a power command, which a reproducer cannot emulate"
    );
    // A reproducer plays only one device, so a finding with a neighbour is refused. With disks, it is accepted as long
    // as no command of the agent has moved a plug there.
    if let Some(moves) = &finding.neighbour {
        let is_only_set_up = has_disks && !PlugTimeline::description_has_command(moves);
        ensure!(
            is_only_set_up,
            "the finding needs a second device at the next address, and a reproducer emulates only one"
        );
    }
    Ok(())
}

/// Refuses the findings whose device is more than a table.
fn check_playable(finding: &Finding) -> anyhow::Result<()> {
    if finding.agent.starts_with("builtin:") {
        bail!("the agent is built into fencelab");
    }
    ensure!(
        finding.truth.witnessed.is_none(),
        "the finding was seen on hardware, whose answers may contain private data and links to other \
         hosts; make a device from the recording with `fencelab learn`, and test the agent on that device"
    );
    Ok(())
}
