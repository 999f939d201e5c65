//! A lab: guests and the switch between them.

use std::sync::Arc;
use std::time::Duration;

use crate::error::GuestError;
use crate::node::Node;
use crate::options::{Accel, Kernel, Options};
use crate::plan::Plan;
use crate::port::Framing;
use crate::switch::Switch;

/// How long a guest may take to show that the host's hardware runs it; it takes less than a second where it does.
const PROBE_LIMIT: Duration = Duration::from_secs(15);

/// Guests on a switch. All of it ends with this value, and with its process.
pub struct Lab {
    nodes: Vec<Node>,
    switch: Switch,
}

impl Lab {
    /// Boots `count` guests and waits until each has its address and its RDMA device.
    ///
    /// The first call on a machine downloads Debian's packages and makes the image, which takes half a minute; the first with
    /// [`Kernel::UserMode`] builds that kernel, which takes minutes.
    ///
    /// # Errors
    /// When options exclude each other, the image or the kernel can't be made, QEMU is missing, or a guest does not come up.
    pub fn boot(count: usize, options: Options) -> Result<Self, GuestError> {
        options.check()?;
        if options.accel == Accel::Probe {
            let kvm = Options { accel: Accel::Kvm, boot_limit: PROBE_LIMIT, ..options.clone() };
            return Self::boot(count, kvm)
                .or_else(|_| Self::boot(count, Options { accel: Accel::Tcg, ..options }));
        }
        let plan = Arc::new(Plan::new(count, options)?);
        let framing = match plan.options.kernel {
            Kernel::Debian => Framing::Lengths,
            Kernel::UserMode => Framing::Packets,
        };
        let switch =
            Switch::start(plan.folder.path(), count, framing, plan.options.cable, plan.options.seed)?;
        let nodes: Vec<Node> =
            (1..=count).map(|number| Node::start(number, &plan)).collect::<Result<_, _>>()?;
        for node in &nodes {
            node.wait_until_up()?;
        }
        Ok(Self { nodes, switch })
    }

    /// A guest, counted from 1.
    ///
    /// # Panics
    /// When there is no such guest.
    #[must_use]
    pub fn node(&self, number: usize) -> &Node {
        let count = self.nodes.len();
        assert!((1..=count).contains(&number), "nodes are 1 to {count}, not {number}");
        &self.nodes[number - 1]
    }

    /// All guests, in order.
    #[must_use]
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// The switch between them.
    #[must_use]
    pub fn switch(&self) -> &Switch {
        &self.switch
    }
}
