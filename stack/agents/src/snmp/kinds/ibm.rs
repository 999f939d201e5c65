//! IBM: the iPDU (IBM-PDU-MIB), which Lenovo has too, and the blades of a BladeCenter.

use super::{OUTLET, column};
use crate::snmp::{
    dialect::{CodeRange, CodedColumn, DialectSet, DialectSign, SnmpDialect},
    index::TableColumn,
};

const IDENTITY: &[u32] = &[1, 3, 6, 1, 4, 1, 2, 6, 223];

const NAME: TableColumn = column("ibmPduOutletName", &[1, 3, 6, 1, 4, 1, 2, 6, 223, 8, 2, 2, 1, 2], OUTLET);

/// Most firmware has the state in column 11.
const STATE_11: TableColumn =
    column("ibmPduOutletState", &[1, 3, 6, 1, 4, 1, 2, 6, 223, 8, 2, 2, 1, 11], OUTLET);

/// Lenovo's firmware and IBM's 1.3_3 have the state in column 13. Their column 11 is a warning threshold that
/// accepts any number. An agent that writes 0 to it would read off while the outlet is on.
const STATE_13: TableColumn =
    column("ibmPduOutletState", &[1, 3, 6, 1, 4, 1, 2, 6, 223, 8, 2, 2, 1, 13], OUTLET);

/// ibmPduSoftwareVersion.
const VERSION: &[u32] = &[1, 3, 6, 1, 4, 1, 2, 6, 223, 7, 3, 0];

/// The last column of the longer table, ibmPduOutletLastPowerReading.
const LAST_COLUMN: &[u32] = &[1, 3, 6, 1, 4, 1, 2, 6, 223, 8, 2, 2, 1, 15];

const fn ipdu(name: &'static str, state: TableColumn, sign: DialectSign) -> SnmpDialect {
    SnmpDialect {
        identities: &[IDENTITY],
        sign,
        // The states are error (-1), off, on, cycling and three kinds of delayed switching. A threshold, in
        // milliamperes, is far higher.
        range: Some(CodeRange(-1, 5)),
        names: Some(NAME),
        ..SnmpDialect::new(name, CodedColumn::new(state, 1, 0), CodedColumn::new(state, 1, 0))
    }
}

/// The dialects. That of the longer table comes first, because it has a distinguishing feature.
const IPDUS: &[SnmpDialect] = &[
    ipdu(
        "iPDU with 15 columns",
        STATE_13,
        DialectSign::Firmware { version: VERSION, words: &["sLEN", "sIBM_v01.3_3"], column: LAST_COLUMN },
    ),
    ipdu("iPDU", STATE_11, DialectSign::Identity),
];

/// The devices of `fence_ipdu`. Models with other identities have the same objects.
pub(crate) const IPDU: DialectSet = DialectSet::Identified { known: IPDUS, otherwise: IPDUS };

const BLADE_STATE: TableColumn =
    column("bladePowerState", &[1, 3, 6, 1, 4, 1, 2, 3, 51, 2, 22, 1, 5, 1, 1, 4], OUTLET);
const BLADE_ORDER: TableColumn =
    column("powerOnOffBlade", &[1, 3, 6, 1, 4, 1, 2, 3, 51, 2, 22, 1, 6, 1, 1, 7], OUTLET);

/// The devices of `fence_ibmblade`. The states 3 (standby), 4 (hibernate) and 255 (unknown) are neither on
/// nor off.
pub(crate) const BLADE_CENTER: DialectSet = DialectSet::One(&SnmpDialect::new(
    "IBM BladeCenter",
    CodedColumn::new(BLADE_STATE, 1, 0),
    CodedColumn::new(BLADE_ORDER, 1, 0),
));
