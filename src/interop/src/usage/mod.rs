//! What metrics add to traces: the true request rate, its peak, and the CPU use of each service.
//!
//! **Contract.** Metrics must cover the traced period, since only there can the two be compared.
//! Metrics that cannot be of the traced system are an error, never a silent change of the model.
//!
//! - `arrivals`: The rate at the busiest entry during the traces, if it is clearly above the traced
//!   one. A `--sampling` below 1 overrules it.
//! - `peak`, which all loads share: The 99th percentile of that rate. Less than 6 h of metrics can
//!   only raise the assumed peak.
//! - `work`: CPU use per request, without sidecars. Values are cores; under a heading with
//!   `(m)` millicores, and with `%` a share of the limit.
//!
//! Traces alone miss the CPU time that a service spends within the spans of its calls.

mod curve;
mod files;
mod series;
#[cfg(test)]
mod tests;
mod totals;

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use hms_dataset::monitoring::format_time;
use hms_machine::format::three_digits;

use self::curve::{AGREEMENT, Curve};
pub use self::files::recognize;
use self::files::{Key, bad};
use self::series::{Quantity, Services};
use crate::error::BadInput;
use crate::model::{Model, quantile};
use crate::note::{Note, NoteKind};
use crate::settings::SystemSettings;
use crate::source::Source;

/// Beyond this factor, two measurements contradict each other.
const CONTRADICTION: f64 = 2.0;
/// Fewer traced requests tell a rate too vaguely to contradict anything.
const REQUESTS_MIN: usize = 30;
/// The requests per second that probes and scrapes may add at a replica.
const PROBE_RATE: f64 = 0.5;

/// The peak is this quantile of the rates, so that one retry storm does not set it.
const PEAK_QUANTILE: f64 = 0.99;
/// An export of fewer ms is unlikely to have the busiest hour.
const PEAK_SPAN_MIN: i64 = 6 * 3_600_000;
/// Single values of CPU use are noisy, so those of this many ms around the traces count too, while
/// the load is the same.
const CPU_MARGIN: i64 = 600_000;
/// The most cores that a request keeps busy, and that a replica uses without any request.
const CORES_PER_REQUEST_MAX: f64 = 8.0;
const BACKGROUND_CORES_MAX: f64 = 2.0;

/// What metrics show of a traced system. Services go by their position in its model.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Usage {
    /// The share of all requests that were traced, if request rates or else the spans show it, and
    /// the user states none.
    pub sampling: Option<f64>,
    /// The cores that all replicas of a service use for the traced load.
    pub(crate) cores: BTreeMap<usize, f64>,
    pub(crate) peak: Option<Peak>,
    pub(crate) notes: Vec<Note>,
}

/// The highest load in the metrics.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Peak {
    /// As a multiple of the traced load; 1 or more.
    pub(crate) factor: f64,
    /// Whether the metrics are long enough to rule out a higher one.
    pub(crate) is_complete: bool,
}

/// Metrics beside the traces.
struct Comparison<'a> {
    model: &'a Model,
    services: Services<'a>,
    /// Of the traces; ms since 1970.
    periods: Vec<RangeInclusive<i64>>,
    /// Each curve, with its mean in these periods.
    curves: BTreeMap<Key, (Curve, f64)>,
}

/// Joins [recognized](recognize) files with the traces. A `sampling` below 1 counts as stated.
///
/// # Errors
/// If a file is malformed or has a counter, or the metrics are of other services or another period,
/// or contradict the traces or a CPU limit.
pub fn measure(
    sources: &[Source],
    model: Option<&Model>,
    settings: &SystemSettings,
    sampling: f64,
) -> Result<Usage, BadInput> {
    if let Some(first) = sources.first()
        && model.is_none()
        && settings.systems.is_empty()
    {
        return Err(bad(&first.name, "metrics alone show no calls", "add traces of their period"));
    }
    let of_spans = model.and_then(|model| model.sampling).filter(|_| sampling >= 1.0);
    let mut usage = Usage { sampling: of_spans, ..Usage::default() };
    let notes = &mut usage.notes;
    let Some(model) = model.filter(|model| model.window.is_some() && !sources.is_empty()) else {
        let heading = "metrics, which need enough traces of their period to tell a rate";
        notes.extend(Note::listing(
            NoteKind::Ignored,
            heading,
            sources.iter().map(|source| &source.name),
        ));
        return Ok(usage);
    };
    let comparison = Comparison::new(sources, model, settings, notes)?;
    if let Some(measured) = comparison.sampling(notes)? {
        if sampling >= 1.0 {
            usage.sampling = Some(measured);
        } else if !is_within(AGREEMENT, measured, sampling) {
            let text = format!(
                "request rates that show a sampling ratio of {}, since --sampling states {sampling}",
                three_digits(measured)
            );
            notes.push(Note::new(NoteKind::Ignored, text, None));
        }
    }
    usage.peak = comparison.peak();
    for service in 0..model.services.len() {
        let cores = comparison.cores(service, usage.sampling.unwrap_or(sampling))?;
        usage.cores.extend(cores.map(|cores| (service, cores)));
    }
    comparison.report_percentages(notes);
    Ok(usage)
}

fn is_within(factor: f64, one: f64, other: f64) -> bool {
    one <= factor * other && other <= factor * one
}

impl<'a> Comparison<'a> {
    fn new(
        sources: &[Source],
        model: &'a Model,
        settings: &'a SystemSettings,
        notes: &mut Vec<Note>,
    ) -> Result<Comparison<'a>, BadInput> {
        let services = Services::new(model, settings);
        let millis = |nanos: &u64| (nanos / 1_000_000) as i64;
        let periods = Vec::from_iter(
            model.periods.times.iter().map(|period| millis(period.start())..=millis(period.end())),
        );
        let mut curves = BTreeMap::new();
        for (key, curve) in files::read(sources, model, &services, notes)? {
            let Some(mean) = curve.during(&periods) else {
                let cause = format!(
                    "the metrics of {} are of another period ({} to {}) than the traces ({} to {} UTC)",
                    model.services[key.service].name,
                    format_time(*curve.span().start()),
                    format_time(*curve.span().end()),
                    format_time(*periods[0].start()),
                    format_time(*periods[periods.len() - 1].end()),
                );
                let fix = "export a range with values during the traces; in Grafana, switch \
                    \"Formatted data\" off, or times are local";
                return Err(bad(&curve.file, &cause, fix));
            };
            curves.insert(key, (curve, mean));
        }
        Ok(Comparison { model, services, periods, curves })
    }

    fn traced_rate(&self, service: usize) -> f64 {
        self.model.rate(&self.model.services[service].figures).unwrap_or_default()
    }

    /// The most replicas that a service may have had.
    fn replicas(&self, service: usize) -> f64 {
        let declared = self.services.declared[service];
        let stated = declared.and_then(|declared| {
            declared.replicas.max(declared.autoscaler.as_ref().map(|autoscaler| autoscaler.max))
        });
        f64::from(stated.max(self.model.services[service].replicas).unwrap_or(1))
    }

    /// The services with a request rate, each with its curve and its mean during the traces.
    fn rates(&self) -> impl Iterator<Item = (usize, &Curve, f64)> {
        let rates = self.curves.iter().filter(|(key, _)| key.quantity == Quantity::Requests);
        rates.map(|(key, (curve, mean))| (key.service, curve, *mean))
    }

    /// The rate that stands for the load: that of the busiest entry, or else of the busiest service.
    fn load(&self) -> Option<(usize, &Curve, f64)> {
        let (service, curve, mean) = self.rates().max_by_key(|(service, ..)| {
            let is_entry = *service == self.model.loads[0].service;
            (is_entry, self.model.services[*service].figures.requests)
        })?;
        // Where both agree, the scenario has the traced rate, so peak and CPU use refer to that.
        let traced = self.traced_rate(service);
        Some((service, curve, if is_within(AGREEMENT, mean, traced) { traced } else { mean }))
    }

    fn sampling(&self, notes: &mut Vec<Note>) -> Result<Option<f64>, BadInput> {
        let Some((entry, curve, rate)) = self.load() else { return Ok(None) };
        let traced = self.traced_rate(entry);
        let is_whole = rate <= AGREEMENT * traced + PROBE_RATE;
        let sampling = if is_whole { 1.0 } else { traced / rate };
        if sampling < 1e-9 {
            let cause = format!("a rate of {rate:.1e} requests/s contradicts the traces");
            return Err(bad(&curve.file, &cause, "export requests per second"));
        }
        let mut busier = Vec::new();
        for (index, curve, rate) in self.rates() {
            let service = &self.model.services[index];
            let expected = self.traced_rate(index) / sampling;
            if service.figures.requests < REQUESTS_MIN && index != entry {
                continue;
            }
            let [shown, implied] = [rate, expected].map(three_digits);
            if CONTRADICTION * rate < expected {
                let mut cause = format!(
                    "the metrics contradict the traces: {} has {shown} requests/s here, and {implied} there",
                    service.name
                );
                if !is_whole {
                    cause +=
                        &format!(" at the sampling ratio of {}", self.model.services[entry].name);
                }
                let fix = "export the sum of all pods, routes and statuses of the traced system, \
                    under a load that lasts longer than the range of `rate`";
                return Err(bad(&curve.file, &cause, fix));
            }
            if rate > CONTRADICTION * expected + PROBE_RATE * self.replicas(index) {
                busier.push(format!("{} ({shown}/s, traced {implied}/s)", service.name));
            }
        }
        let heading = "requests that the metrics have and the traces do not explain";
        notes.extend(Note::listing(NoteKind::Ignored, heading, busier));
        Ok(Some(sampling))
    }

    fn peak(&self) -> Option<Peak> {
        let (_, curve, traced) = self.load()?;
        let highest = quantile(&mut Vec::from_iter(curve.points.values().copied()), PEAK_QUANTILE);
        let is_complete = curve.span().end() - curve.span().start() >= PEAK_SPAN_MIN;
        Some(Peak { factor: (highest / traced).max(1.0), is_complete })
    }

    /// The CPU use that goes with the traced load, in the unit of its curve.
    fn cpu_use(&self, curve: &Curve, mean: f64) -> f64 {
        let Some(((_, load, traced), peak)) = self.load().zip(self.peak()) else { return mean };
        let median_at = |level: f64, is_wanted: &dyn Fn(i64) -> bool| {
            let scaled = |(at, used): (&i64, &f64)| {
                let rate = load.at(*at)?;
                (is_within(AGREEMENT, rate, level) && is_wanted(*at)).then(|| used * traced / rate)
            };
            let mut values = Vec::from_iter(curve.points.iter().filter_map(scaled));
            (!values.is_empty()).then(|| quantile(&mut values, 0.5))
        };
        let near = median_at(traced, &|at| self.is_near_traces(at)).unwrap_or(mean);
        if peak.factor <= AGREEMENT {
            return near;
        }
        // Background work does not grow with the load. Scaled to the peak, it would overload a
        // service that was in fact fine.
        median_at(peak.factor * traced, &|_| true).map_or(near, |at_peak| at_peak.min(near))
    }

    fn is_near_traces(&self, at: i64) -> bool {
        self.periods
            .iter()
            .any(|period| (period.start() - CPU_MARGIN..=period.end() + CPU_MARGIN).contains(&at))
    }

    fn limit(&self, service: usize) -> Option<f64> {
        self.services.declared[service]?.cpu_limit
    }

    fn cores(&self, index: usize, sampling: f64) -> Result<Option<f64>, BadInput> {
        let service = &self.model.services[index];
        let measured = |quantity| self.curves.get(&Key { quantity, service: index });
        let share = measured(Quantity::Utilization).zip(self.limit(index));
        let absolute = measured(Quantity::Cores).map(|found| (found, 1.0));
        let Some(((curve, mean), mut unit)) = share.or(absolute) else { return Ok(None) };
        if share.is_some() && curve.pods == 0 {
            // The share of a whole service is one of all its limits together.
            let stated = self.services.declared[index].and_then(|declared| declared.replicas);
            unit *= f64::from(service.replicas.or(stated).unwrap_or(1));
        }
        let cores = unit * self.cpu_use(curve, *mean);
        let replicas = self.replicas(index).max(curve.pods as f64);
        let in_progress = self.traced_rate(index) / sampling * service.figures.mean.as_secs_f64();
        let uses = format!("{} uses {} cores", service.name, three_digits(cores));
        if let Some(limit) = self.limit(index).filter(|limit| cores > AGREEMENT * limit * replicas)
        {
            let cause = format!(
                "the metrics contradict the manifests: {uses}, and its limit is {replicas} × {limit}"
            );
            let fix =
                "export cores by pod and container, and import the manifests that were running";
            return Err(bad(&curve.file, &cause, fix));
        }
        if cores > CORES_PER_REQUEST_MAX * in_progress + BACKGROUND_CORES_MAX * replicas {
            let cause = format!(
                "the metrics contradict the traces: {uses} for {} requests in progress",
                three_digits(in_progress)
            );
            let fix = "export cores, not percent or millicores; if the traces are sampled, add \
                request rates or state --sampling";
            return Err(bad(&curve.file, &cause, fix));
        }
        // A running service uses some CPU, so 0 is a failed scrape or a rounded value.
        Ok((cores > 0.0).then_some(cores))
    }

    fn report_percentages(&self, notes: &mut Vec<Note>) {
        let shares = self.curves.keys().filter(|key| key.quantity == Quantity::Utilization);
        let (used, unused): (Vec<&Key>, Vec<&Key>) =
            shares.partition(|key| self.limit(key.service).is_some());
        for (kind, heading, keys) in [
            (NoteKind::Assumed, "CPU use in percent is a share of the CPU limit", used),
            (NoteKind::Ignored, "CPU use in percent, since no manifest states the limit", unused),
        ] {
            let names = keys.iter().map(|key| &self.model.services[key.service].name);
            notes.extend(Note::listing(kind, heading, names));
        }
    }
}
