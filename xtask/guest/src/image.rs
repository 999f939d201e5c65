//! The image that guests boot from, which is built once and kept in `target/guest`.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Instant;

use crate::cache::{self, lock, remove, write};
use crate::error::GuestError;
use crate::kernel::PackagedKernel;
use crate::{base, modules, packages, user_mode_kernel};

/// The kernel and the initial file system of all guests.
#[derive(Clone, Debug)]
pub struct GuestImage {
    /// The uncompressed kernel.
    pub kernel: PathBuf,
    /// The archive with Debian's programs and modules.
    pub base: PathBuf,
    /// The list of the packages in the image, with their versions.
    pub packages: PathBuf,
}

impl GuestImage {
    /// Returns the image, and builds it first if it is missing or out of date. Concurrent callers wait for
    /// the build.
    ///
    /// # Errors
    /// If apt can't download the packages, or they lack required files.
    pub fn ready() -> Result<Self, GuestError> {
        Self::ready_in(&cache::folder())
    }

    /// Returns whether [`ready`](Self::ready) has nothing to download or make.
    #[must_use]
    pub fn is_ready() -> bool {
        is_made(&cache::folder())
    }

    /// Removes the image and the downloads, so that the next guest gets the newest packages. A User-Mode
    /// Linux kernel stays if it was built from the newest source.
    ///
    /// # Errors
    /// When files can't be removed.
    pub fn forget() -> Result<(), GuestError> {
        let cache = cache::folder();
        let Ok(entries) = fs::read_dir(&cache) else { return Ok(()) };
        for path in entries.filter_map(|entry| Some(entry.ok()?.path())) {
            if !user_mode_kernel::is_built(&path) {
                remove(&path)?;
            }
        }
        Ok(())
    }

    fn ready_in(cache: &Path) -> Result<Self, GuestError> {
        let _lock = lock(cache, "lock")?;
        let image = Self {
            kernel: cache.join("vmlinux"),
            base: cache.join("base.cpio"),
            packages: cache.join("packages.txt"),
        };
        if is_made(cache) {
            return Ok(image);
        }
        let stamp = cache.join(STAMP);
        let started = Instant::now();
        let root = cache.join("root");
        for old in [&stamp, &root] {
            remove(old)?;
        }
        fs::create_dir_all(&root).map_err(GuestError::file("make the folder", &root))?;
        let packages = packages::unpack(cache, &root)?;
        let kernel = PackagedKernel::find(&root)?;
        eprintln!("guest: making the image with kernel {}", kernel.release);
        kernel.write_uncompressed(&root, &image.kernel)?;
        write(&image.base, &base::archive(&root, &kernel.release)?)?;
        write(&image.packages, (packages.join("\n") + "\n").as_bytes())?;
        // The unpacked packages take half a gigabyte, and are no longer needed.
        remove(&root)?;
        write(&stamp, recipe().as_bytes())?;
        eprintln!("guest: the image is made, {} s", started.elapsed().as_secs());
        Ok(image)
    }
}

/// The file with the recipe. It is written last, so that an interrupted build is repeated.
const STAMP: &str = "recipe.txt";

fn is_made(cache: &Path) -> bool {
    fs::read_to_string(cache.join(STAMP)).is_ok_and(|made| made == recipe())
}

/// Returns all our inputs to the image, as a text whose change causes a rebuild.
fn recipe() -> String {
    let lists = [packages::PACKAGES, modules::MODULES, base::PROGRAMS, base::FILES];
    let lists: Vec<String> = lists.iter().map(|list| list.join("\n")).collect();
    // Increase the number when the layout of the archive changes.
    format!("layout 1\n{}\n{}", lists.join("\n\n"), base::INIT)
}
