//! The figures for a terminal.

use comfy_table::CellAlignment;

use super::figures::{FIGURES, Figure, Kind, ROUNDS_MIN, Row, SAID, Series, Sheet};
use crate::terminal::{self, harmless};

/// Pacemaker's default of `stonith-timeout`, in seconds.
const PACEMAKER: f64 = 60.0;

pub(super) fn render(sheet: &Sheet, compares: bool) -> String {
    let titles = ["device", "agent"].into_iter().chain(FIGURES.map(|figure| figure.name));
    let mut table = terminal::table(titles, terminal::width());
    let mut add = |device: &str, agent: &str, cell: &dyn Fn(&Figure) -> Option<String>| {
        table.add_row(
            [harmless(device), harmless(agent)]
                .into_iter()
                .chain(FIGURES.iter().map(|figure| cell(figure).unwrap_or_default())),
        );
    };
    for row in &sheet.rows {
        add(&row.device, row.series.name(), &|figure| Some(value(&row.series, figure)));
        if let Some(old) = &row.against {
            add("", &format!("against {}", old.name()), &|figure| Some(value(old, figure)));
        }
        if row.ratio(&SAID).is_some() {
            add("", "ratio and its interval", &|figure| {
                row.ratio(figure).map(|it| format!("{:.3}\n{:.3}-{:.3}", it.ratio, it.low, it.high))
            });
        }
    }
    table.column_iter_mut().skip(2).for_each(|column| column.set_cell_alignment(CellAlignment::Right));
    let mut text = format!(
        "{table}\nThe figures are medians for {}. Times are seconds from the start of the agent.\n",
        sheet.action
    );
    for row in &sheet.rows {
        for (label, note) in notes(row, compares) {
            text += &(harmless(&format!("{label}: {} on {}: {note}", row.series.name(), row.device)) + "\n");
        }
    }
    text
}

fn value(series: &Series, figure: &Figure) -> String {
    series.median(figure).map_or("-".to_owned(), |value| {
        if figure.kind == Kind::Count { value.to_string() } else { format!("{value:.2}") }
    })
}

fn notes(row: &Row, compares: bool) -> Vec<(&'static str, String)> {
    let mut notes: Vec<_> = row.regressions().into_iter().map(|what| ("worse", what)).collect();
    if notes.is_empty() {
        notes.extend(row.series.failure.clone().map(|why| ("not measured", why)));
    }
    if let Some(said) =
        row.series.laps.iter().map(|lap| lap.said).reduce(f64::max).filter(|said| *said > PACEMAKER)
    {
        notes.push((
            "warning",
            format!("it takes {said:.1} s, and Pacemaker gives up after {PACEMAKER} s by default"),
        ));
    }
    if row.series.laps.iter().any(|lap| lap.truly_off > Some(lap.said)) {
        notes.push(("warning", "it reports success before the plug is off".to_owned()));
    }
    let why = match &row.against {
        _ if !compares || !row.series.is_whole() => None,
        None => Some("there is nothing to compare it with".to_owned()),
        Some(Series { agent, failure: Some(why), .. }) => Some(format!("{agent}: {why}")),
        Some(_) => row.ratio(&SAID).is_none().then(|| format!("times need at least {ROUNDS_MIN} rounds")),
    };
    notes.extend(why.map(|why| ("not compared", why)));
    notes
}

#[cfg(test)]
mod tests {
    use fencelab_suites::stopwatch::Lap;

    use super::*;

    #[test]
    fn a_run_beyond_the_limit_of_pacemaker_gets_a_warning() {
        let notes = |said| {
            let series = Series {
                laps: vec![Lap { said, truly_off: Some(32.4), ..Lap::default() }],
                ..Series::default()
            };
            notes(&Row { device: String::new(), series, against: None }, false)
        };
        assert_eq!(notes(74.7)[0].1, "it takes 74.7 s, and Pacemaker gives up after 60 s by default");
        assert_eq!(notes(59.0), []);
        assert_eq!(notes(30.0)[0].1, "it reports success before the plug is off");
    }
}
