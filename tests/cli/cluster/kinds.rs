//! A dump of a cluster has only the kinds that kubectl was asked for.

use std::env;
use std::path::PathBuf;
use std::process::Command;

use serde_json::{Value, json};

use super::super::export::{hms, read};
use super::super::repositories::with_files;
use super::super::{Bench, Ended, repository};
use super::{APPLIED, DUMP, drawn, imported, review};

const USUAL: &str = "all,pdb,ing,cm";
const EVERY_KIND: &str = "all,pdb,ing,cm,rollouts,scaledobjects,virtualservices,destinationrules,\
    serviceentries,gateways.networking.istio.io,httproutes,grpcroutes,\
    gateways.gateway.networking.k8s.io";
const LISTS: [&str; 5] =
    ["deploy,svc", "all", USUAL, "all,ing,destinationrules,httproutes", EVERY_KIND];
const SEEDS: u64 = 12;

/// Reviews manifests and their dumps, one for each of [`LISTS`], against each other.
fn assert_no_change(case: &str, manifests: &str, dumps: &[String], spans: Option<&str>) {
    let import = |text: &str| {
        let bench = with_files(&[("before.yaml", text), ("spans.csv", spans.unwrap_or(""))]);
        let traces = if spans.is_some() { " spans.csv" } else { "" };
        hms(&bench, &format!("import before.yaml{traces}")).ok();
        bench
    };
    let of_manifests = import(manifests);
    for (position, (kinds, dump)) in LISTS.iter().zip(dumps).enumerate() {
        let of_dump = import(dump);
        let other_dump = &dumps[(position + 2) % dumps.len()];
        for (direction, found, is_whole) in [
            ("manifests against dump", review(&of_dump, manifests), *kinds == EVERY_KIND),
            ("dump against manifests", review(&of_manifests, dump), *kinds == EVERY_KIND),
            ("other dump against dump", review(&of_dump, other_dump), false),
        ] {
            let is_expected = |remark: &Value| {
                let text = remark["text"].as_str().unwrap();
                // Admission gives a pod without a workload tolerations and a priority.
                text.starts_with("Pod ")
                    || (!is_whole && text.starts_with("kubectl has printed no"))
            };
            let holds = found["changes"] == json!([])
                && found["not_judged"].as_array().unwrap().iter().all(is_expected)
                && found["verdict"] != "harm";
            assert!(holds, "{case}, {direction} of {kinds}: {found:#}");
        }
    }
}

#[test]
fn unchanged_manifests_are_no_change_against_any_dump_of_their_cluster() {
    for seed in 0..SEEDS {
        let manifests = drawn::manifests(seed);
        let dumps = LISTS.map(|kinds| drawn::dump(&manifests, kinds));
        let spans = (seed % 2 == 0).then(drawn::spans);
        let case = format!("seed {seed}");
        assert_no_change(&case, &drawn::list(manifests), &dumps, spans.as_deref());
    }
}

#[test]
#[ignore = "needs kube-apiserver, and needs HMS_TEST_DATA"]
fn unchanged_manifests_are_no_change_against_the_dumps_of_a_real_cluster() {
    let data = PathBuf::from(env::var_os("HMS_TEST_DATA").expect("HMS_TEST_DATA is set"));
    let published = |files: &[&str]| {
        let texts =
            files.iter().map(|file| std::fs::read_to_string(data.join("systems").join(file)));
        texts.map(Result::unwrap).collect::<Vec<_>>().join("\n---\n")
    };
    let mut cases: Vec<(String, String)> = (0..SEEDS)
        .map(|seed| (format!("seed-{seed}"), drawn::list(drawn::manifests(seed))))
        .collect();
    let systems: [(&str, &[&str]); 4] = [
        (
            "boutique",
            &[
                "k8s-online-boutique/kubernetes-manifests.yaml",
                "k8s-online-boutique/istio-manifests.yaml",
            ],
        ),
        (
            "bookinfo",
            &[
                "istio-bookinfo/bookinfo.yaml",
                "istio-bookinfo/destination-rule-all.yaml",
                "istio-bookinfo/virtual-service-all-v1.yaml",
            ],
        ),
        ("otel-demo", &["k8s-otel-demo/opentelemetry-demo.yaml"]),
        ("sock-shop", &["k8s-sock-shop/complete-demo.yaml", "k8s-sock-shop/cart-hsc.yaml"]),
    ];
    cases.extend(systems.map(|(name, files)| (name.to_owned(), published(files))));

    let bench = Bench::new();
    cases.iter().for_each(|(name, text)| bench.write(&format!("{name}.yaml"), text));
    let mut python = Command::new(env::var_os("HMS_PYTHON").unwrap_or_else(|| "python3".into()));
    python.current_dir(repository().join("experiments/testbeds/controllers"));
    python.args(["-B", "dumps.py"]).arg(bench.path("")).arg("--kinds").args(LISTS).arg("--crds");
    python.arg(data.join("systems/istio-crd-schemas/customresourcedefinitions.gen.yaml"));
    python.arg(data.join("systems/gateway-api/gateway.networking.k8s.io_httproutes.yaml"));
    Ended::from(python.output().expect("HMS_PYTHON or python3 starts")).ok();

    for (name, manifests) in cases {
        let dumps: Vec<_> =
            (0..LISTS.len()).map(|at| read(&bench, &format!("{name}.{at}.dump"))).collect();
        assert_no_change(&name, &manifests, &dumps, None);
    }
}

const ROUTE: &str = "---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: ledger}
spec: {hosts: [ledger], http: [{route: [{destination: {host: ledger}}], timeout: 1ms}]}
";

fn changes(found: &Value) -> Vec<&str> {
    let changes = found["changes"].as_array().unwrap();
    changes.iter().map(|change| change["text"].as_str().unwrap()).collect()
}

#[test]
fn a_change_beside_a_kind_that_the_dump_lacks_is_judged_alone_and_the_kind_is_named() {
    let changed = APPLIED.replace("initialDelaySeconds: 0", "periodSeconds: 9") + ROUTE;
    for (before, after, change) in [
        (DUMP, &*changed, "inn: probes.readiness_period_seconds 10 → 9"),
        (&changed, DUMP, "inn: probes.readiness_period_seconds 9 → 10"),
    ] {
        let found = review(&imported(before), after);
        assert_eq!(changes(&found), [change]);
        assert!(found["not_judged"].to_string().contains("no virtualservices"), "{found:#}");
        let command = "`kubectl get all,pdb,ing,cm,virtualservices -o yaml -n shop`";
        assert!(found["notes"].to_string().contains(command), "{found:#}");
    }
}

#[test]
fn a_missing_kind_that_runs_no_replicas_hides_no_change_of_the_service_with_its_name() {
    let secret = "---\napiVersion: bitnami.com/v1alpha1\nkind: SealedSecret\n\
        metadata: {name: inn}\nspec: {template: {metadata: {name: inn}}}\n";
    let changed = APPLIED.replace("initialDelaySeconds: 0", "periodSeconds: 9") + secret;
    let found = review(&imported(DUMP), &changed);
    assert_eq!(changes(&found), ["inn: probes.readiness_period_seconds 10 → 9"]);
}

#[test]
fn the_first_autoscaler_is_new_if_kubectl_was_asked_for_all() {
    let is_scaler = |object: &Value| object["kind"] == "HorizontalPodAutoscaler";
    let scales_entry = |object: &Value| is_scaler(object) && object["metadata"]["name"] == "inn";
    let is_plain = |objects: &Vec<Value>| {
        objects.iter().any(scales_entry)
            && objects.iter().all(|object| object["kind"] != "ScaledObject")
    };
    let after = (0..).map(drawn::manifests).find(is_plain).unwrap();
    let before: Vec<Value> = after.iter().filter(|object| !is_scaler(object)).cloned().collect();
    for (kinds, is_new) in [(USUAL, true), ("deploy,svc", false)] {
        let found = review(&imported(&drawn::dump(&before, kinds)), &drawn::list(after.clone()));
        let is_judged = changes(&found).iter().any(|text| text.starts_with("inn: autoscaler"));
        assert_eq!(is_judged, is_new, "{found:#}");
    }
}

#[test]
fn an_object_of_a_listed_kind_is_new_unless_the_dump_lacks_its_namespace() {
    let budget = |namespace: &str| {
        format!(
            "{APPLIED}---\napiVersion: policy/v1\nkind: PodDisruptionBudget\n\
             metadata: {{name: ledger, namespace: {namespace}}}\n\
             spec: {{maxUnavailable: 1, selector: {{matchLabels: {{app: ledger}}}}}}\n"
        )
    };
    let bench = imported(DUMP);
    assert!(changes(&review(&bench, &budget("shop")))[0].starts_with("ledger: deployment.budget"));
    let found = review(&bench, &budget("bank"));
    assert!(changes(&found).is_empty(), "{found:#}");
    assert!(found["not_judged"].to_string().contains("namespace bank"), "{found:#}");
}

#[test]
fn the_lock_of_a_release_without_a_listing_knows_the_kinds_of_its_objects() {
    let bench = imported(DUMP);
    let mut lock: Value = serde_json::from_str(&read(&bench, "imported.import.lock")).unwrap();
    lock.as_object_mut().unwrap().remove("listing").unwrap();
    for object in lock["objects"].as_array_mut().unwrap() {
        object.as_object_mut().unwrap().remove("group");
    }
    bench.write("imported.import.lock", &lock.to_string());

    let found = review(&bench, &(APPLIED.replace("minReplicas: 2", "minReplicas: 3") + ROUTE));
    assert_eq!(changes(&found), ["inn: replicas 2 → 3"]);
    assert!(found["not_judged"].to_string().contains("no virtualservices"), "{found:#}");
}

#[test]
fn the_import_of_a_dump_gives_the_command_for_the_kinds_that_it_lacks() {
    let has_rollout =
        |objects: &Vec<Value>| objects.iter().any(|object| object["kind"] == "Rollout");
    let manifests = (0..).map(drawn::manifests).find(has_rollout).unwrap();
    let import = |kinds| {
        let bench = with_files(&[("a.json", &drawn::dump(&manifests, kinds))]);
        hms(&bench, "import a.json").ok().to_owned()
    };
    let summary = import(USUAL);
    assert!(summary.contains("`kubectl get all,pdb,ing,cm,rollouts -o yaml -n shop`"), "{summary}");
    assert!(summary.contains("httproutes"), "{summary}");
    assert!(!import(EVERY_KIND).contains("kubectl get"));
}
