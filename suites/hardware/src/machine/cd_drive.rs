//! Adds a CD drive to the description of a libvirt domain. The hypervisor reads the image from its server.

use fencelab_devices::ImageLocation;
use quick_xml::escape::escape;
use quick_xml::events::{BytesStart, Event};
use quick_xml::{Reader, Writer};

/// The protocols of a network disk that need only a URL.
const PROTOCOLS: [&str; 4] = ["http", "https", "ftp", "ftps"];

/// Returns whether a domain can read an image. A login would have to be stored as a secret of libvirt.
pub(super) fn can_read(image: &ImageLocation) -> bool {
    let takes_query = image.scheme.starts_with("http");
    PROTOCOLS.contains(&image.scheme.as_str()) && !image.has_login && (takes_query || image.query.is_empty())
}

/// Returns a description with one more drive, which holds the image.
///
/// With `boots`, the domain starts from that drive and then from its first disk, whatever other CD drives it has.
pub(super) fn add(description: &str, image: &ImageLocation, boots: bool) -> Result<Vec<u8>, String> {
    let unreadable = |error: &dyn std::fmt::Display| format!("the XML of its domain cannot be read: {error}");
    let drive = drive(description, image, boots)?;
    let mut reader = Reader::from_str(description);
    let mut writer = Writer::new(Vec::new());
    let mut path: Vec<String> = Vec::new();
    let (mut is_added, mut needs_second) = (false, boots);
    loop {
        let event = reader.read_event().map_err(|error| unreadable(&error))?;
        let section = path.get(1).map(String::as_str);
        let is_in_devices = path.len() == 2 && section == Some("devices");
        let mut follows = "";
        match &event {
            Event::Eof if is_added => return Ok(writer.into_inner()),
            Event::Eof => return Err(unreadable(&"it has no <devices>")),
            Event::Empty(tag)
                if boots && tag.name().0 == "boot" && matches!(section, Some("os" | "devices")) =>
            {
                continue;
            }
            Event::Start(tag) => {
                if needs_second && is_in_devices && is_hard_disk(tag) {
                    (follows, needs_second) = ("<boot order='2'/>", false);
                }
                path.push(tag.name().0.to_owned());
            }
            Event::End(_) => {
                if is_in_devices {
                    writer.get_mut().extend(drive.bytes());
                    is_added = true;
                }
                path.pop();
            }
            _ => {}
        }
        writer.write_event(event).map_err(|error| unreadable(&error))?;
        writer.get_mut().extend(follows.bytes());
    }
}

fn is_hard_disk(tag: &BytesStart<'_>) -> bool {
    let device = tag.try_get_attribute("device").ok().flatten();
    tag.name().0 == "disk" && device.is_none_or(|device| device.value == "disk")
}

/// Returns the element of the drive. libvirt writes the attributes of `description` with single quotes.
fn drive(description: &str, image: &ImageLocation, boots: bool) -> Result<String, String> {
    let letter = ('a'..='z').find(|letter| !description.contains(&format!("dev='sd{letter}'")));
    let letter = letter.ok_or("its domain has no free name for a CD drive")?;
    let is_pc = ["arch='x86_64'", "arch='i686'"].iter().any(|arch| description.contains(arch));
    let bus = if is_pc { "sata" } else { "scsi" };

    let [protocol, host, path] = [&image.scheme, &image.host, &image.path].map(|text| escape(text.as_str()));
    let query = if image.query.is_empty() {
        String::new()
    } else {
        format!(" query='{}'", escape(image.query.as_str()))
    };
    let port = image.port.map(|port| format!(" port='{port}'")).unwrap_or_default();
    let order = if boots { "<boot order='1'/>" } else { "" };
    Ok(format!(
        "<disk type='network' device='cdrom'><driver type='raw'/>\
         <source protocol='{protocol}' name='{path}'{query}><host name='{host}'{port}/></source>\
         <target dev='sd{letter}' bus='{bus}'/><readonly/>{order}</disk>"
    ))
}

#[cfg(test)]
mod tests {
    use fencelab_devices::MediaImage;

    use super::*;

    fn location(url: &str) -> ImageLocation {
        MediaImage { url: url.to_owned(), ..MediaImage::default() }.location().unwrap()
    }

    #[test]
    fn the_drive_boots_before_the_disk_and_its_url_stays_text() {
        let domain = "<domain><os><type arch='x86_64'>hvm</type><boot dev='hd'/></os>\
                      <devices><disk device='disk'><target dev='sda'/></disk></devices></domain>";

        let changed = add(domain, &location("http://h:81/a'%3Cb?c&d"), true).unwrap();

        assert_eq!(
            String::from_utf8(changed).unwrap(),
            "<domain><os><type arch='x86_64'>hvm</type></os>\
             <devices><disk device='disk'><boot order='2'/><target dev='sda'/></disk>\
             <disk type='network' device='cdrom'><driver type='raw'/>\
             <source protocol='http' name='/a&apos;&lt;b' query='c&amp;d'><host name='h' port='81'/></source>\
             <target dev='sdb' bus='sata'/><readonly/><boot order='1'/></disk></devices></domain>"
        );
    }

    #[test]
    fn a_domain_cannot_log_in_or_mount_a_share() {
        let urls = ["https://h/a", "https://me:secret@h/a", "nfs://h/a"];
        assert_eq!(urls.map(|url| can_read(&location(url))), [true, false, false]);
    }
}
