//! Folders that `fencelab new` writes once for all tests that only use its result.

use fencelab_peers::once_per_run;

use super::{AGREED, Site};

const FOLDER: &str = "my/web";
pub(super) const REPLAY: &str = "the agent works on a replay of the recordings";

/// The name and the text of each file in the folder.
type FolderFiles = Vec<(String, String)>;

/// A kind of site, for which `new` writes a folder.
pub(super) struct RecordedSite {
    name: &'static str,
    prepare: fn() -> Site,
    /// What `new` must print there.
    words: &'static str,
}

const READY: &str = "my/web is ready";

pub(super) const PLAIN: RecordedSite = RecordedSite { name: "plain", prepare: Site::new, words: READY };
pub(super) const WITH_LIBRARY: RecordedSite =
    RecordedSite { name: "with-library", prepare: with_library, words: READY };
pub(super) const WITHOUT_LIST: RecordedSite =
    RecordedSite { name: "without-list", prepare: || Site::without_list(&[]), words: READY };
pub(super) const WITH_RANDOM_WORDS: RecordedSite =
    RecordedSite { name: "with-random-words", prepare: Site::with_random_words, words: REPLAY };

impl RecordedSite {
    /// Returns a new site with its own copy of the folder. Its strip has another port than the recorded one.
    pub(super) fn copy(&self) -> Site {
        let files =
            once_per_run(&format!("new-{}", self.name), || serde_json::to_string(&self.record()).unwrap());
        let site = (self.prepare)();
        for (name, text) in serde_json::from_str::<FolderFiles>(&files).unwrap() {
            site.fixture.write(&name, text);
        }
        site
    }

    fn record(&self) -> FolderFiles {
        let site = (self.prepare)();
        site.run(AGREED).assert_success().assert_prints(self.words);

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
