//! Imports SNMP walks, as a transcript or as a device folder.

pub(super) mod device;

use std::path::Path;

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::terminal::print_notice;
use fencelab_recorder::import::walk;
use fencelab_recorder::link;
use fencelab_transcript::{Transcript, Writer};

use super::{ImportSourceArgs, LoadedTranscript, device_folder};
use crate::identity::author_name;
use crate::protocol::LinkName;
use crate::transcript_file;
use device::WalkedDevice;

/// Imports a walk, which yields one transcript.
pub(super) fn import(
    args: &ImportSourceArgs,
    format: Option<walk::WalkFormat>,
) -> Result<Vec<LoadedTranscript>, VerbError> {
    let link = LinkName::Snmp.with_logins(args.credentials.as_deref())?;
    let secrets = link.secrets().clone();
    let options = walk::WalkImportOptions {
        format,
        device: Some(args.identity.device()),
        by: Some(author_name("import")),
        ..walk::WalkImportOptions::new(link)
    };
    let imported = walk::import_file(&args.file, &options).or_exit(ExitKind::Input)?;
    for warning in &imported.warnings {
        print_notice(warning);
    }
    let subject = format!("a walk of {} objects", imported.objects);
    Ok(vec![LoadedTranscript { subject, transcript: imported.transcript, secrets }])
}

/// The name of the walk in its folder.
const WALK: &str = "walk.jsonl";

/// Writes the folder of a device that answers with the objects of a walk.
pub(super) fn write_device(
    folder: &Path,
    force: bool,
    walk: &LoadedTranscript,
) -> Result<ExitKind, VerbError> {
    let device = WalkedDevice::new(&walk.transcript);
    let mut writer =
        transcript_file::check_saved(Writer::guarded(Vec::new(), &device.header, walk.secrets.clone()))?;
    transcript_file::check_saved(walk.transcript.events.iter().try_for_each(|event| writer.add(event)))?;
    device_folder::write(folder, force, &device.description(WALK), (WALK, &writer.into_inner()))?;
    eprintln!(
        "fencelab: {}: {}; `fencelab emulate {}` serves it",
        folder.display(),
        walk.subject,
        folder.display()
    );
    device.notes().iter().for_each(print_notice);
    Ok(ExitKind::Success)
}

/// Imports a walk that `learn` was given in place of a transcript.
pub(crate) fn import_for_learning(file: &Path) -> Result<Transcript, VerbError> {
    super::marks::refuse_unmarked(file)?;
    let options = walk::WalkImportOptions {
        by: Some(author_name("learn")),
        ..walk::WalkImportOptions::new(link::snmp::link(Vec::new()))
    };
    let imported = walk::import_file(file, &options).or_exit(ExitKind::Input)?;
    for warning in &imported.warnings {
        print_notice(warning);
    }
    Ok(imported.transcript)
}
