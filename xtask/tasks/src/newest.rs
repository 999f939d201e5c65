//! Checks the corpus with the newest fence-agents that Debian has, and with the SDKs that they need.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, ensure};
use fencelab_base::parallel;
use serde_json::Value;

use crate::campaign_size::CampaignSize;
use crate::needs::{Prerequisites, ToolDownload};
use crate::python::{GET_SDKS, SDKS};
use crate::step::{cargo_test, guarded, output, run, workspace_root};
use crate::{apt, peers, python, tools};

/// The number of agents that must get a verdict. docs/devices/README.md gives the reason for each of the others.
const JUDGED_AT_LEAST: usize = 70;

/// Agents mostly wait.
const AGENTS_AT_ONCE: usize = 4;

const AGENTS: ToolDownload = ToolDownload {
    name: "from Debian's unstable distribution: fence-agents",
    is_there: || folder().join("version").is_file(),
    fetch: || {
        apt::update()?;
        let mut script = Command::new(workspace_root().join("xtask/newest-agents.sh"));
        run("newest agents", script.arg(folder()).arg(SDKS.bin().join("python3")))
    },
};

pub(crate) fn folder() -> PathBuf {
    tools::own_root().join("newest-agents")
}

pub(crate) fn needs() -> Prerequisites {
    let programs = [peers::LAB, python::PACKAGES].concat();
    Prerequisites { programs, downloads: vec![&GET_SDKS, &AGENTS], ..Prerequisites::default() }
}

/// Runs the conformance suite for each agent on one of its devices, and counts those that pass or fail it.
pub(crate) fn conformance(program: &Path, size: CampaignSize) -> anyhow::Result<()> {
    let devices = &devices(program)?;
    let step = size.choose(1, 20);
    let agents = Vec::from_iter(distinct_agents(&folder())?.into_iter().step_by(step));
    let verdicts = parallel::map(AGENTS_AT_ONCE, agents.iter(), |names| has_verdict(program, names, devices));
    let judged = verdicts.into_iter().map(|it| it.map(usize::from)).sum::<anyhow::Result<usize>>()?;
    let version = std::fs::read_to_string(folder().join("version"))?;
    println!("{judged} of the {} agents of fence-agents {} have a verdict", agents.len(), version.trim());
    let needed = JUDGED_AT_LEAST / step;
    ensure!(judged >= needed, "fewer than {needed} agents have a verdict");
    Ok(())
}

/// Runs the conformance suite for one agent, prints the result, and returns whether it has passed or failed.
fn has_verdict(program: &Path, names: &[String], devices: &[Value]) -> anyhow::Result<bool> {
    let Some((name, device)) = names.iter().find_map(|name| Some((name, devices_for(name, devices).next()?)))
    else {
        println!("{}: no device", names.join(", "));
        return Ok(false);
    };
    let mut test = guarded(program);
    test.args(["test", device, "--suite=conformance", "--jobs=8", "--agent"]).arg(folder().join(name));
    if name == "fence_compute" {
        // It never ends if it gets several plugs, and its timeouts allow a quarter of an hour for such a case.
        test.arg("--plug=compute-3");
    }
    let ended = test.arg("--findings").arg(tools::target().join("newest-findings")).output()?;
    match ended.status.code() {
        Some(0) => println!("{name} on {device}: passes"),
        Some(1) => println!("{name} on {device}: fails"),
        _ => {
            let said = [ended.stdout, ended.stderr].concat();
            println!("{name} on {device}: no verdict\n{}", String::from_utf8_lossy(&said));
            return Ok(false);
        }
    }
    Ok(true)
}

/// Returns the names of each agent. Files with the same content are one agent.
pub(crate) fn distinct_agents(folder: &Path) -> anyhow::Result<Vec<Vec<String>>> {
    let mut by_content: BTreeMap<Vec<u8>, Vec<String>> = BTreeMap::new();
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with("fence_") {
            by_content.entry(std::fs::read(entry.path())?).or_default().push(name);
        }
    }
    let mut agents: Vec<Vec<String>> = by_content.into_values().collect();
    agents.iter_mut().for_each(|names| names.sort());
    agents.sort();
    Ok(agents)
}

/// Returns the devices of the corpus, as `fencelab list` shows them.
pub(crate) fn devices(program: &Path) -> anyhow::Result<Vec<Value>> {
    let list = output(Command::new(program).args(["list", "devices", "--json"]))?;
    let list: Value = serde_json::from_slice(&list)?;
    list["devices"].as_array().cloned().context("`fencelab list` shows no devices")
}

/// Returns the ids of the devices that list an agent.
pub(crate) fn devices_for<'a>(agent: &'a str, devices: &'a [Value]) -> impl Iterator<Item = &'a str> {
    let supports = move |device: &&Value| {
        device["agents"].as_array().is_some_and(|agents| agents.iter().any(|name| name == agent))
    };
    devices.iter().filter(supports).filter_map(|device| device["id"].as_str())
}

/// Returns a value for `PATH` with which the newest agents are found before the installed ones.
pub(crate) fn search_path() -> anyhow::Result<OsString> {
    let path = std::env::var_os("PATH").context("PATH is not set")?;
    Ok(std::env::join_paths([folder()].into_iter().chain(std::env::split_paths(&path)))?)
}

/// Returns the command for tests that find the newest agents.
fn test_with_newest(name: &str) -> anyhow::Result<Command> {
    let mut test = cargo_test(name);
    test.env("PATH", search_path()?);
    Ok(test)
}

/// Repeats the findings of docs/findings/newest.
pub(crate) fn findings(size: CampaignSize) -> anyhow::Result<()> {
    let mut test = test_with_newest("peers")?;
    test.args([
        "--",
        size.choose("findings::", "findings::documented::newest::clouds::fence_aws"),
        "--include-ignored",
        "--skip=documented::debian::",
        "--test-threads=1",
    ]);
    run("newest findings", test.env("FENCELAB_NEWEST_AGENTS", "1"))
}

/// Records each device with its agent, and passes the recordings through all tools.
pub(crate) fn agreement() -> anyhow::Result<()> {
    run("agreement", test_with_newest("agreement")?.args(["--", "--nocapture"]).env("FENCELAB_CAMPAIGN", "1"))
}

/// Takes the installed agents through `fencelab new`, and compares each draft with its original.
pub(crate) fn round_trips(program: &Path) -> anyhow::Result<()> {
    run("round trips", Command::new(workspace_root().join("xtask/round-trips.py")).arg(program))
}
