//! The files of a Helm chart, and the output of `helm template`.

use hms_machine::sorted::SortedMap;

use crate::document::{Data, Document, Node};
use crate::error::BadInput;
use crate::source::{OF_RELEASE, RENDERED, Source};

/// What every current cluster has. Without a cluster, Helm knows no API by its kind.
pub const BUILT_IN_APIS: [&str; 5] = [
    "apps/v1/Deployment",
    "apps/v1/StatefulSet",
    "autoscaling/v2/HorizontalPodAutoscaler",
    "networking.k8s.io/v1/Ingress",
    "policy/v1/PodDisruptionBudget",
];

/// The groups that a cluster is taken to have if a chart asks: those whose objects HMS reads, and
/// that of Prometheus, on which some charts insist.
const ASSUMED_GROUPS: [&str; 6] = [
    "argoproj.io/",
    "gateway.networking.k8s.io/",
    "monitoring.coreos.com/",
    "networking.istio.io/",
    "traefik.containo.us/",
    "traefik.io/",
];

/// The name of a release of the chart with this `Chart.yaml` and these values. It is the chart's
/// own, which the usual templates do not repeat in the names of objects.
pub fn release_name(chart: &Source, values: Option<&Source>) -> String {
    const LENGTH_MAX: usize = 53;
    let stated = |source, key| {
        let document = Document::parse(source).ok()?;
        let name = document.roots().next()?.get(key)?.as_str()?;
        (!name.is_empty()).then(|| name.to_owned())
    };
    let name = values.and_then(|values| stated(values, "nameOverride")).or(stated(chart, "name"));
    let mut name =
        name.unwrap_or_default().replace(|sign: char| !sign.is_ascii_alphanumeric(), "-");
    name.truncate(LENGTH_MAX);
    match name.trim_matches('-') {
        "" => "release".to_owned(),
        name => name.to_ascii_lowercase(),
    }
}

/// Whether a file sets any of the values that a chart has in `defaults`.
pub fn overrides(values: &Source, defaults: &Source) -> bool {
    let Ok(values) = Document::parse(values) else { return false };
    let Ok(defaults) = Document::parse(defaults) else { return false };
    let known = || defaults.roots().flat_map(|root| root.entries());
    let mut stated = values.roots().flat_map(|root| root.entries());
    stated.any(|(key, _)| known().next().is_none() || known().any(|(name, _)| name == key))
}

/// What each template of the chart in `folder` has rendered.
pub fn by_template(folder: &str, release: &str, output: &str) -> Vec<Source> {
    let mut texts: SortedMap<&str, String> = SortedMap::new();
    let output = format!("\n{output}");
    for piece in output.split("\n---\n# Source: ").skip(1) {
        let (path, text) = piece.split_once('\n').unwrap_or((piece, ""));
        // The path begins with the chart's name, which need not be that of its folder.
        let template = path.split_once('/').map_or(path, |(_, rest)| rest);
        let all = texts.entry(template).or_default();
        all.extend([if all.is_empty() { "" } else { "---\n" }, text, "\n"]);
    }
    let source = |(path, text)| Source {
        name: format!("{folder}/{path}{OF_RELEASE}{release}{RENDERED}"),
        text,
    };
    texts.into_iter().map(source).collect()
}

/// The custom APIs for which a template asks, each with whether the cluster is taken to have it.
pub fn custom_apis(template: &str) -> impl Iterator<Item = (String, bool)> {
    let questions = template.lines().filter(|line| line.contains("APIVersions"));
    let quoted = questions.flat_map(|line| line.split('"').skip(1).step_by(2));
    quoted.filter_map(|api| {
        let (group, _) = api.split_once('/')?;
        let is_assumed = ASSUMED_GROUPS.iter().any(|known| api.starts_with(known));
        let is_custom = group.contains('.') && !group.ends_with(".k8s.io");
        (is_assumed || is_custom).then(|| (api.to_owned(), is_assumed))
    })
}

/// The text of a `Chart.yaml` or `requirements.yaml` with only the dependencies that `keep` accepts
/// by their name and repository.
///
/// # Errors
/// If it is no YAML.
pub fn retain_dependencies(
    chart: &Source,
    mut keep: impl FnMut(&str, &str) -> bool,
) -> Result<String, BadInput> {
    let mut document = Document::parse(chart)?;
    let Some(list) = document.roots().find_map(|root| root.get("dependencies")) else {
        return Ok(chart.text.clone());
    };
    let kept = list.items().filter(|entry| {
        let text = |key| entry.get(key).and_then(Node::as_str).unwrap_or("");
        keep(text("name"), text("repository"))
    });
    let kept = Data::list(kept.map(Node::data));
    let list = list.id();
    document.set(list, &[], kept);
    document.text()
}

/// The path of the value at whose absence Helm has stopped with this message, unless it is a switch.
pub fn missing_value(message: &str) -> Option<String> {
    let (before, _) = message.split_once(">: nil pointer")?;
    let (_, path) = before.rsplit_once(".Values.")?;
    let is_plain = path.chars().all(|sign| sign.is_ascii_alphanumeric() || "._".contains(sign));
    (is_plain && !path.ends_with("nabled")).then(|| path.to_owned())
}
