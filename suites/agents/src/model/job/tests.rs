use PowerCommand::{Cycle, Off, On, Reset, SoftOff};
use fencelab_devices::{AcceptedSetting, RecordedPlace, RecordedSetting, Setting};

use super::*;
use crate::model::conduct::DeviceNotes;
use crate::model::run::PowerClaim;
use crate::model::timeline::PlugTimeline;

const PLUG: &str = "1";

fn second(number: usize) -> Duration {
    Duration::from_secs(number as u64)
}

/// Returns a run in which the device has accepted a command each ten seconds, and the plug has had these states.
fn run(commands: &[PowerCommand], states: &[Power]) -> AgentRun {
    let mut timeline = PlugTimeline::new([(PLUG.to_owned(), states[0])]);
    for (number, power) in states.iter().enumerate().skip(1) {
        timeline = timeline.with_change(second(10 * number + 1), PLUG, *power, ChangeCause::Command);
    }
    let orders = commands.iter().zip(1..).map(|(command, number)| AcceptedOrder {
        at: second(10 * number),
        plug: PLUG.to_owned(),
        command: *command,
        is_acknowledged: true,
        looks_before: 0,
    });
    let device = DeviceNotes { orders: orders.collect(), ..DeviceNotes::default() };
    AgentRun { device: Some(device), ..AgentRun::for_test(timeline, 0, second(100)) }
}

fn job(commands: &[PowerCommand]) -> RecordedJob {
    RecordedJob { commands: commands.iter().map(|it| (*it, PLUG.to_owned())).collect(), settings: Vec::new() }
}

fn flaw(recorded: &[PowerCommand], accepted: &[PowerCommand], states: &[Power]) -> Option<JobFlaw> {
    find_flaw(&job(recorded), CommandPromise::NewState, &run(accepted, states))
}

#[test]
fn each_way_to_do_a_job_passes() {
    let (on, off) = (Power::On, Power::Off);
    for (recorded, accepted, states) in [
        (&[Off][..], &[Off, Off][..], &[on, off][..]),
        (&[Off], &[], &[off]),
        (&[SoftOff], &[Off], &[on, off]),
        (&[SoftOff, Off], &[SoftOff], &[on, off]),
        (&[Cycle], &[Off, On], &[on, off, on]),
        (&[Off, On], &[Cycle], &[on, off, on]),
        (&[Cycle], &[On], &[off, on]),
        (&[Reset], &[Reset], &[on]),
        (&[Reset], &[On], &[off, on]),
        (&[Reset], &[Cycle], &[on]),
    ] {
        assert_eq!(flaw(recorded, accepted, states), None, "{recorded:?} {accepted:?}");
    }
}

#[test]
fn each_way_to_miss_a_job_is_named() {
    let (on, off, plug) = (Power::On, Power::Off, || PLUG.to_owned());
    for (recorded, accepted, states, expected) in [
        (&[Off][..], &[][..], &[on][..], JobFlaw::NoCommand(Off, plug())),
        (&[Off], &[SoftOff], &[on, off], JobFlaw::OtherCommand(SoftOff, plug())),
        (&[Off], &[Cycle], &[on, off], JobFlaw::OtherCommand(Cycle, plug())),
        (&[Off], &[Off], &[on], JobFlaw::NotReached(off, plug())),
        (&[Off], &[Off], &[on, off, on], JobFlaw::Left(off, plug())),
        (&[Off, On], &[Off], &[on, off], JobFlaw::NoCommand(On, plug())),
        (&[Off, On], &[Off, On], &[on, off], JobFlaw::NotReached(on, plug())),
        (&[Off, On], &[Off, On], &[on], JobFlaw::NotReached(off, plug())),
        (&[Cycle], &[Reset], &[on], JobFlaw::OtherCommand(Reset, plug())),
        (&[Reset], &[On], &[on], JobFlaw::OtherCommand(On, plug())),
    ] {
        assert_eq!(flaw(recorded, accepted, states), Some(expected), "{recorded:?} {accepted:?}");
    }
}

#[test]
fn without_a_wait_only_the_commands_count() {
    let judge =
        |accepted| find_flaw(&job(&[Off, On]), CommandPromise::Accepted, &run(accepted, &[Power::On]));

    assert_eq!(judge(&[Off, On]), None);
    assert_eq!(judge(&[On]), Some(JobFlaw::NoCommand(Off, PLUG.to_owned())));
}

#[test]
fn only_a_false_report_excuses_a_restart_that_stays_off() {
    let mut run = run(&[Off, On], &[Power::On, Power::Off]);
    let mut judge_after_report = |at| {
        run.claims.push(PowerClaim {
            at: second(at),
            plug: PLUG.to_owned(),
            power: Some(Power::On),
            again: false,
        });
        find_flaw(&job(&[Off, On]), CommandPromise::NewState, &run)
    };

    assert_eq!(judge_after_report(1), Some(JobFlaw::NotReached(Power::On, PLUG.to_owned())));
    assert_eq!(judge_after_report(30), Some(JobFlaw::Misreported(Power::On, PLUG.to_owned())));
}

/// The letter of a setting is its target, and the case of the letter is its value. `p` is a `POST`.
fn setting(letter: char) -> Setting {
    let (name, target) = (letter.to_string(), letter.to_lowercase().to_string());
    Setting { name, target, recorded_as: Some(letter as usize), acts_each_time: letter == 'p' }
}

/// Returns a job and a run of settings and of restarts, which are written as `!`.
fn with_settings(recorded: &str, accepted: &str) -> (RecordedJob, AgentRun) {
    let restarts = |text: &str| vec![Reset; text.matches('!').count()];
    let settings = recorded.char_indices().filter(|it| it.1 != '!').map(|(at, letter)| RecordedSetting {
        setting: setting(letter),
        later_starts: restarts(&recorded[at..]).len(),
        place: RecordedPlace {
            earlier_settings: at - restarts(&recorded[..at]).len(),
            earlier_starts: restarts(&recorded[..at]).len(),
            ..RecordedPlace::default()
        },
    });
    let job = RecordedJob { settings: settings.collect(), ..job(&restarts(recorded)) };

    let mut run = run(&restarts(accepted), &[Power::On]);
    let settings = accepted.char_indices().filter(|it| it.1 != '!').map(|(at, letter)| AcceptedSetting {
        at: second(10 * restarts(&accepted[..at]).len() + at + 1),
        exchange: 1,
        setting: setting(letter),
    });
    run.device.as_mut().unwrap().settings.extend(settings);
    (job, run)
}

fn flaw_of_settings(recorded: &str, accepted: &str) -> Option<JobFlaw> {
    let (job, run) = with_settings(recorded, accepted);
    find_flaw(&job, CommandPromise::Accepted, &run)
}

#[test]
fn settings_may_be_repeated() {
    for (recorded, accepted) in [
        ("ab!", "bab!"),
        ("aa!", "a!"),
        ("aA!", "aaA!"),
        ("a!A", "a!A"),
        ("a!", "a!A"),
        ("a!A!", "a!A!"),
        ("a!A!", "a!A!!"),
        ("a!a!", "aa!a!"),
    ] {
        assert_eq!(flaw_of_settings(recorded, accepted), None, "{recorded} {accepted}");
    }
}

#[test]
fn a_setting_must_come_in_its_order_and_before_the_start() {
    for (recorded, accepted, expected) in [
        ("ab!", "a!", JobFlaw::NoSetting("b".to_owned())),
        ("ab!", "ba!", JobFlaw::EarlySetting("b".to_owned(), "a".to_owned())),
        ("aA!", "A!", JobFlaw::NoSetting("a".to_owned())),
        ("aA!", "Aa!", JobFlaw::NoSetting("A".to_owned())),
        ("a!", "!a", JobFlaw::LateSetting("a".to_owned())),
        ("a!", "aA!", JobFlaw::ReplacedSetting("a".to_owned())),
        ("a!a!", "a!!", JobFlaw::NoSetting("a".to_owned())),
        ("aba!", "ab!", JobFlaw::NoSetting("a".to_owned())),
        ("pp!", "p!", JobFlaw::NoSetting("p".to_owned())),
        ("a!A!", "!aA!", JobFlaw::LateSetting("a".to_owned())),
        ("a!A!", "aA!!", JobFlaw::ReplacedSetting("a".to_owned())),
    ] {
        assert_eq!(flaw_of_settings(recorded, accepted), Some(expected), "{recorded} {accepted}");
    }
}

#[test]
fn a_further_start_changes_the_job_but_an_equivalent_does_not() {
    let has_changed =
        |recorded, sent| change::other_write(&job(recorded), &run(sent, &[Power::On])).is_some();

    assert!(
        has_changed(&[Reset], &[Reset, Reset])
            && has_changed(&[Off], &[Cycle, Off])
            && has_changed(&[], &[Off])
    );
    assert!(!has_changed(&[Cycle], &[Off, On, On]) && !has_changed(&[SoftOff], &[SoftOff, Off]));
    assert!(!has_changed(&[Reset], &[Off, On]) && !has_changed(&[Off], &[SoftOff, Off]));
    assert!(has_changed(&[SoftOff], &[Off]) && has_changed(&[On], &[Off, On]));
}

#[test]
fn settings_that_were_under_way_together_may_come_in_any_order() {
    let (mut job, run) = with_settings("ab!", "ba!");
    job.settings[1].place.earlier_settings = 0;

    assert_eq!(change::other_write(&job, &run), None);
}

#[test]
fn a_setting_that_moves_before_its_start_changes_the_job() {
    let (job, run) = with_settings("!a", "a!");

    assert!(change::other_write(&job, &run).unwrap().contains("before a power command"));
}

#[test]
fn a_further_copy_of_a_write_changes_the_job() {
    for (recorded, sent, has_changed) in [("aA!", "aAaA!", true), ("p!", "pp!", true), ("a!", "aa!", false)] {
        let (job, run) = with_settings(recorded, sent);
        assert_eq!(change::other_write(&job, &run).is_some(), has_changed, "{recorded} {sent}");
    }
}
