//! Reads documents and the metadata of agents from this machine. No other part of the library does I/O.

use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use fencelab_host::command;

use crate::agent::AgentMetadata;
use crate::{CibErrorKind, Element, Result, decode_xml};

const MIB_MAX: u64 = 64;
/// Pacemaker looks for fence agents only here.
pub const AGENT_FOLDER: &str = "/usr/sbin";
const METADATA_LIMIT: Duration = Duration::from_secs(30);

/// Reads a stream to its end. It may be compressed with bzip2, as the inputs of the scheduler are.
///
/// # Errors
/// It cannot be read, is compressed in another way, or holds more than 64 MiB.
pub fn bytes(stream: impl Read) -> Result<Vec<u8>> {
    let mut stream = BufReader::new(stream);
    let mut bytes = Vec::new();
    let plain: Box<dyn Read> = match stream
        .fill_buf()
        .map_err(|error| CibErrorKind::Invalid.because(error))?
    {
        [b'B', b'Z', b'h', ..] => Box::new(bzip2::read::MultiBzDecoder::new(stream)),
        // These are gzip, xz, zstd and zip.
        [0x1f, 0x8b, ..] | [0xfd, b'7', b'z', ..] | [0x28, 0xb5, 0x2f, 0xfd, ..] | [b'P', b'K', 3, 4, ..] => {
            return Err(
                CibErrorKind::Invalid.because("it is compressed, and not with bzip2; unpack it first")
            );
        }
        _ => Box::new(stream),
    };
    plain
        .take((MIB_MAX << 20) + 1)
        .read_to_end(&mut bytes)
        .map_err(|error| CibErrorKind::Invalid.because(error))?;
    if bytes.len() as u64 > MIB_MAX << 20 {
        return Err(CibErrorKind::Invalid.because(format!("it is larger than the limit of {MIB_MAX} MiB")));
    }
    Ok(bytes)
}

/// Reads an XML document in the encoding that it declares.
///
/// # Errors
/// See [`bytes`], [`decode_xml`] and [`Element::parse_document`].
pub fn document(stream: impl Read) -> Result<Element> {
    Element::parse_document(&decode_xml(&bytes(stream)?)?)
}

/// Asks the agent of this name in a folder for its metadata. Returns `None` if there is no such agent.
///
/// # Errors
/// The agent fails, or prints something else.
pub fn installed_agent(folder: &Path, name: &str) -> Result<Option<AgentMetadata>> {
    let Some(path) = agent_program(folder, name) else { return Ok(None) };
    let running = command::start(&mut Command::new(&path), b"action=metadata\n");
    let ended = running.map_err(|error| CibErrorKind::Failed.because(error))?.end(METADATA_LIMIT);
    if ended.code != Some(0) {
        return Err(CibErrorKind::Failed.because(format!("{} fails to print its metadata", path.display())));
    }
    let metadata = document(&ended.output[..]).and_then(|root| AgentMetadata::from_xml(&root));
    metadata.map(Some).map_err(|error| CibErrorKind::Invalid.because(format!("{}: {error}", path.display())))
}

/// Returns the program of the agent with this name in a folder, if there is one.
#[must_use]
pub fn agent_program(folder: &Path, name: &str) -> Option<PathBuf> {
    // The name comes from a document, which must not be able to choose another program.
    let is_agent = name.strip_prefix("fence_").is_some_and(|rest| {
        rest.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c)) && !NO_AGENTS.contains(&rest)
    });
    Some(folder.join(name)).filter(|path| is_agent && path.is_file())
}

/// The programs whose names start with `fence_`, but that are not agents.
const NO_AGENTS: [&str; 8] =
    ["ack_manual", "check", "kdump_send", "legacy", "node", "sanlockd", "tool", "virtd"];

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn a_compressed_document_is_read_in_its_encoding() {
        let mut packed = bzip2::write::BzEncoder::new(Vec::new(), bzip2::Compression::fast());
        packed.write_all(b"<?xml version='1.0' encoding='ISO-8859-2'?><a b='\xb3'/>").unwrap();
        assert_eq!(document(&packed.finish().unwrap()[..]).unwrap().get("b"), "ł");
    }

    #[test]
    fn an_endless_stream_is_refused() {
        assert!(bytes(std::io::repeat(b' ')).unwrap_err().to_string().contains("64 MiB"));
    }

    #[test]
    fn only_agents_are_run() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::create_dir(folder.path().join("fence_folder")).unwrap();
        for name in ["other", "fence_virtd", "fence_broken"] {
            std::os::unix::fs::symlink("/bin/false", folder.path().join(name)).unwrap();
        }
        for name in ["other", "fence_virtd", "fence_folder/../other", "/bin/false", "fence_absent"] {
            assert_eq!(installed_agent(folder.path(), name), Ok(None), "{name}");
        }
        assert!(installed_agent(folder.path(), "fence_broken").is_err());
    }
}
