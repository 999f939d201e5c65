//! `fencelab record`: records the traffic between a client and a real device, or reads all that the device has.

mod call;
mod capture_tool;
mod clients;
mod cluster;
mod command;
mod file;
mod finishing;
mod job;
mod login;
mod observed;
mod outcome;
pub(crate) mod plugin;
mod programs;
mod proxied;
mod rack;
mod real_device;
mod sandboxed;
mod secrets;
mod surroundings;
mod trust;

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::ExitStatus;

use clap::Args;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::{address, output};
use fencelab_exec::testability::refuse_confined;
use fencelab_recorder::run::CommandIntent;
use fencelab_recorder::{RedactingWriter, redacting_writer};
use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::{ClientIdentity, LinkInfo, TranscriptHeader};

use self::file::ClaimedName;
use crate::allowed_host::AllowedHost;
use crate::identity::{IdentityArgs, author_name};
use crate::network::NetworkArgs;
use crate::protocol::{CrawlArgs, LinkName, WalkArgs};
use crate::rack::RackPlace;
use crate::serial_port;

/// The examples below the options in `--help`.
const EXAMPLES: &str = "\
Examples:
  Record the command that you already use:
    fencelab record --link ipmi --device 10.0.0.5 -o off.jsonl -- \\
      ipmitool -I lanplus -H 10.0.0.5 -U admin -f password.txt chassis power off

  Record a script that switches two servers, into a folder:
    fencelab record --link ipmi --device bmc1 --device bmc2 -o rack -- ./restart.sh

  Record a fence agent that switches a BMC off ({host} and {port} are filled in):
    fencelab record --link ipmi --device 10.0.0.5 --credentials bmc.txt -o off.jsonl -- \\
      fence_ipmilan --ip={host} --ipport={port} --username=admin --password-script=./pw --lanplus --action=off

  Read all objects of a power strip:
    fencelab record --link snmp --device 10.0.0.6 --credentials pdu.txt --walk 1.3.6.1 -o walk.jsonl

  Read all resources of a Redfish service into a folder:
    fencelab record --link redfish --device 10.0.0.7 --credentials bmc.txt --crawl -o bmc/

  Record an agent that switches a server through Redfish:
    fencelab record --link redfish --device 10.0.0.7 --credentials bmc.txt -o off.jsonl -- \\
      fence_redfish --ip={host} --ipport={port} --ssl-insecure --username=admin --password-script=./pw --action=off

  Record what you type at a serial console, until you press Ctrl-C:
    fencelab record --link serial --device /dev/ttyUSB0,9600 --action off --plug 3 -o off.jsonl

  Record how an agent runs a program ({stand-ins} is the folder of the wrapper):
    fencelab record --link command --device amttool -o off.jsonl -- \\
      fence_amt --amttool-path={stand-ins}/amttool --ip=10.0.0.8 --password-script=./pw --action=off

  Record a minute of a cluster's own traffic, through dumpcap or tcpdump:
    fencelab record --link corosync --interface eth1 --authkey /etc/corosync/authkey --seconds 60 -o ring.jsonl

docs/devices/recording.md has a recipe for each protocol.";

/// Options of `record`.
#[derive(Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
// These open the sandbox of an agent that needs one. Any other recorded command has no sandbox.
#[command(mut_arg("host_network", |it| it.hide(true)), mut_arg("allow_socket", |it| it.hide(true)))]
pub struct RecordArgs {
    /// The protocol of the device, or of the cluster.
    #[arg(long, value_parser = cluster::link_parser())]
    link: LinkName,
    /// The address of the real device, or its serial port with the settings: /dev/ttyUSB0, /dev/ttyUSB0,19200,
    /// /dev/ttyS1,9600,7E1. With --link command, give the programs to record, separated by commas. For cluster
    /// traffic, give the network interface.
    ///
    /// Repeat the option for a command that uses several devices, and name a folder with --output. A device with
    /// another link than --link is written as LINK://HOST, for example snmp://pdu7.
    #[arg(long = "device", visible_alias = "interface", value_name = "HOST[:PORT]|PATH", required = true)]
    devices: Vec<String>,
    /// The one of those devices that these options are about.
    #[arg(skip)]
    device: String,
    /// Its place among the others, if there are any.
    #[arg(skip)]
    place: Option<RackPlace>,
    /// The address on which the recorder listens for the client. With port 0, the system chooses a free port.
    #[arg(long, value_name = "ADDR:PORT", default_value_t = SocketAddr::from((Ipv4Addr::LOCALHOST, 0)))]
    listen: SocketAddr,
    /// Allow --listen to name an address that other machines can reach.
    #[arg(long)]
    expose: bool,
    /// The transcript to write, or the folder for several devices. The default is a file in the current folder, named after the device and the time.
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
    /// Replace the transcript if it exists.
    #[arg(long)]
    force: bool,
    /// Write the CA certificate that an HTTPS client needs to verify the recorder.
    #[arg(long, value_name = "FILE")]
    ca: Option<PathBuf>,
    /// A PEM file with the authority of the device's certificate, or with that certificate itself.
    ///
    /// The recorder's certificate is valid only if the device's is. By default, the command accepts the recorder only if
    /// its own list of authorities has the device's. With this file, the command accepts it with any list.
    #[arg(long, value_name = "FILE")]
    trust: Vec<PathBuf>,
    /// The action that the recorded client performs. By default, fencelab reads the action from the command's
    /// arguments.
    #[arg(long, value_name = "ACTION", conflicts_with = "walk", value_parser = ACTIONS)]
    action: Option<String>,
    /// The plug that the action is for. By default, fencelab reads the plug from the command's arguments.
    #[arg(long, value_name = "NAME", conflicts_with = "walk")]
    plug: Option<String>,
    /// A file with the logins of the device, one `name=value` per line.
    ///
    /// IPMI: user, password, and kg (text, or hex digits after 0x) if the BMC has a BMC key. SNMP: community; or
    /// user, password, auth (SHA), privacy (AES) and privacy-password. HTTP: user and password. Consoles: user,
    /// password, identity (an SSH key file), and prompt if the device has an unusual password prompt. Programs:
    /// user, password, community, privacy-password, kg and token.
    ///
    /// Without this file, the logins come from the environment: FENCELAB_BMC_USER, FENCELAB_BMC_PASSWORD and
    /// FENCELAB_BMC_KG; FENCELAB_SNMP_COMMUNITY, FENCELAB_SNMP_USER, _PASSWORD, _AUTH, _PRIVACY and
    /// _PRIVACY_PASSWORD; FENCELAB_CONSOLE_USER, _PASSWORD, _IDENTITY and _PROMPT. If those variables are not set,
    /// fencelab reads the login from the recorded command and from the tools that it starts, for example from
    /// ipmitool's -U and -P. To mask a further value without a question, add it as the password of another user.
    ///
    /// The recorder uses the logins to decrypt the traffic, to mask secrets in the transcript, and for --walk and
    /// --crawl. The client must still log in itself.
    #[arg(long, value_name = "FILE")]
    credentials: Option<PathBuf>,
    /// This value is no secret, so keep it in the transcript without a question. May be repeated. The device's login is
    /// always masked.
    #[arg(long, value_name = "VALUE")]
    keep: Vec<String>,
    /// This host is no fencing device, for example a webhook. May be repeated.
    ///
    /// Without this option, a recording is incomplete if the command has reached another host on the port of a --device.
    #[arg(long, value_name = "HOST[:PORT]")]
    allow_host: Vec<AllowedHost>,
    #[command(flatten)]
    network: NetworkArgs,
    /// Write the finished transcript to this file in memory, with its unknown values. `new` asks about those by itself.
    #[arg(long, hide = true, value_name = "FILE")]
    hand_over: Option<PathBuf>,
    /// Make this file if nothing was sent to the device. Without a transcript, `new` could not tell that from a lost answer.
    #[arg(long, hide = true, value_name = "FILE")]
    unsent_marker: Option<PathBuf>,
    #[command(flatten)]
    identity: IdentityArgs,
    #[command(flatten)]
    walk: WalkArgs,
    #[command(flatten)]
    crawl: CrawlArgs,
    #[command(flatten)]
    cluster: cluster::ClusterArgs,
    /// The command to record. fencelab replaces {host} and {port} in the command's arguments with the recorder's
    /// address. On a serial line, {path} becomes the recorder's terminal. With --link command, {stand-ins} becomes
    /// the folder of the wrapper scripts.
    ///
    /// The command runs as it does without fencelab, and only its connections to --device pass through the recorder.
    /// fencelab also waits for the command's background processes.
    ///
    /// If the command fails, fencelab saves the recording, prints a warning and still exits with 0. If the recording may
    /// lack a device that the command has used, fencelab exits with 8.
    ///
    /// Without a command, the recorder prints its address and records any client until you press Ctrl-C.
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<String>,
}

/// What --action takes: the actions of fence agents, and those of ipmitool.
const ACTIONS: [&str; 11] = [
    "off",
    "on",
    "reboot",
    "cycle",
    "reset",
    "status",
    "monitor",
    "list",
    "list-status",
    "disable",
    "enable",
];

impl RecordArgs {
    /// Returns whether the command is the user's own. `new` prepares its calls and their logins by itself.
    fn has_usual_command(&self) -> bool {
        self.unsent_marker.is_none()
    }

    /// Returns whether the command runs in a sandbox: an agent that `new` calls, or one that is known to contact other hosts.
    fn needs_sandbox(&self) -> bool {
        !self.has_usual_command() || refuse_confined(&self.command).is_err()
    }

    /// Returns whether the transcript may replace a file. A default name is claimed with an empty one.
    fn may_replace(&self) -> bool {
        self.force || self.output.is_none()
    }

    /// Returns the position of the device among those of the command.
    fn position(&self) -> usize {
        self.place.as_ref().map_or(0, |place| place.position)
    }

    /// Returns the device in a form that suits a file name.
    fn plain_device(&self) -> String {
        self.device.chars().map(|c| if c.is_alphanumeric() || c == '.' { c } else { '-' }).collect()
    }

    fn mark_unsent(&self) {
        // Without the file, the command only counts as outstanding.
        let _ = self.unsent_marker.as_ref().map(std::fs::File::create);
    }
}

pub fn run(args: RecordArgs) -> Result<ExitKind, VerbError> {
    address::check_listen_address(args.listen.ip(), args.expose)?;
    if args.needs_sandbox() {
        args.network.check_listen_address(args.listen.ip(), &args.command)?;
    }
    let devices = match <[RecordArgs; 1]>::try_from(rack::split(&args)?) {
        Ok([only]) => return record_one_device(only),
        Err(devices) => devices,
    };

    devices.iter().try_for_each(cluster::check_options)?;
    let paths = rack::prepare_folder(&devices)?;
    paths.iter().try_for_each(|path| output::check_writable(path, args.force))?;
    proxied::run(&devices, &paths)
}

fn record_one_device(mut args: RecordArgs) -> Result<ExitKind, VerbError> {
    let has_path = args.command.iter().any(|word| word.contains("{path}"));
    if args.link == LinkName::Serial && args.has_usual_command() && !has_path {
        serial_port::replace_in_arguments(
            &mut args.command,
            args.device.split(',').next().unwrap_or_default(),
        );
    }
    // On the other links, such an agent gets a sandbox.
    if matches!(args.link, LinkName::Command | LinkName::Serial | LinkName::Cluster(_)) {
        refuse_confined(&args.command).map_err(|why| VerbError::new(ExitKind::Refused, why))?;
    }
    cluster::check_options(&args)?;
    if let LinkName::Cluster(fabric) = args.link {
        let free = || default_names(&args, ".jsonl").find(|path| !path.exists()).unwrap_or_default();
        return cluster::run(&args, fabric, &args.output.clone().unwrap_or_else(free));
    }
    let claim =
        args.output.is_none().then(|| ClaimedName::first_free(default_names(&args, ".jsonl"))).transpose()?;
    let path = args.output.clone().or_else(|| Some(claim.as_ref()?.path().to_owned())).unwrap_or_default();
    if args.crawl.is_wanted() {
        return args.crawl.run(
            args.link,
            &args.device,
            (args.credentials.as_deref(), &args.trust),
            &path,
            args.force,
        );
    }
    output::check_writable(&path, args.may_replace())?;
    if args.walk.is_wanted() {
        return args.walk.run(args.link, &args.device, args.credentials.as_deref(), &path, |link, port| {
            let mut header = header(&args, link.info(Some(port)));
            header.provenance = Some(String::from("walked live"));
            args.identity.fill_header(&mut header);
            start(&path, args.may_replace(), header, link.secrets())
        });
    }
    if args.link == LinkName::Command {
        return programs::run(&args, &path);
    }
    proxied::run(&[args], &[path])
}

/// Fails if the recorded command was killed, and warns if it has failed. A recording of a failure is still valid.
fn check_end(
    args: &RecordArgs,
    ended: Option<ExitStatus>,
    intent: &CommandIntent,
) -> Result<ExitKind, VerbError> {
    let Some(status) = ended else { return Ok(ExitKind::Success) };
    // Its arguments may hold secrets.
    let program = args.command.first().map_or("the command", String::as_str);
    match status.code() {
        None => {
            return Err(VerbError::new(
                ExitKind::Command,
                format!("{program} was killed by a signal ({status})"),
            ));
        }
        Some(0) => {}
        // This is how a fence agent reports a plug that is off.
        Some(2) if intent.action.as_deref() == Some("status") => {}
        Some(code) => eprintln!(
            "fencelab: warning: {program} failed with exit code {code}. The recording was saved and shows \
             that failure. Before you learn a device from it, fix the cause and record again with --force"
        ),
    }
    Ok(ExitKind::Success)
}

/// Starts the recording. The file is created with the first answer of the device.
fn start(
    path: &Path,
    force: bool,
    header: TranscriptHeader,
    secrets: &SecretScan,
) -> Result<RedactingWriter, VerbError> {
    let leak = secrets.header(&header).into_iter().next();
    if let Some(leak) = leak {
        let words = format!(
            "the transcript's header would contain a secret: {} in `{}`; remove the secret from that field",
            leak.secret, leak.field
        );
        return Err(VerbError::new(ExitKind::Refused, words));
    }
    secrets.warnings().for_each(fencelab_common::terminal::print_notice);
    RedactingWriter::create_on_answer(path, force, header, secrets.clone()).or_exit(ExitKind::System)
}

fn header(args: &RecordArgs, link: LinkInfo) -> TranscriptHeader {
    let speaker = args
        .command
        .first()
        .map(|program| ClientIdentity::new(program.rsplit('/').next().unwrap_or(program)));
    let mut header = TranscriptHeader::new(args.identity.device(), link);
    header.speaker = speaker;
    header.captured = Some(redacting_writer::captured_now());
    header.by = Some(author_name("record"));
    header.provenance = Some(String::from("recorded live, through the recording proxy"));
    args.identity.fill_header(&mut header);
    header
}

/// Returns a name such as `ipmi-10.0.0.5-20261122T131004Z` with an ending, and then the same with each number added.
fn default_names(args: &RecordArgs, ending: &'static str) -> impl Iterator<Item = PathBuf> + use<> {
    let now: String = redacting_writer::captured_now()
        .chars()
        .take_while(|c| *c != '.')
        .filter(|c| c.is_alphanumeric())
        .collect();
    let plain = args.plain_device();
    let link = cluster::link_name(args.link);
    let name = format!("{link}-{plain}-{}Z", now.trim_end_matches('Z'));
    let first = PathBuf::from(format!("{name}{ending}"));
    std::iter::once(first).chain((2_u32..).map(move |number| format!("{name}-{number}{ending}").into()))
}
