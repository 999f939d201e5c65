//! The plugs that a device lists, and whether that of a node is among them.

use super::labels::DeviceLabels;
use super::outcome::{ListedPlug, PlugState};
use super::{ProbeTarget, systems};

/// The plugs of one device, or the systems of a Redfish service. They come from the built-in agent if there is one, and
/// otherwise from the action `list` of the installed agent.
#[derive(Default)]
pub(super) enum PlugList {
    #[default]
    NotRead,
    /// The device shows no plugs.
    Empty,
    /// There are no rows if the agent has only printed that it cannot list the plugs.
    Rows(Vec<ListedPlug>),
}

/// A name that a device gives one of its plugs.
#[derive(Clone, Debug)]
pub(super) struct PlugLabel {
    pub(super) plug: String,
    pub(super) label: String,
}

impl PlugList {
    pub(super) fn from_rows(rows: Vec<ListedPlug>) -> Self {
        if rows.is_empty() { Self::Empty } else { Self::Rows(rows) }
    }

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
        if target.candidate.options.takes(systems::OPTION) {
            return None;
        }

        let rows = self.rows();
        let plugs = target.candidate.plugs();
        let has_all =
            plugs.iter().all(|plug| rows.iter().flatten().any(|listed| is_same(target, listed, plug)));
        (!rows.is_empty() && !has_all).then(|| PlugState::Unknown {
            plug: target.candidate.plug.unwrap_or_default().to_owned(),
            listed: rows.to_vec(),
        })
    }

    /// Returns the names that the list has for the plugs of a target or for its Redfish system, and for all others.
    pub(super) fn labels(&self, target: &ProbeTarget<'_>, system: Option<&str>) -> DeviceLabels {
        let mut labels = DeviceLabels::default();
        let mut own_rows = Vec::new();
        for plug in system.map_or_else(|| target.candidate.plugs(), |system| vec![system]) {
            let is_plug = |name: &String| is_same(target, name, plug) || systems::is_same_path(name, plug);
            // The label of one plug may look like the number of another, so the first column has priority.
            let row = self.rows().iter().find(|row| row.first().is_some_and(is_plug));
            let row = row.or_else(|| self.rows().iter().find(|row| row.iter().any(is_plug)));
            for label in row.into_iter().flatten().filter(|name| !is_plug(name)) {
                labels.own.push(PlugLabel { plug: plug.to_owned(), label: label.clone() });
            }
            own_rows.extend(row);
        }
        if own_rows.is_empty() {
            return labels;
        }

        for row in self.rows().iter().filter(|row| !own_rows.contains(row)) {
            let Some(plug) = row.first() else { continue };
            labels
                .others
                .extend(row.iter().map(|name| PlugLabel { plug: plug.clone(), label: name.clone() }));
        }
        labels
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
        [plug] if plug != "N/A" => vec![plug],
        _ => Vec::new(),
    };
    (!columns.is_empty()).then(|| columns.into_iter().map(str::to_owned).collect())
}
