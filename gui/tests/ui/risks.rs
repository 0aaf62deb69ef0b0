//! The view Risks: today's risks, and a change that is dropped on it.

use std::collections::BTreeSet;
use std::fs;

use crate::command::Command;
use crate::view::page::Page;
use egui_kittest::kittest::Queryable;

use crate::ui::bench::{Bench, click, new_user, settle, until};
use crate::ui::dropped::drop_on;

/// Services that call each other in a chain, each with its replicas.
fn manifests(services: &[(&str, u32)]) -> String {
    let mut text = String::new();
    for (index, (name, replicas)) in services.iter().enumerate() {
        let next = services.get(index + 1).map_or("localhost", |(name, _)| name);
        text += &format!(
            "---\napiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: {name}}}\nspec:\n  \
             replicas: {replicas}\n  template:\n    metadata: {{labels: {{app: {name}}}}}\n    \
             spec: {{containers: [{{name: app, env: [{{name: NEXT_URL, value: 'http://{next}:80'}}]}}]}}\n\
             ---\napiVersion: v1\nkind: Service\nmetadata: {{name: {name}}}\n\
             spec: {{selector: {{app: {name}}}, ports: [{{port: 80}}]}}\n"
        );
    }
    text
}

fn reviewed(bench: &mut Bench, files: usize) {
    until(bench, "the review", |app| {
        app.view.risks.with.len() == files && app.view.risks.outcome.is_some()
    });
    settle(bench);
}

/// Imports one version, looks at its risks, and drops the other.
pub(crate) fn review(before: &[(&str, u32)], after: &[(&str, u32)]) -> (tempfile::TempDir, Bench) {
    let (folder, mut bench) = new_user();
    let files = [folder.path().join("shop.yaml")];
    fs::write(&files[0], manifests(before)).expect("the folder exists");
    settle(&mut bench);
    drop_on(&mut bench, &files);
    settle(&mut bench);
    bench.state_mut().want(Command::Go(Page::Simulate));
    settle(&mut bench);
    click(&mut bench, "Risks");
    reviewed(&mut bench, 0);
    bench.get_by_label_contains("The greatest risk: ");
    fs::write(&files[0], manifests(after)).expect("the folder exists");
    drop_on(&mut bench, &files);
    reviewed(&mut bench, 1);
    (folder, bench)
}

#[test]
fn files_that_are_dropped_on_the_risks_are_reviewed_and_leave_the_model_alone() {
    let (_folder, mut bench) = review(&[("web", 3)], &[("web", 1)]);
    bench.get_by_label_contains("The change does harm: ");
    assert!(bench.query_all_by_label("shop.yaml:6").next().is_some());
    let model = bench.state().view.drafts.ready().expect("it is checked");
    assert_eq!(model.scenario().services[0].replicas, 3);
    click(&mut bench, "Services");
    settle(&mut bench);
    assert!(bench.query_by_label("Findings").is_none());
}

#[test]
fn ticked_remedies_become_a_patch_for_the_root_of_the_repository() {
    let (folder, mut bench) = new_user();
    let git = |arguments: &[&str]| {
        std::process::Command::new("git")
            .args(arguments)
            .current_dir(folder.path())
            .status()
            .unwrap()
            .success()
    };
    let file = folder.path().join("deploy/base/shop.yaml");
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(&file, manifests(&[("web", 1)])).unwrap();
    assert!(git(&["init", "--quiet"]));
    settle(&mut bench);
    drop_on(&mut bench, std::slice::from_ref(&file));
    settle(&mut bench);
    click(&mut bench, "Simulate");
    click(&mut bench, "Risks");
    bench.get_all_by_label_contains("replicas 1 → 2").next().unwrap().click_accesskit();
    settle(&mut bench);
    click(&mut bench, "Confirm remedies");
    let risks = &bench.state().view.risks;
    let fix = &risks.fixed.as_ref().unwrap().fix;
    assert!(fix.recommendation.is_some(), "{} {:?}", fix.headline, fix.gains);
    let seeds = |review: &hms_lab::review::Review| {
        BTreeSet::from_iter(review.cells.iter().map(|cell| cell.example.seed))
    };
    assert!(seeds(&fix.review).is_disjoint(&seeds(risks.review().unwrap())));
    click(&mut bench, "Save patch");
    assert!(git(&["apply", "changes.diff"]));
    assert_eq!(fs::read_to_string(&file).unwrap(), manifests(&[("web", 2)]));

    click(&mut bench, "Search from them");
    bench.get_by_label("web: replicas 1 → 2");
    for label in ["2 Simulate", "Risks", "Add to the model"] {
        click(&mut bench, label);
    }
    assert!(bench.state().view.drafts.ready().unwrap().stack_text().contains("replicas = 2"));
}
