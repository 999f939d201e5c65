//! The blades of an Intel Modular Server (INTELCORPORATION-MULTI-FLEX-SERVER-BLADES-MIB).

use super::{OUTLET, column};
use crate::snmp::{
    dialect::{CodedColumn, DialectSet, SnmpDialect},
    index::TableColumn,
};

const POWER_LED: TableColumn =
    column("bladePowerLed", &[1, 3, 6, 1, 4, 1, 343, 2, 19, 1, 2, 10, 202, 1, 1, 6], OUTLET);

/// The devices of `fence_intelmodular`. The object of the power LED also takes the orders. Off is shown as 0
/// and ordered as 3. Standby (1) is neither on nor off.
pub(crate) const MODULAR_SERVER: DialectSet = DialectSet::One(&SnmpDialect::new(
    "Intel Modular Server",
    CodedColumn::new(POWER_LED, 2, 0),
    CodedColumn::new(POWER_LED, 2, 3),
));
