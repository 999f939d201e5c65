//! Decides which links a crawl follows, and in which order.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::import::mockup::address::{self, ROOT};
use crate::import::mockup::remarks::Remarks;

/// The most segments of an address. A device can lead in circles by ever longer addresses.
const CRAWL_DEPTH_MAX: usize = 24;
/// The most bytes of an address, so that each of its segments can be the name of a folder.
const CRAWL_ADDRESS_MAX: usize = 1_024;
/// The longest name of a folder.
const SEGMENT_BYTES: usize = 255;
/// The segments, in lower case, of what is large or private, and does not matter to a client that switches.
const LEFT_OUT: [&str; 7] =
    ["entries", "sessions", "jsonschemas", "schemas", "schemastore", "registrystore", "$metadata"];

/// The links that are still to be followed. Those nearest to the root come first, and systems before the others, so that an
/// interrupted crawl has what is needed for switching.
#[derive(Default)]
pub(super) struct LinkQueue {
    /// The URI of each link.
    waiting: BTreeMap<LinkOrder, String>,
    seen: BTreeSet<String>,
}

/// The position of a link in the queue. The fields are compared in this order.
#[derive(Eq, Ord, PartialEq, PartialOrd)]
struct LinkOrder {
    depth: usize,
    is_outside_systems: bool,
    address: String,
}

impl LinkQueue {
    pub(super) fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Returns the next address, with the URI by which the device named it.
    pub(super) fn pop(&mut self) -> Option<(String, String)> {
        self.waiting.pop_first().map(|(order, uri)| (order.address, uri))
    }

    /// Adds the links of a resource. The client has turned those to the device itself into paths.
    pub(super) fn add_links(&mut self, resource: &Value, remarks: &mut Remarks) {
        let is_log = resource
            .get("@odata.type")
            .and_then(Value::as_str)
            .is_some_and(|kind| kind.starts_with("#LogService."));
        let entries = if is_log { resource.get("Entries").and_then(address::of_value) } else { None };
        address::visit_links(resource, &mut |uri| {
            let uri = uri.split('#').next().unwrap_or(uri);
            let Some(address) = own_address(uri) else {
                if !uri.is_empty() {
                    remarks.add(
                        "links that point outside the service, or that cannot be used as file names, are \
                         not followed",
                        uri,
                    );
                }
                return;
            };
            if address == ROOT || !self.seen.insert(address.clone()) {
                return;
            }
            let folded = address::folded(&address);
            if entries.as_ref() == Some(&address)
                || folded.split('/').any(|segment| LEFT_OUT.contains(&segment))
            {
                return remarks.add("log entries, sessions and schemas are left out", &address);
            }
            let order = LinkOrder {
                depth: address.matches('/').count(),
                is_outside_systems: !folded.starts_with("/redfish/v1/systems"),
                address,
            };
            self.waiting.insert(order, uri.to_owned());
        });
    }
}

/// Returns the address of a URI that is a path inside the service, and that can be the path of a folder inside the mockup.
pub(super) fn own_address(uri: &str) -> Option<String> {
    if !uri.starts_with('/') || uri.starts_with("//") {
        return None;
    }
    let address = address::of_uri(uri)?;
    let is_plain = |segment: &str| {
        !matches!(segment, "." | ".." | "index.json")
            && !segment.contains(|sign: char| sign == '\\' || sign.is_control())
    };
    let fits = address.len() <= CRAWL_ADDRESS_MAX
        && address.matches('/').count() <= CRAWL_DEPTH_MAX
        && address.split('/').all(|segment| segment.len() <= SEGMENT_BYTES);
    (fits && address::folded(&address).split('/').all(is_plain)).then_some(address)
}
