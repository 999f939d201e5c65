//! Plays generated fencing configurations against pacemaker-fenced and fencelab-fenced.
//!
//! Each daemon has a cluster of its own, in which it is n1 and the other nodes are down.

use std::path::Path;

use anyhow::{Context, ensure};
use fencelab_drill::harness::{Cluster, ClusterBlueprint, pacemaker};
use fencelab_suites::StopHandle;
use serde_json::json;

use crate::support::{self, await_success, source};

/// The name of the recording agent decides its metadata.
const AGENTS: [&str; 6] =
    ["fence_plain", "fence_list", "fence_off", "fence_blind", "fence_storage", "fence_both"];
const FENCERS: [&str; 2] = ["/usr/lib/pacemaker/pacemaker-fenced", "/run/fencelab-fenced --verbose"];

pub(crate) fn compare(first_seed: u32, count: u32, pairs: usize) -> anyhow::Result<()> {
    support::in_scratch_folder(|folder| {
        let sbin = folder.join("sbin");
        support::make_sbin(
            &sbin,
            Path::new("/"),
            &source("suites/drill/scripts/fencing/fence_recorder"),
            &AGENTS,
        )?;
        let blueprints = [blueprint(&sbin, FENCERS[0])?, blueprint(&sbin, FENCERS[1])?];

        let stop = StopHandle::default();
        let mut clusters = Vec::new();
        for number in 0..2 * pairs {
            clusters.push(Cluster::boot(&blueprints[number % 2], &folder.join(number.to_string()), &stop)?);
        }
        let mut nodes = Vec::new();
        for cluster in &mut clusters {
            await_success(cluster, "stonith_admin --history '*'")?;
            nodes.push(json!({"enter": cluster.command_prefix(0), "logs": cluster.logs().join("n1")}));
        }

        let mut compare = support::python("fencing/compare.py");
        compare.args([first_seed.to_string(), count.to_string(), json!(nodes).to_string()]);
        ensure!(compare.status()?.success(), "the daemons differ");
        Ok(())
    })
}

fn blueprint(sbin: &Path, fencer: &str) -> anyhow::Result<ClusterBlueprint> {
    // Cargo puts examples into a folder below that of the other programs.
    let ours = std::env::current_exe()?.with_file_name("../fencelab-fenced");
    let ours = ours.canonicalize().context("fencelab-fenced is not built")?;
    let daemons = format!(
        "export PCMK_logfacility=none PCMK_logfile=none
         /usr/lib/pacemaker/pacemaker-based &
         until cibadmin --query >/dev/null 2>&1; do sleep 0.2; done
         CALLS=/var/log/calls {fencer}"
    );
    Ok(support::lone_node(
        Path::new("/"),
        pacemaker::cluster_files(None, &support::corosync_conf("127.0.0", 3, &[], &[])),
        vec![(sbin.to_owned(), "/usr/sbin".into()), (ours, "/run/fencelab-fenced".into())],
        &daemons,
    ))
}
