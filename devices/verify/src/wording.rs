//! Compares the texts of two units of one model, which differ in their names and numbers.

use std::ops::Range;

use fencelab_devices::Power;
use fencelab_devices::protocol::console::PowerWords;
use fencelab_transcript::redact::PLACEHOLDER;

/// Removes the escape sequences and the control characters of a terminal, and ends each line with LF.
pub(super) fn plain(text: &str) -> String {
    let mut plain = String::new();
    let mut chars = text.chars().peekable();
    let mut is_at_margin = false;
    while let Some(char) = chars.next() {
        match char {
            '\u{1b}' => {
                // A control sequence runs from `ESC [` to a final character in the range `@` to `~`.
                if chars.next_if_eq(&'[').is_some() {
                    chars.find(|end| ('@'..='~').contains(end));
                }
            }
            '\r' => is_at_margin = true,
            '\n' => {
                plain.push('\n');
                is_at_margin = false;
            }
            _ if char.is_control() && char != '\t' => {}
            _ => {
                // Text after a bare CR overwrites its line on a terminal. Here it becomes a new line.
                if is_at_margin && !plain.is_empty() && !plain.ends_with('\n') {
                    plain.push('\n');
                }
                is_at_margin = false;
                plain.push(char);
            }
        }
    }
    plain
}

/// Returns the unfinished last line of a text, without the spaces around it.
pub(super) fn prompt(text: &str) -> &str {
    text.rsplit('\n').next().unwrap_or_default().trim()
}

fn is_in_word(char: char) -> bool {
    char.is_alphanumeric() || "-_.".contains(char)
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|char| !is_in_word(char)).map(|word| word.trim_matches(['-', '_', '.']));
    words.filter(|word| !word.is_empty())
}

/// Returns whether a word is a number, a serial number, or a name that the lab has given.
fn varies(word: &str) -> bool {
    word.contains(|char: char| char.is_ascii_digit()) || word.split(['-', '_', '.']).any(|part| part == "lab")
}

/// Returns whether two prompts are the same but for the names of the unit and of the user.
pub(super) fn is_same_prompt(recorded: &str, emulated: &str) -> bool {
    let signs = |text: &str| text.replace(|char: char| is_in_word(char) || char == ' ', "");
    let [expected, actual] = [recorded, emulated].map(|text| words(text).collect::<Vec<_>>());
    // As in `root@host:~#` and `switch:admin>`.
    let has_host = emulated.contains('@') || emulated.trim_end_matches(':').contains(':');
    let is_like = |(expected, actual): (&&str, &&str)| {
        has_host || expected == actual || varies(actual) || varies(expected)
    };
    signs(recorded) == signs(emulated)
        && expected.len() == actual.len()
        && expected.iter().zip(&actual).all(is_like)
}

/// The words of a device that are the same on every unit.
pub(super) struct FixedWording<'a> {
    pub(super) power: &'a PowerWords,
    /// The names of the plugs, the longest first.
    pub(super) names: Vec<String>,
}

impl FixedWording<'_> {
    /// Returns the powers that a text names, in order.
    pub(super) fn powers(&self, text: &str) -> Vec<Power> {
        self.power_places(text).into_iter().map(|(power, _)| power).collect()
    }

    /// Returns what stands between the last two powers of the first line that shows at least `plugs` powers.
    /// Blanks are dropped and words become `w`, so `a=on, b=off` gives `,w=`.
    pub(super) fn separator(&self, text: &str, plugs: usize) -> Option<String> {
        text.lines().find_map(|line| {
            let places = self.power_places(line);
            let [.., (_, before), (_, last)] = &places[..] else { return None };
            let between = line[before.end..last.start].chars().filter(|char| !char.is_whitespace());
            let mut signs = Vec::from_iter(between.map(|char| if is_in_word(char) { 'w' } else { char }));
            signs.dedup();
            (places.len() >= plugs).then(|| signs.into_iter().collect())
        })
    }

    fn power_places(&self, text: &str) -> Vec<(Power, Range<usize>)> {
        let mut candidates = [(self.power.on.trim(), Power::On), (self.power.off.trim(), Power::Off)];
        candidates.sort_by_key(|(word, _)| std::cmp::Reverse(word.len()));
        // Digits for several plugs stand side by side, as in `1101`.
        let is_packed = candidates.iter().all(|(word, _)| word.len() == 1);
        let joins = |char: char| {
            char.is_alphanumeric()
                && !(is_packed && candidates.iter().any(|(word, _)| word.starts_with(char)))
        };
        let mut powers = Vec::new();
        let mut end = 0;
        for (at, _) in text.char_indices() {
            let (before, rest) = text.split_at(at);
            let stands_here = |(word, _): &&(&str, Power)| {
                !word.is_empty() && rest.strip_prefix(word).is_some_and(|after| !after.starts_with(joins))
            };
            if at >= end
                && !before.ends_with(joins)
                && let Some((word, power)) = candidates.iter().find(stands_here)
            {
                end = at + word.len();
                powers.push((*power, at..end));
            }
        }
        powers
    }

    /// Returns the words of an emulated line that every unit has.
    pub(super) fn fixed_words(&self, line: &str) -> Vec<String> {
        let mut line = line.to_owned();
        for name in self.names.iter().filter(|name| name.len() > 2) {
            line = line.replace(name, " ");
        }
        let power = [
            Some(&self.power.on),
            Some(&self.power.off),
            self.power.turning_on.as_ref(),
            self.power.turning_off.as_ref(),
        ];
        let is_power =
            |word: &str| power.iter().flatten().any(|text| words(text).any(|power_word| power_word == word));
        words(&line).filter(|word| !varies(word) && !is_power(word)).map(str::to_owned).collect()
    }

    /// Returns the recorded line that has the fixed words of an emulated one, in their order.
    pub(super) fn find_line<'a>(&self, recorded: &'a str, emulated: &str) -> Option<&'a str> {
        let fixed = self.fixed_words(emulated);
        recorded.lines().find(|line| {
            // A mask may hide the rest of a line.
            let last = line.split_once(PLACEHOLDER).and_then(|(shown, _)| words(shown).last());
            let end =
                fixed.iter().position(|word| Some(word.as_str()) == last).map_or(fixed.len(), |at| at + 1);
            let mut rest = words(line);
            fixed[..end].iter().all(|word| rest.any(|recorded_word| recorded_word == word))
        })
    }
}

/// Returns the words of a line that look like versions, such as `v6.7.2`.
pub(super) fn versions(line: &str) -> String {
    let is_version = |word: &&str| {
        let number = word.trim_start_matches(['v', 'V']);
        // An address has four parts.
        (1..=2).contains(&number.matches('.').count())
            && number.chars().all(|c| c == '.' || c.is_ascii_digit())
    };
    words(line).filter(is_version).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prompt_may_have_other_names_but_no_other_form() {
        for (recorded, emulated) in
            [("SN# K1>", "SN# X92>"), ("[root@kvm ~]#", "[lab@host ~]#"), ("core:admin>", "switch:lab>")]
        {
            assert!(is_same_prompt(recorded, emulated), "{recorded}");
        }
        for (recorded, emulated) in
            [("SN# K1>", ">"), ("MPC>", "NPS>"), ("login:", "username:"), ("apc#", "apc>")]
        {
            assert!(!is_same_prompt(recorded, emulated), "{recorded}");
        }
    }

    #[test]
    fn powers_are_whole_words_or_packed_digits() {
        let powers = |on: &str, off: &str, text: &str| {
            let power =
                PowerWords { on: on.to_owned(), off: off.to_owned(), turning_on: None, turning_off: None };
            FixedWording { power: &power, names: Vec::new() }.powers(text)
        };
        assert_eq!(powers("On", "Off", "Only: Off, On*"), [Power::Off, Power::On]);
        assert_eq!(powers("Activated", "Not Activated", "Not Activated"), [Power::Off]);
        assert_eq!(powers("1", "0", "250 101"), [Power::On, Power::Off, Power::On]);
    }

    #[test]
    fn a_line_for_all_plugs_is_known_by_its_signs() {
        let power =
            PowerWords { on: "ON".to_owned(), off: "OFF".to_owned(), turning_on: None, turning_off: None };
        let separator = |text| FixedWording { power: &power, names: Vec::new() }.separator(text, 2);
        assert_eq!(separator("web:ON  mail server:OFF"), separator("1:OFF 2:ON"));
        assert_ne!(separator("Outlets: ON OFF"), separator("1:OFF 2:ON"));
        assert_eq!(separator("1:OFF\n2:ON"), None);
    }

    #[test]
    fn the_codes_of_a_terminal_are_no_text() {
        assert_eq!(plain("a\r\n\r\0b\u{1b}[1;32m\rc\r\r\n"), "a\nb\nc\n");
    }
}
