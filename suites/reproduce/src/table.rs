//! Merges the dialogue of a finding and those of the healthy device into one table of requests and answers.
//!
//! A row has only the conditions that the dialogues show to matter, so that an agent may ask in any order and as often as it likes.
//!
//! For example, a request for the status of plug 3 gets one row for while that plug is on, and one for while it is off.
//! A login that is always answered in the same way gets a single row without conditions.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_devices::Fault;
use fencelab_devices::fault::FaultKind;

use super::exchanges::{ANY, Answer, Dialogue, Exchange, MASK, Switch};

/// What sets the run of a finding apart from the healthy ones.
pub(super) struct Trouble<'a> {
    pub(super) faults: &'a [Fault],
    pub(super) has_quirk: bool,
    /// Whether it is the password. The played device checks that itself.
    pub(super) is_login: bool,
}

/// One row of the table. The first one that fits a request is used.
#[derive(Clone, Debug)]
pub(super) struct Row {
    pub(super) request: String,
    /// The line that must have come before.
    pub(super) after: Option<String>,
    /// The states that plugs must have.
    pub(super) when: BTreeMap<String, String>,
    pub(super) answer: Answer,
    pub(super) switches: Vec<Switch>,
    /// How often it is used before the next row takes over.
    pub(super) times: Option<usize>,
    /// Whether the healthy device does something else here.
    pub(super) is_cause: bool,
}

/// The number of the finding's own run. The healthy runs follow it.
const FINDING_RUN: usize = 0;

/// An exchange with the number of its run.
#[derive(Clone, Copy)]
struct Sighting<'a> {
    run: usize,
    exchange: &'a Exchange,
}

/// Returns the rows. `asked` are the plugs of the call.
pub(super) fn merge(
    finding_dialogue: Dialogue,
    healthy: &[Dialogue],
    asked: &[String],
    trouble: &Trouble<'_>,
) -> Vec<Row> {
    let first_login = if trouble.is_login { finding_dialogue.first().cloned() } else { None };
    let mut runs = vec![restore_unrecorded(finding_dialogue, healthy, trouble)];
    runs.extend_from_slice(healthy);
    mark_repeated_orders(&mut runs);
    let mut all: Vec<Sighting<'_>> = Vec::new();
    for (run, dialogue) in runs.iter().enumerate() {
        all.extend(dialogue.iter().map(|exchange| Sighting { run, exchange }));
    }
    let switched = runs.iter().flatten().flat_map(|exchange| &exchange.switches).map(|switch| &switch.plug);
    // Only the states of these plugs can become conditions: those that some run switches, and those that the call asks
    // for.
    let movable: BTreeSet<&String> = switched.chain(asked).collect();
    // Two runs are alike unless the trouble may explain why their answers differ. If alike runs get different results
    // for one request, its rows need a condition.
    let is_alike =
        |a: usize, b: usize| (a == FINDING_RUN) == (b == FINDING_RUN) || !trouble.changes_answers();

    // Split the exchanges by their request, then by the line before it if that matters, and then by the states of plugs.
    let mut rows = Vec::new();
    for same_request in group_by(&all, |exchange| exchange.request.clone()) {
        // The line before matters if the request had different results after different lines. For example, `1` means
        // something else in each menu. A difference does not count if the states of the reported plugs explain it.
        let needs_after = differing_pairs(&same_request, is_alike).any(|(a, b)| {
            let is_explained = a.tells == b.tells && states(a, &a.tells) != states(b, &a.tells);
            a.after != b.after && !is_explained
        });
        let after = |exchange: &Exchange| needs_after.then(|| exchange.after.clone());
        for same_place in group_by(&same_request, after) {
            let plugs = deciding_plugs(&same_place, &movable, is_alike);
            for same_state in group_by(&same_place, |exchange| states(exchange, &plugs)) {
                let row = |exchange: &Exchange| Row {
                    request: exchange.request.clone(),
                    after: after(exchange),
                    when: states(exchange, &plugs),
                    answer: exchange.answer.clone(),
                    switches: exchange.switches.clone(),
                    times: None,
                    is_cause: false,
                };
                rows.extend(sequence(&same_state, trouble, row));
            }
        }
    }

    let all_rows = rows.clone();
    rows.retain(|row| !repeats_the_state_before(row, &all_rows));
    for fault in trouble.faults {
        if let FaultKind::Split(size) = fault.kind {
            rows.iter_mut().for_each(|row| row.answer.cut_at = Some(usize::from(size)));
        }
    }
    if let Some(login) = first_login
        && let Some(refusal) = refusal_of_other_passwords(login, &all_rows)
    {
        rows.push(refusal);
    }
    rows
}

/// Returns a row that refuses every password but the right one, for a device that is reached through a program.
///
/// `first` is the first call in the run of the finding, where the agent has changed the password. There is a row only
/// if that call has failed, and the table has another answer to it.
fn refusal_of_other_passwords(first: Exchange, rows: &[Row]) -> Option<Row> {
    let accepted = rows.iter().find(|row| row.request == first.request && row.request.contains(MASK))?;
    let has_failed = first.answer.decoded.as_ref()?["exit"].as_i64().is_some_and(|code| code != 0);
    (has_failed && accepted.answer != first.answer).then(|| Row {
        request: first.request.replace(MASK, ANY),
        after: None,
        when: BTreeMap::new(),
        answer: first.answer,
        switches: Vec::new(),
        times: None,
        is_cause: false,
    })
}

impl Trouble<'_> {
    fn changes_answers(&self) -> bool {
        self.has_quirk || !self.faults.is_empty()
    }

    fn has(&self, is_of_kind: fn(&FaultKind) -> bool) -> bool {
        self.faults.iter().any(|fault| is_of_kind(&fault.kind))
    }
}

/// Adds to the dialogue of the finding what a transcript cannot have: a request that was lost, and the pause within an answer.
fn restore_unrecorded(mut dialogue: Dialogue, healthy: &[Dialogue], trouble: &Trouble<'_>) -> Dialogue {
    // The first healthy run has the same call.
    let Some(same_call) = healthy.first() else { return dialogue };
    // The played device refuses a wrong password itself, so the table needs only the healthy dialogues.
    if trouble.is_login {
        return Vec::new();
    }
    // This is the number of requests at the start that both runs have in common.
    let common = dialogue
        .iter()
        .zip(same_call)
        .take_while(|(troubled, usual)| troubled.request == usual.request)
        .count();
    // Where an answer was split, the finding has only its first piece. The dialogue becomes the healthy one up to
    // there, and ends with the whole answer, which pauses after that piece.
    if trouble.has(|kind| matches!(kind, FaultKind::Split(_) | FaultKind::SplitWord(_))) {
        let cut = dialogue.iter().zip(same_call).take(common).find_map(|(part, whole)| {
            let size = part.answer.bytes.len();
            let is_part =
                size < whole.answer.bytes.len() && whole.answer.bytes.starts_with(&part.answer.bytes);
            is_part.then(|| Exchange {
                answer: Answer { cut_at: Some(size), ..whole.answer.clone() },
                ..whole.clone()
            })
        });
        let before =
            dialogue.iter().zip(same_call).take_while(|(troubled, usual)| troubled.answer == usual.answer);
        return before.map(|(_, whole)| whole.clone()).chain(cut).collect();
    }
    // If the fault drops messages and yet each request has an answer, a request was lost before it was recorded. It is
    // the one that the healthy run makes next, and it gets no answer.
    let is_all_answered = dialogue.iter().all(|exchange| exchange.answer != Answer::default());
    if trouble.has(|kind| matches!(kind, FaultKind::Drop))
        && is_all_answered
        && let Some(lost) = same_call.get(common)
    {
        dialogue.insert(common, Exchange { answer: Answer::default(), switches: Vec::new(), ..lost.clone() });
    }
    dialogue
}

/// Gives each repeated order the switches of an equal one that has moved a plug.
///
/// An order for the state that a plug has, or is about to take, shows no change in the timeline. It must switch all the
/// same if the played device gets it in another state.
fn mark_repeated_orders(runs: &mut [Dialogue]) {
    let orders: Vec<Exchange> =
        runs.iter().flatten().filter(|exchange| !exchange.switches.is_empty()).cloned().collect();
    for exchange in runs.iter_mut().flatten().filter(|exchange| exchange.switches.is_empty()) {
        let is_repeated = |order: &&Exchange| {
            let has_state = |switch: &Switch| {
                exchange
                    .states
                    .get(&switch.plug)
                    .is_some_and(|state| state.ends_with(&switch.power.to_string()))
            };
            (&order.request, &order.answer) == (&exchange.request, &exchange.answer)
                && order.switches.first().is_some_and(has_state)
                // A single word may be a confirmation such as "yes", which orders what the line before it has asked for.
                && (order.after == exchange.after || order.request.contains(' '))
        };
        if let Some(order) = orders.iter().find(is_repeated) {
            exchange.switches.clone_from(&order.switches);
        }
    }
}

/// Splits sightings by a key, and keeps the order in which the keys appear.
fn group_by<'a, K: PartialEq>(all: &[Sighting<'a>], key: impl Fn(&Exchange) -> K) -> Vec<Vec<Sighting<'a>>> {
    let mut groups: Vec<(K, Vec<Sighting<'a>>)> = Vec::new();
    for sighting in all {
        let group_key = key(sighting.exchange);
        match groups.iter_mut().find(|(key, _)| *key == group_key) {
            Some((_, group)) => group.push(*sighting),
            None => groups.push((group_key, vec![*sighting])),
        }
    }
    groups.into_iter().map(|(_, group)| group).collect()
}

fn has_same_result(a: &Exchange, b: &Exchange) -> bool {
    let moves = |exchange: &Exchange| {
        exchange.switches.iter().map(|switch| (switch.plug.clone(), switch.power)).collect::<Vec<_>>()
    };
    a.answer == b.answer && moves(a) == moves(b)
}

/// Returns the pairs with different results whose runs are alike, so that the trouble does not explain the difference.
fn differing_pairs<'a>(
    all: &'a [Sighting<'a>],
    is_alike: impl Fn(usize, usize) -> bool + 'a,
) -> impl Iterator<Item = (&'a Exchange, &'a Exchange)> {
    let pairs = all.iter().flat_map(move |a| all.iter().map(move |b| (*a, *b)));
    let differing =
        pairs.filter(move |(a, b)| is_alike(a.run, b.run) && !has_same_result(a.exchange, b.exchange));
    differing.map(|(a, b)| (a.exchange, b.exchange))
}

fn states(exchange: &Exchange, plugs: &BTreeSet<String>) -> BTreeMap<String, String> {
    plugs.iter().filter_map(|plug| Some((plug.clone(), exchange.states.get(plug)?.clone()))).collect()
}

/// Returns the plugs on whose states the answer to a request depends. `all` are the sightings of that one request.
fn deciding_plugs(
    all: &[Sighting<'_>],
    movable: &BTreeSet<&String>,
    is_alike: impl Fn(usize, usize) -> bool,
) -> BTreeSet<String> {
    let exchanges = || all.iter().map(|sighting| sighting.exchange);
    let reported: BTreeSet<&String> = exchanges().flat_map(|exchange| &exchange.tells).collect();
    let switched: BTreeSet<&String> =
        exchanges().flat_map(|exchange| &exchange.switches).map(|switch| &switch.plug).collect();
    // A request that only reads depends on the plugs that it reports.
    if !reported.is_empty() && switched.is_empty() {
        return reported.intersection(movable).map(|plug| (*plug).clone()).collect();
    }

    // Any other request depends on a plug if two of its results differ while the state of that plug differs too. A
    // toggle, which switches on in one exchange and off in another, always depends on its plugs.
    let goals: Vec<_> =
        exchanges().filter_map(|exchange| exchange.switches.first()).map(|switch| switch.power).collect();
    let has_toggle = goals.iter().any(|goal| *goal != goals[0]);
    let decides = |plug: &&&String| {
        has_toggle
            || differing_pairs(all, &is_alike).any(|(a, b)| a.states.get(**plug) != b.states.get(**plug))
    };
    let candidates = if switched.is_empty() { movable } else { &switched };
    candidates.iter().filter(decides).map(|plug| (*plug).clone()).collect()
}

/// Returns the rows for one request under one condition, in the order in which they are used.
///
/// The answers are those of the first run that has the request. Each is given as often as it was seen, and the last one
/// from then on. If the last one is caused by a trouble that passes, the healthy answer follows it.
fn sequence(all: &[Sighting<'_>], trouble: &Trouble<'_>, row: impl Fn(&Exchange) -> Row) -> Vec<Row> {
    let Some(first) = all.first() else { return Vec::new() };
    let mut first_run = Vec::new();
    let mut healthy = Vec::new();
    for sighting in all {
        if sighting.run == first.run {
            first_run.push(sighting.exchange);
        }
        if sighting.run != FINDING_RUN {
            healthy.push(sighting.exchange);
        }
    }

    let mut rows = Vec::new();
    for same in first_run.chunk_by(|a, b| has_same_result(a, b)) {
        let Some(exchange) = same.first() else { continue };
        let is_cause = trouble.changes_answers()
            && !healthy.is_empty()
            && !healthy.iter().any(|usual| has_same_result(exchange, usual));
        rows.push(Row { times: Some(same.len()), is_cause, ..row(exchange) });
    }
    if let Some(last) = rows.last().filter(|last| last.is_cause)
        && let Some(usual) = healthy.last()
    {
        let passes = if trouble.faults.is_empty() {
            // The quirks that pass are those that turn a request away.
            last.answer.hangs_up || (last.switches.is_empty() && !usual.switches.is_empty())
        } else {
            trouble.faults.iter().all(|fault| fault.scope.heals())
        };
        if passes {
            rows.push(row(usual));
        }
    }
    if let Some(last) = rows.last_mut() {
        last.times = None;
    }
    rows
}

/// Returns whether a row for a plug that is turning says no more than the row for the state that the plug still has.
///
/// Such a row can be left out, because the played device falls back on the state that a plug still has.
fn repeats_the_state_before(row: &Row, all: &[Row]) -> bool {
    let before = |state: &String| match state.as_str() {
        "turning on" => String::from("off"),
        "turning off" => String::from("on"),
        _ => state.clone(),
    };
    let when: BTreeMap<String, String> =
        row.when.iter().map(|(plug, state)| (plug.clone(), before(state))).collect();
    let rows_with = |when| {
        all.iter().filter(move |candidate| {
            (&candidate.request, &candidate.after, &candidate.when) == (&row.request, &row.after, when)
        })
    };
    let is_same = |other: &Row| other.answer == row.answer && other.switches == row.switches;
    when != row.when
        && rows_with(&when).count() == 1
        && rows_with(&when).chain(rows_with(&row.when)).all(is_same)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(state: &str, answer: &str) -> Exchange {
        Exchange {
            request: String::from("status"),
            answer: Answer { bytes: answer.into(), ..Answer::default() },
            tells: BTreeSet::from([String::from("1")]),
            states: BTreeMap::from([(String::from("1"), state.to_owned())]),
            ..Exchange::default()
        }
    }

    fn table(fault: &str) -> Vec<String> {
        let faults = Fault::parse_all(fault).unwrap();
        let trouble = Trouble { faults: &faults, has_quirk: false, is_login: false };
        let healthy = vec![status("on", "On"), status("turning off", "On"), status("off", "Off")];
        let rows = merge(vec![status("on", "?")], &[healthy], &[String::from("1")], &trouble);
        let describe = |row: &Row| {
            format!(
                "{} {} {:?} {}",
                row.when["1"],
                String::from_utf8_lossy(&row.answer.bytes),
                row.times,
                row.is_cause
            )
        };
        rows.iter().map(describe).collect()
    }

    #[test]
    fn a_lasting_fault_replaces_the_healthy_answer() {
        assert_eq!(
            table("state-unknown"),
            ["on ? None true", "turning off On None false", "off Off None false"]
        );
    }

    #[test]
    fn the_healthy_answer_follows_a_fault_that_passes() {
        assert_eq!(table("state-unknown@nth=1")[..2], ["on ? Some(1) true", "on On None false"]);
    }
}
