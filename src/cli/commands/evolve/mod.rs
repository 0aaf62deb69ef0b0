//! `hms evolve`: its arguments. [`scenario`] runs and prints every search, and [`campaign`] has what
//! a campaign file adds.

mod algorithms;
mod campaign;
mod scenario;
mod study;

use std::path::{Path, PathBuf};

use hms_inputs::text_files::read_text;
use hms_lab::evolve::{Options, Start};
use hms_search::folder::StoredResult;
use hms_search::{Baselines, CampaignError, EvolveError, Launch, SearchEnd, SearchError};
use hms_search::{REPORT, RESULT_FILE};
use serde_json::json;

use crate::built_in::{self, Kind};
use crate::failure::Failure;
use crate::input_arguments::{SET_HELP, assignment};
use crate::time_limit::{TimeArguments, TimeLimit};
use crate::version::build;
use crate::{folders, output};

const EXAMPLES: &str = "\
Examples:
  hms evolve self-healing                             evolves the whole stack for a quick recovery
  hms evolve retry-storm                              from the stack that the scenario names
  hms evolve my.toml --from istio                     from a built-in system, or from a stack file
  hms evolve my.toml --from istio --dry-run           the settings that it may change
  hms evolve my.toml --from full --genes health,supervisor --objective time_to_restore --objective false_alarms
  hms evolve results/NAME-evolved --point 2           confirms another point of that Pareto front
  hms evolve results/NAME-evolved --analyze           continues a search, and analyzes its winner
  hms run my.toml --stack results/NAME-evolved        run the result
  hms evolve my-campaign.toml                         a campaign: several scenarios, constraints, presets

The folder gets report.md, convergence.svg, best/recommended.toml and Parquet tables. While the search runs, \
best/so-far.toml is the best configuration so far. After Ctrl-C it also names the checks that this lacks.

`hms evolve FOLDER` continues a search that has no verdict yet, even after kill -9, and ends with the same result. So does its \
first command; with --out, add --resume. Edited files get a new folder. --fresh starts again, and does not repeat trials whose results are in the folder.

--minutes bounds the whole command. A search that is short of time first gets one candidate through the checks for harm, and then \
improves it. If none passes in time, there is no verdict. `hms evolve FOLDER --resume` improves on a verdict that the limit has hurried.

Exit codes: 0 ok, 1 a file is damaged or nothing was chosen, 2 a file or flag is wrong, or nothing fails, 5 the time was up before the verdict, 130 interrupted.
--json prints one object. For a scenario:
  scenario, baseline, objective, verdict (confirmed, confirmed_with_warnings, inconclusive, too_small, worse, infeasible, nothing_found), warnings, notes,
  improvement and error_rate_improvement: { estimate, low, high } (by what share it is lower than the baseline's, on held-out seeds), p,
  improvements: the same of further figures, by their columns (each interval stands alone, without a correction),
  changes: [{ scope, setting, baseline, value, share, text, native, along (if it sets further values) }] (times in seconds),
  conditions: [{ condition, seeds, baseline, optimized, violated }],
  stress: { tried, cases: [{ faults, baseline, optimized, p, is_worse, was_added }] } (error rates),
  family: { range, by_fault, harmed, dropped, to_measure, weak_points } (null without ranges or episodes; changes have evidence),
  objectives: [{ objective, baseline, optimized, improvement, p, finding }] (the keys above are about the first),
  setbacks: [{ condition, figure, entry, baseline, changed, severity, is_significant }], dropped: [{ changes, setback }], earlier_verdicts,
  front: [{ point, values, chosen, changes, setback (of a riskier second answer),
    second_replicas: { services, pods_today, seeds, outcome, warnings } (of one with more replicas) }], front_baseline (on validation seeds), left_out, misses_slos, next_steps, request,
  ended, generations, candidates, trials, trials_run, out, wall_seconds; with --analyze also baselines, finalists and elsewhere, as below
For a campaign:
  campaign, out, hash, ended (null: the time was up), generations, evaluations, trials, trials_saved,
  trials_without_racing, trials_run, trials_known, wall_seconds, answer (the object of a scenario),
  chosen: [{ name, file, violation, objectives: { name: { unit, value } }, against: [{ baseline, objective, improvement, low, high,
    finding, p, p_corrected, pairs }] }] (improvement: by what share the loss is lower than the baseline's, on held-out seeds),
  baseline (its name in `against`), headlines, warnings,
  recommended: { name, file, reason, warnings, changes: [{ name, from, to }], evolution_earned_its_cost }, baselines: [{ name, trials, winner_against_it: [{ objective,
    improvement, low, high }] }], finalists: { measured, fallen, fallen_share, fallen_from } (with --analyze: those whose loss is so much greater than in the search),
  elsewhere: [{ world, seeds, baseline: { client_loss, state_lost }, others: [{ name, client_loss, state_lost, fails }] }]
For a campaign that lists `algorithms`:
  out, objective, baseline, fresh_seeds, trials, repetitions, p (of Friedman's test), as_published,
  algorithms: [{ algorithm, searches (their folders), mean_rank, value, losses, trials_used, feasible, p (against the first) }]";

/// Finds the setting changes that help most and confirms them on held-out seeds.
#[derive(Clone, Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// A scenario or an optimization campaign: a file, or a built-in name. The folder of a search continues it, or with --out repeats it.
    #[arg(value_name = "SCENARIO", value_hint = clap::ValueHint::FilePath)]
    campaign: PathBuf,
    /// The baseline stack; default: the scenario's.
    ///
    /// The search starts from it and is compared with it. It is a stack file, a built-in name, or
    /// the folder of a search.
    #[arg(long, visible_alias = "stack", value_name = "STACK", value_hint = clap::ValueHint::AnyPath)]
    from: Option<PathBuf>,
    /// The random seed; default: 1.
    ///
    /// All seeds of a scenario's search are derived from it.
    #[arg(long)]
    seed: Option<u64>,
    #[arg(long = "set", hide_short_help = true, value_name = "PATH=VALUE", value_parser = assignment, help = SET_HELP)]
    overrides: Vec<(String, String)>,
    /// What to improve, such as error_rate or time_to_restore.
    ///
    /// Others are time_to_detect, false_alarms, latency_all_p99, replica_seconds, and any other
    /// objective of a run. Repeat it for a Pareto front. Default: the scenario's `objectives`, or
    /// else its SLOs or the error rate.
    #[arg(long, value_name = "NAME")]
    objective: Vec<String>,
    /// What may change, such as health,supervisor,placement, or all.
    ///
    /// Each name is a component or a setting. --dry-run lists the default.
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    genes: Vec<String>,
    /// The algorithm: guided (the default), nsga2, nsga3, spea2, cma-es, random and others.
    #[arg(long, hide_short_help = true, value_name = "NAME")]
    algorithm: Option<String>,
    /// Sets its population or an operator, as a campaign's [search] does: population=24, selection=rank,
    /// crossover=blend, mutation=gaussian, crossover_rate=0.9 or mutation_rate=0.1. as_published=true
    /// runs the algorithm without any addition of HMS, and without=restarts,near-starts without these.
    #[arg(long, hide_short_help = true, value_name = "KEY=VALUE")]
    search: Vec<String>,
    /// With the folder of a finished search instead of SCENARIO: confirms this point of its
    /// Pareto front, or its second answer, and makes it the result that is run and exported.
    #[arg(long, hide_short_help = true, value_name = "N", conflicts_with_all = [
        "from", "seed", "overrides", "objective", "genes", "algorithm", "search", "trials", "no_stress",
        "allow_duplicate_writes", "warm_start", "out", "resume", "fresh", "minutes", "analyze",
        "baselines", "dry_run", "pilot", "full_size",
    ])]
    point: Option<usize>,
    /// Trial budget of the generations of a scenario's search.
    ///
    /// The trials that polish, check and confirm its winner come on top. Default: 2000 with
    /// episodes, otherwise 700 to 2400, by the number of settings.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    trials: Option<u64>,
    /// Runs the whole system in every trial. By default, a system with hundreds of requests a
    /// second is searched on slices, and only the verdict has all its services.
    #[arg(long, hide_short_help = true)]
    full_size: bool,
    /// Does not look for other faults under which the changes are worse than the baseline.
    #[arg(long, hide_short_help = true)]
    no_stress: bool,
    /// Also recommends changes that execute more writes twice, such as retries of a payment.
    #[arg(long, hide_short_help = true)]
    allow_duplicate_writes: bool,
    /// Tries the changes of this earlier search first, such as after the load has changed. The
    /// baseline stays the same; --from makes the earlier result the baseline.
    #[arg(long, hide_short_help = true, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    warm_start: Option<PathBuf>,
    /// Runs the trials on a cluster, with the same result. It needs the
    /// Python package.
    #[arg(long, hide_short_help = true, value_enum)]
    engine: Option<Engine>,
    /// Address of the Ray cluster; default: RAY_ADDRESS, or else Ray is started on this machine.
    #[arg(long, hide_short_help = true, requires = "engine")]
    address: Option<String>,
    /// Folder for the results.
    ///
    /// Default: the one in results/ that holds this search, or a new one.
    #[arg(long, value_name = "DIR", value_parser = folders::not_latest(), value_hint = clap::ValueHint::DirPath)]
    out: Option<PathBuf>,
    /// Continues the search that the folder holds.
    #[arg(long, hide_short_help = true, conflicts_with = "fresh")]
    resume: bool,
    /// Starts again in the folder that holds this search, or in that of --out; trials whose results
    /// are there are not run again.
    #[arg(long, hide_short_help = true)]
    fresh: bool,
    #[command(flatten)]
    time: TimeArguments,
    /// After the verdict, analyzes the winner and runs the reference methods: random
    /// search, and changing switches one by one. This takes several times as long.
    #[arg(long, hide_short_help = true, conflicts_with_all = ["minutes", "dry_run", "pilot"])]
    analyze: bool,
    /// As --analyze, with Latin hypercube sampling as a third reference method.
    #[arg(long, hide_short_help = true, conflicts_with = "no_baselines")]
    baselines: bool,
    /// Runs no reference methods, not even with --analyze.
    #[arg(long, hide_short_help = true)]
    no_baselines: bool,
    /// Parallel trials; default (or 0): one per core. Results do not depend on it.
    #[arg(long, short, hide_short_help = true, value_name = "N", env = "RAYON_NUM_THREADS", value_parser = clap::value_parser!(u16).range(0..=4096))]
    jobs: Option<u16>,
    /// Shows the search space, and runs nothing.
    #[arg(long, conflicts_with_all = ["out", "resume", "fresh", "baselines", "no_baselines"])]
    dry_run: bool,
    /// Runs a few trials to estimate the search's cost and statistical power.
    #[arg(long, hide_short_help = true, conflicts_with_all = ["dry_run", "out", "resume", "fresh", "baselines", "no_baselines"])]
    pilot: bool,
    /// Prints one JSON object.
    #[arg(long)]
    json: bool,
    #[arg(from_global)]
    quiet: bool,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Engine {
    Ray,
}

impl Arguments {
    /// The flags that state what a campaign's file states, and whether each is given.
    fn flags_of_scenarios(&self) -> [(&'static str, bool); 8] {
        [
            ("--from", self.from.is_some()),
            ("--seed", self.seed.is_some()),
            ("--set", !self.overrides.is_empty()),
            ("--trials", self.trials.is_some()),
            ("--objective", !self.objective.is_empty()),
            ("--genes", !self.genes.is_empty()),
            ("--algorithm", self.algorithm.is_some()),
            ("--search", !self.search.is_empty()),
        ]
    }

    /// Rejects the flags that only the search of a scenario has.
    fn reject_flags_of_scenarios(&self) -> Result<(), Failure> {
        let features = [("--allow-duplicate-writes", self.allow_duplicate_writes)];
        reject_flags(
            &features,
            "is for scenarios, and this is a campaign: add \"duplicate_writes\" to `unconstrained`",
        )?;
        reject_flags(
            &self.flags_of_scenarios(),
            "is for scenarios, and this is a campaign: state it in the campaign's file (`stack`, \
             [seeds], [search])",
        )
    }

    /// Where and how long to search.
    fn options(&self, time_limit: TimeLimit) -> Options {
        let start = if self.resume {
            Start::Resume
        } else if self.fresh {
            Start::Fresh
        } else {
            Start::Auto
        };
        Options {
            out: self.out.clone(),
            start,
            jobs: self.jobs.map_or(0, usize::from),
            workers: None,
            deadline: time_limit.deadline(),
            build: build(),
        }
    }

    /// The reference methods to run; `None` if the winner is not analyzed.
    fn analysis(&self) -> Option<Baselines> {
        match (self.baselines, self.analyze, self.no_baselines) {
            (true, _, _) => Some(Baselines::All),
            (false, true, true) => Some(Baselines::Nothing),
            (false, true, false) => Some(Baselines::Plain),
            (false, false, _) => None,
        }
    }
}

fn reject_flags(flags: &[(&str, bool)], why: &str) -> Result<(), Failure> {
    match flags.iter().find(|(_, given)| *given) {
        Some((flag, _)) => Err(Failure::Invalid(format!("{flag} {why}"))),
        None => Ok(()),
    }
}

impl From<CampaignError> for Failure {
    fn from(error: CampaignError) -> Self {
        Failure::Invalid(error.to_string())
    }
}

/// An occupied folder is invalid input; all other errors are failures of the disk.
impl From<EvolveError> for Failure {
    fn from(error: EvolveError) -> Self {
        match error {
            EvolveError::Occupied { .. }
            | EvolveError::Foreign { .. }
            | EvolveError::Nothing { .. }
            | EvolveError::Busy { .. }
            | EvolveError::LogBusy { .. }
            | EvolveError::LogForeign { .. }
            | EvolveError::Changed { .. }
            | EvolveError::OtherScenario { .. }
            | EvolveError::OtherKind { .. }
            | EvolveError::BaseFails { .. }
            | EvolveError::PilotFails { .. } => Failure::Invalid(error.to_string()),
            EvolveError::TimeUp { .. } | EvolveError::BudgetSpent => {
                Failure::Incomplete(error.to_string())
            }
            EvolveError::File(_) | EvolveError::Threads(_) => Failure::Failed(error.to_string()),
            EvolveError::Results(error) => error.into(),
            EvolveError::Stopped { .. } | EvolveError::Interrupted => {
                Failure::Interrupted(error.to_string())
            }
        }
    }
}

/// Reads the campaign, searches, and compares the results on held-out seeds.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    if arguments.point.is_some() {
        return scenario::pick(arguments);
    }
    if let Some(launch) = Launch::read(&arguments.campaign).map_err(SearchError::from)? {
        return go_on(arguments, &launch);
    }
    // `quickstart` names both. With any of these flags, it is the scenario.
    let prefer_scenario = arguments.reject_flags_of_scenarios().is_err()
        || arguments.no_stress
        || arguments.warm_start.is_some()
        || arguments.engine.is_some();
    if let Some(file) = built_in::scenario_to_optimize(&arguments.campaign, prefer_scenario)? {
        return scenario::run(arguments, &file);
    }
    campaign::run(arguments, &built_in::find(Kind::Search, &arguments.campaign)?)
}

/// Prints the object of `--json` for a search that has ended before, so that nothing has run.
fn print_stored_answer(folder: &Path) -> Result<(), Failure> {
    let path = folder.join(RESULT_FILE);
    let text = read_text(&path).map_err(|error| Failure::Failed(error.to_string()))?;
    let mut answer: serde_json::Value = serde_json::from_str(&text)
        .map_err(|error| Failure::Failed(format!("{}: {error}", path.display())))?;

    answer["out"] = json!(folder);
    answer["trials_run"] = json!(0);
    answer["wall_seconds"] = json!(0.0);
    output::print_json(&answer)
}

/// Continues the search in a folder, or repeats it in another, with the inputs that it has stored.
fn go_on(arguments: &Arguments, launch: &Launch) -> Result<(), Failure> {
    let flags = [
        ("--dry-run", arguments.dry_run),
        ("--full-size", arguments.full_size),
        ("--no-stress", arguments.no_stress),
        ("--allow-duplicate-writes", arguments.allow_duplicate_writes),
        ("--warm-start", arguments.warm_start.is_some()),
    ];
    let why =
        "is for a new search, and a folder continues its own: name the scenario or the campaign";
    reject_flags(&[&flags[..], &arguments.flags_of_scenarios()].concat(), why)?;

    let folder = &arguments.campaign;
    let is_repeated = arguments.fresh || arguments.out.is_some();
    let has_work = is_repeated || arguments.pilot || arguments.analysis().is_some();
    let result = if is_repeated { Ok(None) } else { StoredResult::read(folder) };
    let is_hurried = |result: &StoredResult| result.findings.effort.ended == SearchEnd::Time;
    let is_final = |result: &StoredResult| !has_work && !(arguments.resume && is_hurried(result));
    if let Some(result) = result.map_err(SearchError::from)?.filter(is_final) {
        if arguments.json {
            return print_stored_answer(folder);
        }
        return output::print(&format!(
            "This search has ended. {}\nIts report is {}.\n",
            result.verdict.conclusion,
            folder.join(REPORT).display()
        ));
    }

    let out = Some(arguments.out.as_ref().unwrap_or(folder).clone());
    let resume = arguments.resume || !is_repeated;
    let arguments = &Arguments { out, resume, ..arguments.clone() };
    let plan = launch.plan()?;
    match plan.compared() {
        Some(compared) => algorithms::run(arguments, &plan, compared.searches(), &compared.text()),
        None => {
            let time_limit = TimeLimit::new(&arguments.time);
            scenario::carry_out(arguments, plan.clone(), time_limit, &plan.name(), None)
        }
    }
}
