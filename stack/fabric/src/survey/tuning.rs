//! Reads the settings of a host that can limit a fast adapter: its PCIe link, the idle states of the processors, and
//! the moderation of interrupts.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::device::{RdmaDevice, entry_names, read_value};

/// A processor that takes longer than this to wake up, in microseconds, adds several times the latency of RDMA.
const SLOW_WAKE_UP_US: u32 = 10;
/// How long idle states are watched, to see whether they are used.
const IDLE_WATCH: Duration = Duration::from_millis(100);
/// From this fixed delay of interrupts on, in microseconds, IP needs about twice as long for a short message.
const LONG_MODERATION_US: u32 = 20;

/// The settings of one host that can limit a result.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub struct HostTuning {
    /// The name of the host.
    pub host: String,
    /// The links of its RDMA adapters, where sysfs shows them.
    pub pcie: Vec<PcieLink>,
    /// The deepest idle state that its processors use, if it has a driver for them.
    pub idle_state: Option<IdleState>,
    /// The moderation of the interfaces on its RDMA ports, where `ethtool` shows it.
    pub moderation: Vec<InterruptModeration>,
}

/// The PCIe link of an adapter, as it was negotiated.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct PcieLink {
    /// The RDMA device.
    pub device: String,
    /// The speed of a lane, in GT/s.
    pub gigatransfers: f64,
    /// The number of lanes.
    pub lanes: u32,
    /// Whether the adapter can do no more in any slot.
    pub is_at_maximum: bool,
}

/// An idle state of the processors.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct IdleState {
    /// Its name, such as `C6`.
    pub name: String,
    /// The time to leave it, in microseconds.
    pub wake_up_us: u32,
}

/// How long a card holds back the interrupt for a received packet.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct InterruptModeration {
    /// The network interface.
    pub interface: String,
    /// Whether the driver changes the delay with the load.
    pub is_adaptive: bool,
    /// The delay in microseconds.
    pub delay_us: u32,
}

impl HostTuning {
    /// Reads sysfs under a root folder. It leaves out the name and the moderation.
    pub(super) fn read(root: &Path, devices: &[RdmaDevice]) -> Self {
        let hardware = devices.iter().filter(|device| !device.is_emulated);
        Self {
            pcie: hardware.filter_map(|device| PcieLink::read(root, &device.name)).collect(),
            idle_state: IdleState::deepest_in_use(root),
            ..Self::default()
        }
    }

    /// Describes all settings in one line.
    #[must_use]
    pub fn describe(&self) -> String {
        let or_unknown =
            |parts: Vec<String>| if parts.is_empty() { "unknown".to_owned() } else { parts.join(", ") };
        let link = |it: &PcieLink| format!("{} GT/s x{} for {}", it.gigatransfers, it.lanes, it.device);
        let idle = |it: &IdleState| format!("{} ({} us)", it.name, it.wake_up_us);
        let moderation = |it: &InterruptModeration| {
            format!(
                "{}{} us on {}",
                if it.is_adaptive { "adaptive from " } else { "" },
                it.delay_us,
                it.interface
            )
        };
        format!(
            "{}: PCIe {}; deepest idle state {}; interrupt moderation {}",
            self.host,
            or_unknown(self.pcie.iter().map(link).collect()),
            or_unknown(self.idle_state.iter().map(idle).collect()),
            or_unknown(self.moderation.iter().map(moderation).collect())
        )
    }
}

impl PcieLink {
    fn read(root: &Path, device: &str) -> Option<Self> {
        let folder = root.join("sys/class/infiniband").join(device).join("device");
        // The speed reads "8.0 GT/s PCIe". A virtual function has "Unknown", and no lanes.
        let speed = read_value(&folder.join("current_link_speed"))?;
        let gigatransfers = speed.split(' ').next()?.parse().ok().filter(|it: &f64| it.is_finite())?;
        let lanes =
            read_value(&folder.join("current_link_width"))?.parse().ok().filter(|lanes| *lanes > 0)?;
        let value = |file: String| read_value(&folder.join(file));
        let is_at_maximum = ["speed", "width"]
            .iter()
            .all(|it| value(format!("current_link_{it}")) == value(format!("max_link_{it}")));
        Some(Self { device: device.to_owned(), gigatransfers, lanes, is_at_maximum })
    }

    /// Returns what it carries in one direction, in Gbit/s, before the headers of its packets.
    pub(super) fn gigabits(&self) -> f64 {
        // PCIe 1 and 2 encode 8 bits as 10, and later versions 128 as 130.
        let payload = if self.gigatransfers < 8.0 { 0.8 } else { 128.0 / 130.0 };
        self.gigatransfers * f64::from(self.lanes) * payload
    }
}

impl IdleState {
    /// A tuning daemon can keep processors out of a state that sysfs shows as enabled. So this watches whether the
    /// slow states are entered.
    fn deepest_in_use(root: &Path) -> Option<Self> {
        let before = Self::read_enabled(root);
        let is_watched = |state: &Self, entries: Option<u64>| state.is_slow() && entries.is_some();
        if before.iter().any(|(state, entries)| is_watched(state, *entries)) {
            std::thread::sleep(IDLE_WATCH);
        }

        let states = before.into_iter().zip(Self::read_enabled(root));
        let used =
            states.filter(|((state, entries), (_, now))| !is_watched(state, *entries) || now > entries);
        used.map(|((state, _), _)| state).max_by_key(|state| state.wake_up_us)
    }

    /// Returns the enabled states of each processor, with the number of times that each was entered
    /// (Documentation/admin-guide/pm/cpuidle.rst of Linux).
    fn read_enabled(root: &Path) -> Vec<(Self, Option<u64>)> {
        let processors = root.join("sys/devices/system/cpu");
        let mut all = Vec::new();
        for folder in entry_names(&processors).iter().map(|name| processors.join(name).join("cpuidle")) {
            for state in entry_names(&folder) {
                let value = |file: &str| read_value(&folder.join(&state).join(file));
                if value("disable").as_deref() != Some("1")
                    && let Some(wake_up_us) = value("latency").and_then(|it| it.parse().ok())
                {
                    let name = value("name").unwrap_or_else(|| state.clone());
                    all.push((Self { name, wake_up_us }, value("usage").and_then(|it| it.parse().ok())));
                }
            }
        }
        all
    }

    pub(super) fn is_slow(&self) -> bool {
        self.wake_up_us > SLOW_WAKE_UP_US
    }
}

impl InterruptModeration {
    /// Asks `ethtool`, which is outside the `PATH` of ordinary users on some systems.
    pub(super) fn ask(interface: &str) -> Option<Self> {
        let run = |program| Command::new(program).args(["-c", interface]).stdin(Stdio::null()).output().ok();
        let output = ["ethtool", "/usr/sbin/ethtool"].into_iter().find_map(run)?;
        Self::parse(interface, &String::from_utf8_lossy(&output.stdout))
    }

    pub(super) fn parse(interface: &str, text: &str) -> Option<Self> {
        let value =
            |name: &str| text.lines().find_map(|line| line.strip_prefix(name)?.split_whitespace().next());
        Some(Self {
            interface: interface.to_owned(),
            is_adaptive: value("Adaptive RX:") == Some("on"),
            delay_us: value("rx-usecs:")?.parse().ok()?,
        })
    }

    pub(super) fn is_long(&self) -> bool {
        !self.is_adaptive && self.delay_us >= LONG_MODERATION_US
    }
}
