//! Checks the variants of the corpus with ClusterLabs' agents, which were fixed against the real devices.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, ensure};
use serde_json::Value;

use crate::campaign_size::CampaignSize;
use crate::step::{output, run, workspace_root};
use crate::{newest, tools};

/// A bug of the newest agents that shows at some variants of a device. docs/findings describes each.
struct KnownBug {
    device: &'static str,
    variants: &'static [&'static str],
    property: &'static str,
}

const KNOWN_BUGS: [KnownBug; 5] = [
    // fence_ibmz cannot start with urllib3 2.
    KnownBug { device: "ibm/hmc-dpm", variants: &["classic", "load-on-activate"], property: "every-action" },
    // The client library of fence_kubevirt leaves its cache behind.
    KnownBug {
        device: "kubevirt/api",
        variants: &["throttled", "guest-shut-down", "lagging", "other-namespace"],
        property: "no-leftovers",
    },
    // fence_ironic uses a command that the client has lost.
    KnownBug { device: "openstack/ironic-cli", variants: &["client-6"], property: "every-action" },
    // fence_raritan_px3 reads the outlets only once.
    KnownBug {
        device: "raritan/px3",
        variants: &["unnamed-outlets", "own-prompt"],
        property: "every-action",
    },
    // fence_scsi removes the registration of its own node.
    KnownBug { device: "scsi/disks", variants: &["victim-holds"], property: "right-plug" },
];

/// Lets the newest agents switch a plug off at each variant of a device at which an agent must succeed.
pub(crate) fn check_all(program: &Path, size: CampaignSize) -> anyhow::Result<Vec<anyhow::Result<()>>> {
    let list = output(Command::new(program).args(["list", "devices", "--json"]))?;
    let list: Value = serde_json::from_slice(&list)?;
    let mut variants = Vec::new();
    for device in list["devices"].as_array().context("`fencelab list` shows no devices")? {
        let id = device["id"].as_str().context("a device has no id")?;
        for variant in device["variants"].as_array().context("a device has no list of variants")? {
            if variant["common"] == true || variant["agent"] != "succeeds" {
                continue;
            }
            variants.push((id, variant["name"].as_str().context("a variant has no name")?));
        }
    }

    let chosen = variants.into_iter().step_by(size.choose(1, 12));
    Ok(chosen.map(|(device, variant)| check(program, device, variant)).collect())
}

/// Checks that `off` passes at a variant, or that it shows its known bug and no other.
fn check(program: &Path, device: &str, variant: &str) -> anyhow::Result<()> {
    let name = format!("{device}, variant={variant}");
    let report = tools::target().join("variant-report.json");
    // The report of the previous variant must not stand in for a missing one.
    std::fs::write(&report, "")?;
    let mut test = Command::new(program);
    test.args(["test", device, "--agent=external", &format!("--shape=variant={variant}")]);
    test.args(["--action=off", "--power=on", "--fault=", "--json"]).arg(&report);
    test.arg("--findings").arg(tools::target().join("newest-findings"));
    let result = run(&name, test.env("PATH", newest::search_path()?).current_dir(workspace_root()));

    let Some(bug) = KNOWN_BUGS.iter().find(|bug| bug.device == device && bug.variants.contains(&variant))
    else {
        return result;
    };
    let report: Value =
        serde_json::from_slice(&std::fs::read(&report)?).with_context(|| format!("{name} has no report"))?;
    let findings = report["findings"].as_array().context("a report has no list of findings")?;
    let broken: Vec<&Value> = findings.iter().map(|finding| &finding["property"]).collect();
    ensure!(broken == [bug.property], "{name} must break only {}, and breaks {broken:?}", bug.property);
    eprintln!("=== {name}: only the known bug shows");
    Ok(())
}
