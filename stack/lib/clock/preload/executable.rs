//! Looks at the file of a program that is about to start.
//!
//! A program that ends without having joined the clock is harmless only if it is static. Any other one may
//! have ended because of this library, as one does that was built for another C library.

use core::ffi::{CStr, c_char, c_int};

use crate::c;
use crate::programs::join;

const AT_FDCWD: c_int = -100;

/// What the keeper needs to know of a program. By default, nothing is known.
#[derive(Clone, Copy, Default)]
pub(crate) struct Executable<'a> {
    pub(crate) name: &'a [u8],
    pub(crate) is_static: bool,
}

impl Executable<'_> {
    pub(crate) fn in_file(file: c_int) -> Self {
        Executable { name: b"", is_static: is_static(file) == Some(true) }
    }

    /// Finds the program as execveat(2) does.
    ///
    /// # Safety
    /// `path` is null, or a C string that outlives the result.
    pub(crate) unsafe fn in_folder(folder: c_int, path: *const c_char) -> Self {
        // SAFETY: the caller's promise.
        let Some(text) = (unsafe { bytes(path) }) else { return Self::default() };
        if text.is_empty() {
            return Self::in_file(folder);
        }

        let name = text.rsplit(|byte| *byte == b'/').next().unwrap_or_default();
        // SAFETY: the path is a C string, and the descriptor is ours or invalid.
        c::keeping_errno(|| unsafe {
            let file = c::openat(folder, path, c::O_NONBLOCK | c::O_CLOEXEC);
            let program = Executable { name, ..Self::in_file(file) };
            c::close(file);
            program
        })
    }

    /// Finds the program as execve(2) does.
    ///
    /// # Safety
    /// As for [`Self::in_folder`].
    pub(crate) unsafe fn at(path: *const c_char) -> Self {
        // SAFETY: the caller's promise.
        unsafe { Self::in_folder(AT_FDCWD, path) }
    }

    /// Finds the program as execvp(3) does.
    ///
    /// # Safety
    /// As for [`Self::in_folder`].
    pub(crate) unsafe fn search(given: *const c_char) -> Self {
        const X_OK: c_int = 1;
        // SAFETY: the caller's promise. All other pointers are C strings, or null for an unset variable.
        c::keeping_errno(|| unsafe {
            let Some(name) = bytes(given).filter(|name| !name.contains(&b'/')) else {
                return Self::at(given);
            };

            let folders = bytes(c::getenv(c"PATH".as_ptr())).unwrap_or(b"/bin:/usr/bin");
            for folder in folders.split(|byte| *byte == b':') {
                let folder = if folder.is_empty() { b"." } else { folder };
                let mut buffer = [0; _];
                let Some(path) = join(&mut buffer, &[folder, b"/", name]) else { break };
                if c::access(path, X_OK) == 0 {
                    return Executable { name, is_static: Executable::at(path).is_static };
                }
            }
            Executable { name, is_static: false }
        })
    }
}

/// # Safety
/// `text` is null, or a C string that outlives the result.
unsafe fn bytes<'a>(text: *const c_char) -> Option<&'a [u8]> {
    // SAFETY: the caller's promise.
    (!text.is_null()).then(|| unsafe { CStr::from_ptr(text) }.to_bytes())
}

/// Returns whether a program names no loader, or `None` if it is no readable ELF file of our kind (elf(5)).
fn is_static(file: c_int) -> Option<bool> {
    const LITTLE_ENDIAN_64_BITS: [u8; 6] = *b"\x7fELF\x02\x01";
    const E_PHOFF: i64 = 32;
    const E_PHNUM: i64 = 56;
    const ENTRY_SIZE: i64 = 56;
    const PT_INTERP: u32 = 3;

    if read(file, 0)? != LITTLE_ENDIAN_64_BITS {
        return None;
    }
    let table = i64::from_le_bytes(read(file, E_PHOFF)?);
    for index in 0..u16::from_le_bytes(read(file, E_PHNUM)?) {
        let entry = table.checked_add(i64::from(index) * ENTRY_SIZE)?;
        if u32::from_le_bytes(read(file, entry)?) == PT_INTERP {
            return Some(false);
        }
    }
    Some(true)
}

fn read<const SIZE: usize>(file: c_int, from: i64) -> Option<[u8; SIZE]> {
    let mut bytes = [0; SIZE];
    // SAFETY: the buffer has this size.
    let length = unsafe { c::pread(file, bytes.as_mut_ptr(), SIZE, from) };
    (length == SIZE as isize).then_some(bytes)
}
