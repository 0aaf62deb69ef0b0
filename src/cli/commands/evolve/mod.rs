//! `hms evolve`: its arguments, and the search of a campaign. That of a plain scenario is in
//! [`scenario`].

mod outcome;
mod scenario;

use std::path::{Path, PathBuf};

use hms_inputs::shell::quoted;
use hms_lab::evolve::campaign::{self, Event, Outcome};
use hms_lab::evolve::{Options, Start};
use hms_search::{Baselines, CampaignError, EvolveError, SearchCampaign, Study, StudyPhase};
use hms_study::trials::Step;
use serde_json::json;

use crate::built_in::{self, Kind};
use crate::failure::Failure;
use crate::input_arguments::{SET_HELP, assignment};
use crate::progress::SearchBar;
use crate::style::{Style, paint};
use crate::time_limit::{TimeArguments, TimeLimit};
use crate::version::build;
use crate::{cost, folders, interrupt, output};

use outcome::{analysis_summary, summary};

const NOTHING_FAILS: &str = "warning: no request fails with the baseline on the search seeds, so \
    the error rate cannot improve. Stop with Ctrl-C and add faults or load, or start from the \
    system that you run: hms evolve SCENARIO --from istio";

const EXAMPLES: &str = "\
Examples:
  hms evolve self-healing                             evolves the whole stack for a quick recovery
  hms evolve retry-storm                              from the stack that the scenario names
  hms evolve my.toml --from istio                     from a built-in system, or from your own stack file
  hms evolve my.toml --from istio --dry-run           the settings that it may change
  hms evolve my.toml --from full --genes health,supervisor --objective time_to_restore --objective false_alarms
  hms evolve results/NAME-evolved --point 2           confirms another point of that Pareto front
  hms run my.toml --stack results/NAME-evolved        run the result
  hms evolve my-campaign.toml                         a campaign: parameters of the whole stack, several objectives

The folder gets report.md, convergence.svg, best/recommended.toml and Parquet tables. While the search runs, and after Ctrl-C, \
best/so-far.toml is the best configuration so far.

The same command continues an interrupted search, even after kill -9, and ends with the same result; with --out, add \
--resume. Edited files get a new folder. --fresh starts again, and does not repeat trials whose results are in the folder.

With --minutes, the search ends early enough to compare its winner with the baseline on other seeds. The same command without \
--minutes continues the search. A campaign recommends its winner only once the search is complete.

Exit codes: 0 ok, 1 a file is damaged or nothing was chosen, 2 a file or flag is wrong, or nothing fails, 5 too few minutes, 130 interrupted.
--json prints one object. For a scenario:
  scenario, baseline, objective, verdict (confirmed, confirmed_with_warnings, inconclusive, too_small, worse, nothing_found), warnings, notes,
  improvement and error_rate_improvement: { estimate, low, high } (by what share it is lower than the baseline's, on held-out seeds), p,
  changes: [{ scope, setting, baseline, value, share, text, native }] (times in seconds),
  conditions: [{ condition, seeds, baseline, optimized, violated }],
  stress: { tried, cases: [{ faults, baseline, optimized, p, is_worse, was_added }] } (error rates),
  objectives: [{ objective, baseline, optimized, improvement, p, finding }] (the keys above are about the first),
  front: [{ point, values, chosen, changes }], front_baseline (on validation seeds), left_out, misses_slos, next_steps, request,
  ended, generations, candidates, trials, trials_run, out, wall_seconds
For a campaign:
  campaign, out, hash, ended (null: the time was up), generations, evaluations, trials, trials_saved,
  trials_without_racing, trials_run, trials_known, wall_seconds,
  chosen: [{ name, file, violation, objectives: { name: { unit, value } }, against: [{ baseline, objective, improvement, low, high,
    finding, p, p_corrected, pairs }] }] (improvement: by what share the loss is lower than the baseline's, on held-out seeds),
  baseline (its name in `against`), headlines, warnings,
  recommended: { name, file, reason, warnings, changes: [{ name, from, to }], evolution_earned_its_cost }, baselines: [{ name, trials, winner_against_it: [{ objective,
    improvement, low, high }] }], finalists: { measured, fallen, fallen_share, fallen_from } (with --analyze: those whose loss is so much greater than in the search),
  elsewhere: [{ world, seeds, baseline: { client_loss, state_lost }, others: [{ name, client_loss, state_lost, fails }] }]";

/// Finds the setting changes that help most and confirms them on held-out seeds.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// A scenario or an optimization campaign: a file, or a built-in name.
    #[arg(value_name = "SCENARIO", value_hint = clap::ValueHint::FilePath)]
    campaign: PathBuf,
    /// The baseline, which the search starts from and is compared with: a stack file, a built-in
    /// name, or the folder of a search; default: the scenario's stack.
    #[arg(long, visible_alias = "stack", value_name = "STACK", value_hint = clap::ValueHint::AnyPath)]
    from: Option<PathBuf>,
    /// The random seed, from which all seeds of a scenario's search are derived; default: 1.
    #[arg(long)]
    seed: Option<u64>,
    #[arg(long = "set", value_name = "PATH=VALUE", value_parser = assignment, help = SET_HELP)]
    overrides: Vec<(String, String)>,
    /// What to improve: error_rate, time_to_restore, time_to_detect, false_alarms,
    /// latency_all_p99, replica_seconds, or any other objective of a run. Repeat it for a Pareto
    /// front. Default: the scenario's `objectives`, or else its SLOs or the error rate.
    #[arg(long, value_name = "NAME")]
    objective: Vec<String>,
    /// What may change: components or settings, such as health,supervisor,placement, or all.
    /// --dry-run lists the default.
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    genes: Vec<String>,
    /// The algorithm: guided (the default), nsga2, nsga3, spea2, cma-es, random and others.
    #[arg(long, value_name = "NAME")]
    algorithm: Option<String>,
    /// With the folder of a finished search in place of SCENARIO: confirms this point of its
    /// Pareto front, and makes it the result that is run and exported.
    #[arg(long, value_name = "N", conflicts_with_all = [
        "from", "seed", "overrides", "objective", "genes", "algorithm", "trials", "no_stress",
        "allow_duplicate_writes", "warm_start", "out", "resume", "fresh", "minutes", "analyze",
        "baselines", "dry_run", "pilot",
    ])]
    point: Option<usize>,
    /// Trial budget of a scenario's search, not counting the trials that stress, choose and confirm
    /// its winner; default: 600 to 2400, by the number of settings.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    trials: Option<u64>,
    /// Does not look for other faults under which the changes are worse than the baseline.
    #[arg(long)]
    no_stress: bool,
    /// Also recommends changes that execute more writes twice, such as retries of a payment.
    #[arg(long)]
    allow_duplicate_writes: bool,
    /// Tries the changes of this earlier search first, such as after the load has changed. The
    /// baseline stays the same; --from makes the earlier result the baseline.
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    warm_start: Option<PathBuf>,
    /// Runs the trials of a scenario's search on a cluster, with the same result. It needs the
    /// Python package.
    #[arg(long, value_enum)]
    engine: Option<Engine>,
    /// Address of the Ray cluster; default: RAY_ADDRESS, or else Ray is started on this machine.
    #[arg(long, requires = "engine")]
    address: Option<String>,
    /// Folder for the results; default: the one in results/ that holds this search, or a new one.
    #[arg(long, value_name = "DIR", value_parser = folders::not_latest(), value_hint = clap::ValueHint::DirPath)]
    out: Option<PathBuf>,
    /// Continues the search that the folder holds.
    #[arg(long, conflicts_with = "fresh")]
    resume: bool,
    /// Starts again in the folder that holds this search, or in that of --out; trials whose results
    /// are there are not run again.
    #[arg(long)]
    fresh: bool,
    #[command(flatten)]
    time: TimeArguments,
    /// After the verdict of a campaign, analyzes its winner and runs the reference methods: random
    /// search, and changing switches one by one. This takes several times as long.
    #[arg(long, conflicts_with_all = ["minutes", "dry_run", "pilot"])]
    analyze: bool,
    /// As --analyze, with Latin hypercube sampling as a third reference method.
    #[arg(long, conflicts_with = "no_baselines")]
    baselines: bool,
    /// Runs no reference methods, not even with --analyze.
    #[arg(long)]
    no_baselines: bool,
    /// Parallel trials; default (or 0): one per core. Results do not depend on it.
    #[arg(long, short, value_name = "N", env = "RAYON_NUM_THREADS", value_parser = clap::value_parser!(u16).range(0..=4096))]
    jobs: Option<u16>,
    /// Shows the search space, and runs nothing.
    #[arg(long, conflicts_with_all = ["out", "resume", "fresh", "baselines", "no_baselines"])]
    dry_run: bool,
    /// Runs a few trials to estimate the campaign's cost and statistical power.
    #[arg(long, conflicts_with_all = ["dry_run", "out", "resume", "fresh", "baselines", "no_baselines"])]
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
    /// Rejects the flags that only the search of a campaign has.
    fn reject_flags_of_campaigns(&self) -> Result<(), Failure> {
        let flags =
            [("--analyze", self.analyze), ("--baselines", self.baselines), ("--pilot", self.pilot)];
        reject_flags(
            &flags,
            "is for campaigns, and this is a scenario: leave it out, or write a campaign (`hms \
             init --list`)",
        )
    }

    /// Rejects the flags that only the search of a scenario has.
    fn reject_flags_of_scenarios(&self) -> Result<(), Failure> {
        let flags = [
            ("--from", self.from.is_some()),
            ("--seed", self.seed.is_some()),
            ("--set", !self.overrides.is_empty()),
            ("--trials", self.trials.is_some()),
            ("--objective", !self.objective.is_empty()),
            ("--genes", !self.genes.is_empty()),
            ("--algorithm", self.algorithm.is_some()),
        ];
        let features = [
            ("--no-stress", self.no_stress),
            ("--allow-duplicate-writes", self.allow_duplicate_writes),
            ("--warm-start", self.warm_start.is_some()),
            ("--engine", self.engine.is_some()),
        ];
        reject_flags(&features, "is for scenarios, and this is a campaign: leave it out")?;
        reject_flags(
            &flags,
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
            | EvolveError::PilotFails { .. }
            | EvolveError::Reprogrammed { .. } => Failure::Invalid(error.to_string()),
            EvolveError::Damaged { .. } | EvolveError::File(_) | EvolveError::Threads(_) => {
                Failure::Failed(error.to_string())
            }
            EvolveError::Results(error) => error.into(),
            EvolveError::Stopped { .. } | EvolveError::Interrupted => {
                Failure::Interrupted(error.to_string())
            }
        }
    }
}

impl From<campaign::Error> for Failure {
    fn from(error: campaign::Error) -> Self {
        match error {
            campaign::Error::TooLarge(error) => error.into(),
            campaign::Error::Search(error) => error.into(),
            campaign::Error::TimeUp(_) => Failure::Incomplete(error.to_string()),
            campaign::Error::NothingChosen { .. } => Failure::Failed(error.to_string()),
        }
    }
}

/// Reads the campaign, searches, and compares the results on held-out seeds.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    if arguments.point.is_some() {
        return scenario::pick(arguments);
    }
    let prefer_scenario = arguments.reject_flags_of_scenarios().is_err();
    if let Some(file) = built_in::scenario_to_optimize(&arguments.campaign, prefer_scenario)? {
        return scenario::run(arguments, &file);
    }
    let file = built_in::find(Kind::Search, &arguments.campaign)?;
    // Messages name the campaign as the user does.
    let mut plan = hms_search::load(&file)?;
    arguments.reject_flags_of_scenarios()?;
    plan.path.clone_from(&arguments.campaign);
    if arguments.dry_run {
        return dry_run(&plan, arguments);
    }
    if arguments.pilot {
        return pilot(&plan, arguments);
    }
    interrupt::listen()?;
    let outcome = search(&plan, arguments)?;
    if arguments.json {
        output::print_json(&outcome.to_json(&plan))?;
    } else {
        let study = &outcome.study;
        let note = format!("The report is {}.", study.folder.join(hms_search::REPORT).display());
        output::next(&note, &useful_next(&plan, study, &file));
    }
    Ok(outcome.check_chosen(&plan)?)
}

/// Searches, with messages and a bar. Without `--json`, it prints the verdict before the analysis
/// begins.
fn search(plan: &SearchCampaign, arguments: &Arguments) -> Result<Outcome, Failure> {
    let time_limit = TimeLimit::new(&arguments.time);
    let options = arguments.options(time_limit);
    let analysis = arguments.analysis();
    let bar = SearchBar::new(plan, analysis, time_limit, arguments.quiet);
    let show = |event: Event<'_>| match event {
        Event::Expensive(expensive) => cost::report(expensive, arguments.quiet),
        Event::Started if arguments.quiet => {}
        Event::Started => {
            output::message(&format!("{}: {}", plan.name, size(plan)));
            for note in plan.without_effect() {
                output::message(&format!("note: {note}"));
            }
        }
        Event::UnknownSources(reason) => output::message(&format!(
            "stored trials are matched to this build only by version and determinism check, \
             because it was built where {reason}"
        )),
        Event::FolderSkipped(folder) => output::hint(&format!(
            "{} holds another search and is left unchanged.",
            folder.display()
        )),
        Event::Phase(StudyPhase::NothingFails) => bar.suspend(|| output::hint(NOTHING_FAILS)),
        Event::Phase(phase) => bar.show(phase),
        Event::TrialEnded => bar.count(),
    };
    let stop = &interrupt::is_requested;
    if arguments.json {
        return Ok(campaign::run(plan, &options, analysis, &show, stop)?);
    }
    let searched = campaign::run(plan, &options, None, &show, stop)?;
    bar.suspend(|| output::print(&summary(plan, &searched.study)))?;
    let (Some(references), Some(_)) = (analysis, &searched.study.advice) else {
        return Ok(searched);
    };
    let analyzed = campaign::analyze(plan, &searched, &options, references, &show, stop)?;
    bar.suspend(|| output::print(&analysis_summary(plan, &searched.study, &analyzed.study)))?;
    Ok(analyzed)
}

/// The commands that are useful after a search: the recommended configuration on the campaign's
/// first scenario, or the winner where none is recommended.
fn useful_next(plan: &SearchCampaign, study: &Study, file: &Path) -> Vec<String> {
    let winner = study.chosen.first().map_or(hms_search::RECOMMENDED, |choice| &choice.name);
    let best = if study.advice.is_some() { hms_search::RECOMMENDED } else { winner };
    let best = study.folder.join(hms_search::BEST).join(format!("{best}.toml"));
    let named = plan
        .text
        .lines()
        .skip_while(|line| !line.starts_with("scenarios"))
        .flat_map(|line| line.split('"').skip(1).step_by(2))
        .next();
    let scenario =
        named.map(|name| file.with_file_name(name)).filter(|path| path.is_file() && best.is_file());
    scenario.map_or_else(Vec::new, |scenario| {
        let (scenario, best) = (built_in::argument(&scenario), quoted(&best));
        let baseline = if plan.has_own_baseline() {
            quoted(study.folder.join(hms_search::BASE_STACK))
        } else {
            "default".to_owned()
        };
        vec![
            format!("hms run {scenario} --stack {best}"),
            format!("hms compare {scenario} --stack {baseline} --stack {best}"),
        ]
    })
}

/// What a search costs, in words.
fn size(plan: &SearchCampaign) -> String {
    let (settings, (least, most), after) =
        (&plan.settings, plan.trials(), plan.trials_afterwards());
    let presets = match plan.presets.len() {
        0 => "no presets (the campaign names none in `presets`, and no folder above it has \
            experiments/stacks)"
            .to_owned(),
        count => format!("{count} presets"),
    };
    format!(
        "{} genes, {} objectives, {presets}, up to {} generations of {}; {least} to {most} \
         trials, {} to {} of them for selection and validation",
        plan.genes.tunables().len(),
        plan.goals.targets.len(),
        settings.generations,
        settings.population,
        after.0,
        after.1,
    )
}

/// Prints the campaign's estimated cost and statistical power.
fn pilot(plan: &SearchCampaign, arguments: &Arguments) -> Result<(), Failure> {
    let scenarios = plan.scenarios.iter().map(|scenario| &scenario.inputs);
    cost::check(scenarios, usize::MAX, arguments.jobs.unwrap_or(0), arguments.quiet)?;
    interrupt::listen()?;
    let watch = |_: Step| !interrupt::is_requested();
    let found = hms_search::pilot(plan, arguments.jobs.map_or(0, usize::from), &watch)?;
    let (least, most) = found.seconds();
    let name = |advice: &hms_search::Advice| &plan.goals.targets[advice.target].name;
    if arguments.json {
        let advice = |advice: &hms_search::Advice| {
            json!({
                "objective": name(advice), "loss": advice.mean, "deviation": advice.deviation, "variance_ratio": advice.ratio,
                "difference_deviation": advice.difference, "claim": hms_search::CLAIM, "power": advice.power,
                "held_out": plan.settings.held_out, "held_out_needed": advice.seeds_needed,
                "search_seeds": plan.settings.seeds.1, "search_seeds_needed": advice.replicates,
            })
        };
        return output::print_json(&json!({
            "campaign": plan.name, "trials": found.trials, "trial_seconds": found.trial_seconds, "threads": found.threads,
            "planned_trials": [found.planned.0, found.planned.1], "planned_seconds": [least, most],
            "advice": found.advice.iter().map(advice).collect::<Vec<_>>(),
        }));
    }
    let mut text = format!("{}: {}\n", paint(Style::Strong, &plan.name), size(plan));
    text.push_str(&format!(
        "  {} trials of {:.2} s on {} threads: the campaign takes {:.1} to {:.1} minutes here\n",
        found.trials,
        found.trial_seconds,
        found.threads,
        least / 60.0,
        most / 60.0
    ));
    for advice in &found.advice {
        let ratio = advice.ratio.map_or_else(
            || "nothing varies".to_owned(),
            |ratio| format!("variance ratio {ratio:.4}"),
        );
        let rough = if plan.goals.targets[advice.target].is_mean() {
            ""
        } else {
            "; this is for the mean, since the pilot has too few seeds for a tail"
        };
        let needed = advice
            .seeds_needed
            .map_or_else(|| "more than 10000".to_owned(), |seeds| seeds.to_string());
        let (held_out, claim) = (plan.settings.held_out, 100.0 * hms_search::CLAIM);
        let power_text = match advice.power {
            Some(power) => {
                format!(
                    "{held_out} held-out seeds detect a gain of {claim} % with power {power:.2} \
                     ({needed} needed for 0.9)"
                )
            }
            None => {
                "the differences do not vary over these seeds, so the power is unknown".to_owned()
            }
        };
        text.push_str(&format!(
            "  {}: loss {:.4} ± {:.4} per seed; {ratio}; {power_text}{rough}\n",
            name(advice),
            advice.mean,
            advice.deviation
        ));
        if let Some(replicates) = advice.replicates {
            text.push_str(&format!(
                "  {}: on {replicates} search seeds a candidate that is better by {claim} % is \
                 ahead in nine of ten cases (seeds.most is {})\n",
                name(advice),
                plan.settings.seeds.1
            ));
        }
    }
    text.push_str(
        "  variance ratio: var(A-B) / (var A + var B) of the default and one-gene \
        mutants on the same seeds, median\n",
    );
    output::print(&text)
}

fn dry_run(plan: &SearchCampaign, arguments: &Arguments) -> Result<(), Failure> {
    let genes = plan.genes.record().genes();
    if arguments.json {
        let gene = |gene: &hms_evolve::genome::Gene| json!({ "name": gene.name, "unit": gene.unit, "domain": format!("{:?}", gene.domain), "on": gene.condition.as_ref().map(|condition| &condition.gene) });
        return output::print_json(&json!({
            "campaign": plan.name,
            "digest": plan.digest(),
            "scenarios": plan.scenarios.iter().map(|scenario| &scenario.name).collect::<Vec<_>>(),
            "objectives": plan.goals.targets.iter().map(|target| &target.name).collect::<Vec<_>>(),
            "constraints": plan.goals.constraints.iter().map(|constraint| &constraint.text).collect::<Vec<_>>(),
            "presets": plan.presets.iter().map(|preset| &preset.name).collect::<Vec<_>>(),
            "genes": genes.iter().map(gene).collect::<Vec<_>>(),
        }));
    }
    let mut text = format!("{}: {}\n", paint(Style::Strong, &plan.name), size(plan));
    for gene in genes {
        let on = gene.condition.as_ref().map(|condition| {
            let values: Vec<String> = condition.values.iter().map(ToString::to_string).collect();
            format!("  while {} is {}", condition.gene, values.join(" or "))
        });
        text.push_str(&format!("  {:<32} {}{}\n", gene.name, range(gene), on.unwrap_or_default()));
    }
    plan.without_effect().iter().for_each(|message| text.push_str(&format!("note: {message}\n")));
    output::print(&text)
}

fn range(gene: &hms_evolve::genome::Gene) -> String {
    use hms_evolve::genome::record::Domain;
    match &gene.domain {
        Domain::Real { low, high, .. } => {
            format!("{low} to {high} {}", gene.unit).trim_end().to_owned()
        }
        Domain::Integer { low, high, .. } => format!("{low} to {high}"),
        Domain::Switch => "on or off".to_owned(),
        Domain::Choice(names) => names.join(", "),
    }
}
