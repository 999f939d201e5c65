//! The ring in virtual time, and the transports over loopback.

mod ring;
mod transports;
