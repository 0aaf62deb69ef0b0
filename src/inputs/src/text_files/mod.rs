//! The text of files as people save and publish them: plain or packed, in UTF-8 or in UTF-16 with a
//! byte-order mark.
//!
//! Every file that a user names is read here, so no parser sees a mark. Stored results are not:
//! their bytes count.

mod packed;

use std::fs;
use std::io::{self, Read};
use std::path::Path;

use encoding_rs_io::DecodeReaderBytesBuilder;
use thiserror::Error;

use crate::files::FileError;

pub use packed::{Archive, ZIP_START, unpacked, unpacked_name};

/// Bytes that are not text in UTF-8.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("line {line} is not text in UTF-8: {}", NotText::FIX)]
pub struct NotText {
    /// The line of the first such byte, from 1.
    pub line: usize,
}

impl NotText {
    /// What the user can do.
    pub const FIX: &str = "save the file as UTF-8 (in a spreadsheet \"CSV UTF-8\", in a shell with `iconv -t UTF-8 -f` and its encoding)";
}

/// The text of a file, which may be packed by gzip, xz, zstd or zip.
///
/// # Errors
/// [`FileError`]. [`NotText`] is one, and so is an archive of several files.
pub fn read_text(path: &Path) -> Result<String, FileError> {
    let bytes = fs::read(path).map_err(FileError::new("read", path))?;
    let bytes = packed::unpack(&bytes).map_err(FileError::new("unpack", path))?;
    decode(bytes.as_slice()).map_err(FileError::new("read as text", path))
}

/// The text of an unpacked stream.
///
/// # Errors
/// Those of the stream, and [`NotText`].
pub fn decode(input: impl Read) -> io::Result<String> {
    let mut bytes = Vec::new();
    as_utf8(input).read_to_end(&mut bytes)?;
    into_text(bytes).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

/// A stream without its byte-order mark, and in UTF-8 if the mark is that of UTF-16. Without a mark,
/// the bytes pass unchanged, so they may be binary.
pub fn as_utf8(input: impl Read) -> impl Read {
    DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(input)
}

/// The text in the bytes that [`as_utf8`] has given.
///
/// # Errors
/// Also for a zero byte, which is valid UTF-8 but in no text. UTF-16 without a mark has many.
pub fn into_text(bytes: Vec<u8>) -> Result<String, NotText> {
    let at =
        |before: &[u8]| NotText { line: 1 + before.iter().filter(|byte| **byte == b'\n').count() };
    let text = String::from_utf8(bytes)
        .map_err(|error| at(&error.as_bytes()[..error.utf8_error().valid_up_to()]))?;
    match text.find('\0') {
        Some(zero) => Err(at(&text.as_bytes()[..zero])),
        None => Ok(text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "name = \"Köln 🦀\"\r\nnodes = 3\r\n";

    fn pairs(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn a_byte_order_mark_says_the_encoding_and_is_no_part_of_the_text() {
        let marked = format!("\u{feff}{TEXT}");
        for bytes in [
            TEXT.as_bytes().to_vec(),
            marked.clone().into_bytes(),
            pairs(&marked, u16::to_le_bytes),
            pairs(&marked, u16::to_be_bytes),
        ] {
            assert_eq!(decode(bytes.as_slice()).unwrap(), TEXT, "{bytes:?}");
        }
        assert_eq!(decode(io::empty()).unwrap(), "");
    }

    #[test]
    fn other_bytes_are_refused_with_their_line_and_how_to_save_the_file() {
        for (bytes, line) in [
            (b"a = 1\r\n# 5 \x80 in K\xf6ln\r\n".to_vec(), 2),
            (pairs("nodes = 3\n", u16::to_le_bytes), 1),
            (pairs("nodes = 3\n", u16::to_be_bytes), 1),
        ] {
            let error = decode(bytes.as_slice()).unwrap_err().to_string();
            let start = format!("line {line} is not text in UTF-8: save the file as UTF-8");
            assert!(error.starts_with(&start), "{error}");
        }
    }
}
