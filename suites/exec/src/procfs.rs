//! What `/proc` says about a process.

use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;
use std::{fmt, fs};

/// How a program was started. Its arguments and variables may hold secrets.
#[derive(Clone, Default)]
pub struct ProgramCall {
    /// The id of its process.
    pub process: u32,
    /// Its file.
    pub program: PathBuf,
    /// Its arguments, from its own name on.
    pub arguments: Vec<OsString>,
    /// Its environment, as `NAME=VALUE`.
    pub variables: Vec<OsString>,
    /// Its current folder.
    pub folder: PathBuf,
}

impl ProgramCall {
    /// Reads a process. What fencelab may not see stays empty.
    pub(crate) fn read(process: u32) -> Self {
        Self {
            process,
            program: fs::read_link(file_of(process, "exe")).unwrap_or_default(),
            arguments: read_list(process, "cmdline"),
            variables: read_list(process, "environ"),
            folder: fs::read_link(file_of(process, "cwd")).unwrap_or_default(),
        }
    }

    /// Returns the name of the program's file.
    #[must_use]
    pub fn name(&self) -> String {
        self.program.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Returns the value of a variable.
    #[must_use]
    pub fn variable(&self, name: &str) -> Option<&str> {
        self.variables.iter().find_map(|entry| entry.to_str()?.strip_prefix(name)?.strip_prefix('='))
    }
}

impl fmt::Debug for ProgramCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ProgramCall").field("program", &self.program).finish_non_exhaustive()
    }
}

/// Some fields of `/proc/PID/stat`.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct ProcessState {
    pub(crate) name: String,
    /// A letter, such as `S` for a process that sleeps.
    pub(crate) state: char,
    pub(crate) parent: u32,
    pub(crate) session: u32,
    /// With the id, the time of its start tells it from every other process.
    pub(crate) started: u64,
}

impl ProcessState {
    pub(crate) fn read(process: u32) -> Option<Self> {
        let text = String::from_utf8_lossy(&fs::read(file_of(process, "stat")).ok()?).into_owned();
        let (name, rest) = text.split_once('(')?.1.rsplit_once(") ")?;
        let fields = Vec::from_iter(rest.split(' '));
        Some(Self {
            name: name.to_owned(),
            state: fields.first()?.parse().ok()?,
            parent: fields.get(1)?.parse().ok()?,
            session: fields.get(3)?.parse().ok()?,
            started: fields.get(19)?.parse().ok()?,
        })
    }
}

pub(crate) fn file_of(process: u32, name: &str) -> PathBuf {
    format!("/proc/{process}/{name}").into()
}

fn read_list(process: u32, name: &str) -> Vec<OsString> {
    let bytes = fs::read(file_of(process, name)).unwrap_or_default();
    let entries =
        bytes.split_inclusive(|byte| *byte == 0).map(|entry| entry.strip_suffix(&[0]).unwrap_or(entry));
    entries.map(|entry| OsStr::from_bytes(entry).to_owned()).collect()
}
