//! Reads OTLP JSON, Jaeger JSON and Zipkin v2 as a stream.
//!
//! One visitor walks all three. [`step`] is their grammar: it says what each key means in each kind
//! of object. Keys may come in any order, and a list stands for its elements.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fmt::{self, Write};

use serde::de::{self, DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::error::Category;

use super::attribute::{Attribute, Draft, STATED_PEER};
use super::span::{Flags, Spans, Symbol, parse_id, parse_span_id};
use super::{Flaw, Format, Input};
use crate::error::BadInput;

const ONE_FORMAT: &str = "keep one format in each file, as its exporter wrote it";

/// The format whose telling key comes first.
pub(super) fn recognize(head: &str) -> Option<Format> {
    let keys = [
        ("\"resourceSpans\"", Format::OtlpJson),
        ("\"resource_spans\"", Format::OtlpJson),
        ("\"scopeSpans\"", Format::OtlpJson),
        ("\"instrumentationLibrarySpans\"", Format::OtlpJson),
        ("\"traceID\"", Format::Jaeger),
        ("\"spanID\"", Format::Jaeger),
        ("\"traceId\"", Format::Zipkin),
    ];
    let position = |key: &str| {
        let mut found = head.match_indices(key).map(|(start, _)| start);
        found.find(|start| head[start + key.len()..].trim_start().starts_with(':'))
    };
    let found = keys.iter().filter_map(|(key, format)| Some((position(key)?, *format)));
    found.min_by_key(|(start, _)| *start).map(|(_, format)| format)
}

/// A kind of JSON object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Level {
    Otlp,
    ResourceSpans,
    Resource,
    ScopeSpans,
    OtlpSpan,
    Status,
    Link,
    /// A key and a value, in OTLP and Jaeger.
    Pair(Owner),
    /// A response with traces, or one trace.
    Jaeger,
    JaegerSpan,
    Reference,
    Processes,
    Process,
    ZipkinSpan,
    LocalEndpoint,
    RemoteEndpoint,
    ZipkinTags,
}

/// What an attribute describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Owner {
    Span,
    Resource,
}

/// A value without parts.
#[derive(Clone, Copy, Debug)]
enum Field {
    Trace,
    Id,
    Parent,
    Name,
    StartNanos,
    EndNanos,
    StartMicros,
    DurationMicros,
    ProcessId,
    ReferenceType,
    ReferenceTrace,
    ReferenceId,
    PairKey,
    Attribute(Owner, Attribute),
}

/// What to do with the value of a key.
enum Step {
    Enter(Level),
    Read(Field),
    PairValue,
    Skip,
    /// Logs or metrics, which a Collector may write into the same file.
    OtherSignal,
    Reject(&'static str, &'static str),
}

fn step(level: Level, key: &str) -> Step {
    use {Level as L, Step::Enter, Step::Read};
    let of_span = |attribute| Read(Field::Attribute(Owner::Span, attribute));
    match (level, key) {
        (L::Pair(_), "key") => Read(Field::PairKey),
        (L::Pair(_), "value") => Step::PairValue,

        // Tempo writes `batches` and `trace`, and Jaeger's API v3 `result`.
        (L::Otlp, "resourceSpans" | "resource_spans" | "batches") => Enter(L::ResourceSpans),
        (L::Otlp, "result" | "trace") => Enter(L::Otlp),
        (L::Otlp, "resourceLogs" | "resourceMetrics") => Step::OtherSignal,
        (L::Otlp, "data" | "traceID" | "traceId")
        | (L::Jaeger, "resourceSpans" | "traceId")
        | (L::ZipkinSpan, "resourceSpans" | "data" | "traceID") => {
            Step::Reject("the file mixes formats of traces", ONE_FORMAT)
        }
        (L::ResourceSpans, "resource") => Enter(L::Resource),
        (L::ResourceSpans, "scopeSpans" | "scope_spans" | "instrumentationLibrarySpans") => {
            Enter(L::ScopeSpans)
        }
        (L::Resource, "attributes") | (L::Process, "tags") => Enter(L::Pair(Owner::Resource)),
        (L::ScopeSpans, "spans") => Enter(L::OtlpSpan),
        (L::OtlpSpan, "traceId" | "trace_id") => Read(Field::Trace),
        (L::OtlpSpan, "spanId" | "span_id") => Read(Field::Id),
        (L::OtlpSpan, "parentSpanId" | "parent_span_id") => Read(Field::Parent),
        (L::OtlpSpan, "startTimeUnixNano" | "start_time_unix_nano") => Read(Field::StartNanos),
        (L::OtlpSpan, "endTimeUnixNano" | "end_time_unix_nano") => Read(Field::EndNanos),
        (L::OtlpSpan | L::ZipkinSpan, "name") => Read(Field::Name),
        (L::OtlpSpan | L::ZipkinSpan, "kind") => of_span(Attribute::Kind),
        (L::OtlpSpan, "attributes") | (L::JaegerSpan, "tags") => Enter(L::Pair(Owner::Span)),
        (L::OtlpSpan, "status") => Enter(L::Status),
        (L::OtlpSpan, "traceState" | "trace_state") => of_span(Attribute::TraceState),
        (L::OtlpSpan, "links") => Enter(L::Link),
        (L::Link, "traceId" | "trace_id") => Read(Field::ReferenceTrace),
        (L::Link, "spanId" | "span_id") => Read(Field::ReferenceId),
        (L::Status, "code") => of_span(Attribute::Status),

        (L::Jaeger, "data") => Enter(L::Jaeger),
        (L::Jaeger, "spans") => Enter(L::JaegerSpan),
        (L::Jaeger, "processes") => Enter(L::Processes),
        (L::JaegerSpan, "traceID") => Read(Field::Trace),
        (L::JaegerSpan, "spanID") => Read(Field::Id),
        (L::JaegerSpan, "parentSpanID") => Read(Field::Parent),
        (L::JaegerSpan, "operationName") => Read(Field::Name),
        (L::JaegerSpan, "startTime") => Read(Field::StartMicros),
        (L::JaegerSpan | L::ZipkinSpan, "duration") => Read(Field::DurationMicros),
        (L::JaegerSpan, "processID") => Read(Field::ProcessId),
        (L::JaegerSpan, "references") => Enter(L::Reference),
        (L::Reference, "refType") => Read(Field::ReferenceType),
        (L::Reference, "traceID") => Read(Field::ReferenceTrace),
        (L::Reference, "spanID") => Read(Field::ReferenceId),
        (L::Processes, _) => Enter(L::Process),
        (L::Process, "serviceName") => Read(Field::Attribute(Owner::Resource, Attribute::Service)),

        (L::ZipkinSpan, "traceId") => Read(Field::Trace),
        (L::ZipkinSpan, "id") => Read(Field::Id),
        (L::ZipkinSpan, "parentId") => Read(Field::Parent),
        (L::ZipkinSpan, "timestamp") => Read(Field::StartMicros),
        (L::ZipkinSpan, "localEndpoint") => Enter(L::LocalEndpoint),
        (L::ZipkinSpan, "remoteEndpoint") => Enter(L::RemoteEndpoint),
        (L::ZipkinSpan, "tags") => Enter(L::ZipkinTags),
        (L::ZipkinSpan, "binaryAnnotations") => {
            Step::Reject("the spans are in Zipkin's format v1", "export them from /api/v2/traces")
        }
        (L::LocalEndpoint, "serviceName") => of_span(Attribute::Service),
        (L::LocalEndpoint, "ipv4" | "ipv6") => of_span(Attribute::Instance { rank: 1 }),
        (L::RemoteEndpoint, "serviceName") => of_span(Attribute::Peer { rank: STATED_PEER }),
        (L::ZipkinTags, key) => Attribute::named(key).map_or(Step::Skip, of_span),
        _ => Step::Skip,
    }
}

/// Reads documents of the kind `top` until the input ends.
pub(super) fn read(
    file: &str,
    input: Input<'_>,
    top: Level,
    pending: &Cell<usize>,
    spans: &mut Spans,
) -> Result<(), BadInput> {
    let mut reader = Reader { spans, pending, open: Open::default(), flaw: None };
    let mut json = serde_json::Deserializer::from_reader(input);
    loop {
        // `end` skips white space, and reports the next document as a mistake of syntax.
        let result = match json.end() {
            Ok(()) => return Ok(()),
            Err(error) if error.is_io() => Err(error),
            Err(_) => Walk { level: top, reader: &mut reader }.deserialize(&mut json),
        };
        if let Err(error) = result {
            let line = Some(error.line()).filter(|line| *line > 0);
            return Err(reader.flaw.unwrap_or_else(|| explain(error)).at(file, line));
        }
    }
}

/// The parser's own message is not used for a value of the wrong type, because it quotes the value.
fn explain(error: serde_json::Error) -> Flaw {
    let column = error.column();
    match error.classify() {
        Category::Io => Flaw::unreadable(&error.into()),
        Category::Eof => Flaw::truncated(),
        Category::Syntax => Flaw::new(format!("the JSON is not valid: {error}"), ONE_FORMAT),
        Category::Data => {
            Flaw::new(format!("an object or a list is expected at column {column}"), ONE_FORMAT)
        }
    }
}

struct Reader<'a> {
    spans: &'a mut Spans,
    pending: &'a Cell<usize>,
    open: Open,
    /// Our own reason to stop, which serde's errors cannot carry.
    flaw: Option<Flaw>,
}

/// What is known of the objects that are open.
#[derive(Default)]
struct Open {
    span: Draft,
    resource: Draft,
    reference: Reference,
    /// The reference of the span that names its parent.
    parent: Option<Reference>,
    /// The processes of a Jaeger trace. Until it ends, a span's service is the id of its process.
    processes: BTreeMap<Symbol, Draft>,
    /// `None` until the key of a pair is read.
    pair_key: Option<Option<Attribute>>,
    pair_value: String,
    /// The last key or value.
    text: String,
}

impl Open {
    fn keep_link(&mut self) {
        self.span.link.get_or_insert((self.reference.trace, self.reference.id));
    }
}

#[derive(Clone, Copy, Default)]
struct Reference {
    trace: u128,
    id: u64,
    follows_from: bool,
}

impl Reader<'_> {
    fn stop<E: de::Error>(&mut self, flaw: Flaw) -> E {
        self.flaw = Some(flaw);
        E::custom("stopped")
    }

    fn begin(&mut self, level: Level) {
        let open = &mut self.open;
        match level {
            Level::OtlpSpan | Level::JaegerSpan | Level::ZipkinSpan => {
                open.span = Draft::default();
                open.parent = None;
                self.pending.set(0);
            }
            Level::ResourceSpans | Level::Process => open.resource = Draft::default(),
            Level::Reference | Level::Link => open.reference = Reference::default(),
            Level::Pair(_) => {
                open.pair_key = None;
                open.pair_value.clear();
            }
            _ => {}
        }
    }

    /// Ends an object. The spans from `first` on are in it.
    fn end(&mut self, level: Level, first: usize) -> Result<(), Flaw> {
        let open = &mut self.open;
        match level {
            Level::OtlpSpan => open.span.finish(self.spans)?,
            Level::ZipkinSpan => {
                open.span.locate(self.spans);
                open.span.finish(self.spans)?;
            }
            Level::Process => open.resource.locate(self.spans),
            Level::JaegerSpan => {
                let span = &mut open.span.span;
                if let Some(parent) = open.parent
                    && (parent.trace == span.trace || parent.trace == 0)
                {
                    span.parent = parent.id;
                    if parent.follows_from {
                        span.flags.set(Flags::FOLLOWS_FROM);
                    }
                }
                open.span.finish(self.spans)?;
            }
            Level::Link => open.keep_link(),
            Level::Reference => {
                // That is how Jaeger stores OpenTelemetry's links.
                if open.reference.follows_from {
                    open.keep_link();
                }
                let is_better =
                    |known: Reference| known.follows_from && !open.reference.follows_from;
                if open.parent.is_none_or(is_better) {
                    open.parent = Some(open.reference);
                }
            }
            Level::Pair(owner) => {
                if let Some(Some(attribute)) = open.pair_key {
                    let draft =
                        if owner == Owner::Span { &mut open.span } else { &mut open.resource };
                    draft.apply(attribute, &open.pair_value, self.spans);
                }
            }
            Level::ResourceSpans => {
                open.resource.locate(self.spans);
                self.spans.list[first..].iter_mut().for_each(|span| open.resource.own(span));
            }
            _ => {}
        }
        Ok(())
    }

    /// Ends a Jaeger trace, whose spans are those from `first` on.
    fn assign_processes(&mut self, first: usize) -> Result<(), Flaw> {
        let processes = std::mem::take(&mut self.open.processes);
        for span in &mut self.spans.list[first..] {
            let Some(process) = processes.get(&span.service) else {
                let cause = "a span's `processID` is not among the `processes` of its trace";
                return Err(Flaw::new(
                    cause,
                    "export whole traces from Jaeger's UI or /api/traces",
                ));
            };
            process.own(span);
        }
        Ok(())
    }

    fn set(&mut self, field: Field) -> Result<(), Flaw> {
        let Open { span: draft, resource, reference, pair_key, text, .. } = &mut self.open;
        let text = text.as_str();
        match field {
            Field::Trace => draft.span.trace = parse_id(text),
            Field::Id => draft.span.id = parse_span_id(text),
            Field::Parent => draft.span.parent = parse_span_id(text),
            Field::Name => draft.set_name(text, self.spans),
            Field::StartNanos => draft.start = parse_time(text, 1)?.filter(|start| *start > 0),
            Field::EndNanos => draft.end = parse_time(text, 1)?,
            Field::StartMicros => draft.start = parse_time(text, 1000)?.filter(|start| *start > 0),
            Field::DurationMicros => draft.span.duration = parse_time(text, 1000)?.unwrap_or(0),
            Field::ProcessId => draft.span.service = self.spans.intern(text),
            Field::ReferenceType => reference.follows_from = text == "FOLLOWS_FROM",
            Field::ReferenceTrace => reference.trace = parse_id(text),
            Field::ReferenceId => reference.id = parse_span_id(text),
            Field::PairKey => *pair_key = Some(Attribute::named(text)),
            Field::Attribute(Owner::Span, attribute) => draft.apply(attribute, text, self.spans),
            Field::Attribute(Owner::Resource, attribute) => {
                resource.apply(attribute, text, self.spans);
            }
        }
        Ok(())
    }
}

/// A time in ns, from a number of units of so many ns. A negative one becomes impossibly large.
fn parse_time(text: &str, unit: u64) -> Result<Option<u64>, Flaw> {
    if text.is_empty() {
        return Ok(None);
    }
    if let Ok(whole) = text.parse::<u64>() {
        return Ok(Some(whole.saturating_mul(unit)));
    }
    match text.parse::<f64>() {
        Ok(real) if real >= 0.0 => Ok(Some((real * unit as f64) as u64)),
        Ok(_) => Ok(Some(u64::MAX)),
        Err(_) => Err(Flaw::new("the time of a span is not a number", ONE_FORMAT)),
    }
}

/// Reads an object of a level, a list of them, or `null`.
struct Walk<'r, 'a> {
    level: Level,
    reader: &'r mut Reader<'a>,
}

impl<'de> DeserializeSeed<'de> for Walk<'_, '_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<(), D::Error> {
        json.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Walk<'_, '_> {
    type Value = ();

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("an object or a list")
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<(), A::Error> {
        while list.next_element_seed(Walk { level: self.level, reader: self.reader })?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        let Walk { level, reader } = self;
        let first = reader.spans.list.len();
        let mut is_jaeger_trace = false;
        reader.begin(level);
        while map.next_key_seed(Text(&mut reader.open.text))?.is_some() {
            match step(level, &reader.open.text) {
                Step::Enter(Level::Process) => {
                    let id = reader.spans.intern(&reader.open.text);
                    map.next_value_seed(Walk { level: Level::Process, reader })?;
                    reader.open.processes.insert(id, reader.open.resource);
                }
                Step::Enter(level) => {
                    is_jaeger_trace |= level == Level::JaegerSpan;
                    map.next_value_seed(Walk { level, reader })?;
                }
                Step::Read(field) => {
                    map.next_value_seed(Text(&mut reader.open.text))?;
                    reader.set(field).map_err(|flaw| reader.stop::<A::Error>(flaw))?;
                }
                Step::PairValue if reader.open.pair_key != Some(None) => {
                    map.next_value_seed(Text(&mut reader.open.pair_value))?;
                }
                Step::PairValue | Step::Skip => {
                    map.next_value::<IgnoredAny>()?;
                }
                Step::OtherSignal => {
                    reader.pending.set(0);
                    map.next_value::<IgnoredAny>()?;
                }
                Step::Reject(cause, fix) => return Err(reader.stop(Flaw::new(cause, fix))),
            }
        }
        let ended =
            if is_jaeger_trace { reader.assign_processes(first) } else { reader.end(level, first) };
        ended.map_err(|flaw| reader.stop(flaw))
    }
}

/// Reads a value as text into a buffer. An object stands for its value, as OTLP's `AnyValue` does.
struct Text<'t>(&'t mut String);

impl Text<'_> {
    fn show<E: de::Error>(self, value: impl fmt::Display) -> Result<(), E> {
        write!(self.0, "{value}").map_err(E::custom)
    }
}

impl<'de> DeserializeSeed<'de> for Text<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<(), D::Error> {
        self.0.clear();
        json.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Text<'_> {
    type Value = ();

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("any value")
    }

    fn visit_str<E>(self, value: &str) -> Result<(), E> {
        self.0.push_str(value);
        Ok(())
    }

    fn visit_bool<E: de::Error>(self, value: bool) -> Result<(), E> {
        self.show(value)
    }

    fn visit_u64<E: de::Error>(self, value: u64) -> Result<(), E> {
        self.show(value)
    }

    fn visit_i64<E: de::Error>(self, value: i64) -> Result<(), E> {
        self.show(value)
    }

    fn visit_f64<E: de::Error>(self, value: f64) -> Result<(), E> {
        self.show(value)
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<(), A::Error> {
        while list.next_element::<IgnoredAny>()?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        while map.next_key::<IgnoredAny>()?.is_some() {
            map.next_value_seed(Text(self.0))?;
        }
        Ok(())
    }
}
