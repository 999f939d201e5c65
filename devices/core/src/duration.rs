//! Durations as people write them: `250us`, `0.8s`, `500ms`, `3m`, `2h`.

use std::time::Duration;

use jiff::fmt::friendly::SpanParser;

/// The longest duration that is accepted: 366 days. Anything longer is taken for a typing error.
pub const MAX: Duration = Duration::from_secs(366 * 24 * 3600);

/// The reason why a text is no duration. Its message says how to fix that.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum DurationError {
    /// This number has no unit.
    #[error("`{0}` has no unit; write, for example, `{0}s` or `{0}ms`")]
    NoUnit(String),
    /// This unit is not known.
    #[error("`{0}` is no unit of time; use ns, us, ms, s, m or h")]
    UnknownUnit(String),
    /// This text does not begin with a valid number.
    #[error("`{0}` is no duration; write, for example, `3s`, `0.8s` or `500ms`")]
    NoNumber(String),
    /// This duration is longer than [`MAX`].
    #[error("`{0}` is too long; the limit is {hours} hours", hours = MAX.as_secs() / 3600)]
    TooLong(String),
}

/// Reads `<number><unit>`; units: `ns`, `us`, `ms`, `s`, `m`, `h`. Fractions are allowed (`0.8s`).
///
/// # Errors
/// The number or the unit is missing or wrong, or the duration is longer than [`MAX`].
pub fn parse(text: &str) -> Result<Duration, DurationError> {
    let text = text.trim();
    match SpanParser::new().parse_unsigned_duration(with_full_fraction(text)) {
        Ok(duration) if duration <= MAX => Ok(duration),
        Ok(_) => Err(DurationError::TooLong(text.to_owned())),
        Err(_) => Err(explain(text)),
    }
}

/// Stored files may have `.5s`, `5.s` or a longer fraction. jiff needs a digit before the point, and one to nine after it.
fn with_full_fraction(text: &str) -> String {
    let Some((whole, rest)) = text.split_once('.') else { return text.to_owned() };
    let unit = rest.trim_start_matches(|letter: char| letter.is_ascii_digit());
    let fraction = &rest[..rest.len() - unit.len()];
    if whole.is_empty() && fraction.is_empty() {
        text.to_owned()
    } else {
        format!("0{whole}.{fraction:0<9.9}{unit}")
    }
}

/// Says which part of a text is wrong.
fn explain(text: &str) -> DurationError {
    let unit = text.trim_start_matches(|letter: char| letter.is_ascii_digit() || letter == '.');
    let has_number = text[..text.len() - unit.len()].parse::<f64>().is_ok();
    match unit.trim() {
        "" if has_number => DurationError::NoUnit(text.to_owned()),
        unit if has_number && SpanParser::new().parse_unsigned_duration(format!("1{unit}")).is_err() => {
            DurationError::UnknownUnit(unit.to_owned())
        }
        _ => DurationError::NoNumber(text.to_owned()),
    }
}

/// Writes a duration as a whole number of seconds or of a smaller unit, which [`parse`] reads back exactly.
#[must_use]
pub fn format(duration: Duration) -> String {
    let total = duration.as_nanos();
    for (unit, name) in [(1_000_000_000, "s"), (1_000_000, "ms"), (1_000, "us")] {
        if total.is_multiple_of(unit) {
            return format!("{}{name}", total / unit);
        }
    }
    format!("{total}ns")
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn reads_each_unit() {
        for (text, ms) in [
            ("3s", 3000),
            ("0.8s", 800),
            ("500ms", 500),
            ("2m", 120_000),
            ("1h", 3_600_000),
            (".5s", 500),
            ("5.s", 5000),
            ("0.250000000000s", 250),
        ] {
            assert_eq!(parse(text), Ok(Duration::from_millis(ms)), "{text}");
        }
    }

    #[test]
    fn reads_small_units_and_other_spellings() {
        for (text, ns) in [("7ns", 7), ("1.5us", 1500), ("2µs", 2000), (" 3 ms ", 3_000_000), ("0s", 0)] {
            assert_eq!(parse(text), Ok(Duration::from_nanos(ns)), "{text}");
        }
        assert_eq!(parse("1.5min"), Ok(Duration::from_secs(90)));
    }

    #[test]
    fn says_how_to_fix() {
        assert!(parse("3").unwrap_err().to_string().contains("`3s`"));
        assert!(parse("3 days").unwrap_err().to_string().contains("no unit of time"));
        for bad in ["", "s", ".", ".s", "1.2.3s", "-1s", "soon"] {
            assert_eq!(parse(bad), Err(DurationError::NoNumber(bad.to_owned())));
        }
        for bad in ["99999999999999999999999999999999999999999s", "1e9s"] {
            assert!(parse(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn limit_is_inclusive() {
        assert!(parse("8784h").is_ok());
        assert!(parse("8784.000001h").is_err());
    }

    proptest! {
        #[test]
        fn any_text_is_survived(text in ".*") { let _ = parse(&text); }

        #[test]
        fn written_is_read_back(nanoseconds in 0u64..31_622_400_000_000_000) {
            let duration = Duration::from_nanos(nanoseconds);
            prop_assert_eq!(parse(&format(duration)), Ok(duration));
        }
    }
}
