//! Programs from PyPI, in virtual environments below the folder `target`.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::apt::AptPackage;
use crate::needs::ToolDownload;
use crate::step::run;
use crate::tools;

/// The packages that create virtual environments. Debian's python3 has no pip for them, and python3-venv only
/// depends on the package that has it.
pub(crate) const PACKAGES: &[AptPackage] =
    &[("python3", "python3"), ("/usr/share/doc/python3-venv", "python3-venv")];

/// A virtual environment.
pub(crate) struct VirtualEnv {
    /// Its folder in `target/tools`.
    pub(crate) name: &'static str,
    /// Its packages, as pip takes them.
    pub(crate) requirements: &'static [&'static str],
}

impl VirtualEnv {
    /// Returns the folder of its programs.
    pub(crate) fn bin(&self) -> PathBuf {
        tools::own_root().join(self.name).join("bin")
    }

    /// Returns a command that runs one of its programs.
    pub(crate) fn command(&self, program: &str) -> Command {
        Command::new(self.bin().join(program))
    }

    /// Returns whether it was made with the current requirements.
    pub(crate) fn is_installed(&self) -> bool {
        std::fs::read_to_string(self.record())
            .is_ok_and(|installed| installed == self.requirements.join("\n"))
    }

    /// Creates the environment, and replaces an existing one.
    ///
    /// # Errors
    /// When Python or pip fails.
    pub(crate) fn install(&self) -> anyhow::Result<()> {
        make_environment(&tools::own_root().join(self.name), &["--without-pip"])?;
        // Python compiles a module when it is first imported, and most of them never are.
        run("pip install", self.pip()?.args(["install", "--quiet", "--no-compile"]).args(self.requirements))?;
        // Written last, so that an environment that was not finished is made again.
        Ok(std::fs::write(self.record(), self.requirements.join("\n"))?)
    }

    /// Returns pip for this environment. All environments share one pip, which takes seconds to install.
    ///
    /// # Errors
    /// When it can't be installed.
    pub(crate) fn pip(&self) -> anyhow::Result<Command> {
        let folder = tools::own_root().join("pip");
        let program = folder.join("bin/pip");
        if !program.is_file() {
            make_environment(&folder, &[])?;
        }
        let mut pip = Command::new(program);
        pip.arg("--python").arg(self.bin().join("python3"));
        Ok(pip)
    }

    fn record(&self) -> PathBuf {
        tools::own_root().join(self.name).join("installed")
    }
}

/// Declares an environment, and the download that makes it.
macro_rules! environment {
    ($environment:ident, $download:ident, $name:literal, [$first:literal $(, $other:literal)* $(,)?]) => {
        pub(crate) const $environment: VirtualEnv = VirtualEnv { name: $name, requirements: &[$first $(, $other)*] };
        pub(crate) const $download: ToolDownload = ToolDownload {
            name: concat!("from PyPI: ", $first $(, " ", $other)*),
            is_there: || $environment.is_installed(),
            fetch: || $environment.install(),
        };
    };
}

environment!(
    LINTERS,
    GET_LINTERS,
    "linters",
    ["mypy==2.4.1", "pytest==9.2.0", "ruff==0.17.7", "vermin==1.9.2"]
);
environment!(MKDOCS, GET_MKDOCS, "mkdocs", ["mkdocs==1.6.1", "mkdocs-material==9.8.3"]);
environment!(PACKAGING, GET_PACKAGING, "packaging", ["maturin==1.16.0", "pytest==9.2.0", "wheel==0.48.0"]);
// Debian 12 has an older version, without gRPC.
environment!(LABGRID, GET_LABGRID, "labgrid", ["labgrid[snmp]==26.0.1", "pysnmp==5.1.0"]);
// Only what its network drivers import. The rest is for USB and systemd, and would have to be compiled.
environment!(
    PDUDAEMON,
    GET_PDUDAEMON,
    "pdudaemon",
    [
        "pdudaemon==1.1.1",
        "--no-deps",
        "certifi",
        "charset-normalizer",
        "idna",
        "pexpect==4.9.0",
        "ptyprocess==0.7.0",
        "pyasn1==0.6.5",
        "pysnmp==7.1.30",
        "requests==2.34.2",
        "urllib3",
    ]
);
environment!(
    JUDGES,
    GET_JUDGES,
    "judges",
    [
        "python-hpilo==4.4.3",
        "redfish-protocol-validator==1.3.2",
        "redfish-service-validator==3.1.8",
        "redfish-use-case-checkers==2.1.1",
        "redfish-utilities==3.5.2",
        "redfishtool==1.1.8",
        "sushy==5.14.0",
    ]
);
// What the newest fence agents import. fence_azure_arm fails with version 36 of the library for machines.
environment!(
    SDKS,
    GET_SDKS,
    "sdks",
    [
        "aliyun-python-sdk-core==2.16.1",
        "aliyun-python-sdk-ecs==4.24.83",
        "azure-identity==1.27.1",
        "azure-mgmt-compute==35.0.0",
        "azure-mgmt-network==33.2.0",
        "boto3==1.45.8",
        "google-api-python-client==2.204.1",
        "kubernetes==37.0.3",
        "openshift==0.13.2",
        "pexpect==4.9.0",
        "pycurl==7.49.1",
        "pysocks==1.7.1",
        "python-keystoneclient==6.0.0",
        "python-novaclient==18.13.1",
        "requests==2.34.2",
        "suds-community==1.2.0",
        "urllib3==2.8.1",
    ]
);
// The API models of the clouds, and other clients and emulators of them.
environment!(
    CLOUD_MODELS,
    GET_CLOUD_MODELS,
    "cloud-models",
    [
        "alibabacloud-ecs20140526==7.11.8",
        "aliyun-python-sdk-core==2.16.1",
        "amt==0.8.0",
        "appdirs",
        "azure-mgmt-compute==35.0.0",
        "boto3==1.45.8",
        "google-api-python-client==2.204.1",
        "hcloud==2.27.0",
        "ibm-cloud-sdk-core",
        "moto[ec2]==5.2.7",
        "pysocks",
        "python-ovmclient==1.0.3",
        "setuptools<70",
        "wheel",
    ]
);
// The peers of the benches, whose requirements contradict each other.
environment!(FAKENOS, GET_FAKENOS, "fakenos", ["fakenos==1.2.1"]);
environment!(MITMPROXY, GET_MITMPROXY, "mitmproxy", ["mitmproxy==11.0.2"]);
environment!(SNMPSIM, GET_SNMPSIM, "snmpsim", ["snmpsim==1.2.2", "pysmi"]);
environment!(SUSHY_TOOLS, GET_SUSHY_TOOLS, "sushy-tools", ["sushy-tools==2.2.0"]);
environment!(VIRTUALBMC, GET_VIRTUALBMC, "virtualbmc", ["virtualbmc", "sushy"]);

fn make_environment(folder: &Path, options: &[&str]) -> anyhow::Result<()> {
    run("python3 -m venv", Command::new("python3").args(["-m", "venv", "--clear"]).args(options).arg(folder))
}
