//! An app on a test bench: frames are drawn one after the other until what is waited for has
//! happened.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use crate::app::{App, Options};
use crate::command::{Command, Draft};
use crate::view::page::Page;
use crate::view::page::Tab;
use egui::accesskit::Role;
use egui_kittest::Harness;
use egui_kittest::kittest::Queryable;

use crate::ui::fresh::write_search;

/// Longer than anything takes that is waited for.
const PATIENCE: Duration = Duration::from_secs(1_800);

/// The frames after which an area has scrolled or unfolded. Each stands for a quarter of a second.
pub(crate) const ANIMATION: usize = 6;

pub(crate) type Bench = Harness<'static, App>;

/// A scenario of ten seconds, with a crash and a partition.
pub(crate) const SCENARIO: &str = include_str!("../small.toml");

/// An app with the small scenario drafted, on the page Simulate.
pub(crate) fn bench() -> Bench {
    bench_with(Options::default(), SCENARIO)
}

pub(crate) fn bench_with(options: Options, scenario: &str) -> Bench {
    let mut app = App::new(options);
    app.want(Command::Edit(Draft::Scenario, scenario.to_owned()));
    if app.view.page == Page::Start {
        app.want(Command::ShowTab(Tab::Services));
    }
    window(app)
}

/// The same on a tab of Model.
pub(crate) fn model_tab(tab: &str) -> Bench {
    let mut bench = bench();
    settle(&mut bench);
    click(&mut bench, "1 Model");
    click(&mut bench, tab);
    bench
}

/// Presses a control that may be out of view, and waits as [`click`] does.
pub(crate) fn press(bench: &mut Bench, role: Role, label: &str) {
    bench.get_by_role_and_label(role, label).click_accesskit();
    settle(bench);
}

/// An app as a new user meets it, which writes into a folder of its own.
pub(crate) fn new_user() -> (tempfile::TempDir, Bench) {
    let (guard, path) = folder();
    let results = Some(path.join("results"));
    let exports = Some(path);
    (guard, window(App::new(Options { results, exports, ..Options::default() })))
}

/// Clicks with the pointer, and waits until all work that this starts is done. It scrolls to a control
/// that is beyond the window.
pub(crate) fn click(bench: &mut Bench, label: &str) {
    let control = bench.get_by_label(label);
    if !bench.ctx.content_rect().shrink(20.0).contains(control.rect().center()) {
        control.scroll_to_me();
        bench.run_steps(ANIMATION);
    }
    bench.get_by_label(label).click();
    settle(bench);
}

/// Chooses an entry below a heading of the menu that saves charts and tables.
pub(crate) fn save_by_menu(bench: &mut Bench, heading: &str, entry: &str) {
    click(bench, "Save charts and tables");
    bench.get_by_label_contains(heading).click();
    settle(bench);
    bench.get_by_role_and_label(Role::Button, entry).click();
    settle(bench);
}

/// The text that a click on a control puts on the clipboard.
pub(crate) fn copied_by(bench: &mut Bench, label: &str) -> String {
    bench.get_by_label(label).click_accesskit();
    bench.step();
    let copied = bench.output().platform_output.commands.iter().find_map(|command| match command {
        egui::OutputCommand::CopyText(text) => Some(text.clone()),
        _ => None,
    });
    settle(bench);
    copied.expect("it copies a text")
}

/// Makes the next search a short one, without a stress test.
pub(crate) fn limit_trials(bench: &mut Bench, trials: u64) {
    let request = &mut bench.state_mut().view.request;
    request.trials = Some(trials);
    request.no_stress = true;
    settle(bench);
}

/// Replaces the text of a field.
pub(crate) fn type_into(bench: &mut Bench, field: &str, text: &str) {
    bench.get_by_role_and_label(Role::TextInput, field).click();
    bench.run_steps(2);
    bench.key_press_modifiers(egui::Modifiers::COMMAND, egui::Key::A);
    bench.event(egui::Event::Text(text.to_owned()));
    settle(bench);
}

/// Waits until the drafts are checked and all work is done.
pub(crate) fn settle(bench: &mut Bench) {
    // The end of one job may start the next.
    for _ in 0..2 {
        bench.run_steps(2);
        wait_for(bench, "rest", |app| {
            !app.is_busy() && app.view.drafts.checked == Some(app.view.drafts.revision)
        });
    }
    bench.run_steps(3);
}

pub(crate) fn window(app: App) -> Bench {
    Harness::builder()
        .with_size([1280.0, 720.0])
        .with_theme(egui::Theme::Dark)
        .with_os(egui::os::OperatingSystem::Nix)
        .build_ui_state(
            |ui, app: &mut App| {
                // The bench leaves a margin, which a window does not have: in pictures it is
                // ground.
                let ground = ui.ctx().layer_painter(egui::LayerId::background());
                ground.rect_filled(ui.ctx().content_rect(), 0.0, ui.visuals().panel_fill);
                app.frame(ui);

                // Each test rasterizes its own glyphs. Where nobody looks at them, one form of each
                // will do.
                if !cfg!(feature = "pictures") {
                    ui.ctx().all_styles_mut(|style| {
                        style.visuals.text_options.subpixel_binning = false;
                        style.visuals.text_options.font_hinting = false;
                    });
                }
            },
            app,
        )
}

/// Draws frames until `done` holds, and then what was waited for.
pub(crate) fn until(bench: &mut Bench, what: &str, done: impl FnMut(&App) -> bool) {
    wait_for(bench, what, done);
    bench.run_steps(3);
}

/// Lets the app learn of its jobs up to the first report after which `done` holds, however far they
/// have got. The test can then `look` at a state that passes.
pub(crate) fn at_the_moment(
    bench: &mut Bench,
    done: impl Fn(&App) -> bool,
    look: impl FnOnce(&mut Bench),
) {
    let began = Instant::now();
    bench.state_mut().hold_reports(true);
    while !done(bench.state()) {
        assert!(began.elapsed() < PATIENCE, "timed out: {:?}", bench.state().view.messages);
        if !bench.state_mut().apply_held_report() {
            bench.step();
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    bench.run_steps(3);
    look(bench);
    bench.state_mut().hold_reports(false);
}

fn wait_for(bench: &mut Bench, what: &str, mut done: impl FnMut(&App) -> bool) {
    let began = Instant::now();
    while !done(bench.state()) {
        assert!(
            began.elapsed() < PATIENCE,
            "timed out waiting for {what}: {:?}",
            bench.state().view.messages
        );
        bench.step();
        // An unoptimized frame costs more than most jobs, so leave the cores to the workers.
        if bench.state().is_busy() {
            std::thread::sleep((began.elapsed() / 2).min(Duration::from_millis(300)));
        }
    }
}

/// An app in which the small scenario has been run, with a tab in front.
pub(crate) fn ran(tab: Tab) -> Bench {
    ran_with(Options::default(), tab)
}

pub(crate) fn ran_with(options: Options, tab: Tab) -> Bench {
    let mut bench = bench_with(Options { tab: Some(tab), ..options }, SCENARIO);
    until(&mut bench, "the check", |app| app.view.drafts.is_ready());
    bench.state_mut().want(Command::Run);
    until(&mut bench, "the run", |app| !app.view.runs.is_empty() && !app.is_busy());
    let arrived =
        |app: &App| app.view.moment.as_ref().is_some_and(|moment| moment.now == app.view.instant);
    until(&mut bench, "the world at its end", arrived);
    bench.state_mut().want(Command::ShowTab(tab));
    bench.run_steps(4);
    bench
}

/// A folder that goes with the test.
pub(crate) fn folder() -> (tempfile::TempDir, PathBuf) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let path = folder.path().to_owned();
    (folder, path)
}

/// An app that shows the evolution of a search.
pub(crate) fn searched() -> (tempfile::TempDir, Bench) {
    let (guard, path) = folder();
    write_search(&path);
    let options = Options { exports: Some(path.clone()), ..Options::default() };
    let mut bench = bench_with(options, SCENARIO);
    bench.state_mut().want(Command::Open(path));
    let ready = |app: &App| app.view.search.is_some() && app.view.drafts.is_ready();
    until(&mut bench, "the search", |app| ready(app) && !app.is_busy());
    bench.state_mut().want(Command::ShowEvolution(true));
    bench.run_steps(4);
    (guard, bench)
}
