//! The Helm releases that Argo CD, Flux and Helmfile declare.
//!
//! Sources: "Helm Value Precedence" in Argo CD's user guide, the specification of Flux's
//! HelmRelease, and Helmfile's configuration reference.

use super::objects::{kind, name, namespace, objects};
use super::values::Values;
use crate::document::{Document, Node};
use crate::source::{Place, Source};

/// The group of Flux's Kustomization, which is not that of Kustomize's own file.
const FLUX_KUSTOMIZE: &str = "kustomize.toolkit.fluxcd.io";

/// Where a release gets values from.
#[derive(Clone, Debug)]
pub enum Layer {
    /// A file, from the same folder as the path of the chart.
    File {
        /// Its path.
        path: String,
        /// Whether it may be missing.
        is_optional: bool,
    },
    /// The declaration itself, or a ConfigMap.
    Inline(Values),
    /// An argument of Helm, such as `--set=a=1`.
    Flag(String),
    /// Something that is not among the files, by its name.
    Unknown(String),
}

/// A release as a deployment tool states it.
#[derive(Clone, Debug)]
pub struct Declaration {
    /// Where.
    pub place: Place,
    /// Its name.
    pub name: String,
    /// The namespace into which it is installed.
    pub namespace: Option<String>,
    /// The path of its chart, from the declaring file's folder or one above; `None` for a chart in
    /// a registry. For Argo CD, it may also be a folder of manifests.
    pub chart: Option<String>,
    /// Later ones win.
    pub layers: Vec<Layer>,
    /// Whether only a controller can tell what it deploys. Its `chart` may then be a folder of charts.
    pub needs_controller: bool,
}

fn text<'a>(node: Node<'a>, path: &[&str]) -> Option<&'a str> {
    node.at(path)?.as_str()
}

fn list<'a>(node: Node<'a>, path: &[&str]) -> impl Iterator<Item = Node<'a>> + use<'a> {
    node.at(path).into_iter().flat_map(Node::items)
}

fn inline(node: Node<'_>) -> Layer {
    Values::of_node(node)
        .map_or_else(|_| Layer::Unknown("its own values".to_owned()), Layer::Inline)
}

fn parameter(entry: Node<'_>) -> Layer {
    let name = text(entry, &["name"]).unwrap_or("");
    let flag = if text(entry, &["forceString"]) == Some("true") { "--set-string" } else { "--set" };
    match text(entry, &["value"]).filter(|value| !value.contains("{{")) {
        // Braces make a list.
        Some(value) if value.starts_with('{') => Layer::Flag(format!("{flag}={name}={value}")),
        Some(value) => {
            Layer::Flag(format!("{flag}={name}={}", value.replace("\\,", ",").replace(',', "\\,")))
        }
        None => Layer::Unknown(name.to_owned()),
    }
}

/// The releases of Argo CD and Flux in some manifests. Their ConfigMaps may also be in `neighbours`.
pub fn in_manifests(sources: &[Source], neighbours: &dyn Fn() -> Vec<Source>) -> Vec<Declaration> {
    if !sources.iter().any(|source| {
        ["argoproj.io/", "HelmRelease", FLUX_KUSTOMIZE]
            .iter()
            .any(|sign| source.text.contains(sign))
    }) {
        return Vec::new();
    }
    // A reader says what is wrong with a file.
    let parse = |sources: &[Source]| {
        Vec::from_iter(sources.iter().filter_map(|source| Document::parse(source).ok()))
    };
    let documents = parse(sources);
    let needs_maps = sources.iter().any(|source| source.text.contains("valuesFrom"));
    let others = if needs_maps { parse(&neighbours()) } else { Vec::new() };
    let all = Vec::from_iter(documents.iter().chain(&others).flat_map(objects));
    let mut found = Vec::new();
    for object in documents.iter().flat_map(objects) {
        let group = text(object, &["apiVersion"]).and_then(|version| version.split('/').next());
        match (group, kind(object)) {
            (Some("argoproj.io"), "Application") => {
                let sources =
                    list(object, &["spec", "sources"]).chain(object.at(&["spec", "source"]));
                found.extend(sources.filter_map(|source| of_argo(object, source)));
            }
            (Some("argoproj.io"), "ApplicationSet") => found.push(of_application_set(object)),
            (Some(FLUX_KUSTOMIZE), "Kustomization") => found.extend(of_flux_kustomization(object)),
            (_, "HelmRelease") => found.push(of_flux(object, &all)),
            _ => {}
        }
    }
    found
}

fn of_application_set(set: Node<'_>) -> Declaration {
    let spec = set.at(&["spec", "template", "spec"]).unwrap_or(set);
    let mut sources = list(spec, &["sources"]).chain(spec.get("source"));
    let path = sources.find_map(|source| text(source, &["path"])).unwrap_or("");
    let literal: String =
        path.split_inclusive('/').take_while(|step| !step.contains("{{")).collect();
    Declaration {
        place: set.place(),
        name: format!("the ApplicationSet {}", name(set)),
        namespace: text(spec, &["destination", "namespace"]).map(str::to_owned),
        chart: (!literal.is_empty()).then_some(literal),
        layers: Vec::new(),
        needs_controller: true,
    }
}

/// `None` if Flux applies the files as they are.
fn of_flux_kustomization(object: Node<'_>) -> Option<Declaration> {
    let keys = ["patches", "patchesStrategicMerge", "patchesJson6902", "components", "postBuild"];
    let key = keys.into_iter().find(|key| {
        object
            .at(&["spec", key])
            .is_some_and(|value| value.items().count() + value.entries().count() > 0)
    })?;
    Some(Declaration {
        place: object.place(),
        name: format!("the Kustomization {} (Flux changes its files by `{key}`)", name(object)),
        namespace: text(object, &["spec", "targetNamespace"]).map(str::to_owned),
        chart: None,
        layers: Vec::new(),
        needs_controller: true,
    })
}

fn of_argo(application: Node<'_>, source: Node<'_>) -> Option<Declaration> {
    // A source with neither only lends its files to another.
    source.get("path").or(source.get("chart"))?;
    let chart = text(source, &["path"]);
    let is_optional = text(source, &["helm", "ignoreMissingValueFiles"]) == Some("true");
    let mut layers = Vec::new();
    if ["replicas", "patches", "components"]
        .iter()
        .any(|key| source.at(&["kustomize", key]).is_some())
    {
        layers.push(Layer::Unknown("`kustomize`".to_owned()));
    }
    for file in list(source, &["helm", "valueFiles"]).filter_map(Node::as_str) {
        let path = match file.split_once('/') {
            Some((first, rest)) if first.is_empty() || first.starts_with('$') => rest.to_owned(),
            _ => format!("{}/{file}", chart.unwrap_or(".")),
        };
        let is_plain = !path.contains(['*', '?', '$', ':']);
        layers.push(Layer::File { path, is_optional: is_optional && is_plain });
    }
    layers.extend(
        source.at(&["helm", "valuesObject"]).or(source.at(&["helm", "values"])).map(inline),
    );
    layers.extend(list(source, &["helm", "parameters"]).map(parameter));
    layers.extend(source.get("plugin").map(|_| Layer::Unknown("its plugin".to_owned())));
    Some(Declaration {
        place: application.place(),
        name: text(source, &["helm", "releaseName"]).unwrap_or(name(application)).to_owned(),
        namespace: text(application, &["spec", "destination", "namespace"]).map(str::to_owned),
        chart: chart.map(str::to_owned),
        layers,
        needs_controller: false,
    })
}

fn of_flux(release: Node<'_>, all: &[Node<'_>]) -> Declaration {
    let files = list(release, &["spec", "chart", "spec", "valuesFiles"]).filter_map(Node::as_str);
    let mut layers =
        Vec::from_iter(files.map(|path| Layer::File { path: path.to_owned(), is_optional: false }));
    for reference in list(release, &["spec", "valuesFrom"]) {
        let [wanted_kind, wanted] =
            ["kind", "name"].map(|key| text(reference, &[key]).unwrap_or(""));
        let key = text(reference, &["valuesKey"]).unwrap_or("values.yaml");
        let map = all.iter().find(|object| {
            kind(**object) == "ConfigMap"
                && name(**object) == wanted
                && namespace(**object) == namespace(release)
        });
        let is_readable = wanted_kind == "ConfigMap" && reference.get("targetPath").is_none();
        let values = map.filter(|_| is_readable).and_then(|map| map.at(&["data", key]));
        layers.push(
            values.map_or_else(|| Layer::Unknown(format!("the {wanted_kind} {wanted}")), inline),
        );
    }
    layers.extend(release.at(&["spec", "values"]).map(inline));
    layers.extend(
        release.at(&["spec", "postRenderers"]).map(|_| Layer::Unknown("postRenderers".to_owned())),
    );
    let target = text(release, &["spec", "targetNamespace"]);
    let default_name = Vec::from_iter(target.into_iter().chain([name(release)])).join("-");
    let is_in_git =
        text(release, &["spec", "chart", "spec", "sourceRef", "kind"]) == Some("GitRepository");
    Declaration {
        place: release.place(),
        name: text(release, &["spec", "releaseName"]).map_or(default_name, str::to_owned),
        namespace: target.or(namespace(release)).map(str::to_owned),
        chart: text(release, &["spec", "chart", "spec", "chart"])
            .filter(|_| is_in_git)
            .map(str::to_owned),
        layers,
        needs_controller: false,
    }
}

/// The installed releases of a helmfile; `None` if only Helmfile can evaluate it.
pub fn in_helmfile(source: &Source) -> Option<Vec<Declaration>> {
    let document = Document::parse(source).ok()?;
    let releases = document.roots().flat_map(|root| list(root, &["releases"]));
    releases
        .filter(|release| text(*release, &["installed"]) != Some("false"))
        .map(of_helmfile)
        .collect()
}

fn of_helmfile(release: Node<'_>) -> Option<Declaration> {
    let mut layers = Vec::new();
    for entry in list(release, &["values"]) {
        layers.push(if entry.is_map() {
            inline(entry)
        } else {
            Layer::File { path: entry.text().ok()?.to_owned(), is_optional: false }
        });
    }
    layers.extend(list(release, &["set"]).map(parameter));
    if release.get("installed").is_some() && text(release, &["installed"]) != Some("true") {
        layers.push(Layer::Unknown("`installed`, which may leave it out".to_owned()));
    }
    for key in [
        "condition",
        "inherit",
        "jsonPatches",
        "secrets",
        "setString",
        "strategicMergePatches",
        "valuesTemplate",
    ] {
        layers.extend(release.get(key).map(|_| Layer::Unknown(format!("`{key}`"))));
    }
    Some(Declaration {
        place: release.place(),
        name: release.get("name")?.text().ok()?.to_owned(),
        namespace: release.get("namespace").and_then(|name| name.text().ok()).map(str::to_owned),
        chart: Some(release.get("chart")?.text().ok()?.to_owned()),
        layers,
        needs_controller: false,
    })
}
