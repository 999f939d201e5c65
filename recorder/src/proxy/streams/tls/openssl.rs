//! Runs the machine's `openssl`, which reaches a device with the versions and ciphers that rustls lacks, and verifies
//! certificates as most clients do.
//!
//! A program needs nothing at build time, unlike the library, and fencelab still starts on a machine without it.

use std::io::{self, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use pem_rfc7468::LineEnding;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use tempfile::NamedTempFile;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, ChildStderr, ChildStdin, ChildStdout};

use super::super::DeviceAddress;
use super::super::http::HttpTransport;
use super::READ_BYTES;
use super::client_offer::ClientOffer;

/// All ciphers with which a device shows a certificate. Without one, OpenSSL would report a successful verification.
const CIPHERS: &str = "ALL:!aNULL:@SECLEVEL=0";
/// The time that the program has to send its last bytes.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// Certificates. In a server's chain, its own comes first.
pub(super) type CertificateChain = Vec<CertificateDer<'static>>;

/// The reason why OpenSSL has not reached the device.
#[derive(Debug, thiserror::Error)]
pub(super) enum OpensslError {
    #[error("the program openssl cannot be run ({0}); install it")]
    Start(#[from] io::Error),
    #[error("openssl says: {0}")]
    Handshake(String),
}

/// What a trusted device has shown in its handshake.
#[derive(Default)]
pub(super) struct TrustedHandshake {
    pub(super) chain: CertificateChain,
    /// The size of an RSA key that is as weak as the handshake, if some clients refuse that handshake.
    pub(super) weak_bits: Option<u32>,
}

/// A connection to the device. It ends when it is dropped.
pub(super) struct OpensslSide {
    child: Child,
    /// It is `None` once we have finished sending.
    input: Option<ChildStdin>,
    output: ChildStdout,
}

impl OpensslSide {
    /// Returns a connection. If any of these authorities trusts the device, it also returns the device's handshake.
    ///
    /// The program cannot both print a chain and relay bytes. So the chain comes from a connection of its own, and counts
    /// only if the relayed connection has the same certificate.
    pub(super) async fn connect(
        address: &DeviceAddress,
        offer: &ClientOffer,
        authorities: &[CertificateDer<'_>],
    ) -> Result<(Self, TrustedHandshake), OpensslError> {
        let limits = limits(offer)?;
        let client = || client(address, &limits);
        let (mut side, is_trusted) = Self::handshake(client(), authorities).await?;
        if !is_trusted {
            return Ok((side, TrustedHandshake::default()));
        }
        side.finish().await;

        let shown = client().args(["-showcerts", "-no-CAfile"]).stdin(Stdio::null()).output().await?;
        let chain = Vec::from_iter(CertificateDer::pem_slice_iter(&shown.stdout).flatten());
        let (side, is_same) = Self::handshake(client(), chain.get(..1).unwrap_or_default()).await?;
        let weak_bits = weak_bits(&String::from_utf8_lossy(&shown.stdout), offer.accepts_sha_1);
        Ok((side, if is_same { TrustedHandshake { chain, weak_bits } } else { TrustedHandshake::default() }))
    }

    /// Also returns whether the device's chain leads to one of these certificates.
    async fn handshake(
        mut command: tokio::process::Command,
        trusted: &[CertificateDer<'_>],
    ) -> Result<(Self, bool), OpensslError> {
        let file = pem_file(trusted)?;
        // With this option, only the device's bytes go to standard output.
        command.arg("-brief");
        if trusted.is_empty() {
            command.arg("-no-CAfile");
        } else {
            command.args(["-partial_chain", "-CAfile"]).arg(file.path());
        }

        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        let (Some(input), Some(output), Some(log)) =
            (child.stdin.take(), child.stdout.take(), child.stderr.take())
        else {
            return Err(io::Error::from(io::ErrorKind::BrokenPipe).into());
        };
        let is_trusted = read_handshake(log).await?;
        Ok((Self { child, input: Some(input), output }, is_trusted))
    }
}

/// Returns a call of the program with these arguments, which are separated by spaces.
pub(super) fn command(arguments: &str) -> Command {
    let mut command = Command::new("openssl");
    // A system's policy may forbid what the device needs. In a group of its own, the program outlives Ctrl-C, as the relay does.
    command.env("OPENSSL_CONF", "/dev/null").env("SSL_CERT_DIR", "/dev/null").process_group(0);
    command.args(arguments.split(' '));
    command
}

/// Returns what a call prints, if it succeeds.
pub(super) fn output(mut command: Command) -> io::Result<Vec<u8>> {
    let output = command.output()?;
    if !output.status.success() {
        return Err(io::Error::other(format!("openssl says: {}", String::from_utf8_lossy(&output.stderr))));
    }
    Ok(output.stdout)
}

/// Returns the options that allow only what a client has offered.
fn limits(offer: &ClientOffer) -> io::Result<String> {
    // Each line begins like `0xC0,0x27 - ECDHE-RSA-AES128-SHA256`.
    let known = output(command(&format!("ciphers -V {CIPHERS}")))?;
    let known = String::from_utf8_lossy(&known);
    let names = offer.ciphers.iter().filter_map(|[high, low]| {
        known.split_once(&format!("0x{high:02X},0x{low:02X} - "))?.1.split(' ').next()
    });
    let [oldest, newest] = offer.version_names();
    // The list is only for the older versions, and must have one of their ciphers.
    let ciphers = if oldest == "TLSv1.3" { "DEFAULT".to_owned() } else { Vec::from_iter(names).join(":") };
    Ok(format!("-min_protocol {oldest} -max_protocol {newest} -cipher {ciphers}:@SECLEVEL=0"))
}

/// Returns the size of an RSA key that the same security levels refuse as the handshake in a report of `s_client`. A
/// client does not announce its level, so it has to judge such a key.
fn weak_bits(report: &str, accepts_sha_1: bool) -> Option<u32> {
    let field = |name: &str| report.split_once(name)?.1.split_whitespace().next();
    let has_sha_1 = field("Peer signing digest:").is_some_and(|digest| digest.ends_with("SHA1"));
    match field("Temp Key: DH,").and_then(|bits| bits.parse::<u32>().ok()) {
        _ if has_sha_1 && !accepts_sha_1 => Some(768),
        Some(..1024) => Some(768),
        Some(..2048) => Some(1024),
        _ => None,
    }
}

fn client(address: &DeviceAddress, limits: &str) -> tokio::process::Command {
    let options = format!("s_client -nocommands -legacy_server_connect -no-CApath {limits}");
    let mut client = tokio::process::Command::from(command(&options));
    client.arg("-connect").arg(address.socket.to_string()).kill_on_drop(true);
    client.args(address.name.iter().flat_map(|name| ["-servername", name.as_str()]));
    client
}

/// Returns whether a file of authorities vouches for the chain of a server, under these further options.
pub(super) fn verify<'a>(
    authorities: &Path,
    chain: &Path,
    rules: impl IntoIterator<Item = &'a str>,
) -> io::Result<bool> {
    let mut verify = command("verify -purpose sslserver -no-CApath -CAfile");
    verify.arg(authorities).args(rules).arg("-untrusted").args([chain; 2]);
    Ok(verify.output()?.status.success())
}

/// Writes certificates into a temporary file.
pub(super) fn pem_file(certificates: &[CertificateDer<'_>]) -> io::Result<NamedTempFile> {
    let sections =
        certificates.iter().map(|der| pem_rfc7468::encode_string("CERTIFICATE", LineEnding::LF, der));
    file_with(sections.collect::<Result<String, _>>().map_err(io::Error::other)?.as_bytes())
}

pub(super) fn file_with(content: &[u8]) -> io::Result<NamedTempFile> {
    let mut file = NamedTempFile::new()?;
    file.write_all(content)?;
    Ok(file)
}

/// Reads what the program prints up to the result of its verification, and returns whether that has succeeded.
async fn read_handshake(log: ChildStderr) -> Result<bool, OpensslError> {
    let mut log = BufReader::new(log);
    let (mut lines, mut line) = (Vec::new(), Vec::new());
    while log.read_until(b'\n', &mut line).await? > 0 {
        lines.push(String::from_utf8_lossy(&line).trim_end().to_owned());
        if line.starts_with(b"Verification") {
            // A closed pipe would end the program at its next message.
            tokio::spawn(async move { tokio::io::copy(&mut log, &mut tokio::io::sink()).await });
            return Ok(line.trim_ascii_end() == b"Verification: OK");
        }
        line.clear();
    }

    // An error of the library has the form `THREAD:error:CODE:LIBRARY:FUNCTION:REASON:FILE…`.
    let reason = lines.iter().find_map(|line| line.split_once(":error:")?.1.split(':').nth(3));
    Err(OpensslError::Handshake(
        reason.or(lines.first().map(String::as_str)).unwrap_or("no handshake").to_owned(),
    ))
}

impl HttpTransport for OpensslSide {
    async fn receive(&mut self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(READ_BYTES);
        // A broken connection has ended, too.
        let _ = self.output.read_buf(&mut bytes).await;
        bytes
    }

    async fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.input.as_mut().ok_or(io::ErrorKind::BrokenPipe)?.write_all(bytes).await
    }

    // The program would drop what it has not sent yet if it were ended now. So it gets the end of its input, and ends by itself.
    async fn finish(&mut self) -> bool {
        self.input = None;
        let _ = tokio::time::timeout(CLOSE_TIMEOUT, self.child.wait()).await;
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_weak_handshake_becomes_a_key_that_the_same_clients_refuse() {
        for (digest, key, accepts_sha_1, bits) in [
            ("SHA256", "ECDH, prime256v1, 256", false, None),
            ("SHA256", "DH, 2048", false, None),
            ("SHA256", "DH, 1024", false, Some(1024)),
            ("SHA256", "DH, 512", true, Some(768)),
            ("MD5-SHA1", "DH, 1024", false, Some(768)),
            ("SHA1", "X25519, 253", true, None),
        ] {
            let report = format!("Peer signing digest: {digest}\nServer Temp Key: {key} bits\n");

            assert_eq!(weak_bits(&report, accepts_sha_1), bits, "{report}");
        }
    }
}
