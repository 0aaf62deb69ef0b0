//! What a series measures, and of which service.
//!
//! `rate()` removes a metric's name, and a legend replaces it. So units, labels and at last the
//! file's name count too. The values never decide: 2 may be cores or requests per second.

use std::collections::BTreeMap;

use hms_dataset::monitoring::Reading;

use crate::label::is_among;
use crate::model::{Model, Role};
use crate::settings::names::Names;
use crate::settings::{DeclaredService, SystemSettings};
use crate::traces::service_of_pod;

/// Labels, without case and punctuation, that name the receiver of requests in Istio's metrics.
const RECEIVERS: &str = "destinationworkload destinationcanonicalservice destinationapp \
    destinationservicename destinationservice";
const PODS: &str = "pod podname k8spodname kubernetespodname";
const WORKLOADS: &str = "workload deployment k8sdeploymentname app application service";
/// The first group of which a series has a label decides, since the later ones may then name the
/// caller or the exporter.
const OWNERS: [&[&str]; 3] =
    [&[RECEIVERS, "servicename"], &[PODS, WORKLOADS], &[CONTAINERS, "job"]];

const CONTAINERS: &str = "container containername k8scontainername";
/// The key under which an [`Identity`] has any of these.
pub(super) const CONTAINER: &str = "container";
/// Labels that say who has collected a series, and further ones that do if it names its pod.
const SCRAPERS: &str = "prometheus prometheusreplica receivereplica rulereplica job metricspath";
const SCRAPERS_OF_PODS: &str = "instance service node";

/// Labels that only metrics of requests have.
const OF_REQUESTS: &str =
    "reporter spankind spanname responsecode code status method uri route handler grpcmethod";

/// Words in names.
const REQUEST_WORDS: &str = "request requests req calls handled rps rpm qps ops throughput";
const OTHER_WORDS: &str = "node limit limits quota throttled throttling memory mem bytes network \
    disk error errors failed success 5xx 4xx latency quantile bucket client active flight restarts";
/// Words of a legend that tell no series from another.
const FILLERS: &str = "total all sum overall cpu usage use cores millicores m % s min rate";

/// What a series measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Quantity {
    /// Requests per second.
    Requests,
    /// CPU use in cores.
    Cores,
    /// CPU use as a share of the limit.
    Utilization,
}

/// What the names around a series say of it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Meaning {
    /// The quantity, and what turns a value into it.
    Known(Quantity, f64),
    Other,
    Unclear,
}

/// The services of a model by all their names.
pub(super) struct Services<'a> {
    names: Names,
    positions: BTreeMap<&'a str, usize>,
    /// By position.
    pub(super) declared: Vec<Option<&'a DeclaredService>>,
}

/// Whose a series is.
pub(super) struct Owner<'a> {
    /// As the series spells it.
    pub(super) name: &'a str,
    /// By position in the model.
    pub(super) service: Option<usize>,
    /// `None` for the whole service.
    pub(super) pod: Option<&'a str>,
}

/// Who has counted requests. Only the series of the first that a service has are used.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reporter {
    Receiver,
    Waypoint,
    Caller,
}

/// What tells a series from the others of its service.
pub(super) struct Identity {
    /// That of its metric.
    pub(super) name: String,
    pub(super) pod: Option<String>,
    pub(super) reporter: Reporter,
    /// The labels that say what is measured. The rest of a legend counts as one.
    pub(super) labels: BTreeMap<String, String>,
    /// The labels that say who has collected it.
    pub(super) scraper: BTreeMap<String, String>,
}

impl Identity {
    pub(super) fn new(reading: &Reading, owner: &Owner<'_>, quantity: Quantity) -> Identity {
        let mut labels = BTreeMap::new();
        let mut scraper = BTreeMap::new();
        for (name, value) in reading.labels().iter().filter(|(_, value)| !value.is_empty()) {
            let key = plain_key(name);
            if is_among(&key, SCRAPERS) || (owner.pod.is_some() && is_among(&key, SCRAPERS_OF_PODS))
            {
                scraper.insert(name.clone(), value.clone());
            } else if is_among(&key, CONTAINERS) {
                labels.insert(CONTAINER.to_owned(), value.clone());
            } else if !is_among(&key, PODS) {
                labels.insert(name.clone(), value.clone());
            }
        }
        let mut name = without_matchers(reading.name());
        if reading.labels().is_empty() {
            let mut rest = Vec::from_iter(legend_parts(reading.name()));
            if let Some(position) = rest.iter().position(|part| *part == owner.name) {
                rest.remove(position);
            }
            rest.retain(|part| !is_among(part, FILLERS) && !is_among(part, REQUEST_WORDS));
            let key = if quantity == Quantity::Requests { "legend" } else { CONTAINER };
            labels.extend((!rest.is_empty()).then(|| (key.to_owned(), rest.join(" "))));
            // Two workloads of one service have series of their own.
            labels.insert("workload".to_owned(), owner.name.to_owned());
            name.clear();
        }
        let reporter = match label(reading, "reporter") {
            Some("source") => Reporter::Caller,
            Some("waypoint") => Reporter::Waypoint,
            Some(_) | None => Reporter::Receiver,
        };
        Identity { name, pod: owner.pod.map(str::to_owned), reporter, labels, scraper }
    }
}

fn legend_parts(legend: &str) -> impl Iterator<Item = &str> {
    let is_separator = |sign: char| sign.is_whitespace() || "()[]{},:/=\"|".contains(sign);
    legend.split(is_separator).filter(|part| !matches!(*part, "" | "-"))
}

/// The name of a label without its punctuation.
pub(super) fn plain_key(name: &str) -> String {
    name.replace(|sign: char| !sign.is_alphanumeric(), "")
}

fn without_matchers(name: &str) -> String {
    name.split('}').filter_map(|part| part.split('{').next()).collect()
}

impl<'a> Services<'a> {
    pub(super) fn new(model: &'a Model, settings: &'a SystemSettings) -> Services<'a> {
        let servers =
            model.services.iter().zip(0..).filter(|(service, _)| service.role != Role::Client);
        let positions =
            BTreeMap::from_iter(servers.map(|(service, index)| (service.name.as_str(), index)));
        let traced = Names::new(positions.keys().copied());
        let mut names = traced.clone();
        let mut declared = vec![None; model.services.len()];
        for service in &settings.services {
            let spellings = || [&service.name].into_iter().chain(&service.aliases);
            let Some(found) = spellings().find_map(|name| traced.find(name)) else { continue };
            if declared[positions[found]].is_none() || service.name == found {
                declared[positions[found]] = Some(service);
            }
            for alias in spellings().filter(|name| traced.find(name).is_none()) {
                names.add(alias, found);
            }
        }
        Services { names, positions, declared }
    }

    pub(super) fn owner<'r>(&self, reading: &'r Reading) -> Owner<'r> {
        let values = |group: &&[&str]| {
            let keys = group.iter().flat_map(|keys| keys.split(' '));
            Vec::from_iter(keys.filter_map(|key| label(reading, key)))
        };
        let legend = || {
            // The requests of `web -> api` are those that `api` serves.
            let callee = reading.name().rsplit(['>', '→']).next().unwrap_or_default().trim();
            [callee].into_iter().chain(legend_parts(callee)).collect()
        };
        let names =
            OWNERS.iter().map(values).find(|names| !names.is_empty()).unwrap_or_else(legend);
        let find = |name| self.names.find(name).map(|found| self.positions[found]);
        for &name in &names {
            if let service @ Some(_) = find(name) {
                return Owner { name, service, pod: label(reading, PODS) };
            }
            if let service @ Some(_) = find(service_of_pod(name)) {
                return Owner { name, service, pod: Some(name) };
            }
        }
        Owner { name: service_of_pod(names[0]), service: None, pod: None }
    }
}

/// The value of one of these labels.
pub(super) fn label<'a>(reading: &'a Reading, keys: &str) -> Option<&'a str> {
    let is_wanted = |name: &str| is_among(&plain_key(name), keys);
    let mut labels = reading.labels().iter();
    labels
        .find(|(name, value)| is_wanted(name) && !value.is_empty())
        .map(|(_, value)| value.as_str())
}

/// `title` is the name of the series' file.
pub(super) fn meaning(reading: &Reading, owner: &Owner<'_>, title: &str) -> Meaning {
    const REQUESTS: Meaning = Meaning::Known(Quantity::Requests, 1.0);
    // A service may be called `node-api`, and a matcher may say `job="cpu"`.
    let mut name = without_matchers(reading.name());
    if owner.service.is_some() && reading.labels().is_empty() {
        name = name.replacen(owner.name, "", 1);
    }
    let has_label = |keys| label(reading, keys).is_some();
    let is_named_metric =
        !reading.labels().is_empty() && words(&name).first().is_some_and(|first| first != "value");
    let is_not_served = label(reading, "spankind").is_some_and(|kind| {
        is_among(kind.trim_start_matches("SPAN_KIND_"), "client internal producer")
    });
    let is_only_unit = words(&name).iter().all(|word| is_among(word, FILLERS));
    let has_unit = name.contains('%') || has_word(&name, "m cores millicores");
    match (of_name(&name), of_name(title)) {
        _ if has_label("le quantile") || is_not_served => Meaning::Other,
        _ if is_reservation(reading, &name, title) => Meaning::Other,
        // The heading may state the unit and the title the quantity, or the other way round.
        (_, titled @ Meaning::Known(Quantity::Cores | Quantity::Utilization, _))
            if is_only_unit && reading.labels().is_empty() && !reading.has_rate_unit() =>
        {
            if has_unit {
                of_name(&format!("cpu {name}"))
            } else {
                titled
            }
        }
        (Meaning::Unclear, Meaning::Known(Quantity::Cores, _)) if name.contains("(m)") => {
            of_name("cpu (m)")
        }
        (named @ (Meaning::Known(..) | Meaning::Other), _) => named,
        (Meaning::Unclear, Meaning::Other) => Meaning::Other,
        _ if reading.has_rate_unit() => REQUESTS,
        _ if is_named_metric => Meaning::Other,
        _ if has_label(RECEIVERS) || has_label(OF_REQUESTS) => REQUESTS,
        (_, Meaning::Unclear) if has_label("cpu") || has_label(CONTAINERS) => {
            Meaning::Known(Quantity::Cores, 1.0)
        }
        (_, titled) => titled,
    }
}

/// Whether a series has what a container reserves, which Kubernetes calls its requests.
fn is_reservation(reading: &Reading, name: &str, title: &str) -> bool {
    let is_of_resources =
        has_word(title, "cpu cores millicores memory") && !has_word(title, REQUEST_WORDS);
    let is_legend = reading.labels().is_empty() && !reading.has_rate_unit();
    name.contains("resource_requests")
        || label(reading, "resource").is_some_and(|resource| is_among(resource, "cpu memory"))
        || (is_of_resources && is_legend && has_word(name, "request requests requested reserved"))
}

fn has_word(name: &str, list: &str) -> bool {
    words(name).iter().any(|word| is_among(word, list))
}

fn of_name(name: &str) -> Meaning {
    let has = |list: &str| has_word(name, list);
    // The usual recording rule for it begins with `node_namespace_pod_container`.
    if name.contains("container_cpu_usage") {
        return Meaning::Known(Quantity::Cores, 1.0);
    }
    let is_share = name.contains('%') || has("percent");
    let is_time = has("duration seconds milliseconds ms") && !has("count");
    match (has("cpu cores millicores"), has(REQUEST_WORDS)) {
        _ if has(OTHER_WORDS) => Meaning::Other,
        (true, true) => Meaning::Other,
        (true, false) if is_share => Meaning::Known(Quantity::Utilization, 0.01),
        (true, false) if has("m millicores") => Meaning::Known(Quantity::Cores, 0.001),
        (true, false) => Meaning::Known(Quantity::Cores, 1.0),
        (false, _) if is_share || is_time => Meaning::Other,
        (false, true) => Meaning::Known(Quantity::Requests, 1.0),
        (false, false) => Meaning::Unclear,
    }
}

/// The words of `CpuUsage(m)` or `cpu_usage`, in lower case.
fn words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    for letter in name.replace("CPU", "Cpu").chars() {
        if letter.is_uppercase() && spaced.ends_with(char::is_lowercase) {
            spaced.push(' ');
        }
        spaced.push(if letter.is_alphanumeric() { letter } else { ' ' });
    }
    spaced.split_whitespace().map(str::to_lowercase).collect()
}
