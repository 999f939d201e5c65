//! Finds the errors that a node logs between its loss and its successful fencing. They show the failure for which
//! the node was fenced, and no fault of fencing.

use regex::regex;

use super::episode::Episode;
use super::fencing::{FencingStep, LogLine, StepKind};
use super::header::{self, Timestamp, is_same_node};
use super::history::{LogEvent, LogHistory};
use super::messages::Fact;
use super::trigger::LEAD_SECONDS;

/// The time for which the other nodes may not have noticed a loss, if corosync does not log its token timeout.
const UNNOTICED_SECONDS: i64 = 15;

/// The time from the loss of a node to its successful fencing, in seconds of the year.
pub(super) struct LostSpan<'a> {
    node: &'a str,
    first: i64,
    last: i64,
}

impl<'a> LostSpan<'a> {
    /// Returns the span of a fencing, if it has succeeded and the other nodes had lost its target.
    pub(super) fn of(episode: &Episode<'a>, history: &LogHistory) -> Option<Self> {
        let success =
            episode.success().filter(|_| !episode.is_unfencing && episode.first(Fact::Survived).is_none())?;
        let before = history.between(episode.start() - LEAD_SECONDS, episode.start());
        let of_others = || before.iter().filter(|event| !event.is_from(episode.target));

        let lost = of_others()
            .rfind(|event| event.fact == Fact::NodeLost && is_same_node(&event.text, episode.target));
        let lost = lost
            .or_else(|| episode.all(Fact::Scheduled).find(|event| event.text.contains("no longer part")))?;
        let token = of_others().rfind(|event| event.fact == Fact::TokenLost && event.second <= lost.second);
        let unnoticed = token.and_then(token_seconds).unwrap_or(0).max(UNNOTICED_SECONDS);

        let second = |event: &LogEvent| event.entry.timestamp.map(Timestamp::second_of_year);
        Some(Self {
            node: episode.target,
            first: second(token.unwrap_or(lost))? - unnoticed,
            last: second(success)?,
        })
    }

    /// Returns whether the lost node has written a line in this span.
    pub(super) fn has(&self, line: &str) -> bool {
        let is_in_time = |time: Timestamp| (self.first..=self.last).contains(&time.second_of_year());
        header::host(line).is_some_and(|host| is_same_node(host, self.node))
            && Timestamp::find(line).is_some_and(is_in_time)
    }

    /// Adds one step for these errors of the node to its timeline. Their secrets must be masked.
    pub(super) fn quote(&self, errors: &[LogLine], steps: &mut Vec<FencingStep>) {
        let second_of = |line: &LogLine| Timestamp::find(&line.text).map(Timestamp::second_of_year);
        let Some(first) = errors.iter().min_by_key(|line| second_of(line)) else { return };
        let words = header::after_host(&first.text).trim();
        let more =
            if errors.len() > 1 { format!(", and {} more errors", errors.len() - 1) } else { String::new() };

        let place = steps.partition_point(|step| second_of(&step.line) < second_of(first));
        let start = steps.iter().find_map(|step| Some(second_of(&step.line)? - step.seconds?));
        let seconds = second_of(first).zip(start).map(|(own, start)| own - start);
        let step = FencingStep {
            time: Timestamp::find(&first.text).map(|time| time.to_string()),
            seconds,
            node: Some(self.node.to_owned()),
            kind: StepKind::Trigger,
            text: format!("{} logs \"{words}\"{more}", self.node),
            repeated_until: None,
            line: first.clone(),
        };
        steps.insert(place, step);

        // The times count from the first step, which may now be this one.
        let shift = seconds.unwrap_or(0).min(0);
        steps.iter_mut().flat_map(|step| &mut step.seconds).for_each(|seconds| *seconds -= shift);
    }
}

fn token_seconds(event: &LogEvent) -> Option<i64> {
    let found = regex!(r"token timed out \((\d{1,9})ms\)").captures(&event.entry.line)?;
    Some(found[1].parse::<i64>().ok()? / 1000 + 1)
}
