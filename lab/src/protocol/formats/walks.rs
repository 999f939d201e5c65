//! Imports SNMP walks, as a transcript or as a device folder.

use std::path::Path;

use fencelab_recorder::import::walk;
use fencelab_recorder::link;
use fencelab_transcript::{Transcript, Writer};

use super::{Read, Source, device_folder};
use crate::exit::{Exit, Failure, OrExit};
use crate::identity::by;
use crate::output;
use crate::protocol::LinkName;
use crate::terminal::tell;

/// Imports a walk, which yields one transcript.
pub(super) fn walked(args: &Source, format: Option<walk::Format>) -> Result<Vec<Read>, Failure> {
    let link = LinkName::Snmp.of_device(args.credentials.as_deref())?;
    let secrets = link.secrets().clone();
    let options = walk::Options {
        format,
        device: Some(args.identity.device()),
        by: Some(by("import")),
        ..walk::Options::new(link)
    };
    let imported = walk::import_file(&args.file, &options).or_exit(Exit::Input)?;
    for warning in &imported.warnings {
        tell(warning);
    }
    let of = format!("a walk of {} objects", imported.objects);
    Ok(vec![Read { of, transcript: imported.transcript, secrets }])
}

/// The name of the walk in its folder.
const WALK: &str = "walk.jsonl";

/// Writes the folder of a device that answers with the objects of a walk.
pub(super) fn device(folder: &Path, force: bool, walk: &Read) -> Result<Exit, Failure> {
    let mut writer =
        output::saved(Writer::guarded(Vec::new(), &walk.transcript.header, walk.secrets.clone()))?;
    output::saved(walk.transcript.events.iter().try_for_each(|event| writer.add(event)))?;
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
    Ok(Exit::Success)
}

/// Imports a walk that `learn` was given in place of a transcript.
pub(crate) fn to_learn_from(file: &Path) -> Result<Transcript, Failure> {
    let options = walk::Options { by: Some(by("learn")), ..walk::Options::new(link::snmp::link(Vec::new())) };
    let imported = walk::import_file(file, &options).or_exit(Exit::Input)?;
    for warning in &imported.warnings {
        tell(warning);
    }
    Ok(imported.transcript)
}
