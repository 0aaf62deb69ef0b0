//! Searches with HMS's own stack: its form, its front, its changes and its export.

use crate::app::{App, Options};
use crate::command::Command;
use crate::view::optimization::Optimization;
use egui::accesskit::Role;
use egui_kittest::kittest::{NodeT, Queryable};
use hms_lab::evolve;
use hms_machine::format::grouped;
use hms_search::folder::{StoredResult, with_overrides};
use hms_search::{Finding, Launch, RESULT_FILE, SearchPlan};

use crate::ui::bench::{
    Bench, at_the_moment, click, copied_by, limit_trials, new_user, press, settle, window,
};
use crate::ui::editing::enter;
use crate::ui::results::{open, search_into};

pub(crate) fn self_healing() -> (tempfile::TempDir, Bench) {
    let (folder, mut bench) = new_user();
    settle(&mut bench);
    click(&mut bench, "Self-healing");
    click(&mut bench, "Optimize this");
    (folder, bench)
}

fn result(bench: &Bench) -> StoredResult {
    let view = &bench.state().view;
    let result = view.optimization.as_ref().and_then(|search| search.result.clone());
    result.unwrap_or_else(|| panic!("no result: {:?}", view.messages))
}

#[test]
fn the_form_states_the_flags_of_the_command() {
    let (_folder, mut bench) = self_healing();
    let genes = bench.state().view.plan.genes.len();
    for name in ["Time to detect", "Supervisor and placement"] {
        press(&mut bench, Role::CheckBox, name);
    }
    press(&mut bench, Role::Button, "Algorithm");
    assert!(bench.query_by_label_contains("spea2").is_none(), "the rare ones stand apart");
    for entry in ["nsga2", "Operators", "Crossover: usual", "blend"] {
        let is_it = |node: &egui_kittest::kittest::AccessKitNode<'_>| {
            node.role() == Role::Button
                && node.label().is_some_and(|label| label.starts_with(entry))
        };
        bench.get_by(is_it).click();
        settle(&mut bench);
    }
    let view = &bench.state().view;
    assert!((1..genes).contains(&view.plan.genes.len()), "{:?}", view.refusal);
    let line = view.drafts.evolve_line(&view.request).unwrap();
    for part in [
        "hms evolve self-healing ",
        "error_rate",
        "time_to_detect",
        "health",
        "nsga2",
        "--search crossover=blend",
    ] {
        assert!(line.contains(part) && !line.contains("supervisor"), "{line}");
    }
}

#[test]
#[ignore = "long"]
fn a_point_of_the_front_is_confirmed_without_a_change_and_then_run_and_exported() {
    let (folder, mut bench) = self_healing();
    press(&mut bench, Role::CheckBox, "Time to detect");
    let genes = ["health.pause", "placement.patience", "supervisor.probe_every"];
    bench.state_mut().view.request.genes = genes.map(str::to_owned).to_vec();
    limit_trials(&mut bench, 150);
    click(&mut bench, "Start optimization");
    bench.get_by_label("Where the time goes");
    let front = result(&bench).findings.front;
    let point = front.iter().max_by_key(|point| (point.changes.len() > 1, !point.chosen)).unwrap();
    press(&mut bench, Role::Button, &format!("Confirm point {}", point.point));
    let changes = result(&bench).findings.changes;
    assert!(
        changes
            .iter()
            .all(|change| point.changes.iter().any(|offered| offered.text == change.text))
    );
    for left_out in [1, 0] {
        press(&mut bench, Role::CheckBox, &changes[1].text);
        assert_eq!(result(&bench).findings.changes.len(), changes.len() - left_out);
    }

    let result = result(&bench);
    let stack = with_overrides(result.inputs.stack(), &result.overrides).unwrap();
    assert!(stack != *result.inputs.stack(), "{}", result.overrides);
    for button in ["Simulate it", "4 Export", "Save stack file", "3 Optimize", "Evolution"] {
        click(&mut bench, button);
    }
    bench.get_by_label("Parallel coordinates");
    let view = &bench.state().view;
    assert!(*view.run().unwrap().chronicle.inputs.stack() == stack);
    let saved = hms_inputs::input_files::read_stack(&folder.path().join("recommended.toml"));
    assert!(saved.unwrap() == stack);

    let search = view.search.as_ref().unwrap();
    let is_green = || Optimization::read(&search.folder, None).outcome.unwrap().is_good;
    assert!(is_green());
    let file = search.folder.join(RESULT_FILE);
    let text = std::fs::read_to_string(&file).unwrap();
    std::fs::write(file, text.replace("\"misses_slos\": false", "\"misses_slos\": true")).unwrap();
    assert!(!is_green());
}

#[test]
fn a_search_continues_after_a_restart_and_its_bars_open_one_of_its_faults() {
    let (folder, mut bench) = self_healing();
    bench.state_mut().view.request.genes = vec!["supervisor.probe_failures".to_owned()];
    limit_trials(&mut bench, 60);
    let request = bench.state().view.request.clone();

    // It stops itself at its first tables, since a click on Stop could come after its end.
    let search = folder.path().join("results/self-healing-evolved");
    let model = bench.state().view.drafts.inputs.clone().unwrap();
    let plan = SearchPlan::new(&model, "full", &request).unwrap();
    let options = evolve::Options { out: Some(search.clone()), ..Default::default() };
    let has_tables = || search.join(hms_search::HISTORY).is_file();
    evolve::scenario::run(&plan, &options, &|_| {}, &has_tables).unwrap_err();
    bench.state_mut().want(Command::Open(search.clone()));
    settle(&mut bench);
    bench.get_by_label("Evolution chart");
    let saved = bench.state().saved().expect("it takes no screenshot");

    let mut bench = window(App::from_saved(Options::default(), Some(&saved)));
    settle(&mut bench);
    for label in ["Draw a system", "Results"] {
        click(&mut bench, label);
    }
    bench.get_by_label("continue");
    open(&mut bench, "self-healing, guided");
    bench.get_by_label("self-healing  ·  settings: full");
    assert_eq!(bench.state().view.request, request);
    click(&mut bench, "Continue optimization");
    let faults = hms_results::Columns::read(&search.join(hms_search::FAULTS)).unwrap();

    let outcome = bench.state().view.optimization.as_ref().unwrap().outcome.clone().unwrap();
    let costs = &outcome.tables[0].lines;
    let restore = costs.iter().find(|line| line.name.contains("time to restore")).unwrap();
    assert!(restore.gain.contains(" % better (") && restore.gain.contains(" to "), "{costs:#?}");

    click(&mut bench, "Open one of: the catalog hangs");
    let view = &bench.state().view;
    let episodes = [view.overlaid(), view.run()]
        .map(|run| &run.unwrap().chronicle.episodes[view.incident.unwrap()]);
    assert_eq!(episodes[0].kind, "hang");
    let shown = episodes.map(|episode| episode.restore_seconds.unwrap());
    let (before, after) = faults.number("time_to_restore").unwrap().split_at(faults.rows / 2);
    assert!(
        before
            .iter()
            .zip(after)
            .any(|(before, after)| (before - shown[0]).abs() + (after - shown[1]).abs() < 1e-6)
    );
    bench.get_by_label_contains("liveness probe failure threshold: 3");

    bench.get_by_label("Time since the fault").focus();
    bench.run_steps(3);
    (0..60).for_each(|_| bench.key_press(egui::Key::ArrowLeft));
    bench.run_steps(3);
    assert_eq!(bench.get_all_by_label("The fault has not begun.").count(), 2);

    let shown = bench.state().view.run().unwrap().clone();
    let seed = shown.chronicle.inputs.seed().0;
    let line = bench.state().view.command_of(&shown).unwrap();
    assert_eq!(line, format!("hms run self-healing --stack {} --seed {seed}", search.display()));
    for step in ["4 Export", "2 Simulate", "Experiments", "4 Export", "Experiments", "2 Simulate"] {
        click(&mut bench, step);
    }
    assert_eq!(bench.state().view.shown, Some(shown.id));

    click(&mut bench, "Back to the result");
    bench.get_by_label("Recovery chart");
}

#[test]
fn a_search_without_a_change_names_controls_and_draws_no_before_and_after() {
    let (_folder, mut bench) = self_healing();
    bench.state_mut().view.request.genes = vec!["ladder.isolation_first".to_owned()];
    limit_trials(&mut bench, 60);
    click(&mut bench, "Start optimization");
    assert!(result(&bench).findings.next_steps.iter().any(|step| step.contains("--genes")));
    bench.get_by_label_contains("Tick more under “May change”");
    assert!(bench.query_by_label_contains("--genes all").is_none());
    let steps = &bench.state().view.optimization.as_ref().unwrap().next_steps;
    assert!(steps.iter().all(|step| !step.contains("--")), "{steps:?}");
    assert!(bench.query_by_label("Where the time goes").is_none());
}

#[test]
fn the_search_of_a_drawn_model_has_a_command_whose_files_are_that_model() {
    let (_folder, mut bench) = new_user();
    settle(&mut bench);
    for label in ["Draw a system", "3 Optimize"] {
        click(&mut bench, label);
    }
    limit_trials(&mut bench, 300);

    let copied = copied_by(&mut bench, "Copy the command");
    let words: Vec<&str> = copied.split(' ').collect();
    let ["hms", "evolve", scenario, "--stack", stack, ..] = words[..] else { panic!("{copied}") };
    assert!(copied.contains(" --trials 300") && copied.ends_with(" --seed 1"), "{copied}");
    let model = bench.state().view.drafts.inputs.as_ref().unwrap();
    assert_eq!(std::fs::read_to_string(scenario).unwrap(), model.scenario_text());
    assert!(hms_inputs::input_files::read_stack(stack.as_ref()).unwrap() == *model.stack());
}

#[test]
fn the_bar_of_a_search_starts_near_its_beginning_and_never_falls_back() {
    let (_folder, mut bench) = self_healing();
    bench.state_mut().view.request.genes = vec!["ladder.isolation_first".to_owned()];
    limit_trials(&mut bench, 60);

    let seen = std::cell::RefCell::new(Vec::new());
    bench.state_mut().want(Command::Optimize);
    let has_ended = |app: &App| {
        let seen = &mut *seen.borrow_mut();
        seen.extend(app.view.optimizing.clone());
        !seen.is_empty() && app.view.optimizing.is_none()
    };
    at_the_moment(&mut bench, has_ended, |_| {});

    let seen = seen.into_inner();
    let shares: Vec<f32> = seen.iter().map(|progress| progress.share).collect();
    assert!(shares.is_sorted() && shares[shares.len() - 1] > 0.0, "{shares:?}");
    let first = seen.iter().find(|progress| progress.done > 0).unwrap();
    assert!(first.share < 1.5 * first.done as f32 / seen[seen.len() - 1].done as f32, "{seen:?}");
    assert!(seen.iter().all(|progress| progress.done == 0 || progress.expected > 0), "{seen:?}");
}

#[test]
fn a_search_shows_its_baseline_and_a_first_candidate_before_its_first_generation() {
    let (_folder, mut bench) = self_healing();
    limit_trials(&mut bench, 2_000);
    bench.get_by_label("Start optimization").click();

    let has_tables = |app: &App| app.view.optimization.is_some();
    at_the_moment(&mut bench, has_tables, |bench| {
        let first = bench.state().view.optimization.clone().unwrap();
        bench.get_by_label_contains("Trying the reference policies first, such as “");
        for chart in ["Convergence chart", "Evolution chart"] {
            bench.get_by_label(chart);
        }
        assert_eq!(first.family.as_ref().unwrap().evolution.generations, 0);
    });
    click(&mut bench, "Stop");
}

/// Chooses an entry of the menu of algorithms.
fn choose_algorithm(bench: &mut Bench, name: &str) {
    press(bench, Role::Button, "Algorithm");
    let is_it = |node: &egui_kittest::kittest::AccessKitNode<'_>| {
        node.role() == Role::Button && node.label().is_some_and(|label| label.starts_with(name))
    };
    bench.get_by(is_it).click();
    settle(bench);
}

#[test]
fn the_form_has_one_count_of_search_trials_and_says_what_comes_on_top() {
    let (_folder, bench) = self_healing();
    let plan = &bench.state().view.plan;
    let checks = grouped((plan.trials - plan.search_trials).next_multiple_of(100));
    bench.get_by_label_contains(&format!(
        "Checking the winner adds about {checks} trials. In all: "
    ));
    assert!(bench.query_by_label_contains(&grouped(plan.trials)).is_none());
    assert!(bench.query_by_label_contains("it may find no gain").is_none());
}

#[test]
fn the_form_runs_an_algorithm_as_published_and_with_a_constraint() {
    let (folder, mut bench) = new_user();
    let shop = folder.path().join("shop");
    search_into(&shop);
    bench.state_mut().want(Command::Open(shop));
    settle(&mut bench);
    click(&mut bench, "Search again…");

    choose_algorithm(&mut bench, "guided");
    assert!(bench.get_by_label("As published").accesskit_node().is_disabled());
    choose_algorithm(&mut bench, "nsga2");
    click(&mut bench, "As published");
    assert!(bench.state().view.request.flags().contains(" --search as_published=true"));

    enter(&mut bench, "Constraints", "client_los <= 0.5");
    bench.get_by_label_contains("There is no objective `client_los`");
    enter(&mut bench, "Constraints", "client_loss <= 0");
    click(&mut bench, "Start optimization");
    let result = result(&bench);
    assert_eq!(result.verdict.finding, Finding::Infeasible, "{:?}", result.verdict);
    bench.get_by_label_contains("Infeasible: ");
    bench.get_by_label("Constraint: client_loss <= 0");
    assert!(result.findings.notes.iter().any(|note| note.contains("as published")));

    // The folder has the request, so its command repeats it and its form comes back.
    let request = bench.state().view.request.clone();
    let search = bench.state().view.search.as_ref().unwrap().folder.clone();
    assert!(Launch::read(&search).unwrap().unwrap().plan().unwrap().is_in(&search));
    bench.state_mut().view.request = Default::default();
    click(&mut bench, "Search again…");
    assert_eq!(bench.state().view.request, request);
}

#[test]
fn a_drawn_system_gets_the_advice_before_its_search_and_then_gains() {
    let (_folder, mut bench) = new_user();
    settle(&mut bench);
    for button in ["Draw a system", "Service frontend", "Add a call", "To a new service"] {
        click(&mut bench, button);
    }
    for button in ["Inject a fault", "One of its hosts crashes", "3 Optimize"] {
        click(&mut bench, button);
    }
    bench.get_by_label_contains("“kubernetes” has no timeouts or retries that a search can change");

    click(&mut bench, "Start from istio, a service mesh");
    assert!(bench.query_by_label_contains("it may find no gain").is_none());
    limit_trials(&mut bench, 60);
    click(&mut bench, "Start optimization");
    let verdict = result(&bench).verdict;
    assert!(verdict.finding.is_confirmed(), "{verdict:?}");
}
