//! Checks that the manual describes formats, limits and prices as the code has them.

use hms_study::units::percent;

use crate::Constraint;
use crate::campaign::file::reference;
use crate::campaign::load;
use crate::goals::limits::{Limit, Price};

/// Compares a marked part of a page with the text that it should have.
/// `HMS_UPDATE_REFERENCE=1 cargo test --workspace reference` writes it again.
fn check_part(page: &str, name: &str, expected: &str) {
    let begin = format!(
        "<!-- {name} reference: made by the program, see src/search/src/tests/reference.rs -->"
    );
    let end = format!("<!-- end of the {name} reference -->");
    let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(page);
    let text = std::fs::read_to_string(&path).unwrap();
    let (before, rest) = text.split_once(&begin).expect("the mark where the reference begins");
    let (found, after) = rest.split_once(&end).expect("the mark where the reference ends");

    let expected = format!("\n\n{expected}\n");
    if std::env::var("HMS_UPDATE_REFERENCE").is_ok() {
        std::fs::write(&path, format!("{before}{begin}{expected}{end}{after}")).unwrap();
    } else {
        assert_eq!(found, expected, "run with HMS_UPDATE_REFERENCE=1 to write it anew");
    }
}

#[test]
fn the_reference_of_evolution_in_the_readme_of_the_experiments_is_current() {
    check_part("experiments/README.md", "evolution", &reference());
}

#[test]
fn the_reference_of_limits_and_prices_in_the_manual_is_current() {
    let mut table =
        "| cost | name | limit | price of twice as much |\n|---|---|---|---|\n".to_owned();
    for cost in Constraint::ALL {
        let limit = cost.limit().map_or_else(String::new, |Limit { factor, margin }| {
            let times = (factor > 1.0).then(|| format!("{factor} times"));
            let more = (margin > 0.0).then(|| format!("plus {}", cost.text(margin)));
            Vec::from_iter(times.into_iter().chain(more)).join(", ").replace(" %", " points")
        });
        let price = cost.price().map_or_else(String::new, |Price { of_doubling, least }| {
            let floor = (least > 0.0).then(|| format!(" (from at least {})", cost.text(least)));
            percent(of_doubling) + &floor.unwrap_or_default()
        });
        let name = cost.objectives()[0].name();
        table += &format!("| {} | `{name}` | {limit} | {price} |\n", cost.phrase());
    }
    check_part("docs/optimization.md", "cost", &table);
}

#[test]
fn the_example_in_the_readme_of_the_experiments_is_an_optimization_campaign() {
    let experiments = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../experiments");
    let text = std::fs::read_to_string(experiments.join("README.md")).unwrap();
    let (_, section) =
        text.split_once("## Format of an optimization campaign").expect("the section");
    let example = section
        .split("```")
        .nth(1)
        .and_then(|block| block.strip_prefix("toml\n"))
        .expect("the example");
    let scenario = experiments.join("scenarios/quickstart.toml");
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("campaign.toml");
    std::fs::write(
        &path,
        example.replace("../scenarios/quickstart.toml", &scenario.display().to_string()),
    )
    .unwrap();
    let campaign = load(&path).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(campaign.goals.targets.len(), 2);
}
