use super::*;

fn parse(text: &str) -> Result<Document, BadInput> {
    Document::parse(&Source { name: "a.yaml".to_owned(), text: text.to_owned() })
}

fn root(document: &Document) -> Node<'_> {
    document.roots().next().unwrap()
}

fn edited(text: &str, edit: impl FnOnce(&mut Document, Id)) -> String {
    let mut document = parse(text).unwrap();
    let root = root(&document).id();
    edit(&mut document, root);
    document.text().unwrap_or_else(|_| panic!("{text}\nbecame\n{}", rewrite::rewrite(&document)))
}

fn set(text: &str, path: &str, value: impl Into<Data>) -> String {
    edited(text, |document, root| {
        document.set(root, &path.split('.').collect::<Vec<_>>(), value);
    })
}

fn remove(text: &str, path: &str) -> String {
    edited(text, |document, root| document.remove(root, &path.split('.').collect::<Vec<_>>()))
}

#[test]
fn values_have_their_bytes_and_lines_after_any_characters() {
    let text = "# größe\r\nä: {ö: 'it''s' , b: [1]} # ü\r\n---\r\n---\r\nc:\r\n  d: 2\r\n";
    let document = parse(text).unwrap();
    let roots: Vec<Node<'_>> = document.roots().collect();
    assert_eq!(&text[roots[0].at(&["ä", "ö"]).unwrap().span()], "'it''s'");
    assert_eq!(&text[roots[0].get("ä").unwrap().span()], "{ö: 'it''s' , b: [1]}");
    assert_eq!(roots[1].at(&["c", "d"]).unwrap().place().line, Some(6));
}

#[test]
fn json_with_tabs_and_escapes_is_read() {
    let document = parse("{\n\t\"a\":\t[1,\"\\/\\u00e4\"],\"b\":null\n}").unwrap();
    let items = Data::List(vec![1.into(), "/ä".into()]);
    assert_eq!(root(&document).data(), Data::map([("a", items), ("b", Data::Null)]));
}

#[test]
fn a_pair_of_surrogates_in_json_is_one_character() {
    let text = r#"{"a":"\ud83d\ude00\"\\ud83d","b":1}"#;
    let document = parse(text).unwrap();
    assert_eq!(root(&document).get("a").unwrap().as_str(), Some("\u{1f600}\"\\ud83d"));
    assert_eq!(set(text, "b", 2), text.replace(":1", ":2"));
    assert_eq!(set(text, "a", 2), r#"{"a":2,"b":1}"#);
}

#[test]
fn json_may_hold_the_control_characters_that_yaml_forbids() {
    let text = "{\"a\":\"â\u{80}\u{99}\u{7f}\u{ffff}\",\"b\":1}";
    let document = parse(text).unwrap();
    assert_eq!(root(&document).get("a").unwrap().as_str(), Some("â\u{80}\u{99}\u{7f}\u{ffff}"));
    assert_eq!(set(text, "b", 2), text.replace(":1", ":2"));
    assert!(parse("a: \"\u{7f}\"").unwrap_err().fix.contains("control character"));
}

#[test]
fn own_keys_win_over_merged_ones_and_earlier_anchors_over_later_ones() {
    let document =
        parse("a: &a {x: 1, y: 1}\nb: &b {y: 2, z: 2}\nc: {<<: [*a, *b], x: 3}").unwrap();
    let merged = Data::map([("x", 3.into()), ("y", 1.into()), ("z", 2.into())]);
    assert_eq!(root(&document).get("c").unwrap().data(), merged);
}

#[test]
fn bad_files_get_their_line_and_cause() {
    let bomb: String = (1..12)
        .map(|level| format!("a{level}: &a{level} [{}]\n", format!("*a{},", level - 1).repeat(9)))
        .collect();
    for (text, line, cause) in [
        ("a: 1\nb: [1, 2", 3, "not valid YAML"),
        ("a: 1\na: 2\n", 2, "already in its mapping"),
        ("a: 1\n\0b: 2\n", 2, "zero byte"),
        ("a: &a [*a]\n", 1, "its own anchor"),
        ("a: 1\nb: {{ .Values.b }}\n", 2, "Helm or Jinja"),
        ("a: 1\n{{- if .Values.b }}\nb: 1\n{{- end }}\n", 2, "Helm or Jinja"),
        ("{% for a in b %}\na: 1\n{% endfor %}\n", 1, "Helm or Jinja"),
        ("a: |\n  {{ legend }}\nb: 1\nc: ]\n", 4, "not valid YAML"),
        (&format!("{}{}", "[".repeat(101), "]".repeat(101)), 1, "nested more than"),
        (&"- ".repeat(10_000), 1, "nested more than"),
        (&format!("a0: &a0 x\n{bomb}"), 7, "aliases expand"),
    ] {
        let error = parse(text).unwrap_err();
        assert!(error.cause.contains(cause) && error.place.line == Some(line), "{text}: {error}");
    }
    assert!(parse(&" ".repeat(MAX_BYTES + 1)).unwrap_err().cause.contains("32 MiB"));
}

#[test]
fn a_wrong_value_is_named_by_its_key_and_not_quoted() {
    let document = parse("a: hunter2\nb: web-{{ name }}\nc: ${PORT}\n").unwrap();
    let get = |key| root(&document).get(key).unwrap();
    let message = get("a").count().unwrap_err().to_string();
    assert!(message.starts_with("a.yaml:1: `a` is not a whole") && !message.contains("hunter2"));
    assert!(get("b").text().unwrap_err().fix.contains("helm template"));
    assert!(get("c").count().unwrap_err().fix.contains("envsubst"));
}

#[test]
fn setting_a_value_keeps_comments_quotes_indentation_and_line_endings() {
    assert_eq!(set("a:   \"1s\"  # why\nb: 2\n", "a", "2s"), "a:   \"2s\"  # why\nb: 2\n");
    assert_eq!(
        set("a:\r\n    b: 1 # why\r\n# next\r\nc: 2", "a.d.e", 3),
        "a:\r\n    b: 1 # why\r\n    d:\r\n        e: 3\r\n# next\r\nc: 2"
    );
    assert_eq!(set("a: # why\nb: 1\n", "a.c", 2), "a: # why\n  c: 2\nb: 1\n");
    assert_eq!(set("a: {}\n", "a.c", 2), "a:\n  c: 2\n");
    assert_eq!(set("a: |\n  text\n\n", "b", 2), "a: |\n  text\nb: 2\n\n");
    assert_eq!(set("a: { b: 1 }\n", "a.c.d", "x,y"), "a: { b: 1, c: {d: \"x,y\"} }\n");
}

#[test]
fn json_stays_json() {
    assert_eq!(set("{\"a\":1}", "b.c", "1s"), "{\"a\":1, \"b\": {\"c\": \"1s\"}}");
    assert_eq!(
        set("{\n\t\"a\": {},\n\t\"b\": 1\n}\n", "a.c", Data::list(["x"])),
        "{\n\t\"a\": {\n\t\t\"c\": [\n\t\t\t\"x\"\n\t\t]\n\t},\n\t\"b\": 1\n}\n"
    );
    assert_eq!(remove("{\n  \"a\": 1,\n  \"b\": 2\n}", "b"), "{\n  \"a\": 1\n}");
}

#[test]
fn removing_a_key_keeps_the_comments_of_the_others() {
    assert_eq!(remove("a: 1 # a\nb:\n  c: 2 # c\n# d\nd: 3\n", "b"), "a: 1 # a\n# d\nd: 3\n");
    assert_eq!(remove("a: 1\n# b\nb: 2\n", "a"), "# b\nb: 2\n");
    assert_eq!(remove("a:\n  b: 1\n", "a.b"), "a: {}\n");
    assert_eq!(remove("{a: 1, b: 2, c: 3}", "a"), "{b: 2, c: 3}");
}

#[test]
fn lists_gain_and_lose_single_items() {
    assert_eq!(
        set("a:\n  - x # x\n  - w\n  - z # z\n", "a", Data::list(["v", "x", "z", "q"])),
        "a:\n  - v\n  - x # x\n  - z # z\n  - q\n"
    );
    let inserted = edited("- a: 1\n  b: 2\n", |document, list| {
        let first = document.node(list).items().next().unwrap().id();
        document.remove(first, &["a"]);
        document.insert(list, 0, Data::map([("c", 3.into()), ("d", 4.into())]));
    });
    assert_eq!(inserted, "- c: 3\n  d: 4\n- b: 2\n");
}

#[test]
fn other_users_of_an_anchor_keep_their_values() {
    let text = "a: &a\n  x: 1\nb: *a\nc:\n  <<: *a\n  z: 2\n";
    assert_eq!(set(text, "b.x", 5), "a: &a\n  x: 1\nb:\n  x: 5\nc:\n  <<: *a\n  z: 2\n");
    assert_eq!(set(text, "c.x", 5), "a: &a\n  x: 1\nb: *a\nc:\n  <<: *a\n  z: 2\n  x: 5\n");
    assert_eq!(set(text, "a.x", 5), "a: &a\n  x: 5\nb:\n  x: 1\nc:\n  <<: *a\n  z: 2\n  x: 1\n");
    assert_eq!(remove(text, "c.x"), "a: &a\n  x: 1\nb: *a\nc:\n  z: 2\n");
    let everywhere = edited(text, |document, root| {
        for user in ["a", "b", "c"] {
            document.set(root, &[user, "x"], 5);
        }
    });
    assert_eq!(everywhere, text.replace('1', "5"));
}

#[test]
fn any_text_stays_text() {
    for text in ["no", "1e3", "", "a: b", "x\n- y", "*a", "#", "null", "\"\\", "a ", "\u{1b}[0m"] {
        for file in ["a: 1\n", "{a: 1}", "{\"a\": 1}"] {
            let written = edited(file, |document, root| {
                document.set(root, &[text], text);
            });
            let document = parse(&written).unwrap();
            assert_eq!(root(&document).get(text).unwrap().data(), text.into(), "{written}");
        }
    }
}

#[test]
fn documents_are_added_to_old_and_new_files() {
    let data = Data::map([("b", Data::list([1]))]);
    let added = edited("a: 1", |document, _| {
        document.push(data.clone());
    });
    assert_eq!(added, "a: 1\n---\nb:\n- 1\n");
    let mut new = Document::new("new.json");
    assert_eq!(new.change(), Ok(None));
    new.push(data);
    let text = "{\n  \"b\": [\n    1\n  ]\n}\n".to_owned();
    assert_eq!(new.change(), Ok(Some(FileChange::created("new.json", text))));
}

/// `edited` fails unless the new text means the edited tree.
#[test]
fn every_pair_of_edits_of_an_awkward_file_gives_the_edited_tree() {
    fn values(node: Node<'_>, all: &mut Vec<Id>) {
        all.push(node.id());
        for member in node.items().chain(node.entries().map(|entry| entry.1)) {
            values(member, all);
        }
    }
    fn edit(document: &mut Document, id: Id, kind: usize) {
        let first_key = document.node(id).entries().next().map(|entry| entry.0.to_owned());
        match kind {
            0 => drop(document.set(id, &[], "ü")),
            1 => drop(document.set(id, &["new", "er"], 1)),
            2 => drop(document.insert(id, 0, Data::map([("p", 1.into()), ("q", 2.into())]))),
            _ => document.remove(id, &[&first_key.unwrap_or_default()]),
        }
    }
    let text = "a: &a # ä\n  b: &b 'x' # b\n  c:\nd:\n- *b\n- # e\n  e: >\n    f\n  <<: *a\n\
                - [1, {g: *a}]\nh: {i: , j: \"k\"}";
    let mut all = Vec::new();
    values(root(&parse(text).unwrap()), &mut all);
    let edits: Vec<(Id, usize)> =
        all.iter().flat_map(|id| (0..4).map(|kind| (*id, kind))).collect();
    for (index, first) in edits.iter().enumerate() {
        for second in edits[index..].iter().step_by(3) {
            edited(text, |document, _| {
                edit(document, first.0, first.1);
                edit(document, second.0, second.1);
            });
        }
    }
}

#[test]
fn a_key_is_mentioned_only_as_a_key() {
    assert!(mentions_key("a: 1\n  kind: x", "kind") && mentions_key("{\"kind\" : 1", "kind"));
    assert!(!mentions_key("span.kind: x\nb: kind\n# kind: y", "kind"));
}

#[test]
fn lines_between_brackets_or_quotes_may_have_any_indentation() {
    let text = "a:\n  b: [\n    \"x\"\n  ]\n  c: {\n  d: 1\n}\n  e: 2\n";
    assert_eq!(set(text, "a.c.d", "x"), text.replace('1', "x"));
    assert_eq!(set(text, "a.e", "x"), text.replace('2', "x"));
    let quoted = parse("a:\n  b: 'x\ny'\n").unwrap();
    assert_eq!(root(&quoted).at(&["a", "b"]).unwrap().as_str(), Some("x y"));
    assert!(parse(&text.replace(']', "")).is_err());

    for lines in ["\ny".repeat(500), "\n  \ty".to_owned()] {
        let text = format!("a:\n  - \"x{lines}\"\nb: 1\n");
        assert_eq!(set(&text, "b", 2), text.replace('1', "2"));
    }
}
