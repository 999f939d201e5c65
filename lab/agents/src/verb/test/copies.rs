//! `fencelab test DEVICE -- COMMAND`: gives the command a copy of a built-in device at each host that it contacts.
//!
//! The command runs in the usual sandbox, which blocks and notes every host that has no copy yet. Each run adds the
//! hosts and the logins that it has shown, until a run shows nothing new. That healthy run stands for the recording.

mod hosts;
mod kinds;
mod logins;
mod obstacle;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use fencelab_base::sync::lock;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::terminal::{harmless, print_notice};
use fencelab_devices::Power;
use fencelab_exec::AgentExit;
use fencelab_exec::sandbox::CallWatch;
use fencelab_serve::DeviceHandle;
use fencelab_suites::replay::{ClientCommand, ClientSettings, PreparedClient};
use fencelab_suites::{CommandPromise, CopiesRun, CopyVisit, StopHandle, TestedCommand, TestedDevice};
use fencelab_transcript::TranscriptEvent;

use self::hosts::DeviceCopy;
pub(super) use self::kinds::CopiedDevice;
use self::logins::KnownLogins;
use self::obstacle::RunReview;
use crate::verb::replay::{ChosenRecording, CommandArgs, CopyCommand, RackClient};

/// The time of a run while hosts may still be missing. A command may poll a missing one forever.
const BRIEF_RUN: Duration = Duration::from_secs(120);

/// The copies that a command has needed so far.
pub(super) struct CopyRack<'a> {
    device: &'a CopiedDevice,
    command: CopyCommand<'a>,
    copies: Vec<DeviceCopy>,
    logins: KnownLogins,
    stop: &'a StopHandle,
}

/// A run that has shown nothing new, with the copies that it had.
struct SettledRun {
    run: CopiesRun,
    copies: Vec<DeviceCopy>,
}

impl SettledRun {
    fn visits(&self) -> impl Iterator<Item = (&DeviceCopy, &CopyVisit)> + Clone {
        self.copies.iter().zip(&self.run.visits)
    }

    fn has_power_commands(&self) -> bool {
        self.run.visits.iter().any(|visit| !visit.power.is_empty())
    }

    /// Returns whether the command may have more to do if the plugs are off.
    fn may_need_other_start(&self) -> bool {
        let only_starts = |visit: &CopyVisit| visit.power.is_empty() || visit.power.action() == Some("on");
        self.run.visits.iter().any(|visit| visit.is_served)
            && self.run.visits.iter().all(|visit| only_starts(visit) && visit.has_refused_only_on())
    }
}

impl<'a> CopyRack<'a> {
    pub(super) fn new(
        device: &'a CopiedDevice,
        args: CommandArgs<'a>,
        stop: &'a StopHandle,
    ) -> Result<Self, VerbError> {
        let command = CopyCommand::new(args, device.manufacturers())?;
        let logins = KnownLogins::new(command.given_login());
        // This copy also serves a command with `{host}` and `{port}`.
        let copies = vec![DeviceCopy::new("localhost", device.kinds[0].port, &device.kinds[0])];
        Ok(Self { device, command, copies, logins, stop })
    }

    /// Finds the job of the command. Returns each copy as a recording, and as the device on which that is tested.
    pub(super) fn find_job(mut self) -> Result<(Vec<ChosenRecording>, Vec<TestedDevice>), VerbError> {
        let mut healthy = self.settle(Power::On)?;
        if healthy.may_need_other_start() {
            let from_off = self.settle(Power::Off)?;
            if from_off.has_power_commands()
                || !from_off.run.visits.iter().all(CopyVisit::has_refused_only_on)
            {
                healthy = from_off;
            }
        }

        let (mut recordings, mut devices) = (Vec::new(), Vec::new());
        let is_any_used = healthy.run.visits.iter().any(|visit| visit.made_contact);
        // Without any contact, a copy is still needed to mask the command's message.
        for (copy, visit) in healthy.visits().filter(|(_, visit)| visit.made_contact || !is_any_used) {
            let (recording, mut device) = self.set_up(copy, &visit.dialogue)?;
            device.writes.commands.clone_from(&visit.power.commands);
            recordings.push(recording);
            devices.push(device);
        }

        let masks = TestedCommand::new(RackClient::of(&recordings), devices, CommandPromise::NewState);
        let review = RunReview { device: self.device, healthy: &healthy, masks: &masks };
        if let Some(obstacle) = review.find_obstacle() {
            return Err(VerbError::new(
                ExitKind::Untested,
                format!("the command was not tested, because {obstacle}"),
            ));
        }
        review.describe_missing_read().iter().for_each(|note| print_notice(harmless(note)));
        Ok((recordings, masks.devices))
    }

    /// Runs the command until it shows neither a new host nor a new login.
    fn settle(&mut self, power: Power) -> Result<SettledRun, VerbError> {
        let mut limit = Some(BRIEF_RUN);
        loop {
            let run = self.run_on_copies(power, limit)?;

            let has_new_login = self.logins.correct(&mut self.copies, &run.visits, self.command.command());
            let has_new_host = hosts::add_missing(&mut self.copies, &run, self.device)?;
            self.copies.iter_mut().skip(run.visits.len()).for_each(|new| self.logins.foresee(new));
            if has_new_login || has_new_host {
                continue;
            }
            if run.exit != AgentExit::Killed || limit.take().is_none() {
                return Ok(SettledRun { run, copies: self.copies.clone() });
            }
        }
    }

    fn run_on_copies(&mut self, power: Power, limit: Option<Duration>) -> Result<CopiesRun, VerbError> {
        let prepared: Result<(Vec<_>, Vec<_>), _> =
            self.copies.iter().map(|copy| self.set_up(copy, &[])).collect();
        let (recordings, devices) = prepared?;
        let client = Arc::new(WatchedClient { rack: RackClient::of(&recordings), watch: Mutex::default() });

        let command = TestedCommand::new(client.clone(), devices, CommandPromise::NewState);
        let run = command.run_on_copies(power, limit, self.stop).map_err(|why| client.rack.failure(&why))?;
        for call in lock(&client.watch).iter().flat_map(CallWatch::calls) {
            self.logins.add_call(call);
        }
        self.command.secrets = self.logins.secrets();
        Ok(run)
    }

    fn set_up(
        &self,
        copy: &DeviceCopy,
        dialogue: &[TranscriptEvent],
    ) -> Result<(ChosenRecording, TestedDevice), VerbError> {
        let keys = copy.login.keys();
        let recording =
            self.command.as_recorded(copy.name(), copy.start(&self.copies), keys.as_ref(), dialogue)?;
        let (settings, transcript) =
            (Arc::clone(&recording.client.settings), recording.recording.transcript.clone());
        let mut device = TestedDevice::new(copy.name(), settings, transcript, Arc::clone(&copy.kind.spec));
        (device.is_standard, device.is_copy) = (true, true);
        Ok((recording, device))
    }
}

/// A command whose tools report their calls.
#[derive(Debug)]
struct WatchedClient {
    rack: Arc<RackClient>,
    watch: Mutex<Option<CallWatch>>,
}

impl ClientCommand for WatchedClient {
    fn settings(&self) -> &ClientSettings {
        self.rack.settings()
    }

    fn prepare(&self, devices: &[DeviceHandle], launcher: &[String]) -> Result<PreparedClient, String> {
        let mut prepared = self.rack.prepare(devices, launcher)?;
        let watch = CallWatch::start(&prepared.sandbox, &mut prepared.command);
        *lock(&self.watch) =
            Some(watch.map_err(|error| format!("cannot watch the command's tools: {error}"))?);
        Ok(prepared)
    }
}
