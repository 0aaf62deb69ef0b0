//! The scenario as a form: what is changed there stands in the text.

use egui::accesskit::Role;
use egui::{Key, Modifiers};
use egui_kittest::kittest::Queryable;

use crate::command::{Command, Draft};
use crate::ui::bench::{ANIMATION, click, model_tab, press, settle, until};

#[test]
fn a_service_gets_other_replicas_by_typing_a_number() {
    let mut bench = model_tab("Scenario keys");
    bench.get_by_label("api").click();
    bench.run_steps(20);
    bench.get_by_role_and_label(Role::TextInput, "replicas").focus();
    bench.run_steps(2);
    bench.key_press_modifiers(Modifiers::COMMAND, Key::A);
    bench.run_steps(2);
    bench.get_by_role_and_label(Role::TextInput, "replicas").type_text("2");
    bench.run_steps(2);
    assert!(
        bench.state().view.drafts.scenario.text.contains("replicas = 3"),
        "half a number would be a mistake"
    );
    bench.key_press(Key::Enter);
    bench.run_steps(3);
    until(&mut bench, "the check", |app| app.view.drafts.is_ready());
    let drafts = &bench.state().view.drafts;
    assert!(drafts.scenario.text.contains("replicas = 2"), "{}", drafts.scenario.text);
    assert_ne!(drafts.inputs.as_ref().unwrap().scenario().services[0].replicas, 3);
}

#[test]
fn a_service_a_load_and_a_fault_are_added_by_click_and_are_right_at_once() {
    let mut bench = model_tab("Scenario keys");
    for button in ["Add a service", "Add a load", "Add a fault"] {
        bench.get_by_label(button).click_accesskit();
        bench.run_steps(4);
    }
    until(&mut bench, "the check", |app| app.view.drafts.is_ready());
    let scenario = bench.state().view.drafts.inputs.as_ref().unwrap().scenario();
    assert_eq!((scenario.services.len(), scenario.loads.len(), scenario.faults.len()), (2, 2, 3));
}

#[test]
fn edits_are_discarded_by_a_button() {
    let mut bench = model_tab("Scenario keys");
    bench.get_by_label("Add a service").click_accesskit();
    bench.run_steps(4);
    click(&mut bench, "File");
    bench.get_by_label("Discard edits of the scenario").click();
    bench.run_steps(4);
    let draft = &bench.state().view.drafts.scenario;
    assert!(!draft.is_edited() && draft.text == draft.saved);
}

#[test]
fn tab_leaves_the_editor_and_writes_nothing() {
    let mut bench = model_tab("Scenario TOML");
    until(&mut bench, "the check", |app| app.view.drafts.is_ready());
    let before = bench.state().view.drafts.scenario.text.clone();
    bench.get_by_label("Text of the scenario").focus();
    bench.run_steps(3);
    assert!(bench.get_by_label("Text of the scenario").is_focused());
    bench.key_press(Key::Tab);
    bench.run_steps(3);
    assert!(!bench.get_by_label("Text of the scenario").is_focused());
    assert_eq!(bench.state().view.drafts.scenario.text, before);
}

#[test]
fn a_rate_replaces_the_time_of_a_fault_and_a_wrong_one_marks_its_field_in_place() {
    let mut bench = model_tab("Scenario keys");
    // The side of the page lists the fault too.
    bench
        .get_all_by_label("a replica dies")
        .min_by_key(|node| node.rect().left() as i32)
        .unwrap()
        .click();
    bench.run_steps(ANIMATION);
    press(&mut bench, Role::Button, "More settings");
    press(&mut bench, Role::Button, "every");
    assert_eq!(bench.state().view.drafts.first_mistake(), None);

    let place = bench.get_by_role_and_label(Role::TextInput, "every").rect();
    let wrong =
        bench.state().view.drafts.scenario.text.replace("every = \"10s\"", "every = 'often'");
    bench.state_mut().want(Command::Edit(Draft::Scenario, wrong));
    settle(&mut bench);
    bench.get_by_label("every has a mistake");
    assert_eq!(bench.get_by_role_and_label(Role::TextInput, "every").rect(), place);
}
