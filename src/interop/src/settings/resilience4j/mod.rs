//! Reads and edits the Spring properties of resilience4j 2.
//!
//! Only the code says which calls an instance guards. It is taken to guard the application's calls
//! to the service that it is named after, or all its calls if its name means no service.
//!
//! The caller is `spring.application.name`. Placeholders have their defaults. A retry does not
//! repeat calls that a bulkhead, breaker or rate limiter has rejected; the real one does. Ignored:
//! profiles, lists of exceptions, predicates, thread-pool bulkheads, and waiting for a permit.

mod export;
mod instances;
mod properties;
#[cfg(test)]
mod tests;

use hms_machine::Duration;
use hms_machine::sorted::SortedSet;
use hms_settings::Part::Resilience4j;

pub(super) use self::export::export;
use self::instances::Instance;
pub(super) use self::instances::{application_name, without_placeholder};
pub(super) use self::properties::Properties;
use self::properties::relaxed;
use super::directives::code_lines;
use super::recorder::{FOR_EVER, HOUR, Recorder, note};
use super::{DeclaredService, Scope, System, SystemSettings};
use crate::error::BadInput;
use crate::note::NoteKind;
use crate::source::Source;

/// Properties that change how calls fare, and that the model lacks.
const UNMODELLED: [&str; 10] = [
    "ignoreExceptionPredicate",
    "ignoreExceptions",
    "intervalBiFunction",
    "maxWaitDuration",
    "recordExceptions",
    "recordFailurePredicate",
    "recordResultPredicate",
    "resultPredicate",
    "retryExceptionPredicate",
    "retryExceptions",
];

fn property_of(key: &str) -> &'static str {
    Resilience4j.field(key).name()
}

/// Whether a line that is not indented begins with the key `resilience4j`.
pub(super) fn recognize(source: &Source) -> bool {
    let text = &source.text;
    let is_ours = |line: &str| {
        let rest = line.trim_start_matches(['"', '\'']).strip_prefix("resilience4j");
        rest.is_some_and(|rest| {
            rest.starts_with(['.', ':', '"', '\'']) && rest.contains([':', '='])
        })
    };
    if source.name.ends_with(".properties") {
        return code_lines(text).any(is_ours);
    }
    text.lines().any(is_ours)
}

pub(super) fn read(sources: &[&Source], found: &mut SystemSettings) -> Result<(), BadInput> {
    for source in sources {
        let file = Properties::parse(source)?;
        let mut profiles = file.profiles.clone();
        if is_of_profile(source, sources) {
            profiles = vec![source.place(0)];
        } else {
            read_application(&file, found)?;
        }
        for place in profiles {
            note(found, NoteKind::Ignored, place, "the settings of a Spring profile".to_owned());
        }
    }
    found.systems.push(System::Resilience4j);
    Ok(())
}

/// Whether this is a file such as `application-test.yml`, with an `application.yml` beside it.
pub(super) fn is_of_profile(source: &Source, sources: &[&Source]) -> bool {
    source.name.rsplit_once("application-").is_some_and(|(folder, rest)| {
        let main = format!("{folder}application.");
        !rest.contains('/') && sources.iter().any(|other| other.name.starts_with(&main))
    })
}

/// Notes the properties that no instance has used, and placeholders in the others.
fn note_unused(file: &Properties<'_>, found: &mut SystemSettings) {
    let known = Vec::from_iter(Resilience4j.fields().map(|field| field.name()));
    let mut ignored = SortedSet::new();
    for property in file
        .all
        .iter()
        .filter(|property| property.path.len() > 1 && property.path[0] == "resilience4j")
    {
        let place = property.place.clone();
        let stated = property.path.get(4).unwrap_or(&property.path[property.path.len() - 1]);
        let is_stated = |name: &&&str| relaxed(name) == relaxed(stated);
        if let Some(name) = UNMODELLED.iter().find(is_stated) {
            if ignored.insert(property.path.get(..5)) {
                note(found, NoteKind::Ignored, place, format!("`{name}`"));
            }
        } else if property.is_used.get() {
            if property.value.starts_with("${") {
                note(found, NoteKind::Assumed, place, "a placeholder has its default".to_owned());
            }
        } else if known.iter().any(|name| is_stated(&name)) {
            let owner = property.path[..property.path.len() - 1].join(".");
            let text = format!("properties of `{}` that no call gets", owner.escape_debug());
            found.unread.add_significant(text, place);
        } else if property.path.len() > 4 || !property.value.is_empty() {
            found.unread.add_key("resilience4j", stated, &known, place);
        }
    }
}

fn read_application(file: &Properties<'_>, found: &mut SystemSettings) -> Result<(), BadInput> {
    let application = application_name(file);
    let mut callees = SortedSet::new();
    let instances = instances::resolve(file)?;
    note_retried_rejections(&instances, found)?;
    for instance in instances {
        let from = application.clone();
        let to = instance.callee.clone();
        let mut recorder = Recorder { found, scope: Scope::Calls { from, to, operation: None } };
        let name = instance.key[3].escape_debug();
        match instance.kind.as_str() {
            "timelimiter" => {
                let (timeout, place) = instance.time(property_of("timeout"), 1_000)?;
                recorder.time("timeout", timeout, place);
            }
            "retry" => record_retry(&instance, &mut recorder)?,
            "circuitbreaker" => record_breaker(&instance, &mut recorder)?,
            "bulkhead" => {
                let (limit, place) = instance.count(property_of("bulkhead.caller"), 25)?;
                recorder.switch("bulkhead.enabled", true, None);
                recorder.count("bulkhead.caller", limit, place);
            }
            "ratelimiter" if instance.time("timeoutDuration", 5_000)?.0.is_zero() => {
                record_rate_limit(&instance, &mut recorder)?;
            }
            kind => {
                let what = match kind {
                    "ratelimiter" => "a rate limiter whose calls wait",
                    "threadpoolbulkhead" => "a bulkhead with a thread pool",
                    _ => "of a module that the model lacks",
                };
                note(found, NoteKind::Ignored, instance.place.clone(), format!("`{name}`, {what}"));
                continue;
            }
        }
        recorder.switch("balancing.per_caller", true, None);
        let from = application.as_ref().map_or(String::new(), |name| format!(" of `{name}`"));
        let to = instance.callee.as_ref().map_or(String::new(), |name| format!(" to `{name}`"));
        let text = format!("the {} `{name}` guards all calls{from}{to}", instance.kind);
        note(found, NoteKind::Assumed, instance.place.clone(), text);
        callees.extend(instance.callee);
    }
    note_unused(file, found);
    callees.retain(|callee| Some(callee) != application.as_ref());
    let service = |name| DeclaredService { name, ..DeclaredService::default() };
    let calls = Vec::from_iter(callees.iter().cloned());
    found.services.extend(application.map(|name| DeclaredService { calls, ..service(name) }));
    found.services.extend(callees.into_iter().map(service));
    Ok(())
}

/// Retry is the outermost aspect and takes every exception (`RetryConfigurationProperties`,
/// `RetryConfig`), which the model lacks.
fn note_retried_rejections(
    instances: &[Instance<'_>],
    found: &mut SystemSettings,
) -> Result<(), BadInput> {
    let rejects = |instance: &&Instance| {
        matches!(&*instance.kind, "bulkhead" | "circuitbreaker" | "ratelimiter")
    };
    let guarded =
        SortedSet::from_iter(instances.iter().filter(rejects).map(|instance| &instance.callee));
    for retry in instances.iter().filter(|instance| instance.kind == "retry") {
        let overlaps = guarded.contains(&retry.callee)
            || guarded.contains(&None)
            || (retry.callee.is_none() && !guarded.is_empty());
        if overlaps && retry.count(property_of("retry.attempts"), 3)?.0 > 1 {
            let text = format!(
                "that the retry `{}` also repeats calls which a bulkhead, breaker or rate limiter \
                 has rejected: in the model they fail at once, so it may show too many errors",
                retry.key[3].escape_debug()
            );
            note(found, NoteKind::Ignored, retry.place.clone(), text);
        }
    }
    Ok(())
}

/// By what share the backoff of a retry varies in both directions.
fn spread(retry: &Instance<'_>) -> Result<f64, BadInput> {
    if retry.switch("enableRandomizedWait")? {
        Ok(retry.number("randomizedWaitFactor", 0.5, 1.0)?.0)
    } else {
        Ok(0.0)
    }
}

fn record_retry(retry: &Instance<'_>, recorder: &mut Recorder<'_>) -> Result<(), BadInput> {
    recorder.plain_retries();
    let (attempts, place) = retry.count(property_of("retry.attempts"), 3)?;
    recorder.count("retry.attempts", attempts, place);
    for key in ["retry.refusals", "retry.resets", "retry.timeouts", "retry.errors"] {
        recorder.switch(key, true, None);
    }
    let (wait, place) = retry.time(property_of("retry.pause"), 500)?;
    // resilience4j looks at the other properties of the backoff only if `waitDuration` is stated.
    let is_stated = place.is_some();
    let spread = if is_stated { spread(retry)? } else { 0.0 };
    recorder.backoff(wait, spread, place);
    let mut factor = 1.0;
    let mut factor_place = None;
    let mut longest = HOUR;
    let mut longest_place = None;
    if is_stated && retry.switch("enableExponentialBackoff")? {
        (factor, factor_place) = retry.number("exponentialBackoffMultiplier", 1.5, 1_000.0)?;
        if factor_place.is_some() {
            (longest, longest_place) = retry.time("exponentialMaxWaitDuration", 3_600_000)?;
        }
    }
    recorder.real("retry.factor", factor, factor_place);
    // A stack's limit must not be below its first backoff.
    recorder.time("retry.pause_max", longest.max(wait.mul_f64(1.0 + spread)), longest_place);
    Ok(())
}

fn record_breaker(breaker: &Instance<'_>, recorder: &mut Recorder<'_>) -> Result<(), BadInput> {
    recorder.switch("breaker.enabled", true, None);
    let window = |text: &str| match relaxed(text).as_str() {
        "countbased" => Some("count"),
        "timebased" => Some("time"),
        _ => None,
    };
    let (window, place) =
        breaker.value("slidingWindowType", "count", "COUNT_BASED or TIME_BASED", window)?;
    recorder.choice("breaker.window", window, place);
    let (size, place) = breaker.count("slidingWindowSize", 100)?;
    if window == "time" {
        recorder.time("breaker.window_span", Duration::from_secs(size.into()), place);
    } else {
        recorder.count("breaker.window_calls", size, place);
    }
    let (calls, place) = breaker.count(property_of("breaker.minimum_calls"), 100)?;
    recorder.count("breaker.minimum_calls", calls, place);
    let (percent, place) = breaker.number(property_of("breaker.failure_ratio"), 50.0, 100.0)?;
    recorder.real("breaker.failure_ratio", percent / 100.0, place);
    let (percent, place) = breaker.number(property_of("breaker.slow_ratio"), 100.0, 100.0)?;
    recorder.real("breaker.slow_ratio", percent / 100.0, place);
    let (slow, place) = breaker.time(property_of("breaker.slow_call"), 60_000)?;
    recorder.time("breaker.slow_call", slow, place);
    let (open, place) = breaker.time(property_of("breaker.open"), 60_000)?;
    recorder.time("breaker.open", open, place);
    let (permits, place) = breaker.count(property_of("breaker.permits"), 10)?;
    recorder.count("breaker.permits", permits, place.clone());
    recorder.count("breaker.successes", permits, place);
    for name in
        ["enableExponentialBackoff", "enableRandomizedWait", "maxWaitDurationInHalfOpenState"]
    {
        if let Some(property) = breaker.get(name) {
            let text = format!("`{name}` of a circuit breaker");
            note(recorder.found, NoteKind::Ignored, property.place.clone(), text);
        }
    }
    // How every breaker of resilience4j works; the built-in stack of that name explains each.
    recorder.choice("breaker.scope", "service", None);
    recorder.choice("breaker.verdict", "ratio", None);
    recorder.switch("breaker.retries", true, None);
    recorder.real("breaker.admitted_least", 0.0, None);
    recorder.real("breaker.open_jitter", 0.0, None);
    recorder.time("breaker.open_max", FOR_EVER, None);
    recorder.time("breaker.probe_timeout", FOR_EVER, None);
    recorder.time("breaker.ramp", Duration::ZERO, None);
    Ok(())
}

fn record_rate_limit(limiter: &Instance<'_>, recorder: &mut Recorder<'_>) -> Result<(), BadInput> {
    let (limit, place) = limiter.count("limitForPeriod", 50)?;
    let (period, _) = limiter.time("limitRefreshPeriod", 0)?;
    let period = period.max(Duration::from_nanos(500));
    let rate = (f64::from(limit) / period.as_secs_f64()).round() as u32;
    recorder.switch("rate_limit.enabled", true, None);
    recorder.count("rate_limit.rate", rate, place.clone());
    recorder.count("rate_limit.burst", limit, place);
    Ok(())
}
