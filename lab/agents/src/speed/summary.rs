//! The conclusion of a measurement, and the notes on each row.

use fencelab_common::conclusion::{Answer, Conclusion};
use fencelab_common::wording::counted;
use fencelab_compare::speed::figures::ANSWER_TIME;
use fencelab_compare::speed::file::{BenchRow, SeriesClock, TimingFile, tightest};
use fencelab_compare::speed::verdict::{ROUNDS_MIN, SpeedVerdict};
use fencelab_suites::stopwatch::{Room, RoomLimit};

/// Pacemaker's default of `stonith-timeout`, in seconds.
const PACEMAKER_TIMEOUT_S: f64 = 60.0;

/// Answers what was asked: the comparison and the room, or else the longest time. The gravest answer is the headline.
pub(crate) fn conclusion(timings: &TimingFile, was_stopped: bool) -> Conclusion {
    conclude(timings, was_stopped, None)
}

/// Does the same for `bench agent`, where no replay judges the actions themselves.
pub(crate) fn bench_conclusion(timings: &TimingFile, was_stopped: bool) -> Conclusion {
    conclude(timings, was_stopped, false_successes(timings).or_else(|| unmeasured_rows(timings)))
}

/// A comparison judges only the change, so there a false success of both versions is accepted.
fn false_successes(timings: &TimingFile) -> Option<(Answer, String)> {
    let count = timings.rows.iter().filter(|row| row.series.has_lied()).count();
    let all = counted(timings.rows.len(), "action");
    (count > 0 && timings.verdict.is_none()).then(|| {
        (
            Answer::Failed,
            format!("Speed: UNSAFE in {count} of {all}. The agent reports success while the plug is on."),
        )
    })
}

fn unmeasured_rows(timings: &TimingFile) -> Option<(Answer, String)> {
    let is_open = |row: &&BenchRow| !row.series.is_complete() && row.verdict() != Some(SpeedVerdict::Worse);
    let (count, all) = (timings.rows.iter().filter(is_open).count(), timings.rows.len());
    (1..all).contains(&count).then(|| {
        (Answer::Undecided, format!("Speed: UNDECIDED. {count} of {all} actions could not be measured."))
    })
}

fn conclude(timings: &TimingFile, was_stopped: bool, failures: Option<(Answer, String)>) -> Conclusion {
    let mut parts =
        Vec::from_iter([comparison(timings), least_room(timings), open_room(timings)].into_iter().flatten());
    // A failure of the agent already says why nothing was measured.
    let has_failed = parts.iter().chain(&failures).any(|(answer, _)| *answer == Answer::Failed);
    let has_times = timings.rows.iter().any(|row| row.series.is_complete());
    if has_times && parts.is_empty() || !has_times && !has_failed {
        parts.push(longest_time(timings));
    }
    parts.extend(failures);
    if was_stopped {
        parts.push((Answer::Undecided, "Speed: UNDECIDED. The measurement was interrupted.".to_owned()));
    }

    parts.sort_by_key(|(answer, _)| *answer);
    let (answer, headline) = parts.remove(0);
    Conclusion::new(answer, headline).with_notes(parts.into_iter().map(|(_, text)| text))
}

/// Returns whether an agent has never reported success, so that it may lack a service which its sandbox blocks.
pub(crate) fn has_agent_that_always_fails(timings: &TimingFile) -> bool {
    let all = || timings.rows.iter().map(|row| &row.series);
    let has_succeeded =
        |agent: &str| all().any(|it| it.agent == agent && (!it.laps.is_empty() || it.was_never_off));
    all().any(|series| !has_succeeded(&series.agent))
}

fn longest_time(timings: &TimingFile) -> (Answer, String) {
    let complete = timings.rows.iter().filter(|row| row.series.is_complete());
    let times = complete.filter_map(|row| Some((row, row.series.median(&ANSWER_TIME)?)));
    let sentence = match times.max_by(|left, right| left.1.total_cmp(&right.1)) {
        None => return (Answer::Undecided, "Speed: UNDECIDED. Nothing could be measured.".to_owned()),
        Some((row, said)) if timings.rows.len() == 1 => format!("Speed: {} takes {said:.2} s.", row.title()),
        Some((row, said)) => format!("Speed: the slowest is {}, which takes {said:.2} s.", row.title()),
    };
    (Answer::Passed, sentence)
}

fn comparison(timings: &TimingFile) -> Option<(Answer, String)> {
    let verdict = timings.verdict?;
    let all = counted(timings.rows.len(), "action");
    let unsafe_rows = timings.rows.iter().filter(|row| row.has_become_unsafe()).count();
    if unsafe_rows > 0 {
        let what = "The agent no longer waits until the plug is off.";
        return Some((Answer::Failed, format!("Speed: UNSAFE in {unsafe_rows} of {all}. {what}")));
    }

    let answer = match verdict {
        SpeedVerdict::Worse => Answer::Failed,
        SpeedVerdict::Undecided | SpeedVerdict::NotCompared => Answer::Undecided,
        SpeedVerdict::Better | SpeedVerdict::Same => Answer::Passed,
    };
    let count = timings.rows.iter().filter(|row| row.verdict() == Some(verdict)).count();
    Some((answer, format!("Speed: {} in {count} of {all}.", verdict.label().to_uppercase())))
}

fn least_room(timings: &TimingFile) -> Option<(Answer, String)> {
    let rooms = timings.rows.iter().filter_map(|row| Some((row, tightest(row.room.as_ref()?))));
    let (row, room) = rooms.min_by(|left, right| left.1.factor.total_cmp(&right.1.factor))?;
    let title = row.title();
    if row.has_no_room() {
        return Some((
            Answer::Failed,
            format!("Room: NONE. {title} fails on the device at its normal speed."),
        ));
    }

    let factor = factor(room);
    Some((
        Answer::Passed,
        format!("Room: the device may take {factor} times as long. Beyond that, {title} fails."),
    ))
}

fn open_room(timings: &TimingFile) -> Option<(Answer, String)> {
    let open = timings.rows.iter().filter(|row| row.room_undecided.is_some()).count();
    (open > 0).then(|| (Answer::Undecided, format!("Room: UNDECIDED for {}.", counted(open, "action"))))
}

/// Rounds down, so that no room is promised that was not seen.
fn factor(room: &Room) -> f64 {
    let scale = match room.factor {
        ..2.0 => 100.0,
        ..20.0 => 10.0,
        _ => 1.0,
    };
    (room.factor * scale).floor() / scale
}

fn describe_room(room: &Room) -> String {
    let limit = match &room.limit {
        RoomLimit::Pacemaker(seconds) => format!("Pacemaker's timeout of {seconds} s ends first"),
        RoomLimit::Options(options) => {
            let names = options
                .iter()
                .map(|(name, value)| value.map_or(name.clone(), |value| format!("{name}={value}")));
            let verb = if options.len() == 1 { "ends" } else { "end" };
            format!("{} {verb} first", Vec::from_iter(names).join(" and "))
        }
        RoomLimit::FalseSuccess => "beyond that, the agent reports success while the plug is on".to_owned(),
        RoomLimit::Failure(how) => format!("beyond that, the agent fails even with longer timeouts ({how})"),
    };
    format!(
        "works on a device up to {} times as slow, and then takes {:.1} s; {limit}",
        factor(room),
        room.said
    )
}

/// Returns the notes of all rows as lines, with those of the worst rows first.
pub(super) fn note_lines(timings: &TimingFile) -> Vec<String> {
    let mut rows = Vec::from_iter(&timings.rows);
    rows.sort_by_key(|row| row.verdict());

    let mut lines = Vec::new();
    for row in rows {
        let title = if timings.has_one_action() {
            format!("{} on {}", row.series.name(), row.device)
        } else {
            row.title()
        };
        lines.extend(notes(row).into_iter().map(|(label, note)| format!("{label}: {title}: {note}")));
    }
    if timings.rows.iter().any(|row| row.is_hidden_by_noise() && row.series.ungoverned.is_none()) {
        lines.push("To get a clear result, measure both versions with --virtual-time.".to_owned());
    }
    if timings.rows.iter().any(|row| {
        row.is_hidden_by_noise() && row.series.ungoverned.is_some() && row.series.laps.len() < ROUNDS_MIN
    }) {
        lines.push(
            "The counts have not grown. To compare the times, run both versions with --against.".to_owned(),
        );
    }
    lines
}

pub(super) fn notes(row: &BenchRow) -> Vec<(&'static str, String)> {
    let mut notes = Vec::new();
    match (&row.comparison, &row.series.failure) {
        (_, Some(why)) if row.verdict() != Some(SpeedVerdict::Worse) => {
            notes.push(("not measured", why.clone()))
        }
        (Some(_), _) if row.has_become_unsafe() => notes.push(("unsafe", row.lie())),
        (Some(result), _) => {
            notes.extend(result.reasons.iter().map(|reason| (result.verdict.label(), reason.clone())))
        }
        (None, _) => {}
    }

    if let Some(room) = &row.room {
        notes.push(("room", describe_room(room)));
        notes.extend(room.under_pacemaker.iter().map(|room| ("room under Pacemaker", describe_room(room))));
    }
    notes.extend(row.room_undecided.clone().map(|why| ("room undecided", why)));

    if let Some(why) =
        [&row.series].into_iter().chain(&row.against).find_map(|series| series.ungoverned.as_ref())
    {
        notes.push(("real time", format!("{why}, so load on this machine can affect these figures")));
    }
    if row.series.clock == SeriesClock::Virtual
        && !row.series.is_user_command
        && row.series.laps.iter().any(|run| run.programs.is_none())
    {
        notes.push((
            "warning",
            "the programs that the agent starts could not be counted, because that needs ptrace(2)"
                .to_owned(),
        ));
    }
    if let Some((_, slowest)) = row.series.range(&ANSWER_TIME)
        && slowest > PACEMAKER_TIMEOUT_S
    {
        let words = format!(
            "the action takes {slowest:.1} s, but Pacemaker gives up \
             after {PACEMAKER_TIMEOUT_S} s by default"
        );
        notes.push(("warning", words));
    }
    if row.series.has_lied() && !row.series.was_never_off && !row.has_begun_to_lie() {
        notes.push(("warning", row.lie()));
    }
    notes
}

/// Says how the figures of the table are to be read.
pub(super) fn legend(timings: &TimingFile) -> String {
    let measured = Vec::from_iter(timings.rows.iter().filter(|row| !row.series.laps.is_empty()));
    let clock = match measured.iter().filter(|row| row.series.clock == SeriesClock::Real).count() {
        0 => "in virtual time",
        real if real == measured.len() => "as medians in real time",
        _ => "in virtual time unless a note or the baseline says otherwise",
    };
    format!("Times are seconds from the start of the agent, {clock}.")
}

#[cfg(test)]
mod tests {
    use fencelab_compare::speed::file::RunSeries;
    use fencelab_suites::stopwatch::RunTiming;

    use super::*;

    fn notes_after(said: f64) -> Vec<(&'static str, String)> {
        let laps = vec![RunTiming {
            said,
            truly_off: Some(32.4),
            honest: Some(said >= 32.4),
            ..RunTiming::default()
        }];
        notes(&BenchRow { series: RunSeries { laps, ..RunSeries::default() }, ..BenchRow::default() })
    }

    #[test]
    fn a_run_beyond_the_limit_of_pacemaker_gets_a_warning() {
        assert_eq!(
            notes_after(74.7)[0].1,
            "the action takes 74.7 s, but Pacemaker gives up after 60 s by default"
        );
        assert_eq!(notes_after(59.0), []);
    }

    #[test]
    fn a_bench_fails_for_a_false_success_and_is_undecided_for_an_unmeasured_action() {
        let row = |honest| {
            let laps = vec![RunTiming { honest: Some(honest), ..RunTiming::default() }];
            BenchRow { series: RunSeries { laps, ..RunSeries::default() }, ..BenchRow::default() }
        };
        let failure = Some("exit 1".to_owned());
        let unmeasured =
            BenchRow { series: RunSeries { failure, ..RunSeries::default() }, ..BenchRow::default() };
        let answer = |other| {
            let mut timings: TimingFile =
                serde_json::from_str(r#"{"format":"","action":"off","rows":[]}"#).unwrap();
            timings.rows = vec![row(true), other];
            bench_conclusion(&timings, false).answer
        };

        assert_eq!(
            [row(true), row(false), unmeasured].map(answer),
            [Answer::Passed, Answer::Failed, Answer::Undecided]
        );
    }

    #[test]
    fn a_false_success_gets_neither_advice_about_the_sandbox_nor_a_second_verdict() {
        let series =
            RunSeries { failure: Some("never off".to_owned()), was_never_off: true, ..RunSeries::default() };
        let mut timings = TimingFile::new(vec![BenchRow { series, ..BenchRow::default() }]);

        let conclusion = bench_conclusion(&timings, false);
        assert_eq!((conclusion.answer, conclusion.notes), (Answer::Failed, Vec::new()));
        assert!(!has_agent_that_always_fails(&timings));

        timings.rows[0].series.was_never_off = false;
        assert!(has_agent_that_always_fails(&timings));
    }

    #[test]
    fn a_success_before_the_plug_is_off_gets_a_warning() {
        assert_eq!(notes_after(30.0)[0].1, "it reports success before the plug is off");
    }
}
