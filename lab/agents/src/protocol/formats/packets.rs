//! Imports the dialogues of all requested links from a packet capture.

use std::collections::BTreeMap;

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_recorder::import::fabric::FabricProtocol;
use fencelab_recorder::import::{console, pcap, telnet};

use super::capture::CaptureFile;
use super::{
    ImportLink, ImportSourceArgs, ImportedTranscript, ImporterKind, LoadedTranscript, consoles, fabrics,
    import_failure, warn,
};
use crate::identity::author_name;

/// The reason why the events of a dialogue could not be read or written.
struct CopyError(VerbError);

impl From<pcap::ImportError> for CopyError {
    fn from(error: pcap::ImportError) -> Self {
        Self(import_failure(error))
    }
}

/// The links that are searched for without `--link`.
const DEFAULT_LINKS: [ImportLink; 5] =
    [ImportLink::Corosync, ImportLink::Infiniband, ImportLink::Ipmi, ImportLink::Snmp, ImportLink::Telnet];

pub(super) fn import(args: &ImportSourceArgs) -> Result<Vec<ImportedTranscript>, VerbError> {
    if args.credentials.is_some() && args.link.is_none() {
        let words = "a capture may contain several protocols; name the one that --credentials is for, for example --link ipmi";
        return Err(VerbError::new(ExitKind::Usage, words));
    }
    let links = args.link.map_or_else(|| DEFAULT_LINKS.to_vec(), |link| vec![link]);
    let key = args.authkey.as_deref().map(fabrics::read_key).transpose()?;
    let capture = CaptureFile::open(&args.file).or_exit(ExitKind::Input)?;
    let mut imported = Vec::new();
    let mut not_found = Vec::new();
    for link in links {
        let found = match link.importer_kind() {
            ImporterKind::Fabric(fabric) => {
                let found = fabrics::survey(args, &capture, fabric, key.clone());
                if let Ok(cluster) = &found {
                    cluster.check_key()?;
                }
                found.map(|cluster| vec![cluster.into_transcript()])
            }
            ImporterKind::Datagrams(name) => {
                import_datagrams(args, &capture, name.with_logins(args.credentials.as_deref())?)
            }
            ImporterKind::Console(_) if matches!(link, ImportLink::Telnet | ImportLink::Raw) => {
                import_streams(&capture, &consoles::options(args, None)?)
            }
            ImporterKind::Console(_) => return Err(not_in_packets(link)),
        };
        match found {
            Ok(found) => imported.extend(found),
            // The capture may still contain another link.
            Err(error @ pcap::ImportError::Nothing { .. }) => not_found.push(error),
            Err(error) => return Err(import_failure(error)),
        }
    }

    // On other networks, unknown traffic is more likely that of a device on an unusual port.
    if imported.is_empty()
        && args.link.is_none()
        && let Ok(cluster) = fabrics::survey(args, &capture, FabricProtocol::Ip, None)
        && cluster.is_ipoib()
    {
        imported.push(cluster.into_transcript());
    }
    if imported.is_empty() { Err(found_nothing(not_found)) } else { Ok(imported) }
}

/// Returns one error that names all links that were searched for.
fn found_nothing(errors: Vec<pcap::ImportError>) -> VerbError {
    let mut looked_for = Vec::new();
    let mut file_name = String::new();
    let mut packets_read = 0;
    let mut common_warnings = BTreeMap::<&String, usize>::new();
    for error in &errors {
        if let pcap::ImportError::Nothing { file, spelling, packets, warnings } = error {
            looked_for.push(*spelling);
            (file_name, packets_read) = (file.clone(), *packets);
            warnings.iter().for_each(|warning| *common_warnings.entry(warning).or_default() += 1);
        }
    }
    let links = match looked_for.split_last() {
        Some((last, others)) if !others.is_empty() => format!("{} or {last}", others.join(", ")),
        _ => looked_for.concat(),
    };
    // Only the warnings that all searches share are about the file. The others just say that one search
    // skipped another link.
    common_warnings.retain(|_, count| *count == errors.len());
    let common_warnings: String = common_warnings.into_keys().map(|warning| format!("; {warning}")).collect();
    let text = format!(
        "{file_name} contains no {links} ({packets_read} packets read{common_warnings}); if the device has an unusual port, give --port and --link. To import any IP traffic as a load, use --link ip"
    );
    VerbError::new(ExitKind::Input, text)
}

fn import_datagrams(
    args: &ImportSourceArgs,
    capture: &CaptureFile,
    link: fencelab_recorder::DeviceLink,
) -> Result<Vec<ImportedTranscript>, pcap::ImportError> {
    let options = pcap::CaptureOptions {
        port: args.port,
        device: Some(args.identity.device()),
        by: Some(author_name("import")),
        ..pcap::CaptureOptions::new(link)
    };
    let found = pcap::survey(&capture.name, capture.read()?, &options)?;
    warn(&found.warnings);
    if found.needs_login {
        eprintln!(
            "fencelab: to decrypt the datagrams, import the file again with \
             `--link {} --credentials FILE`, where FILE has a line `password=…`",
            options.link.protocol().name()
        );
    }
    let imported = |dialogue: pcap::SpooledDialogue| ImportedTranscript {
        subject: dialogue.device.to_string(),
        header: dialogue.header.clone(),
        secrets: options.link.secrets().clone(),
        events: Box::new(move |write| {
            dialogue.for_each(|event| write(&event).map_err(CopyError)).map(drop).map_err(|error| error.0)
        }),
    };
    Ok(found.dialogues.into_iter().map(imported).collect())
}

fn import_streams(
    capture: &CaptureFile,
    options: &console::ConsoleOptions,
) -> Result<Vec<ImportedTranscript>, pcap::ImportError> {
    let found = telnet::import(&capture.name, capture.read()?, options)?;
    warn(&found.warnings);
    let imported = |pcap::DeviceDialogue { device, transcript }| {
        LoadedTranscript { subject: device.to_string(), transcript, secrets: options.secrets.clone() }.into()
    };
    Ok(found.dialogues.into_iter().map(imported).collect())
}

fn not_in_packets(link: ImportLink) -> VerbError {
    let words = match link {
        ImportLink::Ssh => {
            "SSH is encrypted in a packet capture; record the session with `fencelab record --link ssh`"
        }
        _ => "a packet capture contains no serial lines; --link telnet finds the sessions of a port server",
    };
    VerbError::new(ExitKind::Usage, words)
}
