//! The real program, with no other programs than ours, sh, bash, coreutils and util-linux. No sleeps: each test waits for what
//! it needs.

mod agent_files;
mod alone;
mod baseline;
mod bench;
mod busy_machine;
mod captures;
mod causes;
mod check;
mod ci;
mod clock;
mod command_line;
mod compare;
mod consoles;
mod contribute;
mod demo;
mod emulate;
mod fabric_loads;
mod fabric_reports;
mod fabrics;
mod fixture;
mod hardware;
mod hunt;
mod kept_inputs;
mod known_bugs;
mod learn;
mod leftovers;
mod lines;
#[path = "../manual/program.rs"]
mod manual;
mod marks;
mod new;
mod observations;
mod origins;
mod packed;
mod process;
mod programs;
mod promised_api;
mod pull_request;
mod record;
mod recorded_call;
mod redfish;
mod regression;
mod replay;
mod replay_folder;
mod replay_truth;
mod safety;
mod saved_answers;
mod sessions;
mod show;
mod slow_devices;
mod snmp;
mod speed;
mod stack;
mod static_tools;
#[path = "../support/mod.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod support;
mod terminal;
mod texts;
mod tool_logs;
mod untested;
mod verdicts;
mod verify;
mod verify_commands;
mod walks;
