//! Makes the jobs for the command after `--`: it chooses the transcripts that are meant, and fills in their actions and
//! plugs.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_devices::{DeviceLogin, ReplayFace};
use fencelab_recorder::run::{CommandInput, RecordedCommand};
use fencelab_suites::model::stored_call::is_plain_name;
use fencelab_suites::replay::RunError;
use fencelab_suites::replay::{ActionVerdict, JobLoader, ReplayJob, ReplayedAction};
use fencelab_transcript::Transcript;
use fencelab_transcript::actions::MarkedAction;
use fencelab_transcript::values::check_answered;

use super::client::{CommandText, TranscriptClient};
use super::files::FoundTranscript;
use super::launch::RackClient;
use super::login::{self, AcceptedLogin};
use super::route::{ANY_PORT, ClientRoute};
use super::sandbox::place_in_dev;
use crate::network::{CommandOpenings, NetworkArgs};
use crate::report::replayed_actions::{ReplayRow, RowResult};
use crate::serial_port;

const ACTION: &str = "{action}";
const PLUG: &str = "{plug}";

/// The user's command, and the options for it.
#[derive(Clone, Copy)]
pub(crate) struct CommandArgs<'a> {
    pub(super) words: &'a [String],
    pub(super) credentials: Option<&'a Path>,
    pub(super) network: &'a NetworkArgs,
    /// The address of `--listen` and `--port`.
    pub(super) listen: SocketAddr,
    pub(super) openings: &'a CommandOpenings,
}

impl<'a> CommandArgs<'a> {
    /// Returns the options for a command that is tested under faults.
    pub(crate) fn for_test(
        words: &'a [String],
        credentials: Option<&'a Path>,
        (network, openings): (&'a NetworkArgs, &'a CommandOpenings),
    ) -> Self {
        Self { words, credentials, network, listen: ANY_PORT, openings }
    }
}

/// The user's command, with its jobs.
pub(super) struct UserCommand<'a> {
    args: CommandArgs<'a>,
    pub(super) command: RecordedCommand,
    input: Option<Vec<u8>>,
    /// The logins of `--credentials`.
    pub(super) given_logins: Vec<DeviceLogin>,
    /// The files that appear in the place of others.
    pub(super) replacements: Vec<(PathBuf, PathBuf)>,
    /// Whether each host that it contacts gets a copy of a built-in device.
    pub(super) has_copies: bool,
    /// The client of each job.
    clients: Vec<Arc<RackClient>>,
}

impl<'a> UserCommand<'a> {
    pub(super) fn new(args: CommandArgs<'a>) -> Result<Self, VerbError> {
        let given_logins = args.credentials.map(login::read).transpose()?.unwrap_or_default();
        let input = match CommandInput::peek() {
            CommandInput::Complete(bytes) => Some(bytes),
            CommandInput::Open => None,
        };
        Ok(Self {
            args,
            command: RecordedCommand::new(args.words),
            input,
            given_logins,
            replacements: Vec::new(),
            has_copies: false,
            clients: Vec::new(),
        })
    }

    /// Returns a job for each transcript that the command is meant for, and a row for the others.
    pub(super) fn load_jobs(&mut self, transcripts: &[FoundTranscript]) -> (Vec<ReplayJob>, Vec<ReplayRow>) {
        let (mut jobs, mut clients, mut rows) = (Vec::new(), Vec::new(), Vec::new());
        for (found, other) in transcripts.iter().zip(self.reasons_to_skip(transcripts)) {
            match (self.job(found), other) {
                (Ok((job, client)), other) => {
                    jobs.push(job);
                    clients.push((found, client, other));
                }
                (Err(_), Some(why)) => rows.push(ReplayRow::new(found.name.clone(), RowResult::Skipped, why)),
                (Err((result, why)), None) => rows.push(ReplayRow::new(found.name.clone(), result, &why)),
            }
        }
        // The skipped transcripts still show which requests switch.
        JobLoader::complete(&mut jobs);

        let mut runs: Vec<Vec<(&FoundTranscript, ReplayJob, Arc<TranscriptClient>)>> = Vec::new();
        for (job, (found, client, other)) in jobs.into_iter().zip(clients) {
            match (other, runs.iter_mut().find(|run| run[0].0.is_recorded_with(found))) {
                (Some(why), _) => rows.push(ReplayRow::new(job.recorded.name(), RowResult::Skipped, why)),
                (None, Some(run)) => run.push((found, job, client)),
                (None, None) => runs.push(vec![(found, job, client)]),
            }
        }

        let mut chosen = Vec::new();
        for run in runs {
            let (mut rack, clients): (Vec<_>, _) =
                run.into_iter().map(|(_, job, client)| (job, client)).unzip();
            let (first, client) = (rack.remove(0), RackClient::new(clients));
            chosen.push(ReplayJob { command: Some(client.clone()), rack, ..first });
            self.clients.push(client);
        }
        (chosen, rows)
    }

    /// Returns the rows of the jobs, or the error of a command that could not be run.
    pub(super) fn rows(
        &self,
        jobs: &[ReplayJob],
        results: &[Result<ReplayedAction, RunError>],
    ) -> Result<Vec<ReplayRow>, VerbError> {
        let has_passed = results.iter().flatten().any(|it| it.verdict == ActionVerdict::AsRecorded);
        let is_fixed = !self.command.has_placeholder(ACTION) && !self.command.has_placeholder(PLUG);

        let mut rows = Vec::new();
        for ((job, result), client) in jobs.iter().zip(results).zip(&self.clients) {
            let replayed = result.as_ref().map_err(|why| client.failure(why))?;
            let of_devices = Vec::from_iter([job].into_iter().chain(&job.rack));
            let mut row = ReplayRow::of_job(of_devices[replayed.position], result);
            client.clients[replayed.position].explain(&mut row, replayed);
            if has_passed && is_fixed && matches!(replayed.verdict, ActionVerdict::Differs(_)) {
                let advice = "another transcript matches the command; if this transcript was recorded with a \
                     different command, replay a single file instead of the folder";
                row.notes.push(advice.to_owned());
            }
            rows.push(row);
            // One device that differs explains the others, so they get rows only if all are as recorded.
            if replayed.verdict == ActionVerdict::AsRecorded {
                rows.extend(job.rack.iter().map(|other| ReplayRow::of_job(other, result)));
            }
        }
        Ok(rows)
    }

    /// Returns for each transcript why it is of another command. Nothing is skipped for a reason that applies to all, so a
    /// changed command is still compared.
    pub(super) fn reasons_to_skip(&self, transcripts: &[FoundTranscript]) -> Vec<Option<&'static str>> {
        let racks = Vec::from_iter(transcripts.iter().filter(|found| found.place().is_some()));
        let mut reasons = Vec::from_iter(transcripts.iter().map(|found| {
            let folder = Path::new(&found.name).parent();
            let is_beside_rack = racks.iter().any(|member| Path::new(&member.name).parent() == folder);
            (is_beside_rack && found.place().is_none())
                .then_some("it was not recorded together with the rack")
        }));
        for feature in [CommandFeature::Client, CommandFeature::Action, CommandFeature::Plug] {
            let own =
                Vec::from_iter(transcripts.iter().map(|found| self.compare(feature, &found.transcript)));
            // The devices of a rack are replayed together, so one that matches speaks for all.
            let of_run = |found: &FoundTranscript| {
                transcripts
                    .iter()
                    .zip(&own)
                    .filter(|(other, _)| other.is_recorded_with(found))
                    .filter_map(|it| *it.1)
                    .max()
            };
            let matches = Vec::from_iter(transcripts.iter().map(of_run));
            if !reasons.iter().zip(&matches).any(|(reason, it)| reason.is_none() && *it == Some(true)) {
                continue;
            }
            for (reason, _) in reasons.iter_mut().zip(matches).filter(|(_, it)| *it == Some(false)) {
                reason.get_or_insert(feature.reason());
            }
        }
        reasons
    }

    /// Returns whether the command and a transcript agree in this, or `None` if one of them does not say.
    fn compare(&self, feature: CommandFeature, transcript: &Transcript) -> Option<bool> {
        let intent = self.command.intent();
        match feature {
            CommandFeature::Client => {
                let recorded = file_name(&transcript.header.speaker.as_ref()?.name);
                let words = self.args.words.iter().map(String::as_str).chain(self.command.words());
                Some(words.map(file_name).any(|word| word == recorded))
            }
            CommandFeature::Action if self.command.has_placeholder(ACTION) => None,
            CommandFeature::Action => Some(intent.action.as_deref()? == only_action(transcript)?.name()?),
            CommandFeature::Plug if self.command.has_placeholder(PLUG) => None,
            CommandFeature::Plug => Some(intent.plug.as_deref()? == only_action(transcript)?.plug()?),
        }
    }

    fn job(
        &self,
        found: &FoundTranscript,
    ) -> Result<(ReplayJob, Arc<TranscriptClient>), (RowResult, String)> {
        let client = self.client(found)?;
        let job = ReplayJob::of_command(
            &found.name,
            &found.transcript,
            RackClient::new(vec![Arc::clone(&client)]),
            &crate::wire_marks::known_devices,
        );
        Ok((job.map_err(|why| (RowResult::NotReplayed, why))?, client))
    }

    /// Sets the command up for one transcript.
    pub(super) fn client(
        &self,
        found: &FoundTranscript,
    ) -> Result<Arc<TranscriptClient>, (RowResult, String)> {
        self.client_with(found, None)
    }

    /// Does the same with a login that is known already.
    pub(super) fn client_with(
        &self,
        found: &FoundTranscript,
        login: Option<AcceptedLogin>,
    ) -> Result<Arc<TranscriptClient>, (RowResult, String)> {
        let FoundTranscript { name, transcript, .. } = found;
        let link = &transcript.header.link;
        let face = ReplayFace::new(transcript.clone(), &[]).ok_or_else(|| {
            (
                RowResult::NotReplayed,
                format!("a transcript of the protocol `{}` cannot be replayed", link.protocol),
            )
        })?;
        if login::is_unreadable(transcript) {
            let why = "the recorder could not decrypt the requests in this transcript; record it again with \
                 --credentials FILE";
            return Err((RowResult::NotReplayed, why.to_owned()));
        }
        check_answered(transcript).map_err(|why| (RowResult::NotReplayed, why))?;
        let route = ClientRoute::choose(self.args.listen, &self.command, link, &face);

        let mut text = self.text_for(transcript).map_err(|why| (RowResult::NotReplayed, why))?;
        if let ClientRoute::SerialPort(port) = &route {
            lead_to_terminal(&mut text.words, port.as_deref()).map_err(|why| (RowResult::Differs, why))?;
        }

        let login = login.unwrap_or_else(|| {
            AcceptedLogin::new(transcript, &self.command, &self.given_logins, route.is_usual())
        });
        let is_recorded_client = self.compare(CommandFeature::Client, transcript) == Some(true);
        Ok(Arc::new(TranscriptClient::new(
            (name, transcript),
            text,
            (Arc::new(face), route),
            login,
            is_recorded_client,
        )))
    }

    /// Returns the command with the action and the plug of a transcript.
    fn text_for(&self, transcript: &Transcript) -> Result<CommandText, String> {
        let has_piped_options = !self.command.input().is_empty();
        let mut words = self.args.words.to_vec();
        let mut options = self.command.input().to_owned();

        let action = only_action(transcript);
        let values = [(ACTION, action.and_then(|it| it.name())), (PLUG, action.and_then(|it| it.plug()))];
        for (placeholder, value) in values.into_iter().filter(|(it, _)| self.command.has_placeholder(it)) {
            let value = value.filter(|value| is_plain_name(value)).ok_or_else(|| {
                format!(
                    "the transcript has no value, several values or an unusable value for {placeholder}; mark its action and plug \
                     with `fencelab import`, or skip it with --exclude"
                )
            })?;
            for text in words.iter_mut().skip(1).chain([&mut options]) {
                *text = text.replace(placeholder, value);
            }
        }
        let input = if has_piped_options { Some(options.into_bytes()) } else { self.input.clone() };
        let mut reach = self.args.openings.reach(self.args.network);
        reach.replacements.clone_from(&self.replacements);
        reach.hides_name_service = self.has_copies;
        Ok(CommandText { words, input, has_piped_options, reach })
    }
}

/// Something by which the transcripts of different commands are told apart.
#[derive(Clone, Copy)]
enum CommandFeature {
    Client,
    Action,
    Plug,
}

impl CommandFeature {
    fn reason(self) -> &'static str {
        match self {
            Self::Client => "it was recorded with a different client",
            Self::Action => {
                "it records a different action; put {action} in the command to replay every transcript"
            }
            Self::Plug => "it records a different plug; put {plug} in the command to replay every transcript",
        }
    }
}

/// Reads the one transcript that the user has named. What is wrong with it is an error, and no row of a report.
pub(super) fn read_file(path: &Path) -> Result<FoundTranscript, VerbError> {
    let transcript = super::files::read_one(path)?;
    if let Err(error) = fencelab_devices::DeviceSpec::from_transcript(transcript.clone()) {
        return Err(VerbError::new(ExitKind::Input, error.to_string()));
    }
    Ok(FoundTranscript { name: file_name(&path.display().to_string()).to_owned(), transcript, device: None })
}

/// Replaces the recorded serial port in the arguments. A command that opens the port by itself is started only if the
/// sandbox can put the replay in its place.
fn lead_to_terminal(words: &mut [String], port: Option<&str>) -> Result<(), String> {
    serial_port::replace_in_arguments(words, port.unwrap_or_default());
    if words.iter().any(|word| word.contains("{path}")) || port.and_then(place_in_dev).is_some() {
        return Ok(());
    }
    let port = port.map(|port| format!(" {port}")).unwrap_or_default();
    Err(format!(
        "the command was not started, because it does not name the recorded serial port{port}; replace the \
         port in the command with {{path}}"
    ))
}

fn only_action(transcript: &Transcript) -> Option<MarkedAction<'_>> {
    let actions = transcript.actions();
    actions.first().copied().filter(|_| actions.len() == 1)
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}
