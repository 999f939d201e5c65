//! Writes values as literals of Python. Everything that comes from a report passes through here, so that it stays data.

use serde_json::Value;

/// The number of characters after which a long text continues on the next line.
const WIDTH: usize = 100;

/// Returns a text as a literal of one line that has only printable ASCII.
pub(super) fn text(text: &str) -> String {
    let quote = if text.contains('"') && !text.contains('\'') { '\'' } else { '"' };
    let escaped: String = text.chars().map(|letter| escape(letter, quote)).collect();
    format!("{quote}{escaped}{quote}")
}

fn escape(letter: char, quote: char) -> String {
    match letter {
        '\r' => String::from("\\r"),
        '\n' => String::from("\\n"),
        _ if letter == quote || letter == '\\' => format!("\\{letter}"),
        ' '..='~' => letter.to_string(),
        '\0'..='\u{ff}' => format!("\\x{:02x}", u32::from(letter)),
        '\u{100}'..='\u{ffff}' => format!("\\u{:04x}", u32::from(letter)),
        _ => format!("\\U{:08x}", u32::from(letter)),
    }
}

/// Returns bytes as a text if they are one, and as bytes otherwise. Each of their lines gets a line, indented by `indent`.
pub(super) fn block(bytes: &[u8], indent: &str) -> String {
    let (prefix, letters): (&str, Vec<char>) = match std::str::from_utf8(bytes) {
        Ok(text) => ("", text.chars().collect()),
        Err(_) => ("b", bytes.iter().copied().map(char::from).collect()),
    };
    let literal = |part: &[char]| format!("{prefix}{}", text(&String::from_iter(part)));
    if letters.len() <= WIDTH / 2 {
        return literal(&letters);
    }
    let lines = letters.split_inclusive(|letter| *letter == '\n').flat_map(|line| line.chunks(WIDTH));
    let lines: Vec<String> = lines.map(literal).collect();
    match lines.as_slice() {
        [one] => one.clone(),
        several => format!("(\n{indent}    {}\n{indent})", several.join(&format!("\n{indent}    "))),
    }
}

/// Returns a value of JSON as a literal of one line.
pub(super) fn value(json: &Value) -> String {
    match json {
        Value::Null => String::from("None"),
        Value::Bool(flag) => String::from(if *flag { "True" } else { "False" }),
        Value::Number(number) => number.to_string(),
        Value::String(words) => text(words),
        Value::Array(items) => format!("[{}]", items.iter().map(value).collect::<Vec<_>>().join(", ")),
        Value::Object(fields) => {
            let fields: Vec<String> =
                fields.iter().map(|(key, item)| format!("{}: {}", text(key), value(item))).collect();
            format!("{{{}}}", fields.join(", "))
        }
    }
}

/// Returns a list or a dictionary with a line for each item if it is long.
pub(super) fn wrapped(json: &Value, indent: &str) -> String {
    let line = value(json);
    let (open, items, close): (char, Vec<String>, char) = match json {
        _ if line.len() <= WIDTH - indent.len() => return line,
        Value::Array(items) => ('[', items.iter().map(value).collect(), ']'),
        Value::Object(fields) => {
            ('{', fields.iter().map(|(key, item)| format!("{}: {}", text(key), value(item))).collect(), '}')
        }
        _ => return line,
    };
    format!("{open}\n{indent}    {},\n{indent}{close}", items.join(&format!(",\n{indent}    ")))
}

/// Returns a paragraph for a docstring, which can neither end it nor steer a terminal.
pub(super) fn paragraph(words: &str) -> String {
    let mut lines = vec![String::new()];
    for word in words.split(|letter: char| letter.is_whitespace() || letter.is_control()) {
        let word: String = word.replace('"', "'").chars().map(|letter| escape(letter, '"')).collect();
        match lines.last_mut() {
            _ if word.is_empty() => {}
            Some(line) if line.is_empty() => *line = word,
            Some(line) if line.len() + word.len() < WIDTH => *line += &format!(" {word}"),
            _ => lines.push(word),
        }
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_ends_a_literal_early() {
        assert_eq!(text("a\"'\\\n\u{1b}\u{2028}"), r#""a\"'\\\n\x1b\u2028""#);
        assert_eq!(text("say \"a\""), r#"'say "a"'"#);
        assert_eq!(block(b"K\xf6ln", ""), r#"b"K\xf6ln""#);
        assert_eq!(paragraph("\"\"\"\nimport os\\"), r"''' import os\\");
    }
}
