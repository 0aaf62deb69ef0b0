//! `hms evolve CAMPAIGN`: its plan, its pilot, and what it adds to the result of a search.

use std::path::Path;

use hms_lab::default_folders;
use hms_lab::evolve::{Options, Start, scenario};
use hms_search::confirmed;
use hms_search::{Gene, SearchPlan, SearchResult};
use hms_search::{SearchCampaign, Study};
use hms_study::trials::Step;
use serde_json::json;

use super::Arguments;
use super::scenario::{finish, prepare, search, summary, table, warm_start, warn_of_plan};
use crate::failure::Failure;
use crate::style::{Style, paint};
use crate::time_limit::TimeLimit;
use crate::{built_in, cost, interrupt, output};

/// Searches as the campaign in `file` says.
pub(super) fn run(arguments: &Arguments, file: &Path) -> Result<(), Failure> {
    let mut plan = hms_search::load(file)?;
    arguments.reject_flags_of_scenarios()?;
    // Messages name the campaign as the user does.
    plan.path.clone_from(&arguments.campaign);
    let mut problem = SearchPlan::of_campaign(&plan, !arguments.no_stress)?;
    if let Some(compared) = plan.compared.as_ref().filter(|_| !arguments.dry_run) {
        let introduction = introduction(&plan, &problem, arguments);
        return super::algorithms::run(arguments, &problem, compared.searches(), &introduction);
    }
    if let Some(folder) = &arguments.warm_start {
        warm_start(&mut problem, folder)?;
    }
    warn_of_plan(&problem);
    if arguments.dry_run {
        return dry_run(&plan, &problem, arguments);
    }
    if arguments.pilot {
        return pilot(&plan, &problem, arguments);
    }
    // People get the verdict before the analysis, which takes several times as long.
    if arguments.json {
        problem.analysis = arguments.analysis();
    }
    let prepared = prepare(arguments, TimeLimit::new(&arguments.time))?;
    let stop = &interrupt::is_requested;
    let mut outcome = search(
        arguments,
        &prepared,
        &introduction(&plan, &problem, arguments),
        |options, show| scenario::run(&problem, options, show, stop),
    )?;
    let mut text = summary(&outcome.answer) + &contenders(&outcome.answer);
    if problem.analysis != arguments.analysis() && prepared.0.deadline.is_none() {
        output::print(&text)?;
        problem.analysis = arguments.analysis();
        let out = Some(outcome.answer.folder);
        outcome = search(arguments, &prepared, "", |options, show| {
            scenario::run(
                &problem,
                &Options { out, start: Start::Resume, ..options.clone() },
                show,
                stop,
            )
        })?;
        text = outcome.answer.study.iter().map(analysis_summary).collect();
    }
    let lines = plan.text.lines().skip_while(|line| !line.starts_with("scenarios"));
    let first = lines.filter_map(|line| line.split('"').nth(1)).next();
    let first = first.map(|name| file.with_file_name(name)).filter(|path| path.is_file());
    finish(arguments, &outcome, &text, first.map(|path| built_in::argument(&path)).as_deref())
}

/// What a user should know before the search begins.
fn introduction(plan: &SearchCampaign, problem: &SearchPlan, arguments: &Arguments) -> String {
    let mut lines = vec![format!("{}: {}", plan.name, size(plan, problem))];
    lines.extend(plan.without_effect().iter().map(|note| format!("note: {note}")));
    let first = default_folders::first(&plan.name);
    if arguments.out.is_none()
        && scenario::default_folder(problem, Path::new(default_folders::RESULTS)) != first
    {
        lines.push(format!("{} holds another search and is left unchanged.", first.display()));
    }
    if let Some(reason) = hms_study::sources::unknown() {
        lines.push(format!(
            "stored trials are matched to this build only by version and determinism check, \
             because it was built where {reason}"
        ));
    }
    lines.join("\n")
}

/// What a search costs, in words.
fn size(plan: &SearchCampaign, problem: &SearchPlan) -> String {
    if let Some(compared) = &plan.compared {
        return format!("{} genes; {}", plan.gene_count(), compared.text());
    }
    format!(
        "{} genes, {} objectives, {} presets, up to {} generations of {}; about {} trials",
        plan.gene_count(),
        plan.goals.targets.len(),
        plan.presets.len(),
        plan.settings.generations,
        plan.settings.population,
        problem.expected_trials().next_multiple_of(50)
    )
}

/// The choices beside the best preset of each objective; nothing if there is only the winner.
fn contenders(answer: &SearchResult) -> String {
    let Some(Study { campaign, verdict, .. }) = &answer.study else { return String::new() };
    let objectives = || answer.confirmation.outcomes.iter().map(|outcome| &outcome.objective);
    let mut rows = vec![Vec::from_iter(
        [String::new()].into_iter().chain(objectives().map(|objective| objective.phrase())),
    )];
    for (place, contender) in verdict.contenders.iter().enumerate() {
        // Another system's preset is not an option for a user who starts from their own settings.
        let is_best = !campaign.has_own_baseline()
            && (0..objectives().len()).any(|at| verdict.best_preset(at) == Some(place));
        if (place < verdict.chosen || is_best) && contender.evaluation.failure.is_none() {
            let values = campaign.goals.targets.iter().zip(&contender.evaluation.objectives);
            let texts = objectives()
                .zip(values)
                .map(|(objective, (target, loss))| objective.text(target.shown(*loss)));
            rows.push([contender.name.clone()].into_iter().chain(texts).collect());
        }
    }
    if rows.len() <= 2 {
        return String::new();
    }
    format!("\nThe winner (knee) and its best rivals, on held-out seeds:\n{}", table(&rows))
}

/// What the analysis adds: the reference methods, the finalists, and harsh conditions.
fn analysis_summary(study: &Study) -> String {
    let mut text = "\n".to_owned();
    for reference in study.references() {
        let gain = match &reference.improvements[0] {
            None => "cannot be compared".to_owned(),
            gain => format!("the loss of the winner is lower by {}", hms_search::share(gain)),
        };

        text += &format!("{}, {} trials: {gain}\n", reference.name, reference.trials);
    }
    text.extend(
        study
            .analysis
            .iter()
            .map(|analysis| output::wrapped("", &confirmed(&analysis.confirmation))),
    );
    text.extend(study.harsh_warnings().iter().map(|warning| output::wrapped("Warning:", warning)));
    text
}

/// Prints the campaign's estimated cost and statistical power.
fn pilot(
    plan: &SearchCampaign,
    problem: &SearchPlan,
    arguments: &Arguments,
) -> Result<(), Failure> {
    let scenarios = plan.scenarios.iter().map(|scenario| &scenario.inputs);
    cost::check(scenarios, usize::MAX, arguments.jobs.unwrap_or(0), arguments.quiet)?;
    interrupt::listen()?;
    let watch = |_: Step| !interrupt::is_requested();
    let found = hms_search::pilot(plan, arguments.jobs.map_or(0, usize::from), &watch)?;
    let planned = problem.trials_range();
    let [least, most] = [planned.0, planned.1].map(|trials| found.seconds(trials));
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
            "planned_trials": [planned.0, planned.1], "planned_seconds": [least, most],
            "advice": found.advice.iter().map(advice).collect::<Vec<_>>(),
        }));
    }
    let mut text = format!("{}: {}\n", paint(Style::Strong, &plan.name), size(plan, problem));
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
        let held_out = plan.settings.held_out;
        let claim = 100.0 * hms_search::CLAIM;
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

fn dry_run(
    plan: &SearchCampaign,
    problem: &SearchPlan,
    arguments: &Arguments,
) -> Result<(), Failure> {
    let values = |gene: &Gene| {
        Vec::from_iter(gene.values.iter().map(|value| gene.text(Some(*value)))).join(", ")
    };
    let genes = plan.genes.record().genes();
    if arguments.json {
        let scoped = |gene: &Gene| json!({ "name": gene.name(), "unit": "", "domain": values(gene), "on": null });
        let gene = |gene: &hms_evolve::genome::Gene| json!({ "name": gene.name, "unit": gene.unit, "domain": format!("{:?}", gene.domain), "on": gene.condition.as_ref().map(|condition| &condition.gene) });
        return output::print_json(&json!({
            "campaign": plan.name,
            "digest": plan.digest(),
            "scenarios": plan.scenarios.iter().map(|scenario| &scenario.name).collect::<Vec<_>>(),
            "objectives": plan.goals.targets.iter().map(|target| &target.name).collect::<Vec<_>>(),
            "constraints": plan.goals.constraints.iter().map(|constraint| &constraint.text).collect::<Vec<_>>(),
            "presets": plan.presets.iter().map(|preset| &preset.name).collect::<Vec<_>>(),
            "genes": genes.iter().map(gene).chain(plan.scoped_genes().map(scoped)).collect::<Vec<_>>(),
        }));
    }
    let mut text = format!("{}: {}\n", paint(Style::Strong, &plan.name), size(plan, problem));
    for gene in genes
        .iter()
        .filter(|gene| plan.scoped_genes().all(|scoped| scoped.setting.name != gene.name))
    {
        let on = gene.condition.as_ref().map(|condition| {
            let values: Vec<String> = condition.values.iter().map(ToString::to_string).collect();
            format!("  while {} is {}", condition.gene, values.join(" or "))
        });
        text.push_str(&format!("  {:<32} {}{}\n", gene.name, range(gene), on.unwrap_or_default()));
    }
    text.extend(
        plan.scoped_genes().map(|gene| format!("  {:<32} {}\n", gene.name(), values(gene))),
    );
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
