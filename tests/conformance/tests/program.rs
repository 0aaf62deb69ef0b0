//! The program, as its users call it.

use std::fs;
use std::io::Write;
use std::process::{Command, Stdio};

use serde_json::{Value, json};

const HOLDS: &str = r#"{"c":"breaker","init":{"preset":"gobreaker"},"steps":[{"at":0,"op":"fail","n":6},{"at":0,"op":"state","expect":"open"}]}"#;
const BREAKS: &str = r#"{"c":"suspicion","op":"remaining","n":0,"k":3,"elapsed_s":1,"min_s":2,"max_s":30,"expect":30}"#;
const UNREAD: &str = r#"{"c":"phi","steps":[{"at":0,"op":"hb"},{"at":1,"op":"beat"}]}"#;

/// How the program has ended.
struct Ended {
    code: Option<i32>,
    stdout: String,
    stderr: String,
}

impl Ended {
    fn fails(&self, code: i32, parts: &[&str]) {
        assert_eq!(self.code, Some(code), "{}", self.stderr);
        for part in parts {
            assert!(self.stderr.contains(part), "no `{part}` in {}", self.stderr);
        }
    }
}

fn run(arguments: &[&str], lines: &[&str]) -> Ended {
    let mut child = Command::new(env!("CARGO_BIN_EXE_hms-conformance"))
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("it is built");
    let input = lines.join("\n");
    child.stdin.take().expect("it is piped").write_all(input.as_bytes()).expect("it reads");

    let output = child.wait_with_output().expect("it ends");
    let [stdout, stderr] =
        [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).expect("it is text"));
    Ended { code: output.status.code(), stdout, stderr }
}

fn verdicts(ended: &Ended) -> Vec<Value> {
    ended
        .stdout
        .lines()
        .map(|line| serde_json::from_str(line).expect("a verdict is a line of JSON"))
        .collect()
}

#[test]
fn lines_that_hold_give_a_verdict_each_and_a_summary_on_stderr() {
    let ended = run(&[], &["# a comment", "", HOLDS, HOLDS]);
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    assert_eq!(verdicts(&ended), [json!({"line": 3, "ok": true}), json!({"line": 4, "ok": true})]);
    assert!(
        ended.stderr.contains("2 lines: 2 hold, 0 do not, 0 cannot be read"),
        "{}",
        ended.stderr
    );
}

#[test]
fn a_line_that_does_not_hold_is_exit_code_1_with_both_values() {
    let ended = run(&[], &[HOLDS, BREAKS, HOLDS]);
    ended.fails(1, &["3 lines: 2 hold, 1 do not, 0 cannot be read"]);
    assert_eq!(verdicts(&ended)[1], json!({"line": 2, "ok": false, "expected": 30.0, "got": 29.0}));
}

#[test]
fn a_line_that_cannot_be_read_is_exit_code_2_with_its_place_and_the_rest_is_judged() {
    let ended = run(&[], &[UNREAD, "{", BREAKS, r#"{"c":"paxos"}"#]);
    ended.fails(
        2,
        &[
            "line 1, steps[1].op: unknown operation `beat`",
            "line 2, column",
            "line 4, c: unknown component `paxos`",
            "3 cannot be read",
        ],
    );
    let all = verdicts(&ended);
    assert_eq!((all.len(), &all[2]["got"]), (4, &json!(29.0)));
    assert!(all[0]["error"].as_str().unwrap().contains("steps[1].op"), "{}", all[0]);
}

#[test]
fn lines_are_read_from_a_file_too_and_a_missing_file_is_named() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("lines.jsonl");
    fs::write(&file, HOLDS).unwrap();
    assert_eq!(run(&[file.to_str().unwrap()], &[]).stdout, "{\"line\":1,\"ok\":true}\n");
    run(&["none.jsonl"], &[]).fails(2, &["cannot read none.jsonl"]);
}

#[test]
fn the_grammar_is_printed_and_its_lines_hold() {
    let grammar = run(&["--grammar"], &[]).stdout;
    for part in ["## `phi`", "## `suspicion`", "## `breaker`", "## `supervisor`", "## `anomaly`"] {
        assert!(grammar.contains(part), "no {part}");
    }
    let lines: Vec<&str> = grammar.lines().filter(|line| line.starts_with('{')).collect();
    let ended = run(&[], &lines);
    assert_eq!((ended.code, verdicts(&ended).len()), (Some(0), lines.len()), "{}", ended.stderr);
}
