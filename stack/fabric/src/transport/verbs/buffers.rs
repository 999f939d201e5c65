//! Registered memory that the device may read and write, divided into slots of one size.

use std::alloc::Layout;
use std::ptr::NonNull;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::device::ProtectionDomain;
use super::ffi;
use super::queue_pair::RemoteBuffer;
use crate::transport::Error;

/// The size of a cache line, at which each slot begins.
const CACHE_LINE: usize = 64;
/// Registering pins whole pages.
const PAGE: usize = 4096;

/// The order in which a device may write the bytes of a message to memory.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum MemoryOrder {
    /// Any order. Some processors reach the rate of the wire only with it, so perftest uses it too.
    #[default]
    Relaxed,
    /// The order of the message. A node needs this if it takes the last byte for the arrival of all.
    Strict,
}

impl MemoryOrder {
    /// Where the flag is not supported, libibverbs or the driver ignores it.
    fn access(self) -> i32 {
        match self {
            Self::Relaxed => ffi::IBV_ACCESS_RELAXED_ORDERING,
            Self::Strict => 0,
        }
    }
}

/// A registered memory region that is divided into slots.
///
/// The device accesses it too. So no reference into it outlives a call here, and the caller must touch a slot
/// only while no work request names it.
pub(super) struct RegisteredMemory {
    base: NonNull<u8>,
    layout: Layout,
    region: NonNull<ffi::ibv_mr>,
    slot_bytes: usize,
    _domain: Arc<ProtectionDomain>,
}

// SAFETY: the memory is this value's alone, and libibverbs may be called from any thread.
unsafe impl Send for RegisteredMemory {}

impl RegisteredMemory {
    pub(super) fn new(domain: &Arc<ProtectionDomain>, slots: usize, bytes: usize) -> Result<Self, Error> {
        Self::register(domain, slots, bytes, ffi::IBV_ACCESS_LOCAL_WRITE | MemoryOrder::Relaxed.access())
    }

    /// Like [`new`](Self::new), for memory that a connected peer may write and read at any time.
    pub(super) fn shared(
        domain: &Arc<ProtectionDomain>,
        slots: usize,
        bytes: usize,
        order: MemoryOrder,
    ) -> Result<Self, Error> {
        let remote = ffi::IBV_ACCESS_REMOTE_WRITE | ffi::IBV_ACCESS_REMOTE_READ;
        Self::register(domain, slots, bytes, ffi::IBV_ACCESS_LOCAL_WRITE | remote | order.access())
    }

    fn register(
        domain: &Arc<ProtectionDomain>,
        slots: usize,
        bytes: usize,
        access: i32,
    ) -> Result<Self, Error> {
        let slot_bytes = bytes.max(1).next_multiple_of(CACHE_LINE);
        let layout = slot_bytes
            .checked_mul(slots.max(1))
            .and_then(|bytes| Layout::from_size_align(bytes, PAGE).ok())
            .ok_or_else(|| Error::Unfit(format!("{slots} buffers of {bytes} bytes are too many")))?;
        // SAFETY: the layout is not empty.
        let base = NonNull::new(unsafe { std::alloc::alloc_zeroed(layout) })
            .ok_or_else(|| Error::system("buffers")(std::io::Error::from(std::io::ErrorKind::OutOfMemory)))?;
        // SAFETY: the memory is allocated with this length, and freed only after the region is gone.
        let region = unsafe { ffi::ibv_reg_mr(domain.as_ptr(), base.as_ptr().cast(), layout.size(), access) };
        let Some(region) = NonNull::new(region) else {
            let failed = super::failed(format!(
                "registering {} bytes (if locked memory is short, see `ulimit -l`)",
                layout.size()
            ));
            // SAFETY: allocated above with this layout.
            unsafe { std::alloc::dealloc(base.as_ptr(), layout) };
            return Err(failed);
        };
        Ok(Self { base, layout, region, slot_bytes, _domain: Arc::clone(domain) })
    }

    /// Returns the scatter/gather element for the first bytes of a slot.
    pub(super) fn element(&self, slot: usize, bytes: usize) -> ffi::ibv_sge {
        let start = self.start(slot, bytes);
        // SAFETY: the region is registered; its key does not change.
        let lkey = unsafe { self.region.as_ref() }.lkey;
        ffi::ibv_sge { addr: start as u64, length: u32::try_from(bytes).unwrap_or(u32::MAX), lkey }
    }

    /// Returns the place of a slot, as the peer names it.
    pub(super) fn remote(&self, slot: usize) -> RemoteBuffer {
        // SAFETY: the region is registered; its key does not change.
        RemoteBuffer { address: self.start(slot, 0) as u64, key: unsafe { self.region.as_ref() }.rkey }
    }

    /// Reads a byte that the device may be writing.
    pub(super) fn read_byte(&self, slot: usize, offset: usize) -> u8 {
        let start = self.start(slot, offset + 1);
        // SAFETY: `start` has checked that the byte exists, no reference to it does, and each value is valid.
        unsafe { start.add(offset).read_volatile() }
    }

    /// Writes a byte that the device may be reading.
    pub(super) fn write_byte(&mut self, slot: usize, offset: usize, value: u8) {
        let start = self.start(slot, offset + 1);
        // SAFETY: `start` has checked that the byte exists, and no reference to it does.
        unsafe { start.add(offset).write_volatile(value) };
    }

    /// Writes a message to the start of a slot that no work request names.
    pub(super) fn write(&mut self, slot: usize, message: &[u8]) {
        let start = self.start(slot, message.len());
        // SAFETY: `start` has checked that these bytes exist, and they are ours because no work request names
        // them.
        unsafe { start.copy_from_nonoverlapping(message.as_ptr(), message.len()) };
    }

    /// Copies from a slot that the device has filled and that is not posted again yet. Returns the number of
    /// bytes that fit the buffer.
    pub(super) fn read(&self, slot: usize, skip: usize, bytes: usize, buffer: &mut [u8]) -> usize {
        let start = self.start(slot, skip + bytes);
        let bytes = bytes.min(buffer.len());
        // SAFETY: `start` has checked that these bytes exist, and the device is done with them.
        unsafe { start.add(skip).copy_to_nonoverlapping(buffer.as_mut_ptr(), bytes) };
        bytes
    }

    /// Returns the address of a slot, after checking its bounds.
    fn start(&self, slot: usize, bytes: usize) -> *mut u8 {
        let offset = slot * self.slot_bytes;
        assert!(
            bytes <= self.slot_bytes && offset + self.slot_bytes <= self.layout.size(),
            "buffer {slot} cannot hold {bytes} bytes"
        );
        // SAFETY: the offset is within the memory, as was just checked.
        unsafe { self.base.as_ptr().add(offset) }
    }
}

impl Drop for RegisteredMemory {
    fn drop(&mut self) {
        // SAFETY: it was registered once, and is deregistered once. Work requests that still name the region
        // fail from now on.
        if unsafe { ffi::ibv_dereg_mr(self.region.as_ptr()) } == 0 {
            // SAFETY: it was allocated with this layout, and the device cannot reach it any more. If it still
            // could, the memory is leaked instead.
            unsafe { std::alloc::dealloc(self.base.as_ptr(), self.layout) };
        }
    }
}
