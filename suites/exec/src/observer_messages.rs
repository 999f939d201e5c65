//! The messages between an observed program and the observer. Each is a list of fields that end with a zero byte.
//!
//! A question begins with its kind, and with the id of the process that it is about, unless that process asks by itself.

use std::ffi::{OsStr, OsString};
use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::UnixStream;
use std::path::Path;

/// The observer's socket in its folder.
pub(crate) const SOCKET_FILE: &str = "observer";
/// The library cuts a longer question off.
const MESSAGE_BYTES: u64 = 8192;

pub(crate) type Fields = Vec<OsString>;

/// Where a contact goes.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Route {
    /// To the peer.
    Direct,
    /// To this address on loopback. The program still sees the peer's address.
    Redirected(SocketAddr),
    /// Nowhere. The call fails with this `errno`.
    Refused(i32),
}

/// Returns the observer's answer, which is empty if the observer has ended.
pub(crate) fn ask(folder: &Path, question: &[&OsStr]) -> Fields {
    try_ask(folder, question).unwrap_or_default()
}

fn try_ask(folder: &Path, question: &[&OsStr]) -> io::Result<Fields> {
    let mut observer = UnixStream::connect(folder.join(SOCKET_FILE))?;
    write(&mut observer, question)?;
    observer.shutdown(Shutdown::Write)?;
    read(&mut observer)
}

pub(crate) fn read(stream: &mut UnixStream) -> io::Result<Fields> {
    let mut bytes = Vec::new();
    stream.take(MESSAGE_BYTES + 1).read_to_end(&mut bytes)?;
    let whole = bytes.split_inclusive(|byte| *byte == 0).filter_map(|field| field.strip_suffix(&[0]));
    Ok(whole.map(|field| OsStr::from_bytes(field).to_owned()).collect())
}

pub(crate) fn write(stream: &mut UnixStream, fields: &[impl AsRef<OsStr>]) -> io::Result<()> {
    let mut bytes =
        Vec::from_iter(fields.iter().flat_map(|field| [field.as_ref().as_bytes(), &[0]].concat()));
    bytes.truncate(MESSAGE_BYTES as usize);
    stream.write_all(&bytes)
}

pub(crate) fn parse<T: std::str::FromStr>(field: &OsStr) -> Option<T> {
    field.to_str()?.parse().ok()
}

impl Route {
    pub(crate) fn to_fields(self) -> Fields {
        match self {
            Self::Direct => Vec::new(),
            Self::Redirected(local) => vec!["redirect".into(), local.to_string().into()],
            Self::Refused(error) => vec!["refuse".into(), error.to_string().into()],
        }
    }

    pub(crate) fn from_fields(fields: &[OsString]) -> Self {
        match fields {
            [kind, local] if kind == "redirect" => parse(local).map_or(Self::Direct, Self::Redirected),
            [_, error] => parse(error).map_or(Self::Direct, Self::Refused),
            _ => Self::Direct,
        }
    }
}
