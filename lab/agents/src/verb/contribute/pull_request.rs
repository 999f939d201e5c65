//! Writes the text for the pull request, in Markdown. It has counts of what was replaced, and never a value.

use fencelab_common::terminal::harmless;
use fencelab_recorder::anonymize::CleanDocuments;

use super::assembly::AssembledDevice;
use super::privacy;
use super::questions::ContributionFacts;
use crate::identity::UNKNOWN;

pub(super) fn text(
    id: &str,
    facts: &ContributionFacts,
    device: &AssembledDevice,
    clean: &CleanDocuments,
    kept: usize,
) -> String {
    let is_new = |name: &&String| device.base.as_ref().is_none_or(|(_, files)| !files.contains_key(*name));
    let files: Vec<&str> = device.files.keys().filter(is_new).map(String::as_str).collect();
    let about = block([
        format!("vendor:     {}", facts.device.vendor),
        format!("model:      {}", facts.device.model),
        format!("firmware:   {}", facts.device.firmware.as_deref().unwrap_or(UNKNOWN)),
        format!("recordings: {}", facts.credit()),
        format!("new files:  {}", files.join(", ")),
    ]);
    let id = id.replace(|sign: char| !sign.is_alphanumeric() && !"/-_.".contains(sign), "-");
    let (title, origin) = match device.base {
        Some(_) => (
            "Add recordings to",
            "The description was compared with the recordings, and its behaviour is unchanged.",
        ),
        None => ("Add", "The description was made from the recordings."),
    };
    let verdict = if device.is_faithful() {
        "It contradicts nothing that they show about switching or identity. What they do not show is not proven."
    } else {
        "**It does not reproduce everything that was recorded**, and needs a correction: see the lines with `wrong` or `differs`."
    };
    let replaced: String = privacy::by_kind(clean)
        .iter()
        .map(|(kind, entries)| format!("- {kind}: {}\n", entries.len()))
        .collect();
    let replaced = if replaced.is_empty() {
        "`fencelab contribute` found nothing to replace.\n".to_owned()
    } else {
        format!(
            "`fencelab contribute` replaced these values, each in the same way in all files:\n\n{replaced}\nA second search found \
             none of them in the result, and the cleaned recordings behave like the originals.\n"
        )
    };
    format!(
        "# {title} `{id}`\n\n{about}\n## What is certain, and what is unknown\n\n{origin} {verdict}\n\n{}\n\
         ## Private data\n\n{replaced}\nOf the texts that it did not understand and asked about, the contributor \
         kept {kept}.\n\n## Checklist\n\n- [x] The folder passes `fencelab lint --strict`.\n\
         - [ ] I have read the files, and nothing private is left in them.\n\
         - [ ] The recordings are of real hardware, and I may publish them under this licence.\n",
        block(device.report()),
    )
}

/// Returns lines as a block of code, in which nothing that a device has said is markup.
fn block(lines: impl IntoIterator<Item = String>) -> String {
    lines.into_iter().map(|line| format!("    {}\n", harmless(&line))).collect()
}
