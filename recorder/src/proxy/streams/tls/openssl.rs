//! Runs the machine's `openssl`, which reaches a device with the versions and ciphers that rustls lacks, and verifies
//! certificates as most clients do.
//!
//! A program needs nothing at build time, unlike the library, and fencelab still starts on a machine without it.

use std::io::{self, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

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

/// A connection to the device. It ends when it is dropped.
pub(super) struct OpensslSide {
    child: Child,
    /// It is `None` once we have finished sending.
    input: Option<ChildStdin>,
    output: ChildStdout,
}

impl OpensslSide {
    /// Returns a connection. If any of these authorities trusts the device, it also returns the device's chain.
    ///
    /// The program cannot both print a chain and relay bytes. So the chain comes from a connection of its own, and counts
    /// only if the relayed connection has the same certificate.
    pub(super) async fn connect(
        address: &DeviceAddress,
        offer: Option<ClientOffer>,
        authorities: &[CertificateDer<'_>],
    ) -> Result<(Self, CertificateChain), OpensslError> {
        let limits = limits(offer)?;
        let client = || client(address, &limits);
        let (mut side, is_trusted) = Self::handshake(client(), authorities).await?;
        if !is_trusted {
            return Ok((side, Vec::new()));
        }
        side.finish().await;

        let shown = client().args(["-showcerts", "-no-CAfile"]).stdin(Stdio::null()).output().await?;
        let chain = Vec::from_iter(CertificateDer::pem_slice_iter(&shown.stdout).flatten());
        let (side, is_same) = Self::handshake(client(), chain.get(..1).unwrap_or_default()).await?;
        Ok((side, if is_same { chain } else { Vec::new() }))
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

/// Returns the options that allow the versions and ciphers of an offer. Without one, they allow all.
fn limits(offer: Option<ClientOffer>) -> io::Result<String> {
    let Some(ClientOffer { ciphers, oldest_version }) = offer else {
        return Ok(format!("-min_protocol TLSv1 -cipher {CIPHERS}"));
    };

    // Each line begins like `0xC0,0x27 - ECDHE-RSA-AES128-SHA256`.
    let known = output(command(&format!("ciphers -V {CIPHERS}")))?;
    let known = String::from_utf8_lossy(&known);
    let names = ciphers.iter().filter_map(|[high, low]| {
        known.split_once(&format!("0x{high:02X},0x{low:02X} - "))?.1.split(' ').next()
    });
    Ok(format!("-min_protocol {oldest_version} -cipher {}:@SECLEVEL=0", Vec::from_iter(names).join(":")))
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
    let sections = certificates.iter().map(|certificate| {
        let code = data_encoding::BASE64_MIME.encode(certificate);
        format!("-----BEGIN CERTIFICATE-----\n{code}-----END CERTIFICATE-----\n")
    });
    file_with(String::from_iter(sections).as_bytes())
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
