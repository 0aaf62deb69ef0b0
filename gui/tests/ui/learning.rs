//! The tab Learning, and the example that has something to learn.

use egui_kittest::kittest::Queryable;

use crate::ui::bench::{click, new_user, settle};

#[test]
fn a_run_that_learns_nothing_leads_to_the_example_with_its_control_and_its_reasons_in_words() {
    let (_folder, mut bench) = new_user();
    settle(&mut bench);
    bench.get_by_label("Online learning");
    for label in ["Self-healing", "Learning", "See the example “Online learning”"] {
        click(&mut bench, label);
    }

    bench.get_by_label("without the optimizer");
    bench.get_by_label_contains("The curves part at ");
    let run = bench.state().view.run().unwrap();
    let parting = run.learning.parts_early.expect("a host waits out its third hang");
    assert!((run.chronicle.picture.faults[2].start..90.0).contains(&(parting + 3.0)), "{parting}");
    let before = |rates: &[(f64, f64)]| {
        rates.iter().copied().take_while(|(at, _)| *at <= parting).collect::<Vec<_>>()
    };
    assert!(before(&run.learning.rates).iter().any(|(_, rate)| *rate > 10.0));
    assert_eq!(before(&run.learning.rates), before(&run.learning.control));

    let changes = &bench.state().view.run().unwrap().chronicle.picture.changes;
    assert!(changes.iter().any(|change| change.reason.contains("with supervisor.")));
    assert!(bench.query_all_by_label_contains("with “").next().is_some());
    for key in ["supervisor.", "[from="] {
        assert!(bench.query_all_by_label_contains(key).next().is_none(), "{key}");
    }
}
