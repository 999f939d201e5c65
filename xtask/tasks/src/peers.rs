//! The real programs that the tests talk to. Our own code on both ends of a test proves nothing, so a missing peer fails the
//! run instead of skipping the test.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context;
use fencelab_guest::GuestImage;

use crate::apt::{self, AptPackage};
use crate::needs::ToolDownload;
use crate::{step, tools};

/// Clients, servers and agents of fencing devices, and the tools that read what we write.
pub(crate) const LAB: &[AptPackage] = &[
    // The client of powerman needs it.
    ("/usr/share/doc/libgenders0", "libgenders0"),
    ("/usr/share/doc/libvirt0", "libvirt0"),
    // The SDK of fence_aws.
    ("/usr/share/doc/python3-boto3", "python3-boto3"),
    ("/usr/share/doc/python3-requests", "python3-requests"),
    // The schemas of the CIB, for the manual.
    ("/usr/share/pacemaker/pacemaker.rng", "pacemaker-common"),
    // The font in which Chromium lays out our pages.
    ("/usr/share/fonts/truetype/dejavu/DejaVuSans.ttf", "fonts-dejavu-core"),
    ("asciinema", "asciinema"),
    ("chromium", "chromium"),
    ("cpio", "cpio"),
    ("curl", "curl"),
    ("fence_ipmilan", "fence-agents"),
    ("fence_virt", "fence-virt"),
    ("git", "git"),
    // fence_ilo speaks TLS through it.
    ("gnutls-cli", "gnutls-bin"),
    ("ip", "iproute2"),
    ("ipmi_sim", "openipmi"),
    ("ipmipower", "freeipmi-tools"),
    ("ipmitool", "ipmitool"),
    ("mount", "mount"),
    ("openssl", "openssl"),
    ("picocom", "picocom"),
    ("ping", "iputils-ping"),
    ("pyserial-miniterm", "python3-serial"),
    ("script", "bsdutils"),
    ("ser2net", "ser2net"),
    ("snmpd", "snmpd"),
    ("snmpget", "snmp"),
    ("socat", "socat"),
    ("ssh-keygen", "openssh-client"),
    ("sshd", "openssh-server"),
    ("telnet", "inetutils-telnet"),
    ("telnetd", "inetutils-telnetd"),
    ("tshark", "tshark"),
    ("virsh", "libvirt-clients"),
    ("xmllint", "libxml2-utils"),
    ("xsltproc", "xsltproc"),
];

/// The daemons and tools of a cluster, and the services that our resource agents manage.
pub(crate) const CLUSTER: &[AptPackage] = &[
    ("bird", "bird2"),
    ("boothd", "booth"),
    ("corosync", "corosync"),
    ("corosync-qdevice", "corosync-qdevice"),
    ("corosync-qnetd", "corosync-qnetd"),
    ("corosync-vqsim", "corosync-vqsim"),
    ("cpio", "cpio"),
    ("ctdbd", "ctdb"),
    ("curl", "curl"),
    ("dig", "bind9-dnsutils"),
    ("fence_ipmilan", "fence-agents"),
    ("ip", "iproute2"),
    ("ipmitool", "ipmitool"),
    ("ldapadd", "ldap-utils"),
    ("named", "bind9"),
    ("nft", "nftables"),
    ("ocf-tester", "resource-agents"),
    ("openssl", "openssl"),
    ("pacemakerd", "pacemaker"),
    ("pgrep", "procps"),
    ("pk12util", "libnss3-tools"),
    ("python3", "python3"),
    ("qb-blackbox", "libqb-tools"),
    ("qemu-system-x86_64", "qemu-system-x86"),
    ("sbd", "sbd"),
    ("slapd", "slapd"),
    ("smbclient", "smbclient"),
    ("smbd", "samba"),
    ("snmpget", "snmp"),
    ("stonith_admin", "pacemaker-cli-utils"),
    ("vtysh", "frr"),
    ("xmllint", "libxml2-utils"),
    ("xsltproc", "xsltproc"),
];

/// The programs that token rings in namespaces and RDMA guests need.
pub(crate) const FABRIC: &[AptPackage] = &[
    ("corosync", "corosync"),
    ("ip", "iproute2"),
    ("nft", "nftables"),
    ("ps", "procps"),
    ("qemu-system-x86_64", "qemu-system-x86"),
    // It ends QEMU when the test dies.
    ("setpriv", "util-linux"),
    ("ssh", "openssh-client"),
    ("sshd", "openssh-server"),
    ("tshark", "tshark"),
    ("xz", "xz-utils"),
];

/// The tools that build the User-Mode Linux kernel, beside a C compiler.
pub(crate) const KERNEL_TOOLS: &[AptPackage] =
    &[("bc", "bc"), ("bison", "bison"), ("flex", "flex"), ("make", "make"), ("xz", "xz-utils")];

/// The image of the RDMA guests.
pub(crate) const GUEST_IMAGE: ToolDownload = ToolDownload {
    name: "from Debian: a kernel and RDMA tools for guests",
    is_there: GuestImage::is_ready,
    fetch: || GuestImage::ready().map(drop).context("the image of the guests can't be made"),
};

/// fence_virtd is only unpacked, because its package sets up a daemon that can destroy the virtual machines of this host.
pub(crate) const FENCE_VIRTD: ToolDownload = ToolDownload {
    name: "from Debian: fence_virtd",
    is_there: || fence_virtd().join("usr/sbin/fence_virtd").is_file(),
    fetch: || unpack(&["fence-virtd"], &fence_virtd()),
};

/// Returns the root of the files of fence_virtd.
pub(crate) fn fence_virtd() -> PathBuf {
    tools::own_root().join("fence-virtd")
}

/// powerman and NUT's driver are only unpacked, because their packages set up users and daemons. [`LAB`] has the libraries
/// that they need.
pub(crate) const POWER_CLIENTS: ToolDownload = ToolDownload {
    name: "from Debian: powerman and NUT's snmp-ups",
    is_there: || power_clients().join("lib/nut/snmp-ups").is_file(),
    fetch: || unpack(&["powerman", "nut-snmp"], &power_clients()),
};

/// Returns the root of the files of powerman and NUT.
pub(crate) fn power_clients() -> PathBuf {
    tools::own_root().join("power-clients")
}

/// Downloads Debian's packages, and unpacks them into a folder in this order.
fn unpack(packages: &[&str], folder: &Path) -> anyhow::Result<()> {
    apt::update()?;
    std::fs::create_dir_all(folder)?;
    packages.iter().try_for_each(|package| {
        let script = format!("apt-get download {package} && dpkg-deb -x {package}_*.deb .");
        step::run(&format!("{package}: unpack"), Command::new("sh").args(["-c", &script]).current_dir(folder))
    })
}

/// `test/cpgbench.c` of corosync's source, which no package has.
pub(crate) const CPGBENCH: ToolDownload = ToolDownload {
    name: "from Debian's source of corosync: cpgbench",
    is_there: || cpgbench().is_file(),
    fetch: build_cpgbench,
};

/// Returns the path of cpgbench.
pub(crate) fn cpgbench() -> PathBuf {
    tools::own_root().join("cpgbench/cpgbench")
}

/// Builds it so that each of its sizes takes two seconds in place of ten.
fn build_cpgbench() -> anyhow::Result<()> {
    let folder = tools::own_root().join("cpgbench");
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
    step::run("corosync: cpgbench", gcc.args(["-lcpg", "-lqb", "-lpthread"]))
}

/// Returns the machine's apt sources for packages, rewritten as sources for source packages.
pub(crate) fn source_list() -> anyhow::Result<String> {
    apt::update()?;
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
