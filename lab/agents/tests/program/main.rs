//! The thorough tests of the real program, with no other programs than ours, sh, bash, coreutils and util-linux. No sleeps: each test waits for what
//! it needs.

mod agent_files;
mod alone;
mod answers;
mod baseline;
mod causes;
mod clock;
mod consoles;
mod contribute;
mod encodings;
#[path = "../../../tests/fixture/mod.rs"]
#[allow(dead_code, unused_imports, reason = "each test program uses a part of it")]
mod fixture;
mod hardware;
mod hunt;
mod kept_inputs;
mod known_bugs;
mod learn;
mod leftovers;
mod lines;
mod marks;
mod new;
mod observations;
mod origins;
mod packed;
#[path = "../../../tests/support/process.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod process;
mod programs;
mod pull_request;
mod recorded_call;
mod redfish;
mod regression;
mod replay;
mod replay_folder;
mod replay_table;
mod replay_truth;
mod reports;
mod safety;
mod saved_answers;
mod sessions;
mod show;
mod slow_devices;
mod snmp;
mod speed;
mod static_tools;
mod stored_calls;
#[path = "../../../tests/support/mod.rs"]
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
