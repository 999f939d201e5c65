//! Runs the load of one node through CPG, beside its corosync.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::load::{
    DefectCounts, LoadControl, MeasuredPeriod, OfferedLoad, RingEvent, RingLoad, RingResult, seconds,
};
use crate::measure::{self, ResourceUsage};
use crate::namespaces;
use crate::ring::RingStatistics;
use crate::transport::{Error, NodeId, WaitMode};

use super::daemon::CorosyncDaemon;
use super::group::{CpgMember, GroupEvent};
use super::message::MessageDefect;
use super::sender::LoadSender;

/// How long corosync may take to start.
const STARTING: Duration = Duration::from_secs(20);
/// The interval at which it is asked meanwhile, because nothing signals that it is ready.
const ASKED_EVERY: Duration = Duration::from_millis(10);
/// The longest sleep.
const LONGEST: Duration = Duration::from_millis(50);
/// The longest sleep after corosync has refused a message, because it does not signal when it has room again.
const FULL: Duration = Duration::from_millis(1);

/// The state of a load that runs on one node of a corosync ring.
pub(super) struct CorosyncLoadRun<'a> {
    load: &'a RingLoad,
    // The fields are dropped in this order: the sender, the client, and then its server.
    voice: LoadSender,
    /// `None` after the node has left the group.
    group: Option<Arc<CpgMember>>,
    daemon: CorosyncDaemon,
    span: MeasuredPeriod<(ResourceUsage, RingStatistics)>,
    result: RingResult,
    flaws: DefectCounts,
    /// The next expected number of each sender.
    next: BTreeMap<u32, u64>,
    is_cut: bool,
    /// Whether the node should leave the group.
    wants_out: bool,
}

impl<'a> CorosyncLoadRun<'a> {
    /// Joins the group as soon as corosync allows it. Returns `None` if the load was stopped before that.
    pub(super) fn join(
        load: &'a RingLoad,
        waiting: WaitMode,
        mut daemon: CorosyncDaemon,
        wishes: &LoadControl,
    ) -> Result<Option<Self>, Error> {
        let until = Instant::now() + STARTING;
        let group = loop {
            daemon.check()?;
            if let Some(group) = CpgMember::join()? {
                break group;
            }
            if wishes.is_stopped() {
                return Ok(None);
            }
            if Instant::now() > until {
                return Err(Error::Unfit(format!("corosync does not answer after {STARTING:?}")));
            }
            std::thread::sleep(ASKED_EVERY);
        };
        Ok(Some(Self {
            load,
            voice: LoadSender::new(load, waiting),
            group: Some(Arc::new(group)),
            daemon,
            span: MeasuredPeriod::new(),
            result: RingResult::default(),
            flaws: DefectCounts::default(),
            next: BTreeMap::new(),
            is_cut: false,
            wants_out: false,
        }))
    }

    /// Runs the load until it is stopped.
    pub(super) fn run(
        mut self,
        wishes: &LoadControl,
        on_event: &mut dyn FnMut(RingEvent),
    ) -> Result<(), Error> {
        while !wishes.is_stopped() {
            self.cut(wishes.is_cut())?;
            self.mark_time(on_event)?;
            let Some(group) = self.group.clone() else {
                self.daemon.check()?;
                std::thread::sleep(self.sleep_time(true));
                continue;
            };
            if self.wants_out && group.leave()? {
                // corosync keeps delivering to a client that has left, as long as it is connected.
                self.group = None;
                continue;
            }
            let is_taken = self.voice.send_due(&group)?;
            // A failure of corosync shows here first.
            let event = match group.receive() {
                Ok(event) => event,
                Err(error) => return Err(self.daemon.check().err().unwrap_or(error)),
            };
            let is_quiet = event.is_empty();
            for event in event {
                self.handle_event(event, &group, on_event);
            }
            if is_quiet {
                group.wait(self.sleep_time(is_taken))?;
            }
        }
        self.cut(false)
    }

    /// Returns how long the node may sleep.
    fn sleep_time(&self, is_taken: bool) -> Duration {
        if !is_taken {
            return FULL;
        }
        let now = measure::now();
        let due = [self.span.next(), self.voice.next_due()].into_iter().flatten().min();
        due.map_or(LONGEST, |due| Duration::from_nanos(due.saturating_sub(now)).min(LONGEST))
    }

    /// Cuts the node off from the network, or reconnects it.
    fn cut(&mut self, is_cut: bool) -> Result<(), Error> {
        if is_cut == self.is_cut {
            return Ok(());
        }
        self.is_cut = is_cut;
        namespaces::cut(is_cut)
    }

    /// Converts a time to the first node's clock.
    fn to_common_clock(&self, now: u64) -> u64 {
        now.saturating_add_signed(self.load.clock)
    }

    /// Starts and ends the measured period.
    fn mark_time(&mut self, on_event: &mut dyn FnMut(RingEvent)) -> Result<(), Error> {
        let now = measure::now();
        // The statistics are read only when needed, because each request costs corosync time.
        if self.span.next().is_none_or(|next| now < next) {
            return Ok(());
        }
        let mark = (self.usage(), self.daemon.tally()?);
        let Some((began, (usage, tally))) = self.span.step(now, || mark) else { return Ok(()) };
        let mut result = std::mem::take(&mut self.result);
        result.seconds = seconds(now - began);
        result.usage = mark.0.since(usage);
        result.tally = mark.1.since(tally);
        result.flaws = Some(self.flaws);
        // Messages that are offered from now on are not measured.
        result.behind = self.voice.end()?;
        on_event(RingEvent::Measured(Box::new(result)));
        Ok(())
    }

    /// Returns the usage of this process and corosync together.
    fn usage(&self) -> ResourceUsage {
        ResourceUsage::now().with(self.daemon.usage())
    }

    fn handle_event(
        &mut self,
        event: GroupEvent,
        group: &Arc<CpgMember>,
        on_event: &mut dyn FnMut(RingEvent),
    ) {
        match event {
            GroupEvent::Members { at, members, is_leave } => {
                if self.span.counts() && !is_leave {
                    self.result.changes += 1;
                }
                self.handle_members(at, &members, group, on_event);
            }
            GroupEvent::Message { from, at, bytes, header } => {
                let counts = self.span.note_delivery();
                if counts {
                    self.result.messages += 1;
                    self.result.bytes += u64::try_from(bytes).unwrap_or_default();
                }
                match header {
                    Ok(header) => {
                        let next =
                            self.next.insert(from, header.number.wrapping_add(1)).unwrap_or(header.number);
                        self.flaws.sequence += u64::from(next != header.number);
                        if counts {
                            let took = self.to_common_clock(at).saturating_sub(header.born);
                            let is_own = super::node(from) == Some(self.load.own);
                            let result = &mut self.result;
                            if is_own { &mut result.returned } else { &mut result.delivery }.record(took);
                        }
                    }
                    Err(MessageDefect::Length) => self.flaws.length += 1,
                    Err(MessageDefect::Crc) => self.flaws.crc += 1,
                }
            }
        }
    }

    fn handle_members(
        &mut self,
        at: u64,
        members: &[u32],
        group: &Arc<CpgMember>,
        on_event: &mut dyn FnMut(RingEvent),
    ) {
        let members: BTreeSet<NodeId> = members.iter().filter_map(|nodeid| super::node(*nodeid)).collect();
        if members.len() == self.load.nodes && !self.span.is_set() {
            let from = self.load.begin(at, &mut self.span);
            self.voice.begin(from, group);
            // cpgbench is alone in its group, so its messages are delivered only to itself.
            self.wants_out = self.load.offer == OfferedLoad::FloodOne && self.load.own != 0;
        }
        on_event(RingEvent::Members { at: self.to_common_clock(at), members });
    }
}
