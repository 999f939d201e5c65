//! Makes the files of the device from recordings, and compares the device with them.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::anyhow;
use fencelab_base::atomic;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::wording::counted;
use fencelab_devices::{DeviceSpec, ParsedDescription, Power};
use fencelab_learn::{LearnOptions, NamedTranscript};
use fencelab_recorder::anonymize::CleanDocuments;
use fencelab_transcript::DeviceIdentity;
use fencelab_verify::{DeviceRecording, DifferenceWeight, FitVerdict, VariantChoice, Verification};
use toml_edit::{InlineTable, Value};

use super::description::{self, DeviceList};
use super::drafting;
use super::material::ContributedMaterial;
use super::questions::ContributionFacts;
use super::sources::SourceRecording;
use crate::identity::{UNKNOWN, is_unknown};
use crate::protocol::formats::DeviceDraft;

pub(super) const DESCRIPTION: &str = "device.toml";
/// The most differences that are listed for one recording.
const LISTED: usize = 10;

/// A device that was made from recordings, or that got them as evidence.
pub(super) struct AssembledDevice {
    /// The contents of its files, by their names.
    pub(super) files: BTreeMap<String, Vec<u8>>,
    /// The files of the device that it is a copy of, with its id.
    pub(super) base: Option<(String, BTreeMap<String, Vec<u8>>)>,
    /// What importing or learning has found.
    notes: Vec<String>,
    /// How many recorded requests a learnt device answers as recorded, and how many it gets wrong.
    proof: Option<(usize, usize)>,
    plugs: Vec<(String, Power)>,
    /// The comparison with each recording.
    fits: Vec<(String, Verification)>,
}

/// Returns what the recordings say about their device.
pub(super) fn proposal(sources: &[SourceRecording]) -> DeviceIdentity {
    let headers = sources
        .iter()
        .filter_map(SourceRecording::transcript)
        .map(|transcript| transcript.header.device.clone());
    let unknown = DeviceIdentity::new(UNKNOWN, UNKNOWN);
    // A trial device may know more than the headers. If none can be made, that is no error here, because the recordings
    // may still be evidence for an existing device.
    let drafted = draft(sources, &unknown, None).ok().and_then(|(draft, _)| {
        let table: toml::Table = draft.description.parse().ok()?;
        let text = |key: &str| Some(table.get("device")?.get(key)?.as_str()?.trim().to_owned());
        Some(DeviceIdentity {
            firmware: text("firmware"),
            ..DeviceIdentity::new(text("vendor")?, text("model")?)
        })
    });
    // For each field, the first value that is known counts.
    headers.chain(drafted).fold(unknown, |known, next| DeviceIdentity {
        vendor: if is_unknown(&known.vendor) { next.vendor } else { known.vendor },
        model: if is_unknown(&known.model) { next.model } else { known.model },
        firmware: known.firmware.or(next.firmware),
        ..known
    })
}

/// Makes a new device. Also returns how many of the recordings, from the first on, it is made of.
fn draft(
    sources: &[SourceRecording],
    device: &DeviceIdentity,
    agent: Option<&Path>,
) -> Result<(DeviceDraft, usize), VerbError> {
    let recordings: Vec<&DeviceRecording> = sources.iter().map(|source| &source.recording).collect();
    let credit = sources.first().and_then(|source| source.credit.as_deref());
    let named = |recording: &&DeviceRecording| match recording {
        DeviceRecording::Transcript(named) => Some(NamedTranscript::clone(named)),
        DeviceRecording::Crawl { .. } => None,
    };
    let named: Vec<NamedTranscript> = recordings.iter().filter_map(named).collect();
    if let Some(mut draft) = DeviceDraft::of_snapshot(&recordings, device, credit)? {
        // A crawl has no times, but the dialogues that come with it do.
        if named.len() < recordings.len()
            && let Ok(learned) = fencelab_learn::learn(&named, &LearnOptions::default())
        {
            draft.description = learned.add_times_to(&draft.description);
        }
        return Ok((draft, 1));
    }

    let learned = drafting::choose(&named, agent)?.learned;
    let proof = &learned.proof;
    let wrong: Vec<_> = proof.differences.iter().filter(|difference| difference.power).collect();
    let mut notes: Vec<String> = learned.notes.iter().map(ToString::to_string).collect();
    notes.extend(wrong.iter().take(LISTED).map(|difference| format!("wrong: {difference}")));
    notes.push(match proof.asked {
        0 => "the device repeats the recorded answers of one plug".to_owned(),
        asked => format!("proof: {} of {asked} recorded requests are answered as recorded", proof.agreed),
    });
    let recorded =
        learned.recorded.iter().map(|(name, text)| ((*name).to_owned(), text.clone().into_bytes()));
    let files =
        sources.iter().map(|source| (source.recording.name().to_owned(), source.content())).chain(recorded);
    let proof = Some((proof.agreed, wrong.len()));
    Ok((
        DeviceDraft { description: learned.toml.clone(), files: files.collect(), notes, proof },
        sources.len(),
    ))
}

/// Returns the error for a replacement that has changed what the device does.
pub(super) fn changed_behaviour(what: &str) -> VerbError {
    let words = format!(
        "nothing was written, because the cleaned recordings do not behave like the originals: {what}\nOne of the replaced \
         words probably belongs to the protocol; name it with --keep WORD"
    );
    VerbError::new(ExitKind::Refused, words)
}

impl AssembledDevice {
    /// Makes a device of the recordings, or copies the base, and writes it into `folder`.
    ///
    /// It is written twice: first so that it can be loaded and compared with the recordings, and then with the results
    /// of that in its description. An `agent` chooses the kind of a new device, and must work on it.
    pub(super) fn new(
        material: &ContributedMaterial,
        facts: &ContributionFacts,
        folder: &Path,
        agent: Option<&Path>,
    ) -> Result<Self, VerbError> {
        let sources = &material.sources;
        let base = material.base.as_ref().map(|base| (base.id.clone(), base.files.clone()));
        let (draft, sources_in_draft) = match &base {
            Some((_, files)) => {
                let bytes = files.get(DESCRIPTION).map_or(&[][..], Vec::as_slice);
                let description = fencelab_base::encoding::decode(bytes);
                (DeviceDraft { description, files: files.clone(), notes: Vec::new(), proof: None }, 0)
            }
            None => draft(sources, &facts.device, agent)?,
        };
        let DeviceDraft { description: mut text, files, notes, proof } = draft;
        let mut device = Self { files, base, notes, proof, plugs: Vec::new(), fits: Vec::new() };
        device.write(folder, &text)?;

        // Compare the device with each recording. Those that it is not made of are added as evidence.
        let spec = DeviceSpec::load(folder).or_exit(ExitKind::Input)?;
        device.plugs.clone_from(&spec.plant.plugs);
        let description = ParsedDescription::read(folder).or_exit(ExitKind::Input)?;
        let mut entries = Vec::new();
        let firmware = facts.device.firmware.as_deref().unwrap_or(UNKNOWN);
        let unit = format!(
            "{} {}, firmware {firmware}, {}",
            facts.device.vendor,
            facts.device.model,
            facts.credit()
        );
        for (index, source) in sources.iter().enumerate() {
            let name = source.recording.name().to_owned();
            let fit = fencelab_verify::verify(&description, &source.recording, VariantChoice::Best)
                .or_exit(ExitKind::Input)?;
            if index >= sources_in_draft {
                device.files.insert(name.clone(), source.content());
                if let Some(evidence) = entry(source, &fit, &unit) {
                    entries.push(evidence);
                }
            }
            device.fits.push((name, fit));
        }

        let names: Vec<&str> = sources.iter().map(|source| source.recording.name()).collect();
        let origin = match &device.base {
            Some(_) => format!("{}: {unit}", names.join(", ")),
            None => format!("{}, with private data replaced", facts.credit()),
        };
        entries.push((DeviceList::Sources, origin.into()));
        for (list, entry) in entries {
            description::append(&mut text, list, entry).or_exit(ExitKind::Input)?;
        }
        device.write(folder, &text)?;
        Ok(device)
    }

    fn write(&mut self, folder: &Path, description: &str) -> Result<(), VerbError> {
        self.files.insert(DESCRIPTION.to_owned(), description.into());
        let files: Vec<(&str, &[u8])> =
            self.files.iter().map(|(name, bytes)| (name.as_str(), &bytes[..])).collect();
        atomic::write_folder(folder, &files)
            .map_err(|error| anyhow!("cannot write {}: {error}", folder.display()))
            .or_exit(ExitKind::System)
    }

    /// Refuses recordings of another device than the base, and those that cannot be compared with it.
    pub(super) fn check_identity(&self) -> Result<(), VerbError> {
        let Some((id, _)) = &self.base else { return Ok(()) };
        let advice = "choose another device with --device (`fencelab verify RECORDING` ranks them), or make a new one with --new";
        for (name, Verification { comparison, .. }) in &self.fits {
            if let Some(difference) = comparison.of_weight(DifferenceWeight::Identity).next() {
                return Err(VerbError::new(
                    ExitKind::Findings,
                    format!("{name} is not a recording of {id}: {difference}; {advice}"),
                ));
            }
            if comparison.verdict() == FitVerdict::NotCompared {
                let gaps: String = comparison.gaps.iter().map(|gap| format!(": {gap}")).collect();
                let words = format!("nothing in {name} could be compared with {id}{gaps}; {advice}");
                return Err(VerbError::new(ExitKind::Untested, words));
            }
        }
        Ok(())
    }

    /// Checks that the cleaned recordings give the same plugs and the same results as the originals.
    pub(super) fn check_same_behaviour(
        &self,
        original: &Self,
        clean: &CleanDocuments,
    ) -> Result<(), VerbError> {
        let mut expected: Vec<String> = original
            .plugs
            .iter()
            .map(|(name, power)| format!("{} ({power})", clean.replace_text(name)))
            .collect();
        let mut plugs: Vec<String> =
            self.plugs.iter().map(|(name, power)| format!("{name} ({power})")).collect();
        // Plugs may be sorted by their names.
        expected.sort();
        plugs.sort();
        if self.base.is_none() && plugs != expected {
            return Err(changed_behaviour(&format!(
                "the plugs are {} instead of {}",
                plugs.join(", "),
                expected.join(", ")
            )));
        }
        if let (Some((agreed, wrong)), Some((old_agreed, old_wrong))) = (self.proof, original.proof)
            && (agreed < old_agreed || wrong != old_wrong)
        {
            let what = format!(
                "{agreed} answers are as recorded and {wrong} wrong, instead of {old_agreed} and {old_wrong}"
            );
            return Err(changed_behaviour(&what));
        }
        let outcome = |Verification { comparison, .. }: &Verification| {
            let differences =
                comparison.count(DifferenceWeight::Switching) + comparison.count(DifferenceWeight::Identity);
            format!(
                "{} ({} facts about switching, {differences} differences)",
                comparison.verdict().name(),
                comparison.switching
            )
        };
        for ((name, new), (_, old)) in self.fits.iter().zip(&original.fits) {
            if outcome(new) != outcome(old) {
                return Err(changed_behaviour(&format!(
                    "for {name}, the result is {} instead of {}",
                    outcome(new),
                    outcome(old)
                )));
            }
        }
        Ok(())
    }

    /// Returns whether it was learned from dialogues, and not made of a snapshot or copied.
    pub(super) fn is_learned(&self) -> bool {
        self.proof.is_some()
    }

    /// Returns whether the device switches as recorded.
    pub(super) fn is_faithful(&self) -> bool {
        self.proof.is_none_or(|(_, wrong)| wrong == 0)
            && self.fits.iter().all(|(_, fit)| fit.comparison.verdict() != FitVerdict::Differs)
    }

    /// Returns what is certain, likely and unknown about the device, one line for each fact.
    pub(super) fn report(&self) -> Vec<String> {
        let mut lines = self.notes.clone();
        let has_whole_fit = self.fits.iter().any(|(_, fit)| fit.comparison.verdict() == FitVerdict::Fits);
        for (name, Verification { shape, comparison }) in &self.fits {
            // `verify` cannot ask a replay. The notes say how a learned device was checked.
            if self.is_learned() && comparison.verdict() == FitVerdict::NotCompared {
                continue;
            }
            let variant = shape
                .variant
                .as_ref()
                .map(|variant| format!(" as the variant {variant}"))
                .unwrap_or_default();
            lines.push(format!(
                "verify: {name}: {}{variant}; compared {} about switching, {} about identity and {} others",
                comparison.verdict().name().replace('-', " "),
                counted(comparison.switching, "fact"),
                comparison.identity,
                comparison.others
            ));
            let weights =
                DifferenceWeight::ALL.into_iter().filter(|weight| *weight != DifferenceWeight::Remark);
            let differences: Vec<_> = weights.flat_map(|weight| comparison.of_weight(weight)).collect();
            lines.extend(
                differences
                    .iter()
                    .take(LISTED)
                    .map(|difference| format!("differs ({}): {difference}", difference.weight.name())),
            );
            if differences.len() > LISTED {
                lines.push(format!(
                    "and {} more, which `fencelab verify --all` lists",
                    differences.len() - LISTED
                ));
            }
            // A recording of `status` has no power command, which is no gap if another recording has it.
            if !has_whole_fit {
                lines.extend(comparison.gaps.iter().map(|gap| format!("not compared: {gap}")));
            }
        }
        lines
    }
}

/// Returns the entry of `device.toml` that names a recording as a proof. One that the device contradicts is no proof.
///
/// `unit` describes the recorded hardware and its contributor.
fn entry(source: &SourceRecording, fit: &Verification, unit: &str) -> Option<(DeviceList, Value)> {
    let name = source.recording.name();
    if !fit.comparison.verdict().is_accepted() {
        return None;
    }
    // Only transcripts are evidence, and only of the device as it is described.
    let is_exact = fit.shape.variant.is_none() && fit.comparison.count(DifferenceWeight::Detail) == 0;
    if source.transcript().is_some() && is_exact {
        return Some((DeviceList::Evidence, name.into()));
    }
    let credit = source.credit.as_ref().map(|credit| format!(" ({credit})")).unwrap_or_default();
    let mut check = InlineTable::from_iter([("source", format!("{name} in this folder: {unit}{credit}"))]);
    if let Some(variant) = &fit.shape.variant {
        check.insert("variant", variant.into());
    }
    Some((DeviceList::Checked, check.into()))
}
