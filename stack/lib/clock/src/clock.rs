//! The clock of our own code, which is real or virtual.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::time::{Duration, Instant};

use tokio::net::unix::pipe;
use tokio::runtime::Runtime;
use tokio::sync::Notify;

use crate::files::SharedPage;
use crate::keeper::ClockKeeper;
use crate::state::ClockState;
use crate::{ClockLibrary, Ungoverned};

/// The longest real sleep. A later deadline could overflow an `Instant`.
const LONGEST_SLEEP: Duration = Duration::from_secs(1 << 30);

/// A clock that counts from its start. All clones show the same time.
#[derive(Clone, Debug)]
pub struct Clock(ClockKind);

#[derive(Clone, Debug)]
enum ClockKind {
    Real(Instant),
    Virtual(Arc<ClockState>),
}

/// A virtual clock with its runtime. Every task that talks to the programs must run there, or the clock would jump while it works.
#[derive(Debug)]
pub struct VirtualTime {
    /// The clock.
    pub clock: Clock,
    /// The runtime, which runs its tasks on the thread that blocks on it.
    pub runtime: Runtime,
}

impl VirtualTime {
    /// Starts a clock that shows `now`.
    ///
    /// # Errors
    /// Its files cannot be made.
    pub fn start(library: &ClockLibrary, now: Duration) -> io::Result<Self> {
        Self::start_in(library, None, now)
    }

    /// Like [`start`](Self::start), for programs that can write only to `folder`. The clock keeps its files there.
    ///
    /// # Errors
    /// As for [`start`](Self::start).
    pub fn start_in(
        library: &ClockLibrary,
        folder: Option<&std::path::Path>,
        now: Duration,
    ) -> io::Result<Self> {
        let idle = Arc::new(Notify::new());
        let on_park = Arc::clone(&idle);
        let mut builder = tokio::runtime::Builder::new_current_thread();
        let runtime = builder.enable_all().on_thread_park(move || on_park.notify_waiters()).build()?;
        let (page, bell) = SharedPage::create(library, folder)?;
        page.now.store(now.as_nanos() as u64, SeqCst);
        let bell = {
            let _inside = runtime.enter();
            pipe::Receiver::from_file_unchecked(bell)?
        };
        let state = ClockState::new(page, bell, idle);
        Ok(VirtualTime { clock: Clock(ClockKind::Virtual(Arc::new(state))), runtime })
    }
}

impl Clock {
    /// Starts a real clock.
    #[must_use]
    pub fn real() -> Self {
        Clock(ClockKind::Real(Instant::now()))
    }

    pub(crate) fn state(&self) -> Option<&ClockState> {
        match &self.0 {
            ClockKind::Real(_) => None,
            ClockKind::Virtual(state) => Some(state),
        }
    }

    /// Returns whether it is virtual.
    #[must_use]
    pub fn is_virtual(&self) -> bool {
        self.state().is_some()
    }

    /// Returns the time since its start.
    #[must_use]
    pub fn now(&self) -> Duration {
        match &self.0 {
            ClockKind::Real(start) => start.elapsed(),
            ClockKind::Virtual(state) => Duration::from_nanos(state.page.now.load(SeqCst)),
        }
    }

    /// Counts a request of a program, so that time passes for one that polls without a pause.
    pub fn count_request(&self) {
        if let Some(state) = self.state() {
            state.page.count_request();
        }
    }

    /// Waits until the clock shows this time.
    pub async fn sleep_until(&self, at: Duration) {
        let at = at.min(LONGEST_SLEEP);
        match &self.0 {
            ClockKind::Real(start) => tokio::time::sleep_until((*start + at).into()).await,
            ClockKind::Virtual(state) => state.sleep_until(at.as_nanos() as u64).await,
        }
    }

    /// Waits for a while.
    pub async fn sleep(&self, duration: Duration) {
        self.sleep_until(self.now().saturating_add(duration)).await;
    }

    /// Returns the result of `work`, or `None` if it takes longer than `limit`.
    pub async fn timeout<T>(&self, limit: Duration, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            result = work => Some(result),
            () = self.sleep(limit) => None,
        }
    }

    /// Waits until the programs have done all that they can do now. No time passes, and a real clock returns at once.
    pub async fn wait_for_programs(&self) {
        if let Some(state) = self.state() {
            state.wait_for_rest().await;
        }
    }

    /// Keeps a virtual clock still until the real timers that are due now have fired. Call it where a library is about to sleep for
    /// no time, which tokio rounds up to a millisecond.
    pub fn hold_for_real_timers(&self) {
        let ClockKind::Virtual(state) = &self.0 else { return };
        state.holds.fetch_add(1, SeqCst);
        let state = Arc::clone(state);
        tokio::spawn(async move {
            tokio::time::sleep(Duration::from_millis(1)).await;
            state.holds.fetch_sub(1, SeqCst);
        });
    }

    /// Adds the variables that make a program follow this clock.
    pub fn set_variables(&self, variables: &mut BTreeMap<String, String>) {
        if let Some(state) = self.state() {
            state.page.set_variables(variables);
        }
    }

    /// Waits for `work`. A virtual clock moves only meanwhile, whenever all programs that follow it wait.
    ///
    /// `leader` is a process that was started with the [variables](Self::set_variables), and whose end `work` is waiting for. Once
    /// it has ended, the clock stands still, however long that news takes.
    ///
    /// # Errors
    /// A program does something that the clock cannot govern.
    pub async fn govern<T>(
        &self,
        leader: Option<u32>,
        work: impl Future<Output = T>,
    ) -> Result<T, Ungoverned> {
        let Some(state) = self.state() else { return Ok(work.await) };
        state.check()?;
        let mut keeper = ClockKeeper::new(state, leader);
        tokio::select! {
            biased;
            result = work => Ok(result),
            Err(error) = keeper.keep_time() => Err(state.fail(error)),
        }
    }

    /// Waits until the programs and our own tasks have done all that they can do without any time passing, and checks that all
    /// programs have followed the clock. Call it before you rely on a run.
    ///
    /// # Errors
    /// A program has done something that the clock cannot govern.
    pub async fn settle(&self) -> Result<(), Ungoverned> {
        let Some(state) = self.state() else { return Ok(()) };
        state.check()?;
        let mut keeper = ClockKeeper::new(state, None);
        loop {
            keeper.wait_for_rest().await.map_err(|error| state.fail(error))?;
            if !state.release_rest_waiters() {
                return Ok(());
            }
        }
    }
}
