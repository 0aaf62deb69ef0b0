//! The settings of Kubernetes' workloads: from manifests through a search to a patch.

use super::Bench;
use super::export::{hms, read};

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
