//! Redfish: what recorded exchanges mean, and whether an emulated service repeats them.

pub mod exchange;
pub mod proof;

/// Returns whether an address is about users or sessions, of which the draft has its own.
pub fn is_about_logins(address: &str) -> bool {
    address.split('/').any(|segment| ["SessionService", "AccountService", "Sessions"].contains(&segment))
}
