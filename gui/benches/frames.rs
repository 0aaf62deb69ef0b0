//! What a window costs, without one: building frames over a million points and a million events of
//! the trace, opening a stored run, going to an instant.
//!
//! `cargo bench --package hms-gui` prints a table. Times of frames are CPU times of the thread,
//! since others may work on the machine as well; of what is waited for (opening, going to an
//! instant) both are told. Nothing here is asserted: times belong to machines. Words on the command
//! line choose what is measured: `frames` (or the name of a tab, as in `hms-gui --tab`),
//! `steps`, `evolution`, `results`, `open`, `scrub`. The goals stand behind the figures.

use std::sync::Arc;
use std::time::{Duration, Instant as WallInstant};

use cpu_time::{ProcessTime, ThreadTime};
use hms_gui::app::{App, Options};
use hms_gui::command::{Command, Draft};
use hms_gui::view::RunId;
use hms_gui::view::draft::Model;
use hms_gui::view::graph::Selection;
use hms_gui::view::optimization::{Family, ObjectiveCharts, Optimization};
use hms_gui::view::page::{Page, Tab};
use hms_gui::view::run::{Origin, RunView};
use hms_gui::worker::{Ask, Report, Request, Workers, run};
use hms_inputs::Inputs;
use hms_inspect::session::{Chronicle, Session};
use hms_machine::{AgentId, Cause, Instant, NodeId, Record, Rung, Seed};
use hms_results::Build;
use hms_search::Objective;
use hms_search::charts::{Evolution, Fate, Individual};
use hms_trial::{Detail, TraceKind, TraceRow};

const QUICKSTART: &str = include_str!("../../experiments/scenarios/quickstart.toml");
const EVENTS: usize = 1_000_000;
const POINTS: usize = 1_000_000;
const CANDIDATES: usize = 5_000;
const FRAMES: usize = 300;
/// Windows, in points: the usual one, and the largest that the pages are made for.
const SIZES: [egui::Vec2; 2] = [egui::vec2(1_400.0, 900.0), egui::vec2(2_560.0, 1_440.0)];

fn main() {
    // Cargo hands over `--bench` as well.
    let words: Vec<String> =
        std::env::args().skip(1).filter(|word| !word.starts_with('-')).collect();
    let chosen = |name: &str| words.is_empty() || words.iter().any(|word| word == name);
    let is_chosen = |tab: &Tab| chosen("frames") || chosen(&tab.title().to_lowercase());
    let tabs: Vec<Tab> =
        [Tab::Timeline, Tab::Hosts, Tab::Figures].into_iter().filter(is_chosen).collect();
    if !tabs.is_empty() {
        all_frames(&tabs);
    }
    if chosen("frames") || chosen("steps") {
        steps();
    }
    if chosen("frames") || chosen("sweep") {
        sweep();
    }
    if chosen("frames") || chosen("evolution") {
        evolution();
    }
    if chosen("frames") || chosen("results") {
        results();
    }
    if chosen("open") {
        open();
    }
    if chosen("scrub") {
        scrub();
    }
}

/// What the process holds in memory, MB, where the system tells.
fn resident() -> f64 {
    let pages = std::fs::read_to_string("/proc/self/statm").ok();
    let pages = pages
        .and_then(|text| text.split_whitespace().nth(1).and_then(|word| word.parse::<f64>().ok()));
    pages.map_or(f64::NAN, |pages| pages * 4_096.0 / 1e6)
}

fn all_frames(tabs: &[Tab]) {
    let inputs = inputs(QUICKSTART, Detail::Changes);
    let chronicle = Chronicle::of(&inputs, inputs.trial().run().expect("the quickstart runs"));
    let large = enlarged(&chronicle);
    let began = WallInstant::now();
    let run = RunView::new(RunId(1_000), Origin::default(), large);
    println!(
        "index over {EVENTS} events and {POINTS} points a curve, on a worker: {:.2} s",
        began.elapsed().as_secs_f64()
    );
    let memory: usize = run.lanes.iter().map(hms_gui::view::lanes::Lane::memory).sum();
    let trace = size_of_val(&run.chronicle.trace[..]);
    let series: usize = run.series.iter().map(hms_gui::view::pyramid::Pyramid::memory).sum();
    println!(
        "memory of the run: trace {:.0} MB, lanes {:.0} MB ({} of them), series {:.0} MB ({} \
         curves); the process {:.0} MB",
        trace as f64 / 1e6,
        memory as f64 / 1e6,
        run.lanes.len(),
        series as f64 / 1e6,
        run.series.len(),
        resident()
    );
    let twin = RunView::new(RunId(1_001), Origin::default(), run.chronicle.clone());
    let runs = [Arc::new(run), Arc::new(twin)];
    for tab in tabs {
        for size in SIZES {
            frames(*tab, size, &runs);
        }
    }
}

/// A scenario of 50 services in layers, each of which calls up to three others.
fn fifty_services() -> String {
    let mut text = "version = 1\nname = 'fifty'\n[run]\nduration = '40s'\n[cluster]\nnodes = 12\n\
        [[load]]\nname = 'users'\nservice = 'service-0'\narrivals = '10/s'\n\
        [[fault]]\nkind = 'gray'\nat = '10s'\nfor = '20s'\nerrors = 0.5\ntarget = { service = 'service-40' }\n"
        .to_owned();
    for service in 0..50 {
        let children = (3 * service + 1..=3 * service + 3).filter(|callee| *callee < 50);
        let shared = (17..40).contains(&service).then_some(40 + service % 10);
        let calls: Vec<String> = children
            .chain(shared)
            .map(|callee| format!("{{ service = 'service-{callee}' }}"))
            .collect();
        text += &format!(
            "[[service]]\nname = 'service-{service}'\nreplicas = 3\ncall = [{}]\n",
            calls.join(", ")
        );
    }
    text
}

/// The pages with the service graph: 50 services, and two runs with a million points a curve.
fn steps() {
    let scenario = fifty_services();
    let (chronicle, _) = Session::again(&inputs(&scenario, Detail::Changes), 1, &mut |_, _| true)
        .expect("the scenario runs");
    let large = enlarged(&chronicle);
    let runs = [1, 2].map(|id| Arc::new(RunView::new(RunId(id), Origin::default(), large.clone())));
    for page in [Page::Model, Page::Simulate] {
        for size in SIZES {
            let mut app = App::new(Options::default());
            app.want(Command::Edit(Draft::Scenario, scenario.clone()));
            app.view.drafts.model = Some(Arc::new(Model::of(chronicle.inputs.clone())));
            app.view.runs = runs.to_vec();
            app.view.page = page;
            app.want(Command::Show(runs[0].id));
            app.want(Command::Overlay(Some(runs[1].id)));
            app.want(Command::Select(Some(Selection::Service("service-3".to_owned()))));
            measure(app, page.title(), size, chronicle.end());
        }
    }
}

/// The view Evolution with fifty generations, in which every fifth candidate has run all seeds.
fn evolution() {
    let generation = |row: usize| row.div_ceil(100);
    let candidate = |row: usize| Individual {
        row,
        generation: generation(row),
        across: generation(row) as f64 + (row % 100) as f64 / 200.0 - 0.25,
        parents: [100, 105].iter().filter_map(|back| row.checked_sub(*back)).collect(),
        operator: "crossover".to_owned(),
        values: Vec::from_iter(row.is_multiple_of(5).then(|| (row * 7_919 % 1_000) as f64 / 5e3)),
        changes: Vec::from_iter((0..4).map(|at| format!("setting {}: 1 → {row}", (row + at) % 40))),
        fate: if row.is_multiple_of(20) { Fate::Replaced } else { Fate::Stopped },
        reason: String::new(),
        kept_until: row.is_multiple_of(20).then(|| generation(row) + 1),
    };
    let candidates = (0..=CANDIDATES).map(candidate).collect();
    let tree = Evolution { candidates, generations: 50, seeds: 24, leader: CANDIDATES };

    let objective = Objective::error_rate();
    let charts = ObjectiveCharts {
        column: objective.column().to_owned(),
        axis_name: String::new(),
        factor: objective.axis().0,
        convergence: Default::default(),
        is_relative: true,
        curves: Vec::new(),
        changes: Vec::new(),
    };
    let optimization = Arc::new(Optimization {
        search: Arc::default(),
        is_campaign: true,
        inputs: None,
        launch: None,
        damage: Vec::new(),
        faults: Default::default(),
        objectives: vec![charts],
        family: Some(Family::of(tree, vec![objective])),
        planes: Vec::new(),
        result: None,
        outcome: None,
        next_steps: Vec::new(),
    });
    for size in SIZES {
        let mut app = App::new(Options::default());
        app.want(Command::Go(Page::Search));
        app.want(Command::ShowEvolution(true));
        app.view.optimization = Some(Arc::clone(&optimization));
        measure(app, "Evolution", size, Instant::ZERO);
    }
}

/// The page Results with 500 searches, of which three methods with five seeds each are ticked.
fn results() {
    let parent = tempfile::tempdir().expect("a temporary folder");
    let model =
        inputs(include_str!("../../experiments/scenarios/self-healing.toml"), Detail::Changes);
    let request = hms_search::Request { trials: Some(200), no_stress: true, ..Default::default() };
    let plan = hms_search::SearchPlan::new(&model, "default", &request).expect("it has genes");
    let first = parent.path().join("0");
    let options = hms_lab::evolve::Options { out: Some(first.clone()), ..Default::default() };
    hms_lab::evolve::scenario::run(&plan, &options, &|_| {}, &|| false).expect("the search ends");

    for number in 1..500 {
        let copy = parent.path().join(number.to_string());
        let copied = std::process::Command::new("cp").arg("-rl").args([&first, &copy]).status();
        assert!(copied.is_ok_and(|status| status.success()));
        let method = std::fs::read_to_string(first.join("method.json")).expect("a search has it");
        let method =
            method.replace("\"population\": 16", &format!("\"population\": {}", 16 + number / 5));
        hms_inputs::files::replace(&copy.join("method.json"), method.as_bytes())
            .expect("it is writable");
    }

    for size in SIZES {
        let began = WallInstant::now();
        let mut results = hms_gui::view::results::Results::default();
        results.take_list(hms_search::listing::list(parent.path()));
        results.arrange();
        println!("listing 500 searches: {:.2} s (goal: 1 s)", began.elapsed().as_secs_f64());

        let keys = Vec::from_iter(results.rows[..3].iter().map(|row| row.key.clone()));
        keys.iter().for_each(|key| results.tick(key, true));
        for search in results.unread() {
            let searched = hms_search::charts::Searched::read(&search).expect("it is whole");
            results.searched.insert(search.folder, searched);
        }
        results.arrange();

        let mut app =
            App::new(Options { results: Some(parent.path().to_owned()), ..Options::default() });
        (app.view.page, app.view.results) = (Page::Results, results);
        measure(app, "Results", size, Instant::ZERO);
    }
}

fn inputs(scenario: &str, detail: Detail) -> Inputs {
    Inputs::from_edited(scenario, "", std::path::Path::new(""), Seed(1), detail)
        .expect("the quickstart is right")
}

/// The quickstart with a trace and a series of a million rows: agents that fail and are restarted
/// again and again.
fn enlarged(chronicle: &Chronicle) -> Chronicle {
    let mut large = chronicle.clone();
    let end = chronicle.end().as_nanos();
    let agents = chronicle.places.agents.len();
    let rows = (0..EVENTS).map(|place| {
        let agent = AgentId::from_index(place / 4 % agents);
        let node = chronicle.places.agents[agent.index()].node;
        let rung = Rung::Restart;
        let cause = Cause::Crash;
        let kind = match place % 4 {
            0 => {
                TraceKind::AgentDown { agent, node, exit: hms_machine::Exit::Abnormal, fault: None }
            }
            1 => TraceKind::Stack {
                node: NodeId(0),
                record: Record::RecoveryStarted { agent, rung, cause, attempt: 1 },
                justified: true,
            },
            2 => TraceKind::AgentStarting { agent, node },
            _ => TraceKind::AgentReady { agent, node },
        };
        TraceRow {
            at: Instant::from_nanos(end / EVENTS as u64 * place as u64),
            seq: place as u64,
            kind,
        }
    });
    large.trace = rows.collect();
    let interval = large.picture.intervals[0];
    let width = chronicle.end().as_secs_f64() / POINTS as f64;
    large.picture.intervals = (0..POINTS)
        .map(|place| hms_results::plots::Interval {
            from: place as f64 * width,
            to: (place + 1) as f64 * width,
            ..interval
        })
        .collect();
    for column in &mut large.columns {
        let known = std::mem::take(&mut column.values);
        column.values =
            (0..POINTS).map(|place| known[place % known.len()] + (place % 7) as f64).collect();
    }
    large
}

fn frames(tab: Tab, size: egui::Vec2, runs: &[Arc<RunView>; 2]) {
    let mut app = App::new(Options { tab: Some(tab), ..Options::default() });
    let run = &runs[0];
    app.view.runs = runs.to_vec();
    app.want(Command::Show(run.id));
    app.want(Command::SelectIncident(Some(0)));
    measure(app, tab.title(), size, run.chronicle.end());
}

/// Builds frames while somebody zooms and scrubs; the picture is cut into triangles as well, as it
/// is before it is drawn.
fn measure(mut app: App, title: &str, size: egui::Vec2, end: Instant) {
    let context = egui::Context::default();
    let window = egui::Rect::from_min_size(egui::Pos2::ZERO, size);
    let mut times = Vec::with_capacity(FRAMES);
    for frame in 0..FRAMES + 20 {
        app.want(Command::Seek(Instant::from_nanos(
            end.as_nanos() / FRAMES as u64 * (frame as u64 % FRAMES as u64),
        )));
        let pointer = egui::pos2(800.0, 200.0);
        let events = vec![
            egui::Event::PointerMoved(pointer),
            egui::Event::Zoom(if frame % 100 < 50 { 1.05 } else { 1.0 / 1.05 }),
        ];
        let input = egui::RawInput {
            screen_rect: Some(window),
            time: Some(frame as f64 / 60.0),
            events,
            ..egui::RawInput::default()
        };
        let began = ThreadTime::now();
        let mut output = context.run_ui(input, |ui| app.frame(ui));
        // There is no graphics card to hand them to.
        output.textures_delta.clear();
        let triangles = context.tessellate(output.shapes, output.pixels_per_point);
        let took = began.elapsed().as_secs_f64() * 1e3;
        // The first frames lay out fonts.
        if frame >= 20 {
            assert!(!triangles.is_empty());
            times.push(took);
        }
    }
    times.sort_by(f64::total_cmp);
    let at = |share: f64| times[((times.len() as f64 * share) as usize).min(times.len() - 1)];
    println!(
        "frame with {:<14} in front, {} x {}: p50 {:.2} ms, p99 {:.2} ms of CPU time (goal: p99 \
         below 8 ms)",
        title,
        size.x,
        size.y,
        at(0.5),
        at(0.99)
    );
}

/// Sweeps of 10,000 short runs: as lines, and as a heat map.
fn sweep() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let scenario = "version = 1\nname = 'short'\nrun = { duration = '1s', warmup = '0s' }\ncluster = { nodes = 2 }\n\
        service = [{ name = 'api', errors = 0.5 }]\nload = [{ name = 'users', service = 'api', arrivals = '20/s' }]";
    std::fs::write(folder.path().join("short.toml"), scenario).expect("it can be written");
    let rates = Vec::from_iter((10..210).map(|rate| format!("{rate}/s")));
    let second_axes = [
        (
            "lines",
            "'stack.health.detector' = ['timeout', 'phi_normal', 'phi_exponential', 'chen', 'chen_s']",
        ),
        ("heat maps", "'stack.retry.attempts' = [1, 2, 3, 4, 5]"),
    ];
    for (name, second) in second_axes {
        let file = folder.path().join("sweep.toml");
        let text = format!(
            "version = 1\nscenario = 'short.toml'\nobjectives = ['client_loss', 'goodput', 'latency_p50']\n\
            [axes]\n'scenario.load[0].arrivals' = {rates:?}\n{second}"
        );
        std::fs::write(&file, text).expect("it can be written");
        let campaign = hms_study::campaign::load(&file).expect("it is valid");
        let out = folder.path().join(name);
        let options = hms_lab::sweep::Options { out: Some(out.clone()), ..Default::default() };
        hms_lab::sweep::run(&campaign, &options, &|_| {}, &|| false).expect("it runs");
        let began = WallInstant::now();
        let snapshot = hms_study::campaign::Snapshot::read(&out).expect("it can be read");
        let mut app = App::new(Options::default());
        app.want(Command::Go(Page::Experiments));
        app.view.experiments.measured =
            hms_lab::campaign_charts::sweep_objectives(&snapshot.layout);
        app.view.experiments.shown = Some(Arc::new(snapshot));
        app.view.experiments.plot();
        assert_eq!(app.view.experiments.charts.len(), 3);
        println!("opening {} runs: {:.2} s", campaign.run_count(), began.elapsed().as_secs_f64());
        measure(app, name, egui::vec2(1_600.0, 1_000.0), Instant::ZERO);
    }
}

/// Opens a stored run with a million rows, as the app does.
fn open() {
    // Three minutes have a few rows less.
    let longer = QUICKSTART.replace("duration = \"3min\"", "duration = \"200s\"");
    let inputs = inputs(&longer, Detail::Full);
    let outcome = inputs.trial().run().expect("the quickstart runs");
    let rows = outcome.recorder.trace.len();
    let folder = std::env::temp_dir().join(format!("hms-gui-bench-{}", std::process::id()));
    hms_results::write(&folder, &inputs, &outcome, &Build::default())
        .expect("the temporary folder takes results");
    drop(outcome);
    for _ in 0..3 {
        let began = WallInstant::now();
        let cpu = ProcessTime::now();
        let chronicle = Chronicle::read(&folder).expect("what was written can be read");
        let read = began.elapsed().as_secs_f64();
        let read_cpu = cpu.elapsed().as_secs_f64();
        let run = RunView::new(RunId(1), Origin::default(), chronicle);
        println!(
            "opening {rows} rows: read {read:.2} s ({read_cpu:.2} s of CPU time), with every \
             index {:.2} s ({:.2} s; goal: below 2 s); the process {:.0} MB, {} lanes",
            began.elapsed().as_secs_f64(),
            cpu.elapsed().as_secs_f64(),
            resident(),
            run.lanes.len()
        );
    }
    std::fs::remove_dir_all(&folder).expect("the folder is ours");
}

/// Goes to random instants of an hour of nine nodes, as the app does: with what was true there,
/// what a node believed, and the messages in flight.
fn scrub() {
    let hour = QUICKSTART.replace("duration = \"3min\"", "duration = \"1h\"");
    let request = Request {
        inputs: inputs(&hour, Detail::Changes),
        replicates: 1,
        first: RunId(1),
        configuration: None,
    };
    let mut workers = Workers::default();
    let began = WallInstant::now();
    workers.start(move |desk| run(desk, &request));
    let mut next = || workers.wait(Duration::from_secs(3_600)).expect("the worker answers");
    let (hour, travel) = loop {
        if let Report::Ran { run, travel } = next() {
            break (run, travel.expect("a single run keeps its instants"));
        }
    };
    println!(
        "an hour of nine nodes: {} events in {:.1} s",
        hour.chronicle.events,
        began.elapsed().as_secs_f64()
    );
    let mut walls = Vec::new();
    let mut times = Vec::new();
    for place in 0..100_u64 {
        let instant = Instant::from_nanos(
            (place * 7_919 % 100) * hour.chronicle.end().as_nanos() / 100 + 12_345_678,
        );
        let began = WallInstant::now();
        let cpu = ProcessTime::now();
        assert!(
            travel.ask(Ask::Seek(instant, Some(NodeId(3)))),
            "the thread with the instants lives"
        );
        while !matches!(next(), Report::Moment(_)) {}
        walls.push(began.elapsed().as_secs_f64() * 1e3);
        times.push(cpu.elapsed().as_secs_f64() * 1e3);
    }
    times.sort_by(f64::total_cmp);
    walls.sort_by(f64::total_cmp);
    println!(
        "going to an instant of it: p50 {:.0} ms, p99 {:.0} ms of CPU time (wall {:.0} ms, {:.0} \
         ms; goal: below 200 ms); the process {:.0} MB",
        times[50],
        times[98],
        walls[50],
        walls[98],
        resident()
    );
}
