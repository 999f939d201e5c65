//! Finds the files of TLS among the options of an agent.
//!
//! The recorder ends TLS on both sides. So it shows the agent's certificate to the device, and the agent must trust
//! the recorder in place of the device.

use std::path::Path;

use fencelab_base::input::InputKind;
use fencelab_common::output;
use fencelab_transcript::call::CallTemplate;

use crate::protocol::web::{CERTIFICATE_VARIABLE, KEY_VARIABLE, read_certificate};

/// The placeholder for the file with the lab's authority.
pub(super) const AUTHORITY: &str = "{authority}";

/// Returns the variables that name the agent's certificate and its key for `record`, if the call has such files.
pub(super) fn variables(call: &CallTemplate) -> Vec<(String, String)> {
    let named = find_login(call).map(|(chain, key)| [(CERTIFICATE_VARIABLE, chain), (KEY_VARIABLE, key)]);
    named.into_iter().flatten().map(|(name, file)| (name.to_owned(), file)).collect()
}

/// Puts the lab's authority in place of each file of certificates that is not the agent's own. Its own files get
/// absolute paths, because tests run in another folder.
///
/// Returns the replaced files. The recorder checks the device with them, as the agent would.
pub(super) fn mark_files(call: &mut CallTemplate) -> Vec<String> {
    let files = [files_with(call, "PRIVATE KEY"), files_with(call, "CERTIFICATE")].concat();
    for option in call.options.iter_mut().filter(|option| files.contains(&option.value)) {
        if let Ok(path) = std::path::absolute(&option.value) {
            option.value = path.display().to_string();
        }
    }

    let own = find_login(call).map(|(chain, _)| chain);
    // With a key that cannot be read, any certificate may be the agent's.
    if own.is_none() && !files_with(call, "PRIVATE KEY").is_empty() {
        return Vec::new();
    }

    let mut authorities = files_with(call, "CERTIFICATE");
    authorities.retain(|file| Some(file) != own.as_ref());
    for option in call.options.iter_mut().filter(|option| authorities.contains(&option.value)) {
        AUTHORITY.clone_into(&mut option.value);
    }
    authorities
}

/// Returns the files of a certificate and of its key.
fn find_login(call: &CallTemplate) -> Option<(String, String)> {
    let mut chains = files_with(call, "CERTIFICATE");
    // A certificate of version 1 seems to fit any key, so the file of the key itself is tried first.
    files_with(call, "PRIVATE KEY").into_iter().find_map(|key| {
        chains.sort_by_key(|chain| *chain != key);
        let chain = chains.iter().find(|chain| read_certificate(chain, &key).is_ok())?;
        Some((chain.clone(), key))
    })
}

/// Returns the values of options that name a file with such a section of PEM.
fn files_with(call: &CallTemplate, label: &str) -> Vec<String> {
    let has_section = |file: &&String| {
        Path::new(file).is_file()
            && output::read(Path::new(file), InputKind::Settings)
                .is_ok_and(|bytes| String::from_utf8_lossy(&bytes).contains(&format!("{label}-----")))
    };
    call.options.iter().map(|option| &option.value).filter(has_section).cloned().collect()
}
