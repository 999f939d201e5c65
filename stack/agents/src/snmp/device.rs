//! The implementation of `Fence` for SNMP devices whose outlets are in tables, which are all but Lindy's.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_wire::snmp::{Oid, Value};

use super::{
    dialect::{CodedColumn, DialectSet, SnmpDialect},
    identify::{ChosenDialect, identify},
    index::{PlugNumbers, TableColumn},
    listing,
    names::{text, unique_plug},
    session::{ObjectReading, SnmpSession},
    settings::SnmpSettings,
};
use crate::{
    context::RunContext,
    failure::{AgentFailure, FailedStep, FailureKind},
    fence::{Fence, ListedOutlet, PowerState, WantedState},
};

/// An SNMP device whose outlets are in tables.
pub(crate) struct SnmpFence {
    settings: SnmpSettings,
    dialects: DialectSet,
    session: Option<SnmpSession>,
    chosen: Option<ChosenDialect>,
    /// The numbers of the plugs that were already looked up.
    numbers_by_plug: BTreeMap<String, PlugNumbers>,
    /// The plugs whose control object is known to hold a documented state.
    checked_plugs: BTreeSet<String>,
}

impl SnmpFence {
    pub(crate) fn new(settings: SnmpSettings, dialects: DialectSet) -> Self {
        Self {
            settings,
            dialects,
            session: None,
            chosen: None,
            numbers_by_plug: BTreeMap::new(),
            checked_plugs: BTreeSet::new(),
        }
    }

    fn session(&mut self, context: &mut RunContext<'_>) -> Result<&mut SnmpSession, AgentFailure> {
        SnmpSession::get_or_open(&mut self.session, context, &self.settings)
    }

    /// Returns the dialect. The device is asked for it at most once.
    fn dialect(&mut self, context: &mut RunContext<'_>) -> Result<ChosenDialect, AgentFailure> {
        if let Some(chosen) = self.chosen {
            return Ok(chosen);
        }
        let dialects = self.dialects;
        let session = self.session(context)?;
        let chosen = identify(context, session, dialects)?;
        context.info(&format!("dialect: {}", chosen.dialect.name));
        self.chosen = Some(chosen);
        Ok(chosen)
    }

    /// Returns the numbers of a plug, which is given by these numbers or by a unique name.
    fn plug_numbers(
        &mut self,
        context: &mut RunContext<'_>,
        plug: &str,
    ) -> Result<PlugNumbers, AgentFailure> {
        let ChosenDialect { dialect, .. } = self.dialect(context)?;
        if let Some(numbers) = self.numbers_by_plug.get(plug) {
            return Ok(numbers.clone());
        }
        let parsed = dialect.notation.parse(plug, self.settings.switch);
        let parsed = parsed.map_err(|why| AgentFailure::permanent(FailedStep::Options, why))?;
        let numbers = match (parsed, dialect.names) {
            (Some(numbers), _) => numbers,
            (None, Some(names)) => {
                let bindings = self.session(context)?.walk(context, &names.oid())?;
                let matching = bindings
                    .iter()
                    .filter(|binding| text(&binding.value).as_deref() == Some(plug))
                    .filter_map(|binding| names.plug_numbers(&binding.object));
                unique_plug(plug, matching.collect(), dialect.notation)?
            }
            (None, None) => {
                let hint = dialect.notation.hint();
                let message = format!("plug {plug}: a plug of this device is {hint}");
                return Err(AgentFailure::permanent(FailedStep::Options, message));
            }
        };
        self.numbers_by_plug.insert(plug.to_owned(), numbers.clone());
        Ok(numbers)
    }

    /// Returns the object of a plug in a column.
    fn object(
        &mut self,
        context: &mut RunContext<'_>,
        plug: &str,
        column: &TableColumn,
    ) -> Result<Oid, AgentFailure> {
        let numbers = self.plug_numbers(context, plug)?;
        let object = column.object(&numbers);
        object.ok_or_else(|| {
            AgentFailure::permanent(FailedStep::Options, format!("plug {plug}: no device has such a plug"))
        })
    }

    /// Returns the failure for a missing object. The plug counts as absent only if the device is a known
    /// model and has the table.
    fn missing_object(
        &mut self,
        context: &mut RunContext<'_>,
        chosen: ChosenDialect,
        codes: &CodedColumn,
        message: &str,
    ) -> Result<AgentFailure, AgentFailure> {
        let column = &codes.column;
        if self.session(context)?.first(context, &column.oid())?.is_none() {
            let name = chosen.dialect.name;
            let why = format!("{message}: the device has no {} at all, so it is no {name}", column.name);
            return Ok(AgentFailure::permanent(FailedStep::Command, why));
        }
        let kind = if chosen.known { FailureKind::Absent } else { FailureKind::Permanent };
        Ok(AgentFailure {
            step: FailedStep::Command,
            message: format!("{message}: the device has no such plug"),
            code: None,
            kind,
        })
    }

    /// Checks that a plug that was switched off really is off, if the device has a separate object for that.
    fn confirm(
        &mut self,
        context: &mut RunContext<'_>,
        plug: &str,
        dialect: &SnmpDialect,
    ) -> Result<PowerState, AgentFailure> {
        let Some(confirmation) = dialect.confirmation else { return Ok(PowerState::Off) };
        let object = self.object(context, plug, &confirmation.column)?;
        Ok(match self.session(context)?.get(context, &object)? {
            ObjectReading::Value(value) => confirmation.judge(Some(&value)),
            ObjectReading::Missing(_) => confirmation.judge(None),
            ObjectReading::Odd(why) => PowerState::Unknown(why),
        })
    }

    /// Fails unless the object that is about to be written holds a documented state. If state and order are
    /// one object, a wrong object would be read back as it was written, and would falsely confirm the order.
    fn check_control_object(
        &mut self,
        context: &mut RunContext<'_>,
        plug: &str,
        dialect: &SnmpDialect,
    ) -> Result<(), AgentFailure> {
        let Some(range) = dialect.range else { return Ok(()) };
        if self.checked_plugs.contains(plug) {
            return Ok(());
        }
        let column = dialect.control.column;
        let object = self.object(context, plug, &column)?;
        match self.session(context)?.get(context, &object)? {
            ObjectReading::Value(value) if range.contains(&value) => {
                self.checked_plugs.insert(plug.to_owned());
                Ok(())
            }
            ObjectReading::Value(value) => {
                let state = dialect.status.read(&value);
                let why = if let PowerState::Unknown(why) = state { why } else { object.to_string() };
                Err(AgentFailure::permanent(
                    FailedStep::Command,
                    format!("{why}; with this firmware the object is something else, so nothing is written"),
                ))
            }
            ObjectReading::Missing(what) => {
                Err(AgentFailure::permanent(FailedStep::Command, format!("{object}: {what}")))
            }
            ObjectReading::Odd(why) => Err(AgentFailure::transient(FailedStep::Command, why)),
        }
    }
}

impl Fence for SnmpFence {
    fn power(&mut self, context: &mut RunContext<'_>, plug: &str) -> Result<PowerState, AgentFailure> {
        let chosen = self.dialect(context)?;
        let ChosenDialect { dialect, .. } = chosen;
        let codes = &dialect.status;
        let object = self.object(context, plug, &codes.column)?;
        let name = codes.column.name;
        match self.session(context)?.get(context, &object)? {
            ObjectReading::Value(Value::Integer(code)) if dialect.absent.map(i64::from) == Some(code) => {
                let message = format!("plug {plug}: the device has no such plug ({name} {object} is {code})");
                Err(AgentFailure {
                    step: FailedStep::Command,
                    message,
                    code: None,
                    kind: FailureKind::Absent,
                })
            }
            ObjectReading::Value(value) => {
                if dialect.range.is_some_and(|range| range.contains(&value)) {
                    self.checked_plugs.insert(plug.to_owned());
                }
                match codes.read(&value) {
                    PowerState::Off => self.confirm(context, plug, dialect),
                    state => Ok(state),
                }
            }
            ObjectReading::Odd(why) => Ok(PowerState::Unknown(why)),
            ObjectReading::Missing(what) => {
                let message = format!("plug {plug} ({name} {object}): {what}");
                Err(self.missing_object(context, chosen, codes, &message)?)
            }
        }
    }

    fn set(
        &mut self,
        context: &mut RunContext<'_>,
        plug: &str,
        wanted: WantedState,
    ) -> Result<(), AgentFailure> {
        let ChosenDialect { dialect, .. } = self.dialect(context)?;
        self.check_control_object(context, plug, dialect)?;
        let object = self.object(context, plug, &dialect.control.column)?;
        self.session(context)?.set(context, &object, dialect.control.order(wanted))
    }

    fn cycle(&mut self, _: &mut RunContext<'_>, _: &str) -> Result<(), AgentFailure> {
        Err(no_such_order())
    }

    fn diag(&mut self, _: &mut RunContext<'_>, _: &str) -> Result<(), AgentFailure> {
        Err(no_such_order())
    }

    fn list(
        &mut self,
        context: &mut RunContext<'_>,
        _: bool,
    ) -> Result<Option<Vec<ListedOutlet>>, AgentFailure> {
        let ChosenDialect { dialect, .. } = self.dialect(context)?;
        let session = self.session(context)?;
        let outlets = listing::outlets(context, session, dialect)?;
        if outlets.is_empty() {
            let message = format!("the device has no outlets to list, so it is no {}", dialect.name);
            return Err(AgentFailure::no_plugs(message));
        }
        Ok(Some(outlets))
    }

    fn close(&mut self, _: &mut RunContext<'_>) {}
}

/// Returns the failure for an order that no SNMP device supports.
pub(crate) fn no_such_order() -> AgentFailure {
    AgentFailure::permanent(FailedStep::Command, "there is no such order to this device")
}
