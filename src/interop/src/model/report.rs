//! What a measurement says about itself.

use hms_machine::format;
use hms_machine::protocol::{method_and_path, operation_of};
use hms_machine::sorted::{SortedMap, SortedSet};
use unicode_normalization::UnicodeNormalization;

use super::requests::Requests;
use super::visits::Visits;
use super::{Model, Role, Service};
use crate::note::{Note, NoteKind};
use crate::route;
use crate::source::Place;
use crate::traces::{Spans, Symbol, TableFacts};

/// With fewer requests, p95 rests on less than five of them.
const REQUESTS_FOR_QUANTILES: usize = 100;

/// A column with one of these in its name may hold errors or calls, and is named first.
const TELLING_COLUMNS: &str =
    "status code err fail success result kind type peer remote host attr tag";

fn note(kind: NoteKind, text: String) -> Note {
    Note::new(kind, text, None)
}

/// What was read, repaired and left out.
pub(super) fn inputs(spans: &Spans, requests: &Requests, visits: &Visits) -> Vec<Note> {
    use NoteKind::{Assumed, Ignored, Measured};
    let counts = &visits.counts;
    let mut notes = vec![note(
        Measured,
        format!("spans: {}; traces: {}", requests.spans.len(), requests.traces),
    )];
    notes.extend(columns(spans));
    let operation = |((service, operation), count): (&(Symbol, Symbol), &usize)| {
        format!("{} {} ({count})", spans.name(*service), spans.name(*operation))
    };
    for (heading, left_out) in [
        ("long requests, taken as streams, with their calls", &counts.streams),
        ("health checks and scrapes of metrics", &counts.health_checks),
        ("polls and messages that no traced request causes, with their calls", &counts.background),
    ] {
        notes.extend(Note::listing(Ignored, heading, left_out.iter().map(operation)));
    }
    let call = |(caller, callee): &(Symbol, Symbol)| {
        format!("{} → {}", spans.name(*caller), spans.name(*callee))
    };
    let heading = "callees of one name are several services, since their addresses differ";
    notes.extend(Note::listing(Assumed, heading, counts.numbered.iter().map(call)));
    let client_errors = visits.list.iter().filter(|visit| visit.is_client_error).count();
    let counted = [
        (Measured, client_errors, "responses such as 404 or NOT_FOUND, which are no failures"),
        (
            Measured,
            counts.retried,
            "failed attempts that a retry made good, kept as calls without an error",
        ),
        (Assumed, counts.orphans_as_load, "requests whose caller's span is missing, taken as load"),
        (Assumed, counts.skewed, "calls outside their caller's span, taken as clock skew"),
        (Ignored, counts.orphans_left_out, "stray requests whose caller's span is missing"),
        (
            Ignored,
            counts.unnamed_callees,
            "calls that name no callee, whose time counts for the caller",
        ),
        (Ignored, requests.duplicates, "duplicate spans"),
        (Ignored, requests.instrumented_twice, "second server spans of one request"),
        (Ignored, requests.unreachable, "spans whose parents form a cycle"),
        (Ignored, spans.untimed, "spans without a valid start and duration"),
    ];
    for (kind, count, what) in counted {
        if count > 0 {
            notes.push(note(kind, format!("{what}: {count}")));
        }
    }
    let cycle = |((caller, callee), count): (&(Symbol, Symbol), &usize)| {
        format!("{} → {} ({count})", spans.name(*caller), spans.name(*callee))
    };
    notes.extend(Note::listing(
        Ignored,
        "calls that close a cycle, whose time and calls count for the caller",
        counts.cycles.iter().map(cycle),
    ));
    notes.extend(spans.tables.iter().flat_map(table));
    notes
}

/// What is doubtful about a table.
fn table(facts: &TableFacts) -> Vec<Note> {
    let mut notes = Vec::new();
    let mut add = |kind: NoteKind, text: String| {
        notes.push(Note::new(kind, text, Some(Place { file: facts.file.clone(), line: None })));
    };
    if let Some(unit) = facts.assumed_unit {
        let text =
            format!("durations are in {unit}; name the column duration_ns, _us or _ms if not");
        add(NoteKind::Assumed, text);
    }
    if let Some(step) = facts.rounding.step() {
        let text = format!(
            "the starts have lost their digits below {step}, so calls in a row may seem parallel; \
             export the table again with exact times"
        );
        add(NoteKind::Warning, text);
    }
    if facts.without_service > 0 {
        let name = if facts.is_named_by_pods { "that of their pod or host" } else { "`unknown`" };
        let text = format!(
            "the column of services is empty in {} of {} rows, whose service is now {name}; fill \
             it with `service.name`",
            facts.without_service, facts.rows
        );
        add(NoteKind::Warning, text);
    }
    notes
}

/// The services whose names differ only in letter case or Unicode form.
fn similar_names(model: &Model) -> Option<Note> {
    let mut by_spelling: SortedMap<String, SortedSet<&str>> = SortedMap::new();
    for service in &model.services {
        let plain = service.name.to_lowercase().nfkc().collect();
        by_spelling.entry(plain).or_default().insert(&service.name);
    }

    let groups = by_spelling.into_values().filter(|names| names.len() > 1);
    let groups = groups.map(|names| names.into_iter().collect::<Vec<_>>().join(" and "));
    let heading = "names that differ only in letter case or Unicode form are separate services; \
                   if they are one, spell them alike";
    Note::listing(NoteKind::Warning, heading, groups)
}

/// What tables have and the model lacks. Values are left out, since they may be private.
fn columns(spans: &Spans) -> impl Iterator<Item = Note> {
    let unknown = spans.unknown_values.iter().map(|(column, count)| format!("{column} ({count})"));
    let mut unused: Vec<&String> = spans.unused_columns.iter().collect();
    unused.sort_by_cached_key(|name| {
        !TELLING_COLUMNS.split(' ').any(|word| name.to_lowercase().contains(word))
    });
    let unknown =
        Note::listing(NoteKind::Ignored, "values that were not understood, by column", unknown);
    unknown.into_iter().chain(Note::listing(
        NoteKind::Ignored,
        "columns that were not used",
        unused,
    ))
}

/// The services that had more pods than replicas.
pub(super) fn replaced_pods(model: &Model, visits: &Visits) -> Option<Note> {
    let mut pods: SortedMap<Symbol, SortedSet<u16>> = SortedMap::new();
    for visit in visits.list.iter().filter(|visit| visit.instance.replica > 0) {
        pods.entry(visit.service).or_default().insert(visit.instance.replica);
    }
    let replaced =
        model.services.iter().zip(&visits.services).filter_map(|(service, (symbol, _))| {
            let seen = pods.get(symbol)?.len();
            let replicas = service.replicas? as usize;
            let are_workers = service.concurrency.processes == Some(seen as u32);
            (replicas < seen && !are_workers)
                .then(|| format!("{} ({replicas} of {seen})", service.name))
        });
    Note::listing(NoteKind::Measured, "pods that run at one time", replaced)
}

/// What was found.
pub(super) fn findings(model: &Model) -> Vec<Note> {
    let kinds: usize = model.services.iter().map(|service| service.operations.len()).sum();
    let figures = &model.figures;
    let rate = model.rate(figures).map_or(String::new(), |rate| format!(" ({rate:.2}/s)"));
    let [p50, p95, p99] = [figures.p50, figures.p95, figures.p99].map(format::duration);
    let texts = [
        format!(
            "services: {}; kinds of request, with their calls and times: {kinds}",
            model.services.len()
        ),
        format!(
            "requests from outside: {}{rate}; {:.2} % failed; p50 {p50}, p95 {p95}, p99 {p99}",
            figures.requests,
            100.0 * figures.error_rate(),
        ),
    ];
    let mut notes: Vec<Note> = texts.map(|text| note(NoteKind::Measured, text)).into();
    let mut list = |heading: &str, is_listed: fn(&Service) -> bool| {
        let listed = model.services.iter().filter(|service| is_listed(service));
        notes.extend(Note::listing(
            NoteKind::Measured,
            heading,
            listed.map(|service| &service.name),
        ));
    };
    list("this is no calm period, since most requests fail at", |service| {
        2 * service.figures.failed > service.figures.requests
    });
    list("services that a CPU limit throttles", |service| service.throttling.is_some());
    list("services whose slow requests come in bursts", |service| {
        service.bursts.is_some() && service.throttling.is_none()
    });
    list("services known only from their callers' spans", |service| service.role == Role::Untraced);
    list("services whose rarest operations are joined as `other`", |service| {
        service.operations.iter().any(|operation| operation_of(&operation.name) == "other")
    });
    notes.extend(corrected_routes(model));
    notes.extend(similar_names(model));
    if figures.requests < REQUESTS_FOR_QUANTILES {
        let text = format!(
            "these few requests are typical; reliable times and shares need at least \
             {REQUESTS_FOR_QUANTILES}, better 1000"
        );
        notes.push(note(NoteKind::Assumed, text));
    }
    notes
}

/// The operations whose `path` is not the route in their name.
fn corrected_routes(model: &Model) -> Option<Note> {
    let mut corrected = SortedSet::new();
    for service in &model.services {
        for kind in &service.operations {
            if let Some((named, path)) = method_and_path(&kind.name).1.zip(kind.path.as_ref())
                && named != path
                && route::template(named) != *path
            {
                corrected.insert(format!("{} {} ({path})", service.name, operation_of(&kind.name)));
            }
        }
    }
    let heading = "routes that do not match their traced URLs, each with a `path` that does";
    Note::listing(NoteKind::Measured, heading, corrected)
}
