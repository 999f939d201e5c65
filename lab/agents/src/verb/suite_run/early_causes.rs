//! Names each cause while a long run is still going on.

use std::collections::BTreeSet;
use std::time::Duration;

use fencelab_common::terminal::harmless;
use fencelab_suites::Finding;
use fencelab_suites::model::cause_key::CauseKey;

use crate::report::agent_label;

/// A run that ends sooner has its result on the screen before anyone could use such a line.
const LONG_RUN: Duration = Duration::from_secs(2);

/// The causes that a run has met so far.
#[derive(Default)]
pub(super) struct EarlyCauses {
    keys: BTreeSet<Option<CauseKey>>,
    lines: BTreeSet<String>,
    waiting: Vec<String>,
}

impl EarlyCauses {
    pub(super) fn add(&mut self, finding: &Finding) {
        let place = match &finding.place {
            Some(at) => format!("{}:{}", at.file_name(), at.line),
            None => agent_label(&finding.agent).0,
        };
        let line = harmless(&format!("found in {place}: {}: {}", finding.grade(), finding.title()));
        if self.keys.insert(finding.cause_key.clone()) && self.lines.insert(line.clone()) {
            self.waiting.push(line);
        }
    }

    /// Returns the lines that are due after the run has gone on for this long.
    pub(super) fn take(&mut self, elapsed: Duration) -> Vec<String> {
        if elapsed < LONG_RUN { Vec::new() } else { std::mem::take(&mut self.waiting) }
    }
}

#[cfg(test)]
mod tests {
    use fencelab_suites::Action;

    use super::*;
    use crate::outcome::sample;

    #[test]
    fn each_cause_is_named_once_as_soon_as_the_run_is_long() {
        let at_line = |line, action| Finding {
            action,
            cause_key: Some(CauseKey { line: Some(line), ..CauseKey::default() }),
            ..sample::finding(4)
        };
        let mut causes = EarlyCauses::default();

        causes.add(&at_line(7, Action::Off));
        causes.add(&at_line(7, Action::Status));
        assert!(causes.take(Duration::ZERO).is_empty());
        assert_eq!(
            causes.take(LONG_RUN),
            [
                "found in fence_mine: unsafe: `off` reports a running node as off if the device reports a false state"
            ]
        );

        causes.add(&at_line(9, Action::Reboot));
        assert_eq!(causes.take(LONG_RUN).len(), 1);
    }
}
