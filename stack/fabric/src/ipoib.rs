//! IP over InfiniBand: the machine's real interfaces ([`host`]), and the emulation for machines that have none ([`stand_in`]).

pub mod host;

pub use crate::transport::ipoib::{header, stand_in};
