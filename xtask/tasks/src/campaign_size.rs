//! How much of a campaign runs.

/// A sample shows within minutes that a campaign works. It proves much less than the whole.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum CampaignSize {
    Whole,
    Sample,
}

impl CampaignSize {
    pub(crate) fn is_whole(self) -> bool {
        self == Self::Whole
    }

    /// Returns the value for this size.
    pub(crate) fn choose<T>(self, whole: T, sample: T) -> T {
        if self.is_whole() { whole } else { sample }
    }

    /// Returns the arguments that only a sample has. Blanks separate them.
    pub(crate) fn sample_arguments(self, arguments: &str) -> std::str::SplitWhitespace<'_> {
        self.choose("", arguments).split_whitespace()
    }
}
