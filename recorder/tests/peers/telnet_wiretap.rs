//! A session between a real telnet client and a real telnetd, imported from the packets and from the user's
//! terminal.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::os::fd::OwnedFd;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::thread::JoinHandle;

use crate::common::console::{CONSOLE, PASSWORD, assert_canonical, dialogue, turns, type_dialogue};
use crate::common::tcp::{TcpBuilder, pcap};
use fencelab_recorder::import::console::{self, ConsoleOptions, RecordingPaths};
use fencelab_recorder::import::telnet;
use fencelab_transcript::{Side, Transcript};

/// A relayed piece: whether it went to the device, and its bytes.
type RelayedPiece = (bool, Vec<u8>);

/// Starts a telnetd for a console, and a relay in front of it that logs each piece with its sender.
fn start_tapped_telnetd(folder: &Path) -> (SocketAddr, JoinHandle<Vec<RelayedPiece>>) {
    let script = folder.join("console.sh");
    std::fs::write(&script, format!("#!/bin/sh\n{CONSOLE}")).unwrap();
    std::fs::set_permissions(&script, std::fs::Permissions::from_mode(0o755)).unwrap();
    let front = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = front.local_addr().unwrap();
    let tap = std::thread::spawn(move || {
        let (client, _) = front.accept().unwrap();
        let back = TcpListener::bind("127.0.0.1:0").unwrap();
        let device = TcpStream::connect(back.local_addr().unwrap()).unwrap();
        let server = OwnedFd::from(back.accept().unwrap().0);
        let mut telnetd = Command::new("telnetd");
        telnetd.args(["-h", "-E"]).arg(&script).stderr(Stdio::null());
        telnetd.env("PATH", std::env::var("PATH").unwrap_or_default() + ":/usr/sbin:/sbin");
        telnetd.stdin(server.try_clone().unwrap()).stdout(server);
        let running =
            telnetd.spawn().unwrap_or_else(|error| panic!("telnetd: {error} (Debian: inetutils-telnetd)"));
        // The command holds the server's end, too.
        drop(telnetd);
        let mut telnetd = running;
        let (sender, pieces) = mpsc::channel();
        let pass = |mut from: TcpStream, mut to: TcpStream, to_device: bool| {
            let sender = sender.clone();
            std::thread::spawn(move || {
                let mut buffer = [0; 4096];
                while let Ok(count @ 1..) = from.read(&mut buffer) {
                    sender.send((to_device, buffer[..count].to_vec())).unwrap();
                    if to.write_all(&buffer[..count]).is_err() {
                        break;
                    }
                }
                let _ = to.shutdown(Shutdown::Write);
            })
        };
        let there = pass(client.try_clone().unwrap(), device.try_clone().unwrap(), true);
        let back = pass(device, client, false);
        back.join().unwrap();
        there.join().unwrap();
        telnetd.wait().unwrap();
        drop(sender);
        pieces.into_iter().collect()
    });
    (address, tap)
}

/// Returns the turns without the NUL bytes with which telnetd pads (RFC 854, "The NVT printer and keyboard").
/// The ninth turn may be lost, because telnetd hangs up when its program ends.
fn without_padding(transcript: &Transcript) -> Vec<(Side, String)> {
    turns(transcript)
        .into_iter()
        .map(|(side, text)| (side, text.trim_start_matches('\0').to_owned()))
        .collect()
}

#[test]
fn a_real_client_and_a_real_server_as_the_wire_and_the_terminal_have_them() {
    let folder = tempfile::tempdir().unwrap();
    let (address, tap) = start_tapped_telnetd(folder.path());
    let telnet = format!("telnet {} {}", address.ip(), address.port());
    let files =
        ["--quiet", "--log-out", "out", "--log-in", "in", "--log-timing", "timing", "--command", &telnet];
    type_dialogue(Command::new("script").args(files).current_dir(folder.path()));
    let pieces = tap.join().unwrap();
    // On the wire.
    let mut wire = TcpBuilder::new("10.0.0.1:40000", "10.0.0.5:2323").open();
    for (to_device, bytes) in &pieces {
        wire = wire.send(*to_device, bytes);
    }
    let imported =
        telnet::import("capture", pcap(&[wire.end(false, "F")]).as_slice(), &ConsoleOptions::default())
            .unwrap();
    let [captured] = imported.dialogues.as_slice() else { panic!("one device") };
    let wired = &captured.transcript;
    assert_eq!(without_padding(wired)[..8], dialogue()[..8]);
    assert_eq!(imported.warnings, [""; 0]);
    let sent: Vec<u8> =
        pieces.iter().filter(|(to_device, _)| *to_device).flat_map(|(_, bytes)| bytes.clone()).collect();
    assert!(sent.contains(&0xff), "they negotiate");
    // At the terminal, which also shows the client's own messages.
    let path = |name: &str| folder.path().join(name);
    let files = RecordingPaths { file: path("out"), timing: Some(path("timing")), input: Some(path("in")) };
    let typed = console::import_file(&files, &ConsoleOptions::default()).unwrap();
    assert_eq!(without_padding(&typed.transcripts[0])[..8], dialogue()[..8]);
    assert!(
        typed.warnings[0].ends_with("what the telnet client itself said is left out"),
        "{:?}",
        typed.warnings
    );
    let header = &typed.transcripts[0].header;
    assert_eq!((header.link.protocol.as_str(), header.link.port), ("telnet", Some(address.port())));
    for transcript in [wired, &typed.transcripts[0]] {
        assert_canonical(transcript);
        assert!(!transcript.canonical().contains(PASSWORD));
    }
}
