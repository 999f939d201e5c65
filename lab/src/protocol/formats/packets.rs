//! Imports the dialogues of all requested links from a packet capture.

use std::collections::BTreeMap;

use fencelab_recorder::import::{console, pcap, telnet};

use super::capture::Capture;
use super::{Imported, Link, Means, Read, Source, consoles, fabrics, warn};
use crate::exit::{Exit, Failure, OrExit};
use crate::identity::by;

/// The links that are searched for without `--link`.
const ALL: [Link; 5] = [Link::Corosync, Link::Infiniband, Link::Ipmi, Link::Snmp, Link::Telnet];

pub(super) fn packets(args: &Source) -> Result<Vec<Imported>, Failure> {
    if args.credentials.is_some() && args.link.is_none() {
        let words = "a capture may contain several protocols; name the one that --credentials is for, for example --link ipmi";
        return Err(Failure::new(Exit::Usage, words));
    }
    let links = args.link.map_or_else(|| ALL.to_vec(), |link| vec![link]);
    let capture = Capture::open(&args.file).or_exit(Exit::Input)?;
    let mut read = Vec::new();
    let mut nothing = Vec::new();
    for link in links {
        let found = match link.means() {
            Means::Fabric(fabric) => fabrics::fabric(args, &capture, fabric).map(|cluster| vec![cluster]),
            Means::Datagrams(name) => datagrams(args, &capture, name.of_device(args.credentials.as_deref())?),
            Means::Console(_) if matches!(link, Link::Telnet | Link::Raw) => {
                streams(&capture, &consoles::options(args, None)?)
            }
            Means::Console(_) => return Err(not_in_packets(link)),
        };
        match found {
            Ok(found) => read.extend(found),
            // The capture may still contain another link.
            Err(error @ pcap::ImportError::Nothing { .. }) => nothing.push(error),
            Err(error) => return Err(error.into()),
        }
    }
    if read.is_empty() { Err(found_nothing(nothing)) } else { Ok(read) }
}

/// Returns one error that names all links that were searched for.
fn found_nothing(errors: Vec<pcap::ImportError>) -> Failure {
    let mut looked_for = Vec::new();
    // Only the warnings that all searches share are about the file. The others just say that one search
    // skipped another link.
    let mut of = String::new();
    let mut read = 0;
    let mut met = BTreeMap::<&String, usize>::new();
    for error in &errors {
        if let pcap::ImportError::Nothing { file, spelling, packets, warnings } = error {
            looked_for.push(*spelling);
            (of, read) = (file.clone(), *packets);
            warnings.iter().for_each(|warning| *met.entry(warning).or_default() += 1);
        }
    }
    let words = match looked_for.split_last() {
        Some((last, others)) if !others.is_empty() => format!("{} or {last}", others.join(", ")),
        _ => looked_for.concat(),
    };
    met.retain(|_, count| *count == errors.len());
    let met: String = met.into_keys().map(|warning| format!("; {warning}")).collect();
    let text = format!(
        "{of} contains no {words} ({read} packets read{met}); if the device has an unusual port, name it by --port and --link"
    );
    Failure::new(Exit::Input, text)
}

fn datagrams(
    args: &Source,
    capture: &Capture,
    link: fencelab_recorder::Link,
) -> Result<Vec<Imported>, pcap::ImportError> {
    let options = pcap::Options {
        port: args.port,
        device: Some(args.identity.device()),
        by: Some(by("import")),
        ..pcap::Options::new(link)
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
    let imported = |dialogue: pcap::Spooled| Imported {
        of: dialogue.device.to_string(),
        header: dialogue.header.clone(),
        secrets: options.link.secrets().clone(),
        events: Box::new(move |write| dialogue.for_each(|event| write(&event)).map(drop)),
    };
    Ok(found.dialogues.into_iter().map(imported).collect())
}

fn streams(capture: &Capture, options: &console::Options) -> Result<Vec<Imported>, pcap::ImportError> {
    let found = telnet::import(&capture.name, capture.read()?, options)?;
    warn(&found.warnings);
    let imported = |pcap::Dialogue { device, transcript }| {
        Read { of: device.to_string(), transcript, secrets: options.secrets.clone() }.into()
    };
    Ok(found.dialogues.into_iter().map(imported).collect())
}

fn not_in_packets(link: Link) -> Failure {
    let words = match link {
        Link::Ssh => {
            "SSH is encrypted in a packet capture; record the session with `fencelab record --link ssh`"
        }
        _ => "a packet capture contains no serial lines; --link telnet finds the sessions of a port server",
    };
    Failure::new(Exit::Usage, words)
}
