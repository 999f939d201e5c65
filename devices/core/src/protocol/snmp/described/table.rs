//! The table of all object instances of a device, in the order of a walk. It is immutable and shared by all
//! devices of a description. Each device keeps its written values separately.

use fencelab_wire::snmp::{Oid, Value};

/// All object instances of an SNMP endpoint, in lexicographic order.
#[derive(Debug, Default)]
pub struct InstanceTable {
    rows: Vec<InstanceRow>,
    /// The subtrees of the described objects, in order. A missing instance may still belong to an object that
    /// exists.
    prefixes: Vec<Oid>,
}

/// One object instance in the table.
#[derive(Clone, Debug)]
pub struct InstanceRow {
    /// Its identifier.
    pub oid: Oid,
    /// Its value, unless `cell` gives another.
    pub value: Value,
    /// The source of its value.
    pub cell: ValueSource,
}

/// The source of an instance's value.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum ValueSource {
    /// It was recorded, and is constant.
    Recorded,
    /// It was recorded, and keeps what is written to it.
    Kept,
    /// sysUpTime: hundredths of a second since the agent started (RFC 3418).
    UpTime,
    /// A described object.
    Described {
        /// Its index.
        object: usize,
        /// The indexes of its plugs. It is empty for an object about the whole device.
        plugs: Box<[usize]>,
        /// Its name with the instance, for the log.
        label: Box<str>,
    },
}

impl InstanceTable {
    /// Builds a table from rows in any order. Of rows with the same identifier, the first is kept.
    pub fn new(mut rows: Vec<InstanceRow>, mut prefixes: Vec<Oid>) -> Self {
        rows.sort_by(|a, b| a.oid.cmp(&b.oid));
        rows.dedup_by(|later, earlier| later.oid == earlier.oid);
        rows.shrink_to_fit();
        prefixes.sort();
        prefixes.dedup();
        Self { rows, prefixes }
    }

    /// Returns a copy that also has those of `rows` whose identifiers are new.
    pub(crate) fn with_further(&self, rows: impl Iterator<Item = InstanceRow>) -> Self {
        Self::new(self.rows.iter().cloned().chain(rows).collect(), self.prefixes.clone())
    }

    /// Returns all rows.
    #[must_use]
    pub fn rows(&self) -> &[InstanceRow] {
        &self.rows
    }

    /// Returns the row at an index.
    #[must_use]
    pub fn row(&self, index: usize) -> Option<&InstanceRow> {
        self.rows.get(index)
    }

    /// Returns the index of exactly this instance.
    #[must_use]
    pub fn find(&self, oid: &Oid) -> Option<usize> {
        self.rows.binary_search_by(|row| row.oid.cmp(oid)).ok()
    }

    /// Returns the index of the first instance after `oid`, or the number of rows if there is none.
    #[must_use]
    pub fn after(&self, oid: &Oid) -> usize {
        match self.rows.binary_search_by(|row| row.oid.cmp(oid)) {
            Ok(index) => index + 1,
            Err(index) => index,
        }
    }

    /// Returns whether `oid` would be an instance of an existing object type, which is one that is described
    /// or has another instance in the table. It is then answered with noSuchInstance and not noSuchObject
    /// (RFC 3416 §4.2.1).
    #[must_use]
    pub fn has_object_for(&self, oid: &Oid) -> bool {
        let arcs = oid.as_arcs();
        // A prefix of `oid`, if there is one, sorts before it.
        let before = self.prefixes.partition_point(|prefix| prefix <= oid);
        let described = self.prefixes.get(..before).unwrap_or_default().iter().rev();
        if described
            .take_while(|prefix| prefix.as_arcs().first() == arcs.first())
            .any(|prefix| oid.starts_with(prefix))
        {
            return true;
        }
        let Some((_, parent)) = arcs.split_last() else { return false };
        // The object itself, without an instance.
        let next = self.rows.get(self.after(oid));
        if next.is_some_and(|row| row.oid.starts_with(oid) && row.oid.as_arcs().len() == arcs.len() + 1) {
            return true;
        }
        // Another instance of the same column.
        let mut index = self.after(&Oid::from(parent));
        while let Some(row) = self.rows.get(index) {
            let Some(below) = row.oid.as_arcs().strip_prefix(parent) else { return false };
            match below {
                [_] => return true,
                [first, ..] => {
                    // This is a deeper subtree, so continue after it.
                    let Some(next) = first.checked_add(1) else { return false };
                    let after_subtree = Oid::from([parent, &[next]].concat());
                    index = self.rows.partition_point(|row| row.oid < after_subtree);
                }
                [] => index += 1,
            }
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(oids: &[&str], prefixes: &[&str]) -> InstanceTable {
        let oid = |text: &&str| text.parse::<Oid>().unwrap();
        let rows = oids
            .iter()
            .map(|text| InstanceRow { oid: oid(text), value: Value::Null, cell: ValueSource::Recorded })
            .collect();
        InstanceTable::new(rows, prefixes.iter().map(oid).collect())
    }

    #[test]
    fn finds_and_steps() {
        let table = table(&["1.3.10", "1.3.2", "1.3.2.1", "1.3.2"], &[]);
        assert_eq!(table.rows().len(), 3);
        let at = |text: &str| table.after(&text.parse().unwrap());
        assert_eq!((at("1.3"), at("1.3.2"), at("1.3.2.1"), at("1.3.3"), at("1.3.10")), (0, 1, 2, 2, 3));
        assert_eq!(table.find(&"1.3.10".parse().unwrap()), Some(2));
        assert_eq!(table.find(&"1.3.9".parse().unwrap()), None);
    }

    #[test]
    fn knows_objects_from_instances() {
        let table = table(&["1.3.1.1.0", "1.3.1.2.0", "1.3.2.1.5", "1.3.2.1.7", "1.3.2.2.1.1"], &["1.3.9.4"]);
        for (text, instance) in [
            ("1.3.1.1.1", true),
            ("1.3.1.1", true),
            ("1.3.1.3.0", false),
            ("1.3.1.3", false),
            ("1.3.2.1.6", true),
            ("1.3.2.3.6", false),
            ("1.3.9.4.7", true),
            ("1.3.9.4.7.8", true),
            ("1.3.9.5", false),
            ("1.4", false),
        ] {
            assert_eq!(table.has_object_for(&text.parse().unwrap()), instance, "{text}");
        }
    }
}
