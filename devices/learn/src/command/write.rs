//! Writes a learnt program as a `device.toml`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fencelab_devices::{Power, PowerCommand};
use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_wire::command::{CommandAnswer, is_password_variable};
use toml_edit::Table;

use super::find::{CallFindings, CallKey, CallList, CallStep, PLUG_MARK};
use crate::description::{self, Description};
use crate::device::{LearnOptions, NamedTranscript, StateWords};
use crate::dialogue::listing::StateCell;
use crate::error::LearnError;
use crate::escape::literal;
use crate::follow::DelayBounds;
use crate::http::for_plug;
use crate::note::{Certainty, LearnNote};
use crate::places;
use crate::timing;
use crate::values::{TableEdits, in_braces, number_or_template, pairs, pattern, rows, table};

/// A program that ends sooner has only started, and has not waited for its device.
const SHORTEST_DELAY: Duration = Duration::from_millis(250);

/// What stands for the state in an answer.
const STATE_MARK: &str = "\u{f8fe}";

/// The programs of a device, each with the places of its login.
pub(super) struct ProgramLogins<'a>(BTreeMap<&'a str, BTreeMap<&'static str, String>>);

impl<'a> ProgramLogins<'a> {
    pub(super) fn new(steps: impl Iterator<Item = &'a CallStep>) -> Self {
        let mut programs: BTreeMap<_, BTreeMap<_, _>> = BTreeMap::new();
        for step in steps {
            programs.entry(step.recorded.call.program.as_str()).or_default().extend(login(step));
        }
        Self(programs)
    }

    /// Returns the entries of the key `programs`.
    fn tables(&self) -> impl Iterator<Item = Table> {
        self.0.iter().map(|(name, login)| {
            pairs(
                [("name", *name)]
                    .into_iter()
                    .chain(login.iter().map(|(key, source)| (*key, source.as_str()))),
            )
        })
    }

    /// Returns the keys that say which calls an entry answers.
    fn call_keys(&self, key: &CallKey, step: &CallStep) -> Table {
        let input = key.input.strip_suffix('\n').unwrap_or(&key.input).split(PLACEHOLDER).map(regex::escape);
        let needs_login = self.0.get(step.recorded.call.program.as_str()).is_some_and(|it| !it.is_empty());
        table! {
            "match" => pattern(&key.pattern),
            "input" => (!key.input.is_empty()).then(|| pattern(&Vec::from_iter(input).join(".+"))),
            "open" => (needs_login && login(step).is_empty()).then_some(true),
        }
    }
}

pub(super) fn write<'a>(
    found: &CallFindings,
    transcripts: &'a [NamedTranscript],
    options: &LearnOptions,
    notes: &mut Vec<LearnNote>,
) -> Result<Description<'a>, LearnError> {
    let mut plant = table! { "plugs" => description::plugs(plugs(found, &options.plugs, notes)?) };
    for (power, order) in [(Power::Off, PowerCommand::Off), (Power::On, PowerCommand::On)] {
        if found.orders.values().any(|(known, _)| *known == order) {
            let delay = delay(found, order, power);
            timing::add_delay(&mut plant, &power.to_string(), timing::switching(power), &delay);
            notes.push(timing::note(timing::switching(power), &delay));
        } else {
            let words =
                format!("no command for power {power} was found, so the draft cannot switch a plug {power}");
            notes.push(LearnNote::new(Certainty::Unknown, "orders", words));
        }
    }

    let programs = ProgramLogins::new(steps(found));
    let state_words = options.state_words.as_ref();
    let [on, off] = state_words.map_or(["on", "off"], |words| [&words.on, &words.off]);
    let mut words = table! { "on" => on, "off" => off };
    for turning in transitional(found).map(|(power, _)| format!("turning-{power}")) {
        words.set(&turning, &turning);
    }

    let mut calls: BTreeMap<&CallKey, Vec<&CallStep>> = BTreeMap::new();
    for step in steps(found) {
        calls.entry(&step.key).or_default().push(step);
    }
    let mut calls = Vec::from_iter(calls);
    // A pattern for any plug would also match a call that has another word in its place.
    calls.sort_by_key(|(key, _)| (key.names_plug(), key.input.is_empty()));
    let calls = calls.iter().map(|(key, steps)| call(found, key, steps, &programs, state_words, notes));
    let face = table! { "programs" => rows(programs.tables()), "words" => in_braces(words), "call" => Vec::from_iter(calls) };
    notes.push(LearnNote::new(
        Certainty::Unknown,
        "errors",
        "the draft's error messages and their exit codes are made up, so \
         they differ from those of the real program",
    ));
    let device = description::device(transcripts, options, None);
    Ok(Description { transcripts, device, plant, face: ("command", face) })
}

fn steps(found: &CallFindings) -> impl Iterator<Item = &CallStep> {
    found.runs.iter().flat_map(|run| &run.steps)
}

/// Returns whether all readings and orders name their plug.
fn names_plugs(found: &CallFindings) -> bool {
    steps(found)
        .filter(|step| step.shows.is_some() || found.orders.contains_key(&step.key))
        .all(|step| step.key.names_plug())
}

/// Returns the plugs, each with the first power that it has shown.
fn plugs(
    found: &CallFindings,
    given: &[String],
    notes: &mut Vec<LearnNote>,
) -> Result<BTreeMap<String, Power>, LearnError> {
    let is_about_power = |step: &&CallStep| step.shows.is_some() || found.orders.contains_key(&step.key);
    let mut plugs = BTreeMap::new();
    for run in found.runs.iter().filter(|run| run.steps.iter().any(|step| is_about_power(&step))) {
        if run.act.plug.is_some() || !run.act.is_reading {
            plugs
                .entry(run.plug().to_owned())
                .or_insert(run.steps.iter().find_map(|step| step.shows).unwrap_or(Power::On));
        }
    }
    let lists: Vec<CallList> = steps(found).filter_map(|step| found.list_in(step)).collect();
    match steps(found).filter(is_about_power).find(|step| !step.key.names_plug()) {
        Some(step) if plugs.len() > 1 => {
            let why =
                format!("`{}` does not name its plug, so only one plug can be learned", step.recorded.call);
            let plug = plugs.keys().next_back().cloned().unwrap_or_default();
            return Err(LearnError::NoStatus { plug, why });
        }
        // The calls do not name the only plug, so the draft can have no others.
        Some(_) => {}
        None if given.is_empty() && lists.is_empty() => {
            let words = "the recordings do not show whether there are more plugs; record a command \
                 that lists them, or name them with `learn --plugs`";
            notes.push(LearnNote::new(Certainty::Unknown, "plugs", words));
        }
        // The calls name their plug, so they also hold for the plugs in lists and for those of the user.
        None => {
            let cells = lists.iter().filter_map(|list| list.states.as_ref()).flat_map(|(cells, _)| cells);
            let names = given.iter().chain(lists.iter().flat_map(|list| &list.plugs));
            for (plug, power) in
                cells.map(|cell| (&cell.plug, cell.power)).chain(names.map(|plug| (plug, Power::On)))
            {
                plugs.entry(plug.clone()).or_insert(power);
            }
        }
    }
    LearnError::limit(plugs.len())?;
    Ok(plugs)
}

/// Returns the bounds on the time from an order to its result.
fn delay(found: &CallFindings, order: PowerCommand, power: Power) -> DelayBounds {
    let mut delay = DelayBounds::default();
    for (order_step, reading) in found.waits(order, power) {
        let elapsed = reading.recorded.at.saturating_sub(order_step.recorded.at);
        delay.add_reading(elapsed, &reading.place, reading.shows == Some(power));
    }
    delay
}

/// Returns the first reading of a plug that is switching to each power, if it shows neither power.
fn transitional(found: &CallFindings) -> impl Iterator<Item = (Power, &CallStep)> {
    [(Power::Off, PowerCommand::Off), (Power::On, PowerCommand::On)].into_iter().filter_map(
        |(power, order)| {
            let (_, reading) =
                found.waits(order, power).into_iter().find(|(_, reading)| reading.shows.is_none())?;
            Some((power, reading))
        },
    )
}

/// Returns where a call has its user and its password, as pairs such as `("user", "-U")` for an option and
/// `("password", "$IPMI_PASSWORD")` for an environment variable.
fn login(step: &CallStep) -> Vec<(&'static str, String)> {
    let call = &step.recorded.call;
    // Finds the option of `--name=VALUE` or of `--name VALUE`.
    let option_of = |value: &str| {
        let joined = call.arguments.iter().find_map(|word| word.strip_suffix(value)?.strip_suffix('='));
        let before = || call.arguments.windows(2).find(|pair| pair[1] == value).map(|pair| pair[0].as_str());
        joined.or_else(before).filter(|option| option.starts_with('-')).map(str::to_owned)
    };
    let find_variable = |fits: &dyn Fn(&str, &str) -> bool| {
        call.variables.iter().find(|(name, value)| fits(name, value)).map(|(name, _)| format!("${name}"))
    };
    let user = step
        .recorded
        .site("user")
        .and_then(|user| option_of(user).or_else(|| find_variable(&|_, value| value == user)));
    // A short option may have its value attached, as in `-pVALUE`.
    let joined = call.arguments.iter().filter_map(|word| word.strip_suffix(PLACEHOLDER));
    let short_option =
        || joined.clone().find(|option| option.len() == 2 && option.starts_with('-')).map(str::to_owned);
    // A masked value without a user may be a token, which the agent of a test gets from its own options.
    let is_password = |option: &String| {
        user.is_some()
            || option.eq_ignore_ascii_case("-p")
            || is_password_variable(option.trim_start_matches('-'))
    };
    let option = option_of(PLACEHOLDER).or_else(short_option).filter(is_password);
    let password = option.or_else(|| find_variable(&|name, _| is_password_variable(name)));
    [("user", user), ("password", password)]
        .into_iter()
        .filter_map(|(key, source)| Some((key, source?)))
        .collect()
}

/// Returns the table of one call, which these steps have made.
fn call(
    found: &CallFindings,
    key: &CallKey,
    steps: &[&CallStep],
    programs: &ProgramLogins<'_>,
    state_words: Option<&StateWords>,
    notes: &mut Vec<LearnNote>,
) -> Table {
    // An answer that has the name of its plug marked holds for the other plugs, too.
    let sample = |power| {
        steps
            .iter()
            .filter(|step| step.shows == power)
            .max_by_key(|step| step.answer.stdout.contains(PLUG_MARK))
    };
    let states = sample(Some(Power::On)).zip(sample(Some(Power::Off)));
    let typical_step = states.map(|(on, _)| on).or(sample(None)).unwrap_or(&steps[0]);
    let call = &typical_step.recorded.call;
    let mut table = programs.call_keys(key, typical_step);

    // Say whether the call is an order or a status.
    if let Some((order, rivals)) = found.orders.get(key) {
        table.set("orders", *order);
        let doubt = if rivals.is_empty() {
            ""
        } else {
            ", but another call before the power changed could also be that command"
        };
        let certainty = if rivals.is_empty() { Certainty::Certain } else { Certainty::Likely };
        let note =
            LearnNote::new(certainty, "orders", format!("`{call}` is the power command `{order}`{doubt}"));
        notes.push(note.with_evidence([&typical_step.place].into_iter().chain(rivals)));
    }
    let [on, off] = states.map_or([typical_step; 2], |(on, off)| [on, off]);
    if states.is_some() {
        let note = LearnNote::new(
            Certainty::Likely,
            "status",
            format!("the answer to `{call}` changes with the power state"),
        );
        notes.push(note.with_evidence([&on.place, &off.place]));
    } else if steps.iter().map(|step| step.words()).collect::<BTreeSet<_>>().len() > 1 {
        let words = format!(
            "the answer to `{call}` varies for an unknown reason, so the \
             draft always gives the last recorded answer"
        );
        notes.push(LearnNote::new(Certainty::Unknown, "status", words).with_evidence([&typical_step.place]));
    }
    let turning: Vec<(Power, &CallStep)> = transitional(found).filter(|(_, step)| step.key == *key).collect();
    for (power, step) in &turning {
        let state = step.answer.stdout.replace(PLUG_MARK, "PLUG");
        notes.push(timing::state_note(state.trim(), *power, &step.place));
    }

    // Write the answer. A list of plugs shows the present state of each.
    let list = match found.list_in(typical_step).and_then(|list| list.states) {
        Some((cells, words)) if states.is_none() && names_plugs(found) => {
            Some(list_template(&typical_step.answer.stdout, &cells, &words))
        }
        _ => None,
    };
    let marked = state_words.and_then(|words| mark_state(&on.answer, &off.answer, words));
    let answers = marked.as_ref().map_or([&on.answer, &off.answer], |it| it.each_ref());
    table.extend(answer_keys(answers, &turning, list));
    let run_time = steps
        .iter()
        .filter_map(|step| {
            step.recorded.answer.as_ref().map(|(ended, _)| ended.saturating_sub(step.recorded.at))
        })
        .min();
    let run_time = run_time.filter(|time| *time >= SHORTEST_DELAY);
    table.set("delay", run_time.map(|time| format!("{}ms", time.as_millis())));
    table.set("source", &typical_step.place);
    table
}

/// Returns the answers for on and off with [`STATE_MARK`] at the place where they differ by these words.
fn mark_state(on: &CommandAnswer, off: &CommandAnswer, words: &StateWords) -> Option<[CommandAnswer; 2]> {
    let place = places::find(&on.stdout, &off.stdout).into_iter().find(|place| {
        on.stdout[place.on.clone()] == words.on && off.stdout[place.off.clone()] == words.off
    })?;

    let [mut on, mut off] = [on, off].map(CommandAnswer::clone);
    on.stdout.replace_range(place.on, STATE_MARK);
    off.stdout.replace_range(place.off, STATE_MARK);
    Some([on, off])
}

/// Returns the keys `say`, `stderr` and `exit` of a call. `turning` has the answers while the plug is
/// switching, and `list` replaces the standard output.
///
/// A key whose value depends on the state of the plug becomes a template of the form below, shown without its
/// whitespace control. In any other state, the program prints nothing and exits with 255. If the place of the state is
/// known, it shows that state there instead.
///
/// ```text
/// {% if plug.power == 'on' %}ON{% elif plug.power == 'off' %}OFF{% else %}NEITHER{% endif %}
/// ```
fn answer_keys(
    [on, off]: [&CommandAnswer; 2],
    turning: &[(Power, &CallStep)],
    list: Option<String>,
) -> Table {
    let choose = |part: fn(&CommandAnswer) -> String, neither: &str| {
        let with_state =
            |text: &str| Vec::from_iter(text.split(STATE_MARK).map(literal)).join("{{ plug.shows }}");
        let template =
            |answer| Vec::from_iter(part(answer).split(PLUG_MARK).map(with_state)).join("{{ plug.id }}");
        let neither = if on.stdout.contains(STATE_MARK) { template(on) } else { neither.to_owned() };
        let mut cases: Vec<(String, String)> = turning
            .iter()
            .map(|(power, step)| (format!("shows == 'turning-{power}'"), template(&step.answer)))
            .collect();
        cases.extend([
            ("power == 'on'".to_owned(), template(on)),
            ("power == 'off'".to_owned(), template(off)),
        ]);
        let (_, first_text) = &cases[0];
        if cases.iter().all(|(_, text)| text == first_text) {
            return template(on);
        }
        let mut choice = String::new();
        for (index, (case, text)) in cases.iter().enumerate() {
            let start = if index == 0 { "{% if" } else { "{%+ elif" };
            choice += &format!("{start} plug.{case} +%}}{text}");
        }
        format!("{choice}{{%+ else %}}{neither}{{% endif %}}")
    };
    let say = list.unwrap_or_else(|| choose(|answer| answer.stdout.clone(), ""));
    let stderr = choose(|answer| answer.stderr.clone(), "");
    let exit = choose(|answer| answer.exit.to_string(), "255");
    table! {
        "say" => (!say.is_empty()).then_some(say),
        "stderr" => (!stderr.is_empty()).then_some(stderr),
        "exit" => (exit != "0").then(|| number_or_template(&exit)),
    }
}

/// Returns the template of a list that shows the states of these plugs.
fn list_template(text: &str, cells: &[StateCell], [on, off]: &[String; 2]) -> String {
    let state = format!("{{{{ '{on}' if p.power == 'on' else '{off}' }}}}");
    let mut template = String::new();
    let mut copied_to = 0;
    for cell in cells {
        template += &(literal(&text[copied_to..cell.range.start]) + &for_plug(&cell.plug, &state));
        copied_to = cell.range.end;
    }
    template + &literal(&text[copied_to..])
}
