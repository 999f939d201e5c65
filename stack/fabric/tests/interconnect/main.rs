//! Tests of the ring in virtual time, and of the transports over loopback.

mod ring;
mod transports;
