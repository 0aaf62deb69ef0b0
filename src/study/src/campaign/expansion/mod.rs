//! Expands a campaign's file into its runs: every combination that the condition allows, with all
//! its inputs.
//!
//! Order is part of the contract, since tables and seeds follow it: scenarios, in them variants, in
//! them axes in the order of the file with the last one varying fastest, and replicates innermost.
//!
//! Seeds depend only on the campaign's seed, the scenario's file name and the replicate's number.
//! In a condition, paths that the campaign does not set take their values from the files and
//! defaults.

mod condition;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use hms_inputs::Inputs;
use hms_inputs::input_files::{
    InputError, ScenarioSource, StackSource, read_stack_text, set_from, stack_text_at,
};
use hms_machine::Seed;
use hms_scenario::Problem;
use hms_scenario::model::Scenario;
use hms_stack::script;
use hms_trial::{Detail, StackFiles, StackText};

use self::condition::{value_of, with_inherited};
use super::file::{self, Assignment, Parsed, SCENARIO, STACK};
use super::{Configuration, Setting};
use crate::sensitivity::BLOCKS_MIN;

/// Most combinations before the condition; more is probably a mistake in an axis.
const COMBINATIONS_MAX: usize = 1_000_000;
/// Most runs.
pub(super) const RUNS_MAX: usize = 10_000_000;
/// Mistakes that are reported at most; one wrong value may be part of thousands of combinations.
const PROBLEMS_MAX: usize = 20;

/// The most changed stacks that are kept for further scenarios. Each takes some kilobytes.
const STACKS_KEPT: usize = 4_096;

/// The key of the condition.
const WHERE: &str = "where";

/// Expands a campaign whose file has been read. Also returns why points of its sample are invalid.
pub(super) fn expand(
    path: &Path,
    text: &str,
    parsed: &Parsed,
) -> Result<(Vec<Configuration>, Vec<String>), InputError> {
    let folder = path.parent().unwrap_or(Path::new(""));
    let wrong = |problems| InputError::Wrong {
        file: path.display().to_string(),
        text: text.to_owned(),
        problems,
    };
    let sides = [parsed.scenarios.len(), parsed.variants.len().max(1)];
    let combinations = sides
        .into_iter()
        .chain(parsed.axes.iter().map(Vec::len))
        .try_fold(1_usize, usize::checked_mul);
    let combinations = parsed.points.as_ref().map(Vec::len).or(combinations);
    let combinations =
        combinations.filter(|count| *count <= COMBINATIONS_MAX).ok_or_else(|| {
            let message = format!("more than {COMBINATIONS_MAX} combinations");
            wrong(vec![
                Problem::new("axes", message).help(
                    "remove values or axes; `where` is applied after all combinations are made",
                ),
            ])
        })?;
    let configurations_max = RUNS_MAX / parsed.file.replicates.max(1) as usize;
    let too_many_runs = || {
        wrong(vec![
            Problem::new("replicates", format!("more than {RUNS_MAX} runs"))
                .help("lower `replicates`, or narrow the axes"),
        ])
    };
    if parsed.condition.is_none() && combinations > configurations_max {
        return Err(too_many_runs());
    }

    let mut stacks_of_variants = Vec::new();
    for (position, variant) in parsed.file.case.iter().enumerate() {
        let source = variant.stack.as_ref().map(|name| {
            StackSource::named(folder, name.get_ref()).map_err(|problem| {
                let problem = Problem { path: format!("case[{position}].stack"), ..*problem };
                wrong(vec![problem.located(text, Some(name.span()))])
            })
        });
        stacks_of_variants.push(source.transpose()?);
    }
    let has_script = |source: &StackSource| {
        source.read().is_ok_and(|files| files.configuration().script.is_some())
    };
    let mut of_variants = parsed.variants.iter().flat_map(|(_, assignments)| assignments);
    let has_scripted_variant = stacks_of_variants.iter().flatten().any(has_script)
        || of_variants.any(|assignment| assignment.path.strip_prefix(STACK) == Some(script::FILE));

    let source = |name: &str| match name {
        file::OWN_SCENARIO => Ok(ScenarioSource::file(&folder.join(name))),
        _ => ScenarioSource::named_in(path, text, name),
    };
    let scenarios =
        parsed.scenarios.iter().map(|named| source(&named.value)).collect::<Result<_, _>>()?;
    let mut expander = Expander {
        scenarios,
        folder,
        has_scripted_variant,
        stacks_of_variants: &stacks_of_variants,
        text,
        parsed,
        stack: None,
        loaded_scenarios: BTreeMap::new(),
        stacks: BTreeMap::new(),
        changed_stacks: BTreeMap::new(),
        problems: Vec::new(),
    };
    if let Some(stack) = &parsed.file.stack {
        expander.stack = Some(StackSource::named_in(path, text, stack.get_ref())?);
    }
    let (mut configurations, mut invalid, mut is_valid) = (Vec::new(), Vec::new(), Vec::new());
    for combination in 0..combinations {
        let (chosen, known) = (expander.choose(combination), configurations.len());
        configurations.extend(expander.configure(chosen, configurations.len())?);
        if configurations.len() > configurations_max {
            return Err(too_many_runs());
        }
        is_valid.push(configurations.len() > known);
        if parsed.points.is_some() && expander.problems.iter().all(|problem| problem.path != WHERE)
        {
            invalid
                .extend(expander.problems.drain(..).take(1).map(|problem| (combination, problem)));
        } else if parsed.points.is_some() || expander.problems.len() >= PROBLEMS_MAX {
            break;
        }
    }

    if parsed.points.is_some() && expander.problems.is_empty() {
        expander.problems.extend(mistake_of_sample(text, parsed, &is_valid, &invalid));
    }
    if expander.problems.is_empty() {
        expander.check(&configurations);
    }
    if !expander.problems.is_empty() {
        return Err(wrong(expander.problems));
    }
    let reason = |(point, problem): (usize, Problem)| {
        let values = parsed.axes.iter().map(|axis| &axis[point]);
        let blamed = values
            .filter(|value| value.path == problem.path)
            .map(|value| format!(" = {}", value.value.value));
        format!("{}{}: {}", problem.path, String::from_iter(blamed), problem.message)
    };
    Ok((configurations, invalid.into_iter().map(reason).collect()))
}

/// What is wrong with a sample's file, and not only with some of its points.
fn mistake_of_sample(
    text: &str,
    parsed: &Parsed,
    is_valid: &[bool],
    invalid: &[(usize, Problem)],
) -> Option<Problem> {
    // A value of a list that comes up in several blocks and is never valid is misspelled, or out of
    // bounds.
    let block = parsed.axes.len() + 2;
    let mut counts: BTreeMap<(usize, String), [usize; 2]> = BTreeMap::new();
    let value =
        |axis: usize, point: usize| (axis, parsed.axes[axis][point].value.value.to_string());
    for (point, is_valid) in is_valid.iter().enumerate() {
        for axis in 0..parsed.axes.len() {
            counts.entry(value(axis, point)).or_default()[usize::from(*is_valid)] += 1;
        }
    }
    let lists: Vec<usize> = (0..parsed.axes.len()).filter(|axis| parsed.is_list(*axis)).collect();
    let is_hopeless = |point: usize| {
        lists.iter().any(|&axis| matches!(counts[&value(axis, point)], [all, 0] if all > 3 * block))
    };
    let has_none = !is_valid.contains(&true);
    if let Some((_, problem)) = invalid.iter().find(|(point, _)| has_none || is_hopeless(*point)) {
        return Some(problem.clone());
    }

    let usable =
        |axis: usize| is_valid.chunks(block).filter(|points| points[0] && points[1 + axis]).count();
    let fewest = (0..parsed.axes.len()).map(usable).min().filter(|fewest| *fewest < BLOCKS_MIN)?;
    let needed = (1.25 * (is_valid.len() * BLOCKS_MIN) as f64 / fewest.max(1) as f64) as usize;
    let mut message =
        format!("too few of the {} points are valid to tell which settings matter", is_valid.len());
    if let Some((_, first)) = invalid.first() {
        message += &format!("; in the first that is not, {}: {}", first.path, first.message);
    }
    let help =
        format!("narrow the ranges, or set `points` to about {}", needed.next_multiple_of(block));
    Some(
        Problem::new("sample", message)
            .help(help)
            .located(text, Some(parsed.file.sample.as_ref()?.span())),
    )
}

/// The seed of a replicate. It depends on the campaign's seed, the scenario and the number of the
/// replicate, and not on the configuration, so that all configurations run on the same seeds.
pub(super) fn seed(campaign: Seed, scenario: &str, replicate: u32) -> Seed {
    campaign.derive(&format!("scenario/{scenario}"), 0).derive("replicate", u64::from(replicate))
}

/// Paths and their TOML text.
type Overrides = Vec<(String, String)>;

/// One point of the product.
struct Chosen<'a> {
    scenario: usize,
    variant: Option<&'a str>,
    /// The stack that the variant names.
    stack: Option<&'a StackSource>,
    /// What paths among the values are relative to.
    folder: &'a Path,
    /// Later ones win: `[set]`, then the variant, then the axes.
    assignments: Vec<&'a Assignment>,
}

impl Chosen<'_> {
    /// Path, without the prefix, and TOML text of the assignments with this prefix.
    fn overrides(&self, prefix: &str) -> Overrides {
        let of = |assignment: &&Assignment| {
            let key = assignment.path.strip_prefix(prefix)?;
            Some((key.to_owned(), assignment.value.value.to_string()))
        };
        set_from(self.folder, self.assignments.iter().filter_map(of).collect())
    }

    /// The same without one assignment.
    fn without(&self, other: &Assignment) -> Chosen<'_> {
        let assignments = self
            .assignments
            .iter()
            .copied()
            .filter(|assignment| assignment.path != other.path)
            .collect();
        Chosen { assignments, ..*self }
    }

    /// The assignment that sets the value at `path`, a part of it, or something that contains it.
    fn responsible(&self, path: &str) -> Option<&Assignment> {
        let within = |part: &str, whole: &str| {
            part.strip_prefix(whole)
                .is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
        };
        let near = |assignment: &&&Assignment| {
            within(&assignment.path, path) || within(path, &assignment.path)
        };
        self.assignments.iter().rev().find(near).copied()
    }

    /// The assignments with this prefix, for messages.
    fn describe_assignments(&self, prefix: &str) -> String {
        let told =
            |assignment: &&Assignment| format!("{} = {}", assignment.path, assignment.value.value);
        let ours = self.assignments.iter().filter(|assignment| assignment.path.starts_with(prefix));
        ours.map(told).collect::<Vec<_>>().join(", ")
    }
}

/// A file that settings of the campaign change.
struct Changed<'a> {
    file: &'a str,
    /// Its text before.
    base: &'a str,
    /// Prefix of the settings that change it.
    prefix: &'static str,
    /// What is wrong with a text of it.
    check: &'a dyn Fn(&str) -> Vec<Problem>,
}

/// A scenario with overrides applied, read once for all configurations that share it.
struct LoadedScenario {
    /// Its values for the condition, if there is one.
    table: toml::Table,
    stack: Option<StackSource>,
    /// With the default stack. `None` if the scenario is wrong.
    inputs: Option<Inputs>,
}

/// A stack file without the campaign's settings.
struct BaseStack {
    file: StackText,
    /// Its values without its comments, which are most of a built-in stack.
    compact: String,
}

/// A stack with overrides applied, read once for all configurations that share it.
struct ChangedStack {
    text: String,
    /// `None` if it is wrong.
    files: Option<StackFiles>,
}

struct Expander<'a> {
    scenarios: Vec<ScenarioSource>,
    /// That of the campaign's file.
    folder: &'a Path,
    stacks_of_variants: &'a [Option<StackSource>],
    /// Whether any variant brings a script.
    has_scripted_variant: bool,
    text: &'a str,
    parsed: &'a Parsed,
    stack: Option<StackSource>,
    /// By place of the scenario and its overrides.
    loaded_scenarios: BTreeMap<(usize, Overrides), Arc<LoadedScenario>>,
    stacks: BTreeMap<Option<StackSource>, Arc<BaseStack>>,
    changed_stacks: BTreeMap<(Option<StackSource>, Overrides), Arc<ChangedStack>>,
    problems: Vec<Problem>,
}

impl<'a> Expander<'a> {
    /// The combination of that number.
    fn choose(&self, combination: usize) -> Chosen<'a> {
        let mut rest = combination;
        let mut digits: Vec<usize> = Vec::new();
        for axis in self.parsed.axes.iter().rev() {
            digits.push(rest % axis.len());
            rest /= axis.len();
        }
        // The axes of a sample move together.
        if self.parsed.points.is_some() {
            digits.fill(combination);
        }
        let variants = self.parsed.variants.len().max(1);
        let variant = self.parsed.variants.get(rest % variants);
        let mut assignments: Vec<&Assignment> = self.parsed.set.iter().collect();
        for assignment in variant.iter().flat_map(|(_, assignments)| assignments) {
            assignments.retain(|earlier| earlier.path != assignment.path);
            assignments.push(assignment);
        }
        assignments.extend(
            self.parsed.axes.iter().zip(digits.iter().rev()).map(|(axis, digit)| &axis[*digit]),
        );
        Chosen {
            scenario: rest / variants,
            variant: variant.map(|(name, _)| name.as_str()),
            stack: self.stacks_of_variants.get(rest % variants).and_then(Option::as_ref),
            folder: self.folder,
            assignments,
        }
    }

    /// The configuration of a combination; `None` if the condition excludes it, or if something is
    /// wrong, which is then added to the problems.
    fn configure(
        &mut self,
        chosen: Chosen<'_>,
        index: usize,
    ) -> Result<Option<Configuration>, InputError> {
        let origin = self.scenarios[chosen.scenario].clone();
        let Some(loaded) = self.load_scenario(&origin, &chosen)? else { return Ok(None) };
        let path = origin.argument;
        let source = chosen.stack.or(loaded.stack.as_ref());
        let base_stack = self.stack_base(source)?;
        let base = &base_stack.file;
        let scenario = loaded.inputs.as_ref().map(|inputs| inputs.stated_scenario().as_ref());
        let resolve = |text: &str| {
            resolve_stack(StackText { text: text.to_owned(), ..base.clone() }, scenario)
        };
        let check = |text: &str| resolve(text).err().map_or_else(Vec::new, problems_of);
        let changed = Changed { file: &base.name, base: &base.text, prefix: STACK, check: &check };

        // A rival without a script stays as it is along an axis of the script's parameters.
        let mut overrides = chosen.overrides(STACK);
        let is_of_script = |(key, _): &(String, String)| key.starts_with(script::PREFIX);
        let is_on_axis = |(key, _): &(String, String)| {
            let mut values = self.parsed.axes.iter().flatten();
            values.any(|assignment| assignment.path.strip_prefix(STACK) == Some(key))
        };
        if self.has_scripted_variant
            && overrides.iter().any(is_of_script)
            && overrides.iter().all(|(key, _)| key != script::FILE)
            && resolve(&base.text).is_ok_and(|stack| stack.script.is_none())
        {
            overrides.retain(|setting| !(is_of_script(setting) && is_on_axis(setting)));
        }

        let stack = match self.change_stack(source, &base_stack, overrides) {
            Ok(stack) => stack,
            Err(problems) => {
                self.blame(&chosen, &changed, problems)?;
                return Ok(None);
            }
        };
        if !self.admitted(&chosen, &loaded, &stack.text, base) {
            return Ok(None);
        }
        let Some(inputs) = &loaded.inputs else { return Ok(None) };
        let fits = |files: &&StackFiles| files.check(inputs.stated_scenario()).is_ok();
        let Some(files) = stack.files.as_ref().filter(fits) else {
            let problems = check(&stack.text);
            // A mistake that the stack has without the campaign's settings is reported in its own
            // file.
            if same(&check(&base.text), &problems) {
                resolve(&base.text)?;
            }
            self.blame(&chosen, &changed, problems)?;
            return Ok(None);
        };
        Ok(Some(Configuration {
            index,
            scenario: file::label(&self.parsed.scenarios[chosen.scenario].value),
            scenario_path: path,
            stack_path: source.map(|stack| stack.argument().to_owned()),
            case: chosen.variant.map(str::to_owned),
            settings: chosen
                .assignments
                .iter()
                .map(|assignment| Setting {
                    path: assignment.path.clone(),
                    value: assignment.value.value.clone(),
                })
                .collect(),
            inputs: inputs.with_stack(files.configuration().clone()),
        }))
    }

    fn load_scenario(
        &mut self,
        source: &ScenarioSource,
        chosen: &Chosen<'_>,
    ) -> Result<Option<Arc<LoadedScenario>>, InputError> {
        let overrides = chosen.overrides(SCENARIO);
        let key = (chosen.scenario, overrides);
        if let Some(known) = self.loaded_scenarios.get(&key) {
            return Ok(Some(Arc::clone(known)));
        }
        let is_own = self.parsed.scenarios[chosen.scenario].value == file::OWN_SCENARIO;
        let base = if is_own { "version = 1\n".to_owned() } else { source.text()? };
        let file = source.argument.display().to_string();
        let files = |name: &str| source.side_file(name);
        let check = |text: &str| hms_scenario::parse(text, &files).err().unwrap_or_default();
        let changed = Changed { file: &file, base: &base, prefix: SCENARIO, check: &check };
        let text = match apply(&base, &key.1) {
            Ok(text) => text,
            Err(problems) => {
                self.blame(chosen, &changed, problems)?;
                return Ok(None);
            }
        };
        let (stack, inputs) = match hms_scenario::parse(&text, &files) {
            Ok(document) => {
                let stack = match (&self.stack, &document.stack) {
                    (None, Some(name)) => Some(source.stack(&text, name)?),
                    (of_campaign, _) => of_campaign.clone(),
                };
                let default = hms_stack::Configuration::default();
                (
                    stack,
                    Some(Inputs::new(document, text.clone(), default, Seed(0), Detail::Changes)),
                )
            }
            Err(problems) => {
                // A file that is wrong by itself is reported as such.
                let own = check(&base);
                if !is_own && !own.is_empty() && (key.1.is_empty() || same(&own, &problems)) {
                    return Err(InputError::Wrong { file, text: base, problems: own });
                }
                self.blame(chosen, &changed, problems)?;
                (self.stack.clone(), None)
            }
        };
        let loaded = Arc::new(LoadedScenario {
            table: (self.parsed.condition.as_ref())
                .and_then(|_| text.parse().ok())
                .unwrap_or_default(),
            stack,
            inputs,
        });
        // Each invalid point of a sample has its reason.
        if loaded.inputs.is_some() || self.parsed.points.is_none() {
            self.loaded_scenarios.insert(key, Arc::clone(&loaded));
        }
        Ok(Some(loaded))
    }

    /// The stack file without the campaign's settings. It is read and checked once.
    fn stack_base(&mut self, source: Option<&StackSource>) -> Result<Arc<BaseStack>, InputError> {
        let key = source.cloned();
        if let Some(known) = self.stacks.get(&key) {
            return Ok(Arc::clone(known));
        }
        let file = match source {
            Some(source) => source.text()?,
            None => StackText {
                name: "the default stack configuration".to_owned(),
                ..stack_text_at(&self.folder.join("stack"), String::new())
            },
        };
        read_stack_text(file.clone())?;

        let values = file.text.parse::<toml::Table>();
        let compact = values.map_or_else(|_| file.text.clone(), |values| values.to_string());
        let base = Arc::new(BaseStack { file, compact });
        self.stacks.insert(key, Arc::clone(&base));
        Ok(base)
    }

    fn change_stack(
        &mut self,
        source: Option<&StackSource>,
        base: &BaseStack,
        overrides: Overrides,
    ) -> Result<Arc<ChangedStack>, Vec<Problem>> {
        let key = (source.cloned(), overrides);
        if let Some(known) = self.changed_stacks.get(&key) {
            return Ok(Arc::clone(known));
        }
        let text = apply(&base.compact, &key.1)?;
        let files = read_stack_text(StackText { text: text.clone(), ..base.file.clone() }).ok();

        let stack = Arc::new(ChangedStack { text, files });
        if self.changed_stacks.len() < STACKS_KEPT {
            self.changed_stacks.insert(key, Arc::clone(&stack));
        }
        Ok(stack)
    }

    /// Whether the condition allows the combination.
    fn admitted(
        &mut self,
        chosen: &Chosen<'_>,
        loaded: &LoadedScenario,
        stack_text: &str,
        base: &StackText,
    ) -> bool {
        let Some(condition) = &self.parsed.condition else { return true };
        let stack = with_inherited(stack_text, base);
        let label = file::label(&self.parsed.scenarios[chosen.scenario].value);
        let lookup = |name: &str| value_of(name, &label, chosen, &loaded.table, &stack);
        match condition.value.holds(&lookup) {
            Ok(holds) => holds,
            Err(mistake) => {
                let place = self.parsed.condition_at.as_ref().expect("there is a condition");
                self.report(file::locate_mistake(self.text, place, mistake));
                false
            }
        }
    }

    /// Finds the setting of the campaign that makes a file wrong: the one at the place of the
    /// mistake, or one without which the mistake disappears.
    fn blame(
        &mut self,
        chosen: &Chosen<'_>,
        changed: &Changed<'_>,
        problems: Vec<Problem>,
    ) -> Result<(), InputError> {
        let Changed { file, base, prefix, check } = *changed;
        for problem in problems {
            let path = format!("{prefix}{}", problem.path);
            let ours = || {
                chosen
                    .assignments
                    .iter()
                    .copied()
                    .filter(|assignment| assignment.path.starts_with(prefix))
            };
            let gone_without = |assignment: &&Assignment| {
                let text = apply(base, &chosen.without(assignment).overrides(prefix));
                let left = text.map_or_else(|problems| problems, |text| check(&text));
                !left
                    .iter()
                    .any(|other| other.message == problem.message && other.path == problem.path)
            };
            let Some(assignment) = chosen.responsible(&path).or_else(|| ours().find(gone_without))
            else {
                if ours().next().is_none() {
                    return Err(InputError::Wrong {
                        file: file.to_owned(),
                        text: base.to_owned(),
                        problems: vec![problem],
                    });
                }
                let message = format!(
                    "{file}, with {}: {}",
                    chosen.describe_assignments(prefix),
                    problem.message
                );
                self.report(Problem { span: None, line: 1, column: 1, message, path, ..problem });
                continue;
            };
            let together = ours().count() > 1;
            let exclude = || {
                format!(
                    "if the combination is not meant ({}), exclude it with `where`",
                    chosen.describe_assignments(prefix)
                )
            };
            let nearest = problem.nearest.map(|nearest| match path.rsplit_once('.') {
                Some((parent, _)) => format!("{parent}.{nearest}"),
                None => nearest,
            });
            let message = if path.starts_with(&assignment.path) {
                problem.message
            } else {
                format!("{path}: {}", problem.message)
            };
            let meant = nearest.is_none() && problem.expected.is_none();
            let help = problem.help.or_else(|| (together && meant).then(exclude));
            let at = Some(assignment.value.at.clone());
            self.report(
                Problem { path: assignment.path.clone(), message, help, nearest, ..problem }
                    .located(self.text, at),
            );
        }
        Ok(())
    }

    /// Adds a problem, unless it is already known from another combination.
    fn report(&mut self, problem: Problem) {
        let known =
            |other: &Problem| other.span == problem.span && other.message == problem.message;
        if !self.problems.iter().any(known) {
            self.problems.push(problem);
        }
    }

    /// Checks that need all configurations.
    fn check(&mut self, configurations: &[Configuration]) {
        if configurations.is_empty() {
            let problem = Problem::new("where", "the condition excludes every combination")
                .help("loosen it, or widen an axis");
            let at = self.parsed.condition.as_ref().map(|condition| condition.at.clone());
            self.report(problem.located(self.text, at));
        }
    }
}

fn apply(text: &str, overrides: &[(String, String)]) -> Result<String, Vec<Problem>> {
    if overrides.is_empty() {
        Ok(text.to_owned())
    } else {
        hms_scenario::apply_overrides(text, overrides)
    }
}

/// The configuration of a stack's text, checked against the scenario if that could be read.
fn resolve_stack(
    text: StackText,
    scenario: Option<&Scenario>,
) -> Result<hms_stack::Configuration, InputError> {
    let files = read_stack_text(text)?;
    if let Some(scenario) = scenario {
        files.check(scenario)?;
    }
    Ok(files.configuration().clone())
}

fn problems_of(error: InputError) -> Vec<Problem> {
    match error {
        // They are shown at the campaign's line, so they have to name their own.
        InputError::Wrong { file, problems, .. } if file.ends_with(hms_trial::SCRIPT_ENDING) => {
            let placed = |one: Problem| {
                Problem::new(script::FILE, format!("{file}:{}: {}", one.line, one.message))
            };
            problems.into_iter().map(placed).collect()
        }
        InputError::Wrong { problems, .. } => problems,
        InputError::Read { .. } => vec![Problem::new("", error.to_string())],
    }
}

fn same(one: &[Problem], other: &[Problem]) -> bool {
    let messages = |problems: &[Problem]| {
        problems.iter().map(|problem| problem.message.clone()).collect::<Vec<_>>()
    };
    messages(one) == messages(other)
}
