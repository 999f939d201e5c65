//! `bench fabric`, and `bench node`, which runs one of its nodes on another machine.

mod baseline;
pub mod fabric;
mod hosts;
pub mod node;
mod recorded_load;
mod sizes;
mod transports;
