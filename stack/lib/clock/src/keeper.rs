//! Moves a virtual clock. It waits until everything is at rest, jumps to the earliest deadline, and ends that one wait.
//!
//! Everything is at rest when no thread of a program and no task of ours can go on before time passes. The keeper proves this with
//! two looks at `/proc`: both show each thread asleep with the same number of context switches, and between them our own tasks and
//! the kernel have finished their work. Programs cannot see how much real time that takes.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::convert::Infallible;
use std::sync::atomic::Ordering::SeqCst;
use std::time::{Duration, Instant};

use crate::page::{FAR_FUTURE, NEVER, Obstacle, Page, ProcessEvent, WAKE_SIGNAL, WaitSlot};
use crate::state::ClockState;
use crate::threads::{self, KernelWait, Thread, ThreadState};
use crate::{ProgramName, Ungoverned, alarms, filters, starts, terminals};

/// The pause between two looks while a program is about to sleep, and the number of such pauses.
const SHORT_PAUSE: Duration = Duration::from_micros(20);
const SHORT_PAUSES: u32 = 2;
/// The pause between two looks otherwise.
const LONG_PAUSE: Duration = Duration::from_millis(1);
/// The processor time that a program may use while the clock waits for it. The library of a cloud takes several seconds to load.
const COMPUTING_LIMIT: Duration = Duration::from_secs(30);
/// The real time after which the processor time of a wait begins to count. Reading it at each wait would cost too much.
const LONG_WAIT: Duration = Duration::from_secs(1);
/// The real time after which a program counts as stuck, as on a dead disk.
const STUCK_LIMIT: Duration = Duration::from_secs(900);

/// The state of all threads at one look, by their ids.
type ThreadStates = BTreeMap<u32, ThreadState>;

/// Something that has a deadline. At the same instant they come in this order, so a device answers just before a timeout.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Due {
    OwnTimer,
    Alarm { process: u32, slot: usize },
    Wait { thread: u32, slot: usize },
}

/// Returns whether a thread was last seen in the very wait that this slot stands for.
fn sleeps_in(page: &Page, thread: &Thread, slot: &WaitSlot) -> bool {
    if slot.thread.load(SeqCst) != thread.id {
        return false;
    }
    let is_latest = page.latest_wait(thread.id).is_some_and(|latest| std::ptr::eq(latest, slot));
    match thread.last_wait {
        Some(KernelWait::TimedFutex(address)) => {
            slot.limit_address.load(SeqCst) == address
                || (is_latest && is_copy_of_limit(page, thread, address))
        }
        Some(KernelWait::Poll) => is_latest,
        _ => false,
    }
}

/// Returns whether the timeout at this address was computed from the limit of a slot. Some functions of
/// glibc 2.28 give the kernel the time that is left, and compute it again after a signal.
fn is_copy_of_limit(page: &Page, thread: &Thread, address: u64) -> bool {
    page.waits.iter().all(|slot| slot.limit_address.load(SeqCst) != address)
        && thread.seconds_at(address).is_some_and(|seconds| (FAR_FUTURE / 2..=FAR_FUTURE).contains(&seconds))
}

/// Returns what the library has reported as an error.
fn check_reports(page: &Page) -> Result<(), Ungoverned> {
    if page.has_overflowed.load(SeqCst) != 0 {
        return Err(Ungoverned::Overflow);
    }
    let Some(obstacle) = page.obstacle() else { return Ok(()) };
    let program = ProgramName::read(&page.culprit);
    Err(match obstacle {
        Obstacle::ForeignTimer => Ungoverned::ForeignTimer(program),
        Obstacle::ForeignClock => Ungoverned::ForeignClock(program),
        Obstacle::StrayProgram => Ungoverned::StrayProgram(program),
        Obstacle::MissingFunction => Ungoverned::MissingFunction(program),
    })
}

/// The queues could be read when the library was installed, so a failure means that descriptors have run out.
fn has_queued_packets() -> Result<bool, Ungoverned> {
    threads::has_queued_packets().ok_or(Ungoverned::Overflow)
}

/// The keeper of a clock while it governs programs.
pub(crate) struct ClockKeeper<'a> {
    state: &'a ClockState,
    leader: Option<u32>,
    threads: BTreeMap<u32, Thread>,
    /// The thread that was busy at the last look. It usually still is.
    last_busy: Option<u32>,
    /// The number of short pauses that are left before the pauses become long again.
    short_pauses: u32,
    /// The progress of the programs when they were last seen at rest.
    progress_at_rest: u64,
}

impl<'a> ClockKeeper<'a> {
    pub(crate) fn new(state: &'a ClockState, leader: Option<u32>) -> Self {
        if let Some(leader) = leader {
            state.processes().apply(leader, ProcessEvent::Spawned, ProgramName::of_process(leader));
        }
        ClockKeeper {
            state,
            leader,
            threads: BTreeMap::new(),
            last_busy: None,
            short_pauses: 0,
            progress_at_rest: 0,
        }
    }

    /// Makes one jump after another, and returns only if a program cannot be governed.
    pub(crate) async fn keep_time(&mut self) -> Result<Infallible, Ungoverned> {
        let page = &self.state.page;
        let mut progress_at_last_poll = None;
        loop {
            let states = self.wait_for_rest().await?;
            if self.leader.is_some_and(|leader| self.has_ended(leader, &states)) {
                return std::future::pending().await;
            }
            if let Some(thread) = self.find_missed_wake_up(&states) {
                return Err(Ungoverned::MissedWakeUp(thread.name()));
            }

            // Before a jump, give the terminals and our waiting tasks a chance to make progress at the current time.
            // The terminals are polled again only if a wait has begun or ended since the last poll.
            if progress_at_last_poll != Some(self.progress_at_rest) {
                progress_at_last_poll = Some(self.progress_at_rest);
                let may_have_woken = self.poll_terminals();
                if may_have_woken {
                    self.short_pauses = SHORT_PAUSES;
                    continue;
                }
            }
            let has_released = self.state.release_rest_waiters();
            if has_released {
                progress_at_last_poll = None;
                self.short_pauses = SHORT_PAUSES;
                continue;
            }

            let Some((deadline, due)) = self.next_due() else {
                // Something from outside may still wake a program or a task, which then sets a deadline.
                self.pause().await;
                continue;
            };
            page.now.fetch_max(deadline, SeqCst);
            page.work.store(0, SeqCst);
            self.fire(due);
            progress_at_last_poll = None;
            if due != Due::OwnTimer {
                self.pause().await;
            }
        }
    }

    fn has_ended(&self, process: u32, states: &ThreadStates) -> bool {
        let mut threads = self.threads.values().filter(|thread| thread.process == process);
        threads.all(|thread| states.get(&thread.id) == Some(&ThreadState::Ended))
    }

    /// Returns a thread that is at rest in a wait that has expired. Nothing would end that wait, so it would look like a hang.
    ///
    /// The signal is lost if the program ignores it, or if something from outside has woken the thread just before it was sent.
    fn find_missed_wake_up(&self, states: &ThreadStates) -> Option<&Thread> {
        let page = &self.state.page;
        page.waits.iter().filter(|slot| slot.is_expired.load(SeqCst) != 0).find_map(|slot| {
            let thread = self.threads.get(&slot.thread.load(SeqCst))?;
            // A thread that was killed keeps its slot until it is reaped, and a stopped one takes the signal when it is continued.
            let is_asleep = matches!(states.get(&thread.id), Some(ThreadState::Asleep { .. }));
            (is_asleep && sleeps_in(page, thread, slot) && !thread.is_stopped()).then_some(thread)
        })
    }

    /// Returns when no thread and no task can go on before time passes.
    pub(crate) async fn wait_for_rest(&mut self) -> Result<ThreadStates, Ungoverned> {
        let page = &self.state.page;
        let (real_start, virtual_start) = (Instant::now(), page.now.load(SeqCst));
        let mut used_before = None;
        loop {
            let rest = self.look_for_rest().await;
            // The reports come first, because they may be the cause of an unknown wait.
            check_reports(page)?;
            if let Some(states) = rest? {
                if self.state.processes().outsiders.is_empty() {
                    return Ok(states);
                }
                self.dismiss_outsiders();
                continue;
            }

            self.check_real_sleeps()?;
            self.check_computing(real_start.elapsed(), &mut used_before)?;
            // Only a program that sends requests without a pause moves the clock while it is busy.
            if page.now.load(SeqCst) != virtual_start {
                self.fire_overdue();
            }
            self.pause().await;
        }
    }

    /// Checks, when all is at rest, that each program without the library was static and has ended. No time
    /// has passed since its start then, so it has only computed.
    fn check_outsiders(&self, states: &ThreadStates) -> Result<(), Ungoverned> {
        for (process, outsider) in &self.state.processes().outsiders {
            if !outsider.is_static || !self.has_ended(*process, states) {
                return Err(Ungoverned::IgnoresClock(outsider.name.clone()));
            }
        }
        Ok(())
    }

    /// Replaces the static programs that have ended with the processes that they have left running. They do
    /// not report their forks, so only the inherited variables lead to those.
    fn dismiss_outsiders(&self) {
        let mut known = self.state.processes();
        known.outsiders.clear();
        for process in threads::process_ids() {
            if !self.threads.contains_key(&process) && self.state.page.is_given_to(process) {
                known.apply(process, ProcessEvent::SpawnedStatic, ProgramName::of_process(process));
            }
        }
    }

    /// Notices a static program that sleeps while others are busy. It may have ended by the time they rest.
    fn check_real_sleeps(&self) -> Result<(), Ungoverned> {
        let mut known = self.state.processes();
        known.read_events(&self.state.page, false);
        for (process, outsider) in &known.outsiders {
            if outsider.is_static && threads::sleeps_in_real_time(*process) {
                return Err(Ungoverned::IgnoresClock(outsider.name.clone()));
            }
        }
        Ok(())
    }

    /// Gives up on programs that do not come to rest. Their processor time counts, which load does not add to.
    ///
    /// `used_before` keeps what they had used when the wait became long, so that a long life does not count.
    fn check_computing(
        &self,
        waited: Duration,
        used_before: &mut Option<Duration>,
    ) -> Result<(), Ungoverned> {
        if waited <= LONG_WAIT {
            return Ok(());
        }
        let read_used = || -> Duration {
            self.state.processes().living.iter().copied().map(threads::processor_time).sum()
        };
        let used_before = *used_before.get_or_insert_with(read_used);
        if waited <= COMPUTING_LIMIT {
            return Ok(());
        }
        if read_used().saturating_sub(used_before) <= COMPUTING_LIMIT && waited <= STUCK_LIMIT {
            return Ok(());
        }

        let busy = self.last_busy.and_then(|id| self.threads.get(&id));
        Err(Ungoverned::NeverWaits(busy.map(Thread::name).unwrap_or_default()))
    }

    /// Waits a moment before the next look. The bell or a new waiting task ends a long pause early.
    async fn pause(&mut self) {
        if self.short_pauses > 0 {
            self.short_pauses -= 1;
            // The timers of tokio count whole milliseconds.
            std::thread::sleep(SHORT_PAUSE);
            return;
        }
        let bell = &self.state.bell;
        let wake_up = async {
            tokio::select! {
                _ = bell.readable() => {}
                () = self.state.new_rest_waiter.notified() => {}
            }
        };
        if tokio::time::timeout(LONG_PAUSE, wake_up).await.is_ok() {
            while matches!(bell.try_read(&mut [0; 64]), Ok(1..)) {}
            self.short_pauses = SHORT_PAUSES;
        }
    }

    /// Takes two looks at all threads, and returns their states if everything is at rest.
    async fn look_for_rest(&mut self) -> Result<Option<ThreadStates>, Ungoverned> {
        let last_busy = self.last_busy.and_then(|id| self.threads.get(&id)?.state());
        if matches!(last_busy, Some((ThreadState::Busy, _))) {
            return Ok(None);
        }
        let Some(states) = self.find_threads() else { return Ok(None) };
        // The kernel may not have delivered a request yet. An answer that is under way is seen below.
        if starts::is_any_under_way() || has_queued_packets()? {
            return Ok(None);
        }
        let processes =
            self.threads.values().filter(|thread| thread.id == thread.process).map(|thread| thread.process);
        self.state.processes().terminals.flush_to_slaves(processes);
        // The runtime polls the sockets after each of these signals. The tasks then read, and may connect to a program.
        for _ in 0..3 {
            self.state.idle.notified().await;
        }
        // A status says "asleep" while some calls still work, such as waitpid(2), and waking a thread counts no switch. So each thread
        // must be shown to be off its processor before the switches are compared.
        let wait_check = self.check_waits(&states);
        if wait_check == Ok(false) {
            return Ok(None);
        }
        self.progress_at_rest = self.state.page.progress.load(SeqCst);
        // This is the second look. It also reads the new events of the processes, of which there must be none.
        let is_unchanged = |(id, before): (&u32, &ThreadState)| {
            self.threads.get(id).and_then(Thread::state).is_some_and(|(now, _)| now == *before)
        };
        let is_at_rest = self.state.holds.load(SeqCst) == 0
            && !starts::is_any_under_way()
            && !has_queued_packets()?
            && !filters::has_open_question()
            && states.iter().all(is_unchanged)
            && !self.state.processes().read_events(&self.state.page, true);
        // An unknown wait matters only if the clock would jump past it.
        if !is_at_rest {
            return Ok(None);
        }
        self.state.processes().terminals.confirm();
        self.check_outsiders(&states)?;
        wait_check.map(|_| Some(states))
    }

    /// Finds the threads of the known processes and of their descendants. Returns `None` if one of them is busy.
    fn find_threads(&mut self) -> Option<ThreadStates> {
        let mut known = self.state.processes();
        known.read_events(&self.state.page, false);
        let mut states = ThreadStates::new();
        let mut unvisited = Vec::from_iter(known.living.iter().copied());
        while let Some(process) = unvisited.pop() {
            if states.contains_key(&process) {
                continue;
            }
            let Some((main_state, thread_count)) =
                self.thread(process, process).and_then(|main| main.state())
            else {
                self.threads.remove(&process);
                // Whatever it did last may have woken a thread that has been looked at. The second look shows that.
                known.living.remove(&process);
                continue;
            };
            let ids = if thread_count > 1 { threads::thread_ids(process) } else { vec![process] };
            for id in ids {
                self.last_busy = Some(id);
                let thread = self.thread(process, id)?;
                let state = if id == process { main_state } else { thread.state()?.0 };
                if state == ThreadState::Busy {
                    return None;
                }
                states.insert(id, state);
                unvisited.extend(thread.children()?);
            }
            // A thread may have started another one, and fallen asleep, since they were listed.
            let thread_count = if thread_count > 1 { self.thread(process, process)?.state()?.1 } else { 1 };
            let is_of_process =
                |id: &&u32| self.threads.get(id).is_some_and(|thread| thread.process == process);
            if states.keys().filter(is_of_process).count() != thread_count {
                // A thread has come or gone meanwhile.
                return None;
            }
        }
        self.last_busy = None;
        self.threads.retain(|id, _| states.contains_key(id));
        Some(states)
    }

    /// Returns a thread, and opens its files if it is new. Returns `None` if it is gone.
    fn thread(&mut self, process: u32, id: u32) -> Option<&mut Thread> {
        match self.threads.entry(id) {
            Entry::Occupied(entry) => Some(entry.into_mut()),
            Entry::Vacant(entry) => {
                // The callers take the thread for gone, but the flag is checked before the clock jumps.
                let Ok(opened) = Thread::open(process, id) else {
                    self.state.page.has_overflowed.store(1, SeqCst);
                    return None;
                };
                Some(entry.insert(opened?))
            }
        }
    }

    /// Checks that no thread waits for a real timer. Returns false if one is not asleep after all.
    fn check_waits(&mut self, states: &ThreadStates) -> Result<bool, Ungoverned> {
        let page = &self.state.page;
        for thread in self.threads.values_mut() {
            let Some(ThreadState::Asleep { switches }) = states.get(&thread.id).copied() else { continue };
            let Some(wait) = thread.kernel_wait() else { return Ok(false) };
            if thread.checked_at == Some(switches) {
                continue;
            }
            let unknown_call = match wait {
                KernelWait::Untimed | KernelWait::Poll => None,
                KernelWait::Read(descriptor) => {
                    terminals::unknown_read(thread.process, descriptor).map(str::to_owned)
                }
                KernelWait::TimedFutex(_) => {
                    let is_known = page.waits.iter().any(|slot| sleeps_in(page, thread, slot));
                    if is_known { None } else { Some("futex".to_owned()) }
                }
                KernelWait::Unknown(Some(number)) => Some(number.to_string()),
                KernelWait::Unknown(None) => Some("unknown".to_owned()),
            };
            if let Some(call) = unknown_call {
                return Err(Ungoverned::UnknownWait { program: thread.name(), call });
            }
            thread.checked_at = Some(switches);
        }
        Ok(true)
    }

    /// Returns the index, the slot and the thread of each wait that has not expired.
    fn waits(&self) -> impl Iterator<Item = (usize, &WaitSlot, &Thread)> {
        let slots =
            self.state.page.waits.iter().enumerate().filter(|(_, slot)| slot.is_expired.load(SeqCst) == 0);
        slots.filter_map(|(index, slot)| Some((index, slot, self.threads.get(&slot.thread.load(SeqCst))?)))
    }

    /// Makes the programs that wait for the master of a terminal poll it again. Returns whether a program may have woken
    /// since they were at rest.
    fn poll_terminals(&self) -> bool {
        let known = self.state.processes();
        let mut has_poked = false;
        for (_, slot, thread) in self.waits() {
            if slot.is_poll.load(SeqCst) != 0
                && known.terminals.has_master(thread.process)
                && sleeps_in(&self.state.page, thread, slot)
            {
                thread.signal(WAKE_SIGNAL);
                has_poked = true;
            }
        }
        // The kernel may have delivered the output of a terminal after the second look. Its reader then has no wait left to find.
        has_poked || self.state.page.progress.load(SeqCst) != self.progress_at_rest
    }

    fn deadlines(&self) -> impl Iterator<Item = (u64, Due)> {
        let own_timer = self.state.next_timer().map(|deadline| (deadline, Due::OwnTimer));
        let alarms = self.state.page.alarms.iter().enumerate().filter_map(|(slot, alarm)| {
            let (process, deadline) = (alarm.process.load(SeqCst), alarm.deadline.load(SeqCst));
            (deadline != 0 && self.threads.contains_key(&process))
                .then_some((deadline, Due::Alarm { process, slot }))
        });
        let waits = self
            .waits()
            .map(|(slot, wait, thread)| (wait.deadline.load(SeqCst), Due::Wait { thread: thread.id, slot }));
        own_timer.into_iter().chain(alarms).chain(waits).filter(|(deadline, _)| *deadline != NEVER)
    }

    /// Frees the slots of programs that were killed, and returns the earliest deadline.
    fn next_due(&self) -> Option<(u64, Due)> {
        let page = &self.state.page;
        let is_gone = |id: u32| id != 0 && !self.threads.contains_key(&id);
        for slot in page.waits.iter().filter(|slot| is_gone(slot.thread.load(SeqCst))) {
            slot.thread.store(0, SeqCst);
        }
        for slot in page.alarms.iter().filter(|slot| is_gone(slot.process.load(SeqCst))) {
            slot.deadline.store(0, SeqCst);
            slot.process.store(0, SeqCst);
        }
        self.deadlines().min()
    }

    /// Ends the waits that a loop of requests has carried the clock past.
    fn fire_overdue(&mut self) {
        let page = &self.state.page;
        // `deadlines` sees only the threads that are known, so open all that have a slot.
        let waiting = page.waits.iter().map(|slot| (slot.process.load(SeqCst), slot.thread.load(SeqCst)));
        let alarmed =
            page.alarms.iter().map(|slot| slot.process.load(SeqCst)).map(|process| (process, process));
        for (process, id) in waiting.chain(alarmed).filter(|(_, id)| *id != 0) {
            self.thread(process, id);
        }
        let now = page.now.load(SeqCst);
        let mut overdue = Vec::from_iter(self.deadlines().filter(|(deadline, _)| *deadline <= now));
        overdue.sort_unstable();
        for (_, due) in overdue {
            let is_ready = match due {
                // A signal that came just before the thread sleeps would be lost. And the slot may hold a new wait by now.
                Due::Wait { thread, slot } => {
                    self.threads.get_mut(&thread).and_then(Thread::kernel_wait).is_some()
                        && page.waits[slot].deadline.load(SeqCst) <= now
                }
                Due::OwnTimer | Due::Alarm { .. } => true,
            };
            if is_ready {
                self.fire(due);
            }
        }
    }

    /// Ends a wait, or makes a timer expire.
    fn fire(&self, due: Due) {
        let page = &self.state.page;
        match due {
            Due::OwnTimer => self.state.fire_timer(),
            Due::Alarm { process, slot } => {
                alarms::expire(&page.alarms[slot], process, page.now.load(SeqCst))
            }
            Due::Wait { thread, slot } => {
                page.waits[slot].limit[0].store(0, SeqCst);
                page.waits[slot].is_expired.store(1, SeqCst);
                // The signal would cut any other call short. A wait that a handler has interrupted finds the flag afterwards.
                if let Some(thread) = self.threads.get(&thread)
                    && sleeps_in(page, thread, &page.waits[slot])
                {
                    thread.signal(WAKE_SIGNAL);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ClockLibrary, VirtualTime};

    #[test]
    fn a_wait_that_ends_just_after_the_second_look_prevents_the_jump() {
        let library = ClockLibrary::install().unwrap();
        let VirtualTime { clock, runtime } = VirtualTime::start(&library, Duration::ZERO).unwrap();
        let state = clock.state().unwrap();
        let mut keeper = ClockKeeper::new(state, None);
        state.page.progress.fetch_add(1, SeqCst);
        runtime.block_on(keeper.wait_for_rest()).unwrap();
        assert!(!keeper.poll_terminals());
        state.page.progress.fetch_add(1, SeqCst);
        assert!(keeper.poll_terminals());
    }
}
