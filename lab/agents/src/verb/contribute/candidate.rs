//! Makes the device of cleaned recordings, and finds out which unknown texts it needs.

use std::collections::{BTreeSet, HashSet};
use std::path::{Path, PathBuf};

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::terminal::harmless;
use fencelab_recorder::anonymize::audit::OriginalSearch;
use fencelab_recorder::anonymize::{
    CleanDocuments, Cleaning, DeviceNeed, PrivateValue, Replacement, UnknownText,
};

use super::assembly::{self, AssembledDevice, DESCRIPTION};
use super::material::ContributedMaterial;
use super::privacy::SHOWN;
use super::questions::ContributionFacts;

/// The most devices that are made to find the needed texts. The texts that are undecided after these become questions.
const TRIALS: usize = 24;

/// A device that could be published.
pub(super) struct CandidateDevice {
    pub(super) device: AssembledDevice,
    /// The temporary folder that has its files.
    pub(super) folder: PathBuf,
    pub(super) clean: CleanDocuments,
    material: ContributedMaterial,
}

/// Makes candidates, and compares each with the device of the original recordings.
pub(super) struct CandidateMaker<'a> {
    pub(super) material: &'a ContributedMaterial,
    pub(super) facts: &'a ContributionFacts,
    pub(super) cleaning: &'a Cleaning,
    pub(super) original: &'a AssembledDevice,
}

impl<'a> CandidateMaker<'a> {
    /// Makes the device in which all unknown texts are replaced, except for `kept`.
    pub(super) fn make(&self, kept: &[&UnknownText]) -> Result<CandidateDevice, VerbError> {
        let clean =
            self.cleaning.finish(kept).map_err(|survivors| {
                cannot_replace(survivors.iter().map(|survivor| {
                    format!("the {} `{}` in {}", survivor.kind, survivor.value, survivor.place)
                }))
            })?;
        let material = self.material.cleaned(&clean, self.facts);
        let folder = super::scratch_folder()?;
        let device = AssembledDevice::new(&material, self.facts, &folder, None).map_err(|failure| {
            match failure.exit {
                ExitKind::System => failure,
                _ => assembly::changed_behaviour(&format!("{:#}", failure.error)),
            }
        })?;
        device.check_same_behaviour(self.original, &clean)?;
        Ok(CandidateDevice { device, folder, clean, material })
    }

    /// Makes a candidate again with the help of the recorded agent, which must work on it.
    pub(super) fn prove(
        &self,
        candidate: CandidateDevice,
        agent: &Path,
    ) -> Result<CandidateDevice, VerbError> {
        let folder = super::scratch_folder()?;
        let failure = match AssembledDevice::new(&candidate.material, self.facts, &folder, Some(agent)) {
            Ok(device) => return Ok(CandidateDevice { device, folder, ..candidate }),
            Err(failure) => failure,
        };

        crate::network::print_advice();
        // A replacement is to blame only if the agent works on the device of the original recordings.
        Err(match AssembledDevice::new(self.material, self.facts, &super::scratch_folder()?, Some(agent)) {
            Ok(_) => assembly::changed_behaviour(&format!("{:#}", failure.error)),
            Err(failure) => VerbError::new(
                ExitKind::Untested,
                format!(
                    "nothing was written, because {} fails even without any replacement: {:#}\nName the recorded agent \
                     with --agent; `fencelab learn --agent` shows the details",
                    agent.display(),
                    failure.error
                ),
            ),
        })
    }

    /// Returns the texts about which the user has to decide, and the candidate in which all of them are kept.
    ///
    /// At first, only the texts that the device may need are kept. If it then behaves differently, all unknown texts
    /// are kept, and a bisection finds those that can be replaced after all.
    pub(super) fn find_questions(&self) -> Result<(Vec<&'a UnknownText>, CandidateDevice), VerbError> {
        let (mut questions, unneeded): (Vec<_>, Vec<_>) =
            self.cleaning.unknown().into_iter().partition(|text| text.need == DeviceNeed::Possible);
        match self.make(&questions) {
            Ok(candidate) => return Ok((questions, candidate)),
            Err(failure) if unneeded.is_empty() => return Err(failure),
            Err(_) => {}
        }
        // The device needs some of the other texts after all. Ever smaller parts of them are replaced to find these.
        questions.extend(&unneeded);
        let mut candidate = self.make(&questions)?;

        let mut parts = std::collections::VecDeque::from(halves(&unneeded));
        for _ in 0..TRIALS {
            let Some(part) = parts.pop_front() else { break };
            let replaced: BTreeSet<&PrivateValue> = part.iter().map(|text| &text.value).collect();
            let rest: Vec<_> =
                questions.iter().copied().filter(|text| !replaced.contains(&text.value)).collect();
            // If the device works without this part, the part stays replaced. Otherwise each half of it is tried later.
            match self.make(&rest) {
                Ok(better) => (questions, candidate) = (rest, better),
                Err(_) => parts.extend(halves(&part)),
            }
        }
        Ok((questions, candidate))
    }
}

/// Splits a list into two halves. A list of one text cannot be split, and yields nothing.
fn halves<'a>(part: &[&'a UnknownText]) -> Vec<Vec<&'a UnknownText>> {
    part.chunks(part.len().div_ceil(2)).filter(|half| half.len() < part.len()).map(<[_]>::to_vec).collect()
}

fn cannot_replace(places: impl Iterator<Item = String>) -> VerbError {
    let found: String = places.take(SHOWN).map(|place| format!("\n  {}", harmless(&place))).collect();
    let words = format!(
        "nothing was written, because a second search for private data still finds:{found}\nIf a value is not private, give it to --keep. \
         Otherwise remove it from the recording, where it has a form that cannot be replaced."
    );
    VerbError::new(ExitKind::Refused, words)
}

impl CandidateDevice {
    /// Fails if a replaced value appears in a text that was derived from the cleaned recordings, such as `device.toml`
    /// or the pull request. The recordings themselves have been searched already.
    pub(super) fn audit(&self, pull_request: &str, facts: &ContributionFacts) -> Result<(), VerbError> {
        // Values of only letters and blanks are not searched for. An outlet may be named with a word that our own
        // sentences use too.
        let is_plain = |entry: &Replacement| match &entry.original {
            PrivateValue::Word(word) => word.iter().all(|sign| sign.is_ascii_alphabetic() || *sign == b' '),
            _ => false,
        };
        let search = OriginalSearch::new(self.clean.replacements().filter(|entry| !is_plain(entry)));
        // What the contributor has declared for publication may appear, even if it was replaced in the recordings.
        let declared =
            search.survivors(format!("{}\n{}", facts.declared().join("\n"), facts.credit()).as_bytes());

        // Collect the new texts, each with the name of its place.
        let recordings: HashSet<Vec<u8>> =
            self.material.sources.iter().map(|source| source.content()).collect();
        let mut texts = vec![("the text for the pull request", pull_request.to_owned())];
        for (name, bytes) in &self.device.files {
            let text = String::from_utf8_lossy(bytes);
            match self.material.base.as_ref().and_then(|base| base.files.get(name)) {
                Some(old) if name == DESCRIPTION => {
                    // Entries are added within lines, so the parts between quotes are compared.
                    let old = String::from_utf8_lossy(old);
                    let old: HashSet<&str> = old.split(['\n', '"']).collect();
                    let new: Vec<&str> = text.split(['\n', '"']).filter(|part| !old.contains(part)).collect();
                    texts.push((name, new.join("\n")));
                }
                // The files of a published base are public. Those of any other base were cleaned, but their names were
                // not.
                Some(_) if self.material.base.as_ref().is_some_and(|base| base.is_published) => {}
                Some(_) => texts.push(("the name of a file", name.clone())),
                // The file is new. It is searched unless it is one of the recordings.
                None if recordings.contains(bytes) => {}
                None => texts.push((name, text.into_owned())),
            }
        }

        let mut found = Vec::new();
        for (place, text) in texts {
            let survivors = search.survivors(text.as_bytes()).into_iter();
            let private =
                survivors.filter(|entry| declared.iter().all(|public| public.original != entry.original));
            found.extend(private.map(|entry| format!("the {} `{}` in {place}", entry.kind, entry.original)));
        }
        if found.is_empty() { Ok(()) } else { Err(cannot_replace(found.into_iter())) }
    }
}
