//! Reads traces into compact spans.
//!
//! A file is read as a stream: memory grows with the number of spans and of distinct names, not
//! with the size of the file. Of the attributes, only those in `attribute.rs` are looked at.

mod attribute;
mod connections;
mod effect;
mod exchange;
mod json;
mod probes;
mod protobuf;
mod rounding;
mod runtime;
mod sampling;
mod span;
mod table;
#[cfg(test)]
mod tests;

use std::cell::Cell;
use std::io::{self, BufRead, BufReader, Read};

pub(crate) use self::connections::{DefaultSize, HIKARI, asks_pool, default_size};
pub(crate) use self::effect::{Effect, is_reading_name};
pub(crate) use self::exchange::{Address, Exchange, Recorder, Status, System, http_method};
pub(crate) use self::rounding::is_multiple;
pub(crate) use self::runtime::Runtime;
pub(crate) use self::span::{Instance, Kind, Location, Outcome, Span, SpanKey, Symbol};
pub use self::span::{SPANS_MAX, Spans};
pub use self::table::SpanTable;
pub(crate) use self::table::{TableFacts, service_of_pod};
use crate::error::BadInput;
use crate::source::Place;

/// Bytes from the start of a file that [`recognize`] needs.
pub const HEAD_BYTES: usize = 64 << 10;

/// Most bytes of one span, or between two. It bounds the memory that a damaged file can claim.
pub const SPAN_BYTES_MAX: usize = 8 << 20;

/// A format of traces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// OTLP as one JSON document, or one on each line.
    OtlpJson,
    /// OTLP as protobuf.
    OtlpProtobuf(Framing),
    /// A response of Jaeger's query API, or a download from its UI.
    Jaeger,
    /// Zipkin v2: a list of spans, or a list of such lists.
    Zipkin,
    /// A table with a header and one span in each row.
    Csv {
        /// A comma, a semicolon or a tab.
        delimiter: u8,
    },
}

/// What stands before each protobuf message of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Framing {
    /// Nothing.
    Plain,
    /// Its length in four bytes, big-endian, as the Collector's file exporter writes it.
    Fixed,
    /// Its length as a varint, as protobuf's `writeDelimitedTo` writes it.
    Varint,
}

impl Format {
    /// Its name in messages.
    pub fn name(self) -> &'static str {
        match self {
            Format::OtlpJson => "OTLP JSON",
            Format::OtlpProtobuf(_) => "OTLP protobuf",
            Format::Jaeger => "Jaeger JSON",
            Format::Zipkin => "Zipkin v2 JSON",
            Format::Csv { .. } => "span table",
        }
    }
}

/// The format of a decompressed file with this name and these first bytes, if it has traces.
pub fn recognize(file: &str, head: &[u8]) -> Option<Format> {
    let head = &head[..head.len().min(HEAD_BYTES)];
    if let Some(framing) = protobuf::recognize(head) {
        return Some(Format::OtlpProtobuf(framing));
    }
    let text = String::from_utf8_lossy(head);
    let text = text.trim_start();
    if !text.starts_with(['{', '[']) {
        return table::recognize(file, head);
    }

    // The title of a table may begin with a bracket too.
    json::recognize(text)
        .or_else(|| table::recognize(file, head).filter(|_| table::is_named_as_table(file)))
}

/// Adds the spans of a decompressed file, and returns its format.
///
/// # Errors
/// If the file has no traces, is damaged, or exceeds [`SPAN_BYTES_MAX`] or [`SPANS_MAX`]. `spans`
/// may then hold a part of it.
pub fn read(file: &str, mut input: impl BufRead, spans: &mut Spans) -> Result<Format, BadInput> {
    read_stream(file, &mut input, spans)
}

/// Not generic, so that the parsers are compiled once, and with this crate's optimization.
fn read_stream(file: &str, input: &mut dyn Read, spans: &mut Spans) -> Result<Format, BadInput> {
    let mut head = Vec::new();
    input
        .take(HEAD_BYTES as u64)
        .read_to_end(&mut head)
        .map_err(|error| Flaw::unreadable(&error).at(file, None))?;
    let Some(format) = recognize(file, &head) else {
        let fix = "give OTLP (JSON or protobuf), Jaeger JSON, Zipkin v2 JSON, or a table of spans";
        return Err(Flaw::new("the file has no traces in a known format", fix).at(file, None));
    };
    let mut whole = head.as_slice().chain(input);
    let pending = Cell::new(0);
    let input =
        BufReader::with_capacity(HEAD_BYTES, Bounded { inner: &mut whole, pending: &pending });
    let before = spans.seen();
    match format {
        Format::OtlpJson => json::read(file, input, json::Level::Otlp, &pending, spans),
        Format::Jaeger => json::read(file, input, json::Level::Jaeger, &pending, spans),
        Format::Zipkin => json::read(file, input, json::Level::ZipkinSpan, &pending, spans),
        Format::OtlpProtobuf(framing) => protobuf::read(file, input, framing, &pending, spans),
        Format::Csv { .. } => table::read_csv(file, &head, input, &pending, spans),
    }?;
    if spans.seen() == before {
        let fix = "export a period with requests, or leave the file out";
        return Err(Flaw::new("the file has no spans", fix).at(file, None));
    }
    spans.add_file(file);
    Ok(format)
}

/// The input of a parser.
type Input<'a> = BufReader<Bounded<'a>>;

/// A reader that fails after [`SPAN_BYTES_MAX`], unless the parser resets `pending`.
struct Bounded<'a> {
    inner: &'a mut dyn Read,
    /// Bytes since the last span.
    pending: &'a Cell<usize>,
}

impl Read for Bounded<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.pending.get() > SPAN_BYTES_MAX {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        let length = self.inner.read(buffer)?;
        self.pending.set(self.pending.get() + length);
        Ok(length)
    }
}

/// A mistake whose place is not known yet.
#[derive(Debug)]
struct Flaw {
    cause: String,
    fix: &'static str,
}

impl Flaw {
    fn new(cause: impl Into<String>, fix: &'static str) -> Flaw {
        Flaw { cause: cause.into(), fix }
    }

    fn truncated() -> Flaw {
        let fix = "copy or export it again, after the program that writes it has finished";
        Flaw::new("the file is truncated", fix)
    }

    fn oversized() -> Flaw {
        let cause =
            format!("a span, or the data between two, exceeds {} MiB", SPAN_BYTES_MAX >> 20);
        Flaw::new(cause, "export only traces, without large attributes")
    }

    fn unreadable(error: &io::Error) -> Flaw {
        match error.kind() {
            io::ErrorKind::UnexpectedEof => Flaw::truncated(),
            io::ErrorKind::FileTooLarge => Flaw::oversized(),
            _ => Flaw::new(format!("the file cannot be read: {error}"), "copy or export it again"),
        }
    }

    fn at(self, file: &str, line: Option<usize>) -> BadInput {
        let place = Place { file: file.to_owned(), line };
        BadInput { place, cause: self.cause, fix: self.fix.to_owned() }
    }
}
