//! One run of one agent against a fresh emulated device.

use std::fmt;
use std::fs::{self, File};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::process::Command;
use std::sync::atomic::{AtomicU16, AtomicU32, Ordering};
use std::time::{Duration, Instant};

use fencelab_devices::{ConsoleCarrier, Credentials, Device, Fault, Power};
use fencelab_peers::{GNUTLS_WITHOUT_ECHO, HANG_LIMIT};
use fencelab_serve::BoundEndpoint;

use super::command::{self, RunOptions};
use super::table::{ComparedAgent, ExtraEvidence, OptionRow, OptionTable, PassingStyle};

/// The observed behaviour of an agent in one run.
pub(super) struct RunObservation {
    /// The exit code, each change of power, and the row's evidence if it was seen: the form of `expect`.
    pub(super) summary: String,
    /// The plug of each change.
    pub(super) plugs: Vec<String>,
    /// The lines of standard output, sorted.
    pub(super) stdout: Vec<String>,
    /// The call and its standard error, for the message of a failure.
    pub(super) log: String,
}

impl fmt::Display for RunObservation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} {:?} {:?}\n    {}", self.summary, self.plugs, self.stdout, self.log)
    }
}

/// Runs a row. `program` is the command without options. A tokio runtime must have been entered.
pub(super) fn observe(
    table: &OptionTable,
    agent: &ComparedAgent,
    row: &OptionRow,
    style: PassingStyle,
    program: &[&str],
) -> RunObservation {
    let mut options = command::options(table, agent, row);
    let served = serve(agent, row, &options);
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| folder.path().join(name);
    let plug = |index: usize| agent.plugs.get(index).map_or("", String::as_str);
    let fill = |text: &str| {
        text.replace("{host}", &served.address.ip().to_string())
            .replace("{port}", &served.address.port().to_string())
            .replace("{first}", plug(0))
            .replace("{second}", plug(1))
            .replace("{gnutls}", GNUTLS_WITHOUT_ECHO)
            .replace("{folder}", &folder.path().display().to_string())
    };
    options.values_mut().for_each(|value| *value = fill(value));
    if let Some(own) = options.get_mut("ssh_options") {
        // SSH 1 and Blowfish, which are among the defaults, are gone from OpenSSH.
        let default = agent.theirs["ssh_options"].content.get("default").map_or("", String::as_str);
        *own = own.replace("{default}", &default.replace("-1 -c blowfish", ""));
    }
    let (arguments, stdin) = command::spell(agent, &options, style);
    fs::write(file("stdin"), &stdin).unwrap();
    fs::write(file("key"), Credentials::default().password).unwrap();
    fs::write(file("authority.pem"), fencelab_serve::authority_certificate().unwrap()).unwrap();

    let mut command = Command::new("timeout");
    command.arg(HANG_LIMIT.as_secs().to_string()).args(program).args(&arguments).current_dir(folder.path());
    command.env_clear().env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin").env("SNMP_PERSISTENT_DIR", file("snmp"));
    command.envs(row.env.iter().map(|(name, value)| (name, fill(value))));
    command.env("PYTHONWARNINGS", "ignore");
    let earlier = served.with(|device, _| device.plant().timeline().len());
    let start = Instant::now();
    let output = command.stdin(File::open(file("stdin")).unwrap()).output().expect("coreutils has `timeout`");

    let mut summary = output.status.code().map_or("killed".to_owned(), |code| code.to_string());
    let mut plugs = Vec::new();
    served.with(|device, now| {
        // An agent may end while a power cycle is still under way.
        device.advance(now + HANG_LIMIT);
        let changes = device
            .plant()
            .timeline()
            .iter()
            .skip(earlier)
            .map(|change| (&change.plug, change.power.to_string()));
        let pulses = device.plant().pulses().iter().map(|pulse| (&pulse.plug, pulse.command.to_string()));
        for (plug, event) in changes.chain(pulses) {
            summary += &format!(" {event}");
            plugs.push(plug.clone());
        }
    });
    summary += match row.watch {
        Some(ExtraEvidence::Stdout) if !output.stdout.is_empty() => " stdout",
        Some(ExtraEvidence::Stderr) if !output.stderr.is_empty() => " stderr",
        Some(ExtraEvidence::File) if file("debug.log").metadata().is_ok_and(|log| log.len() > 0) => " file",
        Some(ExtraEvidence::Waited) if start.elapsed() >= Duration::from_secs(3) => " waited",
        _ => "",
    };
    let mut stdout: Vec<String> = String::from_utf8_lossy(&output.stdout).lines().map(Into::into).collect();
    stdout.sort();
    let log = format!("{arguments:?} {stdin:?}: {}", String::from_utf8_lossy(&output.stderr).trim());
    RunObservation { summary, plugs, stdout, log }
}

fn serve(agent: &ComparedAgent, row: &OptionRow, options: &RunOptions) -> BoundEndpoint {
    let spec = agent.spec();
    let is_ssh = options.get("ssh").is_some_and(|value| value == "1");
    let carrier = if is_ssh { ConsoleCarrier::Ssh } else { ConsoleCarrier::Telnet };
    let face = match agent.name.as_str() {
        "xvm" => 1,
        _ => spec.faces.iter().position(|face| face.carrier() == Some(carrier)).unwrap_or(0),
    };
    // fence_xvm listens on the TCP port with the number of the device's UDP port, so no connection may have that one.
    let port = if agent.name == "xvm" { unused_port() } else { 0 };
    let address = match &row.host {
        Some(host) => SocketAddr::new(host.parse().unwrap(), port),
        None if row.default_port => SocketAddr::new(unused_address(), spec.faces[face].default_port()),
        None => SocketAddr::from((Ipv4Addr::LOCALHOST, port)),
    };
    let mut device = Device::new(spec, &Credentials { kg: row.kg.clone(), ..Credentials::default() }, 7);
    let count = device.plant().plugs().len();
    let power = if row.starts_off { Power::Off } else { Power::On };
    device.plant_mut().start_with(std::iter::repeat_n(power, count));
    if let Some(fault) = &row.fault {
        device.set_faults(Fault::parse_all(fault).unwrap());
    }
    BoundEndpoint::start(device, face, address).unwrap()
}

/// Returns a port that no other run has, below those that the kernel gives to connections.
fn unused_port() -> u16 {
    static NEXT: AtomicU16 = AtomicU16::new(20_000);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

/// Returns a loopback address that no other run has, so that every port on it is free.
fn unused_address() -> IpAddr {
    static NEXT: AtomicU32 = AtomicU32::new(Ipv4Addr::new(127, 1, 0, 1).to_bits());
    Ipv4Addr::from_bits(NEXT.fetch_add(1, Ordering::Relaxed)).into()
}
