//! Writes causes and unreached lines as SARIF 2.1.0, which editors and services for code scanning show beside the source.

use std::collections::BTreeSet;

use fencelab_suites::{Finding, Property, Report, SourcePlace};
use serde_json::{Value, json};

use super::place::{basis_name, shown_path};
use super::remarks::{self, SourceRemark, UNREACHED_RULE};
use crate::outcome::RunOutcome;
use crate::terminal::harmless_lines;

const SCHEMA: &str =
    "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json";

/// Returns the text of the file: one result for each cause, and one for each unreached line.
pub(crate) fn render(outcome: &RunOutcome) -> String {
    let report = &outcome.report;
    let causes = outcome.causes().filter_map(|(_, findings)| cause_result(report, &findings));
    let unreached = report.unreached.iter().map(|line| result(&remarks::for_unreached(report, line)));
    let results: Vec<Value> = causes.chain(unreached).collect();
    let rules: BTreeSet<&str> = results.iter().filter_map(|result| result["ruleId"].as_str()).collect();
    let gaps = report.troubles.iter().chain(&report.not_observed);
    let gaps: Vec<Value> = gaps.map(|gap| json!({"level": "error", "message": message(gap)})).collect();
    let log = json!({
        "$schema": SCHEMA,
        "version": "2.1.0",
        "runs": [{
            "tool": {"driver": {
                "name": "fencelab",
                "version": env!("CARGO_PKG_VERSION"),
                "rules": rules.into_iter().map(rule).collect::<Vec<_>>(),
            }},
            "invocations": [{
                "commandLine": outcome.command,
                "executionSuccessful": gaps.is_empty(),
                "toolExecutionNotifications": gaps,
            }],
            "results": results,
        }],
    });
    format!("{log:#}\n")
}

fn rule(id: &str) -> Value {
    let description = match id.parse::<Property>() {
        Ok(property) => property.description(),
        Err(_) if id == UNREACHED_RULE => "each changed line and branch runs in a case of the comparison",
        Err(_) => id,
    };
    json!({"id": id, "shortDescription": {"text": description}})
}

fn result(remark: &SourceRemark<'_>) -> Value {
    let mut result =
        json!({"ruleId": remark.rule, "level": remark.level.name(), "message": message(&remark.message)});
    if let Some(path) = remark.path {
        let mut location = json!({"artifactLocation": {"uri": uri(&shown_path(path))}});
        if let Some(line) = remark.line {
            location["region"] = json!({"startLine": line});
        }
        result["locations"] = json!([{"physicalLocation": location}]);
    }
    result
}

fn cause_result(report: &Report, findings: &[&Finding]) -> Option<Value> {
    let first = findings.first()?;
    let mut result = result(&remarks::for_findings(report, findings)?);
    if let Some(place) = &first.place {
        let location = result.pointer_mut("/locations/0")?;
        if let Some(function) = &place.function {
            location["logicalLocations"] = json!([{"name": function, "kind": "function"}]);
        }
        if let Some(region) = context_region(place) {
            location["physicalLocation"]["contextRegion"] = region;
        }
    }
    if first.class.is_failure()
        && let Some(reason) = &first.expected
    {
        result["suppressions"] = json!([{"kind": "external", "justification": reason}]);
    }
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
    use fencelab_suites::{BreachClass, ReachGap};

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
            agent: "builtin:fence_x".to_owned(),
            expected: Some("it is known".to_owned()),
            ..sample::finding(4)
        };
        let mut outcome = sample::outcome("no-false-off", vec![known, lie, twin]);
        outcome.report.unreached = vec![sample::unreached(0, ReachGap::RemovedUnseen)];

        let log: Value = serde_json::from_str(&render(&outcome)).unwrap();
        let [lie, known, unreached] = &log["runs"][0]["results"].as_array().unwrap()[..] else {
            panic!("{log}")
        };
        assert_eq!([&lie["level"], &known["level"], &unreached["level"]], ["error", "note", "warning"]);
        let location = &lie["locations"][0]["physicalLocation"];
        assert_eq!(location["artifactLocation"]["uri"], "my%20agents/fence_mine");
        assert_eq!([&location["region"]["startLine"], &location["contextRegion"]["startLine"]], [4, 3]);
        assert_eq!(lie["properties"]["findings"], json!(["0badcafe", "1badcafe"]));
        assert!(
            lie["message"]["text"].as_str().unwrap().contains("[a] (b)") && lie["suppressions"].is_null()
        );
        assert!(known["locations"].is_null() && known["suppressions"][0]["justification"] == "it is known");
        assert_eq!(
            unreached["locations"][0]["physicalLocation"],
            json!({"artifactLocation": {"uri": "file:///opt/fence_mine"}, "region": {"startLine": 1}})
        );
        assert_eq!(log["runs"][0]["tool"]["driver"]["rules"][1]["id"], UNREACHED_RULE);
    }
}
