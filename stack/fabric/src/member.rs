//! A node's part in a ring, which is either our own ring over a transport or a ring of corosync.

#[cfg(feature = "corosync")]
use crate::corosync;
use crate::load::{self, LoadControl, RingEvent, RingLoad, RingNodeStatus};
use crate::transport::{
    DeliveryGuarantees, EndpointOptions, Error, NodeId, RdmaEndpoint, Transport, TransportKind,
    TransportLimits, UnlinkedTransport,
};

/// A node's part in a ring, before the other nodes are known.
pub(crate) enum UnlinkedMember {
    Ours(Box<dyn UnlinkedTransport>),
    #[cfg(feature = "corosync")]
    Corosync(corosync::UnlinkedCorosync),
}

impl UnlinkedMember {
    /// Opens this node's part.
    ///
    /// # Errors
    /// Something that it needs is missing, or the system refused.
    pub(crate) fn open(kind: TransportKind, options: &EndpointOptions) -> Result<Self, Error> {
        if !kind.is_corosync() {
            return kind.open(options).map(Self::Ours);
        }
        #[cfg(feature = "corosync")]
        return corosync::UnlinkedCorosync::open(kind, options).map(Self::Corosync);
        #[cfg(not(feature = "corosync"))]
        Err(Error::NoDevice("this fencelab was built without the feature `corosync`".to_owned()))
    }

    /// Returns the address at which the others reach it.
    pub(crate) fn address(&self) -> String {
        match self {
            Self::Ours(unlinked) => unlinked.address().to_owned(),
            #[cfg(feature = "corosync")]
            Self::Corosync(unlinked) => unlinked.address().to_owned(),
        }
    }

    /// Returns the RDMA port that it has opened.
    pub(crate) fn endpoint(&self) -> Option<RdmaEndpoint> {
        match self {
            Self::Ours(unlinked) => unlinked.endpoint(),
            #[cfg(feature = "corosync")]
            Self::Corosync(_) => None,
        }
    }

    /// Links it with the others.
    ///
    /// # Errors
    /// An address is invalid, or a node cannot be reached.
    pub(crate) fn link(self, own: NodeId, addresses: &[String]) -> Result<RingMember, Error> {
        match self {
            Self::Ours(unlinked) => unlinked.link(own, addresses).map(RingMember::Ours),
            #[cfg(feature = "corosync")]
            Self::Corosync(unlinked) => unlinked.link(addresses).map(RingMember::Corosync),
        }
    }
}

/// A node's part in a ring, linked with the other nodes.
pub(crate) enum RingMember {
    Ours(Box<dyn Transport>),
    #[cfg(feature = "corosync")]
    Corosync(corosync::CorosyncNode),
}

impl RingMember {
    /// Returns the limits and the guarantees of its messages.
    pub(crate) fn capabilities(&self) -> (TransportLimits, DeliveryGuarantees) {
        match self {
            Self::Ours(transport) => (transport.limits(), transport.guarantees()),
            #[cfg(feature = "corosync")]
            Self::Corosync(ring) => ring.capabilities(),
        }
    }

    /// Returns the transport for messages between two nodes.
    ///
    /// # Errors
    /// It is a ring of corosync, which has none.
    #[cfg_attr(not(feature = "corosync"), expect(clippy::unnecessary_wraps, reason = "corosync is none"))]
    pub(crate) fn transport(&mut self) -> Result<&mut dyn Transport, Error> {
        match self {
            Self::Ours(transport) => Ok(transport.as_mut()),
            #[cfg(feature = "corosync")]
            Self::Corosync(_) => Err(Error::Unfit(
                "the corosync transports support only ring loads, and no loads between a pair of nodes"
                    .to_owned(),
            )),
        }
    }

    /// Runs the ring until it is stopped. Returns the node's final status, which corosync does not report.
    ///
    /// # Errors
    /// The transport or the engine failed.
    pub(crate) fn run_ring(
        &mut self,
        load: &RingLoad,
        control: &LoadControl,
        on_event: &mut dyn FnMut(RingEvent),
    ) -> Result<Option<RingNodeStatus>, Error> {
        match self {
            Self::Ours(transport) => load::run_ring(transport.as_mut(), load, control, on_event).map(Some),
            #[cfg(feature = "corosync")]
            Self::Corosync(ring) => ring.run_load(load, control, on_event).map(|()| None),
        }
    }
}
