//! The commands that a frame returns: everything that a user can do.

use std::path::PathBuf;

use hms_lab::export::System;
use hms_machine::{Instant, NodeId, Seed};
use hms_search::{FaultOrigin, Objective, Pick, Request};
use hms_stack::{Configuration, Value};

use crate::view::RunId;
pub use crate::view::draft::Draft;
use crate::view::editing::Edit;
use crate::view::examples::Example;
use crate::view::exchange::ImportRequest;
use crate::view::experiment::Design;
use crate::view::graph::Selection;
use crate::view::injection::Injection;
use crate::view::page::{Page, Tab};
use crate::view::policy::Template;
use crate::view::results::Repeat;
use crate::view::search::Pool;

/// A command. Pages collect commands while a frame is drawn; the app carries them out afterwards.
#[derive(Clone, Debug, PartialEq)]
pub enum Command {
    /// Go to a page, and start what it needs: the run of the draft, the cost of a search, or the
    /// patch.
    Go(Page),
    /// Make an example the model, and run it.
    OpenExample(Example),
    /// Begin a new model.
    DrawSystem,
    /// Make a model of traces and settings.
    Import(ImportRequest),
    /// Stop the import.
    CancelImport,
    /// Make the inputs of the shown run the model.
    AdoptRun,
    /// Open or import files and folders, whichever their content asks for.
    Drop(Vec<PathBuf>),
    /// Show the settings of a part of the graph, or of none.
    Select(Option<Selection>),
    /// Change the model.
    Change(Edit),
    /// Take back the last edit.
    Undo,
    /// Make the edit again that was taken back last.
    Redo,
    /// Make a built-in stack the settings of the model; `None`: those that its scenario names.
    UseStack(Option<&'static str>),
    /// Revert both texts to their files, and then carry out a command that waited for that.
    DiscardAll(Option<Box<Command>>),
    /// Keep the edits, and drop the command that would have replaced them.
    KeepEdits,
    /// Draw another run behind the shown one, or none.
    Overlay(Option<RunId>),
    /// Go to a tab of Simulate.
    ShowTab(Tab),
    /// Run a fault of the search's held-out seeds before and after. If the folder does not say where it
    /// is, the longest outage of the search's own seed stands in.
    OpenFault(Option<FaultOrigin>),
    /// Show the evolution of a search that has ended, or its result.
    ShowEvolution(bool),
    /// Do something on the page Results.
    Results(ResultsAction),
    /// Show a chart in the larger view, or close that.
    Enlarge(Option<Box<hms_results::plots::Chart>>),
    /// Do something with the remedies of the risks.
    Remedies(RemedyAction),
    /// Do something on the page Experiments.
    Experiment(ExperimentAction),
    /// Review the model with the settings in these files; without any, as it is.
    Review(Vec<PathBuf>),
    /// Stop the review.
    CancelReview,
    /// Change what the search of the model is asked for.
    Ask(Request),
    /// Start the search of the open campaign, or else of the model.
    Optimize,
    /// Go on with the shown search, which was stopped.
    ContinueSearch,
    /// Open the form with the model and the request of the shown search.
    SearchAgain,
    /// Pause or continue the search.
    PauseOptimizing(bool),
    /// Measure another point of the front, or a part of its changes, and make that the result.
    Confirm(Pick),
    /// Put the shown search aside, and state the cost of one for the present model.
    NewOptimization,
    /// Stop the search; its trials are kept.
    StopOptimizing,
    /// Run a candidate of the search, and show it beside the baseline.
    RunCandidate {
        /// The table that it is in.
        pool: Pool,
        /// Its row.
        row: usize,
    },
    /// The same with a stack file of the result, by its position.
    RunWinner(usize),
    /// Write the recommended changes in the terms of this system; `None`: as a stack file.
    ExportTo(Option<System>),
    /// Write them as a diff of these files; without any, as a fragment.
    PatchFiles(Vec<PathBuf>),
    /// Save the patch.
    SavePatch,
    /// Ask for a file or folder and open it.
    Pick(Kind),
    /// Write imports, searches and experiments into this folder from now on.
    UseResultsFolder(PathBuf),
    /// Open a file or folder of any kind.
    Open(PathBuf),
    /// Write a draft to its file; asks for one if it has none.
    Save(Draft),
    /// A text was edited.
    Edit(Draft, String),
    /// Revert a text to the contents of its file.
    Discard(Draft),
    /// Write a draft to its file, although another program has changed that.
    Overwrite(Draft),
    /// Read the file of a draft again, in place of any edits.
    Reload(Draft),
    /// Do something on the tab Policy.
    Policy(PolicyAction),
    /// A parameter of the stack was set in the form.
    Set(&'static str, Value),
    /// Draft this configuration of the stack in place of the present one.
    Adopt(Box<Configuration>),
    /// Save a stack file of the result, by its position.
    SaveWinner(usize),
    /// The seed of the first run.
    Seed(u64),
    /// Runs the next seed.
    NextEpisode,
    /// How many runs.
    Replicates(u32),
    /// Whether every message and attempt is kept.
    Full(bool),
    /// Run the draft.
    Run,
    /// Run the draft once it was checked.
    RunWhenChecked,
    /// Pause or continue the runs in progress.
    Pause(bool),
    /// Stop the runs in progress.
    Cancel,
    /// Speed of this run and the following ones: simulated seconds per second; none: as fast as
    /// possible.
    Speed(Option<f64>),
    /// Let the selected instant of the shown run move on by itself, or stop it.
    Play(bool),
    /// Speed of the playback: simulated seconds per second.
    PlaySpeed(f64),
    /// Inject a fault into a host at the selected instant, or at the present one of a run in
    /// progress; the run continues from there as a fork.
    Inject(NodeId, Injection),
    /// Run scenario and seed of the shown run with the stack `off`, and compare the two.
    WithoutHealing,
    /// Open or repeat a recent run, by its position in the list.
    RunAgain(usize),
    /// Show this run on every tab.
    Show(RunId),
    /// Remove a run from the window.
    Close(RunId),
    /// Select an incident, by its position; or none.
    SelectIncident(Option<usize>),
    /// Select this instant.
    Seek(Instant),
    /// Move the selected instant this many events forward or back.
    Step(i64),
    /// Select a node, or none.
    SelectNode(Option<NodeId>),
    /// Run the shown run again with snapshots, so that any instant of it can be restored.
    Restore,
    /// Fork the run at the selected instant.
    Fork {
        /// The scenario with other faults.
        scenario: Option<String>,
        /// Another stack.
        stack: Option<Box<Configuration>>,
    },
    /// Measure the figures with targets over this many seeds of the draft's scenario.
    Measure(u64),
    /// Answer this query of the metrics of the shown run.
    Query(String),
    /// Stop reading metrics.
    StopQuery,
    /// Write the shown run as a results folder.
    Keep,
    /// Write the shown run among the results, since no files state it, and copy the command that
    /// replays it.
    KeepForCommand,
    /// The same for the model, and the command that searches it.
    KeepForSearch,
    /// Write a chart of the shown run.
    ExportPicture(hms_results::plots::Kind, hms_results::plots::Format),
    /// Write a chart that is on screen, with a width and a height in millimetres if these were chosen.
    ExportChart(Box<hms_results::plots::Chart>, hms_results::plots::Format, Option<[u32; 2]>),
    /// Write bars that are on screen.
    ExportBars(Box<hms_results::plots::Bars>, hms_results::plots::Format),
    /// Write a table of a search or sweep under a name, from its file.
    ExportFile(&'static str, PathBuf, hms_results::export::Format),
    /// Write a table of the shown run.
    ExportTable(hms_results::Table, hms_results::export::Format),
    /// Write a table that is on screen.
    ExportSheet(Box<hms_results::export::Sheet>, hms_results::export::Format),
    /// Ask for a place and write a screenshot of the window there.
    PickScreenshot,
    /// Write a screenshot of the window.
    Screenshot(PathBuf),
    /// Put a text on the clipboard.
    Copy(String),
    /// Light or dark.
    ToggleTheme,
    /// Show or hide the list of all commands.
    TogglePalette,
    /// Report an error.
    ShowError(String),
    /// Remove a message.
    Dismiss(usize),
    /// End the app; asks first if something would be lost.
    Quit,
    /// The answer to that question: end all the same, or stay.
    Leave(bool),
}

/// What a user does with remedies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RemedyAction {
    /// Tick or untick the remedy of the finding at this position.
    Toggle(usize),
    /// Judge the ticked ones together.
    Confirm,
    /// Leave that judgement, and show the risks again.
    Back,
    /// Save their patch.
    SavePatch,
    /// Add them to the settings of the model.
    Apply,
    /// Let the next search try them first.
    Search,
}

/// What a user does with a policy of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PolicyAction {
    /// Copy a template to a file, and open that.
    Begin(Template),
    /// Put the script aside, and offer the templates again.
    Close,
    /// Show both runs of a seed.
    OpenSeed(Seed),
    /// Search the script's parameters.
    Evolve,
}

/// What a user does with stored searches.
#[derive(Clone, Debug, PartialEq)]
pub enum ResultsAction {
    /// Tick or untick the row with this key.
    Tick(String, bool),
    /// Show the page of a search.
    Open {
        /// Where it is.
        folder: PathBuf,
        /// Whether its evolution comes first, and not its result.
        evolution: bool,
    },
    /// Repeat a search with changes.
    Repeat(Repeat),
    /// Continue the searches in these folders.
    Continue(Vec<PathBuf>),
    /// Run the comparison in this file.
    Compare(PathBuf),
    /// Stop the running searches; their trials are kept.
    Stop,
}

/// What a user does with an experiment.
#[derive(Clone, Debug, PartialEq)]
pub enum ExperimentAction {
    /// Change the form.
    Design(Design),
    /// Add stack files or scripts to those that are compared.
    Compare(Vec<PathBuf>),
    /// Plot these objectives.
    Measure(Vec<Objective>),
    /// Run the form or the opened campaign.
    Run,
    /// Run what the shown sweep lacks.
    Continue,
    /// Answer whether to run an experiment that would take long.
    Agree(bool),
    /// Stop; finished runs are kept.
    Stop,
    /// Open the built-in campaign of this name.
    OpenStudy(&'static str),
    /// Show the form, or else the last result.
    ShowForm(bool),
    /// Put what was opened aside, and go back to the form.
    New,
    /// Save the campaign of the form with its files.
    Save,
    /// Run the median run of a configuration again, and show it.
    OpenRun(usize, Objective),
}

/// What a file dialog asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A scenario file.
    Scenario,
    /// A stack configuration or a script.
    Stack,
    /// A results folder.
    Results,
    /// The folder into which results are written.
    ResultsParent,
    /// Stack files or scripts to compare.
    Compared,
    /// The campaign of a sweep or a search.
    Campaign,
    /// Files with traces or settings.
    Import,
    /// A folder of such files.
    ImportFolder,
    /// The files that an export patches.
    Patch,
    /// A folder with changed settings.
    Review,
}
