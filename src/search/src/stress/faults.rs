//! The faults of the [grid](FaultGrid) as runs: their files, their order, and random ones.

use std::ops::Deref;

use hms_evolve::Rng;
use hms_inputs::plausibility::utilization;
use hms_inputs::{InputError, Inputs, Texts};
use hms_machine::Duration;
use hms_machine::sort::SharedSort;
use hms_scenario::model::EpisodeKind as Kind;
use hms_scenario::model::grid::Part;
pub use hms_trial::stress::faults::Budget;
pub(crate) use hms_trial::stress::faults::{Fault, Faults, LEVELS, Site, with_fault};
use hms_trial::stress::faults::{FaultGrid, duration_value};
use toml::{Table, Value};

use crate::alterations::scale_load;

/// A boot and a start of a replica that need no extra time to recover.
const QUICK_RESTART: Duration = Duration::from_secs(35);

/// The faults that a scenario may meet within a budget.
#[derive(Clone, Debug)]
pub(crate) struct FaultSpace {
    /// Its first sites are those that bring a service nearest to its capacity.
    grid: FaultGrid,
    /// The scenario with its own faults.
    pub(crate) original: Inputs,
    /// The scenario's file without its faults.
    file: Table,
    /// For each service, the share of its capacity that the load needs.
    utilization: Vec<f64>,
}

impl Deref for FaultSpace {
    type Target = FaultGrid;

    fn deref(&self) -> &FaultGrid {
        &self.grid
    }
}

impl FaultSpace {
    pub(crate) fn new(inputs: &Inputs, budget: Budget) -> FaultSpace {
        let scenario = inputs.scenario();
        let mut file: Table =
            inputs.scenario_text().parse().expect("the scenario was parsed before");
        file.remove("fault");
        file.remove("swarm");
        file.remove("episodes");

        let grid = FaultGrid::new(scenario.clone(), inputs.stated_scenario().clone(), budget);
        let mut sites = grid.sites.clone();
        let utilization = utilization(scenario);
        let mut space = FaultSpace { grid, original: inputs.clone(), file, utilization };
        sites.shared_sort_by(|first, second| {
            space.pressure(*second).total_cmp(&space.pressure(*first))
        });
        space.grid.sites = sites;
        space
    }

    /// The same without the faults that fail more of a service's requests than the strength allows.
    pub(crate) fn within_strength(mut self) -> FaultSpace {
        let most = 1.0 - 1.0 / self.budget.strength;
        let mut sites = self.sites.clone();
        sites.retain(|site| match site.kind {
            Kind::Outage | Kind::BrokenService | Kind::ServiceHang => false,
            Kind::BrokenRoute | Kind::StuckRoute => {
                self.route(*site).is_some_and(|route| route.share <= most)
            }
            _ => true,
        });
        self.grid.sites = sites;
        self
    }

    /// The same in runs that end this time after the longest fault and the slowest restart. Where
    /// the scenario does not fit into such a run, its own length stays.
    pub(crate) fn with_time_to_recover(self, time: Duration) -> FaultSpace {
        let scenario = self.original.scenario();
        let boots = scenario.cluster.hosts.iter().map(|host| host.boot.quantile(0.99));
        let starts = scenario.services.iter().map(|service| service.startup.quantile(0.99));
        let restart = boots.fold(0.0, f64::max) + starts.fold(0.0, f64::max);
        // The usual time has room for a quick restart.
        let restart = Duration::from_secs((restart / 1e9) as u64).saturating_sub(QUICK_RESTART);
        let length = self.start() + self.budget.duration + restart + time;
        let mut changed = self.clone();
        changed.grid.host_down = self.budget.duration;
        let run = changed.file.entry("run").or_insert_with(|| Value::Table(Table::new()));
        let run = run.as_table_mut().expect("the scenario was parsed before");
        run.insert("duration".to_owned(), duration_value(length));
        // The end of a run is judged by its last samples.
        run.insert("sample_every".to_owned(), "1s".into());
        if changed.inputs(&[], 1.0).is_ok() { changed } else { self }
    }

    /// An estimate of the utilization of the busiest service under a full fault.
    pub(crate) fn pressure(&self, site: Site) -> f64 {
        let busiest = self.utilization.iter().copied().fold(0.0, f64::max);
        let own = site.service().map_or(busiest, |service| self.utilization[service]);
        let without_one = |count: usize| count as f64 / (count as f64 - 1.0).max(0.5);
        let scenario = self.original.scenario();
        match (site.kind, site.kind.part()) {
            (Kind::SlowService, _) => own * self.budget.strength,
            (Kind::Surge, _) => {
                own * (1.0 + (self.budget.strength - 1.0) / scenario.loads.len() as f64)
            }
            // Retries, or the loss of a share of the replicas.
            (Kind::Errors | Kind::Stuck | Kind::ServiceStall, _) => {
                own * self.budget.strength.sqrt()
            }
            (Kind::HostDown, _) => own * without_one(scenario.cluster.hosts.len()),
            (kind, Some(Part::Replica)) if kind != Kind::Stall => {
                own * without_one(scenario.services[site.at].replicas as usize)
            }
            _ => own,
        }
    }

    /// Faults with uniformly drawn number, sites, strengths and durations.
    pub(crate) fn draw(&self, rng: &mut Rng) -> Faults {
        let count = 1 + rng.below(self.budget.faults);
        (0..count).fold(Faults::new(), |faults, _| with_fault(faults, self.draw_one(rng)))
    }

    pub(crate) fn draw_one(&self, rng: &mut Rng) -> Fault {
        let site = self.sites[rng.below(self.sites.len())];
        let mut level = || 1 + rng.below(LEVELS.into()) as u8;
        let strength = if site.has_strength() { level() } else { LEVELS };
        Fault { site, strength, duration: level() }
    }

    /// The scenario's file with these faults in place of its own, and with its loads multiplied.
    pub(crate) fn file(&self, faults: &[Fault], load: f64) -> Table {
        let mut file = self.file.clone();
        let mut rules: Vec<Value> = faults.iter().flat_map(|fault| self.rules(*fault)).collect();
        if load != 1.0 {
            rules.extend(scale_load(self.original.scenario(), &mut file, load));
        }
        file.insert("fault".to_owned(), Value::Array(rules));
        file
    }

    /// The inputs of [`FaultSpace::file`].
    pub(crate) fn inputs(&self, faults: &[Fault], load: f64) -> Result<Inputs, InputError> {
        let texts = Texts {
            scenario: self.file(faults, load).to_string(),
            files: self.original.files().to_vec(),
            stack: self.original.stack_text().to_owned(),
        };
        Inputs::from_texts(texts, self.original.seed(), self.original.detail())
    }
}
