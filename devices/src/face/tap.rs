//! The listener on an endpoint's wire.

use fencelab_transcript::redact::Redactor;
use fencelab_transcript::scan::Scan;
use fencelab_wire::tap::Tap;

use crate::credentials::Credentials;

/// Who listens on an endpoint's wire.
#[derive(Debug)]
pub enum Listener {
    /// To datagrams.
    Datagrams(Box<dyn Tap>),
    /// To streams; `telnet`: the bytes of telnet itself are among them.
    Streams {
        /// Whether telnet's own bytes are on the wire.
        telnet: bool,
        /// Whether the streams may carry HTTP.
        http: bool,
        /// What is never written down.
        redactor: Redactor,
    },
}

impl Listener {
    /// To streams, on which the lab's password is never written down.
    #[must_use]
    pub fn of_streams(telnet: bool, credentials: &Credentials) -> Self {
        let scan = Scan::new().with("password", &credentials.password);
        Self::Streams { telnet, http: false, redactor: Redactor::new(scan) }
    }

    /// Returns a listener to HTTP, which unpacks messages and masks them whole.
    #[must_use]
    pub fn of_http(credentials: &Credentials) -> Self {
        let scan = Scan::new().with("password", &credentials.password);
        Self::Streams { telnet: false, http: true, redactor: Redactor::new(scan) }
    }
}
