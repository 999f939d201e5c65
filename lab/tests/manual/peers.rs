//! The pages of the manual that use foreign programs or fixed ports work as printed. `tour.rs` has the others.

mod page;
mod shell;

use fencelab_fabric::NodeNamespaces;
use shell::PageShell;

/// Starts a shell in a network namespace of its own, where every port is free.
fn shell() -> PageShell {
    let unshare = ["unshare", "--net", "--map-root-user"];
    let mut shell = PageShell::start(if nix::unistd::geteuid().is_root() { &unshare[..2] } else { &unshare });
    shell.succeed("ip link set lo up");
    shell
}

#[test]
fn readme() {
    shell().follow("README.md");
}

/// Other pages may leave lines out. Progress goes to standard error, and `…` stands for the time of the run.
#[test]
fn the_readme_shows_the_whole_output_of_its_first_example() {
    let readme = std::fs::read_to_string(crate::process::workspace().join("README.md")).unwrap();
    let example = page::commands(&readme).remove(0);

    let (code, printed) = shell().run(&format!("{} 2>/dev/null", example.typed));

    let printed = Vec::from_iter(printed.trim_end().lines());
    assert_eq!((code, printed.len()), (1, example.shown.len()), "{printed:#?}");
    for (shown, printed) in example.shown.iter().zip(printed) {
        let is_timed = shown.contains(" in … s,");
        assert!(if is_timed { page::matches(shown, printed) } else { shown == printed }, "{printed}");
    }
}

#[test]
fn sandbox() {
    shell().follow("docs/reference/sandbox.md");
}

#[test]
fn redfish() {
    shell().follow("docs/devices/redfish.md");
}

/// It needs the schemas of Pacemaker.
#[test]
fn cib() {
    shell().follow("stack/cluster/cib/README.md");
}

#[test]
fn control() {
    shell().follow("docs/devices/control.md");
}

/// The reader saves the first TOML block of the page as a device.
#[test]
fn http_device() {
    let page = crate::process::workspace().join("devices/HTTP.md");
    let first_block = "/^```/ { if (inside) exit; inside = /toml/; next } inside";
    let mut shell = shell();
    shell.succeed(&format!(
        "mkdir -p my/strip && awk '{first_block}' '{}' > my/strip/device.toml",
        page.display()
    ));
    shell.follow("devices/HTTP.md");
}

#[test]
fn emulating() {
    shell().follow("docs/devices/emulating.md");
}

#[test]
fn lab() {
    shell().in_demo_folder().follow("docs/agents/hardware.md");
}

#[test]
fn learning() {
    shell().follow("docs/devices/learning.md");
}

#[test]
fn machines() {
    shell().follow("docs/devices/machines.md");
}

#[test]
fn quirks() {
    shell().follow("docs/reference/quirks.md");
}

#[test]
fn variants() {
    shell().follow("docs/reference/variants.md");
}

#[test]
fn recording() {
    shell().follow("docs/devices/recording.md");
}

#[test]
fn timing() {
    shell().follow("docs/regressions/timing.md");
}

/// Its last run is the complete set with default options, so it also proves that the Python sample has only its one bug.
#[test]
fn tutorial_agent() {
    shell().follow("docs/tutorials/agent.md");
}

#[test]
fn tutorial_pull_request() {
    shell().follow("docs/tutorials/pull-request.md");
}

/// The rehearsal needs the installed agents.
#[test]
fn tutorial_cluster() {
    shell().follow("docs/tutorials/cluster.md");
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
