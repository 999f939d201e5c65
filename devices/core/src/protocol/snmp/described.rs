//! The checked description of an SNMP endpoint: communities, users, objects, states and rules.

mod failure;
mod keys;
pub(crate) mod table;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use fencelab_wire::snmp::usm::{AuthProtocol, PrivProtocol, SecurityLevel};
use fencelab_wire::snmp::{Oid, Value, Version};

use super::job::SnmpStep;
use crate::plant::{Power, PowerCommand};
use crate::replay::job::JobScript;
use crate::rule::longest_window;
use crate::spec::pattern::PlugPattern;

pub(crate) use failure::SnmpFailure;
pub(crate) use keys::KeyCache;
pub use table::{InstanceRow, InstanceTable, ValueSource};

/// The description of a device's SNMP endpoint.
#[derive(Clone, Debug)]
pub struct SnmpFace {
    /// The versions that it answers.
    pub versions: Vec<Version>,
    /// Communities of v1 and v2c.
    pub communities: Vec<SnmpCommunity>,
    /// Whether any other community counts as the first one.
    pub(crate) takes_any_community: bool,
    /// The recording of a user's command that is laid over it.
    pub(crate) job: Option<Arc<JobScript<SnmpStep>>>,
    /// Users of v3.
    pub users: Vec<SnmpV3User>,
    /// The engine id, or `None` to derive it from the enterprise and the seed.
    pub engine_id: Option<Vec<u8>>,
    /// The enterprise number of sysObjectID (RFC 3411 §5), 0 if it has none.
    pub enterprise: u32,
    /// The only v3 context that it answers, or empty for any.
    pub context: String,
    /// The longest message that it sends, in bytes.
    pub max_size: usize,
    /// Errors that this agent sends in place of the usual ones.
    pub errors: ErrorOverrides,
    /// The described objects.
    pub objects: Vec<SnmpObject>,
    /// Documented states.
    pub states: Vec<SnmpState>,
    /// The rules. The first one that matches applies.
    pub rules: Vec<SnmpRule>,
    /// The names of its MIB families.
    pub families: Vec<String>,
    /// The instances in which these families have the serial number.
    pub(crate) serials: Vec<Oid>,
    /// The recorded values that described instances show until one of their plugs is switched.
    pub(crate) until_switched: Arc<BTreeMap<Oid, RecordedValue>>,
    /// Every instance, recorded and described, in order.
    pub table: Arc<InstanceTable>,
    /// The lines of recorded walks that could not be read: file, line and reason.
    pub skipped: Vec<(String, usize, String)>,
    /// Users with their keys, made once for all devices of this description.
    pub(crate) keys: Arc<KeyCache>,
}

/// A recorded value that depends on the power of plugs.
#[derive(Clone, Debug)]
pub(crate) struct RecordedValue {
    pub(crate) value: Value,
    /// The power of each plug of the instance at that time.
    pub(crate) powers: Vec<Power>,
}

/// The access rights of a community or a user.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct AccessRights {
    /// Whether it may write.
    pub write: bool,
    /// The subtrees that are visible, or empty for all.
    pub view: Vec<Oid>,
    /// The subtrees that are hidden.
    pub hides: Vec<Oid>,
}

impl AccessRights {
    /// Returns whether this instance is visible.
    #[must_use]
    pub fn sees(&self, object: &Oid) -> bool {
        (self.view.is_empty() || self.view.iter().any(|subtree| object.starts_with(subtree)))
            && !self.hides.iter().any(|subtree| object.starts_with(subtree))
    }
}

/// An SNMP community. The one named `lab` has the lab's password as its community string.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct SnmpCommunity {
    /// The community string, or `lab`.
    pub name: String,
    /// Its access rights.
    pub access: AccessRights,
}

/// A v3 user; every user has the lab's password as authentication and privacy passphrase.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct SnmpV3User {
    /// The name; `lab` stands for the lab's own user.
    pub name: String,
    /// How its messages are authenticated.
    pub auth: Option<AuthProtocol>,
    /// How they are encrypted.
    pub privacy: Option<PrivProtocol>,
    /// The lowest security level at which it has access.
    pub level: SecurityLevel,
    /// Its access rights.
    pub access: AccessRights,
}

/// The errors that an SNMP agent sends instead of those of RFC 3416 §4.2.5.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct ErrorOverrides {
    /// For a Set of a read-only object. The default is notWritable, or noSuchName in v1.
    pub read_only: Option<SnmpFailure>,
    /// For a Set without write access. The default is noAccess, or noSuchName in v1.
    pub no_access: Option<SnmpFailure>,
    /// For a missing object. The default is noSuchObject or noSuchInstance, noCreation for a Set, and
    /// noSuchName in v1.
    pub no_such: Option<SnmpFailure>,
    /// For a Set of a value that the object does not accept. The default is wrongValue, or badValue in v1.
    pub wrong_value: Option<SnmpFailure>,
}

/// A described SNMP object, with one instance or one for each plug.
#[derive(Clone, Debug)]
pub struct SnmpObject {
    /// Its MIB name, or its identifier.
    pub name: String,
    /// The pattern of the identifiers of its instances.
    pub oid: PlugPattern,
    /// The subtree that contains all its instances.
    pub prefix: Oid,
    /// The type of its value.
    pub kind: ObjectType,
    /// Whether the description writes its texts in hex.
    pub is_hex: bool,
    /// The source of its value.
    pub content: ObjectContent,
    /// What a written value does to the plug.
    pub orders: Vec<(Value, PowerCommand)>,
    /// Further values that can be written and have no effect. If it is empty and the object is
    /// [`writable`](Self::writable), any value can be.
    pub accepts: Vec<Value>,
    /// Whether a written value is stored or, for [`ObjectContent::Each`], carried out.
    pub writable: bool,
    /// The watts of one unit, if the value is the load of the plug.
    pub watts: Option<f64>,
    /// Document and section, MIB, or transcript.
    pub source: Option<String>,
}

impl SnmpObject {
    /// Returns whether its value shows the power of a plug.
    #[must_use]
    pub fn shows_power(&self) -> bool {
        matches!(self.content, ObjectContent::Power(_) | ObjectContent::Each(_))
    }

    /// Returns whether writing it can switch a plug.
    #[must_use]
    pub fn moves_power(&self) -> bool {
        !self.orders.is_empty() || (self.writable && matches!(self.content, ObjectContent::Each(_)))
    }

    /// Returns whether it can be written at all.
    #[must_use]
    pub fn takes_writes(&self) -> bool {
        self.writable || !self.orders.is_empty() || !self.accepts.is_empty()
    }
}

/// The type of an object's value (RFC 2578 §7.1).
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ObjectType {
    /// INTEGER, Integer32.
    Integer,
    /// OCTET STRING.
    Octets,
    /// OBJECT IDENTIFIER.
    ObjectId,
    /// IpAddress.
    IpAddress,
    /// Counter32.
    Counter,
    /// Gauge32, Unsigned32.
    Gauge,
    /// TimeTicks.
    Ticks,
    /// Opaque.
    Opaque,
    /// Counter64, which does not exist in v1.
    Counter64,
}

impl ObjectType {
    /// Converts a number to this type. A smaller type gets its low bits, and a text gets its digits.
    pub(crate) fn value_from_number(self, number: i64) -> Value {
        let [a, b, c, d, ..] = number.to_le_bytes();
        let low = u32::from_le_bytes([a, b, c, d]);
        match self {
            Self::Integer => Value::Integer(number),
            Self::Octets => Value::text(&number.to_string()),
            Self::ObjectId => Value::ObjectId(Oid::from([0, 0, low])),
            Self::IpAddress => Value::IpAddress(low.to_be_bytes()),
            Self::Counter => Value::Counter32(low),
            Self::Gauge => Value::Gauge32(low),
            Self::Ticks => Value::TimeTicks(low),
            Self::Opaque => Value::Opaque(number.to_string().into_bytes()),
            Self::Counter64 => Value::Counter64(number.cast_unsigned()),
        }
    }

    /// Returns whether a value has this type.
    #[must_use]
    pub fn fits(self, value: &Value) -> bool {
        matches!(
            (self, value),
            (Self::Integer, Value::Integer(_))
                | (Self::Octets, Value::OctetString(_))
                | (Self::ObjectId, Value::ObjectId(_))
                | (Self::IpAddress, Value::IpAddress(_))
                | (Self::Counter, Value::Counter32(_))
                | (Self::Gauge, Value::Gauge32(_))
                | (Self::Ticks, Value::TimeTicks(_))
                | (Self::Opaque, Value::Opaque(_))
                | (Self::Counter64, Value::Counter64(_))
        )
    }
}

/// The source of an object's value.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum ObjectContent {
    /// The value in the table's row, or the one that was written last.
    Fixed,
    /// The power of the plug, in codes.
    Power(PowerCodes),
    /// The power of several plugs, in one string.
    Each(PowerString),
}

/// The values with which an object shows the power of a plug.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct PowerCodes {
    /// It is on.
    pub on: Value,
    /// It is off.
    pub off: Value,
    /// It is off, and an order to switch on is pending.
    pub turning_on: Option<Value>,
    /// It is on, and an order to switch off is pending.
    pub turning_off: Option<Value>,
    /// The other codes for on and off, such as those of a locked outlet. Only a fault makes the device show them.
    pub others: Vec<(Value, Power)>,
}

/// The format of a string that has one element for the power of each plug.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct PowerString {
    /// It is on.
    pub on: String,
    /// It is off.
    pub off: String,
    /// The text between two elements.
    pub separator: String,
}

impl PowerString {
    /// Splits a string into its elements. Without a separator, each has the length of the text for on, and a
    /// string that cannot be cut in that way has none.
    pub fn elements<'a>(&self, text: &'a str) -> Vec<&'a str> {
        if !self.separator.is_empty() {
            return text.split(self.separator.as_str()).collect();
        }
        let length = self.on.len().max(1);
        if !text.len().is_multiple_of(length) {
            return Vec::new();
        }
        let element = |index: usize| text.get(index * length..(index + 1) * length);
        let elements: Option<Vec<&str>> = (0..text.len() / length).map(element).collect();
        elements.unwrap_or_default()
    }

    /// Returns the string for these powers.
    pub(crate) fn text(&self, powers: impl Iterator<Item = Power>) -> String {
        let words = powers.map(|power| if power == Power::On { self.on.as_str() } else { self.off.as_str() });
        words.collect::<Vec<_>>().join(&self.separator)
    }
}

/// The appearance of a documented state in one SNMP object.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct SnmpAppearance {
    /// Index of the object.
    pub object: usize,
    /// The value, or the error in its place.
    pub shown: Result<Value, SnmpFailure>,
}

/// A documented state of an SNMP agent.
pub(crate) type SnmpState = crate::rule::WireState<SnmpAppearance>;

/// A rule of an SNMP agent's behaviour.
pub(crate) type SnmpRule = crate::rule::DeviceRule<SnmpMatch, SnmpChange>;

/// The requests that an SNMP rule matches. Parts that are left out match everything.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct SnmpMatch {
    /// Every datagram, before it is decoded.
    pub datagram: bool,
    /// An instance of this object.
    pub object: Option<ObjectSelector>,
    /// This kind of request.
    pub request: Option<SnmpRequestType>,
    /// A Set to one of these values. An empty list matches all.
    pub values: Vec<Value>,
    /// The indexes of the plugs. An empty list matches all.
    pub plugs: Vec<usize>,
}

/// The objects that an SNMP rule matches.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum ObjectSelector {
    /// A described one, by index.
    Object(usize),
    /// All in a subtree.
    Subtree(Oid),
}

/// The type of an SNMP request, as rules name it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum SnmpRequestType {
    /// GetRequest.
    Get,
    /// GetNextRequest and GetBulkRequest.
    Walk,
    /// SetRequest.
    Set,
}

/// The parts of an SNMP answer that a rule changes.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct SnmpChange {
    /// This error, or this exception in place of the value.
    pub error: Option<SnmpFailure>,
    /// This value.
    pub value: Option<Value>,
}

impl SnmpFace {
    /// Returns the display name of each plug, by its id. They come from the first object that has a different
    /// text for every plug, and in which no text is the id of any plug, including its own. Without such an
    /// object, there are none.
    pub(crate) fn plug_display_names(&self, plugs: &[(String, Power)]) -> BTreeMap<String, String> {
        // For each object with fixed texts, this collects the text of each plug.
        let mut columns: BTreeMap<usize, BTreeMap<String, String>> = BTreeMap::new();
        for row in self.table.rows() {
            let ValueSource::Described { object, plugs: row_plugs, .. } = &row.cell else { continue };
            let ([plug], Value::OctetString(octets)) = (row_plugs.as_ref(), &row.value) else { continue };
            let is_text =
                self.objects.get(*object).is_some_and(|object| object.content == ObjectContent::Fixed);
            let (Some((plug, _)), Ok(text)) = (plugs.get(*plug), std::str::from_utf8(octets)) else {
                continue;
            };
            if is_text && !text.is_empty() {
                columns.entry(*object).or_default().insert(plug.clone(), text.to_owned());
            }
        }
        let are_usable = |names: &BTreeMap<String, String>| {
            let texts: BTreeSet<&String> = names.values().collect();
            let is_plug_id = |text: &String| plugs.iter().any(|(plug, _)| plug == text);
            names.len() == plugs.len() && texts.len() == names.len() && !texts.into_iter().any(is_plug_id)
        };
        columns.into_values().find(are_usable).unwrap_or_default()
    }

    /// Returns how long the endpoint may still behave unusually after the faults have ended.
    pub(crate) fn longest_recovery(&self) -> Duration {
        longest_window(&self.rules)
    }
}
