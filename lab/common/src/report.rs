//! Publishes the result of any verb as text, JSON, JUnit XML, Markdown and HTML. Start with [`publish`].

pub mod envelope;
pub mod github;
pub mod history;
pub mod junit_file;
pub mod markdown;
pub mod page;
pub mod publish;
pub mod saved;
mod stylesheet;

/// Returns the name and the version of this program.
pub fn this_program() -> String {
    format!("fencelab {}", env!("CARGO_PKG_VERSION"))
}
