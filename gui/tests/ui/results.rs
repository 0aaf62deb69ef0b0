//! The page Results: finding, comparing and repeating searches.

use std::fs;
use std::path::Path;

use egui::accesskit::Role;
use egui_kittest::kittest::{NodeT, Queryable};
use hms_inputs::Inputs;
use hms_lab::evolve::{self, scenario};
use hms_machine::Seed;
use hms_results::export::Values;
use hms_search::charts::Charts;
use hms_search::listing::State;
use hms_search::{DATE_FILE, Request, SearchPlan};

use crate::app::App;
use crate::command::Command;
use crate::ui::bench::{Bench, at_the_moment, click, new_user, settle};
use crate::ui::search_page::assert_plots_are_large_and_labels_apart;
use crate::view::page::Page;

/// The only replica fails, and later its host. A trial has few requests, so that searches are quick.
pub(crate) const SCENARIO: &str = r#"version = 1
name = "shop"
run = { duration = "16s", warmup = "2s" }
cluster = { nodes = 3 }
service = [{ name = "api", replicas = 1, startup = "200ms" }]
load = [{ service = "api", arrivals = "5/s", timeout = "500ms", retries = 0 }]
fault = [
  { name = "the process dies", kind = "agent_crash", at = "3s", target = { service = "api" } },
  { name = "its host crashes", kind = "crash", at = "9s", target = { node = 0 } },
]
"#;
const STACK: &str = "supervisor.backoff = '1s'\nplacement.patience = '3s'\nhealth.pause = '2s'";

/// Writes a short search as the command would.
pub(crate) fn search_into(folder: &Path) {
    let inputs = Inputs::from_edited(SCENARIO, STACK, Path::new(""), Seed(1), Default::default())
        .expect("it is right");
    let genes =
        ["supervisor.backoff", "placement.patience", "health.pause"].map(str::to_owned).to_vec();
    let algorithm = Some("nsga2".to_owned());
    let request =
        Request { genes, algorithm, trials: Some(150), no_stress: true, ..Request::default() };
    let plan = SearchPlan::new(&inputs, "mine", &request).expect("it has genes");
    let options = evolve::Options { out: Some(folder.to_owned()), ..Default::default() };
    scenario::run(&plan, &options, &|_| {}, &|| false).expect("the search ends");
}

fn copy(from: &Path, to: &Path) {
    let copied = std::process::Command::new("cp").arg("-r").args([from, to]).status();
    assert!(copied.is_ok_and(|status| status.success()));
}

/// Opens the row that begins with a system and an algorithm.
pub(crate) fn open(bench: &mut Bench, row: &str) {
    bench.get_by_label_contains(&format!("Open {row}")).click();
    settle(bench);
}

fn type_into(bench: &mut Bench, field: &str, text: &str) {
    let field = bench
        .get_all_by_label_contains(field)
        .find(|node| node.accesskit_node().role() == Role::TextInput);
    field.expect("the page has that field").click();
    bench.run_steps(2);
    bench.key_press_modifiers(egui::Modifiers::COMMAND, egui::Key::A);
    bench.event(egui::Event::Text(text.to_owned()));
    settle(bench);
}

/// Among 50 searches, finds one and repeats it with two other populations. That takes five clicks.
pub(crate) fn repeated() -> (tempfile::TempDir, Bench) {
    let (folder, mut bench) = new_user();
    let results = folder.path().join("results");
    search_into(&results.join("shop"));
    for number in 1..50 {
        let other = results.join(format!("other-{number}"));
        copy(&results.join("shop"), &other);
        for file in ["method.json", "launch.json"] {
            let text = fs::read_to_string(other.join(file)).expect("a search has it");
            fs::write(other.join(file), text.replace("shop", &format!("cluster {number}")))
                .expect("it can be written");
        }
    }
    fs::write(results.join("shop").join(DATE_FILE), "2020-02-02T10:00:00Z")
        .expect("it can be written");
    bench.state_mut().want(Command::Go(Page::Start));
    settle(&mut bench);

    click(&mut bench, "Results");
    assert_eq!(bench.state().view.results.rows.len(), 50);
    type_into(&mut bench, "Find a search", "2020-02 NSGA2");
    bench.get_by_role(Role::CheckBox).click();
    settle(&mut bench);
    type_into(&mut bench, "Populations", "4, 8");
    bench.get_by_label("Start 10 searches").click();

    let curves = |app: &App| {
        app.view.results.together.as_ref().map_or(0, |(_, together)| together.ranking.len())
    };
    let has_second_method = |app: &App| curves(app) > 1 || !app.view.messages.is_empty();
    at_the_moment(&mut bench, has_second_method, |bench| {
        assert!(bench.state().view.results.running.is_some(), "{:?}", bench.state().view.messages);
    });
    settle(&mut bench);
    type_into(&mut bench, "Find a search", "shop");
    (folder, bench)
}

#[test]
fn a_search_is_found_and_repeated_with_other_populations_and_their_figure_is_saved() {
    let (folder, mut bench) = repeated();
    let results = &bench.state().view.results;
    let (_, together) = results.together.clone().unwrap();
    let names =
        Vec::from_iter(together.convergence.curves[..3].iter().map(|curve| curve.name.as_str()));
    assert_eq!(names, ["population 16", "population 4", "population 8"]);
    assert_eq!((together.winners.len(), together.faults.len()), (11, 3));

    assert!(results.sentence().contains("% of yours on held-out seeds, against "));

    // The line of a method is the median of what the reports of its searches show.
    let (row, _) = results.ticked_rows().last().unwrap();
    let mut ends = Vec::new();
    for search in &row.searches {
        let report = Charts::read(&search.folder).unwrap().unwrap().convergence.remove(0);
        let (line, dot) = (&report.curves[0].points, report.curves.last().unwrap().points[0]);
        let (point, ..) =
            together.winners.iter().find(|(_, folder, _)| *folder == search.folder).unwrap();
        assert!((point[1] - dot[1]).abs() < 1e-9 && dot[1] < 90.0, "{point:?} {dot:?}");
        ends.push(line[line.len() - 3][1]);
    }
    ends.sort_by(f64::total_cmp);
    let curve = &together.convergence.curves[2];
    assert_eq!(
        (curve.points.last().unwrap()[1], *curve.interval.last().unwrap()),
        (ends[2], [ends[0], ends[4]])
    );

    assert_plots_are_large_and_labels_apart(&mut bench, &["Convergence chart", "Recovery chart"]);
    for label in ["Save the figure", "Save as SVG", "Save its data", "Close"] {
        click(&mut bench, label);
    }
    for file in ["convergence.svg", "convergence.csv"] {
        assert!(
            fs::read_to_string(folder.path().join(file)).unwrap().contains("population 8"),
            "{file}"
        );
    }

    // Each winner has one row with the seed of its search, and no position of the layout.
    let data = fs::read_to_string(folder.path().join("convergence.csv")).unwrap();
    assert!(data.starts_with("method,search_seed,series,sample,seeds,trials,"), "{data}");
    for seed in 1..=5 {
        let row = format!("population 8,{seed},optimized,held_out,40.0,,");
        assert_eq!(data.lines().filter(|line| line.starts_with(&row)).count(), 1, "{data}");
    }

    bench.get_all_by_label_contains("Winner of population 4").next().unwrap().click_accesskit();
    settle(&mut bench);
    bench.get_by_label("Evolution chart");
    assert_eq!(bench.state().view.request.operators.population, Some(4));
}

#[test]
fn a_damaged_or_half_written_folder_is_marked_and_hides_no_other() {
    let (folder, mut bench) = new_user();
    let results = folder.path().join("results");
    search_into(&results.join("whole"));
    for name in ["cut", "garbled", "stopped"] {
        copy(&results.join("whole"), &results.join(name));
    }
    fs::write(results.join("cut/history.parquet"), "PAR1 and no more").unwrap();
    fs::write(results.join("garbled/answer.json"), "{ \"verdict\": ").unwrap();
    fs::remove_file(results.join("stopped/answer.json")).unwrap();
    fs::create_dir(results.join("empty")).unwrap();
    bench.state_mut().want(Command::Go(Page::Results));
    settle(&mut bench);

    assert_eq!(bench.get_all_by_label("damaged").count(), 2);
    bench.get_by_label("history.parquet: the file is cut short");
    click(&mut bench, "continue");
    let state = |name: &str| bench.state().view.results.listed[&results.join(name)].state.clone();
    assert!(
        matches!(state("stopped"), State::Ended(Some(_))) && state("stopped") == state("whole")
    );
}

#[test]
fn searches_of_every_release_are_listed_and_open() {
    let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/stored");
    let (folder, mut bench) = new_user();
    let unpack = "mkdir results && cp -r \"$0/search\" results/first && gunzip -r results/first && \
                  for archive in \"$0\"/results-*.tar.gz; do tar -xzf \"$archive\" search && \
                  mv search \"results/$(basename \"$archive\" .tar.gz)\"; done";
    let unpacked = std::process::Command::new("sh")
        .args(["-c", unpack])
        .arg(&stored)
        .current_dir(&folder)
        .status();
    assert!(unpacked.unwrap().success());
    bench.state_mut().want(Command::Go(Page::Results));
    settle(&mut bench);

    let listed = bench.state().view.results.listed.clone();
    assert_eq!(listed.len(), 7);
    assert!(listed.values().all(|search| matches!(search.state, State::Ended(_))), "{listed:#?}");

    // From the bottom up, since the form below the list covers its last rows once two are ticked.
    for place in (0..listed.len()).rev() {
        bench.get_all_by_role(Role::CheckBox).nth(place).unwrap().click();
        settle(&mut bench);
        bench.get_all_by_label_contains("Open ").nth(place).unwrap().click();
        settle(&mut bench);
        bench.get_by_label("Convergence chart");
        click(&mut bench, "Results");
    }
    assert!(
        bench.query_by_label("damaged").is_none() && bench.state().view.results.together.is_some()
    );
}

#[test]
fn a_comparison_draws_its_searches_while_they_run_and_ends_in_the_figures_of_its_report() {
    let (folder, mut bench) = new_user();
    let campaign = "version = 1\nscenarios = ['shop.toml']\nstack = 'mine.toml'\npresets = []\n\
                    genes = ['supervisor.backoff', 'placement.patience']\nobjectives = ['error_rate']\n\
                    seeds = { first = 1, most = 2, validation = 2, held_out = 6 }\n\
                    [search]\nalgorithms = ['guided', 'random']\npopulation = 6\ntrials = 60\nrepetitions = 3";
    for (name, text) in [("shop.toml", SCENARIO), ("mine.toml", STACK), ("two.toml", campaign)] {
        fs::write(folder.path().join(name), text).unwrap();
    }
    bench.state_mut().want(Command::Open(folder.path().join("two.toml")));
    settle(&mut bench);

    bench.get_by_label("Start the comparison").click();
    let is_drawn = |app: &App| {
        app.view.results.together.is_some()
            || app.view.messages.iter().any(|message| message.is_error)
    };
    at_the_moment(&mut bench, is_drawn, |bench| {
        let view = &bench.state().view;
        assert!(view.results.together.is_some(), "{:?}", view.messages);
        assert!(view.results.comparison.is_none(), "it is drawn before its end");
    });
    settle(&mut bench);
    let view = &bench.state().view;
    let comparison =
        view.results.comparison.as_ref().unwrap_or_else(|| panic!("{:?}", view.messages));
    let of_report = hms_lab::campaign_charts::search_charts(&comparison.folder, "").unwrap();
    assert_eq!(
        format!("{:?}", comparison.charts),
        format!("{:?}", Vec::from_iter(of_report.iter().map(|(_, chart)| chart)))
    );
    assert_eq!(
        Vec::from_iter(view.results.ticked_rows().map(|(row, _)| row.searches.len())),
        [3, 3]
    );

    let winners = comparison.charts[1].sheet();
    assert_eq!(winners.rows(), 6);
    let seeds = winners.columns.iter().find(|column| column.name == "search_seed").unwrap();
    let Values::Texts(seeds) = &seeds.values else { panic!("{seeds:?}") };
    let search = &view.results.listed[&comparison.folder.join("searches/random-2")];
    assert_eq!(seeds[4], search.seed.map(|seed| seed.to_string()));
    assert_plots_are_large_and_labels_apart(&mut bench, &["Convergence chart", "Winners chart"]);

    bench.get_by_label_contains("Winner of random, search 2").click_accesskit();
    settle(&mut bench);
    bench.get_by_label("Evolution chart");
    assert!(bench.state().view.search.as_ref().unwrap().folder.ends_with("searches/random-2"));
}

#[test]
fn a_tie_is_called_equal_and_the_seeds_are_typed_as_they_are_shown() {
    let (folder, mut bench) = new_user();
    let results = folder.path().join("results");
    search_into(&results.join("first"));
    copy(&results.join("first"), &results.join("second"));
    let file = results.join("second/method.json");
    fs::write(&file, fs::read_to_string(&file).unwrap().replace("nsga2", "random")).unwrap();
    bench.state_mut().want(Command::Go(Page::Results));
    settle(&mut bench);
    for row in ["shop, nsga2", "shop, random"] {
        let is_box = |node: &egui_kittest::Node<'_>| node.accesskit_node().role() == Role::CheckBox;
        bench.get_all_by_label_contains(row).find(is_box).unwrap().click();
        settle(&mut bench);
    }
    bench.get_by_label_contains("nsga2 and random are equal: error rate at ");

    bench.get_by_role_and_label(Role::SpinButton, "Search seeds").click();
    bench.run_steps(2);
    bench.key_press_modifiers(egui::Modifiers::COMMAND, egui::Key::A);
    bench.event(egui::Event::Text("1 to 3".to_owned()));
    bench.key_press(egui::Key::Enter);
    settle(&mut bench);
    bench.get_by_label("Start 3 searches");
}

#[test]
fn sweeps_open_from_the_list_of_searches_and_the_start_page_has_no_list() {
    let (folder, mut bench) = new_user();
    let results = folder.path().join("results");
    search_into(&results.join("shop"));
    copy(&crate::ui::fresh::sweep().path().join("sweep"), &results.join("heartbeats"));
    bench.state_mut().want(Command::Go(Page::Start));
    settle(&mut bench);
    assert!(bench.query_by_label("heartbeats").is_none());

    click(&mut bench, "Results");
    bench.get_by_label_contains("Open shop, nsga2");
    bench.get_by_label("Sweeps");
    click(&mut bench, "heartbeats");
    assert_eq!(bench.state().view.page, Page::Experiments);
    crate::ui::bench::save_by_menu(&mut bench, "Tables as CSV", "Configurations");
    assert!(folder.path().join("configurations.csv").is_file());

    // It is among the recent ones now, and still listed once.
    click(&mut bench, "Results");
    bench.get_by_label("heartbeats");
}
