//! Runs a real program in place of its stand-in, passes its input and output on unchanged, and reports them to the recorder.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, Read, Write};
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, Receiver};

use fencelab_wire::command::{CommandAnswer, CommandCall, CommandMessage, MESSAGE_MAX, is_secret_variable};
use nix::sys::prctl::set_pdeathsig;
use nix::sys::signal::Signal;

use super::input::WatchedInput;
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
        _ => Err(io::Error::other("this verb is only for the scripts that fencelab writes")),
    };
    result.unwrap_or_else(|error| {
        let _ = writeln!(io::stderr(), "fencelab: cannot run a program for the recorder: {error}");
        CANNOT_RUN
    })
}

/// Becomes the real program. An agent kills a program that takes too long, and that must end the real one and not only its wrapper.
fn become_program(path: &OsString, arguments: &[OsString]) -> io::Error {
    match set_pdeathsig(Signal::SIGKILL) {
        Ok(()) => Command::new(path).args(arguments).exec(),
        Err(error) => error.into(),
    }
}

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
    let (input, stdin) = WatchedInput::start(io::stdin().as_fd())?;
    let mut child = Command::new(std::env::current_exe()?)
        .args([VERB, BECOME])
        .arg(path)
        .args(arguments)
        .stdin(stdin.unwrap_or_else(Stdio::inherit))
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()?;
    let stdout = child.stdout.take().map(|from| copy(from, io::stdout()));
    let stderr = child.stderr.take().map(|from| copy(from, io::stderr()));
    let exit = exit_code(child.wait()?).and_then(|code| u8::try_from(code).ok()).unwrap_or(u8::MAX);
    let [stdout, stderr] = [stdout, stderr].map(|pieces| joined(pieces.into_iter().flatten()));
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

/// Copies a stream in a thread, and returns the pieces. More than a message can hold are not kept.
fn copy(mut from: impl Read + Send + 'static, mut to: impl Write + Send + 'static) -> Receiver<Vec<u8>> {
    let (sender, pieces) = mpsc::channel();
    std::thread::spawn(move || {
        let mut piece = [0; 4096];
        let mut kept = 0;
        while let Ok(length @ 1..) = from.read(&mut piece) {
            if kept <= MESSAGE_MAX {
                kept += length;
                let _ = sender.send(piece[..length].to_vec());
            }
            if to.write_all(&piece[..length]).and_then(|()| to.flush()).is_err() {
                break;
            }
        }
    });
    pieces
}

fn joined(pieces: impl Iterator<Item = Vec<u8>>) -> String {
    String::from_utf8_lossy(&pieces.flatten().collect::<Vec<u8>>()).into_owned()
}
