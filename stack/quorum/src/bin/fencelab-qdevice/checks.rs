//! Heuristics, the command and the HTTP address. All that are configured must agree.

use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use fencelab_host::command;
use fencelab_quorum::client::Settings;
use fencelab_quorum::conf::Section;
use fencelab_quorum::list;
use fencelab_quorum::qnet::Ring;

/// The address comes from standard input, because it may contain a password.
const HTTP: &str = r#"test 200 = "$(curl -q --config - --silent --output /dev/null --write-out '%{http_code}' --get \
    --data-urlencode "cluster=$QDEVICE_CLUSTER" --data "node=$QDEVICE_NODE&members=$QDEVICE_MEMBERS&ring=$QDEVICE_RING")""#;

struct Check {
    name: String,
    script: String,
    input: String,
}

pub(crate) struct Checks {
    all: Vec<Check>,
    cluster: String,
    limit: Duration,
    interval: Duration,
    /// The ring that `running` and `last` belong to.
    ring: u128,
    running: Option<JoinHandle<bool>>,
    last: Option<(bool, Instant)>,
}

impl Checks {
    pub(crate) fn of(file: &Section, settings: &Settings) -> anyhow::Result<Self> {
        let get = |name: &str| {
            file.get(&format!("quorum.device.{name}"))
                .filter(|value| !value.is_empty())
                .with_context(|| format!("the section quorum.device needs `{name}`"))
        };
        let check = |name: &str, script: &str| Check {
            name: name.to_owned(),
            script: script.to_owned(),
            input: String::new(),
        };
        let model = get("model")?;
        let mode = get("heuristics.mode").unwrap_or(if model == "heuristics" { "on" } else { "off" });
        let heuristics = file.sections("quorum.device.heuristics").into_iter().flat_map(Section::options);
        let is_on = !matches!(mode, "off" | "no" | "0");
        let mut all: Vec<_> = heuristics
            .filter(|(name, _)| is_on && name.starts_with("exec_"))
            .map(|(name, script)| check(name, script))
            .collect();
        match model {
            "heuristics" if all.is_empty() => {
                bail!("the section quorum.device.heuristics needs `exec_NAME: COMMAND`, and must not be off")
            }
            "net" | "heuristics" => {}
            "command" => all.push(check("command", get("command")?)),
            "http" => all.push(Check { input: format!("url = {:?}", get("url")?), ..check("url", HTTP) }),
            _ => bail!("the model of the device must be net, heuristics, command or http"),
        }
        let time = |name: &str| {
            file.number(&format!("quorum.device.heuristics.{name}"))
                .map(|ms| ms.map_or(settings.heartbeat * 5 / 8, |ms| Duration::from_millis(ms.into())))
        };
        let interval = if mode == "sync" { Duration::MAX } else { time("interval")? };
        Ok(Self {
            all,
            cluster: settings.cluster.clone(),
            limit: time("timeout")?,
            interval,
            ring: 0,
            running: None,
            last: None,
        })
    }

    /// Returns whether all have passed in this ring, once that is known.
    pub(crate) fn result(&mut self, node: u32, ring: &Ring) -> Option<bool> {
        if self.ring != ring.id {
            (self.ring, self.running, self.last) = (ring.id, None, None);
        }
        if let Some(done) = self.running.take_if(|thread| thread.is_finished()) {
            self.last = Some((done.join().unwrap_or(false), Instant::now()));
        }
        if self.running.is_none() && self.last.is_none_or(|(_, at)| at.elapsed() > self.interval) {
            let variables = [
                ("QDEVICE_CLUSTER", self.cluster.clone()),
                ("QDEVICE_NODE", node.to_string()),
                ("QDEVICE_MEMBERS", list(&ring.members)),
                ("QDEVICE_RING", (ring.id as u64).to_string()),
            ];
            let start = |check: &Check| {
                (
                    check.name.clone(),
                    command::start(
                        command::shell(&check.script).envs(variables.clone()),
                        check.input.as_bytes(),
                    ),
                )
            };
            let (started, limit): (Vec<_>, _) = (self.all.iter().map(start).collect(), self.limit);
            let has_failed_before = matches!(self.last, Some((false, _)));
            self.running = Some(thread::spawn(move || {
                let failed: Vec<_> = started
                    .into_iter()
                    .filter_map(|(name, running)| {
                        (!running.is_ok_and(|it| it.end(limit).code == Some(0))).then_some(name)
                    })
                    .collect();
                if !failed.is_empty() && !has_failed_before {
                    tracing::info!("These checks fail: {}", failed.join(", "));
                }
                failed.is_empty()
            }));
        }
        self.last.map(|(passes, _)| passes)
    }
}
