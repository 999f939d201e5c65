//! Shows how far a drill is: as a bar in a terminal, and as one line for each run elsewhere.

use std::io::IsTerminal;
use std::time::Duration;

use fencelab_base::terminal::{harmless, harmless_lines};
use fencelab_drill::DrillProgress;
use indicatif::{ProgressBar, ProgressStyle};

use crate::report::drill::services;

pub(super) struct DrillProgressBar {
    bar: ProgressBar,
    is_terminal: bool,
}

impl DrillProgressBar {
    pub(super) fn start() -> Self {
        let is_terminal = std::io::stderr().is_terminal();
        let bar = if is_terminal { ProgressBar::no_length() } else { ProgressBar::hidden() };
        let progress = Self { bar, is_terminal };
        progress.set_template("{spinner} {msg} ({elapsed})");
        progress.bar.enable_steady_tick(Duration::from_millis(500));
        progress.set_message("Asking Pacemaker's scheduler".to_owned());
        progress
    }

    pub(super) fn show(&self, progress: DrillProgress) {
        match progress {
            DrillProgress::Predicted(rows) => {
                self.bar.suspend(|| eprint!("{}", harmless_lines(&services::text(&rows))))
            }
            DrillProgress::Booting => self.set_message("Starting a healthy cluster".to_owned()),
            DrillProgress::Planned(runs) => {
                self.bar.set_length(runs as u64);
                self.set_template("[{bar:20}] {pos}/{len} runs ({elapsed}) {wide_msg}");
                self.set_message(format!(
                    "Starting {} in real time",
                    fencelab_common::wording::counted(runs, "run")
                ));
            }
            DrillProgress::Played(text) => {
                self.bar.inc(1);
                self.set_message(text);
            }
            DrillProgress::Postponed(text) => {
                self.set_message(format!("{text}; this run will be repeated with no other run in parallel"))
            }
        }
    }

    pub(super) fn finish(&self) {
        self.bar.finish_and_clear();
    }

    fn set_template(&self, template: &str) {
        if let Ok(style) = ProgressStyle::with_template(template) {
            self.bar.set_style(style.progress_chars("=> "));
        }
    }

    fn set_message(&self, text: String) {
        match (self.is_terminal, self.bar.length()) {
            (true, _) => self.bar.set_message(harmless(&text)),
            (false, Some(runs)) if self.bar.position() > 0 => {
                eprintln!("[{}/{runs}] {}", self.bar.position(), harmless(&text))
            }
            (false, _) => eprintln!("{}", harmless(&text)),
        }
    }
}
