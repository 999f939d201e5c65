//! The tests of transcripts. They are one program, which builds much faster than one for each file.

mod corpus;
mod format;
mod properties;
mod turns;
