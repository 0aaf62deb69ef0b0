//! One small shop in the files of each system.
//!
//! Users call `web`. It calls `catalog` and `payments`, and `catalog` calls `payments` too. Each
//! service has a read and a write, and the files give the services different values.

use std::fmt::Write as _;

use hms_lab::export::System;

const SERVICES: [&str; 3] = ["web", "catalog", "payments"];

/// The traces of a few calm seconds.
pub(super) fn spans(system: Option<System>) -> String {
    let http = [
        ["GET /product", "GET /item", "GET /price", "GET /price"],
        ["POST /order", "POST /reserve", "GET /price", "POST /charge"],
    ];
    let grpc = [
        ["shop.Web/GetProduct", "shop.Catalog/GetItem", PRICE, PRICE],
        ["shop.Web/CreateOrder", "shop.Catalog/UpdateItem", PRICE, "shop.Payments/CreateCharge"],
    ];
    const PRICE: &str = "shop.Payments/GetPrice";
    let requests = if system == Some(System::Grpc) { grpc } else { http };

    let mut text = "trace_id,span_id,parent_id,service,name,start_ms,duration_ms\n".to_owned();
    for trace in 1..=40_u64 {
        let [page, item, price, payment] = requests[usize::from(trace % 4 == 0)];
        let start = 1_700_000_000_000 + 100 * trace;
        let _ = writeln!(text, "{trace},1,,web,{page},{start},{}", 90 + trace % 7);
        let _ = writeln!(text, "{trace},2,1,catalog,{item},{},{}", start + 2, 40 + trace % 5);
        let _ = writeln!(text, "{trace},3,2,payments,{price},{},{}", start + 4, 8 + trace % 3);
        let _ = writeln!(text, "{trace},4,1,payments,{payment},{},{}", start + 50, 8 + trace % 3);
    }
    text
}

/// Whether an operation of these traces only reads.
pub(super) fn is_read(operation: &str) -> bool {
    operation.to_lowercase().starts_with("get")
}

/// The names and texts of a system's files.
pub(super) fn files(system: System) -> Vec<(&'static str, String)> {
    let workloads = ("apps.yaml", each_service(workload));
    match system {
        System::Kubernetes => vec![workloads],
        System::Istio => vec![workloads, ("mesh.yaml", ISTIO.to_owned())],
        System::GatewayApi => vec![workloads, ("routes.yaml", GATEWAY_API.to_owned())],
        System::Envoy => vec![("envoy.yaml", envoy())],
        System::Haproxy => vec![("haproxy.cfg", HAPROXY.to_owned() + &each_service(backend))],
        System::Nginx => vec![("nginx.conf", each_service(upstream))],
        System::Resilience4j => vec![
            ("web.yml", application("web", &SERVICES[1..])),
            ("catalog.yml", application("catalog", &SERVICES[2..])),
        ],
        System::Grpc => vec![("grpc.json", GRPC.to_owned())],
    }
}

fn each_service(text: fn(usize, &str) -> String) -> String {
    SERVICES.iter().enumerate().map(|(number, name)| text(number, name)).collect()
}

fn workload(number: usize, name: &str) -> String {
    let replicas = 3 - number;
    let period = 10 + 5 * number;
    let liveness = "livenessProbe: { httpGet: { path: /live, port: 8080 } }";
    let liveness = if number == 1 { "" } else { liveness };
    format!(
        "---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {name}
spec:
  replicas: {replicas}
  selector:
    matchLabels: {{ app: {name} }}
  template:
    metadata:
      labels: {{ app: {name} }}
    spec:
      containers:
        - name: {name}
          image: {name}
          readinessProbe:
            httpGet: {{ path: /ready, port: 8080 }}
            periodSeconds: {period}
          {liveness}
---
apiVersion: v1
kind: Service
metadata:
  name: {name}
spec:
  selector: {{ app: {name} }}
  ports:
    - {{ name: http, port: 8080 }}
"
    )
}

const ISTIO: &str = "\
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: catalog
spec:
  hosts: [catalog]
  http:
    - route:
        - destination: { host: catalog }
      retries:
        attempts: 1
        perTryTimeout: 5s
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata:
  name: web
spec:
  host: web
  trafficPolicy:
    outlierDetection:
      consecutive5xxErrors: 7
";

const GATEWAY_API: &str = "\
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: public
spec:
  parentRefs: [{ name: gateway }]
  rules:
    - backendRefs: [{ name: web, port: 8080 }]
      timeouts: { request: 8s }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: catalog
spec:
  parentRefs: [{ name: catalog, kind: Service, group: '' }]
  rules:
    - backendRefs: [{ name: catalog, port: 8080 }]
      timeouts: { request: 6s, backendRequest: 2s }
      retry: { attempts: 2, codes: [503] }
";

fn envoy() -> String {
    let host = |number: usize, name: &str| {
        let retries = ", retry_policy: { retry_on: connect-failure, num_retries: 1 }";
        let retries = if number == 1 { "" } else { retries };
        format!(
            "            - name: {name}
              domains: [{name}]
              routes:
              - match: {{ prefix: / }}
                route: {{ cluster: {name}, timeout: {}s{retries} }}
",
            8 - number
        )
    };
    let cluster = |number: usize, name: &str| {
        let own = [
            "outlier_detection: { consecutive_5xx: 7 }",
            "lb_policy: LEAST_REQUEST",
            "health_checks: [{ timeout: 2s, interval: 5s, unhealthy_threshold: 3, \
             healthy_threshold: 2, http_health_check: { path: /health } }]",
        ][number];
        format!(
            "  - name: {name}
    connect_timeout: 1s
    {own}
    load_assignment:
      cluster_name: {name}
      endpoints:
      - lb_endpoints:
        - endpoint: {{ address: {{ socket_address: {{ address: 127.0.0.1, port_value: 90{number}1 }} }} }}
        - endpoint: {{ address: {{ socket_address: {{ address: 127.0.0.1, port_value: 90{number}2 }} }} }}
"
        )
    };
    format!(
        "static_resources:
  listeners:
  - name: proxy
    address: {{ socket_address: {{ address: 127.0.0.1, port_value: 8080 }} }}
    filter_chains:
    - filters:
      - name: envoy.filters.network.http_connection_manager
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: proxy
          route_config:
            virtual_hosts:
{}  clusters:
{}",
        each_service(host),
        each_service(cluster)
    )
}

const HAPROXY: &str = "defaults\n    mode http\n    timeout connect 1s\n    timeout server 50s\n";

fn backend(number: usize, name: &str) -> String {
    let own = ["balance leastconn", "option httpchk GET /health", "retries 1"][number];
    let options = if number == 1 { " check" } else { "" };
    format!(
        "
frontend to_{name}
    bind 127.0.0.1:90{number}0
    default_backend {name}

backend {name}
    {own}
    server one 127.0.0.1:90{number}1{options}
    server two 127.0.0.1:90{number}2{options}
"
    )
}

fn upstream(number: usize, name: &str) -> String {
    let own = ["", "proxy_read_timeout 5s;", "proxy_next_upstream_tries 2;"][number];
    let options = if number == 1 { " max_fails=0" } else { "" };
    format!(
        "
upstream {name} {{
    server 127.0.0.1:90{number}1{options};
    server 127.0.0.1:90{number}2{options};
    server 127.0.0.1:90{number}3{options};
}}

server {{
    listen 127.0.0.1:90{number}0;

    location / {{
        proxy_pass http://{name};
        {own}
    }}
}}
"
    )
}

fn application(name: &str, callees: &[&str]) -> String {
    let mut text = format!("spring:\n  application:\n    name: {name}\nresilience4j:\n");
    for (module, key, first) in [
        ("retry", "maxAttempts", 2),
        ("circuitbreaker", "failureRateThreshold", 25),
        ("timelimiter", "timeoutDuration", 2_000),
        ("bulkhead", "maxConcurrentCalls", 25),
    ] {
        let _ = writeln!(text, "  {module}:\n    instances:");
        for (callee, factor) in callees.iter().zip(1..) {
            let _ = writeln!(text, "      {callee}:\n        {key}: {}", factor * first);
        }
    }
    text
}

const GRPC: &str = r#"{
  "methodConfig": [
    {
      "name": [{ "service": "shop.Catalog" }],
      "timeout": "2s",
      "retryPolicy": {
        "maxAttempts": 3,
        "initialBackoff": "0.01s",
        "maxBackoff": "0.1s",
        "backoffMultiplier": 2,
        "retryableStatusCodes": ["UNAVAILABLE"]
      }
    },
    { "name": [{ "service": "shop.Payments" }], "timeout": "5s" }
  ]
}
"#;
