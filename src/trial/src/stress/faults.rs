//! The faults that a stress search may inject: the cells of the grid in a scenario, their
//! strength and duration within a budget, and their words.
//!
//! With a strength S, a service is at most S times slower, a share of 1 − 1/S of its requests
//! fails, its calls are delayed by 250 ms × (S − 1), or a load has S times its rate. The
//! faults that pass by themselves have limits of their own, within which waiting is the right action.

use std::sync::Arc;

use hms_machine::format::compact;
use hms_machine::sort::SharedSort;
use hms_machine::{Duration, ServiceId};
use hms_scenario::model::grid::{Cell, Failure, Part};
use hms_scenario::model::{self, EpisodeKind as Kind, Route, Scenario};
use toml::{Table, Value};

use crate::ranked;
use crate::units::{percent, time_text};

/// Strength and duration are multiples of the budget's divided by this.
pub const LEVELS: u8 = 20;
/// The delay of calls for each unit of strength above 1.
const DELAY_MILLIS: f64 = 250.0;
/// A stall, a slow start and a slow check take at most this share of the time that bounds them.
const PASSING_SHARE: f64 = 0.8;
/// The default duration, unless the run is too short for it.
const DURATION: Duration = Duration::from_secs(20);
/// The time between the end of the warm-up and the faults, unless the run is too short for it.
const LEAD: Duration = Duration::from_secs(5);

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
    pub fn within(scenario: &Scenario) -> Budget {
        let third = Duration::from_nanos(measured_time(scenario).as_nanos() / 3);
        Budget { duration: DURATION.min(third), ..Budget::default() }
    }
}

/// A kind of fault, and the position of its service or load. A fault of a route strikes the
/// service's busiest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Site {
    /// What happens.
    pub kind: Kind,
    /// To which service or load.
    pub at: usize,
}

impl Site {
    /// The service that it affects, if it is only one.
    pub fn service(self) -> Option<usize> {
        self.kind.has_service().then_some(self.at)
    }

    /// Whether it affects one replica or one host.
    pub fn is_partial(self) -> bool {
        matches!(self.kind.part(), Some(Part::Replica | Part::Host)) || self.kind == Kind::SlowStart
    }

    /// Whether it can be weaker or stronger.
    pub fn has_strength(self) -> bool {
        matches!(self.kind.failure(), Some(Failure::FailsByChance | Failure::Slow))
            || self.kind == Kind::Surge
    }

    /// Whether its strength is a delay.
    pub fn is_delay(self) -> bool {
        matches!(self.kind, Kind::Stuck | Kind::SlowRoute | Kind::SlowCheck)
    }
}

/// Each cell of the grid wherever it can happen, and the surges and slow starts beside the grid.
fn sites_of(scenario: &Scenario, routes: &[Option<Route>]) -> Vec<Site> {
    let mut sites: Vec<Site> =
        (0..scenario.loads.len()).map(|at| Site { kind: Kind::Surge, at }).collect();
    for cell in Cell::all() {
        for &kind in cell.kinds().unwrap_or_default() {
            for (at, service) in scenario.services.iter().enumerate() {
                let can_happen = match cell.part {
                    // The only host has no other that could take over.
                    Part::Host => at == 0 && scenario.cluster.hosts.len() > 1,
                    // If the only replica is slow or fails, so does the service.
                    Part::Replica => match kind {
                        Kind::Down | Kind::Hang => true,
                        Kind::Stall => !service.external,
                        _ => service.replicas > 1,
                    },
                    Part::Route => routes[at].is_some(),
                    Part::Service | Part::HealthEndpoint => !service.external,
                    Part::Dependency => service.external,
                };
                sites.extend(can_happen.then_some(Site { kind, at }));
            }
        }
    }
    let own = (0..scenario.services.len()).filter(|at| !scenario.services[*at].external);
    sites.extend(own.map(|at| Site { kind: Kind::SlowStart, at }));

    if let Some(episodes) = &scenario.episodes {
        sites.retain(|site| !site.kind.is_rare() || episodes.is_possible(site.kind));
    }
    sites.shared_sort_by_key(|site| (site.service(), *site));
    sites.dedup();
    sites
}

/// One fault. Strength and duration are from 1 to [`LEVELS`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Fault {
    /// What happens where.
    pub site: Site,
    /// How strongly.
    pub strength: u8,
    /// For how long.
    pub duration: u8,
}

impl Fault {
    /// As strong and long as the budget allows.
    pub fn full(site: Site) -> Fault {
        Fault { site, strength: LEVELS, duration: LEVELS }
    }
}

/// Faults that begin together, in the order of their sites, which differ.
pub type Faults = Vec<Fault>;

/// The faults that a scenario may meet within a budget.
#[derive(Clone, Debug)]
pub struct FaultGrid {
    /// The limits of the faults.
    pub budget: Budget,
    /// Where they can happen.
    pub sites: Vec<Site>,
    /// The longest time from the crash of a host until it begins to boot.
    pub host_down: Duration,
    /// The scenario under its stack, and as its file states it.
    scenario: Arc<Scenario>,
    stated: Arc<Scenario>,
    /// For each service with several routes, the busiest.
    routes: Vec<Option<Route>>,
}

impl FaultGrid {
    /// The faults of a `scenario` under its stack, which its file has `stated` otherwise.
    pub fn new(scenario: Arc<Scenario>, stated: Arc<Scenario>, budget: Budget) -> FaultGrid {
        let busiest = |routes| ranked(routes, |route: &Route| route.share).into_iter().next();
        let routes: Vec<_> = scenario.routes().into_iter().map(busiest).collect();
        let sites = sites_of(&stated, &routes);

        // The boot counts as a part of the fault. An outage that lasted into the end of the run would
        // look like a collapse.
        let boot = scenario.cluster.hosts.iter().map(|host| host.boot.mean()).fold(0.0, f64::max);
        let before_boot = budget.duration.saturating_sub(Duration::from_nanos_f64(boot));
        let host_down = before_boot.max(budget.duration / u64::from(LEVELS));
        FaultGrid { budget, sites, host_down, scenario, stated, routes }
    }

    /// When all faults begin.
    pub fn start(&self) -> Duration {
        let scenario = &self.scenario;
        let tenth = Duration::from_millis(measured_time(scenario).as_nanos() / 10_000_000);
        scenario.run.warmup + LEAD.min(tenth)
    }

    /// A fault as the rules of a scenario that has been read.
    pub fn resolved(&self, fault: Fault) -> Vec<model::Fault> {
        let file = table([("fault", Value::Array(self.rules(fault)))]).to_string();
        hms_scenario::parse_faults(&file, &self.scenario).expect("the grid states valid faults")
    }

    /// The longest fault at a site. Users outlast the stall of a service, and that of a replica or a
    /// host may also end before a new replica could be ready.
    fn longest(&self, site: Site) -> Duration {
        let scenario = &self.stated;
        let patience = self.patience();
        let startup = |at: usize| scenario.slow_startup(ServiceId::from_index(at));
        let bound = match site.kind {
            Kind::ServiceStall => patience,
            Kind::Stall => patience.max(startup(site.at)),
            Kind::HostPause => {
                (0..scenario.services.len()).map(startup).fold(patience, Duration::max)
            }
            Kind::SlowStart => scenario.slowest_start(ServiceId::from_index(site.at)),
            Kind::HostDown => return self.host_down,
            _ => return self.budget.duration,
        };
        bound.mul_f64(PASSING_SHARE).min(self.budget.duration)
    }

    /// How long the most patient users wait.
    fn patience(&self) -> Duration {
        self.scenario.loads.iter().map(|load| load.deadline).max().unwrap_or_default()
    }

    /// The full fault at a site whose duration is nearest to `length`.
    pub fn lasting(&self, site: Site, length: Duration) -> Fault {
        let share = length.as_secs_f64() / self.longest(site).as_secs_f64();
        let duration = ((share * f64::from(LEVELS)).round() as u8).clamp(1, LEVELS);
        Fault { duration, ..Fault::full(site) }
    }

    /// Its duration, in whole seconds where the levels are that far apart.
    pub fn duration(&self, fault: Fault) -> Duration {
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
    pub fn strength(&self, fault: Fault) -> (&'static str, f64) {
        let share = f64::from(fault.strength) / f64::from(LEVELS);
        let factor = 1.0 + share * (self.budget.strength - 1.0);
        let rounded = |value: f64| (1e2 * value + 1e-9).floor() / 1e2;
        let site = fault.site;
        match (site.kind, site.kind.failure()) {
            (Kind::Surge, _) => ("surge (factor)", rounded(factor)),
            (Kind::SlowCheck, _) => {
                let slowest = self.scenario.slowest_check(ServiceId::from_index(site.at));
                let millis = 1e3 * share * PASSING_SHARE * slowest.as_secs_f64();
                ("delay (ms)", millis.round().max(1.0))
            }
            _ if site.is_delay() => {
                ("delay (ms)", (DELAY_MILLIS * (factor - 1.0)).round().max(1.0))
            }
            (_, Some(Failure::Slow)) => ("slowdown (factor)", rounded(factor)),
            (_, Some(Failure::FailsByChance)) => {
                ("share of errors", rounded(share * (1.0 - 1.0 / self.budget.strength)))
            }
            _ => ("duration (s)", self.duration(fault).as_secs_f64()),
        }
    }

    /// The route that a fault strikes, if it is one of a route.
    pub fn route(&self, site: Site) -> Option<&Route> {
        let is_of_route = site.kind.part() == Some(Part::Route);
        self.routes.get(site.at)?.as_ref().filter(|_| is_of_route)
    }

    /// A fault as the rules of a scenario's file.
    pub fn rules(&self, fault: Fault) -> Vec<Value> {
        let site = fault.site;
        if site.kind == Kind::SlowStart {
            // Every further start is as slow, so a stack that gives one up gains nothing by it.
            let crash = Fault::full(Site { kind: Kind::Down, ..site });
            let crash = self.rule(crash, Some(Duration::from_millis(1)));
            return vec![self.rule(fault, None).into(), crash.into()];
        }

        let rule = self.rule(fault, Some(self.duration(fault)));
        let Some(route) = self.route(site) else { return vec![rule.into()] };
        let operations = &self.scenario.services[site.at].operations;
        let at_operation = |position: &usize| {
            let mut rule = rule.clone();
            rule.insert("operation".to_owned(), operations[*position].name.as_str().into());
            rule.into()
        };
        route.operations.iter().map(at_operation).collect()
    }

    fn rule(&self, fault: Fault, length: Option<Duration>) -> Table {
        let site = fault.site;
        let (_, strength) = self.strength(fault);
        let delay = Some(("delay", format!("{strength}ms").into()));
        let (kind, parameter) = match site.kind {
            Kind::HostDown => ("crash", None),
            Kind::Outage if self.scenario.services[site.at].external => ("outage", None),
            Kind::Down | Kind::Outage => ("replica_down", None),
            Kind::FailFast | Kind::BrokenService | Kind::BrokenRoute => ("errors", None),
            Kind::Rejects => ("errors", Some(("retryable", false.into()))),
            Kind::Errors | Kind::Gray => ("gray", Some(("errors", strength.into()))),
            Kind::FlakyRoute => ("errors", Some(("share", strength.into()))),
            Kind::LossyHost => ("loss", Some(("share", strength.into()))),
            Kind::SlowService | Kind::SlowReplica => {
                ("regression", Some(("factor", strength.into())))
            }
            Kind::SlowHost => ("slow_cpu", Some(("speed", strength.recip().into()))),
            Kind::Stuck | Kind::SlowRoute => ("delay", delay),
            Kind::SlowCheck => ("slow_check", delay),
            Kind::Hang | Kind::Stall | Kind::ServiceHang | Kind::ServiceStall => ("hang", None),
            Kind::StuckRoute => ("delay", Some(("delay", duration_value(self.patience())))),
            Kind::HostPause => ("pause", None),
            Kind::Surge => ("surge", Some(("factor", strength.into()))),
            Kind::SlowStart => {
                ("slow_start", Some(("startup", duration_value(self.duration(fault)))))
            }
            Kind::Pair | Kind::Release | Kind::Drain | Kind::Overload => {
                unreachable!("no site has these")
            }
        };

        let service = || ("service", self.scenario.services[site.at].name.as_str().into());
        let target = match site.kind.part() {
            Some(Part::Host) => table([("random_nodes", 1.into())]),
            Some(Part::Replica) => table([service(), ("replica", "random".into())]),
            None if site.kind == Kind::Surge => table([("load", Value::Integer(site.at as i64))]),
            _ => table([service()]),
        };
        let common = [
            ("kind", kind.into()),
            ("at", duration_value(self.start())),
            ("target", target.into()),
        ];
        let length = length.map(|length| ("for", duration_value(length)));
        table(common.into_iter().chain(length).chain(parameter))
    }

    /// The faults as a clause: `orders-db is 2.3 times slower for 6 s`.
    pub fn clause(&self, faults: &[Fault]) -> String {
        faults.iter().map(|fault| self.clause_of(*fault)).collect::<Vec<_>>().join(" and ")
    }

    fn clause_of(&self, fault: Fault) -> String {
        let site = fault.site;
        let scenario = &self.scenario;
        let name = site.service().map_or("", |at| &scenario.services[at].name);
        let victim = match self.route(site) {
            Some(route) => format!("{} of {name}", route.name),
            None if site.kind.part() == Some(Part::Host) => "a host".to_owned(),
            None if site.is_partial() => format!("a replica of {name}"),
            None => name.to_owned(),
        };

        let (_, strength) = self.strength(fault);
        let factor = compact(strength);
        let share = percent(strength);
        let delay = time_text(strength / 1e3);
        let what = match (site.kind, site.kind.failure()) {
            (Kind::Down, _) => format!("{victim} crashes and restarts"),
            (Kind::HostDown, _) => format!("{victim} crashes and reboots"),
            (Kind::HostPause, _) => format!("{victim} pauses"),
            (Kind::LossyHost, _) => format!("{victim} loses {share} of its packets"),
            (Kind::Stall | Kind::ServiceStall, _) => format!("{victim} stalls"),
            (Kind::SlowStart, _) => format!("{victim} crashes and is not ready"),
            (Kind::Rejects, _) => format!("{victim} returns status 403 at once"),
            (Kind::SlowCheck, _) => format!("the health checks of {victim} are {delay} late"),
            _ if site.is_delay() => format!("calls to {victim} are delayed by {delay}"),
            (_, Some(Failure::Refuses)) => format!("{victim} is down"),
            (_, Some(Failure::Fails)) => format!("{victim} fails all requests at once"),
            (_, Some(Failure::FailsByChance)) => format!("{victim} fails {share} of its requests"),
            (_, Some(Failure::Slow)) => format!("{victim} is {factor} times slower"),
            (_, Some(Failure::Silent)) => format!("{victim} hangs"),
            (_, None) if scenario.loads.len() == 1 => format!("the load is {factor} times higher"),
            (_, None) => {
                format!("the load {} is {factor} times higher", scenario.loads[site.at].name)
            }
        };

        let link = if matches!(site.kind, Kind::Down | Kind::HostDown) { "after" } else { "for" };
        format!("{what} {link} {}", time_text(self.duration(fault).as_secs_f64()))
    }
}

/// The faults with one more, which replaces one at the same site.
pub fn with_fault(mut faults: Faults, fault: Fault) -> Faults {
    faults.retain(|other| other.site != fault.site);
    faults.push(fault);
    faults.sort();
    faults
}

fn measured_time(scenario: &Scenario) -> Duration {
    scenario.run.duration.saturating_sub(scenario.run.warmup)
}

/// A time as a scenario's file states it, in whole milliseconds.
pub fn duration_value(duration: Duration) -> Value {
    let millis = duration.as_nanos().div_ceil(1_000_000);
    if millis.is_multiple_of(1_000) {
        format!("{}s", millis / 1_000)
    } else {
        format!("{millis}ms")
    }
    .into()
}

fn table<'a>(entries: impl IntoIterator<Item = (&'a str, Value)>) -> Table {
    entries.into_iter().map(|(key, value)| (key.to_owned(), value)).collect()
}
