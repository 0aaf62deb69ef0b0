//! What `docs/metrics.md` and the crate's documentation show is what the crate does.

use hms_metrics::Query;

const PAGE: &str = include_str!("../../../docs/metrics.md");
const LIBRARY: &str = include_str!("../../../src/metrics/src/lib.rs");
const EXAMPLE: &str = include_str!("../../../src/metrics/examples/service.rs");

/// The code blocks of a language.
fn blocks(language: &str) -> Vec<&'static str> {
    let start = format!("```{language}\n");
    PAGE.split(start.as_str())
        .skip(1)
        .map(|rest| rest.split("```").next().expect("the page is in the repository"))
        .collect()
}

#[test]
fn every_query_of_the_page_can_be_read() {
    let queries: Vec<&str> =
        blocks("promql").into_iter().flat_map(str::lines).filter(|line| !line.is_empty()).collect();
    assert!(queries.len() >= 8, "{queries:?}");
    for query in queries {
        let text = query.split(" #").next().unwrap();
        assert!(Query::parse(text).is_ok(), "{}", Query::parse(text).unwrap_err());
    }
}

#[test]
fn the_code_of_the_documentation_is_part_of_the_example() {
    let plain = |text: &str| {
        text.lines().map(str::trim).filter(|line| !line.is_empty()).collect::<Vec<_>>().join("\n")
    };
    let (_, rest) = LIBRARY.split_once("```text\n").unwrap();
    let shown = rest.split("```").next().unwrap().replace("//!", "");
    assert!(plain(EXAMPLE).contains(&plain(&shown)), "{shown}");
}
