//! Plays each command of `docs/findings` as a test of its own, in virtual time.

use std::path::Path;

use fencelab_suites::{Finding, Property};
use serde_json::{Value, json};

use super::pages::commands_in;
use super::{
    TOO_BUSY, check_all, expect_verdict, find, is_newest, run_line, write_reproducer, write_reproducer_from,
};
use crate::process::all_output;

/// Defines a test for each command in `FOLDER`. With `+ reproducer`, the test also runs the reproducers.
macro_rules! findings {
    (#[$condition:meta] $($page:ident { $($name:ident $(+ $reproducer:ident)?)+ })+) => {
        $(mod $page {
            use crate::findings::documented;

            $(#[test]
            #[$condition]
            fn $name() {
                let name = concat!(stringify!($page), "::", stringify!($name));
                documented::check(super::FOLDER, name, &[$(documented::$reproducer)?]);
            })+
        })+

        #[test]
        fn each_finding_has_a_test() {
            super::assert_complete(FOLDER, &[$($(concat!(stringify!($page), "::", stringify!($name))),+),+]);
        }
    };
}

mod debian;
mod newest;

fn assert_complete(pages: &str, tests: &[&str]) {
    let documented = commands_in(pages);
    assert_eq!(tests.iter().find(|name| !documented.contains_key(**name)), None, "no page has its command");

    let missing: Vec<_> = documented.keys().filter(|name| !tests.contains(&name.as_str())).collect();
    assert!(missing.is_empty(), "add these to the list of tests for {pages}: {missing:#?}");
}

/// Runs a command, which must find a failure of its agent. Returns the ids of the findings in `report.json`.
fn find_in_virtual_time(pages: &str, name: &str, folder: &Path) -> Vec<String> {
    // An expected finding is not confirmed, so nothing runs in real time.
    let checks = Property::ALL.map(Property::name).into_iter().chain(["credentials"]);
    std::fs::write(folder.join("all.toml"), checks.map(expect_any_finding).collect::<String>()).unwrap();

    let command = &commands_in(pages)[name];
    let output = run_line(&format!("{command} --expected all.toml --json report.json"), folder);
    let text = format!("{command}\n{}", all_output(&output));
    let report = std::fs::read(folder.join("report.json")).expect(&text);
    let report: Value = serde_json::from_slice(&report).unwrap();

    // The code is 8 if the bug keeps the agent from contacting the device.
    assert!(matches!(output.status.code(), Some(0 | 8)), "{text}");
    assert_eq!(report["coverage"][0]["clock"]["real-time"], json!({}), "{text}");

    let findings: Vec<Finding> = serde_json::from_value(report["findings"].clone()).unwrap();
    assert!(findings.iter().any(|finding| finding.class.is_failure()), "{text}");
    findings.into_iter().map(|finding| finding.id).collect()
}

fn expect_any_finding(check: &str) -> String {
    format!(
        "[[finding]]\nagent = '*'\ndevice = '*'\nfault = '*'\nproperty = '{check}'\n\
         seldom = true\nreason = 'documented'\n"
    )
}

/// Finds the findings of a command, and gives the folder and the id of each to the further checks.
fn check(pages: &str, name: &str, further_checks: &[fn(&Path, &str)]) {
    let folder = tempfile::tempdir().unwrap();
    for id in find_in_virtual_time(pages, name, folder.path()) {
        for further_check in further_checks {
            further_check(folder.path(), &id);
        }
    }
}

/// Checks that the reproducer shows the bug, unless it has measured that load has spoilt its run.
fn reproducer(folder: &Path, id: &str) {
    write_reproducer_from("report.json", folder, id, &["--no-check"]).unwrap();
    if let Err(error) = expect_verdict(folder, &[], 1, "BUG: ") {
        assert!(error.contains(TOO_BUSY), "{error}");
    }
}

#[test]
#[ignore = "needs an idle machine: cargo xtask campaign clocks"]
fn every_command_and_every_reproducer_shows_its_finding_in_real_time() {
    // Agents mostly wait, except while they load an SDK.
    let (pages, jobs) = if is_newest() { (newest::FOLDER, 2) } else { (debian::FOLDER, 6) };

    check_all(commands_in(pages).into_values().collect(), jobs, |line, folder| {
        let ids = find(&format!("{line} --json report.json"), folder)?;
        if ids.is_empty() {
            return Err(String::from("no finding was saved"));
        }
        if std::fs::read_to_string(folder.join("report.json")).unwrap().contains("\"spoilt-confirmation\"") {
            return Err(String::from("the machine was too busy to confirm it"));
        }

        ids.iter().try_for_each(|id| match write_reproducer(folder, id, &["--no-check"]) {
            // This agent has no other action that could show the healthy device.
            Err(error) if !(line.contains("vmware/vmrun") && error.trim().starts_with("warning: ")) => {
                Err(error)
            }
            _ => expect_verdict(folder, &[], 1, "BUG: "),
        })
    });
}
