//! Creates queue pairs, moves them through their states, and posts work requests to them.

use std::ptr::NonNull;
use std::sync::Arc;

use rustix::io::Errno;
use serde::{Deserialize, Serialize};

use super::address::VerbsAddress;
use super::completion::CompletionQueue;
use super::device::{ProtectionDomain, SelectedPort};
use super::relink::QueuePairIdentity;
use super::{QueuePairService, failed, ffi, refused};
use crate::transport::Error;

/// How long the device waits for an acknowledgement before it sends again: 4.096 µs · 2^14 = 67 ms (InfiniBand Architecture
/// Specification 1, section 9.7.6.1.3).
const TIMEOUT: u8 = 14;
/// The number of retransmissions before the connection fails. It is not the maximum of seven, which soft-RoCE
/// treats as unlimited.
const RETRIES: u8 = 6;
/// Unlimited retries for a node without buffers, which may be stopped and continue later. The sender has a
/// limit of its own.
const RETRIES_NOT_READY: u8 = 7;
/// How long a sender is asked to wait until there are buffers: code 2 is 0.02 ms. The receiver must still have messages to
/// read when the pause ends, and its buffers may hold only 0.04 ms at 100 Gbit/s.
const NOT_READY_TIMER: u8 = 2;
/// The hop limit of packets.
const HOPS: u8 = 64;
/// The size of inline data that is requested. Devices that refuse it are asked for less.
const INLINE: u32 = 256;

/// The numbers of send and receive work requests that a queue pair holds.
#[derive(Clone, Copy, Debug)]
pub(super) struct QueueDepths {
    pub(super) send: usize,
    pub(super) receive: usize,
}

/// A queue pair of libibverbs, which is destroyed when this is dropped.
pub(super) struct QueuePair {
    pair: NonNull<ffi::ibv_qp>,
    /// The longest message that is sent inline.
    pub(super) inline: usize,
    service: QueuePairService,
    /// The number of reads in flight, if the peer may write and read registered memory.
    reads: Option<u8>,
    _domain: Arc<ProtectionDomain>,
    _completions: [Arc<CompletionQueue>; 2],
}

// SAFETY: libibverbs locks what it shares: every call may be made from any thread.
unsafe impl Send for QueuePair {}

impl Drop for QueuePair {
    fn drop(&mut self) {
        // SAFETY: it was made; nothing is made of it. Its completion queues, which it holds, are still there.
        unsafe { ffi::ibv_destroy_qp(self.pair.as_ptr()) };
    }
}

impl QueuePair {
    pub(super) fn new(
        domain: &Arc<ProtectionDomain>,
        service: QueuePairService,
        [sent, received]: [&Arc<CompletionQueue>; 2],
        depths: QueueDepths,
    ) -> Result<Self, Error> {
        let entries = |depth: usize| u32::try_from(depth).unwrap_or(u32::MAX);
        for inline in [INLINE, INLINE / 2, INLINE / 4, 0] {
            // SAFETY: zero integers and null pointers are valid, and mean "not requested".
            let mut attributes: ffi::ibv_qp_init_attr = unsafe { std::mem::zeroed() };
            attributes.send_cq = sent.as_ptr();
            attributes.recv_cq = received.as_ptr();
            attributes.qp_type = match service {
                QueuePairService::Connected => ffi::IBV_QPT_RC,
                QueuePairService::Datagram => ffi::IBV_QPT_UD,
            };
            attributes.cap.max_send_wr = entries(depths.send);
            attributes.cap.max_recv_wr = entries(depths.receive);
            attributes.cap.max_send_sge = 1;
            attributes.cap.max_recv_sge = 1;
            attributes.cap.max_inline_data = inline;
            // SAFETY: the domain and both queues are open, and held by what is made here.
            if let Some(pair) =
                NonNull::new(unsafe { ffi::ibv_create_qp(domain.as_ptr(), &raw mut attributes) })
            {
                let inline = usize::try_from(attributes.cap.max_inline_data).unwrap_or(0);
                let _completions = [Arc::clone(sent), Arc::clone(received)];
                return Ok(Self {
                    pair,
                    inline,
                    service,
                    reads: None,
                    _domain: Arc::clone(domain),
                    _completions,
                });
            }
        }
        Err(failed(format!("a queue pair for {} and {} messages", depths.send, depths.receive)))
    }

    pub(super) fn number(&self) -> u32 {
        // SAFETY: the queue pair is open; its number does not change.
        unsafe { self.pair.as_ref() }.qp_num
    }

    fn modify(&self, state: u32, mask: &[i32], set: impl FnOnce(&mut ffi::ibv_qp_attr)) -> Result<(), Error> {
        // SAFETY: all zeros are valid for integers.
        let mut attributes: ffi::ibv_qp_attr = unsafe { std::mem::zeroed() };
        attributes.qp_state = state;
        set(&mut attributes);
        let mask = mask.iter().fold(ffi::IBV_QP_STATE, |mask, bit| mask | bit);
        // SAFETY: the queue pair is open; the attributes live as long as the call.
        match unsafe { ffi::ibv_modify_qp(self.pair.as_ptr(), &raw mut attributes, mask) } {
            0 => Ok(()),
            error => Err(refused(&format!("a queue pair to state {state}"), error)),
        }
    }

    /// Lets the peer write and read, with this number of reads in flight. It takes effect with the next states.
    pub(super) fn allow_remote_access(&mut self, reads: u8) {
        self.reads = Some(reads);
    }

    /// Moves to the state INIT, in which buffers may be posted.
    pub(super) fn initialise(&self, port: &SelectedPort, key: u32) -> Result<(), Error> {
        let service_attribute = match self.service {
            QueuePairService::Connected => ffi::IBV_QP_ACCESS_FLAGS,
            QueuePairService::Datagram => ffi::IBV_QP_QKEY,
        };
        self.modify(
            ffi::IBV_QPS_INIT,
            &[ffi::IBV_QP_PKEY_INDEX, ffi::IBV_QP_PORT, service_attribute],
            |attributes| {
                attributes.port_num = port.number;
                attributes.pkey_index = port.partition;
                attributes.qkey = key;
                if self.reads.is_some() {
                    attributes.qp_access_flags =
                        (ffi::IBV_ACCESS_REMOTE_WRITE | ffi::IBV_ACCESS_REMOTE_READ).cast_unsigned();
                }
            },
        )
    }

    /// Moves to the state RTR, which receives from one queue pair of the peer, or from any node that has the
    /// key.
    pub(super) fn receive_from(
        &self,
        port: &SelectedPort,
        peer: Option<(&VerbsAddress, QueuePairIdentity)>,
    ) -> Result<(), Error> {
        let Some((peer, peer_pair)) = peer else {
            return self.modify(ffi::IBV_QPS_RTR, &[], |_| {});
        };
        self.modify(
            ffi::IBV_QPS_RTR,
            &[
                ffi::IBV_QP_AV,
                ffi::IBV_QP_PATH_MTU,
                ffi::IBV_QP_DEST_QPN,
                ffi::IBV_QP_RQ_PSN,
                ffi::IBV_QP_MAX_DEST_RD_ATOMIC,
                ffi::IBV_QP_MIN_RNR_TIMER,
            ],
            |attributes| {
                attributes.ah_attr = address_attributes(port, peer);
                attributes.path_mtu = mtu_code(port.mtu.min(peer.mtu));
                attributes.dest_qp_num = peer_pair.queue;
                attributes.rq_psn = peer_pair.packet;
                attributes.max_dest_rd_atomic = self.reads.unwrap_or(1);
                attributes.min_rnr_timer = NOT_READY_TIMER;
            },
        )
    }

    /// Moves to the state RTS, in which messages may be sent.
    pub(super) fn send_from(&self, packet: u32) -> Result<(), Error> {
        let connected = [
            ffi::IBV_QP_SQ_PSN,
            ffi::IBV_QP_TIMEOUT,
            ffi::IBV_QP_RETRY_CNT,
            ffi::IBV_QP_RNR_RETRY,
            ffi::IBV_QP_MAX_QP_RD_ATOMIC,
        ];
        // Datagrams are never retransmitted, so they need only the first attribute, the sequence number.
        let mask = match self.service {
            QueuePairService::Connected => &connected[..],
            QueuePairService::Datagram => &connected[..1],
        };
        self.modify(ffi::IBV_QPS_RTS, mask, |attributes| {
            attributes.sq_psn = packet;
            attributes.timeout = TIMEOUT;
            attributes.retry_cnt = RETRIES;
            attributes.rnr_retry = RETRIES_NOT_READY;
            attributes.max_rd_atomic = self.reads.unwrap_or(1);
        })
    }

    /// Posts a receive buffer.
    pub(super) fn post_buffer(&self, ticket: u64, mut element: ffi::ibv_sge) -> Result<(), Error> {
        let mut request = ffi::ibv_recv_wr {
            wr_id: ticket,
            next: std::ptr::null_mut(),
            sg_list: &raw mut element,
            num_sge: 1,
        };
        let mut bad = std::ptr::null_mut();
        // SAFETY: the work request outlives the call, which copies it, and the memory that it names is
        // registered.
        match unsafe { ffi::ibv_post_recv(self.pair.as_ptr(), &raw mut request, &raw mut bad) } {
            0 => Ok(()),
            error => Err(refused("a buffer to receive", error)),
        }
    }

    /// Posts messages with one call. Returns how many the device accepted, and the error for the rest.
    pub(super) fn post_messages<'a>(
        &self,
        messages: impl Iterator<Item = SendRequest<'a>>,
    ) -> (usize, Result<(), Errno>) {
        let mut requests: Vec<_> =
            messages.map(|message| (message.element, message.to_work_request())).collect();
        let mut next = std::ptr::null_mut();
        // The chain is built from the last request to the first. The vector does not grow, so the pointers
        // stay valid.
        for (element, request) in requests.iter_mut().rev() {
            (request.sg_list, request.next) = (element, next);
            next = request;
        }
        if next.is_null() {
            return (0, Ok(()));
        }
        let mut bad = std::ptr::null_mut();
        // SAFETY: the work requests outlive the call, which copies them and their inline data, and the memory
        // that they name is registered.
        match unsafe { ffi::ibv_post_send(self.pair.as_ptr(), next, &raw mut bad) } {
            0 => (requests.len(), Ok(())),
            error => {
                // `bad` points to the first request that the device has not accepted.
                let taken = requests.iter().position(|(_, request)| std::ptr::eq(request, bad)).unwrap_or(0);
                (taken, Err(Errno::from_raw_os_error(error.abs())))
            }
        }
    }

    /// Discards all work requests and buffers, without completions for them.
    pub(super) fn reset(&self) -> Result<(), Error> {
        self.modify(ffi::IBV_QPS_RESET, &[], |_| {})
    }
}

/// A request to send a message from registered memory.
pub(super) struct SendRequest<'a> {
    /// The identifier that its completion carries.
    pub(super) ticket: u64,
    pub(super) element: ffi::ibv_sge,
    /// Whether it is sent inline.
    pub(super) inline: bool,
    /// Whether the device reports its completion.
    pub(super) is_signaled: bool,
    pub(super) operation: SendOperation<'a>,
}

/// What a work request does with its memory.
#[derive(Clone, Copy)]
pub(super) enum SendOperation<'a> {
    /// Sends it on a connection.
    Message,
    Datagram(DatagramTarget<'a>),
    Write(RemoteBuffer),
    /// Writes it, and completes one of the peer's receives.
    WriteAndNotify(RemoteBuffer),
    /// Fills it from the peer's memory.
    Read(RemoteBuffer),
}

/// A place in the peer's registered memory.
#[derive(Clone, Copy, Deserialize, Serialize)]
pub(super) struct RemoteBuffer {
    pub(super) address: u64,
    pub(super) key: u32,
}

impl SendRequest<'_> {
    /// Returns the work request without its pointers.
    fn to_work_request(&self) -> ffi::ibv_send_wr {
        // Some devices take a length of 0 for 2^31, so an empty message gets no element.
        let is_empty = self.element.length == 0;
        // SAFETY: zero integers and null pointers are valid, and mean "not requested".
        let mut request: ffi::ibv_send_wr = unsafe { std::mem::zeroed() };
        request.wr_id = self.ticket;
        request.num_sge = i32::from(!is_empty);
        let inline = if self.inline && !is_empty { ffi::IBV_SEND_INLINE } else { 0 };
        request.send_flags = inline | if self.is_signaled { ffi::IBV_SEND_SIGNALED } else { 0 };
        let remote;
        (request.opcode, remote) = match self.operation {
            SendOperation::Message => (ffi::IBV_WR_SEND, None),
            SendOperation::Datagram(datagram) => {
                request.imm_data = datagram.sender.to_be();
                request.wr.ud = ffi::ibv_send_wr_ud {
                    ah: datagram.address_handle.handle.as_ptr(),
                    remote_qpn: datagram.address_handle.queue,
                    remote_qkey: datagram.key,
                };
                (ffi::IBV_WR_SEND_WITH_IMM, None)
            }
            SendOperation::Write(remote) => (ffi::IBV_WR_RDMA_WRITE, Some(remote)),
            SendOperation::WriteAndNotify(remote) => (ffi::IBV_WR_RDMA_WRITE_WITH_IMM, Some(remote)),
            SendOperation::Read(remote) => (ffi::IBV_WR_RDMA_READ, Some(remote)),
        };
        if let Some(remote) = remote {
            request.wr.rdma = ffi::ibv_send_wr_rdma { remote_addr: remote.address, rkey: remote.key };
        }
        request
    }
}

/// The destination of a datagram.
#[derive(Clone, Copy)]
pub(super) struct DatagramTarget<'a> {
    pub(super) address_handle: &'a AddressHandle,
    pub(super) key: u32,
    /// The immediate data, which is the number of the sending node.
    pub(super) sender: u32,
}

/// The address handle of a peer's queue pair for datagrams.
pub(super) struct AddressHandle {
    handle: NonNull<ffi::ibv_ah>,
    pub(super) queue: u32,
    _domain: Arc<ProtectionDomain>,
}

// SAFETY: libibverbs locks what it shares: every call may be made from any thread.
unsafe impl Send for AddressHandle {}

impl AddressHandle {
    pub(super) fn new(
        domain: &Arc<ProtectionDomain>,
        port: &SelectedPort,
        peer: &VerbsAddress,
        queue: u32,
    ) -> Result<Self, Error> {
        let mut attributes = address_attributes(port, peer);
        // SAFETY: the domain is open, and held by what is made here; the attributes live as long as the call.
        let handle = NonNull::new(unsafe { ffi::ibv_create_ah(domain.as_ptr(), &raw mut attributes) })
            .ok_or_else(|| failed(format!("a way to {}", String::from(peer.gid))))?;
        Ok(Self { handle, queue, _domain: Arc::clone(domain) })
    }
}

impl Drop for AddressHandle {
    fn drop(&mut self) {
        // SAFETY: it was created, and is destroyed once. The queue pair whose work requests name it is
        // destroyed first.
        unsafe { ffi::ibv_destroy_ah(self.handle.as_ptr()) };
    }
}

/// Returns the address of a peer: its LID within one subnet on InfiniBand, and its GID if either port needs
/// that (ibv_create_ah(3)).
fn address_attributes(port: &SelectedPort, peer: &VerbsAddress) -> ffi::ibv_ah_attr {
    // SAFETY: all zeros are valid for integers.
    let mut attributes: ffi::ibv_ah_attr = unsafe { std::mem::zeroed() };
    attributes.port_num = port.number;
    attributes.dlid = peer.lid;
    attributes.sl = port.priority.service_level;
    if port.is_global || peer.is_global {
        attributes.is_global = 1;
        attributes.grh.dgid = ffi::ibv_gid { raw: peer.gid.0 };
        attributes.grh.sgid_index = port.gid_index;
        attributes.grh.hop_limit = HOPS;
        attributes.grh.traffic_class = port.priority.traffic_class;
    }
    attributes
}

/// Converts an MTU to `ibv_mtu`, where 1 is 256 bytes and 5 is 4096.
fn mtu_code(bytes: u32) -> u32 {
    bytes.max(256).ilog2().clamp(8, 12) - 7
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mtus_have_codes() {
        assert_eq!([256, 512, 1024, 2048, 4096].map(mtu_code), [1, 2, 3, 4, 5]);
    }
}
