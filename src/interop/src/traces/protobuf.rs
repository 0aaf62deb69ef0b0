//! Reads OTLP protobuf as a stream.
//!
//! The messages around the spans can be as large as the file, so their fields are walked here.
//! Spans and resources are decoded by prost. The field numbers are those of
//! `opentelemetry/proto/trace/v1/trace.proto`.

use std::cell::Cell;
use std::io::{self, BufRead, Read};

use prost::Message;

use super::attribute::{Attribute, Draft};
use super::{Flaw, Framing, Input, SPAN_BYTES_MAX, Spans};
use crate::error::BadInput;

/// The keys of the fields 1 and 2, if they have a length.
const FIRST: u8 = 0x0a;
const SECOND: u8 = 0x12;

#[derive(Clone, PartialEq, Message)]
struct Resource {
    #[prost(message, repeated, tag = "1")]
    attributes: Vec<KeyValue>,
}

#[derive(Clone, PartialEq, Message)]
struct Span {
    #[prost(bytes = "vec", tag = "1")]
    trace_id: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    span_id: Vec<u8>,
    #[prost(string, tag = "3")]
    trace_state: String,
    #[prost(bytes = "vec", tag = "4")]
    parent_span_id: Vec<u8>,
    #[prost(string, tag = "5")]
    name: String,
    #[prost(int32, tag = "6")]
    kind: i32,
    #[prost(fixed64, tag = "7")]
    start_time_unix_nano: u64,
    #[prost(fixed64, tag = "8")]
    end_time_unix_nano: u64,
    #[prost(message, repeated, tag = "9")]
    attributes: Vec<KeyValue>,
    #[prost(message, repeated, tag = "13")]
    links: Vec<Link>,
    #[prost(message, optional, tag = "15")]
    status: Option<Status>,
}

#[derive(Clone, PartialEq, Message)]
struct Link {
    #[prost(bytes = "vec", tag = "1")]
    trace_id: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    span_id: Vec<u8>,
}

#[derive(Clone, PartialEq, Message)]
struct Status {
    #[prost(int32, tag = "3")]
    code: i32,
}

#[derive(Clone, PartialEq, Message)]
struct KeyValue {
    #[prost(string, tag = "1")]
    key: String,
    #[prost(message, optional, tag = "2")]
    value: Option<AnyValue>,
}

#[derive(Clone, PartialEq, Message)]
struct AnyValue {
    /// Bytes, since one attribute that is not UTF-8 should not reject a file.
    #[prost(bytes = "vec", tag = "1")]
    string_value: Vec<u8>,
    #[prost(bool, optional, tag = "2")]
    bool_value: Option<bool>,
    #[prost(int64, optional, tag = "3")]
    int_value: Option<i64>,
    #[prost(double, optional, tag = "4")]
    double_value: Option<f64>,
}

/// The framing with which the head begins like a `TracesData`.
pub(super) fn recognize(head: &[u8]) -> Option<Framing> {
    fn after_varint(bytes: &[u8]) -> Option<&[u8]> {
        let last = bytes.iter().take(5).position(|byte| *byte < 0x80)?;
        Some(&bytes[last + 1..])
    }
    let begins_message = |bytes: &[u8]| {
        let inside = bytes.strip_prefix(&[FIRST]).and_then(after_varint);
        matches!(inside, Some([FIRST | SECOND, ..]))
    };
    // `FIRST` is a line feed, but no text has `SECOND`.
    if !head.contains(&SECOND) {
        None
    } else if begins_message(head) {
        Some(Framing::Plain)
    } else if head[0] < FIRST && head.get(4..).is_some_and(begins_message) {
        Some(Framing::Fixed)
    } else if after_varint(head).is_some_and(begins_message) {
        Some(Framing::Varint)
    } else {
        None
    }
}

pub(super) fn read(
    file: &str,
    input: Input<'_>,
    framing: Framing,
    pending: &Cell<usize>,
    spans: &mut Spans,
) -> Result<(), BadInput> {
    let mut reader = Reader { input, offset: 0, buffer: Vec::new(), pending, spans };
    reader.read_file(framing).map_err(|flaw| {
        let cause = format!("{} (at byte {})", flaw.cause, reader.offset);
        Flaw::new(cause, flaw.fix).at(file, None)
    })
}

fn damaged() -> Flaw {
    Flaw::new("the data are not OTLP traces", "export traces only, one format in each file")
}

impl From<io::Error> for Flaw {
    fn from(error: io::Error) -> Flaw {
        Flaw::unreadable(&error)
    }
}

struct Reader<'a, 'i> {
    input: Input<'i>,
    /// Bytes that were read.
    offset: u64,
    buffer: Vec<u8>,
    pending: &'a Cell<usize>,
    spans: &'a mut Spans,
}

impl Reader<'_, '_> {
    fn read_file(&mut self, framing: Framing) -> Result<(), Flaw> {
        while !self.input.fill_buf()?.is_empty() {
            let length = match framing {
                Framing::Plain => {
                    // One `ResourceSpans`, the only field of the message.
                    if self.read_varint()? != u64::from(FIRST) {
                        return Err(damaged());
                    }
                    let end = self.read_varint()?.saturating_add(self.offset);
                    self.read_resource_spans(end)?;
                    continue;
                }
                Framing::Fixed => number(self.read_bytes(4)?) as u64,
                Framing::Varint => self.read_varint()?,
            };
            let end = self.offset.saturating_add(length);
            while let Some((field, field_end)) = self.next_field(end)? {
                match field {
                    1 => self.read_resource_spans(field_end)?,
                    _ => return Err(damaged()),
                }
            }
        }
        Ok(())
    }

    fn read_resource_spans(&mut self, end: u64) -> Result<(), Flaw> {
        let first = self.spans.list.len();
        let mut resource = Draft::default();
        while let Some((field, field_end)) = self.next_field(end)? {
            match field {
                1 => {
                    let Resource { attributes } = self.decode(field_end)?;
                    apply(&attributes, &mut resource, self.spans);
                }
                2 => self.read_scope_spans(field_end)?,
                _ => self.skip_to(field_end)?,
            }
        }
        resource.locate(self.spans);
        self.spans.list[first..].iter_mut().for_each(|span| resource.own(span));
        Ok(())
    }

    fn read_scope_spans(&mut self, end: u64) -> Result<(), Flaw> {
        while let Some((field, field_end)) = self.next_field(end)? {
            if field != 2 {
                self.skip_to(field_end)?;
                continue;
            }
            self.pending.set(0);
            let span: Span = self.decode(field_end)?;
            if span.trace_id.len() > 16 || span.span_id.len() > 8 {
                return Err(damaged());
            }
            let mut draft = Draft::default();
            draft.span.trace = number(&span.trace_id);
            draft.span.id = number(&span.span_id) as u64;
            draft.span.parent = number(&span.parent_span_id) as u64;
            draft.start = Some(span.start_time_unix_nano).filter(|start| *start > 0);
            draft.end = Some(span.end_time_unix_nano);
            draft.set_name(&span.name, self.spans);
            draft.apply(Attribute::Kind, &span.kind.to_string(), self.spans);
            draft.apply(Attribute::TraceState, &span.trace_state, self.spans);
            draft.link = span
                .links
                .first()
                .map(|link| (number(&link.trace_id), number(&link.span_id) as u64));
            if let Some(status) = span.status {
                draft.apply(Attribute::Status, &status.code.to_string(), self.spans);
            }
            apply(&span.attributes, &mut draft, self.spans);
            draft.finish(self.spans)?;
        }
        Ok(())
    }

    /// The number and the end of the next field that has a length, in a message that ends at `end`.
    fn next_field(&mut self, end: u64) -> Result<Option<(u64, u64)>, Flaw> {
        while self.offset < end {
            let key = self.read_varint()?;
            match key & 7 {
                0 => drop(self.read_varint()?),
                1 => drop(self.read_bytes(8)?),
                5 => drop(self.read_bytes(4)?),
                2 => {
                    let field_end = self.read_varint()?.saturating_add(self.offset);
                    return if field_end > end {
                        Err(damaged())
                    } else {
                        Ok(Some((key >> 3, field_end)))
                    };
                }
                _ => return Err(damaged()),
            }
        }
        if self.offset == end { Ok(None) } else { Err(damaged()) }
    }

    fn decode<M: Message + Default>(&mut self, end: u64) -> Result<M, Flaw> {
        M::decode(self.read_bytes(end - self.offset)?).map_err(|_| damaged())
    }

    fn skip_to(&mut self, end: u64) -> Result<(), Flaw> {
        self.read_bytes(end - self.offset).map(drop)
    }

    fn read_bytes(&mut self, length: u64) -> Result<&[u8], Flaw> {
        if length > SPAN_BYTES_MAX as u64 {
            return Err(Flaw::oversized());
        }
        self.buffer.resize(length as usize, 0);
        self.input.read_exact(&mut self.buffer)?;
        self.offset += length;
        Ok(&self.buffer)
    }

    fn read_varint(&mut self) -> Result<u64, Flaw> {
        let mut value = 0;
        for shift in (0..64).step_by(7) {
            let byte = self.read_bytes(1)?[0];
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(value);
            }
        }
        Err(damaged())
    }
}

/// Bytes as a big-endian number.
fn number(bytes: &[u8]) -> u128 {
    bytes.iter().fold(0, |number, byte| number << 8 | u128::from(*byte))
}

fn apply(attributes: &[KeyValue], draft: &mut Draft, spans: &mut Spans) {
    for KeyValue { key, value } in attributes {
        let (Some(attribute), Some(value)) = (Attribute::named(key), value) else { continue };
        let text = match (value.bool_value, value.int_value, value.double_value) {
            (Some(switch), _, _) => switch.to_string().into(),
            (None, Some(number), _) => number.to_string().into(),
            (None, None, Some(number)) => number.to_string().into(),
            (None, None, None) => String::from_utf8_lossy(&value.string_value),
        };
        draft.apply(attribute, &text, spans);
    }
}
