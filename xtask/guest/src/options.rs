//! The options of a lab.

use std::path::PathBuf;
use std::time::Duration;

use crate::error::GuestError;
use crate::forwarding::CableSettings;

/// The accelerator with which QEMU runs a guest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Accel {
    /// QEMU's software emulation, which is slow but works everywhere.
    #[default]
    Tcg,
    /// KVM. A guest may fail to boot with it even if `/dev/kvm` can be opened.
    Kvm,
    /// KVM if a guest boots with it in a few seconds, and otherwise emulation.
    Probe,
}

/// The kernel that guests boot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Kernel {
    /// Debian's kernel under QEMU. Nothing is built, and a boot takes 4 to 6 seconds.
    #[default]
    Debian,
    /// A User-Mode Linux kernel, which runs as a program of the host. The first use builds it from Debian's
    /// source, which takes minutes. A boot then takes less than a second.
    UserMode,
}

/// The RDMA device of each guest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Rdma {
    /// Soft-RoCE: InfiniBand's transport in UDP packets. The device is `rxe0`.
    #[default]
    Rxe,
    /// Soft-iWARP: RDMA over TCP, with the connection manager only. The device is `siw0`. Debian's kernel does not have it.
    Siw,
}

impl Rdma {
    /// Returns the kernel's name for the driver.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Rxe => "rxe",
            Self::Siw => "siw",
        }
    }
}

/// A file of the host that is copied into each guest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GuestFile {
    /// Its path on the host.
    pub host: PathBuf,
    /// Its path in the guests, such as `/etc/corosync.conf`.
    pub guest: String,
}

/// The options of a lab. `Options::default()` suits most tests.
#[derive(Clone, Debug)]
pub struct Options {
    /// The accelerator. It applies only to Debian's kernel.
    pub accel: Accel,
    /// How long a boot may take.
    pub boot_limit: Duration,
    /// The initial settings of every cable.
    pub cable: CableSettings,
    /// Files for the guests. Programs bring their libraries, and are in the guests' search path if they are in `/bin`.
    pub inside: Vec<GuestFile>,
    /// The kernel that the guests boot.
    pub kernel: Kernel,
    /// The memory of a guest in MiB, in addition to that of its initial file system.
    pub memory: usize,
    /// The largest IP packet. RoCE uses the next lower power of two, which is 1024 bytes for 1500, and 4096
    /// for 4200.
    pub mtu: u16,
    /// The default time limit of a command.
    pub patience: Duration,
    /// Whether the guests are pinned to the host's processors in turn, so that measurements do not depend on
    /// the host's scheduler.
    pub pinned: bool,
    /// Their RDMA device.
    pub rdma: Rdma,
    /// The seed of the random losses on the cables.
    pub seed: u64,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            accel: Accel::default(),
            boot_limit: Duration::from_secs(120),
            cable: CableSettings::default(),
            inside: Vec::new(),
            kernel: Kernel::default(),
            memory: 256,
            mtu: 1500,
            patience: Duration::from_secs(60),
            pinned: false,
            rdma: Rdma::default(),
            seed: 1,
        }
    }
}

impl Options {
    /// Adds a program of the host, with its libraries, as `/bin/<its name>`.
    #[must_use]
    pub fn program(mut self, host: impl Into<PathBuf>) -> Self {
        let host = host.into();
        let name = host.file_name().unwrap_or_default().to_string_lossy();
        self.inside.push(GuestFile { guest: format!("/bin/{name}"), host });
        self
    }

    /// Adds a file of the host, at a given path in the guests.
    #[must_use]
    pub fn file(mut self, host: impl Into<PathBuf>, guest: impl Into<String>) -> Self {
        self.inside.push(GuestFile { host: host.into(), guest: guest.into() });
        self
    }

    /// # Errors
    /// If two options exclude each other.
    pub(crate) fn check(&self) -> Result<(), GuestError> {
        let problem = match (self.kernel, self.rdma, self.accel) {
            (Kernel::Debian, Rdma::Siw, _) => {
                "Debian's kernel has no siw: take rxe, or the User-Mode Linux kernel"
            }
            (Kernel::UserMode, _, Accel::Kvm | Accel::Probe) => {
                "no QEMU runs a User-Mode Linux kernel, so that nothing can accelerate it: leave out the accelerator, or \
                take Debian's kernel"
            }
            _ => return Ok(()),
        };
        Err(GuestError::Options { problem })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_excludes_each_other_is_refused_with_what_mends_it() {
        let problem = |kernel, rdma, accel| {
            let options = Options { kernel, rdma, accel, ..Options::default() };
            options.check().err().map(|error| error.to_string()).unwrap_or_default()
        };
        for accel in [Accel::Tcg, Accel::Kvm, Accel::Probe] {
            assert_eq!(problem(Kernel::Debian, Rdma::Rxe, accel), "");
            assert!(problem(Kernel::Debian, Rdma::Siw, accel).contains("take rxe"));
        }
        for rdma in [Rdma::Rxe, Rdma::Siw] {
            assert_eq!(problem(Kernel::UserMode, rdma, Accel::Tcg), "");
            assert!(problem(Kernel::UserMode, rdma, Accel::Kvm).contains("leave out"));
        }
    }
}
