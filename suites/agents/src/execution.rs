//! The second layer: runs the agent of one case, and records what happened. It judges nothing.
//!
//! `executor` is the interface, and has three implementations:
//!
//! - `memory` runs a built-in agent in this process, in virtual time.
//! - `loopback` runs an external agent against real sockets, which `fencelab_exec` starts as a new process or from a warm
//!   interpreter, and in a sandbox if the agent or the device needs one. Its clock is virtual, too, unless a program prevents that.
//! - `hardware` runs an agent against a real device.
//!
//! `client` runs the user's own command against a replay. That needs no case, because nothing of its call is chosen here.

pub(crate) mod admission;
pub(crate) mod agent_runner;
pub mod arguments;
mod background;
pub(crate) mod client;
mod client_process;
pub(crate) mod connection;
pub mod discovery;
pub(crate) mod emulation;
pub(crate) mod executor;
pub(crate) mod hardware;
mod input_lines;
mod known_differences;
mod known_runs;
pub(crate) mod local_address;
mod local_network;
pub(crate) mod loopback;
pub(crate) mod memory;
mod pacemaker;
pub(crate) mod parallel;
mod rack;
mod recorded_input;
mod recorded_words;
mod request_counts;
pub(crate) mod run_error;
mod second_call;
mod shown_login;
mod stand_ins;
pub(crate) mod stop;
pub(crate) mod substitutes;
pub(crate) mod tested_command;
pub(crate) mod tested_device;
mod unreachable;
