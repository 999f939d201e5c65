//! Shows progress from a thread of its own, so that blocked output cannot keep a node switched off.

use std::sync::mpsc::{self, Sender};
use std::thread::JoinHandle;

use fencelab_common::terminal::harmless;
use fencelab_suites::RunProgress;

use crate::progress::SuiteProgressBar;

/// A message to the thread that prints.
enum PrintRequest {
    Line(String),
    Progress(RunProgress),
}

/// A handle to the thread that prints. Dropping it waits until everything is shown.
pub(super) struct BackgroundPrinter(Option<(Sender<PrintRequest>, JoinHandle<()>)>);

impl BackgroundPrinter {
    pub(super) fn start() -> Self {
        let (sender, messages) = mpsc::channel();
        let thread = std::thread::spawn(move || {
            let mut bar = SuiteProgressBar::new();
            for message in messages {
                match message {
                    PrintRequest::Line(line) => bar.print(&line),
                    PrintRequest::Progress(progress) => bar.show(&progress),
                }
            }
            bar.end();
        });
        Self(Some((sender, thread)))
    }

    pub(super) fn print(&self, words: &str) {
        self.send(PrintRequest::Line(harmless(words)));
    }

    pub(super) fn show(&self, progress: &RunProgress) {
        self.send(PrintRequest::Progress(progress.clone()));
    }

    fn send(&self, message: PrintRequest) {
        if let Some((sender, _)) = &self.0 {
            // The run goes on without output if the thread has ended.
            let _ = sender.send(message);
        }
    }
}

impl Drop for BackgroundPrinter {
    fn drop(&mut self) {
        if let Some((sender, thread)) = self.0.take() {
            drop(sender);
            let _ = thread.join();
        }
    }
}
