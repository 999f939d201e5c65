//! Records a command, or else any client until a signal comes, through a proxy in front of each device.

use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::sync::Arc;

use fencelab_recorder::proxy::RecordingSummary;
use fencelab_recorder::run::{CommandIntent, CommandResult, RecordedCommand};
use fencelab_recorder::{DeviceLink, RecordingProxy};
use fencelab_transcript::ActionMark;
use serde_json::{Map, Value, json};
use tokio::sync::Notify;

use super::call::PendingCall;
use super::login::LoginSearch;
use super::real_device::RecordedDevice;
use super::secrets::CommandSecrets;
use super::surroundings::Surroundings;
use super::{RecordArgs, check_end, cluster, command, header, outcome, plugin, start, trust};
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::protocol::LinkName;
use crate::ready::address_fields;
use crate::signals::{ShutdownSignals, runtime};
use crate::terminal::print_notice;
use crate::{authority, output};

/// One device while it is recorded.
struct DeviceRecording<'a> {
    args: &'a RecordArgs,
    path: &'a Path,
    device: RecordedDevice,
    call: Option<PendingCall>,
    search: Option<LoginSearch>,
    secrets: CommandSecrets,
    protocol: &'static str,
    proxy: RecordingProxy,
}

/// How the command has ended.
struct CommandEnd<'a> {
    status: Option<ExitStatus>,
    intent: &'a CommandIntent,
    has_placeholders: bool,
    other_hosts: &'a [String],
}

/// `devices` has the options for each device, and `paths` its transcript.
pub(super) fn run(devices: &[RecordArgs], paths: &[PathBuf]) -> Result<ExitKind, VerbError> {
    let args = &devices[0];
    if let Some(ca) = &args.ca {
        authority::write(ca, trust::OF_CA_OPTION, args.force)?;
    }
    let real: Vec<_> = devices.iter().map(RecordedDevice::from_args).collect::<Result<_, _>>()?;
    let given = CommandIntent { action: args.action.clone(), plug: args.plug.clone() };
    let command =
        (!args.command.is_empty()).then(|| plugin::read_command(&args.command).with_intent(given.clone()));
    let mut surroundings = match &command {
        Some(command) => Surroundings::new(devices, real.iter().map(|(device, _)| device), command)?,
        None => Surroundings::default(),
    };
    let has_placeholders =
        command.as_ref().is_some_and(|it| it.has_placeholder("{port}") || it.has_placeholder("{path}"));

    let runtime = runtime()?;
    let mut signals = runtime.block_on(async { ShutdownSignals::catch() })?;
    let stop = Arc::new(Notify::new());
    let mut recordings = Vec::new();
    for ((args, path), real) in devices.iter().zip(paths).zip(real) {
        recordings.push(DeviceRecording::start(
            (args, path),
            real,
            command.as_ref(),
            &mut surroundings,
            &stop,
        )?);
    }

    let proxies = Vec::from_iter(recordings.iter().map(|recording| &recording.proxy));
    let (ended, intent): (CommandResult, _) = if let Some(command) = command {
        let (intent, keeper) = (command.intent().clone(), surroundings.keeper(&proxies)?);
        let runner = |words: &[String], stdin| {
            command::run(words, stdin, keeper, &runtime, (&mut signals, Some(&stop)))
        };
        (command.run_against_all(&proxies, runner), intent)
    } else {
        recordings[0].serve_any_client(&given, || runtime.block_on(signals.wait()))?;
        (Ok(None), given)
    };

    // Each transcript is finished and masked, whatever becomes of the others.
    let summaries = Vec::from_iter(recordings.iter().map(DeviceRecording::finish));
    let summaries: Vec<RecordingSummary> = summaries.into_iter().collect::<Result<_, _>>()?;
    let status = ended.or_exit(ExitKind::Command)?;
    let other_hosts = surroundings.finish(&summaries)?;
    let end = CommandEnd { status, intent: &intent, has_placeholders, other_hosts: &other_hosts };

    let is_any_used = summaries.iter().any(|summary| summary.clients > 0);
    let mut reported = Ok(());
    for (recording, summary) in recordings.into_iter().zip(&summaries) {
        if summary.clients == 0 && is_any_used {
            recording.note_unused();
        } else {
            reported = reported.and(recording.report(summary, &end));
        }
    }
    reported?;
    let exit = check_end(args, status, &intent)?;
    let saved = if paths.len() > 1 { paths[0].parent().unwrap_or(&paths[0]) } else { &paths[0] };
    outcome::check_complete(saved, &other_hosts).map(|()| exit)
}

impl<'a> DeviceRecording<'a> {
    /// `stop` is notified if the command has to be stopped.
    fn start(
        (args, path): (&'a RecordArgs, &'a Path),
        (device, link): (RecordedDevice, DeviceLink),
        command: Option<&RecordedCommand>,
        surroundings: &mut Surroundings,
        stop: &Arc<Notify>,
    ) -> Result<Self, VerbError> {
        let agent = command.filter(|_| args.place.is_none());
        let call = agent.and_then(|command| PendingCall::new(args, command, link.secrets()));
        let (search, link) = match command.filter(|_| args.has_usual_command()) {
            Some(command) => {
                let (search, link) = LoginSearch::start(args, link, command, stop);
                (Some(search), link)
            }
            None => (None, link),
        };
        if search.is_none()
            && !link.knows_credentials()
            && let Some(hint) = args.link.facts().without_login
        {
            eprintln!("fencelab: {hint}");
        }
        let link = link.with_trust(trust::of_command(args, command, &device, surroundings)?);

        let mut info = link.info(device.port_number());
        info.extra.extend(surroundings.device(args).link_fields);
        let mut header = header(args, info);
        args.place.iter().for_each(|place| place.write_to(&mut header));
        if let Some(search) = &search {
            search.note_likeliest(&mut header, link.secrets());
        }
        let mut writer = start(path, args.force, header, link.secrets())?;
        let secrets = CommandSecrets::new(args, command);
        writer.add_secrets(secrets.named.secrets());

        let protocol = link.protocol().name();
        let proxy = device.proxy(args, surroundings, link, writer)?;
        Ok(Self { args, path, device, call, search, secrets, protocol, proxy })
    }

    /// Announces the proxy, and records until `wait` returns.
    fn serve_any_client(&self, given: &CommandIntent, wait: impl FnOnce()) -> Result<(), VerbError> {
        let mut ready = Map::from_iter([("link".to_owned(), json!(self.protocol))]);
        ready.extend(address_fields(self.proxy.location()));
        ready.insert("device".to_owned(), self.device.to_string().into());
        ready.insert("transcript".to_owned(), self.path.display().to_string().into());

        let mark = |phase| given.action.iter().for_each(|_| self.proxy.mark(given.mark(phase)));
        mark(ActionMark::BEGIN);
        output::line(Value::Object(ready))?;
        wait();
        mark(ActionMark::END);
        Ok(())
    }

    fn finish(&self) -> Result<RecordingSummary, VerbError> {
        let summary = self.proxy.finish().or_exit(ExitKind::System)?;
        self.secrets.mask_doubtful(self.path)?;
        match self.search.as_ref().and_then(LoginSearch::failure) {
            Some(failure) => Err(outcome::with_kept_file(failure, self.path)),
            None => Ok(summary),
        }
    }

    fn note_unused(&self) {
        let RecordArgs { link, device, .. } = self.args;
        print_notice(format!(
            "the command did not use {device}. If that device is a fallback, record a command that switches the right \
             plug there: fencelab record --link {} --device {device} -o {} -- COMMAND",
            cluster::link_name(*link),
            self.path.display()
        ));
    }

    /// Completes the header of the transcript and says what it contains, or why there is none.
    fn report(mut self, summary: &RecordingSummary, end: &CommandEnd<'_>) -> Result<(), VerbError> {
        let (args, path) = (self.args, self.path);
        // A device on a serial line may speak unasked.
        let is_unasked = args.link == LinkName::Serial && self.search.is_some() && summary.to_device == 0;
        if summary.from_device == 0 || is_unasked {
            if summary.to_device == 0 && summary.warnings.is_empty() {
                args.mark_unsent();
            }
            let nothing = outcome::EmptyRecording {
                device: &self.device.to_string(),
                place: self.proxy.location(),
                link: args.link,
                ended: end.status,
                has_placeholders: end.has_placeholders,
                is_isolated: !args.network.host_network,
                other_hosts: end.other_hosts,
            };
            return Err(nothing.failure(&args.command, summary));
        }

        if let Some((search, proven)) =
            self.search.as_ref().and_then(|search| Some((search, search.proven()?)))
        {
            search.correct(path, proven);
            self.call.iter_mut().for_each(|call| call.add_login(&proven.login));
        }
        if let Some(call) = self.call {
            call.save(path);
        }
        outcome::report(path, args.link, summary, end.intent)
    }
}
