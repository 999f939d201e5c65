//! Tests resource agents, and judges them by what their service really does. `docs/cluster/resource-agents.md` describes how.
//!
//! Each case runs in a sandbox of its own, where this program plays its steps and records the true state
//! after each.

#[macro_use]
mod named_enum;

mod action;
mod facts;
mod inside;
mod judge;
mod memory;
mod metadata;
mod property;
mod recipe;
mod sandbox;
mod search;
mod step;

pub use action::OcfAction;
pub use inside::{PlayError, play_from_stdin};
pub use property::OcfProperty;
pub use recipe::{Recipe, RecipeError};
pub use sandbox::{can_make_sandbox, shell};
pub use search::{AgentReport, OcfFinding, OcfSearch};
pub use step::{CaseStep, FindingCondition, StepError};
