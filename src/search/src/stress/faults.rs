//! The faults that a stress search may inject: their kinds and targets in a scenario, their
//! strength and duration within a budget, and their words.
//!
//! With a strength S, a service is at most S times slower, a share of 1 − 1/S of its requests
//! fails, its calls are delayed by 250 ms × (S − 1), or a load has S times its rate. The
//! faults that pass by themselves have limits of their own, within which waiting is the right action.

use hms_evolve::Rng;
use hms_inputs::plausibility::utilization;
use hms_inputs::{InputError, Inputs, Texts};
use hms_machine::format::compact;
use hms_machine::sort::SharedSort;
use hms_machine::{Duration, ServiceId};
use hms_scenario::model::Scenario;
use hms_study::units::{percent, time_text};
use toml::{Table, Value};

use crate::alterations::{scale_load, table};

/// Strength and duration are multiples of the budget's divided by this.
pub(crate) const LEVELS: u8 = 20;
/// The delay of calls for each unit of strength above 1.
const DELAY_MILLIS: f64 = 250.0;
/// A stall, a slow start and a slow check take at most this share of the time that bounds them.
const PASSING_SHARE: f64 = 0.8;
/// The default duration, unless the run is too short for it.
const DURATION: Duration = Duration::from_secs(20);
/// The time between the end of the warm-up and the faults, unless the run is too short for it.
const LEAD: Duration = Duration::from_secs(5);

/// A boot and a start of a replica that need no extra time to recover.
const QUICK_RESTART: Duration = Duration::from_secs(35);

/// The limits of the faults in one run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Budget {
    /// The most faults at once.
    pub faults: usize,
    /// The greatest factor by which a service is slower or a load is higher. With 3, up to two
    /// thirds of the requests fail, and calls are delayed by up to 500 ms.
    pub strength: f64,
    /// The longest duration.
    pub duration: Duration,
}

impl Default for Budget {
    fn default() -> Budget {
        Budget { faults: 2, strength: 3.0, duration: DURATION }
    }
}

impl Budget {
    /// The default, with faults that leave two thirds of the scenario's run for the recovery.
    pub(crate) fn within(scenario: &Scenario) -> Budget {
        let third = Duration::from_nanos(measured_time(scenario).as_nanos() / 3);
        Budget { duration: DURATION.min(third), ..Budget::default() }
    }
}

/// What a fault does, and to the service or load at which position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Site {
    Slow(usize),
    Errors(usize),
    Delay(usize),
    SlowReplica(usize),
    ReplicaErrors(usize),
    ReplicaHangs(usize),
    ReplicaDown(usize),
    Surge(usize),
    HostDown,
    Stall(usize),
    ReplicaStalls(usize),
    SlowStart(usize),
    SlowChecks(usize),
    HostPause,
    ReplicaFailsFast(usize),
}

impl Site {
    /// The service that it affects, if it is only one.
    pub(crate) fn service(self) -> Option<usize> {
        match self {
            Site::Slow(service)
            | Site::Errors(service)
            | Site::Delay(service)
            | Site::SlowReplica(service)
            | Site::ReplicaErrors(service)
            | Site::ReplicaHangs(service)
            | Site::ReplicaDown(service)
            | Site::Stall(service)
            | Site::ReplicaStalls(service)
            | Site::SlowStart(service)
            | Site::SlowChecks(service)
            | Site::ReplicaFailsFast(service) => Some(service),
            Site::Surge(_) | Site::HostDown | Site::HostPause => None,
        }
    }

    /// Whether it affects one replica or one host.
    pub(crate) fn is_partial(self) -> bool {
        !matches!(
            self,
            Site::Slow(_)
                | Site::Errors(_)
                | Site::Delay(_)
                | Site::Surge(_)
                | Site::Stall(_)
                | Site::SlowChecks(_)
        )
    }

    pub(crate) fn has_strength(self) -> bool {
        !matches!(
            self,
            Site::ReplicaHangs(_)
                | Site::ReplicaDown(_)
                | Site::HostDown
                | Site::Stall(_)
                | Site::ReplicaStalls(_)
                | Site::SlowStart(_)
                | Site::HostPause
                | Site::ReplicaFailsFast(_)
        )
    }
}

/// One fault. Strength and duration are from 1 to [`LEVELS`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Fault {
    pub(crate) site: Site,
    pub(crate) strength: u8,
    pub(crate) duration: u8,
}

impl Fault {
    /// As strong and long as the budget allows.
    pub(crate) fn full(site: Site) -> Fault {
        Fault { site, strength: LEVELS, duration: LEVELS }
    }
}

/// Faults that begin together, in the order of their sites, which differ.
pub(crate) type Faults = Vec<Fault>;

/// The faults that a scenario may meet within a budget.
#[derive(Clone, Debug)]
pub(crate) struct FaultSpace {
    pub(crate) budget: Budget,
    /// Those that bring a service nearest to its capacity come first.
    pub(crate) sites: Vec<Site>,
    /// The scenario with its own faults.
    pub(crate) original: Inputs,
    /// The scenario's file without its faults.
    file: Table,
    /// For each service, the share of its capacity that the load needs.
    utilization: Vec<f64>,
    /// The longest time from the crash of a host until it begins to boot.
    host_down: Duration,
}

impl FaultSpace {
    pub(crate) fn new(inputs: &Inputs, budget: Budget) -> FaultSpace {
        let scenario = inputs.scenario();
        let mut file: Table =
            inputs.scenario_text().parse().expect("the scenario was parsed before");
        file.remove("fault");
        file.remove("swarm");
        file.remove("episodes");
        let mut sites: Vec<Site> = (0..scenario.loads.len()).map(Site::Surge).collect();
        // The only host has no other that could take over.
        if scenario.cluster.hosts.len() > 1 {
            sites.extend([Site::HostDown, Site::HostPause]);
        }
        for (at, service) in scenario.services.iter().enumerate() {
            sites.extend([Site::Slow(at), Site::Errors(at), Site::Delay(at), Site::Stall(at)]);
            sites.extend([Site::ReplicaHangs(at), Site::ReplicaDown(at)]);
            if !service.external {
                sites.extend([Site::ReplicaStalls(at), Site::SlowStart(at), Site::SlowChecks(at)]);
            }
            if service.replicas > 1 {
                sites.extend([
                    Site::SlowReplica(at),
                    Site::ReplicaErrors(at),
                    Site::ReplicaFailsFast(at),
                ]);
            }
        }
        let utilization = utilization(scenario);
        // The boot counts as a part of the fault. An outage that lasted into the end of the run would
        // look like a collapse.
        let boot = scenario.cluster.hosts.iter().map(|host| host.boot.mean()).fold(0.0, f64::max);
        let before_boot = budget.duration.saturating_sub(Duration::from_nanos_f64(boot));
        let host_down = before_boot.max(budget.duration / u64::from(LEVELS));
        let mut space = FaultSpace {
            budget,
            sites: Vec::new(),
            original: inputs.clone(),
            file,
            utilization,
            host_down,
        };
        sites.shared_sort_by(|first, second| {
            space.pressure(*second).total_cmp(&space.pressure(*first))
        });
        space.sites = sites;
        space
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
        let mut changed = FaultSpace { host_down: self.budget.duration, ..self.clone() };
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
        match site {
            Site::Slow(_) => own * self.budget.strength,
            Site::Surge(_) => {
                own * (1.0 + (self.budget.strength - 1.0) / scenario.loads.len() as f64)
            }
            // Retries, or the loss of a share of the replicas.
            Site::Errors(_) | Site::Delay(_) | Site::Stall(_) => own * self.budget.strength.sqrt(),
            Site::SlowReplica(service)
            | Site::ReplicaErrors(service)
            | Site::ReplicaHangs(service)
            | Site::ReplicaFailsFast(service)
            | Site::ReplicaDown(service) => {
                own * without_one(scenario.services[service].replicas as usize)
            }
            Site::HostDown => own * without_one(scenario.cluster.hosts.len()),
            Site::ReplicaStalls(_) | Site::SlowStart(_) | Site::SlowChecks(_) | Site::HostPause => {
                own
            }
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

    /// When all faults begin.
    pub(crate) fn start(&self) -> Duration {
        let scenario = self.original.scenario();
        let tenth = Duration::from_millis(measured_time(scenario).as_nanos() / 10_000_000);
        scenario.run.warmup + LEAD.min(tenth)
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

    /// The longest fault at a site. Users outlast the stall of a service, and that of a replica or a
    /// host may also end before a new replica could be ready.
    fn longest(&self, site: Site) -> Duration {
        let scenario = self.original.stated_scenario();
        let patience = scenario.loads.iter().map(|load| load.deadline).max().unwrap_or_default();
        let startup = |at: usize| scenario.slow_startup(ServiceId::from_index(at));
        let bound = match site {
            Site::Stall(_) => patience,
            Site::ReplicaStalls(at) => patience.max(startup(at)),
            Site::HostPause => {
                (0..scenario.services.len()).map(startup).fold(patience, Duration::max)
            }
            Site::SlowStart(at) => scenario.slowest_start(ServiceId::from_index(at)),
            Site::HostDown => return self.host_down,
            _ => return self.budget.duration,
        };
        bound.mul_f64(PASSING_SHARE).min(self.budget.duration)
    }

    /// Its duration, in whole seconds where the levels are that far apart.
    pub(crate) fn duration(&self, fault: Fault) -> Duration {
        let step = self.longest(fault.site).as_secs_f64() / f64::from(LEVELS);
        let unit = if step >= 1.0 {
            1e3
        } else if step >= 0.1 {
            1e2
        } else {
            1.0
        };
        let millis = (1e3 * step * f64::from(fault.duration) / unit + 1e-9).floor() * unit;
        Duration::from_millis((millis as u64).max(1))
    }

    /// The name of a fault's strength, and its value in that unit.
    pub(crate) fn strength(&self, fault: Fault) -> (&'static str, f64) {
        let share = f64::from(fault.strength) / f64::from(LEVELS);
        let factor = 1.0 + share * (self.budget.strength - 1.0);
        let rounded = |value: f64| (1e2 * value + 1e-9).floor() / 1e2;
        match fault.site {
            Site::Slow(_) | Site::SlowReplica(_) => ("slowdown (factor)", rounded(factor)),
            Site::Surge(_) => ("surge (factor)", rounded(factor)),
            Site::Errors(_) | Site::ReplicaErrors(_) => {
                ("share of errors", rounded(share * (1.0 - 1.0 / self.budget.strength)))
            }
            Site::Delay(_) => ("delay (ms)", (DELAY_MILLIS * (factor - 1.0)).round().max(1.0)),
            Site::SlowChecks(at) => {
                let slowest = self.original.scenario().slowest_check(ServiceId::from_index(at));
                (
                    "delay (ms)",
                    (1e3 * share * PASSING_SHARE * slowest.as_secs_f64()).round().max(1.0),
                )
            }
            Site::ReplicaHangs(_)
            | Site::ReplicaDown(_)
            | Site::HostDown
            | Site::Stall(_)
            | Site::ReplicaStalls(_)
            | Site::SlowStart(_)
            | Site::ReplicaFailsFast(_)
            | Site::HostPause => ("duration (s)", self.duration(fault).as_secs_f64()),
        }
    }

    fn rules(&self, fault: Fault) -> Vec<Value> {
        let Site::SlowStart(service) = fault.site else {
            return vec![self.rule(fault, Some(self.duration(fault)))];
        };
        // Every further start is as slow, so a stack that gives one up gains nothing by it.
        let crash = Fault::full(Site::ReplicaDown(service));
        vec![self.rule(fault, None), self.rule(crash, Some(Duration::from_millis(1)))]
    }

    fn rule(&self, fault: Fault, length: Option<Duration>) -> Value {
        let (_, strength) = self.strength(fault);
        let (kind, parameter) = match fault.site {
            Site::Slow(_) | Site::SlowReplica(_) => {
                ("regression", Some(("factor", strength.into())))
            }
            Site::Errors(_) | Site::ReplicaErrors(_) => ("gray", Some(("errors", strength.into()))),
            Site::Delay(_) => ("delay", Some(("delay", format!("{strength}ms").into()))),
            Site::Surge(_) => ("surge", Some(("factor", strength.into()))),
            Site::ReplicaHangs(_) | Site::Stall(_) | Site::ReplicaStalls(_) => ("hang", None),
            Site::SlowStart(_) => {
                ("slow_start", Some(("startup", duration_value(self.duration(fault)))))
            }
            Site::SlowChecks(_) => ("slow_check", Some(("delay", format!("{strength}ms").into()))),
            Site::ReplicaFailsFast(_) => ("errors", None),
            Site::HostPause => ("pause", None),
            Site::ReplicaDown(_) => ("replica_down", None),
            Site::HostDown => ("crash", None),
        };
        let service =
            |at: usize| ("service", self.original.scenario().services[at].name.as_str().into());
        let target = match fault.site {
            Site::Slow(at)
            | Site::Errors(at)
            | Site::Delay(at)
            | Site::Stall(at)
            | Site::SlowStart(at)
            | Site::SlowChecks(at) => table([service(at)]),
            Site::SlowReplica(at)
            | Site::ReplicaErrors(at)
            | Site::ReplicaFailsFast(at)
            | Site::ReplicaHangs(at)
            | Site::ReplicaStalls(at)
            | Site::ReplicaDown(at) => table([service(at), ("replica", "random".into())]),
            Site::Surge(load) => table([("load", Value::Integer(load as i64))]),
            Site::HostDown | Site::HostPause => table([("random_nodes", 1.into())]),
        };
        let common = [
            ("kind", kind.into()),
            ("at", duration_value(self.start())),
            ("target", target.into()),
        ];
        let length = length.map(|length| ("for", duration_value(length)));
        table(common.into_iter().chain(length).chain(parameter)).into()
    }

    /// The faults as a clause: `orders-db is 2.3 times slower for 6 s`.
    pub(crate) fn clause(&self, faults: &[Fault]) -> String {
        let scenario = self.original.scenario();
        let clause = |fault: &Fault| {
            let name = fault.site.service().map_or("", |at| &scenario.services[at].name);
            let (_, strength) = self.strength(*fault);
            let factor = compact(strength);
            let share = percent(strength);
            let what = match fault.site {
                Site::Slow(_) => format!("{name} is {factor} times slower"),
                Site::Errors(_) => format!("{name} fails {share} of its requests"),
                Site::Delay(_) => {
                    format!("calls to {name} are delayed by {}", time_text(strength / 1e3))
                }
                Site::SlowReplica(_) => format!("a replica of {name} is {factor} times slower"),
                Site::ReplicaErrors(_) => {
                    format!("a replica of {name} fails {share} of its requests")
                }
                Site::ReplicaHangs(_) => format!("a replica of {name} hangs"),
                Site::ReplicaDown(_) => format!("a replica of {name} crashes and restarts"),
                Site::Surge(_) if scenario.loads.len() == 1 => {
                    format!("the load is {factor} times higher")
                }
                Site::Surge(at) => {
                    format!("the load {} is {factor} times higher", scenario.loads[at].name)
                }
                Site::HostDown => "a host crashes and reboots".to_owned(),
                Site::Stall(_) => format!("{name} stalls"),
                Site::ReplicaStalls(_) => format!("a replica of {name} stalls"),
                Site::SlowStart(_) => format!("a replica of {name} crashes and is not ready"),
                Site::SlowChecks(_) => {
                    format!("the health checks of {name} are {} late", time_text(strength / 1e3))
                }
                Site::ReplicaFailsFast(_) => {
                    format!("a replica of {name} fails all requests at once")
                }
                Site::HostPause => "a host pauses".to_owned(),
            };
            let restarts = matches!(fault.site, Site::ReplicaDown(_) | Site::HostDown);
            let link = if restarts { "after" } else { "for" };
            format!("{what} {link} {}", time_text(self.duration(*fault).as_secs_f64()))
        };
        faults.iter().map(clause).collect::<Vec<_>>().join(" and ")
    }
}

/// The faults with one more, which replaces one at the same site.
pub(crate) fn with_fault(mut faults: Faults, fault: Fault) -> Faults {
    faults.retain(|other| other.site != fault.site);
    faults.push(fault);
    faults.sort();
    faults
}

fn measured_time(scenario: &Scenario) -> Duration {
    scenario.run.duration.saturating_sub(scenario.run.warmup)
}

fn duration_value(duration: Duration) -> Value {
    let millis = duration.as_nanos().div_ceil(1_000_000);
    if millis.is_multiple_of(1_000) {
        format!("{}s", millis / 1_000)
    } else {
        format!("{millis}ms")
    }
    .into()
}
