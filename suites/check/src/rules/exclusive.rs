//! The rule that a resource which only one node may use is never active on two.

use fencelab_cib::{Element, is_true};
use regex::regex;

use super::RuleContext;
use super::dependencies::{meta_attribute, option};
use crate::finding::{CheckFinding, FindingKind};

/// The file systems that are damaged when two nodes write to them.
const SINGLE_NODE_TYPES: [&str; 8] = ["btrfs", "ext2", "ext3", "ext4", "jfs", "reiserfs", "vfat", "xfs"];

/// Finds the settings with which a file system, volume group, DRBD resource or virtual machine can be active twice.
pub(super) fn active_twice(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut defaults = context.root.all("op_defaults").into_iter().filter(|it| it.all("rule").is_empty());
    let on_fail = defaults.find_map(|it| meta_attribute(it, "on-fail"));
    let mut findings = Vec::new();
    for outermost in context.root.all("resources").into_iter().flat_map(|section| &section.children) {
        for primitive in outermost.all("primitive") {
            findings.extend(finding_for(primitive, outermost, on_fail));
        }
    }
    findings
}

fn finding_for(
    primitive: &Element,
    outermost: &Element,
    default_on_fail: Option<&str>,
) -> Option<CheckFinding> {
    let is_cloned = outermost.name == "clone" && meta_attribute(outermost, "clone-max") != Some("1");
    if !is_exclusive(primitive, is_cloned) {
        return None;
    }

    let id = primitive.get("id");
    let mut holders = [primitive].into_iter().chain(outermost.named("group")).chain([outermost]);
    let requires = holders.find_map(|it| meta_attribute(it, "requires"));
    let mut stops = primitive.all("op").into_iter().filter(|it| it.get("name") == "stop");
    let on_fail = stops.find_map(|it| it.attribute("on-fail").or(meta_attribute(it, "on-fail")));
    let (reason, remedy) = if let Some(value @ ("nothing" | "quorum")) = requires {
        (
            format!("{id} has requires={value}, so it can start while a lost node still writes to its data."),
            "Set the meta attribute requires=fencing on that resource.",
        )
    } else if on_fail.or(default_on_fail) == Some("ignore") {
        (
            format!(
                "{id} has on-fail=ignore for its stop, so it starts on another node even if it could not be stopped."
            ),
            "Set on-fail=fence on its stop operation.",
        )
    } else if is_cloned && primitive.get("type") == "Filesystem" && !has_local_disks(primitive) {
        (
            format!("{id} is cloned, but only one node at a time may mount its type of file system."),
            "Take it out of the clone, or use a cluster file system. If each node has its own disk, set force_clones=true.",
        )
    } else {
        return None;
    };
    Some(CheckFinding::new(FindingKind::UnsafeOption, reason).remedy(remedy))
}

/// Returns whether a resource relies on Pacemaker to keep a second node from writing to its data.
fn is_exclusive(primitive: &Element, is_cloned: bool) -> bool {
    let value = |name| option(primitive, name).unwrap_or_default();
    match primitive.get("type") {
        "Filesystem" => {
            SINGLE_NODE_TYPES.contains(&value("fstype"))
                && !value("options").split(',').any(|it| ["ro", "bind", "rbind"].contains(&it.trim()))
        }
        "LVM" | "LVM-activate" => !is_cloned && !["lvmlockd", "clvmd"].contains(&value("vg_access_mode")),
        "drbd" | "VirtualDomain" | "Xen" => true,
        _ => false,
    }
}

/// Returns whether a mount is declared safe to clone, and the name of its device does not contradict that.
fn has_local_disks(mount: &Element) -> bool {
    let shared =
        regex!(r"^/dev/(?:drbd|mapper/(?:mpath|3[0-9a-f]{16})|disk/by-id/(?:wwn-|scsi-3|dm-uuid-mpath))");
    option(mount, "force_clones").is_some_and(is_true)
        && !shared.is_match(option(mount, "device").unwrap_or_default())
}
