//! Runs corosync's own benchmark, `test/cpgbench.c` of its source, on the first node of a ring.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use fencelab_base::process::{ProcessGroup, explain_timeout, output_stream};

use super::detection::{ENDLESS_SECONDS, await_rings};
use super::rings::{self, RingRun};
use super::{BenchPlan, report::RunFigures};
use crate::load::OfferedLoad;
use crate::node_group::{LinkRequest, NodeGroup};
use crate::transport::{Error, TransportKind, WaitMode};

/// How long corosync may keep answering "try again".
const RETRY_LIMIT: Duration = Duration::from_secs(10);
/// The end of cpgbench's message for CS_ERR_TRY_AGAIN (corosync/corotypes.h).
const TRY_AGAIN: &str = " failed with result 6";

/// Runs cpgbench while the nodes' own load is idle, and records one run for each size that it reports.
///
/// # Errors
/// It cannot be started, or reports nothing.
pub(super) fn measure(
    plan: &BenchPlan,
    group: &mut NodeGroup,
    kind: TransportKind,
    program: &Path,
) -> Result<Vec<(usize, RunFigures)>, Error> {
    // Idle nodes that poll would take the processors from it.
    group.link(&LinkRequest::new(kind, WaitMode::Events, plan.settings.packet))?;
    let token = Duration::from_secs_f64(plan.settings.token_ms / 1e3);
    let ring = RingRun { token, seconds: ENDLESS_SECONDS, bytes: 0, offer: &OfferedLoad::Nothing };
    let nodes = group.count();
    (0..nodes).try_for_each(|node| rings::start(group, &plan.settings, &ring, node))?;
    let members: BTreeSet<usize> = (0..nodes).collect();
    await_rings(group, &members, &members)?;
    let deadline = Instant::now() + RETRY_LIMIT;
    let output = loop {
        let output = run(group, program, &plan.settings.sizes)?;
        // It does not try again by itself when corosync asks it to.
        let must_retry = output.runs.is_empty() && output.last_line.ends_with(TRY_AGAIN);
        if !must_retry || Instant::now() >= deadline {
            break output;
        }
    };
    rings::stop(group)?;
    let CpgbenchOutput { runs, last_line } = output;
    if runs.is_empty() {
        return Err(Error::Unfit(format!(
            "{} printed no cpgbench results; its last line was `{last_line}`",
            program.display()
        )));
    }
    Ok(runs)
}

/// The output of cpgbench.
struct CpgbenchOutput {
    /// Each message size in bytes, with its figures.
    runs: Vec<(usize, RunFigures)>,
    last_line: String,
}

/// Runs cpgbench until it has reported each wanted size, or has ended.
fn run(group: &NodeGroup, program: &Path, wanted: &[usize]) -> Result<CpgbenchOutput, Error> {
    let program_name = || program.display().to_string();
    let words = [Path::new("stdbuf"), Path::new("-oL"), program].map(Into::into);
    let Some(mut command) = group.command_on(0, &words) else {
        return Err(Error::Unfit(format!(
            "{} can run only if the nodes are on this machine",
            program_name()
        )));
    };
    let (output, stdout) = output_stream().map_err(Error::system(program_name()))?;
    command.stdin(Stdio::null()).stdout(stdout).stderr(Stdio::null());
    // It is killed on return, together with the process that has entered the namespaces for it.
    let _processes = ProcessGroup::spawn(command).map_err(Error::system(program_name()))?;
    let mut missing_sizes: BTreeSet<usize> =
        wanted.iter().copied().filter(|bytes| is_measured_size(*bytes)).collect();
    let mut runs = Vec::new();
    let mut last_line = String::new();
    for line in BufReader::new(output).lines() {
        let line = line.map_err(explain_timeout).map_err(Error::system(program_name()))?;
        if let Some((bytes, run)) = parse_line(&line) {
            missing_sizes.remove(&bytes);
            runs.push((bytes, run));
        }
        last_line = line;
        // The larger sizes take ten seconds each.
        if missing_sizes.is_empty() && !runs.is_empty() {
            break;
        }
    }
    Ok(CpgbenchOutput { runs, last_line })
}

/// Returns whether cpgbench measures this size. It starts at 64 bytes and multiplies by five, up to a
/// megabyte.
fn is_measured_size(bytes: usize) -> bool {
    std::iter::successors(Some(64), |size| Some(size * 5)).take(7).any(|size| size == bytes)
}

/// Parses a line such as `12 messages received    64 bytes per write  10.000 Seconds runtime     1.200 TP/s
/// 0.000 MB/s.`
fn parse_line(line: &str) -> Option<(usize, RunFigures)> {
    let words: Vec<&str> = line.split_whitespace().collect();
    let number_before = |unit: &[&str]| -> Option<f64> {
        let index = words.windows(unit.len()).position(|words| words == unit)?;
        words
            .get(index.checked_sub(1)?)?
            .parse()
            .ok()
            .filter(|value: &f64| value.is_finite() && *value >= 0.0)
    };
    let bytes = number_before(&["bytes", "per", "write"])?;
    let mut run = RunFigures::default();
    run.put("received", number_before(&["messages", "received"])?);
    run.put("bytes_per_write", bytes);
    run.put("runtime_s", number_before(&["Seconds", "runtime"])?);
    run.put("messages_per_s", number_before(&["TP/s"])?);
    run.put("megabytes_per_s", number_before(&["MB/s."])?);
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a size that it was given")]
    Some((bytes as usize, run))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{is_measured_size, parse_line};

    #[test]
    fn a_line_of_cpgbench_is_read() {
        let line = "103021 messages received    64 bytes per write  10.001 Seconds runtime 10301.143 TP/s   0.659 MB/s.";
        let (bytes, run) = parse_line(line).unwrap();
        assert_eq!(bytes, 64);
        let all: Vec<(&str, f64)> = run.figures.iter().map(|(name, value)| (name.as_str(), *value)).collect();
        let expected = [
            ("bytes_per_write", 64.0),
            ("megabytes_per_s", 0.659),
            ("messages_per_s", 10301.143),
            ("received", 103_021.0),
            ("runtime_s", 10.001),
        ];
        assert_eq!(all, expected);
    }

    #[test]
    fn its_sizes_are_known() {
        let all: Vec<usize> = (0..=2_000_000).filter(|bytes| is_measured_size(*bytes)).collect();
        assert_eq!(all, [64, 320, 1600, 8000, 40_000, 200_000, 1_000_000]);
    }

    proptest! {
        #[test]
        fn any_line_may_come(line in ".{0,80}") {
            let _ = parse_line(&line);
        }

        #[test]
        fn a_line_cut_short_is_none(end in 0_usize..96) {
            let line = "103021 messages received    64 bytes per write  10.001 Seconds runtime 10301.143 TP/s   0.659 MB/s.";
            prop_assert!(parse_line(&line[..end]).is_none());
        }
    }
}
