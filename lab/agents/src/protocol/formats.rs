//! Imports and exports the file formats of other tools.
//!
//! [`import()`] finds out what a file holds, and passes it to the module for that kind of format. The result is
//! a list of transcripts, or a device folder if the file is a Redfish mockup or `--folder` was given.

mod archives;
mod capture;
mod consoles;
mod device_folder;
mod drafts;
mod export;
mod fabrics;
mod imported;
mod marks;
mod measurements;
mod mockups;
mod packed;
mod packets;
mod recordings;
mod saved_answers;
mod walks;

use std::io::Read as _;
use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};
use fencelab_base::input::InputKind;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::output;
use fencelab_common::terminal::print_notice;
use fencelab_recorder::import::fabric::FabricProtocol;
use fencelab_recorder::import::{self, ImportKind, console, walk};
use fencelab_recorder::link::{RecordedProtocol, console as link};
use fencelab_transcript::Transcript;
use fencelab_transcript::scan::SecretScan;

use crate::identity::IdentityArgs;
use crate::protocol::LinkName;
use crate::transcript_file;
pub(crate) use drafts::{DeviceDraft, add_known_labels};
pub(crate) use export::ExportFormat;
pub(crate) use fabrics::{ClusterCapture, read_key};
pub(crate) use imported::{ImportedTranscript, import_failure};
pub(crate) use marks::MarkArgs;
pub use measurements::MeasurementFormat;
pub(crate) use measurements::import_measurements;
pub(crate) use packed::unpack;
pub(crate) use recordings::{LoadedRecording, RecordingArgs};
pub(crate) use walks::import_for_learning;

// These options of `import` say what to read.
#[derive(Args, Clone, Debug)]
pub(crate) struct ImportSourceArgs {
    /// The format of the file. By default, the format is detected from the contents.
    #[arg(long, value_enum)]
    from: Option<ImportFormat>,
    /// The file to import, or the folder or archive of a Redfish mockup. The file may be compressed with gzip,
    /// bzip2 or xz.
    pub(crate) file: PathBuf,
    /// Make a device folder from a walk or a mockup. A device made from an SNMP walk answers with the walk's
    /// values, and its outlets can be switched if fencelab knows its MIB (docs/devices/pdus.md).
    #[arg(long, value_name = "FOLDER", conflicts_with = "output")]
    folder: Option<PathBuf>,
    /// The protocol. By default, fencelab searches a packet capture for all known protocols, and takes the protocol
    /// of a console session from the recorded command.
    #[arg(long, value_enum)]
    link: Option<ImportLink>,
    /// The device's port in a packet capture. This is needed only for a console on plain TCP, without telnet. With
    /// --link ip, only traffic on this port is kept.
    #[arg(long, value_name = "N")]
    port: Option<u16>,
    /// The timing file of a typescript (`script --log-timing`).
    #[arg(long, value_name = "FILE")]
    timing: Option<PathBuf>,
    /// The file with the typed or sent input, if it was logged separately (`script --log-in`, pexpect's
    /// `logfile_send`).
    #[arg(long, value_name = "FILE")]
    input: Option<PathBuf>,
    /// A file with the logins of the device, one `name=value` per line. `fencelab record --help` lists the names,
    /// and the environment variables that are used if there is no file. For a packet capture, also give --link.
    #[arg(long, value_name = "FILE")]
    credentials: Option<PathBuf>,
    /// The key to decrypt a capture of corosync traffic, usually /etc/corosync/authkey. The key is never saved.
    #[arg(long, value_name = "FILE")]
    authkey: Option<PathBuf>,
    #[command(flatten)]
    identity: IdentityArgs,
    /// Whether the transcript goes to standard output.
    #[arg(skip)]
    pub(crate) is_printed: bool,
    /// Whether a device in the folder may be replaced.
    #[arg(skip)]
    pub(crate) force: bool,
    /// Whether a mockup is left to the caller, and no device is made of it.
    #[arg(skip)]
    leaves_mockups: bool,
}

impl ImportSourceArgs {
    /// Returns the same options with plain files in place of packed ones.
    fn unpacked(&self) -> Result<Self, VerbError> {
        Ok(Self {
            file: unpack(&self.file)?,
            timing: self.timing.as_deref().map(unpack).transpose()?,
            input: self.input.as_deref().map(unpack).transpose()?,
            ..self.clone()
        })
    }
}

/// The formats that can be read.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum ImportFormat {
    /// pcap or pcapng, as tcpdump, tshark and Wireshark write it.
    #[value(alias = "pcapng")]
    Pcap,
    /// The output of net-snmp's snmpwalk; best with -On or -Onq.
    Snmpwalk,
    /// A walk in the format of snmpsim.
    Snmprec,
    /// A typescript of script(1); best with --timing.
    Script,
    /// An asciinema recording, v1 to v3.
    Asciicast,
    /// The log of a ClusterLabs fence agent (--verbose, --debug-file).
    AgentLog,
    /// An HTTP archive (HAR), as browsers and proxies save it.
    Har,
    /// A cassette from VCR or a compatible library, in YAML or JSON.
    Vcr,
    /// A pexpect log: `logfile`, or `logfile_read` with `logfile_send` as --input. This format is never detected
    /// automatically.
    Pexpect,
    /// The text or JSON output of perftest, or the output of qperf. It is imported as measurements for `bench
    /// fabric --baseline`.
    #[value(alias = "qperf")]
    Perftest,
}

/// The links that can be imported.
#[derive(Clone, Copy, Debug, Eq, PartialEq, ValueEnum)]
enum ImportLink {
    /// IPMI over LAN: IPMI 1.5 and RMCP+.
    Ipmi,
    /// SNMP v1, v2c and v3.
    Snmp,
    /// Telnet. In a packet capture, this also covers a console on plain TCP.
    Telnet,
    /// SSH, recorded after decryption.
    Ssh,
    /// A serial line.
    Serial,
    /// A console on plain TCP.
    Raw,
    /// RIBCL over TLS without HTTP, as logged by agents for iLO 1 and 2.
    Ribcl,
    /// Corosync 3 between the nodes of a cluster: knet and totem.
    Corosync,
    /// InfiniBand and RoCE: connections, datagrams, acknowledgements, management.
    Infiniband,
    /// Any IP traffic, including IPoIB. Only packet sizes and times are kept, as a load for `replay --transport`.
    Ip,
}

/// The kind of importer that handles a link.
#[derive(Clone, Copy, Debug)]
enum ImporterKind {
    Datagrams(LinkName),
    Console(&'static dyn RecordedProtocol),
    Fabric(FabricProtocol),
}

impl ImportLink {
    fn importer_kind(self) -> ImporterKind {
        match self {
            Self::Ipmi => ImporterKind::Datagrams(LinkName::Ipmi),
            Self::Snmp => ImporterKind::Datagrams(LinkName::Snmp),
            Self::Telnet => ImporterKind::Console(&link::TelnetConsole),
            Self::Ssh => ImporterKind::Console(&link::SshConsole),
            Self::Serial => ImporterKind::Console(&link::SerialConsole),
            Self::Raw => ImporterKind::Console(&link::RawConsole),
            Self::Ribcl => ImporterKind::Console(&fencelab_recorder::link::web::TLS),
            Self::Corosync => ImporterKind::Fabric(FabricProtocol::Corosync),
            Self::Infiniband => ImporterKind::Fabric(FabricProtocol::InfiniBand),
            Self::Ip => ImporterKind::Fabric(FabricProtocol::Ip),
        }
    }
}

/// An imported transcript that is held in memory, with a description of its subject.
struct LoadedTranscript {
    subject: String,
    transcript: Transcript,
    /// The secrets of the logins that were given for it.
    secrets: SecretScan,
}

/// Returns the transcripts in a file, or `None` if a device folder was made of it.
pub(crate) fn import(args: &ImportSourceArgs) -> Result<Option<Vec<ImportedTranscript>>, VerbError> {
    let args = &args.unpacked()?;
    let is_mockup = args.from.is_none()
        && mockups::may_be_mockup(&args.file)
        && !saved_answers::is_answer_folder(&args.file);
    if is_mockup {
        mockups::write_device(args)?;
        return Ok(None);
    }

    let kind = match kind(args) {
        Ok(kind) => kind,
        Err(unknown_format) => {
            // The file has no foreign format, but it may be a transcript.
            let Ok(transcript) = transcript_file::read(&args.file) else { return Err(unknown_format) };
            handle_transcript(args, transcript)?;
            return Ok(None);
        }
    };
    if let Some(folder) = &args.folder {
        write_device_of_walk(args, kind, folder)?;
        return Ok(None);
    }

    let mut imported = match kind {
        ImportKind::Capture => packets::import(args)?,
        ImportKind::Walk => in_memory(import_walks(args)?),
        ImportKind::SimulatedBoard => in_memory(vec![saved_answers::import_board(args)?]),
        ImportKind::IloAnswer => in_memory(vec![saved_answers::import_answers(args)?]),
        ImportKind::Archive => in_memory(archives::import(args)?),
        ImportKind::Console(format) => in_memory(consoles::import(args, format)?),
    };
    for transcript in &mut imported {
        args.identity.fill_header(&mut transcript.header);
    }
    Ok(Some(imported))
}

/// Makes a device folder of the file, which must hold exactly one SNMP walk.
fn write_device_of_walk(
    args: &ImportSourceArgs,
    kind: ImportKind,
    folder: &Path,
) -> Result<ExitKind, VerbError> {
    if kind != ImportKind::Walk {
        return Err(not_a_walk(&args.file, folder));
    }
    let mut walks = import_walks(args)?;
    let [walk] = walks.as_mut_slice() else { return Err(not_a_walk(&args.file, folder)) };
    args.identity.fill_header(&mut walk.transcript.header);
    walks::write_device(folder, args.force, walk)
}

/// Reads the SNMP walks in the file, in the format that `--from` names, if it names one.
fn import_walks(args: &ImportSourceArgs) -> Result<Vec<LoadedTranscript>, VerbError> {
    walks::import(args, args.from.and_then(ImportFormat::walk_format))
}

fn in_memory(transcripts: Vec<LoadedTranscript>) -> Vec<ImportedTranscript> {
    transcripts.into_iter().map(ImportedTranscript::from).collect()
}

/// Handles a file that is a transcript already. It needs no import, but a device can be made of a recorded
/// walk.
fn handle_transcript(args: &ImportSourceArgs, transcript: Transcript) -> Result<ExitKind, VerbError> {
    let name = args.file.display();
    let Some(folder) = &args.folder else {
        let words = format!(
            "{name} is already a transcript, so there is nothing to import; `fencelab show {name}` prints it"
        );
        return Err(VerbError::new(ExitKind::Usage, words));
    };
    let objects = walk::objects(&transcript);
    if objects == 0 {
        return Err(not_a_walk(&args.file, folder));
    }
    let secrets = LinkName::Snmp.with_logins(args.credentials.as_deref())?.secrets().clone();
    walks::write_device(
        folder,
        args.force,
        &LoadedTranscript { subject: format!("a walk of {objects} objects"), transcript, secrets },
    )
}

fn not_a_walk(file: &Path, folder: &Path) -> VerbError {
    let words = format!(
        "{} is not an SNMP walk, and --folder needs one; `fencelab learn TRANSCRIPT... -o {}` creates a device from recorded dialogues",
        file.display(),
        folder.display()
    );
    VerbError::new(ExitKind::Usage, words)
}

/// Returns the kind of the file: from `--from`, or else from its contents.
fn kind(args: &ImportSourceArgs) -> Result<ImportKind, VerbError> {
    if let Some(format) = args.from {
        let message = "the output of perftest and qperf is not a recording; `fencelab import` reads it";
        return format.kind().ok_or_else(|| VerbError::new(ExitKind::Usage, message));
    }
    if saved_answers::is_answer_folder(&args.file) {
        return Ok(ImportKind::IloAnswer);
    }
    if is_packet_capture(&args.file) {
        return Ok(ImportKind::Capture);
    }
    let bytes = output::read(&args.file, InputKind::Recording)?;
    import::recognise(&bytes).map_err(|reason| {
        let name = args.file.display();
        VerbError::new(
            ExitKind::Input,
            import::damage(&bytes).explain(&name, format_args!("{name}:1:1: {reason}")),
        )
    })
}

/// Returns whether a file is a packet capture. It may be larger than the memory, so only its magic number is read.
fn is_packet_capture(path: &Path) -> bool {
    const MAGIC_BYTES: u64 = 4;
    let mut magic = Vec::new();
    let read = std::fs::File::open(path).and_then(|file| file.take(MAGIC_BYTES).read_to_end(&mut magic));
    read.is_ok() && import::recognise(&magic) == Ok(ImportKind::Capture)
}

impl ImportFormat {
    /// Returns the kind of recording that this format holds. Measurements are no recording.
    fn kind(self) -> Option<ImportKind> {
        match self {
            Self::Pcap => Some(ImportKind::Capture),
            Self::Snmpwalk | Self::Snmprec => Some(ImportKind::Walk),
            Self::Har | Self::Vcr => Some(ImportKind::Archive),
            Self::Script => Some(ImportKind::Console(console::ConsoleFormat::Script)),
            Self::Asciicast => Some(ImportKind::Console(console::ConsoleFormat::Asciicast)),
            Self::AgentLog => Some(ImportKind::Console(console::ConsoleFormat::AgentLog)),
            Self::Pexpect => Some(ImportKind::Console(console::ConsoleFormat::Pexpect)),
            Self::Perftest => None,
        }
    }

    fn walk_format(self) -> Option<walk::WalkFormat> {
        match self {
            Self::Snmpwalk => Some(walk::WalkFormat::Snmpwalk),
            Self::Snmprec => Some(walk::WalkFormat::Snmprec),
            _ => None,
        }
    }
}

/// Prints the warnings about a file.
fn warn(warnings: &[String]) {
    for warning in warnings {
        print_notice(warning);
    }
}
