//! The image in the virtual CD drive of a real machine.

use std::fmt;

use percent_encoding::percent_decode_str;

use super::Plant;

/// The schemes that name a server. A client of a BMC must not make a machine read the files of its host.
const SCHEMES: [&str; 8] = ["http", "https", "ftp", "ftps", "tftp", "nfs", "smb", "cifs"];
/// The most bytes of a URL, a user name or a password.
const TEXT_MAX: usize = 4096;

/// An image as a client has named it. All of it is outside text, and the URL may contain a password.
#[derive(Clone, Default, Eq, PartialEq)]
pub struct MediaImage {
    /// Its URL.
    pub url: String,
    /// The user name for its server, or an empty text.
    pub user: String,
    /// The password for its server, or an empty text.
    pub password: String,
}

impl fmt::Debug for MediaImage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MediaImage").finish_non_exhaustive()
    }
}

/// The parts of the URL of an image, without its login.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct ImageLocation {
    /// The scheme, in small letters.
    pub scheme: String,
    /// The name or the address of the server, without brackets.
    pub host: String,
    /// The port, if the URL names one.
    pub port: Option<u16>,
    /// The decoded path.
    pub path: String,
    /// The query as it was written, or an empty text.
    pub query: String,
    /// Whether the client has given a login, in the URL or beside it.
    pub has_login: bool,
}

impl MediaImage {
    /// Returns where the image is, or `None` unless it is a well-formed URL of a file on a server.
    #[must_use]
    pub fn location(&self) -> Option<ImageLocation> {
        let (scheme, rest) = self.url.split_once("://")?;
        let scheme = scheme.to_ascii_lowercase();
        let (authority, target) = rest.split('#').next()?.split_once('/')?;
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let path = format!("/{}", percent_decode_str(path).decode_utf8().ok()?);

        let server = authority.rsplit('@').next()?;
        let (host, port) = match server.rsplit_once(':').filter(|(_, port)| !port.ends_with(']')) {
            Some((host, port)) => (host, Some(port.parse().ok()?)),
            None => (server, None),
        };
        let host = host.trim_matches(['[', ']']);
        let is_host =
            !host.is_empty() && host.chars().all(|c| c.is_ascii_alphanumeric() || ".-_:".contains(c));
        let is_plain = [&self.url, &self.user, &self.password, &path]
            .iter()
            .all(|text| text.len() <= TEXT_MAX && !text.contains(char::is_control));
        if !is_host || !is_plain || self.url.contains(' ') || !SCHEMES.contains(&scheme.as_str()) {
            return None;
        }

        let has_login = server != authority || !self.user.is_empty() || !self.password.is_empty();
        Some(ImageLocation { scheme, host: host.to_owned(), port, path, query: query.to_owned(), has_login })
    }

    /// Returns the password in a URL, as it is written there.
    pub(crate) fn password_in(url: &str) -> Option<&str> {
        let authority = url.split_once("//")?.1.split('/').next()?;
        Some(authority.rsplit_once('@')?.0.split_once(':')?.1)
    }
}

impl Plant {
    /// Returns the image with which the real machine at a plug has to start.
    #[must_use]
    pub fn image(&self, plug: usize) -> Option<&MediaImage> {
        self.plugs.get(plug)?.image.as_ref().map(|(_, image)| image)
    }

    /// Gives an image to the real machine at a plug, which has only one drive. Returns whether it can reach that machine.
    pub(crate) fn insert_image(&mut self, plug: usize, drive: &str, image: MediaImage) -> bool {
        let Some(plug) = self.plugs.get_mut(plug) else { return false };
        let is_free = plug.image.as_ref().is_none_or(|(used, _)| used == drive);
        let is_taken = is_free && plug.driver.as_ref().is_some_and(|driver| (driver.takes_image)(&image));
        if is_taken {
            plug.image = Some((drive.to_owned(), image));
        }
        is_taken
    }

    pub(crate) fn eject_image(&mut self, drive: &str) {
        for plug in &mut self.plugs {
            plug.image.take_if(|(used, _)| used == drive);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn location(url: &str) -> Option<ImageLocation> {
        MediaImage { url: url.to_owned(), ..MediaImage::default() }.location()
    }

    #[test]
    fn a_url_is_split_without_its_login() {
        let expected = ImageLocation {
            scheme: "https".to_owned(),
            host: "::1".to_owned(),
            port: Some(8443),
            path: "/a b.iso".to_owned(),
            query: "c=%20".to_owned(),
            has_login: true,
        };
        assert_eq!(location("HTTPS://me:p@ss@[::1]:8443/a%20b.iso?c=%20#d"), Some(expected));
        assert_eq!(location("http://[::1]/a").map(|it| it.port), Some(None));
    }

    #[test]
    fn only_a_file_on_a_server_has_a_location() {
        for url in [
            "/a.iso",
            "file://h/a.iso",
            "http:///a",
            "http://h",
            "http://h:x/a",
            "http://h/a b",
            "http://h/%00",
        ] {
            assert_eq!(location(url), None, "{url}");
        }
    }
}
