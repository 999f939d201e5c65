//! Lets a described SNMP endpoint accept the login of a recorded client.

use std::sync::Arc;

use fencelab_transcript::Transcript;
use fencelab_wire::snmp::usm::{AuthProtocol, PrivProtocol, SecurityLevel};

use super::script::SnmpScript;
use crate::protocol::snmp::described::{AccessRights, KeyCache, SnmpCommunity, SnmpFace, SnmpV3User};
use crate::replay::ReplayLogin;

impl SnmpFace {
    /// Returns the same endpoint, set up as the recorded device was: with its versions, users and protocols.
    pub(crate) fn set_up_as_recorded(&self, recording: &Transcript, login: &ReplayLogin) -> Self {
        let script = SnmpScript::from_transcript(recording);
        let mut face = self.clone();
        face.versions.extend(script.versions.iter().filter(|version| !self.versions.contains(version)));
        if script.users.is_empty() {
            // The recorded communities are masked, and a command may read with one and write with another.
            let access = AccessRights { write: true, ..AccessRights::default() };
            face.communities = vec![SnmpCommunity { name: "lab".to_owned(), access }];
            face.takes_any_community = true;
            return face;
        }

        let users = script.users.into_iter().map(|user| SnmpV3User {
            name: user.name,
            auth: user.auth.or(Some(AuthProtocol::Sha1)),
            privacy: user.privacy.or(Some(PrivProtocol::Aes128)),
            level: SecurityLevel::NoAuthNoPriv,
            access: AccessRights { write: true, ..AccessRights::default() },
        });
        face.users = users.collect();
        face.context.clear();
        face.keys = Arc::new(KeyCache::with_privacy_password(login.privacy_password.clone()));
        face
    }
}
