//! The options of the fence agent contract: their table, their parsers for the command line and standard
//! input, and their checks.

mod argv;
mod option;
mod stdin;
mod suggest;
mod table;
mod validate;
mod values;

pub(crate) use argv::parse_argv;
pub(crate) use option::{OptionSpec, ValueKind};
pub(crate) use stdin::parse_stdin;
pub(crate) use table::{ALWAYS, IP, LOGIN, PORT_AS_IP, SNMP, SSH, SUDO, over_tls, standard};
pub(crate) use validate::{RequiredOptions, validate};
pub(crate) use values::{OptionValues, boolean};
