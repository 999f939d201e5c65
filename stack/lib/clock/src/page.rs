//! The layout of the page: the shared memory through which programs follow a virtual clock.
//!
//! Two sides map the page, and both compile this file:
//!
//! * The library that is preloaded into each program reads the time from it, and writes the deadline of each wait into it.
//! * The keeper runs in our own process. When all programs wait, it moves the time to the earliest deadline and ends that wait.
//!   This is called a jump.
//!
//! A program in a busy loop never waits. So the page also counts [`Work`], and makes time pass when there has been too much of it.
//!
//! All fields are atomic integers, so any bytes are a valid page, and zeros are a clock at its start. Times are nanoseconds.

// Each side uses its own part of the definitions.
#![allow(dead_code)]

use core::sync::atomic::Ordering::SeqCst;
use core::sync::atomic::{AtomicI32, AtomicI64, AtomicU8, AtomicU32, AtomicU64};

/// The signal with which the keeper ends a wait. Programs that use real-time signals count them from the other end.
pub(crate) const WAKE_SIGNAL: i32 = 62;
/// The variable that holds the path of the page.
pub(crate) const PAGE_VARIABLE: &core::ffi::CStr = c"FENCELAB_CLOCK";
/// The mode with which the library opens files. The kernel ignores it, because no file is created, and a sandbox's filter
/// lets such a call pass without a question.
pub(crate) const OWN_OPEN_MODE: u32 = 0xc10c_0000;
/// The deadline of a wait that has none.
pub(crate) const NEVER: u64 = u64::MAX;
/// The nanoseconds that are added to each wait, because a program may rely on the clock being past its deadline afterwards.
pub(crate) const LATENESS: u64 = 50_000;
/// Seconds that no clock reaches, and that the kernel can still count in nanoseconds.
pub(crate) const FAR_FUTURE: i64 = 1 << 33;

/// The units of work that programs may do between two jumps without any time passing.
///
/// If each reading of the clock took time, the order of two deadlines would depend on the scheduler. If no reading ever took time,
/// a busy loop that watches the clock would never end.
const FREE_WORK: u64 = 20_000;
/// The nanoseconds that each unit of work beyond [`FREE_WORK`] takes.
const NANOS_PER_WORK: u64 = 50_000;
/// The units of work between two pauses of a busy loop.
const WORK_PER_PAUSE: u64 = 1000;
/// The nanoseconds for which the library pauses a busy loop.
///
/// The pause is an ordinary wait. If the program moved the clock by itself, it could skip the deadlines of other programs.
pub(crate) const BUSY_PAUSE: u64 = WORK_PER_PAUSE * NANOS_PER_WORK;

/// An encoded [`ProcessEvent`] has the process id in its low bits, and the kind of event from this bit on.
const EVENT_KIND_SHIFT: u32 = 32;

/// Something that a busy loop may do. The value of each variant is its cost in units of work.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Work {
    ReadClock = 1,
    Request = 20,
    StartProgram = 200,
}

/// A path as a C string, padded with zeros.
pub(crate) type SharedText = [AtomicU8; 512];

/// The name of a program, cut to this size or padded with zeros.
pub(crate) type SharedName = [AtomicU8; 32];

fn store_name(shared: &SharedName, name: &[u8]) {
    for (index, cell) in shared.iter().enumerate() {
        cell.store(name.get(index).copied().unwrap_or_default(), SeqCst);
    }
}

/// Something that a program does, and that the clock cannot govern.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Obstacle {
    /// It asks for a timer that this clock does not have.
    ForeignTimer = 1,
    /// It starts another program that cannot follow this clock.
    StrayProgram,
    /// It calls a function that the preloaded library has, but this C library does not.
    MissingFunction,
    /// It opens a file that shows the real time.
    ForeignClock,
}

/// The state of one clock.
#[repr(C)]
pub(crate) struct Page {
    /// The time since the start.
    pub(crate) now: AtomicU64,
    /// What `CLOCK_REALTIME` shows at the start.
    pub(crate) start_date: AtomicU64,
    /// What the steady clocks show at the start.
    pub(crate) start_uptime: AtomicU64,
    /// The units of work since the last jump.
    pub(crate) work: AtomicU64,
    /// Grows whenever a wait begins or ends.
    pub(crate) progress: AtomicU64,
    /// The number of entries of `events` that have been reserved, including those that did not fit.
    pub(crate) event_count: AtomicU32,
    /// The first [`Obstacle`], or 0.
    obstacle: AtomicU32,
    /// Set once that obstacle has been reported with its `culprit`.
    has_obstacle: AtomicU32,
    /// The program that has caused it.
    pub(crate) culprit: SharedName,
    /// Set if a table, such as `waits`, `alarms` or `events`, was too small.
    pub(crate) has_overflowed: AtomicU32,
    /// The path of this page. The library adds it to the environment of each program that is started.
    pub(crate) own_path: SharedText,
    /// The path of the preloaded library, which is added to the environment too.
    pub(crate) library_path: SharedText,
    /// The path of the bell, which is a FIFO. A program writes a byte to it to make the keeper check the programs at once.
    pub(crate) bell_path: SharedText,
    /// The waits that are in progress.
    pub(crate) waits: [WaitSlot; 256],
    /// The timers that programs have set.
    pub(crate) alarms: [AlarmSlot; 64],
    /// A log of encoded [`ProcessEvent`]s, which programs append to and the keeper reads.
    pub(crate) events: [AtomicU64; 1 << 16],
    /// A ring with the names of the programs that the latest events have started.
    names: [SharedName; 1024],
}

/// A thread that waits. It sleeps in the kernel without a timeout, until the keeper sends it [`WAKE_SIGNAL`].
#[repr(C)]
pub(crate) struct WaitSlot {
    /// The id of the thread, or 0 if the slot is free.
    pub(crate) thread: AtomicU32,
    pub(crate) process: AtomicU32,
    pub(crate) deadline: AtomicU64,
    /// A sequence number, which is higher for a later wait.
    /// A thread has several slots if a signal handler waits, or has left a wait with longjmp(3).
    pub(crate) serial: AtomicU64,
    /// The address of `limit` in the thread's process. The kernel shows it while the thread waits for a futex with this limit.
    pub(crate) limit_address: AtomicU64,
    /// Whether it also waits for file descriptors.
    pub(crate) is_poll: AtomicU32,
    /// Set by the keeper: the deadline has come.
    pub(crate) is_expired: AtomicU32,
    /// Set by the handler of the keeper's signal. Unless the deadline has come, the thread must repeat its call.
    pub(crate) is_poked: AtomicU32,
    /// A `timespec` for the functions of the C library that go on waiting after a signal. They read it again then, so the keeper
    /// ends their wait by moving it from the far future to the past.
    pub(crate) limit: [AtomicI64; 2],
}

/// A timer that sends a signal.
#[repr(C)]
pub(crate) struct AlarmSlot {
    /// The id of the process, or 0 if the slot is free.
    pub(crate) process: AtomicU32,
    /// Whether it comes from timer_create(2). Such a timer ends with an exec, while that of alarm(2) goes on.
    pub(crate) is_created: AtomicU32,
    /// The clock to which its absolute times refer.
    pub(crate) clock: AtomicI32,
    /// The signal that it sends, or 0 for none.
    pub(crate) signal: AtomicI32,
    /// The thread that gets the signal, or 0 for the whole process.
    pub(crate) thread: AtomicU32,
    /// The `sigval` that comes with the signal.
    pub(crate) value: AtomicU64,
    /// The time at which the timer expires, or 0 while it is not set.
    pub(crate) deadline: AtomicU64,
    /// The period of the timer, or 0 if it does not repeat.
    pub(crate) interval: AtomicU64,
}

/// A change in a process that the library reports to the keeper.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum ProcessEvent {
    /// It follows the clock.
    Joined = 1,
    /// It is about to become another program, which has to join again.
    Executes,
    /// Its parent has started it as another program. It may have joined already.
    Spawned,
    /// Its parent has forked it.
    Forked,
    /// It has opened a pseudo-terminal.
    OpenedTerminal,
    /// Like `Executes`, for a static program, which cannot join.
    ExecutesStatic,
    /// Like `Spawned`, for a static program.
    SpawnedStatic,
}

impl ProcessEvent {
    fn encode(self, process: u32) -> u64 {
        (self as u64) << EVENT_KIND_SHIFT | u64::from(process)
    }

    /// Returns the process and its event, or `None` for an entry that has not been written yet.
    pub(crate) fn decode(word: u64) -> Option<(u32, Self)> {
        let event = match word >> EVENT_KIND_SHIFT {
            1 => ProcessEvent::Joined,
            2 => ProcessEvent::Executes,
            3 => ProcessEvent::Spawned,
            4 => ProcessEvent::Forked,
            5 => ProcessEvent::OpenedTerminal,
            6 => ProcessEvent::ExecutesStatic,
            7 => ProcessEvent::SpawnedStatic,
            _ => return None,
        };
        Some((word as u32, event))
    }
}

impl Page {
    /// Counts some work, and returns whether there has been so much that time has to pass.
    pub(crate) fn count(&self, work: Work) -> bool {
        self.work.fetch_add(work as u64, SeqCst) >= FREE_WORK
    }

    /// Counts a request that a program has sent to our own code.
    ///
    /// That program may never call the library, so it cannot be made to pause. Once the free work is used up, the clock therefore
    /// moves at once.
    pub(crate) fn count_request(&self) {
        if self.count(Work::Request) {
            self.now.fetch_add(Work::Request as u64 * NANOS_PER_WORK, SeqCst);
        }
    }

    /// Ends the pause of a busy loop.
    ///
    /// The jump that ended the pause has reset the count of work. The loop will go on, so it gets only [`WORK_PER_PAUSE`] units
    /// until its next pause.
    pub(crate) fn end_pause(&self) {
        self.work.store(FREE_WORK - WORK_PER_PAUSE, SeqCst);
    }

    /// Returns the wait that a thread has begun last.
    pub(crate) fn latest_wait(&self, thread: u32) -> Option<&WaitSlot> {
        let slots = self.waits.iter().filter(|slot| slot.thread.load(SeqCst) == thread);
        slots.max_by_key(|slot| slot.serial.load(SeqCst))
    }

    /// Reports an obstacle. Only the first one is kept.
    pub(crate) fn report(&self, obstacle: Obstacle, program: &[u8]) {
        if self.obstacle.compare_exchange(0, obstacle as u32, SeqCst, SeqCst).is_ok() {
            store_name(&self.culprit, program);
        }
        self.has_obstacle.store(1, SeqCst);
    }

    pub(crate) fn obstacle(&self) -> Option<Obstacle> {
        if self.has_obstacle.load(SeqCst) == 0 {
            return None;
        }
        Some(match self.obstacle.load(SeqCst) {
            1 => Obstacle::ForeignTimer,
            2 => Obstacle::StrayProgram,
            3 => Obstacle::MissingFunction,
            _ => Obstacle::ForeignClock,
        })
    }

    /// Returns the name that belongs to an event, unless a later one has taken its place.
    pub(crate) fn name_of_event(&self, index: usize) -> Option<&SharedName> {
        let is_recent = self.event_count.load(SeqCst) as usize <= index + self.names.len();
        is_recent.then(|| &self.names[index % self.names.len()])
    }

    /// Appends an event to the log.
    pub(crate) fn record(&self, process: u32, event: ProcessEvent) {
        self.record_named(process, event, b"");
    }

    /// Appends an event to the log, with the name of the program that it starts.
    pub(crate) fn record_named(&self, process: u32, event: ProcessEvent, program: &[u8]) {
        let index = self.event_count.fetch_add(1, SeqCst) as usize;
        store_name(&self.names[index % self.names.len()], program);
        match self.events.get(index) {
            Some(entry) => entry.store(event.encode(process), SeqCst),
            None => self.has_overflowed.store(1, SeqCst),
        }
    }
}
