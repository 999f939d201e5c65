//! Masks secrets. It works on text, because a CIB in a report may be broken, and because logs quote parts of it.

use std::collections::BTreeSet;
use std::ops::Range;

use fencelab_cib::{Element, SECRET_WORDS, is_secret};
use regex::{Match, Regex};

/// A shorter secret is masked only beside its name, because it would match too much other text.
const SEARCHED_MIN: usize = 4;
/// A quote may be open at the end of a line that was cut.
const QUOTED: &str = r#""[^"\n]*"?|'[^'\n]*'?"#;
const MASK: &str = "****";

/// Masks each value that stands beside the name of a secret, and the configured secrets wherever else they occur.
pub(crate) fn all(texts: Vec<&mut String>, further_words: &[String]) {
    let (finder, mut known) = (Finder::new(further_words), BTreeSet::new());
    let named: Vec<_> = texts.iter().map(|text| finder.search(text, &mut known)).collect();
    known.retain(|secret| {
        secret.len() >= SEARCHED_MIN && !["true", "false", "none"].contains(&secret.as_str())
    });
    for (text, mut ranges) in texts.into_iter().zip(named) {
        ranges.extend(
            known
                .iter()
                .flat_map(|secret| text.match_indices(secret))
                .map(|(at, secret)| at..at + secret.len()),
        );
        ranges.sort_by_key(|range| range.start);
        let (mut masked, mut done) = (String::new(), 0);
        for range in ranges.into_iter().filter(|range| !range.is_empty()) {
            masked.extend(text.get(done..range.start).into_iter().flat_map(|before| [before, MASK]));
            done = done.max(range.end);
        }
        *text = masked + &text[done..];
    }
}

struct Finder {
    further: Vec<String>,
    attribute: Regex,
    pair: Regex,
    /// This is how Pacemaker logs a changed option.
    change: Regex,
    unnamed: Regex,
}

impl Finder {
    fn new(further: &[String]) -> Self {
        let regex = |pattern: &str| {
            Regex::new(&pattern.replace("QUOTED", QUOTED)).expect("the patterns below are valid")
        };
        Self {
            further: further.iter().map(|word| word.to_ascii_lowercase()).collect(),
            attribute: regex(r"([\w-]+)\s*=\s*(QUOTED)"),
            pair: regex(r#"([\w-]+)["']?(?: \(str\))?[ \t]*[=:][ \t]*(QUOTED|\S+)"#),
            change: regex(r"nvpair\[@id='([^']*)'\].*@value=(.*)"),
            unnamed: regex(r"://[^\s/:@]*:([^\s/]+)@|--pass(?:word|wd)? +(QUOTED|\S+)"),
        }
    }

    fn is_secret(&self, name: &str) -> bool {
        is_secret(name) || self.further.iter().any(|word| name.to_ascii_lowercase().contains(word))
    }

    /// Returns where named secrets stand, and adds the configured ones to `known`.
    fn search(&self, text: &str, known: &mut BTreeSet<String>) -> Vec<Range<usize>> {
        // Patterns are slow, and few lines have one of the words.
        let (lower, words) = (
            text.to_ascii_lowercase(),
            SECRET_WORDS.into_iter().chain(["://"]).chain(self.further.iter().map(String::as_str)),
        );
        let (mut line, mut tag, mut ranges) = (0..0, 0..0, Vec::new());
        for at in words.flat_map(|word| lower.match_indices(word)).map(|(at, _)| at).collect::<BTreeSet<_>>()
        {
            if !line.contains(&at) {
                line = around(text, at, '\n');
                ranges.extend(self.in_line(&text[line.clone()]).map(|value| unquoted(line.start, value)));
            }
            if !tag.contains(&at) {
                tag = around(text, at, '<');
                for value in self.in_tag(&text[tag.clone()]) {
                    ranges.push(unquoted(tag.start, value));
                    if let Ok(plain) = Element::parse(&format!("<a b={}/>", value.as_str())) {
                        known.extend([plain.get("b"), &text[unquoted(tag.start, value)]].map(str::to_owned));
                    }
                }
            }
        }
        ranges
    }

    fn in_line<'a>(&self, line: &'a str) -> impl Iterator<Item = Match<'a>> {
        let mut next = 0;
        // The value of one pair can hold further pairs.
        let pairs = std::iter::from_fn(move || {
            self.pair
                .captures_at(line, next)
                .inspect(|found| next = found.get(2).map_or(line.len(), |value| value.start()))
        });
        // corosync has many numbers about its token.
        let is_of_totem = |name: &str, value: &str| {
            name.contains("token") && value.len() < 7 && value.parse::<u32>().is_ok()
        };
        let named = pairs
            .chain(self.change.captures(line))
            .filter(move |found| self.is_secret(&found[1]) && !is_of_totem(&found[1], &found[2]))
            .filter_map(|found| found.get(2));
        named.chain(self.unnamed.captures_iter(line).filter_map(|found| found.get(1).or(found.get(2))))
    }

    fn in_tag<'a>(&self, tag: &'a str) -> Vec<Match<'a>> {
        let element = tag
            .split(">\n")
            .next()
            .filter(|_| ["nvpair", "fencedevice", "device"].iter().any(|name| tag.starts_with(name)));
        let attributes: Vec<_> = self.attribute.captures_iter(element.unwrap_or_default()).take(32).collect();
        let holds_secret = attributes
            .iter()
            .any(|found| &found[1] == "name" && self.is_secret(found[2].trim_matches(['"', '\''])));
        attributes
            .iter()
            .filter(|found| holds_secret && &found[1] == "value" || self.is_secret(&found[1]))
            .filter_map(|found| found.get(2))
            .collect()
    }
}

/// Returns the text between the nearest two of a separator.
fn around(text: &str, at: usize, separator: char) -> Range<usize> {
    text[..at].rfind(separator).map_or(0, |start| start + 1)
        ..text[at..].find(separator).map_or(text.len(), |end| at + end)
}

/// Returns where a value is without its quotes. One that ends an attribute of XML leaves that whole.
fn unquoted(offset: usize, value: Match<'_>) -> Range<usize> {
    let (text, start) = (value.as_str(), offset + value.start());
    match ['"', '\''].into_iter().find(|quote| text.starts_with(*quote)) {
        Some(quote) => start + 1..start + 1 + text[1..].trim_end_matches(quote).len(),
        None => start..start + text.strip_suffix("\"/>").or(text.strip_suffix('"')).unwrap_or(text).len(),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn secrets_go_and_the_rest_stays() {
        let cases = [
            ("the agent says password=a b&c, and a b&c", "the agent says password=****, and ****"),
            (
                "<nvpair value='a b&amp;c'\n  name=\"snmp_priv_passwd\"/>",
                "<nvpair value='****'\n  name=\"snmp_priv_passwd\"/>",
            ),
            ("<nvpair name=\"Community\" value=\"é", "<nvpair name=\"Community\" value=\"****"),
            (
                "<nvpair name=\"options\" value=\"user=a,pass=b\"/>",
                "<nvpair name=\"options\" value=\"user=a,pass=****\"/>",
            ),
            (
                "+ /cib/nvpair[@id='bmc-password']:  @value=old one",
                "+ /cib/nvpair[@id='bmc-password']:  @value=****",
            ),
            (
                "url: https://a:b@host/ --password x PIN=1",
                "url: https://a:****@host/ --password **** PIN=****",
            ),
            ("token: 3000 passwd_script=/bin/x passed: 3", "token: 3000 passwd_script=/bin/x passed: 3"),
        ];
        let mut texts = cases.map(|(text, _)| text.to_owned());
        super::all(texts.iter_mut().collect(), &["pin".to_owned()]);
        assert_eq!(texts, cases.map(|(_, masked)| masked));
    }
}
