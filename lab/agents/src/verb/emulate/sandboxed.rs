//! `fencelab emulate DEVICE -- COMMAND`: runs a confined command in a sandbox, in which only the device can be reached.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use anyhow::Context;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::scratch::ScratchFolder;
use fencelab_common::signals::{ShutdownSignals, runtime};
use fencelab_devices::spec::{FaceTransport, SandboxSpec};
use fencelab_devices::{Device, DeviceSpec, HttpFace};
use fencelab_exec::agent_sandbox::{self, CaseSandbox, SandboxPool, SandboxedCall};
use fencelab_exec::testability::{named_programs, sandbox_of_program};
use fencelab_serve::{BoundEndpoint, DeviceHandle, EndpointSecurity, stand_in};
use fencelab_suites::model::account::Account;

use super::{EmulateArgs, ending};
use crate::credentials;
use crate::emulation_recorder::EmulationRecorder;
use crate::protocol::stand_ins;

/// The only variables that the command inherits.
const INHERITED: [&str; 3] = ["LD_LIBRARY_PATH", "PYTHONPATH", "TERM"];
/// The file in the home that holds the options of the device, as an agent reads them from standard input.
const OPTIONS_FILE: &str = "options";

pub(super) fn run(args: &EmulateArgs, spec: &Arc<DeviceSpec>) -> Result<ExitKind, VerbError> {
    let _scratch = ScratchFolder::start();
    runtime()?.block_on(serve(args, spec))
}

async fn serve(args: &EmulateArgs, spec: &Arc<DeviceSpec>) -> Result<ExitKind, VerbError> {
    let words = &args.client;
    let mut signals = ShutdownSignals::catch()?;
    let env = INHERITED
        .iter()
        .filter_map(|name| Some(((*name).to_owned(), credentials::variable(name)?)))
        .collect();
    let programs = named_programs(words);
    let programs: Vec<&Path> = programs.iter().map(PathBuf::as_path).collect();
    let of_programs = || programs.iter().copied().find_map(sandbox_of_program);
    let table = spec.sandbox.clone().or_else(of_programs).unwrap_or_default();
    let sandbox = agent_sandbox::check_support(&table)
        .and_then(|()| SandboxPool::default().lease(table, &programs, &env));
    let mut sandbox = sandbox.context("the command was not started").or_exit(ExitKind::System)?;

    let mut device = Device::new(Arc::clone(spec), &credentials::lab(), args.seed);
    super::prepare(&mut device, args)?;
    let device = DeviceHandle::new(device);
    let record = |path: &PathBuf| EmulationRecorder::create(path, args.force, spec, &device);
    let mut recorder = args.record.as_ref().map(record).transpose()?;
    let faces = spec.faces.iter().enumerate().filter(|(_, face)| face.transport() != FaceTransport::Serial);
    let usual = faces.map(|(number, face)| (number, (Ipv4Addr::LOCALHOST, face.default_port()).into()));
    let endpoints: Result<Vec<_>, _> = usual
        .map(|(face, usual)| sandbox.serve(&device, face, usual, &EndpointSecurity::default()))
        .collect();
    let endpoints = endpoints.context("cannot listen in the sandbox").or_exit(ExitKind::Network)?;
    let Some(first) = endpoints.first() else {
        return Err(VerbError::new(
            ExitKind::Usage,
            "a serial line cannot be served in a sandbox; leave out the command",
        ));
    };

    let home = tempfile::tempdir().or_exit(ExitKind::System)?;
    let command = prepare_command(words, spec, &sandbox, first, home.path(), env);
    let mut command = tokio::process::Command::from(
        command.context("cannot prepare the sandbox").or_exit(ExitKind::System)?,
    );
    let status = tokio::select! {
        status = command.kill_on_drop(true).status() => status.or_exit(ExitKind::Command)?,
        () = signals.wait() => return Err(VerbError::new(ExitKind::Command, "the command was interrupted")),
    };
    if let Some(recorder) = &mut recorder {
        recorder.finish()?;
    }
    first.with(ending::print_plugs);
    ending::exit(status)
}

/// Returns the options of the device. If it needs a login and does not say how an agent gets that, the usual options are added.
fn options_with_account(spec: &DeviceSpec) -> BTreeMap<String, String> {
    let mut options = spec.options.clone();
    let has_login = spec
        .faces
        .first()
        .and_then(|face| face.downcast_ref::<HttpFace>())
        .is_some_and(HttpFace::requires_login);
    let is_given = options.values().any(|value| value.contains(SandboxSpec::PASSWORD))
        || spec.sandbox.as_ref().is_some_and(|sandbox| sandbox.uses(SandboxSpec::PASSWORD));
    if has_login && !is_given {
        let usual = [("username", SandboxSpec::USER), ("password", SandboxSpec::PASSWORD)];
        options.extend(usual.map(|(name, value)| (name.to_owned(), value.to_owned())));
    }
    options
}

/// Writes the files of the sandbox, and returns the command with its placeholders filled in.
fn prepare_command(
    words: &[String],
    spec: &DeviceSpec,
    sandbox: &CaseSandbox,
    endpoint: &BoundEndpoint,
    home: &Path,
    mut env: BTreeMap<String, String>,
) -> std::io::Result<Command> {
    let login = credentials::lab();
    let account = &Account { user: login.user, password: login.password };
    let call = SandboxedCall {
        host: &endpoint.address.ip().to_string(),
        port: endpoint.address.port(),
        user: &account.user,
        password: &account.password,
        home,
        authority: None,
    };
    let values = sandbox.prepare(&call, &mut env)?;
    let options = options_with_account(spec);
    let options = options.iter().map(|(name, value)| format!("{name}={}\n", values.fill(value)));
    std::fs::write(home.join(OPTIONS_FILE), String::from_iter(options))?;

    let folder = home.join("stand-ins");
    let tools = spec.faces.get(endpoint.face).map(|face| face.programs()).unwrap_or_default();
    if !tools.is_empty() {
        stand_in::write_folder(&folder, &tools, call.host, call.port)?;
        let others = env.remove("PATH").unwrap_or_else(|| values.fill("{path}"));
        env.insert("PATH".to_owned(), format!("{}:{others}", folder.display()));
    }
    let mut words = stand_ins::substitute(words, &folder).into_iter().map(|word| values.fill(&word));
    let program = words.next().unwrap_or_default();
    // The command starts in the home, where a relative path leads nowhere.
    let program: OsString =
        if program.contains('/') { std::path::absolute(program)?.into() } else { program.into() };
    let mut command = sandbox.command(&program, home, env)?;
    command.args(words);
    Ok(command)
}
