//! Machines that differ in the sandboxes which they allow.

use nix::libc::{SYS_landlock_create_ruleset, SYS_seccomp};

use crate::fixture::{Fixture, Run};
use crate::support::rack::FENCELAB;

/// Runs its arguments as Docker does: without capabilities, and with no way to make a namespace.
const WITHOUT_NAMESPACES: &str = "unshare --user --map-root-user sh -c 'echo 0 >/proc/sys/user/max_user_namespaces && \
                                  exec setpriv --bounding-set=-all --inh-caps=-all \"$@\"' -";

/// Runs its other arguments as a kernel does that lacks the system call with the first one as its number.
const WITHOUT_CALL: &str = r#"python3 -c '
import ctypes, os, struct, sys
steps = [(0x20, 0, 0, 0), (0x15, 0, 1, int(sys.argv[1])), (6, 0, 0, 0x50026), (6, 0, 0, 0x7FFF0000)]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
prctl = ctypes.CDLL(None).prctl
assert prctl(38, 1, 0, 0, 0) == prctl(22, 2, struct.pack("HP", len(steps), ctypes.addressof(code))) == 0
os.execv(sys.argv[2], sys.argv[2:])'"#;

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Machine {
    /// It allows user namespaces.
    Usual,
    /// It allows only the filter.
    WithoutNamespaces,
    /// It allows user namespaces, and its kernel has no Landlock.
    WithoutLandlock,
    /// It allows user namespaces, and no filter.
    WithoutFilter,
    /// It allows no sandbox.
    Unprotected,
}

impl Machine {
    /// The machines that have a sandbox.
    pub(crate) const PROTECTED: [Self; 2] = [Self::Usual, Self::WithoutNamespaces];

    /// Runs a line of the shell, in which `fencelab` is this program on this machine.
    pub(crate) fn run(self, fixture: &Fixture, line: &str) -> Run {
        let wrapper = match self {
            Self::Usual => String::new(),
            Self::WithoutNamespaces => WITHOUT_NAMESPACES.to_owned(),
            Self::WithoutLandlock => format!("{WITHOUT_CALL} {SYS_landlock_create_ruleset}"),
            Self::WithoutFilter => format!("{WITHOUT_CALL} {SYS_seccomp}"),
            Self::Unprotected => format!("{WITHOUT_NAMESPACES} {WITHOUT_CALL} {SYS_landlock_create_ruleset}"),
        };
        fixture
            .write_program(".machine/fencelab", &format!("#!/bin/sh\nexec {wrapper} '{FENCELAB}' \"$@\"\n"));
        println!("on the machine {self:?}: {line}");
        fixture.run_command(&mut fixture.shell(&format!(r#"PATH="$PWD/.machine:$PATH:/usr/sbin"; {line}"#)))
    }
}
