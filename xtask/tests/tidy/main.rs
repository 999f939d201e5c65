//! Rules for the repository itself.

mod build;
mod dependency_direction;
mod habits;
mod workspace;
