//! The result of comparing a device with one recording: weighted differences, and what was compared.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};
use std::fmt;

use fencelab_player::difference::escape_controls;

/// How much a difference matters. The gravest comes first.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum DifferenceWeight {
    /// A client meets it when it logs in, reads the power or gives an order.
    Switching,
    /// The recording is of another vendor or another line of products.
    Identity,
    /// The recording is of another model or firmware.
    Version,
    /// The device contradicts the recording in the type of another object, or switches sooner.
    Detail,
    /// The device lacks something that switching does not need.
    Lacking,
    /// Other words or values that mislead no client.
    Remark,
}

impl DifferenceWeight {
    /// All weights, the gravest first.
    pub const ALL: [Self; 6] =
        [Self::Switching, Self::Identity, Self::Version, Self::Detail, Self::Lacking, Self::Remark];

    /// Returns the word in the output.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Switching => "switching",
            Self::Identity => "identity",
            Self::Version => "version",
            Self::Detail => "detail",
            Self::Lacking => "lacks",
            Self::Remark => "remark",
        }
    }
}

/// One way in which a device differs from a recording.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct WeightedDifference {
    /// How much it matters.
    pub weight: DifferenceWeight,
    /// What was compared, such as a column, a property or a command.
    pub subject: String,
    /// What the recording has, where it first differs.
    pub recorded: String,
    /// What the device has there.
    pub emulated: String,
    /// The line of the transcript.
    pub line: Option<usize>,
    /// How often this subject differs.
    pub count: usize,
}

impl fmt::Display for WeightedDifference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        /// Longer texts are cut, because a whole page hides the other differences.
        const SHOWN: usize = 200;
        let shown = |text: &str| match text.char_indices().nth(SHOWN) {
            Some((end, _)) => format!("{}…", escape_controls(&text[..end])),
            None if text.is_empty() => "nothing".to_owned(),
            None => escape_controls(text),
        };
        let [subject, recorded, emulated] =
            [&self.subject, &self.recorded, &self.emulated].map(|text| shown(text));
        write!(f, "{subject}: recorded {recorded}, emulated {emulated}")?;
        if self.count > 1 { write!(f, " (and {} more)", self.count - 1) } else { Ok(()) }
    }
}

/// Whether a device fits a recording. The best comes first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum FitVerdict {
    /// Switching was compared, and neither it nor the identity differs.
    Fits,
    /// What was compared agrees, but a part of switching or all of it was not compared.
    FitsInPart,
    /// Switching agrees, but only as a standard prescribes it, and nothing says whose device was recorded.
    Unidentified,
    /// Switching or the identity differs.
    Differs,
    /// Nothing on the way to switching and nothing of the identity could be compared.
    NotCompared,
}

impl FitVerdict {
    /// Returns the word in JSON.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Fits => "fits",
            Self::FitsInPart => "fits-in-part",
            Self::Unidentified => "unidentified",
            Self::Differs => "differs",
            Self::NotCompared => "not-compared",
        }
    }

    /// Returns whether the recording is accepted as one of this device.
    #[must_use]
    pub fn is_accepted(self) -> bool {
        matches!(self, Self::Fits | Self::FitsInPart)
    }
}

/// What agrees and what differs between a device and one recording.
#[derive(Clone, Debug, Default)]
pub struct Comparison {
    /// The differences, one for each weight and subject, in the order in which they were found.
    pub differences: Vec<WeightedDifference>,
    /// The number of facts on the way to switching that were compared.
    pub switching: usize,
    /// Whether a power command was compared. A walk or a crawl stands for one if it describes the device's commands.
    pub has_command: bool,
    /// The number of facts that were compared and say whose device it is.
    pub identity: usize,
    /// The number of other facts that were compared.
    pub others: usize,
    /// Sentences that say which part of switching was not compared, and why.
    pub gaps: Vec<String>,
    /// Sentences that say what else was not compared.
    pub notes: Vec<String>,
    /// Whether the recording is of another vendor. Nothing else is compared then.
    pub is_other_vendor: bool,
    /// Whether devices of all vendors switch in the way that was compared.
    pub(super) is_standard: bool,
    /// The numbers of plugs that the recorded unit may have, if the device has another.
    pub(super) plug_counts: BTreeSet<usize>,
    /// The place of each subject in `differences`.
    places: HashMap<(DifferenceWeight, String), usize>,
}

/// The key by which comparisons are sorted. A smaller one fits better.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct FitRank {
    grave: GraveRank,
    versions: usize,
    /// How many characters the differing versions have in common at their beginning.
    closeness: Reverse<usize>,
    /// The number of details that differ. Remarks do not choose a variant.
    details: usize,
    lacking: usize,
}

/// The part of a [`FitRank`] that is about switching and identity. The gravest field comes first.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct GraveRank {
    verdict: FitVerdict,
    is_other_vendor: bool,
    identity_differences: usize,
    switching_differences: usize,
    gaps: usize,
}

impl FitRank {
    pub(super) fn is_as_good_for_switching(&self, other: &Self) -> bool {
        self.grave <= other.grave
    }
}

impl Comparison {
    /// Returns whether the device fits.
    #[must_use]
    pub fn verdict(&self) -> FitVerdict {
        if self.count(DifferenceWeight::Switching) + self.count(DifferenceWeight::Identity) > 0 {
            FitVerdict::Differs
        } else if self.switching + self.identity == 0 {
            FitVerdict::NotCompared
        } else if self.identity == 0 && self.is_standard {
            FitVerdict::Unidentified
        } else if self.switching == 0 || !self.gaps.is_empty() {
            FitVerdict::FitsInPart
        } else {
            FitVerdict::Fits
        }
    }

    /// Returns the differences of one weight.
    pub fn of_weight(&self, weight: DifferenceWeight) -> impl Iterator<Item = &WeightedDifference> {
        self.differences.iter().filter(move |difference| difference.weight == weight)
    }

    /// Returns the number of facts that differ with this weight.
    #[must_use]
    pub fn count(&self, weight: DifferenceWeight) -> usize {
        self.of_weight(weight).map(|difference| difference.count).sum()
    }

    /// Returns the key for sorting.
    #[must_use]
    pub fn rank(&self) -> FitRank {
        use DifferenceWeight::{Detail, Identity, Lacking, Switching, Version};
        let common_prefix = |difference: &WeightedDifference| {
            difference
                .recorded
                .chars()
                .zip(difference.emulated.chars())
                .take_while(|(recorded, emulated)| recorded == emulated)
                .count()
        };
        FitRank {
            grave: GraveRank {
                verdict: self.verdict(),
                is_other_vendor: self.is_other_vendor,
                identity_differences: self.count(Identity),
                switching_differences: self.count(Switching),
                gaps: self.gaps.len(),
            },
            versions: self.count(Version),
            closeness: Reverse(self.of_weight(Version).map(common_prefix).sum()),
            details: self.count(Detail),
            lacking: self.count(Lacking),
        }
    }

    /// Counts a fact that was compared and agrees. `weight` is what a difference in it would have weighed.
    pub(super) fn add_agreement(&mut self, weight: DifferenceWeight) {
        self.count_compared(weight);
    }

    /// Counts a fact that was compared, whether it agrees or differs.
    fn count_compared(&mut self, weight: DifferenceWeight) {
        match weight {
            DifferenceWeight::Switching => self.switching += 1,
            DifferenceWeight::Identity => self.identity += 1,
            _ => self.others += 1,
        }
    }

    /// Counts a fact that was compared and differs.
    pub(super) fn add_difference(
        &mut self,
        weight: DifferenceWeight,
        line: Option<usize>,
        subject: &str,
        recorded: impl fmt::Display,
        emulated: impl fmt::Display,
    ) {
        self.count_compared(weight);
        let place = *self.places.entry((weight, subject.to_owned())).or_insert(self.differences.len());
        match self.differences.get_mut(place) {
            Some(known) => known.count += 1,
            None => self.differences.push(WeightedDifference {
                weight,
                subject: subject.to_owned(),
                recorded: recorded.to_string(),
                emulated: emulated.to_string(),
                line,
                count: 1,
            }),
        }
    }

    /// Compares two texts, and counts the result.
    pub(super) fn compare(
        &mut self,
        weight: DifferenceWeight,
        line: Option<usize>,
        subject: &str,
        recorded: &str,
        emulated: &str,
    ) {
        if recorded == emulated {
            self.add_agreement(weight);
        } else {
            self.add_difference(weight, line, subject, recorded, emulated);
        }
    }

    /// Notes that a part of switching was not compared.
    pub(super) fn add_gap(&mut self, sentence: impl Into<String>) {
        add_once(&mut self.gaps, sentence.into());
    }

    /// Notes that something else was not compared.
    pub(super) fn add_note(&mut self, sentence: impl Into<String>) {
        add_once(&mut self.notes, sentence.into());
    }
}

fn add_once(sentences: &mut Vec<String>, sentence: String) {
    if !sentences.contains(&sentence) {
        sentences.push(sentence);
    }
}
