//! Searches over all devices of the corpus, which need an optimized build.

mod console_guard;
#[allow(dead_code, reason = "the quick tests use the rest")]
#[path = "../devices/console_guard/folder.rs"]
mod folder;
#[allow(dead_code, reason = "the quick tests use the rest")]
#[path = "../devices/console_guard/guarded.rs"]
mod guarded;
#[allow(dead_code, reason = "the quick tests use the rest")]
#[path = "../devices/support"]
mod support {
    pub(crate) mod terminal;
}
