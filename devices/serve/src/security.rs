//! What an endpoint shows to a client and demands of it before the device hears of that client.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use fencelab_link::ssh::ClientKey;
use fencelab_wire::tls::ServerCertificate;

/// The settings of TLS and SSH for one endpoint. The default is a valid certificate and a login by password.
#[derive(Clone, Debug, Default)]
pub struct EndpointSecurity {
    /// The certificate of a TLS endpoint. A device with old TLS always signs its own.
    pub certificate: ServerCertificate,
    /// The host names for which that certificate is valid, besides the address.
    pub names: Vec<String>,
    /// The only login that an SSH endpoint accepts, instead of a password.
    pub key_login: Option<KeyLogin>,
    /// The record of handshakes, which all clones share.
    pub handshakes: Arc<HandshakeLog>,
}

/// A login by key.
#[derive(Clone)]
pub struct KeyLogin {
    /// The key that is accepted. With `None` any is, and so is a client that has none.
    pub key: Option<ClientKey>,
    /// The password that the key stands for. The device still decides whether the user may log in.
    pub password: String,
}

impl std::fmt::Debug for KeyLogin {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("KeyLogin").field("key", &self.key).finish_non_exhaustive()
    }
}

/// What clients did in the handshakes of TLS or SSH. A device sees nothing of a handshake that fails.
#[derive(Debug, Default)]
pub struct HandshakeLog {
    was_attempted: AtomicBool,
    saw_plain_text: AtomicBool,
}

impl HandshakeLog {
    /// Returns whether a client has connected since the last call.
    pub fn take_attempt(&self) -> bool {
        self.was_attempted.swap(false, Ordering::SeqCst)
    }

    /// Returns whether a client of a TLS endpoint has begun with something other than TLS since the last call.
    pub fn take_plain_text(&self) -> bool {
        self.saw_plain_text.swap(false, Ordering::SeqCst)
    }

    pub(crate) fn record_attempt(&self) {
        self.was_attempted.store(true, Ordering::SeqCst);
    }

    pub(crate) fn record_plain_text(&self) {
        self.saw_plain_text.store(true, Ordering::SeqCst);
    }
}
