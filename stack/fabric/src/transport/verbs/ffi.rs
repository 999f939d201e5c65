//! The part of libibverbs that this module uses, with the names of its C header. The library is opened when it is first needed,
//! so that building takes no C compiler, and the program runs on machines without RDMA.
//!
//! A test compares sizes, offsets and values with those of the C header. Structures that only the library allocates are declared as
//! far as their last field in use.

#![allow(non_camel_case_types, reason = "the names of the C header")]

use std::ffi::{c_char, c_int, c_void};
use std::sync::OnceLock;

use libloading::Library;

/// Opaque to this program.
pub(super) enum ibv_device {}

#[repr(C)]
pub(super) struct ibv_context {
    device: *mut ibv_device,
    pub(super) ops: ibv_context_ops,
    pub(super) cmd_fd: c_int,
    pub(super) async_fd: c_int,
}

/// The operations that the C header calls through inline functions. The other entries are for old binaries.
#[repr(C)]
pub(super) struct ibv_context_ops {
    _before_poll_cq: [usize; 11],
    pub(super) poll_cq: unsafe extern "C" fn(*mut ibv_cq, c_int, *mut ibv_wc) -> c_int,
    pub(super) req_notify_cq: unsafe extern "C" fn(*mut ibv_cq, c_int) -> c_int,
    _before_post_send: [usize; 12],
    pub(super) post_send: unsafe extern "C" fn(*mut ibv_qp, *mut ibv_send_wr, *mut *mut ibv_send_wr) -> c_int,
    pub(super) post_recv: unsafe extern "C" fn(*mut ibv_qp, *mut ibv_recv_wr, *mut *mut ibv_recv_wr) -> c_int,
    _after_post_recv: [usize; 5],
}

/// Opaque to this program.
pub(super) enum ibv_pd {}

#[repr(C)]
pub(super) struct ibv_mr {
    context: *mut ibv_context,
    pd: *mut ibv_pd,
    addr: *mut c_void,
    length: usize,
    handle: u32,
    pub(super) lkey: u32,
    pub(super) rkey: u32,
}

#[repr(C)]
pub(super) struct ibv_comp_channel {
    context: *mut ibv_context,
    pub(super) fd: c_int,
}

#[repr(C)]
pub(super) struct ibv_cq {
    pub(super) context: *mut ibv_context,
}

#[repr(C)]
pub(super) struct ibv_qp {
    pub(super) context: *mut ibv_context,
    qp_context: *mut c_void,
    pd: *mut ibv_pd,
    send_cq: *mut ibv_cq,
    recv_cq: *mut ibv_cq,
    srq: *mut c_void,
    handle: u32,
    pub(super) qp_num: u32,
}

/// Opaque to this program.
pub(super) enum ibv_ah {}

#[repr(C)]
#[derive(Clone, Copy)]
pub(super) struct ibv_device_attr {
    fw_ver: [c_char; 64],
    guids: [u64; 2],
    sizes: [u64; 2],
    vendor: [u32; 3],
    max_qp: c_int,
    pub(super) max_qp_wr: c_int,
    device_cap_flags: u32,
    max_sge: [c_int; 2],
    max_cq: c_int,
    pub(super) max_cqe: c_int,
    max_mr_and_pd: [c_int; 2],
    pub(super) max_qp_rd_atom: c_int,
    max_other_rd_atom: [c_int; 2],
    pub(super) max_qp_init_rd_atom: c_int,
    others: [c_int; 16],
    max_pkeys: u16,
    local_ca_ack_delay: u8,
    pub(super) phys_port_cnt: u8,
}

#[repr(C)]
#[derive(Clone, Copy)]
pub(super) struct ibv_port_attr {
    pub(super) state: u32,
    max_mtu: u32,
    pub(super) active_mtu: u32,
    pub(super) gid_tbl_len: c_int,
    counters: [u32; 4],
    pkey_tbl_len: u16,
    pub(super) lid: u16,
    sm_lid: u16,
    others: [u8; 8],
    pub(super) link_layer: u8,
    pub(super) flags: u8,
    port_cap_flags2: u16,
}

pub(super) const IBV_PORT_INIT: u32 = 2;
pub(super) const IBV_PORT_ACTIVE: u32 = 4;
pub(super) const IBV_LINK_LAYER_ETHERNET: u8 = 2;
pub(super) const IBV_QPF_GRH_REQUIRED: u8 = 1;

#[repr(C, align(8))]
#[derive(Clone, Copy)]
pub(super) struct ibv_gid {
    pub(super) raw: [u8; 16],
}

#[repr(C)]
#[derive(Clone, Copy)]
pub(super) struct ibv_gid_entry {
    pub(super) gid: ibv_gid,
    gid_index: u32,
    port_num: u32,
    pub(super) gid_type: u32,
    ndev_ifindex: u32,
}

pub(super) const IBV_GID_TYPE_ROCE_V2: u32 = 2;

#[repr(C)]
pub(super) struct ibv_async_event {
    /// The object that the event is about.
    element: *mut c_void,
    /// This is a number and not an enum, because a newer kernel may have further events.
    pub(super) event_type: u32,
}

pub(super) const IBV_EVENT_DEVICE_FATAL: u32 = 8;

#[repr(C)]
#[derive(Clone, Copy)]
pub(super) struct ibv_qp_cap {
    pub(super) max_send_wr: u32,
    pub(super) max_recv_wr: u32,
    pub(super) max_send_sge: u32,
    pub(super) max_recv_sge: u32,
    pub(super) max_inline_data: u32,
}

#[repr(C)]
pub(super) struct ibv_qp_init_attr {
    qp_context: *mut c_void,
    pub(super) send_cq: *mut ibv_cq,
    pub(super) recv_cq: *mut ibv_cq,
    srq: *mut c_void,
    pub(super) cap: ibv_qp_cap,
    pub(super) qp_type: u32,
    sq_sig_all: c_int,
}

pub(super) const IBV_QPT_RC: u32 = 2;
pub(super) const IBV_QPT_UD: u32 = 4;

#[repr(C)]
#[derive(Clone, Copy)]
pub(super) struct ibv_global_route {
    pub(super) dgid: ibv_gid,
    flow_label: u32,
    pub(super) sgid_index: u8,
    pub(super) hop_limit: u8,
    pub(super) traffic_class: u8,
}

#[repr(C)]
#[derive(Clone, Copy)]
pub(super) struct ibv_ah_attr {
    pub(super) grh: ibv_global_route,
    pub(super) dlid: u16,
    pub(super) sl: u8,
    src_path_bits: u8,
    static_rate: u8,
    pub(super) is_global: u8,
    pub(super) port_num: u8,
}

#[repr(C)]
#[derive(Clone, Copy)]
pub(super) struct ibv_qp_attr {
    pub(super) qp_state: u32,
    cur_qp_state: u32,
    pub(super) path_mtu: u32,
    path_mig_state: u32,
    pub(super) qkey: u32,
    pub(super) rq_psn: u32,
    pub(super) sq_psn: u32,
    pub(super) dest_qp_num: u32,
    pub(super) qp_access_flags: u32,
    cap: ibv_qp_cap,
    pub(super) ah_attr: ibv_ah_attr,
    alt_ah_attr: ibv_ah_attr,
    pub(super) pkey_index: u16,
    alt_pkey_index: u16,
    en_sqd_async_notify: u8,
    sq_draining: u8,
    pub(super) max_rd_atomic: u8,
    pub(super) max_dest_rd_atomic: u8,
    pub(super) min_rnr_timer: u8,
    pub(super) port_num: u8,
    pub(super) timeout: u8,
    pub(super) retry_cnt: u8,
    pub(super) rnr_retry: u8,
    alt_port_num: u8,
    alt_timeout: u8,
    rate_limit: u32,
}

pub(super) const IBV_QP_STATE: c_int = 1;
pub(super) const IBV_QP_ACCESS_FLAGS: c_int = 1 << 3;
pub(super) const IBV_QP_PKEY_INDEX: c_int = 1 << 4;
pub(super) const IBV_QP_PORT: c_int = 1 << 5;
pub(super) const IBV_QP_QKEY: c_int = 1 << 6;
pub(super) const IBV_QP_AV: c_int = 1 << 7;
pub(super) const IBV_QP_PATH_MTU: c_int = 1 << 8;
pub(super) const IBV_QP_TIMEOUT: c_int = 1 << 9;
pub(super) const IBV_QP_RETRY_CNT: c_int = 1 << 10;
pub(super) const IBV_QP_RNR_RETRY: c_int = 1 << 11;
pub(super) const IBV_QP_RQ_PSN: c_int = 1 << 12;
pub(super) const IBV_QP_MAX_QP_RD_ATOMIC: c_int = 1 << 13;
pub(super) const IBV_QP_MIN_RNR_TIMER: c_int = 1 << 15;
pub(super) const IBV_QP_SQ_PSN: c_int = 1 << 16;
pub(super) const IBV_QP_MAX_DEST_RD_ATOMIC: c_int = 1 << 17;
pub(super) const IBV_QP_DEST_QPN: c_int = 1 << 20;

pub(super) const IBV_QPS_RESET: u32 = 0;
pub(super) const IBV_QPS_INIT: u32 = 1;
pub(super) const IBV_QPS_RTR: u32 = 2;
pub(super) const IBV_QPS_RTS: u32 = 3;

pub(super) const IBV_ACCESS_LOCAL_WRITE: c_int = 1;
pub(super) const IBV_ACCESS_REMOTE_WRITE: c_int = 1 << 1;
pub(super) const IBV_ACCESS_REMOTE_READ: c_int = 1 << 2;
pub(super) const IBV_ACCESS_RELAXED_ORDERING: c_int = 1 << 20;

#[repr(C)]
#[derive(Clone, Copy)]
pub(super) struct ibv_sge {
    pub(super) addr: u64,
    pub(super) length: u32,
    pub(super) lkey: u32,
}

#[repr(C)]
pub(super) struct ibv_recv_wr {
    pub(super) wr_id: u64,
    pub(super) next: *mut ibv_recv_wr,
    pub(super) sg_list: *mut ibv_sge,
    pub(super) num_sge: c_int,
}

#[repr(C)]
pub(super) struct ibv_send_wr {
    pub(super) wr_id: u64,
    pub(super) next: *mut ibv_send_wr,
    pub(super) sg_list: *mut ibv_sge,
    pub(super) num_sge: c_int,
    pub(super) opcode: u32,
    pub(super) send_flags: u32,
    /// In network byte order.
    pub(super) imm_data: u32,
    pub(super) wr: ibv_send_wr_of_service,
    /// For services that are not used here.
    others: [u64; 7],
}

#[repr(C)]
pub(super) union ibv_send_wr_of_service {
    pub(super) ud: ibv_send_wr_ud,
    pub(super) rdma: ibv_send_wr_rdma,
    atomic: [u64; 4],
}

#[repr(C)]
#[derive(Clone, Copy)]
pub(super) struct ibv_send_wr_rdma {
    pub(super) remote_addr: u64,
    pub(super) rkey: u32,
}

#[repr(C)]
#[derive(Clone, Copy)]
pub(super) struct ibv_send_wr_ud {
    pub(super) ah: *mut ibv_ah,
    pub(super) remote_qpn: u32,
    pub(super) remote_qkey: u32,
}

pub(super) const IBV_WR_RDMA_WRITE: u32 = 0;
pub(super) const IBV_WR_RDMA_WRITE_WITH_IMM: u32 = 1;
pub(super) const IBV_WR_SEND: u32 = 2;
pub(super) const IBV_WR_SEND_WITH_IMM: u32 = 3;
pub(super) const IBV_WR_RDMA_READ: u32 = 4;
pub(super) const IBV_SEND_SIGNALED: u32 = 1 << 1;
pub(super) const IBV_SEND_INLINE: u32 = 1 << 3;

#[repr(C)]
#[derive(Clone, Copy)]
pub(super) struct ibv_wc {
    pub(super) wr_id: u64,
    pub(super) status: u32,
    opcode: u32,
    vendor_err: u32,
    pub(super) byte_len: u32,
    /// In network byte order.
    pub(super) imm_data: u32,
    qp_num: u32,
    pub(super) src_qp: u32,
    pub(super) wc_flags: u32,
    pkey_index: u16,
    slid: u16,
    sl: u8,
    dlid_path_bits: u8,
}

pub(super) const IBV_WC_WITH_IMM: u32 = 1 << 1;

pub(super) const IBV_WC_LOC_LEN_ERR: u32 = 1;
pub(super) const IBV_WC_LOC_QP_OP_ERR: u32 = 2;
pub(super) const IBV_WC_LOC_PROT_ERR: u32 = 4;
pub(super) const IBV_WC_WR_FLUSH_ERR: u32 = 5;
pub(super) const IBV_WC_REM_INV_REQ_ERR: u32 = 9;
pub(super) const IBV_WC_REM_ACCESS_ERR: u32 = 10;
pub(super) const IBV_WC_REM_OP_ERR: u32 = 11;
pub(super) const IBV_WC_RETRY_EXC_ERR: u32 = 12;
pub(super) const IBV_WC_RNR_RETRY_EXC_ERR: u32 = 13;

/// Declares the functions that the library exports: a table of pointers, and a wrapper for each.
macro_rules! exported {
    ($($symbol:literal $name:ident($($argument:ident: $of:ty),*) $(-> $out:ty)?;)*) => {
        /// The functions of the loaded library.
        struct VerbsFunctions {
            $($name: unsafe extern "C" fn($($of),*) $(-> $out)?,)*
            /// The library that the pointers belong to. It is never closed.
            _library: Library,
        }

        impl VerbsFunctions {
            fn load(library: Library) -> Result<Self, libloading::Error> {
                Ok(Self {
                    $(
                        // SAFETY: the function has this signature in the C header.
                        $name: *unsafe { library.get(concat!($symbol, "\0").as_bytes())? },
                    )*
                    _library: library,
                })
            }
        }

        $(
            /// # Safety
            /// As the manual page of the C function says.
            pub(super) unsafe fn $name($($argument: $of),*) $(-> $out)? {
                // SAFETY: the caller meets the requirements of the C function.
                unsafe { (functions().$name)($($argument),*) }
            }
        )*
    };
}

exported! {
    "ibv_get_device_list" ibv_get_device_list(count: *mut c_int) -> *mut *mut ibv_device;
    "ibv_free_device_list" ibv_free_device_list(list: *mut *mut ibv_device);
    "ibv_get_device_name" ibv_get_device_name(device: *mut ibv_device) -> *const c_char;
    "ibv_open_device" ibv_open_device(device: *mut ibv_device) -> *mut ibv_context;
    "ibv_close_device" ibv_close_device(context: *mut ibv_context) -> c_int;
    "ibv_get_async_event" ibv_get_async_event(context: *mut ibv_context, event: *mut ibv_async_event) -> c_int;
    "ibv_ack_async_event" ibv_ack_async_event(event: *mut ibv_async_event);
    "ibv_query_device" ibv_query_device(context: *mut ibv_context, attributes: *mut ibv_device_attr) -> c_int;
    "ibv_query_port" ibv_query_port(context: *mut ibv_context, port: u8, attributes: *mut ibv_port_attr) -> c_int;
    "_ibv_query_gid_ex" ibv_query_gid_ex(context: *mut ibv_context, port: u32, index: u32, entry: *mut ibv_gid_entry, flags: u32, size: usize) -> c_int;
    "ibv_alloc_pd" ibv_alloc_pd(context: *mut ibv_context) -> *mut ibv_pd;
    "ibv_dealloc_pd" ibv_dealloc_pd(domain: *mut ibv_pd) -> c_int;
    "ibv_reg_mr" ibv_reg_mr(domain: *mut ibv_pd, start: *mut c_void, length: usize, access: c_int) -> *mut ibv_mr;
    "ibv_dereg_mr" ibv_dereg_mr(region: *mut ibv_mr) -> c_int;
    "ibv_create_comp_channel" ibv_create_comp_channel(context: *mut ibv_context) -> *mut ibv_comp_channel;
    "ibv_destroy_comp_channel" ibv_destroy_comp_channel(channel: *mut ibv_comp_channel) -> c_int;
    "ibv_create_cq" ibv_create_cq(context: *mut ibv_context, entries: c_int, own: *mut c_void, channel: *mut ibv_comp_channel, vector: c_int) -> *mut ibv_cq;
    "ibv_destroy_cq" ibv_destroy_cq(queue: *mut ibv_cq) -> c_int;
    "ibv_get_cq_event" ibv_get_cq_event(channel: *mut ibv_comp_channel, queue: *mut *mut ibv_cq, own: *mut *mut c_void) -> c_int;
    "ibv_ack_cq_events" ibv_ack_cq_events(queue: *mut ibv_cq, events: u32);
    "ibv_create_qp" ibv_create_qp(domain: *mut ibv_pd, attributes: *mut ibv_qp_init_attr) -> *mut ibv_qp;
    "ibv_modify_qp" ibv_modify_qp(pair: *mut ibv_qp, attributes: *mut ibv_qp_attr, mask: c_int) -> c_int;
    "ibv_destroy_qp" ibv_destroy_qp(pair: *mut ibv_qp) -> c_int;
    "ibv_create_ah" ibv_create_ah(domain: *mut ibv_pd, attributes: *mut ibv_ah_attr) -> *mut ibv_ah;
    "ibv_destroy_ah" ibv_destroy_ah(handle: *mut ibv_ah) -> c_int;
}

/// The reason why the library cannot be used, with the system's message.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub(super) enum LibraryError {
    #[error(
        "libibverbs is not installed ({0}); install the package ibverbs-providers (Debian, Ubuntu) or libibverbs (Fedora, RHEL, SUSE)"
    )]
    Missing(String),
    #[error("libibverbs is too old ({0}); install the version from rdma-core 32 or later")]
    TooOld(String),
}

static OPENED: OnceLock<Result<VerbsFunctions, LibraryError>> = OnceLock::new();

/// Opens the library, if that was not done before. Everything else here needs it.
pub(super) fn open() -> Result<(), LibraryError> {
    OPENED.get_or_init(|| load("libibverbs.so.1")).as_ref().map(|_| ()).map_err(Clone::clone)
}

fn load(name: &str) -> Result<VerbsFunctions, LibraryError> {
    let message = |error: libloading::Error| {
        std::error::Error::source(&error).map_or_else(|| error.to_string(), ToString::to_string)
    };
    // SAFETY: libibverbs has no constructors that ask anything of the program.
    let library = unsafe { Library::new(name) }.map_err(|error| LibraryError::Missing(message(error)))?;
    VerbsFunctions::load(library).map_err(|error| LibraryError::TooOld(message(error)))
}

fn functions() -> &'static VerbsFunctions {
    match OPENED.get() {
        Some(Ok(functions)) => functions,
        _ => unreachable!("libibverbs must be loaded before a device can be queried"),
    }
}

/// # Safety
/// The queue is open; the array has as many entries.
pub(super) unsafe fn ibv_poll_cq(queue: *mut ibv_cq, entries: c_int, array: *mut ibv_wc) -> c_int {
    // SAFETY: an open queue names its device, which is open, too.
    unsafe { ((*(*queue).context).ops.poll_cq)(queue, entries, array) }
}

/// # Safety
/// The queue is open.
pub(super) unsafe fn ibv_req_notify_cq(queue: *mut ibv_cq, solicited_only: c_int) -> c_int {
    // SAFETY: an open queue names its device, which is open, too.
    unsafe { ((*(*queue).context).ops.req_notify_cq)(queue, solicited_only) }
}

/// # Safety
/// The queue pair is open, and the work requests name registered memory.
pub(super) unsafe fn ibv_post_send(
    pair: *mut ibv_qp,
    requests: *mut ibv_send_wr,
    bad: *mut *mut ibv_send_wr,
) -> c_int {
    // SAFETY: an open queue pair names its device, which is open, too.
    unsafe { ((*(*pair).context).ops.post_send)(pair, requests, bad) }
}

/// # Safety
/// The queue pair is open, and the work requests name registered memory.
pub(super) unsafe fn ibv_post_recv(
    pair: *mut ibv_qp,
    requests: *mut ibv_recv_wr,
    bad: *mut *mut ibv_recv_wr,
) -> c_int {
    // SAFETY: an open queue pair names its device, which is open, too.
    unsafe { ((*(*pair).context).ops.post_recv)(pair, requests, bad) }
}

#[cfg(all(test, feature = "verbs"))]
mod infiniband;
#[cfg(all(test, feature = "verbs"))]
mod tests;
