//! Adds up the series of one service, without counting anything twice.
//!
//! A series is identified by its name and all its labels, in whichever file it stands.
//!
//! - Series that differ only in who has scraped them are copies, and one counts.
//! - Series with the same name and the same keys of labels are parts of one breakdown, and are added.
//! - Of several breakdowns, such as a total and its statuses, the largest counts at each time.

use std::collections::{BTreeMap, BTreeSet};

use super::curve::{AGREEMENT, Curve, Points};
use super::series::{CONTAINER, Identity, Quantity, plain_key};
use crate::label::is_among;
use crate::note::NoteKind;

/// Containers whose CPU time is not the application's, even if no manifest says which one serves.
const SIDECARS: &str = "POD istio-proxy linkerd-proxy";

/// Labels that are known to split a quantity. A sum over any other is reported.
const PARTS: &str = "cpu id name image instance code status statuscode responsecode responseflags \
    method uri route handler spanname grpcmethod grpccode httproute httprequestmethod \
    httpresponsestatuscode sourceworkload";

/// A series of a service.
pub(super) struct Series {
    pub(super) identity: Identity,
    pub(super) curve: Curve,
}

/// What was decided: the items of notes, by their kind and heading.
pub(super) type Decisions = BTreeMap<(NoteKind, &'static str), BTreeSet<String>>;

/// The file of a series that another one repeats with other values.
pub(super) struct Conflict {
    pub(super) file: String,
    pub(super) cause: String,
}

/// The sum of one quantity of a service, while it is made.
pub(super) struct Total<'a> {
    pub(super) quantity: Quantity,
    pub(super) service: &'a str,
    /// The container that serves, if a manifest shows it.
    pub(super) container: Option<&'a str>,
    pub(super) decisions: &'a mut Decisions,
}

impl Total<'_> {
    /// The sum; `None` if all series are those of sidecars.
    pub(super) fn of(mut self, all: Vec<Series>) -> Result<Option<Curve>, Conflict> {
        let nearest = all.iter().map(|series| series.identity.reporter).min();
        let mut by_pod: BTreeMap<Option<String>, Vec<Series>> = BTreeMap::new();
        for series in all.into_iter().filter(|series| Some(series.identity.reporter) == nearest) {
            by_pod.entry(series.identity.pod.clone()).or_default().push(series);
        }
        let mut pods = Vec::new();
        for (pod, mut series) in by_pod {
            if self.quantity != Quantity::Requests {
                self.keep_application(&mut series);
            }
            let distinct = self.without_copies(series)?;
            match self.largest_breakdown(distinct) {
                // The whole service comes first, and includes its pods.
                whole @ Some(_) if pod.is_none() => return Ok(whole),
                curve => pods.extend(curve),
            }
        }
        Ok((!pods.is_empty()).then(|| Curve::sum(&pods)))
    }

    fn note(&mut self, kind: NoteKind, heading: &'static str, detail: &str) {
        let item = format!("{} ({detail})", self.service);
        self.decisions.entry((kind, heading)).or_default().insert(item);
    }

    /// Leaves out the sidecars of a pod, and the total that cAdvisor reports beside its containers.
    fn keep_application(&mut self, all: &mut Vec<Series>) {
        let container = |series: &Series| series.identity.labels.get(CONTAINER).cloned();
        let names = BTreeSet::from_iter(all.iter().filter_map(container));
        let serving = self.container.filter(|name| names.contains(*name));
        let is_sidecar = |name: &str| match serving {
            Some(serving) => name != serving,
            None => name.split(' ').any(|word| is_among(word, SIDECARS)),
        };
        all.retain(|series| container(series).map_or(names.is_empty(), |name| !is_sidecar(&name)));
        for name in names.iter().filter(|name| is_sidecar(name)) {
            self.note(NoteKind::Ignored, "the CPU use of sidecars", name);
        }
    }

    /// Joins the series that continue or repeat each other.
    fn without_copies(&mut self, all: Vec<Series>) -> Result<Vec<Series>, Conflict> {
        // Copies of a rare status may differ by much, and that does not matter.
        let largest = all.iter().map(|series| series.curve.mean()).fold(0.0, f64::max);
        let tolerance = largest - largest / AGREEMENT;
        let mut distinct: BTreeMap<_, Series> = BTreeMap::new();
        for series in all {
            let key = (series.identity.name.clone(), series.identity.labels.clone());
            let Some(first) = distinct.get_mut(&key) else {
                distinct.insert(key, series);
                continue;
            };
            let keys =
                differing_keys(&[&first.identity.scraper, &series.identity.scraper]).join(", ");
            if first.curve.distance(&series.curve) > tolerance {
                let difference =
                    if keys.is_empty() { "no label".to_owned() } else { format!("only {keys}") };
                let cause = format!(
                    "a series of {} has other values than one in {}, and {difference} tells them apart",
                    self.service, first.curve.file
                );
                return Err(Conflict { file: series.curve.file, cause });
            }
            if !keys.is_empty() {
                self.note(NoteKind::Ignored, "series that repeat another, but for a label", &keys);
            }
            let mut points = series.curve.points;
            points.retain(|at, _| first.curve.at(*at).is_none());
            points.extend(&first.curve.points);
            first.curve = Curve::new(points, &first.curve.file);
        }
        Ok(distinct.into_values().collect())
    }

    fn largest_breakdown(&mut self, all: Vec<Series>) -> Option<Curve> {
        let mut breakdowns: BTreeMap<Vec<String>, Vec<Series>> = BTreeMap::new();
        for series in all {
            let Identity { name, labels, .. } = &series.identity;
            let keys = [name].into_iter().chain(labels.keys()).filter(|key| !key.is_empty());
            breakdowns.entry(keys.cloned().collect()).or_default().push(series);
        }
        if breakdowns.len() > 1 {
            let title = |keys: &Vec<String>| format!("{{{}}}", keys.join(" "));
            let titles = Vec::from_iter(breakdowns.keys().map(title)).join(" and ");
            let heading = "series of several kinds measure the same, so the largest sum counts";
            self.note(NoteKind::Assumed, heading, &titles);
        }
        let mut sums = Vec::new();
        for parts in breakdowns.into_values() {
            let labels = Vec::from_iter(parts.iter().map(|series| &series.identity.labels));
            for key in
                differing_keys(&labels).into_iter().filter(|key| !is_among(&plain_key(key), PARTS))
            {
                self.note(NoteKind::Assumed, "series that differ in a label are added", key);
            }
            sums.push(Curve::sum(&Vec::from_iter(parts.into_iter().map(|series| series.curve))));
        }
        let largest = |at: i64| sums.iter().filter_map(|sum| sum.at(at)).fold(0.0, f64::max);
        let times = sums.iter().flat_map(|sum| sum.points.keys());
        let points = Points::from_iter(times.map(|at| (*at, largest(*at))));
        Some(Curve::new(points, &sums.first()?.file))
    }
}

/// The keys that do not have one value in all sets of labels.
fn differing_keys<'a>(sets: &[&'a BTreeMap<String, String>]) -> Vec<&'a str> {
    let keys = BTreeSet::from_iter(sets.iter().flat_map(|labels| labels.keys()));
    let differs = |key: &&String| sets.iter().any(|labels| labels.get(*key) != sets[0].get(*key));
    keys.into_iter().filter(differs).map(String::as_str).collect()
}
