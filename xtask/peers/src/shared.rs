//! Makes a costly input once for all the tests of a run that only read it.

use std::fs::{self, File};
use std::io::{Seek, Write};
use std::sync::LazyLock;
use std::time::SystemTime;

use crate::programs_folder;

/// Returns the text that `make` has returned for the first test of this run that asked for `name`.
///
/// nextest starts a process for each test, so a static variable would share nothing. The text is kept in a file instead,
/// and no other run uses it.
///
/// # Panics
/// If `make` panics, or if the folder of the build cannot be written.
pub fn once_per_run(name: &str, make: impl FnOnce() -> String) -> String {
    let folder = programs_folder().join("shared-by-tests");
    fs::create_dir_all(&folder).expect("the folder of the build can be written");
    let mut options = File::options();
    let file = options.read(true).write(true).create(true).truncate(false).open(folder.join(name));
    let mut file = file.expect("the shared file can be opened");
    file.lock().expect("the shared file can be locked");

    // The name of the run comes last, so that it is missing if a test was killed while it wrote.
    let ending = format!("\n{}", run_name());
    if let Some(text) = std::io::read_to_string(&file).unwrap_or_default().strip_suffix(&ending) {
        return text.to_owned();
    }

    let text = make();
    file.set_len(0)
        .and_then(|()| file.rewind())
        .and_then(|()| write!(file, "{text}{ending}"))
        .expect("the shared file can be written");
    text
}

/// Returns a name that all tests of this run have in common. Without nextest, they are threads of this process.
fn run_name() -> &'static str {
    static NAME: LazyLock<String> = LazyLock::new(|| {
        std::env::var("NEXTEST_RUN_ID").unwrap_or_else(|_| format!("{:?}", SystemTime::now()))
    });
    &NAME
}
