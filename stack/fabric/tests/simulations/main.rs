//! Simulations of the ring in virtual time, which need an optimized build.

mod ring;
