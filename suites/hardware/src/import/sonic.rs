//! Reads the PDU links of a SONiC test bed.

use fencelab_base::encoding::{INVALID_BYTE, has_invalid_byte};

use super::PowerCable;

/// Replaces the spaces that spreadsheets and web pages leave, and removes invisible ones, so that names that look alike are equal.
fn plain_spaces(text: &str) -> String {
    let visible =
        text.chars().filter(|c| !matches!(c, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}'));
    visible.map(|c| if c.is_whitespace() && !c.is_ascii() { ' ' } else { c }).collect()
}

/// Returns whether a line has the titles of the table, and is neither a comment nor YAML.
pub(super) fn is_header(line: &str) -> bool {
    let line = plain_spaces(line);
    let mut titles = line.split([',', ';', '\t']).map(|title| title.trim().trim_matches('"').trim());
    !line.contains('#')
        && !line.contains(": ")
        && titles.any(|title| title.eq_ignore_ascii_case("StartDevice"))
}

/// Returns the cables of a table whose titles are in the line at the index `header`.
pub(super) fn cables(text: &str, header: usize) -> Result<Vec<PowerCable>, String> {
    let text = plain_spaces(text);
    let lines: Vec<&str> = text.lines().skip(header).collect();
    let delimiter = lines[0].bytes().find(|byte| b",;\t".contains(byte)).unwrap_or(b',');
    let table = lines.join("\n");
    let mut reader = csv::ReaderBuilder::new()
        .delimiter(delimiter)
        .flexible(true)
        .comment(Some(b'#'))
        .trim(csv::Trim::All)
        .from_reader(table.as_bytes());
    let titles = reader.headers().map_err(|error| error.to_string())?.clone();
    let mut cables = Vec::new();
    for row in reader.records() {
        let row = row.map_err(|error| error.to_string())?;
        let line = header as u64 + row.position().map_or(0, csv::Position::line);
        let cell = |name: &str| {
            let cell = titles
                .iter()
                .zip(&row)
                .find(|(title, cell)| title.eq_ignore_ascii_case(name) && !cell.is_empty());
            match cell {
                None => Err(format!("line {line} has no {name}")),
                Some((_, cell)) if has_invalid_byte(cell) => Err(format!("line {line}: {INVALID_BYTE}")),
                Some((_, cell)) => Ok(cell.to_owned()),
            }
        };
        if row.iter().any(|cell| !cell.is_empty()) {
            cables.push(PowerCable {
                node: cell("EndDevice")?,
                place: None,
                address: cell("StartDevice")?,
                path: String::new(),
                outlet: cell("StartPort")?,
                model: String::new(),
            });
        }
    }
    Ok(cables)
}
