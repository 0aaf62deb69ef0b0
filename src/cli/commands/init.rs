//! `hms init`: a scenario, stack or campaign to edit, made from a built-in one.

use std::fs;
use std::path::{Path, PathBuf};

use hms_inputs::files;
use hms_inputs::shell::quoted;

use crate::built_in::{self, BuiltIn, Kind};
use crate::failure::Failure;
use crate::output;
use crate::style::{Style, paint};
use crate::summary::clipped;

const EXAMPLES: &str = "\
Examples:
  hms init                                 quickstart.toml, a small shop under everyday faults
  hms init lan-3-zones-swarm my.toml       another template, in a file of your choice
  hms init istio mine.toml                 a stack that extends a built-in one
  hms init detector                        a policy of your own as a script; --list has others
  hms init quickstart --kind search        a campaign, where a scenario has the same name
  hms init --list                          every built-in scenario, stack configuration and campaign

Files that the template refers to are written beside the new one. Nothing is replaced without --force.";

/// The examples of scripts, by name.
const SCRIPTS: [(&str, &str); 8] = [
    ("detector", include_str!("../../../experiments/scripts/detector.rhai")),
    ("recovery", include_str!("../../../experiments/scripts/recovery.rhai")),
    ("balancer", include_str!("../../../experiments/scripts/balancer.rhai")),
    ("codel", include_str!("../../../experiments/scripts/codel.rhai")),
    ("dagor", include_str!("../../../experiments/scripts/dagor.rhai")),
    ("c3", include_str!("../../../experiments/scripts/c3.rhai")),
    ("circuit-breaker", include_str!("../../../experiments/scripts/circuit-breaker.rhai")),
    ("controller", include_str!("../../../experiments/scripts/controller.rhai")),
];

/// Characters of a summary that are listed; a line then fits a wide terminal.
const SUMMARY_WIDTH: usize = 120;

/// Writes a commented scenario, stack or campaign to start from.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// A built-in scenario, stack or campaign; default: quickstart.
    #[arg(value_name = "TEMPLATE")]
    template: Option<PathBuf>,
    /// The file to write; default: TEMPLATE.toml.
    #[arg(value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    file: Option<PathBuf>,
    /// The kind of file, if several templates have this name; default: the first kind that has it.
    #[arg(long, value_enum)]
    kind: Option<TemplateKind>,
    /// Lists the built-in files with a description of each, and writes nothing.
    #[arg(long, conflicts_with_all = ["template", "file", "kind", "force"])]
    list: bool,
    /// Replaces files that exist.
    #[arg(long)]
    force: bool,
}

/// The kinds of file that can be written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum TemplateKind {
    /// A scenario, for `hms run` and `hms evolve`.
    Scenario,
    /// Your settings, for `--stack` and `--from`.
    Stack,
    /// A campaign of `hms evolve`.
    Search,
    /// A campaign of `hms sweep`.
    Sweep,
}

impl TemplateKind {
    fn built_in(self) -> Kind {
        match self {
            TemplateKind::Scenario => Kind::Scenario,
            TemplateKind::Stack => Kind::Stack,
            TemplateKind::Search => Kind::Search,
            TemplateKind::Sweep => Kind::Sweep,
        }
    }

    /// The default template.
    fn first(self) -> &'static str {
        match self {
            TemplateKind::Scenario | TemplateKind::Search => "quickstart",
            TemplateKind::Stack => "default",
            TemplateKind::Sweep => "quickstart-timeouts",
        }
    }
}

/// A file to write.
struct NewFile {
    place: PathBuf,
    text: String,
}

/// Writes the scenario and what it refers to, or lists the templates.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    if arguments.list {
        return output::print(&list());
    }
    // A single argument that is the name of a file is not a template.
    let (template, file) = match (&arguments.template, &arguments.file) {
        (Some(file), None) if file.extension().is_some_and(|ending| ending == "toml") => {
            (None, Some(file))
        }
        (template, file) => (template.as_ref(), file.as_ref()),
    };
    let name = template.map_or_else(
        || arguments.kind.unwrap_or(TemplateKind::Scenario).first().into(),
        |name| name.to_string_lossy(),
    );
    if let Some((_, script)) = SCRIPTS.iter().find(|(known, _)| *known == name)
        && matches!(arguments.kind, None | Some(TemplateKind::Stack))
    {
        let file = file.map_or(Path::new(&*name), PathBuf::as_path);
        return write(arguments, Kind::Stack, &with_script(script, file));
    }
    let (kind, template) = find_template(&name, arguments.kind)?;
    let suffix = if kind == Kind::Search && built_in::by_name(Kind::Scenario, &name).is_some() {
        "-search"
    } else {
        ""
    };
    let file = file.cloned().unwrap_or_else(|| PathBuf::from(format!("{name}{suffix}.toml")));
    let copies = if kind == Kind::Stack {
        vec![extending(template, &file)]
    } else {
        copies(template, &file)
    };
    write(arguments, kind, &copies)
}

/// Writes files, of which the first is of this kind and refers to the others.
fn write(arguments: &Arguments, kind: Kind, copies: &[NewFile]) -> Result<(), Failure> {
    if !arguments.force {
        refuse_others(copies)?;
    }
    for copy in copies {
        files::replace(&copy.place, copy.text.as_bytes())
            .map_err(|error| Failure::Failed(error.to_string()))?;
    }
    let names: Vec<String> = copies.iter().map(|copy| copy.place.display().to_string()).collect();
    let word = quoted(&copies[0].place);
    output::next(
        &format!("Written: {}. Edit it, then run it.", names.join(", ")),
        &[kind.usage(&word), format!("hms check {word}")],
    );
    Ok(())
}

/// The template of this name and kind, or of the first kind that has the name.
fn find_template(name: &str, kind: Option<TemplateKind>) -> Result<(Kind, BuiltIn), Failure> {
    let kinds = kind
        .as_ref()
        .map_or(<TemplateKind as clap::ValueEnum>::value_variants(), std::slice::from_ref);
    let found = kinds
        .iter()
        .find_map(|kind| Some((kind.built_in(), built_in::by_name(kind.built_in(), name)?)));
    found.ok_or_else(|| built_in::unknown(kinds[0].built_in(), name))
}

/// A stack file that extends a built-in one, with examples of changes.
fn extending(template: BuiltIn, file: &Path) -> NewFile {
    let name = template.name();
    let word = quoted(file);
    let text = format!(
        "\
# Your settings: those of the built-in stack `{name}`, with your changes below.
#   hms run SCENARIO --stack {word}
#   hms evolve SCENARIO --from {word}
# `hms schema stack --toml` explains every parameter.
version = 1
extends = \"{name}\"

# For the whole system:
# [retry]
# attempts = 3

# For some calls. Each of `from`, `to` and `operation` may be left out.
# [[override]]
# from = \"checkout\"
# to = \"orders-db\"
# timeout = \"250ms\"
# retry.attempts = 2

# For one service:
# [[override]]
# service = \"orders-db\"
# replicas = 3
"
    );
    NewFile { place: file.to_owned(), text }
}

/// A stack file and the script that it names, both called after `file`.
fn with_script(script: &str, file: &Path) -> [NewFile; 2] {
    let place = file.with_extension("rhai");
    // A string of JSON is one of TOML.
    let name = serde_json::json!(place.file_name().unwrap_or_default().to_string_lossy());
    let text = format!(
        "\
# The default stack, with a policy of your own.
version = 1

[script]
file = {name}
# Further keys here set the parameters that the script declares.
"
    );
    [
        NewFile { place: file.with_extension("toml"), text },
        NewFile { place, text: script.to_owned() },
    ]
}

/// Refuses to overwrite a file with different content.
fn refuse_others(copies: &[NewFile]) -> Result<(), Failure> {
    let differs = |copy: &NewFile| {
        copy.place.exists() && fs::read(&copy.place).ok().as_deref() != Some(copy.text.as_bytes())
    };
    let Some(position) = copies.iter().position(differs) else { return Ok(()) };
    // Files that the template refers to go into the same folder, whatever the scenario is called.
    let elsewhere = if position == 0 { "another file" } else { "a file in another folder" };
    Err(Failure::Invalid(format!(
        "{} exists with different content: name {elsewhere}, or replace it with --force",
        copies[position].place.display()
    )))
}

/// The template at its new place, and beside it all that it refers to, directly or through other
/// files.
fn copies(template: BuiltIn, file: &Path) -> Vec<NewFile> {
    let mut written = Vec::new();
    add_copies(template, file, &mut written);
    written.into_iter().map(|(_, copy)| copy).collect()
}

/// Adds the copy of a template and of what it refers to, each with the path of its original.
fn add_copies(template: BuiltIn, file: &Path, written: &mut Vec<(&'static str, NewFile)>) {
    let own = written.len();
    written.push((template.path, NewFile { place: file.to_owned(), text: String::new() }));
    let mut text = String::new();
    let mut named = false;
    for line in template.text.lines() {
        let mut line = line.to_owned();
        if line.starts_with('#') {
            line = with_names(&line, template, file);
        } else if !named && line.starts_with("name = \"") {
            // Results are kept under this name.
            named = true;
            line = renamed(file).map_or(line, |name| format!("name = \"{name}\""));
        }
        let references: Vec<String> = built_in::references(&line).map(str::to_owned).collect();
        for reference in references {
            let target = built_in::target(template.path, &reference);
            let new = match built_in::by_path(&target) {
                Some(other) => name_of_copy(other, file, written),
                None => from_folder_of(file, &target),
            };
            line = line.replace(&format!("\"{reference}\""), &format!("\"{new}\""));
        }
        text += &line;
        text.push('\n');
    }
    written[own].1.text = text;
}

/// The name of the copy of a built-in file beside `file`. The copy is added if it is not there yet.
fn name_of_copy(
    original: BuiltIn,
    file: &Path,
    written: &mut Vec<(&'static str, NewFile)>,
) -> String {
    let file_name =
        |copy: &NewFile| copy.place.file_name().unwrap_or_default().to_string_lossy().into_owned();
    if let Some((_, copy)) = written.iter().find(|(path, _)| *path == original.path) {
        return file_name(copy);
    }
    let is_scenario = built_in::all(Kind::Scenario).any(|scenario| scenario.path == original.path);
    let mut name = original.path.rsplit('/').next().unwrap_or(original.path).to_owned();
    // A stack may have the name of its scenario, and a scenario that of its campaign.
    while written.iter().any(|(_, copy)| file_name(copy).eq_ignore_ascii_case(&name)) {
        name = format!("{}-{name}", if is_scenario { "scenario" } else { "stack" });
    }
    let place = file.with_file_name(&name);
    let has_script = built_in::references(original.text).any(|name| name.ends_with(".rhai"));
    if is_scenario || has_script {
        add_copies(original, &place, written);
    } else {
        written.push((original.path, NewFile { place, text: original.text.to_owned() }));
    }
    name
}

/// The name of a scenario in this file, if the file's name needs no escaping.
fn renamed(file: &Path) -> Option<String> {
    let name = file.file_stem()?.to_str()?;
    name.chars()
        .all(|letter| letter.is_alphanumeric() || "._- ".contains(letter))
        .then(|| name.to_owned())
}

/// A comment whose commands work with the new file: it names it, and other built-in files by their
/// names.
fn with_names(comment: &str, template: BuiltIn, file: &Path) -> String {
    let mut comment = comment.replace(template.path, &quoted(file));
    for other in Kind::ALL.into_iter().flat_map(built_in::all) {
        comment = comment.replace(other.path, other.name());
    }
    comment
}

/// A path from the working folder as seen from the folder of `file`.
fn from_folder_of(file: &Path, path: &str) -> String {
    let folder = file.parent().unwrap_or(Path::new(""));
    let plain = folder.components().all(|part| matches!(part, std::path::Component::Normal(_)));
    match std::env::current_dir() {
        Ok(here) if !plain => here.join(path).display().to_string().replace('\\', "/"),
        Ok(_) | Err(_) => "../".repeat(folder.components().count()) + path,
    }
}

/// Every built-in file with a name, one a line.
fn list() -> String {
    let all = || Kind::ALL.into_iter().flat_map(built_in::all);
    let width = all().map(|template| template.name().len()).max().unwrap_or(0);
    let mut text = String::new();
    for kind in Kind::ALL {
        text += &format!(
            "{}  {}\n",
            paint(Style::Strong, kind.heading()),
            paint(Style::Dim, &kind.usage("NAME"))
        );
        for template in built_in::all(kind) {
            text += &format!(
                "  {:width$}  {}\n",
                template.name(),
                clipped(&template.summary(), SUMMARY_WIDTH)
            );
        }
        text.push('\n');
    }
    text +=
        &format!("{}  {}\n", paint(Style::Strong, "Scripts"), paint(Style::Dim, "hms init NAME"));
    for (name, script) in SCRIPTS {
        let summary = script.lines().next().unwrap_or_default().trim_start_matches("// ");
        text += &format!("  {name:width$}  {summary}\n");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(name: &str, file: &str) -> Vec<NewFile> {
        copies(built_in::by_name(Kind::Scenario, name).unwrap(), Path::new(file))
    }

    #[test]
    fn a_copy_has_its_own_name_and_comments_that_work() {
        let copies = of("quickstart", "my shop.toml");
        assert_eq!(copies.len(), 1);
        let text = &copies[0].text;
        assert!(
            text.contains("#   hms run 'my shop.toml'\n")
                && text.contains("\nname = \"my shop\"\n"),
            "{text}"
        );
    }

    #[test]
    fn files_that_a_template_refers_to_are_written_beside_its_copy() {
        let copies = of("wan-regions", "sites/far.toml");
        let places: Vec<&Path> = copies.iter().map(|copy| copy.place.as_path()).collect();
        assert_eq!(
            places,
            ["sites/far.toml", "sites/wan.toml", "sites/rtt-5-regions.csv"].map(Path::new)
        );
        let text = &copies[0].text;
        for part in [
            "stack = \"wan.toml\"",
            "fallback = \"rtt-5-regions.csv\"",
            "file = \"../results/rtt-aws.csv\"",
        ] {
            assert!(text.contains(part), "no `{part}` in:\n{text}");
        }
    }

    #[test]
    fn no_file_that_a_template_refers_to_takes_the_place_of_its_copy() {
        for template in built_in::all(Kind::Scenario) {
            for file in [format!("{}.toml", template.name()), "wan.toml".to_owned()] {
                let copies = copies(template, Path::new(&file));
                let mut places: Vec<&Path> =
                    copies.iter().map(|copy| copy.place.as_path()).collect();
                places.sort_unstable();
                places.dedup();
                assert_eq!(places.len(), copies.len(), "{}: {places:?}", template.name());
            }
        }
        let copies = of("lanl-replay", "lanl-replay.toml");
        assert!(
            copies[0].text.contains("stack = \"stack-lanl-replay.toml\"")
                && copies[0].text.contains("[cluster]")
        );
    }

    #[test]
    fn a_stack_extends_its_template_and_a_campaign_brings_its_scenario() {
        let folder = tempfile::tempdir().unwrap();
        let init = |name: &str, kind, file: &str| {
            let file = folder.path().join(file);
            run(&Arguments {
                template: Some(name.into()),
                file: Some(file.clone()),
                kind,
                list: false,
                force: false,
            })
            .unwrap();
            file
        };
        let stack = hms_inputs::input_files::read_stack(&init("istio", None, "mine.toml")).unwrap();
        assert_eq!(
            stack,
            *hms_inputs::input_files::StackSource::BuiltIn("istio").read().unwrap().configuration()
        );
        let search =
            hms_search::load(&init("quickstart", Some(TemplateKind::Search), "quickstart.toml"))
                .unwrap();
        assert_eq!(search.scenarios[0].name, "scenario-quickstart");
        assert!(
            hms_study::campaign::load(&init("quickstart-timeouts", None, "sweeps/grid.toml"))
                .is_ok()
        );
    }

    #[test]
    fn the_list_has_a_line_for_each_name() {
        let text = list();
        for part in ["quickstart ", "envoy ", "quickstart-timeouts ", "lan-3-zones-swarm "] {
            assert!(
                text.lines().any(|line| line.trim_start().starts_with(part)),
                "no `{part}` in:\n{text}"
            );
        }
    }
}
