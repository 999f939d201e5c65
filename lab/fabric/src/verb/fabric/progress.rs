//! Shows the progress of `bench fabric`, and its first answer.

use std::io::IsTerminal;
use std::time::{Duration, Instant};

use fencelab_common::terminal;
use fencelab_common::terminal::TermPainter;
use fencelab_fabric::bench::{BenchObserver, BenchPlan, FabricReport};
use fencelab_fabric::judge::HostMatrix;
use indicatif::{ProgressBar, ProgressStyle};

use super::publish::ReportFiles;
use crate::report as render;

/// How often a line is printed if standard error is not a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(10);

/// The progress display of a benchmark on standard error: a bar on a terminal, and an occasional line
/// elsewhere.
pub(super) struct FabricProgress<'a> {
    bar: Option<ProgressBar>,
    last: Option<Instant>,
    pen: TermPainter,
    files: &'a ReportFiles,
}

impl<'a> FabricProgress<'a> {
    /// Prints how long the benchmark will take, and starts the display.
    pub(super) fn begin(plan: &BenchPlan, files: &'a ReportFiles, pen: TermPainter) -> Self {
        let first = plan
            .expected_first()
            .map_or(String::new(), |first| format!(" A first answer comes after about {}.", duration(first)));
        eprintln!(
            "This takes about {}.{first} Ctrl-C stops the bench and keeps the results so far.",
            duration(plan.expected())
        );
        let bar = std::io::stderr().is_terminal().then(|| {
            let bar = ProgressBar::no_length();
            if let Ok(style) = ProgressStyle::with_template("[{bar:20}] {elapsed}, {wide_msg}") {
                bar.set_style(style.progress_chars("=> "));
            }
            bar
        });
        Self { bar, last: None, pen, files }
    }

    /// Shows an early result, and writes the files with what has been measured so far.
    fn show_early(&self, report: &FabricReport, text: &str) {
        // The files are marked as unfinished, in case the program ends before it writes them again.
        let mut unfinished = report.clone();
        unfinished.broken_off =
            Some(String::from("these are preliminary results; the bench was still measuring"));
        let written = self.files.write_preliminary(&mut unfinished);
        let show = || {
            eprintln!("\n{text}");
            if let Err(failure) = written {
                eprintln!("fencelab: {:#}", failure.error);
            }
        };
        match &self.bar {
            Some(bar) => bar.suspend(show),
            None => show(),
        }
    }

    pub(super) fn end(&self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

impl BenchObserver for FabricProgress<'_> {
    fn progress(&mut self, doing: &str, step: usize, steps: usize) {
        let words = format!("step {step} of about {steps}: {doing}");
        if let Some(bar) = &self.bar {
            bar.set_length(steps as u64);
            bar.set_position(step as u64);
            bar.set_message(words);
        } else if self.last.is_none_or(|last| last.elapsed() >= LINE_INTERVAL) {
            self.last = Some(Instant::now());
            eprintln!("{words}");
        }
    }

    fn first_matrix(&mut self, report: &FabricReport) {
        let width = terminal::width();
        let mut text =
            String::from("First answer, from one short run between the hosts. More runs follow.\n");
        let matrices = HostMatrix::all(report);
        for finding in matrices.iter().flat_map(|matrix| [matrix.findings(), matrix.suspicions()].concat()) {
            text += &format!("{}\n", terminal::wrap_untrusted(&finding, 0, width));
        }
        self.show_early(report, &(text + &render::matrices(report, self.pen, width)));
    }

    fn first_answer(&mut self, report: &FabricReport) {
        let verdict = render::verdict(report, self.pen, terminal::width());
        self.show_early(
            report,
            &format!("First answer, from a few short runs. Longer runs follow.{verdict}"),
        );
    }
}

/// Formats a duration in seconds or minutes.
fn duration(time: Duration) -> String {
    match time.as_secs() {
        seconds @ ..100 => format!("{} s", seconds.max(1)),
        seconds => format!("{} min", seconds.div_ceil(60)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_short() {
        let shown = [0, 45, 100, 899].map(|seconds| duration(Duration::from_secs(seconds)));
        assert_eq!(shown, ["1 s", "45 s", "2 min", "15 min"]);
    }
}
