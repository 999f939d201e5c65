//! Names the line of a finding and says how real its condition is, in the same words for all kinds of report.

use std::path::Path;

use fencelab_common::terminal::harmless;
use fencelab_suites::{ConditionBasis, Finding, SourcePlace};

/// The number of characters of a line of source that are shown. Generated files have very long lines.
const LINE_LENGTH: usize = 160;

/// Returns a path relative to the current folder if it lies below it, and otherwise as it is.
pub(super) fn shown_path(path: &str) -> String {
    std::env::current_dir().map_or_else(|_| path.to_owned(), |folder| path_below(&folder, path))
}

/// Returns a path relative to `folder` if it lies below it, and otherwise as it is.
pub(super) fn path_below(folder: &Path, path: &str) -> String {
    let given = Path::new(path);
    // The folder may have been reached through a link. The file itself stays unresolved, because an agent is known by its name.
    let resolved = || Some(given.parent()?.canonicalize().ok()?.join(given.file_name()?));
    let below = |path: &Path| Some(path.strip_prefix(folder).ok()?.display().to_string());
    let plain = below(given).filter(|rest| !rest.split('/').any(|part| part == ".."));
    plain.or_else(|| below(&resolved()?)).unwrap_or_else(|| path.to_owned())
}

/// Returns a text such as `lib/fencing.py:912 in run, in the shared library`.
pub(super) fn describe(place: &SourcePlace) -> String {
    format!("{}:{}{}", shown_path(&place.path), place.line, surroundings(place))
}

/// Like [`describe`], but without the folder, for lists with one line for each entry.
pub(super) fn describe_briefly(place: &SourcePlace) -> String {
    format!("{}:{}{}", place.file_name(), place.line, surroundings(place))
}

/// Returns the words that follow the file and the line.
pub(super) fn surroundings(place: &SourcePlace) -> String {
    let function = place.function.as_ref().map(|name| format!(" in {name}")).unwrap_or_default();
    function + if place.library { ", in the shared library" } else { "" }
}

/// Returns the lines around a place, each with its number, and with `>` before the line itself. They are safe to print.
pub(super) fn excerpt(place: &SourcePlace) -> Vec<String> {
    let lines: Vec<(u32, String)> =
        place.context.iter().map(|(number, text)| (*number, text.replace('\t', "    "))).collect();
    let indentation = |text: &str| text.len() - text.trim_start_matches(' ').len();
    let filled = lines.iter().filter(|(_, text)| !text.trim().is_empty());
    let common = filled.map(|(_, text)| indentation(text)).min().unwrap_or_default();
    let digits = lines.iter().map(|(number, _)| number.to_string().len()).max().unwrap_or_default();
    let row = |(number, text): &(u32, String)| {
        let sign = if *number == place.line { '>' } else { ' ' };
        let text = source_line(text.get(common..).unwrap_or_default());
        format!("{sign} {number:>digits$} | {text}").trim_end().to_owned()
    };
    lines.iter().map(row).collect()
}

/// Returns one line of source, cut to a readable length and safe to print.
pub(super) fn source_line(text: &str) -> String {
    let text = text.trim_end().replace('\t', " ");
    let mut shown: String = text.chars().take(LINE_LENGTH).collect();
    if shown.len() < text.len() {
        shown.push('…');
    }
    harmless(&shown)
}

/// Says what shows that the line of a finding is the right one, or else what is known of its function.
pub(super) fn evidence(finding: &Finding) -> Option<String> {
    match (&finding.place, &finding.function) {
        (Some(place), _) => {
            let evidence = place.evidence.map(|it| finding.subject_kind().line_evidence(it));
            Some(evidence.unwrap_or("this line is a guess by an earlier release of fencelab").to_owned())
        }
        (None, Some(function)) => Some(format!(
            "the exact line is not known; this run first differs from a passing run in {function}"
        )),
        (None, None) => None,
    }
}

/// Says what the quirk, the variant and the faults of a finding are, and who has reported them.
pub(super) fn sources(finding: &Finding) -> impl Iterator<Item = String> {
    finding.condition_sources.iter().map(|it| {
        let product = it.seen_on.as_ref().map(|product| format!("seen on {product}; ")).unwrap_or_default();
        format!("{}: {} ({product}{})", it.name, it.what, it.source)
    })
}

/// Returns how real a condition is, in a few words.
pub(super) fn basis_name(basis: ConditionBasis) -> &'static str {
    match basis {
        ConditionBasis::Seen => "seen on hardware",
        ConditionBasis::SeenElsewhere => "seen on another product",
        ConditionBasis::Documented => "documented",
        ConditionBasis::Possible => "not seen on a real device",
    }
}

/// Returns the condition of a finding, followed by how real it is if the report says that.
pub(super) fn condition(finding: &Finding) -> String {
    finding.condition.clone() + &basis_suffix(finding)
}

/// Like [`condition`], but in the plain words of a title, and with only what the finding needs.
pub(super) fn triggers(finding: &Finding) -> String {
    finding.describe_triggers() + &basis_suffix(finding)
}

fn basis_suffix(finding: &Finding) -> String {
    finding.basis.map(|basis| format!(" ({})", basis_name(basis))).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outcome::sample;

    #[test]
    fn a_place_has_its_function_and_says_whose_it_is() {
        let own = sample::place();
        assert_eq!(describe(&own), "/opt/fence_mine:4 in read_state");
        let shared = SourcePlace { library: true, function: None, ..own };
        assert_eq!(describe_briefly(&shared), "fence_mine:4, in the shared library");
    }

    #[test]
    fn an_excerpt_keeps_its_shape_and_cannot_paint_the_terminal() {
        let context = [(9, "\t\tif word:"), (10, "\t\t\tprint('\x1b[2J')\r"), (11, "")];
        let context = context.map(|(number, text)| (number, text.to_owned())).to_vec();
        assert_eq!(
            excerpt(&SourcePlace { line: 10, context, ..sample::place() }),
            ["   9 | if word:", r"> 10 |     print('\u{1b}[2J')", "  11 |"]
        );
        assert_eq!(source_line(&"ä".repeat(500)).chars().count(), LINE_LENGTH + 1);
    }

    #[test]
    fn only_a_path_below_the_folder_becomes_relative() {
        let below = |path| path_below(Path::new("/no/tree"), path);
        assert_eq!(below("/no/tree/./agents/a.py"), "agents/a.py");
        for outside in ["/no/tree2/a.py", "/no/tree/../a.py"] {
            assert_eq!(below(outside), outside);
        }

        let folder = tempfile::tempdir().unwrap();
        let real = folder.path().canonicalize().unwrap().join("real");
        std::fs::create_dir(&real).unwrap();
        std::os::unix::fs::symlink(&real, folder.path().join("link")).unwrap();
        assert_eq!(path_below(&real, &folder.path().join("link/a.py").display().to_string()), "a.py");
    }
}
