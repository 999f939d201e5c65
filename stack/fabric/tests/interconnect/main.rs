//! Tests of the transports over loopback.

mod transports;
