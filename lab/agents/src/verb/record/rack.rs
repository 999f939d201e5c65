//! Turns a recording of several devices into one set of options and one transcript for each.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use clap::ValueEnum;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_recorder::redacting_writer;

use super::{RecordArgs, cluster, default_names};
use crate::protocol::LinkName;
use crate::rack::RackPlace;

/// Returns the options for each `--device`. One of the form `LINK://HOST` has a link of its own.
pub(super) fn split(args: &RecordArgs) -> Result<Vec<RecordArgs>, VerbError> {
    let run = redacting_writer::captured_now();
    let mut devices = Vec::new();
    for (position, text) in args.devices.iter().enumerate() {
        let (link, device) = match text.split_once("://") {
            Some((name, host)) => (parse_link(name, text)?, host.trim_end_matches('/')),
            None => (args.link, text.as_str()),
        };
        let place = (args.devices.len() > 1).then(|| RackPlace { run: run.clone(), position });
        devices.push(RecordArgs { link, device: device.to_owned(), place, ..args.clone() });
    }
    Ok(devices)
}

fn parse_link(name: &str, device: &str) -> Result<LinkName, VerbError> {
    LinkName::from_str(name, true).map_err(|_| {
        let words = format!(
            "--device {device}: there is no link `{name}`; write it as for --link, as in snmp://pdu7"
        );
        VerbError::new(ExitKind::Usage, words)
    })
}

/// Makes the folder of a rack, and returns the path of each transcript in it.
pub(super) fn prepare_folder(devices: &[RecordArgs]) -> Result<Vec<PathBuf>, VerbError> {
    devices.iter().try_for_each(check_options)?;
    let first = &devices[0];
    // Making the folder keeps another recording from choosing the same name.
    let is_taken =
        |name: &PathBuf| fs::create_dir(name).is_err_and(|error| error.kind() == ErrorKind::AlreadyExists);
    let folder = first
        .output
        .clone()
        .or_else(|| default_names(first, "").find(|name| !is_taken(name)))
        .unwrap_or_default();

    let mut paths = Vec::new();
    for device in devices {
        let path = folder.join(transcript_name(device, devices));
        if paths.contains(&path) {
            let words = format!("--device {} is given twice; name each device once", device.device);
            return Err(VerbError::new(ExitKind::Usage, words));
        }
        paths.push(path);
    }
    fs::create_dir_all(&folder).map_err(|error| no_folder(&folder, &error))?;
    Ok(paths)
}

fn no_folder(folder: &Path, error: &std::io::Error) -> VerbError {
    let words = format!(
        "cannot make the folder {}: {error}. With several devices, --output names a folder for their transcripts",
        folder.display()
    );
    VerbError::new(ExitKind::System, words)
}

/// Each device is told from the others by its own address, so the command must use those.
fn check_options(args: &RecordArgs) -> Result<(), VerbError> {
    let has_placeholder = args.command.iter().any(|word| word.contains("{host}") || word.contains("{port}"));
    let words = if matches!(args.link, LinkName::Serial | LinkName::Command | LinkName::Cluster(_)) {
        format!(
            "--link {} records one device at a time; give only one --device",
            cluster::link_name(args.link)
        )
    } else if args.command.is_empty() || args.walk.is_wanted() || args.crawl.is_wanted() {
        "several devices are recorded through the command that uses them; add `-- COMMAND`, or give only one --device"
            .to_owned()
    } else if has_placeholder || args.listen.port() != 0 {
        "with several devices, the command must use their own addresses; remove {host}, {port} and --listen"
            .to_owned()
    } else {
        return Ok(());
    };
    Err(VerbError::new(ExitKind::Usage, words))
}

/// Returns a name such as `bmc1.jsonl`, or `bmc1-redfish.jsonl` if that host also has another link.
fn transcript_name(args: &RecordArgs, all: &[RecordArgs]) -> String {
    let has_twin = all.iter().any(|other| other.device == args.device && other.link != args.link);
    let link = if has_twin { format!("-{}", cluster::link_name(args.link)) } else { String::new() };
    format!("{}{link}.jsonl", args.plain_device().trim_matches(['-', '.']))
}
