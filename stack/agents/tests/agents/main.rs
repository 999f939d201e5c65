//! The tests of the agents. They are one program, which builds much faster than one for each file.

mod bmc;
mod console;
mod ipmi_sim;
mod memory;
mod metadata;
mod program;
mod properties;
mod snmp;
mod snmpd;
mod sshd;
mod telnetd;
