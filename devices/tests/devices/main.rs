//! The tests of the emulated devices that need no other program. They are one program, which builds much faster than one for each file.

mod console;
mod console_fuzz_corpus;
mod corpus;
mod corpus_replay;
mod description;
mod documented;
mod faults;
mod http;
mod learn;
mod learn_any;
mod learn_ipmi;
mod redfish;
mod replay;
mod replay_console;
mod replay_snmp;
mod rules;
mod screens;
mod serial;
mod serving;
mod shapes;
mod snmp;
mod snmp_description;
mod snmp_faults;
mod snmp_serving;
mod support;
mod web_fuzz_corpus;
