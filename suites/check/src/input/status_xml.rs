//! Reads the XML of `crm_mon`, `pcs status xml` and `stonith_admin --history`.
//!
//! Each element becomes the line that the status has for it as text, so both forms give the same result.

use fencelab_cib::Element;

use super::draft::{InputDraft, Understood, UnreadSubject};
use super::xml::CUT;

pub(super) fn is_status(root: &Element) -> bool {
    ["pacemaker-result", "crm_mon"].contains(&root.name.as_str())
}

pub(super) fn read(draft: &mut InputDraft, source: &str, root: &Element) -> Understood {
    let mut lines: Vec<_> = root.all("current_dc").into_iter().map(header_line).collect();
    for count in root.all("nodes_configured") {
        lines.push(format!("{} nodes configured", count.get("number")));
    }
    lines.extend(root.named("nodes").flat_map(|nodes| nodes.named("node")).map(node_line));
    lines.extend(root.all("resource").into_iter().filter_map(device_line));
    lines.extend(root.all("failure").into_iter().map(failure_line));
    for line in &lines {
        draft.offer_log_line(source, line);
        draft.status.read_line(line, false);
    }

    for options in root.all("cluster_options") {
        if ["stonith-enabled", "fencing-enabled"].iter().any(|name| options.get(name) == "false") {
            draft.cib.set_property("stonith-enabled", "false");
        }
    }

    let events = root.all("fence_event");
    let mut is_read = !lines.is_empty() || !events.is_empty() || root.get("request").contains("--history");
    for event in events {
        is_read &= draft.offer_log_line(source, &fencing_line(event));
    }
    let has_failed = root.named("status").any(|status| status.get("code") != "0");
    if is_read && !has_failed && root.all(CUT).is_empty() { Ok(()) } else { Err(UnreadSubject::Other) }
}

fn header_line(controller: &Element) -> String {
    if !controller.is("present") {
        return "Current DC: NONE".to_owned();
    }
    let quorum = if controller.is("with_quorum") { "with" } else { "WITHOUT" };
    let [name, version] = ["name", "version"].map(|name| controller.get(name));
    format!("Current DC: {name} (version {version}) - partition {quorum} quorum")
}

fn node_line(node: &Element) -> String {
    let kind = match node.get("type") {
        "remote" if node.attribute("id_as_resource").is_some() => "Guest",
        "remote" => "Remote",
        _ => "",
    };
    let presence = if node.is("online") { "online" } else { "offline" };
    let state = if node.is("unclean") { format!("UNCLEAN ({presence})") } else { presence.to_owned() };
    let id = node.get("id").parse::<u32>().map(|id| format!(" ({id})")).unwrap_or_default();
    format!("{kind}Node {}{id}: {state}", node.get("name"))
}

fn device_line(resource: &Element) -> Option<String> {
    let agent = resource.get("resource_agent").strip_prefix("stonith:")?;
    let state = if resource.is("failed") { "FAILED" } else { resource.get("role") };
    let node = resource.named("node").next().map_or("", |node| node.get("name"));
    Some(format!("{} (stonith:{agent}): {state} {node}", resource.get("id")))
}

fn failure_line(failure: &Element) -> String {
    let [key, node, result, code, call, status, reason, time] =
        ["op_key", "node", "exitstatus", "exitcode", "call", "status", "exitreason", "last-rc-change"]
            .map(|name| failure.get(name));
    format!(
        "{key} on {node} '{result}' ({code}): call={call}, status='{status}', exitreason='{reason}', \
         last-rc-change='{time}'"
    )
}

fn fencing_line(event: &Element) -> String {
    let action = match event.get("action") {
        "off" => "turning off",
        "on" => "unfencing",
        other => other,
    };
    let status = if event.get("status") == "success" { "successful" } else { event.get("status") };
    let reason = event.attribute("exit-reason").map(|reason| format!(" ({reason})")).unwrap_or_default();
    let [target, delegate, client, origin, time] =
        ["target", "delegate", "client", "origin", "completed"].map(|name| event.get(name));
    format!(
        "{action} of {target} {status}{reason}: delegate={delegate}, client={client}, origin={origin}, \
         completed='{time}'"
    )
}
