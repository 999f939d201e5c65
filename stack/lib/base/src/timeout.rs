//! Reads the durations in Pacemaker's options, and in the metadata of agents.

use std::time::Duration;

/// Parses a duration into whole seconds, rounded up.
#[must_use]
pub fn parse_seconds(text: &str) -> Option<u32> {
    parse(text).map(|duration| duration.as_secs_f64().ceil() as u32)
}

/// Parses a duration such as `20`, `1500ms` or `PT2M`. A number without a unit is seconds.
#[must_use]
pub fn parse(text: &str) -> Option<Duration> {
    let text = text.trim().to_lowercase();
    let mut rest = text.strip_prefix("pt").unwrap_or(&text);
    let mut sum = None;
    while !rest.is_empty() {
        let (number, after) = rest.split_at(rest.find(char::is_alphabetic).unwrap_or(rest.len()));
        let (unit, after) = after.split_at(after.find(char::is_numeric).unwrap_or(after.len()));
        let factor = match unit.trim() {
            "us" | "usec" => 0.000_001,
            "ms" | "msec" => 0.001,
            "" | "s" | "sec" | "secs" | "second" | "seconds" => 1.0,
            "m" | "min" | "mins" | "minute" | "minutes" => 60.0,
            "h" | "hr" | "hour" | "hours" => 3600.0,
            _ => return None,
        };
        let number = number.trim().parse::<f64>().ok().filter(|number| number.is_sign_positive())?;
        sum = Some(sum.unwrap_or(0.0) + number * factor);
        rest = after;
    }
    // Pacemaker keeps milliseconds in 32 bits.
    sum.filter(|sum| *sum <= f64::from(u32::MAX / 1000)).map(Duration::from_secs_f64)
}

#[cfg(test)]
mod tests {
    #[test]
    fn times_are_read_or_refused() {
        for (text, expected) in [
            ("20", Some(20)),
            ("0s", Some(0)),
            ("1500ms", Some(2)),
            ("2 min", Some(120)),
            ("PT1M30S", Some(90)),
            ("", None),
            ("-1", None),
            ("n1:5", None),
            ("5 days", None),
            ("inf", None),
            ("99999999999", None),
        ] {
            assert_eq!(super::parse_seconds(text), expected, "{text}");
        }
    }
}
