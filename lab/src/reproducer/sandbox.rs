//! What a reproducer needs for an agent that may only run in a sandbox: its files, its disks, and the way to its service.
//!
//! All of this comes from the description of the device, and nothing from the report.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{bail, ensure};
use fencelab_devices::spec::SandboxSpec;
use fencelab_devices::{DeviceSpec, ReservationsFace, SbdFace};
use fencelab_suites::Finding;
use fencelab_suites::exec::testability::is_confined;
use serde_json::{Value, json};

use super::exchanges::Link;

/// The hosts of devices, each with the name that the test certificate in `parts/streams.py` has for it.
const CERTIFIED: [(&str, Option<&str>); 8] = [
    ("ec2.*.amazonaws.com", Some("ec2.us-east-1.amazonaws.com")),
    ("api.ukfast.io", None),
    ("api.hetzner.cloud", None),
    ("iam.cloud.ibm.com", None),
    ("private.iam.cloud.ibm.com", None),
    ("us-south.iaas.cloud.ibm.com", None),
    ("us-south.power-iaas.cloud.ibm.com", None),
    ("private.us-south.power-iaas.cloud.ibm.com", None),
];

/// The address of the metadata service, which needs no certificate.
const METADATA: &str = "169.254.169.254";

/// The placeholders of a device, each with what a reproducer writes for it.
const PLACEHOLDERS: [(&str, &str); 5] = [
    ("{proxy}", "http://{host}:{port}"),
    ("{authority}", "{folder}/test.pem"),
    ("{host}", "{host}"),
    ("{port}", "{port}"),
    ("{password}", "{password}"),
];

/// What is played in a sandbox.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Played {
    Reservations,
    Sbd,
    /// A service of HTTP that the agent reaches by a proxy, or at its usual port.
    Service,
    /// The same as outside a sandbox.
    AsUsual,
}

/// The sandbox of a reproducer.
pub(super) struct Sandbox {
    pub(super) played: Played,
    /// The options that lead to the device, with the placeholders of a reproducer.
    pub(super) options: BTreeMap<String, String>,
    pub(super) environment: Vec<(String, String)>,
    /// The tools that have stand-ins in fencelab.
    pub(super) tools: Vec<String>,
    /// The settings of the file, each with its comment and its name.
    pub(super) settings: Vec<(&'static str, Value)>,
}

/// Returns the sandbox for a finding, `None` if it needs none, or the reason why a reproducer cannot make it.
pub(super) fn prepare(finding: &Finding, spec: &DeviceSpec, link: Link) -> anyhow::Result<Option<Sandbox>> {
    let empty = SandboxSpec::default();
    let wanted = match &spec.sandbox {
        Some(wanted) => wanted,
        None if is_confined(Path::new(&finding.agent)) => &empty,
        None => return Ok(None),
    };
    ensure!(finding.impostor.is_none(), "a reproducer cannot play another device in a sandbox");
    for (path, text) in &wanted.files {
        ensure!(
            path.starts_with('/') && find_placeholder(text).is_none() && !text.starts_with("#!"),
            "a reproducer cannot make the file {path}, which the agent needs"
        );
    }
    let mut settings = vec![
        (
            "\n# The agent runs in namespaces without a network. There, these look like disks and cannot be opened.\nBLOCK_DEVICES",
            json!(wanted.block_devices),
        ),
        ("# The files that it finds there.\nFILES", json!(wanted.files)),
    ];
    let played = match link {
        Link::Program if spec.endpoint::<ReservationsFace>().is_some() => Played::Reservations,
        Link::Program if spec.endpoint::<SbdFace>().is_some() => Played::Sbd,
        Link::Http if wanted.has_fixed_port || !wanted.hosts.is_empty() => {
            let port = spec.faces.first().filter(|_| wanted.has_fixed_port).map(|face| face.default_port());
            let names = certified_names(wanted)?;
            settings.push(("# The hosts that the played proxy answers for.\nSERVICE_NAMES", json!(names)));
            settings.push(("# 0 is any free port.\nSERVICE_PORT", json!(port.unwrap_or(0))));
            Played::Service
        }
        Link::Http if spec.sandbox.is_some() => {
            bail!("a reproducer plays a service in a sandbox only behind a proxy or at its usual port")
        }
        _ => Played::AsUsual,
    };
    let translated = |(name, text): (&String, &String)| anyhow::Ok((name.clone(), translate(text)?));
    // The report has the user, who may be wrong on purpose.
    let leading = spec.options.iter().filter(|(_, text)| text.contains('{') && *text != SandboxSpec::USER);
    Ok(Some(Sandbox {
        played,
        options: leading.map(translated).collect::<Result<_, _>>()?,
        environment: wanted.env.iter().map(translated).collect::<Result<_, _>>()?,
        tools: spec.faces.iter().flat_map(|face| face.programs()).map(|program| program.name).collect(),
        settings,
    }))
}

impl Sandbox {
    /// Returns the value for an option that leads to the device or to one of its tools.
    pub(super) fn value_of(&self, option: &str) -> Option<String> {
        let tool = option.strip_suffix("_path").filter(|_| self.played != Played::AsUsual).and_then(|stem| {
            // The option for corosync-cmapctl is `corosync_cmap_path`.
            self.tools.iter().find(|tool| tool.replace('-', "_").trim_end_matches("ctl") == stem)
        });
        self.options.get(option).cloned().or(tool.map(|tool| format!("{{folder}}/{tool}")))
    }
}

fn certified_names(wanted: &SandboxSpec) -> anyhow::Result<Vec<&'static str>> {
    let name = |host: &String| match CERTIFIED.iter().find(|(pattern, _)| pattern == host) {
        Some((pattern, name)) => Ok(name.unwrap_or(pattern)),
        None => bail!("a reproducer cannot play the host {host}, for which its test certificate has no name"),
    };
    wanted.hosts.iter().filter(|host| *host != METADATA).map(name).collect()
}

fn find_placeholder(text: &str) -> Option<&'static str> {
    SandboxSpec::PLACEHOLDERS.into_iter().find(|name| text.contains(&format!("{{{name}}}")))
}

/// Returns a text of the device with the placeholders of a reproducer.
fn translate(text: &str) -> anyhow::Result<String> {
    let rest = PLACEHOLDERS.iter().fold(text.to_owned(), |text, (known, _)| text.replace(known, ""));
    if let Some(name) = find_placeholder(&rest) {
        bail!("a reproducer has no value for the placeholder {{{name}}} of its device");
    }
    Ok(PLACEHOLDERS.iter().fold(text.to_owned(), |text, (known, own)| text.replace(known, own)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_placeholder_is_translated_or_refused() {
        assert_eq!(translate("{proxy}/a").unwrap(), "http://{host}:{port}/a");
        assert!(translate("{host}:{pid}").unwrap_err().to_string().contains("{pid}"));
    }
}
