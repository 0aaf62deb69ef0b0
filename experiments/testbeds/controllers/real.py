"""Runs cases side by side on real controllers, with a script in place of kubelets and metrics.

A pod is ready `startup` seconds after it is bound, and ends after its `preStop` sleep. Ready pods
share the demand for CPU, and a metric is the mean from 30 to 15 s ago.
"""

import contextlib
import json
import math
import ssl
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from case import DEMAND, LABELS, TOPOLOGY, Case, Step, named
from control_plane import CONTROLLERS, Api, Object, running, wait_for

METRICS = "metrics.k8s.io/v1beta1"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
# The first pods of a case have been running for so many seconds.
AGE = 600


def stamp(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


@dataclass
class Pod:
    """With the times at which the script has seen or done something."""

    item: Object
    is_bound: bool = False
    started: float = math.inf
    ready: float = math.inf
    deleted: float = math.inf
    ended: float = math.inf


class Run:
    """A case in a namespace, and on nodes and in zones, of its own."""

    def __init__(self, api: Api, case: Case, manifests: list[Object]) -> None:
        self.api = api
        self.case = case
        self.manifests = manifests
        self.nodes = [f"{case.name}-{node}" for node in range(case.nodes)]
        self.workload = f"/apis/apps/v1/namespaces/{case.name}/{case.kind.lower()}s/api"
        # When each living node renews its lease next.
        self.renewals: dict[str, float] = {}
        self.pods: dict[str, Pod] = {}
        self.began = math.inf

    def set_up(self) -> None:
        name = self.case.name
        namespace = named("v1", "Namespace", {}, name)
        selector = {"scheduler.alpha.kubernetes.io/node-selector": f"case={name}"}
        namespace["metadata"]["annotations"] = selector
        self.api.create(None, namespace)
        for index, node in enumerate(self.nodes):
            self.add_node(node, f"{name}-{self.case.zone_of(index)}")
        self.api.create(name, self.manifests[0])
        wait_for(f"the pods of {name}", self.place_first_pods)
        for node in self.nodes:
            self.api.call("PATCH", f"/api/v1/nodes/{node}", {"spec": {"unschedulable": False}})
        for item in self.manifests[1:]:
            self.api.create(name, item)

    def add_node(self, name: str, zone: str) -> None:
        node = named("v1", "Node", {"unschedulable": True}, name)
        labels = {"case": self.case.name, TOPOLOGY["node"]: name, TOPOLOGY["zone"]: zone}
        node["metadata"]["labels"] = labels
        now = stamp(time.time())
        node["status"] = {
            "capacity": {"cpu": "16", "memory": "64Gi", "pods": "110"},
            "conditions": [{"type": "Ready", "status": "True", "lastHeartbeatTime": now}],
        }
        self.api.create(None, node)
        lease = named("coordination.k8s.io/v1", "Lease", {"renewTime": now}, name)
        self.api.call("POST", LEASES, lease)
        self.renewals[name] = time.time() + 5

    def path(self, pod: Pod) -> str:
        return f"/api/v1/namespaces/{self.case.name}/pods/{pod.item['metadata']['name']}"

    def place_first_pods(self) -> bool:
        pods = list(self.pods.values())
        for replica, pod in enumerate(pods):
            if not pod.is_bound:
                target = {"name": self.nodes[self.case.first_node(replica)]}
                binding = {"metadata": {"name": pod.item["metadata"]["name"]}, "target": target}
                self.api.call("POST", f"{self.path(pod)}/binding", binding)
                pod.is_bound = True
        self.act_as_kubelets()
        return sum(pod.ready < math.inf for pod in pods) == self.case.replicas

    def act_as_kubelets(self) -> None:
        for node, due in self.renewals.items():
            if due <= time.time():
                renewal = {"spec": {"renewTime": stamp(time.time())}}
                self.api.call("PATCH", f"{LEASES}/{node}", renewal)
                self.renewals[node] += 10
        for pod in list(self.pods.values()):
            if pod.item["spec"].get("nodeName") in self.renewals and pod.ended == math.inf:
                with contextlib.suppress(FileNotFoundError):
                    self.advance(pod)

    def advance(self, pod: Pod) -> None:
        now = time.time()
        container = pod.item["spec"]["containers"][0]
        is_good = not container["image"].startswith("broken")
        if "deletionTimestamp" in pod.item["metadata"]:
            pod.deleted = min(pod.deleted, now)
            hook = container.get("lifecycle", {}).get("preStop", {})
            if now >= pod.deleted + hook.get("sleep", {}).get("seconds", 0):
                pod.ended = now
                self.api.call("DELETE", f"{self.path(pod)}?gracePeriodSeconds=0")
        elif pod.started == math.inf:
            pod.started = now
            if now < self.began:
                pod.started = pod.ready = now - AGE
            self.report(pod, pod.started)
        elif is_good and pod.ready == math.inf and now >= pod.started + self.case.startup:
            pod.ready = now
            self.report(pod, now)

    def report(self, pod: Pod, since: float) -> None:
        is_ready = pod.ready < math.inf
        ready = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": stamp(since)}
        status = {"phase": "Running", "startTime": stamp(pod.started), "conditions": [ready]}
        self.api.call("PATCH", f"{self.path(pod)}/status", {"status": status})

    def take(self, step: Step) -> None:
        nodes = [self.nodes[node] for node in step.nodes]
        if step.kind in ("release", "broken"):
            pod = {"containers": [{"name": "api", "image": f"{step.kind}:{step.at}"}]}
            self.api.call("PATCH", self.workload, {"spec": {"template": {"spec": pod}}})
        elif step.kind == "drain":
            arguments = ["drain", *nodes, f"--timeout={self.case.seconds - step.at}s"]
            threading.Thread(target=self.api.kubectl, args=arguments).start()
        elif step.kind in ("crash", "cut"):
            for node in nodes:
                del self.renewals[node]

    def cores(self, pod: Pod, at: float) -> float:
        if not pod.ready <= at < pod.deleted:
            return 0
        demand = DEMAND
        for step in self.case.steps:
            if step.kind == "demand" and self.began + step.at <= at:
                demand = step.cores
        ready = sum(other.ready <= at < other.deleted for other in list(self.pods.values()))
        return min(demand / ready, self.case.cpu_limit or math.inf)

    def metrics(self) -> list[Object]:
        end = time.time() - 15
        items = []
        for pod in list(self.pods.values()):
            if pod.started < math.inf and pod.ended == math.inf:
                cores = sum(self.cores(pod, end - second - 0.5) for second in range(15)) / 15
                items.append(
                    {
                        "metadata": {"name": pod.item["metadata"]["name"], "labels": LABELS},
                        "timestamp": stamp(end),
                        "window": "15s",
                        "containers": [{"name": "api", "usage": {"cpu": f"{round(cores * 1e9)}n"}}],
                    }
                )
        return items

    def observe(self, delay: float) -> Object:
        """The seconds at which pods got ready, and at which such pods ended."""
        time.sleep(delay)
        self.set_up()
        self.began = time.time()
        steps = list(self.case.steps)
        lag = 0.0
        while time.time() < self.began + self.case.seconds:
            if steps and time.time() >= self.began + steps[0].at:
                self.take(steps.pop(0))
            before = time.time()
            self.act_as_kubelets()
            time.sleep(0.1)
            lag = max(lag, time.time() - before)
        pods = [pod for pod in list(self.pods.values()) if pod.ready < math.inf]
        return {
            # The slowest round of this script. Seconds show a machine that is too busy.
            "lag": round(lag, 1),
            "ready": self.seconds([pod.ready for pod in pods]),
            "ended": self.seconds([pod.ended for pod in pods]),
        }

    def seconds(self, times: list[float]) -> list[float]:
        return sorted(round(at - self.began, 1) for at in times if self.began < at < math.inf)


def watch_pods(api: Api, runs: dict[str, Run]) -> None:
    with api.open("GET", "/api/v1/pods?watch=1&resourceVersion=0") as events:
        for line in events:
            item = json.loads(line)["object"]
            pods = runs[item["metadata"]["namespace"]].pods
            pods.setdefault(item["metadata"]["uid"], Pod(item)).item = item


def serve_metrics(api: Api, runs: dict[str, Run]) -> None:
    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            if not self.path.startswith(f"/apis/{METRICS}"):
                return self.send_error(404)
            pods = {"name": "pods", "namespaced": True, "kind": "PodMetrics", "verbs": ["list"]}
            body = {"kind": "APIResourceList", "groupVersion": METRICS, "resources": [pods]}
            if "/namespaces/" in self.path:
                items = runs[self.path.split("/")[5]].metrics()
                body = {"kind": "PodMetricsList", "apiVersion": METRICS, "items": items}
            text = json.dumps(body).encode()
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(text)))
            self.end_headers()
            self.wfile.write(text)

        def log_message(self, format: str, *arguments: object) -> None:
            pass

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(api.folder / "crt", api.folder / "key")
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    local = {"type": "ExternalName", "externalName": "localhost"}
    api.create("kube-system", named("v1", "Service", local, "metrics"))
    group, version = METRICS.split("/")
    spec = {
        "service": {"namespace": "kube-system", "name": "metrics", "port": server.server_port},
        "group": group,
        "version": version,
        "insecureSkipTLSVerify": True,
        "groupPriorityMinimum": 100,
        "versionPriority": 100,
    }
    api.create(None, named("apiregistration.k8s.io/v1", "APIService", spec, f"{version}.{group}"))
    wait_for("the metrics", lambda: api.call("GET", f"/apis/{METRICS}"))


def observe(cases: list[tuple[Case, list[Object]]]) -> list[Object]:
    """What the controllers do in each case, with these manifests."""
    with running(CONTROLLERS) as api, ThreadPoolExecutor(len(cases)) as pool:
        runs = {case.name: Run(api, case, manifests) for case, manifests in cases}
        serve_metrics(api, runs)
        watcher = threading.Thread(target=watch_pods, args=(api, runs), daemon=True)
        watcher.start()
        # Controllers that are short of CPU are late, so the cases do not begin together.
        delays = [5 + index / 2 for index in range(len(runs))]
        observed = list(pool.map(Run.observe, runs.values(), delays))
        if not watcher.is_alive():
            raise OSError("the watch of pods has ended early, so the record is incomplete")
        return observed
