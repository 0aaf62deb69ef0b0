//! The routes of alerts in a stack file: `[[alerts.route]]`.

use hms_machine::Severity;
use hms_scenario::Problem;
use hms_stack::health::alerts::AlertRoute;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

pub(super) const PATH: &str = "alerts.route";
const KEYS: [&str; 3] = ["receiver", "severity", "subject"];
/// Every node has a copy of each route, and tries them for each alert.
pub(super) const ROUTES_MAX: usize = 64;
/// The longest name of a receiver, which each of its alerts repeats.
const NAME_MAX: usize = 100;

/// Reads the routes of a file with this text, and adds their mistakes to `problems`.
pub(super) fn read(
    text: &str,
    value: &Spanned<DeValue<'_>>,
    problems: &mut Vec<Problem>,
) -> Vec<AlertRoute> {
    let mut refuse = |message: String, expected: &str| {
        problems
            .push(Problem::new(PATH, message).expected(expected).located(text, Some(value.span())));
        Vec::new()
    };
    let tables: Option<Vec<_>> = value.get_ref().as_array().and_then(|items| {
        items.iter().map(|item| Some((item.get_ref().as_table()?, item.span()))).collect()
    });
    let Some(tables) = tables else {
        return refuse(format!("`{PATH}` must be a list of tables"), "[[alerts.route]]");
    };
    if tables.len() > ROUTES_MAX {
        return refuse(
            format!("there are {} routes", tables.len()),
            &format!("at most {ROUTES_MAX}"),
        );
    }

    let mut routes = Vec::new();
    for (index, (table, span)) in tables.into_iter().enumerate() {
        let path = format!("{PATH}[{index}]");
        if !table.keys().any(|key| key.get_ref() == "receiver") {
            let problem = Problem::new(&path, "this route has no receiver");
            problems.push(
                problem.help("add one, such as `receiver = \"pager\"`").located(text, Some(span)),
            );
        }
        routes.push(read_route(text, &path, table, problems));
    }
    routes
}

fn read_route(
    text: &str,
    path: &str,
    table: &DeTable<'_>,
    problems: &mut Vec<Problem>,
) -> AlertRoute {
    let mut route = AlertRoute { receiver: String::new(), severity: Severity::Info, subject: None };
    for (key, value) in table {
        let name = key.get_ref().as_ref();
        let path = format!("{path}.{name}");
        let word = value.get_ref().as_str().unwrap_or_default();
        let one_of = |words: &[&str]| format!("one of {}", words.join(", "));

        let expected = match name {
            "receiver" if (1..=NAME_MAX).contains(&word.chars().count()) => {
                word.clone_into(&mut route.receiver);
                continue;
            }
            "severity" if let Some(severity) = Severity::named(word) => {
                route.severity = severity;
                continue;
            }
            "subject" if AlertRoute::SUBJECTS.contains(&word) => {
                route.subject = AlertRoute::SUBJECTS.into_iter().find(|subject| *subject == word);
                continue;
            }
            "receiver" => format!("a name of 1 to {NAME_MAX} characters, in quotes"),
            "severity" => one_of(&Severity::ALL.map(Severity::name)),
            "subject" => one_of(&AlertRoute::SUBJECTS),
            _ => {
                let problem = Problem::new(path, format!("a route has no key `{name}`"));
                let problem = problem.expected(one_of(&KEYS)).nearest(name, KEYS);
                problems.push(problem.located(text, Some(key.span())));
                continue;
            }
        };
        let problem =
            Problem::new(path, format!("this is no {name} of a route")).expected(expected);
        problems.push(problem.located(text, Some(value.span())));
    }
    route
}

/// The tables of these routes, each after an empty line.
pub fn render_routes(routes: &[AlertRoute]) -> String {
    let table = |route: &AlertRoute| {
        let receiver = toml::Value::from(route.receiver.as_str());
        let subject = route.subject.map(|subject| format!("subject = \"{subject}\"\n"));
        format!(
            "\n[[{PATH}]]\nreceiver = {receiver}\nseverity = \"{}\"\n{}",
            route.severity.name(),
            subject.unwrap_or_default()
        )
    };
    routes.iter().map(table).collect()
}
