//! The real peers that the tests talk to. Our own code on both ends of a test proves nothing,
//! so a missing peer fails the run instead of skipping the test.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context;

use crate::{apt, guest, step, tools};

/// A program that tests start, and the Debian package that has it.
struct Peer {
    program: &'static str,
    package: &'static str,
}

const PEERS: &[Peer] = &[
    Peer { program: "asciinema", package: "asciinema" },
    Peer { program: "corosync", package: "corosync" },
    Peer { program: "corosync-vqsim", package: "corosync-vqsim" },
    Peer { program: "cpio", package: "cpio" },
    Peer { program: "curl", package: "curl" },
    Peer { program: "fence_ipmilan", package: "fence-agents" },
    Peer { program: "fence_virt", package: "fence-virt" },
    // fence_ilo speaks TLS by it.
    Peer { program: "gnutls-cli", package: "gnutls-bin" },
    Peer { program: "ip", package: "iproute2" },
    Peer { program: "ipmi_sim", package: "openipmi" },
    Peer { program: "ipmipower", package: "freeipmi-tools" },
    Peer { program: "ipmitool", package: "ipmitool" },
    Peer { program: "pacemakerd", package: "pacemaker" },
    Peer { program: "stonith_admin", package: "pacemaker-cli-utils" },
    Peer { program: "qb-blackbox", package: "libqb-tools" },
    Peer { program: "picocom", package: "picocom" },
    Peer { program: "pyserial-miniterm", package: "python3-serial" },
    Peer { program: "python3", package: "python3" },
    Peer { program: "qemu-system-x86_64", package: "qemu-system-x86" },
    Peer { program: "script", package: "bsdutils" },
    Peer { program: "ser2net", package: "ser2net" },
    // QEMU dies with its owner by it.
    Peer { program: "setpriv", package: "util-linux" },
    Peer { program: "snmpd", package: "snmpd" },
    Peer { program: "snmpget", package: "snmp" },
    Peer { program: "socat", package: "socat" },
    Peer { program: "ssh-keygen", package: "openssh-client" },
    Peer { program: "sshd", package: "openssh-server" },
    Peer { program: "telnet", package: "inetutils-telnet" },
    Peer { program: "telnetd", package: "inetutils-telnetd" },
    Peer { program: "tshark", package: "tshark" },
    Peer { program: "xmllint", package: "libxml2-utils" },
    Peer { program: "xsltproc", package: "xsltproc" },
];

/// Where a program may stand; agents are in `sbin`, which not every PATH has.
pub(crate) fn find(program: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path)
        .chain(["/usr/sbin", "/sbin", "/usr/local/sbin"].map(PathBuf::from))
        .map(|folder| folder.join(program))
        .find(|file| file.is_file())
}

/// Installs the packages of the peers that are not there yet, and makes the image of the guests.
///
/// # Errors
/// When apt-get is missing or fails, a peer is still missing afterwards, or the image can't be made.
pub(crate) fn install() -> anyhow::Result<()> {
    let missing: Vec<&str> =
        PEERS.iter().filter(|peer| find(peer.program).is_none()).map(|peer| peer.package).collect();
    if missing.is_empty() {
        eprintln!("peers: all {} are there", PEERS.len());
        return guest::prepare();
    }
    apt::install(&missing)?;
    for peer in PEERS {
        find(peer.program).with_context(|| {
            format!("peers: {} is missing even with package {}", peer.program, peer.package)
        })?;
    }
    guest::prepare()
}

/// The C libraries that the features `verbs`, `corosync` and `old-tls` are built with: a header, and the package that has it.
const LIBRARIES: &[(&str, &str)] = &[
    ("corosync/cfg.h", "libcfg-dev"),
    ("corosync/cmap.h", "libcmap-dev"),
    ("corosync/cpg.h", "libcpg-dev"),
    ("corosync/quorum.h", "libquorum-dev"),
    ("corosync/votequorum.h", "libvotequorum-dev"),
    ("infiniband/verbs.h", "libibverbs-dev"),
    ("openssl/ssl.h", "libssl-dev"),
    ("qb/qbdefs.h", "libqb-dev"),
    ("stdio.h", "libc6-dev"),
];

/// Installs what is needed to build with all features.
///
/// # Errors
/// When apt-get is missing or fails.
pub(crate) fn install_libraries() -> anyhow::Result<()> {
    let libraries = LIBRARIES.iter().filter(|(header, _)| !Path::new("/usr/include").join(header).is_file());
    let programs = ["gcc", "pkg-config"].into_iter().filter(|program| find(program).is_none());
    apt::install(&libraries.map(|(_, package)| *package).chain(programs).collect::<Vec<_>>())
}

/// Unpacks fence_virtd once, and returns the root of its files. Installing the package would start a daemon that can destroy the
/// virtual machines of this host.
///
/// # Errors
/// When apt-get is missing or fails.
pub(crate) fn fence_virtd() -> anyhow::Result<PathBuf> {
    let folder = tools::own_root().join("fence-virtd");
    if !folder.join("usr/sbin/fence_virtd").is_file() {
        std::fs::create_dir_all(&folder)?;
        apt::install(&["libvirt0"])?;
        let unpack = "apt-get download fence-virtd && dpkg-deb -x fence-virtd_*.deb .";
        step::run("fence_virtd: unpack", Command::new("sh").args(["-c", unpack]).current_dir(&folder))?;
    }
    Ok(folder)
}

/// Builds `test/cpgbench.c` of corosync's source, which no package has, once. Each of its sizes takes two seconds in place of ten.
/// Answers where it is.
///
/// # Errors
/// When the source can't be had, or does not build.
pub(crate) fn cpgbench() -> anyhow::Result<PathBuf> {
    let folder = tools::own_root().join("cpgbench");
    let program = folder.join("cpgbench");
    if program.is_file() {
        return Ok(program);
    }
    let archive = source("corosync", &folder)?;
    let mut unpack = Command::new("tar");
    unpack.arg("-C").arg(&folder).arg("-xf").arg(archive);
    step::run(
        "corosync: unpack",
        unpack.args(["--strip-components=2", "--wildcards", "corosync-*/test/cpgbench.c"]),
    )?;
    // It is included before all else.
    std::fs::write(folder.join("config.h"), "#include <unistd.h>\n#define alarm(seconds) alarm(2)\n")?;
    let mut gcc = Command::new("gcc");
    gcc.current_dir(&folder).args(["-O2", "-I.", "-o", "cpgbench", "cpgbench.c"]);
    step::run("corosync: cpgbench", gcc.args(["-lcpg", "-lqb", "-lpthread"]))?;
    Ok(program)
}

/// The machine's own places for packages, as places for sources.
pub(crate) fn source_list() -> anyhow::Result<String> {
    let format = "$(ORIGIN)|$(REPO_URI) $(RELEASE) $(COMPONENT)";
    let output = Command::new("apt-get")
        .args(["indextargets", "--format", format, "Created-By: Packages"])
        .output()?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let keys = "/usr/share/keyrings/debian-archive-keyring.gpg";
    let signed = if Path::new(keys).is_file() { format!("[signed-by={keys}] ") } else { String::new() };
    let places = text.lines().filter_map(|line| line.strip_prefix("Debian|"));
    Ok(places.map(|place| format!("deb-src {signed}{place}\n")).collect())
}

/// A program as root, by sudo if that is needed.
pub(crate) fn as_root(program: impl AsRef<std::ffi::OsStr>) -> Command {
    let is_root = std::env::var_os("USER").is_some_and(|user| user == "root") || find("sudo").is_none();
    let mut command = Command::new(if is_root { "env" } else { "sudo" });
    command.arg(program);
    command
}

/// Installs labgrid, and returns the folder of its programs. Debian 12 has a version from before its gRPC.
pub(crate) fn labgrid() -> anyhow::Result<PathBuf> {
    crate::package::tools::environment("labgrid", &[("labgrid", "26.0.1")])
}

/// Downloads the source of a Debian package into a folder, and returns the archive.
pub(crate) fn source(package: &str, folder: &Path) -> anyhow::Result<PathBuf> {
    std::fs::create_dir_all(folder.join("lists/partial")).context("a folder for its source")?;
    // The machine's own lists need not have sources, and stay as they are.
    let list = folder.join("sources.list");
    std::fs::write(&list, source_list()?).context("a list of sources")?;
    let apt = |args: &[&str]| {
        let mut command = Command::new("apt-get");
        command.current_dir(folder).arg("-q");
        for (name, value) in [
            ("Etc::sourcelist", list.as_path()),
            ("State::lists", &folder.join("lists")),
            ("Cache", &folder.join("cache")),
        ] {
            command.arg("-o").arg(format!("Dir::{name}={}", value.display()));
        }
        command.args(["-o", "Dir::Etc::sourceparts=/dev/null"]).args(args);
        command
    };
    step::run("list of sources", &mut apt(&["update"]))?;
    step::run("source", &mut apt(&["source", "--download-only", "--tar-only", package]))?;
    let is_source = |path: &PathBuf| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        name.starts_with(package) && name.contains(".orig.tar")
    };
    std::fs::read_dir(folder)?
        .filter_map(|entry| Some(entry.ok()?.path()))
        .find(is_source)
        .context("apt-get source has brought no archive")
}
