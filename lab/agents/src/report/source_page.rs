//! Renders the source of the agents for the HTML page, with what never ran, what has changed, and where findings were decided.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_suites::{Finding, Report, SourceCoverage, SourcePlace, StatementCoverage};
use maud::{Html, html};

use super::matrix::FindingAnchors;
use super::source_share::{self, SourceShare};
use super::{place, unreached};

/// Returns the id of a line. `file` is the index of its file in the report.
fn line_id(file: usize, line: u32) -> String {
    format!("source-{file}-{line}")
}

/// Returns the index of the file with this path and this line. A merged report may have several versions of a file, and `context`
/// tells them apart.
fn find_file(report: &Report, path: &str, line: u32, context: &[(u32, String)]) -> Option<usize> {
    let text_of = |file: &'_ SourceCoverage, line: u32| {
        file.text.lines().nth((line as usize).checked_sub(1)?).map(|text| text.trim().to_owned())
    };
    let candidates = report
        .sources
        .iter()
        .enumerate()
        .filter(|(_, file)| file.path == path && text_of(file, line).is_some());
    let differing = |file: &SourceCoverage| {
        context.iter().filter(|(line, text)| text_of(file, *line).as_deref() != Some(text.trim())).count()
    };
    candidates.min_by_key(|(_, file)| differing(file)).map(|(index, _)| index)
}

/// Renders the name of a line, as a link if the page has its file.
fn link(report: &Report, path: &str, line: u32, context: &[(u32, String)]) -> Html {
    let name = format!("{}:{line}", place::shown_path(path));
    html! {
        @match find_file(report, path, line, context) {
            Some(file) => { a.mono href={ "#" (line_id(file, line)) } { (name) } }
            None => { code { (name) } }
        }
    }
}

/// Renders the place of a finding, with a link to its line.
pub(super) fn place_link(report: &Report, place: &SourcePlace) -> Html {
    html! { (link(report, &place.path, place.line, &place.context)) (place::surroundings(place)) }
}

/// Renders the list of the changed lines that no case has reached.
pub(super) fn unreached_lines(report: &Report) -> Html {
    html! {
        @if !report.unreached.is_empty() {
            h2 id="unreached" { (unreached::title(report)) }
            div.scroll.tall { table.stacked { tbody { @for line in &report.unreached { tr {
                td.wide { (link(report, &line.path, line.line.max(1), &[])) " " (line.gap.describe()) }
                td.wide { code { (place::source_line(&line.text)) } }
            } } } } }
        }
    }
}

/// Returns whether the report says anything about the source of the agents.
pub(super) fn has_content(report: &Report) -> bool {
    source_share::sentences(report).is_some()
}

/// Renders every source file, folded. `first_findings` are the first findings of all causes.
pub(super) fn render(report: &Report, first_findings: &[&Finding], anchors: &FindingAnchors<'_>) -> Html {
    let mut causes: BTreeMap<(usize, u32), Vec<&Finding>> = BTreeMap::new();
    for finding in first_findings {
        let Some(place) = &finding.place else { continue };
        if let Some(file) = find_file(report, &place.path, place.line, &place.context) {
            causes.entry((file, place.line)).or_default().push(finding);
        }
    }
    let mut files: Vec<(usize, &SourceCoverage)> = report.sources.iter().enumerate().collect();
    let percent = |file| SourceShare::of([file]).percent();
    files.sort_by_cached_key(|&(_, file)| (file.library, percent(file), &file.path));
    html! {
        @if let Some(sentences) = source_share::sentences(report) {
            h2 id="coverage" { "Lines reached" }
            p.faint { (sentences) }
        }
        @if !files.is_empty() { div.scroll.files { @for (index, file) in files {
            @let lines = lines(file);
            @let changed = lines.iter().filter(|line| line.is_changed()).count();
            details.file {
                summary {
                    span.mono { (place::shown_path(&file.path)) }
                    @if file.library { span.tag { "shared library" } }
                    @if changed > 0 { span.tag { (changed) " changed" } }
                    span.id.faint { (SourceShare::of([file]).describe().unwrap_or_default()) }
                    @if let Some(percent) = percent(file) { span.meter { span style={ "width: " (percent) "%" } {} } }
                }
                div.source.mono { @for line in &lines {
                    @let gaps = line.gaps();
                    div id=(line_id(index, line.number)) class=[line.look(&gaps)] {
                        i { (line.number) } (line.text)
                        @if line.is_changed() { em.change { "changed" } }
                        @for gap in &gaps { em { (gap) } }
                        @for finding in causes.get(&(index, line.number)).into_iter().flatten() {
                            a.pill.(if finding.expected.is_some() { "odd" } else { "bad" })
                                href={ "#" (anchors.get(finding)) } { (finding.grade()) " " (finding.id) }
                        }
                    }
                } }
            }
        } } }
    }
}

/// A line of a file, with the statements that begin on it.
struct SourceLine<'a> {
    number: u32,
    text: &'a str,
    statements: Vec<&'a StatementCoverage>,
}

fn lines(file: &SourceCoverage) -> Vec<SourceLine<'_>> {
    let mut statements: BTreeMap<u32, Vec<&StatementCoverage>> = BTreeMap::new();
    for statement in &file.statements {
        statements.entry(statement.line).or_default().push(statement);
    }
    let line = |(number, text)| SourceLine {
        number,
        text,
        statements: statements.remove(&number).unwrap_or_default(),
    };
    (1..).zip(file.text.lines()).map(line).collect()
}

impl SourceLine<'_> {
    fn is_changed(&self) -> bool {
        self.statements.iter().any(|statement| statement.changed)
    }

    fn has_run(&self) -> bool {
        self.statements.iter().any(|statement| statement.ran)
    }

    /// Returns what no case has done with the line, in words.
    fn gaps(&self) -> BTreeSet<&'static str> {
        let gap = |statement: &&StatementCoverage| match statement.branches.as_slice() {
            _ if !statement.ran => Some(if self.has_run() { "a part never ran" } else { "never ran" }),
            [false, true] => Some("never true"),
            [true, false] => Some("never false"),
            branches => branches.contains(&false).then_some("a branch was never taken"),
        };
        self.statements.iter().filter_map(gap).collect()
    }

    /// Returns the classes of the line for the style sheet.
    fn look(&self, gaps: &BTreeSet<&str>) -> Option<String> {
        let reach = match (self.has_run(), gaps.is_empty()) {
            (false, true) => return None,
            (false, false) => "never",
            (true, false) => "half",
            (true, true) => "ran",
        };
        Some(format!("{reach}{}", if self.is_changed() { " changed" } else { "" }))
    }
}

#[cfg(test)]
mod tests {
    use fencelab_suites::ReachGap;

    use super::*;
    use crate::outcome::sample;
    use crate::report::html;

    #[test]
    fn the_page_marks_lines_and_links_findings_and_lines_to_each_other() {
        let finding = Finding { place: Some(sample::place()), ..sample::finding(4) };
        let mut outcome = sample::outcome("same-behaviour", vec![finding]);
        let earlier =
            SourceCoverage { text: "a\nb\nc\nd\n".to_owned(), statements: Vec::new(), ..sample::source() };
        outcome.report.sources = vec![sample::source(), earlier];
        outcome.report.unreached = vec![sample::unreached(3, ReachGap::NeverRan)];
        let page = html::render(&outcome, &crate::report::answer::conclusion(&outcome));
        let at = |words: &str| page.find(words).unwrap_or_else(|| panic!("{words:?} is missing: {page}"));
        let order = [
            r##"href="#source-0-3""##,
            r#"id="findings""#,
            r##"href="#source-0-4""##,
            r#"<div id="source-0-2" class="half">"#,
            "&lt;b&gt;&quot;:<em>never true</em>",
            r#"<div id="source-0-3" class="never changed">"#,
            r##"href="#0badcafe">unsafe 0badcafe</a></div>"##,
        ];
        assert!(order.map(at).is_sorted(), "{:?}", order.map(at));
        assert!(!page.contains("#source-1-"), "the other version of the file has no finding");
    }

    #[test]
    fn a_line_that_the_file_lacks_is_no_link() {
        let report = Report { sources: vec![sample::source()], ..Report::default() };
        for line in [0, 99, u32::MAX] {
            let place = SourcePlace { line, ..sample::place() };
            assert!(!place_link(&report, &place).into_string().contains("href"));
        }
    }
}
