//! The pages of the manual about the fabric work as printed.

mod page;
mod shell;

use fencelab_fabric::NodeNamespaces;
use shell::PageShell;

#[test]
fn fabric_captures() {
    PageShell::start(&[]).follow("docs/fabric/captures.md");
}

/// The hosts are namespaces, which a script in place of `ssh` enters. No software device has IPoIB, so the folder of their
/// interface in sysfs is covered by one that says so. They have no RDMA.
#[test]
fn tutorial_rdma() {
    let hosts = NodeNamespaces::create(3).unwrap();
    let mut ssh = String::from("#!/bin/sh\nwhile [ $# -gt 2 ]; do shift; done\ncase $1 in\n");
    for (node, name) in ["a", "b", "c"].into_iter().enumerate() {
        let enter = hosts.enter(node).join(" ".as_ref()).into_string().unwrap();
        ssh += &format!("{name}) exec {enter} /bin/sh -ec \"$2\" ;;\n");
    }
    ssh += "*) exit 255 ;;\nesac";

    // A user namespace of the shell could not enter those of the hosts.
    let mut shell = PageShell::start(&[]);
    shell.succeed(&format!("mkdir bin && echo '{ssh}' > bin/ssh && chmod +x bin/ssh && PATH=$PWD/bin:$PATH"));
    for (host, mode) in [("a", "datagram"), ("b", "connected"), ("c", "datagram")] {
        shell.succeed(&format!(
            "ssh {host} 'ip link set eth0 down; ip link set eth0 name ib0 up; \
             mount -t tmpfs tmpfs /sys/class/net/ib0/; cd /sys/class/net/ib0; \
             echo 32 > type; echo 2044 > mtu; echo {mode} > mode; echo up > operstate'"
        ));
    }
    shell.follow("docs/tutorials/rdma.md");
}
