//! The library and the arbiter from outside.

mod arbiter;
mod steps;
