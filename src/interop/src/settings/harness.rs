//! What the tests of the readers and exporters of proxies and libraries share.

use std::process::Command;

use hms_machine::protocol::{Wire, method_and_path};
use hms_machine::{Draw, Duration};

use super::{
    Call, Export, KnownOperation, Request, Scope, Setting, System, SystemSettings, Value, value_in,
};
use crate::note::NoteKind;
use crate::source::Source;

pub(super) const ON: Value = Value::Switch(true);
pub(super) const OFF: Value = Value::Switch(false);

pub(super) fn millis(millis: u64) -> Value {
    Value::Duration(Duration::from_millis(millis))
}

pub(super) fn choice(name: &str) -> Value {
    Value::Choice(name.to_owned())
}

pub(super) fn source(name: &str, text: &str) -> Source {
    Source { name: name.to_owned(), text: text.to_owned() }
}

pub(super) fn import(files: &[Source]) -> SystemSettings {
    super::read(files).unwrap_or_else(|error| panic!("{error}"))
}

/// Imports files together with the operations of these calls.
pub(super) fn import_for(files: &[Source], calls: &[Call]) -> SystemSettings {
    let known = calls.iter().filter_map(|call| {
        let name = call.operation.clone()?;
        Some(KnownOperation { service: call.to.clone(), name, wire: call.wire.clone() })
    });
    super::read_for(files, known.collect()).unwrap_or_else(|error| panic!("{error}"))
}

/// A published file of a real system.
pub(super) fn real_file(path: &str) -> Source {
    source(path, &std::fs::read_to_string(crate::published::path(path)).unwrap())
}

/// Asserts the values of some keys in a scope.
#[track_caller]
pub(super) fn assert_values(settings: &[Setting], scope: &Scope, expected: &[(&str, Value)]) {
    for (key, value) in expected {
        assert_eq!(value_in(settings, scope, key), Some(value), "{key} in {scope:?}");
    }
}

/// Whether a note of this kind has this text in it.
pub(super) fn has_note(found: &SystemSettings, kind: NoteKind, text: &str) -> bool {
    found.notes.iter().any(|note| note.kind == kind && note.text.contains(text))
}

/// Asserts that each text is rejected at its line, with this cause and without the word `secret`.
#[track_caller]
pub(super) fn assert_rejected(name: &str, examples: &[(&str, usize, &str)]) {
    for (text, line, cause) in examples {
        let error = super::read(&[source(name, text)]).expect_err(text);
        assert_eq!(error.place.line, Some(*line), "{error}");
        assert!(error.cause.contains(cause) && !error.to_string().contains("secret"), "{error}");
    }
}

/// Asserts that no part of a file that is cut off anywhere makes the reader panic or quote the word
/// `secret`, and that CRLF changes nothing.
pub(super) fn assert_robust(file: &Source) {
    for (end, _) in file.text.char_indices() {
        let read = super::read(&[source(&file.name, &file.text[..end])]);
        assert!(!format!("{read:?}").contains("secret"), "{read:?}");
    }
    let windows = file.text.replace('\n', "\r\n");
    assert_eq!(import(&[source(&file.name, &windows)]), import(std::slice::from_ref(file)));
}

pub(super) fn call(from: &str, to: &str) -> Call {
    Call { from: from.to_owned(), to: to.to_owned(), ..Call::default() }
}

/// A call of an operation of `api`, such as `GET /cart`. All but a GET are writes.
pub(super) fn request(operation: &str) -> Call {
    let (method, path) = method_and_path(operation);
    Call {
        operation: Some(operation.to_owned()),
        wire: Wire {
            method: method.map(str::to_owned),
            path: path.map(str::to_owned),
            ..Wire::default()
        },
        is_write: method != Some("GET"),
        ..call("users", "api")
    }
}

/// For each call, whether the settings switch a key on.
pub(super) fn switches(settings: &[Setting], calls: &[Call], key: &str) -> Vec<bool> {
    calls.iter().map(|call| value_in(settings, &call.scope(), key) == Some(&ON)).collect()
}

pub(super) fn has_remark(export: &Export, text: &str) -> bool {
    export.remarks.iter().any(|remark| remark.contains(text))
}

/// About half of the items, in any order.
pub(super) fn some_of<T: Clone>(draw: &mut Draw, items: &[T]) -> Vec<T> {
    let mut chosen = Vec::from_iter(items.iter().filter(|_| draw.below(2) == 0).cloned());
    draw.shuffle(&mut chosen);
    chosen
}

/// A new timeout of `api`, and some other changes that a search makes for proxies.
pub(super) fn some_changes(draw: &mut Draw) -> Vec<Setting> {
    let count = Value::Integer(1 + draw.below(5) as u32);
    let method = draw.pick(&["round_robin", "least_outstanding", "power_of_two"]).unwrap();
    let all = [
        vec![("connect_timeout", millis(1 + draw.below(900)))],
        vec![("retry.attempts", count.clone())],
        vec![("retry.timeouts", Value::Switch(draw.below(2) == 0))],
        vec![("retry.errors", Value::Switch(draw.below(2) == 0))],
        vec![("balancing.choice", choice(method))],
        vec![("balancing.retry_target", choice("other"))],
        vec![("active_check.enabled", ON), ("active_check.interval", millis(250))],
        vec![("passive_check.max_fails", count.clone())],
        vec![("connections.enabled", ON), ("connections.per_replica", count)],
    ];
    let mut values = some_of(draw, &all).concat();
    values.push(("timeout", millis(1 + draw.below(900))));
    changes(&Scope::calls_to("api"), &values)
}

pub(super) fn changes(scope: &Scope, values: &[(&str, Value)]) -> Vec<Setting> {
    let setting = |(key, value): &(&str, Value)| Setting {
        scope: scope.clone(),
        key: (*key).to_owned(),
        value: value.clone(),
        place: None,
    };
    values.iter().map(setting).collect()
}

/// Exports changes against the baseline that the files give.
pub(super) fn export(
    system: System,
    files: &[Source],
    calls: &[Call],
    changes: &[Setting],
) -> Export {
    let baseline = import_for(files, calls).settings;
    let request = Request { changes, baseline: &baseline, calls, files, ..Request::default() };
    super::export(system, &request).unwrap_or_else(|error| panic!("{error}"))
}

/// The files after an export.
pub(super) fn patched(files: &[Source], export: &Export) -> Vec<Source> {
    let mut files = files.to_vec();
    for change in &export.files {
        match files.iter_mut().find(|file| file.name == change.name) {
            Some(file) => file.text.clone_from(&change.after),
            None => files.push(source(&change.name, &change.after)),
        }
    }
    files
}

/// Exports values for the first call, and asserts that an import of the result has them, that it
/// has what the export reports for that call, and that other calls keep their settings.
#[track_caller]
pub(super) fn round_trip(
    system: System,
    files: &[Source],
    calls: &[Call],
    values: &[(&str, Value)],
) -> Vec<Source> {
    let scope = calls[0].scope();
    let export = export(system, files, calls, &changes(&scope, values));
    assert_eq!(export.unsupported, [], "{values:?}");
    assert_values(&export.applied, &scope, values);
    let edited = patched(files, &export);
    let before = import_for(files, calls).settings;
    let after = import_for(&edited, calls).settings;
    assert_values(&after, &scope, values);
    for call in calls.iter().filter(|_| !files.is_empty()) {
        // `retry.errors` includes `retry.unavailable`.
        let retries_errors = value_in(&after, &call.scope(), "retry.errors") == Some(&ON);
        for Setting { key, .. } in &after {
            if retries_errors && key == "retry.unavailable" {
                continue;
            }
            let reported = value_in(before.iter().chain(&export.applied), &call.scope(), key);
            let really = value_in(&after, &call.scope(), key);
            assert!(really.is_none() || really == reported, "{key} of {call:?} after {values:?}");
        }
    }
    assert!(
        export
            .applied
            .iter()
            .all(|setting| calls[1..].iter().all(|call| !setting.scope.covers(&call.scope())))
    );
    edited
}

/// Runs a program in a folder with these files, and asserts that it succeeds.
#[track_caller]
pub(super) fn assert_accepted(command: &[&str], files: &[Source]) {
    let folder = tempfile::tempdir().unwrap();
    for file in files {
        std::fs::write(folder.path().join(&file.name), &file.text).unwrap();
    }
    let output = Command::new(command[0]).args(&command[1..]).current_dir(folder.path()).output();
    let output = output.unwrap_or_else(|error| panic!("cannot start {}: {error}", command[0]));
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors}\n{}", files[0].text);
}
