//! Applies `crm cluster init`.

use crate::input::cib::{primitive, set_value};
use crate::input::commands::ToolOptions;
use crate::input::draft::{InputDraft, Understood, UnreadSubject};

/// With one of these words, the command changes a part of a cluster that exists.
const STAGES: [&str; 4] = ["sbd", "qdevice", "corosync", "cluster"];

pub(super) fn run(draft: &mut InputDraft, words: &[&str]) -> Understood {
    let options = ToolOptions(words);
    let name = options.value("-n", "--name");
    let is_stage = words.iter().any(|word| STAGES.contains(word) && Some(*word) != name);
    let nodes = options.values("-N", "--node").chain(options.values("--nodes=", "--nodes"));
    let nodes: Vec<_> =
        nodes.flat_map(str::split_whitespace).filter_map(|node| node.rsplit('@').next()).collect();
    if is_stage || !draft.cib.is_empty() || nodes.iter().any(|node| node.contains(['$', '<', '{'])) {
        return Err(UnreadSubject::Other);
    }

    draft.cib.set_property("cluster-name", name.unwrap_or("hacluster"));
    // The node that runs the command is a member too, so a single name is not the whole list.
    if nodes.len() > 1 {
        draft.remark("`crm cluster init` is assumed to run on one of the nodes that it names.");
        for node in nodes {
            draft.cib.node_mut(node);
        }
    }
    if options.has("--qnetd-hostname", "--qnetd-hostname") {
        let algorithm = options.value("--qdevice-algo=", "--qdevice-algo").unwrap_or("ffsplit");
        draft.corosync.quorum_mut().device = Some([("algorithm".to_owned(), algorithm.to_owned())].into());
    }

    // Without `-y` it asks questions, and without a disk it computes the timeouts of sbd from the machine.
    // The result is then a fragment, unless a listing follows.
    if !options.has("-y", "--yes") || options.has("-S", "--enable-sbd") {
        return Ok(());
    }
    draft.creates_cluster = true;
    let has_disk = options.value("-s", "--sbd-device").is_some();
    draft.cib.set_property("stonith-enabled", &has_disk.to_string());
    if has_disk {
        let mut device = primitive("stonith-sbd", "stonith:external/sbd");
        set_value(&mut device, "instance_attributes", "pcmk_delay_max", "30s");
        draft.put_resource(device);
        draft.cib.set_property("have-watchdog", "true");
        draft.remark("`crm cluster init` is assumed to create stonith-sbd with pcmk_delay_max=30s.");
    }
    Ok(())
}
