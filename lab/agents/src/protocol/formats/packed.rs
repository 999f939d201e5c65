//! Unpacks recordings that are compressed or in an archive, so that each importer sees plain files.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Component, Path, PathBuf};

use fencelab_common::exit::VerbError;
use fencelab_common::terminal::print_notice;
use fencelab_common::{input, scratch, terminal};

/// The most entries of an archive.
const ENTRIES_MAX: usize = 400_000;
/// The largest size of all that is unpacked from one file.
const UNPACKED_BYTES_MAX: u64 = 1 << 30;
/// The most memory that a file may ask the decoder of xz for. `xz -9` needs 65 MiB.
const XZ_MEMORY_KIB_MAX: u32 = 256 << 10;
/// The length of the header of an entry of a tar archive, and the place of its magic word.
const TAR_HEADER: u64 = 512;
const TAR_MAGIC_AT: usize = 257;

/// Returns the path of the plain file or folder that `path` stands for. A path may go on inside an archive, as
/// in `boards.tar.xz/r730.emu`. What is unpacked is removed when the program ends.
///
/// An archive with a single file stands for that file, and one with several files for a folder.
pub(crate) fn unpack(path: &Path) -> Result<PathBuf, VerbError> {
    let Some(file) = path.ancestors().find(|ancestor| ancestor.is_file()) else { return Ok(path.to_owned()) };
    let member = path.strip_prefix(file).unwrap_or(path);
    let Some(unpacked) = unpack_file(file).map_err(|error| input::unreadable(file, error))? else {
        return Ok(path.to_owned());
    };
    terminal::show_path_as(&unpacked, file);
    if member.as_os_str().is_empty() {
        return Ok(only_file(&unpacked).unwrap_or(unpacked));
    }
    let found = unpacked.join(member);
    if !is_below_folder(member) || !found.exists() {
        return Err(input::unreadable(path, "the archive has no such file"));
    }
    Ok(found)
}

/// Unpacks a file into a temporary place, and returns its path. The packing is recognised by its magic number.
/// Returns `None` for a file that is not packed.
fn unpack_file(file: &Path) -> io::Result<Option<PathBuf>> {
    let mut packed = BufReader::new(File::open(file)?);
    let (mut stream, is_compressed): (Box<dyn Read>, _) = match packed.fill_buf()? {
        [0x1f, 0x8b, ..] => (Box::new(flate2::read::MultiGzDecoder::new(packed)), true),
        [b'B', b'Z', b'h', b'1'..=b'9', ..] => (Box::new(bzip2::read::MultiBzDecoder::new(packed)), true),
        [0xfd, b'7', b'z', b'X', b'Z', 0, ..] => {
            (Box::new(lzma_rust2::XzReader::new_mem_limit(packed, true, XZ_MEMORY_KIB_MAX)), true)
        }
        [b'P', b'K', 3, 4, ..] => return unpack_zip(packed, file),
        _ => (Box::new(packed), false),
    };
    let mut start = Vec::new();
    stream.by_ref().take(TAR_HEADER).read_to_end(&mut start).map_err(damaged)?;
    let is_tar = start.get(TAR_MAGIC_AT..).is_some_and(|rest| rest.starts_with(b"ustar"));
    if !is_tar && !is_compressed {
        return Ok(None);
    }

    let stream = start.chain(stream);
    let mut target = UnpackTarget::new(file)?;
    if is_tar {
        unpack_tar(stream, file, &mut target)?;
    } else {
        // This is one compressed file. With the empty name, the root of the target becomes that file.
        target.write(Path::new(""), stream)?;
    }
    Ok(Some(target.root))
}

/// Writes the regular files of a tar archive into `target`. `file` is the name of the archive in warnings.
fn unpack_tar(stream: impl Read, file: &Path, target: &mut UnpackTarget) -> io::Result<()> {
    let mut skipped = 0;
    // Entries that are skipped are read, too, and count against the limit.
    let mut limited = stream.take(UNPACKED_BYTES_MAX);
    let unpacked = tar::Archive::new(&mut limited).entries()?.enumerate().try_for_each(|(index, entry)| {
        if index >= ENTRIES_MAX {
            return Err(io::Error::other(format!("the archive has more than {ENTRIES_MAX} entries")));
        }
        let entry = entry.map_err(damaged)?;
        let kind = entry.header().entry_type();
        if kind.is_file() {
            let name = entry.path()?.into_owned();
            target.add(&name, entry)?;
        } else if !kind.is_dir() && !kind.is_pax_global_extensions() {
            skipped += 1;
        }
        Ok(())
    });
    // The checksum of the compression comes after the end of the archive, so the rest is read too.
    let checked = unpacked.and_then(|()| io::copy(&mut limited, &mut io::sink()).map_err(damaged));
    // Reaching the limit looks like a damaged archive, so this is checked before the other errors.
    if limited.limit() == 0 {
        return Err(too_large());
    }
    checked?;
    if skipped > 0 {
        print_notice(format!(
            "{}: {skipped} links or special files in the archive were skipped",
            file.display()
        ));
    }
    if !target.root.exists() {
        return Err(io::Error::other("the archive has no files"));
    }
    Ok(())
}

/// Unpacks a ZIP archive of a single file. One with more files is a mockup, which is read without unpacking.
fn unpack_zip(packed: BufReader<File>, file: &Path) -> io::Result<Option<PathBuf>> {
    let Ok(mut archive) = zip::ZipArchive::new(packed) else { return Ok(None) };
    let mut files = Vec::new();
    for index in 0..archive.len() {
        let entry = archive.by_index_raw(index)?;
        let name = PathBuf::from(entry.name()?.replace('\\', "/"));
        if entry.is_file() && !is_clutter(&name) {
            files.push((index, name));
        }
        if files.len() > 1 {
            return Ok(None);
        }
    }
    let Some((index, name)) = files.pop() else { return Ok(None) };
    let mut target = UnpackTarget::new(file)?;
    target.add(&name, archive.by_index(index)?)?;
    Ok(Some(target.root))
}

/// The place where one packed file is unpacked.
struct UnpackTarget {
    /// The file or folder, which has the name of the packed file without the endings of its packing.
    root: PathBuf,
    bytes_left: u64,
}

impl UnpackTarget {
    fn new(packed: &Path) -> io::Result<Self> {
        let mut name = Path::new(packed.file_name().unwrap_or_default());
        let endings = ["gz", "bz2", "xz", "tar", "tgz", "tbz2", "txz", "zip"];
        while name.extension().is_some_and(|ending| endings.iter().any(|known| ending == *known)) {
            name = Path::new(name.file_stem().unwrap_or_default());
        }
        let name =
            if is_below_folder(name) && name != Path::new(".") { name } else { Path::new("recording") };
        Ok(Self { root: scratch::folder_until_exit()?.join(name), bytes_left: UNPACKED_BYTES_MAX })
    }

    /// Writes a file of an archive. No links are made, so a name that passes the check stays below the root.
    fn add(&mut self, name: &Path, content: impl Read) -> io::Result<()> {
        let relative = name.strip_prefix("/").unwrap_or(name);
        if !is_below_folder(relative) {
            return Err(io::Error::other(format!("the path {name:?} points outside the archive")));
        }
        if is_clutter(relative) { Ok(()) } else { self.write(relative, content) }
    }

    fn write(&mut self, name: &Path, content: impl Read) -> io::Result<()> {
        let path: PathBuf = self.root.components().chain(name.components()).collect();
        let mut file = path
            .parent()
            .map_or(Ok(()), fs::create_dir_all)
            .and_then(|()| File::create_new(&path))
            .map_err(|error| io::Error::other(format!("{name:?} cannot be unpacked: {error}")))?;
        let size = io::copy(&mut content.take(self.bytes_left + 1), &mut file).map_err(damaged)?;
        self.bytes_left = self.bytes_left.checked_sub(size).ok_or_else(too_large)?;
        Ok(())
    }
}

fn is_below_folder(name: &Path) -> bool {
    name.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir))
}

/// Returns whether a file was added by the archiver of macOS.
fn is_clutter(name: &Path) -> bool {
    let file = name.file_name().unwrap_or_default().to_string_lossy();
    name.starts_with("__MACOSX") || file.starts_with("._") || file == ".DS_Store"
}

/// Returns the file in a folder that has no other file at any depth.
fn only_file(path: &Path) -> Option<PathBuf> {
    if path.is_file() {
        return Some(path.to_owned());
    }
    let mut entries = fs::read_dir(path).ok()?;
    let first = entries.next()?.ok()?;
    if entries.next().is_some() { None } else { only_file(&first.path()) }
}

fn damaged(error: io::Error) -> io::Error {
    if error.kind() == io::ErrorKind::StorageFull {
        return io::Error::other("there is not enough space to unpack the file; set TMPDIR to a larger disk");
    }
    io::Error::other(format!("the compressed file is damaged or truncated: {error}"))
}

fn too_large() -> io::Error {
    io::Error::other(format!(
        "the unpacked data is larger than {} GiB; unpack it first",
        UNPACKED_BYTES_MAX >> 30
    ))
}
