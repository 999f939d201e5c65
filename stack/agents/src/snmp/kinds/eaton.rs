//! Eaton ePDUs, managed and switched (once Powerware and Pulizzi).

use super::column;
use crate::snmp::{
    dialect::{CodedColumn, DialectSet, ListingStyle, SnmpDialect},
    index::{IndexArc, TableColumn},
};

const MANAGED: &[u32] = &[1, 3, 6, 1, 4, 1, 534, 6, 6, 6];

/// The identities of a switched ePDU. It reports the first, and has its outlets below the second.
const SWITCHED: [&[u32]; 2] = [&[1, 3, 6, 1, 4, 1, 20_677, 1], &[1, 3, 6, 1, 4, 1, 20_677, 2]];

/// The states of a managed ePDU. Its index counts outlets from 0, and users count from 1.
const MANAGED_STATE: TableColumn = column(
    "outletOperationalState",
    &[1, 3, 6, 1, 4, 1, 534, 6, 6, 6, 1, 2, 2, 1, 3],
    &[IndexArc::Part(0, -1)],
);

const SWITCHED_STATUS: TableColumn =
    column("outletStatus", &[1, 3, 6, 1, 4, 1, 20_677, 2, 6, 3], &[IndexArc::Part(0, 0), IndexArc::Fixed(0)]);

/// The commands of a switched ePDU. Index 1 switches all outlets, so the index of an outlet is its number
/// plus 1.
const SWITCHED_COMMAND: TableColumn = column(
    "outletCommand",
    &[1, 3, 6, 1, 4, 1, 20_677, 2, 6, 2],
    &[IndexArc::Part(0, 1), IndexArc::Fixed(0)],
);

const KNOWN: &[SnmpDialect] = &[
    SnmpDialect {
        identities: &[MANAGED],
        listing: ListingStyle::Numbered,
        // 2 is "cycling", which is neither on nor off.
        ..SnmpDialect::new(
            "Eaton managed ePDU",
            CodedColumn::new(MANAGED_STATE, 1, 0),
            CodedColumn::new(MANAGED_STATE, 1, 0),
        )
    },
    SnmpDialect {
        identities: &SWITCHED,
        absent: Some(0),
        listing: ListingStyle::Numbered,
        ..SnmpDialect::new(
            "Eaton switched ePDU",
            CodedColumn::new(SWITCHED_STATUS, 1, 2),
            CodedColumn::new(SWITCHED_COMMAND, 1, 2),
        )
    },
];

/// The devices of `fence_eaton_snmp`.
pub(crate) const EATON: DialectSet = DialectSet::Identified { known: KNOWN, otherwise: &[] };
