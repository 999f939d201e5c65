//! Spares a tested command's ipmitool the registry of enterprise numbers, which it reads at each start. That takes most of
//! its time. The short registry keeps the manufacturers of the recorded BMCs, so ipmitool prints the same names.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use fencelab_common::scratch;
use fencelab_devices::protocol::ipmi::replay::script::IpmiScript;
use fencelab_transcript::Transcript;
use fencelab_wire::ipmi::NetFn;
use fencelab_wire::ipmi::command::number::GET_DEVICE_ID;

const REGISTRIES: [&str; 2] =
    ["/usr/share/misc/enterprise-numbers.txt", "/usr/share/misc/enterprise-numbers"];

/// Returns a short copy of each installed registry, with the file that it is to cover in a sandbox.
pub(super) fn replacements<'a>(
    recordings: impl Iterator<Item = &'a Transcript>,
) -> io::Result<Vec<(PathBuf, PathBuf)>> {
    let of_ipmi = Vec::from_iter(recordings.filter(|transcript| transcript.header.link.protocol == "ipmi"));
    if of_ipmi.is_empty() {
        return Ok(Vec::new());
    }
    keeping(of_ipmi.into_iter().flat_map(manufacturers).collect())
}

/// Does the same for BMCs with these enterprise numbers.
pub(super) fn keeping(manufacturers: Vec<u32>) -> io::Result<Vec<(PathBuf, PathBuf)>> {
    let kept = BTreeSet::from_iter(manufacturers.into_iter().chain([0]));
    let mut replacements = Vec::new();
    for registry in REGISTRIES.iter().flat_map(|path| Path::new(path).canonicalize()) {
        let copy = scratch::folder_until_exit()?.join("enterprise-numbers");
        fs::write(&copy, shorten(&String::from_utf8_lossy(&fs::read(&registry)?), &kept))?;
        replacements.push((copy, registry));
    }
    Ok(replacements)
}

/// Returns the manufacturer in each answer to Get Device ID (IPMI 2.0, table 20-2).
fn manufacturers(transcript: &Transcript) -> Vec<u32> {
    let sessions = IpmiScript::from_transcript(transcript).sessions;
    let exchanges = sessions.iter().flat_map(|session| &session.exchanges);
    let answers =
        exchanges.filter(|it| (it.request.netfn, it.request.command) == (NetFn::APP, GET_DEVICE_ID));
    let numbers = answers.filter_map(|it| it.answer.as_ref()?.0.data.get(6..9));
    numbers.map(|bytes| u32::from_le_bytes([bytes[0], bytes[1], bytes[2], 0])).collect()
}

/// An entry is a line with the number, and then one with the name.
fn shorten(registry: &str, kept: &BTreeSet<u32>) -> String {
    let entries = registry.lines().zip(registry.lines().skip(1));
    let entries = entries.filter(|(number, _)| number.parse().is_ok_and(|number| kept.contains(&number)));
    entries.map(|(number, name)| format!("{number}\n{name}\n")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_names_of_the_kept_numbers_stay() {
        let registry = "0\n  Reserved\n    Nobody\n11\n  Acme\n    12\n12\n  Other\n";

        assert_eq!(shorten(registry, &[0, 12].into()), "0\n  Reserved\n12\n  Other\n");
    }
}
