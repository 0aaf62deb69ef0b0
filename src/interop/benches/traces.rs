//! The CPU time and peak memory of reading traces and fitting their model, at two sizes.
//!
//! `cargo bench -p hms-interop --bench traces [-- SPANS]` prints a table. Goals: a million spans in
//! 10 s and 500 MB, and ten times the spans for at most ten times the cost. Memory needs Linux.

use std::env;
use std::error::Error;
use std::fs::{self, File};
use std::io::{self, BufReader, BufWriter, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use cpu_time::ProcessTime;
use hms_interop::scenario::{self, Options};
use hms_interop::settings::SystemSettings;
use hms_interop::traces::Spans;
use hms_interop::{model, traces};

/// A trace is a page with this many sequential calls, each with a client and a server span.
const CALLS: u64 = 12;
const SERVICES: u64 = 30;

/// The table has the median of so many measurements.
const REPETITIONS: usize = 11;
/// With this flag and a file, the program is one measurement.
const IMPORT_FLAG: &str = "--import";

struct Span {
    trace: u64,
    id: u64,
    parent: u64,
    service: u64,
    /// As OTLP numbers it: 2 for a server, 3 for a client.
    kind: u8,
    /// In ns.
    start: u64,
    duration: u64,
}

type Writer = fn(&Span, &mut dyn Write) -> io::Result<()>;

/// The CPU time in s and the peak memory in MB of one import.
type Cost = (f64, Option<u64>);

fn main() -> Result<(), Box<dyn Error>> {
    if let Some(file) = env::args().skip_while(|word| word != IMPORT_FLAG).nth(1) {
        return import(&file);
    }
    let most = env::args().find_map(|word| word.parse().ok()).unwrap_or(1_000_000_u64);
    let folder = tempfile::tempdir()?;
    let header = "trace_id,span_id,parent_id,service,name,kind,start_ns,duration_ns\n";
    let formats: [(&str, &str, Writer); 2] = [("CSV", header, csv), ("OTLP JSON", "", otlp)];
    println!("| format | spans | file, MB | CPU time, s | ratio | peak memory, MB |");
    println!("|---|---|---|---|---|---|");
    for (format, header, write) in formats {
        let files = [most / 10, most].map(|count| (count, folder.path().join(count.to_string())));
        for (count, path) in &files {
            let mut out = BufWriter::new(File::create(path)?);
            out.write_all(header.as_bytes())?;
            let mut spans = (1..).flat_map(trace).take(*count as usize);
            spans.try_for_each(|span| write(&span, &mut out))?;
            out.flush()?;
        }
        // The sizes take turns, so that other load on the machine meets both.
        let mut costs = [Vec::new(), Vec::new()];
        for _ in 0..REPETITIONS {
            costs[0].push(mean_cost(&files[0].1, 10)?);
            costs[1].push(mean_cost(&files[1].1, 1)?);
        }
        for ((count, path), own) in files.iter().zip(&costs) {
            let size = fs::metadata(path)?.len() / 1_000_000;
            let seconds = median(own.iter().map(|cost| cost.0));
            // A machine's speed drifts, so each time is compared with its neighbour.
            let ratio = median(own.iter().zip(&costs[0]).map(|(cost, small)| cost.0 / small.0));
            let peak = own.iter().filter_map(|cost| cost.1).max();
            let peak = peak.map_or("unknown".to_owned(), |peak| peak.to_string());
            println!("| {format} | {count} | {size} | {seconds:.3} | {ratio:.1} | {peak} |");
        }
    }
    Ok(())
}

fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

/// Imports a file so many times, each in a new process as the command does. A process that has
/// imported before gets a small file's memory for free.
fn mean_cost(file: &Path, times: u32) -> Result<Cost, Box<dyn Error>> {
    let mut cost = (0.0, None);
    for _ in 0..times {
        let mut command = Command::new(env::current_exe()?);
        let output = command.arg(IMPORT_FLAG).arg(file).stderr(Stdio::inherit()).output()?;
        let (seconds, peak): Cost = serde_json::from_slice(&output.stdout)?;
        cost = (cost.0 + seconds / f64::from(times), cost.1.max(peak));
    }
    Ok(cost)
}

/// Imports a file, and prints the cost.
fn import(file: &str) -> Result<(), Box<dyn Error>> {
    let began = ProcessTime::now();
    let mut spans = Spans::default();
    traces::read(file, BufReader::new(File::open(file)?), &mut spans)?;
    let model = model::measure(spans)?;
    scenario::import(Some(&model), &SystemSettings::default(), &Options::new("bench"))?;
    let cost: Cost = (began.elapsed().as_secs_f64(), peak_megabytes());
    Ok(serde_json::to_writer(io::stdout(), &cost)?)
}

fn trace(number: u64) -> Vec<Span> {
    let begin = 1_700_000_000_000_000_000 + number * 10_000_000;
    let span = |id, parent, service, kind, start, duration| Span {
        trace: number,
        id,
        parent,
        service,
        kind,
        start,
        duration,
    };
    let mut spans = Vec::new();
    let mut now = begin;
    for call in 1..=CALLS {
        let scattered = (number * CALLS + call).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 42;
        let duration = 1_000_000 + scattered;
        let callee = 1 + (number % 7 * 3 + call) % SERVICES;
        spans.push(span(2 * call, 1, 0, 3, now, duration));
        spans.push(span(2 * call + 1, 2 * call, callee, 2, now + 200_000, duration / 2));
        now += duration;
    }
    spans.push(span(1, 0, 0, 2, begin, now - begin + 500_000));
    spans
}

fn csv(span: &Span, out: &mut dyn Write) -> io::Result<()> {
    let Span { trace, id, parent, service, kind, start, duration } = span;
    writeln!(out, "{trace:032x},{id:016x},{parent:016x},s{service},Get,{kind},{start},{duration}")
}

fn otlp(span: &Span, out: &mut dyn Write) -> io::Result<()> {
    let Span { trace, id, parent, service, kind, start, duration } = span;
    let text = |key: &str, value: &str| {
        format!(r#"{{"key":"{key}","value":{{"stringValue":"{value}"}}}}"#)
    };
    let resource = text("service.name", &format!("s{service}"));
    let attributes = ["http.method", "url.scheme", "net.peer.ip", "thread.name", "enduser.id"]
        .map(|key| text(key, "a value of a usual length"))
        .join(",");
    let end = start + duration;
    write!(out, r#"{{"resourceSpans":[{{"resource":{{"attributes":[{resource}]}},"#)?;
    write!(out, r#""scopeSpans":[{{"spans":[{{"traceId":"{trace:032x}","spanId":"{id:016x}","#)?;
    write!(out, r#""parentSpanId":"{parent:016x}","name":"Get","kind":{kind},"#)?;
    write!(out, r#""startTimeUnixNano":"{start}","endTimeUnixNano":"{end}","#)?;
    writeln!(out, r#""attributes":[{attributes}]}}]}}]}}]}}"#)
}

fn peak_megabytes() -> Option<u64> {
    let status = fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    Some(line.split_whitespace().next()?.parse::<u64>().ok()? * 1024 / 1_000_000)
}
