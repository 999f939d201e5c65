//! Helpers that run the program and call its control interface.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::{Child, ChildStdout, Command, Output, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;

/// Returns a command for the program, without any variable of the caller that could change its behaviour.
pub(crate) fn fencelab() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_fencelab"));
    for name in [
        "GITHUB_ACTIONS",
        "FENCELAB_CORPUS",
        "FENCELAB_USER",
        "FENCELAB_PASSWORD",
        "FENCELAB_KG",
        "FENCELAB_LOG",
        "FENCELAB_BMC_USER",
        "FENCELAB_BMC_PASSWORD",
        "FENCELAB_BMC_KG",
        "FENCELAB_CONSOLE_USER",
        "FENCELAB_CONSOLE_PASSWORD",
        "FENCELAB_CONSOLE_IDENTITY",
        "FENCELAB_CONSOLE_PROMPT",
        "FENCELAB_SNMP_COMMUNITY",
        "FENCELAB_SNMP_USER",
        "FENCELAB_SNMP_PASSWORD",
        "FENCELAB_SNMP_AUTH",
        "FENCELAB_SNMP_PRIVACY",
        "FENCELAB_SNMP_PRIVACY_PASSWORD",
    ] {
        command.env_remove(name);
    }
    // A progress bar is shown only on a terminal that can move its cursor.
    command.env("TERM", "xterm");
    // The reports of tests must not replace those of the user's own runs.
    command.env("XDG_STATE_HOME", env!("CARGO_TARGET_TMPDIR"));
    command
}

/// Returns the root of the workspace.
pub(crate) fn workspace() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// Runs a command to its end.
pub(crate) fn run(command: &mut Command) -> Output {
    command
        .stdin(Stdio::null())
        .output()
        .unwrap_or_else(|error| panic!("{command:?}: {error}; is it installed?"))
}

/// Runs a command that must succeed, and returns its output.
pub(crate) fn succeed(command: &mut Command) -> String {
    let output = run(command);
    assert!(output.status.success(), "{command:?}: {}\n{}", output.status, all_output(&output));
    String::from_utf8(output.stdout).unwrap()
}

/// Returns standard output and standard error together.
pub(crate) fn all_output(output: &Output) -> String {
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

/// A running server process of ours. It is killed when dropped.
pub(crate) struct ServingProgram {
    child: Child,
    stdout: BufReader<ChildStdout>,
}

impl ServingProgram {
    pub(crate) fn start(command: &mut Command) -> Self {
        let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().unwrap();
        let stdout = BufReader::new(child.stdout.take().unwrap());
        Self { child, stdout }
    }

    /// Returns the next line that it prints.
    pub(crate) fn line(&mut self) -> String {
        let mut line = String::new();
        self.stdout.read_line(&mut line).unwrap();
        line
    }

    /// Waits for the next JSON line, which announces that it is ready.
    pub(crate) fn ready(&mut self) -> Value {
        let line = self.line();
        serde_json::from_str(&line).unwrap_or_else(|error| panic!("{line:?}: {error}"))
    }

    /// Ends it with a signal, and returns its exit code.
    pub(crate) fn end(mut self, signal: Signal) -> Option<i32> {
        kill(Pid::from_raw(self.child.id().try_into().unwrap()), signal).unwrap();
        self.child.wait().unwrap().code()
    }
}

impl Drop for ServingProgram {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Sends a request to the control interface, and returns the status and the JSON of the answer.
pub(crate) fn ask(control: &Value, method: &str, path: &str, body: &str, header: &str) -> (u16, Value) {
    let (status, body) = request(control, method, path, body, header);
    (status, serde_json::from_str(&body).unwrap_or_else(|error| panic!("{status} {body}: {error}")))
}

/// Sends a request to the control interface, and returns the status and the body of the answer.
pub(crate) fn request(control: &Value, method: &str, path: &str, body: &str, header: &str) -> (u16, String) {
    let host = control.as_str().unwrap().strip_prefix("http://").unwrap();
    let mut stream = TcpStream::connect(host).unwrap();
    let length = body.len();
    write!(stream, "{method} {path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\nContent-Length: {length}\r\n{header}\r\n{body}").unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    let status = answer.split(' ').nth(1).unwrap().parse().unwrap();
    let (_, body) = answer.split_once("\r\n\r\n").unwrap();
    (status, body.to_owned())
}
