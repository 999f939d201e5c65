//! Rules for the repository itself.

mod build;
mod dependency_direction;
mod import_circles;
mod imports;
mod manual;
mod suites_layers;
mod workspace;
