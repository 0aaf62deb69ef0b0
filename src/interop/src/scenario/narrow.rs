//! Replaces assumed ranges by what metrics, traces at several loads, runtimes and sizes of pools show.

use hms_machine::format::counted;
use hms_machine::protocol::Protocol;
use hms_machine::sorted::SortedSet;

use super::plan::{CORES_MIN, Plan, ServicePlan};
use super::ranges::{Range, mean_latencies, percentages};
use super::text::{self, number};
use super::work::Work;
use super::{Notes, Options, connections};
use crate::model::{Model, QUOTA_PERIOD, Role, Service};
use crate::note::{Note, NoteKind};
use crate::settings::names::Names;
use crate::settings::{Pool, SystemSettings};
use crate::traces::Runtime;
use crate::usage::Usage;

/// The ample ends are a tenth busy, so they are still ample at this many times the traced load.
const AMPLE_PEAK: f64 = 3.0;
/// A replica that used more of its limit would not be calm, as where an autoscaler had added pods.
const CPU_BUSY_MAX: f64 = 0.85;
/// An assumed load keeps a pool at most this busy.
const ASSUMED_BUSY_MAX: f64 = 0.7;
/// The report shows the model's CPU use beside the measured one if they differ by this share.
const DIFFERENCE_SHOWN: f64 = 0.1;
/// The fewest workers of a large pool: requests may wait for one of HikariCP's ten connections.
const LARGE_POOL_MIN: u32 = 10;
/// A small pool has at most so many workers, or so many times the requests in progress at the peak
/// if that is more. Both were chosen by hand; `tests/cli/bookshop.rs` checks them on gunicorn.
const SMALL_POOL_MAX: u32 = 16;
const SMALL_POOL_HEADROOM: f64 = 2.0;
/// The defaults of uWSGI's `--listen` and of gunicorn's `--backlog`.
const BACKLOG: [u32; 2] = [100, 2_048];

/// Sets the measured work. It comes before the ranges, since it leaves less time for queueing.
pub(super) fn set_work(plan: &mut Plan<'_>, model: &Model, usage: &Usage, notes: &mut Notes) {
    let room = usage.peak.map_or(1.0, |peak| (peak.factor / AMPLE_PEAK).max(1.0));
    let mut measured = Vec::new();
    let mut differing = Vec::new();
    for (index, (service, plan)) in model.services.iter().zip(&mut plan.services).enumerate() {
        let ranges = &mut plan.ranges;
        ranges.workers.high = (room * f64::from(ranges.workers.high)) as u32;
        ranges.workers.low = ranges.workers.high;
        let Some(cores) = usage.cores.get(&index).filter(|_| plan.rate > 0.0) else {
            if plan.throttled.is_none() {
                ranges.work.low /= room;
                ranges.work.high /= room;
            }
            continue;
        };
        let modelled = fit_work(service, plan, 1e9 * cores / plan.rate) * plan.rate / 1e9;
        measured.push(format!("{} {}", service.name, cpu_use(plan, *cores)));
        if (modelled / cores - 1.0).abs() > DIFFERENCE_SHOWN {
            differing.push(format!("{} {}", service.name, cpu_use(plan, modelled)));
        }
    }
    notes.list(NoteKind::Measured, "CPU use (`work`)", &measured);
    let heading = "CPU use that differs from your metrics, so that latencies match the traces";
    notes.list(NoteKind::Assumed, heading, &differing);
}

/// Returns the mean work that the service gets; both in ns.
fn fit_work(service: &Service, plan: &mut ServicePlan<'_>, wanted: f64) -> f64 {
    let limit = plan.declared.and_then(|declared| declared.cpu_limit);
    if let Some(throttled) = &mut plan.throttled {
        let quotas = &throttled.measured.work;
        // Throttling shows only the ratio of work and limit, so the work gives the limit.
        if limit.is_none() {
            let own = throttled.measured.own_times.iter().map(|times| times.mean());
            let most = own.fold(f64::MAX, f64::min) / quotas.usual();
            throttled.cores =
                ((wanted / quotas.mean()).min(most) / QUOTA_PERIOD).clamp(CORES_MIN, 1.0);
            plan.ranges.work.low = quotas.usual() * throttled.cores * QUOTA_PERIOD;
            plan.ranges.work.high = plan.ranges.work.low;
        }
        return quotas.mean() * throttled.cores * QUOTA_PERIOD;
    }
    let cores = limit.unwrap_or(f64::INFINITY) * f64::from(plan.replicas);
    let mut most = 1e9 * CPU_BUSY_MAX * cores / plan.rate;
    // Throttling that could not be fitted stays in the waits. So that it does not count twice, a
    // batch of calls must fit into the quota beside the other requests.
    if service.throttling.is_some() {
        most = most.min(cores * QUOTA_PERIOD / (plan.batch + plan.rate * QUOTA_PERIOD / 1e9));
    }
    let work = Work::fit(service, wanted.min(most), limit);
    let mean = work.mean(service);
    let mut source = format!("measured: a CPU use of {}", cpu_use(plan, wanted * plan.rate / 1e9));
    if mean < (1.0 - DIFFERENCE_SHOWN) * wanted {
        source += ", as far as the traced times allow";
    }
    plan.ranges.work = Range::new([mean; 2], source);
    plan.measured_work = Some(work);
    mean
}

/// The cores of a whole service, as a share of its limits if it has any.
fn cpu_use(plan: &ServicePlan<'_>, cores: f64) -> String {
    match plan.declared.and_then(|declared| declared.cpu_limit) {
        Some(limit) => format!("{:.1} %", 100.0 * cores / limit / f64::from(plan.replicas)),
        None => format!("{} cores", number(cores)),
    }
}

/// Narrows the widened ranges.
pub(super) fn ranges(
    plan: &mut Plan<'_>,
    model: &Model,
    options: &Options,
    settings: &SystemSettings,
    notes: &mut Notes,
) {
    set_peaks(&mut plan.peaks, model, &options.usage, notes);
    bound_queueing(plan, model, notes);
    let busy_ends: Vec<u32> = plan.services.iter().map(|plan| plan.ranges.workers.low).collect();
    fit_runtimes(plan, model);
    set_worker_processes(plan, model, notes);
    set_backlogs(plan, model, notes);
    let processes = set_pools(plan, model, &settings.pools, notes);
    let hikari = hikari_sizes(plan, model, settings, notes);
    let known = |index: usize| connections::Known {
        busy_end: busy_ends[index],
        processes: processes[index],
        hikari: hikari[index],
    };
    let known: Vec<_> = (0..model.services.len()).map(known).collect();
    connections::limit_workers(plan, model, &known, options.sampling, notes);
}

fn set_peaks(peaks: &mut [Range<f64>], model: &Model, usage: &Usage, notes: &mut Notes) {
    let Some(mut assumed) = peaks.first().map(|peak| peak.high) else { return };
    if let Some(loads) = &model.periods.loads {
        assumed = assumed.min(*loads.end());
    }
    let (high, kind, reason) = match usage.peak {
        Some(peak) if peak.is_complete || peak.factor > assumed => {
            (peak.factor, NoteKind::Measured, "the highest request rates")
        }
        Some(_) | None if assumed < peaks[0].high => {
            (assumed, NoteKind::Assumed, "the highest traced load")
        }
        Some(_) => return notes.assumed("the `peak`, since the request rates cover less than 6 h"),
        None => return,
    };
    let high = (100.0 * high).round() / 100.0;
    let word = if kind == NoteKind::Measured { "measured" } else { "assumed" };
    peaks.fill(Range::new([1.0, high], format!("{word}: up to {reason}")));
    let text = format!("a `peak` of {high} times the modelled load, from {reason}");
    notes.push(Note::new(kind, text, None));
}

/// Rules out the pools that would have slowed down more between the traced loads.
fn bound_queueing(plan: &mut Plan<'_>, model: &Model, notes: &mut Notes) {
    let Some(loads) = &model.periods.loads else { return };
    let mut narrowed = Vec::new();
    for (service, plan) in model.services.iter().zip(&mut plan.services) {
        let growth = model.periods.growth.get(&service.name);
        let Some((calm, growth)) = plan.calm.zip(growth) else { continue };
        // Queueing grows at least in proportion to the load.
        let queueing = growth / 1e9 / (1.0 - loads.start());
        let workers = &mut plan.ranges.workers;
        let fewest = calm.fewest_workers(1.0, queueing / calm.latency, 1.0).min(workers.high);
        if fewest > workers.low {
            let busy = percentages([workers.high, fewest].map(|count| calm.utilization(count)));
            let source = format!("assumed: {busy} busy; fewer contradict the lighter traced load");
            *workers = Range::new([fewest, workers.high], source);
            narrowed.push(format!("{} {fewest}", service.name));
        }
    }
    let heading = "the fewest `workers` that agree with the latencies at several loads";
    notes.list(NoteKind::Measured, heading, &narrowed);
}

/// Keeps the part of each range of workers that is usual in the service's language.
fn fit_runtimes(plan: &mut Plan<'_>, model: &Model) {
    let peak = plan.peaks.iter().map(|peak| peak.high).fold(1.0, f64::max);
    for (service, plan) in model.services.iter().zip(&mut plan.services) {
        let (Some(runtime), Role::Server) = (service.concurrency.runtime, service.role) else {
            continue;
        };

        // A library inside the process starts a span only once the request has a worker.
        let replicas = plan.replicas.max(service.replicas.unwrap_or(1));
        let low = plan.ranges.workers.low.max(service.concurrency.fewest_workers(replicas));
        let high = plan.ranges.workers.high.max(low);

        let (ends, pools) = match runtime {
            Runtime::Tasks => ([high; 2], "no pool"),
            Runtime::LargePool => ([low.max(LARGE_POOL_MIN).min(high), high], "a large pool"),
            Runtime::SmallPool => {
                let in_progress = low.max(plan.peak.div_ceil(plan.replicas));
                let roomy = (SMALL_POOL_HEADROOM * peak * f64::from(in_progress)) as u32;
                ([low, roomy.max(SMALL_POOL_MAX).min(high)], "a small pool")
            }
        };
        let source = format!("assumed: servers in its language mostly have {pools}");
        plan.ranges.workers = Range::new(ends, source);
    }
}

fn set_worker_processes(plan: &mut Plan<'_>, model: &Model, notes: &mut Notes) {
    let mut found = Vec::new();
    for (service, plan) in model.services.iter().zip(&mut plan.services) {
        let Some(workers) = service.concurrency.worker_processes(plan.replicas) else { continue };
        // Otherwise the processes may be replicas that an autoscaler had added.
        if service.replicas == Some(plan.replicas)
            && plan.calm.is_some_and(|calm| workers >= calm.fewest_possible_workers())
        {
            let all = workers * plan.replicas;
            let source = format!("inferred: {all} processes, each with one request at a time");
            plan.ranges.workers = Range::new([workers; 2], source);
            assume_backlog(plan);
            found.push(format!("{} {workers}", service.name));
        }
    }
    let heading = "`workers` of a replica, from processes that serve one request at a time";
    notes.list(NoteKind::Measured, heading, &found);
}

/// Sets the workers and the queue of the servers whose spans show handovers.
fn set_backlogs(plan: &mut Plan<'_>, model: &Model, notes: &mut Notes) {
    let mut found = Vec::new();
    let mut carried = f64::INFINITY;
    for (service, plan) in model.services.iter().zip(&mut plan.services) {
        let Some((backlog, calm)) = service.backlog.zip(plan.calm) else { continue };
        assume_backlog(plan);
        // Spans that do not tell the replicas apart show their workers together.
        let in_all = backlog.workers.map(|workers| workers * backlog.servers);
        let workers = in_all.filter(|all| all.is_multiple_of(plan.replicas));
        let Some(workers) = workers.map(|all| all / plan.replicas) else { continue };
        if workers >= calm.fewest_possible_workers() {
            let source = "measured: no more requests overlap, and many begin just as another ends";
            plan.ranges.workers = Range::new([workers; 2], source);
            carried = carried.min(ASSUMED_BUSY_MAX / calm.utilization(workers));
            let outside = text::time(backlog.outside as f64).replace('"', "");
            found.push(format!("{} {workers} ({outside} outside each span)", service.name));
        }
    }
    for peak in plan.peaks.iter_mut().filter(|peak| peak.source.starts_with("assumed")) {
        peak.high = peak.high.min((20.0 * carried).floor() / 20.0).max(1.0);
    }
    let heading = "`workers` of a replica, from requests that begin as another ends";
    notes.list(NoteKind::Measured, heading, &found);
}

fn assume_backlog(plan: &mut ServicePlan<'_>) {
    if plan.wire.protocol != Some(Protocol::Grpc) {
        plan.has_backlog = true;
        plan.ranges.queue = Range::new(BACKLOG, "assumed: from uWSGI's backlog to gunicorn's");
    }
}

/// Returns the processes of each service whose workers it has set.
fn set_pools(
    plan: &mut Plan<'_>,
    model: &Model,
    pools: &[Pool],
    notes: &mut Notes,
) -> Vec<Option<u32>> {
    let names = Names::new(model.services.iter().map(|service| service.name.as_str()));
    let latencies = mean_latencies(model);
    let mut sized = SortedSet::new();
    let mut processes = vec![None; model.services.len()];
    for pool in pools {
        let mut text = format!("{} of {}", counted(pool.workers as usize, "worker"), pool.server);
        let service = pool.names.iter().find_map(|name| find_service(name, plan, model, &names));
        let outcome = match service {
            None => Err("the application has the name of no service".to_owned()),
            Some(index) if !sized.insert(index) => Err("another setting comes first".to_owned()),
            Some(index) => {
                text += &format!(" in {}", model.services[index].name);
                set_pool(&mut plan.services[index], pool, latencies[index])
                    .map(|()| processes[index] = Some(pool.processes))
            }
        };
        let (kind, text) = match outcome {
            Ok(()) => (NoteKind::Read, text),
            Err(cause) => (NoteKind::Ignored, format!("{text}, since {cause}")),
        };
        notes.push(Note::new(kind, text, Some(pool.place.clone())));
    }
    processes
}

/// The size that the files state for HikariCP's pool in each service.
fn hikari_sizes(
    plan: &Plan<'_>,
    model: &Model,
    settings: &SystemSettings,
    notes: &mut Notes,
) -> Vec<Option<u32>> {
    let names = Names::new(model.services.iter().map(|service| service.name.as_str()));
    let mut sizes = vec![None; model.services.len()];
    for pool in &settings.hikari_pools {
        let service = pool.names.iter().find_map(|name| find_service(name, plan, model, &names));
        let has_spans = |index: usize| {
            model.services[index].connection_pools.iter().any(connections::is_hikari)
        };
        let (kind, rest) = match service {
            None => {
                (NoteKind::Ignored, ", since the application has the name of no service".into())
            }
            Some(index) if sizes[index].is_some() => {
                (NoteKind::Ignored, ", since another setting comes first".into())
            }
            Some(index) if !has_spans(index) => {
                (NoteKind::Ignored, ", since no span shows how long requests hold one".into())
            }
            Some(index) => {
                sizes[index] = Some(pool.connections);
                (NoteKind::Read, format!(" in {}", model.services[index].name))
            }
        };
        let text =
            format!("{} of HikariCP{rest}", counted(pool.connections as usize, "connection"));
        notes.push(Note::new(kind, text, Some(pool.place.clone())));
    }
    sizes
}

/// The position of the service that has this name in the settings, or else in the traces.
fn find_service(name: &str, plan: &Plan<'_>, model: &Model, names: &Names) -> Option<usize> {
    let is_declared =
        |service: &ServicePlan<'_>| service.declared.is_some_and(|declared| declared.name == name);
    plan.services.iter().position(is_declared).or_else(|| {
        let traced = names.find(name)?;
        model
            .services
            .iter()
            .position(|service| service.name == traced && service.role != Role::Client)
    })
}

/// The error says why the pool cannot be the one that serves the requests.
fn set_pool(plan: &mut ServicePlan<'_>, pool: &Pool, latency: f64) -> Result<(), String> {
    if plan.wire.protocol == Some(Protocol::Grpc) {
        return Err("gRPC has a server of its own".to_owned());
    }
    let fewest = plan.calm.map_or(1, |calm| calm.fewest_possible_workers());
    if pool.workers < fewest {
        return Err(format!(
            "the pool contradicts the traces, which need {fewest} in each replica"
        ));
    }
    let workers = f64::from(pool.workers) * f64::from(plan.replicas);
    if plan.calm.is_none() && plan.rate * latency > ASSUMED_BUSY_MAX * workers {
        return Err("the assumed load would overload the pool; import traces".to_owned());
    }
    let source = format!("read: {}, {}", pool.server, pool.place);
    plan.ranges.workers = Range::new([pool.workers; 2], &source);
    plan.has_backlog |= matches!(pool.server, "gunicorn" | "uWSGI");
    if let Some(queue) = pool.queue {
        plan.ranges.queue = Range::new([queue; 2], source);
    }
    Ok(())
}
