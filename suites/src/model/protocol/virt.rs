//! How agents reach fence_virtd, which has no users and takes a key from a file.

use fencelab_devices::DeviceSpec;

use super::{Credentials, Link, Options, Protocol, known};
use crate::model::account::Account;
use crate::model::case::{Case, Login};
use crate::model::metadata::Advert;
use crate::model::time_limits::Effort;

const KEY_FILE: &str = "lab.key";

/// The protocol of fence_virtd.
#[derive(Debug)]
struct Daemon;

/// Returns the protocol if the device is a fence_virtd.
pub(super) fn of(spec: &DeviceSpec) -> Option<Link> {
    ["virt", "xvm"].contains(&spec.faces.first()?.protocol()).then(|| Box::new(Daemon) as Link)
}

impl Protocol for Daemon {
    fn ways(&self, metadata: &Advert) -> Vec<Options> {
        // ClusterLabs' agent has only this limit, and its default is longer than the contract's.
        let options = [("timeout", "3"), ("multicast_address", "{host}")];
        vec![known(metadata, options.map(|(key, value)| (key.to_owned(), value.to_owned())).into())]
    }

    fn wrong_logins(&self, metadata: &Advert) -> Vec<(Login, Options)> {
        vec![(Login::WrongPassword, self.options(metadata))]
    }

    fn credentials(&self, _: &Case, _: &Account, _: &str) -> Credentials {
        vec![(&["key_file"], KEY_FILE.to_owned())]
    }

    fn key_file(&self) -> Option<&'static str> {
        Some(KEY_FILE)
    }

    fn effort(&self, _: &DeviceSpec, _by_name: bool) -> Effort {
        // Two challenges come before the answer.
        Effort { ask: 3, list: 3, ..Effort::default() }
    }
}
