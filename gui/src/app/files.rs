//! Opens and saves files: drafts, results, pictures and tables.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use hms_inputs::files::{FileError, replace};
use hms_inputs::input_files::{FileKind, StackSource};
use hms_inputs::text_files::read_text;
use hms_results::{MANIFEST, Table, export, plots};

use super::App;
use crate::command::{Command, Draft};
use crate::view::Study;
use crate::view::draft::DraftText;
use crate::view::experiment::CampaignFiles;
use crate::view::page::Page;
use crate::view::run::RunView;
use crate::worker::{
    Report, can_keep_fork, keep, look_near, open, save_as, write_file, write_sheet, write_table,
};

/// Data that will be written once a place has been chosen.
pub(super) enum Writing {
    Draft(Draft),
    Bytes(Vec<u8>),
    /// A picture, which a worker draws.
    Picture(Box<dyn FnOnce() -> Vec<u8> + Send + Sync>),
    Table {
        folder: PathBuf,
        table: Table,
        format: export::Format,
    },
    /// A table of a search or sweep.
    File(PathBuf, export::Format),
    Campaign(CampaignFiles),
    Run(Arc<RunView>),
    Sheet(Box<export::Sheet>, export::Format),
    /// A screenshot of the window.
    Window,
}

impl App {
    /// Opens a results folder, a scenario, a stack or a script; the content shows which it is.
    pub(super) fn open(&mut self, path: &Path) {
        if path.is_dir() || path.file_name().is_some_and(|name| name == MANIFEST) {
            self.view.show_info(format!("Opening {}…", path.display()));
            let id = self.reserve_run_ids(1);
            let path = path.to_owned();
            self.workers.start(move |desk| open(desk, id, &path));
            return;
        }
        if path.to_string_lossy().ends_with(hms_trial::SCRIPT_ENDING) {
            return self.open_script(path);
        }
        let text = match read_text(path) {
            Ok(text) => text,
            Err(error) => {
                return self.view.show_error(format!(
                    "Cannot open {}: {}.",
                    path.display(),
                    error.source
                ));
            }
        };
        let document = text.parse::<toml_edit::DocumentMut>().ok();
        let lists_algorithms =
            document.as_ref().and_then(|file| file.get("search")?.get("algorithms")).is_some();
        if lists_algorithms {
            return self.open_comparison(path);
        }
        if FileKind::of(&text) == FileKind::Campaign {
            return self.open_experiment(path);
        }
        if FileKind::of(&text) == FileKind::Evolution {
            let name = path.file_stem().map_or_else(
                || "search".to_owned(),
                |name| format!("{}-evolved", name.to_string_lossy()),
            );
            let folder = self.results_folder().join(name);
            return self.open_campaign(Study { campaign: path.to_owned(), folder });
        }
        let draft =
            if FileKind::of(&text) == FileKind::Stack { Draft::Stack } else { Draft::Scenario };
        if !is_model_file(&text, draft) {
            let name = path.display();
            return self.view.show_error(format!(
                "{name} is no scenario, stack or campaign of HMS, so the model stays as \
                 it is. For the files of your system, use File, “Import files”."
            ));
        }
        let known = self.view.drafts.text(draft);
        if known.is_edited() {
            let name = if draft == Draft::Scenario { "scenario" } else { "settings" };
            self.view.show_error(format!(
                "Your edits of the {name} are not in any file. Save or discard them under File, \
                 and then open {} again.",
                path.display()
            ));
            return;
        }
        if draft == Draft::Scenario {
            // The lists keep the user's own files.
            if !self.is_built_in(path) {
                self.look_near(path);
            }
            self.open_scenario(Some(path), &text);
        } else {
            let drafts = &mut self.view.drafts;
            drafts.stack = DraftText::opened(Some(path.to_owned()), text);
            drafts.stack_name = None;
            self.stack_replaced();
        }
        self.go(Page::Model);
    }

    /// Finds stack files, scenarios and campaigns near a file.
    pub(super) fn look_near(&mut self, near: &Path) {
        let near = near.to_owned();
        let built_in = self.options.built_in.clone();
        self.listing = self.workers.start(move |desk| look_near(desk, &near, built_in.as_deref()));
    }

    /// A scenario may name its stack. The command line uses that stack, so the window does as well.
    pub(super) fn open_stack_of_scenario(&mut self, path: &Path) {
        let drafts = &mut self.view.drafts;
        let named = drafts
            .scenario
            .text
            .parse::<toml_edit::DocumentMut>()
            .ok()
            .and_then(|document| Some(document.get("stack")?.as_str()?.to_owned()));
        if drafts.stack.is_edited() {
            return self.view.show_info("The settings have unsaved edits, so they stay.");
        }
        // As for the command, a scenario that names no stack has the default one.
        drafts.use_built_in_stack(hms_study::presets::DEFAULT);
        if let Some(name) = named {
            let stack = match StackSource::named(path.parent().unwrap_or(Path::new("")), &name) {
                Ok(StackSource::File(stack)) => stack,
                Ok(StackSource::BuiltIn(name)) => return drafts.use_built_in_stack(name),
                Err(problem) => {
                    return self.view.show_error(format!(
                        "The scenario's stack cannot be read: {}.",
                        problem.message
                    ));
                }
            };
            match read_text(&stack) {
                Ok(text) => {
                    drafts.stack = DraftText::opened(Some(stack), text);
                    drafts.stack_name = None;
                }
                Err(error) => self.view.show_error(format!(
                    "The scenario asks for the stack {}, which cannot be read: {}.",
                    stack.display(),
                    error.source
                )),
            }
        }
    }

    /// Built-in files are written again at a start, which would undo any edits.
    fn is_built_in(&self, path: &Path) -> bool {
        self.options.built_in.as_ref().is_some_and(|folder| {
            path.starts_with(folder)
                || fs::canonicalize(folder).is_ok_and(|real| path.starts_with(real))
        })
    }

    /// Writes a draft to its file. It asks first if that would undo the work of another program.
    pub(super) fn save_draft(&mut self, draft: Draft) {
        let text = self.view.drafts.text(draft);
        let own_file = text.path.as_deref().filter(|path| !self.is_built_in(path));
        let has_changed = own_file.is_some_and(|path| match read_text(path) {
            Ok(on_disk) => on_disk != text.saved && on_disk != text.text,
            // It was text when it was opened.
            Err(_) => path.is_file(),
        });

        if has_changed {
            self.conflict = Some(draft);
        } else {
            self.write_draft(draft);
        }
    }

    /// Takes the text of a draft from its file.
    pub(super) fn reload(&mut self, draft: Draft) {
        self.conflict = None;
        match self.view.drafts.text(draft).path.as_deref().map(read_text) {
            Some(Ok(on_disk)) => self.take_from_disk(draft, on_disk),
            Some(Err(error)) => self.view.show_error(error.to_string()),
            None => {}
        }
    }

    pub(super) fn take_from_disk(&mut self, draft: Draft, on_disk: String) {
        self.edit(draft, on_disk.clone());
        self.view.drafts.text_mut(draft).saved = on_disk;
        if draft == Draft::Script {
            self.script_saved();
        }
    }

    /// Writes a draft to its file whatever that holds, and asks for one if it has none.
    pub(super) fn write_draft(&mut self, draft: Draft) {
        self.conflict = None;
        let Some(path) =
            self.view.drafts.text(draft).path.clone().filter(|path| !self.is_built_in(path))
        else {
            let name = match draft {
                Draft::Scenario => "scenario.toml",
                Draft::Stack => "stack.toml",
                Draft::Script => "policy.rhai",
            };
            return self.ask_where_to_write(name, Writing::Draft(draft));
        };

        // The folder of a template's copy may have been cleared away with other results.
        if let Some(folder) = path.parent().filter(|_| draft == Draft::Script) {
            _ = fs::create_dir_all(folder);
        }

        let text = self.view.drafts.text_mut(draft);
        match replace(&path, text.text.as_bytes()) {
            // The runs that follow show that it is saved.
            Ok(()) if draft == Draft::Script => {
                text.saved = text.text.clone();
                self.script_saved();
            }
            Ok(()) => {
                text.saved = text.text.clone();
                let rest = if self.view.drafts.is_edited() {
                    " The other text has unsaved edits."
                } else {
                    ""
                };
                self.view.show_info(format!("Saved {}.{rest}", path.display()));
            }
            Err(FileError { source: error, .. }) => self.view.show_error(format!(
                "Cannot write {}: {error}. The edits are still here.",
                path.display()
            )),
        }
    }

    /// Lets the scenario name the present settings, so that it opens and runs with them. Returns
    /// whether that has changed its text.
    fn name_stack_in_scenario(&mut self) -> bool {
        let drafts = &self.view.drafts;
        let folder = std::path::absolute(drafts.folder().join(".")).unwrap_or_default();
        let file = drafts.stack.path.as_deref().and_then(|path| std::path::absolute(path).ok());
        let file = file.map(|path| path.trim_prefix(&folder).to_string_lossy().into_owned());
        let Some(name) = file.or(drafts.built_in_stack().map(str::to_owned)) else { return false };
        let Ok(mut scenario) = drafts.scenario.text.parse::<toml_edit::DocumentMut>() else {
            return false;
        };
        if scenario
            .get("stack")
            .and_then(|named| named.as_str())
            .unwrap_or(hms_study::presets::DEFAULT)
            == name
        {
            return false;
        }
        scenario["stack"] = toml_edit::value(name);
        self.edit(Draft::Scenario, scenario.to_string());
        true
    }

    /// The shown run. Without one, the user is told so.
    pub(super) fn run_to_keep(&mut self) -> Option<Arc<RunView>> {
        let run = self.view.run().cloned();
        if run.is_none() {
            self.view.show_error("There is no run to keep.");
        }
        run
    }

    pub(super) fn keep_run(&mut self) {
        let Some(run) = self.run_to_keep() else { return };
        let inputs = &run.chronicle.inputs;
        let fork = run.forked.map_or_else(String::new, |_| format!("-fork-{}", run.id.0));
        let name = format!("{}-{}{fork}", inputs.scenario().name, inputs.seed().0);
        self.ask_where_to_write(&name, Writing::Run(run));
    }

    /// Saves a table of the shown run, as `hms export` does. Incidents also get their seed.
    pub(super) fn export_table(&mut self, table: Table, format: export::Format) {
        let Some(run) = self.view.run() else { return };
        let mut bytes = Vec::new();
        let source = match table {
            Table::Incidents => (None, Some(run.chronicle.incidents_with_seed())),
            _ => (run.folder.clone(), run.chronicle.table(table)),
        };
        let writing = match source {
            (Some(folder), _) => Writing::Table { folder, table, format },
            (None, Some(frame)) => match export::write_table(frame, format, &mut bytes) {
                Ok(()) => Writing::Bytes(bytes),
                Err(error) => return self.view.show_error(error.to_string()),
            },
            (None, None) => {
                return self.view.show_error(
                    "That table comes from a results folder: keep the run as one first.",
                );
            }
        };
        self.ask_where_to_write(&format!("{}.{}", table.name(), format.name()), writing);
    }

    pub(super) fn export_picture(&mut self, kind: plots::Kind, format: plots::Format) {
        let Some(run) = self.view.run().cloned() else { return };
        let name =
            format!("{}-{}.{}", run.chronicle.inputs.scenario().name, kind.name(), format.name());
        let draw = move || plots::draw(kind, format, plots::Tone::Light, &run.chronicle.picture);
        self.ask_where_to_write(&name, Writing::Picture(Box::new(draw)));
    }

    pub(super) fn ask_where_to_write(&mut self, name: &str, writing: Writing) {
        if let Some(folder) = &self.options.exports {
            let path = folder.join(name);
            return self.write(writing, path);
        }
        let job = save_as(&mut self.workers, name);
        self.writings.insert(job, writing);
    }

    /// Writes data that waited for a place.
    pub(super) fn write(&mut self, writing: Writing, path: PathBuf) {
        match writing {
            Writing::Draft(_) if self.is_built_in(&path) => {
                self.view.show_error("Built-in files are not changed: choose another folder.")
            }
            Writing::Draft(draft) => {
                if draft == Draft::Stack {
                    self.view.drafts.stack_name = None;
                }
                let old = self.view.drafts.text_mut(draft).path.replace(path);
                if let Some(folder) = old.as_deref().and_then(Path::parent) {
                    // The copy of a built-in scenario still needs the files that the original
                    // names.
                    let folder =
                        folder.to_string_lossy().replace('\\', "\\\\").replace('"', "\\\"");
                    let text = self
                        .view
                        .drafts
                        .text(draft)
                        .text
                        .replace("= \"../", &format!("= \"{folder}/../"));
                    self.carry_out(Command::Edit(draft, text));
                }
                if draft == Draft::Scenario {
                    self.name_stack_in_scenario();
                }
                // The dialog has asked about a file that was there.
                self.write_draft(draft);
                if draft == Draft::Stack
                    && !self.view.drafts.stack.is_edited()
                    && self.name_stack_in_scenario()
                {
                    self.view.show_info(
                        "The settings are saved, and the scenario now names them: save it too.",
                    );
                }
            }
            Writing::Picture(draw) => {
                _ = self.workers.start(move |desk| write_file(desk, &path, &draw()))
            }
            Writing::Bytes(bytes) => {
                self.workers.start(move |desk| write_file(desk, &path, &bytes));
            }
            Writing::Table { folder, table, format } => {
                self.workers.start(move |desk| write_table(desk, &folder, table, format, &path));
            }
            Writing::Sheet(sheet, format) => {
                self.workers.start(move |desk| write_sheet(desk, &sheet, format, &path));
            }
            Writing::File(file, format) => {
                self.workers.start(move |desk| {
                    let mut bytes = Vec::new();
                    match export::export_file(&file, format, &mut bytes) {
                        Ok(_) => write_file(desk, &path, &bytes),
                        Err(error) => desk.show_error(error.to_string()),
                    }
                });
            }
            Writing::Campaign(files) => match files.write(&path) {
                Ok(campaign) => self.view.show_info(format!(
                    "Saved {} with the files that it names.",
                    campaign.display()
                )),
                Err(why) => self.view.show_error(why),
            },
            Writing::Window => self.screenshot = Some(path),
            Writing::Run(run) => {
                self.workers.start(move |desk| {
                    if (run.forked.is_none() || can_keep_fork(desk, &run.chronicle))
                        && let Some(folder) = keep(desk, &run.chronicle.inputs, &path)
                    {
                        desk.report(Report::Kept(run.id, folder));
                    }
                });
            }
        }
    }
}

/// Whether a text is meant as this draft, with or without mistakes. Files of other programs have
/// tables such as `[run]` or `[health]` too, so one mark is not enough.
fn is_model_file(text: &str, draft: Draft) -> bool {
    let lines = Vec::from_iter(text.lines().map(|line| line.replace([' ', '\t'], "")));
    let has = |beginnings: &[&str]| {
        lines.iter().any(|line| beginnings.iter().any(|beginning| line.starts_with(beginning)))
    };
    if draft == Draft::Scenario {
        return has(&["[[service]]", "service=[", "[cluster", "[[cluster", "cluster=", "cluster."])
            && has(&["[run]", "run=", "run.", "[[load]]"]);
    }
    let Ok(document) = text.parse::<toml_edit::DocumentMut>() else { return has(&["version=1"]) };
    let mut known = crate::view::form::Form::default().components();
    known.extend(["version", "extends", "system", "override", "script"]);
    let is_marked = has(&["version=1", "extends=", "[[override]]", "script.", "[script"]);
    let foreign = document.iter().filter(|(key, _)| !known.contains(key)).count();
    hms_trial::parse_stack(text).is_ok() || (is_marked && 2 * foreign < document.len())
}

/// A title as a valid file name.
pub(super) fn file_name(title: &str) -> String {
    title
        .chars()
        .map(
            |letter| if letter.is_ascii_alphanumeric() { letter.to_ascii_lowercase() } else { '-' },
        )
        .collect()
}

/// Writes a screenshot of the window, and closes it then if it was opened for that.
pub(super) fn save_picture(image: &egui::ColorImage, path: &Path, close: Option<egui::Context>) {
    let pixels: Vec<u8> =
        image.pixels().iter().flat_map(|pixel| [pixel.r(), pixel.g(), pixel.b()]).collect();
    let width = image.width() as u32;
    let height = image.height() as u32;
    let written = plots::encode_png(&pixels, width, height);
    if let Err(error) = replace(path, &written) {
        eprintln!("hms-gui: {error}");
    }
    if let Some(context) = close {
        context.send_viewport_cmd(egui::ViewportCommand::Close);
    }
}
