//! The tests of learning. They are one program, which builds much faster than one for each file.

mod learn;
mod learn_any;
mod learn_clouds;
mod learn_console;
mod learn_console_plugs;
mod learn_documents;
mod learn_ipmi;
mod learn_lists;
mod learn_programs;
mod learn_ribcl;
mod learn_serial;
mod learn_web;
mod learn_web_calls;
mod replay_drafts;
#[path = "../../../core/tests/devices/support/mod.rs"]
#[allow(dead_code, unused_imports, unused_macros, reason = "the tests of devices/core use the rest")]
mod support;
