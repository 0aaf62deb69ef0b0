//! The page Experiments: its form, sweeps of the command, stopping, and the studies of the manual.

use std::fs;
use std::path::Path;

use crate::app::Options;
use crate::command::{Command, Draft};
use crate::view::experiment::{CampaignFiles, Compared, Design, STUDIES, Varied};
use egui_kittest::kittest::Queryable;
use hms_inputs::{Inputs, Paths};
use hms_lab::campaign_charts::{Axes, sweep_charts, sweep_charts_with};
use hms_machine::Seed;
use hms_results::plots::BASELINE_COLOR;
use hms_study::campaign;
use tempfile::TempDir;

use crate::ui::bench::{
    Bench, SCENARIO, bench_with, click, folder, new_user, settle, type_into, until,
};
use crate::ui::dropped::drop_on;

/// The page with the small scenario, and a changed form.
fn form(change: impl FnOnce(&mut Design)) -> (TempDir, Bench) {
    let (guard, path) = folder();
    let options =
        Options { results: Some(path.join("results")), exports: Some(path), ..Options::default() };
    let mut bench =
        bench_with(options, &SCENARIO.replace("replicas = 3", "replicas = 2\nerrors = 0.2"));
    settle(&mut bench);
    click(&mut bench, "Experiments");
    change(bench.state_mut().view.experiments.design.as_mut().expect("it has a form"));
    settle(&mut bench);
    (guard, bench)
}

pub(crate) fn names_of_curves(bench: &Bench) -> Vec<String> {
    let view = &bench.state().view;
    assert!(!view.experiments.charts.is_empty(), "{:?}", view.messages);
    view.experiments.charts[0].chart.curves.iter().map(|curve| curve.name.clone()).collect()
}

/// As text, since NaN equals nothing.
fn assert_plots_as_the_command(bench: &Bench, folder: &Path) {
    let shown =
        Vec::from_iter(bench.state().view.experiments.charts.iter().map(|plotted| &plotted.chart));
    let of_command = Vec::from_iter(
        sweep_charts(folder).expect("it is a sweep").into_iter().map(|(_, chart)| chart),
    );
    assert!(!shown.is_empty(), "{:?}", bench.state().view.messages);
    assert_eq!(format!("{shown:?}"), format!("{of_command:?}"));
}

#[test]
fn the_saved_campaign_gives_the_same_charts_and_a_configuration_opens_one_of_its_runs() {
    let (folder, mut bench) = form(|design| design.seeds = 3);
    let stack = folder.path().join("hasty \"one\".toml");
    let script = folder.path().join("mine.rhai");
    fs::write(&stack, "retry.attempts = 1").unwrap();
    fs::copy("../experiments/scripts/detector.rhai", &script).unwrap();
    drop_on(&mut bench, &[stack, script]);
    settle(&mut bench);
    click(&mut bench, "Run");
    assert_eq!(names_of_curves(&bench), ["your settings", "hasty \"one\"", "mine"]);
    assert!(bench.query_by_label("What to vary").is_none(), "a result has no form beside it");
    for label in ["Experiment again…", "Save the campaign", "Show the last result"] {
        click(&mut bench, label);
    }
    let saved = campaign::load(&folder.path().join("small-experiment/campaign.toml")).unwrap();
    let (_elsewhere, out) = crate::ui::bench::folder();
    let options = hms_lab::sweep::Options { out: Some(out.join("sweep")), ..Default::default() };
    hms_lab::sweep::run(&saved, &options, &|_| {}, &|| false).unwrap();
    assert_plots_as_the_command(&bench, &out.join("sweep"));

    bench.get_all_by_label("Table").next().unwrap().click();
    settle(&mut bench);
    click(&mut bench, "your settings, request rate of users 50/s");
    let runs = hms_results::Columns::read(&out.join("sweep").join(campaign::RUNS)).unwrap();
    assert!(
        runs.text("trace_hash").unwrap()[3..6]
            .contains(&bench.state().view.run().unwrap().chronicle.hash)
    );
}

#[test]
fn a_long_sweep_asks_first_plots_while_it_runs_and_keeps_its_runs_when_it_is_stopped() {
    let (folder, mut bench) = form(|design| {
        design.varied = Some(Varied {
            path: "scenario.run.duration".to_owned(),
            values: "10s, 20h".to_owned(),
        });
        design.compared = Compared::Nothing;
        design.seeds = 5_000;
    });
    click(&mut bench, "Run");
    bench.get_by_label_contains("This experiment would take about");
    let sweep = folder.path().join("results/small-experiment");
    assert!(!sweep.exists());
    bench.get_by_label("Run it anyway").click();
    until(&mut bench, "a first point", |app| !app.view.experiments.charts.is_empty());
    click(&mut bench, "Stop");
    let kept = campaign::Snapshot::read(&sweep).unwrap().ends.iter().flatten().count();
    assert!(kept > 0);
    bench.get_by_label_contains(&format!("Stopped after {kept} of 10000 runs"));

    bench.get_by_label("Continue");
    bench.state_mut().want(Command::Edit(Draft::Stack, "retry.attempts = 1".to_owned()));
    let varied = Varied { path: "scenario.run.duration".to_owned(), values: "1, 2".to_owned() };
    bench.state_mut().view.experiments.design.as_mut().unwrap().varied = Some(varied);
    settle(&mut bench);
    for label in ["Experiment again…", "Run"] {
        click(&mut bench, label);
    }
    bench.get_by_label_contains("Check Vary and Compare: ");
    bench.state_mut().view.messages.clear();
    click(&mut bench, "Show the last result");
    bench.get_by_label_contains("These results are from before your last change");
}

#[test]
fn a_stopped_sweep_continues_from_its_folder_alone() {
    let whole = crate::ui::fresh::sweep();
    let (folder, mut bench) = new_user();
    let stopped = folder.path().join("stopped");
    let options = hms_lab::sweep::Options {
        out: Some(stopped.clone()),
        limit: Some(3),
        ..Default::default()
    };
    let campaign = campaign::load(&whole.path().join("sweep.toml")).unwrap();
    hms_lab::sweep::run(&campaign, &options, &|_| {}, &|| false).unwrap();
    fs::remove_file(whole.path().join("small.toml")).unwrap();
    bench.state_mut().want(Command::Open(stopped.clone()));
    settle(&mut bench);
    click(&mut bench, "Continue");
    assert_plots_as_the_command(&bench, &whole.path().join("sweep"));
    assert_plots_as_the_command(&bench, &stopped);
}

#[test]
fn sweeps_of_earlier_releases_open() {
    let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/stored");
    for unpack in [
        "cp -r \"$0/sweep\" . && gunzip -r sweep",
        "tar -xzf \"$0/results-02af012d.tar.gz\"",
        "tar -xzf \"$0/results-76e678f1.tar.gz\"",
    ] {
        let (folder, mut bench) = new_user();
        assert!(
            std::process::Command::new("sh")
                .args(["-c", unpack])
                .arg(&stored)
                .current_dir(&folder)
                .status()
                .unwrap()
                .success()
        );
        bench.state_mut().want(Command::Open(folder.path().join("sweep")));
        settle(&mut bench);
        assert_plots_as_the_command(&bench, &folder.path().join("sweep"));
    }
}

#[test]
fn your_settings_have_the_colour_of_the_baseline() {
    let (_folder, mut bench) = form(|design| design.seeds = 2);
    click(&mut bench, "Run");
    assert_eq!(names_of_curves(&bench), ["your settings", "haste"]);
    assert_eq!(bench.state().view.experiments.charts[0].chart.color_places(), [BASELINE_COLOR, 0]);
}

#[test]
fn the_study_of_detectors_has_the_chart_of_the_manual_and_answers_its_question() {
    let (folder, mut bench) = form(|_| {});
    for label in [STUDIES[2].1, "Run"] {
        click(&mut bench, label);
    }

    let axes = Axes {
        across: Some("suspicion_mean".to_owned()),
        up: Some("mistake_recurrence".to_owned()),
        are_logarithmic: [false, true],
    };
    let of_manual = sweep_charts_with(&folder.path().join("results/detectors"), &axes).unwrap();
    let shown = &bench.state().view.experiments.charts[0].chart;
    assert_eq!(format!("{shown:?}"), format!("{:?}", of_manual[0].1));
    bench.get_by_label_contains(" times fewer mistakes.");
}

#[test]
fn a_sampled_sweep_shows_which_settings_matter() {
    let (folder, mut bench) = new_user();
    let lossy =
        SCENARIO.replace("replicas = 3", "replicas = 3\nerrors = 0.2").replace("50/s", "10/s");
    fs::write(folder.path().join("small.toml"), lossy).unwrap();
    let campaign = "version = 1\nname = 'sample'\nscenario = 'small.toml'\nreplicates = 1\n\
                    objectives = ['error_rate']\nsample = { points = 128 }\n[axes]\n\
                    'scenario.service.api.errors' = { low = 0.0, high = 0.9 }\n\
                    'stack.health.pause' = { low = '400ms', high = '600ms' }";
    fs::write(folder.path().join("sample.toml"), campaign).unwrap();
    bench.state_mut().want(Command::Open(folder.path().join("sample.toml")));
    settle(&mut bench);
    bench.get_by_label("400ms to 600ms");
    bench.get_by_label_contains("128 runs: about ");
    click(&mut bench, "Run");

    let sweep = folder.path().join("results/sample");
    let settings = ["scenario.service.api.errors", "stack.health.pause"];
    let of_command = [None, Some(settings[0]), Some(settings[1])].map(|across| {
        let axes = Axes { across: across.map(str::to_owned), ..Axes::default() };
        sweep_charts_with(&sweep, &axes).unwrap().remove(0).1
    });
    let shown = bench.state().view.experiments.charts.iter().map(|plotted| &plotted.chart);
    assert_eq!(format!("{:?}", shown.collect::<Vec<_>>()), format!("{of_command:?}"));
    bench.get_by_label_contains("Service api errors matters most");
}

/// The page with a form for a sample of two values.
pub(crate) fn sampled() -> (TempDir, Bench) {
    let (folder, mut bench) = form(|design| design.seeds = 2);
    click(&mut bench, "A sample");
    let design = bench.state_mut().view.experiments.design.as_mut().expect("it has a form");
    let sample = design.sample.as_mut().expect("it has a sample");
    assert_eq!(sample.configurations(), Ok(256), "the first form can run");
    sample.ranges.clear();
    sample.points = 130;
    settle(&mut bench);

    for typed in ["scenario.service.api.errors", "stack.retry.attempts"] {
        click(&mut bench, "Add a range");
        bench.event(egui::Event::Text(typed.to_owned()));
        bench.run_steps(2);
        bench.key_press(egui::Key::Enter);
        settle(&mut bench);
    }
    type_into(&mut bench, "Range of Service api errors", "0.3 to 0.7");
    (folder, bench)
}

#[test]
fn a_sample_from_the_form_states_its_time_and_its_headline_follows_the_stored_intervals() {
    let (folder, mut bench) = sampled();
    bench.get_by_label_contains("256 runs: about ");

    click(&mut bench, "Run");

    let sweep = campaign::Snapshot::read(&folder.path().join("results/small-experiment")).unwrap();
    assert_eq!(sweep.layout.design.as_ref().unwrap().counts(), (128, 0));
    let state = &bench.state().view.experiments;
    assert_eq!(state.charts[1].points.len(), sweep.campaign.configurations.len());

    let effects = hms_results::Columns::read(&sweep.folder.join(campaign::EFFECTS)).unwrap();
    let first = effects.text("objective").unwrap().iter().position(|name| name == "client_loss");
    let [low, high] = ["total_low", "total_high"]
        .map(|name| effects.number(name).unwrap()[first.unwrap()..][..2].to_vec());
    let are_apart = low[0] > high[1] || low[1] > high[0];
    let said = if are_apart { " matters most" } else { "their intervals overlap" };
    assert!(state.sentence.contains(said), "{low:?} {high:?}: {}", state.sentence);
}

#[test]
fn a_sample_has_its_points_before_it_has_effects() {
    let (folder, mut bench) = sampled();
    click(&mut bench, "Save the campaign");
    let campaign = campaign::load(&folder.path().join("small-experiment/campaign.toml")).unwrap();
    let begun = folder.path().join("begun");
    let options =
        hms_lab::sweep::Options { out: Some(begun.clone()), limit: Some(9), ..Default::default() };
    hms_lab::sweep::run(&campaign, &options, &|_| {}, &|| false).unwrap();
    bench.state_mut().want(Command::Open(begun));
    settle(&mut bench);

    let charts = &bench.state().view.experiments.charts;
    assert_eq!([charts[0].points.len(), charts[1].points.len()], [9, 9]);
}

#[test]
fn the_first_form_of_every_built_in_scenario_is_a_valid_campaign() {
    let (_guard, path) = folder();
    let mut count = 0;
    for file in fs::read_dir("../experiments/scenarios").unwrap().map(|entry| entry.unwrap().path())
    {
        // Some need data that are not shipped.
        let Ok(model) = Inputs::load(
            &Paths { scenario: &file, stack: None, overrides: &[] },
            Seed(1),
            Default::default(),
        ) else {
            continue;
        };
        let design = Design::first(&model, &Varied::choices(&model));
        let files =
            CampaignFiles::of(&design, &[hms_search::Objective::error_rate()], &model).unwrap();
        let campaign = campaign::load(&files.write(&path.join("campaign")).unwrap())
            .unwrap_or_else(|error| panic!("{file:?}: {error}"));
        assert_eq!(Ok(campaign.run_count()), design.runs());
        count += 1;
    }
    assert!(count >= 10);
}

#[test]
fn a_campaign_with_a_built_in_scenario_states_its_time_and_a_misspelt_one_its_mistake() {
    let (folder, mut bench) = new_user();
    let file = folder.path().join("attempts.toml");
    for (scenario, said) in [("self-healing", "4 runs: about "), ("self-heeling", "neither a file")]
    {
        let axes = "[axes]\n'stack.retry.attempts' = [1, 3]";
        fs::write(&file, format!("version = 1\nscenario = '{scenario}'\nreplicates = 2\n{axes}"))
            .unwrap();
        bench.state_mut().want(Command::Open(file.clone()));
        settle(&mut bench);
        bench.get_by_label_contains(said);
    }
}

#[test]
fn a_study_of_the_manual_says_what_it_compares_before_it_runs() {
    let (folder, mut bench) = form(|_| {});
    click(&mut bench, STUDIES[0].1);
    bench.get_by_label("no control, CoDel, DAGOR, built-in shedding");

    for (name, _) in STUDIES {
        let written = CampaignFiles::of_study(name).write(&folder.path().join(name)).unwrap();
        let original = format!("../experiments/campaigns/{name}.toml");
        let first_runs = |file: &Path| {
            if let Ok(search) = hms_search::load(file) {
                return vec![search.scenarios[0].inputs.run_id().to_owned()];
            }
            let configurations = campaign::load(file).unwrap().configurations;
            let runs = configurations.iter().map(|configuration| configuration.inputs().run_id());
            runs.map(str::to_owned).collect::<Vec<_>>()
        };
        assert_eq!(first_runs(&written), first_runs(Path::new(&original)), "{name}");
    }
}

#[test]
fn a_stack_without_a_detector_has_no_time_to_suspect() {
    let (_folder, mut bench) = form(|design| {
        design.compared = Compared::Stacks(vec!["off".to_owned()]);
        design.seeds = 2;
    });
    let crash = "\n[[fault]]\nkind = 'crash'\nat = '2s'\nfor = '2s'\ntarget = { node = 1 }\n";
    bench.state_mut().want(Command::Edit(Draft::Scenario, format!("{SCENARIO}{crash}")));
    settle(&mut bench);
    click(&mut bench, "Run");

    let charts = &bench.state().view.experiments.charts;
    let chart = charts.iter().find(|plotted| plotted.chart.title.starts_with("Time to suspect"));
    let is_plotted = |name: &str| {
        let mut curves = chart.unwrap().chart.curves.iter().filter(|curve| curve.name == name);
        curves.any(|curve| curve.points.iter().any(|[_, seconds]| seconds.is_finite()))
    };
    assert!(is_plotted("your settings") && !is_plotted("off"));
}
