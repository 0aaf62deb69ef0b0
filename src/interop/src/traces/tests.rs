use std::io::Read;

use prost::encoding::{bytes, encode_varint, fixed64, int32};

use super::*;

const START: u64 = 1_700_000_000_000_000_000;

/// In every format: `web` serves `GET /` for 9 ms, and after 1 ms calls `db`, which fails in 2 ms.
const OTLP: &str = r#"{"resourceSpans":[{"scopeSpans":[{"spans":[{"traceId":"0a","spanId":"01",
"name":"GET /","kind":2,"startTimeUnixNano":"1700000000000000000",
"endTimeUnixNano":1700000000009000000,
"attributes":[{"key":"password","value":{"stringValue":"hunter2"}}]}]}],
"resource":{"attributes":[{"value":{"stringValue":"web"},"key":"service.name"}]}}]}
{"resourceLogs":[{}]}
{"resourceSpans":[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"db"}}]},
"scopeSpans":[{"spans":[{"traceId":"0a","spanId":"02","parentSpanId":"01","name":"read",
"kind":"SPAN_KIND_SERVER","startTimeUnixNano":"1700000000001000000",
"endTimeUnixNano":"1700000000003000000","status":{"code":2}}]}]}]}"#;

const JAEGER: &str = r#"{"data":[{"traceID":"a","spans":[{"traceID":"a","spanID":"1",
"references":[],"operationName":"GET /","startTime":1700000000000000,"duration":9000,"processID":"p1",
"tags":[{"key":"span.kind","type":"string","value":"server"},{"key":"error","value":false}]},
{"traceID":"a","spanID":"2","operationName":"read","startTime":1700000000001000,"duration":2000,
"references":[{"refType":"FOLLOWS_FROM","traceID":"b","spanID":"7"},
{"refType":"CHILD_OF","traceID":"a","spanID":"1"}],"processID":"p2",
"tags":[{"key":"span.kind","value":"server"},{"key":"error","type":"bool","value":true}]}],
"processes":{"p1":{"serviceName":"web","tags":null},"p2":{"serviceName":"db"}}}],"errors":null}"#;

const ZIPKIN: &str = r#"[[{"traceId":"a","id":"1","name":"GET /","kind":"SERVER",
"timestamp":1700000000000000,"duration":9000,"localEndpoint":{"serviceName":"web"}},
{"traceId":"a","id":"2","parentId":"1","name":"read","kind":"SERVER","timestamp":1700000000001000,
"duration":2000,"localEndpoint":{"serviceName":"db"},"tags":{"error":""}}]]"#;

const CSV: &str = "Timestamp;TraceId;SpanId;ParentSpanId;SpanName;\
SpanKind;ServiceName;Duration;StatusCode\r
2023-11-14 22:13:20;a;1;;GET /;Server;web;9000000;Unset\r
2023-11-14T23:13:20.001+01:00;a;2;1;read;Server;db;2000000;Error\r\n";

fn field(number: u32, value: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    bytes::encode(number, &value.to_vec(), &mut out);
    out
}

fn protobuf(framing: Framing) -> Vec<u8> {
    let mut file = Vec::new();
    for (service, name, id, from, to) in [("web", "GET /", 1, 0, 9), ("db", "read", 2, 1, 3)] {
        let mut span = [field(1, &[10]), field(2, &[id]), field(5, name.as_bytes())].concat();
        int32::encode(6, &2, &mut span);
        fixed64::encode(7, &(START + from * 1_000_000), &mut span);
        fixed64::encode(8, &(START + to * 1_000_000), &mut span);
        if id == 2 {
            span.extend([field(4, &[1]), field(15, &[3 << 3, 2])].concat());
        }
        let pair = [field(1, b"service.name"), field(2, &field(1, service.as_bytes()))].concat();
        let message = field(1, &[field(1, &field(1, &pair)), field(2, &field(2, &span))].concat());
        match framing {
            Framing::Plain => {}
            Framing::Fixed => file.extend((message.len() as u32).to_be_bytes()),
            Framing::Varint => encode_varint(message.len() as u64, &mut file),
        }
        file.extend(message);
    }
    file
}

fn examples() -> Vec<(Format, Vec<u8>)> {
    let texts = [
        (Format::OtlpJson, OTLP),
        (Format::Jaeger, JAEGER),
        (Format::Zipkin, ZIPKIN),
        (Format::Csv { delimiter: b';' }, CSV),
    ];
    let framings = [Framing::Plain, Framing::Fixed, Framing::Varint];
    let binary = framings.map(|framing| (Format::OtlpProtobuf(framing), protobuf(framing)));
    texts.into_iter().map(|(format, text)| (format, text.into())).chain(binary).collect()
}

fn rejection(input: impl Read) -> String {
    read("t", BufReader::new(input), &mut Spans::default()).unwrap_err().to_string()
}

#[test]
fn every_format_is_recognized_and_gives_the_same_spans() {
    for (format, file) in examples() {
        let mut spans = Spans::default();
        assert_eq!(read("t", &file[..], &mut spans), Ok(format));
        let show = |span: &Span| {
            let Span { trace, id, parent, start, duration, kind, .. } = span;
            let service = spans.name(span.service);
            let name = spans.name(span.name);
            let start = start - START;
            let outcome = span.outcome();
            format!(
                "{trace} {id} {parent} {service} {name} {kind:?} {start} {duration} {outcome:?}"
            )
        };
        assert_eq!(
            spans.list.iter().map(show).collect::<Vec<_>>(),
            [
                "10 1 0 web GET / Server 0 9000000 Succeeded",
                "10 2 1 db read Server 1000000 2000000 Error"
            ],
            "{format:?}"
        );
        assert!(!format!("{spans:?}").contains("hunter2"));
    }
}

#[test]
fn a_span_takes_64_bytes() {
    assert_eq!(size_of::<Span>(), 64);
}

#[test]
fn settings_are_not_taken_for_traces() {
    for text in
        ["", "\n#\n#\nglobal\n", "{\"methodConfig\":[]}", "{\"tag\":\"traceId\"}", "a,b\n1,2"]
    {
        assert_eq!(recognize("t", text.as_bytes()), None, "{text}");
    }
}

#[test]
fn a_truncated_file_is_rejected() {
    for (format, file) in examples() {
        let message = rejection(&file[..file.len() - 12]);
        assert!(message.contains("truncated"), "{format:?}: {message}");
    }
}

#[test]
fn no_cut_and_no_changed_byte_makes_a_reader_or_the_model_panic() {
    for (_, file) in examples() {
        for position in 0..file.len() {
            let mut changed = file.clone();
            changed[position] = [b'9', 0xff, b'"'][position % 3];
            for input in [&changed[..], &file[..position]] {
                let mut spans = Spans::default();
                let result =
                    read("t", input, &mut spans).and_then(|_| crate::model::measure(spans));
                assert!(result.err().is_none_or(|error| error.place.file == "t"));
            }
        }
    }
}

#[test]
fn a_mistake_is_told_with_its_line_and_without_the_value() {
    for (text, expected) in [
        (format!("{OTLP}\n{ZIPKIN}"), "t:11: the file mixes formats"),
        (OTLP.replace("{\"code\":2}", "\"hunter2\""), "t:10: an object or a list is expected"),
        (ZIPKIN.replace("2000,", "\"hunter2\","), "t:4: the time of a span is not a number"),
        (ZIPKIN.replace("\"id\":\"2\",", ""), "t:4: a span has no trace id or no span id"),
        (ZIPKIN.replace("tags", "binaryAnnotations"), "t:4: the spans are in Zipkin's format v1"),
        (JAEGER.replace("\"p2\":", "\"p3\":"), "t:8: a span's `processID`"),
        (CSV.replace("\r", "").replace("2000000", "hunter2"), "t:3: the duration of a span"),
        (CSV.replace("2000000", "hunter2"), "t:3: the duration of a span"),
        (CSV.replace("ServiceName", "Owner"), "t: the table has no column for the service"),
        ("{\"resourceSpans\":[]}".to_owned(), "t: the file has no spans"),
        (
            format!("{{\"resourceSpans\":{}", "[".repeat(1000)),
            "t:1: the JSON is not valid: recursion",
        ),
    ] {
        let message = rejection(text.as_bytes());
        assert!(message.starts_with(expected) && !message.contains("hunter2"), "{message}");
    }
}

#[test]
fn blank_rows_of_a_table_are_skipped() {
    let mut spans = Spans::default();
    read("t", format!("{CSV}  \r\n;;;;;;;;\r\n").as_bytes(), &mut spans).unwrap();
    assert_eq!(spans.seen(), 2);
}

#[test]
fn an_endless_value_is_rejected() {
    let endless = CSV.as_bytes().chain(io::repeat(b'x'));
    assert!(rejection(endless).contains("exceeds 8 MiB"));
}

#[test]
fn rows_of_another_container_name_their_service_by_its_pod() {
    let columns = ["trace_id", "span_id", "body", "parent_id", "pod", "start_ms", "duration_ms"];
    let table = SpanTable::new("t", &columns).unwrap();
    assert_eq!(table.columns(), [0, 1, 3, 4, 5, 6]);
    let mut spans = Spans::default();
    for pod in ["cart-store-5f6585d649-fnmft", "cart-store-0", "cart-store-x7k2p", "cart-store"] {
        let row = ["first", "one", "", "root", pod, "0", "1.5"];
        table.push(1, &|column| row[column], &mut spans).unwrap();
    }
    assert_eq!(spans.list.len(), 4);
    for span in &spans.list {
        assert_eq!(
            (spans.name(span.service), span.parent, span.duration),
            ("cart-store", 0, 1_500_000)
        );
    }
}

#[test]
fn a_title_may_stand_above_the_header_and_counts_in_line_numbers() {
    for title in ["sep=;\r\n", "Spans of \"shop;;\r\n\r\n", "\r\n# one\r\n# two\r\n"] {
        for ending in ["\r\n", "\n"] {
            let file = format!("{title}{CSV}").replace("\r\n", ending);
            let mut spans = Spans::default();
            read("t.csv", file.as_bytes(), &mut spans).unwrap();
            assert_eq!(spans.list.len(), 2, "{file}");

            for gap in ["", ending] {
                let damaged = format!("{file}{gap}soon;a;3;1;read;Server;db;1;{ending}");
                let expected = format!("t.csv:{}: the start", damaged.lines().count());
                let message =
                    read("t.csv", damaged.as_bytes(), &mut spans).unwrap_err().to_string();
                assert!(message.starts_with(&expected), "{damaged}{message}");
            }
        }
    }
}

#[test]
fn a_program_that_names_the_columns_is_no_table() {
    let program =
        "import log\ndef f(a, trace_id, span_id, start):\n  g(a, trace_id, span_id, start)";
    assert_eq!(recognize("t.py", program.as_bytes()), None);
}

#[test]
fn a_number_with_separators_is_told_how_to_write_it() {
    for number in ["2,000,000", "2.000.000", "2 000 000", "2,0E+06"] {
        let message = rejection(CSV.replace("2000000", number).as_bytes());
        assert!(message.starts_with("t:3: the duration") && message.contains("decimal point"));
    }
}
