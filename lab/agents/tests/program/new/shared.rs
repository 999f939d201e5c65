//! Folders that `fencelab new` writes once for all tests that only use its result.

use std::sync::OnceLock;

use super::{AGREED, Site};

const FOLDER: &str = "my/web";

/// The name and the text of each file in the folder.
type FolderFiles = Vec<(String, String)>;

/// A kind of site, and the folder that `new` has written for it.
pub(super) struct RecordedSite {
    prepare: fn() -> Site,
    files: OnceLock<FolderFiles>,
}

pub(super) static PLAIN: RecordedSite = RecordedSite::new(Site::new);
pub(super) static WITH_LIBRARY: RecordedSite = RecordedSite::new(with_library);
pub(super) static WITHOUT_LIST: RecordedSite = RecordedSite::new(|| Site::without_list(&[]));

impl RecordedSite {
    const fn new(prepare: fn() -> Site) -> Self {
        Self { prepare, files: OnceLock::new() }
    }

    /// Returns a new site with its own copy of the folder. Its strip has another port than the recorded one.
    pub(super) fn copy(&self) -> Site {
        let files = self.files.get_or_init(|| self.record());
        let site = (self.prepare)();
        for (name, text) in files {
            site.fixture.write(name, text);
        }
        site
    }

    fn record(&self) -> FolderFiles {
        let site = (self.prepare)();
        site.run(AGREED).assert_success();

        let names = site.fixture.list(FOLDER).into_iter().map(|name| format!("{FOLDER}/{name}"));
        names.map(|name| (name.clone(), site.fixture.read(&name))).collect()
    }
}

/// Returns a site whose agent reads `library.sh`.
fn with_library() -> Site {
    let site = Site::new();
    site.fixture.write("library.sh", "# one\n");
    site.fixture.edit("fence_web", "\n# ask METHOD", "\nsource \"${0%/*}/library.sh\"\n# ask METHOD");
    site
}
