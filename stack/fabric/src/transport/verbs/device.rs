//! Opens an RDMA device, chooses its port, and creates a protection domain.

use std::ffi::CStr;
use std::net::IpAddr;
use std::os::fd::BorrowedFd;
use std::path::Path;
use std::ptr::NonNull;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::address::Gid;
use super::{RdmaPriority, ffi, nonblocking};
use crate::attachment::RdmaAttachment;
use crate::interface;
use crate::transport::{EndpointOptions, Error};

/// Returns the error that says why there is no device, and what to do.
fn no_device_error() -> Error {
    let known = crate::device::RdmaDevice::all(Path::new("/"));
    Error::NoDevice(match known.first() {
        Some(device) => format!(
            "libibverbs has no provider for {}; install the package ibverbs-providers (Debian, Ubuntu) or libibverbs (Fedora, RHEL, SUSE)",
            device.name
        ),
        None => "this machine has no RDMA adapter, or its driver is not loaded. soft-RoCE shows whether a program works, \
                 but not how fast it would be: `rdma link add rxe0 type rxe netdev eth0`"
            .to_owned(),
    })
}

/// The port of the device that a transport uses.
#[derive(Clone, Copy, Debug)]
pub(super) struct SelectedPort {
    pub(super) number: u8,
    pub(super) gid: Gid,
    pub(super) gid_index: u8,
    pub(super) lid: u16,
    pub(super) mtu: u32,
    /// Whether its packets need a global route header. That is so on Ethernet, and for the virtual functions of
    /// an InfiniBand adapter, which may share a LID.
    pub(super) is_global: bool,
    /// The index of its partition key.
    pub(super) partition: u16,
    /// Whether the interface with the node's address is on it.
    pub(super) carries_ip: bool,
    pub(super) priority: RdmaPriority,
}

/// An open RDMA device.
pub(super) struct DeviceContext {
    context: NonNull<ffi::ibv_context>,
    pub(super) name: String,
}

// SAFETY: libibverbs locks what it shares: every call may be made from any thread.
unsafe impl Send for DeviceContext {}
// SAFETY: as above; nothing here is changed after it was opened.
unsafe impl Sync for DeviceContext {}

impl Drop for DeviceContext {
    fn drop(&mut self) {
        // SAFETY: it was opened, and whatever was made of it holds an `Arc` of it: nothing is left.
        unsafe { ffi::ibv_close_device(self.context.as_ptr()) };
    }
}

/// The list of RDMA devices from libibverbs, which is freed when this is dropped.
struct DeviceList {
    devices: NonNull<*mut ffi::ibv_device>,
    count: usize,
}

impl DeviceList {
    fn read() -> Option<Self> {
        let mut count = 0;
        // SAFETY: the count is ours to be written.
        let devices = NonNull::new(unsafe { ffi::ibv_get_device_list(&raw mut count) })?;
        Some(Self { devices, count: usize::try_from(count).unwrap_or(0) })
    }

    /// Opens a device, or says why that fails.
    fn open(&self, index: usize) -> Result<DeviceContext, String> {
        debug_assert!(index < self.count);
        // SAFETY: the list has `count` devices.
        let device = unsafe { *self.devices.as_ptr().add(index) };
        // SAFETY: the device is of a list that is not freed yet; its name is a string that lives as long.
        let name = unsafe { CStr::from_ptr(ffi::ibv_get_device_name(device)) }.to_string_lossy().into_owned();
        // SAFETY: as above. An open device outlives the list (ibv_get_device_list(3)).
        let context = NonNull::new(unsafe { ffi::ibv_open_device(device) });
        let context =
            context.ok_or_else(|| format!("{name} cannot be opened: {}", std::io::Error::last_os_error()))?;
        Ok(DeviceContext { context, name })
    }

    /// Loads the library, and reads its devices.
    fn load() -> Result<Self, Error> {
        ffi::open().map_err(|why| Error::NoDevice(why.to_string()))?;
        Self::read().filter(|list| list.count > 0).ok_or_else(no_device_error)
    }
}

impl Drop for DeviceList {
    fn drop(&mut self) {
        // SAFETY: the library has returned it, and it is freed once.
        unsafe { ffi::ibv_free_device_list(self.devices.as_ptr()) };
    }
}

/// A port as libibverbs shows it.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct VerbsPort {
    pub(crate) device: String,
    pub(crate) number: u8,
    /// Its MTU in bytes, which sysfs does not show.
    pub(crate) mtu: u32,
}

/// Returns the ports of all devices that can be opened, or says what is missing.
pub(crate) fn list_ports() -> Result<Vec<VerbsPort>, String> {
    let list = DeviceList::load().map_err(|error| error.to_string())?;
    let mut ports = Vec::new();
    for context in (0..list.count).filter_map(|index| list.open(index).ok()) {
        for number in 1..=context.attributes().map_or(1, |attributes| attributes.phys_port_cnt) {
            if let Some(attributes) = context.port_attributes(number) {
                let mtu = mtu_bytes(attributes.active_mtu);
                ports.push(VerbsPort { device: context.name.clone(), number, mtu });
            }
        }
    }
    if ports.is_empty() {
        return Err(String::from(
            "no RDMA device can be opened; give this user access to /dev/infiniband/uverbs*",
        ));
    }
    Ok(ports)
}

/// Converts an `ibv_mtu` to bytes, where 1 is 256 bytes and 5 is 4096.
fn mtu_bytes(code: u32) -> u32 {
    128 << code.clamp(1, 5)
}

/// Opens the named device, or else the one below the interface that has the node's address. If there is none,
/// it is the first with an active InfiniBand port.
pub(super) fn open(options: &EndpointOptions) -> Result<(Arc<DeviceContext>, SelectedPort), Error> {
    let attachment = interface::name_with_address(options.ip)
        .and_then(|name| RdmaAttachment::of_interface(Path::new("/"), &name));
    open_attached(options, attachment.as_ref())
}

/// Like [`open`], given the port below the node's interface.
pub(super) fn open_attached(
    options: &EndpointOptions,
    attachment: Option<&RdmaAttachment>,
) -> Result<(Arc<DeviceContext>, SelectedPort), Error> {
    let list = DeviceList::load()?;
    let wanted = options.device.as_ref().or(attachment.map(|attachment| &attachment.device));
    let mut rejections = Vec::new();
    for index in 0..list.count {
        let context = match list.open(index) {
            Ok(context) => context,
            Err(why) => {
                rejections.push(why);
                continue;
            }
        };
        if wanted.is_none_or(|name| *name == context.name) {
            // The attachment applies only to its own device and port. One port of an adapter may be Ethernet with
            // the node's address, while the options name the other, which is InfiniBand without IPoIB.
            let attachment = attachment.filter(|attachment| {
                attachment.device == context.name && options.port.is_none_or(|port| port == attachment.port)
            });
            match context.port(options, attachment) {
                Ok(port) => {
                    nonblocking(context.events())?;
                    return Ok((Arc::new(context), port));
                }
                Err(why) => rejections.push(format!("{}: {why}", context.name)),
            }
        } else {
            rejections.push(format!("{}: not asked for", context.name));
        }
    }
    let wanted = wanted.map_or_else(String::new, |name| format!("`{name}` "));
    Err(Error::NoDevice(format!("{wanted}does not reach {}: {}", options.ip, rejections.join("; "))))
}

impl DeviceContext {
    pub(super) fn as_ptr(&self) -> *mut ffi::ibv_context {
        self.context.as_ptr()
    }

    /// Returns the descriptor for the device's asynchronous events. It is closed with the device.
    pub(super) fn events(&self) -> BorrowedFd<'_> {
        // SAFETY: the descriptor is open as long as the device is.
        unsafe { BorrowedFd::borrow_raw((*self.as_ptr()).async_fd) }
    }

    /// Takes an asynchronous event if there is one, and returns its `ibv_event_type`.
    pub(super) fn take_event(&self) -> Option<u32> {
        let mut event = std::mem::MaybeUninit::<ffi::ibv_async_event>::uninit();
        // SAFETY: the descriptor does not block; the event is ours to be written.
        if unsafe { ffi::ibv_get_async_event(self.as_ptr(), event.as_mut_ptr()) } != 0 {
            return None;
        }
        // SAFETY: it was written.
        let kind = unsafe { (*event.as_ptr()).event_type };
        // SAFETY: the library has returned it, and it is acknowledged once.
        unsafe { ffi::ibv_ack_async_event(event.as_mut_ptr()) };
        Some(kind)
    }

    /// Returns the wanted port. Without one, it is the first that has the address or, on InfiniBand, the
    /// first that is up.
    fn port(
        &self,
        options: &EndpointOptions,
        attachment: Option<&RdmaAttachment>,
    ) -> Result<SelectedPort, String> {
        let ip = options.ip;
        let wanted = options.port.or(attachment.map(|attachment| attachment.port));
        // The interface's partition is used, because any other would be another network. Without an interface, it
        // is the first of the port's table.
        let partition = attachment
            .map_or(Some(0), |attachment| attachment.partition)
            .ok_or("the subnet manager has not made its port a member of the interface's partition")?;
        let ports = self.attributes().map_or(1, |attributes| attributes.phys_port_cnt);
        // If no port fits, this is the error.
        let mut why = "no port is up".to_owned();
        for number in (1..=ports).filter(|number| wanted.is_none_or(|port| port == u32::from(*number))) {
            let Some(attributes) = self.port_attributes(number) else { continue };
            if attributes.state == ffi::IBV_PORT_INIT {
                why = format!("port {number} waits for a subnet manager");
            }
            if attributes.state != ffi::IBV_PORT_ACTIVE {
                continue;
            }
            let is_ethernet = attributes.link_layer == ffi::IBV_LINK_LAYER_ETHERNET;
            let found = if is_ethernet {
                self.find_gid(number, attributes.gid_tbl_len, ip)
            } else {
                self.entry(number, 0).map(|entry| (0, Gid(entry.gid.raw)))
            };
            let Some((gid_index, gid)) = found else {
                why = format!("port {number} has no RoCE version 2 GID for {ip}");
                continue;
            };
            let mtu = mtu_bytes(attributes.active_mtu);
            let is_global = is_ethernet || attributes.flags & ffi::IBV_QPF_GRH_REQUIRED != 0;
            return Ok(SelectedPort {
                number,
                gid,
                gid_index,
                lid: attributes.lid,
                mtu,
                is_global,
                partition,
                carries_ip: is_ethernet || attachment.is_some(),
                priority: options.priority,
            });
        }
        Err(why)
    }

    pub(super) fn attributes(&self) -> Option<ffi::ibv_device_attr> {
        let mut attributes = std::mem::MaybeUninit::zeroed();
        // SAFETY: the device is open, the structure is ours to write, and all zeros are valid for integers.
        unsafe {
            (ffi::ibv_query_device(self.as_ptr(), attributes.as_mut_ptr()) == 0)
                .then(|| attributes.assume_init())
        }
    }

    fn port_attributes(&self, number: u8) -> Option<ffi::ibv_port_attr> {
        let mut attributes = std::mem::MaybeUninit::zeroed();
        // SAFETY: the device is open, the structure is ours to write, and all zeros are valid for integers.
        unsafe {
            (ffi::ibv_query_port(self.as_ptr(), number, attributes.as_mut_ptr()) == 0)
                .then(|| attributes.assume_init())
        }
    }

    /// Returns the index and the value of the port's GID that stands for an address with RoCE version 2.
    fn find_gid(&self, port: u8, count: i32, ip: IpAddr) -> Option<(u8, Gid)> {
        let count = u8::try_from(count).unwrap_or(u8::MAX);
        (0..count).find_map(|index| {
            let entry = self.entry(port, index)?;
            let gid = Gid(entry.gid.raw);
            (gid.matches_ip(ip) && entry.gid_type == ffi::IBV_GID_TYPE_ROCE_V2).then_some((index, gid))
        })
    }

    /// Returns an entry of the port's GID table.
    fn entry(&self, port: u8, index: u8) -> Option<ffi::ibv_gid_entry> {
        let mut entry = std::mem::MaybeUninit::<ffi::ibv_gid_entry>::zeroed();
        // SAFETY: the device is open, the structure is ours to write, and all zeros are valid for integers.
        unsafe {
            let status = ffi::ibv_query_gid_ex(
                self.as_ptr(),
                u32::from(port),
                u32::from(index),
                entry.as_mut_ptr(),
                0,
                size_of::<ffi::ibv_gid_entry>(),
            );
            (status == 0).then(|| entry.assume_init())
        }
    }
}

/// A protection domain, whose objects may be used together.
pub(super) struct ProtectionDomain {
    domain: NonNull<ffi::ibv_pd>,
    pub(super) context: Arc<DeviceContext>,
}

// SAFETY: libibverbs locks what it shares: every call may be made from any thread.
unsafe impl Send for ProtectionDomain {}
// SAFETY: as above; nothing here is changed after it was made.
unsafe impl Sync for ProtectionDomain {}

impl ProtectionDomain {
    pub(super) fn new(context: &Arc<DeviceContext>) -> Result<Arc<Self>, Error> {
        // SAFETY: the device is open, and held by what is made here.
        let domain = NonNull::new(unsafe { ffi::ibv_alloc_pd(context.as_ptr()) })
            .ok_or_else(|| super::failed("a protection domain"))?;
        Ok(Arc::new(Self { domain, context: Arc::clone(context) }))
    }

    pub(super) fn as_ptr(&self) -> *mut ffi::ibv_pd {
        self.domain.as_ptr()
    }
}

impl Drop for ProtectionDomain {
    fn drop(&mut self) {
        // SAFETY: it was made, and what was made in it holds an `Arc` of it: nothing is left.
        unsafe { ffi::ibv_dealloc_pd(self.domain.as_ptr()) };
    }
}
