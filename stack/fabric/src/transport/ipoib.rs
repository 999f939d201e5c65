//! Emulated IP over InfiniBand, for machines that have verbs but no IPoIB interface.
//!
//! The kernel creates IPoIB interfaces only on ports whose link layer is InfiniBand, never on RoCE or iWARP. The stand-in is a TUN
//! interface whose packets travel over our own verbs transport, each after the header of RFC 4391. It has the MTUs of real IPoIB
//! and also shows that IP costs more than verbs, but it says nothing about the real speed. So its figures are labelled as emulated.

pub mod header;
pub mod stand_in;
mod tun;
pub(super) mod udp;
