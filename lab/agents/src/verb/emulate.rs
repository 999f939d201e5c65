//! `fencelab emulate DEVICE...`: serves emulated devices on sockets and pseudo-terminals.

mod announcement;
mod client;
mod ending;
mod endpoints;
mod sandboxed;

use std::io::IsTerminal;
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use clap::Args;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::signals::{ShutdownSignals, raise_file_limit, runtime};
use fencelab_common::{address, output};
use fencelab_corpus::CorpusArgs;
use fencelab_devices::fault::{Fault, FaultError, FaultKind};
use fencelab_devices::spec::DeviceLabels;
use fencelab_devices::time::Pace;
use fencelab_devices::{Credentials, Device, DeviceSpec, Power, SiteVariation};
use fencelab_exec::testability::{named_programs, refuse_confined, sandbox_of_program};
use fencelab_hardware::machine::Machine;
use fencelab_serve::{BoundEndpoint, DeviceHandle};

use crate::authority;
use crate::control::{self, ControlState, EmulatedDevice};
use crate::credentials;
use crate::emulation_recorder::EmulationRecorder;
use crate::lab_error::lab_failure;
use crate::protocol::SharePort;
use crate::transcript_file;

/// How often recordings are written and commands passed to neighbours.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Options of `emulate`.
#[derive(Args, Debug)]
#[command(
    after_help = "When an endpoint is ready, fencelab prints one line of JSON with its address, port and login. \
Emulated devices run until Ctrl-C, or until the command ends.

Examples:
  fencelab emulate dell/idrac9 --port 6230           a BMC on port 6230 of this machine
  fencelab emulate apc/rpdu --control 8080           a PDU; port 8080 serves what its outlets really do
  fencelab emulate my/pdu --plug 3=off               a device that `fencelab learn` made, with one outlet off
  fencelab emulate hpe/ilo4 --fault 'not-done@off'   a BMC that acknowledges `off` and does nothing
  fencelab emulate generic/bmc --port 6230 --power system=libvirt:node1
  fencelab emulate hpe/ilo4 -- ipmitool -I lanplus -H {host} -p {port} -U lab -P fencelab chassis power off"
)]
pub struct EmulateArgs {
    /// The devices: vendor/model, as `fencelab list` shows them, a folder with a device.toml, or a transcript (*.jsonl).
    #[arg(required = true, value_name = "DEVICE")]
    devices: Vec<String>,
    #[command(flatten)]
    corpus: CorpusArgs,
    /// Change the variant or layout of each device, for example variant=aos-7 or plugs=8 (see Shapes in
    /// devices/DEVICE.md).
    #[arg(long, value_name = "SHAPE")]
    shape: Option<SiteVariation>,
    /// The number of copies of each device.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    count: u32,
    /// The address to listen on.
    #[arg(long, value_name = "ADDR", default_value_t = IpAddr::V4(Ipv4Addr::LOCALHOST))]
    listen: IpAddr,
    /// Allow listening on addresses that other machines can reach.
    #[arg(long)]
    expose: bool,
    /// The port of the first endpoint; the others get the ports after it. With 0 the system chooses free ports.
    #[arg(long, value_name = "N", default_value_t = 0)]
    port: u16,
    /// Give each device its own address, counting up from --listen, instead of its own port.
    #[arg(long)]
    own_address: bool,
    /// Serve all SNMP devices on one port. A client selects a device with the community PASSWORD@NUMBER or the
    /// context NUMBER.
    #[arg(long, value_enum, value_name = "WHAT", conflicts_with = "own_address")]
    share_port: Option<SharePort>,
    /// The initial power state of a plug.
    #[arg(long, value_name = "PLUG=on|off")]
    plug: Vec<PlugPower>,
    /// Answer and switch immediately, without the device's delays. Delays from injected faults still apply.
    #[arg(long)]
    no_delays: bool,
    /// Let plugs power a real machine: libvirt:DOMAIN, docker:NAME, podman:NAME, run:COMMAND, or a command with
    /// {on|off} in it.
    ///
    /// PLUG@N is a plug of device N, counted from 0. For a machine with several power feeds, list all its plugs,
    /// for example 3,11=MACHINE. May be repeated.
    #[arg(long, value_name = "PLUG=MACHINE")]
    power: Vec<Machine>,
    /// Read the machines that plugs power from a file, with their names, delays and loads
    /// (docs/devices/machines.md).
    #[arg(long, value_name = "FILE")]
    nodes: Option<PathBuf>,
    /// The serial numbers that the devices report, in the order of the devices.
    #[arg(long, value_name = "SERIAL", value_delimiter = ',')]
    serial: Vec<String>,
    /// Inject a fault, for example 'drop@from-device,status,first=2'. `fencelab list faults` shows all faults.
    #[arg(long, value_name = "EXPR", value_parser = parse_faults)]
    fault: Vec<FaultList>,
    /// Serve the control interface on this port: the true state of all plugs, as JSON and as a live page
    /// (docs/devices/control.md).
    ///
    /// The default address is 127.0.0.1. With port 0 the system chooses a free port.
    #[arg(long, value_name = "[ADDR:]PORT")]
    control: Option<control::ControlAddress>,
    /// Record the dialogue as a transcript. Only for a single device.
    #[arg(long, value_name = "FILE")]
    record: Option<PathBuf>,
    /// Write the CA certificate that HTTPS clients need to verify the devices.
    #[arg(long, value_name = "FILE")]
    ca: Option<PathBuf>,
    /// Overwrite the files of --record and --ca if they exist.
    #[arg(long)]
    force: bool,
    /// The seed for the random values that a device generates, such as session numbers.
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// The command to run against the device. fencelab replaces {host}, {port}, {user} and {password} in the
    /// command's arguments. Use a placeholder such as {ssh-port} for an additional protocol, and {path} for a
    /// serial line. fencelab exits with 1 if the command fails.
    ///
    /// If you use neither {port} nor --port, the command runs in a private network, where the device listens on its
    /// standard ports on 127.0.0.1. A cloud agent, and any command on a device that describes a sandbox, runs in
    /// that sandbox (docs/reference/sandbox.md). It starts in an empty home folder, where the file `options`
    /// contains the device's options.
    #[arg(last = true, value_name = "COMMAND")]
    client: Vec<String>,
}

impl EmulateArgs {
    fn has_command(&self) -> bool {
        !self.client.is_empty()
    }

    /// Returns whether an option places the device on this machine, where a sandbox could not reach it.
    fn leaves_sandbox(&self) -> bool {
        self.port != 0
            || self.listen != Ipv4Addr::LOCALHOST
            || self.share_port.is_some()
            || self.control.is_some()
    }
}

/// The value of `--plug`: `PLUG=on` or `PLUG=off`.
#[derive(Clone, Debug)]
struct PlugPower {
    plug: String,
    power: Power,
}

impl FromStr for PlugPower {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.rsplit_once('=') {
            Some((plug, "on")) => Ok(Self { plug: plug.to_owned(), power: Power::On }),
            Some((plug, "off")) => Ok(Self { plug: plug.to_owned(), power: Power::Off }),
            _ => Err(String::from("write PLUG=on or PLUG=off")),
        }
    }
}

/// The faults of one expression on the command line.
#[derive(Clone, Debug)]
pub(crate) struct FaultList(pub(crate) Vec<Fault>);

/// Reads a fault expression of the command line.
pub(crate) fn parse_faults(text: &str) -> Result<FaultList, FaultError> {
    Fault::parse_all(text).map(FaultList)
}

pub fn run(args: EmulateArgs) -> Result<ExitKind, VerbError> {
    address::check_listen_address(args.listen, args.expose)?;
    if let Some(control) = &args.control {
        address::check_listen_address(control.socket.ip(), args.expose)?;
    }
    if let Some(path) = &args.record {
        if args.devices.len() > 1 || args.count > 1 {
            let words = "--record needs one device, because a transcript holds the dialogue of one device; name one DEVICE, without --count";
            return Err(VerbError::new(ExitKind::Usage, words));
        }
        output::check_writable(path, args.force)?;
    }
    if let Some(path) = &args.ca {
        authority::write_certificate(path, args.force)?;
    }
    let mut machines =
        args.nodes.as_deref().map(Machine::load).transpose().map_err(lab_failure)?.unwrap_or_default();
    machines.extend(args.power.iter().cloned());
    check_password(&args, &machines)?;
    let specs = labelled_specs(&args, &mut machines)?;
    check_states(&args, &specs)?;
    if args.has_command() {
        return run_command(&args, &specs, machines);
    }
    if let Some(spec) = specs.iter().find(|spec| spec.sandbox.is_some() && std::io::stderr().is_terminal()) {
        eprintln!(
            "warning: the agents of {0} may connect to other addresses; run them with `fencelab emulate {0} -- COMMAND`",
            spec.id
        );
    }
    raise_file_limit();
    runtime()?.block_on(serve(&args, &specs, machines))
}

/// Refuses to let other machines switch real ones with the password that the manual shows.
fn check_password(args: &EmulateArgs, machines: &[Machine]) -> Result<(), VerbError> {
    if machines.is_empty()
        || args.listen.is_loopback()
        || credentials::lab().password != Credentials::default().password
    {
        return Ok(());
    }
    let words = format!(
        "anyone who reaches {} could switch your machines with fencelab's published password; set {} to a password of your own",
        args.listen,
        credentials::LAB_PASSWORD
    );
    Err(VerbError::new(ExitKind::Refused, words))
}

/// Serves one device for as long as a command runs.
fn run_command(
    args: &EmulateArgs,
    specs: &[Arc<DeviceSpec>],
    machines: Vec<Machine>,
) -> Result<ExitKind, VerbError> {
    let [spec] = specs else {
        return Err(VerbError::new(
            ExitKind::Usage,
            "a command can run against only one device; name one DEVICE",
        ));
    };
    let can_be_sandboxed = !args.leaves_sandbox() && machines.is_empty();
    let is_confined = spec.sandbox.is_some() || refuse_confined(&args.client).is_err();
    if !(is_confined || can_be_sandboxed && ignores_given_port(&args.client)) {
        return runtime()?.block_on(serve(args, specs, machines));
    }
    if !can_be_sandboxed {
        let words = format!(
            "this command runs against {} only in a sandbox; leave out --port, --listen, --control and machines",
            spec.id
        );
        return Err(VerbError::new(ExitKind::Usage, words));
    }
    sandboxed::run(args, spec)
}

/// Returns whether a command passes the device's port to an agent that uses the standard port anyway. Outside a sandbox,
/// the agent would reach a service of this machine.
fn ignores_given_port(words: &[String]) -> bool {
    words.iter().any(|word| word.contains("port}"))
        && named_programs(words)
            .iter()
            .filter_map(|path| sandbox_of_program(path))
            .any(|it| it.has_fixed_port)
}

/// Refuses a fault `state` that none of the devices can have, because it would silently do nothing.
fn check_states(args: &EmulateArgs, specs: &[Arc<DeviceSpec>]) -> Result<(), VerbError> {
    let faults = args.fault.iter().flat_map(|faults| &faults.0);
    for fault in faults.filter(|fault| matches!(fault.kind, FaultKind::State(_))) {
        // This is `None` if any device can have the fault.
        let reasons: Option<Vec<String>> = specs.iter().map(|spec| spec.check_fault(fault).err()).collect();
        if let Some(why) = reasons.unwrap_or_default().first() {
            return Err(VerbError::new(
                ExitKind::Input,
                format!("the fault `{fault}` cannot be applied, because {why}"),
            ));
        }
    }
    Ok(())
}

/// Returns the description of the device or the transcript with this name.
fn load_spec(args: &EmulateArgs, name: &str) -> Result<Arc<DeviceSpec>, VerbError> {
    let path = Path::new(name);
    if path.is_file() && path.extension().is_some_and(|extension| extension == "jsonl") {
        if args.shape.is_some() || !args.plug.is_empty() || !args.serial.is_empty() || args.has_command() {
            let words = format!(
                "{name} is served as it was recorded, without --shape, --plug, --serial or a command; \
                 `fencelab replay {name} -- COMMAND` runs a command against it"
            );
            return Err(VerbError::new(ExitKind::Usage, words));
        }
        return DeviceSpec::from_transcript(transcript_file::read(path)?).or_exit(ExitKind::Input);
    }

    let mut spec = args.corpus.device(name)?;
    if let Some(shape) = &args.shape {
        spec = DeviceSpec::load_shaped(&spec.folder, shape).or_exit(ExitKind::Input)?;
    }
    Ok(if args.no_delays { spec.at_pace(Pace::INSTANT) } else { spec })
}

/// Returns the description of each device, with its serial number and the names of the machines at its outlets.
fn labelled_specs(args: &EmulateArgs, machines: &mut [Machine]) -> Result<Vec<Arc<DeviceSpec>>, VerbError> {
    let copies = |spec| std::iter::repeat_n(spec, args.count as usize);
    let described = args.devices.iter().map(|name| load_spec(args, name)).collect::<Result<Vec<_>, _>>()?;
    let mut specs: Vec<_> = described.into_iter().flat_map(copies).collect();
    if args.serial.len() > specs.len() {
        return Err(VerbError::new(
            ExitKind::Usage,
            "--serial has more serial numbers than there are devices",
        ));
    }
    let mut names = Machine::connect(machines, &specs).map_err(lab_failure)?;
    for (number, spec) in specs.iter_mut().enumerate() {
        *spec = spec.labelled(&DeviceLabels {
            serial: args.serial.get(number).cloned(),
            names: names.remove(&number).unwrap_or_default(),
        });
    }
    Ok(specs)
}

async fn serve(
    args: &EmulateArgs,
    specs: &[Arc<DeviceSpec>],
    machines: Vec<Machine>,
) -> Result<ExitKind, VerbError> {
    let mut signals = ShutdownSignals::catch()?;
    let sandbox = client::isolate(args)?;
    let (sockets, emulated) = endpoints::start(args, specs, sandbox.as_ref())?;
    let handles: Vec<DeviceHandle> = emulated.iter().map(|device| device.shared.clone()).collect();
    let machines = machines
        .into_iter()
        .map(|machine| machine.start(&handles))
        .collect::<Result<_, _>>()
        .map_err(lab_failure)?;
    let state = Arc::new(ControlState { devices: emulated, machines, lab: None });
    let emulated = &state.devices;
    let mut recorder = match (&args.record, specs.first(), emulated.first()) {
        (Some(path), Some(spec), Some(device)) => {
            Some(EmulationRecorder::create(path, args.force, spec, &device.shared)?)
        }
        _ => None,
    };
    let control = match &args.control {
        Some(bind) => Some(control::serve(bind.clone(), Arc::clone(&state)).await?),
        None => None,
    };
    let announcement = announcement::ready(emulated, control, args.share_port, &sockets);
    let upkeep = keep_up(recorder.as_mut(), if emulated.len() > 1 { emulated } else { &[] });

    let ended = if let Some(device) = emulated.first().filter(|_| args.has_command()) {
        // Standard output belongs to the command.
        eprintln!("{}", announcement.trim_end());
        let tools = sockets.stand_ins.values().next().map(PathBuf::as_path);
        let status = tokio::select! {
            status = client::run(&args.client, device, sandbox.as_ref(), tools, &mut signals) => status,
            error = upkeep => Err(error),
        };
        sockets.served.iter().for_each(BoundEndpoint::catch_up);
        device.shared.with(ending::print_plugs);
        status.and_then(ending::exit)
    } else {
        output::to_stdout(announcement.as_bytes())?;
        if std::io::stderr().is_terminal() {
            eprint!("{}", announcement::examples(emulated, control, args.share_port, &sockets));
        }
        tokio::select! {
            () = signals.wait() => Ok(ExitKind::Success),
            error = upkeep => Err(error),
        }
    };
    drop(sockets);
    if let Some(recorder) = &mut recorder {
        recorder.finish()?;
    }
    ended
}

/// Writes the recording, and passes commands between neighbours. It ends only with an error.
async fn keep_up(mut recorder: Option<&mut EmulationRecorder>, neighbours: &[EmulatedDevice]) -> VerbError {
    // Each poll costs a jump of a virtual clock, so none is made before there can be work.
    if recorder.is_none() {
        let Some(device) = neighbours.first() else { return std::future::pending().await };
        device.any_may_misdirect.wait().await;
    }
    let mut poll = tokio::time::interval(POLL_INTERVAL);
    loop {
        poll.tick().await;
        if let Some(Err(error)) = recorder.as_mut().map(|recorder| recorder.write()) {
            return error;
        }
        pass_to_neighbours(neighbours);
    }
}

/// Applies `--plug`, `--fault` and the times of a transcript to a device.
fn prepare(device: &mut Device, args: &EmulateArgs) -> Result<(), VerbError> {
    if device.replay_outcome().is_some() {
        device.keep_recorded_timing(!args.no_delays);
    }
    for wanted in &args.plug {
        if !device.plant_mut().set(Duration::ZERO, &wanted.plug, wanted.power) {
            let known: Vec<&str> = device.plant().plugs().iter().map(fencelab_devices::Plug::name).collect();
            let words = format!(
                "{} has no plug `{}`; its plugs are: {}",
                device.spec().id,
                wanted.plug,
                known.join(", ")
            );
            return Err(VerbError::new(ExitKind::Input, words));
        }
    }
    let faults: Vec<Fault> = args.fault.iter().flat_map(|faults| faults.0.clone()).collect();
    if !faults.is_empty() {
        device.set_faults(faults);
    }
    Ok(())
}

/// Passes on the orders that a `wrong-plug` fault of a device with one plug sends to the next device.
fn pass_to_neighbours(emulated: &[EmulatedDevice]) {
    let pairs = emulated.iter().zip(emulated.iter().cycle().skip(1));
    for (device, next) in pairs.filter(|(device, _)| device.may_misdirect.load(Ordering::Relaxed)) {
        for command in device.shared.with(|device, _| device.take_neighbour_commands()) {
            next.shared.with(|device, _| device.apply_neighbour_command(&command));
        }
    }
}
