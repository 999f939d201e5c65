//! Reads the forms of pcs: what it prints as text and as JSON, and its commands.

pub(super) mod commands;
pub(super) mod json;
pub(super) mod listing;
mod locations;
mod resources;
mod services;
