//! experiments/README.md holds the format reference that is made from the types.

use std::path::PathBuf;

const BEGIN: &str =
    "<!-- reference: made by the program, see tests/libraries/scenario/reference.rs -->";
const END: &str = "<!-- end of the reference -->";

/// `HMS_UPDATE_REFERENCE=1 cargo test --workspace --test libraries reference` writes it anew.
#[test]
fn the_reference_in_the_readme_of_the_experiments_is_current() {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../experiments/README.md");
    let text = std::fs::read_to_string(&path).unwrap();
    let (before, rest) = text.split_once(BEGIN).expect("the mark where the reference begins");
    let (found, after) = rest.split_once(END).expect("the mark where the reference ends");
    let expected = format!("\n\n{}\n", hms_scenario::reference().trim_end());
    if std::env::var("HMS_UPDATE_REFERENCE").is_ok() {
        std::fs::write(&path, format!("{before}{BEGIN}{expected}{END}{after}")).unwrap();
    } else {
        assert_eq!(found, expected, "run with HMS_UPDATE_REFERENCE=1 to write it anew");
    }
}

#[test]
fn every_table_is_described_once_and_every_link_leads_to_a_description() {
    let text = hms_scenario::reference();
    let headings: Vec<String> = text
        .lines()
        .filter_map(|line| line.strip_prefix("### "))
        .map(|name| name.replace(' ', "-"))
        .collect();
    for (place, heading) in headings.iter().enumerate() {
        assert!(!headings[..place].contains(heading), "{heading} is described twice");
    }
    let links: Vec<&str> =
        text.split("](#").skip(1).filter_map(|rest| rest.split(')').next()).collect();
    assert!(links.len() > 50 && links.contains(&"distribution"), "{links:?}");
    for link in links {
        assert!(headings.iter().any(|heading| heading == link), "no description of {link}");
    }
}
