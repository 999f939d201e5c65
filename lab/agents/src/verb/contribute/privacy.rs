//! Takes the contributor's decisions about private data, from options or at a terminal, and shows what is replaced.

use std::collections::BTreeMap;

use clap::Args;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::output;
use fencelab_common::terminal::{harmless, print_notice};
use fencelab_common::wording::counted;
use fencelab_recorder::anonymize::{
    CleanDocuments, Cleaning, DeviceNeed, PrivacySurvey, PrivateKind, Replacement, UnknownText,
};
use fencelab_transcript::redact::PLACEHOLDER;

use super::material::ContributedMaterial;
use super::questions::{self, ContributionFacts};
use super::sources::SourceRecording;
use crate::protocol::formats::add_known_labels;

/// The number of entries that each list shows without --all.
pub(super) const SHOWN: usize = 40;
/// The number of characters after which a value is cut.
const SHOWN_LENGTH: usize = 70;

// These options decide what is replaced.
#[derive(Args, Debug)]
#[command(next_help_heading = "Private data")]
pub(super) struct PrivacyArgs {
    /// Replace this word, name or address. May be repeated.
    #[arg(long, value_name = "WORD", value_parser = word)]
    replace: Vec<String>,
    /// Do not replace this value. Spell the value as in the printed lists. May be repeated.
    #[arg(long, value_name = "WORD", value_parser = word)]
    keep: Vec<String>,
    /// Keep every unrecognised word that the device may need, unless --replace names it.
    #[arg(long)]
    keep_rest: bool,
    /// Replace every unrecognised word that the device may need, unless --keep names it. An agent that needs one of
    /// these words will not work with the device.
    #[arg(long, conflicts_with = "keep_rest")]
    replace_rest: bool,
    /// List all replacements and all unrecognised words, however many there are.
    #[arg(long)]
    all: bool,
}

fn word(text: &str) -> Result<String, String> {
    let text = text.trim();
    if text.chars().filter(|sign| sign.is_alphanumeric()).count() < 2 {
        return Err("the word needs at least two letters or digits".to_owned());
    }
    Ok(text.to_owned())
}

/// Returns the replacements that were made, by their kind.
pub(super) fn by_kind(clean: &CleanDocuments) -> BTreeMap<PrivateKind, Vec<&Replacement>> {
    let mut kinds = BTreeMap::<_, Vec<_>>::new();
    for entry in clean.replacements().filter(|entry| entry.is_used()) {
        kinds.entry(entry.kind).or_default().push(entry);
    }
    kinds
}

impl PrivacyArgs {
    /// Reads all recordings, and replaces what is known to be private.
    pub(super) fn start_cleaning(
        &self,
        material: &ContributedMaterial,
        facts: &ContributionFacts,
        published_plugs: &[String],
    ) -> Result<Cleaning, VerbError> {
        if let Some(word) =
            self.replace.iter().find(|word| self.keep.iter().any(|kept| kept.eq_ignore_ascii_case(word)))
        {
            return Err(VerbError::new(
                ExitKind::Usage,
                format!("`{word}` is given to both --replace and --keep"),
            ));
        }

        // Tell the survey what is public anyway, what the user wants kept or replaced, and which labels the recordings
        // have.
        let mut survey = PrivacySurvey::default();
        let device = &facts.device;
        // The plugs of a published device are no secret, and a recording must go on naming them.
        let products =
            [&device.vendor, &device.model].into_iter().chain(&device.firmware).chain(published_plugs);
        products.for_each(|text| survey.add_product(text));
        facts.declared().into_iter().for_each(|text| survey.accept(text));
        let published = material.base.as_ref().filter(|base| base.is_published);
        if let Some(base) = published {
            for (_, bytes) in base.files.iter().filter(|(name, _)| name.ends_with(".toml")) {
                survey.accept(&String::from_utf8_lossy(bytes));
            }
        }
        published_plugs.iter().for_each(|plug| survey.accept(plug));
        self.keep.iter().for_each(|word| survey.keep(word));
        self.replace.iter().for_each(|word| survey.replace(word));
        for transcript in material.sources.iter().filter_map(SourceRecording::transcript) {
            add_known_labels(&mut survey, transcript);
        }

        // A published device is not made of the recordings, so it needs none of their unknown answers. They are
        // replaced without a question.
        let answer_need = if published.is_some() { DeviceNeed::Unneeded } else { DeviceNeed::Possible };
        let cleaning = Cleaning::new(&material.documents(), survey, answer_need);
        // A typing error would publish what it was meant to hide.
        let is_unused = |entry: &&Replacement| entry.kind == PrivateKind::Given && !entry.is_used();
        if let Some(entry) = cleaning.documents().replacements().find(is_unused) {
            let words = format!(
                "the recordings do not contain `{}` as a whole word; correct --replace",
                entry.original
            );
            return Err(VerbError::new(ExitKind::Usage, words));
        }
        Ok(cleaning)
    }

    /// Lets the user decide about each text, and returns those that stay.
    pub(super) fn decide<'a>(&self, texts: &[&'a UnknownText]) -> Result<Vec<&'a UnknownText>, VerbError> {
        if texts.is_empty() {
            return Ok(Vec::new());
        }
        output::line(format_args!(
            "fencelab does not understand {}. Such text may be private, but the device or its agent may also need it:",
            counted(texts.len(), "text")
        ))?;
        self.show_list(texts.iter().map(|text| self.describe(text)).collect())?;
        if self.keep_rest || self.replace_rest {
            output::line(if self.keep_rest {
                "--keep-rest keeps everything listed.\n"
            } else {
                "--replace-rest replaces everything listed.\n"
            })?;
            return Ok(if self.keep_rest { texts.to_vec() } else { Vec::new() });
        }
        if !questions::is_terminal() {
            let words = "nothing was written, because the texts above were neither kept nor replaced; pass each to --keep or --replace, use --keep-rest or --replace-rest for the rest, or run the command in a terminal";
            return Err(VerbError::new(ExitKind::Refused, words));
        }
        self.ask_about_each(texts)
    }

    /// Asks at the terminal about each text, and returns those that stay.
    fn ask_about_each<'a>(&self, texts: &[&'a UnknownText]) -> Result<Vec<&'a UnknownText>, VerbError> {
        let mut kept = Vec::new();
        let mut index = 0;
        while let Some(text) = texts.get(index) {
            eprintln!("\n{} of {}: {}", index + 1, texts.len(), harmless(&self.describe(text)));
            let Some(answer) = questions::ask("keep or replace? (k, r, keep-rest, replace-rest)")? else {
                return Err(VerbError::new(
                    ExitKind::Refused,
                    "nothing was written, because the input has ended",
                ));
            };
            match answer.trim() {
                "k" | "keep" => kept.push(*text),
                "r" | "replace" => {}
                "keep-rest" => return Ok([&kept[..], &texts[index..]].concat()),
                "replace-rest" => break,
                _ => {
                    print_notice("answer k to keep this text, or r to replace it");
                    continue;
                }
            }
            index += 1;
        }
        Ok(kept)
    }

    fn describe(&self, text: &UnknownText) -> String {
        let context = if text.context.is_empty() { String::new() } else { format!(": {}", text.context) };
        format!("{}  ({}{context})", self.cut(&text.value.to_string()), text.place)
    }

    fn cut(&self, value: &str) -> String {
        match value.char_indices().nth(SHOWN_LENGTH) {
            Some((end, _)) if !self.all => format!("{}…", &value[..end]),
            _ => value.to_owned(),
        }
    }

    pub(super) fn show_changes(&self, clean: &CleanDocuments) -> Result<(), VerbError> {
        let kinds = by_kind(clean);
        let count = counted(kinds.values().map(Vec::len).sum(), "value");
        output::line(format_args!(
            "Replaced {count}. The originals are shown only here; --keep WORD leaves one as it is."
        ))?;
        for (kind, entries) in kinds {
            let line = |entry: &Replacement| {
                let original = match kind {
                    PrivateKind::Secret => PLACEHOLDER.to_owned(),
                    _ => self.cut(&entry.original.to_string()),
                };
                format!("{kind:13}  {original} -> {}", self.cut(&entry.new.to_string()))
            };
            self.show_list(entries.into_iter().map(line).collect())?;
        }
        Ok(())
    }

    fn show_list(&self, lines: Vec<String>) -> Result<(), VerbError> {
        let shown = if self.all { lines.len() } else { lines.len().min(SHOWN) };
        lines[..shown].iter().try_for_each(|line| output::line(format_args!("  {}", harmless(line))))?;
        if shown < lines.len() {
            output::line(format_args!("  and {} more, which --all lists", lines.len() - shown))?;
        }
        Ok(())
    }
}
