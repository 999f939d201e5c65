//! The items of `fencelab-guest` that a README shows.

use std::path::{Path, PathBuf};
use std::time::Duration;

use fencelab_guest::{
    Accel, CableSettings, FrameCounts, GuestError, GuestFile, GuestOutput, GuestSwitch, Kernel, Node,
    Options, PortFraming, Process, Rdma,
};
use nix::sys::signal::Signal;

promise!(type fencelab_guest::Options {
    pub ..;
    let accel: Accel;
    let boot_limit: Duration;
    let cable: CableSettings;
    let inside: Vec<GuestFile>;
    let kernel: Kernel;
    let memory: usize;
    let mtu: u16;
    let patience: Duration;
    let pinned: bool;
    let rdma: Rdma;
    let seed: u64;
    fn default() -> It;
    fn program(It, &Path) -> It;
    fn file(It, &Path, &str) -> It;
});

promise!(type fencelab_guest::Lab {
    fn boot(usize, Options) -> Result<It, GuestError>;
    fn node(&It, usize) -> &Node;
    fn nodes(&It) -> &[Node];
    fn switch(&It) -> &GuestSwitch;
});

promise!(type fencelab_guest::Node {
    fn number(&It) -> usize;
    fn address(&It) -> String;
    fn device(&It) -> String;
    fn terminal(&It) -> &'static str;
    fn run(&It, Vec<&str>) -> Result<GuestOutput, GuestError>;
    fn run_within(&It, Duration, Vec<&str>) -> Result<GuestOutput, GuestError>;
    fn spawn(&It, Vec<&str>) -> Result<Process, GuestError>;
    fn spawn_with(&It, Vec<&str>, &[(&str, &str)]) -> Result<Process, GuestError>;
    fn wait_until_listening(&It, u16) -> Result<(), GuestError>;
    fn put(&It, &str, &[u8]) -> Result<(), GuestError>;
    fn get(&It, &str) -> Result<Vec<u8>, GuestError>;
    fn freeze(&It);
    fn thaw(&It);
    fn kill(&It);
    fn is_gone(&It) -> bool;
    fn restart(&It) -> Result<(), GuestError>;
    fn console(&It) -> String;
    fn echo_console(&It, std::fs::File);
    fn type_from(&It, std::fs::File);
});

promise!(type fencelab_guest::Process {
    fn wait(&It, Duration) -> Result<GuestOutput, GuestError>;
    fn wait_for(&It, &str, Duration) -> Result<(), GuestError>;
    fn output(&It) -> String;
    fn is_over(&It) -> bool;
    fn write(&It, &[u8]) -> Result<(), GuestError>;
    fn close_input(&It) -> Result<(), GuestError>;
    fn signal(&It, Signal) -> Result<(), GuestError>;
});

promise!(type fencelab_guest::GuestSwitch {
    fn start(&Path, usize, PortFraming, CableSettings, u64) -> Result<It, GuestError>;
    fn socket(&Path, usize) -> PathBuf;
    fn cut(&It, usize);
    fn reconnect(&It, usize);
    fn lose(&It, usize, f64);
    fn delay(&It, usize, Duration);
    fn cable(&It, usize) -> CableSettings;
    fn counts(&It, usize) -> FrameCounts;
    fn capture(&It, &Path) -> Result<(), GuestError>;
    fn end_capture(&It) -> Result<(), GuestError>;
});

promise!(type fencelab_guest::Kernel {
    const Debian: It;
    const UserMode: It;
    fn default() -> It;
});

promise!(type fencelab_guest::Rdma {
    const Rxe: It;
    const Siw: It;
    fn default() -> It;
    fn name(It) -> &'static str;
});

promise!(type fencelab_guest::Accel {
    const Tcg: It;
    const Kvm: It;
    const Probe: It;
    fn default() -> It;
});
