//! Shows the progress of long work on standard error: as a bar on a terminal, and as an occasional line
//! elsewhere.

use std::fs::File;
use std::io::{self, IsTerminal, Read, Seek, SeekFrom};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use fencelab_common::terminal::harmless;
use fencelab_common::wording::{ENOUGH_TO_ESTIMATE, counted, counted_cases, format_duration};
use fencelab_suites::{RunProgress, Suite};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

/// How often a line is printed if standard error is not a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(10);

/// How often the bar of a file moves.
const BAR_INTERVAL: Duration = Duration::from_millis(200);

/// The number of steps of the bar of a suite.
const BAR_STEPS: u64 = 1000;

/// With this layout, 100 columns leave 59 for the message, which is cut at its end.
const BAR_TEMPLATE: &str = "{prefix:<12} [{bar:20}] {percent:>3}% {wide_msg}";

/// Does work whose length is not known, and meanwhile prints lines that say for how long, and what it is `doing`.
pub(crate) fn with_elapsed_time<T>(name: &str, doing: &str, work: impl FnOnce() -> T) -> T {
    let print = |elapsed| eprintln!("{name} for {}: {doing}", format_duration(elapsed));
    std::thread::scope(|scope| {
        let (_working, ended) = mpsc::channel();
        scope.spawn(move || repeat_until(&ended, LINE_INTERVAL, print));
        work()
    })
}

/// Calls `tick` with the elapsed time after each interval, until the sender is dropped.
fn repeat_until(ended: &Receiver<()>, interval: Duration, mut tick: impl FnMut(Duration)) {
    let start = Instant::now();
    while ended.recv_timeout(interval) == Err(RecvTimeoutError::Timeout) {
        tick(start.elapsed());
    }
}

/// A part of a run that counts its own progress from 0.
#[derive(Clone, Copy, Eq, PartialEq)]
enum RunPhase {
    /// The search for the agents that reach a change of the library.
    Choosing,
    Playing(Suite),
    Confirming,
}

impl RunPhase {
    fn of(progress: &RunProgress) -> Self {
        match progress.doing.split(' ').next() {
            Some("looking") => RunPhase::Choosing,
            Some("confirming") => RunPhase::Confirming,
            _ => RunPhase::Playing(progress.suite),
        }
    }

    fn name(self) -> &'static str {
        match self {
            RunPhase::Choosing => "choosing",
            RunPhase::Playing(suite) => suite.name(),
            RunPhase::Confirming => "confirming",
        }
    }
}

/// The progress display of the suites.
pub(crate) struct SuiteProgressBar {
    bar: Option<ProgressBar>,
    last_shown: Instant,
    /// The suite that runs, and since when.
    suite: Option<(Suite, Instant)>,
    /// The largest share of that suite that was reported as done.
    done: f64,
    /// Whether another suite has run before it, so that the count of cases is not only its own.
    follows_others: bool,
    /// Whether some of the findings that it counts may turn out to be expected.
    counts_expected: bool,
}

impl SuiteProgressBar {
    /// Creates the display: a bar on a terminal, and lines anywhere else.
    pub(crate) fn new() -> Self {
        let bar = std::io::stderr().is_terminal().then(|| {
            let bar = ProgressBar::new(BAR_STEPS);
            let style = ProgressStyle::with_template(BAR_TEMPLATE);
            if let Ok(style) = style {
                bar.set_style(style.progress_chars("=> "));
            }
            bar
        });
        Self {
            bar,
            last_shown: Instant::now(),
            suite: None,
            done: 0.0,
            follows_others: false,
            counts_expected: false,
        }
    }

    /// Sets whether some of the findings that it counts may turn out to be expected.
    pub(crate) fn with_expected(self, counts_expected: bool) -> Self {
        Self { counts_expected, ..self }
    }

    /// Shows the latest progress.
    pub(crate) fn show(&mut self, progress: &RunProgress) {
        let now = Instant::now();
        let phase = RunPhase::of(progress);
        let is_playing = matches!(phase, RunPhase::Playing(_));
        let is_new_suite = is_playing && self.suite.is_none_or(|(suite, _)| suite != progress.suite);
        self.follows_others |= is_new_suite && self.suite.is_some();
        if is_new_suite {
            self.suite = Some((progress.suite, now));
            self.done = 0.0;
        }

        let done = progress.done.clamp(0.0, 1.0);
        let left = if is_playing {
            self.done = self.done.max(done);
            describe_time_left(progress, self.suite.map_or(Duration::ZERO, |(_, start)| now - start))
        } else {
            // The quick runs end first, so an estimate would only grow.
            format!(", {:.0}% of this step", (done * 100.0).floor())
        };
        let cases = match progress.planned {
            Some(planned) if self.follows_others => {
                format!(
                    "{} in all, {} to go",
                    counted_cases(progress.cases),
                    planned.saturating_sub(progress.cases)
                )
            }
            Some(planned) => format!("{} of {}", progress.cases, counted_cases(planned)),
            None => counted_cases(progress.cases),
        };
        let findings = counted(usize::try_from(progress.findings).unwrap_or(usize::MAX), "finding");
        let doing = if progress.doing.is_empty() { String::new() } else { format!(": {}", progress.doing) };
        let kinds = if self.counts_expected && progress.findings > 0 { " (new or known)" } else { "" };

        match &self.bar {
            Some(bar) => {
                bar.set_prefix(phase.name());
                bar.set_position((self.done * BAR_STEPS as f64) as u64);
                let first = left.strip_prefix(", ").map(|left| format!("{left}, ")).unwrap_or_default();
                bar.set_message(format!("{first}{cases}, {findings}{kinds}{doing}"));
            }
            None if is_new_suite || self.last_shown.elapsed() >= LINE_INTERVAL => {
                self.last_shown = now;
                eprintln!(
                    "{} {:.0}%: {cases}, {findings}{kinds}{left}{doing}",
                    progress.suite,
                    (self.done * 100.0).floor()
                );
            }
            None => {}
        }
    }

    /// Prints permanent lines above the bar.
    pub(crate) fn print(&self, text: &str) {
        match &self.bar {
            Some(bar) => bar.suspend(|| eprintln!("{text}")),
            None => eprintln!("{text}"),
        }
    }

    /// Removes the bar.
    pub(crate) fn end(&self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

/// A file reader that shows its progress if reading takes long.
pub(crate) struct ProgressReader {
    file: File,
    name: String,
    length: u64,
    position: u64,
    /// How many times it was read from its beginning.
    pass: u32,
    last_shown: Instant,
    bar: FileProgressBar,
}

impl ProgressReader {
    /// Wraps a file, which is read from its current position.
    pub(crate) fn new(file: File, name: &str) -> io::Result<Self> {
        let length = file.metadata()?.len();
        let bar = ProgressBar::new(length);
        if let Ok(style) = ProgressStyle::with_template("{wide_msg} [{bar:30}] {percent:>3}%") {
            bar.set_style(style.progress_chars("=> "));
        }
        let name = harmless(name);
        Ok(Self {
            file,
            name,
            length,
            position: 0,
            pass: 1,
            last_shown: Instant::now(),
            bar: FileProgressBar(bar),
        })
    }

    /// Returns a handle to the progress bar, which stays usable after the reader has been moved away.
    pub(crate) fn progress_bar(&self) -> FileProgressBar {
        self.bar.clone()
    }

    fn show(&self) {
        let words =
            if self.pass == 1 { self.name.clone() } else { format!("{}, pass {}", self.name, self.pass) };
        if std::io::stderr().is_terminal() {
            if self.bar.0.is_finished() {
                self.bar.0.reset();
            }
            self.bar.0.set_message(words);
            self.bar.0.set_position(self.position);
        } else {
            eprintln!("fencelab: {words}: {}% read", self.position * 100 / self.length);
        }
    }
}

impl Read for ProgressReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.file.read(buffer)?;
        self.position += read as u64;
        let interval = if std::io::stderr().is_terminal() { BAR_INTERVAL } else { LINE_INTERVAL };
        // The length of a pipe is unknown.
        if self.length > 0 && self.last_shown.elapsed() >= interval {
            self.last_shown = Instant::now();
            self.show();
        }
        Ok(read)
    }
}

impl Seek for ProgressReader {
    fn seek(&mut self, place: SeekFrom) -> io::Result<u64> {
        let position = self.file.seek(place)?;
        if position == 0 && self.position > 0 {
            self.pass += 1;
        }
        self.position = position;
        Ok(position)
    }
}

impl Drop for ProgressReader {
    fn drop(&mut self) {
        self.bar.clear();
    }
}

/// A handle to the progress bar of a file that is being read.
#[derive(Clone)]
pub(crate) struct FileProgressBar(ProgressBar);

impl FileProgressBar {
    /// Runs `write`, which prints permanent lines above the bar.
    pub(crate) fn print_above(&self, write: impl FnOnce()) {
        self.0.suspend(write);
    }

    /// Removes the bar until more is read.
    pub(crate) fn clear(&self) {
        self.0.finish_and_clear();
    }

    /// Shows no bar from now on.
    pub(crate) fn hide(&self) {
        self.0.set_draw_target(ProgressDrawTarget::hidden());
    }
}

/// Returns what is left of a time budget, or else an estimate for the suite that has run for `elapsed`.
fn describe_time_left(progress: &RunProgress, elapsed: Duration) -> String {
    /// A shorter estimate is mostly wrong, because the last cases are the slow ones.
    const SHORTEST: Duration = Duration::from_secs(5);
    match (progress.left, time_left(elapsed, progress.done)) {
        (Some(left), _) if left.as_secs() > 0 => format!(", {} left", format_duration(left)),
        (None, Some(left)) if left >= SHORTEST => format!(", about {} left", format_duration(left)),
        _ => String::new(),
    }
}

/// Estimates the remaining time at the speed so far. Returns `None` while too little is done to know.
fn time_left(elapsed: Duration, done: f64) -> Option<Duration> {
    let rest = elapsed.as_secs_f64() * (1.0 - done) / done;
    if done >= ENOUGH_TO_ESTIMATE { Duration::try_from_secs_f64(rest).ok() } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the bar after these reports of an activity and its share that is done.
    fn bar_after(reports: &[(&str, f64)]) -> ProgressBar {
        let bar = ProgressBar::hidden();
        let mut display = SuiteProgressBar { bar: Some(bar.clone()), ..SuiteProgressBar::new() };
        for &(doing, done) in reports {
            let (suite, doing, left) = (Suite::Properties, doing.to_owned(), Some(Duration::from_secs(780)));
            display.show(&RunProgress { suite, doing, cases: 9, planned: None, findings: 2, done, left });
        }
        bar
    }

    #[test]
    fn the_time_left_comes_before_all_that_can_be_cut() {
        assert_eq!(bar_after(&[("a on b", 0.5)]).message(), "13 min left, 9 cases, 2 findings: a on b");
    }

    #[test]
    fn the_bar_stays_when_the_set_of_cases_grows() {
        assert_eq!(bar_after(&[("", 0.5), ("", 0.25)]).position(), 500);
    }

    #[test]
    fn confirmation_is_named_and_does_not_move_the_bar_back() {
        let bar = bar_after(&[("", 1.0), ("confirming one finding", 0.25)]);
        assert_eq!((bar.prefix().as_str(), bar.position()), ("confirming", BAR_STEPS));
        assert!(bar.message().starts_with("25% of this step, "), "{}", bar.message());
    }

    #[test]
    fn what_is_left_is_known_after_a_while() {
        let ten = Duration::from_secs(10);
        assert_eq!(time_left(ten, 0.01), None);
        assert_eq!(time_left(ten, 0.25), Some(Duration::from_secs(30)));
        assert_eq!(time_left(ten, 1.0), Some(Duration::ZERO));
    }

    #[test]
    fn an_estimate_is_called_one_and_no_work_has_zero_seconds_left() {
        let words = |done, left: Option<u64>| {
            let (suite, doing, left) = (Suite::Properties, String::new(), left.map(Duration::from_secs));
            let progress = RunProgress { suite, doing, cases: 0, planned: None, findings: 0, done, left };
            describe_time_left(&progress, Duration::from_secs(10))
        };
        assert_eq!([words(0.25, None), words(0.25, Some(7))], [", about 30 s left", ", 7 s left"]);
        assert_eq!([words(0.98, None), words(1.0, Some(0))], ["", ""]);
    }

    #[test]
    fn lines_are_repeated_until_the_work_ends() {
        let (working, ended) = mpsc::channel();
        let (mut working, mut lines) = (Some(working), 0);

        repeat_until(&ended, Duration::ZERO, |_| {
            lines += 1;
            working.take_if(|_| lines == 3);
        });

        assert_eq!(lines, 3);
    }
}
