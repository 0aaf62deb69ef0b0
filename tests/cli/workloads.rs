//! The settings of Kubernetes' workloads: from manifests through a search to a patch.

use super::Bench;
use super::export::{hms, read};
use super::repositories::{app, with_files};

const WEB: &str = "apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  strategy: {type: Recreate}
  template:
    spec:
      containers:
      - name: web
        resources: {limits: {memory: 1Gi}}
        readinessProbe: {httpGet: {path: /ready, port: 80}}
";

#[test]
fn a_search_of_imported_manifests_cures_their_releases() {
    let bench = Bench::new();
    bench.write("web.yaml", WEB);
    hms(&bench, "import web.yaml --out my.toml").ok();
    let scenario = read(&bench, "my.toml");
    assert!(scenario.contains("release = 1") && scenario.contains("memory.limit = \"1024 MiB\""));
    assert!(!hms(&bench, "evolve my.toml --dry-run --json").ok().contains("deployment.strategy"));
    let releases = "--set episodes={release=1} --set load[0].arrivals=5/s";
    hms(
        &bench,
        &format!("evolve my.toml --out evolved --trials 300 --genes deployment {releases}"),
    )
    .ok();
    let patch = hms(&bench, "export evolved --to kubernetes --patch web.yaml");
    assert!(patch.ok().contains("+  strategy: {type: RollingUpdate}"), "{}", patch.stdout);
}

#[test]
fn an_import_says_that_it_has_no_mesh_until_a_namespace_asks_for_sidecars() {
    let namespace = "apiVersion: v1\nkind: Namespace\n\
        metadata: {name: shop, labels: {istio-injection: enabled}}\n";
    let bench = with_files(&[("web.yaml", WEB), ("namespace.yaml", namespace)]);
    let notes = |files| hms(&bench, &format!("import {files} --out my.toml --force --details"));
    assert!(notes("web.yaml").ok().contains("no mesh"));
    assert!(!notes("web.yaml namespace.yaml").ok().contains("no mesh"));
    assert!(read(&bench, "my.stack.toml").contains("istio"));
}

#[test]
fn a_setting_is_a_gene_only_where_the_scenario_lets_it_matter() {
    let bench = Bench::new();
    let cures = [
        ("rolling-update", "deployment.pre_stop_seconds"),
        ("rolling-update --set service.api.startup=40s", "probes.startup_failure_threshold"),
        ("shrinking-autoscaler", "autoscaler.down_window"),
        ("memory-kills", "memory.limit_mib"),
        ("deep-readiness", "probes.readiness_dependencies"),
    ];
    for (scenario, _) in cures {
        let plan = hms(&bench, &format!("evolve {scenario} --dry-run --json"));
        for (cured, gene) in cures {
            assert_eq!(plan.ok().contains(gene), scenario.starts_with(cured), "{scenario}: {gene}");
        }
    }
}

#[test]
fn an_override_of_a_missing_autoscaler_is_rejected() {
    let bench = Bench::new();
    bench
        .write("my.toml", "extends = 'istio'\n[[override]]\nservice = 'api'\nautoscaler.max = 5\n");
    hms(&bench, "run rolling-update --stack my.toml").fails(2, &["my.toml:4", "no autoscaler"]);
}

/// `web`, which users call, and `sweeper`, which nobody calls, with this in place of their probes.
fn imported_without_probes(line: &str) -> Bench {
    let text = app("web", "shop", 3, "localhost")
        .replace("  selector", "  type: NodePort\n  selector")
        + &app("sweeper", "shop", 3, "localhost");
    let text = text
        .replace(", sidecar.istio.io/inject: 'true'", "")
        .replace("readinessProbe: {httpGet: {port: 80}}", line);
    let bench = with_files(&[("a.yaml", &text)]);
    hms(&bench, "import a.yaml --out my.toml").ok();
    bench
}

const PORT: &str = "ports: [{containerPort: 80}]";

#[test]
fn a_search_adds_a_readiness_probe_only_where_requests_arrive() {
    let bench = imported_without_probes(PORT);
    let options = "--trials 60 --no-stress --set episodes={release=1} --set load[0].arrivals=3/s";
    let found =
        hms(&bench, &format!("evolve my.toml --out evolved --genes probes.readiness {options}"));
    assert!(!found.ok().contains("No readiness probe") && !found.stdout.contains("sweeper"));
    let patch = hms(&bench, "export evolved --to kubernetes --patch a.yaml");
    assert_eq!(patch.ok().matches("tcpSocket").count(), 1, "{}", patch.stdout);
}

#[test]
fn a_readiness_probe_is_a_gene_only_with_an_endpoint() {
    let sidecar = "args: []\n      - name: door-proxy\n        ports: [{containerPort: 80}]";
    for (line, is_gene) in
        [(PORT, true), ("livenessProbe: {grpc: {port: 80}}", true), ("", true), (sidecar, false)]
    {
        let plan = hms(&imported_without_probes(line), "evolve my.toml --dry-run --json");
        assert_eq!(plan.ok().contains("\"probes.readiness\""), is_gene, "{line}: {}", plan.stdout);
    }
}

#[test]
fn a_new_probe_notices_a_hang_only_if_it_sends_a_request() {
    let bench = imported_without_probes(PORT);
    let hang = "fault=[{kind='hang',at='10s',target={service='web',replica=0}}]";
    let options = "--set episodes= --set run.duration=300s --set load[0].arrivals=5/s";
    for (handler, lasts) in [("tcpSocket", true), ("httpGet", false)] {
        let probe = format!("{PORT}\n        readinessProbe: {{{handler}: {{port: 80}}}}");
        bench.write("b.yaml", &read(&bench, "a.yaml").replace(PORT, &probe));
        let run = hms(
            &bench,
            &format!("run my.toml --with b.yaml --out {handler} --json {options} --set {hang}"),
        );
        let rate = run.json()["objectives"]["client_loss"]["value"].as_f64().unwrap();
        assert!(if lasts { rate > 0.2 } else { rate < 0.1 }, "{handler}: {rate}");
    }
}
