//! Turns a finding into one Python file that plays the device, runs the agent and judges it.
//!
//! `call` and `rules` say how the agent is run and judged. `further_runs` plays the agent on the healthy device, because a fixed
//! agent asks for more than the finding has recorded. `exchanges` and `orders` read all those dialogues, and `table` merges them
//! into rows. `script` writes the file, with the pieces of `parts/*.py` that `code` selects.
//! `sandbox` and `disks` add what the agents of clouds and of shared storage need.

mod call;
mod code;
mod disks;
mod exchanges;
mod further_runs;
mod literal;
mod orders;
mod rules;
mod sandbox;
mod script;
mod table;

use std::sync::Arc;

use anyhow::{Context, bail, ensure};
use fencelab_devices::{DeviceSpec, Fault, SiteVariation};
use fencelab_suites::Finding;
use fencelab_suites::model::timeline::{ChangeCause, PlugChange};

use self::exchanges::{Dialogue, Link};
use self::sandbox::Played;

/// The text of a reproducer.
pub(crate) struct Reproducer {
    pub(crate) text: String,
    /// Whether the agent could be run on the healthy device. Otherwise the table has only the dialogue of the finding.
    pub(crate) has_further_runs: bool,
}

/// Builds the reproducer of a finding. `spec` is the device that the agent was meant for. An error says why there can be none.
pub(crate) fn build(finding: &Finding, spec: &Arc<DeviceSpec>) -> anyhow::Result<Reproducer> {
    check_playable(finding)?;
    let transcript = finding.transcript.as_ref().context("its dialogue was not recorded")?;
    let link = Link::of(&transcript.header.link.protocol)?;
    let mut judgement = rules::choose(finding)?;
    let faults = Fault::parse_all(&finding.fault).context("its fault cannot be read")?;
    let shape: SiteVariation = finding.shape.parse().ok().context("its shape cannot be read")?;
    let folder = match &finding.impostor {
        Some(name) => spec.folder.other(name).with_context(|| format!("there is no device {name}"))?,
        None => spec.folder.clone(),
    };
    let actual = DeviceSpec::load_shaped(&folder, &shape).context("its device cannot be loaded")?;
    let mut sandbox =
        sandbox::prepare(finding, if finding.impostor.is_some() { spec } else { &actual }, link)?;
    let call = call::prepare(finding, sandbox.as_ref())?;
    let played = sandbox.as_ref().map(|sandbox| sandbox.played);
    // The lab takes a node's keys before the run, and `disks` reads that from these changes.
    let is_setup = |change: &PlugChange| {
        played == Some(Played::Reservations)
            && change.by == ChangeCause::Control
            && change.at <= finding.truth.started
    };
    ensure!(
        finding.truth.changes.iter().all(|change| change.by == ChangeCause::Command || is_setup(change)),
        "a plug moves without an order"
    );
    let is_only_set_up =
        |moves: &String| played == Some(Played::Reservations) && !moves.contains("(command)");
    ensure!(finding.neighbour.iter().all(is_only_set_up), "it needs a second device at the next address");
    if let Some(sandbox) = sandbox.as_mut().filter(|sandbox| sandbox.played == Played::Reservations) {
        sandbox.settings.extend(disks::settings(finding, &actual)?);
        rules::add_for_disks(&mut judgement, finding);
    }

    let read = |transcript, timeline, faults: &[Fault]| -> anyhow::Result<Dialogue> {
        let mut dialogue = exchanges::read(link, transcript, &actual, faults)?;
        orders::apply_timeline(&mut dialogue, timeline, actual.plant.timing, faults);
        if played == Some(Played::Sbd) {
            disks::note_messages(&mut dialogue);
        }
        Ok(dialogue)
    };
    let own = read(transcript, &finding.truth, &faults)?;
    let has_contact = !own.is_empty();
    let render = |rows, call| {
        let sandbox = sandbox.as_ref();
        script::render(&script::ScriptFacts {
            finding,
            transcript,
            link,
            call,
            judgement,
            rows,
            has_contact,
            sandbox,
        })
    };
    if played == Some(Played::Reservations) {
        return Ok(Reproducer { text: render(disks::rows(&own, &faults)?, call)?, has_further_runs: true });
    }
    ensure!(
        played != Some(Played::Service) || !own.iter().any(|exchange| has_time_stamp(&exchange.request)),
        "its requests contain the time at which they were sent, so no row of a table would fit them again"
    );
    ensure!(
        link != Link::Program
            || !call.is_login_unusual
            || own.iter().any(|exchange| exchange.request.contains("********")),
        "the password reaches its program outside the arguments, where a reproducer cannot check it"
    );
    let runs = further_runs::play(finding, spec, &shape);
    let same_link = runs.iter().filter(|run| run.transcript.header.link == transcript.header.link);
    let healthy: Vec<Dialogue> =
        same_link.filter_map(|run| read(&run.transcript, &run.timeline, &[]).ok()).collect();
    let has_further_runs = !healthy.is_empty() || further_runs::cases(finding, &shape).is_empty();
    ensure!(
        has_contact || has_further_runs,
        "{} cannot be run here, and it has not reached the device, so nothing is known that a fixed agent would ask",
        finding.agent
    );
    let trouble =
        table::Trouble { faults: &faults, has_quirk: shape.quirk.is_some(), is_login: call.is_login_unusual };
    let rows = table::merge(own, &healthy, &finding.plugs, &trouble);
    Ok(Reproducer { text: render(rows, call)?, has_further_runs })
}

/// Returns whether a request has a number that looks like the seconds since 1970.
fn has_time_stamp(request: &str) -> bool {
    let words = request.split(|letter: char| !letter.is_ascii_alphanumeric());
    words.filter_map(|word| word.parse::<u32>().ok()).any(|it| (1_700_000_000..2_200_000_000).contains(&it))
}

/// Refuses the findings whose device is more than a table.
fn check_playable(finding: &Finding) -> anyhow::Result<()> {
    if finding.agent.starts_with("builtin:") {
        bail!("the agent is a part of fencelab");
    }
    ensure!(
        finding.truth.witnessed.is_none(),
        "it was seen on hardware, whose answers may hold private data and lead to other hosts; \
         make a device of the recording with `fencelab learn`, and test that"
    );
    Ok(())
}
