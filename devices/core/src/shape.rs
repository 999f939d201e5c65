//! Shapes: the ways in which devices of one model differ between sites, namely the number of plugs, their
//! names, and descriptive texts. A shape changes the description before it is loaded, so templates adapt by
//! themselves.
//!
//! ```text
//! plugs=100
//! plugs=10,names=long
//! ```
//! The empty shape is the device as described. See [`ParsedDescription`](crate::ParsedDescription) for how one is applied.

use std::fmt;
use std::str::FromStr;

use crate::error::suggest;
use crate::quirk::Quirk;
use crate::variant::is_name;

/// The maximum length of a name or a banner, in characters.
const LENGTH_MAX: u16 = 1000;

/// A shape: a variation of a described device. Parts that are `None` stay as described.
#[derive(Clone, Debug, Default, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct SiteVariation {
    /// The number of plugs, over all banks.
    pub plugs: Option<u16>,
    /// Names of the plugs.
    pub names: Option<NamingScheme>,
    /// Texts that describe the device as a whole.
    pub banner: Option<BannerKind>,
    /// The name of a [`Quirk`] that the device has in addition.
    pub quirk: Option<&'static str>,
    /// The name of a [variant](crate::variant) of the device. The other parts apply to that variant.
    pub variant: Option<String>,
}

impl SiteVariation {
    /// The numbers of plugs that are worth trying. They lie around the limits of one, two and three digits.
    pub const COUNTS: [u16; 7] = [2, 9, 10, 16, 24, 100, 1000];

    /// Returns every shape with a single part that is worth trying on some device.
    pub fn all() -> impl Iterator<Item = Self> {
        let plugs = Self::COUNTS.into_iter().map(|count| Self { plugs: Some(count), ..Self::default() });
        let names = NamingScheme::ALL.into_iter().map(|names| Self { names: Some(names), ..Self::default() });
        let banners =
            BannerKind::ALL.into_iter().map(|banner| Self { banner: Some(banner), ..Self::default() });
        plugs.chain(names).chain(banners)
    }

    /// Returns whether the shape leaves the device as described.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl fmt::Display for SiteVariation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts = [
            self.plugs.map(|count| format!("plugs={count}")),
            self.names.map(|names| format!("names={names}")),
            self.banner.map(|banner| format!("banner={banner}")),
            self.quirk.map(|quirk| format!("quirk={quirk}")),
            self.variant.as_ref().map(|variant| format!("variant={variant}")),
        ];
        f.write_str(&parts.into_iter().flatten().collect::<Vec<_>>().join(","))
    }
}

/// An error in the text of a shape.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("shape `{part}`: {what}")]
pub struct ShapeError {
    /// The part that is wrong.
    pub part: String,
    /// What is wrong and how to fix it.
    pub what: String,
}

impl FromStr for SiteVariation {
    type Err = ShapeError;

    fn from_str(text: &str) -> Result<Self, ShapeError> {
        let mut shape = Self::default();
        if text.trim().is_empty() {
            return Ok(shape);
        }
        for part in text.split(',').map(str::trim) {
            let invalid = |what: String| ShapeError { part: part.to_owned(), what };
            let (key, value) = part
                .split_once('=')
                .map(|(key, value)| (key.trim(), value.trim()))
                .ok_or_else(|| invalid("write, for example, `plugs=100`".to_owned()))?;
            // Each arm stores its value. `replace` returns the earlier value, if the key has been given
            // before.
            let is_repeated = match key {
                "plugs" => {
                    let count = value.parse().ok().filter(|count| *count > 0);
                    let count = count.ok_or_else(|| invalid("a count of plugs is 1 to 65535".to_owned()))?;
                    shape.plugs.replace(count).is_some()
                }
                "names" => {
                    let all = NamingScheme::ALL.into_iter().chain(NamingScheme::GIVEN);
                    let all: Vec<_> = all.map(|names| (names.name(), names)).collect();
                    let names = length(value)
                        .map_or_else(|| word(value, &all), |length| Ok(NamingScheme::Length(length)));
                    shape.names.replace(names.map_err(invalid)?).is_some()
                }
                "banner" => {
                    let all = BannerKind::ALL.map(|banner| (banner.name(), banner));
                    let banner = length(value)
                        .map_or_else(|| word(value, &all), |length| Ok(BannerKind::Length(length)));
                    shape.banner.replace(banner.map_err(invalid)?).is_some()
                }
                "quirk" => shape.quirk.replace(Quirk::named(value).map_err(invalid)?.name).is_some(),
                "variant" if is_name(value) => shape.variant.replace(value.to_owned()).is_some(),
                "variant" => {
                    return Err(invalid("`fencelab list DEVICE` shows the names of the variants".to_owned()));
                }
                other => {
                    let hint =
                        suggest(other, ["plugs", "names", "banner", "quirk", "variant"]).unwrap_or_default();
                    return Err(invalid(format!("there is no `{other}`; {hint}")));
                }
            };
            if is_repeated {
                return Err(invalid(format!("`{key}` is said twice")));
            }
        }
        Ok(shape)
    }
}

/// Parses a number of characters that is given instead of a kind.
fn length(value: &str) -> Option<u16> {
    value.parse().ok().filter(|length| *length <= LENGTH_MAX)
}

fn word<T: Copy>(value: &str, all: &[(&'static str, T)]) -> Result<T, String> {
    all.iter().find(|(name, _)| *name == value).map(|(_, kind)| *kind).ok_or_else(|| {
        let hint = suggest(value, all.iter().map(|(name, _)| *name)).unwrap_or_default();
        format!("there is no kind `{value}`; {hint}")
    })
}

/// A scheme by which a shape names the plugs.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum NamingScheme {
    /// Many names begin with others or contain them: `node11`, `node111`, `node1`, `node10`.
    Nested,
    /// 200 characters, of which only the last ones differ.
    Long,
    /// UTF-8 beyond ASCII.
    NonAscii,
    /// With blanks, commas and quotes inside.
    Blank,
    /// All plugs have the same name.
    Same,
    /// All names are empty.
    Empty,
    /// Names that look like states: `off`, `Power is off`, `on-3`.
    OnOff,
    /// Each is the number of the next plug.
    Numbers,
    /// Several words: `db node 3`.
    Spaces,
    /// With blanks, quotes, `=`, `#`, `&`, `+` and a letter outside ASCII, but without the comma that separates plugs.
    Signs,
    /// One word with letters outside ASCII: `nœud-ä3`.
    Letters,
    /// Each name has this number of characters, or more if the names would not differ otherwise.
    Length(u16),
}

impl NamingScheme {
    /// The kinds that rename the plugs themselves only if the description lists them in `given-names`.
    pub const GIVEN: [Self; 3] = [Self::Spaces, Self::Signs, Self::Letters];

    /// Every other kind that has a word.
    pub const ALL: [Self; 8] = [
        Self::Nested,
        Self::Long,
        Self::NonAscii,
        Self::Blank,
        Self::Same,
        Self::Empty,
        Self::OnOff,
        Self::Numbers,
    ];

    /// Returns the word used in a shape.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Nested => "nested",
            Self::Long => "long",
            Self::NonAscii => "non-ascii",
            Self::Blank => "blank",
            Self::Same => "same",
            Self::Empty => "empty",
            Self::OnOff => "on-off",
            Self::Numbers => "numbers",
            Self::Spaces => "spaces",
            Self::Signs => "signs",
            Self::Letters => "letters",
            Self::Length(_) => "length",
        }
    }

    /// Returns whether all names differ, so that a name can identify a plug.
    #[must_use]
    pub fn is_distinct(self) -> bool {
        !matches!(self, Self::Same | Self::Empty)
    }

    /// Returns whether this scheme has given the plugs themselves names that the device may refuse in a command. A device is
    /// only known to accept plain words, and the kinds that its `given-names` lists.
    #[must_use]
    pub fn may_be_refused(self, plugs: &[&str]) -> bool {
        match self {
            // A single plug has the number 1 whether it was renamed or not.
            Self::Numbers if plugs.len() == 1 => false,
            Self::NonAscii | Self::Blank | Self::OnOff | Self::Numbers => {
                // Only plugs that are identified by words are renamed.
                self.generate(&vec!["word".to_owned(); plugs.len()]) == plugs
            }
            Self::Nested | Self::Long | Self::Length(_) | Self::Same | Self::Empty => false,
            Self::Spaces | Self::Signs | Self::Letters => false,
        }
    }

    /// Returns the new names for the described plugs, in the device's order.
    pub(crate) fn generate(self, plugs: &[String]) -> Vec<String> {
        let next = |index: usize| plugs.get((index + 1) % plugs.len().max(1));
        let name_at = |index: usize| {
            let place = index + 1;
            match self {
                Self::Nested => nested(index),
                Self::Long => format!("{place:n>200}"),
                // At least one letter is needed, because a name of digits alone would be a number.
                Self::Length(length) => {
                    let digits = place.to_string();
                    format!("{digits:n>width$}", width = usize::from(length).max(digits.len() + 1))
                }
                Self::NonAscii => format!("{}{place}", cycled(&["Knoten-ä", "nœud-é", "узел-"], index)),
                Self::Blank => format!("rack {place}, \"node {place}\" 'left'"),
                Self::Spaces => format!("db node {place}"),
                Self::Signs => format!("db \"ä\" 'a'=b#c&d+{place}"),
                Self::Letters => format!("nœud-ä{place}"),
                Self::Same => "server".to_owned(),
                Self::Empty => String::new(),
                Self::OnOff => {
                    let word = cycled(&["off", "on", "Power is off", "Power is on"], index);
                    if index < 4 { word.to_owned() } else { format!("{word}-{place}") }
                }
                Self::Numbers => match next(index) {
                    // Plugs without numbers are counted by their position.
                    Some(name) if is_word(name) => ((index + 1) % plugs.len() + 1).to_string(),
                    Some(name) => name.clone(),
                    None => place.to_string(),
                },
            }
        };
        (0..plugs.len()).map(name_at).collect()
    }
}

impl fmt::Display for NamingScheme {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Length(length) => write!(f, "{length}"),
            kind => f.write_str(kind.name()),
        }
    }
}

impl fmt::Display for BannerKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Length(length) => write!(f, "{length}"),
            kind => f.write_str(kind.name()),
        }
    }
}

/// Returns whether a plug is identified by a word and not by a number.
pub(crate) fn is_word(plug: &str) -> bool {
    plug.contains(char::is_alphabetic)
}

fn cycled(words: &[&'static str], index: usize) -> &'static str {
    index.checked_rem(words.len()).and_then(|index| words.get(index)).copied().unwrap_or_default()
}

/// Returns one of eight names that contain one another. Each further group of eight has the same names after
/// another word.
fn nested(index: usize) -> String {
    // Longer names come both before and after those that they contain, so taking the first match is wrong,
    // and so is taking the last.
    let end = cycled(&["11", "111", "1", "1111", "10", "100", "101", "110"], index);
    match index / 8 {
        0 => format!("node{end}"),
        rack => format!("rack{rack}-node{end}"),
    }
}

/// The kind of text that a shape adds to the device's self-description. The original text stays in front,
/// because some agents recognise their device by it.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum BannerKind {
    /// 1,000 characters.
    Long,
    /// Several lines.
    Lines,
    /// UTF-8 beyond ASCII.
    NonAscii,
    /// Words such as "off", "error", and "=".
    Off,
    /// This number of additional characters.
    Length(u16),
}

impl BannerKind {
    /// Every kind that has a word.
    pub const ALL: [Self; 4] = [Self::Long, Self::Lines, Self::NonAscii, Self::Off];

    /// Returns the word used in a shape.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Long => "long",
            Self::Lines => "lines",
            Self::NonAscii => "non-ascii",
            Self::Off => "off",
            Self::Length(_) => "length",
        }
    }

    /// Returns the text that replaces a described one.
    pub(crate) fn apply_to(self, text: &str) -> String {
        match self {
            Self::Long => {
                let length = text.chars().count();
                let more = " and more of it".chars().cycle().take(1000_usize.saturating_sub(length));
                text.chars().take(1000).chain(more).collect()
            }
            Self::Length(length) => {
                let more = " and more of it".chars().cycle().take(usize::from(length));
                text.chars().chain(more).collect()
            }
            Self::Lines => format!("{text}\r\nsecond line\nthird line\r\n"),
            Self::NonAscii => format!("{text} – Gerät in Köln, 配电盘"),
            Self::Off => format!("{text} status = off; error=1: \"power is off\""),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn names_are_as_many_and_tell_apart() {
        for plugs in [1, 2, 9, 24, 1000] {
            let numbers: Vec<String> = (1..=plugs).map(|number| number.to_string()).collect();
            for kind in NamingScheme::ALL.into_iter().chain(NamingScheme::GIVEN) {
                let mut names = kind.generate(&numbers);
                assert_eq!(names.len(), plugs);
                names.sort();
                names.dedup();
                assert_eq!(names.len(), if kind.is_distinct() { plugs } else { 1 }, "{}", kind.name());
            }
        }
        let names = |kind: NamingScheme, plugs: &[&str]| {
            kind.generate(&plugs.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>())
        };
        assert_eq!(names(NamingScheme::Nested, &["1", "2", "3"]), ["node11", "node111", "node1"]);
        assert_eq!(names(NamingScheme::Numbers, &["1", "2", "3"]), ["2", "3", "1"]);
        assert_eq!(names(NamingScheme::Numbers, &["eth0/1", "eth0/2"]), ["2", "1"]);
        assert_eq!(names(NamingScheme::Long, &["1"])[0].chars().count(), 200);
        assert!(
            NamingScheme::Long
                .generate(&vec![String::new(); 1000])
                .iter()
                .all(|name| name.chars().count() == 200)
        );
        assert_eq!(names(NamingScheme::Length(5), &["1", "2"]), ["nnnn1", "nnnn2"]);
        assert_eq!(names(NamingScheme::Length(0), &["1", "2"]), ["n1", "n2"]);
        assert_eq!(BannerKind::Length(7).apply_to("APC").len(), 10);
        assert_eq!("names=0, banner=127".parse::<SiteVariation>().unwrap().to_string(), "names=0,banner=127");
        assert_eq!(BannerKind::Long.apply_to("sysDescr").chars().count(), 1000);
        assert_eq!(BannerKind::Long.apply_to(&"ä".repeat(2000)).chars().count(), 1000);
    }

    #[test]
    fn errors_say_what_and_how_to_fix() {
        for (text, part) in [
            ("plugs", "write, for example, `plugs=100`"),
            ("plugs=0", "1 to 65535"),
            ("plugs=many", "1 to 65535"),
            ("names=nestled", "did you mean `nested`?"),
            ("plug=3", "did you mean `plugs`?"),
            ("plugs=3,plugs=4", "said twice"),
            ("banner=loud", "there is no kind `loud`"),
            ("plugs=3,", "write, for example,"),
        ] {
            let error = text.parse::<SiteVariation>().unwrap_err().to_string();
            assert!(error.contains(part), "{text}: {error}");
        }
        assert_eq!("".parse(), Ok(SiteVariation::default()));
        assert_eq!(
            " plugs = 10 , names=long".parse::<SiteVariation>().unwrap().to_string(),
            "plugs=10,names=long"
        );
    }

    proptest! {
        #[test]
        fn written_is_read_back(
            plugs in proptest::option::of(1u16..),
            names in proptest::option::of(0..NamingScheme::ALL.len()),
            banner in proptest::option::of(0..BannerKind::ALL.len()),
        ) {
            let shape = SiteVariation { plugs, names: names.map(|at| NamingScheme::ALL[at]), banner: banner.map(|at| BannerKind::ALL[at]), quirk: None, variant: None };
            prop_assert_eq!(shape.to_string().parse(), Ok(shape));
        }

        #[test]
        fn any_text_is_survived(text in "[a-z=,0-9 -]{0,40}|.*") { let _ = text.parse::<SiteVariation>(); }
    }
}
