//! Changes the boot order in the description of a libvirt domain.

use fencelab_devices::BootDevice;
use quick_xml::events::Event;
use quick_xml::{Reader, Writer};

/// Returns libvirt's name for a device, or `None` if a domain cannot start from it.
pub(super) fn libvirt_name(device: BootDevice) -> Option<&'static str> {
    match device {
        BootDevice::Network => Some("network"),
        BootDevice::Disk => Some("hd"),
        BootDevice::Cd => Some("cdrom"),
        BootDevice::Floppy => Some("fd"),
        BootDevice::Setup | BootDevice::Diagnostics => None,
    }
}

/// Returns a description that starts from `first`, and from the disk if that fails, as firmware does.
pub(super) fn starting_from(description: &str, first: &str) -> Result<Vec<u8>, String> {
    let unreadable = |error: &dyn std::fmt::Display| format!("the XML of its domain cannot be read: {error}");
    let mut reader = Reader::from_str(description);
    let mut writer = Writer::new(Vec::new());
    let mut path: Vec<String> = Vec::new();
    let mut is_changed = false;
    loop {
        let event = reader.read_event().map_err(|error| unreadable(&error))?;
        let section = path.get(1).map(String::as_str);
        match &event {
            Event::Eof if is_changed => return Ok(writer.into_inner()),
            Event::Eof => return Err(unreadable(&"it has no <os>")),
            // libvirt refuses an order in <os> beside one in the devices.
            Event::Empty(tag) if tag.name().0 == "boot" && matches!(section, Some("os" | "devices")) => {
                continue;
            }
            Event::Start(tag) => path.push(tag.name().0.to_owned()),
            Event::End(_) => {
                if path.len() == 2 && section == Some("os") {
                    let fallback = if first == "hd" { "" } else { "<boot dev='hd'/>" };
                    writer.get_mut().extend(format!("<boot dev='{first}'/>{fallback}").bytes());
                    is_changed = true;
                }
                path.pop();
            }
            _ => {}
        }
        writer.write_event(event).map_err(|error| unreadable(&error))?;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_other_order_is_removed_and_the_rest_is_kept() {
        let domain = |os: &str, disk: &str| {
            format!(
                "<domain><name>a &amp; b</name><metadata><os><boot/></os></metadata><os><type>hvm</type>{os}</os>\
                 <devices><disk>{disk}</disk></devices></domain>"
            )
        };
        let changed = starting_from(&domain("<boot dev='cdrom'/>", "<boot order='1'/>"), "network").unwrap();
        assert_eq!(String::from_utf8(changed).unwrap(), domain("<boot dev='network'/><boot dev='hd'/>", ""));
        assert!(starting_from("", "hd").unwrap_err().contains("no <os>"));
    }
}
