//! Says why a healthy run on copies cannot give a job, and what the user can do about it.

use fencelab_common::terminal::harmless;
use fencelab_devices::spec::FaceTransport;
use fencelab_exec::AgentExit;
use fencelab_exec::sandbox::{BlockedAttempts, OtherHost};
use fencelab_suites::model::run::DeviceRequest;
use fencelab_suites::{CopyVisit, TestedCommand};
use fencelab_transcript::{EventKind, MessageBody, Side};

use super::SettledRun;
use super::hosts::{DeviceCopy, target_of, with_port};
use super::kinds::CopiedDevice;

const RECORD: &str =
    "record the command with `fencelab record`, and test that recording (docs/regressions/scripts.md)";

pub(super) struct RunReview<'a> {
    pub(super) device: &'a CopiedDevice,
    pub(super) healthy: &'a SettledRun,
    /// It knows the secrets of the run.
    pub(super) masks: &'a TestedCommand,
}

impl RunReview<'_> {
    /// Returns the end of a sentence that begins with "the command was not tested, because", and the advice.
    pub(super) fn find_obstacle(&self) -> Option<String> {
        self.find_missing_host()
            .or_else(|| self.find_second_protocol())
            .or_else(|| self.find_refused_write())
            .or_else(|| self.find_refused_login())
            .or_else(|| self.find_blocked_path())
            .or_else(|| self.find_failure())
            .map(|text| harmless(&text))
    }

    /// Names a resource that the command has done without, although the real device may have it.
    pub(super) fn describe_missing_read(&self) -> Option<String> {
        // The tools of IPMI ask for optional features by themselves.
        let mut visits = self.healthy.visits().filter(|(copy, _)| copy.kind.protocol != "ipmi");
        let (copy, read) = visits.find_map(|(copy, visit)| Some((copy, visit.refused_reads.first()?)))?;
        Some(format!(
            "{}, and the command went on. If your device answers that, {RECORD}",
            self.quote(copy, read)
        ))
    }

    fn find_missing_host(&self) -> Option<String> {
        let (id, attempts) = (&self.device.id, &self.healthy.run.output.blocked.hosts);
        let attempt = attempts.first()?;
        let is_copy =
            |host: &str, port| self.healthy.copies.iter().any(|it| it.host == host && it.port == port);
        let (host, port) = match target_of(attempt) {
            Some((host, Some(port))) if !is_copy(&host, port) => (host, port),
            _ if matches!(attempt, OtherHost::RealDevice(_)) => {
                return Some(format!("it could not be led to the copy, and tried to reach {attempt}"));
            }
            _ => {
                return Some(format!(
                    "it also tries to reach {attempt}, where no copy of {id} can answer. To test that, {RECORD}"
                ));
            }
        };

        let place = with_port(&host, port);
        Some(match self.device.relatives_on(port) {
            Some((protocol, relatives)) if !relatives.is_empty() => format!(
                "it uses {protocol} on {place}, which {id} does not have. Name a device that has it: {}",
                relatives.join(", ")
            ),
            _ => format!(
                "it tries to reach {place}, where {id} has no endpoint. If that is a device, choose a fitting one from \
                 `fencelab list devices`, or {RECORD}{}",
                self.advise_opening(&host, port)
            ),
        })
    }

    fn find_refused_write(&self) -> Option<String> {
        let (copy, write) =
            self.healthy.visits().find_map(|(copy, it)| Some((copy, it.refused_writes.first()?)))?;
        let quote = self.quote(copy, write);
        if copy.kind.protocol == "redfish" && !write.request.contains(" /redfish") {
            return Some(format!(
                "{quote}, which is no request of Redfish. If {} is a device, {RECORD}{}",
                copy.host,
                self.advise_opening(&copy.host, copy.port)
            ));
        }
        Some(format!(
            "a write fails even without a fault: {quote}. If your device refuses that too, correct the command. \
             Otherwise, {RECORD}"
        ))
    }

    fn find_refused_login(&self) -> Option<String> {
        let (copy, visit) =
            self.healthy.visits().find(|(_, visit)| visit.made_contact && !visit.is_served)?;
        let (name, protocol) = (copy.name(), copy.kind.protocol);
        Some(if copy.login.has_keys() {
            format!(
                "it could not log in to {name}. The emulated device needs the password for {protocol}; if the command \
                 has one, add --credentials FILE with the lines user=… and password=….{}",
                self.last_message()
            )
        } else if !visit.has_requests && copy.kind.transport == FaceTransport::Tls {
            format!(
                "it contacts {name}, but sends no request over TLS. If the command trusts only a certificate of its own, \
                 let it skip the check, as `curl -k` does{}.{}",
                self.advise_opening(&copy.host, copy.port),
                self.last_message()
            )
        } else if let Some(read) = visit.refused_reads.first() {
            format!(
                "{}. Give the command a login; any password will do.{}",
                self.quote(copy, read),
                self.last_message()
            )
        } else {
            format!(
                "it contacts {name}, but sends no request that {} understands. If that is a device, {RECORD}{}.{}",
                self.device.id,
                self.advise_opening(&copy.host, copy.port),
                self.last_message()
            )
        })
    }

    /// Two copies on one host would each have a server of their own, and two of one folder the same name in a report.
    fn find_second_protocol(&self) -> Option<String> {
        let used = Vec::from_iter(self.healthy.visits().filter(|(_, it)| it.is_served).map(|(copy, _)| copy));
        let (one, other) = used.iter().find_map(|one| {
            let is_related =
                |other: &DeviceCopy| other.host == one.host || other.kind.spec.id == one.kind.spec.id;
            Some((one, used.iter().find(|it| is_related(it) && it.kind.protocol != one.kind.protocol)?))
        })?;
        Some(format!(
            "it uses both {} on {} and {} on {}, and a copy of {} has only one protocol. Test the two parts separately",
            one.kind.protocol, one.host, other.kind.protocol, other.host, self.device.id
        ))
    }

    fn find_blocked_path(&self) -> Option<String> {
        self.healthy.run.output.blocked.describe_paths().into_iter().next()
    }

    fn find_failure(&self) -> Option<String> {
        let run = &self.healthy.run;
        if run.exit.is_success() && run.visits.iter().any(|visit| visit.has_written()) {
            return None;
        }
        let what = match &run.exit {
            AgentExit::Killed => "it does not end on a healthy device".to_owned(),
            exit if !run.visits.iter().any(|visit| visit.made_contact) => {
                format!("it contacts no device ({exit})")
            }
            exit if exit.is_success() => "it writes nothing, whether the power is on or off".to_owned(),
            exit => format!("it fails on a healthy device ({exit})"),
        };
        let last_refused = self.healthy.visits().find_map(|(copy, visit)| {
            let is_probe =
                |read: &&DeviceRequest| copy.kind.protocol == "ipmi" && read.request.contains("0x2c");
            Some(self.quote(copy, visit.refused_reads.iter().rfind(|read| !is_probe(read))?))
        });
        let lack = last_refused
            .map(|quote| format!(" Before that, {quote}. If your device answers that, {RECORD}."));
        let advice = lack.or_else(|| self.explain_forbidden_ping()).or_else(|| self.describe_last_request());
        Some(format!("{what}.{}{}", advice.unwrap_or_default(), self.last_message()))
    }

    /// A real device may answer in another way than the copy, even if both accept the request.
    fn describe_last_request(&self) -> Option<String> {
        let requests = self.healthy.visits().filter_map(|(copy, it)| Some((copy, it.last_request.as_ref()?)));
        let (copy, last) = requests.max_by_key(|(_, request)| request.at)?;
        Some(format!(
            " In the end, {}. If the command works on your device, {RECORD}.",
            self.quote(copy, last)
        ))
    }

    /// Without a network of its own, the command has the machine's setting for pings without privileges.
    fn explain_forbidden_ping(&self) -> Option<String> {
        let advice = " Its ping has no privileges in the sandbox. Allow user namespaces (docs/reference/sandbox.md), or \
                      run `sudo sysctl net.ipv4.ping_group_range='0 2147483647'`.";
        let errors = String::from_utf8_lossy(&self.healthy.run.output.stderr);
        errors.contains("ping: socket: ").then(|| advice.to_owned())
    }

    /// Only the copies that were written to are known to be devices. Without any, each host may be one.
    fn advise_opening(&self, host: &str, port: u16) -> String {
        let devices = self.healthy.visits().filter(|(_, visit)| visit.has_written()).map(|(copy, _)| copy);
        let mut attempt = BlockedAttempts {
            hosts: vec![OtherHost::at(host, port)],
            device_ports: devices.clone().map(|copy| copy.port).collect(),
            device_hosts: devices.map(|copy| copy.host.clone()).collect(),
            ..BlockedAttempts::default()
        };
        if attempt.device_ports.is_empty() {
            attempt.device_ports.insert(port);
        }
        format!(". {}", attempt.service_advice())
    }

    fn quote(&self, copy: &DeviceCopy, request: &DeviceRequest) -> String {
        // The path of a webhook is its password.
        let shown = match request.request.split_once(" /") {
            Some((method, path)) if !path.starts_with("redfish") => format!("{method} /…"),
            _ => self.masks.mask(&request.request),
        };
        let answer = self.masks.mask(&request.answer);
        format!("{} as {} has answered `{shown}` with `{answer}`", copy.name(), copy.kind.spec.id)
    }

    fn last_message(&self) -> String {
        let output = &self.healthy.run.output;
        let texts = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
        let last = texts.iter().flat_map(|text| text.lines()).rfind(|line| !line.trim().is_empty());
        match last {
            None => String::new(),
            Some(line) if self.knows_each_login() => {
                format!(
                    " Its last message was: {}",
                    String::from_iter(self.masks.mask_output(line).chars().take(300))
                )
            }
            Some(_) => format!(
                " Its output is left out, because it may contain a password. To see it, point the command at \
                 `fencelab emulate {}`.",
                self.device.id
            ),
        }
    }

    /// Any word can be a password, so only one that a copy has seen can be masked for certain.
    fn knows_each_login(&self) -> bool {
        let mut contacted = self.healthy.visits().filter(|(_, visit)| visit.made_contact).peekable();
        contacted.peek().is_some() && contacted.all(|(copy, visit)| has_logged_in(copy, visit))
    }
}

/// Redfish serves its root without a login.
fn has_logged_in(copy: &DeviceCopy, visit: &CopyVisit) -> bool {
    let mut requests = visit.dialogue.iter().filter_map(|event| match &event.kind {
        EventKind::Say { from: Side::Agent, body: MessageBody::Text(text) } => {
            Some(text.to_ascii_lowercase())
        }
        _ => None,
    });
    let has_login =
        |request: String| request.contains("\nauthorization:") || request.contains("\nx-auth-token:");
    visit.is_served && (copy.kind.protocol != "redfish" || requests.any(has_login))
}
