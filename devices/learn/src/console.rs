//! Learns a console: its prompts, its login, its commands, the words that show power, and the lines that
//! switch a plug.

mod align;
mod answers;
mod audit;
mod grid;
mod model;
mod orders;
mod other_plugs;
mod plug_texts;
mod proof;
mod read;
mod refusals;
mod rehearsal;
mod repeated_lists;
mod roster;
mod serial;
mod steps;
mod tables;
mod template;
mod timing;
mod unconfirmed;
mod write;

pub(crate) use fencelab_player::console::{player, sessions};

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fencelab_transcript::redact::PLACEHOLDER;

use self::answers::{AnswerSet, CommandAnswer};
pub(crate) use self::audit::audit;
use self::model::{ConsoleModel, KnownPowers, LearnedCommand, LearnedLogin, LearnedMode, OrderEffect, PLUG};
use self::orders::ConsoleOrders;
use self::read::ConsoleEvidence;
use self::steps::{ClassifiedSteps, ModeIdentity};
use self::template::{AnswerPart, LineTemplate, TemplatePiece, TextPadding};
use crate::device::{EvidenceCheck, LearnOptions, LearnedDevice, NamedTranscript};
use crate::dialogue::words;
use crate::error::LearnError;
use crate::knowledge::{PlugEvidence, PowerKnowledge};
use crate::note::{Certainty, LearnNote};
use crate::story::ActionGoal;
use fencelab_devices::Power;
use fencelab_devices::replay::marks::plugs_at_start;
use fencelab_devices::spec::DeviceSpec;

/// Learns a device from console transcripts.
pub(crate) fn learn(
    transcripts: &[NamedTranscript],
    options: &LearnOptions,
) -> Result<LearnedDevice, LearnError> {
    let read = read::read(transcripts)?;
    check_marks(&read)?;
    // First assume that the prompt identifies the mode. If that draft does not reproduce the recordings, also
    // use the screen above the prompt, as menus need, and keep the draft with fewer differences.
    let draft = |identity| draft(&read, identity, transcripts, options);
    let by_prompt = draft(ModeIdentity::Prompt);
    if by_prompt.as_ref().is_ok_and(|draft| draft.proof.differences.is_empty()) {
        return by_prompt;
    }
    match (by_prompt, draft(ModeIdentity::Screen)) {
        (Ok(by_prompt), Ok(by_screen)) => {
            let badness = |draft: &LearnedDevice| (!draft.proof.serves(), draft.proof.differences.len());
            let best = if badness(&by_screen) < badness(&by_prompt) { by_screen } else { by_prompt };
            // A device without prompts may answer only after several lines.
            if read.has_scripts() {
                return match draft(ModeIdentity::Script) {
                    Ok(by_script) if badness(&by_script) < badness(&best) => Ok(by_script),
                    _ => Ok(best),
                };
            }
            // Several long answers may stop at the same prompt of a pager.
            if !best.proof.serves()
                && let Ok(by_page) = draft(ModeIdentity::Page)
                && by_page.proof.serves()
            {
                return Ok(by_page);
            }
            Ok(best)
        }
        (by_prompt, Err(_)) => by_prompt,
        // A toggle stays an error, because screens that differ with the power would make it look like two
        // orders. The exception is a line such as `1` or `yes`, which means something else on each screen of
        // a menu.
        (Err(LearnError::Toggles { request, off, on }), _) if !orders::is_menu_choice(&request) => {
            Err(LearnError::Toggles { request, off, on })
        }
        (Err(error @ LearnError::OppositeOrder { .. }), Ok(by_screen)) if !by_screen.proof.serves() => {
            Err(error)
        }
        (Err(error @ LearnError::NoStatus { .. }), Ok(by_screen)) if !has_order(&by_screen) => Err(error),
        (Err(_), by_screen) => by_screen,
    }
}

fn has_order(draft: &LearnedDevice) -> bool {
    draft.notes.iter().any(|note| note.about == "orders" && note.certainty != Certainty::Unknown)
}

/// Types the recorded lines at a described console, and compares the answers.
pub(crate) fn check(
    spec: &Arc<DeviceSpec>,
    transcripts: &[NamedTranscript],
) -> Result<EvidenceCheck, LearnError> {
    let read = read::read(transcripts)?;
    for visit in &read.visits {
        let carrier = visit.carrier;
        if !spec.faces.iter().any(|face| face.carrier() == Some(carrier)) {
            let protocol = carrier.name().to_owned();
            return Err(LearnError::Unspoken { device: spec.id.clone(), protocol });
        }
    }
    let starts: Vec<KnownPowers> =
        transcripts.iter().map(|named| plugs_at_start(&named.transcript).into_iter().collect()).collect();
    Ok(proof::prove(spec, &read, &starts))
}

/// Writes a draft, and checks it against the recordings.
fn draft(
    read: &ConsoleEvidence,
    identity: ModeIdentity,
    transcripts: &[NamedTranscript],
    options: &LearnOptions,
) -> Result<LearnedDevice, LearnError> {
    let mut steps = steps::steps(read, identity)?;
    let orders = orders::classify(read, &mut steps)?;
    let mut found = find(read, &steps, &orders, &options.plugs)?;
    let description = write::write(read, &found, transcripts, options);
    let spec = description.load()?;
    let mut proof = proof::prove(&spec, read, &found.starts);
    rehearsal::rehearse(&spec, read, &steps, &found, &mut proof);
    let mut notes = std::mem::take(&mut found.notes);
    orders.found.report_doubts(&mut notes, &mut proof);
    notes.sort_by_key(|note| note.certainty);
    Ok(LearnedDevice { toml: description.text(), recorded: None, notes, proof, spec })
}

/// Analyses the recorded steps, and returns everything that the draft needs.
fn find(
    read: &ConsoleEvidence,
    steps: &ClassifiedSteps<'_>,
    orders: &ConsoleOrders,
    given: &[String],
) -> Result<ConsoleModel, LearnError> {
    let mut notes = Vec::new();
    check_orders(read, steps, orders)?;
    if read.early_inputs > 0 {
        let text = format!(
            "the client typed {} inputs while the device was still sending, so their \
             answers were identified by the echo and the prompts",
            read.early_inputs
        );
        notes.push(LearnNote::new(Certainty::Likely, "answers", text));
    }
    if let Some([first, second]) = &read.alternating {
        let text = format!(
            "the device alternates between the prompts `{first}` and \
            `{second}`; the draft always shows the first"
        );
        notes.push(LearnNote::new(Certainty::Likely, "prompts", text));
    }
    let story = timing::story(read, steps);
    // The true state of each plug at each line of each recording.
    let knowledge_by_file: Vec<BTreeMap<&String, PowerKnowledge>> = story
        .iter()
        .map(|recording| {
            let witness = PlugEvidence::new(recording);
            steps.plugs.iter().map(|plug| (plug, witness.knowledge(plug))).collect()
        })
        .collect();
    let shown = orders::shown_powers(read, steps);
    let powers = |file: usize, line: usize| -> KnownPowers {
        let by_plug = knowledge_by_file.get(file).into_iter().flatten();
        let stated =
            by_plug.filter_map(|(plug, knowledge)| Some(((*plug).clone(), knowledge.at(line)?.power)));
        // What the marks state replaces what was read.
        let read = shown.iter().rev().filter(|shown| shown.file == file && shown.lines.contains(&line));
        read.map(|shown| (shown.plug.to_owned(), shown.power)).chain(stated).collect()
    };
    let begins = read.acts.iter().map(|acts| acts.first().map_or(0, |act| act.begin));
    let mut starts: Vec<KnownPowers> = begins.enumerate().map(|(file, line)| powers(file, line)).collect();

    // Turn the answers into templates, and find the lists of plugs in them.
    let mut answers = AnswerSet::from_steps(read, steps, &powers);
    answers.find_words(&orders.words);
    let words = answers.words.clone();
    answers.tables(&mut notes);
    answers.add_other_plugs(steps, &mut notes);
    answers.follow_repeated_lists();
    answers.follow_repeated_states(steps);
    answers.add_listed_powers(steps, &mut starts);
    let plugs = answers.plugs(steps, given, &mut notes);
    LearnError::limit(plugs.len())?;

    // Find the login, the modes with their commands, and the delays.
    let login = login(read, &mut notes);
    let welcome = answers.welcome();
    let modes = modes(read, steps, orders, &answers, &mut notes);
    let [(off, turning_off), (on, turning_on)] =
        [Power::Off, Power::On].map(|power| timing::delay(story.clone(), steps, &answers, power, &mut notes));
    let boot = timing::boot_state(&story, steps, &answers, &mut notes);

    // Say what was found, and what is still open.
    note_orders(steps, orders, &mut notes);
    if steps.typed.iter().any(|typed| typed.is_query) {
        let (on_word, off_word) = &words;
        let text = format!("`{on_word}` means on, `{off_word}` means off");
        notes.push(LearnNote::new(Certainty::Certain, "status", text).with_evidence(answers.witnesses()));
    } else {
        let text = "the client never reads the power state, so the power \
            commands were identified only by their names";
        notes.push(LearnNote::new(Certainty::Unknown, "status", text));
    }
    if !steps.single && steps.plugs.len() == 1 {
        let text = "only one plug was recorded, so the draft assumes that the others are named \
            in the same way. Record a second plug to confirm this";
        notes.push(LearnNote::new(Certainty::Likely, "plugs", text));
    }
    note_unnamed_plug(steps, &mut notes);
    note_roster(steps, &answers, &plugs, &mut notes);
    let (ids, rows) = (steps.roster.ids.clone(), steps.roster.row_texts());
    let tables = answers.into_tables();
    let turning = [turning_off, turning_on];
    Ok(ConsoleModel {
        plugs,
        starts,
        words,
        turning,
        boot,
        login,
        welcome,
        tables,
        ids,
        rows,
        modes,
        off,
        on,
        notes,
    })
}

/// Says how lines choose plugs, and which of the listed or marked plugs the draft lacks.
fn note_roster(
    steps: &ClassifiedSteps<'_>,
    answers: &AnswerSet<'_>,
    plugs: &[(String, Power)],
    notes: &mut Vec<LearnNote>,
) {
    if let Some(typed) = steps.typed.iter().find(|typed| typed.has_id && typed.pattern.contains(PLUG)) {
        let text = format!(
            "`{}` selects a plug by the id that the device shows next to the plug's name",
            typed.step.typed
        );
        notes.push(LearnNote::new(Certainty::Likely, "plugs", text).with_evidence([&typed.step.place]));
    }

    let mut lost: BTreeSet<&str> = steps.roster.rows.iter().map(|row| row.name.as_str()).collect();
    lost.extend(steps.plugs.iter().map(String::as_str));
    let lists = answers.all.iter().filter(|answer| !answer.has_table());
    lost.extend(lists.flat_map(|answer| &answer.first.cells).map(|cell| cell.plug.as_str()));
    lost.retain(|name| plugs.iter().all(|(plug, _)| plug != name));
    if !lost.is_empty() && !steps.single {
        let text = format!(
            "the recordings also name {}, which the draft lacks; if that \
             is a plug, record an off and an on of it",
            Vec::from_iter(lost).join(", ")
        );
        notes.push(LearnNote::new(Certainty::Unknown, "plugs", text));
    }
}

/// Warns of an order that has a number, but not that of the marked plug.
fn note_unnamed_plug(steps: &ClassifiedSteps<'_>, notes: &mut Vec<LearnNote>) {
    let plug = steps.plugs.first().filter(|plug| steps.single && plug.parse::<u32>().is_ok());
    let mut orders = steps.typed.iter().filter(|typed| typed.orders.is_some());
    let order = orders.find(|typed| typed.step.typed.contains(|c: char| c.is_ascii_digit()));
    if let Some((plug, order)) = plug.zip(order) {
        let text = format!(
            "the recordings are marked with plug {plug}, but no typed command names it, so the \
             draft has only this plug; check that `{}` switches this plug",
            order.step.typed
        );
        notes.push(LearnNote::new(Certainty::Unknown, "plugs", text).with_evidence([&order.step.place]));
    }
}

/// Refuses recordings whose marks say nothing about the power.
fn check_marks(read: &ConsoleEvidence) -> Result<(), LearnError> {
    let acts = || read.acts.iter().flatten().filter(|act| act.goal != ActionGoal::Other);
    let Some(first) = acts().next() else { return Err(LearnError::NoMarks) };
    if !acts().any(|act| act.has_worked()) {
        return Err(LearnError::NothingDone { place: first.place.clone() });
    }
    Ok(())
}

/// Refuses recordings in which nothing was switched.
fn check_orders(
    read: &ConsoleEvidence,
    steps: &ClassifiedSteps<'_>,
    orders: &ConsoleOrders,
) -> Result<(), LearnError> {
    let act = read.acts.iter().flatten().min_by_key(|act| act.is_reading);
    if orders.found.orders.is_empty()
        && orders.found.doubts.is_empty()
        && let Some(act) = act
    {
        let plug = steps.plug_of(act).unwrap_or_default().to_owned();
        return Err(LearnError::NoOrder { plug, place: act.place.clone() });
    }
    Ok(())
}

/// Finds the login prompts and the users who logged in.
fn login(read: &ConsoleEvidence, notes: &mut Vec<LearnNote>) -> Option<LearnedLogin> {
    let with_login: Vec<_> = read.visits.iter().filter(|visit| !visit.login.is_empty()).collect();
    let mut lines = read.visits.iter().flat_map(|visit| &visit.steps);
    if let Some(line) = lines.find(|step| step.typed.contains(PLACEHOLDER)) {
        let text = "a typed command contains a password; the draft accepts any password \
            there, and any word before it as the user name";
        notes.push(LearnNote::new(Certainty::Unknown, "login", text).with_evidence([&line.place]));
    }
    let Some(first) = read::clearest_login(&read.visits) else {
        let over_ssh = read.visits.iter().all(|visit| visit.carrier == fencelab_devices::ConsoleCarrier::Ssh);
        let text = if over_ssh {
            "the login was handled by SSH, so the recordings do not show \
             whether the device has a login prompt of its own"
        } else {
            "the device did not ask for a login"
        };
        notes.push(LearnNote::new(Certainty::Unknown, "login", text));
        let greeting = String::new();
        let user = Some("login: ".to_owned());
        let password = "Password: ".to_owned();
        return over_ssh.then(|| LearnedLogin {
            greeting,
            user,
            password,
            mask: String::new(),
            names: Vec::new(),
        });
    };
    let (greeting, question) = read::split(&first.greeting);
    let mask = first.login.last().and_then(|step| step.mask).map(String::from).unwrap_or_default();
    // The last step of a login is the password, and the one before it is the user name.
    let (user, password) = match first.login.iter().rev().nth(1) {
        Some(name) => (Some(question.to_owned()), name.output.clone()),
        None => (None, question.to_owned()),
    };
    let mut names: Vec<String> = with_login
        .iter()
        .filter_map(|visit| visit.login.iter().rev().nth(1))
        .map(|step| step.typed.clone())
        .filter(|name| name != PLACEHOLDER)
        .collect();
    names.sort_unstable();
    names.dedup();
    let places = with_login.iter().filter_map(|visit| visit.login.first()).map(|step| &step.place);
    let text = match read.refusals.login {
        Some(_) => "the device asks for a login, and refuses a wrong one",
        None => "the device asks for a login; the recordings do not show how it answers a wrong password",
    };
    notes.push(LearnNote::new(Certainty::Certain, "login", text).with_evidence(places));
    if read.lacks_password_prompt {
        let text =
            format!("the password prompt was not recorded, so the draft uses `{}`", read::ASSUMED_PROMPT);
        notes.push(LearnNote::new(Certainty::Unknown, "login", text));
    }
    Some(LearnedLogin { greeting: greeting.to_owned(), user, password, mask, names })
}

/// Returns one mode for each prompt, with its commands in the order of their first appearance.
fn modes(
    read: &ConsoleEvidence,
    steps: &ClassifiedSteps<'_>,
    found: &ConsoleOrders,
    answers: &AnswerSet<'_>,
    notes: &mut Vec<LearnNote>,
) -> Vec<LearnedMode> {
    let mut modes: Vec<LearnedMode> = steps
        .prompts
        .iter()
        .enumerate()
        .map(|(at, prompt)| {
            let mut keys = steps.typed.iter().filter(|typed| typed.at == at && typed.step.is_key);
            let takes_keys = keys.any(|typed| !typed.step.typed.starts_with(char::is_control));
            LearnedMode { prompt: with_plug(&prompt.text), takes_keys, commands: Vec::new() }
        })
        .collect();
    for answer in &answers.all {
        let typed = answer.first;
        // An empty line that only repeats the prompt is the default, and needs no command.
        if typed.pattern.is_empty()
            && answer.is_empty()
            && typed.next == Some(typed.at)
            && !typed.may_switch()
        {
            continue;
        }
        // A password that was typed at a command prompt would become a pattern for every line.
        if typed.pattern == PLACEHOLDER && typed.next == Some(typed.at) && !typed.step.prompt().is_empty() {
            continue;
        }
        let next_mode = typed.next.filter(|next| *next != typed.at);
        let is_same_command =
            |other: &&steps::ClassifiedStep<'_>| (other.at, &other.pattern) == (typed.at, &typed.pattern);
        let others: Vec<_> =
            steps.typed.iter().filter(is_same_command).filter(|other| other.next != typed.next).collect();
        if let Some(other) = others.first() {
            let text = format!(
                "`{}` did not always lead to the same prompt; the draft uses the first recorded prompt",
                typed.step.typed
            );
            notes.push(
                LearnNote::new(Certainty::Unknown, "prompts", text)
                    .with_evidence([&typed.step.place, &other.step.place]),
            );
        }
        let orders = steps.typed.iter().filter(is_same_command).find_map(|typed| typed.orders);
        let is_read_only = steps.typed.iter().filter(is_same_command).any(|typed| {
            typed.is_query && !found.found.is_unproven(typed.key)
                || steps::act(read, typed.file, typed.step).is_some_and(|act| act.is_reading)
        });
        // In `power 1.1 off`, either number may be plug 1, until the line is also recorded for another plug.
        let is_ambiguous = typed.pattern.matches(PLUG).count() > 1
            && typed.plug.as_deref().is_some_and(|plug| !words::is_distinctive(plug))
            && steps.typed.iter().filter(is_same_command).all(|other| other.plug == typed.plug);
        let only_plug = if is_ambiguous { typed.plug.clone() } else { None };
        if let Some(plug) = &only_plug {
            let text = format!(
                "the name of plug {plug} matches several parts of `{}`, so the draft accepts this \
                 command only for this plug; record the command for a second plug",
                typed.step.typed
            );
            notes.push(LearnNote::new(Certainty::Unknown, "plugs", text).with_evidence([&typed.step.place]));
        }
        let command = LearnedCommand {
            pattern: typed.pattern.clone(),
            only_plug,
            has_id: typed.has_id,
            answers_after: repeated_lists::shows_result(answer),
            say: say(answer, steps, &modes),
            absent: read.refusals.absent.get(&typed.pattern).cloned(),
            orders,
            is_read_only,
            is_suspect: typed.is_suspect,
            go: next_mode,
            ends: typed.step.ends,
            place: typed.step.place.clone(),
        };
        if let Some(mode) = modes.get_mut(typed.at) {
            mode.commands.push(command);
        }
        if let Some(place) = &answer.unexplained {
            let text = format!(
                "the answer to `{}` changes for a reason other than the power state; \
                 the draft always gives the first recorded answer",
                typed.step.typed
            );
            notes.push(
                LearnNote::new(Certainty::Unknown, "answers", text).with_evidence([&typed.step.place, place]),
            );
        }
    }
    modes
}

/// Returns the template of an answer. An emulated mode that takes single keys does not echo them, so the
/// recorded echo becomes the first line of its answers.
fn say(answer: &CommandAnswer<'_>, steps: &ClassifiedSteps<'_>, modes: &[LearnedMode]) -> Vec<AnswerPart> {
    let typed = answer.first;
    let mut parts = plug_texts::parts(answer, &steps.roster);
    if modes[typed.at].takes_keys && typed.step.has_echo {
        parts.insert(0, AnswerPart::Line(with_plug(&format!("{}\n", typed.pattern))));
        // If the client sent an Enter after the key, it arrives in the next mode. If that mode takes lines, it
        // echoes the Enter itself, so the answer loses its last line feed.
        if !typed.step.is_key
            && !typed.pattern.is_empty()
            && typed.step.prompt().is_empty()
            && typed.next.is_some_and(|next| !modes[next].takes_keys)
            && let Some(AnswerPart::Line(line)) = parts.last_mut()
            && let Some(TemplatePiece::Text(text)) = line.last_mut()
        {
            text.truncate(text.strip_suffix('\n').map_or(text.len(), str::len));
        }
    }
    parts
}

/// Returns the template of a text that may have the placeholder for the plug.
fn with_plug(text: &str) -> LineTemplate {
    let parts = text.split(PLUG).map(|part| TemplatePiece::Text(part.to_owned()));
    parts.flat_map(|part| [TemplatePiece::Plug(TextPadding::No), part]).skip(1).collect()
}

fn note_orders(steps: &ClassifiedSteps<'_>, found: &ConsoleOrders, notes: &mut Vec<LearnNote>) {
    for effect in [OrderEffect::Off, OrderEffect::On, OrderEffect::Cycle] {
        let orders: Vec<_> = steps.typed.iter().filter(|typed| typed.orders == Some(effect)).collect();
        match (orders.first(), effect) {
            (Some(order), _) => {
                let prompt = steps.prompts.get(order.at).map_or("", |prompt| prompt.text.as_str());
                let text =
                    format!("`{}` at the prompt `{}` {}", order.step.typed, prompt.trim(), effect.describe());
                let places = orders.iter().map(|order| &order.step.place);
                let certainty =
                    found.found.orders.get(&order.key).map_or(Certainty::Likely, |(_, certainty)| *certainty);
                notes.push(LearnNote::new(certainty, "orders", text).with_evidence(places));
            }
            (None, OrderEffect::Cycle) => {}
            (None, _) => {
                let text = format!(
                    "no command for power {} was found, so the draft does not support that action",
                    effect.name()
                );
                notes.push(LearnNote::new(Certainty::Unknown, "orders", text));
            }
        }
    }
}
