//! Measures how often `fencelab bench agent` is right about an equally fast agent, and about one that sleeps
//! a tenth longer.

use std::os::unix::fs::{PermissionsExt, symlink};
use std::process::{Command, Stdio};

use anyhow::{Context, Result};
use clap::Parser;
use fencelab_benches::peer;
use fencelab_benches::table::ResultTable;

/// Twenty comparisons of each kind, ten at a time.
#[derive(Parser)]
struct RegressionsArgs {
    /// Put the table into benches/README.md.
    #[arg(long)]
    write: bool,
}

fn main() -> Result<()> {
    let options = RegressionsArgs::parse();
    let folder = tempfile::tempdir()?;
    let program = peer::program("fencelab")?;
    let agent = folder.path().join("fence_ipmilan");
    symlink(peer::program("fence-agents")?, &agent)?;
    for (name, seconds) in [("same", 0.5), ("slower", 0.55)] {
        std::fs::write(
            folder.path().join(name),
            format!("#!/bin/sh\nsleep {seconds}\nexec {} \"$@\"\n", agent.display()),
        )?;
        std::fs::set_permissions(folder.path().join(name), PermissionsExt::from_mode(0o755))?;
    }
    let start = |name: &str| {
        let line =
            format!("bench agent ./{name} --against ./same --device generic/bmc --action status --rounds 15");
        Command::new(&program)
            .args(line.split(' '))
            .current_dir(&folder)
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
    };
    let mut table = ResultTable::new("regressions", ["agent", "the interval contains 1", "exit 1", "target"]);
    for name in ["same", "slower"] {
        // Each agent is compared with `same` twenty times, ten at once. The right result for `same` is an interval
        // of the ratio that contains 1, and for `slower` it is the exit code 1.
        let mut equal = 0;
        let mut failed = 0;
        for _ in 0..2 {
            for child in [name; 10].map(start) {
                let output = child?.wait_with_output()?;
                let stdout = String::from_utf8(output.stdout)?;
                let interval =
                    stdout.split_whitespace().find_map(parse_interval).context("no interval was printed")?;
                equal += u32::from(interval.contains(&1.0));
                failed += u32::from(output.status.code() == Some(1));
            }
        }
        let target = table.target("right in 19 of 20", (if name == "same" { equal } else { failed }) >= 19);
        table.row([name.to_owned(), format!("{equal} of 20"), format!("{failed} of 20"), target]);
    }
    table.finish(options.write)
}

/// Parses a word such as `0.98-1.02`.
fn parse_interval(word: &str) -> Option<std::ops::RangeInclusive<f64>> {
    let (low, high) = word.split_once('-')?;
    Some(low.parse().ok()?..=high.parse().ok()?)
}
