//! HMS against Kubernetes' real control plane, and what it makes of placement, budgets and probes.

use std::env;
use std::path::PathBuf;
use std::process::Command;

use super::export::{hms, read};
use super::{Bench, Ended, repository};

const APART: &str = "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: \
    [{labelSelector: {matchLabels: {app: shop}}, topologyKey: kubernetes.io/hostname}]}}";
const READY: &str = "readinessProbe: {httpGet: {path: /ready, port: 80}}";
const BUDGET: &str = "---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: keep}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: shop}}
";

fn script(name: &str, arguments: &[PathBuf]) -> Ended {
    let mut python = Command::new(env::var_os("HMS_PYTHON").unwrap_or_else(|| "python3".into()));
    python.current_dir(repository().join("experiments/testbeds/controllers"));
    python.args(["-B", name, "--hms", env!("CARGO_BIN_EXE_hms")]).args(arguments);
    Ended::from(python.output().expect("HMS_PYTHON or python3 starts"))
}

/// Two pods, with a further line of the pod and one of the container.
fn shop(pod: &str, container: &str) -> String {
    format!(
        "apiVersion: apps/v1
kind: Deployment
metadata: {{name: shop}}
spec:
  replicas: 2
  strategy:
    rollingUpdate: {{maxSurge: 0, maxUnavailable: 1}}
  template:
    metadata: {{labels: {{app: shop}}}}
    spec:
      {pod}
      containers:
      - name: shop
        resources: {{requests: {{cpu: 1}}}}
        {container}
---
apiVersion: v1
kind: Service
metadata: {{name: shop}}
spec:
  selector: {{app: shop}}
  ports: [{{name: http, port: 80}}]
"
    )
}

fn imported(manifests: &str) -> Bench {
    let bench = Bench::new();
    bench.write("shop.yaml", manifests);
    hms(&bench, "import shop.yaml --out my.toml").ok();
    bench
}

/// The options for a light load with one kind of episode.
fn only(kind: &str) -> String {
    format!("--set episodes={{{kind}=1}} --set load[0].arrivals=5/s")
}

fn review(bench: &Bench, manifests: &str, kind: &str) -> Ended {
    bench.write("shop.yaml", manifests);
    hms(bench, &format!("review my.toml --with shop.yaml {}", only(kind)))
}

#[test]
#[ignore = "needs Python 3.11"]
fn the_model_agrees_with_the_records_of_the_real_controllers() {
    let ended =
        script("compare.py", &["records/chosen.jsonl".into(), "records/drawn.jsonl".into()]);
    let differing =
        Vec::from_iter(ended.ok().lines().filter_map(|line| line.strip_prefix("differs ")));
    assert_eq!(
        differing,
        ["one-node-one-pod", "stateful-min-ready", "scale-limit", "drawn-0"],
        "{}",
        ended.stdout
    );
}

#[test]
#[ignore = "needs kube-apiserver, and needs HMS_TEST_DATA"]
fn a_real_api_server_accepts_every_kind_of_patch() {
    let data = PathBuf::from(env::var_os("HMS_TEST_DATA").expect("HMS_TEST_DATA is set"));
    let definitions = [
        "systems/istio-crd-schemas/customresourcedefinitions.gen.yaml",
        "systems/gateway-api/gateway.networking.k8s.io_httproutes.yaml",
    ];
    script("dry_run.py", &definitions.map(|file| data.join(file))).ok();
}

#[test]
fn a_search_gives_up_the_unavailable_pod_only_if_a_surge_pod_surely_has_a_place() {
    let manifests = shop(APART, READY).replace("maxSurge: 0", "maxSurge: 1");
    let plan = |bench: &Bench, more: &str| {
        hms(bench, &format!("evolve my.toml --genes all --dry-run --json{more}")).ok().to_owned()
    };
    let bench = imported(&manifests);
    assert!(read(&bench, "my.toml").contains("node_pool = [2, 3]"));
    assert!(!plan(&bench, "").contains("max_unavailable_pods"));
    assert!(plan(&bench, " --set service.shop.node_pool=3").contains("max_unavailable_pods"));

    let bench = imported(&manifests.replace("kubernetes.io/hostname", "example.com/rack"));
    assert!(!plan(&bench, "").contains("max_unavailable_pods"));
    let found = hms(
        &bench,
        &format!(
            "evolve my.toml --genes deployment --trials 60 --no-stress --json {}",
            only("release")
        ),
    );
    assert!(found.ok().contains("placement of shop is not modelled"), "{}", found.stdout);
}

#[test]
fn a_change_that_blocks_releases_or_drains_is_harm() {
    let manifests = shop(APART, READY) + BUDGET;
    let bench = imported(&manifests);
    for (old, new, cause) in [
        ("0, maxUnavailable: 1", "1, maxUnavailable: 0", "anti-affinity"),
        ("maxUnavailable: 1\n", "minAvailable: 100%\n", "eviction"),
        ("  maxUnavailable: 1\n", "", "eviction"),
    ] {
        let ended = review(&bench, &manifests.replace(old, new), "down");
        assert!(ended.code == Some(7) && ended.stdout.contains(cause), "{}", ended.stdout);
    }
}

#[test]
fn a_budget_is_found_and_exported_and_its_removal_is_harm() {
    let manifests = shop("", READY);
    let bench = imported(&manifests);
    hms(
        &bench,
        &format!("evolve my.toml --genes deployment --trials 200 --out found {}", only("drain")),
    )
    .ok();
    let patch = hms(&bench, "export found --to kubernetes --patch shop.yaml");
    assert!(patch.ok().contains("+kind: PodDisruptionBudget"), "{}", patch.stdout);
    let guarded = manifests.clone() + BUDGET;
    let added = review(&bench, &guarded, "drain");
    assert!(added.ok().contains("No harm found"), "{}", added.stdout);
    assert_eq!(review(&imported(&guarded), &manifests, "drain").code, Some(7));
}

#[test]
fn a_lower_minimum_of_an_autoscaler_is_harm_although_replicas_stay() {
    let manifests = shop("", READY)
        + "---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: shop}
spec:
  scaleTargetRef: {kind: Deployment, name: shop}
  minReplicas: 2
  maxReplicas: 5
";
    let lower = manifests.replace("minReplicas: 2", "minReplicas: 1");
    assert_eq!(review(&imported(&manifests), &lower, "down").code, Some(7));
}

#[test]
fn a_hang_lasts_unless_a_probe_can_notice_and_end_it() {
    let error_rate = |manifests: String| {
        let hang = "fault=[{kind='hang',at='10s',target={service='shop',replica=0}}]";
        let options = "--set episodes= --set run.duration=300s --set load[0].arrivals=5/s";
        let run = hms(&imported(&manifests), &format!("run my.toml --json {options} --set {hang}"));
        run.json()["objectives"]["client_loss"]["value"].as_f64().unwrap()
    };
    let patient = "terminationGracePeriodSeconds: 900";
    for (manifests, lasts) in [
        (shop("", READY), false),
        (shop("", READY) + "  publishNotReadyAddresses: true\n", true),
        (shop("", "readinessProbe: {exec: {command: [sh, -c, 'ps | grep shop']}}"), true),
        (shop("", "readinessProbe: {exec: {command: [sh, -c, 'echo | nc shop 80']}}"), false),
        (shop("", "livenessProbe: {exec: {command: [/bin/ls]}}"), true),
        (shop(patient, "livenessProbe: {grpc: {port: 80}}"), true),
        (
            shop(patient, "livenessProbe: {grpc: {port: 80}, terminationGracePeriodSeconds: 3}"),
            false,
        ),
    ] {
        let rate = error_rate(manifests.clone());
        assert!(if lasts { rate > 0.4 } else { rate < 0.2 }, "{rate}: {manifests}");
    }
}

#[test]
fn a_wrong_budget_or_constraint_is_rejected_at_its_line() {
    let bench = Bench::new();
    for (manifests, parts) in [
        (shop("", READY) + BUDGET + "  minAvailable: 1\n", ["shop.yaml:30", "remove one"]),
        (shop("topologySpreadConstraints: [{maxSkew: 1}]", READY), ["shop.yaml:11", "topologyKey"]),
    ] {
        bench.write("shop.yaml", &manifests);
        hms(&bench, "import shop.yaml --out my.toml").fails(2, &parts);
    }
}

#[test]
fn a_surge_under_a_constraint_that_is_not_modelled_is_not_judged() {
    let manifests = shop(APART, READY).replace("kubernetes.io/hostname", "example.com/rack");
    let changed = manifests.replace("0, maxUnavailable: 1", "1, maxUnavailable: 0");
    let ended = review(&imported(&manifests), &changed, "release");
    assert!(ended.ok().contains("Not fully judged"), "{}", ended.stdout);
}
