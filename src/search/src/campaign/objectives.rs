//! What a campaign asks for: its objectives, its cost, and its constraints together with those that
//! every search has.

use std::ops::Range as Bytes;

use hms_evolve::noise::objective::Aggregate;
use hms_machine::sort::SharedSort;
use hms_scenario::Problem;
use hms_study::objectives::figure;
use hms_trial::{DEFINITIONS, Figure, Unit};
use toml::Spanned;

use super::file::File;
use super::reader::Reader;
use crate::goals::objective::COST;
use crate::goals::{
    CLIENTS, Constraint, DUPLICATES, Goals, STANDING, Target, limits, risk_measures,
};

impl Reader<'_> {
    /// An objective or a further figure; a problem if there is none of that name.
    fn objective(&mut self, name: &str, at: Bytes<usize>, path: &str) -> Option<Figure> {
        let found = figure(name);
        if found.is_none() {
            let known: Vec<&str> = DEFINITIONS.iter().map(|definition| definition.name).collect();
            let problem = Problem::new(path, format!("there is no objective `{name}`"))
                .expected(format!("one of {}", known.join(", ")))
                .nearest(name, known.iter().copied());
            self.report(at, problem);
        }
        found
    }

    pub(crate) fn goals(&mut self, file: &File) -> Goals {
        let cost = self.cost(file);
        let mut targets: Vec<Target> = Vec::new();
        for (position, name) in file.objectives.get_ref().iter().enumerate() {
            let path = format!("objectives[{position}]");
            let Some(target) = self.target(name, &path, cost.as_ref()) else { continue };
            if targets.iter().any(|other| other.name == target.name) {
                let problem = Problem::new(path, format!("`{}` appears twice", target.label()))
                    .help("remove one");
                self.report(name.span(), problem);
            } else {
                targets.push(target);
            }
        }
        if file.objectives.get_ref().is_empty() {
            let problem = Problem::new("objectives", "no objective is named")
                .help("name one or more, such as \"error_rate\"");
            self.report(file.objectives.span(), problem);
        }
        let is_cost = |name: &Spanned<String>| {
            risk_measures::objective(name.get_ref()).is_ok_and(|(_, name)| name == COST)
        };
        if cost.is_some() && !file.objectives.get_ref().iter().any(is_cost) {
            let problem =
                Problem::new("objectives", "[cost] is given, but `cost` is not an objective")
                    .help("add \"cost\", or remove [cost]");
            self.report(file.objectives.span(), problem);
        }
        let constraints = file.constraints.iter().enumerate();
        let mut constraints: Vec<Constraint> =
            constraints.filter_map(|(position, text)| self.constraint(text, position)).collect();
        self.relative(file, &targets, &constraints);
        let standing = self.standing(file, &targets, &constraints);
        constraints.extend(standing);
        Goals { targets, constraints }
    }

    /// A target that counts in multiples of the least known value has to be a loss, and has no
    /// limit in its own unit.
    fn relative(&mut self, file: &File, targets: &[Target], constraints: &[Constraint]) {
        let Some(relative) = file.relative.as_ref().filter(|_| self.relative) else { return };
        let parts =
            || targets.iter().flat_map(|target| &target.parts).map(|(objective, _)| objective);
        if let Some(gain) =
            parts().find(|definition| definition.maximise && definition.unit != Unit::Ratio)
        {
            let problem = Problem::new(
                "relative",
                format!(
                    "`{}` is not a loss, so it cannot be measured relative to the lowest one",
                    gain.name
                ),
            );
            self.report(
                relative.span(),
                problem.help("take it out of the objectives, or remove `relative`"),
            );
        }
        let limited = constraints.iter().find(|constraint| {
            !constraint.base && parts().any(|part| *part == constraint.objective)
        });
        if let Some(constraint) = limited {
            let message = format!(
                "`{}` sets an absolute limit on an objective that is measured relative to the \
                 lowest known loss",
                constraint.text
            );
            let problem = Problem::new("relative", message);
            self.report(
                relative.span(),
                problem.help("compare it with the baseline (`<= base`), or remove `relative`"),
            );
        }
    }

    /// The constraints that every search has, except for those that the campaign removes by name or
    /// writes itself. If the clients' loss is not an objective, it must not be greater than the
    /// baseline's.
    fn standing(
        &mut self,
        file: &File,
        targets: &[Target],
        written: &[Constraint],
    ) -> Vec<Constraint> {
        let bounds: Vec<(&str, f64)> =
            STANDING.into_iter().chain([(CLIENTS, 0.0), (DUPLICATES, 0.0)]).collect();
        let mut all: Vec<&str> = bounds.iter().map(|(name, _)| *name).collect();
        let shared = limits::Constraint::ALL.map(|limit| limit.objectives()[0].name());
        all.extend(shared.into_iter().filter(|name| bounds.iter().all(|bound| bound.0 != *name)));
        for (position, name) in file.unconstrained.iter().enumerate() {
            if !all.contains(&name.get_ref().as_str()) {
                let message =
                    format!("there is no built-in constraint on `{}` to remove", name.get_ref());
                let problem = Problem::new(format!("unconstrained[{position}]"), message)
                    .expected(format!("one of {}", all.join(", ")))
                    .nearest(name.get_ref(), all.iter().copied());
                self.report(name.span(), problem);
            }
        }
        let is_objective = |name: &str| {
            targets.iter().any(|target| target.definition().is_some_and(|found| found.name == name))
        };
        let taken_out = |name: &str| file.unconstrained.iter().any(|other| other.get_ref() == name);
        let is_written = |objective: &Figure| {
            written.iter().any(|constraint| constraint.objective == *objective)
        };
        let left = bounds.into_iter().filter(|(name, _)| !taken_out(name) && !is_objective(name));
        let places = left.filter_map(|(name, allowance)| Some((figure(name)?, allowance)));
        places
            .filter(|(objective, _)| !is_written(objective))
            .map(|(place, allowance)| Constraint::standing(place, allowance))
            .collect()
    }

    /// One of `objectives`; a problem if it is none.
    fn target(
        &mut self,
        text: &Spanned<String>,
        path: &str,
        cost: Option<&Target>,
    ) -> Option<Target> {
        let (aggregate, name) = match risk_measures::objective(text.get_ref()) {
            Ok(written) => written,
            Err(message) => {
                self.report(
                    text.span(),
                    Problem::new(path, message).expected(risk_measures::OBJECTIVE),
                );
                return None;
            }
        };
        let inner = if name != COST {
            Target::single(self.objective(name, text.span(), path)?)
        } else if let Some(cost) = cost {
            cost.clone()
        } else {
            self.report(
                text.span(),
                Problem::new(path, "`cost` has no parts").help("add a table [cost] with weights"),
            );
            return None;
        };
        let name = match aggregate {
            Aggregate::Mean | Aggregate::Worst => inner.name,
            Aggregate::Quantile(share) => format!("quantile({share}, {})", inner.name),
            // Printed as it was written, without the rounding error of a difference.
            Aggregate::TailMean(share) => {
                format!("cvar({}, {})", (1e9 * (1.0 - share)).round() / 1e9, inner.name)
            }
        };
        Some(Target { name, aggregate, relative: self.relative, ..inner })
    }

    fn cost(&mut self, file: &File) -> Option<Target> {
        let mut parts = Vec::new();
        for (name, weight) in &file.cost {
            let path = format!("cost.{}", name.get_ref());
            let objective = self.objective(name.get_ref(), name.span(), &path);
            let value = *weight.get_ref();
            if !value.is_finite() || value <= 0.0 {
                let message = format!("the weight of `{}` is {value}", name.get_ref());
                self.report(
                    weight.span(),
                    Problem::new(path, message).expected("a finite number above 0"),
                );
            } else if let Some(objective) = objective {
                parts.push((name.span().start, (objective, value)));
            }
        }
        parts.shared_sort_by_key(|(start, _)| *start);
        let parts: Vec<(Figure, f64)> = parts.into_iter().map(|(_, part)| part).collect();
        (!file.cost.is_empty()).then(|| Target {
            name: COST.to_owned(),
            aggregate: Aggregate::Mean,
            parts,
            relative: false,
        })
    }

    fn constraint(&mut self, text: &Spanned<String>, position: usize) -> Option<Constraint> {
        let path = format!("constraints[{position}]");
        let (written, probability) = match risk_measures::chance(text.get_ref()) {
            Ok(split) => split,
            Err(message) => {
                self.report(
                    text.span(),
                    Problem::new(path, message).expected(risk_measures::CONSTRAINT),
                );
                return None;
            }
        };
        let split = [(">=", true), ("<=", false)]
            .iter()
            .find_map(|(sign, least)| Some((written.split_once(sign)?, *least)));
        let Some(((name, limit), least)) = split else {
            let problem = Problem::new(path, format!("`{written}` is not a constraint"));
            self.report(text.span(), problem.expected(risk_measures::CONSTRAINT));
            return None;
        };
        let objective = self.objective(name.trim(), text.span(), &path)?;
        let unit = objective.unit;
        let (base, limit) = risk_measures::bound(limit, unit);
        let impossible = match (least, unit) {
            _ if !limit.is_finite() => Some(format!("`{written}` has no number as its limit")),
            _ if base => None,
            (true, Unit::Ratio) if limit > 1.0 => {
                Some(format!("`{written}` can never hold: {} is at most 1", name.trim()))
            }
            (false, _) if limit < 0.0 && objective.kind.is_some() => {
                Some(format!("`{written}` can never hold: {} is never below 0", name.trim()))
            }
            (true | false, _) => None,
        };
        if let Some(message) = impossible {
            let expected = if unit == Unit::Ratio {
                "a limit from 0 to 1"
            } else {
                "a finite limit, 0 or above"
            };
            let expected =
                format!("{expected}, or `base` with a number more or less, such as `base + 0.5`");
            self.report(text.span(), Problem::new(path, message).expected(expected));
            return None;
        }
        Some(Constraint {
            text: text.get_ref().clone(),
            objective,
            limit,
            base,
            least,
            probability,
            standing: false,
        })
    }
}
