//! Makes an object of a column of a MIB family, and keeps what a walk has recorded in it.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use fencelab_mibs::{
    ColumnType, MibFamily, OutletColumn, OutletId, OutletOrder, OutletState, RecordedObjects, readings,
};
use fencelab_wire::snmp::{Oid, Value};

use crate::plant::{Power, PowerCommand};
use crate::protocol::snmp::described::{
    InstanceRow, ObjectContent, ObjectType, PowerCodes, PowerString, RecordedValue, SnmpObject, ValueSource,
};
use crate::protocol::snmp::written::RawSnmpFace;
use crate::spec::PlantSpec;
use crate::spec::pattern::PlugPattern;

/// What the columns of a device are made from.
pub(super) struct ColumnSource<'a> {
    raw: &'a RawSnmpFace,
    plant: &'a PlantSpec,
    /// The outlet of each plug.
    outlets: Vec<OutletId>,
    recorded: RecordedObjects,
    /// The recorded instances that keep what is written.
    writable: BTreeSet<Oid>,
    /// The recorded name of each outlet, for the columns of names that a trimmed walk lacks.
    labels: BTreeMap<OutletId, String>,
    is_walk: bool,
}

/// A column as an object of a device.
pub(super) struct DescribedColumn {
    pub(super) object: SnmpObject,
    pub(super) rows: Vec<InstanceRow>,
    pub(super) until_switched: Vec<(Oid, RecordedValue)>,
}

impl<'a> ColumnSource<'a> {
    pub(super) fn new(
        families: &[Cow<'_, MibFamily>],
        raw: &'a RawSnmpFace,
        plant: &'a PlantSpec,
        outlets: Vec<OutletId>,
        rows: &[InstanceRow],
    ) -> Self {
        // Of several values of an instance, the first counts.
        let recorded: RecordedObjects =
            rows.iter().rev().map(|row| (row.oid.clone(), row.value.clone())).collect();
        let writable =
            rows.iter().filter(|row| row.cell == ValueSource::Kept).map(|row| row.oid.clone()).collect();
        let mut labels = BTreeMap::new();
        let mut is_walk = false;
        for column in families.iter().flat_map(|family| &family.columns) {
            for (outlet, value) in readings(column, &recorded) {
                is_walk = true;
                if let Some(label) = column.label(&value) {
                    labels.entry(outlet).or_insert(label);
                }
            }
        }
        Self { raw, plant, outlets, recorded, writable, labels, is_walk }
    }

    /// Returns whether the recordings have columns of the families.
    pub(super) fn is_walk(&self) -> bool {
        self.is_walk
    }

    /// Returns whether an instance was recorded.
    pub(super) fn has(&self, object: &Oid) -> bool {
        self.recorded.contains_key(object)
    }

    /// Returns the column as the object with this index, or `None` if the device has no instance of it.
    pub(super) fn describe(
        &self,
        family: &MibFamily,
        column: &OutletColumn,
        index: usize,
    ) -> Option<DescribedColumn> {
        let instances = self.instances(column);
        let (first, plugs) = instances.first()?;
        let has_constant = column.usual_value(&self.outlets[*plugs.first()?]).is_some();
        let recorded_load = if column.watts.is_some() { self.recorded.get(first) } else { None };
        let object = SnmpObject {
            name: column.name.clone(),
            oid: self.pattern(family, column)?,
            prefix: column.oid.prefix(),
            kind: recorded_load.map_or(object_type(column.kind), type_of),
            is_hex: matches!(column.kind, ColumnType::Hex),
            content: content(column),
            orders: if column.list.is_some() { Vec::new() } else { orders(column) },
            accepts: column.accepts.clone(),
            writable: match column.list {
                Some(_) => !column.orders.is_empty(),
                None if column.is_label => {
                    column.writable || instances.iter().any(|(oid, _)| self.writable.contains(oid))
                }
                // An order without a value of its own reads what was written last.
                None => !column.orders.is_empty() && !column.shows_power() && !has_constant,
            },
            watts: column.watts,
            source: family.sources.first().cloned(),
        };
        let mut described = DescribedColumn { object, rows: Vec::new(), until_switched: Vec::new() };

        // A recorded value is used as it is, unless it depends on the power. Then it is shown only until a plug is switched.
        let follows_plug = !column.states.is_empty() || column.watts.is_some();
        for (oid, plugs) in instances {
            let mut value = self.default_value(column, *plugs.first()?, described.object.kind);
            match self.recorded.get(&oid) {
                // The names that a shape has given replace the recorded ones.
                _ if column.is_label && !self.raw.outlet_names.is_empty() => {}
                Some(recorded) if !follows_plug => value = recorded.clone(),
                Some(recorded) if !self.contradicts(column, &oid, recorded, &plugs) => {
                    let powers = plugs.iter().map(|plug| self.initial_power(*plug)).collect();
                    described
                        .until_switched
                        .push((oid.clone(), RecordedValue { value: recorded.clone(), powers }));
                }
                _ => {}
            }
            let below = oid.below(&described.object.prefix).unwrap_or_default();
            let suffix: String = below.iter().map(|arc| format!(".{arc}")).collect();
            let label = format!("{}{suffix}", column.name).into();
            let cell = ValueSource::Described { object: index, plugs: plugs.into(), label };
            described.rows.push(InstanceRow { oid, value, cell });
        }
        Some(described)
    }

    /// Returns the instances that the device has in a column, each with its plugs.
    ///
    /// An instance exists if it was recorded with a value that fits, or else if the column is not optional or
    /// `with` asks for it.
    fn instances(&self, column: &OutletColumn) -> Vec<(Oid, Vec<usize>)> {
        let mut instances: BTreeMap<Oid, Vec<usize>> = BTreeMap::new();
        for (plug, outlet) in self.outlets.iter().enumerate() {
            if let Some(oid) = column.instance(outlet) {
                instances.entry(oid).or_default().push(plug);
            }
        }
        let is_asked = self.raw.with.iter().any(|name| *name.get_ref() == column.name);
        // A walk without a load may be that of a model without a meter.
        let is_usual = !(column.optional || (self.is_walk && column.watts.is_some()));
        instances.retain(|oid, plugs| {
            plugs.sort_by_key(|plug| self.outlets[*plug].last());
            // A list column has one text for several outlets, so the plugs must be its outlets 1, 2, 3 and so
            // on.
            let is_whole_list = (1..).zip(&*plugs).all(|(last, plug)| self.outlets[*plug].last() == last);
            match self.recorded.get(oid) {
                _ if column.list.is_some() && !is_whole_list => false,
                // What does not fit the table stays as it was recorded, such as the load -1 of a missing meter.
                Some(value) if column.watts.is_some() => value.as_number().is_some_and(|load| load >= 0),
                Some(value) => column.split(oid, value).len() == plugs.len(),
                None => is_asked || is_usual,
            }
        });
        instances.into_iter().collect()
    }

    /// Returns whether a recorded value shows a plug as on that starts as off, or the reverse. The device would
    /// lie if it kept that value.
    fn contradicts(&self, column: &OutletColumn, oid: &Oid, value: &Value, plugs: &[usize]) -> bool {
        column.split(oid, value).iter().zip(plugs).any(|((_, value), plug)| {
            let state = column.state(&column.with_own_type(value));
            matches!(
                (state, self.initial_power(*plug)),
                (OutletState::On, Power::Off) | (OutletState::Off, Power::On)
            )
        })
    }

    fn initial_power(&self, plug: usize) -> Power {
        let (_, power) = &self.plant.plugs[plug];
        *power
    }

    /// Returns the value that a column has for a plug where none was recorded.
    fn default_value(&self, column: &OutletColumn, plug: usize, kind: ObjectType) -> Value {
        let outlet = &self.outlets[plug];
        let name = self.raw.outlet_names.get(plug).or_else(|| self.labels.get(outlet));
        let is_on = self.initial_power(plug) == Power::On;
        let shown = column.code(if is_on { "on" } else { "off" }).cloned();
        let order = column.order(if is_on { OutletOrder::On } else { OutletOrder::Off }).cloned();
        if column.is_label
            && let Some(name) = name
        {
            return Value::text(name);
        }
        shown.or_else(|| column.usual_value(outlet)).or(order).unwrap_or_else(|| kind.value_from_number(0))
    }

    /// Returns the identifier of a column with placeholders for the numbers in the name of a plug.
    fn pattern(&self, family: &MibFamily, column: &OutletColumn) -> Option<PlugPattern> {
        let (first_plug, _) = self.plant.plugs.first()?;
        let name_parts = first_plug.split(family.separator.as_str()).count();
        PlugPattern::parse(&column.oid.numbered(family.index.len().saturating_sub(name_parts))).ok()
    }
}

fn content(column: &OutletColumn) -> ObjectContent {
    let code = |state| column.code(state).cloned();
    match (code("on"), code("off"), &column.list) {
        (Some(Value::OctetString(on)), Some(Value::OctetString(off)), Some(separator)) => {
            ObjectContent::Each(PowerString {
                on: String::from_utf8_lossy(&on).into_owned(),
                off: String::from_utf8_lossy(&off).into_owned(),
                separator: separator.clone(),
            })
        }
        (Some(on), Some(off), _) => ObjectContent::Power(PowerCodes {
            on,
            off,
            turning_on: code("turning-on"),
            turning_off: code("turning-off"),
            others: other_power_codes(column),
        }),
        _ => ObjectContent::Fixed,
    }
}

/// Returns the codes of on and off after the first of each.
fn other_power_codes(column: &OutletColumn) -> Vec<(Value, Power)> {
    let codes = column.states.iter().flat_map(|(_, codes)| codes.iter().skip(1));
    let with_power = |code: &Value| match column.state(code) {
        OutletState::On => Some((code.clone(), Power::On)),
        OutletState::Off => Some((code.clone(), Power::Off)),
        _ => None,
    };
    codes.filter_map(with_power).collect()
}

fn orders(column: &OutletColumn) -> Vec<(Value, PowerCommand)> {
    let command = |order: OutletOrder| match order {
        OutletOrder::On => PowerCommand::On,
        OutletOrder::Off => PowerCommand::Off,
        OutletOrder::Cycle => PowerCommand::Cycle,
        OutletOrder::Cancel => PowerCommand::Cancel,
    };
    let all = column.orders.iter();
    all.flat_map(|(order, codes)| codes.iter().map(|code| (code.clone(), command(*order)))).collect()
}

fn object_type(kind: ColumnType) -> ObjectType {
    match kind {
        ColumnType::Integer => ObjectType::Integer,
        ColumnType::Gauge => ObjectType::Gauge,
        ColumnType::String | ColumnType::Hex => ObjectType::Octets,
    }
}

/// Returns the type of a number, a text or an identifier.
pub(super) fn type_of(value: &Value) -> ObjectType {
    let kinds = [ObjectType::Gauge, ObjectType::Counter, ObjectType::Octets, ObjectType::ObjectId];
    kinds.into_iter().find(|kind| kind.fits(value)).unwrap_or(ObjectType::Integer)
}
