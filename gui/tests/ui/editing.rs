//! The service graph as an editor.

use crate::command::{Command, Draft};
use crate::view::page::Page;
use egui::accesskit::Role;
use egui::{Key, Modifiers};
use egui_kittest::kittest::Queryable;

use crate::ui::bench::{Bench, click, new_user, settle};

fn retry_storm() -> (tempfile::TempDir, Bench) {
    let (folder, mut bench) = new_user();
    settle(&mut bench);
    click(&mut bench, "Retry storm");
    (folder, bench)
}

/// Replaces the text of a field, and leaves the keyboard in it.
fn fill(bench: &mut Bench, label: &str, text: &str) {
    bench.get_by_role_and_label(Role::TextInput, label).focus();
    bench.run_steps(2);
    bench.key_press_modifiers(Modifiers::COMMAND, Key::A);
    bench.get_by_role_and_label(Role::TextInput, label).type_text(text);
    bench.run_steps(2);
}

pub(crate) fn enter(bench: &mut Bench, label: &str, text: &str) {
    fill(bench, label, text);
    bench.key_press(Key::Enter);
    settle(bench);
}

#[test]
fn a_changed_timeout_runs_beside_the_run_before_it() {
    let (_folder, mut bench) = retry_storm();
    click(&mut bench, "Call checkout → orders-db");
    fill(&mut bench, "Timeout per attempt", "6 s");
    click(&mut bench, "Run with changes");
    let view = &bench.state().view;
    assert!(
        view.drafts
            .stack
            .text
            .contains("from = \"checkout\"\nto = \"orders-db\"\ntimeout = \"6s\"")
    );
    assert_eq!(view.overlaid().map(|run| run.id), Some(view.runs[0].id));
    bench.get_by_label_contains("with istio-retries, edited, ");
}

#[test]
fn a_wrong_value_marks_its_field_and_undo_takes_it_back() {
    let (_folder, mut bench) = retry_storm();
    click(&mut bench, "1 Model");
    click(&mut bench, "Call checkout → orders-db");
    enter(&mut bench, "Timeout per attempt", "250");
    bench.get_by_label_contains("Expected a time with its unit");
    assert!(!bench.state().view.drafts.is_edited());

    click(&mut bench, "Service orders-db");
    enter(&mut bench, "Replicas", "many");
    let mistake = bench.state().view.drafts.first_mistake().unwrap();
    bench.get_by_label(&mistake);
    // The mark stays at the wrong field when another one is edited.
    enter(&mut bench, "Queue per replica", "64");
    let top =
        |bench: &Bench, label: &str| bench.get_by_role_and_label(Role::Label, label).rect().top();
    assert!(top(&bench, &mistake) < top(&bench, "Workers per replica"));
    click(&mut bench, "Undo");
    click(&mut bench, "Undo");
    assert!(bench.state().view.drafts.is_ready() && !bench.state().view.drafts.is_edited());
    assert!(bench.query_by_label(&mistake).is_none());
}

#[test]
fn an_injected_fault_is_part_of_the_model_and_ends_in_a_sentence() {
    let (_folder, mut bench) = new_user();
    settle(&mut bench);
    for button in ["Draw a system", "Service frontend", "Add a call", "To a new service"] {
        click(&mut bench, button);
    }
    enter(&mut bench, "Name", "database");
    click(&mut bench, "Simulate");
    bench.get_by_label("Without faults, no request failed.");
    for button in ["Call frontend → database", "Inject a fault", "The service is unreachable"] {
        click(&mut bench, button);
    }
    let view = &bench.state().view;
    assert!(view.drafts.scenario.text.contains("name = \"database is unreachable\""));
    let sentence = view.sentence().unwrap();
    let failed = view.run().unwrap().failed_requests();
    assert!(sentence.starts_with("database was unreachable for 15 s, "), "{sentence}");
    assert!(
        failed > 600 && sentence.ends_with(&format!("; {failed} requests failed.")),
        "{sentence}"
    );
}

#[test]
fn an_example_does_not_replace_edits_without_a_question() {
    let (_folder, mut bench) = new_user();
    settle(&mut bench);
    for button in ["Draw a system", "Add a service", "HMS", "Retry storm", "Keep editing"] {
        click(&mut bench, button);
    }
    assert!(bench.state().view.drafts.is_edited() && bench.state().view.page == Page::Start);
    for button in ["Retry storm", "Discard and continue"] {
        click(&mut bench, button);
    }
    bench.get_by_label("Service orders-db");
}

#[test]
fn a_model_without_faults_or_without_a_gain_says_what_to_do_next() {
    let (_folder, mut bench) = new_user();
    settle(&mut bench);
    for button in ["Draw a system", "3 Optimize", "Start optimization"] {
        click(&mut bench, button);
    }
    bench.get_by_label_contains("click a service and inject a fault");
    // No setting helps against this fault.
    let fault = "The service is unreachable";
    for button in ["Change the model", "Service frontend", "Inject a fault", fault, "3 Optimize"] {
        click(&mut bench, button);
    }
    crate::ui::bench::limit_trials(&mut bench, 20);
    click(&mut bench, "Start optimization");
    bench.get_by_label_contains("Timeouts and retries were out of reach");
}

#[test]
fn a_shortcut_takes_the_value_that_is_being_typed() {
    let (_folder, mut bench) = retry_storm();
    click(&mut bench, "Service checkout");
    fill(&mut bench, "Workers per replica", "77");
    bench.key_press_modifiers(Modifiers::COMMAND, Key::Enter);
    settle(&mut bench);
    assert_eq!(
        bench.state().view.run().unwrap().chronicle.inputs.scenario().services[1].workers,
        77
    );
}

#[test]
fn a_saved_model_opens_with_its_settings_and_another_one_without_them() {
    let (folder, mut bench) = retry_storm();
    click(&mut bench, "Call checkout → orders-db");
    enter(&mut bench, "Attempts", "2");
    for draft in [Draft::Stack, Draft::Scenario] {
        bench.state_mut().want(Command::Save(draft));
        settle(&mut bench);
    }
    let stack = bench.state().view.drafts.inputs.as_ref().unwrap().stack().clone();
    std::fs::write(folder.path().join("other.toml"), crate::ui::bench::SCENARIO).unwrap();
    for (file, expected) in [("other.toml", Default::default()), ("scenario.toml", stack)] {
        bench.state_mut().want(Command::Open(folder.path().join(file)));
        settle(&mut bench);
        assert!(*bench.state().view.drafts.inputs.as_ref().unwrap().stack() == expected, "{file}");
    }
}

#[test]
fn an_unsaved_drawing_is_marked_and_named_when_it_keeps_a_file_from_opening() {
    let (folder, mut bench) = crate::ui::bench::new_user();
    settle(&mut bench);
    click(&mut bench, "Draw a system");
    let drawn = format!("{}\n# edited", bench.state().view.drafts.scenario.text);
    bench.state_mut().want(Command::Edit(Draft::Scenario, drawn));
    let other = folder.path().join("other.toml");
    std::fs::write(&other, crate::ui::bench::SCENARIO).unwrap();
    bench.state_mut().want(Command::Open(other));
    settle(&mut bench);

    bench.get_by_label_contains("Your edits of the scenario are not in any file. ");
    bench.get_by_label("unsaved");
    bench.state_mut().want(Command::Save(Draft::Scenario));
    settle(&mut bench);
    assert!(bench.query_by_label("unsaved").is_none());
}
