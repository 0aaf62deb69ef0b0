//! Mistakes in hosts that join and leave.

use crate::scenario::errors::errors_in_addition;

#[test]
fn changes_of_hosts_that_cannot_be_are_reported_with_their_cause() {
    let change = |key: &str, nodes: &str, at: u32| {
        format!("[[cluster.{key}]]\nnodes = [{nodes}]\nat = \"{at}s\"\n")
    };
    for (text, expected) in [
        (change("join", "3", 5), "there is no node 3"),
        (change("join", "2", 0), "must be above zero"),
        (change("join", "0, 1, 2", 5), "no cluster to join"),
        (change("leave", "0, 1, 2", 5), "node 2 leaves at 5s, but it is the last one"),
        (
            change("join", "2", 5) + &change("join", "2", 9),
            "node 2 joins at 9s, but it is still there",
        ),
        (change("leave", "2", 5) + &change("join", "2", 9), "after the end of its `drain`"),
        (change("leave", "2", 5) + &change("leave", "2", 50), "it has left before"),
        (
            change("join", "2", 5) + "[[service]]\nname = \"late\"\nnodes = [2]\n",
            "no replica can start on it",
        ),
    ] {
        let error_text = errors_in_addition(&text);
        assert!(error_text.contains(expected) && error_text.contains("1 error"), "{error_text}");
    }
}
