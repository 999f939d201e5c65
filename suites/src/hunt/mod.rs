//! The hunt: plays cases until the time is over, a fair share for each agent on each device, and looks into what breaks a property.
//!
//! [`space`] says what can be unusual, [`course`] in which order it is tried, [`field`] keeps the books of one agent on one device.
//! Two kinds of lanes run side by side: our agents in virtual time, thousands of cases a second; and the processes of external
//! agents, many at once, since they mostly sleep.

mod change;
mod course;
mod cover;
mod field;
mod healthy;
mod journal;
mod older;
mod pieces;
mod space;
mod trouble;

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Condvar, Mutex};
use std::time::{Duration, Instant};

use course::{Next, Planned};
use field::Field;
use journal::Journal;

use crate::agent::Agent;
use crate::arena::{Arena, ProcessStage};
use crate::finding;
use crate::fnv;
use crate::lanes::{in_parallel, lock};
use crate::memory::MemoryStage;
use crate::pair::Pair;
use crate::plan::{Plan, Progress, Suite};
use crate::report::{Cell, Trial};
use crate::shrink::{self, Broken, Effort, Outcome};
use crate::stage::Stage;
use crate::stand_in::Others;
use crate::stop::Cut;
use crate::throttle::Throttle;
use crate::verdict::{Breach, Property};

pub(crate) use space::DEBUG_FILE;
pub(crate) use trouble::fits;

/// How long our lane stays with one agent on one device before it goes on to the next.
const SLICE: Duration = Duration::from_millis(20);

/// What all lanes share.
struct Hunt<'a> {
    plan: &'a Plan,
    deadline: Instant,
    /// The end of the search for new findings.
    cut: Cut,
    /// The end of the work on what was found, which `--first` does not cut short.
    last: Cut,
    journal: Option<Journal>,
    doing: Mutex<String>,
    next: AtomicUsize,
    throttle: Throttle,
    bell: Bell,
    trials: Mutex<Vec<Trial>>,
}

/// What other suites have had before, and what this one adds beside its cells.
pub(crate) struct Notes<'a> {
    /// Cases and findings of the suites before.
    pub(crate) done: (u64, u64),
    pub(crate) troubles: &'a mut Vec<String>,
    pub(crate) trials: &'a mut Vec<Trial>,
}

/// Rung whenever a case has ended: whoever waits for one looks again.
#[derive(Default)]
struct Bell {
    rung: Mutex<u64>,
    ring: Condvar,
}

impl Bell {
    fn ring(&self) {
        *lock(&self.rung) += 1;
        self.ring.notify_all();
    }

    /// Waits for the next ring after `seen`, but not for long: the time may be over meanwhile.
    fn wait(&self, seen: u64) {
        let rung = lock(&self.rung);
        drop(self.ring.wait_timeout_while(rung, Duration::from_millis(100), |rung| *rung == seen));
    }
}

/// Plays the property suite.
pub(crate) fn hunt(
    plan: &Plan,
    pairs: &[Pair],
    arena: Option<&Arena>,
    tell: &mut dyn FnMut(&Progress),
    notes: Notes<'_>,
) -> Vec<Cell> {
    let names = || older::DESCRIPTIONS.map(|described| hunt_in_words(plan, pairs, described));
    let journal = plan.journal.as_ref().map(|path| Journal::open(path, &names())).transpose();
    let journal = journal.unwrap_or_else(|error| {
        notes.troubles.push(error);
        None
    });
    if plan.journal.is_some() && journal.is_none() {
        return Vec::new();
    }
    let mut others = Others::default();
    let fields: Vec<Field> = in_shard(plan, pairs).map(|pair| Field::new(plan, pair, &mut others)).collect();
    let start = Instant::now();
    let deadline = start + plan.budget;
    // A replay takes the time that it takes.
    let end = plan.faults.is_none().then_some(deadline);
    let shared = Hunt {
        plan,
        deadline,
        cut: Cut::new(end, &plan.stop),
        last: Cut::new(end, &plan.stop),
        journal,
        doing: Mutex::default(),
        next: AtomicUsize::new(0),
        throttle: Throttle::new(),
        bell: Bell::default(),
        trials: Mutex::default(),
    };
    let (ours, others): (Vec<&Field>, Vec<&Field>) =
        fields.iter().partition(|field| field.subject.agent.is_builtin());
    let mut lanes: Vec<Box<dyn FnOnce() + Send + '_>> = Vec::new();
    let cores = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let width = if others.is_empty() { cores } else { 1 };
    for lane in 0..width {
        let (shared, mine) = (&shared, ours.iter().copied().skip(lane).step_by(width).collect::<Vec<_>>());
        if !mine.is_empty() {
            lanes.push(Box::new(move || our_lane(shared, &mine)));
        }
    }
    if let Some(arena) = arena.filter(|_| !others.is_empty()) {
        let (shared, others) = (&shared, &others);
        for _ in 0..plan.concurrency.max(1) {
            lanes.push(Box::new(move || their_lane(shared, others, arena)));
        }
    }
    let mut tell_all = || {
        let elapsed = start.elapsed();
        // A run under one fault takes the time that it takes.
        let share = match plan.faults {
            Some(_) => 0.0,
            None => elapsed.as_secs_f64() / plan.budget.as_secs_f64().max(0.001),
        };
        let (cases, findings) =
            fields.iter().map(Field::totals).fold(notes.done, |a, b| (a.0 + b.0, a.1 + b.1));
        let doing = lock(&shared.doing).clone();
        let left = plan.faults.is_none().then(|| plan.budget.saturating_sub(elapsed));
        tell(&Progress { suite: Suite::Properties, doing, cases, findings, done: share.min(1.0), left });
    };
    in_parallel(lanes, &mut tell_all);
    let mut trials = std::mem::take(&mut *lock(&shared.trials));
    trials.sort_by_key(|trial| (trial.device.clone(), trial.agent.clone(), trial.action));
    notes.trials.extend(trials);
    fields.into_iter().flat_map(Field::into_cells).collect()
}

/// The time of a hunt to which none was given: 40 s for each external agent on each device, for its time is real, and 2 s for each
/// of ours, whose time is virtual. Only what the plan's shard tries counts, and a program of several names once. At least 40 s, so
/// that a small hunt is one.
pub(crate) fn fair_budget(plan: &Plan, pairs: &[Pair]) -> Duration {
    const EXTERNAL: Duration = Duration::from_secs(40);
    const BUILTIN: Duration = Duration::from_secs(2);
    let tried = in_shard(plan, pairs).filter(|pair| pair.extent.alias_of().is_none());
    let all: Duration =
        tried.map(|pair| if pair.subject.agent.is_builtin() { BUILTIN } else { EXTERNAL }).sum();
    all.max(EXTERNAL)
}

/// The pairs of this shard: programs that are tried under another name go with the one that is.
fn in_shard<'a>(plan: &Plan, pairs: &'a [Pair]) -> impl Iterator<Item = &'a Pair> {
    let (shard, of) = plan.shard;
    let mut number = 0;
    let mut place = move |pair: &Pair| {
        number += u32::from(pair.extent.alias_of().is_none());
        number
    };
    pairs.iter().filter(move |pair| place(pair) % of.max(1) == shard % of.max(1))
}

/// What makes two hunts the same: everything that decides which cases are played in which order and how they end, also what stands
/// in the files of agents and devices: what an older version did says nothing of a newer one.
fn hunt_in_words(plan: &Plan, pairs: &[Pair], described: older::Description) -> String {
    let about = format!(
        "{:?} {:?} {:?} {:?} {:?} {:?} {:?} {:?} {:?} {:?}",
        plan.property,
        plan.action,
        plan.power,
        plan.plugs,
        plan.options,
        plan.shape,
        plan.impostor,
        plan.by_name,
        plan.call,
        plan.shard
    );
    let mut hash = fnv::of_words([about.as_str()]);
    // Only if there is one: journals from before `--env` go on.
    if !plan.environment.is_empty() {
        hash = fnv::go_on(hash, format!("{:?}", plan.environment.values()).as_bytes());
    }
    for pair in pairs {
        hash = fnv::go_on(hash, format!("{}@{}", pair.subject.agent, pair.spec.id).as_bytes());
        // A device that is a lone transcript has no such file.
        let description = pair.spec.folder.read("device.toml").unwrap_or_default();
        hash = fnv::go_on(hash, &described(&pair.spec.id, description));
        if let Agent::External(path) = &pair.subject.agent {
            hash = fnv::go_on(hash, &std::fs::read(path).unwrap_or_default());
        }
    }
    format!("seed {}, {} agents on devices, {hash:016x}", plan.seed, pairs.len())
}

/// Our agents, one after another, a slice at a time.
fn our_lane(hunt: &Hunt<'_>, fields: &[&Field]) {
    let stages: Vec<(&Field, MemoryStage)> = fields
        .iter()
        .map(|field| (*field, MemoryStage::new(field.subject.clone(), field.stand_ins.clone())))
        .collect();
    let mut open = true;
    while open && !hunt.cut.is_over() {
        open = false;
        for (field, stage) in &stages {
            lock(&hunt.doing).clone_from(&field.name);
            let slice = Instant::now() + SLICE;
            while let Next::Case(planned) = field.next(hunt.journal.as_ref()) {
                play(hunt, field, [stage, stage], &planned);
                open = true;
                if Instant::now() >= slice || hunt.cut.is_over() {
                    break;
                }
            }
        }
    }
}

/// One of many threads that each wait for an external agent.
fn their_lane(hunt: &Hunt<'_>, fields: &[&Field], arena: &Arena) {
    let (mut idle, mut waits) = (0, false);
    while !hunt.cut.is_over() {
        let rung = *lock(&hunt.bell.rung);
        if idle >= fields.len() {
            if !waits {
                return;
            }
            hunt.bell.wait(rung);
            (idle, waits) = (0, false);
        }
        let at = hunt.next.fetch_add(1, Ordering::SeqCst) % fields.len().max(1);
        let Some(field) = fields.get(at) else { return };
        let _running = hunt.throttle.wait(&hunt.cut);
        if hunt.cut.is_over() {
            return;
        }
        match field.next(hunt.journal.as_ref()) {
            Next::Case(planned) => {
                (idle, waits) = (0, false);
                lock(&hunt.doing).clone_from(&field.name);
                let [stage, again] = [&hunt.cut, &hunt.last].map(|cut| {
                    ProcessStage::new(arena, field.subject.clone(), field.stand_ins.clone(), cut.clone())
                });
                play(hunt, field, [&stage, &again], &planned);
                hunt.bell.ring();
            }
            Next::Wait => (idle, waits) = (idle + 1, true),
            Next::Done => idle += 1,
        }
    }
}

/// Plays a case on `stage`, and looks into what it breaks on `again`.
fn play(hunt: &Hunt<'_>, field: &Field, [stage, again]: [&dyn Stage; 2], planned: &Planned) {
    let begun = Instant::now();
    let case = &planned.case;
    let is_builtin = field.subject.agent.is_builtin();
    // Processes are recorded at once: what they did may not happen a second time.
    let is_replay = hunt.plan.faults.is_some();
    let Some(played) = stage.play(case, planned.needs, !is_builtin || is_replay) else {
        field.forget(planned);
        return;
    };
    if is_replay {
        lock(&hunt.trials).push(finding::trial(case, &played, &field.subject));
    }
    let judgements = played.judge(case, &field.subject);
    for breach in field.book(planned, &played, &judgements, begun.elapsed(), hunt.journal.as_ref()) {
        let first = if is_builtin {
            match shrink::try_case(again, case, breach.property) {
                Outcome::Broken(broken) => *broken,
                Outcome::Fine | Outcome::Cut => {
                    field.take_back(case, &breach);
                    continue;
                }
            }
        } else {
            if breach.property == Property::Heals && !shrink::works_when_healthy(again, case) {
                field.take_back(case, &breach);
                continue;
            }
            Broken { case: case.clone(), breach: breach.clone(), played: played.clone() }
        };
        look_into(hunt, field, again, &breach, first);
    }
}

/// Shrinks, confirms and writes down what broke.
fn look_into(hunt: &Hunt<'_>, field: &Field, stage: &dyn Stage, breach: &Breach, first: Broken) {
    let base = field.base.clone().unwrap_or_else(|| first.case.clone());
    let base = crate::case::Case { action: first.case.action, power: first.case.power, ..base };
    let origin = first.case.clone();
    match shrink::shrink(stage, &base, first, effort(hunt, stage)) {
        Some((least, rate)) => {
            let case = least.case.clone();
            let unusual = field.unusual(&case);
            field.found(&case, shrink::write_down(stage, least, rate, unusual));
            if hunt.plan.first {
                hunt.cut.end();
            }
        }
        None => field.take_back(&origin, breach),
    }
}

fn effort(hunt: &Hunt<'_>, stage: &dyn Stage) -> Effort {
    let now = Instant::now();
    if hunt.plan.faults.is_some() {
        // A replay shows that very case.
        let until = hunt.deadline.max(now + Duration::from_secs(60));
        return Effort { plays: 0, until, confirmations: 2, doubtful: 3 };
    }
    if stage.subject().agent.is_builtin() {
        // Milliseconds, so also a finding of the last moment is shrunk. Virtual time is the same each time.
        return Effort { plays: 1000, until: now + Duration::from_secs(2), confirmations: 2, doubtful: 3 };
    }
    Effort { plays: 12, until: hunt.deadline, confirmations: 2, doubtful: 20 }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;
    use std::sync::Arc;

    use super::*;
    use crate::agent::Subject;
    use crate::metadata::Advert;
    use crate::pair::Extent;

    fn pairs() -> Vec<Pair> {
        let folder =
            std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../transcripts/corpus/generic/ipmi-2.0");
        let spec = fencelab_devices::DeviceSpec::load(&folder).unwrap();
        let subject = |agent| {
            let (advert, environment) = (Advert::default(), crate::Environment::default());
            Arc::new(Subject { agent, advert, run: fencelab_agents::run, environment })
        };
        let external = |name: &str| subject(Agent::External(PathBuf::from(name)));
        let pair = |subject: &Arc<Subject>, extent| Pair {
            spec: Arc::clone(&spec),
            subject: Arc::clone(subject),
            extent,
        };
        let mut pairs = vec![
            pair(&external("a"), Extent::Full),
            pair(&external("b"), Extent::Alias("a".to_owned())),
            pair(&external("c"), Extent::Again("v/m".to_owned())),
        ];
        pairs.extend((0..5).map(|_| pair(&subject(Agent::Builtin("ours".to_owned())), Extent::Full)));
        pairs
    }

    #[test]
    fn each_pair_is_in_one_shard_and_has_its_time() {
        let (pairs, mut plan) = (pairs(), Plan::new(Vec::new()));
        let mut seen = 0;
        for shard in 1..=3 {
            plan.shard = (shard, 3);
            seen += in_shard(&plan, &pairs).count();
            assert!(fair_budget(&plan, &pairs) >= Duration::from_secs(40));
        }
        assert_eq!(seen, pairs.len());
        plan.shard = (1, 1);
        assert_eq!(fair_budget(&plan, &pairs), Duration::from_secs(90));
    }
}
