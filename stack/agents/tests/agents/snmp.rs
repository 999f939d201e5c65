//! The SNMP agents in memory, in virtual time.

mod faults;
mod repertoire;
mod unit;
