//! Records the traffic between the nodes of a cluster on an interface.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, ValueEnum};
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::signals::ShutdownSignals;
use fencelab_common::{output, signals};
use fencelab_recorder::import::fabric::{FabricOptions, FabricProtocol};
use fencelab_recorder::import::pcap::ImportError;
use fencelab_recorder::run::{CommandIntent, CommandResult};
use fencelab_transcript::TranscriptFile;
use fencelab_wire::corosync::{LINKS_MAX, PORT};
use serde_json::json;

use super::RecordArgs;
use super::capture_tool::{CaptureRequest, LiveCapture};
use super::observed::ObservedSurroundings;
use crate::identity::author_name;
use crate::progress::ProgressReader;
use crate::protocol::LinkName;
use crate::protocol::formats::import_failure;
use crate::protocol::formats::{ClusterCapture, read_key};

const HEADING: &str = "A cluster's traffic";

const CLUSTER_LINKS: [(FabricProtocol, &str, &str); 3] = [
    (FabricProtocol::Corosync, "corosync", "Corosync 3 between the nodes of a cluster"),
    (FabricProtocol::InfiniBand, "infiniband", "InfiniBand and RoCE"),
    (FabricProtocol::Ip, "ip", "The sizes and times of any IP traffic, also on IPoIB"),
];

/// This much of a packet holds all headers, and a management datagram of InfiniBand.
const HEADER_BYTES: u32 = 512;
const WHOLE_PACKET_BYTES: u32 = 256 << 10;

// These options of `record` are for the links of a cluster.
#[derive(Args, Clone, Debug, Default, PartialEq)]
pub(super) struct ClusterArgs {
    /// The key to decrypt corosync traffic, usually /etc/corosync/authkey. The key is never saved.
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    authkey: Option<PathBuf>,
    /// Stop after this time. By default, the recording stops when the command exits, or when you press Ctrl-C.
    #[arg(long, value_name = "N", conflicts_with = "command", help_heading = HEADING)]
    seconds: Option<std::num::NonZeroU32>,
    /// The port of corosync or RoCE, if it is not the standard one. With --link ip, only traffic on this port is
    /// kept.
    #[arg(long, value_name = "N", help_heading = HEADING)]
    port: Option<u16>,
    /// Capture only packets that match this pcap-filter(7) expression, such as 'not port 22'.
    #[arg(long, value_name = "EXPRESSION", help_heading = HEADING)]
    filter: Option<String>,
}

/// Returns all links that can be recorded, those of devices first.
fn links() -> impl Iterator<Item = (LinkName, PossibleValue)> {
    let devices =
        LinkName::value_variants().iter().filter_map(|link| Some((*link, link.to_possible_value()?)));
    devices.chain(
        CLUSTER_LINKS
            .map(|(fabric, name, help)| (LinkName::Cluster(fabric), PossibleValue::new(name).help(help))),
    )
}

pub(super) fn link_parser() -> impl TypedValueParser<Value = LinkName> {
    PossibleValuesParser::new(links().map(|(_, value)| value)).try_map(|name| {
        links().find(|(_, value)| value.matches(&name, false)).map(|(link, _)| link).ok_or("unknown link")
    })
}

pub(super) fn link_name(link: LinkName) -> String {
    links()
        .find(|(known, _)| *known == link)
        .map(|(_, value)| value.get_name().to_owned())
        .unwrap_or_default()
}

/// Refuses options that would have no effect on the chosen link.
pub(super) fn check_options(args: &RecordArgs) -> Result<(), VerbError> {
    let is_cluster = matches!(args.link, LinkName::Cluster(_));
    let has_device_options = args.walk.is_wanted()
        || args.crawl.is_wanted()
        || args.credentials.is_some()
        || args.ca.is_some()
        || args.action.is_some()
        || args.plug.is_some();

    let words = if args.cluster.authkey.is_some() && args.link != LinkName::Cluster(FabricProtocol::Corosync)
    {
        "--authkey needs --link corosync"
    } else if !is_cluster && args.cluster != ClusterArgs::default() {
        "--seconds, --port and --filter need --link corosync, infiniband or ip; to set a device's port, \
         use --device HOST:PORT"
    } else if is_cluster && has_device_options {
        "--walk, --crawl, --credentials, --ca, --action and --plug apply only to devices, not to cluster \
         traffic; give corosync's key with --authkey"
    } else {
        return Ok(());
    };
    Err(VerbError::new(ExitKind::Usage, words))
}

pub(super) fn run(args: &RecordArgs, fabric: FabricProtocol, path: &Path) -> Result<ExitKind, VerbError> {
    output::check_writable(path, args.force)?;
    let key = args.cluster.authkey.as_deref().map(read_key).transpose()?;

    let runtime = signals::runtime()?;
    let mut signals = runtime.block_on(async { ShutdownSignals::catch() })?;
    let live = runtime.block_on(async {
        tokio::select! {
            live = LiveCapture::start(request(args, fabric)) => live,
            () = signals.wait() => Err(VerbError::new(ExitKind::Untested, "interrupted before the capture began")),
        }
    })?;
    if args.command.is_empty() {
        let transcript = path.display().to_string();
        output::line(json!({"link": link_name(args.link), "device": args.device, "transcript": transcript}))?;
    }
    let ended = wait(args, &live, &runtime, &mut signals);
    let (packets, captured) = live.finish().or_exit(ExitKind::System)?;
    let program = args.command.first().map_or("", String::as_str);
    let ended =
        ended.map_err(|error| VerbError::new(ExitKind::Command, format!("cannot run {program}: {error}")))?;

    signals::remove_when_interrupted(vec![TranscriptFile::temporary_path(path)])?;
    let options = FabricOptions {
        fabric,
        port: args.cluster.port,
        device: Some(args.identity.device()),
        by: Some(author_name("record")),
    };
    let name = format!("the capture of {}", args.device);
    let packets = ProgressReader::new(packets, &name).or_exit(ExitKind::System)?;
    let found = match ClusterCapture::survey(&name, packets, &options, key) {
        Ok(found) => found,
        Err(error) => return captured.and(Err(nothing_found(args, error))),
    };

    // The traffic will not come again, so it is saved even if the key is wrong or the capture broke off.
    let decrypted = found.check_key();
    save(args, found, path)?;
    captured.and(decrypted)?;
    super::check_end(args, ended, &CommandIntent { action: None, plug: None })
}

fn request(args: &RecordArgs, fabric: FabricProtocol) -> CaptureRequest<'_> {
    let filter = match (fabric, args.cluster.port) {
        (FabricProtocol::Corosync, None) => format!("udp portrange {}-{}", PORT - 1, PORT + LINKS_MAX - 1),
        (FabricProtocol::Corosync | FabricProtocol::Ip, Some(port)) => format!("port {port}"),
        // libpcap has no filters for native InfiniBand.
        (FabricProtocol::InfiniBand, _) | (FabricProtocol::Ip, None) => String::new(),
    };
    CaptureRequest {
        interface: &args.device,
        filter: args.cluster.filter.clone().unwrap_or(filter),
        snap_length: if fabric == FabricProtocol::Corosync { WHOLE_PACKET_BYTES } else { HEADER_BYTES },
    }
}

/// Waits until the recording is to end.
fn wait(
    args: &RecordArgs,
    live: &LiveCapture,
    runtime: &tokio::runtime::Runtime,
    signals: &mut ShutdownSignals,
) -> CommandResult {
    if !args.command.is_empty() {
        let surroundings = ObservedSurroundings::without_devices(args, &Arc::default())?;
        return surroundings.run(&args.command, Stdio::inherit(), runtime);
    }

    let limit =
        args.cluster.seconds.map_or(Duration::MAX, |seconds| Duration::from_secs(seconds.get().into()));
    runtime.block_on(async {
        tokio::select! {
            () = signals.wait() => {}
            () = tokio::time::sleep(limit) => {}
            () = live.show_progress_until_end() => {}
        }
    });
    Ok(None)
}

fn nothing_found(args: &RecordArgs, error: ImportError) -> VerbError {
    let ImportError::Nothing { spelling, packets, .. } = error else { return import_failure(error) };
    let words = format!("no {spelling} was seen on {} ({packets} packets captured)", args.device);
    VerbError::new(ExitKind::Network, format!("{words}; {}", args.link.facts().if_silent))
}

fn save(args: &RecordArgs, found: ClusterCapture, path: &Path) -> Result<(), VerbError> {
    let mut transcript = found.into_transcript();
    transcript.header.provenance = Some(String::from("recorded live"));
    args.identity.fill_header(&mut transcript.header);

    let (events, _) = transcript.save(path)?;
    let path = path.display();
    eprintln!("fencelab: {path}: {events} events; `fencelab replay {path} --transport udp,tcp` replays them");
    Ok(())
}
