//! Charts and overlays as they are deployed, and the lines that a review blames in them.

use serde_json::{Value, json};

use super::Bench;
use super::export::{hms, read};
use super::repositories::{app, model, offers, with_files};

const CHART: &str = "apiVersion: v2\nname: base\nversion: 1.0.0\n";
const ARGO: &str = "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: web}\n\
    spec:\n  destination: {namespace: shop}\n  source:\n    path: chart\n    helm:\n      \
    valueFiles: [../sizes/large.yaml]\n";

/// A chart whose workload has the name of its release, and one replica by default.
fn with_chart(more: &[(&str, &str)]) -> Bench {
    let template = app("NAME", "shop", 77, "localhost")
        .replace(", namespace: shop", "")
        .replace("NAME", "{{ .Release.Name }}")
        .replace("77", "{{ .Values.pods }}");
    let files = [
        ("chart/Chart.yaml", CHART),
        ("chart/values.yaml", "pods: 1\n"),
        ("chart/templates/app.yaml", &template),
        ("sizes/large.yaml", "server: {tomcat: {threads: {max: 20}}}\npods: 6\n"),
    ];
    with_files(&[&files, more].concat())
}

/// The place of the change after a 6 in a file has become a 7.
fn blamed(bench: &Bench, paths: &str, file: &str) -> Value {
    hms(bench, &format!("import {paths}")).ok();
    bench.write(file, &read(bench, file).replace('6', "7"));
    let line = format!("review imported.toml --with {paths} --json --set episodes={{errors=1}}");
    hms(bench, &line).json()["changes"][0]["place"].clone()
}

#[test]
#[ignore = "needs helm"]
fn a_chart_gets_its_name_and_values_from_argo_cd_flux_and_helmfile() {
    let flux = "apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata: {name: web}\nspec:\n  \
        chart: {spec: {chart: ./chart, sourceRef: {kind: GitRepository}}}\n  \
        valuesFrom: [{kind: ConfigMap, name: size}]\n";
    let map = "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: size}\ndata: {values.yaml: 'pods: 4'}\n";
    let inline = format!("{ARGO}      valuesObject: {{pods: 2}}\n");
    for (file, text, expected) in [
        ("apps/a.yaml", ARGO, "web 6"),
        ("apps/a.yaml", &inline, "web 2"),
        (
            "apps/a.yaml",
            &format!("{inline}      parameters: [{{name: pods, value: '3'}}]\n"),
            "web 3",
        ),
        ("apps/a.yaml", &format!("{flux}{map}"), "web 4"),
        (
            "apps/a.yaml",
            &format!("{flux}  targetNamespace: eu\n  values: {{pods: 5}}\n{map}"),
            "eu-web 5",
        ),
        (
            "helmfile.yaml",
            "releases: [{name: web, chart: chart, values: [sizes/large.yaml]}]",
            "web 6",
        ),
    ] {
        let bench = with_chart(&[(file, text)]);
        assert_eq!(model(&bench, "import ."), expected, "{text}");
    }
    let small = inline.replace("shop", "trial");
    let bench = with_chart(&[("prod/a.yaml", ARGO), ("dev/a.yaml", &small)]);
    assert_eq!(offers(&bench, "several"), ["web 6", "web 2"]);
}

#[test]
#[ignore = "needs helm"]
fn values_and_subcharts_that_are_not_in_the_repository_are_unknown() {
    let bench = with_chart(&[("a.yaml", &ARGO.replace("../sizes", "https://example.invalid"))]);
    let dependency =
        "dependencies: [{name: cache, version: 1.0.0, repository: 'https://example.invalid'}]\n";
    bench.write("chart/Chart.yaml", &format!("{CHART}{dependency}"));
    for (path, part) in
        [(".", "large.yaml"), (".", "would download: cache"), ("chart", "the defaults of: chart")]
    {
        let unknown =
            hms(&bench, &format!("import {path} --json --force")).json()["unknown"].to_string();
        assert!(unknown.contains(part), "{unknown}");
    }
    let template = "chart/templates/app.yaml";
    bench.write(template, &read(&bench, template).replace(":1\n", ":{{ .Values.build.tag }}\n"));
    assert!(hms(&bench, "import chart sizes/large.yaml --force").ok().contains("build.tag"));
}

#[test]
#[ignore = "needs helm"]
fn helm_gets_the_namespace_and_the_apis_for_which_a_chart_asks() {
    let route = "{{ if and (.Capabilities.APIVersions.Has \"networking.istio.io/v1/VirtualService\") \
        (eq .Release.Namespace \"eu\") }}\napiVersion: networking.istio.io/v1\nkind: VirtualService\n\
        metadata: {name: a}\n\
        spec: {hosts: [base], gateways: [a], http: [{timeout: 7s, route: [{destination: {host: base}}]}]}\n{{ end }}\n";
    let bench = with_chart(&[("chart/templates/route.yaml", route)]);
    hms(&bench, "import chart --namespace eu").ok();
    assert!(read(&bench, "imported.stack.toml").contains("\"7s\"  # chart/templates/route.yaml:5"));
}

#[test]
#[ignore = "needs helm"]
fn a_change_of_a_value_is_blamed_on_its_line_whatever_else_its_file_holds() {
    for paths in ["chart sizes/large.yaml", "a.yaml"] {
        let place = blamed(&with_chart(&[("a.yaml", ARGO)]), paths, "sizes/large.yaml");
        assert_eq!(place, json!({ "file": "sizes/large.yaml", "line": 2 }));
    }
}

#[test]
#[ignore = "needs kustomize"]
fn a_change_in_an_overlay_or_its_base_is_blamed_on_its_line() {
    for (more, file, line) in [
        ("", "base/app.yaml", 6),
        ("replicas: [{name: web, count: 6}]", "live/kustomization.yaml", 3),
    ] {
        let bench = with_files(&[
            ("base/app.yaml", &app("web", "shop", 6, "localhost")),
            ("base/kustomization.yaml", "resources: [app.yaml]\n"),
            ("live/kustomization.yaml", &format!("resources: [../base]\nnamePrefix: a-\n{more}\n")),
        ]);
        assert_eq!(blamed(&bench, "live", file), json!({ "file": file, "line": line }));
    }
}

#[test]
#[ignore = "needs helm"]
fn a_file_of_values_goes_only_to_the_chart_whose_name_fits_best() {
    let bench =
        with_chart(&[("chart-jobs/Chart.yaml", CHART), ("chart-jobs-values.yaml", "pods: 4\n")]);
    std::fs::remove_file(bench.path("sizes/large.yaml")).unwrap();
    assert_eq!(model(&bench, "import ."), "base 1");
}

#[test]
#[ignore = "needs helm"]
fn values_outside_the_repository_are_not_read() {
    let outside = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&outside, "pods: 17").unwrap();
    let helmfile = format!(
        "releases: [{{name: web, chart: chart, values: [sizes/large.yaml, {:?}]}}]",
        outside.path()
    );
    let bench = with_chart(&[("helmfile.yaml", &helmfile), (".git/HEAD", "")]);
    assert_eq!(model(&bench, "import ."), "web 6");
}
