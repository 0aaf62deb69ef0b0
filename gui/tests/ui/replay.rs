//! A run that is watched: its end stays on screen, and it can be played, changed and compared.

use crate::command::Command;
use crate::view::injection::Injection;
use crate::view::page::Tab;
use egui_kittest::kittest::Queryable;
use hms_machine::{Instant, NodeId};

use crate::ui::bench::{bench, click, new_user, ran, settle, until};

const fn at(millis: u64) -> Instant {
    Instant::from_nanos(millis * 1_000_000)
}

#[test]
fn a_run_stays_on_screen_at_a_fault_and_can_be_played_again() {
    let mut bench = bench();
    bench.state_mut().want(Command::ShowTab(Tab::Hosts));
    until(&mut bench, "the check", |app| app.view.drafts.is_ready());
    bench.state_mut().want(Command::Run);
    until(&mut bench, "the run", |app| !app.view.runs.is_empty() && !app.is_busy());
    assert!((at(3_000)..at(8_000)).contains(&bench.state().view.instant));
    assert!(bench.get_all_by_label_contains("Cluster: 3 of 3 hosts up").next().is_some());
    // A frame of a test is a quarter of a second.
    bench.state_mut().want(Command::PlaySpeed(1.0));
    bench.get_by_label("Play").click();
    bench.step();
    until(&mut bench, "the instant to move", |app| {
        app.view.player.plays && app.view.instant > at(500)
    });
    assert!(bench.state().view.instant < at(3_000), "it begins anew");
    bench.state_mut().want(Command::Play(false));
    let stopped = bench.state().view.instant;
    bench.run_steps(5);
    assert_eq!(bench.state().view.instant, stopped);
}

#[test]
fn a_host_that_is_broken_by_click_is_down_in_a_fork() {
    let mut bench = ran(Tab::Hosts);
    bench.state_mut().want(Command::SelectNode(Some(NodeId(1))));
    bench.state_mut().want(Command::Seek(at(2_000)));
    bench.run_steps(4);
    bench.get_by_label("Break it").click();
    bench.step();
    until(&mut bench, "the fork", |app| app.view.runs.len() == 2 && !app.is_busy());
    let view = &bench.state().view;
    let fork = view.run().unwrap();
    assert_eq!(fork.forked, Some((view.runs[0].id, at(2_000))));
    let broken = fork
        .chronicle
        .episodes
        .iter()
        .find(|episode| episode.name.contains("broken by hand"))
        .unwrap();
    assert_eq!((broken.start, broken.nodes.as_slice()), (at(2_001), &[NodeId(1)][..]));
    assert!(view.sentence().unwrap().starts_with("Host n1 was down from 2 s on, detected in "));
}

#[test]
fn a_fork_is_kept_as_a_folder_that_replays_unless_it_differs_from_a_run_from_the_start() {
    let (_guard, path) = crate::ui::bench::folder();
    let options = crate::app::Options { exports: Some(path.clone()), ..Default::default() };
    let mut bench = crate::ui::bench::ran_with(options, Tab::Hosts);
    let mut keep_after = |fork: Command| {
        let original = bench.state().view.runs[0].id;
        for command in [Command::Show(original), Command::Seek(at(4_000)), fork] {
            bench.state_mut().want(command);
            crate::ui::bench::settle(&mut bench);
        }
        let fork = bench.state().view.run().unwrap().clone();
        assert!(fork.forked.is_some());
        bench.state_mut().want(Command::Keep);
        crate::ui::bench::settle(&mut bench);
        let messages = bench.state().view.messages.iter().map(|message| message.text.clone());
        (path.join(format!("small-1-fork-{}", fork.id.0)), fork, messages.collect::<String>())
    };

    let (folder, fork, messages) = keep_after(Command::Inject(NodeId(1), Injection::Break));
    assert!(folder.exists(), "{messages}");
    let stored = hms_results::replay::stored_inputs(&hms_results::read(&folder).unwrap()).unwrap();
    let replayed = hms_inspect::session::Chronicle::of(&stored, stored.trial().run().unwrap());
    assert_eq!(replayed.episodes.len(), 3);
    // A fork numbers a new fault after the others.
    let times = |run: &hms_inspect::session::Chronicle| {
        let all = run.episodes.iter();
        all.map(|fault| (fault.name.clone(), fault.start, fault.detected, fault.recovered))
            .collect::<std::collections::BTreeSet<_>>()
    };
    assert_eq!(times(&replayed), times(&fork.chronicle));

    let hasty = hms_trial::parse_stack("health.heartbeat = '20ms'").unwrap();
    let (folder, _, messages) =
        keep_after(Command::Fork { scenario: None, stack: Some(Box::new(hasty)) });
    assert!(messages.contains("give other figures") && !folder.exists(), "{messages}");
}

#[test]
fn hosts_that_still_boot_after_their_fault_count_as_down() {
    let crash = "[[fault]]\nkind = 'crash'\nat = '8s'\nfor = '200ms'\ntarget = { node = 1 }";
    let options = crate::app::Options { tab: Some(Tab::Hosts), ..Default::default() };
    let scenario = format!("{}\n{crash}", crate::ui::bench::SCENARIO);
    let mut bench = crate::ui::bench::bench_with(options, &scenario);
    crate::ui::bench::settle(&mut bench);

    for (command, count) in [
        (Command::Run, None),
        (Command::Seek(at(7_900)), Some(0)),
        (Command::Seek(at(8_500)), Some(1)),
    ] {
        bench.state_mut().want(command);
        bench.state_mut().want(Command::ShowTab(Tab::Hosts));
        crate::ui::bench::settle(&mut bench);
        if let Some(count) = count {
            bench.get_by_label(&format!("hosts down {count}"));
        }
    }
}

#[test]
fn a_host_can_be_broken_at_the_end_of_a_run() {
    let mut bench = ran(Tab::Hosts);
    bench.state_mut().want(Command::SelectNode(Some(NodeId(1))));
    bench.state_mut().want(Command::Seek(at(10_000)));
    bench.run_steps(4);
    crate::ui::bench::click(&mut bench, "Break it");
    assert_eq!(bench.state().view.run().unwrap().forked.unwrap().1, at(5_000));
}

#[test]
fn a_run_in_progress_ends_before_a_host_is_cut_off_in_its_fork() {
    let mut bench = bench();
    until(&mut bench, "the check", |app| app.view.drafts.is_ready());
    bench.state_mut().want(Command::Speed(Some(5.0)));
    bench.state_mut().want(Command::Run);
    until(&mut bench, "something to watch", |app| {
        app.view.live.as_ref().is_some_and(|live| live.now > at(1_000))
    });
    bench.state_mut().want(Command::Inject(NodeId(2), Injection::CutOff));
    until(&mut bench, "both runs", |app| app.view.runs.len() == 2 && !app.is_busy());
    let runs = &bench.state().view.runs;
    assert_eq!((runs[0].chronicle.episodes.len(), runs[1].chronicle.episodes.len()), (2, 3));
    let (original, forked) = runs[1].forked.unwrap();
    assert!(original == runs[0].id && forked > at(1_000));
}

#[test]
fn the_same_faults_without_healing_are_compared_with_the_run() {
    let mut bench = ran(Tab::Services);
    bench.get_by_label("Same faults without healing").click();
    bench.step();
    until(&mut bench, "the comparison", |app| {
        app.view.runs.len() == 2 && app.view.overlaid().is_some() && !app.is_busy()
    });
    let runs = &bench.state().view.runs;
    let crash = |run: usize| &runs[run].chronicle.episodes[0];
    assert_eq!(crash(0).start, crash(1).start);
    assert!(
        crash(0).recovered.is_some() && crash(1).recovered.is_none(),
        "nobody restarts the replica"
    );
    let off = "version = 1\nextends = 'off'";
    let inputs = hms_inputs::Inputs::from_edited(
        crate::ui::bench::SCENARIO,
        off,
        "".as_ref(),
        hms_machine::Seed(1),
        Default::default(),
    );
    let of_command = inputs.unwrap().trial().run().unwrap();
    assert_eq!(runs[1].chronicle.hash, of_command.hash.to_string(), "it is `hms run --stack off`");
}

#[test]
fn a_stored_run_has_its_instants_restored_before_it_is_forked() {
    use hms_results::{Build, write};
    let (_guard, path) = crate::ui::bench::folder();
    let mut bench = ran(Tab::Hosts);
    let inputs = bench.state().view.run().unwrap().chronicle.inputs.clone();
    write(&path.join("run"), &inputs, &inputs.trial().run().unwrap(), &Build::default()).unwrap();
    bench.state_mut().want(Command::Open(path.join("run")));
    until(&mut bench, "the stored run", |app| app.view.runs.len() == 2 && !app.is_busy());
    assert!(bench.state().view.runs[1].flow.get().is_none(), "a folder has no traffic");
    bench.state_mut().want(Command::Inject(NodeId(1), Injection::Slow));
    until(&mut bench, "the fork", |app| app.view.runs.len() == 3 && !app.is_busy());
    assert_eq!(bench.state().view.runs[2].forked.unwrap().0, bench.state().view.runs[1].id);
    assert!(bench.state().view.runs[1].flow.get().is_some());
}

#[test]
fn a_run_of_an_earlier_release_is_recomputed_beside_the_stored_one_and_can_be_forked() {
    let (_guard, path) = crate::ui::bench::folder();
    let archive = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/stored/results-02af012d.tar.gz");
    let tar = std::process::Command::new("tar").args(["-xzf", archive]).current_dir(&path).status();
    assert!(tar.unwrap().success());
    let (_results, mut bench) = crate::ui::bench::new_user();
    bench.state_mut().want(Command::Open(path.join("run")));
    crate::ui::bench::settle(&mut bench);
    bench.state_mut().want(Command::Seek(at(6_000)));
    bench.run_steps(4);
    crate::ui::bench::click(&mut bench, "Replay to see the traffic");
    bench.get_by_label_contains("These figures are recomputed");
    bench.get_by_label_contains("Recomputed with the current model.");
    until(&mut bench, "the moment", |app| app.view.moment.is_some());
    let view = &bench.state().view;
    let [stored, recomputed] = &view.runs.clone()[..] else { panic!("{:?}", view.messages) };
    assert_eq!(stored.chronicle.hash, "144c414235eb4652");
    assert!(recomputed.label.contains("(recomputed)") && recomputed.flow.get().is_some());
    assert_eq!(
        view.moment.as_ref().map(|moment| (moment.run, moment.now)),
        Some((recomputed.id, at(6_000)))
    );
    bench.state_mut().want(Command::Inject(NodeId(1), Injection::Slow));
    until(&mut bench, "the fork", |app| app.view.runs.len() == 3 && !app.is_busy());
    assert_eq!(bench.state().view.runs[2].forked.unwrap().0, recomputed.id);
}

#[test]
fn a_run_of_a_model_that_is_in_no_file_has_a_command_too() {
    let (_folder, mut bench) = new_user();
    settle(&mut bench);
    for label in ["Draw a system", "Simulate"] {
        click(&mut bench, label);
    }

    bench.get_by_label("Copy the command").click_accesskit();
    bench.step();
    let copied = bench.output().platform_output.commands.iter().find_map(|command| match command {
        egui::OutputCommand::CopyText(text) => Some(text.clone()),
        _ => None,
    });
    settle(&mut bench);

    let copied = copied.unwrap();
    let stored = hms_results::read(copied.strip_prefix("hms replay ").unwrap().as_ref()).unwrap();
    assert_eq!(stored.manifest().trace_hash, bench.state().view.run().unwrap().chronicle.hash);
}

#[test]
fn your_settings_have_the_role_and_the_colour_of_the_baseline_behind_another_run_and_before_it() {
    let mut bench = ran(Tab::Services);
    let color = crate::theme::Colors::for_theme(true).baseline();

    for button in ["Same faults without healing", "Back to your settings"] {
        click(&mut bench, button);

        let view = &bench.state().view;
        let (_, chart) =
            crate::widgets::time_charts::for_saving(view.run().unwrap(), view).next().unwrap();
        let curves = chart().curves;
        let baselines =
            curves.iter().filter(|curve| curve.role == hms_results::plots::CurveRole::Baseline);
        assert_eq!(baselines.map(|curve| curve.name.as_str()).collect::<Vec<_>>(), ["default"]);

        let has_color = |name: &str| {
            bench.output().shapes.iter().any(|drawn| {
                matches!(&drawn.shape, egui::Shape::Text(text) if text.galley.text() == name && text.galley.job.sections[0].format.color == color)
            })
        };
        assert!(has_color("default") && !has_color("off"), "{button}");
    }
}
