//! Tests resource agents, and judges them by what their service really does. `docs/resource-agents.md` describes how.
//!
//! Each case runs in a sandbox of its own, where this program plays its steps and notes the facts after each.

mod facts;
mod inside;
mod judge;
mod metadata;
mod recipe;
mod sandbox;
mod search;
mod step;

pub use inside::play_from_stdin;
pub use judge::PROPERTIES;
pub use recipe::Recipe;
pub use sandbox::shell;
pub use search::{Finding, Outcome, Search};
pub use step::Step;
