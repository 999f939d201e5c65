//! Compares the emulated clouds with the API models of their providers, and hunts the sound agents.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::campaign_size::CampaignSize;
use crate::needs::{Prerequisites, ToolDownload};
use crate::python::{self, CLOUD_MODELS, GET_CLOUD_MODELS};
use crate::step::{cargo_test, guarded, run, workspace_root};
use crate::tools;

/// Packages of which only the models are read. Their own requirements contradict those of the others.
const MODELS_ONLY: [&str; 4] =
    ["ibm-vpc==0.7.0", "ntnx-prism-py-client==4.0.1", "ntnx-vmm-py-client==4.0.1", "tempest==47.0.0"];

/// KubeVirt publishes its model only for TypeScript.
const KUBEVIRT_MODEL: &str = "@kubevirt-ui/kubevirt-api@1.4.0";

const FURTHER_MODELS: ToolDownload = ToolDownload {
    name: "from PyPI and npm: the models of IBM VPC, Nutanix, OpenStack and KubeVirt",
    is_there: || CLOUD_MODELS.is_installed() && environment().join("node_modules/@kubevirt-ui").is_dir(),
    fetch: || {
        // The setup script of ibm-vpc needs the old setuptools of the environment.
        let options = ["install", "--quiet", "--no-compile", "--no-deps", "--no-build-isolation"];
        run("pip install", CLOUD_MODELS.pip()?.args(options).args(MODELS_ONLY))?;
        let mut npm = Command::new("npm");
        npm.args(["install", "--ignore-scripts", "--no-save", KUBEVIRT_MODEL, "--prefix"]);
        run("npm install", npm.arg(environment()))
    },
};

fn environment() -> PathBuf {
    tools::own_root().join(CLOUD_MODELS.name)
}

pub(crate) fn needs() -> Prerequisites {
    let programs = [python::PACKAGES, &[("ip", "iproute2"), ("mount", "mount"), ("npm", "npm")]].concat();
    Prerequisites {
        programs,
        downloads: vec![&GET_CLOUD_MODELS, &FURTHER_MODELS],
        ..Prerequisites::default()
    }
}

/// Runs each script of `suites/agents/tests/models`. A script enters a network namespace before it loads an SDK.
pub(crate) fn check_models(program: &Path) -> anyhow::Result<Vec<anyhow::Result<()>>> {
    let mut results = Vec::new();
    for entry in std::fs::read_dir(workspace_root().join("suites/agents/tests/models"))? {
        let script = entry?.path();
        if script.extension().is_some_and(|extension| extension == "py") && !script.ends_with("check.py") {
            let name = format!("model {}", script.file_stem().unwrap_or_default().display());
            results.push(run(&name, guarded(CLOUD_MODELS.bin().join("python3")).arg(&script).arg(program)));
        }
    }
    Ok(results)
}

/// Hunts each sound agent, without a lie and with each of its lies.
pub(crate) fn hunt_sound_agents(size: CampaignSize) -> anyhow::Result<()> {
    let tests = size.choose("sound::", "sound::aws");
    run("sound agents", cargo_test("peers").arg(tests).env("FENCELAB_CAMPAIGN", "1"))
}
