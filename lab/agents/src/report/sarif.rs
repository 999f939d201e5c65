//! Writes causes and unreached lines as SARIF 2.1.0, which editors and services for code scanning show beside the source.
//!
//! GitHub rejects a file in which a result has no location, and opens an alert for every result, even a
//! suppressed one. So excused findings are left out, and remarks without a file are notifications.

use std::collections::BTreeSet;

use fencelab_common::terminal::harmless_lines;
use fencelab_suites::{Property, SourcePlace, SubjectKind};
use serde_json::{Value, json};

use super::place::{basis_name, shown_path};
use super::remarks::{self, SourceRemark, UNCONFIRMED_RULE, UNREACHED_RULE, UNTESTED_RULE, UNUSABLE_RULE};
use crate::outcome::RunOutcome;

const SCHEMA: &str =
    "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json";

/// GitHub keeps no more results of a run than this.
const MAX_RESULTS: usize = 5000;

/// Returns the text of the file.
pub(crate) fn render(outcome: &RunOutcome) -> String {
    let report = &outcome.report;
    let remarks = remarks::collect(outcome, &std::env::current_dir().unwrap_or_default());
    let results = Vec::from_iter(remarks.iter().filter_map(result).take(MAX_RESULTS));
    let rules: BTreeSet<&str> = results.iter().filter_map(|result| result["ruleId"].as_str()).collect();
    let notifications = Vec::from_iter(remarks.iter().filter(|it| it.path.is_none()).map(notification));

    let log = json!({
        "$schema": SCHEMA,
        "version": "2.1.0",
        "runs": [{
            "tool": {"driver": {
                "name": "fencelab",
                "version": env!("CARGO_PKG_VERSION"),
                "rules": rules.into_iter().map(|id| rule(id, report.subject_kind())).collect::<Vec<_>>(),
            }},
            "invocations": [{
                "commandLine": outcome.command,
                "executionSuccessful": report.troubles.is_empty() && report.not_observed.is_empty(),
                "toolExecutionNotifications": notifications,
            }],
            "results": results,
        }],
    });
    format!("{log:#}\n")
}

fn rule(id: &str, subject: SubjectKind) -> Value {
    let (description, help) = match id {
        UNREACHED_RULE => (
            "each changed line and branch runs in a case of the comparison",
            "The comparison says nothing about this line. Review it, or try it on hardware.",
        ),
        UNTESTED_RULE => (
            "each changed agent can be tested",
            "The summary of the run says what is missing. Add that, or try the change on hardware.",
        ),
        UNUSABLE_RULE => (
            "each agent still exists and can be started",
            "Clusters that use this agent would lose their fencing. Restore or repair it.",
        ),
        UNCONFIRMED_RULE => (
            "no case is unsafe, not even once",
            "The result may depend on timing. Run the command in the message on an idle machine.",
        ),
        _ => (
            id.parse::<Property>().map_or(id, |property| subject.requirement(property)),
            "The message says how to fix the problem, and ends with a command that repeats the case.",
        ),
    };
    json!({
        "id": id,
        "shortDescription": {"text": description},
        "fullDescription": {"text": format!("fencelab checks this on emulated devices: {description}.")},
        "help": {"text": help},
    })
}

fn notification(remark: &SourceRemark<'_>) -> Value {
    json!({"level": remark.level.name(), "message": message(&remark.message)})
}

/// Returns the result for a remark that has a file.
fn result(remark: &SourceRemark<'_>) -> Option<Value> {
    let (path, findings) = (remark.path?, &remark.findings);
    let mut location = json!({"physicalLocation": {
        "artifactLocation": {"uri": uri(&shown_path(path))},
        "region": {"startLine": remark.line, "startColumn": 1, "endLine": remark.line},
    }});
    if let Some(place) = findings.first().and_then(|first| first.place.as_ref()).filter(|it| it.path == path)
    {
        if let Some(function) = &place.function {
            location["logicalLocations"] = json!([{"name": function, "kind": "function"}]);
        }
        if let Some(region) = context_region(place) {
            location["physicalLocation"]["contextRegion"] = region;
        }
    }

    let mut result = notification(remark);
    result["ruleId"] = json!(remark.rule);
    result["locations"] = json!([location]);

    let Some(first) = findings.first() else { return Some(result) };
    result["partialFingerprints"] = json!({"findingId/v1": first.id});
    result["properties"] = json!({
        "class": first.class,
        "harm": first.harm(),
        "basis": first.basis.map(basis_name),
        "library": first.place.as_ref().is_some_and(|place| place.library),
        "findings": findings.iter().map(|finding| &finding.id).collect::<Vec<_>>(),
    });
    Some(result)
}

/// Returns the lines around a place. SARIF allows them only if they are more than the line itself.
fn context_region(place: &SourcePlace) -> Option<Value> {
    let [(start, _), .., (end, _)] = place.context.as_slice() else { return None };
    let text: String = place.context.iter().map(|(_, line)| format!("{line}\n")).collect();
    Some(json!({"startLine": start.max(&1), "endLine": end.max(&1), "snippet": {"text": text}}))
}

/// Returns a message in which no text of an agent or a device is a link. In SARIF, `[text](target)` would be one.
fn message(text: &str) -> Value {
    json!({"text": harmless_lines(text).replace("](", "] (")})
}

/// Returns a path as a URI, which is relative if the path is.
fn uri(path: &str) -> String {
    let mut uri = String::from(if path.starts_with('/') { "file://" } else { "" });
    for byte in path.bytes() {
        if byte.is_ascii_alphanumeric() || b"/-._~".contains(&byte) {
            uri.push(char::from(byte));
        } else {
            uri += &format!("%{byte:02X}");
        }
    }
    uri
}

#[cfg(test)]
mod tests {
    use fencelab_suites::{BreachClass, Finding, ReachGap};

    use super::*;
    use crate::outcome::sample;

    #[test]
    fn a_cause_is_one_result_at_its_line() {
        let path = std::env::current_dir().unwrap().join("my agents/fence_mine").display().to_string();
        let place = Some(SourcePlace { path, ..sample::place() });
        let lie = Finding { place, evidence: "[a](b)".to_owned(), ..sample::finding(4) };
        let twin = Finding { id: "1badcafe".to_owned(), ..lie.clone() };
        let known = Finding {
            class: BreachClass::Hang,
            expected: Some("it is known".to_owned()),
            ..sample::finding(4)
        };
        let mut outcome = sample::outcome("no-false-off", vec![known, lie, twin]);
        outcome.report.sources.push(sample::source());
        outcome.report.unreached = vec![sample::unreached(0, ReachGap::RemovedUnseen)];

        let log: Value = serde_json::from_str(&render(&outcome)).unwrap();
        let [lie, unreached] = &log["runs"][0]["results"].as_array().unwrap()[..] else { panic!("{log}") };
        assert_eq!([&lie["level"], &unreached["level"]], ["error", "warning"]);
        let location = &lie["locations"][0]["physicalLocation"];
        assert_eq!(location["artifactLocation"]["uri"], "my%20agents/fence_mine");
        assert_eq!([&location["region"]["startLine"], &location["contextRegion"]["startLine"]], [4, 3]);
        assert_eq!(lie["properties"]["findings"], json!(["0badcafe", "1badcafe"]));
        assert!(
            lie["message"]["text"].as_str().unwrap().contains("[a] (b)") && lie["suppressions"].is_null()
        );
        assert_eq!(
            unreached["locations"][0]["physicalLocation"],
            json!({"artifactLocation": {"uri": "file:///opt/fence_mine"}, "region": {"startLine": 1, "startColumn": 1, "endLine": 1}})
        );
        assert_eq!(log["runs"][0]["tool"]["driver"]["rules"][1]["id"], UNREACHED_RULE);
    }

    fn run_with(findings: Vec<Finding>) -> Value {
        let log: Value = serde_json::from_str(&render(&sample::outcome("no-false-off", findings))).unwrap();
        log["runs"][0].clone()
    }

    #[test]
    fn a_finding_without_a_file_is_a_notification() {
        let run = run_with(vec![Finding { agent: "builtin:fence_x".to_owned(), ..sample::finding(4) }]);

        assert_eq!(run["results"], json!([]));
        assert_eq!(run["invocations"][0]["toolExecutionNotifications"][0]["level"], "error");
    }

    #[test]
    fn a_rule_has_the_texts_that_github_requires() {
        let run = run_with(vec![sample::finding(4)]);

        for name in ["shortDescription", "fullDescription", "help"] {
            assert!(run["tool"]["driver"]["rules"][0][name]["text"].is_string(), "{name}");
        }
    }

    #[test]
    fn two_results_with_one_id_have_different_fingerprints() {
        let hardware = Finding { class: BreachClass::CheckOnHardware, ..sample::finding(4) };
        let run = run_with(vec![sample::finding(4), hardware]);

        let ids = [0, 1].map(|index| &run["results"][index]["partialFingerprints"]["findingId/v1"]);
        assert!(ids.iter().all(|id| id.is_string()) && ids[0] != ids[1], "{ids:?}");
    }
}
