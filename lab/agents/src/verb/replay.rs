//! `fencelab replay`: plays transcripts to their agents or to the user's command, or serves one.

mod agents;
mod called_logins;
mod client;
mod command;
mod endpoint;
mod files;
mod folder;
mod for_copies;
mod for_test;
mod launch;
mod login;
mod login_failure;
mod ping;
mod route;
mod sandbox;
mod serve;
mod short_registry;
mod speed;

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use clap::Args;
use fencelab_common::address;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::report::publish::ReportOptions;
use fencelab_exec::testability::refuse_confined;

pub(crate) use self::command::CommandArgs;
pub(crate) use self::for_copies::CopyCommand;
pub(crate) use self::for_test::{ChosenRecording, choose_for_test};
pub(crate) use self::launch::RackClient;

/// The examples below the options in `--help`.
const EXAMPLES: &str = "\
Examples:
  Check the command that you have recorded, without the device:
    fencelab replay off.jsonl --junit replay.xml -- \\
      ipmitool -I lanplus -H 10.0.0.5 -U admin -f password.txt chassis power off

  Run a client for each transcript of a folder, with fencelab's default login:
    fencelab replay recordings/ -- ./my_client --host {host} --port {port} --user lab --password fencelab {action} {plug}

  Replay each transcript of a folder to a fence agent:
    fencelab replay recordings/ --agent ./fence_mine --junit replay.xml --html replay.html

  Serve the recorded device until you press Ctrl-C:
    fencelab replay off.jsonl --port 6230";

/// Options of `replay`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct ReplayArgs {
    /// A folder of transcripts, or one transcript (*.jsonl).
    #[arg(value_name = "PATH")]
    file: PathBuf,
    /// Answer immediately instead of with the recorded delays. The power state then changes after the recorded
    /// number of status requests.
    #[arg(long, conflicts_with = "transport")]
    no_delays: bool,
    /// The address to listen on.
    #[arg(long, value_name = "ADDR", conflicts_with = "transport", default_value_t = IpAddr::V4(Ipv4Addr::LOCALHOST))]
    listen: IpAddr,
    /// Allow --listen to name an address that other machines can reach.
    #[arg(long, conflicts_with = "transport")]
    expose: bool,
    /// The port to listen on. With 0, the system chooses a free port.
    #[arg(long, value_name = "N", conflicts_with = "transport", default_value_t = 0)]
    port: u16,
    /// A file with the login that the command has to use, as for `record`. IPMI and SNMPv3 need it if the password is not in
    /// the command's options.
    #[arg(long, value_name = "FILE", requires = "command")]
    credentials: Option<PathBuf>,
    #[command(flatten)]
    openings: crate::network::CommandOpenings,
    /// The command to run against the recorded device. You can use the recorded command unchanged, with the real
    /// device's address and login. The command runs in a sandbox, which redirects that address to the replay
    /// and keeps the command from all other hosts, sockets and devices. Its changes to files are discarded.
    ///
    /// fencelab replaces {host} and {port} in the command's arguments with the replay's address. On a serial line,
    /// {path} becomes the replay's terminal. For recorded programs, {stand-ins} becomes the folder of the scripts
    /// that replace them. {action} and {plug} become the action and plug of each transcript.
    ///
    /// Without a command, fencelab replays a folder to the fence agents that its transcripts name, or serves a
    /// single transcript until you press Ctrl-C.
    #[arg(last = true, value_name = "COMMAND", conflicts_with = "transport")]
    command: Vec<String>,
    #[command(flatten)]
    reports: ReportOptions,
    #[command(flatten)]
    folder: folder::FolderArgs,
}

pub fn run(args: ReplayArgs) -> Result<ExitKind, VerbError> {
    args.check_reach()?;
    if !args.command.is_empty() && args.folder.is_for_agents() {
        let words = "--agent, --against, --option and --env apply only to agents that fencelab \
             starts itself; remove either these options or the command after `--`";
        return Err(VerbError::new(ExitKind::Usage, words));
    }

    if args.command.is_empty() && args.is_plain() { serve::run(&args) } else { folder::run(&args) }
}

impl ReplayArgs {
    /// Returns the transcript and the reports for a replay of a cluster's load, which takes no other of these options.
    pub fn for_load(&self) -> Result<(&Path, &ReportOptions), VerbError> {
        self.check_reach()?;
        if self.folder.is_given() {
            let words = "--transport cannot be combined with the options for agents, such as --agent";
            return Err(VerbError::new(ExitKind::Usage, words));
        }
        Ok((&self.file, &self.reports))
    }

    fn check_reach(&self) -> Result<(), VerbError> {
        address::check_listen_address(self.listen, self.expose)?;
        self.folder.network().check_listen_address(self.listen, &self.command)?;
        refuse_confined(&self.command).map_err(|why| VerbError::new(ExitKind::Refused, why))
    }

    fn command_args(&self) -> CommandArgs<'_> {
        CommandArgs {
            listen: SocketAddr::new(self.listen, self.port),
            ..CommandArgs::for_test(
                &self.command,
                self.credentials.as_deref(),
                (self.folder.network(), &self.openings),
            )
        }
    }

    /// Returns whether there is one transcript, and no option that asks for a report or an agent.
    fn is_plain(&self) -> bool {
        let opens_for_agents = self.command.is_empty() && !self.folder.network().words().is_empty();
        !(self.file.is_dir() || opens_for_agents || self.folder.is_given() || self.reports.is_given())
    }
}
