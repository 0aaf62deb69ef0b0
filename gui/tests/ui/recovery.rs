//! What a run was like for clients: why they lost requests, and the objectives that the scenario
//! sets.

use crate::app::Options;
use crate::command::Command;
use crate::ui::bench::{ANIMATION, click, new_user, settle};
use crate::view::page::Tab;
use egui_kittest::kittest::Queryable;
use hms_machine::format::counted;
use hms_trial::Subject;

use crate::ui::bench::{Bench, SCENARIO, bench_with, folder, ran, until};

/// The small scenario, of which every other call fails, with objectives of its own.
fn failing() -> String {
    let scenario = SCENARIO.replace("replicas = 3\n", "replicas = 3\nerrors = 0.5\n");
    format!(
        "{scenario}\n[[slo]]\nname = \"all are answered\"\nanswered = 0.9999\n\n[[slo]]\nname = \
         \"some are answered\"\nanswered = 0.01\n"
    )
}

/// Looks at Recovery: the reasons, and both objectives with their verdicts.
fn look(bench: &mut Bench) {
    bench.state_mut().want(Command::ShowTab(Tab::Figures));
    bench.run_steps(4);
    for name in ["all are answered", "some are answered"] {
        bench.get_by_label(name);
    }
    bench.get_by_label(">= 99.9900 %: missed");
    bench.get_by_label(">= 1.00 %: met");
    let run = bench.state().view.run().expect("a run is shown");
    let failed = run.failed_requests();
    let rows = run.losses.as_ref().expect("reasons were counted");
    let first = rows.iter().find(|row| row.subject == Subject::Failed).expect("requests were lost");
    assert!(failed >= first.count);
    let reason = first.reason.clone();
    let title =
        format!("{} failed", counted(usize::try_from(failed).expect("they are few"), "request"));
    // Only rows that can be seen are drawn.
    bench.get_by_label(&title).scroll_to_me();
    bench.run_steps(ANIMATION);
    assert!(bench.get_all_by_label(&reason).next().is_some(), "{reason}");
}

#[test]
fn a_run_says_why_requests_failed_and_whether_it_met_its_slos() {
    let (_guard, path) = folder();
    let options =
        Options { tab: Some(Tab::Figures), exports: Some(path.clone()), ..Options::default() };
    let mut bench = bench_with(options, &failing());
    until(&mut bench, "the check", |app| app.view.drafts.is_ready());
    bench.state_mut().want(Command::Run);
    until(&mut bench, "the run", |app| !app.view.runs.is_empty() && !app.is_busy());
    look(&mut bench);
    bench.get_by_label("Save failures").click_accesskit();
    bench.run_steps(4);
    bench.get_by_label("As CSV…").click_accesskit();
    until(&mut bench, "the file", |app| {
        app.view.messages.iter().any(|message| message.text.starts_with("Wrote"))
    });
    let saved = std::fs::read_dir(&path)
        .unwrap()
        .map(|entry| std::fs::read_to_string(entry.unwrap().path()).unwrap());
    let saved: Vec<String> = saved.collect();
    assert!(
        saved.len() == 1 && saved[0].starts_with("requests,load,lost at,because,"),
        "{saved:?}"
    );
}

#[test]
fn a_stored_run_says_it_as_well() {
    let (_guard, path) = folder();
    let inputs = hms_inputs::Inputs::from_edited(
        &failing(),
        "",
        std::path::Path::new(""),
        hms_machine::Seed(1),
        Default::default(),
    );
    let inputs = inputs.unwrap_or_else(|error| panic!("{error}"));
    let outcome = inputs.trial().run().expect("the scenario runs");
    hms_results::write(&path.join("run"), &inputs, &outcome, &hms_results::Build::default())
        .unwrap();
    let mut bench = bench_with(Options { tab: Some(Tab::Figures), ..Options::default() }, SCENARIO);
    bench.state_mut().want(Command::Open(path.join("run")));
    until(&mut bench, "the run", |app| !app.view.runs.is_empty() && !app.is_busy());
    look(&mut bench);
}

#[test]
fn where_no_request_failed_it_says_so() {
    let bench = ran(Tab::Figures);
    let failed = bench.state().view.run().expect("a run is shown").failed_requests();
    assert_eq!(failed, 0, "the replicas that are left answer");
    bench.get_by_label("No request failed");
}

#[test]
fn a_run_has_the_reason_and_the_times_to_detect_of_the_command() {
    let (_folder, mut bench) = new_user();
    settle(&mut bench);
    click(&mut bench, "Self-healing");
    let chronicle = bench.state().view.run().unwrap().chronicle.clone();
    let diagnosis = chronicle.inputs.trial().run().unwrap().diagnosis(chronicle.inputs.scenario());
    bench.get_by_label(&format!("Why: {}", diagnosis.unwrap().sentence));
    click(&mut bench, "Timeline");
    assert_eq!(
        chronicle.episodes[2].detection_seconds, None,
        "no objective counts so short a stall"
    );
    bench.get_by_label(&crate::figures::seconds(
        chronicle.incidents.number("detection_s").unwrap()[2],
    ));
}

#[test]
fn the_first_run_has_a_headline_of_two_numbers_and_says_what_its_settings_are() {
    let (_folder, mut bench) = new_user();
    settle(&mut bench);
    click(&mut bench, "Self-healing");

    let headline = bench.state().view.sentence().unwrap().to_owned();
    let numbers = headline.split(' ').filter(|word| word.contains(char::is_numeric));
    assert!(headline.starts_with("A host crashed") && numbers.count() == 2, "{headline}");
    bench.get_by_label("settings: full");
}

#[test]
fn figures_says_never_of_faults_that_the_tiles_call_not_restored() {
    let lasting = "[[fault]]\nkind = 'errors'\nshare = 1.0\nat = '8s'\nfor = '1h'\n\
                   name = 'for good'\ntarget.service = 'api'";
    let mut bench = bench_with(Options::default(), &format!("{SCENARIO}\n{lasting}"));
    settle(&mut bench);
    for command in [Command::Run, Command::ShowTab(Tab::Figures)] {
        bench.state_mut().want(command);
        settle(&mut bench);
    }

    let run = bench.state().view.run().unwrap().clone();
    assert_eq!(run.figures[3].note, "1 of 3 not restored");
    let curve = &run.recovery.charts[0].as_ref().unwrap().curves[0];
    assert_eq!(curve.points.last().unwrap()[1].round(), 67.0);
    let restored = |name: &str| {
        let row = run.recovery.rows.iter().find(|row| row.name == name).unwrap();
        row.times[0].clone().unwrap()
    };
    assert_eq!(restored("for good"), ["0 of 1", "never"]);
    let [count, mean] = restored("all faults");
    assert_eq!((count.as_str(), &mean), ("2 of 3", &run.figures[3].value.replace("over", "≥")));
    bench.get_by_label("Time to restore service chart");
    bench.get_by_label(&mean);
}
