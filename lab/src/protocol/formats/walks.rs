//! Imports SNMP walks, as a transcript or as a device folder.

use std::path::Path;

use fencelab_recorder::import::walk;
use fencelab_recorder::link;
use fencelab_transcript::{Transcript, Writer};

use super::{ImportSourceArgs, LoadedTranscript, device_folder};
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::identity::author_name;
use crate::output;
use crate::protocol::LinkName;
use crate::terminal::print_notice;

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
    let of = format!("a walk of {} objects", imported.objects);
    Ok(vec![LoadedTranscript { of, transcript: imported.transcript, secrets }])
}

/// The name of the walk in its folder.
const WALK: &str = "walk.jsonl";

/// Writes the folder of a device that answers with the objects of a walk.
pub(super) fn write_device(
    folder: &Path,
    force: bool,
    walk: &LoadedTranscript,
) -> Result<ExitKind, VerbError> {
    let mut writer =
        output::check_saved(Writer::guarded(Vec::new(), &walk.transcript.header, walk.secrets.clone()))?;
    output::check_saved(walk.transcript.events.iter().try_for_each(|event| writer.add(event)))?;
    let header = &walk.transcript.header;
    let quoted = |text: &str| toml::Value::from(text).to_string();
    let firmware = header.device.firmware.as_ref();
    let firmware = firmware.map_or_else(String::new, |text| format!("firmware   = {}\n", quoted(text)));
    let from = header.provenance.as_deref().unwrap_or("a walk");
    let text = format!(
        "# Written by `fencelab import`: it answers what the walk holds, and nothing switches yet. `fencelab learn` finds out what does,\n\
         # from a recorded off and on beside this walk; or describe the plugs, and objects with `shows` and `orders`, as DEVICE.md has them.\n\
         format = \"1.0\"\n\n\
         [device]\nvendor     = {}\nmodel      = {}\n{firmware}provenance = {{ kind = \"imported\", from = [{}] }}\n\n\
         [plant]\nplugs = [{{ name = \"1\" }}]   # a walk does not tell which plugs there are; one stands for them all\n\n\
         [face.snmp]\nanswers = [{}]\n",
        quoted(&header.device.vendor),
        quoted(&header.device.model),
        quoted(from),
        quoted(WALK),
    );
    device_folder::write(folder, force, &text, (WALK, &writer.into_inner()))?;
    eprintln!(
        "fencelab: {}: {}; `fencelab emulate {}` serves it",
        folder.display(),
        walk.of,
        folder.display()
    );
    Ok(ExitKind::Success)
}

/// Imports a walk that `learn` was given in place of a transcript.
pub(crate) fn import_for_learning(file: &Path) -> Result<Transcript, VerbError> {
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
