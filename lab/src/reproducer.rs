//! Turns a finding into one Python file that plays the device, runs the agent and judges it.
//!
//! `call` and `rules` say how the agent is run and judged. `further_runs` plays the agent on the healthy device, because a fixed
//! agent asks for more than the finding has recorded. `exchanges` and `orders` read all those dialogues, and `table` merges them
//! into rows. `script` writes the file, with the pieces of `parts/*.py` that `code` selects.

mod call;
mod code;
mod exchanges;
mod further_runs;
mod literal;
mod orders;
mod rules;
mod script;
mod table;

use std::sync::Arc;

use anyhow::{Context, bail, ensure};
use fencelab_devices::{DeviceSpec, Fault, SiteVariation};
use fencelab_suites::Finding;
use fencelab_suites::model::timeline::ChangeCause;

use self::exchanges::{Dialogue, Link};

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
    let judgement = rules::choose(finding)?;
    let call = call::prepare(finding)?;
    let faults = Fault::parse_all(&finding.fault).context("its fault cannot be read")?;
    let shape: SiteVariation = finding.shape.parse().ok().context("its shape cannot be read")?;
    let folder = match &finding.impostor {
        Some(name) => spec.folder.other(name).with_context(|| format!("there is no device {name}"))?,
        None => spec.folder.clone(),
    };
    let actual = DeviceSpec::load_shaped(&folder, &shape).context("its device cannot be loaded")?;

    let read = |transcript, timeline, faults: &[Fault]| -> anyhow::Result<Dialogue> {
        let mut dialogue = exchanges::read(link, transcript, &actual, faults)?;
        orders::apply_timeline(&mut dialogue, timeline, actual.plant.timing, faults);
        Ok(dialogue)
    };
    let own = read(transcript, &finding.truth, &faults)?;
    let runs = further_runs::play(finding, spec, &shape);
    let same_link = runs.iter().filter(|run| run.transcript.header.link == transcript.header.link);
    let healthy: Vec<Dialogue> =
        same_link.filter_map(|run| read(&run.transcript, &run.timeline, &[]).ok()).collect();
    let has_further_runs = !healthy.is_empty() || further_runs::cases(finding, &shape).is_empty();
    let has_contact = !own.is_empty();
    ensure!(
        has_contact || has_further_runs,
        "{} cannot be run here, and it has not reached the device, so nothing is known that a fixed agent would ask",
        finding.agent
    );
    let trouble =
        table::Trouble { faults: &faults, has_quirk: shape.quirk.is_some(), is_login: call.is_login_unusual };
    let rows = table::merge(own, &healthy, &finding.plugs, &trouble);
    let facts = script::ScriptFacts { finding, transcript, link, call, judgement, rows, has_contact };
    Ok(Reproducer { text: script::render(&facts)?, has_further_runs })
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
    ensure!(finding.neighbour.is_none(), "it needs a second device at the next address");
    ensure!(
        finding.truth.changes.iter().all(|change| change.by == ChangeCause::Command),
        "a plug moves without an order"
    );
    Ok(())
}
