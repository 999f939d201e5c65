//! Unpacks a stream, and reads its lines without holding it in memory.

use std::io::{self, BufRead, BufReader, Cursor, Read};

/// The memory that the dictionary of an xz stream may take.
const XZ_MEMORY_KIB_MAX: u32 = 256 << 10;
/// The rest of a longer line of a log is left out.
const LINE_BYTES_MAX: u64 = 64 << 10;
const TAR_BLOCK: u64 = 512;
/// The place of `ustar` in the first block of a tar file.
const TAR_MAGIC_RANGE: std::ops::Range<usize> = 257..262;

/// A stream after decompression.
pub(super) enum StreamContent<'a> {
    Text(Box<dyn Read + 'a>),
    Archive(Box<dyn Read + 'a>),
}

/// Decompresses a stream, and finds out whether it is a tar file.
pub(super) fn open<'a>(stream: impl Read + 'a) -> io::Result<StreamContent<'a>> {
    let (head, stream) = peek(decompress(stream)?)?;
    Ok(if head.get(TAR_MAGIC_RANGE) == Some(b"ustar") {
        // A tar file that is cut between two entries would otherwise look complete.
        StreamContent::Archive(Box::new(stream.chain(EarlyEnd)))
    } else {
        StreamContent::Text(Box::new(stream))
    })
}

/// Returns the stream decompressed, if it starts like gzip, bzip2 or xz.
pub(super) fn decompress<'a>(stream: impl Read + 'a) -> io::Result<Box<dyn Read + 'a>> {
    let (head, stream) = peek(stream)?;
    let stream = BufReader::new(stream);
    Ok(match head[..] {
        [0x1f, 0x8b, ..] => Box::new(flate2::bufread::MultiGzDecoder::new(stream)),
        [b'B', b'Z', b'h', ..] => Box::new(bzip2::bufread::MultiBzDecoder::new(stream)),
        [0xfd, b'7', b'z', ..] => {
            Box::new(lzma_rust2::XzReader::new_mem_limit(stream, true, XZ_MEMORY_KIB_MAX))
        }
        [0x28, 0xb5, 0x2f, 0xfd, ..] | [b'P', b'K', 3, 4, ..] => {
            return Err(io::Error::other("it is compressed with zip or zstd; unpack it first"));
        }
        _ => Box::new(stream),
    })
}

/// Returns the first block of a stream, and the whole stream.
fn peek<R: Read>(mut stream: R) -> io::Result<(Vec<u8>, impl Read)> {
    let mut head = Vec::new();
    stream.by_ref().take(TAR_BLOCK).read_to_end(&mut head)?;
    Ok((head.clone(), Cursor::new(head).chain(stream)))
}

/// Fails when it is read.
struct EarlyEnd;

impl Read for EarlyEnd {
    fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
        Err(io::Error::other("the archive is truncated; copy it again"))
    }
}

/// Calls a function with each line, without its line end and the codes of terminals.
pub(super) fn for_each_line(stream: impl Read, mut take: impl FnMut(&str)) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    let mut line = Vec::new();
    while stream.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line)? > 0 {
        if !line.ends_with(b"\n") {
            stream.skip_until(b'\n')?;
        }
        let plain = fencelab_base::text::without_codes(line.trim_ascii_end());
        // After a reset, a file system can leave zeros before the first new line of a log.
        take(String::from_utf8_lossy(&plain).trim_start_matches(['\0', '\u{feff}']));
        line.clear();
    }
    Ok(())
}
