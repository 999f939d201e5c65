//! Links to devices that use HTTP, with or without TLS.

use fencelab_transcript::turns::Prompts;

use super::console::{Carrier, Login};
use super::{Carries, Link, Protocol, Streams, console};

/// The names in `redacted`. These secrets are recognised by their field names, even if their values were not
/// given.
const REDACTED: &[&str] = &["password", "token"];

/// A protocol over HTTP.
#[derive(Clone, Copy, Debug)]
pub struct Web {
    name: &'static str,
    spelling: &'static str,
    is_encrypted: bool,
    ports: &'static [u16],
}

/// Plain HTTP.
pub const HTTP: Web = Web { name: "http", spelling: "HTTP", is_encrypted: false, ports: &[80] };

/// HTTP inside TLS.
pub const HTTPS: Web = Web { name: "https", spelling: "HTTPS", is_encrypted: true, ports: &[443] };

/// Redfish, which is HTTPS.
pub const REDFISH: Web = Web { name: "redfish", spelling: "Redfish", is_encrypted: true, ports: &[443] };

/// A stream inside TLS, such as RIBCL. Its secrets are recognised by their names, as in HTTP.
pub const TLS: Web = Web { name: "tls", spelling: "TLS", is_encrypted: true, ports: &[443] };

/// Returns a link over this protocol with these logins.
#[must_use]
pub fn link(web: &'static Web, logins: &[Login]) -> Link {
    let carrier = if web.is_encrypted { Carrier::Https } else { Carrier::Http };
    Link::new(web, Carries::Streams(Streams { carrier, prompts: Prompts::new() }), console::secrets(logins))
}

impl Protocol for Web {
    fn name(&self) -> &'static str {
        self.name
    }

    fn spelling(&self) -> &'static str {
        self.spelling
    }

    fn transport(&self) -> &'static str {
        if self.is_encrypted { "tls" } else { "tcp" }
    }

    fn ports(&self) -> &'static [u16] {
        self.ports
    }

    fn redacted(&self) -> &'static [&'static str] {
        REDACTED
    }
}
