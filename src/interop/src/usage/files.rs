//! Reads exports into one curve for each quantity and service.

use std::collections::{BTreeMap, BTreeSet};

use hms_dataset::DatasetError;
use hms_dataset::monitoring::{Reading, readings};

use super::curve::{Curve, Points};
use super::series::{Identity, Meaning, Quantity, Services, label, meaning};
use super::totals::{Decisions, Series, Total};
use crate::error::BadInput;
use crate::model::Model;
use crate::note::{Note, NoteKind};
use crate::source::{Place, Source};

const CPU_FIX: &str = "export cores over time, as by `sum by (pod, container) \
    (rate(container_cpu_usage_seconds_total[5m]))`";
const REQUESTS_FIX: &str = "export requests per second over time, as by `sum by \
    (destination_workload) (rate(istio_requests_total{reporter=\"destination\"}[5m]))`";

/// Fewer values cannot show that they are those of a counter.
const VALUES_MIN: usize = 3;
/// The least CPU use of a running container, in cores. Its counter rises by as much each second.
const IDLE_CORES: f64 = 0.001;
/// A table's header is among so many lines.
const TITLE_LINES_MAX: usize = 10;

/// Whether a file is a response of Prometheus' API or a table over time, even a broken one.
pub fn recognize(source: &Source) -> bool {
    let text = source.text.trim_start();
    if text.starts_with(['{', '[']) {
        let head = String::from_iter(
            text.chars().filter(|character| !character.is_whitespace()).take(200),
        );
        let is_error = head.starts_with(r#"{"status":"error","errorType":"#);
        let signs = [r#""resultType":"matrix""#, r#""resultType":"vector""#, r#"[{"metric":{"#];
        return is_error || signs.iter().any(|sign| head.contains(sign));
    }
    let is_of_grafana = ["\"Time\",", "Time,", "Time;"].iter().any(|start| text.starts_with(start));
    let may_be_header = |line: &str| {
        line.contains([',', ';', '\t', '|']) && line.to_ascii_lowercase().contains("time")
    };
    is_of_grafana
        || (text.lines().take(TITLE_LINES_MAX).any(may_be_header)
            && readings(text).is_ok_and(|found| found.is_some()))
}

/// What a curve measures.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key {
    pub(super) quantity: Quantity,
    /// By its position in the model.
    pub(super) service: usize,
}

/// The series of one quantity in one file.
#[derive(Default)]
struct Group {
    services: BTreeSet<usize>,
    times: BTreeSet<i64>,
    series: usize,
    /// For each series that keeps rising, by how much a second.
    slopes: Vec<f64>,
}

struct Reader<'a> {
    model: &'a Model,
    services: &'a Services<'a>,
    notes: &'a mut Vec<Note>,
    parts: BTreeMap<Key, Vec<Series>>,
    /// The namespace and the cluster of each service.
    places: BTreeMap<(usize, &'static str), String>,
    /// The names of series that measure something else.
    others: BTreeSet<String>,
    /// The names that mean no service.
    strangers: BTreeSet<String>,
    /// For a quantity, the first file that has it only for such names.
    foreign: BTreeMap<Quantity, String>,
}

pub(super) fn read(
    sources: &[Source],
    model: &Model,
    services: &Services<'_>,
    notes: &mut Vec<Note>,
) -> Result<BTreeMap<Key, Curve>, BadInput> {
    let mut reader = Reader {
        model,
        services,
        notes,
        parts: BTreeMap::new(),
        places: BTreeMap::new(),
        others: BTreeSet::new(),
        strangers: BTreeSet::new(),
        foreign: BTreeMap::new(),
    };
    for source in sources {
        reader.file(source)?;
    }
    reader.report_strangers()?;
    let mut decisions = Decisions::new();
    decisions.insert(
        (NoteKind::Ignored, "series that are neither CPU use nor request rates"),
        reader.others,
    );
    let mut curves = BTreeMap::new();
    for (Key { quantity, service }, series) in reader.parts {
        let total = Total {
            quantity,
            service: &model.services[service].name,
            container: services.declared[service]
                .and_then(|declared| declared.container.as_deref()),
            decisions: &mut decisions,
        };
        let fix = "select one of them in the query, or export their sum if they are parts of one";
        let curve =
            total.of(series).map_err(|conflict| bad(&conflict.file, &conflict.cause, fix))?;
        curves.extend(curve.map(|curve| (Key { quantity, service }, curve)));
    }
    for ((kind, heading), items) in decisions {
        notes.extend(Note::listing(kind, heading, items));
    }
    Ok(curves)
}

impl Reader<'_> {
    fn file(&mut self, source: &Source) -> Result<(), BadInput> {
        let file = source.name.as_str();
        let all =
            readings(&source.text).map_err(|error| unreadable(file, error))?.unwrap_or_default();
        let mut groups: BTreeMap<Quantity, Group> = BTreeMap::new();
        let mut foreign = None;
        let mut is_unclear = false;
        for reading in &all {
            let owner = self.services.owner(reading);
            match (meaning(reading, &owner, &title(file)), owner.service) {
                (Meaning::Other, Some(_)) if !reading.name().is_empty() => {
                    self.others.insert(reading.name().to_owned());
                }
                (Meaning::Other, _) | (Meaning::Unclear, None) => {}
                (Meaning::Unclear, Some(_)) => is_unclear = true,
                (Meaning::Known(quantity, _), None) => {
                    foreign = Some(quantity);
                    self.strangers.insert(owner.name.to_owned());
                }
                (Meaning::Known(quantity, factor), Some(service)) => {
                    self.check_places(reading, service, file)?;
                    let points = values(reading, quantity, factor, file)?;
                    groups.entry(quantity).or_default().add(service, &points, reading);
                    self.parts.entry(Key { quantity, service }).or_default().push(Series {
                        identity: Identity::new(reading, &owner, quantity),
                        curve: Curve::new(Points::from_iter(points), file),
                    });
                }
            }
        }
        if !groups.is_empty() {
            if all.iter().any(Reading::has_local_times) {
                self.note(NoteKind::Assumed, "the times of these metrics are in UTC", file);
            }
        } else if is_unclear {
            let cause = "nothing says whether these metrics are CPU use or request rates";
            let fix = "put `cpu` (for cores) or `requests` (per second) into the file's name";
            return Err(bad(file, cause, fix));
        } else if let Some(quantity) = foreign {
            self.foreign.entry(quantity).or_insert_with(|| file.to_owned());
        } else {
            let text = "metrics that name neither CPU use nor request rates of a traced service";
            self.note(NoteKind::Ignored, text, file);
        }
        for (quantity, group) in groups {
            group.reject_counters(quantity, self.model, file)?;
        }
        Ok(())
    }

    fn note(&mut self, kind: NoteKind, text: &str, file: &str) {
        let place = Some(Place { file: file.to_owned(), line: None });
        self.notes.push(Note::new(kind, text.to_owned(), place));
    }

    fn check_places(
        &mut self,
        reading: &Reading,
        service: usize,
        file: &str,
    ) -> Result<(), BadInput> {
        for (level, keys) in [
            ("namespace", "destinationworkloadnamespace k8snamespacename namespace"),
            ("cluster", "cluster clustername k8sclustername"),
        ] {
            let Some(place) = label(reading, keys) else { continue };
            let first = self.places.entry((service, level)).or_insert_with(|| place.to_owned());
            if first != place {
                let name = &self.model.services[service].name;
                let cause = format!("the metrics have {name} in the {level}s {first} and {place}");
                return Err(bad(file, &cause, &format!("select the traced {level} in the query")));
            }
        }
        Ok(())
    }

    fn report_strangers(&mut self) -> Result<(), BadInput> {
        self.strangers.remove("");
        let is_missing = |quantity: Quantity| self.parts.keys().all(|key| key.quantity != quantity);
        if let Some((quantity, file)) =
            self.foreign.iter().find(|(quantity, _)| is_missing(**quantity))
        {
            if self.strangers.is_empty() {
                return Err(bad(file, "the metrics name no pod or service", fix_for(*quantity)));
            }
            let cause = format!(
                "the metrics are of other services ({}) than the traces ({})",
                some_of(self.strangers.iter()),
                some_of(self.model.services.iter().map(|service| &service.name))
            );
            let fix = "export the traced services by pod or by name, or add the manifests that \
                join both names";
            return Err(bad(file, &cause, fix));
        }
        let heading = "metrics of services that are not in the traces";
        self.notes.extend(Note::listing(NoteKind::Ignored, heading, &self.strangers));
        Ok(())
    }
}

impl Group {
    fn add(&mut self, service: usize, points: &[(i64, f64)], reading: &Reading) {
        self.services.insert(service);
        self.times.extend(points.iter().map(|(at, _)| at));
        // Series of rare statuses stand still, as counters and as rates.
        self.series += usize::from(points.iter().any(|point| point.1 != points[0].1));
        if reading.keeps_rising() {
            let rise: f64 = points.windows(2).map(|pair| (pair[1].1 - pair[0].1).max(0.0)).sum();
            self.slopes.push(1e3 * rise / (points[points.len() - 1].0 - points[0].0) as f64);
        }
    }

    /// Rates also rise, as in the morning, but not by a whole rate each second.
    fn reject_counters(
        &self,
        quantity: Quantity,
        model: &Model,
        file: &str,
    ) -> Result<(), BadInput> {
        if self.times.len() < VALUES_MIN {
            let cause = format!("the metrics have fewer than {VALUES_MIN} times");
            return Err(bad(file, &cause, "export a range of time, as /api/v1/query_range does"));
        }
        let least = match quantity {
            Quantity::Requests => {
                let services = self.services.iter().map(|service| &model.services[*service]);
                services.filter_map(|service| model.rate(&service.figures)).fold(0.0, f64::max)
                    / 10.0
            }
            Quantity::Cores => IDLE_CORES * self.series as f64,
            Quantity::Utilization => return Ok(()),
        };
        if 2 * self.slopes.len() > self.series && self.slopes.iter().sum::<f64>() >= least {
            let cause = "the values keep rising, so they are a counter and not its rate";
            return Err(bad(file, cause, fix_for(quantity)));
        }
        Ok(())
    }
}

/// The title of the panel that a file is named after. The name of a file cannot have a slash.
fn title(file: &str) -> String {
    let name = file.rsplit(['/', '\\']).next().unwrap_or(file);
    let stem = name.trim_end_matches(".gz").trim_end_matches(".csv").trim_end_matches(".json");
    stem.replace("req_min", "req/min")
}

fn values(
    reading: &Reading,
    quantity: Quantity,
    factor: f64,
    file: &str,
) -> Result<Vec<(i64, f64)>, BadInput> {
    let points = match quantity {
        Quantity::Requests => reading.request_rates(&title(file)),
        Quantity::Cores | Quantity::Utilization => reading.numbers("CPU use", CPU_FIX),
    };
    let mut error = match points {
        Ok(points) => return Ok(points.iter().map(|(at, value)| (*at, factor * value)).collect()),
        Err(error) => unreadable(file, error),
    };
    // The reader's advice on units and counters is for one total rate of requests.
    if error.fix.starts_with("its unit") || error.fix.starts_with("export its rate") {
        fix_for(quantity).clone_into(&mut error.fix);
    }
    Err(error)
}

fn fix_for(quantity: Quantity) -> &'static str {
    match quantity {
        Quantity::Requests => REQUESTS_FIX,
        Quantity::Cores | Quantity::Utilization => CPU_FIX,
    }
}

fn some_of<'a>(names: impl ExactSizeIterator<Item = &'a String>) -> String {
    const SHOWN: usize = 5;
    let more = if names.len() > SHOWN { ", …" } else { "" };
    Vec::from_iter(names.take(SHOWN).map(String::as_str)).join(", ") + more
}

pub(super) fn bad(file: &str, cause: &str, fix: &str) -> BadInput {
    let place = Place { file: file.to_owned(), line: None };
    BadInput { place, cause: cause.replace(char::is_control, " "), fix: fix.to_owned() }
}

fn unreadable(file: &str, error: DatasetError) -> BadInput {
    let text = error.to_string();
    let fix = match error {
        DatasetError::Header { fix, .. }
        | DatasetError::Columns { fix, .. }
        | DatasetError::Field { fix, .. }
        | DatasetError::Export { fix, .. } => fix,
        DatasetError::Order { .. } | DatasetError::Empty { .. } | DatasetError::Metadata { .. } => {
            "export the metrics again".to_owned()
        }
    };
    bad(file, text.trim_suffix(&format!("; {fix}")), &fix)
}
