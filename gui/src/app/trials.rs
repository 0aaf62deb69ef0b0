//! Starts runs, and presents them when they have ended.

use std::sync::Arc;

use hms_inputs::Inputs;
use hms_machine::Seed;
use hms_study::presets::{OFF, switched_off};

use super::App;
use crate::view::RunId;
use crate::view::page::{Page, Tab};
use crate::view::run::RunView;
use crate::worker::{Request, measure, run};

/// What a run is made for.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Purpose {
    /// To see the draft run.
    Draft,
    /// To see what a fault does.
    Injected {
        /// Its name.
        fault: String,
        /// The same run without it.
        before: Option<RunId>,
    },
    /// To see one run beside another.
    Beside {
        /// The run in front.
        shown: RunId,
        /// The run behind it.
        behind: RunId,
    },
    /// To see one fault in two such runs.
    Fault {
        shown: RunId,
        behind: RunId,
        /// The fault's position among the judged faults of the run.
        position: Option<usize>,
    },
}

/// Why another run cannot start.
pub(super) const BUSY: &str = "A run is under way: wait for it, or cancel it.";
pub(super) const MISTAKES: &str =
    "There are mistakes in the scenario or the stack: fix them first.";

impl App {
    pub(super) fn reserve_run_ids(&mut self, count: u64) -> RunId {
        let id = RunId(self.next_run);
        self.next_run += count;
        id
    }

    /// Starts runs, one after the other; returns the id of the last, unless a run is under way.
    pub(super) fn start_runs(
        &mut self,
        requests: Vec<Request>,
        speed: Option<f64>,
    ) -> Option<RunId> {
        if self.running.is_some() {
            self.view.show_error(BUSY);
            return None;
        }
        let last = requests.last().map(|request| request.first);
        self.running = Some(self.workers.start_at(speed, move |desk| {
            for request in requests.iter().take_while(|_| !desk.control.stops()) {
                run(desk, request);
            }
        }));
        last
    }

    /// The request for one or more runs, with new ids.
    pub(super) fn request(
        &mut self,
        inputs: Inputs,
        replicates: u32,
        configuration: Option<String>,
    ) -> Request {
        let first = self.reserve_run_ids(u64::from(replicates));
        Request { inputs, replicates, first, configuration }
    }

    fn request_of_draft(&mut self, inputs: Inputs, replicates: u32) -> Request {
        let configuration = self.view.drafts.configuration();
        self.request(inputs, replicates, Some(configuration))
    }

    /// Runs the draft, as often and as fast as the user has chosen.
    pub(super) fn run(&mut self) {
        let drafts = &self.view.drafts;
        if drafts.checked != Some(drafts.revision) {
            self.options.run = true;
            return;
        }
        let Some(inputs) = drafts.ready().cloned() else { return self.view.show_error(MISTAKES) };
        let request = self.request_of_draft(inputs, drafts.replicates);
        if self.start_runs(vec![request], self.view.speed).is_some() {
            self.return_to_run();
            self.view.has_model = true;
            self.show_tab(if self.view.speed.is_some() { Tab::Hosts } else { self.view.tab });
        }
    }

    /// Shows the run of the draft, and makes it first if there is none.
    pub(super) fn show_run_of_draft(&mut self, purpose: Purpose) {
        let Some(inputs) = self.view.drafts.ready().cloned() else {
            if purpose != Purpose::Draft {
                let mistake = self.view.drafts.first_mistake().unwrap_or_default();
                self.view.show_error(format!("The model has a mistake: {mistake}."));
            }
            return;
        };
        if let Some(id) = self.view.run_of(&inputs).map(|run| run.id) {
            return self.present(id, purpose);
        }
        if !self.view.shows_run_of_draft() {
            self.view.shown = None;
        }
        let request = self.request_of_draft(inputs, 1);
        self.awaited = self.start_runs(vec![request], None).map(|id| (id, purpose));
    }

    /// Shows the run of some inputs beside that of others, and makes those that are missing. Each
    /// comes with the name of its settings. Returns whether that is possible now.
    pub(super) fn run_beside(&mut self, shown: (Inputs, String), behind: (Inputs, String)) -> bool {
        self.run_pair(shown, behind, |shown, behind| Purpose::Beside { shown, behind })
    }

    /// The same for any purpose that two runs have.
    fn run_pair(
        &mut self,
        shown: (Inputs, String),
        behind: (Inputs, String),
        purpose: impl Fn(RunId, RunId) -> Purpose,
    ) -> bool {
        let mut requests = Vec::new();
        let behind = self.find_or_request(behind, &mut requests);
        let shown = self.find_or_request(shown, &mut requests);
        let Some(last) = requests.last().map(|request| request.first) else {
            self.present(shown, purpose(shown, behind));
            return true;
        };
        let has_started = self.start_runs(requests, None).is_some();
        if has_started {
            self.awaited = Some((last, purpose(shown, behind)));
        }
        has_started
    }

    /// The same for runs that a click on a result repeats, which are shown on `tab`.
    pub(super) fn run_derived_pair(
        &mut self,
        shown: (Inputs, String),
        behind: (Inputs, String),
        purpose: impl Fn(RunId, RunId) -> Purpose,
        tab: Tab,
    ) {
        let first = self.next_run;
        if !self.run_pair(shown, behind, purpose) {
            return;
        }

        self.derived.extend(first..self.next_run);
        if self.running.is_some() {
            self.view.shown = None;
        }
        self.show_tab(tab);
    }

    /// The id of the run of these inputs. Adds a request, unless the run exists or is requested.
    fn find_or_request(
        &mut self,
        (inputs, name): (Inputs, String),
        requests: &mut Vec<Request>,
    ) -> RunId {
        if let Some(run) = self.view.run_of(&inputs) {
            return run.id;
        }
        if let Some(same) =
            requests.iter().find(|request| request.inputs.run_id() == inputs.run_id())
        {
            return same.first;
        }
        let request = self.request(inputs, 1, Some(name));
        let id = request.first;
        requests.push(request);
        id
    }

    /// Runs the draft with the next seed. Other settings that are shown beside it, such as the
    /// optimized ones, stay beside it.
    pub(super) fn run_next_episode(&mut self) {
        let view = &self.view;
        let seed = Seed(view.drafts.seed.wrapping_add(1));
        let drafted = view.drafts.ready().map(Inputs::run_id);
        let behind = view.overlaid().filter(|run| Some(run.chronicle.inputs.run_id()) == drafted);
        let again =
            |run: &Arc<RunView>| (run.chronicle.inputs.with_seed(seed), run.configuration.clone());
        match view.run().map(again).zip(behind.map(again)) {
            Some((shown, behind)) => _ = self.run_beside(shown, behind),
            None => self.go(Page::Simulate),
        }
        self.view.drafts.seed = seed.0;
        self.view.drafts.touch();
    }

    /// Runs scenario and seed of the shown run from the start with the stack `off`, as
    /// `hms run --stack off` does.
    pub(super) fn run_without_healing(&mut self) {
        let Some(run) = self.view.run().map(Arc::clone) else {
            return self.view.show_error("There is no run to compare with: run a scenario first.");
        };
        let off = run.chronicle.inputs.with_stack(switched_off());
        if let Some(shown) = self.view.run_of(&off).map(|run| run.id) {
            return self.present(shown, Purpose::Beside { shown, behind: run.id });
        }
        let request = self.request(off, 1, Some(OFF.to_owned()));
        if let Some(shown) = self.start_runs(vec![request], None) {
            self.awaited = Some((shown, Purpose::Beside { shown, behind: run.id }));
        }
    }

    /// Shows a run at the instant that matters, beside the run before it, and with its sentence.
    pub(super) fn present(&mut self, id: RunId, purpose: Purpose) {
        let (id, behind) = match purpose {
            Purpose::Beside { shown, behind } | Purpose::Fault { shown, behind, .. } => {
                (shown, Some(behind))
            }
            Purpose::Draft if self.view.shown == Some(id) => return,
            Purpose::Draft => (id, self.view.shown),
            Purpose::Injected { before, .. } => (id, before),
        };
        self.show(id);
        self.view.overlay = behind;
        let Some(run) = self.view.run().map(Arc::clone) else { return };
        // The curves of another episode would stand under the wrong faults.
        if self.view.overlaid().is_some_and(|other| episode_text(other) != episode_text(&run)) {
            self.view.overlay = None;
        }
        let other = self.view.overlaid().map(Arc::clone);
        let mut instant = run.story.focus;
        let finding = match &purpose {
            Purpose::Injected { fault, .. } => {
                instant = run.middle_of(fault).unwrap_or(instant);
                run.injection_sentence(fault, other.as_deref())
            }
            Purpose::Draft | Purpose::Beside { .. } | Purpose::Fault { .. } => {
                // Going back to an earlier run shows its own sentence, and no comparison.
                let is_compared =
                    purpose != Purpose::Draft || other.as_ref().is_some_and(|other| other.id < id);
                other
                    .filter(|other| is_compared && is_same_case(&run, other))
                    .and_then(|other| run.comparison_sentence(&other))
            }
        };
        self.view.finding = finding.map(|sentence| (id, sentence));
        self.seek(instant);
        if let Purpose::Fault { position, .. } = purpose {
            let episodes = &run.chronicle.episodes;
            let mut counted = (0..episodes.len()).filter(|place| episodes[*place].is_judged);
            self.select_incident(position.and_then(|position| counted.nth(position)));
        }
    }

    pub(super) fn measure(&mut self, seeds: u64) {
        match self.view.drafts.inputs.clone() {
            Some(inputs) => {
                let command_line = self.view.drafts.scorecard_line(seeds);
                let job =
                    self.workers.start(move |desk| measure(desk, &inputs, seeds, command_line));
                self.view.jobs.push((job, format!("scorecard over {seeds} seeds")));
            }
            None => self.view.show_error(MISTAKES),
        }
    }
}

fn episode_text(run: &RunView) -> Option<String> {
    let inputs = &run.chronicle.inputs;
    inputs.scenario().episode(inputs.seed()).map(|episode| episode.text)
}

/// Whether two runs have the same scenario and seed, so that only their settings can differ.
fn is_same_case(run: &RunView, other: &RunView) -> bool {
    let inputs = &run.chronicle.inputs;
    let other = &other.chronicle.inputs;
    inputs.seed() == other.seed() && inputs.scenario_text() == other.scenario_text()
}
