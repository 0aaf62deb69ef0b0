//! Stack files: values, mistakes, `extends` and overrides.

use hms_machine::Duration;
use proptest::prelude::*;

use super::*;

fn error_text(text: &str) -> String {
    parse_stack(text)
        .expect_err("must be refused")
        .iter()
        .map(|problem| problem.render("stack.toml", text))
        .collect()
}

#[test]
fn an_empty_file_is_the_default_configuration() {
    assert_eq!(parse_stack("").unwrap(), Configuration::default());
}

#[test]
fn what_is_written_is_read_back() {
    let mut configuration = Configuration::default();
    configuration.health.timeout = Duration::from_nanos(1_234_567_891);
    configuration.supervisor.backoff_factor = 1.5;
    configuration.supervisor.enabled = false;
    assert_eq!(parse_stack(&render_stack(&configuration)).unwrap(), configuration);
}

#[test]
fn routes_of_alerts_are_read_back_whatever_their_names() {
    let text = "alerts.group_wait = '2s'
        [[alerts.route]]
        receiver = \"night \\\"shift\\\"\\n[health]\"
        severity = 'critical'
        subject = 'host'
        [[alerts.route]]
        receiver = 'chat'";
    let configuration = parse_stack(text).unwrap();
    assert_eq!(configuration.alert_routes[0].receiver, "night \"shift\"\n[health]");
    assert_eq!(configuration.alert_routes.len(), 2);

    let changes = render_changes(&Configuration::default(), &configuration);
    for written in [render_stack(&configuration), changes] {
        assert_eq!(parse_stack(&written).unwrap(), configuration);
    }
}

#[test]
fn a_wrong_route_is_reported_with_place_and_fix() {
    for (keys, place, fix) in [
        ("severity = 'critical'", "1:1", "receiver = \"pager\""),
        ("receiver = 3", "2:12", "1 to 100 characters"),
        ("receiver = 'a'\nseverity = 'fatal'", "3:12", "info, warning, critical"),
        ("receiver = 'a'\nsubject = 'node'", "3:11", "replica, host, service"),
        ("receiver = 'a'\nseverty = 'info'", "3:1", "did you mean `severity`"),
    ] {
        let message = error_text(&format!("[[alerts.route]]\n{keys}"));
        assert!(
            message.contains(&format!("stack.toml:{place}")) && message.contains(fix),
            "{message}"
        );
    }
    assert!(error_text("[alerts.route]\nreceiver = 'a'").contains("[[alerts.route]]"));
    assert!(error_text(&"[[alerts.route]]\nreceiver = 'a'\n".repeat(65)).contains("at most 64"));
}

#[test]
fn mistakes_are_reported_with_place_and_fix() {
    let message = error_text("[health]\nheartbeet = \"100ms\"\n");
    assert!(
        message.contains("stack.toml:2:1") && message.contains("did you mean `heartbeat`"),
        "{message}"
    );
    let message = error_text("[health]\ntimeout = \"1ms\"\nmonitors = 0\n");
    assert!(
        message.contains("stack.toml:2:11") && message.contains("stack.toml:3:12"),
        "{message}"
    );
    assert!(message.contains("20ms to 1d"), "{message}");
    let message = error_text("[health]\ntimeout = 500\n");
    assert!(message.contains("wrong type") && message.contains("such as \"500ms\""), "{message}");
    let message = error_text("[health]\ntimeout = \"100ms\"\n");
    assert!(message.contains("must be longer than health.heartbeat (100ms)"), "{message}");
    let message = error_text("[helth]\n");
    assert!(message.contains("did you mean `health`"), "{message}");
    let message = error_text("version = 2\n");
    assert!(message.contains("version 2"), "{message}");
    assert!(error_text("[health\n").contains("not valid TOML"));
}

proptest! {
    #[test]
    fn no_text_makes_the_reader_panic(text in "\\PC*") {
        let _ = parse_stack(&text);
    }
}

/// Reads the first of some named files.
fn read(files: &[(&str, &str)]) -> Result<Configuration, String> {
    let file = |name: &str| {
        let (name, text) = files
            .iter()
            .find(|(known, _)| *known == name)
            .ok_or_else(|| Problem::new("", "no such file"))?;
        Ok(StackText {
            name: (*name).to_owned(),
            identity: (*name).to_owned(),
            text: (*text).to_owned(),
        })
    };
    match StackFiles::read(file(files[0].0).unwrap(), &|_, name| file(name)) {
        Ok(read) => Ok(read.configuration().clone()),
        Err(error) => {
            Err(hms_scenario::render_all(&error.problems, &error.file.name, &error.file.text))
        }
    }
}

#[test]
fn a_common_ancestor_is_applied_once_and_each_file_gives_only_what_it_states() {
    let stack = read(&[
        ("mine", "extends = [\"mesh\", \"cluster\"]\nretry.attempts = 4"),
        ("mesh", "extends = \"off\"\nsystem = \"istio\"\nretry = { enabled = true, attempts = 3 }"),
        ("cluster", "extends = \"off\"\nsystem = \"kubernetes\"\nsupervisor.enabled = true"),
        ("off", "retry.enabled = false\nsupervisor.enabled = false\nbreaker.enabled = false"),
    ])
    .unwrap();
    assert!(stack.retry.enabled && stack.supervisor.enabled && !stack.breaker.enabled);
    assert_eq!(stack.retry.attempts, 4);
    assert_eq!(*stack.systems, ["istio", "kubernetes"]);
}

#[test]
fn overrides_accumulate_and_the_rendered_text_gives_the_same_stack() {
    let stack = read(&[
        (
            "mine",
            "extends = \"base\"\n[[override]]\nto = \"db\"\ntimeout = \"1s\"\n[[override]]\n\
             service = \"a \\\"b\"\nreplicas = 2",
        ),
        (
            "base",
            "system = \"istio\"\n[[override]]\nto = \"db\"\ntimeout = \"2s\"\nretry.attempts = 2",
        ),
    ])
    .unwrap();
    let settings: Vec<String> = stack
        .overrides
        .settings()
        .map(|(scope, name, value)| format!("{scope} {name} {value}"))
        .collect();
    assert_eq!(settings, ["any → db retry.attempts 2", "any → db timeout 1s", "a \"b replicas 2"]);
    assert_eq!(parse_stack(&render_stack(&stack)).unwrap(), stack);
    assert_eq!(parse_stack(&render_changes(&Configuration::default(), &stack)).unwrap(), stack);
}

#[test]
fn a_files_own_value_replaces_an_inherited_override_of_all_calls_and_no_narrower_one() {
    let base = "[[override]]\nretry.attempts = 4\n[[override]]\nto = \"db\"\nretry.attempts = 2";
    let stack =
        read(&[("mine", "extends = \"base\"\nretry.attempts = 1"), ("base", base)]).unwrap();
    let settings: Vec<String> = stack
        .overrides
        .settings()
        .map(|(scope, name, value)| format!("{scope} {name} {value}"))
        .collect();
    assert_eq!((stack.retry.attempts, settings), (1, vec!["any → db retry.attempts 2".to_owned()]));
}

#[test]
fn an_unknown_system_is_refused() {
    let error_text = read(&[("a", "system = \"isto\"")]).unwrap_err();
    assert!(
        error_text.contains("a:1:10") && error_text.contains("did you mean `istio`"),
        "{error_text}"
    );
}

#[test]
fn a_mistake_in_extends_is_reported_in_the_file_that_has_it() {
    let cycle = read(&[("a", "extends = \"b\""), ("b", "\nextends = \"a\"")]).unwrap_err();
    assert!(
        cycle.contains("a → b → a") && cycle.contains("b:2:11") && cycle.contains("remove `a`"),
        "{cycle}"
    );
    let inner = read(&[("a", "extends = \"b\""), ("b", "retry.atempts = 1")]).unwrap_err();
    assert!(inner.contains("b:1:7") && inner.contains("did you mean `attempts`"), "{inner}");
    let conflict =
        read(&[("a", "extends = \"b\"\nretry.pause = \"2s\""), ("b", "retry.pause_max = \"1s\"")])
            .unwrap_err();
    assert!(conflict.contains("a:2:15"), "{conflict}");
    let chain: Vec<(String, String)> =
        (0..20).map(|n| (format!("f{n}"), format!("extends = \"f{}\"", n + 1))).collect();
    let deep =
        read(&chain.iter().map(|(name, text)| (name.as_str(), text.as_str())).collect::<Vec<_>>())
            .unwrap_err();
    assert!(deep.contains("more than 16") && deep.contains("f15:1:11"), "{deep}");
}

#[test]
fn a_setting_that_cannot_act_in_its_scope_is_refused_by_name() {
    for (table, part) in [
        ("to = \"db\"\nreplicas = 2", "`replicas` cannot be set for calls"),
        ("service = \"db\"\ntimeout = \"1s\"", "move it to an override of calls"),
        ("service = \"db\"\nhealth.timeout = \"1s\"", "it holds for the whole cluster"),
        ("service = \"db\"\nfrom = \"web\"\nreplicas = 2", "cannot have both `service` and `from`"),
        ("to = \"db\"\ntimeuot = \"1s\"", "did you mean `timeout`"),
        ("to = \"db\"\nretries = 1", "write `retry.attempts`"),
        ("to = \"db\"", "sets nothing"),
    ] {
        let message = error_text(&format!("[[override]]\n{table}\n"));
        assert!(
            message.contains(part)
                && message.contains("stack.toml:")
                && message.contains("override[0]"),
            "{message}"
        );
    }
}
