//! Finds the dialect of an SNMP device.

use fencelab_mibs::object_id;
use fencelab_wire::snmp::{Oid, Value};

use super::{
    dialect::{DialectSet, DialectSign, SYS_OBJECT_ID, SnmpDialect, is_known, type_name},
    names::text,
    session::{ObjectReading, SnmpSession},
};
use crate::{
    context::RunContext,
    failure::{AgentFailure, FailedStep},
};

/// The dialect that was chosen for a device.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ChosenDialect {
    pub(crate) dialect: &'static SnmpDialect,
    /// Whether the device is a known model. Otherwise the dialect is only a guess.
    pub(crate) known: bool,
}

/// Reads the device's sysObjectID, and chooses its dialect.
pub(crate) fn identify(
    context: &mut RunContext<'_>,
    session: &mut SnmpSession,
    dialects: DialectSet,
) -> Result<ChosenDialect, AgentFailure> {
    let (known, otherwise) = match dialects {
        DialectSet::One(dialect) => return Ok(ChosenDialect { dialect, known: true }),
        DialectSet::Identified { known, otherwise } => (known, otherwise),
    };
    let identity = identity(context, session)?;
    for dialect in known {
        let has_identity = identity.as_ref().is_some_and(|identity| is_known(dialect.identities, identity));
        if has_identity && has_sign(context, session, dialect)? {
            return Ok(ChosenDialect { dialect, known: true });
        }
    }
    let description = describe_identity(identity.as_ref());
    for dialect in otherwise {
        if has_sign(context, session, dialect)? {
            let name = dialect.name;
            context.warn(&format!("{description}, which this agent does not know; it is tried as {name}"));
            return Ok(ChosenDialect { dialect, known: false });
        }
    }
    let mut names: Vec<&str> = known.iter().map(|dialect| dialect.name).collect();
    names.dedup();
    Err(unknown_device(identity.as_ref(), &names))
}

/// Returns whether a device has the distinguishing feature of a dialect.
fn has_sign(
    context: &mut RunContext<'_>,
    session: &mut SnmpSession,
    dialect: &SnmpDialect,
) -> Result<bool, AgentFailure> {
    match dialect.sign {
        DialectSign::Identity => Ok(true),
        DialectSign::Index => {
            let column = dialect.status.column;
            let first = session.first(context, &column.oid())?;
            Ok(first.is_some_and(|object| column.plug_numbers(&object).is_some()))
        }
        DialectSign::Firmware { version, words, column } => {
            let firmware = match session.get(context, &Oid::from(version))? {
                ObjectReading::Value(value) => text(&value),
                ObjectReading::Missing(_) => None,
                ObjectReading::Odd(why) => return Err(AgentFailure::transient(FailedStep::Parse, why)),
            };
            let version_matches =
                firmware.is_some_and(|firmware| words.iter().any(|word| firmware.contains(word)));
            Ok(version_matches || session.first(context, &Oid::from(column))?.is_some())
        }
    }
}

/// Returns the device's sysObjectID, or `None` if it reports none.
pub(crate) fn identity(
    context: &mut RunContext<'_>,
    session: &mut SnmpSession,
) -> Result<Option<Oid>, AgentFailure> {
    let Some(value) = identity_value(context, session)? else { return Ok(None) };
    let unusable = || format!("sysObjectID is {}", type_name(&value));
    object_id(&value).map(Some).ok_or_else(|| AgentFailure::transient(FailedStep::Parse, unusable()))
}

/// Returns the device's sysObjectID for an agent that can do without it. A value that is no identifier counts as none.
pub(crate) fn identity_hint(
    context: &mut RunContext<'_>,
    session: &mut SnmpSession,
) -> Result<Option<Oid>, AgentFailure> {
    Ok(identity_value(context, session)?.as_ref().and_then(object_id))
}

fn identity_value(
    context: &mut RunContext<'_>,
    session: &mut SnmpSession,
) -> Result<Option<Value>, AgentFailure> {
    match session.get(context, &Oid::from(SYS_OBJECT_ID))? {
        ObjectReading::Value(value) => Ok(Some(value)),
        ObjectReading::Missing(_) => Ok(None),
        ObjectReading::Odd(why) => Err(AgentFailure::transient(FailedStep::Parse, why)),
    }
}

/// Returns the failure for a device that the agent must not switch.
pub(crate) fn unknown_device(identity: Option<&Oid>, known: &[&str]) -> AgentFailure {
    AgentFailure::no_plugs(format!("{}; this agent knows {}", describe_identity(identity), known.join(", ")))
}

fn describe_identity(identity: Option<&Oid>) -> String {
    identity.map_or_else(
        || "the device does not tell what it is (it has no sysObjectID)".to_owned(),
        |identity| format!("the device says that it is {identity}"),
    )
}
