//! Parameters of the stack in the form of Launch.

use egui_kittest::kittest::Queryable;
use hms_gui::command::{Command, Draft};

use crate::bench::{bench, until};

#[test]
fn parameters_without_effect_look_idle() {
    let mut bench = bench();
    bench
        .state_mut()
        .want(Command::Edit(Draft::Stack, "version = 1\n[retry]\nenabled = false\n".to_owned()));
    bench.run_steps(2);
    until(&mut bench, "the check", |app| app.view.drafts.is_ready());
    bench.get_by_label("Stack: form").click();
    bench.run_steps(4);
    bench.get_by_label("All parameters").click();
    bench.run_steps(4);
    bench.get_by_label("retry (1 changed)").click_accesskit();
    bench.run_steps(20);
    let fields = &bench.state().view.drafts.form.fields;
    let retry = fields.iter().filter(|field| field.component() == "retry");
    assert_eq!(
        bench.get_all_by_label("idle").count(),
        retry.count() - 1,
        "all but the switch itself"
    );
}
