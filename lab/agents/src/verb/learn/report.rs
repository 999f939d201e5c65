//! Prints what `learn` has made of the recordings.

use std::collections::BTreeMap;
use std::path::Path;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::output;
use fencelab_common::terminal::harmless_lines;
use fencelab_learn::{self as learn, LearnedDevice};
use fencelab_suites::draft_choice::DraftKind;

/// The most differences that are printed.
const SHOWN_MAX: usize = 20;
/// The same without `--verbose`, where the agent has helped.
const SHOWN_BRIEFLY: usize = 3;

/// A difference between a recorded and a learnt answer, with the number of times that it occurs.
struct RepeatedDifference<'a> {
    difference: &'a learn::AnswerDifference,
    count: usize,
}

/// Returns each difference once. Those that concern power come first.
fn distinct_differences(differences: &[learn::AnswerDifference]) -> Vec<RepeatedDifference<'_>> {
    let (grave, remarks): (Vec<_>, Vec<_>) = differences.iter().partition(|difference| difference.power);
    let mut distinct: Vec<RepeatedDifference<'_>> = Vec::new();
    let mut indexes = BTreeMap::new();
    for difference in grave.into_iter().chain(remarks) {
        let key = (difference.request.as_str(), difference.recorded.as_str(), difference.learnt.as_str());
        let index: usize = *indexes.entry(key).or_insert(distinct.len());
        match distinct.get_mut(index) {
            Some(repeated) => repeated.count += 1,
            None => distinct.push(RepeatedDifference { difference, count: 1 }),
        }
    }
    distinct
}

/// Prints a line that quotes the recordings.
fn print(line: &str) -> Result<(), VerbError> {
    output::line(harmless_lines(line))
}

/// Prints the kind of a draft that can be used, and then what was learnt.
pub(super) fn report_ready(
    folder: &Path,
    learned: &LearnedDevice,
    kind: &DraftKind,
    is_brief: bool,
) -> Result<ExitKind, VerbError> {
    let draft = match kind {
        DraftKind::Replay => "the agent works on a replay of the recordings",
        DraftKind::UnprovedReplay { .. } => "it is a replay of the recordings",
        _ => "the agent works on the learned template",
    };
    let mut answer = format!("{} is ready: {draft}", folder.display());
    let left_out = Vec::from_iter(learned.spec.provenance.left_out.iter().map(|part| part.describe()));
    if !left_out.is_empty() {
        answer += &format!(", which leaves out {}", left_out.join(", "));
    }
    print(&answer)?;

    learned.notes.iter().try_for_each(|note| print(&note.to_string()))?;
    if !is_brief && *kind == DraftKind::Template {
        print_proof(learned, false)?;
    }
    Ok(ExitKind::Success)
}

/// Prints how the recorded agent fails on a draft, and then what was learnt.
pub(super) fn report_refuted(
    folder: &Path,
    learned: &LearnedDevice,
    flaw: &str,
    is_brief: bool,
) -> Result<ExitKind, VerbError> {
    let name = folder.display();
    print(&format!("{name} is not ready: {flaw}; correct {name}/device.toml"))?;
    learned.notes.iter().try_for_each(|note| print(&note.to_string()))?;
    print_proof(learned, is_brief)?;
    Ok(ExitKind::Findings)
}

/// Prints what was learnt, how sure that is, and how the learnt device answers what was recorded.
pub(super) fn report(folder: &Path, learned: &LearnedDevice, is_brief: bool) -> Result<ExitKind, VerbError> {
    learned.notes.iter().try_for_each(|note| print(&note.to_string()))?;
    print_proof(learned, is_brief)?;

    let name = folder.display();
    if learned.proof.serves() {
        output::line(format_args!("{name} is ready: `fencelab emulate {name}` serves it"))?;
        return Ok(ExitKind::Success);
    }
    output::line(format_args!(
        "{name} does not reproduce everything that was recorded: see the lines \
         that begin with `wrong`, and correct {name}/device.toml"
    ))?;
    Ok(ExitKind::Findings)
}

/// If it `is_brief`, the differences that do not concern the power are only counted.
fn print_proof(learned: &LearnedDevice, is_brief: bool) -> Result<(), VerbError> {
    let proof = &learned.proof;
    for reason in &proof.excluded {
        print(&format!("not compared: {reason}"))?;
    }

    let mut shown = distinct_differences(&proof.differences);
    let remarks = shown.extract_if(.., |repeated| is_brief && !repeated.difference.power).count();
    let limit = if is_brief { SHOWN_BRIEFLY } else { SHOWN_MAX };
    for RepeatedDifference { difference, count } in shown.iter().take(limit) {
        let word = if difference.power { "wrong" } else { "differs" };
        let times = if *count > 1 { format!(" ({count} times)") } else { String::new() };
        print(&format!("{word}{times}: {difference}"))?;
    }
    if shown.len() > limit {
        output::line(format_args!("and {} more differences", shown.len() - limit))?;
    }

    if remarks > 0 {
        print("proof: some answers differ in details that do not concern the power; --verbose shows them")?;
    } else {
        print(&format!(
            "proof: {} of {} recorded requests are answered as recorded",
            proof.agreed, proof.asked
        ))?;
    }
    proof.played.iter().try_for_each(|played| print(&format!("proof: {played}")))
}
