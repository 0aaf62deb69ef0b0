//! An imported system: its assumed values, its episodes, and a second import.

use std::fs;

use crate::command::Command;
use crate::view::editing::{Edit, Fields};
use crate::view::graph::Selection;
use egui::accesskit::Role;
use egui_kittest::kittest::Queryable;

use crate::ui::bench::{Bench, click, limit_trials, new_user, settle};
use crate::ui::dropped::drop_on;
use crate::ui::editing::enter;
use crate::ui::paths::{HAPROXY, traces};

pub(crate) fn imported(files: &[(&str, &str)]) -> (tempfile::TempDir, Bench) {
    let (folder, mut bench) = new_user();
    let mut paths = Vec::new();
    for (name, text) in files {
        paths.push(folder.path().join(name));
        fs::write(folder.path().join(name), text).expect("the folder exists");
    }
    settle(&mut bench);
    drop_on(&mut bench, &paths);
    settle(&mut bench);
    (folder, bench)
}

fn store() -> (tempfile::TempDir, Bench) {
    imported(&[("spans.json", &traces()), ("haproxy.cfg", HAPROXY)])
}

#[test]
fn every_assumed_value_has_a_field_that_makes_it_a_known_one() {
    for file in [("spans.json", traces().as_str()), ("haproxy.cfg", HAPROXY)] {
        let (_folder, mut bench) = imported(&[file]);
        let model = bench.state().view.drafts.model.clone().unwrap();
        let nodes = (0..model.graph.nodes.len()).map(|node| Some(model.graph.select_node(node)));
        let selections: Vec<Option<Selection>> = nodes.chain([None]).collect();
        let assumed = |bench: &Bench| {
            let text = &bench.state().view.drafts.scenario.text;
            let mut fields = Fields::new(text, &model.inputs).unwrap();
            let groups = selections.iter().flat_map(|selection| fields.of(selection.as_ref()));
            Vec::from_iter(
                groups.flat_map(|group| group.fields).filter(|field| field.assumed.is_some()),
            )
        };
        let before = assumed(&bench);
        for label in ["Workers per replica", "Health endpoint", "Success rate", "A replica hangs"] {
            assert!(before.iter().any(|field| field.label == label), "{label}");
        }
        for field in before {
            let last = field.value.rsplit(" to ").flat_map(|end| end.rsplit(" or ")).next();
            let edit = Edit::Set(field.key, last.unwrap().to_owned());
            bench.state_mut().want(Command::Change(edit));
        }
        settle(&mut bench);
        let drafts = &bench.state().view.drafts;
        assert_eq!(drafts.first_mistake(), None);
        assert!(!drafts.scenario.text.contains(" # assumed"), "{}", drafts.scenario.text);
        assert_eq!(assumed(&bench), []);
    }
}

#[test]
fn correcting_the_sampling_ratio_keeps_the_edits() {
    let (_folder, mut bench) = store();
    let requests = |bench: &Bench| {
        let scenario = bench.state().view.drafts.ready().unwrap().scenario();
        scenario.loads[0].arrivals.expected(hms_machine::Duration::from_secs(1))
    };
    let traced = requests(&bench);
    click(&mut bench, "Call users → store");
    enter(&mut bench, "Attempts", "2");
    click(&mut bench, "Service store");
    enter(&mut bench, "Workers per replica", "20 to 40");
    let choice = bench.get_by_role_and_label(Role::ComboBox, "Abandoned requests");
    let text = bench.get_by_role_and_label(Role::TextInput, "Replicas");
    assert_eq!(choice.rect().x_range(), text.rect().x_range());
    choice.click();
    settle(&mut bench);
    click(&mut bench, "cancel");
    enter(&mut bench, "Name", "shop");
    click(&mut bench, "Back to the whole system");
    for (percent, factor) in [("50", 2.0), ("25", 4.0)] {
        let ratio = "Requests that were traced";
        bench.get_by_role_and_label(Role::SpinButton, ratio).focus();
        bench.run_steps(2);
        bench.get_by_role_and_label(Role::SpinButton, ratio).type_text(percent);
        bench.key_press(egui::Key::Enter);
        settle(&mut bench);
        click(&mut bench, "Import again");
        assert!((requests(&bench) / traced - factor).abs() < 0.05);
        let drafts = &bench.state().view.drafts;
        assert!(drafts.scenario.text.contains("workers = [20, 40]\n"), "{}", drafts.scenario.text);
        assert!(drafts.scenario.text.contains("abandoned = \"cancel\"\n"));
        assert!(drafts.stack.text.contains("to = \"shop\"\nretry.attempts = 2"));
        let service = &drafts.ready().unwrap().scenario().services[0];
        assert!((service.traced.unwrap().rate / traced - factor).abs() < 0.05);
    }
    bench.get_by_label_contains("Your edits are kept");
    click(&mut bench, "Undo");
    assert!(!bench.state().view.drafts.is_edited());
}

#[test]
fn a_run_names_its_episode_and_offers_another() {
    let (_folder, mut bench) = store();
    let mut episodes = Vec::new();
    for button in ["Simulate", "Another episode"] {
        click(&mut bench, button);
        let view = &bench.state().view;
        let inputs = &view.run().unwrap().chronicle.inputs;
        let episode = inputs.scenario().episode(inputs.seed()).unwrap().text;
        bench.get_by_label(&format!("Seed {} drew this episode: {episode}.", inputs.seed().0));
        assert!(view.overlaid().is_none(), "runs with other faults are no comparison");
        episodes.push(episode);
    }
    assert_ne!(episodes[0], episodes[1]);
}

#[test]
fn a_single_replica_is_a_weak_point_that_leads_to_its_field() {
    let (_folder, mut bench) = imported(&[("spans.json", &traces())]);
    limit_trials(&mut bench, 20);
    for button in ["3 Optimize", "Start optimization"] {
        click(&mut bench, button);
    }
    bench.get_by_label_contains("store has one replica");
    // The values to measure stand above the weak points, and lead there too.
    bench.get_all_by_label("Edit store").last().unwrap().click_accesskit();
    crate::ui::bench::settle(&mut bench);
    bench.get_by_role_and_label(Role::TextInput, "Replicas");
}
