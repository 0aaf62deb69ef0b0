//! The tabs of Simulate, clicked through by accessibility label.

use crate::command::Command;
use crate::view::RunId;
use crate::view::page::Tab;
use crate::view::run::Led;
use crate::worker::TRAVELS_MAX;
use egui::accesskit::Role;
use egui_kittest::kittest::Queryable;
use hms_study::presets::switched_off;

use crate::ui::bench::{SCENARIO, bench, click, model_tab, press, ran, settle, until};

#[test]
fn simulate_runs_several_seeds_and_shows_their_figures() {
    let mut bench = model_tab("2 Simulate");
    bench.state_mut().want(Command::Replicates(2));
    bench.get_by_label("More runs").click_accesskit();
    settle(&mut bench);
    press(&mut bench, Role::Button, "Run");
    assert_eq!(bench.state().view.run().unwrap().label, "small seed 2");
    click(&mut bench, "Figures");
    assert!(bench.get_all_by_label_contains("a replica dies").next().is_some());
}

#[test]
fn the_menu_offers_scenarios_and_stacks_of_the_repository_without_a_dialog() {
    let mut bench = bench();
    let scenario = &mut bench.state_mut().view.drafts.scenario;
    scenario.saved = scenario.text.clone();
    until(&mut bench, "what is near", |app| !app.view.scenarios.is_empty() && !app.is_busy());
    for (menu, entry) in [("Choose a scenario", "quickstart"), ("Choose a stack", "envoy")] {
        click(&mut bench, "File");
        bench.get_by_label(menu).click_accesskit();
        bench.run_steps(4);
        bench.get_by_label(entry).click_accesskit();
        bench.run_steps(4);
    }
    until(&mut bench, "the check", |app| app.view.drafts.is_ready());
    let drafts = &bench.state().view.drafts;
    let name = |path: &Option<std::path::PathBuf>| {
        path.as_ref().unwrap().file_name().unwrap().to_str().unwrap().to_owned()
    };
    assert_eq!(
        (name(&drafts.scenario.path), name(&drafts.stack.path)),
        ("quickstart.toml".to_owned(), "envoy.toml".to_owned())
    );
    assert!(drafts.run_line(1, None).unwrap().contains("--stack"));
}

#[test]
fn live_run_can_be_watched_slowly_paused_and_cancelled() {
    let mut bench = bench();
    until(&mut bench, "the check", |app| app.view.drafts.is_ready());
    // A run that is as fast as possible ends before anybody looks.
    bench.state_mut().want(Command::ShowTab(Tab::Hosts));
    bench.run_steps(2);
    bench.state_mut().want(Command::Speed(Some(0.1)));
    bench.run_steps(2);
    bench.state_mut().want(Command::Run);
    until(&mut bench, "something to watch", |app| {
        app.view.live.as_ref().is_some_and(|live| live.speed.is_some())
    });
    bench.get_all_by_label("Pause").next().unwrap().click();
    until(&mut bench, "the pause", |app| app.view.live.as_ref().is_some_and(|live| live.paused));
    let now = bench.state().view.live.as_ref().unwrap().now;
    bench.run_steps(10);
    assert_eq!(bench.state().view.live.as_ref().unwrap().now, now);
    bench.get_by_role_and_label(Role::ComboBox, "Speed").click();
    bench.run_steps(3);
    bench.get_by_label("1× real time").click();
    bench.run_steps(2);
    bench.get_all_by_label("Continue").next().unwrap().click();
    let at = |speed| {
        move |app: &crate::app::App| {
            app.view.live.as_ref().is_some_and(|live| live.speed == Some(speed))
        }
    };
    until(&mut bench, "the other speed", at(1.0));
    bench.get_all_by_label("Cancel").next().unwrap().click();
    until(&mut bench, "the end", |app| app.view.live.is_none());
    bench.state_mut().want(Command::Run);
    until(&mut bench, "the next run", at(1.0));
    bench.get_all_by_label("Cancel").next().unwrap().click();
    until(&mut bench, "the end of that", |app| app.view.live.is_none());
    assert!(bench.state().view.runs.is_empty());
    assert!(bench.state().view.messages.iter().any(|message| message.text.contains("Stopped at")));
}

#[test]
fn timeline_tells_the_chain_of_a_chosen_incident() {
    let mut bench = ran(Tab::Timeline);
    bench.get_by_label("Swim lanes");
    bench.get_by_label("a replica dies").click();
    bench.run_steps(4);
    assert_eq!(bench.state().view.incident, Some(0));
    bench.get_by_label_contains("detection");
    assert!(bench.get_all_by_label_contains("verified:").next().is_some());
    let action = bench.get_all_by_label_contains("action:").next().unwrap();
    action.click_accesskit();
    bench.run_steps(4);
    assert!(bench.state().view.instant.as_secs_f64() > 3.0);
}

#[test]
fn time_travel_shows_a_belief_beside_the_truth_and_steps_event_by_event() {
    let mut bench = ran(Tab::Hosts);
    bench.state_mut().want(Command::SelectNode(Some(hms_machine::NodeId(1))));
    bench.state_mut().want(Command::Seek(hms_machine::Instant::from_nanos(6_900_000_000)));
    until(&mut bench, "the moment", |app| {
        app.view.moment.as_ref().is_some_and(|moment| {
            moment.now.as_nanos() == 6_900_000_000 && moment.beliefs.is_some()
        })
    });
    bench.get_by_label("up, out of reach");
    bench.get_by_label("suspected, rightly");
    let events = bench.state().view.moment.as_ref().unwrap().events;
    bench.get_by_label("Next event").click();
    until(&mut bench, "the step", |app| {
        app.view.moment.as_ref().is_some_and(|moment| moment.events == events + 1)
    });
    bench.get_by_label("Previous event").click();
    until(&mut bench, "the step back", |app| {
        app.view.moment.as_ref().is_some_and(|moment| moment.events == events)
    });
}

#[test]
fn time_travel_shows_what_a_host_has_measured_up_to_the_instant() {
    let mut bench = ran(Tab::Hosts);
    bench.state_mut().want(Command::SelectNode(Some(hms_machine::NodeId(1))));
    bench.state_mut().want(Command::Seek(hms_machine::Instant::from_nanos(5_000_000_000)));
    let measured = |app: &crate::app::App| {
        let moment = app.view.moment.as_ref()?;
        (moment.now.as_nanos() == 5_000_000_000).then(|| moment.readings.first().cloned()).flatten()
    };
    until(&mut bench, "its readings", |app| measured(app).is_some());
    let first = measured(bench.state()).unwrap();
    assert!(
        first.agent.is_none()
            && first.samples.iter().all(|sample| sample.start.as_secs_f64() <= 5.0),
        "{first:?}"
    );
    bench.get_by_label("Readings").click_accesskit();
    bench.run_steps(4);
    bench.get_by_role_and_label(egui::accesskit::Role::Image, &format!("host: {}", first.name));
}

#[test]
fn a_fork_lives_another_future_beside_its_original() {
    let mut bench = ran(Tab::Hosts);
    bench.state_mut().want(Command::Seek(hms_machine::Instant::from_nanos(4_000_000_000)));
    click(&mut bench, "Fork");
    bench
        .get_by_role_and_label(egui::accesskit::Role::CheckBox, "a host is cut off")
        .click_accesskit();
    bench.run_steps(3);
    // Slow enough to be seen on its way.
    bench.state_mut().want(Command::Speed(Some(1.0)));
    bench.get_by_label("Fork here").click_accesskit();
    bench.run_steps(2);
    until(&mut bench, "the fork on its way", |app| {
        app.view.live.as_ref().is_some_and(|live| live.speed == Some(1.0))
    });
    bench.state_mut().want(Command::Speed(None));
    until(&mut bench, "the fork", |app| app.view.runs.len() == 2 && !app.is_busy());
    let runs = &bench.state().view.runs;
    assert_eq!((runs[0].chronicle.episodes.len(), runs[1].chronicle.episodes.len()), (2, 1));
    assert_eq!(runs[1].label, "small seed 1, from 4 s without “a host is cut off”");
    assert_eq!(bench.state().view.overlaid().unwrap().id, runs[0].id);
    assert_eq!(bench.state().view.instant.as_secs_f64(), 4.0);

    click(&mut bench, "Other runs");
    click(&mut bench, "run 1: small seed 1");
    assert_eq!(bench.state().view.shown, Some(RunId(1)));
}

#[test]
fn forks_of_one_instant_have_names_of_their_own() {
    let mut bench = ran(Tab::Hosts);
    let at = hms_machine::Instant::from_nanos(2_500_000_000);
    let (calm, _) = SCENARIO.split_once("[[fault]]").expect("there are faults");
    let forks = [
        Command::Fork { scenario: None, stack: Some(Box::new(switched_off())) },
        Command::Fork { scenario: Some(calm.to_owned()), stack: None },
    ];

    for (place, fork) in forks.into_iter().enumerate() {
        bench.state_mut().want(Command::Show(RunId(1)));
        bench.state_mut().want(Command::Seek(at));
        bench.state_mut().want(fork);
        until(&mut bench, "the fork", |app| app.view.runs.len() == 2 + place && !app.is_busy());
        assert_eq!(bench.state().view.overlay, Some(RunId(1)));
    }

    let labels: Vec<&str> = bench.state().view.runs.iter().map(|run| run.label.as_str()).collect();
    assert_eq!(labels[..2], ["small seed 1", "small seed 1, from 2.5 s without healing"]);
    assert_eq!(
        labels[2],
        "small seed 1, from 2.5 s without “a replica dies”, without “a host is cut off”"
    );
}

#[test]
fn time_travel_has_a_large_map_beside_its_controls_and_there_is_no_page_inspect() {
    let bench = ran(Tab::Hosts);

    let map = bench.get_by_label_contains("Cluster: ").rect();
    assert!(map.width() > 800.0 && map.height() > 250.0, "{map:?}");
    for control in ["Next event", "+100", "Cut it off", "Beliefs", "Fork"] {
        let place = bench.get_by_label(control).rect();
        assert!(place.left() > map.right() && place.right() < 1_250.0, "{control}: {place:?}");
    }
    assert!(bench.query_by_label("Inspect").is_none());
}

#[test]
fn figures_has_the_name_of_the_other_pages_for_the_error_rate_and_repeats_no_tile() {
    let mut bench = ran(Tab::Figures);
    for tile in ["client loss", "Error rate", "recovered", "first attempt"] {
        assert!(bench.query_by_label(tile).is_none(), "{tile}");
    }

    press(&mut bench, Role::CheckBox, "Every objective, with its definition");
    bench.get_by_label("Every objective, with its definition").scroll_to_me();
    bench.set_size(egui::vec2(1_280.0, 3_000.0));
    bench.run_steps(crate::ui::bench::ANIMATION);
    bench.get_by_label("Error rate");
    assert!(bench.query_by_label("client loss").is_none());
}

#[test]
fn the_scorecard_is_measured_and_shown() {
    let mut bench = ran(Tab::Scorecard);
    bench.state_mut().want(Command::Measure(2));
    until(&mut bench, "the scorecard", |app| app.view.scorecard.is_some());
    assert!(bench.query_all_by_label("false suspicions / all suspicions").next().is_some());
}

#[test]
fn the_palette_finds_a_command_by_words() {
    let mut bench = bench();
    bench.run_steps(2);
    bench.key_press_modifiers(egui::Modifiers::COMMAND, egui::Key::K);
    bench.run_steps(3);
    bench.get_by_label("Find a command").type_text("dark light");
    bench.run_steps(3);
    bench.get_by_label("Light or dark").click();
    bench.run_steps(3);
    assert!(bench.query_by_label("Find a command").is_none());
}

#[test]
fn light_and_dark_are_chosen_by_keys() {
    let mut bench = bench();
    bench.run_steps(2);
    assert_eq!(bench.ctx.theme(), egui::Theme::Dark);
    bench.key_press_modifiers(egui::Modifiers::COMMAND, egui::Key::D);
    bench.run_steps(3);
    assert_eq!(bench.ctx.theme(), egui::Theme::Light);
}

#[test]
fn before_a_fork_there_is_its_truth_but_no_snapshot() {
    let mut bench = ran(Tab::Hosts);
    let at = |seconds: u64| hms_machine::Instant::from_nanos(seconds * 1_000_000_000);
    bench.state_mut().want(Command::Seek(at(4)));
    bench.state_mut().want(Command::Fork { scenario: None, stack: None });
    until(&mut bench, "the fork", |app| app.view.runs.len() == 2 && !app.is_busy());
    bench.state_mut().want(Command::Seek(at(3)));
    bench.run_steps(4);
    assert_eq!((bench.state().view.instant, bench.state().view.moment.is_none()), (at(3), true));
    bench.get_by_label_contains("before the fork");
    for command in [Command::Step(-1), Command::Fork { scenario: None, stack: None }] {
        bench.state_mut().view.messages.clear();
        bench.state_mut().want(command);
        assert!(bench.state().view.messages[0].text.contains("lies before the fork"));
    }
    bench.state_mut().want(Command::Seek(at(4)));
    until(&mut bench, "the fork's first world", |app| {
        app.view.moment.as_ref().is_some_and(|moment| moment.now == at(4))
    });
    bench.state_mut().want(Command::Step(-1));
    until(&mut bench, "the step", |app| {
        app.view.moment.as_ref().is_some_and(|moment| moment.led == Led::Stepped(None))
    });
    assert_eq!(bench.state().view.instant, at(4));
}

#[test]
fn of_many_replicates_none_keeps_its_snapshots() {
    let mut bench = bench();
    until(&mut bench, "the check", |app| app.view.drafts.is_ready());
    bench.state_mut().want(Command::Replicates(TRAVELS_MAX + 1));
    bench.state_mut().want(Command::Run);
    until(&mut bench, "the runs", |app| {
        app.view.runs.len() > TRAVELS_MAX as usize && !app.is_busy()
    });
    bench.state_mut().want(Command::Step(1));
    assert!(bench.state().view.messages.back().unwrap().text.contains("press Restore"));
    bench.state_mut().want(Command::Restore);
    until(&mut bench, "the worlds", |app| app.view.moment.is_some());
}
