//! The plugs that a device lists, and whether that of a node is among them.

use super::ProbeTarget;
use super::outcome::{ListedPlug, PlugState};

/// What the action `list` of one device has printed.
#[derive(Default)]
pub(super) enum PlugList {
    /// It has not worked so far.
    #[default]
    NotRead,
    /// It has printed nothing.
    Empty,
    /// It has printed these plugs. There are none if it has only printed that it cannot list them.
    Rows(Vec<ListedPlug>),
}

impl PlugList {
    pub(super) fn parse(output: &str, separator: &str) -> Self {
        if output.trim().is_empty() {
            return Self::Empty;
        }
        Self::Rows(output.lines().filter_map(|line| listed_plug(line, separator)).collect())
    }

    pub(super) fn rows(&self) -> &[ListedPlug] {
        match self {
            Self::Rows(rows) => rows,
            Self::NotRead | Self::Empty => &[],
        }
    }

    /// Returns the state for a plug that the list lacks. An empty list may be a fault of the agent.
    pub(super) fn unknown_plug(&self, target: &ProbeTarget<'_>) -> Option<PlugState> {
        let rows = self.rows();
        let plugs = target.candidate.plugs();
        let has_all =
            plugs.iter().all(|plug| rows.iter().flatten().any(|listed| is_same(target, listed, plug)));
        (!rows.is_empty() && !has_all).then(|| PlugState::Unknown {
            plug: target.candidate.plug.unwrap_or_default().to_owned(),
            listed: rows.to_vec(),
        })
    }
}

fn is_same(target: &ProbeTarget<'_>, listed: &str, plug: &str) -> bool {
    // Pacemaker ignores the case in a list, and most agents do not.
    listed == plug
        || target.is_asked() && listed.eq_ignore_ascii_case(plug)
        || listed.parse::<u32>().is_ok_and(|number| plug.parse() == Ok(number))
}

/// Returns the plug and the label in a line of `list`, or `None` if the line is a sentence.
pub(super) fn listed_plug(line: &str, separator: &str) -> Option<ListedPlug> {
    let columns = match Vec::from_iter(line.split_whitespace())[..] {
        _ if line.contains(separator) => {
            line.split(separator).map(str::trim).filter(|it| !it.is_empty()).collect()
        }
        // fence_virt and fence_xvm print the name, the UUID and the state.
        [name, uuid, "on" | "off"] => vec![name, uuid],
        [plug] if plug != "N/A" => vec![plug],
        _ => Vec::new(),
    };
    (!columns.is_empty()).then(|| columns.into_iter().map(str::to_owned).collect())
}
