//! Runs a real program in place of its stand-in, passes its input and output on unchanged, and reports them to the recorder.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, Read, Write};
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Command, Stdio};

use fencelab_wire::command::{CommandAnswer, CommandCall, CommandMessage, is_secret_variable};
use nix::sys::prctl::set_pdeathsig;
use nix::sys::signal::Signal;

use super::input::WatchedInput;
use super::output::{WatchedOutput, have_one_reader};
use super::signals::{HeldSignals, end_by};
use crate::run::exit_code;

/// The first argument with which a script starts this program as a wrapper.
pub const VERB: &str = "wrap-program";

/// The argument with which a wrapper starts this program to become the real one.
const BECOME: &str = "--become";

/// The exit code of a shell for a program that cannot be run (POSIX.1, 2.8.2).
const CANNOT_RUN: u8 = 126;

/// Acts as a wrapper, and returns its exit code. `arguments` are the recorder's socket, the name and the path of the program, and
/// then the program's own.
#[must_use]
pub fn run(arguments: &[OsString]) -> u8 {
    let result = match arguments {
        [first, path, arguments @ ..] if first == BECOME => Err(become_program(path, arguments)),
        [socket, name, path, arguments @ ..] => wrap(socket, name, path, arguments),
        _ => Err(io::Error::other("this command is only for the wrapper scripts that fencelab writes")),
    };
    result.unwrap_or_else(|error| {
        let _ = writeln!(io::stderr(), "fencelab: cannot run a program for the recorder: {error}");
        CANNOT_RUN
    })
}

/// Becomes the real program. An agent kills a program that takes too long, and that must end the real one and not only its wrapper.
fn become_program(path: &OsString, arguments: &[OsString]) -> io::Error {
    match HeldSignals::release().and_then(|()| Ok(set_pdeathsig(Signal::SIGKILL)?)) {
        Ok(()) => Command::new(path).args(arguments).exec(),
        Err(error) => error,
    }
}

/// Reports the call, runs the program with its streams watched, and reports its input and its answer. Returns its exit code.
///
/// The child is this program once more, which sets itself up in `become_program` and then executes the real one.
fn wrap(socket: &OsString, name: &OsString, path: &OsString, arguments: &[OsString]) -> io::Result<u8> {
    let text = |word: &OsString| word.to_string_lossy().into_owned();
    let mut call = CommandCall {
        program: text(name),
        arguments: arguments.iter().map(text).collect(),
        variables: login_variables(),
        input: String::new(),
    };
    let mut recorder = UnixStream::connect(socket)?;
    recorder.write_all(&call.to_line())?;
    recorder.read_exact(&mut [0]).map_err(|_| io::Error::other("the recorder has not accepted the call"))?;

    let signals = HeldSignals::hold()?;
    let (input, stdin) = WatchedInput::start(io::stdin().as_fd())?;
    let (stdout, to_stdout) = WatchedOutput::start(io::stdout().as_fd())?;
    let (stderr, to_stderr) = if have_one_reader([io::stdout().as_fd(), io::stderr().as_fd()]) {
        (None, to_stdout.try_clone()?)
    } else {
        WatchedOutput::start(io::stderr().as_fd()).map(|(output, pipe)| (Some(output), pipe))?
    };
    let mut child = Command::new(std::env::current_exe()?)
        .args([VERB, BECOME])
        .arg(path)
        .args(arguments)
        .stdin(stdin.unwrap_or_else(Stdio::inherit))
        .stdout(to_stdout)
        .stderr(to_stderr)
        .spawn()?;
    signals.forward_to(child.id());
    let status = child.wait()?;
    let exit = exit_code(status).and_then(|code| u8::try_from(code).ok()).unwrap_or(u8::MAX);
    let (stdout, stderr) = (stdout.finish(), stderr.map(WatchedOutput::finish).unwrap_or_default());
    match input.finish() {
        Ok(bytes) => call.input = String::from_utf8_lossy(&bytes).into_owned(),
        Err(error) => {
            drop(writeln!(io::stderr(), "fencelab: cannot pass on the input of {}: {error}", call.program))
        }
    }
    // The program has run, so the agent must learn its result even if the recorder has gone.
    let report = [call.to_line(), CommandAnswer { stdout, stderr, exit }.to_line()].concat();
    // The recorder hangs up when it has taken the report.
    let _ = recorder.write_all(&report).and_then(|()| recorder.read(&mut [0]));
    if let Some(signal) = status.signal() {
        // The exit code says the same to a shell.
        let _ = end_by(signal);
    }
    Ok(exit)
}

/// Returns the variables whose names say that they hold a login. All others are private to the site.
fn login_variables() -> BTreeMap<String, String> {
    let is_user = |name: &str| name.ends_with("_USER") || name.ends_with("_USERNAME");
    let is_login = |name: &str| {
        !["FENCELAB_", "SUDO_"].iter().any(|start| name.starts_with(start))
            && (is_secret_variable(name) || is_user(name))
    };
    let variables = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    variables.filter(|(name, _)| is_login(name)).collect()
}
