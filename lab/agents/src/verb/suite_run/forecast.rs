//! Announces a run: what it tests, and what will end it.

use fencelab_common::wording::{counted, counted_cases, format_duration};
use fencelab_suites::{Plan, RunForecast, Suite};

/// Returns the first line of a run, or `None` if there is nothing to test.
pub(super) fn describe(plan: &Plan, forecast: &RunForecast) -> Option<String> {
    if forecast.agents == 0 {
        return None;
    }
    if plan.subjects.iter().any(|subject| subject.command.is_some()) {
        let search = describe_search(plan, forecast);
        return Some(format!(
            "Testing the command; the search {search}. Ctrl-C ends the run and reports what was found."
        ));
    }
    let suites = Suite::ALL.into_iter().filter(|suite| plan.suites.contains(suite));
    let suites = Vec::from_iter(suites.map(Suite::name));
    let search = plan.suites.contains(&Suite::Properties).then(|| describe_search(plan, forecast));
    let note = if forecast.lacks_metadata {
        "\nAn agent prints no metadata, so only its recorded actions are tested."
    } else {
        ""
    };
    Some(format!(
        "Testing {} on {} ({}: {}){}. Ctrl-C ends the run and reports what was found.{note}",
        counted(forecast.agents, "agent"),
        counted(forecast.devices, "device"),
        if suites.len() == 1 { "suite" } else { "suites" },
        suites.join(", "),
        search.map(|search| format!("; the search {search}")).unwrap_or_default(),
    ))
}

fn describe_search(plan: &Plan, forecast: &RunForecast) -> String {
    let set = if plan.is_narrowed() {
        "runs the cases that the options select"
    } else {
        "runs the complete set of cases"
    };
    let budget = plan.budget.filter(|budget| !budget.is_zero());
    match (forecast.cases.map(counted_cases), forecast.takes.map(format_duration)) {
        (Some(cases), Some(time)) => format!("ends after {cases} or {time}, whichever comes first"),
        (Some(cases), None) => format!("runs {cases}"),
        (None, Some(time)) if forecast.external > 0 => {
            format!("ends after {time}, plus the time to confirm its findings")
        }
        (None, Some(time)) => format!("ends after {time}"),
        (None, None) => match (forecast.further.map(format_duration), budget.map(format_duration)) {
            (Some(time), _) => format!("{set}, and then goes on for {time}"),
            (None, Some(time)) => format!("{set}, and takes at least {time}"),
            (None, None) if plan.follows_change() => "runs the cases that may reach the change".to_owned(),
            (None, None) => set.to_owned(),
        },
    }
}
