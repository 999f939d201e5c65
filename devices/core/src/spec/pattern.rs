//! Identifiers and values with placeholders for a plug: `1.3.6.1.4.1.318.1.1.12.3.5.1.1.4.{plug}`,
//! `{1+21}.{2-1}`.

/// A text with placeholders. `{plug}` is the plug's name, `{n}` its position from 1, `{1}`, `{2}` … the
/// first, second … number in its name, and `{count}` the number of plugs. Each may have an offset `+k` or
/// `-k`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct PlugPattern {
    parts: Vec<PatternPart>,
}

/// A part of a pattern: literal text or a placeholder.
#[derive(Clone, Debug, Eq, PartialEq)]
enum PatternPart {
    Text(String),
    /// A placeholder and its offset.
    Plug(PlaceholderKind, i64),
}

/// The value that a placeholder stands for.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum PlaceholderKind {
    Name,
    Place,
    /// The Nth number in the plug's name, from 1.
    Number(usize),
    Count,
}

/// The plug for which a pattern is expanded.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct PatternInput<'a> {
    /// Its name.
    pub plug: &'a str,
    /// Its position among all plugs of the device, from 1.
    pub place: usize,
    /// How many plugs the object is about.
    pub count: usize,
}

impl PlugPattern {
    /// Parses a pattern.
    ///
    /// # Errors
    /// A bracket without its partner, or an unknown placeholder.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut parts = Vec::new();
        let mut rest = text;
        while let Some((before, after)) = rest.split_once('{') {
            if !before.is_empty() {
                parts.push(PatternPart::Text(before.to_owned()));
            }
            let (inside, after) = after.split_once('}').ok_or("a `{` without its `}`")?;
            parts.push(placeholder(inside)?);
            rest = after;
        }
        if !rest.is_empty() {
            parts.push(PatternPart::Text(rest.to_owned()));
        }
        Ok(Self { parts })
    }

    /// Returns whether it expands to the same text for every plug.
    #[must_use]
    pub fn is_constant(&self) -> bool {
        self.parts.iter().all(|part| matches!(part, PatternPart::Text(_)))
    }

    /// Returns the text before the first placeholder.
    #[must_use]
    pub fn prefix(&self) -> &str {
        match self.parts.first() {
            Some(PatternPart::Text(text)) => text,
            _ => "",
        }
    }

    /// Returns whether it counts the plugs and names none, so that it is about the whole device.
    #[must_use]
    pub fn counts(&self) -> bool {
        let is_of_device = |part: &PatternPart| {
            matches!(part, PatternPart::Text(_) | PatternPart::Plug(PlaceholderKind::Count, _))
        };
        !self.is_constant() && self.parts.iter().all(is_of_device)
    }

    /// Returns the texts between the placeholders.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        self.parts.iter().filter_map(|part| match part {
            PatternPart::Text(text) => Some(text.as_str()),
            PatternPart::Plug(..) => None,
        })
    }

    /// Returns whether it contains the plug's name unchanged.
    #[must_use]
    pub fn names_plug(&self) -> bool {
        self.parts.contains(&PatternPart::Plug(PlaceholderKind::Name, 0))
    }

    /// Returns whether it takes numbers from the name of a plug, and not the name itself.
    pub(crate) fn takes_only_numbers_of_name(&self) -> bool {
        let is_number = |part: &PatternPart| matches!(part, PatternPart::Plug(PlaceholderKind::Number(_), _));
        let is_name = |part: &PatternPart| matches!(part, PatternPart::Plug(PlaceholderKind::Name, _));
        self.parts.iter().any(is_number) && !self.parts.iter().any(is_name)
    }

    /// Returns the text for a plug.
    ///
    /// # Errors
    /// The name has no such number.
    pub fn expand(&self, input: PatternInput<'_>) -> Result<String, String> {
        let PatternInput { plug, place, count } = input;
        let mut text = String::new();
        for part in &self.parts {
            match part {
                PatternPart::Text(part) => text.push_str(part),
                PatternPart::Plug(PlaceholderKind::Name, 0) => text.push_str(plug),
                PatternPart::Plug(kind, offset) => {
                    let number = match kind {
                        PlaceholderKind::Name => plug.parse().ok(),
                        PlaceholderKind::Place => i64::try_from(place).ok(),
                        PlaceholderKind::Count => i64::try_from(count).ok(),
                        PlaceholderKind::Number(index) => numbers(plug).nth(index.saturating_sub(1)),
                    };
                    let sum =
                        number.and_then(|number: i64| number.checked_add(*offset)).filter(|sum| *sum >= 0);
                    let sum = sum.ok_or_else(|| match kind {
                        PlaceholderKind::Name => format!("the plug `{plug}` is not a number"),
                        PlaceholderKind::Place => format!("the place of plug `{plug}` would be below 0"),
                        PlaceholderKind::Count => format!("with {count} plugs the result is below 0"),
                        PlaceholderKind::Number(index) => {
                            format!("the plug `{plug}` has no number {index} that fits")
                        }
                    })?;
                    text.push_str(&sum.to_string());
                }
            }
        }
        Ok(text)
    }
}

/// Returns the numbers in a name, in order.
fn numbers(name: &str) -> impl Iterator<Item = i64> + '_ {
    name.split(|c: char| !c.is_ascii_digit())
        .filter(|part| !part.is_empty())
        .filter_map(|part| part.parse().ok())
}

fn placeholder(inside: &str) -> Result<PatternPart, String> {
    let unknown = || {
        format!("there is no placeholder `{{{inside}}}`; write {{plug}}, {{n}}, {{1}}, {{count}} or {{n-1}}")
    };
    let (word, offset) = match inside.find(['+', '-']) {
        Some(at) => {
            let (word, signed_offset) = inside.split_at(at);
            (word, signed_offset.parse::<i32>().map_err(|_| unknown())?)
        }
        None => (inside, 0),
    };
    let kind = match word.trim() {
        "plug" => PlaceholderKind::Name,
        "n" => PlaceholderKind::Place,
        "count" => PlaceholderKind::Count,
        number => match number.parse() {
            Ok(index) if (1..=16).contains(&index) => PlaceholderKind::Number(index),
            _ => return Err(unknown()),
        },
    };
    Ok(PatternPart::Plug(kind, i64::from(offset)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholders() {
        let expand = |pattern: &str, plug: &str, place| {
            PlugPattern::parse(pattern).and_then(|p| p.expand(PatternInput { plug, place, count: 24 }))
        };
        assert_eq!(expand("1.4.{plug}", "3", 3), Ok("1.4.3".to_owned()));
        assert_eq!(expand("1.{1+21}.{2-1}", "fc1/3", 3), Ok("1.22.2".to_owned()));
        assert_eq!(expand("2.{n-1}.0", "a", 1), Ok("2.0.0".to_owned()));
        assert_eq!(expand("95.{plug}", "1.1.5", 5), Ok("95.1.1.5".to_owned()));
        assert_eq!(expand("{plug+1}", "7", 1), Ok("8".to_owned()));
        assert_eq!(expand("{count} of {count+4}", "a", 1), Ok("24 of 28".to_owned()));
        assert!(expand("{count-25}", "a", 1).is_err());
        assert!(PlugPattern::parse("{count+1}").unwrap().counts());
        assert!(!PlugPattern::parse("{count}.{n}").unwrap().counts());
        assert!(!PlugPattern::parse("24").unwrap().counts());
        assert!(expand("{plug+1}", "a", 1).is_err());
        assert!(expand("{2}", "a1", 1).is_err());
        assert!(expand("{n-2}", "a1", 1).is_err());
        for wrong in ["{", "{bank}", "{0}", "{n*2}", "{n+}"] {
            assert!(PlugPattern::parse(wrong).is_err(), "{wrong}");
        }
    }
}
