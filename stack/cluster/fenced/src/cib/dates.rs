//! Evaluates the `date_expression` elements of rules.

use jiff::civil::{Date, DateTime, ISOWeekDate, Time, Weekday};
use jiff::{Span, Timestamp, ZonedDateTime};

use crate::{ConfigError, ConfigProblem, Element};

/// Returns whether a `date_expression` is true at the time `now`.
pub(super) fn holds(expression: &Element, now: &ZonedDateTime) -> Result<bool, ConfigError> {
    let missing = |what| ConfigProblem::Missing(what).in_element(expression);
    let second = |time: &ZonedDateTime| time.timestamp().as_second();
    let start = date_attribute(expression, "start", now)?;
    let end = date_attribute(expression, "end", now)?;
    match expression.attribute("operation") {
        Some("gt") => Ok(second(now) > second(&start.ok_or_else(|| missing("start"))?)),
        Some("lt") => Ok(second(now) < second(&end.ok_or_else(|| missing("end"))?)),
        Some("in_range") | None => {
            let end = match (&start, end, expression.named("duration").next()) {
                (None, None, _) => return Err(missing("start or end")),
                (Some(start), None, Some(duration)) => Some(add_duration(start, duration)?),
                (_, end, _) => end,
            };
            Ok(start.is_none_or(|start| second(&start) <= second(now))
                && end.is_none_or(|end| second(now) <= second(&end)))
        }
        Some("date_spec") => {
            matches_date_spec(expression.named("date_spec").next().ok_or_else(|| missing("date_spec"))?, now)
        }
        Some(_) => {
            Err(ConfigProblem::invalid("operation", "gt, lt, in_range or date_spec").in_element(expression))
        }
    }
}

/// Returns the date in an attribute of an expression, or `None` if the attribute is missing.
fn date_attribute(
    expression: &Element,
    name: &str,
    now: &ZonedDateTime,
) -> Result<Option<ZonedDateTime>, ConfigError> {
    let Some(text) = expression.attribute(name) else { return Ok(None) };
    match parse_date(text, now) {
        Some(date) => Ok(Some(date)),
        None => {
            Err(ConfigProblem::invalid(name, "a date such as 2030-12-31 23:59:00 +01:00")
                .in_element(expression))
        }
    }
}

/// Reads a calendar, ordinal or week date of ISO 8601, with an optional time and offset. Without an offset it is local.
fn parse_date(text: &str, now: &ZonedDateTime) -> Option<ZonedDateTime> {
    let (day, rest) = text.trim().split_once(['T', ' ']).unwrap_or((text.trim(), ""));
    let day = match day.split('-').collect::<Vec<_>>()[..] {
        [year, week, weekday] if week.starts_with('W') => {
            let weekday = Weekday::from_monday_one_offset(weekday.parse().ok()?).ok()?;
            ISOWeekDate::new(year.parse().ok()?, week[1..].parse().ok()?, weekday).ok()?.date()
        }
        [year, month, day] => Date::new(year.parse().ok()?, month.parse().ok()?, day.parse().ok()?).ok()?,
        [year, ordinal] if ordinal.len() == 3 => Date::new(year.parse().ok()?, 1, 1)
            .ok()?
            .with()
            .day_of_year(ordinal.parse().ok()?)
            .build()
            .ok()?,
        _ => return None,
    };
    let (time, offset) = rest.split_at(rest.find(['Z', '+', '-']).unwrap_or(rest.len()));
    let time = if rest.is_empty() { Time::midnight() } else { time.trim().parse().ok()? };
    let local = DateTime::from_parts(day, time);
    if offset.is_empty() {
        return local.to_zoned_datetime(now.time_zone().clone()).ok();
    }
    Some(format!("{local}{offset}").parse::<Timestamp>().ok()?.to_zoned_datetime(now.time_zone().clone()))
}

/// Returns the attributes of a `duration` or `date_spec`.
fn fields(element: &Element) -> impl Iterator<Item = (&str, &str)> {
    element.attributes.iter().filter(|(name, _)| name != "id").map(|(name, value)| (&**name, &**value))
}

/// Returns `start` plus the time that a `duration` element gives.
fn add_duration(start: &ZonedDateTime, duration: &Element) -> Result<ZonedDateTime, ConfigError> {
    let mut span = Span::new();
    for (name, value) in fields(duration) {
        let set: fn(Span, i64) -> Result<Span, jiff::Error> = match name {
            "years" => Span::try_years,
            "months" => Span::try_months,
            "weeks" => Span::try_weeks,
            "days" => Span::try_days,
            "hours" => Span::try_hours,
            "minutes" => Span::try_minutes,
            "seconds" => Span::try_seconds,
            _ => return Err(ConfigProblem::Unsupported(format!("{name:?}")).in_element(duration)),
        };
        let longer = value.parse::<u32>().ok().and_then(|count| set(span, count.into()).ok());
        span = longer.ok_or_else(|| ConfigProblem::invalid(name, "a whole number").in_element(duration))?;
    }
    start
        .checked_add(span)
        .map_err(|_| ConfigProblem::invalid("its end", "before the year 10000").in_element(duration))
}

/// Returns whether `now` is within all ranges of a `date_spec` element.
fn matches_date_spec(specification: &Element, now: &ZonedDateTime) -> Result<bool, ConfigError> {
    let week = now.date().iso_week_date();
    let mut fits_all = true;
    for (name, range) in fields(specification) {
        let actual: i16 = match name {
            "years" => now.year(),
            "months" => now.month().into(),
            "monthdays" => now.day().into(),
            "hours" => now.hour().into(),
            "minutes" => now.minute().into(),
            "seconds" => now.second().into(),
            "yeardays" => now.day_of_year(),
            "weekyears" => week.year(),
            "weeks" => week.week().into(),
            "weekdays" => week.weekday().to_monday_one_offset().into(),
            _ => return Err(ConfigProblem::Unsupported(format!("{name:?}")).in_element(specification)),
        };
        let invalid =
            || ConfigProblem::invalid(name, "a number or a range such as 1-5").in_element(specification);
        fits_all &= contains(range, actual.into()).ok_or_else(invalid)?;
    }
    Ok(fits_all)
}

/// Returns whether a number is in a range such as `3`, `1-5` or `9-`, or `None` if the range is invalid.
fn contains(range: &str, actual: i32) -> Option<bool> {
    match range.split_once('-') {
        None => Some(actual == range.parse::<i32>().ok()?),
        Some(("", last)) => Some(actual <= last.parse().ok()?),
        Some((first, "")) => Some(actual >= first.parse().ok()?),
        Some((first, last)) => Some((first.parse().ok()?..=last.parse().ok()?).contains(&actual)),
    }
}
