//! Decides whether two names mean the same vendor.

use fencelab_devices::DeviceSpec;

use super::comparison::{Comparison, DifferenceWeight};

/// The words of a company's name that do not tell it from another.
const FILLERS: [&str; 15] = [
    "inc",
    "corp",
    "corporation",
    "co",
    "ltd",
    "limited",
    "llc",
    "gmbh",
    "ag",
    "company",
    "computer",
    "international",
    "systems",
    "technologies",
    "technology",
];

/// The other names of vendors, without spaces and fillers.
const ALIASES: [(&str, &[&str]); 7] = [
    ("ami", &["americanmegatrends"]),
    ("apc", &["americanpowerconversion", "schneiderelectric", "apcbyschneiderelectric"]),
    ("dell", &["dellemc"]),
    ("hpe", &["hp", "hewlettpackard", "hewlettpackardenterprise", "cray", "hpecray"]),
    ("server", &["servertech"]),
    ("vertiv", &["emerson", "liebert", "geist", "vertivgeist"]),
    ("wti", &["westerntelematic"]),
];

/// What stands in place of a name that nobody has filled in.
const PLACEHOLDERS: [&str; 6] = ["", "unknown", "na", "none", "tobefilledbyoem", "defaultstring"];

fn canonical(name: &str) -> String {
    let name = name.to_lowercase();
    let joined: String =
        name.split(|c: char| !c.is_alphanumeric()).filter(|word| !FILLERS.contains(word)).collect();
    let alias = ALIASES.iter().find(|(_, others)| others.contains(&joined.as_str()));
    alias.map_or(joined, |(usual, _)| (*usual).to_owned())
}

/// Returns whether a text names somebody.
pub(super) fn is_name(text: &str) -> bool {
    !PLACEHOLDERS.contains(&canonical(text).as_str())
}

pub(super) fn is_same(left: &str, right: &str) -> bool {
    canonical(left) == canonical(right)
}

/// Compares the vendor in the header of a transcript, for a recording whose dialogue names none.
pub(super) fn compare_header(spec: &DeviceSpec, recorded: &str, comparison: &mut Comparison) {
    if !is_name(recorded) || !is_name(&spec.vendor) {
        return;
    }
    if !is_same(recorded, &spec.vendor) {
        let subject = "the vendor in the header";
        comparison.add_difference(DifferenceWeight::Identity, Some(1), subject, recorded, &spec.vendor);
        comparison.is_other_vendor = true;
    } else if comparison.switching > 0 {
        // A header alone is somebody's claim, and no reason to accept a recording.
        comparison.add_agreement(DifferenceWeight::Identity);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_legal_form_and_the_spelling_of_a_name_do_not_matter() {
        for (one, other) in [
            ("Dell Inc.", "Dell"),
            ("Super Micro Computer, Inc.", "Supermicro"),
            ("Hewlett-Packard", "HPE"),
            ("OpenBmc", "OpenBMC"),
        ] {
            assert!(is_same(one, other), "{one}");
        }
        assert!(!is_same("Intel_RackScale", "Intel") && !is_same("IBM", "Lenovo"));
        assert!(!is_name("To be filled by O.E.M.") && !is_name(" ") && is_name("AMI"));
    }
}
