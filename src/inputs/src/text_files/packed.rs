//! Unpacks files as they are published: plain, or packed by gzip, xz, zstd or zip, which the first
//! bytes show.

use std::io::{self, Cursor, Read, Seek};

use flate2::read::MultiGzDecoder;
use lzma_rust2::XzReader;
use zip::ZipArchive;

/// The first bytes of a zip file.
pub const ZIP_START: &[u8] = b"PK\x03\x04";
/// Endings of names that only say how a file is packed.
const ENDINGS: [&str; 4] = [".gz", ".xz", ".zst", ".zip"];
/// A file that unpacks to more than this many times its size is not a data set: tables of numbers
/// pack to a tenth or a thirtieth.
const MOST_UNPACKED: u64 = 500;
/// Size up to which any file may be unpacked, bytes.
const ALWAYS_UNPACKED: u64 = 64 << 20;
/// Largest dictionary that xz may use, KiB; its strongest setting needs 64 MiB.
const DICTIONARY_KIB: u32 = 256 << 10;

/// The name of a file without the ending that says how it is packed.
pub fn unpacked_name(name: &str) -> &str {
    ENDINGS.iter().find_map(|ending| name.strip_suffix(ending)).unwrap_or(name)
}

/// The content of a stream, unpacked if its first bytes are those of gzip, xz or zstd.
///
/// # Errors
/// Those of the stream.
pub fn unpacked<'a>(mut input: impl Read + 'a) -> io::Result<Box<dyn Read + 'a>> {
    let mut head = Vec::new();
    input.by_ref().take(6).read_to_end(&mut head)?;
    let whole = Cursor::new(head.clone()).chain(input);
    Ok(match head[..] {
        [0x1f, 0x8b, ..] => Box::new(MultiGzDecoder::new(whole)),
        [0xfd, b'7', b'z', b'X', b'Z', 0] => {
            Box::new(XzReader::new_mem_limit(whole, true, DICTIONARY_KIB))
        }
        [0x28, 0xb5, 0x2f, 0xfd, ..] => Box::new(zstd::Decoder::new(whole)?),
        _ => Box::new(whole),
    })
}

/// A zip file.
pub struct Archive<R>(ZipArchive<R>);

impl<R: Read + Seek> Archive<R> {
    /// Reads its directory.
    ///
    /// # Errors
    /// If that is damaged.
    pub fn new(input: R) -> io::Result<Self> {
        Ok(Archive(ZipArchive::new(input)?))
    }

    /// The name and the index of each file, in the order of the names. The folders `__MACOSX` that
    /// macOS adds hold no data, and are left out.
    ///
    /// # Errors
    /// If a name is damaged.
    pub fn files(&self) -> io::Result<Vec<(String, usize)>> {
        let mut files = Vec::new();
        for (index, name) in self.0.file_names().enumerate() {
            let name = name?.into_owned();
            if !name.ends_with('/') && !name.split('/').any(|part| part == "__MACOSX") {
                files.push((name, index));
            }
        }
        files.sort();
        Ok(files)
    }

    /// The content of a file. Its name would not find it if that is not UTF-8.
    ///
    /// # Errors
    /// If it is damaged or encrypted.
    pub fn open(&mut self, index: usize) -> io::Result<impl Read> {
        Ok(self.0.by_index(index)?)
    }
}

/// The content of `bytes`, unpacked if they are packed.
///
/// # Errors
/// Damaged data, an archive of several files, and data that grow without measure.
pub(super) fn unpack(bytes: &[u8]) -> io::Result<Vec<u8>> {
    unpack_at_most(bytes, ALWAYS_UNPACKED)
}

/// The content of packed `bytes`. Up to `always` bytes are allowed, however small the packed data
/// are.
fn unpack_at_most(bytes: &[u8], always: u64) -> io::Result<Vec<u8>> {
    let most = always.max(MOST_UNPACKED * bytes.len() as u64);
    if !bytes.starts_with(ZIP_START) {
        return read_at_most(unpacked(bytes)?, most);
    }

    let mut archive = Archive::new(Cursor::new(bytes))?;
    match archive.files()?.as_slice() {
        [(_, index)] => read_at_most(archive.open(*index)?, most),
        files => Err(io::Error::other(format!(
            "the archive holds {} files, not one: unpack it and name the file",
            files.len()
        ))),
    }
}

fn read_at_most(packed: impl Read, most: u64) -> io::Result<Vec<u8>> {
    let mut unpacked = Vec::new();
    packed.take(most + 1).read_to_end(&mut unpacked)?;
    if unpacked.len() as u64 > most {
        let text = format!(
            "it unpacks to more than {most} bytes, which no table of this size does: unpack it by \
             hand"
        );
        return Err(io::Error::other(text));
    }
    Ok(unpacked)
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    /// `printf '3\n5\n' | xz`, as bytes.
    const XZ: &[u8] = &[
        0xfd, 0x37, 0x7a, 0x58, 0x5a, 0x00, 0x00, 0x04, 0xe6, 0xd6, 0xb4, 0x46, 0x02, 0x00, 0x21,
        0x01, 0x16, 0x00, 0x00, 0x00, 0x74, 0x2f, 0xe5, 0xa3, 0x01, 0x00, 0x03, 0x33, 0x0a, 0x35,
        0x0a, 0x00, 0x78, 0x1c, 0x15, 0x4e, 0xad, 0x6d, 0x2b, 0xe4, 0x00, 0x01, 0x1c, 0x04, 0x6f,
        0x2c, 0x9c, 0xc1, 0x1f, 0xb6, 0xf3, 0x7d, 0x01, 0x00, 0x00, 0x00, 0x00, 0x04, 0x59, 0x5a,
    ];

    fn zip(files: &[(&str, &str)]) -> Vec<u8> {
        let mut writer = zip::ZipWriter::new(Cursor::new(Vec::new()));
        for (name, text) in files {
            writer.start_file(*name, zip::write::SimpleFileOptions::default()).unwrap();
            writer.write_all(text.as_bytes()).unwrap();
        }
        writer.finish().unwrap().into_inner()
    }

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut packer = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::best());
        packer.write_all(bytes).unwrap();
        packer.finish().unwrap()
    }

    #[test]
    fn each_packing_is_recognised_by_its_first_bytes() {
        let zstd = zstd::encode_all(&b"3\n5\n"[..], 0).unwrap();
        let archive = zip(&[("folder/a.csv", "3\n5\n"), ("__MACOSX/folder/._a.csv", "x")]);
        for packed in [b"3\n5\n".to_vec(), gzip(b"3\n5\n"), XZ.to_vec(), zstd, archive] {
            assert_eq!(unpack_at_most(&packed, 100).unwrap(), b"3\n5\n");
        }
    }

    #[test]
    fn damaged_files_and_archives_of_several_files_are_refused() {
        for packed in [&gzip(b"3\n5\n")[..10], &XZ[..30], &zip(&[("a", "1"), ("b", "2")])] {
            assert!(unpack_at_most(packed, 100).is_err(), "{packed:?}");
        }
        let error = unpack_at_most(&zip(&[("a", "1"), ("b", "2")]), 100).unwrap_err().to_string();
        assert_eq!(error, "the archive holds 2 files, not one: unpack it and name the file");
    }

    #[test]
    fn a_small_file_that_unpacks_without_end_is_given_up() {
        let packed = gzip(&[0; 200_000]);
        assert!(
            unpack_at_most(&packed, 100).unwrap_err().to_string().contains("unpacks to more than")
        );
        assert_eq!(unpack_at_most(&packed, 200_000).unwrap().len(), 200_000);
    }
}
