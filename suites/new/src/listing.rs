//! Reads the states in what an agent prints for `list`, to notice plugs that have moved.

use std::collections::BTreeSet;

use fencelab_devices::Power;

use crate::plug::{parse_plug, parse_state};

/// The rows of a list, if any shows a state.
#[derive(Debug, PartialEq)]
pub(crate) struct Listing(Vec<Row>);

#[derive(Debug, PartialEq)]
struct Row {
    id: String,
    aliases: Vec<String>,
    power: Option<Power>,
}

impl Listing {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        Self::from_rows(text.lines().filter_map(Row::parse).collect())
    }

    pub(crate) fn from_states(states: impl Iterator<Item = (String, Option<Power>)>) -> Option<Self> {
        Self::from_rows(states.map(|(id, power)| Row { id, aliases: Vec::new(), power }).collect())
    }

    fn from_rows(rows: Vec<Row>) -> Option<Self> {
        rows.iter().any(|row| row.power.is_some()).then_some(Self(rows))
    }

    /// Returns the id of the row that a name means.
    pub(crate) fn id_of(&self, plug: &str) -> Option<&str> {
        let by_id = self.0.iter().find(|row| row.id == plug);
        let row = by_id.or_else(|| self.0.iter().find(|row| row.aliases.iter().any(|alias| alias == plug)));
        row.map(|row| row.id.as_str())
    }

    pub(crate) fn state_of(&self, plug: &str) -> Option<Power> {
        let id = self.id_of(plug)?;
        self.0.iter().find(|row| row.id == id)?.power
    }

    /// Returns the id of the first row with this state.
    pub(crate) fn first_in(&self, power: Power) -> Option<String> {
        self.0.iter().find(|row| row.power == Some(power)).map(|row| row.id.clone())
    }

    /// Describes each plug other than `switched` whose state differs in a later list.
    pub(crate) fn others_moved(&self, later: &Self, switched: &str) -> Vec<String> {
        let own = self.id_of(switched).or(later.id_of(switched));
        let mut ids = BTreeSet::from_iter(self.0.iter().chain(&later.0).map(|row| row.id.as_str()));
        ids.retain(|id| Some(*id) != own && self.states(id) != later.states(id));

        // If the list calls the plug by another name, one row has to move.
        if own.is_none() && ids.len() == 1 {
            return Vec::new();
        }
        ids.iter()
            .map(|id| format!("plug {id} was {} and is now {}", self.states(id), later.states(id)))
            .collect()
    }

    /// Returns the states of all rows with this id, which a name with blanks need not make unique.
    fn states(&self, id: &str) -> String {
        let states = self.0.iter().filter(|row| row.id == id).filter_map(|row| row.power);
        let words = Vec::from_iter(states.map(|power| power.to_string()));
        if words.is_empty() { "unknown".to_owned() } else { words.join(", ") }
    }
}

impl Row {
    fn columns(&self) -> impl Iterator<Item = &String> {
        std::iter::once(&self.id).chain(&self.aliases)
    }

    fn parse(line: &str) -> Option<Self> {
        let separator = [',', ';', '\t'].into_iter().find(|letter| line.contains(*letter)).unwrap_or(' ');
        let mut columns = line.split(separator).map(str::trim).filter(|column| !column.is_empty());
        let id = columns.next()?.to_owned();
        let aliases: Vec<String> = columns.map(str::to_owned).collect();
        Some(Self { id, power: aliases.last().and_then(|word| parse_state(word)), aliases })
    }
}

/// Returns the first column of a list.
pub(crate) fn ids(text: &str) -> Vec<String> {
    text.lines().filter_map(Row::parse).map(|row| row.id).collect()
}

/// Returns the names that the other rows of a list have in the column of a plug. Those that are off come last.
pub(crate) fn other_names(text: &str, plug: &str) -> Vec<String> {
    let mut rows = Vec::from_iter(text.lines().filter_map(Row::parse));
    rows.sort_by_key(|row| row.power == Some(Power::Off));
    let Some(column) = rows.iter().filter_map(|row| row.columns().position(|name| name == plug)).min() else {
        return Vec::new();
    };

    let names = rows
        .iter()
        .filter(|row| row.columns().all(|name| name != plug))
        .filter_map(|row| row.columns().nth(column));
    names.filter(|name| !name.eq_ignore_ascii_case(plug) && parse_plug(name).is_ok()).cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn moved(before: &str, after: &str, switched: &str) -> Vec<String> {
        Listing::parse(before).unwrap().others_moved(&Listing::parse(after).unwrap(), switched)
    }

    #[test]
    fn the_switched_plug_may_move_under_its_alias() {
        assert_eq!(moved("7,a,ON\n8,b,ON", "7,a,OFF\n8,b,OFF", "a"), ["plug 8 was on and is now off"]);
    }

    #[test]
    fn a_second_plug_is_named_like_the_first() {
        let list = "1,a,OFF\n2,b,ON\n3,c,ON";

        assert_eq!(other_names(list, "3"), ["2", "1"]);
        assert_eq!(other_names(list, "b"), ["c", "a"]);
        assert!(other_names(list, "7").is_empty());
    }

    #[test]
    fn an_id_counts_before_an_alias() {
        assert_eq!(moved("1\t2\tON\n2\tb\tON", "1\t2\tOFF\n2\tb\tON", "2"), ["plug 1 was on and is now off"]);
    }

    #[test]
    fn a_plug_that_leaves_the_list_has_moved() {
        assert_eq!(moved("1,a,ON\n2,b,ON", "1,a,OFF", "1"), ["plug 2 was on and is now unknown"]);
    }
}
