//! Logs that real Pacemaker wrote in the scenarios of `suites/drill/examples/pacemaker/causes.rs`.
//!
//! `tests/logs` has excerpts of them. `cargo xtask campaign logs` makes whole ones, and names their folder in `FENCELAB_LOGS`.

use std::path::{Path, PathBuf};

use fencelab_check::{CauseKind, CheckInput, CheckReport, CheckVerdict, check, known_agent};
use proptest::prelude::*;

use super::{explain, outline};

/// Each scenario, and the outlines of its fencings.
const PLANTED: &[(&str, &str)] = &[
    ("attribute", "n3 terminate-attribute succeeded"),
    ("cable", "n3 token-lost succeeded"),
    ("command", "n3 manual-request succeeded"),
    ("confirmed", "n3 token-lost confirmed not-in-host-list"),
    ("healthy", ""),
    ("host-list", "n3 token-lost failed not-in-host-list"),
    ("killed", "n3 pacemaker-lost succeeded"),
    ("no-agent", "n3 manual-request failed agent-missing"),
    ("no-devices", "setup ? failed no-device-defined"),
    ("no-login", "n3 manual-request failed bad-option"),
    (
        "no-quorum",
        "n1 token-lost blocked no-quorum; n2 token-lost blocked no-quorum; n3 token-lost blocked no-quorum",
    ),
    ("no-tool", "n3 manual-request failed tool-missing"),
    ("on-fail", "n3 resource-failed succeeded"),
    ("outlet-names", "n3 token-lost failed not-in-device-list"),
    ("password", "n3 manual-request failed no-session"),
    ("paused", "n3 corosync-stalled succeeded"),
    ("plug", "n3 token-lost failed object-unknown"),
    ("race", "n1 token-lost unknown fence-race; n2 token-lost unknown fence-race"),
    ("remote", "n3 remote-lost succeeded"),
    ("second-level", "n3 token-lost succeeded tool-missing"),
    ("short-timeout", "n3 manual-request failed agent-timeout"),
    ("silent", "n3 manual-request failed no-answer"),
    ("stop", "n3 stop-failed succeeded"),
    ("stuck", "n3 manual-request failed power-unchanged"),
    ("ticket", "n3 ticket-lost succeeded"),
    ("unfencing", "n1 unfencing succeeded; n2 unfencing succeeded; n3 unfencing succeeded"),
    ("unseen", "n3 node-unseen succeeded"),
    ("wrong-outlet", "n3 manual-request succeeded target-survived"),
];

/// The causes that say less than another one, for logs that lack its lines.
const LESS_PRECISE: &[(&str, &str)] = &[
    ("corosync-stalled", "corosync-paused token-lost node-left no-quorum"),
    // The node that is cut off has no quorum, and says so in its own log.
    ("token-lost", "node-left no-quorum"),
    ("stop-failed", "resource-failed"),
    ("not-in-host-list", "no-device"),
    ("not-in-device-list", "no-device not-in-host-list"),
    ("agent-timeout", "request-timeout"),
    ("no-session", "status-unreadable"),
    ("object-unknown", "one-of-several"),
];

fn entries(folder: &Path) -> Vec<PathBuf> {
    let mut paths: Vec<_> = folder.read_dir().unwrap().map(|entry| entry.unwrap().path()).collect();
    assert!(!paths.is_empty(), "{} is empty", folder.display());
    paths.sort();
    paths
}

fn excerpts() -> Vec<PathBuf> {
    entries(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/logs"))
}

/// The journal has no lines of the level "info", which say why a device is not eligible. It also hides the errors of
/// snmpget, because they end with a carriage return.
fn expected_in(is_journal: bool, expected: &str) -> String {
    if is_journal {
        expected
            .replace("not-in-host-list", "no-device")
            .replace("not-in-device-list", "no-device")
            .replace("object-unknown", "one-of-several")
    } else {
        expected.to_owned()
    }
}

/// Returns the outlines of the fencings. A device that also fails its monitor must show the same cause there.
fn planted_outlines(report: &CheckReport) -> String {
    let (fencings, devices): (Vec<_>, Vec<_>) =
        report.fencings.iter().partition(|fencing| fencing.device.is_none());
    let is_planted =
        |kind| fencings.iter().flat_map(|fencing| &fencing.causes).any(|cause| cause.kind == kind);
    let others =
        devices.into_iter().filter(|device| !device.causes.iter().all(|cause| is_planted(cause.kind)));
    let mut outlines: Vec<_> = fencings.iter().copied().chain(others).map(outline).collect();
    outlines.sort();
    outlines.join("; ")
}

#[test]
fn each_planted_cause_is_named() {
    let mut wrong = Vec::new();
    for release in excerpts() {
        for (scenario, expected) in PLANTED {
            let text = std::fs::read_to_string(release.join(format!("{scenario}.log"))).unwrap();
            let report = explain(&[("paste", &text)], None);
            if planted_outlines(&report) != expected_in(release.ends_with("2.1-journal"), expected) {
                wrong.push(format!("{} {scenario}: {}", release.display(), planted_outlines(&report)));
            }
            let has_error = report.findings.iter().any(|finding| finding.kind.name() == "fencing-failed");
            assert_eq!(
                has_error,
                expected.starts_with("n3") && expected.contains(" failed"),
                "{scenario}: {report}"
            );
            assert!(!expected.is_empty() || report.verdict == CheckVerdict::Unknown, "{report}");
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_paste_of_commands_and_a_log_gives_the_cause_with_its_fix() {
    let log = include_str!("../../logs/2.1-journal/no-login.log");
    let paste = format!(
        "[root@n1 ~]# pcs stonith create apc fence_apc ip=192.0.2.100 pcmk_host_map=n3:3\n[root@n1 ~]# journalctl\n{log}"
    );
    let input = CheckInput::read(paste.as_bytes()).unwrap();
    let report =
        check(input, &known_agent, &jiff::Timestamp::UNIX_EPOCH.to_zoned_datetime(jiff::tz::TimeZone::UTC))
            .unwrap();
    let cause = &report.fencings[0].causes[0];
    assert_eq!(cause.kind, CauseKind::BadOption, "{report}");
    assert!(cause.findings[0].fix.pcs[0].starts_with("pcs stonith update apc username="), "{report}");
}

#[test]
#[ignore = "needs whole logs of Pacemaker: cargo xtask campaign logs"]
fn whole_logs_give_the_same_in_each_form() {
    let folder = std::env::var_os("FENCELAB_LOGS").expect("FENCELAB_LOGS names the folder of the logs");
    let forms: [&[&str]; 5] = [
        &["pacemaker.log", "corosync.log"],
        &["short.log"],
        &["short-iso.log"],
        &["short-precise.log"],
        &[".log", ".txt"],
    ];
    let mut wrong = Vec::new();
    for release in entries(Path::new(&folder)) {
        for ((scenario, expected), endings) in
            PLANTED.iter().flat_map(|planted| forms.map(|form| (planted, form)))
        {
            let paths = entries(&release.join(scenario)).into_iter().map(|path| path.display().to_string());
            let paths = paths.filter(|path| endings.iter().any(|ending| path.ends_with(ending)));
            let files: Vec<_> = paths.map(|path| (std::fs::read_to_string(&path).unwrap(), path)).collect();
            let report =
                explain(&files.iter().map(|(text, path)| (&**path, &**text)).collect::<Vec<_>>(), None);
            if planted_outlines(&report) != expected_in(endings.len() == 1, expected) {
                wrong.push(format!(
                    "{} {scenario} {endings:?}: {}",
                    release.display(),
                    planted_outlines(&report)
                ));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 600,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    /// People post a part of a log, filter it with grep, and lose the ends or the starts of its lines.
    #[test]
    fn no_part_of_a_log_gives_a_false_cause(
        release in prop::sample::select(excerpts()),
        (scenario, expected) in prop::sample::select(PLANTED),
        kept in prop::collection::vec(prop::bool::weighted(0.7), 61),
        width in 80..400_usize,
        has_starts: bool,
    ) {
        let text = std::fs::read_to_string(release.join(format!("{scenario}.log"))).unwrap();
        let lines = text.lines().zip(kept.iter().cycle()).filter(|(_, is_kept)| **is_kept).map(|(line, _)| {
            let line = &line[..line.floor_char_boundary(width)];
            if has_starts { line } else { line.split_once("] ").or(line.split_once("]: ")).map_or(line, |(_, rest)| rest) }
        });
        let report = explain(&[("paste", &lines.chain(["-- No entries --"]).collect::<Vec<_>>().join("\n"))], None);
        let causes = report.fencings.iter().flat_map(|fencing| fencing.trigger.iter().chain(&fencing.causes));
        for name in causes.map(|cause| cause.kind).filter(|kind| *kind != CauseKind::OtherReason).map(CauseKind::name) {
            let is_true = |planted: &str| {
                planted == name || LESS_PRECISE.iter().any(|(precise, others)| *precise == planted && others.split(' ').any(|it| it == name))
            };
            prop_assert!(expected.split([' ', ';']).any(is_true), "{scenario}: {name}\n{report}");
        }
    }
}
