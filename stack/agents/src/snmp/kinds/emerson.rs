//! Emerson (Liebert) MPX and MPH2 rack PDUs (LIEBERT-GP-PDU-MIB).

use super::column;
use crate::snmp::{
    dialect::{CodedColumn, DialectSet, SnmpDialect},
    index::{IndexArc, IndexNotation, TableColumn},
};

/// PDU, branch and receptacle.
const RECEPTACLE: &[IndexArc] = &[IndexArc::Part(0, 0), IndexArc::Part(1, 0), IndexArc::Part(2, 0)];

const STATE: TableColumn =
    column("lgpPduRcpEntryPwrState", &[1, 3, 6, 1, 4, 1, 476, 1, 42, 3, 8, 50, 20, 1, 95], RECEPTACLE);
const CONTROL: TableColumn =
    column("lgpPduRcpEntryControl", &[1, 3, 6, 1, 4, 1, 476, 1, 42, 3, 8, 50, 20, 1, 100], RECEPTACLE);
const LABEL: TableColumn =
    column("lgpPduRcpEntryUsrLabel", &[1, 3, 6, 1, 4, 1, 476, 1, 42, 3, 8, 50, 20, 1, 10], RECEPTACLE);

/// The devices of `fence_emerson`. The state 3 means that an outlet is off and will soon come on by itself,
/// which counts as unknown.
pub(crate) const EMERSON: DialectSet = DialectSet::One(&SnmpDialect {
    names: Some(LABEL),
    notation: IndexNotation::Dotted(3),
    ..SnmpDialect::new("Emerson rack PDU", CodedColumn::new(STATE, 2, 1), CodedColumn::new(CONTROL, 1, 0))
});
