//! Devices of the corpus as earlier releases described them. A journal holds a hash of the descriptions, and must stay usable.

/// Turns today's description of a device into that of one release.
pub(super) type Description = fn(&str, Vec<u8>) -> Vec<u8>;

/// The newest comes first.
pub(super) const DESCRIPTIONS: [Description; 4] = [as_it_is, before_loads, before_ribcl, as_at_first];

/// Lines that devices of the corpus got after the first journals had been written: the device, and what the line holds. A journal
/// from before goes on, and keeps what it has.
const ADDED: [(&str, &str); 3] = [
    ("openbmc/phosphor", "command/rakp12.cpp"),
    ("openbmc/phosphor", "repeated-rakp-1"),
    ("openipmi/ipmi_sim", "repeated-rakp-1"),
];

fn as_it_is(_: &str, description: Vec<u8>) -> Vec<u8> {
    description
}

/// The load of outlets was constant at first. No agent reads it.
fn before_loads(_: &str, description: Vec<u8>) -> Vec<u8> {
    let without =
        |text: String| text.replace(", watts = 23 }", " }").replace(", watts = 1 }", " }").into_bytes();
    String::from_utf8(description).map_or_else(|other| other.into_bytes(), without)
}

/// The iLO 2 was described as a console until RIBCL became a protocol of its own. Its dialogue has the same steps.
fn before_ribcl(device: &str, description: Vec<u8>) -> Vec<u8> {
    let is_ribcl =
        device == "hpe/ilo2-ribcl" && String::from_utf8_lossy(&description).contains("[face.ribcl]");
    if is_ribcl { include_bytes!("ilo2-as-console.toml").to_vec() } else { before_loads(device, description) }
}

fn as_at_first(device: &str, description: Vec<u8>) -> Vec<u8> {
    let was_added = |line: &str| ADDED.iter().any(|(id, part)| *id == device && line.contains(part));
    match String::from_utf8(before_loads(device, description)) {
        Ok(text) => {
            text.split_inclusive('\n').filter(|line| !was_added(line)).collect::<String>().into_bytes()
        }
        Err(other) => other.into_bytes(),
    }
}
#[cfg(test)]
mod tests {
    use super::*;
    use crate::fnv;

    /// The hashes are those of the files with which the first journals were written.
    #[test]
    fn journals_from_before_a_line_was_added_go_on() {
        let corpus = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../transcripts/corpus");
        for (device, hash) in [
            ("apc/rpdu", 0x577b_360c_8b2e_bd78),
            ("ibm/ipdu", 0x3615_1986_b509_1eff),
            ("openbmc/phosphor", 0xacfc_6bdd_43b8_f673),
            ("openipmi/ipmi_sim", 0xa287_a33e_a73b_fafb),
        ] {
            let today = std::fs::read(corpus.join(device).join("device.toml")).unwrap();
            let first = as_at_first(device, today.clone());
            assert_eq!(fnv::go_on(fnv::of_words([]), &first), hash, "{device}");
            assert_ne!(as_it_is(device, today), first);
        }
    }
}
