//! Measures with the options of the command line, and shows the progress.

use fencelab_common::terminal::harmless;
use fencelab_compare::speed::file::{BenchRow, TimingFile};
use fencelab_compare::speed::measure::{Measurement, SpeedProgress, SpeedTask};
use fencelab_suites::StopHandle;
use indicatif::ProgressBar;

use super::SpeedArgs;

/// What a verb chooses for a [`Measurement`], which explains the fields.
pub(crate) struct SpeedGate<'a> {
    pub(crate) args: &'a SpeedArgs,
    pub(crate) baseline: Option<&'a TimingFile>,
    pub(crate) compares: bool,
    pub(crate) real_time: bool,
    pub(crate) real_rounds: Option<u16>,
    pub(crate) jobs: usize,
    pub(crate) stop: &'a StopHandle,
}

impl SpeedGate<'_> {
    /// Measures a row for each item.
    pub(crate) fn measure<'t, T: Sync>(
        &self,
        items: &[T],
        task: impl Fn(&T) -> SpeedTask<'t> + Sync,
    ) -> TimingFile {
        let progress = TerminalProgress { bar: ProgressBar::new(0), stop: self.stop };
        let measurement = Measurement {
            tolerances: &self.args.tolerance,
            finds_room: self.args.room,
            stonith_timeout: self.args.stonith_timeout,
            baseline: self.baseline,
            compares: self.compares,
            real_time: self.real_time,
            real_rounds: self.real_rounds,
            jobs: self.jobs,
            stop: self.stop,
            progress: &progress,
        };
        let timings = measurement.measure(items, task);
        progress.bar.finish_and_clear();
        timings
    }
}

struct TerminalProgress<'a> {
    bar: ProgressBar,
    stop: &'a StopHandle,
}

impl SpeedProgress for TerminalProgress<'_> {
    fn add_steps(&self, count: u64) {
        self.bar.inc_length(count);
    }

    /// Without a terminal, prints a line after each tenth of long work.
    fn finish_step(&self) {
        let bar = &self.bar;
        bar.inc(1);
        let total = bar.length().unwrap_or(1);
        let is_due = total > 5 && bar.position().is_multiple_of(total.div_ceil(10));
        if is_due && bar.is_hidden() && !self.stop.is_requested() {
            eprintln!("{} of {total} measurements", bar.position());
        }
    }

    fn begin_slowing(&self, row: &BenchRow) {
        self.bar.suspend(|| eprintln!("Slowing the device down for {}", harmless(&row.title())));
    }
}
