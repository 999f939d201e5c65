//! Records a command, or else any client until a signal comes, through a proxy in front of each device.

use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::sync::Arc;

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::output;
use fencelab_common::signals::{ShutdownSignals, runtime};
use fencelab_common::terminal::print_notice;
use fencelab_recorder::proxy::RecordingSummary;
use fencelab_recorder::run::{CommandIntent, CommandResult, RecordedCommand};
use fencelab_recorder::{DeviceLink, RecordingProxy};
use fencelab_transcript::ActionMark;
use serde_json::{Map, Value, json};

use super::call::PendingCall;
use super::file::RecordingFile;
use super::finishing::{self, EndedRecording};
use super::job::JobProgress;
use super::login::LoginSearch;
use super::observed::ObservedSurroundings;
use super::outcome::{EmptyRecording, OtherTraffic};
use super::real_device::RecordedDevice;
use super::secrets::CommandValues;
use super::surroundings::Surroundings;
use super::{RecordArgs, check_end, cluster, command, header, outcome, plugin, trust};
use crate::authority;
use crate::protocol::LinkName;
use crate::ready::address_fields;

/// One device while it is recorded.
struct DeviceRecording<'a> {
    args: &'a RecordArgs,
    file: RecordingFile<'a>,
    device: RecordedDevice,
    call: Option<PendingCall>,
    search: Option<Arc<LoginSearch>>,
    protocol: &'static str,
    proxy: RecordingProxy,
}

/// How the job has ended.
struct JobEnd {
    status: CommandResult,
    summaries: Vec<RecordingSummary>,
    others: OtherTraffic,
}

/// `devices` has the options for each device, and `paths` its transcript.
pub(super) fn run(devices: &[RecordArgs], paths: &[PathBuf]) -> Result<ExitKind, VerbError> {
    let args = &devices[0];
    if let Some(ca) = &args.ca {
        authority::write(ca, trust::OF_CA_OPTION, args.force)?;
    }
    let given = CommandIntent { action: args.action.clone(), plug: args.plug.clone() };
    let command =
        (!args.command.is_empty()).then(|| plugin::read_command(&args.command).with_intent(given.clone()));
    let intent = command.as_ref().map_or(given, |command| command.intent().clone());
    let has_placeholders =
        command.as_ref().is_some_and(|it| it.has_placeholder("{port}") || it.has_placeholder("{path}"));

    let real = devices.iter().map(|args| RecordedDevice::from_args(args, command.as_ref()));
    let real: Vec<_> = real.collect::<Result<_, _>>()?;
    let progress = Arc::default();
    let addresses = Vec::from_iter(real.iter().map(|(device, _)| device));
    let mut surroundings = Surroundings::new(devices, &addresses, command.as_ref(), &progress)?;
    let mut recordings = Vec::new();
    for ((args, path), real) in devices.iter().zip(paths).zip(real) {
        recordings.push(DeviceRecording::start(
            (args, path),
            real,
            command.as_ref(),
            &mut surroundings,
            &progress,
        )?);
    }

    let JobEnd { status, summaries, others } = run_job(command, surroundings, &recordings, &progress)?;
    let status = status.or_exit(ExitKind::Command)?;
    let unreadable = recordings.iter().find_map(|recording| recording.search.as_ref()?.failure());

    let is_any_used = summaries.iter().any(|summary| summary.clients > 0);
    let (mut ended, mut checked) = (Vec::new(), Ok(()));
    for (recording, summary) in recordings.into_iter().zip(summaries) {
        if summary.clients == 0 && is_any_used {
            recording.note_unused();
        } else if recording.is_empty(&summary) {
            checked =
                checked.and(Err(recording.explain_empty(&summary, (status, has_placeholders), &others)));
        } else {
            let DeviceRecording { args, file, call, search, .. } = recording;
            ended.push(EndedRecording { args, file, summary, call, search });
        }
    }
    let is_any_saved = !ended.is_empty();
    finishing::save_all(ended, &intent)?;

    if let Some(failure) = unreadable {
        let force = if is_any_saved && !args.may_replace() { ", and --force" } else { "" };
        return Err(VerbError::new(failure.exit, format!("{:#}{force}", failure.error)));
    }
    checked?;
    let exit = check_end(args, status, &intent)?;
    let saved = if paths.len() > 1 { paths[0].parent().unwrap_or(&paths[0]) } else { &paths[0] };
    outcome::check_complete(saved, &others).map(|()| exit)
}

/// Runs the command, or waits for a signal if there is none, and then stops the recorders.
fn run_job(
    command: Option<RecordedCommand>,
    surroundings: Surroundings,
    recordings: &[DeviceRecording<'_>],
    progress: &JobProgress,
) -> Result<JobEnd, VerbError> {
    let runtime = runtime()?;
    let proxies = Vec::from_iter(recordings.iter().map(|recording| &recording.proxy));
    match (command, surroundings) {
        (Some(command), Surroundings::Observed(observed)) => {
            observed.aim_ssh().or_exit(ExitKind::System)?;
            let ObservedSurroundings { observer, keeper, watch, .. } = *observed;
            let watch = Arc::new(watch);
            let status = command.run_against_all(&proxies, |words, stdin| {
                command::run_observed(words, stdin, (observer, keeper), &watch, &runtime)
            });
            let others = watch.finish();
            Ok(JobEnd { status, summaries: finish_all(&proxies)?, others })
        }
        (Some(command), Surroundings::Sandboxed(mut sandboxed)) => {
            let keeper = sandboxed.keeper(&proxies)?;
            let status = command.run_against_all(&proxies, |words, stdin| {
                command::run_sandboxed(words, stdin, keeper, &runtime, &progress.refusal)
            });
            let summaries = finish_all(&proxies)?;
            Ok(JobEnd { status, others: sandboxed.finish(&summaries)?, summaries })
        }
        _ => {
            let mut signals = runtime.block_on(async { ShutdownSignals::catch() })?;
            recordings[0].serve_any_client(|| runtime.block_on(signals.wait()))?;
            Ok(JobEnd { status: Ok(None), summaries: finish_all(&proxies)?, others: OtherTraffic::default() })
        }
    }
}

/// Finishes each recording, whatever becomes of the others.
fn finish_all(proxies: &[&RecordingProxy]) -> Result<Vec<RecordingSummary>, VerbError> {
    let summaries = Vec::from_iter(proxies.iter().map(|proxy| proxy.finish()));
    summaries.into_iter().collect::<Result<_, _>>().or_exit(ExitKind::System)
}

impl<'a> DeviceRecording<'a> {
    fn start(
        (args, path): (&'a RecordArgs, &'a Path),
        (device, link): (RecordedDevice, DeviceLink),
        command: Option<&RecordedCommand>,
        surroundings: &mut Surroundings,
        progress: &Arc<JobProgress>,
    ) -> Result<Self, VerbError> {
        let agent = command.filter(|_| args.place.is_none());
        let call = agent.and_then(|command| PendingCall::new(args, command, link.secrets()));
        let (search, link) = match command.filter(|_| args.has_usual_command()) {
            Some(command) => {
                let (search, link) = LoginSearch::start(args, link, command, progress);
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
        let values = CommandValues::new(args, command);
        let (file, mut writer) = RecordingFile::start((args, path), header, link.secrets(), values.sorter)?;
        writer.add_secrets(values.secrets.secrets());

        let protocol = link.protocol().name();
        let (proxy, local) = device.proxy(args, surroundings, link, writer)?;
        if let Surroundings::Observed(observed) = surroundings {
            observed.add_recorder((args, &device), (&proxy, local), search.clone());
        }
        Ok(Self { args, file, device, call, search, protocol, proxy })
    }

    /// Announces the proxy, and records until `wait` returns.
    fn serve_any_client(&self, wait: impl FnOnce()) -> Result<(), VerbError> {
        let mut ready = Map::from_iter([("link".to_owned(), json!(self.protocol))]);
        ready.extend(address_fields(self.proxy.location()));
        ready.insert("device".to_owned(), self.device.to_string().into());
        ready.insert("transcript".to_owned(), self.file.path.display().to_string().into());

        let given = CommandIntent { action: self.args.action.clone(), plug: self.args.plug.clone() };
        let mark = |phase| given.action.iter().for_each(|_| self.proxy.mark(given.mark(phase)));
        mark(ActionMark::BEGIN);
        output::line(Value::Object(ready))?;
        wait();
        mark(ActionMark::END);
        Ok(())
    }

    fn note_unused(&self) {
        let RecordArgs { link, device, .. } = self.args;
        print_notice(format!(
            "the command did not use {device}. If that device is a fallback, record a command that switches the right \
             plug there: fencelab record --link {} --device {device} -o {} -- COMMAND",
            cluster::link_name(*link),
            self.file.path.display()
        ));
    }

    fn is_empty(&self, summary: &RecordingSummary) -> bool {
        // A device on a serial line may speak unasked.
        let is_unasked =
            self.args.link == LinkName::Serial && self.search.is_some() && summary.to_device == 0;
        summary.from_device == 0 || is_unasked
    }

    /// Returns the error that says why there is no transcript.
    fn explain_empty(
        &self,
        summary: &RecordingSummary,
        (ended, has_placeholders): (Option<ExitStatus>, bool),
        others: &OtherTraffic,
    ) -> VerbError {
        if summary.to_device == 0 && summary.warnings.is_empty() {
            self.args.mark_unsent();
        }
        let (device, place) = (&self.device.to_string(), self.proxy.location());
        EmptyRecording { device, place, link: self.args.link, ended, has_placeholders, others }
            .failure(&self.args.command, summary)
    }
}
