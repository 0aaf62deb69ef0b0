//! What is kept between starts: the theme, and drafts with edits that no file has.

use crate::app::{App, Options};
use crate::command::{Command, Draft};
use egui_kittest::kittest::Queryable;

use crate::ui::bench::{SCENARIO, bench, click, save_by_menu, settle, window};

#[test]
fn what_was_edited_is_there_again_at_the_next_start() {
    let mut bench = bench();
    let edited = format!("{SCENARIO}\n# an edit that no file has");
    bench.state_mut().want(Command::Edit(Draft::Scenario, edited.clone()));
    bench.run_steps(3);
    let saved = bench.state().saved().expect("it takes no screenshot");
    let app = App::from_saved(Options::default(), Some(&saved));
    assert_eq!(app.view.drafts.scenario.text, edited);
    assert!(app.view.drafts.scenario.is_edited());
}

#[test]
fn light_or_dark_and_the_seed_are_there_again_and_a_picture_is_taken_as_if_they_were_not() {
    let mut bench = bench();
    bench.run_steps(2);
    bench.key_press_modifiers(egui::Modifiers::COMMAND, egui::Key::D);
    bench.state_mut().want(Command::Seed(77));
    bench.run_steps(3);
    let saved = bench.state().saved().expect("it takes no screenshot");
    let shown = |options: Options| {
        let app = App::from_saved(options, Some(&saved));
        let seed = app.view.drafts.seed;
        let mut again = egui_kittest::Harness::builder()
            .with_size([1280.0, 800.0])
            .build_ui_state(|ui, app: &mut App| app.frame(ui), app);
        again.run_steps(3);
        (seed, again.ctx.theme() == egui::Theme::Light)
    };
    assert_eq!(shown(Options::default()), (77, true));
    let picture = Options { screenshot: Some("nowhere.png".into()), ..Options::default() };
    assert_eq!(shown(picture), (1, false));
}

#[test]
fn saved_settings_that_cannot_be_read_are_ignored() {
    let saved = "(tree: nonsense".to_owned();
    let app = App::from_saved(Options::default(), Some(&saved));
    assert!(app.view.drafts.scenario.text.contains("quickstart"));
}

#[test]
fn the_state_of_release_0_6_with_its_layout_of_panels_loses_nothing_else() {
    let saved = include_str!("../state-0.6.ron");
    assert!(saved.contains("Pane(Compare)"));

    let mut again = window(App::from_saved(Options::default(), Some(saved)));
    settle(&mut again);

    let view = &again.state().view;
    assert_eq!(view.drafts.stack.text, "version = 1\n# an edit that no file has");
    assert_eq!((view.drafts.seed, again.ctx.theme()), (77, egui::Theme::Light));
    again.get_by_label("1 Model");
}

#[test]
fn results_offers_what_the_command_has_written_and_its_incidents_export_with_their_seed() {
    let (folder, mut bench) = crate::ui::bench::new_user();
    let seed = hms_machine::Seed(u64::MAX);
    let inputs =
        hms_inputs::Inputs::from_edited(SCENARIO, "", folder.path(), seed, Default::default());
    let out = Some(folder.path().join("results/by-command"));
    let options = hms_lab::run::Options { out, ..Default::default() };
    hms_lab::run::run(&inputs.unwrap(), &options, &|_| {}, &|| false).unwrap();

    settle(&mut bench);
    for label in ["HMS", "Results", "by-command", "4 Export"] {
        click(&mut bench, label);
    }
    save_by_menu(&mut bench, "Tables as CSV", "Incidents of the run");

    let table = std::fs::read_to_string(folder.path().join("incidents.csv")).unwrap();
    let rows: Vec<&str> = table.lines().collect();
    assert!(rows[0].ends_with(",seed,seed_text"), "{table}");
    assert!(rows[1].contains("a replica dies") && rows[1].ends_with(&format!(",{0},{0}", seed.0)));
}
