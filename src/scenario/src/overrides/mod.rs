//! Single values of a file, changed before it is read: `network.loss=0.01`,
//! `service.api.workers=16`, `fault[0].for=5s`, or taken out: `fault[0]=`.
//!
//! The rest of the text stays as it is, comments included, so that what is stored beside results is
//! what was run. Whether a key exists and a value fits is the reader's to say, with the nearest
//! valid name.

mod taking_out;

use toml_edit::{DocumentMut, InlineTable, Item, Table, Value};

use crate::Problem;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Key(String),
    Index(usize),
}

/// Sets each path to its value, in order. Keys are joined by dots, elements of lists are named by
/// `[position]` or, where they have one, by their `name`. Tables on the way are made. A value is
/// TOML (`0.5`, `true`, `["a", "b"]`, `{ kind = "…" }`); what is not TOML is text, so that quotes
/// around `5s` may be left out. An empty value removes the value at the path, after all others are
/// set.
///
/// Faults and steps of rates that would begin after the end of a run which is made shorter are left
/// out. A swarm ends before it does.
///
/// # Errors
/// A text that is not TOML, a path that cannot be read, or an element that does not exist; all of
/// them.
pub fn apply_overrides(text: &str, overrides: &[(String, String)]) -> Result<String, Vec<Problem>> {
    let mut document: DocumentMut = text.parse().map_err(|error: toml_edit::TomlError| {
        vec![
            Problem::new("", error.message().trim().replace('\n', ", "))
                .located(text, error.span()),
        ]
    })?;
    let before = document.as_item().clone();
    let mut problems = Vec::new();
    for (path, value) in overrides.iter().filter(|(_, value)| !value.trim().is_empty()) {
        let value = value.trim().parse().unwrap_or_else(|_| Value::from(value.as_str()));
        let outcome =
            steps(path).and_then(|steps| set(document.as_item_mut(), &steps, &value, path));
        problems.extend(outcome.err().map(|problem| *problem));
    }
    let mut places = taking_out::too_late(&before, document.as_item());
    for (path, _) in overrides.iter().filter(|(_, value)| value.trim().is_empty()) {
        match steps(path).and_then(|steps| taking_out::place(document.as_item(), steps, path)) {
            Ok(place) => places.push(place),
            Err(problem) => problems.push(*problem),
        }
    }
    // From the end, so that positions stay right.
    places.sort_unstable();
    places.dedup();
    places.iter().rev().for_each(|place| taking_out::take_out(&mut document, place));
    if problems.is_empty() { Ok(document.to_string()) } else { Err(problems) }
}

/// The line, from 1, of the value that a path names; `None` if the text does not state it.
pub fn line_of(text: &str, path: &str) -> Option<usize> {
    Some(text.get(..span_of(text, path)?.start)?.matches('\n').count() + 1)
}

/// The value that a path names, as it is written; `None` if the text does not state it.
pub fn value_of<'a>(text: &'a str, path: &str) -> Option<&'a str> {
    text.get(span_of(text, path)?)
}

fn span_of(text: &str, path: &str) -> Option<std::ops::Range<usize>> {
    let document = toml_edit::Document::parse(text).ok()?;
    let place = taking_out::place(document.as_item(), steps(path).ok()?, path).ok()?;
    let item = place.iter().try_fold(document.as_item(), |item, step| match step {
        Step::Key(key) => item.get(key.as_str()),
        Step::Index(index) => item.get(*index),
    })?;
    item.span()
}

fn steps(path: &str) -> Result<Vec<Step>, Box<Problem>> {
    let wrong = |what: &str| {
        let expected =
            "keys joined by dots, such as `network.loss`, `service.api.workers` or `fault[0].for`";
        Box::new(Problem::new(path, format!("`{path}` is not a path: {what}")).expected(expected))
    };
    let mut steps = Vec::new();
    for part in path.split('.') {
        let (key, indices) =
            part.split_once('[').map_or((part, None), |(key, rest)| (key, Some(rest)));
        if key.trim().is_empty() {
            return Err(wrong("a key is empty"));
        }
        steps.push(Step::Key(key.trim().to_owned()));
        for index in indices.into_iter().flat_map(|indices| indices.split('[')) {
            let index = index.strip_suffix(']').and_then(|index| index.trim().parse().ok());
            steps.push(Step::Index(
                index.ok_or_else(|| wrong("a position must be a number in brackets"))?,
            ));
        }
    }
    Ok(steps)
}

fn set(item: &mut Item, steps: &[Step], value: &Value, path: &str) -> Result<(), Box<Problem>> {
    let Some((step, rest)) = steps.split_first() else {
        // The decoration around the old value (its comment) stays.
        let decor = item.as_value().map(|old| old.decor().clone());
        let mut value = value.clone();
        if let Some(decor) = decor {
            *value.decor_mut() = decor;
        }
        *item = Item::Value(value);
        return Ok(());
    };
    match step {
        Step::Index(index) => {
            let count = elements(item);
            let problem = || {
                let expected = if count > 0 {
                    format!("a position from 0 to {}", count - 1)
                } else {
                    "a list".to_owned()
                };
                Box::new(
                    Problem::new(
                        path,
                        format!("`{path}` names element {index}, but there are {count}"),
                    )
                    .expected(expected),
                )
            };
            set_element(item.get_mut(*index).ok_or_else(problem)?, rest, value, path)
        }
        Step::Key(key) if elements(item) > 0 => {
            let index = named(item, key, path)?;
            set_element(&mut item[index], rest, value, path)
        }
        Step::Key(key) => {
            if item.is_none() {
                *item = Item::Table(Table::new());
            }
            let problem =
                || {
                    let message =
                        format!("`{path}` goes through a single value, which has no key `{key}`");
                    Box::new(Problem::new(path, message).help(
                        "set the whole value, for example to an inline table `{ kind = \"…\" }`",
                    ))
                };
            if let Some(table) = item.as_inline_table_mut() {
                return set_inline(table, key, rest, value, path);
            }
            let table = item.as_table_mut().ok_or_else(problem)?;
            set(table.entry(key).or_insert(Item::None), rest, value, path)
        }
    }
}

/// An element of `[[list]]` has to stay a table: any other item would not be written.
fn set_element(
    element: &mut Item,
    rest: &[Step],
    value: &Value,
    path: &str,
) -> Result<(), Box<Problem>> {
    if !rest.is_empty() || !element.is_table() {
        return set(element, rest, value, path);
    }

    let Some(table) = value.as_inline_table() else {
        let problem = Problem::new(path, format!("`{path}` is a table, and `{value}` is none"));
        let help =
            format!("set one of its keys, as in `{path}.name`, or write `{{ key = value }}`");
        return Err(Box::new(problem.help(help)));
    };
    *element = Item::Table(table.clone().into_table());
    Ok(())
}

/// Inside an inline table values stand without `Item`.
fn set_inline(
    table: &mut InlineTable,
    key: &str,
    rest: &[Step],
    value: &Value,
    path: &str,
) -> Result<(), Box<Problem>> {
    let mut item = table
        .remove(key)
        .map_or_else(|| Item::Value(Value::InlineTable(InlineTable::new())), Item::Value);
    let outcome = set(&mut item, rest, value, path);
    if let Ok(value) = item.into_value() {
        table.insert(key, value);
    }
    outcome
}

/// Number of elements of a list of tables or values; 0 for anything else.
fn elements(item: &Item) -> usize {
    let tables = item.as_array_of_tables().map(toml_edit::ArrayOfTables::len);
    tables.or_else(|| item.as_array().map(toml_edit::Array::len)).unwrap_or(0)
}

/// The position of an element by its name.
fn named(list: &Item, key: &str, path: &str) -> Result<usize, Box<Problem>> {
    let names: Vec<String> =
        (0..elements(list)).map(|index| name_of(&list[index], index).unwrap_or_default()).collect();
    names.iter().position(|name| name == key).ok_or_else(|| {
        let valid = names.iter().map(String::as_str).filter(|name| !name.is_empty());
        let problem =
            Problem::new(path, format!("`{path}`: no element of this list is named `{key}`"));
        Box::new(
            problem
                .expected("a name that is there, or a position such as `[0]`")
                .nearest(key, valid),
        )
    })
}

/// What an element is called: its name, or as faults are without one, by kind and position.
fn name_of(item: &Item, index: usize) -> Option<String> {
    let text = |key: &str| item.get(key).and_then(Item::as_str);
    text("name").map(str::to_owned).or_else(|| Some(format!("{}-{index}", text("kind")?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "\
# a comment
version = 1
[network]
loss = 0.1 # stays
latency = { kind = \"lognormal\", median = \"1ms\" }
[[service]]
name = \"api\"
call = [{ service = \"store\", timeout = \"1s\" }]
[[service]]
name = \"store\"
";

    fn with(path: &str, value: &str) -> Result<String, String> {
        let overrides = [(path.to_owned(), value.to_owned())];
        apply_overrides(TEXT, &overrides).map_err(|problems| problems[0].render("test.toml", TEXT))
    }

    #[test]
    fn a_value_is_changed_and_the_rest_of_the_text_stays() {
        assert_eq!(with("network.loss", "0.5").unwrap(), TEXT.replace("0.1", "0.5"));
    }

    #[test]
    fn elements_are_named_by_position_or_by_name() {
        let by_position = with("service[1].workers", "16").unwrap();
        assert_eq!(
            by_position,
            TEXT.replace("name = \"store\"\n", "name = \"store\"\nworkers = 16\n")
        );
        assert_eq!(with("service.store.workers", "16").unwrap(), by_position);
    }

    #[test]
    fn a_value_of_a_named_element_is_replaced() {
        assert_eq!(
            with("service.api.name", "\"web\"").unwrap(),
            TEXT.replace("\"api\"", "\"web\"")
        );
        let text = TEXT.replace("name = \"store\"\n", "name = \"store\"\nworkers = 8 # eight\n");
        let overrides = [("service.store.workers".to_owned(), "16".to_owned())];
        assert_eq!(
            apply_overrides(&text, &overrides).unwrap(),
            text.replace("workers = 8", "workers = 16")
        );
    }

    #[test]
    fn values_inside_inline_tables_can_be_set() {
        assert!(with("network.latency.median", "2ms").unwrap().contains("median = \"2ms\""));
        assert!(with("service.api.call[0].timeout", "5s").unwrap().contains("timeout = \"5s\""));
    }

    #[test]
    fn quotes_may_be_left_out_and_missing_tables_are_made() {
        assert!(with("run.duration", "5s").unwrap().contains("[run]\nduration = \"5s\""));
        assert!(
            with("network.latency", "{ kind = \"exponential\", mean = \"1ms\" }")
                .unwrap()
                .contains("exponential")
        );
    }

    const FAULTS: &str = "\
[run]
duration = \"10min\"
[[load]]
arrivals = { kind = \"steps\", steps = [{ at = \"0s\", rate = 1 }, { at = \"5min\", rate = 2 }] }
[[fault]]
kind = \"crash\"
at = \"1min\"
[[fault]]
kind = \"pause\"
at = [\"2min\", \"8min\"]
[[fault]]
kind = \"crash\"
at = \"9min\"
";

    /// Every fault as its name and its times.
    fn faults(overrides: &[(&str, &str)]) -> Vec<String> {
        let overrides: Vec<(String, String)> = overrides
            .iter()
            .map(|(path, value)| ((*path).to_owned(), (*value).to_owned()))
            .collect();
        let text =
            apply_overrides(FAULTS, &overrides).unwrap_or_else(|problems| panic!("{problems:?}"));
        let table: toml::Table = text.parse().unwrap_or_else(|error| panic!("{error}\n{text}"));
        let faults =
            table.get("fault").and_then(toml::Value::as_array).cloned().unwrap_or_default();
        let name = |fault: &toml::Value| {
            fault.get("name").map_or("", |name| name.as_str().unwrap()).to_owned()
        };
        faults.iter().map(|fault| format!("{} {}", name(fault), fault["at"])).collect()
    }

    #[test]
    fn a_fault_is_taken_out_and_the_others_keep_the_names_that_decide_their_draws() {
        assert_eq!(
            faults(&[("fault[0]", "")]),
            ["pause-1 [\"2min\", \"8min\"]", "crash-2 \"9min\""]
        );
        assert_eq!(faults(&[("fault.pause-1", "")]), [" \"1min\"", "crash-2 \"9min\""]);
        assert_eq!(
            faults(&[("fault[0]", ""), ("fault[1]", ""), ("fault[2].at", "4min")]),
            ["crash-2 \"4min\""]
        );
        assert!(with("service.api.call", "").is_ok_and(|text| !text.contains("call")));
        assert!(
            with("network.los", "").unwrap_err().contains("there is no `network.los` to take out")
        );
    }

    #[test]
    fn a_shorter_run_has_no_later_faults_and_steps_but_those_that_were_just_set() {
        assert_eq!(faults(&[("run.duration", "5min")]), [" \"1min\"", " [\"2min\"]"]);
        assert_eq!(faults(&[("run.duration", "90s")]), [" \"1min\""]);
        assert_eq!(faults(&[("run.duration", "20min")]).len(), 3);
        assert_eq!(
            faults(&[("run.duration", "5min"), ("fault[0].at", "7min")])[0],
            " \"7min\"",
            "the reader says what is wrong"
        );
        let overrides = [("run.duration".to_owned(), "5min".to_owned())];
        assert!(!apply_overrides(FAULTS, &overrides).unwrap().contains("rate = 2"));
    }

    #[test]
    fn the_swarm_of_a_shorter_run_ends_earlier_and_is_left_out_if_it_would_begin_too_late() {
        let text = "[run]\nduration = \"3min\"\n[swarm]\nfrom = \"25s\"\nuntil = \"2min\"\n";
        let shorter = |overrides: &[(&str, &str)]| {
            let overrides: Vec<(String, String)> = overrides
                .iter()
                .map(|(path, value)| ((*path).to_owned(), (*value).to_owned()))
                .collect();
            apply_overrides(text, &overrides).unwrap()
        };
        assert!(shorter(&[("run.duration", "150s")]).contains("until = \"2min\""), "it still fits");
        let minute = shorter(&[("run.duration", "1min")]);
        assert!(minute.contains("from") && !minute.contains("until"), "{minute}");
        assert!(
            !shorter(&[("run.duration", "30s")]).contains("swarm"),
            "all faults have to end by 24 s"
        );
        let asked = shorter(&[("run.duration", "1min"), ("swarm.until", "90s")]);
        assert!(asked.contains("until = \"90s\""), "the reader says what is wrong: {asked}");
    }

    #[test]
    fn a_whole_table_of_a_list_is_replaced_or_refused_but_never_dropped() {
        for path in ["service[0]", "service.api"] {
            let text = with(path, "{ name = 'web' }").unwrap();
            let names = [0, 1].map(|index| value_of(&text, &format!("service[{index}].name")));
            assert_eq!(names, [Some("'web'"), Some("\"store\"")], "{text}");
            assert!(with(path, "5").unwrap_err().contains("is a table"));
        }
    }

    #[test]
    fn an_unknown_name_is_reported_with_the_nearest_known_one() {
        let errors = with("service.stor.workers", "1").unwrap_err();
        assert!(errors.contains("did you mean `store`"), "{errors}");
        let errors = with("service[7].workers", "1").unwrap_err();
        assert!(errors.contains("there are 2") && errors.contains("0 to 1"), "{errors}");
        assert!(with("network.loss.share", "1").unwrap_err().contains("single value"));
        assert!(with("service[x]", "1").unwrap_err().contains("number in brackets"));
        assert!(with("a..b", "1").unwrap_err().contains("a key is empty"));
    }
}
