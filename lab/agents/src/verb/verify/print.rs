//! Renders the evidence of `verify` for the terminal.

use fencelab_common::terminal::{harmless, width, wrap_text};
use fencelab_common::text_table::TextTable;
use fencelab_verify::{Comparison, DifferenceWeight, FitVerdict};

use super::{DeviceFit, RecordingResult};

/// The most differences of one weight that are printed without `--all`.
const DIFFERENCES_SHOWN: usize = 8;
/// The most devices that do not fit in a ranking without `--all`.
const NEAREST_SHOWN: usize = 3;

/// Renders the differences between one device and each recording.
pub(super) fn differences(results: &[RecordingResult], is_complete: bool) -> String {
    let mut parts = Vec::new();
    for result in results {
        for fit in &result.fits {
            let comparison = &fit.verification.comparison;
            let mut text =
                harmless(&format!("{} and {}", with_shape(fit), result.loaded.recording.name())) + "\n";
            let mut add = |label: &str, words: &str| {
                text += &format!("  {label:<14}{}\n", wrap_text(&harmless(words), 16, width()));
            };
            for weight in DifferenceWeight::ALL {
                let shown = if is_complete { usize::MAX } else { DIFFERENCES_SHOWN };
                for difference in comparison.of_weight(weight).take(shown) {
                    let line = match difference.line {
                        Some(line) if result.loaded.has_lines => format!("line {line}: "),
                        _ => String::new(),
                    };
                    add(weight.name(), &format!("{line}{difference}"));
                }
                match comparison.of_weight(weight).skip(shown).count() {
                    0 => {}
                    more => add(weight.name(), &format!("and {more} more, which --all prints")),
                }
            }
            comparison.gaps.iter().chain(&comparison.notes).for_each(|words| add("not compared", words));
            let Comparison { switching, identity, others, .. } = comparison;
            add(
                "compared",
                &format!("{switching} facts about switching, {identity} about identity, and {others} others"),
            );
            parts.push(text + &describe_fit(comparison) + "\n");
        }
    }
    parts.join("\n")
}

pub(super) fn with_shape(fit: &DeviceFit) -> String {
    let shape = &fit.verification.shape;
    if shape.is_empty() { fit.device.clone() } else { format!("{} ({shape})", fit.device) }
}

fn describe_fit(comparison: &Comparison) -> String {
    let has = |weight| comparison.count(weight) > 0;
    let words = match comparison.verdict() {
        FitVerdict::Fits => "fits: nothing differs that affects switching",
        FitVerdict::FitsInPart if comparison.switching == 0 => {
            "fits in part: the identity agrees, but switching was not compared"
        }
        FitVerdict::FitsInPart => "fits in part: nothing differs, but a part of switching was not compared",
        FitVerdict::Unidentified => {
            "unidentified: switching follows the standard, but the recording names no vendor"
        }
        FitVerdict::Differs if comparison.is_other_vendor => {
            "differs: the recording is from another vendor's device"
        }
        FitVerdict::Differs if !has(DifferenceWeight::Identity) => {
            "differs in behaviour that affects switching"
        }
        FitVerdict::Differs if has(DifferenceWeight::Switching) => {
            "differs in identity and in behaviour that affects switching"
        }
        FitVerdict::Differs => "differs in identity",
        FitVerdict::NotCompared => {
            "not compared: the recording shows nothing about this device's switching or identity"
        }
    };
    let is_other_version = comparison.verdict().is_accepted() && has(DifferenceWeight::Version);
    format!(
        "{words}{}",
        if is_other_version { "; the recording is from another model or firmware" } else { "" }
    )
}

/// Renders the devices that fit each recording, and the nearest of those that do not.
pub(super) fn ranking(results: &[RecordingResult], is_complete: bool) -> String {
    let mut parts = Vec::new();
    for RecordingResult { loaded, fits } in results {
        let verdict = |fit: &DeviceFit| fit.verification.comparison.verdict();
        let accepted = fits.iter().filter(|fit| verdict(fit).is_accepted()).count();
        let mut text = format!(
            "{}: {accepted} of {} devices that speak {} fit\n",
            harmless(loaded.recording.name()),
            fits.len(),
            harmless(loaded.recording.protocol()),
        );
        // The verdicts are ordered from the best, and so are the devices. The table has those that may fit and a few
        // more.
        let possible = fits.iter().filter(|fit| verdict(fit) < FitVerdict::Differs).count();
        // A device is worth showing if it is not of another vendor, and either its identity was compared or more than
        // half of its switching agrees.
        let is_related = |fit: &&DeviceFit| {
            let comparison = &fit.verification.comparison;
            let agrees_mostly = comparison.switching > 2 * comparison.count(DifferenceWeight::Switching);
            !comparison.is_other_vendor && (comparison.identity > 0 || agrees_mostly)
        };
        let shown: Vec<&DeviceFit> = if is_complete {
            fits.iter().collect()
        } else {
            fits.iter().filter(is_related).take(possible + NEAREST_SHOWN).collect()
        };
        let mut table = TextTable::new(["device", "result", "switching", "identity", "versions", "lacks"])
            .may_drop(&["lacks", "versions", "identity"]);
        shown.iter().for_each(|fit| table.add_row(row(fit)));
        if !table.is_empty() {
            text += &table.render(width());
        }
        parts.push(text);
    }
    parts.join("\n")
}

fn row(fit: &DeviceFit) -> [String; 6] {
    let comparison = &fit.verification.comparison;
    let agreement = |weight, compared: usize| match comparison.count(weight) {
        _ if compared == 0 => "not compared".to_owned(),
        0 => format!("{compared} agree"),
        differing => format!("{differing} of {compared} differ"),
    };
    [
        harmless(&with_shape(fit)),
        comparison.verdict().name().replace('-', " "),
        agreement(DifferenceWeight::Switching, comparison.switching),
        agreement(DifferenceWeight::Identity, comparison.identity),
        format!("{} differ", comparison.count(DifferenceWeight::Version)),
        comparison.count(DifferenceWeight::Lacking).to_string(),
    ]
}
