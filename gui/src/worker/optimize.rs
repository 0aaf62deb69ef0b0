//! Plans and runs searches, as `hms evolve` does. While one is paused, its threads wait. When it is
//! stopped, its folder keeps all finished trials.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use hms_inputs::Inputs;
use hms_lab::evolve::{Options, Start, scenario};
use hms_search::{Gene, Launch, NextStep, Phase, Pick, Request, SearchError, SearchPlan};

use super::{Desk, Report};
use crate::view::optimization::{Optimization, Plan, Progress};
use crate::view::search::Search;
use crate::view::{Study, advice};

/// The window gets the count of trials, and a paused thread looks up, this often.
const TICK: Duration = Duration::from_millis(200);
/// The time left is named from this on.
const TIME_LEFT_MIN: Duration = Duration::from_secs(90);
/// Fewer trials say little about the pace.
const PACE_TRIALS_MIN: u32 = 40;

const MEASURING: &str = "Measuring the baseline…";
const CHOOSING: &str = "Choosing the winner on new seeds, and removing needless changes…";
const CONFIRMING: &str = "Confirming the gain on seeds that the search never used…";

/// What to optimize.
pub enum Task {
    /// The model, in its default folder within this one. A search that is there continues.
    Model(Launch, PathBuf),
    /// The search that was stopped in this folder.
    Continue(Launch, PathBuf),
    /// A campaign.
    Campaign(Study, Start),
    /// Another choice of the search that has ended in this folder.
    Confirm(PathBuf, Pick),
}

/// Plans the search of the model, and times a trial unless that time is known.
pub fn plan(
    desk: &Desk,
    inputs: &Inputs,
    baseline: &str,
    request: &Request,
    time: Option<Duration>,
) {
    let mut plan = Plan { trial_time: time, ..Plan::default() };
    let all = Request { genes: vec!["all".to_owned()], ..Request::default() };
    if let Ok(widest) = SearchPlan::new(inputs, baseline, &all) {
        let component = |gene: &Gene| (gene.setting.group(), gene.setting.component());
        plan.components = widest.genes().iter().map(component).collect();
        plan.components.sort_by_key(|(_, name)| *name);
        plan.components.dedup();
    }
    // A mistake in a constraint leaves the rest of the form as it is.
    let unconstrained = Request { constraints: Vec::new(), ..request.clone() };
    let planned = SearchPlan::new(inputs, baseline, &unconstrained).and_then(|problem| {
        plan.objectives = problem.objectives().to_vec();
        plan.genes = problem.genes().iter().map(|gene| gene.setting.group()).collect();
        plan.search_trials = problem.search_trials;
        let is_bare =
            |step: &NextStep| matches!(step, NextStep::TryMesh { has_retries: false, .. });
        plan.lacks_policies = problem.next_steps().iter().any(is_bare);
        if request.constraints.is_empty() {
            Ok(problem)
        } else {
            SearchPlan::new(inputs, baseline, request)
        }
    });
    match planned {
        Ok(problem) => plan.trials = problem.expected_trials(),
        Err(error) => refuse(desk, &error),
    }
    desk.report(Report::Planned(desk.job, plan.clone()));
    // CPU time, which other work on the machine does not lengthen.
    let began = cpu_time::ThreadTime::now();
    if time.is_none() && hms_study::trials::run(inputs, &|_| !desk.control.stops()).is_some() {
        desk.report(Report::Planned(desk.job, Plan { trial_time: Some(began.elapsed()), ..plan }));
    }
}

/// Reports why the search cannot run.
fn refuse(desk: &Desk, error: &SearchError) {
    let mut text = advice::failure(error);
    if let Some(first) = text.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    desk.report(Report::Refused(desk.job, text));
}

/// Reports what the folder of a search holds, if a generation is complete.
pub(super) fn read(desk: &Desk, folder: &Path, inputs: Option<&Inputs>) {
    if Search::is_in(folder) {
        desk.report(Report::Optimized(desk.job, Arc::new(Optimization::read(folder, inputs))));
    }
}

/// Runs a task to its verdict.
pub fn optimize(desk: &Desk, task: Task) {
    let progress = Progress { job: desk.job, ..Progress::default() };
    let state = Mutex::new(State { progress, trials_run: 0, shown: Instant::now() });
    let watch = Watch { desk, began: Instant::now(), state };
    watch.begin(MEASURING, None);
    let ended = match task {
        Task::Campaign(study, start) => {
            let problem = hms_search::load(&study.campaign)
                .and_then(|plan| Ok(SearchPlan::of_campaign(&plan, true)?));
            match problem {
                Ok(problem) => watch.search(&problem, &study.folder, start),
                Err(error) => return desk.show_error(error.to_string()),
            }
        }
        Task::Continue(launch, folder) => match launch.plan() {
            Ok(plan) if plan.is_in(&folder) => watch.search(&plan, &folder, Start::Resume),
            Ok(_) => {
                return desk.show_error(
                    "Another version of hms began this search, so it cannot continue. Press \
                     “Search again”.",
                );
            }
            Err(error) => return refuse(desk, &error),
        },
        Task::Model(launch, results) => {
            let problem = match launch.plan() {
                Ok(problem) => problem,
                Err(error) => return refuse(desk, &error),
            };
            let folder = scenario::default_folder(&problem, &results);
            let start = if problem.is_in(&folder) { Start::Resume } else { Start::Auto };
            watch.search(&problem, &folder, start)
        }
        Task::Confirm(folder, pick) => {
            watch.begin(CONFIRMING, None);
            let show = |event| watch.show(event, || {});
            let ended =
                scenario::pick(&folder, &pick, &Options::default(), &show, &|| watch.stops());
            read(desk, &folder, None);
            ended.map(drop)
        }
    };
    match ended {
        Err(scenario::Error::Search(why @ SearchError::NothingFails { .. })) => refuse(desk, &why),
        Err(error) if !desk.control.stops() => desk.show_failure(&error),
        Ok(()) | Err(_) => {}
    }
}

/// Tells the window how far a search is, from any of its threads.
struct Watch<'a> {
    desk: &'a Desk,
    began: Instant,
    state: Mutex<State>,
}

struct State {
    progress: Progress,
    trials_run: u32,
    shown: Instant,
}

impl Watch<'_> {
    fn stops(&self) -> bool {
        let control = &self.desk.control;
        while control.waits() && !control.stops() {
            std::thread::sleep(TICK);
        }
        control.stops()
    }

    /// A phase begins, with the trials that are done and expected if it knows them.
    fn begin(&self, doing: &str, trials: Option<(u64, u64)>) {
        let progress = &mut self.state.lock().unwrap_or_else(PoisonError::into_inner).progress;
        doing.clone_into(&mut progress.doing);
        let (done, expected) = trials.unwrap_or((progress.done, 0));
        progress.count(done, expected);
        self.desk.report(Report::Optimizing(progress.clone()));
    }

    fn count_trial(&self) {
        let state = &mut *self.state.lock().unwrap_or_else(PoisonError::into_inner);
        state.progress.count(state.progress.done + 1, state.progress.expected);
        state.trials_run += 1;
        if state.trials_run >= PACE_TRIALS_MIN {
            state.progress.pace = Some((self.began.elapsed() / state.trials_run).as_secs_f64());
        }
        if state.shown.elapsed() >= TICK {
            state.shown = Instant::now();
            self.desk.report(Report::Optimizing(state.progress.clone()));
        }
    }

    fn search(
        &self,
        problem: &SearchPlan,
        folder: &Path,
        start: Start,
    ) -> Result<(), scenario::Error> {
        self.begin(MEASURING, Some((0, problem.expected_trials())));

        let options = Options { out: Some(folder.to_owned()), start, ..Options::default() };
        let read = || read(self.desk, folder, Some(problem.inputs()));
        let show = |event| self.show(event, read);
        scenario::run(problem, &options, &show, &|| self.stops()).map(|_| read())
    }

    fn show(&self, event: scenario::Event, read: impl Fn()) {
        match event {
            scenario::Event::Phase(progress) => {
                let doing = match progress.phase {
                    Phase::Planned(ref estimate) => &estimate.text,
                    Phase::Searching { generation, text, .. } => {
                        &format!("Generation {generation}: {text}")
                    }
                    Phase::Starting(ref rules) => &format!(
                        "Trying the reference policies first, such as “{}”…",
                        rules.iter().flatten().next().map_or("", String::as_str)
                    ),
                    Phase::Polishing => "Trying single changes of the best candidate…",
                    Phase::Stressing | Phase::Reviewing => {
                        "Looking for faults under which the best candidate is worse…"
                    }
                    Phase::Rejecting(reason) => &format!("{reason} Replacing it…"),
                    Phase::Choosing => CHOOSING,
                    Phase::Confirming => CONFIRMING,
                    Phase::Explaining => "Measuring what each change gives…",
                    Phase::Analyzing(_) => "Analyzing the winner…",
                };
                let left = Some(progress.time_left)
                    .filter(|time| *time >= TIME_LEFT_MIN)
                    .map(|time| format!(" (about {} left)", hms_search::rough_time(time)));
                self.begin(
                    &(doing.to_owned() + &left.unwrap_or_default()),
                    Some((progress.done, progress.expected)),
                );
                read();
            }
            scenario::Event::TrialEnded => self.count_trial(),
            scenario::Event::SetAside(path) => self
                .desk
                .show_info(format!("A file that may have your edits is now {}.", path.display())),
            scenario::Event::Expensive(_) | scenario::Event::Started => {}
        }
    }
}
