//! Runs real programs on a virtual clock. All times are virtual, and most are so long that a real wait would fail the test.

mod busy_loops;
mod loading;
mod order;
mod programs;
mod run;
mod static_programs;
mod terminals;
mod traced;
mod ungoverned;
mod waits;
