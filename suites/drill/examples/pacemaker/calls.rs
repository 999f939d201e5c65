//! Records how Pacemaker calls fence agents, and compares that with the table from which fencelab makes such calls.

use std::fs;
use std::path::Path;

use anyhow::ensure;
use fencelab_drill::harness::{Cluster, pacemaker};
use fencelab_suites::StopHandle;

use crate::support::{self, await_success, pairs, run, source};

/// The variables that the programs inherit. compare.py expects them in each call.
const CLEAN: &str = "env -i LANG=C.UTF-8 PATH=/usr/sbin:/usr/bin";
/// The name of the recording agent says which options its metadata lists.
const AGENTS: [&str; 4] = ["fence_with", "fence_with_plug", "fence_with_plug_port", "fence_with_plug_nodeid"];

/// The id, the agent and the options of each device that can fence n2. The daemon asks the first two whether they can.
const DEVICES: [(&str, &str, &[&str]); 9] = [
    ("listed", "fence_with_plug_port", &[]),
    ("asked", "fence_with_plug_port", &["pcmk_host_check=status", "pcmk_host_map=n1:7;n2:7"]),
    ("fixed", "fence_with_plug_port", &["pcmk_host_list=n2", "plug=7"]),
    ("mapped_with", "fence_with", &["pcmk_host_map=n2:7"]),
    ("named_with", "fence_with", &["pcmk_host_list=n2"]),
    ("mapped_with_plug", "fence_with_plug", &["pcmk_host_map=n2:7"]),
    ("named_with_plug", "fence_with_plug", &["pcmk_host_list=n2"]),
    ("mapped_with_plug_port", "fence_with_plug_port", &["pcmk_host_map=n2:7"]),
    ("named_with_plug_port", "fence_with_plug_port", &["pcmk_host_list=n2"]),
];
/// The daemon knows the id of a node only if that node has been a member, so this device is for n1.
const OWN_DEVICE: (&str, &str, &[&str]) = ("own", "fence_with_plug_nodeid", &["pcmk_host_map=n1:7"]);

/// The arguments of stonith_admin for that device, and for one that is not in the CIB.
const FURTHER_REQUESTS: [&str; 7] = [
    "--register-level n1 --index 1 --device own",
    "--unfence n1",
    "--register registered --agent fence_with_plug_port -o ip=registered -o pcmk_host_map=n2:7",
    "--query registered",
    "--list-targets registered",
    "--register-level n2 --index 1 --device registered",
    "--fence n2",
];

pub(crate) fn compare(system: &Path) -> anyhow::Result<()> {
    let system = system.canonicalize()?;
    support::in_scratch_folder(|folder| {
        let version = record(&system, folder)?;

        let mut compare = support::python("calls/compare.py");
        compare.arg(source("suites/agents/src/execution/pacemaker.toml")).arg(version);
        // A call that is still being written has a hidden name.
        for file in fs::read_dir(folder.join("n1/calls"))?.flatten() {
            if !file.file_name().to_string_lossy().starts_with('.') {
                compare.arg(file.path());
            }
        }
        ensure!(compare.status()?.success(), "Pacemaker does not call agents as the table says");
        Ok(())
    })
}

/// Makes the calls, and returns the version of Pacemaker.
fn record(system: &Path, folder: &Path) -> anyhow::Result<String> {
    let sbin = folder.join("sbin");
    support::make_sbin(&sbin, system, &source("suites/drill/scripts/calls/fence_recorder"), &AGENTS)?;
    let resources = String::from_iter(DEVICES.into_iter().chain([OWN_DEVICE]).map(device));
    let properties = ["dc-deadtime=1s", "startup-fencing=false"];
    let cib = support::cib(2, &properties, &format!("<resources>{resources}</resources><constraints/>"))?;
    let corosync = support::corosync_conf("127.0.0", 2, &[], &["two_node: 1", "wait_for_all: 0"]);
    let blueprint = support::lone_node(
        system,
        pacemaker::cluster_files(Some(&cib), &corosync),
        vec![(sbin, "/usr/sbin".into())],
        &format!("mkdir -p /var/log/calls /var/log/pacemaker; {CLEAN} pacemakerd"),
    );

    let stop = StopHandle::default();
    let cluster = &mut Cluster::boot(&blueprint, folder, &stop)?;
    let monitored = r#"cibadmin --query | grep -c 'operation_key="[a-z_]*_monitor_60000".*rc-code="0"'"#;
    await_success(cluster, &format!("[ $({monitored}) = {} ]", DEVICES.len() + 1))?;

    for (id, ..) in DEVICES {
        // A level with one device makes the daemon use that device.
        run(cluster, 0, &format!("stonith_admin --register-level n2 --index 1 --device {id}"))?;
        for command in ["--reboot", "--fence", "--unfence"] {
            run(cluster, 0, &format!("stonith_admin {command} n2"))?;
        }
        run(cluster, 0, "stonith_admin --deregister-level n2 --index 1")?;
    }
    for request in FURTHER_REQUESTS {
        run(cluster, 0, &format!("stonith_admin {request}"))?;
    }
    run(
        cluster,
        0,
        &format!("{CLEAN} stonith_admin --validate --agent fence_with_plug_port -o ip=validated"),
    )?;
    Ok(run(cluster, 0, "pacemakerd --version")?.lines().next().unwrap_or_default().to_owned())
}

fn device((id, agent, options): (&str, &str, &[&str])) -> String {
    let address = format!("ip={id}");
    let options =
        pairs(id, [&address, r#"password= a "b" #c=d "#].into_iter().chain(options.iter().copied()));
    format!(
        "<primitive id='{id}' class='stonith' type='{agent}'>\
         <instance_attributes id='{id}-options'>{options}</instance_attributes>\
         <meta_attributes id='{id}-meta'>{}</meta_attributes>\
         <operations><op id='{id}-monitor' name='monitor' interval='60s'/></operations></primitive>",
        pairs(id, ["target-role=Started"])
    )
}
