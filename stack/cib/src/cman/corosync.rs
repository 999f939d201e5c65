//! The nodes, quorum and timing.

use anyhow::ensure;

use super::{Output, Pairs, Source};
use crate::Element;

const TOTEM: &str = "token token_retransmit token_retransmits_before_loss_const consensus join send_join merge downcheck hold \
                     fail_recv_const seqno_unchanged_const max_messages window_size miss_count_const netmtu";
const LOGGING: &str = "to_syslog to_logfile syslog_facility syslog_priority logfile logfile_priority debug";

fn section(indent: &str, name: &str, options: &Pairs<'_>) -> anyhow::Result<String> {
    let mut text = format!("{indent}{name} {{\n");
    for (name, value) in options {
        ensure!(
            !value.contains(|c: char| c.is_control() || "{}".contains(c)),
            "corosync allows no brace or control character in {name}"
        );
        text += &format!("{indent}    {name}: {value}\n");
    }
    Ok(text + indent + "}\n")
}

pub(super) fn convert<'a>(cluster: &Source<'a>, output: &mut Output) -> anyhow::Result<String> {
    let options = |tag: &str, section: &str, names: &'a str, defaults: &[(&'a str, &str)]| {
        let sources = cluster
            .below(tag)
            .into_iter()
            .inspect(|source| source.becomes(format!("the section {section} of corosync.conf")));
        let given: Pairs<'a> = sources.flat_map(|source| source.renamed(names)).collect();
        let defaults = defaults.iter().filter(|default| given.iter().all(|option| option.0 != default.0));
        defaults.map(|(name, value)| (*name, (*value).to_owned())).chain(given.clone()).collect::<Pairs<'a>>()
    };
    // cman encrypted by default, and had a longer token timeout than corosync has.
    let mut totem = options(
        "totem",
        "totem",
        TOTEM,
        &[("version", "2"), ("transport", "knet"), ("secauth", "on"), ("token", "10000")],
    );
    totem.extend(cluster.renamed("name:cluster_name config_version"));
    cluster.becomes("cluster_name and config_version of corosync.conf");
    let logging = options(
        "logging",
        "logging",
        LOGGING,
        &[("to_syslog", "yes"), ("logfile", "/var/log/cluster/corosync.log")],
    );
    let mut quorum = options("cman", "quorum", "two_node", &[("provider", "corosync_votequorum")]);
    for cman in cluster.below("cman") {
        let expected = cman.renamed("expected_votes");
        if !cluster.below("quorumd").is_empty() && !expected.is_empty() {
            cman.loses("expected_votes, which count the quorum disk");
        } else if !cman.is("two_node") {
            quorum.extend(expected);
        }
    }
    let (mut nodes, mut ids) = (String::new(), Vec::new());
    for (position, node) in (1_u32..).zip(cluster.below("clusternodes/clusternode")) {
        let (name, id) =
            (node.require("name")?, node.take("nodeid").map_or(position, |id| id.parse().unwrap_or(0)));
        ensure!(
            id > 0 && !ids.contains(&id),
            "line {}: the node needs a nodeid of its own",
            node.element.line
        );
        ids.push(id);
        let mut options =
            [vec![("nodeid", id.to_string())], node.renamed("name name:ring0_addr votes:quorum_votes")]
                .concat();
        if let Some(second) = node.below("altname").first() {
            options.extend(second.renamed("name:ring1_addr"));
            second.becomes("ring1_addr of the node");
        }
        nodes += &section("    ", "node", &options)?;
        output.add("nodes", Element::new("node").with("id", id).with("uname", name));
        node.becomes(format!("node {id} of corosync.conf and of the CIB"));
    }
    ensure!(!ids.is_empty(), "there is no <clusternode> in <clusternodes>");
    Ok([
        section("", "totem", &totem)?,
        section("", "quorum", &quorum)?,
        section("", "logging", &logging)?,
        format!("nodelist {{\n{nodes}}}\n"),
    ]
    .join("\n"))
}
