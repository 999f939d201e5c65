//! What a reproducer needs for an agent that may only run in a sandbox: its files, its disks, and the way to its service.
//!
//! All of this comes from the description of the device. A report only chooses among the hosts that the device allows.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{bail, ensure};
use fencelab_devices::spec::SandboxSpec;
use fencelab_devices::{Credentials, DeviceSpec, ReservationsFace, SbdFace};
use fencelab_exec::agent_sandbox::Placeholders;
use fencelab_exec::plugin::is_plugin;
use fencelab_exec::testability::is_confined;
use fencelab_exec::trust;
use fencelab_suites::Finding;
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript};
use serde_json::{Value, json};

use super::exchanges::Link;
use super::made_up;

/// What is played in a sandbox.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Played {
    Reservations,
    Sbd,
    /// A service of HTTP that the agent reaches by a proxy, at its usual port, or by an address in a file or an option.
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
    /// The settings of the file. Each text is a comment of Python, and on its last line the name that gets the value.
    pub(super) settings: Vec<(&'static str, Value)>,
    /// The names of the service, for the emulated proxy and for the certificate.
    pub(super) hosts: Vec<String>,
    spec: SandboxSpec,
}

/// Returns the sandbox for a finding, `None` if it needs none, or the reason why a reproducer cannot make it.
pub(super) fn prepare(finding: &Finding, spec: &DeviceSpec, link: Link) -> anyhow::Result<Option<Sandbox>> {
    let empty = SandboxSpec::default();
    let wanted = match &spec.sandbox {
        Some(wanted) => wanted,
        None if is_confined(Path::new(&finding.agent)) => &empty,
        None if is_plugin(Path::new(&finding.agent)) => &empty,
        None => return Ok(None),
    };
    ensure!(finding.impostor.is_none(), "a reproducer cannot emulate another device in a sandbox");
    let password = made_up::password(finding);
    let translated =
        |(name, text): (&String, &String)| anyhow::Ok((name.clone(), translate(text, password)?));
    let files: BTreeMap<String, String> = wanted.files.iter().map(translated).collect::<Result<_, _>>()?;
    let mut settings = vec![
        (
            "\n# The agent runs in namespaces without a network. There, these look like disks and cannot be opened.\nBLOCK_DEVICES",
            json!(wanted.block_devices),
        ),
        ("# The files that it finds there. A relative path is in its home.\nFILES", json!(files)),
    ];
    let played = match link {
        Link::Program if spec.endpoint::<ReservationsFace>().is_some() => Played::Reservations,
        Link::Program if spec.endpoint::<SbdFace>().is_some() => Played::Sbd,
        Link::Http if spec.sandbox.is_some() => {
            let port = match spec.faces.first() {
                Some(face) if wanted.has_fixed_port => face.default_port(),
                _ => 0,
            };
            let direct: Vec<&str> = wanted.direct_hosts().collect();
            settings.push(("# 0 is any free port.\nSERVICE_PORT", json!(port)));
            settings
                .push(("# The hosts that lead to this port without the proxy.\nDIRECT_NAMES", json!(direct)));
            let names = trust::file_names(super::certificate::COMMON_NAME);
            settings.push((
                "# Where systems keep their authorities, and the names of ours in such a folder.\nTRUST_STORES",
                json!({"files": trust::BUNDLES, "folders": trust::FOLDERS, "names": names}),
            ));
            Played::Service
        }
        _ => Played::AsUsual,
    };
    // The options with a placeholder lead to the device, and are taken from its description. The user is not, because
    // the finding may have a wrong one on purpose.
    let leading = spec.options.iter().filter(|(_, text)| text.contains('{') && *text != SandboxSpec::USER);
    Ok(Some(Sandbox {
        played,
        options: leading.map(translated).collect::<Result<_, _>>()?,
        environment: wanted.env.iter().map(translated).collect::<Result<_, _>>()?,
        tools: spec.faces.iter().flat_map(|face| face.programs()).map(|program| program.name).collect(),
        settings,
        hosts: Vec::new(),
        spec: wanted.clone(),
    }))
}

impl Sandbox {
    /// Notes the hosts of the service. The dialogues show which names a pattern with `*` stands for.
    pub(super) fn note_hosts<'a>(&mut self, dialogues: impl Iterator<Item = &'a Transcript>) {
        let requests =
            dialogues.flat_map(|transcript| &transcript.events).filter_map(|event| match &event.kind {
                EventKind::Say { from: Side::Agent, body: MessageBody::Text(text) } => Some(text),
                _ => None,
            });
        let asked = requests.flat_map(|text| text.lines()).filter_map(|line| line.strip_prefix("Host: "));
        let all = asked.chain(self.spec.hosts.iter().map(String::as_str));
        let names: BTreeSet<&str> = all.filter(|name| self.spec.has_host(name)).collect();
        self.hosts = names.into_iter().map(str::to_owned).collect();
        self.settings
            .push(("# The hosts that the emulated proxy answers for.\nSERVICE_NAMES", json!(self.hosts)));
    }

    /// Returns the value for an option that leads to the device or to one of its tools.
    pub(super) fn value_of(&self, option: &str) -> Option<String> {
        if let Some(value) = self.options.get(option) {
            return Some(value.clone());
        }
        if self.played == Played::AsUsual {
            return None;
        }
        let stem = option.strip_suffix("_path")?;
        // The option for corosync-cmapctl is `corosync_cmap_path`.
        let tool = self.tools.iter().find(|tool| tool.replace('-', "_").trim_end_matches("ctl") == stem)?;
        Some(format!("{{folder}}/{tool}"))
    }
}

/// Returns a text of the device with the placeholders of a reproducer, which `fill_in_call` in `parts/run.py` knows.
fn translate(text: &str, password: &str) -> anyhow::Result<String> {
    let for_json = |text: &str| {
        let quoted = Value::from(text).to_string();
        quoted.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or_default().to_owned()
    };
    let mut translated = text.to_owned();
    for name in SandboxSpec::PLACEHOLDERS.into_iter().filter(|name| text.contains(&format!("{{{name}}}"))) {
        let replacement = match name {
            "host" | "port" | "password" | "path" | "pid" => continue,
            "proxy" => String::from("http://{host}:{port}"),
            "proxy-host" => String::from("{host}"),
            "proxy-port" => String::from("{port}"),
            "authority" => String::from("{folder}/test.pem"),
            "home" => String::from("{folder}"),
            // The table has the answers for the user of the finding, and does not look at the name again.
            "user" | "user-json" => Credentials::default().user,
            "password-json" => for_json(password),
            "private-key" => Placeholders::PRIVATE_KEY.to_owned(),
            "private-key-json" => for_json(Placeholders::PRIVATE_KEY),
            _ => bail!("a reproducer has no value for the placeholder {{{name}}} of its device"),
        };
        translated = translated.replace(&format!("{{{name}}}"), &replacement);
    }
    Ok(translated)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_placeholder_of_a_device_is_translated() {
        let all = SandboxSpec::PLACEHOLDERS.map(|name| format!("{{{name}}}")).concat();
        assert!(translate(&all, "").is_ok());
        assert_eq!(
            translate("{proxy} {home} {password-json}", "a\"").unwrap(),
            r#"http://{host}:{port} {folder} a\""#
        );
    }
}
