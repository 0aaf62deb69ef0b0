//! Charts and overlays as they are deployed, and the lines that a review blames in them.

use serde_json::{Value, json};

use super::Bench;
use super::export::{hms, read};
use super::repositories::{app, model, offers, recommend, with_files};

const CHART: &str = "apiVersion: v2\nname: base\nversion: 1.0.0\n";
const ARGO: &str = "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: web}\n\
    spec:\n  destination: {namespace: shop}\n  source:\n    path: chart\n    helm:\n      \
    valueFiles: [../sizes/large.yaml]\n";

const REMOTE: &str = "apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\n\
    metadata: {name: till, namespace: shop}\nspec: {chartRef: {kind: OCIRepository, name: till}}\n";
const KUBECTL: &str = "kubectl get all,pdb,ing,cm -o yaml";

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

#[test]
fn the_first_lines_of_an_import_name_a_kustomization_with_which_flux_changes_the_files() {
    for (more, is_named) in [
        ("patches: [{patch: a}]", true),
        ("components: [../large]", true),
        ("postBuild: {substitute: {a: b}}", true),
        ("patches: []", false),
    ] {
        let flux = format!(
            "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\n\
             metadata: {{name: live}}\nspec: {{path: ./web, {more}}}\n"
        );
        let bench = with_files(&[
            ("sync.yaml", &flux),
            ("web/a.yaml", &app("web", "shop", 1, "localhost")),
        ]);
        let ended = hms(&bench, "import .");
        for part in ["the Kustomization live", KUBECTL] {
            assert_eq!(ended.ok().contains(part), is_named, "{}", ended.stdout);
        }
    }
}

#[test]
fn the_controllers_of_flux_do_not_stand_in_for_the_releases_that_they_deploy() {
    let flux = app("helm-controller", "gitops", 1, "localhost").replace("example/", "fluxcd/");
    let bench = with_files(&[("flux.yaml", &flux), ("till.yaml", REMOTE)]);
    hms(&bench, "import .")
        .fails(2, &["1 release: till", &format!("{KUBECTL} -n shop | hms import -")]);
    assert_eq!(model(&bench, "import flux.yaml"), "helm-controller 1");

    bench.write("till.yaml", &REMOTE.replace("namespace: shop", "namespace: 'a; b'"));
    hms(&bench, "import .").fails(2, &["-n NAMESPACE |"]);
}

#[test]
fn a_choice_names_the_releases_that_it_lacks() {
    let bench = with_files(&[
        ("a.yaml", &app("banner", "shop", 1, "localhost")),
        ("b.yaml", &app("wiki", "office", 1, "localhost")),
        ("till.yaml", REMOTE),
    ]);
    hms(&bench, "import .")
        .fails(2, &["banner; it lacks 1 release: till", "wiki\n", KUBECTL, "helm template"]);
}

#[test]
#[ignore = "needs helm"]
fn the_chart_of_an_application_set_joins_only_the_namespace_into_which_it_goes() {
    let set = "apiVersion: argoproj.io/v1alpha1\nkind: ApplicationSet\nmetadata: {name: trials}\n\
        spec: {template: {spec: {source: {path: chart}, destination: {namespace: shop}}}}\n";
    let bench = with_chart(&[("set.yaml", set), ("web.yaml", &app("web", "shop", 2, "base"))]);
    assert_eq!(model(&bench, "import ."), "base 1, web 2");
    bench.write("set.yaml", &set.replace("shop", "'trial-{{branch}}'"));
    let mut models = offers(&bench, "the ApplicationSet trials");
    models.sort();
    assert_eq!(models, ["base 1", "web 2"]);
}

#[test]
#[ignore = "needs helm"]
fn a_patch_spares_the_values_that_another_environment_reads() {
    let bench =
        with_chart(&[("dev/a.yaml", ARGO), ("prod/a.yaml", &ARGO.replace("sizes", "prod"))]);
    bench.write("dev/door.yaml", &app("door", "shop", 2, "web"));
    recommend(&bench, "dev", "web");
    let export = "export evolved --to istio --patch dev";
    assert!(hms(&bench, export).ok().contains("+pods: 9"));

    bench.write("prod/a.yaml", ARGO);
    let ended = hms(&bench, export);
    assert!(!ended.ok().contains("+pods") && ended.stdout.contains("spec.replicas: 9"));
    assert!(ended.stderr.contains("prod/a.yaml may use it too"), "{}", ended.stderr);
}
