//! The risks of today's settings: the worst cells, each with the setting that helps most when it is
//! tried on the same cases.

use std::path::Path;

use hms_inputs::Inputs;
use hms_interop::source::Place;
use hms_machine::Duration;
use hms_machine::protocol::is_envoy;
use hms_stack::Value;
use hms_trial::settings::{Scope, effective};

use super::edits::Edit;
use super::error::Error;
use super::matrix::{Matrix, Side, ranked};
use super::result::{Cell, Fault, Finding, Harm, Kind, listed};
use crate::import::lock::Lock;

/// So many of the worst cells get so many cases.
const ROUNDS: [(usize, usize); 3] = [(usize::MAX, 4), (24, 6), (8, CASES)];
/// The cases of a finding, and those on which all remedies are tried.
const CASES: usize = 8;
const CASES_TRIED: usize = 3;
/// The most findings of each harm.
const FINDINGS: [(Harm, usize); 3] =
    [(Harm::Collapse, 1), (Harm::Errors, 3), (Harm::DuplicateWrites, 1)];

/// `run` is the command that runs the model in `file`.
pub(super) fn map(
    matrix: &mut Matrix<'_>,
    file: &Path,
    run: &str,
) -> Result<(Vec<Cell>, Vec<Finding>), Error> {
    let lock = Lock::find(file, matrix.model)?.unwrap_or_default();
    let today = matrix.side([])?;
    let cells = 0..matrix.sites.len();
    matrix.run(
        &[today],
        Vec::from_iter(
            cells
                .clone()
                .filter(|cell| matrix.sites[*cell].service.is_none())
                .map(|cell| (cell, CASES)),
        ),
    )?;
    for (count, cases) in ROUNDS {
        let worst = ranked(cells.clone(), |cell| Harm::Errors.mean(matrix.samples(today, *cell)));
        matrix.run(&[today], worst.into_iter().take(count).map(|cell| (cell, cases)))?;
    }
    let mut findings: Vec<Finding> = Vec::new();
    for (harm, count) in FINDINGS {
        let size = |matrix: &Matrix<'_>, cell: usize| {
            harm.mean(matrix.samples(today, cell)) / harm.threshold(matrix.sites[cell].fault, 0.0)
        };
        let first = findings.len();
        for cell in ranked(cells.clone(), |cell| size(matrix, *cell)) {
            // One kind of fault tells the same story at most services.
            let is_told = findings.iter().any(|it| it.cell == cell)
                || findings[first..]
                    .iter()
                    .any(|it| matrix.sites[it.cell].fault == matrix.sites[cell].fault);
            if findings.len() == first + count || is_told || size(matrix, cell) < 1.0 {
                continue;
            }
            matrix.use_full_size(cell);
            matrix.run(&[today], [(cell, CASES)])?;
            if size(matrix, cell) >= 1.0 {
                let (finding, remedy) = finding(matrix, today, cell, harm, run)?;
                let place =
                    remedy.and_then(|(scope, key)| locate(matrix.model, file, &lock, &scope, &key));
                findings.push(Finding { place, ..finding });
            }
        }
    }
    let mut findings = ranked(findings, |it| it.before);
    findings.sort_by_key(|it| (matrix.sites[it.cell].fault != Fault::None, it.harm));
    Ok((cells.map(|cell| matrix.cell(&[today], cell, Harm::Errors)).collect(), findings))
}

/// A finding without its place, and the setting that it is about.
fn finding(
    matrix: &mut Matrix<'_>,
    today: Side,
    cell: usize,
    harm: Harm,
    run: &str,
) -> Result<(Finding, Option<(Scope, String)>), Error> {
    let case = matrix.telling_case(&[today], cell, harm);
    let sample = matrix.samples(today, cell)[case].clone();
    let before = harm.mean(matrix.samples(today, cell));
    let (what, figure) = harm.words();
    let mut finding = Finding {
        kind: Kind::Risk,
        harm,
        cell,
        sentence: format!("{what} {}.", matrix.condition(cell)),
        cost: format!("{figure}: {}, over {CASES} cases.", harm.text(before)),
        before,
        after: None,
        why: sample.why(harm),
        setting: None,
        place: None,
        replay: format!("{run} {}", matrix.arguments(cell, case)),
        replay_error_rate: sample.errors,
        accept: None,
    };
    let service =
        matrix.sites[cell].service.clone().or(sample.failed_at.map(|(service, _)| service));
    let Some(service) = service else { return Ok((finding, None)) };
    let Some((side, edits)) = best_remedy(matrix, today, cell, harm, &service)? else {
        finding.setting = Some(format!("{service}: none of the usual settings helps alone"));
        return Ok((finding, Some((Scope::Service(service), "name".to_owned()))));
    };
    let after = harm.mean(matrix.samples(side, cell));
    finding.after = Some(after);
    finding.setting = Some(format!(
        "{service}: {} with {}",
        harm.text(after),
        listed(edits.iter().map(Edit::text))
    ));
    Ok((finding, Some((edits[0].scope.clone(), edits[0].key.clone()))))
}

/// The remedy that lowers a harm most, if that matters and it raises no other in this cell.
fn best_remedy(
    matrix: &mut Matrix<'_>,
    today: Side,
    cell: usize,
    harm: Harm,
    service: &str,
) -> Result<Option<(Side, Vec<Edit>)>, Error> {
    let remedies = remedies(matrix.model, service).into_iter();
    let valid =
        Vec::from_iter(remedies.filter_map(|edits| Some((matrix.side(&edits).ok()?, edits))));
    let first = matrix.samples(today, cell).iter().position(|sample| harm.of(sample) > 0.0);
    let sides = Vec::from_iter(valid.iter().map(|(side, _)| *side));
    matrix.run(&sides, [(cell, CASES_TRIED.max(1 + first.unwrap_or(0)))])?;
    let helps = |matrix: &Matrix<'_>, side| {
        matrix.size([side, today], cell, harm) >= 1.0
            && Harm::ALL.iter().all(|other| matrix.size([today, side], cell, *other) < 1.0)
    };
    let helpful = valid.into_iter().filter(|(side, _)| helps(matrix, *side));
    for (side, edits) in ranked(helpful, |(side, _)| -harm.mean(matrix.samples(*side, cell))) {
        matrix.run(&[side], [(cell, CASES)])?;
        if helps(matrix, side) {
            return Ok(Some((side, edits)));
        }
    }
    Ok(None)
}

/// One step in each setting that people usually change. `hms evolve` searches them all.
fn remedies(model: &Inputs, service: &str) -> Vec<Vec<Edit>> {
    use Value::{Integer, Real, Switch};
    let stack = model.stack();
    let own = Scope::Service(service.to_owned());
    let calls = Scope::Calls { from: None, to: Some(service.to_owned()), operation: None };
    let value = |scope, key| effective(model.stated_scenario(), stack, scope, key);
    let mut steps = vec![(&calls, vec![("retry.attempts", Integer(1))])];
    if let Some(Integer(replicas)) = value(&own, "replicas") {
        steps.push((&own, vec![("replicas", Integer(replicas + replicas.div_ceil(2)))]));
    }
    if stack.probes.enabled {
        steps.push((&own, vec![("probes.readiness_period_seconds", Integer(2))]));
        steps.push((&own, vec![("probes.readiness_initial_delay_seconds", Integer(0))]));
        steps.push((&own, vec![("deployment.pre_stop_seconds", Integer(5))]));
        steps.push((&own, vec![("probes.liveness", Switch(false))]));
    }
    if stack.systems.is_empty() || stack.systems.iter().any(|system| is_envoy(system)) {
        steps.push((
            &calls,
            vec![("outlier.enabled", Switch(true)), ("outlier.ejected_share", Real(0.5))],
        ));
    }
    if value(&calls, "retry.enabled") == Some(Switch(true)) {
        steps.push((&calls, vec![("retry.errors", Switch(true))]));
        if let Some(Value::Duration(timeout)) = value(&calls, "timeout") {
            let shorter = Value::Duration(timeout.mul_f64(0.5).min(Duration::from_secs(1)));
            steps.push((&calls, vec![("timeout", shorter), ("retry.timeouts", Switch(true))]));
        }
    }
    let edits = steps.into_iter().map(|(scope, values)| {
        let edits = values
            .into_iter()
            .map(|(key, value)| Edit::setting(model, scope.clone(), key, Some(value)));
        Vec::from_iter(edits.filter(|edit| edit.values[0] != edit.values[1]))
    });
    edits.filter(|edits| !edits.is_empty()).collect()
}

/// Where the imported files have a setting or its service, or else where the scenario does.
fn locate(model: &Inputs, file: &Path, lock: &Lock, scope: &Scope, key: &str) -> Option<Place> {
    let (_, service) = scope.keys().pop()?;
    // A probe has a timeout too, which is not that of the calls.
    let near = if matches!(scope, Scope::Service(_)) && key != "name" { key } else { "route" };
    lock.place(scope, key).or_else(|| lock.place_near(service, near)).or_else(|| {
        let index = model.scenario().services.iter().position(|it| it.name == service)?;
        let line_of =
            |key| hms_scenario::line_of(model.scenario_text(), &format!("service[{index}].{key}"));
        Some(Place {
            file: file.display().to_string(),
            line: line_of(key).or_else(|| line_of("name")),
        })
    })
}
