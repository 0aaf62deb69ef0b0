//! Lists and reads searches, and runs several of them while the page Results follows.

use std::collections::BTreeMap;
use std::error::Error;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use hms_inputs::text_files::read_text;
use hms_lab::evolve::{Options, Start, scenario};
use hms_search::charts::Searched;
use hms_search::compare::variants;
use hms_search::listing::{self, Listed, State};
use hms_search::{Launch, Phase, SearchPlan};

use super::{Desk, Report};
use crate::view::results::{Comparison, Repeat};

/// The charts of running searches are renewed this often.
const REFRESH: Duration = Duration::from_millis(700);

/// What a job reports to the page.
pub enum Found {
    /// All searches.
    List(Vec<Listed>),
    /// Some of them as they are now, for the charts.
    Searches(Vec<(Listed, Option<Searched>)>),
    /// The figures of a comparison.
    Comparison(Comparison),
    /// How many searches of the job have ended, and their total.
    Progress([u64; 2]),
    /// What they will cost.
    Cost(String),
}

/// Searches to run.
pub enum Batch {
    /// Those that repeat one with changes.
    Repeat(Repeat),
    /// Those that were stopped in these folders.
    Continue(Vec<PathBuf>),
    /// Those of the comparison in this file.
    Compare(PathBuf),
}

fn tell(desk: &Desk, found: Found) {
    desk.report(Report::Results(desk.job, found));
}

/// Lists the searches within `parent`, and those in some folders `elsewhere`.
pub fn list_searches(desk: &Desk, parent: &Path, elsewhere: &[PathBuf]) {
    let parent = std::path::absolute(parent).unwrap_or_default();
    let mut all = listing::list(&parent);
    for folder in elsewhere.iter().filter(|folder| **folder != parent) {
        let found = listing::within(folder);
        all.extend(if found.is_empty() { listing::list(folder) } else { found });
    }
    tell(desk, Found::List(all));
}

/// Reads searches for the charts. One that cannot be read is marked as damaged.
pub fn read_searches(desk: &Desk, all: Vec<Listed>) {
    let read = |search: Listed| match Searched::read(&search) {
        Ok(searched) => (search, searched),
        // Campaigns of the first releases have other tables, which the page of a search reads.
        Err(_) if !hms_search::folder::is_in(&search.folder) => (search, None),
        Err(error) => (Listed { state: State::Damaged(error.to_string()), ..search }, None),
    };
    tell(desk, Found::Searches(all.into_iter().map(read).collect()));
}

/// Reports the figures of a comparison that has ended.
pub(super) fn read_comparison(desk: &Desk, folder: &Path) {
    let read = || -> Result<Comparison, Box<dyn Error>> {
        let charts = variants::charts(folder)?.into_iter().map(|(_, chart)| chart).collect();
        let report = read_text(&folder.join(hms_search::REPORT))?;
        let headline = report.split("\n\n").nth(1).unwrap_or_default().replace('\\', "");
        Ok(Comparison { folder: std::path::absolute(folder)?, headline, charts })
    };
    match read() {
        Ok(comparison) => tell(desk, Found::Comparison(comparison)),
        Err(error) => desk.show_failure(&*error),
    }
}

/// Runs searches, whose new folders lie within `parent`.
pub fn run_batch(desk: &Desk, batch: Batch, parent: &Path) {
    let parent = &std::path::absolute(parent).unwrap_or_default();
    let ended = match batch {
        Batch::Repeat(repeat) => plans_of(&repeat).and_then(|plans| {
            run_each(desk, &plans, |place| scenario::default_folder(&plans[place], parent))
        }),
        Batch::Continue(folders) => {
            let plans: Result<Vec<_>, _> =
                folders.iter().map(|folder| Ok(launch_in(folder)?.plan()?)).collect();
            plans.and_then(|plans| run_each(desk, &plans, |place| folders[place].clone()))
        }
        Batch::Compare(file) => plan_of(&file).and_then(|plan| {
            run_each(desk, std::slice::from_ref(&plan), |_| scenario::default_folder(&plan, parent))
        }),
    };
    if let Some(error) = ended.err().filter(|_| !desk.control.stops()) {
        desk.show_failure(&*error);
    }
}

fn launch_in(folder: &Path) -> Result<Launch, Box<dyn Error>> {
    let missing = "The folder of this search lacks its inputs. Open its scenario or campaign, and start it again.";
    Ok(Launch::read(folder)?.ok_or(missing)?)
}

/// All methods take turns, so that they can be compared early.
fn plans_of(Repeat { folder, methods, seeds }: &Repeat) -> Result<Vec<SearchPlan>, Box<dyn Error>> {
    let launch = launch_in(folder)?;
    let all = (1..=*seeds).flat_map(|seed| methods.iter().map(move |method| (method, seed)));
    all.map(|(method, seed)| Ok(launch.repeated(method, seed)?.plan()?)).collect()
}

fn run_each(
    desk: &Desk,
    plans: &[SearchPlan],
    folder_of: impl Fn(usize) -> PathBuf,
) -> Result<(), Box<dyn Error>> {
    for (place, plan) in plans.iter().enumerate() {
        tell(desk, Found::Progress([place, plans.len()].map(|count| count as u64)));
        let follower = Follower::new(desk, folder_of(place));
        // A search that has ended may have a point that the user has picked.
        let has_ended = |search: &Listed| matches!(search.state, State::Ended(_));
        let (options, show) = (follower.options(plan), |_| follower.look_soon());
        let ended = match listing::within(&follower.folder).last() {
            Some(search) if has_ended(search) => Ok(()),
            _ if plan.compared().is_some() => compare(desk, plan, &follower),
            _ => scenario::run(plan, &options, &show, &|| desk.control.stops())
                .map(drop)
                .map_err(Into::into),
        };
        follower.look();
        ended?;
    }
    Ok(())
}

fn plan_of(campaign: &Path) -> Result<SearchPlan, Box<dyn Error>> {
    Ok(SearchPlan::of_campaign(&hms_search::load(campaign)?, true)?)
}

fn compare(desk: &Desk, plan: &SearchPlan, follower: &Follower<'_>) -> Result<(), Box<dyn Error>> {
    let searches = plan.compared().map_or(0, |compared| compared.searches());
    let done = AtomicU64::new(0);
    let count = || {
        tell(desk, Found::Progress([done.fetch_add(1, Ordering::Relaxed), searches]));
        follower.look();
    };
    count();
    let show = |event| match event {
        scenario::Event::Phase(hms_search::SearchProgress {
            phase: Phase::Planned(estimate),
            ..
        }) => {
            tell(
                desk,
                Found::Cost(format!("In all they take {}.", hms_search::rough_time(estimate.time))),
            );
        }
        _ => follower.look_soon(),
    };
    scenario::compare_algorithms(plan, &follower.options(plan), &show, &count, &|| {
        desk.control.stops()
    })?;
    read_comparison(desk, &follower.folder);
    Ok(())
}

/// Reports the searches in a folder as they change.
struct Follower<'a> {
    desk: &'a Desk,
    folder: PathBuf,
    /// When to look next, and what has been reported.
    known: Mutex<(Instant, BTreeMap<PathBuf, Listed>)>,
}

impl<'a> Follower<'a> {
    fn new(desk: &'a Desk, folder: PathBuf) -> Self {
        Follower { desk, folder, known: Mutex::new((Instant::now(), BTreeMap::new())) }
    }

    fn options(&self, plan: &SearchPlan) -> Options {
        let start = if listing::within(&self.folder).is_empty() && !plan.is_in(&self.folder) {
            Start::Auto
        } else {
            Start::Resume
        };
        Options { out: Some(self.folder.clone()), start, ..Options::default() }
    }

    fn look_soon(&self) {
        if self.known.try_lock().is_ok_and(|known| known.0 <= Instant::now()) {
            self.look();
        }
    }

    fn look(&self) {
        let (next, known) = &mut *self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let mut changed = listing::within(&self.folder);
        // A search has no method yet in its first moment.
        changed.retain(|search| {
            search.seed.is_some()
                && !matches!(search.state, State::Comparison { .. })
                && (search.state == State::Unfinished || known.get(&search.folder) != Some(search))
        });
        known.extend(changed.iter().map(|search| (search.folder.clone(), search.clone())));

        read_searches(self.desk, changed);
        *next = Instant::now() + REFRESH;
    }
}
