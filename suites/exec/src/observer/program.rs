//! Tells from the file of a program how it can be observed.

use std::ffi::OsStr;
use std::fs::File;
use std::io::Read;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;

use elf::ElfStream;
use elf::abi::{EM_AARCH64, EM_X86_64, PT_INTERP};
use elf::endian::AnyEndian;
use nix::libc::{S_ISGID, S_ISUID};

/// The processor of this build, as ELF names it.
const MACHINE: u16 = if cfg!(target_arch = "aarch64") { EM_AARCH64 } else { EM_X86_64 };
/// The kernel reads this much of a script's first line.
const FIRST_LINE_BYTES: u64 = 256;
/// The kernel follows this many interpreters.
const INTERPRETERS_MAX: usize = 4;

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum ProgramKind {
    /// It loads the library, and calls the kernel through the C library.
    Dynamic,
    /// It is static, or written in Go, and so calls the kernel by itself.
    Static,
    /// It has another C library, with which ours would not load.
    OtherLibrary,
    /// It gains privileges, so the loader ignores the library, and a filter would take the privileges away.
    Privileged,
    /// It is for another processor, whose calls the filter does not know.
    Foreign,
}

/// The ids of the user who starts a program.
#[derive(Clone, Copy, Debug)]
pub(super) struct StarterIds {
    pub(super) user: u32,
    pub(super) group: u32,
}

impl ProgramKind {
    /// Returns the kind of a program, or of the interpreter of a script.
    pub(super) fn of(program: &Path, ids: StarterIds) -> Self {
        let mut program = program.to_owned();
        for _ in 0..INTERPRETERS_MAX {
            let mut start = Vec::new();
            // A program that cannot be read is judged by its mode alone.
            let _ = File::open(&program).and_then(|file| file.take(FIRST_LINE_BYTES).read_to_end(&mut start));
            let Some(line) = start.strip_prefix(b"#!") else { break };
            let interpreter = line.trim_ascii_start().split(u8::is_ascii_whitespace).next();
            program = OsStr::from_bytes(interpreter.unwrap_or_default()).into();
        }
        if gains_privileges(&program, ids) {
            Self::Privileged
        } else {
            Self::of_elf(&program).unwrap_or(Self::Dynamic)
        }
    }

    fn of_elf(program: &Path) -> Option<Self> {
        let file = File::open(program).ok()?;
        let mut elf = ElfStream::<AnyEndian, _>::open_stream(&file).ok()?;
        if elf.ehdr.e_machine != MACHINE {
            return Some(Self::Foreign);
        }
        let Some(segment) = elf.segments().iter().find(|segment| segment.p_type == PT_INTERP) else {
            return Some(Self::Static);
        };

        let mut loader = vec![0; segment.p_filesz.min(FIRST_LINE_BYTES) as usize];
        file.read_exact_at(&mut loader, segment.p_offset).ok()?;
        if !String::from_utf8_lossy(&loader).contains("ld-linux") {
            return Some(Self::OtherLibrary);
        }
        let is_go = elf.section_header_by_name(".go.buildinfo").is_ok_and(|section| section.is_some());
        Some(if is_go { Self::Static } else { Self::Dynamic })
    }
}

fn gains_privileges(program: &Path, ids: StarterIds) -> bool {
    let Ok(file) = program.metadata() else { return false };
    let has_capabilities = rustix::fs::getxattr(program, "security.capability", &mut [0_u8; 32]).is_ok();
    file.mode() & S_ISUID != 0 && file.uid() != ids.user
        || file.mode() & S_ISGID != 0 && file.gid() != ids.group
        || has_capabilities && ids.user != 0
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_program_is_privileged_only_for_another_user_than_its_owner() {
        let folder = tempfile::tempdir().unwrap();
        let (program, script) = (folder.path().join("program"), folder.path().join("script"));
        std::fs::copy("/bin/sh", &program).unwrap();
        std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o4755)).unwrap();
        std::fs::write(&script, format!("#! {} -e\n", program.display())).unwrap();
        let owner = StarterIds { user: program.metadata().unwrap().uid(), group: 0 };
        let other = StarterIds { user: owner.user + 1, ..owner };

        assert_eq!(ProgramKind::of(&script, owner), ProgramKind::Dynamic);
        assert_eq!(ProgramKind::of(&script, other), ProgramKind::Privileged);
    }
}
