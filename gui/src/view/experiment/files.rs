//! The form of an experiment as a campaign, with copies of all that it names.

use std::fs;
use std::path::{Path, PathBuf};

use hms_inputs::Inputs;
use hms_inputs::built_in::FILES;
use hms_inputs::text_files::read_text;
use hms_search::Objective;
use toml_edit::visit_mut::VisitMut;
use toml_edit::{Array, ArrayOfTables, DocumentMut, Formatted, InlineTable, Table, table, value};

use super::design::{Compared, DETECTORS, Design, HASTE};
use crate::view::draft::stack_names;

const CAMPAIGN: &str = "campaign.toml";
const STACK: &str = "settings.toml";

/// A campaign that is in no folder yet.
#[derive(Clone, Debug)]
pub struct CampaignFiles {
    /// Its name.
    pub name: String,
    /// The name and the text of each file. The campaign is the last.
    files: Vec<(String, String)>,
}

impl CampaignFiles {
    /// The campaign of a form.
    ///
    /// # Errors
    /// What is wrong with the form, or with a file that it names.
    pub fn of(
        design: &Design,
        measured: &[Objective],
        model: &Inputs,
    ) -> Result<CampaignFiles, String> {
        design.runs()?;
        let name = format!("{}-experiment", model.scenario().name);
        let mut made =
            CampaignFiles { name, files: vec![(STACK.to_owned(), model.stack_text().to_owned())] };
        let mut campaign = DocumentMut::new();
        campaign["version"] = value(1);
        campaign["name"] = value(&made.name);
        campaign["scenario"] = value(made.add_scenario(model)?);
        campaign["stack"] = value(STACK);
        campaign["objectives"] = value(Array::from_iter(measured.iter().map(Objective::column)));
        campaign["replicates"] = value(i64::from(design.seeds));
        campaign["axes"] = table();
        if let Some(sample) = &design.sample {
            campaign["sample"] = value(InlineTable::from_iter([("points", sample.points as i64)]));
            for varied in &sample.ranges {
                campaign["axes"][&varied.path] = value(varied.range()?);
            }
        } else {
            let second =
                if let Compared::Values(second) = &design.compared { Some(second) } else { None };
            for varied in design.varied.iter().chain(second) {
                campaign["axes"][&varied.path] = value(varied.list()?);
            }
            campaign["case"] = made.add_variants(&design.compared)?.into();
        }
        made.files.push((CAMPAIGN.to_owned(), campaign.to_string()));
        Ok(made)
    }

    /// A built-in campaign, with the scripts and scenarios that it names beside it.
    pub fn of_study(name: &str) -> CampaignFiles {
        let path = format!("experiments/campaigns/{name}.toml");
        let campaign = FILES.iter().find(|(known, _)| *known == path).map_or("", |(_, text)| text);

        let (mut campaign, mut files) = (campaign.to_owned(), Vec::new());
        for (path, text) in FILES {
            let named = path.replacen("experiments", "..", 1);
            if let Some((_, file)) = path.rsplit_once('/').filter(|_| campaign.contains(&named)) {
                campaign = campaign.replace(&named, file);
                files.push((file.to_owned(), (*text).to_owned()));
            }
        }
        files.push((CAMPAIGN.to_owned(), campaign));
        CampaignFiles { name: name.to_owned(), files }
    }

    /// Returns the name of its file.
    fn add_scenario(&mut self, model: &Inputs) -> Result<&'static str, String> {
        const SCENARIO: &str = "scenario.toml";
        let mut scenario =
            model.scenario_text().parse::<DocumentMut>().map_err(|error| error.to_string())?;
        scenario["stack"] = value(STACK);
        for file in model.files() {
            let copy = self.add(&file.name, file.content.clone());
            Renamed { from: &file.name, to: &copy }.visit_document_mut(&mut scenario);
        }
        self.files.push((SCENARIO.to_owned(), scenario.to_string()));
        Ok(SCENARIO)
    }

    /// Adds the copy of a file under a name that no other has, and returns that.
    fn add(&mut self, path: &str, text: String) -> String {
        let name = format!(
            "{}-{}",
            self.files.len(),
            Path::new(path).file_name().unwrap_or_default().to_string_lossy()
        );
        self.files.push((name.clone(), text));
        name
    }

    fn add_variants(&mut self, compared: &Compared) -> Result<ArrayOfTables, String> {
        let mut variants = ArrayOfTables::new();
        if *compared == Compared::Haste {
            let typed =
                |text: &str| text.parse::<toml_edit::Value>().unwrap_or_else(|_| text.into());
            let set: InlineTable =
                HASTE.iter().map(|(key, text)| (format!("stack.{key}"), typed(text))).collect();
            variants.push(Table::from_iter([("name", "your settings")]));
            variants.push(Table::from_iter([("name", value("haste")), ("set", value(set))]));
        }
        if let Compared::Detectors(names) = compared {
            for (name, mode, detector) in
                DETECTORS.into_iter().filter(|(name, ..)| names.iter().any(|ticked| ticked == name))
            {
                let set = InlineTable::from_iter([
                    ("stack.health.mode", mode),
                    ("stack.health.detector", detector),
                ]);
                variants.push(Table::from_iter([("name", value(name)), ("set", value(set))]));
            }
        }
        if let Compared::Stacks(sources) = compared {
            variants.push(Table::from_iter([("name", "your settings")]));
            let stem = |source: &str| {
                Path::new(source).file_stem().unwrap_or_default().to_string_lossy().into_owned()
            };
            for (number, source) in (1..).zip(sources) {
                let is_unique =
                    sources.iter().filter(|other| stem(other) == stem(source)).count() == 1;
                let name =
                    if is_unique { stem(source) } else { format!("{} {number}", stem(source)) };
                variants
                    .push(Table::from_iter([("name", name), ("stack", self.add_stack(source)?)]));
            }
        }
        Ok(variants)
    }

    /// A script runs on top of the model's settings.
    fn add_stack(&mut self, source: &str) -> Result<String, String> {
        if stack_names().contains(&source) {
            return Ok(source.to_owned());
        }
        let text = if source.ends_with(".rhai") {
            let script =
                self.add(source, read_text(Path::new(source)).map_err(|error| error.to_string())?);
            format!("extends = \"{STACK}\"\nscript.file = {}\n", value(script))
        } else {
            let stack = hms_inputs::input_files::read_stack(Path::new(source))
                .map_err(|error| error.to_string())?;
            hms_trial::render_stack(&stack)
        };
        Ok(self.add(STACK, text))
    }

    /// Writes the files into a folder, or into a numbered one beside it if that holds other ones.
    /// Returns the path of the campaign.
    ///
    /// # Errors
    /// If they cannot be written.
    pub fn write(&self, folder: &Path) -> Result<PathBuf, String> {
        let holds_them = |folder: &Path| {
            self.files.iter().all(|(name, text)| {
                fs::read(folder.join(name)).is_ok_and(|bytes| bytes == text.as_bytes())
            })
        };
        let name = folder.file_name().unwrap_or_default().to_string_lossy();
        let mut folders =
            hms_lab::default_folders::numbered_in(folder.parent().unwrap_or(folder), &name);
        let folder = folders
            .find(|folder| !folder.exists() || holds_them(folder))
            .expect("there are more numbers than folders");
        for (name, text) in &self.files {
            hms_inputs::files::replace(&folder.join(name), text.as_bytes())
                .map_err(|error| error.to_string())?;
        }
        Ok(folder.join(CAMPAIGN))
    }
}

struct Renamed<'a> {
    from: &'a str,
    to: &'a str,
}

impl VisitMut for Renamed<'_> {
    fn visit_string_mut(&mut self, text: &mut Formatted<String>) {
        if text.value() == self.from {
            *text = Formatted::new(self.to.to_owned());
        }
    }
}
