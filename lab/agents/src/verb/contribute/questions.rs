//! The facts that only the contributor knows. They come from options, or from questions at a terminal.

use std::io::{self, IsTerminal};

use clap::Args;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::terminal::{harmless, print_notice};
use fencelab_transcript::DeviceIdentity;

use crate::identity::{UNKNOWN, is_unknown};

/// The licence under which the corpus publishes recordings.
const CORPUS_LICENCE: &str = "CC0-1.0";

// At a terminal, `contribute` asks for those of these options that it needs.
#[derive(Args, Debug)]
#[command(next_help_heading = "About the device (asked for at a terminal)")]
pub(super) struct FactArgs {
    /// The device's vendor, in the vendor's own spelling. With --device, the default is that device's vendor.
    #[arg(long, value_name = "NAME")]
    vendor: Option<String>,
    /// The model, as the vendor spells it. With --device, the default is that device's model.
    #[arg(long, value_name = "NAME")]
    model: Option<String>,
    /// The device's firmware version, or `unknown`.
    #[arg(long, value_name = "VERSION")]
    firmware: Option<String>,
    /// The licence under which you publish the recordings, as an SPDX expression. fencelab's device corpus accepts
    /// CC0-1.0.
    #[arg(long, value_name = "SPDX")]
    licence: Option<String>,
    /// The person or company that contributes the recordings. This name is published.
    #[arg(long, value_name = "NAME")]
    contributor: Option<String>,
    /// Where the recordings come from, in a few words. fencelab does not prompt for this.
    #[arg(long, value_name = "TEXT")]
    provenance: Option<String>,
    /// The start time for recordings that lack one, such as 2026-11-22T13:10:04Z. fencelab does not prompt for
    /// this. The default is the file's modification time.
    #[arg(long, value_name = "TIME")]
    captured: Option<jiff::Timestamp>,
}

/// What is published about a contribution besides its recordings.
pub(super) struct ContributionFacts {
    pub(super) device: DeviceIdentity,
    pub(super) licence: String,
    pub(super) contributor: String,
    pub(super) provenance: Option<String>,
    pub(super) captured: Option<jiff::Timestamp>,
}

impl ContributionFacts {
    /// Returns `vendor/model`, as the corpus would name the folder.
    pub(super) fn device_id(&self) -> String {
        format!("{}/{}", slug(&self.device.vendor), slug(&self.device.model))
    }

    /// Returns what the contributor has declared about the device and its recordings, for publication.
    pub(super) fn declared(&self) -> Vec<&str> {
        let texts = [&self.device.vendor, &self.device.model, &self.licence].into_iter();
        texts.chain(&self.device.firmware).chain(&self.provenance).map(String::as_str).collect()
    }

    /// Returns the words by which sources name the contributor and the licence.
    pub(super) fn credit(&self) -> String {
        format!("contributed by {} under {}", self.contributor, self.licence)
    }
}

/// Returns the letters and digits of a text as the name of a file.
pub(super) fn slug(text: &str) -> String {
    let words = text.split(|sign: char| !sign.is_alphanumeric()).filter(|word| !word.is_empty());
    words.collect::<Vec<_>>().join("-").to_lowercase()
}

/// Returns whether somebody can be asked.
pub(super) fn is_terminal() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Asks at the terminal. Returns `None` if the input has ended.
pub(super) fn ask(question: &str) -> Result<Option<String>, VerbError> {
    eprint!("{question}: ");
    let mut line = String::new();
    Ok((io::stdin().read_line(&mut line).or_exit(ExitKind::Input)? > 0).then_some(line))
}

/// One fact that is needed.
struct Question<'a> {
    /// Its name, which is also that of its option.
    name: &'static str,
    given: Option<&'a str>,
    /// What the recordings say.
    proposal: Option<&'a str>,
    hint: &'static str,
}

impl FactArgs {
    /// Returns all facts, and asks for those that no option gives. `device` is the one that --device names.
    pub(super) fn complete(
        &self,
        device: Option<DeviceIdentity>,
        recorded: &DeviceIdentity,
    ) -> Result<ContributionFacts, VerbError> {
        let vendor = self
            .vendor
            .as_deref()
            .or(device.as_ref().map(|device| device.vendor.as_str()).filter(|it| !is_unknown(it)));
        let model = self
            .model
            .as_deref()
            .or(device.as_ref().map(|device| device.model.as_str()).filter(|it| !is_unknown(it)));
        let questions = [
            ("vendor", vendor, Some(recorded.vendor.as_str()), ""),
            ("model", model, Some(recorded.model.as_str()), ""),
            ("firmware", self.firmware.as_deref(), recorded.firmware.as_deref(), " (or `unknown`)"),
            // Nobody grants a licence by pressing enter.
            ("licence", self.licence.as_deref(), None, " (the corpus accepts CC0-1.0)"),
            ("contributor", self.contributor.as_deref(), None, " (this name is published)"),
        ]
        .map(|(name, given, proposal, hint)| Question {
            name,
            given,
            proposal: proposal.filter(|text| !is_unknown(text)),
            hint,
        });
        let missing: Vec<String> =
            questions.iter().filter(|question| question.given.is_none()).map(Question::option).collect();
        if !missing.is_empty() && !is_terminal() {
            let words = format!(
                "there is no terminal for questions, so these options are needed: {}",
                missing.join(", ")
            );
            return Err(VerbError::new(ExitKind::Usage, words));
        }
        let [vendor, model, firmware, licence, contributor] = &questions;
        let facts = ContributionFacts {
            device: DeviceIdentity {
                vendor: vendor.answer()?,
                model: model.answer()?,
                firmware: match firmware.answer()? {
                    version if is_unknown(&version) => None,
                    version => Some(version),
                },
                ..DeviceIdentity::default()
            },
            licence: licence.answer()?,
            contributor: contributor.answer()?,
            provenance: self.provenance.clone(),
            captured: self.captured,
        };
        if facts.licence != CORPUS_LICENCE {
            print_notice(format!(
                "the corpus accepts recordings under {CORPUS_LICENCE}, and may refuse {}",
                facts.licence
            ));
        }
        Ok(facts)
    }
}

impl Question<'_> {
    fn option(&self) -> String {
        let recorded = self.proposal.map(|text| format!(" (the recording says `{}`)", harmless(text)));
        format!("--{}{}", self.name, recorded.as_deref().unwrap_or(self.hint))
    }

    fn answer(&self) -> Result<String, VerbError> {
        if let Some(given) = self.given {
            return self
                .checked(given)
                .map_err(|why| VerbError::new(ExitKind::Usage, format!("--{} {why}", self.name)));
        }
        loop {
            let proposal = self.proposal.map(|text| format!(" [{}]", harmless(text)));
            let Some(line) = ask(&format!("{}{}", self.name, proposal.as_deref().unwrap_or(self.hint)))?
            else {
                return Err(VerbError::new(
                    ExitKind::Usage,
                    format!("the input has ended; give --{}", self.name),
                ));
            };
            let answer = match self.proposal {
                Some(proposal) if line.trim().is_empty() => proposal,
                _ => line.as_str(),
            };
            match self.checked(answer) {
                Ok(answer) => return Ok(answer),
                Err(why) => print_notice(format!("the {} {why}", self.name)),
            }
        }
    }

    fn checked(&self, answer: &str) -> Result<String, String> {
        let answer = answer.trim();
        let is_spdx =
            |word: &str| word.chars().all(|sign| sign.is_ascii_alphanumeric() || "-.+():".contains(sign));
        let is_operator = |word: &str| ["AND", "OR", "WITH"].contains(&word);
        // Licences and operators alternate, as in `MIT OR Apache-2.0`.
        let is_expression = answer
            .split(' ')
            .enumerate()
            .all(|(index, word)| is_spdx(word) && is_operator(word) == (index % 2 == 1));
        if slug(answer).is_empty() {
            Err("needs a letter or a digit".to_owned())
        } else if harmless(answer) != answer {
            Err("must not contain control characters".to_owned())
        } else if is_unknown(answer) && self.name != "firmware" {
            Err(format!("cannot be `{UNKNOWN}` in a contribution"))
        } else if self.name == "licence"
            && (!is_expression || answer.len() < 3 || answer.eq_ignore_ascii_case("yes"))
        {
            Err(format!("must be an SPDX expression, such as {CORPUS_LICENCE}"))
        } else {
            Ok(answer.to_owned())
        }
    }
}
