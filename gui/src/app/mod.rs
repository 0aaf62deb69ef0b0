//! The window: it draws the pages, receives reports from workers, and carries out the user's
//! commands.
//!
//! Start at [`App::frame`]. It applies the workers' reports to the view (`reports.rs`), draws the
//! view, and carries out the commands that drawing has collected (`carry_out.rs`). The other
//! modules hold the handlers of reports and commands, by subject.

mod carry_out;
mod confirmations;
mod drafts;
mod experiments;
mod files;
mod frame;
mod model;
mod pending_fork;
mod playback;
mod policy;
mod recent_runs;
mod reports;
mod results;
mod results_folder;
mod risks;
mod steps;
mod travel;
mod trials;
#[cfg(feature = "window")]
mod window;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::command::{Command, Draft};
use crate::pages::Pages;
use crate::palette::Palette;
use crate::view::draft::DraftText;
use crate::view::exchange::ImportRequest;
use crate::view::page::Tab;
use crate::view::recent::Recent;
use crate::view::undo::Texts;
use crate::view::{RunId, View};
use crate::worker::{FileWatch, Travel, Workers};

/// Options of the command line.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Options {
    /// Files and folders to open.
    pub open: Vec<PathBuf>,
    /// Run the draft as soon as it was checked.
    pub run: bool,
    /// Measure the scorecard over this many seeds as soon as the draft was checked.
    pub measure: Option<u64>,
    /// Show this tab of Simulate.
    pub tab: Option<Tab>,
    /// When no job is in progress any more, write a screenshot of the window here and exit.
    pub screenshot: Option<PathBuf>,
    /// Pause the run at this instant (seconds) and take the screenshot there.
    pub watch: Option<f64>,
    /// Select this incident, for screenshots.
    pub incident: Option<usize>,
    /// Light theme.
    pub light: bool,
    /// Folder for the folders of searches.
    pub results: Option<PathBuf>,
    /// Folder for saved files, instead of a file dialog.
    pub exports: Option<PathBuf>,
    /// Folder into which the built-in files are unpacked, outside a repository.
    pub built_in: Option<PathBuf>,
}

/// What is kept between starts.
#[derive(Serialize, Deserialize)]
#[serde(default)]
struct Kept {
    dark: bool,
    scenario: KeptText,
    stack: KeptText,
    script: KeptText,
    stack_name: Option<String>,
    has_model: bool,
    patch_files: Vec<PathBuf>,
    seed: u64,
    recent: Vec<Recent>,
}

/// A draft with its edits: they are kept when the window closes, saved or not.
#[derive(Default, Serialize, Deserialize)]
struct KeptText {
    path: Option<PathBuf>,
    text: String,
    saved: String,
}

impl From<&DraftText> for KeptText {
    fn from(draft: &DraftText) -> Self {
        KeptText { path: draft.path.clone(), text: draft.text.clone(), saved: draft.saved.clone() }
    }
}

impl From<KeptText> for DraftText {
    fn from(kept: KeptText) -> Self {
        DraftText { path: kept.path, text: kept.text, saved: kept.saved, problems: Vec::new() }
    }
}

impl Default for Kept {
    fn default() -> Self {
        let drafts = crate::view::draft::Drafts::default();
        Kept {
            dark: true,
            scenario: (&drafts.scenario).into(),
            stack: KeptText::default(),
            script: KeptText::default(),
            stack_name: None,
            has_model: false,
            patch_files: Vec::new(),
            seed: 1,
            recent: Vec::new(),
        }
    }
}

/// A check of the drafts.
#[derive(Clone, Copy)]
struct Checking {
    revision: u64,
    job: u64,
}

/// Simulated seconds per second of a run until the instant at which it will be paused.
const WATCH_SPEED: f64 = 20.0;

/// Unsaved edits are stored this often, in case the window is killed.
const AUTO_SAVE: std::time::Duration = std::time::Duration::from_secs(5);

/// The app.
pub struct App {
    /// What pages show.
    pub view: View,
    dark: bool,
    pages: Pages,
    palette: Palette,
    workers: Workers,
    /// The threads that hold the snapshots of runs, for time travel and forks.
    travels: BTreeMap<RunId, Travel>,
    /// The id of the next run.
    next_run: u64,
    /// Runs that were opened from a search or sweep. A click there repeats them, so they are not
    /// listed as recent, and quitting does not warn about them.
    derived: BTreeSet<u64>,
    /// Whether the user has been only to Export, Experiments and Results since such a run was shown.
    has_left_fault: bool,
    /// Whether the search that is being opened begins with its evolution.
    opens_evolution: bool,
    /// The text of a stack that was taken from a search. As long as it is not edited, another may
    /// take its place.
    adopted: Option<String>,
    /// The job of the runs in progress.
    running: Option<u64>,
    /// The run whose snapshots are being made, and the job that makes them.
    restoring: Option<(RunId, u64)>,
    /// A fork that waits for the end of a run, or for its snapshots.
    pending_fork: Option<pending_fork::PendingFork>,
    /// A run in progress, and what it is to show.
    awaited: Option<(RunId, trials::Purpose)>,
    /// The run of the draft is to be shown, as soon as the draft is checked.
    simulate: Option<trials::Purpose>,
    /// A command that waits for the user to discard or keep the edits.
    replacing: Option<Command>,
    /// A draft whose file has changed on disk, while the user is asked which version stays.
    conflict: Option<Draft>,
    /// The thread that watches the script's file.
    script_watch: Option<FileWatch>,
    /// The id of the model and the text of the settings with which the saved script was started last.
    policy_request: Option<[String; 2]>,
    /// Whether the search of the script's parameters waits for the check of the drafts.
    evolves_policy: bool,
    /// The import that is in progress, or that the draft comes from.
    import_request: Option<ImportRequest>,
    /// What the last import wrote. The user's edits, saved or not, are the difference from it.
    imported_texts: Texts,
    /// When the last command will have been stored, in the window's seconds.
    saves_at: Option<f64>,
    /// The id of the inputs and the request that were planned last, and the job that does so.
    planned: Option<(String, hms_search::Request)>,
    planning: Option<u64>,
    exporting: Option<u64>,
    /// Searches that have not ended yet, those that were stopped included.
    search_jobs: Vec<u64>,
    /// The view's count of messages at the last frame.
    messages_seen: u64,
    /// When the newest message was first drawn, in the window's seconds.
    message_since: f64,
    /// Whether the user has agreed to lose what is not kept.
    may_quit: bool,
    /// The latest job that lists nearby files. An earlier one may end after it.
    listing: u64,
    /// Data that wait for a place to be written to, by the job that asks for it.
    writings: BTreeMap<u64, files::Writing>,
    /// Where a screenshot of the window will be written in the next frame.
    screenshot: Option<PathBuf>,
    /// The check in progress.
    checking: Option<Checking>,
    options: Options,
    /// Frames since the last job ended, if a screenshot is requested.
    quiet_frames: u32,
}

impl App {
    /// An app without stored settings.
    pub fn new(options: Options) -> App {
        App::with(options, Kept::default())
    }

    /// An app with the settings that [`App::saved`] gave, unless they cannot be read.
    pub fn from_saved(options: Options, saved: Option<&str>) -> App {
        // Screenshots must not depend on the user's settings.
        let kept = saved
            .filter(|_| options.screenshot.is_none())
            .and_then(|saved| ron::from_str(saved).ok());
        App::with(options, kept.unwrap_or_default())
    }

    /// The settings for the next start, as text. An app that takes a screenshot saves none.
    pub fn saved(&self) -> Option<String> {
        if self.options.screenshot.is_some() {
            return None;
        }
        ron::to_string(&self.kept()).ok()
    }

    fn with(options: Options, kept: Kept) -> App {
        let Kept {
            dark,
            scenario,
            stack,
            script,
            stack_name,
            has_model,
            patch_files,
            seed,
            recent,
        } = kept;
        let mut view = View::default();
        view.drafts.scenario = scenario.into();
        view.drafts.stack = stack.into();
        view.drafts.script = script.into();
        view.drafts.seed = seed;
        view.drafts.stack_name = stack_name;
        // Earlier versions did not store whether there is a model.
        view.has_model =
            has_model || view.drafts.is_edited() || view.drafts.scenario.path.is_some();
        view.patch_files = patch_files;
        view.recent = recent;
        // Fast enough to get to the instant, and slow enough to be paused there.
        view.speed = options.watch.filter(|_| options.screenshot.is_some()).map(|_| WATCH_SPEED);
        let mut app = App {
            view,
            dark: dark && !options.light,
            pages: Pages::default(),
            palette: Palette::default(),
            workers: Workers::default(),
            travels: BTreeMap::new(),
            next_run: 1,
            derived: BTreeSet::new(),
            has_left_fault: false,
            opens_evolution: false,
            adopted: None,
            running: None,
            restoring: None,
            pending_fork: None,
            awaited: None,
            simulate: None,
            replacing: None,
            conflict: None,
            script_watch: None,
            policy_request: None,
            evolves_policy: false,
            import_request: None,
            imported_texts: Texts::default(),
            saves_at: None,
            planned: None,
            planning: None,
            exporting: None,
            search_jobs: Vec::new(),
            messages_seen: 0,
            message_since: 0.0,
            may_quit: false,
            listing: 0,
            writings: BTreeMap::new(),
            screenshot: None,
            checking: None,
            options: options.clone(),
            quiet_frames: 0,
        };
        app.look_near(std::path::Path::new("."));
        app.list_results();
        app.carry_out(Command::Drop(options.open));

        // Some options are about what one tab shows.
        let tab = options
            .tab
            .or(options.watch.map(|_| Tab::Hosts))
            .or(options.incident.map(|_| Tab::Timeline))
            .or(options.measure.map(|_| Tab::Scorecard));
        if let Some(tab) = tab {
            app.carry_out(Command::ShowTab(tab));
        }
        app
    }

    fn kept(&self) -> Kept {
        let drafts = &self.view.drafts;
        Kept {
            dark: self.dark,
            scenario: (&drafts.scenario).into(),
            stack: (&drafts.stack).into(),
            script: (&drafts.script).into(),
            stack_name: drafts.stack_name.clone(),
            has_model: self.view.has_model,
            patch_files: self.view.patch_files.clone(),
            seed: drafts.seed,
            recent: self.view.recent.clone(),
        }
    }

    /// Carries out a command, as if the user had given it in the window.
    pub fn want(&mut self, command: Command) {
        self.carry_out(command);
    }

    /// Whether any job is in progress.
    pub fn is_busy(&self) -> bool {
        self.workers.is_busy() || self.simulate.is_some() || self.evolves_policy
    }
}
