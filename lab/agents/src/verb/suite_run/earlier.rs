//! `--against`: finds the earlier version of each agent of a plan.

use std::collections::BTreeSet;
use std::path::Path;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::terminal;
use fencelab_exec::checkout::{Checkout, CheckoutDiff, CodeDifference};
use fencelab_suites::static_checks::has_same_interface;
use fencelab_suites::{
    Agent, AgentChoice, GraveTrouble, Plan, Property, Suite, UntestedPart, UntestedReason, agents_for,
};

use super::args::SearchArgs;
use super::blame::whole_file;
use super::checkouts::{RunCheckouts, checkout_failure};

const UNCHANGED: &str = "the same as in the earlier version";
const OUT_OF_REACH: &str = "only the library has changed, in functions that they never call";
const HARMLESS: &str = "the same as in the earlier version, apart from comments and layout";
const REWORDED: &str =
    "only their help texts have changed, and their metadata has the same options and actions";

/// Gives each agent of the plan its earlier version, and removes those that have not changed.
///
/// It also notes in `checkouts` what the run will not cover: the agents that are unchanged or were removed, and the
/// changes of those that cannot be tested.
pub(super) fn add_to_plan(
    plan: &mut Plan,
    checkouts: &mut RunCheckouts,
    search: &SearchArgs,
) -> Result<(), VerbError> {
    let Some(against) = &search.against else {
        if search.property == Some(Property::SameBehaviour) {
            return Err(VerbError::new(
                ExitKind::Usage,
                "`same-behaviour` needs an earlier version; name one with --against REV",
            ));
        }
        return Ok(());
    };
    let mut unchanged = BTreeSet::new();
    let mut harmless = BTreeSet::new();
    let mut reworded = BTreeSet::new();
    let mut out_of_reach = BTreeSet::new();
    // The command of a finding must name the same version, also after the branch has moved.
    let mut revision = against.clone();
    for chosen in &checkouts.chosen {
        let earlier = open(&chosen.checkout, against, search)?;
        revision = earlier.commit().unwrap_or(&revision).to_owned();
        let earlier_names = earlier.names();
        if !chosen.is_named {
            let now = chosen.checkout.names();
            let gone = earlier_names.iter().filter(|name| !now.contains(name));
            checkouts.removed.extend(gone.map(|name| removal(name, &chosen.checkout, &earlier)));
        }
        let diff = CheckoutDiff::new(&chosen.checkout, &earlier).map_err(checkout_failure)?;

        // Agents that are not tested can still be new, or have changed lines.
        for name in &chosen.left_out {
            if !earlier_names.contains(name) {
                let message = format!(
                    "{name} is new and is not tested, because no device lists it or it is not built; build it, and name its device with --device or add one with --corpus"
                );
                checkouts
                    .troubles
                    .push(UntestedPart::new(UntestedReason::NewAgent, message).with_agent(name));
                if !chosen.checkout.needs_build(name) {
                    let agent = chosen.checkout.agent(name).map_err(checkout_failure)?;
                    checkouts.unreached.extend(whole_file(&agent));
                    checkouts.static_checks.add_new(agent);
                }
                continue;
            }
            if chosen.checkout.needs_build(name) {
                checkouts.unreached.extend(diff.compare_unbuilt(name));
                continue;
            }
            let [agent, old] =
                [&chosen.checkout, &earlier].map(|checkout| checkout.agent(name).map_err(checkout_failure));
            let (agent, old) = (agent?, old?);
            if let CodeDifference::Lines(lines) = diff.compare(&agent, &old) {
                checkouts.static_checks.add(&agent, &old);
                // Those checks compare the metadata, which is all that a help text can change.
                if !diff.differs_only_in_help(&agent, &old) {
                    checkouts.unreached.extend(lines);
                }
            }
        }

        for name in &chosen.names {
            // A single program may have another name than its earlier version, such as `fence_mine.old`.
            let is_one_program = earlier_names.len() == 1 && chosen.checkout.is_one_agent();
            let Some(old_name) = earlier_names.iter().find(|other| is_one_program || *other == name) else {
                terminal::print_notice(format_args!("{name} is new, so it is tested in full"));
                checkouts.static_checks.add_new(chosen.checkout.agent(name).map_err(checkout_failure)?);
                continue;
            };
            let agent = chosen.checkout.agent(name).map_err(checkout_failure)?;
            let old = earlier.agent(old_name).map_err(checkout_failure)?;
            // A user who names a case wants to see it.
            let may_skip = plan.faults.is_none() && !(chosen.is_named && plan.is_narrowed());
            // An agent without a real change goes into one of the sets, and is not run. Any other is compared.
            let not_played = match diff.compare(&agent, &old) {
                // An agent that the user has named may depend on files that are not known, so it is played although they look the same.
                CodeDifference::None if !chosen.is_named => &mut unchanged,
                CodeDifference::Harmless if may_skip => &mut harmless,
                CodeDifference::Lines(_) if may_skip && is_only_reworded(plan, &diff, &agent, &old) => {
                    &mut reworded
                }
                CodeDifference::Lines(lines) if !chosen.is_named && diff.is_out_of_reach(&agent, &old) => {
                    checkouts.unreached.extend(lines);
                    &mut out_of_reach
                }
                difference => {
                    if let CodeDifference::Lines(lines) = difference {
                        checkouts.static_checks.add(&agent, &old);
                        checkouts.changes.insert(name.clone(), lines);
                    }
                    let old = diff.as_earlier(&agent, old);
                    plan.earlier.insert(agent, old);
                    continue;
                }
            };
            plan.agents.retain(|choice| found_agent(choice) != Some(&agent));
            not_played.insert(name.clone());
        }
        checkouts.unreached.extend(diff.files_beside_templates(&chosen.names));
        checkouts.earlier.push(earlier);
    }

    if plan.agents.is_empty() && !reworded.is_empty() {
        let note =
            format!("the agents that can be tested here differ from {against} only in their help texts");
        checkouts.nothing_to_test = Some(note);
    }
    checkouts.omit(REWORDED, reworded);
    checkouts.omit(UNCHANGED, unchanged);
    checkouts.omit(OUT_OF_REACH, out_of_reach);
    checkouts.omit(HARMLESS, harmless);
    plan.chooses_agents = checkouts.chosen.iter().all(|chosen| !chosen.is_named);
    plan.devices.retain(|spec| agents_for(spec, &plan.agents).is_ok_and(|agents| !agents.is_empty()));
    if plan.agents.is_empty() {
        checkouts
            .nothing_to_test
            .get_or_insert(format!("no agent that can be tested here differs from {against}"));
    }
    plan.again.push(format!("--against={revision}"));
    if search.strict {
        plan.again.push("--strict".to_owned());
    }
    // A recording fits one version, or neither, whatever the other one does.
    plan.suites.retain(|suite| *suite != Suite::Regression);
    if plan.suites.is_empty() {
        return Err(VerbError::new(
            ExitKind::Usage,
            "--against works only with the suites `conformance` and `properties`",
        ));
    }
    Ok(())
}

/// Returns whether a change only rewords help texts, so that the comparison of the metadata has tested all of it.
fn is_only_reworded(plan: &Plan, diff: &CheckoutDiff<'_>, agent: &Agent, old: &Agent) -> bool {
    diff.differs_only_in_help(agent, old) && has_same_interface(plan, agent, old)
}

/// Returns the trouble of an agent that is gone, at the file that it had.
fn removal(name: &str, now: &Checkout, earlier: &Checkout) -> GraveTrouble {
    let path = earlier.source_of(name).map(|file| now.label().join(file).display().to_string());
    let reason =
        format!("{name} is only in the earlier version, so clusters that use it would lose their fencing");
    GraveTrouble::unusable(name, &reason, path)
}

/// Opens the version of a checkout that `--against` names.
fn open(checkout: &Checkout, against: &str, search: &SearchArgs) -> Result<Checkout, VerbError> {
    let path = Path::new(against);
    // A branch may have the name of a folder, such as `lib`, so a path needs a slash.
    let earlier = if against.contains('/') && path.exists() {
        checkout.in_folder(path)
    } else if search.changed.as_deref() == Some(against) {
        // What the other branch has gained since is no part of the change.
        checkout.at_merge_base(against)
    } else {
        checkout.at_revision(against)
    };
    let earlier = earlier.map_err(checkout_failure)?;
    if earlier.commit().is_none() && earlier.names().is_empty() {
        return Err(VerbError::new(
            ExitKind::Input,
            format!("--against {against}: that version has none of these agents"),
        ));
    }
    Ok(earlier)
}

pub(super) fn found_agent(choice: &AgentChoice) -> Option<&Agent> {
    match choice {
        AgentChoice::Listed(agent) | AgentChoice::Exact(agent) => Some(agent),
        _ => None,
    }
}
