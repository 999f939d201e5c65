//! Finds the file of the key with which a client logs in, so that the recorder can use the same key at the device.

use std::fs;
use std::path::Path;

use super::signature;
use crate::link::console::SshIdentity;

/// A larger file holds no key.
const KEY_BYTES_MAX: u64 = 1 << 16;

/// Returns the private key for a public one. `list` has the path of a possible file on each line, and may have grown
/// since the last login. A key with a passphrase is not found.
pub(super) fn find(list: &Path, public: &[u8]) -> Option<SshIdentity> {
    let list = fs::read_to_string(list).ok()?;
    let is_small_file =
        |path: &&Path| path.metadata().is_ok_and(|it| it.is_file() && it.len() <= KEY_BYTES_MAX);
    let files = list.lines().map(Path::new).filter(is_small_file);
    let mut keys = files.filter_map(|path| fencelab_link::live::private_key(path, None).ok());
    keys.find(|key| signature::public(key).is_ok_and(|own| own == public)).map(SshIdentity::new)
}
