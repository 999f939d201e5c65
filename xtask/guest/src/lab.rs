//! Boots a set of guests and the switch between them.

use std::sync::Arc;
use std::time::Duration;

use crate::error::GuestError;
use crate::node::Node;
use crate::options::{Accel, Kernel, Options};
use crate::plan::BootPlan;
use crate::port::PortFraming;
use crate::switch::GuestSwitch;

/// The time limit for a trial boot with KVM, which takes less than a second where it works.
const PROBE_LIMIT: Duration = Duration::from_secs(15);

/// A set of running guests on a switch. They end when this value is dropped or its process ends.
pub struct Lab {
    nodes: Vec<Node>,
    switch: GuestSwitch,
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
        let plan = Arc::new(BootPlan::new(count, options)?);
        let framing = match plan.options.kernel {
            Kernel::Debian => PortFraming::Lengths,
            Kernel::UserMode => PortFraming::Packets,
        };
        let switch =
            GuestSwitch::start(plan.folder.path(), count, framing, plan.options.cable, plan.options.seed)?;
        let nodes: Vec<Node> =
            (1..=count).map(|number| Node::start(number, &plan)).collect::<Result<_, _>>()?;
        for node in &nodes {
            node.wait_until_up()?;
        }
        Ok(Self { nodes, switch })
    }

    /// Returns a guest by its number, counted from 1.
    ///
    /// # Panics
    /// When there is no such guest.
    #[must_use]
    pub fn node(&self, number: usize) -> &Node {
        let count = self.nodes.len();
        assert!((1..=count).contains(&number), "nodes are 1 to {count}, not {number}");
        &self.nodes[number - 1]
    }

    /// Returns all guests, in order.
    #[must_use]
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// Returns the switch between the guests.
    #[must_use]
    pub fn switch(&self) -> &GuestSwitch {
        &self.switch
    }
}
