//! Everything that reads files and lines of users, as functions of bytes: for the fuzzer, and for
//! the test that reads all seeds.
//!
//! A parser takes any bytes, or refuses them with a message. What it takes is written and read
//! again where there is a writer.
//!
//! Where several files belong together, lines such as `=== counts.txt` stand between them; the
//! first file has no such line.

use std::fmt::Display;
use std::fs;
use std::io::Read;
use std::path::Path;
use std::sync::Arc;

use flate2::read::GzDecoder;
use hms_dataset::import::{FORMATS, Source, import};
use hms_dataset::monitoring::{TimeUnit, request_rates, round_trip_times};
use hms_dataset::parameters::ParameterFile;
use hms_dataset::rates::{Arrivals, CountSeries};
use hms_dataset::rtt::RttMatrix;
use hms_dataset::trace::{FaultTrace, TraceMeta};
use hms_inputs::text_files;
use hms_inspect::metrics::Query;
use hms_interop::settings::{self, Call, Request, Scope, Setting, System, SystemSettings, Value};
use hms_interop::{model, traces};
use hms_lab::compare::paired;
use hms_machine::{Duration, Seed};
use hms_results::Table;
use hms_scenario::Problem;
use hms_search::summary::Summary;
use hms_study::campaign;

/// Reads bytes; true if it took them.
pub(crate) type Parser = fn(&[u8]) -> bool;

/// Every parser by name. The seeds of each are in the folder of its name.
pub(crate) const ALL: [(&str, Parser); 18] = [
    ("arrivals", arrivals),
    ("campaign", campaign),
    ("conformance", conformance),
    ("expression", expression),
    ("folder", folder),
    ("latencies", latencies),
    ("original", original),
    ("proxies", proxies),
    ("query", query),
    ("rates", rates),
    ("scenario", scenario),
    ("settings", settings),
    ("spans", spans),
    ("stack", stack),
    ("stored", stored),
    ("text", text),
    ("trace", trace),
    ("trial", trial),
];

/// The files of an input: the first without a name.
fn parts(text: &str) -> Vec<(&str, &str)> {
    let mut parts = text.split("\n=== ");
    let first = parts.next().map(|first| ("", first));
    first.into_iter().chain(parts.map(|part| part.split_once('\n').unwrap_or((part, "")))).collect()
}

/// Any bytes as text, as a reader of files would give it.
fn text_of(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Whether it was read; an error can be shown.
fn told<T, E: Display>(read: Result<T, E>) -> bool {
    read.inspect_err(|error| assert!(!error.to_string().is_empty())).is_ok()
}

/// Shows mistakes, as a command does.
fn refused(problems: &[Problem], text: &str) -> bool {
    assert!(!problems.is_empty(), "refused without a reason");
    assert!(
        problems.iter().all(|problem| problem
            .span
            .as_ref()
            .is_none_or(|span| text.get(span.clone()).is_some()))
    );
    assert!(!hms_scenario::render_all(problems, "fuzz.toml", text).is_empty());
    false
}

fn scenario(bytes: &[u8]) -> bool {
    let text = text_of(bytes);
    let parts = parts(&text);
    let files = |name: &str| {
        let found = parts.iter().skip(1).find(|(known, _)| *known == name);
        found.map(|(_, text)| (*text).to_owned()).ok_or_else(|| "there is no such file".to_owned())
    };
    match hms_scenario::parse(parts[0].1, &files) {
        Ok(_) => true,
        Err(problems) => refused(&problems, parts[0].1),
    }
}

fn stack(bytes: &[u8]) -> bool {
    let text = text_of(bytes);
    match hms_trial::parse_stack(&text) {
        Ok(stack) => {
            assert_eq!(hms_trial::parse_stack(&hms_trial::render_stack(&stack)).ok(), Some(stack));
            true
        }
        Err(problems) => refused(&problems, &text),
    }
}

/// A scenario and a stack. If they are taken and small, they also have to run: a value that no
/// parser refuses must not break the simulator.
fn trial(bytes: &[u8]) -> bool {
    const EVENTS: u64 = 5_000;
    let text = text_of(bytes);
    let parts = parts(&text);
    let Ok(document) =
        hms_scenario::parse(parts[0].1, &|_| Err("there is no such file".to_owned()))
    else {
        return false;
    };
    let Ok(stack) = hms_trial::parse_stack(parts.get(1).map_or("version = 1", |(_, text)| text))
    else {
        return false;
    };
    let mut world = document.scenario;
    let is_small = world.cluster.hosts.len() <= 16
        && world.services.iter().all(|service| service.replicas <= 16)
        && world.run.duration <= Duration::from_secs(60);
    if is_small {
        world.run.events_max = world.run.events_max.min(EVENTS);
        told(hms_trial::Trial::new(Arc::new(world), stack, Seed(1)).run());
    }
    true
}

/// Distributed traces in any format. If they are taken, their scenario has to be valid.
fn spans(bytes: &[u8]) -> bool {
    let mut spans = traces::Spans::default();
    let measured = traces::read("spans", bytes, &mut spans).and_then(|_| model::measure(spans));
    if let Ok(model) = &measured {
        let options = hms_interop::scenario::Options::new("fuzz");
        let texts =
            hms_interop::scenario::import(Some(model), &SystemSettings::default(), &options)
                .expect("the default options suit all traces");
        let parsed = hms_scenario::parse(&texts.scenario, &|_| Err("there is no such file".into()));
        assert_eq!(parsed.err(), None, "{}", texts.scenario);
    }
    told(measured)
}

/// Files of HAProxy, nginx and Spring, each after a line with its name. If they are taken, changes
/// to all their calls have to leave files that are taken too.
fn proxies(bytes: &[u8]) -> bool {
    let text = text_of(bytes);
    let source = |(name, text): (&str, &str)| hms_interop::source::Source {
        name: name.to_owned(),
        text: text.to_owned(),
    };
    let mut files: Vec<_> = parts(&text).into_iter().map(source).collect();
    files.sort_by(|one, other| one.name.cmp(&other.name));
    files.dedup_by(|one, other| one.name == other.name);
    let found = match settings::read(&files) {
        Ok(found) => found,
        Err(error) => return told::<(), _>(Err(error)),
    };
    let call = |service: &settings::DeclaredService| Call {
        from: "users".to_owned(),
        to: service.name.clone(),
        ..Call::default()
    };
    let calls: Vec<_> = found.services.iter().take(8).map(call).collect();
    let changes = [
        ("timeout", Value::Duration(Duration::from_millis(250))),
        ("retry.attempts", Value::Integer(2)),
        ("retry.errors", Value::Switch(true)),
        ("connections.per_replica", Value::Integer(8)),
    ]
    .map(|(key, value)| Setting {
        scope: Scope::ALL_CALLS,
        key: key.to_owned(),
        value,
        place: None,
    });
    let request = Request {
        changes: &changes,
        baseline: &found.settings,
        calls: &calls,
        files: &files,
        ..Request::default()
    };
    for system in &found.systems {
        let Ok(export) = settings::export(*system, &request) else { continue };
        let mut patched = files.clone();
        for file in &mut patched {
            if let Some(change) = export.files.iter().find(|change| change.name == file.name) {
                file.text.clone_from(&change.after);
            }
        }
        assert_eq!(settings::read(&patched).err(), None);
    }
    !found.systems.is_empty()
}

/// Manifests and other settings in YAML or JSON. What is read must give a scenario, and must still
/// be read after a patch.
fn settings(bytes: &[u8]) -> bool {
    use hms_interop::{scenario, source};

    let text = text_of(bytes);
    let source = |(name, text): (&str, &str)| source::Source {
        name: if name.is_empty() { "first" } else { name }.to_owned(),
        text: text.to_owned(),
    };
    let files: Vec<source::Source> = parts(&text).into_iter().map(source).collect();
    let found = match settings::read(&files) {
        Ok(found) => found,
        refusal => return told(refusal),
    };
    let texts = scenario::import(None, &found, &scenario::Options::new("fuzz"))
        .expect("the default options suit all settings");
    let parsed = hms_scenario::parse(&texts.scenario, &|_| Err("there is no such file".into()));
    assert_eq!(parsed.err(), None, "{}", texts.scenario);

    let (calls, changes) = changes_of_every_service(&found);
    let baseline = &found.settings;
    let request =
        Request { changes: &changes, baseline, services: &[], calls: &calls, files: &files };
    for system in System::ALL.into_iter().filter(|system| found.systems.contains(system)) {
        let export = match settings::export(system, &request) {
            Ok(export) => export,
            refusal => return told(refusal),
        };
        assert!(!export.applied.is_empty() || !export.unsupported.is_empty() || changes.is_empty());
        let mut patched = files.clone();
        for file in &export.files {
            match patched.iter_mut().find(|old| old.name == file.name) {
                Some(old) => old.text.clone_from(&file.after),
                None => patched.push(source((&file.name, &file.after))),
            }
        }
        let diff = hms_interop::patch::unified_diff(&export.files);
        assert_eq!(settings::read(&patched).err(), None, "{diff}");
    }
    !found.systems.is_empty()
}

/// A call to each declared service, and changes of the kinds that a search makes.
fn changes_of_every_service(found: &SystemSettings) -> (Vec<Call>, Vec<Setting>) {
    let (mut calls, mut changes) = (Vec::new(), Vec::new());
    for name in found.services.iter().map(|service| &service.name) {
        let call =
            Call { from: "users".into(), is_load: true, to: name.clone(), ..Call::default() };
        calls.push(call);
        for (scope, key, value) in [
            (Scope::calls_to(name), "timeout", Value::Duration(Duration::from_millis(250))),
            (Scope::calls_to(name), "retry.attempts", Value::Integer(4)),
            (Scope::calls_to(name), "retry.errors", Value::Switch(true)),
            (Scope::calls_to(name), "outlier.enabled", Value::Switch(true)),
            (Scope::Service(name.clone()), "replicas", Value::Integer(5)),
        ] {
            changes.push(Setting { scope, key: key.to_owned(), value, place: None });
        }
    }
    (calls, changes)
}

/// A query of metrics.
fn query(bytes: &[u8]) -> bool {
    told(Query::parse(&text_of(bytes)))
}

/// A world for campaigns.
const WORLD: &str = "version = 1\n[run]\nduration = \"10s\"\n[cluster]\nnodes = 3\n[[service]]\n\
    name = \"web\"\n[[load]]\nservice = \"web\"\narrivals = \"10/s\"\n";

/// Campaigns of `hms sweep` and `hms evolve`.
fn campaign(bytes: &[u8]) -> bool {
    let place = tempfile::tempdir().expect("there is a folder for temporary files");
    let path = place.path().join("campaign.toml");
    fs::write(place.path().join("world.toml"), WORLD).expect("a temporary file can be written");
    fs::write(&path, bytes).expect("a temporary file can be written");
    let sweep = told(campaign::load(&path));
    let search = told(hms_search::load(&path));
    sweep || search
}

/// The condition of a campaign.
fn expression(bytes: &[u8]) -> bool {
    let escaped: String = text_of(bytes).chars().flat_map(escape).collect();
    let axes = "[axes]\n\"stack.health.timeout\" = [\"1s\", \"2s\"]\n\"scenario.cluster.nodes\" = \
        [3, 4]\n";
    campaign(
        format!(
            "version = 1\nscenario = \"world.toml\"\nreplicates = 1\nwhere = \"{escaped}\"\n{axes}"
        )
        .as_bytes(),
    )
}

fn escape(letter: char) -> Vec<char> {
    match letter {
        '"' | '\\' => vec!['\\', letter],
        _ if letter.is_control() => format!("\\U{:08X}", u32::from(letter)).chars().collect(),
        _ => vec![letter],
    }
}

fn trace(bytes: &[u8]) -> bool {
    let text = text_of(bytes);
    let read = |text: &str| FaultTrace::from_csv(text, TraceMeta::default());
    let Ok(trace) = read(&text) else { return false };
    assert_eq!(read(&trace.to_csv()).as_ref(), Ok(&trace));
    trace.merged();
    true
}

fn rates(bytes: &[u8]) -> bool {
    let text = text_of(bytes);
    let exported = told(
        request_rates(&text, Some("web")).map(|rates| rates.map(|rates| rates.counts().total())),
    );
    let is_export = !matches!(request_rates(&text, None), Ok(None));
    if is_export {
        return exported;
    }
    let Ok(counts) = CountSeries::parse(&text) else { return false };
    assert_eq!(CountSeries::parse(&counts.to_text()), Ok(counts));
    true
}

fn arrivals(bytes: &[u8]) -> bool {
    let Ok(arrivals) = Arrivals::from_csv(&text_of(bytes)) else { return false };
    assert_eq!(Arrivals::from_csv(&arrivals.to_csv()), Ok(arrivals));
    true
}

fn latencies(bytes: &[u8]) -> bool {
    let Ok(matrix) = round_trip_times(&text_of(bytes), Some(TimeUnit::Millis)) else {
        return false;
    };
    assert_eq!(matrix.completed().len(), matrix.len());
    assert!(told(RttMatrix::from_csv(&matrix.to_csv())));
    true
}

/// Published data, and parameters of synthetic ones.
fn original(bytes: &[u8]) -> bool {
    let text = text_of(bytes);
    let _ = TraceMeta::from_json(&text);
    let parameters = ParameterFile::parse(&text).is_ok();
    let imported = FORMATS.map(|info| {
        import(info.format, &Source { name: "any", text: &text, labels: Some(&text) }).is_ok()
    });
    parameters || imported.contains(&true)
}

fn conformance(bytes: &[u8]) -> bool {
    let text = text_of(bytes);
    let lines = text.lines().filter(|line| !line.trim().is_empty());
    lines.map(|line| told(hms_conformance::judge(line))).filter(|taken| *taken).count() > 0
}

/// A file as it stands on disk: encoding and packing.
fn text(bytes: &[u8]) -> bool {
    let place = tempfile::tempdir().expect("there is a folder for temporary files");
    let path = place.path().join("file");
    fs::write(&path, bytes).expect("a temporary file can be written");
    told(text_files::read_text(&path))
}

/// A folder of a run, a sweep or a search.
fn folder(bytes: &[u8]) -> bool {
    let place = tempfile::tempdir().expect("there is a folder for temporary files");
    let text = text_of(bytes);
    for (name, text) in parts(&text).into_iter().skip(1) {
        let is_name =
            |letter: char| letter.is_ascii_alphanumeric() || letter == '.' || letter == '-';
        if !name.is_empty()
            && !name.starts_with('.')
            && name.chars().all(is_name)
            && name.len() < 100
        {
            fs::write(place.path().join(name), text).expect("a temporary file can be written");
        }
    }
    open(place.path())
}

/// A folder of `tests/stored` in which one file is replaced. The first line names it, as in
/// `sweep/runs.parquet`.
fn stored(bytes: &[u8]) -> bool {
    let mut parts = bytes.splitn(2, |byte| *byte == b'\n');
    let name = text_of(parts.next().unwrap_or_default());
    let Some((kind @ ("run" | "sweep" | "search"), name)) = name.split_once('/') else {
        return false;
    };
    let all = Path::new(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .map(|above| above.join("tests/stored"))
        .find(|all| all.is_dir());
    let place = tempfile::tempdir().expect("there is a folder for temporary files");
    unpack(
        &all.expect("the repository has them").join(kind),
        place.path(),
        (name, parts.next().unwrap_or_default()),
    )
    .expect("stored files can be copied");
    open(place.path())
}

fn unpack(from: &Path, to: &Path, (replaced, bytes): (&str, &[u8])) -> std::io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let path = entry?.path();
        let name = path.file_stem().unwrap_or_default();
        if path.is_dir() {
            unpack(&path, &to.join(name), (replaced, bytes))?;
        } else if name == replaced {
            fs::write(to.join(name), bytes)?;
        } else {
            let mut original = Vec::new();
            GzDecoder::new(fs::File::open(&path)?).read_to_end(&mut original)?;
            fs::write(to.join(name), original)?;
        }
    }
    Ok(())
}

fn open(folder: &Path) -> bool {
    let run = hms_results::read(folder);
    if let Ok(run) = &run {
        for table in Table::ALL {
            told(run.table(table));
        }
        told(run.chunk_hashes());
    }
    let sweep = told(campaign::read_stored(folder));
    let side = told(paired::open(&folder.display().to_string()));
    let verdict = Summary::read(folder);
    let search = matches!(verdict, Ok(Some(_)));
    told(verdict);
    told(run) || sweep || side || search
}
