//! Sets up the emulated devices of a recorded command, and checks that it still does its job on them.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::terminal::harmless;
use fencelab_learn::RecordedJob;
use fencelab_suites::{
    Action, CommandPromise, DeviceVisit, HealthyRun, StopHandle, TestedCommand, TestedDevice, shell_quote,
};
use fencelab_transcript::actions::{ActionKind, MarkedAction};

use super::drafts::{DeviceSource, RecordedDevice};
use crate::verb::replay::{ChosenRecording, RackClient};
use crate::wire_marks;

/// The number of differences that the message about a changed job names.
const NAMED_CHANGES: usize = 8;

/// A command that has worked on its healthy devices.
pub(super) struct WorkingCommand {
    pub(super) command: TestedCommand,
    pub(super) run: HealthyRun,
    /// The real time of that run.
    pub(super) took: Duration,
}

/// What the user has asked to test.
pub(super) struct RecordedRack<'a> {
    pub(super) recordings: &'a [ChosenRecording],
    pub(super) promise: CommandPromise,
    /// The recording or the folder, as the user has named it.
    pub(super) path: &'a str,
    pub(super) words: &'a [String],
    /// Whether the recordings are only a healthy run on copies of a built-in device, which `path` names.
    pub(super) has_copies: bool,
}

impl RecordedRack<'_> {
    /// Runs the command once on healthy devices. The drafts are written below `folder`.
    pub(super) fn find_devices(&self, folder: &Path, stop: &StopHandle) -> Result<WorkingCommand, VerbError> {
        self.recordings.iter().try_for_each(check_success)?;
        let devices = self.recordings.iter().map(|chosen| self.device(folder, chosen));
        let devices: Vec<TestedDevice> = devices.collect::<Result<_, _>>()?;
        if devices.iter().all(|device| device.is_fallback || device.writes.is_empty()) {
            return Err(self.nothing_to_test(&self.recordings[0]));
        }
        self.try_on(devices, stop)
    }

    /// Runs the command once on these devices, which belong to the recordings.
    pub(super) fn try_on(
        &self,
        devices: Vec<TestedDevice>,
        stop: &StopHandle,
    ) -> Result<WorkingCommand, VerbError> {
        let client = RackClient::of(self.recordings);
        let mut command = TestedCommand::new(client.clone(), devices, self.promise);
        let begun = Instant::now();
        let mut run = command.try_once(stop).map_err(|why| client.failure(&why))?;
        let took = begun.elapsed();
        check_blocked(&run, self.has_copies)?;

        // Among different jobs, a server that is to go on is on already.
        let is_mixed = command.action() == Action::Call;
        let visits = command.devices.iter().zip(&run.visits);
        let idle = visits.clone().position(|(it, visit)| {
            let has_work = !(it.writes.is_empty() || is_mixed && it.writes.action() == Some("on"));
            visit.made_contact() && !visit.was_served(it) && has_work
        });
        let is_served = visits.clone().any(|(it, visit)| visit.was_served(it));
        if idle.is_some() || !is_served {
            return Err(self.explain_failure(&command, &run, idle));
        }
        if run.exit.is_success() {
            for ((device, recording), visit) in
                command.devices.iter_mut().zip(self.recordings).zip(&run.visits)
            {
                complete_marked_job(device, recording, visit);
            }
            run = command.find_whole_job(run, stop).map_err(|why| client.failure(&why))?;
        }
        self.check_job(&command.find_changes(&run))?;
        if !run.exit.is_success() {
            return Err(self.explain_failure(&command, &run, None));
        }
        Ok(WorkingCommand { command, run, took })
    }

    /// Returns the device for a recording. If that device cannot say what the recorded requests do, the marks do.
    fn device(&self, folder: &Path, chosen: &ChosenRecording) -> Result<TestedDevice, VerbError> {
        let source = DeviceSource { folder, chosen, promise: self.promise };
        let RecordedDevice { spec, is_standard } =
            source.device().map_err(|why| match marked_switch(chosen) {
                Some(_) => source.explain_lack(&why, self.path, self.words),
                None => self.nothing_to_test(chosen),
            })?;
        let settings = Arc::clone(&chosen.client.settings);
        let mut device =
            TestedDevice::new(chosen.name.clone(), settings, chosen.recording.transcript.clone(), spec);
        (device.is_fallback, device.is_standard) = (chosen.is_fallback, is_standard);
        if let Some((kind, plug)) =
            marked_switch(chosen).filter(|_| !is_standard && device.writes.commands.is_empty())
        {
            let plant = &device.spec.plant;
            let plug = plug
                .filter(|plug| plant.index(plug).is_some())
                .or(plant.plugs.first().map(|it| it.0.clone()));
            device.writes.commands = RecordedJob::of_action(kind, &plug.unwrap_or_default()).commands;
            device.is_marked = true;
        }
        Ok(device)
    }

    /// A command with another job cannot be judged by this recording. It is not unsafe for that.
    fn check_job(&self, changes: &[String]) -> Result<(), VerbError> {
        if changes.is_empty() {
            return Ok(());
        }
        let mut lines =
            String::from_iter(changes.iter().take(NAMED_CHANGES).map(|it| format!("\n  {}", harmless(it))));
        lines.extend(
            (changes.len() > NAMED_CHANGES)
                .then(|| format!("\n  and {} more", changes.len() - NAMED_CHANGES)),
        );
        if self.has_copies {
            let words = format!(
                "the command was not tested, because two healthy runs have different jobs. In the second one:{lines}\n\
                 Let it write the same values in each run"
            );
            return Err(VerbError::new(ExitKind::Untested, words));
        }
        let words = format!(
            "the job has changed since {} was recorded, so the command was not tested under faults:{lines}\n\
             If that is intended, record the command again",
            self.path
        );
        Err(VerbError::new(ExitKind::Findings, words))
    }

    fn nothing_to_test(&self, recording: &ChosenRecording) -> VerbError {
        let (name, advice) = (&recording.recording.name, wire_marks::advice(Path::new(self.path), false));
        VerbError::new(
            ExitKind::Input,
            format!("{name} shows no write, and no off, on or reboot, so there is nothing to test. {advice}"),
        )
    }

    /// Either the command or an emulated device is at fault, and only a replay can tell which.
    fn explain_failure(&self, command: &TestedCommand, run: &HealthyRun, idle: Option<usize>) -> VerbError {
        let what = match idle {
            Some(at) if command.devices.len() > 1 => {
                format!("{} got no power command from it ({})", command.devices[at].name, run.exit)
            }
            None if command.devices.iter().zip(&run.visits).any(|(it, visit)| visit.was_served(it)) => {
                format!("it failed ({})", run.exit)
            }
            _ => format!("the device got no power command from it ({})", run.exit),
        };
        let output = String::from_utf8_lossy(&run.output.stderr);
        let last_line = output.lines().rfind(|line| !line.trim().is_empty());
        let quote = last_line
            .map(|line| format!(" Its last message was: {}", harmless(&command.mask(line))))
            .unwrap_or_default();
        if self.has_copies {
            let words = format!(
                "the command was not tested, because it works in one healthy run, but not in the next: {what}.{quote}"
            );
            return VerbError::new(ExitKind::Untested, words);
        }
        if let Some(lack) = run.visits.iter().find_map(DeviceVisit::describe_lack) {
            let lack = harmless(&command.mask(&lack)).to_string();
            let words =
                format!("the command was not tested, because it failed ({}): {lack}.{quote}", run.exit);
            return VerbError::new(ExitKind::Untested, words);
        }
        let words = format!(
            "the command was not tested, because it does not work on a healthy device like the recorded one: {what}. \
             `fencelab replay {} -- COMMAND` shows whether the command has changed. If its login is refused, add \
             --credentials FILE. If it needs a Unix socket, add --allow-socket PATH.{quote}",
            shell_quote(self.path)
        );
        VerbError::new(ExitKind::Untested, words)
    }
}

fn check_success(chosen: &ChosenRecording) -> Result<(), VerbError> {
    let Some(code @ 1..) = chosen.recording.transcript.actions().first().and_then(MarkedAction::exit) else {
        return Ok(());
    };
    let name = &chosen.recording.name;
    let words = format!(
        "the command in {name} failed with exit code {code}; the test needs a recording of a successful run"
    );
    Err(VerbError::new(ExitKind::Input, words))
}

/// Returns the action that the marks of a recording name, with their plug.
fn marked_switch(chosen: &ChosenRecording) -> Option<(ActionKind, Option<String>)> {
    let actions = chosen.recording.transcript.actions();
    actions.first().filter(|it| it.kind().switches()).map(|it| (it.kind(), it.plug().map(str::to_owned)))
}

/// Marks name neither the kind of a power command nor always the plug, so those come from the run on the healthy device.
/// A command that switches another plug than the marked one, or does another action, still fails.
fn complete_marked_job(device: &mut TestedDevice, chosen: &ChosenRecording, visit: &DeviceVisit) {
    let Some((kind, plug)) = marked_switch(chosen).filter(|_| device.is_marked) else { return };
    let plug = plug.filter(|plug| device.spec.plant.index(plug).is_some());
    let mut done = visit.writes.clone();
    done.commands.retain(|(_, switched)| plug.as_ref().is_none_or(|marked| marked == switched));

    if done.action() == device.writes.action() {
        device.writes.commands = done.commands;
    } else if let Some(switched) = done.plugs().first() {
        device.writes.commands = RecordedJob::of_action(kind, switched).commands;
    }
}

fn check_blocked(run: &HealthyRun, has_copies: bool) -> Result<(), VerbError> {
    let blocked = &run.output.blocked;
    let words = match blocked.host_list() {
        // Such a host may be the server itself, whose answer to a ping would have to follow its power.
        Some(hosts) if has_copies => format!(
            "the command was not tested, because it pings or looks up {hosts}, but sends no request there. fencelab \
             emulates only the devices, so leave that step out of the test"
        ),
        Some(hosts) => format!(
            "the command was not tested, because it also tries to reach {hosts}. {}",
            blocked.host_advice()
        ),
        None if blocked.describe_paths().is_empty() => return Ok(()),
        // No case could be judged, because the blocked attempt may supply an exit code that the script forgets.
        None => format!("the command was not tested: {}", blocked.describe_paths().join("; ")),
    };
    Err(VerbError::new(ExitKind::Untested, words))
}
