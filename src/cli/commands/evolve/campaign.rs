//! `hms evolve CAMPAIGN`: its plan.

use std::path::Path;

use hms_lab::default_folders;
use hms_lab::evolve::scenario;
use hms_search::{Gene, SearchCampaign, SearchPlan};
use serde_json::json;

use super::Arguments;
use super::scenario::{adjust, carry_out};
use crate::failure::Failure;
use crate::style::{Style, paint};
use crate::time_limit::TimeLimit;
use crate::{built_in, output};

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
    adjust(&mut problem, arguments)?;
    if arguments.dry_run {
        if plan.compared.is_some() {
            let cores = hms_search::cores_for(arguments.jobs.map_or(0, usize::from));
            output::hint(&hms_search::cost_of_comparison(&problem, cores)?.1.text);
        }
        return dry_run(&plan, &problem, arguments);
    }
    let lines = plan.text.lines().skip_while(|line| !line.starts_with("scenarios"));
    let first = lines.filter_map(|line| line.split('"').nth(1)).next();
    let first = first.map(|name| file.with_file_name(name)).filter(|path| path.is_file());
    let (introduction, time_limit) =
        (introduction(&plan, &problem, arguments), TimeLimit::new(&arguments.time));
    let scenario = first.map(|path| built_in::argument(&path));
    carry_out(arguments, problem, time_limit, &introduction, scenario.as_deref())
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
        "{} genes, {}, {} presets, up to {} generations of {}; about {} trials",
        plan.gene_count(),
        hms_machine::format::counted(plan.goals.targets.len(), "objective"),
        plan.presets.len(),
        plan.settings.generations,
        plan.settings.population,
        problem.expected_trials().next_multiple_of(50)
    )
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
