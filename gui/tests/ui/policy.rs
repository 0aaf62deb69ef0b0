//! The tab Policy: a script beside its runs, its mistakes, and its file in other hands.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use egui::accesskit::Role;
use egui::{Key, Modifiers};
use egui_kittest::kittest::Queryable;
use hms_inputs::{Inputs, Paths};
use hms_machine::Seed;
use hms_search::percent;
use tempfile::TempDir;

use crate::app::App;
use crate::command::{Command, Draft};
use crate::ui::bench::{
    ANIMATION, Bench, SCENARIO, click, folder, limit_trials, new_user, press, settle, until,
};
use crate::ui::dropped::drop_on;
use crate::view::page::{Page, Tab};
use crate::worker::{FileWatch, Workers};

/// A detector that never suspects within a run, unless its parameter is lowered.
const PATIENT: &str = r#"const silence = parameter("9s", "200ms", "10s", "Accepted silence.");

fn suspect_after(beat) {
    silence
}
"#;

/// An app with a scenario whose only replica has to be moved, and the script of its detector open.
fn editing() -> (TempDir, Bench, PathBuf) {
    let (folder, mut bench) = new_user();
    let (system, _) = SCENARIO.split_once("[[fault]]").unwrap();
    let system = system.replace("replicas = 3", "replicas = 1").replace("50/s", "10/s");
    let crash = "kind = 'crash'\nat = '3s'\ntarget = { service = 'api', replica = 0 }";
    let scenario = folder.path().join("small.toml");
    fs::write(&scenario, format!("{system}[[fault]]\n{crash}\n")).unwrap();

    drop_on(&mut bench, &[scenario]);
    settle(&mut bench);
    for label in ["Simulate", "Policy", "Failure detector"] {
        click(&mut bench, label);
    }
    let script = folder.path().join("results/policies/detector.rhai");
    (folder, bench, script)
}

fn type_script(bench: &mut Bench, text: &str) {
    bench.get_by_label("Text of the script").focus();
    bench.run_steps(2);
    bench.key_press_modifiers(Modifiers::COMMAND, Key::A);
    bench.run_steps(2);
    bench.get_by_label("Text of the script").type_text(text);
    bench.run_steps(2);
}

fn save(bench: &mut Bench) {
    bench.key_press_modifiers(Modifiers::COMMAND, Key::S);
    settle(bench);
}

/// The error rate of `hms run` on seed 3, with a script or without.
fn error_rate_of_command(folder: &Path, script: Option<&Path>) -> (String, String) {
    let set = script.map(|path| ("stack.script.file".to_owned(), path.display().to_string()));
    let scenario = folder.join("small.toml");
    let paths = Paths { scenario: &scenario, stack: None, overrides: set.as_slice() };

    let inputs = Inputs::load(&paths, Seed(3), Default::default()).unwrap();
    let outcome = inputs.trial().run().unwrap();
    (percent(outcome.objective("client_loss").unwrap()), outcome.hash.to_string())
}

#[test]
fn each_save_runs_the_same_seeds_with_both_policies_and_a_seed_replays() {
    let (folder, mut bench, script) = editing();
    assert_eq!(fs::read_to_string(&script).unwrap(), bench.state().view.drafts.script.text);
    bench.get_by_label_contains("on the same 10 seeds");

    type_script(&mut bench, PATIENT);
    save(&mut bench);
    assert_eq!(fs::read_to_string(&script).unwrap(), PATIENT);
    bench.get_by_label_contains("The built-in policy is better on the same 10 seeds");

    let (built_in, _) = error_rate_of_command(folder.path(), None);
    let (own, hash) = error_rate_of_command(folder.path(), Some(&script));
    click(&mut bench, &format!("Seed 3: {built_in} built-in, {own} yours"));
    let view = &bench.state().view;
    let run = view.run().unwrap();
    assert_eq!((view.tab, &run.chronicle.hash), (Tab::OneFault, &hash));
    assert_eq!(view.overlaid().unwrap().configuration, "built-in");
    let command = view.command_of(run).unwrap();
    assert!(command.ends_with(&format!("--seed 3 --set stack.script.file={}", script.display())));

    // That line would now run another script.
    fs::write(&script, PATIENT.replace("9s", "8s")).unwrap();
    until(&mut bench, "the new text", |app| app.view.drafts.script.text.contains("8s"));
    settle(&mut bench);
    let view = &bench.state().view;
    assert_eq!(view.command_of(view.run().unwrap()), None);
}

#[test]
fn a_save_in_another_editor_runs_too_and_never_replaces_edits_or_is_replaced_by_them() {
    let (_folder, mut bench, script) = editing();
    fs::write(&script, PATIENT).unwrap();
    until(&mut bench, "the new text", |app| app.view.drafts.script.text == PATIENT);
    settle(&mut bench);
    bench.get_by_label_contains("The built-in policy is better");

    let [mine, theirs] = ["2s", "3s"].map(|silence| PATIENT.replace("9s", silence));
    type_script(&mut bench, &mine);
    fs::write(&script, &theirs).unwrap();
    until(&mut bench, "the warning", |app| app.view.policy.is_outdated);
    save(&mut bench);
    assert_eq!(bench.state().view.drafts.script.text, mine);
    assert_eq!(fs::read_to_string(&script).unwrap(), theirs);

    click(&mut bench, "Overwrite the file");
    assert_eq!(fs::read_to_string(&script).unwrap(), mine);
}

#[test]
fn a_scenario_that_has_changed_on_disk_is_not_overwritten_without_a_question() {
    let (folder, mut bench, _) = editing();
    let file = folder.path().join("small.toml");
    let theirs = format!("# theirs\n{}", fs::read_to_string(&file).unwrap());
    for label in ["1 Model", "Add a service"] {
        click(&mut bench, label);
    }

    fs::write(&file, &theirs).unwrap();
    save(&mut bench);
    click(&mut bench, "Load the file, and lose my edits");
    assert_eq!(fs::read_to_string(&file).unwrap(), theirs);
    assert_eq!(bench.state().view.drafts.scenario.text, theirs);
}

#[test]
fn a_broken_or_endless_script_has_its_line_marked_and_keeps_its_text() {
    let (_folder, mut bench, _) = editing();
    let mistakes = [
        ("silence +* 2", "line 4: "),
        ("beat.silense", "there is no field `silense`"),
        ("loop { this.count = 1; }", "look for an endless loop"),
    ];

    for (line, message) in mistakes {
        let text = PATIENT.replace("    silence\n", &format!("    {line}\n"));
        type_script(&mut bench, &text);
        save(&mut bench);

        bench.get_by_label_contains(message);
        let script = &bench.state().view.drafts.script;
        let marked = &script.text[script.problems[0].span.clone().unwrap()];
        // Of an endless loop, only its function is known.
        assert!(
            marked == line || (line.starts_with("loop") && marked.starts_with("fn ")),
            "{marked}"
        );
        assert_eq!(script.text, text);
    }

    type_script(&mut bench, "// not saved");
    let restarted = App::from_saved(Default::default(), bench.state().saved().as_deref());
    assert_eq!(restarted.view.drafts.script.text, "// not saved");
}

#[test]
fn one_button_evolves_the_parameters_of_the_script_and_no_others() {
    let (_folder, mut bench, _) = editing();
    type_script(&mut bench, PATIENT);
    save(&mut bench);
    limit_trials(&mut bench, 100);
    click(&mut bench, "Evolve its parameters");

    let view = &bench.state().view;
    assert_eq!(view.page, Page::Search);
    assert!(!view.is_optimization_stale());
    let result = view.optimization.as_ref().and_then(|search| search.confirmed());
    let changes = &result.unwrap_or_else(|| panic!("{:?}", view.messages)).findings.changes;
    assert!(changes.len() == 1 && changes[0].text.contains("silence"), "{changes:?}");
}

#[test]
fn settings_in_another_folder_bring_their_script_into_the_editor() {
    let (folder, mut bench) = new_user();
    let stack = folder.path().join("mine.toml");
    fs::write(&stack, "version = 1\nscript.file = 'mine.rhai'\n").unwrap();
    fs::write(folder.path().join("mine.rhai"), PATIENT).unwrap();

    bench.state_mut().want(Command::Edit(Draft::Scenario, SCENARIO.to_owned()));
    bench.state_mut().want(Command::Open(stack));
    settle(&mut bench);
    let drafts = &bench.state().view.drafts;
    assert!(drafts.ready().is_some_and(|model| model.stack().script.is_some()));
    assert_eq!(drafts.script.text, PATIENT);
}

#[test]
fn an_experiment_varies_a_parameter_of_the_script_and_opens_a_run_beside_its_rival() {
    let (_folder, mut bench, script) = editing();
    type_script(&mut bench, PATIENT);
    save(&mut bench);
    click(&mut bench, "Experiments");
    bench.state_mut().view.experiments.design.as_mut().unwrap().seeds = 2;
    drop_on(&mut bench, &[script]);
    settle(&mut bench);

    press(&mut bench, Role::ComboBox, "What to vary");
    press(&mut bench, Role::Button, "Script silence");
    click(&mut bench, "Run");
    bench.get_all_by_label("Table").next().unwrap().click();
    settle(&mut bench);
    click(&mut bench, "detector, script silence 9s");

    let view = &bench.state().view;
    let [own, rival] = [view.run(), view.overlaid()].map(|run| &run.unwrap().chronicle.inputs);
    assert_eq!(own.seed(), rival.seed());
    assert!(own.stack().script.is_some() && rival.stack().script.is_none());
}

#[test]
fn a_watched_file_wakes_the_window_only_when_it_changes() {
    let (_guard, folder) = folder();
    let file = folder.join("mine.rhai");
    let mut workers = Workers::default();
    let _watch = FileWatch::start(workers.desk(0), &file);
    let long = Duration::from_secs(600);

    assert!(workers.wait(long).is_some(), "the first look reports");
    assert!(workers.wait(Duration::from_secs(1)).is_none());
    fs::write(&file, PATIENT).unwrap();
    assert!(workers.wait(long).is_some());
}

#[test]
fn undo_never_brings_back_another_script_and_another_model_has_no_runs_of_the_last() {
    let (_folder, mut bench, _) = editing();
    bench.get_by_label("Text of the script").focus();
    bench.run_steps(ANIMATION);
    for label in ["Another script", "Recovery"] {
        click(&mut bench, label);
    }

    bench.get_by_label("Text of the script").focus();
    bench.run_steps(ANIMATION);
    bench.key_press_modifiers(Modifiers::COMMAND, Key::Z);
    bench.run_steps(2);
    assert!(!bench.state().view.drafts.script.is_edited());

    bench.state_mut().want(Command::DrawSystem);
    assert!(bench.state().view.policy.runs.is_none());
}

#[test]
fn latency_p99_is_the_same_figure_under_services_and_under_policy() {
    use crate::ui::bench::{SCENARIO, bench_with, click, folder, settle};
    use hms_trial::ObjectiveKind::{LatencyAllP99, LatencyP99};

    let (_guard, results) = folder();
    let options = crate::app::Options { results: Some(results), ..Default::default() };
    let mut bench =
        bench_with(options, &SCENARIO.replace("replicas = 3\n", "replicas = 3\nerrors = 0.9\n"));
    settle(&mut bench);
    click(&mut bench, "2 Simulate");

    let run = bench.state().view.run().unwrap().clone();
    let [of_all, of_successes] = [LatencyAllP99, LatencyP99]
        .map(|kind| hms_search::time_text(run.chronicle.value(kind).unwrap()));
    assert_ne!(of_all, of_successes);
    assert_eq!([&run.figures[1].name, &run.figures[1].value], ["Latency p99", &of_all]);
    assert_eq!(bench.get_all_by_label_contains("Latency p99").count(), 1, "no chart has its name");

    for label in ["Policy", "Failure detector"] {
        click(&mut bench, label);
    }
    bench.get_by_label("Latency p99");
    let figures = &bench.state().view.policy.runs.as_ref().unwrap().figures;
    assert!(figures.iter().any(|figure| figure.objective.kind == Some(LatencyAllP99)));
}

#[test]
fn the_editor_numbers_the_lines_of_a_template_and_cuts_none() {
    use crate::ui::bench::{click, new_user, settle};

    let (_folder, mut bench) = new_user();
    settle(&mut bench);
    for label in ["Draw a system", "2 Simulate", "Policy", "Failure detector"] {
        click(&mut bench, label);
    }

    let texts = || {
        bench.output().shapes.iter().filter_map(|drawn| match &drawn.shape {
            egui::Shape::Text(text) => Some((text, drawn.clip_rect)),
            _ => None,
        })
    };
    let template = &bench.state().view.drafts.script.text;
    let (script, clip) = texts().find(|(text, _)| text.galley.text() == template).unwrap();
    assert!(script.pos.x + script.galley.size().x <= clip.right());

    let beside =
        texts().filter(|(text, other)| text.pos.x < script.pos.x && other.intersects(clip));
    let numbers: Vec<usize> =
        beside.filter_map(|(text, _)| text.galley.text().parse().ok()).collect();
    assert_eq!(numbers[..5], [1, 2, 3, 4, 5]);
}
