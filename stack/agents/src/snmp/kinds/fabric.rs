//! Switches whose ports are disabled to fence a node: any with IF-MIB (RFC 2863), and Cisco MDS
//! (FIBRE-CHANNEL-FE-MIB, RFC 2837). The administrative state shows only what was ordered, so a port is off
//! only if it is also no longer operational.

use super::{OUTLET, column};
use crate::snmp::{
    dialect::{CodedColumn, DialectSet, ListingStyle, OffConfirmation, SnmpDialect},
    index::{IndexArc, IndexNotation, TableColumn},
};

/// The device's name for an interface.
pub(crate) const IF_DESCR: TableColumn = column("ifDescr", &[1, 3, 6, 1, 2, 1, 2, 2, 1, 2], OUTLET);

/// The name that an operator gave an interface.
pub(crate) const IF_ALIAS: TableColumn = column("ifAlias", &[1, 3, 6, 1, 2, 1, 31, 1, 1, 1, 18], OUTLET);

const IF_ADMIN_STATUS: TableColumn = column("ifAdminStatus", &[1, 3, 6, 1, 2, 1, 2, 2, 1, 7], OUTLET);
const IF_OPER_STATUS: TableColumn = column("ifOperStatus", &[1, 3, 6, 1, 2, 1, 2, 2, 1, 8], OUTLET);

/// The devices of `fence_ifmib`. An interface is given by its index or its description. The state 3 is
/// "testing", which is neither on nor off.
pub(crate) const IF_MIB: DialectSet = DialectSet::One(&SnmpDialect {
    confirmation: Some(OffConfirmation { column: IF_OPER_STATUS, on: 1 }),
    names: Some(IF_DESCR),
    listing: ListingStyle::Interfaces,
    ..SnmpDialect::new(
        "switch with IF-MIB",
        CodedColumn::new(IF_ADMIN_STATUS, 1, 2),
        CodedColumn::new(IF_ADMIN_STATUS, 1, 2),
    )
});

/// The index of port fcSLOT/PORT is slot + 21 and port - 1.
const PORT: &[IndexArc] = &[IndexArc::Part(0, 21), IndexArc::Part(1, -1)];

const PORT_ADMIN_STATUS: TableColumn =
    column("fcFxPortPhysAdminStatus", &[1, 3, 6, 1, 2, 1, 75, 1, 2, 2, 1, 1], PORT);
const PORT_OPER_STATUS: TableColumn =
    column("fcFxPortPhysOperStatus", &[1, 3, 6, 1, 2, 1, 75, 1, 2, 2, 1, 2], PORT);

/// The devices of `fence_cisco_mds`.
pub(crate) const CISCO_MDS: DialectSet = DialectSet::One(&SnmpDialect {
    confirmation: Some(OffConfirmation { column: PORT_OPER_STATUS, on: 1 }),
    notation: IndexNotation::Port,
    listing: ListingStyle::Ports,
    ..SnmpDialect::new(
        "Cisco MDS",
        CodedColumn::new(PORT_ADMIN_STATUS, 1, 2),
        CodedColumn::new(PORT_ADMIN_STATUS, 1, 2),
    )
});
