//! The form of the self-healing stack.

use crate::command::{Command, Draft};
use egui::accesskit::Role;
use egui::{Key, Modifiers};
use egui_kittest::kittest::Queryable;

use crate::ui::bench::{Bench, model_tab, press, settle};

fn type_into(bench: &mut Bench, label: &str, text: &str) {
    bench.get_by_role_and_label(Role::TextInput, label).focus();
    bench.run_steps(2);
    bench.key_press_modifiers(Modifiers::COMMAND, Key::A);
    bench.get_by_role_and_label(Role::TextInput, label).type_text(text);
    bench.run_steps(2);
    bench.key_press(Key::Enter);
    settle(bench);
}

#[test]
fn common_parameters_come_first_and_any_other_is_found() {
    let mut bench = model_tab("Self-healing stack");
    type_into(&mut bench, "accepted pause", "300 ms");
    type_into(&mut bench, "accepted pause", "soon");
    bench.get_by_label_contains("type a time with its unit");
    assert!(bench.query_by_label_contains("pause guard").is_none());
    type_into(&mut bench, "Find", "health.pause_guard");
    press(&mut bench, Role::CheckBox, "health pause guard");
    let health = &bench.state().view.drafts.ready().unwrap().stack().health;
    assert!(!health.pause_guard && health.pause == hms_machine::Duration::from_millis(300));
}

#[test]
fn parameters_without_effect_say_why() {
    let mut bench = model_tab("Self-healing stack");
    let count = |bench: &Bench| {
        bench.query_all_by_label("No effect while `retry.enabled` is false.").count()
    };
    assert_eq!(count(&bench), 0);
    bench.state_mut().want(Command::Edit(Draft::Stack, "retry.enabled = false".to_owned()));
    settle(&mut bench);
    assert!(count(&bench) >= 4);
}
