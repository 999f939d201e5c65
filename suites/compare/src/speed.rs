//! The gate for speed, which `bench agent` and `replay FOLDER` share (docs/regressions/timing.md).
//!
//! [`measure`] fills the rows of a timing [`mod@file`], and [`verdict`] compares their [`figures`] under a [`tolerance`].

pub mod figures;
pub mod file;
pub mod measure;
pub mod tolerance;
pub mod verdict;
