//! Links to devices that use HTTP, with or without TLS.

use fencelab_transcript::turns::Prompts;
use fencelab_wire::tls::ClientCertificate;

use super::console::{ConsoleCredential, StreamCarrier};
use super::{ClientTrust, DeviceLink, LinkKind, RecordedProtocol, StreamSettings, console};

/// The names in `redacted`. These secrets are recognised by their field names, even if their values were not
/// given.
const REDACTED: &[&str] = &["password", "token"];

/// HTTP, HTTPS, Redfish, or a bare stream inside TLS.
#[derive(Clone, Copy, Debug)]
pub struct WebProtocol {
    name: &'static str,
    spelling: &'static str,
    is_encrypted: bool,
    ports: &'static [u16],
}

/// Plain HTTP.
pub const HTTP: WebProtocol =
    WebProtocol { name: "http", spelling: "HTTP", is_encrypted: false, ports: &[80] };

/// HTTP inside TLS.
pub const HTTPS: WebProtocol =
    WebProtocol { name: "https", spelling: "HTTPS", is_encrypted: true, ports: &[443] };

/// Redfish, which is HTTPS.
pub const REDFISH: WebProtocol =
    WebProtocol { name: "redfish", spelling: "Redfish", is_encrypted: true, ports: &[443] };

/// A stream inside TLS, such as RIBCL. Its secrets are recognised by their names, as in HTTP.
pub const TLS: WebProtocol = WebProtocol { name: "tls", spelling: "TLS", is_encrypted: true, ports: &[443] };

/// Returns a link over this protocol with these logins.
#[must_use]
pub fn link(web: &'static WebProtocol, logins: &[ConsoleCredential]) -> DeviceLink {
    link_with_certificate(web, logins, None)
}

/// Like [`link`], with the certificate that the proxy shows if the device asks for one.
#[must_use]
pub fn link_with_certificate(
    web: &'static WebProtocol,
    logins: &[ConsoleCredential],
    certificate: Option<ClientCertificate>,
) -> DeviceLink {
    let carrier = if web.is_encrypted { StreamCarrier::Https(certificate) } else { StreamCarrier::Http };
    DeviceLink::new(
        web,
        LinkKind::Streams(StreamSettings { carrier, prompts: Prompts::new(), trust: ClientTrust::default() }),
        console::secrets(logins),
    )
}

impl RecordedProtocol for WebProtocol {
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
