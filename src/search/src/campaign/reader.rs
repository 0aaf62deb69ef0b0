//! Checks what a campaign's file says and turns it into values: genes, ranges, phases, settings of
//! the search.
//!
//! Problems are collected, each with its place in the file, so that all of them are reported at
//! once.

use std::collections::BTreeMap;
use std::ops::Range as Bytes;

use hms_inputs::parameters::{number, parameters};
use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_scenario::{Problem, parse_time};
use hms_stack::overrides::SCENARIO_SETTINGS;
use hms_stack::{Configuration, Scale, Tunable, Value};
use toml::de::DeTable;

use super::file::{Combine, File, RaceName};
use super::{Settings, StoppingRule};
use crate::genes::Range;
use crate::goals::Goals;
use crate::goals::combination::Combination;

/// Components and parameters that are searched only if a campaign names them: in most scenarios
/// they change nothing for clients, or they describe a system and are no choice.
const NAMED_ONLY: &[&str] = &[
    "metrics",
    "rollout",
    "optimizer",
    "deployment",
    "autoscaler",
    "memory",
    "probes.readiness_dependencies",
    "probes.startup",
    "probes.startup_period_seconds",
    "probes.startup_timeout_seconds",
    "probes.startup_initial_delay_seconds",
    "probes.startup_failure_threshold",
    "guard.doubt_monitor",
    "placement.move_back",
    "retry.overload_as_error",
    "active_check.timeout",
    "retry.unavailable",
    "retry.non_idempotent",
    "balancing.locality_failover",
];
/// Probability of stopping a candidate wrongly if a campaign does not say.
const ERROR: f64 = 0.05;

/// Reads a campaign's file and collects what is wrong with it.
pub(super) struct Reader<'a> {
    pub(super) text: &'a str,
    /// The baseline, whose script may declare further parameters.
    pub(super) base: &'a Configuration,
    /// Whether losses count as multiples of the least known loss on each scenario.
    pub(super) relative: bool,
    pub(super) problems: Vec<Problem>,
}

impl Reader<'_> {
    pub(super) fn report(&mut self, at: Bytes<usize>, problem: Problem) {
        self.problems.push(problem.located(self.text, Some(at)));
    }

    pub(super) fn finish(mut self) -> Result<(), Vec<Problem>> {
        self.problems
            .shared_sort_by_key(|problem| problem.span.as_ref().map_or(0, |span| span.start));
        if self.problems.is_empty() { Ok(()) } else { Err(self.problems) }
    }

    /// The names of the parameters that are genes.
    pub(super) fn genes(&mut self, file: &File) -> Vec<&'static str> {
        let known: Vec<&'static str> =
            tunables(self.base).iter().map(|tunable| tunable.name).collect();
        let component =
            |name: &'static str| name.split_once('.').map_or(name, |(component, _)| component);
        let mut chosen: Vec<&'static str> = Vec::new();
        for (position, name) in file.genes.get_ref().iter().enumerate() {
            let wanted = name.get_ref().as_str();
            let fits = |other: &&'static str| {
                (wanted == "all" && !NAMED_ONLY.contains(&component(other)))
                    || *other == wanted
                    || component(other) == wanted
            };
            let found: Vec<&'static str> = known
                .iter()
                .copied()
                .filter(fits)
                .filter(|other| {
                    *other == wanted || (!NAMED_ONLY.contains(other) && other.contains('.'))
                })
                .collect();
            if found.is_empty() {
                let mut components: Vec<&str> = known.iter().map(|name| component(name)).collect();
                components.dedup();
                let problem = Problem::new(
                    format!("genes[{position}]"),
                    format!("the stack has no component or parameter `{wanted}`"),
                )
                .expected(format!(
                    "`all`, a component ({}), or a parameter such as `health.heartbeat`",
                    components.join(", ")
                ))
                .nearest(
                    wanted,
                    known.iter().copied().chain(components.iter().copied()).chain(["all"]),
                );
                self.report(name.span(), problem);
            }
            chosen.extend(
                found.into_iter().filter(|name| !chosen.contains(name)).collect::<Vec<_>>(),
            );
        }
        if file.genes.get_ref().is_empty() {
            let problem = Problem::new("genes", "there is nothing to search")
                .help("write `genes = [\"all\"]`, or name components");
            self.report(file.genes.span(), problem);
        }
        chosen
    }

    pub(super) fn ranges(&mut self, file: &File, genes: &[&'static str]) -> Vec<Range> {
        let known = tunables(self.base);
        let mut ranges = Vec::new();
        for (name, value) in &file.ranges {
            let path = format!("ranges.{}", name.get_ref());
            let Some(tunable) = known.iter().find(|tunable| tunable.name == name.get_ref()) else {
                let problem =
                    Problem::new(path, format!("the stack has no parameter `{}`", name.get_ref()))
                        .nearest(name.get_ref(), known.iter().map(|tunable| tunable.name));
                self.report(name.span(), problem);
                continue;
            };
            if !genes.contains(&tunable.name) {
                let problem = Problem::new(
                    path,
                    format!("`{}` is not searched, so it has no range", tunable.name),
                );
                self.report(name.span(), problem.help("add it to `genes`, or remove the range"));
                continue;
            }
            match range(tunable, value.get_ref()) {
                Ok(range) => ranges.push(range),
                Err((message, expected)) => {
                    let problem = Problem::new(path, message).expected(expected).help(tunable.help);
                    self.report(value.span(), problem);
                }
            }
        }
        ranges
    }

    pub(super) fn reach(&mut self, file: &File) -> Option<f64> {
        let reach = file.reach.as_ref()?;
        if !(reach.get_ref().is_finite() && *reach.get_ref() > 1.0) {
            let problem =
                Problem::new("reach", format!("a reach of {} leaves no room", reach.get_ref()));
            self.report(reach.span(), problem.expected("a finite factor above 1"));
        }
        Some(*reach.get_ref())
    }

    pub(super) fn combination(&mut self, file: &File) -> Combination {
        if let (Some(relative), true, [_]) =
            (&file.relative, self.relative, file.scenarios.get_ref().as_slice())
        {
            let problem = Problem::new("relative", "`relative` has no effect with one scenario");
            self.report(relative.span(), problem.help("name further scenarios, or remove it"));
        }
        match (file.combine, &file.tail) {
            (Combine::Mean, None) => Combination::Mean,
            (Combine::Worst, None) => Combination::Worst,
            (Combine::Tail, Some(share)) if *share.get_ref() > 0.0 && *share.get_ref() <= 1.0 => {
                Combination::Tail(*share.get_ref())
            }
            (Combine::Tail, Some(share)) => {
                let problem = Problem::new("tail", format!("a share of {}", share.get_ref()))
                    .expected("above 0, up to 1");
                self.report(share.span(), problem);
                Combination::Mean
            }
            (Combine::Tail, None) => {
                self.report(
                    0..0,
                    Problem::new("combine", "`combine = \"tail\"` needs a share")
                        .help("add `tail = 0.3`"),
                );
                Combination::Mean
            }
            (Combine::Mean | Combine::Worst, Some(share)) => {
                let problem = Problem::new("tail", "`tail` has no effect here")
                    .help("add `combine = \"tail\"`, or remove it");
                self.report(share.span(), problem);
                Combination::Mean
            }
        }
    }

    /// Checks that phases are in order and lie within the search.
    pub(super) fn phases(&mut self, file: &File) {
        if let Some(phase) = file.phase.first().filter(|_| file.search.as_published) {
            let problem =
                Problem::new("phase", "a new phase restarts the algorithm, which is an addition");
            self.report(phase.generation.span(), problem.help("remove it, or `as_published`"));
        }
        let mut before = 0;
        for (position, phase) in file.phase.iter().enumerate() {
            let begin = *phase.generation.get_ref();
            let path = format!("phase[{position}].generation");
            if begin <= before {
                let problem = Problem::new(
                    path,
                    format!(
                        "a phase that begins with generation {begin} is not after generation \
                         {before}"
                    ),
                );
                self.report(
                    phase.generation.span(),
                    problem.help("write phases in their order, and the first from generation 1 on"),
                );
            } else if begin > file.search.generations {
                let message = format!(
                    "generation {begin} is after the end of the search, generation {}",
                    file.search.generations
                );
                self.report(
                    phase.generation.span(),
                    Problem::new(path, message).help("raise search.generations, or begin earlier"),
                );
            }
            before = begin;
        }
    }

    fn stopping_rule(&mut self, file: &File) -> StoppingRule {
        let seeds = &file.seeds;
        let several = file.objectives.get_ref().len() > 1;
        let race = seeds.race.as_ref().map(|race| *race.get_ref());
        // With several objectives, earlier releases tested by default, and so took `error` alone.
        let tests = several && seeds.error.is_some();
        let race = race.unwrap_or(if tests { RaceName::Test } else { RaceName::Halving });
        if let (Some(error), false) = (&seeds.error, race == RaceName::Test) {
            let problem =
                Problem::new("seeds.error", "`error` has no effect here: nothing is tested");
            self.report(error.span(), problem.help("add `race = \"test\"`, or remove it"));
        }
        match race {
            RaceName::None => StoppingRule::Never,
            RaceName::Halving => StoppingRule::Halving,
            RaceName::Test => {
                StoppingRule::Test(seeds.error.as_ref().map_or(ERROR, |error| *error.get_ref()))
            }
        }
    }

    pub(super) fn settings(&mut self, file: &File) -> Settings {
        let search = &file.search;
        let seeds = &file.seeds;
        // If there is none at all, another check reports it.
        let objectives = file.objectives.get_ref().len().max(1);
        if let Err(reason) = search.algorithm.fits(objectives) {
            let help = if objectives > 1 { "keep one objective" } else { "name another objective" };
            let problem =
                Problem::new("search.algorithm", reason).help(format!("{help}, or use `nsga2`"));
            self.report(file.objectives.span(), problem);
        }
        if seeds.most < seeds.first && !search.as_published {
            let message =
                format!("seeds.most ({}) is below seeds.first ({})", seeds.most, seeds.first);
            self.report(0..0, Problem::new("seeds.most", message).help("raise seeds.most"));
        }
        let stopping_rule = self.stopping_rule(file);
        let most = if search.as_published { seeds.first } else { seeds.most };
        let settings = Settings {
            operators: Default::default(),
            algorithm: search.algorithm,
            as_published: search.as_published,
            without: Vec::new(),
            population: search.population as usize,
            generations: u64::from(search.generations),
            trials: search.trials,
            patience: search.patience.map(u64::from),
            target: search.target,
            window: search.window as usize,
            islands: None,
            master_seed: Seed(seeds.root),
            seeds: (u64::from(seeds.first), u64::from(most)),
            stopping_rule,
            validation: u64::from(seeds.validation),
            held_out: u64::from(seeds.held_out),
        };

        // In a comparison, the method is only what the variants have in common.
        if search.algorithms.is_some() {
            return settings;
        }
        file.method().applied_to(&settings, objectives).unwrap_or_else(|problems| {
            self.report_in("search", self.spans_in("search"), problems);
            settings
        })
    }

    /// Refuses the keys that would not change the search.
    pub(super) fn idle_keys(&mut self, file: &File) {
        let search = &file.search;
        let has_no_window =
            search.as_published || (search.algorithms.is_none() && !file.method().has_window());
        let same_seeds = "as published, every candidate runs `first` seeds";
        for (table, key, is_idle, cause) in [
            ("search", "window", has_no_window, "this algorithm waits for all results"),
            ("seeds", "most", search.as_published, same_seeds),
            ("seeds", "race", search.as_published, same_seeds),
            ("seeds", "error", search.as_published, same_seeds),
        ] {
            let at = self.spans_in(table)(key);
            if is_idle && !at.is_empty() {
                let message = format!("`{key}` has no effect: {cause}");
                self.report(at, Problem::new(format!("{table}.{key}"), message).help("remove it"));
            }
        }
    }

    /// The reference point of the hypervolume, as losses.
    pub(super) fn reference_point(&mut self, file: &File, goals: &Goals) -> Option<Vec<f64>> {
        let point = file.search.reference_point.as_ref()?;
        let count = file.objectives.get_ref().len();
        if point.len() != count || !point.iter().all(|value| value.is_finite()) {
            let problem =
                Problem::new("search.reference_point", "this is no point of the objectives")
                    .expected(format!("a finite number for each objective, {count} in all"));
            self.report(self.spans_in("search")("reference_point"), problem);
        }
        // `shown` is its own inverse.
        Some(goals.targets.iter().zip(point).map(|(target, value)| target.shown(*value)).collect())
    }

    /// Where a table has each of its keys.
    pub(super) fn spans_in(&self, table: &str) -> impl Fn(&str) -> Bytes<usize> + use<> {
        let root = DeTable::parse(self.text).expect("the shape has been checked").into_inner();
        let keys = root.get(table).and_then(|keys| keys.get_ref().as_table());
        let spans = keys
            .into_iter()
            .flatten()
            .map(|(key, value)| (key.get_ref().to_string(), value.span()));
        let spans: BTreeMap<String, Bytes<usize>> = spans.collect();
        move |key| spans.get(key).cloned().unwrap_or(0..0)
    }

    /// Reports problems whose paths are keys of a `table`.
    pub(super) fn report_in(
        &mut self,
        table: &str,
        span_of: impl Fn(&str) -> Bytes<usize>,
        problems: Vec<Problem>,
    ) {
        for problem in problems {
            let (at, path) = (span_of(&problem.path), format!("{table}.{}", problem.path));
            self.report(at, Problem { path, ..problem });
        }
    }
}

/// A narrowed range as written in a file; else what is wrong and what would be right.
fn range(tunable: &Tunable, value: &toml::Value) -> Result<Range, (String, String)> {
    let name = tunable.name;
    let table = value.as_table().ok_or_else(|| {
        (format!("the range of `{name}` is not a table"), "{ low = …, high = … }".to_owned())
    })?;
    if let Value::Choice(_) | Value::Switch(_) = tunable.default {
        let expected = if tunable.choices.is_empty() {
            "no range: a switch has two values".to_owned()
        } else {
            format!("{{ of = [some of {}] }}", tunable.choices.join(", "))
        };
        let listed = table.get("of").and_then(toml::Value::as_array).filter(|_| table.len() == 1);
        let names = listed.map(|names| {
            let known = |name: &toml::Value| {
                tunable.choices.iter().find(|known| Some(**known) == name.as_str()).copied()
            };
            names.iter().map(known).collect::<Option<Vec<_>>>()
        });
        return match names {
            Some(Some(choices)) if !choices.is_empty() => {
                Ok(Range { name, numbers: None, choices: Some(choices), scale: None })
            }
            Some(_) | None => Err((format!("`{value}` is not a range of `{name}`"), expected)),
        };
    }
    let expected = format!(
        "{{ low = …, high = … }} between {} and {}, the lower end first",
        tunable.low, tunable.high
    );
    let end = |key: &str, otherwise: Value| -> Result<f64, (String, String)> {
        let refuse = || (format!("`{key}` of `{name}` is not one of its values"), expected.clone());
        let Some(value) = table.get(key) else { return Ok(number(otherwise).unwrap_or(0.0)) };
        let found = match (tunable.default, value) {
            (Value::Duration(_), toml::Value::String(text)) => {
                Value::Duration(parse_time(text).map_err(|_| refuse())?)
            }
            (Value::Integer(_), toml::Value::Integer(count)) => {
                Value::Integer(u32::try_from(*count).map_err(|_| refuse())?)
            }
            (Value::Real(_), toml::Value::Integer(count)) => Value::Real(*count as f64),
            (Value::Real(_), toml::Value::Float(number)) => Value::Real(*number),
            _ => return Err(refuse()),
        };
        if tunable.admits(found) { Ok(number(found).unwrap_or(0.0)) } else { Err(refuse()) }
    };
    if let Some(other) = table.keys().find(|key| !["low", "high", "scale"].contains(&key.as_str()))
    {
        return Err((format!("a range has no `{other}`"), expected));
    }
    let low = end("low", tunable.low)?;
    let high = end("high", tunable.high)?;
    if low > high {
        return Err((format!("the range of `{name}` is empty: {low} is above {high}"), expected));
    }
    let scale = match table.get("scale").map(toml::Value::as_str) {
        None => None,
        Some(Some("linear")) => Some(Scale::Linear),
        Some(Some("log")) if low > 0.0 => Some(Scale::Logarithmic),
        Some(Some("log")) => {
            let cause = format!("the logarithmic range of `{name}` begins at {low}");
            return Err((cause, "a `low` above 0".to_owned()));
        }
        Some(_) => {
            return Err((format!("`{name}` has no such `scale`"), "`linear` or `log`".to_owned()));
        }
    };
    Ok(Range { name, numbers: Some((low, high)), choices: None, scale })
}

/// The parameters of the stack, and the settings that only calls and services have.
fn tunables(base: &Configuration) -> Vec<Tunable> {
    let of_stack = parameters(base).into_iter().map(|(tunable, _)| tunable);
    of_stack.chain(SCENARIO_SETTINGS).collect()
}
