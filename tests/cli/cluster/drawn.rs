//! Seeded manifests, and the objects that a cluster has after they are applied.

use hms_machine::{Draw, Purpose, Seed, Streams};
use serde_json::{Value, json};

const SERVICES: [&str; 3] = ["inn", "kitchen", "cellar"];
const ISTIO: &str = "networking.istio.io/v1";
const GATEWAY_API: &str = "gateway.networking.k8s.io/v1";
const REVISION: &str = "rollouts-pod-template-hash";

fn object(version: &str, kind: &str, name: &str, spec: Value) -> Value {
    json!({"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec})
}

fn one_in(draw: &mut Draw, count: u64) -> bool {
    draw.below(count) == 0
}

/// A chain of services, with some of all that HMS reads.
pub(super) fn manifests(seed: u64) -> Vec<Value> {
    let draw = &mut Streams::new(Seed(seed)).draw(Purpose::named("manifests"), 0, 0);
    let has_istio = one_in(draw, 2);
    let mut objects = entry(draw, has_istio);
    for (position, name) in SERVICES.into_iter().enumerate() {
        let kinds = ["Deployment", "StatefulSet", "Rollout"];
        let kind = if position == 0 { kinds[0] } else { *draw.pick(&kinds).unwrap() };
        objects.extend(service(draw, kind, name, SERVICES.get(position + 1).copied()));
        if has_istio && position > 0 {
            objects.extend(mesh_rules(draw, name));
        }
    }
    objects
}

fn service(draw: &mut Draw, kind: &str, name: &str, callee: Option<&str>) -> Vec<Value> {
    let labels = json!({"app": name});
    let ports = json!([{"name": "http", "port": 80, "targetPort": 8000}]);
    let mut objects =
        vec![object("v1", "Service", name, json!({"selector": labels, "ports": ports}))];

    let mut container = json!({
        "name": "main", "image": format!("example/{name}:1"), "args": ["gunicorn"],
        "resources": {"requests": {"cpu": "0.5"}},
    });
    for probe in ["readinessProbe", "livenessProbe"] {
        if !one_in(draw, 3) {
            container[probe] =
                json!({"httpGet": {"port": 8000}, "periodSeconds": 1 + draw.below(9)});
        }
    }
    if let Some(callee) = callee {
        container["env"] = json!([{"name": "NEXT_URL", "value": format!("http://{callee}")}]);
    }
    if one_in(draw, 2) {
        container["envFrom"] = json!([{"configMapRef": {"name": name}}]);
        let data = json!({"WEB_CONCURRENCY": "3"});
        objects.push(json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": data}));
    }

    let version = if kind == "Rollout" { "argoproj.io/v1alpha1" } else { "apps/v1" };
    let template = json!({"metadata": {"labels": labels}, "spec": {"containers": [container]}});
    let mut spec = json!({"selector": {"matchLabels": labels}, "template": template});
    match kind {
        "Rollout" => spec["strategy"] = json!({"blueGreen": {"activeService": name}}),
        "StatefulSet" => spec["serviceName"] = json!(name),
        _ => {}
    }
    let target = json!({"apiVersion": version, "kind": kind, "name": name});
    match draw.below(5) {
        0 | 1 => {
            let range = json!({"scaleTargetRef": target, "minReplicas": 2, "maxReplicas": 6});
            objects.push(object("autoscaling/v2", "HorizontalPodAutoscaler", name, range));
        }
        2 => {
            let range =
                json!({"scaleTargetRef": target, "minReplicaCount": 2, "maxReplicaCount": 6});
            objects.push(object("keda.sh/v1alpha1", "ScaledObject", name, range));
        }
        _ => spec["replicas"] = json!(1 + draw.below(4)),
    }
    objects.push(object(version, kind, name, spec.clone()));

    // kubectl prints it before the other one.
    if kind == "Deployment" && one_in(draw, 2) {
        let labels = json!({"app": name, "track": "canary"});
        spec["replicas"] = json!(1);
        spec["selector"]["matchLabels"] = labels.clone();
        spec["template"]["metadata"]["labels"] = labels;
        spec["template"]["spec"]["containers"][0]["resources"]["limits"] = json!({"cpu": "1"});
        objects.push(object(version, kind, &format!("canary-{name}"), spec));
    }

    if one_in(draw, 2) {
        let budget = json!({"maxUnavailable": draw.below(2), "selector": {"matchLabels": labels}});
        objects.push(object("policy/v1", "PodDisruptionBudget", name, budget));
    }
    objects
}

fn mesh_rules(draw: &mut Draw, name: &str) -> Vec<Value> {
    let route = json!({
        "route": [{"destination": {"host": name}}],
        "timeout": format!("{}ms", 5 + draw.below(500)),
        "retries": {"attempts": draw.below(4)},
    });
    let policy = json!({
        "outlierDetection": {"consecutive5xxErrors": 1 + draw.below(5)},
        "connectionPool": {"tcp": {"connectTimeout": "1s"}},
    });
    let rules = [
        object(ISTIO, "VirtualService", name, json!({"hosts": [name], "http": [route]})),
        object(ISTIO, "DestinationRule", name, json!({"host": name, "trafficPolicy": policy})),
    ];
    rules.into_iter().filter(|_| !one_in(draw, 4)).collect()
}

/// The way of users to the first service.
fn entry(draw: &mut Draw, has_istio: bool) -> Vec<Value> {
    let name = SERVICES[0];
    let seconds = 1 + draw.below(20);
    let listeners = json!([{"name": "http", "port": 80, "protocol": "HTTP"}]);
    let gateway = json!({"gatewayClassName": "example", "listeners": listeners});
    let gateway = object(GATEWAY_API, "Gateway", "door", gateway);
    let mut route = json!({
        "parentRefs": [{"name": "door"}],
        "rules": [{"backendRefs": [{"name": name, "port": 80}]}],
    });

    match draw.below(4) {
        0 => vec![gateway, object(GATEWAY_API, "GRPCRoute", name, route)],
        1 => {
            route["rules"][0]["timeouts"] = json!({"request": format!("{seconds}s")});
            vec![gateway, object(GATEWAY_API, "HTTPRoute", name, route)]
        }
        2 if has_istio => {
            let port = json!({"name": "http", "number": 80, "protocol": "HTTP"});
            let servers = json!([{"port": port, "hosts": ["*"]}]);
            let gateway = json!({"selector": {"istio": "ingressgateway"}, "servers": servers});
            let http = json!([{"route": [{"destination": {"host": name}}], "timeout": "2s"}]);
            let route = json!({"hosts": ["*"], "gateways": ["door"], "http": http});
            vec![
                object(ISTIO, "Gateway", "door", gateway),
                object(ISTIO, "VirtualService", name, route),
            ]
        }
        _ => {
            let backend = json!({"service": {"name": name, "port": {"number": 80}}});
            let spec = json!({"ingressClassName": "nginx", "defaultBackend": backend});
            let mut ingress = object("networking.k8s.io/v1", "Ingress", name, spec);
            ingress["metadata"]["annotations"] =
                json!({"nginx.ingress.kubernetes.io/proxy-read-timeout": seconds.to_string()});
            vec![ingress]
        }
    }
}

/// Traces of the chain.
pub(super) fn spans() -> String {
    let mut table = "trace_id,span_id,parent_id,service,name,start_us,duration_us\n".to_owned();
    for trace in 1..=40_u64 {
        for (depth, service) in (0..).zip(SERVICES) {
            let parent = if depth == 0 { String::new() } else { depth.to_string() };
            let start = 1_700_000_000_000_000 + 500_000 * trace + 1_000 * depth;
            let duration = 9_000 + 10 * trace - 3_000 * depth;
            table +=
                &format!("{trace},{},{parent},{service},GET /,{start},{duration}\n", depth + 1);
        }
    }
    table
}

pub(super) fn list(items: Vec<Value>) -> String {
    format!("{:#}\n", json!({"apiVersion": "v1", "kind": "List", "items": items}))
}

/// What `kubectl get` prints of these `kinds` after the manifests are applied.
pub(super) fn dump(manifests: &[Value], kinds: &str) -> String {
    let mut objects = manifests.to_vec();
    for manifest in manifests {
        run_controllers(manifest, &mut objects);
    }
    objects.push(json!({
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "kube-root-ca.crt"},
        "data": {"ca.crt": "none"},
    }));

    objects.retain(|object| kinds.split(',').any(|name| is_of(object, name)));
    objects.sort_by_key(|object| format!("{} {}", object["kind"], object["metadata"]["name"]));
    for (number, object) in objects.iter_mut().enumerate() {
        let stamps =
            json!({"namespace": "shop", "uid": format!("uid-{number}"), "resourceVersion": "7"});
        fill(object, &json!({"metadata": stamps, "status": {"observedGeneration": 1}}));
        fill_defaults(object);
    }
    list(objects)
}

fn is_of(object: &Value, resource: &str) -> bool {
    let kind = object["kind"].as_str().unwrap();
    let kinds = match resource {
        "all" => "Deployment HorizontalPodAutoscaler Pod ReplicaSet Service StatefulSet",
        "cm" => "ConfigMap",
        "deploy" => "Deployment",
        "ing" => "Ingress",
        "pdb" => "PodDisruptionBudget",
        "svc" => "Service",
        _ => {
            let (plural, group) = resource.split_once('.').unwrap_or((resource, ""));
            return plural == kind.to_lowercase() + "s"
                && object["apiVersion"].as_str().unwrap().starts_with(group);
        }
    };
    kinds.split(' ').any(|known| known == kind)
}

/// Adds and changes objects as the controller of a manifest would.
fn run_controllers(manifest: &Value, objects: &mut Vec<Value>) {
    let spec = &manifest["spec"];
    let name = manifest["metadata"]["name"].as_str().unwrap();
    let owned = |owner: &Value, version, kind, spec| {
        let mut made = object(version, kind, &format!("{name}-5d4c"), spec);
        let reference = json!({
            "apiVersion": owner["apiVersion"], "kind": owner["kind"],
            "name": owner["metadata"]["name"], "controller": true,
        });
        made["metadata"]["ownerReferences"] = json!([reference]);
        made
    };
    let mut set = |kind: &Value, values: Value| {
        let is_meant =
            |object: &&mut Value| object["kind"] == *kind && object["metadata"]["name"] == name;
        fill(&mut objects.iter_mut().find(is_meant).unwrap()["spec"], &values);
    };

    let pod = spec["template"]["spec"].clone();
    match manifest["kind"].as_str().unwrap() {
        "HorizontalPodAutoscaler" => set(&spec["scaleTargetRef"]["kind"], json!({"replicas": 5})),
        "ScaledObject" => {
            set(&spec["scaleTargetRef"]["kind"], json!({"replicas": 5}));
            let range = json!({"scaleTargetRef": spec["scaleTargetRef"], "minReplicas": 2, "maxReplicas": 6});
            objects.push(owned(manifest, "autoscaling/v2", "HorizontalPodAutoscaler", range));
        }
        "StatefulSet" => objects.push(owned(manifest, "v1", "Pod", pod)),
        kind @ ("Deployment" | "Rollout") => {
            if kind == "Rollout" {
                set(&json!("Service"), json!({"selector": {REVISION: "5d4c"}}));
            }
            let pods = json!({"selector": spec["selector"], "template": spec["template"]});
            let revision = owned(manifest, "apps/v1", "ReplicaSet", pods);
            objects.extend([owned(&revision, "v1", "Pod", pod), revision]);
        }
        _ => {}
    }
}

/// A part of what an API server fills in.
fn fill_defaults(object: &mut Value) {
    let defaults = match object["kind"].as_str().unwrap() {
        "Deployment" => json!({
            "replicas": 1, "revisionHistoryLimit": 10,
            "strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": "25%", "maxUnavailable": "25%"}},
            "template": {"spec": {"terminationGracePeriodSeconds": 30, "containers": [{"imagePullPolicy": "IfNotPresent"}]}},
        }),
        "StatefulSet" => json!({
            "replicas": 1, "podManagementPolicy": "OrderedReady",
            "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": 0}},
        }),
        "Service" => {
            json!({"type": "ClusterIP", "clusterIP": "10.96.0.9", "ports": [{"protocol": "TCP"}]})
        }
        "HorizontalPodAutoscaler" => {
            let cpu =
                json!({"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 80}});
            json!({"metrics": [{"type": "Resource", "resource": cpu}]})
        }
        "HTTPRoute" => json!({
            "parentRefs": [{"group": "gateway.networking.k8s.io", "kind": "Gateway"}],
            "rules": [{
                "backendRefs": [{"group": "", "kind": "Service", "weight": 1}],
                "matches": [{"path": {"type": "PathPrefix", "value": "/"}}],
            }],
        }),
        _ => return,
    };
    fill(&mut object["spec"], &defaults);
}

/// Gives a value the parts of `defaults` that it lacks.
fn fill(value: &mut Value, defaults: &Value) {
    match (value, defaults) {
        (value @ Value::Null, _) => *value = defaults.clone(),
        (Value::Array(items), Value::Array(defaults)) => {
            items.iter_mut().for_each(|item| fill(item, &defaults[0]));
        }
        (value, Value::Object(defaults)) => {
            defaults.iter().for_each(|(key, default)| fill(&mut value[key], default));
        }
        _ => {}
    }
}
