//! Lets the pairs of a round start their streams together. Pairs that took turns would hide a narrow uplink that they share.

use std::sync::{Condvar, Mutex};
use std::time::Duration;

use fencelab_base::sync::lock;

/// The longest wait for a pair whose nodes hang. A dead link is given up sooner.
const WAIT_LIMIT: Duration = Duration::from_secs(10);

/// The position of a stream in a round: the numbers of its run, its transport and its sender.
pub(super) type StreamNumber = [usize; 3];

const FINISHED: StreamNumber = [usize::MAX; 3];

/// Knows the stream that each pair of a round is ready for.
pub(super) struct StartingLine {
    ready_for: Mutex<Vec<Option<StreamNumber>>>,
    changed: Condvar,
}

impl StartingLine {
    pub(super) fn new(pairs: usize) -> Self {
        Self { ready_for: Mutex::new(vec![None; pairs]), changed: Condvar::new() }
    }

    pub(super) fn lane(&self, pair: usize) -> Lane<'_> {
        Lane { line: self, pair }
    }
}

/// The place of one pair. Once it is dropped, nobody waits for that pair.
pub(super) struct Lane<'a> {
    line: &'a StartingLine,
    pair: usize,
}

impl Lane<'_> {
    /// Waits until each other pair is ready for this stream, or has skipped it.
    pub(super) fn wait_for_others(&self, stream: StreamNumber) {
        self.announce(stream);
        let is_any_behind = |all: &mut Vec<Option<StreamNumber>>| all.iter().any(|it| *it < Some(stream));
        drop(self.line.changed.wait_timeout_while(lock(&self.line.ready_for), WAIT_LIMIT, is_any_behind));
    }

    fn announce(&self, stream: StreamNumber) {
        lock(&self.line.ready_for)[self.pair] = Some(stream);
        self.line.changed.notify_all();
    }
}

impl Drop for Lane<'_> {
    fn drop(&mut self) {
        self.announce(FINISHED);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_pair_is_more_than_one_stream_ahead() {
        let (line, started) = (StartingLine::new(3), Mutex::new(Vec::new()));

        std::thread::scope(|scope| {
            // The last pair fails early.
            for (pair, runs) in [50, 50, 5].into_iter().enumerate() {
                let (lane, started) = (line.lane(pair), &started);
                scope.spawn(move || {
                    for run in 0..runs {
                        lane.wait_for_others([run, 0, 0]);
                        lock(started).push(run);
                    }
                });
            }
        });

        assert!(lock(&started).is_sorted() && lock(&started).len() == 105);
    }
}
