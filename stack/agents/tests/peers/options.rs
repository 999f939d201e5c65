//! Compares each option of our agents with ClusterLabs' agent of the same name, by running both against an emulated device.

mod checks;
mod command;
mod run;
mod table;
