//! The report options of every verb that judges, and the one way from its result to its outputs and its exit code.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use maud::html;
use quick_junit::TestSuite;

use super::{github, junit_file, markdown, page};
use crate::conclusion::Conclusion;
use crate::exit::{ExitKind, VerbError};
use crate::output;
use crate::terminal::{self, TermPainter};

/// The file name that stands for standard output.
const STDOUT: &str = "-";

/// The result of a verb that judges, in the forms that are its own. The verdict in each form comes from
/// [`Self::conclusion`].
pub trait VerbResult {
    /// Returns the verb as it is typed, such as `bench agent`.
    fn verb(&self) -> &str;

    fn conclusion(&self) -> Conclusion;

    /// Returns the evidence, which the terminal shows above the conclusion. It must be safe to print.
    fn details(&self, pen: TermPainter) -> String;

    fn json(&self, conclusion: &Conclusion) -> Result<String, VerbError>;

    /// Returns the test cases for JUnit, which [`junit_file::render`] reconciles with the conclusion.
    fn junit(&self) -> Vec<TestSuite>;

    /// Returns the time of the whole run, if that is known.
    fn took(&self) -> Option<Duration> {
        None
    }

    fn markdown(&self, conclusion: &Conclusion) -> String {
        let mut text = format!("## {} fencelab {}\n\n", conclusion.answer.sign(), self.verb());
        text += &markdown::conclusion(conclusion);
        match self.details(TermPainter::plain()).trim_matches('\n') {
            "" => text,
            details => text + &markdown::block(details) + "\n",
        }
    }

    fn html(&self, conclusion: &Conclusion) -> String {
        let title = format!("fencelab {}", self.verb());
        let body = html! {
            header.result.(conclusion.answer.look()) {
                p.faint { (title) }
                h1 { (page::with_code(&conclusion.headline)) }
                @for note in &conclusion.notes { p { (page::with_code(note)) } }
            }
            (page::copyable("", self.details(TermPainter::plain()).trim_matches('\n')))
            (page::foot())
        };
        page::render(&format!("{title}: {}", conclusion.headline), body)
    }

    /// Returns all that the terminal shows.
    fn text(&self, conclusion: &Conclusion, pen: TermPainter) -> String {
        github::without_commands(conclusion.after(&self.details(pen), terminal::width(), pen))
    }
}

#[derive(Clone, Copy)]
enum ReportFormat {
    Json,
    Junit,
    Markdown,
    Html,
}

impl ReportFormat {
    fn render(self, result: &impl VerbResult, conclusion: &Conclusion) -> Result<String, VerbError> {
        match self {
            Self::Json => result.json(conclusion),
            Self::Junit => junit_file::render(result.verb(), result.took(), result.junit(), conclusion),
            Self::Markdown => Ok(result.markdown(conclusion)),
            Self::Html => Ok(result.html(conclusion)),
        }
    }
}

/// Where the reports go.
#[derive(Args, Clone, Debug, Default)]
pub struct ReportOptions {
    /// Write the result as JSON to this file. Without a file, print it instead of the text.
    #[arg(long, value_name = "FILE", num_args = 0..=1, default_missing_value = STDOUT)]
    pub json: Option<PathBuf>,
    /// Write the result as JUnit XML to this file.
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Write a summary in Markdown to this file, for a CI job or a pull request.
    #[arg(long, value_name = "FILE")]
    markdown: Option<PathBuf>,
    /// Write the result as a web page to this file.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
}

impl ReportOptions {
    fn wanted(&self) -> impl Iterator<Item = (ReportFormat, &Path)> {
        let all = [
            (ReportFormat::Json, &self.json),
            (ReportFormat::Junit, &self.junit),
            (ReportFormat::Markdown, &self.markdown),
            (ReportFormat::Html, &self.html),
        ];
        all.into_iter().filter_map(|(format, path)| Some((format, path.as_deref()?)))
    }

    fn files(&self) -> impl Iterator<Item = (ReportFormat, &Path)> {
        self.wanted().filter(|(_, path)| *path != STDOUT)
    }

    fn printed(&self) -> impl Iterator<Item = ReportFormat> {
        self.wanted().filter(|(_, path)| *path == STDOUT).map(|(format, _)| format)
    }

    pub fn is_given(&self) -> bool {
        self.wanted().next().is_some()
    }

    /// Returns whether a report takes the place of the text on standard output.
    pub fn replaces_text(&self) -> bool {
        self.printed().next().is_some()
    }

    /// Returns the file of `--json`, unless that report is printed.
    pub fn json_file(&self) -> Option<&Path> {
        self.json.as_deref().filter(|path| *path != STDOUT)
    }

    /// Checks before the work starts that the reports can be written.
    pub fn check(&self) -> Result<(), VerbError> {
        if self.printed().count() > 1 {
            return Err(VerbError::new(
                ExitKind::Usage,
                "only one report can be printed; name a file for the others",
            ));
        }
        self.files().try_for_each(|(_, path)| output::check_report_file(path))
    }

    /// Prints a result, writes its reports, and returns its exit code.
    pub fn publish(&self, result: &impl VerbResult, pen: TermPainter) -> Result<ExitKind, VerbError> {
        let conclusion = result.conclusion();
        let text = match self.printed().next() {
            Some(format) => format.render(result, &conclusion),
            None => Ok(result.text(&conclusion, pen)),
        };
        let printed = text.and_then(|text| output::to_stdout(text.as_bytes()));

        output::last_failure([printed, self.write_files(result)])?;
        Ok(conclusion.exit())
    }

    /// Writes the files of a result and prints nothing. One failure does not cost the other files.
    pub fn write_files(&self, result: &impl VerbResult) -> Result<(), VerbError> {
        let conclusion = result.conclusion();
        output::last_failure(
            self.files()
                .map(|(format, path)| output::to_file(path, format.render(result, &conclusion)?.as_bytes())),
        )
    }
}
