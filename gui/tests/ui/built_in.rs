//! Outside a repository the app offers the built-in files beside the user's own.

use std::fs;

use crate::app::Options;
use crate::command::{Command, Draft};
use egui_kittest::kittest::Queryable;

use crate::ui::bench::{SCENARIO, bench_with, click, folder, until};

#[test]
fn built_in_files_are_offered_anywhere_and_edits_of_them_are_saved_elsewhere() {
    let (_user_folder, user_folder) = folder();
    let (_unpacked, unpacked) = folder();
    fs::write(user_folder.join("mine.toml"), SCENARIO).unwrap();
    fs::write(user_folder.join("foreign.toml"), "[package]\n").unwrap();
    let mut bench = bench_with(
        Options {
            built_in: Some(unpacked.clone()),
            exports: Some(user_folder.clone()),
            ..Options::default()
        },
        SCENARIO,
    );
    until(&mut bench, "the start", |app| !app.is_busy());
    bench.state_mut().view.drafts.scenario.saved = SCENARIO.to_owned();
    bench.state_mut().want(Command::Open(user_folder.join("mine.toml")));
    until(&mut bench, "the lists", |app| {
        app.view.campaigns.iter().any(|path| path.starts_with(&unpacked))
    });
    assert!(bench.state().view.stacks.iter().any(|stack| stack.ends_with("envoy.toml")));
    click(&mut bench, "File");
    bench.get_by_label("Choose a scenario").click_accesskit();
    bench.run_steps(4);
    assert!(bench.query_by_label("mine").is_some() && bench.query_by_label("foreign").is_none());
    bench.get_by_label("wan-regions").click_accesskit();
    bench.run_steps(4);
    let original = bench.state().view.drafts.scenario.clone();
    bench.state_mut().want(Command::Edit(Draft::Scenario, format!("# mine\n{}", original.text)));
    bench.state_mut().want(Command::Save(Draft::Scenario));
    assert!(fs::read_to_string(user_folder.join("scenario.toml")).unwrap().starts_with("# mine"));
    until(&mut bench, "the copy to find its latencies", |app| app.view.drafts.is_ready());
    assert_eq!(fs::read_to_string(original.path.unwrap()).unwrap(), original.text);
}
