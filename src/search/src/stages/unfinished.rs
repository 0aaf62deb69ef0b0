//! What a search knows if it has to end before its verdict.

use super::Run;
use super::guard::objection_text;
use crate::genes::space::Changes;
use crate::plan::change::stored_changes;
use crate::plan::conditions::Condition;
use crate::plan::method::Check;
use crate::rating::trials::BASELINE;

impl Run<'_> {
    /// The winner so far, or else the leader of the generations.
    pub(crate) fn best_so_far(&self) -> &Changes {
        self.finalists.first().map_or(self.search.leader(), |finalist| &finalist.changes)
    }

    /// The best candidate in some lines: its changes, its gain so far, and the checks that it lacks.
    /// `None` if nothing beats the baseline yet.
    pub(crate) fn report_so_far(&self) -> Option<String> {
        let best = self.best_so_far();
        if best.is_empty() {
            return None;
        }

        let mut lines = vec!["The best candidate so far is not recommended yet:".to_owned()];
        let changes = stored_changes(self.plan, best).into_iter();
        lines.extend(changes.map(|change| format!("  {}", change.text)));
        lines.extend(self.gain_so_far(best));

        let rejection = self.guard.rejected.iter().rfind(|rejected| rejected.changes == *best);
        let objections = rejection.map_or(self.guard.objections_to(best), |known| &known.setbacks);
        lines.extend(objections.first().map(objection_text));

        let is_missing = |check: &&Check| !self.guard.has_checked(best, **check);
        let missing = self.plan.method.checks.iter().filter(is_missing).map(|check| check.name());
        let missing: Vec<&str> = missing.chain(["the verdict on held-out seeds"]).collect();
        lines.push(format!("Checks still to run: {}.", missing.join(", ")));
        Some(lines.join("\n"))
    }

    /// Its first objective beside the baseline's, on the seeds that both have run.
    fn gain_so_far(&self, best: &Changes) -> Option<String> {
        let seeds = &self.plan.seeds;
        let mut seeds =
            self.trials.seeds_run(best, &[&seeds.search[..], &seeds.validation].concat());
        seeds = self.trials.seeds_run(BASELINE, &seeds);
        if seeds.is_empty() {
            return None;
        }

        let objective = &self.trials.criteria().objectives[0];
        let text = |side| {
            let figures = self.trials.mean(side, (Condition::Scenario, &seeds)).ok()?;
            Some(objective.text(objective.value(figures.loss(0))))
        };
        Some(format!(
            "On {} seeds of the search, which overstate its gain: {} {} → {}.",
            seeds.len(),
            objective.phrase(),
            text(BASELINE)?,
            text(best)?
        ))
    }
}
