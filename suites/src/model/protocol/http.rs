//! How agents reach devices over HTTP.

use fencelab_devices::{DeviceSpec, HttpFace};

use super::{Credentials, Link, Options, Protocol, known};
use crate::model::account::Account;
use crate::model::case::{Case, Login};
use crate::model::metadata::Advert;
use crate::model::time_limits::Effort;

/// The protocol of an HTTP device, with the options that an operator gives any agent for it.
#[derive(Debug)]
struct Http {
    configured: Options,
    asks_who: bool,
}

/// Returns the protocol if the device speaks HTTP, whether it is described or replayed.
pub(super) fn of(spec: &DeviceSpec) -> Option<Link> {
    let first = spec.faces.first()?;
    let is_recorded = first.downcast_ref::<fencelab_devices::ReplayFace>().is_some();
    let face = first.downcast_ref::<HttpFace>();
    if face.is_none() && !(is_recorded && ["http", "https", "redfish"].contains(&first.protocol())) {
        return None;
    }
    Some(Box::new(Http {
        configured: super::configured(spec),
        asks_who: face.is_none_or(HttpFace::requires_login),
    }))
}

impl Protocol for Http {
    fn ways(&self, metadata: &Advert) -> Vec<Options> {
        vec![known(metadata, self.configured.clone())]
    }

    fn wrong_logins(&self, metadata: &Advert) -> Vec<(Login, Options)> {
        if !self.asks_who {
            return Vec::new();
        }
        [Login::WrongPassword, Login::UnknownUser].map(|login| (login, self.options(metadata))).into()
    }

    fn credentials(&self, case: &Case, account: &Account, script: &str) -> Credentials {
        if self.asks_who { super::usual_credentials(case, account, script) } else { Vec::new() }
    }

    fn effort(&self, _: &DeviceSpec, _by_name: bool) -> Effort {
        // The requests are a login, the machine, the host that it runs on, and their state.
        Effort { ask: 4, list: 4, by_power_timeout: false }
    }
}
