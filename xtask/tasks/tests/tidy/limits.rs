//! Each limit in `docs/reference/limits.md` and `xtask/tasks/tests/tidy/limits.md` has the value that the code has.
//!
//! The rule reads source text, because most of the constants are private. It checks some 90 limits that no other test compares.

use crate::workspace::{files, read};

const MANUAL: &str = "docs/reference/limits.md";
/// It has the limits that users do not meet, and names the constants of both pages.
const INTERNALS: &str = "xtask/tasks/tests/tidy/limits.md";

#[test]
fn the_documented_limits_are_those_of_the_code() {
    let all = files("", ".rs");
    let constants = table_rows(INTERNALS);
    for page in [MANUAL, INTERNALS] {
        let mut limits = table_rows(page);
        limits.retain(|row| row.get(1).is_some_and(|cell| cell.starts_with(|it: char| it.is_ascii_digit())));
        assert!(!limits.is_empty(), "{page} has no table of limits");
        for row in limits {
            let (what, limit) = (&row[0], &row[1]);
            let source = constants.iter().find(|named| named[0] == *what).and_then(|named| named.last());
            let [_, folder, _, name, _] =
                source.map_or("", String::as_str).split('`').collect::<Vec<_>>()[..]
            else {
                panic!("{INTERNALS} must name the folder and the constant of: {what}");
            };
            let in_module = all
                .iter()
                .filter(|file| file.strip_prefix(folder).is_some_and(|rest| rest.starts_with(['/', '.'])));
            let sources: String = in_module.map(|file| read(file)).collect();
            let scale = if name.starts_with("MIB_") { 1 << 20 } else { 1 };
            let values: Vec<u64> = sources
                .lines()
                .filter_map(|line| definition(line, name))
                .map(|value| value * scale)
                .collect();
            assert!(
                values.contains(&documented(limit)),
                "the code has {values:?}, but {page} has {limit}: {what}"
            );
        }
    }
}

/// Returns the cells of each row in the tables of a page.
fn table_rows(page: &str) -> Vec<Vec<String>> {
    read(page)
        .lines()
        .filter_map(|line| line.strip_prefix('|')?.strip_suffix('|'))
        .map(|row| row.split('|').map(|cell| cell.trim().to_owned()).collect())
        .collect()
}

/// Reads `1,024` or `16 MiB`.
fn documented(limit: &str) -> u64 {
    let (number, unit) = limit.split_once(' ').unwrap_or((limit, ""));
    let power = ["", "KiB", "MiB", "GiB"].iter().position(|known| *known == unit).expect("a known unit");
    number.replace(',', "").parse::<u64>().expect("a number") << (10 * power)
}

/// Returns the value if the line defines a constant or a match arm of this name as a number, a shift or a product, or as
/// the capacity for connections.
fn definition(line: &str, name: &str) -> Option<u64> {
    let (left, right) = line.split_once(" = ").or_else(|| line.split_once(" => "))?;
    if !left.contains(&format!("const {name}:"))
        && !left.split_whitespace().any(|word| word == format!("Self::{name}"))
    {
        return None;
    }
    let number = |text: &str| text.replace('_', "").parse::<u64>().ok();
    if let Some((_, fields)) = right.split_once("capacity: ") {
        return number(fields.split(',').next()?);
    }
    match right.trim_end_matches([';', ',']).split(' ').collect::<Vec<_>>()[..] {
        [value] => number(value),
        [value, "<<", shift] => Some(number(value)? << number(shift)?),
        [value, "*", factor] => Some(number(value)? * number(factor)?),
        _ => None,
    }
}
