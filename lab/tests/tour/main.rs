//! The quick tests of the real program, which run each verb at least once. The target `program` has the thorough tests.

mod bench;
mod busy_machine;
mod captures;
mod ci;
mod command_line;
mod compare;
mod demo;
mod emulate;
mod fabric_loads;
mod fabrics;
#[path = "../fixture/mod.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod fixture;
#[path = "../manual/tour.rs"]
mod manual;
#[path = "../support/process.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod process;
mod record;
mod stack;
#[path = "../support/mod.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod support;
mod verbs;
