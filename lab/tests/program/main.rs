//! The real program, against real peers where they are the point. No sleeps: each test waits for what it needs.

mod alone;
mod bench;
mod captures;
mod ci;
mod command_line;
mod compare;
mod consoles;
mod emulate;
mod fabrics;
mod hunt;
mod learn;
mod process;
mod record;
mod sessions;
mod snmp;
mod stack;
mod terminal;
mod texts;
mod verdicts;
