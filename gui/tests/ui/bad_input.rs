//! Mistakes are reported in the app, which stays alive and loses no edit.

use crate::command::{Command, Draft};
use egui_kittest::kittest::Queryable;

use crate::ui::bench::{Bench, SCENARIO, bench, click, folder, model_tab, new_user, settle, until};

fn shows_error(bench: &mut crate::ui::bench::Bench, about: &str) {
    let about = about.to_owned();
    until(bench, &format!("a message about {about}"), move |app| {
        app.view.messages.iter().any(|message| message.is_error && message.text.contains(&about))
    });
}

#[test]
fn a_mistake_in_a_scenario_is_reported_with_its_place_and_the_edit_stays() {
    let mut bench = model_tab("Scenario TOML");
    let text = SCENARIO.replace("duration", "duratoin");
    bench.state_mut().want(Command::Edit(Draft::Scenario, text.clone()));
    until(&mut bench, "the mistake", |app| !app.view.drafts.scenario.problems.is_empty());
    bench.get_by_label_contains("line 5");
    assert_eq!(bench.state().view.drafts.scenario.text, text);
    assert!(!bench.state().view.drafts.is_ready());
    bench.state_mut().want(Command::Run);
    shows_error(&mut bench, "fix them first");
    bench.state_mut().want(Command::Edit(Draft::Scenario, SCENARIO.to_owned()));
    until(&mut bench, "the check", |app| app.view.drafts.is_ready());
}

#[test]
fn a_folder_that_is_foreign_or_cut_off_is_refused_with_a_reason() {
    let mut bench = bench();
    let (_guard, path) = folder();
    bench.state_mut().want(Command::Open(path.clone()));
    shows_error(&mut bench, "has no manifest.json");
    std::fs::write(path.join("manifest.json"), "{ \"format_version\": 1").unwrap();
    bench.state_mut().want(Command::Open(path.clone()));
    shows_error(&mut bench, "is not a manifest");
    bench.state_mut().want(Command::Open(path.join("nowhere.toml")));
    shows_error(&mut bench, "Cannot open");
}

#[test]
fn opening_a_scenario_does_not_throw_edits_away() {
    let mut bench = bench();
    let (_guard, path) = folder();
    let file = path.join("other.toml");
    std::fs::write(&file, SCENARIO.replace("small", "other")).unwrap();
    bench.state_mut().want(Command::Open(file.clone()));
    shows_error(&mut bench, "not in any file");
    assert_eq!(bench.state().view.drafts.scenario.text, SCENARIO);
}

#[test]
fn a_draft_that_is_saved_stands_in_its_file() {
    let mut bench = bench();
    let (_guard, path) = folder();
    let file = path.join("mine.toml");
    std::fs::write(&file, "").unwrap();
    bench.state_mut().view.drafts.scenario.path = Some(file.clone());
    bench.state_mut().view.drafts.scenario.saved.clear();
    bench.state_mut().want(Command::Save(Draft::Scenario));
    assert_eq!(std::fs::read_to_string(&file).unwrap(), SCENARIO);
    assert!(!bench.state().view.drafts.scenario.is_edited());
    bench.state_mut().view.drafts.scenario.path = Some(file.join("below-a-file.toml"));
    bench.state_mut().want(Command::Edit(Draft::Scenario, format!("{SCENARIO}\n# more")));
    bench.state_mut().want(Command::Save(Draft::Scenario));
    shows_error(&mut bench, "The edits are still here");
    assert!(bench.state().view.drafts.scenario.text.ends_with("# more"));
}

#[cfg(target_os = "linux")]
#[test]
fn a_draft_that_cannot_be_written_whole_leaves_its_file_as_it_was() {
    let mut bench = bench();
    let (_guard, path) = folder();
    // As if the disk were full: the path is the longest that Linux takes, so no copy fits beside it.
    let mut deep = path.clone();
    while deep.as_os_str().len() < 3900 {
        deep.push("d".repeat(100));
    }
    deep.push("d".repeat(4095 - deep.as_os_str().len() - "//a.toml".len()));
    std::fs::create_dir_all(&deep).unwrap();
    let file = deep.join("a.toml");
    std::fs::write(&file, "# as it was").unwrap();
    bench.state_mut().view.drafts.scenario.path = Some(file.clone());
    bench.state_mut().view.drafts.scenario.saved = "# as it was".to_owned();
    bench.state_mut().want(Command::Save(Draft::Scenario));
    shows_error(&mut bench, "The edits are still here");
    assert_eq!(std::fs::read_to_string(&file).unwrap(), "# as it was");
    assert_eq!(std::fs::read_dir(&deep).unwrap().count(), 1);
    let file = path.join("mine.toml");
    bench.state_mut().view.drafts.scenario.path = Some(file.clone());
    bench.state_mut().want(Command::Save(Draft::Scenario));
    assert_eq!(std::fs::read_to_string(&file).unwrap(), SCENARIO);
}

#[test]
fn a_fork_into_the_past_is_refused_and_the_run_stays() {
    let mut bench = crate::ui::bench::ran(crate::view::page::Tab::Hosts);
    bench.state_mut().want(Command::Seek(hms_machine::Instant::from_nanos(8_000_000_000)));
    let early = format!(
        "{SCENARIO}\n[[fault]]\nkind = \"pause\"\nat = \"2s\"\nfor = \"1s\"\ntarget = {{ node = 1 \
         }}\n"
    );
    bench.state_mut().want(Command::Fork { scenario: Some(early), stack: None });
    shows_error(&mut bench, "let it begin later");
    until(&mut bench, "rest", |app| !app.is_busy());
    assert_eq!(bench.state().view.runs.len(), 1);
}

#[test]
fn a_results_folder_that_was_cut_off_anywhere_is_refused_by_the_name_of_the_file() {
    use hms_inputs::Inputs;
    use hms_results::{Build, write};
    let (_guard, path) = folder();
    let whole = path.join("whole");
    let inputs = Inputs::from_edited(
        SCENARIO,
        "",
        std::path::Path::new(""),
        hms_machine::Seed(1),
        Default::default(),
    )
    .unwrap();
    write(&whole, &inputs, &inputs.trial().run().unwrap(), &Build::default()).unwrap();
    let mut bench = bench();
    for entry in std::fs::read_dir(&whole).unwrap() {
        let file = entry.unwrap().path();
        if file.is_dir() {
            continue;
        }
        let name = file.file_name().unwrap().to_string_lossy().into_owned();
        let bytes = std::fs::read(&file).unwrap();
        std::fs::write(&file, &bytes[..bytes.len() / 2]).unwrap();
        bench.state_mut().view.messages.clear();
        bench.state_mut().want(Command::Open(whole.clone()));
        shows_error(&mut bench, &name);
        until(&mut bench, "rest", |app| !app.is_busy());
        assert!(bench.state().view.runs.is_empty(), "{name}");
        std::fs::write(&file, &bytes).unwrap();
    }
    bench.state_mut().want(Command::Open(whole));
    until(&mut bench, "the run", |app| app.view.runs.len() == 1);
}

#[test]
fn a_sweep_that_was_cut_off_is_refused_by_the_name_of_the_file() {
    let mut bench = bench();
    let sweep = crate::ui::fresh::sweep();
    let campaign = sweep.path().join("sweep");
    std::fs::write(campaign.join("configurations.parquet"), "PAR1 and no more").unwrap();
    bench.state_mut().want(Command::Open(campaign));
    shows_error(&mut bench, "configurations.parquet");
}

#[test]
fn a_search_that_was_stopped_at_once_says_how_to_go_on() {
    let (_guard, path) = folder();
    for name in ["campaign.toml", "cells.bin"] {
        std::fs::write(path.join(name), "").unwrap();
    }
    let mut bench = bench();
    bench.state_mut().want(Command::Open(path));
    shows_error(&mut bench, "start the optimization to continue it");
}

#[test]
fn a_stack_that_is_wrong_is_reported_beside_its_text_and_the_form_keeps_the_last_values() {
    let mut bench = model_tab("Services");
    until(&mut bench, "the check", |app| app.view.drafts.is_ready());
    let text = "version = 1\n[health]\nheartbeat = \"-3s\"\n";
    bench.state_mut().want(Command::Edit(Draft::Stack, text.to_owned()));
    until(&mut bench, "the mistake", |app| !app.view.drafts.stack.problems.is_empty());
    bench.get_by_label("Settings TOML").click();
    bench.run_steps(3);
    bench.get_by_label_contains("line 3");
    bench.get_by_label("Self-healing stack").click();
    bench.run_steps(3);
    bench.get_by_label_contains("the form shows the last valid values");
    assert_eq!(bench.state().view.drafts.stack.text, text);
}

#[test]
fn what_was_to_run_once_it_was_checked_does_not_run_when_it_is_wrong() {
    let mut bench = bench();
    bench
        .state_mut()
        .want(Command::Edit(Draft::Stack, "[health]\nheartbeat = \"never\"\n".to_owned()));
    bench.state_mut().want(Command::RunWhenChecked);
    until(&mut bench, "the mistake", |app| !app.view.drafts.stack.problems.is_empty());
    bench.state_mut().want(Command::Edit(Draft::Stack, String::new()));
    until(&mut bench, "the check", |app| app.view.drafts.is_ready());
    bench.run_steps(5);
    assert!(bench.state().view.live.is_none() && bench.state().view.runs.is_empty());
}

#[test]
fn a_file_of_another_kind_leaves_the_model_alone() {
    let (folder, mut bench) = new_user();
    settle(&mut bench);
    click(&mut bench, "Self-healing");
    let model =
        |bench: &Bench| bench.state().view.drafts.ready().map(|model| model.run_id().to_owned());
    let before = model(&bench);
    for text in [
        "",
        "[package]\nversion = '1.0'\n",
        "[health]\npath = '/up'\n",
        "version = '2'\n[run]\ntimeout = 5\n",
        "extends = 'base.toml'\n[lint]\n",
        "no TOML",
    ] {
        let file = folder.path().join("foreign.toml");
        std::fs::write(&file, text).unwrap();
        bench.state_mut().want(Command::Open(file));
        settle(&mut bench);
        bench.get_by_label_contains("so the model stays as it is");
        click(&mut bench, "Dismiss");
    }
    bench
        .state_mut()
        .want(Command::Open("../experiments/campaigns/quickstart-timeouts.toml".into()));
    settle(&mut bench);
    bench.get_by_label("Press Run to start this campaign.");
    assert_eq!(model(&bench), before);
}

#[test]
fn a_folder_that_cannot_be_written_leads_to_the_choice_of_another() {
    use crate::ui::bench::{click, settle, window};

    // Not even root can write below a file.
    let (_guard, path) = folder();
    std::fs::write(path.join("file"), "").unwrap();
    let options =
        crate::app::Options { results: Some(path.join("file/results")), ..Default::default() };
    let mut bench = window(crate::app::App::new(options));
    settle(&mut bench);
    for label in ["Draw a system", "3 Optimize", "Start optimization"] {
        click(&mut bench, label);
    }
    bench.get_by_label_contains("Nothing can be written to");
    bench.get_by_label("Choose another folder…");
    assert!(bench.query_by_label_contains("--out").is_none());

    bench.state_mut().want(Command::UseResultsFolder(path.join("other")));
    settle(&mut bench);
    assert!(bench.query_by_label("Choose another folder…").is_none());
    for label in ["2 Simulate", "Policy", "Failure detector"] {
        click(&mut bench, label);
    }
    assert!(path.join("other/policies/detector.rhai").is_file());
}
