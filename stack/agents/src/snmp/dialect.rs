//! The description of the objects and codes that one kind of SNMP device uses for its outlets.

use fencelab_wire::snmp::{Oid, Value};

use super::index::{IndexNotation, TableColumn};
use crate::fence::{PowerState, WantedState};

/// The object that identifies the model of a device (RFC 3418, sysObjectID.0).
pub(crate) const SYS_OBJECT_ID: &[u32] = &[1, 3, 6, 1, 2, 1, 1, 2, 0];

/// A column with its codes for on and off.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CodedColumn {
    /// The column.
    pub(crate) column: TableColumn,
    /// The code for a plug with power.
    pub(crate) on: i32,
    /// The code for a plug without power.
    pub(crate) off: i32,
}

impl CodedColumn {
    /// Returns a column with these codes.
    pub(crate) const fn new(column: TableColumn, on: i32, off: i32) -> Self {
        Self { column, on, off }
    }

    /// Returns the state that a value means. Only the documented codes count, and only as integers.
    pub(crate) fn read(&self, value: &Value) -> PowerState {
        match value {
            Value::Integer(code) if *code == i64::from(self.on) => PowerState::On,
            Value::Integer(code) if *code == i64::from(self.off) => PowerState::Off,
            Value::Integer(code) => PowerState::Unknown(format!(
                "{} is {code}, which is neither on ({}) nor off ({})",
                self.column.name, self.on, self.off
            )),
            other => {
                PowerState::Unknown(format!("{} is {}, not an integer", self.column.name, type_name(other)))
            }
        }
    }

    /// Returns the value that orders a state.
    pub(crate) fn order(&self, wanted: WantedState) -> Value {
        Value::Integer(i64::from(match wanted {
            WantedState::On => self.on,
            WantedState::Off => self.off,
        }))
    }
}

/// A column that shows whether a plug is still on after it was switched off. It is for devices that report
/// the ordered and the actual state separately.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OffConfirmation {
    /// The column.
    pub(crate) column: TableColumn,
    /// The code of a plug that is still on.
    pub(crate) on: i32,
}

impl OffConfirmation {
    /// Returns the state of a plug that was switched off. It is off if the device lacks the object.
    pub(crate) fn judge(&self, value: Option<&Value>) -> PowerState {
        let name = self.column.name;
        match value {
            None => PowerState::Off,
            Some(Value::Integer(code)) if *code != i64::from(self.on) => PowerState::Off,
            Some(Value::Integer(_)) => {
                PowerState::Unknown(format!("it is switched off, but {name} is still {}", self.on))
            }
            Some(other) => PowerState::Unknown(format!("{name} is {}, not an integer", type_name(other))),
        }
    }
}

/// The lowest and the highest code that a column of states can hold.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CodeRange(pub(crate) i32, pub(crate) i32);

impl CodeRange {
    /// Returns whether a value is in the range.
    pub(crate) fn contains(self, value: &Value) -> bool {
        matches!(value, Value::Integer(code) if (i64::from(self.0)..=i64::from(self.1)).contains(code))
    }
}

/// The way in which `list` names the plugs of a device.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum ListingStyle {
    /// By number, with their names if the device keeps some.
    Named,
    /// By number, which is the alias too.
    Numbered,
    /// Interfaces by their description, with the alias that an operator gave them (IF-MIB).
    Interfaces,
    /// Only the interfaces that are Fibre Channel ports, by their description.
    Ports,
}

/// The feature that distinguishes a dialect from others with the same sysObjectID.
#[derive(Clone, Copy, Debug)]
pub(crate) enum DialectSign {
    /// The sysObjectID is enough.
    Identity,
    /// The column of states has this dialect's index.
    Index,
    /// The version of the firmware, or a column that only this dialect has.
    Firmware {
        /// The object of the version.
        version: &'static [u32],
        /// The version contains one of these words.
        words: &'static [&'static str],
        /// The column.
        column: &'static [u32],
    },
}

/// The objects and codes of one kind of SNMP device.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SnmpDialect {
    /// The name in messages.
    pub(crate) name: &'static str,
    /// The values of sysObjectID that these devices have.
    pub(crate) identities: &'static [&'static [u32]],
    /// The distinguishing feature. The first dialect whose feature the device has is chosen.
    pub(crate) sign: DialectSign,
    /// The column with the state of each plug.
    pub(crate) status: CodedColumn,
    /// A separate column that confirms that a plug is off.
    pub(crate) confirmation: Option<OffConfirmation>,
    /// The code of a plug that does not exist.
    pub(crate) absent: Option<i32>,
    /// The column that takes orders.
    pub(crate) control: CodedColumn,
    /// The values that the control object must hold before it is written. It is set if state and order are
    /// one object, and other firmware has something else there.
    pub(crate) range: Option<CodeRange>,
    /// The column with the names of the plugs, if they have names.
    pub(crate) names: Option<TableColumn>,
    /// The notation of plugs.
    pub(crate) notation: IndexNotation,
    /// The way in which plugs are listed.
    pub(crate) listing: ListingStyle,
}

impl SnmpDialect {
    /// Returns a dialect with numbered outlets and no optional features.
    pub(crate) const fn new(name: &'static str, status: CodedColumn, control: CodedColumn) -> Self {
        Self {
            name,
            identities: &[],
            sign: DialectSign::Identity,
            status,
            confirmation: None,
            absent: None,
            control,
            range: None,
            names: None,
            notation: IndexNotation::Number,
            listing: ListingStyle::Named,
        }
    }
}

/// The dialects that an agent supports, and the way to choose one.
#[derive(Clone, Copy, Debug)]
pub(crate) enum DialectSet {
    /// There is only one, so the device is not asked.
    One(&'static SnmpDialect),
    /// The dialect is chosen by the device's sysObjectID.
    Identified {
        /// The dialects of known devices.
        known: &'static [SnmpDialect],
        /// The dialects that are tried for an unknown device.
        otherwise: &'static [SnmpDialect],
    },
}

/// Returns the name of a value's type, with the value if that is short.
pub(crate) fn type_name(value: &Value) -> String {
    match value {
        Value::Integer(value) => format!("the integer {value}"),
        Value::OctetString(_) => "a string".to_owned(),
        Value::Null => "null".to_owned(),
        Value::ObjectId(oid) => format!("the object identifier {oid}"),
        Value::IpAddress(_) => "an address".to_owned(),
        Value::Counter32(_) | Value::Counter64(_) => "a counter".to_owned(),
        Value::Gauge32(_) => "a gauge".to_owned(),
        Value::TimeTicks(_) => "a time".to_owned(),
        Value::Opaque(_) => "opaque".to_owned(),
        Value::NoSuchObject => "noSuchObject".to_owned(),
        Value::NoSuchInstance => "noSuchInstance".to_owned(),
        Value::EndOfMibView => "endOfMibView".to_owned(),
        Value::Unknown(tag, _) => format!("of unknown type {tag:#04x}"),
    }
}

/// Returns whether `identity` belongs to one of these models.
pub(crate) fn is_known(identities: &[&[u32]], identity: &Oid) -> bool {
    identities.iter().any(|known| identity.as_arcs() == *known)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_documented_integer_is_off() {
        let column = TableColumn { name: "state", base: &[1, 3], index: &[] };
        let codes = CodedColumn::new(column, 1, 2);
        assert_eq!(codes.read(&Value::Integer(1)), PowerState::On);
        assert_eq!(codes.read(&Value::Integer(2)), PowerState::Off);
        let others = [
            Value::Integer(0),
            Value::Integer(-2),
            Value::Integer(2 + (1 << 32)),
            Value::Gauge32(2),
            Value::Counter32(2),
            Value::OctetString(b"2".to_vec()),
            Value::OctetString(vec![]),
            Value::Null,
            Value::NoSuchObject,
            Value::NoSuchInstance,
            Value::EndOfMibView,
            Value::Unknown(0x47, vec![2]),
        ];
        for value in others {
            assert!(matches!(codes.read(&value), PowerState::Unknown(_)), "{value:?}");
        }
    }

    #[test]
    fn what_is_still_on_is_not_off() {
        let column = TableColumn { name: "state", base: &[1, 3], index: &[] };
        let confirmation = OffConfirmation { column, on: 1 };
        assert_eq!(confirmation.judge(None), PowerState::Off);
        assert_eq!(confirmation.judge(Some(&Value::Integer(2))), PowerState::Off);
        for value in [Value::Integer(1), Value::Gauge32(2), Value::Null] {
            assert!(matches!(confirmation.judge(Some(&value)), PowerState::Unknown(_)), "{value:?}");
        }
    }

    #[test]
    fn the_ends_of_a_range_belong_to_it() {
        let holds = |code| CodeRange(-1, 5).contains(&Value::Integer(code));
        assert!(holds(-1) && holds(5) && !holds(-2) && !holds(6));
        assert!(!CodeRange(-1, 5).contains(&Value::Gauge32(1)));
    }
}
