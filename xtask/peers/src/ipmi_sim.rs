//! Starts OpenIPMI's `ipmi_sim`, a BMC that we did not write.

use std::fs;
use std::net::{SocketAddr, UdpSocket};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use tempfile::TempDir;

use crate::HANG_LIMIT;

/// The way in which `ipmi_sim` keeps the power state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PowerSource {
    /// It reports one state and refuses to change it.
    #[default]
    Fixed,
    /// A script keeps it in a file, and runs for each query and each change. A bridged node has a file of its
    /// own.
    Script,
}

/// The settings of `ipmi_sim`, apart from its users, which are always the same.
#[derive(Clone, Copy, Debug)]
pub struct IpmiSimSetup<'a> {
    /// How the power state is kept.
    pub power: PowerSource,
    /// One more line of the LAN section, such as a key.
    pub lan: &'a str,
    /// The password of the administrator `admin`, and of `guest`.
    pub password: &'a str,
}

impl Default for IpmiSimSetup<'_> {
    fn default() -> Self {
        Self { power: PowerSource::default(), lan: "", password: IpmiSim::LOGIN.1 }
    }
}

/// A running `ipmi_sim`. Dropping it kills the process.
#[derive(Debug)]
pub struct IpmiSim {
    /// Where it listens on loopback.
    pub address: SocketAddr,
    child: Child,
    folder: TempDir,
}

const COMMANDS: &str = "mc_setbmc 0x20\n\
    mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02 persist_sdr\n\
    sel_enable 0x20 1000 0x0a\nmc_enable 0x20\n";

/// A second controller, at [`IpmiSim::NODE`].
const NODE: &str = "mc_add 0x82 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf03\nmc_enable 0x82\n";

const CHASSIS: &str = r#"case "$2 $3" in
"get power") read -r power < "$1"; echo "power:$power" ;;
"set power") echo "$4" >> "$1.log"; echo "$4" > "$1" ;;
*) exit 1 ;;
esac
"#;

impl IpmiSim {
    /// Name and usual password of its administrator. Its other users are `oper` (operator), `guest` (user), `gone`
    /// (disabled), and one without a name.
    pub const LOGIN: (&'static str, &'static str) = ("admin", "secret");

    /// The address of the bridged node, which exists only if a script keeps the power state.
    pub const NODE: &'static str = "0x82";

    /// Returns the process id, for measuring its processor time.
    #[must_use]
    pub fn process(&self) -> u32 {
        self.child.id()
    }

    /// Starts it with the power on, and waits until it answers.
    ///
    /// # Panics
    /// When it is not installed or stays silent.
    #[must_use]
    pub fn start(setup: IpmiSimSetup<'_>) -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        // It cannot let the kernel choose a port, so it gets one that was free a moment ago.
        let address = UdpSocket::bind("127.0.0.1:0")
            .and_then(|socket| socket.local_addr())
            .expect("loopback has a free port");
        let path = |name: &str| folder.path().join(name);
        fs::write(path("lan.conf"), configuration(address, setup, &path("chassis.sh"), &path("power")))
            .expect("lan.conf is written");
        let node = if setup.power == PowerSource::Script { NODE } else { "" };
        fs::write(path("cmds.emu"), format!("{COMMANDS}{node}")).expect("cmds.emu is written");
        for power in ["power", "power.node"] {
            fs::write(path(power), "1\n").expect("the power state is written");
        }
        fs::write(path("chassis.sh"), CHASSIS).expect("chassis.sh is written");
        let child = Command::new("ipmi_sim")
            .args(["-c".as_ref(), path("lan.conf").as_os_str()])
            .args(["-f".as_ref(), path("cmds.emu").as_os_str()])
            .args(["-s".as_ref(), folder.path().as_os_str(), "-n".as_ref()])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap_or_else(|error| panic!("can't run ipmi_sim: {error}; Debian's package openipmi has it"));
        let mut sim = Self { address, child, folder };
        sim.wait_until_it_answers();
        sim
    }

    /// Returns the path of a file in its temporary folder.
    #[must_use]
    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Returns whether the plug is really on. Only the script ever changes this.
    ///
    /// # Panics
    /// When the file with the power cannot be read.
    #[must_use]
    pub fn is_on(&self) -> bool {
        fs::read_to_string(self.path("power")).expect("the power file is there").trim() == "1"
    }

    /// Returns whether the plug of the bridged node is really on. Only the script ever changes this.
    ///
    /// # Panics
    /// When the file with the power cannot be read.
    #[must_use]
    pub fn node_is_on(&self) -> bool {
        fs::read_to_string(self.path("power.node")).expect("the node's power file is there").trim() == "1"
    }

    /// Returns the orders since the last call, as `1` for on and `0` for off.
    #[must_use]
    pub fn orders(&self) -> Vec<String> {
        let log = self.path("power").with_extension("log");
        let orders = fs::read_to_string(&log).unwrap_or_default().lines().map(str::to_owned).collect();
        // Without an order there is no file.
        let _ = fs::remove_file(log);
        orders
    }

    /// Waits until it answers a presence ping.
    fn wait_until_it_answers(&mut self) {
        const PING: [u8; 12] = [0x06, 0x00, 0xff, 0x06, 0x00, 0x00, 0x11, 0xbe, 0x80, 0x00, 0x00, 0x00];
        let socket = UdpSocket::bind("127.0.0.1:0").expect("a loopback socket");
        socket.set_read_timeout(Some(Duration::from_millis(20))).expect("a timeout");
        let started = Instant::now();
        while started.elapsed() < HANG_LIMIT {
            assert_eq!(self.child.try_wait().expect("its status"), None, "ipmi_sim ended at once");
            if socket.send_to(&PING, self.address).is_ok() && socket.recv(&mut [0; 64]).is_ok() {
                return;
            }
        }
        panic!("ipmi_sim does not answer at {}", self.address);
    }
}

impl Drop for IpmiSim {
    fn drop(&mut self) {
        // The process may have ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn configuration(address: SocketAddr, setup: IpmiSimSetup<'_>, script: &Path, state: &Path) -> String {
    let mut text = String::from("name \"bmc1\"\nset_working_mc 0x20\n  startlan 1\n");
    text += &format!("    addr {} {}\n    priv_limit admin\n", address.ip(), address.port());
    for level in ["callback", "user", "operator", "admin"] {
        text += &format!("    allowed_auths_{level} none md2 md5 straight\n");
    }
    text += &format!("    guid a123456789abcdefa123456789abcdef\n    {}\n  endlan\n", setup.lan);
    if setup.power == PowerSource::Script {
        text += &format!("  chassis_control \"sh {} {}\"\n", script.display(), state.display());
    }
    let users = [
        ("", "test", "user", true),
        ("admin", setup.password, "admin", true),
        ("oper", "operpw", "operator", true),
        ("guest", setup.password, "user", true),
        ("gone", "gonepw", "admin", false),
    ];
    for (number, (name, password, privilege, enabled)) in (1..).zip(users) {
        text += &format!(
            "  user {number} {enabled} \"{name}\" \"{password}\" {privilege} 10 none md2 md5 straight\n"
        );
    }
    if setup.power == PowerSource::Script {
        let script = script.display();
        let state = state.display();
        text +=
            &format!("set_working_mc {}\n  chassis_control \"sh {script} {state}.node\"\n", IpmiSim::NODE);
    }
    text
}
